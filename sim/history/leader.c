/* Reads the identifiers that a leader has chosen, and compares its namespace with the model. */
#include "core/meta/persist/versions.h"
#include "core/meta/server/conn.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/state/order.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/object.h"
#include "sim/history/internal.h"

static struct meta_found find(const struct dfs_meta *leader, struct dfs_text path, bool is_folder,
                              struct dfs_w_item *ret_item)
{
    static const struct meta_peer newest = {.version = DFS_PROTOCOL_MOST};
    const struct meta_found found = meta_find(leader, path, is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE);

    *ret_item = (struct dfs_w_item){.entry = 0};
    if (meta_found_is_any(&found))
        meta_item_of(leader, &newest, &found, ret_item);
    return found;
}

struct sim_tree_choice sim_leader_choice(const struct dfs_meta *leader, struct dfs_text path, bool is_folder)
{
    struct dfs_w_item item;
    const struct meta_found found = find(leader, path, is_folder, &item);
    const bool is_anchored = found.folder != NULL &&
                             (found.folder->quota != NULL || meta_snapshots_keep_folder(leader, found.folder) != NULL);

    return (struct sim_tree_choice){item.entry,
                                    found.folder != NULL ? found.folder->number : item.version,
                                    item.file,
                                    item.size_bytes,
                                    (enum dfs_kind)item.kind,
                                    is_anchored};
}

struct dfs_text sim_leader_path(const struct dfs_meta *leader, const struct dfs_id *file, char *ret_text)
{
    const struct meta_path *path = meta_version_path(leader->ns, meta_namespace_file(leader->ns, file));

    return (struct dfs_text){ret_text, (uint32_t)meta_path_write(leader->ns, path, ret_text)};
}

static size_t names_in(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    size_t count = 0;

    for (const struct meta_path *at = meta_order_at_least(&ns->paths, folder->first, "", 0); at != NULL;
         at = meta_order_next(&ns->paths, at))
        count++;
    return count;
}

static bool has_node(const struct dfs_meta *leader, struct sim_tree *tree, const struct sim_tree_node *node,
                     struct dfs_why *ret_why)
{
    char text[SIM_TREE_PATH_BYTES];
    struct dfs_text path = sim_tree_path(node, text);
    struct dfs_w_item item;

    path.count -= node->is_folder && path.count > 0;
    const struct meta_found found = find(leader, path, node->is_folder, &item);

    if (item.entry == 0) {
        dfs_why_set(ret_why, "\"%s\" is missing", text);
        return false;
    }
    if (found.folder != NULL && names_in(leader->ns, found.folder) > node->children.count) {
        dfs_why_set(ret_why, "\"/%s\" has more than its %zu names", text, node->children.count);
        return false;
    }
    const struct meta_attributes attributes = meta_found_attributes(leader, &found);
    const struct dfs_w_state state = meta_state_of_found(leader, &found);
    struct dfs_w_details details = {.xattrs = {attributes.xattrs, attributes.xattrs_bytes}};

    if (item.kind == DFS_KIND_FILE) {
        details.key = item.file; /* keys are not stored */
        details.origin = meta_version_origin(leader, found.version);
    }
    const struct sim_tree_answer answer = {.item = &item,
                                           .date_ns = meta_object_date_ns(leader, &found),
                                           .details = &details,
                                           .state = &state,
                                           .xattrs = {attributes.xattrs, attributes.xattrs_bytes},
                                           .is_explicit = found.folder != NULL && meta_folder_is_key(found.folder)};

    return sim_tree_node_fits(tree, node, &answer, ret_why);
}

bool sim_leader_has_tree(const struct dfs_meta *leader, struct sim_tree *tree, struct dfs_why *ret_why)
{
    for (const struct sim_tree_node *node = tree->root; node != NULL; node = sim_tree_next(tree->root, node)) {
        if (!has_node(leader, tree, node, ret_why))
            return false;
    }
    return true;
}
