/* `dfs-sim check` reads scenarios and reports errors in them. It runs nothing. */
#include "sim/commands/commands.h"
#include "sim/job/job.h"
#include "sim/scenario/roles.h"
#include "sim/search/shell_word.h"

#include <stdio.h>

#define EXIT_USAGE 2

/* The file is read with this many seeds, because ranges in it give other values with each. */
#define CHECK_SEEDS 16

/* The earliest time at which the fault can reach its last host. */
static double last_start_ns(const struct sim_scenario *scenario, const struct sim_fault *fault)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    const struct sim_roles roles = sim_roles_assumed(sim_metas_count(counts), 0);
    struct sim_host_refs refs = fault->hosts;
    struct sim_host_set hosts = {{0}};

    if (!fault->in_turn_seen)
        return (double)fault->at_ns;
    (void)sim_roles_resolve(&roles, &refs);
    sim_host_refs_expand(&refs, counts, &hosts);
    return (double)fault->at_ns +
           ((double)sim_host_set_count(&hosts) - 1) * ((double)fault->for_ns + (double)fault->in_turn_ns);
}

/* Warns of times with which no run can pass. Returns whether there are any. */
static bool warn_of_times(const char *file, const struct sim_scenario *scenario)
{
    const double duration = (double)scenario->duration_ns;
    double last = -1;
    bool has_warned = false;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];

        if (fault->triggered || fault->kind == SIM_FAULT_RANDOM)
            continue;
        const double start = last_start_ns(scenario, fault);
        const bool may_end_early = fault->count > 0 || fault->nth > 0;
        const double end = start + (may_end_early ? 0 : (double)fault->for_ns);

        if (start <= duration) {
            last = end > last ? end : last;
        } else if (!fault->is_again) {
            (void)printf("%s:%u: warning: %s before %.3f s, but \"duration\" is %.3f s\n", file, fault->line,
                         fault->in_turn_seen ? "\"in_turn\" cannot reach the last host" : "the fault does not start",
                         start / 1e9, duration / 1e9);
            has_warned = true;
        }
    }
    last = last < duration ? last : duration;
    for (size_t i = 0; i < scenario->expects_count; i++) {
        const struct sim_expect *expect = &scenario->expects[i];

        if (expect->kind != SIM_EXPECT_REPLICATED || (double)expect->by_ns > last)
            continue;
        (void)printf(
            "%s:%u: warning: \"replicated\" is checked only after the last fault; choose a \"by\" later than %.3f s\n",
            file, expect->line, last / 1e9);
        has_warned = true;
    }
    return has_warned;
}

static bool is_valid_for_risk(const struct sim_source *source, uint64_t seed)
{
    struct sim_scenario scenario;
    struct dfs_conf_error error;
    const enum dfs_status status =
        sim_scenario_read_large(&scenario, source->file, source->bytes, source->count, seed, &error);

    sim_scenario_close(&scenario);
    return status == DFS_OK;
}

static int check_file(const char *file)
{
    struct sim_source source;
    struct dfs_why why;
    struct dfs_conf_error error;
    enum dfs_status status = sim_source_load(&source, file, &why);
    bool has_warned = false;
    bool is_for_risk = false;

    if (status != DFS_OK)
        return sim_world_error("%s", why.text);
    for (uint64_t seed = 1; seed <= CHECK_SEEDS && status == DFS_OK; seed++) {
        struct sim_scenario scenario;

        status = sim_source_read(&source, seed, &scenario, &error);
        is_for_risk = status != DFS_OK && is_valid_for_risk(&source, seed);
        if (status == DFS_OK && source.bytes != NULL && !has_warned)
            has_warned = warn_of_times(sim_printable(file).text, &scenario);
        if (status == DFS_OK && seed == CHECK_SEEDS)
            (void)printf("%s: %s: %zu workload %s, %zu fault%s, %zu expectation%s\n", sim_printable(file).text,
                         scenario.name, scenario.works_count, scenario.works_count == 1 ? "entry" : "entries",
                         scenario.faults_count, scenario.faults_count == 1 ? "" : "s", scenario.expects_count,
                         scenario.expects_count == 1 ? "" : "s");
        sim_scenario_close(&scenario);
    }
    sim_source_close(&source);
    if (status == DFS_OK)
        return 0;
    (void)fprintf(stderr, "%s\n", error.text);
    if (is_for_risk)
        (void)fprintf(stderr, "%s: too large to run, but valid for `dfs-sim risk`\n", sim_printable(file).text);
    return EXIT_USAGE;
}

static int command_check(const struct sim_command *command, const char *program, int argc, char **argv)
{
    int worst = 0;
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, NULL, &first);

    (void)program;
    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (first == argc)
        return sim_usage_error("check requires at least one SCENARIO");
    argc = sim_command_skip_schemas(first, argc, argv);
    for (int i = first; i < argc; i++) {
        const int code = check_file(argv[i]);

        worst = worst == EXIT_USAGE ? worst : code != 0 ? code : worst;
    }
    return worst;
}

const struct sim_command sim_command_check = {
    .name = "check",
    .line = "check SCENARIO...",
    .run = command_check,
    .before = "dfs-sim check SCENARIO...    validate scenario files without running them\n",
    .after = "Times with which no run can pass produce a warning, which does not change the exit code.\n",
};
