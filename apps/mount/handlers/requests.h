/*
 * requests.h - shared by the handlers, which turn FUSE requests into commands of core/files, and answers into replies.
 */
#ifndef DFS_APPS_MOUNT_HANDLERS_REQUESTS_H
#define DFS_APPS_MOUNT_HANDLERS_REQUESTS_H

#include "apps/mount/mount.h"

void mount_attributes_register(struct fuse_lowlevel_ops *ops);
void mount_directories_register(struct fuse_lowlevel_ops *ops);
void mount_handles_register(struct fuse_lowlevel_ops *ops);
void mount_names_register(struct fuse_lowlevel_ops *ops);
void mount_xattrs_register(struct fuse_lowlevel_ops *ops);

/* mount_call_new for a request of the kernel. */
struct mount_call *mount_call_of(fuse_req_t request,
                                 void (*reply)(struct mount_call *call, const struct dfs_files_result *result));

void mount_reply_status(struct mount_call *call, const struct dfs_files_result *result);
void mount_reply_name_status(struct mount_call *call, const struct dfs_files_result *result);
void mount_reply_entry(struct mount_call *call, const struct dfs_files_result *result);
void mount_reply_open(struct mount_call *call, const struct dfs_files_result *result);

/* These give back a node or handle that the kernel has not taken. */
void mount_forget(struct mount *mount, uint64_t node, uint64_t times);
void mount_release(struct mount *mount, uint64_t handle);

struct fuse_entry_param mount_entry_of(const struct mount *mount, const struct dfs_files_attributes *from);
struct dfs_files_make mount_make_of(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode);

#endif
