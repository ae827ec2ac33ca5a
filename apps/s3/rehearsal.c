#include "apps/s3/rehearsal.h"

#include "apps/common/daemon/rehearsal.h"
#include "apps/s3/gateway.h"
#include "core/base/mem.h"
#include "core/wire/probe.h"
#include "net_real/learned.h"

struct gateway_rehearsal {
    struct dfs_rehearsal *config;
    struct dfs_real *real;
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_addrs configured;
    dfs_duration_ns connect_timeout_ns;
    struct dfs_probe probes[DFS_METADATA_MAX];
    dfs_time_ns due;
};

struct gateway_rehearsal *gateway_rehearsal_new(const char *config_file, const struct dfs_peer_keys *peers,
                                                struct dfs_real *real, const struct dfs_client_config *client)
{
    struct gateway_rehearsal *rehearsal = dfs_alloc_zero(sizeof *rehearsal);

    rehearsal->config = dfs_rehearsal_new(&(struct dfs_rehearsal_config){
        .program = GATEWAY_PROGRAM, .option = "--config", .path = config_file, .peers = peers});
    rehearsal->real = real;
    rehearsal->env = dfs_real_env(real);
    rehearsal->connect_timeout_ns = client->connect_timeout_ns;
    dfs_links_init(&rehearsal->links);
    dfs_addrs_add(&rehearsal->configured, &client->meta);
    for (uint32_t i = 0; i < client->others.count; i++)
        dfs_addrs_add(&rehearsal->configured, &client->others.at[i].addr);
    return rehearsal;
}

void gateway_rehearsal_free(struct gateway_rehearsal *rehearsal)
{
    if (rehearsal == NULL)
        return;
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++)
        dfs_probe_close(&rehearsal->probes[i]);
    dfs_links_close(&rehearsal->links);
    dfs_rehearsal_free(rehearsal->config);
    dfs_free(rehearsal);
}

bool gateway_rehearsal_on_event(struct gateway_rehearsal *rehearsal, const struct dfs_event *event)
{
    if (event->kind != DFS_EV_OPEN && event->kind != DFS_EV_CLOSED) /* these probes only connect */
        return false;
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        if (dfs_probe_on_event(&rehearsal->probes[i], event, event->mono))
            return true;
    }
    return false;
}

dfs_time_ns gateway_rehearsal_step(struct gateway_rehearsal *rehearsal, dfs_time_ns now, bool is_ready)
{
    if (now < rehearsal->due)
        return rehearsal->due;
    /* Unless the map names the leader, it is one of the configured servers. */
    const struct dfs_addrs leader = {.count = 1, .at = {dfs_real_map(rehearsal->real)->leader}};
    const struct dfs_addrs *addrs = leader.at[0].port != 0 ? &leader : &rehearsal->configured;

    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        const struct dfs_probe_target target = {.addr = addrs->at[i], .role = DFS_ROLE_META};

        dfs_probe_aim(&rehearsal->probes[i], is_ready && i < addrs->count ? &target : NULL, now);
        (void)dfs_probe_step(&rehearsal->probes[i], &rehearsal->env, &rehearsal->links, now,
                             rehearsal->connect_timeout_ns);
    }
    (void)dfs_rehearsal_tend(rehearsal->config);
    rehearsal->due = dfs_time_add(now, DFS_SECONDS);
    return rehearsal->due;
}

void gateway_rehearsal_hurry(struct gateway_rehearsal *rehearsal)
{
    dfs_rehearsal_hurry(rehearsal->config);
}

const char *gateway_rehearsal_failure(const struct gateway_rehearsal *rehearsal)
{
    const struct dfs_obstacle *obstacle = dfs_rehearsal_result(rehearsal->config);
    bool reaches_none = dfs_reach_is_broken(&rehearsal->probes[0].reach);

    if (obstacle->kind != DFS_OBSTACLE_NONE)
        return obstacle->words;
    for (uint32_t i = 1; i < DFS_METADATA_MAX && rehearsal->probes[i].target.role != DFS_ROLE_NONE; i++)
        reaches_none &= dfs_reach_is_broken(&rehearsal->probes[i].reach);
    return reaches_none ? GATEWAY_PROGRAM " cannot restart: new connections to the metadata leader fail" : NULL;
}
