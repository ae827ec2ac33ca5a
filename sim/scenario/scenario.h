/*
 * scenario.h - a scenario file after reading: cluster, network, workload, faults, expectations.
 *
 * Tables of keys define the language (scenario.c, scenario_work.c, scenario_faults.c, scenario_expect.c). The reader,
 * its messages and the JSON Schema come from them. Random values are drawn when the file is read, from the seed and the
 * position in the file. Only latencies and sizes of files stay ranges, from which the run draws each time.
 *
 * A scenario is plain data except for its three arrays. Times are nanoseconds from time 0 of the scenario.
 */
#ifndef DFS_SIM_SCENARIO_SCENARIO_H
#define DFS_SIM_SCENARIO_SCENARIO_H

#include "core/base/limits.h"
#include "core/conf/json_doc.h"
#include "core/conf/keytable.h"
#include "core/conf/settings.h"
#include "core/env/env.h"
#include "net_sim/disk_sim.h"
#include "net_sim/link.h"
#include "net_sim/world.h"
#include "sim/scenario/bounds.h"
#include "sim/scenario/fault.h"
#include "sim/scenario/hosts.h"
#include "sim/scenario/operation.h"
#include "core/wire/shard.h"
#include "sim/scenario/holds.h"
#include "sim/scenario/operator.h"
#include "sim/scenario/s3.h"
#include "sim/scenario/without.h"

#include <jansson.h>

/* The version in "dfs_scenario". */
#define SIM_SCENARIO_VERSION 1

#define SIM_NAME_BYTES 64  /* names of scenarios and steps */
#define SIM_TEXT_BYTES 512 /* descriptions */

#define SIM_SCRIPT_BYTES 256
#define SIM_SCENARIO_SCRIPT_BYTES 12288

/* Entries of one array. A recorded run has some thousand. */
#define SIM_ENTRIES_MAX 100000

/* Largest `scale`: a block of 10 MB has 1,000 bytes then. */
#define SIM_SCALE_MAX 10000

/* Workload ----------------------------------------------------------------------------------------------------------- */

/* A single step, or a random mix (is_mix). */
struct sim_work {
    bool is_mix;
    uint32_t line; /* line of the file; 0: a program made it */
    /* for both */
    char id[SIM_NAME_BYTES]; /* a step's id, for expectations; "": none */
    struct dfs_spread size;
    bool size_seen;
    /* for a step */
    int64_t at_ns;
    struct sim_repeat repeat;
    bool is_again; /* it and the step before it in the list come from one with "repeat" */
    enum sim_operation_kind kind;
    struct sim_host_ref client;
    char path[DFS_PATH_BYTES_MAX + 1]; /* for a login the user, "" the client's own; for a list the prefix */
    char to_path[DFS_PATH_BYTES_MAX + 1];
    char script[SIM_SCRIPT_BYTES]; /* for calls; "": random ones */
    int token;                     /* enum sim_token */
    int64_t first;                 /* for a range_get; both ends are included */
    int64_t last;
    int64_t after_bytes;
    int64_t file_count; /* for an untar or rsync */
    int64_t version;    /* for a restore or get; 0: the newest */
    int ack;            /* 0: the cluster's setting, 1: all, 2: quorum, 3: available */
    int durability;     /* 0: the cluster's setting, 1: sync, 2: async */
    bool if_absent;
    bool stream;
    bool sparse;
    bool in_folder;
    struct sim_host_refs clients; /* for a mix; of a step the reader makes one for each client */
    /* for a mix */
    int64_t from_ns;
    int64_t to_ns;
    int64_t rate_millionths; /* operations a second, times 1e6 */
    int64_t paths;
    int64_t folders;                /* 0: all paths lie in one */
    char directory[SIM_NAME_BYTES]; /* that contains them; "": mix */
    int64_t weights[SIM_OP_COUNT];
    /* keys that the file had */
    bool kinds_seen[SIM_OP_COUNT];
    bool at_seen, from_seen, to_seen, to_path_seen, range_seen, after_bytes_seen, client_seen, clients_seen, rate_seen,
        paths_seen, mix_seen, folders_seen, in_folder_seen;
};

/* Expectations ------------------------------------------------------------------------------------------------------- */

