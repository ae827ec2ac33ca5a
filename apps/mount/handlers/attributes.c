/* stat, chmod, chown, truncate, utimensat and statfs. */
#include "apps/mount/handlers/requests.h"

#include "apps/mount/handlers/thread.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/meta/state/folders.h"

#include <errno.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Both f_frsize and f_bsize of statfs: many programs multiply the counts by the latter. */
#define SPACE_UNIT_BYTES 4096

static mode_t type_of(enum dfs_kind kind)
{
    static const mode_t types[] = {[DFS_KIND_FILE] = S_IFREG,
                                   [DFS_KIND_FOLDER] = S_IFDIR,
                                   [DFS_KIND_LINK] = S_IFLNK,
                                   [DFS_KIND_FIFO] = S_IFIFO,
                                   [DFS_KIND_SOCKET] = S_IFSOCK};

    return (size_t)kind < sizeof types / sizeof types[0] && types[kind] != 0 ? types[kind] : S_IFREG;
}

/* tar does not read a file without blocks, but the kernel may hold data that it has not written back yet. */
static blkcnt_t blocks_of(const struct mount *mount, const struct dfs_files_attributes *from)
{
    if (from->kind == DFS_KIND_FILE && from->data_bytes == 0)
        return from->size_bytes > 0 || mount->options->writeback;
    return (blkcnt_t)((from->data_bytes + 511) / 512);
}

/* None is recorded. With the mtime alone, a cleanup by access time would delete files that were just unpacked. */
static uint64_t accessed_ns(const struct dfs_files_attributes *from)
{
    return (int64_t)from->modified_ns > (int64_t)from->changed_ns ? from->modified_ns : from->changed_ns;
}

/* Programs with a 32-bit ino_t fail on larger numbers. Entries of files are counted from 1, and those of directories
 * from META_FOLDERS_FIRST. So the first 2^31 of the latter trade places with the upper half of the 32-bit numbers,
 * which keeps all numbers distinct. */
uint64_t mount_inode_number(const struct mount *mount, uint64_t entry)
{
    const uint64_t half = UINT64_C(1) << 31;

    if (entry < half)
        return entry;
    if (mount->options->has_small_inodes)
        return half + (entry ^ (entry >> 32) * UINT64_C(0x9e3779b1)) % half;
    if (mount->shows_entries)
        return entry;
    if (entry - half < half)
        return entry - half + META_FOLDERS_FIRST;
    if (entry - META_FOLDERS_FIRST < half)
        return entry - META_FOLDERS_FIRST + half;
    return entry;
}

static struct stat stat_of(const struct mount *mount, const struct dfs_files_attributes *from)
{
    return (struct stat){.st_ino = mount_inode_number(mount, from->entry),
                         .st_mode = type_of(from->kind) | (from->mode & 07777),
                         .st_nlink = from->links,
                         .st_uid = from->uid,
                         .st_gid = from->gid,
                         .st_size = (off_t)from->size_bytes,
                         .st_blksize = MOUNT_TRANSFER_BYTES,
                         .st_blocks = blocks_of(mount, from),
                         .st_atim = dfs_local_timespec(accessed_ns(from)),
                         .st_mtim = dfs_local_timespec(from->modified_ns),
                         .st_ctim = dfs_local_timespec(from->changed_ns)};
}

static double timeout_of(const struct mount *mount, dfs_duration_ns ns)
{
    return mount->has_virtual_time ? 0 : (double)ns / (double)DFS_SECONDS;
}

/* A file handle, as NFS servers give out, is a node's number and 32 bits of generation. Every mount counts its nodes
 * from 1, so the generation must identify the file. */
static uint32_t generation_of(const struct mount *mount, const struct dfs_files_attributes *from)
{
    return (uint32_t)dfs_hash64(mount->cluster_hash, &from->entry, sizeof from->entry);
}

struct fuse_entry_param mount_entry_of(const struct mount *mount, const struct dfs_files_attributes *from)
{
    return (struct fuse_entry_param){.ino = from->node,
                                     .generation = generation_of(mount, from),
                                     .attr = stat_of(mount, from),
                                     .attr_timeout = timeout_of(mount, from->keep_ns),
                                     .entry_timeout = timeout_of(mount, from->name_keep_ns)};
}

static void reply_attributes(struct mount_call *call, const struct dfs_files_result *result)
{
    const struct stat attributes = stat_of(call->mount, &result->attributes);

    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else
        (void)fuse_reply_attr(call->request, &attributes, timeout_of(call->mount, result->attributes.keep_ns));
}

static void on_getattr(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    const struct dfs_files_node argument = {.node = node};
    const struct mount *mount = fuse_req_userdata(request);

    (void)file;
    /* After a signal, the mount opens its own root to sync it. That must not wait for the metadata server. */
    if (mount->is_signalled && node == DFS_NODE_ROOT) {
        const struct stat attributes = stat_of(mount, &mount->root);

        (void)fuse_reply_attr(request, &attributes, 0);
        return;
    }
    mount_call_start(mount_call_of(request, reply_attributes), DFS_FILES_GET_ATTRIBUTES, &argument);
}

