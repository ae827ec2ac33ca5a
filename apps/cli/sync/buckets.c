#include "apps/cli/sync/buckets.h"

#include <stdio.h>

/* Of the attributes that gateways keep on a bucket; see core/s3/rules/setting_copy.h. */
#define SETTINGS_PREFIX "user.dfs.s3."

/* Whether the run changes a live tree in a cluster, or shows how it would. A mirror's work area has only copies. */
static bool is_for_live_tree(const struct tree_run *run)
{
    const struct dfs_sync_policy *policy = &run->policy;
    const struct dfs_sync_tree *target = &policy->trees[DFS_TARGET];
    const bool is_live = target->site >= DFS_SITE_FIRST && target->past.tick == 0;
    const bool changes = policy->mode == DFS_SYNC_COPY || (policy->mode == DFS_SYNC_DRY_RUN && run->lists);
    const bool is_work_area = policy->staging != NULL && policy->undo == NULL;

    return is_live && changes && !is_work_area && !policy->repairs && !policy->is_file && !run->is_quiet;
}

static const char *target_path(const struct tree_run *run, const char *path, char ret_path[DFS_TREE_PATH_BYTES])
{
    return dfs_tree_path(run->policy.trees[DFS_TARGET].path, path, ret_path);
}

/* Settings --------------------------------------------------------------------------------------------------------- */

static bool has_settings_of(const struct dfs_tree_entry *entry, const struct dfs_tree_entry *other)
{
    struct dfs_text rest = other->details.xattrs;
    struct dfs_xattr xattr;

    while (dfs_xattrs_next(&rest, &xattr)) {
        const bool is_setting = strncmp(xattr.name, SETTINGS_PREFIX, strlen(SETTINGS_PREFIX)) == 0;

        if (is_setting && !dfs_xattrs_have(entry->details.xattrs, &xattr))
            return false;
    }
    return true;
}

bool buckets_changes_settings(const struct tree_run *run, const struct dfs_sync_report *report)
{
    if (report->news != DFS_SYNC_MODIFIED || report->target->item.kind != DFS_KIND_FOLDER || !is_for_live_tree(run))
        return false;
    return !has_settings_of(report->source, report->target) || !has_settings_of(report->target, report->source);
}

void buckets_warn_of_settings(const struct tree_run *run, const char *path)
{
    char room[DFS_TREE_PATH_BYTES];
    char shown[CLI_SHOWN_BYTES];

    (void)fprintf(stderr,
                  "dfs: warning: %s: this %s the copies of the bucket's S3 settings, which may suspend its policy "
                  "and lifecycle rules; store them again, or apply the copies as in docs/mirror.md\n",
                  cli_shown(target_path(run, path, room), shown),
                  run->policy.mode == DFS_SYNC_COPY ? "has changed" : "would change");
}
