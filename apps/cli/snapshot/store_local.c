/* The names of the mirror's own files begin with a dot, which those of snapshots cannot. */
#include "apps/cli/snapshot/local_place.h"
#include "apps/cli/snapshot/local_target.h"
#include "apps/cli/snapshot/store.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define STATE ".state"
#define STATE_IN_CAPITALS ".STATE"
#define CURSOR ".cursor"
#define PARTIAL ".partial"
#define STAGING ".staging"
#define EXPIRED ".expired"
#define UNFINISHED ".new"

struct local_store {
    struct store store;
    struct local_target to;
    const char *path;
    int fd;
    json_t *cursor; /* as it was saved last */
};

static struct local_store *local_of(struct store *store)
{
    return dfs_container_of(store, struct local_store, store);
}

static void close_fd(int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
}

static enum dfs_status open_directory(const struct local_store *local, const char *name, int *fd)
{
    close_fd(fd);
    *fd = openat(local->fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return *fd >= 0 ? DFS_OK : fault_errno(name);
}

/* State ------------------------------------------------------------------------------------------------------------ */

/* *ret_value NULL: it is no JSON. */
static enum dfs_status read_json(const struct local_store *local, const char *name, json_t **ret_value)
{
    const int fd = openat(local->fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    FILE *file = fd >= 0 ? fdopen(fd, "r") : NULL;

    *ret_value = NULL;
    if (file == NULL)
        return fault_errno(name);
    *ret_value = json_loadf(file, 0, NULL);
    (void)fclose(file);
    return DFS_OK;
}

static enum dfs_status write_json(const struct local_store *local, const char *name, const json_t *value)
{
    char temporary[32];
    char *text = json_dumps(value, JSON_COMPACT);

    (void)snprintf(temporary, sizeof temporary, "%s" UNFINISHED, name);
    (void)unlinkat(local->fd, temporary, 0);
    int fd = openat(local->fd, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const bool is_good = fd >= 0 && text != NULL && dfs_file_write_all(fd, text, strlen(text)) == 0 && fsync(fd) == 0 &&
                         renameat(local->fd, temporary, local->fd, name) == 0 && fsync(local->fd) == 0;
    const enum dfs_status status = is_good ? DFS_OK : fault_errno(name);

    close_fd(&fd);
    free(text);
    return status;
}

static enum dfs_status check_empty(const struct local_store *local)
{
    DIR *directory = opendir(local->path);
    bool is_empty = true;

    if (directory == NULL)
        return fault_errno(local->path);
    for (const struct dirent *entry; is_empty && (entry = readdir(directory)) != NULL;)
        is_empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                   strcmp(entry->d_name, "lost+found") == 0 || strcmp(entry->d_name, STATE UNFINISHED) == 0;
    (void)closedir(directory);
    return is_empty ? DFS_OK : fault_set(DFS_BAD_USAGE, STORE_FOREIGN_WORDS);
}

static enum dfs_status load(struct store *store, json_t **ret_state)
{
    struct local_store *local = local_of(store);
    struct stat found;

    *ret_state = NULL;
    if (local->fd < 0)
        local->fd = open(local->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (local->fd < 0 && errno == ENOTDIR)
        return fault_set(DFS_BAD_USAGE, "the target is not a directory; name a new or empty one");
    if (local->fd < 0 || fstat(local->fd, &found) != 0)
        return errno == ENOENT ? DFS_OK : fault_errno(local->path);
    if (found.st_uid != geteuid())
        return fault_set(DFS_BAD_USAGE, "the target belongs to another user; run as that user, or change its owner");
    const enum dfs_status status = read_json(local, STATE, ret_state);

    if (status == DFS_OK && *ret_state == NULL)
        return fault_set(DFS_BAD_USAGE, STORE_DAMAGED_WORDS);
    return status == DFS_NOT_FOUND ? check_empty(local) : status;
}

static enum dfs_status save_state(struct store *store, const json_t *state)
{
    return write_json(local_of(store), STATE, state);
}

/* On FAT, one file would overwrite another, and all would be readable. The state file must exist. */
static enum dfs_status check_file_system(const struct local_store *local)
{
    struct stat found;

    if (fstatat(local->fd, STATE_IN_CAPITALS, &found, AT_SYMLINK_NOFOLLOW) == 0)
        return fault_set(DFS_BAD_USAGE,
                         "the target's file system ignores the case of names; use ext4, XFS or the like");
    if (fstat(local->fd, &found) == 0 && (found.st_mode & 0777) != 0700)
        return fault_set(DFS_BAD_USAGE, "the target's file system ignores permissions; use ext4, XFS or the like");
    return DFS_OK;
}

static enum dfs_status lock(struct store *store, const json_t *state, json_t **ret_cursor)
{
    struct local_store *local = local_of(store);
    json_t *found;

