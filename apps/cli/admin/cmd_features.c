/* dfs features: what old clients cannot handle, and the old clients that the leader has seen. */
#include "apps/cli/admin/old_clients.h"
#include "apps/cli/admin/servers.h"
#include "core/conf/words.h"
#include "core/env/trouble.h"

#include <stdio.h>
#include <string.h>

#define FEATURES "extents|acls|snapshots|format7|packs|format8|stream|erasure"

json_t *cli_old_client_json(const struct dfs_w_old_client *client)
{
    char address[DFS_HOST_TEXT_BYTES];
    const char *port = strrchr(dfs_addr_text(&client->addr, address), ':');

    return json_pack("{s:o, s:s#, s:o, s:o}", "account", cli_json_text(&client->user), "host", address,
                     (int)(port - address), "protocol", cli_json_number(client->version), "seen_ms",
                     cli_json_number(client->seen_ms));
}

static json_t *clients_json(const struct dfs_w_old_client *clients, uint32_t count)
{
    json_t *array = json_array();

    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(array, cli_old_client_json(&clients[i]));
    return array;
}

static void take_report(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_features_done *done = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_FEATURES_DONE)
        return;
    (void)json_object_update_new(
        ctx, json_pack("{s:{s:b, s:b, s:b, s:b, s:b, s:b, s:b, s:b}, s:o, s:o, s:b, s:o, s:b}", "features", "extents",
                       (done->features & DFS_FEATURE_EXTENTS) != 0, "acls", (done->features & DFS_FEATURE_ACLS) != 0,
                       "snapshots", (done->features & DFS_FEATURE_SNAPSHOTS) != 0, "format7",
                       (done->features & DFS_FEATURE_FORMAT_7) != 0, "packs", (done->features & DFS_FEATURE_PACKS) != 0,
                       "format8", (done->features & DFS_FEATURE_FORMAT_8) != 0, "stream",
                       (done->features & DFS_FEATURE_STREAM) != 0, "erasure",
                       (done->features & DFS_FEATURE_ERASURE) != 0, "since_ms", cli_json_number(done->since_ms),
                       "old_clients", clients_json(done->clients, done->clients_count), "more_old_clients",
                       done->more != 0, "mounts_without_acls", clients_json(done->mounts, done->mounts_count),
                       "more_mounts_without_acls", done->more_mounts != 0));
}

/* Enables these features, if any, and updates the report. Returns the exit code. */
static int request(const struct cli_options *cli, uint32_t features, json_t *report)
{
    struct cli_session session;
    int rc = cli_session_open(&session, cli, true, "FEATURES");

    if (rc != 0)
        return rc;
    rc = cli_session_do(&session, "FEATURES", DFS_CLIENT_FEATURES, &(struct dfs_m_features){.enable = features},
                        take_report, report);
    cli_session_close(&session);
    return rc;
}

static bool is_enabled(json_t *report, const char *feature)
{
    return json_is_true(json_object_get(json_object_get(report, "features"), feature));
}

static void print_table(FILE *out, json_t *clients, json_t *has_more)
{
    char account[CLI_SHOWN_BYTES];
    char when[CLI_TIME_BYTES];

    (void)fprintf(out, "%s\n", json_array_size(clients) == 0 ? " none" : "");
    if (json_array_size(clients) > 0)
        (void)fprintf(out, "%-16s  %-20s  %-8s  %s\n", "ACCOUNT", "HOST", "PROTOCOL", "LAST SEEN");
    for (size_t i = 0; i < json_array_size(clients); i++) {
        json_t *client = json_array_get(clients, i);

        (void)fprintf(out, "%-16s  %-20s  %-8llu  %s\n", cli_shown(cli_text_of(client, "account"), account),
                      cli_text_of(client, "host"), (unsigned long long)cli_number_of(client, "protocol"),
                      cli_time(cli_number_of(client, "seen_ms"), when));
    }
    if (json_is_true(has_more))
        (void)fprintf(out, "Only the most recent clients are listed.\n");
}

static void print_clients(FILE *out, json_t *report)
{
    char when[CLI_TIME_BYTES];

    (void)fprintf(out, "Old clients seen since %s, when the current leader took over:",
                  cli_time(cli_number_of(report, "since_ms"), when));
    print_table(out, json_object_get(report, "old_clients"), json_object_get(report, "more_old_clients"));
}

static void print_mounts(FILE *out, json_t *report)
{
    (void)fprintf(out, "Other mounts in use since then that do not enforce ACLs:");
    print_table(out, json_object_get(report, "mounts_without_acls"),
                json_object_get(report, "more_mounts_without_acls"));
}

static void print_report(json_t *report)
{
    (void)printf("extents: %s (sparse files, and small writes without rewriting blocks)\n",
                 is_enabled(report, "extents") ? "enabled" : "disabled");
    (void)printf("acls: %s (POSIX ACLs, which every mount that starts then enforces)\n",
                 is_enabled(report, "acls") ? "enabled" : "disabled");
    (void)printf("snapshots: %s (snapshots of directories; includes extents)\n",
                 is_enabled(report, "snapshots") ? "enabled" : "disabled");
    (void)printf("format7: %s (journal format 7: holds on snapshots, and whole trees in the trash)\n",
                 is_enabled(report, "format7") ? "enabled" : "disabled");
    (void)printf("packs: %s (small blocks share files and syncs on data servers; includes format7)\n",
                 is_enabled(report, "packs") ? "enabled" : "disabled");
    (void)printf("format8: %s (journal format 8: the settings of 0.6; includes format7)\n",
                 is_enabled(report, "format8") ? "enabled" : "disabled");
    (void)printf("stream: %s (with failover, the journal goes directly to a standby; includes format8)\n",
                 is_enabled(report, "stream") ? "enabled" : "disabled");
    (void)printf("erasure: %s (dfs storage set can store cold data in half the space; includes format8)\n\n",
                 is_enabled(report, "erasure") ? "enabled" : "disabled");
    print_clients(stdout, report);
    print_mounts(stdout, report);
    if (!is_enabled(report, "extents"))
        (void)printf("\nOld clients cannot read files that use extents. Upgrade them, then run: dfs features enable\n");
}

