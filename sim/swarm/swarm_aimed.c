/*
 * swarm_aimed.c - seeds that test one subsystem: a small cluster, a few busy seconds with tiny files, and a storm on
 * that subsystem's state machines and messages.
 */
#include "sim/swarm/swarm_internal.h"

#include "core/meta/failover/servers.h"
#include "core/wire/message.h"

#include <stdio.h>
#include <string.h>

#define BUSY_NS S(6)
#define OP(NAME) (UINT64_C(1) << SIM_OP_##NAME)

/* Has all kinds in `always`, and a random subset of `sometimes`: one kind can undo the state that another needs. */
static struct sim_work *add_mix(struct storm *storm, int64_t rate, uint64_t always, uint64_t sometimes)
{
    struct sim_work *mix = sim_scenario_work(scenario_of(storm));

    mix->is_mix = mix->size_seen = mix->to_seen = true;
    mix->to_ns = scenario_of(storm)->duration_ns;
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = 1000000 * roll(storm, (rate + 1) / 2, rate);
    mix->paths = 1 + magnitude(storm, 3);
    mix->size = (struct dfs_spread){.low = 0, .high = 500 * magnitude(storm, 4)};
    for (unsigned kind = 0; kind < SIM_OP_COUNT; kind++)
        mix->weights[kind] = (always >> kind & 1) != 0 ? 4 : (sometimes >> kind & 1) != 0 ? roll(storm, 0, 3) : 0;
    return mix;
}

/* Topics ----------------------------------------------------------------------------------------------------------- */

/* A data server is evicted while plans or receipts that name it are on their way. */
static void outdate_transfers(struct storm *storm)
{
    static const uint32_t messages[] = {DFS_MSG_PUT_COMMIT, DFS_MSG_PUT_COMMIT, DFS_MSG_GET_PLAN, DFS_MSG_PUT_PLAN};
    const int64_t eviction_ns = 4 * scenario_of(storm)->cluster.settings.heartbeat_interval_ns;
    struct sim_fault *delay = sim_swarm_fault(storm->swarm, SIM_FAULT_DELAY, S(1), S(1));

    delay->message = ONE_OF(storm, messages);
    delay->by_ns = S(1) + eviction_ns;
    sim_host_refs_add(&delay->from, SIM_HOST_ALL, 0);
    struct sim_fault *crash = sim_swarm_fault(storm->swarm, SIM_FAULT_CRASH, S(2), S(2) + eviction_ns);

    for (int64_t i = roll(storm, 1, scenario_of(storm)->cluster.replication); i > 0; i--)
        sim_host_refs_add(&crash->hosts, SIM_HOST_DATA, (uint32_t)i);
    raise_to(&scenario_of(storm)->duration_ns, S(5) + eviction_ns);
}

static void transfers(struct storm *storm)
{
    struct dfs_settings *settings = &scenario_of(storm)->cluster.settings;
    const bool has_chunks = one_in(storm, 4);

    if (has_chunks)
        settings->block_min_bytes = settings->block_max_bytes = DFS_CHUNK_BYTES / 2 * roll(storm, 2, 6);
    if (one_in(storm, 4))
        settings->data_transport = DFS_SETTING_DATA_TRANSPORT_SEALED;
    for (int i = 0; i < 2; i++) {
        struct sim_work *mix =
            add_mix(storm, has_chunks ? 3 : 8, OP(PUT) | OP(GET), OP(RANGE_GET) | OP(APPEND) | OP(ABORT_PUT));

        mix->size.high = has_chunks ? 2 * settings->block_max_bytes : 4 * mix->size.high;
        if (one_in(storm, 4)) /* at the edge of a block */
            mix->size =
                (struct dfs_spread){.low = settings->block_min_bytes - 1, .high = settings->block_min_bytes + 1};
        mix->ack = (int)roll(storm, 0, 2);
        mix->stream = one_in(storm, 3);
        mix->if_absent = one_in(storm, 6);
    }
    if (one_in(storm, 2))
        outdate_transfers(storm);
    sim_swarm_bounds(storm->swarm, one_in(storm, 2) ? "client_" : "data_", 3);
    sim_swarm_async(storm->swarm);
}

