#include "core/files/locks/database.h"

#include "core/files/cache/refresh.h"
#include "core/files/dirty/pages.h"
#include "core/wire/wal_index.h"

#include <string.h>

/* For base.node, one of the guarded files. */
struct refreshing {
    struct files_request base;
    struct files_request *caller;
};

bool dfs_files_is_wal_index(const struct files_node *node)
{
    return node->name != NULL && node->parent != NULL && dfs_is_wal_index(dfs_text_of(node->name));
}

static bool guards(const struct files_node *index, const struct files_node *node)
{
    if (!dfs_files_is_wal_index(index) || node->parent != index->parent || node->kind != DFS_KIND_FILE)
        return false;
    const size_t bytes = strlen(index->name) - DFS_WAL_SUFFIX_BYTES;

    if (node->name == NULL || strncmp(node->name, index->name, bytes) != 0)
        return false;
    return node->name[bytes] == '\0' || strcmp(node->name + bytes, DFS_WAL_LOG_SUFFIX) == 0;
}

struct files_dirty *dfs_files_database_uncommitted(const struct dfs_files *files, const struct files_node *index,
                                                   uint64_t commit_to)
{
    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        if (dfs_files_has_changes(dirty->node) && dirty->committed < commit_to && guards(index, dirty->node))
            return dirty;
    }
    return NULL;
}

/* The guarded open file with the lowest number above `after`; or NULL. */
static struct files_node *next_open(const struct files_request *caller, uint64_t after)
{
    struct files_node *next = NULL;

    dfs_list_each(at, &caller->files->handles_all)
    {
        struct files_node *node = dfs_container_of(at, struct files_handle, link)->node;

        if (node->number > after && (next == NULL || node->number < next->number) && guards(caller->node, node))
            next = node;
    }
    return next;
}

static void refresh_after(struct files_request *caller, uint64_t after);

static void shown(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_request *caller = dfs_container_of(request, struct refreshing, base)->caller;
    const uint64_t number = request->node->number;

    dfs_files_end_status(request, status, words);
    if (status == DFS_OK || status == DFS_NOT_FOUND)
        refresh_after(caller, number);
    else
        caller->go(caller, status, words);
}

static void refreshed(struct files_request *request, enum dfs_status status, const char *words)
{
    request->node->lockers--;
    request->go = shown;
    if (status == DFS_OK && request->node->is_frozen) {
        shown(request, DFS_PRECONDITION_FAILED,
              "another host has changed the database; open it again, or mount without --kernel-batching");
        return;
    }
    if (status == DFS_OK)
        dfs_files_reunite(request->files, request->node);
    if (status != DFS_OK || dfs_files_pages_are_valid(request))
        shown(request, status, words);
}

static void refresh_after(struct files_request *caller, uint64_t after)
{
    struct dfs_files *files = caller->files;
    struct files_node *node = next_open(caller, after);

    if (node == NULL) {
        caller->go(caller, DFS_OK, NULL);
        return;
    }
    struct refreshing *refreshing = dfs_files_request_new(files, 0, DFS_FILES_GET_ATTRIBUTES, sizeof *refreshing);

    refreshing->caller = caller;
    refreshing->base.node = dfs_files_node_use(node);
    refreshing->base.go = refreshed;
    /* As under a lock of its own, it follows the file even if another host has replaced that. */
    if (!files->config.has_writeback_cache)
        node->is_frozen = false;
    node->lockers++;
    dfs_files_refresh(&refreshing->base, FILES_REFRESH_CONTENT);
}

void dfs_files_database_refresh(struct files_request *request)
{
    refresh_after(request, 0);
}
