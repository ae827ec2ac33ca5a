#include "core/data/store/packs/scan.h"

#include "core/base/minmax.h"

/* Each step returns false if the scan waits for the disk, or has ended. */

static bool finish(struct data_scan *scan, enum dfs_status status)
{
    data_window_close(&scan->window);
    scan->done(scan, status);
    return false;
}

static bool begin_entries(struct data_scan *scan, const struct data_header *header)
{
    struct data_pack *pack = scan->pack;
    const bool is_log = data_pack_is_log(pack->id);

    if (is_log && pack->header.number != 0) {
        for (uint32_t i = 0; i < pack->entries_count; i++)
            scan->found(scan, &pack->entries[i]);
        return finish(scan, DFS_OK);
    }
    pack->header = *header;
    scan->phase = is_log ? DATA_SCAN_RECORDS : DATA_SCAN_INDEX;
    scan->offset = is_log ? DATA_PAGE_BYTES : DATA_HEADER_BYTES;
    scan->end = is_log ? pack->bytes : (uint32_t)dfs_min(header->index_offset, pack->bytes);
    scan->window.ahead_bytes = DFS_FRAME_BULK_BYTES_MAX;
    return true;
}

/* The one at the end comes first, because it is next to the index. */
static bool read_header(struct data_scan *scan)
{
    const struct data_pack *pack = scan->pack;
    const bool is_first = scan->phase == DATA_SCAN_HEADER && pack->bytes > DATA_HEADER_BYTES;
    const uint8_t *bytes =
        data_window_get(&scan->window, is_first ? pack->bytes - DATA_HEADER_BYTES : 0, DATA_HEADER_BYTES);
    struct data_header header = pack->header;

    if (bytes == NULL)
        return false;
    scan->is_readable |= !scan->window.is_unreadable;
    if (header.number != 0 ? scan->is_readable : data_header_decode(bytes, pack->id, &header))
        return begin_entries(scan, &header);
    if (data_window_retry(&scan->window))
        return false;
    scan->is_damaged = !data_pack_is_log(pack->id); /* a crash may tear that of a log */
    scan->phase = DATA_SCAN_SECOND_HEADER;
    return is_first || finish(scan, scan->is_readable ? DFS_BLOCK_CORRUPT : DFS_IO);
}

static bool decode_next(const struct data_scan *scan, const uint8_t *bytes, struct data_entry *ret_entry)
{
    return data_entry_decode(bytes, scan->pack->header.salt, ret_entry) && ret_entry->offset == scan->offset &&
           scan->offset + data_record_bytes(ret_entry->length_bytes) <= scan->end;
}

static bool take(struct data_scan *scan, const struct data_entry *entry)
{
    scan->count++;
    scan->offset += data_record_bytes(entry->length_bytes);
    if (entry->ends_group)
        scan->offset = data_page_end(scan->offset);
    scan->found(scan, entry);
    return true;
}

static bool read_index(struct data_scan *scan)
{
    const struct data_header *header = &scan->pack->header;
    struct data_entry entry;

    if (scan->count == header->entries)
        return finish(scan, DFS_OK);
    const uint8_t *bytes =
        data_window_get(&scan->window, header->index_offset + scan->count * DATA_ENTRY_BYTES, DATA_ENTRY_BYTES);

    if (bytes != NULL && decode_next(scan, bytes, &entry))
        return take(scan, &entry);
    if (bytes == NULL || data_window_retry(&scan->window))
        return false;
    scan->is_damaged = true;
    scan->phase = DATA_SCAN_RECORDS;
    return true;
}

static bool read_record(struct data_scan *scan)
{
    const uint8_t *bytes = data_window_get(&scan->window, scan->offset, DATA_ENTRY_BYTES);
    struct data_entry entry;

    if (bytes != NULL && decode_next(scan, bytes, &entry)) {
        bytes = data_window_get(&scan->window, scan->offset, data_record_bytes(entry.length_bytes));
        if (bytes != NULL && data_record_verifies(&entry, bytes))
            return take(scan, &entry);
    }
    if (bytes == NULL || data_window_retry(&scan->window))
        return false;
    scan->offset++;
    scan->phase = DATA_SCAN_SEARCH;
    return true;
}

/* Looks at one page, or at the entries that cross into the next, so a bad sector hides only its own records. */
static bool search(struct data_scan *scan)
{
    const uint32_t left = data_page_end(scan->offset + 1) - scan->offset;
    const uint32_t count = left < DATA_ENTRY_BYTES ? left + DATA_ENTRY_BYTES - 1 : left;
    const uint8_t *bytes = data_window_get(&scan->window, scan->offset, count);
    struct data_entry entry;

    if (bytes == NULL)
        return false;
    if (data_entry_find(bytes, count, scan->offset, scan->pack->header.salt, &entry)) {
        scan->is_damaged = true;
        scan->offset = entry.offset;
        scan->phase = DATA_SCAN_RECORDS;
    } else {
        scan->offset += count - DATA_ENTRY_BYTES + 1;
    }
    return true;
}

static bool step(struct data_scan *scan)
{
    if (scan->phase >= DATA_SCAN_RECORDS && scan->offset + DATA_ENTRY_BYTES > scan->end)
        return finish(scan, DFS_OK);
    switch (scan->phase) {
    case DATA_SCAN_HEADER:
    case DATA_SCAN_SECOND_HEADER:
        return read_header(scan);
    case DATA_SCAN_INDEX:
        return read_index(scan);
    case DATA_SCAN_RECORDS:
        return read_record(scan);
    case DATA_SCAN_SEARCH:
        return search(scan);
    }
    dfs_unreachable("unexpected phase of a scan");
}

static void resume(struct data_window *window, enum dfs_status status)
{
    struct data_scan *scan = dfs_container_of(window, struct data_scan, window);
    bool continues = status == DFS_OK || finish(scan, status);

    while (continues)
        continues = step(scan);
}

void data_scan_init(struct data_scan *scan, struct data_marker *marker,
                    void (*found)(struct data_scan *scan, const struct data_entry *entry),
                    void (*done)(struct data_scan *scan, enum dfs_status status))
{
    *scan = (struct data_scan){.found = found, .done = done};
    data_window_init(&scan->window, marker, resume);
}

void data_scan_begin(struct data_scan *scan, struct data_pack *pack)
{
    scan->pack = pack;
    scan->phase = DATA_SCAN_HEADER;
    scan->is_damaged = scan->is_readable = false;
    scan->count = 0;
    data_window_open(&scan->window, pack, 0);
    resume(&scan->window, DFS_OK);
}
