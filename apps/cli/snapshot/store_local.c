/* The names of the mirror's own files begin with a dot, which those of snapshots cannot. */
#include "apps/cli/fstab.h"
#include "apps/cli/snapshot/earlier.h"
#include "apps/cli/snapshot/store.h"
#include "apps/cli/sync/local.h"
#include "apps/common/os/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define STATE LOCAL_STATE
#define STATE_IN_CAPITALS ".STATE"
#define PARTIAL ".partial"
#define EXPIRED ".expired"
#define UNFINISHED ".new"

static enum dfs_status save(struct store *local, const json_t *state)
{
    char *text = json_dumps(state, JSON_COMPACT);

    (void)unlinkat(local->fd, STATE UNFINISHED, 0);
    const int fd = openat(local->fd, STATE UNFINISHED, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const bool is_good = fd >= 0 && text != NULL && dfs_file_write_all(fd, text, strlen(text)) == 0 && fsync(fd) == 0 &&
                         renameat(local->fd, STATE UNFINISHED, local->fd, STATE) == 0 && fsync(local->fd) == 0;
    const enum dfs_status status = is_good ? DFS_OK : fault_errno(STATE);

    if (fd >= 0)
        (void)close(fd);
    free(text);
    return status;
}

/* A new mirror must not begin in the empty mount point of its disk. */
static enum dfs_status check_mounted(const struct store *local)
{
    struct dfs_why why;
    const enum dfs_status status = fstab_check_mounted(local->path, &why);

    return status == DFS_OK ? DFS_OK : fault_set(status, "%s", why.text);
}

static enum dfs_status check_empty(const struct store *local)
{
    DIR *directory = opendir(local->path);
    bool is_empty = true;

    if (directory == NULL)
        return fault_errno(local->path);
    for (const struct dirent *entry; is_empty && (entry = readdir(directory)) != NULL;)
        is_empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                   strcmp(entry->d_name, "lost+found") == 0 || strcmp(entry->d_name, STATE UNFINISHED) == 0;
    (void)closedir(directory);
    return is_empty ? check_mounted(local) : fault_set(DFS_BAD_USAGE, STORE_FOREIGN_WORDS);
}

static enum dfs_status load(struct store *local, json_t **ret_state)
{
    struct stat found;

    *ret_state = NULL;
    (void)dfs_tree_path(local->path, PARTIAL, local->work);
    if (local->fd < 0)
        local->fd = open(local->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (local->fd < 0 && errno == ENOTDIR)
        return fault_set(DFS_BAD_USAGE, "the target is not a directory; name a new or empty one");
    if (local->fd < 0 || fstat(local->fd, &found) != 0)
        return errno == ENOENT ? check_mounted(local) : fault_errno(local->path);
    if (found.st_uid != geteuid())
        return fault_set(DFS_BAD_USAGE, "the target belongs to another user; run as that user, or change its owner");
    FILE *file = fopen(dfs_tree_path(local->path, STATE, local->state.path), "re");

    if (file == NULL)
        return errno == ENOENT ? check_empty(local) : fault_errno(STATE);
    *ret_state = json_loadf(file, 0, NULL);
    (void)fclose(file);
    return *ret_state != NULL ? DFS_OK : fault_set(DFS_BAD_USAGE, STORE_DAMAGED_WORDS);
}

/* On FAT, one file would overwrite another, and all would be readable. The state file must exist. */
static enum dfs_status check_file_system(const struct store *local)
{
    struct stat found;

    if (fstatat(local->fd, STATE_IN_CAPITALS, &found, AT_SYMLINK_NOFOLLOW) == 0)
        return fault_set(DFS_BAD_USAGE,
                         "the target's file system ignores the case of names; use ext4, XFS or the like");
    if (fstat(local->fd, &found) == 0 && (found.st_mode & 0777) != 0700)
        return fault_set(DFS_BAD_USAGE, "the target's file system ignores permissions; use ext4, XFS or the like");
    return DFS_OK;
}

static enum dfs_status lock(struct store *local, const json_t *state)
{
    json_auto_t *found = NULL;

    /* Without its parents, so that a disk that is not mounted is noticed. */
    if (local->fd < 0 && mkdir(local->path, 0700) != 0 && errno != EEXIST)
        return fault_errno(local->path);
    if (local->fd < 0 && (local->fd = open(local->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return fault_errno(local->path);
    if (flock(local->fd, LOCK_EX | LOCK_NB) != 0)
        return errno == EWOULDBLOCK ? fault_set(DFS_LOCKED, STORE_LOCKED_WORDS) : fault_errno(local->path);
    enum dfs_status status = load(local, &found);

    if (status == DFS_OK && fchmod(local->fd, 0700) != 0)
        status = fault_errno(local->path);
    if (status == DFS_OK && found == NULL)
        status = save(local, state);
    if (status == DFS_OK)
        status = check_file_system(local);
    if (status != DFS_OK)
        return status;
    earlier_remove_progress(local->fd);
    (void)mkdirat(local->fd, LOCAL_STAGING, 0700);
    (void)mkdirat(local->fd, LOCAL_MANIFEST, 0700);
    return place_remove(local->path, EXPIRED);
}

static enum dfs_status find(struct store *local, const char *name, struct dfs_sync_tree *ret_tree,
                            char room[DFS_TREE_PATH_BYTES])
{
    struct stat found;

    *ret_tree = (struct dfs_sync_tree){DFS_SITE_LOCAL, .path = dfs_tree_path(local->path, name, room)};
    return lstat(room, &found) == 0 ? DFS_OK : fault_errno(name);
}

static enum dfs_status publish(struct store *local, const char *name, uint64_t created_ms)
{
    const enum dfs_status status = place_remove(local->path, LOCAL_STAGING);

    (void)created_ms;
    if (status == DFS_OK && (mkdirat(local->fd, LOCAL_STAGING, 0700) != 0 || syncfs(local->fd) != 0 ||
                             renameat(local->fd, PARTIAL, local->fd, name) != 0 || fsync(local->fd) != 0))
        return fault_errno(name);
    return status;
}

/* It is renamed first, so that no copy is ever incomplete. */
static enum dfs_status remove_copy(struct store *local, const char *name)
{
    if (renameat(local->fd, name, local->fd, EXPIRED) != 0 || fsync(local->fd) != 0)
        return fault_errno(name);
    return place_remove(local->path, EXPIRED);
}

const struct store_ops store_local = {load, lock, save, find, publish, remove_copy};
