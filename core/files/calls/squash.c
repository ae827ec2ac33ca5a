#include "core/files/calls/squash.h"

#include "core/base/escape.h"
#include "core/files/cache/xattr_cache.h"
#include "core/files/calls/lookup.h"
#include "core/files/calls/write.h"
#include "core/wire/acl.h"

#include <string.h>

#define STICKY 01000u
#define DEPTH_MAX (DFS_PATH_BYTES_MAX / 2)

enum { SEARCH = 1, WRITE = 2, READ = 4 };

static const uint32_t nobody = DFS_FILES_SQUASHED_ID;

/* The arguments of the commands that need a check. */
union argument {
    struct dfs_files_node node;
    struct dfs_files_name name;
    struct dfs_files_make make;
    struct dfs_files_open open;
    struct dfs_files_set set;
    struct dfs_files_rename rename;
    struct dfs_files_link link;
    struct dfs_files_xattr xattr;
    struct dfs_files_get_xattrs get_xattrs;
    struct dfs_files_read_folder read_folder;
};

struct squash {
    struct files_request base; /* node: the one whose ACL was fetched last */
    files_dispatch *dispatch;
    uint32_t code; /* of the command, which has not begun yet */
    union argument argument;
    dfs_time_ns began_at;
    enum { ALLOWED, LACKS_RIGHTS, NOT_OWNER, NEEDS_ACL } verdict; /* the first objection stands */
    struct files_node *unknown;                                   /* NEEDS_ACL */
    char texts[];                                                 /* that the argument points to */
};

/* Rights ----------------------------------------------------------------------------------------------------------- */

/* The checks pass an unknown node, because the command then fails by itself. */
static struct files_node *node_of(const struct squash *squash, uint64_t number)
{
    return dfs_files_node_find(&squash->base.files->nodes, number);
}

static struct files_node *child_of(const struct squash *squash, struct files_node *parent, const char *text)
{
    struct files_name name;

    if (parent == NULL || strlen(text) > DFS_PATH_BYTES_MAX || !dfs_files_name_set(&name, parent, text) ||
        !dfs_path_escape(name.text, name.text))
        return NULL;
    return dfs_files_node_at(&squash->base.files->nodes, &name);
}

static struct dfs_files_attributes attributes_of(const struct squash *squash, const struct files_node *node)
{
    struct dfs_files_attributes attributes;

    dfs_files_attributes(squash->base.files, node, &attributes);
    return attributes;
}

static bool owns(const struct squash *squash, const struct files_node *node)
{
    return node != NULL && attributes_of(squash, node).uid == nobody;
}

static bool is_sticky(const struct files_node *node)
{
    return node != NULL && node->kind == DFS_KIND_FOLDER && (node->attributes.mode & STICKY) != 0;
}

static void require_ownership(struct squash *squash, bool is_met)
{
    if (squash->verdict == ALLOWED && !is_met)
        squash->verdict = NOT_OWNER;
}

static bool grants(const struct dfs_files_attributes *has, struct dfs_text xattrs, uint32_t wanted)
{
    const unsigned shift = has->uid == nobody ? 6 : has->gid == nobody ? 3 : 0;
    struct dfs_xattrs_text acls;
    struct dfs_xattr acl;

    dfs_xattrs_select(xattrs, DFS_XATTRS_ACL, has->mode, &acls);
    if (dfs_xattrs_find(dfs_xattrs_view(&acls), DFS_XATTR_ACCESS_ACL, &acl))
        return dfs_acl_grants(&acl, has->gid, nobody, nobody, wanted);
    return (has->mode >> shift & wanted) == wanted;
}

static void require_here(struct squash *squash, struct files_node *node, uint32_t wanted)
{
    const struct dfs_files *files = squash->base.files;
    const struct dfs_files_attributes has = attributes_of(squash, node);
    /* Linux consults an ACL under the same conditions. */
    const bool may_have_acl = node->state.has_xattrs != 0 && has.uid != nobody && (has.mode & 070) != 0;
    struct dfs_text xattrs = dfs_text_of("");

    if (may_have_acl && !dfs_files_xattrs_cached(files, node, FILES_RECENT, &xattrs) &&
        (node->xattrs == NULL || node->xattrs->at < squash->began_at)) {
        squash->verdict = node == squash->base.node ? LACKS_RIGHTS : NEEDS_ACL;
        squash->unknown = node;
    } else if (!grants(&has, xattrs, wanted)) {
        squash->verdict = LACKS_RIGHTS;
    }
}

