#include "apps/common/daemon/rehearsal.h"

#include "apps/common/daemon/dial.h"
#include "apps/common/daemon/unit.h"
#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "net_real/real.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define EVERY_NS (20 * DFS_SECONDS)
#define AGAIN_NS (5 * DFS_SECONDS)
#define HANG_S 20
#define FAILURES_MIN 2
#define OUTPUT_BYTES 8192

/* "PARENT LISTEN HTTP HASH HASH": a hash per peer key. It is not an option, because the installed program may be an
 * older release. */
#define VARIABLE "DFS_REHEARSAL"

struct dfs_rehearsal {
    struct dfs_rehearsal_config config;
    char executable[PATH_MAX];
    unsigned long long peer_hashes[DFS_PEER_KEYS];
    dfs_time_ns due; /* of the next child, or the timeout of this one */
    bool is_hurried;
    pid_t child; /* 0: none */
    bool is_killed;
    int errors; /* its standard error */
    unsigned failures;
    struct dfs_obstacle result;
};

/* A daemon may have read a pipe, or may have been root when it started. */
static bool can_repeat_start(const struct dfs_rehearsal *rehearsal)
{
    const char *path = rehearsal->config.path;
    struct stat facts;

    return access(rehearsal->executable, X_OK) == 0 && access(path, R_OK) == 0 && stat(path, &facts) == 0 &&
           (S_ISREG(facts.st_mode) || S_ISDIR(facts.st_mode)) && strcmp(path, "/dev/stdin") != 0 &&
           strstr(path, "/dev/fd/") != path && strstr(path, "/proc/") != path;
}

static uint64_t hash_of(const struct dfs_peer_key *key)
{
    return dfs_hash64(0, key->servers, strlen(key->servers));
}

struct dfs_rehearsal *dfs_rehearsal_new(const struct dfs_rehearsal_config *config)
{
    struct dfs_rehearsal *rehearsal = dfs_alloc_zero(sizeof *rehearsal);

    (void)signal(SIGCHLD, SIG_DFL); /* if it were ignored, exit codes would be lost */
    rehearsal->config = *config;
    rehearsal->config.peers = NULL;
    for (size_t i = 0; i < DFS_PEER_KEYS && config->peers != NULL; i++)
        rehearsal->peer_hashes[i] = hash_of(&config->peers->at[i]);
    rehearsal->due = dfs_time_add(dfs_real_mono(), EVERY_NS);
    if (readlink("/proc/self/exe", rehearsal->executable, sizeof rehearsal->executable - 1) < 0 ||
        !can_repeat_start(rehearsal)) {
        rehearsal->due = DFS_NEVER;
        dfs_log(DFS_LOG_WARNING, "rehearsal",
                "this process cannot read its program or %s again, so dfs status will "
                "not report mistakes in its configuration",
                config->path);
    }
    return rehearsal;
}

void dfs_rehearsal_free(struct dfs_rehearsal *rehearsal)
{
    if (rehearsal != NULL && rehearsal->child != 0) {
        (void)kill(rehearsal->child, SIGKILL);
        /* Not for long: the child may hang in the kernel. */
        for (int i = 0; i < 100 && waitpid(rehearsal->child, NULL, WNOHANG) == 0; i++)
            (void)usleep(1000);
        (void)close(rehearsal->errors);
    }
    dfs_free(rehearsal);
}

/* The child -------------------------------------------------------------------------------------------------------- */

bool dfs_rehearsal_enter_child(struct dfs_held_ports *ret_ports)
{
    const char *value = getenv(VARIABLE);
    char *rest;

    if (value == NULL)
        return false;
    /* An orphan could lock the data directory against the daemon's next start. */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (strtol(value, &rest, 10) != getppid())
        _exit(EXIT_FAILURE);
    if (ret_ports != NULL) {
        ret_ports->listen = (uint16_t)strtoul(rest, &rest, 10);
        ret_ports->http = (uint16_t)strtoul(rest, NULL, 10);
    }
    return true;
}

