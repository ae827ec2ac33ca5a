/*
 * stream.c - streams as machines see them: the calls of the env, and the delivery of bytes. Bytes may arrive late, in
 * pieces or not at all, but always unchanged and in order.
 */
#include "net_sim/partition.h"
#include "net_sim/port.h"
#include "net_sim/stream_internal.h"

#include <string.h>

/* A cut segment arrives in pieces of 1 to this many bytes, or to half of what is left if that is more. So headers are
 * cut as well as bulk. */
#define PIECE_BYTES_MAX 24u

/* Receiving -------------------------------------------------------------------------------------------------------- */

static void accept_step(struct sim_endpoint *end)
{
    struct sim_endpoint *made = sim_endpoint_other(end);
    struct dfs_event event = {
        .kind = DFS_EV_ACCEPT,
        .net = {.peer = &made->host->peer, .addr = &made->host->addr, .order = sim_endpoint_conn(end)->number},
    };

    sim_endpoint_register(end);
    end->state = SIM_ENDPOINT_OPEN;
    event.net.conn = end->handle;
    sim_host_step(end->host, &event, end->handle);
}

static void frame_delivered(struct sim_endpoint *from, struct sim_segment *segment)
{
    struct sim_world *world = from->host->world;

    world->counts.frames_delivered++;
    from->out.frames_read++;
    if (world->observed & SIM_SEES_FRAME_DELIVERED) {
        const struct sim_message message = sim_segment_message(from, segment);

        SIM_TELL(world, SIM_SEES_FRAME_DELIVERED, frame_delivered, &message);
    }
}

static size_t piece_bytes(struct sim_endpoint *from, const struct sim_segment *segment, size_t left)
{
    if (segment->cut == SIM_CUT_NONE)
        return left;
    if (segment->cut == SIM_CUT_BYTES)
        return 1;
    const size_t most = left / 2 > PIECE_BYTES_MAX ? left / 2 : (left < PIECE_BYTES_MAX ? left : PIECE_BYTES_MAX);

    return 1 + sim_below(sim_draw(from->host->world, sim_pipe_key(from), SIM_DRAW_PIECE,
                                  segment->number << 21 | segment->done_bytes),
                         most);
}

struct reading {
    size_t count;
    bool complete;   /* the sink reports it, so the machine must be stepped */
    bool unfinished; /* the segment has more */
};

/* Nearly every frame arrives as a header of 16 bytes and a body, so the copy of 16 bytes is written out. */
static void bytes_put(uint8_t *at, const uint8_t *from, size_t count)
{
    if (count == 16)
        memcpy(at, from, 16);
    else
        memcpy(at, from, count);
}

/* Gives bytes of the oldest segment to the sink, at most `limit`. A cut segment gives one piece, any other all bytes
 * until something is complete. Returns false if the reader must act first. */
static bool frame_read(struct sim_endpoint *from, size_t limit, struct reading *ret_reading)
{
    struct sim_endpoint *end = sim_endpoint_other(from);
    struct sim_pipe *pipe = &from->out;
    struct sim_segment *segment = pipe->flight;
    const bool whole = segment->cut == SIM_CUT_NONE && limit == SIZE_MAX;
    size_t left = sim_segment_bytes(segment) - segment->done_bytes;

    do {
        size_t count = piece_bytes(from, segment, left);
        uint8_t *at = NULL;
        const size_t room = end->sink == NULL || sim_endpoint_awaits_backlog(end) ? 0 : end->sink->want(end->sink, &at);

        if (room == 0) {
            pipe->reader_waits = true;
            return false;
        }
        count = count < room ? count : room;
        count = count < limit ? count : limit;
        bytes_put(at, segment->bytes + segment->done_bytes, count);
        segment->done_bytes += (uint32_t)count;
        pipe->flight_bytes -= count;
        left -= count;
        ret_reading->count = count;
        ret_reading->complete = end->sink->got(end->sink, count);
        if (left == 0) {
            frame_delivered(from, segment);
            sim_pipe_flight_pop(from);
        }
        if (pipe->queue != NULL)
            sim_pipe_queue_launch(from);
    } while (whole && left > 0 && !ret_reading->complete);
    ret_reading->unfinished = left > 0;
    return true;
}

