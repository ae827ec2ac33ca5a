/*
 * repair_domains.c - counts blocks by the failure domains of their replicas, so that nobody has to scan for the answer.
 *
 * It takes four bytes a block.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/mem.h"
#include "core/meta/copies/risk.h"

#include <string.h>

#define COUNTED_ROOM_FIRST 4096

static_assert(DFS_REPLICAS_MAX <= 9, "kind_of() stores each replica count in one decimal digit, so the maximum is 9");
static_assert(DFS_NODES_MAX < 1 << 13, "struct meta_counted has 13 bits for a server");

static uint32_t lesser(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static uint16_t kind_of(struct meta_least has)
{
    return (uint16_t)(100 * has.disks + 10 * has.domains.zones + has.domains.hosts);
}

/* Blocks that depend on shards have kinds below those of replicas. Each of their three figures is from 1 to 3. */
#define KIND_SOME_SHARDS 1
#define KIND_ALL_SHARDS 31
#define KIND_REPLICAS 100

static uint16_t kind_of_shards(const struct meta_margin *margin)
{
    const uint32_t disks = lesser(margin->fatal.disks, 3) - 1;
    const uint32_t zones = lesser(margin->fatal.domains.zones, 3) - 1;
    const uint32_t hosts = lesser(margin->fatal.domains.hosts, 3) - 1;

    return (uint16_t)((margin->shards == DFS_SHARDS ? KIND_ALL_SHARDS : KIND_SOME_SHARDS) + 9 * disks + 3 * zones +
                      hosts);
}

static struct meta_least what_is(uint32_t kind)
{
    if (kind >= KIND_REPLICAS || kind == 0)
        return (struct meta_least){.disks = kind / 100, .domains = {.zones = kind / 10 % 10, .hosts = kind % 10}};
    kind -= kind >= KIND_ALL_SHARDS ? KIND_ALL_SHARDS : KIND_SOME_SHARDS;
    return (struct meta_least){.disks = kind / 9 + 1, .domains = {.zones = kind / 3 % 3 + 1, .hosts = kind % 3 + 1}};
}

/* The fewest of so many domains that are fatal for six shards, if these are spread evenly. */
static uint32_t best_for_shards(uint32_t domains)
{
    return domains >= DFS_SHARDS ? 3 : domains * DFS_SHARDS_PARITY >= DFS_SHARDS ? 2 : 1;
}

static bool is_misplaced(const struct meta_census *census, uint32_t kind)
{
    const struct meta_least has = what_is(kind);

    if (kind < KIND_REPLICAS)
        return kind >= KIND_ALL_SHARDS && (has.disks < best_for_shards(census->disks) ||
                                           has.domains.zones < best_for_shards(census->domains.zones) ||
                                           has.domains.hosts < best_for_shards(census->domains.hosts));
    return has.domains.zones < lesser(has.disks, census->domains.zones) ||
           has.domains.hosts < lesser(has.disks, census->domains.hosts);
}

static struct meta_counted counted_at(const struct meta_census *census, meta_block_no number)
{
    return number < census->counted_room ? census->counted[number] : (struct meta_counted){0};
}

static void counted_grow(struct meta_census *census, meta_block_no number)
{
    const uint32_t room = number + number / 8 + COUNTED_ROOM_FIRST;

    census->counted = dfs_realloc_array(census->counted, room, sizeof *census->counted);
    memset(census->counted + census->counted_room, 0, (room - census->counted_room) * sizeof *census->counted);
    census->counted_room = room;
}

/* `one` is 1 or minus one. */
static void tally(struct meta_repair *repair, struct meta_counted counted, uint64_t one)
{
    struct meta_census *census = &repair->census;

    census->blocks[counted.kind] += counted.kind != 0 ? one : 0;
    census->misplaced += is_misplaced(census, counted.kind) ? one : 0;
    census->misclassed += counted.is_misclassed != 0 ? one : 0;
    census->degraded += counted.is_degraded != 0 ? one : 0;
    census->unreadable += counted.is_unreadable != 0 ? one : 0;
    census->unstored += counted.is_unstored != 0 ? one : 0;
    if (counted.vital != 0)
        meta_repair_node_need(repair, (uint16_t)(counted.vital - 1))->vital += (uint32_t)one;
}

