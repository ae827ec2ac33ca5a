/* The servers of these seeds stay up, because after most faults the checkers must excuse errors and delays. */
#include "sim/swarm/swarm_internal.h"

#include <stdio.h>

#define SMALL_STAGE_PERCENT 50

enum theme { NO_FAULTS, LOST_SESSIONS, STAGE_ERRORS, PAUSED_ALONE, FULL_CLUSTER, REMOUNT };

static struct sim_work *add_mix(struct swarm *swarm, enum sim_operation_kind kind, int64_t from_ns, int64_t to_ns,
                                int64_t rate)
{
    struct sim_work *mix = sim_scenario_work(swarm->scenario);

    mix->is_mix = mix->to_seen = true;
    mix->from_ns = from_ns;
    mix->to_ns = to_ns;
    mix->clients.count = 0;
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = 1000000 * rate;
    /* Only a directory that one mount has to itself for a while gets a write lease, or stays cached. */
    mix->paths = between(swarm, DRAW_MOUNTS, 10, 1, 3) * (chance(swarm, DRAW_MOUNTS, 11, 30) ? 6 : 1);
    for (unsigned other = 0; other < SIM_OP_COUNT; other++)
        mix->weights[other] = other == kind;
    return mix;
}

/* The time limits of docs/sharing.md are checked only on a fast network with fast disks. */
static void use_defaults(struct sim_scenario *scenario)
{
    struct sim_scenario usual;

    sim_scenario_init(&usual);
    scenario->network = usual.network;
    scenario->disk = usual.disk;
    scenario->cluster.bounds = usual.cluster.bounds;
    sim_scenario_close(&usual);
}

static void silence_mount(struct swarm *swarm, uint32_t client)
{
    const uint64_t number = 100 + 10 * (uint64_t)client;
    const bool pauses = chance(swarm, DRAW_MOUNTS, number, 50);
    struct sim_fault *fault = sim_swarm_fault(swarm, pauses ? SIM_FAULT_PAUSE : SIM_FAULT_PARTITION,
                                              MS(between(swarm, DRAW_MOUNTS, number + 1, 1000, 3000)),
                                              MS(between(swarm, DRAW_MOUNTS, number + 2, 59000, 69000)));

    sim_host_refs_add(pauses ? &fault->hosts : &fault->groups[0], SIM_HOST_CLIENT, client);
    if (!pauses) {
        fault->groups_count = 2;
        sim_host_refs_add(&fault->groups[1], SIM_HOST_REST, 0);
    }
}

/* Delays the last fault until the mount has queued a change. At a random time, it would hardly ever have one. */
static void await_queue(struct swarm *swarm, uint32_t client)
{
    struct sim_fault *fault = &swarm->scenario->faults[swarm->scenario->faults_count - 1];

    fault->at_ns = 0;
    fault->triggered = true;
    fault->on = (struct sim_trigger){.event = SIM_EVENT_TRANSITION, .machine = "write_behind", .leaves = "NEW"};
    fault->on.nth = between(swarm, DRAW_MOUNTS, 103 + 10 * (uint64_t)client, 1, 4);
    sim_host_refs_add(&fault->on.host, SIM_HOST_CLIENT, client);
}

/* All mounts but one are silent for about the session timeout, and that one then wants their locks and names. */
static void lose_sessions(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    scenario->duration_ns = S(76);
    add_mix(swarm, SIM_OP_CALLS, 0, S(3), 8);
    add_mix(swarm, SIM_OP_CALLS, S(62), S(74), 2);
    for (uint32_t client = 1; client < scenario->cluster.mounts; client++) {
        silence_mount(swarm, client);
        if (scenario->cluster.mount.write_behind)
            await_queue(swarm, client);
    }
}

static void add_process(struct swarm *swarm, uint32_t client, const char *directory, int64_t at_ns, const char *script)
{
    struct sim_work *step = sim_scenario_work(swarm->scenario);

    step->kind = SIM_OP_CALLS;
    step->at_ns = at_ns;
    step->client = (struct sim_host_ref){.kind = SIM_HOST_CLIENT, .index = (uint16_t)client};
    (void)snprintf(step->path, sizeof step->path, "%s-%u", directory, client + 1);
    (void)snprintf(step->script, sizeof step->script, "%s", script);
}

/* Hard mounts are silent past the session timeout, with files that only their sessions keep. Nobody else uses them. */
static void pause_alone(struct swarm *swarm)
{
    static const char *const scripts[] = {
        "open a rwc; write 0 4096; fsync; unlink a; write 4096 64; fsync; sleep 75000 u; write 8 8; fsync; read 0 8192",
        "open a wc; write 0 8; close; open a rw; write 16 24000; write 24016 24000; write 48016 24000; "
        "write 72016 24000; sleep 75000 u; write 8 8; close",
        "open a wc; write 0 24000; write 24000 24000; write 48000 24000; write 72000 24000; sleep 75000 u; "
        "write 96000 64; close"};
    struct sim_scenario *scenario = swarm->scenario;

    scenario->duration_ns = S(80);
    scenario->cluster.mount.hard = true;
    for (uint32_t client = 0; client < scenario->cluster.mounts; client++) {
        const uint64_t number = 200 + 10 * (uint64_t)client;

        silence_mount(swarm, client);
        const int64_t silent_at_ns = scenario->faults[scenario->faults_count - 1].at_ns;

        add_process(swarm, client, "kept", silent_at_ns - MS(between(swarm, DRAW_MOUNTS, number, 20, 1000)),
                    scripts[between(swarm, DRAW_MOUNTS, number + 1, 0, sizeof scripts / sizeof scripts[0] - 1)]);
        for (uint64_t i = 2; i < 6; i++)
            add_process(swarm, client, "alone", silent_at_ns - MS(between(swarm, DRAW_MOUNTS, number + i, 0, 1000)),
                        "");
    }
}

