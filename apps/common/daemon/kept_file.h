/*
 * kept_file.h - recreates a small file of secrets that is deleted or emptied while its server runs.
 *
 * The server has read the file and works on, so nobody would notice the loss before the next start, when it is final.
 */
#ifndef DFS_APPS_COMMON_KEPT_FILE_H
#define DFS_APPS_COMMON_KEPT_FILE_H

#include "core/base/times.h"

#include <stddef.h>

/* All zeros keeps nothing. */
struct dfs_kept_file {
    char *path;
    char *bytes;
    size_t count;
    dfs_time_ns missing_since; /* monotonic; 0: the file was there at the last check */
    bool has_warned;           /* that it cannot be written */
};

/* Remembers the file as it is now. If it is missing, empty or unreadable, what was remembered before stays. */
void dfs_kept_file_load(struct dfs_kept_file *kept, const char *path);

/* Call this regularly. Writes the file with mode 0600 once it has been missing or empty for longer than an editor needs
 * to replace it. */
void dfs_kept_file_check(struct dfs_kept_file *kept, dfs_time_ns now);

/* Wipes the copy. */
void dfs_kept_file_close(struct dfs_kept_file *kept);

#endif
