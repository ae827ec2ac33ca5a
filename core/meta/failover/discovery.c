#include "core/meta/failover/discovery.h"

#include "core/base/mem.h"
#include "core/meta/journal/lead.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/failover/servers.h"
#include "core/meta/persist/settings.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"

#include <string.h>

#define CHECK_EVERY_NS (500 * DFS_MILLISECONDS)
#define INVITE_EVERY_NS (5 * DFS_SECONDS)
#define INVITES_MAX 64 /* at a time */

static void discovery_init(struct dfs_meta *meta)
{
    meta->discovery = dfs_alloc_zero(sizeof *meta->discovery);
    /* Otherwise the host would not be told if the first map is empty, and would keep sharing its metrics. */
    meta->discovery->map.shares_metrics = meta->config.shared_metrics;
    meta->discovery->has_changed = meta->config.shared_metrics;
}

static void discovery_close(struct dfs_meta *meta)
{
    dfs_free(meta->discovery);
}

static bool is_loopback(const struct dfs_addr *addr)
{
    static const uint8_t v4[13] = {[10] = 0xff, [11] = 0xff, [12] = 127};
    static const uint8_t v6[16] = {[15] = 1};

    return memcmp(addr->ip, v4, sizeof v4) == 0 || memcmp(addr->ip, v6, sizeof v6) == 0;
}

/* Loopback addresses are of use to others only if the whole cluster is on this host. */
static void add_configured_auth(const struct dfs_meta *meta, struct dfs_addrs *addrs)
{
    const struct dfs_addr *auth = meta->discovery->auth;
    const uint32_t count = 1 + meta->config.auth_others.count;
    bool is_local = true;

    for (uint32_t i = 0; i < count; i++)
        is_local = is_local && is_loopback(&auth[i]);
    for (uint32_t i = 0; i < count && count > 1; i++)
        if (is_local || !is_loopback(&auth[i]))
            dfs_addrs_add(addrs, &auth[i]);
}

static void build(const struct dfs_meta *meta, struct dfs_cluster_map *map)
{
    const struct dfs_w_host *hosts[DFS_METADATA_MAX];
    const uint32_t count = meta_hosts_serving(meta, hosts);

    *map = (struct dfs_cluster_map){.transport = meta_settings_transport(meta->settings),
                                    .shares_metrics = meta->config.shares_metrics,
                                    .revoked_count = meta->hosts->record.revoked_count};
    for (uint32_t i = 0; i < count; i++) {
        dfs_addrs_add(&map->meta, &hosts[i]->meta);
        dfs_addrs_add(&map->auth, &hosts[i]->auth);
    }
    for (uint32_t i = 0; i < meta->servers->count && meta->servers->count > 1; i++)
        if (!meta_hosts_revokes(meta->hosts, &meta->servers->at[i].id))
            dfs_addrs_add(&map->meta, &meta->servers->at[i].told.addr);
    if (count == 0)
        add_configured_auth(meta, &map->auth);
    for (uint32_t i = 0; i < map->revoked_count; i++)
        map->revoked[i] = meta->hosts->revoked[i].node;
}

static struct dfs_addr leader_of(const struct dfs_meta *meta)
{
    const struct meta_r_term *term = &meta->lead->term;
    const struct meta_server *successor = meta_servers_find(meta->servers, &term->successor);
    const struct dfs_w_host *own = meta_hosts_find(&meta->hosts->record, &meta->config.node);

    if (meta_is_serving(meta))
        return own != NULL ? own->meta : (struct dfs_addr){0};
    if (successor != NULL)
        return successor->told.addr;
    return term->released != 0 || dfs_id_equal(&term->node, &meta->config.node) ? (struct dfs_addr){0} : term->addr;
}

static void send_map(const struct dfs_meta *meta, struct meta_peer *peer)
{
    const struct dfs_cluster_map *map = &meta->discovery->map;
    struct dfs_w_address metas[DFS_METADATA_MAX];
    struct dfs_w_address auths[DFS_METADATA_MAX];
    struct dfs_w_member revoked[DFS_REVOKED_MAX];
    const struct dfs_m_cluster_map message = {.from_leader = meta_is_serving(meta) && meta->discovery->is_authoritative,
                                              .leader = leader_of(meta),
                                              .meta = metas,
                                              .meta_count = map->meta.count,
                                              .auth = auths,
                                              .auth_count = map->auth.count,
                                              .transport = (uint8_t)map->transport,
                                              .revoked = revoked,
                                              .revoked_count = map->revoked_count,
                                              .shares_metrics = map->shares_metrics};

    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        metas[i].addr = map->meta.at[i];
        auths[i].addr = map->auth.at[i];
    }
    for (uint32_t i = 0; i < map->revoked_count; i++)
        revoked[i].node = map->revoked[i];
    dfs_link_send(&peer->link, 0, DFS_MSG_CLUSTER_MAP, &message);
}

