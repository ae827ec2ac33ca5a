#include "core/meta/copies/compare.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/verify.h"
#include "core/meta/copies/readable.h"
#include "core/meta/copies/stripe.h"
#include "core/meta/server/task.h"

#include <string.h>

#define TRIES_MAX 3

/* After so many timeouts in a row, background reads skip the server for a while. Otherwise a disk that hangs would cost
 * a timeout for each of its blocks. */
#define HUNG_TIMEOUTS 4
#define HUNG_NS (60 * DFS_SECONDS)

/* Disputed blocks whose new replicas are read at a time. */
#define REVIEWS_MAX 256

struct meta_comparisons {
    struct dfs_list all; /* oldest first */
    struct dfs_map by_serial;
    uint32_t serial;
    uint32_t reviews;
    dfs_time_ns review_at; /* fair */
};

static void comparisons_init(struct dfs_meta *meta)
{
    meta->comparisons = dfs_alloc_zero(sizeof *meta->comparisons);
    dfs_list_init(&meta->comparisons->all);
    dfs_map_init(&meta->comparisons->by_serial, offsetof(struct meta_comparison, serial), sizeof(uint32_t), 0);
}

static void comparisons_close(struct dfs_meta *meta)
{
    dfs_list_each(at, &meta->comparisons->all) dfs_free(dfs_container_of(at, struct meta_comparison, link));
    dfs_map_close(&meta->comparisons->by_serial);
    dfs_free(meta->comparisons);
    meta->comparisons = NULL;
}

void meta_replica_list_add(const struct dfs_meta *meta, meta_block_no block, uint8_t rights,
                           struct meta_replica_list *list)
{
    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (list->count < DFS_HOLDERS_MAX && meta_copy_is_comparable(copy) &&
            (meta_room_rights(&meta->nodes->rooms, copy->node) & rights) == rights)
            list->at[list->count++] = no;
    }
}

static void compare_digests(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    const bool was_disputed = meta_dispute_of(meta, block) != NULL;
    struct meta_claim claims[DFS_HOLDERS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < comparison->count; i++) {
        if (comparison->readings[i].has_digest && meta_reading_is_of_block(comparison, &comparison->readings[i]))
            claims[count++] = comparison->readings[i].claim;
    }
    if (count > 0)
        meta_dispute_note(meta, block, claims, count);
    if (was_disputed != (meta_dispute_of(meta, block) != NULL))
        meta_block_changed(meta, block);
}

/* If replacing wrong shards has not helped after so many proofs, most of them may disagree with the replicas. */
#define REFUTATIONS_MAX 4

static bool has_known_damage(const struct dfs_meta *meta, meta_block_no block)
{
    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(meta->map, block, no)) != 0;) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (meta_copy_block(meta->map, no) != block && (copy->stays_closed || (copy->flags & META_COPY_BAD) != 0))
            return true;
    }
    return false;
}

/* A wrong shard that a server could identify has been reported by now, and is replaced like any bad one. */
static void judge_proof(struct dfs_meta *meta, struct meta_comparison *comparison, meta_block_no block)
{
    struct meta_stripe *stripe = meta_stripe_of(meta->map, block);
    const bool is_complete = comparison->shards.form == META_GOAL_CODED;
    const struct meta_reading *last = &comparison->readings[comparison->count - 1];
    const struct meta_reading *other = is_complete ? last - 1 : last;
    const struct meta_reading *first = other->has_digest ? other : last;
    const bool is_refuted = other->status == DFS_BLOCK_CORRUPT || last->status == DFS_BLOCK_CORRUPT;
    bool differs = is_refuted;

    if (stripe == NULL || meta_dispute_of(meta, block) != NULL)
        return;
    if (is_refuted && has_known_damage(meta, block) && stripe->refutations++ < REFUTATIONS_MAX)
        return;
    for (uint32_t i = 0; i < comparison->count && first->has_digest; i++) {
        const struct meta_reading *reading = &comparison->readings[i];

        differs |= reading->has_digest && reading->generation == comparison->block.generation &&
                   memcmp(reading->claim.digest, first->claim.digest, sizeof first->claim.digest) != 0;
    }
    comparison->is_proved = !differs && other->has_digest && last->has_digest;
    if (differs && !stripe->is_disputed)
        dfs_trace_note(&meta->env, DFS_BLOCK_CORRUPT,
                       "the shards of a block disagree, so nothing of it is deleted; run dfs fsck");
    if (differs || (comparison->is_proved && is_complete))
        meta_stripe_dispute(meta->map, stripe, differs);
    stripe->refutations = comparison->is_proved ? 0 : (uint8_t)dfs_min(stripe->refutations, REFUTATIONS_MAX);
}

