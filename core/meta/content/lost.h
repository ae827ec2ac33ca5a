/* lost.h - files that only a copy from elsewhere can repair. */
#ifndef DFS_CORE_META_CONTENT_LOST_H
#define DFS_CORE_META_CONTENT_LOST_H

#include "core/meta/content/publish.h"

/* It is lost, or has only replicas that give read errors. */
bool meta_block_needs_copy(const struct dfs_meta *meta, meta_block_no block);

/*
 * For an upload that admission has let through as META_VERSIONS_REPAIR. If `previous`, which may be NULL, is the
 * version of an object, it must have a lost block, and `commit` must keep its size, ID and locks. `commit` NULL: the
 * upload is only beginning. Returns OK, or READ_ONLY with *ret_words.
 */
enum dfs_status meta_lost_check_repair(const struct dfs_meta *meta, const struct meta_version *previous,
                                       const struct meta_commit *commit, const char **ret_words);

#endif
