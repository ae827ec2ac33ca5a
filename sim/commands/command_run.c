/* `dfs-sim run` runs a scenario once, simulated or with real daemons, and prints a report. */
#include "sim/commands/command_why.h"
#include "sim/commands/commands.h"
#include "sim/job/job.h"
#include "sim/job/own_seed.h"
#include "sim/real/real.h"
#include "sim/search/recording.h"
#include "sim/report/report.h"
#include "sim/search/shell_word.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct run_options {
    bool json;
    bool twice;
    bool real;
    bool why;
    bool why_options; /* an option was given that only --why uses */
    bool seed_given;
    uint32_t suffixes;
    struct sim_variant variant;
    uint64_t time_ns;
    uint64_t timeout_ns;
    struct sim_job job;
};

/* Runs the same again. If the result differs, the verdict of the first run becomes "nondeterministic". */
static bool run_again(const struct sim_job *job, json_t *outcome)
{
    const struct sim_job again = {
        .source = job->source, .seed = job->seed, .seconds_max = job->seconds_max, .progress = job->progress};
    json_t *second = sim_job_run(&again);

    if (second == NULL)
        return false;
    sim_job_compare(outcome, second);
    json_decref(second);
    return true;
}

static int run_job(const struct run_options *options, const char *program)
{
    const struct sim_job *job = &options->job;
    struct sim_recording recording = {.end = SIM_RECORDING_NONE};
    json_t *outcome = job->record_file != NULL ? sim_recording_run(job, &recording) : sim_job_run(job);
    char repeat[SIM_REPEAT_BYTES];
    char changes[SIM_SOURCE_WORDS_BYTES];

    sim_source_words(job->source, changes);
    if (outcome != NULL)
        sim_recording_print(stderr, &recording, job->record_file);
    sim_recording_close(&recording);

    if (outcome == NULL || (options->twice && json_object_get(outcome, "error") == NULL && !run_again(job, outcome))) {
        json_decref(outcome);
        return sim_world_error("%s", strerror(errno));
    }
    json_t *result = json_object_get(outcome, "result");

    if (result == NULL) {
        const int code = (int)json_integer_value(json_object_get(outcome, "exit"));

        (void)fprintf(stderr, "dfs-sim: %s\n", json_string_value(json_object_get(outcome, "error")));
        json_decref(outcome);
        return code;
    }
    (void)snprintf(repeat, sizeof repeat, "%s run %s --seed %" PRIu64 "%s", sim_shell_word(program).text,
                   sim_shell_word(job->source->file).text, job->seed, changes);
    if (options->json) {
        (void)json_dumpf(result, stdout, JSON_INDENT(2));
        (void)putchar('\n');
    } else {
        sim_report_run(stdout, result, repeat);
    }
    const int code = sim_verdict_exit_code(sim_result_verdict(result));

    json_decref(outcome);
    return code;
}

/* Runs the scenario with real daemons. Ranges in it get their values from the seed, as in a simulated run. */
static int run_real(const struct run_options *options, const char *program)
{
    struct sim_scenario scenario;
    struct dfs_conf_error error;
    struct dfs_why why;
    char self[4096];
    char repeat[SIM_REPEAT_BYTES];
    char changes[SIM_SOURCE_WORDS_BYTES];
    int code = 2;
    const ssize_t count = readlink("/proc/self/exe", self, sizeof self - 1);

    if (count <= 0)
        return sim_world_error("%s", strerror(errno));
    self[count] = '\0';
    if (sim_source_read(options->job.source, options->job.seed, &scenario, &error) != DFS_OK) {
        (void)fprintf(stderr, "dfs-sim: %s\n", error.text);
        sim_scenario_close(&scenario);
        return 2;
    }
    json_t *result = sim_real_run(&scenario, options->job.seed, self, &why, &code);

    sim_scenario_close(&scenario);
    if (result == NULL) {
        (void)fprintf(stderr, "dfs-sim: %s: %s\n", options->job.source->file, why.text);
        return code;
    }
    sim_source_words(options->job.source, changes);
    (void)snprintf(repeat, sizeof repeat, "%s run %s --seed %" PRIu64 "%s --real", sim_shell_word(program).text,
                   sim_shell_word(options->job.source->file).text, options->job.seed, changes);
    if (options->json) {
        (void)json_dumpf(result, stdout, JSON_INDENT(2));
        (void)putchar('\n');
    } else {
        sim_report_run(stdout, result, repeat);
    }
    code = sim_verdict_exit_code(sim_result_verdict(result));
    json_decref(result);
    return code;
}

static int run_why(const struct run_options *options)
{
    const struct sim_why_options why = {.source = options->job.source,
                                        .seed = options->job.seed,
                                        .suffixes = options->suffixes,
                                        .shows_progress = isatty(STDERR_FILENO) == 1,
                                        .time_ns = options->time_ns};

    return sim_command_why(&why, options->json);
}

static bool writes_files(const struct sim_job *job)
{
    return job->trace_file != NULL || job->html_file != NULL || job->pcap_file != NULL || job->perfetto_file != NULL ||
           job->history_file != NULL || job->record_file != NULL;
}

#define AT(member) offsetof(struct run_options, member)

