/* The entry point of the machine for open files: deals events and commands to its modules. */
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/files/cache/ahead.h"
#include "core/files/commit/finish.h"
#include "core/files/commit/writers.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/commit/compact.h"
#include "core/files/calls/copy.h"
#include "core/files/calls/defaults.h"
#include "core/files/cache/dircache.h"
#include "core/files/drain.h"
#include "core/files/cache/evict.h"
#include "core/files/fence.h"
#include "core/files/handover/cargo.h"
#include "core/files/handover/leaves.h"
#include "core/files/handover/suspend.h"
#include "core/files/cache/predecessor.h"
#include "core/files/calls/folder.h"
#include "core/files/locks/locks.h"
#include "core/files/calls/lookup.h"
#include "core/files/calls/names.h"
#include "core/files/calls/open.h"
#include "core/files/dirty/origin.h"
#include "core/files/dirty/pages.h"
#include "core/files/behind/queue.h"
#include "core/files/calls/read.h"
#include "core/files/calls/read_only.h"
#include "core/files/cache/refresh.h"
#include "core/files/calls/seek.h"
#include "core/files/cache/session.h"
#include "core/files/calls/setattr.h"
#include "core/files/calls/space.h"
#include "core/files/calls/squash.h"
#include "core/files/calls/write.h"
#include "core/files/behind/write_leases.h"
#include "core/files/commit/writeback.h"
#include "core/files/calls/xattrs.h"
#include "core/files/cache/listed.h"
#include "core/files/state/unfinished.h"

#include <stdio.h>

/* Answers that point to buffers of the client may be under way while it goes on: so much more than is read ahead. */
#define KEPT_SLACK_BYTES (UINT64_C(128) << 20)

/* Unmounting does not wait longer for the metadata server; the session then times out. */
#define CLOSE_SESSION_NS DFS_SECONDS

const struct dfs_gate *const dfs_files_gates[] = {
    &dfs_files_dirty_gate,      &dfs_files_stage_gate,        &dfs_files_session_gate,
    &dfs_files_lock_gate,       &dfs_files_write_lease_gate,  &dfs_files_queue_gate,
    &dfs_files_compaction_gate, &dfs_files_announcement_gate, NULL};

/* Begin and end ------------------------------------------------------------------------------------------------------------ */

static void on_recall(struct files_adapter *adapter, const struct dfs_m_recall *recall)
{
    struct dfs_files *files = dfs_container_of(adapter, struct dfs_files, adapter);

    if (recall->session != files->session.id || !dfs_files_holds_leases(files))
        return;
    if (recall->lease == DFS_WRITE_LEASE_ID)
        dfs_files_write_lease_recall(files, recall->entry);
    else if (recall->lease == DFS_WRITER_LEASE_ID)
        dfs_files_writers_recall(files, recall);
    else if (recall->lease != 0)
        dfs_files_dircache_recall(files, recall);
    else
        dfs_files_locks_recall(files, recall->entry);
}

static void on_closing_timer(struct client_timer *timer);

struct dfs_files *dfs_files_new(const struct dfs_files_config *config, const struct dfs_env *env)
{
    struct dfs_files *files = dfs_alloc_zero(sizeof *files);
    struct dfs_client_config client = config->client;

