#include "apps/common/os/file.h"

#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum dfs_status dfs_file_failed(const char *path, int error, struct dfs_why *ret_why)
{
    dfs_why_set(ret_why, "%s: %s", path, strerror(error));
    switch (error) {
    case ENOENT:
    case ENOTDIR:
        return DFS_NOT_FOUND;
    case EACCES:
    case EPERM:
        return DFS_DENIED;
    case ENOSPC:
    case EDQUOT:
        return DFS_NO_SPACE;
    default:
        return DFS_IO;
    }
}

static bool root_only;

void dfs_file_trust_root_only(void)
{
    root_only = true;
}

bool dfs_file_trusts_root_only(void)
{
    return root_only;
}

static bool is_root_only(const struct stat *facts)
{
    return facts->st_uid == 0 && (facts->st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

static bool may_follow_link(const char *path)
{
    if (!root_only)
        return true;
    char *directory = dfs_path_beside(path, ".");
    struct stat facts;
    const bool may = stat(directory, &facts) == 0 && is_root_only(&facts);

    dfs_free(directory);
    return may;
}

enum dfs_status dfs_file_open(const char *path, int *ret_fd, struct dfs_why *ret_why)
{
    /* O_NONBLOCK: another user's FIFO must not hang the open that is about to refuse it. */
    const int flags = may_follow_link(path) ? 0 : O_NOFOLLOW | O_NONBLOCK;
    const int fd = open(path, O_RDONLY | O_CLOEXEC | flags);
    struct stat facts;
    enum dfs_status status = DFS_OK;

    if (fd < 0 && errno == ELOOP && flags != 0) {
        dfs_why_set(ret_why,
                    "%s: refusing a symbolic link in a directory that another user can modify; "
                    "replace it with a copy of the file",
                    path);
        return DFS_DENIED;
    }
    if (fd < 0)
        return dfs_file_failed(path, errno, ret_why);
    /* The open file is checked, not its name, which the owner of the directory can give to another file. */
    if (fstat(fd, &facts) != 0) {
        status = dfs_file_failed(path, errno, ret_why);
    } else if (S_ISDIR(facts.st_mode)) {
        status = dfs_file_failed(path, EISDIR, ret_why);
    } else if (root_only && !is_root_only(&facts)) {
        dfs_why_set(ret_why,
                    "%s: a user other than root can modify this file; check its contents, then run chown "
                    "root and chmod go-w on it",
                    path);
        status = DFS_DENIED;
    }
    if (status == DFS_OK)
        *ret_fd = fd;
    else
        (void)close(fd);
    return status;
}

enum dfs_status dfs_file_read(const char *path, size_t bytes_max, char **ret_bytes, size_t *ret_count,
                              struct dfs_why *ret_why)
{
    size_t capacity = 4096;
    size_t count = 0;
    char *bytes;
    int fd = -1;
    const enum dfs_status status = dfs_file_open(path, &fd, ret_why);

    if (status != DFS_OK)
        return status;
    bytes = dfs_alloc(capacity);
    for (;;) {
        const ssize_t got = read(fd, bytes + count, capacity - count - 1);

        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0) {
            const int error = got < 0 ? errno : 0;

            (void)close(fd);
            if (error != 0) {
                dfs_free(bytes);
                return dfs_file_failed(path, error, ret_why);
            }
            break;
        }
        count += (size_t)got;
        if (count > bytes_max) {
            (void)close(fd);
            dfs_free(bytes);
            dfs_why_set(ret_why, "%s: the file is larger than %zu bytes", path, bytes_max);
            return DFS_TOO_LARGE;
        }
        if (count + 1 == capacity) {
            capacity *= 2;
            bytes = dfs_realloc_array(bytes, capacity, 1);
        }
    }
    bytes[count] = '\0';
    *ret_bytes = bytes;
    if (ret_count != NULL)
        *ret_count = count;
    return DFS_OK;
}

int dfs_file_write_all(int fd, const void *bytes, size_t count)
{
    const char *at = bytes;

    while (count > 0) {
        const ssize_t put = write(fd, at, count);

        if (put < 0 && errno == EINTR)
            continue;
        if (put < 0)
            return errno;
        at += put;
        count -= (size_t)put;
    }
    return 0;
}

/* Returns 0 or errno. */
static int replace(const char *path, const void *bytes, size_t count, mode_t mode)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path; /* a long one is cut to make room for the suffix */
    const size_t room = strlen(path) + sizeof ".new-XXXXXX";
    char *temporary = dfs_alloc(room);
    struct stat old;
    int error = 0;
    int fd;

    (void)snprintf(temporary, room, "%.*s.new-XXXXXX", (int)(name - path) + NAME_MAX - (int)strlen(".new-XXXXXX"),
                   path);
    fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0) {
        error = errno;
        dfs_free(temporary);
        return error;
    }
    error = dfs_file_write_all(fd, bytes, count);
    if (error == 0 && (fchmod(fd, mode) != 0 || fsync(fd) != 0))
        error = errno;
    if (error == 0 && !root_only && stat(path, &old) == 0 && (old.st_uid != geteuid() || old.st_gid != getegid()))
        (void)!fchown(fd, old.st_uid, old.st_gid); /* what root replaces stays its owner's */
    if (close(fd) != 0 && error == 0)
        error = errno;
    if (error == 0 && rename(temporary, path) != 0)
        error = errno;
    if (error != 0)
        (void)unlink(temporary);
    dfs_free(temporary);
    return error;
}

