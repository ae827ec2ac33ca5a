#include "sim/scenario/scenario.h"

#include "sim/scenario/scenario_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/message.h"
#include "net_sim/prf.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Defaults: five servers of 1 GB, three copies, two clients, a local network. */
#define DURATION_DEFAULT "60s"
#define SETTLE_DEFAULT "120s"
#define LATENCY_LOW_NS (200 * (int64_t)DFS_MICROSECONDS)
#define LATENCY_HIGH_NS (2 * (int64_t)DFS_MILLISECONDS)
#define DISK_LATENCY_NS (100 * (int64_t)DFS_MICROSECONDS)

/* A year is longer than any simulation, and sums of two stay far below the limit of an int64_t. */
#define TIME_MAX_NS (INT64_C(366) * 86400 * (int64_t)DFS_SECONDS)

/* ---- Network and disk -------------------------------------------------------------------------------------------------- */

#define LATENCY_MAX_NS SIM_NETWORK_LATENCY_MAX_NS

#define BETWEEN_ROW(key, key_type, key_flags, field, field_seen, low, high, words, ...) \
    SIM_NETWORK_ROW(struct sim_scenario, between_sites., key, key_type, key_flags, field, field_seen, low, high, \
                    words, __VA_ARGS__)

static const struct dfs_conf_key between_rows[] = {
    BETWEEN_ROW("latency", DFS_KEY_DURATION, DFS_KEY_SPREAD, latency, latency_seen, 0, LATENCY_MAX_NS,
                "One-way latency between sites. If this is a range, each message gets a random value from the range "
                "(default: the same as within a site).",
                SIM_DRAWN(80, 1 * SIM_MS, 30 * SIM_MS)),
    BETWEEN_ROW("loss", DFS_KEY_SHARE, 0, loss_ppb, loss_seen, 0, 0,
                "Fraction of packets lost (default: the same as within a site). Between sites, packet loss also limits "
                "the throughput of each TCP connection, to 1.2 x 1448 bytes / (round-trip time x sqrt(loss)).",
                SIM_DRAWN(50, 0, 1000000)),
    BETWEEN_ROW("bandwidth", DFS_KEY_RATE, 0, bandwidth_bytes_per_s, bandwidth_seen, 1, 0,
                "Bandwidth from one site to another, shared by all traffic (default: unlimited).",
                SIM_DRAWN(50, 10 * SIM_MB, 125 * SIM_MB)),
};
static const struct dfs_keytable between_table = {
    .name = "between_sites", SIM_ROWS(between_rows), .help = "The link between two sites (see `sites` in `cluster`)."};

/* The table is for the whole scenario, not for its network: what is between sites stands beside that. */
static const struct dfs_conf_key network_rows[] = {
    SIM_NETWORK_ROWS(struct sim_scenario, network.),
    {.name = "between_sites", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &between_table},
};

static const struct dfs_keytable sim_network_table = {
    .name = "network", SIM_ROWS(network_rows), .help = "The links between hosts."};

static struct sim_range range_of(const struct dfs_spread *spread)
{
    return (struct sim_range){(dfs_duration_ns)spread->low, (dfs_duration_ns)spread->high};
}

struct sim_link_options sim_network_options(const struct sim_network *network, const struct sim_link_options *base)
{
    struct sim_link_options options = *base;

    if (network->latency_seen) {
        options.latency = range_of(&network->latency);
        options.latencies = network->latency.values;
        options.latencies_count = network->latency.count;
    }
    if (network->loss_seen)
        options.loss_ppb = (uint32_t)network->loss_ppb;
    if (network->duplicate_seen)
        options.duplicate_ppb = (uint32_t)network->duplicate_ppb;
    if (network->reorder_seen)
        options.reorder_ppb = (uint32_t)network->reorder_ppb;
    if (network->reorder_by_seen)
        options.reorder_max_ns = (dfs_duration_ns)network->reorder_by_ns;
    if (network->bandwidth_seen)
        options.bytes_per_second = (uint64_t)network->bandwidth_bytes_per_s;
    if (network->queue_seen)
        options.queue_max_ns = (dfs_duration_ns)network->queue_ns;
    if (network->cut_seen)
        options.cut_ppb = (uint32_t)network->cut_ppb;
    if (network->dribble_seen)
        options.dribble_ppb = (uint32_t)network->dribble_ppb;
    return options;
}

static const struct dfs_conf_key disk_rows[] = {SIM_DISK_ROWS(struct sim_disk_words, "0.1ms", "200MB/s")};
static const struct dfs_keytable disk_table = {
    .name = "disk", SIM_ROWS(disk_rows), .help = "The performance of all disks."};

/* ---- Cluster --------------------------------------------------------------------------------------------------------------- */

#define AT(member) offsetof(struct sim_cluster_words, member)

static void *grow_own(struct dfs_key_reader *reader, void *field, size_t index)
{
    struct sim_cluster_words *cluster = dfs_container_of(field, struct sim_cluster_words, owns);

    (void)reader;
    cluster->owns = dfs_realloc_array(cluster->owns, index + 1, sizeof *cluster->owns);
    cluster->owns_count = index + 1;
    memset(&cluster->owns[index], 0, sizeof cluster->owns[index]);
    return &cluster->owns[index];
}

static const struct dfs_conf_key own_item = {
    .name = "host", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &sim_own_table};

