#include "core/meta/copies/rebalance.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/journal/journal.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/copies/stripe.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/server/task.h"

#include <string.h>

/* A move that has not ended after so many request timeouts is given up: its target refuses, or other copies cannot be read. */
#define MOVE_TIMEOUTS 20

/* A server gives blocks away only if it has this part more than its share. */
#define SLACK_PART 50

/* After a pass that could not move any block of the wrong class, the next one waits so many heartbeat intervals, and so long for
 * each of these blocks: their search for a target must stay a small part of the server's work. */
#define STUCK_INTERVALS 10
#define STUCK_BLOCK_NS (DFS_MILLISECONDS / 10)
/* The same for each block, after a pass that has left some out. */
#define PARTIAL_BLOCK_NS (DFS_MILLISECONDS / 100)

/* For each data server, until a rate has been measured. */
#define ASSUMED_BYTES_PER_S 20'000'000

static void rebalance_init(struct dfs_meta *meta)
{
    meta->rebalance = dfs_alloc_zero(sizeof *meta->rebalance);
    meta->rebalance->shares = dfs_alloc_zero_array(DFS_NODES_MAX, sizeof *meta->rebalance->shares);
    meta->rebalance->next = 1;
}

static void rebalance_close(struct dfs_meta *meta)
{
    dfs_free(meta->rebalance->shares);
    dfs_free(meta->rebalance);
    meta->rebalance = NULL;
}

bool meta_rebalance_runs(const struct dfs_meta *meta)
{
    return meta->records->rebalance.on != 0;
}

void meta_rebalance_charge(struct dfs_meta *meta, uint64_t bytes)
{
    const uint64_t rate = meta->config.rebalance_bandwidth_bytes_per_s;

    if (rate > 0)
        meta->rebalance->free_at = dfs_time_max(meta->rebalance->free_at, meta->fair) + bytes * DFS_SECONDS / rate;
}

uint64_t meta_rebalance_rate(const struct dfs_meta *meta)
{
    if (meta->config.rebalance_bandwidth_bytes_per_s > 0)
        return meta->config.rebalance_bandwidth_bytes_per_s;
    if (meta->transfers->rate_per_s > 0)
        return meta->transfers->rate_per_s;
    return dfs_max(meta->nodes->rooms.targets, 1) * ASSUMED_BYTES_PER_S;
}

void meta_rebalance_set(struct dfs_meta *meta, bool on)
{
    if (on == meta_rebalance_runs(meta))
        return;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_REBALANCE, &(struct meta_r_rebalance){.on = on});
    meta->rebalance->next = 1;
    meta->rebalance->pass = META_PASS_IDLE;
    meta->nodes_stirred = true;
}

/* Shares -------------------------------------------------------------------------------------------------- */

/* part * whole / all, for sizes of which the product would be too large; a few bytes in a thousand million may be missing. `part` is no more than `all`. */
static uint64_t share_of(uint64_t part, uint64_t whole, uint64_t all)
{
    unsigned shift = 0;

    for (; part > UINT32_MAX; part /= 2)
        all /= 2;
    for (; whole > UINT32_MAX; whole /= 2)
        shift++;
    return all == 0 ? 0 : part * whole / all << shift;
}

/* Shares respect the widest kind of failure domain of which there are several: zones, hosts or servers. */
static uint16_t domain_of(const struct dfs_meta *meta, uint16_t node)
{
    const struct dfs_keyring *ring = &meta->nodes->ring;
    const struct dfs_domain domain = dfs_keyring_domain(ring, node);

    return ring->domains.zones > 1 ? domain.zone : ring->domains.hosts > 1 ? domain.host : node;
}

/* The most replicas of a block that one such domain gets. */
static uint32_t replicas_per_domain(const struct dfs_meta *meta)
{
    const struct dfs_domains all = meta->nodes->ring.domains;
    const uint32_t count = all.zones > 1 ? all.zones : all.hosts;

    return count > 1 && count < meta->config.replication ? meta->config.replication - count + 1 : 1;
}

