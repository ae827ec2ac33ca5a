/*
 * save.h - before a change, the states that snapshots contain are saved as rows.
 *
 * Admission does this for every path that a request changes, so no handler knows of snapshots. Each row is a group of
 * its own. A row whose change is then refused or lost is harmless, because the live state continues where it ends.
 */
#ifndef DFS_CORE_META_TREE_SAVE_H
#define DFS_CORE_META_TREE_SAVE_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/wire/message.h"

/* Saves what is at the path, a file under all its names, and the directories above each. Every record takes one from
 * *budget. false: that ran out, and the change must wait for another call. */
[[nodiscard]] bool meta_save(struct dfs_meta *meta, struct dfs_text path, uint32_t *budget);

/* Saves the directories above a name, whose times are about to change. */
void meta_save_above(struct dfs_meta *meta, const struct meta_path *name);

/* Saves a directory that is about to become explicit, unless it is so already. */
void meta_save_implied(struct dfs_meta *meta, const struct meta_folder *folder);

#endif
