/* A run that crashes reports the host, the time and the stack. */
#include "core/base/assert.h"
#include "sim/job/crash.h"
#include "sim/job/job.h"
#include "sim/job/process.h"
#include "sim/report/report.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static const char text[] = "{\"dfs_scenario\":1,\"duration\":\"1h\",\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}]}";

static struct sim_crash *crash;
static char *forbidden_page;
static void (*bug)(void);

__attribute__((noinline)) static void writes_out_of_bounds(void)
{
    *(volatile char *)forbidden_page = 1;
}

__attribute__((noinline)) static void fails_an_assertion(void)
{
    DFS_ASSERT(forbidden_page == NULL);
}

/* Runs inside the step in which a data server stores the block. */
static void on_published(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)run, (void)state, (void)trace;
    if (strcmp(sim_host_name(host), "d2") == 0)
        bug();
}

static void attach(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {.traces = 1u << DFS_TRACE_PUBLISHED, .trace = on_published};

    (void)arg;
    sim_crash_follow(run);
    sim_run_listen(run, "bug", &hooks, NULL);
}

static void do_nothing(void)
{
}

static int run_with_bug(void *arg)
{
    const struct sim_run_options options = {.seed = 1, .attach = attach};
    struct sim_scenario scenario;
    struct dfs_conf_error error;

    (void)arg;
    if (sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        return 2;
    scenario.cluster.data = 3;
    sim_crash_watch(crash, do_nothing);
    sim_run_go(sim_run_new(&scenario, &options));
    return 0;
}

/* Children must not inherit cmocka's handlers, or leave core files. */
static void default_signals(void)
{
    (void)signal(SIGSEGV, SIG_DFL);
    (void)signal(SIGABRT, SIG_DFL);
    assert_int_equal(setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}), 0);
}

static void crashes_in(void (*function)(void), const char *name, int signal_number)
{
    int status = 0;

    default_signals();
    crash = mmap(NULL, sizeof *crash, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    forbidden_page = mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    bug = function;
    assert_null(sim_crash_json(crash));
    assert_true(sim_process_call(run_with_bug, NULL, &status));
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), signal_number);
    json_t *json = sim_crash_json(crash);
    char *stack = json_dumps(json_object_get(json, "stack"), 0);

    assert_string_equal(json_string_value(json_object_get(json, "host")), "d2");
    assert_in_range(json_integer_value(json_object_get(json, "at_ms")), 1000, 1100);
    assert_non_null(strstr(stack, name));
    assert_non_null(strstr(stack, "dfs_data_step ("));
    free(stack);
    json_decref(json);
}

static void a_segmentation_fault_has_a_host_and_a_stack(void **state)
{
    (void)state;
    crashes_in(writes_out_of_bounds, "writes_out_of_bounds", SIGSEGV);
    assert_string_equal(crash->assertion, "");
}

static void a_failed_assertion_has_a_host_and_a_stack(void **state)
{
    (void)state;
    crashes_in(fails_an_assertion, "fails_an_assertion", SIGABRT);
    assert_non_null(strstr(crash->assertion, "forbidden_page == NULL"));
}

/* The trace is far larger than the pipe, so the run is still going when its first byte arrives. */
static void the_report_of_an_aborted_run_has_the_stack(void **state)
{
    struct sim_source source = {.file = "story.json", .bytes = (char *)(uintptr_t)text, .count = sizeof text - 1};
    char trace[32];
    const struct sim_job job = {.source = &source, .seed = 1, .trace_file = trace};
    struct sim_child child;
    int fds[2];
    char first;
    char *report = NULL;
    size_t report_bytes = 0;

    (void)state;
    default_signals();
    assert_int_equal(pipe(fds), 0);
    (void)snprintf(trace, sizeof trace, "/proc/self/fd/%d", fds[1]);
    assert_true(sim_child_start(&child, &job));
    assert_int_equal(read(fds[0], &first, 1), 1);
    assert_int_equal(kill(child.pid, SIGSEGV), 0);
    while (!sim_child_read(&child))
        ;
    json_t *outcome = sim_child_end(&child);
    FILE *out = open_memstream(&report, &report_bytes);

    sim_report_failure(out, json_object_get(outcome, "result"), "again");
    assert_int_equal(fclose(out), 0);
    assert_non_null(strstr(report, "signal 11"));
    assert_non_null(strstr(report, "\n  crashed      "));
    assert_non_null(strstr(report, "\n  stack        "));
    free(report);
    json_decref(outcome);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_segmentation_fault_has_a_host_and_a_stack),
        cmocka_unit_test(a_failed_assertion_has_a_host_and_a_stack),
        cmocka_unit_test(the_report_of_an_aborted_run_has_the_stack),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
