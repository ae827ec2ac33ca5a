/* The expectations that look at the disks: `replicated`, `balanced`, `drained` and `coded`. */
#include "sim/run/expect_internal.h"

#include "sim/nemesis/features.h"
#include "sim/nemesis/nemesis.h"
#include "sim/nemesis/serving.h"
#include "sim/run/drain.h"

#define LOOK_SELDOM_NS (600 * DFS_SECONDS)
#define CALM_NS (10 * DFS_SECONDS) /* after the last change */

/* `balanced` measures the disks every LOOK_NS, but no more often than this in all. */
#define BALANCE_LOOKS_MAX 10000
#define DRAIN_LOOKS_MAX 1000

static const char *path_of(const struct sim_expect *expect)
{
    return expect->all ? NULL : expect->path;
}

/* Whether this time is after the last fault ended. A fault without an end counts as over when it begins. */
static bool is_after_faults(const struct sim_run *run, dfs_time_ns at)
{
    return run->fault_last == DFS_NEVER || at > run->fault_last;
}

/* A look visits every copy of every block. So a cluster in which nothing happens is looked at less often. */
static bool is_worth_a_look(const struct expect_state *state, dfs_time_ns now)
{
    const struct sim_run *run = state->expects->run;
    const dfs_time_ns faulty_at = run->fault_last == DFS_NEVER ? 0 : run->fault_last;

    return now <= dfs_time_max(sim_copies_changed_at(run), faulty_at) + CALM_NS ||
           now >= state->looked_at + LOOK_SELDOM_NS;
}

/* While few servers are active, blocks need fewer replicas. That proves nothing if running servers have yet to join, as
 * they must after a restart of the metadata server. */
static bool are_servers_missing(const struct sim_run *run, uint32_t active)
{
    uint32_t running = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        running += sim_host_is_up(run->cluster->data[i].host);
    return active < running && active < (uint32_t)run->cluster->options.settings.replication;
}

static void note_unfinished_replication(void *arg, const struct sim_begun_fault *begun)
{
    *(bool *)arg |= begun->fault->kind == SIM_FAULT_REPLICATION && begun->effect == 0;
}

static bool is_forgotten(const struct sim_run *run, const char *name)
{
    const struct sim_path_key key = sim_path_key(name);
    const struct sim_path *path = dfs_map_find(&run->ledger.by_path, &key);

    return path != NULL && path->is_rolled_back;
}

static const char *obstacle_of(const struct sim_run *run, const struct sim_expect *expect)
{
    bool is_unfinished = false;

    if (sim_nemesis_is_commanding(run->nemesis))
        sim_nemesis_each(run->nemesis, note_unfinished_replication, &is_unfinished);
    if (is_unfinished)
        return "the command of a \"replication\" fault had not finished by the deadline; choose a later \"by\"";
    if (!expect->all && is_forgotten(run, expect->path))
        return "the metadata server does not have the acknowledged version of this file";
    return NULL;
}

/* Counts the replicas on servers that can serve them. Keeps `at` at the time since which there have been enough. */
static void count_replicas(struct expect_state *state, bool is_final)
{
    struct sim_run *run = state->expects->run;
    const bool was_met = state->ok && is_after_faults(run, state->at);
    struct sim_host_set serving;

    state->looked_at = sim_run_time(run);
    state->ok = false;
    state->obstacle = obstacle_of(run, state->expect);
    if (state->obstacle == NULL && (is_final || !state->expect->all || !sim_copies_still_miss(run))) {
        (void)sim_serving_members(run, &serving);
        sim_copies_look_on(run, path_of(state->expect), &serving, &state->copies);
        state->ok = state->copies.under == 0 && (is_final || !are_servers_missing(run, state->copies.active)) &&
                    (state->copies.blocks > 0 || (!state->expect->all && sim_copies_knows(run, state->expect->path)));
    }
    if (!was_met || !state->ok)
        state->at = state->looked_at;
}

/* Only the count at the deadline decides. Earlier ones find the time to report, and let an idle run end early. */
static void look(void *arg, struct sim_world *world)
{
    struct expect_state *state = arg;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns now = sim_run_time(run);
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;

    if (now >= by || ((!state->ok || !is_after_faults(run, state->at)) && is_worth_a_look(state, now)))
        count_replicas(state, now >= by);
    if (now >= by)
        return;
    sim_world_call(world, sim_run_world_time(run, now + LOOK_NS < by ? now + LOOK_NS : by), look, state);
}

