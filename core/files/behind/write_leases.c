#include "core/files/behind/write_leases.h"

#include "core/base/mem.h"
#include "core/env/derived.h"
#include "core/files/cache/dircache.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/state/suspension.h"
#include "core/files/commit/writers.h"
#include "core/files/dirty/dirty.h"
#include "core/files/state/mode.h"

#define IDLE_NS DFS_SECONDS
/* After a refusal or a recall, the directory is taken to be shared for this long. */
#define SHARED_NS (5 * DFS_SECONDS)

enum {
    LEASE_NONE,
    LEASE_ACQUIRING,
    LEASE_HELD,
    LEASE_REFUSED,
    LEASE_RECALLED,
    LEASE_RELEASING,
    LEASE_ENDED,
    LEASE_STATE_COUNT
};

static const char *const state_names[LEASE_STATE_COUNT] = {"NONE",     "ACQUIRING", "HELD", "REFUSED",
                                                           "RECALLED", "RELEASING", "ENDED"};

#define TO(state) (1u << LEASE_##state)
static const uint32_t state_edges[LEASE_STATE_COUNT] = {
    [LEASE_NONE] = TO(ACQUIRING) | TO(HELD) | TO(RECALLED),
    [LEASE_ACQUIRING] = TO(HELD) | TO(REFUSED) | TO(RECALLED) | TO(ENDED),
    [LEASE_HELD] = TO(RECALLED) | TO(RELEASING) | TO(ENDED),
    [LEASE_REFUSED] = TO(RECALLED) | TO(RELEASING) | TO(ENDED),
    [LEASE_RECALLED] = TO(RELEASING) | TO(ENDED),
    [LEASE_RELEASING] = TO(ENDED),
};
static const struct dfs_path paths[] = {
    {LEASE_NONE, "request", TO(ACQUIRING)},
    {LEASE_NONE, "created", TO(HELD)},
    {LEASE_NONE, "recall", TO(RECALLED)},
    {LEASE_ACQUIRING, "write_leased", TO(HELD) | TO(REFUSED) | TO(RECALLED)},
    {LEASE_ACQUIRING, "error", TO(REFUSED) | TO(RECALLED)},
    {LEASE_ACQUIRING, "session_over", TO(ENDED)},
    {LEASE_HELD, "recall", TO(RECALLED)},
    {LEASE_HELD, "idle", TO(RELEASING)},
    {LEASE_HELD, "session_over", TO(ENDED)},
    {LEASE_REFUSED, "recall", TO(RECALLED)},
    {LEASE_REFUSED, "idle", TO(RELEASING)},
    {LEASE_REFUSED, "session_over", TO(ENDED)},
    {LEASE_RECALLED, "drained", TO(RELEASING)},
    {LEASE_RECALLED, "session_over", TO(ENDED)},
    {LEASE_RELEASING, "write_leased error session_over", TO(ENDED)},
};
#undef TO
const struct dfs_gate dfs_files_write_lease_gate = {
    "write_lease",        state_names, state_edges, LEASE_STATE_COUNT, "a mount's write lease on a directory",
    DFS_GATE_PATHS(paths)};

/* It exists while the server may count this session as the holder. Its messages are sent one at a time. */
struct write_lease {
    struct files_request base; /* node: the directory; NULL if it only answers a recall */
    uint64_t entry;
    struct dfs_list link;
    struct dfs_list waiting; /* requests, while it is being acquired */
    bool is_held;
    bool is_recalled;
    uint64_t serial; /* of the last change that needs it */
    dfs_time_ns used_at;
    uint8_t traced;
};

static void on_released(struct files_call *call, const struct dfs_client_result *result);

static void trace_state(struct write_lease *lease, const char *event)
{
    const struct files_call *call = &lease->base.call;
    const unsigned state = dfs_files_call_runs(call) ? (call->done == on_released ? LEASE_RELEASING : LEASE_ACQUIRING)
                           : lease->is_recalled      ? LEASE_RECALLED
                           : lease->is_held          ? LEASE_HELD
                                                     : LEASE_REFUSED;

    dfs_derived_follow(&lease->base.files->env, &dfs_files_write_lease_gate, &lease->traced, state, event);
}

static struct write_lease *find(const struct dfs_files *files, uint64_t entry)
{
    return dfs_map_find(&files->write_leases.by_entry, &entry);
}

static struct write_lease *lease_new(struct dfs_files *files, uint64_t entry, struct files_node *folder)
{
    struct files_write_leases *leases = &files->write_leases;
    struct write_lease *lease = dfs_files_request_new(files, 0, DFS_FILES_FLUSH, sizeof *lease);

