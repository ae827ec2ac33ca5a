/* For each change, one function decides its status, and another one applies it. */
#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "sim/model/tree_internal.h"

#include <string.h>

static struct sim_tree_node *at_path(const struct sim_tree_step *step, enum dfs_kind kind)
{
    return sim_tree_find(step->tree, step->request.path, kind);
}

static struct sim_tree_node *source_of(const struct sim_tree_step *step, enum dfs_kind kind)
{
    return sim_tree_visible(step, at_path(step, kind));
}

/* Why a request with in_folder can put nothing at this path, or OK. */
static enum dfs_status around_status(const struct sim_tree_step *step, struct dfs_text path)
{
    if (!step->request.in_folder || sim_tree_around(step->tree, path) != NULL)
        return DFS_OK;
    return sim_tree_find(step->tree, sim_tree_above(path), DFS_KIND_FILE) != NULL ? DFS_NOT_A_FOLDER : DFS_NOT_FOUND;
}

static bool has_snapshots(const struct sim_tree_step *step, const struct sim_tree_node *directory)
{
    return directory->may_have_snapshots && step->told == DFS_NOT_EMPTY;
}

static void set_modified(const struct sim_tree_step *step, struct sim_tree_inode *inode)
{
    if (step->request.wall_ns != 0)
        sim_tree_set(inode, DFS_SETS_MODIFIED, &(struct dfs_w_attributes){.modified_ns = step->request.wall_ns});
}

static void make_explicit(struct sim_tree_node *node)
{
    node->made = node->is_key = node->is_folder;
}

static void remove_name(struct sim_tree_step *step, struct sim_tree_node *node)
{
    sim_tree_unlink(step, node);
    sim_tree_prune(step, node->parent);
}

/* Requirements of objects ------------------------------------------------------------------------------------------ */

/* Whether the nearest existing name among the object's directories is a symbolic link. */
static bool is_below_link(const struct sim_tree_step *step)
{
    struct dfs_text path =
        step->request.verb == SIM_TREE_MAKE ? step->request.path : sim_tree_above(step->request.path);
    const struct sim_tree_node *nearest;

    while ((nearest = sim_tree_find(step->tree, path, DFS_KIND_ANY)) == NULL)
        path = sim_tree_above(path);
    return nearest->inode->is.kind == DFS_KIND_LINK;
}

static enum dfs_status requirements_status(const struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    const struct dfs_text required = request->required;
    const struct sim_tree_node *consumed = sim_tree_find(step->tree, request->consumed, DFS_KIND_FILE);

    if (required.count > 0 && (required.at[required.count - 1] == '/'
                                   ? sim_tree_around(step->tree, required) == NULL
                                   : !sim_tree_is_regular(sim_tree_find(step->tree, required, DFS_KIND_FILE))))
        return DFS_NOT_FOUND;
    if (request->consumed.count > 0 && !sim_tree_is_regular(consumed))
        return DFS_NOT_FOUND;
    if (consumed != NULL && consumed->inode->names_count > 1)
        return DFS_BAD_REQUEST;
    return request->is_object && request->verb != SIM_TREE_COMMIT && is_below_link(step) ? DFS_NOT_A_FOLDER : DFS_OK;
}

/* New names -------------------------------------------------------------------------------------------------------- */

/* What is in the way of a new name, or NULL. */
static struct sim_tree_node *obstacle(const struct sim_tree_step *step, struct dfs_text path, bool is_folder)
{
    const bool is_beside = step->request.is_object || (step->request.replaces & DFS_REPLACES_BESIDE) != 0;
    struct sim_tree_node *directory = sim_tree_find(step->tree, path, DFS_KIND_FOLDER);

    if (directory != NULL && (is_folder || !is_beside))
        return directory;
    if (is_folder ? is_beside : (step->request.replaces & DFS_REPLACES_FILE) != 0)
        return NULL;
    return sim_tree_find(step->tree, path, DFS_KIND_FILE);
}

