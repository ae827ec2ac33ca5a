#include "sim/job/crash.h"

#include "core/base/assert.h"
#include "sim/job/symbols.h"

#include <execinfo.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

/* How long a signal handler may take, in case the crash has left a lock held. */
#define HANDLER_SECONDS 10

/* The handler has its own stack, so that it also runs after a stack overflow. */
#define HANDLER_STACK_BYTES (1024 * 1024)

static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
#define FATAL_SIGNALS (sizeof fatal_signals / sizeof fatal_signals[0])

/* Global, because neither a signal handler nor the panic hook has an argument. */
static struct {
    struct sim_crash *crash;
    void (*last_action)(void);
    const struct sim_run *run;
    struct sigaction previous[FATAL_SIGNALS];
} watch;

/* Neither call is async-signal-safe. The process is about to exit, so at worst the record stays incomplete. It is
 * inlined so that the number of frames above the crash site is known. */
__attribute__((always_inline)) static inline void record(void)
{
    struct sim_crash *crash = watch.crash;
    const struct sim_run *run = watch.run;
    const struct sim_host *host = run != NULL ? sim_world_stepping(run->world) : NULL;

    crash->at = run != NULL && run->zero != DFS_NEVER ? sim_run_time(run) : DFS_NEVER;
    if (host != NULL)
        (void)snprintf(crash->host, sizeof crash->host, "%s", sim_host_name(host));
    crash->frames_count = backtrace(crash->frames, SIM_CRASH_FRAMES_MAX);
}

static void on_panic(const char *line)
{
    (void)snprintf(watch.crash->assertion, sizeof watch.crash->assertion, "%s", line);
    record();
    watch.last_action();
}

static void on_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    for (size_t i = 0; i < FATAL_SIGNALS; i++)
        (void)sigaction(fatal_signals[i], &watch.previous[i], NULL);
    if (watch.crash->frames_count == 0) { /* not the abort that follows a failed assertion */
        (void)alarm(HANDLER_SECONDS);
        record();
        watch.last_action();
    }
    /* A faulting instruction runs again, so a sanitizer's handler gets the original fault. A sent signal does not. */
    if (info->si_code <= 0)
        (void)raise(number);
}

void sim_crash_watch(struct sim_crash *crash, void (*last_action)(void))
{
    static char handler_stack[HANDLER_STACK_BYTES];
    const stack_t stack = {.ss_sp = handler_stack, .ss_size = sizeof handler_stack};
    const struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    void *frame;

    (void)backtrace(&frame, 1); /* the first call loads a library, which aborts if the signal has interrupted malloc */
    watch.crash = crash;
    watch.last_action = last_action;
    dfs_panic_hook = on_panic;
    (void)sigaltstack(&stack, NULL);
    for (size_t i = 0; i < FATAL_SIGNALS; i++)
        (void)sigaction(fatal_signals[i], &action, &watch.previous[i]);
}

void sim_crash_follow(const struct sim_run *run)
{
    watch.run = run;
}

/* The frames at the top that only report the crash: the handler and the kernel's trampoline, or the panic hook and
 * dfs_panic. */
#define REPORTING_FRAMES 2

json_t *sim_crash_json(const struct sim_crash *crash)
{
    if (crash->frames_count <= 0 || crash->frames_count > SIM_CRASH_FRAMES_MAX)
        return NULL;
    json_t *stack = json_array();
    char name[SIM_SYMBOL_BYTES];

    for (int i = REPORTING_FRAMES; i < crash->frames_count; i++) {
        /* A return address may lie just past the end of its function. The address of a fault is exact. */
        const bool is_exact = i == REPORTING_FRAMES && crash->assertion[0] == '\0';

        sim_symbol_name((const char *)crash->frames[i] - (is_exact ? 0 : 1), name);
        (void)json_array_append_new(stack, json_string(name));
        if (strncmp(name, "sim_run_go ", strlen("sim_run_go ")) == 0)
            break; /* the rest is the same for every run */
    }
    return json_pack("{s:s?, s:o, s:o}", "host", crash->host[0] != '\0' ? crash->host : NULL, "at_ms",
                     crash->at == DFS_NEVER ? json_null() : json_integer((json_int_t)(crash->at / DFS_MILLISECONDS)),
                     "stack", stack);
}
