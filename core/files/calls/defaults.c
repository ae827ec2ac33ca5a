#include "core/files/calls/defaults.h"

#include "core/base/assert.h"
#include "core/files/cache/session.h"
#include "core/files/dirty/dirty.h"
#include "core/files/locks/locks.h"
#include "core/wire/previous.h"

static void on_defaults(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    struct dfs_files_config *config = &request->files->config;
    const struct dfs_m_mount_defaults_done *done = result->message;

    if (result->status != DFS_OK) {
        dfs_files_end_status(request, result->status, result->words);
        return;
    }
    if (dfs_previous_lacks_extents(done->features)) {
        dfs_files_end_status(request, DFS_REFUSED, dfs_files_upgrade_words);
        return;
    }
    if (config->adopts_mode)
        config->is_posix = done->mode == DFS_MOUNT_POSIX;
    if (config->adopts_mode && config->is_posix) /* the caller turns the kernel's cache off too */
        config->has_writeback_cache = false;
    request->files->cluster_writes_behind = done->writes_behind != 0;
    dfs_files_end(request, &(struct dfs_files_result){.is_posix = config->is_posix});
}

void dfs_files_on_adopt_defaults(struct dfs_files *files, uint64_t id)
{
    if (!dfs_files_has_kernel(files) || files->handles.count > 0) {
        dfs_files_answer_status(files, id, DFS_BAD_USAGE, "only a mount without open files can adopt the defaults");
        return;
    }
    struct files_request *request = dfs_files_request_new(files, id, DFS_FILES_ADOPT_DEFAULTS, sizeof *request);

    dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_MOUNT_DEFAULTS, &(struct dfs_m_mount_defaults){0},
                         on_defaults);
}

/* Leaving the private mode ----------------------------------------------------------------------------------------- */

static void on_mode(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_mode_change *change = dfs_container_of(call, struct files_mode_change, call);
    const struct dfs_m_mount_defaults_done *done = result->message;

    DFS_ASSERT(change->phase == FILES_MODE_OPEN);
    if (result->status != DFS_OK)
        change->epoch = 0; /* so that the next session asks again */
    else if (done->mode == DFS_MOUNT_POSIX)
        change->phase = FILES_MODE_LEAVING;
}

static void ask_for_mode(struct dfs_files *files)
{
    files->mode_change.epoch = files->session.newest.epoch;
    files->mode_change.asked_at = files->clock.now;
    dfs_files_call_start(&files->adapter, &files->mode_change.call, DFS_CLIENT_MOUNT_DEFAULTS,
                         &(struct dfs_m_mount_defaults){0}, on_mode);
}

void dfs_files_mode_reconsider(struct dfs_files *files)
{
    const struct dfs_files_config *config = &files->config;

    /* The kernel keeps its writeback cache until it unmounts, and the posix mode cannot work with that. */
    if (!config->adopts_mode || config->is_posix || config->has_writeback_cache)
        return;
    files->mode_change.phase = FILES_MODE_OPEN;
    ask_for_mode(files);
}

/* Both modes treat appends to a visible file, and files without a name, in the same way. */
static bool depends_on_mode(const struct files_dirty *dirty)
{
    const struct files_node *node = dirty->node;

    if (dirty->phase != FILES_DIRTY_IDLE)
        return true;
    if (!dfs_files_has_changes(node) || node->is_scratch)
        return false;
    return dfs_files_edits_have_offsets(&dirty->edits) || node->state.is_reserved != 0;
}

static bool may_change_mode(const struct dfs_files *files)
{
    if (files->queue.count > 0 || files->fences.count > 0 || files->session.is_lost)
        return false;
    dfs_list_each(at, &files->requests)
    {
        if (!dfs_files_is_lock_wait(dfs_container_of(at, struct files_request, link)))
            return false;
    }
    dfs_list_each(at, &files->dirty_files)
    {
        if (depends_on_mode(dfs_container_of(at, struct files_dirty, link)))
            return false;
    }
    return true;
}

void dfs_files_mode_advance(struct dfs_files *files)
{
    struct files_mode_change *change = &files->mode_change;
    const struct files_stamp *renewed = &files->session.newest;

    if (change->phase == FILES_MODE_FINAL || files->suspension != NULL || dfs_files_is_ending(files))
        return;
    if (change->phase == FILES_MODE_OPEN) {
        const bool has_new_leader = renewed->at > change->asked_at && renewed->epoch != change->epoch;

        if (has_new_leader && !dfs_files_call_runs(&change->call))
            ask_for_mode(files);
    } else if (may_change_mode(files)) {
        files->config.is_posix = true;
        change->phase = FILES_MODE_FINAL;
    }
}
