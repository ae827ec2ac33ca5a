#include "sim/model/tree_internal.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/wire/acl.h"

#include <string.h>

/* Names -------------------------------------------------------------------------------------------------------------- */

struct name_key {
    uint64_t words[2]; /* so long that no two names of a run share one */
};

struct sim_tree_name {
    struct name_key key;
    char text[];
};

void sim_tree_names_init(struct sim_tree_names *names)
{
    *names = (struct sim_tree_names){.count = 0};
    dfs_map_init(&names->by_key, offsetof(struct sim_tree_name, key), sizeof(struct name_key), 0);
}

void sim_tree_names_close(struct sim_tree_names *names)
{
    for (size_t i = 0; i < names->count; i++)
        dfs_free(names->all[i]);
    dfs_free(names->all);
    dfs_map_close(&names->by_key);
}

const char *sim_tree_names_keep(struct sim_tree_names *names, const char *text, size_t bytes)
{
    const struct name_key key = {{dfs_hash64(1, text, bytes), dfs_hash64(2, text, bytes)}};
    struct sim_tree_name *name = dfs_map_find(&names->by_key, &key);

    if (name != NULL)
        return name->text;
    name = dfs_alloc_zero(sizeof *name + bytes + 1);
    name->key = key;
    memcpy(name->text, text, bytes);
    dfs_map_insert(&names->by_key, name);
    if (names->count == names->room) {
        names->room = names->room == 0 ? 64 : 2 * names->room;
        names->all = dfs_realloc_array(names->all, names->room, sizeof(struct sim_tree_name *));
    }
    names->all[names->count++] = name;
    return name->text;
}

/* Nodes -------------------------------------------------------------------------------------------------------------- */

static uint32_t node_add(struct sim_tree *tree, struct sim_tree_names *names, uint32_t folder, const char *name,
                         enum dfs_kind kind)
{
    uint32_t place = 0;

    while (place < tree->count && tree->nodes[place].birth != 0)
        place++;
    if (place == tree->room) {
        tree->room = tree->room == 0 ? 16 : 2 * tree->room;
        tree->nodes = dfs_realloc_array(tree->nodes, tree->room, sizeof *tree->nodes);
    }
    tree->count = place == tree->count ? place + 1 : tree->count;
    tree->nodes[place] = (struct sim_tree_node){.birth = ++names->births, .folder = folder, .name = name, .kind = kind};
    tree->nodes[place].xattrs = "";
    return place;
}

void sim_tree_init(struct sim_tree *tree, struct sim_tree_names *names)
{
    *tree = (struct sim_tree){.count = 0};
    const uint32_t root = node_add(tree, names, SIM_TREE_NONE, "", DFS_KIND_FOLDER);

    DFS_ASSERT(root == SIM_TREE_ROOT);
    tree->nodes[root].made = true;
}

void sim_tree_close(struct sim_tree *tree)
{
    dfs_free(tree->nodes);
    dfs_free(tree->done);
    *tree = (struct sim_tree){.count = 0};
}

void sim_tree_copy(const struct sim_tree *tree, struct sim_tree *ret_copy)
{
    *ret_copy = *tree;
    ret_copy->nodes = dfs_alloc_zero_array(tree->room, sizeof *tree->nodes);
    memcpy(ret_copy->nodes, tree->nodes, tree->count * sizeof *tree->nodes);
    ret_copy->done = dfs_alloc_zero_array(tree->done_count + 1, sizeof *tree->done);
    if (tree->done_count > 0)
        memcpy(ret_copy->done, tree->done, tree->done_count * sizeof *tree->done);
}

static bool has_attributes_of(const struct sim_tree_node *node, const struct sim_tree_node *other)
{
    const struct dfs_w_attributes *a = &node->attributes;
    const struct dfs_w_attributes *b = &other->attributes;

    if (node->xattrs == NULL || other->xattrs == NULL ? node->xattrs != other->xattrs
                                                      : strcmp(node->xattrs, other->xattrs) != 0)
        return false;
    return node->sets == other->sets && a->mode == b->mode && a->uid == b->uid && a->gid == b->gid &&
           a->modified_ns == b->modified_ns;
}

static uint32_t child(const struct sim_tree *tree, uint32_t folder, const char *name, bool is_folder)
{
    for (uint32_t i = 1; i < tree->count; i++) {
        const struct sim_tree_node *node = &tree->nodes[i];

        if (node->name == name && node->folder == folder && sim_tree_is_there(node) &&
            (node->kind == DFS_KIND_FOLDER) == is_folder)
            return i;
    }
    return SIM_TREE_NONE;
}

static bool is_empty(const struct sim_tree *tree, uint32_t folder)
{
    for (uint32_t i = 1; i < tree->count; i++) {
        if (tree->nodes[i].folder == folder && sim_tree_is_there(&tree->nodes[i]))
            return false;
    }
    return true;
}

