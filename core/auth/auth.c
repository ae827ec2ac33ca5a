/* The entry point of the authorization server, and its connections. */
#include "core/auth/auth_internal.h"

#include "core/auth/rehearsal.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/trace.h"

#include <string.h>

/* After a stall, pending input is handled before timeouts fire. */
#define STALL_GRACE_NS (10 * DFS_MILLISECONDS)

struct conn {
    struct dfs_list link; /* auth->conns */
    struct dfs_link wire;
    struct dfs_addr from;
    dfs_time_ns heard_at;
    bool closing; /* the peer sent what auth does not understand: closed when the message is handled */
    struct dfs_auth_follower follower;
};

/* The phase follows from what auth has read of its disk. There is no table of transitions, because a change of phase does nothing. */
enum { PHASE_LOADING, PHASE_SERVING, PHASE_STOPPING, PHASE_COUNT };

static const char *const phase_names[PHASE_COUNT] = {"LOADING", "SERVING", "STOPPING"};
static const uint32_t phase_edges[PHASE_COUNT] = {0};

static const struct dfs_path paths[] = {
    {PHASE_LOADING,
     "login keep login_again refresh access_key enroll keys_get backup backup_read backup_end auth_order unexpected "
     "frame_bad closed",
     1u << PHASE_LOADING},
    {PHASE_SERVING,
     "login keep login_again refresh access_key enroll keys_get backup backup_read backup_end auth_order unexpected "
     "frame_bad closed timeout",
     1u << PHASE_SERVING},
    {PHASE_STOPPING,
     "login keep login_again refresh access_key enroll keys_get backup backup_read backup_end auth_order closed",
     1u << PHASE_STOPPING},
};

static const struct dfs_gate phase_gate = {"auth",      phase_names, phase_edges,
                                           PHASE_COUNT, "auth",      DFS_GATE_PATHS(paths)};

const struct dfs_gate *const dfs_auth_gates[] = {&phase_gate, &dfs_auth_store_gate, &dfs_auth_role_gate, NULL};

static void say_stay(const struct dfs_auth *auth, const char *event)
{
    const bool is_serving = dfs_auth_registry_is_ready(&auth->registry);

    DFS_GATE_STAY(&auth->env, &phase_gate,
                  auth->registry.stopping ? PHASE_STOPPING
                  : is_serving            ? PHASE_SERVING
                                          : PHASE_LOADING,
                  event);
}

/* Begin and end -------------------------------------------------------------------------------------------------------------------- */

struct dfs_auth *dfs_auth_new(const struct dfs_auth_config *config, const struct dfs_env *env)
{
    struct dfs_auth *auth = dfs_alloc_zero(sizeof *auth);

    auth->config = *config;
    auth->env = *env;
    dfs_id_print(&config->cluster, auth->audience);
    dfs_stall_init(&auth->stall, config->request_timeout_ns);
    dfs_links_init(&auth->links);
    dfs_list_init(&auth->conns);
    dfs_auth_registry_init(&auth->registry, &auth->env, &auth->config, &auth->clock, &auth->counters, auth->audience);
    dfs_auth_logins_init(&auth->logins, &auth->registry, auth->audience);
    dfs_auth_follow_init(&auth->follow, &auth->registry, &auth->links);
    dfs_auth_followed_init(&auth->followed, &auth->registry);
    dfs_auth_report_init(&auth->report, &auth->followed);
    auth->rehearsal = dfs_alloc_zero(sizeof *auth->rehearsal);
    return auth;
}

/* `is_open`: the peer has not closed the connection, so auth does. */
static void conn_free(struct dfs_auth *auth, struct conn *conn, bool is_open)
{
    DFS_ASSERT(auth->conns_count > 0);
    dfs_auth_follower_gone(&auth->followed, &conn->follower);
    dfs_auth_report_on_closed(&auth->report, &conn->wire);
    if (is_open)
        dfs_link_close(&conn->wire);
    else
        dfs_link_closed(&conn->wire);
    dfs_list_remove(&conn->link);
    auth->conns_count--;
    dfs_free(conn);
}