static void trash(struct storm *storm)
{
    (void)add_mix(storm, 30, OP(PUT) | OP(REMOVE),
                  OP(GET) | OP(STAT) | OP(LIST) | OP(MOVE) | OP(APPEND) | OP(RESTORE) | OP(PURGE));
    if (one_in(storm, 2))
        scenario_of(storm)->cluster.settings.trash_keep_ns = S(roll(storm, 0, 4));
    sim_swarm_regular_backups(storm->swarm);
    sim_swarm_bounds(storm->swarm, "meta_", 5);
}

static struct sim_quota *add_quota(struct storm *storm)
{
    return &sim_swarm_fault(storm->swarm, SIM_FAULT_QUOTA, 0, scenario_of(storm)->duration_ns)->quota;
}

/* Several accounts produce far more trash than a directory, a quota or the disks allow. */
static void full_trash(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    struct sim_work *mix = add_mix(storm, 40, OP(PUT) | OP(REMOVE), OP(GET) | OP(APPEND) | OP(COPY) | OP(RESTORE));
    struct sim_quota *quota = add_quota(storm);

    cluster->settings.trash_when_full = 1;
    cluster->settings.trash_keep_ns = S(30);
    mix->weights[SIM_OP_PUT] = 10;
    (void)snprintf(quota->directory, sizeof quota->directory, "mix");
    quota->trash_seen = true;
    quota->trash_bytes = one_in(storm, 2) ? mix->size.high * roll(storm, 0, 12) : INT32_MAX;
    if (one_in(storm, 3)) {
        cluster->capacity_bytes = 1000000;
        cluster->settings.block_min_bytes = cluster->settings.block_max_bytes = DFS_CHUNK_BYTES;
        mix->size.high = 50000;
        mix->weights[SIM_OP_APPEND] = 0;
    } else if (!one_in(storm, 4)) {
        quota = add_quota(storm);
        (void)snprintf(quota->account, sizeof quota->account, "c1");
        quota->files_seen = one_in(storm, 3);
        quota->bytes_seen = !quota->files_seen;
        *(quota->files_seen ? &quota->files : &quota->bytes) =
            roll(storm, 3, 9) * (quota->files_seen ? 1 : mix->size.high);
    }
    sim_swarm_regular_backups(storm->swarm);
    sim_swarm_bounds(storm->swarm, "meta_", 12);
}

static void names(struct storm *storm)
{
    struct sim_work *mix = add_mix(storm, 40, OP(PUT) | OP(RENAME),
                                   OP(GET) | OP(STAT) | OP(LIST) | OP(MOVE) | OP(REMOVE) | OP(APPEND) | OP(MKDIR) |
                                       OP(RMDIR) | OP(LINK) | OP(ATTRIBUTES) | OP(READ_FOLDER));

    mix->folders = roll(storm, 1, 2);
    mix->paths = roll(storm, 1, 4);
    sim_swarm_async(storm->swarm);
}