static uint32_t by_birth(const struct sim_tree *tree, uint64_t birth)
{
    for (uint32_t i = 0; i < tree->count; i++) {
        if (tree->nodes[i].birth == birth)
            return i;
    }
    return SIM_TREE_NONE;
}

/* Something has left this folder: it goes too if only its content implied it. */
static void settle(struct sim_tree *tree, uint32_t folder)
{
    while (folder != SIM_TREE_ROOT && !tree->nodes[folder].made && is_empty(tree, folder)) {
        tree->nodes[folder].is_gone = true;
        folder = tree->nodes[folder].folder;
    }
}

void sim_tree_remove(struct sim_tree *tree, uint32_t place)
{
    sim_tree_detach(tree, &tree->nodes[place]);
    if (tree->nodes[place].kind == DFS_KIND_FOLDER)
        tree->nodes[place].is_gone = true;
    else
        tree->nodes[place].birth = 0;
    settle(tree, tree->nodes[place].folder);
}

/* Paths -------------------------------------------------------------------------------------------------------------- */

/* A name in a folder. */
struct spot {
    uint32_t folder;
    const char *name;
};

/* Follows a path as far as folders exist. *ret_at: where the first name begins that is no folder, or the last one. */
static uint32_t follow(const struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path,
                       uint32_t *ret_at)
{
    uint32_t folder = SIM_TREE_ROOT;

    for (*ret_at = 0; path.count > 0;) {
        const char *at = path.at + *ret_at;
        const char *slash = memchr(at, '/', path.count - *ret_at);
        const uint32_t next = slash == NULL
                                  ? SIM_TREE_NONE
                                  : child(tree, folder, sim_tree_names_keep(names, at, (size_t)(slash - at)), true);

        if (next == SIM_TREE_NONE)
            break;
        folder = next;
        *ret_at = (uint32_t)(slash - path.at) + 1;
    }
    return folder;
}

/* The place that a path names. Folders that are missing are implied. */
static struct spot spot_make(struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path)
{
    uint32_t at;
    struct spot spot = {.folder = follow(tree, names, path, &at)};

    for (const char *slash; (slash = memchr(path.at + at, '/', path.count - at)) != NULL;) {
        const size_t bytes = (size_t)(slash - path.at) - at;

        spot.folder =
            node_add(tree, names, spot.folder, sim_tree_names_keep(names, path.at + at, bytes), DFS_KIND_FOLDER);
        tree->nodes[spot.folder].xattrs = NULL; /* the trash may have kept the directory */
        at += (uint32_t)bytes + 1;
    }
    spot.name = sim_tree_names_keep(names, path.at + at, path.count - at);
    return spot;
}

uint32_t sim_tree_find(const struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path,
                       enum dfs_kind kind)
{
    const bool or_folder = kind == DFS_KIND_ANY || kind == DFS_KIND_FOLDER;
    uint32_t place = SIM_TREE_NONE;
    uint32_t at;

    if (path.count == 0)
        return or_folder ? SIM_TREE_ROOT : SIM_TREE_NONE;
    const uint32_t folder = follow(tree, names, path, &at);

    if (memchr(path.at + at, '/', path.count - at) != NULL)
        return SIM_TREE_NONE;
    const char *name = sim_tree_names_keep(names, path.at + at, path.count - at);

    if (or_folder)
        place = child(tree, folder, name, true);
    return place == SIM_TREE_NONE && kind != DFS_KIND_FOLDER ? child(tree, folder, name, false) : place;
}

/* The path without its last name. */
static struct dfs_text path_around(struct dfs_text path)
{
    while (path.count > 0 && path.at[path.count - 1] != '/')
        path.count--;
    path.count -= path.count > 0;
    return path;
}

uint32_t sim_tree_around(const struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path)
{
    return sim_tree_find(tree, names, path_around(path), DFS_KIND_FOLDER);
}

size_t sim_tree_path(const struct sim_tree *tree, uint32_t place, char ret_text[DFS_PATH_BYTES_MAX + 1])
{
    char *at = ret_text + DFS_PATH_BYTES_MAX;

    *at = '\0';
    for (; place != SIM_TREE_ROOT; place = tree->nodes[place].folder) {
        const size_t bytes = strlen(tree->nodes[place].name);

        if ((size_t)(at - ret_text) < bytes + 1)
            break; /* folders in each other: no real path is so long */
        if (*at != '\0')
            *--at = '/';
        at -= bytes;
        memcpy(at, tree->nodes[place].name, bytes);
    }
    const size_t count = strlen(at);

    memmove(ret_text, at, count + 1);
    return count;
}

/* Changes ------------------------------------------------------------------------------------------------------------ */

/* Why nothing can be put at this path by a request with in_folder, or OK. */
static enum dfs_status around_status(const struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path)
{
    if (sim_tree_around(tree, names, path) != SIM_TREE_NONE)
        return DFS_OK;
    return sim_tree_find(tree, names, path_around(path), DFS_KIND_FILE) != SIM_TREE_NONE ? DFS_NOT_A_FOLDER
                                                                                         : DFS_NOT_FOUND;
}

