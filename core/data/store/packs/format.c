#include "core/data/store/packs/format.h"

#include "core/base/crc32c.h"
#include "core/base/cursor.h"
#include "core/base/hex.h"
#include "core/data/data.h"

#include <stdio.h>
#include <string.h>

#define MAGIC 0x44465350u       /* "DFSP" */
#define STAMP_MAGIC 0x44465353u /* "DFSS" */
#define NUMBER_MAX 0xf0000000u  /* 30 PB of logs and packs */

enum { FLAG_DELETION = 1, FLAG_ENDS_GROUP = 2 };

const char *data_pack_name(uint32_t id, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    (void)snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, data_pack_is_log(id) ? "log-%x" : "pack-%08x", id);
    return ret_name;
}

uint32_t data_pack_id(const char *name)
{
    uint32_t id;

    if (strncmp(name, "log-", 4) == 0 && data_pack_is_log((uint32_t)(name[4] - '0')) && name[5] == '\0')
        return (uint32_t)(name[4] - '0');
    if (strncmp(name, "pack-", 5) != 0 || strlen(name) != 5 + DFS_HEX_DIGITS || !dfs_hex_parse(name + 5, &id))
        return 0;
    return id > DATA_LOGS && id <= NUMBER_MAX ? id : 0;
}

void data_header_encode(const struct data_header *header, uint32_t id, uint8_t ret_bytes[DATA_HEADER_BYTES])
{
    struct dfs_wr w = dfs_wr_make(ret_bytes, DATA_HEADER_BYTES);

    dfs_wr_be(&w, MAGIC, 4);
    dfs_wr_be(&w, header->number, 4);
    dfs_wr_be(&w, header->salt, 8);
    dfs_wr_be(&w, header->covers, 4);
    dfs_wr_be(&w, header->index_offset, 4);
    dfs_wr_be(&w, header->entries, 4);
    dfs_wr_be(&w, dfs_crc32c(id, ret_bytes, dfs_wr_count(&w)), 4);
    DFS_ASSERT(!w.bad && w.at == w.end);
}

bool data_header_decode(const uint8_t bytes[DATA_HEADER_BYTES], uint32_t id, struct data_header *ret_header)
{
    struct dfs_rd r = dfs_rd_make(bytes, DATA_HEADER_BYTES);
    struct data_header header;

    if (dfs_rd_be(&r, 4) != MAGIC)
        return false;
    header.number = (uint32_t)dfs_rd_be(&r, 4);
    header.salt = dfs_rd_be(&r, 8);
    header.covers = (uint32_t)dfs_rd_be(&r, 4);
    header.index_offset = (uint32_t)dfs_rd_be(&r, 4);
    header.entries = (uint32_t)dfs_rd_be(&r, 4);
    if (dfs_rd_be(&r, 4) != dfs_crc32c(id, bytes, DATA_HEADER_BYTES - 4) || header.number > NUMBER_MAX ||
        header.covers >= header.number || (!data_pack_is_log(id) && header.number != id) ||
        header.index_offset + (uint64_t)header.entries * DATA_ENTRY_BYTES > DATA_PACK_BYTES_MAX)
        return false;
    *ret_header = header;
    return true;
}

void data_trailer_encode(const struct data_stamp *stamp, const struct data_header *header, uint32_t id,
                         uint8_t ret_bytes[DATA_TRAILER_BYTES])
{
    struct dfs_wr w = dfs_wr_make(ret_bytes, DATA_STAMP_BYTES);

    dfs_wr_be(&w, STAMP_MAGIC, 4);
    dfs_wr_bytes(&w, stamp->node.bytes, DFS_ID_BYTES);
    dfs_wr_be(&w, stamp->last_unstamped, 4);
    dfs_wr_be(&w, dfs_crc32c((uint32_t)header->salt, ret_bytes, dfs_wr_count(&w)), 4);
    DFS_ASSERT(!w.bad && w.at == w.end);
    data_header_encode(header, id, ret_bytes + DATA_STAMP_BYTES);
}

