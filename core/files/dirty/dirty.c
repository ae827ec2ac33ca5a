#include "core/files/dirty/dirty.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/files/dirty/origin.h"
#include "core/wire/acl.h"

#include <string.h>

static const char *const phase_names[] = {
#define X(name) #name,
    FILES_DIRTY_PHASES(X)
#undef X
};

#define TO(phase) (1u << FILES_DIRTY_##phase)
static const uint32_t phase_edges[FILES_DIRTY_PHASE_COUNT] = {
    [FILES_DIRTY_IDLE] = TO(PREPARING) | TO(STREAMING),
    [FILES_DIRTY_PREPARING] = TO(UPLOADING) | TO(IDLE),
    [FILES_DIRTY_STREAMING] = TO(UPLOADING) | TO(IDLE),
    [FILES_DIRTY_UPLOADING] = TO(IDLE),
};
static const struct dfs_path paths[] = {
    {FILES_DIRTY_IDLE, "command", TO(PREPARING) | TO(STREAMING)},
    {FILES_DIRTY_PREPARING, "ready", TO(UPLOADING)},
    {FILES_DIRTY_PREPARING, "aborted failed", TO(IDLE)},
    {FILES_DIRTY_STREAMING, "command", TO(UPLOADING)},
    {FILES_DIRTY_STREAMING, "aborted failed", TO(IDLE)},
    {FILES_DIRTY_UPLOADING, "put_done retry aborted failed", TO(IDLE)},
};
#undef TO
const struct dfs_gate dfs_files_dirty_gate = {
    "dirty", phase_names, phase_edges, FILES_DIRTY_PHASE_COUNT, "a file being written", DFS_GATE_PATHS(paths)};

/* Appends are committed within 5 s. */
#define COMMIT_AFTER_NS (4 * DFS_SECONDS)

/* This share of the stage is reserved for old bytes that reads and commits have to fetch. */
#define FILL_SHARE 4
/* Below DFS_BLOCKS_PER_FILE_MAX by what an upload in flight and other hosts may add. */
#define SLICES_MAX 1000000

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Life ------------------------------------------------------------------------------------------------------------- */

static void on_commit_timer(struct client_timer *timer)
{
    struct files_dirty *dirty = dfs_container_of(timer, struct files_dirty, commit_timer);

    dirty->is_commit_due = true;
    dfs_files_dirty_due(dirty);
}

static void on_split_timer(struct client_timer *timer)
{
    struct files_dirty *dirty = dfs_container_of(timer, struct files_dirty, split_timer);

    dirty->split_handle = 0;
    dfs_files_dirty_due(dirty);
}

static void on_pace_timer(struct client_timer *timer)
{
    struct files_dirty *dirty = dfs_container_of(timer, struct files_dirty, pace_timer);
    struct dfs_list writes;

    dfs_list_init(&writes);
    dfs_list_each(at, &dirty->idle)
    {
        if (dfs_container_of(at, struct files_request, waits)->code == DFS_FILES_WRITE) {
            dfs_list_remove(at);
            dfs_list_push(&writes, at);
        }
    }
    dfs_files_wake(&writes, DFS_OK, NULL);
}

static void on_gather_timer(struct client_timer *timer)
{
    struct files_dirty *dirty = dfs_container_of(timer, struct files_dirty, gather_timer);

    dirty->has_gathered = true;
    dfs_files_dirty_due(dirty);
}

static void on_tail_timer(struct client_timer *timer)
{
    dfs_files_dirty_due(dfs_container_of(timer, struct files_dirty, tail_timer));
}

static void on_truncation_timer(struct client_timer *timer)
{
    dfs_files_dirty_due(dfs_container_of(timer, struct files_dirty, truncation.timer));
}

static void forget_unsynced(struct files_dirty *dirty)
{
    dfs_files_call_drop(&dirty->files->adapter, &dirty->unsynced_call);
    dfs_files_extents_close(&dirty->unsynced);
    dirty->unsynced_to = 0;
    if (dirty->reuse == FILES_REUSE_SYNCED)
        dirty->reuse = FILES_REUSE_ALL;
}

