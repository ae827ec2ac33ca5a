#include "apps/cli/snapshot/local_target.h"

#include "apps/cli/snapshot/local_place.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGED_NAME_BYTES 80
#define COPY_BYTES_MAX (UINT64_C(1) << 30) /* of one system call */

static struct local_target *local_of(struct target *target)
{
    return dfs_container_of(target, struct local_target, target);
}

/* Links ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status link_between(int from_root, const char *existing, int root, const char *path)
{
    struct place from;
    struct place to = {.parent = -1};
    enum dfs_status status = place_open(from_root, existing, &from);

    if (status == DFS_OK)
        status = place_open(root, path, &to);
    if (status == DFS_OK && linkat(from.parent, from.name, to.parent, to.name, 0) != 0 &&
        (errno != EEXIST || unlinkat(to.parent, to.name, 0) != 0 ||
         linkat(from.parent, from.name, to.parent, to.name, 0) != 0))
        status = fault_errno("link");
    place_close(&from);
    place_close(&to);
    return status;
}

static enum dfs_status link_name(struct target *target, const char *existing, const char *path)
{
    return link_between(local_of(target)->root, existing, local_of(target)->root, path);
}

/* The base --------------------------------------------------------------------------------------------------------- */

static enum dfs_status describe(const struct place *place, struct tree_item *ret_item)
{
    char target[DFS_PATH_BYTES_MAX + 1] = "";
    struct stat found;

    if (fstatat(place->parent, place->name, &found, AT_SYMLINK_NOFOLLOW) != 0 ||
        (S_ISLNK(found.st_mode) && readlinkat(place->parent, place->name, target, sizeof target - 1) < 0))
        return fault_errno(place->name);
    ret_item->past.entry = found.st_ino;
    ret_item->size_bytes = (uint64_t)found.st_size;
    ret_item->kind = S_ISREG(found.st_mode)    ? DFS_KIND_FILE
                     : S_ISDIR(found.st_mode)  ? DFS_KIND_FOLDER
                     : S_ISLNK(found.st_mode)  ? DFS_KIND_LINK
                     : S_ISFIFO(found.st_mode) ? DFS_KIND_FIFO
                                               : DFS_KIND_SOCKET;
    if (ret_item->kind != DFS_KIND_LINK)
        return DFS_OK;
    ret_item->target = dfs_alloc_zero(DFS_PATH_BYTES_MAX + 1);
    return dfs_path_escape(target, ret_item->target) ? DFS_OK : fault_set(DFS_TOO_LARGE, "the link is too long");
}

static enum dfs_status look_base(struct target *target, const char *path, struct tree_item *ret_item)
{
    struct place place;
    enum dfs_status status = place_open(local_of(target)->base, path, &place);

    *ret_item = (struct tree_item){.kind = DFS_KIND_ANY};
    if (status == DFS_OK)
        status = describe(&place, ret_item);
    place_close(&place);
    return status;
}

/* Whether the base still has the file, which an operator may have removed as damaged. */
static bool has_base(struct local_target *to, const struct change *base)
{
    struct tree_item found = {.target = NULL};
    const bool has = base != NULL && to->base >= 0 && look_base(&to->target, base->path, &found) == DFS_OK &&
                     found.kind == base->old.kind &&
                     (found.kind != DFS_KIND_FILE || found.size_bytes == base->old.size_bytes);

    dfs_free(found.target);
    return has;
}

