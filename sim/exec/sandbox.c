#include "sim/exec/sandbox.h"

#include "apps/mount/mount.h"
#include "apps/mount/system/place.h"
#include "sim/job/process.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* From the supervisor to the simulator. */
enum report_kind { STARTED, EXEC_FAILED, KILLED, EXITED };
struct report {
    enum report_kind kind;
    int value; /* an errno or a wait status */
};

struct path {
    char text[PATH_MAX + 16];
};

static bool fail(struct dfs_why *ret_why, const char *action, const char *advice)
{
    dfs_why_set(ret_why, "cannot %s: %s; %s", action, strerror(errno), advice);
    return false;
}

static bool write_text(const char *file, const char *text)
{
    const int fd = open(file, O_WRONLY | O_CLOEXEC);
    const bool is_written = fd >= 0 && write(fd, text, strlen(text)) > 0;

    if (fd >= 0)
        (void)close(fd);
    return is_written;
}

/* Mounts ----------------------------------------------------------------------------------------------------------- */

#define NEEDS_FUSE "exec needs FUSE (in a container, pass --device /dev/fuse)"
#define NEEDS_NAMESPACES "exec needs root (in a container, CAP_SYS_ADMIN) or unprivileged user namespaces"

static bool enter_user_namespace(void)
{
    char users[32];
    char groups[32];

    (void)snprintf(users, sizeof users, "%u %u 1", geteuid(), geteuid());
    (void)snprintf(groups, sizeof groups, "%u %u 1", getegid(), getegid());
    return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 && write_text("/proc/self/setgroups", "deny") &&
           write_text("/proc/self/uid_map", users) && write_text("/proc/self/gid_map", groups);
}

bool exec_sandbox_prepare(struct dfs_why *ret_why)
{
    if (access("/dev/fuse", R_OK | W_OK) != 0)
        return fail(ret_why, "open /dev/fuse", NEEDS_FUSE);
    if ((unshare(CLONE_NEWNS) != 0 && !enter_user_namespace()) || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0)
        return fail(ret_why, "create a mount namespace", NEEDS_NAMESPACES);
    return true;
}

static struct path mount_point(const struct exec_sandbox *sandbox, uint32_t index)
{
    struct path path;

    (void)snprintf(path.text, sizeof path.text, "%s/c%u", sandbox->directory, index + 1);
    return path;
}

static bool make_directory(struct exec_sandbox *sandbox)
{
    const char *parent = getenv("TMPDIR");
    const bool is_new = sandbox->directory[0] == '\0';

    if (is_new)
        (void)snprintf(sandbox->directory, sizeof sandbox->directory, "%s/dfs-sim-XXXXXX",
                       parent != NULL && parent[0] == '/' ? parent : "/tmp");
    return (is_new ? mkdtemp(sandbox->directory) != NULL : mkdir(sandbox->directory, 0700) == 0) &&
           chmod(sandbox->directory, 0755) == 0;
}

/* The options are those of mount.dfs. */
static bool add_mount(struct exec_sandbox *sandbox, uint32_t index, struct dfs_why *ret_why)
{
    const struct path path = mount_point(sandbox, index);
    struct dfs_conf_text options = {0};

    sandbox->kernels[index] = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (sandbox->kernels[index] < 0)
        return fail(ret_why, "open /dev/fuse", NEEDS_FUSE);
    dfs_conf_text_add(&options, "fd=%d,rootmode=40000,user_id=%u,group_id=%u%s", sandbox->kernels[index], geteuid(),
                      getegid(), geteuid() == 0 ? ",allow_other,default_permissions" : "");
    if (sandbox->writes_behind)
        dfs_conf_text_add(&options, MOUNT_WRITE_BEHIND_MARK "%u", (unsigned)MOUNT_TRANSFER_BYTES);
    const bool is_mounted =
        mkdir(path.text, 0755) == 0 && mount("dfs:/", path.text, "fuse.dfs", MS_NOSUID | MS_NODEV, options.bytes) == 0;

    dfs_conf_text_close(&options);
    return is_mounted || fail(ret_why, "mount FUSE", NEEDS_NAMESPACES);
}

/* Closing /dev/fuse is not enough: a thread that is blocked in an invalidation keeps it open, even after SIGKILL. */
static void abort_mount(const char *path)
{
    struct statx status;
    char file[64];

    if (umount2(path, MNT_FORCE | MNT_DETACH) == 0 || errno != EPERM)
        return;
    /* Older kernels refuse MNT_FORCE in a user namespace. */
    if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &status) == 0) {
        (void)snprintf(file, sizeof file, "/sys/fs/fuse/connections/%u/abort", status.stx_dev_minor);
        if ((status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
            (void)write_text(file, "1");
    }
    (void)umount2(path, MNT_DETACH);
}

/* Removing a mount point also detaches it in the other namespaces. */
static void remove_mounts(const struct exec_sandbox *sandbox)
{
    for (uint32_t i = 0; i < sandbox->mounts && sandbox->kernels[i] >= 0; i++) {
        const struct path path = mount_point(sandbox, i);

        (void)close(sandbox->kernels[i]);
        abort_mount(path.text);
        (void)rmdir(path.text);
    }
    (void)rmdir(sandbox->directory);
}

/* The supervisor --------------------------------------------------------------------------------------------------- */

static bool report(int fd, enum report_kind kind, int value)
{
    return write(fd, &(struct report){kind, value}, sizeof(struct report)) > 0;
}

[[noreturn]] static void become_program(const struct exec_sandbox *sandbox, char *const *argv, int reports)
{
    char text[32];
    sigset_t none;

    (void)snprintf(text, sizeof text, "%" PRIu64, sandbox->seed);
    (void)setenv("DFS_SEED", text, 1);
    (void)setenv("DFS_MOUNT", mount_point(sandbox, 0).text, 1);
    for (uint32_t i = 1; i < sandbox->mounts; i++) {
        (void)snprintf(text, sizeof text, "DFS_MOUNT_%u", i + 1);
        (void)setenv(text, mount_point(sandbox, i).text, 1);
    }
    (void)dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    if (sandbox->diverts_output)
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    if (sandbox->errors >= 0)
        (void)dup2(sandbox->errors, STDERR_FILENO);
    (void)setpgid(0, 0); /* `kill 0` in a script must not reach the supervisor */
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)execvp(argv[0], argv);
    (void)report(reports, EXEC_FAILED, errno);
    _exit(127);
}

