/*
 * wal_index.h - recognizes the locks of SQLite's WAL mode, which cannot work on two hosts at once.
 *
 * Processes that use the database NAME coordinate through a shared mapping of NAME-shm, and hosts share no memory.
 * Each holds a lock on byte 128 of that file while it has it mapped, and takes others on the bytes from 120 on. So the
 * metadata server grants these bytes to one session at a time, and a mount lets them guard NAME and NAME-wal too.
 * Other locks on a file with such a name, as by flock or on the whole file, conflict as usual.
 */
#ifndef DFS_CORE_WIRE_WAL_INDEX_H
#define DFS_CORE_WIRE_WAL_INDEX_H

#include "core/wire/ranges.h"

#include <string.h>

#define DFS_WAL_INDEX_SUFFIX "-shm"
#define DFS_WAL_LOG_SUFFIX "-wal"
#define DFS_WAL_SUFFIX_BYTES 4

#define DFS_WAL_LOCK_FIRST 120
#define DFS_WAL_LOCK_IN_USE 128

/* All of those locks together. */
#define DFS_WAL_LOCKS \
    ((struct dfs_w_range){DFS_LOCK_POSIX, DFS_LOCK_EXCLUSIVE, DFS_WAL_LOCK_FIRST, DFS_WAL_LOCK_IN_USE})

static inline bool dfs_is_wal_index(struct dfs_text name)
{
    return name.count > DFS_WAL_SUFFIX_BYTES &&
           memcmp(name.at + name.count - DFS_WAL_SUFFIX_BYTES, DFS_WAL_INDEX_SUFFIX, DFS_WAL_SUFFIX_BYTES) == 0;
}

static inline bool dfs_is_wal_range(const struct dfs_w_range *range)
{
    return range->lock_class == DFS_LOCK_POSIX && range->first >= DFS_WAL_LOCK_FIRST &&
           range->last <= DFS_WAL_LOCK_IN_USE;
}

#endif
