#include "core/meta/copies/stripe.h"

#include "core/meta/copies/repair_inside.h"
#include "core/base/minmax.h"

/* A conversion has the lowest priority. */
#define LIVE_SAFE 8

/* The weights of a cost: one more of each outweighs any number of those after it. */
#define COST_SERVER (1u << 20)
#define COST_FULL_HOST (1u << 14)
#define COST_ZONE (1u << 7)
#define COST_HOST 2u

static bool counts(const struct meta_repair *repair, const struct meta_copy *copy, uint8_t rights)
{
    return (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0 &&
           (meta_repair_rights_on(repair, copy) & rights) == rights;
}

static uint32_t count_copies(const struct meta_repair *repair, meta_block_no number, uint8_t rights)
{
    uint32_t count = 0;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0; no = meta_blockmap_next(repair->map, no))
        count += counts(repair, meta_blockmap_copy(repair->map, no), rights);
    return count;
}

static uint32_t count_shards(const struct meta_repair *repair, const struct meta_stripe *stripe, uint8_t rights)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        count += count_copies(repair, stripe->shards[i], rights) > 0;
    return count;
}

void meta_stripe_refresh(const struct meta_repair *repair, struct meta_stripe *stripe)
{
    const uint8_t staying = META_RIGHT_COUNTS | META_RIGHT_STAYS;
    const uint32_t wanted = meta_repair_block(repair, stripe->block)->file->copies_wanted;
    const uint32_t replicas = count_copies(repair, stripe->block, META_RIGHT_COUNTS);
    const uint32_t shards = count_shards(repair, stripe, META_RIGHT_COUNTS);
    const bool can_decode = shards >= DFS_SHARDS_NEEDED;
    const bool shards_suffice = can_decode && wanted <= META_STRIPE_REPLICAS;

    stripe->has_replicas = count_copies(repair, stripe->block, staying) >= wanted;
    stripe->has_shards = count_shards(repair, stripe, staying) == DFS_SHARDS;
    stripe->wants_shards = stripe->goal == META_GOAL_CODED || (can_decode && !stripe->has_replicas);
    stripe->wants_replicas = stripe->goal == META_GOAL_REPLICATED || stripe->has_replicas || !shards_suffice ||
                             (replicas > 0 && !stripe->has_shards);
    if (stripe->has_replicas || stripe->has_shards)
        stripe->live = LIVE_SAFE;
    else
        stripe->live = (uint8_t)dfs_max(replicas, can_decode ? shards - DFS_SHARDS_NEEDED + 1 : 0);
}

/* Places ----------------------------------------------------------------------------------------------------------- */

static void add_transfers(const struct meta_repair *repair, meta_block_no shard, struct meta_spread *spread)
{
    uint32_t running = meta_repair_block(repair, shard)->mark & META_MARK_RUNNING;

    for (const struct dfs_list *at = repair->all.next; running > 0 && at != &repair->all; at = at->next) {
        const struct meta_copying *copying = dfs_container_of_const(at, struct meta_copying, all);

        if (copying->block == shard) {
            meta_spread_add(spread, copying->target.node);
            running--;
        }
    }
}

struct meta_spread meta_shard_siblings(const struct meta_repair *repair, meta_block_no shard)
{
    const struct meta_blockmap *map = repair->map;
    const struct meta_stripe *stripe = meta_stripe_of(map, shard);
    struct meta_spread spread = {.count = 0};

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const uint32_t before = spread.count;

        if (stripe->shards[i] == shard)
            continue;
        for (meta_copy_no no = meta_blockmap_first(map, stripe->shards[i]); no != 0; no = meta_blockmap_next(map, no)) {
            if (counts(repair, meta_blockmap_copy(map, no), META_RIGHT_STAYS))
                meta_spread_add(&spread, meta_blockmap_copy(map, no)->node);
        }
        add_transfers(repair, stripe->shards[i], &spread);
        if (spread.count == before && stripe->goal == META_GOAL_CODED && stripe->targets[i] != META_NODE_NONE)
            meta_spread_add(&spread, stripe->targets[i]);
    }
    return spread;
}

/* How many of the shards are on a server, on its host and in its zone. */
struct neighbors {
    uint32_t server;
    uint32_t host;
    uint32_t zone;
};

