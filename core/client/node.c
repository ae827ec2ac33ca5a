/* Connections to data servers, and the streams on them. */
#include "core/client/node.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/trace.h"
#include "core/wire/cause.h"
#include "core/wire/grant.h"
#include "core/wire/version.h"

#include <string.h>

static const char *const phase_names[] = {
#define X(name) #name,
    CLIENT_NODE_PHASES(X)
#undef X
};

#define TO(phase) (1u << CLIENT_NODE_##phase)
static const uint32_t phase_edges[CLIENT_NODE_PHASE_COUNT] = {
    [CLIENT_NODE_CLOSED] = TO(CONNECTING),
    [CLIENT_NODE_CONNECTING] = TO(OPEN) | TO(CLOSED),
    [CLIENT_NODE_OPEN] = TO(CLOSED),
};
static const struct dfs_path paths[] = {
    {CLIENT_NODE_CLOSED, "command", TO(CONNECTING)},
    {CLIENT_NODE_CONNECTING, "open", TO(OPEN)},
    {CLIENT_NODE_CONNECTING, "closed timeout idle command", TO(CLOSED)},
    {CLIENT_NODE_OPEN, "closed timeout idle command bad full", TO(CLOSED)},
    {CLIENT_NODE_OPEN, "status block_written block_data block_end unexpected", TO(OPEN)},
};
#undef TO

const struct dfs_gate dfs_client_node_gate = {
    "data_link",          phase_names, phase_edges, CLIENT_NODE_PHASE_COUNT, "a client's connection to a data server",
    DFS_GATE_PATHS(paths)};

static void enter(struct client_node *node, enum client_node_phase next, const char *why)
{
    DFS_GATE(node->nodes->env, &dfs_client_node_gate, node->phase, next, why);
}

/* Records ------------------------------------------------------------------------------------------------------------------ */

static void forget(struct client_node *node)
{
    DFS_ASSERT(!node->retired && node->nodes->known_count > 0);
    node->nodes->known_count--;
    dfs_map_remove(&node->nodes->by_id, &node->id);
    dfs_list_remove(&node->link);
}

static void node_free(struct client_node *node)
{
    DFS_ASSERT(node->phase == CLIENT_NODE_CLOSED && dfs_list_empty(&node->streams) && node->streams_count == 0);
    dfs_client_timer_stop(&node->timer);
    if (node->retired)
        dfs_list_remove(&node->link);
    else
        forget(node);
    dfs_free(node->frames);
    dfs_free(node);
}

static void on_timer(struct client_timer *timer);

static struct client_node *node_new(struct client_nodes *nodes, const struct dfs_id *id)
{
    struct client_node *node = dfs_alloc_zero(sizeof *node);

    node->nodes = nodes;
    node->id = *id;
    dfs_list_init(&node->streams);
    dfs_client_timer_init(&node->timer, nodes->clock, on_timer);
    dfs_list_push(&nodes->known, &node->link);
    dfs_map_insert(&nodes->by_id, node);
    nodes->known_count++;
    return node;
}

/* The connection ------------------------------------------------------------------------------------------------------------- */

static void frames_clear(struct client_node *node)
{
    node->frames_first = 0;
    node->frames_count = 0;
}

/* The connection has ended, or has to end. The owners of its streams are told, and may open other streams at once. Frees a retired node. */
static void closed(struct client_node *node, enum dfs_status status, const char *words, const char *why)
{
    struct client_nodes *nodes = node->nodes;
    struct dfs_list lost;
    struct dfs_list *at;

    DFS_ASSERT(node->phase != CLIENT_NODE_CLOSED && !node->is_receiving);
    dfs_link_close(&node->wire);
    dfs_client_timer_stop(&node->timer);
    frames_clear(node);
    node->hello = 0;
    node->close_due = DFS_OK;
    if (status != DFS_OK && status != DFS_ABORTED) {
        node->avoid_until = dfs_time_add(nodes->clock->now, CLIENT_AVOID_NS);
        node->failed = true;
    }
    enter(node, CLIENT_NODE_CLOSED, why);
    dfs_list_init(&lost);
    while ((at = dfs_list_pop(&node->streams)) != NULL) {
        struct client_stream *stream = dfs_container_of(at, struct client_stream, link);

        node->streams_count--;
        stream->node = NULL;
        if (stream->owner == NULL)
            dfs_free(stream);
        else
            dfs_list_push(&lost, at);
    }
    if (node->retired)
        node_free(node);
    while ((at = dfs_list_pop(&lost)) != NULL) {
        struct client_stream *stream = dfs_container_of(at, struct client_stream, link);

        if (stream->owner == NULL)
            dfs_free(stream); /* abandoned during one of the calls before */
        else
            stream->ops->lost(stream, status, words);
    }
}

