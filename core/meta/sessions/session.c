#include "core/meta/sessions/session.h"

#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/space.h"
#include "core/meta/tree/change.h"
#include "core/meta/sessions/features.h"
#include "core/meta/access/hello.h"
#include "core/meta/sessions/reservations.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"

#include <string.h>

#define EXAMINE_EVERY_NS (500 * DFS_MILLISECONDS)

/* A lapsed session keeps its locks and reservations for this long if nobody else wants them. */
#define LAPSED_NS (24 * 3600 * DFS_SECONDS)

/* Time for a client that was cut off to echo a new stamp. */
#define PROBATION_NS (5 * DFS_SECONDS)

/* A reservation that is this old and that nobody has open was never delivered, or its ABANDON was lost. */
#define UNUSED_RESERVATION_NS (10 * DFS_SECONDS)

void meta_clients_init(struct dfs_meta *meta)
{
    meta->clients = dfs_alloc_zero(sizeof *meta->clients);
    meta_leases_init(&meta->clients->leases);
}

void meta_clients_close(struct dfs_meta *meta)
{
    meta_leases_close(&meta->clients->leases);
    dfs_free(meta->clients->old);
    dfs_free(meta->clients);
    meta->clients = NULL;
}

void meta_clients_start(struct dfs_meta *meta)
{
    meta->clients->begun_at = meta->fair;
    meta->clients->begun_wall = meta->wall;
    meta->clients->serial_before = meta->ns->sequence;
    for (struct meta_session *session = meta_sessions_after(meta->sessions, 0); session != NULL;) {
        const uint64_t id = session->id;

        if (session->is_mount)
            meta->clients->leases_end = meta->now + DFS_LEASE_NS + DFS_LEASE_NS / 10;
        if (meta->restored) /* its locks and open files belong to a state that is gone */
            meta_session_end(meta, session);
        session = meta_sessions_after(meta->sessions, id);
    }
    if (meta->records->needs_format_5) /* the previous leader may have stopped while it ended a session */
        meta_reservations_scan(meta);
}

/* Finding ------------------------------------------------------------------------------------------------ */

static bool is_own(const struct meta_session *session, const struct meta_peer *peer)
{
    return strcmp(session->user, peer->claims.subject) == 0 &&
           memcmp(session->bearer, peer->link.peer.fingerprint, sizeof session->bearer) == 0;
}

enum dfs_status meta_session_find(struct dfs_meta *meta, const struct meta_peer *peer, uint64_t id,
                                  struct meta_session **ret_session)
{
    struct meta_session *session = meta_sessions_find(meta->sessions, id);

    *ret_session = NULL;
    if (session == NULL)
        return DFS_SESSION_ENDED;
    if (!is_own(session, peer)) {
        meta->counters.denied++;
        return DFS_DENIED;
    }
    session->peer = meta_peer_name_of(peer);
    *ret_session = session;
    return DFS_OK;
}

struct meta_session *meta_session_of(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint64_t id)
{
    struct meta_session *session;
    const enum dfs_status status = meta_session_find(meta, peer, id, &session);

    if (status != DFS_OK)
        meta_reply_status(meta, peer, request, status,
                          status == DFS_DENIED ? "the session belongs to another account or certificate" : NULL);
    return session;
}

void meta_session_recall(struct dfs_meta *meta, const struct meta_session *session, uint64_t entry, uint64_t lease)
{
    const struct dfs_m_recall recall = {.session = session->id, .entry = entry, .lease = lease};
    struct meta_peer *peer = meta_peer_find(meta, session->peer);

    /* In order with the replies, so that it follows the one which granted what it recalls. */
    if (peer != NULL && peer->phase != META_PEER_CLOSED)
        meta_reply(meta, peer, 0, DFS_MSG_RECALL, &recall);
}

/* The end ------------------------------------------------------------------------------------------------ */

