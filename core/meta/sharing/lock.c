/*
 * LOCK and ABANDON: arbitrates byte-range locks between sessions, and ends reservations. A mount arbitrates between
 * its own processes.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/content/truncation.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/holds.h"
#include "core/meta/server/parked.h"
#include "core/meta/sessions/lock_states.h"
#include "core/meta/sessions/reservations.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/wire/snapshot.h"
#include "core/wire/wal_index.h"

/* A recall is lost with its connection. */
#define RECALL_AGAIN_NS (250 * DFS_MILLISECONDS)

#define TOO_MANY_WORDS "too many locks: a mount can lock at most 16,384 byte ranges, and at most 1,024 per file"

/* Checks the request's place in the order of its mount's requests. Returns OK, or the refusal. */
static struct meta_result take_sequence(const struct dfs_meta *meta, struct meta_session *session, uint64_t sequence,
                                        uint64_t entry)
{
    if (!session->is_mount || entry == 0)
        return meta_status(DFS_BAD_REQUEST, "only a mount can lock a file");
    if (meta->parked->again == NULL && sequence <= session->sequence)
        return meta_status(DFS_SUPERSEDED,
                           "this lock request is outdated: the same mount has already sent a newer one");
    session->sequence = sequence > session->sequence ? sequence : session->sequence;
    return meta_status(DFS_OK, NULL);
}

struct meta_intent meta_intent_abandon(struct dfs_m_abandon *body)
{
    return (struct meta_intent){
        .session = &body->session, .session_rule = META_SESSION_REQUIRED, .appends = META_APPENDS_ALWAYS};
}

struct meta_result meta_on_abandon(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_abandon *body)
{
    const struct meta_result ordered = take_sequence(meta, request->session, body->sequence, body->entry);

    if (ordered.status != DFS_OK)
        return ordered;
    const struct meta_hold *hold = meta_holds_find(meta->sessions, body->session, body->entry);

    if (hold != NULL && hold->reserves)
        meta_reservation_leave(meta, hold);
    return meta_status(DFS_OK, NULL);
}

/* A waiting LOCK has been overtaken by a newer one for the same file, and must not be granted any more. */
static void cancel_waiting(struct dfs_meta *meta, const struct dfs_m_lock *body)
{
    dfs_list_each(at, &meta->parked->all)
    {
        struct meta_parked_request *waiting = dfs_container_of(at, struct meta_parked_request, link);
        const struct dfs_m_lock *older = waiting->body;

        if (waiting->number == DFS_MSG_LOCK && older->session == body->session && older->entry == body->entry)
            waiting->peer = 0;
    }
}

/* Whether the session may hold this many ranges in the file, instead of those that it has there. */
static bool fits(const struct dfs_meta *meta, const struct dfs_m_lock *body, uint32_t count)
{
    const struct meta_hold *hold = meta_holds_find(meta->sessions, body->session, body->entry);
    const uint32_t elsewhere =
        meta_sessions_find(meta->sessions, body->session)->ranges - (hold != NULL ? hold->locks.count : 0);

    return count <= DFS_LOCK_RANGES_FILE_MAX && elsewhere + count <= DFS_LOCK_RANGES_MAX;
}

/* Why the request is refused, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_lock *body,
                               const char **ret_words)
{
    const struct dfs_ranges keep = {.at = body->keep, .count = body->keep_count};
    const struct dfs_ranges wanted = {.at = body->wanted, .count = body->wanted_count};
    const struct meta_hold *hold = meta_holds_find(meta->sessions, body->session, body->entry);
    const struct meta_version *version = meta_namespace_entry(meta->ns, body->entry);

    *ret_words = "invalid lock request: its byte ranges are reversed or overlap, or it refers to locks that this mount "
                 "does not hold";
    if (!dfs_ranges_are_valid(&keep) || !dfs_ranges_are_valid(&wanted) ||
        (keep.count > 0 && (hold == NULL || !dfs_ranges_cover_all(&hold->locks, &keep))))
        return DFS_BAD_REQUEST;
    *ret_words = TOO_MANY_WORDS;
    if (!fits(meta, body, keep.count)) /* unlocking can split ranges */
        return DFS_QUOTA_EXCEEDED;
    *ret_words = NULL;
    if (wanted.count == 0 || dfs_entry_is_past(body->entry)) /* such a lock cannot delay a writer */
        return DFS_OK;
    if (version == NULL)
        return DFS_NOT_FOUND;
    return meta_claims_cover(meta, peer, 'r', version) || meta_claims_cover(meta, peer, 'w', version) ? DFS_OK
                                                                                                      : DFS_DENIED;
}

