#include "sim/job/job.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/run/coverage.h"
#include "sim/report/html.h"
#include "sim/report/history.h"
#include "sim/report/pcap.h"
#include "sim/report/perfetto.h"
#include "sim/report/progress.h"
#include "sim/job/crash.h"
#include "sim/job/heap.h"
#include "sim/job/process.h"
#include "sim/job/record.h"
#include "sim/scenario/marks.h"
#include "sim/swarm/swarm.h"
#include "sim/report/trace_file.h"
#include "sim/report/report.h"
#include "sim/scenario/scenario_write.h"
#include "sim/world/memo.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

/* Sources ------------------------------------------------------------------------------------------------------------------ */

enum dfs_status sim_source_load(struct sim_source *source, const char *file, struct dfs_why *ret_why)
{
    *source = (struct sim_source){.file = file};
    if (strcmp(file, "swarm") == 0 && access(file, F_OK) != 0)
        return DFS_OK;
    return sim_file_load(file, &source->bytes, &source->count, ret_why);
}

void sim_source_close(struct sim_source *source)
{
    dfs_free(source->bytes);
    *source = (struct sim_source){0};
}

void sim_source_words(const struct sim_source *source, char words[SIM_SOURCE_WORDS_BYTES])
{
    const struct sim_variant *variant = &source->variant;
    const struct {
        bool is_given;
        const char *option;
    } flags[] = {{variant->recommended, " --recommended"},
                 {variant->features, " --features"},
                 {variant->is_private, " --private"},
                 {variant->sealed, " --sealed"},
                 {variant->write_behind, " --write-behind"},
                 {variant->s3, " --s3"},
                 {variant->trees, " --trees"},
                 {variant->mounts, " --mounts"},
                 {variant->packs, " --packs"},
                 {variant->erasure, " --erasure"},
                 {variant->with[0] != '\0', " --with "}};

    words[0] = '\0';
    if (variant->metadata > 0)
        (void)snprintf(words, SIM_SOURCE_WORDS_BYTES, " --metadata %u", variant->metadata);
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (flags[i].is_given)
            strncat(words, flags[i].option, SIM_SOURCE_WORDS_BYTES - 1 - strlen(words));
    }
    strncat(words, variant->with, SIM_SOURCE_WORDS_BYTES - 1 - strlen(words));
}

/* Names a scenario after its file: "sim/scenarios/crash-one-node.json" gives "crash-one-node". */
static void name_after(const char *file, char name[SIM_NAME_BYTES])
{
    const char *slash = strrchr(file, '/');
    const char *stem = slash != NULL ? slash + 1 : file;
    const char *dot = strrchr(stem, '.');
    const size_t count = dot != NULL && dot != stem ? (size_t)(dot - stem) : strlen(stem);

    dfs_quote_into(name, SIM_NAME_BYTES, stem, count);
}

static bool has_wanted(const struct sim_variant *variant, const struct sim_scenario *scenario)
{
    const struct {
        bool is_wanted;
        bool is_present;
    } traits[] = {{variant->recommended, sim_scenario_is_default(scenario)},
                  {variant->features, !sim_scenario_is_migrated(scenario)},
                  {variant->s3, scenario->s3.gateways > 0},
                  {variant->trees, scenario->trees.runs > 0},
                  {variant->packs, sim_scenario_has_packs(scenario)},
                  {variant->erasure, sim_scenario_may_code(scenario)},
                  {variant->mounts || variant->write_behind || variant->s3, sim_scenario_mounts(scenario) > 0}};

    for (size_t i = 0; i < sizeof traits / sizeof traits[0]; i++) {
        if (traits[i].is_wanted && !traits[i].is_present)
            return false;
    }
    return true;
}

static bool has_text(const struct sim_scenario *scenario, const char *wanted)
{
    char *text = sim_scenario_text(scenario);
    const bool has = strstr(text, wanted) != NULL;

    dfs_free(text);
    return has;
}

