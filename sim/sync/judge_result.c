/* sync_result: the target that a run leaves, and the reasons for what it has left undone. */
#include "sim/sync/attempt.h"

#include <inttypes.h>

#define CHECKER "sync_result"

/* The target ------------------------------------------------------------------------------------------------------- */

static bool is_due(const struct trees_attempt *attempt, const char *path)
{
    return trees_is_wanted(attempt, path) && !trees_is_unsteady(attempt, path) && !trees_is_omitted(attempt, path);
}

static bool has_hard_link(const struct trees_image *image, const char *directory)
{
    TREES_EACH (entry, image) {
        TREES_EACH (other, image) {
            if (other != entry && other->is.number == entry->is.number && trees_is_within(entry->path, directory))
                return true;
        }
    }
    return false;
}

/* When one name of a file is removed, the server may make the directory of another explicit. */
static bool may_be_explicit(const struct trees_attempt *attempt, const char *path)
{
    return path[0] == '\0' || trees_is_local(attempt, DFS_TARGET) || has_hard_link(&attempt->source, path) ||
           has_hard_link(&attempt->before, attempt->view.counts[DFS_SYNC_MOVED] > 0 ? "" : path);
}

static void judge_directory(struct trees_attempt *attempt, const char *path, const struct trees_inode *source,
                            const struct trees_inode *found)
{
    if (source->attributes.modified_ns != found->attributes.modified_ns)
        trees_violation(attempt, CHECKER, path, "does not have the time of the source's directory");
    if (source->is_implied != found->is_implied && (found->is_implied || !may_be_explicit(attempt, path)))
        trees_violation(attempt, CHECKER, path, "is %s, unlike the source", found->is_implied ? "implied" : "explicit");
}

/* The names of a lost file may have different files in the copy. */
static bool is_repaired(const struct trees_attempt *attempt, const struct trees_inode *found)
{
    TREES_EACH (entry, &attempt->now) {
        if (found != NULL && entry->is.number == found->number && trees_deviation(attempt, entry->path, found) == NULL)
            return !found->content->is_lost;
    }
    return false;
}

static void judge_entry(struct trees_attempt *attempt, const char *path)
{
    const struct trees_inode *source = trees_image_find(&attempt->source, path);
    const struct trees_inode *found = trees_image_find(&attempt->now, path);
    const char *what = trees_deviation(attempt, path, found);

    if (attempt->policy.repairs) {
        if (!is_repaired(attempt, found))
            trees_violation(attempt, CHECKER, path, "was neither repaired nor reported");
    } else if (source == NULL) {
        if (found != NULL && (!attempt->view.has_kept_extras || trees_is_complete(attempt)))
            trees_violation(attempt, CHECKER, path, "is not in the source, but was neither removed nor reported");
    } else if (what != NULL) {
        if (found != NULL || !source->is_implied) /* otherwise its contents are judged */
            trees_violation(attempt, CHECKER, path, "differs from the source in its %s, but was not reported", what);
    } else if (source->kind == DFS_KIND_FOLDER && found != NULL && trees_is_complete(attempt)) {
        judge_directory(attempt, path, source, found);
    }
}

static void judge_links(struct trees_attempt *attempt, const struct trees_entry *entry)
{
    const struct trees_inode *found = trees_image_find(&attempt->now, entry->path);

    TREES_EACH (other, &attempt->source) {
        const struct trees_inode *copy =
            other->is.number == entry->is.number ? trees_image_find(&attempt->now, other->path) : NULL;

        if (found != NULL && copy != NULL && copy->number != found->number && is_due(attempt, other->path))
            trees_violation(attempt, CHECKER, entry->path, "is not a hard link of \"%s\", unlike the source",
                            other->path);
    }
    TREES_EACH (other, &attempt->now) {
        const struct trees_inode *source =
            found != NULL && other->is.number == found->number ? trees_image_find(&attempt->source, other->path) : NULL;

        if (source != NULL && source->number != entry->is.number && is_due(attempt, other->path))
            trees_violation(attempt, CHECKER, entry->path, "is a hard link of \"%s\", unlike the source", other->path);
    }
}

