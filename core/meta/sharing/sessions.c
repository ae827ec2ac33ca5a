/*
 * sessions.c - SESSION_OPEN, RENEW and SESSION_CLOSE.
 */
#include "core/base/hash.h"
#include "core/env/marks.h"
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/sessions/mounts.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/reservations.h"
#include "core/meta/sessions/session.h"
#include "core/meta/sessions/session_states.h"
#include "core/meta/sharing/pins.h"
#include "core/meta/tree/scope.h"

#include <string.h>

/* Time for a client that was cut off to echo a new stamp. */
#define PROBATION_NS (5 * DFS_SECONDS)

/* A reservation that is this old and that nobody has open was never delivered, or its ABANDON was lost. */
#define UNUSED_RESERVATION_NS (10 * DFS_SECONDS)

struct meta_intent meta_intent_session_close(struct dfs_m_session_close *body)
{
    (void)body;
    return (struct meta_intent){.appends = META_APPENDS_ALWAYS}; /* it may name the session of another account */
}

struct meta_result meta_on_session_close(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_session_close *body)
{
    struct meta_session *session = meta_sessions_find(meta->sessions, body->session);

    if (session == NULL)
        session = meta_session_heir(meta, request->peer, body->session);
    if (session == NULL)
        return meta_status(DFS_NOT_FOUND, "no such session; it may have ended already");
    /* The command line of the mount's host may have the same account and certificate, but not the same connection. */
    const bool is_holder =
        meta_session_is_own(session, request->peer) && session->peer == meta_peer_name_of(request->peer);

    if (!meta_session_is_own(session, request->peer) && !meta_scope_allows(request->peer, "a", dfs_text_of("")))
        return meta_denied(meta);
    if (!is_holder)
        meta_audit(meta, request->peer, "session ended", session->host, strlen(session->host));
    if (!is_holder && session->first_entry != 0) /* it trusts its write leases for that long after a RENEW */
        meta->clients->leases_end = meta->now + DFS_LEASE_NS + DFS_LEASE_NS / 10;
    /* A holder has dropped its cache. Otherwise the leases must run out. */
    dfs_list_each(at, &meta->clients->leases.by_age)
    {
        struct meta_lease *lease = dfs_container_of(at, struct meta_lease, age);

        if (!is_holder || session->leases == 0)
            break;
        if (lease->session == session->id)
            meta_lease_drop(meta, lease);
    }
    meta_session_end(meta, session, "session_close");
    return meta_status(DFS_OK, NULL);
}

/* The beginning ------------------------------------------------------------------------------------------ */

/* The stalest session that has lapsed or belongs to libdfs makes room. Programs often exit without closing theirs. */
static bool make_room(struct dfs_meta *meta, const struct meta_peer *peer)
{
    struct meta_session *stalest[2] = {NULL, NULL}; /* of all, and of this account */
    uint32_t own = 0;

    for (struct meta_session *session = meta_sessions_after(meta->sessions, 0); session != NULL;
         session = meta_sessions_after(meta->sessions, session->id)) {
        const bool is_same = strcmp(session->user, peer->claims.subject) == 0;

        own += is_same;
        for (unsigned i = 0; i <= is_same && (!session->is_mount || session->has_lapsed); i++) {
            if (stalest[i] == NULL || session->renewed_at < stalest[i]->renewed_at)
                stalest[i] = session;
        }
    }
    const bool is_account_full = own >= META_SESSIONS_ACCOUNT_MAX;

    if (!is_account_full && meta->sessions->all.count < META_SESSIONS_MAX)
        return true;
    if (stalest[is_account_full] != NULL)
        meta_session_end(meta, stalest[is_account_full], "displaced");
    return stalest[is_account_full] != NULL;
}

static void note_heard(const struct dfs_meta *meta, struct meta_session *session)
{
    session->heard_at = meta->fair;
    session->heard_mono = meta->now;
}

