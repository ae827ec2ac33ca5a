/*
 * swarm_days.c - days that operators know: a disk is not mounted, a backup is restored, a drained server is switched
 * off.
 *
 * Four seeds in ten have one such day. It is drawn before all other faults, which avoid it. The plan has to know
 * whether a day destroys copies. Unreadable disks of all servers at once destroy nothing. A fault that destroys copies
 * hits fewer servers than there are copies.
 */
#include "sim/swarm/swarm_internal.h"

#include "core/base/assert.h"
#include "core/wire/message.h"
#include "sim/swarm/swarm_erasure.h"

#include <stdio.h>
#include <string.h>

/* One day of one seed. */
struct day {
    struct swarm *swarm;
    int64_t at_ns;
    int64_t for_ns;
    uint32_t host; /* the data server that the day is about, if there is one */
};

static int64_t number(const struct day *day, uint64_t which, int64_t low, int64_t high)
{
    return between(day->swarm, DRAW_DAY, 100 + which, low, high);
}

static int64_t ms(const struct day *day, uint64_t which, int64_t low, int64_t high)
{
    return MS(1) * number(day, which, low, high);
}

/* Returns the data server that follows `steps` after the day's own. */
static uint32_t other_host(const struct day *day, uint32_t steps)
{
    return (day->host + steps) % day->swarm->data;
}

/* Adds a fault with the defaults of its table. The pointer is valid until the next one is added. */
static struct sim_fault *fault(const struct day *day, enum sim_fault_kind kind, int64_t after_ns, int64_t for_ns)
{
    return sim_swarm_fault(day->swarm, kind, day->at_ns + after_ns, for_ns);
}

static struct sim_fault *fault_of_host(const struct day *day, enum sim_fault_kind kind, int64_t after_ns,
                                       int64_t for_ns, uint32_t host)
{
    struct sim_fault *made = fault(day, kind, after_ns, for_ns);

    sim_host_refs_add(&made->hosts, SIM_HOST_DATA, host);
    return made;
}

static struct sim_fault *fault_of_set(const struct day *day, enum sim_fault_kind kind, int64_t after_ns, int64_t for_ns,
                                      enum sim_host_kind set)
{
    struct sim_fault *made = fault(day, kind, after_ns, for_ns);

    sim_host_refs_add(&made->hosts, set, 0);
    return made;
}

/* Keeps all other faults away from the data servers until the cluster has recovered. */
static void protect_all(const struct day *day, int64_t length_ns)
{
    for (uint32_t i = 0; i < day->swarm->data; i++)
        sim_swarm_occupy(day->swarm, i, day->at_ns, day->at_ns + length_ns + 2 * day->swarm->recovery_ns);
}

/* Crashes as many servers for good as the copies allow, all at once, beginning after the day's own. PUTs must then wait
 * for all copies: a majority could be on these servers alone. */
static void others_die(const struct day *day, int64_t after_ns)
{
    struct sim_cluster_words *words = &day->swarm->scenario->cluster;

    words->settings.ack = DFS_SETTING_ACK_ALL;
    /* Repair gets its usual time before the crashes. That is too short for servers that refuse most copies. */
    words->bounds.data_writes = 256;
    words->bounds.data_copies = 16;
    if (words->sites > 1) /* or for few transfers at a time, if each takes several long round trips */
        words->settings.repair_per_source = words->settings.repair_per_target = words->settings.repair_total = 8;
    /* A server that is already gone still counts if its blocks could not be repaired. */
    const uint32_t unrepaired = sim_swarm_can_rebuild(day->swarm) ? 0 : day->swarm->gone;

    for (uint32_t i = 1; i + unrepaired < day->swarm->replication; i++) {
        struct sim_fault *crash =
            fault_of_host(day, SIM_FAULT_CRASH, after_ns + ms(day, 50 + i, 0, 100), 0, other_host(day, i));

        crash->streams = chance(day->swarm, DRAW_DAY, 150 + i, 50) ? 1 : 0;
        day->swarm->gone++;
    }
}

/* A shorter rush might end before any client asked, and the run would count as vacuous. */
#define RUSH_LEAST_NS S(1)

