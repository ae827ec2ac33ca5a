#include "sim/job/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Ends a child. It does not call exit, which would run functions that the parent registered for its own end. */
[[noreturn]] static void child_end(int code)
{
    (void)fflush(NULL);
    _exit(code);
}

pid_t sim_process_fork(void)
{
    const pid_t parent = getpid();
    const pid_t pid = fork();

    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (getppid() != parent) /* the parent ended before the call above */
            _exit(1);
    }
    return pid;
}

bool sim_process_call(int (*run)(void *arg), void *arg, int *ret_status)
{
    (void)fflush(NULL); /* otherwise the child would print the same text again */
    const pid_t pid = sim_process_fork();

    if (pid == 0)
        child_end(run(arg));
    return pid > 0 && sim_process_wait(pid, ret_status) == pid;
}

pid_t sim_process_start(int (*run)(void *arg, int out), void *arg, int *ret_in)
{
    int fds[2];

    if (pipe2(fds, O_CLOEXEC) != 0)
        return -1;
    (void)fflush(NULL);
    const pid_t pid = sim_process_fork();

    if (pid == 0) {
        (void)close(fds[0]);
        child_end(run(arg, fds[1]));
    }
    (void)close(fds[1]);
    if (pid < 0)
        (void)close(fds[0]);
    *ret_in = fds[0];
    return pid;
}

pid_t sim_process_wait(pid_t pid, int *ret_status)
{
    pid_t ended;

    do {
        ended = waitpid(pid, ret_status, 0);
    } while (ended < 0 && errno == EINTR);
    return ended;
}
