#include "apps/cli/fstab.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Resolves the links in the longest part of the path that exists, and appends the other names. */
static void resolve(const char *path, char ret_path[PATH_MAX])
{
    char *known = dfs_path_absolute(path);
    char *whole = dfs_path_absolute(path);

    while (known[0] != '\0' && realpath(known, ret_path) == NULL) {
        const char *slash = strrchr(known, '/');

        known[slash != NULL ? slash - known : 0] = '\0';
    }
    if (known[0] == '\0' || strcmp(ret_path, "/") == 0)
        ret_path[0] = '\0';
    char *rest = whole + strlen(known);

    for (const char *name; (name = strsep(&rest, "/")) != NULL;) {
        const size_t bytes = strlen(ret_path);

        if (name[0] != '\0')
            (void)snprintf(ret_path + bytes, PATH_MAX - bytes, "/%s", name);
    }
    dfs_free(whole);
    dfs_free(known);
}

static bool is_mounted(const char *directory)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    bool is = false;

    if (mounts == NULL)
        return true; /* nothing is known against it */
    for (const struct mntent *at; !is && (at = getmntent(mounts)) != NULL;)
        is = strcmp(at->mnt_dir, directory) == 0;
    (void)endmntent(mounts);
    return is;
}

enum dfs_status fstab_check_mounted(const char *path, struct dfs_why *ret_why)
{
    FILE *table = setmntent("/etc/fstab", "re");
    enum dfs_status status = DFS_OK;
    char line[2 * PATH_MAX];
    char below[PATH_MAX];
    char point[PATH_MAX];
    struct mntent entry;

    if (table == NULL)
        return DFS_OK;
    resolve(path, below);
    while (status == DFS_OK && getmntent_r(table, &entry, line, sizeof line) != NULL) {
        if (entry.mnt_dir[0] != '/')
            continue;
        resolve(entry.mnt_dir, point);
        const size_t bytes = strlen(point); /* 0 for the root, which is always mounted */
        const bool is_below = strncmp(below, point, bytes) == 0 && (below[bytes] == '\0' || below[bytes] == '/');

        if (bytes > 0 && is_below && !is_mounted(point)) {
            dfs_why_set(ret_why, "%.200s is in /etc/fstab, but not mounted; mount it, and retry", entry.mnt_dir);
            status = DFS_REFUSED;
        }
    }
    (void)endmntent(table);
    return status;
}
