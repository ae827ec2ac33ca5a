/*
 * Every operand that names something in the cluster passes through cli_path.
 *
 * A path in a mount, or in the form of fstab, is also a valid path in the cluster, and the mount may even be of another
 * cluster. Translating it could make an existing script delete other files, so it only causes a warning.
 */
#include "apps/cli/cli.h"
#include "apps/mount/place.h"

#include <string.h>

#define FSTAB_PREFIX "dfs:"

/* The mounts of dfs. A command can have thousands of operands, so the table is read once. */
static const struct mount_entry *mounts_of_dfs(size_t *ret_count)
{
    static struct mount_entry mounts[64];
    static size_t count;
    static bool is_read;
    FILE *table = is_read ? NULL : fopen("/proc/self/mountinfo", "re");

    while (table != NULL && count < sizeof mounts / sizeof mounts[0] && mount_next(table, &mounts[count]))
        count += mounts[count].is_dfs;
    if (table != NULL)
        (void)fclose(table);
    is_read = true;
    *ret_count = count;
    return mounts;
}

/* The innermost mount that contains the absolute path, or NULL. */
static const struct mount_entry *mount_around(const char *path)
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

/* Returns whether the operand probably means another path than it names, after saying so. */
static bool warn(const char *typed)
{
    const struct mount_entry *mount = typed[0] == '/' ? mount_around(typed) : NULL;
    char whole[DFS_PATH_BYTES_MAX + 1];
    char meant[DFS_PATH_BYTES_MAX + 1];
    char named[DFS_PATH_BYTES_MAX + 1];
    char shown[2][CLI_SHOWN_BYTES];

    if (mount == NULL && strncmp(typed, FSTAB_PREFIX, strlen(FSTAB_PREFIX)) != 0)
        return false;
    if (strlen(typed) > DFS_PATH_BYTES_MAX ||
        snprintf(whole, sizeof whole, "%s%s", mount != NULL ? mount->folder : "",
                 typed + strlen(mount != NULL ? mount->place : FSTAB_PREFIX)) > DFS_PATH_BYTES_MAX)
        return false;
    cli_nearest_path(whole, meant);
    cli_nearest_path(typed, named);
    if (strcmp(meant, named) == 0)
        return false;
    (void)fprintf(stderr,
                  "dfs: warning: \"%s\" is taken as a path in the cluster, not as %s; did you mean \"/%s%s\"?\n",
                  cli_shown(typed, shown[0]), mount != NULL ? "one in a mount" : "the source of a mount",
                  cli_shown(meant, shown[1]), meant[0] != '\0' && typed[strlen(typed) - 1] == '/' ? "/" : "");
    return true;
}

const char *cli_path(const char *typed)
{
    static bool has_warned;

    has_warned = has_warned || warn(typed);
    return typed + strspn(typed, "/");
}
