/*
 * reader.h - reads consecutive batches of a server's own copy of the shared journal, from the backlog or the mirror.
 */
#ifndef DFS_CORE_META_JOURNAL_READER_H
#define DFS_CORE_META_JOURNAL_READER_H

#include "core/meta/journal/journal.h"

/* Starts zeroed, except for `token`. */
struct meta_reader {
    uint64_t token; /* of its disk operations */
    bool is_waiting;

    /* After META_READ_DONE: `count` bytes at `start` of `buf` are the batches from `first` to `last`. */
    struct dfs_buf *buf;
    size_t start;
    size_t count;
    uint64_t first;
    uint64_t last;

    /* Where the last read ended, so that the next one need not search. */
    uint64_t file;
    uint64_t offset;
    uint64_t passed; /* the batch before `offset` */
};

enum meta_read {
    META_READ_WAITS, /* for meta_reader_on_disk */
    META_READ_DONE,
    META_READ_MISSING /* the first batch is not on this server, or cannot be read */
};

/* Reads at least the batch `first`, and none after `last`. The reader must not be waiting. */
enum meta_read meta_reader_read(struct meta_reader *reader, struct meta_journal *journal, uint64_t first,
                                uint64_t last);
enum meta_read meta_reader_on_disk(struct meta_reader *reader, const struct meta_journal *journal,
                                   const struct dfs_disk_done *done);

/* Drops the buffer. Unless the machine ends, the reader must not be waiting. */
void meta_reader_release(struct meta_reader *reader);

#endif
