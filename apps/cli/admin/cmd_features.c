/* dfs features: how far an upgrade has come, and which programs hold it back. */
#include "apps/cli/calls.h"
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

struct old_server {
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    char address[DFS_ADDRESS_TEXT_BYTES]; /* "": it is the only server */
    uint32_t release;
};

/* What the leader's health says about the metadata servers. */
struct metadata {
    uint32_t count;
    struct old_server old[DFS_METADATA_MAX];
    uint32_t old_count;
};

/* A patch release adds no feature. A server whose release is unknown holds an upgrade back too. */
static bool is_behind(uint32_t release)
{
    return release / DFS_RELEASE(0, 1, 0) < dfs_own_release() / DFS_RELEASE(0, 1, 0);
}

static enum dfs_status read_metadata(struct cli_session *session, struct metadata *metadata)
{
    DFS_OWNED struct dfs_m_health_done *health = nullptr;
    const enum dfs_status status = cli_call_health(session, WHAT, nullptr, &health);

    if (status != DFS_OK)
        return status;
    DFS_ASSERT(health->metadata_count <= DFS_METADATA_MAX);
    metadata->count = health->metadata_count;
    if (health->metadata_count == 0 && is_behind(health->release)) /* a single server lists none */
        metadata->old[metadata->old_count++].release = health->release;
    for (uint32_t i = 0; i < health->metadata_count; i++) {
        struct old_server server = {.release = dfs_release_of_metadata(health, i)};

        if (i < health->metadata_names_count)
            (void)snprintf(server.name, sizeof server.name, "%s", health->metadata_names[i].words.at);
        dfs_address_print(&health->metadata[i].addr, server.address);
        if (is_behind(server.release))
            metadata->old[metadata->old_count++] = server;
    }
    return DFS_OK;
}

static bool awaits_choice_of_stream(const struct dfs_m_features_done *done, const struct metadata *metadata)
{
    return metadata->count == 2 && (done->features & DFS_FEATURE_STREAM_PAIR) == 0;
}

/* Printing --------------------------------------------------------------------------------------------------------- */

static const char *host_of(const struct dfs_w_old_client *client, char ret_text[DFS_HOST_TEXT_BYTES])
{
    (void)dfs_addr_text(&client->addr, ret_text);
    *strrchr(ret_text, ':') = '\0';
    return ret_text;
}

static json_t *clients_json(const struct dfs_w_old_client *clients, uint32_t count)
{
    json_t *array = json_array();
    char host[DFS_HOST_TEXT_BYTES];

    for (const struct dfs_w_old_client *client = clients; client < clients + count; client++)
        (void)json_array_append_new(array, json_pack("{s:o, s:s, s:i, s:o}", "account", cli_json_text(&client->user),
                                                     "host", host_of(client, host), "protocol", client->version,
                                                     "seen_ms", cli_json_number(client->seen_ms)));
    return array;
}

static json_t *report_json(const struct dfs_m_features_done *done, const struct metadata *metadata)
{
    json_t *states = json_object();
    json_t *servers = json_array();

    for (size_t i = 0; i < FEATURES_COUNT; i++)
        (void)json_object_set_new(states, features[i].name, json_boolean((done->features & features[i].bit) != 0));
    for (const struct old_server *old = metadata->old; old < metadata->old + metadata->old_count; old++)
        (void)json_array_append_new(servers, json_pack("{s:s, s:s?, s:o}", "name", old->name, "address",
                                                       old->address[0] != '\0' ? old->address : nullptr, "version",
                                                       dfs_version_json(old->release)));
    return json_pack("{s:o, s:o, s:o, s:b, s:o, s:b, s:o}", "features", states, "since_ms",
                     cli_json_number(done->since_ms), "old_clients", clients_json(done->clients, done->clients_count),
                     "more_old_clients", done->more != 0, "mounts_without_acls",
                     clients_json(done->mounts, done->mounts_count), "more_mounts_without_acls", done->more_mounts != 0,
                     "old_metadata_servers", servers);
}

static void print_servers(const struct metadata *metadata)
{
    char version[DFS_RELEASE_TEXT_BYTES];

    (void)printf("\nMetadata servers to upgrade:%s\n", metadata->old_count == 0 ? " none" : "");
    for (const struct old_server *old = metadata->old; old < metadata->old + metadata->old_count; old++) {
        if (old->address[0] == '\0')
            (void)printf("  the leader");
        else if (old->name[0] == '\0')
            (void)printf("  %s", old->address);
        else
            (void)printf("  %s %s", dfs_quote_text(old->name).text, old->address);
        if (old->release == DFS_RELEASE_UNKNOWN)
            (void)printf(" runs an unknown release\n");
        else
            (void)printf(" runs %s\n", dfs_release_text(old->release, version));
    }
}