    files->env = *env;
    files->config = *config;
    files->root = dfs_client_copy_text(config->root != NULL ? config->root : "");
    if (files->config.bounds.handles == 0)
        files->config.bounds = DFS_FILES_BOUNDS;
    env->rng->random(env->ctx, DFS_RNG_ID, &files->seed, sizeof files->seed);
    client.kept_bytes = config->memory_bytes + KEPT_SLACK_BYTES;
    client.plan_blocks = files->config.bounds.plans;
    client.is_long_lived = dfs_files_runs_always(files);
    dfs_client_clock_init(&files->clock);
    dfs_client_timer_init(&files->closing_timer, &files->clock, on_closing_timer);
    dfs_files_adapter_init(&files->adapter, &client, env);
    dfs_client_set_hard(files->adapter.client, dfs_files_is_hard(files));
    files->adapter.recall = on_recall;
    dfs_files_stages_init(&files->stages, &files->env, config->stage_bytes, config->memory_bytes,
                          files->config.bounds.memory_file);
    files->stages.disk_name = config->cache_name;
    dfs_files_nodes_init(&files->nodes, files->root, files->config.bounds.nodes, files->seed);
    dfs_map_init(&files->handles, offsetof(struct files_handle, number), sizeof(uint64_t), 0);
    dfs_list_init(&files->requests);
    dfs_list_init(&files->handles_all);
    dfs_list_init(&files->released);
    dfs_list_init(&files->blocked);
    dfs_list_init(&files->awaiting_discards);
    dfs_list_init(&files->due_nodes);
    dfs_list_init(&files->dirty_files);
    dfs_list_init(&files->due);
    dfs_list_init(&files->ahead);
    dfs_files_compaction_init(files);
    dfs_files_listed_init(files);
    dfs_files_lost_names_init(&files->lost_names);
    dfs_files_space_init(&files->space);
    dfs_files_session_init(files);
    dfs_files_predecessor_init(files);
    dfs_files_locks_init(files);
    dfs_files_queue_init(files);
    dfs_files_write_leases_init(files);
    dfs_files_writers_init(files);
    dfs_map_init(&files->unfinished, offsetof(struct files_unfinished, entry), sizeof(uint64_t), files->seed);
    dfs_list_init(&files->finishing);
    dfs_list_init(&files->prefetch.waiting);
    if (dfs_files_has_kernel(files))
        files->nodes.wanted = (uint32_t)dfs_min(
            config->cached_names != 0 ? config->cached_names : DFS_FILES_CACHED_NAMES, files->nodes.most / 2);
    return files;
}

void dfs_files_free(struct dfs_files *files)
{
    struct dfs_list *at;

    if (files == NULL)
        return;
    files->is_over = true;
    files->is_stopping = true;
    dfs_files_suspension_end(files);
    dfs_files_predecessor_stop(files);
    dfs_files_leaves_free(files);
    dfs_files_stages_abort(&files->stages);
    dfs_files_compaction_stop(files);
    dfs_files_ahead_drop(files);
    dfs_files_locks_close(files);
    dfs_files_write_leases_close(files);
    dfs_client_timer_stop(&files->queue.timer);
    dfs_client_timer_stop(&files->listed.timer);
    dfs_files_requests_drop(files);
    dfs_files_session_free(files);
    dfs_files_call_drop(&files->adapter, &files->mode_change.call);
    dfs_client_timer_stop(&files->closing_timer);
    while ((at = dfs_list_first(&files->dirty_files)) != NULL)
        dfs_files_writeback_drop(dfs_container_of(at, struct files_dirty, link));
    dfs_files_handles_release(files);
    dfs_files_released_free(files);
    DFS_ASSERT(dfs_list_empty(&files->released));
    dfs_files_writers_free(files);
    dfs_files_finish_close(files);
    dfs_files_lost_names_clear(&files->lost_names);
    (void)dfs_files_losses_settle(&files->queue.losses, "");
    dfs_files_fences_clear(&files->fences);
    dfs_files_nodes_close(&files->nodes);
    dfs_files_adapter_close(&files->adapter);
    dfs_files_stages_close(&files->stages);
    dfs_files_cargoes_close(files);
    dfs_map_close(&files->handles);
    dfs_client_clock_close(&files->clock);
    dfs_free(files->root);
    dfs_free(files);
}

/* STOP ----------------------------------------------------------------------------------------------------------------------- */

static void on_closed(struct files_call *call, const struct dfs_client_result *result)
{
    struct dfs_files *files = dfs_container_of(call, struct dfs_files, closing);
    const uint64_t id = files->stop;

    (void)result;
    files->stop = 0;
    dfs_files_answer_status(files, id, files->stop_status, files->stop_words[0] != '\0' ? files->stop_words : NULL);
}

/* The kernel's reference may be all that keeps the changes of an unnamed file. */
static void reconsider_unnamed(const struct files_node *node)
{
    if (node->is_unnamed && node->dirty != NULL)
        dfs_files_dirty_due(node->dirty);
}

