#include "core/files/calls/read_only.h"

#include <string.h>

static bool is_past(const struct dfs_files *files, uint64_t number)
{
    const struct files_node *node = dfs_files_node_find(&files->nodes, number);

    return node != NULL && dfs_files_node_is_past(node);
}

static bool is_past_name(const struct dfs_files *files, uint64_t parent, const char *text)
{
    struct files_name name;

    if (is_past(files, parent))
        return true;
    if (text == NULL || strcmp(text, DFS_SNAPSHOTS_NAME) != 0 ||
        !dfs_files_name_set(&name, dfs_files_node_find(&files->nodes, parent), text) || name.parent == NULL)
        return false;
    const struct files_node *node = dfs_files_node_at(&files->nodes, &name);

    return node != NULL && dfs_files_node_is_past(node);
}

bool dfs_files_changes_snapshot(const struct dfs_files *files, uint32_t code, const void *argument)
{
    const struct dfs_files_make *make = argument;
    const struct dfs_files_name *name = argument;
    const struct dfs_files_rename *rename = argument;
    const struct dfs_files_link *link = argument;
    const struct dfs_files_open *open = argument;

    switch (code) {
    case DFS_FILES_SET_ATTRIBUTES:
        return is_past(files, ((const struct dfs_files_set *)argument)->node);
    case DFS_FILES_SET_XATTR:
        return is_past(files, ((const struct dfs_files_xattr *)argument)->node);
    case DFS_FILES_OPEN:
        return (open->access.writes || open->access.truncates) && is_past(files, open->node);
    case DFS_FILES_MAKE_FOLDER:
    case DFS_FILES_MAKE_LINK:
    case DFS_FILES_MAKE_SPECIAL:
    case DFS_FILES_CREATE:
        return is_past(files, make->parent);
    case DFS_FILES_REMOVE:
    case DFS_FILES_REMOVE_FOLDER:
        return is_past_name(files, name->parent, name->name);
    case DFS_FILES_RENAME:
        return is_past_name(files, rename->parent, rename->name) ||
               is_past_name(files, rename->to_parent, rename->to_name);
    case DFS_FILES_LINK:
        return is_past(files, link->node) || is_past(files, link->to_parent);
    default:
        return false;
    }
}