    /* Without its parents, so that a disk that is not mounted is noticed. */
    if (local->fd < 0 && mkdir(local->path, 0700) != 0 && errno != EEXIST)
        return fault_errno(local->path);
    if (local->fd < 0 && (local->fd = open(local->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return fault_errno(local->path);
    if (flock(local->fd, LOCK_EX | LOCK_NB) != 0)
        return errno == EWOULDBLOCK ? fault_set(DFS_LOCKED, STORE_LOCKED_WORDS) : fault_errno(local->path);
    enum dfs_status status = load(store, &found);

    if (status == DFS_OK && fchmod(local->fd, 0700) != 0)
        status = fault_errno(local->path);
    if (status == DFS_OK && found == NULL)
        status = save_state(store, state);
    if (status == DFS_OK)
        status = check_file_system(local);
    json_decref(found);
    if (status != DFS_OK)
        return status;
    (void)read_json(local, CURSOR, ret_cursor);
    return place_remove(local->fd, EXPIRED);
}

static enum dfs_status save_cursor(struct store *store, json_t *cursor, bool unlocks)
{
    struct local_store *local = local_of(store);

    (void)unlocks; /* closing does */
    if (json_equal(cursor, local->cursor))
        return DFS_OK;
    if (json_array_size(json_object_get(cursor, "done")) > 0 && syncfs(local->fd) != 0)
        return fault_errno("syncfs");
    const enum dfs_status status = write_json(local, CURSOR, cursor);

    json_decref(local->cursor);
    local->cursor = status == DFS_OK ? json_incref(cursor) : NULL;
    return status;
}

/* Copies ----------------------------------------------------------------------------------------------------------- */

static enum dfs_status find(struct store *store, const char *name)
{
    struct stat found;

    name = name != NULL ? name : PARTIAL;
    return fstatat(local_of(store)->fd, name, &found, AT_SYMLINK_NOFOLLOW) == 0 ? DFS_OK : fault_errno(name);
}

static enum dfs_status use_base(struct store *store, const char *name)
{
    struct local_store *local = local_of(store);

    close_fd(&local->to.base);
    return name != NULL ? open_directory(local, name, &local->to.base) : DFS_OK;
}

static enum dfs_status make_and_open(const struct local_store *local, const char *name, int *fd)
{
    const enum dfs_status status = place_make_directory(local->fd, name);

    return status == DFS_OK ? open_directory(local, name, fd) : status;
}

static enum dfs_status begin(struct store *store, bool resumes)
{
    struct local_store *local = local_of(store);
    enum dfs_status status = resumes ? DFS_OK : place_remove(local->fd, PARTIAL);

    if (status == DFS_OK)
        status = make_and_open(local, PARTIAL, &local->to.root);
    return status == DFS_OK ? make_and_open(local, STAGING, &local->to.staging) : status;
}

static enum dfs_status publish(struct store *store, const char *name)
{
    const struct local_store *local = local_of(store);
    const enum dfs_status status = place_remove(local->fd, STAGING);

    if (status != DFS_OK)
        return status;
    if (syncfs(local->fd) != 0 || renameat(local->fd, PARTIAL, local->fd, name) != 0 || fsync(local->fd) != 0)
        return fault_errno(name);
    return DFS_OK;
}

/* It is renamed first, so that no copy is ever incomplete. */
static enum dfs_status remove_copy(struct store *store, const char *name)
{
    const struct local_store *local = local_of(store);

    if (renameat(local->fd, name, local->fd, EXPIRED) != 0 || fsync(local->fd) != 0)
        return fault_errno(name);
    return place_remove(local->fd, EXPIRED);
}

static void close_store(struct store *take_store)
{
    struct local_store *local = local_of(take_store);

    close_fd(&local->to.root);
    close_fd(&local->to.base);
    close_fd(&local->to.staging);
    close_fd(&local->fd);
    json_decref(local->cursor);
    dfs_free(local);
}

struct store *store_local(const char *path)
{
    static const struct store_ops ops = {load,     lock,  save_state, save_cursor, find,
                                         use_base, begin, publish,    remove_copy, close_store};
    struct local_store *local = dfs_alloc(sizeof *local);

    *local = (struct local_store){.store = {&ops, &local->to.target}, .to = local_target(), .path = path, .fd = -1};
    return &local->store;
}