/* `feature` is extents, or implies them. */
static int enable_extents(const struct cli_options *cli, uint32_t feature, bool yes, json_t *report)
{
    if (yes || is_enabled(report, "extents") || json_array_size(json_object_get(report, "old_clients")) == 0)
        return request(cli, feature, report);
    print_clients(stderr, report);
    return cli_bad_usage(cli,
                         "nothing was enabled, because these clients could no longer read files that are sparse or "
                         "modified in place; upgrade them, then use --yes. This cannot be undone");
}

static int enable_acls(const struct cli_options *cli, bool yes, json_t *report)
{
    if (yes || (json_array_size(json_object_get(report, "old_clients")) == 0 &&
                json_array_size(json_object_get(report, "mounts_without_acls")) == 0))
        return request(cli, DFS_FEATURE_ACLS, report);
    print_clients(stderr, report);
    print_mounts(stderr, report);
    return cli_bad_usage(cli, "nothing was enabled, because these mounts would grant access that an ACL denies; "
                              "upgrade them and remount with --acl, then use --yes. This cannot be undone");
}

static void take_servers(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_HEALTH_DONE)
        *(uint32_t *)ctx = ((const struct dfs_m_health_done *)result->message)->metadata_count;
}

/* A cluster that has the feature before its second metadata server keeps the journal in etcd until this is repeated. */
static int enable_stream(const struct cli_options *cli, bool yes, json_t *report)
{
    struct cli_session session;
    uint32_t servers = 0;
    int rc = cli_session_open(&session, cli, true, "FEATURES");

    if (rc != 0)
        return rc;
    rc = cli_session_do(&session, "FEATURES", DFS_CLIENT_HEALTH, NULL, take_servers, &servers);
    cli_session_close(&session);
    if (rc != 0)
        return rc;
    if (servers == 2 && !yes)
        return cli_bad_usage(cli, "nothing was changed, because the cluster has only two metadata servers: while one "
                                  "is down, the stream keeps new changes on a single disk. Add a third one, or accept "
                                  "that with --yes. This cannot be undone");
    return request(cli, servers == 2 ? DFS_FEATURE_STREAM_PAIR : DFS_FEATURE_STREAM, report);
}

static int enable(const struct cli_options *cli, const char *feature, bool yes, json_t *report)
{
    if (strcmp(feature, "format7") == 0)
        return request(cli, DFS_FEATURE_FORMAT_7, report);
    if (strcmp(feature, "format8") == 0)
        return request(cli, DFS_FEATURE_FORMAT_8, report);
    if (strcmp(feature, "erasure") == 0)
        return request(cli, DFS_FEATURE_ERASURE, report);
    if (strcmp(feature, "packs") == 0)
        return request(cli, DFS_FEATURE_PACKS, report);
    if (strcmp(feature, "acls") == 0)
        return enable_acls(cli, yes, report);
    return enable_extents(cli, strcmp(feature, "extents") == 0 ? DFS_FEATURE_EXTENTS : DFS_FEATURE_SNAPSHOTS, yes,
                          report);
}

/* After an upgrade, "enable" without a name is easily taken for "enable what is new". */
static void note_unchanged(json_t *report)
{
    const char *name;
    json_t *is_on;

    (void)fputs("dfs: features: nothing has changed, because extents, the default, is already enabled\n", stderr);
    json_object_foreach(json_object_get(report, "features"), name, is_on)
    {
        if (!json_is_true(is_on))
            (void)fprintf(stderr, "dfs: features: still disabled; enable it with: dfs features enable %s\n", name);
    }
}

static const struct dfs_option features_list[] = {
    {"yes", 0, NULL,
     "proceed even if old clients were seen, or the stream would have only two servers; "
     "a feature cannot be disabled again"},
    CLI_OPTIONS,
};

int cli_features(int argc, char **argv)
{
    struct cli_options cli;
    bool yes = false;
    int at;

    cli_options_init(&cli, "features", features_list, sizeof features_list / sizeof features_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        yes = true;
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    const bool enables = cli_is(&cli, "enable");
    const char *feature = cli.options.arguments_count > 1 ? cli.options.arguments[1] : "extents";
    int rc = cli_check_arguments(&cli, 0, enables ? 2 : 1, "enable");

    if (rc >= 0)
        return rc;
    if (dfs_words_find(FEATURES, feature) < 0)
        return cli_bad_usage(&cli, "unknown feature \"%s\"%s", dfs_quote_text(feature).text,
                             dfs_words_suggest_bars(feature, FEATURES).text);
    json_t *report = json_object();

    rc = request(&cli, 0, report);
    if (rc == 0 && enables && strcmp(feature, "stream") == 0)
        rc = enable_stream(&cli, yes, report);
    else if (rc == 0 && enables && !is_enabled(report, feature))
        rc = enable(&cli, feature, yes, report);
    else if (rc == 0 && enables && cli.options.arguments_count == 1)
        note_unchanged(report);
    if (rc == 0 && cli.json)
        cli_print_json(json_incref(report));
    else if (rc == 0)
        print_report(report);
    json_decref(report);
    return rc;
}
