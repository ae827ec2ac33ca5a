#include "core/meta/access/auth_primary.h"

#include "core/base/minmax.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/append.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/failover/servers.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/reply.h"

#include <stdio.h>
#include <stdlib.h>

/* A restart of the primary takes less. */
#define HAND_OVER_NS (10 * DFS_SECONDS)
#define SILENT_NS (2 * DFS_AUTH_REPORT_EVERY_NS + DFS_SECONDS)
/* The auth server's clock may be slower. */
#define LEASE_NS (DFS_AUTH_LEASE_NS + DFS_AUTH_LEASE_NS / 10)
/* A secondary finds a new primary sooner. */
#define MISSED_NS (20 * DFS_SECONDS)
#define RETRY_NS DFS_SECONDS

static const struct dfs_w_host *primary_of(const struct meta_r_hosts *record)
{
    for (uint32_t i = 0; i < record->hosts_count; i++)
        if ((record->hosts[i].flags & DFS_HOST_PRIMARY) != 0)
            return &record->hosts[i];
    dfs_unreachable("no control host is the primary");
}

static const struct meta_auth_server *server_at(const struct meta_auth_primary *primary, const struct dfs_addr *addr)
{
    static const struct meta_auth_server unknown;

    for (uint32_t i = 0; i < primary->count; i++)
        if (dfs_addr_equal(&primary->servers[i].addr, addr))
            return &primary->servers[i];
    return &unknown;
}

static uint64_t highest_turn(const struct meta_auth_primary *primary)
{
    uint64_t turn = 0;

    for (uint32_t i = 0; i < primary->count; i++)
        turn = dfs_max(turn, primary->servers[i].report.turn);
    return turn;
}

/* Why editions cannot be recorded, as a clause; NULL: they can. */
static const char *obstacle(const struct dfs_meta *meta)
{
    if (meta_lead_is_alone(meta->lead) || (meta->hosts->record.flags & DFS_HOSTS_MOVED) == 0)
        return "automatic handover needs three control hosts";
    return NULL;
}

static bool may_append(const struct dfs_meta *meta)
{
    return meta_no_changes_now(meta) == NULL && !meta_journal_is_full(meta->journal);
}

static void append(struct dfs_meta *meta, const struct meta_hosts *next)
{
    meta_append_group(meta);
    meta_append(meta, META_RECORD_HOSTS, &next->record);
}

static void record_edition(struct dfs_meta *meta, uint64_t turn, uint64_t edition)
{
    struct meta_hosts next;

    if (!may_append(meta))
        return;
    meta_hosts_apply(&next, &meta->hosts->record);
    next.record.auth_turn = turn;
    next.record.auth_edition = edition;
    append(meta, &next);
}

/* Quorum ----------------------------------------------------------------------------------------------------------- */

/* The number of auth servers on hosts that stay, whose edition is at least this one. */
static uint32_t servers_with(const struct dfs_meta *meta, const struct meta_auth_primary *primary, uint64_t edition)
{
    const struct meta_r_hosts *record = &meta->hosts->record;
    uint32_t count = 0;

    for (uint32_t i = 0; i < primary->count; i++) {
        bool stays = false;

        for (uint32_t k = 0; k < record->hosts_count; k++)
            stays |= (record->hosts[k].flags & DFS_HOST_LEAVING) == 0 &&
                     dfs_addr_equal(&record->hosts[k].auth, &primary->servers[i].addr);
        count += stays && primary->servers[i].report.edition >= edition;
    }
    return count;
}

/* One more than the hosts whose loss etcd survives. Witnesses add to those, but store no accounts. */
static uint8_t quorum(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    const struct meta_r_hosts *record = &meta->hosts->record;
    uint32_t voters = 0;

    for (uint32_t i = 0; i < record->hosts_count; i++)
        voters += (record->hosts[i].flags & (DFS_HOST_JOINING | DFS_HOST_LEAVING)) == 0;
    return (uint8_t)dfs_min((voters + 1) / 2, servers_with(meta, primary, 0));
}

/* A recorded edition that is lost with a host would stop all logins. */
static bool has_quorum(const struct dfs_meta *meta, const struct meta_auth_primary *primary, uint64_t edition)
{
    return quorum(meta, primary) <= 1 || servers_with(meta, primary, edition) >= quorum(meta, primary);
}

