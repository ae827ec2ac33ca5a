/* The connection to metadata: HELLO first, then requests, without waiting for answers. With several metadata servers they wait for that to HELLO. */
#include "core/client/session.h"

#include "core/base/assert.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/wire/cause.h"
#include "core/wire/version.h"

static const char *const phase_names[] = {
#define X(name) #name,
    CLIENT_SESSION_PHASES(X)
#undef X
};

#define TO(phase) (1u << CLIENT_SESSION_##phase)
static const uint32_t phase_edges[CLIENT_SESSION_PHASE_COUNT] = {
    [CLIENT_SESSION_IDLE] = TO(CONNECTING),
    [CLIENT_SESSION_CONNECTING] = TO(OPEN) | TO(WAITING) | TO(IDLE),
    [CLIENT_SESSION_OPEN] = TO(WAITING) | TO(IDLE),
    [CLIENT_SESSION_WAITING] = TO(CONNECTING) | TO(IDLE),
};
static const struct dfs_path paths[] = {
    {CLIENT_SESSION_IDLE, "command token", TO(CONNECTING)},
    {CLIENT_SESSION_CONNECTING, "open", TO(OPEN)},
    {CLIENT_SESSION_CONNECTING, "closed timeout token command", TO(WAITING) | TO(IDLE)},
    {CLIENT_SESSION_OPEN, "closed timeout token command hello reset bad", TO(WAITING) | TO(IDLE)},
    {CLIENT_SESSION_WAITING, "timeout", TO(CONNECTING) | TO(IDLE)},
    {CLIENT_SESSION_WAITING, "token", TO(CONNECTING)},
    {CLIENT_SESSION_WAITING, "command", TO(IDLE)},
#define X(number, NAME, name, ...) " " #name
    {CLIENT_SESSION_OPEN, "status" DFS_REPLY_MAP(X), TO(OPEN)},
#undef X
};
#undef TO

const struct dfs_gate dfs_client_session_gate = {"session",
                                                 phase_names,
                                                 phase_edges,
                                                 CLIENT_SESSION_PHASE_COUNT,
                                                 "a client's session with the metadata server",
                                                 DFS_GATE_PATHS(paths)};

static void enter(struct client_session *session, enum client_session_phase next, const char *why)
{
    DFS_GATE(session->env, &dfs_client_session_gate, session->phase, next, why);
}

static bool is_connected(const struct client_session *session)
{
    return session->phase == CLIENT_SESSION_CONNECTING || session->phase == CLIENT_SESSION_OPEN;
}

/* Several metadata servers ------------------------------------------------------------------------------------------------------- */

/* Until DFS_FINDER_ROUNDS_SOON, the back-off stays at that of this try: 400 to 800 ms. */
#define SOON_TRIES 5

static bool has_others(const struct client_session *session)
{
    return dfs_finder_has_others(&session->finder);
}

static dfs_duration_ns connect_timeout_ns(const struct client_session *session)
{
    return dfs_finder_patience(&session->finder, DFS_FINDER_CONNECT_NS, session->tries / 2,
                               session->config->connect_timeout_ns);
}

/* How long metadata may be silent while it has requests. */
static dfs_duration_ns silence_ns(const struct client_session *session)
{
    return dfs_finder_patience(&session->finder, DFS_FINDER_SILENCE_NS, session->silences,
                               session->config->request_timeout_ns);
}

/* A slow server is not taken for a silent one again and again: the next one to answer has to be quick before silence is short again. */
static void note_answer(struct client_session *session, const struct client_request *request)
{
    session->tries = 0; /* only an answer resets the back-off; HELLO does not */
    dfs_finder_found(&session->finder);
    if (session->clock->now - request->sent_at < DFS_FINDER_SILENCE_NS / 2)
        session->silences = 0;
}

/* The connection -------------------------------------------------------------------------------------------------------------- */

/* With several metadata servers, requests wait for the reply to HELLO, because only the leader welcomes a client.
 * Otherwise a change could be queued at a standby while another server refuses it, and be made when the standby leads. */
static bool may_send(const struct client_session *session)
{
    return session->hello == 0 || !has_others(session);
}

