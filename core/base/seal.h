/*
 * seal.h - blocks that only clients can read.
 *
 * The client encrypts ("seals") a block once, before it sends it. Data servers forward and store what they got, so they need no key, and it may travel outside
 * TLS. A sealed block has one chunk of DFS_CHUNK_BYTES for each piece of DFS_SEAL_PIECE_BYTES of the file; the last one may be shorter:
 *
 *     nonce 12 | encrypted piece | tag 16        AES-256-GCM, with the chunk's number as additional data
 *
 * The nonce is a keyed hash of the piece and its number. This has two effects. The same bytes always become the same chunk, so a block that is sent again is
 * what the first try may have stored. And no nonce covers two different pieces, even if the source changed between two tries, or a program fails to count.
 *
 * Keys: metadata derives one for each file from a data secret. The writer gets that. The keys of blocks are derived from it; a reader gets those of his blocks.
 */
#ifndef DFS_CORE_BASE_SEAL_H
#define DFS_CORE_BASE_SEAL_H

#include "core/base/id.h"
#include "core/base/limits.h"
#include "core/base/mac.h"
#include "core/base/status.h"

#define DFS_SEAL_NONCE_BYTES 12
#define DFS_SEAL_TAG_BYTES 16
#define DFS_SEAL_EXTRA_BYTES (DFS_SEAL_NONCE_BYTES + DFS_SEAL_TAG_BYTES)
#define DFS_SEAL_PIECE_BYTES (DFS_CHUNK_BYTES - DFS_SEAL_EXTRA_BYTES)

/* How long that many bytes are when they are sealed. */
static inline uint32_t dfs_seal_bytes(uint32_t plain_bytes)
{
    return plain_bytes + (plain_bytes + DFS_SEAL_PIECE_BYTES - 1) / DFS_SEAL_PIECE_BYTES * DFS_SEAL_EXTRA_BYTES;
}

/* The most bytes that are not longer than this when they are sealed: for the length of a sealed block, those in it. */
static inline uint32_t dfs_seal_plain_bytes(uint32_t sealed_bytes)
{
    const uint32_t rest = sealed_bytes % DFS_CHUNK_BYTES;

    return sealed_bytes / DFS_CHUNK_BYTES * DFS_SEAL_PIECE_BYTES +
           (rest > DFS_SEAL_EXTRA_BYTES ? rest - DFS_SEAL_EXTRA_BYTES : 0);
}

void dfs_seal_file_key(const struct dfs_key *secret, const struct dfs_id *cluster, const struct dfs_id *file,
                       struct dfs_key *ret_key);
void dfs_seal_block_key(const struct dfs_key *file_key, uint32_t index, struct dfs_key *ret_key);

/* The key of one block, ready for use. */
struct dfs_seal;
struct dfs_seal *dfs_seal_new(const struct dfs_key *block_key);
void dfs_seal_free(struct dfs_seal *seal); /* wipes the key; NULL is fine */

/* Seals the `count` bytes at bytes + plain_at. Their chunks stand at `bytes` afterwards, the first one as chunk `number` of the block. Returns how long they are:
 * dfs_seal_bytes(count). plain_at is at least what they are longer by, so that no chunk covers a piece that is still to come. */
uint32_t dfs_seal_close(struct dfs_seal *seal, uint32_t number, uint8_t *bytes, uint32_t plain_at, uint32_t count);

/* Opens whole chunks, of which the last one may be shorter: what was in them stands at `bytes` afterwards, dfs_seal_plain_bytes(count) bytes. false: one was not
 * sealed with this key as the chunk of this number, or was changed since; the bytes are worth nothing then. */
[[nodiscard]] bool dfs_seal_open(struct dfs_seal *seal, uint32_t number, uint8_t *bytes, uint32_t count);

#endif
