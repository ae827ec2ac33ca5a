#include "core/data/net/forward.h"

#include "core/base/assert.h"
#include "core/wire/grant.h"

static const char *const forward_names[] = {
#define X(name) #name,
    DATA_FORWARD_PHASES(X)
#undef X
};

#define TO(phase) (1u << DATA_FORWARD_##phase)
static const uint32_t forward_edges[DATA_FORWARD_COUNT] = {
    [DATA_FORWARD_IDLE] = TO(SENDING),
    [DATA_FORWARD_SENDING] = TO(SENDING) | TO(WAITING) | TO(ENDED), /* to itself: again on a fresh connection */
    [DATA_FORWARD_WAITING] = TO(SENDING) | TO(ENDED),
    [DATA_FORWARD_ENDED] = TO(SENDING), /* the next replica */
};
static const struct dfs_path paths[] = {
    {DATA_FORWARD_IDLE, "begin", TO(SENDING)},
    {DATA_FORWARD_ENDED, "begin", TO(SENDING)},
    {DATA_FORWARD_SENDING, "sent", TO(WAITING)},
    {DATA_FORWARD_SENDING, "full", TO(ENDED)},
    {DATA_FORWARD_SENDING, "block_written", TO(SENDING) | TO(ENDED)},
    {DATA_FORWARD_SENDING, "closed", TO(SENDING) | TO(ENDED)},
    {DATA_FORWARD_SENDING, "timeout disk aborted", TO(ENDED)},
    {DATA_FORWARD_WAITING, "block_written", TO(WAITING) | TO(ENDED)},
    {DATA_FORWARD_WAITING, "closed", TO(SENDING) | TO(ENDED)},
    {DATA_FORWARD_WAITING, "timeout aborted", TO(ENDED)},
};
#undef TO

const struct dfs_gate data_forward_gate = {"pass",
                                           forward_names,
                                           forward_edges,
                                           DATA_FORWARD_COUNT,
                                           "the forwarding of a block to the next data server",
                                           DFS_GATE_PATHS(paths)};

static void on_moved(struct data_stream *stream)
{
    struct data_forward *forward = dfs_container_of(stream, struct data_forward, stream);

    forward->progress = forward->peers->server->now_fair;
}

static void on_sent_all(struct data_stream *stream)
{
    struct data_forward *forward = dfs_container_of(stream, struct data_forward, stream);

    DFS_GATE(&forward->peers->server->env, &data_forward_gate, forward->phase, DATA_FORWARD_WAITING, "sent");
    forward->progress = forward->peers->server->now_fair;
}

/* Lets go of connection, stream and timer. What the owner said about the file stays, for the next try. */
static void forward_leave(struct data_forward *forward)
{
    const struct data_stream old = forward->stream;

    data_timeout_stop(forward->peers->server, &forward->timer);
    data_request_end(&forward->request);
    data_stream_close(&forward->stream);
    data_stream_init(&forward->stream, &forward->peers->sending);
    forward->stream.name = old.name;
    forward->stream.source = old.source;
    forward->stream.length_bytes = old.length_bytes;
    forward->stream.crcs = old.crcs;
    forward->stream.available = old.available;
    forward->stream.hold = old.hold;
    forward->stream.guard = old.guard;
}

/* No message cancels a write, so the receiver of an incomplete block would keep its slot until it times out. Closing
 * the connection tells it at once, but is an option only if no other block is using it. */
static void forward_abort(struct data_forward *forward)
{
    struct data_peer *peer = forward->request.peer;

    forward_leave(forward);
    if (forward->phase == DATA_FORWARD_SENDING &&
        peer->requests_count[DATA_REQUEST_FORWARD] + peer->requests_count[DATA_REQUEST_FETCH] == 0)
        data_peer_close(peer, DFS_ABORTED);
}

static void forward_end(struct data_forward *forward, enum dfs_status status, bool source_bad, const char *why)
{
    if (source_bad)
        forward_abort(forward);
    else
        forward_leave(forward);
    DFS_GATE(&forward->peers->server->env, &data_forward_gate, forward->phase, DATA_FORWARD_ENDED, why);
    forward->failed(forward, status, source_bad);
}

static void on_stream_failed(struct data_stream *stream, enum dfs_status status)
{
    forward_end(dfs_container_of(stream, struct data_forward, stream), status, true, "disk");
}

