#include "core/files/cache/evict.h"

#include "core/base/escape.h"
#include "core/base/minmax.h"
#include "core/files/state/request.h"

#include <stdio.h>
#include <string.h>

/* For each new node. More than one, because the kernel keeps what is in use. */
#define EVICTIONS 2
#define LOOKS 16

static void ask_kernel(struct dfs_files *files, const struct files_node *node)
{
    char name[DFS_PATH_BYTES_MAX + sizeof "\n"];

    (void)snprintf(name, sizeof name, "%s", node->name);
    const size_t bytes = strlen(dfs_path_unescape(name));

    if (node->is_beside)
        memcpy(name + bytes, "\n", sizeof "\n");
    dfs_files_answer(files, DFS_FILES_EVICT,
                     &(struct dfs_files_result){.attributes.node = dfs_files_node_alias(node->parent), .text = name});
}

/* A directory may be some process's working directory, which loses its path until the next lookup. So directories are
 * taken from the kernel only if evicting files does not suffice. */
static bool may_evict(const struct files_nodes *nodes, const struct files_node *node)
{
    if (node->uses > 0 || node->looks == 0)
        return node->uses == 0;
    return node->parent != NULL &&
           (node->kind != DFS_KIND_FOLDER || nodes->by_number.count > nodes->wanted + nodes->wanted / 4);
}

/* Freeing a node may free its parents, so the list is rotated instead of walked. */
static struct files_node *next_node(struct files_nodes *nodes)
{
    struct files_node *node = dfs_container_of(dfs_list_first(&nodes->all), struct files_node, link);

    dfs_files_node_touch(nodes, node);
    return node;
}

static void drop_listed(struct files_nodes *nodes)
{
    nodes->has_listed = false;
    for (uint64_t left = nodes->by_number.count; left > 0; left--) {
        struct files_node *node = next_node(nodes);

        node->is_listed = false;
        dfs_files_node_forget(nodes, node, 0);
    }
}

void dfs_files_evict(struct dfs_files *files)
{
    struct files_nodes *nodes = &files->nodes;
    uint64_t left = (uint64_t)nodes->excess * EVICTIONS;
    uint64_t looks = dfs_min((uint64_t)nodes->excess * LOOKS, nodes->by_number.count / 2);

    nodes->excess = 0;
    if (nodes->has_listed && files->session.id == 0) /* their leases have ended */
        drop_listed(nodes);
    for (; left > 0 && looks > 0 && nodes->by_number.count > nodes->wanted; looks--) {
        struct files_node *node = next_node(nodes);

        if (!may_evict(nodes, node))
            continue;
        left--;
        node->is_listed = false;
        if (node->looks > 0)
            ask_kernel(files, node);
        else
            dfs_files_node_forget(nodes, node, 0);
    }
}