/* Adds many operations of one kind during this time, beside the usual ones. */
static void rush(const struct day *day, enum sim_operation_kind kind, int64_t from_ns, int64_t for_ns)
{
    struct sim_scenario *scenario = day->swarm->scenario;
    struct sim_work *mix = sim_scenario_work(scenario);
    const struct sim_work *usual = &scenario->works[0];

    mix->is_mix = true;
    mix->from_ns = from_ns;
    mix->to_ns = from_ns + (for_ns > RUSH_LEAST_NS ? for_ns : RUSH_LEAST_NS);
    mix->to_seen = true;
    day->swarm->rush_from_ns = mix->from_ns;
    day->swarm->rush_to_ns = mix->to_ns;
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = 1000000 * number(day, 60, 10, 30);
    mix->paths = usual->paths;
    mix->size = usual->size;
    mix->size_seen = true;
    memset(mix->weights, 0, sizeof mix->weights);
    mix->weights[kind] = 1;
}

/* Disks of metadata ----------------------------------------------------------------------------------------------------------- */

/* Metadata starts on the empty directory below the mount point, several times. */
static void meta_on_nothing(struct day *day)
{
    struct sim_fault *start = fault_of_set(day, SIM_FAULT_START_ON, 0, day->for_ns, SIM_HOST_META);

    start->disk = SIM_START_EMPTY;
    start->starts = number(day, 0, 1, 4);
    protect_all(day, day->for_ns);
}

/* Metadata starts on a backup, and then on its newest directory again. Every data server has seen a newer journal than
 * the backup by then. Otherwise it would rightly accept the backup, and the newest directory would be out of date. */
static void meta_on_backup(struct day *day)
{
    const int64_t heard_ns = 3 * day->swarm->interval_ns + MS(500);
    struct sim_fault *start;

    sim_swarm_prefer_one_metadata(day->swarm);
    day->at_ns = heard_ns + ms(day, 0, 2000, 6000);
    start = fault_of_set(day, SIM_FAULT_START_ON, 0, day->for_ns, SIM_HOST_META);
    start->disk = SIM_START_OLDER;
    start->taken_ns = ms(day, 2, 1000, (day->at_ns - heard_ns) / MS(1));
    start->taken_seen = true;
    start->starts = number(day, 1, 1, 3);
    rush(day, SIM_OP_PUT, start->taken_ns, day->at_ns - start->taken_ns);
    day->swarm->quiet_until_ns = day->at_ns;
    protect_all(day, day->for_ns);
}

/* Syncs are slow, and metadata crashes during one. */
static void meta_syncs_slowly(struct day *day)
{
    fault_of_set(day, SIM_FAULT_SYNC_SLOW, 0, day->for_ns, SIM_HOST_META)->factor = number(day, 2, 5, 100);
    fault_of_set(day, SIM_FAULT_CRASH, ms(day, 0, 200, day->for_ns / MS(1)), ms(day, 1, 100, 1500), SIM_HOST_META)
        ->unsynced = (int)number(day, 3, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_SEEDED);
}

/* Crashes metadata, and with `all` the data servers too. */
static void down(const struct day *day, int64_t after_ns, int64_t for_ns, enum sim_unsynced unsynced, bool all)
{
    struct sim_fault *crash = fault_of_set(day, SIM_FAULT_CRASH, after_ns, for_ns, SIM_HOST_META);

    crash->unsynced = (int)unsynced;
    if (all)
        sim_host_refs_add(&crash->hosts, SIM_HOST_ALL_DATA, 0);
}

/* Processes are killed and start again with the contents of the page cache. Then the power fails. */
static void killed_then_dark(struct day *day)
{
    const bool all = chance(day->swarm, DRAW_DAY, 100, 50);
    const int64_t down_ns = ms(day, 1, 100, 1000);

    down(day, 0, down_ns, SIM_UNSYNCED_CACHED, all);
    down(day, down_ns + ms(day, 2, 0, 3000), ms(day, 3, 100, 2000),
         (enum sim_unsynced)number(day, 4, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_SEEDED), all);
    if (all)
        protect_all(day, S(6));
}

/* Disks of data servers --------------------------------------------------------------------------------------------------------- */

