/* The calls of the simulated kernel that take a path. */
#include "sim/workload/kernel_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/xattrs.h"

#include <stdio.h>
#include <string.h>

/* Small, so that listings need several requests. */
#define READDIR_ENTRIES 3

/* Steps ------------------------------------------------------------------------------------------------------------ */

static void step_begins(struct sim_call *call)
{
    if (call->step_begins != NULL)
        call->step_begins(call);
}

void sim_names_report(const struct sim_kernel *kernel, struct sim_call *call, enum dfs_status status,
                      const struct dfs_files_attributes *found)
{
    const uint32_t code = call->state.code;
    const struct sim_walk *walk = code == DFS_FILES_LOOKUP ? call->state.walk : &call->state.walks[0];
    struct sim_name_step step = {.code = code, .name = walk->name, .status = status};

    if (call->step_ends == NULL ||
        (code != DFS_FILES_LOOKUP && code != DFS_FILES_LINK && code != DFS_FILES_MAKE_SPECIAL &&
         (code < DFS_FILES_MAKE_FOLDER || code > DFS_FILES_CREATE)))
        return;
    step.parent = sim_inode_get(kernel, walk->parent)->entry;
    if (status == DFS_OK) {
        step.entry = found->entry;
        step.kind = found->kind;
    }
    if (code == DFS_FILES_RENAME || code == DFS_FILES_LINK) {
        step.to_parent = sim_inode_get(kernel, call->state.walks[1].parent)->entry;
        step.to_name = call->state.walks[1].name;
    }
    call->step_ends(call, &step);
}

static void send_step(struct sim_kernel *kernel, struct sim_call *call, uint32_t code, const void *argument,
                      size_t bytes)
{
    step_begins(call);
    sim_kernel_send(kernel, call, code, argument, bytes);
}

/* Paths ------------------------------------------------------------------------------------------------------------ */

static void walk_enter(struct sim_walk *walk, uint64_t parent, const char *path)
{
    const size_t bytes = strcspn(path, "/");

    (void)snprintf(walk->name, sizeof walk->name, "%.*s", (int)bytes, path);
    walk->rest = path + bytes;
    walk->parent = parent;
    walk->node = 0;
    walk->is_looked_up = false;
}

void sim_names_begin(struct sim_call *call)
{
    call->found = (struct dfs_files_attributes){.node = 0};
    walk_enter(&call->state.walks[0], DFS_NODE_ROOT, call->path);
    walk_enter(&call->state.walks[1], DFS_NODE_ROOT, call->to_path);
}

/* Finds the node of the current name. false: the machine is asked. */
static bool look_up(struct sim_kernel *kernel, struct sim_call *call, struct sim_walk *walk)
{
    if (walk->is_looked_up)
        return true;
    const struct dentry *dentry = sim_dentry_find(kernel, walk->parent, walk->name);
    const struct dfs_files_name name = {.parent = walk->parent, .name = walk->name};

    call->state.walk = walk;
    if (dentry == NULL || dentry->valid_until <= now_of(kernel) || call->state.is_retry) {
        send_step(kernel, call, DFS_FILES_LOOKUP, &name, sizeof name);
        return false;
    }
    const struct inode *inode = sim_inode_get(kernel, dentry->node);
    const bool is_folder = inode->attributes.kind == DFS_KIND_FOLDER;

    if (!is_folder && walk == call->state.walks && walk->rest[0] == '\0')
        call->found = inode->valid_until > now_of(kernel)
                          ? inode->attributes
                          : (struct dfs_files_attributes){
                                .node = inode->node, .entry = inode->entry, .kind = inode->attributes.kind};
    walk->node = dentry->node;
    walk->is_looked_up = true;
    call->state.code = DFS_FILES_LOOKUP;
    step_begins(call);
    if (call->step_ends != NULL)
        call->step_ends(call, &(struct sim_name_step){.code = DFS_FILES_LOOKUP,
                                                      .parent = sim_inode_get(kernel, walk->parent)->entry,
                                                      .name = walk->name,
                                                      .entry = inode->entry,
                                                      .kind = inode->attributes.kind,
                                                      .is_cached = is_folder});
    return true;
}

/* The same for a name that must exist. false also if the call has failed. */
static bool find(struct sim_kernel *kernel, struct sim_call *call, struct sim_walk *walk)
{
    if (!look_up(kernel, call, walk))
        return false;
    if (walk->node != 0)
        return true;
    sim_kernel_finish(kernel, call, DFS_NOT_FOUND);
    return false;
}

