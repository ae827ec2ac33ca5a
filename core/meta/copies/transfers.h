/*
 * transfers.h - carries out what repair decides: COPY orders, signed for source and target, and what became of them.
 */
#ifndef DFS_CORE_META_COPIES_TRANSFERS_H
#define DFS_CORE_META_COPIES_TRANSFERS_H

#include "core/meta/copies/repair.h"
#include "core/meta/server/server.h"

/* Copied bytes are summed up over so many intervals for HEALTH. */
#define META_RATE_INTERVALS 10

/* The number of unfinished transfers that are remembered. */
#define META_UNFINISHED_TRANSFERS_MAX 256

struct meta_transfers {
    dfs_time_ns rate_at; /* fair: bytes are counted since then */
    uint64_t rate_bytes;
    uint64_t rate_per_s; /* of the window before */

    struct dfs_block_id unfinished[META_UNFINISHED_TRANSFERS_MAX]; /* a ring buffer */
    uint64_t unfinished_total;
};

/* The settings have changed. Transfers and waits that have begun keep their deadlines. */
void meta_transfers_configure(struct dfs_meta *meta);

/* Whether a recent transfer of this block was cancelled or failed. Its target may store the replica all the same. */
bool meta_transfers_is_unfinished(const struct dfs_meta *meta, const struct dfs_block_id *block);

/* When the present window of the throughput ends (fair). */
static inline dfs_time_ns meta_transfers_measure_at(const struct dfs_meta *meta)
{
    return dfs_time_add(meta->transfers->rate_at, META_RATE_INTERVALS * meta->config.heartbeat_interval_ns);
}

/* For EXPLAIN: why, queue, position and eta of a block (static texts); copies and wanted are the caller's.
 * true: repair has nothing to do for it. */
bool meta_block_explain(const struct dfs_meta *meta, meta_block_no whole, struct dfs_w_explain_block *ret_explain);

#endif
