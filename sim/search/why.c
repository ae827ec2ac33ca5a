#include "sim/search/why.h"

#include "sim/search/cpu_time.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/run/expect.h"
#include "sim/nemesis/nemesis.h"
#include "sim/report/trace_file.h"
#include "sim/job/process.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

/* A branch may have this many times the steps of the failed run, because it may wait longer. */
#define EVENTS_FACTOR 4
#define EVENTS_LEAST UINT64_C(1000000)

/* Limit of processor time for one branch. */
#define BRANCH_SECONDS 20

/* Limit of resident memory for one branch, checked every BRANCH_CHECK_EVERY events. */
#define BRANCH_KIB_MAX (2L * 1024 * 1024)
#define BRANCH_CHECK_EVERY UINT64_C(65536)

enum outcome { UNKNOWN, SAME, OTHERWISE, PASSED };

/* How the run fails. Branches are compared with it. */
enum way { WAY_CHECKER, WAY_EXPECTATION, WAY_STUCK, WAY_ABORTED };

struct failure {
    enum sim_verdict_kind verdict;
    enum way way;
    char checker[64];
    size_t expectation;
    char panic[SIM_WHY_WORDS_BYTES]; /* text of a failed assertion; "": a signal */
    int signal;
    char words[SIM_WHY_WORDS_BYTES];
    uint64_t steps;
};

struct branched {
    bool reached;
    dfs_time_ns at;
    bool before_zero;
    uint8_t outcomes[SIM_WHY_MORE * SIM_WHY_SUFFIXES_MAX];
};

/* Memory that all processes share. */
struct shared {
    struct failure failure;
    char scenario[SIM_NAME_BYTES];
    char error[SIM_WHY_WORDS_BYTES]; /* the scenario is not valid */
    char world[SIM_WHY_WORDS_BYTES]; /* processes or memory that the system refused */
    bool ended;                      /* the run came to its end */
    uint64_t events;
    uint64_t known;
    uint64_t branches;
    struct branched points[SIM_WHY_PARTS + 1];
    char context[SIM_WHY_CONTEXT_BYTES];
};

struct branch {
    pid_t pid;
    uint8_t *outcome;
};

/* One execution of the run, with its branches. */
struct pass {
    const struct sim_why_options *options;
    struct shared *shared;
    uint64_t deadline_ns;   /* in the sim_cpu_time of the pass, which begins at 0 */
    const uint64_t *points; /* in ascending order; their branches are in shared->points */
    size_t points_count;
    size_t points_next;
    uint32_t suffix_first;
    uint32_t suffixes;
    bool calm;
    bool measures; /* the first pass finds out how and when the run fails */
    uint64_t context_first;
    uint64_t context_last; /* 0: no lines are printed */
    struct sim_run *run;
    FILE *lines;
    struct branch running[SIM_WHY_JOBS];
    size_t running_count;
    uint8_t *outcome; /* set in a branch; NULL: this is the run itself */
    size_t violations_seen;
};

static struct pass *panic_pass; /* the hook has no argument */

/* In a branch -------------------------------------------------------------------------------------------------------- */

[[noreturn]] static void branch_end(struct pass *pass, enum outcome outcome)
{
    *pass->outcome = (uint8_t)outcome;
    _exit(0); /* its open streams belong to another process */
}

static bool has_reported(struct pass *pass)
{
    const struct sim_run *run = pass->run;

    for (; pass->violations_seen < run->violations_count; pass->violations_seen++)
        if (strcmp(run->violations[pass->violations_seen].checker, pass->shared->failure.checker) == 0)
            return true;
    return false;
}

/* Called after every event of a branch. The branch ends early when it fails in the same way, or uses too much
 * memory. */
static void check_branch(struct pass *pass, uint64_t event)
{
    struct rusage used;

    if (pass->shared->failure.way == WAY_CHECKER && has_reported(pass))
        branch_end(pass, SAME);
    if (event % BRANCH_CHECK_EVERY == 0 && getrusage(RUSAGE_SELF, &used) == 0 && used.ru_maxrss > BRANCH_KIB_MAX)
        branch_end(pass, UNKNOWN);
}

