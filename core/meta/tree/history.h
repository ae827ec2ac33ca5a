/* history.h - finds the versions of a key in a versioned bucket. history_change.h changes them. */
#ifndef DFS_CORE_META_TREE_HISTORY_H
#define DFS_CORE_META_TREE_HISTORY_H

#include "core/meta/tree/bucket.h"
#include "core/meta/tree/item.h"

/* Whether any name of this current file lies in a versioned bucket. */
bool meta_inode_is_versioned(const struct dfs_meta *meta, const struct meta_version *inode);

struct meta_object_version {
    struct meta_found found;
    uint64_t code; /* 0: there is none */
};

/* The version with the ID of `code`; with 0, the latest. */
struct meta_object_version meta_history_find(const struct dfs_meta *meta, const struct meta_key *key, uint64_t code);
/* The newest version in the history whose order is below this. */
struct meta_object_version meta_history_before(const struct dfs_meta *meta, const struct meta_key *key, uint64_t order);

/* Its Last-Modified, which does not change when it moves. */
uint64_t meta_history_date_ns(const struct dfs_meta *meta, const struct meta_object_version *version);

/* The file whose permissions a new object at this path keeps; NULL: none. In a versioned bucket it may be hidden by
 * delete markers, or restoring a private version would publish it. The path need not be in such a bucket. */
const struct meta_version *meta_history_predecessor(const struct dfs_meta *meta, struct dfs_text path);

#endif