static void add_empty(struct sim_tree_step *step, enum dfs_kind kind)
{
    struct sim_tree_choice choice = sim_tree_choose(step, step->request.path, kind == DFS_KIND_FOLDER);

    choice.kind = kind;
    choice.size_bytes = kind == DFS_KIND_LINK ? step->request.to_path.count : 0;
    step->about = sim_tree_add(step, step->request.path, choice);
    step->about->inode->xattrs = "";
    set_modified(step, step->about->inode);
}

static enum dfs_status make_status(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    const enum dfs_status status = requirements_status(step);
    const struct sim_tree_node *there = step->about = obstacle(step, request->path, request->kind == DFS_KIND_FOLDER);

    if (status != DFS_OK || there == NULL)
        return status != DFS_OK ? status : around_status(step, request->path);
    if (there->is_folder && !there->is_key && request->is_object)
        return DFS_OK;
    return there->is_folder && !there->made && request->kind == DFS_KIND_FOLDER && !request->in_folder ? DFS_OK
                                                                                                       : DFS_EXISTS;
}

static void make(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    const bool is_new = step->about == NULL;

    if (request->kind != DFS_KIND_FOLDER && at_path(step, DFS_KIND_FILE) != NULL)
        sim_tree_unlink(step, at_path(step, DFS_KIND_FILE));
    if (is_new)
        add_empty(step, request->kind);
    struct sim_tree_inode *inode = step->about->inode;

    make_explicit(step->about);
    if (request->is_object) {
        if (is_new)
            sim_tree_inherit(inode, step->about->parent);
        return;
    }
    sim_tree_set(inode, SIM_TREE_SETS_OWNER, &request->attributes);
    set_modified(step, inode);
    sim_tree_changed(step, inode);
    sim_tree_touch(step->about->parent, request->wall_ns);
    inode->xattrs = "";
    sim_tree_set_exact(step, inode);
    if (request->kind == DFS_KIND_LINK) {
        inode->attributes.mode = 0777;
        inode->target = sim_tree_names_keep(&step->tree->names, request->to_path.at, request->to_path.count);
    }
}

static enum dfs_status create_status(struct sim_tree_step *step)
{
    step->about = step->request.is_unnamed ? NULL : at_path(step, DFS_KIND_ANY);
    if (step->about == NULL)
        return around_status(step, step->request.path);
    return step->request.if_absent || step->about->inode->is.kind != DFS_KIND_FILE ? DFS_EXISTS : DFS_OK;
}

static void create(struct sim_tree_step *step)
{
    if (step->request.is_unnamed)
        return;
    if (step->about == NULL) {
        add_empty(step, DFS_KIND_FILE);
        make_explicit(step->about->parent);
        sim_tree_set(step->about->inode, SIM_TREE_SETS_OWNER, &step->request.attributes);
    }
    if (!step->about->inode->is_reserved)
        return;
    struct sim_tree_holder *holder = sim_tree_alloc(step->tree, sizeof *holder);

    *holder = (struct sim_tree_holder){step->request.session, step->about->inode->holders};
    step->about->inode->holders = holder;
}

static enum dfs_status link_status(struct sim_tree_step *step)
{
    step->about = step->is_unlinked ? NULL : source_of(step, DFS_KIND_FILE);
    if (step->is_unlinked && (step->told == DFS_NOT_FOUND || !step->request.is_unnamed))
        return DFS_NOT_FOUND;
    if (step->about == NULL && !step->is_unlinked)
        return at_path(step, DFS_KIND_FOLDER) != NULL ? DFS_IS_A_FOLDER : DFS_NOT_FOUND;
    if (step->about != NULL && step->about->inode->is_reserved)
        return DFS_PRECONDITION_FAILED;
    if (obstacle(step, step->request.to_path, false) != NULL)
        return DFS_EXISTS;
    return around_status(step, step->request.to_path);
}

static void link_file(struct sim_tree_step *step)
{
    const struct dfs_text path = step->request.to_path;
    struct sim_tree_node *there = sim_tree_find(step->tree, path, DFS_KIND_FILE);

    if (step->about == NULL) {
        step->about = sim_tree_add(step, path, sim_tree_choose(step, path, false));
        return;
    }
    if (there != NULL && there->inode == step->about->inode)
        return;
    if (there != NULL)
        sim_tree_unlink(step, there);
    step->tree->has_links = true;
    step->about = sim_tree_node_new(step->tree, step->about->inode);
    sim_tree_renumber(step, step->about->inode, path);
    sim_tree_attach(step, step->about, path);
}

