/*
 * unfinished.h - blocks that uploads of earlier epochs have left on data servers.
 *
 * Metadata forgets open uploads when it ends. A client whose source can be read only once goes on with its upload at the next start, or at the server that
 * takes over (PUT_OPEN_2 with the old file id). The commit then shows receipts of that earlier time. They prove who has stored a block, not that the block is
 * still there. So inventories and changes of the data servers are noted here, block by block: a copy counts that was stored then, and is there now.
 */
#ifndef DFS_CORE_META_COPIES_UNFINISHED_H
#define DFS_CORE_META_COPIES_UNFINISHED_H

#include "core/meta/nodes/table.h"
#include "core/meta/state/uploads.h"

/* Blocks that are noted, about 200 bytes each: a terabyte in blocks of 4 MB. An upload with blocks beyond it fails at its commit, and is to be put again. */
#define META_UNFINISHED_MAX 262144

struct meta_unfinished {
    struct dfs_map by_id;
    struct dfs_list all;
};

/* The data server has a block that no file has. `counted`: meta_lost_add has counted it. Does nothing for blocks of this epoch and of unknown ones, nor once
 * clients have had time to come back and none did. */
void meta_unfinished_note(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_block_id *id,
                          uint32_t length_bytes, bool counted);
/* The data server no longer has the block. */
void meta_unfinished_gone(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_block_id *id);
/* Its replica is bad. It stays noted, so that it is deleted if the upload does not replace it. */
void meta_unfinished_bad(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_block_id *id);

/* Whether any client may still resume an upload of an earlier epoch. */
bool meta_unfinished_may_come_back(const struct dfs_meta *meta);

/* Whether the clients that are connected have had the time to resume theirs. */
bool meta_unfinished_have_come_back(const struct dfs_meta *meta);

/* May a client go on with the upload of this file, which an earlier epoch began? */
bool meta_unfinished_may_go_on(const struct dfs_meta *meta, const struct dfs_id *file);

/* A receipt names a block that was placed before this epoch: places it where data servers have reported it so far. */
void meta_unfinished_recall(struct dfs_meta *meta, struct meta_upload *upload, const struct dfs_w_block *block);

/* A file has got the first `blocks` blocks of the upload: they are unfinished no more. Earlier attempts to store them
 * now count as orphans. */
void meta_unfinished_committed(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t blocks);

/* A resumed upload ends without a commit. Its blocks now count as orphans. */
void meta_unfinished_abandoned(struct dfs_meta *meta, const struct meta_upload *upload);

#endif
