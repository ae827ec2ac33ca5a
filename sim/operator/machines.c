/* Which servers share a host, whether they work, and what the leader promises about stopping them. */
#include "core/meta/server/server.h"
#include "sim/operator/activities.h"

#include <string.h>

bool sim_machines_share(const struct sim_node *a, const struct sim_node *b)
{
    return memcmp(sim_host_addr(a->host)->ip, sim_host_addr(b->host)->ip, sizeof sim_host_addr(a->host)->ip) == 0;
}

static bool has_inventory(const struct dfs_meta *leader, const struct sim_node *node)
{
    struct dfs_meta_node_view view;

    for (size_t i = 0; leader != NULL && dfs_meta_node_at(leader, i, &view); i++) {
        if (dfs_id_equal(&view.node, &node->id))
            return view.state != DFS_NODE_JOINING && view.state != DFS_NODE_EVICTED;
    }
    return false;
}

/* By the server's own state, because the leader may not have missed it yet. */
static bool works(const struct sim_node *node)
{
    const void *machine = sim_host_machine(node->host);

    if (machine == NULL || node->role == DFS_ROLE_CLIENT)
        return false;
    if (node->role == DFS_ROLE_META)
        return dfs_meta_is_ready(machine) || ((const struct dfs_meta *)machine)->phase == META_FOLLOWING;
    if (node->role == DFS_ROLE_AUTH)
        return dfs_auth_serves(machine);
    return dfs_data_is_joined(machine) && has_inventory(sim_cluster_meta(node->cluster), node);
}

void sim_machines_working(const struct sim_run *run, struct sim_host_set *ret_set)
{
    *ret_set = (struct sim_host_set){{0}};
    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        if (works(sim_host_user(sim_run_host(run, i))))
            sim_host_set_add(ret_set, i);
    }
}

/* As dfs node safe-to-stop --host decides. */
static bool is_safe_by_request(struct sim_console *console, struct dfs_text address)
{
    struct dfs_w_note name = {address};
    struct dfs_m_without ask = {.hosts = &name, .hosts_count = 1};

    do {
        if (sim_console_call(console, DFS_CLIENT_WITHOUT, &ask, sizeof ask) != DFS_OK)
            return false;
        const struct dfs_m_without_page *page = console->reply;

        if (page->stops != 0 || page->unreadable > 0 || page->objection.count > 0)
            return false;
        ask.next = page->next;
    } while (ask.next != 0);
    return true;
}

bool sim_machine_is_safe(struct sim_console *console, const struct sim_node *node,
                         const struct dfs_m_health_done *health)
{
    char text[DFS_HOST_TEXT_BYTES];
    const char *ip = dfs_addr_text(sim_host_addr(node->host), text) + 1;
    const struct dfs_text address = {ip, (uint32_t)strcspn(ip, "]")};

    for (uint32_t i = 0; health != NULL && i < health->machines_count; i++) {
        if (dfs_text_equal(health->machines[i].name, address) ||
            sim_text_is(health->machines[i].name, sim_host_name(node->host)))
            return health->machines[i].is_stoppable != 0;
    }
    return health == NULL && is_safe_by_request(console, address);
}
