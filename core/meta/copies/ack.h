/*
 * ack.h - how many replicas a new block needs before its write is acknowledged.
 *
 * DFS_ACK_AVAILABLE needs all of them, except those whose regular place (risk.h) is on an absent server. Then it needs
 * a majority, on at least two hosts if the cluster has several. So it accepts every write that DFS_ACK_ALL accepts. A
 * full server is not absent.
 */
#ifndef DFS_CORE_META_COPIES_ACK_H
#define DFS_CORE_META_COPIES_ACK_H

#include "core/meta/nodes/table.h"
#include "core/meta/state/blockmap.h"

/* The cluster's setting, but ALL instead of QUORUM: it leaves out no server that is present. */
uint8_t meta_ack_full(const struct dfs_meta *meta);

/* The fewest replicas that `ack` ever accepts. */
static inline uint32_t meta_ack_least(uint8_t ack, uint32_t wanted)
{
    return ack == DFS_ACK_ALL ? wanted : wanted / 2 + 1;
}

/* The server accepts no blocks, for a reason other than a full disk. */
bool meta_ack_is_absent(const struct dfs_meta *meta, uint16_t index);

/* The replicas that a block needs now. `stopped` marks further absent servers, by index; it may be NULL. */
uint32_t meta_ack_needed(const struct dfs_meta *meta, uint8_t ack, uint32_t wanted, const bool *stopped);

/* Whether a new block with replicas on `nodes` may get another one on `node` that its write does not need. */
bool meta_ack_fits(const struct dfs_meta *meta, const uint16_t *nodes, uint32_t count, uint32_t wanted, uint16_t node,
                   uint32_t length_bytes);

/* Whether replicas on these distinct servers are at least the minimum of `ack`. */
bool meta_ack_is_safe(const struct dfs_meta *meta, uint8_t ack, uint32_t wanted, const uint16_t *nodes, uint32_t count);

/* Whether repair has yet to give a committed file's own blocks what its `ack` needs. O(blocks). */
bool meta_ack_awaits_repair(const struct dfs_meta *meta, const struct meta_file *file);

/* The number of open uploads with a block that has fewer replicas than wanted, or only one. Repair cannot help them
 * before their commit. O(their blocks). */
uint32_t meta_ack_thin_uploads(const struct dfs_meta *meta);

/* How many bytes of files can still be stored. */
uint64_t meta_ack_usable_bytes(const struct dfs_meta *meta);

#endif
