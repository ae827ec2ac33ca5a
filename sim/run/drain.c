#include "sim/run/drain.h"

#include "core/meta/nodes/table.h"
#include "sim/nemesis/serving.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/shards.h"
#include "sim/world/evidence.h"

static bool is_ordered(const struct sim_run *run, uint32_t data)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct meta_node *node =
        meta != NULL && dfs_meta_is_ready(meta) ? meta_node_by_id(meta, &run->cluster->data[data].id) : NULL;

    return node != NULL && node->member.draining;
}

static void count_block(struct sim_run *run, uint32_t data, const struct sim_host_set *staying,
                        const struct sim_block *block, struct sim_drain *drain)
{
    bool is_holder = false;
    bool has_shard = false;
    uint32_t replicas = 0;

    for (uint32_t i = 0; i < block->holders_count; i++)
        is_holder |= block->holders[i].data == data;
    for (uint32_t i = 0; i < block->holders_count && (is_holder || block->stripe != NULL); i++) {
        const uint32_t other = block->holders[i].data;

        replicas += other != data && sim_host_set_has(staying, 2 + other) && sim_copies_has(run, other, block);
    }
    for (uint32_t i = 0; block->stripe != NULL && i < DFS_SHARDS; i++)
        has_shard |= sim_copies_has(run, data, block->stripe->shards[i]);
    struct sim_host_set others = *staying;

    sim_host_set_remove(&others, 2 + data);
    drain->blocks += is_holder || has_shard;
    drain->pending += (is_holder || has_shard) && replicas < sim_copies_wanted(run, &block->id) &&
                      sim_shards_on(run, block, &others) < DFS_SHARDS;
}

struct sim_drain sim_drain_measure(struct sim_run *run, uint32_t data, bool counts_all)
{
    struct sim_drain drain = {.is_ordered = is_ordered(run, data)};
    const struct sim_version *version = NULL;
    struct sim_host_set staying;

    if (!drain.is_ordered)
        return drain;
    (void)sim_serving_members(run, &staying);
    while ((counts_all || drain.pending == 0) && (version = sim_copies_version_next(run->copies, version)) != NULL) {
        const bool is_kept = version->committed && (!version->removed || sim_copies_are_kept(run, version));

        for (uint32_t i = 0; i < version->blocks_count && is_kept; i++) {
            if (version->blocks[i] != NULL)
                count_block(run, data, &staying, version->blocks[i], &drain);
        }
    }
    return drain;
}

void sim_drain_evidence(struct sim_run *run)
{
    for (uint32_t data = 0; data < run->cluster->options.data && !sim_scenario_is_generated(run->scenario); data++) {
        const struct sim_drain drain = sim_drain_measure(run, data, true);

        if (drain.pending > 0)
            SIM_UNCHECKED(run, "drain",
                          "the drain of d%u has not ended: %llu of its %llu blocks have no other place yet", data + 1,
                          (unsigned long long)drain.pending, (unsigned long long)drain.blocks);
    }
}
