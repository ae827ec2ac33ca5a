#include "sim/drill/census.h"

#include "core/base/minmax.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/shards.h"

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

/* The one block of a sample's file, whose parts are its replicas or its different shards. */
struct parts {
    uint32_t wanted;
    uint32_t needed; /* to read it */
    uint32_t count;
    double bytes; /* of each */
};

static struct parts parts_of(const struct sim_version *version, const struct sim_sample *sample,
                             const struct sim_host_set *absent, double *stored_bytes)
{
    const struct sim_stripe *stripe = version->blocks[0]->stripe;
    const uint32_t level = stripe != NULL ? SIM_LEVEL_CODED : version->replication;
    struct parts parts = {.wanted = sim_level_servers(level),
                          .needed = stripe != NULL ? DFS_SHARDS_NEEDED : 1,
                          .bytes = sim_level_share(level) * sample->levels[level].data_bytes /
                                   (double)sample->levels[level].blocks};

    if (stripe == NULL)
        parts.count = count_block(version->blocks[0], parts.bytes, absent, stored_bytes);
    for (uint32_t i = 0; stripe != NULL && i < DFS_SHARDS; i++)
        parts.count += count_block(stripe->shards[i], parts.bytes, absent, stored_bytes) > 0;
    return parts;
}

static void add_holders(const struct sim_block *block, struct sim_host_set *set)
{
    for (uint32_t i = 0; i < block->holders_count && i < SIM_COPIES_PLACES_MAX; i++)
        sim_host_set_add(set, 2 + block->holders[i].data);
}

struct sim_census sim_census_take(const struct sim_run *run, const struct sim_sample *sample,
                                  const struct sim_host_set *absent, bool is_drain, double *ret_stored_bytes)
{
    struct sim_census census = {.replication = 0};
    const struct sim_version *version = NULL;

    for (uint32_t i = 0; ret_stored_bytes != NULL && i < run->cluster->options.data; i++)
        ret_stored_bytes[i] = 0;
    while ((version = sim_copies_version_next(run->copies, version)) != NULL) {
        const struct parts parts = parts_of(version, sample, absent, ret_stored_bytes);

        if (parts.count < parts.needed && !is_drain) {
            census.lost_bytes += parts.bytes * parts.needed;
            census.lost_single_bytes += parts.wanted == 1 ? parts.bytes : 0;
        } else if (parts.count < parts.wanted) {
            census.missing_bytes += parts.bytes * (parts.wanted - parts.count);
            census.replication = (uint32_t)dfs_max(census.replication, parts.wanted);
            census.most_missing = (uint32_t)dfs_max(census.most_missing, parts.wanted - parts.count);
            census.lacks_shards |= parts.needed > 1;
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
        const struct parts parts = parts_of(version, sample, absent, NULL);
        const uint32_t wanted = parts.wanted;
        const double bytes = parts.bytes;
        uint32_t replicas = parts.count;

        if (replicas >= wanted)
            continue;
        struct sim_host_set taken = *absent;

        add_holders(block, &taken);
        for (uint32_t i = 0; block->stripe != NULL && i < DFS_SHARDS; i++)
            add_holders(block->stripe->shards[i], &taken);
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
