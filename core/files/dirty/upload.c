#include "core/files/dirty/upload.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/files/dirty/by_path.h"
#include "core/files/state/unfinished.h"

/* Bytes on their way to the client. */
struct pulling {
    struct files_join join;
    struct files_dirty *dirty;
    struct files_pull pull;
    uint64_t count;
};

/* Bytes for the client ------------------------------------------------------------------------------------------------------ */

static void on_pulled(struct files_join *join)
{
    struct pulling *pulling = dfs_container_of(join, struct pulling, join);
    struct files_dirty *dirty = pulling->dirty;

    dfs_files_pulled(&dirty->files->adapter, pulling->pull.token, pulling->count, join->status);
    dirty->pins--;
    dfs_files_dirty_due(dirty);
    dfs_free(pulling);
}

static bool is_kept(const struct files_upload *upload)
{
    return upload->kind != DFS_EDIT_NONE;
}

/* How much of the file is there from its beginning on. */
static uint64_t bytes_there(const struct files_upload *upload)
{
    const struct files_dirty *dirty = upload->dirty;
    const uint64_t known = dirty->stream.sent_to > upload->pulled_to ? dirty->stream.sent_to : upload->pulled_to;
    uint64_t from;
    uint64_t to;

    if (is_kept(upload))
        return upload->bytes;
    (void)dfs_files_extents_gap(&dirty->extents, known, dirty->size_bytes, &from, &to);
    return from;
}

static void on_pull(struct files_pipe *pipe, const struct files_pull *pull)
{
    struct files_upload *upload = dfs_container_of(pipe, struct files_upload, pipe);
    struct files_dirty *dirty = upload->dirty;
    struct pulling *pulling = dfs_alloc_zero(sizeof *pulling);
    const uint64_t there = bytes_there(upload);
    const uint64_t left = pull->offset < there ? there - pull->offset : 0;

    *pulling = (struct pulling){.join = {.open = 1, .done = on_pulled}, .dirty = dirty, .pull = *pull};
    pulling->count = left < pull->bytes ? left : pull->bytes;
    if (upload->pulled_to < pull->offset + pulling->count)
        upload->pulled_to = pull->offset + pulling->count;
    dirty->pins++;
    if (pull->offset < dirty->stream.sent_to) { /* the PUT begins again, which it cannot */
        dfs_files_joined(&pulling->join, DFS_NO_SPACE);
        return;
    }
    dfs_files_dirty_copy(dirty, is_kept(upload) ? &upload->extents : &dirty->extents, pull->offset, pull->buf,
                         pull->buf_offset, pulling->count, &pulling->join);
    dfs_files_relay_pull(&upload->relay, pull, pulling->count, &pulling->join);
    dfs_files_joined(&pulling->join, DFS_OK);
}

static const struct files_pipe_ops pipe_ops = {.pull = on_pull};

/* The PUT -------------------------------------------------------------------------------------------------------------------- */

/* Whether the plan sends bytes of the base that no program has changed. */
static bool has_old_bytes(const struct files_dirty *dirty, const struct files_plan *plan)
{
    uint64_t from;
    uint64_t to;

    for (uint32_t i = 0; i < plan->ranges_count; i++) {
        const struct files_range *range = &plan->ranges[i];

        if (dfs_files_extents_gap(&dirty->edits.written, range->from, dfs_min(range->to, dirty->base_bytes), &from,
                                  &to))
            return true;
    }
    return false;
}

static void snapshot(struct files_upload *upload, const struct files_plan *plan, enum dfs_edit kind)
{
    struct files_dirty *dirty = upload->dirty;

    DFS_ASSERT(!is_kept(upload) && kind != DFS_EDIT_NONE);
    for (uint32_t i = 0; i < plan->ranges_count; i++) {
        const struct files_range *range = &plan->ranges[i];

        dfs_files_extents_copy(&upload->extents, &dirty->extents, range->from, range->to, upload->bytes);
        dfs_files_relay_add(&upload->relay, range->from, range->to, upload->bytes);
        upload->bytes += range->to - range->from;
    }
    if (has_old_bytes(dirty, plan))
        upload->rewrites = dirty->base;
    dfs_files_dirty_snapshot(dirty, &upload->edits);
    upload->has_edits = true;
    upload->kind = kind;
    upload->is_unfinished = kind != DFS_EDIT_SPILL && dfs_files_unfinished_mark(dirty->files, dirty->node->entry);
    upload->reuses_blocks |= kind == DFS_EDIT_APPEND;
    upload->size_bytes = dirty->size_bytes;
    upload->change = dirty->change;
}

