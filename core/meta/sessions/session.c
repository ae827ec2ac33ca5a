#include "core/meta/sessions/session.h"

#include "core/base/mem.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"
#include "core/meta/sessions/lock_states.h"
#include "core/meta/sessions/reservations.h"
#include "core/meta/sessions/session_states.h"

#include <string.h>

/* A lapsed session keeps its locks, reservations and pins for this long if nobody else wants them. */
#define LAPSED_NS (24 * 3600 * DFS_SECONDS)

/* A session that wants an heir keeps its locks for this long. They cost no space, and give way at once. */
#define LOCKS_KEPT_NS (30 * LAPSED_NS)

/* An heir has the next odd ID. IDs are random otherwise, so a session this close is a descendant. */
#define HEIR_STEP 2
#define HEIRS_SPAN (UINT64_C(1) << 20)

void meta_clients_init(struct dfs_meta *meta)
{
    meta->clients = dfs_alloc_zero(sizeof *meta->clients);
    meta_leases_init(&meta->clients->leases);
}

void meta_clients_close(struct dfs_meta *meta)
{
    meta_leases_close(&meta->clients->leases);
    dfs_free(meta->clients->without_acls.at);
    dfs_free(meta->clients);
    meta->clients = NULL;
}

static void trace_inherited(const struct dfs_meta *meta, const struct meta_session *session)
{
    const struct meta_hold *hold =
        session->locked_files > 0 ? meta_holds_of_session(meta->sessions, session->id, 0) : NULL;

    meta_session_trace(meta, META_SESSION_JOURNALED, session, "failover");
    for (; hold != NULL; hold = meta_holds_of_session(meta->sessions, session->id, hold->entry)) {
        if (hold->locks.count > 0)
            meta_grant_trace(meta, META_GRANT_JOURNALED, hold, "failover");
    }
}

/* The reply to a CREATE may have been lost, and the mount cannot pin the file before it has repeated the request. */
static void renew_reservations(const struct dfs_meta *meta, const struct meta_session *session)
{
    struct meta_hold *hold = session->reservations > 0 ? meta_holds_of_session(meta->sessions, session->id, 0) : NULL;

    for (; hold != NULL; hold = meta_holds_of_session(meta->sessions, session->id, hold->entry))
        hold->reserved_at = meta->now;
}

static void clients_start(struct dfs_meta *meta)
{
    meta->clients->begun_at = meta->fair;
    meta->clients->begun_wall = meta->wall;
    meta->clients->serial_before = meta->ns->sequence;
    for (struct meta_session *session = meta_sessions_after(meta->sessions, 0); session != NULL;) {
        const uint64_t id = session->id;

        trace_inherited(meta, session);
        renew_reservations(meta, session);
        if (session->is_mount)
            meta->clients->leases_end = meta->now + DFS_LEASE_NS + DFS_LEASE_NS / 10;
        if (meta->restored) /* its locks and open files belong to a state that is gone */
            meta_session_end(meta, session, "restored");
        session = meta_sessions_after(meta->sessions, id);
    }
    meta_reservations_scan(meta); /* the previous leader may have stopped while it ended a session */
}

/* Finding ------------------------------------------------------------------------------------------------ */

bool meta_session_is_own(const struct meta_session *session, const struct meta_peer *peer)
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
    if (!meta_session_is_own(session, peer)) {
        meta->counters.denied++;
        return DFS_DENIED;
    }
    session->peer = meta_peer_name_of(peer);
    *ret_session = session;
    return DFS_OK;
}

static void send_recall(struct dfs_meta *meta, const struct meta_session *session, struct dfs_m_recall recall)
{
    struct meta_peer *peer = meta_peer_find(meta, session->peer);

    /* In order with the replies, so that it follows the one which granted what it recalls. */
    if (peer != NULL && peer->phase != META_PEER_CLOSED)
        meta_reply(meta, peer, 0, DFS_MSG_RECALL, &recall);
}

void meta_session_recall(struct dfs_meta *meta, const struct meta_session *session, uint64_t entry, uint64_t lease)
{
    send_recall(meta, session, (struct dfs_m_recall){.session = session->id, .entry = entry, .lease = lease});
}