const char *dfs_rehearsal_wrong_key(const struct dfs_peer_keys *peers, struct dfs_why *ret_why)
{
    char *rest = getenv(VARIABLE);

    if (rest == NULL)
        return NULL;
    (void)strtoul(rest, &rest, 10); /* PARENT */
    (void)strtoul(rest, &rest, 10); /* LISTEN */
    (void)strtoul(rest, &rest, 10); /* HTTP */
    for (const struct dfs_peer_key *key = peers->at; key < peers->at + DFS_PEER_KEYS && *rest != '\0'; key++) {
        if (strtoull(rest, &rest, 10) == hash_of(key) || key->servers[0] == '\0' || dfs_dial_any(key->servers))
            continue;
        dfs_why_set(ret_why, "was changed, and no server accepts connections at %.300s", key->servers);
        return key->name;
    }
    return NULL;
}

static char **environment_with(char *variable)
{
    size_t count = 0;

    while (environ[count] != NULL)
        count++;
    char **all = (char **)dfs_alloc_zero_array(count + 2, sizeof *all);

    all[0] = variable;
    memcpy((void *)(all + 1), (const void *)environ, count * sizeof *all);
    return all;
}

/* Unlike fork, this costs nothing for the daemon's memory. Returns 0 or errno. */
static int spawn(struct dfs_rehearsal *rehearsal, int errors, pid_t *ret_child)
{
    char check[] = "--check-config";
    char option[32];
    char path[PATH_MAX];
    char variable[96];
    char *const argv[] = {rehearsal->executable, check, option, path, NULL};
    posix_spawn_file_actions_t actions;

    (void)snprintf(option, sizeof option, "%s", rehearsal->config.option);
    (void)snprintf(path, sizeof path, "%s", rehearsal->config.path);
    (void)snprintf(variable, sizeof variable, VARIABLE "=%d %u %u %llu %llu", (int)getpid(),
                   rehearsal->config.ports.listen, rehearsal->config.ports.http, rehearsal->peer_hashes[0],
                   rehearsal->peer_hashes[1]);
    char **environment = environment_with(variable);

    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
    (void)posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    (void)posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    (void)posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    const int error = posix_spawn(ret_child, argv[0], &actions, NULL, argv, environment);

    (void)posix_spawn_file_actions_destroy(&actions);
    dfs_free((void *)environment);
    return error;
}

static int start_child(struct dfs_rehearsal *rehearsal)
{
    int ends[2];
    pid_t child;

    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
        return errno;
    const int error = spawn(rehearsal, ends[1], &child);

    (void)close(ends[1]);
    if (error != 0) {
        (void)close(ends[0]);
        return error;
    }
    rehearsal->child = child;
    rehearsal->is_killed = false;
    rehearsal->errors = ends[0];
    return 0;
}

/* Its last line, without the program's name. */
static void read_error(const struct dfs_rehearsal *rehearsal, int code, struct dfs_why *ret_why)
{
    const size_t name_bytes = strlen(rehearsal->config.program);
    char output[OUTPUT_BYTES];
    ssize_t count = read(rehearsal->errors, output, sizeof output - 1);

    while (count > 0 && output[count - 1] == '\n')
        count--;
    if (count <= 0 || !WIFEXITED(code)) {
        dfs_why_set(ret_why, "--check-config ended with %s %d", WIFEXITED(code) ? "exit code" : "signal",
                    WIFEXITED(code) ? WEXITSTATUS(code) : WTERMSIG(code));
        return;
    }
    output[count] = '\0';
    const char *line = strrchr(output, '\n') != NULL ? strrchr(output, '\n') + 1 : output;

    if (strncmp(line, rehearsal->config.program, name_bytes) == 0 && strncmp(line + name_bytes, ": ", 2) == 0)
        line += name_bytes + 2;
    dfs_why_set(ret_why, "%s", line);
}

/* The result ------------------------------------------------------------------------------------------------------- */