/* As if all programs had closed their files. */
static void on_stop(struct dfs_files *files, uint64_t id)
{
    files->is_stopping = true;
    files->stop = id;
    dfs_files_compaction_stop(files);
    dfs_files_ahead_drop(files);
    dfs_files_predecessor_stop(files);
    dfs_files_wake(&files->predecessor.waiting, DFS_ABORTED, FILES_STOPPING_WORDS);
    dfs_files_pages_abandon(files);
    dfs_files_handles_release(files);
    dfs_list_each(at, &files->dirty_files) reconsider_unnamed(dfs_container_of(at, struct files_dirty, link)->node);
}

static void close_client(struct files_call *call, const struct dfs_client_result *result)
{
    struct dfs_files *files = dfs_container_of(call, struct dfs_files, closing);

    (void)result;
    dfs_client_timer_stop(&files->closing_timer);
    dfs_files_call_start(&files->adapter, &files->closing, DFS_CLIENT_CLOSE, NULL, on_closed);
}

static void on_closing_timer(struct client_timer *timer)
{
    struct dfs_files *files = dfs_container_of(timer, struct dfs_files, closing_timer);

    dfs_files_call_drop(&files->adapter, &files->closing);
    close_client(&files->closing, NULL);
}

/* When all is committed, or cannot be, the session is closed, and what still waits for servers ends too. */
static void stop_advance(struct dfs_files *files)
{
    if (files->stop == 0 || files->queue.count > 0 || !dfs_list_empty(&files->dirty_files) ||
        dfs_files_call_runs(&files->closing))
        return;
    const struct dfs_m_session_close wanted = {.session = dfs_files_session_leave(files, "stop")};

    if (files->stop_status == DFS_OK && dfs_files_queue_has_unreported(&files->queue)) {
        files->stop_status = files->queue.error;
        (void)snprintf(files->stop_words, sizeof files->stop_words, FILES_BEHIND_FAILED);
    }
    dfs_files_write_leases_forget(files);
    dfs_files_locks_forget(files);
    dfs_files_wake(&files->session.waiting, DFS_ABORTED, FILES_STOPPING_WORDS);
    if (wanted.session == 0) {
        close_client(&files->closing, NULL);
        return;
    }
    dfs_files_call_start(&files->adapter, &files->closing, DFS_CLIENT_SESSION_CLOSE, &wanted, close_client);
    dfs_client_timer_set_after(&files->closing_timer, CLOSE_SESSION_NS);
}

/* Commands ------------------------------------------------------------------------------------------------------------------- */

static void on_forget(struct dfs_files *files, const struct dfs_files_forget *wanted)
{
    struct files_node *node = dfs_files_node_find(&files->nodes, wanted->node);

    if (node == NULL)
        return;
    if (wanted->times >= node->looks)
        node->touched = 0;
    reconsider_unnamed(node);
    dfs_files_node_forget(&files->nodes, node, wanted->times);
}

/* Commands that have no answer. They go on while the machine stops. */
static bool is_told(struct dfs_files *files, uint32_t code, const void *argument)
{
    switch (code) {
    case DFS_FILES_FORGET:
        on_forget(files, argument);
        return true;
    case DFS_FILES_RELEASE:
        dfs_files_on_release(files, argument);
        return true;
    case DFS_FILES_INTERRUPT:
        dfs_files_interrupt(files, argument);
        return true;
    case DFS_FILES_SET_CALLER:
        files->caller = ((const struct dfs_files_caller *)argument)->uid;
        files->caller_pid = ((const struct dfs_files_caller *)argument)->pid;
        return true;
    case DFS_FILES_RESUME:
        dfs_files_suspension_end(files);
        return true;
    case DFS_FILES_LACK_ACLS:
        files->config.has_acls = false;
        return true;
    case DFS_FILES_INVALIDATED:
        dfs_files_on_invalidated(files, argument);
        return true;
    default:
        return false;
    }
}

