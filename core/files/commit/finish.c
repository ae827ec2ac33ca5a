#include "core/files/commit/finish.h"

#include "core/base/minmax.h"
#include "core/files/cache/session.h"
#include "core/files/dirty/dirty.h"
#include "core/files/state/unfinished.h"

#define RETRY_NS DFS_SECONDS

static bool is_paused(const struct files_unfinished *file)
{
    return dfs_heap_has(&file->pause.item);
}

/* A close that write-behind has deferred waits for nothing. */
bool dfs_files_finish_admits(struct files_request *request)
{
    struct files_unfinished *file = dfs_files_unfinished_find(request->files, request->node->entry);

    if (file == NULL || file->writers > 0 || !file->is_marked || is_paused(file) || file->node->is_closing)
        return true;
    dfs_list_push(&file->waiting, &request->waits);
    return false;
}

static void retry_later(struct files_unfinished *file)
{
    dfs_client_timer_set_after(&file->pause, RETRY_NS);
    dfs_files_wake(&file->waiting, DFS_OK, NULL);
}

/* A refusal is final. */
static void on_finished(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_unfinished *file = dfs_container_of(call, struct files_unfinished, call);
    const enum dfs_status status = result->status;

    dfs_files_session_check(file->files, file->session, status);
    if (dfs_client_is_outage(status) || status == DFS_SESSION_ENDED || status == DFS_NO_SPACE)
        retry_later(file);
    else
        dfs_files_unfinished_free(file);
}

/* An upload that is running may still have the mark. The changes of a scratch file are never committed. */
static bool awaits_commit(const struct files_unfinished *file)
{
    const struct files_dirty *dirty = file->node->dirty;

    if (dirty == NULL || dirty->phase == FILES_DIRTY_UPLOADING)
        return dirty != NULL;
    return !file->node->is_scratch && dfs_max(dirty->committed, dirty->failed) < dfs_min(file->change, dirty->change);
}

static void advance(struct files_unfinished *file)
{
    struct dfs_files *files = file->files;

    if (!file->is_marked) {
        dfs_files_unfinished_free(file);
        return;
    }
    if (dfs_files_call_runs(&file->call) || is_paused(file) || awaits_commit(file))
        return;
    if (files->session.id == 0) {
        dfs_files_session_touch(files);
        retry_later(file);
        return;
    }
    file->session = files->session.id;
    dfs_files_call_start(&files->adapter, &file->call, DFS_CLIENT_FINISH,
                         &(struct dfs_m_finish){.session = file->session, .entry = file->entry}, on_finished);
}

void dfs_files_finish_advance(struct dfs_files *files)
{
    if (files->session.is_lost)
        return;
    dfs_list_each(at, &files->finishing) advance(dfs_container_of(at, struct files_unfinished, link));
}

void dfs_files_finish_close(struct dfs_files *files)
{
    dfs_list_each(at, &files->finishing) dfs_files_unfinished_free(dfs_container_of(at, struct files_unfinished, link));
    dfs_map_close(&files->unfinished);
}
