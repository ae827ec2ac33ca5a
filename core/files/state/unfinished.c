#include "core/files/state/unfinished.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

struct files_unfinished *dfs_files_unfinished_find(const struct dfs_files *files, uint64_t entry)
{
    return dfs_map_find(&files->unfinished, &entry);
}

/* The step that follows the timer sends the request again. */
static void on_paused(struct client_timer *timer)
{
    (void)timer;
}

static void stop_finishing(struct files_unfinished *file)
{
    dfs_files_call_drop(&file->files->adapter, &file->call);
    dfs_client_timer_stop(&file->pause);
    dfs_list_remove(&file->link);
    dfs_files_node_leave(&file->files->nodes, file->node);
    file->node = NULL;
    dfs_files_wake(&file->waiting, DFS_OK, NULL);
}

void dfs_files_unfinished_free(struct files_unfinished *file)
{
    DFS_ASSERT(file->writers == 0);
    (void)dfs_map_remove(&file->files->unfinished, &file->entry);
    stop_finishing(file);
    dfs_free(file);
}

void dfs_files_unfinished_begin(struct dfs_files *files, struct files_handle *handle, bool is_marked)
{
    if (!dfs_files_runs_always(files) || handle->is_unfinished || handle->node->is_scratch)
        return;
    struct files_unfinished *file = dfs_files_unfinished_find(files, handle->node->entry);

    if (file == NULL) {
        file = dfs_alloc_zero(sizeof *file);
        file->entry = handle->node->entry;
        file->files = files;
        dfs_list_init(&file->link);
        dfs_list_init(&file->waiting);
        dfs_client_timer_init(&file->pause, &files->clock, on_paused);
        dfs_map_insert(&files->unfinished, file);
    }
    handle->is_unfinished = true;
    file->is_marked |= is_marked;
    file->writers++;
    stop_finishing(file);
}

void dfs_files_unfinished_end(struct dfs_files *files, struct files_handle *handle)
{
    if (!handle->is_unfinished)
        return;
    struct files_unfinished *file = dfs_files_unfinished_find(files, handle->node->entry);

    DFS_ASSERT(file != NULL && file->writers > 0);
    handle->is_unfinished = false;
    if (--file->writers > 0)
        return;
    if (!file->is_marked) {
        dfs_files_unfinished_free(file);
        return;
    }
    file->node = dfs_files_node_use(handle->target != NULL ? handle->target : handle->node);
    file->change = handle->change;
    dfs_list_push(&files->finishing, &file->link);
}

bool dfs_files_unfinished_mark(struct dfs_files *files, uint64_t entry)
{
    struct files_unfinished *file = dfs_files_unfinished_find(files, entry);

    if (file == NULL || file->writers == 0)
        return false;
    file->is_marked = true;
    return true;
}

void dfs_files_unfinished_unmark(struct dfs_files *files, uint64_t entry)
{
    struct files_unfinished *file = dfs_files_unfinished_find(files, entry);

    /* A writer that has come since may have announced a truncation. */
    if (file != NULL && file->writers == 0)
        file->is_marked = false;
}