void dfs_auth_free(struct dfs_auth *auth)
{
    struct dfs_list *at;

    if (auth == NULL)
        return;
    while ((at = dfs_list_first(&auth->conns)) != NULL)
        conn_free(auth, dfs_container_of(at, struct conn, link), false);
    dfs_probe_close(&auth->rehearsal->primary);
    dfs_free(auth->rehearsal);
    dfs_auth_follow_close(&auth->follow);
    dfs_auth_followed_close(&auth->followed);
    dfs_links_close(&auth->links);
    dfs_auth_logins_close(&auth->logins);
    dfs_auth_registry_close(&auth->registry);
    dfs_free(auth);
}

bool dfs_auth_is_ready(const struct dfs_auth *auth)
{
    return dfs_auth_registry_is_ready(&auth->registry);
}

bool dfs_auth_serves(const struct dfs_auth *auth)
{
    return dfs_auth_registry_refusal(&auth->registry) == NULL;
}

bool dfs_auth_has_directory(const struct dfs_auth *auth)
{
    return dfs_auth_is_ready(auth) || (auth->registry.rank_known && auth->registry.rank.place == DFS_AUTH_FOLLOWS);
}

enum dfs_status dfs_auth_failure(const struct dfs_auth *auth, const char **ret_words)
{
    if (ret_words != NULL)
        *ret_words = auth->registry.refused_words;
    return auth->registry.refused;
}

void dfs_auth_metrics(const struct dfs_auth *auth,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
#define X(name, help) emit(ctx, #name, help, auth->counters.name);
    DFS_AUTH_COUNTERS(X)
#undef X
    emit(ctx, "accounts", "Accounts", auth->registry.accounts.count);
    emit(ctx, "keys", "Number of token signing keys, including old keys that are kept only to verify existing tokens",
         auth->registry.keys.count);
    emit(ctx, "conns", "Open connections", auth->conns_count);
    emit(ctx, "followers", "Secondary auth servers that replicate from this server", auth->followed.count);
    emit(ctx, "first", "1 on the primary auth server, which accepts changes; 0 on a secondary",
         auth->registry.rank.place == DFS_AUTH_FIRST);
    emit(ctx, "alone_ns", "Time since the last contact with the primary auth server; 0 on the primary",
         dfs_time_min(dfs_auth_registry_alone_ns(&auth->registry), auth->clock.wall));
}

bool dfs_auth_metric_is_counter(const char *name)
{
    static const char *const counters[] = {
#define X(name, help) #name,
        DFS_AUTH_COUNTERS(X)
#undef X
    };

    for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++)
        if (strcmp(counters[i], name) == 0)
            return true;
    return false;
}

/* Connections --------------------------------------------------------------------------------------------------------------- */

static void on_accept(struct dfs_auth *auth, const struct dfs_event *event)
{
    if (auth->conns_count >= auth->config.conns_max || auth->registry.stopping) {
        auth->counters.conns_refused++;
        if (!auth->registry.stopping)
            dfs_links_log_close(&auth->links, &auth->env, auth->clock.now, event->net.addr, DFS_REFUSED,
                                DFS_WORDS_CONNS_MAX);
        auth->env.net->close(auth->env.ctx, event->net.conn);
        return;
    }
    struct conn *conn = dfs_alloc_zero(sizeof *conn);

    auth->counters.conns_accepted++;
    auth->conns_count++;
    conn->from = *event->net.addr;
    conn->heard_at = auth->clock.now;
    dfs_list_push(&auth->conns, &conn->link);
    /* no pool, because no message of auth has bulk */
    dfs_link_open(&conn->wire, &auth->env, NULL, &auth->links, event->net.conn, event->net.peer, conn);
}

/* true: the message was one of a server that follows. */
static bool dispatch_follower(struct dfs_auth *auth, struct conn *conn, const struct dfs_incoming *in)
{
    if (!dfs_auth_may_follow(&conn->wire))
        return false;
    switch (in->number) {
    case DFS_MSG_BACKUP:
        say_stay(auth, "backup");
        dfs_auth_on_backup(&auth->followed, &conn->follower, &conn->wire, in->request);
        return true;
    case DFS_MSG_BACKUP_READ:
        say_stay(auth, "backup_read");
        dfs_auth_on_backup_read(&auth->followed, &conn->wire, in->request, in->body);
        return true;
    case DFS_MSG_BACKUP_END:
        say_stay(auth, "backup_end");
        dfs_auth_on_backup_end(&auth->followed, &conn->follower, &conn->wire, in->request, in->body);
        return true;
    default:
        return false;
    }
}

