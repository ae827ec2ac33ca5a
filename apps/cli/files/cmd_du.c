/* dfs du: what directories or accounts use. The metadata server keeps the sums, so each line takes one request.
 * It has none for snapshots, whose directories are therefore read. */
#include "apps/cli/files/usage.h"

#include "core/conf/units.h"
#include "core/wire/snapshot.h"

#include <stdio.h>
#include <string.h>

struct du {
    int64_t depth;
    bool of_accounts;
    bool summarizes; /* the default */

    struct cli_session *session;
    struct cli_usage_table table;
    char what[DFS_PATH_BYTES_MAX + 8];
    struct dfs_usage usage;
    unsigned failures;
    enum dfs_status last_failure;
    bool is_over;
};

static enum dfs_status read_depth(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    int64_t *depth = field;

    if (dfs_count_parse(value, depth, nullptr) != DFS_OK || *depth < 0)
        return cli_bad_usage(cli, "--depth: expected a number of levels, such as 1");
    return DFS_OK;
}

static const struct cli_option options[] = {
    CLI_READ(du, depth, int64_t, read_depth, "depth", 'd', "N", "also show the directories up to N levels below",
             .group = 1),
    CLI_FLAG(du, of_accounts, "account", 0, "the arguments are accounts; default: your own"),
    CLI_FLAG(du, summarizes, "summarize", 's', "show only a total for each argument, which is the default", .group = 1),
    CLI_HUMAN,
};

/* Returns whether it has succeeded. A failure that concerns only this path does not end the command. */
static bool finish(struct du *du, struct cli_job *job, bool may_be_missing)
{
    cli_session_wait(du->session, job);
    const enum dfs_status status = job->result.fault.status;
    const bool is_missing = status == DFS_NOT_FOUND || status == DFS_NOT_A_FOLDER;

    if (status == DFS_OK || (may_be_missing && is_missing))
        return status == DFS_OK;
    du->last_failure = cli_session_end(du->session, job, du->what);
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

        job.id = dfs_start_read_folder(du->session->dfs, path, after, cli_job_done, &job);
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
    if (entry->kind == DFS_KIND_FILE)
        du->usage.bytes = cli_size_add(du->usage.bytes, entry->size_bytes);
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
    job.id = dfs_start_stat(du->session->dfs, path, 0, cli_job_done, &job);
    if (!finish(du, &job, may_be_missing))
        return false;
    job.result.entry.path = path;
    add_entry(du, &job.result.entry, 0);
    return du->failures == failures;
}

static bool show(struct du *du, const char *name, bool may_be_missing)
{
    const enum dfs_usage_of of = du->of_accounts ? DFS_OF_ACCOUNT : DFS_OF_PATH;
    struct cli_job job = {};

    (void)snprintf(du->what, sizeof du->what, "du %s", name);
    job.id = dfs_start_get_usage(du->session->dfs, of, name, &du->usage, cli_job_done, &job);
    cli_session_wait(du->session, &job);
    const enum dfs_status status = job.result.fault.status;
    const bool may_be_past = of == DFS_OF_PATH && strstr(name, DFS_SNAPSHOTS_NAME) != nullptr &&
                             (status == DFS_NOT_FOUND || status == DFS_DENIED);
    const bool is_known = may_be_past ? add_up(du, name, may_be_missing) : finish(du, &job, may_be_missing);

    if (is_known)
        cli_usage_print(&du->table, &du->usage);
    return is_known;
}

static void show_entry(struct du *du, const struct dfs_entry *entry, int64_t depth)
{
    if (entry->is_folder && show(du, entry->path, true) && depth > 1)
        read_folder(du, entry->path, show_entry, depth - 1, true);
}

static void show_tree(struct du *du, const char *name)
{
    if (show(du, name, false) && du->depth > 0)
        read_folder(du, name, show_entry, du->depth, true);
}

static enum dfs_status show_usage(struct cli *cli, struct du *du)
{
    char path[DFS_PATH_BYTES_MAX + 1];
    enum dfs_status status = DFS_OK;

    if (du->of_accounts && du->depth > 0)
        return cli_bad_usage(cli, "--depth does not apply to accounts");
    for (int i = 0; i < cli->operands_count && !du->of_accounts && status == DFS_OK; i++)
        status = cli_take_folder(cli, cli->operands[i], path);
    if (status == DFS_OK)
        status = cli_connect(cli, "du");
    if (status != DFS_OK)
        return status;
    du->session = &cli->session;
    du->table.is_json = cli->json;
    if (cli->operands_count == 0)
        show_tree(du, "");
    for (int i = 0; i < cli->operands_count && !du->is_over; i++) {
        if (du->of_accounts)
            show_tree(du, cli->operands[i]);
        else if (cli_take_folder(cli, cli->operands[i], path) == DFS_OK)
            show_tree(du, path);
    }
    if (du->table.rows > 0)
        cli_usage_end(&du->table);
    return du->last_failure;
}

CLI_COMMAND_WITH(du, show_usage, du, options, .optional = CLI_ANY);
