#include "sim/swarm/swarm_internal.h"

#include "core/base/assert.h"
#include "core/wire/message.h"

#include <string.h>

/* Percentage of seeds with a day (swarm_days.c), of the others with a storm, and of the rest with a recovery. */
#define DAY_PERCENT 40
#define STORM_PERCENT 50
#define RECOVERY_PERCENT 35

/* Times and hosts that are tried until a fault fits beside the others. */
#define PLACES_MAX 8

/* Percentage of seeds with kinds from enum second. */
#define SECOND_PERCENT 40

/* Percentage of crashes of one server that are silent, as by loss of power. */
#define SILENT_PERCENT 30

/* Percentage of seeds with faults that stay. */
#define LASTING_PERCENT 40

/* Faults ------------------------------------------------------------------------------------------------------------------ */

/* Returns when metadata that starts at this time repairs again, after its warm-up. */
static int64_t warm_at(const struct swarm *swarm, int64_t started_ns)
{
    return started_ns + 2 * (DFS_REJOIN_INTERVALS_MAX + 2) * swarm->interval_ns +
           swarm->scenario->cluster.settings.connect_timeout_ns;
}

/* Returns when a server that fails until `to_ns` is replaced. That is later if metadata is down meanwhile. */
static int64_t replaced_at(const struct swarm *swarm, int64_t from_ns, int64_t to_ns)
{
    const int64_t later_ns = swarm->meta_warm_ns + swarm->recovery_ns;

    if (swarm->meta_down_ns == 0 || to_ns <= swarm->meta_down_ns || from_ns >= swarm->meta_warm_ns || to_ns > later_ns)
        return to_ns;
    return later_ns;
}

/* Tells whether this server may fail in that time, beside those that fail already. */
static bool survivable(const struct swarm *swarm, uint32_t host, int64_t from_ns, int64_t to_ns)
{
    uint32_t others = 0;

    to_ns = replaced_at(swarm, from_ns, to_ns);

    for (uint32_t i = 0; i < swarm->windows_count; i++) {
        const struct window *window = &swarm->windows[i];

        if (from_ns >= window->to_ns || window->from_ns >= to_ns)
            continue;
        if (window->host == host)
            return false; /* one fault at a time */
        others++;
    }
    return others < swarm->replication - 1;
}

void sim_swarm_occupy(struct swarm *swarm, uint32_t host, int64_t from_ns, int64_t to_ns)
{
    DFS_ASSERT(swarm->windows_count < WINDOWS_MAX);
    swarm->windows[swarm->windows_count++] = (struct window){host, from_ns, replaced_at(swarm, from_ns, to_ns)};
}

/* The day may stop metadata. Other faults around that time must be survivable without repair. */
static void note_meta_away(struct swarm *swarm)
{
    const struct sim_scenario *scenario = swarm->scenario;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];

        if ((fault->kind != SIM_FAULT_CRASH && fault->kind != SIM_FAULT_START_ON) || fault->hosts.count == 0 ||
            fault->hosts.refs[0].kind != SIM_HOST_META)
            continue;
        swarm->meta_down_ns = fault->at_ns;
        swarm->meta_warm_ns = warm_at(swarm, fault->at_ns + fault->for_ns);
    }
    for (uint32_t i = 0; i < swarm->windows_count; i++)
        swarm->windows[i].to_ns = replaced_at(swarm, swarm->windows[i].from_ns, swarm->windows[i].to_ns);
}

struct sim_fault *sim_swarm_fault(struct swarm *swarm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns)
{
    struct sim_fault *fault = sim_scenario_fault(swarm->scenario);

    fault->kind = kind;
    fault->at_ns = at_ns;
    fault->for_ns = for_ns;
    return fault;
}

static void silence(const struct swarm *swarm, uint64_t number, struct sim_fault *crash)
{
    if (chance(swarm, DRAW_SILENT, number, SILENT_PERCENT))
        crash->streams = 1;
}

/* The most important fault of a seed: a server dies and is evicted, and its blocks are copied. Some servers come
 * back. */
