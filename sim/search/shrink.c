#include "sim/search/shrink.h"

#include "core/base/mem.h"
#include "sim/search/output.h"
#include "sim/job/own_seed.h"
#include "sim/search/cpu_time.h"
#include "sim/search/plainer.h"
#include "sim/job/record.h"
#include "sim/report/causes.h"
#include "sim/report/report.h"
#include "sim/scenario/scenario_write.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* A candidate may have this many times the events of the failed run: it is smaller, but may wait longer. */
#define EVENTS_FACTOR 4
#define EVENTS_LEAST UINT64_C(1000000)

/* Limit of processor time for one candidate. A seed of the swarm needs a tenth of a second. */
#define CANDIDATE_SECONDS 20

/* Pairs are only tried with up to this many entries, which takes 780 runs. */
#define PAIRS_OF 40

/* A scenario with up to this many faults and operations is easy to read. */
#define GLANCE 6

struct trial {
    struct sim_source source;
    struct sim_job job;
    struct sim_child child;
    bool running;
    bool fails;
};

struct shrinking {
    struct sim_shrink *shrink;
    /* beside the output. The output is written at the end only, because it may be the scenario itself. */
    char record_file[PATH_MAX];
    struct sim_scenario best;
    bool record_kept;
    uint64_t events_max;
    dfs_duration_ns begun; /* sim_cpu_time */
};

static bool is_over(struct shrinking *s)
{
    s->shrink->out_of_time = s->shrink->out_of_time || sim_cpu_time() - s->begun >= s->shrink->time_ns;
    return s->shrink->out_of_time;
}

/* Scenarios ----------------------------------------------------------------------------------------------------------------- */

/* An empty list of a scenario is NULL. The copy is always a list, so that entries can be removed from it. */
static void *copy_list(const void *list, size_t count, size_t size)
{
    void *list_copy = dfs_alloc_zero_array(count + 1, size);

    if (count > 0)
        memcpy(list_copy, list, count * size);
    return list_copy;
}

static void copy(const struct sim_scenario *from, struct sim_scenario *to)
{
    *to = *from;
    sim_scenario_part_cluster(to);
    to->works = copy_list(from->works, from->works_count, sizeof *to->works);
    to->faults = copy_list(from->faults, from->faults_count, sizeof *to->faults);
    to->expects = copy_list(from->expects, from->expects_count, sizeof *to->expects);
}

/* Reads the file of a recorded run. Close *scenario if it returns true. */
static bool scenario_load(const struct shrinking *s, struct sim_scenario *scenario)
{
    struct sim_source source = {0};
    struct dfs_conf_error error;
    struct dfs_why why;

    if (sim_source_load(&source, s->record_file, &why) != DFS_OK)
        return false;
    const bool read = sim_source_read(&source, s->shrink->seed, scenario, &error) == DFS_OK;

    sim_source_close(&source);
    if (!read)
        sim_scenario_close(scenario);
    return read;
}

/* Removes `count` entries from `first` on. Faults come first in the count, then operations. */
static void leave_out(struct sim_scenario *scenario, size_t first, size_t count)
{
    size_t kept = 0;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (i < first || i >= first + count)
            scenario->faults[kept++] = scenario->faults[i];
    }
    const size_t offset = scenario->faults_count;

    scenario->faults_count = kept;
    kept = 0;
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (offset + i < first || offset + i >= first + count)
            scenario->works[kept++] = scenario->works[i];
    }
    scenario->works_count = kept;
}

/* Trials -------------------------------------------------------------------------------------------------------------------- */

static bool is_same(const struct sim_shrink *shrink, const json_t *outcome)
{
    const json_t *result = json_object_get(outcome, "result");
    const char *verdict = json_string_value(json_object_get(result, "verdict"));
    char way[SIM_SHRINK_WAY_BYTES];

    if (verdict == NULL || strcmp(verdict, shrink->verdict) != 0)
        return false;
    sim_cause_of(result, way, sizeof way);
    return strcmp(way, shrink->way) == 0;
}

