#include "sim/search/sweep.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/report/annotate.h"
#include "sim/report/causes.h"
#include "sim/run/coverage.h"
#include "sim/report/junit.h"
#include "sim/job/own_seed.h"
#include "sim/report/report.h"
#include "sim/search/exemption_counts.h"
#include "sim/search/shell_word.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Pause between two updates of the progress line. */
#define PROGRESS_NS (500 * DFS_MILLISECONDS)

struct worker {
    bool busy;
    struct sim_job job;
    struct sim_child child;
    dfs_time_ns began;
};

struct totals {
    uint64_t seeds;
    uint64_t failed;
    uint64_t events;
    uint64_t virtual_ms;
    uint64_t puts_acknowledged;
    uint64_t evictions;
    uint64_t repairs;
    uint64_t crashes;
    uint64_t seeds_restarted;
    uint64_t seeds_stopped;
    uint64_t seeds_unchecked; /* passes that left anything unchecked */
    uint64_t mounts_replaced;
    uint64_t seeds_repaired;
    bool seen[SIM_VERDICT_COUNT];
};

struct state {
    const struct sim_sweep *sweep;
    struct worker *workers;
    uint64_t seed; /* the next seed */
    size_t source; /* the next source for that seed */
    bool *has_run; /* by source: a seed of it has ended */
    bool exhausted;
    bool stopped;
    int error; /* exit code of a run that could not start; 0: none */
    struct totals totals;
    struct sim_causes causes;
    struct sim_exemption_counts exemptions;
    json_t *unchecked; /* for each key of a result's `unchecked`, the number of passes that have it */
    struct sim_coverage *coverage;
    FILE *coverage_file;    /* opened at the start, because a mistake in its name should not show after an hour */
    struct sim_junit junit; /* used when the sweep writes a report */
    dfs_time_ns began;
    dfs_time_ns progressed;
    bool terminal;
};

static volatile sig_atomic_t ending_signal;
static pid_t sweeping_process;

/* The workers inherit this handler. */
static void on_signal(int number)
{
    ending_signal = number;
    if (getpid() != sweeping_process && signal(number, SIG_DFL) != SIG_ERR)
        (void)raise(number);
}

/* A time limit of CI sends SIGTERM, and the results so far must still be written. */
static void catch_signals(void)
{
    static const int numbers[] = {SIGTERM, SIGINT};

    sweeping_process = getpid();
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        if (signal(numbers[i], on_signal) == SIG_IGN)
            (void)signal(numbers[i], SIG_IGN);
    }
}

/* Real time limits the sweep and appears in the figures. The simulation does not see it. */
static dfs_time_ns real_now(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (dfs_time_ns)now.tv_sec * DFS_SECONDS + (dfs_time_ns)now.tv_nsec;
}

static void repeat_command(const struct state *state, const char *file, uint64_t seed, char *text, size_t room)
{
    char changes[SIM_SOURCE_WORDS_BYTES];

    sim_source_words(&state->sweep->sources[0], changes); /* all have the same */
    (void)snprintf(text, room, "%s run %s --seed %" PRIu64 "%s", sim_shell_word(state->sweep->program).text,
                   sim_shell_word(file).text, seed, changes);
}

static void clear_progress(const struct state *state)
{
    if (state->terminal)
        (void)fprintf(stderr, "\r\033[K");
}

static void progress(struct state *state)
{
    const dfs_time_ns now = real_now();
    char events[SIM_GROUPED_BYTES];

    if (!state->terminal || now - state->progressed < PROGRESS_NS)
        return;
    state->progressed = now;
    (void)fprintf(stderr, "\r\033[K%" PRIu64 " seeds, %" PRIu64 " failed, %s events, %.0f s", state->totals.seeds,
                  state->totals.failed, sim_grouped(state->totals.events, events), (double)(now - state->began) / 1e9);
    (void)fflush(stderr);
}

/* JUnit --------------------------------------------------------------------------------------------------------------------- */

