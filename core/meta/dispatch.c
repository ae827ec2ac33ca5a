#include "core/meta/dispatch.h"

#include "core/meta/access/hello.h"
#include "core/meta/admin/handover.h"
#include "core/meta/admit/admit.h"
#include "core/meta/failover/candidacy.h"
#include "core/meta/failover/receiver.h"
#include "core/meta/failover/stream.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/lead.h"
#include "core/meta/nodes/table.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/failover/fetch.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/failover/recovery.h"
#include "core/meta/failover/servers.h"
#include "core/meta/failover/standby.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/observer.h"
#include "core/meta/server/task.h"
#include "core/wire/cause.h"
#include "core/meta/state/blockmap.h"

#include <stdio.h>
#include <string.h>

struct handler {
    uint32_t from;
    /* Either a message between servers or HELLO, */
    void (*call)(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const void *body);
    /* or a request. */
    struct meta_intent (*intent)(void *body);
    struct meta_result (*decide)(struct dfs_meta *meta, struct meta_request *request, const void *body);
    uint32_t reply;
    size_t body_bytes;
};

#define X(NAME, name, from) \
    static void call_##name(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const void *body) \
    { \
        meta_on_##name(meta, peer, request, body); \
    }
META_HANDLER_MAP(X)
#undef X

#define INTENT_ADMIN(name, body) ((void)(body), (struct meta_intent){.is_admin = true})
#define INTENT_ANY(name, body) ((void)(body), (struct meta_intent){.is_admin = false})
#define INTENT_INTENT(name, body) meta_intent_##name(body)
#define X(name, admission) \
    static struct meta_intent intent_##name(void *body) \
    { \
        return INTENT_##admission(name, body); \
    } \
    static struct meta_result decide_##name(struct dfs_meta *meta, struct meta_request *request, const void *body) \
    { \
        return meta_on_##name(meta, request, body); \
    }
#define TRANSFER(NAME, name, ...) X(name, INTENT)
#define REQUEST(number, NAME, name, encodings, description, REPLY, admission, ...) X(name, admission)
META_TRANSFER_MAP(TRANSFER)
DFS_REQUEST_MAP(REQUEST)
#undef REQUEST
#undef TRANSFER
#undef X

#define FROM_OF(flags) \
    (META_FROM_CLIENT | (DFS_FROM_STANDBY & (flags) ? META_FROM_STANDBY : 0) | (DFS_QUIET & (flags) ? META_QUIET : 0))

