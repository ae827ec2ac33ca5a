#include "sim/swarm/swarm_internal.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "sim/scenario/scenario_write.h"
#include "sim/swarm/swarm_control.h"
#include "sim/swarm/swarm_features.h"
#include "sim/swarm/swarm_handovers.h"
#include "sim/swarm/swarm_latent.h"
#include "sim/swarm/swarm_operations.h"
#include "sim/swarm/swarm_pages.h"
#include "sim/swarm/swarm_partial.h"
#include "sim/swarm/swarm_s3.h"
#include "sim/swarm/swarm_packs.h"
#include "sim/swarm/swarm_stream.h"
#include "sim/swarm/swarm_erasure.h"
#include "sim/swarm/swarm_upgrade.h"
#include "core/wire/message.h"

#include <stdio.h>
#include <string.h>

/* Two of three seeds keep the default of a setting. With all settings unusual, one could hide the effects of
 * another. */
#define KNOB_ONE_IN 3

/* There are more internal limits than settings, so each seed changes one in eight: about five. */
#define BOUND_ONE_IN 8

/* Few removals at a time slow the cluster down: each join removes that many blocks of a server, and the next one finds
 * the rest. That takes longer than the operator's commands wait for a server. */
#define REMOVALS_FEW 8

#define WAN_INVENTORY_PAGE_MIN 8

/* A data server that remembers fewer changes keeps rejoining, and an upload with fewer placements fails by itself. */
#define CHANGES_FEW 64
#define PLACEMENTS_FEW 64

/* With fewer writes at a time, data servers can refuse an upload without any fault. An operator's must succeed. */
#define WRITES_FEW 16

/* With fewer uploads at a time, a backlog builds up, and a delayed duplicate request can block all for a lease. */
#define UPLOADS_FEW 4

/* Percentage of seeds with uploads beside the random mix. */
#define STEPS_PERCENT 15

/* Percentages of seeds whose clients append to files, and move folders. */
#define APPEND_PERCENT 40
#define FOLDERS_PERCENT 25

/* Percentage of seeds with programs on mounts. */
#define PROGRAMS_PERCENT 10

/* Percentage of those in which processes also make random system calls. */
#define CALLS_PERCENT 50

/* Percentage of the hosts with properties of their own that are no data servers. */
#define OTHERS_PERCENT 25

/* Percentage of seeds whose clients seal what they store. What the cluster holds at the beginning is not sealed. */
#define SEALED_PERCENT 15

/* Percentage of seeds that lose more servers than the copies allow. */
#define BEYOND_PERCENT 10

#define REBOOTS_PERCENT 80
#define AIMED_PERCENT 50

/* Some incidents then need another `ack`, and some seeds are upgrades. That leaves over half with the default. */
#define DEFAULT_PERCENT 86

/* Of the other seeds, for each choice. */
#define CHOICE_PERCENT 60

#define RECOMMENDED_PERCENT 10

/* The leader cuts no file into blocks below `meta_coded_bytes`, so most files of the other seeds have one block. */
#define SMALL_BLOCKS_PERCENT 85

/* The other seeds have three. Some incidents then need a single metadata server. */
#define ONE_METADATA_PERCENT 26
#define TWO_METADATA_PERCENT 12

/* Of the broad seeds. The operator's final writes are expensive, and aimed seeds have them too. */
#define FINAL_WRITES_PERCENT 15

/* A run is stuck if its outstanding work has not shrunk for this long. */
#define STUCK_NS S(600)

/* Cluster and settings --------------------------------------------------------------------------------------------------- */

static void knobs(struct swarm *swarm, struct dfs_settings *settings)
{
    for (size_t i = 0; i < DFS_SETTING_COUNT; i++) {
        const struct dfs_conf_key *row = &dfs_settings_table.rows[i];
        const struct dfs_settings before = *settings;
        struct dfs_settings_conflict conflict;
        int64_t low;
        int64_t high;

        if (!dfs_settings_knob(i, &low, &high) || swarm_draw(swarm, DRAW_KNOB_WANTED, i) % KNOB_ONE_IN != 0)
            continue;
        dfs_key_put(row, settings, between(swarm, DRAW_KNOB, i, low, high));
        if (dfs_settings_check(settings, 0, &conflict) != DFS_OK)
            *settings = before; /* this value does not go with the others */
    }
}

