#include "core/files/locks/locks.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/derived.h"
#include "core/env/marks.h"
#include "core/files/state/barrier.h"
#include "core/files/locks/database.h"
#include "core/files/locks/owners.h"
#include "core/files/dirty/pages.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/writeback.h"
#include "core/wire/wal_index.h"

#define WAITS_MAX 1024

/* Waits at the server take up the connection's window of requests. Further ones poll. */
#define PARKED_MAX 8
#define POLL_NS (100 * DFS_MILLISECONDS)

/* A range that another host may only be caching counts as locked if that host does not answer within this time. */
#define RECALL_WAIT_NS (2 * DFS_SECONDS)

/* As in Linux. */
#define DEADLOCK_DEPTH 10

enum {
    LOCK_NEW,
    LOCK_COMMITTING,
    LOCK_ADMITTING,
    LOCK_QUEUED,
    LOCK_ASKING,
    LOCK_REFRESHING,
    LOCK_SETTLING,
    LOCK_ENDED,
    LOCK_STATE_COUNT
};

static const char *const state_names[LOCK_STATE_COUNT] = {"NEW",    "COMMITTING", "ADMITTING", "QUEUED",
                                                          "ASKING", "REFRESHING", "SETTLING",  "ENDED"};

#define TO(state) (1u << LOCK_##state)
static const uint32_t state_edges[LOCK_STATE_COUNT] = {
    [LOCK_NEW] = TO(COMMITTING) | TO(ADMITTING) | TO(ENDED),
    [LOCK_COMMITTING] = TO(ADMITTING) | TO(SETTLING),
    [LOCK_ADMITTING] = TO(QUEUED) | TO(ENDED),
    [LOCK_QUEUED] = TO(ADMITTING) | TO(ASKING) | TO(REFRESHING) | TO(ENDED),
    [LOCK_ASKING] = TO(ADMITTING) | TO(QUEUED) | TO(REFRESHING) | TO(ENDED),
    [LOCK_REFRESHING] = TO(SETTLING) | TO(ENDED),
    [LOCK_SETTLING] = TO(ENDED),
};
static const struct dfs_path paths[] = {
    {LOCK_NEW, "command", TO(COMMITTING) | TO(ADMITTING)},
    {LOCK_NEW, "OK", TO(ENDED)},
    {LOCK_COMMITTING, "ready", TO(ADMITTING) | TO(SETTLING)},
    {LOCK_COMMITTING, "error", TO(SETTLING)},
    {LOCK_ADMITTING, "ready", TO(QUEUED)},
    {LOCK_ADMITTING, "deadlock ABORTED QUOTA_EXCEEDED error", TO(ENDED)},
    {LOCK_QUEUED, "turn", TO(ASKING)},
    {LOCK_QUEUED, "cached", TO(REFRESHING)},
    {LOCK_QUEUED, "session_over", TO(ADMITTING)},
    {LOCK_QUEUED, "OK conflict ABORTED QUOTA_EXCEEDED", TO(ENDED)},
    {LOCK_ASKING, "locked", TO(REFRESHING)},
    {LOCK_ASKING, "conflict withdrawn SESSION_ENDED", TO(QUEUED)},
    {LOCK_ASKING, "session_over", TO(ADMITTING)},
    {LOCK_ASKING, "OK conflict ABORTED QUOTA_EXCEEDED error", TO(ENDED)},
    {LOCK_REFRESHING, "ready", TO(SETTLING)},
    {LOCK_REFRESHING, "error", TO(ENDED)},
    {LOCK_SETTLING, "OK error", TO(ENDED)},
};
#undef TO
const struct dfs_gate dfs_files_lock_gate = {
    "lock", state_names, state_edges, LOCK_STATE_COUNT, "a lock request in a mount", DFS_GATE_PATHS(paths)};

static void trace_state(struct files_lock_request *request, const char *event);

static struct files_lock_request *request_of(struct files_request *base)
{
    return dfs_container_of(base, struct files_lock_request, base);
}

/* Owners ----------------------------------------------------------------------------------------------------------- */

static struct files_owner *owner_find(const struct files_locks *locks, uint64_t id, uint8_t lock_class)
{
    for (struct dfs_list *at = locks->owners.next; at != &locks->owners; at = at->next) {
        struct files_owner *owner = dfs_container_of(at, struct files_owner, link);

        if (owner->id == id && owner->lock_class == lock_class)
            return owner;
    }
    return NULL;
}

