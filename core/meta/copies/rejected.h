/*
 * rejected.h - sealed replicas that a reader could not decrypt, and replicas of a disputed block that an operator has
 * decided against (`stays_closed` in state/blockmap.h).
 *
 * Neither metadata nor the data server can check a reader's report, so it never makes a block less readable. While
 * the block has a replica that nobody has rejected, the rejected ones are treated as unreadable: they are read last,
 * replaced, and removed only after that. Otherwise they count as before, and a copy of one of them is rejected too.
 *
 * The data server stores the report and repeats it after each inventory, so it survives restarts and failovers.
 */
#ifndef DFS_CORE_META_COPIES_REJECTED_H
#define DFS_CORE_META_COPIES_REJECTED_H

#include "core/base/list.h"
#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

/* Replacement waits this long. The reader may be about to reject the other replicas too, and copying one of those would
 * make the block look healthy. */
#define META_REJECTED_WAIT_NS (5 * DFS_SECONDS)

struct meta_rejected {
    struct dfs_list reviews; /* in order of time; at most one for each rejected replica */
};

void meta_rejected_init(struct meta_rejected *rejected);
void meta_rejected_close(struct meta_rejected *rejected);

/* These change flags of the block's replicas. The caller has repair evaluate the block afterwards. */

/* A reader has rejected the replica, or it was copied from a rejected one. */
void meta_rejected_report(struct dfs_meta *meta, meta_copy_no copy);
/* Ends a dispute: rejects the replicas that differ from this server's. Returns `kept` of a FINDING. */
enum dfs_status meta_rejected_keep(struct dfs_meta *meta, meta_block_no block, uint16_t node);
/* Its data server has stored the report. */
void meta_rejected_confirm(struct dfs_meta *meta, meta_copy_no copy);
/* A replica of the block has appeared, gone or turned out bad. */
void meta_rejected_update(struct dfs_meta *meta, meta_block_no block);

/* The data server has joined again: sends it the reports that it has not confirmed. */
void meta_rejected_resend(struct dfs_meta *meta, const struct meta_node *node);

void meta_rejected_step(struct dfs_meta *meta);
dfs_time_ns meta_rejected_deadline(const struct dfs_meta *meta); /* fair */

#endif
