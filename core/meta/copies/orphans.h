/*
 * orphans.h - blocks on data servers that no committed file has.
 *
 * They belong to an upload that goes on, and are left alone; or to one that has ended, or a file that was deleted while the server was away. deletion.h decides
 * which of them are removed.
 */
#ifndef DFS_CORE_META_COPIES_ORPHANS_H
#define DFS_CORE_META_COPIES_ORPHANS_H

#include "core/meta/nodes/table.h"

/* The server has a block that no file has. `confirmed`: its complete inventory says so; otherwise it has published the block just now. */
void meta_orphan_here(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *id,
                      uint32_t length_bytes, bool confirmed);
/* The same for a block that a file may have got meanwhile. */
void meta_orphan_met(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *id,
                     uint32_t length_bytes, bool confirmed);

/* Appends the record that gives up the orphans of this group (struct meta_lost). meta_lost_recall then finds them. */
void meta_orphans_release(struct dfs_meta *meta, uint64_t mark);

#endif