static void main_crash(struct swarm *swarm)
{
    if (!chance(swarm, DRAW_MAIN, 0, 85))
        return;
    const uint32_t host = (uint32_t)between(swarm, DRAW_MAIN, 1, 0, swarm->data - 1);
    int64_t at_ns = MS(100) * between(swarm, DRAW_MAIN, 2, 30, 80);
    const bool for_ever = chance(swarm, DRAW_MAIN, 3, 50);
    const int64_t for_ns = for_ever ? 0 : 4 * swarm->interval_ns + MS(500) * between(swarm, DRAW_MAIN, 4, 2, 12);
    /* If the server stays away, its copies are replaced after the recovery. Only the server is missing then. */
    const int64_t length_ns = (for_ever ? S(4) : for_ns) + swarm->recovery_ns;

    /* Look for a time at which the day's own faults allow it. */
    for (uint64_t i = 0; i < PLACES_MAX && !survivable(swarm, host, at_ns, at_ns + length_ns); i++)
        at_ns = MS(100) * between(swarm, DRAW_MAIN, 10 + i, 10, 170);
    if (!survivable(swarm, host, at_ns, at_ns + length_ns))
        return;
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns, for_ns);

    fault->unsynced = SIM_UNSYNCED_SEEDED;
    silence(swarm, 1000, fault);
    sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, host);
    sim_swarm_occupy(swarm, host, at_ns, at_ns + length_ns);
    swarm->gone += for_ever;
}

void sim_swarm_outage(struct swarm *swarm)
{
    const int64_t at_ns = MS(between(swarm, DRAW_STORM, 10, 1500, 4000));
    struct sim_fault *crash =
        sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns, MS(between(swarm, DRAW_STORM, 11, 9000, 14000)));

    sim_host_refs_add(&crash->hosts, SIM_HOST_DATA,
                      (uint32_t)between(swarm, DRAW_STORM, 12, 0, swarm->scenario->cluster.data - 1));
}

enum extra {
    EXTRA_PAUSE,
    EXTRA_SLOW,
    EXTRA_PARTITION,
    EXTRA_ONE_WAY,
    EXTRA_DROP_HEARTBEAT,
    EXTRA_DROP_WRITE,
    EXTRA_DUPLICATE,
    EXTRA_DELAY,
    EXTRA_RESET,
    EXTRA_LINK,
    EXTRA_DISK_SLOW,
    EXTRA_DISK_FULL,
    EXTRA_DISK_ERROR,
    EXTRA_SYNC_ERROR,
    EXTRA_CRASH,
    EXTRA_LEAVE,
    EXTRA_CLOCK,
    EXTRA_FORGE,
    EXTRA_REPLAY,
    EXTRA_CLIENT_CRASH,
    EXTRA_CLIENT_PAUSE,
    EXTRA_AUTH_CRASH,
    EXTRA_ROTATE_KEYS,
    EXTRA_META_DISK_SLOW,
    EXTRA_BIT_ROT, /* the kinds from here on are disks that return wrong data, and an identity that is used twice */
    EXTRA_DISK_STALE,
    EXTRA_DISK_MISDIRECT,
    EXTRA_DISK_VANISH,
    EXTRA_IMPERSONATE,
    EXTRA_COUNT
};

/* Percentage of seeds that have a kind in their mix. Disks that return wrong data are rare, because the other checkers
 * can judge less with them. */
#define MIX_PERCENT 60
#define MIX_LIES_PERCENT 4

/* Only the scrub finds rot that no client reads. It must do so within the time to settle. */
#define SCRUB_MAX_NS S(60)

static void mix(struct swarm *swarm)
{
    for (uint32_t i = 0; i < EXTRA_COUNT; i++) {
        if (chance(swarm, DRAW_MIX, i, i < EXTRA_BIT_ROT ? MIX_PERCENT : MIX_LIES_PERCENT))
            swarm->kinds |= UINT32_C(1) << i;
    }
}

/* The hosts that a fault hits. HOST is the data server that was drawn for it; CLIENT is derived from the same
 * number. */
enum whom {
    WHOM_NOBODY,
    WHOM_HOST,
    WHOM_CLIENT,
    WHOM_AUTH,
    WHOM_META,
    WHOM_HOST_AND_REST, /* as two groups */
    WHOM_HOST_TO_META,  /* messages from one to the other */
    WHOM_HOST_TO_ALL,
    WHOM_ALL_TO_HOST,
    WHOM_ALL_TO_META
};

