#include "core/meta/copies/conversions.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/copies/compare.h"
#include "core/meta/copies/conversion_plan.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/labels.h"
#include "core/meta/copies/rebalance.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/replication.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/stripe.h"
#include "core/meta/nodes/table.h"
#include "core/base/minmax.h"
#include "core/meta/server/task.h"

/* A conversion is given up after so many request timeouts. A later pass continues with what it has made. */
#define CONVERSION_TIMEOUTS 20
/* After a pass that could begin nothing, the next one waits so many heartbeat intervals. */
#define STUCK_INTERVALS 10
/* Any pass is followed by a pause of this for each block, so that passes stay a small part of the server's work. */
#define PAUSE_PER_BLOCK_NS (DFS_MILLISECONDS / 100)

enum conversion_state : uint8_t {
    CONVERSION_PLANNED,
    CONVERSION_MAKING,  /* repair makes the new form */
    CONVERSION_PROVING, /* a comparison checks it */
    CONVERSION_DONE,    /* the old form is being deleted */
    CONVERSION_GIVEN_UP,
    CONVERSION_STATE_COUNT
};

static const char *const state_names[CONVERSION_STATE_COUNT] = {"PLANNED", "MAKING", "PROVING", "DONE", "GIVEN_UP"};

#define TO(state) (1u << CONVERSION_##state)
static const uint32_t state_edges[CONVERSION_STATE_COUNT] = {
    [CONVERSION_PLANNED] = TO(MAKING),
    [CONVERSION_MAKING] = TO(PROVING) | TO(GIVEN_UP),
    [CONVERSION_PROVING] = TO(DONE) | TO(GIVEN_UP),
};
static const struct dfs_path paths[] = {
    {CONVERSION_PLANNED, "begin", TO(MAKING)},   {CONVERSION_MAKING, "ready", TO(PROVING)},
    {CONVERSION_MAKING, "error", TO(GIVEN_UP)},  {CONVERSION_PROVING, "verify_done", TO(DONE)},
    {CONVERSION_PROVING, "error", TO(GIVEN_UP)},
};
#undef TO
const struct dfs_gate meta_conversion_gate = {
    "conversion", state_names, state_edges, CONVERSION_STATE_COUNT, "the conversion of a block", DFS_GATE_PATHS(paths)};

struct conversion {
    struct dfs_list link;
    struct dfs_block_id block; /* it may leave the map at any time */
    enum meta_fate fate;
    enum meta_goal goal; /* it differs from the fate if shards are given up that cannot be completed */
    uint32_t serial;
    enum conversion_state state;
    dfs_time_ns ends_at; /* fair */
};

struct meta_conversions {
    struct dfs_list all;
    uint32_t count;
    uint32_t serial;
    uint32_t checks; /* proofs that precede a reversal */

    /* Passes over all blocks. */
    meta_block_no next;  /* 0: none is under way */
    dfs_time_ns pass_at; /* fair: the next one does not begin earlier */
    uint32_t surveys;    /* meta_labels_surveys when the last one began */
    bool has_work;       /* it has seen a block that is to be converted */
    bool has_begun;      /* and has begun one */
    const char *obstacle;
    bool lacks_server; /* while there is an obstacle */
};

static void conversions_init(struct dfs_meta *meta)
{
    meta->conversions = dfs_alloc_zero(sizeof *meta->conversions);
    dfs_list_init(&meta->conversions->all);
}

static void conversions_close(struct dfs_meta *meta)
{
    dfs_list_each(at, &meta->conversions->all) dfs_free(dfs_container_of(at, struct conversion, link));
    dfs_free(meta->conversions);
    meta->conversions = NULL;
}

/* NULL: its block is gone. */
static struct meta_stripe *stripe_of(const struct dfs_meta *meta, const struct conversion *conversion)
{
    const meta_block_no block = meta_block_find(meta, &conversion->block);

    return block != 0 ? meta_stripe_of(meta->map, block) : NULL;
}

static void enter(struct dfs_meta *meta, struct conversion *conversion, enum conversion_state state, const char *event)
{
    DFS_GATE(&meta->env, &meta_conversion_gate, conversion->state, state, event);
}

