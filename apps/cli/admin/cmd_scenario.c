/* dfs cluster scenario: prints the running cluster as a scenario for dfs-sim (docs/scenarios.md). */
#include "apps/cli/admin/servers.h"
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

#define NAME_BYTES (DFS_HOST_NAME_BYTES_MAX + 1)

struct export {
    struct cli_survey survey;
    json_t *servers; /* the data servers that keep replicas, by name, each with its "machine" */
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

static const char *ip_of(json_t *server, char ret_text[NAME_BYTES])
{
    const char *address = cli_text_of(server, "address");
    const char *port = strrchr(address, ':');

    (void)snprintf(ret_text, NAME_BYTES, "%.*s", port != NULL ? (int)(port - address) : 0, address);
    return ret_text;
}

/* That of the data servers with the same IP address, if they agree, or with its name as their host. Otherwise the
 * address names it, or the name if it has no address. A new reference. */
static json_t *control_machine(const struct export *export, json_t *server)
{
    char ip[NAME_BYTES];
    char other_ip[NAME_BYTES];
    json_t *found = NULL;
    bool agree = true;

    if (json_object_get(server, "address") == NULL)
        return json_incref(json_object_get(server, "name"));
    (void)ip_of(server, ip);
    for (size_t i = 0; i < json_array_size(export->servers); i++) {
        json_t *data = json_array_get(export->servers, i);
        json_t *machine = json_object_get(data, "machine");

        if (json_equal(machine, json_object_get(server, "name")))
            return json_incref(machine);
        if (strcmp(ip_of(data, other_ip), ip) != 0)
            continue;
        agree = agree && (found == NULL || json_equal(found, machine));
        found = machine;
    }
    return found != NULL && agree ? json_incref(found) : json_string(ip);
}

/* Data servers ----------------------------------------------------------------------------------------------------- */

static void insert_by_name(json_t *servers, json_t *server)
{
    size_t at = json_array_size(servers);

    while (at > 0 && strcmp(cli_text_of(json_array_get(servers, at - 1), "name"), cli_text_of(server, "name")) > 0)
        at--;
    (void)json_array_insert(servers, at, server);
}

static void choose_servers(struct export *export)
{
    size_t left_out = 0;

    for (size_t i = 0; i < json_array_size(export->survey.servers); i++) {
        json_t *server = json_array_get(export->survey.servers, i);
        const char *host = cli_text_of(server, "host");
        const char *state = cli_text_of(server, "state");
        char ip[NAME_BYTES];

        if (strcmp(state, "EVICTED") == 0 || strcmp(state, "MAINTENANCE") == 0 || strcmp(state, "SUSPECT") == 0 ||
            json_is_true(json_object_get(server, "draining"))) {
            left_out++;
            continue;
        }
        (void)json_object_set_new(server, "machine", json_string(host[0] != '\0' ? host : ip_of(server, ip)));
        insert_by_name(export->servers, server);
    }
    if (left_out > 0)
        note(export, "left out %zu data server%s that %s down or being drained", left_out, cli_plural(left_out),
             left_out == 1 ? "is" : "are");
}

static uint64_t stored_bytes(json_t *server)
{
    return cli_number_of(server, "own_bytes");
}

/* Servers on one file system each get an equal part of its free space, and of what others use. */
static void add_disk(struct export *export, json_t *server, json_t *entry)
{
    const uint64_t filesystem = cli_number_of(server, "filesystem");
    uint64_t all_stored = 0;
    uint64_t sharers = 0;
    size_t first = 0;

    for (size_t i = 0; i < json_array_size(export->servers); i++) {
        json_t *other = json_array_get(export->servers, i);

        export->has_unknown_disks |= other != server && filesystem == 0 &&
                                     json_equal(json_object_get(other, "machine"), json_object_get(server, "machine"));
        if (other != server && (filesystem == 0 || cli_number_of(other, "filesystem") != filesystem))
            continue;
        all_stored += stored_bytes(other);
        first = sharers++ == 0 ? i : first;
    }
    DFS_ASSERT(sharers > 0);
    const uint64_t used = cli_number_of(server, "used_bytes");
    const uint64_t other = (used - dfs_min(used, all_stored)) / sharers;
    const uint64_t taken = stored_bytes(server) + other;
    /* The free space is as old as the last heartbeat, and may still include that of the newest replicas. */
    const uint64_t capacity = dfs_max(
        taken, dfs_min(taken + cli_number_of(server, "free_bytes") / sharers, cli_number_of(server, "capacity_bytes")));

    if (sharers > 1)
        (void)json_object_set_new(entry, "filesystem", json_sprintf("fs%zu", first + 1));
    (void)json_object_set_new(entry, "capacity", size_json(dfs_max(capacity, CAPACITY_MIN)));
    (void)json_object_set_new(entry, "stored", size_json(stored_bytes(server)));
    (void)json_object_set_new(entry, "other", size_json(other));
}

/* Returns the number of zones. */
static size_t add_data_servers(struct export *export)
{
    json_t *zones = json_object(); /* their numbers, by name */

    for (size_t i = 0; i < json_array_size(export->servers); i++) {
        json_t *server = json_array_get(export->servers, i);
        const char *zone = cli_text_of(server, "zone");

        if (json_object_get(zones, zone) == NULL)
            (void)json_object_set_new(zones, zone, cli_json_number(json_object_size(zones)));
        json_t *entry = json_pack("{s:o, s:s, s:s, s:o, s:s}", "host", json_sprintf("d%zu", i + 1), "label",
                                  cli_text_of(server, "name"), "machine", cli_text_of(server, "machine"), "zone",
                                  json_sprintf("zone-%u", (unsigned)cli_number_of(zones, zone)), "zone_label",
                                  zone[0] != '\0' ? zone : "(default)");

        add_disk(export, server, entry);
        (void)json_array_append_new(export->hosts, entry);
    }
    const size_t count = json_object_size(zones);

    if (export->has_unknown_disks)
        note(export, "some data servers do not report their file system; "
                     "if they share one, set \"filesystem\" in cluster.hosts");
    json_decref(zones);
    return count;
}

/* Control hosts ---------------------------------------------------------------------------------------------------- */

static void add_control_hosts(struct export *export, json_t *cluster)
{
    const struct cli_survey *survey = &export->survey;
    const size_t count = dfs_min(json_array_size(survey->metadata), METADATA_MAX);
    const bool runs_auth = survey->has_control_hosts && json_array_size(survey->etcd) > 0;

    if (survey->metadata_down + survey->etcd_down + survey->auth_down > 0)
        note(export, "left out control servers that are down (metadata: %u, etcd: %u, auth: %u)", survey->metadata_down,
             survey->etcd_down, survey->auth_down);
    if (json_array_size(survey->metadata) > count)
        note(export, "a scenario has at most %d metadata servers", METADATA_MAX);
    (void)json_object_set_new(cluster, "metadata", cli_json_number(dfs_max(count, 1)));
    if (count == 2 && survey->is_streamed)
        (void)json_object_set_new(cluster, "stream_pair", json_true());
    (void)json_object_set_new(cluster, "auth", json_integer(survey->auth_servers > 1 ? 2 : 1));
    for (size_t i = 0; i < count; i++) {
        json_t *server = json_array_get(survey->metadata, i);
        json_t *machine = control_machine(export, server);

        (void)json_array_append_new(export->hosts,
                                    json_pack("{s:o, s:s, s:O}", "host",
                                              i == 0 ? json_string("meta") : json_sprintf("meta%zu", i + 1), "label",
                                              cli_text_of(server, "name"), "machine", machine));
        /* Only control hosts are known to run an auth server. */
        if (i == 0 ? count == 1 || runs_auth : i == 1 && survey->auth_servers > 1 && runs_auth)
            (void)json_array_append_new(export->hosts,
                                        json_pack("{s:s, s:O}", "host", i == 0 ? "auth" : "auth2", "machine", machine));
        json_decref(machine);
    }
}

static void add_etcd(struct export *export, json_t *cluster)
{
    const struct cli_survey *survey = &export->survey;
    json_t *members = json_array();

    for (size_t i = 0; i < json_array_size(survey->etcd); i++)
        (void)json_array_append_new(members, control_machine(export, json_array_get(survey->etcd, i)));
    if (json_array_size(members) > 0)
        (void)json_object_set_new(cluster, "journal", json_pack("{s:O}", "machines", members));
    if (json_array_size(members) > 0 && survey->etcd_down > 0)
        (void)json_object_set_new(json_object_get(cluster, "journal"), "down", cli_json_number(survey->etcd_down));
    if (json_array_size(members) > 0 && !survey->has_control_hosts)
        note(export, "each member of etcd is assumed to have its own host; see cluster.journal.machines");
    json_decref(members);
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
    json_t *groups = json_array();
    const bool holds_shards = json_array_size(export->servers) >= DFS_SHARDS;
    uint64_t coded = 0;

    for (size_t i = 0; i < DFS_CENSUS_CLASSES; i++) {
        add_groups(groups, export->survey.classes[i],
                   holds_shards ? &export->survey.coded[i] : &(struct dfs_w_file_class){.files = 0});
        coded += export->survey.coded[i].blocks;
    }
    if (coded > 0 && !holds_shards)
        note(export, "erasure-coded files appear as replicated, because fewer than six data servers are left");
    if (json_array_size(groups) > 0)
        (void)json_object_set_new(cluster, "holds", json_pack("{s:O}", "groups", groups));
    else
        note(export, "the cluster stores no data; for a drill, add \"holds\": {\"full\": 0.5, \"file\": \"10MB\"} to "
                     "\"cluster\"");
    if (export->survey.unsafe_blocks > 0)
        note(export, "blocks are under-replicated or misplaced (see dfs status), but the scenario has none of these, "
                     "so the cluster is less safe than its drills");
    json_decref(groups);
}

/* The command ------------------------------------------------------------------------------------------------------ */

static json_t *scenario_json(struct export *export)
{
    json_t *cluster = json_pack("{s:o}", "data", cli_json_number(json_array_size(export->servers)));

    (void)json_object_set_new(cluster, "zones", cli_json_number(add_data_servers(export)));
    add_control_hosts(export, cluster);
    add_etcd(export, cluster);
    (void)json_object_set(cluster, "hosts", export->hosts);
    (void)json_object_set(cluster, "config", export->survey.settings);
    add_files(export, cluster);
    return json_pack("{s:i, s:s, s:s, s:o}", "dfs_scenario", 1, "name", "cluster", "description", export->description,
                     "cluster", cluster);
}

static enum dfs_status print_scenario(struct export *export)
{
    choose_servers(export);
    if (json_array_size(export->servers) == 0)
        return cli_fail(WHAT, DFS_UNAVAILABLE, "the cluster has no working data server; see dfs node list");
    json_t *scenario = scenario_json(export);

    /* With the default precision, a share of 0.05 would have 17 digits. */
    (void)json_dumpf(scenario, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(9));
    (void)putchar('\n');
    json_decref(scenario);
    return DFS_OK;
}

enum dfs_status cli_cluster_scenario(const struct cli *cli)
{
    struct export export = {.description = "Written by dfs cluster scenario."};
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, cli, true, WHAT);

    if (rc != DFS_OK)
        return rc;
    export.servers = json_array();
    export.hosts = json_array();
    rc = cli_survey_take(&session, WHAT, &export.survey);
    cli_session_close(&session);
    if (rc == DFS_OK)
        rc = print_scenario(&export);
    cli_survey_close(&export.survey);
    json_decref(export.servers);
    json_decref(export.hosts);
    return rc;
}
