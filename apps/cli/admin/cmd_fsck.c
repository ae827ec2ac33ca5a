/* dfs fsck: lists the files whose replicas are missing, corrupt or different. */
#include "apps/cli/admin/findings.h"
#include "apps/cli/admin/replication.h"
#include "apps/cli/snapshot/listing.h"
#include "apps/lib/lib.h"
#include "core/base/minmax.h"
#include "core/wire/snapshot.h"

#include <stdio.h>
#include <string.h>

struct fsck {
    bool with_snapshots;
    bool is_deep;
    bool resolves;
    bool must_exist;
    const char *keep;

    const char *prefix;
    struct dfs_m_deep_checked deep;
    uint64_t resolved;
    struct cli_findings findings;
    uint64_t files;
    uint64_t blocks;
    uint64_t whole;
    uint64_t under;
    uint64_t missing;
    uint64_t corrupt;
    uint64_t orphans;
    struct cli_fsck_paths paths;
    struct cli_fsck_paths misplaced; /* whole files whose replicas could be spread over more hosts or zones */
    struct cli_fsck_paths low;       /* files that have fewer replicas than the cluster's setting */
    bool has_closed;
    bool has_under;
    bool has_offline;
};

static const struct cli_option options[] = {
    CLI_FLAG(fsck, with_snapshots, "snapshots", 0, "also check every file of every snapshot"),
    CLI_FLAG(fsck, is_deep, "deep", 0, "read and compare all replicas; without it, only known damage is reported"),
    CLI_FLAG(fsck, resolves, "resolve", 0, "where replicas differ, reject those that cannot be decrypted"),
    CLI_TEXT(fsck, keep, "keep", 0, "SERVER",
             "with --resolve: replace the replicas that differ from this data server's"),
    CLI_FLAG(fsck, must_exist, "must-exist", 0, "fail if nothing matches PREFIX, instead of printing a warning"),
};

static void close_fsck(void *given)
{
    struct fsck *fsck = given;

    cli_findings_close(&fsck->findings);
    cli_fsck_paths_close(&fsck->paths);
    cli_fsck_paths_close(&fsck->misplaced);
    cli_fsck_paths_close(&fsck->low);
}

static const char *verdict_name(uint8_t status)
{
    return status == DFS_EXISTS ? CLI_REPLICAS_DIFFER : dfs_status_name((enum dfs_status)status);
}

static void add_page(struct fsck *fsck, const struct dfs_m_fsck_page *page)
{
    fsck->files += page->files;
    fsck->blocks += page->blocks;
    fsck->whole += page->whole;
    fsck->under += page->under;
    fsck->missing += page->missing;
    fsck->corrupt += page->corrupt;
    fsck->orphans += page->orphans;
    for (uint32_t i = 0; i < page->paths_count; i++) {
        const struct dfs_w_fsck_path *path = &page->paths[i];

        fsck->has_closed |= path->status == DFS_BLOCK_LOST;
        fsck->has_under |= path->status == DFS_BLOCK_MISSING;
        fsck->has_offline |= path->status == DFS_UNAVAILABLE;
        if (path->status != DFS_OK)
            cli_fsck_paths_add(&fsck->paths, path, 1);
        else if (page->more == 0 || i + 1 < page->paths_count) /* otherwise it only marks the end of the page */
            cli_fsck_paths_add(&fsck->misplaced, path, 1);
    }
}

