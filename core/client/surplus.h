/*
 * surplus.h - bytes that a GET has read beyond one slice, because later slices lie in the same part of the block.
 *
 * When writers interleave small records, neighbouring slices of a file come from different blocks, and each block has
 * many of them in a row. Without this, every record would cost a request, and a whole chunk if the block is sealed.
 */
#ifndef DFS_CORE_CLIENT_SURPLUS_H
#define DFS_CORE_CLIENT_SURPLUS_H

#include "core/client/page.h"

struct client_surplus {
    struct dfs_list link; /* surpluses->all, oldest first */
    struct dfs_id file;   /* with `index`: the block */
    uint32_t index;
    uint32_t from; /* offsets in the block, after decryption */
    uint32_t to;
    uint32_t waiters; /* slices */
    bool is_complete; /* the bytes are here, and verified */
    uint8_t bytes[];
};

/* Those of one GET. */
struct client_surpluses {
    struct dfs_list all;
    uint32_t *room; /* how many more the whole client may have */
};

/* How far into its block a read should go that ends with slice `index` at offset `to`: over the later slices in
 * `pages` that follow closely, and begin before file offset `end`. At most a chunk beyond `to`. */
uint32_t dfs_client_surplus_reach(struct dfs_list *pages, uint32_t index, uint32_t to, uint64_t end);

/* Makes room for from..to of the block, which the caller fills. It may drop complete ones. NULL: there is no room. */
struct client_surplus *dfs_client_surplus_new(struct client_surpluses *surpluses, const struct dfs_w_block *block,
                                              uint32_t from, uint32_t to);

/* The one that has or will have the byte at `offset` of the block, or NULL. */
struct client_surplus *dfs_client_surplus_find(const struct client_surpluses *surpluses,
                                               const struct dfs_w_block *block, uint32_t offset);

/* Keeps what it needs of `bytes`, which are from..to of the block. */
void dfs_client_surplus_fill(struct client_surplus *surplus, const uint8_t *bytes, uint32_t from, uint32_t to);

/* No slice may wait for what these free. */
void dfs_client_surplus_free(struct client_surpluses *surpluses, struct client_surplus *surplus);
void dfs_client_surpluses_clear(struct client_surpluses *surpluses);

#endif
