/*
 * Starts a data server on logs and packs that the input describes, lets it rewrite them, and starts it again.
 * Their checksums are right, so that the fields behind them are reached, until the input overwrites or cuts them.
 */
#include "core/base/crc32c.h"
#include "core/base/cursor.h"
#include "core/base/minmax.h"
#include "core/data/data_internal.h"
#include "tests/support/data_rig.h"

#include <string.h>

#define FILE_BYTES 32768u
#define ENTRIES_MAX 6
#define FILES 5

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct data_rig rig;
static uint8_t file[FILE_BYTES];

static uint32_t take(struct dfs_rd *in, unsigned bytes)
{
    return (uint32_t)dfs_rd_be(in, bytes);
}

static uint32_t mostly(struct dfs_rd *in, uint32_t right)
{
    const uint32_t choice = take(in, 1);

    return choice < 240 ? right : take(in, 1 + choice % 4);
}

/* Returns the offset of the next record. */
static uint32_t add_record(struct dfs_rd *in, const struct data_header *header, uint32_t offset,
                           struct data_entry *ret_entry)
{
    const uint32_t choice = take(in, 1);
    const uint32_t length = (choice & 8) != 0 ? 0 : 1 + 8 * take(in, 1);
    uint8_t *block = file + offset + DATA_ENTRY_BYTES;
    const uint32_t crc = dfs_crc32c(0, block, length);

    *ret_entry = (struct data_entry){.block = rig_block(choice % 8), .ends_group = choice >= 192};
    ret_entry->offset = mostly(in, offset);
    ret_entry->length_bytes = mostly(in, length);
    ret_entry->pass = mostly(in, header->number);
    data_entry_encode(ret_entry, header->salt, file + offset);
    if (length > 0)
        data_footer_encode(&ret_entry->block, length, crc, &crc, block + length);
    offset += data_record_bytes(length);
    return ret_entry->ends_group ? data_page_end(offset) : offset;
}

enum stamping { UNSTAMPED, OWN, FOREIGN, STAMPINGS };

static void add_file(struct dfs_rd *in, uint32_t id, enum stamping stamping)
{
    const bool is_log = data_pack_is_log(id);
    const uint32_t count = take(in, 1) % (ENTRIES_MAX + 1);
    struct data_header header = {.number = mostly(in, is_log ? FILES + id : id), .salt = UINT64_MAX - id};
    struct data_entry entries[ENTRIES_MAX];
    uint32_t end = is_log ? DATA_PAGE_BYTES : DATA_HEADER_BYTES;
    const struct data_stamp stamp = {.node = stamping == OWN ? rig.config.node : rig.nodes[1], .last_unstamped = 3};
    char name[DFS_FILE_NAME_BYTES_MAX];

    memset(file, 0, sizeof file);
    for (uint32_t i = 0; i < count; i++)
        end = add_record(in, &header, end, &entries[i]);
    header.covers = mostly(in, 0);
    header.index_offset = mostly(in, end);
    header.entries = mostly(in, count);
    for (uint32_t i = 0; i < count && !is_log; i++, end += DATA_ENTRY_BYTES)
        data_entry_encode(&entries[i], header.salt, file + end);
    end = is_log ? FILE_BYTES : end + (stamping == UNSTAMPED ? DATA_HEADER_BYTES : DATA_TRAILER_BYTES);
    if (stamping != UNSTAMPED)
        data_trailer_encode(&stamp, &header, id, file + end - DATA_TRAILER_BYTES);
    data_header_encode(&header, id, file);
    data_header_encode(&header, id, file + end - DATA_HEADER_BYTES);
    for (uint32_t damages = take(in, 1) % 4; damages > 0; damages--) {
        const uint32_t at = take(in, 2) % end;

        file[at] = (uint8_t)take(in, 1);
    }
    fake_disk_put(&rig.f, data_pack_name(id, name), file, dfs_min(mostly(in, end), FILE_BYTES));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dfs_rd in = dfs_rd_make(data, size);

    rig_init(&rig);
    rig.config.bounds.log_bytes = FILE_BYTES;
    rig.config.packed_bytes_max = DFS_BLOCK_BYTES_MIN - 1;
    const uint32_t choices = take(&in, 1);

    for (uint32_t id = FILES, rest = choices; id > 0; id--, rest /= STAMPINGS)
        add_file(&in, id, (enum stamping)(rest % STAMPINGS));
    rig_start(&rig);
    DFS_ASSERT(dfs_data_has_store(rig.data));
    rig_restart(&rig, false);
    rig_close(&rig);
    return 0;
}
