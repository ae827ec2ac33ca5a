#include "sim/world/others.h"

#include "core/base/mem.h"

#include <string.h>

/* Addresses of machines outside of the scenario. */
#define STRANGER 0x20000u
#define OPERATOR 0x20001u
#define NOWHERE 0x20002u

struct dfs_addr sim_others_nowhere(void)
{
    return sim_cluster_addr(NOWHERE);
}

static void *stranger_create(void *arg, const struct dfs_env *env)
{
    (void)env;
    return arg;
}

static dfs_time_ns stranger_step(void *machine, const struct dfs_event *event)
{
    (void)machine, (void)event;
    return DFS_NEVER;
}

static void stranger_destroy(void *machine)
{
    (void)machine;
}

const struct dfs_addr *sim_others_stranger(struct sim_cluster *cluster)
{
    static const struct sim_machine_ops ops = {stranger_create, stranger_step, stranger_destroy};
    struct sim_node *node = &cluster->stranger;
    struct sim_host_options options = sim_host_options_default();
    const struct dfs_addr addr = sim_cluster_addr(STRANGER);

    if (node->host == NULL) {
        options.listens = true; /* with a certificate that the cluster's CA has not signed */
        *node = (struct sim_node){.cluster = cluster, .role = DFS_ROLE_NONE};
        node->host = sim_host_add(cluster->world, "stranger", &addr, &options);
        sim_host_user_set(node->host, node);
        sim_host_start(node->host, &ops, node);
    }
    return sim_host_addr(node->host);
}

/* How long the operator waits before repeating the command. */
#define RETRY_NS (1 * DFS_SECONDS)

/* Numbers of the operator's commands: a login, then one for each data server whose state is not the wanted one. */
#define COMMAND_LOGIN 1
#define COMMAND_DRAIN 2 /* plus the index of the data server */
#define COMMAND_REBALANCE ((COMMAND_DRAIN + SIM_DATA_MAX) << 1)

struct sim_admin {
    struct sim_node node;
    uint64_t wanted[(SIM_DATA_MAX + 63) / 64];
    uint64_t done[(SIM_DATA_MAX + 63) / 64];
    bool rebalance; /* is still to be ordered */
    bool busy;
};

static void admin_login(void *arg, struct sim_world *world)
{
    static const struct dfs_client_login login = {.user = "admin", .password = "password-admin"};
    struct sim_admin *admin = arg;

    (void)world;
    (void)sim_host_command(admin->node.host, COMMAND_LOGIN, DFS_CLIENT_LOGIN, &login, sizeof login);
}

/* Sends the command for the next data server whose state is not the wanted one. */
static void admin_next(void *arg, struct sim_world *world)
{
    struct sim_admin *admin = arg;
    const struct sim_cluster *cluster = admin->node.cluster;

    (void)world;
    admin->busy = false;
    for (uint32_t i = 0; i < cluster->options.data; i++) {
        const uint64_t bit = UINT64_C(1) << i % 64;

        if (((admin->wanted[i / 64] ^ admin->done[i / 64]) & bit) == 0)
            continue;
        const struct dfs_m_drain drain = {.node = cluster->data[i].id, .on = (admin->wanted[i / 64] & bit) != 0};

        admin->busy = true;
        (void)sim_host_command(admin->node.host, (COMMAND_DRAIN + i) << 1 | drain.on, DFS_CLIENT_DRAIN, &drain,
                               sizeof drain);
        return;
    }
    if (admin->rebalance) {
        static const struct dfs_m_rebalance begin = {.action = DFS_REBALANCE_BEGIN};

        admin->busy = true;
        (void)sim_host_command(admin->node.host, COMMAND_REBALANCE, DFS_CLIENT_REBALANCE, &begin, sizeof begin);
    }
}

static void admin_answer(void *arg, uint64_t command, const void *result)
{
    const struct dfs_client_result *answer = result;
    struct sim_admin *admin = arg;
    struct sim_world *world = admin->node.cluster->world;

    if (answer->status != DFS_OK) {
        sim_world_call(world, sim_world_now(world) + RETRY_NS, admin_login, admin);
        return;
    }
    if (command == COMMAND_REBALANCE) {
        admin->rebalance = false;
    } else if (command != COMMAND_LOGIN) {
        const uint32_t data = (uint32_t)(command >> 1) - COMMAND_DRAIN;
        const uint64_t bit = UINT64_C(1) << data % 64;

        admin->done[data / 64] = (command & 1) != 0 ? admin->done[data / 64] | bit : admin->done[data / 64] & ~bit;
    }
    sim_world_call(world, sim_world_now(world), admin_next, admin);
}

static struct sim_admin *admin_new(struct sim_cluster *cluster)
{
    static const struct sim_local_ops local = {.answer = admin_answer};
    struct sim_admin *admin = dfs_alloc_zero(sizeof *admin);
    struct sim_host_options options = sim_host_options_default();
    const struct dfs_addr addr = sim_cluster_addr(OPERATOR);

    /* Without a role, this machine does not count as a client of the scenario. */
    admin->node = (struct sim_node){.cluster = cluster, .role = DFS_ROLE_NONE};
    admin->node.config.client = sim_cluster_operator_config(cluster);
    options.peer.kind = DFS_PEER_CLIENT;
    memset(options.peer.fingerprint, 0xAD, sizeof options.peer.fingerprint); /* differs from those of all clients */
    options.local = &local;
    options.local_arg = admin;
    admin->node.host = sim_host_add(cluster->world, "operator", &addr, &options);
    sim_host_user_set(admin->node.host, &admin->node);
    sim_host_start(admin->node.host, sim_cluster_machine_ops(DFS_ROLE_CLIENT), &admin->node);
    return admin;
}

static struct sim_admin *admin_of(struct sim_cluster *cluster)
{
    if (cluster->admin == NULL)
        cluster->admin = admin_new(cluster);
    return cluster->admin;
}

/* Has the operator see to what is wanted now. */
static void admin_wake(struct sim_admin *admin, bool is_new)
{
    struct sim_world *world = admin->node.cluster->world;

    if (admin->busy)
        return;
    admin->busy = true;
    sim_world_call(world, sim_world_now(world), is_new ? admin_login : admin_next, admin);
}

void sim_others_drain(struct sim_cluster *cluster, uint32_t data, bool on)
{
    const uint64_t bit = UINT64_C(1) << data % 64;
    const bool is_new = cluster->admin == NULL;
    struct sim_admin *admin = admin_of(cluster);

    admin->wanted[data / 64] = on ? admin->wanted[data / 64] | bit : admin->wanted[data / 64] & ~bit;
    admin_wake(admin, is_new);
}

void sim_others_rebalance(struct sim_cluster *cluster)
{
    const bool is_new = cluster->admin == NULL;
    struct sim_admin *admin = admin_of(cluster);

    admin->rebalance = true;
    admin_wake(admin, is_new);
}

void sim_others_free(struct sim_cluster *cluster)
{
    dfs_free(cluster->admin);
}
