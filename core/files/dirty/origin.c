#include "core/files/dirty/origin.h"

#include "core/env/trace.h"

static const char *const phase_names[FILES_ANNOUNCEMENT_COUNT] = {"NONE", "REVISED", "ACCEPTED"};

#define TO(phase) (1u << FILES_ANNOUNCEMENT_##phase)
static const uint32_t phase_edges[FILES_ANNOUNCEMENT_COUNT] = {
    [FILES_ANNOUNCEMENT_NONE] = TO(REVISED) | TO(ACCEPTED),
    [FILES_ANNOUNCEMENT_REVISED] = TO(ACCEPTED) | TO(NONE),
    [FILES_ANNOUNCEMENT_ACCEPTED] = TO(NONE),
};
static const struct dfs_path paths[] = {
    {FILES_ANNOUNCEMENT_NONE, "status", TO(ACCEPTED)},
    {FILES_ANNOUNCEMENT_NONE, "looked", TO(REVISED)},
    {FILES_ANNOUNCEMENT_REVISED, "status", TO(ACCEPTED)},
    {FILES_ANNOUNCEMENT_REVISED, "command put_done aborted", TO(NONE)},
    {FILES_ANNOUNCEMENT_ACCEPTED, "command put_done aborted wanted", TO(NONE)},
};
#undef TO
const struct dfs_gate dfs_files_announcement_gate = {
    "truncation", phase_names, phase_edges, FILES_ANNOUNCEMENT_COUNT, "a private truncation", DFS_GATE_PATHS(paths)};

void dfs_files_origin_set_announcement(struct files_dirty *dirty, enum files_announcement next, const char *why)
{
    if (dirty->truncation.announcement != next)
        DFS_GATE(&dirty->files->env, &dfs_files_announcement_gate, dirty->truncation.announcement, next, why);
}

static void forget(struct files_dirty *dirty, enum files_origin origin)
{
    if (dirty->origin == origin)
        dirty->origin = FILES_ORIGIN_STORED;
}

void dfs_files_origin_replace(struct files_dirty *dirty)
{
    DFS_ASSERT(dfs_files_edits_have_offsets(&dirty->edits));
    dirty->edits.kind = FILES_EDITS_REPLACEMENT;
}

void dfs_files_origin_on_create(struct files_dirty *dirty, bool truncates)
{
    if (truncates)
        dirty->origin = FILES_ORIGIN_EMPTY;
    else
        dirty->origin = dirty->node->is_exclusive ? FILES_ORIGIN_EXCLUSIVE : FILES_ORIGIN_STORED;
}

void dfs_files_origin_on_offsets(struct files_dirty *dirty)
{
    if (dirty->origin == FILES_ORIGIN_EMPTY || dirty->node->is_frozen)
        dfs_files_origin_replace(dirty);
}

void dfs_files_origin_on_truncate(struct files_dirty *dirty, uint64_t size_bytes)
{
    struct files_truncation *truncation = &dirty->truncation;

    dfs_files_origin_on_offsets(dirty);
    if (truncation->recut_bytes == 0 || size_bytes < truncation->recut_bytes)
        truncation->recut_bytes = size_bytes;
    if (size_bytes > 0)
        return;
    /* It also erases what has followed an earlier one, so it needs an announcement of its own. */
    dfs_files_origin_replace(dirty);
    dfs_files_call_drop(&dirty->files->adapter, &truncation->call);
    dfs_files_origin_set_announcement(dirty, FILES_ANNOUNCEMENT_NONE, "command");
    truncation->epoch = UINT64_MAX;
}

void dfs_files_origin_on_snapshot(struct files_dirty *dirty)
{
    forget(dirty, FILES_ORIGIN_EMPTY);
}

void dfs_files_origin_on_foreign_base(struct files_dirty *dirty)
{
    if (dirty->base_size_bytes > 0) /* a replacement would bring these bytes back some day */
        forget(dirty, FILES_ORIGIN_EMPTY);
    if (dirty->node->size_bytes > 0)
        forget(dirty, FILES_ORIGIN_EXCLUSIVE);
}

void dfs_files_origin_on_settled(struct files_dirty *dirty)
{
    forget(dirty, FILES_ORIGIN_EXCLUSIVE);
}

bool dfs_files_origin_stays_whole(struct files_dirty *dirty, uint32_t generation)
{
    if (dirty->origin != FILES_ORIGIN_EXCLUSIVE || !dfs_files_edits_have_offsets(&dirty->edits) ||
        generation == dirty->node->state.generation)
        return false;
    dirty->origin = FILES_ORIGIN_STORED;
    dfs_files_origin_replace(dirty);
    return true;
}

void dfs_files_origin_forget_truncation(struct files_dirty *dirty)
{
    const uint64_t cut_to = dirty->truncation.recut_bytes != 0 ? dirty->truncation.recut_bytes : UINT64_MAX;

    DFS_ASSERT(dirty->upload == NULL);
    if (dfs_files_edits_replace(&dirty->edits))
        dirty->edits.kind = FILES_EDITS_AT_OFFSETS;
    dirty->origin = FILES_ORIGIN_STORED;
    dfs_files_origin_set_announcement(dirty, FILES_ANNOUNCEMENT_NONE, "wanted");
    if (dfs_files_dirty_is_spilled(dirty) && dirty->edits.cut_to == 0) { /* nothing of the spill is left */
        dirty->spill.state = FILES_SPILL_NONE;
        dirty->is_behind = true;
        dirty->base = dirty->node->file;
        dirty->base_size_bytes = dirty->node->size_bytes;
    }
    if (!dfs_files_dirty_is_spilled(dirty))
        dirty->edits.cut_to = cut_to;
    dirty->edits.keeps_previous |= dirty->edits.append_from > 0; /* these writes may cover the other host's */
    dirty->spill.edits.cut_to = cut_to;
}
