/*
 * disputes.h - blocks whose replicas have the same checksum but different digests.
 *
 * The metadata server cannot tell which content is right. A majority proves nothing, because repair multiplies a wrong
 * replica. A disputed block is therefore neither trimmed nor moved, until only one content remains: the others were
 * rejected (rejected.h), turned out corrupt, or were on servers that an operator has forgotten.
 *
 * Digests are not journaled. A new leader compares the replicas again (recheck.c), at the latest before it deletes one.
 */
#ifndef DFS_CORE_META_COPIES_DISPUTES_H
#define DFS_CORE_META_COPIES_DISPUTES_H

#include "core/base/map.h"
#include "core/meta/nodes/table.h"
#include "core/meta/state/blockmap.h"

/* The content of one server's replica. It is remembered while that server is down. */
struct meta_claim {
    uint16_t node;
    uint8_t digest[DFS_DIGEST_BYTES];
};

struct meta_dispute {
    meta_block_no block;
    struct dfs_list link;
    struct meta_claim *claims; /* at most DFS_HOLDERS_MAX */
    uint32_t count;
};

struct meta_disputes {
    struct dfs_map by_block;
    struct dfs_list all;
    dfs_time_ns recheck_at; /* fair; DFS_NEVER while a recheck runs */
    uint32_t recheck_next;  /* in the journaled list */
};

void meta_disputes_init(struct dfs_meta *meta);
void meta_disputes_close(struct dfs_meta *meta);

/* NULL: the block is not disputed. */
struct meta_dispute *meta_dispute_of(const struct dfs_meta *meta, meta_block_no block);
/* Whether the replicas of a block differ, or its shards disagree. */
bool meta_block_is_disputed(const struct dfs_meta *meta, meta_block_no block);
/* Numbers the contents from 1, and returns that of the server's replica; 0: it is not known. */
uint8_t meta_dispute_group(const struct meta_dispute *dispute, uint16_t node);
/* A replica whose digest could be requested has no claim yet. */
bool meta_dispute_is_incomplete(const struct dfs_meta *meta, const struct meta_dispute *dispute);
/* The number of disputed blocks of which the server has a claim. O(disputes). */
uint64_t meta_disputes_on(const struct dfs_meta *meta, uint16_t node);

/* The replica is neither known to be bad, nor rejected, nor being deleted. */
bool meta_copy_is_comparable(const struct meta_copy *copy);

/* These may begin or end a dispute. The caller has repair evaluate the block afterwards. */

void meta_dispute_note(struct dfs_meta *meta, meta_block_no block, const struct meta_claim *claims, uint32_t count);
/* The block's replicas, or their servers, may have changed. */
void meta_dispute_update(struct dfs_meta *meta, meta_block_no block);
/* The server's replica was overwritten or given up. */
void meta_dispute_withdraw(struct dfs_meta *meta, meta_block_no block, uint16_t node);

/* The block leaves the map. */
void meta_dispute_forget(struct dfs_meta *meta, meta_block_no block);

#endif
