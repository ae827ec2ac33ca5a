/* The names of unfinished entries in a local target, and whether the process that made one still runs. */
#include "apps/cli/sync/local.h"
#include "net_real/os.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#define PREFIX_BYTES 64
#define COMMAND_BYTES 16 /* of PR_GET_NAME */

/* In a container, every run may have the same process ID, so the prefix also has a random number. */
static const char *own_prefix(void)
{
    static char prefix[PREFIX_BYTES];

    if (prefix[0] == '\0') {
        unsigned long long token;

        dfs_os_random(&token, sizeof token);
        (void)snprintf(prefix, sizeof prefix, LOCAL_TEMPORARY "%d-%llx-", getpid(), token);
    }
    return prefix;
}

void temporary_name(const char *directory, char *ret_name, size_t bytes)
{
    static unsigned long long count;

    (void)snprintf(ret_name, bytes, "%s%s%llu", directory, own_prefix(), count++);
}

/* A zombie does not run, and another program has only inherited the ID. */
static bool runs_this_program(pid_t pid)
{
    char own[COMMAND_BYTES] = "";
    char expected[PREFIX_BYTES];
    char line[PREFIX_BYTES];

    (void)snprintf(line, sizeof line, "/proc/%d/stat", pid);
    FILE *file = fopen(line, "re");

    if (file == NULL) /* /proc may hide other users' processes */
        return kill(pid, 0) == 0 || errno != ESRCH;
    const bool is_read = fgets(line, sizeof line, file) != NULL;

    (void)fclose(file);
    (void)prctl(PR_GET_NAME, own);
    const size_t bytes = (size_t)snprintf(expected, sizeof expected, "%d (%s) ", pid, own);

    return is_read && strncmp(line, expected, bytes) == 0 && line[bytes] != 'Z';
}

bool temporary_is_abandoned(const char *name)
{
    const pid_t pid = (pid_t)strtol(name + strlen(LOCAL_TEMPORARY), NULL, 10);

    if (pid == getpid())
        return strncmp(name, own_prefix(), strlen(own_prefix())) != 0;
    return pid > 0 && !runs_this_program(pid);
}
