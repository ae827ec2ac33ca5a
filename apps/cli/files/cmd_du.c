/* dfs du: what directories or accounts use. The metadata server keeps the sums, so each line takes one request.
 * It has none for snapshots, whose directories are therefore read. */
#include "apps/cli/files/usage.h"

#include "core/conf/units.h"
#include "core/wire/snapshot.h"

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
    struct dfs_usage usage;
    unsigned failures;
    enum dfs_status rc; /* of the last failure */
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
    du->failures++;
    du->is_over = !is_missing && status != DFS_DENIED;
    return false;
}

typedef void du_visit(struct du *du, const struct dfs_entry *entry, int64_t depth);

/* The recursion through `visit` is bounded by the length of a path. */
static void read_folder(struct du *du, const char *path, du_visit *visit, int64_t depth, bool may_be_missing)
{
    char after[DFS_PATH_BYTES + 1] = "";

    for (bool more = true; more && !du->is_over;) {
        struct cli_job job = {.is_done = false};

        job.id = dfs_start_read_folder(du->session.dfs, path, after, cli_job_done, &job);
        if (!finish(du, &job, may_be_missing))
            return;
        for (size_t i = 0; i < job.result.page->count && !du->is_over; i++) {
            (void)snprintf(after, sizeof after, "%s", job.result.page->entries[i].path);
            visit(du, &job.result.page->entries[i], depth);
        }
        more = job.result.page->more;
        dfs_page_free(job.result.page);
    }
}

static void add_entry(struct du *du, const struct dfs_entry *entry, int64_t depth)
{
    if (entry->is_folder)
        read_folder(du, entry->path, add_entry, depth, false);
    du->usage.files += !entry->is_folder;
    du->usage.bytes = cli_size_add(du->usage.bytes, entry->kind == DFS_KIND_FILE ? entry->size_bytes : 0);
}

static bool add_up(struct du *du, const char *path, bool may_be_missing)
{
    struct cli_job job = {.is_done = false};
    const unsigned failures = du->failures;

    du->usage = (struct dfs_usage){.of = DFS_OF_PATH,
                                   .max_files = DFS_UNLIMITED,
                                   .max_bytes = DFS_UNLIMITED,
                                   .max_links = DFS_UNLIMITED,
                                   .max_trash_bytes = DFS_UNLIMITED};
    cli_nearest_path(path, du->usage.name);
    job.id = dfs_start_stat(du->session.dfs, path, 0, cli_job_done, &job);
    if (!finish(du, &job, may_be_missing))
        return false;
    job.result.entry.path = path;
    add_entry(du, &job.result.entry, 0);
    return du->failures == failures;
}

static bool show(struct du *du, const char *name, bool may_be_missing)
{
    struct cli_job job = {.is_done = false};

    (void)snprintf(du->what, sizeof du->what, "du %s", name);
    job.id = dfs_start_get_usage(du->session.dfs, du->of, name, &du->usage, cli_job_done, &job);
    cli_session_wait(&du->session, &job);
    const enum dfs_status status = job.result.fault.status;
    const bool may_be_past = du->of == DFS_OF_PATH && strstr(name, DFS_SNAPSHOTS_NAME) != NULL &&
                             (status == DFS_NOT_FOUND || status == DFS_DENIED);

    if (!(may_be_past ? add_up(du, name, may_be_missing) : finish(du, &job, may_be_missing)))
        return false;
    cli_usage_print(&du->table, &du->usage);
    return true;
}

static void show_entry(struct du *du, const struct dfs_entry *entry, int64_t depth)
{
    if (entry->is_folder && show(du, entry->path, true) && depth > 1)
        read_folder(du, entry->path, show_entry, depth - 1, true);
}

/* Returns -1, or the exit code. */
static enum dfs_status read_options(struct cli *cli, int argc, char **argv, struct du *du)
{
    char path[DFS_PATH_BYTES_MAX + 1];
    struct dfs_why why;
    enum dfs_status rc = DFS_OK;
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
        return DFS_BAD_USAGE;
    if (du->of == DFS_OF_ACCOUNT && du->depth > 0)
        return cli_bad_usage(cli, "--depth does not apply to accounts");
    for (int i = 0; i < cli->operands_count && du->of == DFS_OF_PATH && rc == DFS_OK; i++)
        rc = cli_take_folder(cli, cli->operands[i], path);
    return rc;
}

enum dfs_status cli_du(int argc, char **argv)
{
    struct du du = {.of = DFS_OF_PATH};
    struct cli cli;
    const enum dfs_status rc = read_options(&cli, argc, argv, &du);

    if (rc != DFS_OK)
        return rc;
    du.table.is_json = cli.json;
    du.rc = cli_session_open(&du.session, &cli, true, "du");
    if (du.rc != DFS_OK)
        return du.rc;
    for (int i = 0; (i == 0 || i < cli.operands_count) && !du.is_over; i++) {
        const char *name = cli.operands_count > 0 ? cli.operands[i] : "";
        char path[DFS_PATH_BYTES_MAX + 1];

        if (du.of == DFS_OF_PATH && cli_take_folder(&cli, name, path) == DFS_OK)
            name = path;
        if (show(&du, name, false) && du.depth > 0)
            read_folder(&du, name, show_entry, du.depth, true);
    }
    if (du.table.rows > 0)
        cli_usage_end(&du.table);
    cli_session_close(&du.session);
    return du.rc;
}
