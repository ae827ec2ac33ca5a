#include "core/files/calls/copy.h"

#include "core/base/minmax.h"
#include "core/files/cache/session.h"
#include "core/files/calls/write.h"
#include "core/files/commit/phase.h"
#include "core/files/dirty/fill.h"
#include "core/files/dirty/pages.h"
#include "core/files/dirty/upload.h"
#include "core/files/state/barrier.h"

struct copy {
    struct files_request base; /* other: the source */
    struct dfs_files_copy wanted;
    uint64_t upload; /* the number of its call, once it has begun */
};

static void decline(struct files_request *request)
{
    dfs_files_end_status(request, DFS_REFUSED, "this range cannot be shared; read and write it instead");
}

/* Only committed bytes have blocks. A spill is synced, so it could share none of an unsynced file. */
static bool may_clone_from(const struct files_node *node)
{
    return node->kind == DFS_KIND_FILE && !dfs_files_has_changes(node) && !node->is_unborn && node->state.is_async == 0;
}

/* All other cases are rare, and WRITE knows how to handle them. */
static bool may_clone_to(const struct files_request *request)
{
    const struct dfs_files *files = request->files;
    const struct files_handle *handle = request->handle;
    const struct files_node *node = handle->node;

    return dfs_files_runs_always(files) && !files->config.has_writeback_cache && !handle->access.appends &&
           !handle->access.syncs && handle->error == DFS_OK && handle->target == node && !handle->is_released &&
           !node->is_frozen && dfs_list_empty(&node->siblings) && node->entry != request->other->entry;
}

static bool is_ready(const struct files_dirty *dirty)
{
    return dirty->phase == FILES_DIRTY_IDLE && dirty->preparing == NULL && dirty->lost == DFS_OK &&
           dirty->edits.append_from == dirty->size_bytes && dirty->spill.state != FILES_SPILL_CONFLICTED &&
           dfs_list_empty(&dirty->flushes);
}

/* The copy whose upload this is, unless its program has been told that it failed. */
static struct copy *waiting_for(const struct files_upload *upload, uint64_t number)
{
    dfs_list_each(at, &upload->dirty->idle)
    {
        struct files_request *request = dfs_container_of(at, struct files_request, waits);

        if (request->code == DFS_FILES_COPY && !dfs_files_request_is_abandoned(request) &&
            dfs_container_of(request, struct copy, base)->upload == number)
            return dfs_container_of(request, struct copy, base);
    }
    return NULL;
}

/* The spill has the range and the truncations. The staged writes outside the range stay uncommitted on top of it. */
static void take_spill(struct files_upload *upload, const struct dfs_m_put_done *done, struct dfs_w_span range)
{
    struct files_dirty *dirty = upload->dirty;
    const uint64_t size_bytes = dfs_max(upload->size_bytes, range.to);
    struct files_edits spilled = {.cut_to = upload->edits.cut_to, .least_bytes = range.to, .append_from = size_bytes};

    dfs_files_extents_init(&spilled.written);
    dfs_files_extents_put(&spilled.written, range.from, range.to, range.from);
    dfs_files_dirty_note_spill(dirty, &spilled, size_bytes);
    dfs_files_extents_close(&spilled.written);
    dfs_files_extents_cut(&upload->edits.written, range.from, range.to);
    upload->edits.cut_to = UINT64_MAX;
    dfs_files_upload_free(upload);
    dirty->spill.blocks = done->blocks;
    dfs_files_fills_drop(dirty);
    dfs_files_dirty_touch(dirty, range.to);
    dfs_files_dirty_rebase(dirty, &done->file, size_bytes, true);
}

