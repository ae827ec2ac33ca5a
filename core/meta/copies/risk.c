#include "core/meta/copies/risk.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"

/* The weights of neighbors: one more of each outweighs any number of those after it. */
#define CROWDS_DISK (1u << 20)
#define CROWDS_FULL_HOST (1u << 14)
#define CROWDS_ZONE (1u << 7)
#define CROWDS_HOST 1u

void meta_pieces_init_replicas(struct meta_pieces *pieces, const struct meta_repair *repair, uint32_t wanted)
{
    pieces->repair = repair;
    pieces->wanted = wanted;
    pieces->are_shards = false;
    pieces->count = 0;
}

void meta_pieces_init_shards(struct meta_pieces *pieces, const struct meta_repair *repair)
{
    meta_pieces_init_replicas(pieces, repair, DFS_SHARDS);
    pieces->are_shards = true;
}

void meta_pieces_add(struct meta_pieces *pieces, uint16_t node, uint32_t shards)
{
    DFS_ASSERT(dfs_shards_count(shards) == (pieces->are_shards ? 1 : DFS_SHARDS));
    if (pieces->count == META_COPIES_EXAMINED_MAX)
        return;
    struct meta_piece *piece = &pieces->at[pieces->count++];

    *piece = (struct meta_piece){.node = node, .shards = (uint8_t)shards};
    for (enum meta_level level = 0; level < META_LEVELS; level++)
        piece->domains[level] = meta_domain_of(pieces->repair, node, level);
}

static struct meta_pieces without(const struct meta_pieces *pieces, uint32_t index)
{
    struct meta_pieces rest = *pieces;

    DFS_ASSERT(index < rest.count);
    rest.at[index] = rest.at[--rest.count];
    return rest;
}

/* Risk ------------------------------------------------------------------------------------------------------------- */

/* Fills in the shards of each domain that has a piece, and returns the number of these domains. */
static uint32_t group(const struct meta_pieces *pieces, enum meta_level level, uint8_t *ret_shards)
{
    uint16_t domains[META_COPIES_EXAMINED_MAX];
    uint32_t count = 0;

    for (const struct meta_piece *piece = pieces->at; piece < pieces->at + pieces->count; piece++) {
        uint32_t at = 0;

        while (at < count && domains[at] != piece->domains[level])
            at++;
        if (at == count)
            ret_shards[count++] = 0;
        domains[at] = piece->domains[level];
        ret_shards[at] |= piece->shards;
    }
    return count;
}

/* The shards that a reader lacks without two of the groups, which may be the same one, or none. */
static uint32_t lacking(const uint8_t *shards, uint32_t count, uint32_t first, uint32_t second)
{
    uint32_t left = 0;

    for (uint32_t i = 0; i < count; i++)
        left |= i != first && i != second ? shards[i] : 0;
    return DFS_SHARDS_NEEDED - (uint32_t)dfs_min(dfs_shards_count(left), DFS_SHARDS_NEEDED);
}

uint32_t meta_pieces_fatal(const struct meta_pieces *pieces, enum meta_level level)
{
    uint8_t shards[META_COPIES_EXAMINED_MAX];
    const uint32_t count = group(pieces, level, shards);

    if (!pieces->are_shards)
        return (uint32_t)dfs_min(count, pieces->wanted);
    if (lacking(shards, count, count, count) > 0)
        return 0;
    for (uint32_t i = 0; i < count; i++) {
        if (lacking(shards, count, i, i) > 0)
            return 1;
    }
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (lacking(shards, count, i, k) > 0)
                return 2;
        }
    }
    return DFS_SHARDS_PARITY + 1;
}

/* Regular pieces --------------------------------------------------------------------------------------------------- */

static uint32_t neighbors(const struct meta_piece *pieces, uint32_t count, enum meta_level level, uint16_t domain)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < count; i++)
        found += pieces[i].domains[level] == domain;
    return found;
}

static bool is_within_shares(const struct meta_repair *repair, const struct meta_piece *chosen, uint32_t count,
                             const struct meta_piece *piece)
{
    for (enum meta_level level = 0; level < META_LEVELS; level++) {
        if (neighbors(chosen, count, level, piece->domains[level]) * repair->members[level] >= DFS_SHARDS)
            return false;
    }
    return true;
}

/* The size of the largest regular set that adds shards from `number` on to the chosen ones, or `best` if that is
 * larger. The first try is usually complete. */
static uint32_t extend(const struct meta_pieces *pieces, struct meta_piece *chosen, uint32_t count, uint32_t number,
                       uint32_t best)
{
    if (number == DFS_SHARDS || count + DFS_SHARDS - number <= best)
        return (uint32_t)dfs_max(count, best);
    for (const struct meta_piece *piece = pieces->at; piece < pieces->at + pieces->count; piece++) {
        if (piece->shards != 1u << number || !is_within_shares(pieces->repair, chosen, count, piece))
            continue;
        chosen[count] = *piece;
        best = extend(pieces, chosen, count + 1, number + 1, best);
    }
    return extend(pieces, chosen, count, number + 1, best);
}

uint32_t meta_pieces_regular(const struct meta_pieces *pieces)
{
    struct meta_piece chosen[DFS_SHARDS];
    uint32_t regular = (uint32_t)dfs_min(pieces->count, pieces->wanted);

    if (pieces->are_shards)
        return extend(pieces, chosen, 0, 0, 0);
    for (enum meta_level level = 0; level < META_LEVELS; level++) {
        const uint32_t sharing = pieces->wanted - (uint32_t)dfs_min(pieces->wanted, pieces->repair->members[level]);

        regular = (uint32_t)dfs_min(regular, meta_pieces_fatal(pieces, level) + sharing);
    }
    return regular;
}

