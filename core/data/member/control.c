#include "core/data/member/control.h"

#include "core/base/assert.h"
#include "core/env/marks.h"
#include "core/wire/previous.h"

#include <stdio.h>
#include <string.h>

/* How often a server looks whether its disk has finished what the last metadata server ordered. */
#define REMOVALS_LOOK_NS (10 * DFS_MILLISECONDS)

/* Messages about new copies leave no sooner after each other. Much shorter than what makes a server count as slow (core/meta/nodes/lateness.h). */
#define NEWS_GAP_NS (20 * DFS_MILLISECONDS)

/* A server that is evicted after so many heartbeats without an answer was not silent: metadata did not hear it. */
#define HEARTBEATS_LOST 2

static const char *const node_names[] = {
#define X(name) #name,
    DATA_NODE_PHASES(X)
#undef X
};

#define TO(phase) (1u << DATA_NODE_##phase)
#define END (TO(STOPPED) | TO(LEFT))
static const uint32_t node_edges[DATA_NODE_COUNT] = {
    [DATA_NODE_LOADING] = TO(WAITING) | END,
    [DATA_NODE_WAITING] = TO(WAITING) | TO(JOINING) | TO(RESUMING) | TO(LEFT),
    [DATA_NODE_JOINING] = TO(REPORTING) | TO(WAITING) | END,
    [DATA_NODE_RESUMING] = TO(SERVING) | TO(WAITING) | END,
    [DATA_NODE_REPORTING] = TO(SERVING) | TO(WAITING) | END,
    [DATA_NODE_SERVING] = TO(WAITING) | END,
};
#undef END
static const struct dfs_path paths[] = {
    {DATA_NODE_LOADING, "disk", TO(WAITING) | TO(STOPPED)},
    {DATA_NODE_LOADING, "command", TO(LEFT)},
    {DATA_NODE_WAITING, "begin", TO(JOINING)},
    {DATA_NODE_WAITING, "timeout", TO(JOINING) | TO(RESUMING)},
    {DATA_NODE_WAITING, "disk", TO(WAITING)},
    {DATA_NODE_WAITING, "command", TO(LEFT)},
    {DATA_NODE_JOINING, "joined", TO(REPORTING)},
    {DATA_NODE_JOINING, "status", TO(JOINING) | TO(WAITING) | TO(STOPPED)},
    {DATA_NODE_JOINING, "closed timeout disk", TO(WAITING)},
    {DATA_NODE_JOINING, "command", TO(LEFT) | TO(WAITING)},
    {DATA_NODE_RESUMING, "resumed", TO(SERVING) | TO(WAITING) | TO(STOPPED)},
    {DATA_NODE_RESUMING, "status", TO(WAITING) | TO(STOPPED)},
    {DATA_NODE_RESUMING, "closed timeout disk", TO(WAITING)},
    {DATA_NODE_RESUMING, "command", TO(LEFT) | TO(WAITING)},
    {DATA_NODE_REPORTING, "inventory_end", TO(SERVING)},
    {DATA_NODE_REPORTING, "status", TO(WAITING) | TO(STOPPED) | TO(REPORTING)},
    {DATA_NODE_REPORTING, "closed timeout fenced events disk", TO(WAITING)},
    {DATA_NODE_REPORTING, "command", TO(LEFT) | TO(WAITING)},
    {DATA_NODE_SERVING, "status", TO(WAITING) | TO(STOPPED) | TO(SERVING)},
    {DATA_NODE_SERVING, "closed fenced events disk", TO(WAITING)},
    {DATA_NODE_SERVING, "command", TO(LEFT) | TO(WAITING)},
    {DATA_NODE_REPORTING,
     "copy remove_block keys_update verify verify_shards position locate probe packing discard_packs", TO(REPORTING)},
    {DATA_NODE_SERVING,
     "copy remove_block keys_update verify verify_shards position locate probe scrub packing "
     "discard_packs",
     TO(SERVING)},
    {DATA_NODE_LOADING, "hello block_write block_read shard_read block_copy cluster_map", TO(LOADING)},
    {DATA_NODE_WAITING, "hello block_write block_read shard_read block_copy cluster_map", TO(WAITING)},
    {DATA_NODE_JOINING, "hello block_write block_read shard_read block_copy cluster_map", TO(JOINING)},
    {DATA_NODE_RESUMING, "hello block_write block_read shard_read block_copy cluster_map", TO(RESUMING)},
    {DATA_NODE_REPORTING, "hello block_write block_read shard_read block_copy cluster_map", TO(REPORTING)},
    {DATA_NODE_SERVING, "hello block_write block_read shard_read block_copy store_archive cluster_map", TO(SERVING)},
};
#undef TO

