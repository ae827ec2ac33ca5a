/* The structure of the tree, and lookups in it. */
#include "sim/model/tree_internal.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/minmax.h"

#include <string.h>

#define ROOT_ENTRY 1

struct kept_text {
    uint64_t key[2]; /* so long that no two texts of a run share one */
    char text[];
};

void sim_tree_names_init(struct sim_tree_names *names)
{
    dfs_map_init(&names->by_key, 0, 2 * sizeof(uint64_t), 0);
    dfs_arena_init(&names->arena, SIZE_MAX);
}

void sim_tree_names_close(struct sim_tree_names *names)
{
    dfs_map_close(&names->by_key);
    dfs_arena_close(&names->arena);
}

const char *sim_tree_names_keep(struct sim_tree_names *names, const char *text, size_t bytes)
{
    if (bytes == 0)
        return "";
    const uint64_t key[] = {dfs_hash64(1, text, bytes), dfs_hash64(2, text, bytes)};
    struct kept_text *kept = dfs_map_find(&names->by_key, key);

    if (kept == NULL) {
        kept = dfs_arena_take(&names->arena, 1, sizeof *kept + bytes + 1);
        memcpy(kept->key, key, sizeof key);
        memcpy(kept->text, text, bytes);
        dfs_map_insert(&names->by_key, kept);
    }
    return kept->text;
}

/* Nodes ------------------------------------------------------------------------------------------------------------ */

static struct sim_tree_node *node_of(struct dfs_avl_node *sibling)
{
    return sibling == NULL ? NULL : dfs_container_of(sibling, struct sim_tree_node, sibling);
}

/* The name of a directory sorts as if it ended in '/'. */
static int byte_at(const struct sim_tree_node *node, uint32_t index)
{
    if (index < node->name.count)
        return (uint8_t)node->name.at[index];
    return node->is_folder ? '/' : -1;
}

static int by_name(const struct dfs_avl_node *left, const struct dfs_avl_node *right)
{
    const struct sim_tree_node *a = dfs_container_of_const(left, struct sim_tree_node, sibling);
    const struct sim_tree_node *b = dfs_container_of_const(right, struct sim_tree_node, sibling);
    const uint32_t common = (uint32_t)dfs_min(a->name.count, b->name.count);
    const int order = common == 0 ? 0 : memcmp(a->name.at, b->name.at, common);

    return order != 0 ? order : byte_at(a, common) - byte_at(b, common);
}

struct sim_tree_inode *sim_tree_inode_new(struct sim_tree *tree, struct sim_tree_choice choice)
{
    struct sim_tree_inode *inode = sim_tree_alloc(tree, sizeof *inode);

    inode->is = choice;
    dfs_list_init(&inode->names);
    (void)dfs_map_remove(&tree->by_entry, &choice.entry);
    dfs_map_insert(&tree->by_entry, inode);
    if (choice.kind == DFS_KIND_FOLDER) {
        (void)dfs_map_remove(&tree->by_number, &choice.version);
        dfs_map_insert(&tree->by_number, inode);
    }
    return inode;
}

struct sim_tree_node *sim_tree_node_new(struct sim_tree *tree, struct sim_tree_inode *inode)
{
    struct sim_tree_node *node = sim_tree_alloc(tree, sizeof *node);

    node->inode = inode;
    node->name = dfs_text_of("");
    node->is_folder = inode->is.kind == DFS_KIND_FOLDER;
    dfs_avl_init(&node->children, by_name);
    dfs_list_push(&inode->names, &node->of_inode);
    inode->names_count++;
    return node;
}

void sim_tree_init(struct sim_tree *tree, const struct sim_tree_owner *owner)
{
    const struct sim_tree_choice root = {.entry = ROOT_ENTRY, .version = ROOT_ENTRY, .kind = DFS_KIND_FOLDER};

    *tree = (struct sim_tree){.owner = *owner};
    sim_tree_names_init(&tree->names);
    dfs_map_init(&tree->by_entry, offsetof(struct sim_tree_inode, is.entry), sizeof(uint64_t), 0);
    dfs_map_init(&tree->by_number, offsetof(struct sim_tree_inode, is.version), sizeof(uint64_t), 0);
    dfs_map_init(&tree->ended, 0, sizeof(uint64_t), 0);
    tree->root = sim_tree_node_new(tree, sim_tree_inode_new(tree, root));
    tree->root->made = tree->root->is_key = true;
    tree->root->inode->xattrs = "";
}

void sim_tree_close(struct sim_tree *tree)
{
    dfs_map_close(&tree->by_entry);
    dfs_map_close(&tree->by_number);
    dfs_map_close(&tree->ended);
    sim_tree_names_close(&tree->names);
}

/* Lookups ---------------------------------------------------------------------------------------------------------- */