void meta_session_recall_name(struct dfs_meta *meta, const struct meta_session *session, const struct meta_lease *lease,
                              const struct meta_exclusion *exclusion)
{
    send_recall(meta, session,
                (struct dfs_m_recall){.session = session->id,
                                      .entry = lease->folder,
                                      .lease = lease->id,
                                      .serial = exclusion->serial,
                                      .name = {exclusion->name, (uint32_t)exclusion->name_bytes}});
}

void meta_session_recall_writes(struct dfs_meta *meta, const struct meta_session *session,
                                const struct meta_writer *writer)
{
    const struct dfs_m_recall recall = {
        .session = session->id, .entry = writer->entry, .lease = DFS_WRITER_LEASE_ID, .serial = writer->recalled_at};

    send_recall(meta, session, recall);
}

/* The end ------------------------------------------------------------------------------------------------ */

void meta_session_end(struct dfs_meta *meta, struct meta_session *session, const char *event)
{
    const struct meta_r_session record = {.id = session->id, .ended = 1};
    uint64_t *entries = dfs_alloc_zero_array((size_t)session->reservations + 1, sizeof *entries);
    uint32_t count = 0;

    meta_session_trace(meta, meta_session_state(session), NULL, event);
    for (const struct meta_hold *hold = meta_holds_of_session(meta->sessions, record.id, 0); hold != NULL;
         hold = meta_holds_of_session(meta->sessions, record.id, hold->entry)) {
        if (hold->reserves)
            entries[count++] = hold->entry;
        if (hold->locks.count > 0)
            meta_grant_trace(meta, meta_grant_state(hold), NULL, "session_over");
    }
    /* The end comes first, so that a crash cannot leave the session alive without its reservations. */
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SESSION, &record);
    meta_reservations_settle(meta, entries, count);
    dfs_free(entries);
    meta->clients->due = meta->now;
    meta_parked_wake(meta);
}

static bool is_inheritable(const struct meta_hold *hold, uint64_t wanted_entry)
{
    return hold->entry != wanted_entry && !hold->reserves && hold->locks.count > 0;
}

static void append_heir(struct dfs_meta *meta, const struct meta_session *lapsed, const struct meta_r_hold *holds,
                        uint32_t count)
{
    struct meta_r_session record = meta_session_record(lapsed);

    record.id += HEIR_STEP;
    record.first_entry = 0;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SESSION, &record);
    struct meta_session *heir = meta_sessions_find(meta->sessions, record.id);

    if (heir == NULL) /* the journal has failed */
        return;
    heir->renewed_at = lapsed->renewed_at;
    heir->reported_at = meta->now;
    meta_session_set_lapsed(heir, true);
    meta_session_trace(meta, META_SESSION_NONE, heir, "session_over");
    for (uint32_t i = 0; i < count; i++) {
        meta_append_group(meta);
        meta_append(meta, META_RECORD_HOLD, &holds[i]);
        meta_grant_trace(meta, META_GRANT_NONE, meta_holds_find(meta->sessions, record.id, holds[i].entry), "lock");
    }
}

/* The end is journaled first. After a crash in between, the heir lacks locks, which its mount takes as lost. */
void meta_session_give_way(struct dfs_meta *meta, struct meta_session *session, uint64_t entry, const char *event)
{
    const struct meta_session lapsed = *session;

    DFS_ASSERT(session->has_lapsed);
    if (!lapsed.wants_heir || lapsed.ranges > DFS_INHERITED_RANGES_MAX ||
        meta_sessions_find(meta->sessions, lapsed.id + HEIR_STEP) != NULL) {
        meta_session_end(meta, session, event);
        return;
    }
    struct meta_r_hold *holds = dfs_alloc_zero_array((size_t)lapsed.locked_files + 1, sizeof *holds);
    struct dfs_w_range *ranges = dfs_alloc_zero_array((size_t)lapsed.ranges + 1, sizeof *ranges);
    struct dfs_w_range *next = ranges;
    uint32_t count = 0;

    for (const struct meta_hold *hold = meta_holds_of_session(meta->sessions, lapsed.id, 0); hold != NULL;
         hold = meta_holds_of_session(meta->sessions, lapsed.id, hold->entry)) {
        if (!is_inheritable(hold, entry))
            continue;
        holds[count] = meta_hold_record(hold);
        holds[count].session += HEIR_STEP;
        holds[count++].locks = memcpy(next, hold->locks.at, hold->locks.count * sizeof *next);
        next += hold->locks.count;
    }
    meta_session_end(meta, session, event);
    if (count > 0)
        append_heir(meta, &lapsed, holds, count);
    dfs_free(ranges);
    dfs_free(holds);
}

