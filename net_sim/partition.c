#include "net_sim/partition.h"

#include "net_sim/conn_internal.h"

#include "core/base/mem.h"

sim_partition_id sim_partition_cut(struct sim_world *world, const struct sim_group *groups, size_t group_count,
                                   bool one_way)
{
    struct sim_partition *partition =
        dfs_alloc_zero(sizeof *partition + world->host_count * sizeof partition->group_of[0]);

    DFS_ASSERT(world->stepping == NULL && group_count < UINT16_MAX);
    partition->id = ++world->partition_last;
    partition->one_way = one_way;
    partition->host_count = world->host_count;
    for (size_t g = 0; g < group_count; g++) {
        for (size_t i = 0; i < groups[g].count; i++) {
            uint16_t *group = &partition->group_of[groups[g].hosts[i]->index];

            DFS_ASSERT(*group == 0);
            *group = (uint16_t)(g + 1);
        }
    }
    partition->next = world->partitions;
    world->partitions = partition;
    sim_trace_mix(world, partition->id, UINT64_C(8) << 40);
    return partition->id;
}

sim_partition_id sim_partition_firewall(struct sim_world *world, const struct sim_group *groups, size_t group_count,
                                        bool one_way)
{
    const sim_partition_id id = sim_partition_cut(world, groups, group_count, one_way);

    world->partitions->is_firewall = true;
    return id;
}

sim_partition_id sim_partition_narrow(struct sim_world *world, const struct sim_group *groups, size_t group_count,
                                      bool one_way, size_t mtu_bytes)
{
    const sim_partition_id id = sim_partition_cut(world, groups, group_count, one_way);

    world->partitions->mtu_bytes = mtu_bytes;
    return id;
}

static bool heal(struct sim_world *world, sim_partition_id id)
{
    for (struct sim_partition **at = &world->partitions; *at != NULL; at = &(*at)->next) {
        struct sim_partition *partition = *at;

        if (partition->id != id)
            continue;
        *at = partition->next;
        dfs_free(partition);
        return true;
    }
    return false;
}

bool sim_partition_heal(struct sim_world *world, sim_partition_id id)
{
    DFS_ASSERT(world->stepping == NULL);
    if (!heal(world, id))
        return false;
    sim_trace_mix(world, id, UINT64_C(9) << 40);
    sim_streams_heal(world);
    return true;
}

void sim_partition_heal_all(struct sim_world *world)
{
    bool any = false;

    while (world->partitions != NULL)
        any |= heal(world, world->partitions->id);
    if (!any)
        return;
    sim_trace_mix(world, 0, UINT64_C(9) << 40);
    sim_streams_heal(world);
}

uint64_t sim_partition_hits(const struct sim_world *world, sim_partition_id id)
{
    for (const struct sim_partition *at = world->partitions; at != NULL; at = at->next) {
        if (at->id == id)
            return at->hits;
    }
    return 0;
}

static bool stops(const struct sim_host *from, const struct sim_host *to, bool is_connect, size_t bytes)
{
    bool blocks = false;

    for (struct sim_partition *at = from->world->partitions; at != NULL; at = at->next) {
        const uint16_t from_group = from->index < at->host_count ? at->group_of[from->index] : 0;
        const uint16_t to_group = to->index < at->host_count ? at->group_of[to->index] : 0;

        if (from_group == 0 || to_group == 0 || from_group == to_group)
            continue;
        if ((at->one_way && from_group != 1) || (at->is_firewall && !is_connect) ||
            (at->mtu_bytes != 0 && bytes <= at->mtu_bytes))
            continue;
        at->hits++;
        blocks = true;
    }
    return blocks;
}

bool sim_partition_looks(const struct sim_host *from, const struct sim_host *to)
{
    return stops(from, to, false, 0);
}

bool sim_partition_blocks_connects(const struct sim_host *from, const struct sim_host *to)
{
    return stops(from, to, true, 0);
}

bool sim_partition_blocks(const struct sim_host *from, const struct sim_host *to)
{
    return sim_blocked(from, to);
}

bool sim_partition_blocks_frame(const struct sim_host *from, const struct sim_host *to, size_t bytes)
{
    return stops(from, to, false, bytes);
}