/* Attributes ------------------------------------------------------------------------------------------------------- */

static enum dfs_status set_status(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;

    step->about = source_of(step, request->kind);
    if (step->about == NULL)
        return DFS_NOT_FOUND;
    return request->number == 0 || request->number == step->about->inode->is.entry ? DFS_OK : DFS_NOT_FOUND;
}

static void set(struct sim_tree_step *step)
{
    make_explicit(step->about);
    sim_tree_set(step->about->inode, step->request.sets, &step->request.attributes);
    sim_tree_changed(step, step->about->inode);
    sim_tree_set_exact(step, step->about->inode);
}

const char *sim_tree_xattr(const char *all, const char *begin, size_t bytes)
{
    while (*all != '\0' && strncmp(all, begin, bytes) != 0)
        all += dfs_min(strcspn(all, ";") + 1, strlen(all));
    return all;
}

static const char *xattr_of(const struct sim_tree_step *step)
{
    return sim_tree_names_keep(&step->tree->names, step->request.to_path.at, step->request.to_path.count);
}

static enum dfs_status set_xattr_status(struct sim_tree_step *step)
{
    const enum dfs_xattr_action action = step->request.action;
    const char *one = xattr_of(step);

    if (set_status(step) != DFS_OK)
        return DFS_NOT_FOUND;
    if (step->tree->has_acls || step->about->inode->xattrs == NULL)
        return step->told == DFS_EXISTS || step->told == DFS_NO_XATTR ? step->told : DFS_OK;
    if (*sim_tree_xattr(step->about->inode->xattrs, one, strcspn(one, "=") + 1) != '\0')
        return action == DFS_XATTR_CREATE ? DFS_EXISTS : DFS_OK;
    return action == DFS_XATTR_REPLACE || action == DFS_XATTR_REMOVE ? DFS_NO_XATTR : DFS_OK;
}

static void set_xattr(struct sim_tree_step *step)
{
    struct sim_tree_inode *inode = step->about->inode;
    const char *one = xattr_of(step);
    struct dfs_conf_text all = {0};

    set(step);
    if (inode->xattrs == NULL)
        return;
    const char *old = sim_tree_xattr(inode->xattrs, one, strcspn(one, "=") + 1);

    dfs_conf_text_add(&all, "%.*s%s%s", (int)(old - inode->xattrs), inode->xattrs,
                      step->request.action == DFS_XATTR_REMOVE ? "" : one,
                      old + dfs_min(strcspn(old, ";") + 1, strlen(old)));
    inode->xattrs = sim_tree_names_keep(&step->tree->names, all.bytes, strlen(all.bytes));
    dfs_conf_text_close(&all);
}

/* Renames ---------------------------------------------------------------------------------------------------------- */

static bool is_inside(struct dfs_text path, struct dfs_text directory)
{
    return directory.count == 0 || (path.count > directory.count && path.at[directory.count] == '/' &&
                                    memcmp(path.at, directory.at, directory.count) == 0);
}

/* Without in_folder, a file and a directory are not in each other's way. */
static struct sim_tree_node *target_of(const struct sim_tree_step *step)
{
    return sim_tree_find(step->tree, step->request.to_path,
                         step->request.in_folder ? DFS_KIND_ANY : step->about->inode->is.kind);
}

static enum dfs_status rename_status(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    const struct sim_tree_node *node = step->about = source_of(step, request->kind);

    if (node == NULL)
        return DFS_NOT_FOUND;
    if (node->is_folder && is_inside(request->to_path, request->path))
        return DFS_BAD_REQUEST;
    const struct sim_tree_node *there = target_of(step);

    if (there == NULL)
        return around_status(step, request->to_path);
    if (request->if_absent && (there != node || request->verb == SIM_TREE_MOVE))
        return DFS_EXISTS;
    if (node->is_folder != there->is_folder)
        return there->is_folder ? DFS_IS_A_FOLDER : DFS_NOT_A_FOLDER;
    if (node->inode->is_reserved && !there->inode->is_reserved)
        return DFS_PRECONDITION_FAILED;
    return there != node && (there->children.count > 0 || has_snapshots(step, there)) ? DFS_NOT_EMPTY : DFS_OK;
}