static void counted_set(struct meta_repair *repair, meta_block_no number, struct meta_counted counted)
{
    struct meta_census *census = &repair->census;

    if (number >= census->counted_room)
        counted_grow(census, number);
    repair->stirred |= counted.kind != census->counted[number].kind && is_misplaced(census, counted.kind);
    repair->stirred |= counted.is_misclassed > census->counted[number].is_misclassed;
    tally(repair, census->counted[number], UINT64_MAX);
    tally(repair, counted, 1);
    census->counted[number] = counted;
}

static bool is_misclassed(const struct meta_repair *repair, meta_block_no number, uint32_t replicas)
{
    const uint32_t storage_class = counted_at(&repair->census, number).storage_class;
    const bool wants_fast = storage_class == META_CLASS_FAST;
    uint32_t matching = 0;

    if (storage_class == META_CLASS_UNKNOWN || repair->rooms->fast == 0)
        return false;
    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0; no = meta_blockmap_next(repair->map, no))
        matching += meta_room_is_fast(repair->rooms, meta_blockmap_copy(repair->map, no)->node) == wants_fast;
    return matching < lesser(replicas, repair->census.class_room[wants_fast]);
}

static uint32_t vital_field(bool is_readable, uint16_t node)
{
    return is_readable && node != META_NODE_NONE ? node + 1u : 0;
}

void meta_census_count(struct meta_repair *repair, meta_block_no number, const struct meta_margin *margin)
{
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, number);
    const bool is_readable = margin->access > META_ACCESS_UNFIT;
    uint16_t vital = margin->vital;

    if (stripe != NULL) {
        uint16_t vitals[DFS_SHARDS + 1];

        meta_margin_vitals(repair, stripe, margin->access, vitals);
        for (uint32_t i = 0; i < DFS_SHARDS; i++)
            counted_set(repair, stripe->shards[i],
                        (struct meta_counted){.vital = vital_field(is_readable, vitals[i]) & 0x1fffu});
        vital = vitals[DFS_SHARDS];
    }
    counted_set(
        repair, number,
        (struct meta_counted){.kind = (margin->shards > 0 ? kind_of_shards(margin) : kind_of(margin->fatal)) & 0x3ffu,
                              .vital = vital_field(is_readable, vital) & 0x1fffu,
                              .storage_class = counted_at(&repair->census, number).storage_class,
                              .is_misclassed = margin->shards == 0 && is_misclassed(repair, number, margin->copies),
                              .is_irregular = margin->is_irregular,
                              .is_degraded = !margin->is_lost && margin->unavailable > 0,
                              .is_unreadable = !margin->is_lost && margin->is_stored && !is_readable,
                              .is_unstored = margin->is_lost || !margin->is_stored});
}

void meta_census_forget(struct meta_repair *repair, meta_block_no number)
{
    if (number < repair->census.counted_room)
        counted_set(repair, number, (struct meta_counted){0});
}

void meta_repair_recount(struct meta_repair *repair, meta_block_no number)
{
    const meta_block_no block = meta_block_whole(repair->map, number);
    const struct meta_margin margin = meta_margin_of(repair, block, NULL);

    meta_census_count(repair, block, &margin);
}

void meta_repair_class_set(struct meta_repair *repair, meta_block_no number, enum meta_class storage_class)
{
    struct meta_counted counted = counted_at(&repair->census, number);

    counted.storage_class = storage_class & 3u;
    counted_set(repair, number, counted);
    meta_repair_recount(repair, number);
}

bool meta_repair_wants_fast(const struct meta_repair *repair, meta_block_no number)
{
    const uint32_t storage_class = counted_at(&repair->census, number).storage_class;
    const meta_copy_no first = meta_blockmap_first(repair->map, number);

    if (storage_class != META_CLASS_UNKNOWN)
        return storage_class == META_CLASS_FAST;
    return first != 0 && meta_room_is_fast(repair->rooms, meta_blockmap_copy(repair->map, first)->node);
}

bool meta_repair_is_misclassed(const struct meta_repair *repair, meta_block_no number)
{
    return counted_at(&repair->census, number).is_misclassed != 0u;
}

/* Replicas share a host only in a cluster that has just one. */
static uint32_t class_room(const struct meta_repair *repair, bool is_fast)
{
    bool has_host[DFS_NODES_MAX] = {false};
    uint32_t count = 0;

    for (uint16_t i = 0; i < (uint16_t)repair->rooms->count; i++) {
        const uint16_t host = dfs_keyring_domain(repair->ring, i).host;

        if ((repair->rooms->at[i].rights & META_RIGHT_STAYS) == 0 || repair->rooms->at[i].is_fast != is_fast)
            continue;
        count += !has_host[host] || repair->census.domains.hosts == 1;
        has_host[host] = true;
    }
    return count;
}