static bool is_wanted(const struct sim_variant *variant, uint64_t seed)
{
    struct sim_scenario words;

    sim_swarm_words(seed, variant->metadata, &words);
    const bool has = has_wanted(variant, &words) && (variant->with[0] == '\0' || has_text(&words, variant->with));

    sim_scenario_close(&words);
    return has;
}

/* The rarest incident is in one seed of 250, and is then missed once in 500 million searches. */
#define DRAWS_MAX 5000

static enum dfs_status swarm_read(const struct sim_variant *variant, uint64_t seed, struct sim_scenario *ret_scenario,
                                  struct dfs_conf_error *ret_error)
{
    for (uint64_t i = 0; i < DRAWS_MAX; i++) {
        const uint64_t drawn = seed + (i << 40);

        if (!is_wanted(variant, drawn))
            continue;
        sim_swarm_draw(drawn, variant->metadata, ret_scenario);
        if (variant->is_private) {
            ret_scenario->cluster.settings.mount_mode = DFS_MOUNT_PRIVATE;
            ret_scenario->cluster.mount.posix = 0;
        }
        if (drawn != seed)
            sim_swarm_name(seed, ret_scenario);
        return DFS_OK;
    }
    sim_scenario_init(ret_scenario);
    *ret_error = (struct dfs_conf_error){.status = DFS_BAD_CONFIG};
    (void)snprintf(ret_error->text, sizeof ret_error->text,
                   "none of %d scenarios of the swarm has all that the options require; remove one, or check the "
                   "spelling after --with",
                   DRAWS_MAX);
    return DFS_BAD_CONFIG;
}

static enum dfs_status source_read(const struct sim_source *source, uint64_t seed, struct sim_scenario *ret_scenario,
                                   struct dfs_conf_error *ret_error)
{
    if (source->bytes == NULL)
        return swarm_read(&source->variant, seed, ret_scenario, ret_error);
    const struct sim_overrides overrides = {.metadata = source->variant.metadata,
                                            .recommended = source->variant.recommended,
                                            .is_private = source->variant.is_private};
    const enum dfs_status status =
        sim_scenario_read_with(ret_scenario, source->file, source->bytes, source->count, seed, overrides, ret_error);

    if (source->count >= sizeof SIM_RECORDING_MAGIC &&
        memcmp(source->bytes, SIM_RECORDING_MAGIC, sizeof SIM_RECORDING_MAGIC - 1) == 0)
        (void)snprintf(ret_error->text, sizeof ret_error->text, "%s is a recording, not a scenario; use dfs-sim replay",
                       source->file);
    if (status == DFS_OK && ret_scenario->name[0] == '\0')
        name_after(source->file, ret_scenario->name);
    return status;
}

enum dfs_status sim_source_read(const struct sim_source *source, uint64_t seed, struct sim_scenario *ret_scenario,
                                struct dfs_conf_error *ret_error)
{
    const enum dfs_status status = source_read(source, seed, ret_scenario, ret_error);

    if (source->variant.write_behind)
        ret_scenario->cluster.mount.write_behind = true;
    if (source->variant.sealed)
        ret_scenario->cluster.settings.data_transport = DFS_SETTING_DATA_TRANSPORT_SEALED;
    return status;
}

/* In the child ---------------------------------------------------------------------------------------------------------------- */

/* Files that are written during the run. */
enum stream { STREAM_TRACE, STREAM_PCAP, STREAM_PERFETTO, STREAM_HISTORY, STREAM_COUNT };

struct attachments {
    const struct sim_job *job;
    struct sim_run *run;         /* while it runs */
    FILE *streams[STREAM_COUNT]; /* NULL: not wanted */
    struct sim_trace_file *trace;
    struct sim_html *html;
    struct sim_pcap *pcap;
    struct sim_perfetto *perfetto;
    struct sim_history *history;
    struct sim_record *record;
};

static struct attachments *at_work; /* set if the run is recorded; global, because write_last has no argument */

