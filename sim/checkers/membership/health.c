/*
 * health: the leader's status tells the truth about lasting failures. Once nothing has changed for a minute:
 *
 *   - It names each data server that cannot connect with its peers, or whose disk is full, unreadable or very slow.
 *   - It reports each metadata disk that has been syncing very slowly for some time, and no fast one.
 *   - It calls no server unreachable that its peers can reach, and accuses no disk without a fault.
 *   - Every block survives as many failures as it says.
 *   - No PUT fails for lack of servers or space while it reports no problem.
 *
 * The truth is read from the simulated network and disks.
 */
#include "core/meta/status.h"
#include "net_sim/partition.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"
#include "sim/world/figures.h"
#include "sim/world/exemptions.h"
#include "sim/replicas/shards.h"
#include "core/base/minmax.h"
#include "sim/nemesis/heal.h"

#define NOTICE_NS (60 * DFS_SECONDS)

#define VERY_SLOW_NS DFS_SECONDS
#define FAST_NS (20 * DFS_MILLISECONDS)

/* A metadata server whose syncs take longer is as good as stopped. */
#define HUNG_NS (2 * DFS_SECONDS)
/* A disk that has synced for so long, without a longer pause, has shown its speed. */
#define SYNCING_NS (100 * DFS_SECONDS)
#define SYNC_PAUSE_NS (15 * DFS_SECONDS)

/* A status with this many findings may have left some out. */
#define FINDINGS_MAX 48

struct state {
    dfs_time_ns changed_at; /* a fault, a host or the leader */
    dfs_time_ns due;
    struct sim_host_set rotten; /* data servers on which damage may still be found */
    struct syncing {
        dfs_time_ns from;
        dfs_time_ns to;
    } syncing[SIM_METADATA_MAX]; /* the latest series of syncs of each metadata server */
};

static void note_change(const struct sim_run *run, struct state *state)
{
    state->changed_at = sim_world_now(run->world);
    state->due = state->changed_at + NOTICE_NS;
}

static void on_begun(struct sim_run *run, void *arg)
{
    note_change(run, arg);
}

static void on_host(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    (void)host, (void)change;
    note_change(run, arg);
}

static bool leaves_damage(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_BIT_ROT || kind == SIM_FAULT_SYNC_ERROR || kind == SIM_FAULT_DISK_VANISH ||
           kind == SIM_FAULT_DISK_STALE || kind == SIM_FAULT_DISK_MISDIRECT || kind == SIM_FAULT_START_ON;
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;

    (void)index, (void)begins;
    note_change(run, state);
    if (sim_checker_role(run, host) == DFS_ROLE_DATA && leaves_damage(fault->kind))
        sim_host_set_add(&state->rotten, (uint32_t)((const struct sim_node *)sim_host_user(host) - run->cluster->data));
}

/* The truth -------------------------------------------------------------------------------------------------------- */

/* The server has been a member for the whole minute. */
static bool is_member(const struct sim_run *run, uint32_t data)
{
    const dfs_time_ns since = sim_copies_active_since(run, data);

    return since != DFS_NEVER && sim_world_now(run->world) - since >= NOTICE_NS;
}

static bool cannot_connect(const struct sim_node *from, const struct sim_node *to)
{
    return sim_partition_blocks_connects(from->host, to->host) || sim_partition_blocks(to->host, from->host);
}

static bool is_unreachable(const struct sim_run *run, uint32_t data)
{
    const struct sim_node *nodes = run->cluster->data;
    uint32_t probers = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (i == data || !sim_host_is_up(nodes[i].host))
            continue;
        if (!cannot_connect(&nodes[i], &nodes[data]))
            return false;
        probers += is_member(run, i);
    }
    return probers > 0;
}

static bool is_very_slow(const struct sim_run *run, uint32_t data)
{
    uint32_t fast = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        fast += is_member(run, i) && sim_disk_read_ns(run->cluster->data[i].disk, 0) <= FAST_NS;
    return sim_disk_read_ns(run->cluster->data[data].disk, 0) >= VERY_SLOW_NS && 2 * fast > run->cluster->options.data;
}

/* NULL: nothing that the status must report. */
static const char *failure_of(const struct sim_run *run, uint32_t data)
{
    const struct sim_node *node = &run->cluster->data[data];

    if (is_unreachable(run, data))
        return "its peers cannot reach it";
    if (sim_disk_is_full(node->disk))
        return "its disk is full";
    if (sim_disk_is_unreadable(node->disk))
        return "its disk is unreadable";
    return is_very_slow(run, data) ? "its disk is very slow" : NULL;
}

/* The status ------------------------------------------------------------------------------------------------------- */

static bool names(const struct dfs_m_health_done *health, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < health->checks_count; i++) {
        if (dfs_id_equal(&health->checks[i].node, node))
            return true;
    }
    return false;
}

