/* LOOK, LIST, EXTENTS and READ in a local tree. */
#include "apps/cli/mounts.h"
#include "apps/cli/sync/local.h"
#include "apps/lib/lib.h"
#include "core/base/escape.h"
#include "core/base/hash.h"
#include "core/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define PAGE_ENTRIES 256

/* The sorted names of a directory, kept from its first page to its last. */
struct local_names {
    struct local_names *next;
    char *directory;
    char **at;
    size_t count, position;
};

static uint8_t kind_of(mode_t mode)
{
    static const mode_t types[] = {0, S_IFREG, S_IFDIR, S_IFLNK, S_IFIFO, S_IFSOCK};
    uint8_t kind = DFS_KIND_FILE;

    while (kind < DFS_KIND_DEVICE && types[kind] != (mode & S_IFMT))
        kind++;
    return kind;
}

static uint64_t time_of(struct statx_timestamp time)
{
    return dfs_local_time_ns(&(struct timespec){time.tv_sec, time.tv_nsec});
}

static bool is_mount_point(const struct place *place, const struct statx *is)
{
    struct stat parent;

    return S_ISDIR(is->stx_mode) && fstat(place->parent, &parent) == 0 &&
           parent.st_dev != makedev(is->stx_dev_major, is->stx_dev_minor);
}

/* NULL: there is no entry of the kind that `name` asks for; an empty name accepts any. */
static struct dfs_tree_entry *describe(const struct local *local, const struct place *place, const char *name)
{
    struct dfs_tree_entry entry = {
        .item = {dfs_text_of(name), .kind = dfs_tree_is_directory(name) ? DFS_KIND_FOLDER : DFS_KIND_FILE}};
    struct dfs_w_item *item = &entry.item;
    char target[DFS_TARGET_BYTES_MAX + 2] = "";
    struct dfs_xattrs_text xattrs;
    struct properties properties;
    struct statx is;

    if (statx(place->parent, place->name, AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &is) != 0 ||
        !attributes_read(place->full, strcmp(place->name, ".") == 0, &xattrs, &properties, &entry) ||
        (S_ISLNK(is.stx_mode) && readlinkat(place->parent, place->name, target, sizeof target - 1) < 0)) {
        entry.error = strerror(errno);
        return errno == ENOENT ? NULL : dfs_tree_entry_copy(&entry);
    }
    if (name[0] != '\0' && S_ISDIR(is.stx_mode) != dfs_tree_is_directory(name))
        return NULL;
    entry.error = dfs_path_escape(target, target) ? NULL : "link target too long: the limit is 1024 bytes";
    item->kind = kind_of(is.stx_mode);
    item->entry = is.stx_ino ^ dfs_hash64(is.stx_dev_major, &is.stx_dev_minor, sizeof is.stx_dev_minor);
    item->attributes = (struct dfs_w_attributes){is.stx_mode & 07777u, is.stx_uid, is.stx_gid, time_of(is.stx_mtime)};
    item->changed_ns = time_of(is.stx_ctime);
    item->target = dfs_text_of(target);
    item->size_bytes = item->kind == DFS_KIND_FILE ? is.stx_size : item->target.count;
    dfs_store_be64(item->file.bytes, item->entry);
    entry.details.origin = manifest_find(local, &is);
    entry.other_names = item->kind != DFS_KIND_FOLDER && is.stx_nlink > 0 ? is.stx_nlink - 1 : 0;
    entry.has_holes = item->kind == DFS_KIND_FILE && is.stx_blocks * 512 < is.stx_size;
    entry.is_mount_point = is_mount_point(place, &is);
    entry.is_own_mount =
        entry.is_mount_point &&
        mounts_are_own(place->parent, place->name, makedev(is.stx_dev_major, is.stx_dev_minor), local->cluster);
    properties_decode(&properties, &entry);
    return dfs_tree_entry_copy(&entry);
}

/* Listings --------------------------------------------------------------------------------------------------------- */

