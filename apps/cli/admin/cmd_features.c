/* dfs features: how far an upgrade has come, and which programs hold it back. */
#include "apps/cli/admin/servers.h"
#include "apps/common/address.h"
#include "apps/common/status/versions.h"
#include "apps/common/release.h"
#include "core/conf/words.h"
#include "core/env/trouble.h"
#include "core/wire/release.h"

#include <stdio.h>
#include <string.h>

#define WHAT "FEATURES"
#define AFTER_LEADER "it begins by itself when the leader runs 0.7"
#define AFTER_ALL "it begins by itself when every metadata server runs 0.7"

static const struct feature {
    const char *name;
    uint32_t bit;
    const char *purpose;
    const char *begins;
} features[] = {
    {"extents", DFS_FEATURE_EXTENTS, "sparse files, and small writes without rewriting blocks", AFTER_LEADER},
    {"acls", DFS_FEATURE_ACLS, "POSIX ACLs", AFTER_ALL},
    {"snapshots", DFS_FEATURE_SNAPSHOTS, "snapshots of directories", AFTER_LEADER},
    {"format7", DFS_FEATURE_FORMAT_7, "holds on snapshots, and whole trees in the trash", AFTER_LEADER},
    {"packs", DFS_FEATURE_PACKS, "small blocks share files and syncs on data servers", AFTER_LEADER},
    {"format8", DFS_FEATURE_FORMAT_8, "journal format 8", AFTER_LEADER},
    {"stream", DFS_FEATURE_STREAM, "with three or more metadata servers, the journal goes directly to a standby",
     AFTER_LEADER},
    {"erasure", DFS_FEATURE_ERASURE, "dfs storage set can store cold data in half the space", AFTER_LEADER},
};

#define FEATURES_COUNT (sizeof features / sizeof features[0])

struct report {
    json_t *json;
    uint32_t enabled; /* DFS_FEATURE_... */
    uint32_t metadata_count;
};

/* Reading ---------------------------------------------------------------------------------------------------------- */

static json_t *clients_json(const struct dfs_w_old_client *clients, uint32_t count)
{
    json_t *array = json_array();

    for (const struct dfs_w_old_client *client = clients; client != NULL && client < clients + count; client++) {
        char address[DFS_HOST_TEXT_BYTES];
        const char *port = strrchr(dfs_addr_text(&client->addr, address), ':');

        (void)json_array_append_new(array, json_pack("{s:o, s:s#, s:o, s:o}", "account", cli_json_text(&client->user),
                                                     "host", address, (int)(port - address), "protocol",
                                                     cli_json_number(client->version), "seen_ms",
                                                     cli_json_number(client->seen_ms)));
    }
    return array;
}

static void take_features(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_features_done *done = result->message;
    struct report *report = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_FEATURES_DONE)
        return;
    json_t *states = json_object();

    report->enabled = done->features;
    for (size_t i = 0; i < FEATURES_COUNT; i++)
        (void)json_object_set_new(states, features[i].name, json_boolean((done->features & features[i].bit) != 0));
    (void)json_object_update_new(report->json, json_pack("{s:o, s:o, s:o, s:b, s:o, s:b}", "features", states,
                                                         "since_ms", cli_json_number(done->since_ms), "old_clients",
                                                         clients_json(done->clients, done->clients_count),
                                                         "more_old_clients", done->more != 0, "mounts_without_acls",
                                                         clients_json(done->mounts, done->mounts_count),
                                                         "more_mounts_without_acls", done->more_mounts != 0));
}

/* A patch release adds no feature. A server whose release is unknown holds an upgrade back too. */
static bool is_behind(uint32_t release)
{
    return release / DFS_RELEASE(0, 1, 0) < dfs_own_release() / DFS_RELEASE(0, 1, 0);
}

static void take_servers(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_health_done *done = result->message;
    struct report *report = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_HEALTH_DONE)
        return;
    json_t *behind = json_array();

    report->metadata_count = done->metadata_count;
    if (done->metadata_count == 0 && is_behind(done->release)) /* a single server lists none */
        (void)json_array_append_new(
            behind, json_pack("{s:s, s:n, s:o}", "name", "", "address", "version", dfs_version_json(done->release)));
    for (uint32_t i = 0; i < done->metadata_count; i++) {
        const uint32_t release = dfs_release_at(done->metadata_releases, done->metadata_releases_count, i);
        const struct dfs_text name = i < done->metadata_names_count ? done->metadata_names[i].words : dfs_text_of("");
        char address[DFS_ADDRESS_TEXT_BYTES];

        dfs_address_print(&done->metadata[i].addr, address);
        if (is_behind(release))
            (void)json_array_append_new(behind, json_pack("{s:o, s:s, s:o}", "name", cli_json_text(&name), "address",
                                                          address, "version", dfs_version_json(release)));
    }
    (void)json_object_set_new(report->json, "old_metadata_servers", behind);
}

/* Enables these features, if any, and updates the report. Returns the exit code. */
static enum dfs_status request(struct cli_session *session, uint32_t enable, struct report *report)
{
    return cli_session_do(session, WHAT, DFS_CLIENT_FEATURES, &(struct dfs_m_features){.enable = enable}, take_features,
                          report);
}

static bool awaits_choice_of_stream(const struct report *report)
{
    return report->metadata_count == 2 && (report->enabled & DFS_FEATURE_STREAM_PAIR) == 0;
}

/* Printing --------------------------------------------------------------------------------------------------------- */