enum sim_expect_kind {
    SIM_EXPECT_EVICTED,
    SIM_EXPECT_JOINED,
    SIM_EXPECT_NEVER_EVICTED,
    SIM_EXPECT_REPLICATED,
    SIM_EXPECT_READABLE,
    SIM_EXPECT_OPERATION,
    SIM_EXPECT_REPAIRS,
    SIM_EXPECT_EVENT,
    SIM_EXPECT_LOST,
    SIM_EXPECT_OPERATIONS,
    SIM_EXPECT_BALANCED,
    SIM_EXPECT_DRAINED,
    SIM_EXPECT_VERIFIED,
    SIM_EXPECT_MIRROR_LAG,
    SIM_EXPECT_REACHES,
    SIM_EXPECT_CODED,
    SIM_EXPECT_COUNT
};

const char *sim_expect_name(enum sim_expect_kind kind);

struct sim_expect {
    enum sim_expect_kind kind;
    uint32_t line;
    struct sim_host_refs hosts;
    int64_t from_ns;
    int64_t to_ns;
    int64_t by_ns;
    int64_t at_ns;
    bool all; /* REPLICATED, READABLE, CODED: all paths, not one */
    char path[DFS_PATH_BYTES_MAX + 1];
    char id[SIM_NAME_BYTES]; /* OPERATION */
    uint32_t statuses_count; /* OPERATION: any of these will do */
    enum dfs_status statuses[DFS_STATUS_COUNT];
    struct sim_host_refs client; /* READABLE: the client that reads; none: one without faults */
    /* OPERATIONS */
    int operations; /* enum sim_operation_kind, a kind of S3 request, or SIM_OP_ALL */
    struct sim_host_refs clients;
    int64_t succeed_ppb;
    int64_t within_ns;
    int64_t longest_gap_ns;
    bool in_time;
    bool succeed_seen, within_seen, longest_gap_seen;
    int64_t tolerance_ppb; /* BALANCED */
    int64_t lag_ns;        /* MIRROR_LAG */
    unsigned mark;         /* REACHES */
    int verified;          /* VERIFIED: its only word is "all" */
    int64_t at_least;
    int64_t at_most; /* INT64_MAX: no limit */
    enum sim_event event;
    bool kinds_seen[SIM_EXPECT_COUNT];
    int64_t inner_at_least; /* REPAIRS, LOST: from the object of the key */
    int64_t inner_at_most;
    bool from_seen, to_seen, by_seen, at_seen, is_seen, at_least_seen, at_most_seen, inner_at_least_seen,
        inner_at_most_seen;
};

/* The file ----------------------------------------------------------------------------------------------------------- */

struct sim_disk_words {
    struct dfs_spread latency;
    struct dfs_spread sync_latency;
    int64_t throughput_bytes_per_s;
    bool latency_seen, sync_latency_seen, throughput_seen;
};

/* A name from a real cluster, of at most 64 bytes. It may contain anything, so quote it for display. */
#define SIM_LABEL_BYTES 68

/* What some hosts have for themselves: an entry of "hosts". */
struct sim_own {
    struct sim_host_refs hosts;
    struct sim_host_ref zone;
    int64_t capacity_bytes;
    struct sim_disk_words disk;
    int64_t joins_ns;              /* 0: they are there from the beginning */
    int64_t bandwidth_bytes_per_s; /* 0: as the others */
    int64_t protocol;              /* 0: the newest */
    int64_t upgraded_ns;           /* 0: never */
    int64_t stored_bytes;
    int64_t other_bytes;
    char label[SIM_LABEL_BYTES];
    char machine[SIM_LABEL_BYTES];
    char filesystem[SIM_LABEL_BYTES];
    char zone_label[SIM_LABEL_BYTES];
    bool fast;
    bool zone_seen, capacity_seen, joins_seen, stored_seen;
};

/* What a mount keeps. */
struct sim_mount_words {
    int64_t stage_bytes;
    int64_t large_bytes;
    int64_t patches;
    int64_t compact_bytes;
    int64_t memory_bytes;
    int64_t names_kept_ns;
    int64_t exercise;
    int64_t bursts;
    int64_t cached_names;
    int64_t queue;
    int64_t burst_start;
    bool write_behind;
    bool timed_commit;
    bool hard;
    int64_t posix; /* so many of the mounts */
    bool all_calls;
    bool unmount;
};

