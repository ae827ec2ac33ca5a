#include "core/files/locks/grants.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/files/dirty/pages.h"
#include "core/files/cache/session.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/writeback.h"

/* After a conflict with another host, nothing is kept for this long. */
#define CONTENDED_NS (5 * DFS_SECONDS)

/* An operator may have ended the session. Its commits would be refused, but its reads would be stale. */
#define TRUST_NS (2 * DFS_SECONDS)

#define RETRY_NS DFS_SECONDS

static void on_timer(struct client_timer *timer)
{
    dfs_files_locks_due(dfs_container_of(timer, struct files_locks, timer));
}

struct files_locks *dfs_files_locks_of(struct dfs_files *files, uint64_t entry)
{
    struct files_locks *locks = dfs_map_find(&files->locks, &entry);

    if (locks != NULL)
        return locks;
    locks = dfs_alloc_zero(sizeof *locks);
    locks->entry = entry;
    locks->files = files;
    dfs_list_init(&locks->due);
    dfs_list_init(&locks->owners);
    dfs_list_init(&locks->queue);
    dfs_list_init(&locks->settling);
    dfs_client_timer_init(&locks->timer, &files->clock, on_timer);
    dfs_list_push(&files->locks_all, &locks->link);
    dfs_map_insert(&files->locks, locks);
    return locks;
}

void dfs_files_locks_free(struct files_locks *locks)
{
    struct dfs_files *files = locks->files;

    DFS_ASSERT(dfs_list_empty(&locks->owners) && dfs_list_empty(&locks->queue) && dfs_list_empty(&locks->settling));
    dfs_files_call_drop(&files->adapter, &locks->call);
    dfs_client_timer_stop(&locks->timer);
    dfs_ranges_clear(&locks->used);
    dfs_ranges_clear(&locks->granted);
    dfs_list_remove(&locks->due);
    dfs_list_remove(&locks->link);
    (void)dfs_map_remove(&files->locks, &locks->entry);
    dfs_files_node_leave(&files->nodes, locks->node);
    dfs_free(locks);
}

void dfs_files_locks_due(struct files_locks *locks)
{
    if (!dfs_list_linked(&locks->due))
        dfs_list_push(&locks->files->due_locks, &locks->due);
}

void dfs_files_locks_due_at(struct files_locks *locks, dfs_time_ns at)
{
    if (!dfs_heap_has(&locks->timer.item) || at < locks->timer_at) {
        locks->timer_at = at;
        dfs_client_timer_set(&locks->timer, at);
    }
}

/* Messages --------------------------------------------------------------------------------------------------------- */

static bool is_contended(const struct files_locks *locks)
{
    return locks->files->clock.now < locks->contended_until;
}

/* Unlocking can split ranges beyond what a message holds. The server then keeps the larger set. */
static bool has_surplus(const struct files_locks *locks)
{
    return locks->used.count <= DFS_LOCK_RANGES_FILE_MAX && !dfs_ranges_cover_all(&locks->used, &locks->granted);
}

bool dfs_files_grants_cover(const struct files_locks *locks, const struct dfs_w_range *range)
{
    return dfs_ranges_cover(&locks->granted, range) &&
           (dfs_ranges_cover(&locks->used, range) || dfs_files_session_is_fresh(locks->files, TRUST_NS));
}

static void call_ended(struct files_locks *locks)
{
    locks->files->lock_parked -= locks->may_be_parked;
    locks->may_be_parked = false;
    locks->asking = NULL;
    dfs_files_locks_due(locks);
}

static void on_locked(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_locks *locks = dfs_container_of(call, struct files_locks, call);
    struct dfs_files *files = locks->files;
    struct files_lock_request *request = locks->asking;
    const struct dfs_m_locked *locked = result->status == DFS_OK ? result->message : NULL;

    call_ended(locks);
    dfs_files_session_check(files, files->session.id, result->status);
    if (locked == NULL) {
        locks->must_report = true;
        locks->retry_at = result->status == DFS_SUPERSEDED || request != NULL ? 0 : files->clock.now + RETRY_NS;
    } else if (locked->conflicts_count > 0) {
        locks->contended_until = files->clock.now + CONTENDED_NS;
    } else if (request != NULL && !locks->is_test) {
        dfs_ranges_raise(&locks->granted, &locks->asked);
        locks->release_at = files->clock.now + FILES_KEEP_UNUSED_NS;
    }
    if (result->status == DFS_SUPERSEDED) /* a newer message overtook it after a reconnect; it is sent again */
        return;
    if (request != NULL)
        locks->answered(request, result->status, result->words, locked);
    else if (locked == NULL) /* the locks are free here, and the server will learn it */
        dfs_files_wake(&locks->settling, DFS_OK, NULL);
}

