/*
 * rebalance.h - moves replicas and shards for convenience. These moves yield to repair and to clients.
 *
 * A replica in the wrong storage class goes to the right one by itself.
 *
 * Balancing runs after dfs rebalance, or the replacement of a disk: blocks go from fuller data servers to emptier ones, until each has its share. A
 * server's share is the part of all blocks that its disk is of all disks, counting what others use there as not there.
 * A failure domain's share is capped at the replicas that placement may put there, and the others divide the excess.
 * A block is moved only if the source has more than its share without it, and the target no more than its share with
 * it. The journal knows that it runs: it continues after a restart, and does not end while a server is absent.
 *
 * No move costs a block a failure domain. So nothing is moved back, and both end. repair_moves.c says why no block ever
 * has fewer copies than wanted.
 */
#ifndef DFS_CORE_META_COPIES_REBALANCE_H
#define DFS_CORE_META_COPIES_REBALANCE_H

#include "core/meta/server/server.h"

/* Moves under way. */
#define META_MOVES_MAX 1024

/* What a data server has, and should have. */
struct meta_share {
    bool takes_part;    /* takes and sends blocks now, and keeps its copies */
    uint64_t has_bytes; /* as if the moves under way had ended */
    uint64_t share_bytes;
    uint64_t disk_bytes;   /* its blocks, and its part of the free space of its file system */
    uint64_t coming_bytes; /* of moves to it whose copy has not arrived */
    uint32_t sharers;      /* at meta_room.first: servers on that file system that take part */
};

/* What a pass over all blocks has shown so far. */
enum meta_pass {
    META_PASS_IDLE,    /* no move helps */
    META_PASS_PARTIAL, /* none has begun, but some servers or blocks had to be left out */
    META_PASS_MOVING
};

struct meta_rebalance {
    struct meta_share *shares; /* by index of the data server; as of the newest meta_rebalance_look */
    uint32_t next;             /* the block that is looked at next */
    enum meta_pass pass;
    dfs_time_ns free_at;            /* fair: by the bandwidth, the next move may begin */
    uint64_t bandwidth_bytes_per_s; /* from which free_at follows */
    dfs_time_ns spread_at;          /* fair: without balancing, the next pass does not begin earlier */
    uint32_t openings;              /* meta_repair.openings when the last pass began: a further one ends that wait */
    bool is_stuck;                  /* the last pass could move no block of the wrong class */
    uint64_t moved_blocks;          /* since this start of metadata */
    uint64_t moved_bytes;
};

/* Begins or ends balancing, and journals that. Moves that have begun are finished. */
void meta_rebalance_set(struct dfs_meta *meta, bool on);
bool meta_rebalance_runs(const struct dfs_meta *meta);

/* Counts a move or a conversion against rebalance_bandwidth. */
void meta_rebalance_charge(struct dfs_meta *meta, uint64_t bytes);
/* For estimates: that limit, or else the present speed. Never 0. */
uint64_t meta_rebalance_rate(const struct dfs_meta *meta);

/* Computes the shares. Returns how many bytes are still to be moved: those beyond the shares, and of moves under way. */
uint64_t meta_rebalance_look(const struct dfs_meta *meta);

#endif