static void whom_fill(const struct swarm *swarm, enum whom whom, uint32_t host, struct sim_fault *fault)
{
    switch (whom) {
    case WHOM_NOBODY:
        return;
    case WHOM_HOST:
        sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, host);
        return;
    case WHOM_CLIENT:
        sim_host_refs_add(&fault->hosts, SIM_HOST_CLIENT, host % (uint32_t)swarm->scenario->cluster.clients);
        return;
    case WHOM_AUTH:
        sim_host_refs_add(&fault->hosts, SIM_HOST_AUTH, 0);
        return;
    case WHOM_META:
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
        return;
    case WHOM_HOST_AND_REST:
        fault->groups_count = 2;
        sim_host_refs_add(&fault->groups[0], SIM_HOST_DATA, host);
        sim_host_refs_add(&fault->groups[1], SIM_HOST_REST, 0);
        return;
    case WHOM_HOST_TO_META:
        sim_host_refs_add(&fault->from, SIM_HOST_DATA, host);
        sim_host_refs_add(&fault->to, SIM_HOST_META, 0);
        return;
    case WHOM_HOST_TO_ALL:
        sim_host_refs_add(&fault->from, SIM_HOST_DATA, host);
        sim_host_refs_add(&fault->to, SIM_HOST_ALL, 0);
        return;
    case WHOM_ALL_TO_HOST:
        sim_host_refs_add(&fault->to, SIM_HOST_DATA, host);
        return;
    case WHOM_ALL_TO_META:
        sim_host_refs_add(&fault->to, SIM_HOST_META, 0);
        return;
    }
}

static int64_t other(const struct swarm *swarm, uint64_t number, int64_t low, int64_t high)
{
    return between(swarm, DRAW_FAULT_OTHER, number, low, high);
}

static void crash_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    (void)swarm, (void)number;
    fault->unsynced = SIM_UNSYNCED_SEEDED;
}

static void data_crash_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    crash_fill(swarm, number, fault);
    silence(swarm, number, fault);
}

static void slow_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->factor = other(swarm, number, 2, 50);
}

/* All operations wait for metadata's disk, so it slows down less. */
static void meta_slow_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->factor = other(swarm, number, 2, 20);
}

static void clock_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->offset_ns = MS(100) * other(swarm, number, -200, 200);
    fault->drift_ppm = other(swarm, number + 64, -200, 200);
    fault->drift_ppm += fault->offset_ns == 0 && fault->drift_ppm == 0; /* a scenario needs one of them */
}

static void one_way_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    (void)swarm, (void)number;
    fault->one_way = true;
}

static void drop_heartbeat_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    (void)swarm, (void)number;
    fault->message = DFS_MSG_HEARTBEAT;
}

/* What the table of this kind of fault draws for one of its keys. 0: nothing. */
static int64_t of_kind(const struct swarm *swarm, const char *kind, const char *key, uint64_t number)
{
    return sim_swarm_row(swarm, dfs_keytable_find(swarm_entries("faults"), kind)->table, key, number);
}

static void drop_write_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->message = DFS_MSG_BLOCK_WRITE;
    fault->nth = of_kind(swarm, "drop", "nth", number);
    if (fault->nth == 0)
        fault->count = other(swarm, number, 1, 3);
}

static void duplicate_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    (void)swarm, (void)number;
    fault->message = DFS_MSG_HEARTBEAT;
    fault->ppb = 500000000;
}

static void delay_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->nth = of_kind(swarm, "delay", "nth", number);
    if (fault->nth == 0) {
        fault->ppb = 200000000;
        fault->count = of_kind(swarm, "delay", "count", number);
    }
    fault->by_ns = MS(1) * other(swarm, number, 10, 500);
}

static void link_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    sim_swarm_rows(swarm, dfs_keytable_find(swarm_entries("faults"), "link")->table, number, fault);
    fault->network.latency = (struct dfs_spread){.low = MS(5), .high = MS(1) * other(swarm, number, 10, 150)};
    fault->network.latency_seen = true;
    fault->network.loss_ppb = 100000000;
    fault->network.loss_seen = true;
}

static void disk_error_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    static const int operations[] = {0,
                                     /* any */ 1 + DFS_DISK_CREATE,
                                     1 + DFS_DISK_WRITE,
                                     1 + DFS_DISK_READ,
                                     1 + DFS_DISK_PUBLISH,
                                     1 + DFS_DISK_SYNC_DIR};

    fault->operation = operations[other(swarm, number, 0, 5)];
    fault->count = other(swarm, number + 64, 1, 4);
}

static void sync_error_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->count = other(swarm, number, 1, 3);
}

static void made_up_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->message = DFS_MSG_HEARTBEAT;
    fault->count = other(swarm, number, 1, 20);
}

static void bit_rot_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    struct dfs_settings *settings = &swarm->scenario->cluster.settings;

    fault->blocks = other(swarm, number, 1, 4);
    if (settings->scrub_interval_ns > SCRUB_MAX_NS)
        settings->scrub_interval_ns = S(1) * other(swarm, number + 64, 10, SCRUB_MAX_NS / S(1));
}

static void disk_lie_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->ppb = 10000000 * other(swarm, number, 1, 20);
}

