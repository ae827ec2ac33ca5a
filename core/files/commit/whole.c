#include "core/files/commit/whole.h"

#include "core/files/commit/phase.h"
#include "core/files/commit/policy.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/by_path.h"

#include <stdio.h>

/* Every so many blocks, an append also merges the small ones at the end of the file. */
#define COMPACT_EVERY 8

static void on_layout(struct files_layout *layout, enum dfs_status status, const char *words)
{
    struct files_dirty *dirty = dfs_container_of(layout, struct files_dirty, layout);

    dfs_files_dirty_due(dirty);
    if (status != DFS_OK && status != DFS_NOT_FOUND && status != DFS_DENIED) {
        dirty->fill_status = status;
        (void)snprintf(dirty->fill_words, sizeof dirty->fill_words, "%s", words);
    } else if (!dfs_id_equal(&layout->file, &dirty->base)) {
        if (!dfs_files_policy_only_appends(dirty) || !dfs_files_by_entry(dirty))
            dirty->reuse = FILES_REUSE_NONE;
        dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED;
    }
}

/* false: it is being fetched. */
static bool has_layout(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;
    char path[DFS_PATH_BYTES_MAX + 1];

    if (dfs_id_equal(&dirty->layout.file, &dirty->base))
        return true;
    dfs_files_layout_ask(&dirty->layout, &files->adapter,
                         dfs_files_by_entry(dirty) ? NULL : dfs_files_path_said(&files->nodes, dirty->node, path),
                         dirty->node->version, &dirty->base, on_layout);
    return false;
}

static struct files_plan_input plan_input(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    struct files_plan_input input = {.layout = &dirty->layout,
                                     .append_from = dirty->edits.append_from,
                                     .size_bytes = dirty->size_bytes,
                                     .most_bytes = files->session.block_bytes};

    if (!dfs_files_by_entry(dirty))
        dfs_files_by_path_plan(dirty, &input);
    return input;
}

/* Whether sending all of the file is cheaper than asking for its layout. */
static bool is_small(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;

    return dirty->base_bytes <= files->config.bounds.whole && !dfs_files_dirty_is_spilled(dirty) &&
           (!dfs_files_runs_always(files) || dfs_files_stage_can_spare(files, dirty->base_bytes));
}

bool dfs_files_may_reuse(const struct files_dirty *dirty)
{
    return dirty->reuse == FILES_REUSE_ALL &&
           (dfs_files_dirty_is_spilled(dirty) || !dfs_files_policy_wants_sync(dirty) ||
            dfs_files_is_durable(dirty->files, dirty->node));
}

bool dfs_files_whole_appends(const struct files_dirty *dirty)
{
    return dfs_files_may_reuse(dirty) && dfs_files_policy_only_appends(dirty) && dfs_files_policy_wants_commit(dirty);
}

enum dfs_edit dfs_files_whole_plan_append(struct files_dirty *dirty, struct files_plan *ret_plan)
{
    const struct files_plan_input input = plan_input(dirty);
    const bool compacts = dirty->node->blocks % COMPACT_EVERY == COMPACT_EVERY - 1 &&
                          dirty->tail_merge != FILES_TAIL_MERGE_SKIPPED && dirty->node->state.is_sliced == 0 &&
                          !dfs_files_stage_is_short(dirty->files);

    if (compacts && !has_layout(dirty))
        return DFS_EDIT_NONE;
    if (compacts && dfs_files_plan_compaction(ret_plan, &input))
        return DFS_EDIT_CHANGE;
    dfs_files_plan_range(ret_plan, dirty->edits.append_from, dirty->size_bytes);
    return DFS_EDIT_APPEND;
}

enum dfs_edit dfs_files_whole_plan(struct files_dirty *dirty, struct files_plan *ret_plan)
{
    const struct files_plan_input input = plan_input(dirty);
    const bool has_blocks = dirty->base_bytes > 0 && dirty->node->state.is_sliced == 0;

    if (!has_blocks || dfs_files_edits_have_offsets(&dirty->edits) || !dfs_files_may_reuse(dirty) || is_small(dirty))
        dfs_files_plan_range(ret_plan, 0, dirty->size_bytes);
    else if (has_layout(dirty))
        dfs_files_plan_changes(ret_plan, &input);
    else
        return DFS_EDIT_NONE;
    return dfs_files_policy_upload_kind(dirty);
}