static bool is_same(struct pass *pass)
{
    const struct failure *failure = &pass->shared->failure;

    switch (failure->way) {
    case WAY_CHECKER:
        return has_reported(pass);
    case WAY_EXPECTATION:
        return !sim_expects_get(pass->run->expects, failure->expectation).ok;
    case WAY_STUCK:
        return !pass->run->settled;
    case WAY_ABORTED:
        return false;
    }
    dfs_unreachable("unknown failure type");
}

static enum outcome branch_outcome(struct pass *pass)
{
    const struct sim_run *run = pass->run;
    const uint64_t steps = sim_world_counts(run->world)->events;

    if (steps >= run->options.events_max && run->options.events_max < SIM_EVENTS_MAX)
        return UNKNOWN;
    if (is_same(pass))
        return SAME;
    return run->verdict == SIM_PASS || run->verdict == SIM_VACUOUS ? PASSED : OTHERWISE;
}

static void panic_note(const char *line)
{
    const struct failure *failure = &panic_pass->shared->failure;

    if (panic_pass->outcome != NULL)
        *panic_pass->outcome =
            failure->way == WAY_ABORTED && strcmp(failure->panic, line) == 0 ? (uint8_t)SAME : (uint8_t)OTHERWISE;
    else if (panic_pass->measures)
        (void)snprintf(panic_pass->shared->failure.panic, sizeof failure->panic, "%s", line);
}

/* In the run, which starts branches ----------------------------------------------------------------------------------- */

/* Returns the outcome of a branch that could not report one. */
static enum outcome killed(const struct pass *pass, int status)
{
    const struct failure *failure = &pass->shared->failure;

    if (!WIFSIGNALED(status))
        return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? UNKNOWN : OTHERWISE;
    if (WTERMSIG(status) == SIGPROF || WTERMSIG(status) == SIGKILL)
        return UNKNOWN; /* it was too slow, or the machine was short of memory */
    return failure->way == WAY_ABORTED && failure->panic[0] == '\0' && failure->signal == WTERMSIG(status) ? SAME
                                                                                                           : OTHERWISE;
}

static void await_one(struct pass *pass)
{
    int status = 0;
    const pid_t pid = sim_process_wait(-1, &status);

    for (size_t i = 0; i < pass->running_count; i++) {
        if (pass->running[i].pid != pid && pid >= 0)
            continue;
        if (*pass->running[i].outcome == UNKNOWN)
            *pass->running[i].outcome = (uint8_t)killed(pass, status);
        pass->running[i] = pass->running[--pass->running_count];
        return;
    }
}

static void show_progress(const struct pass *pass)
{
    const double left_s = ((double)pass->deadline_ns - (double)sim_cpu_time()) / 1e9;

    if (!pass->options->shows_progress)
        return;
    (void)fprintf(stderr, "\r\033[K%llu reruns, %.0f s of CPU time (limit: %.0f s)",
                  (unsigned long long)pass->shared->branches, (double)pass->options->time_ns / 1e9 - left_s,
                  (double)pass->options->time_ns / 1e9);
    (void)fflush(stderr);
}

/* true: this is the branch, which continues with other random values. */
static bool branch(struct pass *pass, uint32_t suffix, uint8_t *outcome)
{
    const pid_t pid = sim_process_fork();

    if (pid > 0) {
        pass->running[pass->running_count++] = (struct branch){pid, outcome};
        pass->shared->branches++;
        show_progress(pass);
        return false;
    }
    if (pid < 0) {
        (void)snprintf(pass->shared->world, sizeof pass->shared->world, "cannot start a process: %s", strerror(errno));
        return false;
    }
    pass->outcome = outcome;
    pass->running_count = 0;
    sim_cpu_time_limit(BRANCH_SECONDS);
    sim_run_suffix(pass->run, suffix);
    if (pass->calm)
        sim_nemesis_calm(pass->run->nemesis);
    return true;
}

