/*
 * trace.h - trace events for changes of names and content.
 */
#ifndef DFS_CORE_META_TREE_TRACE_H
#define DFS_CORE_META_TREE_TRACE_H

#include "core/meta/server/server.h"
#include "core/wire/message.h"

/* Traces a change when the journal has it on the disk. */
void meta_trace_change(struct dfs_meta *meta, enum dfs_trace_kind kind, const struct dfs_id *file, struct dfs_text path,
                       struct dfs_text to_path, uint64_t size_bytes, uint64_t number);

/* COMMITTED, when synced: a version is visible. */
void meta_trace_committed(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, uint64_t size_bytes,
                          uint64_t number);
/* MOVED, when synced: a file, or a folder (`file` and size_bytes are zeros, `number` is its own), has got another
 * path. */
void meta_trace_moved(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, struct dfs_text to_path,
                      uint64_t size_bytes, uint64_t number);

#endif