void dfs_client_node_fail(struct client_node *node, enum dfs_status status, const char *words)
{
    char kept[CLIENT_WORDS_BYTES]; /* `words` may lie in memory that closing the connection frees */

    if (node->phase == CLIENT_NODE_CLOSED)
        return;
    if (node->is_receiving) {
        if (node->close_due == DFS_OK) {
            node->close_due = status;
            dfs_client_say(node->close_words, "%s", words);
        }
        return;
    }
    dfs_client_say(kept, "%s", words);
    closed(node, status, kept, status == DFS_TIMEOUT ? "timeout" : "bad");
}

static void say_host(const struct client_node *node, enum dfs_status status, char words[CLIENT_WORDS_BYTES])
{
    char host[DFS_HOST_TEXT_BYTES];

    dfs_client_say(words, "data server at %s: %s", dfs_addr_text(&node->addr, host), dfs_status_words(status));
}

static void fail_with(struct client_node *node, enum dfs_status status)
{
    char words[CLIENT_WORDS_BYTES];

    say_host(node, status, words);
    dfs_client_node_fail(node, status, words);
}

static void connect_node(struct client_node *node, const struct dfs_addr *addr)
{
    struct client_nodes *nodes = node->nodes;
    const struct client_identity *identity = nodes->identity;
    const struct dfs_m_hello hello =
        dfs_version_hello((struct dfs_text){identity->token, identity->token_count}, nodes->config->protocol_cap);

    enter(node, CLIENT_NODE_CONNECTING, "command");
    node->addr = *addr;
    node->serial = identity->serial;
    node->heard_at = nodes->clock->now;
    dfs_link_connect(&node->wire, nodes->env, nodes->pool, nodes->links, addr, DFS_ROLE_DATA, &node->id, node);
    node->hello = dfs_link_request(&node->wire);
    dfs_link_send(&node->wire, node->hello, DFS_MSG_HELLO, &hello);
    dfs_client_timer_set_after(&node->timer, nodes->config->connect_timeout_ns);
}

/* The connection takes no new streams. It closes when its last one has ended. */
static void retire(struct client_node *node)
{
    forget(node);
    node->retired = true;
    dfs_list_push(&node->nodes->retired, &node->link);
}

static bool is_idle(const struct client_node *node)
{
    return dfs_list_empty(&node->streams);
}

/* Whether a stream on it has an owner. */
static bool is_wanted(struct client_node *node)
{
    dfs_list_each(at, &node->streams) if (dfs_container_of(at, struct client_stream, link)->owner != NULL) return true;
    return false;
}

/* Closes a retired connection whose last owned stream has ended. */
static void close_if_done(struct client_node *node)
{
    if (!node->retired || node->phase == CLIENT_NODE_CLOSED || is_wanted(node))
        return;
    if (node->is_receiving)
        node->close_due = DFS_ABORTED;
    else
        closed(node, DFS_ABORTED, "", "idle");
}

static void on_timer(struct client_timer *timer)
{
    struct client_node *node = dfs_container_of(timer, struct client_node, timer);

    if (node->phase == CLIENT_NODE_CONNECTING) {
        fail_with(node, DFS_TIMEOUT);
        return;
    }
    const dfs_duration_ns request_timeout_ns = node->nodes->config->request_timeout_ns;
    const dfs_time_ns silent_at = dfs_time_add(node->heard_at, is_idle(node) ? CLIENT_IDLE_NS : request_timeout_ns);

    if (timer->clock->now < silent_at)
        dfs_client_timer_set(timer, silent_at);
    else if (is_idle(node))
        closed(node, DFS_OK, "", "timeout");
    else if (is_wanted(node)) /* the owners have time-outs of their own, because they know what they wait for */
        dfs_client_timer_set_after(timer, request_timeout_ns);
    else
        fail_with(node, DFS_TIMEOUT);
}

void dfs_client_nodes_disconnect(struct client_nodes *nodes)
{
    struct dfs_list all;
    struct dfs_list *at;

    /* Owners of lost streams may open new connections: those stay. So the old ones go to a list first. */
    dfs_list_init(&all);
    while ((at = dfs_list_first(&nodes->known)) != NULL) {
        struct client_node *node = dfs_container_of(at, struct client_node, link);

        if (node->phase == CLIENT_NODE_CLOSED) {
            node_free(node);
            continue;
        }
        retire(node);
    }
    while ((at = dfs_list_pop(&nodes->retired)) != NULL)
        dfs_list_push(&all, at);
    while ((at = dfs_list_first(&all)) != NULL)
        closed(dfs_container_of(at, struct client_node, link), DFS_ABORTED, "the connection was closed by this client",
               "command");
}

