/*
 * candidacy.h - whether a standby may claim a term that has an in-sync set (stream.h).
 *
 * A member has every committed batch, unless its disk was damaged, replaced or rolled back while it was down. So it
 * never claims with less than the last beat or another server shows to be committed. And until a leader has confirmed
 * its journal, it yields to a member with a longer one, and waits a while for a member that does not report.
 */
#ifndef DFS_CORE_META_FAILOVER_CANDIDACY_H
#define DFS_CORE_META_FAILOVER_CANDIDACY_H

#include "core/meta/server/server.h"

#define META_CANDIDACY_PATIENCE_NS (10 * DFS_SECONDS)

/* Starts zeroed. */
struct meta_candidacy {
    bool is_trusted;
    dfs_time_ns doubts_since;        /* older reports do not count; 0: it has read none since */
    char words[DFS_WORDS_BYTES_MAX]; /* why it last did not claim; "": nothing prevented it */
};

/* A leader has found this server's journal complete. */
void meta_candidacy_trust(struct dfs_meta *meta);

/* etcd has gone back to an older set, which may name this server although it has missed batches. */
void meta_candidacy_distrust(struct dfs_meta *meta);

/* After each read of the term. `is_due`: no leader is left to wait for. `needed`: as in meta_standby_begin.
 * Returns whether it may claim now, and logs why not. */
bool meta_candidacy_holds(struct dfs_meta *meta, bool is_due, uint64_t needed);

#endif