static bool trial_start(struct shrinking *s, struct trial *trial, const struct sim_scenario *scenario)
{
    struct sim_scenario candidate = *scenario;

    sim_own_seed_put(&candidate, s->shrink->seed); /* so it may leave things unused, as the result may */
    char *text = sim_scenario_text(&candidate);

    *trial = (struct trial){.source = {.file = "shrink", .bytes = text, .count = strlen(text)}};
    trial->job = (struct sim_job){.source = &trial->source,
                                  .seed = s->shrink->seed,
                                  .events_max = s->events_max,
                                  .seconds_max = CANDIDATE_SECONDS};
    trial->running = sim_child_start(&trial->child, &trial->job);
    s->shrink->runs += trial->running;
    return trial->running;
}

static void trial_end(struct shrinking *s, struct trial *trial)
{
    if (trial->running) {
        while (!sim_child_read(&trial->child))
            ;
        json_t *outcome = sim_child_end(&trial->child);

        trial->fails = is_same(s->shrink, outcome);
        json_decref(outcome);
    }
    dfs_free(trial->source.bytes);
}

/* Tries the candidates from number `from` up to `count`, several at a time, and takes the first that fails in the same
 * way. Returns its number, or SIZE_MAX. `make` makes a candidate; false: there is none with this number. */
static size_t try_from(struct shrinking *s, size_t from, size_t count,
                       bool (*make)(struct sim_scenario *, size_t, size_t), size_t arg)
{
    struct trial trials[SIM_SHRINK_WORKERS_MAX];
    struct sim_scenario scenarios[SIM_SHRINK_WORKERS_MAX];

    for (size_t first = from; first < count && !is_over(s); first += s->shrink->workers) {
        size_t found = SIZE_MAX;
        size_t batch = count - first < s->shrink->workers ? count - first : s->shrink->workers;

        for (size_t i = 0; i < batch; i++) {
            copy(&s->best, &scenarios[i]);
            trials[i] = (struct trial){0};
            if (make(&scenarios[i], first + i, arg))
                (void)trial_start(s, &trials[i], &scenarios[i]);
        }
        for (size_t i = 0; i < batch; i++) {
            trial_end(s, &trials[i]);
            if (trials[i].fails && found == SIZE_MAX) {
                found = i;
                sim_scenario_close(&s->best);
                s->best = scenarios[i];
            } else {
                sim_scenario_close(&scenarios[i]);
            }
        }
        if (isatty(STDERR_FILENO))
            (void)fprintf(stderr, "\r%" PRIu64 " runs: %zu faults and %zu operations left ", s->shrink->runs,
                          s->best.faults_count, s->best.works_count);
        if (found != SIZE_MAX)
            return first + found;
    }
    return SIZE_MAX;
}

static size_t entries(const struct shrinking *s)
{
    return s->best.faults_count + s->best.works_count;
}

static bool make_without(struct sim_scenario *scenario, size_t number, size_t length)
{
    leave_out(scenario, number * length, length);
    return true;
}

static bool make_only(struct sim_scenario *scenario, size_t number, size_t length)
{
    const size_t all = scenario->faults_count + scenario->works_count;

    /* Remove the last part first, so that the numbers of the others stay valid. */
    if ((number + 1) * length < all)
        leave_out(scenario, (number + 1) * length, all);
    leave_out(scenario, 0, number * length);
    return true;
}

/* Removes faults and operations by ddmin. */
static bool fewer(struct shrinking *s)
{
    const size_t before = entries(s);
    size_t length = before / 2 > 0 ? before / 2 : 1;

    while (entries(s) > 0 && !is_over(s)) {
        const size_t parts = (entries(s) + length - 1) / length;

        if (parts <= 4 && length > 1 && try_from(s, 0, parts, make_only, length) != SIZE_MAX) {
            length = entries(s) / 2 > 0 ? entries(s) / 2 : 1;
            continue;
        }
        if (try_from(s, 0, parts, make_without, length) != SIZE_MAX)
            continue;
        if (length == 1)
            break;
        length = length / 2;
    }
    return entries(s) < before;
}