static const struct dfs_conf_key mount_rows[] = {
    {.name = "stage",
     .type = DFS_KEY_SIZE,
     .offset = offsetof(struct sim_mount_words, stage_bytes),
     .default_text = "100MB",
     SIM_DRAWN(40, 300000, 10 * SIM_MB),
     .help = "Space on the client's disk for written data that has not been uploaded yet."},
    {.name = "memory",
     .type = DFS_KEY_SIZE,
     .offset = offsetof(struct sim_mount_words, memory_bytes),
     .default_text = "1MB",
     SIM_DRAWN(40, 20000, SIM_MB),
     .help = "Memory for the mount's write buffers and read-ahead."},
    {.name = "large",
     .type = DFS_KEY_SIZE,
     .offset = offsetof(struct sim_mount_words, large_bytes),
     .default_text = "20MB",
     SIM_DRAWN(60, 1000, 30000),
     .help = "A mount reads and uploads files above this size in parts, and may start an upload before the file is "
             "closed. A value above the mount's built-in thresholds has no effect."},
    {.name = "patches",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_mount_words, patches),
     .min = 4,
     .max = DFS_PATCHES_MAX,
     .default_text = "8192",
     SIM_DRAWN(40, 4, 12),
     .help = "Maximum number of separate ranges in one commit. At half as many, a mount uploads them early."},
    {.name = "compact",
     .type = DFS_KEY_SIZE,
     .offset = offsetof(struct sim_mount_words, compact_bytes),
     .min = 1000,
     .max = 4194304,
     .default_text = "4MiB",
     SIM_DRAWN(50, 1000, 40000),
     .help = "Maximum amount of data that a mount rewrites at a time when it compacts a file."},
    {.name = "names_kept",
     .type = DFS_KEY_DURATION,
     .offset = offsetof(struct sim_mount_words, names_kept_ns),
     .default_text = "1s",
     SIM_DRAWN(60, 0, 3000 * SIM_MS),
     .help = "How long names and attributes are cached without consulting the metadata server."},
    {.name = "timed_commit",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_mount_words, timed_commit),
     .default_text = "false",
     .help = "Commit all writes within seconds, as `dfs mount --timed-commit all` does."},
    {.name = "hard",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_mount_words, hard),
     .default_text = "true",
     .help = "Wait through outages of any length. If false, calls fail as with `dfs mount --soft`."},
    {.name = "posix",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_mount_words, posix),
     .max = SIM_MOUNTS_ALL,
     .help = "Number of mounts, beginning with the first, that have the posix mode. The others are private. The "
             "default is all mounts, or none if the setting `mount_mode` is private."},
    {.name = "cached_names",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_mount_words, cached_names),
     .min = 1,
     .max = 2000000,
     .default_text = "500000",
     SIM_DRAWN(30, 1, 24),
     .help = "Number of cached names above which a mount evicts the least recently used ones."},
    {.name = "write_behind",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_mount_words, write_behind),
     .default_text = "false",
     SIM_DRAWN(30, 1, 1),
     .help = "Acknowledge changes before they are stored, as `dfs mount --write-behind` does. The default is "
             "true if the setting `write_behind` is on."},
    {.name = "queue",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_mount_words, queue),
     .min = 1,
     .max = 512,
     .default_text = "512",
     SIM_DRAWN(40, 1, 40),
     .help = "With `write_behind`, the maximum number of changes that are acknowledged but not yet stored."},
    {.name = "burst_start",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_mount_words, burst_start),
     .min = 1,
     .max = 16,
     .default_text = "16",
     SIM_DRAWN(85, 1, 3),
     .help = "With `write_behind`, changes are queued from this one on, counted since the last `fsync` or pause."},
    {.name = "bursts",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_mount_words, bursts),
     .default_text = "0",
     .max = 10000,
     .help = "As `exercise`, but in each round a mount changes a tree rapidly, and may then crash or lose its session. "
             "It must lose only what `write_behind` allows."},
    {.name = "all_calls",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_mount_words, all_calls),
     .default_text = "false",
     .help = "Random system calls also use hard links, special files, attributes, holes and names that are not UTF-8."},
    {.name = "exercise",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_mount_words, exercise),
     .default_text = "0",
     .max = 10000,
     .help = "After the run, make this many rounds of file system calls on the first two mounts, and compare each "
             "result with the expected one. The calls are skipped if a fault is still active."},
    {.name = "unmount",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_mount_words, unmount),
     .default_text = "false",
     SIM_DRAWN(80, 1, 1),
     .help = "After the run, check that each mount has released its inodes, handles and buffers, and unmount it."},
};
static const struct dfs_keytable mount_table = {
    .name = "mount", SIM_ROWS(mount_rows), .help = "The cache settings of a mount."};

static void *grow_machine(struct dfs_key_reader *reader, void *field, size_t index)
{
    struct sim_journal_words *journal = dfs_container_of(field, struct sim_journal_words, machines);

    (void)reader;
    if (index >= DFS_METADATA_MAX)
        return NULL;
    journal->machines_count = index + 1;
    return journal->machines[index];
}

static const struct dfs_conf_key machine_item = {
    .name = "machine", .type = DFS_KEY_TEXT, .flags = DFS_KEY_FIXED, .min = 1, .size = SIM_LABEL_BYTES};

static const struct dfs_conf_key shared_journal_rows[] = {
    {.name = "external",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_journal_words, external),
     .default_text = "false",
     .help = "etcd runs on three hosts of its own. By default, the host of each metadata server has a member, which "
             "shares its faults, and two metadata servers have a witness."},
    {.name = "machines",
     .type = DFS_KEY_LIST,
     .flags = DFS_KEY_FIXED,
     .offset = offsetof(struct sim_journal_words, machines),
     .max = DFS_METADATA_MAX,
     .items = &machine_item,
     .grow = grow_machine,
     SIM_NOT_DRAWN("it describes a real cluster"),
     .help = "The machine of each etcd member, named as in `hosts`. A member shares the faults of the metadata server "
             "on its machine, or else those of the first server there."},
    {.name = "down",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_journal_words, down),
     .max = DFS_METADATA_MAX,
     SIM_NOT_DRAWN("it describes a real cluster"),
     .help = "The number of etcd members that are already down, and are not in `machines`."},
    {.name = "quota",
     .type = DFS_KEY_SIZE,
     .offset = offsetof(struct sim_journal_words, quota_bytes),
     .min = SIM_MB / 10,
     .default_text = "2GiB",
     .help =
         "Storage quota of the simulated etcd, including its history. Once the quota is exceeded, the journal stays "
         "full for the rest of the run."},
    {.name = "compaction",
     .type = DFS_KEY_CHOICE,
     .offset = offsetof(struct sim_journal_words, compaction),
     .words = "allowed|refused|automatic", /* in the order of enum sim_log_compaction */
     .default_text = "allowed",
     .help = "Who compacts the history of the simulated etcd. \"allowed\": the metadata servers. \"refused\": "
             "nobody, so the history keeps growing. \"automatic\": etcd itself, every five minutes."},
};
static const struct dfs_keytable shared_journal_table = {
    .name = "shared_journal",
    SIM_ROWS(shared_journal_rows),
    .help = "The simulated etcd, which stores the journal shared by multiple metadata servers."};