static void session_begin(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_session_open *body,
                          uint64_t id)
{
    struct meta_r_session record = {.id = id,
                                    .user = dfs_text_of(peer->claims.subject),
                                    .host = body->host,
                                    .is_mount = body->is_mount,
                                    .wants_heir = body->wants_heir};

    memcpy(record.bearer, peer->link.peer.fingerprint, sizeof record.bearer);
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SESSION, &record);
    meta_change_outcome(meta, &body->operation, 0); /* a delayed copy of the request must not revive it */
    struct meta_session *session = meta_sessions_find(meta->sessions, id);

    if (session != NULL) { /* unless the journal has failed */
        session->renewed_at = meta->fair;
        session->reported_at = meta->now;
        note_heard(meta, session);
        meta_session_trace(meta, META_SESSION_NONE, session, "session_open");
    }
    meta->clients->reported_at = dfs_time_min(meta->clients->reported_at, meta->now);
    meta->clients->due = dfs_time_min(meta->clients->due, meta->now + META_SESSIONS_EXAMINE_NS);
}

/* The client may use versions at once that it has yet to pin, so this cannot wait for their task. */
static void revive(const struct dfs_meta *meta, struct meta_session *session)
{
    meta_session_set_lapsed(session, false);
    meta->clients->reported_at = dfs_time_min(meta->clients->reported_at, session->reported_at);
}

/* This counts as a renewal, so the listed locks last for as long as the mount trusts the reply. */
static struct meta_result open_heir(struct dfs_meta *meta, struct meta_request *request, struct meta_session *heir,
                                    struct dfs_m_session_opened opened)
{
    const enum meta_session_state from = meta_session_state(heir);
    struct dfs_w_inode inherited[DFS_INHERITED_RANGES_MAX];

    opened.session = heir->id;
    opened.inherited = inherited;
    for (const struct meta_hold *hold = meta_holds_of_session(meta->sessions, heir->id, 0);
         hold != NULL && opened.inherited_count < DFS_INHERITED_RANGES_MAX;
         hold = meta_holds_of_session(meta->sessions, heir->id, hold->entry))
        inherited[opened.inherited_count++].entry = hold->entry;
    heir->peer = meta_peer_name_of(request->peer);
    heir->renewed_at = meta->fair;
    heir->is_on_probation = false;
    note_heard(meta, heir);
    revive(meta, heir);
    meta_session_trace(meta, from, heir, "renew");
    return meta_answer(meta, request, &opened);
}

struct meta_intent meta_intent_session_open(struct dfs_m_session_open *body)
{
    return (struct meta_intent){.operation = &body->operation, .appends = META_APPENDS_ALWAYS, .answers_retry = true};
}

struct meta_result meta_on_session_open(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_session_open *body)
{
    /* 53 bits, so that JSON readers keep it exact. */
    const struct dfs_m_session_opened opened = {
        .session = dfs_hash64(0, &body->operation, sizeof body->operation) >> 11 | 1,
        .features = meta->records->features,
        .has_quotas = meta_quota_may_apply(meta, request->peer),
        .writes_behind = meta->config.writes_behind,
        .block_bytes =
            dfs_seal_plain_bytes(meta->config.block_max_bytes)}; /* sealing may be enabled during the session */
    struct meta_session *heir = meta_session_heir(meta, request->peer, body->succeeds);

    if (body->is_mount != 0)
        meta_mounts_note(request->peer);
    if (heir != NULL)
        return open_heir(meta, request, heir, opened);
    if (request->earlier == NULL && meta_sessions_find(meta->sessions, opened.session) == NULL) {
        if (!make_room(meta, request->peer))
            return meta_status(DFS_UNAVAILABLE,
                               "too many sessions (4,096 in total, 1,024 per account); see dfs sessions");
        session_begin(meta, request->peer, body, opened.session);
    }
    const enum dfs_status status = meta_session_find(meta, request->peer, opened.session, &request->session);

