#include "apps/common/status/json.h"

#include "apps/common/status/services.h"
#include "apps/common/status/hosts.h"
#include "apps/common/status/versions.h"
#include "core/conf/text.h"
#include "core/conf/words.h"
#include "core/env/trouble.h"
#include "core/meta/failover/servers.h"

#include <string.h>

/* Files are in danger, or cannot be stored. */
static const char critical_checks[] =
    "LOST_BLOCKS|UNREADABLE_BLOCKS|ONE_COPY|OTHER_JOURNAL|METADATA_FILES_GONE|NO_SERVERS|FEW_SERVERS|"
    "CLUSTER_FULL|METADATA_DISK_FULL|ETCD_FULL|ETCD_LOST_DATA|JOURNAL_AWAY|JOURNAL_STALLED|JOURNAL_ONE_COPY";

/* Something has broken, and other checks may only follow from that. These are listed first. */
static const char cause_checks[] =
    "SERVER_DISK|SERVER_GONE|SERVER_HUNG|SERVER_READ_ERRORS|SERVER_UNREACHABLE|UDP_BLOCKED|DUPLICATE_SERVER|"
    "METADATA_DISK_FULL|METADATA_DISK_FAILING|STANDBY_DISK_FULL|STANDBY_GONE|OTHER_JOURNAL|ETCD_FULL|ETCD_LOST_DATA";

/* Nothing has failed yet, so these are listed last. */
static const char advisory_checks[] =
    "CLUSTER_NEARLY_FULL|SERVER_NEARLY_FULL|METADATA_DISK_NEARLY_FULL|ETCD_NEARLY_FULL|"
    "QUOTA_NEARLY_FULL|ETCD_NOT_COMPACTED|SETTINGS_DIFFER|LOW_REPLICATION|NO_BACKUP|OLD_BACKUP|"
    "BACKUP_HOST_GONE";

json_t *dfs_json_id(const struct dfs_id *id)
{
    char text[DFS_ID_TEXT_BYTES];

    dfs_id_print(id, text);
    return json_string(text);
}

json_t *dfs_json_number(uint64_t value)
{
    return json_integer((json_int_t)value);
}

json_t *dfs_json_text(const struct dfs_text *text)
{
    json_t *value = json_stringn(text->count > 0 ? text->at : "", text->count);
    char quoted[2 * DFS_WORDS_BYTES_MAX];

    if (value != NULL)
        return value;
    dfs_quote_into(quoted, sizeof quoted, text->at, text->count);
    return json_string(quoted);
}

enum rank { RANK_CAUSE, RANK_CRITICAL, RANK_OTHER, RANK_ADVISORY };

static enum rank rank_of(const json_t *check)
{
    const char *name = json_string_value(json_object_get(check, "name"));

    if (dfs_words_find(cause_checks, name) >= 0)
        return RANK_CAUSE;
    if (dfs_words_find(critical_checks, name) >= 0)
        return RANK_CRITICAL;
    return dfs_words_find(advisory_checks, name) >= 0 ? RANK_ADVISORY : RANK_OTHER;
}

static void insert_by_rank(json_t *checks, json_t *take_check)
{
    size_t at = json_array_size(checks);

    while (at > 0 && rank_of(json_array_get(checks, at - 1)) > rank_of(take_check))
        at--;
    (void)json_array_insert_new(checks, at, take_check);
}

/* A zero would pass for an answer. */
static json_t *replica_count_json(const struct dfs_m_health_done *done, uint64_t count)
{
    return done->is_counting != 0 ? json_null() : dfs_json_number(count);
}

