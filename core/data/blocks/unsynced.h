/*
 * unsynced.h - blocks that were acknowledged without a sync (durability "async").
 *
 * A power failure can leave such a file with its name and size but without its bytes. The disk flags the file from its
 * creation on (core/env/env.h). Every DATA_UNSYNCED_NS one sync covers all flagged blocks, and their flags are cleared.
 * So the flagged files that a listing finds are the few that may be torn, and they are verified at once.
 * A replica that was found damaged or unreadable is flagged too (doubt.c), so that a restart does not make it good.
 */
#ifndef DFS_CORE_DATA_BLOCKS_UNSYNCED_H
#define DFS_CORE_DATA_BLOCKS_UNSYNCED_H

#include "core/data/blocks/doubt.h"

/* As long as Linux keeps dirty pages by default, so the sync adds little to what the kernel writes anyway. */
#define DATA_UNSYNCED_NS (30 * DFS_SECONDS)

/* A server that joins later than this would be missed more than it would be wrong about a few replicas. */
#define DATA_UNSYNCED_JOIN_NS (2 * DFS_SECONDS)

struct data_unsynced {
    struct data_server *server;
    struct data_store *store;
    struct data_sending *sending;
    struct data_doubts *doubts;

    struct dfs_mark verified; /* behind the last listed block that was examined */
    struct data_check check;
    void (*ready)(struct data_unsynced *unsynced); /* NULL: it was called */
    struct data_timer ready_timer;

    struct dfs_mark cleared; /* behind the last block that a sync has dealt with */
    struct dfs_mark covered; /* behind the last block that the current sync covers */
    struct dfs_list ios;
    uint32_t pending; /* disk operations of the current sync */
    struct data_timer sync_timer;
};

void data_unsynced_init(struct data_unsynced *unsynced, struct data_server *server, struct data_store *store,
                        struct data_sending *sending, struct data_doubts *doubts);
void data_unsynced_stop(struct data_unsynced *unsynced);

/*
 * The store was listed: verifies its flagged blocks, one at a time and without pauses. `ready` (may be NULL) is called
 * once: when that is done, which may be within this call, or after DATA_UNSYNCED_JOIN_NS while it continues.
 */
void data_unsynced_verify(struct data_unsynced *unsynced, void (*ready)(struct data_unsynced *unsynced));

/* Schedules a sync if the index has flagged blocks that none covers. Called at the end of each step. */
void data_unsynced_arrange(struct data_unsynced *unsynced);

#endif