/* true: the message was one of the metadata leader. */
static bool dispatch_leader(struct dfs_auth *auth, struct conn *conn, const struct dfs_incoming *in)
{
    const union dfs_any_message *body = in->body;

    if (conn->wire.peer.kind != DFS_PEER_NODE || conn->wire.peer.role != DFS_ROLE_META)
        return false;
    if (in->number == DFS_MSG_KEYS_GET && body->keys_get.reserved == DFS_WANTS_AUTH_REPORT) {
        say_stay(auth, "keys_get");
        /* This request may be the stale one, so the leader must notice at once and connect again. */
        if (auth->report.wire != NULL && auth->report.wire != &conn->wire)
            conn_free(auth, dfs_container_of(auth->report.wire, struct conn, wire), true);
        dfs_auth_report_begin(&auth->report, &conn->wire);
        return true;
    }
    if (in->number != DFS_MSG_AUTH_ORDER)
        return false;
    say_stay(auth, "auth_order");
    dfs_auth_report_on_order(&auth->report, &conn->wire, &body->auth_order);
    return true;
}

static void dispatch(struct dfs_auth *auth, struct conn *conn, const struct dfs_incoming *in)
{
    if (dispatch_follower(auth, conn, in) || dispatch_leader(auth, conn, in) ||
        dfs_auth_rehearsal_answer(auth->rehearsal, &conn->wire, in))
        return;
    switch (in->number) {
    case DFS_MSG_LOGIN:
        say_stay(auth, "login");
        dfs_auth_on_login(&auth->logins, &conn->wire, &conn->from, in->request, in->body);
        return;
    case DFS_MSG_KEEP:
        say_stay(auth, "keep");
        dfs_auth_on_keep(&auth->logins, &conn->wire, &conn->from, in->request, in->body);
        return;
    case DFS_MSG_LOGIN_AGAIN:
        say_stay(auth, "login_again");
        dfs_auth_on_login_again(&auth->logins, &conn->wire, &conn->from, in->request, in->body);
        return;
    case DFS_MSG_REFRESH:
        say_stay(auth, "refresh");
        dfs_auth_on_refresh(&auth->logins, &conn->wire, &conn->from, in->request, in->body);
        return;
    case DFS_MSG_ACCESS_KEY:
        say_stay(auth, "access_key");
        dfs_auth_on_access_key(&auth->logins, &conn->wire, &conn->from, in->request, in->body);
        return;
    case DFS_MSG_ENROLL:
        say_stay(auth, "enroll");
        dfs_auth_on_enroll(&auth->logins, &conn->wire, &conn->from, in->request, in->body);
        return;
    case DFS_MSG_KEYS_GET:
        say_stay(auth, "keys_get");
        dfs_auth_on_keys_get(&auth->logins, &conn->wire, in->request, in->body);
        return;
    default: /* a message of another service */
        say_stay(auth, "unexpected");
        auth->counters.frames_bad++;
        dfs_link_send_status(&conn->wire, in->request, DFS_BAD_REQUEST,
                             "an auth server cannot handle this request; check that the address and port are those of "
                             "the intended server");
        dfs_links_log_close(&auth->links, &auth->env, auth->clock.now, &conn->from, DFS_BAD_REQUEST,
                            DFS_WORDS_UNEXPECTED);
        conn->closing = true;
        return;
    }
}

static void on_recv(struct dfs_auth *auth, struct conn *conn)
{
    struct dfs_incoming in;
    enum dfs_status status;

    conn->heard_at = auth->clock.now;
    dfs_list_remove(&conn->link);
    dfs_list_push(&auth->conns, &conn->link);
    while (!conn->closing && (status = dfs_link_take(&conn->wire, &in)) != DFS_UNAVAILABLE) {
        if (status != DFS_OK) {
            say_stay(auth, "frame_bad");
            auth->counters.frames_bad++;
            conn->closing = true;
        } else {
            dispatch(auth, conn, &in);
        }
    }
    if (conn->closing)
        conn_free(auth, conn, true);
}

