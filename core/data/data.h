/*
 * data.h - the data server: stores blocks, forwards them to other data servers, copies, removes and verifies them on metadata's order.
 *
 * Disk: one flat directory. `marker` (cluster id, node id; written at the first start; its absence in a store that has been used is STORE_LOST), a block is
 * "FILEUUID-INDEX-GENERATION" (index and generation as 8 hex digits), temporaries end in ".tmp-N" and are removed at start. The name of the empty file
 * `seen-POSITION-MARK` keeps the newest journal position that metadata told. See core/data/README.md.
 */
#ifndef DFS_CORE_DATA_DATA_H
#define DFS_CORE_DATA_DATA_H

#include "core/base/gate.h"
#include "core/data/bounds.h"
#include "core/env/cluster_map.h"
#include "core/env/others.h"

struct dfs_data_config {
    struct dfs_id cluster;
    struct dfs_id node;
    struct dfs_addr addr;                     /* where clients and peers reach this server */
    struct dfs_addr meta;                     /* metadata: discovery endpoint (TCP) and heartbeats (UDP) */
    char name[DFS_SERVER_NAME_BYTES_MAX + 1]; /* what people call it */
    char meta_name[DFS_HOST_TEXT_BYTES];      /* how the log calls it; "": by its address */
    struct dfs_others others;                 /* further metadata servers */
    struct dfs_cluster_map map;               /* as the host has stored it */
    char zone[DFS_ZONE_BYTES_MAX + 1];
    char host[DFS_HOST_NAME_BYTES_MAX + 1];     /* "": metadata uses the IP address of `addr` */
    uint64_t filesystem;                        /* equal for data servers on one file system; 0: not known */
    bool is_fast;                               /* its disk belongs to the storage class fast */
    bool is_on_system_disk;                     /* its store would be lost with the host's configuration */
    char path[DFS_DISK_PATH_BYTES_MAX + 1];     /* of its directory, for people; "": not known */
    char device[DFS_DISK_DEVICE_BYTES_MAX + 1]; /* likewise */
    char issuer[64];
    uint64_t capacity_bytes; /* 0: what the disk says */
    uint32_t reserve_ppb;
    uint32_t frame_bytes;
    uint32_t packed_bytes_max; /* larger blocks are files; 0, in scaled simulations: all are */
    dfs_duration_ns scrub_interval_ns;
    dfs_duration_ns token_leeway_ns;
    uint32_t token_cache;
    uint32_t conns_max;
    uint64_t pool_bytes;
    dfs_duration_ns hop_timeout_ns;
    dfs_duration_ns request_timeout_ns;
    dfs_duration_ns connect_timeout_ns;
    uint32_t inventory_page;
    uint32_t events_page;  /* changes of a BLOCK_EVENTS */
    uint32_t release;      /* of this program (core/wire/release.h) */
    uint16_t protocol_cap; /* for the simulator: negotiates like a release with this protocol; 0: the newest */
    struct dfs_addr http;  /* where it offers its metrics (core/meta/targets.h) */
    struct dfs_data_bounds bounds;
    bool fresh_store;          /* first start by an operator's word: a missing marker is written, not lost */
    bool accept_older_journal; /* --accept-older-journal */
};

struct dfs_data;

struct dfs_data *dfs_data_new(const struct dfs_data_config *config, const struct dfs_env *env);
void dfs_data_free(struct dfs_data *data);
dfs_time_ns dfs_data_step(struct dfs_data *data, const struct dfs_event *event);

enum dfs_data_command {
    /* clean stop: says LEAVE to metadata, finishes writes, syncs; answered (struct dfs_data_answer) when done */
    DFS_DATA_LEAVE = 1,
    /* the certificate was reloaded: connects to metadata anew, which learns its expiry that way; answered at once */
    DFS_DATA_RECONNECT,
    /* struct dfs_obstacle: what the daemon has found, for the leader; answered at once */
    DFS_DATA_SET_OBSTACLE
};
struct dfs_data_answer {
    enum dfs_status status;
    const char *words;
};

/* true: ACTIVE or at least JOINED. Stopped for good (SUPERSEDED, WRONG_CLUSTER, OLDER_JOURNAL): failure says which, OK otherwise. */
bool dfs_data_is_joined(const struct dfs_data *data);
enum dfs_status dfs_data_failure(const struct dfs_data *data, const char **ret_words);
/* The failure is SUPERSEDED because an operator removed this server, so a restart is useless. */
bool dfs_data_is_removed(const struct dfs_data *data);

/* true: its directory is a store of this server, new or old. */
bool dfs_data_has_store(const struct dfs_data *data);

void dfs_data_metrics(const struct dfs_data *data,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx);

/* true: this metric only grows. */
bool dfs_data_metric_is_counter(const char *name);

/* The name of a block on the disk; and back (false when the name is no block's). For checkers and tools too. */
void dfs_block_name(const struct dfs_block_id *block, char ret_name[DFS_FILE_NAME_BYTES_MAX]);
bool dfs_block_name_parse(const char *name, struct dfs_block_id *ret_block);

/* Does a block file's content (data and footer) verify? *ret_length and *ret_crc are the data's. For checkers, scrub and tools. */
bool dfs_block_file_check(const uint8_t *bytes, size_t count, const struct dfs_block_id *block, uint32_t *ret_length,
                          uint32_t *ret_crc);

/* The machines of this role, with the paths that each may take; the end is NULL. For tools. */
extern const struct dfs_gate *const dfs_data_gates[];

#endif