/* Returns the lines about times and causes, to be freed with free(). */
static char *facts_of(const json_t *result)
{
    char *text = NULL;
    size_t count = 0;
    FILE *lines = open_memstream(&text, &count);
    const char *what;
    json_t *words;

    DFS_ASSERT(lines != NULL);
    sim_report_times(lines, "", json_object_get(result, "operations"));
    sim_report_faults(lines, "fault ", result);
    sim_report_without(lines, "without ", json_object_get(result, "without"));
    json_object_foreach(json_object_get(result, "unchecked"), what, words)
    {
        (void)fprintf(lines, "unchecked %s\n", json_is_string(words) ? json_string_value(words) : what);
    }
    sim_report_notes(lines, "note ", result);
    (void)fclose(lines);
    return text;
}

/* `cause` is NULL if the run passed. The first run of a cause has all details, and the others name it. */
static void junit_case(struct state *state, const struct worker *worker, const json_t *result,
                       const struct sim_cause *cause)
{
    char repeat[SIM_REPEAT_BYTES];
    char as_before[SIM_CAUSE_BYTES + 64];
    const char *scenario = json_string_value(json_object_get(result, "scenario"));
    const char *verdict = json_string_value(json_object_get(result, "verdict"));
    const char *reason = json_string_value(json_object_get(result, "reason"));
    const json_t *violations = json_object_get(result, "violations");
    const double seconds = (double)(real_now() - worker->began) / 1e9;
    const bool aborted = sim_result_verdict(result) == SIM_ABORTED;

    if (state->sweep->junit_file == NULL)
        return;
    char *facts = facts_of(result);

    if (cause == NULL) {
        sim_junit_pass(&state->junit, scenario, worker->job.seed, seconds, facts);
        free(facts);
        return;
    }
    repeat_command(state, worker->job.source->file, worker->job.seed, repeat, sizeof repeat);
    if (cause->count > 1) {
        (void)snprintf(as_before, sizeof as_before, "same as seed %" PRIu64 ": %s", cause->seed, cause->text);
        reason = as_before;
        violations = NULL;
    }
    sim_junit_fail_begin(&state->junit, scenario, worker->job.seed, seconds, verdict, reason != NULL ? reason : verdict,
                         aborted);
    for (size_t i = 0; i < json_array_size(violations); i++) {
        const json_t *violation = json_array_get(violations, i);

        sim_junit_text(&state->junit, json_string_value(json_object_get(violation, "checker")));
        sim_junit_text(&state->junit, ": ");
        sim_junit_text(&state->junit, json_string_value(json_object_get(violation, "message")));
        sim_junit_text(&state->junit, "\n");
    }
    sim_junit_text(&state->junit, reason != NULL ? reason : "");
    sim_junit_text(&state->junit, "\n");
    sim_junit_text(&state->junit, repeat);
    sim_junit_fail_end(&state->junit, aborted, facts);
    free(facts);
}

/* Results ------------------------------------------------------------------------------------------------------------------- */