void sim_replicated_begin(struct expect_state *state)
{
    struct sim_run *run = state->expects->run;
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    const dfs_time_ns from = state->expects->look_from < by ? state->expects->look_from : by;

    sim_world_call(run->world, sim_run_world_time(run, from), look, state);
}

/* When the last fault with a planned time ends. A fault without an end counts as over when it begins. */
dfs_time_ns sim_faults_known_until(const struct sim_scenario *scenario)
{
    dfs_time_ns last = 0;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];
        dfs_time_ns at = 0;

        if (fault->kind == SIM_FAULT_RANDOM)
            at = (dfs_time_ns)fault->random.from_ns;
        else if (!fault->triggered)
            at = (dfs_time_ns)fault->at_ns + (dfs_time_ns)fault->for_ns;
        if (at > (dfs_time_ns)scenario->duration_ns)
            at = (dfs_time_ns)scenario->duration_ns;
        last = at > last ? at : last;
    }
    return last;
}

/* Balance ---------------------------------------------------------------------------------------------------------- */

/* Keeps `at` at the time since which the cluster has been balanced. */
void sim_balanced_look(void *arg, struct sim_world *world)
{
    struct expect_state *state = arg;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns now = sim_run_time(run);
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    const dfs_time_ns next = dfs_time_min(now + dfs_time_max(LOOK_NS, by / BALANCE_LOOKS_MAX), by);
    const double tolerance = (double)state->expect->tolerance_ppb / DFS_SHARE_ONE;

    state->looked_at = now;
    state->imbalance = sim_balance_measure(run);
    if (!state->imbalance.is_measured || state->imbalance.deviation > tolerance ||
        state->imbalance.deviation < -tolerance)
        state->at = DFS_NEVER;
    else if (state->at == DFS_NEVER)
        state->at = now;
    if (now < by)
        sim_world_call(world, sim_run_world_time(run, next), sim_balanced_look, state);
}

void sim_balanced_decide(struct expect_state *state)
{
    const struct sim_imbalance *worst = &state->imbalance;
    const double percent = 100 * (worst->deviation < 0 ? -worst->deviation : worst->deviation);
    const char *side = worst->deviation < 0 ? "less" : "more";

    if (state->looked_at < (dfs_time_ns)state->expect->by_ns) {
        state->at = DFS_NEVER;
        (void)snprintf(state->message, sizeof state->message,
                       "the run ended before this expectation was due to be checked");
    } else if (!worst->is_measured) {
        state->ok = true; /* why_vacuous reports it */
    } else if (state->at == DFS_NEVER) {
        state->at = state->looked_at;
        (void)snprintf(state->message, sizeof state->message,
                       "d%u stores %.1f %% %s than its share; expected at most %g %%", worst->data + 1, percent, side,
                       (double)state->expect->tolerance_ppb / 1e7);
    } else {
        state->ok = true;
        (void)snprintf(state->message, sizeof state->message,
                       "balanced since %.3f s; at %.3f s, the least balanced server, d%u, stores %.1f %% %s than its "
                       "share",
                       (double)state->at / 1e9, (double)state->looked_at / 1e9, worst->data + 1, percent, side);
    }
}

/* Drains ----------------------------------------------------------------------------------------------------------- */

/* Takes each server out of `wanted` when its drain has ended. `count` sums their blocks. */
void sim_drained_look(void *arg, struct sim_world *world)
{
    struct expect_state *state = arg;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns now = sim_run_time(run);
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    const dfs_time_ns next = dfs_time_min(now + dfs_time_max(LOOK_NS, by / DRAIN_LOOKS_MAX), by);

    state->ok = true;
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (!sim_host_set_has(&state->wanted, 2 + i))
            continue;
        const struct sim_drain drain = sim_drain_measure(run, i, now >= by);

        if (drain.is_ordered && drain.pending == 0) {
            sim_host_set_remove(&state->wanted, 2 + i);
            state->count += drain.blocks;
            continue;
        }
        state->ok = false;
        if (drain.is_ordered)
            (void)snprintf(state->message, sizeof state->message,
                           "%llu of the %llu blocks of d%u are not fully replicated on other servers",
                           (unsigned long long)drain.pending, (unsigned long long)drain.blocks, i + 1);
        else
            (void)snprintf(state->message, sizeof state->message, "no leader was draining d%u", i + 1);
    }
    if (state->ok)
        (void)snprintf(state->message, sizeof state->message, "the drain ended at %.3f s", (double)now / 1e9);
    if (state->ok || now >= by)
        state->at = now;
    else
        sim_world_call(world, sim_run_world_time(run, next), sim_drained_look, state);
}