/* One server starts on a wrong disk, for a time or for good. */
static void one_on_another_disk(struct day *day)
{
    const bool for_good = day->swarm->data > day->swarm->replication && chance(day->swarm, DRAW_DAY, 100, 25);
    struct sim_fault *start = fault_of_host(day, SIM_FAULT_START_ON, 0, for_good ? 0 : day->for_ns, day->host);

    start->disk = (int)number(day, 1, SIM_START_EMPTY, for_good ? SIM_START_OTHER : SIM_START_LATE);
    start->taken_seen = start->disk == SIM_START_OLDER;
    if (start->taken_seen)
        start->taken_ns = day->at_ns - ms(day, 2, 100, day->at_ns / MS(1) - 100);
    if (start->disk == SIM_START_OTHER)
        sim_host_refs_add(&start->other, SIM_HOST_DATA, other_host(day, 1));
    if (for_good && start->disk != SIM_START_OLDER)
        sim_swarm_retire(day->swarm, day->host);
    day->swarm->gone += for_good;
    sim_swarm_occupy(day->swarm, day->host, day->at_ns,
                     for_good ? day->at_ns + day->swarm->recovery_ns + S(4)
                              : day->at_ns + day->for_ns + day->swarm->recovery_ns);
}

/* After a reboot of all data servers, no disk is mounted. */
static void all_on_nothing(struct day *day)
{
    struct sim_fault *start = fault_of_set(day, SIM_FAULT_START_ON, 0, day->for_ns, SIM_HOST_ALL_DATA);

    start->disk = chance(day->swarm, DRAW_DAY, 100, 70) ? SIM_START_EMPTY : SIM_START_LATE;
    start->starts = start->disk == SIM_START_EMPTY ? number(day, 1, 1, 3) : 0;
    protect_all(day, day->for_ns);
}

/* All data servers share a mount that is gone for a moment. */
static void all_stores_blink(struct day *day)
{
    const int64_t for_ns = ms(day, 0, 200, 5000);

    (void)fault_of_set(day, SIM_FAULT_DISK_VANISH, 0, for_ns, SIM_HOST_ALL_DATA);
    rush(day, SIM_OP_GET, day->at_ns, for_ns);
    protect_all(day, for_ns);
}

/* All data servers share a controller that resets: reads fail, but the bytes are good. */
static void all_reads_fail(struct day *day)
{
    const int64_t for_ns = ms(day, 0, 500, 4000);
    struct sim_fault *error = fault_of_set(day, SIM_FAULT_DISK_ERROR, 0, for_ns, SIM_HOST_ALL_DATA);

    error->operation = 1 + DFS_DISK_READ;
    if (chance(day->swarm, DRAW_DAY, 101, 30))
        error->ppb = 10000000 * number(day, 3, 50, 99);
    rush(day, SIM_OP_GET, day->at_ns, for_ns);
    protect_all(day, for_ns);
}

/* A disk vanishes. When its copies have been replaced, it comes back with its files, some of which have rotted. Then as many other servers die as the copies
 * allow, and this one gets copies again. */
static void back_with_rot(struct day *day)
{
    const int64_t away_ns = day->swarm->recovery_ns + ms(day, 0, 500, 3000);

    (void)fault_of_host(day, SIM_FAULT_DISK_VANISH, 0, away_ns, day->host);
    fault_of_host(day, SIM_FAULT_BIT_ROT, away_ns + MS(10), 0, day->host)->blocks = number(day, 1, 5, 1000);
    if (chance(day->swarm, DRAW_DAY, 102, 50))
        day->swarm->scenario->cluster.settings.scrub_interval_ns = S(1) * number(day, 2, 10, 60);
    others_die(day, away_ns + day->swarm->recovery_ns + ms(day, 3, 0, 2000));
    protect_all(day, S(20));
}

/* Missing resources, wrong addresses ----------------------------------------------------------------------------------------------- */

static void one_is_exhausted(struct day *day)
{
    (void)fault_of_host(day, SIM_FAULT_EXHAUST, 0, day->for_ns, day->host);
    sim_swarm_occupy(day->swarm, day->host, day->at_ns, day->at_ns + day->for_ns + day->swarm->recovery_ns);
}

static void all_are_exhausted(struct day *day)
{
    const int64_t for_ns = ms(day, 0, 200, 4000);

    (void)fault_of_set(day, SIM_FAULT_EXHAUST, 0, for_ns, SIM_HOST_ALL_DATA);
    rush(day, SIM_OP_GET, day->at_ns, for_ns);
    protect_all(day, for_ns);
}

static void meta_is_exhausted(struct day *day)
{
    (void)fault_of_set(day, SIM_FAULT_EXHAUST, 0, ms(day, 0, 200, 4000), SIM_HOST_META);
}