static uint64_t figure(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

static void add_up(struct totals *totals, const json_t *result, enum sim_verdict_kind verdict)
{
    const json_t *stats = json_object_get(result, "stats");
    const size_t evictions = json_array_size(json_object_get(result, "evictions"));
    const uint64_t repairs = figure(json_object_get(result, "repairs"), "copies");

    totals->seeds++;
    totals->failed += verdict != SIM_PASS;
    totals->events += figure(result, "events");
    totals->virtual_ms += figure(result, "virtual_ms");
    totals->puts_acknowledged += figure(stats, "puts_acknowledged");
    totals->evictions += evictions;
    totals->repairs += repairs;
    totals->crashes += figure(stats, "crashes");
    totals->seeds_repaired += evictions > 0 && repairs > 0;
    totals->seeds_restarted += figure(stats, "well_restarts") > 0;
    totals->mounts_replaced += figure(stats, "mounts_replaced");
    totals->seeds_stopped += figure(stats, "safe_stops") > 0;
    totals->seen[verdict] = true;
}

/* Returns whether there is anything. */
static bool count_unchecked(json_t *counts, const json_t *result)
{
    json_t *unchecked = json_object_get(result, "unchecked");

    for (void *at = json_object_iter(unchecked); at != NULL; at = json_object_iter_next(unchecked, at)) {
        const char *what = json_object_iter_key(at);

        (void)json_object_set_new(counts, what, json_integer((json_int_t)figure(counts, what) + 1));
    }
    return json_object_size(unchecked) > 0;
}

static void print_unchecked(json_t *counts, FILE *out)
{
    const char *separator = "passes that left something unchecked: ";
    const char *what;
    json_t *count;

    json_object_foreach(counts, what, count)
    {
        (void)fprintf(out, "%s%s %lld", separator, what, (long long)json_integer_value(count));
        separator = ", ";
    }
    if (json_object_size(counts) > 0)
        (void)fputc('\n', out);
}

static void annotate(const struct state *state, const struct sim_cause *cause)
{
    const struct sim_source *source = state->sweep->sources;
    char repeat[SIM_REPEAT_BYTES];
    char words[SIM_REPEAT_BYTES + 64];
    struct sim_scenario scenario;
    struct dfs_conf_error error;

    while (source->file != cause->file)
        source++;
    const bool is_read = sim_source_read(source, cause->seed, &scenario, &error) == DFS_OK;

    repeat_command(state, cause->file, cause->seed, repeat, sizeof repeat);
    (void)snprintf(words, sizeof words, "%" PRIu64 " seeds failed in this way.\n%s", cause->count, repeat);
    sim_annotate(stdout, source->bytes != NULL ? cause->file : NULL,
                 sim_annotate_line(cause->result, is_read ? &scenario : NULL), cause->result,
                 cause->count > 1 ? words : repeat);
    sim_scenario_close(&scenario);
}

static void tell_failure(const struct state *state, const struct sim_job *job, json_t *result, bool is_new)
{
    char repeat[SIM_REPEAT_BYTES];
    char modes[SIM_SOURCE_WORDS_BYTES];

    clear_progress(state);
    if (state->sweep->json) {
        (void)json_object_del(result, "stats");
        (void)json_dumpf(result, stdout, JSON_COMPACT);
        (void)putchar('\n');
    } else if (is_new) {
        repeat_command(state, job->source->file, job->seed, repeat, sizeof repeat);
        sim_report_failure(stdout, result, repeat);
        sim_source_words(job->source, modes);
        (void)printf(
            "  investigate  add --html run.html, --why or --record run.json, or run %s shrink %s --seed %" PRIu64
            "%s -o small.json\n",
            sim_shell_word(state->sweep->program).text, sim_shell_word(job->source->file).text, job->seed, modes);
    }
    (void)fflush(stdout);
}

static void take_outcome(struct state *state, struct worker *worker, json_t *outcome)
{
    json_t *result = json_object_get(outcome, "result");
    const char *error = json_string_value(json_object_get(outcome, "error"));

    if (error != NULL || result == NULL) {
        clear_progress(state);
        (void)fprintf(stderr, "dfs-sim: %s\n", error != NULL ? error : "a run produced no result");
        state->error = error != NULL ? (int)json_integer_value(json_object_get(outcome, "exit")) : 7;
        state->stopped = true;
        return;
    }
    const enum sim_verdict_kind verdict = sim_result_verdict(result);

    DFS_ASSERT(verdict < SIM_VERDICT_COUNT);
    const struct sim_job *job = &worker->job;
    const struct sim_cause *cause =
        verdict != SIM_PASS ? sim_causes_add(&state->causes, job->source->file, job->seed, result) : NULL;
    char repeat[SIM_REPEAT_BYTES];

    state->has_run[job->source - state->sweep->sources] = true;
    add_up(&state->totals, result, verdict);
    junit_case(state, worker, result, cause);
    repeat_command(state, job->source->file, job->seed, repeat, sizeof repeat);
    sim_exemption_counts_add(&state->exemptions, result, repeat);
    if (state->coverage != NULL)
        (void)sim_coverage_merge(state->coverage, json_object_get(outcome, "coverage"), job->seed, repeat);
    if (cause == NULL) {
        state->totals.seeds_unchecked += count_unchecked(state->unchecked, result);
        return;
    }
    tell_failure(state, job, result, cause->count == 1);
    if (state->sweep->stop_at_first)
        state->stopped = true;
}

/* Work ------------------------------------------------------------------------------------------------------------------------ */

static bool next_job(struct state *state, struct sim_job *ret_job)
{
    const struct sim_sweep *sweep = state->sweep;

    if (state->exhausted || state->stopped || ending_signal != 0)
        return false;
    if (sweep->time_ns > 0 && real_now() - state->began >= sweep->time_ns)
        return false;
    *ret_job = (struct sim_job){.source = &sweep->sources[state->source],
                                .seed = state->seed,
                                .coverage = sweep->coverage_file != NULL,
                                .seconds_max = sweep->seconds_max};
    if (sweep->own_seeds)
        (void)sim_own_seed(ret_job->source,
                           &ret_job->seed); /* the caller of sim_sweep_run has checked that there is one */
    if (++state->source < sweep->sources_count)
        return true;
    state->source = 0;
    if (sweep->last - state->seed < sweep->shards)
        state->exhausted = true;
    else
        state->seed += sweep->shards;
    return true;
}

static void fill_workers(struct state *state)
{
    for (uint32_t i = 0; i < state->sweep->workers; i++) {
        struct worker *worker = &state->workers[i];

        if (worker->busy || !next_job(state, &worker->job))
            continue;
        worker->began = real_now();
        if (sim_child_start(&worker->child, &worker->job)) {
            worker->busy = true;
            continue;
        }
        (void)fprintf(stderr, "dfs-sim: cannot start a process: %s\n", strerror(errno));
        state->error = 7;
        state->stopped = true;
    }
}

/* Waits for output of a running process. false: none runs. */
static bool wait_workers(struct state *state)
{
    struct pollfd fds[SIM_WORKERS_MAX];
    struct worker *of[SIM_WORKERS_MAX];
    nfds_t count = 0;

    for (uint32_t i = 0; i < state->sweep->workers; i++) {
        if (!state->workers[i].busy)
            continue;
        of[count] = &state->workers[i];
        fds[count++] = (struct pollfd){.fd = state->workers[i].child.fd, .events = POLLIN};
    }
    if (count == 0)
        return false;
    if (poll(fds, count, 1000) < 0 && errno != EINTR)
        return false;
    for (nfds_t i = 0; i < count; i++) {
        if (ending_signal != 0)
            (void)kill(of[i]->child.pid, SIGKILL);
        if (fds[i].revents == 0 || !sim_child_read(&of[i]->child))
            continue;
        of[i]->busy = false;
        json_t *outcome = sim_child_end(&of[i]->child);

        if (ending_signal == 0)
            take_outcome(state, of[i], outcome);
        json_decref(outcome);
    }
    return true;
}

/* Returns the exit code of the worst verdict. */
static int exit_code(const struct totals *totals)
{
    static const enum sim_verdict_kind order[] = {SIM_ABORTED, SIM_NONDETERMINISTIC, SIM_FAIL, SIM_STUCK, SIM_VACUOUS};

    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
        if (totals->seen[order[i]])
            return sim_verdict_exit_code(order[i]);
    }
    return 0;
}

