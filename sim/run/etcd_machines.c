#include "sim/run/etcd_machines.h"

#include "sim/world/evidence.h"

#include <string.h>

#define GAP "etcd"

static bool is_down(const struct sim_run *run, const char *machine)
{
    const uint32_t count = sim_hosts_count(sim_scenario_hosts(run->scenario));
    uint32_t hosts = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct sim_has has = sim_scenario_has(run->scenario, i);

        if (strcmp(has.machine, machine) != 0)
            continue;
        if (sim_host_is_up(sim_run_host(run, i)))
            return false;
        hosts++;
    }
    return hosts > 0;
}

static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    const struct sim_journal_words *journal = &run->scenario->cluster.journal;
    size_t down = 0;

    (void)state, (void)host;
    if (change != SIM_HOST_CRASHED || sim_evidence_gap(run, GAP) != NULL)
        return;
    for (size_t i = 0; i < journal->machines_count; i++)
        down += is_down(run, journal->machines[i]);
    if (2 * down >= journal->machines_count)
        SIM_UNCHECKED(run, GAP,
                      "etcd kept running although %zu of its %zu machines were down; add a fault \"journal\" for that "
                      "time",
                      down, journal->machines_count);
}

void sim_etcd_machines_listen(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.host_changed = on_host};
    const struct sim_scenario *scenario = run->scenario;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == SIM_FAULT_JOURNAL)
            return;
    }
    if (scenario->cluster.journal.machines_count > 0)
        sim_run_listen(run, "etcd_machines", &hooks, NULL);
}