static void keep_around(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request)
{
    const uint32_t around = request->in_folder ? sim_tree_around(tree, names, request->path) : SIM_TREE_NONE;

    if (around != SIM_TREE_NONE)
        tree->nodes[around].made = true;
}

static void modified_forget(struct sim_tree_node *node)
{
    node->sets &= ~DFS_SETS_MODIFIED;
    node->attributes.modified_ns = 0;
}

void sim_tree_attributes_set(struct sim_tree_node *node, uint32_t sets, const struct dfs_w_attributes *attributes)
{
    if ((sets & DFS_SETS_MODE) != 0)
        node->attributes.mode = attributes->mode;
    else if ((sets & DFS_SETS_NO_SET_ID) != 0)
        node->attributes.mode = dfs_mode_without_set_id(node->attributes.mode);
    if ((sets & DFS_SETS_UID) != 0)
        node->attributes.uid = attributes->uid;
    if ((sets & DFS_SETS_GID) != 0)
        node->attributes.gid = attributes->gid;
    if ((sets & DFS_SETS_MODIFIED) != 0)
        node->attributes.modified_ns = attributes->modified_ns;
    node->sets |= sets & DFS_SETS_ALL;
    if (node->kind == DFS_KIND_FOLDER) /* each change of a name in it changes this too */
        modified_forget(node);
}

static uint32_t find_regular(const struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path)
{
    const uint32_t place = sim_tree_find(tree, names, path, DFS_KIND_FILE);

    return place != SIM_TREE_NONE && tree->nodes[place].kind == DFS_KIND_FILE && tree->nodes[place].holders == 0
               ? place
               : SIM_TREE_NONE;
}

/* Whether the nearest existing name among the object's directories is only a symbolic link. */
static bool is_below_link(const struct sim_tree *tree, struct sim_tree_names *names,
                          const struct sim_tree_request *request)
{
    const struct dfs_text path = request->path;

    for (uint32_t count = path.count; count > 0; count--) {
        const bool is_directory = count < path.count ? path.at[count] == '/' : request->verb == SIM_TREE_MAKE;
        const uint32_t place =
            is_directory ? sim_tree_find(tree, names, (struct dfs_text){path.at, count}, DFS_KIND_ANY) : SIM_TREE_NONE;

        if (place != SIM_TREE_NONE)
            return tree->nodes[place].kind == DFS_KIND_LINK;
    }
    return false;
}

