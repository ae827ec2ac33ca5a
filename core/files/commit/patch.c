#include "core/files/commit/patch.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/files/commit/policy.h"
#include "core/files/commit/retry.h"
#include "core/files/commit/strategy.h"
#include "core/files/commit/success.h"
#include "core/files/commit/whole.h"
#include "core/files/dirty/backpressure.h"

#include <stdio.h>

/* The share of bounds.whole up to which a file is tiny. */
#define TINY_SHARE 32

/* Files that are tiny or completely rewritten, and appends to whole blocks, are stored without slices, which would
 * only need compaction. */
static bool is_wanted(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    /* Output that extends a committed file may be committed after every line. */
    const bool is_output = dirty->timed_change > dirty->committed;
    const bool is_tiny = !is_output && dirty->size_bytes <= files->config.bounds.whole / TINY_SHARE &&
                         (!dfs_files_runs_always(files) || dfs_files_stage_can_spare(files, dirty->base_bytes));

    if (dirty->reuse == FILES_REUSE_NONE)
        return false;
    if (dfs_files_dirty_is_spilled(dirty))
        return true;
    return !is_tiny && dirty->edits.written.bytes < dirty->size_bytes &&
           (dirty->node->state.is_sliced != 0 || dfs_files_edits_have_offsets(&dirty->edits));
}

static void on_unsynced(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = dfs_container_of(call, struct files_dirty, unsynced_call);
    const struct dfs_m_extents_page *page = result->message;

    dfs_files_dirty_due(dirty);
    if (result->status == DFS_OK) {
        for (uint32_t i = 0; i < page->spans_count; i++)
            dfs_files_extents_put(&dirty->unsynced, page->spans[i].from, page->spans[i].to, page->spans[i].from);
        dirty->unsynced_to = page->next;
    } else {
        dirty->fill_status = result->status;
        (void)snprintf(dirty->fill_words, sizeof dirty->fill_words, "%s", result->words);
    }
}

/* false: the unsynced ranges of the base are being fetched. The file is then due again; a failure is in fill_status. */
static bool has_unsynced(struct files_dirty *dirty)
{
    if (dirty->unsynced_to >= dirty->base_bytes)
        return true;
    dfs_files_call_start(&dirty->files->adapter, &dirty->unsynced_call, DFS_CLIENT_EXTENTS,
                         &(struct dfs_m_extents){dirty->base, DFS_SPANS_UNSYNCED, dirty->unsynced_to}, on_unsynced);
    return false;
}

/* Turns all gaps and holes of up to `bytes` into data, so that neighbours join. */
static void widen(struct files_extents *changed, uint64_t bytes)
{
    struct files_extents wider;
    uint64_t end = 0;

    dfs_files_extents_init(&wider);
    for (const struct files_extent *at = dfs_files_extents_find(changed, 0); at != NULL;
         at = dfs_files_extents_next(at)) {
        if (end > 0 && at->from - end <= bytes)
            dfs_files_extents_put(&wider, end, at->from, end);
        dfs_files_extents_put(&wider, at->from, at->to, at->to - at->from <= bytes ? at->from : at->position);
        end = at->to;
    }
    dfs_files_extents_move(changed, &wider);
}

static void add_range(struct files_plan *plan, uint64_t from, uint64_t to)
{
    plan->ranges = dfs_grow_array(plan->ranges, plan->ranges_count, sizeof *plan->ranges);
    plan->ranges[plan->ranges_count++] = (struct files_range){from, to};
}

static void add_patch(struct files_plan *plan, uint64_t from, uint64_t to, enum dfs_patch_source source)
{
    plan->patches = dfs_grow_array(plan->patches, plan->patches_count, sizeof *plan->patches);
    plan->patches[plan->patches_count++] = (struct dfs_w_patch){from, to, (uint8_t)source};
    plan->edit.least_bytes = dfs_max(plan->edit.least_bytes, to);
    if (source == DFS_PATCH_UPLOAD)
        add_range(plan, from, to);
}

