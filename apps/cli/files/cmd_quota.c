/* dfs quota: sets, removes and lists the quotas of directories and accounts. */
#include "apps/cli/files/usage.h"

#include "core/base/mem.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { QUOTA_SIZE, QUOTA_FILES, QUOTA_LINKS, QUOTA_TRASH, QUOTA_ACCOUNT };

static const struct dfs_option quota_list[] = {
    [QUOTA_SIZE] = {"size", 0, "SIZE", "the most data, such as 10GB, or \"unlimited\""},
    [QUOTA_FILES] = {"files", 0, "N", "the most files, or \"unlimited\""},
    [QUOTA_LINKS] = {"links", 0, "N", "with --account: the most hard links, or \"unlimited\""},
    [QUOTA_TRASH] = {"trash", 0, "SIZE", "the most data in a directory's trash, or \"unlimited\"; more expires early"},
    [QUOTA_ACCOUNT] = {"account", 0, NULL, "for accounts instead of directories"},
    CLI_OPTIONS,
};

struct quota {
    enum dfs_usage_of of;
    const char *name; /* NULL: list them */
    char path[DFS_PATH_BYTES_MAX + 1];
    uint64_t max_bytes;
    uint64_t max_files;
    uint64_t max_links;
    uint64_t max_trash;
};

static int compare(const void *a, const void *b)
{
    const struct dfs_usage *left = a;
    const struct dfs_usage *right = b;

    return left->of != right->of ? (int)left->of - (int)right->of : strcmp(left->name, right->name);
}

static enum dfs_status list(struct cli_session *session, const struct quota *quota, struct cli_usage_table *table)
{
    struct dfs_quota_page *page = dfs_alloc_zero(sizeof *page);
    struct dfs_usage *all = NULL;
    size_t count = 0;
    enum dfs_status rc;

    do {
        struct cli_job job = {.is_done = false};

        job.id = dfs_start_list_quotas(session->dfs, page->next, page, cli_job_done, &job);
        rc = cli_session_end(session, &job, "quota");
        for (size_t i = 0; rc == DFS_OK && i < page->count; i++) {
            if (quota->of == DFS_OF_ACCOUNT && page->quotas[i].of != DFS_OF_ACCOUNT)
                continue;
            all = dfs_grow_array(all, count, sizeof *all);
            all[count++] = page->quotas[i];
        }
    } while (rc == DFS_OK && page->next != 0);
    if (count > 1)
        qsort(all, count, sizeof *all, compare);
    for (size_t i = 0; rc == DFS_OK && i < count; i++)
        cli_usage_print(table, &all[i]);
    if (rc == DFS_OK && count == 0 && !table->is_json)
        (void)puts("No quotas.");
    dfs_free(all);
    dfs_free(page);
    return rc;
}

static enum dfs_status send_limits(struct cli_session *session, const struct quota *quota)
{
    struct cli_job job = {.is_done = false};
    enum dfs_status rc = DFS_OK;

    if (quota->max_trash != DFS_UNCHANGED) {
        job.id = dfs_start_set_trash_quota(session->dfs, quota->name, quota->max_trash, cli_job_done, &job);
        rc = cli_session_end(session, &job, "quota");
    }
    if (rc == DFS_OK && (quota->max_bytes != DFS_UNCHANGED || quota->max_files != DFS_UNCHANGED)) {
        job = (struct cli_job){.is_done = false};
        job.id = dfs_start_set_quota(session->dfs, quota->of, quota->name, quota->max_bytes, quota->max_files,
                                     cli_job_done, &job);
        rc = cli_session_end(session, &job, "quota");
    }
    if (rc != DFS_OK || quota->max_links == DFS_UNCHANGED)
        return rc;
    job = (struct cli_job){.is_done = false};
    job.id = dfs_start_set_link_quota(session->dfs, quota->name, quota->max_links, cli_job_done, &job);
    return cli_session_end(session, &job, "quota");
}

static enum dfs_status set(struct cli_session *session, const struct quota *quota, struct cli_usage_table *table)
{
    struct cli_job job = {.is_done = false};
    struct dfs_usage usage;
    enum dfs_status rc = send_limits(session, quota);

    if (rc != DFS_OK)
        return rc;
    job.id = dfs_start_get_usage(session->dfs, quota->of, quota->name, &usage, cli_job_done, &job);
    rc = cli_session_end(session, &job, "quota");
    if (rc != DFS_OK)
        return rc;
    cli_usage_print(table, &usage);
    if (usage.bytes > usage.max_bytes || usage.files > usage.max_files || usage.links > usage.max_links)
        (void)fputs("dfs: quota: the usage already exceeds this quota; existing files stay, but it cannot grow\n",
                    stderr);
    return DFS_OK;
}