/* Sends the requests that are not on the connection yet, in order, until the window is full. */
static void send_unsent(struct client_session *session)
{
    if (!is_connected(session) || session->reset_due || session->unsent == 0 || !may_send(session))
        return;
    dfs_list_each(at, &session->requests)
    {
        struct client_request *request = dfs_container_of(at, struct client_request, link);

        if (request->waiting || request->id != 0)
            continue;
        if (session->window >= session->config->bounds.session_window)
            return;
        request->send(request);
        DFS_ASSERT(request->id != 0);
    }
}

/* Takes the request off the connection. An answer that still arrives for it is ignored. */
static void unsend(struct client_session *session, struct client_request *request)
{
    if (request->id == 0)
        return;
    DFS_ASSERT(session->window >= request->weight);
    request->id = 0;
    session->window -= request->weight;
    session->unsent++;
}

/* Sends the request (again) after a while. */
static void wait_with(struct client_session *session, struct client_request *request, dfs_duration_ns wait_ns)
{
    unsend(session, request);
    DFS_ASSERT(session->unsent > 0 && !request->waiting);
    session->unsent--;
    request->waiting = true;
    dfs_client_timer_set_after(&request->timer, wait_ns);
}

static void connect_now(struct client_session *session, const char *why)
{
    const struct client_identity *identity = session->identity;
    const struct dfs_m_hello hello =
        dfs_version_hello((struct dfs_text){identity->token, identity->token_count}, session->config->protocol_cap);

    DFS_ASSERT(session->hello == 0 && session->window == 0);
    session->goes_on = false;
    session->discovery.has_heard = false;
    enter(session, CLIENT_SESSION_CONNECTING, why);
    dfs_link_connect(&session->link, session->env, NULL, session->links, dfs_finder_addr(&session->finder),
                     DFS_ROLE_META, NULL, session);
    session->serial = identity->serial;
    session->heard_at = session->clock->now;
    session->hello = dfs_link_request(&session->link);
    dfs_link_send(&session->link, session->hello, DFS_MSG_HELLO, &hello);
    dfs_client_timer_set_after(&session->timer, connect_timeout_ns(session));
    send_unsent(session);
}

/* How long the next connection waits. */
static dfs_duration_ns next_wait_ns(struct client_session *session)
{
    uint32_t tries = session->tries;

    if (session->goes_on)
        return 0;
    session->tries++;
    /* After a connection that worked, the next one is made at once: metadata has closed an idle one, or was restarted. */
    if (tries == 0)
        return 0;
    if (has_others(session) && tries > SOON_TRIES && tries < DFS_FINDER_ROUNDS_SOON)
        tries = SOON_TRIES;

    const dfs_duration_ns asked_ns = dfs_time_max(session->retry_at, session->clock->now) - session->clock->now;

    return dfs_time_add(asked_ns, dfs_client_back_off(session->env, tries - 1));
}

/* The connection has ended, or has to end. Its requests are sent again over the next one. */
static void disconnected(struct client_session *session, const char *why)
{
    DFS_ASSERT(is_connected(session) && !session->is_receiving);
    dfs_link_close(&session->link);
    session->reset_due = false;
    session->hello = 0;
    dfs_list_each(at, &session->requests)
    {
        struct client_request *request = dfs_container_of(at, struct client_request, link);

        unsend(session, request);
        if (!request->waiting)
            dfs_client_timer_stop(&request->timer);
    }
    if (dfs_list_empty(&session->requests)) {
        dfs_client_timer_stop(&session->timer);
        enter(session, CLIENT_SESSION_IDLE, why);
        return;
    }
    const dfs_duration_ns wait_ns = next_wait_ns(session);

    enter(session, CLIENT_SESSION_WAITING, why);
    dfs_client_timer_set_after(&session->timer, wait_ns);
}

/* Notes the error for all commands that wait for metadata. */
static void note_error(struct client_session *session, enum dfs_status status, const char *words)
{
    dfs_list_each(at, &session->requests)
    {
        struct client_request *request = dfs_container_of(at, struct client_request, link);

        dfs_client_command_error(request->command, status, words);
    }
}

/* Metadata does not serve at this address, so the next one is asked. When all were asked, commands hear why each of them does not serve. `reason` is a clause;
 * NULL: the status says it. */
