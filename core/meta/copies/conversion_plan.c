#include "core/meta/copies/conversion_plan.h"

#include "core/meta/copies/stripe.h"
#include "core/meta/nodes/table.h"
#include "core/base/minmax.h"

#define NEEDS_REPAIR "the blocks must be repaired first; see dfs status"
#define NEEDS_SERVERS "a data server is down; start it, or remove it with dfs host remove or dfs node forget"
#define NEEDS_PLACES \
    "too few data servers can take a shard; six must be fit and have free space, " \
    "with at most two counted per host and zone"
#define NEEDS_SPACE "replicas would fill the disks beyond seven eighths; free some space, or add disks"

void meta_plan_add_coming(const struct dfs_meta *meta, const struct meta_stripe *stripe, uint64_t *coming)
{
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const meta_block_no made = stripe->goal == META_GOAL_CODED ? stripe->shards[i] : stripe->block;
        const uint16_t node = stripe->targets[i];

        if (node != META_NODE_NONE && meta_blockmap_find(meta->map, made, node) == 0 &&
            meta_repair_find_to(meta->repair, made, node) == NULL)
            coming[node] += meta_blockmap_block(meta->map, made)->length_bytes;
    }
}

static bool takes_copies(const struct meta_rooms *rooms, uint16_t node)
{
    return !meta_room_is_absent(rooms, node) && (meta_room_rights(rooms, node) & META_RIGHT_STAYS) != 0;
}

/* To shards -------------------------------------------------------------------------------------------------------- */

/* META_NODE_NONE: it has no copy that counts. */
static uint16_t holder_of(const struct dfs_meta *meta, meta_block_no shard)
{
    for (meta_copy_no no = meta_blockmap_first(meta->map, shard); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if ((copy->flags & META_COPY_BAD) == 0 &&
            (meta_room_rights(&meta->nodes->rooms, copy->node) & META_RIGHT_STAYS) != 0)
            return copy->node;
    }
    return META_NODE_NONE;
}

/* Among equal places, that with the most free space. */
static uint16_t shard_target(const struct dfs_meta *meta, const struct meta_stripe *stripe, meta_block_no shard,
                             const struct meta_pieces *pieces, const uint64_t *coming)
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    const uint64_t file_bytes = meta_block_file_bytes(meta_blockmap_block(meta->map, shard)->length_bytes);
    uint16_t best = META_NODE_NONE;
    uint32_t best_cost = UINT32_MAX;
    uint64_t best_bytes = 0;

    for (uint16_t node = 0; node < (uint16_t)rooms->count; node++) {
        if (!takes_copies(rooms, node) || !meta_pieces_allow_shard(pieces, node) ||
            meta_room_for(rooms, node, meta_coding_use(meta->repair, stripe, node)) < coming[node] + file_bytes)
            continue;
        const uint32_t cost = 2 * meta_pieces_crowding(pieces, node, UINT32_MAX) + meta_room_is_fast(rooms, node);
        const uint64_t bytes = meta_room_for(rooms, node, META_USE_CODING_BESIDE) - coming[node];

        if (cost < best_cost || (cost == best_cost && bytes > best_bytes)) {
            best = node;
            best_cost = cost;
            best_bytes = bytes;
        }
    }
    return best;
}

static bool plan_shards(const struct dfs_meta *meta, struct meta_stripe *stripe, const uint64_t *coming)
{
    struct meta_pieces pieces;

    meta_pieces_init_shards(&pieces, meta->repair);
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const uint16_t node = holder_of(meta, stripe->shards[i]);

        if (node == META_NODE_NONE)
            continue;
        if (!meta_pieces_allow_shard(&pieces, node) || meta_room_fitness(&meta->nodes->rooms, node) == META_UNFIT)
            return false;
        meta_pieces_add(&pieces, node, 1u << i);
    }
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        if (holder_of(meta, stripe->shards[i]) != META_NODE_NONE)
            continue;
        stripe->targets[i] = shard_target(meta, stripe, stripe->shards[i], &pieces, coming);
        if (stripe->targets[i] == META_NODE_NONE)
            return false;
        meta_pieces_add(&pieces, stripe->targets[i], 1u << i);
    }
    return true;
}