/* A file whose directory was renamed during the run must be under one of the two names. */
static void judge_moved(struct trees_attempt *attempt, const struct trees_entry *entry)
{
    if (trees_image_find(&attempt->later, trees_parent(attempt->store, entry->path)) != NULL ||
        trees_image_find(&attempt->now, entry->path) != NULL)
        return;
    const struct trees_inode *parent = trees_image_find(&attempt->source, trees_parent(attempt->store, entry->path));
    const char *name = entry->path + strlen(trees_parent(attempt->store, entry->path));
    const char *excluded = attempt->policy.excludes_ctx;

    TREES_EACH (moved, &attempt->later) {
        const bool is_excluded =
            excluded != NULL && (trees_has_name(excluded, entry->path) || trees_has_name(excluded, moved->path));

        if (parent != NULL && moved->is.number == parent->number && !is_excluded &&
            trees_image_find(&attempt->now, trees_text(attempt->store, "%s%s", moved->path, name)) == NULL)
            trees_violation(attempt, CHECKER, entry->path, "was silently skipped when its directory was renamed");
    }
}

static void judge_success(struct trees_attempt *attempt)
{
    TREES_EACH (entry, &attempt->now) {
        if (trees_image_find(&attempt->source, entry->path) == NULL && is_due(attempt, entry->path))
            judge_entry(attempt, entry->path);
    }
    TREES_EACH (entry, &attempt->source) {
        if (is_due(attempt, entry->path))
            judge_entry(attempt, entry->path);
        if (is_due(attempt, entry->path) && !attempt->policy.repairs)
            judge_links(attempt, entry);
        if (trees_is_complete(attempt) && !attempt->policy.repairs)
            judge_moved(attempt, entry);
    }
}

static void judge_unwanted(struct trees_attempt *attempt)
{
    TREES_EACH (entry, &attempt->before) {
        const struct trees_inode *found = trees_image_find(&attempt->now, entry->path);
        const struct trees_inode *source = trees_image_find(&attempt->source, entry->path);
        const char *what = trees_difference(&entry->is, found);
        const bool is_listed_lost = entry->is.content != NULL && entry->is.content->is_listed_lost;

        /* Such a file need not be repaired, because its servers may return before the run reaches it. */
        if (attempt->policy.repairs && is_listed_lost && is_repaired(attempt, found))
            continue;
        if (found == NULL && (entry->is.is_implied || (source != NULL && source->is_implied)))
            continue; /* it went with its last entry */
        if (what != NULL && !trees_is_wanted(attempt, entry->path) && !trees_is_unsteady(attempt, entry->path))
            trees_violation(attempt, CHECKER, entry->path, "was to be left alone, but its %s changed", what);
    }
}

static void judge_unchanged(struct trees_attempt *attempt, const char *run)
{
    const char *path = trees_image_change(&attempt->before, &attempt->now);

    if (path != NULL)
        trees_violation(attempt, CHECKER, path, "was changed by %s", run);
}

/* Reasons ---------------------------------------------------------------------------------------------------------- */

/* A restore checks its plan, so a quota refuses it or has no effect. */
static bool lacks_space(const struct trees_attempt *attempt, enum dfs_status status)
{
    return attempt->is_cramped && !attempt->policy.revives && (status == DFS_NO_SPACE || status == DFS_QUOTA_EXCEEDED);
}

/* The slash at the end of a directory counts, because listings append it. */
static bool is_too_long(const struct trees_attempt *attempt, const char *path)
{
    return !trees_is_local(attempt, DFS_TARGET) &&
           strlen(attempt->policy.trees[DFS_TARGET].path) + 1 + strlen(path) > DFS_PATH_BYTES_MAX;
}