static void rename_node(struct sim_tree_step *step)
{
    struct sim_tree_node *node = step->about;
    struct sim_tree_node *from = node->parent;
    struct sim_tree_node *there = target_of(step);

    if (there != NULL && there->inode == node->inode)
        return;
    if (step->request.in_folder)
        make_explicit(from);
    if (there != NULL)
        sim_tree_unlink(step, there);
    sim_tree_detach(step, node);
    sim_tree_renumber(step, node->inode, step->request.to_path);
    sim_tree_attach(step, node, step->request.to_path);
    sim_tree_prune(step, from);
}

static enum dfs_status exchange_status(struct sim_tree_step *step)
{
    const struct dfs_text paths[] = {step->request.path, step->request.to_path};
    const struct sim_tree_node *nodes[2];

    for (size_t i = 0; i < 2; i++) {
        nodes[i] = sim_tree_visible(step, sim_tree_find(step->tree, paths[i], DFS_KIND_ANY));
        if (nodes[i] == NULL)
            return DFS_NOT_FOUND;
    }
    for (size_t i = 0; i < 2; i++) {
        if (nodes[i]->is_folder &&
            (is_inside(paths[1 - i], paths[i]) || sim_tree_find(step->tree, paths[i], DFS_KIND_FILE) != NULL))
            return DFS_BAD_REQUEST;
        if (nodes[i]->inode->is_reserved)
            return DFS_PRECONDITION_FAILED;
    }
    return DFS_OK;
}

static void exchange(struct sim_tree_step *step)
{
    const struct dfs_text paths[] = {step->request.to_path, step->request.path};
    struct sim_tree_node *nodes[] = {at_path(step, DFS_KIND_ANY), sim_tree_find(step->tree, paths[0], DFS_KIND_ANY)};

    if (nodes[0]->inode == nodes[1]->inode)
        return;
    for (size_t i = 0; i < 2; i++) {
        make_explicit(nodes[i]->parent);
        sim_tree_detach(step, nodes[i]);
    }
    for (size_t i = 0; i < 2; i++) {
        sim_tree_renumber(step, nodes[i]->inode, paths[i]);
        sim_tree_attach(step, nodes[i], paths[i]);
    }
}

/* Removals --------------------------------------------------------------------------------------------------------- */

static enum dfs_status unlink_status(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    const struct sim_tree_node *node = source_of(step, request->kind);
    const struct sim_tree_node *other = request->verb == SIM_TREE_REMOVE ? NULL : source_of(step, DFS_KIND_ANY);

    if (sim_tree_has_versions(step))
        return sim_tree_delete_status(step);
    if (dfs_object_has_id(request->versions.named))
        return DFS_NOT_FOUND;
    if (request->is_object && !sim_tree_is_regular(node) &&
        (node == NULL || !node->made || (!node->is_key && node->children.count > 0)))
        return DFS_NOT_FOUND;
    if (node == NULL && other == NULL)
        return DFS_NOT_FOUND;
    if (node == NULL)
        return other->is_folder ? DFS_IS_A_FOLDER : DFS_NOT_A_FOLDER;
    /* The model has no properties, so s3_expiry judges this condition. */
    if (!node->is_folder && request->if_property && step->told == DFS_PRECONDITION_FAILED)
        return step->told;
    if (!node->is_folder)
        return request->number == 0 || request->number == node->inode->is.version ? DFS_OK : DFS_PRECONDITION_FAILED;
    return node->parent == NULL || (!request->is_object && (node->children.count > 0 || has_snapshots(step, node)))
               ? DFS_NOT_EMPTY
               : DFS_OK;
}

