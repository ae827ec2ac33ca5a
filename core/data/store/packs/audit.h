/*
 * audit.h - verifies what a start needs to find a packed block, apart from the block's own bytes.
 *
 * The first audit of a file drops it from the cache, and verifies its header, trailer and index. Until that is too old
 * or a block is audited a second time, further audits read only the block's entry. So one check of all blocks reads
 * each file from the disk once, in whichever order it takes them.
 *
 * A damaged file is rewritten from the entries in memory, and the audit waits for that. Audits run one at a time.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_AUDIT_H
#define DFS_CORE_DATA_STORE_PACKS_AUDIT_H

#include "core/data/store/index.h"
#include "core/data/store/packs/window.h"

/* Part of the struct that waits, which must stay until done() or data_audit_cancel. */
struct data_audit {
    struct dfs_list link;
    struct data_audits *audits; /* NULL: it is not waiting */
    struct dfs_block_id block;
    dfs_duration_ns age_max_ns; /* of what was read from the disk for other blocks */
    /* OK: a start would find the block, and the cache has nothing older of it; or it is not packed any more. */
    void (*done)(struct data_audit *audit, enum dfs_status status);
};

enum data_audit_phase { DATA_AUDIT_IDLE, DATA_AUDIT_HEADER, DATA_AUDIT_TRAILER, DATA_AUDIT_INDEX, DATA_AUDIT_ENTRY };

struct data_audits {
    struct data_index *index;
    struct dfs_list queue;  /* struct data_audit; the first one is running */
    struct dfs_list parked; /* their files are being rewritten */
    struct data_timer timer;
    struct data_timer parked_timer;

    struct data_window window;
    enum data_audit_phase phase;
    uint32_t number;  /* in the header of the file */
    uint32_t end;     /* of its records, when it was dropped from the cache */
    uint32_t entries; /* of its index that were verified */
};

void data_audits_init(struct data_audits *audits, struct data_index *index, struct data_marker *marker);
/* The caller sets block, age_max_ns and done, which is called once, but not within this call. */
void data_audit_begin(struct data_audits *audits, struct data_audit *audit);
/* Harmless if it is not waiting. */
void data_audit_cancel(struct data_audit *audit);

#endif
