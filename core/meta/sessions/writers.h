/*
 * writers.h - before a file gains or loses a name, other mounts commit their timed writes to it.
 *
 * After rotation, a log is usually read and then removed. Mounts announce the files that they have open for writing
 * (WRITING), because a service that only writes has no lease that could be recalled.
 *
 * A truncation recalls nothing. It would erase those writes, which are missing from a copy made just before it.
 * They follow the truncation instead.
 */
#ifndef DFS_CORE_META_SESSIONS_WRITERS_H
#define DFS_CORE_META_SESSIONS_WRITERS_H

#include "core/meta/access/request.h"
#include "core/meta/state/namespace.h"

/* A request waits no longer than this, and not at all for a mount that has been silent for so long. */
#define META_WRITERS_PATIENCE_NS (5 * DFS_SECONDS)

/* Recalls the writes to the files at the request's resolved targets. Returns when to try again (mono); 0: all that was
 * written before the request first arrived is committed, or it has waited long enough. */
dfs_time_ns meta_writers_recall(struct dfs_meta *meta, const struct meta_request *request);

/* Whether another session is known to write a file in this directory. Nobody gets its write lease then: the holder's
 * queued rename would wait for a commit that waits for the lease. */
bool meta_writers_use_folder(const struct dfs_meta *meta, const struct meta_folder *folder, uint64_t session);

#endif
