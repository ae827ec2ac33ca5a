/*
 * Hard links and extended attributes. Each name of a file is a node, and all of them have the same state.
 */
#include "sim/model/tree_internal.h"

#include "core/base/minmax.h"

#include <string.h>

uint32_t sim_tree_other_names(const struct sim_tree *tree, const struct sim_tree_node *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; node->inode != 0 && i < tree->count; i++)
        count += sim_tree_is_other_name(node, &tree->nodes[i]);
    return count;
}

void sim_tree_share(struct sim_tree *tree, const struct sim_tree_node *node)
{
    for (uint32_t i = 0; node->inode != 0 && i < tree->count; i++) {
        struct sim_tree_node *other = &tree->nodes[i];

        if (!sim_tree_is_other_name(node, other))
            continue;
        other->entry = node->entry;
        other->version = node->version;
        other->file = node->file;
        other->sets = node->sets;
        other->attributes = node->attributes;
        other->xattrs = node->xattrs;
    }
}

static struct sim_tree_node *newest_alias(struct sim_tree *tree, struct sim_tree_node *node)
{
    struct sim_tree_node *newest = node;

    for (uint32_t i = 0; node->inode != 0 && i < tree->count; i++) {
        if (sim_tree_is_other_name(node, &tree->nodes[i]) && tree->nodes[i].alias > newest->alias)
            newest = &tree->nodes[i];
    }
    return newest;
}

void sim_tree_link(struct sim_tree *tree, struct sim_tree_node *node, struct sim_tree_node *added)
{
    node->inode = node->inode != 0 ? node->inode : added->birth;
    node->version = 0;
    added->alias = newest_alias(tree, node)->alias + 1;
    added->inode = node->inode;
    sim_tree_share(tree, node);
}

void sim_tree_prefer(struct sim_tree *tree, struct sim_tree_node *node)
{
    for (uint32_t i = 0; node->alias != 0 && i < tree->count; i++) {
        struct sim_tree_node *other = &tree->nodes[i];

        if (!sim_tree_is_other_name(node, other) || other->alias != 0)
            continue;
        tree->nodes[other->folder].made = true;
        other->alias = node->alias;
        node->alias = 0;
    }
}

void sim_tree_detach(struct sim_tree *tree, struct sim_tree_node *node)
{
    sim_tree_prefer(tree, node);
    newest_alias(tree, node)->alias = 0;
    node->version = 0;
    sim_tree_share(tree, node);
    node->inode = 0;
}

/* Extended attributes ---------------------------------------------------------------------------------------------- */

/* The "NAME=VALUE;" that begins with these bytes, or the end of `all`. */
static const char *xattr_find(const char *all, const char *begin, size_t bytes)
{
    while (*all != '\0' && strncmp(all, begin, bytes) != 0)
        all += dfs_min(strcspn(all, ";") + 1, strlen(all));
    return all;
}

enum dfs_status sim_tree_set_xattr(struct sim_tree_node *node, struct sim_tree_names *names,
                                   const struct sim_tree_request *request, enum dfs_status told)
{
    if (node->kind != DFS_KIND_FILE && node->kind != DFS_KIND_FOLDER)
        return DFS_BAD_REQUEST;
    if (node->xattrs == NULL)
        return told == DFS_EXISTS || told == DFS_NO_XATTR ? told : DFS_OK;
    const char *one = sim_tree_names_keep(names, request->to_path.at, request->to_path.count);
    const char *old = xattr_find(node->xattrs, one, strcspn(one, "=") + 1);
    struct dfs_conf_text all = {0};

    if (*old != '\0' && request->action == DFS_XATTR_CREATE)
        return DFS_EXISTS;
    if (*old == '\0' && (request->action == DFS_XATTR_REPLACE || request->action == DFS_XATTR_REMOVE))
        return DFS_NO_XATTR;
    dfs_conf_text_add(&all, "%.*s%s%s", (int)(old - node->xattrs), node->xattrs,
                      request->action == DFS_XATTR_REMOVE ? "" : one,
                      old + dfs_min(strcspn(old, ";") + 1, strlen(old)));
    node->xattrs = sim_tree_names_keep(names, all.bytes, strlen(all.bytes));
    dfs_conf_text_close(&all);
    return DFS_OK;
}

bool sim_tree_xattrs_fit(struct sim_tree_node *node, struct sim_tree_names *names, struct dfs_text told)
{
    const char *all = sim_tree_names_keep(names, told.count > 0 ? told.at : "", told.count);

    if (node->xattrs == NULL)
        node->xattrs = all;
    for (const char *at = node->xattrs, *end; (end = strchr(at, ';')) != NULL; at = end + 1) {
        if (*xattr_find(all, at, (size_t)(end + 1 - at)) == '\0')
            return false;
    }
    return strlen(node->xattrs) == told.count;
}