static bool walk_to_parent(struct sim_kernel *kernel, struct sim_call *call, struct sim_walk *walk)
{
    while (walk->rest[0] != '\0') {
        if (!find(kernel, call, walk))
            return false;
        walk_enter(walk, walk->node, walk->rest + 1);
    }
    return true;
}

static bool walk_to_node(struct sim_kernel *kernel, struct sim_call *call)
{
    return walk_to_parent(kernel, call, &call->state.walks[0]) && find(kernel, call, &call->state.walks[0]);
}

/* A call that changes a name holds the directory's lock from before its lookup. */
static bool walk_and_lock(struct sim_kernel *kernel, struct sim_call *call)
{
    struct sim_walk *walk = &call->state.walks[0];

    return walk_to_parent(kernel, call, walk) &&
           (walk->is_looked_up || sim_kernel_lock(kernel, call, walk->parent, 0)) && look_up(kernel, call, walk);
}

/* Requests --------------------------------------------------------------------------------------------------------- */

static void open_file(struct sim_kernel *kernel, struct sim_call *call)
{
    const struct sim_walk *walk = &call->state.walks[0];
    const bool exclusive = (call->how & SIM_OPEN_EXCLUSIVE) != 0;
    const struct dfs_files_access access = {.reads = (call->how & SIM_OPEN_READS) != 0,
                                            .writes = (call->how & SIM_OPEN_WRITES) != 0,
                                            .appends = (call->how & SIM_OPEN_APPENDS) != 0,
                                            .truncates = (call->how & SIM_OPEN_TRUNCATES) != 0};

    if (!((call->how & SIM_OPEN_CREATES) != 0 ? walk_and_lock(kernel, call) : walk_to_node(kernel, call)))
        return;
    const struct dfs_files_open open = {.node = walk->node, .access = access};
    const struct dfs_files_make make = {
        .parent = walk->parent, .name = walk->name, .mode = 0644, .exclusive = exclusive, .access = access};

    if (walk->node == 0) {
        send_step(kernel, call, DFS_FILES_CREATE, &make, sizeof make);
    } else if (exclusive) {
        sim_kernel_finish(kernel, call, DFS_EXISTS);
    } else if (sim_call_found_special(call)) {
        sim_kernel_finish(kernel, call, DFS_BAD_REQUEST);
    } else {
        sim_kernel_unlock(kernel, call);
        if (!access.truncates || sim_kernel_lock(kernel, call, walk->node, 0))
            sim_kernel_send(kernel, call, DFS_FILES_OPEN, &open, sizeof open);
    }
}

static void make_node(struct sim_kernel *kernel, struct sim_call *call)
{
    const struct sim_walk *walk = &call->state.walks[0];

    if (!walk_and_lock(kernel, call))
        return;
    const struct dfs_files_make make = {.parent = walk->parent,
                                        .name = walk->name,
                                        .mode = 0755,
                                        .kind = call->kind == SIM_CALL_BIND ? DFS_KIND_SOCKET : DFS_KIND_FIFO};

    if (walk->node != 0)
        sim_kernel_finish(kernel, call, DFS_EXISTS);
    else
        send_step(kernel, call, call->kind == SIM_CALL_MKDIR ? DFS_FILES_MAKE_FOLDER : DFS_FILES_MAKE_SPECIAL, &make,
                  sizeof make);
}

static void remove_name(struct sim_kernel *kernel, struct sim_call *call)
{
    struct sim_walk *walk = &call->state.walks[0];

    if (!walk_and_lock(kernel, call) || !find(kernel, call, walk))
        return;
    const struct dfs_files_name name = {.parent = walk->parent, .name = walk->name};

    send_step(kernel, call, call->kind == SIM_CALL_RMDIR ? DFS_FILES_REMOVE_FOLDER : DFS_FILES_REMOVE, &name,
              sizeof name);
}

static void rename_name(struct sim_kernel *kernel, struct sim_call *call)
{
    struct sim_walk *from = &call->state.walks[0];
    struct sim_walk *to = &call->state.walks[1];

    if (!walk_to_parent(kernel, call, from) || !walk_to_parent(kernel, call, to) ||
        !sim_kernel_lock(kernel, call, from->parent, to->parent) || !find(kernel, call, from) ||
        !(call->kind == SIM_CALL_EXCHANGE ? find : look_up)(kernel, call, to))
        return;
    const struct dfs_files_rename rename = {.parent = from->parent,
                                            .name = from->name,
                                            .to_parent = to->parent,
                                            .to_name = to->name,
                                            .if_absent = (call->how & SIM_OPEN_EXCLUSIVE) != 0,
                                            .exchanges = call->kind == SIM_CALL_EXCHANGE};

    if (to->node != 0 && rename.if_absent)
        sim_kernel_finish(kernel, call, DFS_EXISTS);
    else if (to->node == from->node)
        sim_kernel_finish(kernel, call, DFS_OK);
    else
        send_step(kernel, call, DFS_FILES_RENAME, &rename, sizeof rename);
}

