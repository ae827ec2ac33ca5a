/* Finds the local name of a path. */
#include "apps/cli/sync/local.h"
#include "core/base/escape.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <libgen.h>
#include <unistd.h>

/* A root that is missing, or is one file, is a name in its parent. */
static enum dfs_status open_root(const struct local *local, const char *root, bool is_last, struct place *place)
{
    char copy[PATH_MAX];

    (void)snprintf(place->full, sizeof place->full, "%s", root);
    (void)snprintf(place->name, sizeof place->name, ".");
    place->parent = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC | (local->mirror >= 0 ? O_NOFOLLOW : 0));
    if (place->parent < 0 && is_last) {
        (void)snprintf(copy, sizeof copy, "%s", root);
        (void)snprintf(place->name, sizeof place->name, "%s", basename(copy));
        place->parent = open(dirname(copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
    }
    return place->parent >= 0 ? DFS_OK : fault_errno(root);
}

enum dfs_status place_open(struct local *local, const char *root, const char *path, struct place *ret_place)
{
    enum dfs_status status = open_root(local, root, path[0] == '\0', ret_place);
    char *name = ret_place->name;

    while (status == DFS_OK && path[0] != '\0') {
        const size_t bytes = strcspn(path, "/");
        const size_t used = strlen(ret_place->full);
        const int parent = ret_place->parent;

        (void)snprintf(name, DFS_PATH_BYTES_MAX + 1, "%.*s", (int)bytes, path);
        if (bytes == 0 || strcmp(dfs_path_unescape(name), "..") == 0 || strcmp(name, ".") == 0)
            return fault_set(DFS_BAD_REQUEST, "the server has sent an invalid name");
        names_to_local(local, parent, name, path[bytes] != '\0');
        (void)snprintf(ret_place->full + used, sizeof ret_place->full - used, "/%s", name);
        path += bytes + (path[bytes] == '/');
        if (path[0] == '\0')
            break;
        ret_place->parent = openat(parent, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        status = ret_place->parent >= 0 ? DFS_OK : fault_errno(ret_place->full);
        (void)close(parent);
    }
    return status;
}

void place_close(const struct place *place)
{
    if (place->parent >= 0)
        (void)close(place->parent);
}

int place_open_file(struct local *local, const char *root, const char *path, enum dfs_status *ret_status)
{
    struct place place;
    int fd = -1;

    *ret_status = place_open(local, root, path, &place);
    if (*ret_status == DFS_OK &&
        (fd = openat(place.parent, place.name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)) < 0)
        *ret_status = fault_errno(place.full);
    place_close(&place);
    return fd;
}

static int remove_entry(const FTSENT *entry)
{
    if (entry->fts_info != FTS_D)
        return remove(entry->fts_accpath) == 0 || errno == ENOENT ? 0 : -1;
    return (entry->fts_statp->st_mode & 0700) == 0700
               ? 0
               : fchmodat(AT_FDCWD, entry->fts_accpath, 0700, AT_SYMLINK_NOFOLLOW);
}

enum dfs_status place_remove(const char *directory, const char *name)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    FTS *walk = fts_open((char *const[]){path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    enum dfs_status status = DFS_OK;

    if (walk == NULL)
        return fault_errno(name);
    for (const FTSENT *entry; status == DFS_OK && (entry = fts_read(walk)) != NULL;)
        if (remove_entry(entry) != 0)
            status = fault_errno(entry->fts_path + strlen(directory) + 1);
    (void)fts_close(walk);
    return status;
}