    lease->base.node = folder != NULL ? dfs_files_node_use(folder) : NULL;
    lease->entry = entry;
    lease->used_at = files->clock.now;
    dfs_list_init(&lease->waiting);
    dfs_list_push(&leases->all, &lease->link);
    dfs_map_insert(&leases->by_entry, lease);
    if (!dfs_heap_has(&leases->timer.item))
        dfs_client_timer_set_after(&leases->timer, IDLE_NS / 4);
    dfs_files_session_touch(files);
    return lease;
}

static void stop_trusting(struct write_lease *lease)
{
    struct files_node *folder = lease->base.node;

    if (!lease->is_held)
        return;
    lease->is_held = false;
    folder->lease.is_exclusive = false;
    folder->lease.has_times = false; /* the server has its own */
}

static void lease_free(struct write_lease *lease, const char *event)
{
    struct dfs_files *files = lease->base.files;
    struct dfs_list waiting;

    if (!files->is_over)
        dfs_derived_step(&files->env, &dfs_files_write_lease_gate, lease->traced, LEASE_ENDED, event);
    dfs_list_init(&waiting);
    dfs_list_move_all(files->is_over ? &files->queue.blocked : &waiting, &lease->waiting);
    stop_trusting(lease);
    dfs_files_call_drop(&files->adapter, &lease->base.call);
    dfs_list_remove(&lease->link);
    (void)dfs_map_remove(&files->write_leases.by_entry, &lease->entry);
    dfs_files_end_status(&lease->base, DFS_OK, NULL);
    dfs_files_wake(&waiting, DFS_OK, NULL);
}

/* Messages --------------------------------------------------------------------------------------------------------- */

static void hold(struct write_lease *lease, const struct dfs_m_write_leased *reply)
{
    struct files_request *request = &lease->base;
    struct files_write_leases *leases = &request->files->write_leases;
    struct files_node *folder = request->node;

    request->files->has_quotas |= reply->has_quotas != 0; /* the first one may be newer than the last renewal */
    if (reply->first_entry > leases->first_entry) {
        leases->first_entry = reply->first_entry;
        leases->entries_used = 0;
    }
    if (dfs_files_dircache_accept(request, folder, &reply->lease) != 0)
        dfs_files_observe_folder(
            request->files, folder,
            &(struct files_sighting){&reply->item, &reply->state, request->turn, request->asked_at});
    if (folder->lease.id != reply->lease.id)
        dfs_files_dircache_drop(folder);
    dfs_files_node_take_xattrs(folder, &reply->state); /* also if the directory was not observed */
    folder->lease.turn = ++request->files->nodes.turn; /* earlier questions may be answered from before the lease */
    folder->lease.is_exclusive = lease->is_held = true;
    lease->used_at = request->files->clock.now;
}

static void on_acquired(struct files_call *call, const struct dfs_client_result *result)
{
    struct write_lease *lease = dfs_container_of(call, struct write_lease, base.call);
    struct dfs_files *files = lease->base.files;
    const struct dfs_m_write_leased *reply = result->message;

    dfs_files_session_check(files, lease->base.session, result->status);
    if (result->status == DFS_OK && reply->lease.id != 0)
        hold(lease, reply);
    else /* it is released anyway, because an earlier attempt may have succeeded */
        lease->base.node->lease.write_after = files->clock.now + SHARED_NS;
    trace_state(lease, result->status == DFS_OK ? "write_leased" : "error");
    files->queue.is_due = true;
    dfs_files_wake(&lease->waiting, result->status == DFS_SESSION_ENDED ? DFS_OK : result->status, result->words);
}

static void on_released(struct files_call *call, const struct dfs_client_result *result)
{
    struct write_lease *lease = dfs_container_of(call, struct write_lease, base.call);

    dfs_files_session_check(lease->base.files, lease->base.session, result->status);
    /* After a failure, a recall leads here again. */
    lease_free(lease, result->status == DFS_OK ? "write_leased" : "error");
}

static void send(struct write_lease *lease, bool releases)
{
    struct dfs_files *files = lease->base.files;
    const struct files_write_leases *leases = &files->write_leases;
    const struct dfs_m_write_lease message = {
        .session = dfs_files_request_stamp(&lease->base),
        .sequence = ++files->session.sequence,
        .entry = lease->entry,
        .releases = releases,
        .used_up = leases->entries_used == DFS_ENTRY_RANGE && files->queue.count == 0 ? leases->first_entry : 0};

    stop_trusting(lease);
    dfs_files_call_start(&files->adapter, &lease->base.call, DFS_CLIENT_WRITE_LEASE, &message,
                         releases ? on_released : on_acquired);
    trace_state(lease, !releases ? "request" : lease->is_recalled ? "drained" : "idle");
}

