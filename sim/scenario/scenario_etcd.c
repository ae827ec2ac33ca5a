/* The hosts on which the members of etcd run. */
#include "sim/scenario/scenario.h"

#include <string.h>

static_assert(SIM_JOURNAL_PLACES_MAX >= DFS_METADATA_MAX, "each entry of \"machines\" needs a place");

/* The server whose faults stand for those of the machine: a metadata server, or else the first one. */
static uint32_t server_on(const struct sim_scenario *scenario, const char *machine)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    uint32_t found = SIM_OWN_HOST;

    for (uint32_t number = 0; number < sim_hosts_count(counts); number++) {
        if (strcmp(sim_scenario_has(scenario, number).machine, machine) != 0)
            continue;
        if (sim_host_is_meta(counts, number))
            return number;
        if (found == SIM_OWN_HOST)
            found = number;
    }
    return found;
}

struct sim_etcd sim_scenario_etcd(const struct sim_scenario *scenario)
{
    const struct sim_journal_words *journal = &scenario->cluster.journal;
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    struct sim_etcd etcd = {.places = sim_journal_places(counts), .failed = (uint32_t)journal->down};

    for (uint32_t i = 0; i < etcd.places; i++) {
        if (journal->machines_count > 0)
            etcd.hosts[i] = server_on(scenario, journal->machines[i]);
        else if (!journal->external && i < sim_metas_count(counts))
            etcd.hosts[i] = sim_host_meta(counts, i);
        else
            etcd.hosts[i] = SIM_OWN_HOST;
    }
    return etcd;
}
