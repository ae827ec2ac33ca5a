#include "apps/mount/replace/successor.h"

#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "net_real/real.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* The session is not renewed meanwhile, so this stays well below its timeout. */
#define CHECK_S 10

#define OUTPUT_BYTES 4096
#define COMMAND_LINE_BYTES_MAX (1u << 20)

char **mount_split_words(char *words, size_t bytes, int *ret_count)
{
    char **argv = dfs_alloc_zero_array(bytes + 1, sizeof *argv);

    *ret_count = 0;
    for (size_t at = 0; at < bytes; at += strlen(words + at) + 1)
        argv[(*ret_count)++] = words + at;
    return argv;
}

/* Returns 0 or an error number. */
static int spawn_check(int program, int state, int output, pid_t *ret_child)
{
    char *const argv[] = {"mount.dfs", MOUNT_CHECK_STATE, NULL};
    posix_spawn_file_actions_t files;
    char path[32];

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", program);
    (void)posix_spawn_file_actions_init(&files);
    (void)posix_spawn_file_actions_adddup2(&files, program, program); /* an interpreter opens the path again */
    (void)posix_spawn_file_actions_adddup2(&files, state, STDIN_FILENO);
    (void)posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    (void)posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO);
    const int error = posix_spawn(ret_child, path, &files, NULL, argv, environ);

    (void)posix_spawn_file_actions_destroy(&files);
    return error;
}

/* Reads until the end, or until the zeroed buffer is full. false: the time ran out. */
static bool read_output(int fd, char text[OUTPUT_BYTES])
{
    const dfs_time_ns deadline = dfs_real_mono() + CHECK_S * DFS_SECONDS;
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    size_t count = 0;

    for (dfs_time_ns now; (now = dfs_real_mono()) < deadline;) {
        if (poll(&readable, 1, (int)((deadline - now) / DFS_MILLISECONDS) + 1) <= 0)
            continue;
        const ssize_t got = read(fd, text + count, OUTPUT_BYTES - 1 - count);

        if (got <= 0)
            return true;
        count += (size_t)got;
    }
    return false;
}

static bool await_verdict(pid_t child, int output, struct dfs_why *ret_why)
{
    char text[OUTPUT_BYTES] = "";
    char reason[DFS_WHY_BYTES];
    const bool has_ended = read_output(output, text);

    (void)kill(child, SIGKILL);
    while (waitpid(child, NULL, 0) < 0 && errno == EINTR)
        continue;
    if (strstr(text, MOUNT_STATE_ACCEPTED) != NULL)
        return true;
    dfs_quote_into(reason, sizeof reason, text, strcspn(text, "\n"));
    if (!has_ended)
        dfs_why_set(ret_why, "the installed program did not check the state within %d s", CHECK_S);
    else if (reason[0] == '\0')
        dfs_why_set(ret_why, "the installed program exited without a message; reinstall it, and try again");
    else
        dfs_why_set(ret_why, "the installed program rejected the state: %s", reason);
    return false;
}

bool mount_successor_check(int program, int state, struct dfs_why *ret_why)
{
    int ends[2];
    pid_t child;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        dfs_why_set(ret_why, "cannot create a pipe: %s", strerror(errno));
        return false;
    }
    const int error = spawn_check(program, state, ends[1], &child);

    (void)close(ends[1]);
    if (error != 0)
        dfs_why_set(ret_why, "cannot run the installed program: %s", strerror(error));
    const bool is_accepted = error == 0 && await_verdict(child, ends[0], ret_why);

    (void)close(ends[0]);
    return is_accepted;
}

/* setenv is not safe while other threads run. */
static char **environment_with(char *variable)
{
    size_t count = 0;

    while (environ[count] != NULL)
        count++;
    char **all = dfs_alloc_zero_array(count + 2, sizeof *all);

    all[0] = variable;
    memcpy(all + 1, environ, count * sizeof *all);
    return all;
}

static void set_flags(int state, const int *kept, size_t kept_count, int flags)
{
    (void)fcntl(state, F_SETFD, flags);
    for (size_t i = 0; i < kept_count; i++)
        (void)fcntl(kept[i], F_SETFD, flags);
}

void mount_successor_exec(int program, int state, const int *kept, size_t kept_count, struct dfs_why *ret_why)
{
    char variable[48];
    char *words = NULL;
    size_t bytes = 0;
    int count;

    /* The arguments are only for ps. */
    if (dfs_file_read("/proc/self/cmdline", COMMAND_LINE_BYTES_MAX, &words, &bytes, ret_why) != DFS_OK)
        return;
    (void)snprintf(variable, sizeof variable, MOUNT_STATE_VARIABLE "=%d", state);
    char **argv = mount_split_words(words, bytes, &count);
    char **environment = environment_with(variable);

    dfs_log_flush();
    set_flags(state, kept, kept_count, 0);
    (void)fexecve(program, argv, environment);
    dfs_why_set(ret_why, "cannot execute the installed program: %s", strerror(errno));
    set_flags(state, kept, kept_count, FD_CLOEXEC);
    dfs_free(environment);
    dfs_free(argv);
    dfs_free(words);
}
