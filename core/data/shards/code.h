/*
 * code.h - the contents of shards: a Reed-Solomon code with four data and two parity shards. This is a disk format.
 *
 * Each chunk of a block, as it is stored, is cut into four equal cells. The last chunk is padded with zeros to a
 * multiple of four bytes. Two parity cells follow from the Cauchy rows 47 a7 7a ba and a7 47 ba 7a in GF(2^8) with the
 * polynomial 0x11d. A shard contains:
 *
 *     its cell of every chunk | the footer of the block (store/block_file.h) | four bytes
 *
 * The last bytes make the shard's CRC equal to the block's, so the metadata server needs no record of a shard. Pure.
 */
#ifndef DFS_CORE_DATA_SHARDS_CODE_H
#define DFS_CORE_DATA_SHARDS_CODE_H

#include "core/wire/shard.h"

#define DATA_CELL_BYTES (DFS_CHUNK_BYTES / DFS_SHARDS_NEEDED)
#define DATA_CRC_FIX_BYTES 4

/* Writes one shard's cells of `count` bytes of a block, which begin at a chunk. Only the block's last chunk is
 * short. */
void data_cells_encode(uint32_t number, const uint8_t *bytes, uint32_t count, uint8_t *ret_cells);

/* Computes `count` bytes of each shard of the set `wanted`, of at most two, from the four shards of the set `known`.
 * `cells` is indexed by shard; only the members of the two sets are used. */
void data_cells_solve(uint8_t *const cells[DFS_SHARDS], uint32_t known, uint32_t wanted, uint32_t count);

/* Whether the four data shards yield `count` bytes whose chunks have these CRCs, followed only by zeros. */
bool data_cells_verify(uint8_t *const cells[DFS_SHARDS], uint32_t count, const uint32_t *crcs);

/* Writes `count` bytes of the block, from the chunk at `offset` of those that the four data shards cover. */
void data_cells_join(uint8_t *const cells[DFS_SHARDS], uint32_t offset, uint32_t count, uint8_t *ret_bytes);

/* Writes the bytes that change the CRC of some data from `crc` to `wanted` when they are appended. */
void data_crc_fix(uint32_t crc, uint32_t wanted, uint8_t ret_bytes[DATA_CRC_FIX_BYTES]);

#endif
