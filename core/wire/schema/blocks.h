/* blocks.h - the transfer of blocks. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_BLOCKS_H
#define DFS_CORE_WIRE_SCHEMA_BLOCKS_H

#include "core/wire/schema/parts.h"

/* clang-format off */

/* BLOCK_DATA frames with the same request id follow, in order, up to `length_bytes`. hop: the place of the receiver in
 * grant.replicas. attempt: a higher one replaces a lower one of the same block. */
#define DFS_FIELDS_M_BLOCK_WRITE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, grant, grant) \
    DFS_U32(NUM, S, attempt) \
    NUM(S, hop, uint8_t, 1, 0, DFS_REPLICAS_MAX - 1) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST)

/* The bulk has the bytes from `offset` on. That is a multiple of DFS_CHUNK_BYTES, except at the beginning of a range.
 * crcs: one checksum for each chunk of the frame. Chunks end at multiples of DFS_CHUNK_BYTES in the block. */
#define DFS_FIELDS_M_BLOCK_DATA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, offset) LIST(S, crcs, crc, DFS_CHUNKS_PER_FRAME_MAX + 1)

/* As BLOCK_DATA, of a write with DFS_GRANT_CHECKED. tags: chunk by chunk, one for each replica of the grant. Data
 * servers forward them as they came. */
#define DFS_FIELDS_M_BLOCK_DATA_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, offset) LIST(S, crcs, crc, DFS_CHUNKS_PER_FRAME_MAX + 1) \
    LIST(S, tags, tag, DFS_CHUNKS_PER_FRAME_MAX * DFS_REPLICAS_MAX)

/* The answer to BLOCK_WRITE and BLOCK_COPY. Each server of the chain adds its receipt or failure. With status
 * TIMEOUT and no failures it is not the last one: these copies are stored, and the other servers are slow. */
#define DFS_FIELDS_M_BLOCK_WRITTEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) \
    DFS_U32(NUM, S, attempt) \
    DFS_STATUS_FIELD(NUM, S, status) LIST(S, receipts, receipt, DFS_REPLICAS_MAX) \
    LIST(S, failures, failure, DFS_REPLICAS_MAX)

/* Answered by BLOCK_DATA frames and BLOCK_END, or by BLOCK_END alone when refused. An `offset` inside a chunk asks
 * for the exact range. The data server may still begin at the start of that chunk, as released ones always do. */
#define DFS_FIELDS_M_BLOCK_READ(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, grant, grant) \
    NUM(S, hop, uint8_t, 1, 0, DFS_REPLICAS_MAX - 1) \
    DFS_U32(NUM, S, offset) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX)

/* As BLOCK_READ, for a grant with DFS_GRANT_CHECKED. in_tls: the data server sends the bytes as if they were not
 * sealed. */
#define DFS_FIELDS_M_BLOCK_READ_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, grant, grant) NUM(S, hop, uint8_t, 1, 0, DFS_REPLICAS_MAX - 1) \
    DFS_U32(NUM, S, offset) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) DFS_BOOL(NUM, S, in_tls)
#define DFS_FIELDS_M_BLOCK_END(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) DFS_STATUS_FIELD(NUM, S, status) DFS_U32(NUM, S, crc32c)

/* source -> target; BLOCK_DATA frames follow. Answered by BLOCK_WRITTEN. */
#define DFS_FIELDS_M_BLOCK_COPY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) PART(S, order, order)

/* clang-format on */

#endif
