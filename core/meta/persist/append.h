/*
 * append.h - every change is a record: written to the journal and applied, in this order, at once.
 *
 * What the caller tells others of it waits for the sync (server/reply.h).
 */
#ifndef DFS_CORE_META_PERSIST_APPEND_H
#define DFS_CORE_META_PERSIST_APPEND_H

#include "core/meta/journal/record.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/server/server.h"

/* All records appended in one step before the next call are one atomic group, if they are smaller than META_GROUP_BYTES_MAX. (BLOCKS pages before a FILE need
 * not be: they mean nothing without it.) */
void meta_append_group(struct dfs_meta *meta);
/* `record` is the struct of this number, and makes sense in the present state. A journal that has failed takes nothing: the service ends in this step. */
void meta_append(struct dfs_meta *meta, enum meta_record_number number, const void *record);

/* A group of its own: the data server's records as they are now. */
void meta_append_node(struct dfs_meta *meta, const struct meta_node *node);

/* Appends it to the present group. */
void meta_append_migration(struct dfs_meta *meta, struct meta_migration step);

#endif
