/* dfs du: what directories or accounts use. The metadata server keeps the sums, so each line takes one request. */
#include "apps/cli/files/usage.h"

#include "core/conf/units.h"

#include <stdio.h>
#include <string.h>

enum { DU_DEPTH, DU_ACCOUNT, DU_SUMMARIZE };

static const struct dfs_option du_list[] = {
    [DU_DEPTH] = {"depth", 'd', "N", "also show the directories up to N levels below"},
    [DU_ACCOUNT] = {"account", 0, NULL, "the arguments are accounts; default: your own"},
    [DU_SUMMARIZE] = {"summarize", 's', NULL, "show only a total for each argument, which is the default"},
    CLI_OPTION_HUMAN,
    CLI_OPTIONS,
};

struct du {
    struct cli_session session;
    struct cli_usage_table table;
    char what[DFS_PATH_BYTES_MAX + 8];
    enum dfs_usage_of of;
    int64_t depth;
    int rc; /* of the last failure */
    bool is_over;
};

/* Returns whether it has succeeded. A failure that concerns only this path does not end the command. */
static bool finish(struct du *du, struct cli_job *job, bool may_be_missing)
{
    cli_session_wait(&du->session, job);
    const enum dfs_status status = job->result.fault.status;
    const bool is_missing = status == DFS_NOT_FOUND || status == DFS_NOT_A_FOLDER;

    if (status == DFS_OK || (may_be_missing && is_missing))
        return status == DFS_OK;
    du->rc = cli_session_end(&du->session, job, du->what);
    du->is_over = !is_missing && status != DFS_DENIED;
    return false;
}

static bool show(struct du *du, const char *name, bool may_be_missing)
{
    struct cli_job job = {.is_done = false};
    struct dfs_usage usage;

    (void)snprintf(du->what, sizeof du->what, "du %s", name);
    job.id = dfs_start_get_usage(du->session.dfs, du->of, name, &usage, cli_job_done, &job);
    if (!finish(du, &job, may_be_missing))
        return false;
    cli_usage_print(&du->table, &usage);
    return true;
}

/* Recursion is bounded by the length of a path. */
static void show_below(struct du *du, const char *path, int64_t depth)
{
    char after[DFS_PATH_BYTES + 1] = "";

    for (bool more = depth > 0; more && !du->is_over;) {
        struct cli_job job = {.is_done = false};

        job.id = dfs_start_read_folder(du->session.dfs, path, after, cli_job_done, &job);
        if (!finish(du, &job, true))
            return;
        for (size_t i = 0; i < job.result.page->count && !du->is_over; i++) {
            const struct dfs_entry *entry = &job.result.page->entries[i];

            (void)snprintf(after, sizeof after, "%s", entry->path);
            if (entry->is_folder && show(du, entry->path, true))
                show_below(du, entry->path, depth - 1);
        }
        more = job.result.page->more;
        dfs_page_free(job.result.page);
    }
}

/* Returns -1, or the exit code. */
static int read_options(struct cli_options *cli, int argc, char **argv, struct du *du)
{
    char path[DFS_PATH_BYTES_MAX + 1];
    struct dfs_why why;
    int rc = -1;
    int at;

    cli_options_init(cli, "du", du_list, sizeof du_list / sizeof du_list[0]);
    while ((at = cli_options_next(cli, argc, argv)) >= 0) {
        if (at == DU_ACCOUNT)
            du->of = DFS_OF_ACCOUNT;
        else if (at == DU_SUMMARIZE)
            du->depth = 0;
        else if (at == DU_DEPTH && (dfs_count_parse(cli->options.value, &du->depth, &why) != DFS_OK || du->depth < 0))
            return cli_bad_usage(cli, "--depth: expected a number of levels, such as 1");
    }
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    if (du->of == DFS_OF_ACCOUNT && du->depth > 0)
        return cli_bad_usage(cli, "--depth does not apply to accounts");
    for (int i = 0; i < cli->options.arguments_count && du->of == DFS_OF_PATH && rc < 0; i++)
        rc = cli_take_folder(cli, cli->options.arguments[i], path);
    return rc;
}

int cli_du(int argc, char **argv)
{
    struct du du = {.of = DFS_OF_PATH};
    struct cli_options cli;
    const int rc = read_options(&cli, argc, argv, &du);

    if (rc >= 0)
        return rc;
    du.table.is_json = cli.json;
    du.rc = cli_session_open(&du.session, &cli, true, "du");
    if (du.rc != 0)
        return du.rc;
    for (int i = 0; (i == 0 || i < cli.options.arguments_count) && !du.is_over; i++) {
        const char *name = cli.options.arguments_count > 0 ? cli.options.arguments[i] : "";
        char path[DFS_PATH_BYTES_MAX + 1];

        if (du.of == DFS_OF_PATH && cli_take_folder(&cli, name, path) < 0)
            name = path;
        if (show(&du, name, false))
            show_below(&du, name, du.depth);
    }
    if (du.table.rows > 0)
        cli_usage_end(&du.table);
    cli_session_close(&du.session);
    return du.rc;
}
