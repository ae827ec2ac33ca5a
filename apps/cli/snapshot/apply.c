#include "apps/cli/snapshot/apply.h"

#include "apps/cli/snapshot/work.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

enum phase { REMOVE_FILES, REMOVE_DIRECTORIES, MAKE_DIRECTORIES, BUILD, LINK, FINISH_DIRECTORIES, PHASES };

struct step {
    struct change *change;
    size_t number;          /* in the diff */
    const char *existing;   /* another name of the file, to link to */
    const struct step *via; /* which builds that name; NULL: it is there already */
    bool is_built;
};

struct apply {
    const struct diff *diff;
    struct target *target;
    struct cursor *cursor;
    const char *verb;
    struct step *steps; /* one for each item of the diff */
    struct inodes old;
    struct inodes new;
    struct diff whole; /* the new side alone, read only if hard links require it */
    struct inodes all;

    enum phase phase;
    struct step **batch;
};

static bool is_written(const struct apply *apply, const struct change *change)
{
    return change->new.kind != DFS_KIND_ANY && (change->differs || apply->target->ops->remove == NULL);
}

/* Hard links ------------------------------------------------------------------------------------------------------- */

static int has_path(const void *path, const void *step)
{
    return strcmp(path, ((const struct step *)step)->change->path);
}

static struct step *step_of(const struct apply *apply, const struct change *change)
{
    return bsearch(change->path, apply->steps, apply->diff->count, sizeof *apply->steps, has_path);
}

/* A name of the inode that the target already has as it should be, or NULL. */
static const char *find_unchanged(const struct apply *apply, const struct inodes *inodes, uint64_t entry)
{
    size_t count;
    const size_t first = inodes_find(inodes, entry, &count);

    for (size_t i = first; i < first + count; i++) {
        const struct change *change = diff_find(apply->diff, inodes->at[i]->path);

        if (change == NULL || !is_written(apply, change))
            return inodes->at[i]->path;
    }
    return NULL;
}

/* Whether the file may have names in directories that the diff has skipped. */
static bool may_lack_names(const struct apply *apply, const struct tree_item *item, size_t names)
{
    size_t count;
    const size_t first = inodes_find(&apply->old, item->past.entry, &count);

    if (names > item->other_names || apply->diff->lists_all || apply->diff->old->root.kind == DFS_KIND_ANY)
        return false;
    return count == 0 || apply->old.at[first]->old.size_bytes == item->size_bytes;
}

static bool read_whole(struct apply *apply)
{
    static const struct tree empty;
    const struct diff *diff = apply->diff;

    if (apply->whole.at != NULL)
        return true;
    apply->whole = (struct diff){.old = &empty, .new = diff->new, .only = diff->only, .is_shown = diff->is_shown};
    if (!diff_run(&apply->whole))
        return false;
    apply->all = diff_inodes(&apply->whole, false);
    return true;
}

static bool plan_inode(struct apply *apply, const struct change *const *names, size_t count)
{
    const struct tree_item *item = &names[0]->new;
    const char *existing = find_unchanged(apply, &apply->new, item->past.entry);
    const struct step *via = NULL;

    if (existing == NULL && may_lack_names(apply, item, count)) {
        if (!read_whole(apply))
            return false;
        existing = find_unchanged(apply, &apply->all, item->past.entry);
    }
    for (size_t i = 0; i < count; i++) {
        struct step *step = step_of(apply, names[i]);

        step->existing = existing;
        step->via = via;
        if (existing == NULL) {
            existing = names[i]->path;
            via = step;
        }
    }
    return true;
}

