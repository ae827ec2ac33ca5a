/*
 * log_faults.c - the faults of a simulated log: rules for single operations, no majority, no room, and a snapshot that is put back.
 */
#include "net_sim/log_internal.h"

#include "core/base/mem.h"

void sim_log_majority(struct sim_log *log, bool has)
{
    DFS_ASSERT(log->world->stepping == NULL);
    sim_trace_mix(log->world, log->place->index, UINT64_C(18) << 40 | has);
    log->has_majority = has;
}

void sim_log_member_down(struct sim_log *log, uint32_t member, bool is_down)
{
    DFS_ASSERT(log->is_spread && member < log->members);
    if (log->is_down[member] != is_down)
        sim_trace_mix(log->world, log->places[member]->index, UINT64_C(18) << 40 | 2 | is_down);
    log->is_down[member] = is_down;
}

void sim_log_remove_absent(struct sim_log *log)
{
    log->failed_members = 0;
    for (uint32_t i = 0; i < log->members; i++) {
        if (log->hosts[i] != NULL && !sim_host_is_up(log->hosts[i]))
            log->removed_in[i] = sim_host_lives(log->hosts[i]);
    }
}

void sim_log_certificate(struct sim_log *log, uint64_t expires_s)
{
    DFS_ASSERT(log->world->stepping == NULL);
    sim_trace_mix(log->world, log->place->index, expires_s);
    log->expires_s = expires_s;
}

void sim_log_full(struct sim_log *log, bool full)
{
    DFS_ASSERT(log->world->stepping == NULL);
    sim_trace_mix(log->world, log->place->index, UINT64_C(19) << 40 | full);
    log->is_full = full;
}

sim_rule_id sim_log_rule_add(struct sim_log *log, const struct sim_log_rule *rule)
{
    struct sim_log_active *made = dfs_alloc_zero(sizeof *made);

    DFS_ASSERT(rule->fault != SIM_LOG_FINE && (rule->fault != SIM_LOG_TWICE || rule->verb == DFS_LOG_APPEND));
    made->rule = *rule;
    return sim_rules_add(&log->rules, &made->base);
}

uint64_t sim_log_rule_remove(struct sim_log *log, sim_rule_id id)
{
    return sim_rules_remove(&log->rules, id);
}

uint64_t sim_log_rule_hits(const struct sim_log *log, sim_rule_id id)
{
    return sim_rules_hits(&log->rules, id);
}

static bool rule_hits(struct sim_rule *rule, const struct sim_log_pending *pending)
{
    const struct sim_log_rule *said = &dfs_container_of(rule, struct sim_log_active, base)->rule;

    if ((said->verb != DFS_LOG_VERB_COUNT && said->verb != pending->verb) ||
        (said->host != NULL && said->host != pending->host) || (said->count != 0 && rule->hits >= said->count))
        return false;
    if (rule->seen++ < said->skip)
        return false;
    if (said->ppb != 0 &&
        !sim_hits(sim_draw(pending->log->world, sim_prf(pending->host->key, SIM_DRAW_LOG_RULE, rule->id),
                           SIM_DRAW_LOG_RULE, pending->number),
                  said->ppb))
        return false;
    rule->hits++;
    return true;
}

/* The first rule that hits decides. */
void sim_log_rules_apply(struct sim_log_pending *pending)
{
    for (struct sim_rule *rule = pending->log->rules.first; rule != NULL; rule = rule->next) {
        if (pending->fault == SIM_LOG_FINE && rule_hits(rule, pending))
            pending->fault = dfs_container_of(rule, struct sim_log_active, base)->rule.fault;
    }
}

struct sim_log_snapshot {
    struct sim_log_state state;
};

struct sim_log_snapshot *sim_log_snapshot_take(const struct sim_log *log)
{
    struct sim_log_snapshot *snapshot = dfs_alloc_zero(sizeof *snapshot);

    sim_log_state_copy(&snapshot->state, &log->state);
    return snapshot;
}

void sim_log_snapshot_put_back(struct sim_log *log, const struct sim_log_snapshot *snapshot)
{
    DFS_ASSERT(log->world->stepping == NULL);
    if (snapshot == NULL)
        sim_log_state_close(&log->state);
    else
        sim_log_state_copy(&log->state, &snapshot->state);
    sim_trace_mix(log->world, sim_log_state_last(&log->state), UINT64_C(20) << 40 | log->place->index);
}

void sim_log_snapshot_free(struct sim_log_snapshot *snapshot)
{
    if (snapshot == NULL)
        return;
    sim_log_state_close(&snapshot->state);
    dfs_free(snapshot);
}