/* How each kind of the mix becomes a fault of the scenario. */
static const struct extra_form {
    enum sim_fault_kind kind;
    enum whom whom;
    bool momentary; /* has no duration */
    void (*fill)(struct swarm *swarm, uint64_t number, struct sim_fault *fault);
} extra_forms[EXTRA_COUNT] = {
    [EXTRA_PAUSE] = {SIM_FAULT_PAUSE, WHOM_HOST, false, NULL},
    [EXTRA_SLOW] = {SIM_FAULT_SLOW, WHOM_HOST, false, slow_fill},
    [EXTRA_PARTITION] = {SIM_FAULT_PARTITION, WHOM_HOST_AND_REST, false, NULL},
    [EXTRA_ONE_WAY] = {SIM_FAULT_PARTITION, WHOM_HOST_AND_REST, false, one_way_fill},
    [EXTRA_DROP_HEARTBEAT] = {SIM_FAULT_DROP, WHOM_HOST_TO_META, false, drop_heartbeat_fill},
    [EXTRA_DROP_WRITE] = {SIM_FAULT_DROP, WHOM_ALL_TO_HOST, false, drop_write_fill},
    [EXTRA_DUPLICATE] = {SIM_FAULT_DUPLICATE, WHOM_ALL_TO_META, false, duplicate_fill},
    [EXTRA_DELAY] = {SIM_FAULT_DELAY, WHOM_ALL_TO_HOST, false, delay_fill},
    [EXTRA_RESET] = {SIM_FAULT_RESET, WHOM_HOST_TO_ALL, true, NULL},
    [EXTRA_LINK] = {SIM_FAULT_LINK, WHOM_HOST_TO_ALL, false, link_fill},
    [EXTRA_DISK_SLOW] = {SIM_FAULT_DISK_SLOW, WHOM_HOST, false, slow_fill},
    [EXTRA_DISK_FULL] = {SIM_FAULT_DISK_FULL, WHOM_HOST, false, NULL},
    [EXTRA_DISK_ERROR] = {SIM_FAULT_DISK_ERROR, WHOM_HOST, false, disk_error_fill},
    [EXTRA_SYNC_ERROR] = {SIM_FAULT_SYNC_ERROR, WHOM_HOST, false, sync_error_fill},
    [EXTRA_CRASH] = {SIM_FAULT_CRASH, WHOM_HOST, false, data_crash_fill},
    [EXTRA_LEAVE] = {SIM_FAULT_LEAVE, WHOM_HOST, false, NULL},
    [EXTRA_CLOCK] = {SIM_FAULT_CLOCK, WHOM_HOST, false, clock_fill},
    [EXTRA_FORGE] = {SIM_FAULT_FORGE, WHOM_HOST, true, made_up_fill},
    [EXTRA_REPLAY] = {SIM_FAULT_REPLAY, WHOM_HOST, true, made_up_fill},
    [EXTRA_CLIENT_CRASH] = {SIM_FAULT_CRASH, WHOM_CLIENT, false, crash_fill},
    [EXTRA_CLIENT_PAUSE] = {SIM_FAULT_PAUSE, WHOM_CLIENT, false, NULL},
    [EXTRA_AUTH_CRASH] = {SIM_FAULT_CRASH, WHOM_AUTH, false, crash_fill},
    [EXTRA_ROTATE_KEYS] = {SIM_FAULT_ROTATE_KEYS, WHOM_NOBODY, true, NULL},
    [EXTRA_META_DISK_SLOW] = {SIM_FAULT_DISK_SLOW, WHOM_META, false, meta_slow_fill},
    [EXTRA_BIT_ROT] = {SIM_FAULT_BIT_ROT, WHOM_HOST, true, bit_rot_fill},
    [EXTRA_DISK_STALE] = {SIM_FAULT_DISK_STALE, WHOM_HOST, false, disk_lie_fill},
    [EXTRA_DISK_MISDIRECT] = {SIM_FAULT_DISK_MISDIRECT, WHOM_HOST, false, disk_lie_fill},
    [EXTRA_DISK_VANISH] = {SIM_FAULT_DISK_VANISH, WHOM_HOST, false, NULL},
    [EXTRA_IMPERSONATE] = {SIM_FAULT_IMPERSONATE, WHOM_HOST, true, NULL},
};

