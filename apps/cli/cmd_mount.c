/* dfs mount and dfs umount. The mount itself is mount.dfs, a program of another package, so that `dfs` needs no libfuse. */
#include "apps/cli/calls.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "apps/mount/system/behind_flag.h"
#include "apps/mount/options.h"
#include "apps/mount/system/place.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* dfs mount -------------------------------------------------------------------------------------------------------- */

/* mount(8) looks for it in /sbin, so packages have it there. In a build folder it stands beside `dfs`. */
static const char *const places[] = {"mount.dfs", "../sbin/mount.dfs"};

static enum dfs_status run_mount(struct cli *cli)
{
    static char name[] = "mount.dfs";
    char **argv = cli->operands - 1;

    for (int i = 1; i <= cli->operands_count; i++)
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            mount_options_help();
            return DFS_OK;
        }
    argv[0] = name; /* for ps */
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        char *program = dfs_program_installed_path(places[i]);

        (void)execv(program, argv);
        dfs_free(program);
        if (errno != ENOENT)
            break;
    }
    (void)fprintf(stderr, "dfs: mount: cannot run mount.dfs: %s; install the package dfs-mount\n", strerror(errno));
    return DFS_IO;
}

CLI_COMMAND(mount, run_mount, .is_raw = true);

/* dfs umount ------------------------------------------------------------------------------------------------------- */

struct umount {
    bool is_lazy;
};

static const struct cli_option umount_options[] = {
    CLI_FLAG(umount, is_lazy, "lazy", 'l', "detach even if the mount is busy; open files remain usable"),
};

/* Unmounting must also work during an outage. */
#define SYNC_WAIT_S 5

/* Stores the changes that write-behind has queued. Returns 0, the errno of a loss, or ETIMEDOUT if the mount does not
 * tell. During an outage only a fatal signal ends the calls, so a child makes them. */
static int sync_mount(const char *place)
{
    const pid_t child = fork();
    int state = 0;

    if (child == 0) {
        (void)signal(SIGALRM, SIG_DFL);
        (void)alarm(SYNC_WAIT_S);
        const int top = open(place, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (top < 0)
            _exit(ETIMEDOUT);
        if (fsync(top) == 0)
            _exit(0);
        _exit(errno == ENOTCONN ? ETIMEDOUT : errno);
    }
    if (child < 0 || waitpid(child, &state, 0) < 0 || !WIFEXITED(state))
        return ETIMEDOUT;
    return WEXITSTATUS(state);
}

static enum dfs_status unmount(const char *place, bool is_lazy, const struct mount_entry *entry)
{
    const bool writes_behind = entry->writes_behind || mount_behind_flag_is_set(entry->owner, entry->device);
    const int error = writes_behind && !is_lazy ? sync_mount(place) : 0;
    struct dfs_why why;
    enum dfs_status status = DFS_OK;

    if (error == ETIMEDOUT) {
        status =
            cli_fail("umount", DFS_IO, "cannot confirm that write-behind has stored all changes; see the mount's log");
    } else if (error != 0) {
        dfs_why_set(&why, "write-behind has lost changes (%s); the mount's log names the files", strerror(error));
        status = cli_fail("umount", DFS_IO, why.text);
    }
    if (mount_unmount(place, is_lazy, &why) != DFS_OK || mount_remove_dead(place, &why) != DFS_OK)
        return cli_fail("umount", DFS_IO, why.text);
    return status;
}

static enum dfs_status unmount_operand(struct cli *cli, const struct umount *given)
{
    struct mount_entry entry;
    struct dfs_why why;
    DFS_OWNED char *place = mount_place(cli->operands[0], &why);

    if (place == nullptr)
        return cli_bad_usage(cli, "%s", why.text);
    if (!mount_find(place, &entry) || !entry.is_dfs)
        return cli_bad_usage(cli, "%s is not a dfs mount; list the mounts with: findmnt -t fuse.dfs", place);
    return unmount(place, given->is_lazy, &entry);
}

CLI_COMMAND_WITH(umount, unmount_operand, umount, umount_options, .required = {"argument MOUNTPOINT"});
