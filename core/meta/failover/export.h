/*
 * export.h - a part of the shared journal as a file, so that a backup is what it is with a local journal: a checkpoint, and the segment that follows it.
 *
 * The batches lie in the file as they lie in the log, without their tags. Its segment number is 0, which no local journal uses.
 */
#ifndef DFS_CORE_META_FAILOVER_EXPORT_H
#define DFS_CORE_META_FAILOVER_EXPORT_H

#include "core/meta/server/server.h"

/* The file, until it is published as the segment 0. A start ignores it. */
#define META_EXPORT_NAME "exported"

void meta_export_init(struct dfs_meta *meta);
void meta_export_close(struct dfs_meta *meta);

/* Writes all batches from `first` on that are in the journal now. `publish`: as a segment, which a start with a local journal reads. None is under way. */
void meta_export_begin(struct dfs_meta *meta, uint64_t first, bool publish);
bool meta_export_is_running(const struct dfs_meta *meta);

/* true, once for each: it has ended. *ret_bytes: the length of the file. */
bool meta_export_take_end(struct dfs_meta *meta, enum dfs_status *ret_status, uint64_t *ret_bytes);

void meta_export_on_log(struct dfs_meta *meta, const struct dfs_log_done *done);
void meta_export_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);

#endif
