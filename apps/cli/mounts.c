#include "apps/cli/mounts.h"

#include "apps/cli/cli.h"
#include "core/base/escape.h"
#include "core/base/mem.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* A command can have thousands of operands, so the table is read once. */
static const struct mount_entry *mounts_of_dfs(size_t *ret_count)
{
    static struct mount_entry *mounts;
    static size_t count;
    static bool is_read;
    FILE *table = is_read ? NULL : fopen("/proc/self/mountinfo", "re");

    for (struct mount_entry entry; table != NULL && mount_next(table, &entry);) {
        if (!entry.is_dfs)
            continue;
        mounts = dfs_grow_array(mounts, count, sizeof *mounts);
        mounts[count++] = entry;
    }
    if (table != NULL)
        (void)fclose(table);
    is_read = true;
    *ret_count = count;
    return mounts;
}

const struct mount_entry *mounts_around(const char *path)
{
    size_t count;
    const struct mount_entry *mounts = mounts_of_dfs(&count);
    const struct mount_entry *found = NULL;

    for (size_t i = 0; i < count; i++) {
        const size_t bytes = strlen(mounts[i].place);

        if (strncmp(path, mounts[i].place, bytes) == 0 && (path[bytes] == '/' || path[bytes] == '\0') &&
            (found == NULL || bytes >= strlen(found->place)))
            found = &mounts[i];
    }
    return found;
}

static bool has_device(const struct mount_entry *mount, dev_t device)
{
    char text[sizeof mount->device];

    (void)snprintf(text, sizeof text, "%u:%u", major(device), minor(device));
    return strcmp(text, mount->device) == 0;
}

bool mounts_are_own(int parent, const char *name, dev_t device, uint64_t cluster)
{
    size_t count;
    const struct mount_entry *mounts = mounts_of_dfs(&count);
    uint64_t its_cluster;

    while (count > 0 && !has_device(&mounts[count - 1], device))
        count--;
    if (count == 0)
        return false;
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_foreign = fd >= 0 && ioctl(fd, MOUNT_IOCTL_CLUSTER, &its_cluster) == 0 && its_cluster != cluster;

    if (fd >= 0)
        (void)close(fd);
    return !is_foreign;
}

/* Resolves the longest part of the path that is a directory, and returns the rest. NULL: no part is. */
static const char *resolve(const char *local, char ret_directory[PATH_MAX], struct stat *ret_is)
{
    char part[PATH_MAX];

    for (size_t bytes = strlen(local); bytes < sizeof part; bytes--) {
        if (bytes > 0 && local[bytes] != '\0' && local[bytes] != '/')
            continue;
        (void)snprintf(part, sizeof part, "%.*s", (int)bytes, local);
        if (realpath(bytes > 0         ? part
                     : local[0] == '/' ? "/"
                                       : ".",
                     ret_directory) != NULL &&
            stat(ret_directory, ret_is) == 0 && S_ISDIR(ret_is->st_mode))
            return local + bytes;
    }
    return NULL;
}

bool mounts_translate(const char *local, uint64_t cluster, char ret_path[PATH_MAX])
{
    char directory[PATH_MAX];
    char below[2 * PATH_MAX];
    char whole[3 * PATH_MAX + 1];
    struct stat is;
    const char *rest = resolve(local, directory, &is);
    const struct mount_entry *mount = rest != NULL ? mounts_around(directory) : NULL;

    if (mount == NULL || !has_device(mount, is.st_dev) || !mounts_are_own(AT_FDCWD, directory, is.st_dev, cluster))
        return false;
    (void)snprintf(below, sizeof below, "%s/%s", directory + strlen(mount->place), rest);
    if (strlen(below) > DFS_PATH_BYTES_MAX || !dfs_path_escape(below, below) ||
        snprintf(whole, sizeof whole, "%s/%s", mount->folder, below) > DFS_PATH_BYTES_MAX)
        return false;
    cli_nearest_path(whole, ret_path);
    return true;
}