static const struct dfs_conf_key cluster_rows[] = {
    {.name = "data",
     .type = DFS_KEY_COUNT,
     .offset = AT(data),
     .min = 1,
     .max = SIM_DATA_MAX,
     .default_text = "5",
     .help = "Number of data servers."},
    {.name = "metadata",
     .type = DFS_KEY_COUNT,
     .offset = AT(metadata),
     .min = 1,
     .max = SIM_METADATA_MAX,
     .default_text = "1",
     .help = "Number of metadata servers, named `meta`, `meta2` and so on. Multiple servers share a journal in a "
             "simulated etcd, whose host name is `journal`."},
    {.name = "auth",
     .type = DFS_KEY_COUNT,
     .offset = AT(auth),
     .min = 1,
     .max = SIM_AUTH_MAX,
     .default_text = "1",
     .help = "Number of auth servers. `auth` starts as the primary, and `auth2` as its secondary."},
    {.name = "journal",
     .type = DFS_KEY_OBJECT,
     .offset = AT(journal),
     .table = &shared_journal_table,
     .help = "The simulated etcd, which stores the journal shared by multiple metadata servers."},
    {.name = "clients",
     .type = DFS_KEY_COUNT,
     .offset = AT(clients),
     .min = 1,
     .max = SIM_CLIENTS_MAX,
     .default_text = "2",
     SIM_DRAWN(100, 1, 3),
     .help = "Number of clients."},
    {.name = "recommended",
     .type = DFS_KEY_FLAG,
     .offset = AT(recommended),
     .default_text = "false",
     .help =
         "Store the defaults of `mount_mode`, `ack`, `risky_copies` and `trash_when_full` in the cluster, as `dfs cluster init --recommended` does, except those that `config` sets."},
    {.name = "features",
     .type = DFS_KEY_FLAG,
     .offset = AT(features),
     .default_text = "true",
     .help =
         "If false, the cluster begins with a journal that lacks all features, which the first leader of this release migrates. To delay that, give the metadata servers an older `protocol`."},
    {.name = "acls",
     .type = DFS_KEY_FLAG,
     .offset = AT(acls),
     .default_text = "true",
     .help = "If false, the first journal lacks this feature; see `features`."},
    {.name = "erasure",
     .type = DFS_KEY_FLAG,
     .offset = AT(erasure),
     .default_text = "true",
     .help = "If false, the first journal lacks this feature; see `features`."},
    {.name = "packs",
     .type = DFS_KEY_FLAG,
     .offset = AT(packs),
     .default_text = "true",
     .help = "If false, the first journal lacks this feature; see `features`."},
    {.name = "stream",
     .type = DFS_KEY_FLAG,
     .offset = AT(stream),
     .default_text = "true",
     .help = "If false, the first journal lacks this feature; see `features`."},
    {.name = "stream_pair",
     .type = DFS_KEY_FLAG,
     .offset = AT(stream_pair),
     .default_text = "false",
     .help = "Two metadata servers stream the journal too, as after `dfs features enable stream --yes`."},
    {.name = "block_files",
     .type = DFS_KEY_FLAG,
     .offset = AT(block_files),
     .default_text = "false",
     .help =
         "Data servers store each block in a file of its own, even a small one. A cluster with a `scale` always does."},
    {.name = "auth_handover",
     .type = DFS_KEY_FLAG,
     .offset = AT(auth_handover),
     .default_text = "false",
     .help = "The control hosts run etcd themselves, so the metadata leader replaces a primary auth server that stays "
             "down. Needs two auth servers, several metadata servers and the fault `control_hosts`."},
    {.name = "colocated",
     .type = DFS_KEY_FLAG,
     .offset = AT(colocated),
     .default_text = "false",
     .help = "The first metadata and auth server have the IP address of d1, the second ones that of d2, and so on. The "
             "status and the operator's \"reboots\" treat them as one host; a fault must name each server."},
    {.name = "one_address",
     .type = DFS_KEY_FLAG,
     .offset = AT(one_address),
     .default_text = "false",
     .help = "Configure clients and data servers with only the first metadata and auth server. They learn the others."},
    {.name = "mounts",
     .type = DFS_KEY_COUNT,
     .offset = AT(mounts),
     .max = SIM_CLIENTS_MAX,
     .default_text = "0",
     .help = "Number of clients that mount the file system, counted from c1. Workload steps that simulate programs, "
             "such as `edit` and `log`, run on these clients. With 0, every client gets a mount if the workload "
             "needs mounts."},
    {.name = "libdfs",
     .type = DFS_KEY_FLAG,
     .offset = AT(libdfs),
     .default_text = "false",
     .help = "On clients without a mount, the operation `calls` also opens existing files through libdfs."},
    {.name = "mount",
     .type = DFS_KEY_OBJECT,
     .offset = AT(mount),
     .table = &mount_table,
     .help = "The cache settings of each mount."},
    {.name = "replication",
     .type = DFS_KEY_COUNT,
     .offset = AT(replication),
     .seen = DFS_KEY_SEEN_AT(struct sim_cluster_words, replication_seen),
     .min = 1,
     .max = DFS_REPLICAS_MAX,
     .default_text = "3",
     .help = "Number of replicas per block; equivalent to the setting `replication`."},
    {.name = "zones",
     .type = DFS_KEY_COUNT,
     .offset = AT(zones),
     .min = 1,
     .max = DFS_ZONES_MAX,
     .default_text = "1",
     SIM_DRAWN(100, 1, 4),
     .help = "Number of zones. Data servers are assigned to them round-robin, starting with d1 in zone-0."},
    {.name = "servers_per_host",
     .type = DFS_KEY_COUNT,
     .offset = AT(servers_per_host),
     .min = 1,
     .max = SIM_PER_HOST_MAX,
     .default_text = "1",
     SIM_DRAWN(30, 2, 3),
     .help = "Number of data servers per simulated machine. Consecutive servers of a zone share a machine's IP "
             "address, and thus count as one host when replicas are placed. Each server still has its own disk, "
             "bandwidth and faults."},
    {.name = "uplink",
     .type = DFS_KEY_RATE,
     .offset = AT(uplink_bytes_per_s),
     .min = 1,
     SIM_DRAWN(15, 10 * SIM_MB, 125 * SIM_MB),
     .help = "Bandwidth of each zone in each direction, shared by all traffic that enters or leaves the zone (default: "
             "unlimited)."},
    {.name = "sites",
     .type = DFS_KEY_COUNT,
     .offset = AT(sites),
     .min = 1,
     .max = SIM_SITES_MAX,
     .default_text = "1",
     SIM_DRAWN(15, 2, 3),
     .help = "Number of sites, such as data centers. Zones, clients, metadata servers and etcd members are "
             "each assigned to the sites round-robin, starting with site-0. The auth server is in site-0."},
    {.name = "capacity",
     .type = DFS_KEY_SIZE,
     .offset = AT(capacity_bytes),
     .min = SIM_CAPACITY_MIN,
     .default_text = "1GB",
     SIM_DRAWN(100, 200 * SIM_MB, 1000 * SIM_MB),
     .help = "Disk capacity of each data server."},
    {.name = "hosts",
     .type = DFS_KEY_LIST,
     .flags = DFS_KEY_FIXED,
     .offset = AT(owns),
     .max = SIM_HOSTS_MAX,
     .items = &own_item,
     .grow = grow_own,
     SIM_DRAWN(20, 1, 3),
     .help = "Overrides for individual hosts, such as a different disk or zone, or a later start."},
    {.name = "config",
     .type = DFS_KEY_OBJECT,
     .offset = AT(settings),
     .table = &dfs_settings_table,
     .help = "Daemon settings, with the same names as in the configuration files."},
    {.name = "bounds",
     .type = DFS_KEY_OBJECT,
     .offset = AT(bounds),
     .table = &sim_bounds_table,
     .help = "Reduces the daemons' internal limits (queue, batch and window sizes)."},
    {.name = "holds",
     .type = DFS_KEY_OBJECT,
     .offset = AT(holds),
     .table = &sim_holds_table,
     SIM_DRAWN(10, 0, 0),
     .help = "Preloaded files, which exist at time 0 without an upload, at the paths mix/0, mix/1 and so on."},
    {.name = "scale",
     .type = DFS_KEY_COUNT,
     .offset = AT(scale),
     .min = 1,
     .max = SIM_SCALE_MAX,
     .default_text = "1",
     SIM_NOT_DRAWN("files are small already"),
     .help = "The factor by which files, blocks and disks are scaled down to speed up the simulation. Times and "
             "results are reported at full scale. Long repairs take about as long as in an unscaled run, but "
             "latencies under load can be far too high."},
};

