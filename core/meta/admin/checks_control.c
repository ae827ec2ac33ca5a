/* checks_control.c - the checks of metadata servers, auth servers and etcd. */
#include "core/meta/admin/checks_inside.h"
#include "core/meta/access/hello.h"
#include "core/meta/admin/restart.h"
#include "core/meta/copies/safety.h"
#include "core/meta/failover/agreement.h"
#include "core/meta/failover/in_sync.h"
#include "core/meta/failover/own_disk.h"
#include "core/meta/journal/journal.h"
#include "core/meta/members/rejoin.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/presence.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/space.h"

#include <stdio.h>

/* Of its quota. The journal alone stays below this. */
#define ETCD_NEARLY_FULL_PERCENT 75

/* A disk that is this slow is reported even if no other is faster. */
#define VERY_SLOW_MS 1000

static void check_metadata_disk(const struct meta_saying *saying, const char *label, struct dfs_w_disk disk, bool leads)
{
    if (disk.state == DFS_DISK_STATE_FULL && leads)
        meta_say(saying, META_CHECK_METADATA_DISK_FULL, NULL, "the metadata server %s: " META_WORDS_DISK_FULL, label);
    else if (meta_disk_is_unfit(disk.state))
        meta_say(saying,
                 disk.state == DFS_DISK_STATE_FULL ? META_CHECK_STANDBY_DISK_FULL : META_CHECK_METADATA_DISK_FAILING,
                 NULL, "the metadata server %s: its disk %s", label, meta_disk_trouble(disk.state));
    else if (disk.state == DFS_DISK_STATE_NEARLY_FULL)
        meta_say(saying, META_CHECK_METADATA_DISK_NEARLY_FULL, NULL,
                 "the metadata server %s: its disk is nearly full, with %llu MB free", label,
                 (unsigned long long)(disk.free_bytes / 1000000));
}

/* `server` is NULL for this one. */
static void check_disk_speed(const struct meta_saying *saying, const char *label, const struct meta_server *server)
{
    const struct meta_sync_time time = meta_sync_time_of(saying->meta, server);

    if (time.is_slow && (time.ms >= VERY_SLOW_MS || meta_disk_lags(saying->meta, server)))
        meta_say(saying, META_CHECK_METADATA_DISK_SLOW, NULL,
                 "the metadata server %s: its disk takes %u ms for each sync%s", label, time.ms,
                 server == NULL ? ", and it is the leader" : "");
}

/* `obstacle` may be NULL. The public page shows no text of these checks, because it may name files. */
static void say_obstacle(const struct meta_saying *saying, const char *role, const char *name,
                         const struct dfs_obstacle *obstacle)
{
    if (obstacle == NULL)
        return;
    const bool is_key = obstacle->kind == DFS_OBSTACLE_KEY || obstacle->kind == DFS_OBSTACLE_CA_KEY;

    meta_say(saying, is_key ? META_CHECK_KEY_MISSING : META_CHECK_CANNOT_RESTART, NULL, "%s %s: %s", role, name,
             obstacle->words);
}

static void check_host(const struct meta_saying *saying, const char *label, const struct dfs_id *server,
                       const struct dfs_addr *unreached_member)
{
    const struct meta_servers *servers = saying->meta->servers;
    const struct dfs_obstacle *obstacle = meta_restart_of_metadata(saying->meta, server);
    const bool is_own = dfs_id_equal(server, &saying->meta->config.node);
    char addr[DFS_HOST_TEXT_BYTES];

    if (obstacle == NULL || obstacle->kind != DFS_OBSTACLE_WITNESS)
        say_obstacle(saying, "the metadata server", label, obstacle);
    else if (is_own) /* a witness tells every control host */
        meta_say(saying, META_CHECK_CANNOT_RESTART, NULL, "%s", obstacle->words);
    if (unreached_member->port != 0 && servers->members_present == servers->members &&
        saying->meta->now >= servers->members_settle_at)
        meta_say(saying, META_CHECK_ETCD_PEER_UNREACHABLE, NULL,
                 "the host of the metadata server %s cannot reach the etcd member at %s, although that is running",
                 label, dfs_addr_text(unreached_member, addr));
}

static void check_own_host(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_server *reported = meta_servers_find(meta->servers, &meta->config.node);
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &meta->config.node);
    const struct dfs_text name = host != NULL ? host->name : dfs_text_of(meta->config.name);
    const struct meta_server unnamed = {.told.addr = meta->config.addr};
    char label[META_SERVER_LABEL_BYTES];

    /* A single server may listen on all addresses, so its name says more. */
    if (reported == NULL && name.count > 0)
        (void)snprintf(label, sizeof label, "%.*s", (int)name.count, name.at);
    else
        (void)meta_server_label(reported != NULL ? reported : &unnamed, label);
    const struct meta_saying about = meta_saying_about(saying, label);

    check_metadata_disk(&about, label, meta_own_disk_report(meta), true);
    check_disk_speed(&about, label, NULL);
    check_host(&about, label, &meta->config.node, &meta->config.host.unreached_member);
}