/* To replicas ------------------------------------------------------------------------------------------------------ */

struct search {
    const struct dfs_meta *meta;
    meta_block_no block;
    const uint64_t *coming;
};

static bool has_headroom(void *ctx, uint16_t node)
{
    const struct search *search = ctx;
    const struct dfs_meta *meta = search->meta;
    const struct meta_rooms *rooms = &meta->nodes->rooms;

    return takes_copies(rooms, node) && meta_blockmap_find(meta->map, search->block, node) == 0 &&
           meta_room_for(rooms, node, META_USE_OPTIONAL) >=
               search->coming[node] + meta_blockmap_block(meta->map, search->block)->length_bytes;
}

static bool plan_replicas(const struct dfs_meta *meta, struct meta_stripe *stripe, const uint64_t *coming)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, stripe->block);
    const uint32_t wanted = block->file->copies_wanted;
    const struct dfs_keyring *ring = &meta->nodes->ring;
    struct search search = {meta, stripe->block, coming};
    uint16_t nodes[2 * DFS_REPLICAS_MAX];
    struct dfs_placement_rule rule = {.ctx = &search,
                                      .eligible = has_headroom,
                                      .wants_fast = meta_repair_wants_fast(meta->repair, stripe->block),
                                      .holders = nodes,
                                      .rooms = &meta->nodes->rooms};

    for (meta_copy_no no = meta_blockmap_first(meta->map, stripe->block); no != 0;
         no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (rule.holders_count < wanted && (copy->flags & META_COPY_BAD) == 0 &&
            (meta_room_rights(rule.rooms, copy->node) & META_RIGHT_STAYS) != 0)
            nodes[rule.holders_count++] = copy->node;
    }
    const uint32_t missing = wanted - rule.holders_count;
    const uint64_t hash = dfs_placement_hash(&block->file->id, block->index, block->generation);

    if (dfs_placement_choose(ring, hash, missing, &rule, nodes + rule.holders_count) < missing)
        return false;
    for (uint32_t i = 0; i < missing && i < DFS_SHARDS; i++)
        stripe->targets[i] = nodes[rule.holders_count + i];

    const struct dfs_domains used = dfs_placement_domains(ring, nodes, wanted);
    const struct dfs_domains all = meta->repair->census.domains;

    return !stripe->has_shards ||
           (used.hosts >= dfs_min(wanted, all.hosts) && used.zones >= dfs_min(wanted, all.zones));
}

static void clear_targets(struct meta_stripe *stripe)
{
    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        stripe->targets[i] = META_NODE_NONE;
}

const char *meta_plan_conversion(struct dfs_meta *meta, struct meta_stripe *stripe, bool to_shards,
                                 const uint64_t *coming)
{
    meta_stripe_refresh(meta->repair, stripe);
    clear_targets(stripe);
    if (!stripe->can_be_made)
        return NEEDS_REPAIR;
    if (!to_shards) {
        stripe->goal = plan_replicas(meta, stripe, coming) ? META_GOAL_REPLICATED : META_GOAL_NONE;
        return NEEDS_SPACE;
    }
    if (!meta_nodes_are_all_here(meta))
        return NEEDS_SERVERS;
    if (!stripe->has_shards &&
        (!stripe->has_replicas || !meta_queue_is_at_rest(meta_blockmap_block(meta->map, stripe->block)->queue)))
        return NEEDS_REPAIR;
    if (plan_shards(meta, stripe, coming)) {
        stripe->goal = META_GOAL_CODED;
    } else if (stripe->has_replicas && !meta_stripe_is_empty(meta->map, stripe) &&
               !meta_repair_is_misplaced(meta->repair, stripe->block)) {
        clear_targets(stripe);
        stripe->goal = META_GOAL_REPLICATED;
    }
    return NEEDS_PLACES;
}
