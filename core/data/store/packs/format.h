/*
 * format.h - the bytes of logs and packs. Pure; numbers are big endian.
 *
 *     log      header, padded to a page | groups of records, each padded to pages | ... | a page ending in the trailer
 *     pack     header | records | index: the entry of each record again | trailer
 *     header   "DFSP" | u32 number | u64 salt | u32 covers | u32 index offset | u32 entries | u32 crc32c
 *     trailer  stamp | header
 *     stamp    "DFSS" | node ID | u32 last unstamped pack | u32 crc32c
 *     record   entry | for a block, the bytes of its block file (block_file.h)
 *     entry    u64 salt | block | u32 offset of the record | u32 length, or pass | u8 flags | u32 crc32c
 *
 * The salt is random for each pack and each pass of a log, so neither old records nor users' bytes parse as entries.
 * The stamp names the store. Release 0.5 writes none, and ignores it. An erased record has zeros after its entry.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_FORMAT_H
#define DFS_CORE_DATA_STORE_PACKS_FORMAT_H

#include "core/data/store/block_file.h"

#define DATA_PAGE_BYTES 4096u
#define DATA_HEADER_BYTES 32u
#define DATA_STAMP_BYTES 28u
#define DATA_TRAILER_BYTES (DATA_STAMP_BYTES + DATA_HEADER_BYTES)
#define DATA_ENTRY_BYTES 45u
#define DATA_PACK_BYTES_MAX (1u << 30) /* a larger file is not a pack, so offsets cannot overflow */
#define DATA_RESERVE_NAME "pack-reserve"

/* Files have IDs. Those up to DATA_LOGS are the logs, and a pack's ID is its number. 0 is none. */
#define DATA_LOGS 2u

static inline bool data_pack_is_log(uint32_t id)
{
    return id >= 1 && id <= DATA_LOGS;
}

struct data_header {
    uint32_t number; /* packs and passes of the logs share one sequence */
    uint64_t salt;
    uint32_t covers;       /* pack: this pass and all earlier ones have been copied to packs */
    uint32_t index_offset; /* pack */
    uint32_t entries;      /* pack */
};

struct data_stamp {
    struct dfs_id node;
    uint32_t last_unstamped; /* the store has no later pack without a stamp */
};

struct data_entry {
    struct dfs_block_id block;
    uint32_t offset;
    uint32_t length_bytes; /* of the block's data; 0: this is a deletion */
    uint32_t pass;         /* deletion: the pass that logged it */
    bool ends_group;       /* the next record begins at a page boundary */
};

static inline uint32_t data_record_bytes(uint32_t length_bytes)
{
    return DATA_ENTRY_BYTES + (length_bytes == 0 ? 0 : length_bytes + data_footer_bytes(length_bytes));
}

/* What a record takes in a pack, with its part of the index. */
static inline uint32_t data_packed_bytes(uint32_t length_bytes)
{
    return data_record_bytes(length_bytes) + DATA_ENTRY_BYTES;
}

static inline uint32_t data_page_end(uint32_t offset)
{
    return (offset + DATA_PAGE_BYTES - 1) / DATA_PAGE_BYTES * DATA_PAGE_BYTES;
}

/* "log-1", "pack-0000002a". Returns ret_name. */
const char *data_pack_name(uint32_t id, char ret_name[DFS_FILE_NAME_BYTES_MAX]);
/* 0: neither a log nor a pack has this name. */
uint32_t data_pack_id(const char *name);

/* The checksum includes the file's ID, so the header of another file is invalid. */
void data_header_encode(const struct data_header *header, uint32_t id, uint8_t ret_bytes[DATA_HEADER_BYTES]);
bool data_header_decode(const uint8_t bytes[DATA_HEADER_BYTES], uint32_t id, struct data_header *ret_header);

void data_trailer_encode(const struct data_stamp *stamp, const struct data_header *header, uint32_t id,
                         uint8_t ret_bytes[DATA_TRAILER_BYTES]);
/* The checksum includes the salt, so the stamp of another file or pass is invalid. */
bool data_stamp_decode(const uint8_t bytes[DATA_STAMP_BYTES], uint64_t salt, struct data_stamp *ret_stamp);

void data_entry_encode(const struct data_entry *entry, uint64_t salt, uint8_t ret_bytes[DATA_ENTRY_BYTES]);
bool data_entry_decode(const uint8_t bytes[DATA_ENTRY_BYTES], uint64_t salt, struct data_entry *ret_entry);

/* Finds the first entry in `count` bytes, which are at `offset` of their file, that names its own offset. */
bool data_entry_find(const uint8_t *bytes, uint32_t count, uint32_t offset, uint64_t salt,
                     struct data_entry *ret_entry);

bool data_are_zeros(const uint8_t *bytes, size_t count);

/* Whether the block behind the entry of this record matches its checksums. */
bool data_record_verifies(const struct data_entry *entry, const uint8_t *record);

#endif