static void report_unconfirmed(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    char names[DFS_WORDS_BYTES_MAX / 2] = "";
    char more[24] = "";
    uint32_t unnamed = 0;

    for (uint32_t i = 0; i < meta->nodes->count && dfs_list_empty(&meta->following->refusals); i++) {
        const size_t at = strlen(names);
        char label[META_LABEL_BYTES];

        if (!meta_following_awaits(meta, meta->nodes->by_index[i]))
            continue;
        if (at + strlen(meta_node_label(meta, meta->nodes->by_index[i], label)) + sizeof "; missing: " > sizeof names)
            (void)snprintf(more, sizeof more, " and %u more", ++unnamed);
        else
            (void)snprintf(names + at, sizeof names - at, "%s%s", at == 0 ? "; missing: " : ", ", label);
    }
    meta_say(saying, META_CHECK_OTHER_JOURNAL, NULL, "%s%s%s", meta_following_trouble(meta), names, more);
}

void meta_check_metadata(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const uint32_t refusals = meta_following_refusals(meta);

    if (meta->presence->lost)
        meta_say(saying, META_CHECK_METADATA_FILES_GONE, NULL, "%s", META_WORDS_FILES_REMOVED);
    check_own_host(saying);
    if (meta->unconfirmed)
        report_unconfirmed(saying);
    else if (refusals > 0)
        meta_say(saying, META_CHECK_OTHER_JOURNAL, NULL,
                 "%u data servers cannot join: they have seen newer metadata than the metadata server has%s", refusals,
                 meta_following_trouble(meta) != NULL ? "; changes and deletions are blocked" : "");
    if (!meta->nodes->warm)
        meta_say(saying, META_CHECK_STARTING, NULL,
                 "the metadata server has just started and is waiting for %u data servers to rejoin",
                 meta->nodes->expected);
    else if (meta_is_counting_replicas(meta))
        meta_say(saying, META_CHECK_STARTING, NULL,
                 "the metadata server has just started and is counting the replicas");
    if (meta->safety->safe_mode)
        meta_say(saying, META_CHECK_SAFE_MODE, NULL,
                 "many data servers %s: only blocks with a single replica are repaired, and nothing is deleted",
                 meta->safety->awaits_late ? "have not joined since the metadata server started" : "failed at once");
}

static void check_etcd_certificate(const struct meta_saying *saying, const struct meta_server *server, uint64_t end_s)
{
    const uint64_t wall_s = saying->meta->wall / DFS_SECONDS;
    char text[META_SERVER_LABEL_BYTES];

    if (end_s == 0 || end_s > wall_s + META_CERTIFICATE_LEFT_S)
        return;
    if (end_s <= wall_s)
        meta_say(saying, META_CHECK_ETCD_CERTIFICATE, NULL,
                 "the metadata server %s cannot reconnect to etcd because its etcd client certificate has expired",
                 meta_server_label(server, text));
    else
        meta_say(saying, META_CHECK_ETCD_CERTIFICATE, NULL,
                 "the metadata server %s: its etcd client certificate expires in %llu days",
                 meta_server_label(server, text), (unsigned long long)((end_s - wall_s) / (24 * 3600)));
}

static void check_clock(const struct meta_saying *saying, const char *whose, long long skew_s)
{
    if (skew_s != 0)
        meta_say(saying, META_CHECK_CLOCKS_DIFFER, NULL, "%sits clock is %lld s %s that of the metadata leader", whose,
                 skew_s > 0 ? skew_s : -skew_s, skew_s > 0 ? "ahead of" : "behind");
}

