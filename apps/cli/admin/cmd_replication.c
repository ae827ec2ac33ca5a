/* dfs replication: shows or changes how many replicas existing files have. */
#include "apps/cli/admin/replication.h"

#include "net_real/real.h"

#include <stdio.h>
#include <string.h>

#define POLL_MS 100
#define FILES_PER_PAUSE_S 100000

enum { OPTION_RECURSIVE, OPTION_WAIT };
static const struct dfs_option options[] = {
    [OPTION_RECURSIVE] = {"recursive", 'r', NULL, "change all files below a directory"},
    [OPTION_WAIT] = {"wait", 0, NULL, "wait until all replicas have been added or deleted"},
    CLI_OPTIONS,
};

/* The sums of one pass over the files. */
struct totals {
    uint64_t files;
    uint64_t changed;
    uint64_t low;
    uint64_t old_changed;
    uint64_t old_low;
    uint64_t files_with[DFS_REPLICAS_MAX];
    uint64_t blocks;
    uint64_t short_blocks;
    uint64_t surplus_blocks;
    uint64_t shared_blocks;
    uint64_t cluster_low;
    unsigned setting;
    json_t *low_paths; /* NULL: not wanted */
    char after[DFS_PATH_BYTES_MAX + 1];
};

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_replication_page *page = result->message;
    struct totals *totals = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_REPLICATION_PAGE)
        return;
    totals->files += page->files;
    totals->changed += page->changed;
    totals->low += page->low_count;
    totals->old_changed += page->old_changed;
    totals->old_low += page->old_low;
    totals->blocks += page->blocks;
    totals->short_blocks += page->short_blocks;
    totals->surplus_blocks += page->surplus_blocks;
    totals->shared_blocks += page->shared_blocks;
    totals->cluster_low = page->cluster_low;
    totals->setting = page->setting;
    for (uint32_t i = 0; i < page->files_with_count; i++)
        totals->files_with[i] += page->files_with[i].value;
    for (uint32_t i = 0; totals->low_paths != NULL && i < page->low_count; i++)
        (void)json_array_append_new(totals->low_paths, cli_json_text(&page->low[i].path));
    (void)snprintf(totals->after, sizeof totals->after, "%.*s", (int)page->last.count,
                   page->last.count > 0 ? page->last.at : "");
}

static enum dfs_status ask_page(struct cli_session *session, const char *what, struct dfs_m_replication ask,
                                struct totals *totals)
{
    ask.after = dfs_text_of(totals->after);
    return cli_session_do(session, what, DFS_CLIENT_REPLICATION, &ask, take_page, totals);
}

static enum dfs_status pass(struct cli_session *session, const char *what, struct dfs_m_replication ask,
                            bool shows_progress, struct totals *ret_totals)
{
    struct cli_progress progress;
    enum dfs_status rc;

    *ret_totals = (struct totals){.files = 0};
    cli_progress_begin(&progress, shows_progress);
    do {
        rc = ask_page(session, what, ask, ret_totals);
        cli_progress_count(&progress, "files", ret_totals->files, DFS_SIZE_UNKNOWN);
    } while (rc == DFS_OK && ret_totals->after[0] != '\0' && session->interrupts == 0);
    cli_progress_end(&progress);
    if (rc == DFS_OK && ret_totals->after[0] != '\0')
        return cli_fail(what, DFS_ABORTED, "interrupted before the last file; run the command again");
    return rc;
}

enum dfs_status cli_list_low_files(struct cli_session *session, const char *what, const char *prefix, json_t *paths)
{
    const struct dfs_m_replication ask = {.path = dfs_text_of(prefix), .is_recursive = 1};
    struct totals totals = {.low_paths = paths};
    struct cli_job job = {.is_done = false};
    enum dfs_status rc = DFS_OK;

    cli_session_start(session, &job, DFS_CLIENT_REPLICATION, &ask, take_page, &totals);
    cli_session_wait(session, &job);
    if (job.result.fault.status == DFS_NOT_FOUND)
        return DFS_OK;
    rc = cli_session_end(session, &job, what);
    /* Most clusters have none, which the first page shows to a client that may read everything. */
    if (totals.cluster_low == 0 && prefix[0] == '\0')
        return rc;
    while (rc == DFS_OK && totals.after[0] != '\0' && totals.after[0] != '/' && session->interrupts == 0)
        rc = ask_page(session, what, ask, &totals);
    return rc;
}

static uint64_t pending_blocks(const struct totals *totals)
{
    return totals->short_blocks + totals->surplus_blocks;
}

/* The pause grows with the tree, so that the passes do not keep the metadata server busy. */
static enum dfs_status wait_until_done(struct cli_session *session, const char *what, struct dfs_m_replication ask,
                                       struct totals *totals)
{
    const uint64_t changed = totals->changed;
    const uint64_t old_changed = totals->old_changed;
    struct cli_progress progress;
    enum dfs_status rc = DFS_OK;

    ask.action = DFS_REPLICATION_ASK;
    ask.replicas = 0;
    cli_progress_begin(&progress, true);
    while (rc == DFS_OK && pending_blocks(totals) > 0 && session->interrupts == 0) {
        cli_progress_count(&progress, "blocks", totals->blocks - pending_blocks(totals), totals->blocks);
        const dfs_time_ns until = dfs_real_mono() + (1 + totals->files / FILES_PER_PAUSE_S) * DFS_SECONDS;

        while (dfs_real_mono() < until && session->interrupts == 0)
            cli_session_poll(session, POLL_MS);
        if (session->interrupts == 0)
            rc = pass(session, what, ask, false, totals);
    }
    cli_progress_end(&progress);
    totals->changed = changed;
    totals->old_changed = old_changed;
    if (rc == DFS_OK && pending_blocks(totals) > 0)
        return cli_fail(what, DFS_ABORTED, "stopped waiting; the replicas still change in the background");
    return rc;
}