void meta_session_end(struct dfs_meta *meta, struct meta_session *session)
{
    const struct meta_r_session record = {.id = session->id, .ended = 1};
    uint64_t *entries = dfs_alloc_zero_array((size_t)session->reservations + 1, sizeof *entries);
    uint32_t count = 0;

    for (const struct meta_hold *hold = meta_holds_of_session(meta->sessions, record.id, 0); hold != NULL;
         hold = meta_holds_of_session(meta->sessions, record.id, hold->entry)) {
        if (hold->reserves)
            entries[count++] = hold->entry;
    }
    /* The end comes first, so that a crash cannot leave the session alive without its reservations. */
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SESSION, &record);
    meta_reservations_settle(meta, entries, count);
    dfs_free(entries);
    meta->clients->due = meta->now;
    meta_parked_wake(meta);
}

static bool may_append(struct dfs_meta *meta)
{
    return meta_no_changes_now(meta) == NULL && !meta_journal_is_full(meta->journal);
}

static void time_out(struct dfs_meta *meta, struct meta_session *session)
{
    const dfs_duration_ns silent_ns = meta->fair - dfs_time_max(session->renewed_at, meta->clients->begun_at);
    const bool holds = session->locked_files > 0 || session->reservations > 0;

    if (silent_ns < DFS_SESSION_TIMEOUT_NS)
        return;
    if (!session->has_lapsed) {
        session->has_lapsed = true;
        meta_pins_clear(meta->sessions, &session->pins);
        meta_parked_wake(meta);
    }
    if ((!holds || silent_ns >= LAPSED_NS) && may_append(meta))
        meta_session_end(meta, session);
}

dfs_time_ns meta_sessions_step(struct dfs_meta *meta)
{
    struct meta_clients *clients = meta->clients;
    struct meta_session *session;

    if (clients->due > meta->now)
        return clients->due;
    clients->reported_at = DFS_NEVER;
    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL;) {
        id = session->id;
        if (!session->has_lapsed)
            clients->reported_at = dfs_time_min(clients->reported_at, session->reported_at);
        time_out(meta, session);
    }
    if (meta->sessions->all.count == 0)
        clients->reported_at = DFS_NEVER;
    clients->due = meta->sessions->all.count == 0 ? DFS_NEVER : meta->now + EXAMINE_EVERY_NS;
    return clients->due;
}

void meta_on_session_close(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                           const struct dfs_m_session_close *body)
{
    struct meta_session *session = meta_sessions_find(meta->sessions, body->session);

    if (session == NULL) {
        meta_reply_status(meta, peer, request, DFS_NOT_FOUND, "no such session; it may have ended already");
        return;
    }
    /* The command line of the mount's host may have the same account and certificate, but not the same connection. */
    const bool is_holder = is_own(session, peer) && session->peer == meta_peer_name_of(peer);

    if ((!is_own(session, peer) && !meta_claims_allow(meta, peer, request, 'a', "", 0)) ||
        meta_change_must_wait(meta, peer, request))
        return;
    if (!is_holder)
        meta_audit(meta, peer, "session ended", session->host, strlen(session->host));
    if (!is_holder && session->first_entry != 0) /* it trusts its write leases for that long after a RENEW */
        meta->clients->leases_end = meta->now + DFS_LEASE_NS + DFS_LEASE_NS / 10;
    /* A holder has dropped its cache. Otherwise the leases must run out. */
    dfs_list_each(at, &meta->clients->leases.by_age)
    {
        struct meta_lease *lease = dfs_container_of(at, struct meta_lease, age);

        if (!is_holder || session->leases == 0)
            break;
        if (lease->session == session->id) {
            meta_leases_remove(&meta->clients->leases, lease);
            session->leases--;
        }
    }
    meta_session_end(meta, session);
    meta_reply_status(meta, peer, request, DFS_OK, NULL);
}

/* The beginning ------------------------------------------------------------------------------------------ */

