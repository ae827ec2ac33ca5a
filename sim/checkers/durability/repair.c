/*
 * repair: a failure causes no second one.
 *
 *   - Repair orders only copies that help, and none beyond the budget of its use.
 *   - A block gives up a replica that it wants only if that is spare, and its disk is filling up.
 *   - Repair is not idle while a permitted copy would lower a block's risk.
 *
 * Orders are judged by what the leader knew, and idleness by the simulated disks.
 */
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies_internal.h"
#include "sim/replicas/policy.h"
#include "sim/replicas/shards.h"

#include <stdio.h>
#include <string.h>

/* A server must have been free of faults for this many heartbeat intervals. */
#define CALM_INTERVALS 4
/* Beside repair_grace and safe mode, repair may be idle for its longest back-off, and then for this. */
#define BACKOFF_INTERVALS 32
#define IDLE_NS (20 * DFS_SECONDS)
#define SCAN_AGAIN_NS DFS_SECONDS

/* Beside the reserve, a disk that is filling up has less than this free. */
#define FILLING_PERCENT 20

static const char *const use_names[] = {"useless", "spare", "needed", "vital"};

struct state {
    /* By data server: what repair has stored there since the heartbeat at this time. */
    dfs_time_ns heartbeats[SIM_DATA_MAX];
    uint64_t copied_bytes[SIM_DATA_MAX];

    dfs_time_ns active_at; /* a copy was ordered, or the calm servers changed */
    dfs_time_ns scan_at;
    struct sim_host_set calm;
    struct sim_run *run;
    uint64_t neglected;
    const char *path; /* of the first of these blocks */
    struct sim_prospect prospect;
    bool is_abandoned;
};

/* Scripts give their servers domains that the model does not know. */
static const struct dfs_meta *leader_of(const struct sim_run *run)
{
    return run->nemesis != NULL && run->zero != DFS_NEVER ? sim_cluster_meta(run->cluster) : NULL;
}

/* Orders ----------------------------------------------------------------------------------------------------------- */

struct known {
    struct sim_pieces pieces;
    uint32_t shards; /* of the block or shard that the trace is about */
    bool has_coming; /* the copies under way are among them */
    bool is_exempt;  /* an operator has asked for the copy, or it takes the space of a bad one */
};

static void add_known(const struct dfs_meta *meta, meta_block_no number, uint32_t shards,
                      const struct meta_node *subject, struct known *known)
{
    const struct sim_run *run = known->pieces.run;

    for (meta_copy_no no = meta_blockmap_first(meta->map, number); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);
        const struct meta_node *node = meta_node_at(meta, copy->node);

        known->is_exempt |= shards == known->shards && (node->member.draining || copy->is_disputed);
        known->is_exempt |= shards == known->shards && node == subject && (copy->flags & META_COPY_BAD) != 0;
        if ((copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0 &&
            (meta_room_rights(&meta->nodes->rooms, copy->node) & META_RIGHT_STAYS) != 0)
            sim_pieces_add(&known->pieces, sim_checker_data_index(run, &node->id), shards);
    }
    for (uint16_t i = 0; i < meta->nodes->count && known->has_coming; i++) {
        if (meta_repair_find_to(meta->repair, number, i) != NULL && (i != subject->index || shards != known->shards))
            sim_pieces_add(&known->pieces, sim_checker_data_index(run, &meta_node_at(meta, i)->id), shards);
    }
}

/* The other pieces of the block, as the leader knows them. */
static struct known known_of(const struct sim_run *run, const struct dfs_meta *meta, meta_block_no number,
                             const struct meta_node *subject, bool has_coming)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, number);
    const bool is_shard = meta_block_is_shard(meta->map, number);
    struct known known = {.pieces = sim_pieces_none(run, block->file->copies_wanted, is_shard),
                          .shards = is_shard ? 1u << dfs_shard_number(block->generation) : DFS_SHARDS_ALL,
                          .has_coming = has_coming,
                          .is_exempt = meta_repair_move_of(meta->repair, number) != NULL ||
                                       (stripe != NULL && stripe->goal != META_GOAL_NONE)};

    if (!is_shard)
        add_known(meta, number, DFS_SHARDS_ALL, subject, &known);
    for (uint32_t i = 0; i < DFS_SHARDS && is_shard; i++)
        add_known(meta, stripe->shards[i], 1u << i, subject, &known);
    return known;
}