/* Tells whether the fault leaves all data servers working, so that it needs no place in the budget. */
static bool spares_data_servers(enum extra extra)
{
    const enum whom whom = extra_forms[extra].whom;
    const bool must_be_ignored = extra == EXTRA_DUPLICATE || extra == EXTRA_FORGE || extra == EXTRA_REPLAY;
    const bool hits_another_role = whom == WHOM_CLIENT || whom == WHOM_AUTH || whom == WHOM_META;

    return must_be_ignored || hits_another_role || whom == WHOM_NOBODY;
}

static struct sim_fault *extra_fill(struct swarm *swarm, uint64_t number, enum extra extra, uint32_t host,
                                    int64_t at_ns, int64_t for_ns)
{
    const struct extra_form *form = &extra_forms[extra];
    struct sim_fault *fault = sim_swarm_fault(swarm, form->kind, at_ns, form->momentary ? 0 : for_ns);

    whom_fill(swarm, form->whom, host, fault);
    if (form->fill != NULL)
        form->fill(swarm, number, fault);
    return fault;
}

/* How long the pauses are if this fault happens again and again until the workload ends. 0: it happens once. */
static int64_t pause_of(const struct swarm *swarm, uint64_t number, enum extra extra, uint32_t host, int64_t at_ns)
{
    const int64_t end_ns = swarm->scenario->duration_ns + swarm->recovery_ns;

    if (at_ns < swarm->rush_to_ns || (!spares_data_servers(extra) && !survivable(swarm, host, at_ns, end_ns)))
        return 0;
    return sim_swarm_row(swarm, swarm_entries("faults"), "repeat", number);
}

/* Draws one kind of the seed's mix; COUNT: the mix is empty. */
static enum extra pick_kind(const struct swarm *swarm, uint64_t number)
{
    const uint32_t count = (uint32_t)__builtin_popcount(swarm->kinds);
    uint32_t at = count == 0 ? 0 : (uint32_t)between(swarm, DRAW_FAULT_KIND, number, 0, count - 1);

    for (uint32_t i = 0; i < EXTRA_COUNT; i++) {
        if ((swarm->kinds >> i & 1u) != 0 && at-- == 0)
            return (enum extra)i;
    }
    return EXTRA_COUNT;
}

static void extras(struct swarm *swarm)
{
    const int64_t count = between(swarm, DRAW_FAULT_KIND, 1000, 0, FAULTS_MAX);

    for (uint64_t i = 0; i < (uint64_t)count; i++) {
        const enum extra extra = pick_kind(swarm, i);
        const uint32_t host = (uint32_t)between(swarm, DRAW_FAULT_HOST, i, 0, swarm->data - 1);
        const int64_t at_ns = MS(10) * between(swarm, DRAW_FAULT_TIME, i, 100, 1500);
        const int64_t for_ns = MS(10) * between(swarm, DRAW_FAULT_TIME, i + 64, 30, 500);
        /* Rot stays until the block is read, a second process to the end. */
        const bool stays = extra == EXTRA_BIT_ROT || extra == EXTRA_IMPERSONATE;
        const int64_t pause_ns = stays || extra == EXTRA_COUNT ? 0 : pause_of(swarm, i, extra, host, at_ns);
        const int64_t over_ns = pause_ns > 0 ? swarm->scenario->duration_ns : at_ns + for_ns;
        const int64_t to_ns = stays ? INT64_MAX : over_ns + swarm->recovery_ns;

        if (extra == EXTRA_COUNT)
            return;
        if (at_ns < swarm->quiet_until_ns || (extra_forms[extra].whom == WHOM_CLIENT && at_ns < swarm->rush_to_ns &&
                                              at_ns + for_ns > swarm->rush_from_ns))
            continue;
        if (extra == EXTRA_AUTH_CRASH && swarm->needs_auth)
            continue;
        if (!spares_data_servers(extra)) {
            if (!survivable(swarm, host, at_ns, to_ns))
                continue;
            sim_swarm_occupy(swarm, host, at_ns, to_ns);
        }
        struct sim_fault *fault = extra_fill(swarm, i, extra, host, at_ns, for_ns);

        /* A second process gets the identity only if the first does not respond. */
        if (extra == EXTRA_IMPERSONATE && chance(swarm, DRAW_FAULT_TIME, i + 2000, 50))
            sim_host_refs_add(&sim_swarm_fault(swarm, SIM_FAULT_PAUSE, at_ns, for_ns)->hosts, SIM_HOST_DATA, host);
        if (pause_ns == 0)
            continue;
        fault->repeat.every_ns = for_ns + pause_ns;
        fault->repeat.until_ns = sim_swarm_row(swarm, swarm_entries("faults"), "until", i);
        fault->repeat.until_seen = fault->repeat.until_ns > at_ns;
        fault->repeat.until_ns = fault->repeat.until_seen ? fault->repeat.until_ns : 0;
    }
}

