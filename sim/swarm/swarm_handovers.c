#include "sim/swarm/swarm_internal.h"

#include <stdio.h>

#define REPLACED_PERCENT 60
#define REJECTED_PERCENT 15
#define CLONED_PERCENT 50

/* Each fault has this many numbers for its draws. */
#define DRAWS UINT64_C(10)
enum { CLONE = 1, REMOUNT, CONTENTION, FIRST_REPLACEMENT };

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

static void add_locker(struct swarm *swarm, uint32_t client, const char *directory, int64_t at_ns, const char *script)
{
    struct sim_work *step = sim_scenario_work(swarm->scenario);

    step->kind = SIM_OP_CALLS;
    step->at_ns = at_ns;
    step->client = (struct sim_host_ref){.kind = SIM_HOST_CLIENT, .index = (uint16_t)client};
    (void)snprintf(step->path, sizeof step->path, "%s", directory);
    (void)snprintf(step->script, sizeof step->script, "%s", script);
}

static bool has_random_calls(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (scenario->works[i].is_mix && scenario->works[i].weights[SIM_OP_CALLS] > 0)
            return true;
    }
    return false;
}

/* Random calls rarely wait for a lock. */
static void contend(struct swarm *swarm)
{
    const int64_t at_ns = busy_time(swarm, CONTENTION * DRAWS);

    for (uint32_t i = 0; i < 3; i++)
        add_locker(swarm, i % sim_scenario_mounts(swarm->scenario), "contended", at_ns,
                   "open a rwc; fsync; lock 0 0 xb; read 0 64; write 0 64; sleep 300; unlock");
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
    if (has_random_calls(swarm->scenario) && chance(swarm, DRAW_HANDOVERS, 3, 40))
        contend(swarm);
    for (int64_t i = between(swarm, DRAW_HANDOVERS, 2, 2, 16); i > 0; i--)
        replace(swarm, (uint64_t)(FIRST_REPLACEMENT + i) * DRAWS);
}

void sim_swarm_remount(struct swarm *swarm)
{
    const int64_t at_ns = MS(between(swarm, DRAW_HANDOVERS, REMOUNT * DRAWS, 500, 3000));
    const int64_t for_ns = MS(between(swarm, DRAW_HANDOVERS, REMOUNT * DRAWS + 1, 1, 2000));

    add_locker(swarm, 0, "remounted", 0, "open a rwc; fsync; lock 0 0 xb; write 0 64; sleep 4000");
    sim_host_refs_add(&sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns, for_ns)->hosts, SIM_HOST_CLIENT, 0);
    add_locker(swarm, 0, "remounted", at_ns + for_ns + MS(200), "open a rwc; lock 0 0 x; read 0 64; write 8 8");
}