uint32_t meta_repair_vital_blocks(const struct meta_repair *repair, uint16_t index)
{
    const struct meta_repair_node *node = meta_repair_node(repair, index);

    return node != NULL ? node->vital : 0;
}

/* Counts the domains of the members, or of the servers whose copies stay. */
static uint32_t count_domains(const struct meta_repair *repair, enum meta_level level, bool of_members)
{
    bool is_counted[DFS_NODES_MAX] = {false};
    uint32_t count = 0;

    for (uint16_t i = 0; i < (uint16_t)repair->rooms->count; i++) {
        const struct meta_room *room = &repair->rooms->at[i];
        const uint16_t domain = meta_domain_of(repair, i, level);

        if (of_members ? !room->is_member : (room->rights & META_RIGHT_STAYS) == 0)
            continue;
        count += !is_counted[domain];
        is_counted[domain] = true;
    }
    return count;
}

void meta_census_servers_changed(struct meta_repair *repair)
{
    struct meta_census *census = &repair->census;

    census->disks = count_domains(repair, META_DISKS, false);
    census->domains.zones = count_domains(repair, META_ZONES, false);
    census->domains.hosts = count_domains(repair, META_HOSTS, false);
    census->class_room[false] = class_room(repair, false);
    census->class_room[true] = class_room(repair, true);
    census->misplaced = 0;
    for (uint32_t kind = 1; kind < META_KINDS; kind++) {
        if (census->blocks[kind] > 0 && is_misplaced(census, kind))
            census->misplaced += census->blocks[kind];
    }
    repair->stirred = true;
}

bool meta_repair_members_changed(struct meta_repair *repair, bool has_one_disk)
{
    bool has_changed = has_one_disk != repair->has_one_disk;

    repair->has_one_disk = has_one_disk;
    for (enum meta_level level = 0; level < META_LEVELS; level++) {
        const uint32_t count = lesser(count_domains(repair, level, true), DFS_REPLICAS_MAX);

        has_changed |= count != repair->members[level];
        repair->members[level] = count;
    }
    meta_census_servers_changed(repair);
    meta_round_begin(repair);
    return has_changed;
}

enum meta_urgency meta_census_urgency(const struct meta_repair *repair, meta_block_no block)
{
    const struct meta_least fatal = what_is(counted_at(&repair->census, block).kind);

    if (fatal.disks <= 1)
        return META_URGENCY_DISK;
    if ((fatal.domains.hosts == 1 && repair->members[META_HOSTS] > 1) ||
        (fatal.domains.zones == 1 && repair->members[META_ZONES] > 1))
        return META_URGENCY_HOST;
    return fatal.disks == 2 ? META_URGENCY_DISKS : META_URGENCY_OTHER;
}

bool meta_census_is_irregular(const struct meta_repair *repair, meta_block_no block)
{
    return counted_at(&repair->census, block).is_irregular != 0u;
}

bool meta_repair_is_misplaced(const struct meta_repair *repair, meta_block_no number)
{
    return is_misplaced(&repair->census, counted_at(&repair->census, meta_block_whole(repair->map, number)).kind);
}

uint64_t meta_repair_on_one_host(const struct meta_repair *repair)
{
    const struct meta_census *census = &repair->census;
    uint64_t count = 0;
    /* Replicas share a host only if they are misplaced, but shards depend on one as soon as another is missing. */
    const uint32_t end = census->misplaced > 0 ? META_KINDS : KIND_ALL_SHARDS;

    for (uint32_t kind = 1; kind < end && census->domains.hosts > 1; kind++)
        count += what_is(kind).disks > 1 && what_is(kind).domains.hosts == 1 ? census->blocks[kind] : 0;
    return count;
}

static void least_lower(struct meta_least *least, struct meta_least has)
{
    least->disks = lesser(least->disks, has.disks);
    least->domains.zones = lesser(least->domains.zones, has.domains.zones);
    least->domains.hosts = lesser(least->domains.hosts, has.domains.hosts);
}

struct meta_least meta_repair_least(const struct meta_repair *repair, uint32_t wanted)
{
    const struct meta_census *census = &repair->census;
    struct meta_least least = {wanted, {wanted, wanted}};

    least_lower(&least, (struct meta_least){census->disks, census->domains});
    for (uint32_t kind = 1; kind < META_KINDS; kind++) {
        if (census->blocks[kind] > 0)
            least_lower(&least, what_is(kind));
    }
    return least;
}
