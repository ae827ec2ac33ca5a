/* The owners, modes, times and extended attributes of local entries. */
#include "apps/cli/sync/local.h"
#include "core/wire/acl.h"
#include "net_real/local_file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

/* A disk with more free blocks than this has room for any extended attribute. */
#define ROOM_BLOCKS_MIN 1024

static bool read_one(const char *path, bool follows, const char *name, struct dfs_xattrs_text *all, bool *is_excess)
{
    uint8_t value[DFS_XATTRS_BYTES_MAX];
    const ssize_t bytes = (follows ? getxattr : lgetxattr)(path, name, value, sizeof value);
    struct dfs_xattrs_text one;
    struct dfs_xattrs_text more;

    if (bytes < 0 && (errno != ERANGE || dfs_xattr_class(name) == DFS_XATTRS_ACL))
        return errno == ENODATA;
    if (bytes >= 0 && dfs_xattr_encode(name, value, (size_t)bytes, &one) == DFS_OK &&
        dfs_xattrs_change(dfs_xattrs_view(all), dfs_xattrs_view(&one), DFS_XATTR_SET, &more) == DFS_OK) {
        *all = more;
        return true;
    }
    *is_excess = true;
    errno = E2BIG;
    return dfs_xattr_class(name) != DFS_XATTRS_ACL;
}

/* ACLs come first, so that other attributes do not crowd them out. A label of SELinux belongs to its host. */
bool attributes_read(const char *path, bool follows, struct dfs_xattrs_text *ret_text,
                     struct properties *ret_properties, struct dfs_tree_entry *entry)
{
    char names[XATTR_LIST_MAX];
    const ssize_t count = (follows ? listxattr : llistxattr)(path, names, sizeof names);
    bool is_good = count >= 0 || errno == ENOTSUP;

    ret_text->count = 0;
    ret_properties->value_bytes = -1;
    for (int is_acl = 1; is_acl >= 0; is_acl--)
        for (ssize_t at = 0; is_good && at < count; at += (ssize_t)strlen(names + at) + 1)
            if (dfs_xattr_class(names + at) == 0)
                entry->foreign_xattrs += is_acl && strcmp(names + at, "security.selinux") != 0;
            else if (!is_acl && strcmp(names + at, DFS_XATTR_PROPERTIES) == 0)
                ret_properties->value_bytes =
                    lgetxattr(path, names + at, ret_properties->value, PROPERTIES_VALUE_BYTES);
            else if ((dfs_xattr_class(names + at) == DFS_XATTRS_ACL) == is_acl)
                is_good = read_one(path, follows, names + at, ret_text, &entry->has_excess_xattrs);
    entry->details.xattrs = dfs_xattrs_view(ret_text);
    return is_good;
}

struct change {
    struct local *local;
    const struct dfs_tree_op *op;
    int fd;
    char path[32]; /* for the calls that refuse a descriptor with O_PATH */
    struct stat is;
    mode_t mode;
};

static bool tolerate(const struct change *change, bool applies, const char *words)
{
    if (applies)
        change->local->warn(change->local, change->op->path, words);
    return applies;
}

static bool set_mode(struct change *change, mode_t mode)
{
    if (S_ISLNK(change->is.st_mode) || (change->is.st_mode & 07777) == mode)
        return true;
    change->is.st_mode = (change->is.st_mode & S_IFMT) | mode;
    return fchmod(change->fd, mode) == 0 || (errno == EBADF && chmod(change->path, mode) == 0) ||
           tolerate(change, !S_ISDIR(change->is.st_mode) && (errno == EPERM || errno == ENOTSUP),
                    "modes were not copied");
}

/* DFS_NOBODY is -1, which changes nothing. */
static bool set_owner(struct change *change, uid_t uid, gid_t gid)
{
    if ((uid == DFS_NOBODY || uid == change->is.st_uid) && (gid == DFS_NOBODY || gid == change->is.st_gid))
        return true;
    if (set_mode(change, change->is.st_mode & (geteuid() == 0 ? 0700 : 01777)) &&
        fchownat(change->fd, "", uid, gid, AT_EMPTY_PATH) == 0)
        return true;
    change->mode &= ~(mode_t)(S_ISUID | S_ISGID);
    return tolerate(change, errno == EPERM || errno == EINVAL, "owners were not copied; run as root to keep them");
}