static void conversion_end(struct dfs_meta *meta, struct conversion *conversion)
{
    struct meta_stripe *stripe = stripe_of(meta, conversion);

    if (conversion->state != CONVERSION_DONE)
        enter(meta, conversion, CONVERSION_GIVEN_UP, "error");
    if (stripe != NULL) {
        stripe->goal = META_GOAL_NONE;
        meta_block_changed(meta, stripe->block);
    }
    dfs_list_remove(&conversion->link);
    meta->conversions->count--;
    meta->nodes_stirred = true;
    dfs_free(conversion);
}

/* Deleting the old form -------------------------------------------------------------------------------------------- */

static bool was_read(const struct dfs_meta *meta, const struct meta_comparison *comparison, uint16_t node)
{
    for (uint32_t i = 0; i < comparison->count; i++) {
        const struct meta_reading *reading = &comparison->readings[i];

        if (meta_reading_is_of_block(comparison, reading) && reading->claim.node == node && reading->status == DFS_OK &&
            reading->incarnation == meta_node_at(meta, node)->member.incarnation)
            return true;
    }
    return false;
}

/* A replica that could not be compared might be the only right one. */
static bool were_replicas_read(const struct dfs_meta *meta, const struct meta_comparison *comparison,
                               meta_block_no block)
{
    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (meta_copy_is_comparable(copy) && !was_read(meta, comparison, copy->node))
            return false;
    }
    return true;
}

static struct meta_kept replicas_kept(const struct dfs_meta *meta, meta_block_no block)
{
    struct meta_replica_list list = {.count = 0};
    struct meta_kept kept = {.form = META_GOAL_REPLICATED};

    meta_replica_list_add(meta, block, META_RIGHT_STAYS | META_RIGHT_SOURCE, &list);
    for (; kept.count < list.count && kept.count < DFS_REPLICAS_MAX; kept.count++) {
        kept.nodes[kept.count] = meta_blockmap_copy(meta->map, list.at[kept.count])->node;
        kept.incarnations[kept.count] = meta_node_at(meta, kept.nodes[kept.count])->member.incarnation;
    }
    return kept;
}

static void delete_other_form(struct dfs_meta *meta, meta_block_no block, const struct meta_kept *kept)
{
    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(meta->map, block, no)) != 0;) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);
        const meta_block_no of = meta_copy_block(meta->map, no);
        struct dfs_block_id id;

        if ((of == block) != (kept->form == META_GOAL_CODED) || (copy->flags & META_COPY_EXCESS) != 0)
            continue;
        meta_block_id(meta, of, &id);
        meta_blockmap_flags(meta->map, no, META_COPY_EXCESS, 0);
        meta_removal_add_excess(meta, meta_node_at(meta, copy->node), &id, kept);
    }
}

/* Shards that still yield the block might have the only right content, so replicas must be compared with them too. */
static bool is_proved(const struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block,
                      enum meta_goal goal)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);
    uint32_t shards = 0;

    if (goal == META_GOAL_CODED)
        return comparison->is_proved && comparison->shards.form == META_GOAL_CODED;
    for (uint32_t i = 0; stripe != NULL && i < DFS_SHARDS; i++)
        shards += meta_block_good(meta_blockmap_block(meta->map, stripe->shards[i])) > 0;
    return comparison->is_proved || shards < DFS_SHARDS_NEEDED;
}

static void on_compared(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    struct dfs_list *at = meta->conversions->all.next;

    while (dfs_container_of(at, struct conversion, link)->serial != comparison->note)
        at = at->next;
    struct conversion *conversion = dfs_container_of(at, struct conversion, link);
    if (block != 0 && is_proved(meta, comparison, block, conversion->goal) &&
        were_replicas_read(meta, comparison, block) && !meta_block_is_disputed(meta, block)) {
        const struct meta_kept kept =
            conversion->goal == META_GOAL_CODED ? comparison->shards : replicas_kept(meta, block);

        enter(meta, conversion, CONVERSION_DONE, "verify_done");
        if (conversion->goal == META_GOAL_CODED)
            DFS_MARK(&meta->env, ERASURE_CONVERTED);
        else
            DFS_MARK(&meta->env, ERASURE_REVERSED);
        if (kept.count > 0)
            delete_other_form(meta, block, &kept);
        meta->counters.converted_bytes += meta_blockmap_block(meta->map, block)->length_bytes;
        if ((conversion->fate == META_FATE_TO_SHARDS) == (conversion->goal == META_GOAL_CODED))
            meta_labels_converted(meta, block, conversion->fate);
    }
    conversion_end(meta, conversion);
}