/* One patch for each range of `all`. What `changed` lacks of them is in the spill. */
static void add_patches(struct files_plan *plan, const struct files_extents *all, const struct files_extents *changed)
{
    for (const struct files_extent *at = dfs_files_extents_find(all, 0); at != NULL; at = dfs_files_extents_next(at)) {
        for (uint64_t from = at->from, to; from < at->to; from = to) {
            const struct files_extent *own = dfs_files_extents_find(changed, from);
            const bool is_own = own != NULL && own->from <= from;

            to = dfs_min(at->to, own == NULL ? UINT64_MAX : is_own ? own->to : own->from);
            add_patch(plan, from, to,
                      dfs_files_extent_is_zeros(at) ? DFS_PATCH_HOLE
                      : is_own                      ? DFS_PATCH_UPLOAD
                                                    : DFS_PATCH_BASE);
        }
    }
}

/* Names exactly what programs have changed, so the server can apply it to another host's edits. false: too many. */
static bool plan_merge(const struct files_dirty *dirty, struct files_plan *ret_plan)
{
    struct files_edits sum;

    dfs_files_edits_init(&sum, UINT64_MAX);
    if (dfs_files_dirty_is_spilled(dirty))
        dfs_files_edits_add(&sum, &dirty->spill.edits);
    dfs_files_edits_add(&sum, &dirty->edits);
    dfs_files_edits_drop_appends(&sum);
    *ret_plan = (struct files_plan){.edit = {.keep_bytes = dfs_min(sum.cut_to, INT64_MAX),
                                             .least_bytes = sum.least_bytes,
                                             .merges = 1,
                                             .generation = dirty->node->state.generation}};
    add_patches(ret_plan, &sum.written, &dirty->edits.written);
    dfs_files_edits_close(&sum);
    if (ret_plan->patches_count <=
        (dfs_files_dirty_is_spilled(dirty) ? DFS_PATCHES_MAX : dirty->files->config.bounds.patches))
        return true;
    dfs_files_plan_close(ret_plan);
    return false;
}

/* May also send old bytes, so it applies to the base alone. */
static void plan_exact(const struct files_dirty *dirty, struct files_plan *ret_plan)
{
    struct files_extents changed;

    dfs_files_extents_init(&changed);
    dfs_files_extents_copy(&changed, &dirty->unsynced, 0, dirty->base_bytes, 0);
    dfs_files_extents_copy(&changed, &dirty->edits.written, 0, dirty->edits.append_from, 0);
    for (uint64_t bytes = 1; changed.all.count > dirty->files->config.bounds.patches; bytes *= 2)
        widen(&changed, bytes);
    *ret_plan = (struct files_plan){.edit = {.keep_bytes = dirty->base_bytes, .least_bytes = dirty->edits.append_from}};
    add_patches(ret_plan, &changed, &changed);
    dfs_files_extents_close(&changed);
}

/* The plan includes dirty->unsynced. `kind` is not APPEND. */
static void plan_patch(const struct files_dirty *dirty, enum dfs_edit kind, struct files_plan *ret_plan)
{
    const struct dfs_files_config *config = &dirty->files->config;
    const bool may_merge = kind == DFS_EDIT_CHANGE && dfs_files_merges_edits(dirty->files) &&
                           !config->has_writeback_cache && dirty->reuse == FILES_REUSE_ALL &&
                           dirty->spill.state != FILES_SPILL_FIXED;

    if (!may_merge || !plan_merge(dirty, ret_plan))
        plan_exact(dirty, ret_plan);
    ret_plan->is_patch = true;
    add_range(ret_plan, dirty->edits.append_from, dirty->size_bytes);
}

enum dfs_edit dfs_files_patch_plan_edits(struct files_dirty *dirty, struct files_plan *ret_plan)
{
    if (!is_wanted(dirty))
        return dfs_files_whole_plan(dirty, ret_plan);
    if (!dfs_files_may_reuse(dirty) && !has_unsynced(dirty))
        return DFS_EDIT_NONE;
    if (dirty->unsynced.bytes > 0)
        dirty->reuse = FILES_REUSE_SYNCED;
    plan_patch(dirty, dfs_files_policy_upload_kind(dirty), ret_plan);
    return dfs_files_policy_upload_kind(dirty);
}

static enum dfs_edit plan_patches(struct files_dirty *dirty, struct files_plan *ret_plan)
{
    return dfs_files_whole_appends(dirty) ? dfs_files_whole_plan_append(dirty, ret_plan)
                                          : dfs_files_patch_plan_edits(dirty, ret_plan);
}

const struct files_strategy dfs_files_by_patches = {plan_patches, dfs_files_take_commit, dfs_files_retry};