/* Draws limits so that every order of magnitude is equally likely, because most faults appear with limits of a few.
 * Each is drawn by its name, so that a new one does not change the others. */
void sim_swarm_bounds(const struct swarm *swarm, const char *prefix, uint32_t one_in)
{
    struct sim_bounds *bounds = &swarm->scenario->cluster.bounds;

    for (size_t i = 0; i < sim_bounds_table.count; i++) {
        const struct dfs_conf_key *row = &sim_bounds_table.rows[i];
        const uint64_t number = dfs_hash64(0, row->name, strlen(row->name));
        unsigned magnitudes = 1;

        if (swarm_draw(swarm, DRAW_BOUND_WANTED, number) % one_in != 0 ||
            strncmp(row->name, prefix, strlen(prefix)) != 0)
            continue;
        while (row->min + (INT64_C(1) << magnitudes) <= row->max)
            magnitudes++;
        const int64_t width = (int64_t)1 << sim_below(swarm_draw(swarm, DRAW_BOUND, number), magnitudes);

        dfs_key_put(row, bounds, between(swarm, DRAW_BOUND, ~number, row->min, row->min + width - 1));
    }
}

/* Sets what must not be arbitrary: the plan of the faults relies on it, and seeds would take too long. */
static void limits(const struct swarm *swarm, struct dfs_settings *settings)
{
    const struct dfs_settings before = *settings;
    struct dfs_settings_conflict conflict;

    /* The plan expects a repair within seconds. */
    settings->repair_bandwidth_bytes_per_s =
        chance(swarm, DRAW_LIMITS, 0, 15) ? 1000000 * between(swarm, DRAW_LIMITS, 1, 20, 100) : 0;
    if (chance(swarm, DRAW_LIMITS, 2, 50))
        settings->upload_lease_ns = S(1) * between(swarm, DRAW_LIMITS, 3, 4, 15);
    if (chance(swarm, DRAW_LIMITS, 4, 50) || swarm->beyond) {
        settings->request_timeout_ns = S(1) * between(swarm, DRAW_LIMITS, 5, 5, 8);
        settings->hop_timeout_ns = MS(100) * between(swarm, DRAW_LIMITS, 8, 5, 40);
        settings->connect_timeout_ns = MS(100) * between(swarm, DRAW_LIMITS, 9, 5, 30);
    }
    if (chance(swarm, DRAW_LIMITS, 6, 15))
        settings->conns_max = between(swarm, DRAW_LIMITS, 7, 24, 64);
    if (dfs_settings_check(settings, 0, &conflict) != DFS_OK)
        *settings = before;
}

static void cluster(struct swarm *swarm)
{
    struct sim_cluster_words *words = &swarm->scenario->cluster;
    struct dfs_settings *settings = &words->settings;
    struct dfs_settings_conflict conflict;

    settings->scrypt_n = 16;
    settings->block_min_bytes = 2000;
    settings->block_max_bytes = 40000;
    settings->repair_grace_ns = S(1);
    settings->upload_lease_ns = S(30);
    knobs(swarm, settings);
    /* A seed should take a tenth of a second. So intervals are around half a second, and all waits end within the time
     * to settle. */
    settings->heartbeat_interval_ns = MS(100) * between(swarm, DRAW_CLUSTER, 0, 3, 10);
    settings->repair_grace_ns = MS(500) * between(swarm, DRAW_CLUSTER, 1, 0, 5);
    settings->maintenance_ns = S(1) * between(swarm, DRAW_CLUSTER, 2, 0, 10);
    limits(swarm, settings);
    if (chance(swarm, DRAW_SEALED, 0, SEALED_PERCENT))
        settings->data_transport = DFS_SETTING_DATA_TRANSPORT_SEALED;
    sim_swarm_bounds(swarm, "", BOUND_ONE_IN);
    if (chance(swarm, DRAW_CLUSTER, 5, SMALL_BLOCKS_PERCENT))
        words->bounds.meta_coded_bytes = settings->block_min_bytes;
    raise_to(&words->bounds.data_changes_kept, CHANGES_FEW);
    raise_to(&words->bounds.meta_upload_vain, PLACEMENTS_FEW);
    words->replication = between(swarm, DRAW_CLUSTER, 3, 2, 3);
    words->replication_seen = true;
    settings->replication = words->replication;
    words->data = words->replication + between(swarm, DRAW_CLUSTER, 4, 1, 4);
    if (words->sites == 1)
        swarm->scenario->between_sites = (struct sim_network){.loss_seen = false};
    const enum dfs_status status = dfs_settings_check(settings, 0, &conflict);

    DFS_ASSERT(status == DFS_OK);
    swarm->interval_ns = settings->heartbeat_interval_ns;
    swarm->recovery_ns = 3 * swarm->interval_ns + settings->repair_grace_ns + S(3);
    swarm->data = (uint32_t)words->data;
    swarm->replication = swarm->width = (uint32_t)words->replication;
}

