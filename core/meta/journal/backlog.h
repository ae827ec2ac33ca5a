/*
 * backlog.h - the newest batches of a shared journal, in memory.
 *
 * They are consecutive, sealed and padded, as in a file of the mirror. Pointers into the backlog are valid until it is
 * changed.
 */
#ifndef DFS_CORE_META_JOURNAL_BACKLOG_H
#define DFS_CORE_META_JOURNAL_BACKLOG_H

#include "core/meta/journal/batch.h"

/* All zeros is an empty one, which needs meta_backlog_reset. */
struct meta_backlog {
    uint64_t first; /* the oldest batch; if there is none, the next */
    uint8_t *bytes;
    size_t count;
    size_t room;
    size_t *starts; /* of each batch in `bytes` */
    size_t batches;
    size_t starts_room;
};

void meta_backlog_close(struct meta_backlog *backlog);

/* Drops all batches. The next one is `next`. */
void meta_backlog_reset(struct meta_backlog *backlog, uint64_t next);

static inline uint64_t meta_backlog_last(const struct meta_backlog *backlog)
{
    return backlog->first + backlog->batches - 1;
}

static inline bool meta_backlog_has(const struct meta_backlog *backlog, uint64_t number)
{
    return number >= backlog->first && number - backlog->first < backlog->batches;
}

/* Copies the next batch. */
void meta_backlog_add(struct meta_backlog *backlog, const uint8_t *bytes, size_t count);

/* Drops the batch `number`, which it has, and all later ones. */
void meta_backlog_cut(struct meta_backlog *backlog, uint64_t number);

/* From twice `bytes_max` on, drops the oldest batches down to that size, but none after `droppable`. */
void meta_backlog_trim(struct meta_backlog *backlog, uint64_t droppable, size_t bytes_max);

/* The bytes of a batch that it has, which the later ones follow. */
const uint8_t *meta_backlog_at(const struct meta_backlog *backlog, uint64_t number, struct meta_batch *ret_batch);

/* The length of the batches from `first` to *last. Lowers *last so that they fit `bytes_max`, but not below `first`. */
size_t meta_backlog_span(const struct meta_backlog *backlog, uint64_t first, uint64_t *last, size_t bytes_max);

#endif