static void server_failed_by(struct client_session *session, enum dfs_status status, enum dfs_reason outage,
                             const char *reason)
{
    char words[CLIENT_WORDS_BYTES];

    session->wrong_hosts = 0;
    session->goes_on = !dfs_client_cause_add(&session->cause, &session->finder, status, outage, reason, words);
    if (session->goes_on)
        return;
    if (has_others(session) && session->tries == 0)
        session->tries = 1; /* the next round waits */
    note_error(session, status, words);
    if (!session->reached)
        dfs_client_say(session->trouble, "%s", words);
}

static void server_failed(struct client_session *session, enum dfs_status status, const char *reason)
{
    server_failed_by(session, status, DFS_REASON_NONE, reason);
}

/* Closes the connection; while a message is being handled, only afterwards, because the message lies in the link. */
static void reset(struct client_session *session, const char *why)
{
    if (!is_connected(session))
        return;
    if (session->is_receiving)
        session->reset_due = true;
    else
        disconnected(session, why);
}

/* Metadata has requests, and is silent. */
static void leave_silent(struct client_session *session)
{
    DFS_MARK(session->env, CLIENT_SERVER_SILENT);
    session->silences++;
    server_failed(session, DFS_TIMEOUT, NULL);
    reset(session, "timeout");
}

static void on_timer(struct client_timer *timer)
{
    struct client_session *session = dfs_container_of(timer, struct client_session, timer);

    switch (session->phase) {
    case CLIENT_SESSION_CONNECTING:
        server_failed(session, DFS_TIMEOUT, NULL);
        disconnected(session, "timeout");
        return;
    case CLIENT_SESSION_OPEN:
        if (session->hello != 0) /* requests that wait for the reply to HELLO have no timers of their own */
            leave_silent(session);
        else if (!dfs_list_empty(&session->requests))
            dfs_client_timer_set_after(timer, CLIENT_IDLE_NS);
        else if (session->clock->now < session->heard_at + CLIENT_IDLE_NS)
            dfs_client_timer_set(timer, session->heard_at + CLIENT_IDLE_NS);
        else
            disconnected(session, "timeout");
        return;
    case CLIENT_SESSION_WAITING:
        if (dfs_list_empty(&session->requests))
            enter(session, CLIENT_SESSION_IDLE, "timeout");
        else if (!dfs_client_identity_is_pending(session->identity))
            connect_now(session, "timeout");
        return;
    case CLIENT_SESSION_IDLE:
    case CLIENT_SESSION_PHASE_COUNT:
        break;
    }
    dfs_unreachable("a timer fired in an unexpected session state");
}

void dfs_client_session_kick(struct client_session *session)
{
    if (dfs_client_identity_is_pending(session->identity))
        return;
    if (session->phase == CLIENT_SESSION_IDLE && !dfs_list_empty(&session->requests))
        connect_now(session, "token");
    else if (session->phase == CLIENT_SESSION_WAITING && !dfs_heap_has(&session->timer.item))
        connect_now(session, "token"); /* its back-off passed while there was no token */
    else if (is_connected(session) && session->serial != session->identity->serial &&
             dfs_list_empty(&session->requests))
        reset(session, "token");
}

void dfs_client_session_reset(struct client_session *session)
{
    session->tries = 0;
    reset(session, "token");
}

void dfs_client_session_disconnect(struct client_session *session)
{
    if (session->phase == CLIENT_SESSION_WAITING && dfs_list_empty(&session->requests)) {
        dfs_client_timer_stop(&session->timer);
        enter(session, CLIENT_SESSION_IDLE, "command");
    }
    reset(session, "command");
}

/* Requests -------------------------------------------------------------------------------------------------------------------------- */

static void on_request_timer(struct client_timer *timer)
{
    struct client_request *request = dfs_container_of(timer, struct client_request, timer);
    struct client_session *session = request->session;
    const dfs_time_ns silent_at = dfs_time_add(session->heard_at, silence_ns(session));

    DFS_ASSERT(dfs_client_request_is_running(request));
    if (request->waiting) {
        request->waiting = false;
        session->unsent++;
        dfs_list_remove(&request->link); /* behind those that were ready before it */
        dfs_list_push(&session->requests, &request->link);
        send_unsent(session);
        return;
    }
    /* The connection loses no message: while metadata answers other requests, it still has this one. */
    if (session->clock->now < silent_at) {
        dfs_client_timer_set(timer, silent_at);
        return;
    }
    leave_silent(session);
}