/* The cached name of a file with hard links need not be the one that the caller has used. */
static bool has_one_name(const struct files_node *node)
{
    return node->state.other_names == 0;
}

/* Also checks the directories above the node, because not every lookup can be refused. */
static void require(struct squash *squash, struct files_node *node, uint32_t wanted)
{
    for (unsigned depth = 0; node != NULL && squash->verdict == ALLOWED && depth <= DEPTH_MAX; depth++) {
        require_here(squash, node, depth == 0 ? wanted : SEARCH);
        node = has_one_name(node) ? node->parent : NULL;
    }
}

/* Commands --------------------------------------------------------------------------------------------------------- */

/* After an error, the kernel drops a name that it knows, which breaks other users' working directories and mounts. */
static void check_lookup(struct squash *squash, const struct dfs_files_name *name)
{
    struct files_node *parent = node_of(squash, name->parent);
    const struct files_node *known = child_of(squash, parent, name->name);

    if (known == NULL || known->looks == 0 || !has_one_name(known))
        require(squash, parent, SEARCH);
}

static void check_removal(struct squash *squash, struct files_node *parent, const struct files_node *child)
{
    require(squash, parent, WRITE | SEARCH);
    if (is_sticky(parent))
        require_ownership(squash, owns(squash, parent) || owns(squash, child));
}

static void check_rename(struct squash *squash, const struct dfs_files_rename *rename)
{
    struct files_node *parent = node_of(squash, rename->parent);
    struct files_node *to_parent = node_of(squash, rename->to_parent);
    struct files_node *source = child_of(squash, parent, rename->name);
    struct files_node *target = child_of(squash, to_parent, rename->to_name);

    check_removal(squash, parent, source);
    if (target != NULL)
        check_removal(squash, to_parent, target);
    else
        require(squash, to_parent, WRITE | SEARCH);
    if (parent == to_parent)
        return;
    if (source != NULL && source->kind == DFS_KIND_FOLDER)
        require(squash, source, WRITE);
    if (rename->exchanges && target != NULL && target->kind == DFS_KIND_FOLDER)
        require(squash, target, WRITE);
}

static void check_set(struct squash *squash, const struct dfs_files_set *set)
{
    struct files_node *node = node_of(squash, set->node);
    const bool is_owner = owns(squash, node);
    const bool changes_rights = (set->sets & (DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID)) != 0;
    /* With its writeback cache, the kernel stores all users' modification times as root. */
    const bool may_be_kernel = squash->base.files->config.has_writeback_cache && set->sets == DFS_SETS_MODIFIED;

    if (node == NULL || may_be_kernel || (set->handle != 0 && !changes_rights))
        return;
    require(squash, node, (set->sets & DFS_FILES_SETS_SIZE) != 0 || !(is_owner || changes_rights) ? WRITE : 0);
    require_ownership(squash, is_owner || !changes_rights);
    if ((set->sets & DFS_SETS_UID) != 0)
        require_ownership(squash, set->attributes.uid == nobody);
    if ((set->sets & DFS_SETS_GID) != 0 && set->attributes.gid != nobody)
        require_ownership(squash, set->attributes.gid == attributes_of(squash, node).gid);
}

static void check_set_xattr(struct squash *squash, const struct dfs_files_xattr *xattr)
{
    struct files_node *node = node_of(squash, xattr->node);
    const unsigned class = dfs_xattr_class(xattr->name);

    require(squash, node, class == DFS_XATTRS_ACL ? 0 : WRITE);
    if (class == DFS_XATTRS_ACL || (class == DFS_XATTRS_USER && is_sticky(node)))
        require_ownership(squash, owns(squash, node));
    else if (class != DFS_XATTRS_USER) /* the kernel removes a capability before each write */
        require_ownership(squash, class == DFS_XATTRS_CAPABILITY && xattr->action == DFS_XATTR_REMOVE);
}

