/* sync_bytes: a run sends no holes, and nothing that it can know the target's site to have. */
#include "sim/sync/attempt.h"

#include "core/base/minmax.h"

static const struct trees_inode *find_in(const struct trees_snapshot *snapshot, const char *path)
{
    return snapshot != NULL ? trees_image_find(&snapshot->image, path) : NULL;
}

/* The search of unchanged directories is limited by its cost, so only a path that the source has left counts. */
static bool was_renamed(const struct trees_attempt *attempt, const struct trees_entry *file)
{
    const struct trees_snapshot *base = attempt->snapshots[DFS_TARGET_BASE];

    if (base == NULL || file->is.content->original != NULL) /* one that was copied back is found by its old inode */
        return false;
    TREES_EACH (entry, &base->image) {
        if (trees_is_known_copy(attempt, &file->is, &entry->is) &&
            trees_image_find(&attempt->source, entry->path) == NULL)
            return true;
    }
    return false;
}

static uint64_t needed_by_mirror(const struct trees_attempt *attempt, const struct trees_entry *file, uint64_t all)
{
    const struct dfs_sync_limits *limits = &attempt->policy.limits;
    const struct trees_inode *previous = find_in(attempt->snapshots[DFS_SOURCE_BASE], file->path);
    const struct trees_inode *copy = find_in(attempt->snapshots[DFS_TARGET_BASE], file->path);
    const struct trees_content *content = file->is.content;

    if (trees_is_known_copy(attempt, &file->is, copy) || was_renamed(attempt, file) ||
        trees_is_known_copy(attempt, &file->is, find_in(attempt->copies[0], file->path)))
        return 0;
    if (previous != NULL && previous->number == file->is.number && trees_is_known_copy(attempt, previous, copy))
        return dfs_min(all, trees_content_beyond(content, previous->content) + limits->shared_bytes);
    /* A local file that was read completely may have been lost, because it was not synced. */
    if (attempt->resumes && content->read_bytes > limits->part_bytes &&
        (content->read_bytes < all || (content->read_bytes == all && !trees_is_local(attempt, DFS_TARGET))))
        return all - content->read_bytes + limits->part_bytes;
    return all;
}

static uint64_t needed_by(const struct trees_attempt *attempt, const struct trees_entry *file)
{
    DFS_ASSERT(file->is.content != NULL);
    const uint64_t all = trees_content_beyond(file->is.content, NULL);
    const struct trees_inode *old = trees_image_find(&attempt->before, file->path);

    if (attempt->policy.mode == DFS_SYNC_VERIFY)
        return 2 * (all + (old != NULL && old->content != NULL ? trees_content_beyond(old->content, NULL) : 0));
    if (attempt->policy.mode != DFS_SYNC_COPY || !trees_is_wanted(attempt, file->path))
        return 0;
    if (trees_is_one_site(attempt))
        return attempt->policy.revives ? 0 : file->is.content->size;
    if (trees_is_known_copy(attempt, &file->is, old) && !attempt->policy.repairs)
        return 0;
    return attempt->policy.staging != NULL ? needed_by_mirror(attempt, file, all) : all;
}

/* Whether one transfer serves both. */
static bool shares(const struct trees_attempt *attempt, const struct trees_inode *a, const struct trees_inode *b)
{
    const struct dfs_sync_policy *policy = &attempt->policy;

    if (policy->mode != DFS_SYNC_COPY || policy->repairs)
        return false;
    if (policy->staging != NULL && b->content != NULL && a->content->key == b->content->key &&
        a->content->size >= policy->limits.shared_bytes)
        return true;
    return a->number == b->number;
}

/* A name that is blocked by one of the other kind may be refused only after the transfer. */
static bool is_blocked(const struct trees_attempt *attempt, const char *path)
{
    const char *twin = trees_twin(attempt->store, path);

    return trees_image_find(&attempt->source, twin) != NULL ||
           (!attempt->policy.removes && trees_image_find(&attempt->before, twin) != NULL);
}

uint64_t trees_needed_bytes(const struct trees_attempt *attempt)
{
    uint64_t total = 0;

    TREES_EACH (file, &attempt->source) {
        const uint64_t needed = file->is.content != NULL ? needed_by(attempt, file) : 0;
        uint64_t counted = 0;

        for (const struct trees_entry *other = attempt->source.entries; other < file && needed > 0; other++) {
            if (shares(attempt, &file->is, &other->is))
                counted = dfs_max(counted, needed_by(attempt, other));
        }
        total += needed - dfs_min(needed, counted) + (needed > 0 && is_blocked(attempt, file->path) ? needed : 0);
    }
    return total;
}