/* Removes two entries at once: each may matter only because of the other. Numbers count the pairs (i, j) with i < j. */
static bool make_without_two(struct sim_scenario *scenario, size_t number, size_t all)
{
    size_t i = 0;

    while (number >= all - 1 - i) {
        number -= all - 1 - i;
        i++;
    }
    leave_out(scenario, i + 1 + number, 1);
    leave_out(scenario, i, 1);
    return true;
}

static bool fewer_by_two(struct shrinking *s)
{
    const size_t before = entries(s);
    size_t all;

    while ((all = entries(s)) >= 2 && all <= PAIRS_OF &&
           try_from(s, 0, all * (all - 1) / 2, make_without_two, all) != SIZE_MAX)
        ;
    return entries(s) < before;
}

/* Simplifying --------------------------------------------------------------------------------------------------------------- */

static bool is_changed(const char *before, const struct sim_scenario *scenario)
{
    char *text = sim_scenario_text(scenario);
    const bool changed = strcmp(before, text) != 0;

    dfs_free(text);
    return changed;
}

/* A step that changes nothing in the file does not count. */
static bool make_plainer(struct sim_scenario *scenario, size_t number, size_t kind)
{
    char *before = sim_scenario_text(scenario);
    const bool changed = sim_plainer_step(scenario, kind, number) && is_changed(before, scenario);

    dfs_free(before);
    return changed;
}

/* Tries every number of every kind of step, as long as it helps. */
static bool plainer(struct shrinking *s)
{
    bool changed = false;

    for (size_t kind = 0; kind < sim_plainer_kinds(); kind++) {
        size_t number = 0;

        while ((number = try_from(s, number, sim_plainer_numbers(&s->best, kind), make_plainer, kind)) != SIZE_MAX)
            changed = true;
    }
    return changed;
}

/* Losses -------------------------------------------------------------------------------------------------------------------- */

static bool is_lossy(const struct sim_scenario *scenario)
{
    const struct sim_network *network = &scenario->network;

    return network->loss_ppb > 0 || network->duplicate_ppb > 0 || network->reorder_ppb > 0;
}

static bool take_if_it_fails(struct shrinking *s, struct sim_scenario *scenario)
{
    struct trial trial = {0};

    if (trial_start(s, &trial, scenario))
        trial_end(s, &trial);
    if (trial.fails) {
        sim_scenario_close(&s->best);
        s->best = *scenario;
    }
    return trial.fails;
}

/* Turns off the network's losses, and removes the fault that did so. It is the first fault. */
static void lossless(struct sim_scenario *scenario)
{
    scenario->network.loss_ppb = scenario->network.duplicate_ppb = scenario->network.reorder_ppb = 0;
    leave_out(scenario, 0, 1);
}

/* Records a run of the best scenario so far. Close *recorded if it returns true. */
static bool record_best(struct shrinking *s, unsigned detail, struct sim_scenario *recorded)
{
    char *text = sim_scenario_text(&s->best);
    const struct sim_source best = {.file = "shrink", .bytes = text, .count = strlen(text)};
    const struct sim_job job = {.source = &best,
                                .seed = s->shrink->seed,
                                .events_max = s->events_max,
                                .seconds_max = CANDIDATE_SECONDS,
                                .record_file = s->record_file,
                                .record_detail = detail};

    s->shrink->runs++;
    json_decref(sim_job_run(&job));
    dfs_free(text);
    return scenario_load(s, recorded);
}

/* Records the run with every loss as a fault, and takes the result if it still fails. First it tries without the
 * network's own losses, then with those before time 0. */
