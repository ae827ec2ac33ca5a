/*
 * zones: at rest, no block is left in fewer zones than it could be in, and deleting a surplus replica never loses a
 * zone needlessly. Until something disturbs the cluster, each new block also starts in as many zones as possible. The
 * same holds for hosts, where data servers share them.
 *
 * A domain counts only if it has an eligible server: ACTIVE, without a fault, and with half of its disk free.
 */
#include "sim/checkers/checkers.h"
#include "sim/nemesis/heal.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/forged.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/shards.h"

#include <stdio.h>
#include <string.h>

/* A server must have been free of faults for this many intervals. */
#define CALM_INTERVALS 4

/* Misplaced blocks count as abandoned when no copy was ordered for this time. To that come the intervals for which safe
 * mode lasts, and those of a back-off. */
#define ABANDONED_NS (30 * DFS_SECONDS)
#define ABANDONED_INTERVALS 20

/* Pause between two scans of the disks while the run waits for blocks to be moved. */
#define SCAN_AGAIN_NS (1 * DFS_SECONDS)

/* A simulated host lies within one zone, so the best placement is the best on both levels. */
enum level { ZONES, HOSTS, LEVELS };
static const char *const level_names[LEVELS] = {"zone", "host"};

/* Distinct zones or hosts. No block needs more than fit here, so the others are left out. */
struct domains {
    uint32_t count;
    uint32_t ids[DFS_REPLICAS_MAX];
};

struct eligible {
    struct sim_host_set servers; /* by index of the data server */
    struct domains domains[LEVELS];
};

/* What a scan at rest has found. */
struct misplaced {
    struct eligible eligible;
    uint64_t count;
    const char *path; /* of the first one, and the level on which it is misplaced */
    enum level level;
    struct sim_run *run;
};

struct state {
    dfs_time_ns moved_at; /* when a copy was last ordered, or the eligible servers changed */
    dfs_time_ns scan_at;  /* the run waits for misplaced blocks, and looks again then */
    struct misplaced misplaced;
    bool is_abandoned;
};

static bool has_level(const struct sim_run *run, enum level level)
{
    return level == ZONES ? run->cluster->options.zones > 1 : run->scenario->cluster.servers_per_host > 1;
}

static bool is_judged(const struct sim_run *run)
{
    return run->zero != DFS_NEVER && (has_level(run, ZONES) || has_level(run, HOSTS)) &&
           sim_cluster_meta(run->cluster) != NULL;
}

static uint32_t domain_of(const struct sim_run *run, enum level level, uint32_t data)
{
    return level == ZONES ? sim_server_zone(run, data) : sim_server_host(run, data);
}

static bool has_domain(const struct domains *domains, uint32_t id)
{
    for (uint32_t i = 0; i < domains->count; i++) {
        if (domains->ids[i] == id)
            return true;
    }
    return false;
}

static void add_domain(struct domains *domains, uint32_t id)
{
    if (domains->count < DFS_REPLICAS_MAX && !has_domain(domains, id))
        domains->ids[domains->count++] = id;
}

static bool is_eligible(const struct sim_run *run, uint32_t data)
{
    const dfs_duration_ns calm = CALM_INTERVALS * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
    const dfs_time_ns since = sim_copies_active_since(run, data);
    const struct sim_disk_usage usage = sim_disk_usage(run->cluster->data[data].disk);

    return since != DFS_NEVER && sim_world_now(run->world) - since >= calm &&
           usage.used_bytes <= usage.capacity_bytes / 2 && !sim_nemesis_touches(run->nemesis, 2 + data, calm) &&
           !sim_nemesis_touches_metadata(run->nemesis, calm);
}

static struct eligible find_eligible(const struct sim_run *run)
{
    struct eligible found = {.servers = {{0}}};
    struct dfs_meta_node_view view;

    for (size_t i = 0; dfs_meta_node_at(sim_cluster_meta(run->cluster), i, &view); i++) {
        const uint32_t data = sim_checker_data_index(run, &view.node);

        if (data == UINT32_MAX || view.state != DFS_NODE_ACTIVE || view.is_unfit || !is_eligible(run, data))
            continue;
        sim_host_set_add(&found.servers, data);
        for (enum level level = 0; level < LEVELS; level++)
            add_domain(&found.domains[level], domain_of(run, level, data));
    }
    return found;
}

static void check_grant(struct sim_run *run, enum level level, const struct dfs_w_grant *grant)
{
    struct domains used = {0};

    for (uint32_t i = 0; i < grant->replicas_count; i++)
        add_domain(&used, domain_of(run, level, sim_checker_data_index(run, &grant->replicas[i].node)));
    if (used.count < grant->replicas_count && (level == HOSTS || used.count < run->cluster->options.zones) &&
        used.count < find_eligible(run).domains[level].count)
        sim_run_violation(
            run, "zones", sim_cluster_meta_host(run->cluster),
            "block %u was placed in only %u %ss for %u replicas, although another %s has an eligible server",
            grant->block.index, used.count, level_names[level], grant->replicas_count, level_names[level]);
}

static void on_plan(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_plan *plan = seen->body;
    const uint64_t *events = run->events_seen;

    (void)arg, (void)when;
    if (plan == NULL || !is_judged(run) || run->over || run->fault_last != DFS_NEVER ||
        events[SIM_EVENT_SUSPECTED] + events[SIM_EVENT_FENCED] + events[SIM_EVENT_JOINED] > 0)
        return;
    for (enum level level = 0; level < LEVELS; level++) {
        for (uint32_t i = 0; i < plan->grants_count && has_level(run, level); i++)
            check_grant(run, level, &plan->grants[i]);
    }
}

