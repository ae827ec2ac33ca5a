/* dfs fsck: lists the files whose replicas are missing, corrupt or different. */
#include "apps/cli/admin/replication.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/snapshot/listing.h"
#include "core/wire/snapshot.h"

#include <stdio.h>
#include <string.h>

struct fsck {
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
    char after[DFS_PATH_BYTES_MAX + 1];
};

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
        if (page->paths[i].status != DFS_OK)
            (void)json_array_append_new(fsck->paths,
                                        json_pack("{s:o, s:s}", "path", cli_json_text(path), "status",
                                                  dfs_status_name((enum dfs_status)page->paths[i].status)));
        else if (page->more == 0 || i + 1 < page->paths_count) /* otherwise it only marks the end of the page */
            (void)json_array_append_new(fsck->misplaced, cli_json_text(path));
        memcpy(fsck->after, path->at, path->count);
        fsck->after[path->count] = '\0';
    }
    fsck->more = page->more != 0 && page->paths_count > 0;
}

static void print_fsck(struct fsck *fsck, bool as_json)
{
    json_t *entry;
    size_t i;

    if (as_json) {
        cli_print_json(json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:O, s:O, s:O}", "files",
                                 cli_json_number(fsck->files), "blocks", cli_json_number(fsck->blocks), "whole",
                                 cli_json_number(fsck->whole), "under", cli_json_number(fsck->under), "missing",
                                 cli_json_number(fsck->missing), "corrupt", cli_json_number(fsck->corrupt), "orphans",
                                 cli_json_number(fsck->orphans), "paths", fsck->paths, "misplaced", fsck->misplaced,
                                 "low_replication", fsck->low));
        return;
    }
    json_array_foreach(fsck->paths, i, entry)
    {
        char path[CLI_SHOWN_BYTES];

        (void)printf("%s  %s\n", cli_text_of(entry, "status"), cli_shown(cli_text_of(entry, "path"), path));
    }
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
    if (fsck->has_closed)
        (void)printf("BLOCK_LOST: readers could not decrypt any replica of a client-encrypted block. "
                     "Either all replicas were\n"
                     "altered, or the client that stored the file sent invalid data. Store the file again.\n");
    (void)printf("%llu file%s, %llu block%s: %llu healthy, %llu under-replicated, %llu with no replica, %llu with a "
                 "corrupt replica\n",
                 (unsigned long long)fsck->files, cli_plural(fsck->files), (unsigned long long)fsck->blocks,
                 cli_plural(fsck->blocks), (unsigned long long)fsck->whole, (unsigned long long)fsck->under,
                 (unsigned long long)fsck->missing, (unsigned long long)fsck->corrupt);
}

static int check_prefix(struct cli_session *session, const char *prefix, struct fsck *fsck,
                        struct cli_progress *progress)
{
    char what[DFS_PATH_BYTES_MAX + 16];
    int rc;

    (void)snprintf(what, sizeof what, "FSCK %s", prefix);
    fsck->after[0] = '\0';
    do {
        const struct dfs_m_fsck ask = {.prefix = dfs_text_of(prefix), .after = dfs_text_of(fsck->after)};

        fsck->more = false;
        rc = cli_session_do(session, what, DFS_CLIENT_FSCK, &ask, take_fsck, fsck);
        cli_progress_count(progress, "files checked", fsck->files, DFS_SIZE_UNKNOWN);
    } while (rc == 0 && fsck->more && session->interrupts == 0);
    return rc;
}

static void take_is_past(void *ctx, const struct dfs_client_result *result)
{
    *(bool *)ctx = result->status == DFS_OK && ((const struct dfs_m_looked *)result->message)->pasts_count > 0;
}

static int check_snapshot(struct cli_session *session, const struct tree_snapshot *snapshot, struct fsck *fsck,
                          struct cli_progress *progress)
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
static int check_snapshots(struct cli_session *session, struct fsck *fsck, struct cli_progress *progress)
{
    struct tree_snapshots snapshots;
    int worst = tree_snapshots(&(struct remote){session, NULL}, NULL, &snapshots) == DFS_OK
                    ? 0
                    : fault_report("SNAPSHOTS", "/");

    for (size_t i = 0; session->interrupts == 0 && (worst == 0 || session->reported_at == 0) && i < snapshots.count;
         i++) {
        const int rc = check_snapshot(session, &snapshots.at[i], fsck, progress);

        worst = rc > worst ? rc : worst;
    }
    tree_snapshots_close(&snapshots);
    return worst;
}

int cli_fsck(int argc, char **argv)
{
    static const struct dfs_option list[] = {{"snapshots", 0, NULL, "also check every file of every snapshot"},
                                             CLI_OPTIONS};
    const char *prefix = "";
    struct fsck fsck = {.files = 0};
    struct cli_progress progress;
    struct cli_session session;
    struct cli_options cli;
    char what[DFS_PATH_BYTES_MAX + 16];
    bool with_snapshots = false;
    int rc;

    cli_options_init(&cli, "fsck", list, sizeof list / sizeof list[0]);
    while ((rc = cli_options_next(&cli, argc, argv)) >= 0)
        with_snapshots = true;
    if (rc == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    rc = cli_check_arguments(&cli, 0, 1, "argument PREFIX");
    if (rc >= 0)
        return rc;
    if (cli.options.arguments_count == 1)
        prefix = cli_path(cli.options.arguments[0]);
    if (with_snapshots && prefix[0] != '\0')
        return cli_bad_usage(&cli, "--snapshots takes no PREFIX; for one snapshot, name DIR/.snapshots/NAME");
    (void)snprintf(what, sizeof what, "FSCK %s", prefix);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != 0)
        return rc;
    fsck.paths = json_array();
    fsck.misplaced = json_array();
    fsck.low = json_array();
    cli_progress_begin(&progress, true);
    rc = check_prefix(&session, prefix, &fsck, &progress);
    const int unchecked =
        rc == 0 && with_snapshots && session.interrupts == 0 ? check_snapshots(&session, &fsck, &progress) : 0;

    cli_progress_end(&progress);
    if (rc == 0 && fsck.files == 0)
        cli_session_warn_unmatched(&session, prefix);
    if (rc == 0 && session.interrupts == 0)
        rc = cli_list_low_files(&session, what, prefix, fsck.low);
    if (rc == 0) {
        print_fsck(&fsck, cli.json);
        rc = fsck.under + fsck.missing + fsck.corrupt > 0 ? 1 : 0; /* the command worked, but the answer is no */
        rc = unchecked != 0 ? unchecked : rc;
    }
    json_decref(fsck.paths);
    json_decref(fsck.misplaced);
    json_decref(fsck.low);
    cli_session_close(&session);
    return rc;
}