/* Making the new form ---------------------------------------------------------------------------------------------- */

enum progress { PROGRESS_STUCK, PROGRESS_MAKING, PROGRESS_MADE };

static enum progress progress_of_queue(uint8_t queue)
{
    if (queue == META_QUEUE_UNPLACED || queue == META_QUEUE_LOST || queue == META_QUEUE_DISPUTED)
        return PROGRESS_STUCK;
    return meta_queue_is_at_rest(queue) ? PROGRESS_MADE : PROGRESS_MAKING;
}

static enum progress progress_of(const struct dfs_meta *meta, const struct meta_stripe *stripe)
{
    enum progress progress = PROGRESS_MADE;
    uint16_t nodes[DFS_SHARDS];

    if (stripe->goal == META_GOAL_REPLICATED) {
        progress = progress_of_queue(meta_blockmap_block(meta->map, stripe->block)->queue);
        /* Shards that are spread well must not give way to replicas that share a host. */
        if (progress == PROGRESS_MADE && stripe->has_shards && meta_repair_is_misplaced(meta->repair, stripe->block))
            return PROGRESS_STUCK;
        return progress;
    }
    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        progress = (enum progress)dfs_min(progress,
                                          progress_of_queue(meta_blockmap_block(meta->map, stripe->shards[i])->queue));
    if (progress == PROGRESS_MADE &&
        !(meta_nodes_are_all_here(meta) && meta_stripe_holders(meta->repair, stripe, nodes) &&
          meta_holders_are_within_limit(meta->repair, nodes)))
        return PROGRESS_STUCK;
    return progress;
}

static void conversion_step(struct dfs_meta *meta, struct conversion *conversion)
{
    const struct meta_stripe *stripe = stripe_of(meta, conversion);
    const enum progress progress =
        stripe != NULL && meta->fair < conversion->ends_at ? progress_of(meta, stripe) : PROGRESS_STUCK;
    struct meta_replica_list list = {.proves = true};

    if (progress == PROGRESS_STUCK) {
        conversion_end(meta, conversion);
    } else if (progress == PROGRESS_MADE && !meta_replication_holds_trims(meta)) {
        enter(meta, conversion, CONVERSION_PROVING, "ready");
        meta_replica_list_add(meta, stripe->block, 0, &list);
        meta_compare(meta, stripe->block, &list, META_COMPARE_CONVERSION, on_compared, conversion->serial);
    }
}

/* Passes ----------------------------------------------------------------------------------------------------------- */

/* By data server: the bytes that conversions are yet to send to it. The caller frees them. */
static uint64_t *coming_bytes(const struct dfs_meta *meta)
{
    uint64_t *coming = dfs_alloc_zero_array((size_t)meta->nodes->rooms.count + 1, sizeof *coming);

    dfs_list_each(at, &meta->conversions->all)
    {
        const struct meta_stripe *stripe = stripe_of(meta, dfs_container_of(at, struct conversion, link));

        if (stripe != NULL)
            meta_plan_add_coming(meta, stripe, coming);
    }
    return coming;
}

static void conversion_begin(struct dfs_meta *meta, struct meta_stripe *stripe, enum meta_fate fate)
{
    struct meta_conversions *conversions = meta->conversions;
    struct conversion *conversion = dfs_alloc_zero(sizeof *conversion);

    meta_block_id(meta, stripe->block, &conversion->block);
    conversion->fate = fate;
    conversion->goal = (enum meta_goal)stripe->goal;
    conversion->serial = ++conversions->serial;
    conversion->ends_at = meta->fair + CONVERSION_TIMEOUTS * meta->config.request_timeout_ns;
    dfs_list_push(&conversions->all, &conversion->link);
    enter(meta, conversion, CONVERSION_MAKING, "begin");
    if (conversion->goal == META_GOAL_CODED)
        DFS_MARK(&meta->env, ERASURE_CONVERSION_BEGUN);
    else
        DFS_MARK(&meta->env, ERASURE_REVERSAL_BEGUN);
    conversions->count++;
    conversions->has_begun = true;
    conversions->obstacle = NULL;
    meta_rebalance_charge(meta, meta_blockmap_block(meta->map, stripe->block)->length_bytes);
    meta_block_changed(meta, stripe->block);
}