static void print_servers(json_t *servers)
{
    (void)printf("\nMetadata servers to upgrade:%s\n", json_array_size(servers) == 0 ? " none" : "");
    for (size_t i = 0; i < json_array_size(servers); i++) {
        json_t *server = json_array_get(servers, i);
        const char *name = cli_text_of(server, "name");
        const char *version = cli_text_of(server, "version");

        if (json_is_null(json_object_get(server, "address")))
            (void)printf("  the leader");
        else
            (void)printf("  %s%s%s", dfs_quote_text(name).text, name[0] != '\0' ? " " : "",
                         cli_text_of(server, "address"));
        (void)printf(" runs %s\n", version[0] != '\0' ? version : "an unknown release");
    }
}

static void print_clients(const char *heading, json_t *clients, json_t *has_more)
{
    char account[CLI_SHOWN_BYTES];
    char when[CLI_TIME_BYTES];

    if (json_array_size(clients) == 0)
        return;
    (void)printf("\n%s:\n%-16s  %-20s  %-8s  %s\n", heading, "ACCOUNT", "HOST", "PROTOCOL", "LAST SEEN");
    for (size_t i = 0; i < json_array_size(clients); i++) {
        json_t *client = json_array_get(clients, i);

        (void)printf("%-16s  %-20s  %-8llu  %s\n", cli_shown(cli_text_of(client, "account"), account),
                     cli_text_of(client, "host"), (unsigned long long)cli_number_of(client, "protocol"),
                     cli_time(cli_number_of(client, "seen_ms"), when));
    }
    if (json_is_true(has_more))
        (void)printf("Only the most recent clients are listed.\n");
}

static void print_report(const struct report *report)
{
    json_t *json = report->json;
    char when[CLI_TIME_BYTES];

    for (const struct feature *feature = features; feature < features + FEATURES_COUNT; feature++) {
        if ((report->enabled & feature->bit) != 0)
            (void)printf("%s: enabled (%s)\n", feature->name, feature->purpose);
        else
            (void)printf("%s: disabled (%s); %s\n", feature->name, feature->purpose, feature->begins);
    }
    if (awaits_choice_of_stream(report))
        (void)printf("\nWith two metadata servers, the stream begins only after: dfs features enable stream --yes\n");
    print_servers(json_object_get(json, "old_metadata_servers"));
    print_clients("Clients to upgrade", json_object_get(json, "old_clients"),
                  json_object_get(json, "more_old_clients"));
    print_clients("Mounts to upgrade and remount; they do not enforce ACLs, so they grant no access through one",
                  json_object_get(json, "mounts_without_acls"), json_object_get(json, "more_mounts_without_acls"));
    (void)printf("\nThe leader knows only the clients that were active since %s, when it took over.\n",
                 cli_time(cli_number_of(json, "since_ms"), when));
}

/* The command ------------------------------------------------------------------------------------------------------ */

/* The stream with two servers is the only choice. All other features begin by themselves. */
static enum dfs_status enable(const struct cli *cli, struct cli_session *session, const struct feature *feature,
                              bool yes, struct report *report)
{
    struct dfs_why why;

    if (feature->bit == DFS_FEATURE_STREAM && awaits_choice_of_stream(report)) {
        if (yes)
            return request(session, DFS_FEATURE_STREAM_PAIR, report);
        return cli_bad_usage(cli, "nothing was changed, because the cluster has only two metadata servers: while one "
                                  "is down, the stream keeps new changes on a single disk. Add a third one, or accept "
                                  "that with --yes. This cannot be undone");
    }
    if ((report->enabled & feature->bit) != 0)
        return DFS_OK;
    dfs_why_set(&why, "%s is not enabled yet; %s. To see which servers to upgrade, run: dfs features", feature->name,
                feature->begins);
    return cli_fail(WHAT, DFS_REFUSED, why.text);
}

/* Returns -1, or the exit code. */
static enum dfs_status find_feature(const struct cli *cli, const char *name, const struct feature **ret_feature)
{
    const char *names[FEATURES_COUNT];

    for (size_t i = 0; i < FEATURES_COUNT; i++) {
        names[i] = features[i].name;
        if (strcmp(name, names[i]) == 0) {
            *ret_feature = &features[i];
            return DFS_OK;
        }
    }
    return cli_bad_usage(cli, "unknown feature \"%s\"%s", dfs_quote_text(name).text,
                         dfs_words_suggest(name, names, FEATURES_COUNT).text);
}

static const struct dfs_option features_list[] = {
    {"yes", 0, NULL, "stream the journal although there are only two metadata servers; this cannot be undone"},
    CLI_OPTIONS,
};

enum dfs_status cli_features(int argc, char **argv)
{
    const struct feature *feature = &features[0];
    struct cli_session session;
    struct cli cli;
    bool yes = false;
    int at;

    cli_options_init(&cli, "features", features_list, sizeof features_list / sizeof features_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        yes = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    const bool enables = cli_is(&cli, "enable");
    enum dfs_status rc = cli_check_arguments(&cli, 0, enables ? 2 : 1, "enable");

    if (rc == DFS_OK && cli.operands_count > 1)
        rc = find_feature(&cli, cli.operands[1], &feature);
    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&session, &cli, true, WHAT);
    if (rc != DFS_OK)
        return rc;
    struct report report = {.json = json_object()};

    rc = request(&session, 0, &report);
    if (rc == DFS_OK)
        rc = cli_session_do(&session, WHAT, DFS_CLIENT_HEALTH, NULL, take_servers, &report);
    if (rc == DFS_OK && enables)
        rc = enable(&cli, &session, feature, yes, &report);
    cli_session_close(&session);
    if (rc == DFS_OK && cli.json)
        cli_print_json(json_incref(report.json));
    else if (rc == DFS_OK)
        print_report(&report);
    json_decref(report.json);
    return rc;
}
