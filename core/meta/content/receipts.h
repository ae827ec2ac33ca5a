/*
 * receipts.h - which replicas of an upload count at its commit.
 *
 * The client's word counts for nothing. A replica needs a receipt with its server's MAC, from an incarnation that is
 * present or whose block a later complete inventory has listed.
 */
#ifndef DFS_CORE_META_CONTENT_RECEIPTS_H
#define DFS_CORE_META_CONTENT_RECEIPTS_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/uploads.h"

/* Verifies and records one page. BAD_REQUEST, RECEIPT_INVALID or UNAVAILABLE. */
enum dfs_status meta_receipts_take(struct dfs_meta *meta, struct meta_upload *upload,
                                   const struct dfs_m_put_commit *body);

struct meta_receipts_verdict {
    uint32_t lost;     /* blocks that must be placed again */
    uint8_t durable;   /* the fewest durable replicas of any block */
    bool must_wait;    /* servers have yet to report the replicas that decide about other blocks */
    bool needs_repair; /* a block has less than its `ack`, and cannot be sent again */
};

/*
 * Judges the first `blocks` blocks, and lists the lost ones in ret_lost, which has room for bounds.lost. Such a block
 * stays lost although its server may return: the client may have given up, and a delayed copy of the commit may arrive.
 *
 * once: the client cannot send a block again. One remaining replica then suffices, if enough had been stored.
 */
struct meta_receipts_verdict meta_receipts_judge(const struct dfs_meta *meta, const struct meta_upload *upload,
                                                 bool once, uint32_t blocks, struct dfs_w_number *ret_lost);

/* Adds the replicas of a committed upload to the block map, also those that only their servers have reported. */
void meta_receipts_enter(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_version *version);

#endif