static void address_is_wrong(struct day *day)
{
    struct sim_fault *wrong = fault_of_host(day, SIM_FAULT_WRONG_ADDRESS, 0, day->for_ns, day->host);

    sim_host_refs_add(&wrong->other, SIM_HOST_META, 0);
    wrong->found = (int)number(day, 0, SIM_FOUND_NOBODY, SIM_FOUND_OTHER_CLUSTER);
    sim_swarm_occupy(day->swarm, day->host, day->at_ns, day->at_ns + day->for_ns + day->swarm->recovery_ns);
}

/* Operators and repair ------------------------------------------------------------------------------------------------------------ */

/* A server is drained and switched off before its copies are elsewhere, or even before it is drained. It does not come
 * back, and later as many others die as the copies allow. */
static void drained_and_off(struct day *day)
{
    struct sim_cluster_words *words = &day->swarm->scenario->cluster;
    const int64_t drain_ns = ms(day, 0, 0, 500);
    const int64_t off_ns =
        chance(day->swarm, DRAW_DAY, 101, 70) ? ms(day, 1, 0, drain_ns / MS(1)) : ms(day, 1, 500, 3000);

    /* With one server more than there are copies, most blocks have a copy on the drained one. */
    words->data = words->erasure ? words->data : words->replication + 1;
    day->swarm->data = (uint32_t)words->data;
    day->host %= day->swarm->data;
    words->settings.maintenance_ns = S(1) * number(day, 2, 20, 60);
    day->swarm->needs_auth = true;
    (void)fault_of_host(day, SIM_FAULT_DRAIN, drain_ns, 0, day->host);
    (void)fault_of_host(day, SIM_FAULT_LEAVE, off_ns, 0, day->host);
    day->swarm->gone++;
    others_die(day, 3000 * MS(1) + day->swarm->recovery_ns + S(3));
    protect_all(day, S(20));
}

/* An update: the data servers stop one after another, each when the one before is back. */
static void updated_in_turn(struct day *day)
{
    const enum sim_fault_kind kind = chance(day->swarm, DRAW_DAY, 100, 60) ? SIM_FAULT_LEAVE : SIM_FAULT_CRASH;
    struct sim_fault *stop = fault_of_set(day, kind, 0, ms(day, 0, 200, 2000), SIM_HOST_ALL_DATA);

    stop->in_turn_seen = true;
    stop->in_turn_ns = sim_swarm_row(day->swarm, swarm_entries("faults"), "in_turn", 0);
    protect_all(day, S(20));
}

/* A server comes back and has many surplus copies. While their removals wait in a queue, other servers die. */
static void back_while_others_die(struct day *day)
{
    struct sim_scenario *scenario = day->swarm->scenario;
    struct dfs_settings *settings = &scenario->cluster.settings;
    int64_t down_ns;
    const int64_t nth = number(day, 4, 3, 10);
    struct sim_fault *delay;
    size_t first;

    /* Surplus copies are removed ten intervals after the return. With this interval, that is before the seed ends. */
    settings->heartbeat_interval_ns = MS(300);
    day->swarm->interval_ns = settings->heartbeat_interval_ns;
    day->at_ns = ms(day, 5, 2500, 3500);
    down_ns = 3 * day->swarm->interval_ns + settings->repair_grace_ns + ms(day, 0, 500, 1500);
    scenario->works[0].paths = 300;
    settings->remove_page = number(day, 3, 1, 4);
    rush(day, SIM_OP_PUT, 0, day->at_ns);
    (void)fault_of_host(day, SIM_FAULT_CRASH, 0, down_ns, day->host);
    /* Late replies fill the queue. A slow disk does not, because it also slows the reads before each removal. */
    delay = sim_swarm_fault(day->swarm, SIM_FAULT_DELAY, 0, S(2));
    delay->triggered = true;
    delay->on.event = SIM_EVENT_TRIMMED;
    delay->on.nth = 1;
    sim_host_refs_add(&delay->from, SIM_HOST_ALL_DATA, 0);
    sim_host_refs_add(&delay->to, SIM_HOST_ALL_META, 0);
    delay->message = DFS_MSG_REMOVE_DONE;
    delay->by_ns = ms(day, 2, 800, 1500); /* until the dead servers are evicted */
    /* The servers after the returned one tend to hold the surplus copies, so crash the servers before it. */
    day->host = other_host(day, day->swarm->data - day->swarm->replication);
    first = scenario->faults_count;
    others_die(day, 0);
    for (size_t i = first; i < scenario->faults_count; i++) {
        scenario->faults[i].triggered = true;
        scenario->faults[i].on.event = SIM_EVENT_TRIMMED;
        scenario->faults[i].on.nth = nth;
        scenario->faults[i].at_ns = 0;
    }
    protect_all(day, S(20));
}