/* Root must be able to open the mount's top directory to sync it, so the check waits until that is listed. */
static void check_listing(struct squash *squash, uint64_t number)
{
    const struct dfs_files *files = squash->base.files;
    const struct files_handle *handle = dfs_files_handle_find(files, number);

    if (handle != NULL && handle->node == files->nodes.root)
        require(squash, handle->node, READ);
}

static void check_link(struct squash *squash, const struct dfs_files_link *link)
{
    struct files_node *node = node_of(squash, link->node);

    require(squash, node_of(squash, link->to_parent), WRITE | SEARCH);
    require(squash, node, owns(squash, node) ? 0 : READ | WRITE); /* as with fs.protected_hardlinks */
}

static uint32_t rights_of(const struct dfs_files_access *access)
{
    return (access->reads ? READ : 0) | (access->writes || access->truncates ? WRITE : 0);
}

static void check(struct squash *squash)
{
    const union argument *is = &squash->argument;

    squash->verdict = ALLOWED;
    switch (squash->code) {
    case DFS_FILES_LOOKUP:
        check_lookup(squash, &is->name);
        break;
    case DFS_FILES_OPEN:
        require(squash, node_of(squash, is->open.node), rights_of(&is->open.access));
        break;
    case DFS_FILES_OPEN_FOLDER:
        if (is->node.node != DFS_NODE_ROOT)
            require(squash, node_of(squash, is->node.node), READ);
        break;
    case DFS_FILES_READ_FOLDER:
        check_listing(squash, is->read_folder.handle);
        break;
    case DFS_FILES_REMOVE:
    case DFS_FILES_REMOVE_FOLDER: {
        struct files_node *parent = node_of(squash, is->name.parent);

        check_removal(squash, parent, child_of(squash, parent, is->name.name));
        break;
    }
    case DFS_FILES_RENAME:
        check_rename(squash, &is->rename);
        break;
    case DFS_FILES_LINK:
        check_link(squash, &is->link);
        break;
    case DFS_FILES_SET_ATTRIBUTES:
        check_set(squash, &is->set);
        break;
    case DFS_FILES_SET_XATTR:
        check_set_xattr(squash, &is->xattr);
        break;
    case DFS_FILES_GET_XATTRS:
        if (is->get_xattrs.class == DFS_XATTRS_USER)
            require(squash, node_of(squash, is->get_xattrs.node), READ);
        require_ownership(squash, is->get_xattrs.class != DFS_XATTRS_TRUSTED);
        break;
    default:
        require(squash, node_of(squash, is->make.parent), WRITE | SEARCH);
    }
}

/* Arguments -------------------------------------------------------------------------------------------------------- */

/* The pointers of an argument, whose targets must be copied with it. */
struct pointers {
    const char **texts[2];
    const void **value;
    size_t value_bytes;
};

/* Copies the argument as the squashed user would have given it. false: the command needs no check. */
static bool convert(uint32_t code, const void *from, union argument *to, struct pointers *ret_pointers)
{
    *ret_pointers = (struct pointers){.value = NULL};
    switch (code) {
    case DFS_FILES_LOOKUP:
    case DFS_FILES_REMOVE:
    case DFS_FILES_REMOVE_FOLDER:
        memcpy(to, from, sizeof to->name);
        ret_pointers->texts[0] = &to->name.name;
        return true;
    case DFS_FILES_CREATE:
    case DFS_FILES_MAKE_FOLDER:
    case DFS_FILES_MAKE_LINK:
    case DFS_FILES_MAKE_SPECIAL:
        memcpy(to, from, sizeof to->make);
        to->make.uid = to->make.gid = nobody;
        to->make.mode &= ~DFS_MODE_SET_GROUP; /* the file may inherit a group that the user is not in */
        to->make.access.is_unprivileged = true;
        *ret_pointers = (struct pointers){.texts = {&to->make.name, &to->make.target}};
        return true;
    case DFS_FILES_OPEN:
        memcpy(to, from, sizeof to->open);
        to->open.access.is_unprivileged = true;
        return true;
    case DFS_FILES_OPEN_FOLDER:
        memcpy(to, from, sizeof to->node);
        return true;
    case DFS_FILES_READ_FOLDER:
        memcpy(to, from, sizeof to->read_folder);
        return true;
    case DFS_FILES_RENAME:
        memcpy(to, from, sizeof to->rename);
        *ret_pointers = (struct pointers){.texts = {&to->rename.name, &to->rename.to_name}};
        return true;
    case DFS_FILES_LINK:
        memcpy(to, from, sizeof to->link);
        ret_pointers->texts[0] = &to->link.to_name;
        return true;
    case DFS_FILES_SET_ATTRIBUTES:
        memcpy(to, from, sizeof to->set);
        to->set.groups_count = (to->set.sets & (DFS_SETS_MODE | DFS_FILES_SETS_SIZE)) != 0;
        to->set.groups = to->set.groups_count > 0 ? &nobody : NULL;
        return true;
    case DFS_FILES_SET_XATTR:
        memcpy(to, from, sizeof to->xattr);
        to->xattr.is_unprivileged = true;
        to->xattr.groups = &nobody;
        to->xattr.groups_count = 1;
        *ret_pointers = (struct pointers){{&to->xattr.name}, &to->xattr.value, to->xattr.value_bytes};
        return true;
    case DFS_FILES_GET_XATTRS:
        memcpy(to, from, sizeof to->get_xattrs);
        return true;
    default:
        return false;
    }
}