/* A run has many logins, and each costs real time. So scenarios use the cheapest unless they set it. */
#define SCRYPT_N_IN_SCENARIOS 16

static enum dfs_status cluster_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_cluster_words *cluster = base;
    struct sim_reading *reading = reader->draw_context;
    const struct dfs_json_node *config = dfs_json_get(reader->doc, object, "config");
    const struct dfs_json_node *replication = config != NULL ? dfs_json_get(reader->doc, config, "replication") : NULL;

    if (config == NULL || dfs_json_get(reader->doc, config, "scrypt_n") == NULL)
        cluster->settings.scrypt_n = SCRYPT_N_IN_SCENARIOS;
    if (replication != NULL && cluster->replication_seen && cluster->replication != cluster->settings.replication)
        return dfs_json_refuse_key(reader->doc, replication, reader->error,
                                   "conflicts with \"replication\" in \"cluster\"");
    if (replication != NULL)
        cluster->replication = cluster->settings.replication;
    cluster->settings.replication = cluster->replication;
    reading->cluster_is_read = true;
    return DFS_OK;
}

static const struct dfs_key_synonym cluster_synonyms[] = {
    {"servers", "data"},
    {"nodes", "data"},
    {"data_servers", "data"},
    {"replicas", "replication"},
    {"copies", "replication"},
    {"disk", "capacity"},
    {"disk_size", "capacity"},
    {"size", "capacity"},
    {"settings", "config"},
    {"options", "config"},
    {"racks", "zones"},
    {"preload", "holds"},
    {"data_size", "holds"},
    {"shrink", "scale"},
    {"meta", "metadata"},
    {"metadata_servers", "metadata"},
    {NULL, NULL},
};
static const struct dfs_keytable cluster_table = {.name = "cluster",
                                                  SIM_ROWS(cluster_rows),
                                                  .help = "The hosts and their settings.",
                                                  .check = cluster_check,
                                                  .synonyms = cluster_synonyms};

/* ---- The file ---------------------------------------------------------------------------------------------------------------- */

static void *grow_work(struct dfs_key_reader *reader, void *field, size_t index)
{
    (void)reader, (void)index;
    return sim_scenario_work(dfs_container_of(field, struct sim_scenario, works));
}

static void *grow_fault(struct dfs_key_reader *reader, void *field, size_t index)
{
    (void)reader, (void)index;
    return sim_scenario_fault(dfs_container_of(field, struct sim_scenario, faults));
}

static void *grow_expect(struct dfs_key_reader *reader, void *field, size_t index)
{
    (void)reader, (void)index;
    return sim_scenario_expect(dfs_container_of(field, struct sim_scenario, expects));
}

static const struct dfs_conf_key work_item = {
    .name = "work", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &sim_work_table};
static const struct dfs_conf_key fault_item = {
    .name = "fault", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &sim_fault_table};
static const struct dfs_conf_key expect_item = {
    .name = "expectation", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &sim_expect_table};

#undef AT
#define AT(member) offsetof(struct sim_scenario, member)

static const struct dfs_conf_key rows[] = {
    {.name = "$schema",
     .type = DFS_KEY_IGNORED,
     SIM_NOT_DRAWN("no run knows it"),
     .help = "The JSON Schema, for validation in editors."},
    {.name = "dfs_scenario",
     .type = DFS_KEY_COUNT,
     .flags = DFS_KEY_REQUIRED | DFS_KEY_FIXED,
     .offset = AT(version),
     .min = SIM_SCENARIO_VERSION,
     .max = SIM_SCENARIO_VERSION,
     SIM_NOT_DRAWN("there is one version"),
     .help = "The version of the scenario language."},
    {.name = "name",
     .type = DFS_KEY_TEXT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(name),
     .size = SIM_NAME_BYTES,
     .help = "The scenario's name, usually its file name without .json."},
    {.name = "description",
     .type = DFS_KEY_TEXT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(description),
     .size = SIM_TEXT_BYTES,
     .help = "A short description of what the scenario tests."},
    {.name = "duration",
     .type = DFS_KEY_DURATION,
     .offset = AT(duration_ns),
     .min = 1,
     .max = TIME_MAX_NS,
     .default_text = DURATION_DEFAULT,
     .help = "The time at which the workload and all temporary faults end. If a step, a fault or the window of "
             "`operations` has a later time, the default is 10 s after that."},
    {.name = "settle",
     .type = DFS_KEY_DURATION,
     .offset = AT(settle_ns),
     .max = TIME_MAX_NS,
     .default_text = SETTLE_DEFAULT,
     SIM_NOT_DRAWN("it is always ten minutes"),
     .help = "How long the cluster may take to finish its repairs and deletions after the workload has ended."},
    {.name = "settle_restarts",
     .type = DFS_KEY_FLAG,
     .offset = AT(settle_restarts),
     .default_text = "false",
     SIM_NOT_DRAWN("it is always set"),
     .help = "Restart `settle` whenever the outstanding work shrinks, so that a slow cluster does not count as stuck."},
    {.name = "cluster", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .offset = AT(cluster), .table = &cluster_table},
    {.name = "network", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &sim_network_table},
    {.name = "disk", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .offset = AT(disk), .table = &disk_table},
    {.name = "operator",
     .type = DFS_KEY_OBJECT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(admin),
     .table = &sim_operator_table},
    {.name = "s3", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .offset = AT(s3), .table = &sim_s3_table},
    {.name = "trees", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .offset = AT(trees), .table = &sim_trees_table},
    {.name = "mirror",
     .type = DFS_KEY_OBJECT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(mirror),
     .table = &sim_mirror_table,
     SIM_NOT_DRAWN("the swarm runs mirrors through \"trees\"")},
    {.name = "workload",
     .type = DFS_KEY_LIST,
     .flags = DFS_KEY_FIXED,
     .offset = AT(works),
     .max = SIM_ENTRIES_MAX,
     .items = &work_item,
     .grow = grow_work,
     .help = "Client operations."},
    {.name = "faults",
     .type = DFS_KEY_LIST,
     .flags = DFS_KEY_FIXED,
     .offset = AT(faults),
     .max = SIM_ENTRIES_MAX,
     .items = &fault_item,
     .grow = grow_fault,
     .help = "The faults to inject."},
    {.name = "expect",
     .type = DFS_KEY_LIST,
     .flags = DFS_KEY_FIXED,
     .offset = AT(expects),
     .max = SIM_ENTRIES_MAX,
     .items = &expect_item,
     .grow = grow_expect,
     SIM_NOT_DRAWN("checkers judge these runs"),
     .help = "Conditions that this scenario must meet, in addition to the invariants that the checkers "
             "verify in every run."},
    {.name = "script",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED,
     .offset = AT(script),
     .read = sim_script_lines_read,
     .schema = "{\"type\":\"array\",\"items\":{\"type\":\"string\"}}",
     SIM_NOT_DRAWN("scripts are directed tests"),
     .help = "For developers of dfs: steps with exact results, which replace the workload, the faults and most "
             "checkers. The syntax may change between releases; see sim/script/script.h."},
    {.name = "without",
     .type = DFS_KEY_OBJECT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(without),
     .table = &sim_without_table,
     SIM_NOT_DRAWN("all checkers are on")},
};