static void link_name(struct sim_kernel *kernel, struct sim_call *call)
{
    struct sim_walk *to = &call->state.walks[1];

    if (!walk_to_node(kernel, call) || !walk_to_parent(kernel, call, to) ||
        !sim_kernel_lock(kernel, call, to->parent, 0) || !look_up(kernel, call, to))
        return;
    const struct dfs_files_link link = {call->state.walks[0].node, to->parent, to->name};

    if (to->node != 0)
        sim_kernel_finish(kernel, call, DFS_EXISTS);
    else if (sim_kernel_lock(kernel, call, to->parent, link.node))
        send_step(kernel, call, DFS_FILES_LINK, &link, sizeof link);
}

static void use_xattr(struct sim_kernel *kernel, struct sim_call *call)
{
    if (!walk_to_node(kernel, call))
        return;
    const struct dfs_files_get_xattrs node = {.node = call->state.walks[0].node};
    struct dfs_files_xattr xattr = {.node = node.node, .action = DFS_XATTR_REMOVE, .name = call->to_path};

    if (call->kind == SIM_CALL_SETXATTR) {
        xattr.action = (call->how & SIM_OPEN_EXCLUSIVE) != 0 ? DFS_XATTR_CREATE : DFS_XATTR_SET;
        xattr.value = call->bytes;
        xattr.value_bytes = call->count;
    }
    if (sim_call_found_special(call))
        sim_kernel_finish(kernel, call, DFS_BAD_REQUEST);
    else if (call->kind == SIM_CALL_GETXATTR)
        sim_kernel_send(kernel, call, DFS_FILES_GET_XATTRS, &node, sizeof node);
    else if (sim_kernel_lock(kernel, call, node.node, 0))
        sim_kernel_send(kernel, call, DFS_FILES_SET_XATTR, &xattr, sizeof xattr);
}

static void stat_done(struct sim_kernel *kernel, struct sim_call *call, uint64_t size_bytes)
{
    const struct inode *inode = sim_inode_get(kernel, call->state.walks[0].node);

    call->file = (struct sim_open){.node = inode->node, .entry = inode->entry};
    call->offset = size_bytes;
    sim_kernel_finish(kernel, call, DFS_OK);
}

static void stat_path(struct sim_kernel *kernel, struct sim_call *call)
{
    if (!walk_to_node(kernel, call))
        return;
    const struct inode *inode = sim_inode_get(kernel, call->state.walks[0].node);
    const struct dfs_files_node node = {.node = inode->node};

    if (inode->valid_until > now_of(kernel))
        stat_done(kernel, call, inode->size_bytes);
    else
        sim_kernel_send(kernel, call, DFS_FILES_GET_ATTRIBUTES, &node, sizeof node);
}

static void set_attributes(struct sim_kernel *kernel, struct sim_call *call)
{
    if (!walk_to_node(kernel, call) || !sim_kernel_lock(kernel, call, call->state.walks[0].node, 0))
        return;
    const bool is_chmod = call->kind == SIM_CALL_CHMOD;
    const struct dfs_files_set set = {
        .node = call->state.walks[0].node,
        .sets = (is_chmod ? DFS_SETS_MODE : 0) | DFS_SETS_MODIFIED,
        .attributes = {.mode = 0600, .modified_ns = is_chmod ? 1000 * call->offset : (uint64_t)call->modified_ns}};

    sim_kernel_send(kernel, call, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set);
}

static void read_directory(struct sim_kernel *kernel, struct sim_call *call)
{
    if (!walk_to_node(kernel, call))
        return;
    const struct dfs_files_node node = {.node = call->state.walks[0].node};
    const struct dfs_files_read_folder read = {
        .handle = call->file.handle, .cookie = call->state.position, .most = READDIR_ENTRIES, .looks = true};

    if (!call->state.has_begun)
        send_step(kernel, call, DFS_FILES_OPEN_FOLDER, &node, sizeof node);
    else if (sim_kernel_lock(kernel, call, node.node, 0))
        sim_kernel_send(kernel, call, DFS_FILES_READ_FOLDER, &read, sizeof read);
}

