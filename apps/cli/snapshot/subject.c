#include "apps/cli/snapshot/subject.h"

#include "core/wire/snapshot.h"

enum dfs_status subject_run(struct subject *subject, int argc, char **argv)
{
    static const struct dfs_option list[] = {
        {"dry-run", 0, NULL, "list what would be added (+), modified (M), removed (-) or renamed (R)"}, CLI_OPTIONS};
    struct cli *cli = &subject->cli;
    struct cli_session session;
    const struct dfs_sync_tree live = {DFS_SITE_FIRST, .path = subject->directory};
    struct tree_run run = {
        {{live, live}, .mode = DFS_SYNC_DRY_RUN, .removes = true}, {&session, NULL}, subject->verb, .shown = live.path};
    int least = 0;
    int at;

    cli_options_init(cli, subject->command, list + !subject->has_dry_run,
                     sizeof list / sizeof list[0] - !subject->has_dry_run);
    while ((at = cli_options_next(cli, argc, argv)) >= 0)
        run.lists = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    while (least < 3 && subject->arguments[least] != NULL)
        least++;
    const int given = cli->operands_count;
    enum dfs_status rc =
        cli_check_arguments(cli, least, subject->arguments_max, subject->arguments[given < least ? given : 0]);

    if (rc == DFS_OK)
        rc = cli_take_folder(cli, cli->operands[0], subject->directory);
    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&session, cli, true, subject->verb);
    if (rc != DFS_OK)
        return rc;
    run.json = cli->json;
    rc = tree_snapshots_ever(&run.remote, subject->directory, &subject->snapshots) == DFS_OK
             ? subject->run(subject, &run)
             : fault_report(subject->verb, subject->directory);
    tree_snapshots_close(&subject->snapshots);
    cli_session_close(&session);
    return rc;
}

/* A stolen account must not be able to pass its own snapshot off as a protected one. */
static enum dfs_status check_hidden(const struct tree_snapshots *list, const struct tree_snapshot *snapshot)
{
    for (size_t i = 0; snapshot != NULL && !snapshot->is_protected && i < list->count; i++)
        if (list->at[i].is_protected && strcmp(list->at[i].name, snapshot->name) == 0)
            return fault_set(
                DFS_EXISTS, "the snapshot \"%s\" by %s hides a protected one of /%s; delete it, or name that directory",
                snapshot->name, snapshot->account, list->at[i].path);
    return DFS_OK;
}

bool subject_open(const struct subject *subject, const char *name, struct dfs_sync_tree *ret_tree)
{
    const struct tree_snapshot *snapshot = tree_snapshot_named(&subject->snapshots, name);

    *ret_tree = tree_snapshot_tree(DFS_SITE_FIRST, subject->directory, snapshot);
    if (snapshot == NULL)
        (void)fault_set(DFS_NOT_FOUND, "there is no snapshot \"%s\" of this directory; see dfs snapshot list", name);
    return (snapshot != NULL && check_hidden(&subject->snapshots, snapshot) == DFS_OK) ||
           fault_report(subject->verb, subject->directory) == DFS_OK;
}

bool subject_check_path(const struct remote *remote, const char *path)
{
    char directory[DFS_TREE_PATH_BYTES];
    char *name = strstr(dfs_tree_path("", path, directory), "/" DFS_SNAPSHOTS_NAME "/");
    struct tree_snapshots list;

    if (name == NULL)
        return true;
    name[0] = '\0';
    name += sizeof DFS_SNAPSHOTS_NAME + 1;
    (void)tree_snapshots(remote, directory, &list);
    const enum dfs_status status = check_hidden(&list, tree_snapshot_named(&list, strsep(&name, "/")));

    tree_snapshots_close(&list);
    return status == DFS_OK || fault_report("COPY", path) == DFS_OK;
}
