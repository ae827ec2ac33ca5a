#include "apps/cli/snapshot/subject.h"

#include "core/wire/snapshot.h"

enum dfs_status subject_open(struct subject *subject, struct cli *cli, const char *verb)
{
    const struct dfs_sync_tree live = {DFS_SITE_FIRST, .path = subject->directory};
    enum dfs_status status = cli_take_folder(cli, cli->operands[0], subject->directory);

    subject->run = (struct tree_run){{{live, live}, .mode = DFS_SYNC_DRY_RUN, .removes = true},
                                     {&cli->session, nullptr},
                                     verb,
                                     .shown = live.path,
                                     .json = cli->json};
    if (status == DFS_OK)
        status = cli_connect(cli, verb);
    if (status == DFS_OK && tree_snapshots_ever(&subject->run.remote, live.path, &subject->snapshots) != DFS_OK)
        status = fault_report(verb, live.path);
    return status;
}

void subject_close(struct subject *subject)
{
    tree_snapshots_close(&subject->snapshots);
}

/* A stolen account must not be able to pass its own snapshot off as a protected one. */
static enum dfs_status check_hidden(const struct tree_snapshots *list, const struct tree_snapshot *snapshot)
{
    for (size_t i = 0; snapshot != nullptr && !snapshot->is_protected && i < list->count; i++)
        if (list->at[i].is_protected && strcmp(list->at[i].name, snapshot->name) == 0)
            return fault_set(
                DFS_EXISTS, "the snapshot \"%s\" by %s hides a protected one of /%s; delete it, or name that directory",
                snapshot->name, snapshot->account, list->at[i].path);
    return DFS_OK;
}

enum dfs_status subject_find(const struct subject *subject, const char *name, struct dfs_sync_tree *ret_tree)
{
    const struct tree_snapshot *snapshot = tree_snapshot_named(&subject->snapshots, name);

    *ret_tree = tree_snapshot_tree(DFS_SITE_FIRST, subject->directory, snapshot);
    if (snapshot == nullptr)
        (void)fault_set(DFS_NOT_FOUND, "there is no snapshot \"%s\" of this directory; see dfs snapshot list", name);
    else if (check_hidden(&subject->snapshots, snapshot) == DFS_OK)
        return DFS_OK;
    return fault_report(subject->run.verb, subject->directory);
}

enum dfs_status subject_check_path(const struct remote *remote, const char *path)
{
    char directory[DFS_TREE_PATH_BYTES];
    char *name = strstr(dfs_tree_path("", path, directory), "/" DFS_SNAPSHOTS_NAME "/");
    struct tree_snapshots list;

    if (name == nullptr)
        return DFS_OK;
    name[0] = '\0';
    name += sizeof DFS_SNAPSHOTS_NAME + 1;
    (void)tree_snapshots(remote, directory, &list);
    const enum dfs_status status = check_hidden(&list, tree_snapshot_named(&list, strsep(&name, "/")));

    tree_snapshots_close(&list);
    if (status != DFS_OK)
        return fault_report("COPY", path);
    return DFS_OK;
}
