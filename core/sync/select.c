/* Which entries a run leaves alone on both sides. */
#include "core/sync/inside.h"

static bool is_within_only(const struct sync_job *job)
{
    const struct dfs_sync_policy *policy = job->policy;

    if (policy->only == NULL || (job->is_directory && strncmp(policy->only, job->path, strlen(job->path)) == 0))
        return true;
    return policy->mode == DFS_SYNC_LIST ? strncmp(job->path, policy->only, strlen(policy->only)) == 0
                                         : dfs_tree_contains(policy->only, job->path);
}

static bool is_staging(const struct sync_job *job)
{
    char path[DFS_TREE_PATH_BYTES];

    return job->is_directory && job->policy->staging != NULL && !sync_is_local(job, DFS_TARGET) &&
           strcmp(dfs_tree_path(job->policy->trees[DFS_TARGET].path, job->path, path), job->policy->staging) == 0;
}

bool sync_is_excluded(const struct sync_job *job)
{
    const struct dfs_sync_policy *policy = job->policy;

    return job->path[0] != '\0' && policy->excludes != NULL && policy->excludes(policy->excludes_ctx, job->path);
}

bool sync_is_boundary(const struct sync_job *job, enum dfs_sync_side side)
{
    DFS_ASSERT(!job->at[side]->is_mount_point || sync_is_local(job, side));
    return job->policy->one_file_system && job->at[side]->is_mount_point && job->path[0] != '\0';
}

bool sync_select(struct sync_job *job)
{
    if (is_staging(job) || !is_within_only(job))
        return false;
    if (!sync_is_excluded(job)) {
        const bool is_own_mount = job->at[DFS_SOURCE]->is_own_mount || job->at[DFS_TARGET]->is_own_mount;

        /* The attributes of such a mount point are those of a directory in the cluster. */
        if (!sync_is_boundary(job, DFS_TARGET) && (!is_own_mount || job->path[0] == '\0'))
            return true;
        if (job->sync->pass == SYNC_COPY && is_own_mount)
            sync_report(job, DFS_SYNC_WARNING, DFS_OK, "skipped, because the cluster itself is mounted there");
        else if (job->sync->pass == SYNC_COPY && sync_exists(job->at[DFS_SOURCE]))
            sync_report(job, DFS_SYNC_WARNING, DFS_OK, "skipped, because another file system is mounted there");
    }
    job->parent->keeps_entries |= sync_exists(job->at[DFS_TARGET]);
    return false;
}

bool sync_keeps_newer(const struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    const bool has_two_files = !job->is_directory && sync_exists(source) && sync_exists(target);
    /* Times before 1970 are negative. */
    const bool is_newer = (int64_t)target->item.attributes.modified_ns > (int64_t)source->item.attributes.modified_ns;

    if (!job->policy->keeps_newer || !has_two_files || !is_newer || source->error != NULL)
        return false;
    if (job->sync->pass == SYNC_COPY)
        sync_report(job, DFS_SYNC_WARNING, DFS_OK, "kept, because it is newer than the source");
    return true;
}
