#include "core/wire/grant.h"

#include "core/base/assert.h"
#include "core/base/hash.h"

#include <string.h>

/* Larger than a grant with the most replicas, which is asserted. */
#define SIGNED_BYTES_MAX 640

enum purpose {
    PURPOSE_GRANT = 1,
    PURPOSE_RECEIPT,
    PURPOSE_ORDER_SOURCE,
    PURPOSE_ORDER_TARGET,
    PURPOSE_NODE_KEY,
    PURPOSE_HEARTBEAT_KEY,
    PURPOSE_TAG_KEY
};

static void derive(const struct dfs_key *root, enum purpose purpose, const struct dfs_id *node, uint64_t incarnation,
                   uint32_t key_id, struct dfs_key *ret_key)
{
    uint8_t info[1 + DFS_ID_BYTES + 8 + 4];
    struct dfs_wr w = dfs_wr_make(info, sizeof info);

    dfs_wr_be(&w, purpose, 1);
    dfs_wr_bytes(&w, node->bytes, DFS_ID_BYTES);
    dfs_wr_be(&w, incarnation, 8);
    dfs_wr_be(&w, key_id, 4);
    DFS_ASSERT(!w.bad && w.at == w.end);
    dfs_key_derive(root->bytes, sizeof root->bytes, info, sizeof info, ret_key);
}

void dfs_node_key_derive(const struct dfs_key *root, const struct dfs_id *node, uint64_t incarnation, uint32_t key_id,
                         struct dfs_key *ret_key)
{
    derive(root, PURPOSE_NODE_KEY, node, incarnation, key_id, ret_key);
}

void dfs_heartbeat_key_derive(const struct dfs_key *root, const struct dfs_id *node, uint64_t incarnation,
                              struct dfs_key *ret_key)
{
    derive(root, PURPOSE_HEARTBEAT_KEY, node, incarnation, 0, ret_key);
}

static void put_block(struct dfs_wr *w, const struct dfs_w_block *block)
{
    dfs_wr_bytes(w, block->file.bytes, DFS_ID_BYTES);
    dfs_wr_be(w, block->index, 4);
    dfs_wr_be(w, block->generation, 4);
}

/* Grants ---------------------------------------------------------------------------------------------------------- */

#define SECTION_BYTES 64

/* Zeros up to the end of the section. */
static void put_padding(struct dfs_wr *w)
{
    static const uint8_t zeros[SECTION_BYTES];

    dfs_wr_bytes(w, zeros, (SECTION_BYTES - dfs_wr_count(w) % SECTION_BYTES) % SECTION_BYTES);
}

/* Writes the bytes that all tags of a grant cover, as grant.h lists them. Returns their number. */
static size_t grant_bytes(const struct dfs_w_grant *grant, uint8_t ret_bytes[SIGNED_BYTES_MAX])
{
    struct dfs_wr w = dfs_wr_make(ret_bytes, SIGNED_BYTES_MAX);

    DFS_ASSERT(grant->replicas_count <= DFS_REPLICAS_MAX);
    dfs_wr_be(&w, PURPOSE_GRANT, 1);
    dfs_wr_be(&w, grant->replicas_count, 2);
    dfs_wr_be(&w, grant->key_id, 4);
    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        const struct dfs_w_replica *replica = &grant->replicas[i];

        dfs_wr_bytes(&w, replica->node.bytes, DFS_ID_BYTES);
        dfs_wr_be(&w, replica->incarnation, 8);
        dfs_wr_bytes(&w, replica->addr.ip, sizeof replica->addr.ip);
        dfs_wr_be(&w, replica->addr.port, 2);
    }
    put_padding(&w);
    dfs_wr_bytes(&w, grant->bearer, sizeof grant->bearer);
    dfs_wr_be(&w, grant->epoch, 8);
    put_padding(&w);
    put_block(&w, &grant->block);
    dfs_wr_be(&w, grant->length_max_bytes, 4);
    dfs_wr_be(&w, grant->operation, 1);
    DFS_ASSERT(!w.bad);
    return dfs_wr_count(&w);
}

void dfs_grant_sign(struct dfs_w_grant *grant, uint32_t replica, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    DFS_ASSERT(replica < grant->replicas_count);
    dfs_mac_make(key, bytes, grant_bytes(grant, bytes), grant->replicas[replica].mac);
}

bool dfs_grant_check(const struct dfs_w_grant *grant, uint32_t replica, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    return replica < grant->replicas_count &&
           dfs_mac_check(key, bytes, grant_bytes(grant, bytes), grant->replicas[replica].mac);
}

bool dfs_grant_confirms(const struct dfs_w_grant *repeated, const struct dfs_w_replica *replica)
{
    static const uint8_t no_tag[sizeof replica->mac];

    for (uint32_t i = 0; i < repeated->replicas_count; i++) {
        const struct dfs_w_replica *now = &repeated->replicas[i];

        if (dfs_id_equal(&now->node, &replica->node))
            return now->incarnation == replica->incarnation && memcmp(now->mac, no_tag, sizeof no_tag) != 0;
    }
    return false;
}