/* ext4 also reports ENOSPC when a file's attributes exceed one block. */
static bool was_too_large(const struct change *change)
{
    struct statvfs disk;

    return errno == E2BIG || errno == ERANGE ||
           (errno == ENOSPC && fstatvfs(change->fd, &disk) == 0 && disk.f_bavail > ROOM_BLOCKS_MIN);
}

static bool set_xattr(struct change *change, const struct dfs_xattr *xattr)
{
    if (setxattr(change->path, xattr->name, xattr->value, xattr->value_bytes, 0) == 0)
        return fstat(change->fd, &change->is) == 0;
    if (strcmp(xattr->name, DFS_XATTR_ACCESS_ACL) == 0 && dfs_acl_is_valid(xattr))
        change->mode = dfs_acl_mode_without(xattr, change->mode);
    return tolerate(change, errno == ENOTSUP || errno == EPERM,
                    "extended attributes or ACLs were not copied; run as root, on a file system that supports them") ||
           tolerate(change, was_too_large(change),
                    "large extended attributes or ACLs were not copied; use a file system such as XFS");
}

/* The entry is private and writable while they change. The access ACL ends that, so it comes last. */
static bool set_xattrs(struct change *change, struct dfs_text wanted)
{
    struct dfs_tree_entry entry = {.error = NULL};
    struct dfs_xattrs_text present;
    struct properties properties;
    struct dfs_xattr xattr;
    bool is_good = true;

    if (wanted.count == 0 && flistxattr(change->fd, NULL, 0) == 0)
        return true;
    (void)attributes_read(change->path, true, &present, &properties, &entry);
    for (struct dfs_text rest = entry.details.xattrs; is_good && dfs_xattrs_next(&rest, &xattr);)
        if ((dfs_xattr_class(xattr.name) & change->op->classes) != 0 && !dfs_xattrs_have(wanted, &xattr))
            is_good = set_mode(change, 0700) && removexattr(change->path, xattr.name) == 0;
    for (int is_last = 0; is_last <= 1; is_last++)
        for (struct dfs_text rest = wanted; is_good && dfs_xattrs_next(&rest, &xattr);)
            if ((strcmp(xattr.name, DFS_XATTR_ACCESS_ACL) == 0) == is_last &&
                !dfs_xattrs_have(entry.details.xattrs, &xattr))
                is_good = set_mode(change, 0700) && set_xattr(change, &xattr);
    return is_good;
}

/* They come after the ACLs, which they must not crowd out. Earlier copies may share the inode, so it is changed only if
 * necessary. */
static bool set_properties(struct change *change)
{
    char wanted[PROPERTIES_VALUE_BYTES];
    char present[PROPERTIES_VALUE_BYTES];
    const size_t bytes = properties_encode(change->op->entry, wanted);
    const ssize_t had = getxattr(change->path, DFS_XATTR_PROPERTIES, present, sizeof present);

    if (had < 0 ? bytes == 0 : (size_t)had == bytes && memcmp(wanted, present, bytes) == 0)
        return true;
    if (set_mode(change, (change->is.st_mode & 07777) | S_IWUSR) &&
        (bytes > 0 ? setxattr(change->path, DFS_XATTR_PROPERTIES, wanted, bytes, 0)
                   : removexattr(change->path, DFS_XATTR_PROPERTIES)) == 0)
        return true;
    return S_ISDIR(change->is.st_mode) ||
           tolerate(change, errno == ENOTSUP || errno == EPERM || was_too_large(change),
                    "properties or S3 metadata were not copied; use a file system such as XFS");
}

enum dfs_status attributes_write(struct local *local, int fd, const struct dfs_tree_op *op)
{
    const struct dfs_w_attributes *wanted = &op->entry->item.attributes;
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, dfs_local_timespec(wanted->modified_ns)};
    struct change change = {local, op, fd, .mode = wanted->mode};

    (void)snprintf(change.path, sizeof change.path, "/proc/self/fd/%d", fd);
    if (fstat(fd, &change.is) != 0 || !set_owner(&change, wanted->uid, wanted->gid) ||
        !set_xattrs(&change, op->entry->details.xattrs) || (op->keeps_properties && !set_properties(&change)) ||
        !set_mode(&change, change.mode))
        return fault_errno("cannot set its attributes");
    if (dfs_local_time_ns(&change.is.st_mtim) != wanted->modified_ns && futimens(fd, times) != 0 &&
        utimensat(AT_FDCWD, change.path, times, 0) != 0)
        (void)tolerate(&change, true, "modification times were not copied");
    manifest_add(local, fd, &op->entry->details.origin);
    return DFS_OK;
}
