#include "core/meta/copies/transfers.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/safety.h"
#include "core/meta/server/reply.h"
#include "core/meta/copies/readable.h"
#include "core/meta/server/task.h"

static bool is_conversion(const struct dfs_meta *meta, const struct meta_copying *copying)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, copying->block);

    return stripe != NULL && stripe->goal != META_GOAL_NONE;
}

static void trace_copy(struct dfs_meta *meta, const struct meta_copying *copying, enum dfs_trace_kind kind,
                       enum dfs_status status)
{
    const struct meta_move *move = meta_repair_move_of(meta->repair, copying->block);
    struct dfs_trace trace = {.kind = kind,
                              .status = status,
                              .node = meta_node_at(meta, copying->target.node)->id,
                              .node2 = meta_node_at(meta, copying->source.node)->id,
                              .a = status == DFS_OK ? copying->length_bytes : 0};

    if (is_conversion(meta, copying))
        trace.b = DFS_TRANSFER_CONVERTS;
    else if (kind == DFS_TRACE_REPAIR_DONE && move != NULL && move->to == copying->target.node)
        trace.b = DFS_TRANSFER_MOVES;
    meta_block_id(meta, copying->block, &trace.block);
    dfs_trace_put(&meta->env, &trace);
}

static void note_unfinished(struct dfs_meta *meta, meta_block_no block)
{
    struct meta_transfers *transfers = meta->transfers;

    meta_block_stop_timing(meta, block);
    meta_block_id(meta, block, &transfers->unfinished[transfers->unfinished_total++ % META_UNFINISHED_TRANSFERS_MAX]);
}

bool meta_transfers_is_unfinished(const struct dfs_meta *meta, const struct dfs_block_id *block)
{
    for (uint32_t i = 0; i < META_UNFINISHED_TRANSFERS_MAX && i < meta->transfers->unfinished_total; i++) {
        const struct dfs_block_id *other = &meta->transfers->unfinished[i];

        if (dfs_id_equal(&other->file, &block->file) && other->index == block->index &&
            other->generation == block->generation)
            return true;
    }
    return false;
}

static void on_ended(void *ctx, const struct meta_copying *copying, enum dfs_status status)
{
    struct dfs_meta *meta = ctx;
    struct meta_counters *counters = &meta->counters;

    if (status == DFS_OK) {
        counters->copies_done++;
        counters->copied_bytes += copying->length_bytes;
        meta->transfers->rate_bytes += copying->length_bytes;
    } else if (status == DFS_ABORTED) {
        counters->copies_cancelled++;
    } else {
        counters->copies_failed++;
    }
    if (status != DFS_OK)
        note_unfinished(meta, copying->block);
    trace_copy(meta, copying, DFS_TRACE_REPAIR_DONE, status);
}

static void on_overdue(void *ctx, const struct meta_copying *copying)
{
    struct dfs_meta *meta = ctx;

    meta_node_probe(meta, meta_node_at(meta, copying->source.node));
}

/* Init and close ----------------------------------------------------------------------------------------- */

static struct meta_repair_policy policy_of(const struct dfs_meta *meta)
{
    const struct dfs_meta_config *config = &meta->config;
    const dfs_duration_ns calm_ns = 10 * config->heartbeat_interval_ns;

    return (struct meta_repair_policy){
        .grace_ns = config->repair_grace_ns,
        .backoff_ns = config->heartbeat_interval_ns,
        .trim_ns = config->repair_grace_ns > calm_ns ? config->repair_grace_ns : calm_ns,
        .timeout_ns = config->request_timeout_ns,
        .per_source = config->repair_per_source,
        .per_target = config->repair_per_target,
        .total = config->repair_total,
        .graces = config->bounds.graces,
        .bandwidth_bytes_per_s = config->repair_bandwidth_bytes_per_s,
    };
}

void meta_transfers_configure(struct dfs_meta *meta)
{
    const struct meta_repair_policy policy = policy_of(meta);

    meta_repair_configure(meta->repair, &policy, meta->fair);
}

static void transfers_init(struct dfs_meta *meta)
{
    const struct meta_repair_policy policy = policy_of(meta);

    meta->transfers = dfs_alloc_zero(sizeof *meta->transfers);
    meta->repair = dfs_alloc_zero(sizeof *meta->repair);
    meta_repair_init(meta->repair, &policy, meta->map, &meta->nodes->ring, &meta->nodes->rooms);
    meta->repair->ended = on_ended;
    meta->repair->overdue = on_overdue;
    meta->repair->ctx = meta;
}

static void transfers_close(struct dfs_meta *meta)
{
    meta_repair_close(meta->repair);
    dfs_free(meta->repair);
    meta->repair = NULL;
    dfs_free(meta->transfers);
    meta->transfers = NULL;
}

/* Actions ------------------------------------------------------------------------------------------------ */

/* The grant names no server if the source has a replica to read. */
static void add_grant(struct dfs_meta *meta, const struct meta_copying *copying, struct dfs_w_replica *replicas,
                      struct dfs_m_copy *copy)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, copying->block);
    const meta_copy_no own = meta_blockmap_find(meta->map, stripe->block, copying->source.node);
    const bool has_replica =
        own != 0 && copying->block != stripe->block && meta_copy_rank(meta_blockmap_copy(meta->map, own)) == 0;
    uint16_t nodes[DFS_REPLICAS_MAX];
    const uint32_t count = has_replica ? 0 : meta_stripe_readable(meta, stripe, nodes);

    copy->is_extended = true;
    (void)meta_shard_grant(meta, stripe->block, nodes, count, replicas,
                           &copy->grant); /* otherwise the source refuses */
}

