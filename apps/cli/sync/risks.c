#include "apps/cli/sync/risks.h"

#include <unistd.h>

/* Each is printed with the number, its noun, and the target. */
static const struct {
    const char *nouns[2];
    const char *fact;
    const char *advice;
} texts[DFS_RISK_KINDS] = {
    [DFS_RISK_FILLS_PARENT] = {{"directory", "directories"},
                               "with the name of the source exists in",
                               "the target must be the copy itself, so you probably mean that directory"},
    [DFS_RISK_EMPTIES] = {{"file", "files"},
                          "would be removed, which is all or most of",
                          "check the order of the operands, and that the source is complete and mounted"},
    [DFS_RISK_REPLACES_NEWER] = {{"newer file", "newer files"},
                                 "would be replaced by older content in",
                                 "check the direction of the copy; put -r and get -r can skip them with --keep-newer"},
    [DFS_RISK_REMOVES_NEWER] = {{"file", "files"},
                                "that no copy has put there would be removed from",
                                "check the direction of the copy, and that all of the source is mounted"},
    [DFS_RISK_TAKES_OVER] = {{"directory", "directories"},
                             "in use would get another owner or other permissions in",
                             "the target must be the copy itself, not its parent or another user's directory"},
    [DFS_RISK_DISOWNS] = {{"file", "files"},
                          "of other users would get another owner in",
                          "put keeps the owner of the local file; get keeps owners with -r --archive, as root"},
    [DFS_RISK_REOPENS] = {{"entry", "entries"},
                          "with permissions that were restricted later would be opened again in",
                          "check the direction of the copy"},
    [DFS_RISK_NESTS] = {{"entry", "entries"},
                        "of the source can be found one level up, but a second copy would be made in",
                        "to update the existing copy, add /. to the source"},
    [DFS_RISK_ENTERS_MOUNT] = {{"mounted file system", "mounted file systems"},
                               "would be emptied in",
                               "--one-file-system skips mount points"},
};

static void print_risk(const struct tree_run *run, enum dfs_sync_risk_kind kind, const struct dfs_sync_risk *risk)
{
    const struct dfs_sync_tree *target = &run->policy.trees[DFS_TARGET];
    char shown[CLI_SHOWN_BYTES];

    if (kind == DFS_RISK_ITSELF) {
        (void)fputs(
            "dfs: warning: the local directory is on a mount of the cluster, and the source and the target overlap\n",
            stderr);
        return;
    }
    if (kind != DFS_RISK_QUOTA)
        (void)fprintf(stderr, "dfs: warning: %llu %s %s %s%s:\n", (unsigned long long)risk->count,
                      texts[kind].nouns[risk->count != 1], texts[kind].fact,
                      target->site == DFS_SITE_LOCAL ? "the local " : "the cluster's /",
                      cli_shown(target->path, shown));
    for (size_t i = 0; i < DFS_RISK_EXAMPLES && risk->examples[i] != NULL; i++) {
        const char *example = risk->examples[i][0] != '\0' ? risk->examples[i]
                              : run->policy.is_file        ? target->path
                                                           : "./";

        (void)fprintf(stderr, "%s%s\n", kind == DFS_RISK_QUOTA ? "dfs: warning: " : "    ", cli_shown(example, shown));
    }
    if (risk->count > DFS_RISK_EXAMPLES)
        (void)fprintf(stderr, "    and %llu more\n", (unsigned long long)(risk->count - DFS_RISK_EXAMPLES));
    if (texts[kind].advice != NULL)
        (void)fprintf(stderr, "dfs: hint: %s\n", texts[kind].advice);
}

static void take_setting(void *ctx, const struct dfs_client_result *result)
{
    *(bool *)ctx = ((const struct dfs_m_mount_defaults_done *)result->message)->refuses_risks != 0;
}

/* A setting that cannot be read is no consent. */
static bool is_refused_by_cluster(const struct tree_run *run)
{
    bool refuses = true;

    (void)remote_call(&run->remote, DFS_CLIENT_MOUNT_DEFAULTS, &(struct dfs_m_mount_defaults){0}, take_setting,
                      &refuses);
    return refuses;
}

bool risks_are_accepted(const struct tree_run *run, const struct dfs_sync_risk risks[DFS_RISK_KINDS])
{
    if (run->is_forced)
        return true;
    for (enum dfs_sync_risk_kind kind = 0; kind < DFS_RISK_KINDS; kind++) {
        if (risks[kind].count > 0)
            print_risk(run, kind, &risks[kind]);
    }
    if (run->policy.mode != DFS_SYNC_COPY)
        return true;
    if (isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1)
        return cli_ask("Continue?");
    return !is_refused_by_cluster(run);
}
