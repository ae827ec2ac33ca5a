/*
 * tree_builder.h - builds the records of a new tree from left to right, out of new slices and ranges of other trees.
 *
 * Pages that a range covers are reused. Every page but the last of its level is at least half full. The builder changes
 * no state, so a commit can still be refused afterwards.
 */
#ifndef DFS_CORE_META_STATE_TREE_BUILDER_H
#define DFS_CORE_META_STATE_TREE_BUILDER_H

#include "core/meta/state/trees.h"

struct meta_tree_builder {
    const struct meta_blockmap *map;
    uint32_t page_items;
    uint64_t last_id;
    struct meta_sums sums; /* of the tree so far */
    uint64_t pieces_written;
    struct meta_r_page *pages; /* the new ones */
    uint32_t pages_count;

    /* Items that are in no page yet, by level. */
    uint32_t counts[META_PAGE_LEVELS + 1];
    struct dfs_w_piece pieces[2 * META_PAGE_ITEMS_MAX];
    struct dfs_w_child children[META_PAGE_LEVELS + 1][2 * META_PAGE_ITEMS_MAX];
};

/* New pages get the IDs after `last_id`, and at most `page_items` items: 8 to META_PAGE_ITEMS_MAX. */
struct meta_tree_builder *meta_builder_new(const struct meta_blockmap *map, uint32_t page_items, uint64_t last_id);
void meta_builder_free(struct meta_tree_builder *builder); /* NULL is fine */

void meta_builder_add_piece(struct meta_tree_builder *builder, struct dfs_w_piece piece, bool is_async);
void meta_builder_add_slice(struct meta_tree_builder *builder, struct meta_slice slice);
/* Adds what the tree (NULL: an empty one) has in from..to. `is_last`: nothing will follow. */
void meta_builder_add_range(struct meta_tree_builder *builder, const struct meta_page *root, uint64_t from, uint64_t to,
                            bool is_last);

/* Completes the pages and returns the ID of the root; 0: there are no slices. */
uint64_t meta_builder_finish(struct meta_tree_builder *builder);

#endif
