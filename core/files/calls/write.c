#include "core/files/calls/write.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/files/cache/session.h"
#include "core/files/calls/current.h"
#include "core/files/calls/quota.h"
#include "core/files/calls/space.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/private/stream.h"
#include "core/files/behind/queue.h"
#include "core/files/commit/writeback.h"
#include "core/files/dirty/appends.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/pages.h"
#include "core/files/state/barrier.h"
#include "core/wire/acl.h"

/* Offsets of programs are signed. */
#define SIZE_MAX_BYTES ((uint64_t)INT64_MAX)

/* The smallest page size; larger ones are multiples of it. */
#define PAGE_BYTES 4096u
#define PAGE_MAX_BYTES 65536u

/* The kernel passes on so many buffers of a direct write at a time, and each has at least one byte. */
#define GATHER_BUFFERS 256u
/* A commit waits this long for the rest of an append that the kernel may have split. */
#define SPLIT_NS DFS_SECONDS

/* The kernel turns the failure of a later part of a write into a short count, so one refusal is not enough. */
#define REFUSE_NS DFS_SECONDS

struct write {
    struct files_request base;
    struct files_join join;
    struct dfs_files_write wanted; /* with the offset that the kernel has given */
    struct files_users authors;
    uint64_t offset;
    uint64_t content; /* of the node, when the write arrived */
    bool may_lose_pages;
    bool holds_reads;
    bool has_checked_quota;
    bool has_asked_space;
    struct files_dirty *dirty; /* pinned while the stage is written */
};

void dfs_files_write_is_complete(const struct files_handle *handle)
{
    struct files_dirty *dirty = handle->target != NULL ? handle->target->dirty : NULL;

    if (dirty == NULL || dirty->split_handle != handle->number)
        return;
    dirty->split_handle = 0;
    dfs_client_timer_stop(&dirty->split_timer);
    dfs_files_dirty_due(dirty);
}

static void answer(struct files_request *request, enum dfs_status status, const char *words)
{
    const struct write *write = dfs_container_of(request, struct write, base);

    if (status != DFS_OK && dfs_files_is_writeback(request->files, &write->wanted)) {
        request->handle->has_unreported_loss = true;
        if (write->wanted.is_mapped || dfs_files_is_ending(request->files))
            dfs_files_note_loss(request->files, request->node);
    }
    dfs_files_end(request, &(struct dfs_files_result){.status = status,
                                                      .words = words,
                                                      .is_direct = dfs_files_is_direct(request->files, request->handle),
                                                      .count = status == DFS_OK ? write->wanted.bytes : 0});
}

/* Brings the kernel's pages in line with a write that bypassed them, or landed elsewhere. Returns whether the write
 * may be answered at once. */
static bool write_is_visible(struct write *write)
{
    struct dfs_files *files = write->base.files;
    struct files_node *node = write->base.node;
    struct files_node *target = write->dirty->node;
    const bool is_direct = dfs_files_is_direct(files, write->base.handle);

    target->has_grown |= target != node || write->offset > write->wanted.offset;
    if (!is_direct) {
        if (write->offset != write->wanted.offset || target != node)
            dfs_files_pages_stale(files, node); /* the writer holds pages, so it cannot wait for this */
        if (target == node)
            return true;
    } else if (target != node && node->readers > 0) {
        DFS_MARK(&files->adapter.env, MOUNT_APPEND_BESIDE_READER);
        dfs_files_pages_stale(files, node); /* the kernel extends even a frozen inode */
    }
    dfs_files_pages_stale_from(files, target, target == node ? dfs_min(write->offset, write->wanted.offset) : 0);
    /* Older kernels keep the last page, and would show zeros beyond its old end. */
    return !is_direct || node->readers == 0 || dfs_files_pages_are_valid(&write->base);
}

static void shown(struct files_request *request, enum dfs_status status, const char *words)
{
    const struct write *write = dfs_container_of(request, struct write, base);

    request->go = shown;
    if (status != DFS_OK || write->wanted.is_mapped || dfs_files_sibling_pages_are_valid(request))
        answer(request, status, words);
}

/* Twins share only what is committed, so each write through one of them is committed at once. */
static void written(struct files_request *request, enum dfs_status status, const char *words)
{
    const struct files_handle *handle = request->handle;
    const struct files_node *node = handle->target;

    request->go = shown;
    if (status == DFS_OK && node != NULL && dfs_files_writes_through(request->files, node) && node->dirty != NULL &&
        node->dirty->split_handle == 0)
        dfs_files_commit(node->dirty, request, node->dirty->change, false);
    else
        answer(request, status, words);
}

