#include "core/meta/copies/safety.h"

#include "core/base/mem.h"
#include "core/meta/copies/repair.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/following.h"

void meta_safety_init(struct dfs_meta *meta)
{
    meta->safety = dfs_alloc_zero(sizeof *meta->safety);
}

void meta_safety_close(struct dfs_meta *meta)
{
    dfs_free(meta->safety);
    meta->safety = NULL;
}

static dfs_duration_ns intervals(const struct dfs_meta *meta, uint64_t count)
{
    return count * meta->config.heartbeat_interval_ns;
}

/* Safe mode ---------------------------------------------------------------------------------------------- */

static bool vanished_lately(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node->state == DFS_NODE_EVICTED && node->absence.gone_at > 0 &&
           meta->fair - node->absence.gone_at < intervals(meta, META_SAFE_MODE_WINDOW_INTERVALS);
}

void meta_safety_test(struct dfs_meta *meta)
{
    struct meta_nodes *nodes = meta->nodes;
    const uint32_t live = nodes->count - nodes->states[DFS_NODE_EVICTED];
    uint32_t gone = 0;

    for (uint32_t i = 0; i < nodes->count; i++)
        gone += vanished_lately(meta, nodes->by_index[i]);
    if (!meta_safe_mode_is_due(gone, live + gone, meta->config.brake_share_ppb, meta->config.brake_nodes))
        return;
    meta->safety->until = meta->fair + intervals(meta, meta->config.brake_release_intervals);
    meta->safety->awaits_late = false;
    if (meta->safety->safe_mode)
        return;
    meta->safety->safe_mode = true;
    meta->counters.safe_modes++;
    meta_repair_hold(meta->repair, true, meta->fair);
    const struct dfs_trace trace = {.kind = DFS_TRACE_BRAKE_ON, .a = gone, .b = live + gone};

    dfs_trace_put(&meta->env, &trace);
}

void meta_safety_release(struct dfs_meta *meta)
{
    struct meta_nodes *nodes = meta->nodes;
    const struct dfs_trace trace = {.kind = DFS_TRACE_BRAKE_OFF};

    if (!meta->safety->safe_mode)
        return;
    meta->safety->safe_mode = false;
    /* The servers that vanished have been dealt with: only new losses count from here on. */
    for (uint32_t i = 0; i < nodes->count; i++)
        nodes->by_index[i]->absence.gone_at = 0;
    meta_repair_hold(meta->repair, false, meta->fair);
    dfs_trace_put(&meta->env, &trace);
}

bool meta_deletions_are_held(const struct dfs_meta *meta)
{
    return !meta->nodes->warm || meta->safety->safe_mode || meta_following_trouble(meta) != NULL;
}

/* Start-up safe mode ------------------------------------------------------------------------------------- */

void meta_safety_update_away(struct dfs_meta *meta)
{
    struct meta_nodes *nodes = meta->nodes;
    dfs_time_ns until = 0;

    meta->safety->away_next = DFS_NEVER;
    for (uint32_t i = 0; i < nodes->count; i++) {
        if (nodes->by_index[i]->away_until > 0)
            meta->safety->away_next = dfs_time_min(meta->safety->away_next, nodes->by_index[i]->away_until);
        if (!nodes->by_index[i]->member.draining) /* what is drained is not waited for */
            until = dfs_time_max(until, nodes->by_index[i]->away_until);
    }
    meta_repair_away(meta->repair, until);
}

/* Long enough for every known server to join. It may have begun to connect just before metadata listened, which fails after a timeout. After its longest
 * pause it asks to resume, which is refused, and after another pause it asks to join. */
static dfs_duration_ns warm_up_length(const struct dfs_meta *meta)
{
    const dfs_duration_ns wanted = intervals(meta, meta->config.warmup_intervals);
    const dfs_duration_ns least =
        meta->config.connect_timeout_ns + intervals(meta, 2 * DFS_REJOIN_INTERVALS_MAX + META_WARMUP_MARGIN_INTERVALS);

    return wanted > least ? wanted : least;
}