static bool is_accepted(const struct dfs_files *files, uint32_t code, const void *argument)
{
    if (files->is_stopping)
        return false;
    return !files->drain.has_begun || code == DFS_FILES_STOP ||
           (code == DFS_FILES_WRITE && dfs_files_is_writeback(files, argument));
}

static void dispatch(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument)
{
    switch (code) {
    case DFS_FILES_LOOKUP:
        dfs_files_on_lookup(files, id, argument);
        return;
    case DFS_FILES_GET_ATTRIBUTES:
        dfs_files_on_get_attributes(files, id, argument);
        return;
    case DFS_FILES_SET_ATTRIBUTES:
        dfs_files_on_set_attributes(files, id, argument);
        return;
    case DFS_FILES_READ_LINK:
        dfs_files_on_read_link(files, id, argument);
        return;
    case DFS_FILES_MAKE_FOLDER:
    case DFS_FILES_MAKE_LINK:
    case DFS_FILES_MAKE_SPECIAL:
        dfs_files_on_make(files, id, code, argument);
        return;
    case DFS_FILES_REMOVE:
    case DFS_FILES_REMOVE_FOLDER:
        dfs_files_on_remove(files, id, code, argument);
        return;
    case DFS_FILES_RENAME:
        dfs_files_on_rename(files, id, argument);
        return;
    case DFS_FILES_CREATE:
        dfs_files_on_create(files, id, argument);
        return;
    case DFS_FILES_OPEN:
        dfs_files_on_open(files, id, argument);
        return;
    case DFS_FILES_READ:
        dfs_files_on_read(files, id, argument);
        return;
    case DFS_FILES_WRITE:
        dfs_files_on_write(files, id, argument);
        return;
    case DFS_FILES_COPY:
        dfs_files_on_copy(files, id, argument);
        return;
    case DFS_FILES_FLUSH:
    case DFS_FILES_SYNC:
        dfs_files_on_flush(files, id, code, argument);
        return;
    case DFS_FILES_OPEN_FOLDER:
        dfs_files_on_open_folder(files, id, argument);
        return;
    case DFS_FILES_READ_FOLDER:
        dfs_files_on_read_folder(files, id, argument);
        return;
    case DFS_FILES_LOCK:
    case DFS_FILES_TEST_LOCK:
        dfs_files_on_lock(files, id, code, argument);
        return;
    case DFS_FILES_LINK:
        dfs_files_on_link(files, id, argument);
        return;
    case DFS_FILES_SEEK:
        dfs_files_on_seek(files, id, argument);
        return;
    case DFS_FILES_GET_XATTRS:
        dfs_files_on_get_xattrs(files, id, argument);
        return;
    case DFS_FILES_SET_XATTR:
        dfs_files_on_set_xattr(files, id, argument);
        return;
    case DFS_FILES_SPACE:
        dfs_files_on_space(files, id, argument);
        return;
    case DFS_FILES_ADOPT_DEFAULTS:
        dfs_files_on_adopt_defaults(files, id);
        return;
    case DFS_FILES_SUSPEND:
        dfs_files_on_suspend(files, id);
        return;
    case DFS_FILES_LEAVE:
        dfs_files_on_leave(files, id);
        return;
    case DFS_FILES_DRAIN:
        dfs_files_on_drain(files, id);
        return;
    case DFS_FILES_STOP:
        on_stop(files, id);
        return;
    default:
        dfs_files_answer_status(files, id, DFS_BAD_USAGE, "unknown file system command");
        return;
    }
}

static void on_command(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument)
{
    if (is_told(files, code, argument))
        return;
    if (!is_accepted(files, code, argument)) {
        dfs_files_answer_status(files, id, DFS_ABORTED, FILES_STOPPING_WORDS);
        return;
    }
    dfs_files_predecessor_ask(files);
    if (dfs_files_hides_index(files, id, code, argument))
        return;
    if (dfs_files_changes_snapshot(files, code, argument)) {
        dfs_files_answer_status(files, id, DFS_READ_ONLY, DFS_READ_ONLY_WORDS);
        return;
    }
    if (files->config.squashes_root && files->caller == 0)
        dfs_files_squash(files, id, code, argument, dispatch);
    else
        dispatch(files, id, code, argument);
}

