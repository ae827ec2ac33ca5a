/*
 * meta.h - the metadata server: names, placement, membership, repair, journal.
 *
 * One listener for clients and data servers (the peer's certificate tells them apart), one UDP port for heartbeats. Disk: `journal-N` segments,
 * `checkpoint-N`, `batches-N`. See core/meta/README.md for what each message does.
 */
#ifndef DFS_CORE_META_META_H
#define DFS_CORE_META_META_H

#include "core/base/gate.h"
#include "core/base/mac.h"
#include "core/env/others.h"
#include "core/meta/bounds.h"
#include "core/wire/schema.h"

/* This start only moves the journal, between the directory and the one that several servers share. The host gives DFS_META_STOP as soon as metadata is ready. */
enum dfs_meta_move {
    DFS_META_MOVE_NONE,
    DFS_META_MOVE_TO_SHARED, /* the local journal begins the shared one, which must be empty */
    DFS_META_MOVE_TO_LOCAL, /* the shared journal is copied to the directory. No server can write the shared one any more */
    DFS_META_RECOVER        /* the directory replaces a shared journal that has lost batches (failover/recovery.h) */
};

/* One is made when an old one may be known to others, so few are needed. */
#define DFS_DATA_SECRETS_MAX 64
#define DFS_DATA_SECRET_MAX 255 /* metadata keeps the number in one byte of each file */

struct dfs_data_secret {
    uint32_t number; /* 1 to DFS_DATA_SECRET_MAX */
    uint32_t name;   /* made by metadata (core/meta/persist/seal.h) */
    struct dfs_key key;
};

/*
 * The settings that can be stored in the cluster and changed while it runs. X(name, member, offset): the member of struct
 * dfs_meta_config is the setting's value plus the offset. data_transport is the first, and has two members.
 */
#define DFS_META_SETTINGS(X) \
    X(replication, replication, 0) \
    X(ack, ack, DFS_ACK_ALL) \
    X(durability, durability, DFS_DURABILITY_SYNC) \
    X(blocks_spread, blocks_spread, 0) \
    X(trash_keep, trash_keep_ns, 0) \
    X(lost_keep, lost_keep_ns, 0) \
    X(maintenance, maintenance_ns, 0) \
    X(repair_grace, repair_grace_ns, 0) \
    X(repair_per_source, repair_per_source, 0) \
    X(repair_per_target, repair_per_target, 0) \
    X(repair_total, repair_total, 0) \
    X(repair_bandwidth, repair_bandwidth_bytes_per_s, 0) \
    X(rebalance_bandwidth, rebalance_bandwidth_bytes_per_s, 0) \
    X(brake_share, brake_share_ppb, 0) \
    X(brake_nodes, brake_nodes, 0) \
    X(brake_release, brake_release_intervals, 0) \
    X(checkpoint_every, checkpoint_every_bytes, 0) \
    X(checkpoint_copies, checkpoint_copies, 0) \
    X(mount_mode, mount_mode, 0) \
    X(metrics_access, shares_metrics, 0) \
    X(trash_when_full, trash_yields, 0) \
    X(risky_copies, refuses_risks, 0) \
    X(snapshots_directory, indexes_only_top, 0) \
    X(write_behind, writes_behind, 0) \
    X(acknowledged_checks, acknowledged_checks, 0) \
    X(erasure_after, erasure_after_ns, 0) \
    X(retention_max, retention_max_ns, 0)

enum dfs_meta_setting {
    DFS_META_SETTING_data_transport,
#define X(name, ...) DFS_META_SETTING_##name,
    DFS_META_SETTINGS(X)
#undef X
        DFS_META_SETTING_COUNT
};

#define DFS_META_VALUE_BYTES 80

struct dfs_meta_range {
    uint64_t min;
    uint64_t max;
};

struct dfs_meta_initial {
    bool is_set;
    uint64_t value; /* within the setting's range */
};

enum dfs_missing_key { DFS_MISSING_NO_KEY, DFS_MISSING_CA_KEY, DFS_MISSING_AUTH_KEY, DFS_MISSING_META_KEY };

/* Faults of the server's host that only its daemon can see. The status reports them. */
struct dfs_meta_host {
    uint8_t missing_key;              /* enum dfs_missing_key */
    struct dfs_addr unreached_member; /* an etcd member's peer address; port 0: all can be reached */
    struct dfs_obstacle obstacle;     /* of dfs-meta or dfs-control */
};