/* The replicas that stay are among those on the other disks. If all of those are in fewer domains than a block has
 * replicas, two that stay share one, and one of these should have gone. A rejected replica goes first. */
static void check_trim(struct sim_run *run, enum level level, const struct sim_block *block, uint32_t victim)
{
    const uint32_t wanted = sim_copies_wanted(run, &block->id);
    struct domains left = {0};
    uint32_t others = 0;

    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t holder = block->holders[i].data;

        if (holder != victim && sim_copies_has(run, holder, block)) {
            add_domain(&left, domain_of(run, level, holder));
            others++;
        }
    }
    if (others < wanted || left.count >= wanted || has_domain(&left, domain_of(run, level, victim)) ||
        sim_forged_state(run, block, victim) == SIM_FORGED_KNOWN || sim_forged_is_rejected(run, block, victim))
        return;
    sim_run_violation(run, "zones", sim_cluster_meta_host(run->cluster),
                      "the wrong surplus replica of block %u is being deleted: it is the only replica in the %s of "
                      "d%u, while two other replicas share a %s",
                      block->id.index, level_names[level], victim + 1, level_names[level]);
}

static bool has_forged_replica(struct sim_run *run, const struct sim_block *block)
{
    for (uint32_t i = 0; block->is_forged && i < block->holders_count; i++) {
        if (sim_forged_state(run, block, block->holders[i].data) != SIM_FORGED_NOT)
            return true;
    }
    return false;
}

/* Only blocks with exactly the wanted replicas are moved. */
static void scan_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                       const struct sim_block_copies *copies)
{
    struct misplaced *found = arg;
    const uint32_t wanted = sim_copies_wanted(found->run, &block->id);

    if (copies->good != wanted || copies->anywhere != wanted || copies->maintained > 0 ||
        copies->shards == DFS_SHARDS || block->found_bad || has_forged_replica(found->run, block))
        return;
    for (enum level level = 0; level < LEVELS; level++) {
        struct domains used = {0};

        for (uint64_t places = copies->places; places != 0; places &= places - 1) {
            const uint32_t holder = block->holders[__builtin_ctzll(places)].data;

            if (!sim_host_set_has(&found->eligible.servers, holder))
                return;
            add_domain(&used, domain_of(found->run, level, holder));
        }
        if (!has_level(found->run, level) || used.count >= wanted || used.count == found->eligible.domains[level].count)
            continue;
        if (found->count++ == 0) {
            found->path = version->path;
            found->level = level;
        }
        return;
    }
}

static void scan(struct sim_run *run, struct state *state)
{
    struct misplaced found = {.run = run, .eligible = find_eligible(run)};

    (void)sim_copies_each(run, scan_block, &found);
    if (memcmp(&found.eligible.servers, &state->misplaced.eligible.servers, sizeof found.eligible.servers) != 0)
        state->moved_at = sim_world_now(run->world);
    state->misplaced = found;
}

static dfs_duration_ns patience(const struct sim_run *run)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;

    return ABANDONED_NS + (dfs_duration_ns)((ABANDONED_INTERVALS + settings->brake_release_intervals) *
                                            settings->heartbeat_interval_ns);
}

/* Moving is slow by design, so it need not end within `settle`. But it must not stop. */
static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct state *state = arg;
    const dfs_time_ns now = sim_world_now(run->world);
    const dfs_time_ns end =
        sim_run_world_time(run, (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns));

    if (!is_judged(run) || sim_unless_healed(run, now + SCAN_AGAIN_NS >= end))
        return true;
    if (now >= state->scan_at) {
        scan(run, state);
        state->is_abandoned = state->misplaced.count > 0 && now - state->moved_at >= patience(run);
        if (state->misplaced.count == 0 || state->is_abandoned)
            return true;
        state->scan_at = now + SCAN_AGAIN_NS;
    }
    (void)snprintf(why, room, "%llu blocks have replicas that needlessly share a host or zone",
                   (unsigned long long)state->misplaced.count);
    return false;
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    const struct state *state = arg;
    const struct misplaced *found = &state->misplaced;

    if (settled && state->is_abandoned)
        sim_run_violation(
            run, "zones", sim_cluster_meta_host(run->cluster),
            "at the end of the run, %llu blocks have misplaced replicas that are not being moved; for example, "
            "replicas of \"%s\" share a %s, although an eligible server exists elsewhere",
            (unsigned long long)found->count, found->path, level_names[found->level]);
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)host;
    if (trace->kind == DFS_TRACE_REPAIR_STARTED) {
        ((struct state *)arg)->moved_at = sim_world_now(run->world);
        return;
    }
    const uint32_t victim = sim_checker_data_index(run, &trace->node);
    const struct sim_block *block = sim_copies_block(run->copies, &trace->block);

    for (enum level level = 0; level < LEVELS && block != NULL && block->whole == NULL && victim != UINT32_MAX;
         level++) {
        if (has_level(run, level))
            check_trim(run, level, block, victim);
    }
}

static const struct sim_message_hook messages[] = {{.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT, .seen = on_plan}};

const struct sim_checker sim_checker_zones = {
    .name = "zones",
    .state_bytes = sizeof(struct state),
    .hooks = {.traces = 1u << DFS_TRACE_REPAIR_STARTED | 1u << DFS_TRACE_TRIMMED,
              .trace = on_trace,
              .at_rest = at_rest,
              .end = end,
              .messages = messages,
              .messages_count = 1}};