static void locks_assign(struct dfs_meta *meta, const struct dfs_m_lock *body, const struct dfs_ranges *locks)
{
    struct meta_hold *hold = meta_holds_find(meta->sessions, body->session, body->entry);
    const struct dfs_ranges before = hold != NULL ? hold->locks : (struct dfs_ranges){.count = 0};
    const struct meta_r_hold record = {.session = body->session,
                                       .entry = body->entry,
                                       .reserves = hold != NULL && hold->reserves,
                                       .locks = locks->at,
                                       .locks_count = locks->count};
    const enum meta_grant_state from = meta_grant_state(hold);
    const bool shrinks = !dfs_ranges_cover_all(locks, &before);
    const bool grows = !dfs_ranges_cover_all(&before, locks);

    if (shrinks || grows) {
        meta_append_group(meta);
        meta_append(meta, META_RECORD_HOLD, &record);
        hold = meta_holds_find(meta->sessions, body->session, body->entry);
    }
    if (shrinks || (hold != NULL && hold->is_exact != (body->is_exact != 0)))
        meta_parked_wake(meta);
    if (hold != NULL)
        hold->is_exact = body->is_exact != 0;
    if (hold != NULL && from == META_GRANT_NONE) /* an earlier recall was for other locks */
        hold->recalled_at = 0;
    meta_grant_trace(meta, from, hold, "lock");
}

static bool is_wal_lock(const struct dfs_meta *meta, const struct dfs_m_lock *body)
{
    if (!dfs_is_wal_range(body->wanted) || dfs_entry_is_past(body->entry))
        return false;
    const struct meta_version *version = meta_namespace_entry(meta->ns, body->entry);

    DFS_ASSERT(version != NULL); /* or the request was refused */
    if (version->path == 0)
        return false;
    const struct meta_path *name = meta_version_path(meta->ns, version);

    return dfs_is_wal_index((struct dfs_text){name->text, name->text_bytes});
}

/* Finds a range of another session that excludes `wanted`, preferring one that is known to be in use. Recalls those
 * that may only be cached, and ends lapsed sessions. */
static void find_conflict(struct dfs_meta *meta, const struct dfs_m_lock *body, struct dfs_m_locked *locked)
{
    const bool is_wal = is_wal_lock(meta, body);
    const struct dfs_w_range wanted = is_wal ? DFS_WAL_LOCKS : *body->wanted;
    struct meta_hold *hold;

    for (uint64_t holder = 0; (hold = meta_holds_of_entry(meta->sessions, body->entry, holder)) != NULL;) {
        struct meta_session *session = meta_sessions_find(meta->sessions, hold->session);
        const struct dfs_w_range *conflict = dfs_ranges_conflict(&hold->locks, &wanted);

        holder = hold->session;
        if (holder == body->session || conflict == NULL)
            continue;
        if (session->has_lapsed) {
            meta_session_give_way(meta, session, body->entry, "wanted");
            continue;
        }
        const enum meta_grant_state from = meta_grant_state(hold);

        /* If SQLite found a shared lock, it would trust the index, whose host may die before the next call. */
        if (locked->is_certain == 0)
            locked->conflicts[0] = is_wal ? wanted : *conflict;
        locked->conflicts_count = 1;
        locked->is_certain = locked->is_certain != 0 || hold->is_exact;
        if (!hold->is_exact && (hold->recalled_at == 0 || meta->now - hold->recalled_at >= RECALL_AGAIN_NS)) {
            hold->recalled_at = meta->now;
            meta_session_recall(meta, session, body->entry, 0);
        }
        meta_grant_trace(meta, from, hold, "wanted");
    }
}