static bool is_being_deleted(const struct dfs_meta *meta, meta_block_no block)
{
    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(meta->map, block, no)) != 0;) {
        if ((meta_blockmap_copy(meta->map, no)->flags & META_COPY_EXCESS) != 0)
            return true;
    }
    return false;
}

static void drop_if_empty(struct dfs_meta *meta, meta_block_no block)
{
    struct meta_stripe *stripe = meta_stripe_of(meta->map, block);

    if (stripe == NULL || stripe->goal != META_GOAL_NONE || !meta_stripe_is_empty(meta->map, stripe))
        return;
    meta_stripe_forget(meta, stripe);
    meta_stripe_drop(meta->map, stripe);
    meta_block_changed(meta, block);
}

static void plan(struct dfs_meta *meta, struct meta_stripe *stripe, enum meta_fate fate)
{
    uint64_t *coming = coming_bytes(meta);
    const char *obstacle = meta_plan_conversion(meta, stripe, fate == META_FATE_TO_SHARDS, coming);

    dfs_free(coming);
    if (stripe->goal != META_GOAL_NONE) {
        conversion_begin(meta, stripe, fate);
    } else {
        drop_if_empty(meta, stripe->block);
        meta->conversions->obstacle = meta->conversions->count == 0 ? obstacle : NULL;
    }
}

static void on_checked(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    struct meta_stripe *stripe = block != 0 ? meta_stripe_of(meta->map, block) : NULL;

    meta->conversions->checks--;
    meta->nodes_stirred = true;
    if (stripe == NULL)
        return;
    stripe->is_doubted = false;
    if (comparison->is_proved && stripe->goal == META_GOAL_NONE && meta_labels_are_surveyed(meta) &&
        meta_block_fate(meta, block) == META_FATE_TO_REPLICAS)
        plan(meta, stripe, META_FATE_TO_REPLICAS);
}

/* Replicas that were decoded from a wrong shard would dispute the right ones, so a proof comes first. */
static void check_before_reversal(struct dfs_meta *meta, struct meta_stripe *stripe)
{
    uint64_t *coming = coming_bytes(meta);
    const char *obstacle = meta_plan_conversion(meta, stripe, false, coming);
    const bool has_places = stripe->goal != META_GOAL_NONE;

    dfs_free(coming);
    stripe->goal = META_GOAL_NONE;
    meta->conversions->obstacle = has_places || meta->conversions->count > 0 ? NULL : obstacle;
    if (!has_places)
        return;
    stripe->is_doubted = meta->conversions->has_begun = true;
    meta->conversions->checks++;
    meta_compare(meta, stripe->block, &(struct meta_replica_list){.proves = true}, META_COMPARE_CONVERSION, on_checked,
                 0);
}

static void visit(struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    struct meta_conversions *conversions = meta->conversions;

    if (block->file == NULL || meta_block_is_shard(meta->map, number) || (block->file->flags & META_FILE_EXPIRING) != 0)
        return;
    drop_if_empty(meta, number);
    const enum meta_fate fate = meta_block_fate(meta, number);
    struct meta_stripe *stripe = meta_stripe_of(meta->map, number);

    if (fate != META_FATE_TO_SHARDS && fate != META_FATE_TO_REPLICAS)
        return;
    conversions->has_work = true;
    if ((stripe != NULL && (stripe->goal != META_GOAL_NONE || stripe->is_doubted)) || is_being_deleted(meta, number) ||
        meta_repair_move_of(meta->repair, number) != NULL)
        return;
    if (stripe == NULL && (stripe = meta_stripe_add(meta->map, number)) == NULL)
        return;
    uint16_t nodes[DFS_SHARDS];

    if (fate == META_FATE_TO_REPLICAS && block->copies_count == 0 && meta_stripe_holders(meta->repair, stripe, nodes))
        check_before_reversal(meta, stripe);
    else
        plan(meta, stripe, fate);
}

