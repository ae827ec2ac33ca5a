/*
 * tags.h - the writer's tags of a sealed block (core/wire/grant.h): this server checks its own, and keeps all for the replicas behind it.
 */
#ifndef DFS_CORE_DATA_BLOCKS_TAGS_H
#define DFS_CORE_DATA_BLOCKS_TAGS_H

#include "core/data/member/keys.h"

/* Zeros: the block has no tags. */
struct data_tags {
    struct dfs_w_tag *all; /* as BLOCK_DATA_2 has them, for the whole block: 22 KB at most */
    uint32_t each;         /* of one chunk */
    uint32_t own;          /* which of these is for this server */
    uint32_t attempt;
    struct dfs_key key;
};

/* On zeroed tags, for a request that was admitted. They stay so if its grant asks for none. */
void data_tags_init(struct data_tags *tags, struct data_keys *keys, const struct dfs_m_block_write *request);
void data_tags_close(struct data_tags *tags);

/* Keeps the tags of a frame that fits the block and has as many as it needs. false: these are not the bytes that the writer has sent. */
[[nodiscard]] bool data_tags_take(struct data_tags *tags, struct dfs_tagger *tagger,
                                  const struct dfs_m_block_data *frame, const struct dfs_buf *bulk);

#endif
