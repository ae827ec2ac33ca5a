#include "sim/nemesis/serving.h"

#include "core/base/mem.h"
#include "core/data/data.h"
#include "net_sim/partition.h"
#include "sim/nemesis/nemesis_internal.h"
#include "sim/replicas/copies.h"

/* How often a sender tries a packet or a heartbeat before the loss has consequences. */
#define TRIES 3

/* The approximate size of a message without block data. */
#define SMALL_BYTES 100

static dfs_duration_ns timeout_of(const struct sim_run *run)
{
    return (dfs_duration_ns)run->cluster->options.settings.request_timeout_ns;
}

static bool is_running(const struct sim_run *run, const struct sim_host *host)
{
    return sim_host_is_up(host) && !sim_host_is_paused(host) &&
           sim_host_step_time(host) < (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
}

/* Probabilities, in parts per billion ------------------------------------------------------------------------------ */

static uint64_t both(uint64_t a, uint64_t b)
{
    return a * b / SIM_PPB_ONE;
}

static uint64_t every_time(uint64_t ppb, uint64_t times)
{
    uint64_t all = SIM_PPB_ONE;

    for (uint64_t i = 0; i < times && ppb < SIM_PPB_ONE; i++)
        all = both(all, ppb);
    return all;
}

static uint64_t with_retries(uint64_t ppb)
{
    return SIM_PPB_ONE - every_time(SIM_PPB_ONE - ppb, TRIES);
}

static bool is_likely(uint64_t ppb)
{
    return ppb >= SIM_PPB_ONE / 2;
}

/* Messages --------------------------------------------------------------------------------------------------------- */

/* A request and its replies. */
struct exchange {
    uint32_t request;
    uint32_t reply;
    uint64_t replies;
    uint64_t reply_bytes;    /* of each */
    dfs_duration_ns work_ns; /* the server's time for each */
    dfs_duration_ns timeout; /* for each: a client waits as long as replies keep coming */
};

static dfs_duration_ns travel_ns(const struct sim_link_options *link, uint64_t bytes)
{
    const dfs_duration_ns latency = (link->latency.min + link->latency.max) / 2;

    return link->bytes_per_second == 0 ? latency : latency + bytes * DFS_SECONDS / link->bytes_per_second;
}

static uint64_t passes_ppb(struct sim_run *run, uint32_t number, struct sim_host *from, struct sim_host *to,
                           dfs_duration_ns slack)
{
    return sim_nemesis_passes_ppb(run->nemesis, number, sim_run_host_number(run, from), sim_run_host_number(run, to),
                                  slack);
}

static uint64_t link_ppb(struct sim_host *from, struct sim_host *to)
{
    return sim_partition_blocks(from, to) ? 0 : with_retries(SIM_PPB_ONE - sim_link_get(from, to)->loss_ppb);
}

static uint64_t connected_ppb(struct sim_host *from, struct sim_host *to)
{
    return sim_host_is_misdirected(from, to) ? 0 : both(link_ppb(from, to), link_ppb(to, from));
}

/* The probability that all replies arrive in time, if the hosts are connected. */
static uint64_t exchange_ppb(struct sim_run *run, struct sim_host *from, struct sim_host *to,
                             const struct exchange *exchange)
{
    const dfs_duration_ns travel =
        travel_ns(sim_link_get(from, to), SMALL_BYTES) + travel_ns(sim_link_get(to, from), exchange->reply_bytes);
    const dfs_duration_ns needed = dfs_time_add(travel, exchange->work_ns);

    if (needed > exchange->timeout)
        return 0;
    const dfs_duration_ns slack = exchange->timeout - needed;

    return both(passes_ppb(run, exchange->request, from, to, slack),
                every_time(passes_ppb(run, exchange->reply, to, from, slack), exchange->replies));
}

static bool is_answered(struct sim_run *run, struct sim_host *from, uint32_t request, struct sim_host *to,
                        uint32_t reply)
{
    const struct exchange exchange = {request, reply, 1, SMALL_BYTES, 0, timeout_of(run)};

    return is_likely(both(connected_ppb(from, to), with_retries(exchange_ppb(run, from, to, &exchange))));
}

static bool client_reaches(struct sim_run *run, struct sim_host *client, struct sim_host *leader)
{
    return is_answered(run, client, DFS_MSG_GET_OPEN, leader, DFS_MSG_GET_PLAN);
}

static bool server_reaches(struct sim_run *run, struct sim_host *server, struct sim_host *leader)
{
    return is_answered(run, server, DFS_MSG_HEARTBEAT, leader, DFS_MSG_HEARTBEAT_ACK);
}

/* Reads ------------------------------------------------------------------------------------------------------------ */

static struct exchange read_of(const struct sim_run *run, const struct sim_disk *disk, uint64_t block_bytes)
{
    const uint64_t frame_max = (uint64_t)run->cluster->options.settings.frame_bytes;
    const uint64_t frame_bytes = block_bytes < frame_max ? block_bytes : frame_max;

    return (struct exchange){.request = DFS_MSG_BLOCK_READ,
                             .reply = DFS_MSG_BLOCK_DATA,
                             .replies = block_bytes > frame_max ? (block_bytes + frame_max - 1) / frame_max : 1,
                             .reply_bytes = SMALL_BYTES + frame_bytes * (uint64_t)run->scenario->cluster.scale,
                             .work_ns = sim_disk_read_ns(disk, frame_bytes),
                             .timeout = timeout_of(run)};
}

/* The probability that the client connects and receives the block. */
static uint64_t transfer_ppb(struct sim_run *run, struct sim_host *client, struct sim_host *server,
                             const struct exchange *read)
{
    const struct exchange hello = {.request = DFS_MSG_HELLO,
                                   .reply = DFS_MSG_WELCOME,
                                   .replies = 1,
                                   .reply_bytes = SMALL_BYTES,
                                   .timeout = (dfs_duration_ns)run->cluster->options.settings.connect_timeout_ns};

    return both(connected_ppb(client, server),
                both(exchange_ppb(run, client, server, &hello), exchange_ppb(run, client, server, read)));
}

/* A client that is down or cut off from the leader says nothing about a data server. `leader` may be NULL. */
static bool is_readable(struct sim_run *run, struct sim_host *server, struct sim_host *leader, uint64_t block_bytes)
{
    const struct sim_disk *disk = sim_host_disk(server);
    const struct exchange read = read_of(run, disk, block_bytes);
    const uint64_t disk_ppb = every_time(sim_disk_read_ppb(disk, SIM_TRANSIENT_HITS_MAX), read.replies);
    bool has_client = false;

    for (uint32_t i = 0; i < run->cluster->options.clients; i++) {
        struct sim_host *client = run->cluster->clients[i].host;

        if (!sim_host_is_up(client) || (leader != NULL && !client_reaches(run, client, leader)))
            continue;
        if (is_likely(both(disk_ppb, transfer_ppb(run, client, server, &read))))
            return true;
        has_client = true;
    }
    return !has_client && is_likely(disk_ppb) && read.work_ns <= read.timeout;
}

/* Servers ---------------------------------------------------------------------------------------------------------- */

/* Whether the leader has lost all running clients and most running data servers. */
static bool is_isolated(struct sim_run *run, struct sim_host *leader)
{
    bool has_client = false;
    uint32_t running = 0;
    uint32_t reaching = 0;

    for (uint32_t i = 0; i < run->cluster->options.clients; i++) {
        struct sim_host *client = run->cluster->clients[i].host;

        if (sim_host_is_up(client) && client_reaches(run, client, leader))
            return false;
        has_client |= sim_host_is_up(client);
    }
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        struct sim_host *server = sim_copies_host(run, i);

        running += sim_host_is_up(server);
        reaching += sim_host_is_up(server) && server_reaches(run, server, leader);
    }
    return has_client && 2 * reaching < running;
}

