#include "core/data/net/peer.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/version.h"

/* An accepted connection without requests is closed after this: longer than clients keep idle ones in their pools. */
#define IN_IDLE_NS (300 * DFS_SECONDS)

/* A connection to another data server without work: shorter, so that the side closes it which knows that it has no use for it. */
#define OUT_IDLE_NS (120 * DFS_SECONDS)

/* A bulk frame that the transport holds. */
struct sent {
    struct dfs_list at_peer;
    struct dfs_list at_frames;
    struct dfs_buf *buf;
    struct data_frames *frames; /* NULL: the sender has gone */
};

static void on_timer(struct data_timer *timer);

/* All connections ---------------------------------------------------------------------------------------- */

void data_peers_init(struct data_peers *peers, struct data_server *server)
{
    *peers = (struct data_peers){.server = server};
    data_sending_init(&peers->sending, server);
    dfs_links_init(&peers->links);
    for (unsigned i = 0; i < DATA_PEER_KINDS; i++)
        dfs_list_init(&peers->all[i]);
    dfs_list_init(&peers->dead);
    dfs_map_init(&peers->out, offsetof(struct data_peer, to), sizeof(struct data_peer_key), 0);
}

void data_peers_stop(struct data_peers *peers)
{
    peers->closed = true;
    for (unsigned i = 0; i < DATA_PEER_KINDS; i++) {
        struct dfs_list *link;

        while ((link = dfs_list_first(&peers->all[i])) != NULL)
            data_peer_close(dfs_container_of(link, struct data_peer, at), DFS_ABORTED);
        DFS_ASSERT(peers->count[i] == 0);
    }
}

void data_peers_close(struct data_peers *peers)
{
    DFS_ASSERT(peers->closed);
    data_peers_settle(peers);
    DFS_ASSERT(peers->out.count == 0);
    dfs_map_close(&peers->out);
    data_sending_close(&peers->sending);
    dfs_links_close(&peers->links);
}

void data_peers_settle(struct data_peers *peers)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&peers->dead)) != NULL) {
        struct data_peer *peer = dfs_container_of(link, struct data_peer, at);

        data_user_leave(&peers->sending, &peer->share);
        dfs_free(peer->token);
        dfs_free(peer);
    }
}

static struct data_peer *peer_new(struct data_peers *peers, enum data_peer_kind kind)
{
    struct data_peer *peer = dfs_alloc_zero(sizeof *peer);

    peer->peers = peers;
    peer->kind = kind;
    peer->hello = DFS_TOKEN_MISSING;
    peer->active = peers->server->now_fair;
    dfs_list_init(&peer->sent);
    data_share_init(&peer->share);
    for (unsigned i = 0; i < DATA_REQUEST_KINDS; i++)
        dfs_list_init(&peer->requests[i]);
    data_timer_init(&peer->timer, on_timer);
    dfs_list_init(&peer->at);
    dfs_list_push(&peers->all[kind], &peer->at);
    peers->count[kind]++;
    return peer;
}

static bool is_busy(const struct data_peer *peer)
{
    return peer->requests_count[DATA_REQUEST_WRITE] > 0 || peer->requests_count[DATA_REQUEST_READ] > 0 ||
           peer->requests_count[DATA_REQUEST_FORWARD] > 0 || peer->requests_count[DATA_REQUEST_FETCH] > 0 ||
           !dfs_list_empty(&peer->sent);
}

/* Open --------------------------------------------------------------------------------------------------- */

void data_peer_accept(struct data_peers *peers, const struct dfs_event *event)
{
    struct data_server *server = peers->server;
    struct data_peer *peer;

    if (peers->closed || peers->count[DATA_PEER_IN] >= server->config.conns_max) {
        server->counters.peers_refused++;
        if (!peers->closed)
            dfs_links_log_close(&peers->links, &server->env, server->now, event->net.addr, DFS_REFUSED,
                                DFS_WORDS_CONNS_MAX);
        server->env.net->close(server->env.ctx, event->net.conn);
        return;
    }
    peer = peer_new(peers, DATA_PEER_IN);
    peer->to.addr = *event->net.addr;
    dfs_link_open(&peer->link, &server->env, &server->pool, &peers->links, event->net.conn, event->net.peer, peer);
    data_timeout_set(server, &peer->timer, server->config.connect_timeout_ns); /* a good HELLO, until then */
}

struct data_peer *data_peer_control(struct data_peers *peers, const struct dfs_addr *to)
{
    struct data_server *server = peers->server;
    struct data_peer *peer = peer_new(peers, DATA_PEER_CONTROL);

    dfs_link_connect(&peer->link, &server->env, NULL, &peers->links, to, DFS_ROLE_META, NULL, peer);
    return peer; /* control.c keeps its time */
}

struct data_peer *data_peer_probe(struct data_peers *peers, enum dfs_role role, const struct dfs_id *node,
                                  const struct dfs_addr *addr)
{
    struct data_server *server = peers->server;
    struct data_peer *peer = peer_new(peers, DATA_PEER_PROBE);

    dfs_link_connect(&peer->link, &server->env, NULL, &peers->links, addr, role, node, peer);
    data_timeout_set(server, &peer->timer, server->config.connect_timeout_ns);
    return peer;
}

