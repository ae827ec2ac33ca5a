/* wal_watch.h - rereads the write-ahead log of the running etcd member slowly, and verifies its checksums. */
#ifndef DFS_APPS_CONTROL_WAL_WATCH_H
#define DFS_APPS_CONTROL_WAL_WATCH_H

#include "core/base/time.h"
#include "core/conf/text.h"

#include <limits.h>
#include <sys/types.h>

/* Begins as zeros, and again for each etcd process. */
struct wal_watch {
    dfs_time_ns due;
    char name[NAME_MAX + 1]; /* of the file that is being read; "": a pass begins */
    off_t offset;
    uint32_t crc;
    char newest[NAME_MAX + 1]; /* the last pass ended in this file, */
    off_t newest_end;          /* at this offset */
    unsigned failures;         /* consecutive ones at the same place; the first may have raced with a write */
    struct dfs_why why;
};

/* Call it in each round, with the member's data directory. Returns why etcd would not start, or NULL. */
const char *wal_watch_step(struct wal_watch *watch, const char *directory, dfs_time_ns now);

#endif