void dfs_client_request_init(struct client_request *request, struct client_session *session,
                             struct client_command *command, void (*send)(struct client_request *),
                             void (*answered)(struct client_request *, const struct dfs_incoming *))
{
    dfs_list_init(&request->link);
    dfs_client_timer_init(&request->timer, session->clock, on_request_timer);
    request->session = session;
    request->command = command;
    request->send = send;
    request->answered = answered;
}

static void add_request(struct client_request *request)
{
    struct client_session *session = request->session;

    DFS_ASSERT(!dfs_client_request_is_running(request));
    request->id = 0;
    request->tries = 0;
    request->refresh = 0;
    request->waiting = false;
    session->unsent++;
    dfs_list_push(&session->requests, &request->link);
    /* A new connection shows a renewed token, as soon as no other request is under way on the old one. */
    if (is_connected(session) && session->serial != session->identity->serial &&
        session->requests.next == &request->link)
        reset(session, "token");
}

void dfs_client_request_start(struct client_request *request)
{
    struct client_session *session = request->session;

    if (dfs_client_request_is_running(request))
        return;
    add_request(request);
    if (session->phase == CLIENT_SESSION_IDLE && !dfs_client_identity_is_pending(session->identity))
        connect_now(session, "command");
    else
        send_unsent(session);
}

void dfs_client_request_start_after(struct client_request *request, dfs_duration_ns wait_ns)
{
    struct client_session *session = request->session;

    if (dfs_client_request_is_running(request))
        return;
    add_request(request);
    wait_with(session, request, wait_ns);
    if (session->phase == CLIENT_SESSION_IDLE && !dfs_client_identity_is_pending(session->identity))
        connect_now(session, "command");
}

void dfs_client_request_send(struct client_request *request, uint32_t number, const void *message)
{
    struct client_session *session = request->session;

    DFS_ASSERT(request->id == 0 && !request->waiting && session->unsent > 0);
    request->id = dfs_link_request(&session->link);
    session->unsent--;
    request->command->has_progress |= session->hello == 0; /* metadata is there: if this gets lost, it is sent again */
    request->sent_at = session->clock->now;
    dfs_client_timer_set_after(&request->timer, silence_ns(session));
    dfs_link_send(&session->link, request->id, number, message);
    request->weight = 1 + (uint32_t)(session->link.sent_bytes / CLIENT_WEIGHT_BYTES);
    session->window += request->weight;
}

void dfs_client_request_stop(struct client_request *request)
{
    if (!dfs_client_request_is_running(request))
        return;
    struct client_session *session = request->session;

    dfs_client_timer_stop(&request->timer);
    unsend(session, request);
    if (!request->waiting) {
        DFS_ASSERT(session->unsent > 0);
        session->unsent--;
    }
    dfs_list_remove(&request->link);
    request->waiting = false;
    send_unsent(session); /* there is room in the window */
}

void dfs_client_request_note_wait(struct client_request *request)
{
    const struct client_session *session = request->session;
    const struct client_identity *identity = session->identity;
    const bool asks_auth = identity->login_running || identity->refresh_running;
    const bool needs_token = identity->token_count == 0 || session->refresh != 0 || request->refresh != 0;
    const bool auth_was_down = identity->refusal == DFS_TIMEOUT || identity->refusal == DFS_UNREACHABLE;
    char words[CLIENT_WORDS_BYTES];

    if ((asks_auth && needs_token) || (auth_was_down && request->command->error == DFS_OK))
        dfs_client_cause_auth(&identity->auth, words);
    else if (request->command->error == DFS_OK)
        dfs_client_cause_silent(&session->cause, &session->finder, words);
    else
        return;
    dfs_client_command_error(request->command, DFS_TIMEOUT, words);
}

void dfs_client_session_notify(struct client_session *session, uint32_t number, const void *message)
{
    if (is_connected(session) && !session->reset_due)
        dfs_link_send(&session->link, dfs_link_request(&session->link), number, message);
}