struct sim_journal_words {
    bool external;
    int64_t quota_bytes;
    int compaction;                                   /* enum sim_log_compaction */
    char machines[DFS_METADATA_MAX][SIM_LABEL_BYTES]; /* of the members of etcd */
    size_t machines_count;
    int64_t down; /* further members, which have already failed */
};

struct sim_cluster_words {
    int64_t data;
    int64_t metadata;
    int64_t auth;
    int64_t clients;
    bool libdfs;
    int64_t mounts; /* clients that have one: the first ones */
    struct sim_mount_words mount;
    struct sim_journal_words journal;
    int64_t replication;
    int64_t zones;
    int64_t servers_per_host;
    int64_t uplink_bytes_per_s; /* 0: without limit */
    int64_t sites;
    int64_t capacity_bytes;
    struct dfs_settings settings;
    struct sim_bounds bounds;
    struct sim_own *owns; /* "hosts" */
    size_t owns_count;
    uint16_t *zone_of; /* by sim_host_place; NULL: no entry of "hosts" gives a zone */
    int64_t scale;
    struct sim_holds_words holds;
    uint64_t named; /* the settings of new_defaults.h that "config" has, as in dfs_meta_config.in_file */
    bool recommended;
    /* What the first journal has; see sim_scenario_features. */
    bool features;
    bool acls;
    bool stream;
    bool erasure;
    bool packs;
    bool stream_pair;
    bool block_files; /* see sim_scenario_has_packs */
    bool one_address;
    bool colocated;
    bool auth_handover;
    bool replication_seen;
    bool asks_for_stream; /* the file says so, and does not merely leave the default */
};

/* Random tree commands (sim/sync). */
struct sim_trees_words {
    int64_t runs; /* 0: none, and the rest has no meaning */
    int commands; /* enum sim_trees_commands */
    int64_t changes;
    int64_t size_bytes;
    int64_t interruptions_ppb;
    int64_t obstacles_ppb;
    int64_t protocol; /* 0: the newest */
    /* for struct dfs_sync_limits */
    int64_t window;
    int64_t page;
    int64_t part_bytes;
    int64_t shared_bytes;
    int64_t hold_ns;
};
enum sim_trees_commands {
    SIM_TREES_ALL,
    SIM_TREES_RESTORE,
    SIM_TREES_COPY,
    SIM_TREES_IMPORT,
    SIM_TREES_MIRROR,
    SIM_TREES_LOCAL_MIRROR
};

/* A periodic mirror of a directory of the workload (sim/sync). */
struct sim_mirror_words {
    int64_t interval_ns; /* 0: there is none */
    int64_t bandwidth_bytes_per_s;
    char directory[SIM_NAME_BYTES];
};

struct sim_scenario {
    int64_t version;
    char name[SIM_NAME_BYTES];
    char description[SIM_TEXT_BYTES];
    int64_t duration_ns;
    int64_t settle_ns;
    bool settle_restarts;
    struct sim_cluster_words cluster;
    struct sim_network network;
    struct sim_network between_sites; /* latency, loss, bandwidth */
    struct sim_disk_words disk;
    struct sim_operator_words admin; /* "operator" */
    struct sim_s3_words s3;
    struct sim_trees_words trees;
    struct sim_mirror_words mirror;
    struct sim_without without;
    struct sim_work *works;
    size_t works_count;
    struct sim_fault *faults;
    size_t faults_count;
    struct sim_expect *expects;
    size_t expects_count;
    char script[SIM_SCENARIO_SCRIPT_BYTES]; /* each line ends with a line break */
    char drawn[SIM_TEXT_BYTES]; /* what the seed drew for "between" and "one_of": `faults[0].for "5m", ...` */
};

/* Sets all defaults; there is no workload and no fault. */
void sim_scenario_init(struct sim_scenario *scenario);
void sim_scenario_close(struct sim_scenario *scenario);

/* Does the workload ask for folders? Then the checker `tree` judges names (sim/history/history.h). */
bool sim_scenario_has_folders(const struct sim_scenario *scenario);