/* Whether the oldest segment can arrive now, and how many of its bytes. If not, schedules the next try. */
static bool arrival_possible(struct sim_endpoint *from, size_t *ret_limit)
{
    struct sim_host *to = sim_endpoint_other(from)->host;
    struct sim_pipe *pipe = &from->out;
    const struct sim_world *world = to->world;

    *ret_limit = SIZE_MAX;
    if (pipe->muted)
        return false;
    if (pipe->flight->arrive_at > world->now || pipe->hold_until > world->now) {
        sim_pipe_arrive_at(from, dfs_time_max(pipe->flight->arrive_at, pipe->hold_until));
        return false;
    }
    if (to->machine == NULL && to->dark) {
        sim_pipe_stall(from);
        return false;
    }
    if (world->partitions == NULL) {
        if (pipe->was_cut)
            from->credit_bytes = SIM_STREAM_WINDOW_BYTES;
        return true;
    }
    if (sim_partition_blocks_frame(from->host, to, sim_segment_bytes(pipe->flight))) {
        sim_pipe_stall(from);
        return false;
    }
    if (!sim_blocked(to, from->host)) {
        from->credit_bytes = SIM_STREAM_WINDOW_BYTES;
        return true;
    }
    pipe->was_cut = true;
    if (from->credit_bytes == 0) {
        sim_pipe_stall(from);
        return false;
    }
    *ret_limit = from->credit_bytes;
    return true;
}

/* Clears the marks of a cut that is over. While not all credit is back, was_cut stays. */
static void arrives_again(struct sim_endpoint *from)
{
    struct sim_pipe *pipe = &from->out;

    pipe->stalled_at = 0;
    pipe->was_cut = from->credit_bytes != SIM_STREAM_WINDOW_BYTES || dfs_list_linked(&pipe->stalled);
}

/* Whether no machine reads at this end. It was closed, and what arrives is thrown away; or it belongs to an earlier
 * life of the host, whose operating system answers with a reset. */
static bool has_no_reader(const struct sim_endpoint *end)
{
    return end->state == SIM_ENDPOINT_DEAD || end->state == SIM_ENDPOINT_ENDING || end->host->machine == NULL ||
           end->life != end->host->life;
}

static void discard_arrivals(struct sim_endpoint *from)
{
    const struct sim_endpoint *end = sim_endpoint_other(from);
    struct sim_world *world = from->host->world;

    if (end->gone || end->host->machine == NULL || end->life != end->host->life)
        sim_endpoint_tell(from, DFS_UNREACHABLE, world->now + sim_endpoint_way_back(from, from->out.frames), true);
    while (from->out.flight != NULL) {
        sim_pipe_flight_clear(from);
        sim_pipe_queue_launch(from);
    }
}

/* Delivers the oldest segment, which must be a frame. Returns false if nothing more can arrive now. */
static bool frame_deliver(struct sim_endpoint *from, size_t limit, struct reading *ret_reading)
{
    struct sim_endpoint *end = sim_endpoint_other(from);
    const struct sim_segment *segment = from->out.flight;
    const bool pieces = segment->cut == SIM_CUT_PIECES;
    const uint64_t number = segment->number << 21 | segment->done_bytes;

    if (!frame_read(from, limit, ret_reading))
        return false;
    if (limit != SIZE_MAX)
        from->credit_bytes -= ret_reading->count;
    if (ret_reading->complete) {
        struct dfs_event event = {.kind = DFS_EV_RECV, .net = {.conn = end->handle, .user = end->user}};

        sim_host_step(end->host, &event, end->handle);
    }
    if (pieces && ret_reading->unfinished && !has_no_reader(end)) {
        struct sim_world *world = from->host->world;

        sim_pipe_arrive_at(from,
                           world->now + sim_below(sim_draw(world, sim_pipe_key(from), SIM_DRAW_PIECE_DELAY, number),
                                                  SIM_PIECE_DELAY_MAX_NS));
        return false;
    }
    return true;
}

