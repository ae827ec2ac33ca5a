/*
 * mirror_copy.h - turns a server's local copy of the shared journal (core/meta/journal/mirror.h) into a segment of a
 * local journal, as a backup has it.
 */
#ifndef DFS_APPS_COMMON_MIRROR_COPY_H
#define DFS_APPS_COMMON_MIRROR_COPY_H

#include "core/meta/journal/batch.h"

#include <stddef.h>
#include <stdint.h>

struct dfs_mirror_copy {
    int directory;         /* has the files */
    const uint64_t *files; /* their numbers, ascending */
    size_t files_count;
    const char *newer; /* a file of the same format that may continue them; NULL: none */
    int to;            /* the segment, open for writing */
    uint64_t next;   /* the first batch that is wanted, 1 without a checkpoint; afterwards the first that is missing */
    uint64_t bytes;  /* that were written */
    uint64_t newest; /* the newest intact batch, even after a gap */
    uint8_t last[META_BATCH_HEADER_BYTES]; /* the header of the last one that was copied; zeros: none */
};

/* Copies consecutive batches until one is missing or damaged. Returns 0, or the errno of a failed read or write. */
int dfs_mirror_copy(struct dfs_mirror_copy *copy);

#endif
