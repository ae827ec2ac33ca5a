/*
 * The requests of mounts: paths that are relative to an entry, reservations, and edits of a file wherever it is.
 */
#include "sim/model/tree_internal.h"

#include <string.h>

#define ROOT_ENTRY 1

uint32_t sim_tree_find_for(const struct sim_tree *tree, struct sim_tree_names *names,
                           const struct sim_tree_request *request, enum dfs_kind kind)
{
    const uint32_t place = sim_tree_find(tree, names, request->path, kind);

    return place != SIM_TREE_NONE && sim_tree_is_shown(&tree->nodes[place], request) ? place : SIM_TREE_NONE;
}

static uint32_t by_entry(const struct sim_tree *tree, uint64_t entry, bool is_gone)
{
    for (uint32_t i = 0; i < tree->count; i++) {
        const struct sim_tree_node *node = &tree->nodes[i];

        if (node->birth != 0 && node->entry == entry && node->is_gone == is_gone)
            return i;
    }
    return SIM_TREE_NONE;
}

/* A mount keeps the inode numbers that it has learned when the metadata server starts on another directory. */
static uint32_t by_entry_elsewhere(const struct sim_tree *tree, uint64_t entry)
{
    for (uint32_t i = 1; i < tree->count; i++) {
        const struct sim_tree_node *node = &tree->nodes[i];

        if (sim_tree_is_there(node) && node->entry == 0 && node->entry_elsewhere == entry)
            return i;
    }
    return SIM_TREE_NONE;
}

static uint32_t place_of(const struct sim_tree *tree, uint64_t entry, enum dfs_status told)
{
    const uint32_t place = entry == ROOT_ENTRY ? SIM_TREE_ROOT : by_entry(tree, entry, false);
    const uint32_t gone = place == SIM_TREE_NONE ? by_entry(tree, entry, true) : SIM_TREE_NONE;

    if (place != SIM_TREE_NONE || told == DFS_NOT_FOUND)
        return place;
    if (gone == SIM_TREE_NONE)
        return by_entry_elsewhere(tree, entry);
    /* A directory that comes back has its old entry if the trash has kept it. */
    const uint32_t back = sim_tree_come_back(tree, gone);

    return back != SIM_TREE_NONE && tree->nodes[back].entry == 0 ? back : SIM_TREE_NONE;
}

static bool join(const struct sim_tree *tree, uint64_t at, enum dfs_status told, struct dfs_text *path, char *text)
{
    if (at == 0)
        return true;
    const uint32_t place = place_of(tree, at, told);

    if (place == SIM_TREE_NONE)
        return false;
    size_t bytes = sim_tree_path(tree, place, text);

    if (bytes > 0 && path->count > 0)
        text[bytes++] = '/';
    if (path->count > 0)
        memcpy(text + bytes, path->at, path->count);
    *path = (struct dfs_text){.at = text, .count = (uint32_t)bytes + path->count};
    return true;
}

bool sim_tree_resolve(const struct sim_tree *tree, const struct sim_tree_request *request, enum dfs_status told,
                      struct sim_tree_resolved *ret)
{
    const uint32_t itself = request->at != 0 && request->path.count == 0 ? place_of(tree, request->at, told) : 0;

    ret->request = *request;
    if (itself != SIM_TREE_NONE && tree->nodes[itself].kind != DFS_KIND_FOLDER)
        ret->request.kind = DFS_KIND_FILE; /* not a directory of the same name */
    return join(tree, request->at, told, &ret->request.path, ret->path) &&
           join(tree, request->to_at, told, &ret->request.to_path, ret->to_path);
}

bool sim_tree_may_be_removed(const struct sim_tree_request *request)
{
    return request->at != 0 && request->path.count == 0 && request->verb != SIM_TREE_READ_FOLDER &&
           request->verb != SIM_TREE_LINK;
}

enum dfs_status sim_tree_edit(struct sim_tree *tree, struct sim_tree_names *names,
                              const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place)
{
    const uint32_t place = sim_tree_find(tree, names, request->path, DFS_KIND_FILE);

    if (place == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    struct sim_tree_node *node = &tree->nodes[place];

    /* Whether an edit still fits a newer version depends on blocks, which the tree does not know. */
    if (told == DFS_PRECONDITION_FAILED && !dfs_id_is_zero(&request->expected) &&
        !dfs_id_equal(&request->expected, &node->file))
        return told;
    sim_tree_store(node, request);
    *ret_place = place;
    return DFS_OK;
}

void sim_tree_leave(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request)
{
    const uint32_t place = sim_tree_find(tree, names, request->path, DFS_KIND_FILE);

    for (uint32_t i = 1; i < tree->count; i++) {
        struct sim_tree_node *node = &tree->nodes[i];

        if (!sim_tree_is_there(node) || (node->holders & request->holder) == 0 ||
            (request->path.count > 0 && i != place))
            continue;
        node->holders &= ~request->holder;
        if (node->holders == 0)
            sim_tree_remove(tree, i);
    }
}

void sim_tree_learn(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                    const struct sim_tree_answer *answer)
{
    const struct dfs_w_item *item = answer->item;
    struct sim_tree_resolved resolved;

    if (answer->status != DFS_OK || item == NULL || item->kind == DFS_KIND_ANY || answer->is_removed ||
        by_entry(tree, item->entry, false) != SIM_TREE_NONE || !sim_tree_resolve(tree, request, DFS_OK, &resolved))
        return;
    const uint32_t place =
        sim_tree_find(tree, names,
                      request->verb == SIM_TREE_RENAME || request->verb == SIM_TREE_LINK ? resolved.request.to_path
                                                                                         : resolved.request.path,
                      (enum dfs_kind)item->kind);

    if (place == SIM_TREE_NONE || tree->nodes[place].entry != 0 || request->verb == SIM_TREE_COMMIT ||
        (answer->is_old && tree->nodes[place].inode != 0))
        return;
    tree->nodes[place].entry = item->entry;
    sim_tree_share(tree, &tree->nodes[place]);
}
