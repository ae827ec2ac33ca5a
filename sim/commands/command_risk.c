/* `dfs-sim risk` estimates the chance that a cluster loses data in a year, or compares two clusters. */
#include "sim/commands/risk_options.h"
#include "sim/risk/report.h"

#define EXIT_USAGE 2
#define EXIT_ABORTED 6

static const struct sim_option options[] = {
    SIM_RISK_OPTIONS,
    SIM_OPTION_FILE("html", SIM_RISK_AT(html), "write a report with a plot to FILE"),
    SIM_OPTION_JSON(SIM_RISK_AT(json), "print a JSON object instead of the text"),
};

static int estimate(const char *file, struct sim_scenario *scenario, struct sim_risk_report *report)
{
    struct sim_risk_estimate *result = &report->estimates[report->count++];
    struct dfs_why why;
    const enum dfs_status status = sim_risk_estimate(scenario, report->options, result, &why);

    /* Two variants of one cluster often have the same "name". */
    result->name = dfs_quote_text(file);
    if (status == DFS_OK)
        return 0;
    (void)fprintf(stderr, "dfs-sim: %s: %s\n", file, why.text);
    return status == DFS_BAD_CONFIG ? EXIT_USAGE : EXIT_ABORTED;
}

static int report_write(const struct sim_risk_wanted *wanted, const struct sim_risk_report *report)
{
    if (wanted->json)
        sim_risk_json_print(sim_risk_json(report));
    else
        sim_risk_print(stdout, report);
    if (wanted->html == NULL)
        return 0;
    FILE *page = fopen(wanted->html, "w");

    if (page != NULL)
        sim_risk_page(page, report);
    return sim_risk_page_close(page, wanted->html);
}

static int command_risk(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct sim_risk_wanted wanted = sim_risk_wanted_default();
    struct sim_risk_report report = {.options = &wanted.risk};
    struct sim_scenario scenarios[2];
    int first = 0;
    int read = 0;
    int code = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    (void)program;
    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (argc - first < 1 || argc - first > 2)
        return sim_usage_error("risk requires one scenario, or two to compare");
    sim_risk_wanted_finish(&wanted);
    for (; read < argc - first && code == 0; read++)
        code = sim_risk_cluster_read(argv[first + read], wanted.risk.seed, &scenarios[read], NULL);
    for (int i = 0; i < read; i++) {
        code = code != 0 ? code : estimate(argv[first + i], &scenarios[i], &report);
        sim_scenario_close(&scenarios[i]);
    }
    return code != 0 ? code : report_write(&wanted, &report);
}

const struct sim_command sim_command_risk = {
    .name = "risk",
    .line = "risk SCENARIO [OTHER] [--disk-failures 2%] [--html FILE] [--json]",
    .run = command_risk,
    SIM_OPTIONS(options),
    .before = "dfs-sim risk SCENARIO          estimate the chance that a cluster loses data in a year\n"
              "dfs-sim risk SCENARIO OTHER    compare two clusters\n",
    .after = "SCENARIO describes the cluster. Its key \"holds\" sets the amount of stored data, which can be of any\n"
             "size. The scenario's workload, faults and expectations are ignored. The chance is the total of three\n"
             "causes: overlapping failures, unreadable sectors during a repair, and the loss of the metadata.\n",
};