static void reply_executable(struct mount_call *call, const struct dfs_files_result *result)
{
    const struct dfs_files_attributes *has = &result->attributes;

    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else
        (void)fuse_reply_err(call->request, has->kind == DFS_KIND_FOLDER || (has->mode & 0111) != 0 ? 0 : EACCES);
}

/* Only without default_permissions, where the mounting user may do what root may: execute files with any x bit. */
static void on_access(fuse_req_t request, fuse_ino_t node, int wanted)
{
    if ((wanted & X_OK) == 0)
        (void)fuse_reply_err(request, 0);
    else
        mount_call_start(mount_call_of(request, reply_executable), DFS_FILES_GET_ATTRIBUTES,
                         &(struct dfs_files_node){node});
}

/* When an extending O_DIRECT write fails, the kernel truncates the file to the size that it knows, which would erase
 * what other hosts have appended. The request is the same as that of ftruncate. */
static bool undoes_failed_write(fuse_req_t request, uint32_t sets, const struct fuse_file_info *file)
{
    const struct mount *mount = fuse_req_userdata(request);

    return sets == DFS_FILES_SETS_SIZE && file != NULL && mount->has_seen_direct &&
           mount_host_thread_is(mount, mount_thread_is_writing, fuse_req_ctx(request)->pid);
}

static void on_setattr(fuse_req_t request, fuse_ino_t node, struct stat *wanted, int sets, struct fuse_file_info *file)
{
    struct dfs_files_set argument = {.node = node,
                                     .handle = file != NULL ? file->fh : 0,
                                     .size_bytes = (uint64_t)wanted->st_size,
                                     .attributes = {.mode = wanted->st_mode & 07777,
                                                    .uid = wanted->st_uid,
                                                    .gid = wanted->st_gid,
                                                    .modified_ns = dfs_local_time_ns(&wanted->st_mtim)}};

    argument.sets |= (sets & FUSE_SET_ATTR_MODE) != 0 ? DFS_SETS_MODE : 0;
    argument.sets |= (sets & FUSE_SET_ATTR_UID) != 0 ? DFS_SETS_UID : 0;
    argument.sets |= (sets & FUSE_SET_ATTR_GID) != 0 ? DFS_SETS_GID : 0;
    argument.sets |= (sets & FUSE_SET_ATTR_SIZE) != 0 ? DFS_FILES_SETS_SIZE : 0;
    argument.sets |= (sets & (FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW)) != 0 ? DFS_SETS_MODIFIED : 0;
    if ((sets & FUSE_SET_ATTR_MTIME_NOW) != 0)
        argument.attributes.modified_ns = mount_host_wall(fuse_req_userdata(request));
    if ((sets & FUSE_SET_ATTR_MTIME_NOW) != 0 && (sets & FUSE_SET_ATTR_SIZE) != 0) /* no program has chosen it */
        argument.sets &= ~DFS_SETS_MODIFIED;
    const bool is_empty =
        argument.sets == 0 && (sets & FUSE_SET_ATTR_ATIME) == 0; /* an access time changes the ctime */
    /* Before a write to a set-ID file, the kernel sends a new mode, or an empty request. */
    const bool may_clear =
        fuse_req_ctx(request)->uid != 0 && (is_empty || (sets & FUSE_SET_ATTR_SIZE) != 0 ||
                                            (argument.sets == DFS_SETS_MODE && (wanted->st_mode & S_ISGID) != 0));
    uint32_t *groups = may_clear ? mount_host_thread_groups(fuse_req_userdata(request), fuse_req_ctx(request)->pid,
                                                            fuse_req_ctx(request)->gid, &argument.groups_count)
                                 : NULL;

    argument.groups = groups;
    if ((is_empty && !may_clear) || undoes_failed_write(request, argument.sets, file))
        on_getattr(request, node, file);
    else
        mount_call_start(mount_call_of(request, reply_attributes), DFS_FILES_SET_ATTRIBUTES, &argument);
    dfs_free(groups);
}

static void reply_space(struct mount_call *call, const struct dfs_files_result *result)
{
    const fsblkcnt_t free = result->usable_bytes / SPACE_UNIT_BYTES;
    const fsfilcnt_t free_files = result->count != DFS_UNLIMITED ? result->count : free;
    const struct statvfs space = {.f_bsize = SPACE_UNIT_BYTES,
                                  .f_frsize = SPACE_UNIT_BYTES,
                                  .f_blocks = result->capacity_bytes / SPACE_UNIT_BYTES,
                                  .f_bfree = free,
                                  .f_bavail = free,
                                  .f_files = result->files + free_files,
                                  .f_ffree = free_files,
                                  .f_favail = free_files,
                                  .f_namemax = NAME_MAX};

    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else
        (void)fuse_reply_statfs(call->request, &space);
}

static void on_statfs(fuse_req_t request, fuse_ino_t node)
{
    mount_call_start(mount_call_of(request, reply_space), DFS_FILES_SPACE, &(struct dfs_files_node){node});
}

void mount_attributes_register(struct fuse_lowlevel_ops *ops)
{
    ops->access = on_access;
    ops->getattr = on_getattr;
    ops->setattr = on_setattr;
    ops->statfs = on_statfs;
}