const struct dfs_gate data_node_gate = {"node",          node_names,      node_edges,
                                        DATA_NODE_COUNT, "a data server", DFS_GATE_PATHS(paths)};

/* How long a metadata server has for its answer to JOIN or RESUME, or for the next one to the inventory. */
static dfs_duration_ns answer_timeout_ns(const struct data_control *control)
{
    const dfs_duration_ns most_ns = control->server->config.request_timeout_ns;

    return control->phase == DATA_NODE_REPORTING
               ? most_ns
               : dfs_finder_patience(&control->finder, DFS_FINDER_SILENCE_NS, control->attempts / 2, most_ns);
}

static void control_enter(struct data_control *control, enum data_node_phase phase, const char *why)
{
    struct data_server *server = control->server;

    DFS_GATE(&server->env, &data_node_gate, control->phase, phase, why);
    data_timeout_stop(server, &control->answer_timer);
    data_timer_stop(server, &control->timer);
    if (phase == DATA_NODE_JOINING || phase == DATA_NODE_RESUMING)
        data_timeout_set(server, &control->answer_timer,
                         dfs_finder_patience(&control->finder, DFS_FINDER_CONNECT_NS, control->attempts / 2,
                                             server->config.connect_timeout_ns));
    else if (phase == DATA_NODE_REPORTING)
        data_timeout_set(server, &control->answer_timer, answer_timeout_ns(control));
}

/* Connected, or an answer came: metadata is there, and has time again. */
static void control_alive(void *owner)
{
    struct data_control *control = owner;

    if (dfs_heap_has(&control->answer_timer.item))
        data_timeout_set(control->server, &control->answer_timer, answer_timeout_ns(control));
}

/* Connect ------------------------------------------------------------------------------------------------ */

/* --accept-older-journal: this server follows one journal whatever it has seen, and obeys that one from then on. */
static bool may_accept(const struct data_control *control)
{
    return control->server->config.accept_older_journal && !control->accepted;
}

static void send_join(struct data_control *control)
{
    const bool has_quota = control->store->room.capacity_bytes == control->server->config.capacity_bytes;
    const struct dfs_m_join message = {
        .is_extended = true,
        .least = DFS_PROTOCOL_PREVIOUS,
        .most = dfs_version_newest(control->server->config.protocol_cap),
        .cluster = control->server->config.cluster,
        .node = control->server->config.node,
        .boot = control->boot,
        .addr = control->server->config.addr,
        .zone = dfs_text_of(control->server->config.zone),
        .capacity_bytes = control->store->room.capacity_bytes,
        .free_bytes = data_room_offered(&control->store->probe),
        .journal_seen = control->store->seen.newest.position,
        .mark_seen = control->store->seen.newest.mark,
        .store_lost = control->store->marker.away,
        .accept = may_accept(control),
        .incarnation = control->server->incarnation,
        .name = dfs_text_of(control->server->config.name),
        .host = dfs_text_of(control->server->config.host),
        .filesystem = has_quota ? 0 : control->server->config.filesystem,
        .disk = control->server->config.filesystem,
        .release = control->server->config.release,
        .http = control->server->config.http,
        .is_fast = control->server->config.is_fast,
        .path = dfs_text_of(control->server->config.path),
        .device = dfs_text_of(control->server->config.device),
    };

    control->server->counters.joins++;
    control->join_sent = control->server->now;
    control->request = dfs_link_request(&control->peer->link);
    dfs_link_send(&control->peer->link, control->request, DFS_MSG_JOIN, &message);
}

static void send_resume(struct data_control *control)
{
    const struct dfs_m_resume message = {.cluster = control->server->config.cluster,
                                         .node = control->server->config.node,
                                         .boot = control->boot,
                                         .incarnation = control->server->incarnation,
                                         .change = control->store->changes.last};

    control->request = dfs_link_request(&control->peer->link);
    dfs_link_send(&control->peer->link, control->request, DFS_MSG_RESUME, &message);
}

