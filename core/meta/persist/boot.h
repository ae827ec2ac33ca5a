/*
 * boot.h - from EV_START to SERVING: reads the state from the disk, and begins a new epoch of the journal.
 *
 *   LISTING     names; unfinished checkpoints (*.tmp) are removed
 *   HEADS       the first sector of every segment: which start wrote it
 *   CHECKPOINT  the newest that is valid to its end, else the one before
 *   SEGMENTS    batches in the order of numbers, as meta_scan says
 *   OPENING     the new segment: carried batches, then START of this epoch; synced
 *
 * Reads one buffer at a time. Damaged files end in meta_fail: metadata that would come up with less than it had acknowledged must not come up.
 */
#ifndef DFS_CORE_META_PERSIST_BOOT_H
#define DFS_CORE_META_PERSIST_BOOT_H

#include "core/meta/server/server.h"

/* The first batch of a shared journal that has records. The one before it is empty (core/env/log.h). */
#define META_SHARED_FIRST 2

void meta_boot_start(struct dfs_meta *meta);
void meta_boot_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);
/* The journal has synced something. When that was the last of OPENING, metadata is SERVING from now on. */
void meta_boot_on_synced(struct dfs_meta *meta);
/* The server is serving, so the next start is not the first one after a restore. */
void meta_boot_served(struct dfs_meta *meta);
void meta_boot_close(struct dfs_meta *meta); /* does nothing when there is none */

#endif