/* A standby is down until the journal is trimmed, so it fetches a checkpoint. Or the only server's disk fills. */
static void metadata_store(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    const bool has_standby = scenario_of(storm)->cluster.metadata > 1;
    const int64_t at_ns = MS(roll(storm, 200, 2000));
    const int64_t for_ns =
        has_standby ? (int64_t)META_SERVER_SILENCE_NS + S(roll(storm, 1, 3)) : MS(roll(storm, 50, 3000));

    (void)add_mix(storm, has_standby ? 8 : 30, OP(PUT) | OP(RENAME), OP(GET) | OP(REMOVE) | OP(MKDIR) | OP(ATTRIBUTES));
    scenario->cluster.settings.checkpoint_every_bytes = 4096 * magnitude(storm, 2);
    struct sim_fault *fault =
        sim_swarm_fault(storm->swarm, has_standby ? SIM_FAULT_CRASH : SIM_FAULT_DISK_FULL, at_ns, for_ns);

    if (!has_standby && one_in(storm, 2)) {
        fault->kind = SIM_FAULT_DISK_ERROR;
        fault->operation = 1 + DFS_DISK_WRITE;
        fault->no_space = true;
    }
    add_host(&fault->hosts, HOST(META, scenario_of(storm)->cluster.metadata - 1));
    raise_to(&scenario->duration_ns, at_ns + for_ns + S(3));
    scenario->works[0].to_ns = scenario->duration_ns;
    if (has_standby && one_in(storm, 2)) {
        fault = sim_swarm_fault(storm->swarm, SIM_FAULT_DROP, at_ns + for_ns, S(3));
        fault->message = one_in(storm, 3) ? DFS_MSG_BACKUP_FILES : DFS_MSG_BACKUP_DATA;
        fault->count = 1;
        sim_host_refs_add(&fault->from, SIM_HOST_ALL, 0);
    }
}

static void snapshots(struct storm *storm)
{
    names(storm);
    int64_t *weights = scenario_of(storm)->works[0].weights;

    weights[SIM_OP_COPY] = roll(storm, 0, 8);
    if (one_in(storm, 2)) {
        scenario_of(storm)->admin.snapshots_ns = MS(roll(storm, 20, 80));
    } else {
        weights[SIM_OP_SNAPSHOT] = roll(storm, 1, 3);
        weights[SIM_OP_DELETE_SNAPSHOT] = roll(storm, 0, 2);
        weights[SIM_OP_GET] += 4;
    }
    scenario_of(storm)->cluster.settings.trash_keep_ns = S(roll(storm, 0, 4));
}

/* Ordinary clones copy the blocks of an older secret, but a restore must share them. */
static void rotate_secrets(struct storm *storm)
{
    scenario_of(storm)->cluster.settings.data_transport = DFS_SETTING_DATA_TRANSPORT_SEALED;
    for (int64_t i = 0; i < 3; i++) {
        struct sim_fault *fault =
            sim_swarm_fault(storm->swarm, SIM_FAULT_ADD_SECRET, S(3) * i + MS(roll(storm, 500, 2500)), 0);

        sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_META, 0);
    }
}

static void trees(struct storm *storm)
{
    (void)add_mix(storm, 1, OP(PUT), OP(GET));
    scenario_of(storm)->duration_ns = S(10);
    scenario_of(storm)->trees.runs = roll(storm, 12, 28);
    if (one_in(storm, 4))
        rotate_secrets(storm);
    if (one_in(storm, 2))
        scenario_of(storm)->cluster.settings.trash_keep_ns = S(roll(storm, 0, 4));
}

static void repair(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);

    add_mix(storm, 8, OP(PUT), OP(GET) | OP(REMOVE) | OP(APPEND))->paths = 20;
    scenario->duration_ns = S(16);
    scenario->cluster.data = scenario_of(storm)->cluster.replication + 2;
    scenario->cluster.settings.scrub_interval_ns = S(roll(storm, 2, 20));
    scenario->admin.status_ns = S(1);
    if (one_in(storm, 2)) /* an orderly restart then outlasts it */
        scenario->cluster.settings.maintenance_ns = S(1);
    sim_storm_outage(storm);
    sim_storm_background(storm);
    if (storm->swarm->has_victim)
        sim_storm_destroy(storm);
}