static void finish(struct dfs_meta *meta, struct meta_comparison *comparison)
{
    const meta_block_no block = meta_block_find(meta, &comparison->block);

    DFS_ASSERT(comparison->pending == 0);
    (void)dfs_map_remove(&meta->comparisons->by_serial, &comparison->serial);
    dfs_list_remove(&comparison->link);
    if (block != 0)
        compare_digests(meta, comparison, block);
    if (block != 0 && comparison->shards.count > 0)
        judge_proof(meta, comparison, block);
    comparison->done(meta, comparison, block);
    dfs_free(comparison);
}

static bool is_surplus(const struct dfs_meta *meta, meta_copy_no copy)
{
    return (meta_blockmap_copy(meta->map, copy)->flags & (META_COPY_EXCESS | META_COPY_BAD)) == META_COPY_EXCESS;
}

/* Updates the block map, and returns the status of the reading. */
static enum dfs_status apply(struct dfs_meta *meta, const struct meta_verify *verify, enum dfs_status status)
{
    const meta_block_no block = meta_block_find(meta, &verify->block);
    const meta_copy_no copy = block == 0 ? 0 : meta_blockmap_find(meta->map, block, verify->node);

    if (status == DFS_BLOCK_CORRUPT && copy != 0)
        meta_copy_is_bad(meta, meta_node_at(meta, verify->node), block, status);
    if (status != DFS_BLOCK_MISSING && status != DFS_NOT_FOUND)
        return status;
    if (copy != 0 && is_surplus(meta, copy))
        return DFS_ABORTED;
    if (copy != 0) /* otherwise the server's event has come first */
        meta_copy_gone(meta, copy, META_REPAIR_NEWS);
    return DFS_BLOCK_MISSING;
}

static void on_verified(struct dfs_meta *meta, const struct meta_verify *verify, enum dfs_status status)
{
    struct meta_comparison *comparison = dfs_map_find(&meta->comparisons->by_serial, &verify->note);
    struct meta_reading *reading = comparison->readings;

    while (reading->claim.node != verify->node || reading->generation != verify->block.generation ||
           reading->numbers != verify->numbers)
        reading++;
    DFS_ASSERT(reading < comparison->readings + comparison->count && !reading->is_waiting);
    reading->status = reading->numbers != 0 ? status : apply(meta, verify, status);
    reading->has_digest = status == DFS_OK && verify->has_digest;
    memcpy(reading->claim.digest, verify->digest, sizeof verify->digest);
    reading->is_waiting = comparison->purpose != META_COMPARE_TRIM && ++reading->tries < TRIES_MAX &&
                          (status == DFS_UNAVAILABLE || status == DFS_TIMEOUT || status == DFS_UNREACHABLE);
    if (!reading->is_waiting && --comparison->pending == 0)
        finish(meta, comparison);
}

/* Why the server is not asked at all; OK: it is. */
static enum dfs_status obstacle(const struct dfs_meta *meta, const struct meta_node *node, bool is_background)
{
    if ((meta_room_rights(&meta->nodes->rooms, node->index) & META_RIGHT_SOURCE) == 0)
        return DFS_UNREACHABLE;
    if (is_background && node->verifies->timeouts >= HUNG_TIMEOUTS &&
        meta->fair - node->verifies->timed_out_at < HUNG_NS)
        return DFS_TIMEOUT;
    return DFS_OK;
}

