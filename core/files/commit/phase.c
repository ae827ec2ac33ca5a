#include "core/files/commit/phase.h"

#include "core/env/trace.h"
#include "core/files/dirty/appends.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/invariants.h"

/* A hard mount would otherwise keep an append waiting for as long as an old block is unreadable. */
#define TAIL_MERGE_NS (5 * DFS_SECONDS)

void dfs_files_phase_set_tail_merge(struct files_dirty *dirty, bool is_running)
{
    if (!is_running)
        dfs_client_timer_stop(&dirty->tail_timer);
    else if (dirty->tail_merge == FILES_TAIL_MERGE_ALLOWED)
        dfs_client_timer_set_after(&dirty->tail_timer, TAIL_MERGE_NS);
    if (dirty->tail_merge != FILES_TAIL_MERGE_SKIPPED)
        dirty->tail_merge = is_running ? FILES_TAIL_MERGE_RUNNING : FILES_TAIL_MERGE_ALLOWED;
}

void dfs_files_phase_enter(struct files_dirty *dirty, enum files_dirty_phase next, const char *why)
{
    DFS_GATE(&dirty->files->env, &dfs_files_dirty_gate, dirty->phase, next, why);
    if (next == FILES_DIRTY_IDLE) {
        dfs_files_phase_set_tail_merge(dirty, false);
        dfs_files_by_path_forget_lookup(dirty);
    }
    dfs_files_dirty_assert_entered(dirty);
    dfs_files_dirty_due(dirty);
}

void dfs_files_phase_end_upload(struct files_upload *upload)
{
    struct files_dirty *dirty = upload->dirty;

    dfs_files_upload_free(upload);
    dirty->stream.sent_to = 0;
    dirty->stream.wants_sent = false;
    dfs_files_appends_trim(dirty);
    dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "put_done");
}

enum dfs_status dfs_files_lack_of(const struct files_dirty *dirty)
{
    return dirty->refusal != DFS_OK ? dirty->refusal : DFS_NO_SPACE;
}

void dfs_files_phase_abort_upload(struct files_dirty *dirty)
{
    if (dirty->upload == NULL)
        return;
    if (dirty->phase == FILES_DIRTY_STREAMING) /* the next one is worthwhile only when much more is there */
        dirty->stream.least_bytes = 2 * dirty->size_bytes;
    dfs_files_upload_free(dirty->upload);
    dfs_files_dirty_lose(dirty, 0, dirty->stream.sent_to, dfs_files_lack_of(dirty));
    dirty->stream.sent_to = 0;
    dirty->stream.wants_sent = false;
}
