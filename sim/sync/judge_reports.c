/* sync_result: a complete run reports each difference once, and nothing else. */
#include "sim/sync/attempt.h"

#define CHECKER "sync_result"
#define NO_NEWS DFS_SYNC_NEWS_COUNT

/* The path after the reported moves of directories, or before them. */
static const char *follow(const struct trees_attempt *attempt, const char *path, bool forward)
{
    for (size_t i = 0; i < attempt->reports_count && attempt->view.counts[DFS_SYNC_MOVED] > 0; i++) {
        const struct trees_report *move = &attempt->reports[i];
        const char *from = forward ? move->words : move->path;

        if (move->news == DFS_SYNC_MOVED && trees_is_within(path, from))
            return trees_text(attempt->store, "%s%s", forward ? move->path : move->words, path + strlen(from));
    }
    return path;
}

static const struct trees_inode *old_at(const struct trees_attempt *attempt, const char *path)
{
    return trees_image_find(&attempt->before, follow(attempt, path, false));
}

static enum dfs_sync_news news_of(struct trees_attempt *attempt, const char *path)
{
    enum dfs_sync_news news = NO_NEWS;

    for (size_t i = 0; i < attempt->reports_count; i++) {
        if (attempt->reports[i].path != path || attempt->reports[i].news > DFS_SYNC_REMOVED)
            continue;
        if (news != NO_NEWS)
            trees_violation(attempt, CHECKER, path, "was reported twice");
        news = attempt->reports[i].news;
    }
    return news;
}

/* Whether another name is a hard link of this one on one side only. One of the two must then be reported. */
static bool judge_links(struct trees_attempt *attempt, const char *path, const struct trees_inode *source,
                        const struct trees_inode *old)
{
    bool differs = false;

    TREES_EACH (other, &attempt->source) {
        const struct trees_inode *copy = old_at(attempt, other->path);

        if (copy == NULL || (copy->number == old->number) == (other->is.number == source->number))
            continue;
        differs = true;
        if (trees_is_wanted(attempt, other->path) && news_of(attempt, path) == NO_NEWS &&
            news_of(attempt, other->path) == NO_NEWS)
            trees_violation(attempt, CHECKER, path, "is linked to \"%s\" on one side, but neither was reported",
                            other->path);
    }
    return differs;
}

/* Whether the run may take an equal entry for modified, because it does not read the bytes. */
static bool is_uncertain(const struct trees_attempt *attempt, const struct trees_inode *source,
                         const struct trees_inode *old)
{
    if (source->content == NULL)
        return attempt->policy.overwrites && source->kind != DFS_KIND_FOLDER;
    /* Versions without data all have the same key, and a local mirror has one inode for each version. */
    if (attempt->policy.staging != NULL && old->content->original != source->content &&
        (trees_is_local(attempt, DFS_TARGET) ||
         (attempt->policy.mode != DFS_SYNC_VERIFY && trees_content_beyond(source->content, NULL) == 0)))
        return true;
    return attempt->has_trouble || source->content->bytes == NULL || old->content->bytes == NULL ||
           (attempt->policy.mode != DFS_SYNC_VERIFY && !trees_is_known_copy(attempt, source, old));
}

static void judge_path(struct trees_attempt *attempt, const char *path)
{
    static const char *const names[] = {[DFS_SYNC_ADDED] = "added",
                                        [DFS_SYNC_MODIFIED] = "modified",
                                        [DFS_SYNC_REMOVED] = "removed",
                                        [NO_NEWS] = "unchanged"};
    const struct trees_inode *source = trees_image_find(&attempt->source, path);
    const struct trees_inode *old = old_at(attempt, path);
    const enum dfs_sync_news reported = news_of(attempt, path);
    enum dfs_sync_news due = NO_NEWS;

    if (trees_is_wanted(attempt, path) && trees_deviation(attempt, path, old) != NULL)
        due = source == NULL ? DFS_SYNC_REMOVED : old == NULL ? DFS_SYNC_ADDED : DFS_SYNC_MODIFIED;
    else if (trees_is_wanted(attempt, path) && source != NULL && old != NULL &&
             (judge_links(attempt, path, source, old) || is_uncertain(attempt, source, old) ||
              (attempt->policy.inherits && trees_difference(source, old) != NULL)) &&
             reported == DFS_SYNC_MODIFIED)
        return;
    if (reported != due)
        trees_violation(attempt, CHECKER, path, "is %s, but was reported as %s", names[due], names[reported]);
}

void trees_judge_reports(struct trees_attempt *attempt)
{
    TREES_EACH (entry, &attempt->source)
        judge_path(attempt, entry->path);
    TREES_EACH (entry, &attempt->before)
        judge_path(attempt, follow(attempt, entry->path, true));
    for (size_t i = 0; i < attempt->reports_count; i++) {
        if (attempt->reports[i].news <= DFS_SYNC_REMOVED &&
            !trees_is_within(attempt->reports[i].path, TREES_STAGING "/"))
            judge_path(attempt, attempt->reports[i].path);
    }
}
