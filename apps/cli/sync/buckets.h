/* buckets.h - what the user must know when a run of the tree engine meets S3 buckets in its target. */
#ifndef DFS_APPS_CLI_BUCKETS_H
#define DFS_APPS_CLI_BUCKETS_H

#include "apps/cli/sync/run.h"

/* Whether the report is of a bucket that gets other copies of its settings. The second says what that means. */
bool buckets_changes_settings(const struct tree_run *run, const struct dfs_sync_report *report);
void buckets_warn_of_settings(const struct tree_run *run, const char *path);

/* The versioned buckets that a run has met. Only S3 can change them. All zeros is none. */
struct buckets {
    char **paths; /* each ends in '/' */
    size_t count;
};

/* Whether a versioned bucket explains this failure. It prints one message for each bucket, and makes blocking calls. */
bool buckets_explain(struct buckets *buckets, const struct tree_run *run, const char *path, enum dfs_status status);
/* The same for a change that a dry run lists. `previous` is the one before it in byte order, or NULL. */
bool buckets_would_refuse(struct buckets *buckets, const struct tree_run *run, const char *path, const char *previous);
void buckets_close(struct buckets *buckets);

#endif