static void send_copy(struct dfs_meta *meta, const struct meta_copying *copying)
{
    struct meta_node *source = meta_node_at(meta, copying->source.node);
    struct meta_node *target = meta_node_at(meta, copying->target.node);
    const struct meta_block *block = meta_blockmap_block(meta->map, copying->block);
    struct dfs_block_id id;
    struct dfs_m_copy copy = {.target_addr = target->addr};
    struct dfs_w_order *order = &copy.order;
    struct dfs_w_replica replicas[DFS_REPLICAS_MAX];

    DFS_ASSERT(source != target);
    if (copying->is_computed)
        add_grant(meta, copying, replicas, &copy);
    meta_block_id(meta, copying->block, &id);
    meta_order_id(meta, copying->slot, copying->generation, &copy.operation);
    order->block = meta_block_to_wire(&id);
    order->length_bytes = block->length_bytes;
    order->crc32c = block->crc32c;
    order->source = source->id;
    order->source_incarnation = source->member.incarnation;
    order->target = target->id;
    order->target_incarnation = target->member.incarnation;
    order->epoch = meta->epoch;
    order->key_id = meta->keys->signing;
    dfs_order_sign_source(order, meta_node_mac(meta, source, order->key_id));
    dfs_order_sign_target(order, meta_node_mac(meta, target, order->key_id));
    trace_copy(meta, copying, DFS_TRACE_REPAIR_STARTED, DFS_OK);
    DFS_ASSERT(source->control.peer != NULL); /* a server with the right to be a source is connected */
    meta_send(meta, source->control.peer, dfs_link_request(&source->control.peer->link), DFS_MSG_COPY, &copy);
}

static void clear_bad(struct dfs_meta *meta, const struct meta_repair_action *action)
{
    struct meta_node *node = meta_node_at(meta, meta_blockmap_copy(meta->map, action->copy)->node);
    struct dfs_block_id id;

    DFS_ASSERT((meta_blockmap_copy(meta->map, action->copy)->flags & META_COPY_BAD) != 0);
    meta_block_id(meta, action->block, &id);
    meta_blockmap_flags(meta->map, action->copy, META_COPY_EXCESS, 0);
    meta_removal_add(meta, node, &id, DFS_REMOVE_BAD);
    meta_repair_evaluate(meta->repair, action->block, META_REPAIR_NEWS, meta->fair);
}

static dfs_time_ns transfers_step(struct dfs_meta *meta)
{
    struct meta_repair *repair = meta->repair;
    struct meta_repair_action action;
    uint32_t looks = meta->config.bounds.looks;

    if (!repair->settled)
        return DFS_NEVER;
    meta_repair_tick(repair, meta->fair);
    while (meta_repair_next(repair, meta->fair, &looks, &action)) {
        if (action.verb == META_REPAIR_COPY)
            send_copy(meta, action.copying);
        else
            clear_bad(meta, &action);
    }
    return meta_task_again_if(meta, looks == 0);
}

/* Throughput --------------------------------------------------------------------------------------------- */

static void throughput_start(struct dfs_meta *meta)
{
    meta->transfers->rate_at = meta->fair;
}

/* An idle server is not woken for this; see meta_transfers_measure_at. */
static dfs_time_ns throughput_step(struct dfs_meta *meta)
{
    struct meta_transfers *transfers = meta->transfers;
    const dfs_duration_ns passed = meta->fair - transfers->rate_at;

    if (meta->fair < meta_transfers_measure_at(meta))
        return DFS_NEVER;
    transfers->rate_per_s = transfers->rate_bytes * 1000 / (passed / DFS_MILLISECONDS + 1);
    transfers->rate_bytes = 0;
    transfers->rate_at = meta->fair;
    return DFS_NEVER;
}

const struct meta_task meta_throughput_task = {.start = throughput_start, .step = throughput_step};

/* For people --------------------------------------------------------------------------------------------- */

/* The block, or one of its shards if only that has work. */
static meta_block_no queued_part(const struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, number);

    for (uint32_t i = 0;
         stripe != NULL && i < DFS_SHARDS && meta_blockmap_block(meta->map, number)->queue == META_QUEUE_NONE; i++)
        number = stripe->shards[i];
    return number;
}

bool meta_block_explain(const struct dfs_meta *meta, meta_block_no whole, struct dfs_w_explain_block *ret_explain)
{
    const meta_block_no number = queued_part(meta, whole);
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const enum meta_queue_name queue = (enum meta_queue_name)block->queue;
    const uint64_t rate = meta->transfers->rate_per_s;

    if (!meta->repair->settled) {
        DFS_MARK(&meta->env, LEADER_EXPLAIN_TOO_EARLY);
        ret_explain->why =
            dfs_text_of("the metadata server has just started and is waiting for the data servers to rejoin");
        ret_explain->queue = dfs_text_of("warm-up");
        return false;
    }
    ret_explain->why = dfs_text_of(meta_queue_words(queue));
    ret_explain->queue =
        dfs_text_of(meta->safety->safe_mode && queue > META_QUEUE_READY_DISK && queue <= META_QUEUE_READY_IDLE
                        ? "repair paused (safe mode): too many data servers failed at once"
                        : meta_queue_words(queue));
    ret_explain->position = meta_repair_position(meta->repair, number, 10000);
    if (queue >= META_QUEUE_READY_DISK && queue <= META_QUEUE_READY_IDLE && rate > 0)
        ret_explain->eta_ms = ret_explain->position * block->length_bytes / rate * 1000;
    return meta_queue_is_at_rest((uint8_t)queue);
}

static dfs_time_ns transfers_deadline(const struct dfs_meta *meta)
{
    return meta_repair_deadline(meta->repair);
}

const struct meta_task meta_transfers_task = {
    .init = transfers_init, .close = transfers_close, .step = transfers_step, .deadline = transfers_deadline};