static void deliver(struct sim_endpoint *from)
{
    struct sim_endpoint *end = sim_endpoint_other(from);
    struct sim_pipe *pipe = &from->out;
    struct sim_world *world = from->host->world;
    size_t limit;

    while (pipe->flight != NULL && arrival_possible(from, &limit)) {
        struct reading reading = {.unfinished = false};

        if (pipe->was_cut)
            arrives_again(from);
        if (has_no_reader(end)) {
            discard_arrivals(from);
            return;
        }
        if (pipe->flight->kind == SIM_SEGMENT_FRAME) {
            if (!frame_deliver(from, limit, &reading))
                return;
        } else if (pipe->flight->kind == SIM_SEGMENT_ACCEPT) {
            sim_pipe_flight_pop(from);
            accept_step(end);
        } else {
            sim_pipe_flight_pop(from);
            sim_endpoint_closed_step(end, DFS_OK);
            return;
        }
        if ((end->host->held || (world->frame_by_frame && !reading.unfinished)) && pipe->flight != NULL) {
            sim_pipe_arrive_at(from, world->now);
            return;
        }
    }
}

void sim_pipe_on_arrive(struct sim_world *world, struct sim_pipe *pipe)
{
    struct sim_endpoint *from = sim_pipe_end(pipe);
    struct sim_conn *conn = sim_endpoint_conn(from);

    (void)world;
    pipe->arrive_queued = false;
    deliver(from);
    conn->queued--;
    sim_conn_maybe_free(conn);
}

/* Calls of the env
 * -------------------------------------------------------------------------------------------------- */

static void net_attach(void *ctx, dfs_conn conn, struct dfs_sink *sink, void *user)
{
    struct sim_endpoint *end = sim_endpoint_find(ctx, conn);

    if (end == NULL || end->state == SIM_ENDPOINT_ENDING)
        return;
    DFS_ASSERT(end->sink == NULL);
    end->sink = sink;
    end->user = user;
    sim_endpoint_read_again(end);
}

static void net_resume(void *ctx, dfs_conn conn)
{
    struct sim_endpoint *end = sim_endpoint_find(ctx, conn);

    if (end != NULL && end->sink != NULL)
        sim_endpoint_read_again(end);
}

/* Loses the frame, as if the connection had broken in front of it. Both ends learn that the connection is closed. */
static void cut_in_front(struct sim_endpoint *end, struct sim_segment *segment)
{
    struct sim_endpoint *other = sim_endpoint_other(end);
    const dfs_time_ns now = end->host->world->now;
    const dfs_duration_ns way = sim_endpoint_way_back(end, segment->number);

    sim_segment_lose(end, segment);
    if (other->handle != 0 && !sim_parcel_break_behind(end, way))
        sim_endpoint_tell(other, DFS_UNREACHABLE, dfs_time_max(end->out.arrive_last, now) + way, true);
    sim_endpoint_tell(end, DFS_UNREACHABLE, now + way, false);
}

static bool filter(struct sim_endpoint *end, struct sim_segment *segment)
{
    struct sim_world *world = end->host->world;
    struct sim_verdict verdict = {.drop = false};
    const struct sim_message message = sim_segment_message(end, segment);

    SIM_TELL(world, SIM_SEES_FRAME_SENT, frame_sent, &message, &verdict);
    sim_trace_mix(world, verdict.delay, verdict.drop);
    segment->delay = verdict.delay;
    return !verdict.drop;
}

static void trace_frame(struct sim_world *world, const struct sim_segment *segment)
{
    uint64_t digest;

    if (world->options.digest != NULL &&
        world->options.digest(world->options.digest_arg, segment->bytes, segment->head_bytes, &digest)) {
        sim_trace_mix(world, digest, segment->head_bytes);
        sim_trace_bytes(world, segment->bytes + segment->head_bytes, segment->bulk_bytes);
        return;
    }
    sim_trace_bytes(world, segment->bytes, sim_segment_bytes(segment));
}

