/*
 * cluster.h - a cluster in a simulated world. It uses the constructors and configurations of the daemons, on simulated
 * hosts.
 *
 * The world has the hosts in this order: auth, meta, d1..dN, c1..cM, the gateways g1.., then meta2.., auth2 and the journal that several metadata
 * servers share. Identities, secrets, addresses and accounts follow
 * from the world's seed. The workload sends commands to clients and gets their answers by the functions sim_client_*
 * and struct sim_client_hooks.
 *
 * A disk outlives its machine: after a restart the new machine has the same files. The cluster outlives its machines
 * and is freed after the world.
 */
#ifndef DFS_SIM_WORLD_CLUSTER_H
#define DFS_SIM_WORLD_CLUSTER_H

#include "core/base/map.h"
#include "core/conf/settings.h"
#include "core/files/files.h"
#include "core/s3/s3.h"
#include "core/setup/setup.h"
#include "core/wire/previous.h"
#include "net_sim/world.h"
#include "sim/scenario/bounds.h"
#include "sim/scenario/hosts.h"

#include <stdint.h>

/* Numbers of commands that are no operation of a client. */
#define SIM_STOP_COMMAND (UINT64_C(1) << 62)
#define SIM_AUTH_ROTATE_COMMAND (SIM_STOP_COMMAND + 1)
#define SIM_AUTH_PROMOTE_COMMAND (SIM_STOP_COMMAND + 2)
#define SIM_AUTH_OPERATOR_COMMAND (SIM_STOP_COMMAND + 3)
#define SIM_ADD_SECRET_COMMAND (SIM_STOP_COMMAND + 4)
#define SIM_AUTH_REMOVE_KEY_COMMAND (SIM_STOP_COMMAND + 5)
#define SIM_AUTH_COUNTER_COMMAND (SIM_STOP_COMMAND + 16)
#define SIM_SCRIPT_COMMANDS (SIM_STOP_COMMAND + 1024) /* and above */

/* Hosts listen on this port. Further data servers at the same address use the next ones. */
#define SIM_PORT 7000

/* What one host has. */
struct sim_cluster_host {
    uint32_t zone; /* SIM_ZONE_NONE: none */
    bool is_fast;
    uint32_t site;
    /* A data server with a slot above 0 has the IP address of the host numbered `first`, and port SIM_PORT + slot. */
    uint32_t slot;
    uint32_t first;
    uint64_t port_bytes_per_second; /* 0: as the others */
    struct sim_disk_options disk;
    dfs_duration_ns joins_ns;    /* after time 0; 0: it is there from the beginning */
    uint16_t protocol;           /* of the installed release; 0: the newest */
    dfs_duration_ns upgraded_ns; /* after time 0; 0: never */
};

/* What a mount may keep. */
struct sim_cluster_mount {
    uint64_t stage_bytes;
    uint64_t large_bytes; /* 0: the mount's own thresholds */
    uint32_t patches;     /* the same */
    uint32_t compact_bytes;
    uint64_t memory_bytes;
    dfs_duration_ns keep_ns;
    uint32_t cached_names;
    uint32_t queue;
    uint32_t burst_start;
    bool writes_behind;
    bool commits_all_by_time;
    bool is_hard;
    uint32_t posix; /* so many of the mounts have `is_posix` */
};

struct sim_cluster_options {
    struct sim_cluster_mount mount;
    uint32_t data;
    uint32_t metadata; /* servers; 0 counts as 1 */
    bool has_auth2;
    bool one_address;     /* clients and data servers know only the first servers */
    bool is_colocated;    /* metadata server N and auth server N have the IP address of data server N */
    uint32_t features;    /* DFS_FEATURE_... of its first journal */
    bool is_migrated;     /* an earlier release has created it */
    bool is_recommended;  /* it stores the settings of new_defaults.h when it is created, except those of `in_file` */
    uint64_t in_file;     /* as in dfs_meta_config */
    bool has_block_files; /* and no packs */
    uint32_t clients;
    uint32_t gateways; /* further clients, which run the machine of core/s3 */
    struct dfs_s3_limits s3_limits;
    bool has_libdfs; /* the other clients have that machine too, as libdfs sets it up */
    uint32_t mounts; /* the first clients have a machine of core/files, and a disk for it */
    uint32_t zones;
    uint32_t sites; /* over which the members of the shared journal are spread; 0 counts as 1 */
    struct sim_etcd etcd;
    uint64_t journal_quota_bytes; /* 0: no limit */
    enum sim_log_compaction journal_compaction;
    struct dfs_settings settings;
    struct sim_bounds bounds;
    struct sim_cluster_host (*host)(const void *arg, uint32_t number); /* by number: auth, meta, d1 ... c1 ... */
    const void *host_arg;                                              /* during sim_cluster_new only */
};

