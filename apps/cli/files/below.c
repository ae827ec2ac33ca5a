#include "apps/cli/files/below.h"

#include "apps/cli/sync/run.h"
#include "apps/lib/lib.h"
#include "core/base/mem.h"

#include <stdlib.h>

/* Listings of a tree whose directories keep being renamed. */
#define ATTEMPTS 3

static void take_entry(struct tree_run *run, const struct dfs_sync_report *report)
{
    const struct dfs_w_item *item = &report->source->item;
    struct dfs_entry entry = lib_entry(item, &report->source->state);
    struct below *below = run->ctx;
    char path[DFS_TREE_PATH_BYTES];

    if (report->news == DFS_SYNC_OMITTED)
        below->failure = fault_set(report->status, "%.300s: %s", report->path, report->words);
    if (report->news == DFS_SYNC_ADDED && report->path[0] == '\0')
        below->top = entry;
    if (report->news != DFS_SYNC_ADDED || report->path[0] == '\0')
        return;
    (void)snprintf(path, sizeof path, "%s%s%s", run->shown, run->shown[0] != '\0' ? "/" : "", report->path);
    entry.path = lib_copy_text(path);
    entry.target = item->kind == DFS_KIND_LINK ? lib_copy_text(item->target.at) : NULL;
    below->entries = dfs_grow_array(below->entries, below->count, sizeof entry);
    below->entries[below->count++] = entry;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct dfs_entry *)a)->path, ((const struct dfs_entry *)b)->path);
}

enum dfs_status below_read(struct cli_session *session, const char *folder, const char *prefix, struct below *ret_below)
{
    char path[DFS_TREE_PATH_BYTES];
    struct tree_run run = {{.trees = {{DFS_SITE_FIRST, .path = dfs_tree_path("", folder, path)}},
                            .mode = DFS_SYNC_LIST,
                            .tolerates = true},
                           .remote.session = session,
                           .shown = path,
                           .json = true,
                           .is_quiet = true,
                           .report = take_entry,
                           .ctx = ret_below};
    enum dfs_status rc = DFS_OK;

    run.policy.only = strlen(prefix) > strlen(path) ? prefix + strlen(path) + (path[0] != '\0') : NULL;
    *ret_below = (struct below){.failure = DFS_NOT_FOUND};
    for (unsigned attempt = 0; attempt < ATTEMPTS && ret_below->failure == DFS_NOT_FOUND; attempt++) {
        below_close(ret_below);
        rc = tree_run(&run);
        if (attempt == 0 && run.view.status == DFS_NOT_FOUND && tree_run_changes(&run) == 0)
            return DFS_OK;
    }
    if (ret_below->count > 1)
        qsort(ret_below->entries, ret_below->count, sizeof *ret_below->entries, by_path);
    return rc != DFS_OK ? fault_report("LIST", path) : DFS_OK;
}

void below_close(struct below *below)
{
    for (size_t i = 0; i < below->count; i++) {
        dfs_free((void *)(uintptr_t)below->entries[i].path);
        dfs_free((void *)(uintptr_t)below->entries[i].target);
    }
    dfs_free(below->entries);
    *below = (struct below){.count = 0};
}