/* Servers that divide `bytes` in proportion to their disks. */
struct group {
    uint64_t bytes;
    uint64_t disk_bytes;
    bool is_capped;
};

/* Sets share_bytes within one storage class. A domain whose part would exceed its replicas of everything leaves the
 * excess to the others. */
static void divide(const struct dfs_meta *meta, bool is_fast)
{
    struct meta_share *shares = meta->rebalance->shares;
    const uint64_t most_bytes = replicas_per_domain(meta) * meta->map->distinct_bytes;
    struct group rest = {0};
    size_t count = 1;

    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++)
        count = dfs_max(count, domain_of(meta, i) + 1u);
    struct group *domains = dfs_alloc_zero_array(count, sizeof *domains);

    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        const uint16_t domain = domain_of(meta, i);

        if (!shares[i].takes_part || meta_room_is_fast(&meta->nodes->rooms, i) != is_fast)
            continue;
        domains[domain].bytes += shares[i].has_bytes;
        domains[domain].disk_bytes += shares[i].disk_bytes;
        rest.bytes += shares[i].has_bytes;
        rest.disk_bytes += shares[i].disk_bytes;
    }
    for (size_t i = 0; i < count;) {
        struct group *domain = &domains[i++];
        const uint64_t cap = dfs_max(domain->bytes, most_bytes); /* files may have further replicas */

        if (domain->is_capped || share_of(domain->disk_bytes, rest.bytes, rest.disk_bytes) <= cap)
            continue;
        domain->is_capped = true;
        domain->bytes = cap;
        rest.bytes -= cap;
        rest.disk_bytes -= domain->disk_bytes;
        i = 0; /* the other parts have grown; this happens once per replica at most */
    }
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        const struct group *domain = &domains[domain_of(meta, i)];
        const struct group *group = domain->is_capped ? domain : &rest;

        if (meta_room_is_fast(&meta->nodes->rooms, i) == is_fast)
            shares[i].share_bytes = share_of(shares[i].disk_bytes, group->bytes, group->disk_bytes);
    }
    dfs_free(domains);
}

uint64_t meta_rebalance_look(const struct dfs_meta *meta)
{
    const uint8_t needed = META_RIGHT_STAYS | META_RIGHT_SOURCE | META_RIGHT_TARGET;
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    struct meta_share *shares = meta->rebalance->shares;
    uint64_t left_bytes = 0;

    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        shares[i] = (struct meta_share){.takes_part = (meta_room_rights(rooms, i) & needed) == needed &&
                                                      meta_room_fitness(rooms, i) != META_UNFIT,
                                        .has_bytes = meta_blockmap_node(meta->map, i).bytes};
        if (shares[i].takes_part)
            shares[rooms->at[i].first].sharers++;
    }
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        if (!shares[i].takes_part)
            continue;
        shares[i].disk_bytes = shares[i].has_bytes + rooms->at[i].free_bytes / shares[rooms->at[i].first].sharers;
    }
    divide(meta, false);
    if (rooms->fast > 0)
        divide(meta, true);
    dfs_list_each(at, &meta->repair->moves_all)
    {
        const struct meta_move *move = dfs_container_of(at, struct meta_move, all);
        const enum meta_move_state state = meta_repair_move_state(meta->repair, move);

        if (state == META_MOVE_ENDED)
            continue;
        left_bytes += move->length_bytes;
        if (shares[move->from].has_bytes >= move->length_bytes)
            shares[move->from].has_bytes -= move->length_bytes;
        if (state == META_MOVE_COPIES) {
            shares[move->to].has_bytes += move->length_bytes;
            shares[move->to].coming_bytes += move->length_bytes;
        }
    }
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        const struct meta_share *share = &shares[i];

        if (share->takes_part && share->has_bytes > share->share_bytes)
            left_bytes += share->has_bytes - share->share_bytes;
    }
    return left_bytes;
}

