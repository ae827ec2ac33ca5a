#include "sim/nemesis/serving.h"

#include "core/data/data.h"
#include "net_sim/partition.h"
#include "sim/nemesis/nemesis_internal.h"
#include "sim/replicas/copies.h"

static dfs_duration_ns timeout_of(const struct sim_run *run)
{
    return (dfs_duration_ns)run->cluster->options.settings.request_timeout_ns;
}

static bool is_running(const struct sim_run *run, const struct sim_host *host)
{
    return sim_host_is_up(host) && !sim_host_is_paused(host) &&
           sim_host_step_time(host) < (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
}

/* Whether a message of this type can arrive within the request timeout. */
static bool arrives(struct sim_run *run, uint32_t number, struct sim_host *from, struct sim_host *to)
{
    const struct sim_link_options *link = sim_link_get(from, to);

    return !sim_partition_blocks(from, to) && link->loss_ppb < SIM_PPB_ONE && link->latency.min <= timeout_of(run) &&
           !sim_nemesis_filters_all(run->nemesis, number, sim_run_host_number(run, from), sim_run_host_number(run, to),
                                    timeout_of(run));
}

static bool is_answered(struct sim_run *run, struct sim_host *from, uint32_t request, struct sim_host *to,
                        uint32_t reply)
{
    return !sim_host_is_misdirected(from, to) && arrives(run, request, from, to) && arrives(run, reply, to, from);
}

/* A client that is down or cut off from the leader says nothing about a data server. `leader` may be NULL. */
static bool is_cut_from_clients(struct sim_run *run, struct sim_host *server, struct sim_host *leader)
{
    bool has_client = false;

    for (uint32_t i = 0; i < run->cluster->options.clients; i++) {
        struct sim_host *client = run->cluster->clients[i].host;

        if (!sim_host_is_up(client) ||
            (leader != NULL && !is_answered(run, client, DFS_MSG_GET_OPEN, leader, DFS_MSG_GET_PLAN)))
            continue;
        if (is_answered(run, client, DFS_MSG_BLOCK_READ, server, DFS_MSG_BLOCK_DATA))
            return false;
        has_client = true;
    }
    return has_client;
}

bool sim_can_serve(struct sim_run *run, uint32_t data)
{
    struct sim_host *server = sim_copies_host(run, data);
    struct sim_host *leader = sim_cluster_meta(run->cluster) != NULL ? sim_cluster_meta_host(run->cluster) : NULL;

    if (!is_running(run, server) || !dfs_data_has_store(sim_host_machine(server)) ||
        !sim_disk_can_read(sim_host_disk(server), timeout_of(run)))
        return false;
    if (leader != NULL && !is_answered(run, server, DFS_MSG_HEARTBEAT, leader, DFS_MSG_HEARTBEAT_ACK))
        return false;
    return !is_cut_from_clients(run, server, leader);
}

static void members_of(const struct sim_run *run, const struct dfs_meta *leader, struct sim_host_set *set)
{
    struct dfs_meta_node_view view;

    for (size_t i = 0; dfs_meta_node_at(leader, i, &view); i++) {
        const struct sim_node *node = sim_cluster_data_by_id(run->cluster, &view.node);

        if (node != NULL && (view.state == DFS_NODE_ACTIVE || view.state == DFS_NODE_SUSPECT))
            sim_host_set_add(set, sim_run_host_number(run, node->host));
    }
}

uint32_t sim_serving_members(struct sim_run *run, struct sim_host_set *ret_set)
{
    const struct dfs_meta *leader = sim_cluster_meta(run->cluster);
    const bool has_leader = leader != NULL && dfs_meta_is_ready(leader);
    struct sim_host_set members = {{0}};

    if (has_leader)
        members_of(run, leader, &members);
    *ret_set = (struct sim_host_set){{0}};
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if ((!has_leader || sim_host_set_has(&members, 2 + i)) && sim_can_serve(run, i))
            sim_host_set_add(ret_set, 2 + i);
    }
    return sim_host_set_count(ret_set);
}