struct files_fence dfs_files_fence_of(const struct dfs_files *files, uint64_t entry, uint32_t uid, bool is_exclusive)
{
    /* Root often takes a lock on behalf of a service that runs as another user. */
    return (struct files_fence){entry, uid, .is_total = is_exclusive && (!files->config.is_posix || uid == 0)};
}

static struct files_fence fence_of(const struct files_locks *locks, const struct files_owner *owner)
{
    bool is_exclusive = false;

    for (uint32_t i = 0; i < owner->ranges.count; i++)
        is_exclusive |= owner->ranges.at[i].type == DFS_LOCK_EXCLUSIVE;
    return dfs_files_fence_of(locks->files, locks->entry, owner->uid, is_exclusive);
}

/* Until the next renewal, it is not known whether the owner's ranges were still valid when it gave them up. */
static void note_unlock(const struct files_locks *locks, const struct files_owner *owner)
{
    struct files_session *session = &locks->files->session;
    struct files_fence fence = fence_of(locks, owner);

    if (session->unlocked_at == 0)
        session->unlocked.count = 0;
    session->unlocked_at = locks->files->clock.now;
    fence.entry = 0;
    dfs_files_fences_add(&session->unlocked, fence);
}

void dfs_files_locks_fences(const struct dfs_files *files, uint64_t entry, bool is_open, struct files_fences *fences)
{
    const struct files_locks *locks = dfs_map_find(&files->locks, &entry);

    if (locks == NULL)
        return;
    for (const struct dfs_list *at = locks->owners.next; at != &locks->owners; at = at->next) {
        const struct files_owner *owner = dfs_container_of_const(at, struct files_owner, link);
        struct files_fence fence = fence_of(locks, owner);

        /* Only open descriptors show which processes rely on the lock. */
        fence.pid = is_open && files->config.is_posix ? owner->pid : 0;
        dfs_files_fences_add(fences, fence);
    }
}

void dfs_files_locks_inherit(struct dfs_files *files, uint64_t entry)
{
    dfs_files_locks_of(files, entry)->is_inherited = true;
}

bool dfs_files_locks_are_inherited(const struct dfs_files *files, uint64_t entry)
{
    const struct files_locks *locks = dfs_map_find(&files->locks, &entry);

    return locks != NULL && locks->is_inherited;
}

bool dfs_files_locks_lost_unlock(const struct dfs_files *files)
{
    dfs_list_each(at, &files->locks_all)
    {
        const struct files_locks *locks = dfs_container_of(at, struct files_locks, link);

        if (!locks->is_inherited && locks->release_at >= files->session.alive_at + FILES_KEEP_UNUSED_NS)
            return true;
    }
    return false;
}

static void owner_free(struct files_locks *locks, struct files_owner *owner)
{
    owner->node->lockers--;
    dfs_files_node_leave(&locks->files->nodes, owner->node);
    dfs_ranges_clear(&owner->ranges);
    dfs_list_remove(&owner->link);
    dfs_free(owner);
}

static struct files_owner *owner_of(struct files_lock_request *request)
{
    struct files_locks *locks = request->locks;
    struct files_owner *owner = owner_find(locks, request->wanted.owner, request->wanted.range.lock_class);

    if (owner == NULL) {
        owner = dfs_alloc_zero(sizeof *owner);
        owner->id = request->wanted.owner;
        owner->lock_class = request->wanted.range.lock_class;
        owner->node = dfs_files_node_use(request->base.node);
        owner->node->lockers++;
        dfs_list_push(&locks->owners, &owner->link);
    }
    return owner;
}

/* Call this after an owner's ranges have changed. */
static void owners_changed(struct files_locks *locks)
{
    dfs_ranges_clear(&locks->used);
    dfs_list_each(at, &locks->owners)
    {
        struct files_owner *owner = dfs_container_of(at, struct files_owner, link);

        if (locks->used.count == 0)
            dfs_ranges_assign(&locks->used, &owner->ranges);
        else
            for (uint32_t i = 0; i < owner->ranges.count; i++)
                dfs_ranges_raise(&locks->used, &owner->ranges.at[i]);
        if (owner->ranges.count == 0)
            owner_free(locks, owner);
    }
    locks->release_at = locks->files->clock.now + FILES_KEEP_UNUSED_NS;
    locks->is_flushed = false;
    dfs_files_locks_due(locks);
}