/* A direct handle overwrites after fcntl has cleared O_APPEND. Linux 6.1 then keeps the old pages of readers. */
static bool may_miss_pages(const struct write *write)
{
    const struct dfs_files *files = write->base.files;

    return dfs_files_has_kernel(files) &&
           (write->wanted.appends || write->dirty->node != write->base.node ||
            (dfs_files_is_direct(files, write->base.handle) && !write->wanted.is_mapped));
}

static void on_written(struct files_join *join)
{
    struct write *write = dfs_container_of(join, struct write, join);
    struct files_dirty *dirty = write->dirty;

    DFS_ASSERT(dirty->pins > 0);
    if (join->status != DFS_OK)
        dfs_files_dirty_lose(dirty, write->offset, write->offset + write->wanted.bytes, join->status);
    if (join->status != DFS_OK && write->wanted.appends) { /* another host's commit may have moved it meanwhile */
        DFS_MARK(&dirty->files->adapter.env, MOUNT_APPEND_NOT_CACHED);
        dfs_files_dirty_lose(dirty, dirty->edits.append_from, dirty->size_bytes, join->status);
    }
    dirty->pins--;
    dfs_files_dirty_due(dirty);
    write->base.go = written;
    write->base.written_bytes = join->status == DFS_OK ? write->wanted.bytes : 0;
    write->base.is_direct = dfs_files_is_direct(dirty->files, write->base.handle);
    if (join->status != DFS_OK || !may_miss_pages(write) || write_is_visible(write))
        written(&write->base, join->status, NULL);
}

/* Appends go to the file, also if this handle is frozen at its old content. They need not know its size. */
static struct files_node *append_target(const struct write *write)
{
    const struct files_handle *handle = write->base.handle;
    struct files_node *node = handle->target != NULL ? handle->target : handle->node;
    struct files_node *primary = dfs_files_node_primary(&write->base.files->nodes, node->entry);

    if (node->is_frozen && !dfs_files_has_changes(node) && primary != NULL)
        return primary;
    if (!handle->node->is_frozen && !dfs_files_has_changes(node))
        return handle->node; /* it follows the file again */
    return node;
}

/* NULL: the write waits. */
static struct files_node *target_of(struct write *write, enum dfs_status status)
{
    struct files_handle *handle = write->base.handle;
    struct files_node *node = write->wanted.appends    ? append_target(write)
                              : status == DFS_OK       ? dfs_files_current_for_change(&write->base)
                              : handle->target != NULL ? handle->target
                                                       : handle->node;

    if (node != NULL && handle->target != node && !handle->is_released) {
        if (handle->target != NULL && handle->target->dirty != NULL)
            dfs_files_dirty_due(handle->target->dirty);
        dfs_files_handle_target(write->base.files, handle, node);
    }
    return node;
}

void dfs_files_clear_set_id(struct files_dirty *dirty)
{
    const uint32_t mode = dirty->node->attributes.mode;

    /* The whole mode would undo a chmod that another host makes before the commit. */
    dfs_files_dirty_set(dirty, DFS_SETS_NO_SET_ID, &dirty->node->attributes);
    if (dirty->node->attributes.mode != mode)
        dfs_files_pages_stale(dirty->files, dirty->node); /* the kernel has cached the mode */
}

bool dfs_files_will_clear_set_id(const struct files_node *node)
{
    return dfs_files_has_changes(node) && (node->dirty->edits.sets & DFS_SETS_NO_SET_ID) != 0;
}

static void note_written(struct write *write, bool overwrites, bool extends)
{
    struct files_handle *handle = write->base.handle;
    struct files_dirty *dirty = write->dirty;
    const struct dfs_files_write *wanted = &write->wanted;

    if (wanted->is_unprivileged)
        dfs_files_clear_set_id(dirty);
    dfs_files_dirty_note_handle(dirty, handle, overwrites, extends || wanted->appends);
    if (wanted->appends)
        dfs_files_appends_add(dirty, handle->number, wanted->bytes);
    dfs_files_write_is_complete(handle);
    dirty->may_be_gathered = wanted->appends && dfs_files_is_direct(dirty->files, handle) &&
                             wanted->bytes >= GATHER_BUFFERS && wanted->bytes < PAGE_MAX_BYTES;
    if (wanted->appends && dfs_files_has_kernel(dirty->files) && !dfs_files_is_direct(dirty->files, handle) &&
        wanted->bytes < PAGE_MAX_BYTES && wanted->offset % PAGE_MAX_BYTES != 0 &&
        (wanted->offset + wanted->bytes) % PAGE_BYTES == 0) {
        dirty->split_handle = handle->number;
        dfs_client_timer_set_after(&dirty->split_timer, SPLIT_NS);
    }
}

