/*
 * grant.h - the authentication tags of grants, receipts and orders, and the keys for them.
 *
 * Metadata has the root secret of the cluster. It derives a key for each node and purpose: HKDF(root, purpose, node id,
 * incarnation, key id). A data server gets its key in JOINED and KEYS_UPDATE.
 *
 * So a data server can check a request without asking metadata. A stolen key cannot forge anything for other nodes, and
 * the key of an older incarnation is useless. Metadata accepts only the receipt of a data server as proof that a block
 * is stored, never the word of a client. The newest two key ids are accepted, whatever the clock says.
 *
 * A tag is HMAC-SHA-256 over one byte for the purpose and the fields without their tags. A receipt leaves out node,
 * incarnation and key id, because its key already depends on them.
 *
 * A grant has one tag for each replica, all over the same bytes, in three parts. Zeros fill the first two parts up to
 * whole sections of 64 bytes:
 *     purpose 1, number of replicas 2, key id 4, and for each replica: node 16, incarnation 8, address 16, port 2
 *     bearer 32, epoch 8
 *     file 16, index 4, generation 4, length 4, operation 1
 *
 * The writer of a sealed block makes a tag (core/base/tag.h) of each chunk for each replica. The key of a replica is the
 * HMAC of the same bytes with another purpose. So the replica derives it, metadata gives it to the writer, and no other
 * replica has it. A data server that gets the block first cannot pass on other bytes. Tags are not stored.
 */
#ifndef DFS_CORE_WIRE_GRANT_H
#define DFS_CORE_WIRE_GRANT_H

#include "core/base/mac.h"
#include "core/wire/message.h"

/* The node's grant key of `key_id`, as GRANT_KEY carries it. Grants, receipts and orders are all signed with it. */
void dfs_node_key_derive(const struct dfs_key *root, const struct dfs_id *node, uint64_t incarnation, uint32_t key_id,
                         struct dfs_key *ret_key);

/* The key of heartbeats of one incarnation. */
void dfs_heartbeat_key_derive(const struct dfs_key *root, const struct dfs_id *node, uint64_t incarnation,
                              struct dfs_key *ret_key);

/* Makes or checks the tag of grant.replicas[replica], with that node's key of grant.key_id. The list of replicas must
 * be complete. */
void dfs_grant_sign(struct dfs_w_grant *grant, uint32_t replica, struct dfs_mac *key);
bool dfs_grant_check(const struct dfs_w_grant *grant, uint32_t replica, struct dfs_mac *key);

/* Whether a grant that the metadata server has repeated still has this replica of the original. It has not if the
 * server was evicted or has rejoined since: an evicted primary is named without a tag, and others are left out. */
bool dfs_grant_confirms(const struct dfs_w_grant *repeated, const struct dfs_w_replica *replica);

/* The operation without DFS_GRANT_SEALED and DFS_GRANT_CHECKED. */
static inline enum dfs_grant_operation dfs_grant_operation(const struct dfs_w_grant *grant)
{
    return (enum dfs_grant_operation)(grant->operation & ~(DFS_GRANT_SEALED | DFS_GRANT_CHECKED));
}

static inline bool dfs_grant_is_sealed(const struct dfs_w_grant *grant)
{
    return (grant->operation & DFS_GRANT_SEALED) != 0;
}

static inline bool dfs_grant_is_checked(const struct dfs_w_grant *grant)
{
    return (grant->operation & DFS_GRANT_CHECKED) != 0;
}

/* The key of the tags for one replica of the grant. `key` is that node's, of grant.key_id. */
void dfs_grant_tag_key(const struct dfs_w_grant *grant, struct dfs_mac *key, struct dfs_key *ret_key);

/* The number of a chunk's tag. A writer sends each chunk once in an attempt, so no number covers two messages. */
static inline uint64_t dfs_chunk_tag_number(uint32_t attempt, uint32_t chunk)
{
    return (uint64_t)attempt << 32 | chunk;
}

/* Only the first attempt of a write may leave TLS. So an attacker who changes bytes on the path slows it down, and does not stop it. */
static inline bool dfs_attempt_may_leave_tls(uint32_t attempt)
{
    return attempt <= 1;
}

static inline bool dfs_grant_is_for_write(const struct dfs_w_grant *grant)
{
    return dfs_grant_operation(grant) == DFS_GRANT_WRITE || dfs_grant_operation(grant) == DFS_GRANT_WRITE_QUORUM;
}

/* Is more to come after this answer? */
static inline bool dfs_written_is_early(const struct dfs_m_block_written *written)
{
    return written->status == DFS_TIMEOUT && written->receipts_count > 0 && written->failures_count == 0;
}

void dfs_receipt_sign(struct dfs_w_receipt *receipt, struct dfs_mac *key);
bool dfs_receipt_check(const struct dfs_w_receipt *receipt, struct dfs_mac *key);

/* An order has one tag for its source and one for its target. */
void dfs_order_sign_source(struct dfs_w_order *order, struct dfs_mac *key);
void dfs_order_sign_target(struct dfs_w_order *order, struct dfs_mac *key);
bool dfs_order_check_source(const struct dfs_w_order *order, struct dfs_mac *key);
bool dfs_order_check_target(const struct dfs_w_order *order, struct dfs_mac *key);

/* The digest of one block. The digest of a node is the exclusive-or of those of all its blocks. */
uint64_t dfs_block_digest(const struct dfs_w_block *block, uint32_t length_bytes);

/* Into how many blocks a file of `size` is cut; 0 for an empty file. The number is max(1, min(spread, size /
 * block_min)), but never less than ceil(size / block_max). With wanted_bytes > 0 (--block-size) it is ceil(size /
 * wanted_bytes), within the same limits of a block. */
uint32_t dfs_blocks_count(uint64_t size_bytes, uint32_t block_min_bytes, uint32_t block_max_bytes, uint32_t spread,
                          uint32_t wanted_bytes);
/* The offset of a block in a file of known size: size * index / blocks, without overflow. */
uint64_t dfs_block_offset(uint64_t size_bytes, uint32_t blocks, uint32_t index);

#endif
