#include "sim/checkers/security/token_clock.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "sim/checkers/checkers.h"

/* The servers allow `token_leeway`; beyond it, seconds may be rounded, and clocks drift. */
#define SLACK_NS (2 * DFS_SECONDS)
#define HELD_NS (5 * DFS_SECONDS)

/* Written again here, so that a fault of the servers' own function shows. */
static dfs_duration_ns late_ns(dfs_duration_ns away)
{
    return away < DFS_TOKEN_LATE_S * DFS_SECONDS ? away : DFS_TOKEN_LATE_S * DFS_SECONDS;
}

void sim_token_clock_init(struct sim_token_clock *clock, const struct sim_run *run)
{
    clock->told = dfs_alloc_zero((run->cluster->options.data + 1) * sizeof *clock->told);
}

void sim_token_clock_close(struct sim_token_clock *clock)
{
    dfs_free(clock->told);
}

static uint32_t index_of(const struct sim_run *run, const struct sim_host *host)
{
    uint32_t index = sim_cluster_metas(run->cluster) - 1;

    while (index > 0 && sim_cluster_meta_node(run->cluster, index)->host != host)
        index--;
    return index;
}

void sim_token_clock_answered(struct sim_token_clock *clock, const struct sim_run *run, const struct sim_message *keys)
{
    const uint32_t index = index_of(run, keys->to);
    dfs_time_ns *last = &clock->answered_at[index][keys->from == run->cluster->auth2.host];

    clock->answered_before[index] = dfs_max(clock->answered_before[index], *last);
    *last = sim_world_now(run->world);
}

static dfs_time_ns last_answer_at(const struct sim_token_clock *clock, uint32_t index)
{
    return dfs_max(clock->answered_at[index][0], clock->answered_at[index][1]);
}

/* When auth had answered last, as far as a message could know that is sent now. With several metadata servers a message waits for the journal. */
static dfs_time_ns answered_at(const struct sim_token_clock *clock, const struct sim_run *run,
                               const struct sim_host *host, dfs_time_ns now)
{
    const uint32_t index = index_of(run, host);
    const dfs_time_ns last_at = last_answer_at(clock, index);

    return run->cluster->log != NULL && now - last_at < HELD_NS ? clock->answered_before[index] : last_at;
}

/* The clock in JOINED or POSITION. In version 1 of JOINED it is zero. */
static struct dfs_token_clock read_clock(const struct sim_run *run, const struct sim_message *message, const void *body)
{
    const struct dfs_m_position *position = body;
    const struct dfs_m_joined *joined = body;
    struct dfs_token_clock clock = {.at = sim_world_now(run->world)};

    if (sim_message_number(message) == DFS_MSG_POSITION) {
        clock.wall = position->wall_ms * DFS_MILLISECONDS;
        clock.away = position->auth_away_ms * DFS_MILLISECONDS;
    } else {
        clock.wall = joined->wall_ms * DFS_MILLISECONDS;
        clock.away = joined->auth_away_ms * DFS_MILLISECONDS;
    }
    return clock;
}

void sim_token_clock_told(struct sim_token_clock *clock, struct sim_run *run, const struct sim_seen *seen,
                          unsigned when)
{
    const struct sim_node *node = seen->message->to == NULL ? NULL : sim_cluster_node(run->cluster, seen->message->to);
    const uint32_t index = node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    const void *body = sim_seen_body(run, seen);

    if (index == UINT32_MAX || body == NULL)
        return;
    const struct dfs_token_clock told = read_clock(run, seen->message, body);

    if (when == SIM_DELIVERED)
        clock->told[index] = told;
    else if (told.away > told.at - answered_at(clock, run, seen->message->from, told.at) + SLACK_NS)
        sim_run_violation(run, "authority", seen->message->from,
                          "told d%u that the auth server had been down for longer than it really was, so that data "
                          "server would accept expired tokens for too long",
                          index + 1);
}

bool sim_token_clock_allows(const struct sim_token_clock *clock, const struct sim_run *run, struct sim_host *host,
                            uint64_t expires_s)
{
    const struct sim_node *node = sim_cluster_node(run->cluster, host);
    const uint32_t index = node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    const dfs_time_ns now = sim_world_now(run->world);
    dfs_duration_ns late = late_ns(now - last_answer_at(clock, index_of(run, host)));
    dfs_wall_ns wall = sim_host_wall(host);

    if (index != UINT32_MAX) {
        const struct dfs_token_clock *told = &clock->told[index];
        const dfs_duration_ns passed = now - told->at;

        late = told->away == 0 ? 0 : late_ns(told->away + passed);
        if (told->wall != 0)
            wall = told->wall + passed;
    }
    return wall <=
           expires_s * DFS_SECONDS + (dfs_duration_ns)run->cluster->options.settings.token_leeway_ns + late + SLACK_NS;
}