static struct neighbors neighbors_of(const struct meta_repair *repair, const struct meta_spread *spread, uint16_t node)
{
    const struct dfs_domain own = dfs_keyring_domain(repair->ring, node);
    struct neighbors found = {0};

    for (uint32_t i = 0; i < spread->count; i++) {
        const struct dfs_domain other = dfs_keyring_domain(repair->ring, spread->nodes[i]);

        found.server += spread->nodes[i] == node;
        found.host += other.host == own.host;
        found.zone += other.zone == own.zone;
    }
    return found;
}

uint32_t meta_spread_cost(const struct meta_repair *repair, const struct meta_spread *spread, uint16_t node)
{
    const struct neighbors near = neighbors_of(repair, spread, node);

    return near.server * COST_SERVER + (near.host >= DFS_SHARDS_PARITY ? COST_FULL_HOST : 0) + near.zone * COST_ZONE +
           near.host * COST_HOST + meta_room_is_fast(repair->rooms, node);
}

bool meta_spread_allows(const struct meta_repair *repair, const struct meta_spread *spread, uint16_t node)
{
    const struct neighbors near = neighbors_of(repair, spread, node);
    const struct dfs_domains all = repair->census.domains;

    return near.server == 0 && (all.hosts <= 1 || near.host < DFS_SHARDS_PARITY) &&
           (all.zones <= 1 || near.zone < DFS_SHARDS_PARITY);
}

/* A bad copy of the shard itself is no obstacle, because its server can replace it. */
static bool is_free_of_shards(const struct meta_repair *repair, meta_block_no shard, uint16_t node)
{
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, shard);

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const meta_copy_no no = meta_blockmap_find(repair->map, stripe->shards[i], node);
        const uint8_t flags = no != 0 ? meta_blockmap_copy(repair->map, no)->flags : 0;
        const bool is_replaced =
            stripe->shards[i] == shard && (flags & (META_COPY_BAD | META_COPY_EXCESS)) == META_COPY_BAD;

        if ((no != 0 && !is_replaced) || meta_repair_find_to(repair, stripe->shards[i], node) != NULL)
            return false;
    }
    return true;
}

bool meta_block_is_absent_from(const struct meta_repair *repair, meta_block_no number, uint16_t node)
{
    return meta_block_is_shard(repair->map, number) ? is_free_of_shards(repair, number, node)
                                                    : meta_blockmap_find(repair->map, number, node) == 0;
}

static bool is_target(const struct meta_repair *repair, uint16_t node)
{
    const uint8_t needed = META_RIGHT_TARGET | META_RIGHT_STAYS;

    return meta_repair_node(repair, node) != NULL && (meta_room_rights(repair->rooms, node) & needed) == needed;
}

bool meta_shard_fits(const struct meta_repair *repair, meta_block_no shard, uint16_t node, uint64_t coming_bytes)
{
    if (!is_target(repair, node) || !is_free_of_shards(repair, shard, node))
        return false;
    const bool has_replica = meta_blockmap_find(repair->map, meta_block_whole(repair->map, shard), node) != 0;

    return meta_room_for_shards(&repair->rooms->at[node], has_replica) >=
           coming_bytes + meta_block_file_bytes(meta_repair_block(repair, shard)->length_bytes);
}

/* The copies of a block's shards that stay. */
struct holdings {
    uint32_t count;
    struct dfs_domain domains[META_COPIES_EXAMINED_MAX];
    uint32_t shards[META_COPIES_EXAMINED_MAX]; /* each a set of one */
};

static struct holdings holdings_of(const struct meta_repair *repair, meta_block_no shard, uint16_t only)
{
    const struct meta_blockmap *map = repair->map;
    const struct meta_stripe *stripe = meta_stripe_of(map, shard);
    struct holdings all = {.count = 0};

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        for (meta_copy_no no = meta_blockmap_first(map, stripe->shards[i]); no != 0; no = meta_blockmap_next(map, no)) {
            const struct meta_copy *copy = meta_blockmap_copy(map, no);
            const bool is_left_out = stripe->shards[i] == shard && only != META_NODE_NONE && copy->node != only;

            if (is_left_out || !counts(repair, copy, META_RIGHT_STAYS) || all.count == META_COPIES_EXAMINED_MAX)
                continue;
            all.domains[all.count] = dfs_keyring_domain(repair->ring, copy->node);
            all.shards[all.count++] = 1u << i;
        }
    }
    return all;
}

