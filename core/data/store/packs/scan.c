#include "core/data/store/packs/scan.h"

#include "core/base/cursor.h"
#include "core/base/minmax.h"
#include "core/data/store/earlier.h"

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

/* Sets the origin and the stamp. false: the stamp is damaged. */
static bool read_stamp(struct data_scan *scan, const struct data_header *header, const uint8_t *bytes)
{
    struct data_pack *pack = scan->pack;

    if (data_earlier_lacks_stamp(pack, header, bytes))
        pack->origin = DATA_ORIGIN_UNSTAMPED;
    else if (!data_stamp_decode(bytes, header->salt, &pack->stamp))
        return false;
    else if (dfs_id_equal(&pack->stamp.node, &scan->window.marker->server->config.node))
        pack->origin = DATA_ORIGIN_OWN;
    else
        pack->origin = DATA_ORIGIN_FOREIGN;
    return true;
}

/* It comes first, because it is next to the index. */
static bool read_trailer(struct data_scan *scan)
{
    const struct data_pack *pack = scan->pack;
    const uint8_t *bytes = data_window_get(&scan->window, pack->bytes - DATA_TRAILER_BYTES, DATA_TRAILER_BYTES);
    struct data_header header = pack->header;

    if (bytes == NULL)
        return false;
    scan->is_readable |= !scan->window.is_unreadable;
    const bool is_known = header.number != 0;
    const bool has_header =
        is_known ? scan->is_readable : data_header_decode(bytes + DATA_STAMP_BYTES, pack->id, &header);

    if (has_header && (is_known || read_stamp(scan, &header, bytes)))
        return begin_entries(scan, &header);
    if (data_window_retry(&scan->window))
        return false;
    scan->is_damaged = !data_pack_is_log(pack->id); /* a crash may tear that of a log */
    scan->phase = DATA_SCAN_HEADER;
    return !has_header || begin_entries(scan, &header);
}

/* No user's bytes are ever where the first entry is, so its salt can be trusted. The pack may have been renamed. */
static bool salvage(struct data_scan *scan, const uint8_t *first)
{
    struct data_pack *pack = scan->pack;
    const struct data_header header = {.number = pack->id, .salt = dfs_load_be64(first), .index_offset = pack->bytes};
    struct data_entry entry;

    if (data_pack_is_log(pack->id) || !data_entry_decode(first, header.salt, &entry))
        return finish(scan, scan->is_readable ? DFS_BLOCK_CORRUPT : DFS_IO);
    pack->origin = DATA_ORIGIN_FOREIGN;
    (void)begin_entries(scan, &header);
    scan->phase = DATA_SCAN_RECORDS;
    return true;
}

static bool read_header(struct data_scan *scan)
{
    const struct data_pack *pack = scan->pack;
    const uint8_t *bytes = data_window_get(&scan->window, 0, DATA_HEADER_BYTES + DATA_ENTRY_BYTES);
    struct data_header header = pack->header;

    if (bytes == NULL)
        return false;
    scan->is_readable |= !scan->window.is_unreadable;
    if (header.number != 0 ? scan->is_readable : data_header_decode(bytes, pack->id, &header))
        return begin_entries(scan, &header);
    if (data_window_retry(&scan->window))
        return false;
    /* A log that was being created has zeros here. */
    scan->is_damaged = !data_pack_is_log(pack->id) || !data_are_zeros(bytes, DATA_HEADER_BYTES);
    return salvage(scan, bytes + DATA_HEADER_BYTES);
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
    case DATA_SCAN_TRAILER:
        return read_trailer(scan);
    case DATA_SCAN_HEADER:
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
    scan->phase = pack->bytes > DATA_TRAILER_BYTES ? DATA_SCAN_TRAILER : DATA_SCAN_HEADER;
    scan->is_damaged = scan->is_readable = false;
    scan->count = 0;
    data_window_open(&scan->window, pack, 0);
    resume(&scan->window, DFS_OK);
}
