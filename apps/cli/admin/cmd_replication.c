/* dfs replication: shows or changes how many replicas existing files have. */
#include "apps/cli/admin/replication.h"

#include "net_real/real.h"

#include <stdio.h>
#include <string.h>

#define POLL_MS 100
#define FILES_PER_PAUSE_S 100000

struct replication {
    bool is_recursive;
    bool waits;
};

#define OPTION_WAIT CLI_FLAG(replication, waits, "wait", 0, "wait until all replicas have been added or deleted")

static const struct cli_option options[] = {
    CLI_FLAG(replication, is_recursive, "recursive", 'r', "change all files below a directory"),
    OPTION_WAIT,
};
static const struct cli_option raise_options[] = {OPTION_WAIT};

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
    struct cli_fsck_paths *low_paths; /* nullptr: not wanted */
    char after[DFS_PATH_BYTES_MAX + 1];
};

static void add_page(struct totals *totals, const struct dfs_m_replication_page *page)
{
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
    if (totals->low_paths != nullptr)
        cli_fsck_paths_add(totals->low_paths, page->low, page->low_count);
    (void)snprintf(totals->after, sizeof totals->after, "%.*s", (int)page->last.count,
                   page->last.count > 0 ? page->last.at : "");
}

static enum dfs_status ask_page(struct cli_session *session, const char *what, struct dfs_m_replication ask,
                                struct totals *totals)
{
    DFS_OWNED struct dfs_m_replication_page *page = nullptr;

    ask.after = dfs_text_of(totals->after);
    const enum dfs_status status = cli_call_replication(session, what, &ask, &page);

    if (status == DFS_OK)
        add_page(totals, page);
    return status;
}

static enum dfs_status pass(struct cli_session *session, const char *what, struct dfs_m_replication ask,
                            bool shows_progress, struct totals *ret_totals)
{
    struct cli_progress progress;
    enum dfs_status status;

    *ret_totals = (struct totals){.files = 0};
    cli_progress_begin(&progress, shows_progress);
    do {
        status = ask_page(session, what, ask, ret_totals);
        cli_progress_count(&progress, "files", ret_totals->files, DFS_SIZE_UNKNOWN);
    } while (status == DFS_OK && ret_totals->after[0] != '\0' && session->interrupts == 0);
    cli_progress_end(&progress);
    if (status == DFS_OK && ret_totals->after[0] != '\0')
        return cli_fail(what, DFS_ABORTED, "interrupted before the last file; run the command again");
    return status;
}

static void take_first_page(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_REPLICATION_PAGE)
        add_page(ctx, result->message);
}

enum dfs_status cli_list_low_files(struct cli_session *session, const char *what, const char *prefix,
                                   struct cli_fsck_paths *paths)
{
    const struct dfs_m_replication ask = {.path = dfs_text_of(prefix), .is_recursive = 1};
    struct totals totals = {.low_paths = paths};
    struct cli_job job = {.is_done = false};

    /* A prefix need not exist, and cli_call_replication would print that. */
    cli_session_start(session, &job, DFS_CLIENT_REPLICATION, &ask, take_first_page, &totals);
    cli_session_wait(session, &job);
    if (job.result.fault.status == DFS_NOT_FOUND)
        return DFS_OK;
    enum dfs_status status = cli_session_end(session, &job, what);

    /* Most clusters have none, which the first page shows to a client that may read everything. */
    if (totals.cluster_low == 0 && prefix[0] == '\0')
        return status;
    while (status == DFS_OK && totals.after[0] != '\0' && totals.after[0] != '/' && session->interrupts == 0)
        status = ask_page(session, what, ask, &totals);
    return status;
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
    enum dfs_status status = DFS_OK;

    ask.action = DFS_REPLICATION_ASK;
    ask.replicas = 0;
    cli_progress_begin(&progress, true);
    while (status == DFS_OK && pending_blocks(totals) > 0 && session->interrupts == 0) {
        cli_progress_count(&progress, "blocks", totals->blocks - pending_blocks(totals), totals->blocks);
        const dfs_time_ns until = dfs_real_mono() + (1 + totals->files / FILES_PER_PAUSE_S) * DFS_SECONDS;

        while (dfs_real_mono() < until && session->interrupts == 0)
            cli_session_poll(session, POLL_MS);
        if (session->interrupts == 0)
            status = pass(session, what, ask, false, totals);
    }
    cli_progress_end(&progress);
    totals->changed = changed;
    totals->old_changed = old_changed;
    if (status == DFS_OK && pending_blocks(totals) > 0)
        return cli_fail(what, DFS_ABORTED, "stopped waiting; the replicas still change in the background");
    return status;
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

/* The operand at `path_at`, if there is one, is the path. */
static enum dfs_status run(struct cli *cli, struct dfs_m_replication ask, int path_at, bool waits)
{
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    char what[DFS_PATH_BYTES_MAX + 16];
    struct totals totals;
    enum dfs_status status = DFS_OK;

    if (cli->operands_count > path_at)
        status = cli_take_folder(cli, cli->operands[path_at], path);
    ask.path = dfs_text_of(path);
    (void)snprintf(what, sizeof what, "replication %s", path[0] != '\0' ? path : "/");
    if (status == DFS_OK)
        status = cli_connect(cli, what);
    if (status == DFS_OK)
        status = pass(&cli->session, what, ask, true, &totals);
    if (status == DFS_OK && ask.replicas == 1)
        (void)fputs("dfs: replication: warning: with one replica, the failure of one disk loses these files\n", stderr);
    if (status == DFS_OK && waits)
        status = wait_until_done(&cli->session, what, ask, &totals);
    if (status == DFS_OK && cli->json)
        cli_print_json(totals_json(&totals));
    else if (status == DFS_OK)
        print_totals(&totals, ask.action != DFS_REPLICATION_ASK);
    return status;
}

static enum dfs_status show(struct cli *cli, const struct replication *given)
{
    return run(cli, (struct dfs_m_replication){.action = DFS_REPLICATION_ASK, .is_recursive = true}, 0, given->waits);
}

static enum dfs_status raise_low(struct cli *cli, const struct replication *given)
{
    return run(cli, (struct dfs_m_replication){.action = DFS_REPLICATION_RAISE, .is_recursive = true}, 0, given->waits);
}

static enum dfs_status set(struct cli *cli, const struct replication *given)
{
    const char *number = cli->operands[0];
    const struct dfs_m_replication ask = {
        .action = DFS_REPLICATION_SET, .replicas = (uint8_t)(number[0] - '0'), .is_recursive = given->is_recursive};

    if (ask.replicas < 1 || ask.replicas > DFS_REPLICAS_MAX || number[1] != '\0')
        return cli_bad_usage(cli, "invalid number of replicas \"%s\"; it must be from 1 to %d",
                             dfs_quote_text(number).text, DFS_REPLICAS_MAX);
    return run(cli, ask, 1, given->waits);
}

CLI_COMMAND_WITH(replication, show, replication, options, .optional = 1);
CLI_COMMAND_WITH(replication_raise, raise_low, replication, raise_options, .optional = 1);
CLI_COMMAND_WITH(replication_set, set, replication, options,
                 .required = {"arguments N and PATH (/ for the whole cluster)",
                              "argument PATH (/ for the whole cluster)"});