/* Background reads take half of the verifications, and only one on a server that is serving clients or repairs. A retry
 * also waits for the others, because a server that is busy with them would refuse it again at once. */
static bool has_spare_time(const struct dfs_meta *meta, const struct meta_node *node, bool is_retry)
{
    const struct dfs_meta_bounds *bounds = &meta->config.bounds;

    return meta->verifies->running < bounds->verifies / 2 &&
           (node->verifies->count == 0 ||
            (!is_retry && node->evidence.load == 0 && node->verifies->count < bounds->verifies_per_node / 2));
}

static void ask_to_decode(struct dfs_meta *meta, struct meta_comparison *comparison, struct meta_reading *reading,
                          meta_block_no block)
{
    struct dfs_w_replica replicas[DFS_REPLICAS_MAX];
    struct dfs_w_grant grant;

    reading->is_waiting = false;
    if (reading->status == DFS_OK && block == 0)
        reading->status = DFS_ABORTED;
    if (reading->status == DFS_OK &&
        !meta_shard_grant(meta, block, comparison->shards.nodes, comparison->shards.count, replicas, &grant))
        reading->status = DFS_UNREACHABLE;
    if (reading->status != DFS_OK)
        comparison->pending--;
    else if (!meta_verify_decode(meta, meta_node_at(meta, reading->claim.node), block, &grant, reading->numbers,
                                 on_verified, comparison->serial))
        reading->is_waiting = true;
}

static void ask(struct dfs_meta *meta, struct meta_comparison *comparison, struct meta_reading *reading)
{
    struct meta_node *node = meta_node_at(meta, reading->claim.node);
    const bool is_background = comparison->purpose != META_COMPARE_TRIM;
    const enum meta_verify_depth depth =
        comparison->purpose == META_COMPARE_DEEP ? META_VERIFY_UNCACHED : META_VERIFY_DIGEST;

    reading->status = obstacle(meta, node, is_background);
    if (reading->status == DFS_OK && is_background && !has_spare_time(meta, node, reading->tries > 0))
        return;
    const struct dfs_block_id id = {comparison->block.file, comparison->block.index, reading->generation};
    const meta_block_no block = meta_block_find(meta, &id);
    const meta_copy_no copy = block == 0 ? 0 : meta_blockmap_find(meta->map, block, node->index);

    if (reading->numbers != 0) {
        ask_to_decode(meta, comparison, reading, block);
        return;
    }
    if (reading->status == DFS_OK && (copy == 0 || is_surplus(meta, copy)))
        reading->status = DFS_ABORTED;
    reading->incarnation = node->member.incarnation;
    reading->is_waiting = false;
    if (reading->status != DFS_OK)
        comparison->pending--;
    else if (!meta_verify_ask(meta, node, block, depth, on_verified, comparison->serial))
        reading->is_waiting = true;
}

static void ask_all(struct dfs_meta *meta, struct meta_comparison *comparison)
{
    for (uint32_t i = 0; i < comparison->count; i++) {
        if (comparison->readings[i].is_waiting)
            ask(meta, comparison, &comparison->readings[i]);
    }
}

static void add_decoding(struct meta_comparison *comparison, uint16_t node, uint8_t numbers)
{
    comparison->readings[comparison->count++] = (struct meta_reading){
        .claim.node = node, .generation = comparison->block.generation, .numbers = numbers, .is_waiting = true};
    comparison->pending++;
}

static void add_proof(const struct dfs_meta *meta, struct meta_comparison *comparison, meta_block_no block)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);
    const uint8_t lowest = (1u << DFS_SHARDS_NEEDED) - 1;
    struct meta_kept *shards = &comparison->shards;

    if (stripe == NULL)
        return;
    if (!meta_stripe_holders(meta->repair, stripe, shards->nodes)) {
        shards->count = meta_stripe_readable(meta, stripe, shards->nodes);
        if (shards->count > 0)
            add_decoding(comparison, shards->nodes[0], DFS_SHARDS_ALL);
        return;
    }
    shards->form = META_GOAL_CODED;
    shards->count = DFS_SHARDS;
    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        shards->incarnations[i] = meta_node_at(meta, shards->nodes[i])->member.incarnation;
    add_decoding(comparison, shards->nodes[0], lowest);
    add_decoding(comparison, shards->nodes[DFS_SHARDS - 1], lowest << DFS_SHARDS_PARITY);
}