/* Clocks ----------------------------------------------------------------------------------------------------------- */

static bool is_close(const struct dfs_meta *meta, int64_t skew_s)
{
    return (uint64_t)llabs(skew_s) <= dfs_max(meta->config.token_leeway_ns, SILENT_NS) / DFS_SECONDS;
}

static void note_clock(const struct dfs_meta *meta, struct meta_auth_server *server)
{
    const int64_t skew_s = (int64_t)dfs_min(server->report.wall_s, INT64_MAX / 4) - (int64_t)(meta->wall / DFS_SECONDS);

    server->skews_s[1] = server->skews_s[0];
    server->skews_s[0] = is_close(meta, skew_s) ? 0 : skew_s;
}

/* One report may only have been delayed. */
static int64_t skew_of(const struct meta_auth_server *server)
{
    return server->report.wall_s != 0 && server->skews_s[1] != 0 ? server->skews_s[0] : 0;
}

static bool agrees(const struct meta_auth_server *server)
{
    return server->report.wall_s != 0 && server->skews_s[0] == 0;
}

/* It differs from the leader, and another host agrees with the leader. Of only two clocks, either may be right. */
static bool has_wrong_clock(const struct dfs_meta *meta, const struct meta_auth_primary *primary,
                            const struct meta_auth_server *server)
{
    const struct meta_r_hosts *record = &meta->hosts->record;

    for (uint32_t i = 0; i < record->hosts_count && skew_of(server) != 0; i++)
        if (!dfs_id_equal(&record->hosts[i].meta_node, &meta->config.node) &&
            agrees(server_at(primary, &record->hosts[i].auth)))
            return true;
    return false;
}

int64_t meta_auth_primary_skew_s(const struct meta_auth_primary *primary, const struct dfs_addr *addr)
{
    return skew_of(server_at(primary, addr));
}

bool meta_auth_primary_own_clock_is_wrong(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    for (uint32_t i = 0; i < primary->count; i++) {
        const int64_t skew_s = skew_of(&primary->servers[i]);
        uint32_t votes = 0;

        for (uint32_t k = 0; k < primary->count && skew_s != 0; k++)
            votes += skew_of(&primary->servers[k]) != 0 && is_close(meta, skew_of(&primary->servers[k]) - skew_s);
        if (votes >= 2 && votes > primary->count / 2)
            return true;
    }
    return false;
}

/* Handover --------------------------------------------------------------------------------------------------------- */

/* The clock keeps turns unique even if the journal was restored. */
static uint64_t next_turn(const struct dfs_meta *meta)
{
    return dfs_max(meta->wall / DFS_SECONDS, meta->hosts->record.auth_turn + 1);
}

static bool has_all_changes(const struct dfs_meta *meta, const struct meta_auth_server *server)
{
    return server->report.edition >= meta->hosts->record.auth_edition;
}

/* The host with the newest accounts, if they include every acknowledged change; -1: none. The primary's own host is the
 * last resort, because it has just failed to take that place. */
static int successor(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    const struct meta_r_hosts *record = &meta->hosts->record;
    uint64_t newest = 0;
    int best = -1;

    for (uint32_t i = 0; i < record->hosts_count; i++) {
        const struct dfs_w_host *host = &record->hosts[i];
        const struct meta_auth_server *server = server_at(primary, &host->auth);
        const uint64_t merit = dfs_addr_equal(&host->auth, &primary->addr) ? 1 : 1 + server->report.edition;

        if ((host->flags & (DFS_HOST_WITNESS | DFS_HOST_JOINING | DFS_HOST_LEAVING)) == 0 &&
            has_all_changes(meta, server) && !server->report.cannot_write && !has_wrong_clock(meta, primary, server) &&
            merit > newest) {
            newest = merit;
            best = (int)i;
        }
    }
    return best;
}