/* Writes the record of a run that ends here, in the middle of a step. */
static void write_last(void)
{
    struct attachments *attachments = at_work;

    at_work = NULL; /* prevents a second try if this fails too */
    if (attachments != NULL && attachments->record != NULL)
        (void)sim_record_write(attachments->record, attachments->run, attachments->job->record_file);
}

static void attach(struct sim_run *run, void *arg)
{
    struct attachments *attachments = arg;

    attachments->run = run;
    sim_crash_follow(run);
    if (attachments->job->extension != NULL)
        attachments->job->extension->attach(run, attachments->job->extension->driver.arg);
    if (attachments->job->progress)
        sim_progress_attach(run);
    if (attachments->streams[STREAM_TRACE] != NULL)
        attachments->trace = sim_trace_file_new(run, attachments->streams[STREAM_TRACE]);
    if (attachments->job->html_file != NULL)
        attachments->html = sim_html_attach(run);
    if (attachments->streams[STREAM_PCAP] != NULL)
        attachments->pcap = sim_pcap_attach(run, attachments->streams[STREAM_PCAP]);
    if (attachments->streams[STREAM_PERFETTO] != NULL)
        attachments->perfetto = sim_perfetto_attach(run, attachments->streams[STREAM_PERFETTO]);
    if (attachments->streams[STREAM_HISTORY] != NULL)
        attachments->history = sim_history_attach(run, attachments->streams[STREAM_HISTORY]);
    if (attachments->job->record_file != NULL) {
        attachments->record = sim_record_attach(run, attachments->job->record_detail);
        at_work = attachments;
    }
}

static json_t *failure(int exit_code, const char *words)
{
    json_t *text = json_string(words);
    char quoted[sizeof(struct dfs_conf_error)];

    dfs_quote_into(quoted, sizeof quoted, words, strlen(words)); /* JSON holds only UTF-8 */
    return json_pack("{s:o, s:i}", "error", text != NULL ? text : json_string(quoted), "exit", exit_code);
}

static json_t *cannot_write(const char *file)
{
    struct dfs_why why;

    dfs_why_set(&why, "cannot write %s: %s", dfs_quote_text(file).text, strerror(errno));
    return failure(7, why.text);
}

static json_t *run_scenario(const struct sim_job *job, const struct sim_scenario *scenario,
                            struct attachments *attachments)
{
    const struct sim_run_options options = {.seed = job->seed,
                                            .coverage = job->coverage,
                                            .events_max = job->events_max,
                                            .attach = attach,
                                            .attach_arg = attachments};

    sim_heap_begin();
    struct sim_run *run = sim_run_new_at(scenario, &options, job->extension != NULL ? job->extension->wall : 0);
    json_t *outcome;

    sim_run_drive(run, job->extension != NULL ? &job->extension->driver : NULL);
    at_work = NULL;
    for (unsigned mark = 0; mark < SIM_MARK_COUNT && run->coverage != NULL; mark++) {
        if (run->marks[mark] > 0)
            sim_coverage_add(run->coverage, SIM_COVERAGE_MARKS, SIM_COVERAGE_NO_STATE, sim_mark_name(mark),
                             SIM_COVERAGE_NO_STATE, run->marks[mark]);
    }
    outcome = json_pack("{s:o, s:o}", "result", sim_run_json(run), "coverage",
                        run->coverage != NULL ? sim_coverage_json(run->coverage) : json_null());
    if (job->html_file != NULL && !sim_html_write(attachments->html, run, job->html_file)) {
        json_decref(outcome);
        outcome = cannot_write(job->html_file);
    }
    if (job->record_file != NULL && !sim_record_write(attachments->record, run, job->record_file)) {
        json_decref(outcome);
        outcome = cannot_write(job->record_file);
    }
    const bool has_passed = run->verdict == SIM_PASS;