static json_t *fsck_json(const struct fsck *fsck)
{
    const struct dfs_m_deep_checked *deep = &fsck->deep;
    json_t *paths = json_array();
    json_t *json = json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "files", cli_json_number(fsck->files), "blocks",
        cli_json_number(fsck->blocks), "whole", cli_json_number(fsck->whole), "under", cli_json_number(fsck->under),
        "missing", cli_json_number(fsck->missing), "corrupt", cli_json_number(fsck->corrupt), "orphans",
        cli_json_number(fsck->orphans), "paths", paths, "misplaced", cli_fsck_paths_json(&fsck->misplaced),
        "low_replication", cli_fsck_paths_json(&fsck->low), "findings", cli_findings_json(&fsck->findings));

    for (size_t i = 0; i < fsck->paths.count; i++)
        (void)json_array_append_new(paths, json_pack("{s:o, s:s}", "path", cli_json_text(&fsck->paths.at[i]->path),
                                                     "status", verdict_name(fsck->paths.at[i]->status)));
    if (fsck->resolves)
        (void)json_object_set_new(json, "resolved", cli_json_number(fsck->resolved));
    if (fsck->is_deep)
        (void)json_object_set_new(
            json, "deep",
            json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "blocks", cli_json_number(deep->blocks), "bytes",
                      cli_json_number(deep->bytes), "verified", cli_json_number(deep->verified), "damaged",
                      cli_json_number(deep->corrupt), "unverified", cli_json_number(deep->unverified), "uncompared",
                      cli_json_number(deep->uncompared), "differing", cli_json_number(deep->differing), "unlisted",
                      cli_json_number(deep->unlisted)));
    return json;
}

static void print_deep(const struct dfs_m_deep_checked *deep)
{
    char size[CLI_SIZE_BYTES];

    if (deep->unlisted > 0)
        (void)printf("%llu more blocks with damaged or unverified replicas are not listed.\n",
                     (unsigned long long)deep->unlisted);
    (void)printf(
        "deep check of %s: %llu replica%s verified, %llu damaged, %llu not verified; %llu block%s with differing "
        "replicas\n",
        cli_size(deep->bytes, size), (unsigned long long)deep->verified, cli_plural(deep->verified),
        (unsigned long long)deep->corrupt, (unsigned long long)deep->unverified, (unsigned long long)deep->differing,
        cli_plural(deep->differing));
}

/* Leaves out the disputed files that a finding describes better. */
static void print_paths(const struct fsck *fsck)
{
    json_auto_t *described = json_object(); /* a set of paths */
    char shown[CLI_SHOWN_BYTES];

    for (size_t i = 0; i < fsck->findings.count; i++) {
        if (fsck->findings.at[i]->is_disputed != 0)
            (void)json_object_set_new(described, fsck->findings.at[i]->path.at, json_true());
    }
    for (size_t i = 0; i < fsck->paths.count; i++) {
        const struct dfs_w_fsck_path *entry = fsck->paths.at[i];

        if (entry->status != DFS_EXISTS || json_object_get(described, entry->path.at) == nullptr)
            (void)printf("%s  %s\n", verdict_name(entry->status), cli_shown(entry->path.at, shown));
    }
}

static void print_fsck(struct cli_session *session, const struct fsck *fsck)
{
    char shown[CLI_SHOWN_BYTES];

    print_paths(fsck);
    cli_findings_print(session, &fsck->findings);
    for (size_t i = 0; i < fsck->misplaced.count; i++)
        (void)printf("MISPLACED  %s\n", cli_shown(fsck->misplaced.at[i]->path.at, shown));
    for (size_t i = 0; i < fsck->low.count; i++)
        (void)printf("LOW_REPLICATION  %s\n", cli_shown(fsck->low.at[i]->path.at, shown));
    if (fsck->low.count > 0)
        (void)printf("LOW_REPLICATION: stored with fewer replicas than the cluster's setting; run dfs replication "
                     "raise.\n");
    if (fsck->misplaced.count > 0)
        (void)printf("MISPLACED: replicas of %zu intact file%s share a host or zone, although other hosts or zones "
                     "are\n"
                     "available. The replicas are moved in the background; dfs status shows the progress.\n",
                     fsck->misplaced.count, cli_plural(fsck->misplaced.count));
    if (fsck->has_under && fsck->missing > 0)
        (void)printf("BLOCK_MISSING: replicas or shards are missing; start the data servers that are down, and see dfs "
                     "explain PATH.\n");
    else if (fsck->has_under)
        (void)printf("BLOCK_MISSING: no data is lost, but some replicas or shards are; see dfs explain PATH.\n");
    if (fsck->has_offline)
        (void)printf("UNAVAILABLE: these files cannot be read until their data servers run; see dfs node list.\n");
    if (fsck->has_closed)
        (void)printf("BLOCK_LOST: readers could not decrypt any replica of a client-encrypted block. "
                     "Either all replicas were\n"
                     "altered, or the client that stored the file sent invalid data. Store the file again.\n");
    if (fsck->resolved > 0)
        (void)printf("resolved %llu block%s; the rejected replicas count as corrupt until they have been replaced\n",
                     (unsigned long long)fsck->resolved, cli_plural(fsck->resolved));
    (void)printf("%llu file%s, %llu block%s: %llu healthy, %llu under-replicated, %llu with no replica, %llu with a "
                 "corrupt replica\n",
                 (unsigned long long)fsck->files, cli_plural(fsck->files), (unsigned long long)fsck->blocks,
                 cli_plural(fsck->blocks), (unsigned long long)fsck->whole, (unsigned long long)fsck->under,
                 (unsigned long long)fsck->missing, (unsigned long long)fsck->corrupt);
    if (fsck->is_deep)
        print_deep(&fsck->deep);
}

