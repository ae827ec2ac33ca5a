/* Names the fault that explains a loss: the last one of a suitable kind on a host that had the data. */
#include "sim/run/audit_internal.h"

#include "sim/nemesis/loss.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/shards.h"

#include <stdio.h>

#define KIND(NAME) (UINT64_C(1) << SIM_FAULT_##NAME)
#define DESTRUCTIVE \
    (KIND(CRASH) | KIND(START_ON) | KIND(BIT_ROT) | KIND(DISK_VANISH) | KIND(DISK_STALE) | KIND(DISK_MISDIRECT) | \
     KIND(SYNC_ERROR) | KIND(CORRUPT) | KIND(JOURNAL))

struct search {
    struct sim_host_counts counts;
    struct sim_host_set suspects;
    bool is_destroyed; /* otherwise the data is only out of reach */
    struct sim_begun_fault found;
};

static bool names_suspect(const struct search *search, const struct sim_fault *fault)
{
    struct sim_host_set named = {{0}};

    sim_host_refs_expand(&fault->hosts, search->counts, &named);
    sim_host_refs_expand(&fault->from, search->counts, &named);
    sim_host_refs_expand(&fault->to, search->counts, &named);
    for (uint32_t i = 0; i < sim_hosts_count(search->counts); i++) {
        if (sim_host_set_has(&named, i) && sim_host_set_has(&search->suspects, i))
            return true;
    }
    return sim_host_set_count(&named) == 0; /* partitions, and faults of all hosts or of the journal */
}

static void consider(void *arg, const struct sim_begun_fault *begun)
{
    struct search *search = arg;
    const struct sim_fault *fault = begun->fault;
    const bool fits = search->is_destroyed ? sim_fault_kinds_have(DESTRUCTIVE, fault->kind) : fault->for_ns == 0;
    const struct sim_fault *found = search->found.fault;

    /* A later crash does not explain more than a replaced or rotten disk. */
    if (search->is_destroyed && fault->kind == SIM_FAULT_CRASH && found != NULL && found->kind != SIM_FAULT_CRASH)
        return;
    if (begun->effect > 0 && fits && names_suspect(search, fault))
        search->found = *begun;
}

/* Returns false if the disks show no loss that faults have caused. */
static bool suspect_holders(struct sim_run *run, const struct sim_version *version, struct search *search)
{
    const enum sim_loss loss = sim_loss_of(run, version, 0);

    for (uint32_t i = 0; i < version->blocks_count; i++) {
        const struct sim_block *block = version->blocks[i];

        for (uint32_t k = 0; block != NULL && k < block->holders_count; k++)
            sim_host_set_add(&search->suspects, 2 + block->holders[k].data);
        for (uint32_t n = 0; block != NULL && block->stripe != NULL && n < DFS_SHARDS; n++) {
            for (uint32_t k = 0; k < block->stripe->shards[n]->holders_count; k++)
                sim_host_set_add(&search->suspects, 2 + block->stripe->shards[n]->holders[k].data);
        }
    }
    search->is_destroyed = loss == SIM_LOSS_GONE;
    return loss != SIM_LOSS_NONE && sim_loss_of_version_is_by_faults(run, version);
}

void sim_audit_cause(struct sim_run *run, const struct sim_version *version, bool is_forgotten, char *text, size_t room)
{
    struct search search = {.counts = sim_scenario_hosts(run->scenario), .is_destroyed = true};

    text[0] = '\0';
    if (is_forgotten ? !sim_nemesis_may_have_lost_changes(run->nemesis) && run->ledger.revoked_at == 0
                     : version == NULL || !suspect_holders(run, version, &search))
        return;
    for (uint32_t i = 0; is_forgotten && i < sim_metas_count(search.counts); i++)
        sim_host_set_add(&search.suspects, sim_host_meta(search.counts, i));
    sim_nemesis_each(run->nemesis, consider, &search);
    if (search.found.fault != NULL)
        (void)snprintf(text, room, "fault %zu, %s at %.3f s", sim_fault_number(run->scenario, search.found.index),
                       sim_fault_name(search.found.fault->kind), (double)search.found.at / 1e9);
}