/* Programs that use libdfs often exit without closing their sessions, so the stalest of these makes room. */
static bool make_room(struct dfs_meta *meta, const struct meta_peer *peer)
{
    struct meta_session *stalest[2] = {NULL, NULL}; /* of all, and of this account */
    uint32_t own = 0;

    for (struct meta_session *session = meta_sessions_after(meta->sessions, 0); session != NULL;
         session = meta_sessions_after(meta->sessions, session->id)) {
        const bool is_same = strcmp(session->user, peer->claims.subject) == 0;

        own += is_same;
        for (unsigned i = 0; i <= is_same && !session->is_mount; i++) {
            if (stalest[i] == NULL || session->renewed_at < stalest[i]->renewed_at)
                stalest[i] = session;
        }
    }
    const bool is_account_full = own >= META_SESSIONS_ACCOUNT_MAX;

    if (!is_account_full && meta->sessions->all.count < META_SESSIONS_MAX)
        return true;
    if (stalest[is_account_full] != NULL)
        meta_session_end(meta, stalest[is_account_full]);
    return stalest[is_account_full] != NULL;
}

static void session_begin(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_session_open *body,
                          uint64_t id)
{
    struct meta_r_session record = {
        .id = id, .user = dfs_text_of(peer->claims.subject), .host = body->host, .is_mount = body->is_mount};
    const struct meta_r_outcome outcome = {.operation = body->operation, .status = DFS_OK};

    memcpy(record.bearer, peer->link.peer.fingerprint, sizeof record.bearer);
    meta_append_group(meta);
    meta_append_format(meta);
    meta_append(meta, META_RECORD_SESSION, &record);
    meta_append(meta, META_RECORD_OUTCOME, &outcome); /* a delayed copy of the request must not revive it */
    struct meta_session *session = meta_sessions_find(meta->sessions, id);

    if (session != NULL) { /* unless the journal has failed */
        session->renewed_at = meta->fair;
        session->reported_at = meta->now;
    }
    meta->clients->reported_at = dfs_time_min(meta->clients->reported_at, meta->now);
    meta->clients->due = dfs_time_min(meta->clients->due, meta->now + EXAMINE_EVERY_NS);
}

void meta_on_session_open(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                          const struct dfs_m_session_open *body)
{
    /* 53 bits, so that JSON readers keep it exact. */
    const struct dfs_m_session_opened opened = {
        .session = dfs_hash64(0, &body->operation, sizeof body->operation) >> 11 | 1,
        .features = meta->records->features,
        .block_bytes =
            dfs_seal_plain_bytes(meta->config.block_max_bytes)}; /* sealing may be enabled during the session */

    if (meta_outcomes_find(meta->outcomes, &body->operation) == NULL &&
        meta_sessions_find(meta->sessions, opened.session) == NULL) {
        if (meta_change_must_wait(meta, peer, request) || !meta_format_admits(meta, peer, request))
            return;
        if (!make_room(meta, peer)) {
            meta_reply_status(meta, peer, request, DFS_UNAVAILABLE,
                              "too many sessions (4,096 in total, 1,024 per account); see dfs sessions");
            return;
        }
        session_begin(meta, peer, body, opened.session);
    }
    if (meta_session_of(meta, peer, request, opened.session) != NULL)
        meta_reply(meta, peer, request, DFS_MSG_SESSION_OPENED, &opened);
}

/* RENEW -------------------------------------------------------------------------------------------------- */

/* Pins the version and its entry. Returns whether it is no longer the newest version. */
static bool pin(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_session *session,
                const struct dfs_id *file)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, file);

    if (version != NULL && version->path != 0 && !meta_claims_cover(meta, peer, 'r', version) &&
        !meta_claims_cover(meta, peer, 'w', version))
        return false;
    /* An unknown ID may be that of a commit in flight. */
    meta_pins_add(meta->sessions, &session->next_pins, (struct meta_pin_key){.file = *file});
    if (version == NULL || version->path == 0)
        return true;
    meta_pins_add(meta->sessions, &session->next_pins, (struct meta_pin_key){.entry = version->entry});
    return (version->marks & META_VERSION_NEWEST) == 0;
}