static void close_silent(struct dfs_auth *auth)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&auth->conns)) != NULL) {
        struct conn *conn = dfs_container_of(at, struct conn, link);

        if (auth->clock.now < dfs_time_add(conn->heard_at, auth->config.request_timeout_ns))
            return;
        say_stay(auth, "timeout");
        auth->counters.conns_idle++;
        conn_free(auth, conn, true);
    }
}

/* Events --------------------------------------------------------------------------------------------------------------------- */

static void step_event(struct dfs_auth *auth, const struct dfs_event *event)
{
    const bool is_of_conn = event->kind == DFS_EV_OPEN || event->kind == DFS_EV_RECV || event->kind == DFS_EV_CLOSED;

    if (is_of_conn && dfs_probe_on_event(&auth->rehearsal->primary, event, auth->clock.now))
        return;
    if (is_of_conn && event->net.user == &auth->follow) {
        dfs_auth_follow_on_event(&auth->follow, event);
        return;
    }
    switch (event->kind) {
    case DFS_EV_START:
        dfs_auth_registry_load(&auth->registry);
        return;
    case DFS_EV_ACCEPT:
        on_accept(auth, event);
        return;
    case DFS_EV_RECV:
        on_recv(auth, event->net.user);
        return;
    case DFS_EV_CLOSED:
        say_stay(auth, "closed");
        conn_free(auth, event->net.user, false);
        return;
    case DFS_EV_DISK:
        dfs_auth_registry_on_disk(&auth->registry, &event->disk);
        return;
    case DFS_EV_COMMAND:
        if (!dfs_auth_rehearsal_on_command(auth->rehearsal, &auth->env, event))
            dfs_auth_registry_on_command(&auth->registry, event->command.id, event->command.code,
                                         event->command.argument);
        return;
    case DFS_EV_TICK:     /* the deadline is looked at after every event */
    case DFS_EV_OPEN:     /* auth makes no other connections */
    case DFS_EV_SENT:     /* auth sends no bulk */
    case DFS_EV_DATAGRAM: /* auth has no UDP port */
    case DFS_EV_SOURCE:
    case DFS_EV_SINK:
    case DFS_EV_LOG:
        return;
    case DFS_EV_COUNT:
        break;
    }
    dfs_unreachable("unexpected event type");
}

dfs_time_ns dfs_auth_step(struct dfs_auth *auth, const struct dfs_event *event)
{
    const dfs_duration_ns late = dfs_stall_step(&auth->stall, event->mono);
    dfs_time_ns deadline = DFS_NEVER;
    dfs_time_ns follow_due = DFS_NEVER;
    dfs_time_ns due;

    auth->clock.now = event->mono - auth->stall.total_ns;
    auth->clock.mono = event->mono;
    auth->clock.wall = event->wall;
    step_event(auth, event);
    due = dfs_auth_registry_step(&auth->registry);
    due = dfs_time_min(due, dfs_auth_followed_step(&auth->followed));
    due = dfs_time_min(due, dfs_auth_report_step(&auth->report));
    dfs_auth_audit_step(&auth->logins.audit, auth->clock.now);
    if (late > 0) {
        auth->counters.stalls++;
        deadline = event->mono + STALL_GRACE_NS;
    } else {
        close_silent(auth);
        follow_due = dfs_auth_follow_step(&auth->follow);
        due = dfs_time_min(due, dfs_auth_rehearsal_step(auth->rehearsal, &auth->follow));
    }
    dfs_links_resume_due(&auth->links);
    if (deadline == DFS_NEVER && !dfs_list_empty(&auth->conns)) {
        const struct conn *oldest = dfs_container_of(dfs_list_first(&auth->conns), struct conn, link);

        deadline = dfs_time_add(dfs_time_add(oldest->heard_at, auth->config.request_timeout_ns), auth->stall.total_ns);
    }
    deadline = dfs_time_min(deadline, dfs_time_add(dfs_time_min(follow_due, due), auth->stall.total_ns));
    auth->stall.deadline = deadline;
    return deadline;
}