struct sim_node {
    struct sim_host *host;
    struct sim_disk *disk; /* the disk that it uses now */
    struct sim_disk *own_disk;
    struct sim_cluster_host has;
    struct dfs_id id; /* the id in its certificate */
    enum dfs_role role;
    struct sim_cluster *cluster;
    struct sim_gateway *gateway;         /* client; NULL: it is no gateway */
    struct sim_replacement *replacement; /* mounts.h; NULL: none is in progress */
    bool is_mount;                       /* client */
    bool is_scripted;                    /* a client or mount that a script has added */
    bool joined;                         /* data server: it was ACTIVE at least once with its own disk */
    bool stopping;                       /* it was told to stop, in the life stopping_life */
    bool may_be_revoked;                 /* metadata server: an operator has asked to remove its control host */
    bool is_revoked;                     /* and that was acknowledged */
    uint32_t stopping_life;
    uint16_t protocol; /* of the running process; 0: the newest */
    union {
        struct dfs_auth_config auth;
        struct dfs_meta_config meta;
        struct dfs_data_config data;
        struct dfs_client_config client;
        struct dfs_files_config files; /* of a client with a mount */
    } config;
};

/* The workload's functions for the local files of clients and for the answers to their commands. */
struct sim_client_hooks {
    void *arg;
    size_t (*fill)(void *arg, uint32_t client, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count);
    void (*accept)(void *arg, uint32_t client, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count);
    void (*finish)(void *arg, uint32_t client, uint64_t sink, bool commit);
    void (*answer)(void *arg, uint32_t client, uint64_t command, const struct dfs_client_result *result);
};

struct sim_cluster {
    struct sim_world *world;
    struct sim_cluster_options options;
    struct sim_client_hooks hooks;
    struct dfs_files_processes processes; /* of all mounts' hosts; zeros: none can be seen */
    struct dfs_id id;
    struct dfs_key root;
    struct dfs_key data_secret; /* from which the keys of sealed files come */
    char issuer[64];
    struct sim_node auth;
    struct sim_node auth2;                       /* host NULL: there is none */
    struct sim_node *auth_primary;               /* `auth`, or the one that was promoted last */
    struct sim_node meta;                        /* the first of them */
    struct sim_node metas[SIM_METADATA_MAX - 1]; /* the others: meta2 is metas[0] */
    struct sim_log *log;                         /* NULL: one metadata server, with a journal on its disk */
    const struct meta_observer *observer;        /* of all metadata servers; NULL: none */
    struct sim_host *claimer;                    /* whose claim of the log is the newest one; NULL: nobody's */
    struct sim_node *data;                       /* options.data of them; d1 is data[0] */
    struct sim_node *clients;                    /* c1 is clients[0] */
    struct sim_node *gateways;                   /* the rest of that array */
    struct dfs_map data_by_id;
    uint32_t later;         /* data servers that join after time 0 */
    uint32_t active_now;    /* data servers that have become ACTIVE; used at the first start */
    uint32_t clients_ready; /* logged in */
    uint64_t command_next;  /* commands of all clients are numbered together; from 1 */
    bool accounts_made;
    dfs_time_ns key_removed_at; /* when SIM_AUTH_REMOVE_KEY_COMMAND succeeded, in the world's time; 0: never */
    uint32_t disks_made;        /* by sim_cluster_disk_new */
    void (*auth_answered)(void *arg, const struct dfs_auth_answer *answer); /* for SIM_AUTH_OPERATOR_COMMAND */
    void *auth_answered_arg;
    /* for SIM_AUTH_COUNTER_COMMAND */
    void (*counter_answered)(void *arg, const struct sim_host *host, const struct dfs_auth_answer *answer);
    void *counter_answered_arg;
    void (*script_answered)(void *script, uint64_t command, const void *answer); /* for SIM_SCRIPT_COMMANDS */
    void *script;
    struct sim_setting_value *values; /* settings.h */
    size_t values_count;
    uint64_t stored_defaults; /* the settings whose defaults a leader may have stored, as in dfs_meta_config.in_file */
    /* The operator's commands that set the replication of all files. */
    struct {
        uint32_t least; /* that any has asked for; 0: there was none */
        uint32_t most;
        uint32_t last;        /* of the newest, once it has succeeded; otherwise 0 */
        dfs_time_ns began_at; /* the newest; in the scenario's time */
    } replicated;
    bool has_control_hosts; /* an operator has asked to store a list of them */
    struct sim_node stranger;
    struct sim_admin *admin; /* NULL: no data server was drained yet */
};

/*
 * Adds the hosts to the world without starting them. Replaces OpenSSL's random source in this process by one that
 * depends on the seed. `hooks` is copied.
 */
struct sim_cluster *sim_cluster_new(struct sim_world *world, const struct sim_cluster_options *options,
                                    const struct sim_client_hooks *hooks);