static void close_idle_out(struct data_peers *peers)
{
    dfs_list_each(at, &peers->all[DATA_PEER_OUT])
    {
        struct data_peer *peer = dfs_container_of(at, struct data_peer, at);

        if (!is_busy(peer)) {
            data_peer_close(peer, DFS_OK);
            return;
        }
    }
}

struct data_peer *data_peer_out(struct data_peers *peers, const struct dfs_id *node, const struct dfs_addr *addr,
                                bool *ret_pooled)
{
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(""), peers->server->config.protocol_cap);
    const struct data_peer_key to = {.node = *node, .addr = *addr};
    struct data_server *server = peers->server;
    struct data_peer *peer = dfs_map_find(&peers->out, &to);

    if (peer != NULL) {
        DFS_ASSERT(!peer->dead);
        *ret_pooled = peer->was_open;
        return peer;
    }
    if (peers->count[DATA_PEER_OUT] >= server->config.bounds.peers_out)
        close_idle_out(peers);
    if (peers->count[DATA_PEER_OUT] >= server->config.bounds.peers_out)
        return NULL;
    peer = peer_new(peers, DATA_PEER_OUT);
    peer->to = to;
    dfs_map_insert(&peers->out, peer);
    dfs_link_connect(&peer->link, &server->env, &server->pool, &peers->links, addr, DFS_ROLE_DATA, node, peer);
    dfs_link_send(&peer->link, dfs_link_request(&peer->link), DFS_MSG_HELLO, &hello);
    data_timeout_set(server, &peer->timer, server->config.connect_timeout_ns);
    *ret_pooled = false;
    return peer;
}

void data_peer_opened(struct data_peer *peer, const struct dfs_peer *who)
{
    struct data_server *server = peer->peers->server;

    dfs_link_opened(&peer->link, who);
    peer->was_open = true;
    peer->active = server->now_fair;
    if (peer->opened != NULL)
        peer->opened(peer->owner);
    else
        data_timeout_set(server, &peer->timer, server->config.request_timeout_ns);
}

/* Time --------------------------------------------------------------------------------------------------- */

/* How long this connection may be silent. */
static dfs_duration_ns silence_allowed(const struct data_peer *peer)
{
    const struct dfs_data_config *config = &peer->peers->server->config;

    if (peer->link.header_count > 0)
        return config->request_timeout_ns; /* in the middle of a frame: it holds memory of ours */
    if (peer->kind == DATA_PEER_OUT)
        return OUT_IDLE_NS;
    return peer->hello == DFS_OK ? IN_IDLE_NS : config->connect_timeout_ns;
}

static void on_timer(struct data_timer *timer)
{
    struct data_peer *peer = dfs_container_of(timer, struct data_peer, timer);
    struct data_server *server = peer->peers->server;
    const dfs_duration_ns silent = server->now_fair - peer->active;
    dfs_duration_ns next = server->config.request_timeout_ns;

    if (peer->hello_late != NULL) {
        peer->hello_late(peer);
        return;
    }
    if (!peer->link.open) {
        data_peer_close(peer, DFS_UNREACHABLE); /* connecting took too long */
        return;
    }
    if (silent >= silence_allowed(peer) && (peer->link.header_count > 0 || !is_busy(peer))) {
        data_peer_close(peer, DFS_TIMEOUT); /* busy ones have requests with timeouts of their own */
        return;
    }
    if (silent < silence_allowed(peer) && silence_allowed(peer) - silent < next)
        next = silence_allowed(peer) - silent;
    data_timeout_set(server, timer, next);
}

/* Requests ----------------------------------------------------------------------------------------------- */

void data_request_begin(struct data_request *request, struct data_peer *peer, enum data_request_kind kind,
                        uint32_t number, void (*lost)(struct data_request *request, enum dfs_status status))
{
    DFS_ASSERT(request->peer == NULL && !peer->dead);
    *request = (struct data_request){.peer = peer, .kind = kind, .number = number, .lost = lost};
    dfs_list_init(&request->at_peer);
    dfs_list_push(&peer->requests[kind], &request->at_peer);
    peer->requests_count[kind]++;
    if (kind == DATA_REQUEST_READ)
        data_user_reads(&peer->share, true);
}

void data_request_end(struct data_request *request)
{
    struct data_peer *peer = request->peer;

    if (peer == NULL)
        return;
    DFS_ASSERT(peer->requests_count[request->kind] > 0);
    dfs_list_remove(&request->at_peer);
    peer->requests_count[request->kind]--;
    request->peer = NULL;
    if (request->kind == DATA_REQUEST_READ)
        data_user_reads(&peer->share, false);
}

struct data_request *data_request_find(struct data_peer *peer, enum data_request_kind kind, uint32_t number)
{
    dfs_list_each(at, &peer->requests[kind])
    {
        struct data_request *request = dfs_container_of(at, struct data_request, at_peer);

        if (request->number == number)
            return request;
    }
    return NULL;
}