/* Another owner on this host who excludes the request, or NULL. */
static const struct files_owner *blocker_of(const struct files_lock_request *request,
                                            const struct dfs_w_range **ret_range)
{
    const struct dfs_list *owners = &request->locks->owners;

    for (const struct dfs_list *at = owners->next; at != owners; at = at->next) {
        const struct files_owner *owner = dfs_container_of_const(at, struct files_owner, link);

        *ret_range = dfs_ranges_conflict(&owner->ranges, &request->wanted.range);
        if (*ret_range != NULL && owner->id != request->wanted.owner)
            return owner;
    }
    return NULL;
}

static bool can_deadlock(const struct dfs_files_lock *wanted)
{
    return wanted->waits && wanted->range.lock_class == DFS_LOCK_POSIX && !wanted->is_ofd;
}

/* The POSIX lock that this owner is waiting for, or NULL. */
static const struct files_lock_request *wait_of(const struct dfs_files *files, uint64_t owner)
{
    for (const struct dfs_list *file = files->locks_all.next; file != &files->locks_all; file = file->next) {
        const struct dfs_list *queue = &dfs_container_of_const(file, struct files_locks, link)->queue;

        for (const struct dfs_list *at = queue->next; at != queue; at = at->next) {
            const struct files_lock_request *waiting =
                dfs_container_of_const(at, struct files_lock_request, base.waits);

            if (waiting->wanted.owner == owner && can_deadlock(&waiting->wanted))
                return waiting;
        }
    }
    return NULL;
}

static bool would_deadlock(const struct files_lock_request *request)
{
    const struct files_lock_request *waiting = request;
    const struct dfs_w_range *range;

    if (!can_deadlock(&request->wanted))
        return false;
    for (unsigned depth = 0; depth < DEADLOCK_DEPTH && waiting != NULL; depth++) {
        const struct files_owner *blocker = blocker_of(waiting, &range);

        if (blocker == NULL || blocker->id == request->wanted.owner)
            return blocker != NULL;
        waiting = wait_of(request->base.files, blocker->id);
    }
    return false;
}

/* The end of a request --------------------------------------------------------------------------------------------- */

static void dequeue(struct files_lock_request *request)
{
    if (request->base.cancel == NULL)
        return;
    if (request->locks->asking == request)
        dfs_files_grants_cancel(request->locks);
    request->base.cancel = NULL;
    request->base.files->lock_waits--;
    dfs_list_remove(&request->base.waits);
}

static const char *outcome_of(const struct files_lock_request *request, const struct dfs_files_result *result)
{
    const enum dfs_status status = result->status;

    if (status == DFS_LOCKED || result->lock.type != DFS_LOCK_NONE)
        return "conflict";
    if (status == DFS_OK)
        return "OK";
    if (request->traced == LOCK_REFRESHING || request->traced == LOCK_SETTLING)
        return "error";
    if (status == DFS_REFUSED && request->traced == LOCK_ADMITTING && would_deadlock(request))
        return "deadlock";
    return status == DFS_ABORTED || status == DFS_QUOTA_EXCEEDED ? dfs_status_name(status) : "error";
}

static void end(struct files_lock_request *request, struct dfs_files_result *result)
{
    struct files_request *caller = request->caller;

    dfs_derived_step(&request->base.files->env, &dfs_files_lock_gate, request->traced, LOCK_ENDED,
                     outcome_of(request, result));
    dequeue(request);
    request->locks->uses--;
    dfs_files_locks_due(request->locks);
    dfs_ranges_clear(&request->before);
    dfs_files_end(&request->base, result);
    if (caller != NULL)
        caller->go(caller, result->status, result->words);
}

static void end_status(struct files_request *base, enum dfs_status status, const char *words)
{
    end(request_of(base), &(struct dfs_files_result){.status = status, .words = words});
}

/* The answer to TEST_LOCK, or a refusal. `range` NULL: nothing conflicts. */
static void end_conflict(struct files_lock_request *request, const struct dfs_w_range *range, uint32_t pid)
{
    struct dfs_files_result result = {.status = request->base.code == DFS_FILES_TEST_LOCK ? DFS_OK : DFS_LOCKED,
                                      .pid = pid};

    if (range != NULL)
        result.lock = *range;
    end(request, &result);
}

static void settled(struct files_request *base, enum dfs_status status, const char *words)
{
    (void)status, (void)words;
    end_status(base, request_of(base)->status, base->text);
}

/* If other hosts are waiting, the call must not return until they can acquire the released ranges. */
static void settle(struct files_request *base, enum dfs_status status, const char *words)
{
    struct files_locks *locks = request_of(base)->locks;

    (void)status, (void)words;
    base->go = settled;
    trace_state(request_of(base), request_of(base)->status == DFS_OK ? "ready" : "error");
    dfs_list_push(&locks->settling, &base->waits);
    dfs_files_locks_due(locks);
}

