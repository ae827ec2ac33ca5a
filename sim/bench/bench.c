#include "sim/bench/bench.h"

#include "core/base/assert.h"
#include "sim/bench/bench_bare.h"
#include "sim/run/run.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define MS(n) ((int64_t)(n) * 1000000)
#define S(n) ((int64_t)(n) * 1000000000)

/* Shared machines are noisy, so the best of this many runs counts. */
#define RUNS 3

/* Cases ------------------------------------------------------------------------------------------------------------------- */

struct bench_case {
    const char *name;
    const char *words;
    uint32_t data;
    uint32_t clients;
    int64_t rate;        /* operations a second; 0: idle */
    int64_t warm_ns;     /* time before the measurement, in which clients show their tokens and connections are made */
    int64_t duration_ns; /* measured time */
    int64_t keep_ns;     /* trash_keep: time between the removal of a version and that of its blocks */
};

/* With KEEP_SHORT, as many blocks are removed as are written. With the default of a day, the blocks of every PUT stay,
 * so a longer run measures a larger heap: the last case shows that. */
#define KEEP_SHORT S(1)
#define KEEP_DEFAULT S(24 * 3600)

static const struct bench_case cases[] = {
    {"load-5", "5 data servers, 4 KB files, PUT and GET", 5, 4, 2000, S(5), S(20), KEEP_SHORT},
    {"idle-5", "5 data servers, idle", 5, 1, 0, 0, S(3600), KEEP_SHORT},
    {"load-50", "50 data servers, 4 KB files, PUT and GET", 50, 4, 2000, S(5), S(20), KEEP_SHORT},
    {"load-500", "500 data servers, 4 KB files, PUT and GET", 500, 4, 2000, S(5), S(20), KEEP_SHORT},
    {"keep-5", "like the case load-5, but deleted files stay in the trash for a day", 5, 4, 2000, S(5), S(20),
     KEEP_DEFAULT},
};
#define CASES_COUNT (sizeof cases / sizeof cases[0])

struct result {
    double events_per_second;
    double simulated_per_second;
    uint64_t events;
    uint64_t hash;
    uint64_t puts;
    enum sim_verdict_kind verdict;
};

static void case_scenario(const struct bench_case *bench, struct sim_scenario *scenario)
{
    sim_scenario_init(scenario);
    (void)snprintf(scenario->name, sizeof scenario->name, "bench-%s", bench->name);
    scenario->duration_ns = bench->warm_ns + bench->duration_ns;
    scenario->cluster.data = bench->data;
    scenario->cluster.clients = bench->clients;
    scenario->cluster.settings.scrypt_n = 16;
    scenario->cluster.settings.token_lifetime_ns = S(24 * 3600);
    scenario->cluster.settings.trash_keep_ns = bench->keep_ns;
    if (bench->rate == 0)
        return;
    struct sim_work *mix = sim_scenario_work(scenario);

    mix->is_mix = true;
    mix->clients.count = 0;
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = bench->rate * 1000000;
    mix->paths = 1000;
    mix->size = (struct dfs_spread){.low = 4096, .high = 4096};
    memset(mix->weights, 0, sizeof mix->weights);
    mix->weights[SIM_OP_PUT] = 1;
    mix->weights[SIM_OP_GET] = 1;
}

/* Measures from the end of the warm-up until the cluster has finished its work. That leaves out the start of the
 * cluster, the first token that each server verifies (half a millisecond of cryptography each) and the audit. It counts
 * the processor time of this process, which has one thread, so other programs do not matter. */
struct stopwatch {
    const struct bench_case *bench;
    void (*attached)(struct sim_run *run, void *arg); /* adds another listener; NULL: none */
    void *arg;
    double begun;
    double ended;
    uint64_t events_begun;
    uint64_t events_ended;
};

static void is_warm(void *arg, struct sim_world *world)
{
    struct stopwatch *watch = arg;

    watch->events_begun = sim_world_counts(world)->events;
    watch->begun = sim_bench_seconds();
}

static void on_begun(struct sim_run *run, void *state)
{
    struct stopwatch *watch = state;

    sim_world_call(run->world, sim_world_now(run->world) + (dfs_duration_ns)watch->bench->warm_ns, is_warm, watch);
}