static bool is_swarm(const struct sim_sweep *sweep)
{
    return sweep->sources_count == 1 && sweep->sources[0].bytes == NULL;
}

/* Mistakes ------------------------------------------------------------------------------------------------------------------- */

/* A file name may have any bytes, and JSON allows only UTF-8. */
static json_t *text_json(const char *text)
{
    json_t *value = json_string(text);

    return value != NULL ? value : json_null();
}

static json_t *mistakes_json(const struct sim_sweep *sweep)
{
    json_t *list = json_array();

    for (size_t i = 0; i < sweep->mistakes_count; i++)
        (void)json_array_append_new(list, text_json(sweep->mistakes[i].error.text));
    return list;
}

/* Reports all files that cannot be run. Returns the exit code. */
static int tell_mistakes(struct state *state)
{
    const struct sim_sweep *sweep = state->sweep;
    const size_t count = sweep->mistakes_count;
    const size_t shown = count > SIM_ANNOTATIONS_MAX ? SIM_ANNOTATIONS_MAX - 1 : count;
    int code = 7;

    for (size_t i = 0; i < count; i++) {
        const struct sim_mistake *mistake = &sweep->mistakes[i];

        (void)fprintf(stderr, "dfs-sim: %s\n", mistake->error.text);
        if (sweep->junit_file != NULL)
            sim_junit_mistake(&state->junit, mistake->file, mistake->error.text);
        if (i < shown && sim_annotate_wanted() && !sweep->json)
            sim_annotate_mistake(stdout, mistake->file, mistake->error.line, mistake->error.text);
        if (mistake->error.status == DFS_BAD_CONFIG)
            code = 2;
    }
    if (shown < count && sim_annotate_wanted() && !sweep->json)
        sim_annotate_more(stdout, count - shown, "invalid scenario files");
    return code;
}