void sim_names_advance(struct sim_kernel *kernel, struct sim_call *call)
{
    static void (*const advances[])(struct sim_kernel *, struct sim_call *) = {
        [SIM_CALL_OPEN] = open_file,         [SIM_CALL_STAT] = stat_path,       [SIM_CALL_MKDIR] = make_node,
        [SIM_CALL_RMDIR] = remove_name,      [SIM_CALL_UNLINK] = remove_name,   [SIM_CALL_RENAME] = rename_name,
        [SIM_CALL_READDIR] = read_directory, [SIM_CALL_CHMOD] = set_attributes, [SIM_CALL_EXCHANGE] = rename_name,
        [SIM_CALL_LINK] = link_name,         [SIM_CALL_MKFIFO] = make_node,     [SIM_CALL_BIND] = make_node,
        [SIM_CALL_UTIME] = set_attributes,   [SIM_CALL_GETXATTR] = use_xattr,   [SIM_CALL_SETXATTR] = use_xattr,
        [SIM_CALL_REMOVEXATTR] = use_xattr};

    advances[call->kind](kernel, call);
}

/* Answers ---------------------------------------------------------------------------------------------------------- */

static void remember(struct sim_kernel *kernel, const struct sim_call *call, uint64_t parent, const char *name,
                     const struct dfs_files_attributes *attributes)
{
    (void)sim_inode_found(kernel, attributes, call->state.clock);
    /* Linux keeps a lookup from undoing a local change with the directory's lock, or by reusing the dentry. */
    if (sim_inode_get(kernel, parent)->changed_clock < call->state.clock)
        sim_dentry_set(kernel, parent, name, attributes->node, now_of(kernel) + attributes->name_keep_ns);
    else
        kernel->has_garbage = true;
}

static void directory_changed(struct sim_kernel *kernel, uint64_t node)
{
    sim_inode_get(kernel, node)->changed_clock = ++kernel->clock;
}

static void looked_up(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result)
{
    struct sim_walk *walk = call->state.walk;

    if (result->status == DFS_OK) {
        remember(kernel, call, walk->parent, walk->name, &result->attributes);
        walk->node = result->attributes.node;
        if (walk == call->state.walks && walk->rest[0] == '\0')
            call->found = result->attributes;
    } else {
        sim_dentry_drop(kernel, walk->parent, walk->name);
    }
    walk->is_looked_up = true;
    sim_kernel_resume(kernel, call);
}

static void made(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result)
{
    struct sim_walk *walk = &call->state.walks[call->kind == SIM_CALL_LINK];

    remember(kernel, call, walk->parent, walk->name, &result->attributes);
    directory_changed(kernel, walk->parent);
    walk->node = result->attributes.node;
}

static void take_handle(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result)
{
    struct inode *inode = sim_inode_get(kernel, call->state.walks[0].node);

    inode->opens++;
    call->file = (struct sim_open){.handle = result->handle,
                                   .node = inode->node,
                                   .entry = inode->entry,
                                   .appends = (call->how & SIM_OPEN_APPENDS) != 0,
                                   .is_direct = result->is_direct};
}

static void opened(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result)
{
    struct inode *inode = sim_inode_get(kernel, call->state.walks[0].node);
    const bool truncates = (call->how & SIM_OPEN_TRUNCATES) != 0;

    take_handle(kernel, call, result);
    if (truncates) {
        inode->size_bytes = 0;
        sim_inode_outdate(kernel, inode);
    }
    if (truncates || !result->keeps_data)
        sim_pages_drop(kernel, inode);
}

static void renamed(struct sim_kernel *kernel, const struct sim_call *call)
{
    const struct sim_walk *from = &call->state.walks[0];
    const struct sim_walk *to = &call->state.walks[1];
    const struct dentry *dentry = sim_dentry_find(kernel, from->parent, from->name);
    const struct dentry *target = sim_dentry_find(kernel, to->parent, to->name);
    const dfs_time_ns target_until = target != NULL ? target->valid_until : 0;

    sim_dentry_set(kernel, to->parent, to->name, from->node, dentry != NULL ? dentry->valid_until : 0);
    if (call->kind == SIM_CALL_EXCHANGE)
        sim_dentry_set(kernel, from->parent, from->name, to->node, target_until);
    else
        sim_dentry_drop(kernel, from->parent, from->name);
    directory_changed(kernel, from->parent);
    directory_changed(kernel, to->parent);
}

