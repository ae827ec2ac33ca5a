#include "core/files/state/nodes.h"

#include "core/base/assert.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/client/text.h"

#include <stdio.h>
#include <string.h>

/* Of one name. The metadata server also accepts longer ones, as keys of an object store. */
#define NAME_BYTES_MAX 255
/* Node numbers stay below this bit: it takes nine years to use them up at a million a second. */
#define ALIAS_SHIFT 48
#define NUMBER_MASK ((UINT64_C(1) << ALIAS_SHIFT) - 1)

/* The table --------------------------------------------------------------------------------------------------------------- */

static int compare_names(const struct files_node *parent, const char *name, bool is_beside,
                         const struct files_node *other)
{
    int order;

    if (parent->number != other->parent->number)
        return parent->number < other->parent->number ? -1 : 1;
    order = strcmp(name, other->name);
    return order != 0 ? order : (int)is_beside - (int)other->is_beside;
}

static int by_name(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct files_node *node = dfs_container_of_const(a, struct files_node, at);

    return compare_names(node->parent, node->name, node->is_beside, dfs_container_of_const(b, struct files_node, at));
}

void dfs_files_nodes_init(struct files_nodes *nodes, const char *root_path, uint32_t most, uint64_t seed)
{
    *nodes = (struct files_nodes){
        .root_path = root_path, .number_last = DFS_NODE_ROOT - 1, .turn = 1, .most = most, .wanted = most};
    dfs_map_init(&nodes->by_number, offsetof(struct files_node, number), sizeof(uint64_t), 0);
    dfs_map_init(&nodes->by_entry, offsetof(struct files_node, entry), sizeof(uint64_t), seed);
    dfs_avl_init(&nodes->by_name, by_name);
    dfs_list_init(&nodes->all);
    dfs_list_init(&nodes->leased);
    nodes->root = dfs_files_node_new(nodes, DFS_KIND_FOLDER);
    DFS_ASSERT(nodes->root != NULL && nodes->root->number == DFS_NODE_ROOT);
    nodes->root->looks = 1;
    nodes->root->attributes = (struct dfs_w_attributes){.mode = 0755, .uid = DFS_NOBODY, .gid = DFS_NOBODY};
}

void dfs_files_node_drop_xattrs(struct files_nodes *nodes, struct files_node *node)
{
    if (node->xattrs == NULL)
        return;
    nodes->xattrs_bytes -= sizeof *node->xattrs + node->xattrs->count;
    dfs_free(node->xattrs);
    node->xattrs = NULL;
}

static void node_free(struct files_nodes *nodes, struct files_node *node)
{
    (void)dfs_map_remove(&nodes->by_number, &node->number);
    dfs_list_remove(&node->link);
    dfs_list_remove(&node->lease.link);
    dfs_files_node_drop_xattrs(nodes, node);
    dfs_free(node->name);
    dfs_free(node->target);
    dfs_free(node->own_times);
    dfs_free(node);
}

void dfs_files_nodes_close(struct files_nodes *nodes)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&nodes->all)) != NULL)
        node_free(nodes, dfs_container_of(at, struct files_node, link));
    dfs_map_close(&nodes->by_number);
    dfs_map_close(&nodes->by_entry);
}

struct files_node *dfs_files_node_find(const struct files_nodes *nodes, uint64_t number)
{
    const uint64_t plain = number & NUMBER_MASK;

    if (nodes->undecoded != NULL)
        nodes->undecoded->decode(nodes->undecoded, plain, false);
    return dfs_map_find(&nodes->by_number, &plain);
}

uint64_t dfs_files_node_alias(const struct files_node *node)
{
    return (uint64_t)node->alias << ALIAS_SHIFT | node->number;
}

void dfs_files_node_show(struct files_node *node, const struct files_node *parent)
{
    node->shown_in = dfs_files_node_alias(parent);
    node->is_moving = false;
}

bool dfs_files_node_has_moved(const struct files_node *node, const struct files_node *parent)
{
    return node->kind == DFS_KIND_FOLDER && node->looks > 0 &&
           (node->is_moving || node->shown_in != dfs_files_node_alias(parent));
}

void dfs_files_node_offer(struct files_node *node, const struct files_node *parent, bool is_renaming)
{
    const bool has_moved = dfs_files_node_has_moved(node, parent);
    /* Either the kernel has rejected it, or its parent, in which case the only retry is already under way. */
    const bool is_retry = (node->shown_in & NUMBER_MASK) == parent->number;
    const bool needs_alias = has_moved && (is_retry || is_renaming);

    if (needs_alias)
        node->alias++;
    dfs_files_node_show(node, parent);
    node->is_moving = has_moved && !needs_alias;
}

