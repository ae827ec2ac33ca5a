/* dfs trash ls and empty: removed and replaced versions, which metadata keeps for trash_keep. */
#include "apps/cli/trash/tree.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <string.h>

/* Reads in a session of its own, so that Ctrl-C ends a question that follows. */
static enum dfs_status read_path(const struct cli *cli, const char *path, struct trash *ret_trash)
{
    const struct trash_query query = {.prefix = path, .path = path, .matches = trash_is_in};
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, cli, true, "TRASH");

    *ret_trash = (struct trash){.count = 0};
    if (rc != DFS_OK)
        return rc;
    rc = trash_read(&session, &query, ret_trash);
    cli_session_close(&session);
    return rc;
}

static uint64_t bytes_of(const struct trash *trash)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < trash->count; i++)
        bytes = cli_size_add(bytes, trash->versions[i].bytes);
    return bytes;
}

/* dfs trash ls ----------------------------------------------------------------------------------------------------- */

static const char *nothing(const struct cli *cli)
{
    return cli->operands_count > 1 ? "the trash has nothing at this path" : "the trash is empty";
}

/* Other directories are evident from the paths below them. */
static void print_folders(const struct trash *trash)
{
    for (size_t i = 0; i < trash->folders_count; i++) {
        const struct removed *folder = &trash->folders[i];
        char times[2][CLI_TIME_BYTES];
        char path[CLI_SHOWN_BYTES];

        if (folder->is_empty)
            (void)printf("%8s  %10s  %-19s  %-19s  %s/\n", "-", "-", cli_time(folder->removed_ms, times[0]),
                         cli_time(folder->due_ms, times[1]), cli_shown(folder->path, path));
    }
}

static void print_trash(const struct cli *cli, struct trash *trash, const char *fate)
{
    const size_t rows = trash->count + trash_survey(trash);
    json_t *list = cli->json ? json_array() : NULL;
    char size[CLI_SIZE_BYTES];

    if (list == NULL && rows > 0)
        (void)printf(" VERSION        SIZE  REMOVED              KEPT UNTIL           PATH\n");
    for (size_t i = 0; i < trash->count; i++) {
        const struct removed *version = &trash->versions[i];
        char removed[CLI_TIME_BYTES];
        char due[CLI_TIME_BYTES];
        char path[CLI_SHOWN_BYTES];

        if (list != NULL)
            (void)json_array_append_new(
                list, json_pack("{s:s, s:o, s:o, s:o, s:o, s:b}", "path", version->path, "version",
                                cli_json_number(version->version), "size", cli_json_number(version->bytes),
                                "removed_ms", cli_json_number(version->removed_ms), "due_ms",
                                cli_json_number(version->due_ms), "replaced", (int)version->replaced));
        else
            (void)printf("%8llu  %10s  %-19s  %-19s  %s%s\n", (unsigned long long)version->version,
                         cli_size(version->bytes, size), cli_time(version->removed_ms, removed),
                         cli_time(version->due_ms, due), cli_shown(version->path, path),
                         version->replaced ? " (an older version)" : "");
    }
    if (list != NULL) {
        cli_print_json(list);
        return;
    }
    print_folders(trash);
    if (rows == 0)
        (void)printf("%s\n", nothing(cli));
    else
        (void)printf("%zu version%s, %s%s\n", trash->count, cli_plural(trash->count), cli_size(bytes_of(trash), size),
                     fate);
}

/* dfs trash empty -------------------------------------------------------------------------------------------------- */

static bool is_agreed(const struct trash *trash)
{
    char question[CLI_WORDS_BYTES];
    char size[CLI_SIZE_BYTES];

    (void)snprintf(question, sizeof question, "Permanently delete %zu version%s (%s)%s from the trash?", trash->count,
                   trash->count == 1 ? "" : "s", cli_size(bytes_of(trash), size),
                   trash->count == 0 ? " and the empty directories" : "");
    return cli_ask(question);
}

static enum dfs_status purge(const struct cli *cli, const struct trash *trash, size_t *ret_done)
{
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, cli, true, "PURGE");

    if (rc != DFS_OK)
        return rc;
    rc = trash_change(&session, cli, DFS_CLIENT_PURGE, trash, ret_done);
    if (rc == DFS_OK)
        rc = trash_purge_folders(&session, trash);
    cli_session_close(&session);
    return rc;
}

static enum dfs_status empty(const struct cli *cli, const struct trash *trash, bool yes)
{
    size_t done = 0;
    enum dfs_status rc = DFS_OK;

    if (trash->count + trash->folders_count > 0 && !yes && !is_agreed(trash))
        rc = cli_bad_usage(cli, "nothing was deleted");
    else if (trash->count + trash->folders_count > 0)
        rc = purge(cli, trash, &done);
    if (rc == DFS_OK && !cli->json && trash->count == 0)
        (void)printf("0 versions deleted; %s\n", nothing(cli));
    else if (rc == DFS_OK && !cli->json)
        (void)printf("%zu version%s deleted; the data servers are freeing what no snapshot or copy shares\n", done,
                     done == 1 ? "" : "s");
    return rc;
}

/* dfs trash -------------------------------------------------------------------------------------------------------- */

enum { TRASH_YES, TRASH_DRY_RUN };
static const struct dfs_option trash_list[] = {
    [TRASH_YES] = {"yes", 0, NULL, "do not ask for confirmation"},
    [TRASH_DRY_RUN] = {"dry-run", 0, NULL, "only list what would be deleted"},
    CLI_OPTIONS,
};

enum dfs_status cli_trash(int argc, char **argv)
{
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    struct cli cli;
    struct trash trash;
    bool is_empty;
    bool yes = false;
    bool dry_run = false;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "trash", trash_list, sizeof trash_list / sizeof trash_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        *(at == TRASH_YES ? &yes : &dry_run) = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 1, 2, "subcommand");
    if (rc != DFS_OK)
        return rc;
    is_empty = cli_is(&cli, "empty") && !dry_run;
    if (is_empty)
        rc = cli_can_ask(&cli, yes, "emptying the trash deletes files permanently");
    if (rc == DFS_OK && cli.operands_count == 2)
        rc = cli_take_folder(&cli, cli.operands[1], path);
    if (rc != DFS_OK)
        return rc;
    rc = read_path(&cli, path, &trash);
    if (rc == DFS_OK && is_empty)
        rc = empty(&cli, &trash, yes);
    else if (rc == DFS_OK)
        print_trash(&cli, &trash, dry_run ? " would be deleted" : "");
    trash_close(&trash);
    return rc;
}
