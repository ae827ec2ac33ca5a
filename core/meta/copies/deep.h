/*
 * deep.h - deep checks: every replica of the selected blocks is read from its disk and compared (compare.h).
 *
 * Blocks are selected first and read afterwards, so a shared block is read once, and later renames hide nothing. A
 * check exists only in this leader's memory, and runs only while its client keeps asking.
 */
#ifndef DFS_CORE_META_COPIES_DEEP_H
#define DFS_CORE_META_COPIES_DEEP_H

#include "core/meta/copies/disputes.h"

/* The replicas of a block that were found corrupt, or could not be verified. */
struct meta_damage {
    struct dfs_block_id block;
    struct dfs_list link;
    uint32_t count;
    struct dfs_w_holder holders[];
};

struct meta_deep_check {
    struct dfs_id id;
    uint32_t serial;
    dfs_time_ns asked_at; /* fair */
    bool is_started;      /* nothing more is selected */
    bool selects_all;
    uint8_t *selected; /* a bit for each block number below `end` */
    meta_block_no end;
    meta_block_no next;
    uint32_t running;
    struct dfs_m_deep_checked figures;
    struct dfs_map damage_by_block;
    struct dfs_list damage;
};

/* NULL: too many are running. */
struct meta_deep_check *meta_deep_check_new(struct dfs_meta *meta, const struct dfs_id *id);
/* Also keeps it alive. NULL: it is not known. */
struct meta_deep_check *meta_deep_check_use(struct dfs_meta *meta, const struct dfs_id *id);
void meta_deep_check_free(struct dfs_meta *meta, struct meta_deep_check *check);

#define META_WORDS_CHECK_LOST "the deep check was interrupted by a restart or failover of the metadata server"

void meta_deep_select(const struct dfs_meta *meta, struct meta_deep_check *check, const struct meta_version *version);
void meta_deep_select_all(const struct dfs_meta *meta, struct meta_deep_check *check);
bool meta_deep_is_selected(const struct meta_deep_check *check, meta_block_no block);
bool meta_deep_is_complete(const struct meta_deep_check *check);
/* NULL: none was found. */
const struct meta_damage *meta_deep_damage(const struct dfs_meta *meta, const struct meta_deep_check *check,
                                           meta_block_no block);

#endif