enum dfs_status dfs_file_write(const char *path, const void *bytes, size_t count, mode_t mode, struct dfs_why *ret_why)
{
    struct stat found;
    /* Only for a link: realpath fails below /proc/self/fd when the folder there has no other path any more, as one over which something was mounted. */
    char *real =
        lstat(path, &found) == 0 && S_ISLNK(found.st_mode) && may_follow_link(path) ? realpath(path, NULL) : NULL;
    const int error = replace(real != NULL ? real : path, bytes, count, mode);

    free(real);
    return error == 0 ? DFS_OK : dfs_file_failed(path, error, ret_why);
}

enum dfs_status dfs_directory_make(const char *path, mode_t mode, struct dfs_why *ret_why)
{
    char *part = dfs_path_join(path, "");
    enum dfs_status status = DFS_OK;

    for (char *slash = strchr(part + 1, '/'); slash != NULL && status == DFS_OK; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(part, mode) != 0 && errno != EEXIST)
            status = dfs_file_failed(part, errno, ret_why);
        *slash = '/';
    }
    if (status == DFS_OK && !dfs_directory_exists(path))
        status = dfs_file_failed(path, ENOTDIR, ret_why);
    dfs_free(part);
    return status;
}

bool dfs_directory_exists(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 && S_ISDIR(facts.st_mode);
}

bool dfs_file_is_public(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 && (facts.st_mode & S_IROTH) != 0;
}

bool dfs_file_exists(const char *path)
{
    struct stat stat_of;

    return stat(path, &stat_of) == 0;
}

bool dfs_directory_is_locked(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_locked = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;

    if (fd >= 0)
        (void)close(fd);
    return is_locked;
}

char *dfs_path_join(const char *directory, const char *name)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s/%s", directory, name);
    return dfs_conf_text_take(&text);
}

static char *copy(const char *text, size_t count)
{
    char *bytes = dfs_alloc(count + 1);

    memcpy(bytes, text, count);
    bytes[count] = '\0';
    return bytes;
}

char *dfs_path_beside(const char *file, const char *path)
{
    const char *slash = strrchr(file, '/');
    struct dfs_conf_text text = {0};

    if (path[0] == '/' || slash == NULL)
        return copy(path, strlen(path));
    dfs_conf_text_add(&text, "%.*s/%s", (int)(slash - file), file, path);
    return dfs_conf_text_take(&text);
}

char *dfs_path_base(const char *path)
{
    size_t end = strlen(path);
    size_t begin;

    while (end > 0 && path[end - 1] == '/')
        end--;
    for (begin = end; begin > 0 && path[begin - 1] != '/';)
        begin--;
    return copy(path + begin, end - begin);
}

char *dfs_path_absolute(const char *path)
{
    char *here;
    char *joined;

    if (path[0] == '/')
        return copy(path, strlen(path));
    here = getcwd(NULL, 0);
    joined = dfs_path_join(here != NULL ? here : ".", path);
    free(here);
    return joined;
}