/* The alternatives to the defaults that an administrator can choose. */
static void choices(const struct swarm *swarm)
{
    enum { PRIVATE = 2, SOFT, ACK, ACK_WORD, KEEP, BLOCK_FILES, WARN, RECOMMENDED };
    struct sim_cluster_words *words = &swarm->scenario->cluster;

    words->settings.ack = DFS_SETTING_ACK_AVAILABLE;
    words->recommended = chance(swarm, DRAW_CHOICES, RECOMMENDED, RECOMMENDED_PERCENT);
    if (swarm->is_default)
        return;
    if (chance(swarm, DRAW_CHOICES, PRIVATE, CHOICE_PERCENT)) {
        words->settings.mount_mode = DFS_MOUNT_PRIVATE;
        words->mount.posix = 0;
    }
    if (chance(swarm, DRAW_CHOICES, ACK, CHOICE_PERCENT))
        words->settings.ack = (int)between(swarm, DRAW_CHOICES, ACK_WORD, DFS_SETTING_ACK_ALL, DFS_SETTING_ACK_QUORUM);
    words->mount.hard = !chance(swarm, DRAW_CHOICES, SOFT, CHOICE_PERCENT);
    words->settings.trash_when_full = !chance(swarm, DRAW_CHOICES, KEEP, CHOICE_PERCENT);
    words->settings.risky_copies = !chance(swarm, DRAW_CHOICES, WARN, CHOICE_PERCENT);
    words->block_files = chance(swarm, DRAW_CHOICES, BLOCK_FILES, CHOICE_PERCENT);
}

/* An upload that is acknowledged by a quorum may have no other replicas yet. */
static void keep_quorums_alive(const struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    if (swarm->beyond || swarm->gone <= swarm->replication / 2)
        return;
    scenario->cluster.settings.ack = DFS_SETTING_ACK_ALL;
    for (size_t i = 0; i < scenario->works_count; i++)
        scenario->works[i].ack = 0;
}

/* A hard mount would wait forever for a lost block, or for enough servers to write to. */
static void keep_mounts_moving(const struct swarm *swarm)
{
    if (swarm->beyond || swarm->data < swarm->gone + swarm->replication)
        swarm->scenario->cluster.mount.hard = false;
}

/* Uploads of one or all clients that may come again and again. */
static void steps(struct swarm *swarm)
{
    struct sim_work *step = sim_scenario_work(swarm->scenario);

    sim_swarm_rows(swarm, swarm_entries("workload"), 0, step);
    step->kind = SIM_OP_PUT;
    step->at_ns = MS(10) * between(swarm, DRAW_STEP, 1, 0, 900);
    (void)snprintf(step->path, sizeof step->path, "steps/{client}/{n}");
    sim_host_refs_add(&step->clients, chance(swarm, DRAW_STEP, 2, 50) ? SIM_HOST_ALL_CLIENTS : SIM_HOST_CLIENT, 0);
    if (step->repeat.every_ns == 0)
        step->repeat = (struct sim_repeat){0};
}

/* Folders are moved while files are stored in them. There are few of both, so that clients meet. */
static void folders(const struct swarm *swarm, struct sim_work *mix)
{
    static const enum sim_operation_kind kinds[] = {SIM_OP_MKDIR, SIM_OP_RMDIR,      SIM_OP_RENAME,
                                                    SIM_OP_LINK,  SIM_OP_ATTRIBUTES, SIM_OP_READ_FOLDER};

    mix->folders = between(swarm, DRAW_FOLDERS, 0, 1, 4);
    mix->paths = between(swarm, DRAW_FOLDERS, 1, 1, 6);
    mix->in_folder = chance(swarm, DRAW_FOLDERS, 2, 50);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        mix->weights[kinds[i]] = between(swarm, DRAW_FOLDERS, 4 + i, 0, 2);
    mix->weights[SIM_OP_RENAME]++;
    mix->weights[SIM_OP_MKDIR]++;
    mix->weights[SIM_OP_PUT] = 10;
}