/* No fault of the scenario can lose connections, except a partition that separates this server from a peer. */
static bool is_surely_reachable(const struct sim_run *run, uint32_t data)
{
    for (size_t i = 0; i < run->scenario->faults_count; i++) {
        const enum sim_fault_kind kind = run->scenario->faults[i].kind;

        if (kind != SIM_FAULT_PARTITION && kind != SIM_FAULT_CRASH && kind != SIM_FAULT_DISK_SLOW &&
            kind != SIM_FAULT_DISK_FULL && kind != SIM_FAULT_DISK_ERROR)
            return false;
    }
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (cannot_connect(&run->cluster->data[i], &run->cluster->data[data]) ||
            cannot_connect(&run->cluster->data[data], &run->cluster->data[i]))
            return false;
    }
    return true;
}

/* It connects to no peer. The status may name either end of each such link. */
static bool is_confined_unnoticed(const struct sim_run *run, const struct dfs_m_health_done *health, uint32_t data)
{
    const struct sim_node *nodes = run->cluster->data;
    uint32_t unnamed = 0;
    uint32_t probers = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (i == data || !sim_host_is_up(nodes[i].host))
            continue;
        if (!cannot_connect(&nodes[data], &nodes[i]))
            return false;
        unnamed += is_member(run, i) && !names(health, &nodes[i].id);
        probers += is_member(run, i);
    }
    return unnamed > 0 && probers > 0 && is_member(run, data);
}

static void check_server(struct sim_run *run, const struct state *state, const struct dfs_m_health_done *health,
                         uint32_t data)
{
    const struct sim_node *node = &run->cluster->data[data];
    const char *failure = failure_of(run, data);
    struct sim_host *leader = sim_cluster_meta_host(run->cluster);

    if (failure == NULL && is_confined_unnoticed(run, health, data))
        failure = "it cannot connect to its peers";
    if (failure != NULL && !names(health, &node->id))
        sim_run_violation(run, "health", leader, "the status does not name d%u after a minute, although %s", data + 1,
                          failure);
    if (sim_findings(health, "SERVER_UNREACHABLE", &node->id) > 0 && is_surely_reachable(run, data))
        sim_run_violation(run, "health", leader, "the status calls d%u unreachable, but all its peers can reach it",
                          data + 1);
    /* An unreadable replica is tried again every minute. */
    if (sim_findings(health, "SERVER_READ_ERRORS", &node->id) > 0 && !sim_host_set_has(&state->rotten, data) &&
        !sim_nemesis_touches(run->nemesis, 2 + data, 2 * NOTICE_NS))
        sim_run_violation(run, "health", leader, "the status reports read errors of d%u, whose disk works", data + 1);
}

struct survey {
    struct sim_run *run;
    struct sim_host_set unusable;
    struct sim_host_set usable; /* by host number */
    uint32_t least;             /* usable replicas of any block */
};

static void survey_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                         const struct sim_block_copies *copies)
{
    struct survey *survey = arg;
    uint32_t usable = copies->maintained;

    (void)version;
    for (uint64_t places = copies->places; places != 0; places &= places - 1)
        usable += !sim_host_set_has(&survey->unusable, block->holders[__builtin_ctzll(places)].data);
    usable = (uint32_t)dfs_max(usable, sim_shards_as_replicas(sim_shards_on(survey->run, block, &survey->usable)));
    if (usable < survey->least && !sim_unless_healed(survey->run, sim_copies_was_taken(survey->run, block)))
        survey->least = usable;
}

static void check_losses(struct sim_run *run, const struct dfs_m_health_done *health)
{
    struct survey survey = {.run = run, .least = UINT32_MAX};
    struct sim_host_set active; /* a member leaves it while it sends a new inventory */

    (void)sim_copies_active(run, &active);
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        const struct sim_node *node = &run->cluster->data[i];

        if (is_unreachable(run, i))
            sim_host_set_add(&survey.unusable, i);
        else if (sim_host_set_has(&active, 2 + i) || sim_copies_is_maintained(run, i))
            sim_host_set_add(&survey.usable, 2 + i);
        if (SIM_EXEMPT(run, HEALTH_MEMBERSHIP,
                       sim_host_is_up(node->host) && (!is_member(run, i) || !sim_host_set_has(&active, 2 + i))))
            return;
    }
    (void)sim_copies_each(run, survey_block, &survey);
    if (survey.least <= health->losses_survivable)
        sim_run_violation(run, "health", sim_cluster_meta_host(run->cluster),
                          "the status says that %u failures are tolerated, but a block has only %u usable replicas",
                          health->losses_survivable, survey.least);
}

static void note_sync(const struct sim_run *run, struct state *state, const struct sim_host *host)
{
    const dfs_time_ns now = sim_world_now(run->world);

    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        struct syncing *syncing = &state->syncing[i];

        if (sim_cluster_meta_node(run->cluster, i)->host != host)
            continue;
        if (syncing->from <= state->changed_at || now - syncing->to > SYNC_PAUSE_NS)
            syncing->from = now;
        syncing->to = now;
    }
}