void meta_discovery_send(const struct dfs_meta *meta, struct meta_peer *peer)
{
    const bool is_known_empty =
        meta_is_serving(meta) && meta_lead_is_alone(meta->lead) && !meta->discovery->has_changed;

    if (!is_known_empty)
        send_map(meta, peer);
}

/* Restored metadata must accept the list of hosts before it can tell the data servers its address. */
static bool may_be_deserted(const struct dfs_meta *meta)
{
    return meta_nodes_present(meta->nodes) == 0 && !meta->admits_newer;
}

bool meta_discovery_is_deserted(const struct dfs_meta *meta)
{
    return may_be_deserted(meta) && (meta->discovery->was_answered[0] || meta->discovery->was_answered[1]);
}

void meta_discovery_on_invited(struct dfs_meta *meta, struct meta_peer *peer)
{
    meta->discovery->was_answered[0] |= may_be_deserted(meta);
    if (leader_of(meta).port == 0)
        meta_peer_close(meta, peer, DFS_OK, "open");
}

/* After a restore on another host, or a long absence, a data server may know no address that still works.
 * Without an address to announce, the leader only finds out whether it is deserted. */
static void invite(struct dfs_meta *meta)
{
    struct meta_discovery *discovery = meta->discovery;
    uint32_t invited = 0;

    if (!may_be_deserted(meta))
        discovery->was_answered[0] = discovery->was_answered[1] = false;
    if (meta->now < discovery->invite_at || (leader_of(meta).port == 0 && !may_be_deserted(meta)))
        return;
    discovery->was_answered[1] = discovery->was_answered[0];
    discovery->was_answered[0] = false;
    discovery->invite_at = dfs_time_add(meta->now, INVITE_EVERY_NS);
    for (uint32_t i = 0; i < meta->nodes->count && invited < INVITES_MAX; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)(discovery->invite_next++ % meta->nodes->count));

        if (node->member.present || node->forgotten)
            continue;
        struct meta_peer *peer =
            meta_peer_connect(meta, &node->addr, DFS_ROLE_DATA, META_PEER_INVITED, meta->config.connect_timeout_ns);

        if (leader_of(meta).port != 0)
            send_map(meta, peer);
        invited++;
    }
}

static void on_synced(struct dfs_meta *meta, const struct meta_after *after)
{
    (void)after;
    meta->discovery->unsynced--;
    meta->discovery->check_at = 0;
}

void meta_discovery_on_append(struct dfs_meta *meta)
{
    meta->discovery->unsynced++;
    meta_after_sync(meta, on_synced, &(struct meta_after){0});
}

/* It needs no deadline: heartbeats and the requests to the auth server cause enough steps. */
static dfs_time_ns discovery_step(struct dfs_meta *meta)
{
    struct meta_discovery *discovery = meta->discovery;
    /* A new leader that has not read the reports of the others must not make its peers forget them. */
    const bool takes_over = !discovery->is_authoritative && meta_is_serving(meta) &&
                            (meta_lead_is_alone(meta->lead) || meta->servers->count > 0);
    struct dfs_cluster_map next;

    if ((meta->now < discovery->check_at && !takes_over) || discovery->unsynced > 0 ||
        (!meta_is_serving(meta) && meta->phase != META_FOLLOWING))
        return DFS_NEVER;
    discovery->check_at = dfs_time_add(meta->now, CHECK_EVERY_NS);
    build(meta, &next);
    const bool has_changed = dfs_cluster_map_set(&discovery->map, &next, &meta->env);

    discovery->has_changed |= has_changed;
    discovery->is_authoritative |= takes_over;
    if (!meta_is_serving(meta))
        return DFS_NEVER;
    /* Changes wait for the expected servers anyway, and these usually join at once. */
    if (takes_over && leader_of(meta).port == 0 && meta->nodes->expected > 0)
        discovery->invite_at = dfs_time_add(meta->now, INVITE_EVERY_NS);
    invite(meta);
    if (!has_changed && !takes_over)
        return DFS_NEVER;
    dfs_list_each(at, &meta->conns->all)
    {
        struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        if (peer->version != 0)
            send_map(meta, peer);
    }
    return DFS_NEVER;
}

const struct meta_task meta_discovery_task = {.init = discovery_init, .close = discovery_close, .step = discovery_step};