/* Facts that only the newer answer, HEALTH_2, contains. */
static void add_notes(json_t *health, const struct dfs_m_health_done *done)
{
    json_t *notes = json_array();

    for (uint32_t i = 0; i < done->notes_count; i++)
        (void)json_array_append_new(notes, dfs_json_text(&done->notes[i].words));
    (void)json_object_set_new(health, "last_backup_ms", dfs_json_number(done->backup_ms));
    (void)json_object_set_new(health, "last_backup_kind",
                              done->backup_kind == DFS_BACKUP_UNKNOWN
                                  ? json_null()
                                  : json_string(done->backup_kind == DFS_BACKUP_CLUSTER ? "cluster" : "other"));
    (void)json_object_set_new(health, "notes", notes);
    if (done->checked == 0)
        return;
    (void)json_object_set_new(health, "snapshots",
                              json_pack("{s:o, s:o, s:o, s:o}", "count", dfs_json_number(done->snapshots), "schedules",
                                        dfs_json_number(done->schedules), "newest_ms",
                                        dfs_json_number(done->snapshot_ms), "retained_bytes",
                                        dfs_json_number(done->retained_bytes)));
    json_t *checks = json_array();

    for (uint32_t i = 0; i < done->checks_count; i++) {
        const struct dfs_w_check *check = &done->checks[i];
        json_t *one = json_pack("{s:o, s:o, s:o}", "name", dfs_json_text(&check->name), "text",
                                dfs_json_text(&check->words), "remedy", dfs_json_text(&check->remedy));
        const char *name = json_string_value(json_object_get(one, "name"));
        const bool is_critical = dfs_words_find(critical_checks, name) >= 0;

        (void)json_object_set_new(one, "severity", json_string(is_critical ? "critical" : "warning"));
        if ((done->explained >> i & 1) != 0)
            (void)json_object_set_new(one, "host_down", json_true());
        if (!dfs_id_is_zero(&check->node))
            (void)json_object_set_new(one, "node", dfs_json_id(&check->node));
        if (i < done->subjects_count && done->subjects[i].words.count > 0)
            (void)json_object_set_new(one, "subject", dfs_json_text(&done->subjects[i].words));
        insert_by_rank(checks, one);
    }
    /* The server's summary knows only blocks and data servers. */
    if (done->checks_count > 0 && strcmp(json_string_value(json_object_get(health, "health")), "well") == 0)
        (void)json_object_set(health, "health", json_object_get(json_array_get(checks, 0), "text"));
    (void)json_object_set_new(health, "checks", checks);
    (void)json_object_set_new(
        health, "room",
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "capacity_bytes", dfs_json_number(done->capacity_bytes),
                  "own_bytes", dfs_json_number(done->own_bytes), "free_bytes", dfs_json_number(done->free_bytes),
                  "usable_bytes", dfs_json_number(done->usable_bytes), "unwritable_bytes",
                  dfs_json_number(done->unwritable_bytes), "overhead_bytes", dfs_json_number(done->overhead_bytes)));
    (void)json_object_set_new(
        health, "rebalance",
        json_pack("{s:b, s:o}", "runs", (int)done->rebalances, "left_bytes", dfs_json_number(done->rebalance_bytes)));
}

static void add_domains(json_t *health, const struct dfs_m_health_done *done)
{
    if (done->hosts == 0) /* no data server */
        return;
    (void)json_object_set_new(health, "domains",
                              json_pack("{s:o, s:o, s:o, s:o, s:o}", "hosts", dfs_json_number(done->hosts), "zones",
                                        dfs_json_number(done->zones), "host_losses_survivable",
                                        dfs_json_number(done->host_losses), "zone_losses_survivable",
                                        dfs_json_number(done->zone_losses), "misplaced_blocks",
                                        dfs_json_number(done->misplaced)));
}

/* null: the server has not measured it yet. */
static json_t *disk_json(const struct dfs_w_disk *disk)
{
    static const char *const states[DFS_DISK_STATE_COUNT] = {"unknown", "unknown", "ok",     "nearly_full",
                                                             "full",    "failing", "hanging"};

    if (disk->state <= DFS_DISK_STATE_UNCONFIRMED && disk->capacity_bytes == 0)
        return json_null();
    return json_pack("{s:s, s:o, s:o}", "state", disk->state < DFS_DISK_STATE_COUNT ? states[disk->state] : "unknown",
                     "capacity_bytes", dfs_json_number(disk->capacity_bytes), "free_bytes",
                     dfs_json_number(disk->free_bytes));
}

/* Of several metadata servers that share a journal. */
static void add_metadata(json_t *health, const struct dfs_m_health_done *done)
{
    json_t *servers = json_array();

    for (uint32_t i = 0; i < done->metadata_count; i++) {
        const struct dfs_w_metadata_server *server = &done->metadata[i];
        char address[DFS_HOST_TEXT_BYTES];
        json_t *one = json_pack("{s:o, s:s, s:b, s:o, s:o, s:o}", "node", dfs_json_id(&server->node), "address",
                                dfs_addr_text(&server->addr, address), "leads", (int)server->leads, "behind",
                                dfs_json_number(server->behind), "silent_ms", dfs_json_number(server->silent_ms),
                                "data_servers", dfs_json_number(server->nodes));

        (void)json_object_set_new(one, "name",
                                  i < done->metadata_names_count ? dfs_json_text(&done->metadata_names[i].words)
                                                                 : json_string(""));
        if (i < done->metadata_roles_count && done->metadata_roles[i].value != DFS_STANDBY_OF_ETCD)
            (void)json_object_set_new(one, "in_sync",
                                      json_boolean(done->metadata_roles[i].value == DFS_STANDBY_IN_SYNC));
        (void)json_object_set_new(one, "fetching", json_boolean((done->fetching >> i & 1) != 0));
        (void)json_object_set_new(one, "responding",
                                  json_boolean(server->silent_ms < META_SERVER_SILENCE_NS / DFS_MILLISECONDS));
        (void)json_object_set_new(one, "unsaved",
                                  server->unsaved == UINT64_MAX ? json_null() : dfs_json_number(server->unsaved));
        (void)json_object_set_new(one, "version", dfs_version_json(dfs_release_of_metadata(done, i)));
        (void)json_object_set_new(one, "disk",
                                  i < done->metadata_disks_count ? disk_json(&done->metadata_disks[i]) : json_null());
        (void)json_array_append_new(servers, one);
    }
    (void)json_object_set_new(health, "metadata", servers);
    (void)json_object_set_new(health, "journal",
                              json_pack("{s:o, s:o, s:o, s:o}", "bytes", dfs_json_number(done->journal_bytes),
                                        "room_bytes", dfs_json_number(done->journal_room_bytes), "members",
                                        dfs_json_number(done->engine_members), "members_present",
                                        dfs_json_number(done->engine_present)));
}

