#include "sim/risk/exposure.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/risk/layout.h"
#include "sim/replicas/shards.h"

enum unit_state { UNIT_DOWN, UNIT_SAFE, UNIT_FATAL };

struct server {
    bool is_up;
    uint32_t replicas;
    uint32_t unit[SIM_UNIT_KINDS];
};

struct sim_exposures {
    struct sim_run *run;
    const struct sim_block **blocks;
    size_t blocks_count;
    struct server *servers;
    uint32_t servers_count;
    uint8_t (*units)[SIM_UNIT_KINDS]; /* enum unit_state, by number and kind */
};

const char *sim_unit_name(enum sim_unit_kind kind)
{
    return kind == SIM_UNIT_DISK ? "disk" : kind == SIM_UNIT_HOST ? "host" : "zone";
}

uint32_t sim_unit_of(const struct sim_run *run, enum sim_unit_kind kind, uint32_t data)
{
    const struct sim_node *nodes = run->cluster->data;
    uint32_t first = 0;

    if (kind == SIM_UNIT_DISK)
        return sim_layout_disk_of(run->scenario, 2 + data) - 2;
    while (kind == SIM_UNIT_HOST ? nodes[first].has.first != nodes[data].has.first
                                 : nodes[first].has.zone != nodes[data].has.zone)
        first++;
    return first;
}

static size_t blocks_collect(const struct sim_run *run, const struct sim_block **ret_blocks)
{
    const struct sim_version *version = NULL;
    size_t count = 0;

    while ((version = sim_copies_version_next(run->copies, version)) != NULL) {
        for (uint32_t i = 0; i < version->blocks_count; i++, count++) {
            if (ret_blocks != NULL)
                ret_blocks[count] = version->blocks[i];
        }
    }
    return count;
}

struct sim_exposures *sim_exposures_new(struct sim_run *run)
{
    struct sim_exposures *exposures = dfs_alloc_zero(sizeof *exposures);

    exposures->run = run;
    exposures->blocks = dfs_alloc_zero_array(blocks_collect(run, NULL), sizeof(struct sim_block *));
    exposures->blocks_count = blocks_collect(run, exposures->blocks);
    exposures->servers_count = run->cluster->options.data;
    exposures->servers = dfs_alloc_zero_array(exposures->servers_count, sizeof *exposures->servers);
    exposures->units = dfs_alloc_zero_array(exposures->servers_count, sizeof *exposures->units);
    for (uint32_t i = 0; i < exposures->servers_count; i++) {
        for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++)
            exposures->servers[i].unit[kind] = sim_unit_of(run, kind, i);
    }
    return exposures;
}

void sim_exposures_free(struct sim_exposures *exposures)
{
    dfs_free(exposures->blocks);
    dfs_free(exposures->servers);
    dfs_free(exposures->units);
    dfs_free(exposures);
}

static void units_reset(struct sim_exposures *exposures)
{
    for (uint32_t i = 0; i < exposures->servers_count; i++) {
        struct server *server = &exposures->servers[i];

        server->replicas = 0;
        server->is_up = sim_host_is_up(exposures->run->cluster->data[i].host);
        /* A unit has the number of its first server, so it is reset before any of its servers marks it. */
        for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
            exposures->units[i][kind] = UNIT_DOWN;
            if (server->is_up)
                exposures->units[server->unit[kind]][kind] = UNIT_SAFE;
        }
    }
}

/* Marks the units that hold all of the block's replicas. Returns the number of replicas. */
static uint32_t block_look(struct sim_exposures *exposures, const struct sim_block *block)
{
    const struct server *first = NULL;
    bool is_spread[SIM_UNIT_KINDS] = {false};
    uint32_t replicas = 0;

    for (uint32_t i = 0; i < block->holders_count && i < SIM_COPIES_PLACES_MAX; i++) {
        struct server *server = &exposures->servers[block->holders[i].data];

        if ((block->holding >> i & 1) == 0 || !server->is_up)
            continue;
        first = first != NULL ? first : server;
        replicas++;
        server->replicas++;
        for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++)
            is_spread[kind] = is_spread[kind] || server->unit[kind] != first->unit[kind];
    }
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS && first != NULL; kind++) {
        if (!is_spread[kind])
            exposures->units[first->unit[kind]][kind] = UNIT_FATAL;
    }
    return replicas;
}

/* The same for a block that has only shards. Returns the number of replicas that would be as safe. */
static uint32_t shards_look(struct sim_exposures *exposures, const struct sim_stripe *stripe)
{
    const struct server *holders[DFS_SHARDS];
    uint32_t count = 0;

    for (uint32_t n = 0; n < DFS_SHARDS; n++) {
        const struct sim_block *shard = stripe->shards[n];

        for (uint32_t i = 0; i < shard->holders_count && i < SIM_COPIES_PLACES_MAX; i++) {
            struct server *server = &exposures->servers[shard->holders[i].data];

            if ((shard->holding >> i & 1) == 0 || !server->is_up)
                continue;
            server->replicas++;
            holders[count++] = server;
            break;
        }
    }
    for (uint32_t i = 0; i < count && count >= DFS_SHARDS_NEEDED; i++) {
        for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
            uint32_t elsewhere = 0;

            for (uint32_t k = 0; k < count; k++)
                elsewhere += holders[k]->unit[kind] != holders[i]->unit[kind];
            if (elsewhere < DFS_SHARDS_NEEDED)
                exposures->units[holders[i]->unit[kind]][kind] = UNIT_FATAL;
        }
    }
    return sim_shards_as_replicas(count);
}

struct sim_exposure sim_exposures_look(struct sim_exposures *exposures)
{
    struct sim_exposure exposure = {.is_whole = true};

    units_reset(exposures);
    for (size_t i = 0; i < exposures->blocks_count; i++) {
        const struct sim_block *block = exposures->blocks[i];
        const uint32_t replicas =
            block->stripe != NULL ? shards_look(exposures, block->stripe) : block_look(exposures, block);

        if (replicas > 0 && replicas < block->risk.wanted) {
            exposure.is_whole = false;
            exposure.degraded[replicas]++;
        }
    }
    for (uint32_t i = 0; i < exposures->servers_count; i++) {
        for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
            exposure.fatal[kind] += exposures->units[i][kind] == UNIT_FATAL;
            exposure.safe[kind] += exposures->units[i][kind] == UNIT_SAFE;
        }
    }
    return exposure;
}

/* The number of replicas, plus one so that an empty unit can be selected too. 0: the unit is not safe. */
static double size_of(const struct sim_exposures *exposures, enum sim_unit_kind kind, uint32_t unit)
{
    double size = 1;

    if (exposures->units[unit][kind] != UNIT_SAFE)
        return 0;
    for (uint32_t i = 0; i < exposures->servers_count; i++)
        size += exposures->servers[i].unit[kind] == unit ? exposures->servers[i].replicas : 0;
    return size;
}

uint32_t sim_exposures_select(const struct sim_exposures *exposures, enum sim_unit_kind kind, double share,
                              double *ret_weight)
{
    double total = 0;
    uint32_t count = 0;
    uint32_t unit = 0;

    for (uint32_t i = 0; i < exposures->servers_count; i++) {
        total += size_of(exposures, kind, i);
        count += exposures->units[i][kind] == UNIT_SAFE;
    }
    DFS_ASSERT(count > 0 && share < 1);
    double sum = size_of(exposures, kind, 0);

    while (sum <= share * total)
        sum += size_of(exposures, kind, ++unit);
    *ret_weight = total / count / size_of(exposures, kind, unit);
    return unit;
}
