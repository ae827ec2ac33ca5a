/* spread.h - stores an archive on the data disks of up to three hosts, where it outlives the system disks. */
#ifndef DFS_APPS_COMMON_BACKUP_SPREAD_H
#define DFS_APPS_COMMON_BACKUP_SPREAD_H

#include "apps/common/control/local.h"
#include "apps/common/control/servers.h"

struct spread_result {
    unsigned stored;
    unsigned copies;      /* those that are not on system disks */
    unsigned failures;    /* servers that should have stored it, but did not */
    struct dfs_why first; /* of those */
};

/*
 * Sends the open file to the servers, which it sorts by name, so that the same disks get each archive. It prefers
 * different hosts, and uses directories on system disks only if there are too few others.
 */
struct spread_result spread_archive(const struct control_local *local, struct control_servers *servers, int file,
                                    uint64_t taken_ms);

#endif