struct meta_session *meta_session_heir(const struct dfs_meta *meta, const struct meta_peer *peer, uint64_t id)
{
    struct meta_session *next = id != 0 ? meta_sessions_after(meta->sessions, id) : NULL;
    const bool descends = next != NULL && next->wants_heir && next->id - id <= HEIRS_SPAN;

    return descends && meta_session_is_own(next, peer) ? next : NULL;
}

bool meta_may_append(struct dfs_meta *meta)
{
    return meta_no_changes_now(meta) == NULL && !meta_journal_is_full(meta->journal);
}

dfs_duration_ns meta_session_silent_ns(const struct dfs_meta *meta, const struct meta_session *session)
{
    return meta->fair - dfs_time_max(session->renewed_at, meta->clients->begun_at);
}

const struct meta_session *meta_session_delaying(const struct dfs_meta *meta, dfs_time_ns due)
{
    if (due > meta->now)
        return NULL;
    for (const struct meta_session *at = meta_sessions_after(meta->sessions, 0); at != NULL;
         at = meta_sessions_after(meta->sessions, at->id)) {
        if (!at->has_lapsed && at->reported_at <= due && meta_session_silent_ns(meta, at) > 2 * DFS_LEASE_NS)
            return at;
    }
    return NULL;
}

void meta_session_note_version(const struct dfs_meta *meta, struct meta_session *session,
                               const struct meta_version *version)
{
    if (session != NULL && session->is_mount && version != NULL && version->trash != 0)
        meta_unreported_add(session, (struct meta_unreported){version->file.id, version->entry, meta->now});
}

/* A mount may only be paused. A silent program that uses libdfs has usually exited without closing its session. */
static void lapse(struct dfs_meta *meta, struct meta_session *session)
{
    const enum meta_session_state from = meta_session_state(session);

    meta_unreported_pin(meta->sessions, session);
    if (!session->is_mount)
        meta_pins_clear(meta->sessions, &session->pins);
    meta_pins_clear(meta->sessions, &session->next_pins);
    session->next_page = 0;
    meta_session_set_lapsed(session, true);
    meta_session_trace(meta, from, session, "timeout");
    meta_parked_wake(meta);
}

static void time_out(struct dfs_meta *meta, struct meta_session *session)
{
    const dfs_duration_ns silent_ns = meta_session_silent_ns(meta, session);

    if (silent_ns < DFS_SESSION_TIMEOUT_NS)
        return;
    if (!session->has_lapsed)
        lapse(meta, session);
    const bool keeps_files = session->reservations > 0 || session->pins.count > 0;
    const bool keeps_locks = session->locked_files > 0 && silent_ns < (session->wants_heir ? LOCKS_KEPT_NS : LAPSED_NS);

    if ((keeps_files ? silent_ns < LAPSED_NS : keeps_locks) || !meta_may_append(meta))
        return;
    if (keeps_locks)
        meta_session_give_way(meta, session, 0, "timeout");
    else
        meta_session_end(meta, session, "timeout");
}

static dfs_time_ns sessions_step(struct dfs_meta *meta)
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
    clients->due = meta->sessions->all.count == 0 ? DFS_NEVER : meta->now + META_SESSIONS_EXAMINE_NS;
    return clients->due;
}

const struct meta_task meta_sessions_task = {.start = clients_start, .step = sessions_step};