static void hand_over(struct dfs_meta *meta, struct meta_auth_primary *primary)
{
    const int chosen = successor(meta, primary);
    struct meta_hosts next;
    char words[DFS_WORDS_BYTES_MAX];

    if (chosen < 0 || !may_append(meta))
        return;
    meta_hosts_apply(&next, &meta->hosts->record);
    (void)snprintf(words, sizeof words, "the primary auth server on %s %s; promoting the one on %s",
                   primary_of(&next.record)->name.at,
                   server_at(primary, &primary->addr)->report.cannot_write ? "cannot write"
                   : skew_of(server_at(primary, &primary->addr)) != 0      ? "has a wrong clock"
                   : meta_auth_primary_is_unreachable(meta, primary)       ? "cannot be reached by the secondaries"
                                                                           : "is down",
                   next.names[chosen]);
    dfs_trace_note(&meta->env, DFS_UNREACHABLE, words);
    for (uint32_t i = 0; i < next.record.hosts_count; i++)
        next.at[i].flags &= ~DFS_HOST_PRIMARY;
    next.at[chosen].flags |= DFS_HOST_PRIMARY;
    next.record.revision++;
    next.record.auth_turn = next_turn(meta);
    append(meta, &next);
    meta_discovery_on_append(meta);
    primary->working_at = meta->fair;
}

/* A server keeps its identity when its address changes, and another host may get its former address. */
static bool is_same_auth(const struct dfs_w_host *a, const struct dfs_w_host *b)
{
    if (!dfs_id_is_zero(&a->auth_node) && dfs_id_equal(&a->auth_node, &b->auth_node))
        return true;
    return dfs_text_equal(a->name, b->name) && dfs_addr_equal(&a->auth, &b->auth);
}

const char *meta_auth_primary_carry_over(const struct dfs_meta *meta, const struct meta_auth_primary *primary,
                                         struct meta_r_hosts *next)
{
    const struct meta_r_hosts *now = &meta->hosts->record;
    const struct dfs_addr *chosen = &primary_of(next)->auth;

    next->auth_turn = now->auth_turn;
    next->auth_edition = meta_lead_is_alone(meta->lead) ? 0 : now->auth_edition;
    if (next->auth_edition == 0 || is_same_auth(primary_of(next), primary_of(now)))
        return NULL;
    if (has_all_changes(meta, server_at(primary, chosen)))
        next->auth_turn = next_turn(meta);
    else if (meta->fair - primary->working_at >= HAND_OVER_NS)
        next->auth_edition = 0; /* the operator gives up the lost changes, and the control agent promotes the host */
    else
        return "the next primary auth server has not yet copied the latest accounts; retry in ten seconds";
    return NULL;
}

static bool misses_primary(const struct dfs_meta *meta, const struct meta_auth_server *server)
{
    return server->report.misses_primary && server->misses_since != 0 && meta->fair - server->misses_since >= MISSED_NS;
}

bool meta_auth_primary_is_unreachable(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    uint32_t missing = 0;

    for (const struct meta_auth_server *server = primary->servers; server < primary->servers + primary->count;
         server++) {
        if (server->report.wall_s != 0 && !server->report.is_primary && !misses_primary(meta, server))
            return false;
        missing += misses_primary(meta, server);
    }
    return missing > 1; /* a single one may be at fault itself */
}

const char *meta_auth_primary_defect(const struct dfs_meta *meta, const struct meta_auth_primary *primary,
                                     const struct dfs_addr *addr)
{
    const struct dfs_m_auth_report *report = &server_at(primary, addr)->report;

    if (report->cannot_write)
        return "it cannot write to its disk";
    if (misses_primary(meta, server_at(primary, addr)))
        return "it cannot reach the primary";
    /* It has seen the recorded edition, so this is no change that is still on its way. */
    return meta->hosts->record.auth_edition != 0 && report->edition < report->recorded
               ? "it lacks the latest account changes, and refuses logins"
               : NULL;
}

bool meta_auth_primary_is_overdue(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    return primary->count > 0 && meta->hosts->record.auth_edition != 0 &&
           meta->fair - primary->working_at >= HAND_OVER_NS;
}

const char *meta_auth_primary_outlook(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    if (primary->count == 0)
        return NULL;
    const char *why = obstacle(meta);

    if (why != NULL)
        return why;
    if (meta_no_changes_now(meta) != NULL)
        return "no handover while metadata changes are blocked";
    if (meta->hosts->record.auth_edition == 0)
        return "no handover: it has not run since all control hosts were upgraded or formed";
    return successor(meta, primary) >= 0
               ? "a secondary is about to take over"
               : "no handover: no running secondary has the latest account changes and a working disk";
}

/* Reports ---------------------------------------------------------------------------------------------------------- */

