#include "core/files/behind/behind.h"

#include "core/base/minmax.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/state/barrier.h"
#include "core/files/cache/dircache.h"
#include "core/files/dirty/dirty.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/behind/write_leases.h"
#include "core/files/cache/xattr_cache.h"
#include "core/wire/acl.h"
#include "core/files/cache/listed.h"
#include "core/files/state/mode.h"

#include <string.h>

/* A burst ends after so long without a change. */
#define BURST_PAUSE_NS DFS_SECONDS
#define LEASES_MAX 2

#define UNREPORTED_WORDS \
    "cannot remove or rename anything yet, because write-behind has lost earlier changes; check the files that this " \
    "log names, then run sync on their directory or wait 60 s"

static bool is_enabled(const struct dfs_files *files)
{
    return dfs_files_mode_writes_behind(files) && dfs_files_holds_leases(files) && !files->is_stopping &&
           files->clock.now >= files->queue.paused_until && dfs_files_session_is_usable(files);
}

/* The changes of the current burst so far. Waiting for a full queue is no pause. */
static uint32_t burst_length(const struct dfs_files *files)
{
    const struct files_queue *queue = &files->queue;

    return queue->count == 0 && files->clock.now - queue->active_at >= BURST_PAUSE_NS ? 0 : queue->burst;
}

static bool is_in_burst(const struct dfs_files *files)
{
    return burst_length(files) + 1 >= files->config.bounds.burst;
}

static void count_change(struct dfs_files *files)
{
    files->queue.burst = (uint32_t)dfs_min(burst_length(files) + 1, files->config.bounds.burst);
    files->queue.active_at = files->clock.now;
    if (is_enabled(files) && is_in_burst(files))
        dfs_files_listed_pause(files, BURST_PAUSE_NS);
}

void dfs_files_burst_keep(struct dfs_files *files, struct files_node *node)
{
    if (dfs_files_mode_writes_behind(files) && node->is_named && dfs_files_dircache_is_complete(files, node->parent))
        node->is_listed = files->nodes.has_listed = true;
}

void dfs_files_burst_end(struct dfs_files *files)
{
    files->queue.burst = 0;
}

/* Hard links and locks involve other directories and hosts. */
static bool is_plain(const struct dfs_files *files, const struct files_node *node)
{
    return node != NULL && node->is_named && !node->is_beside && node->state.other_names == 0 &&
           node->state.is_removed == 0 && dfs_list_empty(&node->siblings) &&
           dfs_map_find(&files->locks, &node->entry) == NULL;
}

static bool is_free(const struct dfs_files *files, const struct files_name *name)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    return dfs_files_dircache_lacks(files, name) &&
           dfs_files_path_of(&files->nodes, name->parent, name->text, path) == DFS_OK &&
           strlen(path) < DFS_PATH_BYTES_MAX;
}

static bool creates(const struct files_change *change)
{
    return change->code == DFS_CLIENT_CREATE || change->code == DFS_CLIENT_MAKE;
}

/* The directories whose write leases the change needs. 0: it is never queued. */
static uint32_t leases_of(const struct dfs_files *files, const struct files_change *change,
                          struct files_node *ret_folders[LEASES_MAX])
{
    struct files_node *node = change->node;

    if (creates(change)) {
        ret_folders[0] = change->name->parent;
        return 1;
    }
    if (!is_plain(files, node))
        return 0;
    const bool is_folder = node->kind == DFS_KIND_FOLDER;

    ret_folders[0] = node->parent;
    ret_folders[1] = change->to != NULL ? change->to->parent : node;
    /* A lease reserves no room for a file that moves in from outside its quota. */
    const bool may_enter_quota = files->has_quotas && ret_folders[1] != ret_folders[0];

    if (change->code == DFS_CLIENT_RENAME)
        return !is_folder && !may_enter_quota && dfs_files_node_at(&files->nodes, change->to) == NULL ? 2 : 0;
    if (change->code == DFS_CLIENT_UNLINK &&
        is_folder == (((const struct dfs_m_unlink *)change->message)->kind == DFS_KIND_FOLDER))
        return is_folder ? 2 : node->handles == 0 && (node->dirty == NULL || node->is_closing);
    return change->code == DFS_CLIENT_SET_ATTRIBUTES && node->dirty == NULL ? (is_folder ? 2 : 1) : 0;
}

