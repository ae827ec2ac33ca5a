#include "apps/common/control/etcd_program.h"

#include "apps/common/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define VERSION_PREFIX "etcd Version: "

struct control_release control_release_of(const char *text)
{
    struct control_release release = {0};
    char *end;
    const unsigned long major = strtoul(text, &end, 10);
    const unsigned long minor = *end == '.' ? strtoul(end + 1, &end, 10) : ULONG_MAX;

    if (major < 1000 && minor < 1000 && *end == '.') {
        release.series = CONTROL_SERIES((unsigned)major, (unsigned)minor);
        (void)snprintf(release.text, sizeof release.text, "%.*s", (int)strspn(text, "0123456789."), text);
    }
    return release;
}

pid_t control_spawn_etcd(char *const argv[], char *const variables[CONTROL_ETCD_VARIABLES], int output)
{
    char *environment[CONTROL_ETCD_VARIABLES + 2] = {NULL};
    size_t count = 0;

    for (; variables != NULL && count < CONTROL_ETCD_VARIABLES; count++)
        environment[count] = variables[count];
#ifdef __aarch64__
    char arm[] = "ETCD_UNSUPPORTED_ARCH=arm64"; /* etcd 3.4 needs it */

    environment[count] = arm;
#endif
    const pid_t parent = getpid();
    const pid_t pid = fork();
    sigset_t none;

    if (pid != 0)
        return pid;
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (output >= 0 && (dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0))
        _exit(127);
    (void)closefrom(3);
    /* An orphan would hold the ports and the directory against the next agent. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
        (void)execve(argv[0], argv, environment);
    _exit(127);
}

static bool search_path(struct control_etcd *etcd)
{
    for (const char *at = getenv("PATH"); at != NULL && *at != '\0';) {
        const size_t count = strcspn(at, ":");

        (void)snprintf(etcd->path, sizeof etcd->path, "%.*s/etcd", (int)count, at);
        if (access(etcd->path, X_OK) == 0)
            return true;
        at += count + (at[count] == ':');
    }
    return false;
}

static enum dfs_status ask_release(struct control_etcd *etcd, struct dfs_why *ret_why)
{
    char option[] = "--version";
    char *const argv[] = {etcd->path, option, NULL};
    char output[1024] = "";
    size_t count = 0;
    ssize_t got;
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return dfs_file_failed(etcd->path, errno, ret_why);
    const pid_t pid = control_spawn_etcd(argv, NULL, ends[1]);
    const enum dfs_status status = pid < 0 ? dfs_file_failed(etcd->path, errno, ret_why) : DFS_OK;

    (void)close(ends[1]);
    while ((got = read(ends[0], output + count, sizeof output - 1 - count)) > 0)
        count += (size_t)got;
    (void)close(ends[0]);
    if (pid > 0)
        (void)waitpid(pid, NULL, 0);
    const char *line = strstr(output, VERSION_PREFIX);

    etcd->release = control_release_of(line != NULL ? line + strlen(VERSION_PREFIX) : "");
    return status;
}

enum dfs_status control_find_etcd(struct control_etcd *ret_etcd, struct dfs_why *ret_why)
{
    if (!search_path(ret_etcd)) {
        dfs_why_set(ret_why, "etcd is not installed on this host; install it (Debian: apt install etcd-server)");
        return DFS_BAD_CONFIG;
    }
    const enum dfs_status status = ask_release(ret_etcd, ret_why);

    if (status != DFS_OK || ret_etcd->release.series >= CONTROL_SERIES(3, 4))
        return status;
    if (ret_etcd->release.series == 0)
        dfs_why_set(ret_why, "%s --version reports no version; reinstall etcd", ret_etcd->path);
    else
        dfs_why_set(ret_why, "%s is etcd %s; install 3.4 or later", ret_etcd->path, ret_etcd->release.text);
    return DFS_BAD_CONFIG;
}
