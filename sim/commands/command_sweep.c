/* `dfs-sim sweep` runs scenarios or the swarm with many seeds, in several processes at a time. */
#include "sim/commands/commands.h"
#include "sim/job/own_seed.h"
#include "sim/search/sweep.h"

#include "core/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct sweep_options {
    struct sim_sweep sweep;
    bool seeds_given;
    struct sim_variant variant;
    uint64_t timeout_ns;
};

/* Reads "I/N". */
static bool shard_of(const char *text, uint64_t *ret_shard, uint64_t *ret_shards)
{
    char left[32];
    const char *slash = strchr(text, '/');

    if (slash == NULL || (size_t)(slash - text) >= sizeof left)
        return false;
    memcpy(left, text, (size_t)(slash - text));
    left[slash - text] = '\0';
    if (!sim_number_read(left, INT64_MAX, ret_shard) || !sim_number_read(slash + 1, INT64_MAX, ret_shards) ||
        *ret_shards == 0 || *ret_shard > *ret_shards)
        return false;
    *ret_shard %= *ret_shards; /* job arrays count from 0 or from 1 */
    return true;
}

static bool read_seeds(void *base, const char *text, struct dfs_why *ret_why)
{
    struct sim_sweep *sweep = &((struct sweep_options *)base)->sweep;

    sweep->own_seeds = strcmp(text, "own") == 0;
    if (sweep->own_seeds || sim_seeds_read(text, &sweep->first, &sweep->last))
        return true;
    dfs_why_set(ret_why,
                "invalid seed range \"%s\": expected A..B with A <= B, such as 1..100; seeds are from 0 to %" PRId64,
                dfs_quote_text(text).text, INT64_MAX);
    return false;
}

static bool read_shard(void *base, const char *text, struct dfs_why *ret_why)
{
    struct sim_sweep *sweep = &((struct sweep_options *)base)->sweep;

    if (shard_of(text, &sweep->shard, &sweep->shards))
        return true;
    dfs_why_set(ret_why, "invalid shard \"%s\": expected I/N with I <= N, such as 1/8", dfs_quote_text(text).text);
    return false;
}

#define AT(member) offsetof(struct sweep_options, sweep.member)

static const struct sim_option options[] = {
    {.name = "seeds",
     .argument = "A..B",
     .type = SIM_OPTION_CUSTOM,
     .read = read_seeds,
     .seen = SIM_OPTION_SEEN_AT(struct sweep_options, seeds_given),
     .help = "the range of seeds to run; a single number runs only that seed;\n"
             "\"A..\" starts at A and continues until --time expires;\n"
             "\"own\" runs each file with the seed that `run --record` or `shrink` wrote\n"
             "into its \"description\""},
    SIM_OPTIONS_OF_VARIANT(offsetof(struct sweep_options, variant)),
    SIM_OPTION_JOBS(AT(workers), SIM_WORKERS_MAX),
    SIM_OPTION_TIME(AT(time_ns), 0, "60s", "start no more seeds"),
    SIM_OPTION_TIMEOUT(offsetof(struct sweep_options, timeout_ns)),
    {.name = "first", .type = SIM_OPTION_FLAG, .offset = AT(stop_at_first), .help = "stop at the first failure"},
    {.name = "shard",
     .argument = "I/N",
     .type = SIM_OPTION_CUSTOM,
     .read = read_shard,
     .help = "divide the seeds into N parts, for example for N hosts, and run only part I;\n"
             "number the parts either from 1 to N or from 0 to N-1"},
    SIM_OPTION_JSON(AT(json), "print one line of JSON for each failing seed, followed by a summary"),
    {.name = "junit",
     .argument = "FILE",
     .type = SIM_OPTION_OUTPUT,
     .offset = AT(junit_file),
     .help = "write a JUnit XML report to FILE;\n"
             "if GITHUB_ACTIONS is \"true\", up to ten failures are also printed as annotations"},
    SIM_OPTION_FILE("coverage", AT(coverage_file),
                    "write the state transitions that were covered to FILE, one JSON object per line"),
};

/* What one seed draws another may not, so a file is read with this many. */
#define READ_SEEDS 16