/* Programs share a few files through mounts. */
static void programs(const struct swarm *swarm, struct sim_work *mix)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;

    cluster->mounts = between(swarm, DRAW_PROGRAMS, 0, 1, cluster->clients);
    mix->paths = between(swarm, DRAW_PROGRAMS, 1, 1, 3);
    for (unsigned kind = SIM_OP_PROGRAMS; kind < SIM_OP_CALLS; kind++)
        mix->weights[kind] = between(swarm, DRAW_PROGRAMS, 2 + kind, 0, 3);
    mix->weights[SIM_OP_READ] += 3;
    if (chance(swarm, DRAW_CALLS, 0, CALLS_PERCENT))
        mix->weights[SIM_OP_CALLS] = between(swarm, DRAW_CALLS, 1, 4, 12);
}

struct sim_work *sim_swarm_step(struct swarm *swarm, enum sim_operation_kind kind, int64_t at_ns, const char *path)
{
    struct sim_work *step = sim_scenario_work(swarm->scenario);

    step->kind = kind;
    step->at_ns = at_ns;
    step->client = (struct sim_host_ref){.kind = SIM_HOST_CLIENT};
    step->size = (struct dfs_spread){.low = 1000, .high = 1000};
    step->size_seen = sim_operation_has_size(kind);
    (void)snprintf(step->path, sizeof step->path, "%s", path);
    return step;
}

static void workload(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_work *mix = sim_scenario_work(scenario);

    mix->is_mix = true;
    mix->from_ns = 0;
    mix->to_ns = scenario->duration_ns;
    mix->clients.count = 0;
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = 1000000 * between(swarm, DRAW_WORK, 0, 2, 6);
    mix->paths = between(swarm, DRAW_WORK, 1, 3, 40);
    mix->size = (struct dfs_spread){
        .low = 0, .high = 1000 * between(swarm, DRAW_WORK, 2, 4, chance(swarm, DRAW_WORK, 10, 30) ? 120 : 20)};
    mix->size_seen = true;
    memset(mix->weights, 0, sizeof mix->weights);
    mix->weights[SIM_OP_PUT] = 5;
    mix->weights[SIM_OP_GET] = 4;
    mix->weights[SIM_OP_STAT] = between(swarm, DRAW_WORK, 8, 0, 2);
    mix->weights[SIM_OP_LOGIN] = chance(swarm, DRAW_WORK, 9, 10);
    mix->weights[SIM_OP_RANGE_GET] = between(swarm, DRAW_WORK, 3, 0, 1);
    mix->weights[SIM_OP_LIST] = between(swarm, DRAW_WORK, 4, 0, 1);
    mix->weights[SIM_OP_MOVE] = between(swarm, DRAW_WORK, 5, 0, 1);
    mix->weights[SIM_OP_REMOVE] = between(swarm, DRAW_WORK, 6, 0, 1);
    mix->weights[SIM_OP_ABORT_PUT] = chance(swarm, DRAW_WORK, 7, 30);
    mix->weights[SIM_OP_APPEND] = chance(swarm, DRAW_FOLDERS, 20, APPEND_PERCENT);
    if (chance(swarm, DRAW_FOLDERS, 21, FOLDERS_PERCENT))
        folders(swarm, mix);
    if (chance(swarm, DRAW_PROGRAMS, 100, PROGRAMS_PERCENT))
        programs(swarm, mix);
    const bool in_folder = mix->in_folder; /* adding a step may reallocate `mix` */

    if (in_folder)
        (void)sim_swarm_step(swarm, SIM_OP_MKDIR, 0, "mix/f0");
    if (in_folder || swarm->beyond) /* the mix may store nothing */
        (void)sim_swarm_step(swarm, SIM_OP_PUT, 0, "first");
    if (chance(swarm, DRAW_STEP, 0, STEPS_PERCENT))
        steps(swarm);
}