/* Later than warm_until while known servers go on listing their blocks. */
static dfs_time_ns warm_up_ends_at(const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;
    dfs_time_ns until = meta->safety->warm_until;
    uint32_t reporting = 0;

    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct meta_node *node = nodes->by_index[i];

        if (node->expected && node->state == DFS_NODE_JOINING)
            until = dfs_time_max(until, node->counts_until);
        reporting += node->is_early && node->inventory != NULL && node->inventory->pages > 0;
    }
    /* The limit is for a straggler, or servers that keep rejoining. A large cluster takes as long as it needs. */
    if (2 * reporting > nodes->count - nodes->states[DFS_NODE_EVICTED])
        return until;
    return dfs_time_min(until, meta->safety->warm_until + intervals(meta, META_WARMUP_LISTING_INTERVALS));
}

void meta_safety_start(struct dfs_meta *meta)
{
    struct meta_nodes *nodes = meta->nodes;

    DFS_ASSERT(nodes->expected == 0 && !nodes->warm);
    for (uint32_t i = 0; i < nodes->count; i++) {
        struct meta_node *node = nodes->by_index[i];

        nodes->expected += node->expected;
        if (node->away_wall_ms == 0)
            continue;
        const dfs_duration_ns left = dfs_time_max(node->away_wall_ms * DFS_MILLISECONDS, meta->wall) - meta->wall;

        /* The clock may have been set back, and standbys of earlier releases saved a time decades ahead. */
        node->away_until = dfs_time_max(meta->fair + dfs_time_min(left, meta->config.maintenance_ns), 1);
        node->away_wall_ms = 0;
    }
    meta->safety->warm_until = meta->fair + warm_up_length(meta);
    meta_safety_update_away(meta);
}

void meta_safety_met(struct dfs_meta *meta, struct meta_node *node)
{
    struct meta_nodes *nodes = meta->nodes;

    if (node->expected) {
        DFS_ASSERT(nodes->expected > 0);
        node->expected = false;
        nodes->expected--;
    }
    if (node->away_until > 0) {
        node->away_until = 0;
        meta_safety_update_away(meta);
    }
}

static void warm_up_end(struct dfs_meta *meta)
{
    struct meta_nodes *nodes = meta->nodes;
    const bool has_losses = meta->safety->safe_mode;

    DFS_ASSERT(!nodes->warm);
    nodes->warm = true;
    meta_repair_settle(meta->repair);
    for (uint32_t i = 0; i < nodes->count; i++) {
        struct meta_node *node = nodes->by_index[i];

        if (!node->expected)
            continue;
        node->expected = false;
        if (node->state != DFS_NODE_EVICTED)
            continue; /* it is joining just now */
        node->absence.gone_at = dfs_time_max(meta->fair, 1);
        meta_node_gone(meta, node, "this data server has not rejoined the cluster since the metadata server started");
        meta_append_node(meta, node);
    }
    nodes->expected = 0;
    dfs_trace_note(&meta->env, DFS_OK, "startup is complete: no longer waiting for data servers to rejoin");
    meta_safety_test(meta);
    meta->safety->awaits_late = meta->safety->safe_mode && !has_losses;
}

/* Servers that were only started after the metadata server, as in a restore, have not failed. */
static bool have_late_servers_come(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (node->state == DFS_NODE_JOINING || (node->state == DFS_NODE_EVICTED && node->absence.gone_at > 0))
            return false;
    }
    return true;
}

/* Time --------------------------------------------------------------------------------------------------- */

static void expire_maintenance(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        struct meta_node *node = meta->nodes->by_index[i];

        if (node->away_until == 0 || node->away_until > meta->fair)
            continue;
        node->away_until = 0;
        if (node->state == DFS_NODE_EVICTED) {
            meta_node_gone(meta, node, META_WORDS_MAINTENANCE_EXPIRED);
            meta_append_node(meta, node);
        }
    }
    meta_safety_update_away(meta);
}

bool meta_safety_step(struct dfs_meta *meta)
{
    const bool warm_now = !meta->nodes->warm && (meta->nodes->expected == 0 || meta->fair >= warm_up_ends_at(meta));

    if (warm_now)
        warm_up_end(meta);
    if (meta->nodes->warm && meta->fair >= meta->safety->away_next)
        expire_maintenance(meta);
    if (meta->safety->safe_mode &&
        (meta->fair >= meta->safety->until || (meta->safety->awaits_late && have_late_servers_come(meta))))
        meta_safety_release(meta);
    return warm_now;
}

dfs_time_ns meta_safety_deadline(const struct dfs_meta *meta)
{
    const dfs_time_ns next = meta->nodes->warm ? meta->safety->away_next : warm_up_ends_at(meta);

    return meta->safety->safe_mode ? dfs_time_min(next, meta->safety->until) : next;
}