/* Answers ------------------------------------------------------------------------------------------------------------------------ */

static struct client_request *find_request(struct client_session *session, uint32_t id)
{
    /* Most answers come in the order of the requests, so the first is the likeliest. */
    dfs_list_each(at, &session->requests)
    {
        struct client_request *request = dfs_container_of(at, struct client_request, link);

        if (request->id == id)
            return request;
    }
    return NULL;
}

/* The token has ended. Metadata says so once on a connection, and calls the token missing in its next answers. */
static bool has_ended(const struct client_session *session, enum dfs_status status)
{
    return status == DFS_TOKEN_EXPIRED || (status == DFS_TOKEN_MISSING && session->identity->token_count > 0);
}

/* The client can log in by itself, and no server takes the token that it has. A credential belongs to the same certificate as the token. */
static bool wants_login(const struct client_session *session, enum dfs_status status)
{
    if (status == DFS_TOKEN_NOT_YOURS && session->identity->relogin.is_credential)
        return false;
    return dfs_client_is_about_token(status) &&
           (session->identity->token_count > 0 || session->identity->refusal == DFS_LOGIN_FAILED) &&
           dfs_client_identity_can_login(session->identity);
}

/* A refusal of the token with the reason, which metadata does not know: auth has not renewed it. */
struct refusal {
    struct dfs_m_status status;
    struct dfs_incoming in;
    char words[CLIENT_WORDS_BYTES];
};

/* The answer that a command gets for this refusal: with the reason, if we know one. */
static const struct dfs_incoming *with_reason(const struct client_session *session, const struct dfs_incoming *in,
                                              struct refusal *ret_refusal)
{
    const struct client_identity *identity = session->identity;
    char host[DFS_HOST_TEXT_BYTES];
    struct client_status answer;

    if (!dfs_client_is_status(in, &answer) || !dfs_client_is_about_token(answer.status))
        return in;
    if (identity->refusal != DFS_OK) {
        answer.status = identity->refusal;
        dfs_client_say(ret_refusal->words, "auth server at %s %s: %s%s", identity->refusal_host,
                       dfs_client_is_about_token(answer.status) ? "did not renew the token" : "did not issue a token",
                       identity->refusal_words,
                       answer.status == DFS_UNREACHABLE || answer.status == DFS_TIMEOUT
                           ? "; start dfs-auth there; if it is running, check its log and the network"
                           : "");
    } else if (has_ended(session, answer.status) && identity->renewable) {
        answer.status = DFS_TOKEN_EXPIRED;
        dfs_client_say(ret_refusal->words,
                       "the token has expired and cannot be renewed: the auth server at %s is unreachable; check that "
                       "it is running",
                       dfs_finder_host(&identity->auth.finder, host));
    } else {
        return in;
    }
    ret_refusal->status =
        (struct dfs_m_status){.status = (uint8_t)answer.status, .words = dfs_text_of(ret_refusal->words)};
    ret_refusal->in =
        (struct dfs_incoming){.number = DFS_MSG_STATUS, .request = in->request, .body = &ret_refusal->status};
    return &ret_refusal->in;
}

/* Handles a status that is about the session, not about the request. true: nothing is left to do. */
static bool handled_status(struct client_session *session, struct client_request *request,
                           const struct dfs_incoming *in)
{
    struct client_status answer;

    if (!dfs_client_is_status(in, &answer))
        return false;
    if (answer.status == DFS_UNAVAILABLE) {
        const dfs_duration_ns back_off_ns = dfs_client_back_off(session->env, request->tries++);

        dfs_client_command_error(request->command, answer.status, answer.words);
        wait_with(session, request, answer.retry_after_ns > back_off_ns ? answer.retry_after_ns : back_off_ns);
        return true;
    }
    if (!dfs_client_is_about_token(answer.status))
        return false;
    if (session->serial != session->identity->serial) { /* the next connection shows the newer token */
        reset(session, "token");
        return true;
    }
    if ((has_ended(session, answer.status) || wants_login(session, answer.status)) &&
        dfs_client_identity_renew(session->identity, &request->refresh)) {
        wait_with(session, request, dfs_client_back_off(session->env, 2));
        return true;
    }
    return false;
}