static void kill_namespace(void)
{
    DFS_ASSERT(getpid() == 1);
    (void)kill(-1, SIGKILL);
}

/* SIGUSR1 kills the program, and SIGTERM ends the supervision. */
static void watch_program(pid_t program, const sigset_t *signals, int reports)
{
    int program_status = 0;

    for (int number; (number = sigwaitinfo(signals, NULL)) != SIGTERM;) {
        int status;
        pid_t ended;

        if (number == SIGUSR1) {
            kill_namespace();
            (void)report(reports, KILLED, 0);
        }
        while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
            if (ended == program) {
                program_status = status;
                kill_namespace();
            }
        }
        if (ended < 0 && number == SIGCHLD)
            (void)report(reports, EXITED, program_status);
    }
}

[[noreturn]] static void supervise(const struct exec_sandbox *sandbox, char *const *argv, int reports)
{
    sigset_t signals;

    (void)sigfillset(&signals);
    (void)sigprocmask(SIG_SETMASK, &signals, NULL);
    /* It must survive a SIGKILL for the simulator's process group or name. */
    (void)setsid();
    (void)prctl(PR_SET_NAME, "job-supervisor");
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    const int error = mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0 ? 0 : errno;

    /* The report fails if the simulator has died before the prctl. */
    if (report(reports, STARTED, error) && error == 0) {
        const pid_t program = fork();

        if (program == 0)
            become_program(sandbox, argv, reports);
        if (program < 0)
            (void)report(reports, EXEC_FAILED, errno);
        watch_program(program, &signals, reports);
    }
    kill_namespace();
    remove_mounts(sandbox);
    _exit(0);
}

/* The simulator ---------------------------------------------------------------------------------------------------- */

/* If the supervisor was killed, so was the program. */
static struct report next_report(struct exec_sandbox *sandbox)
{
    struct report next = {KILLED, SIGKILL};

    if (TEMP_FAILURE_RETRY(read(sandbox->reports, &next, sizeof next)) <= 0 || next.kind == EXITED) {
        sandbox->has_exited = true;
        sandbox->status = next.value;
    }
    if (next.kind == EXEC_FAILED)
        sandbox->exec_error = next.value;
    return next;
}

static bool start_supervisor(struct exec_sandbox *sandbox, char *const *argv, struct dfs_why *ret_why)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return fail(ret_why, "create a pipe", "raise the limit on open files");
    /* After unshare(CLONE_NEWPID), this process could create neither threads nor a second sandbox. */
    sandbox->supervisor = (pid_t)syscall(SYS_clone, CLONE_NEWPID | CLONE_NEWNS | SIGCHLD, NULL, NULL, NULL, NULL);
    (void)close(ends[sandbox->supervisor == 0 ? 0 : 1]);
    if (sandbox->supervisor == 0)
        supervise(sandbox, argv, ends[1]);
    sandbox->reports = ends[0];
    const int error = sandbox->supervisor < 0 ? errno : next_report(sandbox).value;

    if (error == 0)
        return true;
    if (sandbox->supervisor > 0)
        (void)sim_process_wait(sandbox->supervisor, NULL);
    (void)close(sandbox->reports);
    errno = error;
    return fail(ret_why, "create a PID namespace with its own /proc", NEEDS_NAMESPACES);
}

bool exec_sandbox_open(struct exec_sandbox *sandbox, char *const *argv, struct dfs_why *ret_why)
{
    bool is_mounted = true;

    sandbox->has_exited = false;
    memset(sandbox->kernels, -1, sizeof sandbox->kernels);
    if (!make_directory(sandbox))
        return fail(ret_why, "create the mount points", "set TMPDIR to a writable directory");
    for (uint32_t i = 0; i < sandbox->mounts && is_mounted; i++)
        is_mounted = add_mount(sandbox, i, ret_why);
    if (!is_mounted || !start_supervisor(sandbox, argv, ret_why)) {
        remove_mounts(sandbox);
        return false;
    }
    /* A core dump would wait forever for a thread that is blocked in an invalidation. A replay can produce one. */
    (void)prctl(PR_SET_DUMPABLE, 0);
    return true;
}

void exec_sandbox_close(struct exec_sandbox *sandbox)
{
    (void)kill(sandbox->supervisor, SIGTERM);
    for (uint32_t i = 0; i < sandbox->mounts; i++) /* closes /dev/fuse, but keeps the number in use */
        (void)dup3(sandbox->reports, sandbox->kernels[i], O_CLOEXEC);
    (void)sim_process_wait(sandbox->supervisor, NULL);
    (void)close(sandbox->reports);
    (void)prctl(PR_SET_DUMPABLE, 1);
}

void exec_sandbox_read(struct exec_sandbox *sandbox)
{
    (void)next_report(sandbox);
}

void exec_sandbox_kill(struct exec_sandbox *sandbox)
{
    (void)kill(sandbox->supervisor, SIGUSR1);
    while (next_report(sandbox).kind != KILLED)
        continue;
}