static bool step_is_there(const struct sim_scenario *scenario, const char *id)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (strcmp(scenario->works[i].id, id) == 0)
            return true;
    }
    return false;
}

static enum dfs_status check_pending(struct dfs_key_reader *reader, const struct sim_scenario *scenario,
                                     const struct sim_pending *pending)
{
    char name[SIM_HOST_NAME_BYTES];
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);

    if (pending->id != NULL) {
        if (step_is_there(scenario, pending->id))
            return DFS_OK;
        return dfs_key_refuse(reader, pending->node, "no workload step has the \"id\" \"%s\"",
                              dfs_quote_text(pending->id).text);
    }
    if (pending->ref.kind == SIM_HOST_REST && !pending->rest_ok)
        return dfs_key_refuse(reader, pending->node,
                              "\"rest\" (all other hosts) is only valid as one of the groups in a \"partition\" fault");
    if (pending->ref.kind == SIM_HOST_JOURNAL && !pending->journal_ok)
        return dfs_key_refuse(reader, pending->node,
                              "the host \"journal\" is only valid in the faults \"partition\" and \"link\"; for other "
                              "etcd failures, use the fault \"journal\"");
    if (sim_host_ref_is_there(pending->ref, counts))
        return DFS_OK;
    sim_host_ref_print(pending->ref, name);
    if (pending->ref.kind == SIM_HOST_SITE)
        return dfs_key_refuse(reader, pending->node, "%s does not exist: the cluster has \"site-0\" to \"site-%u\"",
                              name, counts.sites - 1);
    if (pending->ref.kind == SIM_HOST_ZONE)
        return dfs_key_refuse(reader, pending->node, "%s does not exist: the cluster has \"zone-0\" to \"zone-%u\"",
                              name, counts.zones - 1);
    if (pending->ref.kind == SIM_HOST_META)
        return dfs_key_refuse(reader, pending->node, "host %s does not exist: the cluster has %u metadata server%s",
                              name, sim_metas_count(counts), sim_metas_count(counts) == 1 ? "" : "s");
    if (pending->ref.kind == SIM_HOST_AUTH)
        return dfs_key_refuse(reader, pending->node, "host auth2 does not exist; set \"auth\" to 2 in \"cluster\"");
    if (pending->ref.kind == SIM_HOST_GATEWAY || pending->ref.kind == SIM_HOST_ALL_GATEWAYS)
        return dfs_key_refuse(reader, pending->node,
                              "%s does not exist: the cluster has %u gateways; see the key \"s3\"", name,
                              counts.gateways);
    if (pending->ref.kind == SIM_HOST_SPARE)
        return dfs_key_refuse(reader, pending->node,
                              "a spare requires at least three metadata servers; set \"metadata\" in \"cluster\"");
    if (pending->ref.kind == SIM_HOST_STANDBY)
        return dfs_key_refuse(reader, pending->node,
                              "a standby requires at least two metadata servers; set \"metadata\" in \"cluster\"");
    if (pending->ref.kind == SIM_HOST_JOURNAL)
        return dfs_key_refuse(
            reader, pending->node,
            "a shared journal requires at least two metadata servers; set \"metadata\" in \"cluster\"");
    return dfs_key_refuse(reader, pending->node,
                          "host %s does not exist: the cluster has %u data servers and %u clients", name, counts.data,
                          counts.clients - counts.gateways);
}

/* Refuses a stolen token when there is no other client to steal from. */
static enum dfs_status check_tokens(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                    const struct sim_scenario *scenario)
{
    const struct dfs_json_node *list = dfs_json_get(reader->doc, object, "workload");
    const struct dfs_json_node *node = list != NULL ? dfs_json_first(reader->doc, list) : NULL;

    for (size_t i = 0; i < scenario->works_count && node != NULL && scenario->cluster.clients < 2;
         i++, node = dfs_json_next(reader->doc, node)) {
        if (scenario->works[i].token == SIM_TOKEN_STOLEN)
            return dfs_key_refuse(
                reader, dfs_json_get(reader->doc, node, "token"),
                "the value \"stolen\" requires at least two clients, because it uses another client's token");
    }
    return DFS_OK;
}

/* Refuses programs on clients without a mount. */
static enum dfs_status check_mounts(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                    const struct sim_scenario *scenario)
{
    const int64_t mounts = scenario->cluster.mounts;
    const struct dfs_json_node *list = dfs_json_get(reader->doc, object, "workload");
    const struct dfs_json_node *node = list != NULL ? dfs_json_first(reader->doc, list) : NULL;