/* Copies the frame into a segment and takes a reference to its buffer. */
static struct sim_segment *frame_copy(struct sim_world *world, const void *head, size_t head_bytes,
                                      struct dfs_buf *bulk, size_t bulk_offset, size_t bulk_bytes)
{
    struct sim_segment *segment = sim_segment_new(world, SIM_SEGMENT_FRAME, head_bytes, bulk_bytes);

    memcpy(segment->bytes, head, head_bytes);
    if (bulk_bytes > 0) {
        DFS_ASSERT(bulk_bytes <= DFS_FRAME_BULK_BYTES_MAX);
        memcpy(segment->bytes + head_bytes, bulk->bytes + bulk_offset, bulk_bytes);
    }
    if (bulk != NULL) {
        segment->buf = dfs_buf_ref(bulk);
        segment->bulk_is_sealed = bulk->is_sealed;
        segment->bulk_is_checked = bulk->is_checked;
    }
    return segment;
}

static void net_send(void *ctx, dfs_conn conn, const void *head, size_t head_bytes, struct dfs_buf *bulk,
                     size_t bulk_offset, size_t bulk_bytes)
{
    struct sim_host *host = ctx;
    struct sim_world *world = host->world;
    struct sim_endpoint *end;
    struct sim_segment *segment;

    DFS_ASSERT(head_bytes + bulk_bytes > 0 && head_bytes <= DFS_SEND_QUEUE_BYTES_MAX);
    /* Prefetches the connection while the frame is copied and hashed. With many connections it is rarely cached. */
    sim_endpoint_expect(host, conn);
    segment = frame_copy(world, head, head_bytes, bulk, bulk_offset, bulk_bytes);
    end = sim_endpoint_find(host, conn);
    if (end == NULL) {
        sim_segment_drop(host, segment);
        return;
    }
    sim_endpoint_expect_send(host, conn, end);
    if (end->state == SIM_ENDPOINT_ENDING) {
        sim_segment_free(end, segment);
        return;
    }
    __builtin_prefetch(end->link, 1);
    segment->number = ++end->out.frames;
    segment->offset = end->out.frame_bytes;
    end->out.frame_bytes += head_bytes + bulk_bytes;
    world->counts.frames++;
    world->counts.frame_bytes += head_bytes + (uint64_t)bulk_bytes * world->options.scale;
    trace_frame(world, segment);
    sim_trace_mix(world, conn, (uint64_t)head_bytes << 32 | host->index);
    if (world->observed & SIM_SEES_FRAME_SENT && !filter(end, segment)) {
        cut_in_front(end, segment);
        return;
    }
    end->out.control_bytes += head_bytes;
    sim_segment_put(end, segment);
    if (sim_pipe_control_bytes(end) > DFS_SEND_QUEUE_BYTES_MAX) {
        struct sim_endpoint *other = sim_endpoint_other(end);

        if (other->handle != 0)
            sim_endpoint_tell(other, DFS_UNREACHABLE, world->now + sim_endpoint_way_back(end, segment->number), true);
        sim_endpoint_tell(end, DFS_TOO_LARGE, world->now, false);
    }
}

static size_t net_backlog(void *ctx, dfs_conn conn)
{
    struct sim_endpoint *end = sim_endpoint_find(ctx, conn);

    return end != NULL ? sim_pipe_control_bytes(end) : 0;
}

static void net_close(void *ctx, dfs_conn handle)
{
    struct sim_host *host = ctx;
    struct sim_endpoint *end = sim_endpoint_find(host, handle);

    if (end == NULL)
        return;
    sim_trace_mix(host->world, handle, UINT64_C(10) << 40 | host->index);
    sim_endpoint_close(end);
    sim_conn_maybe_free(sim_endpoint_conn(end));
}

struct dfs_cluster_map *sim_host_map(struct sim_host *host)
{
    return &host->map;
}

static void net_learned(void *ctx, const struct dfs_cluster_map *map)
{
    *sim_host_map(ctx) = *map;
}

const struct dfs_net_ops sim_net_ops = {
    .connect = sim_net_connect,
    .attach = net_attach,
    .resume = net_resume,
    .send = net_send,
    .backlog = net_backlog,
    .close = net_close,
    .datagram = sim_datagram_send,
    .learned = net_learned,
};
