#include "apps/csi/command.h"

#include "apps/common/os/program.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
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

static _Noreturn void become(char *const *argv, pid_t parent, int errors)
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

/* Reads to the end, and keeps the beginning as one line. */
static void read_errors(int fd, char ret_words[DFS_FAULT_BYTES])
{
    char bytes[4096];
    size_t kept = 0;

    for (ssize_t count; (count = read(fd, bytes, sizeof bytes)) > 0;) {
        for (ssize_t i = 0; i < count && kept < DFS_FAULT_BYTES - 1; i++)
            ret_words[kept++] = (char)(bytes[i] == '\n' ? ' ' : bytes[i]);
    }
    ret_words[kept] = '\0';
}

static bool run(char *const *argv, char ret_words[DFS_FAULT_BYTES])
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
    read_errors(errors[0], ret_words);
    (void)close(errors[0]);
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

/* The exit code does not tell these from failures that a retry overcomes. */
static enum dfs_status status_in(const char *words)
{
    if (strstr(words, ": QUOTA_EXCEEDED: ") != NULL)
        return DFS_QUOTA_EXCEEDED;
    return strstr(words, ": NOT_EMPTY: ") != NULL ? DFS_NOT_EMPTY : DFS_UNAVAILABLE;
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
    if (!run(line.argv, ret_fault->words))
        ret_fault->status = status_in(ret_fault->words);
    (void)sem_post(&slots);
    if (ret_fault->status != DFS_OK && ret_fault->words[0] == '\0')
        (void)snprintf(ret_fault->words, sizeof ret_fault->words, "%s could not start, or was killed", program);
    dfs_free(program);
    return ret_fault->status;
}