/* The primary can begin to have its editions recorded. */
static bool may_begin(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    const struct dfs_m_auth_report *report = &server_at(primary, &primary->addr)->report;

    /* A new leader has yet to read the standbys' releases. */
    return meta->servers->count > 1 && obstacle(meta) == NULL && report->is_primary && report->edition != 0 &&
           report->turn == highest_turn(primary);
}

/* Its next change would reach no secondary. */
static bool must_yield(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    const int next = meta_auth_primary_is_unreachable(meta, primary) ? successor(meta, primary) : -1;

    return next >= 0 && !dfs_addr_equal(&meta->hosts->record.hosts[next].auth, &primary->addr);
}

static void on_primary_report(struct dfs_meta *meta, struct meta_auth_primary *primary,
                              const struct dfs_m_auth_report *report)
{
    const struct meta_r_hosts *record = &meta->hosts->record;

    if (record->auth_edition == 0 && report->is_managed && may_begin(meta, primary) &&
        has_quorum(meta, primary, report->edition))
        record_edition(meta, report->turn, report->edition);
    if (record->auth_edition == 0 || !report->is_primary || report->turn != record->auth_turn ||
        report->edition < record->auth_edition)
        return;
    if (!report->cannot_write && !has_wrong_clock(meta, primary, server_at(primary, &primary->addr)) &&
        !must_yield(meta, primary))
        primary->working_at = meta->fair;
    if (report->settled > record->auth_edition && has_quorum(meta, primary, report->settled))
        record_edition(meta, report->turn, report->settled);
}

/* A turn that this journal does not know shows that the journal was restored. */
static void stop_recording_if_unsafe(struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    const struct meta_r_hosts *record = &meta->hosts->record;

    if (record->auth_edition != 0 && (obstacle(meta) != NULL || highest_turn(primary) > record->auth_turn))
        record_edition(meta, record->auth_turn, 0);
}

/* A server with a lease serves logins from no edition older than its own, or than the recorded one that it knows. */
static uint64_t enforced_edition(const struct dfs_meta *meta, const struct meta_auth_primary *primary)
{
    uint64_t edition = meta->hosts->record.auth_edition;

    for (uint32_t i = 0; i < primary->count; i++) {
        const struct meta_auth_server *server = &primary->servers[i];

        if (meta->fair < server->leased_until)
            edition = dfs_min(edition, dfs_max(server->report.edition, server->report.recorded));
    }
    return edition;
}

static void send_order(struct dfs_meta *meta, const struct meta_auth_primary *primary, struct meta_peer *peer,
                       struct meta_auth_server *server)
{
    const struct meta_r_hosts *record = &meta->hosts->record;
    const struct dfs_w_host *host = primary_of(record);
    const struct dfs_m_auth_order order = {.is_primary = dfs_addr_equal(&server->addr, &host->auth),
                                           .is_managed = record->auth_edition != 0 || may_begin(meta, primary),
                                           .turn = record->auth_turn,
                                           .recorded = record->auth_edition,
                                           .enforced = enforced_edition(meta, primary),
                                           .has_wrong_clock = has_wrong_clock(meta, primary, server),
                                           .quorum = quorum(meta, primary),
                                           .primary = host->auth,
                                           .name = host->name};

    server->leased_until = dfs_time_add(meta->fair, LEASE_NS);
    meta_reply(meta, peer, 0, DFS_MSG_AUTH_ORDER, &order);
}

/* Connections ------------------------------------------------------------------------------------------------------ */

static void follow_hosts(struct dfs_meta *meta, struct meta_auth_primary *primary)
{
    if (primary->revision == meta->hosts->record.revision)
        return;
    const struct dfs_w_host *hosts[DFS_METADATA_MAX];
    const uint32_t count = meta_hosts_serving(meta, hosts);
    const struct meta_auth_primary before = *primary;

    primary->revision = meta->hosts->record.revision;
    primary->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (server_at(primary, &hosts[i]->auth)->addr.port != 0)
            continue;
        const struct meta_auth_server *known = server_at(&before, &hosts[i]->auth);
        const struct meta_auth_server added = {.addr = hosts[i]->auth,
                                               .leased_until = dfs_time_add(meta->fair, LEASE_NS)};

        primary->servers[primary->count++] = known->addr.port != 0 ? *known : added;
    }
    for (uint32_t i = 0; i < before.count; i++) {
        struct meta_peer *peer = meta_peer_find(meta, before.servers[i].peer);

        if (peer != NULL && server_at(primary, &before.servers[i].addr)->peer == 0)
            meta_peer_close(meta, peer, DFS_OK, "closed");
    }
    if (count > 0 && !dfs_addr_equal(&primary->addr, &primary_of(&meta->hosts->record)->auth)) {
        primary->addr = primary_of(&meta->hosts->record)->auth;
        primary->working_at = meta->fair;
    }
}

