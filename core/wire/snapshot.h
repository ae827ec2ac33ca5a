/*
 * snapshot.h - the names and numbers of snapshots, on which servers and clients agree.
 */
#ifndef DFS_CORE_WIRE_SNAPSHOT_H
#define DFS_CORE_WIRE_SNAPSHOT_H

#include "core/wire/message.h"

/* The directory that lists snapshots, called the index. It is itself in no listing. */
#define DFS_SNAPSHOTS_NAME ".snapshots"
/* Stands for the index in the part PAST. */
#define DFS_TICK_INDEX UINT64_MAX

/* What is in a snapshot has an inode number of its own, or cp would take the old and the live file for the same. */
#define DFS_PAST_ENTRIES (UINT64_C(1) << 62)

static inline bool dfs_entry_is_past(uint64_t entry)
{
    return entry / DFS_PAST_ENTRIES == 1;
}

/* A copy is a snapshot that has the creation time of another, as those of a mirror do. A directory can have this many
 * protected ones, and an account this many others. A year of hourly copies fits. */
#define DFS_SNAPSHOT_COPIES_MAX 16384

#define DFS_READ_ONLY_WORDS "snapshots are read-only; copy the file elsewhere, or use dfs snapshot restore"

/* Why a snapshot cannot have this name, or NULL. */
const char *dfs_snapshot_name_fault(struct dfs_text name);

/* Writes "NAME-TICK" and returns it. A long name loses its end. */
struct dfs_text dfs_snapshot_name_with_tick(struct dfs_text name, uint64_t tick,
                                            char ret_name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1]);

#endif
