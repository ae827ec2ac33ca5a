#include "apps/cli/admin/standby_reach.h"

#include "apps/cli/admin/status_problems.h"
#include "apps/common/daemon/dial.h"
#include "core/meta/failover/servers.h"

#include <stdio.h>
#include <string.h>

static bool is_reported_reachable(const struct dfs_m_health_done *health, const struct dfs_w_metadata_server *server)
{
    for (uint32_t i = 0; i < health->checks_count; i++) {
        if (dfs_id_equal(&health->checks[i].node, &server->node) &&
            dfs_text_equal(health->checks[i].name, dfs_text_of("STANDBY_UNREACHABLE")))
            return false;
    }
    return server->addr.port != 0 && server->silent_ms < META_SERVER_SILENCE_NS / DFS_MILLISECONDS;
}

/* The auth server beside a metadata server. NULL: there is none, or the leader reports a failed one anyway. */
static const struct dfs_addr *auth_beside(const struct dfs_m_health_done *health, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < health->auth_count; i++) {
        if (health->auth[i].failure.count > 0)
            return NULL;
    }
    for (uint32_t i = 0; i < health->control_hosts_count; i++) {
        const struct dfs_w_host *host = &health->control_hosts[i];

        if (dfs_id_equal(&host->meta_node, node) && (host->flags & (DFS_HOST_JOINING | DFS_HOST_LEAVING)) == 0)
            return &host->auth;
    }
    return NULL;
}

void cli_standby_reach_init(struct cli_standby_reach *reach, const struct dfs_m_health_done *health)
{
    *reach = (struct cli_standby_reach){.count = 1};
    for (uint32_t i = 0; i < health->metadata_count; i++) {
        const struct dfs_w_metadata_server *server = &health->metadata[i];
        const struct dfs_addr *auth = auth_beside(health, &server->node);

        if (!is_reported_reachable(health, server))
            continue;
        reach->addrs[server->leads != 0 ? 0 : reach->count++] = server->addr;
        if (auth != NULL)
            reach->addrs[reach->count++] = *auth;
    }
}

bool cli_standby_reach_test(const struct cli_standby_reach *reach, char ret_words[DFS_WORDS_BYTES_MAX])
{
    if (reach->count < 2 || reach->addrs[0].port == 0)
        return true;
    const uint32_t accepted = dfs_dial_each(reach->addrs, reach->count);
    size_t length = 0;

    /* If even the leader's advertised address fails, this host uses other addresses, as through a tunnel. */
    if ((accepted & 1) == 0)
        return true;
    for (unsigned i = 1; i < reach->count; i++) {
        char address[DFS_HOST_TEXT_BYTES];

        if ((accepted >> i & 1) != 0)
            continue;
        (void)snprintf(ret_words + length, DFS_WORDS_BYTES_MAX - length, "%s%s",
                       length == 0 ? "a failover may cut off this host, which cannot connect to " : ", ",
                       dfs_addr_text(&reach->addrs[i], address));
        length = strlen(ret_words);
    }
    return length == 0;
}

void cli_standby_reach_report(const struct cli_standby_reach *reach, json_t *health)
{
    char words[DFS_WORDS_BYTES_MAX];

    if (cli_standby_reach_test(reach, words))
        return;
    cli_add_own_check(health,
                      json_pack("{s:s, s:s, s:s, s:s}", "name", "STANDBY_UNREACHABLE", "text", words, "remedy",
                                "if those servers are running, open their ports to all clients in every firewall",
                                "severity", "warning"));
}
