/*
 * locate.h - asks data servers about the blocks that readers need, before their inventories reach those blocks.
 *
 * Each server has one LOCATE outstanding, so under load the questions are batched. A server that joins later is asked
 * the recent ones too. When the queue overflows the oldest questions are dropped, and their readers ask again.
 */
#ifndef DFS_CORE_META_MEMBERS_LOCATE_H
#define DFS_CORE_META_MEMBERS_LOCATE_H

#include "core/meta/nodes/table.h"
#include "core/meta/state/blockmap.h"

/* Asks about those of the blocks that lack replicas. A block's first replica wakes the parked requests. */
void meta_locate(struct dfs_meta *meta, const meta_block_no *blocks, uint32_t count);
/* Sends the server its next batch of questions, if one is due. */
void meta_locate_send(struct dfs_meta *meta, struct meta_node *node);

#endif
