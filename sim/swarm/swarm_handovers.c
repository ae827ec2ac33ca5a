#include "sim/swarm/swarm_handovers.h"

#define REPLACED_PERCENT 60
#define REJECTED_PERCENT 15
#define CLONED_PERCENT 30

/* Each fault has this many numbers for its draws. */
#define DRAWS UINT64_C(10)
enum { CLONE = 1, REMOUNT, FIRST_REPLACEMENT };

/* At a random time, a mount is rarely in the middle of these. */
static const struct sim_trigger moments[] = {
    {.machine = "lock", .enters = "ASKING"},      {.machine = "lock", .enters = "SETTLING"},
    {.machine = "dirty", .enters = "STREAMING"},  {.machine = "dirty", .enters = "PREPARING"},
    {.machine = "write_behind", .leaves = "NEW"}, {.machine = "mount_session", .enters = "LOST"},
    {.machine = "compaction", .leaves = "IDLE"},
};

/* A time at which some part of the workload runs. */
static int64_t busy_time(const struct swarm *swarm, uint64_t number)
{
    const struct sim_scenario *scenario = swarm->scenario;
    const struct sim_work *work =
        &scenario->works[between(swarm, DRAW_HANDOVERS, number, 0, (int64_t)scenario->works_count - 1)];
    const int64_t from_ns = work->is_mix ? work->from_ns : work->at_ns;
    const int64_t to_ns = !work->is_mix ? from_ns + S(1) : work->to_seen ? work->to_ns : scenario->duration_ns;
    const int64_t at_ns = MS(between(swarm, DRAW_HANDOVERS, number + 1, from_ns / MS(1), to_ns / MS(1)));

    return at_ns < scenario->duration_ns ? at_ns : scenario->duration_ns / 2;
}

static struct sim_fault *add(struct swarm *swarm, enum sim_fault_kind kind, uint64_t number)
{
    const int64_t client = between(swarm, DRAW_HANDOVERS, number + 2, 0, sim_scenario_mounts(swarm->scenario) - 1);
    struct sim_fault *fault = sim_swarm_fault(swarm, kind, busy_time(swarm, number), 0);

    sim_host_refs_add(&fault->hosts, SIM_HOST_CLIENT, (uint32_t)client);
    return fault;
}

static void await(const struct swarm *swarm, struct sim_fault *fault, const struct sim_trigger *moment, uint64_t number)
{
    fault->at_ns = 0;
    fault->triggered = true;
    fault->on = *moment;
    fault->on.event = SIM_EVENT_TRANSITION;
    fault->on.host = fault->hosts;
    fault->on.nth = between(swarm, DRAW_HANDOVERS, number + 3, 1, 3);
}

static void replace(struct swarm *swarm, uint64_t number)
{
    struct sim_fault *fault = add(swarm, SIM_FAULT_REPLACE_MOUNT, number);

    fault->rejected = chance(swarm, DRAW_HANDOVERS, number + 4, REJECTED_PERCENT);
    if (chance(swarm, DRAW_HANDOVERS, number + 5, 40))
        await(swarm, fault, &moments[between(swarm, DRAW_HANDOVERS, number + 6, 0, COUNT_OF(moments) - 1)], number);
}

/* The server cannot tell a mount that is cut off or paused from a dead one, so its clone would end its session. */
static bool may_silence_mounts(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        const enum sim_fault_kind kind = scenario->faults[i].kind;

        if (kind != SIM_FAULT_CRASH && kind != SIM_FAULT_LEAVE && kind != SIM_FAULT_HAND_OVER &&
            kind != SIM_FAULT_DISK_FULL && kind != SIM_FAULT_DISK_ERROR && kind != SIM_FAULT_QUOTA)
            return true;
    }
    return scenario->network.loss_ppb > 0;
}

void sim_swarm_handovers(struct swarm *swarm)
{
    if (sim_scenario_mounts(swarm->scenario) == 0 || swarm->scenario->works_count == 0)
        return;
    if (!may_silence_mounts(swarm->scenario) && chance(swarm, DRAW_HANDOVERS, 0, CLONED_PERCENT))
        (void)add(swarm, SIM_FAULT_CLONE_MOUNT, CLONE * DRAWS);
    if (!chance(swarm, DRAW_HANDOVERS, 1, REPLACED_PERCENT))
        return;
    for (int64_t i = between(swarm, DRAW_HANDOVERS, 2, 2, 16); i > 0; i--)
        replace(swarm, (uint64_t)(FIRST_REPLACEMENT + i) * DRAWS);
}

void sim_swarm_remount(struct swarm *swarm)
{
    static const struct sim_trigger locked = {.machine = "lock", .enters = "REFRESHING"};
    struct sim_fault *fault = add(swarm, SIM_FAULT_CRASH, REMOUNT * DRAWS);

    fault->for_seen = true;
    fault->for_ns = MS(between(swarm, DRAW_HANDOVERS, REMOUNT * DRAWS + 4, 1, 2000));
    await(swarm, fault, &locked, REMOUNT * DRAWS);
}
