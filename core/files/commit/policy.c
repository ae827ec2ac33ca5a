#include "core/files/commit/policy.h"

#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/upload.h"
#include "core/files/state/mode.h"
#include "core/files/state/suspension.h"

/* While the stage is only short, files with less than this share of it are not worth a spill. */
#define SPILL_SHARE 16

/* If an upload takes longer, the network does not keep up, and the writer may run ahead. */
#define SLOW_UPLOAD_NS DFS_SECONDS

bool dfs_files_is_durable(const struct dfs_files *files, const struct files_node *node)
{
    if (dfs_files_node_is_past(node))
        return true;
    /* Storing it again creates a version, which a host that only reads must not do. */
    if (node->state.is_async != 0 && node->writers > 0)
        return node->is_synced;
    /* The server tells a mount how a version with blocks was stored. */
    if (dfs_files_names_entries(files) && node->blocks > 0 && node->state.is_async == 0 && !node->is_unsynced)
        return true;
    return node->is_synced || node->size_bytes == 0 ||
           (!files->stores_async && files->config.durability != DFS_DURABILITY_ASYNC);
}

bool dfs_files_policy_wants_sync(const struct files_dirty *dirty)
{
    dfs_list_each(at, &dirty->flushes)
    {
        if (dfs_container_of(at, struct files_request, waits)->is_sync)
            return true;
    }
    return false;
}

bool dfs_files_policy_only_appends(const struct files_dirty *dirty)
{
    return !dfs_files_edits_have_offsets(&dirty->edits) && !dfs_files_dirty_is_spilled(dirty) &&
           dirty->size_bytes > dirty->edits.append_from;
}

bool dfs_files_policy_is_heavy(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    const uint64_t bytes = dirty->edits.written.bytes;

    if (!dfs_files_runs_always(files) || dirty->failed == dirty->change)
        return false;
    if (dirty->edits.written.all.count >= files->config.bounds.patches / 2)
        return true;
    if (bytes == 0)
        return false;
    return dfs_files_stage_is_short(files) &&
           (bytes >= dfs_files_stages_limit(&files->stages) / SPILL_SHARE || !dfs_list_empty(&files->blocked));
}

bool dfs_files_policy_times_all(const struct files_dirty *dirty)
{
    return dfs_files_mode_times_all(dirty->files) || dirty->timed_change > dirty->committed;
}

bool dfs_files_policy_is_timed(const struct files_dirty *dirty)
{
    return dfs_files_runs_always(dirty->files) && !dirty->node->is_scratch &&
           (dfs_files_policy_only_appends(dirty) || dfs_files_policy_times_all(dirty));
}

bool dfs_files_policy_may_store(const struct files_dirty *dirty)
{
    return dfs_files_policy_is_timed(dirty) || dirty->node->is_scratch || dirty->spill.state == FILES_SPILL_FIXED ||
           dirty->size_bytes == dirty->edits.append_from;
}

bool dfs_files_policy_is_refused(const struct files_dirty *dirty)
{
    return dirty->refused_change == dirty->change && dirty->edits.written.bytes > 0 && dirty->lost == DFS_OK;
}

bool dfs_files_policy_must_store(const struct files_dirty *dirty)
{
    const struct files_suspension *suspension = dirty->files->suspension;
    const struct files_node *node = dirty->node;

    if (suspension == NULL || !dfs_files_has_changes(node) || dirty->committed >= suspension->store_to)
        return false;
    if (dfs_files_policy_is_refused(dirty))
        return false;
    if (dfs_files_policy_is_timed(dirty))
        return true;
    return dirty->spill.change < suspension->store_to &&
           (dirty->phase == FILES_DIRTY_UPLOADING ||
            (dirty->edits.written.bytes > 0 && dfs_files_policy_may_store(dirty)));
}

/* There is too much to wait for the timer, and nothing says that it must appear all at once. */
static bool is_large(const struct files_dirty *dirty)
{
    return dirty->edits.written.bytes >= dirty->files->config.bounds.stream && dirty->failed == 0;
}