static void unlink_node(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    struct sim_tree_node *node = at_path(step, request->kind);
    struct sim_tree_node *bucket =
        sim_tree_find(step->tree, (struct dfs_text){request->path.at, request->bucket_bytes}, DFS_KIND_FOLDER);

    if (sim_tree_has_versions(step)) {
        sim_tree_delete(step);
        return;
    }
    make_explicit(bucket);
    if (request->in_folder)
        make_explicit(node->parent);
    step->version = request->verb == SIM_TREE_REMOVE ? node->inode->is.version : 0;
    node->is_key = false;
    if (node->is_folder && request->is_object &&
        step->tree->owner.choose(step->tree->owner.arg, request->path, true).is_anchored)
        return;
    if (node->children.count == 0) {
        remove_name(step, node);
        return;
    }
    node->made = node->may_have_snapshots = false; /* the object goes, but others still imply the directory */
    sim_tree_touch(node->parent, 0);
}

/* Content ---------------------------------------------------------------------------------------------------------- */

/* The model of inodes.h judges which version comes back, and with which attributes. */
static void restore(struct sim_tree_step *step)
{
    const struct dfs_text path = step->request.path;
    struct sim_tree_node *there = step->about = at_path(step, DFS_KIND_FILE);

    if (there != NULL && there->inode->is.version == step->request.number)
        return;
    const struct sim_tree_choice choice = sim_tree_choose(step, path, false);

    if (there == NULL || there->inode->is.entry != choice.entry) {
        if (there != NULL)
            sim_tree_unlink(step, there);
        step->about = sim_tree_add(step, path, choice);
        return;
    }
    sim_tree_replace(step, there->inode, choice);
    sim_tree_changed(step, there->inode);
    sim_tree_date_name(step, there, true);
    sim_tree_touch(there->parent, step->request.wall_ns);
    there->inode->known = 0;
    there->inode->modified_least_ns = 0;
    there->inode->xattrs = NULL;
}

static enum dfs_status commit_status(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    const struct sim_tree_node *there = step->about = at_path(step, DFS_KIND_FILE);
    const enum dfs_status status = request->in_folder ? around_status(step, request->path) : requirements_status(step);
    const bool may_fill = request->verb == SIM_TREE_OPEN ? request->in_folder : request->fills_reservation;

    if (status != DFS_OK)
        return status;
    if (request->in_folder && (request->replaces & DFS_REPLACES_BESIDE) == 0 && at_path(step, DFS_KIND_FOLDER) != NULL)
        return DFS_IS_A_FOLDER;
    if (there != NULL && request->if_absent && !(may_fill && there->inode->is_reserved))
        return DFS_EXISTS;
    return request->number == 0 || (there != NULL && there->inode->is.version == request->number)
               ? DFS_OK
               : DFS_PRECONDITION_FAILED;
}

static struct sim_tree_choice content_of(struct sim_tree_step *step)
{
    struct sim_tree_choice choice = sim_tree_choose(step, step->request.path, false);

    choice.kind = DFS_KIND_FILE;
    choice.file = step->request.operation;
    if (!step->request.is_composed)
        choice.size_bytes = step->request.size_bytes;
    return choice;
}

/* `old`: the regular file that it replaces, also behind delete markers; or NULL. */
static void commit_new_inode(struct sim_tree_step *step, const struct sim_tree_inode *old)
{
    static const struct dfs_w_attributes usual = {.mode = 0644, .uid = DFS_NOBODY, .gid = DFS_NOBODY};
    const struct sim_tree_choice choice = content_of(step);
    const bool is_object = step->request.is_object;

    if (dfs_map_find(&step->tree->by_entry, &choice.entry) != NULL)
        step->wrong_choice = "a new file has the inode number of an older one";
    if (step->about != NULL)
        sim_tree_unlink(step, step->about);
    step->about = sim_tree_add(step, step->request.path, choice);
    struct sim_tree_inode *inode = step->about->inode;

    inode->xattrs = old != NULL && !is_object ? old->xattrs : "";
    if (old != NULL)
        sim_tree_set(inode, old->known, &old->attributes);
    else if (is_object)
        sim_tree_inherit(inode, step->about->parent);
    else
        sim_tree_set(inode, SIM_TREE_SETS_OWNER, &usual);
    if (is_object)
        inode->attributes.mode &= 0777;
}

