#include "core/meta/members/fitness.h"

#include "core/meta/copies/repair.h"
#include "core/meta/copies/scan.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/lead.h"
#include "core/meta/failover/servers.h"

#include <stdio.h>

/* A slow server needs META_SLOW_NS, and so many times as long as the standard. */
#define SLOW_TIMES 8

/* A cluster is busy if half of its servers have so many block operations in progress. */
#define BUSY_LOAD 4
#define EXCUSED_NS (30 * DFS_SECONDS)

/* A disk that needs so long fails every write, whatever the others do. */
#define HUNG_MS 8192

/* What the fastest servers that take blocks need: enough for all replicas, or half of all if that is fewer. Rounded up
 * to a power of two. A measure of 0 is unknown. DFS_NEVER: no server has one. */
static dfs_duration_ns standard(const struct dfs_meta *meta, dfs_duration_ns (*measure)(const struct meta_node *node))
{
    uint32_t counts[64] = {0}; /* by the highest bit of the time */
    uint32_t known = 0;
    uint32_t bit = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (!meta_node_takes_blocks(meta, (uint16_t)i) || measure(node) == 0)
            continue;
        counts[63 - __builtin_clzll(measure(node))]++;
        known++;
    }
    if (known == 0)
        return DFS_NEVER;
    for (uint32_t below = counts[0]; 2 * below < known && below < meta->config.replication; below += counts[bit])
        bit++;
    return UINT64_C(2) << bit;
}

static dfs_duration_ns answer_of(const struct meta_node *node)
{
    return node->control.took_ns;
}

/* A fast disk reports no figure. */
static dfs_duration_ns sync_of(const struct meta_node *node)
{
    return node->evidence.disk.sync_ms * DFS_MILLISECONDS + 1;
}

static dfs_duration_ns lateness_of(const struct meta_node *node)
{
    return meta_lateness_is_slow(&node->lateness) ? META_LATE_NS : 1;
}

dfs_duration_ns meta_node_answer(const struct dfs_meta *meta, const struct meta_node *node)
{
    const struct meta_control *control = &node->control;
    /* While etcd accepts nothing, the request has not even been sent. */
    const bool is_held = meta_lead_is_cut_off(meta->lead) || meta_servers_block_changes(meta);
    const dfs_duration_ns waited = control->asked_since == 0 || is_held ? 0 : meta->fair - control->asked_since;

    return waited > control->took_ns ? waited : control->took_ns;
}

static bool is_busy(const struct dfs_meta *meta)
{
    uint32_t present = 0;
    uint32_t busy = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        present += node->member.present;
        busy += node->member.present && node->evidence.load >= BUSY_LOAD;
    }
    return 2 * busy >= present;
}

static bool stands_out(const struct dfs_meta *meta, dfs_duration_ns own_ns, dfs_duration_ns least_ns,
                       dfs_duration_ns (*measure)(const struct meta_node *node))
{
    return own_ns >= least_ns && own_ns / SLOW_TIMES >= standard(meta, measure);
}

static enum meta_slowness lag_of(const struct dfs_meta *meta, const struct meta_node *node)
{
    const bool was_slow = meta_room_fitness(&meta->nodes->rooms, node->index) == META_SLOW;

    if (!node->member.present)
        return META_SLOW_NOT;
    if (stands_out(meta, sync_of(node), was_slow ? DFS_STILL_SLOW_NS : META_SLOW_NS, sync_of))
        return META_SLOW_DISK;
    if (stands_out(meta, lateness_of(node), META_SLOW_NS, lateness_of))
        return META_SLOW_WRITES;
    if (node->control.peer != NULL && stands_out(meta, meta_node_answer(meta, node), META_SLOW_NS, answer_of))
        return META_SLOW_ANSWERS;
    return META_SLOW_NOT;
}

enum meta_slowness meta_node_slowness(const struct dfs_meta *meta, const struct meta_node *node)
{
    const bool is_judged = meta_room_fitness(&meta->nodes->rooms, node->index) != META_FIT;
    const enum meta_slowness lag = lag_of(meta, node);

    if (lag == META_SLOW_NOT || meta_node_is_overloaded(meta, node) ||
        (is_judged ? meta->fair < node->evidence.excused_until : is_busy(meta)))
        return META_SLOW_NOT;
    return lag;
}

bool meta_node_is_unreachable(const struct meta_node *node)
{
    return node->member.present && node->evidence.is_blamed;
}

bool meta_node_fails_reads(const struct meta_node *node)
{
    return node->member.present && node->evidence.disk.has_read_errors != 0;
}

bool meta_node_hangs(const struct meta_node *node)
{
    return node->member.present && node->evidence.disk.sync_ms >= HUNG_MS && node->evidence.disk.has_many_readers == 0;
}

bool meta_node_is_overloaded(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node->evidence.disk.has_many_readers != 0 && lag_of(meta, node) != META_SLOW_NOT;
}

bool meta_node_is_healthy(const struct dfs_meta *meta, const struct meta_node *node)
{
    return !meta_node_is_unreachable(node) && !meta_node_fails_reads(node) && !meta_node_hangs(node) &&
           meta_node_slowness(meta, node) == META_SLOW_NOT;
}

void meta_node_judge(struct dfs_meta *meta, struct meta_node *node)
{
    enum meta_verdict fitness = lag_of(meta, node) != META_SLOW_NOT ? META_SLOW : META_FIT;

    if (fitness == META_SLOW && meta_room_fitness(&meta->nodes->rooms, node->index) == META_FIT)
        node->evidence.excused_until = is_busy(meta) ? meta->fair + EXCUSED_NS : 0;
    if (meta_node_is_unreachable(node) || meta_node_fails_reads(node) || meta_node_hangs(node))
        fitness = META_UNFIT;
    if ((fitness == META_UNFIT) != (meta_room_fitness(&meta->nodes->rooms, node->index) == META_UNFIT))
        meta_recount_begin(meta, node);
    meta_repair_fitness(meta->repair, node->index, fitness, meta->fair);
}

/* As with evictions, so many failures at once suggest a common cause, which copying would not fix. */
static bool are_many_unfit(const struct dfs_meta *meta)
{
    return meta_safe_mode_is_due(meta_nodes_unfit(meta), meta->nodes->count - meta->nodes->states[DFS_NODE_EVICTED],
                                 meta->config.brake_share_ppb, meta->config.brake_nodes);
}

bool meta_node_update_write_off(struct dfs_meta *meta, struct meta_node *node)
{
    const dfs_duration_ns patience_ns = dfs_time_max(meta->config.maintenance_ns, meta->config.repair_grace_ns);
    const bool was_written_off = node->is_written_off;
    char words[DFS_WORDS_BYTES_MAX];
    char label[META_LABEL_BYTES];

    if (!meta_node_is_unreachable(node) && !meta_node_hangs(node)) {
        node->unusable_since = 0;
        node->is_written_off = false;
        return was_written_off;
    }
    if (node->unusable_since == 0)
        node->unusable_since = dfs_time_max(meta->fair, 1);
    if (was_written_off || meta->fair < node->unusable_since + patience_ns || are_many_unfit(meta))
        return false;
    node->is_written_off = true;
    (void)snprintf(words, sizeof words,
                   "%s is still unusable; its blocks are being re-replicated, and none is deleted there",
                   meta_node_label(meta, node, label));
    dfs_trace_note(&meta->env, DFS_UNREACHABLE, words);
    return true;
}