/* Kinds that were added later. They are drawn separately, so that older seeds did not change. */
enum second {
    SECOND_STALL, /* open streams deliver nothing for a time */
    /* open streams never deliver anything again, but are not closed: both ends must notice by timeouts */
    SECOND_HALF_OPEN,
    SECOND_STALL_META, /* the same, only with metadata */
    SECOND_HALF_OPEN_META,
    SECOND_CORRUPT,   /* in a client's memory; with sealed blocks: on the path */
    SECOND_FORGE_ACK, /* forged acknowledgements of heartbeats */
    SECOND_REPLAY_ACK,
    SECOND_META_CLOCK,
    SECOND_AUTH_CLOCK,
    SECOND_CLIENT_CLOCK,
    SECOND_COUNT
};

/* Streams between a data server and other hosts, in one direction. */
static void stream_fill(struct swarm *swarm, uint64_t number, uint32_t host, enum sim_host_kind with,
                        struct sim_fault *fault)
{
    const bool out = chance(swarm, DRAW_SECOND, 20 * number + 4, 50);

    sim_host_refs_add(out ? &fault->from : &fault->to, SIM_HOST_DATA, host);
    sim_host_refs_add(out ? &fault->to : &fault->from, with, 0);
}

/* An attacker on the path changes one frame, or a share of all. */
static void attacker_fill(struct swarm *swarm, uint64_t number, struct sim_fault *fault)
{
    fault->spoiler = SIM_SPOILER_PATH;
    fault->message = DFS_MSG_BLOCK_DATA;
    fault->for_ns = swarm->scenario->duration_ns;
    sim_host_refs_add(&fault->to, SIM_HOST_ALL, 0);
    if (chance(swarm, DRAW_SECOND, 20 * number + 5, 40))
        fault->nth = between(swarm, DRAW_SECOND, 20 * number + 6, 1, 20);
    else
        fault->ppb = SIM_PPB_ONE / between(swarm, DRAW_SECOND, 20 * number + 6, 1, 4);
}

static void second_fill(struct swarm *swarm, uint64_t number, enum second which, uint32_t host, struct sim_fault *fault)
{
    const uint16_t client = (uint16_t)(host % (uint32_t)swarm->scenario->cluster.clients);

    switch (which) {
    case SECOND_STALL:
    case SECOND_HALF_OPEN:
        stream_fill(swarm, number, host, SIM_HOST_ALL, fault);
        break;
    case SECOND_STALL_META:
    case SECOND_HALF_OPEN_META:
        stream_fill(swarm, number, host, SIM_HOST_META, fault);
        break;
    case SECOND_CORRUPT:
        if (swarm->scenario->cluster.settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED) {
            attacker_fill(swarm, number, fault);
            break;
        }
        sim_host_refs_add(&fault->from, SIM_HOST_CLIENT, client);
        fault->message = DFS_MSG_BLOCK_DATA;
        fault->count = between(swarm, DRAW_SECOND, 20 * number + 5, 1, 3);
        fault->for_ns = 0;
        break;
    case SECOND_FORGE_ACK:
    case SECOND_REPLAY_ACK:
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
        fault->message = DFS_MSG_HEARTBEAT_ACK;
        fault->count = between(swarm, DRAW_SECOND, 20 * number + 5, 1, 20);
        fault->for_ns = 0;
        break;
    case SECOND_META_CLOCK:
    case SECOND_AUTH_CLOCK:
    case SECOND_CLIENT_CLOCK:
        sim_host_refs_add(&fault->hosts,
                          which == SECOND_META_CLOCK   ? SIM_HOST_META
                          : which == SECOND_AUTH_CLOCK ? SIM_HOST_AUTH
                                                       : SIM_HOST_CLIENT,
                          which == SECOND_CLIENT_CLOCK ? client : 0);
        fault->offset_ns = MS(100) * between(swarm, DRAW_SECOND, 20 * number + 5, -200, 200);
        fault->drift_ppm = between(swarm, DRAW_SECOND, 20 * number + 6, -200, 200);
        /* Tokens from the future are rightly refused, so they must have become valid before the files are read back. */
        if (which == SECOND_AUTH_CLOCK &&
            fault->at_ns + fault->for_ns + fault->offset_ns > swarm->scenario->duration_ns)
            fault->offset_ns = -fault->offset_ns;
        break;
    case SECOND_COUNT:
        break;
    }
}