/* Most members without a comment are settings: core/conf/settings.def explains them. */
struct dfs_meta_config {
    struct dfs_id cluster;
    char name[DFS_SERVER_NAME_BYTES_MAX + 1]; /* for operators; may be empty */
    struct dfs_key root;                      /* the cluster's root secret */
    char issuer[64];                          /* of tokens */
    struct dfs_addr auth;                     /* where public keys come from */
    char auth_name[DFS_HOST_TEXT_BYTES];      /* how the log calls it; "": by its address */
    struct dfs_others auth_others;            /* further auth servers */
    dfs_duration_ns heartbeat_interval_ns;
    uint32_t replication;
    enum dfs_ack ack;               /* never DEFAULT */
    enum dfs_durability durability; /* never DEFAULT */
    uint32_t block_min_bytes;
    uint32_t block_max_bytes;
    uint32_t blocks_spread;
    dfs_duration_ns upload_lease_ns;
    dfs_duration_ns trash_keep_ns;
    bool trash_yields;            /* trash_when_full is "expire" */
    dfs_duration_ns lost_keep_ns; /* in time served: see core/meta/copies/deletion.h */
    dfs_duration_ns repair_grace_ns;
    uint32_t repair_per_source;
    uint32_t repair_per_target;
    uint32_t repair_total;
    uint64_t repair_bandwidth_bytes_per_s; /* 0: no limit */
    uint64_t rebalance_bandwidth_bytes_per_s;
    dfs_duration_ns erasure_after_ns;
    dfs_duration_ns retention_max_ns;
    uint32_t brake_share_ppb; /* parts per billion */
    uint32_t brake_nodes;
    uint32_t brake_release_intervals;
    dfs_duration_ns maintenance_ns;
    uint32_t warmup_intervals;
    uint32_t reserve_ppb;
    dfs_duration_ns token_leeway_ns;
    uint32_t token_cache;
    uint64_t checkpoint_every_bytes;
    uint32_t acknowledged_checks; /* core/base/acknowledged.h */
    enum dfs_mount_mode mount_mode;
    bool refuses_risks;    /* risky_copies is "refuse" */
    bool indexes_only_top; /* snapshots_directory is "top" */
    bool writes_behind;    /* write_behind is "on" */
    bool shares_metrics;   /* metrics_access is "network" */
    bool shared_metrics;   /* it was, in the last cluster map that the host has learned */
    /* Where this server and the auth server of its host offer their metrics (core/meta/targets.h). */
    struct dfs_addr http;
    struct dfs_addr auth_http;
    /* With a journal that several servers share (env.log). */
    struct dfs_id node;   /* this server */
    struct dfs_addr addr; /* where others reach it */
    dfs_duration_ns lead_timeout_ns;
    uint32_t checkpoint_copies;
    uint64_t journal_room_bytes;
    enum dfs_meta_move journal_move;
    bool force; /* that move or recovery replaces the shared journal even if newer changes may exist */

