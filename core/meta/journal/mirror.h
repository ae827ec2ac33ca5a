/*
 * mirror.h - each server's local copy of the shared journal.
 *
 * Every batch that a server has appended or applied also goes to a file `batches-N` in its directory; N is the file's
 * first batch, and the format is that of a segment with the number 0. A checkpoint and these files are thus the whole
 * state of the server, and remain if the shared journal is lost or replaced by an older copy.
 *
 * A file overrules all older ones from its number on, even while it is empty. That is how a tail is cut.
 *
 * A batch is written at once, and synced within META_MIRROR_SYNC_NS unless something waits for it. If the disk fails or
 * falls too far behind, the mirror is broken: it takes no batches until a new file begins, at the next checkpoint or,
 * if it is vital, after a delay. Batches that have left the backlog by then are a gap, which a checkpoint must cover.
 */
#ifndef DFS_CORE_META_JOURNAL_MIRROR_H
#define DFS_CORE_META_JOURNAL_MIRROR_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "core/env/env.h"

#define META_MIRROR_SYNC_NS DFS_SECONDS

struct meta_mirror {
    const struct dfs_env *env;
    uint64_t token; /* of its disk operations */
    struct dfs_buf_pool pool;
    struct dfs_list queue; /* chunks that are not written yet */
    uint64_t next;         /* the batch that continues the newest file; 0: any batch begins a new one */
    uint64_t added;        /* the newest batch that is in a file or in the queue */
    bool broken;
    bool is_vital;            /* the stream makes it the journal itself, so replies wait for it */
    dfs_time_ns retry_at;     /* if it is both */
    dfs_duration_ns retry_ns; /* the last delay; 0: a sync has succeeded since */
    bool lacks_space;         /* the next file reserves nothing */
    uint64_t gap_end;         /* the batch after the newest gap; 0: there was none */
    uint64_t doubt_end;       /* the same, or after batches that were synced and may be lost nevertheless */

    bool busy;          /* a disk operation is in progress */
    uint64_t file;      /* the open one; 0: none */
    uint64_t offset;    /* its length */
    uint64_t zeroed_to; /* zeros were written from `offset` up to here */
    struct dfs_buf *zeros;
    uint64_t written;    /* the newest batch in a file */
    uint64_t synced;     /* the newest on stable storage */
    dfs_time_ns sync_at; /* DFS_NEVER: all that was written is synced */

    uint64_t *files; /* on the disk, ascending */
    size_t files_count;
};

void meta_mirror_init(struct meta_mirror *mirror, const struct dfs_env *env, uint64_t token);
void meta_mirror_close(struct meta_mirror *mirror);

/* Records a file that a start has found. */
void meta_mirror_found(struct meta_mirror *mirror, uint64_t file);

/* That start has read and synced the batches up to `last`. */
void meta_mirror_begin(struct meta_mirror *mirror, uint64_t last);

/* The file that has the batch, if any has; 0: none can. */
uint64_t meta_mirror_file_of(const struct meta_mirror *mirror, uint64_t number);

/* The batch `number` and all later ones no longer count, and will be replaced. */
void meta_mirror_cut(struct meta_mirror *mirror, uint64_t number);

/* The newest batch that a start would reach from the checkpoint that `first` follows; 0: there is a gap. */
static inline uint64_t meta_mirror_durable(const struct meta_mirror *mirror, uint64_t first)
{
    return mirror->gap_end > first ? 0 : mirror->synced;
}

/* Copies a batch after `added`: `count` bytes with header and padding, without the tag. */
void meta_mirror_add(struct meta_mirror *mirror, uint64_t number, const uint8_t *bytes, size_t count);

/* The next batch starts a new file, and the mirror is no longer broken. */
void meta_mirror_rotate(struct meta_mirror *mirror);

/* Removes the files that have only batches before `first`; UINT64_MAX: all. */
void meta_mirror_trim(struct meta_mirror *mirror, uint64_t first);

/* Whether all batches that were added are on stable storage, or were dropped. */
static inline bool meta_mirror_is_flushed(const struct meta_mirror *mirror)
{
    return !mirror->busy && dfs_list_empty(&mirror->queue) && mirror->sync_at == DFS_NEVER;
}

/* Writes and syncs a few zeros after the last batch, so that an idle disk can be timed. false: it cannot now. */
bool meta_mirror_test(struct meta_mirror *mirror);

/* Called at the end of each step. `hurry`: something waits for the sync. Returns the next deadline. */
dfs_time_ns meta_mirror_step(struct meta_mirror *mirror, dfs_time_ns now, bool hurry);
void meta_mirror_on_disk(struct meta_mirror *mirror, const struct dfs_disk_done *done, dfs_time_ns now);

#endif
