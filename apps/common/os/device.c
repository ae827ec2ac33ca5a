#include "apps/common/os/device.h"

#include "core/conf/text.h"

#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool contains(const char *mount_point, const char *path)
{
    const size_t bytes = strlen(mount_point);

    return strncmp(mount_point, path, bytes) == 0 && (bytes == 1 || path[bytes] == '/' || path[bytes] == '\0');
}

void dfs_device_of(const char *directory, char *ret_name, size_t room)
{
    char path[PATH_MAX];
    char line[3 * PATH_MAX];
    struct mntent mount;
    size_t longest = 0;

    ret_name[0] = '\0';
    if (realpath(directory, path) == nullptr)
        return;
    FILE *mounts = setmntent("/proc/self/mounts", "re");

    if (mounts == nullptr)
        return;
    /* Of two mounts at one point, the later one hides the earlier one. */
    while (getmntent_r(mounts, &mount, line, sizeof line) != nullptr) {
        if (!contains(mount.mnt_dir, path) || strlen(mount.mnt_dir) < longest)
            continue;
        longest = strlen(mount.mnt_dir);
        dfs_quote_into(ret_name, room, mount.mnt_fsname, strlen(mount.mnt_fsname));
    }
    (void)endmntent(mounts);
}