/* Acquiring -------------------------------------------------------------------------------------------------------- */

static void refreshed(struct files_request *base, enum dfs_status status, const char *words)
{
    struct files_lock_request *request = request_of(base);
    struct files_owner *owner = owner_find(request->locks, request->wanted.owner, request->wanted.range.lock_class);

    base->node->lockers--;
    if (status == DFS_OK && base->node->is_frozen) {
        status = DFS_PRECONDITION_FAILED;
        words = "another host has changed the file; open it again, or mount without --kernel-batching";
    }
    if (status == DFS_OK) {
        dfs_files_reunite(base->files, base->node);
        base->go = settle;
        if (dfs_files_pages_are_valid(base))
            settle(base, DFS_OK, NULL);
        return;
    }
    if (owner != NULL)
        note_unlock(request->locks, owner);
    if (owner != NULL && dfs_ranges_cover_all(&request->locks->granted, &request->before))
        dfs_ranges_assign(&owner->ranges, &request->before);
    else if (owner != NULL)
        dfs_ranges_set(&owner->ranges, &(struct dfs_w_range){request->wanted.range.lock_class, DFS_LOCK_NONE,
                                                             request->wanted.range.first, request->wanted.range.last});
    owners_changed(request->locks);
    end_status(base, status == DFS_NOT_FOUND ? DFS_PRECONDITION_FAILED : status, words);
}

static void refresh_database(struct files_request *base, enum dfs_status status, const char *words)
{
    base->go = refreshed;
    if (status == DFS_OK && request_of(base)->enters_database)
        dfs_files_database_refresh(base);
    else
        refreshed(base, status, words);
}

/* The lock's holder must see what this host has written through the node's twins. */
static void commit_twins(struct files_request *base, enum dfs_status status, const char *words)
{
    const struct files_node *node = base->node;

    for (const struct files_node *other = dfs_files_node_sibling(node); other != node && status == DFS_OK;
         other = dfs_files_node_sibling(other)) {
        if (!other->is_frozen && !node->is_frozen && dfs_files_has_changes(other) &&
            other->dirty->committed < request_of(base)->commit_to) {
            DFS_MARK(&base->files->adapter.env, MOUNT_LOCK_COMMITS_TWIN);
            dfs_files_commit(other->dirty, base, other->dirty->change, false);
            return;
        }
    }
    base->go = refresh_database;
    if (status == DFS_OK)
        dfs_files_refresh(base, FILES_REFRESH_CONTENT);
    else
        refreshed(base, status, words);
}

static void grant(struct files_lock_request *request)
{
    struct files_locks *locks = request->locks;
    struct files_node *node = request->base.node;
    struct files_owner *owner = owner_of(request);

    if (owner->ranges.count >= DFS_LOCK_RANGES_FILE_MAX) {
        end_status(&request->base, DFS_QUOTA_EXCEEDED, "too many locks: a file can have at most 1,024 locked ranges");
        return;
    }
    dequeue(request);
    owner->pid = request->wanted.pid;
    owner->uid = request->base.uid;
    owner->handle = request->wanted.handle;
    if (owner->ranges.count > 0 && request->wanted.range.type == DFS_LOCK_SHARED) /* it may be a downgrade */
        note_unlock(locks, owner);
    request->enters_database = dfs_is_wal_range(&request->wanted.range) && dfs_files_is_wal_index(node) &&
                               dfs_ranges_conflict(&locks->used, &DFS_WAL_LOCKS) == NULL;
    dfs_ranges_assign(&request->before, &owner->ranges);
    dfs_ranges_set(&owner->ranges, &request->wanted.range);
    owners_changed(locks);
    (void)dfs_files_node_use(node);
    dfs_files_node_leave(&locks->files->nodes, locks->node);
    locks->node = node;
    if (!locks->files->config.has_writeback_cache)
        node->is_frozen = false; /* a lock is on the file, so the handle follows it from now on */
    node->lockers++; /* until it is refreshed: the owner may count for a sibling, through which it locked first */
    request->commit_to = locks->files->change_last;
    request->base.go = commit_twins;
    trace_state(request, request->traced == LOCK_ASKING ? "locked" : "cached");
    commit_twins(&request->base, DFS_OK, NULL);
}

