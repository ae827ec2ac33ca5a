/* dfs snapshot restore and diff. */
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/subject.h"
#include "core/wire/snapshot.h"

#define UNDO_KEEP_MS (UINT64_C(24) * 3600 * 1000)

static void print_result(const struct tree_run *run, const char *name, bool is_complete)
{
    char room[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    const char *undo = run->view.undo_tick != 0
                           ? dfs_snapshot_name_with_tick(dfs_text_of(RESTORE_UNDO_NAME), run->view.undo_tick, room).at
                           : NULL;

    if (is_complete)
        tree_run_print(run, "restored from", name, json_pack("{s:s, s:s?}", "restored", name, "undo", undo));
    else if (tree_run_lacks_only_buckets(run))
        (void)fprintf(stderr, "dfs: snapshot restore: nothing in versioned buckets was restored%s%s\n",
                      undo != NULL ? "; to undo the rest, restore " : "", undo != NULL ? undo : "");
    else if (run->view.has_changed)
        (void)fprintf(stderr, "dfs: snapshot restore: the restore is incomplete; run it again%s%s\n",
                      undo != NULL ? ", or undo it by restoring " : "", undo != NULL ? undo : "");
    if (is_complete && undo != NULL && !run->json)
        (void)printf("the snapshot %s keeps the previous state for a day\n", undo);
}

/* A directory above PATH would hide a file that has taken its name, which the restore must not remove. */
static enum dfs_status check_parents(const struct subject *subject, const struct remote *remote)
{
    char path[DFS_TREE_PATH_BYTES];
    struct dfs_tree_entry entry;

    (void)dfs_tree_path(subject->directory, subject->only, path);
    for (char *slash; (slash = strrchr(path, '/')) != NULL && slash > path + strlen(subject->directory);) {
        *slash = '\0';
        if (remote_look(remote, (struct dfs_w_past){.tick = 0}, path, DFS_KIND_ANY, &entry) == DFS_OK &&
            entry.item.kind != DFS_KIND_FOLDER)
            return fault_set(DFS_EXISTS, "%s: a file or link has the name of this directory; remove it", path);
    }
    return DFS_OK;
}

static enum dfs_status restore(struct subject *subject, struct tree_run *run)
{
    const struct dfs_options *options = &subject->cli.options;
    struct dfs_sync_policy *policy = &run->policy;
    struct dfs_tree_entry entry;
    enum dfs_status rc =
        options->arguments_count > 2 ? cli_take_folder(&subject->cli, options->arguments[2], subject->only) : DFS_OK;

    if (rc != DFS_OK)
        return rc;
    if (options->arguments_count > 2 && subject->only[0] == '\0')
        return cli_bad_usage(&subject->cli, "PATH is empty; omit it to restore the whole directory");
    if (!subject_open(subject, options->arguments[1], &policy->trees[DFS_SOURCE]))
        return DFS_NOT_FOUND;
    policy->only = subject->only[0] != '\0' ? subject->only : NULL;
    const enum dfs_status status =
        remote_look(&run->remote, policy->trees[DFS_SOURCE].past, subject->only, DFS_KIND_ANY, &entry);

    if (status == DFS_NOT_FOUND)
        (void)fault_set(status, "the snapshot has no \"%s\"; PATH is relative to the directory", subject->only);
    if (status != DFS_OK || check_parents(subject, &run->remote) != DFS_OK)
        return fault_report(subject->verb, subject->directory);
    policy->mode = run->lists ? DFS_SYNC_DRY_RUN : DFS_SYNC_COPY;
    policy->removes = !tree_is_incomplete(options->arguments[1]);
    policy->revives = policy->shares_all = true;
    policy->undo = RESTORE_UNDO_NAME;
    policy->undo_keep_ms = UNDO_KEEP_MS;
    rc = tree_run(run);
    if (!run->lists)
        print_result(run, options->arguments[1], rc == DFS_OK);
    return rc;
}

enum dfs_status cli_snapshot_restore(int argc, char **argv)
{
    struct subject subject = {"snapshot restore", "RESTORE", {"argument DIR", "argument NAME"}, 3, restore,
                              .has_dry_run = true};

    return subject_run(&subject, argc, argv);
}

static enum dfs_status diff(struct subject *subject, struct tree_run *run)
{
    const struct dfs_options *options = &subject->cli.options;

    run->lists = true;
    if (!subject_open(subject, options->arguments[1], &run->policy.trees[DFS_TARGET]) ||
        (options->arguments_count > 2 && !subject_open(subject, options->arguments[2], &run->policy.trees[DFS_SOURCE])))
        return DFS_NOT_FOUND;
    return tree_run(run);
}

enum dfs_status cli_snapshot_diff(int argc, char **argv)
{
    return subject_run(&(struct subject){"snapshot diff", "DIFF", {"argument DIR", "argument OLD"}, 3, .run = diff},
                       argc, argv);
}