static json_t *services_json(const struct dfs_w_service *services, uint32_t count, const char *first, const char *other)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(
            list, json_pack("{s:o, s:s, s:o}", "name", dfs_json_text(&services[i].name), "role",
                            services[i].is_first != 0 ? first : other, "failure",
                            services[i].failure.count > 0 ? dfs_json_text(&services[i].failure) : json_null()));
    return list;
}

static json_t *auth_json(const struct dfs_m_health_done *done)
{
    json_t *list = services_json(done->auth, done->auth_count, "primary", "secondary");

    for (uint32_t i = 0; i < done->auth_count; i++)
        (void)json_object_set_new(json_array_get(list, i), "version",
                                  dfs_version_json(dfs_release_at(done->auth_releases, done->auth_releases_count, i)));
    return list;
}

json_t *dfs_control_json(const struct dfs_m_health_done *done)
{
    json_t *hosts = json_array();
    json_t *control = json_pack("{s:o, s:o, s:o}", "control_hosts", hosts, "auth", auth_json(done), "etcd",
                                services_json(done->engine, done->engine_count, "leader", "follower"));

    for (uint32_t i = 0; i < done->control_hosts_count; i++) {
        const struct dfs_w_host *host = &done->control_hosts[i];

        (void)json_array_append_new(hosts, json_pack("{s:o, s:b, s:b}", "name", dfs_json_text(&host->name), "witness",
                                                     (host->flags & DFS_HOST_WITNESS) != 0, "joining",
                                                     (host->flags & DFS_HOST_JOINING) != 0));
    }
    (void)json_object_set_new(control, "metadata_disk", disk_json(&done->disk));
    if (done->metadata_count > 0)
        add_metadata(control, done);
    return control;
}

json_t *dfs_health_json(const struct dfs_m_health_done *done)
{
    json_t *nodes = json_object();

    for (uint32_t i = 0; i < done->nodes_count && i < DFS_NODE_STATE_COUNT; i++)
        (void)json_object_set_new(nodes, dfs_node_state_name((enum dfs_node_state)i),
                                  dfs_json_number(done->nodes[i].value));
    json_t *health = json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:{s:o, s:o, s:o}, s:o, s:o}", "health", dfs_json_text(&done->health), "nodes",
        nodes, "under", replica_count_json(done, done->under), "one_copy", replica_count_json(done, done->one_copy),
        "losses_survivable", dfs_json_number(done->losses_survivable), "repair", "queued",
        dfs_json_number(done->repair_queued), "running", dfs_json_number(done->repair_running), "bytes_per_s",
        dfs_json_number(done->repair_bytes_per_s), "scrub_oldest_ms", dfs_json_number(done->scrub_oldest_ms), "epoch",
        dfs_json_number(done->epoch));
    (void)json_object_set_new(health, "versions", dfs_versions_json(done));
    add_notes(health, done);
    (void)json_object_set_new(health, "trash", dfs_trash_json(done));
    (void)json_object_set_new(health, "services_total", dfs_json_number(done->services));
    add_domains(health, done);
    (void)json_object_update_new(health, dfs_hosts_json(done));
    (void)json_object_set_new(health, "problems", dfs_problems_json(health));
    if (done->scrubbed + done->unscrubbed > 0)
        (void)json_object_set_new(health, "scrub",
                                  json_pack("{s:o, s:o}", "completed", dfs_json_number(done->scrubbed), "pending",
                                            dfs_json_number(done->unscrubbed)));
    (void)json_object_update_new(health, dfs_control_json(done));
    return health;
}

json_t *dfs_session_json(const struct dfs_w_session *session)
{
    return json_pack("{s:o, s:o, s:o, s:s, s:o, s:o, s:o, s:o}", "id", dfs_json_number(session->id), "account",
                     dfs_json_text(&session->user), "host", dfs_json_text(&session->host), "kind",
                     session->is_mount != 0 ? "mount" : "libdfs", "silent_ms", dfs_json_number(session->silent_ms),
                     "open_files", dfs_json_number(session->pins), "locked_files", dfs_json_number(session->locks),
                     "reserved_names", dfs_json_number(session->reservations));
}
