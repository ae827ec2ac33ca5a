#include "core/files/commit/private/unpark.h"

#include "core/files/cache/refresh.h"
#include "core/files/commit/policy.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/fill.h"

/* Returns how many of the spilled bytes the stage lacks, and the first range of them. */
static uint64_t find_missing(const struct files_dirty *dirty, struct dfs_w_span *ret_first)
{
    uint64_t bytes = 0;

    for (const struct files_extent *at = dfs_files_extents_find(&dirty->spill.edits.written, 0); at != NULL;
         at = dfs_files_extents_next(at)) {
        if (dfs_files_extent_is_zeros(at))
            continue;
        for (uint64_t from = at->from, to; dfs_files_dirty_misses(dirty, from, at->to, &from, &to); from = to) {
            if (bytes == 0)
                *ret_first = (struct dfs_w_span){from, to};
            bytes += to - from;
        }
    }
    return bytes;
}

/* The stage has all that was written, so the edits apply to the node's version again. */
static void dissolve(struct files_dirty *dirty)
{
    struct files_edits *spilled = &dirty->spill.edits;

    spilled->kind = dirty->edits.kind; /* the server may have committed the truncation since */
    spilled->sets = 0;
    dfs_files_dirty_restore(dirty, spilled);
    dfs_files_edits_init(spilled, UINT64_MAX);
    for (const struct files_extent *at = dfs_files_extents_find(&dirty->edits.written, 0); at != NULL;
         at = dfs_files_extents_next(at)) {
        if (dfs_files_extent_is_zeros(at))
            dfs_files_extents_put(&dirty->extents, at->from, at->to, at->position);
    }
    dirty->spill.state = FILES_SPILL_NONE;
    dirty->spill.change = 0;
    dfs_files_dirty_rebase(dirty, &dirty->node->file, dirty->node->size_bytes, false);
    if (dfs_files_node_is_behind(dirty->node))
        dfs_files_refresh_later(dirty->files, dirty->node);
}

static bool take_back(struct files_dirty *dirty)
{
    struct dfs_w_span first = {0, 0};

    DFS_ASSERT(dirty->spill.state == FILES_SPILL_RETURNING && dirty->upload == NULL);
    if (!dfs_list_empty(&dirty->fills))
        return false;
    const uint64_t missing = find_missing(dirty, &first);

    if (missing == 0) {
        dissolve(dirty);
    } else if (dirty->fill_status == DFS_OK && dfs_files_stage_can_spare(dirty->files, missing)) {
        dfs_files_fill(dirty, first.from, first.to);
        return false;
    } else {
        dirty->spill.state = FILES_SPILL_MOVABLE;
        dirty->fill_status = DFS_OK;
    }
    return true;
}

bool dfs_files_unpark(struct files_dirty *dirty)
{
    return dirty->spill.state != FILES_SPILL_RETURNING || dirty->upload != NULL || take_back(dirty);
}