static enum dfs_status check_prefix(struct cli_session *session, const char *prefix, struct fsck *fsck,
                                    struct cli_progress *progress)
{
    DFS_OWNED struct dfs_m_fsck_page *page = nullptr;
    struct dfs_m_fsck ask = {.prefix = dfs_text_of(prefix), .after = dfs_text_of("")};
    char what[DFS_PATH_BYTES_MAX + 16];

    (void)snprintf(what, sizeof what, "FSCK %s", prefix);
    for (;;) {
        const enum dfs_status status = cli_call_fsck(session, what, &ask, &page);

        if (status != DFS_OK)
            return status;
        add_page(fsck, page);
        cli_progress_count(progress, "files checked", fsck->files, DFS_SIZE_UNKNOWN);
        if (page->more == 0 || page->paths_count == 0 || session->interrupts > 0)
            return DFS_OK;
        ask.after = page->paths[page->paths_count - 1].path;
    }
}

static void take_is_past(void *ctx, const struct dfs_client_result *result)
{
    *(bool *)ctx = result->status == DFS_OK && ((const struct dfs_m_looked *)result->message)->pasts_count > 0;
}

static enum dfs_status check_snapshot(struct cli_session *session, const struct tree_snapshot *snapshot,
                                      struct fsck *fsck, struct cli_progress *progress)
{
    char index[2 * DFS_PATH_BYTES_MAX];
    char prefix[3 * DFS_PATH_BYTES_MAX];
    bool is_past = false;
    struct cli_job job;

    (void)snprintf(index, sizeof index, "%s%s" DFS_SNAPSHOTS_NAME, snapshot->path,
                   snapshot->path[0] != '\0' ? "/" : "");
    (void)snprintf(prefix, sizeof prefix, "%s/%s/", index, snapshot->name);
    cli_session_start(session, &job, DFS_CLIENT_LOOK, &(struct dfs_m_look){.path = dfs_text_of(index)}, take_is_past,
                      &is_past);
    cli_session_wait(session, &job);
    if (job.result.fault.status != DFS_OK || is_past)
        return check_prefix(session, prefix, fsck, progress);
    (void)snprintf(prefix, sizeof prefix, "FSCK %s/%s/", index, snapshot->name);
    return cli_fail(prefix, DFS_EXISTS, "not checked, because a real " DFS_SNAPSHOTS_NAME " hides it; rename that");
}

/* A snapshot that cannot be checked does not keep the others from being checked. */
static enum dfs_status check_snapshots(struct cli_session *session, struct fsck *fsck, struct cli_progress *progress)
{
    struct tree_snapshots snapshots;
    enum dfs_status worst = DFS_OK;

    if (tree_snapshots(&(struct remote){session, nullptr}, nullptr, &snapshots) != DFS_OK)
        worst = fault_report("SNAPSHOTS", "/");
    for (size_t i = 0; i < snapshots.count && session->interrupts == 0; i++) {
        if (worst != DFS_OK && session->reported_at != 0)
            break;
        worst = cli_worse(worst, check_snapshot(session, &snapshots.at[i], fsck, progress));
    }
    tree_snapshots_close(&snapshots);
    return worst;
}