/* Bulk frames -------------------------------------------------------------------------------------------- */

void data_frames_init(struct data_frames *frames, void (*left)(struct data_frames *frames))
{
    *frames = (struct data_frames){.left = left};
    dfs_list_init(&frames->sent);
}

void data_frames_forget(struct data_frames *frames)
{
    dfs_list_each(at, &frames->sent)
    {
        dfs_container_of(at, struct sent, at_frames)->frames = NULL;
        dfs_list_remove(at);
    }
    frames->count = 0;
}

void data_frame_send(struct data_peer *peer, struct data_frames *frames, uint32_t request,
                     const struct dfs_m_block_data *head, struct dfs_buf *buf, size_t buf_offset, size_t count)
{
    struct sent *sent = dfs_alloc_zero(sizeof *sent);

    DFS_ASSERT(buf_offset + count <= buf->capacity);
    sent->buf = dfs_buf_ref(buf);
    sent->frames = frames;
    dfs_list_init(&sent->at_peer);
    dfs_list_init(&sent->at_frames);
    dfs_list_push(&peer->sent, &sent->at_peer);
    dfs_list_push(&frames->sent, &sent->at_frames);
    frames->count++;
    dfs_link_send_bulk(&peer->link, request, DFS_MSG_BLOCK_DATA, head, buf, buf_offset, count);
}

/* Gives back what a frame held. Returns its sender; NULL: that has gone. */
static struct data_frames *sent_done(struct data_peer *peer, struct sent *sent)
{
    struct data_frames *frames = sent->frames;

    dfs_list_remove(&sent->at_peer);
    dfs_list_remove(&sent->at_frames);
    if (frames != NULL) {
        DFS_ASSERT(frames->count > 0);
        frames->count--;
    }
    data_sending_drop(&peer->peers->sending, &peer->share, sent->buf);
    dfs_free(sent);
    return frames;
}

void data_peer_sent(struct data_peer *peer, const struct dfs_buf *bulk)
{
    struct dfs_list *first = dfs_list_first(&peer->sent);
    struct sent *sent;
    struct data_frames *frames;

    DFS_ASSERT(first != NULL);
    sent = dfs_container_of(first, struct sent, at_peer);
    DFS_ASSERT(bulk == NULL || sent->buf == bulk);
    peer->active = peer->peers->server->now_fair;
    frames = sent_done(peer, sent);
    if (frames != NULL)
        frames->left(frames);
}

/* The end ------------------------------------------------------------------------------------------------ */

static void peer_bury(struct data_peer *peer)
{
    struct data_peers *peers = peer->peers;

    DFS_ASSERT(!peer->dead && peers->count[peer->kind] > 0);
    peer->dead = true;
    dfs_list_remove(&peer->at);
    dfs_list_push(&peers->dead, &peer->at);
    peers->count[peer->kind]--;
    if (peer->kind == DATA_PEER_OUT)
        (void)dfs_map_remove(&peers->out, &peer->to);
    data_timeout_stop(peers->server, &peer->timer);
}

/* Tells all requests. The connection is in no list of live ones any more, so no new request finds it. */
static void peer_end_requests(struct data_peer *peer, enum dfs_status status)
{
    struct dfs_list *link;

    for (unsigned i = 0; i < DATA_REQUEST_KINDS; i++) {
        while ((link = dfs_list_first(&peer->requests[i])) != NULL) {
            struct data_request *request = dfs_container_of(link, struct data_request, at_peer);

            data_request_end(request);
            request->lost(request, status);
        }
    }
    while ((link = dfs_list_first(&peer->sent)) != NULL) {
        const struct data_frames *frames = sent_done(peer, dfs_container_of(link, struct sent, at_peer));

        DFS_ASSERT(frames == NULL); /* its request has just ended */
    }
    if (peer->ended != NULL)
        peer->ended(peer->owner, peer);
}

void data_peer_lost(struct data_peer *peer, enum dfs_status status, const char *words)
{
    if (peer->dead)
        return;
    peer->lost_status = status;
    peer->lost_words = words;
    dfs_link_closed(&peer->link);
    peer_bury(peer);
    peer_end_requests(peer, status == DFS_OK ? DFS_UNREACHABLE : status);
}

void data_peer_close(struct data_peer *peer, enum dfs_status status)
{
    struct data_server *server = peer->peers->server;
    const bool is_halfway = status == DFS_TIMEOUT && peer->link.header_count > 0;

    if (peer->dead)
        return;
    if (peer->kind == DATA_PEER_IN && (status == DFS_BAD_REQUEST || is_halfway))
        dfs_links_log_close(&peer->peers->links, &server->env, server->now, &peer->to.addr, status,
                            is_halfway ? DFS_WORDS_HALF_MESSAGE : DFS_WORDS_UNEXPECTED);
    if (server->ending)
        dfs_link_closed(&peer->link);
    else
        dfs_link_close(&peer->link);
    peer_bury(peer);
    peer_end_requests(peer, status == DFS_OK ? DFS_UNREACHABLE : status);
}
