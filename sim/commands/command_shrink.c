/* `dfs-sim shrink` makes the smallest scenario that still fails in the same way. */
#include "sim/commands/commands.h"
#include "sim/job/own_seed.h"
#include "sim/search/shrink.h"

#include <inttypes.h>
#include <stdio.h>

#define TIME_DEFAULT_NS (100 * DFS_SECONDS)

struct shrink_options {
    struct sim_shrink shrink;
    bool seed_given;
    struct sim_variant variant;
};

#define AT(member) offsetof(struct shrink_options, shrink.member)

static const struct sim_option options[] = {
    SIM_OPTION_OWN_SEED(AT(seed), SIM_OPTION_SEEN_AT(struct shrink_options, seed_given)),
    SIM_OPTIONS_OF_VARIANT(offsetof(struct shrink_options, variant)),
    {.name = "output",
     .letter = 'o',
     .argument = "FILE",
     .type = SIM_OPTION_TEXT, /* may be the input */
     .offset = AT(output),
     .help = "write the minimized scenario and its seed to FILE"},
    SIM_OPTION_JOBS(AT(workers), SIM_SHRINK_WORKERS_MAX),
    SIM_OPTION_CPU_TIME(AT(time_ns), 0, "100s", "stop and write the smallest scenario found so far"),
};

static int command_shrink(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct sim_source source = {0};
    struct dfs_why why;
    struct shrink_options wanted = {.shrink = {.source = &source,
                                               .seed = 1,
                                               .workers = sim_command_workers(SIM_SHRINK_WORKERS_MAX),
                                               .time_ns = TIME_DEFAULT_NS}};
    struct sim_shrink *shrink = &wanted.shrink;
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    (void)program;
    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (argc - first != 1)
        return sim_usage_error("shrink requires exactly one SCENARIO; see dfs-sim shrink --help");
    if (shrink->output == NULL)
        return sim_usage_error("shrink requires -o FILE for the minimized scenario");
    if (sim_source_load(&source, argv[first], &why) != DFS_OK)
        return sim_world_error("%s", why.text);
    source.variant = wanted.variant;
    if (!wanted.seed_given)
        (void)sim_own_seed(&source, &shrink->seed);
    const enum dfs_status status = sim_shrink_run(shrink, &why);

    sim_source_close(&source);
    if (status != DFS_OK)
        return status == DFS_IO ? sim_world_error("%s", why.text) : sim_usage_error("%s", why.text);
    (void)printf("%s%s%s\nreduced %zu faults and %zu operations to %zu faults and %zu operations in %" PRIu64
                 " runs%s\n"
                 "dfs-sim run %s --seed %" PRIu64 "\n",
                 shrink->verdict, shrink->way[0] != '\0' ? ": " : "", shrink->way, shrink->faults_before,
                 shrink->works_before, shrink->faults_after, shrink->works_after, shrink->runs,
                 shrink->out_of_time ? "; time limit reached" : "", shrink->output, shrink->seed);
    return 0;
}

const struct sim_command sim_command_shrink = {
    .name = "shrink",
    .line = "shrink SCENARIO --seed N -o SMALLER [--metadata N] [--recommended] [--features] [--private] [--sealed] "
            "[--write-behind] [--s3] [--trees] [--mounts] [--packs] [--erasure] [--with TEXT] [-j N] [--time 100s]",
    .run = command_shrink,
    SIM_OPTIONS(options),
    .before = "dfs-sim shrink SCENARIO --seed N -o SMALLER [options]    minimize a failing scenario\n\n"
              "SCENARIO is a file or \"swarm\". The command "
              "removes or reduces whole sections, faults, operations, hosts,\n"
              "replicas, settings, sizes and times for as long as the scenario fails with the "
              "same verdict and the same checker, expectation\n"
              "or assertion. Keep SMALLER as a regression test, and run it "
              "with `dfs-sim sweep SMALLER --seeds own`.\n",
    .after = "Exit codes: 0 the minimized scenario was written; 2 usage error, invalid scenario, or the scenario\n"
             "does not fail with this seed; 7 a file could not be read or written.\n",
};
