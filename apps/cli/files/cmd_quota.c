/* dfs quota: sets, removes and lists the quotas of directories and accounts. */
#include "apps/cli/files/usage.h"

#include "apps/cli/calls.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct limit {
    bool is_given;
    uint64_t value;
};

struct quota {
    struct limit bytes, files, links, trash;
    bool of_account;
};

static enum dfs_status read_limit(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    const bool is_size = strcmp(option->form.value, "SIZE") == 0;
    struct limit *limit = field;
    struct dfs_why why;
    int64_t number;

    *limit = (struct limit){.is_given = true, .value = DFS_UNLIMITED};
    if (strcmp(value, "unlimited") == 0)
        return DFS_OK;
    if ((is_size ? dfs_size_parse : dfs_count_parse)(value, &number, &why) != DFS_OK)
        return cli_bad_usage(cli, "--%s: %s", option->form.name, why.text);
    if (number < 0)
        return cli_bad_usage(cli, "--%s must not be negative", option->form.name);
    limit->value = (uint64_t)number;
    return DFS_OK;
}

#define LIMIT(field, name, value, help) CLI_READ(quota, field, struct limit, read_limit, name, 0, value, help)
#define ACCOUNT CLI_FLAG(quota, of_account, "account", 0, "for accounts instead of directories")

static const struct cli_option account_options[] = {ACCOUNT};
static const struct cli_option set_options[] = {
    LIMIT(bytes, "size", "SIZE", "the most data, such as 10GB, or \"unlimited\""),
    LIMIT(files, "files", "N", "the most files, or \"unlimited\""),
    LIMIT(links, "links", "N", "with --account: the most hard links, or \"unlimited\""),
    LIMIT(trash, "trash", "SIZE", "the most data in a directory's trash, or \"unlimited\"; more expires early"),
    ACCOUNT,
};

/* dfs quota list --------------------------------------------------------------------------------------------------- */

static int compare(const void *a, const void *b)
{
    const struct dfs_usage *left = a;
    const struct dfs_usage *right = b;

    if (left->of != right->of)
        return (int)left->of - (int)right->of;
    return strcmp(left->name, right->name);
}

static enum dfs_status list(struct cli *cli, const struct quota *given)
{
    struct cli_usage_table table = {.is_json = cli->json, .has_limits = true};
    DFS_OWNED struct dfs_quota_page *page = dfs_alloc_zero(sizeof *page);
    DFS_OWNED struct dfs_usage *all = nullptr;
    size_t count = 0;
    enum dfs_status status = cli_connect(cli, "quota");

    for (bool more = true; more && status == DFS_OK; more = page->next != 0) {
        struct cli_job job = {};

        job.id = dfs_start_list_quotas(cli->session.dfs, page->next, page, cli_job_done, &job);
        status = cli_session_end(&cli->session, &job, "quota");
        for (size_t i = 0; status == DFS_OK && i < page->count; i++) {
            if (given->of_account && page->quotas[i].of != DFS_OF_ACCOUNT)
                continue;
            all = dfs_grow_array(all, count, sizeof *all);
            all[count++] = page->quotas[i];
        }
    }
    if (status != DFS_OK)
        return status;
    if (count > 1)
        qsort(all, count, sizeof *all, compare);
    for (size_t i = 0; i < count; i++)
        cli_usage_print(&table, &all[i]);
    if (count == 0 && !cli->json)
        (void)puts("No quotas.");
    cli_usage_end(&table);
    return DFS_OK;
}

CLI_COMMAND_WITH(quota_list, list, quota, account_options);

/* dfs quota set and unset ------------------------------------------------------------------------------------------ */

static uint64_t to_send(struct limit limit)
{
    return limit.is_given ? limit.value : DFS_UNCHANGED;
}

static enum dfs_status send_limits(struct cli_session *session, enum dfs_usage_of of, const char *name,
                                   const struct quota *quota)
{
    enum dfs_status status = DFS_OK;

    if (quota->trash.is_given) {
        struct cli_job job = {};

        job.id = dfs_start_set_trash_quota(session->dfs, name, quota->trash.value, cli_job_done, &job);
        status = cli_session_end(session, &job, "quota");
    }
    if (status == DFS_OK && (quota->bytes.is_given || quota->files.is_given)) {
        struct cli_job job = {};

        job.id = dfs_start_set_quota(session->dfs, of, name, to_send(quota->bytes), to_send(quota->files), cli_job_done,
                                     &job);
        status = cli_session_end(session, &job, "quota");
    }
    if (status == DFS_OK && quota->links.is_given) {
        struct cli_job job = {};

        job.id = dfs_start_set_link_quota(session->dfs, name, quota->links.value, cli_job_done, &job);
        status = cli_session_end(session, &job, "quota");
    }
    return status;
}

static enum dfs_status change(struct cli *cli, enum dfs_usage_of of, const char *name, const struct quota *quota)
{
    struct cli_usage_table table = {.is_json = cli->json, .has_limits = true};
    struct cli_job job = {};
    struct dfs_usage usage;
    enum dfs_status status = cli_connect(cli, "quota");

    if (status == DFS_OK)
        status = send_limits(&cli->session, of, name, quota);
    if (status != DFS_OK)
        return status;
    job.id = dfs_start_get_usage(cli->session.dfs, of, name, &usage, cli_job_done, &job);
    status = cli_session_end(&cli->session, &job, "quota");
    if (status != DFS_OK)
        return status;
    cli_usage_print(&table, &usage);
    if (usage.bytes > usage.max_bytes || usage.files > usage.max_files || usage.links > usage.max_links)
        (void)fputs("dfs: quota: the usage already exceeds this quota; existing files stay, but it cannot grow\n",
                    stderr);
    cli_usage_end(&table);
    return DFS_OK;
}

static enum dfs_status set(struct cli *cli, const struct quota *given)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    if (!given->bytes.is_given && !given->files.is_given && !given->links.is_given && !given->trash.is_given)
        return cli_bad_usage(cli, "missing option --size, --files, --trash or --links");
    if (given->trash.is_given && given->of_account)
        return cli_bad_usage(cli, "--trash is for directories; an account's --size includes its trash");
    if (given->links.is_given && !given->of_account)
        return cli_bad_usage(cli, "--links needs --account; in a directory, --files counts every hard link");
    if (cli->operands_count != 1 || cli->operands[0][0] == '\0')
        return cli_bad_usage(cli, "expected one directory (/ for the whole cluster), or --account NAME");
    if (given->of_account)
        return change(cli, DFS_OF_ACCOUNT, cli->operands[0], given);
    const enum dfs_status status = cli_take_folder(cli, cli->operands[0], path);

    if (status != DFS_OK)
        return status;
    return change(cli, DFS_OF_PATH, path, given);
}

static enum dfs_status unset(struct cli *cli, struct quota *given)
{
    const struct limit unlimited = {.is_given = true, .value = DFS_UNLIMITED};

    given->bytes = given->files = unlimited;
    if (given->of_account)
        given->links = unlimited;
    else
        given->trash = unlimited;
    return set(cli, given);
}

/* They count their operands themselves, because the message explains what NAME is. */
CLI_COMMAND_WITH(quota_set, set, quota, set_options, .optional = CLI_ANY);
CLI_COMMAND_WITH(quota_unset, unset, quota, account_options, .optional = CLI_ANY);
