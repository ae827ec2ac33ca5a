/*
 * margin.h - what a block can lose.
 *
 * Every verdict on the safety of stored data comes from here: the status, fsck, safe-to-stop, drains and forget.
 * They ask how many failures a block withstands and how much of it is missing, and never count replicas themselves.
 * Pure.
 */
#ifndef DFS_CORE_META_COPIES_MARGIN_H
#define DFS_CORE_META_COPIES_MARGIN_H

#include "core/meta/copies/repair.h"

/* What a reader can expect. */
enum meta_access {
    META_ACCESS_NONE,      /* no running server has anything to try */
    META_ACCESS_ERRORS,    /* the servers that have it report read errors */
    META_ACCESS_UNFIT,     /* only unfit servers have it */
    META_ACCESS_UNCERTAIN, /* it depends on replicas that are in doubt, drained or being removed */
    META_ACCESS_GOOD
};

struct meta_margin {
    /* Durability. Stopped and unfit servers count until repair gives up on them; drained servers do not. */
    struct meta_least fatal; /* the fewest failures that destroy the block */
    uint32_t copies;         /* replicas that stay, as far as they are wanted */
    bool is_irregular;       /* none is missing, but the block is not complete (risk.h) */
    uint32_t missing;        /* replicas that repair must create */
    bool is_lost;            /* no member has anything that may be intact */
    bool is_stored;          /* some server, in any state, has it without known damage */

    /* Availability. Only good replicas on running, fit and undrained servers count. */
    enum meta_access access;
    uint32_t available;
    uint32_t unavailable; /* how many fewer than wanted these are */
    uint32_t surplus;     /* how many more */
    uint16_t vital;       /* a server whose host cannot stop without making it unreadable, or META_NODE_NONE */
    bool is_affected;     /* a server of `stopped` is running, and has it without known damage */

    bool is_damaged;  /* a replica is corrupt, in doubt, or was rejected by a reader */
    bool is_rejected; /* readers have rejected all replicas */

    /* If its replicas are incomplete and it has four shards that stay, their number; otherwise 0. The figures above
     * then treat four shards as one replica, and each further one as another. `missing` and `unavailable` count
     * shards. */
    uint32_t shards;
};

/* Of a block, not a shard. `stopped` marks the data servers to disregard, by index; it may be NULL. O(replicas). */
struct meta_margin meta_margin_of(const struct meta_repair *repair, meta_block_no number, const bool *stopped);

/* `vital` names one server, but a block with shards can depend on several hosts. This names a server on each of them,
 * as the holder of a shard or, in the last place, of a replica. Other places are META_NODE_NONE. */
void meta_margin_vitals(const struct meta_repair *repair, const struct meta_stripe *stripe, enum meta_access access,
                        uint16_t ret_nodes[DFS_SHARDS + 1]);

#endif