static void print_clients(const char *heading, const struct dfs_w_old_client *clients, uint32_t count, bool has_more)
{
    char account[CLI_SHOWN_BYTES];
    char host[DFS_HOST_TEXT_BYTES];
    char when[CLI_TIME_BYTES];

    if (count == 0)
        return;
    (void)printf("\n%s:\n%-16s  %-20s  %-8s  %s\n", heading, "ACCOUNT", "HOST", "PROTOCOL", "LAST SEEN");
    for (const struct dfs_w_old_client *client = clients; client < clients + count; client++)
        (void)printf("%-16s  %-20s  %-8u  %s\n", cli_shown(client->user.at, account), host_of(client, host),
                     client->version, cli_time(client->seen_ms, when));
    if (has_more)
        (void)printf("Only the most recent clients are listed.\n");
}

static void print_report(const struct dfs_m_features_done *done, const struct metadata *metadata)
{
    char when[CLI_TIME_BYTES];

    for (const struct feature *feature = features; feature < features + FEATURES_COUNT; feature++) {
        if ((done->features & feature->bit) != 0)
            (void)printf("%s: enabled (%s)\n", feature->name, feature->purpose);
        else
            (void)printf("%s: disabled (%s); %s\n", feature->name, feature->purpose, feature->begins);
    }
    if (awaits_choice_of_stream(done, metadata))
        (void)printf("\nWith two metadata servers, the stream begins only after: dfs features enable stream --yes\n");
    print_servers(metadata);
    print_clients("Clients to upgrade", done->clients, done->clients_count, done->more != 0);
    print_clients("Mounts to upgrade and remount; they do not enforce ACLs, so they grant no access through one",
                  done->mounts, done->mounts_count, done->more_mounts != 0);
    (void)printf("\nThe leader knows only the clients that were active since %s, when it took over.\n",
                 cli_time(done->since_ms, when));
}

/* The commands ----------------------------------------------------------------------------------------------------- */

struct enable {
    bool yes;
};

static const struct cli_option enable_options[] = {
    CLI_FLAG(enable, yes, "yes", 0,
             "stream the journal although there are only two metadata servers; this cannot be undone"),
};

/* The stream with two servers is the only choice. All other features begin by themselves. */
static enum dfs_status enable_feature(struct cli *cli, const struct feature *feature, bool yes,
                                      const struct metadata *metadata, struct dfs_m_features_done **done)
{
    struct dfs_why why;

    if (feature->bit == DFS_FEATURE_STREAM && awaits_choice_of_stream(*done, metadata)) {
        if (yes)
            return cli_call_features(&cli->session, WHAT, &(struct dfs_m_features){.enable = DFS_FEATURE_STREAM_PAIR},
                                     done);
        return cli_bad_usage(cli, "nothing was changed, because the cluster has only two metadata servers: while one "
                                  "is down, the stream keeps new changes on a single disk. Add a third one, or accept "
                                  "that with --yes. This cannot be undone");
    }
    if (((*done)->features & feature->bit) != 0)
        return DFS_OK;
    dfs_why_set(&why, "%s is not enabled yet; %s. To see which servers to upgrade, run: dfs features", feature->name,
                feature->begins);
    return cli_fail(WHAT, DFS_REFUSED, why.text);
}

/* First enables the feature, unless it is nullptr. */
static enum dfs_status report(struct cli *cli, const struct feature *feature, bool yes)
{
    DFS_OWNED struct dfs_m_features_done *done = nullptr;
    struct metadata metadata = {};
    enum dfs_status status = cli_connect(cli, WHAT);

    if (status == DFS_OK)
        status = cli_call_features(&cli->session, WHAT, &(struct dfs_m_features){}, &done);
    if (status == DFS_OK)
        status = read_metadata(&cli->session, &metadata);
    if (status == DFS_OK && feature != nullptr)
        status = enable_feature(cli, feature, yes, &metadata, &done);
    if (status == DFS_OK && cli->json)
        cli_print_json(report_json(done, &metadata));
    else if (status == DFS_OK)
        print_report(done, &metadata);
    return status;
}

static enum dfs_status list(struct cli *cli)
{
    return report(cli, nullptr, false);
}

static enum dfs_status enable(struct cli *cli, const struct enable *given)
{
    const char *names[FEATURES_COUNT];

    if (cli->operands_count == 0)
        return report(cli, &features[0], given->yes);
    for (size_t i = 0; i < FEATURES_COUNT; i++) {
        names[i] = features[i].name;
        if (strcmp(cli->operands[0], names[i]) == 0)
            return report(cli, &features[i], given->yes);
    }
    return cli_bad_usage(cli, "unknown feature \"%s\"%s", dfs_quote_text(cli->operands[0]).text,
                         dfs_words_suggest(cli->operands[0], names, FEATURES_COUNT).text);
}

CLI_COMMAND(features_ls, list);
CLI_COMMAND_WITH(features_enable, enable, enable, enable_options, .optional = 1);