static bool may_give(const struct meta_share *share, uint32_t length_bytes)
{
    return share->takes_part && share->has_bytes >= share->share_bytes + length_bytes &&
           share->has_bytes > share->share_bytes + share->share_bytes / SLACK_PART;
}

/* Choosing ------------------------------------------------------------------------------------------------ */

/* Whether it has just the wanted copies, all good ones on servers that stay and take orders. Only one piece of a block
 * moves at a time, because each move assumes that the others stay. */
static bool may_move(const struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const struct meta_stripe *stripe =
        meta_block_is_shard(meta->map, number) ? meta_stripe_of(meta->map, number) : NULL;

    if (!meta_queue_is_at_rest(block->queue) || block->copies_count == 0 ||
        block->copies_count != meta_block_wanted(meta->map, number) || block->copies_bad > 0 ||
        (block->file->flags & META_FILE_EXPIRING) != 0 || meta_repair_move_of(meta->repair, number) != NULL)
        return false;
    for (meta_copy_no no = meta_blockmap_first(meta->map, number); no != 0; no = meta_blockmap_next(meta->map, no)) {
        if (!meta_copy_counts(meta->repair, meta_blockmap_copy(meta->map, no), META_RIGHT_STAYS | META_RIGHT_SOURCE))
            return false;
    }
    for (uint32_t i = 0; i < DFS_SHARDS && stripe != NULL; i++) {
        if (!stripe->has_shards || meta_repair_move_of(meta->repair, stripe->shards[i]) != NULL)
            return false;
    }
    return stripe == NULL || meta_queue_is_at_rest(meta_blockmap_block(meta->map, stripe->block)->queue);
}

/* What the server has beyond its share; negative if it has less. */
static int64_t surplus_of(const struct dfs_meta *meta, uint16_t node)
{
    const struct meta_share *share = &meta->rebalance->shares[node];

    return (int64_t)(share->has_bytes - share->share_bytes);
}

enum motive { MOTIVE_NONE, MOTIVE_BALANCE, MOTIVE_CLASS };

static enum motive motive_of(const struct dfs_meta *meta, meta_block_no number, uint16_t from, uint16_t to)
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    const struct meta_share *shares = meta->rebalance->shares;
    const uint32_t length_bytes = meta_blockmap_block(meta->map, number)->length_bytes;

    if (!shares[to].takes_part || meta_blockmap_find(meta->map, number, to) != 0)
        return MOTIVE_NONE;
    if (meta_room_is_fast(rooms, from) == meta_room_is_fast(rooms, to)) {
        const bool evens = meta_rebalance_runs(meta) && may_give(&shares[from], length_bytes) &&
                           surplus_of(meta, to) + length_bytes <= 0;

        return evens && meta_room_fits(rooms, to, length_bytes) ? MOTIVE_BALANCE : MOTIVE_NONE;
    }
    const bool gains_class = meta_repair_is_misclassed(meta->repair, number) &&
                             meta_room_is_fast(rooms, to) == meta_repair_wants_fast(meta->repair, number);
    const bool fits = meta_room_for(rooms, to, META_USE_OPTIONAL) >= shares[to].coming_bytes + length_bytes;

    return gains_class && fits ? MOTIVE_CLASS : MOTIVE_NONE;
}

/* Whether the block would be no worse with this piece on another server. */
static bool may_leave(struct meta_pieces pieces, uint32_t index, uint16_t to)
{
    meta_pieces_add(&pieces, to, pieces.at[index].shards);
    return meta_piece_is_surplus(&pieces, index);
}

struct route {
    uint16_t from;
    uint16_t to;
    enum motive motive;
    int64_t slope;
};

/* Among equal motives, from the fullest server to the emptiest. */
static struct route best_route(const struct dfs_meta *meta, meta_block_no number)
{
    struct route best = {.motive = MOTIVE_NONE, .slope = INT64_MAX};
    struct meta_pieces pieces;

