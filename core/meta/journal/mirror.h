/*
 * mirror.h - each server's local copy of the shared journal.
 *
 * Every batch that a server has appended or applied also goes to a file `batches-N` in its directory; N is the file's
 * first batch, and the format is that of a segment with the number 0. A checkpoint and these files are thus the whole
 * state of the server, and remain if the shared journal is lost or replaced by an older copy.
 *
 * No reply waits for the mirror. A batch is written at once, and synced within META_MIRROR_SYNC_NS. If the disk fails
 * or falls too far behind, the mirror is broken: it drops batches until a checkpoint begins a new file.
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
    bool broken;

    bool busy;           /* a disk operation is in progress */
    uint64_t file;       /* the open one; 0: none */
    uint64_t offset;     /* its length */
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

/* Copies a batch that the shared journal has: `count` bytes with header and padding, without the tag. */
void meta_mirror_add(struct meta_mirror *mirror, uint64_t number, const uint8_t *bytes, size_t count);

/* A checkpoint begins: the next batch starts a new file, and the mirror is no longer broken. */
void meta_mirror_rotate(struct meta_mirror *mirror);

/* Removes the files that have only batches before `first`; UINT64_MAX: all. */
void meta_mirror_trim(struct meta_mirror *mirror, uint64_t first);

/* Whether all batches that were added are on stable storage, or were dropped. */
static inline bool meta_mirror_is_flushed(const struct meta_mirror *mirror)
{
    return !mirror->busy && dfs_list_empty(&mirror->queue) && mirror->sync_at == DFS_NEVER;
}

/* Called at the end of each step. `hurry`: something waits for the sync. Returns the next deadline. */
dfs_time_ns meta_mirror_step(struct meta_mirror *mirror, dfs_time_ns now, bool hurry);
void meta_mirror_on_disk(struct meta_mirror *mirror, const struct dfs_disk_done *done, dfs_time_ns now);

#endif
