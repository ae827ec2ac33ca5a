/*
 * missed.h - the deleted blocks of earlier epochs that an absent data server may still have.
 *
 * An unknown block of an earlier epoch stays for lost_keep (deletion.h). These are known, so they are removed as soon
 * as the server reports them. Nothing here is journaled; garbage.h covers the blocks that a failover forgets.
 */
#ifndef DFS_CORE_META_COPIES_MISSED_H
#define DFS_CORE_META_COPIES_MISSED_H

#include "core/meta/nodes/table.h"

/* The block leaves the map, and the EXPIRE record of its last version is synced. */
void meta_missed_note(struct dfs_meta *meta, const struct dfs_block_id *id);
/* Of a block, or of one of its shards. */
bool meta_missed_has(const struct dfs_meta *meta, const struct dfs_block_id *id);

#endif
