/*
 * extents.h - which bytes of a file stand where in its stage. Ranges that do not overlap, in order; neighbours are joined.
 */
#ifndef DFS_CORE_FILES_DIRTY_EXTENTS_H
#define DFS_CORE_FILES_DIRTY_EXTENTS_H

#include "core/base/avl.h"

#include <stdint.h>

/* This plus the offset is the position of zeros, which take no room in the stage. */
#define FILES_ZEROS (UINT64_C(1) << 63)

/* Bytes from..to of the file stand in the stage from `position` on. */
struct files_extent {
    struct dfs_avl_node at;
    uint64_t from;
    uint64_t to;
    uint64_t position;
};

struct files_extents {
    struct dfs_avl all;
    uint64_t bytes; /* of all of them, without zeros */
};

static inline bool dfs_files_extent_is_zeros(const struct files_extent *extent)
{
    return extent->position >= FILES_ZEROS;
}

void dfs_files_extents_init(struct files_extents *extents);
void dfs_files_extents_close(struct files_extents *extents);

/* These bytes stand at `position` now, whatever was known of them. */
void dfs_files_extents_put(struct files_extents *extents, uint64_t from, uint64_t to, uint64_t position);

/* Forgets these bytes. */
void dfs_files_extents_cut(struct files_extents *extents, uint64_t from, uint64_t to);

/* The first range that ends behind `offset`; NULL: there is none. */
const struct files_extent *dfs_files_extents_find(const struct files_extents *extents, uint64_t offset);
const struct files_extent *dfs_files_extents_next(const struct files_extent *extent);

/* The first bytes of from..to that are not there. false: all are. */
bool dfs_files_extents_gap(const struct files_extents *extents, uint64_t from, uint64_t to, uint64_t *ret_from,
                           uint64_t *ret_to);

/* Adds what `from` knows of the bytes first..last to `to`, where they begin at `at`. */
void dfs_files_extents_copy(struct files_extents *to, const struct files_extents *from, uint64_t first, uint64_t last,
                            uint64_t at);
/* Closes `to`, which gets all that `from` has. */
void dfs_files_extents_move(struct files_extents *to, struct files_extents *from);

#endif
