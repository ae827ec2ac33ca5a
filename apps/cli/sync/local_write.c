/* Changes of a local tree. A new entry gets its attributes under a temporary name, and is then renamed. */
#include "apps/cli/sync/local.h"
#include "apps/common/os/file.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>

#define NAME_BYTES 96
#define COPY_BYTES_MAX (UINT64_C(64) << 20) /* of one system call */

/* In a mirror, the symbolic link `mark` holds the offset up to which a file is complete and synced. */
struct stage {
    struct place place;
    int parent; /* of the two names; borrowed */
    char name[NAME_BYTES];
    char mark[NAME_BYTES + 8];
    int fd;
    bool is_marked;
};

int local_stage_descriptor(uint64_t stage)
{
    return ((const struct stage *)(uintptr_t)stage)->fd;
}

static enum dfs_status open_stage(struct local *local, const struct dfs_tree_op *op, struct stage *stage)
{
    char text[PATH_MAX];

    if (op->verb == DFS_TREE_MAKE && op->path[0] == '\0' && snprintf(text, sizeof text, "%s", op->root) > 0)
        (void)!dfs_directory_make(dirname(text), 0777, NULL);
    const enum dfs_status status = place_open(local, op->root, op->path, &stage->place);

    stage->fd = -1;
    stage->is_marked = false;
    stage->parent = local->mirror >= 0 ? local->mirror : stage->place.parent;
    temporary_name(local->mirror >= 0 ? LOCAL_STAGING "/" : "", stage->name, NAME_BYTES);
    if (local->mirror >= 0 && op->verb == DFS_TREE_STAGE) {
        dfs_id_print(&op->entry->item.file, text);
        (void)snprintf(stage->name, NAME_BYTES, LOCAL_STAGING "/%.36s-%llu", text,
                       (unsigned long long)op->entry->item.entry);
    }
    (void)snprintf(stage->mark, sizeof stage->mark, "%s.done", stage->name);
    return status;
}

/* Regular files ---------------------------------------------------------------------------------------------------- */

static enum dfs_status copy_spans(struct local *local, const struct dfs_tree_op *op, int fd)
{
    enum dfs_status status;
    const int from = place_open_file(local, op->from_root, op->from, &status);

    for (size_t i = 0; i < op->spans.count; i++)
        for (off_t in = (off_t)op->spans.at[i].from, out = in; status == DFS_OK && (uint64_t)in < op->spans.at[i].to;) {
            errno = ENODATA;
            if (copy_file_range(from, &in, fd, &out, dfs_min(op->spans.at[i].to - (uint64_t)in, COPY_BYTES_MAX), 0) <=
                0)
                status = fault_errno("copy_file_range");
            remote_poll(local->remote, 0);
            if (remote_is_stopped(local->remote))
                status = fault_set(DFS_ABORTED, "cancelled");
        }
    if (from >= 0)
        (void)close(from);
    return status;
}

static enum dfs_status begin_file(struct local *local, const struct dfs_tree_op *op, struct stage *stage,
                                  uint64_t *ret_offset)
{
    char text[24] = "";

    if (local->mirror >= 0 && readlinkat(stage->parent, stage->mark, text, sizeof text - 1) > 0)
        stage->fd = openat(stage->parent, stage->name, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    stage->is_marked = stage->fd >= 0;
    *ret_offset = stage->is_marked ? strtoull(text, NULL, 10) : 0;
    if (local->mirror >= 0 && !stage->is_marked) {
        (void)unlinkat(stage->parent, stage->mark, 0);
        (void)unlinkat(stage->parent, stage->name, 0);
    }
    if (!stage->is_marked)
        stage->fd = openat(stage->parent, stage->name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (stage->fd < 0 || (op->entry->has_holes && ftruncate(stage->fd, (off_t)op->entry->item.size_bytes) != 0))
        return fault_errno(stage->place.full);
    return op->spans.count > 0 ? copy_spans(local, op, stage->fd) : DFS_OK;
}

static enum dfs_status mark(struct stage *stage, uint64_t offset)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)offset);
    stage->is_marked = fsync(stage->fd) == 0 && (!stage->is_marked || unlinkat(stage->parent, stage->mark, 0) == 0) &&
                       symlinkat(text, stage->parent, stage->mark) == 0;
    return stage->is_marked ? DFS_OK : fault_errno(stage->name);
}