bool dfs_files_policy_wants_commit(const struct files_dirty *dirty)
{
    const struct files_node *node = dirty->node;

    if (!dfs_list_empty(&dirty->flushes))
        return true;
    if (!dfs_files_has_changes(node) || node->is_scratch)
        return false;
    if (node->writers == 0) /* nobody will come back to close it */
        return dirty->failed != dirty->change;
    if (dfs_files_policy_must_store(dirty) && dfs_files_policy_is_timed(dirty))
        return true;
    if (dfs_files_runs_always(dirty->files) &&
        (dfs_files_policy_only_appends(dirty) || !dfs_files_mode_uploads_privately(dirty->files)))
        return dirty->is_commit_due || dfs_files_policy_is_heavy(dirty) || is_large(dirty);
    if (dirty->timed_change > dirty->committed && dirty->base_bytes > 0 && is_large(dirty)) /* too late for a stream */
        return true;
    return dirty->is_commit_due && dfs_files_policy_times_all(dirty);
}

/* An O_PATH descriptor has no handle, and is enough to link an unnamed file. */
bool dfs_files_policy_is_reachable(const struct files_dirty *dirty)
{
    const struct files_node *node = dirty->node;

    return node->handles > 0 || (node->is_unnamed && node->looks > 0 && !dirty->files->is_stopping);
}

bool dfs_files_policy_is_unused(const struct files_dirty *dirty)
{
    return dirty->node->writers == 0 && (!dirty->node->is_scratch || !dfs_files_policy_is_reachable(dirty));
}

/* A new spill would keep the reply from being applied. */
static bool is_catching_up(const struct files_dirty *dirty)
{
    if (!dfs_files_node_is_behind(dirty->node))
        return false;
    dfs_list_each(at, &dirty->files->requests)
    {
        const struct files_request *request = dfs_container_of(at, struct files_request, link);

        if (request->node == dirty->node && dfs_files_call_runs(&request->call))
            return true;
    }
    return false;
}

bool dfs_files_policy_spills_for_handover(const struct files_dirty *dirty)
{
    return dfs_files_policy_must_store(dirty) && !dfs_files_policy_wants_commit(dirty) &&
           !dfs_files_policy_is_unused(dirty) && !is_catching_up(dirty);
}

bool dfs_files_policy_wants_upload(const struct files_dirty *dirty)
{
    return dfs_files_policy_wants_commit(dirty) || dfs_files_policy_is_heavy(dirty) ||
           dfs_files_policy_spills_for_handover(dirty);
}

enum dfs_edit dfs_files_policy_upload_kind(const struct files_dirty *dirty)
{
    if (!dfs_files_policy_wants_commit(dirty))
        return DFS_EDIT_SPILL;
    if (dfs_files_commits_whole(dirty, &dirty->edits))
        return DFS_EDIT_REPLACE;
    return dfs_files_edits_replace(&dirty->edits) ? DFS_EDIT_REPLACE : DFS_EDIT_CHANGE;
}

bool dfs_files_policy_throttles(const struct files_dirty *dirty, enum files_edits_kind kind)
{
    const struct dfs_files *files = dirty->files;
    const struct files_extents *written = &dirty->edits.written;

    /* All programs would wait for the backlog of a fast writer during the pause of a handover. */
    if (files->suspension != NULL && written->bytes >= files->config.bounds.stream && dirty->split_handle == 0)
        return true;
    /* With more ranges than a commit can name, the next upload would have to send all that lies between them. */
    return kind != FILES_EDITS_APPENDS && dfs_files_runs_always(files) &&
           written->all.count > files->config.bounds.patches / 2;
}

dfs_time_ns dfs_files_policy_paces_until(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    const struct files_upload *upload = dirty->upload;
    /* Without a sync, the bytes are kept after their commit, because an fsync would send them again. */
    const bool is_kept = !upload->is_sync && (files->stores_async || files->config.durability == DFS_DURABILITY_ASYNC);
    const bool will_free_memory =
        !is_kept && upload->kind != DFS_EDIT_SPILL && upload->bytes >= files->config.bounds.stream;
    const dfs_time_ns until = upload->began_at + SLOW_UPLOAD_NS;

    if (!dfs_files_runs_always(files) || !will_free_memory || dirty->split_handle != 0)
        return 0;
    return files->clock.now < until && dfs_files_stage_fills_memory(dirty->stage) ? until : 0;
}