static void commit(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    struct sim_tree_inode *old =
        step->about != NULL && step->about->inode->is.kind == DFS_KIND_FILE ? step->about->inode : NULL;

    if (old == NULL && request->is_object)
        old = sim_tree_behind_markers(step->tree, request->path);
    if (sim_tree_has_versions(step))
        sim_tree_keep_version(step);
    if (old == NULL || request->is_object || request->separates_links == DFS_SEPARATES_ALL ||
        (request->separates_links != 0 && old->names_count > 1))
        commit_new_inode(step, old);
    else
        sim_tree_replace(step, old, content_of(step));
    set_modified(step, step->about->inode);
    sim_tree_set(step->about->inode, request->sets, &request->attributes);
    if ((request->sets & DFS_SETS_WRITE_TIME) != 0) /* a lower bound; sim/posix/times.c judges the rest */
        step->about->inode->known &= ~DFS_SETS_MODIFIED;
    sim_tree_changed(step, step->about->inode);
    sim_tree_set_exact(step, step->about->inode);
    if (request->verb == SIM_TREE_EDIT) /* a mount sends its own ctime */
        step->about->inode->changed_least_ns = 0;
    if (sim_tree_has_versions(step))
        sim_tree_push_version(step, false);
    if (request->consumed.count > 0)
        remove_name(step, sim_tree_find(step->tree, request->consumed, DFS_KIND_FILE));
}

static enum dfs_status edit_status(struct sim_tree_step *step)
{
    const struct dfs_id *expected = &step->request.expected;

    step->about = at_path(step, DFS_KIND_FILE);
    if (step->about == NULL)
        return DFS_NOT_FOUND;
    /* Whether an edit still fits a newer version depends on blocks, which the model does not know. */
    return step->told == DFS_PRECONDITION_FAILED && !dfs_id_is_zero(expected) &&
                   !dfs_id_equal(expected, &step->about->inode->is.file)
               ? step->told
               : DFS_OK;
}

/* Others ----------------------------------------------------------------------------------------------------------- */

static enum dfs_status directory_status(struct sim_tree_step *step)
{
    if (at_path(step, DFS_KIND_FOLDER) != NULL)
        return step->told == DFS_EXISTS ? DFS_EXISTS : DFS_OK; /* the name of the snapshot */
    return at_path(step, DFS_KIND_FILE) != NULL ? DFS_NOT_A_FOLDER : DFS_NOT_FOUND;
}

static void keep(struct sim_tree_step *step)
{
    struct sim_tree_node *directory = at_path(step, DFS_KIND_FOLDER);

    if (step->request.is_unnamed)
        return;
    directory->made = true;
    directory->is_key |= step->request.is_object;
    directory->may_have_snapshots |= step->request.verb == SIM_TREE_SNAPSHOT;
}

static void imply(struct sim_tree_step *step)
{
    at_path(step, DFS_KIND_FOLDER)->made = false;
}

/* It has the attributes that it had when it was removed. The operator judges what is in the trash. */
static void revive(struct sim_tree_step *step)
{
    struct sim_tree_node *node = at_path(step, DFS_KIND_FOLDER);

    if (node == NULL) {
        const struct sim_tree_choice choice = sim_tree_choose(step, step->request.path, true);
        const struct sim_tree_inode *removed = dfs_map_find(&step->tree->by_number, &choice.version);

        node = sim_tree_add(step, step->request.path, choice);
        if (removed == NULL) {
            step->wrong_choice = "this directory has never existed";
            return;
        }
        sim_tree_set(node->inode, removed->known & SIM_TREE_SETS_OWNER, &removed->attributes);
        node->inode->xattrs = removed->xattrs;
    }
    make_explicit(node);
}