/* Causes --------------------------------------------------------------------------------------------------------------------- */

static json_t *causes_json(const struct state *state)
{
    json_t *list = json_array();
    char repeat[SIM_REPEAT_BYTES];

    for (size_t i = 0; i < state->causes.count; i++) {
        const struct sim_cause *cause = &state->causes.all[i];

        repeat_command(state, cause->file, cause->seed, repeat, sizeof repeat);
        (void)json_array_append_new(list, json_pack("{s:o, s:s, s:s, s:I, s:I, s:o}", "file", text_json(cause->file),
                                                    "verdict", cause->verdict, "cause", cause->text, "seeds",
                                                    (json_int_t)cause->count, "seed", (json_int_t)cause->seed, "repeat",
                                                    text_json(repeat)));
    }
    return list;
}

/* Prints a line for each cause: how many seeds it has, and the command that repeats the first. */
static void print_causes(const struct state *state, FILE *out)
{
    char repeat[SIM_REPEAT_BYTES];
    char seeds[SIM_GROUPED_BYTES];

    for (size_t i = 0; i < state->causes.count; i++) {
        const struct sim_cause *cause = &state->causes.all[i];

        repeat_command(state, cause->file, cause->seed, repeat, sizeof repeat);
        (void)fprintf(out, "%s seed%s: %s, %s; reproduce with  %s\n", sim_grouped(cause->count, seeds),
                      cause->count == 1 ? "" : "s", cause->verdict, cause->text, repeat);
    }
}

/* The causes with most seeds come first, since GitHub shows only some. */
static void annotate_causes(const struct state *state)
{
    const size_t count = state->causes.count;
    const size_t shown = count > SIM_ANNOTATIONS_MAX ? SIM_ANNOTATIONS_MAX - 1 : count;

    for (size_t i = 0; i < shown; i++)
        annotate(state, &state->causes.all[i]);
    if (shown < count)
        sim_annotate_more(stdout, count - shown, "causes of failures");
}