    if (mounts > scenario->cluster.clients)
        return dfs_key_refuse(
            reader, dfs_json_get(reader->doc, dfs_json_get(reader->doc, object, "cluster"), "mounts"),
            "the cluster has %lld mounts but only %lld clients; each client can have at most one mount",
            (long long)mounts, (long long)scenario->cluster.clients);
    for (size_t i = 0; i < scenario->works_count && node != NULL && mounts > 0;
         i++, node = dfs_json_next(reader->doc, node)) {
        const struct sim_work *work = &scenario->works[i];

        if (!work->is_mix && work->kind >= SIM_OP_PROGRAMS && work->kind != SIM_OP_CALLS && work->client_seen &&
            work->client.index >= mounts)
            return dfs_key_refuse(reader, dfs_json_get(reader->doc, node, "client"),
                                  "this step needs a mount, but c%u has none; raise \"mounts\" in \"cluster\" "
                                  "(currently %lld, assigned from c1 upward)",
                                  work->client.index + 1u, (long long)mounts);
    }
    return DFS_OK;
}

static bool rolls_back_all_metadata(const struct sim_scenario *scenario, const struct sim_fault *fault)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    struct sim_host_set hosts = {{0}};
    bool has_all = fault->kind == SIM_FAULT_START_ON && fault->disk == SIM_START_OLDER;

    if (has_all)
        sim_host_refs_expand(&fault->hosts, counts, &hosts);
    for (uint32_t i = 0; i < sim_metas_count(counts); i++)
        has_all = has_all && sim_host_set_has(&hosts, sim_host_meta(counts, i));
    return has_all;
}

/* The checkers assume that etcd or a metadata server keeps what was acknowledged. */
static bool loses_all_journals(const struct sim_scenario *scenario)
{
    bool loses_etcd = false;
    bool loses_disks = false;

    for (size_t n = 0; n < scenario->faults_count; n++) {
        const struct sim_fault *fault = &scenario->faults[n];

        loses_etcd |= fault->kind == SIM_FAULT_JOURNAL && fault->journal == SIM_JOURNAL_RECOVERED;
        loses_disks |= rolls_back_all_metadata(scenario, fault);
    }
    return loses_etcd && loses_disks;
}

/* Refuses faults and triggers of a journal that is not there, and faults of it that cannot be judged. */
static enum dfs_status check_journal(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                     const struct sim_scenario *scenario)
{
    const struct dfs_json_node *list = dfs_json_get(reader->doc, object, "faults");
    const struct dfs_json_node *node = list != NULL ? dfs_json_first(reader->doc, list) : NULL;

    if (node != NULL && scenario->faults_count > 0 && scenario->cluster.metadata > 1 && loses_all_journals(scenario))
        return dfs_key_refuse(reader, list,
                              "cannot both lose etcd and give all metadata servers older disks; to test a backup, use "
                              "one metadata server and \"restored\"");
    for (size_t i = 0; i < scenario->faults_count && node != NULL && scenario->cluster.metadata == 1;
         i++, node = dfs_json_next(reader->doc, node)) {
        const struct sim_fault *fault = &scenario->faults[i];
        const bool waits = fault->triggered &&
                           (fault->on.event == SIM_EVENT_JOURNAL_OPERATION || fault->on.event == SIM_EVENT_FAILOVER);

        if (fault->kind == SIM_FAULT_JOURNAL || waits)
            return dfs_key_refuse(
                reader, dfs_json_get(reader->doc, node, waits ? "on" : "journal"),
                "requires a shared journal, but the cluster has one metadata server; set \"metadata\" in \"cluster\"");
    }
    return DFS_OK;
}

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_scenario *scenario = base;
    const struct sim_reading *reading = reader->draw_context;

    const struct dfs_json_node *cluster = dfs_json_get(reader->doc, object, "cluster");
    const bool has_cluster = cluster != NULL;
    const size_t kept = reader->mistakes_count;

    if (reading->overrides.metadata > 0)
        scenario->cluster.metadata = reading->overrides.metadata;
    sim_defaults_settle(reader, cluster, &scenario->cluster);
    if (!has_cluster)
        scenario->cluster.settings.scrypt_n = SCRYPT_N_IN_SCENARIOS;
    if (check_tokens(reader, object, scenario) != DFS_OK && !dfs_key_keep(reader))
        return DFS_BAD_CONFIG;
    if ((reading->cluster_is_read || !has_cluster) && check_mounts(reader, object, scenario) != DFS_OK &&
        !dfs_key_keep(reader))
        return DFS_BAD_CONFIG;
    if ((reading->cluster_is_read || !has_cluster) && check_journal(reader, object, scenario) != DFS_OK &&
        !dfs_key_keep(reader))
        return DFS_BAD_CONFIG;
    if (dfs_json_get(reader->doc, object, "duration") == NULL)
        sim_implied_duration(scenario, TIME_MAX_NS);
    if ((reading->cluster_is_read || !has_cluster) &&
        (sim_s3_check(reader, object, scenario) != DFS_OK || sim_sync_check(reader, object, scenario) != DFS_OK ||
         sim_upgrade_check(reader, cluster, scenario) != DFS_OK) &&
        !dfs_key_keep(reader))
        return DFS_BAD_CONFIG;
    if (sim_own_settle(reader, cluster, scenario) != DFS_OK && !dfs_key_keep(reader))
        return DFS_BAD_CONFIG;
    for (size_t i = 0; i < scenario->faults_count && reading->cluster_is_read; i++) {
        if (!sim_implied_zones(&scenario->faults[i], sim_scenario_hosts(scenario)))
            return dfs_key_refuse(reader, cluster,
                                  "the zones of the fault on line %u have too many clients; name a site",
                                  scenario->faults[i].line);
    }
    if ((reading->cluster_is_read || !has_cluster) && sim_holds_check(reader, object, scenario) != DFS_OK &&
        !dfs_key_keep(reader))
        return DFS_BAD_CONFIG;
    if (reader->mistakes_count == 0 && sim_unused_check(reader, object, scenario) != DFS_OK)
        return DFS_BAD_CONFIG;
    if (sim_repeat_steps(reader, object, scenario) != DFS_OK || sim_repeat_faults(reader, object, scenario) != DFS_OK)
        return DFS_BAD_CONFIG;
    for (size_t i = 0; i < reading->pending_count; i++) {
        /* Which hosts there are is not known after a mistake in the cluster. */
        if (reading->pending[i].id == NULL && has_cluster && !reading->cluster_is_read)
            continue;
        if (check_pending(reader, scenario, &reading->pending[i]) != DFS_OK && !dfs_key_keep(reader))
            return DFS_BAD_CONFIG;
    }
    return reader->mistakes_count > kept ? DFS_BAD_CONFIG : DFS_OK;
}

