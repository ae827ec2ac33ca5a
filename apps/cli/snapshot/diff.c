#include "apps/cli/snapshot/diff.h"

#include "apps/cli/snapshot/content.h"
#include "apps/cli/snapshot/work.h"
#include "apps/lib/lib.h"
#include "core/base/mem.h"

#include <stdlib.h>

/* One level of the trees. */
struct level {
    struct diff *diff;
    struct change **at;
    size_t count;
    pthread_mutex_t mutex; /* for adding to the diff */
};

/* Listing ---------------------------------------------------------------------------------------------------------- */

/* Every change first saves the rows of all directories above it, so `until` covers the whole subtree. */
static bool is_known(const struct tree_item *old, const struct tree_item *new)
{
    const uint64_t old_tick = old->past.tick != 0 ? old->past.tick : UINT64_MAX - 1;
    const uint64_t new_tick = new->past.tick != 0 ? new->past.tick : UINT64_MAX - 1;

    return old->kind != DFS_KIND_ANY && old->kind == new->kind && old->past.entry == new->past.entry &&
           (old_tick <= new_tick ? old->past.until > new_tick : new->past.until > old_tick);
}

static bool is_above(const char *only, const char *path)
{
    return only != NULL && tree_is_directory(path) && strncmp(only, path, strlen(path)) == 0;
}

static bool is_wanted(const char *only, const char *path)
{
    return only == NULL || is_above(only, path) || tree_contains(only, path);
}

static void append(struct change ***at, size_t *count, struct change *change)
{
    *at = dfs_grow_array(*at, *count, sizeof(struct change *));
    (*at)[(*count)++] = change;
}

static struct tree_item take_item(struct tree_entry *entry)
{
    const struct tree_item item = entry != NULL ? entry->item : (struct tree_item){.kind = DFS_KIND_ANY};

    if (entry != NULL)
        entry->item.target = NULL;
    return item;
}

/* One of `old` and `new` may be NULL. */
static void add(struct diff *diff, struct change *parent, const char *path, struct tree_entry *old,
                struct tree_entry *new)
{
    const bool has_both = new != NULL &&old != NULL;
    const bool is_same = parent->is_known || (has_both && is_known(&old->item, &new->item));

    if ((is_same && !diff->lists_all) || !is_wanted(diff->only, path))
        return;
    struct change *change = dfs_alloc(sizeof *change);

    *change =
        (struct change){.path = lib_copy_text(path), .parent = parent, .depth = parent->depth + 1, .is_known = is_same};
    parent->children++;
    change->new = take_item(new);
    change->old = parent->is_known ? change->new : take_item(old);
    if (parent->is_known)
        change->old.target = NULL;
    append(&diff->at, &diff->count, change);
}

static void merge(struct diff *diff, struct change *parent, struct tree_listing *old, struct tree_listing *new)
{
    size_t i = 0;

    for (size_t k = 0; k < new->count; k++) {
        for (; i < old->count && strcmp(old->at[i].path, new->at[k].path) < 0; i++)
            add(diff, parent, old->at[i].path, &old->at[i], NULL);
        const bool has_old = i < old->count && strcmp(old->at[i].path, new->at[k].path) == 0;

        add(diff, parent, new->at[k].path, has_old ? &old->at[i++] : NULL, &new->at[k]);
    }
    for (; i < old->count; i++)
        add(diff, parent, old->at[i].path, &old->at[i], NULL);
}

static enum dfs_status descend(struct level *level, struct change *change)
{
    struct diff *diff = level->diff;
    struct tree_listing old = {.at = NULL};
    struct tree_listing new;
    enum dfs_status status = tree_list(diff->new, change->path, &change->new, &new);

    if (status == DFS_OK && !change->is_known)
        status = tree_list(diff->old, change->path, &change->old, &old);
    if (status == DFS_OK) {
        (void)pthread_mutex_lock(&level->mutex);
        merge(diff, change, &old, &new);
        (void)pthread_mutex_unlock(&level->mutex);
    }
    tree_listing_close(&old);
    tree_listing_close(&new);
    return status;
}

/* Comparing -------------------------------------------------------------------------------------------------------- */

static bool evidently_differs(const struct diff *diff, const struct change *change)
{
    const struct tree_item *old = &change->old;
    const struct tree_item *new = &change->new;

    if (old->kind != new->kind || old->attributes.mode != new->attributes.mode ||
        old->attributes.uid != new->attributes.uid || old->attributes.gid != new->attributes.gid ||
        old->has_xattrs != new->has_xattrs)
        return true;
    if (new->kind == DFS_KIND_FOLDER)
        return false;
    return old->attributes.modified_ns != new->attributes.modified_ns || old->size_bytes != new->size_bytes ||
           (new->kind == DFS_KIND_LINK &&strcmp(old->target, new->target) != 0) ||
           (old->past.entry != new->past.entry && (!diff->by_content || old->other_names + new->other_names > 0));
}

static enum dfs_status compare_xattrs(const struct diff *diff, struct change *change)
{
    struct dfs_xattrs_text old;
    struct dfs_xattrs_text new;
    enum dfs_status status = tree_xattrs(diff->old, change->path, &change->old, &old);

    if (status == DFS_OK)
        status = tree_xattrs(diff->new, change->path, &change->new, &new);
    change->differs = status != DFS_OK || !dfs_text_equal(dfs_xattrs_view(&old), dfs_xattrs_view(&new));
    return status;
}

static enum dfs_status compare_properties(const struct diff *diff, struct change *change)
{
    struct lib_kept_properties old;
    struct lib_kept_properties new;
    enum dfs_status status = tree_properties(diff->old, change->path, &change->old, &old);

