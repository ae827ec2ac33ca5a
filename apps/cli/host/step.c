#include "apps/cli/host/step.h"

#include "apps/cli/cli.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum dfs_status host_step(enum dfs_status (*run)(void *ctx), void *ctx)
{
    int code = 0;

    (void)fflush(nullptr);
    const pid_t pid = fork();

    if (pid < 0)
        return cli_fail("STEP", DFS_IO, strerror(errno));
    if (pid == 0)
        _exit((int)run(ctx));
    while (waitpid(pid, &code, 0) < 0 && errno == EINTR)
        continue;
    if (!WIFEXITED(code))
        return cli_fail("STEP", DFS_ABORTED, "interrupted; repeat the command");
    return (enum dfs_status)WEXITSTATUS(code);
}