static void pass_begin(struct dfs_meta *meta)
{
    struct meta_conversions *conversions = meta->conversions;

    conversions->next = 1;
    conversions->surveys = meta_labels_surveys(meta);
    conversions->has_work = conversions->has_begun = false;
    meta->repair->has_leftovers = false;
}

static void pass_end(struct dfs_meta *meta)
{
    struct meta_conversions *conversions = meta->conversions;
    const bool is_stuck = !conversions->has_begun && conversions->obstacle != NULL;

    conversions->next = 0;
    conversions->pass_at =
        meta->fair + (is_stuck ? STUCK_INTERVALS : 1) *
                         (meta->config.heartbeat_interval_ns + meta->map->blocks.used * PAUSE_PER_BLOCK_NS);
    if (!conversions->has_work)
        conversions->obstacle = NULL;
}

static bool wants_pass(const struct dfs_meta *meta)
{
    const struct meta_conversions *conversions = meta->conversions;

    return conversions->next != 0 || conversions->has_work || meta->repair->has_leftovers ||
           (conversions->surveys != meta_labels_surveys(meta) && meta_labels_waiting(meta) > 0);
}

/* When the next block may be visited. */
static dfs_time_ns visit_at(const struct dfs_meta *meta)
{
    const struct meta_conversions *conversions = meta->conversions;

    if (!meta_labels_are_surveyed(meta) || !wants_pass(meta) || meta_deletions_are_held(meta) ||
        conversions->count + conversions->checks >= meta->config.bounds.conversions)
        return DFS_NEVER;
    return dfs_time_max(conversions->pass_at, meta->rebalance->free_at);
}

/* A new label, or the return of the last absent server, may have removed it. */
static void reconsider_obstacle(struct dfs_meta *meta)
{
    struct meta_conversions *conversions = meta->conversions;
    const bool lacked_server = conversions->lacks_server;

    conversions->lacks_server = conversions->obstacle != NULL && !meta_nodes_are_all_here(meta);
    if (conversions->obstacle != NULL &&
        (!meta_labels_are_surveyed(meta) || (lacked_server && !conversions->lacks_server))) {
        conversions->obstacle = NULL;
        conversions->pass_at = meta->fair;
    }
}

static dfs_time_ns conversions_step(struct dfs_meta *meta)
{
    struct meta_conversions *conversions = meta->conversions;

    reconsider_obstacle(meta);
    dfs_list_each(at, &conversions->all)
    {
        struct conversion *conversion = dfs_container_of(at, struct conversion, link);

        if (conversion->state == CONVERSION_MAKING)
            conversion_step(meta, conversion);
    }
    for (uint32_t left = meta->config.bounds.looks; meta->fair >= visit_at(meta); left--) {
        if (left == 0)
            return meta->now;
        if (conversions->next == 0)
            pass_begin(meta);
        if (conversions->next > meta->map->blocks.used)
            pass_end(meta);
        else
            visit(meta, conversions->next++);
    }
    return DFS_NEVER;
}

static dfs_time_ns conversions_deadline(const struct dfs_meta *meta)
{
    const dfs_time_ns at = visit_at(meta);

    return meta->conversions->count > 0 ? dfs_time_min(at, meta->fair + meta->config.heartbeat_interval_ns) : at;
}

const char *meta_conversions_obstacle(const struct dfs_meta *meta)
{
    const bool is_held = meta_labels_waiting(meta) > 0 && meta_deletions_are_held(meta);

    return is_held ? "the cluster is in safe mode; see dfs status" : meta->conversions->obstacle;
}

bool meta_conversions_are_busy(const struct dfs_meta *meta)
{
    return meta->conversions->count + meta->conversions->checks > 0 ||
           (visit_at(meta) != DFS_NEVER && meta->conversions->obstacle == NULL);
}

const struct meta_task meta_conversions_task = {
    .init = conversions_init, .close = conversions_close, .step = conversions_step, .deadline = conversions_deadline};
