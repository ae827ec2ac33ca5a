/*
 * pipe.c - one direction of a connection, from send() to the wire.
 *
 * send() copies a frame into a segment. The segment waits in the pipe's queue while the buffers of the stream are full.
 * Then the link sets the times at which it leaves and arrives. It is in flight until the sink of the other machine has
 * taken its last byte. The world's queue has one item for each pipe: the arrival of its oldest segment.
 */
#include "net_sim/port.h"
#include "net_sim/stream_internal.h"

/* A segment that lost a packet arrives 1 ... 4 round trips later. A round trip counts as at least RETRY_MIN_NS. */
#define RETRY_ROUND_TRIPS 4

/* What TCP sends at once on a stream that was quiet. */
#define FIRST_WINDOW_PACKETS 10
#define RETRY_MIN_NS (1 * DFS_MILLISECONDS)

/* Segments --------------------------------------------------------------------------------------------------------- */

struct sim_segment *sim_segment_new(struct sim_world *world, enum sim_segment_kind kind, size_t head_bytes,
                                    size_t bulk_bytes)
{
    uint8_t pool_class;
    struct sim_segment *segment = sim_pool_take(&world->pool, sizeof *segment + head_bytes + bulk_bytes, &pool_class);

    *segment = (struct sim_segment){
        .sent_at = world->now,
        .head_bytes = (uint32_t)head_bytes,
        .bulk_bytes = (uint32_t)bulk_bytes,
        .kind = (uint8_t)kind,
        .pool_class = pool_class,
    };
    return segment;
}

void sim_segment_drop(struct sim_host *host, struct sim_segment *segment)
{
    if (segment->buf != NULL)
        sim_host_buf_release(host, segment->buf);
    sim_pool_give(&host->world->pool, segment, segment->pool_class);
}

void sim_segment_free(struct sim_endpoint *from, struct sim_segment *segment)
{
    if (segment->parcel != NULL)
        sim_parcel_drop(segment->parcel);
    sim_segment_drop(from->host, segment);
}

struct sim_message sim_segment_message(struct sim_endpoint *from, const struct sim_segment *segment)
{
    return (struct sim_message){
        .from = from->host,
        .to = sim_endpoint_other(from)->host,
        .conn = sim_endpoint_conn(from)->number,
        .number = segment->number,
        .offset = segment->offset,
        .sent_at = segment->sent_at,
        .head = segment->bytes,
        .head_bytes = segment->head_bytes,
        .bulk = segment->bytes + segment->head_bytes,
        .bulk_bytes = segment->bulk_bytes,
        .bulk_is_sealed = segment->bulk_is_sealed,
        .bulk_is_checked = segment->bulk_is_checked,
    };
}

void sim_segment_lose(struct sim_endpoint *from, struct sim_segment *segment)
{
    struct sim_world *world = from->host->world;

    if (world->observed & SIM_SEES_FRAME_LOST && segment->kind == SIM_SEGMENT_FRAME) {
        const struct sim_message message = sim_segment_message(from, segment);

        SIM_TELL(world, SIM_SEES_FRAME_LOST, frame_lost, &message);
    }
    sim_segment_free(from, segment);
}

void sim_segments_lose(struct sim_endpoint *from, struct sim_segment *segment)
{
    while (segment != NULL) {
        struct sim_segment *next = segment->next;

        sim_segment_lose(from, segment);
        segment = next;
    }
}

static void segment_append(struct sim_segment **first, struct sim_segment **last, struct sim_segment *segment)
{
    segment->next = NULL;
    if (*first == NULL)
        *first = segment;
    else
        (*last)->next = segment;
    *last = segment;
}

/* Launching -------------------------------------------------------------------------------------------------------- */

uint64_t sim_pipe_key(struct sim_endpoint *from)
{
    return sim_endpoint_conn(from)->key ^ (from->side == 0 ? 0 : UINT64_C(0x5851f42d4c957f2d));
}

void sim_pipe_arrive_at(struct sim_endpoint *from, dfs_time_ns at)
{
    struct sim_pipe *pipe = &from->out;

    if (pipe->arrive_queued || at == DFS_NEVER)
        return;
    pipe->arrive_queued = true;
    sim_endpoint_conn(from)->queued++;
    sim_push(from->host->world, &pipe->arrive, at);
}

void sim_pipe_arm(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;

    if (pipe->flight != NULL && !pipe->reader_waits && !pipe->muted && !sim_pipe_is_stalled(pipe))
        sim_pipe_arrive_at(from, pipe->flight->arrive_at);
}

