#include "core/meta/copies/margin.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/copies/stripe.h"

struct holders {
    uint16_t nodes[META_COPIES_EXAMINED_MAX];
    uint32_t count;
};

static void add(struct holders *holders, uint16_t node)
{
    if (holders->count < META_COPIES_EXAMINED_MAX)
        holders->nodes[holders->count++] = node;
}

static enum meta_access access_of(const struct meta_rooms *rooms, const struct meta_copy *copy)
{
    const enum meta_reads reads = meta_room_reads(rooms, copy->node);

    if (reads == META_READS_NONE)
        return META_ACCESS_NONE;
    if ((copy->flags & META_COPY_BAD) != 0)
        return (copy->flags & META_COPY_UNREAD) != 0 ? META_ACCESS_ERRORS : META_ACCESS_NONE;
    if (meta_room_fitness(rooms, copy->node) == META_UNFIT)
        return META_ACCESS_UNFIT;
    if ((copy->flags & (META_COPY_DOUBTED | META_COPY_EXCESS)) != 0 || copy->stays_closed || reads != META_READS_FULL)
        return META_ACCESS_UNCERTAIN;
    return META_ACCESS_GOOD;
}

static bool may_be_intact(const struct meta_copy *copy, uint8_t rights)
{
    if ((copy->flags & META_COPY_EXCESS) != 0)
        return false;
    return (copy->flags & META_COPY_BAD) != 0 ? (copy->flags & META_COPY_UNREAD) != 0
                                              : (rights & META_RIGHT_COUNTS) != 0;
}

static struct meta_least fatal_of(const struct meta_pieces *kept)
{
    return (struct meta_least){
        meta_pieces_fatal(kept, META_DISKS),
        {.zones = meta_pieces_fatal(kept, META_ZONES), .hosts = meta_pieces_fatal(kept, META_HOSTS)}};
}

/* As meta_pieces_are_complete, from what is known already. */
static bool are_spread(const struct meta_repair *repair, struct meta_least fatal, uint32_t wanted)
{
    return fatal.disks >= dfs_min(wanted, repair->members[META_DISKS]) &&
           fatal.domains.zones >= dfs_min(wanted, repair->members[META_ZONES]) &&
           fatal.domains.hosts >= dfs_min(wanted, repair->members[META_HOSTS]);
}

static uint16_t vital_of(const struct meta_repair *repair, const struct holders *available)
{
    for (uint32_t i = 1; i < available->count; i++) {
        if (dfs_keyring_domain(repair->ring, available->nodes[i]).host !=
            dfs_keyring_domain(repair->ring, available->nodes[0]).host)
            return META_NODE_NONE;
    }
    return available->nodes[0];
}

/* Whether a stopped server has a replica from which the rejected ones are about to be replaced. */
static bool stops_source(const struct meta_blockmap *map, meta_block_no number, const bool *stopped)
{
    for (meta_copy_no no = meta_blockmap_first(map, number); no != 0 && stopped != NULL;
         no = meta_blockmap_next(map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(map, no);

        if (stopped[copy->node] && !copy->stays_closed && (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0)
            return true;
    }
    return false;
}

static struct meta_margin margin_of_replicas(const struct meta_repair *repair, meta_block_no number,
                                             const bool *stopped)
{
    const struct meta_block *block = meta_blockmap_block(repair->map, number);
    const uint32_t wanted = block->file->copies_wanted;
    struct meta_margin margin = {.is_lost = true,
                                 .vital = META_NODE_NONE,
                                 .is_damaged = block->copies_bad > 0,
                                 .is_rejected = block->copies_count > 0};
    struct holders available = {.count = 0};
    struct meta_pieces kept;

    meta_pieces_init_replicas(&kept, repair, wanted);
    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);
        const uint8_t rights = meta_room_rights(repair->rooms, copy->node);
        const enum meta_access access = access_of(repair->rooms, copy);

        margin.is_damaged |= copy->stays_closed;
        margin.is_rejected &= copy->stays_closed;
        if (stopped != NULL && stopped[copy->node]) {
            margin.is_affected |= access > META_ACCESS_ERRORS;
            continue;
        }
        if (copy->stays_closed && stops_source(repair->map, number, stopped))
            continue;
        margin.is_lost &= !may_be_intact(copy, rights);
        margin.is_stored |= (copy->flags & META_COPY_BAD) == 0;
        if (meta_copy_counts(repair, copy, META_RIGHT_STAYS))
            meta_pieces_add(&kept, copy->node, DFS_SHARDS_ALL);
        if (access == META_ACCESS_GOOD)
            add(&available, copy->node);
        if (access > margin.access) {
            margin.access = access;
            margin.vital = copy->node;
        }
    }
    margin.fatal = fatal_of(&kept);
    margin.copies = (uint32_t)dfs_min(kept.count, wanted);
    margin.missing = wanted - margin.copies;
    margin.is_irregular = margin.missing == 0 && !are_spread(repair, margin.fatal, wanted);
    margin.available = available.count;
    margin.unavailable = wanted - (uint32_t)dfs_min(available.count, wanted);
    margin.surplus = available.count + margin.unavailable - wanted;
    if (available.count > 0)
        margin.vital = vital_of(repair, &available);
    return margin;
}

/* Shards ----------------------------------------------------------------------------------------------------------- */

static uint32_t set_of(const struct meta_blockmap *map, const struct meta_stripe *stripe, meta_copy_no copy)
{
    const meta_block_no number = meta_copy_block(map, copy);

    return number == stripe->block ? DFS_SHARDS_ALL
                                   : 1u << dfs_shard_number(meta_blockmap_block(map, number)->generation);
}

