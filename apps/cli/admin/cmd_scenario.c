/* dfs cluster scenario: prints the running cluster as a scenario for dfs-sim (docs/scenarios.md). */
#include "apps/cli/admin/survey.h"
#include "core/base/minmax.h"
#include "core/conf/units.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WHAT "SCENARIO"

/* Limits of the scenario language. */
#define METADATA_MAX 5
#define CAPACITY_MIN 1000000
#define DESCRIPTION_BYTES 512

struct ip {
    char text[DFS_ADDRESS_TEXT_BYTES];
};

struct data_server {
    const struct dfs_w_server *record;
    struct ip ip;
    const char *host;    /* nullptr: not known */
    uint64_t filesystem; /* 0: not known */
    size_t zone;         /* its number in the scenario */
};

struct export {
    const struct cli_survey *survey;
    struct data_server *servers; /* those that keep replicas, by name */
    size_t count;
    json_t *hosts;
    bool has_unknown_disks; /* of servers that share a machine */
    char description[DESCRIPTION_BYTES];
};

/* Says where the scenario differs from the cluster. The report of a drill repeats the description. */
__attribute__((format(printf, 2, 3))) static void note(struct export *export, const char *format, ...)
{
    const size_t used = strlen(export->description);
    char text[DESCRIPTION_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    (void)fprintf(stderr, "dfs: cluster: note: %s\n", text);
    if (used + strlen(" Note: .") + strlen(text) < sizeof export->description)
        (void)snprintf(export->description + used, sizeof export->description - used, " Note: %.400s.", text);
}

static json_t *size_json(uint64_t bytes)
{
    return json_string(dfs_size_text((int64_t)dfs_min(bytes, INT64_MAX)).text);
}

/* Machines --------------------------------------------------------------------------------------------------------- */

static struct ip ip_of(const struct dfs_addr *addr)
{
    struct ip ip;

    dfs_address_print(addr, ip.text);
    *strrchr(ip.text, ':') = '\0';
    return ip;
}

static const char *machine_of(const struct data_server *server)
{
    return server->host != nullptr ? server->host : server->ip.text;
}

/* That of the data servers with the same IP address, if they agree, or with its name as their host. Otherwise the
 * address names it, or the name if it has no address. A new reference. */
static json_t *control_machine(const struct export *export, const struct cli_place *place)
{
    const char *found = nullptr;
    bool agree = true;

    if (place->addr == nullptr)
        return json_string(place->name);
    const struct ip ip = ip_of(place->addr);

    for (const struct data_server *data = export->servers; data < export->servers + export->count; data++) {
        if (strcmp(machine_of(data), place->name) == 0)
            return json_string(place->name);
        if (strcmp(data->ip.text, ip.text) != 0)
            continue;
        agree = agree && (found == nullptr || strcmp(found, machine_of(data)) == 0);
        found = machine_of(data);
    }
    return json_string(found != nullptr && agree ? found : ip.text);
}

/* Data servers ----------------------------------------------------------------------------------------------------- */

static void insert_by_name(struct export *export, const struct dfs_w_server *record)
{
    const struct cli_domains *domains = &export->survey->domains;
    struct data_server server = {.record = record, .ip = ip_of(&record->addr)};
    size_t at = export->count++;

    for (size_t i = 0; i < domains->count; i++) {
        if (!dfs_id_equal(&domains->at[i]->node, &record->node))
            continue;
        if (domains->at[i]->host.count > 0)
            server.host = domains->at[i]->host.at;
        server.filesystem = domains->at[i]->filesystem;
    }
    for (; at > 0 && strcmp(export->servers[at - 1].record->name.at, record->name.at) > 0; at--)
        export->servers[at] = export->servers[at - 1];
    export->servers[at] = server;
}

static void choose_servers(struct export *export)
{
    const struct cli_servers *all = &export->survey->servers;

    for (size_t i = 0; i < all->count; i++) {
        const struct dfs_w_server *record = all->at[i].record;
        const bool is_down = record->state == DFS_NODE_EVICTED || record->state == DFS_NODE_MAINTENANCE ||
                             record->state == DFS_NODE_SUSPECT;

        if (!is_down && record->draining == 0)
            insert_by_name(export, record);
    }
    const size_t left_out = all->count - export->count;

    if (left_out > 0)
        note(export, "left out %zu data server%s that %s down or being drained", left_out, cli_plural(left_out),
             left_out == 1 ? "is" : "are");
}

/* Servers on one file system each get an equal part of its free space, and of what others use. */
static void add_disk(struct export *export, const struct data_server *server, json_t *entry)
{
    const struct dfs_w_server *record = server->record;
    uint64_t all_stored = 0;
    uint64_t sharers = 0;
    size_t first = 0;

    for (size_t i = 0; i < export->count; i++) {
        const struct data_server *other = &export->servers[i];

        export->has_unknown_disks |=
            other != server && server->filesystem == 0 && strcmp(machine_of(other), machine_of(server)) == 0;
        if (other != server && (server->filesystem == 0 || other->filesystem != server->filesystem))
            continue;
        all_stored += other->record->own_bytes;
        if (sharers++ == 0)
            first = i;
    }
    DFS_ASSERT(sharers > 0);
    const uint64_t used = record->capacity_bytes - dfs_min(record->capacity_bytes, record->free_bytes);
    const uint64_t other = (used - dfs_min(used, all_stored)) / sharers;
    const uint64_t taken = record->own_bytes + other;
    /* The free space is as old as the last heartbeat, and may still include that of the newest replicas. */
    const uint64_t capacity = dfs_max(taken, dfs_min(taken + record->free_bytes / sharers, record->capacity_bytes));

    if (sharers > 1)
        (void)json_object_set_new(entry, "filesystem", json_sprintf("fs%zu", first + 1));
    (void)json_object_set_new(entry, "capacity", size_json(dfs_max(capacity, CAPACITY_MIN)));
    (void)json_object_set_new(entry, "stored", size_json(record->own_bytes));
    (void)json_object_set_new(entry, "other", size_json(other));
}

/* Returns the number of zones. */
static size_t add_data_servers(struct export *export)
{
    size_t zones = 0;

    for (size_t i = 0; i < export->count; i++) {
        struct data_server *server = &export->servers[i];
        const struct dfs_text zone = server->record->zone;

        server->zone = zones;
        for (size_t k = 0; k < i; k++)
            if (dfs_text_equal(export->servers[k].record->zone, zone))
                server->zone = export->servers[k].zone;
        zones += server->zone == zones;
        json_t *entry =
            json_pack("{s:o, s:s, s:s, s:o, s:s}", "host", json_sprintf("d%zu", i + 1), "label",
                      server->record->name.at, "machine", machine_of(server), "zone",
                      json_sprintf("zone-%zu", server->zone), "zone_label", zone.count > 0 ? zone.at : "(default)");

        add_disk(export, server, entry);
        (void)json_array_append_new(export->hosts, entry);
    }
    if (export->has_unknown_disks)
        note(export, "some data servers do not report their file system; "
                     "if they share one, set \"filesystem\" in cluster.hosts");
    return zones;
}

/* Control hosts ---------------------------------------------------------------------------------------------------- */

static void add_control_hosts(struct export *export, json_t *cluster)
{
    const struct cli_survey *survey = export->survey;
    const size_t count = dfs_min(survey->metadata.count, METADATA_MAX);
    const bool runs_auth = survey->has_control_hosts && survey->etcd.count > 0;

    if (survey->metadata_down + survey->etcd_down + survey->auth_down > 0)
        note(export, "left out control servers that are down (metadata: %u, etcd: %u, auth: %u)", survey->metadata_down,
             survey->etcd_down, survey->auth_down);
    if (survey->metadata.count > count)
        note(export, "a scenario has at most %d metadata servers", METADATA_MAX);
    (void)json_object_set_new(cluster, "metadata", cli_json_number(dfs_max(count, 1)));
    if (count == 2 && survey->is_streamed)
        (void)json_object_set_new(cluster, "stream_pair", json_true());
    (void)json_object_set_new(cluster, "auth", json_integer(survey->auth_servers > 1 ? 2 : 1));
    for (size_t i = 0; i < count; i++) {
        const struct cli_place *server = &survey->metadata.at[i];
        json_auto_t *machine = control_machine(export, server);

        (void)json_array_append_new(export->hosts,
                                    json_pack("{s:o, s:s, s:O}", "host",
                                              i == 0 ? json_string("meta") : json_sprintf("meta%zu", i + 1), "label",
                                              server->name, "machine", machine));
        /* Only control hosts are known to run an auth server. */
        if (i == 0 && (count == 1 || runs_auth))
            (void)json_array_append_new(export->hosts, json_pack("{s:s, s:O}", "host", "auth", "machine", machine));
        if (i == 1 && survey->auth_servers > 1 && runs_auth)
            (void)json_array_append_new(export->hosts, json_pack("{s:s, s:O}", "host", "auth2", "machine", machine));
    }
}

static void add_etcd(struct export *export, json_t *cluster)
{
    const struct cli_survey *survey = export->survey;

    if (survey->etcd.count == 0)
        return;
    json_t *members = json_array();
    json_t *journal = json_pack("{s:o}", "machines", members);

    for (size_t i = 0; i < survey->etcd.count; i++)
        (void)json_array_append_new(members, control_machine(export, &survey->etcd.at[i]));
    if (survey->etcd_down > 0)
        (void)json_object_set_new(journal, "down", cli_json_number(survey->etcd_down));
    (void)json_object_set_new(cluster, "journal", journal);
    if (!survey->has_control_hosts)
        note(export, "each member of etcd is assumed to have its own host; see cluster.journal.machines");
}

/* Files ------------------------------------------------------------------------------------------------------------ */

static json_t *group_json(const struct dfs_w_file_class *class)
{
    const uint64_t files = dfs_max(class->files, 1);
    const uint64_t file_bytes = dfs_max(class->bytes / files, 1);
    const uint64_t blocks = dfs_max((class->blocks + files / 2) / files, 1);

    return json_pack("{s:o, s:o, s:o, s:i}", "files", cli_json_number(files), "file", size_json(file_bytes), "block",
                     size_json(dfs_min((file_bytes + blocks - 1) / blocks, DFS_BLOCK_BYTES_MAX)), "replication",
                     (int)class->replicas);
}

static void add_groups(json_t *groups, struct dfs_w_file_class all, const struct dfs_w_file_class *coded)
{
    all.files -= coded->files;
    all.blocks -= coded->blocks;
    all.bytes -= coded->bytes;
    if (all.blocks > 0)
        (void)json_array_append_new(groups, group_json(&all));
    if (coded->blocks == 0)
        return;
    json_t *group = group_json(coded);

    (void)json_object_set_new(group, "coded", json_true());
    (void)json_array_append_new(groups, group);
}

static void add_files(struct export *export, json_t *cluster)
{
    json_auto_t *groups = json_array();
    const bool holds_shards = export->count >= DFS_SHARDS;
    uint64_t coded = 0;

    for (size_t i = 0; i < DFS_CENSUS_CLASSES; i++) {
        add_groups(groups, export->survey->classes[i],
                   holds_shards ? &export->survey->coded[i] : &(struct dfs_w_file_class){.files = 0});
        coded += export->survey->coded[i].blocks;
    }
    if (coded > 0 && !holds_shards)
        note(export, "erasure-coded files appear as replicated, because fewer than six data servers are left");
    if (json_array_size(groups) > 0)
        (void)json_object_set_new(cluster, "holds", json_pack("{s:O}", "groups", groups));
    else
        note(export, "the cluster stores no data; for a drill, add \"holds\": {\"full\": 0.5, \"file\": \"10MB\"} to "
                     "\"cluster\"");
    if (export->survey->unsafe_blocks > 0)
        note(export, "blocks are under-replicated or misplaced (see dfs status), but the scenario has none of these, "
                     "so the cluster is less safe than its drills");
}

/* The command ------------------------------------------------------------------------------------------------------ */

static json_t *scenario_json(struct export *export)
{
    json_t *cluster = json_pack("{s:o}", "data", cli_json_number(export->count));

    (void)json_object_set_new(cluster, "zones", cli_json_number(add_data_servers(export)));
    add_control_hosts(export, cluster);
    add_etcd(export, cluster);
    (void)json_object_set(cluster, "hosts", export->hosts);
    (void)json_object_set(cluster, "config", export->survey->settings);
    add_files(export, cluster);
    return json_pack("{s:i, s:s, s:s, s:o}", "dfs_scenario", 1, "name", "cluster", "description", export->description,
                     "cluster", cluster);
}

static enum dfs_status print_scenario(const struct cli_survey *survey)
{
    DFS_OWNED struct data_server *servers = dfs_alloc_zero_array(survey->servers.count, sizeof *servers);
    json_auto_t *hosts = json_array();
    struct export export = {
        .survey = survey, .servers = servers, .hosts = hosts, .description = "Written by dfs cluster scenario."};

    choose_servers(&export);
    if (export.count == 0)
        return cli_fail(WHAT, DFS_UNAVAILABLE, "the cluster has no working data server; see dfs node list");
    json_auto_t *scenario = scenario_json(&export);

    /* With the default precision, a share of 0.05 would have 17 digits. */
    (void)json_dumpf(scenario, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(9));
    (void)putchar('\n');
    return DFS_OK;
}

static enum dfs_status write_scenario(struct cli *cli)
{
    CLI_SCOPED(cli_survey) survey = {};

    if (cli->operands_count > 0)
        return cli_bad_usage(cli, "scenario prints to standard output; run: dfs cluster scenario > FILE");
    enum dfs_status status = cli_connect(cli, WHAT);

    if (status == DFS_OK)
        status = cli_survey_take(&cli->session, WHAT, &survey);
    if (status == DFS_OK)
        status = print_scenario(&survey);
    return status;
}

CLI_COMMAND(cluster_scenario, write_scenario, .optional = 1);