static void programs(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    struct sim_work *mix = one_in(storm, 3)
                               ? add_mix(storm, 12, OP(READ) | OP(EDIT), OP(LOG) | OP(UNTAR) | OP(RSYNC) | OP(DATABASE))
                               : add_mix(storm, 6, OP(CALLS), 0);

    mix->paths = magnitude(storm, 3);
    cluster->mounts = roll(storm, 1, cluster->clients);
    cluster->libdfs = one_in(storm, 2);
    cluster->mount.write_behind = one_in(storm, 2);
    cluster->mount.timed_commit = one_in(storm, 5);
    if (one_in(storm, 3))
        raise_to(&cluster->mount.posix, roll(storm, 1, cluster->mounts));
    sim_swarm_regular_backups(storm->swarm);
    sim_swarm_async(storm->swarm);
}

/* Uploads and downloads take many rounds. Blocks are stored while the rest arrives, and a replaced object vanishes
 * while it is read. */
static void stretch_transfers(struct storm *storm)
{
    struct dfs_settings *settings = &scenario_of(storm)->cluster.settings;
    struct sim_s3_words *s3 = &scenario_of(storm)->s3;

    settings->block_max_bytes = settings->block_min_bytes;
    s3->piece_bytes = s3->small_bytes = s3->download_bytes = 1000;
    raise_to(&s3->size.high, 16000);
    raise_to(&s3->flaws_ppb, DFS_SHARE_ONE / 4);
    if (!one_in(storm, 3))
        settings->trash_keep_ns = 0;
}

static void gateways(struct storm *storm)
{
    (void)add_mix(storm, 1, OP(PUT), 0);
    scenario_of(storm)->s3.requests = roll(storm, 40, 100);
    scenario_of(storm)->s3.site_requests = one_in(storm, 2) ? roll(storm, 60, 160) : 0;
    scenario_of(storm)->s3.size = (struct dfs_spread){.low = 0, .high = 2000 * magnitude(storm, 4)};
    if (one_in(storm, 2))
        stretch_transfers(storm);
    sim_swarm_gateways(storm->swarm);
    sim_swarm_async(storm->swarm);
}

static void accounts(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);

    add_mix(storm, 4, OP(PUT) | OP(GET), OP(LOGIN) | OP(STAT))->clients.refs[0].kind = SIM_HOST_CLIENT;
    scenario->cluster.clients = 2; /* the second has the invalid tokens */
    scenario->cluster.auth = roll(storm, 1, 2);
    scenario->admin.accounts_ns = MS(roll(storm, 50, 200));
    sim_swarm_bounds(storm->swarm, "auth_", 3);
    for (int64_t left = roll(storm, 0, 2); left > 0; left--) {
        struct sim_work *step = sim_swarm_step(storm->swarm, SIM_OP_GET, MS(roll(storm, 500, 5000)), "first");

        step->client.index = 1;
        step->token = (int)roll(storm, SIM_TOKEN_GOOD + 1, SIM_TOKEN_COUNT - 1);
    }
    if (one_in(storm, 3))
        (void)sim_swarm_fault(storm->swarm, SIM_FAULT_ROTATE_KEYS, MS(roll(storm, 500, 5000)), 0);
}

/* The final steps have exact models and inject their own faults, so they need hardly any workload. */
static struct sim_operator_words *final_steps(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);

    scenario->duration_ns = S(1);
    scenario->admin.lost_replies_ppb = one_in(storm, 2) ? DFS_SHARE_ONE / 100 * roll(storm, 1, 10) : 0;
    (void)add_mix(storm, 8, OP(PUT), OP(REMOVE));
    (void)sim_swarm_step(storm->swarm, SIM_OP_PUT, 0, "first");
    sim_swarm_features(storm->swarm);
    return &scenario->admin;
}

static void commands(struct storm *storm)
{
    struct sim_operator_words *admin = final_steps(storm);

    admin->commands = roll(storm, 50, 150);
    admin->status_ns = MS(500);
    admin->snapshots_ns = one_in(storm, 2) ? MS(200) : 0;
    admin->shutdown = one_in(storm, 2);
}