static void leave(struct sim_tree_step *step)
{
    const struct sim_tree_node *node = at_path(step, DFS_KIND_FILE);
    const uint64_t session = step->request.session;

    if (step->request.at == 0 && dfs_map_find(&step->tree->ended, &session) == NULL)
        dfs_map_insert(&step->tree->ended,
                       memcpy(sim_tree_alloc(step->tree, sizeof session), &session, sizeof session));
    for (struct sim_tree_holder *at = node == NULL ? NULL : node->inode->holders; at != NULL; at = at->next)
        at->session = at->session == session ? 0 : at->session;
}

static void drop(struct sim_tree_step *step)
{
    struct sim_tree_node *node = at_path(step, DFS_KIND_FILE);

    if (node != NULL && node->inode->is_reserved && !sim_tree_is_held(step->tree, node->inode, 0))
        remove_name(step, node);
}

static void trash(struct sim_tree_step *step)
{
    const struct sim_tree_node *directory = sim_tree_around(step->tree, step->request.path);
    const struct sim_tree_owner *owner = &step->tree->owner;
    const struct sim_tree_choice version = {
        .version = step->request.number, .file = step->request.operation, .size_bytes = step->request.size_bytes};

    if (directory != NULL && !step->request.is_unnamed)
        sim_tree_touch(directory, 0);
    owner->named(owner->arg, &version, step->request.path, true);
    owner->named(owner->arg, &version, step->request.path, false);
}

static const struct {
    enum dfs_status (*status)(struct sim_tree_step *step); /* NULL: it does not depend on names */
    void (*apply)(struct sim_tree_step *step);             /* NULL: it changes none */
} verbs[] = {
    [SIM_TREE_MAKE] = {make_status, make},
    [SIM_TREE_SET] = {set_status, set},
    [SIM_TREE_RENAME] = {rename_status, rename_node},
    [SIM_TREE_UNLINK] = {unlink_status, unlink_node},
    [SIM_TREE_LINK] = {link_status, link_file},
    [SIM_TREE_EXCHANGE] = {exchange_status, exchange},
    [SIM_TREE_SET_XATTR] = {set_xattr_status, set_xattr},
    [SIM_TREE_MOVE] = {rename_status, rename_node},
    [SIM_TREE_REMOVE] = {unlink_status, unlink_node},
    [SIM_TREE_RESTORE] = {NULL, restore},
    [SIM_TREE_COMMIT] = {commit_status, commit},
    [SIM_TREE_CREATE] = {create_status, create},
    [SIM_TREE_EDIT] = {edit_status, commit},
    [SIM_TREE_SNAPSHOT] = {directory_status, keep},
    [SIM_TREE_REVIVE] = {NULL, revive},
    [SIM_TREE_VERSIONING] = {sim_tree_versioning_status, sim_tree_versioning},
    [SIM_TREE_LOCK] = {sim_tree_lock_status, sim_tree_lock},
    [SIM_TREE_LEAVE] = {NULL, leave},
    [SIM_TREE_DROP] = {NULL, drop},
    [SIM_TREE_KEEP] = {directory_status, keep},
    [SIM_TREE_IMPLY] = {directory_status, imply},
    [SIM_TREE_TRASH] = {NULL, trash},
    [SIM_TREE_OPEN] = {commit_status, NULL},
};

enum dfs_status sim_tree_change(struct sim_tree_step *step)
{
    const enum sim_tree_verb verb = step->request.verb;

    DFS_ASSERT(verb <= SIM_TREE_OPEN);
    if (verb == SIM_TREE_SET_XATTR)
        step->tree->has_acls |= strncmp(xattr_of(step), SIM_TREE_USER_PREFIX, strlen(SIM_TREE_USER_PREFIX)) != 0;
    if (step->is_unlinked && verb != SIM_TREE_LINK)
        return step->told;
    const enum dfs_status status = verbs[verb].status != NULL ? verbs[verb].status(step) : step->told;

    if (status != DFS_OK || step->told != DFS_OK || verbs[verb].apply == NULL)
        return status;
    verbs[verb].apply(step);
    if (step->wrong_choice == NULL)
        step->wrong_choice = sim_tree_buckets_misfit(step);
    return status;
}
