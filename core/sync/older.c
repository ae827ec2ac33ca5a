/*
 * Servers before protocol 8 need several requests for an entry. With an ACL, the group bits of the mode are its mask,
 * so the entry grants rights only to its owner until its extended attributes are right.
 */
#include "core/sync/inside.h"

static uint8_t kind_of(const struct sync_job *job)
{
    return job->is_directory ? DFS_KIND_FOLDER : DFS_KIND_FILE;
}

/* Sets or removes the first of `these` that `others` lacks, and notes that in job->found. false: there is none. */
static bool change_xattr(struct sync_job *job, struct dfs_text these, struct dfs_text others, unsigned classes,
                         enum dfs_xattr_action action)
{
    char path[DFS_TREE_PATH_BYTES];
    struct dfs_m_set_xattr request = {
        .path = dfs_text_of(sync_target_path(job, path)), .kind = kind_of(job), .action = (uint8_t)action};
    struct dfs_xattrs_text changed;
    struct dfs_xattr xattr;

    for (const char *at = these.at; dfs_xattrs_next(&these, &xattr); at = these.at) {
        if ((dfs_xattr_class(xattr.name) & classes) == 0 || dfs_xattrs_have(others, &xattr))
            continue;
        request.xattr = (struct dfs_text){at, (uint32_t)(these.at - at)};
        if (dfs_xattr_class(xattr.name) == DFS_XATTRS_ACL && !job->is_restricted) {
            job->is_restricted = true;
            sync_set_attributes(job, DFS_SETS_MODE, 07700);
        } else if (dfs_xattrs_change(job->found->details.xattrs, request.xattr, action, &changed) != DFS_OK) {
            sync_fail(job, DFS_TOO_LARGE, "its extended attributes exceed the limits");
        } else {
            sync_call(job, DFS_TARGET, DFS_CLIENT_SET_XATTR, &request, NULL);
            sync_keep(job, &job->found, &(struct dfs_tree_entry){.details.xattrs = dfs_xattrs_view(&changed)});
        }
        return true;
    }
    return false;
}

/* Removals come first, so that no intermediate state exceeds the limits. */
static void change_xattrs(struct sync_job *job)
{
    const struct dfs_text present = job->found->details.xattrs;
    const struct dfs_text wanted = job->at[DFS_SOURCE]->details.xattrs;

    if (change_xattr(job, present, wanted, sync_classes(job), DFS_XATTR_REMOVE) ||
        change_xattr(job, wanted, present, DFS_XATTRS_ALL, DFS_XATTR_SET))
        SYNC_DO(job, change_xattrs);
}

static void take_xattrs(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_xattrs_done *done = result->message;

    sync_keep(job, &job->found, &(struct dfs_tree_entry){.details.xattrs = done->xattrs});
}

/* An account that may only write can still add attributes. */
static void ignore_denied(struct sync_job *job)
{
    (void)sync_caught(job, DFS_DENIED);
}

/* Only a commit sets the time, and a default ACL narrows the mode. */
static void set_mode_and_time(struct sync_job *job)
{
    const struct dfs_w_attributes *wanted = &job->at[DFS_SOURCE]->item.attributes;

    if (job->is_restricted || (wanted->mode != job->stored.attributes.mode && !job->inherits) ||
        (wanted->modified_ns != job->stored.attributes.modified_ns && !job->is_directory && job->data.root == NULL))
        sync_set_attributes(job, DFS_SETS_MODE | DFS_SETS_MODIFIED, 07777);
}

static void complete(struct sync_job *job)
{
    char path[DFS_TREE_PATH_BYTES];

    job->write = SYNC_WRITE_ATTRIBUTES; /* if it is repeated without ACLs */
    sync_keep(job, &job->found, NULL);
    SYNC_DO(job, change_xattrs, set_mode_and_time);
    sync_catch(job, ignore_denied);
    if (job->has_stored_xattrs)
        sync_call(job, DFS_TARGET, DFS_CLIENT_XATTRS,
                  &(struct dfs_m_xattrs){.path = dfs_text_of(sync_target_path(job, path)), .kind = kind_of(job)},
                  take_xattrs);
}

/* The job keeps its failure. */
static void on_renamed(struct sync_job *job)
{
    char path[DFS_TREE_PATH_BYTES];

    if (job->status != DFS_OK)
        sync_call(job, DFS_TARGET, DFS_CLIENT_UNLINK,
                  &(struct dfs_m_unlink){.path = dfs_text_of(sync_target_path(job, path)), .kind = kind_of(job)}, NULL);
    job->is_temporary = false;
}

static void rename_into_place(struct sync_job *job)
{
    char paths[2][DFS_TREE_PATH_BYTES];
    const struct dfs_m_rename request = {
        .path = dfs_text_of(sync_target_path(job, paths[0])),
        .kind = kind_of(job),
        .to_path = dfs_text_of(dfs_tree_path(job->policy->trees[DFS_TARGET].path, job->path, paths[1])),
        .if_absent = job->is_directory || job->policy->put.precondition == DFS_IF_ABSENT,
        .in_folder = !job->goes_beside};

    sync_catch(job, on_renamed);
    sync_call(job, DFS_TARGET, DFS_CLIENT_RENAME, &request, NULL);
}

/* Only a rename replaces a link, or puts a name beside one of the other kind or in front of the index. */
static void on_created(struct sync_job *job)
{
    const bool replaces = !job->is_directory && job->policy->put.precondition != DFS_IF_ABSENT;

    if (((replaces || job->goes_beside) && sync_caught(job, DFS_EXISTS)) ||
        (job->goes_beside && (sync_caught(job, DFS_IS_A_FOLDER) || sync_caught(job, DFS_READ_ONLY)))) {
        job->is_temporary = true;
        SYNC_DO(job, sync_request, rename_into_place);
    }
}

void sync_request_older(struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    const bool may_lose_acl = !job->inherits && (job->is_below_xattrs || target->state.has_xattrs != 0);

    if (sync_lacks(job, DFS_TARGET, DFS_SINCE_DIRECTORIES)) { /* it has nothing but the content of files */
        if (!job->is_directory)
            sync_request(job);
        return;
    }
    job->is_restricted = source->item.kind != DFS_KIND_LINK && (source->details.xattrs.count > 0 || may_lose_acl);
    if (job->write != SYNC_WRITE_LINK)
        SYNC_DO(job, complete);
    sync_catch(job, on_created);
    if (job->write == SYNC_WRITE_ATTRIBUTES)
        sync_set_attributes(job, DFS_SETS_ALL, job->is_restricted ? 07700 : 07777);
    else if (target->other_names > 0 && sync_lacks(job, DFS_TARGET, DFS_SINCE_REWRITES) &&
             job->policy->put.if_version == 0)
        sync_fail(job, DFS_EXISTS, NULL); /* an upload would change the file under all its names */
    else
        sync_request(job);
}
