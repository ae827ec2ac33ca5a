/*
 * shared.h - the flight of batches to a journal that several metadata servers share (core/env/log.h).
 *
 * One batch is on its way at a time, and the next ones fill meanwhile. An append whose outcome is not known is repeated with the same bytes under the same number
 * for as long as it takes: only the holder of the term writes there, so a batch that lies there already is this one, or the journal belongs to somebody else.
 *
 * Each value ends with a tag of its bytes, under a key from the root secret. So whoever can write to the engine, but is no metadata server, cannot change names
 * or files: a batch without a right tag is not applied. The mark of the epoch that was in force before the batch (epochs.h) goes into the tag. So a server with a
 * checkpoint of another journal notices, though the numbers fit.
 */
#ifndef DFS_CORE_META_JOURNAL_SHARED_H
#define DFS_CORE_META_JOURNAL_SHARED_H

#include "core/base/mac.h"
#include "core/meta/journal/journal.h"

/* The key of the tags. */
void meta_shared_key(const struct dfs_key *root, struct dfs_key *ret_key);

/* Part of struct meta_journal; unused with a local one. */
void meta_shared_init(struct meta_journal *journal, struct meta_lead *lead, const struct dfs_key *key);
void meta_shared_close(struct meta_journal *journal);

/* This server leads: its next batch is `next`. mark: of the epoch before. The first batch begins the epoch with the mark that meta_shared_mark names then. */
void meta_shared_open(struct meta_journal *journal, uint64_t epoch, uint64_t next, uint64_t mark);
void meta_shared_mark(struct meta_journal *journal, uint64_t mark);

/* The mark in the tag of batch `number`, which is not applied or written yet. It is the present `mark`, except for the first batch of this server. */
uint64_t meta_shared_mark_for(const struct meta_journal *journal, uint64_t number, uint64_t mark);

/* A standby has applied all batches before `next`. `bytes` of journal were new. */
void meta_shared_applied(struct meta_journal *journal, uint64_t epoch, uint64_t next, size_t bytes);

/* Sends the first batch of the flight. */
void meta_shared_send(struct meta_journal *journal);

/* Repeats what has no known outcome, when it is time. Returns when it wants to be asked again. */
dfs_time_ns meta_shared_step(struct meta_journal *journal);

/* EV_LOG with a token of the journal. true: `synced` has grown, or the journal has failed (failed_words), or this server is deposed. */
bool meta_shared_on_log(struct meta_journal *journal, const struct dfs_log_done *done);

/* A batch of the log at the beginning of `bytes`. false: it is damaged. *ret_bytes: how many it takes with its tag. */
bool meta_shared_parse(const uint8_t *bytes, size_t count, struct meta_batch *ret_batch, size_t *ret_bytes);

/* Has a metadata server written these bytes of a batch with its tag, after an epoch with this mark? */
bool meta_shared_check(struct meta_journal *journal, const uint8_t *bytes, size_t count, uint64_t mark);

/* The same after any epoch, for a reader that does not replay the journal. */
bool meta_shared_is_authentic(struct dfs_mac *mac, const uint8_t *bytes, size_t count);

#endif
