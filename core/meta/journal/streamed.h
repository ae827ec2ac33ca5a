/*
 * streamed.h - the flight of batches to the in-sync set (failover/stream.h).
 *
 * All batches that wait leave together, and the next ones fill meanwhile. They go to the leader's own tail, from which
 * its mirror and the standbys take them.
 */
#ifndef DFS_CORE_META_JOURNAL_STREAMED_H
#define DFS_CORE_META_JOURNAL_STREAMED_H

#include "core/meta/journal/journal.h"

/* Seals the batches of a new flight. */
void meta_streamed_send(struct meta_journal *journal);

/* The whole set has the batches up to `reach` on stable storage. true: that commits the flight. */
bool meta_streamed_land(struct meta_journal *journal, uint64_t reach);

#endif
