/* dfs trash ls and empty: removed and replaced versions, which metadata keeps for trash_keep. */
#include "apps/cli/trash/tree.h"

#include <stdio.h>

/* Closes the session afterwards, so that Ctrl-C ends a question that follows. Close the result in any case. */
static enum dfs_status read_operand(struct cli *cli, struct trash *ret_trash)
{
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    const struct trash_query query = {.prefix = path, .path = path, .matches = trash_is_in};
    enum dfs_status status = DFS_OK;

    *ret_trash = (struct trash){};
    if (cli->operands_count > 0)
        status = cli_take_folder(cli, cli->operands[0], path);
    if (status == DFS_OK)
        status = cli_connect(cli, "TRASH");
    if (status == DFS_OK)
        status = trash_read(&cli->session, &query, ret_trash);
    cli_session_close(&cli->session);
    return status;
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
    return cli->operands_count > 0 ? "the trash has nothing at this path" : "the trash is empty";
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

static void print_json(const struct trash *trash)
{
    json_t *list = json_array();

    for (size_t i = 0; i < trash->count; i++) {
        const struct removed *version = &trash->versions[i];

        (void)json_array_append_new(
            list, json_pack("{s:s, s:o, s:o, s:o, s:o, s:b}", "path", version->path, "version",
                            cli_json_number(version->version), "size", cli_json_number(version->bytes), "removed_ms",
                            cli_json_number(version->removed_ms), "due_ms", cli_json_number(version->due_ms),
                            "replaced", (int)version->replaced));
    }
    cli_print_json(list);
}

static void print_table(const struct trash *trash, const char *fate)
{
    char size[CLI_SIZE_BYTES];
    char times[2][CLI_TIME_BYTES];
    char path[CLI_SHOWN_BYTES];

    (void)printf(" VERSION        SIZE  REMOVED              KEPT UNTIL           PATH\n");
    for (size_t i = 0; i < trash->count; i++) {
        const struct removed *version = &trash->versions[i];

        (void)printf("%8llu  %10s  %-19s  %-19s  %s%s\n", (unsigned long long)version->version,
                     cli_size(version->bytes, size), cli_time(version->removed_ms, times[0]),
                     cli_time(version->due_ms, times[1]), cli_shown(version->path, path),
                     version->replaced ? " (an older version)" : "");
    }
    print_folders(trash);
    (void)printf("%zu version%s, %s%s\n", trash->count, cli_plural(trash->count), cli_size(bytes_of(trash), size),
                 fate);
}

static enum dfs_status list_with_fate(struct cli *cli, const char *fate)
{
    struct trash trash;
    const enum dfs_status status = read_operand(cli, &trash);

    if (status == DFS_OK && cli->json)
        print_json(&trash);
    else if (status == DFS_OK && trash.count + trash_survey(&trash) > 0)
        print_table(&trash, fate);
    else if (status == DFS_OK)
        (void)printf("%s\n", nothing(cli));
    trash_close(&trash);
    return status;
}

static enum dfs_status list(struct cli *cli)
{
    return list_with_fate(cli, "");
}

CLI_COMMAND(trash_ls, list, .optional = 1);

/* dfs trash empty -------------------------------------------------------------------------------------------------- */

struct empty {
    bool yes;
    bool dry_run;
};

static const struct cli_option empty_options[] = {
    CLI_FLAG(empty, yes, "yes", 0, "do not ask for confirmation"),
    CLI_FLAG(empty, dry_run, "dry-run", 0, "only list what would be deleted"),
};

static bool is_agreed(const struct trash *trash)
{
    char question[CLI_WORDS_BYTES];
    char size[CLI_SIZE_BYTES];

    (void)snprintf(question, sizeof question, "Permanently delete %zu version%s (%s)%s from the trash?", trash->count,
                   cli_plural(trash->count), cli_size(bytes_of(trash), size),
                   trash->count == 0 ? " and the empty directories" : "");
    return cli_ask(question);
}

static enum dfs_status purge(struct cli *cli, const struct trash *trash, bool yes, size_t *ret_done)
{
    if (!yes && !is_agreed(trash))
        return cli_bad_usage(cli, "nothing was deleted");
    enum dfs_status status = cli_connect(cli, "PURGE");

    if (status == DFS_OK)
        status = trash_change(cli, DFS_CLIENT_PURGE, trash, ret_done);
    if (status == DFS_OK)
        status = trash_purge_folders(&cli->session, trash);
    return status;
}

static enum dfs_status empty(struct cli *cli, const struct empty *given)
{
    struct trash trash = {};
    size_t done = 0;

    if (given->dry_run)
        return list_with_fate(cli, " would be deleted");
    enum dfs_status status = cli_can_ask(cli, given->yes, "emptying the trash deletes files permanently");

    if (status == DFS_OK)
        status = read_operand(cli, &trash);
    if (status == DFS_OK && trash.count + trash.folders_count > 0)
        status = purge(cli, &trash, given->yes, &done);
    if (status == DFS_OK && !cli->json && trash.count == 0)
        (void)printf("0 versions deleted; %s\n", nothing(cli));
    else if (status == DFS_OK && !cli->json)
        (void)printf("%zu version%s deleted; the data servers are freeing what no snapshot or copy shares\n", done,
                     cli_plural(done));
    trash_close(&trash);
    return status;
}

CLI_COMMAND_WITH(trash_empty, empty, empty, empty_options, .optional = 1);
