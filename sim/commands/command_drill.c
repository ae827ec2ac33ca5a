/* `dfs-sim drill` rehearses failures and operations on a copy of a cluster. */
#include "core/base/mem.h"
#include "sim/commands/risk_options.h"
#include "sim/drill/report.h"
#include "sim/report/progress.h"

#include <string.h>
#include <unistd.h>

#define EXIT_FAIL 1
#define EXIT_USAGE 2
#define EXIT_NOT_JUDGED 3

#define RESTART_MAX_NS (3600 * DFS_SECONDS)

struct drill_options {
    struct sim_risk_wanted common;
    uint64_t restart_ns;
    uint64_t max_outage_ns;
    uint32_t skipped;
};

#define DRILL_NAMES "disk, host, zone, leader, drain or restart"

static bool read_skip(void *base, const char *text, struct dfs_why *ret_why)
{
    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++) {
        if (strcmp(text, sim_drill_name(kind)) == 0) {
            ((struct drill_options *)base)->skipped |= 1u << kind;
            return true;
        }
    }
    dfs_why_set(ret_why, "unknown drill \"%s\": expected " DRILL_NAMES, dfs_quote_text(text).text);
    return false;
}

static const struct sim_option options[] = {
    SIM_OPTION_FILE("html", SIM_RISK_AT(html), "write the report as a page to FILE"),
    SIM_OPTION_JSON(SIM_RISK_AT(json), "print a JSON object instead of the text"),
    {.name = "restart",
     .argument = "10s",
     .type = SIM_OPTION_DURATION,
     .offset = offsetof(struct drill_options, restart_ns),
     .seen = SIM_RISK_SEEN(restart),
     .help = "how long a server is down when it restarts"},
    {.name = "skip",
     .argument = "DRILL",
     .type = SIM_OPTION_CUSTOM,
     .read = read_skip,
     .help = "leave out this drill: " DRILL_NAMES ";\ncan be repeated"},
    {.name = "max-outage",
     .argument = "DURATION",
     .type = SIM_OPTION_DURATION,
     .offset = offsetof(struct drill_options, max_outage_ns),
     .min = 1,
     .help = "fail a drill whose read or write outage is longer (default: no limit)"},
    SIM_RISK_OPTIONS,
};

/* Progress --------------------------------------------------------------------------------------------------------- */

/* The drills, and then the risk. */
#define STAGES (SIM_DRILL_KINDS + 1)

static struct {
    char stage[64];
    bool is_terminal;
    const char *what;
    int percent;
} shown;

/* A terminal gets one line that changes, and a log one line for each stage. */
static void show_stage(int stage, const char *title)
{
    (void)snprintf(shown.stage, sizeof shown.stage, "[%d/%d] %s", stage + 1, STAGES, title);
    shown.is_terminal = isatty(STDERR_FILENO) == 1;
    (void)fprintf(stderr, shown.is_terminal ? "\r\033[K%s" : "%s\n", shown.stage);
}

static void show_progress(const char *what, double done)
{
    const int percent = (int)(100 * done);

    if (shown.is_terminal && (what != shown.what || percent != shown.percent))
        (void)fprintf(stderr, "\r\033[K%s: %s, %d%%", shown.stage, what, percent);
    shown.what = what;
    shown.percent = percent;
}

/* The command ------------------------------------------------------------------------------------------------------ */

static void estimate_risk(struct sim_drill_report *report)
{
    struct sim_scenario *scenario = dfs_alloc(sizeof *scenario);

    sim_drill_scenario_copy(report->plan->real, scenario);
    if (sim_risk_estimate(scenario, report->risk.options, &report->risk.estimates[0], &report->risk_why) == DFS_OK)
        report->risk.count = 1;
    report->risk.estimates[0].name = report->file;
    sim_scenario_close(scenario);
    dfs_free(scenario);
}