void dfs_client_nodes_retire(struct client_nodes *nodes)
{
    dfs_list_each(at, &nodes->known)
    {
        struct client_node *node = dfs_container_of(at, struct client_node, link);

        if (node->phase == CLIENT_NODE_CLOSED)
            continue;
        retire(node);
        close_if_done(node);
    }
}

struct client_node_view dfs_client_node_view(const struct client_nodes *nodes, const struct dfs_id *id)
{
    const struct client_node *node = dfs_map_find(&nodes->by_id, id);

    if (node == NULL)
        return (struct client_node_view){.streams = 0};
    return (struct client_node_view){.streams = node->streams_count,
                                     .avoided = nodes->clock->now < node->avoid_until ||
                                                (node->failed && node->phase == CLIENT_NODE_CONNECTING)};
}

const struct dfs_addr *dfs_client_nodes_awaited(const struct client_nodes *nodes)
{
    const struct dfs_list *const lists[] = {&nodes->known, &nodes->retired};
    const struct client_node *silent = NULL;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (struct dfs_list *at = lists[i]->next; at != lists[i]; at = at->next) {
            struct client_node *node = dfs_container_of(at, struct client_node, link);

            if (is_wanted(node) && (silent == NULL || node->heard_at < silent->heard_at))
                silent = node;
        }
    }
    return silent != NULL ? &silent->addr : NULL;
}

/* Streams ---------------------------------------------------------------------------------------------------------------------- */

/* The record of the server, which is now the one used last. If there are too many, idle ones are freed. */
static struct client_node *get_node(struct client_nodes *nodes, const struct dfs_id *id, const struct dfs_addr *addr)
{
    struct client_node *node = dfs_map_find(&nodes->by_id, id);
    dfs_time_ns avoid_until = 0;
    bool failed = false;

    /* A connection to the address that the server had before takes no new streams, nor does one that is being closed. */
    if (node != NULL && node->phase != CLIENT_NODE_CLOSED &&
        (node->close_due != DFS_OK || node->addr.port != addr->port ||
         memcmp(node->addr.ip, addr->ip, sizeof addr->ip) != 0)) {
        avoid_until = node->avoid_until;
        failed = node->failed;
        retire(node);
        close_if_done(node);
        node = NULL;
    }
    if (node != NULL) {
        dfs_list_remove(&node->link);
        dfs_list_push(&nodes->known, &node->link);
        return node;
    }
    for (struct dfs_list *at = nodes->known.next;
         nodes->known_count >= nodes->config->bounds.nodes && at != &nodes->known;) {
        struct client_node *old = dfs_container_of(at, struct client_node, link);

        at = at->next;
        if (!is_idle(old) || old->is_receiving)
            continue;
        if (old->phase != CLIENT_NODE_CLOSED)
            closed(old, DFS_OK, "", "full");
        node_free(old);
    }
    node = node_new(nodes, id);
    node->avoid_until = avoid_until;
    node->failed = failed;
    return node;
}

void dfs_client_node_avoid(struct client_nodes *nodes, const struct dfs_w_replica *replica)
{
    struct client_node *node = get_node(nodes, &replica->node, &replica->addr);

    node->avoid_until = dfs_time_add(nodes->clock->now, CLIENT_AVOID_NS);
}

struct client_stream *dfs_client_stream_open(struct client_nodes *nodes, const struct dfs_id *id,
                                             const struct dfs_addr *addr, void *owner,
                                             const struct client_stream_ops *ops)
{
    struct client_node *node = get_node(nodes, id, addr);
    struct client_stream *stream = dfs_alloc_zero(sizeof *stream);

    DFS_ASSERT(owner != NULL);
    if (node->phase == CLIENT_NODE_CLOSED)
        connect_node(node, addr);
    stream->node = node;
    stream->owner = owner;
    stream->ops = ops;
    stream->heard_at = nodes->clock->now;
    stream->request = dfs_link_request(&node->wire);
    dfs_list_push(&node->streams, &stream->link);
    node->streams_count++;
    return stream;
}

static void frames_push(struct client_node *node, struct client_stream *stream)
{
    if (node->frames_count == node->frames_room) { /* copies the ring into a larger one */
        const size_t room = node->frames_room == 0 ? 16 : node->frames_room * 2;
        struct client_stream **frames = dfs_alloc_zero_array(room, sizeof(struct client_stream *));

        for (size_t i = 0; i < node->frames_count; i++)
            frames[i] = node->frames[(node->frames_first + i) % node->frames_room];
        dfs_free(node->frames);
        node->frames = frames;
        node->frames_room = room;
        node->frames_first = 0;
    }
    node->frames[(node->frames_first + node->frames_count++) % node->frames_room] = stream;
}

