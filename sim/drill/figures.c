#include "sim/drill/figures.h"

#include "core/base/assert.h"
#include "core/conf/units.h"
#include "sim/drill/target.h"

#include <stdarg.h>
#include <stdio.h>

#define LINK_BYTES_PER_S 125000000 /* 1 Gbps */

void sim_figures_complete(struct sim_scenario *scenario)
{
    if (scenario->network.bandwidth_seen)
        return;
    scenario->network.bandwidth_seen = true;
    scenario->network.bandwidth_bytes_per_s = LINK_BYTES_PER_S;
}

__attribute__((format(printf, 5, 6))) static void add(struct sim_figures *figures, const char *name, const char *set_by,
                                                      bool is_given, const char *format, ...)
{
    DFS_ASSERT(figures->count < SIM_FIGURES_MAX);
    struct sim_figure *figure = &figures->list[figures->count++];
    va_list arguments;

    *figure = (struct sim_figure){.name = name, .set_by = set_by, .is_assumed = !is_given};
    va_start(arguments, format);
    (void)vsnprintf(figure->value, sizeof figure->value, format, arguments);
    va_end(arguments);
}

static bool has(const struct dfs_json_doc *doc, const char *pointer)
{
    return dfs_json_find(doc, pointer) != NULL;
}

static void add_hardware(struct sim_figures *figures, const struct sim_scenario *scenario,
                         const struct dfs_json_doc *doc)
{
    const int64_t uplink = scenario->cluster.uplink_bytes_per_s;

    add(figures, "link speed of each server", "network.bandwidth", has(doc, "/network/bandwidth"), "%s",
        dfs_rate_text(scenario->network.bandwidth_bytes_per_s).text);
    if (scenario->cluster.zones > 1)
        add(figures, "uplink of each zone", "cluster.uplink", uplink > 0, "%s",
            uplink > 0 ? dfs_rate_text(uplink).text : "unlimited");
    add(figures, "network latency", "network.latency", has(doc, "/network/latency"), "up to %s",
        dfs_duration_text(scenario->network.latency.high).text);
    add(figures, "disk speed", "disk.throughput", has(doc, "/disk/throughput"), "%s",
        dfs_rate_text(scenario->disk.throughput_bytes_per_s).text);
    add(figures, "disk latency", "disk.latency", has(doc, "/disk/latency"), "up to %s",
        dfs_duration_text(scenario->disk.latency.high).text);
    if (sim_drill_domains(scenario).has_unplaced_control)
        add(figures, "zone of the control hosts", "\"zone\" in cluster.hosts", false, "not the lost one");
    if (scenario->cluster.metadata > 1 && scenario->cluster.journal.machines_count == 0)
        add(figures, "hosts of etcd", "cluster.journal.machines", false, "%s",
            scenario->cluster.journal.external ? "its own" : "the control hosts");
    if (sim_drill_domains(scenario).has_unplaced_auth)
        add(figures, "hosts of the auth servers", "\"machine\" in cluster.hosts", false, "their own");
}

static void add_settings(struct sim_figures *figures, const struct sim_scenario *scenario,
                         const struct dfs_json_doc *doc)
{
    static const char *const names[] = {"replication",        "repair_bandwidth", "repair_grace", "reserve",
                                        "heartbeat_interval", "lead_timeout",     "hop_timeout",  "hedge_after"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct dfs_conf_key *row = dfs_keytable_find(&dfs_settings_table, names[i]);
        const int64_t value = dfs_key_get(row, &scenario->cluster.settings);
        char pointer[64];

        (void)snprintf(pointer, sizeof pointer, "/cluster/config/%s", names[i]);
        add(figures, names[i], "cluster.config", has(doc, pointer) || (i == 0 && scenario->cluster.replication_seen),
            "%s", row->type == DFS_KEY_RATE && value == 0 ? "unlimited" : dfs_key_value_text(row, value).text);
    }
    /* Unlike the other settings, a data server applies this one too, and it does not report its value. */
    add(figures, "each data server's own reserve", "\"other\" in cluster.hosts", false, "no larger");
}

void sim_figures_list(const struct sim_scenario *scenario, const struct dfs_json_doc *doc,
                      const struct sim_drill_options *drill, const struct sim_risk_options *risk,
                      const struct sim_figures_given *given, struct sim_figures *ret_figures)
{
    static const char *const rates[SIM_UNIT_KINDS][2] = {{"disks that fail in a year", "--disk-failures"},
                                                         {"hosts that fail in a year", "--host-failures"},
                                                         {"zones that fail in a year", "--zone-failures"}};

    ret_figures->count = 0;
    add_hardware(ret_figures, scenario, doc);
    add_settings(ret_figures, scenario, doc);
    add(ret_figures, "downtime of a restart", "--restart", given->restart, "%s",
        dfs_duration_text((int64_t)drill->restart_ns).text);
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++)
        add(ret_figures, rates[kind][0], rates[kind][1], given->failures[kind], "%g%%", 100 * risk->failures[kind]);
    add(ret_figures, "unreadable sectors per bit", "--sector-errors", given->sector_errors, "%g", risk->sector_errors);
    add(ret_figures, "time to replace a disk", "--replace", given->replace, "%g h", risk->replace_s / 3600);
    add(ret_figures, "time to replace a control host", "--replace-control", given->replace_control, "%g h",
        risk->replace_control_s / 3600);
}
