/*
 * inventory.h - tells metadata what is stored here: once whole (INVENTORY, INVENTORY_END), then change by change (BLOCK_EVENTS).
 *
 * The inventory is exactly the state as of change N, the newest one when it begins. Blocks published meanwhile have higher numbers and are left out,
 * removals are refused until it is finished, and events after N are sent behind INVENTORY_END, unless JOINED says `is_early`.
 * Metadata answers each page, and the end, by STATUS. A few pages
 * may be unanswered, so that neither side's queue grows.
 *
 * Pages list the blocks in the order in which they came, each once, and go on at a mark that keeps its place. A block that goes before its page all the same,
 * because a write replaced a bad copy or the store vanished, is missing in the count, and metadata asks for another inventory.
 */
#ifndef DFS_CORE_DATA_MEMBER_INVENTORY_H
#define DFS_CORE_DATA_MEMBER_INVENTORY_H

#include "core/data/net/peer.h"
#include "core/data/store/index.h"
#include "core/wire/link.h"

struct data_inventory {
    struct data_index *index;
    struct dfs_mark
        at; /* behind the last block of the last page; afterwards behind the last one that data_inventory_report_bad has seen */
    uint32_t pages;
    uint32_t unanswered;
    uint64_t change; /* as of which the inventory is */
    uint64_t count;
    uint64_t digest;
    uint32_t end_request; /* of INVENTORY_END */
};

void data_inventory_init(struct data_inventory *inventory, struct data_index *index);

/* These send pages as far as they may. True: the last one and INVENTORY_END have left, and the caller goes on with data_inventory_ended. */
bool data_inventory_begin(struct data_inventory *inventory, struct dfs_link *control);
bool data_inventory_answered(struct data_inventory *inventory, struct dfs_link *control);
void data_inventory_ended(struct data_inventory *inventory);

/*
 * Reports blocks again that were bad or unreadable before this incarnation began, because the inventory lists them like all others. When there are more than
 * the list of changes holds, the rest follows after metadata has applied some: call it again then.
 */
void data_inventory_report_bad(struct data_inventory *inventory);

void data_on_locate(const struct data_inventory *inventory, struct data_peer *peer, const struct dfs_incoming *in);

#endif