struct files_node *dfs_files_node_primary(const struct files_nodes *nodes, uint64_t entry)
{
    if (nodes->undecoded != NULL)
        nodes->undecoded->decode(nodes->undecoded, entry, true);
    return dfs_map_find(&nodes->by_entry, &entry);
}

struct files_node *dfs_files_node_new(struct files_nodes *nodes, enum dfs_kind kind)
{
    if (nodes->by_number.count >= nodes->most)
        return NULL;
    struct files_node *node = dfs_alloc_zero(sizeof *node);

    node->number = ++nodes->number_last;
    node->kind = kind;
    node->content = 1;
    node->pages = 1;
    dfs_list_init(&node->due);
    dfs_list_init(&node->compacts);
    dfs_list_init(&node->siblings);
    dfs_list_init(&node->lease.link);
    nodes->excess += nodes->by_number.count >= nodes->wanted;
    dfs_list_init(&node->awaiting_pages);
    dfs_list_init(&node->held.reads);
    dfs_map_insert(&nodes->by_number, node);
    dfs_list_push(&nodes->all, &node->link);
    return node;
}

static void entry_leave(struct files_nodes *nodes, struct files_node *node)
{
    if (node->is_primary)
        (void)dfs_map_remove(&nodes->by_entry, &node->entry);
    node->is_primary = false;
}

bool dfs_files_node_has_twin(const struct files_node *node)
{
    for (const struct files_node *other = dfs_files_node_sibling(node); other != node && !node->is_frozen;
         other = dfs_files_node_sibling(other)) {
        if (!other->is_frozen && (other->handles > 0 || other->writers > 0))
            return true;
    }
    return false;
}

void dfs_files_node_promote(struct files_nodes *nodes, struct files_node *node, uint64_t entry)
{
    struct files_node *other = entry == 0 ? NULL : dfs_files_node_primary(nodes, entry);

    if (other == node)
        return;
    /* A primary node that was kept only for its siblings must be freed when it loses them or its role. */
    struct files_node *former =
        dfs_list_empty(&node->siblings) ? NULL : dfs_files_node_use(dfs_files_node_sibling(node));

    entry_leave(nodes, node);
    dfs_list_remove(&node->siblings);
    node->entry = entry;
    if (other != NULL) {
        entry_leave(nodes, dfs_files_node_use(other));
        dfs_list_insert(&other->siblings, &node->siblings);
    }
    node->is_primary = entry != 0;
    if (node->is_primary)
        dfs_map_insert(&nodes->by_entry, node);
    dfs_files_node_leave(nodes, other);
    dfs_files_node_leave(nodes, former);
}

void dfs_files_node_vacate(struct files_nodes *nodes, struct files_node *node)
{
    if (node->is_named)
        dfs_avl_remove(&nodes->by_name, &node->at);
    node->is_named = false;
    node->cache = 0;
}

void dfs_files_node_unname(struct files_nodes *nodes, struct files_node *node)
{
    if (node->is_named)
        dfs_files_folder_gap(node->parent);
    dfs_files_node_vacate(nodes, node);
}

/* A primary node stays for its siblings, whose appends go to it. */
static bool is_unused(const struct files_node *node)
{
    return node->uses == 0 && node->looks == 0 && !(node->is_listed && node->is_named) &&
           (!node->is_primary || dfs_list_empty(&node->siblings));
}

/* Frees the node, and the directories around it that only it has kept. */
static void free_upward(struct files_nodes *nodes, struct files_node *node)
{
    while (node != NULL && is_unused(node)) {
        struct files_node *parent = node->parent;

        DFS_ASSERT(node->dirty == NULL && node != nodes->root);
        dfs_files_node_unname(nodes, node);
        entry_leave(nodes, node);
        dfs_list_remove(&node->siblings);
        node_free(nodes, node);
        if (parent != NULL)
            parent->uses--;
        node = parent;
    }
}

static void end_if_unused(struct files_nodes *nodes, struct files_node *node)
{
    struct files_node *sibling = dfs_files_node_sibling(node);
    const bool may_be_last = sibling != node && sibling->is_primary && node->kind != DFS_KIND_FOLDER;

    free_upward(nodes, node);
    if (may_be_last)
        free_upward(nodes, sibling);
}

struct files_node *dfs_files_node_use(struct files_node *node)
{
    node->uses++;
    return node;
}

