/*
 * truncation.h - a mount's private truncation must not erase what other hosts append or write under a lock afterward.
 *
 * The mount announces it (TRUNCATING), and the server commits it before such a change. The mount's own commit then
 * conflicts, and its writes are applied on top.
 */
#ifndef DFS_CORE_META_CONTENT_TRUNCATION_H
#define DFS_CORE_META_CONTENT_TRUNCATION_H

#include "core/meta/access/request.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/uploads.h"

/* Whether a session other than this one has announced a truncation of the inode as it is now. */
bool meta_truncation_is_pending(const struct dfs_meta *meta, uint64_t session, const struct meta_version *inode);

/* Whether this server has committed the truncation that the session has announced last. */
bool meta_truncation_is_committed(const struct dfs_meta *meta, uint64_t session, uint64_t entry);

/* Whether this edit must come after the truncations that other sessions have announced. */
bool meta_truncation_precedes(const struct dfs_meta *meta, const struct meta_upload *upload,
                              const struct dfs_w_edit *edit);

/* Other sessions' truncations of content that has since been replaced have nothing left to erase, and count as
 * committed from now on. */
void meta_truncation_retire_superseded(struct dfs_meta *meta, uint64_t session, const struct meta_version *inode);

/* Commits the pending truncation of the inode at `path`. The request must have declared a change of that path. */
void meta_truncation_commit(struct dfs_meta *meta, const struct meta_request *request, uint64_t session,
                            struct dfs_text path);

#endif