void dfs_client_stream_send(struct client_stream *stream, uint32_t number, const void *message, struct dfs_buf *bulk,
                            size_t bulk_offset, size_t bulk_bytes)
{
    struct client_node *node = stream->node;

    DFS_ASSERT(node != NULL && stream->owner != NULL);
    if (bulk != NULL)
        frames_push(node, stream);
    dfs_link_send_bulk(&node->wire, stream->request, number, message, bulk, bulk_offset, bulk_bytes);
}

size_t dfs_client_stream_awaited_bytes(const struct client_stream *stream)
{
    const struct dfs_link *wire = &stream->node->wire;

    return dfs_list_linked(&wire->waiter.link) ? wire->frame.bulk_bytes : 0;
}

/* Takes a stream off its connection and frees it. */
static void stream_end(struct client_stream *stream)
{
    struct client_node *node = stream->node;

    DFS_ASSERT(node->streams_count > 0);
    dfs_list_remove(&stream->link);
    node->streams_count--;
    for (size_t i = 0; i < node->frames_count; i++) {
        struct client_stream **frame = &node->frames[(node->frames_first + i) % node->frames_room];

        if (*frame == stream)
            *frame = NULL;
    }
    dfs_free(stream);
    if (node->phase == CLIENT_NODE_OPEN && is_idle(node)) /* the timer may be set to request_timeout */
        dfs_client_timer_set(&node->timer, dfs_time_add(node->heard_at, CLIENT_IDLE_NS));
    close_if_done(node);
}

void dfs_client_stream_close(struct client_stream *stream)
{
    if (stream->node != NULL) {
        stream_end(stream);
        return;
    }
    dfs_list_remove(&stream->link); /* its connection is gone; closed() may not have called `lost` yet */
    dfs_free(stream);
}

void dfs_client_stream_abandon(struct client_stream *stream, bool disconnect)
{
    struct client_node *node = stream->node;

    DFS_ASSERT(stream->owner != NULL);
    stream->owner = NULL;
    if (node == NULL)
        return; /* closed() frees it */
    if (disconnect && !node->retired)
        retire(node);
    if (node->phase == CLIENT_NODE_OPEN && !is_wanted(node))
        dfs_client_timer_set(&node->timer, dfs_time_add(node->heard_at, node->nodes->config->request_timeout_ns));
    close_if_done(node);
}

/* Events ------------------------------------------------------------------------------------------------------------------------- */

static struct client_stream *find_stream(struct client_node *node, uint32_t request)
{
    dfs_list_each(at, &node->streams)
    {
        struct client_stream *stream = dfs_container_of(at, struct client_stream, link);

        if (stream->request == request)
            return stream;
    }
    return NULL;
}

static void on_hello_answer(struct client_node *node, const struct dfs_incoming *in)
{
    struct client_status answer;
    char words[CLIENT_WORDS_BYTES];
    char host[DFS_HOST_TEXT_BYTES];

    node->hello = 0;
    if (in->number == DFS_MSG_WELCOME)
        return;
    if (!dfs_client_is_status(in, &answer))
        answer.status = DFS_BAD_REQUEST;
    if (answer.status == DFS_OK)
        return;
    dfs_client_say(words, "data server at %s: %.250s", dfs_addr_text(&node->addr, host), answer.words);
    dfs_client_node_fail(node, answer.status, words);
}

static void on_message(struct client_node *node, const struct dfs_incoming *in)
{
    struct client_stream *stream = find_stream(node, in->request);

    if (node->hello != 0 && in->request == node->hello) {
        dfs_buf_unref(in->bulk);
        on_hello_answer(node, in);
        return;
    }
    if (stream == NULL || stream->owner == NULL) {
        const bool goes_on =
            in->number == DFS_MSG_BLOCK_DATA || (in->number == DFS_MSG_BLOCK_WRITTEN && dfs_written_is_early(in->body));

        dfs_buf_unref(in->bulk);
        /* Any other message ends an abandoned stream: the server sends nothing more for it. */
        if (stream != NULL && !goes_on)
            stream_end(stream);
        return;
    }
    stream->heard_at = node->nodes->clock->now;
    stream->ops->message(stream, in);
}