void dfs_files_node_leave(struct files_nodes *nodes, struct files_node *node)
{
    if (node == NULL)
        return;
    DFS_ASSERT(node->uses > 0);
    node->uses--;
    end_if_unused(nodes, node);
}

void dfs_files_node_forget(struct files_nodes *nodes, struct files_node *node, uint64_t times)
{
    if (node == nodes->root)
        return;
    node->looks -= times < node->looks ? times : node->looks;
    end_if_unused(nodes, node);
}

/* Places -------------------------------------------------------------------------------------------------------------------- */

bool dfs_files_name_set(struct files_name *name, struct files_node *parent, const char *text)
{
    size_t bytes = strlen(text);

    name->parent = parent;
    name->is_long = bytes > NAME_BYTES_MAX;
    name->is_beside = bytes > 1 && text[bytes - 1] == '\n' && strcmp(text, ".\n") != 0 && strcmp(text, "..\n") != 0;
    bytes -= name->is_beside;
    if (bytes == 0 || bytes > DFS_PATH_BYTES_MAX || memchr(text, '/', bytes) != NULL)
        return false;
    memcpy(name->text, text, bytes);
    name->text[bytes] = '\0';
    return strcmp(name->text, ".") != 0 && strcmp(name->text, "..") != 0;
}

/* The first node at this name or behind it. */
static struct files_node *at_least(const struct files_nodes *nodes, const struct files_node *parent, const char *name,
                                   bool is_beside)
{
    struct dfs_avl_node *at = nodes->by_name.root;
    struct files_node *found = NULL;

    while (at != NULL) {
        struct files_node *node = dfs_container_of(at, struct files_node, at);

        if (compare_names(parent, name, is_beside, node) <= 0) {
            found = node;
            at = at->left;
        } else {
            at = at->right;
        }
    }
    return found;
}

struct files_node *dfs_files_node_at(const struct files_nodes *nodes, const struct files_name *name)
{
    struct files_node *node = at_least(nodes, name->parent, name->text, name->is_beside);

    return node != NULL && compare_names(name->parent, name->text, name->is_beside, node) == 0 ? node : NULL;
}

struct files_node *dfs_files_node_child(const struct files_nodes *nodes, const struct files_node *folder,
                                        const struct files_node *after)
{
    struct dfs_avl_node *next = after != NULL ? dfs_avl_next(&after->at) : NULL;
    struct files_node *node = next != NULL ? dfs_container_of(next, struct files_node, at) : NULL;

    if (after == NULL)
        node = at_least(nodes, folder, "", false);
    if (node != NULL && node->parent == folder && node->past.tick == DFS_TICK_INDEX) {
        next = dfs_avl_next(&node->at);
        node = next != NULL ? dfs_container_of(next, struct files_node, at) : NULL;
    }
    return node != NULL && node->parent == folder ? node : NULL;
}

void dfs_files_folder_gap(struct files_node *folder)
{
    folder->lease.is_complete = false;
    folder->lease.gaps++;
}

void dfs_files_folder_touch(struct files_node *folder, uint64_t at_ns)
{
    if ((int64_t)folder->attributes.modified_ns < (int64_t)at_ns)
        folder->attributes.modified_ns = at_ns;
    if (folder->changed_ns < at_ns)
        folder->changed_ns = at_ns;
}

void dfs_files_node_touch(struct files_nodes *nodes, struct files_node *node)
{
    dfs_list_remove(&node->link);
    dfs_list_push(&nodes->all, &node->link);
}

/* Stale names may say that the new parent lies within the node. They are cut, so that the parents form no cycle. */
static void cycle_cut(struct files_nodes *nodes, struct files_node *node, struct files_node *parent)
{
    while (parent != NULL && parent->parent != node)
        parent = parent->parent;
    if (parent == NULL)
        return;
    dfs_files_node_unname(nodes, parent);
    parent->parent = NULL;
    node->uses--;
}

void dfs_files_node_place(struct files_nodes *nodes, struct files_node *node, const struct files_name *name)
{
    struct files_node *other = dfs_files_node_at(nodes, name);
    struct files_node *before = node->parent;

    if (other == node || node == name->parent || node == nodes->root)
        return;
    if (other != NULL)
        dfs_files_node_vacate(nodes, other);
    if (node->kind == DFS_KIND_FOLDER && before != name->parent)
        cycle_cut(nodes, node, name->parent);
    dfs_files_node_unname(nodes, node);
    node->parent = dfs_files_node_use(name->parent);
    dfs_free(node->name);
    node->name = dfs_client_copy_text(name->text);
    node->is_beside = name->is_beside;
    node->is_named = true;
    (void)dfs_avl_insert(&nodes->by_name, &node->at);
    dfs_files_node_leave(nodes, before);
}

