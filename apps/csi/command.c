#include "apps/csi/command.h"

#include "apps/common/os/program.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define AT_A_TIME 4
#define WORDS_MAX 12

static sem_t slots;

static void init_slots(void)
{
    (void)sem_init(&slots, 0, AT_A_TIME);
}

[[noreturn]] static void become(char *const *argv, pid_t parent, int errors)
{
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    sigset_t none;

    (void)sigemptyset(&none);
    if (null >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0 && dup2(null, STDIN_FILENO) >= 0 && dup2(null, STDOUT_FILENO) >= 0 &&
        dup2(errors, STDERR_FILENO) >= 0)
        (void)execv(argv[0], argv);
    _exit(127);
}

/* The exit code does not tell permanent failures from others, but a line such as "dfs: cp PATH: NAME: ..." does. */
static enum dfs_status status_in(const char *line)
{
    enum dfs_status status;
    char name[32];

    for (const char *at = strstr(line, ": "); at != NULL; at = strstr(at + 1, ": ")) {
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at + 2, ":"), at + 2);
        if (dfs_status_find(name, &status) && status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

/* A long line loses its middle, because the reason follows the path. */
static void keep_line(const char *line, char ret_words[DFS_FAULT_BYTES])
{
    const int part = (DFS_FAULT_BYTES - (int)sizeof "...") / 2;
    const int bytes = (int)strcspn(line, "\n");

    if (bytes < DFS_FAULT_BYTES)
        (void)snprintf(ret_words, DFS_FAULT_BYTES, "%.*s", bytes, line);
    else
        (void)snprintf(ret_words, DFS_FAULT_BYTES, "%.*s...%.*s", part, line, part, line + bytes - part);
}

/* Reads to the end, and closes `fd`. It keeps the first line that has a status, or else the last one. */
static void read_errors(int fd, struct dfs_fault *fault)
{
    FILE *errors = fdopen(fd, "r");
    char *line = NULL;
    size_t bytes = 0;

    DFS_ASSERT(errors != NULL);
    while (getline(&line, &bytes, errors) > 0) {
        if (fault->status != DFS_OK)
            continue;
        fault->status = status_in(line);
        keep_line(line, fault->words);
    }
    free(line);
    (void)fclose(errors);
}

static bool run(char *const *argv, struct dfs_fault *fault)
{
    const pid_t parent = getpid();
    int errors[2];
    int status = -1;

    if (pipe2(errors, O_CLOEXEC) != 0)
        return false;
    const pid_t child = fork();

    if (child == 0)
        become(argv, parent, errors[1]);
    (void)close(errors[1]);
    read_errors(errors[0], fault);
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

enum dfs_status csi_command(const char *profile, const char *const *words, struct dfs_fault *ret_fault)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    char *program = dfs_program_path("dfs");
    union {
        const char *words[WORDS_MAX];
        char *argv[WORDS_MAX]; /* execv changes none */
    } line = {{program, words[0], "--profile", profile}};

    for (size_t used = profile != NULL ? 4 : 2; (line.words[used] = *++words) != NULL; used++)
        DFS_ASSERT(used + 1 < WORDS_MAX);
    *ret_fault = (struct dfs_fault){.status = DFS_OK};
    (void)pthread_once(&once, init_slots);
    while (sem_wait(&slots) != 0)
        DFS_ASSERT(errno == EINTR);
    if (run(line.argv, ret_fault))
        ret_fault->status = DFS_OK;
    else if (ret_fault->status == DFS_OK)
        ret_fault->status = DFS_UNAVAILABLE;
    (void)sem_post(&slots);
    if (ret_fault->status != DFS_OK && ret_fault->words[0] == '\0')
        (void)snprintf(ret_fault->words, sizeof ret_fault->words, "%s could not start, or was killed", program);
    dfs_free(program);
    return ret_fault->status;
}