static void s3_commands(struct storm *storm)
{
    struct sim_operator_words *admin = final_steps(storm);
    struct sim_s3_words *s3 = &scenario_of(storm)->s3;

    admin->commands = roll(storm, 150, 300);
    s3->gateways = roll(storm, 1, 2);
    s3->requests = 10;
    s3->upload_keep_ns = S(20);
}

static void quotas(struct storm *storm)
{
    struct sim_operator_words *admin = final_steps(storm);

    admin->quotas = roll(storm, 40, 120);
}

static void lifecycle(struct storm *storm)
{
    struct sim_operator_words *admin = final_steps(storm);

    admin->lifecycle = roll(storm, 80, 200);
    admin->lifecycle_acls = one_in(storm, 2) ? roll(storm, 50, 120) : 0;
}

static void control(struct storm *storm)
{
    scenario_of(storm)->duration_ns = S(20);
    scenario_of(storm)->admin.status_ns = S(1);
    scenario_of(storm)->admin.accounts_ns = one_in(storm, 2) ? MS(600) : 0;
    (void)add_mix(storm, 2, OP(PUT) | OP(GET), OP(REMOVE));
    (void)sim_swarm_step(storm->swarm, SIM_OP_PUT, 0, "first");
    sim_swarm_features(storm->swarm);
    sim_swarm_commands(storm->swarm);
    sim_swarm_auth(storm->swarm);
    for (int64_t left = roll(storm, 0, 3); left > 0; left--)
        sim_storm_aim(storm, sim_storm_host(storm, SIM_HOST_META));
}

/* Three hosts go down in turn. Some outages overlap, and replicas go missing between their receipts and the commit. */
static void few_hosts(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t first = roll(storm, 0, 2);

    scenario_of(storm)->duration_ns = 4 * BUSY_NS;
    cluster->replication = cluster->settings.replication = 3;
    cluster->zones = 1;
    cluster->servers_per_host = one_in(storm, 4) ? 2 : 1;
    cluster->data = 3 * cluster->servers_per_host;
    cluster->colocated = cluster->metadata > 1 && cluster->servers_per_host == 1;
    cluster->auth = cluster->colocated ? 2 : 1;
    cluster->settings.ack = DFS_SETTING_ACK_AVAILABLE;
    for (int64_t i = 0; i < 3; i++) {
        struct sim_fault *fault =
            sim_swarm_fault(storm->swarm, one_in(storm, 2) ? SIM_FAULT_CRASH : SIM_FAULT_LEAVE, 0, 0);

        fault->at_ns = i * BUSY_NS + MS(roll(storm, 1000, 3000));
        fault->for_ns = MS(roll(storm, 200, 9000));
        sim_storm_machine(storm, (uint32_t)((first + i) % 3 * cluster->servers_per_host), &fault->hosts);
    }
    if (one_in(storm, 2)) {
        struct sim_fault *delay = sim_swarm_fault(storm->swarm, SIM_FAULT_DELAY, MS(roll(storm, 500, 9000)), BUSY_NS);

        delay->message = DFS_MSG_PUT_COMMIT;
        delay->by_ns = MS(roll(storm, 2000, 4500));
        add_host(&delay->from, HOST(ALL, 0));
    }
    struct sim_work *mix = add_mix(storm, 3, OP(PUT) | OP(GET), OP(APPEND) | OP(REMOVE));

    mix->stream = !one_in(storm, 3);
    mix->size.high *= 2;
    if (one_in(storm, 3)) {
        scenario_of(storm)->cluster.mounts = 1;
        (void)add_mix(storm, 2, OP(READ) | OP(EDIT), OP(LOG));
    }
    scenario_of(storm)->admin.status_ns = S(1);
    (void)sim_swarm_step(storm->swarm, SIM_OP_PUT, 0, "first");
    sim_swarm_features(storm->swarm);
    sim_swarm_async(storm->swarm);
}

