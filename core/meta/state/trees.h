/*
 * trees.h - the content of sliced versions: B-trees of slices by offset. What no slice covers is a hole.
 *
 * Pages are immutable and shared between versions, so a small change to a large file costs a few of them, in memory
 * and in the journal. A page is *pending* until a tree leads to it: it has only the names of its blocks or children,
 * which a replay may not have met yet.
 */
#ifndef DFS_CORE_META_STATE_TREES_H
#define DFS_CORE_META_STATE_TREES_H

#include "core/base/avl.h"
#include "core/base/list.h"
#include "core/meta/journal/record.h"
#include "core/meta/state/layouts.h"

struct meta_slice {
    uint64_t offset; /* in the file */
    uint32_t skip;   /* in the block's plain bytes */
    uint32_t length;
    meta_block_no block;
};

struct meta_sums {
    uint64_t slices;
    uint64_t data_bytes;
    uint64_t async_bytes; /* of these, in blocks that were stored without a sync */
};

/* What holds for the blocks behind some slices. */
struct meta_traits {
    /* The most and the fewest replicas that any of them has. Pages miss later changes (persist/replication.h). */
    uint8_t copies_wanted;
    uint8_t copies_least;
    uint8_t oldest_secret; /* the lowest number of a data secret; 0: none is sealed */
    bool has_partial;      /* a slice that is not a whole block */
};

struct meta_page {
    struct dfs_avl_node by_id;
    struct dfs_list pending;
    uint64_t id;
    uint32_t level; /* 0: a leaf */
    uint32_t count;
    uint32_t holders; /* pages and trees; 0: it is pending */
    struct meta_traits traits;
    uint32_t survey; /* the newest that has visited it, and with which need (persist/replication.h) */
    uint8_t survey_need;
    uint32_t labelled; /* for copies/labels.h */
    uint32_t ranked;   /* for reclaim/ranks.h */
    uint64_t from;     /* the first slice below it begins here, and the last ends at `to` */
    uint64_t to;
    struct meta_sums sums;
    struct meta_slice *slices; /* of a leaf */
    struct meta_page **children;
    void *names; /* while pending: the record's pieces or children */
};

/* The compaction that a version needs. Only the leader knows it. */
struct meta_debt {
    uint64_t slices; /* these two count the changes since it last became due */
    uint64_t dead_bytes;
    bool is_due;         /* until it is done */
    uint64_t end;        /* of the last range that its search has found; 0: not known yet */
    uint64_t session;    /* that was last asked to do it */
    uint64_t awaited_ns; /* until this time, that session is assumed to be at work */
};

struct meta_tree {
    struct dfs_avl_node by_version;
    meta_version_no version;
    uint64_t root_id;       /* 0: the version is one hole */
    struct meta_page *root; /* NULL also until it is resolved */
    struct meta_debt debt;
};

struct meta_trees {
    const struct meta_namespace *ns;
    const struct meta_blockmap *map;
    struct meta_layouts *layouts; /* counts the holders of blocks */
    struct dfs_avl trees;
    struct dfs_avl pages;
    struct dfs_list pending;
    uint64_t items;  /* of all pages */
    uint64_t newest; /* the highest page ID so far */
};

/* Blocks that have lost a holder, possibly several times. The caller frees `at`. */
struct meta_released {
    meta_block_no *at;
    uint32_t count;
};

void meta_trees_init(struct meta_trees *trees, const struct meta_namespace *ns, const struct meta_blockmap *map,
                     struct meta_layouts *layouts);
void meta_trees_close(struct meta_trees *trees);           /* before the layouts */
uint64_t meta_trees_bytes(const struct meta_trees *trees); /* at least what they take in memory or in a checkpoint */

/* These return NULL if there is none. */
struct meta_tree *meta_trees_find(const struct meta_trees *trees, meta_version_no version);
const struct meta_page *meta_trees_page_from(const struct meta_trees *trees, uint64_t id); /* this ID or the next */

/* Adds a pending page, unless it is known. false: the record is malformed. */
[[nodiscard]] bool meta_trees_add_page(struct meta_trees *trees, const struct meta_r_page *record);
void meta_trees_drop_pending(struct meta_trees *trees);

/* Gives the version a tree, or another root, which takes effect with meta_trees_resolve. */
struct meta_tree *meta_trees_assign(struct meta_trees *trees, meta_version_no version, uint64_t root_id);
/* false: a page or block is missing, slices are out of order, or no other tree holds the previous root. */
[[nodiscard]] bool meta_trees_resolve(struct meta_trees *trees, struct meta_tree *tree);
void meta_trees_drop(struct meta_trees *trees, struct meta_tree *tree, struct meta_released *released);

/* The leaf with the first slice that ends after `offset`, and that slice's place in it. NULL: there is none. */
const struct meta_page *meta_page_seek(const struct meta_page *root, uint64_t offset, uint32_t *ret_place);
const struct meta_slice *meta_page_slice(const struct meta_page *root, uint64_t index); /* below sums.slices */

/* The end of the largest page that both trees have at `offset`, or `offset` if they share none there. */
uint64_t meta_pages_shared_to(const struct meta_page *left, const struct meta_page *right, uint64_t offset);

/* The slice as records have it. */
struct dfs_w_piece meta_slice_piece(const struct meta_blockmap *map, const struct meta_slice *slice);
struct meta_sums meta_slice_sums(const struct meta_blockmap *map, const struct meta_slice *slice);
void meta_sums_add(struct meta_sums *sums, struct meta_sums more);
struct meta_traits meta_file_traits(const struct meta_file *file); /* of whole blocks that were uploaded for it */
void meta_traits_add(struct meta_traits *traits, struct meta_traits more);

static inline uint64_t meta_slice_end(const struct meta_slice *slice)
{
    return slice->offset + slice->length;
}

/* The part within from..to, which must overlap it. */
struct meta_slice meta_slice_clip(struct meta_slice slice, uint64_t from, uint64_t to);

#endif
