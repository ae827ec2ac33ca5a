#include "apps/cli/snapshot/subject.h"

static int run(void *ctx)
{
    struct subject *subject = ctx;
    const int rc = tree_snapshots(&subject->remote, subject->directory, &subject->snapshots) == DFS_OK
                       ? subject->run(subject)
                       : fault_report(subject->verb, subject->directory);

    tree_snapshots_close(&subject->snapshots);
    return rc;
}

int subject_run(struct subject *subject, int argc, char **argv)
{
    static const struct dfs_option list[] = {CLI_OPTIONS};
    struct cli_options *cli = &subject->cli;
    struct cli_session session;
    int least = 0;

    cli_options_init(cli, subject->command, list, sizeof list / sizeof list[0]);
    if (cli_options_next(cli, argc, argv) == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    while (least < 3 && subject->arguments[least] != NULL)
        least++;
    const int given = cli->options.arguments_count;
    int rc = cli_check_arguments(cli, least, subject->arguments_max, subject->arguments[given < least ? given : 0]);

    if (rc < 0)
        rc = cli_take_folder(cli, cli->options.arguments[0], subject->directory);
    if (rc >= 0)
        return rc;
    rc = cli_session_open(&session, cli, true, subject->verb);
    if (rc != 0)
        return rc;
    subject->remote.session = &session;
    rc = remote_run(&session, NULL, run, subject);
    subject->remote.session = NULL;
    cli_session_close(&session);
    return rc;
}

/* A stolen account must not be able to pass its own snapshot off as a protected one. */
static const struct tree_snapshot *hidden_by(const struct tree_snapshots *list, const struct tree_snapshot *snapshot)
{
    for (size_t i = 0; snapshot != NULL && !snapshot->is_protected && i < list->count; i++)
        if (list->at[i].is_protected && strcmp(list->at[i].name, snapshot->name) == 0)
            return &list->at[i];
    return NULL;
}

bool subject_open_snapshot(const struct subject *subject, const struct tree_snapshot *snapshot, struct tree *ret_tree)
{
    if (tree_open(&subject->remote, subject->directory, snapshot, ret_tree) == DFS_OK)
        return true;
    (void)fault_report(subject->verb, subject->directory);
    return false;
}

bool subject_open(const struct subject *subject, const char *name, struct tree *ret_tree)
{
    const struct tree_snapshot *snapshot = name != NULL ? tree_snapshot_named(&subject->snapshots, name) : NULL;
    const struct tree_snapshot *hidden = hidden_by(&subject->snapshots, snapshot);

    if (hidden != NULL)
        (void)fault_set(DFS_EXISTS,
                        "the snapshot \"%s\" by %s hides a protected one of /%s; delete it, or name that directory",
                        name, snapshot->account, hidden->path);
    else if (name != NULL && snapshot == NULL)
        (void)fault_set(DFS_NOT_FOUND, "there is no snapshot \"%s\" of this directory; see dfs snapshot list", name);
    else
        return subject_open_snapshot(subject, snapshot, ret_tree);
    (void)fault_report(subject->verb, subject->directory);
    return false;
}