/* Hosts that are not like the others --------------------------------------------------------------------------------------- */

/* Whether a data server may join later: the others must be enough for all copies until then, whoever else fails. */
static bool may_be_late(const struct swarm *swarm, uint32_t host, uint32_t late)
{
    for (uint32_t i = 0; i < swarm->windows_count; i++) {
        if (swarm->windows[i].host == host)
            return false;
    }
    return !swarm->beyond && swarm->data > swarm->replication + swarm->windows_count + late;
}

/* Says whom the drawn entries of `hosts` are about. The faults must be known: a day may change the number of servers. */
static void unlike_hosts(struct swarm *swarm)
{
    struct sim_cluster_words *words = &swarm->scenario->cluster;
    uint32_t late = 0;

    for (size_t i = 0; i < words->owns_count; i++) {
        struct sim_own *own = &words->owns[i];
        const uint32_t host = (uint32_t)between(swarm, DRAW_UNLIKE, 4 * i, 0, swarm->data - 1);

        if (chance(swarm, DRAW_UNLIKE, 4 * i + 1, OTHERS_PERCENT)) { /* they have a port and a place */
            const uint32_t other = host % (2 + (uint32_t)words->clients);

            *own = (struct sim_own){.bandwidth_bytes_per_s = own->bandwidth_bytes_per_s};
            sim_host_refs_add_number(&own->hosts, sim_scenario_hosts(swarm->scenario),
                                     other < 2 ? other : swarm->data + other);
        } else {
            sim_host_refs_add(&own->hosts, SIM_HOST_DATA, host);
        }
        own->zone_seen = chance(swarm, DRAW_UNLIKE, 4 * i + 2, 50);
        own->zone =
            (struct sim_host_ref){SIM_HOST_ZONE, (uint16_t)between(swarm, DRAW_UNLIKE, 4 * i + 3, 0, words->zones - 1)};
        if (own->joins_seen && !may_be_late(swarm, host, late)) {
            own->joins_seen = false;
            own->joins_ns = 0;
        }
        late += own->joins_seen;
    }
}

/* The scenario ------------------------------------------------------------------------------------------------------------ */

/* The operator predicts exact replies, so no limit may refuse a request or outlast its retries. */
static void allow_for_operator(struct sim_scenario *scenario)
{
    const struct sim_operator_words *admin = &scenario->admin;
    struct sim_bounds *bounds = &scenario->cluster.bounds;

    if (admin->commands + admin->quotas + admin->lifecycle + admin->status_ns + admin->accounts_ns + admin->shutdown ==
        0)
        return;
    raise_to(&bounds->data_writes, WRITES_FEW);
    raise_to(&bounds->meta_uploads, UPLOADS_FEW);
    raise_to(&bounds->meta_removals_per_node, REMOVALS_FEW);
    if (scenario->cluster.sites > 1)
        raise_to(&scenario->cluster.settings.inventory_page, WAN_INVENTORY_PAGE_MIN);
}

static void broad(struct swarm *swarm)
{
    struct sim_operator_words *admin = &swarm->scenario->admin;

    if (!chance(swarm, DRAW_TOPIC, 1, FINAL_WRITES_PERCENT))
        admin->commands = admin->quotas = admin->lifecycle = 0;
    if (admin->lifecycle == 0)
        admin->lifecycle_acls = 0;
    workload(swarm);
    sim_swarm_erasure(swarm);
    if ((!swarm->has_shards && sim_swarm_disputes(swarm)) || sim_swarm_power_cuts(swarm)) {
        unlike_hosts(swarm);
        return;
    }
    sim_swarm_async(swarm);
    if (sim_swarm_latent(swarm)) {
        unlike_hosts(swarm);
        return;
    }
    if (swarm->beyond)
        sim_swarm_faults_beyond(swarm);
    else if (!sim_swarm_forged(swarm) && !sim_swarm_partial(swarm) && !sim_swarm_obstructed(swarm))
        sim_swarm_faults(swarm);
    keep_quorums_alive(swarm);
    keep_mounts_moving(swarm);
    unlike_hosts(swarm);
    sim_swarm_auth(swarm);
    if (!swarm->has_shards)
        sim_swarm_features(swarm);
    sim_swarm_control(swarm);
    sim_swarm_s3(swarm);
    sim_swarm_trees(swarm);
    sim_swarm_pages(swarm);
    sim_swarm_metadata(swarm);
    sim_swarm_fast_disks(swarm);
}