static struct dfs_w_edit edit_of(const struct files_upload *upload, const struct files_plan *plan)
{
    const struct files_dirty *dirty = upload->dirty;
    struct dfs_w_edit edit = plan != NULL ? plan->edit : (struct dfs_w_edit){.kind = DFS_EDIT_NONE};

    edit.base = dirty->base;
    if (!upload->by_entry)
        return edit;
    edit.kind = (uint8_t)upload->kind;
    edit.expected = dirty->node->file;
    edit.appended = plan != NULL ? plan->appended : 0;
    if (upload->kind == DFS_EDIT_REPLACE && dfs_files_dirty_is_announced(dirty)) {
        edit.merges = 1;
        edit.generation = dfs_generation_truncated(dirty->truncation.generation);
    }
    edit.keeps_previous = upload->edits.keeps_previous;
    edit.changed_ns = dirty->node->changed_ns;
    return edit;
}

/* The mtime is always sent, so that a SYNC of an unchanged file leaves it. */
static uint32_t sets_of(const struct files_upload *upload)
{
    const struct files_dirty *dirty = upload->dirty;

    return upload->edits.sets | DFS_SETS_MODIFIED | (dirty->dated_change > dirty->committed ? DFS_SETS_WRITE_TIME : 0);
}

static void tell(struct files_upload *upload)
{
    const struct files_dirty *dirty = upload->dirty;
    const struct dfs_client_put_grew grew = {.command = upload->call.number,
                                             .bytes = bytes_there(upload),
                                             .is_whole = is_kept(upload),
                                             .sets = sets_of(upload),
                                             .attributes = dirty->node->attributes,
                                             .edit = edit_of(upload, NULL),
                                             .is_unfinished = upload->is_unfinished};

    dfs_files_tell(&dirty->files->adapter, DFS_CLIENT_PUT_GREW, &grew);
}

void dfs_files_upload_grew(struct files_upload *upload)
{
    tell(upload);
}

bool dfs_files_upload_syncs(const struct files_upload *upload)
{
    return upload->is_sync || dfs_client_put_is_sync(upload->dirty->files->adapter.client, upload->call.number);
}

bool dfs_files_upload_give(struct files_upload *upload)
{
    struct files_dirty *dirty = upload->dirty;
    uint64_t stored;
    const bool is_sending = dfs_client_put_stored(dirty->files->adapter.client, upload->call.number, &stored);

    if (!is_kept(upload) && stored > dirty->stream.sent_to) {
        dfs_files_dirty_give(dirty, stored);
        dfs_client_put_gave(dirty->files->adapter.client, upload->call.number);
    }
    return is_sending;
}

void dfs_files_upload_close(struct files_upload *upload, enum dfs_edit kind)
{
    struct files_plan plan;

    dfs_files_plan_range(&plan, 0, upload->dirty->size_bytes);
    snapshot(upload, &plan, kind);
    dfs_files_plan_close(&plan);
    tell(upload);
}

void dfs_files_upload_free(struct files_upload *upload)
{
    struct files_dirty *dirty = upload->dirty;
    struct files_adapter *adapter = &dirty->files->adapter;

    dfs_files_call_drop(adapter, &upload->call);
    dfs_files_pipe_close(adapter, &upload->pipe);
    dfs_files_relay_close(&upload->relay);
    if (upload->has_edits) {
        dfs_files_dirty_restore(dirty, &upload->edits);
        dfs_files_dirty_schedule_commit(dirty);
    }
    dfs_files_edits_close(&upload->edits);
    dfs_files_extents_close(&upload->extents);
    dirty->upload = NULL;
    dfs_free(upload);
}

static void on_done(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_upload *upload = dfs_container_of(call, struct files_upload, call);

    upload->done(upload, result);
}