/* Events --------------------------------------------------------------------------------------------------------------------- */

static void step_event(struct dfs_files *files, const struct dfs_event *event)
{
    if (event->kind == DFS_EV_DISK) {
        dfs_files_stages_on_disk(&files->stages, &event->disk);
    } else if (event->kind == DFS_EV_COMMAND && event->command.code >= DFS_FILES_LOOKUP) {
        on_command(files, event->command.id, event->command.code, event->command.argument);
    } else {
        if (event->kind == DFS_EV_START)
            dfs_files_stages_start(&files->stages);
        if (event->kind == DFS_EV_COMMAND &&
            (event->command.code == DFS_CLIENT_SET_TOKEN || event->command.code == DFS_CLIENT_LOGIN)) {
            dfs_files_session_doubt(files);
            dfs_files_ahead_drop(files);
        }
        dfs_files_adapter_step(&files->adapter, event);
    }
}

static bool has_work(const struct dfs_files *files)
{
    const bool has_session_work =
        !dfs_list_empty(&files->due) || !dfs_list_empty(&files->due_locks) || files->session.is_lost;

    return !dfs_list_empty(&files->adapter.posts) || !dfs_list_empty(&files->due_nodes) || files->queue.is_due ||
           (has_session_work && files->session.heir != FILES_HEIR_SOUGHT);
}

/* Advances all that may have something to do, until nothing has. A lost session comes first: nothing that was written
 * under its locks may be committed in the next one. */
static void settle(struct dfs_files *files, const struct dfs_event *event)
{
    struct dfs_list *at;

    do {
        dfs_files_adapter_run(&files->adapter, event->mono, event->wall);
        dfs_files_fence_advance(files);
        dfs_files_refresh_due(files);
        if (files->queue.is_due)
            dfs_files_queue_advance(files);
        while (!files->session.is_lost && (at = dfs_list_pop(&files->due)) != NULL)
            dfs_files_writeback_advance(dfs_container_of(at, struct files_dirty, due));
        if (files->write_leases.has_recalled && !files->session.is_lost)
            dfs_files_write_leases_advance(files);
        dfs_files_writers_advance(files);
        dfs_files_finish_advance(files);
        dfs_files_locks_advance(files);
        dfs_files_space_advance(files);
        dfs_files_mode_advance(files);
        dfs_files_released_free(files);
        if (!has_work(files))
            stop_advance(files);
        if (!has_work(files))
            dfs_files_backpressure_advance(files);
    } while (has_work(files));
}

dfs_time_ns dfs_files_step(struct dfs_files *files, const struct dfs_event *event)
{
    files->clock.now = event->mono;
    files->clock.wall = event->wall;
    step_event(files, event);
    if (files->is_dormant && event->kind != DFS_EV_COMMAND)
        return DFS_NEVER;
    if (files->is_dormant) {
        dfs_files_take_over(files);
        dfs_files_mode_reconsider(files);
    }
    dfs_client_clock_fire(&files->clock);
    settle(files, event);
    if (files->suspension != NULL) {
        dfs_files_suspension_advance(files);
        settle(files, event);
        dfs_files_suspension_conclude(files);
    } else {
        dfs_files_evict(files);
    }
    return dfs_time_min(files->adapter.deadline, dfs_heap_next(&files->clock.timers));
}

uint64_t dfs_files_unstored_bytes(const struct dfs_files *files)
{
    uint64_t bytes = 0;

    for (const struct dfs_list *at = files->dirty_files.next; at != &files->dirty_files; at = at->next) {
        const struct files_dirty *dirty = dfs_container_of_const(at, struct files_dirty, link);

        if (dfs_files_has_changes(dirty->node) && !dirty->node->is_scratch)
            bytes += dirty->extents.bytes;
    }
    return bytes;
}

bool dfs_files_is_posix(const struct dfs_files *files)
{
    return files->config.is_posix;
}

const struct dfs_client *dfs_files_client(const struct dfs_files *files)
{
    return files->adapter.client;
}
