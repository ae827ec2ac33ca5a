/*
 * risk_options.h - what `dfs-sim risk` and `dfs-sim drill` share: options, reading a cluster, and writing a report.
 */
#ifndef DFS_SIM_COMMANDS_RISK_OPTIONS_H
#define DFS_SIM_COMMANDS_RISK_OPTIONS_H

#include "sim/commands/commands.h"
#include "sim/drill/figures.h"

#include <stdio.h>

#define SIM_RISK_JOBS_MAX 256
#define SIM_RISK_RUNS_MAX 10000

/* It must be the first member of a command's options. */
struct sim_risk_wanted {
    struct sim_risk_options risk;
    struct sim_figures_given given;
    uint64_t replace_ns;
    uint64_t replace_control_ns;
    const char *html;
    bool json;
};

struct sim_risk_wanted sim_risk_wanted_default(void);

/* Call it after the options were read. */
void sim_risk_wanted_finish(struct sim_risk_wanted *wanted);

bool sim_risk_read_disks(void *base, const char *text, struct dfs_why *ret_why);
bool sim_risk_read_hosts(void *base, const char *text, struct dfs_why *ret_why);
bool sim_risk_read_zones(void *base, const char *text, struct dfs_why *ret_why);
bool sim_risk_read_sectors(void *base, const char *text, struct dfs_why *ret_why);

/* Reads a scenario with any amount of data. Returns 0, or the exit code after printing the error. The caller closes
 * the scenario in either case. ret_doc, unless NULL, gets the parsed file on success. */
int sim_risk_cluster_read(const char *file, uint64_t seed, struct sim_scenario *ret_scenario,
                          struct dfs_json_doc **ret_doc);

void sim_risk_json_print(json_t *take_json);

/* Closes a page, which is NULL if fopen has failed. Returns 0, or the exit code after printing the error. */
int sim_risk_page_close(FILE *page, const char *file);

/* clang-format off */
#define SIM_RISK_AT(member) offsetof(struct sim_risk_wanted, member)
#define SIM_RISK_SEEN(member) SIM_OPTION_SEEN_AT(struct sim_risk_wanted, given.member)
#define SIM_RISK_RATE(word, reader, kind, what) \
    {.name = (word), .argument = "PERCENT", .type = SIM_OPTION_CUSTOM, .read = (reader), \
     .seen = SIM_RISK_SEEN(failures[kind]), .help = (what)}

#define SIM_RISK_OPTIONS \
    SIM_RISK_RATE("disk-failures", sim_risk_read_disks, SIM_UNIT_DISK, \
                  "the percentage of disks that fail in a year (default: 2%)"), \
    SIM_RISK_RATE("host-failures", sim_risk_read_hosts, SIM_UNIT_HOST, \
                  "the percentage of hosts that lose all their disks in a year (default: 0%)"), \
    SIM_RISK_RATE("zone-failures", sim_risk_read_zones, SIM_UNIT_ZONE, \
                  "the percentage of zones that lose all their disks in a year (default: 0%)"), \
    {.name = "replace", .argument = "24h", .type = SIM_OPTION_DURATION, .offset = SIM_RISK_AT(replace_ns), \
     .seen = SIM_RISK_SEEN(replace), \
     .help = "how long it takes to replace a failed disk;\nmatters only if a repair needs the new disk"}, \
    {.name = "replace-control", .argument = "24h", .type = SIM_OPTION_DURATION, \
     .offset = SIM_RISK_AT(replace_control_ns), .seen = SIM_RISK_SEEN(replace_control), \
     .help = "how long it takes to replace a failed control host;\nmatters only with several metadata servers"}, \
    {.name = "sector-errors", .argument = "RATE", .type = SIM_OPTION_CUSTOM, .read = sim_risk_read_sectors, \
     .seen = SIM_RISK_SEEN(sector_errors), \
     .help = "unreadable sectors per bit read (default: 1e-15, as in typical data sheets)"}, \
    {.name = "runs", .argument = "N", .type = SIM_OPTION_NUMBER_32, .offset = SIM_RISK_AT(risk.trees), .min = 2, \
     .max = SIM_RISK_RUNS_MAX, \
     .help = "the number of simulations for each kind of failure (disk, host or zone);\n" \
             "a higher number gives a more precise estimate (default: 12)"}, \
    {.name = "sample", .argument = "BLOCKS", .type = SIM_OPTION_NUMBER, .offset = SIM_RISK_AT(risk.sample_blocks), \
     .min = 100, .max = SIM_SAMPLE_REPLICAS_MAX, \
     .help = "the number of blocks to simulate (default: about 1,000 per data server)"}, \
    SIM_OPTION_SEED(SIM_RISK_AT(risk.seed), 0, "1"), \
    SIM_OPTION_JOBS(SIM_RISK_AT(risk.jobs), SIM_RISK_JOBS_MAX)
/* clang-format on */

#endif