static void start(struct files_upload *upload, const struct files_plan *plan, const char *path)
{
    const struct files_dirty *dirty = upload->dirty;
    struct dfs_files *files = dirty->files;
    /* A patch that asks for a block size would count as a compaction. */
    const bool is_spread = is_kept(upload) && (upload->is_patch || upload->bytes > files->config.bounds.whole);
    struct dfs_client_put put = {.path = path,
                                 .source = upload->pipe.number,
                                 .size_bytes = is_kept(upload) ? upload->bytes : DFS_SIZE_UNKNOWN,
                                 .ack = files->config.ack,
                                 .durability = upload->is_sync ? DFS_DURABILITY_SYNC : files->config.durability,
                                 .rereadable = true,
                                 .grows = !is_kept(upload),
                                 .block_size_bytes =
                                     is_spread ? 0 : DFS_BLOCK_BYTES_MAX, /* the server reduces it to its own limit */
                                 .sets = sets_of(upload),
                                 .attributes = dirty->node->attributes,
                                 .parts = plan != NULL ? plan->parts : NULL,
                                 .parts_count = plan != NULL ? plan->parts_count : 0,
                                 .edit = edit_of(upload, plan),
                                 .is_unfinished = upload->is_unfinished,
                                 .rewrites = upload->rewrites,
                                 .is_patch = upload->is_patch,
                                 .patches = plan != NULL ? plan->patches : NULL,
                                 .patches_count = plan != NULL ? plan->patches_count : 0};

    if (upload->by_entry) {
        put.entry = dirty->node->entry;
        /* A program that may exit at any moment would leave its spare uploads behind. */
        put.is_awaited = dfs_files_runs_always(files) && !dfs_list_empty(&dirty->flushes) && !dirty->node->is_closing;
        put.session = upload->session = files->session.id;
    } else {
        dfs_files_by_path_address(dirty->node, is_kept(upload) ? &upload->edits : &dirty->edits, &put);
    }
    dfs_files_call_start(&files->adapter, &upload->call, DFS_CLIENT_PUT, &put, on_done);
}

static struct files_upload *upload_new(struct files_dirty *dirty, const struct files_plan *plan, enum dfs_edit kind,
                                       bool is_sync,
                                       void (*done)(struct files_upload *, const struct dfs_client_result *))
{
    struct dfs_files *files = dirty->files;
    struct files_upload *upload = dfs_alloc_zero(sizeof *upload);

    DFS_ASSERT(dirty->upload == NULL && (plan == NULL) == (kind == DFS_EDIT_NONE));
    upload->dirty = dirty;
    upload->began_at = files->clock.now;
    upload->by_entry = dfs_files_by_entry(dirty);
    upload->is_sync = is_sync || files->config.durability == DFS_DURABILITY_SYNC;
    upload->is_patch = plan != NULL && plan->is_patch;
    upload->merges = upload->is_patch && plan->edit.merges != 0;
    upload->reuses_blocks = upload->is_patch || (plan != NULL && plan->parts_count > 0);
    upload->done = done;
    dfs_files_extents_init(&upload->extents);
    dfs_files_relay_init(&upload->relay, dirty);
    dfs_files_extents_init(&upload->edits.written);
    dfs_files_pipe_open(&files->adapter, &upload->pipe, &pipe_ops);
    dirty->upload = upload;
    if (plan != NULL)
        snapshot(upload, plan, kind);
    return upload;
}

enum dfs_status dfs_files_upload_start(struct files_dirty *dirty, const struct files_plan *plan, enum dfs_edit kind,
                                       bool is_sync,
                                       void (*done)(struct files_upload *, const struct dfs_client_result *))
{
    struct dfs_files *files = dirty->files;
    char path[DFS_PATH_BYTES_MAX + 1];
    const enum dfs_status status = dfs_files_path_of(&files->nodes, dirty->node, "", path);

    if (status != DFS_OK && !dfs_files_by_entry(dirty))
        return status;
    struct files_upload *upload = upload_new(dirty, plan, kind, is_sync, done);

    start(upload, plan, dfs_files_path_said(&files->nodes, dirty->node, path));
    if (plan == NULL)
        tell(upload);
    return DFS_OK;
}

void dfs_files_upload_clone(struct files_dirty *dirty, const struct dfs_w_source *source, uint64_t offset,
                            void (*done)(struct files_upload *, const struct dfs_client_result *))
{
    struct dfs_files *files = dirty->files;
    char path[DFS_PATH_BYTES_MAX + 1];
    const struct files_plan plan = {.is_patch = true,
                                    .edit = {.keep_bytes = dirty->base_bytes, .least_bytes = dirty->size_bytes}};
    struct files_upload *upload = upload_new(dirty, &plan, DFS_EDIT_SPILL, true, done);
    const struct dfs_client_clone clone = {.put = {.path = dfs_files_path_said(&files->nodes, dirty->node, path),
                                                   .ack = files->config.ack,
                                                   .durability = DFS_DURABILITY_SYNC,
                                                   .entry = dirty->node->entry,
                                                   .session = files->session.id,
                                                   .edit = edit_of(upload, &plan),
                                                   .is_patch = true},
                                           .offset = offset,
                                           .sources = source,
                                           .sources_count = 1};

    DFS_ASSERT(upload->by_entry);
    upload->session = files->session.id;
    dfs_files_call_start(&files->adapter, &upload->call, DFS_CLIENT_CLONE, &clone, on_done);
    upload->number = upload->call.number;
}