/* Paths --------------------------------------------------------------------------------------------------------------------- */

/* Writes `text` before what is in `path` from *at on. false: it does not fit. */
static bool prepend(char path[DFS_PATH_BYTES_MAX + 1], size_t *at, const char *text)
{
    const size_t bytes = strlen(text);
    const size_t slash = path[*at] != '\0' && bytes > 0;

    if (bytes + slash > *at)
        return false;
    if (slash > 0)
        path[--*at] = '/';
    *at -= bytes;
    memcpy(path + *at, text, bytes);
    return true;
}

enum dfs_status dfs_files_path_of(const struct files_nodes *nodes, const struct files_node *node, const char *name,
                                  char ret_path[DFS_PATH_BYTES_MAX + 1])
{
    size_t at = DFS_PATH_BYTES_MAX;

    ret_path[at] = '\0';
    if (!prepend(ret_path, &at, name))
        return DFS_TOO_LARGE;
    for (; node != nodes->root; node = node->parent) {
        if (node->parent == NULL)
            return DFS_NOT_FOUND;
        if (!prepend(ret_path, &at, node->name))
            return DFS_TOO_LARGE;
    }
    if (!prepend(ret_path, &at, nodes->root_path))
        return DFS_TOO_LARGE;
    memmove(ret_path, ret_path + at, DFS_PATH_BYTES_MAX + 1 - at);
    return DFS_OK;
}

const char *dfs_files_path_said(const struct files_nodes *nodes, const struct files_node *node,
                                char path[DFS_PATH_BYTES_MAX + 1])
{
    if (dfs_files_path_of(nodes, node, "", path) != DFS_OK)
        (void)snprintf(path, DFS_PATH_BYTES_MAX + 1, "%s", node->name != NULL ? node->name : "a removed file");
    return path;
}

/* What metadata says -------------------------------------------------------------------------------------------------------- */

void dfs_files_node_take_xattrs(struct files_node *node, const struct dfs_w_state *state)
{
    const bool may_have_changed = !node->lease.is_exclusive && (node->state.has_xattrs != 0 || state->has_xattrs != 0);

    node->state.has_xattrs = state->has_xattrs;
    node->has_stale_acl = node->has_stale_acl || (may_have_changed && node->looks > 0);
    if (may_have_changed && node->xattrs != NULL)
        node->xattrs->is_current = false;
}

void dfs_files_node_take(struct files_node *node, const struct dfs_w_item *item, const struct dfs_w_state *state)
{
    dfs_files_node_take_xattrs(node, state);
    if (node->xattrs != NULL && node->xattrs->has_capability && !dfs_id_equal(&node->file, &item->file))
        node->xattrs->tag = 0; /* this host's own commit removes it, and recalls no lease */
    node->is_synced = node->is_synced && dfs_id_equal(&node->file, &item->file);
    node->is_unsynced = node->is_unsynced && dfs_id_equal(&node->file, &item->file);
    node->is_transient = node->is_transient && state->is_removed != 0;
    node->file = item->file;
    node->version = item->version;
    node->size_bytes = item->size_bytes;
    node->blocks = item->blocks;
    node->state = *state;
    node->attributes = item->attributes;
    node->changed_ns = item->changed_ns;
    if (item->target.count > 0 && node->target == NULL) {
        node->target = dfs_alloc(item->target.count + 1);
        memcpy(node->target, item->target.at, item->target.count);
        node->target[item->target.count] = '\0';
        (void)dfs_path_unescape(node->target);
    }
    if (node->target != NULL)
        node->size_bytes = strlen(node->target);
}

struct files_times dfs_files_node_times(const struct files_node *node)
{
    const struct files_own_times *own = node->own_times;
    struct files_times times = {node->attributes.modified_ns, node->changed_ns};

    if (own == NULL || times.modified_ns != own->stored.modified_ns)
        return times;
    times.modified_ns = own->shown.modified_ns;
    if (times.changed_ns == own->stored.changed_ns)
        times.changed_ns = own->shown.changed_ns;
    return times;
}

void dfs_files_node_show_times(struct files_node *node, const struct files_times *shown)
{
    const struct files_times stored = {node->attributes.modified_ns, node->changed_ns};

    dfs_free(node->own_times);
    node->own_times = NULL;
    if (shown == NULL || memcmp(shown, &stored, sizeof stored) == 0)
        return;
    node->own_times = dfs_alloc(sizeof *node->own_times);
    *node->own_times = (struct files_own_times){stored, *shown};
}
