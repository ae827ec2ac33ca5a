/*
 * completion.h - S3 shows no file that its creating or truncating writer has neither closed nor synced.
 *
 * The mount marks the versions of such a file as unfinished. The mark is journaled, and outlasts the session, because
 * the file of a writer that has died is still incomplete. It names the object that the file has replaced, which S3
 * shows instead for as long as the trash keeps it. Marks need journal format 8.
 */
#ifndef DFS_CORE_META_TREE_COMPLETION_H
#define DFS_CORE_META_TREE_COMPLETION_H

#include "core/meta/tree/item.h"

/* The mark for a version that follows `previous`, which may be NULL. `session` 0: it needs none. */
struct meta_r_unfinished meta_completion_mark_after(const struct dfs_meta *meta, const struct meta_version *previous,
                                                    uint64_t session);

/* The session that is writing the version, if that is unfinished and the session is alive; otherwise 0. */
uint64_t meta_completion_writer(const struct dfs_meta *meta, const struct meta_version *version);

/* These append, as part of the caller's group, and only if something changes. */
void meta_completion_mark(struct dfs_meta *meta, const struct dfs_id *file, struct meta_r_unfinished mark);
void meta_completion_finish(struct dfs_meta *meta, const struct meta_version *version);
/* An unfinished version is about to be renamed over `replaced`, which may be NULL. */
void meta_completion_on_move(struct dfs_meta *meta, const struct meta_version *version,
                             const struct meta_version *replaced);

/* What S3 shows for a name: the same, the previous object, or nothing. */
struct meta_found meta_completion_shown(const struct dfs_meta *meta, struct meta_found found);

#endif