/* Starts all branches of a point. true: this is one of them. */
static bool branch_off(struct pass *pass, struct branched *point)
{
    const struct sim_run *run = pass->run;

    point->reached = true;
    point->before_zero = run->zero == DFS_NEVER;
    point->at = point->before_zero ? sim_world_now(run->world) : sim_run_time(run);
    for (uint32_t i = 0; i < pass->suffixes; i++) {
        if (sim_cpu_time() > pass->deadline_ns || pass->shared->world[0] != '\0')
            break; /* the others stay UNKNOWN */
        if (pass->running_count == SIM_WHY_JOBS)
            await_one(pass);
        if (branch(pass, pass->suffix_first + i + 1, &point->outcomes[i]))
            return true;
    }
    while (pass->running_count > 0)
        await_one(pass);
    return false;
}

[[noreturn]] static void pass_end(struct pass *pass)
{
    if (pass->lines != NULL)
        (void)fclose(pass->lines);
    /* Not exit: the run is still alive, and the leak checker cannot follow the packed pointers of its tables. */
    _exit(0);
}

static bool is_pass_over(const struct pass *pass, uint64_t event)
{
    return !pass->measures && pass->points_next == pass->points_count && event >= pass->context_last;
}

static void on_line(void *arg, uint64_t event)
{
    struct pass *pass = arg;
    struct shared *shared = pass->shared;

    if (pass->outcome != NULL) {
        check_branch(pass, event);
        return;
    }
    if (pass->measures) {
        shared->events = event;
        if (shared->known == 0 && pass->run->violations_count > 0)
            shared->known = event;
    }
    while (pass->points_next < pass->points_count && pass->points[pass->points_next] == event)
        if (branch_off(pass, &shared->points[pass->points_next++]))
            return;
    if (is_pass_over(pass, event))
        pass_end(pass);
}

static void attach(struct sim_run *run, void *arg)
{
    struct pass *pass = arg;
    const struct sim_trace_lines lines = {
        .first = pass->context_first, .last = pass->context_last, .on_line = on_line, .arg = pass};

    pass->run = run;
    (void)sim_trace_lines_new(run, pass->lines, &lines); /* lives as long as the process */
}

/* How the run failed -------------------------------------------------------------------------------------------------- */

static void note_checker(struct failure *failure, const struct sim_violation *violation)
{
    failure->way = WAY_CHECKER;
    (void)snprintf(failure->checker, sizeof failure->checker, "%s", violation->checker);
    (void)snprintf(failure->words, sizeof failure->words, "%s, at %.3f s%s%s%s: %s", violation->checker,
                   (double)violation->at / 1e9, violation->before_zero ? " before time 0" : "",
                   violation->host[0] != '\0' ? ", " : "", violation->host, violation->message);
}

static bool note_expectation(struct failure *failure, const struct sim_run *run)
{
    for (size_t i = 0; i < sim_expects_count(run->expects); i++) {
        const struct sim_expectation expectation = sim_expects_get(run->expects, i);
        const struct sim_expect *expect = &run->scenario->expects[i];

        if (expectation.ok)
            continue;
        failure->way = WAY_EXPECTATION;
        failure->expectation = i;
        (void)snprintf(failure->words, sizeof failure->words, "expectation %zu (line %u, %s): %.700s", i + 1,
                       expect->line, sim_expect_name(expect->kind), expectation.message);
        return true;
    }
    return false;
}

static void note_failure(struct shared *shared, const struct sim_run *run)
{
    struct failure *failure = &shared->failure;

    failure->verdict = run->verdict;
    failure->steps = sim_world_counts(run->world)->events;
    shared->ended = true;
    if (run->violations_count > 0) {
        note_checker(failure, &run->violations[0]);
    } else if (run->verdict != SIM_FAIL || !note_expectation(failure, run)) {
        failure->way = WAY_STUCK;
        (void)snprintf(failure->words, sizeof failure->words, "%.1000s", run->reason);
    }
}