static void summarise(const struct state *state)
{
    const struct totals *totals = &state->totals;
    const double wall_s = (double)(real_now() - state->began) / 1e9;
    char events[SIM_GROUPED_BYTES];

    if (state->sweep->json) {
        json_t *summary =
            json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "seeds", (json_int_t)totals->seeds,
                      "failed", (json_int_t)totals->failed, "events", (json_int_t)totals->events, "virtual_ms",
                      (json_int_t)totals->virtual_ms, "wall_ms", (json_int_t)(wall_s * 1e3), "puts_acknowledged",
                      (json_int_t)totals->puts_acknowledged, "evictions", (json_int_t)totals->evictions, "repairs",
                      (json_int_t)totals->repairs, "crashes", (json_int_t)totals->crashes, "seeds_repaired",
                      (json_int_t)totals->seeds_repaired);

        (void)json_object_set_new(summary, "seeds_restarted", json_integer((json_int_t)totals->seeds_restarted));
        (void)json_object_set_new(summary, "seeds_unchecked", json_integer((json_int_t)totals->seeds_unchecked));
        (void)json_object_set_new(summary, "seeds_stopped", json_integer((json_int_t)totals->seeds_stopped));
        (void)json_object_set_new(summary, "mounts_replaced", json_integer((json_int_t)totals->mounts_replaced));
        (void)json_object_set_new(summary, "causes", causes_json(state));
        (void)json_object_set_new(summary, "exemptions", sim_exemption_counts_json(&state->exemptions));
        (void)json_object_set(summary, "unchecked", state->unchecked);
        (void)json_object_set_new(summary, "mistakes", mistakes_json(state->sweep));
        (void)json_dumpf(summary, stdout, JSON_COMPACT);
        (void)putchar('\n');
        json_decref(summary);
        return;
    }
    sim_exemption_counts_print(&state->exemptions, stdout);
    print_unchecked(state->unchecked, stdout);
    if (state->causes.count < totals->failed)
        print_causes(state, stdout);
    if (sim_annotate_wanted())
        annotate_causes(state);
    (void)printf("%" PRIu64 " seeds, %" PRIu64 " failed: %s events in %.1f s (%.0f s simulated); %" PRIu64
                 " PUTs acknowledged, %" PRIu64 " crashes, %" PRIu64 " evictions, %" PRIu64
                 " replicas repaired; %" PRIu64 " seeds had an eviction and a repair\n",
                 totals->seeds, totals->failed, sim_grouped(totals->events, events), wall_s,
                 (double)totals->virtual_ms / 1e3, totals->puts_acknowledged, totals->crashes, totals->evictions,
                 totals->repairs, totals->seeds_repaired);
}

static bool open_outputs(struct state *state)
{
    const struct sim_sweep *sweep = state->sweep;

    if (sweep->coverage_file != NULL && (state->coverage_file = fopen(sweep->coverage_file, "we")) == NULL) {
        (void)fprintf(stderr, "dfs-sim: cannot write %s: %s\n", sweep->coverage_file, strerror(errno));
        return false;
    }
    if (sweep->junit_file != NULL && !sim_junit_open(&state->junit, sweep->junit_file)) {
        (void)fprintf(stderr, "dfs-sim: cannot write %s: %s\n", sweep->junit_file, strerror(errno));
        if (state->coverage_file != NULL)
            (void)fclose(state->coverage_file);
        return false;
    }
    if (sweep->coverage_file != NULL)
        state->coverage = sim_coverage_new();
    state->unchecked = json_object();
    return true;
}

/* Returns 0, or 7 when a file could not be written. */
static int close_outputs(struct state *state)
{
    const struct sim_sweep *sweep = state->sweep;
    char *causes = NULL;
    size_t count = 0;
    FILE *lines = open_memstream(&causes, &count);
    int code = 0;

    DFS_ASSERT(lines != NULL);
    print_unchecked(state->unchecked, lines);
    print_causes(state, lines);
    (void)fclose(lines);
    if (sweep->junit_file != NULL &&
        !sim_junit_close(&state->junit, (double)(real_now() - state->began) / 1e9, causes)) {
        (void)fprintf(stderr, "dfs-sim: cannot write %s: %s\n", sweep->junit_file, strerror(errno));
        code = 7;
    }
    free(causes);
    if (state->coverage != NULL) {
        const bool written = sim_coverage_write(state->coverage, state->coverage_file);

        if (fclose(state->coverage_file) != 0 || !written) {
            (void)fprintf(stderr, "dfs-sim: cannot write %s: %s\n", sweep->coverage_file, strerror(errno));
            code = 7;
        }
        sim_coverage_free(state->coverage);
    }
    json_decref(state->unchecked);
    return code;
}

