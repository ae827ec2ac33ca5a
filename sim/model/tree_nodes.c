/* The elementary steps of which each change consists. */
#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/base/time.h"
#include "sim/model/tree_internal.h"

#include <string.h>

/* Attributes ------------------------------------------------------------------------------------------------------- */

void sim_tree_set(struct sim_tree_inode *inode, uint32_t sets, const struct dfs_w_attributes *attributes)
{
    if ((sets & DFS_SETS_MODE) != 0)
        inode->attributes.mode = attributes->mode;
    else if ((sets & DFS_SETS_NO_SET_ID) != 0) /* without group execution, set-GID is no privilege */
        inode->attributes.mode &= (inode->attributes.mode & 0010) != 0 ? ~06000u : ~04000u;
    if ((sets & DFS_SETS_UID) != 0)
        inode->attributes.uid = attributes->uid;
    if ((sets & DFS_SETS_GID) != 0)
        inode->attributes.gid = attributes->gid;
    if ((sets & DFS_SETS_MODIFIED) != 0)
        inode->attributes.modified_ns = inode->modified_least_ns = attributes->modified_ns;
    inode->known |= sets & DFS_SETS_ALL;
}

/* A new object has the owner and mode of its directory. */
void sim_tree_inherit(struct sim_tree_inode *inode, const struct sim_tree_node *directory)
{
    struct dfs_w_attributes attributes = directory->inode->attributes;

    if (inode->is.kind != DFS_KIND_FOLDER)
        attributes.mode &= (attributes.mode & 01000) != 0 ? 0664 : 0666;
    sim_tree_set(inode, directory->inode->known & SIM_TREE_SETS_OWNER, &attributes);
}

/* Some times are stored in milliseconds. */
static uint64_t rounded(uint64_t wall_ns)
{
    return wall_ns - wall_ns % DFS_MILLISECONDS;
}

/* `wall_ns` 0: its times may advance, but need not. */
void sim_tree_touch(const struct sim_tree_node *directory, uint64_t wall_ns)
{
    directory->inode->known &= ~DFS_SETS_MODIFIED;
    if (wall_ns != 0)
        directory->inode->modified_least_ns = directory->inode->changed_least_ns = rounded(wall_ns);
}

void sim_tree_changed(const struct sim_tree_step *step, struct sim_tree_inode *inode)
{
    inode->exact_xattrs = NULL;
    inode->changed_least_ns = rounded(step->request.wall_ns);
}

/* Identifiers ------------------------------------------------------------------------------------------------------ */

struct sim_tree_choice sim_tree_choose(struct sim_tree_step *step, struct dfs_text path, bool is_folder)
{
    struct sim_tree *tree = step->tree;
    struct sim_tree_choice choice = tree->owner.choose(tree->owner.arg, path, is_folder);

    if (choice.entry == 0) {
        step->wrong_choice = "the server has nothing at the new path";
        choice.kind = is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE;
    } else if (!is_folder && choice.version <= step->newest) {
        step->wrong_choice = "the version number was used before";
    } else if (!is_folder) {
        tree->newest = dfs_max(tree->newest, choice.version);
    }
    return choice;
}

void sim_tree_renumber(struct sim_tree_step *step, struct sim_tree_inode *inode, struct dfs_text path)
{
    if (inode->is.kind != DFS_KIND_FOLDER)
        inode->is.version = sim_tree_choose(step, path, false).version;
    sim_tree_changed(step, inode);
}

/* Names ------------------------------------------------------------------------------------------------------------ */

void sim_tree_announce(const struct sim_tree_step *step, const struct sim_tree_node *node, bool has_name)
{
    const struct sim_tree_owner *owner = &step->tree->owner;
    char path[SIM_TREE_PATH_BYTES];

    for (const struct sim_tree_node *at = node; at != NULL; at = sim_tree_next(node, at)) {
        if (!at->is_folder && !at->inode->is_reserved)
            owner->named(owner->arg, &at->inode->is, sim_tree_path(at, path), has_name);
    }
}