void sim_cluster_free(struct sim_cluster *cluster); /* after the world; NULL is fine */

/*
 * Starts everything, and runs the world until all data servers are ACTIVE and all clients are logged in. That is time 0
 * of a scenario. Each client has the user "cN" with password "password-cN" and scope "rw:/". There is also the user
 * "admin". Returns false if this takes more than `limit` of virtual time.
 */
bool sim_cluster_start(struct sim_cluster *cluster, dfs_duration_ns limit);

/* Writes into `why` what the start still waits for. */
void sim_cluster_waits_for(const struct sim_cluster *cluster, char *why, size_t room);

/* Sends a command to a client. hooks.answer gets the number that this returns. 0: the client is down. Pointers inside
 * `argument` must stay valid until the event was delivered, which happens at the present time of the world. */
uint64_t sim_client_command(struct sim_cluster *cluster, uint32_t client, uint32_t code, const void *argument,
                            size_t argument_bytes);

/* Tells a machine to stop cleanly, by the command `code` (such as DFS_DATA_LEAVE). The host is stopped when the machine
 * reports that it is done. Returns false if the host is down. */
bool sim_cluster_stop(struct sim_cluster *cluster, struct sim_host *host, uint32_t code);

/* Starts a second host with the identity of a data server, on a copy of its stable storage, at an address of its own.
 * The caller frees the node after the world. */
struct sim_node *sim_cluster_double(struct sim_cluster *cluster, const struct sim_node *node, uint32_t number);

/* Adds the next data secret to a metadata server's configuration and to its process. false: it has no room. */
bool sim_cluster_add_secret(struct sim_node *node);

/* Gives a server these settings, for its next start. */
void sim_cluster_setup(struct sim_node *node, const struct dfs_settings *settings);

static inline bool sim_node_is_previous(const struct sim_node *node)
{
    return node->protocol == DFS_PROTOCOL_PREVIOUS;
}

/* The configuration for an operator's client, which lists all servers. */
struct dfs_client_config sim_cluster_operator_config(const struct sim_cluster *cluster);

/* Gives another disk to a host that is down, for its next start. */
void sim_cluster_disk_set(struct sim_node *node, struct sim_disk *disk);

/* The same for a data server whose disk is replaced permanently. It starts with --fresh-store until it has joined. */
void sim_cluster_disk_replace(struct sim_node *node, struct sim_disk *disk);

/* Makes a disk for sim_cluster_disk_set. It is empty, or has what is on the stable storage of `source` now. */
struct sim_disk *sim_cluster_disk_new(struct sim_cluster *cluster, const struct sim_node *node,
                                      const struct sim_disk *source);

/* The node behind a host, NULL for none. */
struct sim_node *sim_cluster_node(struct sim_cluster *cluster, const struct sim_host *host);

/* The data server of this id, NULL when there is none. */
struct sim_node *sim_cluster_data_by_id(struct sim_cluster *cluster, const struct dfs_id *id);

/* Metadata server `index` from 0, and how many there are. */
static inline struct sim_node *sim_cluster_meta_node(struct sim_cluster *cluster, uint32_t index)
{
    return index == 0 ? &cluster->meta : &cluster->metas[index - 1];
}

static inline uint32_t sim_cluster_metas(const struct sim_cluster *cluster)
{
    return cluster->options.metadata > 0 ? cluster->options.metadata : 1;
}

bool sim_cluster_is_meta(const struct sim_cluster *cluster, const struct sim_host *host);

bool sim_cluster_any_meta_is_up(const struct sim_cluster *cluster);

/* The host whose metadata serves now, or did last. */
struct sim_host *sim_cluster_meta_host(const struct sim_cluster *cluster);

/* The machine that serves now. NULL: none does. With one metadata server: its machine, NULL while the host is down. */
struct dfs_meta *sim_cluster_meta(const struct sim_cluster *cluster);

/* The address fd00::INDEX. Hosts of a scenario have the low numbers. */
struct dfs_addr sim_cluster_addr(uint32_t index);

/* The certificate fingerprint of client i. */
void sim_client_fingerprint(const struct sim_cluster *cluster, uint32_t client,
                            uint8_t ret_fingerprint[DFS_FINGERPRINT_BYTES]);

/* The machine of each role, for a host that is added later (the fault `impersonate`). */
const struct sim_machine_ops *sim_cluster_machine_ops(enum dfs_role role);
const struct sim_machine_ops *sim_cluster_client_ops(const struct sim_node *node);
struct dfs_files_config sim_cluster_mount_config(const struct sim_cluster *cluster,
                                                 const struct dfs_client_config *client);
/* The same machine as libdfs configures it. */
struct dfs_files_config sim_cluster_library_config(const struct sim_cluster *cluster,
                                                   const struct dfs_client_config *client);

#endif