/* For path coverage: the message was handled. */
static void say_stay(const struct client_node *node, uint32_t number)
{
    const bool expected = number == DFS_MSG_STATUS || number == DFS_MSG_BLOCK_WRITTEN || number == DFS_MSG_BLOCK_DATA ||
                          number == DFS_MSG_BLOCK_END;

    DFS_GATE_STAY(node->nodes->env, &dfs_client_node_gate, node->phase,
                  expected ? dfs_cause_of_message(number) : "unexpected");
}

static void on_recv(struct client_node *node)
{
    struct dfs_incoming in;
    enum dfs_status status = DFS_UNAVAILABLE;

    DFS_ASSERT(node->phase == CLIENT_NODE_OPEN && !node->is_receiving);
    node->heard_at = node->nodes->clock->now;
    node->is_receiving = true;
    while (node->close_due == DFS_OK && (status = dfs_link_take(&node->wire, &in)) == DFS_OK) {
        on_message(node, &in);
        if (node->nodes->env->trace->stays)
            say_stay(node, in.number);
    }
    node->is_receiving = false;
    if (node->close_due != DFS_OK)
        dfs_client_node_fail(node, node->close_due, node->close_words);
    else if (status != DFS_UNAVAILABLE)
        fail_with(node, status);
}

static void on_sent(struct client_node *node)
{
    struct client_stream *stream;

    if (node->frames_count == 0)
        return;
    stream = node->frames[node->frames_first];
    node->frames_first = (node->frames_first + 1) % node->frames_room;
    node->frames_count--;
    if (stream != NULL && stream->owner != NULL) {
        stream->heard_at = node->nodes->clock->now;
        stream->ops->sent(stream);
    }
}

void dfs_client_node_on_event(struct client_node *node, const struct dfs_event *event)
{
    switch (event->kind) {
    case DFS_EV_OPEN:
        dfs_link_opened(&node->wire, event->net.peer);
        enter(node, CLIENT_NODE_OPEN, "open");
        node->failed = false;
        node->heard_at = node->nodes->clock->now;
        dfs_client_timer_set_after(&node->timer, CLIENT_IDLE_NS);
        return;
    case DFS_EV_RECV:
        on_recv(node);
        return;
    case DFS_EV_SENT:
        on_sent(node);
        return;
    case DFS_EV_CLOSED: {
        const enum dfs_status status = event->net.status == DFS_OK ? DFS_UNREACHABLE : event->net.status;
        char words[CLIENT_WORDS_BYTES];

        dfs_link_closed(&node->wire);
        say_host(node, status, words);
        closed(node, status, words, "closed");
        return;
    }
    case DFS_EV_START:
    case DFS_EV_TICK:
    case DFS_EV_ACCEPT:
    case DFS_EV_DATAGRAM:
    case DFS_EV_DISK:
    case DFS_EV_SOURCE:
    case DFS_EV_SINK:
    case DFS_EV_COMMAND:
    case DFS_EV_LOG:
        return;
    case DFS_EV_COUNT:
        break;
    }
    dfs_unreachable("unexpected event type");
}

/* Begin and end --------------------------------------------------------------------------------------------------------------------------- */

void dfs_client_nodes_init(struct client_nodes *nodes, const struct dfs_env *env,
                           const struct dfs_client_config *config, struct client_clock *clock, struct dfs_links *links,
                           struct dfs_buf_pool *pool, const struct client_identity *identity)
{
    nodes->env = env;
    nodes->config = config;
    nodes->clock = clock;
    nodes->links = links;
    nodes->pool = pool;
    nodes->identity = identity;
    dfs_list_init(&nodes->known);
    dfs_list_init(&nodes->retired);
    /* The ids come from metadata, which the client trusts: the seed may be fixed. */
    dfs_map_init(&nodes->by_id, offsetof(struct client_node, id), sizeof(struct dfs_id), 0);
}

static void list_free(struct dfs_list *list)
{
    struct dfs_list *at;
    struct dfs_list *stream;

    while ((at = dfs_list_pop(list)) != NULL) {
        struct client_node *node = dfs_container_of(at, struct client_node, link);

        while ((stream = dfs_list_pop(&node->streams)) != NULL) {
            DFS_ASSERT(dfs_container_of(stream, struct client_stream, link)->owner == NULL);
            dfs_free(dfs_container_of(stream, struct client_stream, link));
        }
        dfs_link_closed(&node->wire);
        dfs_client_timer_stop(&node->timer);
        dfs_free(node->frames);
        dfs_free(node);
    }
}

void dfs_client_nodes_close(struct client_nodes *nodes)
{
    list_free(&nodes->known);
    list_free(&nodes->retired);
    dfs_map_close(&nodes->by_id);
}
