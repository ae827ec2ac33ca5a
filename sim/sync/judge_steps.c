/* sync_steps: what must hold after every change of the target, and thus after a kill at any moment. */
#include "sim/sync/attempt.h"

#define CHECKER "sync_steps"

/* A restore may have renamed a directory above it. */
static bool is_old(const struct trees_attempt *attempt, const struct trees_entry *entry)
{
    TREES_EACH (old, &attempt->before) {
        if ((old->path == entry->path || (attempt->policy.revives && old->is.number == entry->is.number)) &&
            trees_difference(&old->is, &entry->is) == NULL)
            return true;
    }
    return false;
}

/* Its owner has all rights to a local directory until it is finished. */
static const char *deviation(const struct trees_attempt *attempt, const struct trees_entry *entry)
{
    const char *what = trees_deviation(attempt, entry->path, &entry->is);
    const bool is_open = entry->is.kind == DFS_KIND_FOLDER && trees_is_local(attempt, DFS_TARGET);
    struct trees_inode closed = entry->is;

    for (uint32_t added = 0100; added <= 0700 && what != NULL && is_open; added += 0100) {
        closed.attributes.mode = entry->is.attributes.mode & ~added;
        what = trees_deviation(attempt, entry->path, &closed) != NULL ? what : NULL;
    }
    return what;
}

/* Whether the run has seen this path as the judges do, and has not asked about this kind of risk. */
static bool has_not_asked(const struct trees_attempt *attempt, enum dfs_sync_risk_kind kind, const char *path)
{
    const bool has_seen_it = !attempt->has_trouble && !attempt->is_source_changing && !trees_is_unsteady(attempt, path);

    return attempt->policy.weighs_risks && has_seen_it && (attempt->risks & 1u << kind) == 0;
}

static bool is_newer(const struct trees_inode *a, const struct trees_inode *b)
{
    return (int64_t)a->attributes.modified_ns > (int64_t)b->attributes.modified_ns;
}

void trees_judge_risks(struct trees_attempt *attempt, const struct dfs_sync_risk risks[DFS_RISK_KINDS])
{
    const char *path = risks[DFS_RISK_REPLACES_NEWER].examples[0];
    const struct trees_inode *source = path != NULL ? trees_image_find(&attempt->source, path) : NULL;
    const struct trees_inode *old = path != NULL ? trees_image_find(&attempt->before, path) : NULL;

    if (path != NULL && has_not_asked(attempt, DFS_RISK_REPLACES_NEWER, path) &&
        (source == NULL || old == NULL || !is_newer(old, source)))
        trees_violation(attempt, CHECKER, path, "is reported as newer than the source, but is not");
    if (trees_image_change(&attempt->before, &attempt->now) != NULL)
        trees_violation(attempt, CHECKER, "", "was changed before the run asked for consent");
    for (unsigned kind = 0; kind < DFS_RISK_KINDS; kind++)
        attempt->risks |= (unsigned)(risks[kind].count > 0) << kind;
}

static void judge_replaced(struct trees_attempt *attempt, const struct trees_entry *entry)
{
    const struct trees_inode *source = trees_image_find(&attempt->source, entry->path);
    const struct trees_inode *old = trees_image_find(&attempt->before, entry->path);
    const bool has_files = source != NULL && old != NULL && old->content != NULL && entry->is.content != NULL;
    const bool is_replaced = has_files && old->content->size != entry->is.content->size;

    if (is_replaced && is_newer(old, source) && has_not_asked(attempt, DFS_RISK_REPLACES_NEWER, entry->path))
        trees_violation(attempt, CHECKER, entry->path, "was newer than the source, and was replaced without consent");
}