void meta_compare(struct dfs_meta *meta, meta_block_no block, const struct meta_replica_list *list,
                  enum meta_compare_purpose purpose, meta_compared_fn *done, uint32_t note)
{
    struct meta_comparison *comparison =
        dfs_alloc_zero(sizeof *comparison + (list->count + (list->proves ? 2 : 0)) * sizeof(struct meta_reading));

    comparison->serial = ++meta->comparisons->serial;
    comparison->purpose = purpose;
    comparison->done = done;
    comparison->note = note;
    comparison->count = comparison->pending = list->count;
    meta_block_id(meta, block, &comparison->block);
    for (uint32_t i = 0; i < list->count; i++)
        comparison->readings[i] = (struct meta_reading){
            .claim.node = meta_blockmap_copy(meta->map, list->at[i])->node,
            .generation = meta_blockmap_block(meta->map, meta_copy_block(meta->map, list->at[i]))->generation,
            .is_waiting = true};
    if (list->proves)
        add_proof(meta, comparison, block);
    dfs_list_push(&meta->comparisons->all, &comparison->link);
    dfs_map_insert(&meta->comparisons->by_serial, comparison);
    if (purpose == META_COMPARE_TRIM)
        ask_all(meta, comparison);
}

static void on_reviewed(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    (void)comparison, (void)block;
    meta->comparisons->reviews--;
}

/* Notices servers that were forgotten or have returned without their replica, and reads the replicas that are new. */
static void review_disputes(struct dfs_meta *meta)
{
    struct meta_disputes *disputes = meta->disputes;
    uint64_t left = dfs_min(disputes->by_block.count, meta->config.bounds.walk_slice);

    meta->comparisons->review_at = meta->fair + DFS_SECONDS;
    for (; left > 0 && meta->comparisons->reviews < REVIEWS_MAX; left--) {
        struct meta_dispute *dispute = dfs_container_of(dfs_list_pop(&disputes->all), struct meta_dispute, link);
        const meta_block_no block = dispute->block;
        struct meta_replica_list list = {.count = 0};

        dfs_list_push(&disputes->all, &dispute->link);
        meta_dispute_update(meta, block);
        if (meta_dispute_of(meta, block) == NULL) {
            meta_block_changed(meta, block);
        } else if (meta_dispute_is_incomplete(meta, dispute)) {
            meta_replica_list_add(meta, block, META_RIGHT_SOURCE, &list);
            meta_compare(meta, block, &list, META_COMPARE_DISPUTE, on_reviewed, 0);
            meta->comparisons->reviews++;
        }
    }
}

static dfs_time_ns compare_deadline(const struct dfs_meta *meta)
{
    return dfs_list_empty(&meta->disputes->all) || meta->comparisons->reviews > 0 ? DFS_NEVER
                                                                                  : meta->comparisons->review_at;
}

/* After a comparison has ended, another task may begin the next one at once. */
static dfs_time_ns compare_step(struct dfs_meta *meta)
{
    bool has_ended = false;

    if (compare_deadline(meta) <= meta->fair)
        review_disputes(meta);
    dfs_list_each(at, &meta->comparisons->all)
    {
        struct meta_comparison *comparison = dfs_container_of(at, struct meta_comparison, link);

        ask_all(meta, comparison);
        if (comparison->pending > 0)
            continue;
        finish(meta, comparison);
        has_ended = true;
    }
    return meta_task_again_if(meta, has_ended);
}

const struct meta_task meta_compare_task = {
    .init = comparisons_init, .close = comparisons_close, .step = compare_step, .deadline = compare_deadline};
