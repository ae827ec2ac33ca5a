#include "apps/common/os/xattrs.h"

#include "core/wire/acl.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

struct names {
    char all[XATTR_LIST_MAX];
    size_t count;
    size_t at;
};

static int list(const char *path, struct names *ret_names)
{
    const ssize_t count = llistxattr(path, ret_names->all, sizeof ret_names->all);

    ret_names->count = count > 0 ? (size_t)count : 0;
    ret_names->at = 0;
    return count >= 0 || errno == ENOTSUP ? 0 : errno;
}

#define COPIED (DFS_XATTRS_USER | DFS_XATTRS_ACL)

static const char *next(struct names *names, unsigned classes)
{
    while (names->at < names->count) {
        const char *name = names->all + names->at;

        names->at += strlen(name) + 1;
        if ((dfs_xattr_class(name) & classes) != 0)
            return name;
    }
    return NULL;
}

bool dfs_file_has_xattrs(const char *path)
{
    struct names names;

    return list(path, &names) != 0 || next(&names, COPIED) != NULL; /* reading them reports the error */
}

static int read_one(const char *path, const char *name, struct dfs_xattrs_text *all)
{
    uint8_t value[DFS_XATTRS_BYTES_MAX];
    const ssize_t bytes = lgetxattr(path, name, value, sizeof value);
    struct dfs_xattrs_text one;
    struct dfs_xattrs_text more;

    if (bytes < 0)
        return errno == ENODATA ? 0 : errno == ERANGE ? E2BIG : errno;
    if (dfs_xattr_encode(name, value, (size_t)bytes, &one) != DFS_OK ||
        dfs_xattrs_change((struct dfs_text){all->at, all->count}, (struct dfs_text){one.at, one.count}, DFS_XATTR_SET,
                          &more) != DFS_OK)
        return E2BIG;
    *all = more;
    return 0;
}

/* Returns the first error, unless that is E2BIG and a later one is not. */
static int read_class(const char *path, struct names *names, unsigned class, struct dfs_xattrs_text *all)
{
    int worst = 0;

    names->at = 0;
    for (const char *name = next(names, class); name != NULL; name = next(names, class)) {
        const int error = read_one(path, name, all);

        if (error == E2BIG)
            worst = error;
        else if (error != 0)
            return error;
    }
    return worst;
}

int dfs_file_read_xattrs(const char *path, struct dfs_xattrs_text *ret_all)
{
    struct names names;
    int error = list(path, &names);

    ret_all->count = 0;
    if (error == 0) /* first, so that other attributes do not crowd them out */
        error = read_class(path, &names, DFS_XATTRS_ACL, ret_all);
    if (error != 0 && error != E2BIG)
        return error;
    const int later = read_class(path, &names, DFS_XATTRS_USER, ret_all);

    return later != 0 ? later : error;
}

static int set_class(const char *path, struct dfs_text all, unsigned class)
{
    struct dfs_xattr xattr;

    while (dfs_xattrs_next(&all, &xattr))
        if (dfs_xattr_class(xattr.name) == class && lsetxattr(path, xattr.name, xattr.value, xattr.value_bytes, 0) != 0)
            return errno;
    return 0;
}

static int write_all(const char *path, struct dfs_text all)
{
    struct dfs_xattr xattr;
    struct names names;
    const int error = list(path, &names);

    for (const char *name = next(&names, DFS_XATTRS_USER); name != NULL; name = next(&names, DFS_XATTRS_USER))
        if (!dfs_xattrs_find(all, name, &xattr) && lremovexattr(path, name) != 0)
            return errno;
    const int later = set_class(path, all, DFS_XATTRS_USER);

    return later != 0 ? later : error;
}

static int write_user_xattrs(const char *path, struct dfs_text all)
{
    int error = write_all(path, all);
    struct stat stat;

    /* Even the owner needs write permission. */
    if (error != EACCES || lstat(path, &stat) != 0 ||
        fchmodat(AT_FDCWD, path, (stat.st_mode & 07777) | S_IWUSR, AT_SYMLINK_NOFOLLOW) != 0)
        return error;
    error = write_all(path, all);
    return fchmodat(AT_FDCWD, path, stat.st_mode & 07777, AT_SYMLINK_NOFOLLOW) != 0 ? errno : error;
}

int dfs_file_read_acl(const char *path, struct dfs_xattr *ret_acl)
{
    const ssize_t bytes = getxattr(path, DFS_XATTR_ACCESS_ACL, ret_acl->value, sizeof ret_acl->value);

    if (bytes < 0)
        return errno == ENOTSUP ? ENODATA : errno;
    memcpy(ret_acl->name, DFS_XATTR_ACCESS_ACL, sizeof DFS_XATTR_ACCESS_ACL);
    ret_acl->value_bytes = (size_t)bytes;
    return dfs_acl_is_valid(ret_acl) ? 0 : EINVAL;
}

int dfs_file_write_permissions(const char *path, struct dfs_text all, uint32_t mode)
{
    struct dfs_xattr acl;
    int error = 0;

    if (dfs_xattrs_find(all, DFS_XATTR_ACCESS_ACL, &acl)) {
        if (!dfs_acl_is_valid(&acl))
            return EINVAL;
        mode = (mode & 07700) | (dfs_acl_mode(&acl, mode, false) & 077);
        if (lsetxattr(path, acl.name, acl.value, acl.value_bytes, 0) != 0) {
            error = errno;
            mode = dfs_acl_mode_without(&acl, mode);
        }
    }
    return fchmodat(AT_FDCWD, path, mode, AT_SYMLINK_NOFOLLOW) != 0 && error == 0 ? errno : error;
}

int dfs_file_write_xattrs(const char *path, struct dfs_text all)
{
    const int error = write_user_xattrs(path, all);
    struct dfs_xattr acl;

    if (dfs_xattrs_find(all, DFS_XATTR_DEFAULT_ACL, &acl) &&
        lsetxattr(path, acl.name, acl.value, acl.value_bytes, 0) != 0)
        return errno;
    return error;
}
