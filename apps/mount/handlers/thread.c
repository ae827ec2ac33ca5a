#include "apps/mount/handlers/thread.h"

#include "core/base/mem.h"

#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* A thread's system call is shown only once it sleeps, which it may not yet do when its request arrives. */
#define SLEEP_TRIES 200
#define SLEEP_POLL_NS 50000

FILE *mount_thread_open(pid_t thread, const char *name)
{
    char text[64] = "";

    if (thread == 0 || readlink("/proc/self", text, sizeof text - 1) < 0 || strtol(text, NULL, 10) != getpid())
        return NULL;
    (void)snprintf(text, sizeof text, "/proc/%ld/%s", (long)thread, name);
    return fopen(text, "re");
}

static uint64_t bit(int signal)
{
    return UINT64_C(1) << (unsigned)(signal - 1);
}

enum mount_thread_fate mount_thread_fate(pid_t thread)
{
    uint64_t harmless = bit(SIGCHLD) | bit(SIGCONT) | bit(SIGURG) | bit(SIGWINCH) | bit(SIGSTOP) | bit(SIGTSTP) |
                        bit(SIGTTIN) | bit(SIGTTOU);
    uint64_t pending = 0;
    char line[256];
    const size_t label = strlen("SigPnd:");
    FILE *status = mount_thread_open(thread, "status");

    if (status == NULL)
        return MOUNT_THREAD_HIDDEN;
    while (fgets(line, sizeof line, status) != NULL) {
        if (strncmp(line, "SigPnd:", label) == 0 || strncmp(line, "ShdPnd:", label) == 0)
            pending |= strtoull(line + label, NULL, 16);
        else if (strncmp(line, "SigBlk:", label) == 0 || strncmp(line, "SigIgn:", label) == 0 ||
                 strncmp(line, "SigCgt:", label) == 0)
            harmless |= strtoull(line + label, NULL, 16);
    }
    (void)fclose(status);
    return (pending & ~harmless) != 0 ? MOUNT_THREAD_DIES : MOUNT_THREAD_LIVES;
}

uint32_t *mount_thread_groups(pid_t thread, gid_t primary, size_t *ret_count)
{
    FILE *status = mount_thread_open(thread, "status");
    uint32_t *groups = dfs_grow_array(NULL, 0, sizeof *groups);
    char *line = NULL;
    size_t room = 0;
    size_t count = 0;

    groups[count++] = primary;
    while (status != NULL && getline(&line, &room, status) > 0) {
        if (strncmp(line, "Groups:", strlen("Groups:")) != 0)
            continue;
        for (char *at = line + strlen("Groups:"), *end;; at = end) {
            const unsigned long group = strtoul(at, &end, 10);

            if (end == at)
                break;
            groups = dfs_grow_array(groups, count, sizeof *groups);
            groups[count++] = (uint32_t)group;
        }
    }
    free(line);
    if (status != NULL)
        (void)fclose(status);
    *ret_count = count;
    return groups;
}

struct system_call {
    long number; /* -1: unknown */
    unsigned long second_argument;
};

static struct system_call system_call_of(pid_t thread)
{
    char line[256] = "running";
    char *rest = line;

    for (unsigned tries = 0; strncmp(line, "running", strlen("running")) == 0; tries++) {
        if (tries > 0)
            (void)nanosleep(&(struct timespec){.tv_nsec = SLEEP_POLL_NS}, NULL);
        FILE *file = tries < SLEEP_TRIES ? mount_thread_open(thread, "syscall") : NULL;
        const bool is_read = file != NULL && fgets(line, sizeof line, file) != NULL;

        if (file != NULL)
            (void)fclose(file);
        if (!is_read)
            return (struct system_call){.number = -1};
    }
    const long number = strtol(rest, &rest, 10);

    (void)strtoul(rest, &rest, 16);
    return (struct system_call){number, strtoul(rest, NULL, 16)};
}

bool mount_thread_is_writing(pid_t thread)
{
    static const long writes[] = {SYS_write,     SYS_pwrite64, SYS_writev, SYS_pwritev,        SYS_pwritev2,
                                  SYS_io_submit, SYS_sendfile, SYS_splice, SYS_copy_file_range};
    const long number = system_call_of(thread).number;

    for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++) {
        if (number == writes[i])
            return true;
    }
    return false;
}

bool mount_thread_waits_for_ofd_lock(pid_t thread)
{
    const struct system_call call = system_call_of(thread);

    return call.number == SYS_fcntl && call.second_argument == F_OFD_SETLKW;
}