/* The place of a fault in the file, from 1, for messages. Its repetitions have the same number. */
size_t sim_fault_number(const struct sim_scenario *scenario, size_t index);

/* The swarm, its recordings and shrunk files may ask for things that nothing uses. */
bool sim_scenario_is_generated(const struct sim_scenario *scenario);

/* Whether a fault sets this label (enum dfs_label). */
bool sim_scenario_sets_label(const struct sim_scenario *scenario, int label);

/* Whether the scenario asks for coded blocks, by a label or among the preloaded files. */
bool sim_scenario_asks_for_coding(const struct sim_scenario *scenario);

/* Whether files may be sealed at some time. */
bool sim_scenario_may_seal(const struct sim_scenario *scenario);

/* Whether the workload has steps that need a mount. */
bool sim_scenario_has_programs(const struct sim_scenario *scenario);

/* How many clients have a mount: the first ones. */
uint32_t sim_scenario_mounts(const struct sim_scenario *scenario);

/* After a scenario was copied as a struct: gives the copy its own cluster. */
void sim_scenario_part_cluster(struct sim_scenario *copy);

/* What the server with this number has, for itself or as all others. Pointers are into the scenario. */
struct sim_has {
    int64_t capacity_bytes; /* of the simulated disk: it has as much free space as the disk with `other_bytes` would */
    int64_t disk_bytes;     /* "capacity" */
    int64_t other_bytes;
    int64_t stored_bytes; /* -1: not given */
    const char *label;    /* this and the next three are "" if not given */
    const char *machine;
    const char *filesystem;
    const char *zone_label;
    int64_t joins_ns; /* 0: it is there from the beginning */
    const struct dfs_spread *latency;
    const struct dfs_spread *sync_latency; /* NULL: as latency */
    int64_t throughput_bytes_per_s;
    int64_t bandwidth_bytes_per_s; /* 0: as `network` says */
    int64_t protocol;              /* 0: the newest */
    int64_t upgraded_ns;           /* 0: never */
    bool fast;
};
struct sim_has sim_scenario_has(const struct sim_scenario *scenario, uint32_t number);

/* As sim_host_slot, but data servers with a "machine" share the address of the first one on that machine. */
uint32_t sim_scenario_slot(const struct sim_scenario *scenario, uint32_t number, uint32_t *ret_first);

/* Each adds one entry with the defaults of its table and `line` 0. For the reader and for code that makes scenarios. */
struct sim_work *sim_scenario_work(struct sim_scenario *scenario);
struct sim_fault *sim_scenario_fault(struct sim_scenario *scenario);
struct sim_expect *sim_scenario_expect(struct sim_scenario *scenario);

/*
 * Reads a document and draws its random values with `seed`. It initialises *scenario, which must be closed in either
 * case.
 *
 * BAD_CONFIG: *ret_error has the file, line and key, and what would be right.
 */
enum dfs_status sim_scenario_read(struct sim_scenario *scenario, const char *file, const void *bytes, size_t count,
                                  uint64_t seed, struct dfs_conf_error *ret_error);

struct sim_overrides {
    uint32_t metadata; /* servers, whatever the document says; 0: as it says */
    bool recommended;  /* on, unless the document has that key */
    bool is_private;   /* mount_mode, unless the document chooses the modes */
};

/* The same, with changes to the cluster. */
enum dfs_status sim_scenario_read_with(struct sim_scenario *scenario, const char *file, const void *bytes, size_t count,
                                       uint64_t seed, struct sim_overrides overrides, struct dfs_conf_error *ret_error);

/* As sim_scenario_read, but `holds` may be too large to run. */
enum dfs_status sim_scenario_read_large(struct sim_scenario *scenario, const char *file, const void *bytes,
                                        size_t count, uint64_t seed, struct dfs_conf_error *ret_error);

/* Reads a file, to be freed with dfs_free. IO: it cannot be read, ret_why says why. */
enum dfs_status sim_file_load(const char *name, char **ret_bytes, size_t *ret_count, struct dfs_why *ret_why);

/* Returns the language as JSON Schema, a new reference. */
json_t *sim_scenario_schema(void);

