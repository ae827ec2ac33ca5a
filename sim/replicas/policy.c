#include "sim/replicas/policy.h"

#include "core/base/minmax.h"
#include "core/meta/nodes/table.h"
#include "sim/replicas/shards.h"

enum level { DISKS, ZONES, HOSTS, LEVELS };

/* The servers measure their space a little differently, and at other moments. */
#define SLACK_PERCENT 2
#define SLACK_BYTES 16384

static uint32_t domain_of(const struct sim_run *run, enum level level, uint32_t data)
{
    if (level == DISKS)
        return data;
    return level == ZONES ? sim_server_zone(run, data) : sim_server_host(run, data);
}

/* How many of the first servers are in the subset and in the domain of `data`. */
static uint32_t sharing(const struct sim_run *run, enum level level, const uint32_t *servers, uint32_t count,
                        uint32_t subset, uint32_t data)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < count; i++)
        found += (subset >> i & 1) != 0 && domain_of(run, level, servers[i]) == domain_of(run, level, data);
    return found;
}

struct sim_pieces sim_pieces_none(const struct sim_run *run, uint32_t wanted, bool are_shards)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct sim_pieces pieces = {.run = run, .wanted = are_shards ? DFS_SHARDS : wanted, .are_shards = are_shards};
    uint32_t seen[LEVELS][DFS_REPLICAS_MAX];

    for (uint32_t data = 0; data < run->cluster->options.data; data++) {
        const struct meta_node *node = meta_node_by_id(meta, &run->cluster->data[data].id);

        for (enum level level = 0; level < LEVELS && node != NULL && !node->forgotten && !node->member.draining;
             level++) {
            uint32_t *count = &pieces.members[level];

            if (*count < DFS_REPLICAS_MAX && sharing(run, level, seen[level], *count, UINT32_MAX, data) == 0)
                seen[level][(*count)++] = data;
        }
    }
    return pieces;
}

void sim_pieces_add(struct sim_pieces *pieces, uint32_t data, uint32_t shards)
{
    if (pieces->count == SIM_PIECES_MAX)
        return;
    pieces->servers[pieces->count] = data;
    pieces->shards[pieces->count++] = shards;
}

static bool is_regular(const struct sim_pieces *pieces, uint32_t subset)
{
    for (enum level level = 0; level < LEVELS; level++) {
        const uint32_t members = (uint32_t)dfs_max(pieces->members[level], 1);
        uint32_t shards = 0;
        uint32_t doubles = 0;

        for (uint32_t i = 0; i < pieces->count; i++) {
            if ((subset >> i & 1) == 0)
                continue;
            const uint32_t others = sharing(pieces->run, level, pieces->servers, i, subset, pieces->servers[i]);

            if (pieces->are_shards &&
                ((shards & pieces->shards[i]) != 0 || others >= (DFS_SHARDS + members - 1) / members))
                return false;
            shards |= pieces->shards[i];
            doubles += others > 0;
        }
        if (!pieces->are_shards && doubles > pieces->wanted - dfs_min(pieces->wanted, members))
            return false;
    }
    return true;
}

uint32_t sim_pieces_regular(const struct sim_pieces *pieces)
{
    uint32_t best = 0;

    for (uint32_t subset = 1u << pieces->count; subset-- > 0 && best < pieces->wanted;) {
        const uint32_t size = (uint32_t)__builtin_popcount(subset);

        if (size > best && size <= pieces->wanted && is_regular(pieces, subset))
            best = size;
    }
    return best;
}

/* The shards that a reader lacks, summed over the losses of each domain. */
static uint32_t risk_of(const struct sim_pieces *pieces, enum level level)
{
    uint32_t risk = 0;

    for (uint32_t i = 0; i < pieces->count; i++) {
        uint32_t left = 0;

        if (sharing(pieces->run, level, pieces->servers, i, UINT32_MAX, pieces->servers[i]) > 0)
            continue;
        for (uint32_t k = 0; k < pieces->count; k++) {
            if (sharing(pieces->run, level, pieces->servers + k, 1, 1, pieces->servers[i]) == 0)
                left |= pieces->shards[k];
        }
        risk += DFS_SHARDS_NEEDED - (uint32_t)dfs_min(dfs_shards_count(left), DFS_SHARDS_NEEDED);
    }
    return risk;
}

enum sim_use sim_pieces_use(const struct sim_pieces *pieces, uint32_t data, uint32_t shards)
{
    const uint32_t regular = sim_pieces_regular(pieces);
    struct sim_pieces more = *pieces;
    uint32_t present = 0;

    if (regular == pieces->wanted)
        return SIM_USE_NONE;
    if (!pieces->are_shards && pieces->count <= 1)
        return SIM_USE_VITAL;
    sim_pieces_add(&more, data, shards);
    if (sim_pieces_regular(&more) > regular || risk_of(&more, DISKS) < risk_of(pieces, DISKS))
        return SIM_USE_NEEDED;
    for (uint32_t i = 0; i < pieces->count; i++)
        present |= pieces->shards[i];
    bool helps = pieces->are_shards ? (present & shards) == 0 : pieces->count < pieces->wanted;

