/* dfs fsck: lists the files whose replicas are missing, corrupt or different. */
#include "apps/cli/admin/findings.h"
#include "apps/cli/admin/replication.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/snapshot/listing.h"
#include "apps/lib/lib.h"
#include "core/wire/snapshot.h"

#include <stdio.h>
#include <string.h>

struct fsck {
    const char *prefix;
    bool with_snapshots;
    bool is_deep;
    bool resolves;
    bool must_exist;
    const char *keep;

    struct dfs_m_deep_checked deep;
    uint64_t resolved;
    json_t *findings;
    uint64_t files;
    uint64_t blocks;
    uint64_t whole;
    uint64_t under;
    uint64_t missing;
    uint64_t corrupt;
    uint64_t orphans;
    json_t *paths;
    json_t *misplaced; /* paths of whole files whose replicas could be spread over more hosts or zones */
    json_t *low;       /* paths of files that have fewer replicas than the cluster's setting */
    bool more;
    bool has_closed;
    bool has_under;
    bool has_offline;
    char after[DFS_PATH_BYTES_MAX + 1];
};

static const char *verdict_name(uint8_t status)
{
    return status == DFS_EXISTS ? "REPLICAS_DIFFER" : dfs_status_name((enum dfs_status)status);
}

static void take_fsck(void *ctx, const struct dfs_client_result *result)
{
    struct fsck *fsck = ctx;
    const struct dfs_m_fsck_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_FSCK_PAGE)
        return;
    fsck->files += page->files;
    fsck->blocks += page->blocks;
    fsck->whole += page->whole;
    fsck->under += page->under;
    fsck->missing += page->missing;
    fsck->corrupt += page->corrupt;
    fsck->orphans += page->orphans;
    for (uint32_t i = 0; i < page->paths_count; i++) {
        const struct dfs_text *path = &page->paths[i].path;

        fsck->has_closed = fsck->has_closed || page->paths[i].status == DFS_BLOCK_LOST;
        fsck->has_under = fsck->has_under || page->paths[i].status == DFS_BLOCK_MISSING;
        fsck->has_offline = fsck->has_offline || page->paths[i].status == DFS_UNAVAILABLE;
        if (page->paths[i].status != DFS_OK)
            (void)json_array_append_new(fsck->paths, json_pack("{s:o, s:s}", "path", cli_json_text(path), "status",
                                                               verdict_name(page->paths[i].status)));
        else if (page->more == 0 || i + 1 < page->paths_count) /* otherwise it only marks the end of the page */
            (void)json_array_append_new(fsck->misplaced, cli_json_text(path));
        memcpy(fsck->after, path->at, path->count);
        fsck->after[path->count] = '\0';
    }
    fsck->more = page->more != 0 && page->paths_count > 0;
}

static json_t *fsck_json(const struct fsck *fsck)
{
    const struct dfs_m_deep_checked *deep = &fsck->deep;
    json_t *json =
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:O, s:O, s:O, s:O}", "files", cli_json_number(fsck->files),
                  "blocks", cli_json_number(fsck->blocks), "whole", cli_json_number(fsck->whole), "under",
                  cli_json_number(fsck->under), "missing", cli_json_number(fsck->missing), "corrupt",
                  cli_json_number(fsck->corrupt), "orphans", cli_json_number(fsck->orphans), "paths", fsck->paths,
                  "misplaced", fsck->misplaced, "low_replication", fsck->low, "findings", fsck->findings);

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
    json_t *described = json_object();
    char path[CLI_SHOWN_BYTES];
    json_t *entry;
    size_t i;

    json_array_foreach(fsck->findings, i, entry)
    {
        if (cli_finding_differs(entry))
            (void)json_object_set(described, cli_text_of(entry, "path"), entry);
    }
    json_array_foreach(fsck->paths, i, entry)
    {
        if (!cli_finding_differs(entry) || json_object_get(described, cli_text_of(entry, "path")) == NULL)
            (void)printf("%s  %s\n", cli_text_of(entry, "status"), cli_shown(cli_text_of(entry, "path"), path));
    }
    json_decref(described);
}