/* A directory with excluded entries is never removed, so no file can take its name. */
static bool holds_excluded(const struct trees_attempt *attempt, const char *directory)
{
    const char *excluded = attempt->policy.excludes_ctx;

    TREES_EACH (entry, &attempt->before) {
        if (excluded != NULL && trees_is_within(entry->path, directory) && trees_has_name(excluded, entry->path))
            return true;
    }
    return false;
}

static bool may_omit(const struct trees_attempt *attempt, const struct trees_report *report)
{
    const struct trees_inode *source = trees_image_find(&attempt->source, report->path);
    const char *twin = trees_twin(attempt->store, report->path);

    if (source != NULL && source->content != NULL ? source->content->is_lost : attempt->policy.repairs)
        return true;
    if (trees_is_local(attempt, DFS_TARGET) && trees_image_find(&attempt->source, twin) != NULL)
        return true;
    if (report->status == DFS_IS_A_FOLDER && holds_excluded(attempt, twin))
        return true;
    return lacks_space(attempt, report->status) || is_too_long(attempt, report->path) ||
           (!attempt->policy.removes && trees_image_find(&attempt->before, twin) != NULL);
}

static bool may_refuse(const struct trees_attempt *attempt, const struct trees_report *report)
{
    return report->status == DFS_PRECONDITION_FAILED ? attempt->has_foreign_work
                                                     : report->status == DFS_QUOTA_EXCEEDED && attempt->is_over_quota;
}

static void judge_reasons(struct trees_attempt *attempt)
{
    const struct dfs_sync_view *view = &attempt->view;

    for (size_t i = 0; i < attempt->reports_count; i++) {
        const struct trees_report *report = &attempt->reports[i];

        if (report->news == DFS_SYNC_OMITTED ? !may_omit(attempt, report)
                                             : report->news == DFS_SYNC_REFUSED && !may_refuse(attempt, report))
            trees_violation(attempt, CHECKER, report->path, "%s without a cause: %s, %s",
                            report->news == DFS_SYNC_OMITTED ? "was omitted" : "refused the run",
                            dfs_status_name(report->status), report->words);
    }
    if (view->status != DFS_OK && view->counts[DFS_SYNC_REFUSED] == 0 && !attempt->is_interrupted &&
        !lacks_space(attempt, view->status))
        trees_violation(attempt, CHECKER, "", "was not finished, without a cause: %s, %s",
                        dfs_status_name(view->status), view->words);
}

void trees_judge_result(struct trees_attempt *attempt)
{
    const struct dfs_sync_view *view = &attempt->view;
    const bool copies = attempt->policy.mode == DFS_SYNC_COPY;
    const bool is_steady = trees_image_change(&attempt->source, &attempt->later) == NULL;
    const bool is_calm = is_steady && !attempt->has_trouble;

    if (!copies || !view->has_changed || view->counts[DFS_SYNC_REFUSED] > 0)
        judge_unchanged(attempt, "a run that was refused, or claims to have changed nothing");
    if (attempt->is_second && is_calm)
        judge_unchanged(attempt, "a second run");
    judge_unwanted(attempt);
    if (is_calm)
        judge_reasons(attempt);
    if (copies && view->is_over && view->status == DFS_OK)
        judge_success(attempt);
    if (is_steady && trees_is_complete(attempt) && !attempt->policy.repairs)
        trees_judge_reports(attempt);
    if (copies && attempt->policy.freezes && view->has_changed && view->source_tick == 0 && !attempt->has_trouble)
        trees_violation(attempt, "sync_steps", "", "was copied from the live source, instead of a temporary snapshot");
    if (is_calm && !attempt->is_cramped && attempt->sent_bytes > attempt->needed_bytes)
        trees_violation(attempt, "sync_bytes", "", "cost %" PRIu64 " bytes, but needed at most %" PRIu64,
                        attempt->sent_bytes, attempt->needed_bytes);
}
