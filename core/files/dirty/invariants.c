#include "core/files/dirty/invariants.h"

static void assert_front_end(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;

    if (dfs_files_names_entries(files))
        DFS_ASSERT(!dirty->by_path.falls_back && dirty->by_path.seen == FILES_PATH_UNSEEN);
    if (!dfs_files_runs_always(files))
        DFS_ASSERT(!dirty->stream.wants_sent && !dirty->must_yield && !dirty->has_refused_write &&
                   !dirty->is_commit_due);
    if (!dfs_files_merges_edits(files))
        DFS_ASSERT(dirty->truncation.session == 0 && dirty->spill.state != FILES_SPILL_CONFLICTED);
    if (!dfs_files_has_kernel(files))
        DFS_ASSERT(dirty->split_handle == 0 && !dirty->may_be_gathered && !dirty->node->is_frozen);
}

static void assert_content(const struct files_dirty *dirty)
{
    const struct files_edits *edits = &dirty->edits;

    DFS_ASSERT(dirty->committed <= dirty->change && dirty->change <= dirty->files->change_last);
    DFS_ASSERT(dirty->base_bytes <= dirty->base_size_bytes);
    DFS_ASSERT(edits->least_bytes <= edits->append_from && edits->append_from <= dirty->size_bytes);
    DFS_ASSERT(dfs_files_edits_have_offsets(edits) || edits->least_bytes == 0);
    DFS_ASSERT(dirty->lost == DFS_OK || dirty->lost_from < dirty->lost_to);
    DFS_ASSERT(dirty->spill.state != FILES_SPILL_FIXED || dirty->spill.edits.written.all.count == 0);
}

static void assert_commit(const struct files_dirty *dirty)
{
    const bool sends = dirty->phase == FILES_DIRTY_STREAMING || dirty->phase == FILES_DIRTY_UPLOADING;
    const bool commits = dirty->phase == FILES_DIRTY_PREPARING || dirty->phase == FILES_DIRTY_UPLOADING;

    DFS_ASSERT(sends == (dirty->upload != NULL));
    DFS_ASSERT(sends || (dirty->stream.sent_to == 0 && !dirty->stream.wants_sent));
    DFS_ASSERT(commits || dirty->tail_merge != FILES_TAIL_MERGE_RUNNING);
    DFS_ASSERT(dirty->rebase == NULL || dirty->spill.state == FILES_SPILL_CONFLICTED);
    DFS_ASSERT(dirty->refuses_until == 0 || dirty->refusal != DFS_OK);
    DFS_ASSERT(dirty->truncation.announcement == FILES_ANNOUNCEMENT_NONE || dirty->truncation.session != 0);
}

void dfs_files_dirty_assert_valid(const struct files_dirty *dirty)
{
    const struct files_node *node = dirty->node;

    DFS_ASSERT(node->dirty == dirty && node->uses > 0);
    assert_front_end(dirty);
    assert_content(dirty);
    assert_commit(dirty);
}

static void assert_snapshot_is_complete(const struct files_dirty *dirty)
{
    const struct files_edits *edits = &dirty->edits;

    DFS_ASSERT(!dfs_files_edits_have_offsets(edits) && edits->written.all.count == 0 && edits->sets == 0);
    DFS_ASSERT(!dirty->is_commit_due && dirty->origin != FILES_ORIGIN_EMPTY);
}

static void assert_nothing_is_sent(const struct files_dirty *dirty)
{
    DFS_ASSERT(dirty->stream.sent_to == 0 && !dirty->stream.wants_sent);
    DFS_ASSERT(dirty->tail_merge != FILES_TAIL_MERGE_RUNNING && dirty->by_path.seen == FILES_PATH_UNSEEN);
    /* A spill has fixed the offsets, and only an upload takes that fact along. */
    DFS_ASSERT(dfs_files_edits_have_offsets(&dirty->edits) || !dfs_files_dirty_is_spilled(dirty));
}

void dfs_files_dirty_assert_entered(const struct files_dirty *dirty)
{
    dfs_files_dirty_assert_valid(dirty);
    if (dirty->phase == FILES_DIRTY_UPLOADING)
        assert_snapshot_is_complete(dirty);
    else
        assert_nothing_is_sent(dirty);
    if (dirty->phase == FILES_DIRTY_PREPARING)
        DFS_ASSERT(dirty->fill_status == DFS_OK);
    if (dirty->phase == FILES_DIRTY_STREAMING)
        DFS_ASSERT(dirty->base_bytes == 0 && dirty->lost == DFS_OK && dirty->change != dirty->committed);
}
