/*
 * replay.h - batches of the journal become state again: what a start (boot.c) and a standby (standby.c) share.
 */
#ifndef DFS_CORE_META_PERSIST_REPLAY_H
#define DFS_CORE_META_PERSIST_REPLAY_H

#include "core/base/arena.h"
#include "core/meta/server/server.h"

/*
 * Applies all records of a batch. `where` says for people where the batch lies. false: the service has failed, and the log says why: the journal belongs to
 * another cluster, a newer build wrote it, or it is damaged.
 */
bool meta_replay_records(struct dfs_meta *meta, struct dfs_arena *arena, const uint8_t *bytes, size_t count,
                         const char *where);

/* The same for a batch of the backlog. */
struct meta_batch;
bool meta_replay_backlog(struct dfs_meta *meta, struct dfs_arena *arena, uint64_t number, struct meta_batch *ret_batch);

#define META_WORDS_ANOTHER_CLUSTER "this metadata directory belongs to another cluster; check \"data_dir\""

/* A newer build has written what this one cannot read. */
void meta_replay_newer(struct dfs_meta *meta);

/* Everything was read up to a moment at which the state was whole. false: it is not, and the service has failed. */
bool meta_replay_end(struct dfs_meta *meta);

/* Appends the first records of this epoch: the format, the cluster, where the epoch before it ended, the new mark, and
 * the migration of an earlier journal. */
void meta_epoch_begin(struct dfs_meta *meta);

#endif