/* Notes how a run ended that reported no verdict. */
static void note_abort(struct shared *shared, int status)
{
    struct failure *failure = &shared->failure;

    failure->verdict = SIM_ABORTED;
    failure->way = WAY_ABORTED;
    failure->signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    if (failure->panic[0] != '\0')
        (void)snprintf(failure->words, sizeof failure->words, "%.1000s", failure->panic);
    else if (failure->signal != 0)
        (void)snprintf(failure->words, sizeof failure->words, "the run was terminated by signal %d (%s)",
                       failure->signal, strsignal(failure->signal));
    else
        (void)snprintf(failure->words, sizeof failure->words, "the run exited with code %d and no result",
                       WEXITSTATUS(status));
}

/* A pass in a child --------------------------------------------------------------------------------------------------- */

static uint64_t events_max(const struct pass *pass)
{
    const uint64_t most = EVENTS_FACTOR * pass->shared->failure.steps;

    if (pass->measures || pass->shared->failure.way == WAY_ABORTED || most > SIM_EVENTS_MAX)
        return SIM_EVENTS_MAX;
    return most > EVENTS_LEAST ? most : EVENTS_LEAST;
}

static int pass_main(void *arg)
{
    struct pass *pass = arg;
    struct sim_scenario scenario;
    struct dfs_conf_error error;

    sim_cpu_time_limit((unsigned)(pass->deadline_ns / DFS_SECONDS) + 2 * BRANCH_SECONDS);
    panic_pass = pass;
    dfs_panic_hook = panic_note;
    if (sim_source_read(pass->options->source, pass->options->seed, &scenario, &error) != DFS_OK) {
        (void)snprintf(pass->shared->error, sizeof pass->shared->error, "%.*s", (int)sizeof pass->shared->error - 1,
                       error.text);
        sim_scenario_close(&scenario);
        exit(0);
    }
    (void)snprintf(pass->shared->scenario, sizeof pass->shared->scenario, "%s", scenario.name);
    if (pass->context_last > 0) {
        pass->lines = fmemopen(pass->shared->context, sizeof pass->shared->context, "w");
        if (pass->lines == NULL)
            exit(0);
        (void)setvbuf(pass->lines, NULL, _IONBF, 0); /* unbuffered, because the run may abort after the point */
    }
    const struct sim_run_options options = {
        .seed = pass->options->seed, .events_max = events_max(pass), .attach = attach, .attach_arg = pass};

    pass->run = sim_run_new(&scenario, &options);
    if (pass->points_count > 0 && pass->points[0] == 0)
        (void)branch_off(pass, &pass->shared->points[pass->points_next++]);
    if (pass->outcome == NULL && is_pass_over(pass, 0))
        pass_end(pass);
    sim_run_go(pass->run);
    if (pass->outcome != NULL)
        branch_end(pass, branch_outcome(pass));
    if (pass->measures)
        note_failure(pass->shared, pass->run);
    pass_end(pass);
}

/* The search ---------------------------------------------------------------------------------------------------------- */

struct why {
    const struct sim_why_options *options;
    struct sim_why_result *result;
    struct shared *shared;
    uint64_t deadline_ns;
};

static bool is_over(struct why *why)
{
    why->result->out_of_time = why->result->out_of_time || sim_cpu_time() > why->deadline_ns;
    return why->result->out_of_time || why->shared->world[0] != '\0';
}

/* Runs a pass to its end. false: no process could be started. */
static bool pass_do(struct why *why, struct pass *pass, int *ret_status)
{
    const dfs_duration_ns used = sim_cpu_time();

    pass->options = why->options;
    pass->shared = why->shared;
    pass->deadline_ns = why->deadline_ns > used ? why->deadline_ns - used : 0;
    if (sim_process_call(pass_main, pass, ret_status))
        return true;
    (void)snprintf(why->shared->world, sizeof why->shared->world, "cannot start a process: %s", strerror(errno));
    return false;
}