static void check_metadata_disks(struct sim_run *run, const struct state *state, const struct dfs_m_health_done *health)
{
    const uint32_t reported = sim_findings(health, "METADATA_DISK_SLOW", NULL);
    uint32_t very_slow = 0;
    uint32_t not_fast = 0;

    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);
        const struct sim_range sync = sim_disk_sync_ns(node->disk);
        const struct syncing *syncing = &state->syncing[i];
        const bool has_shown = syncing->from > state->changed_at && syncing->to - syncing->from >= SYNCING_NS &&
                               sim_world_now(run->world) - syncing->to <= SYNC_PAUSE_NS;

        very_slow += has_shown && sync.min >= VERY_SLOW_NS && !node->may_be_revoked;
        /* An idle server with a local journal keeps its figure for a minute. */
        not_fast += sync.max > FAST_NS || sim_disk_read_ns(node->disk, 0) > FAST_NS ||
                    sim_nemesis_touches(run->nemesis, sim_host_index(node->host), 2 * NOTICE_NS);
    }
    if (reported < very_slow || reported > not_fast)
        sim_run_violation(run, "health", sim_cluster_meta_host(run->cluster),
                          "the status reports %u slow metadata disks, but %u are very slow, and %u may be slow",
                          reported, very_slow, not_fast);
}

static bool has_metadata_fault(const struct sim_run *run)
{
    if (!sim_nemesis_touches_metadata(run->nemesis, NOTICE_NS))
        return false;
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        if (sim_disk_sync_ns(sim_cluster_meta_node(run->cluster, i)->disk).max > HUNG_NS)
            return true;
    }
    return !sim_nemesis_only_slows_metadata(run->nemesis, NOTICE_NS);
}

/* NULL: there is no leader. */
static struct dfs_meta_status *status_of(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    if (meta == NULL || run->nemesis == NULL || SIM_EXEMPT(run, HEALTH_METADATA_FAULT, has_metadata_fault(run)))
        return NULL;
    struct dfs_meta_status *status = dfs_meta_status_new(meta, true);

    if (status == NULL ||
        (status->is_leader && !SIM_EXEMPT(run, HEALTH_MANY_FINDINGS, status->health.checks_count >= FINDINGS_MAX)))
        return status;
    dfs_meta_status_free(status);
    return NULL;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct state *state = arg;
    const dfs_time_ns now = sim_world_now(run->world);

    (void)deadline;
    if (event->kind == DFS_EV_DISK && event->disk.verb == DFS_DISK_SYNC)
        note_sync(run, state, host);
    if (state->due == 0 || now < state->due)
        return;
    state->due = now + (now - state->changed_at) / 4; /* long runs have many blocks */
    struct dfs_meta_status *status = status_of(run);

    if (status == NULL)
        return;
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (is_member(run, i))
            check_server(run, state, &status->health, i);
    }
    check_metadata_disks(run, state, &status->health);
    if (status->health.losses_survivable > 0 && status->health.under == 0)
        check_losses(run, &status->health);
    dfs_meta_status_free(status);
}

static void on_answered(struct sim_run *run, void *arg, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    const struct state *state = arg;
    const struct sim_cluster *cluster = run->cluster;

    if (operation->kind != SIM_OP_PUT || result == NULL || result->status == DFS_OK || state->due == 0 ||
        sim_world_now(run->world) - state->changed_at < NOTICE_NS + (operation->answered_at - operation->asked_at))
        return;
    const bool is_cut_off = run->nemesis == NULL ||
                            sim_nemesis_touches(run->nemesis, 2 + cluster->options.data + operation->client, NOTICE_NS);
    const bool is_small = operation->size_bytes <= (uint64_t)cluster->options.settings.block_min_bytes;

    if (result->status != DFS_NOT_ENOUGH_NODES && (result->status != DFS_NO_SPACE || !is_small) &&
        (result->status != DFS_UNREACHABLE || is_cut_off))
        return;
    struct dfs_meta_status *status = status_of(run);

    if (status == NULL)
        return;
    if (status->health.checks_count == sim_findings(&status->health, "NO_FAILOVER", NULL) &&
        status->health.nodes[DFS_NODE_MAINTENANCE].value == 0)
        sim_run_violation(run, "health", sim_cluster_meta_host(cluster),
                          "the status reports no problem, but a PUT has failed with %s",
                          dfs_status_name(result->status));
    dfs_meta_status_free(status);
}

const struct sim_checker sim_checker_health = {.name = "health",
                                               .state_bytes = sizeof(struct state),
                                               .hooks = {.begun = on_begun,
                                                         .steps = 1u << DFS_ROLE_META,
                                                         .after_step = after_step,
                                                         .host_changed = on_host,
                                                         .metadata_changed = on_host,
                                                         .fault = on_fault,
                                                         .answered = on_answered}};
