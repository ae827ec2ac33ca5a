/*
 * quota.h - decides whether a change fits the quotas, in the step that appends it.
 *
 * A change is refused only if it raises a sum and leaves it above its limit, which is somewhat higher for a compaction,
 * for writes that a mount has accepted, and for what write-behind has queued (sessions/queue_room.h).
 * The functions return OK, or QUOTA_EXCEEDED with an explanation in the scratch arena. They return UNAVAILABLE
 * while the account's trash is making room (shortage.h).
 */
#ifndef DFS_CORE_META_CONTENT_QUOTA_H
#define DFS_CORE_META_CONTENT_QUOTA_H

#include "core/meta/content/publish.h"
#include "core/meta/tree/exposure.h"

/* CREATE and MAKE. A reservation does not count for its directory yet, but is refused if its commit would be. */
enum dfs_status meta_quota_new_file(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                    const char **ret_words);

/* LINK and RESTORE: `path` will lead to this existing version. `keeps_inode`: so will the other names of the file
 * there. */
enum dfs_status meta_quota_new_name(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                    const struct meta_version *version, bool keeps_inode, const char **ret_words);

/* LINK: a hidden version, which no directory counts yet, gets its first name. */
enum dfs_status meta_quota_first_name(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                      const struct meta_version *version, const char **ret_words);

/* LINK: the peer's account makes another hard link. */
enum dfs_status meta_quota_link(struct dfs_meta *meta, const struct meta_peer *peer, const char **ret_words);

/* These two return DENIED if the peer would get rid of a directory's quota without the right to remove it. */
enum dfs_status meta_quota_move(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_renaming *move,
                                const char **ret_words);
enum dfs_status meta_quota_remove(const struct meta_peer *peer, struct dfs_text path, const struct meta_folder *folder,
                                  const char **ret_words);

/* Early checks, by the bytes that the upload is certain to have and the account's other uploads. PUT_PLACE may get
 * fewer than *count new blocks, or UNAVAILABLE until data servers have reported the earlier ones. */
enum dfs_status meta_quota_open(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_upload *upload,
                                const char **ret_words);
enum dfs_status meta_quota_place(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_upload *upload,
                                 uint32_t *count, const char **ret_words);

struct meta_growth {
    const struct meta_version *file;
    uint64_t bytes;
    uint64_t new_bytes; /* to be uploaded: without holes, and with overwrites */
    bool overwrites;
};

/* QUOTA_CHECK. Judges the first growth; the others only use up its quotas. */
enum dfs_status meta_quota_growth(struct dfs_meta *meta, const struct meta_peer *peer,
                                  const struct meta_growth *growths, size_t count, const char **ret_words);

/* The field has_quotas of RENEWED. */
bool meta_quota_may_apply(const struct dfs_meta *meta, const struct meta_peer *peer);

/* The field quota_size of QUOTA_CHECKED. */
uint64_t meta_quota_size(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *file);

/* `hides_previous`: the result of meta_commit_hides_previous. */
enum dfs_status meta_quota_commit(struct dfs_meta *meta, const struct meta_upload *upload,
                                  const struct meta_commit *commit, bool hides_previous, const char **ret_words);

#endif
