/*
 * copymap.h - a copy appears, goes, or is bad: the block map changes, and repair evaluates the block.
 *
 * No other file of copies or members adds copies to the map or removes them. (A commit adds those of its receipts, and then calls meta_block_changed.)
 */
#ifndef DFS_CORE_META_COPIES_COPYMAP_H
#define DFS_CORE_META_COPIES_COPYMAP_H

#include "core/base/list.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"
#include "core/meta/state/blockmap.h"

/* A place in the list of a data server's copies that outlives a step. While it is open, it moves on when its copy leaves the map. Closed when zeroed. */
struct meta_copy_cursor {
    struct dfs_list link;
    meta_copy_no at; /* the next copy; 0: the end */
};
struct meta_copymap {
    struct dfs_list cursors; /* meta_copy_cursor.link: those that are open */
};

void meta_copymap_init(struct dfs_meta *meta);
void meta_copymap_close(struct dfs_meta *meta);

/* At the first copy of a data server. */
void meta_copy_cursor_open(struct dfs_meta *meta, struct meta_copy_cursor *cursor, uint16_t node);
void meta_copy_cursor_close(struct meta_copy_cursor *cursor); /* also one that is closed */

/* The block of the map with this id, or 0: no committed file has it (or in another generation). */
meta_block_no meta_block_find(const struct dfs_meta *meta, const struct dfs_block_id *id);
/* The same for what a data server has. The first shard of a block adds its stripe. */
meta_block_no meta_block_reported(struct dfs_meta *meta, const struct dfs_block_id *id);
void meta_block_id(const struct dfs_meta *meta, meta_block_no number, struct dfs_block_id *ret_id);
struct dfs_block_id meta_block_of_wire(const struct dfs_w_block *block);
struct dfs_w_block meta_block_to_wire(const struct dfs_block_id *block);

/* A copy leaves the map. */
void meta_copy_gone(struct dfs_meta *meta, meta_copy_no copy, enum meta_repair_cause cause);
/* A copy of a committed block with the right length: enters the map or is confirmed; a copy under way to it
 * has arrived. */
void meta_copy_here(struct dfs_meta *meta, struct meta_node *node, meta_block_no block, uint8_t flags);
/* A copy (entered if need be) is bad: traced, replaced, then removed. */
void meta_copy_is_bad(struct dfs_meta *meta, struct meta_node *node, meta_block_no block, enum dfs_status status);

/* The block is new in the map with the copies of its receipts, or flags of its copies have changed. */
void meta_block_changed(struct dfs_meta *meta, meta_block_no block);
/* As meta_block_changed, while a copy is still on its way to its server: repair waits for it as for a server that is away. */
void meta_block_awaited(struct dfs_meta *meta, meta_block_no block);
/* The block leaves the map right after, with its shards: it leaves the queues, and copies under way of it end. */
void meta_block_forget(struct dfs_meta *meta, meta_block_no block);
/* The same for the shards alone, which have no copies. */
void meta_stripe_forget(struct dfs_meta *meta, const struct meta_stripe *stripe);

/* A replica of this block that is reported from now on does not make its server count as slow. */
void meta_block_stop_timing(struct dfs_meta *meta, meta_block_no number);

#endif