static const struct handler handlers[DFS_MSG_NUMBER_MAX + 1] = {
#define MESSAGE(NAME, name, from_) [DFS_MSG_##NAME] = {.from = (from_), .call = call_##name},
#define X(NAME, name, REPLY, flags) \
    [DFS_MSG_##NAME] = {.from = FROM_OF(flags), \
                        .intent = intent_##name, \
                        .decide = decide_##name, \
                        .reply = DFS_MSG_##REPLY, \
                        .body_bytes = sizeof(struct dfs_m_##name)},
#define REQUEST(number, NAME, name, encodings, description, REPLY, admission, flags, verb) X(NAME, name, REPLY, flags)
    META_HANDLER_MAP(MESSAGE) META_TRANSFER_MAP(X) DFS_REQUEST_MAP(REQUEST)
#undef REQUEST
#undef X
#undef MESSAGE
};

static uint32_t from_of(enum meta_peer_kind kind)
{
    switch (kind) {
    case META_PEER_CLIENT:
        return META_FROM_CLIENT;
    case META_PEER_DATA:
        return META_FROM_DATA;
    case META_PEER_AUTH:
        return META_FROM_AUTH;
    case META_PEER_STANDBY:
        return META_FROM_STANDBY;
    case META_PEER_INVITED:
    case META_PEER_WATCHED:
    case META_PEER_FOLLOWER:
    case META_PEER_LEADER:
        return 0; /* the module that has connected takes the answers */
    }
    return 0;
}

static const char *why_unavailable(const struct dfs_meta *meta)
{
    switch (meta->phase) {
    case META_IDLE:
    case META_BOOTING:
    case META_OPENING:
        return "the metadata server is starting";
    case META_FOLLOWING:
        return "this metadata server is a standby";
    case META_STOPPING:
    case META_STOPPED:
        return "the metadata server is shutting down";
    case META_FAILED:
        return "the metadata server has failed and cannot handle requests; check its log";
    case META_SERVING:
    case META_PHASE_COUNT:
        break;
    }
    return NULL;
}

static void auth_refuses(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_m_status *answer)
{
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words, "%.*s", (int)answer->words.count, answer->words.at);
    meta_hello_auth_lost(meta, answer->status == DFS_OK ? DFS_BAD_REQUEST : (enum dfs_status)answer->status, words);
    meta_peer_close(meta, peer, DFS_UNREACHABLE, "status");
}

/* A data server whose certificate is not believed comes as a client. It is told so: otherwise it would ask for ever
 * without knowing why. */
static bool refuse_join(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    const char *doubt = peer->link.peer.doubt;
    char words[DFS_WORDS_BYTES_MAX];

    if (in->number != DFS_MSG_JOIN && in->number != DFS_MSG_RESUME)
        return false;
    (void)snprintf(words, sizeof words, "its certificate is not valid for a data server of this cluster: %s",
                   doubt != NULL ? doubt : "it contains no server identity");
    meta->counters.joins_refused++;
    dfs_link_send_status(&peer->link, in->request, DFS_DENIED, words);
    meta_peer_close(meta, peer, DFS_DENIED, "unexpected");
    return true;
}

static enum dfs_reason outage_of_phase(const struct dfs_meta *meta)
{
    return meta->phase == META_FAILED ? DFS_REASON_WITH_REMEDY : DFS_REASON_NOT_SERVING;
}

static void send_outage(struct meta_peer *peer, uint32_t request, enum dfs_reason outage, const char *words)
{
    const struct dfs_m_status answer = meta_outage_status(outage, words);

    dfs_link_send(&peer->link, request, DFS_MSG_STATUS, &answer);
}

/* The address in the text is for people. */
enum dfs_reason meta_dispatch_outage(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_r_term *term = &meta->lead->term;
    char leader[DFS_HOST_TEXT_BYTES];
    const char *obstacle = meta_servers_obstacle(meta);
    enum dfs_reason outage = DFS_REASON_WITH_REMEDY;

    if (obstacle != NULL) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s", obstacle);
    } else if (meta_standby_is_cut_off(meta)) {
        outage = DFS_REASON_NO_JOURNAL;
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "the shared journal is unavailable");
    } else if (meta->journal->is_ahead) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "etcd has lost data; %s", META_REMEDY_RECOVER);
    } else if (meta_standby_is_log_closed(meta)) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s; the journal was moved out of etcd", why_unavailable(meta));
    } else if (meta->candidacy->words[0] != '\0' && meta->lead->phase != META_LEAD_LEADING) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s", meta->candidacy->words);
    } else if (term->epoch == 0 || term->released != 0 || dfs_id_equal(&term->node, &meta->config.node)) {
        outage = outage_of_phase(meta);
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s, and there is no leader yet", why_unavailable(meta));
    } else {
        outage = DFS_REASON_OTHER_LEADER;
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s; the leader is at %s", why_unavailable(meta),
                       dfs_addr_text(&term->addr, leader));
    }
    return outage;
}

/* Refuses a request, and closes the connection, so that the peer asks the next metadata server. */
static void point_to_leader(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    char words[DFS_WORDS_BYTES_MAX];
    const enum dfs_reason outage = meta_dispatch_outage(meta, words);

    if (in->number == DFS_MSG_HELLO || in->number == DFS_MSG_JOIN)
        meta_discovery_send(meta, peer);
    meta->servers->is_called |= peer->kind == META_PEER_DATA;
    send_outage(peer, in->request, outage, words);
    meta_peer_close(meta, peer, DFS_OK, "standby");
}

static void handle_request(struct dfs_meta *meta, struct meta_request *request, const struct handler *handler,
                           const void *original)
{
    union dfs_any_message body; /* admission rewrites its paths, but a parked request starts again from the original */

    memcpy(&body, original, handler->body_bytes);
    request->intent = handler->intent(&body);
    if (!meta_admit(meta, request))
        return;
    const uint64_t records = meta->journal->records;
    const struct meta_result result = handler->decide(meta, request, &body);

    DFS_ASSERT(meta->journal->records == records ||
               (request->intent.appends != META_APPENDS_NOTHING &&
                (request->intent.operation == NULL || request->intent.answers_retry || result.is_applied)));
    meta_finish(meta, request, &result);
}