bool sim_why_all_failed(const struct sim_why_point *point)
{
    return point->failed > 0 && point->otherwise + point->passed + point->unknown == 0;
}

static struct sim_why_point counted(const struct branched *branched, uint64_t event, uint32_t suffixes)
{
    struct sim_why_point point = {.event = event, .at = branched->at, .before_zero = branched->before_zero};

    for (uint32_t i = 0; i < suffixes; i++) {
        switch ((enum outcome)branched->outcomes[i]) {
        case UNKNOWN:
            point.unknown++;
            break;
        case SAME:
            point.failed++;
            break;
        case OTHERWISE:
            point.otherwise++;
            break;
        case PASSED:
            point.passed++;
            break;
        }
    }
    return point;
}

/* Starts branches after each of these events, which must be ascending. Adds the points that were reached to the
 * search. */
static void try_points(struct why *why, struct sim_why_search *search, bool calm, const uint64_t *events, size_t count)
{
    struct pass pass = {.points = events, .points_count = count, .suffixes = why->options->suffixes, .calm = calm};
    int status = 0;

    memset(why->shared->points, 0, sizeof why->shared->points);
    if (!pass_do(why, &pass, &status))
        return;
    for (size_t i = 0; i < count && why->shared->points[i].reached; i++) {
        const struct sim_why_point point = counted(&why->shared->points[i], events[i], why->options->suffixes);
        size_t at = search->points_count++;

        for (; at > 0 && search->points[at - 1].event > point.event; at--)
            search->points[at] = search->points[at - 1];
        search->points[at] = point;
        search->survived = search->survived || point.passed + point.otherwise > 0;
        search->doubtful = search->doubtful || point.unknown > 0;
    }
}

static const struct sim_why_point *point_of(const struct sim_why_search *search, uint64_t event)
{
    for (size_t i = 0; i < search->points_count; i++)
        if (search->points[i].event == event)
            return &search->points[i];
    return NULL;
}

/* Finds the last point from which some branch survives, and the first after it from which none does. */
static void enclose(struct sim_why_search *search)
{
    size_t at = search->points_count;

    while (at > 0 && sim_why_all_failed(&search->points[at - 1]))
        at--;
    if (at == 0 || at == search->points_count)
        return;
    search->found = true;
    search->last = search->points[at - 1].event;
    search->first = search->points[at].event;
}

static void halve(struct why *why, struct sim_why_search *search, bool calm)
{
    while (search->found && search->first - search->last > 1 && !is_over(why) &&
           search->points_count < SIM_WHY_POINTS_MAX) {
        const uint64_t middle = search->last + (search->first - search->last) / 2;

        try_points(why, search, calm, &middle, 1);
        const struct sim_why_point *point = point_of(search, middle);

        if (point == NULL)
            return;
        if (point->unknown > 0 && is_over(why))
            return; /* an unknown branch proves nothing about the point */
        if (sim_why_all_failed(point))
            search->first = middle;
        else
            search->last = middle;
    }
}

/* All branches failed; this tries more random values at both points. */
static void try_more(struct why *why, struct sim_why_search *search, bool calm)
{
    struct pass pass = {.points = &search->first,
                        .points_count = 1,
                        .suffix_first = why->options->suffixes,
                        .suffixes = SIM_WHY_MORE * why->options->suffixes,
                        .calm = calm};
    int status = 0;

    if (!search->found || is_over(why))
        return;
    memset(why->shared->points, 0, sizeof why->shared->points);
    if (pass_do(why, &pass, &status) && why->shared->points[0].reached)
        search->more = counted(&why->shared->points[0], search->first, pass.suffixes);
}