static void send(struct files_locks *locks, struct dfs_m_lock *message)
{
    struct dfs_files *files = locks->files;

    locks->is_exact = is_contended(locks) && !has_surplus(locks);
    locks->must_report = false;
    message->session = files->session.id;
    message->sequence = ++files->session.sequence;
    message->entry = locks->entry;
    message->keep = locks->granted.at;
    message->keep_count = locks->granted.count;
    message->is_exact = locks->is_exact;
    dfs_files_call_start(&files->adapter, &locks->call, DFS_CLIENT_LOCK, message, on_locked);
}

void dfs_files_grants_ask(struct files_locks *locks, struct files_lock_request *request, struct dfs_m_lock *wanted)
{
    locks->asking = request;
    locks->asked = wanted->wanted[0];
    locks->is_test = wanted->is_test != 0;
    locks->may_be_parked = wanted->waits != 0;
    locks->files->lock_parked += locks->may_be_parked;
    send(locks, wanted);
}

void dfs_files_grants_cancel(struct files_locks *locks)
{
    dfs_files_call_drop(&locks->files->adapter, &locks->call);
    locks->must_report = true; /* it may have been granted */
    call_ended(locks);
}

void dfs_files_grants_recall(struct files_locks *locks)
{
    locks->contended_until = locks->files->clock.now + CONTENDED_NS;
    locks->must_report = true;
    dfs_files_locks_due(locks);
}

void dfs_files_grants_forget(struct files_locks *locks)
{
    dfs_files_grants_cancel(locks);
    if (!locks->is_inherited)
        dfs_ranges_clear(&locks->granted);
    locks->must_report = locks->is_inherited;
    locks->is_inherited = false;
    locks->is_exact = false;
}

/* Releasing -------------------------------------------------------------------------------------------------------- */

struct flush {
    struct files_request base;
    struct files_locks *locks;
};

static void mapped_committed(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_locks *locks = dfs_container_of(request, struct flush, base)->locks;

    if (status != DFS_OK && request->node->dirty != NULL)
        dfs_files_discard(request->node->dirty, status, words);
    locks->flushing = NULL;
    locks->is_flushed = true;
    dfs_files_locks_due(locks);
    dfs_files_end_status(request, status, words);
}

static void mapped_written(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_dirty *dirty = request->node->dirty;

    request->go = mapped_committed;
    if (dirty != NULL && dirty->mapped_change > dirty->committed)
        dfs_files_commit(dirty, request, dirty->mapped_change, false);
    else
        mapped_committed(request, status, words);
}

static bool releases_exclusive(const struct files_locks *locks)
{
    for (uint32_t i = 0; i < locks->granted.count; i++) {
        if (locks->granted.at[i].type == DFS_LOCK_EXCLUSIVE && !dfs_ranges_cover(&locks->used, &locks->granted.at[i]))
            return true;
    }
    return false;
}

/* Programs may have written through mmap under the lock. Invalidation makes the kernel write those pages back. */
static void flush_mapped(struct files_locks *locks)
{
    struct flush *flush = dfs_files_request_new(locks->files, 0, DFS_FILES_FLUSH, sizeof *flush);

    flush->locks = locks;
    flush->base.node = dfs_files_node_use(locks->node);
    flush->base.go = mapped_written;
    locks->flushing = &flush->base;
    if (dfs_files_pages_are_written(&flush->base))
        mapped_written(&flush->base, DFS_OK, NULL);
}

bool dfs_files_grants_release(struct files_locks *locks)
{
    const struct dfs_files *files = locks->files;
    const bool is_surplus = has_surplus(locks);
    const bool is_due = locks->is_exact || is_contended(locks) || files->clock.now >= locks->release_at;

    if (locks->flushing != NULL || files->session.is_lost ||
        (dfs_files_call_runs(&locks->call) && locks->asking == NULL))
        return true;
    if (is_surplus && !is_due)
        dfs_files_locks_due_at(locks, locks->release_at);
    if (!locks->must_report && !(is_surplus && is_due)) {
        locks->is_flushed = false;
        return false;
    }
    if (files->clock.now < locks->retry_at) {
        dfs_files_locks_due_at(locks, locks->retry_at);
        return false;
    }
    if (is_surplus && !locks->is_flushed && locks->node->may_be_mapped && locks->node->handles > 0 &&
        releases_exclusive(locks)) {
        flush_mapped(locks);
        return true;
    }
    if (locks->asking != NULL)
        dfs_files_grants_cancel(locks);
    if (is_surplus)
        dfs_ranges_assign(&locks->granted, &locks->used);
    locks->is_flushed = false;
    send(locks, &(struct dfs_m_lock){.wanted_count = 0});
    return true;
}
