#include "sim/nemesis/lasting.h"

#include "sim/nemesis/nemesis_internal.h"
#include "sim/replicas/copies.h"

#include <string.h>

#define METADATA_HOST 1

/* The last fault of this kind that has had an effect on the host and has no end. NULL: there is none. */
static const struct sim_injection *last_of(const struct sim_run *run, enum sim_fault_kind kind, uint32_t host)
{
    const struct sim_injection *last = NULL;

    dfs_list_each(at, &run->nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);
        struct sim_host_set hosts = {{0}};

        if (injection->fault->kind != kind || injection->fault->for_ns > 0 || injection->effect == 0)
            continue;
        sim_host_refs_expand(&injection->fault->hosts, sim_scenario_hosts(run->scenario), &hosts);
        if (sim_host_set_has(&hosts, host))
            last = injection;
    }
    return last;
}

bool sim_lasting_is_wiped(const struct sim_run *run, uint32_t host)
{
    const struct sim_injection *start = last_of(run, SIM_FAULT_START_ON, host);

    return start != NULL && (start->fault->disk == SIM_START_EMPTY || start->fault->disk == SIM_START_NEW);
}

bool sim_lasting_metadata_is_damaged(const struct sim_run *run)
{
    const struct sim_injection *rot = last_of(run, SIM_FAULT_BIT_ROT, METADATA_HOST);
    const struct sim_disk *disk = run->cluster->meta.disk;

    if (run->cluster->log != NULL)
        return false;
    return sim_disk_vanished_at(disk) != DFS_NEVER ||
           sim_disk_read_ppb(disk, SIM_TRANSIENT_HITS_MAX) < DFS_SHARE_ONE / 2 ||
           (rot != NULL && sim_run_world_time(run, rot->at) >= sim_copies_metadata_since(run));
}

bool sim_lasting_has_quota(const struct sim_run *run, const char *account)
{
    dfs_list_each(at, &run->nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);
        const struct sim_fault *fault = injection->fault;

        if (fault->kind == SIM_FAULT_QUOTA && fault->for_ns == 0 && injection->effect > 0 &&
            (account == NULL || strcmp(fault->quota.account, account) == 0))
            return true;
    }
    return false;
}