void sim_tree_detach(struct sim_tree_step *step, struct sim_tree_node *node)
{
    sim_tree_announce(step, node, false);
    dfs_avl_remove(&node->parent->children, &node->sibling);
    sim_tree_touch(node->parent, node->is_folder && !node->made ? 0 : step->request.wall_ns);
}

static void insert(struct sim_tree_step *step, struct sim_tree_node *parent, struct sim_tree_node *node,
                   struct dfs_text name)
{
    node->parent = parent;
    node->name = (struct dfs_text){sim_tree_names_keep(&step->tree->names, name.at, name.count), name.count};
    const struct dfs_avl_node *taken = dfs_avl_insert(&parent->children, &node->sibling);

    DFS_ASSERT(taken == NULL);
}

static struct sim_tree_node *node_with_inode(struct sim_tree_step *step, struct sim_tree_choice choice)
{
    if (choice.entry != 0 && sim_tree_entry(step->tree, choice.entry) != NULL)
        step->wrong_choice = "another file or directory has the same inode number";
    return sim_tree_node_new(step->tree, sim_tree_inode_new(step->tree, choice));
}

/* Missing directories are implied. The trash may have kept them, so their attributes are not known. */
void sim_tree_attach(struct sim_tree_step *step, struct sim_tree_node *node, struct dfs_text path)
{
    struct dfs_text rest = path;
    struct sim_tree_node *parent = sim_tree_follow(step->tree, &rest);

    for (const char *slash; (slash = memchr(rest.at, '/', rest.count)) != NULL;) {
        const struct dfs_text name = {rest.at, (uint32_t)(slash - rest.at)};
        const struct dfs_text whole = {path.at, (uint32_t)(slash - path.at)};
        struct sim_tree_node *implied = node_with_inode(step, sim_tree_choose(step, whole, true));

        if (step->request.is_object)
            sim_tree_inherit(implied->inode, parent);
        insert(step, parent, implied, name);
        sim_tree_date_name(step, implied, false);
        sim_tree_touch(parent, 0);
        parent = implied;
        rest = (struct dfs_text){slash + 1, rest.count - name.count - 1};
    }
    insert(step, parent, node, rest);
    sim_tree_date_name(step, node, true);
    sim_tree_touch(parent, step->request.wall_ns);
    sim_tree_announce(step, node, true);
}

void sim_tree_unlink(struct sim_tree_step *step, struct sim_tree_node *node)
{
    char path[SIM_TREE_PATH_BYTES];

    sim_tree_detach(step, node);
    dfs_list_remove(&node->of_inode);
    if (--node->inode->names_count > 0)
        sim_tree_renumber(step, node->inode, sim_tree_path(sim_tree_first_name(node->inode), path));
}

void sim_tree_prune(struct sim_tree_step *step, struct sim_tree_node *directory)
{
    for (; !directory->made && directory->children.count == 0; directory = directory->parent)
        sim_tree_unlink(step, directory);
}

struct sim_tree_node *sim_tree_add(struct sim_tree_step *step, struct dfs_text path, struct sim_tree_choice choice)
{
    struct sim_tree_node *node = node_with_inode(step, choice);

    node->inode->is_reserved = step->request.verb == SIM_TREE_CREATE && !step->request.publishes;
    sim_tree_changed(step, node->inode);
    sim_tree_attach(step, node, path);
    sim_tree_date_name(step, node, false);
    sim_tree_date_content(step, node->inode);
    return node;
}

static void announce_all(const struct sim_tree_step *step, struct sim_tree_inode *inode, bool has_name)
{
    dfs_list_each(at, &inode->names)
        sim_tree_announce(step, dfs_container_of(at, struct sim_tree_node, of_inode), has_name);
}

void sim_tree_replace(struct sim_tree_step *step, struct sim_tree_inode *inode, struct sim_tree_choice choice)
{
    if (choice.entry != inode->is.entry)
        step->wrong_choice = "new content has changed the file's inode number";
    choice.entry = inode->is.entry;
    announce_all(step, inode, false);
    if (inode->is_reserved)
        sim_tree_touch(sim_tree_first_name(inode)->parent, 0);
    inode->is = choice;
    inode->is_reserved = false;
    sim_tree_date_content(step, inode);
    announce_all(step, inode, true);
}