/* false: the session would have too many ranges. */
static bool grant(struct dfs_meta *meta, const struct dfs_m_lock *body)
{
    struct dfs_ranges locks = {.count = 0};

    dfs_ranges_assign(&locks, &(struct dfs_ranges){.at = body->keep, .count = body->keep_count});
    dfs_ranges_raise(&locks, body->wanted);
    const bool is_granted = fits(meta, body, locks.count);

    if (is_granted)
        locks_assign(meta, body, &locks);
    dfs_ranges_clear(&locks);
    return is_granted;
}

/* The holder of an exclusive lock must see an earlier truncation, which would otherwise erase what it writes.
 * false: the request was answered or parked. */
static bool commit_truncation(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_lock *body)
{
    const struct meta_version *inode = meta_namespace_entry(meta->ns, body->entry);
    char buffer[DFS_PATH_BYTES_MAX];
    struct meta_intent intent = request->intent;

    if (body->wanted->type != DFS_LOCK_EXCLUSIVE || dfs_entry_is_past(body->entry))
        return true;
    meta_truncation_retire_superseded(meta, body->session, inode);
    if (inode->size_bytes == 0 || !meta_truncation_is_pending(meta, body->session, inode))
        return true;
    const struct meta_path *name = meta_claims_name(meta, request->peer, "w", inode);

    if (name == NULL) /* so it has nothing to lose */
        return true;
    struct dfs_text path = meta_path_text_in(meta, name, buffer);

    intent.target = (struct meta_target){.path = &path, .modes = "w", .changes = true};
    intent.session = NULL; /* the locker does not expect this change, so its own lease is recalled too */
    if (!meta_admit_again(meta, request, &intent))
        return false;
    meta_truncation_commit(meta, request, body->session, path);
    request->intent.target = (struct meta_target){.path = NULL};
    return true;
}

struct meta_intent meta_intent_lock(struct dfs_m_lock *body)
{
    return (struct meta_intent){
        .session = &body->session, .session_rule = META_SESSION_REQUIRED, .appends = META_APPENDS_ALWAYS};
}

struct meta_result meta_on_lock(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_lock *body)
{
    const struct meta_result ordered = take_sequence(meta, request->session, body->sequence, body->entry);
    const struct meta_parked_request *again = meta->parked->again;
    const dfs_time_ns first_at = body->ticket != 0 && body->ticket < meta->now ? body->ticket : meta->now;
    struct dfs_w_range conflict;
    struct dfs_m_locked locked = {.conflicts = &conflict, .ticket = again != NULL ? again->ticket : first_at};
    const char *words;

    if (ordered.status != DFS_OK)
        return ordered;
    if (again == NULL)
        cancel_waiting(meta, body);
    const enum dfs_status status = refusal(meta, request->peer, body, &words);

    if (status != DFS_OK)
        return meta_status(status, words);
    locks_assign(meta, body, &(struct dfs_ranges){.at = body->keep, .count = body->keep_count});
    if (body->wanted_count > 0)
        find_conflict(meta, body, &locked);
    if (locked.conflicts_count > 0 && (body->waits != 0 || locked.is_certain == 0) &&
        meta_park(meta, request->peer, request->id, meta->now + RECALL_AGAIN_NS, locked.ticket))
        return META_ANSWERED;
    const bool acquires = locked.conflicts_count == 0 && body->wanted_count > 0 && body->is_test == 0;

    if (acquires && !commit_truncation(meta, request, body))
        return META_ANSWERED;
    if (acquires && !grant(meta, body))
        return meta_status(DFS_QUOTA_EXCEEDED, TOO_MANY_WORDS);
    return meta_answer(meta, request, &locked);
}
