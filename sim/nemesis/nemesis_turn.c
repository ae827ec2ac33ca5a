/* Faults that affect their hosts one after another, as a rolling restart does. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/mem.h"
#include "sim/replicas/copies.h"

/* How often the nemesis checks whether the next host can have its turn. */
#define LOOK_NS (100 * DFS_MILLISECONDS)

struct sim_turns {
    struct dfs_list link; /* in nemesis->turns */
    struct sim_planned *plan;
    uint32_t hosts_count;
    uint32_t next;    /* the place in `hosts` of the next one */
    uint32_t hosts[]; /* in the order of the scenario */
};

/* Whether the host works again. A data server does when metadata has made it ACTIVE since its last start. */
static bool is_back(const struct sim_nemesis *nemesis, uint32_t host)
{
    struct sim_run *run = nemesis->run;
    struct sim_host_set active;

    if (host < 2 || host >= 2 + run->cluster->options.data)
        return true;
    (void)sim_copies_active(run, &active);
    const dfs_time_ns since = sim_copies_active_since(run, host - 2);

    return sim_host_set_has(&active, host) && since != DFS_NEVER && since >= nemesis->touches[host].started_at;
}

static void turn_look(void *arg, struct sim_world *world);

static void turn_next(void *arg, struct sim_world *world)
{
    struct sim_turns *turns = arg;
    const struct sim_nemesis *nemesis = turns->plan->nemesis;

    if (nemesis->stopped || nemesis->calm)
        return;
    struct sim_fault *fault = dfs_alloc(sizeof *fault);

    *fault = *turns->plan->fault;
    fault->hosts.count = 0;
    sim_host_refs_add_number(&fault->hosts, sim_scenario_hosts(nemesis->run->scenario), turns->hosts[turns->next++]);
    (void)sim_planned_fire(turns->plan, fault);
    /* The end of the fault was planned before this call, so it comes first. */
    if (turns->next < turns->hosts_count)
        sim_world_call(world, sim_world_now(world) + (dfs_duration_ns)fault->for_ns, turn_look, turns);
    dfs_free(fault);
}

static void turn_look(void *arg, struct sim_world *world)
{
    struct sim_turns *turns = arg;
    const bool back = is_back(turns->plan->nemesis, turns->hosts[turns->next - 1]);

    if (!turns->plan->nemesis->stopped)
        sim_world_call(world, sim_world_now(world) + (back ? (dfs_duration_ns)turns->plan->fault->in_turn_ns : LOOK_NS),
                       back ? turn_next : turn_look, turns);
}

void sim_planned_in_turn(struct sim_planned *plan)
{
    struct sim_nemesis *nemesis = plan->nemesis;
    struct sim_turns *turns = dfs_alloc_zero(sizeof *turns + nemesis->hosts_count * sizeof turns->hosts[0]);
    struct sim_host_set taken = {{0}};

    turns->plan = plan;
    for (uint32_t i = 0; i < plan->fault->hosts.count; i++) {
        const struct sim_host_refs one = {.count = 1, .refs = {plan->fault->hosts.refs[i]}};
        struct sim_host_set set = {{0}};

        sim_nemesis_hosts_now(nemesis, &one, &set);
        for (uint32_t host = 0; host < nemesis->hosts_count; host++) {
            if (!sim_host_set_has(&set, host) || sim_host_set_has(&taken, host))
                continue;
            sim_host_set_add(&taken, host);
            turns->hosts[turns->hosts_count++] = host;
        }
    }
    dfs_list_push(&nemesis->turns, &turns->link);
    turn_next(turns, nemesis->run->world);
}

bool sim_planned_turns_are_cut(const struct sim_planned *plan, struct dfs_why *ret_why)
{
    dfs_list_each(at, &plan->nemesis->turns)
    {
        const struct sim_turns *turns = dfs_container_of_const(at, struct sim_turns, link);

        if (turns->plan != plan || turns->next == turns->hosts_count)
            continue;
        dfs_why_set(ret_why, "was applied to only %u of %u hosts: the scenario ended before \"in_turn\" reached %s",
                    turns->next, turns->hosts_count,
                    sim_host_name(sim_run_host(plan->nemesis->run, turns->hosts[turns->next])));
        return true;
    }
    return false;
}

void sim_nemesis_turns_free(struct sim_nemesis *nemesis)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&nemesis->turns)) != NULL) {
        dfs_list_remove(at);
        dfs_free(dfs_container_of(at, struct sim_turns, link));
    }
}
