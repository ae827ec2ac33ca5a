/*
 * repair_domains.c - counts blocks by the failure domains of their replicas, so that nobody has to scan for the answer.
 *
 * It takes two bytes a block: its kind.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/mem.h"

#include <string.h>

#define KINDS_ROOM_FIRST 4096

_Static_assert(DFS_REPLICAS_MAX <= 9, "kind_of() stores each replica count in one decimal digit, so the maximum is 9");

static uint32_t lesser(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static uint16_t kind_of(struct meta_least has)
{
    return (uint16_t)(100 * has.servers + 10 * has.domains.zones + has.domains.hosts);
}

static struct meta_least what_is(uint32_t kind)
{
    return (struct meta_least){.servers = kind / 100, .domains = {.zones = kind / 10 % 10, .hosts = kind % 10}};
}

static bool is_misplaced(const struct meta_census *census, uint32_t kind)
{
    const struct meta_least has = what_is(kind);

    return has.domains.zones < lesser(has.servers, census->domains.zones) ||
           has.domains.hosts < lesser(has.servers, census->domains.hosts);
}

static uint16_t kind_at(const struct meta_census *census, meta_block_no number)
{
    return number < census->kinds_room ? census->kinds[number] : 0;
}

static void kinds_grow(struct meta_census *census, meta_block_no number)
{
    const uint32_t room = number + number / 8 + KINDS_ROOM_FIRST;

    census->kinds = dfs_realloc_array(census->kinds, room, sizeof *census->kinds);
    memset(census->kinds + census->kinds_room, 0, (room - census->kinds_room) * sizeof *census->kinds);
    census->kinds_room = room;
}

static void kind_set(struct meta_repair *repair, meta_block_no number, uint16_t kind)
{
    struct meta_census *census = &repair->census;
    const uint16_t before = kind_at(census, number);

    if (kind == before)
        return;
    if (number >= census->kinds_room)
        kinds_grow(census, number);
    census->kinds[number] = kind;
    census->blocks[before] -= before != 0;
    census->blocks[kind] += kind != 0;
    census->misplaced -= is_misplaced(census, before);
    if (is_misplaced(census, kind)) {
        census->misplaced++;
        repair->stirred = true;
    }
}

void meta_census_count(struct meta_repair *repair, meta_block_no number)
{
    uint16_t nodes[META_COPIES_EXAMINED_MAX];
    uint32_t count = 0;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0 && count < META_COPIES_EXAMINED_MAX;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if ((copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0 &&
            (meta_repair_rights_on(repair, copy) & META_RIGHT_STAYS) != 0)
            nodes[count++] = copy->node;
    }
    const struct dfs_domains domains = dfs_placement_domains(repair->ring, nodes, count);
    /* Surplus replicas are about to be removed. */
    const uint32_t servers = lesser(count, meta_repair_block(repair, number)->file->copies_wanted);
    const struct meta_least has = {servers, {lesser(domains.zones, servers), lesser(domains.hosts, servers)}};

    kind_set(repair, number, kind_of(has));
}

void meta_census_forget(struct meta_repair *repair, meta_block_no number)
{
    kind_set(repair, number, 0);
}

void meta_repair_domains_changed(struct meta_repair *repair)
{
    struct meta_census *census = &repair->census;
    bool has_zone[DFS_ZONES_MAX] = {false};
    bool has_host[DFS_NODES_MAX] = {false};

    census->domains = (struct dfs_domains){0, 0};
    census->servers = 0;
    for (uint32_t i = 0; i < repair->rooms->count; i++) {
        const struct dfs_domain domain = dfs_keyring_domain(repair->ring, (uint16_t)i);

        if ((repair->rooms->at[i].rights & META_RIGHT_STAYS) == 0)
            continue;
        census->servers++;
        census->domains.zones += !has_zone[domain.zone];
        census->domains.hosts += !has_host[domain.host];
        has_zone[domain.zone] = true;
        has_host[domain.host] = true;
    }
    census->misplaced = 0;
    for (uint32_t kind = 1; kind < META_KINDS; kind++) {
        if (census->blocks[kind] > 0 && is_misplaced(census, kind))
            census->misplaced += census->blocks[kind];
    }
    repair->stirred = true;
}

bool meta_repair_is_misplaced(const struct meta_repair *repair, meta_block_no number)
{
    return is_misplaced(&repair->census, kind_at(&repair->census, number));
}

static void least_lower(struct meta_least *least, struct meta_least has)
{
    least->servers = lesser(least->servers, has.servers);
    least->domains.zones = lesser(least->domains.zones, has.domains.zones);
    least->domains.hosts = lesser(least->domains.hosts, has.domains.hosts);
}

struct meta_least meta_repair_least(const struct meta_repair *repair, uint32_t wanted)
{
    const struct meta_census *census = &repair->census;
    struct meta_least least = {wanted, {wanted, wanted}};

    least_lower(&least, (struct meta_least){census->servers, census->domains});
    for (uint32_t kind = 1; kind < META_KINDS; kind++) {
        if (census->blocks[kind] > 0)
            least_lower(&least, what_is(kind));
    }
    return least;
}