static void print_fsck(struct cli_session *session, const struct fsck *fsck)
{
    json_t *entry;
    size_t i;

    print_paths(fsck);
    cli_findings_print(session, fsck->findings);
    json_array_foreach(fsck->misplaced, i, entry)
    {
        char path[CLI_SHOWN_BYTES];

        (void)printf("MISPLACED  %s\n", cli_shown(json_string_value(entry), path));
    }
    json_array_foreach(fsck->low, i, entry)
    {
        char path[CLI_SHOWN_BYTES];

        (void)printf("LOW_REPLICATION  %s\n", cli_shown(json_string_value(entry), path));
    }
    if (json_array_size(fsck->low) > 0)
        (void)printf("LOW_REPLICATION: stored with fewer replicas than the cluster's setting; run dfs replication "
                     "raise.\n");
    if (json_array_size(fsck->misplaced) > 0)
        (void)printf("MISPLACED: replicas of %zu intact file%s share a host or zone, although other hosts or zones "
                     "are\n"
                     "available. The replicas are moved in the background; dfs status shows the progress.\n",
                     json_array_size(fsck->misplaced), cli_plural(json_array_size(fsck->misplaced)));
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
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status rc;

    (void)snprintf(what, sizeof what, "FSCK %s", prefix);
    fsck->after[0] = '\0';
    do {
        const struct dfs_m_fsck ask = {.prefix = dfs_text_of(prefix), .after = dfs_text_of(fsck->after)};

        fsck->more = false;
        rc = cli_session_do(session, what, DFS_CLIENT_FSCK, &ask, take_fsck, fsck);
        cli_progress_count(progress, "files checked", fsck->files, DFS_SIZE_UNKNOWN);
    } while (rc == DFS_OK && fsck->more && session->interrupts == 0);
    return rc;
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
    enum dfs_status worst = tree_snapshots(&(struct remote){session, NULL}, NULL, &snapshots) == DFS_OK
                                ? DFS_OK
                                : fault_report("SNAPSHOTS", "/");

    for (size_t i = 0;
         session->interrupts == 0 && (worst == DFS_OK || session->reported_at == 0) && i < snapshots.count; i++) {
        const enum dfs_status rc = check_snapshot(session, &snapshots.at[i], fsck, progress);

        worst = cli_worse(worst, rc);
    }
    tree_snapshots_close(&snapshots);
    return worst;
}

enum { FSCK_SNAPSHOTS, FSCK_DEEP, FSCK_RESOLVE, FSCK_KEEP, FSCK_MUST_EXIST };

/* Returns an exit code, or -1 to continue. */
static enum dfs_status take_options(struct cli *cli, struct fsck *fsck, int argc, char **argv)
{
    static const struct dfs_option list[] = {
        [FSCK_SNAPSHOTS] = {"snapshots", 0, NULL, "also check every file of every snapshot"},
        [FSCK_DEEP] = {"deep", 0, NULL, "read and compare all replicas; without it, only known damage is reported"},
        [FSCK_RESOLVE] = {"resolve", 0, NULL, "where replicas differ, reject those that cannot be decrypted"},
        [FSCK_KEEP] = {"keep", 0, "SERVER", "with --resolve: replace the replicas that differ from this data server's"},
        [FSCK_MUST_EXIST] = CLI_OPTION_MUST_EXIST,
        CLI_OPTIONS};
    int at;
    enum dfs_status rc;

