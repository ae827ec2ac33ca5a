/*
 * usage.h - usage and quotas as replies, health checks and metrics report them.
 */
#ifndef DFS_CORE_META_TREE_USAGE_H
#define DFS_CORE_META_TREE_USAGE_H

#include "core/meta/server/conn.h"
#include "core/meta/state/namespace.h"

#define META_QUOTA_NEARLY_FULL_PERCENT 90

/* The name is written to `path`, without a leading '/'. */
struct dfs_w_quota meta_quota_of_folder(const struct dfs_meta *meta, const struct meta_folder *folder,
                                        char path[DFS_PATH_BYTES_MAX]);
struct dfs_w_quota meta_quota_of_account(const struct meta_account *account); /* without pending_bytes */

/* Zeros for a directory. */
struct dfs_w_links meta_quota_links(const struct dfs_meta *meta, const struct dfs_w_quota *quota);

/* The bytes of the account's open uploads. O(uploads). */
uint64_t meta_account_pending(const struct dfs_meta *meta, const struct meta_account *account);

/* Iterates over all quotas, in the same order on every server; begin with *after 0. The name may point into `path`.
 * Returns false past the end, and during a replay. */
bool meta_quota_next(const struct dfs_meta *meta, uint64_t *after, char path[DFS_PATH_BYTES_MAX],
                     struct dfs_w_quota *ret_quota);

/* The use of the limit that is closer to being reached, rounded down; at most 100. */
uint32_t meta_quota_percent(const struct dfs_w_quota *quota);

/* Whether the quota is within the peer's scope, or limits what the peer may write. */
bool meta_quota_is_visible(const struct meta_peer *peer, const struct dfs_w_quota *quota);

/* "directory /a uses 9.5 MB of 10.0 MB", or the same for files. Long paths lose their beginning. */
#define META_QUOTA_WORDS_BYTES 160
const char *meta_quota_words(const struct dfs_w_quota *quota, bool of_files, char ret_words[META_QUOTA_WORDS_BYTES]);
const char *meta_links_words(struct dfs_text account, struct dfs_w_links links, char ret_words[META_QUOTA_WORDS_BYTES]);

struct meta_quota_census {
    uint32_t nearly_full;
    uint32_t percent; /* of the fullest one */
    char fullest[META_QUOTA_WORDS_BYTES];
};

struct meta_quota_census meta_quota_census(const struct dfs_meta *meta); /* O(quotas + accounts) */

/* "9.5 MB" */
#define META_SIZE_WORDS_BYTES 16
const char *meta_size_words(uint64_t bytes, char ret_words[META_SIZE_WORDS_BYTES]);

/* Adds the peer's account quota, and the directory quotas with the fewest free bytes and files, to the reply. */
void meta_quotas_for_space(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_space *body,
                           struct dfs_m_space_done *done);

#endif
