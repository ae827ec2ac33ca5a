#include "apps/cli/snapshot/verify.h"

#include "apps/cli/snapshot/work.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <stdlib.h>

enum side { ORIGINAL, COPY };

struct name {
    const struct change *change;
    uint64_t inodes[2]; /* by side */
};

struct verify {
    struct diff diff;
    struct target *target;
    struct name *names; /* one for each change; all zeros for a directory, and if the copy lacks it */
    atomic_bool differs;
};

static enum dfs_status note_difference(struct verify *verify, const struct change *change, const char *how)
{
    char shown[CLI_SHOWN_BYTES];

    verify->differs = true;
    (void)fprintf(stderr, "dfs: mirror: %s: %s\n", cli_shown(change->parent != NULL ? change->path : "./", shown), how);
    return DFS_OK;
}

static enum dfs_status compare_range(struct verify *verify, const struct change *change, const struct tree_item *copy,
                                     struct dfs_w_span range, bool *ret_is_equal)
{
    struct target *target = verify->target;
    const size_t bytes = range.to - range.from;
    uint8_t *buffer = content_buffer(2 * bytes);
    enum dfs_status status = content_read(verify->diff.new->remote, &target->meter, change->path, &change->new,
                                          &(struct spans){&range, 1}, buffer);

    if (status == DFS_OK)
        status = target->ops->read(target, change->path, copy, range.from, buffer + bytes, bytes);
    *ret_is_equal = status != DFS_OK || memcmp(buffer, buffer + bytes, bytes) == 0;
    content_buffer_free(buffer, 2 * bytes);
    return status;
}

static enum dfs_status compare(struct verify *verify, const struct change *change, const struct tree_item *copy)
{
    const struct tree_item *item = &change->new;
    enum dfs_status status = DFS_OK;
    size_t names = 0;
    bool is_equal = copy->kind == item->kind && (item->kind != DFS_KIND_FILE || copy->size_bytes == item->size_bytes) &&
                    (item->kind != DFS_KIND_LINK || strcmp(copy->target, item->target) == 0);

    for (uint64_t at = 0; item->kind == DFS_KIND_FILE && status == DFS_OK && is_equal && at < item->size_bytes;
         at += DFS_BLOCK_BYTES_MAX)
        status = compare_range(verify, change, copy,
                               (struct dfs_w_span){at, dfs_min(at + DFS_BLOCK_BYTES_MAX, item->size_bytes)}, &is_equal);
    if (!is_equal)
        return note_difference(verify, change, "the copy differs");
    if (item->kind == DFS_KIND_FOLDER)
        status = verify->target->ops->count(verify->target, change->path, copy, &names);
    return names > change->children ? note_difference(verify, change, "the copy has extra names in it") : status;
}

static enum dfs_status verify_one(void *ctx, size_t index, const char **ret_path)
{
    struct verify *verify = ctx;
    const struct change *change = verify->diff.at[index];
    struct tree_item copy;
    enum dfs_status status = verify->target->ops->look(verify->target, change->path, &copy);

    *ret_path = change->path;
    if (status == DFS_NOT_FOUND)
        status = note_difference(verify, change, "the copy lacks it");
    else if (status == DFS_OK)
        status = compare(verify, change, &copy);
    if (copy.kind == change->new.kind && copy.kind != DFS_KIND_FOLDER)
        verify->names[index] = (struct name){change, {change->new.past.entry, copy.past.entry}};
    dfs_free(copy.target);
    return status;
}

static int by_inode(const void *left, const void *right, void *ctx)
{
    const struct name *a = left;
    const struct name *b = right;
    const enum side side = *(const enum side *)ctx;

    if (a->inodes[side] != b->inodes[side])
        return a->inodes[side] < b->inodes[side] ? -1 : 1;
    return strcmp(a->change->path, b->change->path);
}

/* Names that share an inode on one side must also share one on the other. */
static void compare_links(struct verify *verify, size_t count, enum side side, const char *how)
{
    const enum side other = side == ORIGINAL ? COPY : ORIGINAL;
    const struct name *first = verify->names;

    qsort_r(verify->names, count, sizeof *verify->names, by_inode, &side);
    for (const struct name *name = first; name < verify->names + count; name++) {
        if (name->inodes[side] != first->inodes[side])
            first = name;
        else if (name->inodes[other] != first->inodes[other])
            (void)note_difference(verify, name->change, how);
    }
}

static bool compare_all(struct verify *verify, bool is_shown)
{
    size_t count = 0;

    verify->names = dfs_alloc_zero_array(verify->diff.count, sizeof *verify->names);
    const bool is_good = work_run(&(struct work){.count = verify->diff.count,
                                                 .run = verify_one,
                                                 .ctx = verify,
                                                 .verb = "VERIFY",
                                                 .things = is_shown ? "verified" : NULL,
                                                 .transferred = &verify->target->meter.bytes});

    for (size_t i = 0; i < verify->diff.count; i++)
        if (verify->names[i].change != NULL)
            verify->names[count++] = verify->names[i];
    compare_links(verify, count, ORIGINAL, "the original is a hard link, but the copy is a separate file");
    compare_links(verify, count, COPY, "the copy is a hard link to an unrelated file");
    dfs_free(verify->names);
    return is_good;
}

int verify_run(const struct tree *tree, struct target *target, bool is_shown)
{
    static const struct tree empty;
    struct verify verify = {.diff = {.old = &empty, .new = tree, .is_shown = is_shown}, .target = target};
    const bool is_good = diff_run(&verify.diff) && compare_all(&verify, is_shown);

    diff_close(&verify.diff);
    return !is_good ? dfs_status_exit_code(DFS_IO) : verify.differs;
}
