/*
 * erase.h - overwrites the dead records of a pack with zeros, in place.
 *
 * Entries and the index stay, and so do the deletions that override them. Live records may share a sector with a dead
 * one. Its new content has the same bytes for them, so they survive a crash whichever content the disk keeps.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_ERASE_H
#define DFS_CORE_DATA_STORE_PACKS_ERASE_H

#include "core/data/store/packs/window.h"

struct data_erase {
    struct data_packs *packs;
    /* After a failure, the pack is due again. If its dead records cannot be overwritten, it needs a rewrite. */
    void (*done)(struct data_erase *erase, enum dfs_status status);
    struct data_pack *pack; /* NULL: idle */
    uint32_t count;         /* the first so many of its deaths are erased; others may follow meanwhile */
    uint32_t next;
    bool has_written;
    struct data_window window;
    struct dfs_list ios;
};

void data_erase_init(struct data_erase *erase, struct data_packs *packs, struct data_marker *marker,
                     void (*done)(struct data_erase *erase, enum dfs_status status));
/* done() is called once, in a later step. */
void data_erase_begin(struct data_erase *erase, struct data_pack *pack);
/* done() is not called any more. */
void data_erase_stop(struct data_erase *erase);

#endif