static void answered(struct files_lock_request *request, enum dfs_status status, const char *words,
                     const struct dfs_m_locked *locked)
{
    const dfs_time_ns now = request->base.files->clock.now;
    const struct dfs_w_range *range;

    if (dfs_files_session_repeats(&request->base, status)) {
        trace_state(request, "SESSION_ENDED");
        return; /* it stays in the queue, whose requests ask again in the next session */
    }
    if (locked == NULL) {
        end_status(&request->base, status == DFS_NOT_FOUND ? DFS_PRECONDITION_FAILED : status, words);
    } else if (locked->conflicts_count == 0 && request->base.code == DFS_FILES_TEST_LOCK) {
        end_conflict(request, NULL, 0);
    } else if (locked->conflicts_count == 0) {
        if (blocker_of(request, &range) == NULL) /* at once, or the range would be released as unused */
            grant(request);
        else
            trace_state(request, "conflict");
    } else if (!request->wanted.waits && (locked->is_certain != 0 || now - request->begun_at >= RECALL_WAIT_NS)) {
        end_conflict(request, locked->conflicts, 0);
    } else {
        request->ticket = locked->ticket;
        request->ask_at += POLL_NS; /* which has passed if the server has held the request back */
        trace_state(request, "conflict");
    }
}

static void ask(struct files_lock_request *request)
{
    struct dfs_files *files = request->base.files;
    struct dfs_m_lock message = {.wanted = &request->wanted.range,
                                 .wanted_count = 1,
                                 .waits = request->wanted.waits && files->lock_parked < PARKED_MAX,
                                 .ticket = request->ticket,
                                 .is_test = request->base.code == DFS_FILES_TEST_LOCK};

    request->ask_at = files->clock.now;
    request->locks->answered = answered;
    dfs_files_grants_ask(request->locks, request, &message);
    trace_state(request, "turn");
}

/* Decides the request if this host can. Returns whether it has to ask the server. */
static bool must_ask(struct files_lock_request *request)
{
    const struct dfs_w_range *range;
    const struct files_owner *blocker = blocker_of(request, &range);

    trace_state(request, "withdrawn"); /* if grants.c has cancelled its message */
    if (blocker != NULL && !request->wanted.waits)
        end_conflict(request, range, blocker->pid);
    else if (blocker != NULL || request->locks->asking == request)
        return false;
    else if (!dfs_files_grants_cover(request->locks, &request->wanted.range))
        return true;
    else if (request->base.code == DFS_FILES_TEST_LOCK)
        end_conflict(request, NULL, 0);
    else
        grant(request);
    return false;
}

/* Whether an earlier waiter wants no more than this one, so that this one cannot succeed sooner. */
static bool is_queued_behind(const struct files_lock_request *request)
{
    const struct dfs_w_range *wanted = &request->wanted.range;
    const struct dfs_w_range *range;

    for (const struct dfs_list *at = request->locks->queue.next; at != &request->base.waits; at = at->next) {
        const struct files_lock_request *earlier = dfs_container_of_const(at, struct files_lock_request, base.waits);
        const struct dfs_w_range *part = &earlier->wanted.range;

        if (earlier->wanted.waits && part->lock_class == wanted->lock_class && part->type <= wanted->type &&
            part->first >= wanted->first && part->last <= wanted->last && blocker_of(earlier, &range) == NULL) {
            DFS_MARK(&request->base.files->adapter.env, MOUNT_LOCK_WAITER_QUEUED);
            return true;
        }
    }
    return false;
}

/* Waiters take turns at the server, so that a stream of new ones cannot starve an old one. */
static dfs_time_ns turn_of(const struct files_lock_request *request)
{
    return request->ask_at == 0 && request->wanted.waits ? request->begun_at : request->ask_at;
}

static void advance_queue(struct files_locks *locks)
{
    struct files_lock_request *next = NULL;

    dfs_list_each(at, &locks->queue)
    {
        struct files_lock_request *request = dfs_container_of(at, struct files_lock_request, base.waits);

        if (must_ask(request) && (next == NULL || turn_of(request) < turn_of(next)) &&
            !(request->wanted.waits && is_queued_behind(request)))
            next = request;
    }
    if (next == NULL || dfs_list_linked(&locks->due))
        return;
    /* A new request does not wait until the server gives up on an older one. */
    if (locks->asking != NULL && locks->may_be_parked && next->ask_at == 0 && !next->wanted.waits)
        dfs_files_grants_cancel(locks);
    if (dfs_files_call_runs(&locks->call))
        return;
    if (next->ask_at > locks->files->clock.now)
        dfs_files_locks_due_at(locks, next->ask_at);
    else
        ask(next);
}