static void on_timer(struct data_timer *timer)
{
    struct data_forward *forward = dfs_container_of(timer, struct data_forward, timer);
    struct data_server *server = forward->peers->server;
    struct data_peer *mute = NULL;

    DFS_ASSERT(data_forward_runs(forward));
    if (!data_timeout_is_over(server, timer, forward->progress, forward->timeout_ns))
        return;
    if (forward->request.peer->frames == forward->peer_frames)
        mute = forward->request.peer; /* nothing at all came since we began: the connection may be half open */
    forward_end(forward, DFS_TIMEOUT, false, "timeout");
    if (mute != NULL)
        data_peer_close(mute, DFS_TIMEOUT);
}

void data_forward_init(struct data_forward *forward, struct data_peers *peers)
{
    *forward = (struct data_forward){.peers = peers, .phase = DATA_FORWARD_IDLE};
    data_timer_init(&forward->timer, on_timer);
    data_stream_init(&forward->stream, &peers->sending);
}

bool data_forward_runs(const struct data_forward *forward)
{
    return forward->phase == DATA_FORWARD_SENDING || forward->phase == DATA_FORWARD_WAITING;
}

static void on_peer_lost(struct data_request *request, enum dfs_status status);

static void forward_start(struct data_forward *forward, const char *why)
{
    struct data_server *server = forward->peers->server;
    struct data_stream *stream = &forward->stream;
    struct data_peer *peer;

    DFS_GATE(&server->env, &data_forward_gate, forward->phase, DATA_FORWARD_SENDING, why);
    forward->progress = server->now_fair;
    peer = data_peer_out(forward->peers, &forward->node, &forward->addr, &forward->pooled);
    if (peer == NULL) {
        DFS_GATE(&server->env, &data_forward_gate, forward->phase, DATA_FORWARD_ENDED, "full");
        forward->failed(forward, DFS_UNAVAILABLE, false);
        return;
    }
    data_request_begin(&forward->request, peer, DATA_REQUEST_FORWARD, dfs_link_request(&peer->link), on_peer_lost);
    forward->peer_frames = peer->frames;
    data_timeout_set(server, &forward->timer, forward->timeout_ns);
    forward->header(forward);
    stream->peer = peer;
    if (stream->first != NULL)
        data_sending_move(&forward->peers->sending, &peer->share, stream->first);
    stream->request = forward->request.number;
    stream->window = server->config.bounds.pass_window;
    stream->end = stream->length_bytes;
    stream->sent_all = on_sent_all;
    stream->failed = on_stream_failed;
    stream->moved = on_moved;
    data_stream_pump(stream);
}

static void on_peer_lost(struct data_request *request, enum dfs_status status)
{
    struct data_forward *forward = dfs_container_of(request, struct data_forward, request);

    if (!forward->pooled) {
        forward_end(forward, status, false, "closed");
        return;
    }
    /* The connection was an old one, and may have been dead for long: once more on a fresh one. */
    forward_leave(forward);
    forward_start(forward, "closed");
}

void data_forward_begin(struct data_forward *forward, const struct dfs_id *node, const struct dfs_addr *addr,
                        dfs_duration_ns timeout_ns)
{
    DFS_ASSERT(!data_forward_runs(forward));
    forward->node = *node;
    forward->addr = *addr;
    forward->timeout_ns = timeout_ns;
    forward_start(forward, "begin");
}

void data_forward_stop(struct data_forward *forward, const char *why)
{
    if (forward->peers == NULL)
        return;
    if (data_forward_runs(forward)) {
        forward_abort(forward);
        if (!forward->peers->server->ending)
            DFS_GATE(&forward->peers->server->env, &data_forward_gate, forward->phase, DATA_FORWARD_ENDED, why);
    }
    data_stream_close(&forward->stream);
}

void data_on_block_written(struct data_peers *peers, struct data_peer *peer, const struct dfs_incoming *in)
{
    struct data_request *request = data_request_find(peer, DATA_REQUEST_FORWARD, in->request);
    struct data_forward *forward;

    if (request == NULL)
        return; /* we gave up on it */
    forward = dfs_container_of(request, struct data_forward, request);
    if (forward->early != NULL && dfs_written_is_early(in->body)) {
        DFS_GATE_STAY(&peers->server->env, &data_forward_gate, forward->phase, "block_written");
        forward->early(forward, in->body);
        return;
    }
    forward_leave(forward);
    DFS_GATE(&peers->server->env, &data_forward_gate, forward->phase, DATA_FORWARD_ENDED, "block_written");
    forward->answered(forward, in->body);
}