/* Returns why this checker is off in the scenario. NULL: it is on. */
const char *sim_scenario_without(const struct sim_scenario *scenario, const char *checker);

/* Returns the checkers that are off as {"CHECKER": "REASON"}, a new reference. */
json_t *sim_scenario_without_json(const struct sim_scenario *scenario);

/* The whole language. */
extern const struct dfs_keytable sim_scenario_table;

/* Returns the table of an object of the file: "cluster", "network" or "disk". */
const struct dfs_keytable *sim_scenario_part(const char *name);

static inline bool sim_scenario_hands_auth_over(const struct sim_scenario *scenario)
{
    return scenario->cluster.auth_handover && scenario->cluster.auth > 1 && scenario->cluster.metadata > 1;
}

/* As struct sim_host_counts has it. Two metadata servers have a witness. */
static inline uint32_t sim_scenario_members(const struct sim_cluster_words *cluster)
{
    if (cluster->journal.machines_count > 0)
        return (uint32_t)cluster->journal.machines_count;
    if (cluster->journal.external)
        return 0;
    return cluster->metadata > SIM_ETCD_MEMBERS_USUAL ? (uint32_t)cluster->metadata : SIM_ETCD_MEMBERS_USUAL;
}

struct sim_etcd sim_scenario_etcd(const struct sim_scenario *scenario);

static inline struct sim_host_counts sim_scenario_hosts(const struct sim_scenario *scenario)
{
    return (struct sim_host_counts){(uint32_t)scenario->cluster.data,
                                    (uint32_t)(scenario->cluster.clients + scenario->s3.gateways),
                                    (uint32_t)scenario->cluster.zones,
                                    (uint32_t)scenario->cluster.sites,
                                    scenario->cluster.zone_of,
                                    (uint32_t)scenario->cluster.metadata,
                                    scenario->cluster.auth > 1,
                                    (uint32_t)scenario->s3.gateways,
                                    sim_scenario_members(&scenario->cluster)};
}

/* How the files that a cluster holds at time 0 are cut, in simulated bytes. */
struct sim_holds_plan {
    uint64_t files;
    uint64_t file_bytes;
    uint32_t blocks; /* of each file */
    uint32_t replication;
    bool is_coded; /* its blocks have shards instead */
};

/* The bytes of disk for each byte of its files. */
static inline double sim_holds_factor(const struct sim_holds_plan *plan)
{
    return plan->is_coded ? (double)DFS_SHARDS / DFS_SHARDS_NEEDED : plan->replication;
}

/* The number of plans: 0 without "holds", and 1 without "groups". */
size_t sim_holds_plans(const struct sim_scenario *scenario);
struct sim_holds_plan sim_holds_plan(const struct sim_scenario *scenario, size_t index);

/* The largest preloaded block, at full scale, that the slowest disk or link transfers without spurious timeouts. */
int64_t sim_holds_block_max(const struct sim_scenario *scenario);

/* Turns the keys into options for the simulated network. `base` has the values of keys that were not given. */
struct sim_link_options sim_network_options(const struct sim_network *network, const struct sim_link_options *base);

/* Whether the cluster is new, and has none of the alternatives to the defaults of new_defaults.h, to hard mounts and to
 * packs. */
bool sim_scenario_is_default(const struct sim_scenario *scenario);

/* Whether an earlier release has created the cluster. */
bool sim_scenario_is_migrated(const struct sim_scenario *scenario);

/* Whether a metadata server begins with the previous release. */
bool sim_scenario_has_previous_metadata(const struct sim_scenario *scenario);

/* The settings of new_defaults.h that the configuration files name, as in dfs_meta_config.in_file. */
uint64_t sim_scenario_in_file(const struct sim_scenario *scenario);

/* A scaled cluster has none, because data servers would pack its large blocks too, and repair them too fast. */
bool sim_scenario_has_packs(const struct sim_scenario *scenario);

/* Whether blocks may be stored as shards at some time. */
bool sim_scenario_may_code(const struct sim_scenario *scenario);

/* The DFS_FEATURE_... of the cluster's first journal. */
uint32_t sim_scenario_features(const struct sim_scenario *scenario);

#endif
