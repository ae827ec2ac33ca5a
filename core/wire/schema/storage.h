/* storage.h - erasure coding and storage labels. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_STORAGE_H
#define DFS_CORE_WIRE_SCHEMA_STORAGE_H

#include "core/wire/schema/parts.h"
#include "core/wire/shard.h"

/* clang-format off */

/* As BLOCK_READ, between two data servers that the block's read grant names. It reads the receiver's shard with the
 * lowest number of the set `numbers`, and BLOCK_END names that shard. */
#define DFS_FIELDS_M_SHARD_READ(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, grant, grant) NUM(S, hop, uint8_t, 1, 0, DFS_REPLICAS_MAX - 1) \
    DFS_U32(NUM, S, offset) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) \
    NUM(S, numbers, uint8_t, 1, 0, DFS_SHARDS_ALL)

/* As COPY, of a block or a shard that the source does not have. The grant is for reading the block. The source decodes
 * the shards of the servers that it names. If it names none, the source has a replica. */
#define DFS_FIELDS_M_COPY_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_FIELDS_M_COPY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) PART(S, grant, grant)

/* As VERIFY_2, of the block that the four shards of the set `numbers` yield. The grant names the servers of all six in
 * order. If the set has all six, any four of any servers will do. Answered by VERIFY_DONE_2. */
#define DFS_FIELDS_M_VERIFY_SHARDS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, grant, grant) DFS_U32(NUM, S, crc32c) NUM(S, numbers, uint8_t, 1, 0, DFS_SHARDS_ALL)

/* block: the shard. node: its server. There is no answer. */
#define DFS_FIELDS_M_SHARD_BAD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) PART(S, block, block) ID(S, node)

enum dfs_storage_action { DFS_STORAGE_LIST, DFS_STORAGE_SET, DFS_STORAGE_LAST = DFS_STORAGE_SET };

/* SET gives the directory `path` an enum dfs_label, and NONE removes its label. NOT_ENOUGH_NODES: the cluster cannot
 * hold the code. PRECONDITION_FAILED: coded blocks would survive fewer hosts than replicas, which needs `is_confirmed`.
 * next: 0 for the first page of a LIST. */
#define DFS_FIELDS_M_STORAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, action, uint8_t, 1, 0, DFS_STORAGE_LAST) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U8(NUM, S, label) \
    DFS_BOOL(NUM, S, is_confirmed) DFS_U32(NUM, S, next)

#define DFS_LABELS_PAGE_MAX 64

/* next: 0 on the last page. is_counting: the figures are out of date, and a later request gets new ones. obstacle: why
 * the waiting blocks are not being converted, or "". */
#define DFS_FIELDS_M_STORAGE_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, labels, label, DFS_LABELS_PAGE_MAX) DFS_U32(NUM, S, next) DFS_BOOL(NUM, S, is_counting) \
    DFS_U64(NUM, S, bytes_per_s) DFS_U64(NUM, S, after_ms) TEXT(S, obstacle, DFS_WORDS_BYTES_MAX)

/* clang-format on */

#endif