/* The client may use versions at once that it has yet to pin, so this cannot wait for meta_sessions_step. */
static void revive(const struct dfs_meta *meta, struct meta_session *session)
{
    session->has_lapsed = false;
    meta->clients->reported_at = dfs_time_min(meta->clients->reported_at, session->reported_at);
}

/* The first RENEW after a long silence can only echo an old stamp, but the client trusts its answer. */
static void begin_probation(const struct dfs_meta *meta, struct meta_session *session)
{
    const dfs_duration_ns silent_ns = meta->fair - dfs_time_max(session->renewed_at, meta->clients->begun_at);

    if (session->is_on_probation || silent_ns < DFS_SESSION_TIMEOUT_NS - PROBATION_NS)
        return;
    session->is_on_probation = true;
    revive(meta, session);
    session->renewed_at = meta->fair - (DFS_SESSION_TIMEOUT_NS - PROBATION_NS);
}

static void pins_replace(struct dfs_meta *meta, struct meta_session *session, const struct dfs_m_renew *body)
{
    const bool is_recent =
        body->epoch == meta->epoch && body->stamp <= meta->now && meta->now - body->stamp < DFS_SESSION_TIMEOUT_NS;

    meta_pins_clear(meta->sessions, &session->pins);
    session->pins = session->next_pins;
    session->next_pins = (struct meta_pin_list){.count = 0};
    session->next_page = 0;
    if (!is_recent) { /* so a client that repeats an old stamp cannot keep the trash from expiring */
        begin_probation(meta, session);
        return;
    }
    session->is_on_probation = false;
    session->echoed = body->stamp;
    session->renewed_at = meta->fair;
    session->reported_at = dfs_time_max(session->reported_at, body->stamp);
    revive(meta, session);
    if (body->stamp > UNUSED_RESERVATION_NS && session->reservations > 0 && may_append(meta))
        meta_reservations_sweep(meta, session, body->stamp - UNUSED_RESERVATION_NS);
}

void meta_on_renew(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_renew *body)
{
    struct meta_session *session = meta_session_of(meta, peer, request, body->session);
    struct dfs_m_renewed renewed = {.epoch = meta->epoch, .stamp = meta->now, .features = meta->records->features};

    if (session == NULL)
        return;
    /* It was delayed on an earlier connection, and its list may lack files that have been opened since. */
    if (session->echoed != 0 && (body->epoch != meta->epoch || body->stamp < session->echoed)) {
        meta_reply(meta, peer, request, DFS_MSG_RENEWED, &renewed);
        return;
    }
    if (body->page == 0) {
        meta_pins_clear(meta->sessions, &session->next_pins);
        session->next_page = 0;
    }
    if (body->pins_count > META_SESSION_PINS_MAX - session->next_pins.files) {
        meta_reply_status(meta, peer, request, DFS_TOO_LARGE, "this client has too many open files; close some");
        return;
    }
    renewed.changed = dfs_arena_take(&meta->scratch, (size_t)body->pins_count + 1, sizeof *renewed.changed);
    DFS_ASSERT(renewed.changed != NULL);
    for (uint32_t i = 0; i < body->pins_count; i++) {
        if (pin(meta, peer, session, &body->pins[i].file))
            renewed.changed[renewed.changed_count++].value = i;
    }
    /* A list whose first pages went to an earlier leader is incomplete, and replaces nothing. */
    if (body->page == session->next_page) {
        session->next_page++;
        if (body->last != 0)
            pins_replace(meta, session, body);
    }
    meta_reply(meta, peer, request, DFS_MSG_RENEWED, &renewed);
}
