/* Merges the sorted listings of a directory on all sides, a page at a time. */
#include "core/base/utf8.h"
#include "core/sync/inside.h"

static const char *next_name(const struct sync_job *job, enum dfs_sync_side side)
{
    const struct sync_page *page = &job->pages[side];

    return page->next < page->count ? page->at[page->next]->item.name.at : NULL;
}

static bool needs_extras(const struct sync_job *job)
{
    return job->policy->removes || job->policy->repairs || job->seeks_extras;
}

/* Whether one listing serves for the target and its base. A live target may change after this has been decided. */
static bool is_target_at_base(const struct sync_job *job)
{
    return job->sync->view.undo_tick != 0 && sync_is_known(job->at[DFS_TARGET], job->at[DFS_TARGET_BASE]);
}

static void spawn(struct sync_job *job, const char *name)
{
    struct sync_job *child = sync_job_new(job->sync, job, name);
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    struct dfs_xattr acl;

    for (enum dfs_sync_side side = 0; side < DFS_SIDES; side++)
        if (next_name(job, side) != NULL && strcmp(next_name(job, side), name) == 0)
            child->at[side] = job->pages[side].at[job->pages[side].next++];
    if (sync_is_known(source, job->at[DFS_SOURCE_BASE]))
        sync_keep(child, &child->at[DFS_SOURCE_BASE], child->at[DFS_SOURCE]);
    if (is_target_at_base(job))
        sync_keep(child, &child->at[DFS_TARGET_BASE], child->at[DFS_TARGET]);
    if (job->place != NULL)
        sync_set_text(&child->place, job->place, name);
    if (job->sync->pass == SYNC_SURVEY && sync_exists(child->at[DFS_SOURCE]) && !sync_is_excluded(child))
        sync_note_name(job, child->at[DFS_SOURCE]->item.name);
    child->inherits =
        job->inherits &&
        !(dfs_xattrs_find(source->details.xattrs, DFS_XATTR_DEFAULT_ACL, &acl) &&
          (!job->is_spared || job->is_blind || dfs_xattrs_have(job->at[DFS_TARGET]->details.xattrs, &acl)));
    child->is_blind = job->is_blind;
    child->quota = job->quota;
    SYNC_DO(child, job->sync->visit);
}

/* The deepest directory continues first, so few are open at a time. */
static void park(struct sync_job *job)
{
    struct dfs_list *before = job->sync->parked.next;

    while (before != &job->sync->parked && dfs_container_of(before, struct sync_job, link)->depth > job->depth)
        before = before->next;
    job->sync->busy--;
    sync_wait(job, before);
}

/* A few files that are copied into a large directory must not cost a listing of all of it. */
static void seek(struct sync_page *page, const char *name)
{
    size_t bytes = strlen(name) - 1;

    while (bytes > 0 && dfs_utf8_continues(name[bytes]))
        bytes--;
    if (strncmp(name, page->after, bytes) <= 0)
        return;
    sync_set_text(&page->after, name, "");
    page->after[bytes] = '\0';
}

static void advance(struct sync_job *job)
{
    const char *name = NULL;

    if (job->sync->view.status != DFS_OK)
        sync_fail(job, DFS_ABORTED, "cancelled");
    for (enum dfs_sync_side side = 0; side < DFS_SIDES; side++) {
        const char *next = next_name(job, side);

        if (job->status != DFS_OK || (side != DFS_SOURCE && name == NULL && !needs_extras(job)))
            return;
        if (next == NULL && job->pages[side].more) {
            if (side == DFS_TARGET && !needs_extras(job))
                seek(&job->pages[side], name);
            SYNC_DO(job, advance);
            sync_list(job, side);
            return;
        }
        if (next != NULL && (name == NULL || strcmp(next, name) < 0))
            name = next;
    }
    if (name == NULL)
        return;
    SYNC_DO(job, advance);
    if (job->sync->busy > job->policy->limits.window)
        park(job);
    else
        spawn(job, name);
}

static void await_children(struct sync_job *job)
{
    if (job->children == 0)
        return;
    job->sync->busy--;
    job->wakes_at = DFS_NEVER;
    sync_wait(job, NULL);
}

void sync_walk(struct sync_job *job)
{
    for (enum dfs_sync_side side = 0; side < DFS_SIDES; side++) {
        sync_set_text(&job->pages[side].after, "", "");
        job->pages[side].more = job->at[side]->item.kind == DFS_KIND_FOLDER;
    }
    job->pages[DFS_SOURCE_BASE].more &= !sync_is_known(job->at[DFS_SOURCE], job->at[DFS_SOURCE_BASE]);
    job->pages[DFS_TARGET_BASE].more &= !is_target_at_base(job);
    sync_catch(job, await_children);
    SYNC_DO(job, advance);
}