    cli_options_init(cli, "fsck", list, sizeof list / sizeof list[0]);
    while ((at = cli_options_next(cli, argc, argv)) >= 0) {
        fsck->with_snapshots |= at == FSCK_SNAPSHOTS;
        fsck->is_deep |= at == FSCK_DEEP;
        fsck->resolves |= at == FSCK_RESOLVE;
        fsck->must_exist |= at == FSCK_MUST_EXIST;
        if (at == FSCK_KEEP)
            fsck->keep = cli->options.value;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    if (fsck->keep != NULL && !fsck->resolves)
        return cli_bad_usage(cli, "--keep requires --resolve");
    rc = cli_check_arguments(cli, fsck->keep != NULL, 1, "argument PREFIX");
    if (rc != DFS_OK)
        return rc;
    if (cli->operands_count == 1)
        fsck->prefix = cli_path(cli->operands[0]);
    if (fsck->with_snapshots && fsck->prefix[0] != '\0')
        return cli_bad_usage(cli, "--snapshots takes no PREFIX; for one snapshot, name DIR/.snapshots/NAME");
    return DFS_OK;
}

/* Replaces the disputes among the findings with the present ones, which include those of old versions. */
static enum dfs_status list_disputes(struct cli_session *session, struct fsck *fsck)
{
    const struct dfs_m_findings request = {.prefix = dfs_text_of(fsck->prefix)};
    json_t *earlier = fsck->findings;

    if (fsck->is_deep && !fsck->resolves)
        return DFS_OK;
    fsck->findings = json_array();
    const enum dfs_status status = cli_findings_read(session, request, fsck->findings);

    for (size_t i = 0; i < json_array_size(earlier); i++) {
        if (!cli_finding_differs(json_array_get(earlier, i)))
            (void)json_array_append(fsck->findings, json_array_get(earlier, i));
    }
    json_decref(earlier);
    return status == DFS_OK ? DFS_OK : fault_report("FSCK", fsck->prefix);
}

static bool has_problem(const struct fsck *fsck)
{
    return fsck->under + fsck->missing + fsck->corrupt > 0 || json_array_size(fsck->findings) > 0 ||
           fsck->deep.corrupt + fsck->deep.unverified + fsck->deep.differing > 0;
}

static enum dfs_status check_and_report(struct cli_session *session, struct fsck *fsck, const char *what, bool as_json)
{
    struct cli_progress progress;

    cli_progress_begin(&progress, true);
    enum dfs_status rc = check_prefix(session, fsck->prefix, fsck, &progress);
    const enum dfs_status unchecked = rc == DFS_OK && fsck->with_snapshots && session->interrupts == 0
                                          ? check_snapshots(session, fsck, &progress)
                                          : DFS_OK;

    cli_progress_end(&progress);
    if (rc == DFS_OK && session->interrupts > 0)
        return cli_fail(what, DFS_ABORTED, dfs_status_words(DFS_ABORTED));
    if (rc == DFS_OK && fsck->files == 0)
        rc = cli_session_unmatched(session, fsck->prefix, fsck->must_exist);
    if (rc == DFS_OK)
        rc = list_disputes(session, fsck);
    if (rc == DFS_OK)
        rc = cli_list_low_files(session, what, fsck->prefix, fsck->low);
    if (rc != DFS_OK)
        return rc;
    if (as_json)
        cli_print_json(fsck_json(fsck));
    else
        print_fsck(session, fsck);
    return unchecked != DFS_OK ? unchecked : cli_answer(!has_problem(fsck));
}

enum dfs_status cli_fsck(int argc, char **argv)
{
    struct fsck fsck = {.prefix = ""};
    struct cli_session session;
    struct cli cli;
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status rc = take_options(&cli, &fsck, argc, argv);

    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "FSCK %s", fsck.prefix);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    fsck.paths = json_array();
    fsck.misplaced = json_array();
    fsck.low = json_array();
    fsck.findings = json_array();
    if (fsck.is_deep)
        rc = cli_deep_check(&session, fsck.prefix, &fsck.deep, fsck.findings);
    if (rc == DFS_OK && fsck.resolves)
        rc = cli_resolve(&session, fsck.prefix, fsck.keep, &fsck.resolved);
    if (rc == DFS_OK)
        rc = check_and_report(&session, &fsck, what, cli.json);
    json_decref(fsck.paths);
    json_decref(fsck.misplaced);
    json_decref(fsck.low);
    json_decref(fsck.findings);
    cli_session_close(&session);
    return rc;
}