/* A server that keeps less room than a mount can queue would refuse acknowledged changes. */
static void allow_for_queues(struct sim_scenario *scenario)
{
    struct sim_cluster_words *cluster = &scenario->cluster;
    const bool operator_has_mounts = scenario->admin.lifecycle > 0;

    if (!operator_has_mounts && sim_scenario_mounts(scenario) == 0)
        return;
    cluster->bounds.meta_queue_changes = operator_has_mounts ? DFS_META_MOST_queue_changes : cluster->mount.queue;
    cluster->bounds.meta_queue_bytes = DFS_META_MOST_queue_bytes;
}

void sim_swarm_name(uint64_t seed, struct sim_scenario *scenario)
{
    (void)snprintf(scenario->name, sizeof scenario->name, "swarm-%llu", (unsigned long long)seed);
    (void)snprintf(scenario->description, sizeof scenario->description,
                   "Randomly generated scenario (swarm) for seed %llu.", (unsigned long long)seed);
}

static uint32_t metadata_servers(const struct swarm *swarm)
{
    const int64_t percent = between(swarm, DRAW_CHOICES, 1, 0, 99);

    if (percent < ONE_METADATA_PERCENT)
        return 1;
    return percent < ONE_METADATA_PERCENT + TWO_METADATA_PERCENT ? 2 : 3;
}

void sim_swarm_words(uint64_t seed, uint32_t metadata, struct sim_scenario *scenario)
{
    struct swarm swarm = {.scenario = scenario, .key = sim_mix(seed, UINT64_C(0x7377617266))};
    const bool is_aimed = chance(&swarm, DRAW_TOPIC, 0, AIMED_PERCENT);

    swarm.is_default = chance(&swarm, DRAW_CHOICES, 0, DEFAULT_PERCENT);
    swarm.metadata_given = metadata;
    swarm.metadata = metadata > 0 ? metadata : metadata_servers(&swarm);
    swarm.beyond = !is_aimed && chance(&swarm, DRAW_BEYOND, 0, BEYOND_PERCENT);
    sim_scenario_init(scenario);
    sim_swarm_name(seed, scenario);
    scenario->duration_ns = S(20);
    scenario->settle_ns = STUCK_NS;
    scenario->settle_restarts = true;
    sim_swarm_rows(&swarm, &sim_scenario_table, 0, scenario);
    cluster(&swarm);
    choices(&swarm);
    (is_aimed ? sim_swarm_aimed : broad)(&swarm);
    sim_swarm_handovers(&swarm);
    sim_swarm_packs(&swarm);
    sim_swarm_stream(&swarm);
    sim_swarm_upgrade(&swarm);
    allow_for_queues(scenario);
    allow_for_operator(scenario);
    if (chance(&swarm, DRAW_TOPIC, 2, REBOOTS_PERCENT))
        scenario->admin.reboots = between(&swarm, DRAW_TOPIC, 3, 1, 3);
}

/* A run does not have to explain why a drawn fault or step had no effect: only entries with a line must have one. */
static void forget_lines(struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->works_count; i++)
        scenario->works[i].line = 0;
    for (size_t i = 0; i < scenario->faults_count; i++)
        scenario->faults[i].line = 0;
    for (size_t i = 0; i < scenario->expects_count; i++)
        scenario->expects[i].line = 0;
    scenario->s3.line = 0;
}

void sim_swarm_draw(uint64_t seed, uint32_t metadata, struct sim_scenario *scenario)
{
    struct sim_scenario words;
    struct dfs_conf_error error;

    sim_swarm_words(seed, metadata, &words);
    char *text = sim_scenario_text(&words);

    sim_scenario_close(&words);
    if (sim_scenario_read(scenario, words.name, text, strlen(text), seed, &error) != DFS_OK) {
        (void)fprintf(stderr, "dfs-sim: internal error: the random scenario for seed %llu is invalid: %s\n%s",
                      (unsigned long long)seed, error.text, text);
        dfs_unreachable("the randomly generated scenario is invalid");
    }
    dfs_free(text);
    forget_lines(scenario);
}