static void on_ended(void *owner, struct data_peer *peer);
static void on_news_timer(struct data_timer *timer);

/* Only the metadata server that was joined knows what this server has told. */
static bool resumes(const struct data_control *control)
{
    return control->resume && dfs_addr_equal(dfs_finder_addr(&control->finder), &control->joined_at);
}

static void connect_now(struct data_control *control, const char *why)
{
    DFS_ASSERT(control->peer == NULL);
    control->goes_on = false;
    control->peer = data_peer_control(control->peers, dfs_finder_addr(&control->finder));
    control->peer->owner = control;
    control->peer->opened = control_alive;
    control->peer->ended = on_ended;
    control->connection++;
    control->discovery.has_heard = false;
    if (resumes(control)) {
        control_enter(control, DATA_NODE_RESUMING, why);
        send_resume(control);
    } else {
        control_enter(control, DATA_NODE_JOINING, why);
        send_join(control);
    }
}

/* Half to the whole of a quarter interval, then of a half, of one, of two, of four, of five. */
static dfs_duration_ns backoff(struct data_control *control)
{
    const bool is_soon = dfs_finder_has_others(&control->finder) && control->attempts < DFS_FINDER_ROUNDS_SOON;
    const dfs_duration_ns most = (is_soon ? 1 : DFS_REJOIN_INTERVALS_MAX) * control->lease.interval_ns;
    dfs_duration_ns length = control->lease.interval_ns / 4;
    uint64_t draw;

    for (uint32_t i = 0; i < control->attempts && length < most; i++)
        length *= 2;
    if (length > most)
        length = most;
    control->attempts++;
    control->server->env.rng->random(control->server->env.ctx, DFS_RNG_JITTER, &draw, sizeof draw);
    return length / 2 + draw % (length / 2 + 1);
}

static void wait_and_connect(struct data_control *control, const char *why)
{
    const dfs_duration_ns length = control->goes_on ? 0 : backoff(control);

    control_enter(control, DATA_NODE_WAITING, why);
    data_timer_set(control->server, &control->timer, dfs_time_add(control->server->now, length));
}

static void on_timer(struct data_timer *timer)
{
    struct data_control *control = dfs_container_of(timer, struct data_control, timer);

    DFS_ASSERT(control->phase == DATA_NODE_WAITING);
    /* Another metadata server counts the copies that it is told. So those go first that the last one has ordered to remove. */
    if (dfs_finder_has_others(&control->finder) && !resumes(control) && control->store->work.removals_count > 0)
        data_timer_set(control->server, timer, dfs_time_add(control->server->now, REMOVALS_LOOK_NS));
    else
        connect_now(control, "timeout");
}

/* `reason` is a clause; NULL: the status says it. */
static void note_trouble(struct data_control *control, enum dfs_status status, const char *reason)
{
    dfs_trouble_note(&control->trouble, &control->server->env, control->server->now, status, reason);
}

/* The same. The next metadata server is asked; the log says what is wrong when all were. */
static void cannot_join(struct data_control *control, enum dfs_status status, const char *reason)
{
    if (control->finder.failed == 0)
        control->refusal[0] = '\0';
    if (status == DFS_OLDER_JOURNAL && reason != NULL)
        (void)snprintf(control->refusal, sizeof control->refusal, "%s", reason);
    control->goes_on = !dfs_finder_failed(&control->finder, reason != NULL ? reason : dfs_status_words(status));
    if (control->goes_on)
        return;
    if (control->refusal[0] != '\0')
        note_trouble(control, DFS_OLDER_JOURNAL, control->refusal);
    else
        note_trouble(control, status, dfs_finder_has_others(&control->finder) ? control->finder.said : reason);
}

static void on_answer_late(struct data_timer *timer)
{
    struct data_control *control = dfs_container_of(timer, struct data_control, answer_timer);

    DFS_ASSERT(control->peer != NULL);
    cannot_join(control, DFS_TIMEOUT,
                control->peer->was_open ? "connected, but the server does not respond" : "connection timed out");
    data_control_again(control, control->resume, "timeout");
}

static bool is_member(const struct data_control *control)
{
    return control->phase == DATA_NODE_REPORTING || control->phase == DATA_NODE_SERVING;
}