/* Names ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status set_attributes(struct local *local, const struct dfs_tree_op *op, int parent, const char *name,
                                      int *fd)
{
    if (*fd < 0 && op->entry->item.kind <= DFS_KIND_FOLDER)
        *fd = openat(parent, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (*fd < 0)
        *fd = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    return *fd >= 0 ? attributes_write(local, *fd, op) : fault_errno(name);
}

static enum dfs_status check_place(const struct place *place, bool is_directory)
{
    struct stat found;

    if (fstatat(place->parent, place->name, &found, AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT ? DFS_OK : fault_errno(place->full);
    if (!is_directory && !S_ISDIR(found.st_mode) && !S_ISBLK(found.st_mode) && !S_ISCHR(found.st_mode))
        return DFS_OK;
    return fault_set(DFS_EXISTS, "%.300s: expected a %s, but found a %s", place->full,
                     is_directory ? "directory" : "file",
                     S_ISDIR(found.st_mode)   ? "directory"
                     : S_ISLNK(found.st_mode) ? "link"
                     : S_ISREG(found.st_mode) ? "file"
                                              : "special file");
}

static enum dfs_status publish(struct local *local, const struct dfs_tree_op *op, struct stage *stage)
{
    enum dfs_status status = check_place(&stage->place, op->entry != NULL && op->entry->item.kind == DFS_KIND_FOLDER);

    if (stage->is_marked) /* the file is about to lose its write permission */
        stage->is_marked = unlinkat(stage->parent, stage->mark, 0) != 0;
    if (status == DFS_OK && op->entry != NULL)
        status = set_attributes(local, op, stage->parent, stage->name, &stage->fd);
    if (stage->fd >= 0 && close(stage->fd) != 0 && status == DFS_OK)
        status = fault_errno(stage->place.full);
    stage->fd = -1;
    if (status == DFS_OK && renameat(stage->parent, stage->name, stage->place.parent, stage->place.name) != 0)
        status = fault_errno(stage->place.full);
    return status;
}

static enum dfs_status create(const struct dfs_w_item *item, const struct stage *stage)
{
    char target[DFS_TARGET_BYTES_MAX + 1];

    (void)snprintf(target, sizeof target, "%s", item->target.at);
    const int rc =
        item->kind == DFS_KIND_FOLDER ? mkdirat(stage->parent, stage->name, 0700)
        : item->kind == DFS_KIND_LINK
            ? symlinkat(dfs_path_unescape(target), stage->parent, stage->name)
            : mknodat(stage->parent, stage->name, (item->kind == DFS_KIND_FIFO ? S_IFIFO : S_IFSOCK) | 0600, 0);

    return rc == 0 ? DFS_OK : fault_errno(stage->place.full);
}

static enum dfs_status link_from(struct local *local, const struct dfs_tree_op *op, const struct stage *stage)
{
    struct place from;
    struct stat found;
    enum dfs_status status = place_open(local, op->from_root, op->from, &from);

    if (status == DFS_OK && op->count > 1 && fstatat(from.parent, from.name, &found, AT_SYMLINK_NOFOLLOW) == 0 &&
        found.st_nlink + op->count > (unsigned long)fpathconf(stage->parent, _PC_LINK_MAX))
        status = fault_set(DFS_TOO_MANY_LINKS, "too many links");
    if (status == DFS_OK && linkat(from.parent, from.name, stage->parent, stage->name, 0) != 0)
        status = errno == EMLINK || errno == EXDEV || errno == ENOTSUP
                     ? fault_set(DFS_TOO_MANY_LINKS, "link: %s", strerror(errno))
                     : fault_errno(stage->place.full);
    place_close(&from);
    return status;
}

/* The copy of a read-only directory gets its mode again when it is finished. */
static enum dfs_status remove_name(const struct place *place, int flags)
{
    const bool is_removed = unlinkat(place->parent, place->name, flags) == 0 ||
                            (errno == EACCES && fchmodat(place->parent, ".", 0700, 0) == 0 &&
                             unlinkat(place->parent, place->name, flags) == 0);

    return is_removed ? DFS_OK : fault_errno(place->full);
}

static enum dfs_status change(struct local *local, const struct dfs_tree_op *op, struct stage *stage,
                              uint64_t *ret_offset)
{
    enum dfs_status status = op->stage == 0 ? open_stage(local, op, stage) : DFS_OK;

    if (status != DFS_OK || op->verb == DFS_TREE_DROP)
        return status;
    if (op->verb == DFS_TREE_STAGE)
        return begin_file(local, op, stage, ret_offset);
    if (op->verb == DFS_TREE_MARK)
        return mark(stage, op->offset);
    if (op->verb == DFS_TREE_SET)
        return set_attributes(local, op, stage->place.parent, stage->place.name, &stage->fd);
    if (op->verb == DFS_TREE_REMOVE)
        return remove_name(&stage->place, dfs_tree_is_directory(op->path) ? AT_REMOVEDIR : 0);
    if (op->stage == 0)
        status = op->verb == DFS_TREE_LINK ? link_from(local, op, stage) : create(&op->entry->item, stage);
    return status == DFS_OK ? publish(local, op, stage) : status;
}

void local_write(struct local *local, struct dfs_sync *sync, uint64_t id, const struct dfs_tree_op *op)
{
    struct stage *stage = op->stage != 0 ? (struct stage *)(uintptr_t)op->stage : dfs_alloc(sizeof *stage);
    struct dfs_tree_done done = {.words = fault_words(), .stage = (uintptr_t)stage};

    done.status = change(local, op, stage, &done.offset);
    dfs_sync_answer_local(sync, id, &done);
    if (op->verb == DFS_TREE_MARK || (op->verb == DFS_TREE_STAGE && done.status == DFS_OK))
        return;
    /* A rename between two names of one file leaves both. */
    if ((done.status != DFS_OK || op->verb == DFS_TREE_DROP || op->verb == DFS_TREE_LINK) && !stage->is_marked &&
        unlinkat(stage->parent, stage->name, 0) != 0 && errno == EISDIR)
        (void)unlinkat(stage->parent, stage->name, AT_REMOVEDIR);
    if (stage->fd >= 0)
        (void)close(stage->fd);
    place_close(&stage->place);
    dfs_free(stage);
}
