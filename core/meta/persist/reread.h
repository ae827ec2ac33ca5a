/*
 * reread.h - reads what a start would read, past the cache, and checks it with the start's parser.
 *
 * A pass covers the newest checkpoint, the journal after it, and the beginning of older segments. It applies nothing.
 */
#ifndef DFS_CORE_META_PERSIST_REREAD_H
#define DFS_CORE_META_PERSIST_REREAD_H

#include "core/meta/server/server.h"

/* The part of a file that holds state. A segment of an earlier start may have torn batches between the valid ones. */
struct meta_stored_file {
    uint64_t number;
    uint64_t end;
    uint64_t valid_bytes;
};

/* Begins as zeros. */
struct meta_reread {
    struct meta_stored_file *closed; /* segments that are no longer written */
    size_t closed_count;

    uint64_t checkpoint; /* the newest when this pass began */
    uint64_t pass_bytes; /* read so far */
    bool is_in_pass;
    bool is_in_checkpoint;
    struct meta_stored_file file;
    char name[DFS_FILE_NAME_BYTES_MAX];
    uint64_t offset;
    uint64_t skipped_bytes; /* before `offset`, outside valid batches */
    uint64_t last_batch;
    struct dfs_buf *buf; /* NULL: no read is in progress */
    size_t wanted;
};

enum meta_reread_verdict {
    META_REREAD_MORE,
    META_REREAD_INTACT,    /* the pass is complete */
    META_REREAD_DAMAGED,   /* the file `name` is missing, truncated or corrupt */
    META_REREAD_UNREADABLE /* after these two, the same piece is read again */
};

void meta_reread_close(struct meta_reread *reread);

/* A segment was replayed, or the journal has left it. */
void meta_reread_add_segment(const struct dfs_meta *meta, struct meta_reread *reread, struct meta_stored_file segment);

/* Starts the next read, while no checkpoint runs. false: there are no files. */
bool meta_reread_submit(struct dfs_meta *meta, struct meta_reread *reread);
enum meta_reread_verdict meta_reread_on_disk(const struct dfs_meta *meta, struct meta_reread *reread,
                                             const struct dfs_disk_done *done);

#endif
