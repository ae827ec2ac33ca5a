/*
 * layouts.h - versions that consist of blocks of other versions, beside new ones of their own.
 *
 * Most versions have exactly the blocks that were uploaded for them, and nothing here. A *composed* one has a layout: a list of blocks, some of them uploaded
 * for older versions. Blocks keep their names (file id, index, generation), so data servers, grants and repair know nothing of it.
 *
 * A block stays as long as a layout has it, also when the version that it was uploaded for is gone. That version then is *nameless*: no path leads to it, and it
 * has only the blocks that are still needed.
 *
 * During a replay a record may name blocks that are not there yet, or not any more. So layouts keep the names of their blocks until the replay is over.
 */
#ifndef DFS_CORE_META_STATE_LAYOUTS_H
#define DFS_CORE_META_STATE_LAYOUTS_H

#include "core/meta/state/blockmap.h"

/* Consecutive blocks of one file. */
struct meta_run {
    struct dfs_id file;
    uint32_t first;
    uint32_t count;
};

/* The same in memory. It ends where the next one begins. */
struct meta_part {
    const struct meta_file *file;
    uint32_t first;
    uint32_t at; /* the place of its first block in the layout */
};

struct meta_layout {
    meta_version_no version; /* 0: this slot of the pool is free */
    uint32_t chain;
    uint32_t count;
    uint32_t runs_count;
    struct meta_part *parts; /* runs_count of them; NULL during a replay */
    uint64_t *offsets;       /* where each 64th block begins in the file */
    struct meta_run *runs;   /* during a replay only */
};

/* A block that layouts have. */
struct meta_shared {
    meta_block_no block;
    uint32_t chain;
    uint32_t holders; /* places in layouts */
};

struct meta_layouts {
    struct meta_pool layouts;
    struct meta_pool shared;
    struct meta_index by_version;
    struct meta_index by_block;
    uint64_t list_bytes;
};

void meta_layouts_init(struct meta_layouts *layouts);
void meta_layouts_close(struct meta_layouts *layouts); /* drops all */
uint64_t meta_layouts_bytes(const struct meta_layouts *layouts);

struct meta_layout *meta_layouts_find(const struct meta_layouts *layouts, meta_version_no version); /* or NULL */

/* A layout of blocks that exist; `blocks` is not kept. */
void meta_layouts_add(struct meta_layouts *layouts, const struct meta_blockmap *map, meta_version_no version,
                      const meta_block_no *blocks, uint32_t count);
/* During a replay: the names only. */
void meta_layouts_add_runs(struct meta_layouts *layouts, meta_version_no version, const struct meta_run *runs,
                           uint32_t count);
/* The version has no layout any more. Its blocks are held once less. */
void meta_layouts_drop(struct meta_layouts *layouts, struct meta_layout *layout);

/* For pages of trees, which hold blocks in the same way. */
void meta_layouts_hold(struct meta_layouts *layouts, meta_block_no block);
void meta_layouts_release(struct meta_layouts *layouts, meta_block_no block);

/* In how many places of layouts a block is. */
uint32_t meta_layouts_holders(const struct meta_layouts *layouts, meta_block_no block);

meta_block_no meta_layout_block(const struct meta_layout *layout, uint32_t index);

/* Where block `index` begins in the file; with the count: its size. */
uint64_t meta_layout_offset(const struct meta_layout *layout, const struct meta_blockmap *map, uint32_t index);

struct meta_run meta_layout_run(const struct meta_layout *layout, uint32_t run);

#endif