    sim_crash_follow(NULL);
    sim_run_free(run);
    if (job->extension != NULL)
        job->extension->finish(outcome, job->extension->driver.arg);
    sim_record_free(attachments->record);
    sim_trace_file_free(attachments->trace);
    sim_html_free(attachments->html);
    sim_pcap_free(attachments->pcap);
    sim_perfetto_free(attachments->perfetto);
    sim_history_free(attachments->history);
    sim_heap_end(has_passed); /* an abort would hide the violations */
    return outcome;
}

/* Opens all files that are wanted. Returns the name of the first that cannot be opened; NULL: all are open. */
static const char *streams_open(FILE *streams[STREAM_COUNT], const char *const files[STREAM_COUNT])
{
    for (size_t i = 0; i < STREAM_COUNT; i++) {
        if (files[i] == NULL)
            continue;
        streams[i] = fopen(files[i], "w");
        if (streams[i] == NULL)
            return files[i];
    }
    return NULL;
}

/* Closes all files. Returns the name of the last that could not be written completely; NULL: all were. */
static const char *streams_close(FILE *streams[STREAM_COUNT], const char *const files[STREAM_COUNT])
{
    const char *bad = NULL;

    for (size_t i = 0; i < STREAM_COUNT; i++) {
        if (streams[i] == NULL)
            continue;
        const bool failed = ferror(streams[i]) != 0;

        if (fclose(streams[i]) != 0 || failed)
            bad = files[i];
    }
    return bad;
}

static json_t *job_do(const struct sim_job *job)
{
    const char *const files[STREAM_COUNT] = {[STREAM_TRACE] = job->trace_file,
                                             [STREAM_PCAP] = job->pcap_file,
                                             [STREAM_PERFETTO] = job->perfetto_file,
                                             [STREAM_HISTORY] = job->history_file};
    struct sim_scenario scenario;
    struct dfs_conf_error error;
    struct dfs_why why;
    struct attachments attachments = {.job = job};

    if (sim_source_read(job->source, job->seed, &scenario, &error) != DFS_OK) {
        sim_scenario_close(&scenario);
        return failure(2, error.text);
    }
    if (job->extension != NULL && !job->extension->prepare(&scenario, job->extension->driver.arg, &why)) {
        sim_scenario_close(&scenario);
        return failure(2, why.text);
    }
    const char *bad = streams_open(attachments.streams, files);
    json_t *outcome = bad != NULL ? cannot_write(bad) : run_scenario(job, &scenario, &attachments);

    bad = streams_close(attachments.streams, files);
    if (bad != NULL) {
        json_decref(outcome);
        outcome = cannot_write(bad);
    }
    sim_scenario_close(&scenario);
    return outcome;
}

static int write_all(const char *bytes, size_t count, void *fd)
{
    while (count > 0) {
        const ssize_t part = write(*(const int *)fd, bytes, count);

        if (part < 0 && errno == EINTR)
            continue;
        if (part <= 0)
            return -1;
        bytes += part;
        count -= (size_t)part;
    }
    return 0;
}

static int child_main(void *arg, int fd)
{
    const struct sim_child *child = arg;
    const struct sim_job *job = child->job;

    sim_crash_watch(child->crash, write_last);
    const struct itimerval limit = {.it_value.tv_sec = job->seconds_max};

    (void)setitimer(ITIMER_PROF, &limit, NULL); /* 0: no limit */
    json_t *outcome = job_do(job);
    const int failed = json_dump_callback(outcome, write_all, &fd, JSON_COMPACT | JSON_ENCODE_ANY);

    json_decref(outcome);
    (void)fflush(NULL);
    exit(failed == 0 ? 0 : 7); /* not _exit, because leak and coverage tools write their results in exit */
}

/* In the parent ----------------------------------------------------------------------------------------------------------------- */