/* A report is short, so its paths are relative to the configuration directory. */
static void shorten_paths(const char *path, char *text)
{
    char *directory = dfs_path_join(path, "");

    if (!dfs_directory_exists(path))
        directory[strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 - path : 0] = '\0';
    const size_t count = strlen(directory);

    for (char *at = text; count > 1 && directory[0] == '/' && (at = strstr(at, directory)) != NULL;)
        memmove(at, at + count, strlen(at + count) + 1);
    dfs_free(directory);
}

static bool conclude(struct dfs_rehearsal *rehearsal, enum dfs_obstacle_kind kind, const struct dfs_why *why)
{
    struct dfs_obstacle result = {.kind = DFS_OBSTACLE_NONE};
    const char *verb = kind == DFS_OBSTACLE_CA_KEY ? "issue certificates" : "restart";
    struct dfs_why brief = *why;

    rehearsal->failures = kind == DFS_OBSTACLE_NONE ? 0 : rehearsal->failures + 1;
    rehearsal->due = dfs_time_add(dfs_real_mono(), rehearsal->failures > 0 ? AGAIN_NS : EVERY_NS);
    if (rehearsal->failures >= FAILURES_MIN) {
        shorten_paths(rehearsal->config.path, brief.text);
        result = dfs_obstacle_make((uint8_t)kind, "%s cannot %s: %s", rehearsal->config.program, verb, brief.text);
    }
    if (result.kind == rehearsal->result.kind && strcmp(result.words, rehearsal->result.words) == 0)
        return false;
    if (result.kind == DFS_OBSTACLE_NONE)
        dfs_log(DFS_LOG_INFO, "rehearsal", "the configuration is valid again");
    else
        dfs_log(DFS_LOG_WARNING, "rehearsal", "this server cannot %s: %s", verb, why->text);
    rehearsal->result = result;
    return true;
}

static bool tend_child(struct dfs_rehearsal *rehearsal)
{
    struct dfs_why why = {.text = ""};
    int code = 0;

    if (waitpid(rehearsal->child, &code, WNOHANG) == 0) {
        if (dfs_real_mono() < rehearsal->due)
            return false;
        (void)kill(rehearsal->child, SIGKILL);
        rehearsal->is_killed = true;
        dfs_why_set(&why, "--check-config did not finish within %d s; check the disks and the name servers", HANG_S);
        return conclude(rehearsal, DFS_OBSTACLE_START, &why);
    }
    enum dfs_obstacle_kind kind = code == 0 ? DFS_OBSTACLE_NONE : DFS_OBSTACLE_START;

    if (code != 0)
        read_error(rehearsal, code, &why);
    (void)close(rehearsal->errors);
    rehearsal->child = 0;
    if (rehearsal->is_killed)
        return false;
    if (rehearsal->config.review != NULL)
        kind = rehearsal->config.review(rehearsal->config.ctx, kind, &why);
    if (kind == DFS_OBSTACLE_NONE && dfs_unit_is_disabled("", rehearsal->config.program, &why))
        kind = DFS_OBSTACLE_START;
    return conclude(rehearsal, kind, &why);
}

bool dfs_rehearsal_tend(struct dfs_rehearsal *rehearsal)
{
    struct dfs_why why;

    if (rehearsal->child != 0)
        return tend_child(rehearsal);
    if (dfs_real_mono() < rehearsal->due && !rehearsal->is_hurried)
        return false;
    const int error = start_child(rehearsal);

    rehearsal->is_hurried = false;
    rehearsal->due = dfs_time_add(dfs_real_mono(), HANG_S * DFS_SECONDS);
    /* A restart would free what a busy daemon has used up. */
    if (error == 0 || error == EMFILE || error == ENFILE || error == EAGAIN || error == ENOMEM)
        return false;
    (void)dfs_file_failed(rehearsal->executable, error, &why);
    return conclude(rehearsal, DFS_OBSTACLE_START, &why);
}

void dfs_rehearsal_hurry(struct dfs_rehearsal *rehearsal)
{
    if (rehearsal != NULL)
        rehearsal->is_hurried = rehearsal->due != DFS_NEVER;
}

const struct dfs_obstacle *dfs_rehearsal_result(const struct dfs_rehearsal *rehearsal)
{
    return &rehearsal->result;
}
