/* The operator who recovers a lost shared journal as the manual says: on one metadata server after another, until one
 * of them has the newest state. */
#include "sim/nemesis/nemesis_internal.h"

#define LOOK_EVERY_NS (200 * DFS_MILLISECONDS)

static void look(void *arg, struct sim_world *world);

static void look_soon(struct sim_node *node)
{
    sim_world_call(node->cluster->world, sim_world_now(node->cluster->world) + LOOK_EVERY_NS, look, node);
}

static void start(struct sim_node *node, enum dfs_meta_move move)
{
    node->config.meta.journal_move = move;
    sim_host_restart(node->host);
}

static void try_next(struct sim_node *node)
{
    for (uint32_t i = 1; i < sim_cluster_metas(node->cluster); i++) {
        if (sim_cluster_meta_node(node->cluster, i - 1) == node)
            look_soon(sim_cluster_meta_node(node->cluster, i));
    }
}

static void look(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;
    const struct dfs_meta *machine = sim_host_machine(node->host);
    const bool recovers = node->config.meta.journal_move == DFS_META_RECOVER;

    (void)world;
    if (machine == NULL) {
        start(node, recovers ? DFS_META_MOVE_NONE : DFS_META_RECOVER);
        if (recovers)
            return;
    } else if (recovers && dfs_meta_failure(machine, NULL) != DFS_OK) {
        sim_host_stop(node->host);
        start(node, DFS_META_MOVE_NONE);
        try_next(node);
        return;
    } else if (!node->stopping && (!recovers || dfs_meta_is_ready(machine))) {
        (void)sim_cluster_stop(node->cluster, node->host, DFS_META_STOP);
    }
    look_soon(node);
}

void sim_nemesis_recover(struct sim_nemesis *nemesis)
{
    look_soon(sim_cluster_meta_node(nemesis->run->cluster, 0));
}