static void check_running_standby(const struct meta_saying *saying, const struct meta_server *server, const char *label)
{
    const struct dfs_meta *meta = saying->meta;
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &server->id);
    const struct meta_node *stranded = meta_rejoin_stranded(meta, &server->id);
    char whose[META_SERVER_LABEL_BYTES + 32];
    char name[META_LABEL_BYTES];

    (void)snprintf(whose, sizeof whose, "the metadata server %s: ", label);
    if (meta_standby_misses_datagrams(meta, server))
        meta_say(saying, META_CHECK_STANDBY_UNREACHABLE, NULL,
                 "%sit is running, but its UDP port does not respond, so it could not receive heartbeats", whose);
    else if (meta_standby_is_unreachable(meta, server))
        meta_say(saying, META_CHECK_STANDBY_UNREACHABLE, NULL, "%sit is running, but the leader %s it", whose,
                 dfs_reach_words(meta_rehearsal_reach(meta, &server->id)));
    else if (stranded != NULL)
        meta_say(saying, META_CHECK_STANDBY_UNREACHABLE, NULL, "%sit is running, but data server %s %s it", whose,
                 meta_node_label(meta, stranded, name),
                 dfs_reach_words(meta_rejoin_reach(meta, stranded, &server->id)));
    check_disk_speed(saying, label, server);
    check_host(saying, label, &server->id, &server->told.unreached_member);
    if (host == NULL || meta_auth_primary_skew_s(&meta->hello->primary, &host->auth) == 0) /* once for each host */
        check_clock(saying, whose, meta_server_skew_s(server));
}

static bool streams_without_etcd(const struct dfs_meta *meta)
{
    const struct meta_servers *servers = meta->servers;

    return meta_lead_streams(meta->lead) && servers->members > 0 && 2 * servers->members_present <= servers->members;
}

/* Nobody can report to an etcd that is full or lacks its majority. The stream then shows whether a standby runs. */
static bool is_gone(const struct dfs_meta *meta, const struct meta_server *server)
{
    const struct meta_follower *follower = streams_without_etcd(meta) ? meta_stream_find(meta, &server->id) : NULL;

    return !meta_server_is_heard(meta, server) && !meta->servers->is_engine_full &&
           (follower == NULL || !meta_follower_keeps_up(meta, follower));
}

static void check_standby(const struct meta_saying *saying, const struct meta_server *server)
{
    const struct dfs_meta *meta = saying->meta;
    char text[META_SERVER_LABEL_BYTES];
    char names[META_AGREEMENT_NAMES_BYTES];
    /* Its report may be older than a recent change. */
    const bool is_settled =
        meta->settings->changed_at == 0 || (server->heard_at > meta->settings->changed_at + META_SERVER_SILENCE_NS);

    (void)meta_server_label(server, text);
    if (is_gone(meta, server))
        meta_say(saying, META_CHECK_STANDBY_GONE, NULL, "the metadata server %s is not responding", text);
    if (meta_server_is_heard(meta, server))
        check_running_standby(saying, server, text);
    /* A server may be down because of what it reported last. */
    if (meta_server_is_heard(meta, server) || meta_disk_is_unfit(server->told.disk.state))
        check_metadata_disk(saying, text, server->told.disk, false);
    if (is_settled && meta_agreement_differs(&meta->config, server->told.settings, names))
        meta_say(saying, META_CHECK_SETTINGS_DIFFER, NULL,
                 "the metadata server %s has different settings than the leader: %s", text, names);
    check_etcd_certificate(saying, server, server->told.certificate_s);
}

static void report_absent_members(const struct meta_saying *saying)
{
    const struct meta_servers *servers = saying->meta->servers;
    char names[DFS_WORDS_BYTES_MAX / 3] = "";
    size_t count = 0;

    /* Without a majority, members that run fail the test too. */
    if (servers->members_present == 0) {
        meta_say(saying, META_CHECK_JOURNAL_MEMBERS, NULL,
                 "etcd does not serve requests: its members are down, unreachable or without a majority; %s",
                 servers->absent_words);
        return;
    }
    for (uint32_t i = 0; i < servers->engine_count && count < sizeof names; i++)
        if (servers->engine[i].failure[0] != '\0')
            count += (size_t)snprintf(names + count, sizeof names - count, "%s%.64s",
                                      count == 0 ? ", but not " : " or ", servers->engine[i].name);
    meta_say(saying, META_CHECK_JOURNAL_MEMBERS, NULL, "%u of %u etcd members are responding%s; %s",
             servers->members_present, servers->members, names, servers->absent_words);
}

static bool is_stalled(const struct dfs_meta *meta)
{
    return meta_lead_streams(meta->lead) && meta_lead_is_stuck(meta->lead);
}

static void check_stream(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const dfs_time_ns spareless_since = meta->stream->spareless_since;

    if (is_stalled(meta))
        meta_say(
            saying, META_CHECK_JOURNAL_STALLED, NULL,
            "too few metadata servers can store the journal: changes are blocked, and this status may be out of date");
    else if (meta_term_standbys(&meta->lead->term).count == 0 && meta->servers->count > 1)
        meta_say(saying, META_CHECK_JOURNAL_ONE_COPY, NULL, "new changes are stored on the leader's disk only");
    else if (!meta_in_sync_allows_one(meta->servers->count) && spareless_since != 0 &&
             meta->fair - spareless_since >= META_SERVER_SILENCE_NS)
        meta_say(saying, META_CHECK_NO_SPARE, NULL, "no metadata server could replace an in-sync standby");
}