static uint64_t *copied_to(struct state *state, const struct meta_node *node, uint32_t data)
{
    if (state->heartbeats[data] != node->heard_mono)
        state->copied_bytes[data] = 0;
    state->heartbeats[data] = node->heard_mono;
    return &state->copied_bytes[data];
}

static void judge_copy(struct sim_run *run, struct state *state, const struct dfs_meta *meta, meta_block_no number,
                       const struct meta_node *target, uint32_t data)
{
    const struct known known = known_of(run, meta, number, target, true);
    const struct meta_block *block = meta_blockmap_block(meta->map, number);

    if (known.is_exempt)
        return;
    const enum sim_use use = sim_pieces_use(&known.pieces, data, known.shards);
    const uint64_t free_bytes = target->free_bytes + meta->nodes->rooms.at[target->index].coming_bytes;
    const uint64_t taken = block->length_bytes + (use != SIM_USE_VITAL ? *copied_to(state, target, data) : 0);

    if (free_bytes + target->capacity_bytes / 1000 < taken + sim_use_leaves(run, use, target->capacity_bytes))
        sim_run_violation(run, "repair", sim_cluster_meta_host(run->cluster),
                          "ordered a %s copy of block %u to d%u, which will then be %.0f%% full", use_names[use],
                          block->index, data + 1,
                          100 - 100 * ((double)free_bytes - (double)taken) / (double)target->capacity_bytes);
}

static void judge_trim(struct sim_run *run, const struct dfs_meta *meta, meta_block_no number,
                       const struct meta_node *victim, uint32_t data)
{
    const struct known known = known_of(run, meta, number, victim, false);
    const struct sim_pieces *rest = &known.pieces;
    const bool is_filling = victim->free_bytes <= sim_use_leaves(run, SIM_USE_VITAL, victim->capacity_bytes) +
                                                      victim->capacity_bytes / 100 * (FILLING_PERCENT + 1);
    const enum sim_use use = sim_pieces_use(rest, data, known.shards);
    const char *wrong = NULL;

    if (use == SIM_USE_NONE ||
        meta_blockmap_copy(meta->map, meta_blockmap_find(meta->map, number, victim->index))->stays_closed)
        return;
    if (use != SIM_USE_SPARE)
        wrong = "it is not spare";
    else if (!is_filling)
        wrong = "its disk has enough space";
    else if (!rest->are_shards && 2 * rest->count <= rest->wanted)
        wrong = "that leaves no majority";
    if (wrong != NULL)
        sim_run_violation(run, "repair", sim_cluster_meta_host(run->cluster),
                          "trims a piece of block %u on d%u that lowers its risk, although %s",
                          meta_blockmap_block(meta->map, number)->index, data + 1, wrong);
    struct dfs_block_id id;

    meta_block_id(meta, number, &id);
    struct sim_block *block = sim_block_find(run->copies, &id);

    if (block != NULL)
        block->has_yielded = true;
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct state *state = arg;
    const struct dfs_meta *meta = leader_of(run);
    const uint32_t data = sim_checker_data_index(run, &trace->node);

    if (meta == NULL || host != sim_cluster_meta_host(run->cluster) || data == UINT32_MAX)
        return;
    const struct meta_node *node = meta_node_by_id(meta, &trace->node);
    const meta_block_no number = meta_block_find(meta, &trace->block);

    state->active_at = sim_world_now(run->world);
    if (trace->kind == DFS_TRACE_REPAIR_DONE)
        *copied_to(state, node, data) += trace->a;
    else if (trace->kind == DFS_TRACE_REPAIR_STARTED)
        judge_copy(run, state, meta, number, node, data);
    else
        judge_trim(run, meta, number, node, data);
}

/* Idleness --------------------------------------------------------------------------------------------------------- */