/* Users ------------------------------------------------------------------------------------------------------------ */

bool dfs_files_write_lease_is_held(const struct dfs_files *files, const struct files_node *folder)
{
    return folder->lease.is_exclusive && folder->lease.creating == 0 && dfs_files_lease_left(files, folder) > 0 &&
           !find(files, folder->entry)->is_recalled;
}

bool dfs_files_write_lease_ask(struct files_request *request, struct files_node *folder)
{
    struct dfs_files *files = request->files;
    struct write_lease *lease = find(files, folder->entry);

    /* The root is addressed by its path, which another host may rename. */
    if (folder == files->nodes.root || files->clock.now < folder->lease.write_after ||
        (lease != NULL ? !dfs_files_call_runs(&lease->base.call)
                       : files->write_leases.by_entry.count >= DFS_WRITE_LEASES_MAX))
        return false;
    if (lease == NULL) {
        lease = lease_new(files, folder->entry, folder);
        send(lease, false);
    }
    dfs_list_push(&lease->waiting, &request->waits);
    return true;
}

void dfs_files_write_lease_assume(struct dfs_files *files, struct files_node *folder)
{
    struct write_lease *lease = lease_new(files, folder->entry, folder);

    lease->is_held = true;
    trace_state(lease, "created");
    folder->lease.is_exclusive = folder->lease.has_times = true;
    folder->lease.session = files->session.id;
    folder->lease.cache = ++files->nodes.turn;
    dfs_files_dircache_set_complete(files, folder);
}

void dfs_files_write_lease_use(struct dfs_files *files, const struct files_node *folder)
{
    struct write_lease *lease = find(files, folder->entry);

    lease->serial = files->queue.newest;
    lease->used_at = files->clock.now;
}

void dfs_files_write_lease_recall(struct dfs_files *files, uint64_t entry)
{
    struct write_lease *lease = find(files, entry);

    if (lease == NULL)
        lease = lease_new(files, entry, NULL);
    if (lease->base.node != NULL)
        lease->base.node->lease.write_after = files->clock.now + SHARED_NS;
    lease->is_recalled = files->write_leases.has_recalled = true;
    trace_state(lease, "recall");
    files->queue.is_urgent = files->queue.is_due = true;
}

/* Returns whether some new files in the directory, which programs still have open, are yet to be published. */
static bool publish_open_files(const struct write_lease *lease)
{
    struct dfs_files *files = lease->base.files;
    bool is_pending = false;

    if (!lease->is_held || !dfs_files_mode_publishes(files))
        return false;
    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);
        const struct files_node *node = dirty->node;

        if (node->parent == lease->base.node && node->is_named && node->state.is_reserved != 0)
            is_pending |= dfs_files_commit_hasten(dirty, dirty->committed + 1);
    }
    return is_pending;
}

void dfs_files_write_leases_advance(struct dfs_files *files)
{
    struct files_write_leases *leases = &files->write_leases;

    leases->has_recalled = false;
    dfs_list_each(at, &leases->all)
    {
        struct write_lease *lease = dfs_container_of(at, struct write_lease, link);
        const bool is_busy = dfs_files_call_runs(&lease->base.call) || lease->serial > files->queue.settled;
        const bool is_over =
            lease->is_recalled || files->clock.now - lease->used_at >= IDLE_NS || dfs_files_is_pausing(files);

        if (is_over && !is_busy && !publish_open_files(lease))
            send(lease, true);
        else
            leases->has_recalled |= lease->is_recalled;
    }
}

static void on_timer(struct client_timer *timer)
{
    struct dfs_files *files = dfs_container_of(timer, struct dfs_files, write_leases.timer);

    dfs_files_write_leases_advance(files);
    if (!dfs_list_empty(&files->write_leases.all))
        dfs_client_timer_set_after(timer, IDLE_NS / 4);
}

void dfs_files_write_leases_init(struct dfs_files *files)
{
    dfs_map_init(&files->write_leases.by_entry, offsetof(struct write_lease, entry), sizeof(uint64_t), files->seed);
    dfs_list_init(&files->write_leases.all);
    dfs_client_timer_init(&files->write_leases.timer, &files->clock, on_timer);
}

void dfs_files_write_leases_forget(struct dfs_files *files)
{
    dfs_list_each(at, &files->write_leases.all)
        lease_free(dfs_container_of(at, struct write_lease, link), "session_over");
    dfs_client_timer_stop(&files->write_leases.timer);
    files->write_leases.first_entry = 0;
}

void dfs_files_write_leases_close(struct dfs_files *files)
{
    dfs_files_write_leases_forget(files);
    dfs_map_close(&files->write_leases.by_entry);
}