/* Hosts may have exchanged their addresses, and an order must not reach the wrong one. */
static bool is_listed_elsewhere(const struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_addr *addr)
{
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &peer->link.peer.node);

    return host != NULL && !dfs_addr_equal(&host->auth, addr);
}

void meta_auth_primary_on_message(struct dfs_meta *meta, struct meta_auth_primary *primary, struct meta_peer *peer,
                                  const struct dfs_incoming *in)
{
    struct meta_auth_server *server = NULL;

    follow_hosts(meta, primary);
    for (uint32_t i = 0; i < primary->count; i++)
        if (primary->servers[i].peer == meta_peer_name_of(peer))
            server = &primary->servers[i];
    if (server == NULL || in->number != DFS_MSG_AUTH_REPORT || !meta_is_serving(meta) ||
        is_listed_elsewhere(meta, peer, &server->addr)) {
        meta_peer_close(meta, peer, DFS_OK, "unexpected");
        return;
    }
    server->report = *(const struct dfs_m_auth_report *)in->body;
    note_clock(meta, server);
    if (!server->report.misses_primary || !server_at(primary, &primary->addr)->report.is_primary)
        server->misses_since = 0;
    else if (server->misses_since == 0)
        server->misses_since = meta->fair;
    stop_recording_if_unsafe(meta, primary);
    if (dfs_addr_equal(&server->addr, &primary->addr))
        on_primary_report(meta, primary, &server->report);
    send_order(meta, primary, peer, server);
}

/* Returns the next deadline (fair). */
static dfs_time_ns keep_connected(struct dfs_meta *meta, struct meta_auth_server *server, bool may_connect)
{
    static const struct dfs_m_keys_get get = {.reserved = DFS_WANTS_AUTH_REPORT};
    struct meta_peer *peer = meta_peer_find(meta, server->peer);

    if (peer != NULL && meta->fair < dfs_time_add(peer->heard_at, SILENT_NS))
        return dfs_time_add(peer->heard_at, SILENT_NS);
    if (peer != NULL)
        meta_peer_close(meta, peer, DFS_OK, "timeout");
    server->report = (struct dfs_m_auth_report){0};
    if (meta->fair >= server->connect_at && !may_connect)
        server->connect_at = dfs_time_add(meta->fair, RETRY_NS);
    if (meta->fair < server->connect_at)
        return server->connect_at;
    peer = meta_peer_connect(meta, &server->addr, DFS_ROLE_AUTH, META_PEER_WATCHED, SILENT_NS);
    server->peer = meta_peer_name_of(peer);
    server->connect_at = dfs_time_add(meta->fair, RETRY_NS);
    const uint32_t request = dfs_link_request(&peer->link);

    dfs_link_send(&peer->link, request, DFS_MSG_KEYS_GET, &get);
    return dfs_time_add(meta->fair, SILENT_NS);
}

dfs_time_ns meta_auth_primary_step(struct dfs_meta *meta, struct meta_auth_primary *primary, bool has_keys)
{
    dfs_time_ns next = DFS_NEVER;

    follow_hosts(meta, primary);
    if (primary->count == 0)
        return DFS_NEVER;
    /* A journal that may be outdated must not direct the auth servers, nor judge them. And a server that is told
     * that it is behind withholds the keys. */
    const bool is_trusted = meta_following_trouble(meta) == NULL && has_keys;

    if (!is_trusted)
        primary->working_at = meta->fair;
    for (uint32_t i = 0; i < primary->count; i++)
        next = dfs_time_min(next, keep_connected(meta, &primary->servers[i], is_trusted));
    stop_recording_if_unsafe(meta, primary);
    /* This needs no deadline: a successor reports every two seconds. */
    if (meta_auth_primary_is_overdue(meta, primary))
        hand_over(meta, primary);
    return meta_mono(meta, next);
}
