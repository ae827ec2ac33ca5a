#include "core/files/commit/blocks.h"

#include "core/files/commit/policy.h"
#include "core/files/commit/retry.h"
#include "core/files/commit/strategy.h"
#include "core/files/commit/success.h"
#include "core/files/commit/whole.h"

bool dfs_files_appends_by_rewriting(const struct files_dirty *dirty)
{
    return dirty->files->lacks_extents && dirty->base_bytes > 0 && dfs_files_whole_is_small(dirty) &&
           dfs_files_policy_only_appends(dirty) && dirty->tail_merge != FILES_TAIL_MERGE_SKIPPED;
}

static enum dfs_edit plan_blocks(struct files_dirty *dirty, struct files_plan *ret_plan)
{
    if (!dfs_files_whole_appends(dirty))
        return dfs_files_whole_plan(dirty, ret_plan);
    if (!dfs_files_appends_by_rewriting(dirty))
        return dfs_files_whole_plan_append(dirty, ret_plan);
    dfs_files_plan_range(ret_plan, 0, dirty->size_bytes);
    ret_plan->edit.merges = 1;
    return DFS_EDIT_CHANGE;
}

const struct files_strategy dfs_files_by_blocks = {plan_blocks, dfs_files_take_commit, dfs_files_retry};