static bool suffices(uint32_t shards)
{
    return dfs_shards_count(shards) >= DFS_SHARDS_NEEDED;
}

static void add_durability(const struct meta_pieces *kept, uint32_t lacking, struct meta_margin *margin)
{
    uint32_t shards = 0;

    for (uint32_t i = 0; i < kept->count; i++)
        shards |= kept->at[i].shards;
    if (margin->missing == 0 || !suffices(shards))
        return;
    const struct meta_least fatal = fatal_of(kept);

    margin->shards = dfs_shards_count(shards);
    margin->missing = DFS_SHARDS - margin->shards + lacking;
    margin->is_irregular = margin->missing == 0 && !meta_pieces_are_complete(kept);
    margin->fatal.disks = (uint32_t)dfs_max(margin->fatal.disks, fatal.disks);
    margin->fatal.domains.hosts = (uint32_t)dfs_max(margin->fatal.domains.hosts, fatal.domains.hosts);
    margin->fatal.domains.zones = (uint32_t)dfs_max(margin->fatal.domains.zones, fatal.domains.zones);
}

/* A block with both forms has the better margin. */
static void add_shards(const struct meta_repair *repair, const struct meta_stripe *stripe, const bool *stopped,
                       struct meta_margin *margin)
{
    const struct meta_blockmap *map = repair->map;
    const uint32_t wanted = meta_blockmap_block(map, stripe->block)->file->copies_wanted;
    const uint32_t lacking = wanted - (uint32_t)dfs_min(wanted, META_STRIPE_REPLICAS);
    uint32_t with_access[META_ACCESS_GOOD + 1] = {0};
    uint32_t intact = 0;
    uint32_t stored = 0;
    struct meta_pieces kept;

    meta_pieces_init_shards(&kept, repair);
    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(map, stripe->block, no)) != 0;) {
        const struct meta_copy *copy = meta_blockmap_copy(map, no);
        const enum meta_access access = access_of(repair->rooms, copy);
        const uint32_t shard = set_of(map, stripe, no);

        if (shard == DFS_SHARDS_ALL)
            continue;
        margin->is_damaged |= copy->stays_closed || (copy->flags & (META_COPY_BAD | META_COPY_DOUBTED)) != 0;
        if (stopped != NULL && stopped[copy->node]) {
            margin->is_affected |= access > META_ACCESS_ERRORS;
            continue;
        }
        if (meta_copy_counts(repair, copy, META_RIGHT_STAYS))
            meta_pieces_add(&kept, copy->node, shard);
        intact |= may_be_intact(copy, meta_room_rights(repair->rooms, copy->node)) ? shard : 0;
        stored |= (copy->flags & META_COPY_BAD) == 0 ? shard : 0;
        for (uint32_t level = 0; level <= (uint32_t)access; level++)
            with_access[level] |= shard;
    }
    margin->is_lost &= !suffices(intact);
    margin->is_stored |= suffices(stored);
    margin->is_rejected &= !suffices(stored);
    while (margin->access < META_ACCESS_GOOD && suffices(with_access[margin->access + 1]))
        margin->access++;
    add_durability(&kept, lacking, margin);

    const uint32_t good = dfs_shards_count(with_access[META_ACCESS_GOOD]);

    if (margin->unavailable > 0 && good >= DFS_SHARDS_NEEDED) {
        margin->available = (uint32_t)dfs_max(margin->available, good - DFS_SHARDS_NEEDED + 1);
        margin->unavailable = DFS_SHARDS - good + lacking;
    }
}

struct meta_margin meta_margin_of(const struct meta_repair *repair, meta_block_no number, const bool *stopped)
{
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, number);
    struct meta_margin margin = margin_of_replicas(repair, number, stopped);

    if (stripe != NULL) {
        DFS_ASSERT(stripe->block == number);
        add_shards(repair, stripe, stopped, &margin);
    }
    return margin;
}

void meta_margin_vitals(const struct meta_repair *repair, const struct meta_stripe *stripe, enum meta_access access,
                        uint16_t ret_nodes[DFS_SHARDS + 1])
{
    const struct meta_blockmap *map = repair->map;
    struct holders holders = {.count = 0};
    uint32_t sets[META_COPIES_EXAMINED_MAX];

    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(map, stripe->block, no)) != 0;) {
        if (holders.count < META_COPIES_EXAMINED_MAX &&
            access_of(repair->rooms, meta_blockmap_copy(map, no)) >= access) {
            sets[holders.count] = set_of(map, stripe, no);
            add(&holders, meta_blockmap_copy(map, no)->node);
        }
    }
    for (uint32_t i = 0; i <= DFS_SHARDS; i++)
        ret_nodes[i] = META_NODE_NONE;
    for (uint32_t i = 0; i < holders.count; i++) {
        const uint16_t host = dfs_keyring_domain(repair->ring, holders.nodes[i]).host;
        uint32_t elsewhere = 0;

        for (uint32_t k = 0; k < holders.count; k++)
            elsewhere |= dfs_keyring_domain(repair->ring, holders.nodes[k]).host != host ? sets[k] : 0;
        /* A vital host has something that no other host has, so it gets a place to itself. */
        if (!suffices(elsewhere) && (sets[i] & ~elsewhere) != 0)
            ret_nodes[sets[i] == DFS_SHARDS_ALL ? DFS_SHARDS : __builtin_ctz(sets[i])] = holders.nodes[i];
    }
}