/* For longer than an upload waits for space. */
static void fill_cluster(struct swarm *swarm)
{
    struct sim_fault *fault =
        sim_swarm_fault(swarm, SIM_FAULT_DISK_FULL, MS(between(swarm, DRAW_MOUNTS, 51, 500, 3000)),
                        MS(between(swarm, DRAW_MOUNTS, 52, 15000, 24000)));

    sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_DATA, 0);
    swarm->scenario->duration_ns = S(32);
    add_mix(swarm, SIM_OP_CALLS, 0, S(32), 1);
}

/* A service keeps its log open, while another mount inspects and rotates it. */
static void rotate_log(struct swarm *swarm)
{
    static const char *const services[] = {
        "open a wac; fsync; write 0 8; sleep 900; write 0 16; sleep 900; write 0 304; sleep 900; write 0 8; sleep 900",
        "open a rwc; write 0 8; fsync; sleep 900; write 8 16; sleep 900; write 0 64; sleep 1800"};
    static const char *const rotations[] = {
        "stat a; rename a b; open b r; read 0 4096; close; sleep 900; stat b; rename b c; open c r; read 0 4096",
        "stat a; sleep 900; stat a; link a b; open b r; read 0 4096; unlink a; stat b",
        "open b wc; close; exchange a b; open b r; read 0 4096; sleep 900; stat b"};
    const uint32_t writer = (uint32_t)between(swarm, DRAW_MOUNTS, 70, 0, 1);

    for (uint32_t client = 0; client < 2; client++) {
        struct sim_work *step = sim_swarm_step(
            swarm, SIM_OP_CALLS, client == writer ? 0 : MS(between(swarm, DRAW_MOUNTS, 71, 100, 3000)), "logs");

        step->client.index = (uint16_t)client;
        (void)snprintf(step->script, sizeof step->script, "%s",
                       client == writer ? services[between(swarm, DRAW_MOUNTS, 72, 0, COUNT_OF(services) - 1)]
                                        : rotations[between(swarm, DRAW_MOUNTS, 73, 0, COUNT_OF(rotations) - 1)]);
    }
}

static void remount(struct swarm *swarm)
{
    swarm->scenario->duration_ns = S(14);
    add_mix(swarm, SIM_OP_CALLS, 0, S(10), 4);
    sim_swarm_remount(swarm);
}

static void break_stage(struct swarm *swarm)
{
    struct sim_fault *fault =
        sim_swarm_fault(swarm, SIM_FAULT_DISK_ERROR, MS(between(swarm, DRAW_MOUNTS, 21, 500, 3000)), S(5));

    sim_host_refs_add(&fault->hosts, SIM_HOST_CLIENT, 0);
    fault->ppb_seen = true;
    fault->ppb = 10000000 * between(swarm, DRAW_MOUNTS, 22, 5, 50);
    swarm->scenario->cluster.mount.memory_bytes = 1000 * between(swarm, DRAW_MOUNTS, 23, 8, 40);
}

void sim_swarm_mounts(struct swarm *swarm)
{
    static const enum theme themes[] = {NO_FAULTS,    NO_FAULTS,    NO_FAULTS,    LOST_SESSIONS, LOST_SESSIONS,
                                        STAGE_ERRORS, STAGE_ERRORS, PAUSED_ALONE, FULL_CLUSTER,  REMOUNT};
    const enum theme theme = themes[between(swarm, DRAW_MOUNTS, 1, 0, COUNT_OF(themes) - 1)];
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_cluster_words *cluster = &scenario->cluster;
    const bool is_brief = theme == NO_FAULTS || theme == STAGE_ERRORS;

    use_defaults(scenario);
    cluster->mounts = between(swarm, DRAW_MOUNTS, 2, 2, 3);
    cluster->clients = cluster->mounts + 1;
    cluster->libdfs = chance(swarm, DRAW_MOUNTS, 7, 50);
    cluster->mount.timed_commit = chance(swarm, DRAW_MOUNTS, 6, 20);
    if (chance(swarm, DRAW_MOUNTS, 40, 50))
        raise_to(&cluster->mount.posix, between(swarm, DRAW_MOUNTS, 41, 1, cluster->mounts));
    cluster->mount.exercise = is_brief ? 8 : 0;
    cluster->mount.bursts = is_brief ? 3 : 0;
    if (chance(swarm, DRAW_MOUNTS, 3, SMALL_STAGE_PERCENT)) {
        cluster->settings.block_min_bytes = 2000;
        cluster->settings.block_max_bytes = 8000;
        cluster->mount.stage_bytes = 1000 * between(swarm, DRAW_MOUNTS, 4, 40, 100);
    }
    scenario->duration_ns = S(8);
    if (theme == LOST_SESSIONS)
        lose_sessions(swarm);
    else if (theme == PAUSED_ALONE)
        pause_alone(swarm);
    else if (theme == FULL_CLUSTER)
        fill_cluster(swarm);
    else if (theme == REMOUNT)
        remount(swarm);
    else
        add_mix(swarm, SIM_OP_CALLS, 0, S(4), between(swarm, DRAW_MOUNTS, 5, 4, 10));
    if (is_brief)
        rotate_log(swarm);
    if (theme == STAGE_ERRORS)
        break_stage(swarm);
    sim_swarm_features(swarm);
}
