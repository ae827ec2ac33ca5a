/*
 * scan.h - reads the entries of a log or pack, in order.
 *
 * It reads a pack's index, and the records only from the first damaged entry on. Records are verified, and the scan
 * continues with the next intact one after any damage. So a torn end of a log is simply left out.
 * A pack without a valid header is read by the salt of its first record, and counts as foreign.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_SCAN_H
#define DFS_CORE_DATA_STORE_PACKS_SCAN_H

#include "core/data/store/packs/window.h"

enum data_scan_phase { DATA_SCAN_TRAILER, DATA_SCAN_HEADER, DATA_SCAN_INDEX, DATA_SCAN_RECORDS, DATA_SCAN_SEARCH };

struct data_scan {
    struct data_window window;
    void (*found)(struct data_scan *scan, const struct data_entry *entry);
    /* BLOCK_CORRUPT: no header is valid. IO: none is readable. Others: as resume() of window.h. */
    void (*done)(struct data_scan *scan, enum dfs_status status);
    struct data_pack *pack;
    bool is_damaged; /* more than the end of a log */

    enum data_scan_phase phase;
    bool is_readable;
    uint32_t offset; /* of the next record */
    uint32_t end;    /* of all records */
    uint32_t count;  /* of the entries found */
};

void data_scan_init(struct data_scan *scan, struct data_marker *marker,
                    void (*found)(struct data_scan *scan, const struct data_entry *entry),
                    void (*done)(struct data_scan *scan, enum dfs_status status));
/* Sets the header, origin and stamp of the pack unless they are known. A log whose header is known has its entries in
 * memory, and those are used. done() is called once, in a later step, unless the window is closed first. */
void data_scan_begin(struct data_scan *scan, struct data_pack *pack);

#endif
