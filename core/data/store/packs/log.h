/*
 * log.h - appends small blocks and their deletions to the open log.
 *
 * Waiting records form one group, which shares a write and a sync. A group begins a new page, so a torn write cannot
 * damage an acknowledged record. After any failure, the log is closed and never synced again.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_LOG_H
#define DFS_CORE_DATA_STORE_PACKS_LOG_H

#include "core/data/store/packs/table.h"

/* Part of the struct that waits, which must stay until done() or data_log_stop. */
struct data_append {
    struct dfs_list link;
    struct data_entry entry; /* the caller sets block and length_bytes */
    const uint8_t *image;    /* of the block file; NULL for a deletion */
    bool syncs;
    /* Asked just before the write; may be NULL. If it is true, the status is REFUSED. */
    bool (*is_cancelled)(const struct data_append *append);
    /* Called once, never within data_log_append. */
    void (*done)(struct data_append *append, enum dfs_status status);
    struct data_place place; /* set once it is being written; a restart may then find it, even after a failure */
};

struct data_log {
    struct data_packs *packs;
    struct dfs_list waiting; /* struct data_append */
    struct dfs_list group;
    struct data_pack *target; /* of that group, or of the check before it; or NULL */
    struct dfs_list ios;
    struct data_timer timer;
};

void data_log_init(struct data_log *log, struct data_packs *packs);
/* The server ends: no callback follows. */
void data_log_stop(struct data_log *log);
/* The store has gone: all appends end with UNAVAILABLE. */
void data_log_abort(struct data_log *log);

/* Whether a new block belongs in the log. While logs cannot be emptied, their remaining space is left to deletions. */
bool data_log_accepts(const struct data_log *log, uint32_t length_bytes);
/* Waits if no log is open, unless the last attempt to provide one has failed. */
void data_log_append(struct data_log *log, struct data_append *append);
/* A log was opened, or could not be. */
void data_log_wake(struct data_log *log);
/* Ends the pass of an open log that is not being written. */
void data_log_close(struct data_log *log, struct data_pack *pack);

#endif
