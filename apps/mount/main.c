/* mount.dfs: shows the files of a cluster as a folder of this machine. `dfs mount` and mount(8) start it. */
#include "apps/common/os/file.h"
#include "apps/common/log.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "apps/mount/replace/control.h"
#include "apps/mount/env_file.h"
#include "apps/mount/replace/resume.h"
#include "apps/mount/system/kernel.h"
#include "apps/mount/loop.h"
#include "apps/mount/system/place.h"
#include "apps/mount/system/remount.h"
#include "apps/mount/replace/successor.h"
#include "core/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* The process that was typed waits at the other end of this pipe, until the mount answers. -1: there is none. */
static int waiting = -1;

/* Lines written here reach the log of the system. -1: there is no logger. */
static int system_log = -1;

/* Before anything else --------------------------------------------------------------------------------------------------- */

static int refuse(const char *what, const char *why)
{
    (void)fprintf(stderr, "dfs: mount: %s: %s\n", what, why);
    return dfs_status_exit_code(DFS_IO);
}

static void warn_of_hidden_files(const char *place)
{
    DIR *directory = opendir(place);
    const struct dirent *entry;

    if (directory == NULL)
        return;
    do
        entry = readdir(directory);
    while (entry != NULL && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    if (entry != NULL)
        (void)fprintf(stderr, "dfs: mount: warning: %s is not empty; the mount hides local files such as \"%s\"\n",
                      place, dfs_quote_text(entry->d_name).text);
    (void)closedir(directory);
}

/* Looks for what people get wrong, so that they need not guess it from an errno. */
static int check_place(const char *place)
{
    struct mount_entry entry;
    struct stat found;

    if (mount_is_dead(place))
        return 0;
    if (mount_find(place, &entry) && entry.is_dfs)
        return refuse(place, "already a dfs mount; unmount it first with: dfs umount MOUNTPOINT");
    if (stat(place, &found) != 0)
        return refuse(place, strerror(errno));
    if (!S_ISDIR(found.st_mode))
        return refuse(place, "the mount point is not a directory");
    if (access("/dev/fuse", F_OK) != 0)
        return refuse("/dev/fuse", "does not exist; run modprobe fuse, or start the container with --device /dev/fuse "
                                   "--cap-add SYS_ADMIN");
    warn_of_hidden_files(place);
    return 0;
}

/* In the background ------------------------------------------------------------------------------------------------------ */

/* logger(1) hands the lines to the journal or to syslog, also the last ones of a program that dies. It is started before anything is mounted, because a folder of
 * PATH may lie in the mount. */
static void open_system_log(void)
{
    char tag[40];
    char *const argv[] = {"logger", "-p", "daemon.info", "-t", tag, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    int ends[2];
    pid_t child;

    (void)snprintf(tag, sizeof tag, "dfs-mount[%ld]", (long)getpid());
    if (pipe2(ends, O_CLOEXEC) != 0)
        return;
    (void)posix_spawn_file_actions_init(&files);
    (void)posix_spawn_file_actions_adddup2(&files, ends[0], STDIN_FILENO);
    (void)posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    (void)posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
    (void)posix_spawnattr_init(&attributes);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID); /* Ctrl-C is not for it */
    if (posix_spawnp(&child, argv[0], &files, &attributes, argv, environ) == 0)
        system_log = ends[1];
    else
        (void)close(ends[1]);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&files);
    (void)close(ends[0]);
}

/* Whoever has given up waiting wants no mount any more. */
static bool is_wanted(void)
{
    struct pollfd end = {.fd = waiting};

    return poll(&end, 1, 0) <= 0 || (end.revents & POLLERR) == 0;
}

/* Programs get answers from the mount: lets the one that was typed return. */
static void leave_terminal(int code)
{
    if (waiting < 0)
        return;
    const unsigned char done = (unsigned char)code;
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    (void)setsid();
    (void)!chdir("/"); /* the folder in which it was typed may be unmounted */
    (void)dup2(null, STDIN_FILENO);
    (void)dup2(null, STDOUT_FILENO);
    (void)dup2(system_log >= 0 ? system_log : null, STDERR_FILENO);
    (void)close(null);
    (void)!write(waiting, &done, 1);
    (void)close(waiting);
    waiting = -1;
    dfs_log_set_level(DFS_LOG_INFO);
}

/* The process that was typed: waits until the other one answers programs, or has said what is wrong. */
static int wait_for(pid_t child, int end)
{
    ssize_t count;
    unsigned char done;
    int state = 0;

    do
        count = read(end, &done, 1);
    while (count < 0 && errno == EINTR);
    if (count == 1)
        return done;
    while (waitpid(child, &state, 0) < 0 && errno == EINTR)
        continue;
    if (WIFEXITED(state) && WEXITSTATUS(state) != 0)
        return WEXITSTATUS(state);
    return refuse("the mount process exited before mounting", "check the kernel log with dmesg");
}