static int rehearse(const struct sim_risk_wanted *wanted, struct sim_drill_report *report)
{
    /* A wrong path should not cost the time of all drills. */
    FILE *page = wanted->html != NULL ? fopen(wanted->html, "w") : NULL;

    if (wanted->html != NULL && page == NULL)
        return sim_risk_page_close(page, wanted->html);
    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++) {
        show_stage((int)kind, sim_drill_title(kind));
        sim_drill_run(report->plan, kind, &report->results[kind]);
    }
    show_stage(SIM_DRILL_KINDS, "estimate the yearly risk");
    estimate_risk(report);
    sim_progress_clear();
    if (wanted->json)
        sim_risk_json_print(sim_drill_json(report));
    else
        sim_drill_print(stdout, report);
    if (page != NULL)
        sim_drill_page(page, report);
    const int code = page != NULL ? sim_risk_page_close(page, wanted->html) : 0;
    const enum sim_drill_verdict verdict = sim_drill_report_verdict(report);

    if (code != 0 || verdict == SIM_DRILL_PASS)
        return code;
    return verdict == SIM_DRILL_FAIL ? EXIT_FAIL : EXIT_NOT_JUDGED;
}

static int drill(const struct drill_options *wanted, const char *file, struct sim_scenario *scenario,
                 const struct dfs_json_doc *doc)
{
    const struct sim_risk_options *risk = &wanted->common.risk;
    const struct sim_drill_options drill_options = {.seed = risk->seed,
                                                    .sample_blocks = risk->sample_blocks,
                                                    .restart_ns = wanted->restart_ns,
                                                    .max_outage_ns = wanted->max_outage_ns,
                                                    .skipped = wanted->skipped,
                                                    .progress = show_progress};
    struct sim_drill_plan plan;
    struct sim_drill_report report = {.file = dfs_quote_text(file), .plan = &plan, .risk.options = risk};
    struct dfs_why why;
    int code = EXIT_USAGE;

    sim_figures_complete(scenario);
    sim_figures_list(scenario, doc, &drill_options, risk, &wanted->common.given, &report.figures);
    if (sim_drill_plan_open(&plan, scenario, &drill_options, &why))
        code = rehearse(&wanted->common, &report);
    else
        (void)fprintf(stderr, "dfs-sim: %s: %s\n", file, why.text);
    sim_drill_plan_close(&plan);
    return code;
}

static int command_drill(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct drill_options wanted = {.common = sim_risk_wanted_default(), .restart_ns = SIM_DRILL_RESTART_DEFAULT_NS};
    struct sim_scenario scenario;
    struct dfs_json_doc *doc = NULL;
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    (void)program;
    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (argc - first != 1)
        return sim_usage_error("drill requires one scenario; write it with: dfs cluster scenario > cluster.json");
    if (wanted.restart_ns > RESTART_MAX_NS)
        return sim_usage_error("--restart: must be at most 1h");
    if (wanted.skipped == (1u << SIM_DRILL_KINDS) - 1)
        return sim_usage_error("--skip: no drill is left; for the yearly risk alone, use dfs-sim risk");
    sim_risk_wanted_finish(&wanted.common);
    int code = sim_risk_cluster_read(argv[first], wanted.common.risk.seed, &scenario, &doc);

    if (code == 0) {
        code = drill(&wanted, argv[first], &scenario, doc);
        dfs_json_doc_free(doc);
    }
    sim_scenario_close(&scenario);
    return code;
}

const struct sim_command sim_command_drill = {
    .name = "drill",
    .line = "drill SCENARIO [--html FILE] [--json]",
    .run = command_drill,
    SIM_OPTIONS(options),
    .before = "dfs-sim drill SCENARIO    rehearse failures on a copy of a cluster\n",
    .after =
        "`dfs cluster scenario` writes SCENARIO for a running cluster. Its workload, faults and expectations are\n"
        "ignored. The drills lose the worst disk, host and zone, lose the leader, drain a server, and restart all\n"
        "servers in turn. The report includes the yearly risk, as from `dfs-sim risk`.\n"
        "Exit code 1: a drill lost data, could not repair, or left clients without service. Exit code 3: none\n"
        "did, but a drill or the risk could not be judged.\n",
};
