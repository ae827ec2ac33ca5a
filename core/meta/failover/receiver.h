/*
 * receiver.h - a standby's side of the stream (stream.h): it stores the leader's batches, applies the committed ones,
 * and answers.
 */
#ifndef DFS_CORE_META_FAILOVER_RECEIVER_H
#define DFS_CORE_META_FAILOVER_RECEIVER_H

#include "core/meta/server/conn.h"

struct meta_receiver {
    meta_peer_name peer;      /* the connection of a leader; 0: none */
    struct dfs_m_stream last; /* its newest message */
    bool must_answer;         /* that has no batches, so the answer does not wait for the disk */
    uint64_t matched;
    struct dfs_m_stream_ack told;
};

void meta_receiver_on_stream(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in);

/* At the end of each step. Returns whether a leader waits for this server's disk. */
bool meta_receiver_step(struct dfs_meta *meta);

#endif