static json_t *totals_json(const struct totals *totals)
{
    json_t *levels = json_array();

    for (unsigned i = 0; i < DFS_REPLICAS_MAX; i++) {
        if (totals->files_with[i] > 0)
            (void)json_array_append_new(levels, json_pack("{s:i, s:o}", "replicas", (int)i + 1, "files",
                                                          cli_json_number(totals->files_with[i])));
    }
    return json_pack("{s:i, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "setting", (int)totals->setting,
                     "files", cli_json_number(totals->files), "changed_files", cli_json_number(totals->changed),
                     "low_files", cli_json_number(totals->low), "by_replicas", levels, "blocks",
                     cli_json_number(totals->blocks), "short_blocks", cli_json_number(totals->short_blocks),
                     "surplus_blocks", cli_json_number(totals->surplus_blocks), "shared_blocks",
                     cli_json_number(totals->shared_blocks), "changed_old_versions",
                     cli_json_number(totals->old_changed), "low_old_versions", cli_json_number(totals->old_low));
}

static void print_totals(const struct totals *totals, bool has_changed)
{
    if (has_changed)
        (void)printf("changed %llu of %llu file%s\n", (unsigned long long)totals->changed,
                     (unsigned long long)totals->files, cli_plural(totals->files));
    if (totals->old_changed > 0)
        (void)printf("changed %llu version%s in snapshots or the trash\n", (unsigned long long)totals->old_changed,
                     cli_plural(totals->old_changed));
    (void)printf("%8s  %10s\n", "REPLICAS", "FILES");
    for (unsigned i = 0; i < DFS_REPLICAS_MAX; i++) {
        if (totals->files_with[i] > 0 || i + 1 == totals->setting)
            (void)printf("%8u  %10llu%s\n", i + 1, (unsigned long long)totals->files_with[i],
                         i + 1 == totals->setting ? "  (the cluster's setting)" : "");
    }
    if (pending_blocks(totals) > 0)
        (void)printf("of %llu block%s, %llu will gain replicas and %llu will lose some; follow this with dfs "
                     "replication --wait\n",
                     (unsigned long long)totals->blocks, cli_plural(totals->blocks),
                     (unsigned long long)totals->short_blocks, (unsigned long long)totals->surplus_blocks);
    if (totals->shared_blocks > 0)
        (void)printf("blocks that keep more replicas while another file or a version in the trash needs them: %llu\n",
                     (unsigned long long)totals->shared_blocks);
    if (totals->low > 0)
        (void)printf("files from before the setting was raised: %llu; fix them with dfs replication raise\n",
                     (unsigned long long)totals->low);
    if (totals->old_low > 0)
        (void)printf("versions in snapshots or the trash from before the setting was raised: %llu; fix them with dfs "
                     "replication raise\n",
                     (unsigned long long)totals->old_low);
}

/* Returns -1, or the exit code. */
static enum dfs_status read_arguments(const struct cli *cli, struct dfs_m_replication *ask,
                                      char ret_path[DFS_PATH_BYTES_MAX + 1])
{
    const int count = cli->operands_count;
    int first = 0;
    enum dfs_status rc;

    if (cli_is(cli, "set")) {
        rc = cli_check_arguments(cli, 3, 3, "arguments N and PATH (/ for the whole cluster)");
        if (rc != DFS_OK)
            return rc;
        const char *number = cli->operands[1];

        if (number[0] < '1' || number[0] > '0' + DFS_REPLICAS_MAX || number[1] != '\0')
            return cli_bad_usage(cli, "invalid number of replicas \"%s\"; it must be from 1 to %d",
                                 dfs_quote_text(number).text, DFS_REPLICAS_MAX);
        ask->action = DFS_REPLICATION_SET;
        ask->replicas = (uint8_t)(number[0] - '0');
        first = 2;
    } else {
        ask->action = cli_is(cli, "raise") ? DFS_REPLICATION_RAISE : DFS_REPLICATION_ASK;
        ask->is_recursive = 1;
        first = ask->action == DFS_REPLICATION_RAISE;
        rc = cli_check_arguments(cli, 0, first + 1, "argument PATH");
        if (rc != DFS_OK)
            return rc;
    }
    rc = cli_take_folder(cli, count > first ? cli->operands[first] : "/", ret_path);
    ask->path = dfs_text_of(ret_path);
    return rc;
}

enum dfs_status cli_replication(int argc, char **argv)
{
    struct dfs_m_replication ask = {.action = DFS_REPLICATION_ASK};
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    char what[DFS_PATH_BYTES_MAX + 16];
    struct cli_session session;
    struct cli cli;
    struct totals totals;
    bool waits = false;
    int at;

    cli_options_init(&cli, "replication", options, sizeof options / sizeof options[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        waits |= at == OPTION_WAIT;
        ask.is_recursive |= at == OPTION_RECURSIVE;
    }
    enum dfs_status rc = at == DFS_OPTIONS_BAD ? DFS_BAD_USAGE : read_arguments(&cli, &ask, path);

    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "replication %s", path[0] != '\0' ? path : "/");
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    rc = pass(&session, what, ask, true, &totals);
    if (rc == DFS_OK && ask.replicas == 1)
        (void)fputs("dfs: replication: warning: with one replica, the failure of one disk loses these files\n", stderr);
    if (rc == DFS_OK && waits)
        rc = wait_until_done(&session, what, ask, &totals);
    if (rc == DFS_OK && cli.json)
        cli_print_json(totals_json(&totals));
    else if (rc == DFS_OK)
        print_totals(&totals, ask.action != DFS_REPLICATION_ASK);
    cli_session_close(&session);
    return rc;
}