static void on_cloned(struct files_upload *upload, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = upload->dirty;
    struct copy *copy = waiting_for(upload, upload->number);

    dfs_files_session_check(dirty->files, upload->session, result->status);
    /* A spill that is not used expires by itself. */
    if (result->status != DFS_OK || copy == NULL || dirty->change != upload->change) {
        dfs_files_upload_free(upload);
        dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "failed");
        return;
    }
    const struct dfs_w_span range = {copy->wanted.offset, copy->wanted.offset + copy->wanted.bytes};
    struct files_handle *handle = copy->base.handle;
    const bool overwrites = range.from < dirty->base_bytes;
    const bool extends = range.to > dirty->size_bytes;

    take_spill(upload, result->message, range);
    dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "put_done");
    if (copy->base.uid != 0)
        dfs_files_clear_set_id(dirty);
    dfs_files_dirty_note_handle(dirty, handle, overwrites, extends);
    dfs_files_pages_stale_from(dirty->files, dirty->node, range.from);
    dfs_files_wake(&dirty->waiting, DFS_OK, NULL);
    copy->base.written_bytes = copy->wanted.bytes;
}

static uint64_t progress_of(const struct files_request *request)
{
    uint64_t done = 0;
    uint64_t total;

    (void)dfs_client_progress(request->files->adapter.client,
                              dfs_container_of_const(request, struct copy, base)->upload, &done, &total);
    return done;
}

static void begin(struct copy *copy, struct files_dirty *dirty)
{
    struct files_request *request = &copy->base;
    const struct dfs_w_source source = {request->other->file, copy->wanted.from_offset, copy->wanted.bytes};

    /* From here on, it is a change that a fence can discard, and a new file is a replacement. */
    dfs_files_dirty_note_authors(dirty, dfs_files_request_user(request));
    dfs_files_dirty_touch(dirty, 0);
    request->handle->change = dirty->change;
    dirty->fill_status = DFS_OK;
    dfs_files_phase_enter(dirty, FILES_DIRTY_PREPARING, "command");
    dfs_files_upload_clone(dirty, &source, copy->wanted.offset, on_cloned);
    dfs_files_phase_enter(dirty, FILES_DIRTY_UPLOADING, "ready");
    copy->upload = dirty->upload->number;
    request->progress = progress_of;
    dfs_list_push(&dirty->idle, &request->waits);
}

static void copy_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct copy *copy = dfs_container_of(request, struct copy, base);
    struct dfs_files_copy *wanted = &copy->wanted;
    const struct files_node *source = request->other;

    (void)words;
    if (request->written_bytes > 0) {
        dfs_files_end(request, &(struct dfs_files_result){.count = request->written_bytes});
        return;
    }
    wanted->bytes = dfs_min(wanted->bytes, source->size_bytes - dfs_min(wanted->from_offset, source->size_bytes));
    if (status != DFS_OK || copy->upload != 0 || wanted->bytes < request->files->config.bounds.clone ||
        wanted->offset > INT64_MAX - wanted->bytes || !may_clone_from(source) || !may_clone_to(request)) {
        decline(request);
        return;
    }
    if (!dfs_files_barrier_for(request, request->node) || !dfs_files_session_admits(request))
        return;
    struct files_dirty *dirty = dfs_files_dirty_of(request->files, request->node);

    if (dirty->phase == FILES_DIRTY_UPLOADING)
        dfs_list_push(&dirty->idle, &request->waits);
    else if (is_ready(dirty))
        begin(copy, dirty);
    else
        decline(request);
}

void dfs_files_on_copy(struct dfs_files *files, uint64_t id, const struct dfs_files_copy *wanted)
{
    const struct files_handle *from = dfs_files_handle_of(files, id, wanted->from_handle);
    struct files_handle *handle = from != NULL ? dfs_files_handle_of(files, id, wanted->handle) : NULL;

    if (handle == NULL)
        return;
    if (!from->access.reads || !handle->access.writes) {
        dfs_files_answer_status(files, id, DFS_BAD_USAGE,
                                "the source must be open for reading, the target for writing");
        return;
    }
    struct copy *copy = dfs_files_request_new(files, id, DFS_FILES_COPY, sizeof *copy);

    dfs_files_request_handle(&copy->base, handle);
    copy->base.other = dfs_files_node_use(from->node);
    copy->base.go = copy_go;
    copy->wanted = *wanted;
    copy->wanted.bytes = dfs_min(wanted->bytes, DFS_FILES_COPY_BYTES_MAX);
    copy_go(&copy->base, DFS_OK, NULL);
}
