/* The operator who recovers a lost shared journal as the manual says: on one available metadata server after another,
 * until one of them has the newest state. If all refuse and the other servers are lost, it adds --force. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/meta/server/server.h"

#define LOOK_EVERY_NS (200 * DFS_MILLISECONDS)

static void look(void *arg, struct sim_world *world);

static void look_soon(struct sim_nemesis *nemesis)
{
    sim_world_call(nemesis->run->world, sim_world_now(nemesis->run->world) + LOOK_EVERY_NS, look, nemesis);
}

static void start(struct sim_node *node, enum dfs_meta_move move, bool force)
{
    node->config.meta.force = force;
    node->config.meta.journal_move = move;
    sim_host_restart(node->host);
}

/* The fault that keeps the server down; only its end, or a `restart`, may start the server. NULL: none. */
static const struct sim_fault *kept_down_by(struct sim_nemesis *nemesis, const struct sim_node *node)
{
    const uint32_t number = sim_run_host_number(nemesis->run, node->host);

    if (sim_host_is_up(node->host))
        return NULL;
    dfs_list_each(at, &nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);

        if (!injection->undone && sim_fault_kinds_have(SIM_FAULTS_DOWN, injection->fault->kind) &&
            sim_host_set_has(&injection->touched, number))
            return injection->fault;
    }
    return NULL;
}

/* Counts the metadata servers that are permanently down, or those that will return. */
static uint32_t count_down(struct sim_nemesis *nemesis, bool for_good)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < sim_cluster_metas(nemesis->run->cluster); i++) {
        const struct sim_fault *fault = kept_down_by(nemesis, sim_cluster_meta_node(nemesis->run->cluster, i));

        count += fault != NULL && (fault->for_ns == 0) == for_good;
    }
    return count;
}

/* The first available server that has not refused. NULL: none. */
static struct sim_node *choose(struct sim_nemesis *nemesis)
{
    for (uint32_t i = 0; i < sim_cluster_metas(nemesis->run->cluster); i++) {
        struct sim_node *node = sim_cluster_meta_node(nemesis->run->cluster, i);

        if ((nemesis->recovery.refused >> i & 1) == 0 && kept_down_by(nemesis, node) == NULL)
            return node;
    }
    return NULL;
}

static void note_refusal(struct sim_nemesis *nemesis, const struct sim_node *node, enum dfs_status status)
{
    const uint32_t count = sim_cluster_metas(nemesis->run->cluster);

    for (uint32_t i = 0; i < count; i++) {
        if (sim_cluster_meta_node(nemesis->run->cluster, i) != node)
            continue;
        nemesis->recovery.refused |= 1u << i;
        nemesis->recovery.outdated |= (uint32_t)(status == DFS_OLDER_JOURNAL) << i;
    }
    nemesis->recovery.node = NULL;
}

/* Takes the next step on this server. Returns whether the recovery has ended. */
static bool work_on(struct sim_nemesis *nemesis, struct sim_node *node)
{
    const struct dfs_meta *machine = sim_host_machine(node->host);
    const bool recovers = node->config.meta.journal_move == DFS_META_RECOVER;

    if (kept_down_by(nemesis, node) != NULL) {
        node->config.meta.force = false;
        node->config.meta.journal_move = DFS_META_MOVE_NONE;
        nemesis->recovery.node = NULL;
        return false;
    }
    if (machine == NULL) {
        start(node, recovers ? DFS_META_MOVE_NONE : DFS_META_RECOVER, !recovers && nemesis->recovery.forces);
        return recovers;
    }
    if (recovers && dfs_meta_failure(machine, NULL) != DFS_OK) {
        note_refusal(nemesis, node, dfs_meta_failure(machine, NULL));
        sim_host_stop(node->host);
        start(node, DFS_META_MOVE_NONE, false);
        return false;
    }
    if (!node->stopping && (!recovers || dfs_meta_is_ready(machine)))
        (void)sim_cluster_stop(node->cluster, node->host, DFS_META_STOP);
    return false;
}

/* A server with a damaged checkpoint reports nothing to the others, but its own attempt shows that it is behind. */
static bool is_silent_and_outdated(const struct sim_nemesis *nemesis)
{
    for (uint32_t i = 0; i < sim_cluster_metas(nemesis->run->cluster); i++) {
        const struct dfs_meta *meta = sim_host_machine(sim_cluster_meta_node(nemesis->run->cluster, i)->host);

        if ((nemesis->recovery.outdated >> i & 1) != 0 && meta != NULL && meta->phase == META_BOOTING)
            return true;
    }
    return false;
}

/* No available server is left to try. Waits, or begins another round. Returns whether the operator gives up. */
static bool end_round(struct sim_nemesis *nemesis)
{
    struct sim_recovery *recovery = &nemesis->recovery;
    const uint32_t lost = count_down(nemesis, true);

    if (count_down(nemesis, false) > 0 || lost == sim_cluster_metas(nemesis->run->cluster))
        return false;
    if (!recovery->has_missed && ((lost == 0 && !is_silent_and_outdated(nemesis)) || recovery->forces))
        return true;
    /* --force on an outdated server would discard changes that another one has. */
    *recovery = (struct sim_recovery){.pending = recovery->pending,
                                      .refused = recovery->has_missed ? 0 : recovery->outdated,
                                      .forces = !recovery->has_missed};
    return false;
}

static void look(void *arg, struct sim_world *world)
{
    struct sim_nemesis *nemesis = arg;
    struct sim_recovery *recovery = &nemesis->recovery;

    (void)world;
    recovery->has_missed |= count_down(nemesis, false) > 0;
    if (recovery->node == NULL)
        recovery->node = choose(nemesis);
    if (recovery->node != NULL ? work_on(nemesis, recovery->node) : end_round(nemesis))
        *recovery = (struct sim_recovery){.pending = recovery->pending - 1};
    if (recovery->pending > 0)
        look_soon(nemesis);
}

void sim_nemesis_recover(struct sim_nemesis *nemesis)
{
    if (nemesis->recovery.pending++ == 0)
        look_soon(nemesis);
}
