/*
 * donor.h - the leader sends its newest checkpoint to a standby that is too far behind for the stream (FETCH).
 *
 * Commits may be waiting for that very standby. So unlike a backup, this writes no checkpoint, and its replies wait for
 * nothing: a checkpoint has only committed changes, whichever server is the leader.
 */
#ifndef DFS_CORE_META_FAILOVER_DONOR_H
#define DFS_CORE_META_FAILOVER_DONOR_H

#include "core/meta/server/conn.h"

/* Starts zeroed. */
struct meta_donor {
    struct meta_donor_read {
        meta_peer_name peer;
        uint32_t request;
        uint64_t offset;
        struct dfs_buf *page; /* NULL: the slot is free */
    } reads[DFS_METADATA_MAX];
};

void meta_donor_close(struct meta_donor *donor);
void meta_donor_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);

#endif