/* Returns a descriptor, or -1. */
static int open_base(const struct local_target *to, const char *path)
{
    struct place place;
    int fd = -1;

    if (place_open(to->base, path, &place) == DFS_OK) {
        fd = openat(place.parent, place.name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (fd < 0)
            (void)fault_errno(place.name);
    }
    place_close(&place);
    return fd;
}

static enum dfs_status count_base(struct target *target, const char *path, const struct tree_item *item,
                                  size_t *ret_count)
{
    const int fd = open_base(local_of(target), path);
    DIR *directory = fd >= 0 ? fdopendir(fd) : NULL;

    (void)item;
    if (directory == NULL) {
        const enum dfs_status status = fd >= 0 ? fault_errno("opendir") : DFS_IO;

        if (fd >= 0)
            (void)close(fd);
        return status;
    }
    *ret_count = 0;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        *ret_count += strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
    (void)closedir(directory);
    return DFS_OK;
}

static enum dfs_status read_base(struct target *target, const char *path, const struct tree_item *item, uint64_t offset,
                                 uint8_t *ret_bytes, size_t count)
{
    const int fd = open_base(local_of(target), path);
    enum dfs_status status = fd >= 0 ? DFS_OK : DFS_IO;

    (void)item;
    for (size_t done = 0; status == DFS_OK && done < count;) {
        const ssize_t got = pread(fd, ret_bytes + done, count - done, (off_t)(offset + done));

        if (got <= 0)
            status = got < 0 ? fault_errno("read") : fault_set(DFS_IO, "the file has shrunk");
        done += (size_t)got;
    }
    if (fd >= 0)
        (void)close(fd);
    return status;
}

/* Content ---------------------------------------------------------------------------------------------------------- */

/* A file in the staging directory. The symbolic link `mark` holds the offset up to which it is complete and synced. */
struct staged {
    struct local_target *to;
    const struct change *change;
    char name[STAGED_NAME_BYTES];
    char mark[STAGED_NAME_BYTES + 8];
    int fd;
    int base;
    struct spans kept;
    struct spans wanted;
};

static enum dfs_status copy_kept(const struct staged *file, struct dfs_w_span range)
{
    const struct spans kept = spans_common(&file->kept, &(struct spans){&range, 1});
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; status == DFS_OK && i < kept.count; i++) {
        off_t from = (off_t)kept.at[i].from;
        off_t to = from;

        while (status == DFS_OK && (uint64_t)to < kept.at[i].to) {
            const size_t most = dfs_min(kept.at[i].to - (uint64_t)to, COPY_BYTES_MAX);
            const ssize_t count = copy_file_range(file->base, &from, file->fd, &to, most, 0);

            if (count <= 0)
                status = count < 0 ? fault_errno("copy_file_range") : fault_set(DFS_IO, "the previous copy has shrunk");
            else if (remote_is_stopped())
                status = fault_set(DFS_ABORTED, "cancelled");
        }
    }
    dfs_free(kept.at);
    return status;
}

static enum dfs_status download(const struct staged *file, const struct spans *part)
{
    struct target *target = &file->to->target;
    const size_t bytes = spans_bytes(part);
    uint8_t *buffer = content_buffer(bytes);
    const uint8_t *next = buffer;
    enum dfs_status status =
        content_read(target->source->remote, &target->meter, file->change->path, &file->change->new, part, buffer);

    for (size_t i = 0; i < part->count; i++) {
        for (uint64_t at = part->at[i].from; status == DFS_OK && at < part->at[i].to;) {
            const ssize_t count = pwrite(file->fd, next, part->at[i].to - at, (off_t)at);

            if (count < 0)
                status = fault_errno("write");
            at += count > 0 ? (uint64_t)count : 0;
            next += count > 0 ? count : 0;
        }
    }
    content_buffer_free(buffer, bytes);
    return status;
}

static uint64_t read_mark(const struct staged *file)
{
    char text[24] = "";
    struct stat found;

    if (readlinkat(file->to->staging, file->mark, text, sizeof text - 1) < 0 ||
        fstatat(file->to->staging, file->name, &found, AT_SYMLINK_NOFOLLOW) != 0)
        return 0;
    return strtoull(text, NULL, 10);
}

static enum dfs_status write_mark(const struct staged *file, uint64_t offset)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)offset);
    if (fsync(file->fd) != 0)
        return fault_errno("fsync");
    (void)unlinkat(file->to->staging, file->mark, 0);
    return symlinkat(text, file->to->staging, file->mark) == 0 ? DFS_OK : fault_errno("symlink");
}

static enum dfs_status fill(struct staged *file, uint64_t at)
{
    const uint64_t size_bytes = file->change->new.size_bytes;
    const uint64_t last = file->wanted.count > 0 ? file->wanted.at[file->wanted.count - 1].to : 0;
    enum dfs_status status = ftruncate(file->fd, (off_t)size_bytes) == 0 ? DFS_OK : fault_errno("ftruncate");

    while (status == DFS_OK && at < size_bytes) {
        const struct spans part = spans_part(&file->wanted, at, CONTENT_PART_BYTES, SIZE_MAX);
        const uint64_t end = part.count > 0 ? part.at[part.count - 1].to : last;
        const struct dfs_w_span range = {at, end < last ? end : size_bytes};

        status = copy_kept(file, range);
        if (status == DFS_OK)
            status = download(file, &part);
        if (status == DFS_OK && range.to < size_bytes)
            status = write_mark(file, range.to);
        dfs_free(part.at);
        at = range.to;
    }
    return status;
}

static enum dfs_status plan(struct staged *file, const struct change *base)
{
    const struct remote *source = file->to->target.source->remote;
    const struct tree_item *new = &file->change->new;
    struct spans changed;
    struct spans data = {.at = NULL};

    file->base = base != NULL && base->old.kind == DFS_KIND_FILE ? open_base(file->to, base->path) : -1;
    enum dfs_status status = content_changed(source, new, file->base >= 0 ? &base->old : NULL, &changed);
    const struct spans same = spans_inverse(&changed, new->size_bytes);

    if (status == DFS_OK)
        status = content_data(source, new, &data);
    file->kept = spans_common(&data, &same);
    file->wanted = spans_common(&data, &changed);
    dfs_free(same.at);
    dfs_free(changed.at);
    dfs_free(data.at);
    return status;
}

