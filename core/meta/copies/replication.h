/*
 * replication.h - changes how many replicas the blocks of existing versions are to have. Repair and trimming follow.
 *
 * Blocks are raised at once. They are lowered at once if no other version can share them. Otherwise a survey
 * (persist/replication.h) lowers them in the background, as far as all versions that share them allow. Surveys are not
 * journaled: a new leader begins one, and they are repeated while a version that may expire holds blocks back.
 */
#ifndef DFS_CORE_META_COPIES_REPLICATION_H
#define DFS_CORE_META_COPIES_REPLICATION_H

#include "core/meta/persist/replication.h"

/* Gives a regular version this choice. The journal must have META_FORMAT_REPLICATION. Costs O(its blocks), and ends
 * the present group of records. false: nothing had to change. */
bool meta_replication_choose(struct dfs_meta *meta, struct meta_version *version, uint8_t choice);

/* A survey has yet to act on an operator's last choice. */
static inline bool meta_replication_is_pending(const struct dfs_meta *meta)
{
    return meta->replication->is_asked || meta->replication->was_asked;
}

/* No trim may begin: a crash could still undo a record that has made replicas surplus. */
static inline bool meta_replication_holds_trims(const struct dfs_meta *meta)
{
    return meta->replication->lowered_batch != 0;
}

#endif
