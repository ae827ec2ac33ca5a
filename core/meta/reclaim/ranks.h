/*
 * ranks.h - how valuable a version is, and which of its blocks its expiry would free.
 *
 * Versions share blocks, so a block has the highest rank among the versions that contain it. If all versions up to some
 * rank expire, exactly the blocks up to that rank are freed.
 */
#ifndef DFS_CORE_META_RECLAIM_RANKS_H
#define DFS_CORE_META_RECLAIM_RANKS_H

#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

enum meta_rank {
    META_RANK_INTERMEDIATE, /* its path's trash lists an older and a newer one; or it is hidden and about to go */
    META_RANK_OUTER,        /* the oldest or newest of its path */
    META_RANK_BACKUP,       /* the newest backup lists it as current */
    META_RANK_KEPT          /* it is current, open, in a snapshot, or held after a restored backup */
};

static inline bool meta_version_is_listed(const struct meta_version *version)
{
    return version->trash != 0 && meta_version_is_public(version);
}

/* The next version that the trash of its path lists, or NULL. */
struct meta_version *meta_listed_beside(const struct meta_namespace *ns, const struct meta_version *version,
                                        bool is_older);

enum meta_rank meta_rank_of(const struct dfs_meta *meta, const struct meta_version *version); /* it has a path */

struct meta_ranks {
    const struct dfs_meta *meta;
    uint8_t *blocks; /* by number; NULL: no block is shared, so nothing has to be ranked */
    uint32_t blocks_count;
    uint32_t stamp; /* a page of an extent tree has this plus its rank */
    uint64_t work;  /* blocks and pages that were visited */
};

/* `round` differs from that of earlier calls. */
void meta_ranks_init(struct meta_ranks *ranks, const struct dfs_meta *meta, uint32_t round);
void meta_ranks_close(struct meta_ranks *ranks);

/* Raises the version's blocks to its rank. */
void meta_ranks_add(struct meta_ranks *ranks, const struct meta_version *version);

/* Visits the slices of the version whose blocks have at most the rank `ceiling`. */
typedef void (*meta_slice_visit)(void *ctx, meta_block_no block, uint32_t bytes);
void meta_ranks_each(struct meta_ranks *ranks, const struct meta_version *version, enum meta_rank ceiling,
                     meta_slice_visit visit, void *ctx);

#endif
