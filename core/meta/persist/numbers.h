/*
 * numbers.h - version numbers that a client may learn before the journal is synced.
 *
 * An asynchronous PUT is answered as soon as the journal is written, and a power cut may take it back. Its number must not go to another change afterwards: clients
 * would take that for theirs. So metadata reserves numbers in the journal before it tells any early, and a start goes on behind those that were reserved.
 */
#ifndef DFS_CORE_META_PERSIST_NUMBERS_H
#define DFS_CORE_META_PERSIST_NUMBERS_H

#include "core/meta/server/server.h"

/* An upload of durability "async" has begun: reserves numbers now, so that its commit need not wait for that. */
void meta_numbers_reserve(struct dfs_meta *meta);
/* The reservation of this number is on stable storage. */
bool meta_numbers_may_tell(const struct dfs_meta *meta, uint64_t number);

/* A record says so. */
static inline void meta_numbers_apply(struct dfs_meta *meta, uint64_t reserved)
{
    if (reserved > meta->numbers.reserved)
        meta->numbers.reserved = reserved;
}
/* A start begins: the next number is one that nobody knows. */
void meta_numbers_begin(struct dfs_meta *meta);

/* This journal may be an older copy, and clients may hold version, file and folder numbers that a newer one gave out.
 * Appends records that skip all of those, once in each epoch. */
void meta_numbers_skip(struct dfs_meta *meta);

#endif
