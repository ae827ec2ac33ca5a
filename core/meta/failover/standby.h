/*
 * standby.h - a metadata server that follows the journal which several servers share, and takes over when the leading one has gone.
 *
 * It reads the journal and applies each batch as the leading server did, so that nothing is left to read when it takes over. It serves nobody meanwhile.
 *
 *   BOOTING     its newest checkpoint and its mirror, then the journal up to its end
 *   FOLLOWING   what comes after that, so often that it is never far behind
 *   SERVING     it leads
 *
 * It leads only when the log has shown its own term, and it has applied all batches that were there at that moment: the log takes no older server's batch after
 * it. With an in-sync set, the batches come from the leader instead (stream.h), and it reads only the term.
 */
#ifndef DFS_CORE_META_FAILOVER_STANDBY_H
#define DFS_CORE_META_FAILOVER_STANDBY_H

#include "core/meta/server/server.h"

/* The first batch of a journal that does not begin empty. A server without a checkpoint looks for META_SHARED_FIRST,
 * and finds that it needs one. */
#define META_SHARED_FIRST_MOVED 4

void meta_standby_init(struct dfs_meta *meta);
void meta_standby_close(struct dfs_meta *meta);

/* The directory is read: continues with the batch `next`. `needed`: the batch up to which its checkpoint must be
 * replayed. `bytes`: of the batches that were replayed from the mirror. */
void meta_standby_begin(struct dfs_meta *meta, uint64_t next, uint64_t needed, uint64_t bytes);

/* For receiver.h. Whether the term that was read last fits this server's journal, and no checkpoint will replace that. */
bool meta_standby_can_follow(const struct dfs_meta *meta);
/* The batches up to `last`, which this server has, are committed. false: the service has failed. */
bool meta_standby_apply(struct dfs_meta *meta, uint64_t last);
void meta_standby_read_now(struct dfs_meta *meta);
void meta_standby_on_leader_lost(struct dfs_meta *meta);

/* It could not read the journal the last time. */
bool meta_standby_is_cut_off(const struct dfs_meta *meta);
/* Why it cannot follow the journal, as a clause; "": it can. */
const char *meta_standby_trouble(const struct dfs_meta *meta);

void meta_standby_on_log(struct dfs_meta *meta, const struct dfs_log_done *done);
/* Reads when it is time. Returns when it wants to be asked again. */
dfs_time_ns meta_standby_step(struct dfs_meta *meta);

/* After --move-journal local, no server can become leader through the log. */
bool meta_standby_is_log_closed(const struct dfs_meta *meta);
#define META_WORDS_JOURNAL_MOVED \
    "the journal was moved out of etcd with --move-journal local, so this server cannot become leader; stop it"

#endif