static bool plan_links(struct apply *apply)
{
    for (size_t i = 0, count = 1; i < apply->new.count; i += count) {
        const struct tree_item *item = &apply->new.at[i]->new;

        (void)inodes_find(&apply->new, item->past.entry, &count);
        if (item->other_names > 0 && !plan_inode(apply, &apply->new.at[i], count))
            return false;
    }
    return true;
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

static struct build plan_build(const struct apply *apply, const struct change *change)
{
    const struct tree_item *new = &change->new;
    size_t count;
    const size_t first = inodes_find(&apply->old, new->past.entry, &count);

    if (!change->differs)
        return (struct build){.change = change, .base = change, .is_identical = true};
    if (count == 0)
        return (struct build){.change = change, .base = change->old.kind == DFS_KIND_FILE ? change : NULL};
    const struct tree_item *old = &apply->old.at[first]->old;

    return (struct build){.change = change,
                          .base = old->kind == DFS_KIND_FILE ? apply->old.at[first] : NULL,
                          .is_identical = dfs_id_equal(&old->file, &new->file) && !old->has_xattrs &&
                                          !new->has_xattrs && old->attributes.mode == new->attributes.mode &&
                                          old->attributes.uid == new->attributes.uid &&
                                          old->attributes.gid == new->attributes.gid &&
                                          old->attributes.modified_ns == new->attributes.modified_ns};
}

static enum dfs_status run_build(const struct apply *apply, struct step *step)
{
    const struct build build = plan_build(apply, step->change);
    const bool is_done = apply->cursor != NULL && cursor_has(apply->cursor, step->number);
    const enum dfs_status status = is_done ? DFS_OK : apply->target->ops->build(apply->target, &build);

    step->is_built = status == DFS_OK;
    if (step->is_built && apply->cursor != NULL)
        cursor_set(apply->cursor, step->number);
    return status;
}

static enum dfs_status run_step(void *ctx, size_t index, const char **ret_path)
{
    const struct apply *apply = ctx;
    const struct target_ops *ops = apply->target->ops;
    struct step *step = apply->batch[index];

    *ret_path = step->change->path;
    if (apply->phase == BUILD)
        return run_build(apply, step);
    if (apply->phase == LINK)
        return ops->link(apply->target, step->existing, step->change->path);
    if (apply->phase == MAKE_DIRECTORIES)
        return ops->make_directory(apply->target, step->change);
    if (apply->phase == FINISH_DIRECTORIES)
        return ops->finish_directory(apply->target, step->change);
    return ops->remove(apply->target, step->change);
}

static bool is_in_phase(const struct apply *apply, const struct step *step, enum phase phase)
{
    const struct change *change = step->change;
    const bool is_directory = tree_is_directory(change->path);
    const bool starts_empty = apply->target->ops->remove == NULL;

    if (change->new.kind == DFS_KIND_ANY)
        return !starts_empty && change->parent != NULL && phase == (is_directory ? REMOVE_DIRECTORIES : REMOVE_FILES);
    if (phase == MAKE_DIRECTORIES)
        return is_directory && is_written(apply, change);
    if (phase == FINISH_DIRECTORIES)
        return is_directory && (is_written(apply, change) || change->is_touched);
    if (is_directory || !is_written(apply, change))
        return false;
    return step->existing == NULL ? phase == BUILD : phase == LINK && (step->via == NULL || step->via->is_built);
}

/* Steps of equal rank run together. Directories are made from the top, and removed and finished from the bottom. Files
 * shrink before others grow, because of quotas. */
static int64_t rank_of(const struct apply *apply, const struct step *step)
{
    if (!tree_is_directory(step->change->path))
        return apply->phase == BUILD && step->change->new.size_bytes >= step->change->old.size_bytes;
    return apply->phase == MAKE_DIRECTORIES ? step->change->depth : -(int64_t)step->change->depth;
}

static int by_rank(const void *a, const void *b, void *apply)
{
    const struct step *left = *(struct step *const *)a;
    const struct step *right = *(struct step *const *)b;
    const int64_t order = rank_of(apply, left) - rank_of(apply, right);

    return order != 0 ? (int)order : (left->number > right->number) - (left->number < right->number);
}

static bool run_phase(struct apply *apply)
{
    static const char *const things[PHASES] = {"files removed", "directories removed", "directories made",
                                               "files",         "hard links",          "directories finished"};
    struct step **steps = dfs_alloc_zero_array(apply->diff->count, sizeof(struct step *));
    size_t count = 0;
    bool is_good = true;

    for (size_t i = 0; i < apply->diff->count; i++)
        if (is_in_phase(apply, &apply->steps[i], apply->phase))
            steps[count++] = &apply->steps[i];
    qsort_r(steps, count, sizeof(struct step *), by_rank, apply);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && rank_of(apply, steps[end]) == rank_of(apply, steps[first]))
            end++;
        apply->batch = steps + first;
        is_good &= work_run(&(struct work){.count = end - first,
                                           .run = run_step,
                                           .ctx = apply,
                                           .verb = apply->verb,
                                           .things = apply->diff->is_shown ? things[apply->phase] : NULL,
                                           .transferred = apply->phase == BUILD ? &apply->target->meter.bytes : NULL});
    }
    dfs_free(steps);
    return is_good;
}

bool apply_run(const struct diff *diff, struct target *target, struct cursor *cursor, const char *verb)
{
    struct apply apply = {.diff = diff,
                          .target = target,
                          .cursor = cursor,
                          .verb = verb,
                          .steps = dfs_alloc_zero_array(diff->count, sizeof(struct step)),
                          .old = diff_inodes(diff, true),
                          .new = diff_inodes(diff, false)};

    target->source = diff->new;
    for (size_t i = 0; i < diff->count; i++)
        apply.steps[i] = (struct step){.change = diff->at[i], .number = i};
    const bool is_planned = plan_links(&apply);
    bool is_good = is_planned;

    for (size_t i = 0; is_planned && cursor != NULL && i < diff->count; i++)
        if (!is_in_phase(&apply, &apply.steps[i], BUILD))
            cursor_set(cursor, i); /* so that its ranges join */
    for (int phase = 0; is_planned && phase < PHASES; phase++) {
        apply.phase = (enum phase)phase;
        is_good &= run_phase(&apply);
    }
    dfs_free(apply.all.at);
    diff_close(&apply.whole);
    dfs_free(apply.old.at);
    dfs_free(apply.new.at);
    dfs_free(apply.steps);
    return is_good;
}

void apply_print(const struct diff *diff, uint64_t transferred_bytes, json_t *object)
{
    unsigned long long added = 0;
    unsigned long long removed = 0;
    unsigned long long modified = 0;
    char size[CLI_SIZE_BYTES];

    for (size_t i = 0; i < diff->count; i++) {
        const struct change *change = diff->at[i];

        added += change->old.kind == DFS_KIND_ANY;
        removed += change->new.kind == DFS_KIND_ANY;
        modified += change->differs && change->old.kind != DFS_KIND_ANY && change->new.kind != DFS_KIND_ANY;
    }
    if (object == NULL) {
        (void)printf("%llu added, %llu modified, %llu removed, %s transferred\n", added, modified, removed,
                     cli_size(transferred_bytes, size));
        return;
    }
    (void)json_object_update_new(object, json_pack("{s:o, s:o, s:o, s:o}", "added", cli_json_number(added), "modified",
                                                   cli_json_number(modified), "removed", cli_json_number(removed),
                                                   "transferred", cli_json_number(transferred_bytes)));
}
