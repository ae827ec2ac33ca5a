/* What a scenario file means without saying so: its default duration, and the other hosts in a fault's zone. */
#include "sim/scenario/scenario_internal.h"
#include "sim/scenario/scenario_s3.h"

/* The workload continues this long after the last written time, so that it sees an outage end. */
#define AFTERMATH_NS (10 * (int64_t)DFS_SECONDS)

static int64_t last_start(int64_t at_ns, const struct sim_repeat *repeat)
{
    return repeat->until_seen ? repeat->until_ns : at_ns;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

void sim_implied_duration(struct sim_scenario *scenario, int64_t max_ns)
{
    int64_t last_ns = sim_s3_last_time(&scenario->s3);

    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        last_ns = later(last_ns, !work->is_mix   ? last_start(work->at_ns, &work->repeat)
                                 : work->to_seen ? work->to_ns
                                                 : work->from_ns);
    }
    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];
        const bool ends_by_count = fault->count > 0 || fault->nth > 0;

        if (fault->kind == SIM_FAULT_RANDOM)
            last_ns = later(last_ns, fault->random.to_seen ? fault->random.to_ns : fault->random.from_ns);
        else
            last_ns = later(last_ns, last_start(fault->at_ns, &fault->repeat) + (ends_by_count ? 0 : fault->for_ns));
    }
    for (size_t i = 0; i < scenario->expects_count; i++) {
        if (scenario->expects[i].kind == SIM_EXPECT_OPERATIONS && scenario->expects[i].to_seen)
            last_ns = later(last_ns, scenario->expects[i].to_ns);
    }
    if (last_ns > scenario->duration_ns)
        scenario->duration_ns = last_ns < max_ns - AFTERMATH_NS ? last_ns + AFTERMATH_NS : max_ns;
}

static bool names(const struct sim_host_refs *refs, struct sim_host_ref ref)
{
    for (uint32_t i = 0; i < refs->count; i++) {
        if (refs->refs[i].kind == ref.kind && refs->refs[i].index == ref.index)
            return true;
    }
    return false;
}

/* Adds the host to each list that names its zone. A partition leaves it in a group that names it. */
static bool join_zone(struct sim_fault *fault, struct sim_host_counts counts, struct sim_host_ref host)
{
    struct sim_host_refs *lists[3 + SIM_GROUPS_MAX] = {&fault->hosts, &fault->from, &fault->to};
    struct sim_host_set own = {{0}};
    struct sim_host_set grouped = {{0}};
    size_t count = 3;
    uint32_t number = 0;

    sim_host_refs_expand(&(struct sim_host_refs){1, {host}}, counts, &own);
    while (!sim_host_set_has(&own, number))
        number++;
    for (uint32_t i = 0; i < fault->groups_count; i++)
        sim_host_refs_expand(&fault->groups[i], counts, &grouped);
    for (uint32_t i = 0; i < fault->groups_count && !sim_host_set_has(&grouped, number); i++)
        lists[count++] = &fault->groups[i];
    const struct sim_host_ref zone = {SIM_HOST_ZONE, (uint16_t)sim_host_zone(counts, number)};

    for (size_t i = 0; i < count; i++) {
        if (!names(lists[i], zone) || names(lists[i], host))
            continue;
        if (lists[i]->count == SIM_HOST_REFS_MAX)
            return false;
        sim_host_refs_add(lists[i], (enum sim_host_kind)host.kind, host.index);
    }
    return true;
}

/* Only these can hit a rack or a room. The settings that a restart may change are those of one program. */
static bool hits_all_of_zone(const struct sim_fault *fault)
{
    const bool is_of_hosts = fault->kind <= SIM_FAULT_CLOCK;

    return is_of_hosts && fault->changes.count == 0;
}

bool sim_implied_zones(struct sim_fault *fault, struct sim_host_counts counts)
{
    const struct {
        enum sim_host_kind kind;
        uint32_t count;
    } roles[] = {{SIM_HOST_AUTH, 1u + counts.has_auth2},
                 {SIM_HOST_META, sim_metas_count(counts)},
                 {SIM_HOST_CLIENT, counts.clients - counts.gateways},
                 {SIM_HOST_GATEWAY, counts.gateways}};

    for (size_t role = 0; role < sizeof roles / sizeof roles[0] && counts.zone_of != NULL; role++) {
        for (uint32_t i = 0; i < roles[role].count && hits_all_of_zone(fault); i++) {
            if (!join_zone(fault, counts, (struct sim_host_ref){(uint8_t)roles[role].kind, (uint16_t)i}))
                return false;
        }
    }
    return true;
}
