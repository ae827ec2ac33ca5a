/*
 * check.h - checks whether a file of metadata's directory is whole. Its bytes may arrive in pieces of any size;
 * every checksum must be right.
 */
#ifndef DFS_CORE_META_JOURNAL_CHECK_H
#define DFS_CORE_META_JOURNAL_CHECK_H

#include <stddef.h>
#include <stdint.h>

struct dfs_journal_check {
    uint64_t magic;
    uint64_t number; /* of the file */
    uint64_t next;   /* number of the next batch; 0: any */
    uint64_t first;  /* of a checkpoint of a shared journal: the batch with which its replay begins; else 0 */
    uint64_t needed; /* of a checkpoint: the batch up to which it must be replayed; 0: not known */
    bool bad;
    bool ended; /* the last record of a checkpoint was found */
    uint8_t *held;
    size_t held_count;
    /* Optional, set after _begin: gets the records of each intact batch. */
    void (*on_records)(void *ctx, const uint8_t *records, size_t count);
    void *ctx;
};

/* false: a file with this name belongs to no journal or checkpoint. After true, call _end at the end. */
bool dfs_journal_check_begin(struct dfs_journal_check *check, const char *name);
void dfs_journal_check_take(struct dfs_journal_check *check, const uint8_t *bytes, size_t count);

/* true: the file is whole. A journal may end after any batch, a checkpoint only with its last record. */
bool dfs_journal_check_end(struct dfs_journal_check *check);

#endif