static void handle(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number, const void *body)
{
    const struct handler *handler = &handlers[number];

    dfs_arena_reset(&meta->scratch);
    meta->answers->guessed_for = NULL;
    meta->parked->number = number;
    meta->parked->body = body;
    if (handler->call != NULL) {
        handler->call(meta, peer, request, body);
        return;
    }
    const struct meta_observed observed = {peer, request, number, body};

    META_OBSERVE(meta, deciding, &observed);
    handle_request(meta, &(struct meta_request){.peer = peer, .id = request, .reply = handler->reply}, handler, body);
    META_OBSERVE(meta, deciding, NULL);
}

static void handle_parked(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                          const void *body)
{
    meta->nodes_stirred = meta->nodes_stirred || (handlers[number].from & META_QUIET) == 0;
    if (!meta_is_serving(meta))
        return;
    /* These requests were read long ago, so pausing the connection does not keep their pages from piling up. */
    if (meta_peer_has_backlog(meta, peer))
        meta_reply_status(meta, peer, request, DFS_UNAVAILABLE, "earlier replies to this client are still being sent");
    else
        handle(meta, peer, request, number, body);
}

static dfs_time_ns dispatch_parked(struct dfs_meta *meta)
{
    return meta_parked_step(meta, handle_parked);
}

/* A member that stays connected says nothing about whether the others can get through. */
static bool is_arriving(const struct dfs_meta *meta, const struct meta_peer *peer)
{
    return peer->node == META_NODE_NONE || meta_node_at(meta, peer->node)->state == DFS_NODE_JOINING;
}

static void on_message(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    const struct handler *handler = &handlers[in->number];
    const bool is_hello = in->number == DFS_MSG_HELLO;
    const bool always = is_hello || in->number == DFS_MSG_KEYS;

    meta->counters.messages++;
    peer->heard_at = meta->fair;
    if (peer->kind == META_PEER_WATCHED) {
        meta_auth_primary_on_message(meta, &meta->hello->primary, peer, in);
        return;
    }
    if ((handler->from & META_QUIET) == 0)
        meta->nodes_stirred = true;
    if (peer->kind == META_PEER_DATA && meta_is_serving(meta) && is_arriving(meta, peer))
        meta->handover->reached_at = meta->fair;
    const bool is_of_control_host =
        peer->kind == META_PEER_STANDBY || (peer->kind == META_PEER_CLIENT && peer->link.peer.kind == DFS_PEER_NODE);

    if (peer->kind == META_PEER_INVITED ||
        (is_of_control_host && meta_hosts_revokes(meta->hosts, &peer->link.peer.node))) {
        meta_peer_close(meta, peer, DFS_DENIED, "unexpected");
        return;
    }
    if (peer->kind == META_PEER_LEADER) {
        meta_fetch_on_message(meta, in);
        return;
    }
    if (in->number == DFS_MSG_STATUS && peer->kind != META_PEER_CLIENT) {
        if (peer->kind == META_PEER_AUTH)
            auth_refuses(meta, peer, in->body);
        else if (meta_is_serving(meta))
            meta_on_status(meta, peer, in->request, in->body);
        return;
    }
    if (peer->kind == META_PEER_CLIENT && refuse_join(meta, peer, in))
        return;
    if ((handler->from & from_of(peer->kind)) == 0) {
        meta_peer_log_close(meta, peer, DFS_BAD_REQUEST, DFS_WORDS_UNEXPECTED);
        meta_peer_close(meta, peer, DFS_BAD_REQUEST, "unexpected");
        return;
    }
    if (!meta_hello_agrees(meta, peer, in)) {
        meta->counters.joins_refused += in->number == DFS_MSG_JOIN;
        return;
    }
    if (!meta_is_serving(meta) && !meta_lead_is_alone(meta->lead) && peer->kind != META_PEER_AUTH) {
        point_to_leader(meta, peer, in);
        return;
    }
    if (!meta_is_serving(meta) && !always) {
        send_outage(peer, in->request, outage_of_phase(meta), why_unavailable(meta));
        return;
    }
    if (peer->phase == META_PEER_STRANGER && !is_hello) {
        meta->counters.tokens_refused += peer->version == 0; /* otherwise its HELLO was judged, or could not be */
        meta_reply_status(meta, peer, in->request, DFS_TOKEN_MISSING, NULL);
        return;
    }
    handle(meta, peer, in->request, in->number, in->body);
}