/* The first component of a path, as a key. */
static struct sim_tree_node probe_of(struct dfs_text path)
{
    const char *slash = path.count == 0 ? NULL : memchr(path.at, '/', path.count);

    return (struct sim_tree_node){.name = {path.at, slash == NULL ? path.count : (uint32_t)(slash - path.at)},
                                  .is_folder = slash != NULL};
}

struct sim_tree_node *sim_tree_follow(const struct sim_tree *tree, struct dfs_text *path)
{
    for (struct sim_tree_node *directory = tree->root;;) {
        const struct sim_tree_node probe = probe_of(*path);
        struct dfs_avl_node *next = probe.is_folder ? dfs_avl_find(&directory->children, &probe.sibling) : NULL;

        if (next == NULL)
            return directory;
        directory = node_of(next);
        *path = (struct dfs_text){path->at + probe.name.count + 1, path->count - probe.name.count - 1};
    }
}

struct sim_tree_node *sim_tree_find(const struct sim_tree *tree, struct dfs_text path, enum dfs_kind kind)
{
    const bool may_be_folder = kind == DFS_KIND_ANY || kind == DFS_KIND_FOLDER;

    if (path.count == 0)
        return may_be_folder ? tree->root : NULL;
    const struct dfs_avl *children = &sim_tree_follow(tree, &path)->children;
    struct sim_tree_node probe = probe_of(path);

    if (probe.is_folder)
        return NULL;
    probe.is_folder = may_be_folder;
    struct dfs_avl_node *found = dfs_avl_find(children, &probe.sibling);

    probe.is_folder = false;
    return node_of(found == NULL && kind == DFS_KIND_ANY ? dfs_avl_find(children, &probe.sibling) : found);
}

struct dfs_text sim_tree_above(struct dfs_text path)
{
    while (path.count > 0 && path.at[path.count - 1] != '/')
        path.count--;
    path.count -= path.count > 0;
    return path;
}

struct sim_tree_node *sim_tree_around(const struct sim_tree *tree, struct dfs_text path)
{
    return sim_tree_find(tree, sim_tree_above(path), DFS_KIND_FOLDER);
}

struct sim_tree_node *sim_tree_entry(const struct sim_tree *tree, uint64_t entry)
{
    return sim_tree_first_name(dfs_map_find(&tree->by_entry, &entry));
}

struct sim_tree_node *sim_tree_skip(const struct sim_tree_node *top, const struct sim_tree_node *node)
{
    while (node != top && dfs_avl_next(&node->sibling) == NULL)
        node = node->parent;
    return node == top ? NULL : node_of(dfs_avl_next(&node->sibling));
}

struct sim_tree_node *sim_tree_next(const struct sim_tree_node *top, const struct sim_tree_node *node)
{
    return node->children.count > 0 ? node_of(dfs_avl_first(&node->children)) : sim_tree_skip(top, node);
}

struct sim_tree_node *sim_tree_seek(const struct sim_tree *tree, struct dfs_text from)
{
    struct sim_tree_node *directory = sim_tree_follow(tree, &from);
    const struct sim_tree_node probe = probe_of(from);
    struct sim_tree_node *first =
        from.count == 0 ? directory : node_of(dfs_avl_at_least(&directory->children, &probe.sibling));

    return first != NULL ? first : sim_tree_skip(tree->root, directory);
}

struct dfs_text sim_tree_path(const struct sim_tree_node *node, char ret_text[SIM_TREE_PATH_BYTES])
{
    uint32_t count = 0;

    for (const struct sim_tree_node *at = node; at->parent != NULL; at = at->parent)
        count += at->name.count + at->is_folder;
    DFS_ASSERT(count <= DFS_PATH_BYTES_MAX + 1);
    ret_text[count] = '\0';
    for (char *end = ret_text + count; node->parent != NULL; node = node->parent) {
        if (node->is_folder)
            *--end = '/';
        end -= node->name.count;
        memcpy(end, node->name.at, node->name.count);
    }
    return (struct dfs_text){ret_text, count};
}

bool sim_tree_is_held(const struct sim_tree *tree, const struct sim_tree_inode *inode, uint64_t session)
{
    for (const struct sim_tree_holder *at = inode->holders; at != NULL; at = at->next) {
        if (at->session != 0 && (session == 0 || at->session == session) &&
            dfs_map_find(&tree->ended, &at->session) == NULL)
            return true;
    }
    return false;
}

struct sim_tree_node *sim_tree_visible(const struct sim_tree_step *step, struct sim_tree_node *node)
{
    const uint64_t session = step->request.session;

    if (node == NULL || !node->inode->is_reserved)
        return node;
    return session != 0 && sim_tree_is_held(step->tree, node->inode, session) ? node : NULL;
}
