/*
 * changes.h - what has changed in the store since the last JOIN, numbered from 1, and how much of it metadata has.
 *
 * Changes are kept until metadata has applied them, so that a broken connection can be resumed. When more than bounds.changes_kept pile up they are
 * lost, and a new inventory is due. Numbers go on all the same.
 */
#ifndef DFS_CORE_DATA_STORE_CHANGES_H
#define DFS_CORE_DATA_STORE_CHANGES_H

#include "core/data/server/server.h"
#include "core/wire/message.h"

struct data_changes {
    struct data_server *server;
    uint64_t last;            /* number of the newest change */
    uint64_t sent;            /* the newest one that metadata was sent, or that the inventory covers */
    uint64_t urgent;          /* the newest one that did not add a copy */
    bool lost;                /* there were too many: a new inventory is due */
    bool inventory_confirmed; /* metadata has the whole inventory of this incarnation: the connection may be resumed */

    struct dfs_w_change *kept; /* a ring: the newest `count` changes */
    uint32_t room;             /* a power of two, or 0 */
    uint32_t head;
    uint32_t count;
};

void data_changes_init(struct data_changes *changes, struct data_server *server);
void data_changes_close(struct data_changes *changes);

/* For a new incarnation: numbers start at 1, and nothing is kept. */
void data_changes_reset(struct data_changes *changes);

/* Returns the number of the change. For CHANGE_BAD `crc` is a status: OK for a block whose bytes are wrong. */
uint64_t data_change(struct data_changes *changes, enum dfs_change kind, const struct dfs_block_id *block,
                     uint32_t length_bytes, uint32_t crc);

/* Metadata has applied all changes up to this number. */
void data_changes_applied(struct data_changes *changes, uint64_t applied);

/* Resumes after change `applied`. False: later changes are missing or too many to resend; send a new inventory. */
bool data_changes_resume(struct data_changes *changes, uint64_t applied);
bool data_changes_may_resume(const struct data_changes *changes);

/* Are there only a few new copies to tell? The client tells metadata of these too, by their receipts. */
bool data_changes_may_wait(const struct data_changes *changes, uint32_t few);

/* The next changes to send, `most` or fewer: they count as sent. False: none are left. ret_message is valid until the next change. */
bool data_changes_next(struct data_changes *changes, uint32_t most, struct dfs_m_block_events *ret_message);

#endif