/* A status that promised nothing would pass both rules of sim/operator/service.c. Small sweeps vary too much. */
static int judge_reboots(const struct totals *totals)
{
    if (totals->seeds < 1000 ||
        (20 * totals->seeds_restarted >= totals->seeds && 2 * totals->seeds_stopped >= totals->seeds))
        return 0;
    (void)fprintf(stderr, "dfs-sim: vacuous (too little was tested): too few seeds had a status without "
                          "problems, or a host that was safe to stop\n");
    return sim_verdict_exit_code(SIM_VACUOUS);
}

/* Reports the files that the time limit or a signal has kept from running. Returns whether there are any. */
static bool tell_skipped(struct state *state)
{
    const struct sim_sweep *sweep = state->sweep;
    const bool is_cut_short = ending_signal != 0 || (!state->exhausted && !state->stopped);
    const char *why = ending_signal != 0 ? "the sweep was interrupted first" : "--time ended first";
    bool has_skipped = false;

    for (size_t i = 0; i < sweep->sources_count && is_cut_short; i++) {
        if (state->has_run[i])
            continue;
        has_skipped = true;
        (void)fprintf(stderr, "dfs-sim: %s was not run: %s\n", dfs_quote_text(sweep->sources[i].file).text, why);
        if (sweep->junit_file != NULL)
            sim_junit_skip(&state->junit, sweep->sources[i].file, why);
    }
    return has_skipped;
}

int sim_sweep_run(const struct sim_sweep *sweep)
{
    struct state state = {
        .sweep = sweep, .seed = sweep->first, .began = real_now(), .terminal = isatty(STDERR_FILENO) == 1};
    int code;

    DFS_ASSERT(sweep->sources_count > 0 && sweep->workers > 0 && sweep->workers <= SIM_WORKERS_MAX &&
               sweep->shards > 0);
    if (sweep->shard > sweep->last - sweep->first)
        state.exhausted = true;
    else
        state.seed += sweep->shard;
    catch_signals();
    if (!open_outputs(&state))
        return 7;
    if (sweep->mistakes_count > 0) {
        code = tell_mistakes(&state);
        if (sweep->json)
            summarise(&state);
        return close_outputs(&state) == 0 ? code : 7;
    }
    state.workers = dfs_alloc_zero_array(sweep->workers, sizeof *state.workers);
    state.has_run = dfs_alloc_zero_array(sweep->sources_count, sizeof *state.has_run);
    do {
        fill_workers(&state);
        progress(&state);
    } while (wait_workers(&state));
    clear_progress(&state);
    state.totals.seen[SIM_VACUOUS] |= tell_skipped(&state);
    dfs_free(state.has_run);
    dfs_free(state.workers);
    sim_causes_sort(&state.causes);
    summarise(&state);
    code = close_outputs(&state);
    sim_causes_close(&state.causes);
    sim_exemption_counts_close(&state.exemptions);
    if (ending_signal != 0) {
        (void)fflush(stdout);
        (void)signal(ending_signal, SIG_DFL);
        (void)raise(ending_signal);
    }
    if (state.error != 0)
        return state.error;
    if (code != 0)
        return code;
    code = exit_code(&state.totals);
    /* Few aimed seeds have both, and most clusters with mounts or gateways are those of aimed seeds. */
    const struct sim_variant *variant = &sweep->sources[0].variant;
    const bool is_aimed = variant->write_behind || variant->s3 || variant->trees || variant->mounts;
    const unsigned percent = is_aimed ? 5 : 15;
    const bool needs_repairs = is_swarm(sweep) && variant->with[0] == '\0';

    if (code == 0 && needs_repairs && state.totals.seeds_repaired * 100 < state.totals.seeds * percent) {
        (void)fprintf(stderr,
                      "dfs-sim: vacuous (too little was tested): only %" PRIu64 " of %" PRIu64
                      " seeds had an evicted data server and a completed repair, but at least %u%% must; try more "
                      "seeds\n",
                      state.totals.seeds_repaired, state.totals.seeds, percent);
        return sim_verdict_exit_code(SIM_VACUOUS);
    }
    return code == 0 && is_swarm(sweep) && !is_aimed ? judge_reboots(&state.totals) : code;
}