/* These return -1, or the exit code. */
static enum dfs_status read_limit(const struct cli *cli, int option, uint64_t *ret_limit)
{
    struct dfs_why why;
    int64_t value;

    *ret_limit = DFS_UNLIMITED;
    if (strcmp(cli->options.value, "unlimited") == 0)
        return DFS_OK;
    if ((option == QUOTA_SIZE || option == QUOTA_TRASH ? dfs_size_parse : dfs_count_parse)(cli->options.value, &value,
                                                                                           &why) != DFS_OK)
        return cli_bad_usage(cli, "--%s: %s", quota_list[option].name, why.text);
    if (value < 0)
        return cli_bad_usage(cli, "--%s must not be negative", quota_list[option].name);
    *ret_limit = (uint64_t)value;
    return DFS_OK;
}

static enum dfs_status read_arguments(const struct cli *cli, struct quota *quota)
{
    const bool lists = cli_is(cli, "list");
    const bool sets = cli_is(cli, "set");

    if (sets && quota->max_bytes == DFS_UNCHANGED && quota->max_files == DFS_UNCHANGED &&
        quota->max_links == DFS_UNCHANGED && quota->max_trash == DFS_UNCHANGED)
        return cli_bad_usage(cli, "set needs --size, --files, --trash or --links");
    if (quota->max_trash != DFS_UNCHANGED && quota->of == DFS_OF_ACCOUNT)
        return cli_bad_usage(cli, "--trash is for directories; an account's --size includes its trash");
    if (quota->max_links != DFS_UNCHANGED && quota->of != DFS_OF_ACCOUNT)
        return cli_bad_usage(cli, "--links needs --account; in a directory, --files counts every hard link");
    if (lists)
        return cli_check_arguments(cli, 0, 1, "list");
    if (cli->operands_count != 2 || cli->operands[1][0] == '\0')
        return cli_bad_usage(cli, "%s needs one directory (/ for the whole cluster), or --account NAME",
                             cli->subcommand);
    if (!sets)
        quota->max_bytes = quota->max_files = DFS_UNLIMITED;
    if (!sets && quota->of == DFS_OF_ACCOUNT)
        quota->max_links = DFS_UNLIMITED;
    else if (!sets)
        quota->max_trash = DFS_UNLIMITED;
    quota->name = quota->of == DFS_OF_ACCOUNT ? cli->operands[1] : quota->path;
    return quota->of == DFS_OF_ACCOUNT ? DFS_OK : cli_take_folder(cli, cli->operands[1], quota->path);
}

enum dfs_status cli_quota(int argc, char **argv)
{
    struct quota quota = {.of = DFS_OF_PATH,
                          .max_bytes = DFS_UNCHANGED,
                          .max_files = DFS_UNCHANGED,
                          .max_links = DFS_UNCHANGED,
                          .max_trash = DFS_UNCHANGED};
    uint64_t *const limits[] = {[QUOTA_SIZE] = &quota.max_bytes,
                                [QUOTA_FILES] = &quota.max_files,
                                [QUOTA_LINKS] = &quota.max_links,
                                [QUOTA_TRASH] = &quota.max_trash};
    struct cli_session session;
    struct cli cli;
    enum dfs_status rc = DFS_OK;
    int at = 0;

    cli_options_init(&cli, "quota", quota_list, sizeof quota_list / sizeof quota_list[0]);
    while (rc == DFS_OK && (at = cli_options_next(&cli, argc, argv)) >= 0) {
        if (at == QUOTA_ACCOUNT)
            quota.of = DFS_OF_ACCOUNT;
        else
            rc = read_limit(&cli, at, limits[at]);
    }
    if (rc == DFS_OK)
        rc = at == DFS_OPTIONS_BAD ? DFS_BAD_USAGE : read_arguments(&cli, &quota);
    if (rc != DFS_OK)
        return rc;
    struct cli_usage_table table = {.is_json = cli.json, .has_limits = true};

    rc = cli_session_open(&session, &cli, true, "quota");
    if (rc != DFS_OK)
        return rc;
    rc = quota.name != NULL ? set(&session, &quota, &table) : list(&session, &quota, &table);
    if (rc == DFS_OK)
        cli_usage_end(&table);
    cli_session_close(&session);
    return rc;
}