static enum dfs_status stage_regular(struct staged *file, const struct change *base)
{
    const int staging = file->to->staging;
    const uint64_t offset = read_mark(file);
    enum dfs_status status = plan(file, base);

    if (offset == 0) {
        (void)unlinkat(staging, file->mark, 0);
        (void)unlinkat(staging, file->name, 0);
    }
    file->fd = openat(staging, file->name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (status == DFS_OK)
        status = file->fd >= 0 ? fill(file, offset) : fault_errno(file->name);
    if (status == DFS_OK) /* the file is about to lose its write permission */
        (void)unlinkat(staging, file->mark, 0);
    if (file->fd >= 0 && close(file->fd) != 0 && status == DFS_OK)
        status = fault_errno("close");
    if (file->base >= 0)
        (void)close(file->base);
    dfs_free(file->kept.at);
    dfs_free(file->wanted.at);
    return status;
}

static enum dfs_status stage_special(const struct staged *file)
{
    const struct tree_item *item = &file->change->new;
    const int staging = file->to->staging;
    char target[DFS_TARGET_BYTES_MAX + 1];

    (void)unlinkat(staging, file->name, 0);
    if (item->kind != DFS_KIND_LINK)
        return mknodat(staging, file->name, (item->kind == DFS_KIND_FIFO ? S_IFIFO : S_IFSOCK) | 0600, 0) == 0
                   ? DFS_OK
                   : fault_errno("mknod");
    (void)snprintf(target, sizeof target, "%s", item->target);
    return symlinkat(dfs_path_unescape(target), staging, file->name) == 0 ? DFS_OK : fault_errno("symlink");
}

/* Names ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status set_attributes(const struct target *target, const struct change *change, int parent,
                                      const char *name)
{
    struct dfs_xattrs_text xattrs;
    const enum dfs_status status = tree_xattrs(target->source, change->path, &change->new, &xattrs);

    return status == DFS_OK ? place_set_attributes(parent, name, &change->new, dfs_xattrs_view(&xattrs)) : status;
}

/* The base may be from a run without root, or may have been altered. Its copy of the file is corrected too. */
static enum dfs_status correct_linked(struct target *target, const struct change *change)
{
    struct place place;
    enum dfs_status status = place_open(local_of(target)->root, change->path, &place);

    if (status == DFS_OK && !place_has_attributes(place.parent, place.name, &change->new))
        status = set_attributes(target, change, place.parent, place.name);
    place_close(&place);
    return status;
}

static enum dfs_status build_file(struct target *target, const struct build *build)
{
    struct staged file = {.to = local_of(target), .change = build->change};
    const struct change *base = has_base(file.to, build->base) ? build->base : NULL;
    const struct tree_item *item = &build->change->new;
    char id[DFS_ID_TEXT_BYTES];
    struct place place;

    /* If that fails, as when the inode has too many links, the file is copied. */
    if (base != NULL && build->is_identical &&
        link_between(file.to->base, base->path, file.to->root, file.change->path) == DFS_OK)
        return correct_linked(target, file.change);
    dfs_id_print(&item->file, id);
    (void)snprintf(file.name, sizeof file.name, "%s-%llu", id, (unsigned long long)item->past.entry);
    (void)snprintf(file.mark, sizeof file.mark, "%s.done", file.name);
    enum dfs_status status = place_open(file.to->root, file.change->path, &place);

    if (status == DFS_OK)
        status = item->kind == DFS_KIND_FILE ? stage_regular(&file, base) : stage_special(&file);
    if (status == DFS_OK)
        status = set_attributes(target, file.change, file.to->staging, file.name);
    if (status == DFS_OK && renameat(file.to->staging, file.name, place.parent, place.name) != 0)
        status = fault_errno("rename");
    place_close(&place);
    return status;
}

static enum dfs_status make_directory(struct target *target, struct change *change)
{
    struct place place;
    enum dfs_status status = place_open(local_of(target)->root, change->path, &place);

    if (status == DFS_OK)
        status = place_make_directory(place.parent, place.name);
    place_close(&place);
    return status;
}

static enum dfs_status finish_directory(struct target *target, const struct change *change)
{
    struct place place;
    enum dfs_status status = place_open(local_of(target)->root, change->path, &place);

    if (status == DFS_OK)
        status = set_attributes(target, change, place.parent, place.name);
    place_close(&place);
    return status;
}

struct local_target local_target(void)
{
    static const struct target_ops ops = {.make_directory = make_directory,
                                          .build = build_file,
                                          .link = link_name,
                                          .finish_directory = finish_directory,
                                          .look = look_base,
                                          .count = count_base,
                                          .read = read_base};

    return (struct local_target){.target.ops = &ops, .root = -1, .base = -1, .staging = -1};
}
