/* dfs snapshot restore. It compares with a new snapshot instead of the live tree, so it removes only what is kept. */
#include "apps/cli/snapshot/cluster_target.h"
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/removal.h"
#include "apps/cli/snapshot/subject.h"
#include "core/base/mem.h"
#include "core/wire/snapshot.h"

#include <stdio.h>

#define UNDO_NAME "before-restore"
#define UNDO_KEEP_MS (UINT64_C(24) * 3600 * 1000)

/* A file or a directory, or both. */
static enum dfs_status check_path(const struct tree *tree, const char *path)
{
    char directory[TREE_PATH_BYTES];
    struct tree_item item;
    enum dfs_status status = tree_look(tree, path, &item);

    dfs_free(item.target);
    (void)snprintf(directory, sizeof directory, "%s/", path);
    if (status == DFS_NOT_FOUND || status == DFS_IS_A_FOLDER)
        status = tree_look(tree, directory, &item);
    if (status == DFS_NOT_FOUND)
        return fault_set(status, "the snapshot has no \"%s\"; PATH is relative to the directory", path);
    return status;
}

static void take_tick(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_changed *changed = result->message;

    *(uint64_t *)ctx = changed->version;
    if (!dfs_text_equal(changed->words, dfs_text_of(dfs_status_words(DFS_OK))))
        (void)fprintf(stderr, "dfs: warning: %s\n", dfs_quote(changed->words.at, changed->words.count).text);
}

static enum dfs_status take_undo(struct subject *subject, char ret_name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1])
{
    const struct dfs_m_set_snapshot request = {.path = dfs_text_of(subject->directory),
                                               .name = dfs_text_of(UNDO_NAME),
                                               .keep_ms = UNDO_KEEP_MS,
                                               .adds_tick = 1};
    uint64_t tick = 0;
    const enum dfs_status status = remote_call(&subject->remote, DFS_CLIENT_SET_SNAPSHOT, &request, take_tick, &tick);

    if (status != DFS_OK)
        return status;
    (void)dfs_snapshot_name_with_tick(request.name, tick, ret_name);
    tree_snapshots_close(&subject->snapshots);
    return tree_snapshots(&subject->remote, subject->directory, &subject->snapshots);
}

/* Only a few of them are kept, so one that undoes nothing must not displace another. */
static void drop_undo(struct subject *subject, const char *undo)
{
    const struct dfs_m_set_snapshot request = {
        .path = dfs_text_of(subject->directory), .name = dfs_text_of(undo), .deletes = 1};

    (void)remote_call(&subject->remote, DFS_CLIENT_SET_SNAPSHOT, &request, NULL, NULL); /* or it expires */
}

static bool changes_anything(const struct diff *diff)
{
    for (size_t i = 0; i < diff->count; i++)
        if (diff->at[i]->differs || diff->at[i]->is_touched)
            return true;
    return false;
}

/* `undo` NULL: nothing was changed. */
static void print_result(const struct subject *subject, const struct diff *diff, uint64_t bytes, const char *undo)
{
    const char *name = subject->cli.options.arguments[1];
    json_t *object = subject->cli.json ? json_pack("{s:s, s:s?}", "restored", name, "undo", undo) : NULL;
    char shown[CLI_SHOWN_BYTES];

    if (object == NULL)
        (void)printf("restored from %s: ", cli_shown(name, shown));
    apply_print(diff, bytes, object);
    if (object != NULL)
        cli_print_json_line(object);
    else if (undo != NULL)
        (void)printf("the snapshot %s keeps the previous state for a day\n", undo);
}

static int restore(struct subject *subject, const struct tree *wanted, const char *only, const char *undo)
{
    struct cluster_target to = cluster_target(&subject->remote, subject->directory);
    struct tree now;
    struct diff diff = {.old = &now, .new = wanted, .only = only, .by_content = true, .is_shown = !subject->cli.json};
    const bool is_planned = subject_open(subject, undo, &now) && diff_run(&diff) && removal_is_safe(&diff);
    const bool is_good = is_planned && apply_run(&diff, &to.target, NULL, subject->verb);
    const bool has_effect = is_planned && changes_anything(&diff);

    if (!has_effect)
        drop_undo(subject, undo);
    if (is_good)
        print_result(subject, &diff, to.target.meter.bytes, has_effect ? undo : NULL);
    else if (!is_planned)
        (void)fprintf(stderr, "dfs: snapshot restore: nothing was changed\n");
    else
        (void)fprintf(stderr,
                      "dfs: snapshot restore: the restore is incomplete; run it again, or undo it by restoring %s\n",
                      undo);
    diff_close(&diff);
    return is_good ? 0 : dfs_status_exit_code(DFS_IO);
}

static int run(struct subject *subject)
{
    const struct dfs_options *options = &subject->cli.options;
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    char undo[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    struct tree wanted;
    const int rc = options->arguments_count > 2 ? cli_take_folder(&subject->cli, options->arguments[2], path) : -1;

    if (rc >= 0)
        return rc;
    if (options->arguments_count > 2 && path[0] == '\0')
        return cli_bad_usage(&subject->cli, "PATH is empty; omit it to restore the whole directory");
    if (!subject_open(subject, options->arguments[1], &wanted))
        return dfs_status_exit_code(DFS_NOT_FOUND);
    if ((path[0] != '\0' && check_path(&wanted, path) != DFS_OK) || take_undo(subject, undo) != DFS_OK)
        return fault_report(subject->verb, subject->directory);
    return restore(subject, &wanted, path[0] != '\0' ? path : NULL, undo);
}

int cli_snapshot_restore(int argc, char **argv)
{
    struct subject subject = {.command = "snapshot restore",
                              .verb = "RESTORE",
                              .arguments = {"argument DIR", "argument NAME"},
                              .arguments_max = 3,
                              .run = run};

    return subject_run(&subject, argc, argv);
}