static void add_name(struct local *local, struct local_names *names, int parent, const struct dirent *found)
{
    struct stat is;
    const bool is_directory =
        found->d_type != DT_UNKNOWN
            ? found->d_type == DT_DIR
            : fstatat(parent, found->d_name, &is, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(is.st_mode);
    char name[DFS_TREE_PATH_BYTES];

    (void)snprintf(name, sizeof name, "%s", found->d_name);
    if (local->is_written && local->mirror < 0 && strncmp(name, LOCAL_TEMPORARY, strlen(LOCAL_TEMPORARY)) == 0) {
        if (temporary_is_abandoned(name))
            (void)unlinkat(parent, name, is_directory ? AT_REMOVEDIR : 0);
        return;
    }
    names_from_local(local, parent, name, is_directory);
    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || !dfs_path_escape(name, name))
        return;
    names->at = dfs_grow_array(names->at, names->count, sizeof *names->at);
    names->at[names->count++] = lib_copy_text(is_directory ? strcat(name, "/") : name);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static enum dfs_status read_names(struct local *local, const struct place *place, struct local_names *names)
{
    DIR *directory = fdopendir(fcntl(place->parent, F_DUPFD_CLOEXEC, 0));

    if (directory == NULL)
        return fault_errno(place->full);
    for (const struct dirent *found; errno = 0, (found = readdir(directory)) != NULL;)
        add_name(local, names, place->parent, found);
    const enum dfs_status status = errno == 0 ? DFS_OK : fault_errno(place->full);

    (void)closedir(directory);
    if (names->count > 0)
        qsort(names->at, names->count, sizeof *names->at, by_name);
    return status;
}

static void forget_names(struct local_names **link)
{
    struct local_names *names = *link;

    *link = names->next;
    while (names->count > 0)
        dfs_free(names->at[--names->count]);
    dfs_free(names->at);
    dfs_free(names->directory);
    dfs_free(names);
}

void local_forget(struct local *local)
{
    while (local->listings != NULL)
        forget_names(&local->listings);
    if (local->source_mirror >= 0)
        (void)close(local->source_mirror);
}

/* place->parent is the directory itself. */
static void list(struct local *local, struct place *place, const char *after, struct dfs_tree_entry **ret_entries,
                 struct dfs_tree_done *done)
{
    const size_t used = strlen(place->full);
    struct local_names **link = &local->listings;

    while (*link != NULL &&
           (strcmp((*link)->directory, place->full) != 0 || strcmp((*link)->at[(*link)->position - 1], after) > 0))
        if (strcmp((*link)->directory, place->full) == 0)
            forget_names(link); /* of an earlier pass */
        else
            link = &(*link)->next;
    if (*link == NULL) {
        (*link = dfs_alloc_zero(sizeof **link))->directory = lib_copy_text(place->full);
        done->status = read_names(local, place, *link);
    }
    for (struct local_names *names = *link; done->count < PAGE_ENTRIES && names->position < names->count;) {
        const char *name = names->at[names->position++];

        if (strcmp(name, after) <= 0)
            continue;
        (void)dfs_tree_path("", name, place->name);
        (void)dfs_path_unescape(place->name);
        names_to_local(local, place->parent, place->name, dfs_tree_is_directory(name));
        (void)snprintf(place->full + used, sizeof place->full - used, "/%s", place->name);
        ret_entries[done->count] = describe(local, place, name);
        done->count += ret_entries[done->count] != NULL;
    }
    done->more = (*link)->position < (*link)->count;
    if (!done->more)
        forget_names(link);
}

/* Content ---------------------------------------------------------------------------------------------------------- */

static enum dfs_status read_content(int fd, const struct dfs_tree_op *op, struct dfs_spans_list *spans)
{
    off_t from;
    off_t to = 0;

    errno = ENODATA;
    if (op->verb == DFS_TREE_READ)
        return pread(fd, op->bytes, op->count, (off_t)op->offset) == (ssize_t)op->count ? DFS_OK : fault_errno("read");
    while ((from = lseek(fd, to, SEEK_DATA)) >= 0 && (to = lseek(fd, from, SEEK_HOLE)) > from)
        dfs_spans_add(spans, (uint64_t)from, (uint64_t)to);
    return errno == ENXIO ? DFS_OK : fault_errno("lseek");
}

void local_read(struct local *local, struct dfs_sync *sync, uint64_t id, const struct dfs_tree_op *op)
{
    struct dfs_tree_entry *found[PAGE_ENTRIES];
    struct dfs_tree_entry entries[PAGE_ENTRIES];
    struct dfs_spans_list spans = {0};
    struct place place;
    struct dfs_tree_done done = {place_open(local, op->root, op->path, &place), fault_words(), .entries = entries};

    if (done.status == DFS_OK && op->verb == DFS_TREE_LOOK) {
        done.count = (found[0] = describe(local, &place, op->path)) != NULL;
        done.status = done.count > 0 ? DFS_OK : DFS_NOT_FOUND;
    } else if (done.status == DFS_OK) {
        enum dfs_status status;

        place_close(&place);
        place.parent = place_open_file(local, op->root, op->path, &status);
        done.status = status;
        if (done.status == DFS_OK && op->verb == DFS_TREE_LIST)
            list(local, &place, op->after, found, &done);
        else if (done.status == DFS_OK)
            done.status = read_content(place.parent, op, &spans);
    }
    done.spans = spans;
    place_close(&place);
    for (size_t i = 0; i < done.count; i++)
        entries[i] = *found[i];
    dfs_sync_answer_local(sync, id, &done);
    while (done.count > 0)
        dfs_free(found[--done.count]);
    dfs_free(spans.at);
}
