#include "apps/common/os/program.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/conf/text.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

char *dfs_program_path(const char *name)
{
    char own[4096];
    const ssize_t count = readlink("/proc/self/exe", own, sizeof own - 1);
    struct dfs_conf_text text = {0};

    own[count > 0 ? count : 0] = '\0';
    while (own[0] != '\0' && own[strlen(own) - 1] != '/')
        own[strlen(own) - 1] = '\0';
    dfs_conf_text_add(&text, "%s%s", own, name);
    return dfs_conf_text_take(&text);
}

char *dfs_program_installed_path(const char *name)
{
    char *started = dfs_path_absolute((const char *)getauxval(AT_EXECFN));
    char *linked = dfs_path_beside(started, name);
    char *resolved = dfs_program_path(name);
    struct stat one;
    struct stat other;
    const bool is_same = stat(linked, &one) == 0 && stat(resolved, &other) == 0 && one.st_dev == other.st_dev &&
                         one.st_ino == other.st_ino;

    dfs_free(started);
    dfs_free(is_same ? resolved : linked);
    return is_same ? linked : resolved;
}

[[noreturn]] void dfs_program_become(const char *program, const char *log, char *const argv[])
{
    const int null = open("/dev/null", O_RDONLY);
    const int out = log != NULL ? open(log, O_WRONLY | O_CREAT | O_APPEND, 0600) : -1;

    (void)setsid();
    if (null >= 0)
        (void)dup2(null, STDIN_FILENO);
    if (out >= 0) {
        (void)dup2(out, STDOUT_FILENO);
        (void)dup2(out, STDERR_FILENO);
    }
    /* Inherit nothing else: a pipe of the caller would stay open as long as the daemon runs. */
    (void)closefrom(3);
    (void)execv(program, argv);
    (void)fprintf(stderr, "dfs: %s: %s\n", program, strerror(errno));
    _exit(127);
}

/* Text from json_dumps may still be given to free itself. */
static void wipe_and_free(void *memory)
{
    if (memory != nullptr)
        explicit_bzero(memory, malloc_usable_size(memory));
    free(memory);
}

void dfs_program_hide_memory(void)
{
    /* One byte: then the kernel also gives nothing to a program that collects dumps, as it would with none. */
    const struct rlimit one = {.rlim_cur = 1, .rlim_max = 1};
    const char *wanted = getenv("DFS_CORE_DUMPS");

    json_set_alloc_funcs(malloc, wipe_and_free);
    if (wanted != NULL && strcmp(wanted, "1") == 0)
        return;
    (void)setrlimit(RLIMIT_CORE, &one);
    /* Services share the user dfs. Without this, /proc/PID/mem and /proc/PID/root show one the secrets of another. */
    if (getenv("NOTIFY_SOCKET") != NULL)
        (void)prctl(PR_SET_DUMPABLE, 0);
}