static size_t bytes_of(const char *const *text)
{
    return text != NULL && *text != NULL ? strlen(*text) + 1 : 0;
}

static void copy_targets(const struct pointers *pointers, char *room)
{
    for (size_t i = 0; i < 2; i++) {
        const size_t bytes = bytes_of(pointers->texts[i]);

        if (bytes > 0)
            *pointers->texts[i] = memcpy(room, *pointers->texts[i], bytes);
        room += bytes;
    }
    if (pointers->value_bytes > 0)
        *pointers->value = memcpy(room, *pointers->value, pointers->value_bytes);
}

/* Running ---------------------------------------------------------------------------------------------------------- */

static void run(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument, files_dispatch *dispatch)
{
    const uint32_t caller = files->caller;
    struct dfs_files_write write;

    if (code == DFS_FILES_WRITE && !dfs_files_is_writeback(files, argument)) {
        argument = memcpy(&write, argument, sizeof write);
        write.is_unprivileged = true;
    }
    files->caller = nobody;
    dispatch(files, id, code, argument);
    files->caller = caller;
}

static void squash_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct squash *squash = dfs_container_of(request, struct squash, base);
    const uint64_t id = request->id;

    if (status == DFS_OK && (id == 0 || dfs_files_is_ending(request->files)))
        status = DFS_ABORTED;
    if (status != DFS_OK) {
        dfs_files_end_status(request, status, words);
        return;
    }
    check(squash);
    if (squash->verdict == NEEDS_ACL) {
        (void)dfs_files_node_use(squash->unknown);
        dfs_files_node_leave(&request->files->nodes, request->node);
        request->node = squash->unknown;
        dfs_files_xattrs_fetch(request);
        return;
    }
    if (squash->verdict == ALLOWED) {
        request->id = 0; /* the command answers */
        run(request->files, id, squash->code, &squash->argument, squash->dispatch);
    }
    dfs_files_end(request,
                  &(struct dfs_files_result){
                      .status = DFS_DENIED,
                      .words = "root has only the rights of the user nobody on this mount (root_squash)",
                      .denial = squash->verdict == NOT_OWNER ? DFS_FILES_DENIED_NOT_OWNER : DFS_FILES_DENIED_BY_MODE});
}

void dfs_files_squash(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument,
                      files_dispatch *dispatch)
{
    union argument converted;
    struct pointers pointers;

    if (!convert(code, argument, &converted, &pointers)) {
        run(files, id, code, argument, dispatch);
        return;
    }
    const size_t bytes = bytes_of(pointers.texts[0]) + bytes_of(pointers.texts[1]) + pointers.value_bytes;
    struct squash *squash = dfs_files_request_new(files, id, DFS_FILES_GET_XATTRS, sizeof *squash + bytes);

    copy_targets(&pointers, squash->texts);
    squash->code = code;
    squash->argument = converted;
    squash->dispatch = dispatch;
    squash->began_at = files->clock.now;
    squash->base.go = squash_go;
    squash_go(&squash->base, DFS_OK, NULL);
}