void sim_pipe_stall(struct sim_endpoint *from)
{
    struct sim_world *world = from->host->world;

    from->out.was_cut = true;
    if (from->out.stalled_at == 0)
        from->out.stalled_at = world->now;
    if (!dfs_list_linked(&from->out.stalled))
        dfs_list_push(&world->stalled_pipes, &from->out.stalled);
}

static void bulk_sent_later(struct sim_endpoint *from, struct sim_segment *segment)
{
    struct sim_world *world = from->host->world;
    struct sim_pipe *pipe = &from->out;
    uint8_t pool_class;
    struct sim_sent *sent = sim_pool_take(&world->pool, sizeof *sent, &pool_class);

    *sent = (struct sim_sent){.leave_at = segment->leave_at, .buf = segment->buf, .pool_class = pool_class};
    segment->buf = NULL;
    if (pipe->bulk == NULL)
        pipe->bulk = sent;
    else
        pipe->bulk_last->next = sent;
    pipe->bulk_last = sent;
    if (!pipe->sent_queued) {
        pipe->sent_queued = true;
        sim_endpoint_conn(from)->queued++;
        sim_push(world, &pipe->sent, pipe->bulk->leave_at);
    }
}

/* Subtracts control bytes that have left the host by `now`. */
static void control_advance(struct sim_pipe *pipe, dfs_time_ns now)
{
    while (pipe->leaving != NULL && pipe->leaving->leave_at <= now) {
        pipe->control_bytes -= pipe->leaving->head_bytes;
        pipe->leaving = pipe->leaving->next;
    }
}

size_t sim_pipe_control_bytes(struct sim_endpoint *from)
{
    control_advance(&from->out, from->host->world->now);
    return from->out.control_bytes;
}

static void tell_retry(struct sim_endpoint *from, const struct sim_segment *segment, dfs_duration_ns by)
{
    const struct sim_link_event event = {
        .hit = SIM_LINK_RETRIED,
        .message = {.from = from->host,
                    .to = from->link->to,
                    .conn = sim_endpoint_conn(from)->number,
                    .number = segment->kind == SIM_SEGMENT_FRAME ? segment->number : 0,
                    .sent_at = segment->sent_at,
                    .head = segment->bytes,
                    .head_bytes = segment->head_bytes,
                    .bulk = segment->bytes + segment->head_bytes,
                    .bulk_bytes = segment->bulk_bytes},
        .by = by,
    };

    SIM_TELL(from->host->world, SIM_SEES_LINK_HIT, link_hit, &event);
}

static dfs_duration_ns segment_retry(struct sim_endpoint *from, const struct sim_segment *segment,
                                     dfs_duration_ns latency)
{
    const struct sim_link *link = from->link;
    struct sim_world *world = from->host->world;
    const uint64_t packets = sim_segment_load(world, segment) / SIM_PACKET_BYTES + 1;
    const uint64_t ppb = packets * link->options->loss_ppb;
    const uint64_t key = sim_pipe_key(from);
    const dfs_duration_ns round_trip = 2 * latency > RETRY_MIN_NS ? 2 * latency : RETRY_MIN_NS;

    if (!sim_hits(sim_draw(world, key, SIM_DRAW_SEGMENT_LOSS, segment->number),
                  ppb < SIM_PPB_ONE ? (uint32_t)ppb : SIM_PPB_ONE))
        return 0;
    const dfs_duration_ns retry =
        round_trip * (1 + sim_below(sim_draw(world, key, SIM_DRAW_SEGMENT_RETRY, segment->number), RETRY_ROUND_TRIPS));

    if (world->observed & SIM_SEES_LINK_HIT)
        tell_retry(from, segment, retry);
    return retry;
}

/* The root of a share in parts per billion, in the same parts. Without floating point, so it is the same everywhere. */
static uint64_t root_ppb(uint64_t ppb)
{
    const uint64_t square = ppb * SIM_PPB_ONE;
    uint64_t root = 0;

    for (uint64_t bit = UINT64_C(1) << 31; bit != 0; bit >>= 1) {
        if ((root | bit) * (root | bit) <= square)
            root |= bit;
    }
    return root;
}

/*
 * How much later the segment leaves because TCP sends fewer packets a round trip after losses: 1.22 / root of the loss on
 * average (Mathis and others, 1997). A stream that was quiet has a window of ten packets (RFC 6928).
 */
