#include "core/meta/targets.h"

#include "core/env/cluster_map.h"
#include "core/meta/journal/lead.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/failover/servers.h"
#include "core/meta/state/services.h"

#include <string.h>

struct listing {
    dfs_target_visit visit;
    void *ctx;
    struct dfs_addrs auth; /* metadata servers on one host report the same auth server */
};

static bool has_ip(const struct dfs_addr *addr)
{
    static const struct dfs_addr none;

    return memcmp(addr->ip, none.ip, sizeof none.ip) != 0;
}

static void add(struct listing *listing, struct dfs_target target)
{
    if (!has_ip(&target.http))
        memcpy(target.http.ip, target.addr.ip, sizeof target.http.ip);
    if (target.http.port == 0 || (target.role == DFS_ROLE_AUTH && dfs_addrs_has(&listing->auth, &target.http)))
        return;
    if (target.role == DFS_ROLE_AUTH)
        dfs_addrs_add(&listing->auth, &target.http);
    listing->visit(listing->ctx, &target);
}

static void add_control_host(struct listing *listing, const char *name, const struct meta_r_told *told)
{
    struct dfs_target target = {
        .role = DFS_ROLE_META, .http = told->http, .name = name, .host = "", .zone = "", .addr = told->addr};

    add(listing, target);
    target.role = DFS_ROLE_AUTH;
    target.http = told->auth_http;
    add(listing, target);
}

/* With a local journal there are no reports. */
static void add_own_host(struct listing *listing, const struct dfs_meta *meta, const struct dfs_addr *reached_at)
{
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &meta->config.node);
    const struct meta_r_told told = {.addr = host != NULL ? host->meta : *reached_at,
                                     .http = meta->config.http,
                                     .auth_http = meta->config.auth_http};

    add_control_host(listing, host != NULL ? host->name.at : meta->config.name, &told);
}

static void add_gateways(struct listing *listing, const struct meta_services *services)
{
    const struct meta_service *at;

    for (uint64_t key = 0; (at = meta_services_after(services, key)) != NULL; key = at->key) {
        const struct dfs_w_service_report *report = &at->entry.report;

        if (report->state != DFS_SERVICE_STOPPED)
            add(listing, (struct dfs_target){.role = DFS_ROLE_CLIENT,
                                             .http = report->http,
                                             .name = report->name.at,
                                             .host = "",
                                             .zone = "",
                                             .addr = report->http});
    }
}

bool dfs_meta_targets(const struct dfs_meta *meta, const struct dfs_addr *reached_at, dfs_target_visit visit, void *ctx)
{
    const bool is_alone = meta_lead_is_alone(meta->lead);
    struct listing listing = {.visit = visit, .ctx = ctx};

    if ((!meta_is_serving(meta) && meta->phase != META_FOLLOWING) || (!is_alone && meta->servers->count == 0))
        return false;
    if (is_alone)
        add_own_host(&listing, meta, reached_at);
    for (uint32_t i = 0; i < meta->servers->count; i++)
        add_control_host(&listing, meta->servers->at[i].name, &meta->servers->at[i].told);
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (!node->forgotten)
            add(&listing, (struct dfs_target){.role = DFS_ROLE_DATA,
                                              .http = node->http,
                                              .name = node->name,
                                              .host = node->host,
                                              .zone = node->zone,
                                              .addr = node->addr});
    }
    add_gateways(&listing, meta->services);
    return true;
}