static void seconds(struct swarm *swarm)
{
    static const enum sim_fault_kind kinds[SECOND_COUNT] = {
        [SECOND_STALL] = SIM_FAULT_STALL,       [SECOND_HALF_OPEN] = SIM_FAULT_HALF_OPEN,
        [SECOND_STALL_META] = SIM_FAULT_STALL,  [SECOND_HALF_OPEN_META] = SIM_FAULT_HALF_OPEN,
        [SECOND_CORRUPT] = SIM_FAULT_CORRUPT,   [SECOND_FORGE_ACK] = SIM_FAULT_FORGE,
        [SECOND_REPLAY_ACK] = SIM_FAULT_REPLAY, [SECOND_META_CLOCK] = SIM_FAULT_CLOCK,
        [SECOND_AUTH_CLOCK] = SIM_FAULT_CLOCK,  [SECOND_CLIENT_CLOCK] = SIM_FAULT_CLOCK,
    };

    if (!chance(swarm, DRAW_SECOND, 1000, SECOND_PERCENT))
        return;
    for (uint64_t i = 0; i < SECOND_MAX; i++) {
        const enum second which = (enum second)between(swarm, DRAW_SECOND, 1 + i, 0, SECOND_COUNT - 1);
        const bool streams = kinds[which] == SIM_FAULT_STALL || kinds[which] == SIM_FAULT_HALF_OPEN;

        for (uint64_t number = PLACES_MAX * (1 + i); number < PLACES_MAX * (2 + i); number++) {
            const uint32_t host = (uint32_t)between(swarm, DRAW_SECOND, 20 * number + 1, 0, swarm->data - 1);
            const int64_t at_ns = MS(10) * between(swarm, DRAW_SECOND, 20 * number + 2, 100, 1500);
            const int64_t for_ns = kinds[which] == SIM_FAULT_HALF_OPEN
                                       ? 0
                                       : MS(10) * between(swarm, DRAW_SECOND, 20 * number + 3, 30, 500);
            /* A half-open connection is noticed only when it is used, so it can delay a repair at any later time. */
            const int64_t to_ns = (for_ns == 0 ? swarm->scenario->duration_ns : at_ns + for_ns) + swarm->recovery_ns;

            if (at_ns < swarm->quiet_until_ns || (streams && !survivable(swarm, host, at_ns, to_ns)))
                continue;
            if (streams)
                sim_swarm_occupy(swarm, host, at_ns, to_ns);
            second_fill(swarm, number, which, host, sim_swarm_fault(swarm, kinds[which], at_ns, for_ns));
            break;
        }
    }
}

void sim_swarm_retire(struct swarm *swarm, uint32_t host)
{
    sim_host_refs_add(&sim_swarm_fault(swarm, SIM_FAULT_CRASH, swarm->scenario->duration_ns - MS(1), 0)->hosts,
                      SIM_HOST_DATA, host);
}

/* These faults last until the workload ends. Then a slow server recovers, and a silent one may die instead. */
static void lasting(struct swarm *swarm)
{
    static const enum extra silent[] = {EXTRA_PAUSE, EXTRA_PARTITION, EXTRA_ONE_WAY, EXTRA_DROP_HEARTBEAT};
    static const enum extra gray[] = {EXTRA_SLOW, EXTRA_DISK_SLOW, EXTRA_LINK, EXTRA_CLOCK};

    if (!chance(swarm, DRAW_LASTING, 0, LASTING_PERCENT))
        return;
    for (uint64_t i = 0; i < LASTING_MAX; i++) {
        const bool is_silent = chance(swarm, DRAW_LASTING, 10 * i + 1, 50);
        const enum extra extra = is_silent ? silent[between(swarm, DRAW_LASTING, 10 * i + 2, 0, 3)]
                                           : gray[between(swarm, DRAW_LASTING, 10 * i + 2, 0, 3)];
        const uint32_t host = (uint32_t)between(swarm, DRAW_LASTING, 10 * i + 3, 0, swarm->data - 1);
        const int64_t at_ns = MS(10) * between(swarm, DRAW_LASTING, 10 * i + 4, 1000, 1900);
        const int64_t to_ns = is_silent ? at_ns + swarm->recovery_ns + S(4) : INT64_MAX;

        /* As many servers as there are copies must stay. */
        if (swarm->data - swarm->gone <= swarm->width || !survivable(swarm, host, at_ns, to_ns))
            continue;
        sim_swarm_occupy(swarm, host, at_ns, to_ns);
        swarm->gone += is_silent;
        (void)extra_fill(swarm, 200 + i, extra, host, at_ns, swarm->scenario->duration_ns);
        if (is_silent && chance(swarm, DRAW_LASTING, 10 * i + 5, 50))
            sim_swarm_retire(swarm, host);
    }
}