static bool losses_as_faults(struct shrinking *s)
{
    struct sim_scenario recorded, without;
    bool taken = false;

    if (!record_best(s, SIM_RECORD_NETWORK, &recorded))
        return false;
    if (is_lossy(&recorded) && recorded.faults_count > 0) {
        copy(&recorded, &without);
        lossless(&without);
        taken = take_if_it_fails(s, &without);
        if (!taken)
            sim_scenario_close(&without);
        if (!taken && take_if_it_fails(s, &recorded))
            return true;
    }
    sim_scenario_close(&recorded);
    return taken;
}

static void least(struct shrinking *s)
{
    bool less;

    (void)fewer(s);
    do {
        less = plainer(s);
        less = fewer(s) || less;
        less = less || fewer_by_two(s);
    } while (less && !is_over(s));
}

/* Replaces the network's losses by the single ones that matter, if the result is short enough to read. */
static void least_losses(struct shrinking *s)
{
    struct sim_scenario before;

    if (!is_lossy(&s->best) || is_over(s))
        return;
    copy(&s->best, &before);
    const size_t count = entries(s);

    if (losses_as_faults(s))
        least(s);
    if (entries(s) > count && entries(s) > GLANCE) {
        sim_scenario_close(&s->best);
        s->best = before;
    } else {
        sim_scenario_close(&before);
    }
}

/* The run ------------------------------------------------------------------------------------------------------------------- */

/* Runs the scenario once as it is, and records it. */
static enum dfs_status record(struct shrinking *s, struct dfs_why *why)
{
    struct sim_shrink *shrink = s->shrink;
    struct sim_job job = {.source = shrink->source, .seed = shrink->seed, .record_file = s->record_file};

    /* otherwise an older file could be taken for the record of a run that leaves none */
    sim_output_clear(s->record_file);
    json_t *outcome = sim_job_run(&job);
    const json_t *result = json_object_get(outcome, "result");
    const char *verdict = json_string_value(json_object_get(result, "verdict"));
    const char *error = json_string_value(json_object_get(outcome, "error"));
    enum dfs_status status = DFS_OK;

    if (verdict == NULL) {
        status = json_integer_value(json_object_get(outcome, "exit")) == 2 ? DFS_BAD_CONFIG : DFS_IO;
        dfs_why_set(why, "%s", error != NULL ? error : strerror(errno));
    } else if (strcmp(verdict, "pass") == 0) {
        status = DFS_NOT_FOUND;
        dfs_why_set(why, "%s --seed %" PRIu64 " ends with \"%s\": there is no failure to shrink", shrink->source->file,
                    shrink->seed, verdict);
    } else {
        (void)snprintf(shrink->verdict, sizeof shrink->verdict, "%s", verdict);
        sim_cause_of(result, shrink->way, sizeof shrink->way);
        s->events_max = (uint64_t)json_integer_value(json_object_get(result, "events")) * EVENTS_FACTOR;
        if (s->events_max < EVENTS_LEAST)
            s->events_max = EVENTS_LEAST;
    }
    json_decref(outcome);
    return status;
}

enum section { FAULTS, WORKLOAD, OPERATOR, GATEWAYS, TREES, EXERCISES, SCRIPT, SECTIONS };

static bool make_without_section(struct sim_scenario *scenario, size_t section, size_t unused)
{
    char *before = sim_scenario_text(scenario);

    (void)unused;
    if (section == FAULTS)
        scenario->faults_count = 0;
    else if (section == WORKLOAD)
        scenario->works_count = 0;
    else if (section == OPERATOR)
        scenario->admin = (struct sim_operator_words){0};
    else if (section == GATEWAYS)
        scenario->s3.gateways = 0;
    else if (section == TREES)
        scenario->trees.runs = 0;
    else if (section == EXERCISES)
        scenario->cluster.mount.exercise = scenario->cluster.mount.bursts = 0;
    else
        scenario->script[0] = '\0';
    const bool changed = is_changed(before, scenario);

    dfs_free(before);
    return changed;
}

