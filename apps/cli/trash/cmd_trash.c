/* dfs trash ls and empty: removed and replaced versions, which metadata keeps for trash_keep. */
#include "apps/cli/trash/trash.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <string.h>

/* Reads in a session of its own, so that Ctrl-C ends a question that follows. */
static int read_path(const struct cli_options *cli, const char *path, struct trash *ret_trash)
{
    const struct trash_query query = {.prefix = path, .path = path, .matches = trash_is_in};
    struct cli_session session;
    int rc = cli_session_open(&session, cli, true, "TRASH");

    *ret_trash = (struct trash){.count = 0};
    if (rc != 0)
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

static const char *nothing(const struct cli_options *cli)
{
    return cli->options.arguments_count > 1 ? "the trash has nothing at this path" : "the trash is empty";
}

static void print_trash(const struct cli_options *cli, const struct trash *trash)
{
    json_t *list = cli->json ? json_array() : NULL;
    char size[CLI_SIZE_BYTES];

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
            (void)printf("%s%8llu  %10s  %-19s  %-19s  %s%s\n",
                         i == 0 ? " VERSION        SIZE  REMOVED              KEPT UNTIL           PATH\n" : "",
                         (unsigned long long)version->version, cli_size(version->bytes, size),
                         cli_time(version->removed_ms, removed), cli_time(version->due_ms, due),
                         cli_shown(version->path, path), version->replaced ? " (an older version)" : "");
    }
    if (list != NULL)
        cli_print_json(list);
    else if (trash->count == 0)
        (void)printf("%s\n", nothing(cli));
    else
        (void)printf("%zu version%s, %s\n", trash->count, cli_plural(trash->count), cli_size(bytes_of(trash), size));
}

/* dfs trash empty -------------------------------------------------------------------------------------------------- */

static bool is_agreed(const struct trash *trash)
{
    char question[CLI_WORDS_BYTES];
    char size[CLI_SIZE_BYTES];

    (void)snprintf(question, sizeof question, "Permanently delete %zu version%s (%s) from the trash?", trash->count,
                   trash->count == 1 ? "" : "s", cli_size(bytes_of(trash), size));
    return cli_ask(question);
}

static int purge(const struct cli_options *cli, const struct trash *trash, size_t *ret_done)
{
    struct cli_session session;
    int rc = cli_session_open(&session, cli, true, "PURGE");

    if (rc != 0)
        return rc;
    rc = trash_change(&session, cli, DFS_CLIENT_PURGE, trash, ret_done);
    cli_session_close(&session);
    return rc;
}

static int empty(const struct cli_options *cli, const struct trash *trash, bool yes)
{
    size_t done = 0;
    int rc = 0;

    if (trash->count > 0 && !yes && !is_agreed(trash))
        rc = cli_bad_usage(cli, "nothing was deleted");
    else if (trash->count > 0)
        rc = purge(cli, trash, &done);
    if (rc == 0 && !cli->json && trash->count == 0)
        (void)printf("0 versions deleted; %s\n", nothing(cli));
    else if (rc == 0 && !cli->json)
        (void)printf("%zu version%s deleted; the data servers are freeing the space\n", done, done == 1 ? "" : "s");
    return rc;
}

/* dfs trash -------------------------------------------------------------------------------------------------------- */

enum { TRASH_YES };
static const struct dfs_option trash_list[] = {
    [TRASH_YES] = {"yes", 0, NULL, "do not ask for confirmation"},
    CLI_OPTIONS,
};

int cli_trash(int argc, char **argv)
{
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    struct cli_options cli;
    struct trash trash;
    bool is_empty;
    bool yes = false;
    int at;
    int rc;

    cli_options_init(&cli, "trash", trash_list, sizeof trash_list / sizeof trash_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        yes = true;
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    rc = cli_check_arguments(&cli, 1, 2, "subcommand");
    if (rc >= 0)
        return rc;
    is_empty = cli_is(&cli, "empty");
    if (is_empty)
        rc = cli_can_ask(&cli, yes, "emptying the trash deletes files permanently");
    if (rc < 0 && cli.options.arguments_count == 2)
        rc = cli_take_folder(&cli, cli.options.arguments[1], path);
    if (rc >= 0)
        return rc;
    rc = read_path(&cli, path, &trash);
    if (rc == 0 && is_empty)
        rc = empty(&cli, &trash, yes);
    else if (rc == 0)
        print_trash(&cli, &trash);
    trash_close(&trash);
    return rc;
}