/* When paths are counted (DFS_GATE_STAY): reports the machines whose state the message has not changed. */
static void on_message_watched(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    const char *event = dfs_cause_of_message(in->number);
    const enum meta_phase phase = meta->phase;
    const enum meta_peer_phase peer_phase = peer->phase;
    const struct meta_node *node =
        peer->kind == META_PEER_DATA && meta->nodes != NULL ? meta_node_by_id(meta, &peer->link.peer.node) : NULL;
    const enum dfs_node_state state = node != NULL ? node->state : DFS_NODE_STATE_COUNT;
    const bool reaches_member = in->number == DFS_MSG_STATUS || (handlers[in->number].from & META_FROM_DATA) != 0;

    on_message(meta, peer, in);
    if (phase != META_SERVING && meta->phase == phase)
        DFS_GATE_STAY(&meta->env, &meta_phase_gate, phase, "request");
    if (phase != META_SERVING)
        return; /* it was put off */
    if (peer->phase == peer_phase)
        DFS_GATE_STAY(&meta->env, &meta_peer_gate, peer_phase, event);
    if (node != NULL && node->state == state && reaches_member && in->number != DFS_MSG_HELLO)
        DFS_GATE_STAY(&meta->env, &meta_member_gate, state, event);
}

/* A standby answers too, and a probe does not count as a call to take over. */
static void echo(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    meta->counters.messages++;
    dfs_link_send(&peer->link, in->request, DFS_MSG_ECHO, in->body);
}

/* The stream flows in every phase of both servers. */
static void on_stream(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    meta->counters.messages++;
    peer->heard_at = meta->fair;
    if (peer->kind == META_PEER_FOLLOWER)
        meta_stream_on_message(meta, peer, in);
    else
        meta_receiver_on_stream(meta, peer, in);
}

static void on_recv(struct dfs_meta *meta, struct meta_peer *peer)
{
    struct dfs_incoming in;
    const enum dfs_status status = dfs_link_take(&peer->link, &in);

    if (status == DFS_UNAVAILABLE)
        return;
    if (status != DFS_OK) {
        meta_peer_close(meta, peer, DFS_BAD_REQUEST, "frame_bad");
        return;
    }
    if (in.number == DFS_MSG_ECHO && (peer->kind == META_PEER_DATA || peer->kind == META_PEER_STANDBY))
        echo(meta, peer, &in);
    else if (peer->kind == META_PEER_FOLLOWER || (in.number == DFS_MSG_STREAM && peer->kind == META_PEER_STANDBY))
        on_stream(meta, peer, &in);
    else if (meta->env.trace->stays)
        on_message_watched(meta, peer, &in);
    else
        on_message(meta, peer, &in);
    dfs_buf_unref(in.bulk);
}

void meta_dispatch(struct dfs_meta *meta, const struct dfs_event *event)
{
    struct meta_peer *peer = event->net.user;

    if (peer == NULL || peer->phase == META_PEER_CLOSED)
        return;
    switch (event->kind) {
    case DFS_EV_OPEN:
        dfs_link_opened(&peer->link, event->net.peer);
        if (event->net.addr != NULL)
            peer->from = *event->net.addr;
        if (peer->kind == META_PEER_INVITED)
            meta_discovery_on_invited(meta, peer);
        return;
    case DFS_EV_RECV:
        on_recv(meta, peer);
        return;
    case DFS_EV_CLOSED:
        if (peer->kind == META_PEER_AUTH)
            meta_hello_auth_lost(meta, event->net.status, event->net.words);
        meta_peer_gone(meta, peer);
        return;
    case DFS_EV_START:
    case DFS_EV_TICK:
    case DFS_EV_ACCEPT:
    case DFS_EV_SENT:
    case DFS_EV_DATAGRAM:
    case DFS_EV_DISK:
    case DFS_EV_SOURCE:
    case DFS_EV_SINK:
    case DFS_EV_COMMAND:
    case DFS_EV_LOG:
    case DFS_EV_COUNT:
        break;
    }
    dfs_unreachable("unexpected event type");
}

const struct meta_task meta_parked_task = {.step = dispatch_parked};