static dfs_duration_ns window_wait(struct sim_endpoint *from, const struct sim_segment *segment, dfs_time_ns leave_at)
{
    const struct sim_link_options *options = from->link->options;
    struct sim_pipe *pipe = &from->out;
    const uint64_t round_trip = (uint64_t)options->latency.min + (uint64_t)options->latency.max;
    const uint64_t packet_ns = round_trip / 1000 * root_ppb(options->loss_ppb) / (SIM_PPB_ONE / 1000) * 100 / 122;
    const uint64_t bytes = sim_segment_load(from->host->world, segment);
    const dfs_time_ns free_until = leave_at + FIRST_WINDOW_PACKETS * packet_ns;

    pipe->window_until = dfs_time_max(pipe->window_until, leave_at) + bytes / SIM_PACKET_BYTES * packet_ns +
                         bytes % SIM_PACKET_BYTES * packet_ns / SIM_PACKET_BYTES;
    return pipe->window_until > free_until ? pipe->window_until - free_until : 0;
}

static enum sim_segment_cut segment_cut(struct sim_endpoint *from, const struct sim_segment *segment)
{
    const struct sim_link_options *options = from->link->options;
    uint64_t value;

    if (options->cut_ppb == 0 && options->dribble_ppb == 0)
        return SIM_CUT_NONE;
    value = sim_draw(from->host->world, sim_pipe_key(from), SIM_DRAW_SEGMENT_CUT, segment->number);
    if (sim_hits(value, options->dribble_ppb))
        return SIM_CUT_BYTES;
    return sim_hits(sim_mix(value, 1), options->cut_ppb) ? SIM_CUT_PIECES : SIM_CUT_NONE;
}

void sim_segment_launch(struct sim_endpoint *from, struct sim_segment *segment)
{
    struct sim_link *link = from->link;
    struct sim_pipe *pipe = &from->out;
    struct sim_world *world = from->host->world;
    const dfs_duration_ns latency =
        sim_link_latency(link, sim_pipe_key(from), SIM_DRAW_SEGMENT_LATENCY, segment->number);

    const dfs_time_ns leave_at = sim_link_reserve(link, sim_segment_load(world, segment));
    dfs_duration_ns late = segment->delay + (link->options->loss_ppb != 0 ? segment_retry(from, segment, latency) : 0);

    if (link->options->slows_streams && link->options->loss_ppb != 0)
        late += window_wait(from, segment, leave_at);

    if (world->has_ports && sim_parcel_send(from, segment, leave_at, latency, late)) {
        segment->leave_at = segment->arrive_at = DFS_NEVER;
    } else {
        segment->leave_at = leave_at;
        segment->arrive_at = dfs_time_max(leave_at + latency + late, pipe->arrive_last);
        pipe->arrive_last = segment->arrive_at;
    }
    segment->cut = (uint8_t)segment_cut(from, segment);
    segment_append(&pipe->flight, &pipe->flight_last, segment);
    pipe->flight_bytes += sim_segment_bytes(segment);
    if (pipe->leaving == NULL && segment->leave_at <= world->now)
        pipe->control_bytes -= segment->head_bytes;
    else if (pipe->leaving == NULL)
        pipe->leaving = segment;
    if (segment->buf != NULL && segment->leave_at != DFS_NEVER)
        bulk_sent_later(from, segment);
    sim_pipe_arm(from);
}

void sim_segment_leave(struct sim_endpoint *from, struct sim_segment *segment, dfs_time_ns at)
{
    segment->leave_at = at;
    if (segment->buf != NULL)
        bulk_sent_later(from, segment);
}

static bool has_room(const struct sim_pipe *pipe, const struct sim_segment *segment)
{
    return pipe->flight_bytes == 0 || pipe->flight_bytes + sim_segment_bytes(segment) <= SIM_STREAM_BUFFER_BYTES;
}

void sim_pipe_queue_launch(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;

    if (sim_endpoint_conn(from)->stage != SIM_CONN_MADE)
        return;
    while (pipe->queue != NULL && has_room(pipe, pipe->queue)) {
        struct sim_segment *segment = pipe->queue;

        pipe->queue = segment->next;
        sim_segment_launch(from, segment);
    }
}

void sim_segment_put(struct sim_endpoint *from, struct sim_segment *segment)
{
    struct sim_pipe *pipe = &from->out;

    if (pipe->queue == NULL && sim_endpoint_conn(from)->stage == SIM_CONN_MADE && has_room(pipe, segment))
        sim_segment_launch(from, segment);
    else
        segment_append(&pipe->queue, &pipe->queue_last, segment);
}

void sim_endpoint_read_again(struct sim_endpoint *end)
{
    struct sim_endpoint *from = sim_endpoint_other(end);

    if (from->host == NULL || !from->out.reader_waits)
        return;
    from->out.reader_waits = false;
    sim_pipe_arm(from);
}

