#include "core/meta/copies/margin.h"

#include "core/base/minmax.h"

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

/* Surplus replicas do not count, because they are about to be removed. */
static struct meta_least fatal_of(const struct meta_repair *repair, const struct holders *kept, uint32_t wanted)
{
    const struct dfs_domains domains = dfs_placement_domains(repair->ring, kept->nodes, kept->count);
    const uint32_t servers = (uint32_t)dfs_min(kept->count, wanted);

    return (struct meta_least){
        servers,
        {.zones = (uint32_t)dfs_min(domains.zones, servers), .hosts = (uint32_t)dfs_min(domains.hosts, servers)}};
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

struct meta_margin meta_margin_of(const struct meta_repair *repair, meta_block_no number, const bool *stopped)
{
    const struct meta_block *block = meta_blockmap_block(repair->map, number);
    const uint32_t wanted = block->file->copies_wanted;
    struct meta_margin margin = {.is_lost = true,
                                 .vital = META_NODE_NONE,
                                 .is_damaged = block->copies_bad > 0,
                                 .is_rejected = block->copies_count > 0};
    struct holders available = {.count = 0};
    struct holders kept = {.count = 0};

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
        if ((copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0 && (rights & META_RIGHT_STAYS) != 0)
            add(&kept, copy->node);
        if (access == META_ACCESS_GOOD)
            add(&available, copy->node);
        if (access > margin.access) {
            margin.access = access;
            margin.vital = copy->node;
        }
    }
    margin.fatal = fatal_of(repair, &kept, wanted);
    margin.missing = wanted - margin.fatal.servers;
    margin.available = available.count;
    margin.unavailable = wanted - (uint32_t)dfs_min(available.count, wanted);
    margin.surplus = available.count + margin.unavailable - wanted;
    if (available.count > 0)
        margin.vital = vital_of(repair, &available);
    return margin;
}
