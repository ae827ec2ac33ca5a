#include "sim/nemesis/heal.h"

#include "net_sim/link.h"
#include "sim/nemesis/nemesis_internal.h"
#include "sim/replicas/copies.h"
#include "sim/world/exemptions.h"

#define KIND(NAME) (UINT64_C(1) << SIM_FAULT_##NAME)

/* Whether a fault that is in force keeps this data server's own blocks from the cluster. */
static bool has_lost_disk(const struct sim_run *run, uint32_t data)
{
    const struct sim_node *node = &run->cluster->data[data];

    dfs_list_each(at, &run->nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of_const(at, struct sim_injection, link);
        const struct sim_fault *fault = injection->fault;
        const bool has_wrong_disk =
            fault->kind == SIM_FAULT_START_ON && (fault->disk == SIM_START_EMPTY || fault->disk == SIM_START_OTHER);
        const bool has_failed = sim_fault_kinds_have(KIND(CRASH) | KIND(DISK_VANISH) | KIND(DISK_ERROR), fault->kind);

        if (sim_host_set_has(&injection->touched, sim_host_index(node->host)) && (has_wrong_disk || has_failed))
            return true;
    }
    return sim_copies_host(run, data) != node->host;
}

static void replace_disks(struct sim_run *run)
{
    struct sim_nemesis *nemesis = run->nemesis;

    for (size_t i = 0; i < nemesis->copies_count; i++) {
        if (sim_host_is_up(nemesis->copies_nodes[i]->host))
            sim_host_crash(nemesis->copies_nodes[i]->host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    }
    for (uint32_t data = 0; data < run->cluster->options.data; data++) {
        struct sim_fault replacement = {.kind = SIM_FAULT_START_ON, .disk = SIM_START_NEW};

        sim_host_refs_add(&replacement.hosts, SIM_HOST_DATA, data);
        if (has_lost_disk(run, data))
            (void)sim_nemesis_inject(nemesis, &replacement);
    }
}

/* A connection stays half open until it is used. */
static void close_half_open(struct sim_run *run)
{
    for (const struct sim_fault *at = run->scenario->faults; at < run->scenario->faults + run->scenario->faults_count;
         at++) {
        if (at->kind == SIM_FAULT_HALF_OPEN || at->kind == SIM_FAULT_STALL) {
            struct sim_fault reset = {.kind = SIM_FAULT_RESET};

            sim_host_refs_add(&reset.from, SIM_HOST_ALL, 0);
            sim_host_refs_add(&reset.to, SIM_HOST_ALL, 0);
            (void)sim_nemesis_inject(run->nemesis, &reset);
            return;
        }
    }
}

void sim_heal(struct sim_run *run)
{
    struct sim_nemesis *nemesis = run->nemesis;

    replace_disks(run);
    close_half_open(run);
    /* These must not end, because their hosts would get their former disks back. */
    for (uint32_t host = 0; host < nemesis->hosts_count; host++)
        sim_nemesis_release(nemesis, host, KIND(START_ON) | KIND(IMPERSONATE));
    dfs_list_each(at, &nemesis->injections)
    {
        struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);

        if (!sim_fault_is_momentary(injection->fault->kind) && injection->fault->kind != SIM_FAULT_START_ON)
            sim_injection_over(injection);
    }
    struct sim_link_options network = *sim_world_link_get(run->world);

    network.loss_ppb = 0;
    sim_world_link_set(run->world, &network);
    nemesis->is_healed = true;
}

bool sim_is_healed(const struct sim_run *run)
{
    return run->nemesis->is_healed;
}

bool sim_unless_healed(const struct sim_run *run, bool applies)
{
    return SIM_EXEMPT(run, UNHEALED, applies && !sim_is_healed(run));
}