void dfs_files_dirty_reset(struct files_dirty *dirty)
{
    const struct files_node *node = dirty->node;

    DFS_ASSERT(dirty->upload == NULL && dfs_list_empty(&dirty->fills));
    dfs_files_extents_cut(&dirty->extents, 0, UINT64_MAX);
    dfs_files_edits_close(&dirty->edits);
    dfs_files_edits_init(&dirty->edits, node->size_bytes);
    forget_unsynced(dirty);
    dirty->base = node->file;
    dirty->base_size_bytes = node->size_bytes;
    dirty->base_bytes = node->size_bytes;
    dirty->size_bytes = node->size_bytes;
    dirty->change = dirty->files->change_last;
    dirty->committed = dirty->change;
    dirty->spill.state = FILES_SPILL_NONE;
    dirty->lost = DFS_OK;
    dirty->stream.sent_to = 0;
    dirty->has_refused_write = false;
    dfs_files_origin_on_settled(dirty);
    dirty->refusal = DFS_OK;
    dirty->refuses_until = 0;
    dirty->is_commit_due = false;
    dfs_client_timer_stop(&dirty->commit_timer);
}

struct files_dirty *dfs_files_dirty_of(struct dfs_files *files, struct files_node *node)
{
    struct files_dirty *dirty = node->dirty;

    if (dirty != NULL)
        return dirty;
    dirty = dfs_alloc_zero(sizeof *dirty);
    dirty->files = files;
    dirty->node = dfs_files_node_use(node);
    dirty->stage = dfs_files_stage_new(&files->stages);
    dfs_files_extents_init(&dirty->extents);
    dfs_files_edits_init(&dirty->edits, 0);
    dfs_files_edits_init(&dirty->spill.edits, UINT64_MAX);
    dfs_files_extents_init(&dirty->unsynced);
    dfs_client_timer_init(&dirty->commit_timer, &files->clock, on_commit_timer);
    dfs_client_timer_init(&dirty->split_timer, &files->clock, on_split_timer);
    dfs_client_timer_init(&dirty->gather_timer, &files->clock, on_gather_timer);
    dfs_client_timer_init(&dirty->pace_timer, &files->clock, on_pace_timer);
    dfs_client_timer_init(&dirty->tail_timer, &files->clock, on_tail_timer);
    dfs_client_timer_init(&dirty->truncation.timer, &files->clock, on_truncation_timer);
    dfs_list_init(&dirty->due);
    dfs_list_init(&dirty->fills);
    dfs_list_init(&dirty->waiting);
    dfs_list_init(&dirty->flushes);
    dfs_list_init(&dirty->idle);
    dfs_list_push(&files->dirty_files, &dirty->link);
    dfs_files_dirty_reset(dirty);
    dfs_files_dirty_due(dirty);
    node->dirty = dirty;
    return dirty;
}

void dfs_files_dirty_free(struct files_dirty *dirty)
{
    struct files_node *node = dirty->node;

    DFS_ASSERT(dirty->pins == 0 && dirty->upload == NULL && dfs_list_empty(&dirty->fills) &&
               dfs_list_empty(&dirty->flushes) && dfs_list_empty(&dirty->waiting) && dfs_list_empty(&dirty->idle));
    node->dirty = NULL;
    dfs_files_stage_free(dirty->stage);
    dfs_files_extents_close(&dirty->extents);
    dfs_files_edits_close(&dirty->spill.edits);
    dfs_files_edits_close(&dirty->edits);
    dfs_files_layout_drop(&dirty->layout);
    forget_unsynced(dirty);
    dfs_client_timer_stop(&dirty->commit_timer);
    dfs_client_timer_stop(&dirty->split_timer);
    dfs_client_timer_stop(&dirty->gather_timer);
    dfs_client_timer_stop(&dirty->pace_timer);
    dfs_client_timer_stop(&dirty->tail_timer);
    dfs_client_timer_stop(&dirty->truncation.timer);
    dfs_files_call_drop(&dirty->files->adapter, &dirty->truncation.call);
    dfs_free(dirty->appends.at);
    dfs_list_remove(&dirty->due);
    dfs_list_remove(&dirty->link);
    dfs_files_node_leave(&dirty->files->nodes, node);
    dfs_free(dirty);
}