/* Replaces the disputes among the findings with the present ones, which include those of old versions. */
static enum dfs_status list_disputes(struct cli_session *session, struct fsck *fsck)
{
    const struct dfs_m_findings request = {.prefix = dfs_text_of(fsck->prefix)};

    if (fsck->is_deep && !fsck->resolves)
        return DFS_OK;
    CLI_SCOPED(cli_findings) earlier = fsck->findings;

    fsck->findings = (struct cli_findings){};
    if (cli_findings_read(session, request, &fsck->findings) != DFS_OK)
        return fault_report("FSCK", fsck->prefix);
    for (size_t i = 0; i < earlier.count; i++) {
        if (earlier.at[i]->is_disputed == 0)
            cli_findings_add(&fsck->findings, earlier.at[i], 1);
    }
    return DFS_OK;
}

static bool has_problem(const struct fsck *fsck)
{
    return fsck->under + fsck->missing + fsck->corrupt > 0 || fsck->findings.count > 0 ||
           fsck->deep.corrupt + fsck->deep.unverified + fsck->deep.differing > 0;
}

static enum dfs_status check_and_report(struct cli_session *session, struct fsck *fsck, const char *what, bool as_json)
{
    struct cli_progress progress;

    cli_progress_begin(&progress, true);
    enum dfs_status status = check_prefix(session, fsck->prefix, fsck, &progress);
    enum dfs_status unchecked = DFS_OK;

    if (status == DFS_OK && fsck->with_snapshots && session->interrupts == 0)
        unchecked = check_snapshots(session, fsck, &progress);
    cli_progress_end(&progress);
    if (status == DFS_OK && session->interrupts > 0)
        return cli_fail(what, DFS_ABORTED, dfs_status_words(DFS_ABORTED));
    if (status == DFS_OK && fsck->files == 0)
        status = cli_session_unmatched(session, fsck->prefix, fsck->must_exist);
    if (status == DFS_OK)
        status = list_disputes(session, fsck);
    if (status == DFS_OK)
        status = cli_list_low_files(session, what, fsck->prefix, &fsck->low);
    if (status != DFS_OK)
        return status;
    /* Repair may have replaced what the deep check found before the blocks were counted. */
    fsck->corrupt = dfs_max(fsck->corrupt, cli_findings_damaged(&fsck->findings));
    if (as_json)
        cli_print_json(fsck_json(fsck));
    else
        print_fsck(session, fsck);
    return cli_worse(unchecked, cli_answer(!has_problem(fsck)));
}

static enum dfs_status check(struct cli *cli, struct fsck *fsck)
{
    char what[DFS_PATH_BYTES_MAX + 16];

    fsck->prefix = "";
    if (cli->operands_count > 0)
        fsck->prefix = cli_path(cli->operands[0]);
    if (fsck->keep != nullptr && !fsck->resolves)
        return cli_bad_usage(cli, "--keep requires --resolve");
    if (fsck->keep != nullptr && cli->operands_count == 0)
        return cli_refuse_missing(cli, "argument PREFIX");
    if (fsck->with_snapshots && fsck->prefix[0] != '\0')
        return cli_bad_usage(cli, "--snapshots takes no PREFIX; for one snapshot, name DIR/.snapshots/NAME");
    (void)snprintf(what, sizeof what, "FSCK %s", fsck->prefix);
    enum dfs_status status = cli_connect(cli, what);

    if (status == DFS_OK && fsck->is_deep)
        status = cli_deep_check(&cli->session, fsck->prefix, &fsck->deep, &fsck->findings);
    if (status == DFS_OK && fsck->resolves)
        status = cli_resolve(&cli->session, fsck->prefix, fsck->keep, &fsck->resolved);
    if (status == DFS_OK)
        status = check_and_report(&cli->session, fsck, what, cli->json);
    return status;
}

CLI_COMMAND_WITH(fsck, check, fsck, options, .optional = 1, .close = close_fsck);