    uint32_t journal_batch; /* records of one group commit */
    uint32_t ring_weight_unit;
    uint32_t placement_page;
    uint32_t list_page;
    bool has_clear_bulk; /* data_transport is "plain": HEALTH says so */
    /* Keys of sealed files come from these (core/base/seal.h), in any order. Files stay readable as long as the secret is there under which they were stored;
     * new ones use the one with the highest number. */
    struct dfs_data_secret data_secrets[DFS_DATA_SECRETS_MAX];
    uint32_t data_secrets_count;
    /* Secrets that an operator has declared lost: numbers without keys. Their files cannot be read. */
    struct dfs_data_secret lost_secrets[DFS_DATA_SECRETS_MAX];
    uint32_t lost_secrets_count;
    uint32_t packed_bytes_max; /* as in struct dfs_data_config */
    /* For the simulator: the DFS_FEATURE_... of a cluster that this start creates with protocol_cap. Without a cap,
     * only DFS_FEATURE_STREAM_PAIR counts. */
    uint32_t initial_features;
    struct dfs_meta_initial initial_settings[DFS_META_SETTING_COUNT]; /* those that a new cluster stores */
    const char *initial_backup_recipient;                             /* likewise, or NULL; it outlives the machine */
    uint64_t in_file; /* bit N: the configuration file names the setting N of enum dfs_meta_setting */
    bool seals; /* data_transport is "sealed": clients that can seal new files do so. There is a data secret then */
    uint32_t remove_page; /* blocks of a REMOVE_BLOCK */
    uint32_t conns_max;
    dfs_duration_ns request_timeout_ns;
    dfs_duration_ns connect_timeout_ns;
    uint64_t pool_bytes;
    dfs_duration_ns
        key_lifetime_ns; /* of grant keys: a new one every half of it, the newest two are accepted; 0: never a new one */
    bool fresh_store;    /* an operator says that the directory is empty because the cluster is new */
    bool has_agent;      /* the control agent runs etcd, and moves the journal there */
    struct dfs_meta_host host;
    uint32_t release;      /* of this program (core/wire/release.h) */
    uint16_t protocol_cap; /* for the simulator: negotiates like a release with this protocol; 0: the newest */
    const struct meta_observer *observer; /* for the simulator (server/observer.h); it outlives the machine */
    struct dfs_meta_range ranges[DFS_META_SETTING_COUNT]; /* of the values that SET_SETTING accepts */
    /* For the audit log: a value as a configuration file would have it. */
    void (*print_setting)(enum dfs_meta_setting setting, uint64_t value, char ret_text[DFS_META_VALUE_BYTES]);
    struct dfs_meta_bounds bounds;
};

struct dfs_meta;

struct dfs_meta *dfs_meta_new(const struct dfs_meta_config *config, const struct dfs_env *env);
void dfs_meta_free(struct dfs_meta *meta);
dfs_time_ns dfs_meta_step(struct dfs_meta *meta, const struct dfs_event *event);

enum dfs_meta_command {
    DFS_META_STOP = 1, /* checkpoint, sync, then idle; answered when done */
    DFS_META_CHECKPOINT,
    DFS_META_BRAKE_RELEASE, /* an operator ends safe mode */
    /* struct dfs_data_secret: one more. EXISTS: another key has that number. TOO_LARGE: there are too many. */
    DFS_META_ADD_SECRET,
    DFS_META_SET_AUTH_HTTP, /* struct dfs_addr: replaces config.auth_http */
    DFS_META_SET_HOST       /* struct dfs_meta_host: replaces config.host */
};
struct dfs_meta_answer {
    enum dfs_status status;
    const char *words;
};

/* true: the journal is replayed, and requests are served. */
bool dfs_meta_is_ready(const struct dfs_meta *meta);
/* Why metadata has ended its service, such as a damaged journal. OK: it has not failed. */
enum dfs_status dfs_meta_failure(const struct dfs_meta *meta, const char **ret_words);

void dfs_meta_metrics(const struct dfs_meta *meta,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx);

/* For the checkers of the simulator ------------------------------------------------------------------------------------------- */

/* With the settings that are in effect now. */
const struct dfs_meta_config *dfs_meta_config_of(const struct dfs_meta *meta);

struct dfs_keyring;
const struct dfs_keyring *dfs_meta_keyring(const struct dfs_meta *meta);

/* States of data servers as metadata sees them, in order of id; returns false past the end. */
struct dfs_meta_node_view {
    struct dfs_id node;
    uint64_t incarnation;
    enum dfs_node_state state;
    bool is_unfit; /* unreachable, or failing many reads */
};
bool dfs_meta_node_at(const struct dfs_meta *meta, size_t index, struct dfs_meta_node_view *ret_view);

/* Counters that must be zero when nothing is under way (checker: accounting). */
struct dfs_meta_accounting {
    uint64_t copies_running;
    uint64_t receiving_bytes; /* room at targets that copies under way have reserved */
    uint64_t uploads_open;
    uint64_t removals_waiting; /* and one more for each server that has more to remove than metadata remembers */
    uint64_t blocks_under;     /* committed blocks with fewer live copies than wanted */
    uint64_t blocks;
    uint64_t bytes_of_memory; /* of the block map and the namespace, as allocated */
};
void dfs_meta_account(const struct dfs_meta *meta, struct dfs_meta_accounting *ret_accounting);

/* The machines of this role, with the paths that each may take; the end is NULL. For tools. */
extern const struct dfs_gate *const dfs_meta_gates[];

#endif