static const struct dfs_key_synonym synonyms[] = {
    {"version", "dfs_scenario"},
    {"title", "name"},
    {"time", "duration"},
    {"length", "duration"},
    {"operations", "workload"},
    {"steps", "workload"},
    {"clients", "cluster"},
    {"failures", "faults"},
    {"events", "faults"},
    {"asserts", "expect"},
    {"expectations", "expect"},
    {"expected", "expect"},
    {"checkers", "without"},
    {"ignore", "without"},
    {"disable", "without"},
    {"recommended", "cluster"},
    {NULL, NULL},
};
const struct dfs_keytable sim_scenario_table = {.name = "scenario",
                                                SIM_ROWS(rows),
                                                .help = "A dfs-sim scenario.",
                                                .check = check,
                                                .checks_rest = true,
                                                .synonyms = synonyms};

const struct dfs_keytable *sim_scenario_part(const char *name)
{
    return dfs_keytable_find(&sim_scenario_table, name)->table;
}

/* ---- Memory -------------------------------------------------------------------------------------------------------------------- */

static void *more(void *array, size_t *count, size_t size)
{
    char *entries;

    /* The array doubles when its length is a power of two. */
    memcpy(&entries, array, sizeof entries);
    if ((*count & (*count - 1)) == 0) {
        entries = dfs_realloc_array(entries, *count == 0 ? 1 : *count * 2, size);
        memcpy(array, &entries, sizeof entries);
    }
    memset(entries + *count * size, 0, size);
    return entries + (*count)++ * size;
}

struct sim_work *sim_scenario_work(struct sim_scenario *scenario)
{
    struct sim_work *work = more(&scenario->works, &scenario->works_count, sizeof *work);

    dfs_keytable_defaults(&sim_work_table, work);
    return work;
}

struct sim_fault *sim_scenario_fault(struct sim_scenario *scenario)
{
    struct sim_fault *fault = more(&scenario->faults, &scenario->faults_count, sizeof *fault);

    dfs_keytable_defaults(&sim_fault_table, fault);
    return fault;
}

void sim_expect_defaults(struct sim_expect *expect)
{
    dfs_keytable_defaults(&sim_expect_table, expect);
    expect->to_ns = INT64_MAX;
    expect->at_most = INT64_MAX;
}

struct sim_expect *sim_scenario_expect(struct sim_scenario *scenario)
{
    struct sim_expect *expect = more(&scenario->expects, &scenario->expects_count, sizeof *expect);

    sim_expect_defaults(expect);
    return expect;
}

void sim_scenario_init(struct sim_scenario *scenario)
{
    memset(scenario, 0, sizeof *scenario);
    dfs_keytable_defaults(&sim_scenario_table, scenario);
    scenario->version = SIM_SCENARIO_VERSION;
    scenario->cluster.settings.scrypt_n = SCRYPT_N_IN_SCENARIOS;
    sim_mount_defaults(&scenario->cluster.settings, &scenario->cluster.mount);
    scenario->network.latency = (struct dfs_spread){.low = LATENCY_LOW_NS, .high = LATENCY_HIGH_NS};
    scenario->network.latency_seen = true;
    scenario->disk.latency = (struct dfs_spread){.low = DISK_LATENCY_NS, .high = DISK_LATENCY_NS};
}

void sim_scenario_close(struct sim_scenario *scenario)
{
    dfs_free(scenario->works);
    dfs_free(scenario->faults);
    dfs_free(scenario->expects);
    dfs_free(scenario->cluster.owns);
    dfs_free(scenario->cluster.zone_of);
    memset(scenario, 0, sizeof *scenario);
}

static void *own_copy(const void *list, size_t count, size_t size)
{
    void *made = list == NULL ? NULL : dfs_alloc_zero_array(count + 1, size);

    if (made != NULL && count > 0)
        memcpy(made, list, count * size);
    return made;
}

/* Does the workload ask for any operation from this kind on? */
static bool asks_from(const struct sim_scenario *scenario, enum sim_operation_kind first)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        if (!work->is_mix && work->kind >= first)
            return true;
        for (unsigned kind = first; work->is_mix && kind < SIM_OP_COUNT; kind++) {
            if (work->weights[kind] > 0)
                return true;
        }
    }
    return false;
}

bool sim_scenario_has_folders(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (sim_snapshot_in(scenario->works[i].path, &(unsigned){0}) != NULL)
            return true;
    }
    return asks_from(scenario, SIM_OP_FOLDERS) || scenario->s3.gateways > 0 || scenario->trees.runs > 0;
}

bool sim_scenario_has_programs(const struct sim_scenario *scenario)
{
    return asks_from(scenario, SIM_OP_PROGRAMS);
}

uint32_t sim_scenario_mounts(const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;

    if (cluster->mounts > 0)
        return (uint32_t)cluster->mounts;
    return sim_scenario_has_programs(scenario) ? (uint32_t)cluster->clients : 0;
}

void sim_scenario_part_cluster(struct sim_scenario *copy)
{
    struct sim_cluster_words *cluster = &copy->cluster;

    cluster->owns = own_copy(cluster->owns, cluster->owns_count, sizeof *cluster->owns);
    cluster->zone_of = own_copy(cluster->zone_of, sim_host_places(sim_scenario_hosts(copy)), sizeof *cluster->zone_of);
}

static uint64_t draw(void *context, uint32_t index, uint64_t count)
{
    const struct sim_reading *reading = context;

    return sim_below(sim_prf(reading->seed, UINT64_C(0x7363656e6172696f), index), count); /* "scenario" */
}

/* Notes a drawn value for the report; of many, the first ones. */
static void drawn(void *context, const struct dfs_json_node *node, const char *value)
{
    const struct sim_reading *reading = context;
    char *text = reading->scenario->drawn;
    const size_t used = strlen(text);
    char path[128];

    dfs_json_path(reading->doc, node, path, sizeof path);
    char *inner = strstr(path, ".one_of[");

    if (inner != NULL) /* one draw led to another */
        *inner = '\0';
    if (used + strlen(path) + strlen(value) + sizeof ",  , ..." > SIM_TEXT_BYTES) {
        if (used > 0 && text[used - 1] != '.')
            (void)snprintf(text + used, SIM_TEXT_BYTES - used, ", ...");
        return;
    }
    if (used == 0 || text[used - 1] != '.')
        (void)snprintf(text + used, SIM_TEXT_BYTES - used, "%s%s %s", used > 0 ? ", " : "", path, value);
}