static void check_etcd(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_servers *servers = meta->servers;
    const struct meta_server *own = meta_servers_find(servers, &meta->config.node);
    const struct meta_server unreported = {.told.addr = meta->config.addr};
    const dfs_duration_ns refused_ns = meta_history_refused_for(&servers->history, meta->now);

    if (meta_lead_is_cut_off(meta->lead) && !is_stalled(meta))
        meta_say(saying, META_CHECK_JOURNAL_AWAY, NULL,
                 "the shared journal is unavailable: changes are blocked, and this status may be out of date");
    else if (servers->members_present < servers->members)
        report_absent_members(saying);
    if (servers->is_engine_full || meta->journal->shared.is_full)
        meta_say(saying, META_CHECK_ETCD_FULL, NULL, META_WORDS_ETCD_FULL ": %s",
                 meta_lead_streams(meta->lead) ? "there is no failover" : "changes are blocked, and reads may stall");
    else if (servers->quota_bytes != 0 &&
             servers->engine_bytes >= servers->quota_bytes / 100 * ETCD_NEARLY_FULL_PERCENT)
        meta_say(saying, META_CHECK_ETCD_NEARLY_FULL, NULL, "the etcd database uses %.1f MB of its %.1f MB quota",
                 (double)servers->engine_bytes / 1e6, (double)servers->quota_bytes / 1e6);
    if (refused_ns >= META_HISTORY_OVERDUE_NS)
        meta_say(
            saying, META_CHECK_ETCD_NOT_COMPACTED, NULL,
            "etcd has not compacted its history for %llu hours, and dfs is not permitted to do so; the etcd database "
            "will fill up",
            (unsigned long long)(refused_ns / (3600 * DFS_SECONDS)));
    if (own == NULL)
        own = &unreported;
    char label[META_SERVER_LABEL_BYTES];
    const struct meta_saying about = meta_saying_about(saying, meta_server_label(own, label));

    check_etcd_certificate(&about, own, servers->certificate_s);
}

/* A report from before a recovery is far behind this leader's first batch. */
static void check_lost_data(const struct meta_saying *saying, const struct meta_server *server)
{
    char label[META_SERVER_LABEL_BYTES];

    if (server->told.ahead != 0 && server->told.applied >= saying->meta->journal->own &&
        meta_server_is_heard(saying->meta, server))
        meta_say(saying, META_CHECK_ETCD_LOST_DATA, NULL, "etcd has lost changes that the metadata server %s has",
                 meta_server_label(server, label));
}

static void check_twin(const struct meta_saying *saying, const struct meta_server *server)
{
    char label[META_SERVER_LABEL_BYTES];
    char twin[DFS_HOST_TEXT_BYTES];

    if (server->told.twin.port != 0 && meta_server_is_heard(saying->meta, server))
        meta_say(saying, META_CHECK_DUPLICATE_SERVER, NULL,
                 "the metadata server %s has the same identity as the one at %s", meta_server_label(server, label),
                 dfs_addr_text(&server->told.twin, twin));
}

/* The metadata servers, and the journal that they share. */
void meta_check_shared(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_servers *servers = meta->servers;
    const uint64_t used = meta_servers_room_used(meta);

    if (meta_lead_is_alone(meta->lead))
        return;
    for (uint32_t i = 0; i < servers->count; i++) {
        char label[META_SERVER_LABEL_BYTES];
        const struct meta_saying about = meta_saying_about(saying, meta_server_label(&servers->at[i], label));

        if (!dfs_id_equal(&servers->at[i].id, &meta->config.node))
            check_standby(&about, &servers->at[i]);
        check_lost_data(&about, &servers->at[i]);
        check_twin(&about, &servers->at[i]);
    }
    check_etcd(saying);
    if (meta_lead_streams(meta->lead))
        check_stream(saying);
    if (used >= meta_servers_room(meta) / 2)
        meta_say(saying, META_CHECK_JOURNAL_FULL, NULL, "the shared journal uses %llu of %llu MB",
                 (unsigned long long)(used / 1000000), (unsigned long long)(meta_servers_room(meta) / 1000000));
}

