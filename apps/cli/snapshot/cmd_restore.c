/* dfs snapshot restore and diff. */
#include "apps/cli/snapshot/subject.h"
#include "core/wire/snapshot.h"

#define UNDO_KEEP_MS (UINT64_C(24) * 3600 * 1000)

struct restore {
    bool is_dry;
};

static const struct cli_option options[] = {
    CLI_FLAG(restore, is_dry, "dry-run", 0, "list what would be added (+), modified (M), removed (-) or renamed (R)"),
};

static void print_incomplete(const char *words, const char *advice, const char *undo)
{
    if (undo != nullptr)
        (void)fprintf(stderr, "dfs: snapshot restore: %s%s %s\n", words, advice, undo);
    else
        (void)fprintf(stderr, "dfs: snapshot restore: %s\n", words);
}

static void print_result(const struct tree_run *run, const char *name, bool is_complete)
{
    char room[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    const char *undo = nullptr;

    if (run->view.undo_tick != 0)
        undo = dfs_snapshot_name_with_tick(dfs_text_of(RESTORE_UNDO_NAME), run->view.undo_tick, room).at;
    if (is_complete)
        tree_run_print(run, "restored from", name, json_pack("{s:s, s:s?}", "restored", name, "undo", undo));
    else if (tree_run_lacks_only_buckets(run))
        print_incomplete("nothing in versioned buckets was restored", "; to undo the rest, restore", undo);
    else if (run->view.has_changed)
        print_incomplete("the restore is incomplete; run it again", ", or undo it by restoring", undo);
    if (is_complete && undo != nullptr && !run->json)
        (void)printf("the snapshot %s keeps the previous state for a day\n", undo);
}

/* A directory above PATH would hide a file that has taken its name, which the restore must not remove. */
static enum dfs_status check_parents(const struct subject *subject, const char *only)
{
    const struct remote *remote = &subject->run.remote;
    char path[DFS_TREE_PATH_BYTES];
    struct dfs_tree_entry entry;

    (void)dfs_tree_path(subject->directory, only, path);
    for (char *slash; (slash = strrchr(path, '/')) != nullptr && slash > path + strlen(subject->directory);) {
        *slash = '\0';
        if (remote_look(remote, (struct dfs_w_past){.tick = 0}, path, DFS_KIND_ANY, &entry) == DFS_OK &&
            entry.item.kind != DFS_KIND_FOLDER)
            return fault_set(DFS_EXISTS, "%s: a file or link has the name of this directory; remove it", path);
    }
    return DFS_OK;
}

static enum dfs_status run_restore(struct cli *cli, const struct restore *given)
{
    [[gnu::cleanup(subject_close)]] struct subject subject = {};
    struct tree_run *run = &subject.run;
    struct dfs_sync_policy *policy = &run->policy;
    const char *name = cli->operands[1];
    char only[DFS_PATH_BYTES_MAX + 1] = "";
    struct dfs_tree_entry entry;
    enum dfs_status status = subject_open(&subject, cli, "RESTORE");

    if (status == DFS_OK && cli->operands_count > 2) {
        status = cli_take_folder(cli, cli->operands[2], only);
        if (status == DFS_OK && only[0] == '\0')
            return cli_bad_usage(cli, "PATH is empty; omit it to restore the whole directory");
        policy->only = only;
    }
    if (status == DFS_OK)
        status = subject_find(&subject, name, &policy->trees[DFS_SOURCE]);
    if (status != DFS_OK)
        return status;
    status = remote_look(&run->remote, policy->trees[DFS_SOURCE].past, only, DFS_KIND_ANY, &entry);
    if (status == DFS_NOT_FOUND)
        (void)fault_set(status, "the snapshot has no \"%s\"; PATH is relative to the directory", only);
    if (status != DFS_OK || check_parents(&subject, only) != DFS_OK)
        return fault_report(run->verb, subject.directory);
    run->lists = given->is_dry;
    policy->mode = given->is_dry ? DFS_SYNC_DRY_RUN : DFS_SYNC_COPY;
    policy->removes = !tree_is_incomplete(name);
    policy->revives = policy->shares_all = true;
    policy->undo = RESTORE_UNDO_NAME;
    policy->undo_keep_ms = UNDO_KEEP_MS;
    status = tree_run(run);
    if (!given->is_dry)
        print_result(run, name, status == DFS_OK);
    return status;
}

CLI_COMMAND_WITH(snapshot_restore, run_restore, restore, options, .required = {"argument DIR", "argument NAME"},
                 .optional = 1);

static enum dfs_status run_diff(struct cli *cli)
{
    [[gnu::cleanup(subject_close)]] struct subject subject = {};
    struct dfs_sync_tree *trees = subject.run.policy.trees;
    enum dfs_status status = subject_open(&subject, cli, "DIFF");

    if (status == DFS_OK)
        status = subject_find(&subject, cli->operands[1], &trees[DFS_TARGET]);
    if (status == DFS_OK && cli->operands_count > 2)
        status = subject_find(&subject, cli->operands[2], &trees[DFS_SOURCE]);
    if (status != DFS_OK)
        return status;
    subject.run.lists = true;
    return tree_run(&subject.run);
}

CLI_COMMAND(snapshot_diff, run_diff, .required = {"argument DIR", "argument OLD"}, .optional = 1);