#define MORE_ERRORS " more errors; fix those above and run `dfs-sim check` again to see them"

/* All mistakes in the text of one error, a line each: as many as fit. */
static void tell_mistakes(const struct dfs_key_reader *reader, struct dfs_conf_error *ret_error)
{
    const char *text = reader->mistakes->bytes;
    const size_t room = sizeof ret_error->text - sizeof "\n99999" MORE_ERRORS;
    size_t used = reader->mistakes->count;
    size_t left = 0;

    while (used > room) { /* the line is left out whole */
        do
            used--;
        while (used > 0 && text[used] != '\n');
        left++;
    }
    ret_error->status = DFS_BAD_CONFIG;
    ret_error->line = reader->first_line;
    ret_error->column = reader->first_column;
    memcpy(ret_error->text, text, used);
    ret_error->text[used] = '\0';
    if (left > 0)
        (void)snprintf(ret_error->text + used, sizeof ret_error->text - used, "\n%zu" MORE_ERRORS, left);
}

static void keep_to_one_line(char *text, size_t room)
{
    char line[SIM_TEXT_BYTES];

    DFS_ASSERT(room <= sizeof line);
    dfs_quote_into(line, room, text, strlen(text));
    memcpy(text, line, room);
}

/* Reports print these texts. In one with a line break or an escape sequence, a terminal or a CI service would find commands. */
static void quote_texts(struct sim_scenario *scenario)
{
    keep_to_one_line(scenario->name, sizeof scenario->name);
    keep_to_one_line(scenario->description, sizeof scenario->description);
    for (size_t i = 0; i < scenario->works_count; i++)
        keep_to_one_line(scenario->works[i].id, sizeof scenario->works[i].id);
    for (size_t i = 0; i < scenario->expects_count; i++)
        keep_to_one_line(scenario->expects[i].id, sizeof scenario->expects[i].id);
}

enum dfs_status sim_scenario_read(struct sim_scenario *scenario, const char *file, const void *bytes, size_t count,
                                  uint64_t seed, struct dfs_conf_error *ret_error)
{
    return sim_scenario_read_with(scenario, file, bytes, count, seed, (struct sim_overrides){0}, ret_error);
}

/* Explains keys for dfs commands that scenarios lack. The closest valid key would mean something else. */
static void explain_unsupported(const struct dfs_json_doc *doc, struct dfs_conf_error *ret_error)
{
    const struct dfs_json_node *root = dfs_json_root(doc);

    for (const struct dfs_json_node *node = root + 1; node < root + root->end; node++) {
        const char *parent = dfs_json_parent(doc, node)->key;
        const char *hint = NULL;

        if (node->key == NULL || (parent != NULL && strcmp(parent, "cluster") != 0))
            continue;
        if (strcmp(node->key, "quota") == 0 && parent != NULL)
            hint = "set a directory or account quota with the fault \"quota\"; "
                   "\"cluster.journal.quota\" limits the size of etcd";
        else if (strcmp(node->key, "forget") == 0)
            hint =
                "scenarios cannot forget a server; to take one out of service, use \"drain\", or \"crash\" without \"for\"";
        if (hint != NULL) {
            (void)dfs_json_refuse_key(doc, node, ret_error, "%s", hint);
            return;
        }
    }
}

static enum dfs_status read_as(struct sim_reading reading, struct sim_scenario *scenario, const char *file,
                               const void *bytes, size_t count, struct dfs_conf_error *ret_error)
{
    struct dfs_conf_text mistakes = {0};
    struct dfs_json_doc *doc = NULL;
    enum dfs_status status = dfs_json_doc_new(file, bytes, count, &doc, ret_error);

    sim_scenario_init(scenario);
    if (status != DFS_OK)
        return status;
    reading.doc = doc;
    reading.scenario = scenario;
    struct dfs_key_reader reader = {.doc = doc,
                                    .is_relaxed = true,
                                    .draw = draw,
                                    .draw_context = &reading,
                                    .drawn = drawn,
                                    .error = ret_error,
                                    .mistakes = &mistakes,
                                    .reference = SIM_REFERENCE};
    const struct dfs_key_part part = {&sim_scenario_table, scenario};

    status = dfs_keytable_read(&reader, dfs_json_root(doc), &part, 1);
    if (reader.mistakes_count > 0)
        tell_mistakes(&reader, ret_error);
    dfs_conf_text_close(&mistakes);
    if (!scenario->network.latency_seen) {
        scenario->network.latency = (struct dfs_spread){.low = LATENCY_LOW_NS, .high = LATENCY_HIGH_NS};
        scenario->network.latency_seen = true;
    }
    if (status == DFS_OK)
        quote_texts(scenario);
    else
        explain_unsupported(doc, ret_error);
    dfs_json_doc_free(doc);
    dfs_free(reading.pending);
    return status;
}

enum dfs_status sim_scenario_read_with(struct sim_scenario *scenario, const char *file, const void *bytes, size_t count,
                                       uint64_t seed, struct sim_overrides overrides, struct dfs_conf_error *ret_error)
{
    return read_as((struct sim_reading){.seed = seed, .overrides = overrides}, scenario, file, bytes, count, ret_error);
}

enum dfs_status sim_scenario_read_large(struct sim_scenario *scenario, const char *file, const void *bytes,
                                        size_t count, uint64_t seed, struct dfs_conf_error *ret_error)
{
    return read_as((struct sim_reading){.seed = seed, .is_sampled = true}, scenario, file, bytes, count, ret_error);
}

enum dfs_status sim_file_load(const char *name, char **ret_bytes, size_t *ret_count, struct dfs_why *ret_why)
{
    FILE *file = fopen(name, "rb");
    char *bytes = NULL;
    size_t count = 0;
    size_t room = 0;

    if (file == NULL) {
        dfs_why_set(ret_why, "cannot read %s: %s", name, strerror(errno));
        return DFS_IO;
    }
    for (size_t got = 1; got > 0 && count <= DFS_JSON_BYTES_MAX;) {
        if (count == room) {
            room = room == 0 ? 65536 : room * 2;
            bytes = dfs_realloc_array(bytes, room, 1);
        }
        got = fread(bytes + count, 1, room - count, file);
        count += got;
    }
    const bool failed = ferror(file) != 0;
    const int error = errno;

    (void)fclose(file);
    if (failed) {
        dfs_free(bytes);
        dfs_why_set(ret_why, "cannot read %s: %s", name, strerror(error));
        return DFS_IO;
    }
    *ret_bytes = bytes;
    *ret_count = count;
    return DFS_OK;
}