static bool will_succeed(const struct dfs_files *files, const struct files_change *change)
{
    const struct files_write_leases *leases = &files->write_leases;
    const struct files_node *node = change->node;

    if (creates(change))
        return is_free(files, change->name) && leases->entries_used < DFS_ENTRY_RANGE &&
               leases->by_entry.count < DFS_WRITE_LEASES_MAX && files->nodes.by_number.count < files->nodes.most;
    if (dfs_files_dircache_left(files, node) == 0)
        return false;
    if (change->code == DFS_CLIENT_UNLINK && node->kind == DFS_KIND_FOLDER)
        return dfs_files_dircache_is_complete(files, node) && dfs_files_node_child(&files->nodes, node, NULL) == NULL;
    return change->to == NULL || is_free(files, change->to);
}

/* A program that is unaware of a loss would remove its originals, or publish an incomplete tree. */
static bool may_rely_on_lost(const struct dfs_files *files, const struct files_change *change)
{
    return dfs_files_queue_has_unreported(&files->queue) && files->clock.now < files->queue.paused_until &&
           (change->code == DFS_CLIENT_UNLINK || change->to != NULL);
}

bool dfs_files_change_route(struct files_request *request, struct files_change *change)
{
    struct dfs_files *files = request->files;
    struct files_node *folders[LEASES_MAX] = {NULL};
    const uint32_t count = is_enabled(files) && is_in_burst(files) ? leases_of(files, change, folders) : 0;
    uint32_t held = 0;

    while (held < count && dfs_files_write_lease_is_held(files, folders[held]))
        held++;
    if (held < count && request->leases_asked++ < LEASES_MAX && dfs_files_write_lease_ask(request, folders[held]))
        return false;
    change->is_queued = count > 0 && held == count && will_succeed(files, change);
    /* A new inode's mode and ACL depend on the default ACL of its directory. */
    if (change->is_queued && creates(change) &&
        !dfs_files_xattrs_cached(files, change->name->parent, FILES_CURRENT, &change->parent_xattrs)) {
        change->is_queued = false;
        if (!request->has_asked_acl && !request->node->is_unborn) {
            request->has_asked_acl = true;
            dfs_files_xattrs_fetch(request);
            return false;
        }
    }
    if (change->is_queued)
        return dfs_files_queue_admits(request);
    if (creates(change))
        return dfs_files_barrier_for(request, change->name->parent);
    /* Any other change may publish what the queued ones have prepared. */
    if (!dfs_files_barrier(request))
        return false;
    if (!may_rely_on_lost(files, change))
        return true;
    request->go(request, DFS_IO, UNREPORTED_WORDS);
    return false;
}

/* Replies ---------------------------------------------------------------------------------------------------------- */

union creation {
    struct dfs_m_create create;
    struct dfs_m_make make;
};

/* Gives the message an inode number. Returns the new node, with a use. */
static struct files_node *make_node(struct dfs_files *files, const struct files_change *change, union creation *message,
                                    struct dfs_m_made *made)
{
    struct dfs_w_item *item = &made->item;
    const struct files_node *parent = change->name->parent;
    struct dfs_xattrs_text inherited;

    item->entry = files->write_leases.first_entry + files->write_leases.entries_used++;
    item->changed_ns = files->clock.wall - files->clock.wall % DFS_MILLISECONDS;
    if (change->code == DFS_CLIENT_CREATE) {
        message->create = *(const struct dfs_m_create *)change->message;
        message->create.entry = item->entry;
        message->create.exclusive = true;
        message->create.publishes = false; /* its close does, or the end of the lease */
        item->kind = DFS_KIND_FILE;
        item->attributes = message->create.attributes;
        made->state.is_reserved = made->is_new = true;
        made->lease.entry = change->name->parent->entry;
    } else {
        message->make = *(const struct dfs_m_make *)change->message;
        message->make.entry = item->entry;
        item->kind = message->make.kind;
        item->attributes = message->make.attributes;
        item->attributes.mode |= item->kind == DFS_KIND_LINK ? 0777 : 0;
        item->target = message->make.target;
    }
    item->attributes.modified_ns = files->clock.wall;
    (void)dfs_acl_inherit(change->parent_xattrs, (enum dfs_kind)item->kind,
                          change->code == DFS_CLIENT_CREATE ? message->create.umasked : message->make.umasked,
                          &item->attributes.mode, &inherited);
    made->state.has_xattrs = inherited.count > 0;
    struct files_node *node =
        dfs_files_observe(files, &(struct files_sighting){item, &made->state, ++files->nodes.turn, files->clock.now});