static void cancel(struct files_request *base)
{
    if (request_of(base)->wanted.waits || base->is_killed)
        end_status(base, DFS_ABORTED, "interrupted while waiting for a lock");
}

/* The request is still waiting for the session, and is in no queue. */
static void cancel_early(struct files_request *base)
{
    base->cancel = NULL;
    cancel(base);
}

static void enqueue(struct files_request *base, enum dfs_status status, const char *words)
{
    struct files_lock_request *request = request_of(base);

    base->go = enqueue;
    base->cancel = NULL;
    trace_state(request, request->traced == LOCK_NEW          ? "command"
                         : request->traced == LOCK_COMMITTING ? "ready"
                                                              : "session_over");
    if (status == DFS_OK && base->is_interrupted && (request->wanted.waits || base->is_killed))
        status = DFS_ABORTED;
    if (status != DFS_OK) {
        end_status(base, status, words);
        return;
    }
    base->cancel = cancel_early;
    /* Pages that are modified under this lock must not be discarded with those of a lost one. */
    if (!dfs_files_session_admits(base) || !dfs_files_barrier(base) || !dfs_files_pages_await_discards(base))
        return;
    base->cancel = NULL;
    if (would_deadlock(request)) {
        end_status(base, DFS_REFUSED, "waiting for this lock would deadlock");
    } else if (request->wanted.waits && base->files->lock_waits >= WAITS_MAX) {
        end_status(base, DFS_QUOTA_EXCEEDED, "too many processes are waiting for locks: the limit is 1,024");
    } else {
        base->cancel = cancel;
        base->files->lock_waits++;
        request->begun_at = base->files->clock.now;
        dfs_list_push(&request->locks->queue, &base->waits);
        trace_state(request, "ready");
        dfs_files_locks_due(request->locks);
    }
}

bool dfs_files_is_lock_wait(const struct files_request *request)
{
    return request->cancel == cancel && dfs_container_of_const(request, struct files_lock_request, base)->wanted.waits;
}

void dfs_files_lock_resume_wait(struct files_locks *locks, struct files_lock_request *request)
{
    request->locks = locks;
    request->traced = LOCK_QUEUED;
    request->base.go = enqueue;
    request->base.cancel = cancel;
    locks->uses++;
    locks->files->lock_waits++;
    dfs_list_push(&locks->queue, &request->base.waits);
}

/* Releasing -------------------------------------------------------------------------------------------------------- */

/* The owner that gives up some bytes, or its exclusive hold on them, with this request; or NULL. */
static struct files_owner *weakened(const struct files_lock_request *request)
{
    const struct dfs_w_range *wanted = &request->wanted.range;
    struct files_owner *owner = owner_find(request->locks, request->wanted.owner, wanted->lock_class);
    struct dfs_w_range probe = *wanted;

    if (owner == NULL || request->base.code == DFS_FILES_TEST_LOCK)
        return NULL;
    if (wanted->lock_class == DFS_LOCK_FLOCK) /* Linux converts an flock by releasing it first */
        return owner->ranges.at[0].type != wanted->type ? owner : NULL;
    probe.type = wanted->type == DFS_LOCK_NONE ? DFS_LOCK_EXCLUSIVE : DFS_LOCK_SHARED;
    return wanted->type != DFS_LOCK_EXCLUSIVE && dfs_ranges_conflict(&owner->ranges, &probe) != NULL ? owner : NULL;
}

static uint64_t last_change(const struct files_node *first)
{
    const struct files_node *node = first;
    uint64_t last = 0;

    do {
        if (node->dirty != NULL && node->dirty->change > last)
            last = node->dirty->change;
        node = dfs_files_node_sibling(node);
    } while (node != first);
    return last;
}

/* A dirty file that the lock guards, with changes from before the request that are not committed; or NULL. */
static struct files_dirty *uncommitted(const struct files_lock_request *request)
{
    const struct files_node *node = request->base.node;

    do {
        if (dfs_files_has_changes(node) && node->dirty->committed < request->commit_to)
            return node->dirty;
        node = dfs_files_node_sibling(node);
    } while (node != request->base.node);
    if (request->leaves_database)
        return dfs_files_database_uncommitted(request->base.files, node, request->commit_to);
    return NULL;
}

static bool leaves_database(const struct files_lock_request *request)
{
    const struct dfs_w_range *range = &request->wanted.range;

    if (range->type != DFS_LOCK_NONE || range->lock_class != DFS_LOCK_POSIX)
        return false;
    return range->first <= DFS_WAL_LOCK_IN_USE && range->last >= DFS_WAL_LOCK_IN_USE &&
           dfs_files_is_wal_index(request->base.node);
}