/* Copies rot, are found and reported between their receipts and the commit. All copies may rot, because nothing is
 * committed yet: all commits are late until the rot is found, also those of uploads that are still under way when it
 * begins. If such a commit succeeds, the file is lost. */
static void late_commit(struct day *day)
{
    struct dfs_settings *settings = &day->swarm->scenario->cluster.settings;
    const int64_t rot_ns = ms(day, 0, 1500, 3000);
    struct sim_fault *delay = sim_swarm_fault(day->swarm, SIM_FAULT_DELAY, 0, rot_ns + ms(day, 1, 6000, 8000));
    struct sim_fault *rot;

    sim_host_refs_add(&delay->from, SIM_HOST_ALL_CLIENTS, 0);
    sim_host_refs_add(&delay->to, SIM_HOST_ALL_META, 0);
    delay->message = DFS_MSG_PUT_COMMIT;
    delay->by_ns = rot_ns + ms(day, 2, 4000, 7000);
    rot = sim_swarm_fault(day->swarm, SIM_FAULT_BIT_ROT, rot_ns, 0);
    sim_host_refs_add(&rot->hosts, SIM_HOST_ALL_DATA, 0);
    rot->blocks = 1000;
    rush(day, SIM_OP_PUT, 0, rot_ns);
    day->swarm->rush_to_ns = S(20); /* a client that crashes takes all its waiting commits with it */
    sim_swarm_holds_nothing(day->swarm);
    settings->scrub_interval_ns = S(1);
    settings->request_timeout_ns = S(30);
    settings->upload_lease_ns = S(60);
    /* A data server that remembers few changes joins again and again, and reports the rot too late. */
    day->swarm->scenario->cluster.bounds.data_changes_kept = 1000;
    day->at_ns = 0;
    protect_all(day, S(20));
}

/* Only a client that restores a file notices a mistake with the trash. So these seeds have no other faults. */
static void clock_and_trash(struct day *day)
{
    struct sim_scenario *scenario = day->swarm->scenario;
    struct dfs_settings *settings = &scenario->cluster.settings;
    const bool at_removal = chance(day->swarm, DRAW_DAY, 100, 50);
    const int64_t keep_s = number(day, 1, 60, 300);
    static const struct {
        enum sim_operation_kind kind;
        int64_t at_ns;
    } steps[] = {{SIM_OP_PUT, 0}, {SIM_OP_REMOVE, S(5)}, {SIM_OP_RESTORE, S(17)}};
    struct sim_fault *clock;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == SIM_FAULT_DISK_FULL) /* of erasure coding; the trash would expire early */
            return;
    }
    scenario->cluster.bounds.meta_uploads = 256; /* the PUT must end before the removal, even if it has to be retried */
    settings->trash_keep_ns = S(1) * keep_s;
    settings->token_leeway_ns = S(600);
    settings->token_lifetime_ns = S(3600);
    clock = sim_swarm_fault(day->swarm, SIM_FAULT_CLOCK, at_removal ? S(2) : S(8), at_removal ? S(5) : S(12));
    sim_host_refs_add(&clock->hosts, SIM_HOST_META, 0);
    clock->offset_ns = S(at_removal ? -1 : 1) * (keep_s + number(day, 2, 1, 200));
    clock->offset_seen = true;
    sim_host_refs_add(&sim_swarm_fault(day->swarm, SIM_FAULT_CRASH, S(10), ms(day, 3, 100, 1000))->hosts, SIM_HOST_META,
                      0);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct sim_work *work = sim_scenario_work(scenario);
        struct sim_expect *expect = sim_scenario_expect(scenario);

        work->kind = steps[i].kind;
        work->at_ns = steps[i].at_ns;
        work->client = (struct sim_host_ref){SIM_HOST_CLIENT, 0};
        (void)snprintf(work->path, sizeof work->path, "wanted-back");
        work->size = (struct dfs_spread){.low = 2000, .high = 2000};
        work->size_seen = work->kind == SIM_OP_PUT;
        (void)snprintf(work->id, sizeof work->id, "%s", sim_operation_name(work->kind));
        expect->kind = SIM_EXPECT_OPERATION;
        (void)snprintf(expect->id, sizeof expect->id, "%s", work->id);
        expect->statuses[expect->statuses_count++] = DFS_OK;
    }
}