/* HELLO was refused, so metadata takes no request on this connection. Each of them gets this status as its answer. */
static void refuse_all(struct client_session *session, const struct dfs_incoming *in)
{
    size_t count = 0;

    /* `answered` may start new requests: those are not refused. */
    dfs_list_each(at, &session->requests) count++;
    for (; count > 0 && !dfs_list_empty(&session->requests); count--) {
        struct client_request *request =
            dfs_container_of(dfs_list_first(&session->requests), struct client_request, link);

        dfs_client_request_stop(request);
        request->answered(request, in);
    }
}

/* The profile names a wrong host, or the host shows a bad certificate. Somebody must mend that, so trying again would
 * only delay the message. Not so if metadata has answered before: then it is moving, or its name is. */
static void refuse_host(struct client_session *session, const struct dfs_event *event)
{
    char host[DFS_HOST_TEXT_BYTES];
    char words[CLIENT_WORDS_BYTES];
    struct dfs_m_status status = {.status = (uint8_t)event->net.status};
    const struct dfs_incoming in = {.number = DFS_MSG_STATUS, .body = &status};

    if (has_others(session))
        dfs_client_say(words, "metadata servers: %s", session->finder.said);
    else
        dfs_client_say(words, "metadata server at %s: %s", dfs_finder_host(&session->finder, host),
                       event->net.words != NULL ? event->net.words : dfs_status_words(event->net.status));
    status.words = dfs_text_of(words);
    refuse_all(session, &in);
}

static void on_hello_answer(struct client_session *session, const struct dfs_incoming *in)
{
    struct client_status answer;
    struct refusal refusal;

    session->hello = 0;
    dfs_client_timer_set_after(&session->timer, CLIENT_IDLE_NS);
    /* The back-off covers shorter hints, such as a standby's, which must not delay a failover. */
    if (dfs_client_is_status(in, &answer) && answer.retry_after_ns > CLIENT_BACK_OFF_MAX_NS)
        session->retry_at = dfs_time_add(session->clock->now, answer.retry_after_ns);
    if (has_others(session) && answer.status == DFS_UNAVAILABLE) { /* a standby */
        server_failed_by(session, answer.status, answer.reason, answer.words);
        reset(session, "hello");
        return;
    }
    session->reached = true;
    if (in->number == DFS_MSG_WELCOME) {
        session->refresh = 0;
        session->version = ((const struct dfs_m_welcome *)in->body)->version;
        dfs_discovery_on_admitted(&session->discovery);
        send_unsent(session);
        return;
    }
    if (in->number != DFS_MSG_STATUS || answer.status == DFS_OK)
        answer.status = DFS_BAD_REQUEST;
    reset(session, "hello");
    if (answer.status == DFS_UNAVAILABLE) {
        if (session->tries == 0)
            session->tries = 1; /* with back-off, though something was heard */
        server_failed_by(session, answer.status, answer.reason, answer.words);
        return;
    }
    if (session->serial != session->identity->serial)
        return; /* the next connection shows the newer token */
    if ((answer.status == DFS_TOKEN_EXPIRED || wants_login(session, answer.status)) &&
        dfs_client_identity_renew(session->identity, &session->refresh)) {
        if (session->tries == 0)
            session->tries = 1;
        return;
    }
    session->refresh = 0;
    refuse_all(session, with_reason(session, in, &refusal));
}

/* Metadata has opened an upload for a PUT that has ended meanwhile. */
static void abort_upload(struct client_session *session, const struct dfs_m_put_plan *m)
{
    const struct dfs_m_put_abort abort = {.file = m->file, .epoch = m->epoch};

    dfs_client_session_notify(session, DFS_MSG_PUT_ABORT, &abort);
}

static void on_message(struct client_session *session, const struct dfs_incoming *in)
{
    if (session->hello != 0 && in->request == session->hello) {
        on_hello_answer(session, in);
        return;
    }
    if (in->number == DFS_MSG_CLUSTER_MAP) {
        dfs_discovery_on_map(&session->discovery, in->body);
        return;
    }
    if (in->number == DFS_MSG_RECALL) {
        if (session->config->recall != NULL)
            session->config->recall(session->env->ctx, in->body);
        return;
    }
    struct client_request *request = find_request(session, in->request);
    struct refusal refusal;

    if (request == NULL) { /* its command has ended */
        if (in->number == DFS_MSG_PUT_PLAN && !session->accepts_plan(session, in))
            abort_upload(session, in->body);
        return;
    }
    if (handled_status(session, request, in))
        return;
    note_answer(session, request);
    dfs_client_request_stop(request);
    request->answered(request, with_reason(session, in, &refusal));
}