    meta_pieces_of(meta->repair, number, false, &pieces);
    for (uint32_t i = 0; i < pieces.count; i++) {
        const uint16_t from = pieces.at[i].node;
        const bool may_go = meta_repair_is_misclassed(meta->repair, number) || surplus_of(meta, from) > 0;

        if (pieces.at[i].shards != meta_block_shards(meta->map, number) || !may_go)
            continue;
        for (uint16_t to = 0; to < (uint16_t)meta->nodes->count; to++) {
            const struct route route = {from, to, motive_of(meta, number, from, to),
                                        surplus_of(meta, from) - surplus_of(meta, to)};
            const bool is_better = route.motive != best.motive ? route.motive > best.motive : route.slope > best.slope;

            if (is_better && may_leave(pieces, i, to))
                best = route;
        }
    }
    return best;
}

/* Begins to move the block or shard if that helps. */
static bool try_block(struct dfs_meta *meta, meta_block_no number)
{
    struct meta_share *shares = meta->rebalance->shares;
    const struct meta_block *block = meta_blockmap_block(meta->map, number);

    if (block->file == NULL || !(meta_rebalance_runs(meta) || meta_repair_is_misclassed(meta->repair, number)) ||
        !may_move(meta, number))
        return false;
    const struct route route = best_route(meta, number);

    if (route.motive == MOTIVE_NONE)
        return false;
    shares[route.from].has_bytes -= block->length_bytes;
    shares[route.to].has_bytes += block->length_bytes;
    shares[route.to].coming_bytes += block->length_bytes;
    meta_repair_move(meta->repair, number, route.from, route.to, meta->fair);
    meta_repair_evaluate(meta->repair, number, META_REPAIR_NEWS, meta->fair);
    return true;
}

/* Time ---------------------------------------------------------------------------------------------------- */

/* Forgets moves that have ended, or that cannot end. */
static void moves_end(struct dfs_meta *meta)
{
    const dfs_duration_ns timeout_ns = MOVE_TIMEOUTS * meta->config.request_timeout_ns;
    struct dfs_list *next;

    for (struct dfs_list *at = meta->repair->moves_all.next; at != &meta->repair->moves_all; at = next) {
        const struct meta_move *move = dfs_container_of(at, struct meta_move, all);
        const bool has_ended = meta_repair_move_state(meta->repair, move) == META_MOVE_ENDED;
        /* Trimming has chosen another replica, because the block's domains or the replicas' health have changed. */
        const uint8_t queue = meta_blockmap_block(meta->map, move->block)->queue;
        const bool is_overtaken = meta_queue_is_at_rest(queue) || queue == META_QUEUE_DISPUTED;

        next = at->next;
        if (has_ended && meta_blockmap_find(meta->map, move->block, move->to) != 0) {
            meta->rebalance->moved_blocks++;
            meta->rebalance->moved_bytes += move->length_bytes;
        }
        if (has_ended || is_overtaken || meta->fair >= dfs_time_add(move->begun_at, timeout_ns) ||
            !meta->rebalance->shares[move->to].takes_part) {
            const meta_block_no block = move->block;

            meta_repair_move_forget(meta->repair, block);
            meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
        }
    }
}

/* No block moves while one of its servers is absent, or until its surplus replica is gone after that server's return. */
static bool is_partial(const struct dfs_meta *meta)
{
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, i);

        if (!meta->rebalance->shares[i].takes_part && !node->forgotten && !node->member.draining)
            return true;
    }
    return meta_scans_are_running(meta) || meta->repair->queues[META_QUEUE_EXCESS].count > 0 ||
           meta->repair->queues[META_QUEUE_TRIMMING].count > 0;
}