static void mounts(struct storm *storm)
{
    sim_swarm_mounts(storm->swarm);
}

static void backups(struct storm *storm)
{
    sim_swarm_backups(storm->swarm);
}

#define M(NAME) DFS_MSG_##NAME
#define MESSAGES_MAX 32

/* clang-format off */
static const struct topic {
    const char *name;
    void (*draw)(struct storm *storm);
    int64_t weight;
    const char *machines; /* and areas of marks; NULL: it has no storm */
    uint32_t messages[MESSAGES_MAX];
} topics[] = {
    {"transfers", transfers, 10, "put put_block get get_block data_link write pass client data pack",
     {M(HELLO), M(WELCOME), M(PUT_OPEN), M(PUT_PLAN), M(PUT_PLACE), M(PUT_PLACED), M(PUT_COMMIT), M(PUT_DONE),
      M(PUT_ABORT), M(GET_OPEN), M(GET_PLAN), M(BLOCK_WRITE), M(BLOCK_DATA), M(BLOCK_WRITTEN), M(BLOCK_READ),
      M(BLOCK_END), M(BLOCK_EVENTS), M(STATUS)}},
    {"the trash", trash, 6, "checkpoint meta session journal pack",
     {M(CHANGED), M(CHANGED), M(PUT_DONE), M(STATUS), M(MOVE), M(REMOVE), M(RESTORE), M(PURGE), M(STAT_DONE),
      M(LIST_PAGE), M(REMOVE_BLOCK), M(REMOVE_DONE)}},
    {"names", names, 9, "checkpoint lead meta meta_peer journal stream",
     {M(MADE), M(MADE), M(CHANGED), M(PUT_DONE), M(STATUS), M(MAKE), M(RENAME), M(UNLINK), M(LINK), M(EXCHANGE),
      M(SET_XATTR), M(SET_ATTRIBUTES), M(FOLDER_PAGE), M(BACKUP_DATA)}},
    {"the metadata store", metadata_store, 6, "checkpoint lead meta journal stream",
     {M(BACKUP), M(BACKUP_FILES), M(BACKUP_READ), M(BACKUP_DATA), M(PUT_DONE), M(CHANGED)}},
    {"snapshots and clones", snapshots, 7, "snapshot clone checkpoint lead",
     {M(SET_SNAPSHOT), M(SET_SCHEDULE), M(SNAPSHOTS_PAGE), M(COMPARE), M(PLAN_CLONE), M(PUT_COMMIT),
      M(MADE), M(CHANGED), M(PUT_DONE)}},
    {"repair", repair, 7, "node lease member leader data pack",
     {M(JOIN), M(JOINED), M(RESUME), M(RESUMED), M(INVENTORY), M(INVENTORY_END), M(BLOCK_EVENTS), M(BLOCK_BAD),
      M(COPY), M(COPY_DONE), M(BLOCK_COPY), M(VERIFY), M(VERIFY_DONE), M(REMOVE_BLOCK), M(REMOVE_DONE), M(LOCATE),
      M(LOCATED), M(PROBE), M(PROBED), M(KEYS_UPDATE), M(HEARTBEAT), M(HEARTBEAT_ACK)}},
    {"programs", programs, 16,
     "lock mount_session compaction write_lease write_behind dirty stage lock_grant meta_session recall mount",
     {M(SESSION_OPENED), M(RENEW), M(RENEWED), M(CREATE), M(ABANDON), M(LOCK), M(LOCKED), M(RECALL), M(LEASE_RETURN),
      M(EXTENTS_PAGE), M(WRITE_LEASED), M(TRUNCATING), M(LOOKED), M(MADE), M(RENAME), M(UNLINK), M(SET_ATTRIBUTES),
      M(FOLDER_PAGE), M(PUT_OPEN), M(PUT_COMMIT), M(PUT_DONE), M(GET_PLAN), M(BLOCK_READ), M(BLOCK_WRITE),
      M(WRITING)}},
    {"S3", gateways, 18, "s3_request clone put get session s3 expiry version",
     {M(ACCESS_KEY), M(ACCESS_KEY_DONE), M(OBJECTS_PAGE), M(PLAN_CLONE), M(LOOKED), M(MADE), M(RENAME), M(UNLINK),
      M(PUT_OPEN), M(PUT_COMMIT), M(PUT_DONE), M(GET_PLAN), M(BLOCK_READ), M(BLOCK_WRITE), M(RENEW)}},
    {"accounts", accounts, 7, "auth_role auth_store login",
     {M(LOGIN), M(REFRESH), M(TOKEN), M(KEYS_GET), M(KEYS), M(KEEP), M(KEPT), M(LOGIN_AGAIN), M(KEYS_UPDATE)}},
    {"commands", commands, 6, NULL, {0}},
    {"S3 commands", s3_commands, 4, NULL, {0}},
    {"control hosts", control, 5, NULL, {0}},
    {"three hosts", few_hosts, 9, NULL, {0}},
    {"quotas", quotas, 3, NULL, {0}},
    {"the lifecycle", lifecycle, 7, NULL, {0}},
    {"mounts", mounts, 9, NULL, {0}},
    {"backups", backups, 2, NULL, {0}},
    {"a full trash", full_trash, 5, "checkpoint meta put put_block pack",
     {M(PUT_PLAN), M(PUT_DONE), M(STATUS), M(CHANGED), M(REMOVE_BLOCK), M(REMOVE_DONE), M(HEARTBEAT)}},
    {"tree commands", trees, 14, "snapshot clone put get checkpoint lead tree",
     {M(HOLD_SNAPSHOT), M(SET_SNAPSHOT), M(CHANGED), M(LOOKED), M(FOLDER_PAGE), M(MAKE), M(MADE), M(LINK), M(UNLINK),
      M(RENAME), M(SET_ATTRIBUTES), M(COMPARE), M(PLAN_CLONE), M(PUT_COMMIT), M(PUT_DONE), M(GET_PLAN),
      M(BLOCK_READ)}},
};
/* clang-format on */

