/*
 * predecessor.h - records the mount's session beside its cache directory, so that the next mount can end it after a
 * crash. Only the process that has locked that directory may use these functions.
 */
#ifndef DFS_APPS_MOUNT_SYSTEM_PREDECESSOR_H
#define DFS_APPS_MOUNT_SYSTEM_PREDECESSOR_H

#include "core/base/time.h"

#include <stdint.h>

/* All zeros can be closed. */
struct mount_predecessor {
    char *path;
    uint64_t session; /* as last reported; 0: it has ended */
    dfs_time_ns checked_at;
    bool has_warned;
};

/* Returns the recorded session; 0 if there is none, or the record is damaged. */
uint64_t mount_predecessor_open(struct mount_predecessor *predecessor, const char *stage_folder);

/* Takes dfs_files_session_to_record after each step. A new session is on stable storage when this returns. A failure is
 * only logged, because the session also ends by its timeout. */
void mount_predecessor_record(struct mount_predecessor *predecessor, uint64_t session, dfs_time_ns now);

/* Removes the record, unless its session is still open. */
void mount_predecessor_close(struct mount_predecessor *predecessor);

#endif