/* The reason when the connection stands, but heartbeats do not arrive, or their answers do not. Returns ret_reason. */
static const char *say_unheard(const struct data_control *control, char ret_reason[DFS_WORDS_BYTES_MAX])
{
    (void)snprintf(ret_reason, DFS_WORDS_BYTES_MAX, "no response to heartbeats on UDP port %u",
                   dfs_finder_addr(&control->finder)->port);
    return ret_reason;
}

static void on_fenced_long(struct data_lease *lease)
{
    struct data_control *control = dfs_container_of(lease, struct data_control, lease);
    char reason[DFS_WORDS_BYTES_MAX];

    if (!is_member(control))
        return;
    cannot_join(control, DFS_FENCED, say_unheard(control, reason));
    data_control_again(control, false, "fenced");
}

void data_control_init(struct data_control *control, struct data_server *server, struct data_store *store,
                       struct data_peers *peers)
{
    const struct dfs_data_config *config = &server->config;

    *control = (struct data_control){.server = server, .store = store, .peers = peers, .phase = DATA_NODE_LOADING};
    data_keys_init(&control->keys, server);
    control->hello = (struct data_hello){.keys = &control->keys, .peers = peers};
    data_lease_init(&control->lease, server, on_fenced_long);
    data_heartbeat_init(&control->heartbeat, server, store, &control->lease);
    data_inventory_init(&control->inventory, &store->index);
    data_timer_init(&control->timer, on_timer);
    data_timer_init(&control->answer_timer, on_answer_late);
    data_timer_init(&control->news_timer, on_news_timer);
    dfs_finder_init(&control->finder, &config->meta, config->meta_name, &config->others);
    dfs_discovery_init(&control->discovery, &server->env, &control->finder, &config->map);
    dfs_trouble_init(&control->trouble, "cannot join",
                     dfs_finder_has_others(&control->finder) ? "metadata" : config->meta_name, &config->meta);
}

void data_control_halt(struct data_control *control)
{
    control->peer = NULL;
    data_heartbeat_stop(&control->heartbeat);
}

void data_control_close(struct data_control *control)
{
    DFS_ASSERT(control->peer == NULL);
    data_keys_close(&control->keys);
}

void data_control_begin(struct data_control *control)
{
    control_enter(control, DATA_NODE_WAITING, "disk");
    connect_now(control, "begin");
}

/* Lose --------------------------------------------------------------------------------------------------- */

static void on_ended(void *owner, struct data_peer *peer)
{
    struct data_control *control = owner;

    if (peer != control->peer)
        return; /* dropped by data_control_again */
    control->peer = NULL;
    if (control->phase == DATA_NODE_STOPPED || control->phase == DATA_NODE_LEFT)
        return;
    if (control->phase == DATA_NODE_JOINING || control->phase == DATA_NODE_RESUMING)
        cannot_join(control, peer->lost_status == DFS_OK ? DFS_UNREACHABLE : peer->lost_status,
                    peer->was_open ? "connection closed without a response" : peer->lost_words);
    if (control->phase == DATA_NODE_SERVING)
        control->resume = data_changes_may_resume(&control->store->changes);
    else if (control->phase == DATA_NODE_REPORTING)
        control->resume = false;
    /* Whatever the reason was: a wrong certificate today may be a right one tomorrow. */
    wait_and_connect(control, "closed");
}

void data_control_again(struct data_control *control, bool resume, const char *why)
{
    struct data_peer *peer = control->peer;

    if (control->phase == DATA_NODE_LOADING || control->phase == DATA_NODE_STOPPED || control->phase == DATA_NODE_LEFT)
        return;
    control->peer = NULL;
    control->resume = resume && data_changes_may_resume(&control->store->changes);
    if (peer != NULL)
        data_peer_close(peer, DFS_ABORTED);
    wait_and_connect(control, why);
}

void data_control_reconnect(struct data_control *control, uint64_t command)
{
    const struct dfs_env *env = &control->server->env;
    const struct dfs_data_answer answer = {.status = DFS_OK};

    if (control->peer != NULL && !control->server->leaving) {
        control->goes_on = true;
        data_control_again(control, is_member(control) ? control->phase == DATA_NODE_SERVING : control->resume,
                           "command");
    }
    env->local->answer(env->ctx, command, &answer);
}

void data_control_stop(struct data_control *control, enum dfs_status status, const char *words, const char *why)
{
    DFS_ASSERT(status != DFS_OK);
    control->failure = status;
    control->failure_words = words != NULL ? words : dfs_status_words(status);
    dfs_trace_note(&control->server->env, status, control->failure_words);
    control_enter(control, DATA_NODE_STOPPED, why);
}

