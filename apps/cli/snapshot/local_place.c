#include "apps/cli/snapshot/local_place.h"

#include "core/base/escape.h"
#include "core/base/hash.h"
#include "core/wire/acl.h"
#include "net_real/local_file.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#define PROC_PATH_BYTES (TREE_PATH_BYTES + 32)

/* What is kept of a name that is too long. It leaves room for a hash, and for PLACE_SHADOWED. */
#define SHORTENED_BYTES 200

/* A disk with more free blocks than this has room for any extended attribute. */
#define ROOM_BLOCKS_MIN 1024

/* Of NAME, NAME.dfs-file, NAME.dfs-file.dfs-file and so on, files take in order those that are no directories. */
static void avoid_directories(struct place *place)
{
    const size_t ending = strlen(PLACE_SHADOWED);
    size_t bytes = strlen(place->name);
    size_t before = 0;
    struct stat found;

    for (; bytes > ending && memcmp(place->name + bytes - ending, PLACE_SHADOWED, ending) == 0; bytes -= ending)
        before++;
    for (place->name[bytes] = '\0'; bytes + ending < sizeof place->name; bytes += ending) {
        if ((fstatat(place->parent, place->name, &found, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISDIR(found.st_mode)) &&
            before-- == 0)
            return;
        memcpy(place->name + bytes, PLACE_SHADOWED, ending + 1);
    }
}

/* S3 keys can be longer than a local name. One such key must not stop the copies of all other files. */
static void shorten(char *name)
{
    static atomic_bool was_said;
    const size_t bytes = strlen(name);
    size_t kept = SHORTENED_BYTES;

    if (bytes <= NAME_MAX)
        return;
    const unsigned long long hash = dfs_hash64(0, name, bytes);

    while (kept > 0 && ((unsigned char)name[kept] & 0xc0) == 0x80) /* within a UTF-8 character */
        kept--;
    (void)snprintf(name + kept, NAME_MAX - kept, ".dfs-long-%016llx", hash);
    if (!atomic_exchange(&was_said, true))
        (void)fprintf(stderr, "dfs: warning: names of more than %d bytes are shortened, such as \"%s\"\n", NAME_MAX,
                      dfs_quote_text(name).text);
}

enum dfs_status place_open(int root, const char *path, struct place *ret_place)
{
    char local[TREE_PATH_BYTES];
    char *name = local;

    (void)tree_path("", path, local);
    (void)dfs_path_unescape(local);
    ret_place->parent = fcntl(root, F_DUPFD_CLOEXEC, 0);
    for (char *slash; ret_place->parent >= 0; name = slash + 1) {
        slash = strchr(name, '/');
        if (slash != NULL)
            *slash = '\0';
        if (strcmp(name, "..") == 0)
            return fault_set(DFS_BAD_REQUEST, "the server has sent an invalid name");
        shorten(name);
        if (slash == NULL)
            break;
        const int next = openat(ret_place->parent, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        if (next < 0)
            return fault_errno(name);
        place_close(ret_place);
        ret_place->parent = next;
    }
    if (ret_place->parent < 0)
        return fault_errno("dup");
    (void)snprintf(ret_place->name, sizeof ret_place->name, "%s", name[0] != '\0' ? name : ".");
    if (!tree_is_directory(path))
        avoid_directories(ret_place);
    shorten(ret_place->name); /* it may have got an ending */
    return DFS_OK;
}

void place_close(struct place *place)
{
    if (place->parent >= 0)
        (void)close(place->parent);
    place->parent = -1;
}

/* For the system calls that take no directory descriptor. */
static char *proc_path(int parent, const char *name, char ret_path[PROC_PATH_BYTES])
{
    (void)snprintf(ret_path, PROC_PATH_BYTES, "/proc/self/fd/%d/%s", parent, name);
    return ret_path;
}

static void warn_once(atomic_bool *was_said, const char *what, const char *remedy)
{
    const char *reason = strerror(errno);

    if (!atomic_exchange(was_said, true))
        (void)fprintf(stderr, "dfs: warning: %s were not copied: %s; %s\n", what, reason, remedy);
}

/* ext4 also reports ENOSPC when a file's attributes exceed one block. */
static bool is_too_large(const char *path)
{
    const int error = errno;
    struct statvfs disk;
    const bool has_room = error == ENOSPC && statvfs(path, &disk) == 0 && disk.f_bavail > ROOM_BLOCKS_MIN;

    errno = error;
    return error == E2BIG || error == ERANGE || has_room;
}

/* Narrows *mode if an access ACL cannot be set. */
static enum dfs_status set_xattrs(const char *path, struct dfs_text all, unsigned classes, mode_t *mode)
{
    static atomic_bool was_said;
    static atomic_bool was_size_said;
    struct dfs_xattr xattr;

    while (dfs_xattrs_next(&all, &xattr)) {
        if ((dfs_xattr_class(xattr.name) & classes) == 0 ||
            lsetxattr(path, xattr.name, xattr.value, xattr.value_bytes, 0) == 0)
            continue;
        if (errno == ENOTSUP || errno == EPERM)
            warn_once(&was_said, "some extended attributes or ACLs",
                      "run as root, on a file system that supports them");
        else if (is_too_large(path))
            warn_once(&was_size_said, "some large extended attributes or ACLs",
                      "use a file system that allows more, such as XFS");
        else
            return fault_errno(xattr.name);
        if (strcmp(xattr.name, DFS_XATTR_ACCESS_ACL) == 0 && dfs_acl_is_valid(&xattr))
            *mode = dfs_acl_mode_without(&xattr, *mode);
    }
    return DFS_OK;
}

enum dfs_status place_set_attributes(int parent, const char *name, const struct tree_item *item, struct dfs_text xattrs)
{
    static atomic_bool was_said;
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, dfs_local_timespec(item->attributes.modified_ns)};
    mode_t mode = item->attributes.mode;
    char path[PROC_PATH_BYTES];

    /* DFS_NOBODY is -1, which changes nothing. */
    if (fchownat(parent, name, item->attributes.uid, item->attributes.gid, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno != EPERM && errno != EINVAL)
            return fault_errno("chown");
        warn_once(&was_said, "owners", "run as root to keep them");
        mode &= ~(mode_t)(S_ISUID | S_ISGID);
    }
    /* A file without an owner must not become set-ID for the user who runs the mirror. */
    if (item->kind == DFS_KIND_FILE && item->attributes.uid == DFS_NOBODY)
        mode &= ~(mode_t)S_ISUID;
    if (item->kind == DFS_KIND_FILE && item->attributes.gid == DFS_NOBODY)
        mode &= ~(mode_t)S_ISGID;
    /* Except for root, that takes write permission, which a file linked from the previous copy may lack. */
    if (xattrs.count > 0 && item->kind == DFS_KIND_FILE && geteuid() != 0 &&
        fchmodat(parent, name, S_IRUSR | S_IWUSR, AT_SYMLINK_NOFOLLOW) != 0)
        return fault_errno("chmod");
    enum dfs_status status = set_xattrs(proc_path(parent, name, path), xattrs, DFS_XATTRS_ALL & ~DFS_XATTRS_ACL, &mode);

    if (status == DFS_OK) /* last, because an ACL may take write permission away */
        status = set_xattrs(path, xattrs, DFS_XATTRS_ACL, &mode);
    if (status != DFS_OK)
        return status;
    if (item->kind != DFS_KIND_LINK && fchmodat(parent, name, mode, AT_SYMLINK_NOFOLLOW) != 0)
        return fault_errno("chmod");
    return utimensat(parent, name, times, AT_SYMLINK_NOFOLLOW) == 0 ? DFS_OK : fault_errno("utimensat");
}

bool place_has_attributes(int parent, const char *name, const struct tree_item *item)
{
    const struct dfs_w_attributes *wanted = &item->attributes;
    char path[PROC_PATH_BYTES];
    struct stat found;

    return fstatat(parent, name, &found, AT_SYMLINK_NOFOLLOW) == 0 &&
           (wanted->uid == DFS_NOBODY || found.st_uid == wanted->uid) &&
           (wanted->gid == DFS_NOBODY || found.st_gid == wanted->gid) &&
           (item->kind == DFS_KIND_LINK || (found.st_mode & 07777) == wanted->mode) &&
           (!item->has_xattrs || llistxattr(proc_path(parent, name, path), NULL, 0) > 0);
}

enum dfs_status place_make_directory(int parent, const char *name)
{
    char path[PROC_PATH_BYTES];
    struct stat found;

    if ((mkdirat(parent, name, 0700) != 0 && errno != EEXIST) ||
        fstatat(parent, name, &found, AT_SYMLINK_NOFOLLOW) != 0)
        return fault_errno(name);
    if (!S_ISDIR(found.st_mode))
        return fault_set(DFS_NOT_A_FOLDER, "%s is not a directory; remove it", name);
    (void)lremovexattr(proc_path(parent, name, path), DFS_XATTR_DEFAULT_ACL);
    (void)lremovexattr(path, DFS_XATTR_ACCESS_ACL);
    return fchmodat(parent, name, 0700, AT_SYMLINK_NOFOLLOW) == 0 ? DFS_OK : fault_errno(name);
}

static int remove_entry(const FTSENT *entry)
{
    if (entry->fts_info == FTS_D) /* the copy of a read-only directory */
        return (entry->fts_statp->st_mode & 0700) == 0700
                   ? 0
                   : fchmodat(AT_FDCWD, entry->fts_accpath, 0700, AT_SYMLINK_NOFOLLOW);
    return remove(entry->fts_accpath) == 0 || errno == ENOENT ? 0 : -1;
}

enum dfs_status place_remove(int parent, const char *name)
{
    char path[PROC_PATH_BYTES];
    char *const roots[] = {proc_path(parent, name, path), NULL};
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    enum dfs_status status = DFS_OK;

    if (walk == NULL)
        return fault_errno(name);
    for (const FTSENT *entry; status == DFS_OK && (entry = fts_read(walk)) != NULL;)
        if (remove_entry(entry) != 0)
            status = fault_errno(entry->fts_path + strlen(path) - strlen(name));
    (void)fts_close(walk);
    return status;
}
