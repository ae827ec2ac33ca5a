#include "apps/cli/sync/buckets.h"

#include "apps/lib/inside.h"
#include "core/base/mem.h"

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
    const bool is_tree_copy = !policy->repairs && !policy->is_file;

    return is_live && changes && !is_work_area && is_tree_copy && !run->is_quiet;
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

/* Versioning ------------------------------------------------------------------------------------------------------- */

static const struct remote *target_remote(const struct tree_run *run, struct remote *ret_remote)
{
    *ret_remote = run->remote;
    if (run->policy.trees[DFS_TARGET].site == DFS_SITE_SECOND)
        *ret_remote = (struct remote){run->remote.other, run->remote.session};
    return ret_remote;
}

static void take_versioning(void *ctx, const struct dfs_client_result *result)
{
    *(bool *)ctx = ((const struct dfs_m_looked *)result->message)->versioning.state != DFS_VERSIONING_OFF;
}

static void add_bucket(struct buckets *buckets, const struct tree_run *run, const char *path)
{
    char name[DFS_TREE_PATH_BYTES];

    buckets->paths = dfs_grow_array(buckets->paths, buckets->count, sizeof *buckets->paths);
    buckets->paths[buckets->count++] = lib_copy_text(path);
    (void)snprintf(name, sizeof name, "%.*s", (int)strlen(path) - 1, path);
    (void)fault_set(DFS_READ_ONLY, "only S3 can change the objects of a versioned S3 bucket; copy the source to a new "
                                   "bucket name, as with dfs cp -r, or copy its objects through S3, as with rclone");
    (void)fault_report(run->verb, name);
}

/* Looks at the directories above `path`, except those within its first `checked` bytes. */
static bool find_bucket(struct buckets *buckets, const struct tree_run *run, const char *path, size_t checked)
{
    char directory[DFS_TREE_PATH_BYTES];
    struct remote remote;

    for (size_t at = checked; path[at] != '\0' && path[at + 1] != '\0'; at++) {
        bool is_versioned = false;

        if (path[at] != '/')
            continue;
        (void)snprintf(directory, sizeof directory, "%.*s", (int)at, path);
        const struct dfs_m_look look = {.path = dfs_text_of(directory), .kind = DFS_KIND_FOLDER};
        const enum dfs_status status =
            remote_call(target_remote(run, &remote), DFS_CLIENT_LOOK, &look, take_versioning, &is_versioned);

        if (status != DFS_OK && status != DFS_DENIED)
            return false;
        if (is_versioned) {
            add_bucket(buckets, run, strcat(directory, "/"));
            return true;
        }
    }
    return false;
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_in_known(const struct buckets *buckets, const char *path)
{
    for (size_t i = 0; i < buckets->count; i++)
        if (begins_with(path, buckets->paths[i]))
            return true;
    return false;
}

static bool is_above_known(const struct buckets *buckets, const char *path)
{
    for (size_t i = 0; dfs_tree_is_directory(path) && i < buckets->count; i++)
        if (begins_with(buckets->paths[i], path))
            return true;
    return false;
}

/* The path of a directory keeps its '/'. */
static const char *entry_path(const struct tree_run *run, const char *path, char ret_path[DFS_TREE_PATH_BYTES])
{
    const char *top = run->policy.trees[DFS_TARGET].path;

    (void)snprintf(ret_path, DFS_TREE_PATH_BYTES, "%s%s%s", top, top[0] != '\0' ? "/" : "", path);
    return ret_path;
}

bool buckets_explain(struct buckets *buckets, const struct tree_run *run, const char *path, enum dfs_status status)
{
    char full[DFS_TREE_PATH_BYTES];

    if ((status != DFS_READ_ONLY && status != DFS_NOT_EMPTY) || !is_for_live_tree(run))
        return false;
    if (is_in_known(buckets, entry_path(run, path, full)))
        return true;
    /* The objects also keep the directories above their bucket from being removed. */
    return status == DFS_NOT_EMPTY ? is_above_known(buckets, full) : find_bucket(buckets, run, full, 0);
}

/* The directories that two neighbors share are looked at only once. */
bool buckets_would_refuse(struct buckets *buckets, const struct tree_run *run, const char *path, const char *previous)
{
    char full[DFS_TREE_PATH_BYTES];
    char before[DFS_TREE_PATH_BYTES];
    size_t shared = 0;

    if (!is_for_live_tree(run))
        return false;
    (void)entry_path(run, path, full);
    (void)entry_path(run, previous != NULL ? previous : "", before);
    /* The last byte is left out, so that a neighbor that is a directory is looked at. */
    const size_t checked = previous != NULL && before[0] != '\0' ? strlen(before) - 1 : 0;

    while (shared < checked && full[shared] == before[shared])
        shared++;
    return is_in_known(buckets, full) || find_bucket(buckets, run, full, shared);
}

void buckets_close(struct buckets *buckets)
{
    for (size_t i = 0; i < buckets->count; i++)
        dfs_free(buckets->paths[i]);
    dfs_free(buckets->paths);
}