void data_control_leave(struct data_control *control)
{
    const struct dfs_m_leave message = {.incarnation = control->server->incarnation};

    control->leave_said = control->peer == NULL || !is_member(control);
    if (control->leave_said)
        return;
    data_control_tell(control);
    control->leave_request = dfs_link_request(&control->peer->link);
    dfs_link_send(&control->peer->link, control->leave_request, DFS_MSG_LEAVE, &message);
}

void data_control_left(struct data_control *control)
{
    control_enter(control, DATA_NODE_LEFT, "command");
}

/* News --------------------------------------------------------------------------------------------------- */

static bool sends_events(const struct data_control *control)
{
    return data_control_serves(control) || (control->is_early && is_member(control) && control->peer != NULL);
}

void data_control_tell(struct data_control *control)
{
    struct data_changes *changes = &control->store->changes;
    struct dfs_m_block_events message;

    if (!sends_events(control) || changes->lost)
        return;
    while (data_changes_next(changes, control->server->config.events_page, &message)) {
        dfs_link_send(&control->peer->link, 0, DFS_MSG_BLOCK_EVENTS, &message);
        control->told_at = control->server->now;
    }
}

static void on_news_timer(struct data_timer *timer)
{
    data_control_tell(dfs_container_of(timer, struct data_control, news_timer));
}

void data_control_flush(struct data_control *control)
{
    const struct data_changes *changes = &control->store->changes;
    const dfs_time_ns next = dfs_time_add(control->told_at, NEWS_GAP_NS);

    if (!sends_events(control) || changes->sent == changes->last)
        return;
    if (changes->lost) {
        DFS_MARK(&control->server->env, DATA_EVENTS_OVERFLOWED);
        data_control_again(control, false, "events");
        return;
    }
    if (control->server->leaving || control->server->now >= next ||
        !data_changes_may_wait(changes, control->server->config.events_page))
        data_control_tell(control);
    else if (!dfs_heap_has(&control->news_timer.item))
        data_timer_set(control->server, &control->news_timer, next);
}

void data_control_news(struct data_control *control)
{
    if (control->phase == DATA_NODE_SERVING)
        data_heartbeat_now(&control->heartbeat);
}

void data_control_datagram(struct data_control *control, const uint8_t *bytes, size_t count)
{
    struct dfs_m_heartbeat_ack ack;

    if (!data_heartbeat_acknowledged(&control->heartbeat, bytes, count, &ack))
        return;
    control->attempts = 0; /* the way there and back works */
    dfs_trouble_over(&control->trouble, &control->server->env);
    if (ack.epoch == control->epoch)
        data_seen_told(&control->store->seen, ack.journal);
    data_changes_applied(&control->store->changes, ack.applied);
    if (control->phase == DATA_NODE_SERVING)
        data_inventory_report_bad(&control->inventory);
}

/* The inventory has been sent: from now on changes follow. */
static void inventory_told(struct data_control *control)
{
    DFS_ASSERT(control->phase == DATA_NODE_REPORTING);
    control_enter(control, DATA_NODE_SERVING, "inventory_end");
    data_inventory_ended(&control->inventory);
    if (control->server->leaving) { /* the earlier LEAVE was for the previous incarnation */
        DFS_MARK(&control->server->env, DATA_REJOINED_WHILE_LEAVING);
        data_control_leave(control);
    }
}

/* Metadata has answered a page, the end, or something else that this server sent. */
static void inventory_answered(struct data_control *control, uint32_t request, enum dfs_status status)
{
    if (status != DFS_OK) {
        data_control_again(control, false, "status");
        return;
    }
    if (control->phase == DATA_NODE_SERVING && request == control->inventory.end_request) {
        control->store->changes.inventory_confirmed = true;
        data_invalid_remove(&control->store->invalid);
        return;
    }
    control_alive(control);
    if (control->phase == DATA_NODE_REPORTING && data_inventory_answered(&control->inventory, &control->peer->link))
        inventory_told(control);
}

/* Answers ------------------------------------------------------------------------------------------------ */

/* Statuses that speak of this server, whatever was asked: metadata does not want it as it is. */
static bool ends_membership(enum dfs_status status)
{
    return status == DFS_SUPERSEDED || status == DFS_WRONG_CLUSTER || status == DFS_OLDER_JOURNAL ||
           status == DFS_STORE_LOST;
}