void sim_replicated_decide(struct expect_state *state)
{
    const struct sim_copies_count *count = &state->copies;
    const struct sim_run *run = state->expects->run;
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    char block[DFS_FILE_NAME_BYTES_MAX];

    /* The run has ended before the deadline, so its last state counts. */
    if (state->ok && state->looked_at < by)
        count_replicas(state, true);
    /* Without any block it could not fail (why_vacuous). */
    state->ok = state->ok || (state->expect->all && state->copies.blocks == 0 && state->obstacle == NULL);
    state->ok = state->ok && is_after_faults(run, state->at) && state->at <= by;
    if (state->ok && count->blocks > 0 && count->active < state->expect->at_least) {
        (void)snprintf(state->message, sizeof state->message, "only %u of at least %lld data servers can serve",
                       count->active, (long long)state->expect->at_least);
        state->ok = false;
        return;
    }
    if (state->ok && count->shards_short > 0) {
        state->ok = false;
        (void)snprintf(state->message, sizeof state->message,
                       "only %u data servers can serve, so coded blocks have only %u of %d shards", count->active,
                       DFS_SHARDS - count->shards_short, DFS_SHARDS);
        return;
    }
    if (state->ok && count->blocks > 0 && count->active < run->cluster->options.settings.replication)
        (void)snprintf(
            state->message, sizeof state->message,
            "too few data servers can serve, so blocks have only %u of %d replicas; \"at_least\" makes this fail",
            count->active, (int)run->cluster->options.settings.replication);
    if (state->ok)
        return;
    if (run->fault_last != DFS_NEVER && run->fault_last >= by) {
        (void)snprintf(state->message, sizeof state->message,
                       "the last fault starts or ends at %.3f s, so replication cannot be checked by %.3f s; choose a "
                       "later \"by\"",
                       (double)run->fault_last / 1e9, (double)by / 1e9);
        return;
    }
    if (state->obstacle != NULL) {
        (void)snprintf(state->message, sizeof state->message, "%s", state->obstacle);
        return;
    }
    if (!state->expect->all && count->blocks == 0 && !sim_copies_knows(run, state->expect->path)) {
        (void)snprintf(state->message, sizeof state->message, "no acknowledged file existed at this path");
        return;
    }
    if (count->under == 0) {
        (void)snprintf(state->message, sizeof state->message,
                       "the deadline (\"by\") is too soon after the last fault for replication to be checked; choose "
                       "a later \"by\"");
        return;
    }
    dfs_block_name(&count->first, block);
    (void)snprintf(state->message, sizeof state->message,
                   "%llu of %llu blocks are under-replicated on %u active servers; block %s of %s has %u replicas",
                   (unsigned long long)count->under, (unsigned long long)count->blocks, count->active, block,
                   count->first_of->path, count->first_copies);
}

/* A run may end before the deadline only if the replicas are still there. */
bool sim_replicated_still_holds(struct expect_state *state, dfs_time_ns now)
{
    if (state->expect->kind != SIM_EXPECT_REPLICATED || !state->ok || now >= (dfs_time_ns)state->expect->by_ns)
        return true;
    count_replicas(state, false);
    return state->ok;
}

/* Coding ----------------------------------------------------------------------------------------------------------- */

void sim_coded_look(void *arg, struct sim_world *world)
{
    struct expect_state *state = arg;
    struct sim_run *run = state->expects->run;
    const struct sim_classes classes = sim_classes_count(run, path_of(state->expect));

    (void)world;
    state->at = sim_run_time(run);
    state->ok = classes.blocks > 0 && classes.coded == classes.blocks;
    if (classes.blocks == 0)
        (void)snprintf(state->message, sizeof state->message, "no block had been stored there by %.3f s",
                       (double)state->at / 1e9);
    else
        (void)snprintf(state->message, sizeof state->message, "%llu of %llu blocks were coded at %.3f s%s",
                       (unsigned long long)classes.coded, (unsigned long long)classes.blocks, (double)state->at / 1e9,
                       state->ok ? "" : "; " SIM_CODING_NEEDS);
}