/* Commits the file, and then releases. If that fails, the next holder must not get the changes later. */
static void release(struct files_request *base, enum dfs_status status, const char *words)
{
    struct files_lock_request *request = request_of(base);
    struct files_dirty *dirty = uncommitted(request);
    struct dfs_w_range range = request->wanted.range;
    /* After the last close, a delayed commit would publish what other programs write meanwhile. */
    const bool commits_first = dirty != NULL && base->id == 0 && request->caller == NULL;

    trace_state(request, "command");
    /* What was done under the lock must survive a crash once the unlock has returned. */
    if (status == DFS_OK && !commits_first && !dfs_files_barrier(base))
        return;
    if (status != DFS_OK && request->status == DFS_OK) {
        request->status = status;
        base->text = dfs_client_copy_text(words != NULL ? words : dfs_status_words(status));
    }
    if (request->status == DFS_OK && base->id != 0 && base->handle->is_fenced) /* while it waited for the queue */
        request->status = DFS_SESSION_ENDED;
    if (dirty != NULL && status != DFS_OK) {
        dfs_files_discard(dirty, status, base->text);
        dirty = uncommitted(request);
    }
    if (dirty != NULL) {
        dfs_files_commit(dirty, base, dirty->change < request->commit_to ? dirty->change : request->commit_to, false);
        return;
    }
    struct files_owner *owner = weakened(request);

    if (owner != NULL && (range.type == DFS_LOCK_NONE || range.lock_class == DFS_LOCK_FLOCK)) {
        note_unlock(request->locks, owner);
        range.type = DFS_LOCK_NONE;
        dfs_ranges_set(&owner->ranges, &range);
        owners_changed(request->locks);
    }
    if (request->wanted.range.type == DFS_LOCK_NONE || request->status != DFS_OK)
        settle(base, DFS_OK, NULL);
    else
        enqueue(base, DFS_OK, NULL);
}

/* The state follows from the function with which the request continues. */
static unsigned state_of(const struct files_lock_request *request)
{
    const struct files_request *base = &request->base;

    if (base->cancel == cancel)
        return request->locks->asking == request ? LOCK_ASKING : LOCK_QUEUED;
    return base->go == release   ? LOCK_COMMITTING
           : base->go == enqueue ? LOCK_ADMITTING
           : base->go == settled ? LOCK_SETTLING
                                 : LOCK_REFRESHING;
}

static void trace_state(struct files_lock_request *request, const char *event)
{
    dfs_derived_follow(&request->base.files->env, &dfs_files_lock_gate, &request->traced, state_of(request), event);
}

/* Commands --------------------------------------------------------------------------------------------------------- */

static void start(struct files_handle *handle, struct files_locks *locks, uint64_t id, uint32_t code,
                  const struct dfs_files_lock *wanted, struct files_request *caller)
{
    struct files_lock_request *request = dfs_files_request_new(locks->files, id, code, sizeof *request);

    dfs_files_request_handle(&request->base, handle);
    request->locks = locks;
    request->wanted = *wanted;
    request->wanted.waits = wanted->waits && code == DFS_FILES_LOCK;
    request->caller = caller;
    request->leaves_database = leaves_database(request);
    request->commit_to = request->leaves_database ? locks->files->change_last : last_change(handle->node);
    request->base.go = release;
    locks->uses++;
    /* An unlock promises a commit, so it must not succeed if the writes have been discarded. */
    if (id != 0 && wanted->range.type == DFS_LOCK_NONE && handle->error != DFS_OK) {
        DFS_MARK(&locks->files->adapter.env, MOUNT_UNLOCK_AFTER_LOSS);
        request->status = handle->error;
    }
    if (weakened(request) != NULL)
        release(&request->base, DFS_OK, NULL);
    else if (wanted->range.type == DFS_LOCK_NONE)
        end_status(&request->base, DFS_OK, NULL);
    else
        enqueue(&request->base, DFS_OK, NULL);
}