static void on_recv(struct client_session *session)
{
    struct dfs_incoming in;
    enum dfs_status status = DFS_UNAVAILABLE;

    DFS_ASSERT(session->phase == CLIENT_SESSION_OPEN && !session->is_receiving);
    session->heard_at = session->clock->now;
    session->is_receiving = true;
    while (!session->reset_due && (status = dfs_link_take(&session->link, &in)) == DFS_OK) {
        on_message(session, &in);
        if (session->env->trace->stays)
            DFS_GATE_STAY(session->env, &dfs_client_session_gate, session->phase, dfs_cause_of_message(in.number));
    }
    session->is_receiving = false;
    if (session->reset_due) {
        disconnected(session, "reset");
    } else if (status != DFS_UNAVAILABLE) {
        if (session->tries == 0)
            session->tries = 1; /* it sent no message of the protocol: the next try waits */
        server_failed(session, DFS_BAD_REQUEST, NULL);
        disconnected(session, "bad");
    }
}

static void on_closed(struct client_session *session, const struct dfs_event *event)
{
    const enum dfs_status status = event->net.status == DFS_OK ? DFS_UNREACHABLE : event->net.status;
    const uint32_t wrong_hosts = event->net.wrong_host ? session->wrong_hosts + 1 : 0;
    const bool was_open = session->phase == CLIENT_SESSION_OPEN;
    /* A single server gets a second chance, because it may only have restarted. */
    const bool is_unanswered =
        has_others(session) ? session->hello != 0 || session->tries > 0 : session->hello != 0 && session->tries > 0;

    dfs_link_closed(&session->link);
    if (!was_open)
        server_failed(session, status, event->net.words);
    else if (is_unanswered)
        server_failed(session, status, "connection closed without a response");
    session->wrong_hosts = wrong_hosts;
    disconnected(session, "closed");
    if (wrong_hosts >= dfs_finder_count(&session->finder) && !session->reached) {
        session->wrong_hosts = 0;
        refuse_host(session, event);
    }
}

void dfs_client_session_on_event(struct client_session *session, const struct dfs_event *event)
{
    switch (event->kind) {
    case DFS_EV_OPEN:
        dfs_link_opened(&session->link, event->net.peer);
        enter(session, CLIENT_SESSION_OPEN, "open");
        session->heard_at = session->clock->now;
        dfs_client_timer_set_after(&session->timer, silence_ns(session));
        return;
    case DFS_EV_RECV:
        on_recv(session);
        return;
    case DFS_EV_CLOSED:
        on_closed(session, event);
        return;
    case DFS_EV_START:
    case DFS_EV_TICK:
    case DFS_EV_ACCEPT:
    case DFS_EV_SENT: /* nothing with bulk goes to metadata */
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

/* Begin and end ------------------------------------------------------------------------------------------------------------------- */

void dfs_client_session_init(struct client_session *session, const struct dfs_env *env,
                             const struct dfs_client_config *config, struct client_clock *clock,
                             struct dfs_links *links, struct client_identity *identity)
{
    session->env = env;
    session->config = config;
    session->clock = clock;
    session->links = links;
    session->identity = identity;
    dfs_finder_init(&session->finder, &config->meta, config->meta_name, &config->others);
    dfs_discovery_init(&session->discovery, env, &session->finder, &config->map);
    identity->auth.map = &session->discovery.map;
    dfs_list_init(&session->requests);
    dfs_client_timer_init(&session->timer, clock, on_timer);
}

void dfs_client_session_close(struct client_session *session)
{
    DFS_ASSERT(dfs_list_empty(&session->requests) && session->window == 0 && session->unsent == 0);
    dfs_client_timer_stop(&session->timer);
    dfs_link_closed(&session->link);
}
