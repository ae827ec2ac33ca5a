/* Troubles that only several metadata servers can have: with their journal, and with each other. They end before the workload does. */
#include "sim/swarm/swarm_internal.h"

#include "net_sim/log_sim.h"
#include "sim/swarm/swarm_control.h"

/* Percent of the seeds. */
#define JOURNAL_PERCENT 50
#define SERVER_PERCENT 50
#define CUT_PERCENT 20
#define QUOTA_PERCENT 40
#define RECOVERY_PERCENT 12

static struct sim_fault *fault(struct swarm *swarm, enum sim_fault_kind kind, uint64_t number, int64_t longest_ms)
{
    return sim_swarm_fault(swarm, kind, MS(1) * between(swarm, DRAW_METADATA, number, 1000, 14000),
                           MS(1) * between(swarm, DRAW_METADATA, number + 1, 100, longest_ms));
}

static bool may_destroy_replicas(const struct sim_scenario *scenario, const struct sim_fault *fault)
{
    static const enum sim_fault_kind of_disks[] = {
        SIM_FAULT_BIT_ROT,        SIM_FAULT_START_ON,   SIM_FAULT_DISK_VANISH, SIM_FAULT_DISK_STALE,
        SIM_FAULT_DISK_MISDIRECT, SIM_FAULT_DISK_ERROR, SIM_FAULT_SYNC_ERROR,  SIM_FAULT_RANDOM};

    for (size_t i = 0; i < COUNT_OF(of_disks); i++) {
        if (fault->kind == of_disks[i])
            return true;
    }
    const bool lasts = fault->for_ns == 0 || fault->at_ns + fault->for_ns >= scenario->duration_ns;

    return lasts && fault->kind < SIM_FAULT_CLOCK;
}

void sim_swarm_allow_for_late_repair(struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (may_destroy_replicas(scenario, &scenario->faults[i]))
            scenario->cluster.settings.ack = DFS_SETTING_ACK_ALL;
    }
}

static void journal_trouble(struct swarm *swarm)
{
    struct sim_fault *made = fault(swarm, SIM_FAULT_JOURNAL, 10, 4000);

    sim_swarm_allow_for_late_repair(swarm->scenario);
    made->journal = (int)between(swarm, DRAW_METADATA, 12, 0, SIM_JOURNAL_PUT_BACK - 1);
    if (made->journal >= SIM_JOURNAL_LOST_OPERATIONS)
        made->ppb = between(swarm, DRAW_METADATA, 13, 5, 60) * 10000000;
}

/* One of them crashes or stops for a while, whichever leads then. */
static void server_trouble(struct swarm *swarm, uint32_t servers)
{
    const bool stops = chance(swarm, DRAW_METADATA, 20, 50);
    struct sim_fault *made = fault(swarm, stops ? SIM_FAULT_PAUSE : SIM_FAULT_CRASH, 21, 5000);

    made->unsynced = SIM_UNSYNCED_SEEDED;
    sim_host_refs_add(&made->hosts, SIM_HOST_META, (uint32_t)between(swarm, DRAW_METADATA, 23, 0, servers - 1));
}

/* One of them does not reach the journal, and all others reach it. */
static void cut(struct swarm *swarm, uint32_t servers)
{
    struct sim_fault *made = fault(swarm, SIM_FAULT_PARTITION, 30, 5000);

    made->groups_count = 2;
    sim_host_refs_add(&made->groups[0], SIM_HOST_META, (uint32_t)between(swarm, DRAW_METADATA, 32, 0, servers - 1));
    sim_host_refs_add(&made->groups[1], SIM_HOST_JOURNAL, 0);
}

/* A quota that is small enough to bring checkpoints forward, and that no run fills. */
static void small_quota(struct swarm *swarm)
{
    struct sim_journal_words *journal = &swarm->scenario->cluster.journal;

    journal->quota_bytes = between(swarm, DRAW_METADATA, 40, 8, 16) * 1000000;
    journal->compaction = (int)between(swarm, DRAW_METADATA, 41, 0, SIM_LOG_COMPACTION_AUTOMATIC);
}

/* A leader without its journal cannot pass a reader's report on, and it is lost at a failover until the next read. */
static bool has_forged_replicas(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == SIM_FAULT_BIT_ROT && scenario->faults[i].undetectable)
            return true;
    }
    return false;
}

bool sim_swarm_may_have_troubles(const struct sim_scenario *scenario)
{
    uint32_t lasting = 0;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];

        lasting +=
            (fault->for_ns == 0 || fault->for_ns >= scenario->duration_ns) &&
            fault->at_ns < scenario->duration_ns - MS(1) &&
            (fault->kind == SIM_FAULT_CRASH || fault->kind == SIM_FAULT_LEAVE || fault->kind == SIM_FAULT_PARTITION ||
             fault->kind == SIM_FAULT_DROP || fault->kind == SIM_FAULT_PAUSE || fault->kind == SIM_FAULT_START_ON);
    }
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (scenario->works[i].kind == SIM_OP_RESTORE) /* it expects that each step ends before the next one begins */
            return false;
    }
    return lasting < 2;
}

/* The other faults were drawn for a single server, which resumes after a pause. Here a long pause is a takeover. */
static void shorten_pauses(struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        struct sim_fault *pause = &scenario->faults[i];

        if (pause->kind == SIM_FAULT_PAUSE && pause->hosts.count > 0 && pause->hosts.refs[0].kind == SIM_HOST_META &&
            pause->for_ns > MS(500))
            pause->for_ns = MS(500);
    }
}

void sim_swarm_metadata(const struct swarm *drawn)
{
    struct sim_scenario *scenario = drawn->scenario;
    struct swarm swarm = {.scenario = scenario, .key = sim_mix(drawn->key, DRAW_METADATA)};
    const uint32_t servers = drawn->metadata;

    scenario->cluster.metadata = servers;
    if (servers > 1 && chance(&swarm, DRAW_METADATA, 4, QUOTA_PERCENT))
        small_quota(&swarm);
    /* A gateway's fault has a trigger too, but must not bring a storm to a day that loses several servers. */
    const bool needs_calm = drawn->meta_has_its_day && !sim_swarm_may_have_troubles(scenario);

    if (servers < 2 || (!needs_calm && sim_swarm_storm_metadata(&swarm)))
        return;
    if (!sim_swarm_may_have_troubles(scenario)) {
        shorten_pauses(scenario);
        return;
    }
    if (chance(&swarm, DRAW_METADATA, 5, RECOVERY_PERCENT)) {
        sim_swarm_recovery_metadata(&swarm);
        return;
    }
    const bool keeps_journal = has_forged_replicas(scenario);

    if (!keeps_journal && chance(&swarm, DRAW_METADATA, 1, JOURNAL_PERCENT))
        journal_trouble(&swarm);
    if (chance(&swarm, DRAW_METADATA, 2, SERVER_PERCENT))
        server_trouble(&swarm, servers);
    if (!keeps_journal && chance(&swarm, DRAW_METADATA, 3, CUT_PERCENT))
        cut(&swarm, servers);
    sim_swarm_control_metadata(&swarm);
}
