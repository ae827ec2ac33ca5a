#include "sim/drill/census.h"

#include "core/base/minmax.h"
#include "sim/replicas/copies.h"

/* Returns the number of replicas. */
static uint32_t count_block(const struct sim_block *block, double bytes, const struct sim_host_set *absent,
                            double *stored_bytes)
{
    uint32_t replicas = 0;

    for (uint32_t i = 0; i < block->holders_count && i < SIM_COPIES_PLACES_MAX; i++) {
        if ((block->holding >> i & 1) == 0 || sim_host_set_has(absent, 2 + block->holders[i].data))
            continue;
        replicas++;
        if (stored_bytes != NULL)
            stored_bytes[block->holders[i].data] += bytes;
    }
    return replicas;
}

struct sim_census sim_census_take(const struct sim_run *run, const struct sim_sample *sample,
                                  const struct sim_host_set *absent, bool is_drain, double *ret_stored_bytes)
{
    struct sim_census census = {.replication = 0};
    const struct sim_version *version = NULL;

    for (uint32_t i = 0; ret_stored_bytes != NULL && i < run->cluster->options.data; i++)
        ret_stored_bytes[i] = 0;
    /* Each file of a sample has one block. */
    while ((version = sim_copies_version_next(run->copies, version)) != NULL) {
        const uint32_t wanted = version->replication;
        const double bytes = sample->levels[wanted].data_bytes / (double)sample->levels[wanted].blocks;
        const uint32_t replicas = count_block(version->blocks[0], bytes, absent, ret_stored_bytes);

        if (replicas == 0 && !is_drain) {
            census.lost_bytes += bytes;
            census.lost_single_bytes += wanted == 1 ? bytes : 0;
        } else if (replicas < wanted) {
            census.missing_bytes += bytes * (wanted - replicas);
            census.replication = wanted > census.replication ? wanted : census.replication;
            census.most_missing = (uint32_t)dfs_max(census.most_missing, wanted - replicas);
        }
    }
    return census;
}

/* Returns `servers` if all are taken. */
static uint32_t emptiest(const struct sim_host_set *taken, const double *free_bytes, uint32_t servers)
{
    uint32_t best = servers;

    for (uint32_t i = 0; i < servers; i++) {
        if ((best == servers || free_bytes[i] > free_bytes[best]) && !sim_host_set_has(taken, 2 + i))
            best = i;
    }
    return best;
}

double sim_census_unplaced(const struct sim_run *run, const struct sim_sample *sample,
                           const struct sim_host_set *absent, double *free_bytes)
{
    const uint32_t servers = run->cluster->options.data;
    const struct sim_version *version = NULL;
    double unplaced_bytes = 0;

    while ((version = sim_copies_version_next(run->copies, version)) != NULL) {
        const struct sim_block *block = version->blocks[0];
        const uint32_t wanted = version->replication;
        const double bytes = sample->levels[wanted].data_bytes / (double)sample->levels[wanted].blocks;
        uint32_t replicas = count_block(block, bytes, absent, NULL);

        if (replicas >= wanted)
            continue;
        struct sim_host_set taken = *absent;

        for (uint32_t i = 0; i < block->holders_count && i < SIM_COPIES_PLACES_MAX; i++)
            sim_host_set_add(&taken, 2 + block->holders[i].data);
        for (; replicas < wanted; replicas++) {
            const uint32_t best = emptiest(&taken, free_bytes, servers);

            if (best == servers || free_bytes[best] < bytes)
                break;
            free_bytes[best] -= bytes;
            sim_host_set_add(&taken, 2 + best);
        }
        unplaced_bytes += bytes * (wanted - replicas);
    }
    return unplaced_bytes;
}
