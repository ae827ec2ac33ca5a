/* buckets.h - what the user must know when a run of the tree engine meets S3 buckets in its target. */
#ifndef DFS_APPS_CLI_BUCKETS_H
#define DFS_APPS_CLI_BUCKETS_H

#include "apps/cli/sync/run.h"

/* Whether the report is of a bucket that gets other copies of its settings. The second says what that means. */
bool buckets_changes_settings(const struct tree_run *run, const struct dfs_sync_report *report);
void buckets_warn_of_settings(const struct tree_run *run, const char *path);

#endif