/* The seed --------------------------------------------------------------------------------------------------------- */

static const struct topic *draw_topic(struct storm *storm)
{
    const struct topic *chosen = topics;
    int64_t total = 0;

    for (const struct topic *topic = topics; topic < topics + COUNT_OF(topics); topic++) {
        total += topic->weight;
        chosen = roll(storm, 1, total) <= topic->weight ? topic : chosen;
    }
    return chosen;
}

/* Even a few files fill its pages and checkpoints. On a clean network, the checkers excuse no retry or delay. */
static void small_cluster(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    struct sim_cluster_words *cluster = &scenario->cluster;
    struct sim_scenario usual;

    sim_scenario_init(&usual);
    if (!one_in(storm, 4)) {
        scenario->network = usual.network;
        scenario->disk = usual.disk;
    }
    scenario->admin = (struct sim_operator_words){
        .heal = true, .outages = scenario->admin.outages, .reboots = scenario->admin.reboots};
    sim_scenario_close(&usual);
    sim_swarm_holds_nothing(storm->swarm);
    scenario->duration_ns = BUSY_NS;
    cluster->sites = 1;
    cluster->owns_count = 0;
    cluster->data = scenario_of(storm)->cluster.replication + 1;
    cluster->settings.lead_timeout_ns = MS(100) * roll(storm, 8, 25);
    if (one_in(storm, 2))
        cluster->settings.checkpoint_every_bytes = 4096 * magnitude(storm, 2);
    if (one_in(storm, 2))
        cluster->settings.list_page = cluster->settings.placement_page = magnitude(storm, 2);
    if (one_in(storm, 2))
        cluster->bounds.client_commit_page = 1 + magnitude(storm, 2);
    if (one_in(storm, 4))
        cluster->bounds.meta_nodes_page = cluster->bounds.meta_fsck_blocks = cluster->bounds.meta_walk_slice =
            cluster->bounds.meta_checkpoint_extents = 1 + magnitude(storm, 2);
}