static void pass_end(struct dfs_meta *meta)
{
    struct meta_rebalance *rebalance = meta->rebalance;
    const dfs_duration_ns interval_ns = meta->config.heartbeat_interval_ns;
    const enum meta_pass pass = rebalance->pass;

    rebalance->is_stuck = pass != META_PASS_MOVING && meta->repair->moves.count == 0;
    rebalance->next = 1;
    rebalance->pass = META_PASS_IDLE;
    if (!rebalance->is_stuck) {
        rebalance->free_at = meta->fair + interval_ns; /* what was moved is counted anew */
        return;
    }
    rebalance->spread_at =
        meta->fair + STUCK_INTERVALS * interval_ns + meta->repair->census.misclassed * STUCK_BLOCK_NS;
    if (meta_rebalance_runs(meta) && pass == META_PASS_PARTIAL) {
        rebalance->free_at = meta->fair + interval_ns + meta->map->blocks.used * PARTIAL_BLOCK_NS;
    } else if (meta_rebalance_runs(meta)) {
        meta_rebalance_set(meta, false);
        dfs_trace_note(&meta->env, DFS_OK, "the data servers are balanced");
    }
}

static bool has_work(const struct dfs_meta *meta)
{
    return meta_rebalance_runs(meta) || meta->repair->census.misclassed > 0;
}

/* When the next block may be looked at. */
static dfs_time_ns look_at(const struct dfs_meta *meta)
{
    const struct meta_rebalance *rebalance = meta->rebalance;

    if (!has_work(meta) || meta_deletions_are_held(meta) || meta->repair->moves.count >= META_MOVES_MAX ||
        meta->journal->blocked || meta_repair_has_backlog(meta->repair)) /* the shares will change */
        return DFS_NEVER;
    if (meta_rebalance_runs(meta) || rebalance->openings != meta->repair->openings)
        return rebalance->free_at;
    return dfs_time_max(rebalance->free_at, rebalance->spread_at);
}

static dfs_time_ns rebalance_step(struct dfs_meta *meta)
{
    struct meta_rebalance *rebalance = meta->rebalance;
    const uint64_t rate = meta->config.rebalance_bandwidth_bytes_per_s;

    if (rate != rebalance->bandwidth_bytes_per_s) { /* a new limit applies at once */
        rebalance->bandwidth_bytes_per_s = rate;
        rebalance->free_at = 0;
    }
    if (!has_work(meta)) {
        rebalance->next = 1;
        rebalance->pass = META_PASS_IDLE;
        rebalance->is_stuck = false;
        rebalance->spread_at = 0;
    }
    if (meta->repair->moves.count == 0 && meta->fair < look_at(meta))
        return DFS_NEVER;
    (void)meta_rebalance_look(meta);
    moves_end(meta);
    if (rebalance->pass == META_PASS_IDLE && meta->fair >= look_at(meta) && is_partial(meta))
        rebalance->pass = META_PASS_PARTIAL;
    if (meta->fair < look_at(meta))
        return DFS_NEVER;
    for (uint32_t left = meta->config.bounds.looks;
         meta->fair >= rebalance->free_at && meta->repair->moves.count < META_MOVES_MAX; left--) {
        if (left == 0)
            return meta->now;
        if (rebalance->next == 1) {
            rebalance->openings = meta->repair->openings;
            rebalance->spread_at = 0;
        }
        if (rebalance->next > meta->map->blocks.used) {
            pass_end(meta);
            return DFS_NEVER;
        }
        const meta_block_no number = rebalance->next++;

        if (!try_block(meta, number))
            continue;
        rebalance->pass = META_PASS_MOVING;
        rebalance->is_stuck = false;
        meta_rebalance_charge(meta, meta_blockmap_block(meta->map, number)->length_bytes);
    }
    return DFS_NEVER;
}

static dfs_time_ns rebalance_deadline(const struct dfs_meta *meta)
{
    const dfs_time_ns at = look_at(meta);

    return meta->repair->moves.count > 0 ? dfs_time_min(at, meta->fair + meta->config.heartbeat_interval_ns) : at;
}

const struct meta_task meta_rebalance_task = {
    .init = rebalance_init, .close = rebalance_close, .step = rebalance_step, .deadline = rebalance_deadline};
