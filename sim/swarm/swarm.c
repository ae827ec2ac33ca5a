#include "sim/swarm/swarm_internal.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "sim/scenario/scenario_write.h"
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

/* Percentage of seeds whose clients seal what they store. What the cluster holds at the beginning is not sealed. */
#define SEALED_PERCENT 15

#define AIMED_PERCENT 50
#define VICTIM_PERCENT 60
#define OUTAGES_PERCENT 90
#define REBOOTS_PERCENT 10
#define EXTERNAL_PERCENT 25 /* of the seeds with etcd */
#define TINY_LOGS_PERCENT 90
#define LOG_BYTES_MIN 16384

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

/* Sets what must not be arbitrary, because seeds would take too long. */
static void limits(const struct swarm *swarm, struct dfs_settings *settings)
{
    const struct dfs_settings before = *settings;
    struct dfs_settings_conflict conflict;

    settings->repair_bandwidth_bytes_per_s =
        chance(swarm, DRAW_LIMITS, 0, 15) ? 1000000 * between(swarm, DRAW_LIMITS, 1, 20, 100) : 0;
    if (chance(swarm, DRAW_LIMITS, 2, 50))
        settings->upload_lease_ns = S(1) * between(swarm, DRAW_LIMITS, 3, 4, 15);
    if (chance(swarm, DRAW_LIMITS, 4, 50)) {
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
    const int64_t usual_log_bytes = words->bounds.data_log_bytes;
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
    if (chance(swarm, DRAW_CLUSTER, 6, SEALED_PERCENT))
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
    if (words->bounds.data_log_bytes == usual_log_bytes && chance(swarm, DRAW_CLUSTER, 7, TINY_LOGS_PERCENT))
        words->bounds.data_log_bytes = LOG_BYTES_MIN << between(swarm, DRAW_CLUSTER, 8, 0, 3);
    const enum dfs_status status = dfs_settings_check(settings, 0, &conflict);

    DFS_ASSERT(status == DFS_OK);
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

void sim_swarm_holds_nothing(struct swarm *swarm)
{
    struct sim_holds_words *holds = &swarm->scenario->cluster.holds;

    *holds = (struct sim_holds_words){.files = 0};
    dfs_keytable_defaults(dfs_keytable_find(sim_scenario_part("cluster"), "holds")->table, holds);
}

void sim_swarm_allow_losses(struct swarm *swarm)
{
    for (size_t i = 0; i < swarm->scenario->expects_count; i++) {
        if (swarm->scenario->expects[i].kind == SIM_EXPECT_LOST)
            return;
    }
    struct sim_expect *lost = sim_scenario_expect(swarm->scenario);

    lost->kind = SIM_EXPECT_LOST;
    lost->at_least_seen = true;
}

void sim_swarm_prefer_one_metadata(struct swarm *swarm)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;

    if (swarm->metadata_given > 0)
        return;
    cluster->metadata = cluster->auth = 1;
    cluster->colocated = false;
}

/* The scenario ------------------------------------------------------------------------------------------------------------ */

/* The operator predicts exact replies, so no limit may refuse a request or outlast its retries. */
static void allow_for_operator(struct sim_scenario *scenario)
{
    const struct sim_operator_words *admin = &scenario->admin;
    struct sim_bounds *bounds = &scenario->cluster.bounds;
    const int64_t steps = admin->commands + admin->quotas + admin->lifecycle + admin->outages + admin->reboots;

    if (steps + admin->status_ns + admin->accounts_ns + admin->shutdown == 0)
        return;
    raise_to(&bounds->data_writes, WRITES_FEW);
    raise_to(&bounds->meta_uploads, UPLOADS_FEW);
    raise_to(&bounds->meta_removals_per_node, REMOVALS_FEW);
    if (scenario->cluster.sites > 1)
        raise_to(&scenario->cluster.settings.inventory_page, WAN_INVENTORY_PAGE_MIN);
}

/* A server that keeps less room than a mount can queue would refuse acknowledged changes. */
static void allow_for_queues(struct sim_scenario *scenario)
{
    struct sim_cluster_words *cluster = &scenario->cluster;
    const bool operator_has_mounts = scenario->admin.lifecycle + scenario->admin.outages > 0;

    if (!operator_has_mounts && sim_scenario_mounts(scenario) == 0)
        return;
    cluster->bounds.meta_queue_changes = operator_has_mounts ? DFS_META_MOST_queue_changes : cluster->mount.queue;
    cluster->bounds.meta_queue_bytes = DFS_META_MOST_queue_bytes;
}

void sim_swarm_name(uint64_t seed, struct sim_scenario *scenario)
{
    char rest[SIM_TEXT_BYTES / 2];

    (void)snprintf(rest, sizeof rest, "%.*s", (int)sizeof rest - 1,
                   scenario->description + strcspn(scenario->description, "."));
    (void)snprintf(scenario->name, sizeof scenario->name, "swarm-%llu", (unsigned long long)seed);
    (void)snprintf(scenario->description, sizeof scenario->description,
                   "Randomly generated scenario (swarm) for seed %llu%s", (unsigned long long)seed,
                   rest[0] != '\0' ? rest : ".");
}

void sim_swarm_describe(struct swarm *swarm, const char *what, const char *name)
{
    char *description = swarm->scenario->description;
    const size_t bytes = strlen(description);

    (void)snprintf(description + bytes, SIM_TEXT_BYTES - bytes, " %s %s.", what, name);
}

static uint32_t metadata_servers(const struct swarm *swarm)
{
    const int64_t percent = between(swarm, DRAW_CHOICES, 1, 0, 99);

    if (percent < ONE_METADATA_PERCENT)
        return 1;
    return percent < ONE_METADATA_PERCENT + TWO_METADATA_PERCENT ? 2 : 3;
}

/* Without a hedge, a read could wait for a hung disk until its grant expires. A write that waits for a dead server must
 * leave room for its repetition. */
static void allow_for_outages(struct sim_scenario *scenario)
{
    if (scenario->admin.outages + scenario->admin.reboots == 0)
        return;
    raise_to(&scenario->cluster.bounds.client_streams, 2);
    raise_to(&scenario->cluster.bounds.data_writes_per_peer, WRITES_FEW);
}

static bool can_lose_host(const struct sim_cluster_words *cluster)
{
    const struct sim_bounds *bounds = &cluster->bounds;
    const bool has_safe_host = cluster->metadata > 1 || cluster->data >= 3 * cluster->servers_per_host;

    /* With lower limits, a dead peer could occupy the last connection, and an upload would give up before a hung disk
     * is noticed. */
    return has_safe_host && bounds->data_peers_out >= cluster->data && bounds->meta_upload_vain >= PLACEMENTS_FEW;
}

void sim_swarm_words(uint64_t seed, uint32_t metadata, struct sim_scenario *scenario)
{
    struct swarm swarm = {.scenario = scenario, .key = sim_mix(seed, UINT64_C(0x7377617266))};

    swarm.is_default = chance(&swarm, DRAW_CHOICES, 0, DEFAULT_PERCENT);
    swarm.has_victim = chance(&swarm, DRAW_TOPIC, 1, VICTIM_PERCENT);
    swarm.metadata_given = metadata;
    sim_scenario_init(scenario);
    sim_swarm_name(seed, scenario);
    scenario->duration_ns = S(20);
    scenario->settle_ns = STUCK_NS;
    scenario->settle_restarts = true;
    sim_swarm_rows(&swarm, &sim_scenario_table, 0, scenario);
    scenario->cluster.metadata = metadata > 0 ? metadata : metadata_servers(&swarm);
    scenario->admin.heal = true;
    if (chance(&swarm, DRAW_TOPIC, 2, OUTAGES_PERCENT))
        scenario->admin.outages = between(&swarm, DRAW_TOPIC, 3, 1, 3);
    if (chance(&swarm, DRAW_TOPIC, 4, REBOOTS_PERCENT))
        scenario->admin.reboots = between(&swarm, DRAW_TOPIC, 5, 1, 2);
    cluster(&swarm);
    choices(&swarm);
    (chance(&swarm, DRAW_TOPIC, 0, AIMED_PERCENT) ? sim_swarm_aimed : sim_swarm_broad)(&swarm);
    sim_swarm_handovers(&swarm);
    sim_swarm_stream(&swarm);
    sim_swarm_upgrade(&swarm);
    if (scenario->cluster.metadata > 1 && chance(&swarm, DRAW_TOPIC, 6, EXTERNAL_PERCENT))
        scenario->cluster.journal.external = true;
    if (scenario->cluster.sites == 1)
        scenario->between_sites = (struct sim_network){.loss_seen = false};
    if (!can_lose_host(&scenario->cluster))
        scenario->admin.outages = scenario->admin.reboots = 0;
    allow_for_outages(scenario);
    allow_for_queues(scenario);
    allow_for_operator(scenario);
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