/* Returns whether the listing goes on. */
static bool listed(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result)
{
    for (size_t i = 0; i < result->entries_count; i++) {
        const struct dfs_files_entry *entry = &result->entries[i];
        const struct sim_name_step step = {.code = DFS_FILES_READ_FOLDER,
                                           .parent = call->file.entry,
                                           .name = entry->name,
                                           .entry = entry->attributes.entry,
                                           .kind = entry->attributes.kind};

        if (entry->attributes.node != 0)
            remember(kernel, call, call->file.node, entry->name, &entry->attributes);
        if (call->step_ends != NULL)
            call->step_ends(call, &step);
        call->state.position = entry->cookie;
    }
    sim_kernel_unlock(kernel, call);
    return result->entries_count > 0;
}

static void got_xattrs(struct sim_kernel *kernel, struct sim_call *call, struct dfs_text xattrs)
{
    struct dfs_xattr xattr;

    if (!dfs_xattrs_find(xattrs, call->to_path, &xattr)) {
        sim_kernel_finish(kernel, call, DFS_NO_XATTR);
        return;
    }
    call->count = xattr.value_bytes;
    call->bytes = call->state.content = memcpy(dfs_alloc(call->count + 1), xattr.value, call->count);
    sim_kernel_finish(kernel, call, DFS_OK);
}

/* The mount answers ESTALE, and Linux follows the path once more without its cache. */
static bool is_stale(const struct sim_call *call, enum dfs_status status)
{
    const bool is_taken = call->kind == SIM_CALL_OPEN && status == DFS_EXISTS && (call->how & SIM_OPEN_EXCLUSIVE) == 0;

    return !call->state.is_retry && !call->state.has_begun && (status == DFS_PRECONDITION_FAILED || is_taken);
}

static void failed(struct sim_kernel *kernel, struct sim_call *call, enum dfs_status status)
{
    if (is_stale(call, status)) {
        sim_kernel_unlock(kernel, call);
        sim_names_begin(call);
        call->state.is_retry = true;
        sim_kernel_resume(kernel, call);
        return;
    }
    if (call->state.code == DFS_FILES_READ_FOLDER)
        sim_kernel_release_later(kernel, &call->file);
    sim_kernel_finish(kernel, call, status);
}

void sim_names_answered(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result)
{
    const struct sim_walk *walk = &call->state.walks[0];
    const uint32_t code = call->state.code;

    sim_names_report(kernel, call, result->is_presumed ? DFS_TIMEOUT : result->status, &result->attributes);
    if (result->status != DFS_OK && (code != DFS_FILES_LOOKUP || result->status != DFS_NOT_FOUND)) {
        failed(kernel, call, result->status);
        return;
    }
    switch (code) {
    case DFS_FILES_LOOKUP:
        looked_up(kernel, call, result);
        return;
    case DFS_FILES_GET_ATTRIBUTES:
        sim_inode_refresh(kernel, &result->attributes, call->state.clock);
        call->found = result->attributes;
        stat_done(kernel, call, result->attributes.size_bytes);
        return;
    case DFS_FILES_GET_XATTRS:
        got_xattrs(kernel, call, result->xattrs);
        return;
    case DFS_FILES_SET_XATTR:
        sim_inode_outdate(kernel, sim_inode_get(kernel, walk->node));
        break;
    case DFS_FILES_OPEN_FOLDER:
        take_handle(kernel, call, result);
        call->state.has_begun = true;
        sim_kernel_resume(kernel, call);
        return;
    case DFS_FILES_READ_FOLDER:
        if (listed(kernel, call, result)) {
            sim_kernel_resume(kernel, call);
            return;
        }
        sim_kernel_release_later(kernel, &call->file);
        break;
    case DFS_FILES_CREATE:
        made(kernel, call, result);
        opened(kernel, call, result);
        break;
    case DFS_FILES_OPEN:
        opened(kernel, call, result);
        break;
    case DFS_FILES_MAKE_FOLDER:
    case DFS_FILES_MAKE_SPECIAL:
    case DFS_FILES_LINK:
        made(kernel, call, result);
        break;
    case DFS_FILES_REMOVE:
    case DFS_FILES_REMOVE_FOLDER:
        sim_dentry_drop(kernel, walk->parent, walk->name);
        directory_changed(kernel, walk->parent);
        break;
    case DFS_FILES_RENAME:
        renamed(kernel, call);
        break;
    case DFS_FILES_SET_ATTRIBUTES:
        sim_inode_refresh(kernel, &result->attributes, kernel->clock);
        break;
    default:
        dfs_unreachable("unexpected file system request");
    }
    sim_kernel_finish(kernel, call, DFS_OK);
}
