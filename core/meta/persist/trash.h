/*
 * trash.h - how long a removed version has been in the trash.
 *
 * Time in the trash is time that metadata has served: no wall clock, wrong at a removal or at a start, empties it. On the disk stands what metadata had
 * served when a version was removed (TRASHED). In memory each version has the moment at which it may expire; during a replay that field holds the
 * record's time instead, or META_TRASH_BY_WALL when there is none.
 */
#ifndef DFS_CORE_META_PERSIST_TRASH_H
#define DFS_CORE_META_PERSIST_TRASH_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"

#define META_TRASH_BY_WALL (DFS_NEVER - 1)
/* For a record that another start or another server has written. The time that they have served counts on from there. `version` NULL: it is gone since. */
void meta_trash_replay(struct dfs_meta *meta, const struct meta_version *version, uint64_t served_ms);
/* The replay is over: sets when each version may expire. A part of trash_keep is always left. */
void meta_trash_replayed(struct dfs_meta *meta);
/* The same when trash_keep changes while the server runs. */
void meta_trash_keep_changed(struct dfs_meta *meta, dfs_duration_ns before_ns);
/* When a directory in the trash may expire (mono). */
dfs_time_ns meta_trash_folder_due(const struct dfs_meta *meta, const struct meta_folder *folder);
/* For TRASHED, while serving. */
uint64_t meta_trash_since_ms(const struct dfs_meta *meta, const struct meta_version *version);

/* How long a version must still be kept, because a backup was restored and a newer one may need it. That
 * concerns versions from before the restore that would leave the trash early or bypass it, such as those of an
 * expired snapshot. */
dfs_duration_ns meta_trash_hold_ns(const struct dfs_meta *meta, const struct meta_version *version);

#endif