    for (enum level level = ZONES; level < LEVELS; level++) {
        uint32_t domains = 0;

        for (uint32_t i = 0; i < more.count; i++)
            domains += sharing(pieces->run, level, more.servers, i, UINT32_MAX, more.servers[i]) == 0;
        helps |= risk_of(&more, level) < risk_of(pieces, level);
        helps |= !pieces->are_shards && domains <= pieces->wanted &&
                 sharing(pieces->run, level, pieces->servers, pieces->count, UINT32_MAX, data) == 0;
    }
    return helps ? SIM_USE_SPARE : SIM_USE_NONE;
}

uint64_t sim_use_leaves(const struct sim_run *run, enum sim_use use, uint64_t capacity_bytes)
{
    static const uint32_t percents[] = {
        [SIM_USE_NONE] = 100, [SIM_USE_SPARE] = 25, [SIM_USE_NEEDED] = 5, [SIM_USE_VITAL] = 0};
    const double reserve = dfs_meta_config_of(sim_cluster_meta(run->cluster))->reserve_ppb / 1e9;

    return (uint64_t)((double)capacity_bytes * (reserve + percents[use] / 100.0));
}

static uint64_t slack_of(uint64_t capacity_bytes)
{
    return capacity_bytes / 100 * SLACK_PERCENT + SLACK_BYTES;
}

bool sim_budgets_are_tight(const struct sim_run *run)
{
    for (uint32_t data = 0; data < run->cluster->options.data && sim_cluster_meta(run->cluster) != NULL; data++) {
        const struct sim_disk_usage usage = sim_disk_usage(run->cluster->data[data].disk);
        const uint64_t taken = usage.used_bytes + (uint64_t)run->cluster->options.settings.block_max_bytes +
                               slack_of(usage.capacity_bytes);

        if (taken + sim_use_leaves(run, SIM_USE_SPARE, usage.capacity_bytes) > usage.capacity_bytes)
            return true;
    }
    return false;
}

static void add_holders(struct sim_run *run, const struct sim_block *part, uint32_t shards,
                        const struct sim_host_set *holders, struct sim_pieces *pieces)
{
    for (uint32_t i = 0; i < part->holders_count; i++) {
        const uint32_t data = part->holders[i].data;

        if (sim_host_set_has(holders, 2 + data) && sim_copies_has(run, data, part))
            sim_pieces_add(pieces, data, shards);
    }
}

static void try_targets(struct sim_run *run, const struct sim_pieces *pieces, const struct sim_block *part,
                        uint32_t shards, uint32_t length_bytes, const struct sim_host_set *targets,
                        struct sim_prospect *prospect)
{
    const enum sim_use most = sim_shards_on(run, part, targets) == DFS_SHARDS ? SIM_USE_NEEDED : SIM_USE_VITAL;

    for (uint32_t data = 0; data < run->cluster->options.data && prospect->permitted == SIM_USE_NONE; data++) {
        if (!sim_host_set_has(targets, 2 + data) || sim_copies_has(run, data, part))
            continue;
        const struct sim_disk_usage usage = sim_disk_usage(run->cluster->data[data].disk);
        const uint64_t free_bytes =
            usage.capacity_bytes - dfs_min(usage.capacity_bytes, usage.used_bytes + length_bytes);
        const enum sim_use use = (enum sim_use)dfs_min(sim_pieces_use(pieces, data, shards), most);

        if (use == SIM_USE_NONE)
            continue;
        if (free_bytes >= sim_use_leaves(run, use, usage.capacity_bytes) + slack_of(usage.capacity_bytes)) {
            prospect->permitted = use;
            prospect->target = data;
        }
        prospect->is_over_budget |= use != SIM_USE_VITAL;
    }
}

struct sim_prospect sim_block_prospect(struct sim_run *run, const struct sim_block *block,
                                       const struct sim_host_set *holders, const struct sim_host_set *targets)
{
    struct sim_prospect prospect = {.permitted = SIM_USE_NONE};

    if (sim_cluster_meta(run->cluster) == NULL)
        return prospect;
    struct sim_pieces pieces = sim_pieces_none(run, sim_copies_wanted(run, &block->id), false);

    add_holders(run, block, DFS_SHARDS_ALL, holders, &pieces);
    const bool has_shards = sim_shards_on(run, block, holders) >= DFS_SHARDS_NEEDED;

    if (pieces.count > 0 || (has_shards && pieces.wanted > sim_shards_as_replicas(DFS_SHARDS))) {
        if (sim_pieces_regular(&pieces) < pieces.wanted)
            try_targets(run, &pieces, block, DFS_SHARDS_ALL, block->length_bytes, targets, &prospect);
        return prospect;
    }
    if (!has_shards)
        return prospect;
    pieces = sim_pieces_none(run, DFS_SHARDS, true);
    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        add_holders(run, block->stripe->shards[i], 1u << i, holders, &pieces);
    for (uint32_t i = 0; i < DFS_SHARDS && sim_pieces_regular(&pieces) < DFS_SHARDS; i++)
        try_targets(run, &pieces, block->stripe->shards[i], 1u << i, dfs_shard_bytes(block->length_bytes), targets,
                    &prospect);
    return prospect;
}
