#include "apps/cli/host/step.h"

#include "apps/cli/cli.h"
#include "core/base/assert.h"
#include "core/base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define WORDS_MAX 16

enum dfs_status host_step(enum dfs_status (*run)(void *ctx), void *ctx, json_t **ret_output)
{
    const int output = memfd_create("step", MFD_CLOEXEC);
    enum dfs_status status = DFS_OK;
    int code = 0;

    (void)fflush(NULL);
    const pid_t pid = output >= 0 ? fork() : -1;

    if (pid == 0) {
        (void)dup2(output, STDOUT_FILENO);
        status = run(ctx);
        (void)fflush(NULL);
        _exit((int)status);
    }
    if (pid < 0)
        status = cli_fail("STEP", DFS_IO, strerror(errno));
    while (pid > 0 && waitpid(pid, &code, 0) < 0 && errno == EINTR)
        continue;
    if (pid > 0 && WIFEXITED(code))
        status = (enum dfs_status)WEXITSTATUS(code);
    else if (pid > 0)
        status = cli_fail("STEP", DFS_ABORTED, "interrupted; repeat the command");
    if (ret_output != NULL)
        *ret_output = pid > 0 && lseek(output, 0, SEEK_SET) == 0 ? json_loadfd(output, 0, NULL) : NULL;
    if (output >= 0)
        (void)close(output);
    return status;
}

struct call {
    const char *const *words;
};

static enum dfs_status call_command(void *ctx)
{
    const struct call *call = ctx;
    char program[] = "dfs";
    char *copies[WORDS_MAX] = {};
    char *argv[WORDS_MAX + 2] = {program};
    int count = 0;

    for (; call->words[count] != nullptr; count++) {
        const size_t bytes = strlen(call->words[count]) + 1;

        DFS_ASSERT(count < WORDS_MAX);
        argv[count + 1] = copies[count] = memcpy(dfs_alloc(bytes), call->words[count], bytes);
    }
    const enum dfs_status status = cli_run(count + 1, argv);

    while (count > 0)
        dfs_free(copies[--count]);
    return status;
}

enum dfs_status host_step_command(const char *const words[], json_t **ret_output)
{
    return host_step(call_command, &(struct call){words}, ret_output);
}