void dfs_files_dirty_due(struct files_dirty *dirty)
{
    if (!dfs_list_linked(&dirty->due))
        dfs_list_push(&dirty->files->due, &dirty->due);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

void dfs_files_dirty_schedule_commit(struct files_dirty *dirty)
{
    if (dfs_files_runs_always(dirty->files) && !dfs_heap_has(&dirty->commit_timer.item))
        dfs_client_timer_set_after(&dirty->commit_timer, COMMIT_AFTER_NS);
}

static void changed(struct files_dirty *dirty)
{
    const dfs_wall_ns wall = dirty->files->clock.wall;

    dirty->change = ++dirty->files->change_last;
    /* The metadata server keeps milliseconds, and the commit must not change what programs have seen. */
    dirty->node->changed_ns = most(wall - wall % DFS_MILLISECONDS, dirty->node->changed_ns);
    dfs_files_dirty_due(dirty);
}

static void content_changed(struct files_dirty *dirty)
{
    dfs_files_node_show_times(dirty->node, NULL);
    dirty->node->attributes.modified_ns = dirty->files->clock.wall;
    dirty->edits.sets |= DFS_SETS_MODIFIED;
    dirty->has_refused_write = false;
    dfs_files_dirty_schedule_commit(dirty);
    changed(dirty);
    dirty->dated_change = dirty->change;
}

void dfs_files_attributes_take(struct dfs_w_attributes *own, uint32_t sets, const struct dfs_w_attributes *from)
{
    if ((sets & DFS_SETS_MODE) != 0)
        own->mode = from->mode;
    else if ((sets & DFS_SETS_NO_SET_ID) != 0)
        own->mode = dfs_mode_without_set_id(own->mode);
    if ((sets & DFS_SETS_UID) != 0)
        own->uid = from->uid;
    if ((sets & DFS_SETS_GID) != 0)
        own->gid = from->gid;
    if ((sets & DFS_SETS_MODIFIED) != 0)
        own->modified_ns = from->modified_ns;
}

void dfs_files_dirty_set(struct files_dirty *dirty, uint32_t sets, const struct dfs_w_attributes *attributes)
{
    dfs_files_attributes_take(&dirty->node->attributes, sets, attributes);
    dirty->edits.sets |= sets & (DFS_SETS_ALL | DFS_SETS_NO_SET_ID);
    if ((sets & DFS_SETS_MODIFIED) != 0)
        dirty->dated_change = 0;
    changed(dirty);
}

void dfs_files_dirty_lose(struct files_dirty *dirty, uint64_t from, uint64_t to, enum dfs_status status)
{
    if (from >= to)
        return;
    if (dirty->lost == DFS_OK) {
        dirty->lost_from = from;
        dirty->lost_to = to;
    }
    if (from < dirty->lost_from)
        dirty->lost_from = from;
    if (to > dirty->lost_to)
        dirty->lost_to = to;
    dirty->lost = status;
    dfs_files_dirty_due(dirty);
}

/* Frees the room of these bytes in the stage. */
static void give(struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    for (const struct files_extent *extent = dfs_files_extents_find(&dirty->extents, from);
         extent != NULL && extent->from < to; extent = dfs_files_extents_next(extent)) {
        const uint64_t first = most(extent->from, from);

        if (!dfs_files_extent_is_zeros(extent))
            dfs_files_stage_give(dirty->stage, extent->position + (first - extent->from),
                                 least(extent->to, to) - first);
    }
}

void dfs_files_dirty_give(struct files_dirty *dirty, uint64_t to)
{
    give(dirty, dirty->stream.sent_to, to);
    dfs_files_extents_cut(&dirty->extents, 0, to);
    dirty->stream.sent_to = to;
}

/* These bytes are right now, so they are not lost any more. What lies between two lost parts counts as lost until it is
 * written. */
static void found(struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    if (dirty->lost == DFS_OK)
        return;
    if (from <= dirty->lost_from && to > dirty->lost_from)
        dirty->lost_from = to;
    else if (to >= dirty->lost_to && from < dirty->lost_to)
        dirty->lost_to = from;
    if (dirty->lost_from >= dirty->lost_to)
        dirty->lost = DFS_OK;
}

static void fix_offsets(struct files_dirty *dirty, uint64_t end)
{
    dfs_files_edits_fix(&dirty->edits, end, dirty->size_bytes);
    dfs_files_origin_on_offsets(dirty);
}

/* A write can wait for room, but a fill cannot, and the commit that would make room may need one. */
static bool leaves_room_for_fills(const struct dfs_files *files, uint64_t bytes)
{
    const struct files_stages *stages = &files->stages;
    const uint64_t limit = dfs_files_stages_limit(stages);
    const uint64_t reserve = dfs_files_runs_always(files) ? limit / FILL_SHARE : 0;

    return stages->bytes == 0 || stages->bytes + bytes <= limit - reserve;
}

bool dfs_files_dirty_fits(const struct files_dirty *dirty, uint64_t end)
{
    const uint64_t stored = dirty->base_bytes == 0              ? 0
                            : dfs_files_dirty_is_spilled(dirty) ? dirty->spill.blocks
                                                                : dirty->node->blocks;

    return end <= INT64_MAX && stored + 2 * dirty->edits.written.all.count < SLICES_MAX;
}

enum dfs_status dfs_files_dirty_write(struct files_dirty *dirty, const struct dfs_files_write *write,
                                      struct files_join *join)
{
    const uint64_t offset = write->offset;
    const uint64_t end = offset + write->bytes;
    const struct files_extent *extent = dfs_files_extents_find(&dirty->extents, offset);
    uint64_t position;

    if (dirty->phase != FILES_DIRTY_UPLOADING && extent != NULL && extent->from <= offset && extent->to >= end &&
        !dfs_files_extent_is_zeros(extent))
        position = extent->position + (offset - extent->from);
    else if (leaves_room_for_fills(dirty->files, write->bytes) &&
             dfs_files_stage_take(dirty->stage, write->bytes, &position))
        dfs_files_extents_put(&dirty->extents, offset, end, position);
    else
        return DFS_NO_SPACE;
    dfs_files_extents_put(&dirty->edits.written, offset, end, offset);
    found(dirty, offset, end);
    dirty->size_bytes = most(dirty->size_bytes, end);
    if (!write->appends)
        fix_offsets(dirty, end);
    content_changed(dirty);
    if (write->is_mapped)
        dirty->mapped_change = dirty->change;
    dfs_files_stage_write(dirty->stage, position, write->buf, write->buf_offset, write->bytes, join);
    return DFS_OK;
}

void dfs_files_dirty_truncate(struct files_dirty *dirty, uint64_t size_bytes)
{
    dfs_files_extents_cut(&dirty->extents, size_bytes, UINT64_MAX);
    found(dirty, size_bytes, UINT64_MAX);
    dirty->base_bytes = least(dirty->base_bytes, size_bytes);
    dirty->size_bytes = size_bytes;
    dfs_files_edits_truncate(&dirty->edits, size_bytes);
    dfs_files_origin_on_truncate(dirty, size_bytes);
    content_changed(dirty);
    dirty->refuses_until = 0; /* the file may fit now */
}

void dfs_files_dirty_zero(struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    DFS_ASSERT(from < to && to <= dirty->size_bytes);
    dfs_files_extents_put(&dirty->extents, from, to, FILES_ZEROS + from);
    dfs_files_extents_put(&dirty->edits.written, from, to, FILES_ZEROS + from);
    found(dirty, from, to);
    fix_offsets(dirty, to);
    content_changed(dirty);
}

void dfs_files_dirty_touch(struct files_dirty *dirty, uint64_t end)
{
    dirty->size_bytes = most(dirty->size_bytes, end);
    fix_offsets(dirty, end);
    content_changed(dirty);
}

void dfs_files_dirty_note_handle(struct files_dirty *dirty, struct files_handle *handle, bool overwrites, bool extends)
{
    handle->change = dirty->change;
    if (overwrites && !handle->has_overwritten) {
        handle->has_overwritten = true;
        dirty->edits.keeps_previous = true;
    }
    /* As with `job > file`. libdfs commits only when it is asked to. */
    if (extends && handle->has_committed && dfs_files_runs_always(dirty->files))
        dirty->timed_change = dirty->change;
}

void dfs_files_dirty_extend(struct files_dirty *dirty, uint64_t size_bytes)
{
    DFS_ASSERT(size_bytes >= dirty->size_bytes);
    dirty->size_bytes = size_bytes;
    fix_offsets(dirty, size_bytes);
    content_changed(dirty);
}

/* Versions --------------------------------------------------------------------------------------------------------- */

void dfs_files_dirty_snapshot(struct files_dirty *dirty, struct files_edits *edits)
{
    dfs_files_edits_move(edits, &dirty->edits);
    dfs_files_edits_init(&dirty->edits, dirty->size_bytes);
    dfs_files_origin_on_snapshot(dirty);
    dirty->has_gathered = false;
    dfs_client_timer_stop(&dirty->gather_timer);
    dirty->is_commit_due = false;
    dfs_client_timer_stop(&dirty->commit_timer);
}

void dfs_files_dirty_restore(struct files_dirty *dirty, struct files_edits *edits)
{
    dfs_files_edits_add(edits, &dirty->edits);
    dfs_files_edits_move(&dirty->edits, edits);
}

void dfs_files_dirty_note_spill(struct files_dirty *dirty, const struct files_edits *edits, uint64_t size_bytes)
{
    struct files_spill *spill = &dirty->spill;

    if (spill->state == FILES_SPILL_NONE) {
        dfs_files_edits_close(&spill->edits);
        dfs_files_edits_init(&spill->edits, UINT64_MAX);
        spill->state = FILES_SPILL_MOVABLE;
    }
    if (dfs_files_dirty_is_parked(dirty))
        spill->state = FILES_SPILL_MOVABLE;
    dfs_files_edits_add(&spill->edits, edits);
    dfs_files_edits_drop_appends(&spill->edits);
    if (size_bytes > edits->append_from)
        spill->state = FILES_SPILL_FIXED;
    if (spill->state == FILES_SPILL_FIXED)
        dfs_files_edits_drop_content(&spill->edits);
}

/* Keeps only the written bytes in the stage. `gives`: nothing is reading the others, so their room is free at once. */
static void drop_clean(struct files_dirty *dirty, bool gives)
{
    uint64_t from = 0;
    uint64_t to;

    while (dfs_files_extents_gap(&dirty->edits.written, from, dirty->size_bytes, &from, &to)) {
        if (gives)
            give(dirty, from, to);
        dfs_files_extents_cut(&dirty->extents, from, to);
        from = to;
    }
}

/* The appended bytes begin at `to` from now on. */
static void move_appended(struct files_dirty *dirty, uint64_t to)
{
    const uint64_t from = dirty->edits.append_from;
    const uint64_t bytes = dirty->size_bytes - from;
    struct files_extents moved;

    if (to == from)
        return;
    dfs_files_extents_init(&moved);
    dfs_files_extents_copy(&moved, &dirty->extents, from, UINT64_MAX, to);
    dfs_files_extents_cut(&dirty->extents, from, UINT64_MAX);
    dfs_files_extents_copy(&dirty->extents, &moved, 0, UINT64_MAX, 0);
    dfs_files_extents_close(&moved);
    dfs_files_extents_cut(&dirty->edits.written, from, UINT64_MAX);
    if (bytes > 0)
        dfs_files_extents_put(&dirty->edits.written, to, to + bytes, to);
    if (dirty->lost != DFS_OK && dirty->lost_to > from) /* what the stage failed to store moves too */
        dfs_files_dirty_lose(dirty, to, to + bytes, dirty->lost);
    dirty->edits.append_from = to;
    dirty->size_bytes = to + bytes;
}

void dfs_files_dirty_retract(struct files_dirty *dirty, const struct files_extents *removed)
{
    const uint64_t first = dirty->edits.append_from;
    struct files_extents kept;
    uint64_t end = first;

    DFS_ASSERT(dirty->upload == NULL && dirty->lost == DFS_OK);
    dfs_files_extents_init(&kept);
    for (uint64_t from = first, to; dfs_files_extents_gap(removed, from, dirty->size_bytes, &from, &to); from = to) {
        dfs_files_extents_copy(&kept, &dirty->extents, from, to, end);
        end += to - from;
    }
    dfs_files_extents_cut(&dirty->extents, first, UINT64_MAX);
    dfs_files_extents_copy(&dirty->extents, &kept, 0, UINT64_MAX, 0);
    dfs_files_extents_close(&kept);
    dfs_files_extents_cut(&dirty->edits.written, end, UINT64_MAX);
    dirty->size_bytes = end;
    dirty->refuses_until = 0; /* the rest may fit */
}

void dfs_files_dirty_rebase(struct files_dirty *dirty, const struct dfs_id *base, uint64_t size_bytes, bool is_foreign)
{
    DFS_ASSERT(dfs_list_empty(&dirty->fills) || !is_foreign);
    dirty->base = *base;
    dirty->base_size_bytes = size_bytes;
    dirty->base_bytes = least(size_bytes, dirty->edits.cut_to);
    dirty->reuse = FILES_REUSE_ALL;
    dfs_files_layout_drop(&dirty->layout);
    forget_unsynced(dirty);
    dfs_files_dirty_due(dirty);
    if (!is_foreign)
        return;
    dfs_files_origin_on_foreign_base(dirty);
    drop_clean(dirty, dirty->pins == 0 && dirty->upload == NULL);
    move_appended(dirty, most(dirty->base_bytes, dirty->edits.least_bytes));
}

void dfs_files_dirty_evict(struct files_dirty *dirty)
{
    DFS_ASSERT(dirty->pins == 0 && dirty->upload == NULL);
    drop_clean(dirty, true);
    if (dirty->extents.bytes > 0 || dirty->stage->end == 0)
        return;
    dfs_files_stage_free(dirty->stage); /* also the places of bytes that were overwritten or truncated */
    dirty->stage = dfs_files_stage_new(&dirty->files->stages);
}

/* Bytes ------------------------------------------------------------------------------------------------------------ */

bool dfs_files_dirty_is_old(const struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    const struct files_extent *extent = dfs_files_extents_find(&dirty->extents, from);

    return to <= dirty->base_bytes && (extent == NULL || extent->from >= to);
}

bool dfs_files_dirty_misses(const struct files_dirty *dirty, uint64_t from, uint64_t to, uint64_t *ret_from,
                            uint64_t *ret_to)
{
    if (to > dirty->base_bytes)
        to = dirty->base_bytes;
    return dfs_files_extents_gap(&dirty->extents, from, to, ret_from, ret_to);
}

void dfs_files_dirty_copy(struct files_dirty *dirty, const struct files_extents *extents, uint64_t offset,
                          struct dfs_buf *buf, size_t buf_offset, size_t bytes, struct files_join *join)
{
    const uint64_t end = offset + bytes;
    const struct files_extent *extent = dfs_files_extents_find(extents, offset);

    while (offset < end) {
        const uint64_t from = extent == NULL || extent->from > end ? end : extent->from;
        uint64_t to;

        if (from > offset) { /* nobody has written there */
            memset(buf->bytes + buf_offset, 0, from - offset);
            buf_offset += from - offset;
            offset = from;
            continue;
        }
        DFS_ASSERT(extent != NULL);
        to = extent->to < end ? extent->to : end;
        if (dfs_files_extent_is_zeros(extent))
            memset(buf->bytes + buf_offset, 0, to - offset);
        else
            dfs_files_stage_read(dirty->stage, extent->position + (offset - from), buf, buf_offset, to - offset, join);
        buf_offset += to - offset;
        offset = to;
        extent = dfs_files_extents_next(extent);
    }
}