/* As many servers as there are copies, or one more, die for good within an interval. Only files that no other server
 * has may be lost. */
void sim_swarm_faults_beyond(struct swarm *swarm)
{
    const uint32_t most = swarm->data - 1;
    const uint32_t more = swarm->replication + (uint32_t)between(swarm, DRAW_BEYOND, 1, 0, 1);
    const uint32_t count = more < most ? more : most;
    const uint32_t first = (uint32_t)between(swarm, DRAW_BEYOND, 2, 0, swarm->data - 1);
    const int64_t at_ns = MS(100) * between(swarm, DRAW_BEYOND, 3, 30, 120);
    struct sim_expect *lost = sim_scenario_expect(swarm->scenario);

    lost->kind = SIM_EXPECT_LOST;
    lost->at_least_seen = true;
    swarm->gone += count;
    for (uint32_t i = 0; i < count; i++) {
        const int64_t later_ns = MS(1) * between(swarm, DRAW_BEYOND, 10 + i, 0, swarm->interval_ns / MS(1));
        struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns + later_ns, 0);

        fault->unsynced = SIM_UNSYNCED_SEEDED;
        sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, (uint16_t)((first + i) % swarm->data));
    }
}

/* After a start, metadata repairs nothing until its warm-up is over. This tells whether enough copies are left for all
 * servers that fail until then, as if none came back. */
static bool survivable_without_repair(const struct swarm *swarm, int64_t from_ns, int64_t back_ns)
{
    const int64_t warm_ns = warm_at(swarm, back_ns);
    uint32_t out = 0;

    for (uint32_t i = 0; i < swarm->windows_count; i++)
        out += swarm->windows[i].to_ns > from_ns && swarm->windows[i].from_ns < warm_ns + swarm->recovery_ns;
    return out < swarm->replication;
}

/* Metadata stalls or restarts, or the power fails for all hosts. */
static void meta_faults(struct swarm *swarm)
{
    const int64_t at_ns = MS(10) * between(swarm, DRAW_META, 1, 150, 1400);
    const uint64_t which = sim_below(swarm_draw(swarm, DRAW_META, 0), 100);
    struct sim_fault *fault;

    if (which < 20) {
        fault = sim_swarm_fault(swarm, SIM_FAULT_PAUSE, at_ns, MS(10) * between(swarm, DRAW_META, 2, 20, 400));
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
    } else if (which < 40) {
        const int64_t for_ns = MS(10) * between(swarm, DRAW_META, 2, 10, 200);

        if (!survivable_without_repair(swarm, at_ns, at_ns + for_ns))
            return;
        fault = sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns, for_ns);
        fault->unsynced = SIM_UNSYNCED_SEEDED;
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
    } else if (which < 55 && swarm->windows_count <= 1 && swarm->gone == 0) {
        fault = sim_swarm_fault(swarm, SIM_FAULT_CRASH, S(16), MS(10) * between(swarm, DRAW_META, 2, 10, 300));
        fault->unsynced = SIM_UNSYNCED_LOSE;
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
        sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_DATA, 0);
    }
}

/* In a fifth of the seeds an operator has blocks moved to emptier data servers, before and after they have failed. */
static void rebalances(struct swarm *swarm)
{
    for (uint32_t i = 0; i < 3 && chance(swarm, DRAW_REBALANCE, 0, 20); i++) {
        const int64_t at_ns = MS(100) * between(swarm, DRAW_REBALANCE, 1 + i, 20 + 50 * i, 70 + 50 * i);

        sim_host_refs_add(&sim_swarm_fault(swarm, SIM_FAULT_REBALANCE, at_ns, 0)->hosts, SIM_HOST_META, 0);
    }
}

void sim_swarm_faults(struct swarm *swarm)
{
    rebalances(swarm);
    if (chance(swarm, DRAW_DAY, 0, DAY_PERCENT)) {
        if (sim_swarm_day(swarm))
            return;
    } else if (chance(swarm, DRAW_STORM, 0, STORM_PERCENT)) {
        sim_swarm_storm(swarm);
        return;
    } else if (chance(swarm, DRAW_STORM, 1, RECOVERY_PERCENT)) {
        sim_swarm_recovery(swarm);
        return;
    }
    note_meta_away(swarm);
    mix(swarm);
    main_crash(swarm);
    lasting(swarm);
    extras(swarm);
    seconds(swarm);
    if (!swarm->meta_has_its_day)
        meta_faults(swarm);
}
