/* Extended attributes, including ACLs. The kernel or the machine checks that the caller may use the name. */
#include "apps/mount/handlers/requests.h"
#include "apps/mount/handlers/thread.h"

#include "core/base/mem.h"
#include "core/wire/xattrs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>

static bool accept_name(fuse_req_t request, const char *name)
{
    const bool is_prefix = strcmp(name, DFS_XATTR_PREFIX) == 0 || strcmp(name, DFS_XATTR_TRUSTED_PREFIX) == 0;

    if (dfs_xattr_class(name) != 0)
        return true;
    (void)fuse_reply_err(request, is_prefix ? EINVAL : EOPNOTSUPP);
    return false;
}

static void reply_bytes(const struct mount_call *call, const void *bytes, size_t count)
{
    if (call->room == 0)
        (void)fuse_reply_xattr(call->request, count);
    else if (count > call->room)
        (void)fuse_reply_err(call->request, ERANGE);
    else
        (void)fuse_reply_buf(call->request, bytes, count);
}

static void reply_value(struct mount_call *call, const struct dfs_files_result *result)
{
    struct dfs_xattr xattr;

    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else if (dfs_xattrs_find(result->xattrs, call->xattr, &xattr))
        reply_bytes(call, xattr.value, xattr.value_bytes);
    else
        (void)fuse_reply_err(call->request, ENODATA);
}

static void reply_names(struct mount_call *call, const struct dfs_files_result *result)
{
    char names[DFS_XATTRS_MAX * (DFS_XATTR_NAME_BYTES_MAX + 1)] = "";
    /* The kernel does not hide these. libfuse does not pass CAP_SYS_ADMIN on, so root stands for it. */
    const unsigned hidden =
        fuse_req_ctx(call->request)->uid != 0 || call->mount->options->squashes_root ? DFS_XATTRS_TRUSTED : 0;
    const unsigned listed = DFS_XATTRS_ALL & ~hidden;
    struct dfs_text rest = result->xattrs;
    struct dfs_xattr xattr;
    char *end = names;

    if (result->status != DFS_OK) {
        mount_reply_status(call, result);
        return;
    }
    for (size_t i = 0; i < DFS_XATTRS_MAX && dfs_xattrs_next(&rest, &xattr); i++) {
        if ((dfs_xattr_class(xattr.name) & listed) != 0)
            end = mempcpy(end, xattr.name, strlen(xattr.name) + 1);
    }
    reply_bytes(call, names, (size_t)(end - names));
}

static void on_getxattr(fuse_req_t request, fuse_ino_t node, const char *name, size_t room)
{
    if (!accept_name(request, name))
        return;
    struct mount_call *call = mount_call_of(request, reply_value);

    call->room = room;
    (void)snprintf(call->xattr, sizeof call->xattr, "%s", name);
    mount_call_start(call, DFS_FILES_GET_XATTRS, &(struct dfs_files_get_xattrs){node, dfs_xattr_class(name)});
}

static void on_listxattr(fuse_req_t request, fuse_ino_t node, size_t room)
{
    struct mount_call *call = mount_call_of(request, reply_names);

    call->room = room;
    mount_call_start(call, DFS_FILES_GET_XATTRS, &(struct dfs_files_get_xattrs){.node = node});
}

/* NO_SPACE is the limit of one file here, so it is not logged as a problem of the cluster. */
static void reply_set(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)fuse_reply_err(call->request, result->status == DFS_NO_SPACE ? ENOSPC : mount_errno(call->mount, result));
}

/* The kernel has already refused a name over 255 bytes (ERANGE) and a value over 64 KiB (E2BIG). */
static void on_setxattr(fuse_req_t request, fuse_ino_t node, const char *name, const char *value, size_t bytes,
                        int flags)
{
    struct dfs_files_xattr argument = {.node = node,
                                       .action = flags == XATTR_CREATE    ? DFS_XATTR_CREATE
                                                 : flags == XATTR_REPLACE ? DFS_XATTR_REPLACE
                                                                          : DFS_XATTR_SET,
                                       .name = name,
                                       .value = value,
                                       .value_bytes = bytes,
                                       .is_unprivileged =
                                           fuse_req_ctx(request)->uid != 0 && strcmp(name, DFS_XATTR_ACCESS_ACL) == 0};
    uint32_t *groups = argument.is_unprivileged
                           ? mount_host_thread_groups(fuse_req_userdata(request), fuse_req_ctx(request)->pid,
                                                      fuse_req_ctx(request)->gid, &argument.groups_count)
                           : NULL;

    argument.groups = groups;
    if (flags == (XATTR_CREATE | XATTR_REPLACE))
        (void)fuse_reply_err(request, EINVAL);
    else if (accept_name(request, name))
        mount_call_start(mount_call_of(request, reply_set), DFS_FILES_SET_XATTR, &argument);
    dfs_free(groups);
}

static void on_removexattr(fuse_req_t request, fuse_ino_t node, const char *name)
{
    const struct dfs_files_xattr argument = {.node = node, .action = DFS_XATTR_REMOVE, .name = name};

    if (accept_name(request, name))
        mount_call_start(mount_call_of(request, mount_reply_status), DFS_FILES_SET_XATTR, &argument);
}

void mount_xattrs_register(struct fuse_lowlevel_ops *ops)
{
    ops->getxattr = on_getxattr;
    ops->listxattr = on_listxattr;
    ops->setxattr = on_setxattr;
    ops->removexattr = on_removexattr;
}
