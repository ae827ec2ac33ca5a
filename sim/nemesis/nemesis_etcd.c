/* How faults of hosts and of the network reach the members of etcd. The log itself stops a member with its host. */
#include "sim/nemesis/etcd.h"
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"
#include "sim/world/listen.h"

static struct sim_host_counts counts_of(const struct sim_nemesis *nemesis)
{
    return sim_scenario_hosts(nemesis->run->scenario);
}

static uint32_t place_of(const struct sim_nemesis *nemesis, uint32_t member)
{
    return nemesis->hosts_count + member;
}

/* Only a site names a member that has a host of its own. On a single site, an external etcd is outside it. */
static bool names_own_host(const struct sim_nemesis *nemesis, const struct sim_host_refs *refs, uint32_t member)
{
    return nemesis->etcd.places > 1 && nemesis->etcd.hosts[member] == SIM_OWN_HOST &&
           sim_host_refs_include_site(refs, member % counts_of(nemesis).sites);
}

/* Processes -------------------------------------------------------------------------------------------------------- */

void sim_members_update(struct sim_injection *injection)
{
    const sim_fault_kinds stopping = SIM_FAULTS_DOWN | UINT64_C(1) << SIM_FAULT_PAUSE;
    const struct sim_nemesis *nemesis = injection->plan->nemesis;

    for (uint32_t member = 0; member < nemesis->etcd.places && nemesis->etcd.places > 1; member++) {
        bool is_down = false;

        dfs_list_each(at, &nemesis->injections)
        {
            const struct sim_injection *other = dfs_container_of_const(at, struct sim_injection, link);

            is_down |= !other->undone && sim_fault_kinds_have(stopping, other->fault->kind) &&
                       sim_host_set_has(&other->touched, place_of(nemesis, member));
        }
        sim_log_member_down(nemesis->run->cluster->log, member, is_down);
    }
}

void sim_members_stop(struct sim_injection *injection)
{
    const struct sim_nemesis *nemesis = injection->plan->nemesis;

    for (uint32_t member = 0; member < nemesis->etcd.places; member++) {
        if (!names_own_host(nemesis, &injection->fault->hosts, member))
            continue;
        sim_injection_touch(injection, place_of(nemesis, member));
        sim_injection_effect(injection, sim_run_host(nemesis->run, place_of(nemesis, member)));
    }
    sim_members_update(injection);
}

void sim_members_restart(struct sim_injection *injection)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;

    for (uint32_t member = 0; member < nemesis->etcd.places; member++) {
        const uint32_t place = place_of(nemesis, member);
        const uint32_t before = nemesis->touches[place].in_force;

        if (names_own_host(nemesis, &injection->fault->hosts, member))
            sim_nemesis_release(nemesis, place, SIM_FAULTS_DOWN);
        if (nemesis->touches[place].in_force < before)
            sim_injection_effect(injection, sim_run_host(nemesis->run, place));
    }
    sim_members_update(injection);
}

static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_touch *touch = &run->nemesis->touches[place_of(run->nemesis, 0)];
    const bool lacks_majority = !sim_log_members_suffice(run->cluster->log);
    bool *is_touched = state;

    (void)host, (void)change;
    if (run->zero == DFS_NEVER || lacks_majority == *is_touched)
        return;
    *is_touched = lacks_majority;
    if (lacks_majority) {
        touch->in_force++;
        return;
    }
    DFS_ASSERT(touch->in_force > 0);
    touch->in_force--;
    touch->last_end = sim_world_now(run->world);
}

void sim_etcd_listen(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.host_changed = on_host};

    run->nemesis->etcd = sim_scenario_etcd(run->scenario);
    if (run->cluster->log != NULL && counts_of(run->nemesis).members > 0)
        (void)sim_listeners_add_owned(run, "etcd", &hooks, sizeof(bool));
}

/* Network ---------------------------------------------------------------------------------------------------------- */

static bool names_journal(const struct sim_fault *partition)
{
    for (uint32_t g = 0; g < partition->groups_count; g++) {
        for (uint32_t i = 0; i < partition->groups[g].count; i++) {
            if (partition->groups[g].refs[i].kind == SIM_HOST_JOURNAL)
                return true;
        }
    }
    return false;
}

void sim_members_group(const struct sim_injection *injection, struct sim_host_set *groups)
{
    const struct sim_nemesis *nemesis = injection->plan->nemesis;

    for (uint32_t member = 0; member < nemesis->etcd.places && !names_journal(injection->fault); member++) {
        const uint32_t host = nemesis->etcd.hosts[member];

        for (uint32_t g = 0; g < injection->fault->groups_count && host != SIM_OWN_HOST; g++) {
            if (sim_host_set_has(&groups[g], host))
                sim_host_set_add(&groups[g], place_of(nemesis, member));
            else
                sim_host_set_remove(&groups[g], place_of(nemesis, member));
        }
    }
}

/* The host whose network the place uses. */
static uint32_t host_of(const struct sim_nemesis *nemesis, uint32_t place)
{
    if (place < nemesis->hosts_count || nemesis->etcd.hosts[place - nemesis->hosts_count] == SIM_OWN_HOST)
        return place;
    return nemesis->etcd.hosts[place - nemesis->hosts_count];
}

static bool is_end(const struct sim_nemesis *nemesis, const struct sim_host_refs *refs, const struct sim_host_set *set,
                   uint32_t host)
{
    const bool is_member = host >= nemesis->hosts_count;

    return sim_host_set_has(set, host) || (is_member && names_own_host(nemesis, refs, host - nemesis->hosts_count));
}

bool sim_link_covers(const struct sim_injection *injection, uint32_t from, uint32_t to)
{
    const struct sim_nemesis *nemesis = injection->plan->nemesis;
    const uint32_t from_host = host_of(nemesis, from);
    const uint32_t to_host = host_of(nemesis, to);

    if (sim_host_set_has(&injection->from, from) && sim_host_set_has(&injection->to, to))
        return true;
    return from_host != to_host && is_end(nemesis, &injection->fault->from, &injection->from, from_host) &&
           is_end(nemesis, &injection->fault->to, &injection->to, to_host);
}
