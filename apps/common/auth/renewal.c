#include "apps/common/auth/renewal.h"

#include "apps/common/os/file.h"
#include "apps/common/log.h"
#include "apps/common/os/program.h"
#include "core/base/mem.h"
#include "net_real/ca.h"

#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

/* The first check comes soon, because the daemon may have been off for months. */
#define FIRST_S 5
#define CHECK_S_MAX 60
#define RETRY_S_MAX 3600
#define STEPS_A_LIFETIME 30 /* so a short lifetime leaves ten attempts, too */

struct dfs_renewal {
    struct dfs_real *real;
    char *certificate;
    char *config;
    void (*renewed)(void *ctx);
    void *ctx;
    uint64_t end_s; /* of the certificate in use */
    dfs_time_ns retry_at;
    int timer;
    struct dfs_real_watch *timer_watch;
    pid_t pid; /* of `dfs ca renew`; 0: it does not run */
    int process;
    struct dfs_real_watch *process_watch;
};

static bool read_life(const char *certificate, struct dfs_cert_life *ret_life)
{
    char *pem = NULL;
    const bool good = dfs_file_read(certificate, DFS_TLS_FILE_BYTES_MAX, &pem, NULL, NULL) == DFS_OK &&
                      dfs_cert_life(pem, ret_life) == DFS_OK;

    dfs_free(pem);
    return good;
}

static uint64_t step_s(const struct dfs_cert_life *life, uint64_t max_s)
{
    const uint64_t part_s = life->lifetime_s / STEPS_A_LIFETIME;

    return part_s < 1 ? 1 : part_s < max_s ? part_s : max_s;
}

/* Starts `dfs ca renew`. Returns its process ID, or -1. */
static pid_t spawn(char *config)
{
    char *program = dfs_program_path("dfs");
    char ca[] = "ca";
    char renew[] = "renew";
    char *argv[] = {program, ca, renew, config, NULL};
    const pid_t pid = fork();

    if (pid == 0)
        dfs_program_become(program, NULL, argv);
    dfs_free(program);
    return pid;
}

static void process_close(struct dfs_renewal *renewal)
{
    dfs_real_unwatch(renewal->process_watch);
    if (renewal->process >= 0)
        (void)close(renewal->process);
    renewal->process_watch = NULL;
    renewal->process = -1;
    renewal->pid = 0;
}

static void on_process(void *ctx)
{
    struct dfs_renewal *renewal = ctx;
    int code = -1;

    if (waitpid(renewal->pid, &code, WNOHANG) != renewal->pid)
        return;
    process_close(renewal);
    if (WIFEXITED(code) && WEXITSTATUS(code) == 0) {
        renewal->renewed(renewal->ctx);
    } else {
        dfs_log(DFS_LOG_WARNING, "certificate",
                "cannot renew the certificate %s; will retry. To renew it manually, run: dfs ca renew %s",
                renewal->certificate, renewal->config);
    }
}

static void start(struct dfs_renewal *renewal)
{
    renewal->pid = spawn(renewal->config);
    if (renewal->pid < 0) {
        renewal->pid = 0;
        return;
    }
    renewal->process = (int)syscall(SYS_pidfd_open, renewal->pid, 0);
    if (renewal->process >= 0)
        renewal->process_watch = dfs_real_watch(renewal->real, renewal->process, on_process, renewal);
}

static void on_timer(void *ctx)
{
    struct dfs_renewal *renewal = ctx;
    const uint64_t now_s = dfs_real_wall() / DFS_SECONDS;
    struct dfs_cert_life life;
    uint64_t times;

    if (read(renewal->timer, &times, sizeof times) != (ssize_t)sizeof times)
        return;
    if (renewal->pid != 0 && renewal->process_watch == NULL)
        on_process(renewal); /* an old kernel has no descriptor of a process */
    if (renewal->pid != 0 || !read_life(renewal->certificate, &life))
        return;
    const struct timespec check = {.tv_sec = (time_t)step_s(&life, CHECK_S_MAX)};

    (void)timerfd_settime(renewal->timer, 0, &(struct itimerspec){.it_value = check, .it_interval = check}, NULL);
    if (!dfs_cert_is_valid_at(&life, now_s) ||
        (dfs_cert_is_due_at(&life, now_s) && dfs_real_mono() >= renewal->retry_at)) {
        renewal->retry_at = dfs_time_add(dfs_real_mono(), step_s(&life, RETRY_S_MAX) * DFS_SECONDS);
        start(renewal);
    } else if (life.end_s != renewal->end_s) {
        renewal->renewed(renewal->ctx); /* otherwise the one in use would expire beside a fresh file */
    }
}

static char *copy(const char *text)
{
    const size_t bytes = strlen(text) + 1;

    return memcpy(dfs_alloc(bytes), text, bytes);
}

void dfs_renewal_at_start(const struct dfs_daemon_config *config, enum dfs_role role, const char *file)
{
    const uint64_t now_s = dfs_real_wall() / DFS_SECONDS;
    struct dfs_cert_life life;
    char id[DFS_ID_TEXT_BYTES];
    int code = -1;

    if (!read_life(config->certificate, &life) || dfs_cert_is_valid_at(&life, now_s))
        return;
    dfs_log(DFS_LOG_WARNING, "certificate", "by this host's clock, %s %s; renewing it", config->certificate,
            now_s < life.begin_s ? "is not yet valid" : "has expired");
    dfs_log_flush();
    char *argument = copy(file);
    const pid_t pid = spawn(argument);

    dfs_free(argument);
    if (pid > 0 && waitpid(pid, &code, 0) == pid && code == 0)
        return;
    dfs_id_print(&config->node, id);
    dfs_log(DFS_LOG_ERROR, "certificate",
            "cannot renew it. Check the clocks, and that the auth and metadata servers run. Or, on a host with the "
            "CA key, run: dfs ca issue %s --node %s --out FILE, and copy FILE over this server's certificate and key",
            dfs_role_name(role), id);
    dfs_log_flush();
}

struct dfs_renewal *dfs_renewal_new(struct dfs_real *real, const char *certificate, const char *config,
                                    void (*renewed)(void *ctx), void *ctx)
{
    const struct itimerspec times = {.it_value.tv_sec = FIRST_S, .it_interval.tv_sec = CHECK_S_MAX};
    struct dfs_renewal *renewal = dfs_alloc_zero(sizeof *renewal);

    renewal->real = real;
    renewal->certificate = copy(certificate);
    renewal->config = copy(config);
    renewal->renewed = renewed;
    renewal->ctx = ctx;
    renewal->process = -1;
    renewal->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    if (renewal->timer >= 0 && timerfd_settime(renewal->timer, 0, &times, NULL) == 0)
        renewal->timer_watch = dfs_real_watch(real, renewal->timer, on_timer, renewal);
    dfs_renewal_loaded(renewal);
    if (renewal->timer_watch != NULL)
        return renewal;
    dfs_renewal_free(renewal);
    return NULL;
}

void dfs_renewal_free(struct dfs_renewal *renewal)
{
    if (renewal == NULL)
        return;
    process_close(renewal);
    dfs_real_unwatch(renewal->timer_watch);
    if (renewal->timer >= 0)
        (void)close(renewal->timer);
    dfs_free(renewal->certificate);
    dfs_free(renewal->config);
    dfs_free(renewal);
}

void dfs_renewal_loaded(struct dfs_renewal *renewal)
{
    struct dfs_cert_life life;

    renewal->end_s = read_life(renewal->certificate, &life) ? life.end_s : 0;
}

uint64_t dfs_renewal_end_s(const struct dfs_renewal *renewal)
{
    return renewal->end_s;
}
