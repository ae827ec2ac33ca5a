/* Requests that look up, create, remove and rename names. */
#include "apps/mount/handlers/requests.h"

#include "core/base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

void mount_reply_entry(struct mount_call *call, const struct dfs_files_result *result)
{
    const struct fuse_entry_param entry = mount_entry_of(call->mount, &result->attributes);

    if (result->status != DFS_OK)
        mount_reply_name_status(call, result);
    else if (fuse_reply_entry(call->request, &entry) ==
             -ENOENT) /* the program has gone, and the kernel has not taken the node */
        mount_forget(call->mount, result->attributes.node, 1);
}

static void on_lookup(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    const struct dfs_files_name argument = {.parent = parent, .name = name};

    mount_call_start(mount_call_of(request, mount_reply_entry), DFS_FILES_LOOKUP, &argument);
}

static void on_forget(fuse_req_t request, fuse_ino_t node, uint64_t times)
{
    const struct mount *mount = fuse_req_userdata(request);
    const struct dfs_files_forget argument = {.node = node, .times = times};

    mount_host_command(mount, 0, DFS_FILES_FORGET, &argument);
    fuse_reply_none(request);
}

static void on_forget_multi(fuse_req_t request, size_t count, struct fuse_forget_data *forgets)
{
    const struct mount *mount = fuse_req_userdata(request);

    for (size_t i = 0; i < count; i++) {
        const struct dfs_files_forget argument = {.node = forgets[i].ino, .times = forgets[i].nlookup};

        mount_host_command(mount, 0, DFS_FILES_FORGET, &argument);
    }
    fuse_reply_none(request);
}

struct dfs_files_make mount_make_of(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode)
{
    const struct fuse_ctx *who = fuse_req_ctx(request);

    return (struct dfs_files_make){
        .parent = parent, .name = name, .mode = mode & 07777, .umask = who->umask, .uid = who->uid, .gid = who->gid};
}

static void on_mkdir(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode)
{
    const struct dfs_files_make argument = mount_make_of(request, parent, name, mode);

    mount_call_start(mount_call_of(request, mount_reply_entry), DFS_FILES_MAKE_FOLDER, &argument);
}

static void on_symlink(fuse_req_t request, const char *target, fuse_ino_t parent, const char *name)
{
    struct dfs_files_make argument = mount_make_of(request, parent, name, 0777);

    argument.target = target;
    mount_call_start(mount_call_of(request, mount_reply_entry), DFS_FILES_MAKE_LINK, &argument);
}

static void reply_text(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else
        (void)fuse_reply_readlink(call->request, result->text);
}

static void on_readlink(fuse_req_t request, fuse_ino_t node)
{
    const struct dfs_files_node argument = {.node = node};

    mount_call_start(mount_call_of(request, reply_text), DFS_FILES_READ_LINK, &argument);
}

static void on_unlink(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    const struct dfs_files_name argument = {.parent = parent, .name = name};

    mount_call_start(mount_call_of(request, mount_reply_name_status), DFS_FILES_REMOVE, &argument);
}

static void on_rmdir(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    const struct dfs_files_name argument = {.parent = parent, .name = name};

    mount_call_start(mount_call_of(request, mount_reply_name_status), DFS_FILES_REMOVE_FOLDER, &argument);
}

static void on_rename(fuse_req_t request, fuse_ino_t parent, const char *name, fuse_ino_t to_parent,
                      const char *to_name, unsigned flags)
{
    const struct dfs_files_rename argument = {.parent = parent,
                                              .name = name,
                                              .to_parent = to_parent,
                                              .to_name = to_name,
                                              .if_absent = (flags & RENAME_NOREPLACE) != 0,
                                              .exchanges = (flags & RENAME_EXCHANGE) != 0};

    if ((flags & ~(unsigned)(RENAME_NOREPLACE | RENAME_EXCHANGE)) != 0)
        (void)fuse_reply_err(request, EINVAL);
    else
        mount_call_start(mount_call_of(request, mount_reply_name_status), DFS_FILES_RENAME, &argument);
}

static void on_link(fuse_req_t request, fuse_ino_t node, fuse_ino_t parent, const char *name)
{
    const struct dfs_files_link argument = {.node = node, .to_parent = parent, .to_name = name};

    mount_call_start(mount_call_of(request, mount_reply_entry), DFS_FILES_LINK, &argument);
}

/* mknod(2) makes an empty file without opening it. */
struct making {
    struct dfs_files_attributes attributes;
    uint64_t handle;
};

static void reply_made(struct mount_call *call, const struct dfs_files_result *result)
{
    struct making *making = call->ctx;
    struct dfs_files_result whole = *result;

    whole.attributes = making->attributes;
    mount_reply_entry(call, &whole);
    if (result->status != DFS_OK)
        mount_forget(call->mount, making->attributes.node, 1);
    mount_release(call->mount, making->handle);
    dfs_free(making);
}

static void store_made(void *ctx)
{
    struct mount_call *call = ctx;
    const struct making *making = call->ctx;
    const struct dfs_files_handle argument = {.handle = making->handle};

    mount_call_start(call, DFS_FILES_FLUSH, &argument);
}

static void on_made(struct mount_call *call, const struct dfs_files_result *result)
{
    struct mount_call *next;
    struct making *making;

    if (result->status != DFS_OK) {
        mount_reply_name_status(call, result);
        return;
    }
    fuse_req_interrupt_func(call->request, NULL, NULL); /* this call ends here */
    making = dfs_alloc(sizeof *making);
    *making = (struct making){.attributes = result->attributes, .handle = result->handle};
    next = mount_call_of(call->request, reply_made);
    next->ctx = making;
    mount_host_call(call->mount, store_made, next);
}

static void on_mknod(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, dev_t device)
{
    struct dfs_files_make argument = mount_make_of(request, parent, name, mode);

    (void)device;
    if (S_ISREG(mode)) {
        argument.access.writes = true;
        argument.exclusive = true;
        mount_call_start(mount_call_of(request, on_made), DFS_FILES_CREATE, &argument);
    } else if (S_ISFIFO(mode) || S_ISSOCK(mode)) {
        argument.kind = S_ISFIFO(mode) ? DFS_KIND_FIFO : DFS_KIND_SOCKET;
        mount_call_start(mount_call_of(request, mount_reply_entry), DFS_FILES_MAKE_SPECIAL, &argument);
    } else {
        (void)fuse_reply_err(request, EPERM);
    }
}

void mount_names_register(struct fuse_lowlevel_ops *ops)
{
    ops->lookup = on_lookup;
    ops->forget = on_forget;
    ops->forget_multi = on_forget_multi;
    ops->mkdir = on_mkdir;
    ops->symlink = on_symlink;
    ops->readlink = on_readlink;
    ops->unlink = on_unlink;
    ops->rmdir = on_rmdir;
    ops->rename = on_rename;
    ops->link = on_link;
    ops->mknod = on_mknod;
}