static const struct sim_option options[] = {
    SIM_OPTION_OWN_SEED(AT(job.seed), SIM_OPTION_SEEN_AT(struct run_options, seed_given)),
    SIM_OPTIONS_OF_VARIANT(offsetof(struct run_options, variant)),
    SIM_OPTION_JSON(AT(json), "print the result as a JSON object"),
    SIM_OPTION_TRACE(AT(job.trace_file), ""),
    SIM_OPTION_HTML(AT(job.html_file), ""),
    SIM_OPTION_FILE("pcap", AT(job.pcap_file),
                    "write all delivered and lost messages to FILE for Wireshark (pcapng; see dfs-sim dissector)"),
    SIM_OPTION_FILE("perfetto", AT(job.perfetto_file),
                    "write a trace of hosts, operations, messages and disks to FILE for ui.perfetto.dev"),
    SIM_OPTION_FILE("history", AT(job.history_file),
                    "write the history of client operations to FILE in Jepsen's EDN format"),
    SIM_OPTION_FILE(
        "record", AT(job.record_file),
        "save the run to FILE as a scenario that lists every operation, fault and lost or delayed message,\n"
        "and verify that this scenario reproduces the run"),
    {.name = "twice",
     .type = SIM_OPTION_FLAG,
     .offset = AT(twice),
     .help = "run twice and check that both runs are identical"},
    {.name = "why",
     .type = SIM_OPTION_FLAG,
     .offset = AT(why),
     .help = "for a failed run, find the event after which it fails regardless of later random choices;\n"
             "can be combined only with --seed, --json, --suffixes and --time"},
    {.name = "suffixes",
     .argument = "N",
     .type = SIM_OPTION_NUMBER_32,
     .offset = AT(suffixes),
     .seen = SIM_OPTION_SEEN_AT(struct run_options, why_options),
     .min = 1,
     .max = SIM_WHY_SUFFIXES_MAX,
     .help = "with --why: the number of reruns, each with different random numbers, that start at each candidate "
             "event (default 16)"},
    SIM_OPTION_CPU_TIME(AT(time_ns), SIM_OPTION_SEEN_AT(struct run_options, why_options), "300s",
                        "stop --why and print the findings so far"),
    SIM_OPTION_TIMEOUT(AT(timeout_ns)),
    {.name = "real",
     .type = SIM_OPTION_FLAG,
     .offset = AT(real),
     .help = "run against real daemons on this host. Supported faults: "
             "crash (SIGKILL), pause (SIGSTOP), restart,\n"
             "leave, partition, drop, drain, undrain, and start_on with an empty directory;\n"
             "faults cannot use \"on\", \"in_turn\" or \"config\""},
};

/* Refuses options that cannot be combined. Returns 0 or an exit code. */
static int check_options(const struct run_options *run)
{
    const bool more = run->twice || writes_files(&run->job);

    if (run->why && (run->real || more))
        return sim_usage_error("--why can be combined only with --seed, --json, --suffixes and --time");
    if (run->why_options && !run->why)
        return sim_usage_error("--suffixes and --time require --why");
    if (run->timeout_ns > 0 && (run->real || run->why))
        return sim_usage_error("--timeout cannot be combined with --real or --why; use --time to limit --why");
    if (run->real && more)
        return sim_usage_error(
            "--real can be combined only with --seed and --json, because real runs have no reproducible trace");
    return 0;
}

static int command_run(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct sim_source source = {0};
    struct run_options run = {.suffixes = SIM_WHY_SUFFIXES_DEFAULT,
                              .time_ns = SIM_WHY_TIME_DEFAULT_NS,
                              .job = {.source = &source, .seed = 1}};
    struct dfs_why why;
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &run, &first);

    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (argc - first != 1)
        return sim_usage_error("run requires exactly one SCENARIO; see dfs-sim run --help");
    int code = check_options(&run);

    if (code != 0)
        return code;
    if (sim_source_load(&source, argv[first], &why) != DFS_OK)
        return sim_world_error("%s", why.text);
    source.variant = run.variant;
    run.job.seconds_max = sim_command_seconds(run.timeout_ns);
    run.job.progress = isatty(STDERR_FILENO) == 1;
    if (!run.seed_given)
        (void)sim_own_seed(&source, &run.job.seed);
    code = run.why ? run_why(&run) : run.real ? run_real(&run, program) : run_job(&run, program);
    sim_source_close(&source);
    return code;
}

const struct sim_command sim_command_run = {
    .name = "run",
    .line =
        "run SCENARIO [--seed N] [--metadata N] [--recommended] [--features] [--private] [--sealed] [--write-behind] [--s3] "
        "[--trees] [--mounts] [--packs] [--erasure] [--with TEXT] [--json] [--trace FILE] [--html FILE] [--pcap FILE] [--perfetto FILE] "
        "[--twice] [--history FILE] [--record FILE] [--real] [--why]",
    .run = command_run,
    SIM_OPTIONS(options),
    .before = "dfs-sim run SCENARIO [options]         run a scenario file "
              "(or \"swarm\") once and print the result\n",
    .after = "Exit codes:\n"
             "  0  The run passed.\n"
             "  1  A checker or an expectation failed.\n"
             "  2  The command line or the scenario is invalid.\n"
             "  3  The run was vacuous: it did not test what the scenario describes, for example because a fault\n"
             "     had no effect or every PUT failed.\n"
             "  4  The cluster made no progress after the faults.\n"
             "  5  Two runs of the same seed differed.\n"
             "  6  A simulated server or client aborted.\n"
             "  7  dfs-sim could not read an input file or write an output file.\n",
};