/* No program would repeat the pages that the kernel writes back, or the second part of a split append. */
static bool may_be_refused(const struct write *write, const struct files_dirty *dirty)
{
    return !dfs_files_is_writeback(dirty->files, &write->wanted) && dirty->split_handle == 0;
}

/* Tells the writer that the cluster or a quota is full, or returns OK. If the timer retries a refused upload, writes
 * fail until that succeeds. Otherwise only further writes can lead to another attempt. */
static enum dfs_status refusal_of(const struct write *write, struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;

    if (files->clock.now < dirty->refuses_until) {
        if (!dfs_files_policy_is_timed(dirty) || dirty->lost != DFS_OK)
            dirty->refuses_until = dfs_time_min(dirty->refuses_until, files->clock.now + REFUSE_NS);
        return dirty->refusal;
    }
    return dfs_files_space_lacks(files, dirty->edits.written.bytes + write->wanted.bytes) ? DFS_NO_SPACE : DFS_OK;
}

/* A private file must not appear without the refused bytes. One that the timer commits appears in parts anyway, so its
 * accepted writes must still be stored. */
static void note_refused(const struct write *write, struct files_dirty *dirty, enum dfs_status status)
{
    const bool begins_file = !write->wanted.appends && dirty->node->state.is_reserved != 0;

    if (!dfs_files_runs_always(dirty->files) || dfs_files_policy_is_timed(dirty))
        return;
    if (!begins_file && !dfs_files_edits_have_offsets(&dirty->edits))
        return;
    dirty->has_refused_write = true;
    if (status == DFS_QUOTA_EXCEEDED) /* so that the close names the same cause */
        dirty->refusal = status;
}

static void note_waiting_for_room(struct write *write)
{
    struct dfs_files *files = write->base.files;
    struct files_node *node = write->base.node;

    write->may_lose_pages = write->may_lose_pages || node->invalidating != 0;
    if (!dfs_files_has_kernel(files) || write->wanted.appends || dfs_files_is_direct(files, write->base.handle) ||
        dfs_files_is_writeback(files, &write->wanted))
        return;
    write->holds_reads = true;
    node->held.from = write->wanted.offset;
    node->held.to = write->wanted.offset + write->wanted.bytes;
}

/* false: the write waits for the metadata server's figures. */
static bool knows_room(struct write *write, const struct files_dirty *dirty)
{
    const uint64_t end = write->offset + write->wanted.bytes;

    if (!dfs_files_space_admits(&write->base, dirty->edits.written.bytes + write->wanted.bytes,
                                &write->has_asked_space)) {
        note_waiting_for_room(write);
        return false;
    }
    if (write->has_checked_quota || dirty->files->clock.now < dirty->refuses_until ||
        !dfs_files_quota_is_near(dirty, end))
        return true;
    write->has_checked_quota = true;
    note_waiting_for_room(write);
    dfs_files_quota_check(&write->base, dirty, end, write->wanted.bytes);
    return false;
}