void dfs_grant_tag_key(const struct dfs_w_grant *grant, struct dfs_mac *key, struct dfs_key *ret_key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];
    const size_t count = grant_bytes(grant, bytes);

    bytes[0] = PURPOSE_TAG_KEY;
    dfs_mac_make_key(key, bytes, count, ret_key);
}

/* Receipts and orders --------------------------------------------------------------------------------------------- */

static size_t receipt_bytes(const struct dfs_w_receipt *receipt, uint8_t ret_bytes[SIGNED_BYTES_MAX])
{
    struct dfs_wr w = dfs_wr_make(ret_bytes, SIGNED_BYTES_MAX);

    dfs_wr_be(&w, PURPOSE_RECEIPT, 1);
    put_block(&w, &receipt->block);
    dfs_wr_be(&w, receipt->length_bytes, 4);
    dfs_wr_be(&w, receipt->crc32c, 4);
    dfs_wr_be(&w, receipt->change, 8);
    dfs_wr_be(&w, receipt->durable, 1);
    DFS_ASSERT(!w.bad);
    return dfs_wr_count(&w);
}

void dfs_receipt_sign(struct dfs_w_receipt *receipt, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    dfs_mac_make(key, bytes, receipt_bytes(receipt, bytes), receipt->mac);
}

bool dfs_receipt_check(const struct dfs_w_receipt *receipt, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    return dfs_mac_check(key, bytes, receipt_bytes(receipt, bytes), receipt->mac);
}

/* Writes the whole order as on the wire, with zeros for its tags. */
static size_t order_bytes(const struct dfs_w_order *order, enum purpose purpose, uint8_t ret_bytes[SIGNED_BYTES_MAX])
{
    struct dfs_wr w = dfs_wr_make(ret_bytes, SIGNED_BYTES_MAX);
    struct dfs_w_order bare = *order;

    memset(bare.source_mac, 0, sizeof bare.source_mac);
    memset(bare.target_mac, 0, sizeof bare.target_mac);
    dfs_wr_be(&w, purpose, 1);
    dfs_encode(&dfs_layout_order, &bare, &w);
    DFS_ASSERT(!w.bad);
    return dfs_wr_count(&w);
}

void dfs_order_sign_source(struct dfs_w_order *order, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    dfs_mac_make(key, bytes, order_bytes(order, PURPOSE_ORDER_SOURCE, bytes), order->source_mac);
}

void dfs_order_sign_target(struct dfs_w_order *order, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    dfs_mac_make(key, bytes, order_bytes(order, PURPOSE_ORDER_TARGET, bytes), order->target_mac);
}

bool dfs_order_check_source(const struct dfs_w_order *order, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    return dfs_mac_check(key, bytes, order_bytes(order, PURPOSE_ORDER_SOURCE, bytes), order->source_mac);
}

bool dfs_order_check_target(const struct dfs_w_order *order, struct dfs_mac *key)
{
    uint8_t bytes[SIGNED_BYTES_MAX];

    return dfs_mac_check(key, bytes, order_bytes(order, PURPOSE_ORDER_TARGET, bytes), order->target_mac);
}

/* Blocks ---------------------------------------------------------------------------------------------------------- */

uint64_t dfs_block_digest(const struct dfs_w_block *block, uint32_t length_bytes)
{
    uint8_t bytes[DFS_ID_BYTES + 4 + 4 + 4];
    struct dfs_wr w = dfs_wr_make(bytes, sizeof bytes);

    put_block(&w, block);
    dfs_wr_be(&w, length_bytes, 4);
    DFS_ASSERT(!w.bad && w.at == w.end);
    return dfs_hash64(0, bytes, sizeof bytes);
}

uint32_t dfs_blocks_count(uint64_t size_bytes, uint32_t block_min_bytes, uint32_t block_max_bytes, uint32_t spread,
                          uint32_t wanted_bytes)
{
    DFS_ASSERT(block_min_bytes > 0 && block_min_bytes <= block_max_bytes);
    if (size_bytes == 0)
        return 0;
    const uint64_t fewest = (size_bytes - 1) / block_max_bytes + 1;
    uint64_t count;

    if (wanted_bytes > 0) {
        count = (size_bytes - 1) / wanted_bytes + 1;
    } else {
        count = size_bytes / block_min_bytes;
        if (count > spread)
            count = spread;
        if (count == 0)
            count = 1;
    }
    if (count < fewest)
        count = fewest;
    return count > DFS_BLOCKS_PER_FILE_MAX ? DFS_BLOCKS_PER_FILE_MAX + 1 : (uint32_t)count;
}

uint64_t dfs_block_offset(uint64_t size_bytes, uint32_t blocks, uint32_t index)
{
    DFS_ASSERT(blocks > 0 && index <= blocks);
    /* size = q * blocks + r: q * index + r * index / blocks, without overflow since r, index <= 2^20 */
    return size_bytes / blocks * index + size_bytes % blocks * index / blocks;
}