/* Data servers forward blocks slowly, and so read them again from the disk. The disk refuses some reads, the last while
 * the file gets its name. */
static void passed_on_slowly(struct day *day)
{
    struct sim_scenario *scenario = day->swarm->scenario;
    struct dfs_settings *settings = &scenario->cluster.settings;
    struct sim_fault *link = sim_swarm_fault(day->swarm, SIM_FAULT_LINK, 0, S(19));
    struct sim_fault *error;

    sim_host_refs_add(&link->from, SIM_HOST_ALL_DATA, 0);
    sim_host_refs_add(&link->to, SIM_HOST_ALL_DATA, 0);
    link->network.bandwidth_seen = true;
    link->network.bandwidth_bytes_per_s = 1000000 * number(day, 0, 20, 60);
    error = fault_of_host(day, SIM_FAULT_DISK_ERROR, 0, S(8), day->host);
    error->operation = 1 + DFS_DISK_READ;
    error->ppb = 10000000 * number(day, 1, 40, 80);
    fault_of_host(day, SIM_FAULT_DISK_SLOW, 0, S(8), day->host)->factor = number(day, 2, 4, 12);
    settings->frame_bytes = 16384;
    settings->block_min_bytes = 500000;
    settings->block_max_bytes = 500000;
    settings->upload_lease_ns = S(5);
    scenario->cluster.bounds.data_pass_window = 1;
    scenario->works[0].size = (struct dfs_spread){.low = 100000, .high = 1500000};
    scenario->works[0].rate_millionths = 2000000;
    scenario->works[0].weights[SIM_OP_LOG] = 0; /* only appends of up to 64 KiB are atomic */
    protect_all(day, S(20));
}

/* The days ------------------------------------------------------------------------------------------------------------------------- */

/* The days of the swarm. `weight` is how often a day is drawn compared with the others: rare coincidences need more
 * seeds. */
static const struct {
    void (*draw)(struct day *day);
    uint8_t weight;
    bool of_meta; /* metadata has no other faults */
    bool alone;   /* there are no other faults at all */
} days[] = {
    {meta_on_nothing, .weight = 2, .of_meta = true},
    {meta_on_backup, .weight = 3, .of_meta = true},
    {meta_syncs_slowly, .weight = 2, .of_meta = true},
    {killed_then_dark, .weight = 2, .of_meta = true},
    {one_on_another_disk, .weight = 2},
    {all_on_nothing, .weight = 2},
    {all_stores_blink, .weight = 2},
    {all_reads_fail, .weight = 5},
    {back_with_rot, .weight = 2},
    {one_is_exhausted, .weight = 1},
    {all_are_exhausted, .weight = 1},
    {meta_is_exhausted, .weight = 1, .of_meta = true},
    {address_is_wrong, .weight = 1},
    {drained_and_off, .weight = 6, .of_meta = true},
    {updated_in_turn, .weight = 2},
    {back_while_others_die, .weight = 3, .of_meta = true},
    {late_commit, .weight = 3, .of_meta = true},
    {clock_and_trash, .weight = 2, .alone = true},
    {passed_on_slowly, .weight = 2, .alone = true},
};

#define DAYS (sizeof days / sizeof days[0])

bool sim_swarm_day(struct swarm *swarm)
{
    uint32_t weights = 0;
    uint32_t at;
    size_t which = 0;

    for (size_t i = 0; i < DAYS; i++)
        weights += days[i].weight;
    DFS_ASSERT(weights > 0);
    at = (uint32_t)between(swarm, DRAW_DAY, 1, 0, weights - 1);
    while (at >= days[which].weight)
        at -= days[which++].weight;
    DFS_ASSERT(which < DAYS);
    struct day day = {.swarm = swarm,
                      .at_ns = MS(10) * between(swarm, DRAW_DAY, 2, 250, 700),
                      .for_ns = MS(10) * between(swarm, DRAW_DAY, 3, 50, 600),
                      .host = (uint32_t)between(swarm, DRAW_DAY, 4, 0, swarm->data - 1)};

    swarm->meta_has_its_day = days[which].of_meta;
    days[which].draw(&day);
    return days[which].alone;
}
