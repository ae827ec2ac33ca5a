/*
 * Every operand that names something in the cluster passes through cli_path.
 *
 * A path in a mount, or in the form of fstab, is also a valid path in the cluster, and the mount may even be of another
 * cluster. Translating it could make an existing script delete other files, so it only causes a warning.
 */
#include "apps/cli/cli.h"
#include "apps/cli/mounts.h"

#include <string.h>

#define FSTAB_PREFIX "dfs:"

/* Returns whether the operand probably means another path than it names, after saying so. */
static bool warn(const char *typed)
{
    const struct mount_entry *mount = typed[0] == '/' ? mounts_around(typed) : NULL;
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