/* Loads a file and looks for mistakes in it. */
static enum dfs_status source_read(const struct sim_sweep *sweep, struct sim_source *source, const char *file,
                                   const struct sweep_options *wanted, struct dfs_conf_error *ret_error)
{
    const uint64_t more = sweep->last - sweep->first < READ_SEEDS ? sweep->last - sweep->first : READ_SEEDS - 1;
    uint64_t first = sweep->first;
    struct dfs_why why;
    enum dfs_status status = sim_source_load(source, file, &why);

    source->variant = wanted->variant;
    *ret_error = (struct dfs_conf_error){.status = status};
    if (status != DFS_OK) {
        (void)snprintf(ret_error->text, sizeof ret_error->text, "%s", why.text);
        return status;
    }
    if (sweep->own_seeds && !sim_own_seed(source, &first)) {
        (void)snprintf(ret_error->text, sizeof ret_error->text,
                       "%s has no seed. The option \"--seeds own\" reads it from the end of the \"description\"; "
                       "append, for example, \"Seed 1.\"",
                       file);
        return ret_error->status = DFS_BAD_CONFIG;
    }
    for (uint64_t seed = first; seed <= first + (sweep->own_seeds ? 0 : more) && status == DFS_OK; seed++) {
        struct sim_scenario scenario;

        status = sim_source_read(source, seed, &scenario, ret_error);
        sim_scenario_close(&scenario);
    }
    return ret_error->status = status;
}

static int command_sweep(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct sweep_options wanted = {
        .sweep = {.program = program, .shards = 1, .workers = sim_command_workers(SIM_WORKERS_MAX)}};
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (!wanted.seeds_given)
        return sim_usage_error("sweep requires --seeds A..B");
    if (wanted.sweep.last == INT64_MAX && wanted.sweep.time_ns == 0)
        return sim_usage_error("an open-ended --seeds range requires --time");
    if (wanted.sweep.own_seeds && (argc == first || wanted.sweep.shards > 1))
        return sim_usage_error("\"--seeds own\" requires a SCENARIO and cannot be combined with --shard");
    const size_t given = (size_t)(sim_command_skip_schemas(first, argc, argv) - first);
    struct sim_source *sources = dfs_alloc_zero_array(given + 1, sizeof *sources);

    struct sim_mistake *mistakes = dfs_alloc_zero_array(given + 1, sizeof *mistakes);

    wanted.sweep.mistakes = mistakes;
    for (size_t i = 0; i < given; i++) {
        struct sim_mistake *mistake = &mistakes[wanted.sweep.mistakes_count];

        mistake->file = argv[first + (int)i];
        wanted.sweep.mistakes_count +=
            source_read(&wanted.sweep, &sources[i], mistake->file, &wanted, &mistake->error) != DFS_OK;
    }
    if (given == 0)
        sources[0] = (struct sim_source){.file = "swarm", .variant = wanted.variant};
    wanted.sweep.seconds_max = sim_command_seconds(wanted.timeout_ns);
    wanted.sweep.sources = sources;
    wanted.sweep.sources_count = given > 0 ? given : 1;
    const int code = sim_sweep_run(&wanted.sweep);

    for (size_t i = 0; i < given; i++)
        sim_source_close(&sources[i]);
    dfs_free(sources);
    dfs_free(mistakes);
    return code;
}

const struct sim_command sim_command_sweep = {
    .name = "sweep",
    .line =
        "sweep [SCENARIO...] --seeds A..B [--metadata N] [--recommended] [--features] [--private] [--sealed] [--write-behind] "
        "[--s3] [--trees] [--mounts] [--packs] [--erasure] [--with TEXT] [-j N] [--time 60s] [--first] [--shard I/N] [--json] [--junit FILE]",
    .run = command_sweep,
    SIM_OPTIONS(options),
    .before = "dfs-sim sweep [SCENARIO...] --seeds A..B [options]\n\n"
              "Run every scenario with every seed from A to B inclusive. Without a "
              "scenario, run the swarm, in which each seed\n"
              "generates a different cluster, workload, network and set of faults. "
              "Seeds that fail for the same reason are reported\n"
              "once, with their count and a command that reproduces one of "
              "them. If any file is invalid, nothing runs.\n",
    .after = "The exit code is that of the worst run. From worst to best: 6 aborted, 5 nondeterministic, 1 failed,\n"
             "4 no progress, 3 vacuous, 0 passed (see dfs-sim run --help). A sweep without a scenario also exits\n"
             "with 3 if it tested too little: fewer than 15% of its runs had a data server failure and a\n"
             "completed repair (5% with --write-behind, --s3, --trees or --mounts; none with --with).\n",
};