    return status == DFS_OK ? meta_answer(meta, request, &opened) : meta_status(status, NULL);
}

/* RENEW -------------------------------------------------------------------------------------------------- */

/* The first RENEW after a long silence can only echo an old stamp, but the client trusts its answer. */
static void begin_probation(const struct dfs_meta *meta, struct meta_session *session)
{
    if (session->is_on_probation || meta_session_silent_ns(meta, session) < DFS_SESSION_TIMEOUT_NS - PROBATION_NS)
        return;
    DFS_MARK(&meta->env, LEADER_SESSION_RESUMED);
    session->is_on_probation = true;
    revive(meta, session);
    session->renewed_at = meta->fair - (DFS_SESSION_TIMEOUT_NS - PROBATION_NS);
}

static void pins_replace(struct dfs_meta *meta, struct meta_session *session, const struct dfs_m_renew *body)
{
    const bool is_recent =
        body->epoch == meta->epoch && body->stamp <= meta->now && meta->now - body->stamp < DFS_SESSION_TIMEOUT_NS;
    const bool had_lapsed = session->has_lapsed;

    meta_session_set_lapsed(session, false);
    meta_pins_clear(meta->sessions, &session->pins);
    session->pins = session->next_pins;
    meta_session_set_lapsed(session, had_lapsed);
    session->next_pins = (struct meta_pin_list){.count = 0};
    session->next_page = 0;
    if (!is_recent) { /* so a client that repeats an old stamp cannot keep the trash from expiring */
        begin_probation(meta, session);
        return;
    }
    session->is_on_probation = false;
    session->echoed = body->stamp;
    if (meta_session_silent_ns(meta, session) > DFS_LEASE_NS * 3 / 2) /* even an idle mount renews once per lease */
        session->returned_at = meta->fair;
    session->renewed_at = meta->fair;
    session->reported_at = dfs_time_max(session->reported_at, body->stamp);
    meta_unreported_prune(session);
    revive(meta, session);
    if (body->stamp > UNUSED_RESERVATION_NS && session->reservations > 0 && meta_may_append(meta))
        meta_reservations_sweep(meta, session, body->stamp - UNUSED_RESERVATION_NS);
}

struct meta_intent meta_intent_renew(struct dfs_m_renew *body)
{
    return (struct meta_intent){
        .session = &body->session, .session_rule = META_SESSION_REQUIRED, .appends = META_APPENDS_IF_ABLE};
}

struct meta_result meta_on_renew(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_renew *body)
{
    struct meta_session *session = request->session;
    const enum meta_session_state from = meta_session_state(session);
    struct dfs_m_renewed renewed = {.epoch = meta->epoch,
                                    .stamp = meta->now,
                                    .features = meta->records->features,
                                    .has_quotas = meta_quota_may_apply(meta, request->peer),
                                    .writes_behind = meta->config.writes_behind};

    note_heard(meta, session);
    if (session->is_mount)
        meta_mounts_note_acls(meta, request->peer, body->has_acls != 0);
    /* It was delayed on an earlier connection, and its list may lack files that have been opened since. */
    if (session->echoed != 0 && (body->epoch != meta->epoch || body->stamp < session->echoed))
        return meta_answer(meta, request, &renewed);
    if (body->page == 0) {
        meta_pins_clear(meta->sessions, &session->next_pins);
        session->next_page = 0;
    }
    if (!meta_pins_take_page(meta, request->peer, session, body, &renewed))
        return meta_status(DFS_TOO_LARGE, "this client has too many open files; close some");
    if (body->is_repeat != 0 && renewed.was_repeated == 0)
        return meta_answer(meta, request, &renewed);
    /* A list whose first pages went to an earlier leader is incomplete, and replaces nothing. */
    if (body->page == session->next_page) {
        session->next_page++;
        if (body->last != 0)
            pins_replace(meta, session, body);
    }
    meta_session_trace(meta, from, session, "renew");
    return meta_answer(meta, request, &renewed);
}