/* Repeats the first mix for a moment, to see what the faults have left behind. */
static void resume_at(struct sim_scenario *scenario, int64_t at_ns)
{
    struct sim_work *again = sim_scenario_work(scenario);
    const int64_t stretch = 1 + at_ns / scenario->duration_ns / 2;

    *again = scenario->works[0];
    again->from_ns = at_ns;
    again->to_ns = at_ns + S(2);
    raise_to(&scenario->duration_ns, again->to_ns);
    scenario->admin.accounts_ns *= stretch; /* about as many actions as in other seeds */
    scenario->admin.snapshots_ns =
        (int64_t)dfs_time_min((dfs_time_ns)(scenario->admin.snapshots_ns * stretch), DFS_SECONDS);
}

/* Whatever the journal or a checkpoint fails to record is lost here. */
static void restart_metadata(struct storm *storm)
{
    const int64_t at_ns = scenario_of(storm)->duration_ns - MS(roll(storm, 100, 3000));
    struct sim_fault *crash = sim_swarm_fault(storm->swarm, SIM_FAULT_CRASH, at_ns, MS(50));

    sim_host_refs_add(&crash->hosts, SIM_HOST_ALL_META, 0);
    crash->streams = SIM_CRASH_RESET;
    if (!one_in(storm, 4))
        return;
    struct sim_fault *error = sim_swarm_fault(storm->swarm, SIM_FAULT_DISK_ERROR, at_ns, S(1));

    sim_host_refs_add(&error->hosts, SIM_HOST_ALL_META, 0); /* while they load their state */
    error->ppb = DFS_SHARE_ONE / 5;
    error->count = 1;
}

static void add_storm(struct storm *storm, const struct topic *topic)
{
    struct sim_scenario *scenario = scenario_of(storm);

    sim_swarm_features(storm->swarm);
    if (!one_in(storm, 3))
        sim_storm_machines(storm, topic->machines);
    if (one_in(storm, 2))
        sim_storm_marks(storm, topic->machines);
    for (int64_t left = roll(storm, -1, 4); left > 0; left--)
        sim_storm_messages(storm, topic->messages);
    if (one_in(storm, 3))
        sim_swarm_commands(storm->swarm);
    if (one_in(storm, 3)) { /* tokens and keys then expire during the run */
        scenario->cluster.settings.token_lifetime_ns = S(roll(storm, 40, 60));
        scenario->cluster.settings.key_lifetime_ns = S(roll(storm, 10, 30));
    }
    if (one_in(storm, 3))
        resume_at(scenario, one_in(storm, 5) ? S(roll(storm, 30, 100)) : sim_storm_blockade(storm, topic->messages));
    if (storm->swarm->has_victim && scenario->expects_count == 0 && one_in(storm, 6))
        sim_storm_destroy(storm);
    if (one_in(storm, 2))
        restart_metadata(storm);
    /* The storm may fail every other upload, and a run without a file would be vacuous. */
    (void)sim_swarm_step(storm->swarm, SIM_OP_PUT, 0, "first");
    (void)sim_swarm_step(storm->swarm, SIM_OP_PUT, scenario->duration_ns - MS(1), "last");
    sim_swarm_trees(storm->swarm);
}

void sim_swarm_aimed(struct swarm *swarm)
{
    struct storm storm = {swarm, DRAW_AIMED, 0};
    const struct topic *topic = draw_topic(&storm);

    sim_swarm_describe(swarm, "It is aimed at", topic->name);
    small_cluster(&storm);
    topic->draw(&storm);
    if (topic->machines != NULL)
        add_storm(&storm, topic);
}
