/*
 * repair_sources.c - chooses the server that sends a copy, or computes it: by load and earlier failures.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/meta/copies/stripe.h"

static bool has_source_that_opens(const struct meta_repair *repair, meta_block_no number, enum meta_verdict worst)
{
    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if (!copy->stays_closed && meta_repair_may_be_source(repair, copy) &&
            meta_room_fitness(repair->rooms, copy->node) <= worst)
            return true;
    }
    return false;
}

/* Whether no replica is missing, so that a transfer can wait for one particular source. */
static bool has_all_sources(const struct meta_repair *repair, meta_block_no number)
{
    uint32_t sources = 0;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0; no = meta_blockmap_next(repair->map, no))
        sources += meta_repair_may_be_source(repair, meta_blockmap_copy(repair->map, no));
    return sources >= meta_block_wanted(repair->map, number);
}

uint16_t meta_repair_choose_source(const struct meta_turn *turn, meta_block_no number)
{
    const struct meta_repair *repair = turn->repair;
    const uint16_t avoid = turn->trouble == NULL ? META_NODE_NONE : turn->trouble->avoid[META_SOURCE];
    const struct meta_repair_node *best = NULL;
    const struct meta_repair_node *busy = NULL;
    const struct meta_move *move = meta_repair_move_of(repair, number);

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);
        const struct meta_repair_node *node = meta_repair_node(repair, copy->node);

        if (!meta_repair_may_be_source(repair, copy) ||
            (copy->stays_closed && has_source_that_opens(repair, number, META_UNFIT)))
            continue;
        if (meta_repair_is_unique(repair, copy) && (copy->node != avoid || has_all_sources(repair, number)))
            return copy->node;
        if (avoid == META_NODE_NONE && meta_room_fitness(repair->rooms, copy->node) == META_UNFIT &&
            has_source_that_opens(repair, number, META_SLOW))
            continue;
        /* A move copies the replica that it removes: another one may be damaged in a way that only a reader sees. */
        if (move != NULL && copy->node == move->from && (copy->node != avoid || has_all_sources(repair, number)))
            return copy->node;
        if (!meta_turn_may_use(turn, copy->node, META_SOURCE)) {
            if (busy == NULL || meta_repair_backlog(node) < meta_repair_backlog(busy))
                busy = node;
        } else if (best == NULL || best->index == avoid ||
                   (node->index != avoid && node->sides[META_SOURCE].running < best->sides[META_SOURCE].running)) {
            best = node;
        }
    }
    if (best == NULL)
        best = busy;
    return best == NULL ? META_NODE_NONE : best->index;
}

static bool can_decode(const struct meta_repair *repair, const struct meta_stripe *stripe)
{
    const struct meta_blockmap *map = repair->map;
    uint32_t shards = 0;

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        for (meta_copy_no no = meta_blockmap_first(map, stripe->shards[i]); no != 0; no = meta_blockmap_next(map, no))
            shards |= meta_repair_may_be_source(repair, meta_blockmap_copy(map, no)) ? 1u << i : 0;
    }
    return dfs_shards_count(shards) >= DFS_SHARDS_NEEDED;
}

/* What speaks against a maker, in the order in which it counts. */
enum objection { UNFIT, FAILED, DECODES, BUSY, BACKLOG, OBJECTIONS };

uint16_t meta_repair_choose_maker(const struct meta_turn *turn, meta_block_no number, uint16_t target)
{
    const struct meta_repair *repair = turn->repair;
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, number);
    const bool decodes = can_decode(repair, stripe);
    uint64_t best[OBJECTIONS] = {UINT64_MAX};
    uint16_t found = META_NODE_NONE;

    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(repair->map, stripe->block, no)) != 0;) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);
        const meta_block_no of = meta_copy_block(repair->map, no);
        const bool is_readable = !copy->stays_closed && meta_repair_may_be_source(repair, copy);
        const bool can_compute = of != number && (of == stripe->block || decodes);

        if (!is_readable || !can_compute || copy->node == target)
            continue;
        const uint64_t rank[OBJECTIONS] = {[UNFIT] = meta_room_fitness(repair->rooms, copy->node) == META_UNFIT,
                                           [FAILED] =
                                               turn->trouble != NULL && turn->trouble->avoid[META_SOURCE] == copy->node,
                                           [DECODES] = of != stripe->block,
                                           [BUSY] = !meta_turn_may_use(turn, copy->node, META_SOURCE),
                                           [BACKLOG] = meta_repair_backlog(repair->nodes[copy->node])};

        if (meta_rank_take(best, rank, OBJECTIONS))
            found = copy->node;
    }
    return found;
}

meta_copy_no meta_repair_bad_copy(const struct meta_repair *repair, meta_block_no number, uint8_t rights, bool unread)
{
    const uint8_t unwanted = META_COPY_EXCESS | (unread ? 0 : META_COPY_UNREAD);

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if ((copy->flags & META_COPY_BAD) != 0 && (copy->flags & unwanted) == 0 &&
            (meta_repair_rights_on(repair, copy) & rights) == rights)
            return no;
    }
    return 0;
}