    dfs_files_xattrs_keep(files, node, dfs_xattrs_view(&inherited), parent->lease.cache);
    node->is_listed = files->nodes.has_listed = true; /* so that the directory stays complete */
    if (node->kind == DFS_KIND_FOLDER)
        dfs_files_write_lease_assume(files, node);
    return node;
}

static void describe(const struct dfs_files *files, const struct files_change *change, struct dfs_m_made *made)
{
    const struct files_node *node = change->node;
    const struct dfs_m_set_attributes *set = change->message;
    /* As precisely as the server keeps it. */
    const uint64_t changed_ns =
        files->clock.wall - (node->kind == DFS_KIND_FOLDER ? 0 : files->clock.wall % DFS_MILLISECONDS);

    made->state = node->state;
    made->item = (struct dfs_w_item){.kind = (uint8_t)node->kind,
                                     .entry = node->entry,
                                     .attributes = node->attributes,
                                     .changed_ns = dfs_max(node->changed_ns, changed_ns),
                                     .size_bytes = node->size_bytes,
                                     .version = node->version,
                                     .file = node->file,
                                     .blocks = node->blocks};
    if (change->code == DFS_CLIENT_SET_ATTRIBUTES)
        dfs_files_attributes_take(&made->item.attributes, set->sets, &set->attributes);
}

static void enqueue(struct dfs_files *files, const struct files_change *change)
{
    dfs_files_queue_add(files, change);
    dfs_files_write_lease_use(files, change->name != NULL ? change->name->parent : change->node->parent);
    if (change->to != NULL)
        dfs_files_write_lease_use(files, change->to->parent);
    if (change->node->kind == DFS_KIND_FOLDER)
        dfs_files_write_lease_use(files, change->node);
}

void dfs_files_change_start(struct files_request *request, const struct files_change *change,
                            void (*done)(struct files_call *call, const struct dfs_client_result *result))
{
    struct dfs_files *files = request->files;
    struct dfs_m_made made = {.touched_ns = files->clock.wall};
    struct files_change queued = *change;
    union creation creation;

    count_change(files);
    if (!change->is_queued) {
        dfs_files_call_start(&files->adapter, &request->call, change->code, change->message, done);
        return;
    }
    if (creates(change)) {
        queued.node = make_node(files, change, &creation, &made);
        queued.message = &creation;
    } else {
        describe(files, change, &made);
        (void)dfs_files_node_use(queued.node);
    }
    enqueue(files, &queued);
    files->queue.answering = queued.node;
    done(&request->call, &(struct dfs_client_result){.number = DFS_MSG_MADE, .message = &made, .item = &made.item});
    files->queue.answering = NULL;
    dfs_files_node_leave(&files->nodes, queued.node);
}

/* Closes ----------------------------------------------------------------------------------------------------------- */

bool dfs_files_close_can_wait(const struct dfs_files *files, const struct files_node *node)
{
    const struct files_dirty *dirty = node->dirty;

    if (!is_enabled(files) || !is_in_burst(files) || !is_plain(files, node))
        return false;
    const bool is_new_under_lease = node->state.is_reserved != 0 && dfs_files_dircache_left(files, node) > 0 &&
                                    dfs_files_write_lease_is_held(files, node->parent);
    const bool is_at_rest = dirty->phase == FILES_DIRTY_IDLE && dirty->pins == 0;
    const bool has_failed = dirty->failed != 0 || dirty->lost != DFS_OK || dirty->has_refused_write;

    /* A larger file is committed by its close, which costs little beside its upload. */
    return is_new_under_lease && is_at_rest && !has_failed && dirty->size_bytes <= DFS_QUEUED_FILE_BYTES_MAX &&
           !dfs_files_stage_is_short(files);
}

void dfs_files_close_later(struct dfs_files *files, struct files_node *node, const struct files_handle *handle)
{
    enqueue(files, &(struct files_change){.code = DFS_CLIENT_PUT, .node = node, .handle = handle->number});
}