static void judge_written(struct trees_attempt *attempt, const struct trees_entry *entry)
{
    const struct trees_inode *source = trees_image_find(&attempt->source, entry->path);
    const char *what = deviation(attempt, entry);

    judge_replaced(attempt, entry);
    if (what == NULL && source != NULL && entry->is.content != NULL && attempt->policy.staging != NULL) {
        entry->is.content->original = source->content;
        /* A finished local file has used up its stage, so nothing is left to resume if a kill loses it. */
        if (trees_is_local(attempt, DFS_TARGET))
            source->content->read_bytes = 0;
    }
    /* A repair reaches all names of a file. */
    if (attempt->policy.repairs)
        return;
    if (what != NULL && !is_old(attempt, entry) && !trees_is_unsteady(attempt, entry->path))
        trees_violation(attempt, CHECKER, entry->path, "is neither old nor new: it differs from the source in its %s",
                        what);
    if (attempt->policy.revives && attempt->removed != NULL && entry->is.kind != DFS_KIND_FOLDER &&
        !attempt->is_cramped)
        trees_violation(attempt, CHECKER, entry->path, "was restored only after the removal of \"%s\"",
                        attempt->removed);
}

static void judge_removed(struct trees_attempt *attempt, const struct trees_entry *entry)
{
    const struct trees_inode *source = trees_image_find(&attempt->source, entry->path);

    if (attempt->source.count == 1 && entry->is.kind != DFS_KIND_FOLDER &&
        has_not_asked(attempt, DFS_RISK_EMPTIES, entry->path))
        trees_violation(attempt, CHECKER, entry->path, "was removed without consent, although the source is empty");
    if (entry->is.is_implied || (source != NULL && source->is_implied) || trees_is_unsteady(attempt, entry->path))
        return;
    if (source != NULL && !attempt->is_cramped)
        trees_violation(attempt, CHECKER, entry->path, "was removed, although the source has it");
    attempt->removed = attempt->removed != NULL ? attempt->removed : entry->path;
}

static uint64_t size_of(const struct trees_inode *inode)
{
    return inode->content != NULL ? inode->content->size : 0;
}

/* Whether somebody's work there exists nowhere else. */
static bool is_conflict(const struct trees_attempt *attempt, const char *path)
{
    const struct trees_snapshot *base = attempt->snapshots[DFS_TARGET_BASE];
    const struct trees_inode *source = trees_image_find(&attempt->source, path);
    const struct trees_inode *copied = base != NULL ? trees_image_find(&base->image, path) : NULL;
    const struct trees_inode *old = trees_image_find(&attempt->before, path);
    const bool shrinks = source != NULL && copied != NULL && size_of(source) < size_of(copied);

    if (old == NULL && shrinks && attempt->has_earlier_undo)
        return false; /* that run may have removed it, to make room under a quota */
    if (old == NULL && source != NULL && source->is_implied)
        return false; /* it is nothing but its entries */
    if (old == NULL && attempt->has_lost_base)
        return false; /* only the base could show that the name was removed */
    if (attempt->policy.guard == DFS_GUARD_FILES &&
        (old == NULL || old->content == NULL || old->content->original != NULL))
        return false;
    return (base != NULL || path[0] != '\0') && trees_deviation(attempt, path, old) != NULL &&
           trees_difference(old, copied) != NULL;
}

static void judge_guard(struct trees_attempt *attempt, const struct trees_image *paths)
{
    TREES_EACH (entry, paths) {
        if (is_conflict(attempt, entry->path))
            trees_violation(attempt, CHECKER, entry->path, "has foreign work, but the run changes the target");
    }
}

void trees_judge_step(struct trees_attempt *attempt, struct trees_image next)
{
    if (attempt->policy.guard != DFS_GUARD_NONE && attempt->has_foreign_work &&
        trees_image_change(&attempt->now, &next) != NULL) {
        judge_guard(attempt, &attempt->before);
        judge_guard(attempt, &attempt->source);
    }
    TREES_EACH (entry, &next) {
        if (!trees_inode_same(&entry->is, trees_image_find(&attempt->now, entry->path)))
            judge_written(attempt, entry);
    }
    TREES_EACH (entry, &attempt->now) {
        if (trees_image_find(&next, entry->path) != NULL)
            continue;
        bool is_moved = false;

        TREES_EACH (other, &next)
            is_moved |= other->is.number == entry->is.number && trees_image_find(&attempt->now, other->path) == NULL;
        if (!is_moved)
            judge_removed(attempt, entry);
    }
    trees_image_clear(&attempt->now);
    attempt->now = next;
}