bool sim_endpoint_awaits_backlog(struct sim_endpoint *end)
{
    if (end->side == 0 || end->out.control_bytes < DFS_REPLY_BACKLOG_BYTES ||
        sim_pipe_control_bytes(end) < DFS_REPLY_BACKLOG_BYTES)
        return false;
    end->out.has_backlog = true;
    return true;
}

/* Segments have arrived or were lost, so their sender may be able to read again. */
static void backlog_shrank(struct sim_endpoint *from)
{
    if (!from->out.has_backlog || from->out.control_bytes >= DFS_REPLY_BACKLOG_BYTES)
        return;
    from->out.has_backlog = false;
    sim_endpoint_read_again(from);
}

/* Emptying --------------------------------------------------------------------------------------------------------- */

static void bufs_release(struct sim_endpoint *from, struct sim_segment *segment)
{
    for (; segment != NULL; segment = segment->next) {
        if (segment->buf != NULL)
            sim_host_buf_release(from->host, segment->buf);
        segment->buf = NULL;
    }
}

void sim_pipe_bulk_forget(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;

    while (pipe->bulk != NULL) {
        struct sim_sent *sent = pipe->bulk;

        pipe->bulk = sent->next;
        sim_host_buf_release(from->host, sent->buf);
        sim_pool_give(&from->host->world->pool, sent, sent->pool_class);
    }
    bufs_release(from, pipe->leaving);
    bufs_release(from, pipe->queue);
}

static struct sim_segment *flight_take(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;
    struct sim_segment *segment = pipe->flight;

    control_advance(pipe, from->host->world->now);
    pipe->flight = segment->next;
    backlog_shrank(from);
    return segment;
}

void sim_pipe_flight_pop(struct sim_endpoint *from)
{
    sim_segment_free(from, flight_take(from));
}

void sim_pipe_flight_lose(struct sim_endpoint *from)
{
    sim_segment_lose(from, flight_take(from));
}

void sim_pipe_flight_clear(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;

    while (pipe->flight != NULL) {
        struct sim_segment *segment = pipe->flight;

        pipe->flight = segment->next;
        pipe->flight_bytes -= sim_segment_bytes(segment) - segment->done_bytes;
        if (pipe->leaving == segment) {
            pipe->control_bytes -= segment->head_bytes;
            pipe->leaving = segment->next;
        }
        if (segment->buf != NULL) /* still at a port; the machine waits for its buffers in the order of sending */
            sim_segment_leave(from, segment, from->host->world->now);
        sim_segment_lose(from, segment);
    }
    backlog_shrank(from);
}

void sim_pipe_clear(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;

    sim_pipe_bulk_forget(from);
    sim_pipe_flight_clear(from);
    sim_segments_lose(from, pipe->queue);
    pipe->queue = NULL;
    pipe->control_bytes = 0;
    dfs_list_remove(&pipe->stalled);
}

/* Drops segments that were not launched. Those in flight travel on and are read, or find no receiver. */
void sim_pipe_queue_drop(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;

    for (const struct sim_segment *at = pipe->queue; at != NULL; at = at->next)
        pipe->control_bytes -= at->head_bytes;
    sim_segments_lose(from, pipe->queue);
    pipe->queue = NULL;
}

/* Leaving ---------------------------------------------------------------------------------------------------------- */

void sim_pipe_on_sent(struct sim_world *world, struct sim_pipe *pipe)
{
    struct sim_endpoint *end = sim_pipe_end(pipe);
    struct sim_conn *conn = sim_endpoint_conn(end);

    pipe->sent_queued = false;
    while (pipe->bulk != NULL && pipe->bulk->leave_at <= world->now && end->state == SIM_ENDPOINT_OPEN &&
           !end->host->held) {
        struct sim_sent *sent = pipe->bulk;
        struct dfs_event event = {
            .kind = DFS_EV_SENT,
            .net = {.conn = end->handle, .user = end->user, .bulk = sent->buf},
        };

        pipe->bulk = sent->next;
        dfs_buf_unref(sent->buf);
        sim_pool_give(&world->pool, sent, sent->pool_class);
        sim_host_step(end->host, &event, end->handle);
    }
    if (pipe->bulk != NULL && !pipe->sent_queued && end->state == SIM_ENDPOINT_OPEN) {
        pipe->sent_queued = true;
        conn->queued++;
        sim_push(world, &pipe->sent, pipe->bulk->leave_at);
    }
    conn->queued--;
    sim_conn_maybe_free(conn);
}