void dfs_files_on_lock(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_lock *wanted)
{
    struct files_handle *handle = dfs_files_handle_of(files, id, wanted->handle);
    const struct dfs_w_range *range = &wanted->range;

    if (handle == NULL)
        return;
    if (!dfs_files_holds_leases(files) || handle->node->kind != DFS_KIND_FILE || range->first > range->last ||
        range->type > DFS_LOCK_EXCLUSIVE || range->lock_class > DFS_LOCK_CLASS_LAST)
        dfs_files_answer_status(files, id, DFS_BAD_REQUEST, "invalid lock request");
    else if (handle->is_fenced)
        dfs_files_answer_status(files, id, DFS_SESSION_ENDED, dfs_files_fenced_words);
    else
        start(handle, dfs_files_locks_of(files, handle->node->entry), id, code, wanted, NULL);
}

void dfs_files_unlock_owner(struct files_request *request, uint64_t owner)
{
    struct files_locks *locks = dfs_map_find(&request->files->locks, &request->handle->node->entry);
    const struct dfs_files_lock all = {.owner = owner, .range = {.lock_class = DFS_LOCK_POSIX, .last = UINT64_MAX}};

    if (locks == NULL)
        request->go(request, DFS_OK, NULL);
    else
        start(request->handle, locks, 0, DFS_FILES_LOCK, &all, request);
}

void dfs_files_unlock_handle(struct dfs_files *files, struct files_handle *handle)
{
    struct files_locks *locks = dfs_map_find(&files->locks, &handle->node->entry);

    if (locks == NULL || files->is_over)
        return;
    dfs_list_each(at, &locks->owners)
    {
        const struct files_owner *owner = dfs_container_of(at, struct files_owner, link);
        const struct dfs_files_lock all = {.owner = owner->id,
                                           .range = {.lock_class = owner->lock_class, .last = UINT64_MAX}};

        if (owner->handle == handle->number)
            start(handle, locks, 0, DFS_FILES_LOCK, &all, NULL);
    }
}

void dfs_files_locks_recall(struct dfs_files *files, uint64_t entry)
{
    dfs_files_grants_recall(dfs_files_locks_of(files, entry));
}

/* The module ------------------------------------------------------------------------------------------------------- */

void dfs_files_locks_advance(struct dfs_files *files)
{
    struct dfs_list *at;

    while (!files->session.is_lost && (at = dfs_list_pop(&files->due_locks)) != NULL) {
        struct files_locks *locks = dfs_container_of(at, struct files_locks, due);

        if (dfs_files_grants_release(locks))
            continue;
        dfs_files_wake(&locks->settling, DFS_OK, NULL);
        advance_queue(locks);
        /* It remembers a conflict for a while, so that the next lock is not cached. */
        if (locks->uses > 0 || locks->granted.count > 0 || locks->must_report || dfs_files_call_runs(&locks->call))
            continue;
        if (files->clock.now < locks->contended_until && !files->is_stopping)
            dfs_files_locks_due_at(locks, locks->contended_until);
        else
            dfs_files_locks_free(locks);
    }
}

void dfs_files_locks_init(struct dfs_files *files)
{
    dfs_map_init(&files->locks, offsetof(struct files_locks, entry), sizeof(uint64_t), files->seed);
    dfs_list_init(&files->locks_all);
    dfs_list_init(&files->due_locks);
}

static void owners_free(struct files_locks *locks)
{
    dfs_list_each(at, &locks->owners) owner_free(locks, dfs_container_of(at, struct files_owner, link));
    dfs_ranges_clear(&locks->used);
}

void dfs_files_locks_forget(struct dfs_files *files)
{
    dfs_list_each(file, &files->locks_all)
    {
        struct files_locks *locks = dfs_container_of(file, struct files_locks, link);
        struct dfs_list waiting;

        if (!locks->is_inherited)
            owners_free(locks);
        dfs_list_init(&waiting);
        dfs_list_each(at, &locks->queue)
        {
            dequeue(dfs_container_of(at, struct files_lock_request, base.waits));
            dfs_list_push(&waiting, at);
        }
        dfs_files_grants_forget(locks);
        dfs_files_wake(&waiting, DFS_OK, NULL); /* they ask again in the next session, unless they are fenced */
    }
}

void dfs_files_locks_close(struct dfs_files *files)
{
    dfs_list_each(at, &files->requests)
    {
        struct files_request *request = dfs_container_of(at, struct files_request, link);

        if (request->code == DFS_FILES_LOCK || request->code == DFS_FILES_TEST_LOCK) {
            dfs_ranges_clear(&request_of(request)->before);
            dfs_list_remove(&request->waits);
        }
    }
    dfs_list_each(at, &files->locks_all)
    {
        owners_free(dfs_container_of(at, struct files_locks, link));
        dfs_files_locks_free(dfs_container_of(at, struct files_locks, link));
    }
    dfs_map_close(&files->locks);
}
