/*
 * tail.h - the end of a server's own copy of the shared journal: its backlog, which feeds its mirror.
 *
 * With the stream, this copy may go beyond journal->committed. Those batches are the tail. A standby does not apply
 * them, and replaces them if the leader has others.
 */
#ifndef DFS_CORE_META_JOURNAL_TAIL_H
#define DFS_CORE_META_JOURNAL_TAIL_H

#include "core/meta/journal/journal.h"

static inline uint64_t meta_tail_last(const struct meta_journal *journal)
{
    return meta_backlog_last(&journal->backlog);
}

/* The epoch and the number of the newest batch. Of two servers, the one with the higher position has all that the
 * other one has had committed. */
uint64_t meta_tail_position(const struct meta_journal *journal);

/* Whether this server has another batch in the tail with the number of this valid one. */
bool meta_tail_differs(const struct meta_journal *journal, const struct meta_batch *batch, const uint8_t *bytes);

/* Takes a valid batch after journal->committed, at most the next one. If it differs, the tail is cut there. */
void meta_tail_put(struct meta_journal *journal, const struct meta_batch *batch, const uint8_t *bytes);

/* As meta_mirror_step. It also gives the mirror the batches that it has yet to write, or to write again. */
dfs_time_ns meta_tail_step(struct meta_journal *journal, dfs_time_ns now, bool hurry);

#endif