static dfs_duration_ns interval_of(const struct sim_run *run)
{
    return dfs_meta_config_of(sim_cluster_meta(run->cluster))->heartbeat_interval_ns;
}

/* false: a server is neither sound nor evicted, so it is not clear which pieces count. */
static bool find_calm(struct sim_run *run, const struct dfs_meta *meta, struct sim_host_set *ret_calm)
{
    const dfs_duration_ns calm_ns = CALM_INTERVALS * interval_of(run);
    struct dfs_meta_node_view view;

    *ret_calm = (struct sim_host_set){};
    for (size_t i = 0; dfs_meta_node_at(meta, i, &view); i++) {
        const uint32_t data = sim_checker_data_index(run, &view.node);

        if (view.state == DFS_NODE_EVICTED && meta_node_by_id(meta, &view.node)->away_until == 0)
            continue;
        if (data == UINT32_MAX || view.state != DFS_NODE_ACTIVE || view.is_unfit ||
            sim_nemesis_touches(run->nemesis, 2 + data, calm_ns))
            return false;
        sim_host_set_add(ret_calm, 2 + data);
    }
    return !sim_nemesis_touches_metadata(run->nemesis, calm_ns);
}

static void scan_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                       const struct sim_block_copies *copies)
{
    struct state *state = arg;
    const bool has_both_forms = copies->good > 0 && copies->shards > 0;

    /* The leader learns of damage only when somebody reads the copy. */
    if (has_both_forms || sim_copies_has_forged(state->run) || sim_copies_was_taken(state->run, block))
        return;
    const struct sim_prospect prospect = sim_block_prospect(state->run, block, &state->calm, &state->calm);

    if (prospect.permitted != SIM_USE_NONE && state->neglected++ == 0) {
        state->path = version->path;
        state->prospect = prospect;
    }
}

static void scan(struct sim_run *run, const struct dfs_meta *meta, struct state *state)
{
    const struct dfs_meta_config *config = dfs_meta_config_of(meta);
    const dfs_time_ns now = sim_world_now(run->world);
    const struct sim_host_set before = state->calm;
    const dfs_duration_ns patience =
        IDLE_NS + config->repair_grace_ns +
        (BACKOFF_INTERVALS + (dfs_duration_ns)run->cluster->options.settings.brake_release_intervals) *
            interval_of(run);

    state->run = run;
    state->neglected = 0;
    if (find_calm(run, meta, &state->calm))
        (void)sim_copies_each(run, scan_block, state);
    if (memcmp(&before, &state->calm, sizeof before) != 0)
        state->active_at = now;
    state->is_abandoned = state->neglected > 0 && now - state->active_at >= patience;
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct state *state = arg;
    const struct dfs_meta *meta = leader_of(run);
    const dfs_time_ns now = sim_world_now(run->world);
    const dfs_time_ns end =
        sim_run_world_time(run, (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns));

    if (meta == NULL || sim_unless_healed(run, now + SCAN_AGAIN_NS >= end))
        return true;
    if (now >= state->scan_at) {
        scan(run, meta, state);
        if (state->neglected == 0 || state->is_abandoned)
            return true;
        state->scan_at = now + SCAN_AGAIN_NS;
    }
    (void)snprintf(why, room, "a copy would lower the risk of %llu blocks", (unsigned long long)state->neglected);
    return false;
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    const struct state *state = arg;

    if (settled && state->is_abandoned)
        sim_run_violation(run, "repair", sim_cluster_meta_host(run->cluster),
                          "repair is idle, although copies would lower the risk of %llu blocks; for example, d%u has "
                          "room for a %s copy of a block of \"%s\"",
                          (unsigned long long)state->neglected, state->prospect.target + 1,
                          use_names[state->prospect.permitted], state->path);
}

const struct sim_checker sim_checker_repair = {
    .name = "repair",
    .state_bytes = sizeof(struct state),
    .hooks = {.traces = 1u << DFS_TRACE_REPAIR_STARTED | 1u << DFS_TRACE_REPAIR_DONE | 1u << DFS_TRACE_TRIMMED,
              .trace = on_trace,
              .at_rest = at_rest,
              .end = end}};
