/*
 * checkpoint.h - the whole state as records, written beside the running service in bounded pieces.
 *
 * It begins with a new segment of the journal: from that segment's first batch on replay goes over the checkpoint. The state (data servers, key, versions in
 * the order of their commits, outcomes) is written one piece at a time, each object as it is then; changes made meanwhile follow in the journal, and records
 * are whole-state assignments, so the replay ends in the right state (namespace.h). It is published only when all that it may contain is synced: a checkpoint
 * never has more than the journal.
 *
 * The newest two are kept, with the segments since the older one began: if the newest has gone bad, a start still has everything. When a checkpoint fails, the
 * journal goes on. It is tried again when as much journal has been written once more.
 */
#ifndef DFS_CORE_META_PERSIST_CHECKPOINT_H
#define DFS_CORE_META_PERSIST_CHECKPOINT_H

#include "core/meta/server/server.h"

void meta_checkpoint_init(struct dfs_meta *meta);
void meta_checkpoint_close(struct dfs_meta *meta);

/* What boot has found: names on the disk, and the one it has loaded (0: none) with the segment that
 * follows it. */
void meta_checkpoint_found(struct dfs_meta *meta, const uint64_t *segments, size_t segments_count,
                           const uint64_t *checkpoints, size_t checkpoints_count, uint64_t loaded,
                           uint64_t loaded_segment, uint64_t loaded_bytes);

/* With a shared journal: replay over the newest checkpoint begins with this batch; 0: there is none. */
uint64_t meta_checkpoint_batch(const struct dfs_meta *meta);
void meta_checkpoint_batch_set(struct dfs_meta *meta, uint64_t batch);

/* The size of the newest checkpoint; 0: there is none. */
uint64_t meta_checkpoint_bytes(const struct dfs_meta *meta);

/* Asks for one, now. */
void meta_checkpoint_ask(struct dfs_meta *meta);
/* true, once for each: a checkpoint has ended, whatever began it. Called after meta_checkpoint_step and meta_checkpoint_on_disk. */
bool meta_checkpoint_take_end(struct dfs_meta *meta, enum dfs_status *ret_status);
bool meta_checkpoint_is_running(const struct dfs_meta *meta);
/* It is complete, and is published as soon as the mirror is synced. */
bool meta_checkpoint_waits_for_mirror(const struct dfs_meta *meta);

/*
 * For a backup: the newest checkpoint and the segment that follows it, as far as it is synced. Called when a checkpoint has just ended with OK, before a
 * later segment begins. Neither is removed until meta_checkpoint_unpin.
 */
struct meta_checkpoint_pin {
    uint64_t checkpoint;
    uint64_t checkpoint_bytes;
    uint64_t segment;
    uint64_t segment_bytes;
};
void meta_checkpoint_pin(struct dfs_meta *meta, struct meta_checkpoint_pin *ret_pin);
void meta_checkpoint_unpin(struct dfs_meta *meta);

/* In every step, before the journal is flushed. */
void meta_checkpoint_step(struct dfs_meta *meta);
void meta_checkpoint_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);

/* How many bytes a new segment of the journal reserves on the disk. */
uint64_t meta_segment_reserve(const struct dfs_meta *meta);

/* About how much space checkpoints would free, because each start leaves a segment with its reservation. */
uint64_t meta_checkpoint_reclaimable_bytes(const struct dfs_meta *meta);

extern const struct dfs_gate meta_checkpoint_gate;

/* Whether a checkpoint is written, and only the disk's answers remain until it has replaced older files. */
bool meta_checkpoint_is_publishing(const struct dfs_meta *meta);

#endif