/* Called until all listeners agree that the cluster has finished. So the last call is the end of the work, before the
 * final checks. */
static bool on_rest(struct sim_run *run, void *state, char *why, size_t room)
{
    struct stopwatch *watch = state;

    if (room > 0)
        why[0] = '\0'; /* it never asks to wait */
    watch->ended = sim_bench_seconds();
    watch->events_ended = sim_world_counts(run->world)->events;
    return true;
}

static const struct sim_hooks watch_hooks = {.begun = on_begun, .at_rest = on_rest};

static void attach(struct sim_run *run, void *arg)
{
    struct stopwatch *watch = arg;

    sim_run_listen(run, "stopwatch", &watch_hooks, watch);
    if (watch->attached != NULL)
        watch->attached(run, watch->arg);
}

static struct result result_of(const struct sim_run *run, const struct bench_case *bench, const struct stopwatch *watch)
{
    const double took = watch->ended - watch->begun;
    const uint64_t events = watch->events_ended - watch->events_begun;

    return (struct result){.events_per_second = took > 0 ? (double)events / took : 0,
                           .simulated_per_second = took > 0 ? (double)bench->duration_ns / 1e9 / took : 0,
                           .events = events,
                           .hash = sim_world_hash(run->world),
                           .puts = run->ledger.put_acknowledged,
                           .verdict = run->verdict};
}

static struct result case_run(const struct bench_case *bench, bool checked, void (*attached)(struct sim_run *, void *),
                              void *arg)
{
    struct sim_scenario scenario;
    struct stopwatch watch = {.bench = bench, .attached = attached, .arg = arg};
    const struct sim_run_options options = {
        .seed = 1, .no_audit = true, .no_checkers = !checked, .attach = attach, .attach_arg = &watch};

    case_scenario(bench, &scenario);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    const struct result result = result_of(run, bench, &watch);

    sim_run_free(run);
    sim_scenario_close(&scenario);
    return result;
}

static struct result case_best(const struct bench_case *bench, bool checked)
{
    struct result best = case_run(bench, checked, NULL, NULL);

    for (int i = 1; i < RUNS; i++) {
        const struct result again = case_run(bench, checked, NULL, NULL);

        DFS_ASSERT(again.hash == best.hash || again.verdict != best.verdict);
        if (again.events_per_second > best.events_per_second)
            best = again;
    }
    return best;
}

/* In flight ---------------------------------------------------------------------------------------------------------------- */

/* Samples how many events are in flight, in a separate run that is not measured. */
#define SAMPLE_EVERY_NS (7 * DFS_MILLISECONDS)

struct samples {
    struct sim_run *run;
    uint64_t sum;
    uint64_t count;
};

static void take_sample(void *arg, struct sim_world *world)
{
    struct samples *samples = arg;

    samples->sum += sim_world_in_flight(world);
    samples->count++;
    if (!samples->run->over)
        sim_world_call(world, sim_world_now(world) + SAMPLE_EVERY_NS, take_sample, samples);
}

static void samples_begun(struct sim_run *run, void *state)
{
    struct samples *samples = state;

    samples->run = run;
    sim_world_call(run->world, sim_world_now(run->world) + SAMPLE_EVERY_NS, take_sample, samples);
}

static void samples_attach(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {.begun = samples_begun};

    sim_run_listen(run, "looks", &hooks, arg);
}

static size_t in_flight(const struct bench_case *bench)
{
    struct samples samples = {.count = 0};

    (void)case_run(bench, true, samples_attach, &samples);
    DFS_ASSERT(samples.count > 0);
    return (size_t)((samples.sum + samples.count / 2) / samples.count);
}

/* The bench ---------------------------------------------------------------------------------------------------------------- */

struct figures {
    struct result results[CASES_COUNT];
    bool ran[CASES_COUNT];
    struct result unchecked;
    size_t in_flight;
    double bare;
};

static json_t *case_json(const struct bench_case *bench, const struct result *result)
{
    char hash[32];

    (void)snprintf(hash, sizeof hash, "%016" PRIx64, result->hash);
    return json_pack("{s:s, s:s, s:f, s:f, s:I, s:I, s:s, s:s}", "name", bench->name, "words", bench->words,
                     "events_per_second", result->events_per_second, "simulated_seconds_per_second",
                     result->simulated_per_second, "events", (json_int_t)result->events, "puts_acknowledged",
                     (json_int_t)result->puts, "trace_hash", hash, "verdict", sim_verdict_name(result->verdict));
}