static void try_write(struct files_request *request, enum dfs_status status, const char *words)
{
    struct write *write = dfs_container_of(request, struct write, base);
    struct dfs_files *files = request->files;
    /* Appends continue after lost writes, which fsync or close reports. Other files must not commit with a hole. */
    const enum dfs_status error =
        write->wanted.appends && !request->handle->is_broken ? DFS_OK : request->handle->error;
    const bool is_fenced =
        dfs_files_fences_stop(&files->fences, &files->config.processes, write->authors, request->node->entry) ||
        (request->node->discards > 0 && dfs_files_is_writeback(files, &write->wanted));

    /* A program may close its lock file, which lifts the fence, and then retry what it had written under the lock. */
    const bool may_be_retried = !write->wanted.appends && !dfs_files_is_writeback(files, &write->wanted);

    if (is_fenced && may_be_retried &&
        dfs_files_fences_bind(&files->fences, &files->config.processes, write->authors)) {
        request->handle->error = DFS_SESSION_ENDED;
        request->handle->is_broken = true;
    }
    if (is_fenced || error != DFS_OK) {
        answer(request, error != DFS_OK ? error : DFS_SESSION_ENDED,
               is_fenced ? dfs_files_fenced_words : "earlier writes to this file were lost; see the mount's log");
        return;
    }
    if (dfs_files_request_is_abandoned(request))
        status = DFS_ABORTED;
    if (status == DFS_OK)
        dfs_files_queue_withdraw(files, request->handle);
    if (status == DFS_OK && !dfs_files_barrier_for_content(request, request->node)) {
        write->may_lose_pages = write->may_lose_pages || request->node->invalidating != 0;
        return;
    }
    write->may_lose_pages = write->may_lose_pages || (request->node->is_frozen && !write->wanted.appends);
    struct files_node *target = target_of(write, status);

    if (target == NULL)
        return;
    struct files_dirty *dirty = dfs_files_dirty_of(files, target);
    struct dfs_files_write placed = write->wanted;

    placed.offset = write->offset = write->wanted.appends ? dirty->size_bytes : write->wanted.offset;
    if (status == DFS_OK && may_be_refused(write, dirty)) {
        if (!knows_room(write, dirty))
            return;
        status = refusal_of(write, dirty);
        words = status != DFS_OK ? dfs_files_refusal_words(status) : words;
    }
    if (dfs_files_is_refusal(status))
        note_refused(write, dirty, status);
    if (status == DFS_OK &&
        (placed.offset > SIZE_MAX_BYTES - placed.bytes || !dfs_files_dirty_fits(dirty, placed.offset + placed.bytes)))
        status = DFS_TOO_LARGE;
    if (status != DFS_OK) { /* nothing has changed */
        answer(request, status, words);
        return;
    }
    if (!dfs_files_writeback_admits(dirty, request, placed.appends ? FILES_EDITS_APPENDS : FILES_EDITS_AT_OFFSETS)) {
        note_waiting_for_room(write);
        return;
    }
    const bool overwrites = placed.offset < dirty->base_bytes;
    const bool extends = dfs_files_runs_always(files) && placed.offset + placed.bytes > dirty->size_bytes;
    const uint64_t size_before = dirty->size_bytes;

    dfs_files_dirty_note_authors(dirty, write->authors);
    write->dirty = dirty;
    write->join = (struct files_join){.open = 1, .done = on_written};
    dfs_files_stream_before_change(dirty, placed.offset, placed.offset + placed.bytes);
    dfs_files_stream_before_hole(dirty, placed.offset);
    if (dfs_files_dirty_write(dirty, &placed, &write->join) != DFS_OK) {
        note_waiting_for_room(write);
        dfs_files_backpressure_wait(request);
        return;
    }
    /* While it waited for room, the kernel may have dropped the written pages and read the old bytes again. */
    if ((write->may_lose_pages || write->content != request->node->content) && request->node->readers > 0)
        dfs_files_pages_stale(files, request->node);
    files->grown_bytes += dirty->size_bytes - size_before;
    dirty->pins++;
    note_written(write, overwrites, extends);
    dfs_files_joined(&write->join, DFS_OK);
}

static void write_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct write *write = dfs_container_of(request, struct write, base);
    struct dfs_files *files = request->files;

    if (!write->holds_reads) {
        try_write(request, status, words);
        return;
    }
    struct files_node *node = dfs_files_node_use(request->node); /* the write may end */

    write->holds_reads = false;
    node->held.from = node->held.to = 0;
    try_write(request, status, words);
    dfs_files_wake(&node->held.reads, DFS_OK, NULL);
    dfs_files_node_leave(&files->nodes, node);
}

void dfs_files_on_write(struct dfs_files *files, uint64_t id, const struct dfs_files_write *wanted)
{
    struct files_handle *handle = dfs_files_handle_of(files, id, wanted->handle);

    if (handle == NULL)
        return;
    if (!handle->access.writes) {
        dfs_files_answer_status(files, id, DFS_BAD_USAGE, "the file is not open for writing");
        return;
    }
    if (wanted->bytes == 0) {
        dfs_files_answer_status(files, id, DFS_OK, NULL);
        return;
    }
    struct write *write = dfs_files_request_new(files, id, DFS_FILES_WRITE, sizeof *write);

    dfs_files_request_handle(&write->base, handle);
    write->base.go = write_go;
    write->base.buf = dfs_buf_ref(wanted->buf);
    write->wanted = *wanted;
    write->authors =
        dfs_files_is_writeback(files, wanted) ? handle->node->openers : dfs_files_request_user(&write->base);
    write->content = handle->node->content;
    write_go(&write->base, DFS_OK, NULL);
}
