/*
 * own_disk.h - whether a metadata server can write to its own disk, and how fast.
 *
 * Each server judges its disk by the operations that it performs anyway, and reports the result to the others
 * (servers.h). An unfit leader hands over (admin/handover.h), and an unfit standby lets fit ones claim the term first.
 * A slow disk is still fit. While any disk seems slow, idle servers test theirs, so that they can be compared.
 */
#ifndef DFS_CORE_META_FAILOVER_OWN_DISK_H
#define DFS_CORE_META_FAILOVER_OWN_DISK_H

#include "core/meta/failover/disk_speed.h"
#include "core/meta/server/server.h"

struct meta_server;

struct meta_own_disk {
    bool has_written;     /* this process has synced a batch or a checkpoint */
    bool has_failed;      /* a write has failed since the last good checkpoint */
    dfs_time_ns retry_at; /* mono: no checkpoint tests the disk before this */
    /* In fair time: since when a write, or the query of the free space, has had no answer. 0: none is pending. */
    dfs_time_ns writing_since;
    dfs_time_ns asking_since;
    dfs_time_ns syncing_since; /* the same, for a sync of a local journal */
    dfs_duration_ns write_ns;  /* of the mirror's last write, which may have done the work of the sync that follows */
    struct meta_disk_speed speed;
    struct dfs_w_disk report; /* as of the end of the last step */
};

/* Neither holds while the state is unknown. `state`: enum dfs_disk_state. */
static inline bool meta_disk_is_fit(uint8_t state)
{
    return state == DFS_DISK_STATE_OK || state == DFS_DISK_STATE_NEARLY_FULL;
}

static inline bool meta_disk_is_unfit(uint8_t state)
{
    return state == DFS_DISK_STATE_FULL || state == DFS_DISK_STATE_FAILING || state == DFS_DISK_STATE_HANGING;
}

/* "is full", "rejects writes" or "is not responding", for an unfit state. */
const char *meta_disk_trouble(uint8_t state);

/* This server's disk, as of now. */
struct dfs_w_disk meta_own_disk_report(const struct dfs_meta *meta);

/* As `server` reported it last; nullptr stands for this server. */
struct meta_sync_time meta_sync_time_of(const struct dfs_meta *meta, const struct meta_server *server);

/* Whether some running server has a much faster disk than `server`, which may be nullptr as above. */
bool meta_disk_lags(const struct dfs_meta *meta, const struct meta_server *server);

/* For every disk operation, after its owner has handled it; and for every checkpoint that ends. */
void meta_own_disk_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);
void meta_own_disk_on_checkpoint(struct dfs_meta *meta, enum dfs_status status);

/* At the end of each step. It needs no deadline, because reports and heartbeats wake the server. */
void meta_own_disk_step(struct dfs_meta *meta);

#endif