static void check_other_auth(const struct meta_saying *saying, uint32_t index, bool is_probed)
{
    const struct meta_hello *hello = saying->meta->hello;
    const struct meta_auth_other *other = &hello->probe.others[index];
    const char *defect =
        meta_auth_primary_defect(saying->meta, &hello->primary, &saying->meta->config.auth_others.at[index].addr);
    char whose[DFS_HOST_TEXT_BYTES + 16];

    (void)snprintf(whose, sizeof whose, "auth server %s: ", hello->others_trouble[index].host);
    if (defect != NULL)
        meta_say(saying, META_CHECK_SECOND_AUTH_AWAY, NULL,
                 "%s%s; this secondary cannot take over if the primary fails", whose, defect);
    else if (is_probed && other->failure[0] != '\0')
        meta_say(saying, META_CHECK_SECOND_AUTH_AWAY, NULL,
                 "%s%s; this secondary cannot serve logins if the primary fails", whose, other->failure);
    meta_check_certificate(saying, NULL, whose, other->certificate_s);
    check_clock(saying, whose,
                meta_auth_primary_skew_s(&hello->primary, &saying->meta->config.auth_others.at[index].addr));
}

/* `reason`: why the primary does not work. */
static void check_primary_auth(const struct meta_saying *saying, const char *reason)
{
    const struct dfs_meta *meta = saying->meta;
    const char *outlook = meta_auth_primary_outlook(meta, &meta->hello->primary);
    const dfs_time_ns until = meta->hello->logins_until;
    const unsigned long long minutes = until > meta->now ? (until - meta->now) / (60 * DFS_SECONDS) : 0;
    char deadline[80] = "";

    if (until != 0)
        (void)snprintf(deadline, sizeof deadline, "; logins stop in %llu h %llu min (follow_limit)", minutes / 60,
                       minutes % 60);
    meta_say(saying, META_CHECK_FIRST_AUTH_AWAY, NULL, "primary auth server %s: %s%s%s%s", meta->hello->trouble.host,
             reason, deadline, outlook != NULL ? "; " : "", outlook != NULL ? outlook : "");
}

void meta_check_auth(const struct meta_saying *saying)
{
    const char *host = saying->meta->hello->trouble.host;
    const struct meta_saying primary = meta_saying_about(saying, host);
    const char *why = meta_hello_auth_away(saying->meta);
    const char *first = meta_hello_first_auth_away(saying->meta);
    const char *defect =
        meta_auth_primary_defect(saying->meta, &saying->meta->hello->primary, &saying->meta->config.auth);
    const bool is_unreachable = meta_auth_primary_is_unreachable(saying->meta, &saying->meta->hello->primary);
    char whose[DFS_HOST_TEXT_BYTES + 16] = "auth server: ";

    if (saying->meta->config.auth_others.count > 0 || meta_has_control_hosts(saying->meta))
        (void)snprintf(whose, sizeof whose, "auth server %s: ", host);
    if (why != NULL)
        meta_say(&primary, META_CHECK_AUTH_AWAY, NULL, "logins are unavailable: auth server %s: %s", host, why);
    else if (first != NULL || defect != NULL)
        check_primary_auth(&primary, defect != NULL ? defect : first);
    else if (meta_auth_primary_is_overdue(saying->meta, &saying->meta->hello->primary))
        check_primary_auth(&primary, "it cannot accept changes");
    else if (is_unreachable)
        meta_say(&primary, META_CHECK_FIRST_AUTH_UNREACHABLE, NULL,
                 "%sthe primary is running, but no secondary can reach it", whose);
    meta_check_certificate(&primary, NULL, whose, saying->meta->hello->certificate_s);
    check_clock(&primary, whose, meta_auth_primary_skew_s(&saying->meta->hello->primary, &saying->meta->config.auth));
    for (uint32_t i = 0; i < saying->meta->config.auth_others.count && !is_unreachable; i++) {
        const struct meta_saying other = meta_saying_about(saying, saying->meta->hello->others_trouble[i].host);

        check_other_auth(&other, i, why == NULL && first == NULL);
    }
}

void meta_check_restarts(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    char name[DFS_HOST_TEXT_BYTES];

    for (uint32_t i = 0; i <= meta->config.auth_others.count; i++) {
        const struct meta_saying about = meta_saying_about(saying, meta_rehearsal_auth_name(meta, i, name));

        say_obstacle(&about, "auth server", about.subject, meta_restart_of_auth(meta, i));
    }
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[meta->nodes->by_id[i]];
        const char *obstacle = meta_rejoin_obstacle(meta, node);

        /* A failed disk has its own check. */
        if (obstacle != NULL && !node->store_away && !node->evidence.disk.has_read_errors)
            meta_say(saying, META_CHECK_CANNOT_RESTART, node, "%s", obstacle);
    }
}