/* NULL: there is none. An isolated leader says as little about data servers as a crashed one. */
static struct sim_host *leader_of(struct sim_run *run)
{
    struct sim_host *leader = sim_cluster_meta_host(run->cluster);

    return sim_cluster_meta(run->cluster) == NULL || is_isolated(run, leader) ? NULL : leader;
}

void sim_serving_servers(struct sim_run *run, struct sim_host_set *ret_set)
{
    struct sim_host *leader = leader_of(run);
    uint32_t *largest = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof *largest);

    *ret_set = (struct sim_host_set){{0}};
    sim_copies_largest(run, largest);
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        struct sim_host *server = sim_copies_host(run, i);

        if (is_running(run, server) && dfs_data_has_store(sim_host_machine(server)) &&
            (leader == NULL || server_reaches(run, server, leader)) && is_readable(run, server, leader, largest[i]))
            sim_host_set_add(ret_set, 2 + i);
    }
    dfs_free(largest);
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
    struct sim_host_set members = {{0}};

    sim_serving_servers(run, ret_set);
    if (leader_of(run) == NULL || !dfs_meta_is_ready(leader))
        return sim_host_set_count(ret_set);
    members_of(run, leader, &members);
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (!sim_host_set_has(&members, 2 + i))
            sim_host_set_remove(ret_set, 2 + i);
    }
    return sim_host_set_count(ret_set);
}