bool data_control_is_removed(const struct data_control *control)
{
    return control->failure == DFS_SUPERSEDED && control->is_removed;
}

/* A revocation ends a running server with a failure instead, as in every release. Its next start is then turned away. */
static bool is_removal(const struct dfs_m_status *message)
{
    /* Before JOINED, only the encoding shows whether the metadata server sends reasons. */
    if (message->is_extended)
        return message->reason == DFS_REASON_REMOVED;
    return dfs_previous_reason(message->status, message->words) == DFS_REASON_REMOVED;
}

/*
 * Only its removal ends this process, or SUPERSEDED: another one has its identity.
 * Everything else may be the fault of the other side (an older copy of the journal, another cluster's address) and be
 * mended there.
 */
static void refused(struct data_control *control, enum dfs_status status, bool is_removed, const char *words,
                    const char *why)
{
    char reason[DFS_WORDS_BYTES_MAX];
    const char *removal = nullptr;

    if (is_removed) {
        control->is_removed = true;
        removal = strcpy(control->removal, words);
    }
    if (status == DFS_SUPERSEDED || removal != NULL) {
        control->attempts += control->phase == DATA_NODE_JOINING;
        data_control_stop(control, DFS_SUPERSEDED, removal, why);
        return;
    }
    (void)snprintf(reason, sizeof reason, "the metadata server rejected this server: %s", words);
    if (status != DFS_STALE_INCARNATION)
        cannot_join(control, status, dfs_finder_has_others(&control->finder) ? words : reason);
    else if (control->heartbeat.unanswered >= HEARTBEATS_LOST)
        note_trouble(control, DFS_FENCED, say_unheard(control, reason));
    else
        note_trouble(control, status, reason); /* it leads, and waits for a JOIN */
    data_control_again(control, control->phase == DATA_NODE_JOINING && control->resume, why);
}

void data_on_status(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_status *message = in->body;
    const enum dfs_status status = (enum dfs_status)message->status;
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words, "%.*s", (int)message->words.count, message->words.at);
    if (peer->kind == DATA_PEER_OUT) {
        if (status != DFS_OK) /* HELLO, or something that the other side did not understand */
            data_peer_close(peer, status);
        return;
    }
    if (peer->kind == DATA_PEER_PROBE) {
        peer->hello = status;
        data_peer_close(peer, status);
        return;
    }
    if (peer != control->peer)
        return;
    switch (control->phase) {
    case DATA_NODE_JOINING:
    case DATA_NODE_RESUMING:
        if (in->request == control->request || in->request == 0)
            refused(control, status, is_removal(message), words, "status");
        return;
    case DATA_NODE_REPORTING:
    case DATA_NODE_SERVING:
        if (control->server->leaving && in->request == control->leave_request)
            control->leave_said = true;
        else if (in->request != 0 && !ends_membership(status))
            inventory_answered(control, in->request, status);
        else if (status != DFS_OK)
            refused(control, status, is_removal(message), words, "status");
        return;
    case DATA_NODE_LOADING:
    case DATA_NODE_WAITING:
    case DATA_NODE_STOPPED:
    case DATA_NODE_LEFT:
        return; /* there is no connection that it could come by */
    case DATA_NODE_COUNT:
        break;
    }
    dfs_unreachable("unexpected data server state");
}

void data_on_welcome(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    (void)control, (void)in;
    if (peer->kind != DATA_PEER_PROBE)
        return;
    peer->hello = DFS_OK;
    data_peer_close(peer, DFS_OK);
}

static bool is_expected(struct data_control *control, struct data_peer *peer, uint32_t request,
                        const struct dfs_m_joined *joined)
{
    if (control->phase == DATA_NODE_JOINING && request == control->request && joined->incarnation != 0 &&
        joined->grant_keys_count > 0 && joined->interval_ns <= DFS_NEVER / 64)
        return true;
    control->server->counters.peers_bad++;
    data_peer_close(peer, DFS_BAD_REQUEST);
    return false;
}

static void take_keys(struct data_control *control, const struct dfs_w_grant_key *grant_keys, uint32_t grant_keys_count,
                      const struct dfs_w_token_key *token_keys, uint32_t token_keys_count)
{
    data_keys_set(&control->keys, grant_keys, grant_keys_count, token_keys, token_keys_count);
    data_hello_keys_came(&control->hello);
}