uint32_t meta_shard_exposure(const struct meta_repair *repair, meta_block_no shard, uint16_t only)
{
    const struct holdings all = holdings_of(repair, shard, only);
    uint32_t exposure = 0;

    for (uint32_t i = 0; i < all.count; i++) {
        uint32_t beyond_host = 0;
        uint32_t beyond_zone = 0;
        bool is_first_of_host = true;
        bool is_first_of_zone = true;

        for (uint32_t k = 0; k < all.count; k++) {
            beyond_host |= all.domains[k].host != all.domains[i].host ? all.shards[k] : 0;
            beyond_zone |= all.domains[k].zone != all.domains[i].zone ? all.shards[k] : 0;
            is_first_of_host &= k >= i || all.domains[k].host != all.domains[i].host;
            is_first_of_zone &= k >= i || all.domains[k].zone != all.domains[i].zone;
        }
        exposure += is_first_of_host && dfs_shards_count(beyond_host) < DFS_SHARDS_NEEDED;
        exposure += is_first_of_zone && dfs_shards_count(beyond_zone) < DFS_SHARDS_NEEDED;
    }
    return exposure;
}

/* Whether a shard is missing, and every server already has another one. */
static bool lacks_server(const struct meta_repair *repair, meta_block_no shard)
{
    if (count_shards(repair, meta_stripe_of(repair->map, shard), META_RIGHT_COUNTS) == DFS_SHARDS)
        return false;
    for (uint16_t node = 0; node < (uint16_t)repair->rooms->count; node++) {
        if (is_target(repair, node) && is_free_of_shards(repair, shard, node))
            return false;
    }
    return true;
}

bool meta_shard_needs_duplicate(const struct meta_repair *repair, meta_block_no shard)
{
    const uint32_t present = meta_shard_exposure(repair, shard, META_NODE_NONE);

    if (lacks_server(repair, shard))
        return false;
    for (meta_copy_no no = meta_blockmap_first(repair->map, shard); no != 0; no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if (counts(repair, copy, META_RIGHT_STAYS) && meta_shard_exposure(repair, shard, copy->node) <= present)
            return false;
    }
    return true;
}

bool meta_stripe_holders(const struct meta_repair *repair, const struct meta_stripe *stripe,
                         uint16_t ret_nodes[DFS_SHARDS])
{
    const struct meta_blockmap *map = repair->map;

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        ret_nodes[i] = META_NODE_NONE;
        for (meta_copy_no no = meta_blockmap_first(map, stripe->shards[i]); no != 0; no = meta_blockmap_next(map, no)) {
            const struct meta_copy *copy = meta_blockmap_copy(map, no);

            if (counts(repair, copy, META_RIGHT_COUNTS | META_RIGHT_STAYS | META_RIGHT_SOURCE) && !copy->stays_closed &&
                (copy->flags & META_COPY_DOUBTED) == 0 && meta_room_fitness(repair->rooms, copy->node) != META_UNFIT)
                ret_nodes[i] = copy->node;
        }
        if (ret_nodes[i] == META_NODE_NONE)
            return false;
    }
    return true;
}

bool meta_holders_are_within_limit(const struct meta_repair *repair, const uint16_t nodes[DFS_SHARDS])
{
    struct meta_spread spread = {.count = 0};

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        if (!meta_spread_allows(repair, &spread, nodes[i]))
            return false;
        meta_spread_add(&spread, nodes[i]);
    }
    return true;
}

bool meta_block_lacks_room(const struct meta_repair *repair, meta_block_no number)
{
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, number);

    if (stripe != NULL && (stripe->has_replicas || stripe->has_shards))
        return false;
    if (stripe == NULL || stripe->block == number)
        return meta_repair_block(repair, number)->copies_count < repair->rooms->targets;
    const struct meta_spread siblings = meta_shard_siblings(repair, number);
    const bool is_drained = count_copies(repair, number, META_RIGHT_COUNTS) > 0;

    for (uint16_t node = 0; node < (uint16_t)repair->rooms->count; node++) {
        if (is_target(repair, node) && is_free_of_shards(repair, number, node) &&
            !meta_shard_fits(repair, number, node, 0) && (!is_drained || meta_spread_allows(repair, &siblings, node)))
            return true;
    }
    return false;
}
