/* `dfs-sim risk` estimates the chance that a cluster loses data in a year, or compares two clusters. */
#include "core/base/mem.h"
#include "sim/commands/commands.h"
#include "sim/risk/report.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define EXIT_USAGE 2
#define EXIT_ABORTED 6

#define JOBS_MAX 256
#define RUNS_MAX 10000

/* Rates far above 100% are for checking the method against brute force. */
#define PERCENT_MAX 1e12

/* Per bit. Far above any data sheet, so a larger number was meant in another unit. */
#define SECTOR_ERRORS_MAX 1e-6

struct risk_options {
    struct sim_risk_options risk;
    uint64_t replace_ns;
    uint64_t replace_control_ns;
    const char *html;
    bool json;
};

static bool read_rate(double *ret_rate, const char *text, struct dfs_why *ret_why)
{
    char *end;
    const double percent = strtod(text, &end);

    if (end != text && (strcmp(end, "%") == 0 || strcmp(text, "0") == 0) && percent >= 0 && percent <= PERCENT_MAX) {
        *ret_rate = percent / 100;
        return true;
    }
    dfs_why_set(ret_why, "invalid failure rate \"%s\": expected a percentage per year, such as 2%% or 0.5%%",
                dfs_quote_text(text).text);
    return false;
}

static bool read_disks(void *base, const char *text, struct dfs_why *ret_why)
{
    return read_rate(&((struct risk_options *)base)->risk.failures[SIM_UNIT_DISK], text, ret_why);
}

static bool read_hosts(void *base, const char *text, struct dfs_why *ret_why)
{
    return read_rate(&((struct risk_options *)base)->risk.failures[SIM_UNIT_HOST], text, ret_why);
}

static bool read_zones(void *base, const char *text, struct dfs_why *ret_why)
{
    return read_rate(&((struct risk_options *)base)->risk.failures[SIM_UNIT_ZONE], text, ret_why);
}

static bool read_sectors(void *base, const char *text, struct dfs_why *ret_why)
{
    char *end;
    const double rate = strtod(text, &end);

    if (end != text && *end == '\0' && rate >= 0 && rate <= SECTOR_ERRORS_MAX) {
        ((struct risk_options *)base)->risk.sector_errors = rate;
        return true;
    }
    dfs_why_set(ret_why, "invalid error rate \"%s\": expected errors per bit read, from 0 to 1e-6, such as 1e-15",
                dfs_quote_text(text).text);
    return false;
}

#define AT(member) offsetof(struct risk_options, member)
#define RATE(word, reader, what) \
    { \
        .name = (word), .argument = "PERCENT", .type = SIM_OPTION_CUSTOM, .read = (reader), .help = (what) \
    }

static const struct sim_option options[] = {
    RATE("disk-failures", read_disks, "the percentage of disks that fail in a year (default: 2%)"),
    RATE("host-failures", read_hosts, "the percentage of hosts that lose all their disks in a year (default: 0%)"),
    RATE("zone-failures", read_zones, "the percentage of zones that lose all their disks in a year (default: 0%)"),
    {.name = "replace",
     .argument = "24h",
     .type = SIM_OPTION_DURATION,
     .offset = AT(replace_ns),
     .help = "how long it takes to replace a failed disk;\n"
             "matters only if a repair needs the new disk"},
    {.name = "replace-control",
     .argument = "24h",
     .type = SIM_OPTION_DURATION,
     .offset = AT(replace_control_ns),
     .help = "how long it takes to replace a failed control host;\n"
             "matters only with several metadata servers"},
    {.name = "sector-errors",
     .argument = "RATE",
     .type = SIM_OPTION_CUSTOM,
     .read = read_sectors,
     .help = "unreadable sectors per bit read (default: 1e-15, as in typical data sheets)"},
    {.name = "runs",
     .argument = "N",
     .type = SIM_OPTION_NUMBER_32,
     .offset = AT(risk.trees),
     .min = 2,
     .max = RUNS_MAX,
     .help = "the number of simulations for each kind of failure (disk, host or zone);\n"
             "a higher number gives a more precise estimate (default: 12)"},
    {.name = "sample",
     .argument = "BLOCKS",
     .type = SIM_OPTION_NUMBER,
     .offset = AT(risk.sample_blocks),
     .min = 100,
     .max = SIM_SAMPLE_REPLICAS_MAX,
     .help = "the number of blocks to simulate (default: about 1,000 per data server)"},
    SIM_OPTION_SEED(AT(risk.seed), 0, "1"),
    SIM_OPTION_JOBS(AT(risk.jobs), JOBS_MAX),
    SIM_OPTION_FILE("html", AT(html), "write a report with a plot to FILE"),
    SIM_OPTION_JSON(AT(json), "print a JSON object instead of the text"),
};

/* Returns 0 or the exit code. The caller closes the scenario in either case. */
static int cluster_read(const char *file, uint64_t seed, struct sim_scenario *ret_scenario)
{
    struct dfs_conf_error error;
    struct dfs_why why;
    char *bytes;
    size_t count;

    if (sim_file_load(file, &bytes, &count, &why) != DFS_OK) {
        sim_scenario_init(ret_scenario);
        return sim_world_error("%s", why.text);
    }
    const enum dfs_status status = sim_scenario_read_large(ret_scenario, file, bytes, count, seed, &error);

    dfs_free(bytes);
    if (status != DFS_OK)
        (void)fprintf(stderr, "%s\n", error.text);
    return status == DFS_OK ? 0 : EXIT_USAGE;
}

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

static int report_write(const struct risk_options *wanted, const struct sim_risk_report *report)
{
    if (wanted->json) {
        json_t *json = sim_risk_json(report);

        (void)json_dumpf(json, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(6));
        (void)putchar('\n');
        json_decref(json);
    } else {
        sim_risk_print(stdout, report);
    }
    if (wanted->html == NULL)
        return 0;
    FILE *page = fopen(wanted->html, "w");

    if (page != NULL) {
        sim_risk_page(page, report);
        const bool has_failed = ferror(page) != 0;

        if (fclose(page) == 0 && !has_failed)
            return 0;
    }
    return sim_world_error("cannot write %s: %s", wanted->html, strerror(errno));
}

static int command_risk(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct risk_options wanted = {.risk = {.failures[SIM_UNIT_DISK] = 0.02,
                                           .sector_errors = 1e-15,
                                           .trees = 12,
                                           .jobs = sim_command_workers(JOBS_MAX),
                                           .seed = 1},
                                  .replace_ns = UINT64_C(24) * 3600 * DFS_SECONDS,
                                  .replace_control_ns = UINT64_C(24) * 3600 * DFS_SECONDS};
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
    wanted.risk.replace_s = (double)wanted.replace_ns / 1e9;
    wanted.risk.replace_control_s = (double)wanted.replace_control_ns / 1e9;
    for (; read < argc - first && code == 0; read++)
        code = cluster_read(argv[first + read], wanted.risk.seed, &scenarios[read]);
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