/* Returns how many times as much an event costs in this case as in the first. 0: not measured. */
static double growth(const struct figures *figures, size_t i)
{
    return figures->ran[0] && figures->ran[i] && figures->results[i].events_per_second > 0
               ? figures->results[0].events_per_second / figures->results[i].events_per_second
               : 0;
}

static void print_json(const struct figures *figures)
{
    json_t *list = json_array();
    json_t *all = json_pack("{s:s}", "clock", "process_cpu");

    for (size_t i = 0; i < CASES_COUNT; i++) {
        if (!figures->ran[i])
            continue;
        json_t *one = case_json(&cases[i], &figures->results[i]);

        if (cases[i].rate > 0 && figures->ran[0])
            (void)json_object_set_new(one, "event_cost_to_first", json_real(growth(figures, i)));
        (void)json_array_append_new(list, one);
    }
    if (figures->ran[0]) {
        json_t *first = json_pack("{s:f, s:f, s:f, s:I, s:f}", "events_per_second",
                                  figures->results[0].events_per_second, "bare_events_per_second", figures->bare,
                                  "ratio", figures->results[0].events_per_second / figures->bare, "in_flight",
                                  (json_int_t)figures->in_flight, "events_per_second_without_checkers",
                                  figures->unchecked.events_per_second);

        (void)json_object_update(all, first);
        json_decref(first);
    }
    (void)json_object_set_new(all, "cases", list);
    (void)json_dumpf(all, stdout, JSON_INDENT(1) | JSON_REAL_PRECISION(6));
    (void)putchar('\n');
    json_decref(all);
}

static void print_table(const struct figures *figures)
{
    (void)printf("%-12s %14s %16s %8s  %s\n", "case", "events/s", "simulated s/s", "per event", "what");
    for (size_t i = 0; i < CASES_COUNT; i++) {
        const struct result *result = &figures->results[i];
        char cost[16] = "";

        if (!figures->ran[i])
            continue;
        if (cases[i].rate > 0 && figures->ran[0])
            (void)snprintf(cost, sizeof cost, "x %.2f", growth(figures, i));
        (void)printf("%-12s %14.0f %16.1f %8s  %s%s\n", cases[i].name, result->events_per_second,
                     result->simulated_per_second, cost, cases[i].words,
                     result->verdict == SIM_PASS ? "" : " (did not pass)");
    }
    if (figures->ran[0]) {
        (void)printf("%-12s %14.0f %16s %8s  the first case, with the invariant checkers turned off\n", "unchecked-5",
                     figures->unchecked.events_per_second, "", "");
        (void)printf(
            "%-12s %14.0f %16s %8s  baseline for comparison: a minimal event loop with %zu pending events, each of "
            "which hashes and forwards 100 bytes\n",
            "bare loop", figures->bare, "", "", figures->in_flight);
        (void)printf("speed of the first case relative to the minimal event loop: %.3f\n",
                     figures->results[0].events_per_second / figures->bare);
    }
    (void)printf("times are CPU seconds of this process, which uses one core\n");
}

int sim_bench(const struct sim_bench_options *options)
{
    struct figures figures = {.in_flight = 0};
    int code = 0;

    for (size_t i = 0; i < CASES_COUNT; i++) {
        if (options->only != NULL && strcmp(options->only, cases[i].name) != 0)
            continue;
        figures.results[i] = case_best(&cases[i], true);
        figures.ran[i] = true;
        if (figures.results[i].verdict != SIM_PASS && code == 0)
            code = sim_verdict_exit_code(figures.results[i].verdict);
    }
    if (figures.ran[0]) {
        figures.unchecked = case_best(&cases[0], false);
        figures.in_flight = in_flight(&cases[0]);
        figures.bare = sim_bench_bare(figures.in_flight);
    }
    if (options->json)
        print_json(&figures);
    else
        print_table(&figures);
    return code;
}

const char *sim_bench_case_name(size_t index)
{
    return index < CASES_COUNT ? cases[index].name : NULL;
}