/* Returns in the process that mounts. The other one never returns. */
static void fork_mount(void)
{
    int ends[2];
    pid_t child;

    (void)closefrom(3); /* a pipe of the caller would stay open as long as the mount */
    if (pipe2(ends, O_CLOEXEC) != 0)
        return;
    child = fork();
    if (child == 0) {
        (void)close(ends[0]);
        waiting = ends[1];
        open_system_log();
    } else if (child > 0) {
        (void)close(ends[1]);
        exit(dfs_output_end("dfs: mount", wait_for(child, ends[0])));
    }
}

/* -------------------------------------------------------------------------------------------------------------------------- */

static void prepare_process(void)
{
    dfs_log_open("dfs-mount", waiting >= 0 ? DFS_LOG_ERROR : DFS_LOG_INFO, DFS_LOG_TEXT);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN);
}

static int start_mount(struct mount_options *options, const char *place)
{
    const struct mount_caller caller = {.is_wanted = is_wanted, .ready = leave_terminal};
    const int rc = check_place(place);

    if (rc != 0 || options->only_checks)
        return rc;
    if (!options->foreground)
        fork_mount();
    prepare_process();
    return mount_run(options, place, &caller);
}

static int run(struct mount_options *options, int argc)
{
    struct dfs_why why;
    char *place = mount_place(options->mountpoint, &why);

    if (place == NULL)
        return refuse(why.text, "specify an accessible directory, or create one with mkdir -p");
    if (options->replaces && argc > 3)
        (void)fprintf(stderr,
                      "dfs: mount: warning: --replace keeps the mount's options, and ignores those given here\n");
    const int rc = options->replaces   ? mount_control_replace(place)
                   : options->remounts ? mount_remount(options, place)
                                       : start_mount(options, place);

    dfs_free(place);
    return rc;
}

/* Reads the options again, with those of the file. They then point into `line`. Returns -1, or the exit code. */
static int add_env_file(struct mount_options *options, int argc, char **argv, struct mount_command_line *line)
{
    const char *path = options->env_file; /* points into argv */
    struct dfs_why why;

    dfs_file_trust_root_only();
    if (mount_env_file_read(path, argc, argv, line, &why) != DFS_OK) {
        (void)fprintf(stderr, "dfs: mount: %s\n", why.text);
        return dfs_status_exit_code(DFS_BAD_CONFIG);
    }
    mount_options_close(options);
    const int rc = mount_options_read(options, line->argc, line->argv);

    if (rc > 0)
        (void)fprintf(stderr, "dfs: mount: check OPTIONS in %s\n", path);
    return rc;
}

static void block(const char *typed)
{
    char *place = mount_place(typed, NULL);

    if (place != NULL)
        mount_kernel_block(place);
    dfs_free(place);
}

/* For dfs-mountpoint@.service. Unlike dfs umount, it leaves a live mount alone. */
static int unblock(const char *typed)
{
    char *place = mount_place(typed, NULL);
    struct dfs_why why;
    const bool is_done = place == NULL || mount_remove_dead(place, &why) == DFS_OK;

    dfs_free(place);
    return is_done ? 0 : refuse("cannot remove a dead mount", why.text);
}

static int run_command_line(int argc, char **argv)
{
    struct mount_options options;
    struct mount_command_line line = {0};
    int rc = mount_options_read(&options, argc, argv);

    if (rc < 0 && options.env_file != NULL) {
        const char *guarded = options.mounts_first && !options.only_checks ? options.mountpoint : NULL;

        rc = add_env_file(&options, argc, argv, &line);
        if (rc > 0 && guarded != NULL)
            block(guarded);
    }
    if (rc < 0)
        rc = run(&options, argc);
    mount_options_close(&options);
    mount_command_line_close(&line);
    return rc;
}

static int resume(const char *descriptor)
{
    const int state = (int)strtol(descriptor, NULL, 10);

    (void)unsetenv(MOUNT_STATE_VARIABLE);
    prepare_process();
    return mount_handover_resume(state);
}

int main(int argc, char **argv)
{
    const char *state = getenv(MOUNT_STATE_VARIABLE);
    int rc;

    dfs_output_begin();
    dfs_program_hide_memory();
    if (argc == 2 && strcmp(argv[1], MOUNT_CHECK_STATE) == 0) {
        prepare_process();
        mount_handover_check(STDIN_FILENO);
    }
    if (argc == 3 && strcmp(argv[1], "--remove-dead") == 0)
        rc = unblock(argv[2]);
    else
        rc = state != NULL ? resume(state) : run_command_line(argc, argv);
    dfs_log_flush();
    return dfs_output_end("dfs: mount", rc);
}