static void search(struct why *why, enum sim_why_futures futures)
{
    struct sim_why_search *search = &why->result->searches[futures];
    const bool calm = futures == SIM_WHY_CALM;
    uint64_t events[SIM_WHY_PARTS + 1];
    size_t count = 0;

    for (uint64_t part = 0; part <= SIM_WHY_PARTS; part++) {
        const uint64_t event = why->result->known * part / SIM_WHY_PARTS;

        if (count == 0 || events[count - 1] != event)
            events[count++] = event;
    }
    try_points(why, search, calm, events, count);
    enclose(search);
    halve(why, search, calm);
    try_more(why, search, calm);
}

/* Reads the lines of the trace around the point. */
static void context(struct why *why, const struct sim_why_search *search)
{
    struct pass pass = {.context_first = search->first > SIM_WHY_BEFORE ? search->first - SIM_WHY_BEFORE : 1,
                        .context_last = search->first + SIM_WHY_AFTER};
    int status = 0;

    if (!search->found || !pass_do(why, &pass, &status))
        return;
    why->result->context_first = pass.context_first;
    memcpy(why->result->context, why->shared->context, sizeof why->result->context);
    why->result->context[sizeof why->result->context - 1] = '\0';
}

/* Finds out how the run fails. */
static enum dfs_status measure(struct why *why, struct dfs_why *ret_why)
{
    struct pass pass = {.measures = true};
    struct sim_why_result *result = why->result;
    struct shared *shared = why->shared;
    int status = 0;

    if (!pass_do(why, &pass, &status)) {
        dfs_why_set(ret_why, "%s", shared->world);
        return DFS_IO;
    }
    if (shared->error[0] != '\0') {
        dfs_why_set(ret_why, "%s", shared->error);
        return DFS_BAD_CONFIG;
    }
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF) {
        dfs_why_set(ret_why, "a single run exceeds the time limit; increase --time");
        return DFS_IO;
    }
    if (!shared->ended)
        note_abort(shared, status);
    (void)snprintf(result->scenario, sizeof result->scenario, "%s", shared->scenario);
    (void)snprintf(result->checker, sizeof result->checker, "%s", shared->failure.checker);
    (void)snprintf(result->words, sizeof result->words, "%s", shared->failure.words);
    result->verdict = shared->failure.verdict;
    result->fails = result->verdict == SIM_FAIL || result->verdict == SIM_STUCK || result->verdict == SIM_ABORTED;
    result->events = shared->events;
    result->known = shared->known != 0 ? shared->known : shared->events;
    return DFS_OK;
}

enum dfs_status sim_why(const struct sim_why_options *options, struct sim_why_result *ret_result,
                        struct dfs_why *ret_why)
{
    struct why why = {.options = options, .result = ret_result, .deadline_ns = sim_cpu_time() + options->time_ns};
    enum dfs_status status;

    DFS_ASSERT(options->suffixes >= 1 && options->suffixes <= SIM_WHY_SUFFIXES_MAX);
    memset(ret_result, 0, sizeof *ret_result);
    why.shared = mmap(NULL, sizeof *why.shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (why.shared == MAP_FAILED) {
        dfs_why_set(ret_why, "out of memory: %s", strerror(errno));
        return DFS_IO;
    }
    status = measure(&why, ret_why);
    if (status == DFS_OK && ret_result->fails) {
        search(&why, SIM_WHY_DRAWN);
        const struct sim_why_search *drawn = &ret_result->searches[SIM_WHY_DRAWN];

        if (!drawn->survived && !drawn->doubtful && !is_over(&why))
            search(&why, SIM_WHY_CALM);
        context(&why, ret_result->searches[SIM_WHY_CALM].found ? &ret_result->searches[SIM_WHY_CALM]
                                                               : &ret_result->searches[SIM_WHY_DRAWN]);
        ret_result->branches = why.shared->branches;
        (void)is_over(&why);
        if (why.shared->world[0] != '\0') {
            dfs_why_set(ret_why, "%s", why.shared->world);
            status = DFS_IO;
        }
    }
    (void)munmap(why.shared, sizeof *why.shared);
    return status;
}