bool meta_pieces_add_regular(struct meta_pieces *pieces, uint16_t node)
{
    const uint32_t count = pieces->count;
    const uint32_t before = meta_pieces_regular(pieces);

    meta_pieces_add(pieces, node, DFS_SHARDS_ALL);
    if (meta_pieces_regular(pieces) == before)
        pieces->count = count;
    return pieces->count > count;
}

/* The rules -------------------------------------------------------------------------------------------------------- */

struct grade {
    uint32_t regular;
    uint32_t risks[META_LEVELS];
    uint32_t spread; /* the different shards, or the replicas and their domains as far as they are wanted */
};

static struct grade grade_of(const struct meta_pieces *pieces)
{
    struct grade grade = {.regular = meta_pieces_regular(pieces)};
    uint32_t all = 0;

    for (enum meta_level level = 0; level < META_LEVELS; level++) {
        uint8_t shards[META_COPIES_EXAMINED_MAX];
        const uint32_t count = group(pieces, level, shards);

        for (uint32_t i = 0; i < count; i++) {
            grade.risks[level] += lacking(shards, count, i, i);
            all |= shards[i];
        }
        grade.spread += (uint32_t)dfs_min(count, pieces->wanted);
    }
    grade.spread += (uint32_t)dfs_min(pieces->count, pieces->wanted);
    if (pieces->are_shards)
        grade.spread = dfs_shards_count(all);
    return grade;
}

static bool is_safer(const struct grade *a, const struct grade *b)
{
    return a->risks[META_DISKS] < b->risks[META_DISKS] || a->risks[META_ZONES] < b->risks[META_ZONES] ||
           a->risks[META_HOSTS] < b->risks[META_HOSTS];
}

enum meta_use meta_pieces_use(const struct meta_pieces *pieces, uint16_t node, uint32_t shards)
{
    const struct grade before = grade_of(pieces);
    struct meta_pieces more = *pieces;

    if (before.regular == pieces->wanted)
        return META_USE_NONE;
    if (!pieces->are_shards && pieces->count <= 1)
        return META_USE_VITAL;
    meta_pieces_add(&more, node, shards);
    const struct grade after = grade_of(&more);

    if (after.regular > before.regular || after.risks[META_DISKS] < before.risks[META_DISKS])
        return META_USE_NEEDED;
    return is_safer(&after, &before) || after.spread > before.spread ? META_USE_SPARE : META_USE_NONE;
}

bool meta_piece_is_surplus(const struct meta_pieces *pieces, uint32_t index)
{
    const struct meta_pieces rest = without(pieces, index);
    const struct grade before = grade_of(pieces);
    const struct grade after = grade_of(&rest);

    return after.regular == pieces->wanted ||
           (after.regular == before.regular && after.spread == before.spread && !is_safer(&before, &after));
}

/* A member that was full when it left would not take the piece back. */
static bool awaits_member(const struct meta_pieces *pieces, uint32_t shards, uint32_t regular)
{
    const struct meta_rooms *rooms = pieces->repair->rooms;
    struct meta_pieces more = *pieces;

    for (uint16_t node = 0; node < (uint16_t)rooms->count; node++) {
        if (!rooms->at[node].is_member || !meta_room_is_absent(rooms, node) || meta_room_was_full(rooms, node))
            continue;
        more.count = pieces->count;
        meta_pieces_add(&more, node, shards);
        if (meta_pieces_regular(&more) > regular)
            return true;
    }
    return false;
}

bool meta_piece_yields(const struct meta_pieces *pieces, uint32_t index)
{
    const struct meta_piece *piece = &pieces->at[index];

    if (!pieces->repair->rooms->at[piece->node].is_filling)
        return false;
    const struct meta_pieces rest = without(pieces, index);
    const struct grade before = grade_of(pieces);
    const struct grade after = grade_of(&rest);
    /* Only another copy of a shard proves that its content is not needed. Replicas keep a majority, as writes do. */
    const bool is_replaceable = pieces->are_shards ? after.spread == before.spread
                                                   : 2 * rest.count > pieces->wanted && !is_safer(&before, &after);

    return is_replaceable && after.regular == before.regular && after.risks[META_DISKS] == 0 &&
           awaits_member(&rest, piece->shards, after.regular);
}

/* Places ----------------------------------------------------------------------------------------------------------- */

static uint32_t neighbors_of(const struct meta_pieces *pieces, uint16_t node, enum meta_level level)
{
    return neighbors(pieces->at, pieces->count, level, meta_domain_of(pieces->repair, node, level));
}

uint32_t meta_pieces_crowding(const struct meta_pieces *pieces, uint16_t node, uint32_t except)
{
    const uint32_t own = except < pieces->count;
    const uint32_t on_host = neighbors_of(pieces, node, META_HOSTS) - own;

    DFS_ASSERT(own == 0 || pieces->at[except].node == node);
    return (neighbors_of(pieces, node, META_DISKS) - own) * CROWDS_DISK +
           (pieces->are_shards && on_host >= DFS_SHARDS_PARITY ? CROWDS_FULL_HOST : 0) +
           (neighbors_of(pieces, node, META_ZONES) - own) * CROWDS_ZONE + on_host * CROWDS_HOST;
}

bool meta_pieces_allow_shard(const struct meta_pieces *pieces, uint16_t node)
{
    const uint32_t *members = pieces->repair->members;

    return neighbors_of(pieces, node, META_DISKS) == 0 &&
           (members[META_HOSTS] <= 1 || neighbors_of(pieces, node, META_HOSTS) < DFS_SHARDS_PARITY) &&
           (members[META_ZONES] <= 1 || neighbors_of(pieces, node, META_ZONES) < DFS_SHARDS_PARITY);
}