bool sim_child_start(struct sim_child *child, const struct sim_job *job)
{
    *child = (struct sim_child){.job = job, .fd = -1};
    child->crash = mmap(NULL, sizeof *child->crash, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (child->crash == MAP_FAILED)
        return false;
    sim_memo_load_algorithms();
    child->pid = sim_process_start(child_main, child, &child->fd);
    if (child->pid < 0)
        (void)munmap(child->crash, sizeof *child->crash);
    return child->pid > 0;
}

bool sim_child_read(struct sim_child *child)
{
    char bytes[16384];
    const ssize_t count = read(child->fd, bytes, sizeof bytes);

    if (count < 0 && errno == EINTR)
        return false;
    if (count <= 0)
        return true;
    dfs_conf_text_add(&child->said, "%.*s", (int)count, bytes);
    return false;
}

/* Makes the result of a run whose process ended before it could write one. */
static json_t *aborted(const struct sim_child *child, int status)
{
    char reason[sizeof child->crash->assertion + 64];
    struct sim_scenario scenario;
    struct dfs_conf_error error;
    const char *name =
        sim_source_read(child->job->source, child->job->seed, &scenario, &error) == DFS_OK ? scenario.name : "?";

    if (child->crash->assertion[0] != '\0')
        (void)snprintf(reason, sizeof reason, "%s", child->crash->assertion);
    else if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF)
        (void)snprintf(reason, sizeof reason, "the run was killed after %u s of CPU time", child->job->seconds_max);
    else if (WIFSIGNALED(status))
        (void)snprintf(reason, sizeof reason, "the run was terminated by signal %d (%s)", WTERMSIG(status),
                       strsignal(WTERMSIG(status)));
    else
        (void)snprintf(reason, sizeof reason, "the run exited with code %d and no result", WEXITSTATUS(status));
    json_t *result =
        json_pack("{s:s, s:I, s:s, s:s, s:n, s:i, s:i, s:i, s:[], s:[], s:{}, s:[], s:{s:i, s:i, s:n}, s:{}}",
                  "scenario", name, "seed", (json_int_t)child->job->seed, "verdict", sim_verdict_name(SIM_ABORTED),
                  "reason", reason, "trace_hash", "virtual_ms", 0, "events", 0, "messages", 0, "violations",
                  "expectations", "operations", "evictions", "repairs", "copies", 0, "bytes", 0, "last_at_ms", "stats");
    json_t *crash = sim_crash_json(child->crash);

    if (crash != NULL)
        (void)json_object_set_new(result, "crash", crash);
    sim_scenario_close(&scenario);
    return json_pack("{s:o, s:n}", "result", result, "coverage");
}

json_t *sim_child_end(struct sim_child *child)
{
    json_t *outcome = NULL;
    int status = 0;

    (void)sim_process_wait(child->pid, &status);
    (void)close(child->fd);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0 && child->said.count > 0)
        outcome = json_loadb(child->said.bytes, child->said.count, 0, NULL);
    if (outcome == NULL)
        outcome = aborted(child, status);
    dfs_conf_text_close(&child->said);
    (void)munmap(child->crash, sizeof *child->crash);
    if (child->job->progress)
        sim_progress_clear();
    return outcome;
}

json_t *sim_job_run(const struct sim_job *job)
{
    struct sim_child child;

    if (!sim_child_start(&child, job))
        return NULL;
    while (!sim_child_read(&child))
        ;
    return sim_child_end(&child);
}

static const char *hash_of(const json_t *outcome)
{
    const char *hash = json_string_value(json_object_get(json_object_get(outcome, "result"), "trace_hash"));

    return hash != NULL ? hash : "";
}

void sim_job_compare(json_t *outcome, const json_t *second)
{
    json_t *result = json_object_get(outcome, "result");
    char words[128];

    if (strcmp(hash_of(outcome), hash_of(second)) == 0)
        return;
    (void)snprintf(words, sizeof words, "two runs with the same seed differed; the second has trace hash %s",
                   hash_of(second));
    (void)json_object_set_new(result, "verdict", json_string(sim_verdict_name(SIM_NONDETERMINISTIC)));
    (void)json_object_set_new(result, "reason", json_string(words));
}