/* Takes the scenario as it was drawn or written, unless it has `random` faults, which only a recording can write. */
static bool take_source(struct shrinking *s)
{
    struct sim_scenario source;
    struct dfs_conf_error error;
    bool is_writable = sim_source_read(s->shrink->source, s->shrink->seed, &source, &error) == DFS_OK;

    for (size_t i = 0; i < source.faults_count; i++)
        is_writable &= source.faults[i].kind != SIM_FAULT_RANDOM;
    if (is_writable && take_if_it_fails(s, &source))
        return true;
    sim_scenario_close(&source);
    return false;
}

/* Removes whole sections, faults and mixes. Then turns the mixes into single operations, if these still fail. */
static void coarsely(struct shrinking *s)
{
    struct sim_scenario recorded;

    for (size_t section = 0; section != SIZE_MAX;)
        section = try_from(s, section, SECTIONS, make_without_section, 0);
    (void)fewer(s);
    if (record_best(s, 0, &recorded) && !take_if_it_fails(s, &recorded))
        sim_scenario_close(&recorded);
}

static enum dfs_status begin(struct shrinking *s, struct dfs_why *why)
{
    struct trial trial = {0};

    if (!scenario_load(s, &s->best)) {
        dfs_why_set(why, "cannot read %s, the scenario recorded from the run; the run ended with: %s", s->record_file,
                    s->shrink->way);
        return DFS_IO;
    }
    s->shrink->faults_before = s->best.faults_count;
    s->shrink->works_before = s->best.works_count;
    if (take_source(s))
        return DFS_OK;
    if (trial_start(s, &trial, &s->best))
        trial_end(s, &trial);
    if (!trial.fails) {
        dfs_why_set(why, "%s, the scenario recorded from the run, does not reproduce the failure; the file was kept",
                    s->record_file);
        s->record_kept = true;
        return DFS_NOT_FOUND;
    }
    return DFS_OK;
}

static enum dfs_status write_least(struct shrinking *s, struct dfs_why *why)
{
    (void)snprintf(s->best.description, sizeof s->best.description, "Shrunk from %.150s: %s%s%.200s.",
                   s->shrink->source->file, s->shrink->verdict, s->shrink->way[0] != '\0' ? ": " : "", s->shrink->way);
    sim_own_seed_put(&s->best, s->shrink->seed);
    char *text = sim_scenario_text(&s->best);
    FILE *file = fopen(s->shrink->output, "w");
    bool written = file != NULL && fputs(text, file) >= 0;

    if (file != NULL && fclose(file) != 0)
        written = false;
    dfs_free(text);
    if (!written)
        dfs_why_set(why, "cannot write %s: %s", s->shrink->output, strerror(errno));
    return written ? DFS_OK : DFS_IO;
}

enum dfs_status sim_shrink_run(struct sim_shrink *shrink, struct dfs_why *ret_why)
{
    struct shrinking s = {.shrink = shrink};
    const int length = snprintf(s.record_file, sizeof s.record_file, "%s.record", shrink->output);

    if (!sim_output_is_plain(shrink->output) || length >= (int)sizeof s.record_file) {
        dfs_why_set(ret_why, "cannot write %.200s: not a regular file", shrink->output);
        return DFS_IO;
    }
    sim_scenario_init(&s.best);
    s.begun = sim_cpu_time();
    enum dfs_status status = record(&s, ret_why);

    if (status == DFS_OK)
        status = begin(&s, ret_why);
    if (status == DFS_OK) {
        coarsely(&s);
        least(&s);
        least_losses(&s);
        shrink->faults_after = s.best.faults_count;
        shrink->works_after = s.best.works_count;
        if (isatty(STDERR_FILENO))
            (void)fputc('\n', stderr);
        status = write_least(&s, ret_why);
    }
    if (!s.record_kept)
        sim_output_clear(s.record_file);
    sim_scenario_close(&s.best);
    return status;
}