    if (status == DFS_OK)
        status = tree_properties(diff->new, change->path, &change->new, &new);
    change->differs = status != DFS_OK || old.count != new.count;
    for (uint32_t i = 0; !change->differs && i < new.count; i++)
        change->differs =
            !dfs_text_equal(old.at[i].name, new.at[i].name) || !dfs_text_equal(old.at[i].value, new.at[i].value);
    return status;
}

static enum dfs_status compare(const struct diff *diff, struct change *change)
{
    struct spans changed = {.at = NULL};
    enum dfs_status status = DFS_OK;

    change->differs = evidently_differs(diff, change);
    if (!change->differs && change->new.kind == DFS_KIND_FILE) {
        status = content_changed(diff->new->remote, &change->new, &change->old, &changed);
        change->differs = changed.count > 0;
        dfs_free(changed.at);
    }
    if (status == DFS_OK && !change->differs)
        status = compare_xattrs(diff, change);
    return status == DFS_OK && !change->differs ? compare_properties(diff, change) : status;
}

/* The directories above `only` are of no concern, unless they are missing. */
static bool is_passed(const struct diff *diff, const struct change *change)
{
    return is_above(diff->only, change->path) && change->old.kind == change->new.kind;
}

static enum dfs_status examine(void *ctx, size_t index, const char **ret_path)
{
    struct level *level = ctx;
    struct change *change = level->at[index];
    const enum dfs_status status =
        change->is_known || is_passed(level->diff, change) ? DFS_OK : compare(level->diff, change);

    *ret_path = change->path;
    return status == DFS_OK && tree_is_directory(change->path) ? descend(level, change) : status;
}

/* The whole -------------------------------------------------------------------------------------------------------- */

static void mark_touched(const struct diff *diff)
{
    for (size_t i = 0; i < diff->count; i++) {
        struct change *change = diff->at[i];

        if (change->differs && change->parent != NULL && !is_passed(diff, change->parent))
            change->parent->is_touched = true;
        if (change->new.kind == DFS_KIND_FOLDER && !is_passed(diff, change) &&
            (change->old.attributes.modified_ns != change->new.attributes.modified_ns ||
             change->old.is_implied != change->new.is_implied))
            change->is_touched = true;
    }
}

static int by_path(const void *a, const void *b)
{
    return strcmp((*(struct change *const *)a)->path, (*(struct change *const *)b)->path);
}

bool diff_run(struct diff *diff)
{
    struct change *root = dfs_alloc(sizeof *root);
    bool is_good = true;

    *root = (struct change){.path = dfs_alloc_zero(1), .old = diff->old->root, .new = diff->new->root};
    root->is_known = is_known(&root->old, &root->new);
    append(&diff->at, &diff->count, root);
    for (size_t first = root->is_known && !diff->lists_all; is_good && first < diff->count;) {
        struct level level = {.diff = diff, .mutex = PTHREAD_MUTEX_INITIALIZER};

        while (first < diff->count)
            append(&level.at, &level.count, diff->at[first++]);
        is_good = work_run(&(struct work){.count = level.count,
                                          .run = examine,
                                          .ctx = &level,
                                          .verb = "LIST",
                                          .things = diff->is_shown ? "names compared" : NULL});
        dfs_free(level.at);
    }
    mark_touched(diff);
    qsort(diff->at, diff->count, sizeof(struct change *), by_path);
    return is_good;
}

void diff_close(struct diff *diff)
{
    for (size_t i = 0; i < diff->count; i++) {
        dfs_free(diff->at[i]->path);
        dfs_free(diff->at[i]->old.target);
        dfs_free(diff->at[i]->new.target);
        dfs_free(diff->at[i]);
    }
    dfs_free(diff->at);
}

static int has_path(const void *path, const void *change)
{
    return strcmp(path, (*(struct change *const *)change)->path);
}

const struct change *diff_find(const struct diff *diff, const char *path)
{
    struct change *const *found = bsearch(path, diff->at, diff->count, sizeof(struct change *), has_path);

    return found != NULL ? *found : NULL;
}

/* Inodes ----------------------------------------------------------------------------------------------------------- */

static uint64_t entry_of(const struct inodes *inodes, const struct change *change)
{
    return inodes->is_old ? change->old.past.entry : change->new.past.entry;
}

static int by_entry(const void *a, const void *b, void *inodes)
{
    const uint64_t left = entry_of(inodes, *(struct change *const *)a);
    const uint64_t right = entry_of(inodes, *(struct change *const *)b);

    return left != right ? (left > right) - (left < right) : by_path(a, b);
}

struct inodes diff_inodes(const struct diff *diff, bool is_old)
{
    struct inodes inodes = {.at = dfs_alloc_zero_array(diff->count, sizeof(struct change *)), .is_old = is_old};

    for (size_t i = 0; i < diff->count; i++) {
        const uint8_t kind = is_old ? diff->at[i]->old.kind : diff->at[i]->new.kind;

        if (kind != DFS_KIND_ANY && kind != DFS_KIND_FOLDER)
            inodes.at[inodes.count++] = diff->at[i];
    }
    qsort_r(inodes.at, inodes.count, sizeof(struct change *), by_entry, &inodes);
    return inodes;
}

size_t inodes_find(const struct inodes *inodes, uint64_t entry, size_t *ret_count)
{
    size_t first = 0;

    for (size_t end = inodes->count; first < end;) {
        const size_t middle = first + (end - first) / 2;

        if (entry_of(inodes, inodes->at[middle]) < entry)
            first = middle + 1;
        else
            end = middle;
    }
    *ret_count = 0;
    while (first + *ret_count < inodes->count && entry_of(inodes, inodes->at[first + *ret_count]) == entry)
        ++*ret_count;
    return first;
}