static void join_done(struct data_control *control, const struct dfs_m_joined *joined)
{
    struct dfs_key key;

    DFS_ASSERT(control->phase == DATA_NODE_JOINING && control->peer != NULL);
    control->server->counters.joined++;
    control->accepted = true;
    control->resume = false;
    control->joined_at = *dfs_finder_addr(&control->finder);
    dfs_discovery_on_admitted(&control->discovery);
    dfs_finder_found(&control->finder);
    control->server->incarnation = joined->incarnation;
    control->epoch = joined->epoch;
    control->is_early = joined->is_early != 0;
    control->lease.interval_ns = joined->interval_ns < 64 ? 64 : joined->interval_ns;
    control->server->stall.tolerance_ns = control->lease.interval_ns / 10 < DFS_STALL_TOLERANCE_NS
                                              ? control->lease.interval_ns / 10
                                              : DFS_STALL_TOLERANCE_NS;
    take_keys(control, joined->grant_keys, joined->grant_keys_count, joined->token_keys, joined->token_keys_count);
    data_changes_reset(&control->store->changes);
    data_index_renumber(&control->store->index);
    memcpy(key.bytes, joined->heartbeat_key, sizeof key.bytes);
    control_enter(control, DATA_NODE_REPORTING, "joined");
    data_lease_joined(&control->lease, control->join_sent);
    data_heartbeat_begin(&control->heartbeat, dfs_finder_addr(&control->finder), &key);
    dfs_wipe(&key, sizeof key);
    if (data_inventory_begin(&control->inventory, &control->peer->link))
        inventory_told(control);
}

void data_on_joined(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_joined *joined = in->body;

    if (!is_expected(control, peer, in->request, joined))
        return;
    /* The metadata server has compared what this server has seen with its journal. */
    control->store->seen.mark = joined->mark;
    data_seen_told(&control->store->seen, joined->journal);
    data_token_clock_set(&control->keys, joined->wall_ms, joined->auth_away_ms);
    join_done(control, joined);
}

void data_on_resumed(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_resumed *message = in->body;

    if (control->phase != DATA_NODE_RESUMING || in->request != control->request) {
        control->server->counters.peers_bad++;
        data_peer_close(peer, DFS_BAD_REQUEST);
        return;
    }
    if (message->status != DFS_OK) {
        control->attempts = 0; /* metadata is there: it is asked to join soon */
        refused(control, (enum dfs_status)message->status, false, dfs_status_words((enum dfs_status)message->status),
                "resumed");
        return;
    }
    if (!data_changes_resume(&control->store->changes, message->applied)) {
        data_control_again(control, false, "resumed");
        return;
    }
    control->server->counters.resumed++;
    dfs_finder_found(&control->finder);
    control_enter(control, DATA_NODE_SERVING, "resumed");
    data_lease_resumed(&control->lease);
}

void data_on_position(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_position *message = in->body;

    (void)peer;
    if (message->mark != control->store->seen.mark)
        return;
    data_token_clock_set(&control->keys, message->wall_ms, message->auth_away_ms);
    data_seen_told(&control->store->seen, message->journal);
    data_seen_store(&control->store->seen);
}

/* Answered at once, so that metadata knows that the connection works. */
void data_on_keys_update(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_keys_update *message = in->body;

    take_keys(control, message->grant_keys, message->grant_keys_count, message->token_keys, message->token_keys_count);
    dfs_link_send_status(&peer->link, in->request, DFS_OK, NULL);
}

void data_on_cluster_map(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    const bool is_meta = peer->link.peer.kind == DFS_PEER_NODE && peer->link.peer.role == DFS_ROLE_META;

    if (peer == control->peer) {
        dfs_discovery_on_map(&control->discovery, in->body);
        return;
    }
    /* An invitation may have waited for its connection, and be older than the map that precedes JOINED. */
    if (is_meta && !is_member(control) && (control->peer == NULL || !control->discovery.has_heard))
        dfs_discovery_on_hint(&control->discovery, in->body);
    else if (is_meta && !is_member(control))
        DFS_MARK(&control->server->env, DATA_STALE_INVITATION);
    data_peer_close(peer, is_meta ? DFS_OK : DFS_DENIED);
}
