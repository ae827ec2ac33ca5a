/*
 * retention.h - object lock: the retention and the legal hold of a version (core/wire/object_version.h).
 *
 * The checks change nothing. They return OK, READ_ONLY if a lock forbids the request, or BAD_REQUEST, with *ret_words.
 */
#ifndef DFS_CORE_META_TREE_RETENTION_H
#define DFS_CORE_META_TREE_RETENTION_H

#include "core/meta/server/conn.h"
#include "core/meta/tree/history.h"

/* Who asks, by the fields of UNLINK or SET_PROPERTIES. */
struct meta_lock_claim {
    const struct meta_peer *peer;
    bool bypasses;
    uint64_t now_s;
};

enum dfs_status meta_retention_check_removal(const struct dfs_meta *meta, const struct meta_key *key,
                                             const struct meta_version *version, const struct meta_lock_claim *claim,
                                             const char **ret_words);

/* Whether the version may get these properties. */
enum dfs_status meta_retention_check_change(const struct dfs_meta *meta, const struct meta_key *key,
                                            const struct meta_version *version, const struct meta_lock_claim *claim,
                                            const struct dfs_w_property *properties, uint32_t count,
                                            const char **ret_words);

/* The same for a new version, or with the bucket's default retention. TOO_LARGE: the server's own properties would not
 * fit beside these. */
enum dfs_status meta_retention_check_new(const struct dfs_meta *meta, const struct meta_key *key,
                                         const struct dfs_w_property *properties, uint32_t count,
                                         const char **ret_words);
enum dfs_status meta_retention_check_default(const struct dfs_meta *meta, const struct dfs_w_versioning *versioning,
                                             const char **ret_words);

/* Makes a version's properties say what the bucket enforces. They may then point into `buffer`. */
void meta_retention_show(const struct meta_key *key, struct dfs_w_property *properties, uint32_t count,
                         char buffer[DFS_RETENTION_BYTES]);

/* Whether these properties have the ID and the locks of the version. */
bool meta_retention_is_kept(const struct dfs_meta *meta, const struct meta_version *version,
                            const struct dfs_w_property *properties, uint32_t count);

/* Call this after the version has got checked properties, in the same group. A new one without a retention gets the
 * bucket's default. */
void meta_retention_grant(struct dfs_meta *meta, const struct meta_key *key, const struct meta_version *version,
                          bool is_new);

#endif