bool data_stamp_decode(const uint8_t bytes[DATA_STAMP_BYTES], uint64_t salt, struct data_stamp *ret_stamp)
{
    if (dfs_load_be32(bytes) != STAMP_MAGIC ||
        dfs_load_be32(bytes + DATA_STAMP_BYTES - 4) != dfs_crc32c((uint32_t)salt, bytes, DATA_STAMP_BYTES - 4))
        return false;
    memcpy(ret_stamp->node.bytes, bytes + 4, DFS_ID_BYTES);
    ret_stamp->last_unstamped = dfs_load_be32(bytes + 4 + DFS_ID_BYTES);
    return true;
}

void data_entry_encode(const struct data_entry *entry, uint64_t salt, uint8_t ret_bytes[DATA_ENTRY_BYTES])
{
    struct dfs_wr w = dfs_wr_make(ret_bytes, DATA_ENTRY_BYTES);
    const bool is_deletion = entry->length_bytes == 0;

    dfs_wr_be(&w, salt, 8);
    dfs_wr_bytes(&w, entry->block.file.bytes, DFS_ID_BYTES);
    dfs_wr_be(&w, entry->block.index, 4);
    dfs_wr_be(&w, entry->block.generation, 4);
    dfs_wr_be(&w, entry->offset, 4);
    dfs_wr_be(&w, is_deletion ? entry->pass : entry->length_bytes, 4);
    dfs_wr_be(&w, (is_deletion ? FLAG_DELETION : 0u) | (entry->ends_group ? FLAG_ENDS_GROUP : 0u), 1);
    dfs_wr_be(&w, dfs_crc32c(0, ret_bytes, dfs_wr_count(&w)), 4);
    DFS_ASSERT(!w.bad && w.at == w.end);
}

bool data_entry_decode(const uint8_t bytes[DATA_ENTRY_BYTES], uint64_t salt, struct data_entry *ret_entry)
{
    struct dfs_rd r = dfs_rd_make(bytes + 8 + DFS_ID_BYTES, DATA_ENTRY_BYTES - 8 - DFS_ID_BYTES);
    struct data_entry entry = {0};

    if (dfs_load_be64(bytes) != salt)
        return false;
    memcpy(entry.block.file.bytes, bytes + 8, DFS_ID_BYTES);
    entry.block.index = (uint32_t)dfs_rd_be(&r, 4);
    entry.block.generation = (uint32_t)dfs_rd_be(&r, 4);
    entry.offset = (uint32_t)dfs_rd_be(&r, 4);
    const uint32_t value = (uint32_t)dfs_rd_be(&r, 4);
    const uint64_t flags = dfs_rd_be(&r, 1);

    *((flags & FLAG_DELETION) != 0 ? &entry.pass : &entry.length_bytes) = value;
    entry.ends_group = (flags & FLAG_ENDS_GROUP) != 0;
    if (dfs_rd_be(&r, 4) != dfs_crc32c(0, bytes, DATA_ENTRY_BYTES - 4) || value == 0 || value > NUMBER_MAX ||
        entry.length_bytes >= DFS_BLOCK_BYTES_MIN || entry.block.index >= DFS_BLOCKS_PER_FILE_MAX ||
        entry.block.generation == 0)
        return false;
    *ret_entry = entry;
    return true;
}

bool data_entry_find(const uint8_t *bytes, uint32_t count, uint32_t offset, uint64_t salt, struct data_entry *ret_entry)
{
    for (uint32_t at = 0; at + DATA_ENTRY_BYTES <= count; at++) {
        const uint8_t *next = memchr(bytes + at, (int)(salt >> 56), count - DATA_ENTRY_BYTES + 1 - at);

        if (next == NULL)
            return false;
        at = (uint32_t)(next - bytes);
        if (data_entry_decode(next, salt, ret_entry) && ret_entry->offset == offset + at)
            return true;
    }
    return false;
}

bool data_are_zeros(const uint8_t *bytes, size_t count)
{
    return count == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, count - 1) == 0);
}

bool data_record_verifies(const struct data_entry *entry, const uint8_t *record)
{
    uint32_t length_bytes;
    uint32_t crc;

    return entry->length_bytes == 0 ||
           dfs_block_file_check(record + DATA_ENTRY_BYTES, data_record_bytes(entry->length_bytes) - DATA_ENTRY_BYTES,
                                &entry->block, &length_bytes, &crc);
}
