/*
 * backup.h - BACKUP, BACKUP_READ, BACKUP_END: a client copies the newest checkpoint and the journal from there on, while metadata serves.
 *
 * One backup at a time. It is known by its operation id, not by its connection, so that a client goes on after a lost one. Its files are kept while the client
 * asks for them; once it has been silent for a request timeout, another backup may take its place.
 */
#ifndef DFS_CORE_META_CONTENT_BACKUP_H
#define DFS_CORE_META_CONTENT_BACKUP_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"

/* The files of a client that says nothing for so many request timeouts are no longer kept. */
#define META_BACKUP_TIMEOUTS 10

/* A cluster without a backup for this long fails the check OLD_BACKUP. A control host takes one every night. */
#define META_OLD_CLUSTER_BACKUP_MS (UINT64_C(2) * 24 * 3600 * 1000)
#define META_OLD_BACKUP_MS (UINT64_C(7) * 24 * 3600 * 1000)

/* A checkpoint has ended, whatever began it. */
void meta_backup_on_checkpoint(struct dfs_meta *meta, enum dfs_status status);
/* The shared journal after the checkpoint is a file now. */
void meta_backup_on_export(struct dfs_meta *meta, enum dfs_status status, uint64_t bytes);
void meta_backup_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);
/* A disk operation of a checkpoint or an export has ended. A client that waits for them is told, and keeps waiting. */
void meta_backup_note_progress(struct dfs_meta *meta, enum dfs_status status);

/* Whether a backup, also one from an earlier leader, may list this version as current. Its blocks must then stay for
 * trash_keep after it is edited, or the file would be unreadable after a restore. */
bool meta_backup_may_have(const struct dfs_meta *meta, uint64_t serial);

/* Whether the newest backup, or one that is being taken, lists this version of the trash as current. */
bool meta_backup_needs(const struct dfs_meta *meta, const struct meta_version *version);

/* The time of the newest backup that would survive the system disks, which alone counts in the status; 0: none. */
uint64_t meta_backup_safe_ms(const struct dfs_meta *meta);
/* Whether that one is so old that no next one can be expected. */
bool meta_backup_is_old(const struct dfs_meta *meta);
/* Whether a control host takes full archives on a schedule. */
bool meta_backup_is_scheduled(const struct dfs_meta *meta);

/*
 * Whether this version of the trash outlasts trash_keep, because a backup needs its blocks. With backup_recipient, that
 * holds until the next backup. Otherwise it holds only until the backup is old, and not if trash_keep is 0.
 * meta_backup_step makes deferred versions due again when the answer may have changed.
 */
bool meta_backup_holds(const struct dfs_meta *meta, const struct meta_version *version);

/* The version is about to leave the trash, for any reason. Journals it if that makes the newest backup incomplete. */
void meta_backup_note_loss(struct dfs_meta *meta, const struct meta_version *version);

/* The version, which is not an intermediate one, is about to expire for a write. Journals what the status reports. */
void meta_backup_note_expiry(struct dfs_meta *meta, const struct meta_version *version);

#endif