/* Tests `required` and `consumed`. */
static enum dfs_status requirements_status(const struct sim_tree *tree, struct sim_tree_names *names,
                                           const struct sim_tree_request *request)
{
    const struct dfs_text required = request->required;

    if (required.count > 0 &&
        (required.at[required.count - 1] == '/'
             ? sim_tree_find(tree, names, (struct dfs_text){required.at, required.count - 1}, DFS_KIND_FOLDER)
             : find_regular(tree, names, required)) == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    if (request->consumed.count == 0)
        return DFS_OK;
    const uint32_t consumed = find_regular(tree, names, request->consumed);

    if (consumed == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    return sim_tree_other_names(tree, &tree->nodes[consumed]) > 0 ? DFS_BAD_REQUEST : DFS_OK;
}

/* A new object has the owner and mode of the deepest directory above it, as far as they are known. */
static void inherit(struct sim_tree_node *node, const struct sim_tree_node *directory)
{
    struct dfs_w_attributes attributes = directory->attributes;

    if (node->kind != DFS_KIND_FOLDER)
        attributes.mode &= (attributes.mode & 01000) != 0 ? 0664 : 0666;
    sim_tree_attributes_set(node, directory->sets & ~DFS_SETS_MODIFIED, &attributes);
}

static uint32_t object_add(struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path,
                           enum dfs_kind kind)
{
    uint32_t at;
    const uint32_t above = follow(tree, names, path, &at);
    const struct spot spot = spot_make(tree, names, path);
    const uint32_t place = node_add(tree, names, spot.folder, spot.name, kind);

    for (uint32_t added = place; added != above; added = tree->nodes[added].folder)
        inherit(&tree->nodes[added], &tree->nodes[above]);
    return place;
}

static enum dfs_status make_object(struct sim_tree *tree, struct sim_tree_names *names,
                                   const struct sim_tree_request *request, uint32_t *ret_place)
{
    const uint32_t there = sim_tree_find(tree, names, request->path, DFS_KIND_FOLDER);

    if (there != SIM_TREE_NONE && tree->nodes[there].made)
        return DFS_EXISTS;
    *ret_place = there != SIM_TREE_NONE ? there : object_add(tree, names, request->path, DFS_KIND_FOLDER);
    tree->nodes[*ret_place].made = true;
    return DFS_OK;
}

static enum dfs_status make(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                            uint32_t *ret_place)
{
    const uint32_t there = sim_tree_find(tree, names, request->path, DFS_KIND_ANY);
    const bool is_implied =
        there != SIM_TREE_NONE && tree->nodes[there].kind == DFS_KIND_FOLDER && !tree->nodes[there].made;
    enum dfs_status status = DFS_OK;

    if (there != SIM_TREE_NONE && !(is_implied && request->kind == DFS_KIND_FOLDER && !request->in_folder))
        return DFS_EXISTS;
    if (request->in_folder && there == SIM_TREE_NONE)
        status = around_status(tree, names, request->path);
    if (status != DFS_OK)
        return status;
    *ret_place = there;
    if (there == SIM_TREE_NONE) {
        const struct spot spot = spot_make(tree, names, request->path);

        *ret_place = node_add(tree, names, spot.folder, spot.name, request->kind);
    }
    tree->nodes[*ret_place].made = request->kind == DFS_KIND_FOLDER;
    sim_tree_attributes_set(&tree->nodes[*ret_place],
                            request->kind == DFS_KIND_LINK ? DFS_SETS_UID | DFS_SETS_GID
                                                           : DFS_SETS_ALL & ~DFS_SETS_MODIFIED,
                            &request->attributes);
    return DFS_OK;
}

static enum dfs_status create(struct sim_tree *tree, struct sim_tree_names *names,
                              const struct sim_tree_request *request, uint32_t *ret_place)
{
    uint32_t place = sim_tree_find(tree, names, request->path, DFS_KIND_ANY);

    if (place != SIM_TREE_NONE && (request->if_absent || tree->nodes[place].kind != DFS_KIND_FILE))
        return DFS_EXISTS;
    if (place == SIM_TREE_NONE) {
        const enum dfs_status status = around_status(tree, names, request->path);

        if (status != DFS_OK)
            return status;
        const struct spot spot = spot_make(tree, names, request->path);

        tree->nodes[spot.folder].made = true;
        place = node_add(tree, names, spot.folder, spot.name, DFS_KIND_FILE);
        tree->nodes[place].holders = request->publishes ? 0 : request->holder;
        sim_tree_attributes_set(&tree->nodes[place], DFS_SETS_ALL & ~DFS_SETS_MODIFIED, &request->attributes);
    }
    if (tree->nodes[place].holders != 0)
        tree->nodes[place].holders |= request->holder;
    *ret_place = place;
    return DFS_OK;
}

static enum dfs_status set(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                           enum dfs_status told, uint32_t *ret_place)
{
    const uint32_t place = sim_tree_find_for(tree, names, request, request->kind);

    if (place == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    if (request->if_number != 0 && tree->nodes[place].entry != request->if_number)
        return tree->nodes[place].entry == 0 ? told : DFS_NOT_FOUND;
    const enum dfs_status status =
        request->verb == SIM_TREE_SET_XATTR ? sim_tree_set_xattr(&tree->nodes[place], names, request, told) : DFS_OK;

    if (status != DFS_OK)
        return status;
    tree->nodes[place].made = tree->nodes[place].kind == DFS_KIND_FOLDER;
    sim_tree_attributes_set(&tree->nodes[place], request->sets, &request->attributes);
    *ret_place = place;
    return DFS_OK;
}

static bool is_inside(struct dfs_text path, struct dfs_text folder)
{
    return path.count > folder.count && path.at[folder.count] == '/' && memcmp(path.at, folder.at, folder.count) == 0;
}

static void place_at(struct sim_tree *tree, uint32_t place, const struct spot *spot)
{
    const uint32_t from = tree->nodes[place].folder;

    tree->nodes[place].folder = spot->folder;
    tree->nodes[place].name = spot->name;
    if (tree->nodes[place].kind != DFS_KIND_FOLDER)
        tree->nodes[place].version = 0; /* it gets a new one */
    sim_tree_share(tree, &tree->nodes[place]);
    settle(tree, from);
}

/* Puts it at its new path, in place of what is there. */
static void rename_to(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                      uint32_t place, uint32_t there)
{
    if (there != SIM_TREE_NONE && sim_tree_is_other_name(&tree->nodes[place], &tree->nodes[there]))
        return;
    const struct spot spot = spot_make(tree, names, request->to_path);

    keep_around(tree, names, request);
    sim_tree_prefer(tree, &tree->nodes[place]);
    if (there != SIM_TREE_NONE) {
        sim_tree_detach(tree, &tree->nodes[there]);
        tree->nodes[there].birth = 0;
    }
    place_at(tree, place, &spot);
}

static bool must_stay(const struct sim_tree *tree, uint32_t folder, enum dfs_status told)
{
    return !is_empty(tree, folder) || (tree->nodes[folder].may_have_snapshots && told == DFS_NOT_EMPTY);
}

static enum dfs_status rename_any(struct sim_tree *tree, struct sim_tree_names *names,
                                  const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place)
{
    const uint32_t place = sim_tree_find_for(tree, names, request, request->kind);
    const bool is_folder = place != SIM_TREE_NONE && tree->nodes[place].kind == DFS_KIND_FOLDER;
    const uint32_t there = sim_tree_find(tree, names, request->to_path,
                                         request->in_folder ? DFS_KIND_ANY
                                         : is_folder        ? DFS_KIND_FOLDER
                                                            : DFS_KIND_FILE);
    const enum dfs_status around = request->in_folder ? around_status(tree, names, request->to_path) : DFS_OK;

    if (place == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    if (is_folder && (place == SIM_TREE_ROOT || is_inside(request->to_path, request->path)))
        return DFS_BAD_REQUEST;
    if (around != DFS_OK)
        return around;
    *ret_place = place;
    if (there == place)
        return DFS_OK;
    if (there != SIM_TREE_NONE) {
        const bool is_there_folder = tree->nodes[there].kind == DFS_KIND_FOLDER;

        if (request->if_absent)
            return DFS_EXISTS;
        if (is_folder != is_there_folder)
            return is_there_folder ? DFS_IS_A_FOLDER : DFS_NOT_A_FOLDER;
        if (tree->nodes[place].holders != 0 && tree->nodes[there].holders == 0)
            return DFS_PRECONDITION_FAILED;
        if (is_there_folder && must_stay(tree, there, told))
            return DFS_NOT_EMPTY;
    }
    rename_to(tree, names, request, place, there);
    return DFS_OK;
}

static enum dfs_status move_file(struct sim_tree *tree, struct sim_tree_names *names,
                                 const struct sim_tree_request *request, uint32_t *ret_place)
{
    const uint32_t place = sim_tree_find_for(tree, names, request, DFS_KIND_FILE);
    const uint32_t there = sim_tree_find(tree, names, request->to_path, DFS_KIND_FILE);

    if (place == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    if (there != SIM_TREE_NONE && request->if_absent)
        return DFS_EXISTS;
    *ret_place = place;
    if (there != place)
        rename_to(tree, names, request, place, there);
    return DFS_OK;
}

static enum dfs_status link_file(struct sim_tree *tree, struct sim_tree_names *names,
                                 const struct sim_tree_request *request, uint32_t *ret_place)
{
    const uint32_t file = sim_tree_find_for(tree, names, request, DFS_KIND_FILE); /* a directory may share its name */
    const uint32_t place = file != SIM_TREE_NONE ? file : sim_tree_find_for(tree, names, request, request->kind);
    const enum dfs_status around = request->in_folder ? around_status(tree, names, request->to_path) : DFS_OK;

    if (place == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    if (tree->nodes[place].kind == DFS_KIND_FOLDER)
        return DFS_IS_A_FOLDER;
    if (tree->nodes[place].holders != 0)
        return DFS_PRECONDITION_FAILED;
    if (sim_tree_find(tree, names, request->to_path, DFS_KIND_ANY) != SIM_TREE_NONE)
        return DFS_EXISTS;
    if (around != DFS_OK)
        return around;
    const struct spot spot = spot_make(tree, names, request->to_path);

    *ret_place = node_add(tree, names, spot.folder, spot.name, tree->nodes[place].kind);
    sim_tree_link(tree, &tree->nodes[place], &tree->nodes[*ret_place]);
    return DFS_OK;
}

static enum dfs_status exchange(struct sim_tree *tree, struct sim_tree_names *names,
                                const struct sim_tree_request *request)
{
    const struct dfs_text paths[] = {request->path, request->to_path};
    struct spot spots[2];
    uint32_t places[2];

    for (size_t i = 0; i < 2; i++) {
        places[i] = sim_tree_find(tree, names, paths[i], DFS_KIND_ANY);
        if (places[i] == SIM_TREE_NONE || !sim_tree_is_shown(&tree->nodes[places[i]], request))
            return DFS_NOT_FOUND;
    }
    for (size_t i = 0; i < 2; i++) {
        const struct sim_tree_node *node = &tree->nodes[places[i]];

        if (node->kind == DFS_KIND_FOLDER && (places[i] == SIM_TREE_ROOT || is_inside(paths[1 - i], paths[i]) ||
                                              child(tree, node->folder, node->name, false) != SIM_TREE_NONE))
            return DFS_BAD_REQUEST;
        if (node->holders != 0)
            return DFS_PRECONDITION_FAILED;
        spots[i] = (struct spot){node->folder, node->name};
    }
    if (places[0] == places[1] || sim_tree_is_other_name(&tree->nodes[places[0]], &tree->nodes[places[1]]))
        return DFS_OK;
    for (size_t i = 0; i < 2; i++) {
        sim_tree_prefer(tree, &tree->nodes[places[i]]);
        tree->nodes[spots[i].folder].made = true;
        place_at(tree, places[i], &spots[1 - i]);
    }
    return DFS_OK;
}

/* The name gets new content. A file that replaces anything but a file inherits nothing. */
static void replace_content(struct sim_tree *tree, struct sim_tree_node *node, uint64_t sole_entry)
{
    const bool is_file = node->kind == DFS_KIND_FILE;

    sim_tree_prefer(tree, node);
    if (is_file && sole_entry == 0)
        return;
    sim_tree_detach(tree, node);
    *node = (struct sim_tree_node){.birth = node->birth,
                                   .folder = node->folder,
                                   .name = node->name,
                                   .entry = sole_entry,
                                   .xattrs = is_file ? NULL : ""};
}

/* An object is a new inode. It has the owner and permissions of a regular file that it replaces. */
static void replace_inode(struct sim_tree *tree, struct sim_tree_node *node)
{
    const struct sim_tree_node old = *node;
    struct dfs_w_attributes attributes = old.attributes;

    sim_tree_detach(tree, node);
    *node = (struct sim_tree_node){.birth = old.birth,
                                   .folder = old.folder,
                                   .name = old.name,
                                   .kind = DFS_KIND_FILE,
                                   .replaced_entry = old.entry,
                                   .xattrs = ""};
    attributes.mode &= 0777;
    if (old.kind == DFS_KIND_FILE)
        sim_tree_attributes_set(node, old.sets, &attributes);
    else
        inherit(node, &tree->nodes[old.folder]);
}

/* Is the version another one than the request wants? Where it is not known, the answer decides. */
static bool is_other_version(const struct sim_tree_node *node, const struct sim_tree_request *request,
                             enum dfs_status told)
{
    if (request->if_number == 0)
        return false;
    return node->version == 0 ? told == DFS_PRECONDITION_FAILED : node->version != request->if_number;
}

static enum dfs_status unlink_object(struct sim_tree *tree, struct sim_tree_names *names,
                                     const struct sim_tree_request *request, enum dfs_status told)
{
    const bool is_folder = request->kind == DFS_KIND_FOLDER;
    const uint32_t place = is_folder ? sim_tree_find(tree, names, request->path, DFS_KIND_FOLDER)
                                     : find_regular(tree, names, request->path);

    if (place == SIM_TREE_NONE || (is_folder && !tree->nodes[place].made))
        return DFS_NOT_FOUND;
    if (!is_folder && is_other_version(&tree->nodes[place], request, told))
        return DFS_PRECONDITION_FAILED;
    if (place == SIM_TREE_ROOT || (tree->nodes[place].may_have_snapshots && told == DFS_NOT_EMPTY))
        return DFS_NOT_EMPTY;
    if (request->bucket_bytes > 0) {
        const struct dfs_text bucket = {request->path.at, request->bucket_bytes};

        tree->nodes[sim_tree_find(tree, names, bucket, DFS_KIND_FOLDER)].made = true;
    }
    if (is_folder && !is_empty(tree, place))
        tree->nodes[place].made = tree->nodes[place].may_have_snapshots = false;
    else
        sim_tree_remove(tree, place);
    return DFS_OK;
}

static enum dfs_status unlink_any(struct sim_tree *tree, struct sim_tree_names *names,
                                  const struct sim_tree_request *request, enum dfs_status told)
{
    const uint32_t place = sim_tree_find_for(tree, names, request, request->kind);
    const uint32_t any = sim_tree_find_for(tree, names, request, DFS_KIND_ANY);

    if (place == SIM_TREE_NONE && (any == SIM_TREE_NONE || request->verb == SIM_TREE_REMOVE))
        return DFS_NOT_FOUND;
    if (place == SIM_TREE_NONE)
        return tree->nodes[any].kind == DFS_KIND_FOLDER ? DFS_IS_A_FOLDER : DFS_NOT_A_FOLDER;
    if (tree->nodes[place].kind == DFS_KIND_FOLDER && (place == SIM_TREE_ROOT || must_stay(tree, place, told)))
        return DFS_NOT_EMPTY;
    if (tree->nodes[place].kind != DFS_KIND_FOLDER && is_other_version(&tree->nodes[place], request, told))
        return DFS_PRECONDITION_FAILED;
    keep_around(tree, names, request);
    sim_tree_remove(tree, place);
    return DFS_OK;
}

/* A removed version comes back. The tree knows no removed ones, so the answer decides. */
static enum dfs_status restore(struct sim_tree *tree, struct sim_tree_names *names,
                               const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place)
{
    uint32_t place = sim_tree_find(tree, names, request->path, DFS_KIND_FILE);

    if (told != DFS_OK)
        return told;
    if (place == SIM_TREE_NONE) {
        const struct spot spot = spot_make(tree, names, request->path);

        place = node_add(tree, names, spot.folder, spot.name, DFS_KIND_FILE);
    }
    replace_content(tree, &tree->nodes[place], request->sole_entry);
    tree->nodes[place] = (struct sim_tree_node){.birth = tree->nodes[place].birth,
                                                .inode = tree->nodes[place].inode,
                                                .folder = tree->nodes[place].folder,
                                                .name = tree->nodes[place].name,
                                                .entry = tree->nodes[place].entry,
                                                .kind = DFS_KIND_FILE};
    *ret_place = place;
    return DFS_OK;
}

uint32_t sim_tree_come_back(const struct sim_tree *tree, uint32_t place)
{
    const struct sim_tree_node *node = &tree->nodes[place];

    if (!node->is_gone)
        return place;
    const uint32_t around = sim_tree_come_back(tree, node->folder);

    return around == SIM_TREE_NONE ? SIM_TREE_NONE : child(tree, around, node->name, true);
}

/* Where the file is to be: in the folder that was there at the beginning of the upload, even if that was moved. */
static enum dfs_status commit_spot(struct sim_tree *tree, struct sim_tree_names *names,
                                   const struct sim_tree_request *request, enum dfs_status told, struct spot *ret_spot)
{
    const uint32_t place = request->folder == 0 ? SIM_TREE_NONE : by_birth(tree, request->folder);
    /* Another possible tree may have met the folder. Here it is the one at that path. */
    const uint32_t folder =
        place == SIM_TREE_NONE ? sim_tree_around(tree, names, request->path) : sim_tree_come_back(tree, place);

    ret_spot->folder = SIM_TREE_NONE;
    if (request->folder == 0)
        return DFS_OK;
    if (folder == SIM_TREE_NONE || (folder != place && told == DFS_NOT_FOUND))
        return DFS_NOT_FOUND;
    const char *name = request->path.at + request->path.count;

    while (name > request->path.at && name[-1] != '/')
        name--;
    *ret_spot = (struct spot){
        .folder = folder,
        .name = sim_tree_names_keep(names, name, (size_t)(request->path.at + request->path.count - name))};
    return child(tree, folder, ret_spot->name, true) == SIM_TREE_NONE ? DFS_OK : DFS_IS_A_FOLDER;
}

void sim_tree_store(struct sim_tree_node *node, const struct sim_tree_request *request)
{
    node->kind = DFS_KIND_FILE;
    node->file = request->operation;
    node->version = 0;
    node->holders = 0;
    modified_forget(node);
    sim_tree_attributes_set(node, request->sets, &request->attributes);
}

/* Returns the node that gets the content. `place`: what is there now. */
static uint32_t commit_place(struct sim_tree *tree, struct sim_tree_names *names,
                             const struct sim_tree_request *request, struct spot spot, uint32_t place)
{
    if (request->is_object && place == SIM_TREE_NONE)
        return object_add(tree, names, request->path, DFS_KIND_FILE);
    if (request->is_object) {
        replace_inode(tree, &tree->nodes[place]);
        return place;
    }
    if (place == SIM_TREE_NONE) {
        if (spot.folder == SIM_TREE_NONE)
            spot = spot_make(tree, names, request->path);
        place = node_add(tree, names, spot.folder, spot.name, DFS_KIND_FILE);
    }
    replace_content(tree, &tree->nodes[place],
                    sim_tree_other_names(tree, &tree->nodes[place]) > 0 ? request->sole_entry : 0);
    return place;
}

static enum dfs_status commit(struct sim_tree *tree, struct sim_tree_names *names,
                              const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place)
{
    struct spot spot;
    const enum dfs_status status = commit_spot(tree, names, request, told, &spot);
    uint32_t place;

    if (status != DFS_OK)
        return status;
    place = spot.folder != SIM_TREE_NONE ? child(tree, spot.folder, spot.name, false)
                                         : sim_tree_find(tree, names, request->path, DFS_KIND_FILE);
    if (place != SIM_TREE_NONE && request->if_absent &&
        !(request->fills_reservation && tree->nodes[place].holders != 0))
        return DFS_EXISTS;
    if (request->if_number != 0 && (place == SIM_TREE_NONE || is_other_version(&tree->nodes[place], request, told)))
        return DFS_PRECONDITION_FAILED;
    place = commit_place(tree, names, request, spot, place);
    sim_tree_store(&tree->nodes[place], request);
    if (request->consumed.count > 0)
        sim_tree_remove(tree, find_regular(tree, names, request->consumed));
    *ret_place = place;
    return DFS_OK;
}

static enum dfs_status snapshot(struct sim_tree *tree, struct sim_tree_names *names,
                                const struct sim_tree_request *request)
{
    const uint32_t place = sim_tree_find(tree, names, request->path, DFS_KIND_ANY);

    if (place == SIM_TREE_NONE)
        return DFS_NOT_FOUND;
    if (tree->nodes[place].kind != DFS_KIND_FOLDER)
        return DFS_NOT_A_FOLDER;
    tree->nodes[place].made = true;
    tree->nodes[place].may_have_snapshots = place != SIM_TREE_ROOT;
    return DFS_OK;
}

static enum dfs_status change(struct sim_tree *tree, struct sim_tree_names *names,
                              const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place)
{
    struct sim_tree_resolved resolved;

    *ret_place = SIM_TREE_NONE;
    if (!sim_tree_resolve(tree, request, told, &resolved))
        return sim_tree_may_be_removed(request) ? told : DFS_NOT_FOUND;
    request = &resolved.request;
    const enum dfs_status status = requirements_status(tree, names, request);

    if (status != DFS_OK)
        return status;
    if (request->is_object && (request->verb == SIM_TREE_MAKE || request->verb == SIM_TREE_OPEN) &&
        is_below_link(tree, names, request))
        return DFS_NOT_A_FOLDER;
    switch (request->verb) {
    case SIM_TREE_CREATE:
        return create(tree, names, request, ret_place);
    case SIM_TREE_EDIT:
        return sim_tree_edit(tree, names, request, told, ret_place);
    case SIM_TREE_LEAVE:
        sim_tree_leave(tree, names, request);
        return DFS_OK;
    case SIM_TREE_SNAPSHOT:
        return snapshot(tree, names, request);
    case SIM_TREE_MAKE:
        return request->is_object ? make_object(tree, names, request, ret_place)
                                  : make(tree, names, request, ret_place);
    case SIM_TREE_LINK:
        return link_file(tree, names, request, ret_place);
    case SIM_TREE_EXCHANGE:
        return exchange(tree, names, request);
    case SIM_TREE_SET:
    case SIM_TREE_SET_XATTR:
        return set(tree, names, request, told, ret_place);
    case SIM_TREE_RENAME:
        return rename_any(tree, names, request, told, ret_place);
    case SIM_TREE_UNLINK:
    case SIM_TREE_REMOVE:
        return request->is_object ? unlink_object(tree, names, request, told) : unlink_any(tree, names, request, told);
    case SIM_TREE_MOVE:
        return move_file(tree, names, request, ret_place);
    case SIM_TREE_RESTORE:
        return restore(tree, names, request, told, ret_place);
    case SIM_TREE_COMMIT:
        return commit(tree, names, request, told, ret_place);
    case SIM_TREE_OPEN:
    case SIM_TREE_LOOK:
    case SIM_TREE_XATTRS:
    case SIM_TREE_FIND:
    case SIM_TREE_READ_FOLDER:
    case SIM_TREE_LIST:
    case SIM_TREE_LIST_OBJECTS:
        break;
    }
    dfs_unreachable("unexpected directory tree operation");
}

enum dfs_status sim_tree_change(struct sim_tree *tree, struct sim_tree_names *names,
                                const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place)
{
    const enum dfs_status status = change(tree, names, request, told, ret_place);

    if (*ret_place != SIM_TREE_NONE)
        sim_tree_share(tree, &tree->nodes[*ret_place]);
    return status;
}

/* Likeness ------------------------------------------------------------------------------------------------------------ */

/* Every node of `a` is in `b` too, at the same place of the tree. */
static bool is_within(const struct sim_tree *a, const struct sim_tree *b)
{
    uint32_t *place_in_b = dfs_alloc_zero_array(a->count, sizeof *place_in_b);
    bool is_like = true;
    uint32_t left = 0;

    for (uint32_t i = 1; i < a->count; i++) {
        place_in_b[i] = SIM_TREE_NONE;
        left += sim_tree_is_there(&a->nodes[i]);
    }
    for (bool moved = true; is_like && left > 0 && moved;) { /* a folder may come behind what lies in it */
        moved = false;
        for (uint32_t i = 1; i < a->count && is_like; i++) {
            const struct sim_tree_node *node = &a->nodes[i];
            const struct sim_tree_node *other;

            if (!sim_tree_is_there(node) || place_in_b[i] != SIM_TREE_NONE || place_in_b[node->folder] == SIM_TREE_NONE)
                continue;
            place_in_b[i] = child(b, place_in_b[node->folder], node->name, node->kind == DFS_KIND_FOLDER);
            is_like = place_in_b[i] != SIM_TREE_NONE;
            if (!is_like)
                break;
            other = &b->nodes[place_in_b[i]];
            is_like = node->kind == other->kind && node->made == other->made &&
                      node->may_have_snapshots == other->may_have_snapshots && node->entry == other->entry &&
                      node->holders == other->holders && node->version == other->version &&
                      dfs_id_equal(&node->file, &other->file) && has_attributes_of(node, other) &&
                      node->alias == other->alias && sim_tree_other_names(a, node) == sim_tree_other_names(b, other);
            moved = true;
            left--;
        }
    }
    dfs_free(place_in_b);
    return is_like && left == 0;
}

bool sim_tree_is_like(const struct sim_tree *a, const struct sim_tree *b)
{
    uint32_t count_a = 0;
    uint32_t count_b = 0;

    for (uint32_t i = 0; i < a->count; i++)
        count_a += sim_tree_is_there(&a->nodes[i]);
    for (uint32_t i = 0; i < b->count; i++)
        count_b += sim_tree_is_there(&b->nodes[i]);
    return count_a == count_b && is_within(a, b);
}
