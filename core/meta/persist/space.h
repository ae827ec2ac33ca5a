/*
 * space.h - room on metadata's disk. Without enough of it for another checkpoint changes are refused, and reads go on.
 *
 * Only a checkpoint frees segments of the journal, so changes never use up the room for one. Changes that were accepted before the disk ran short fit into
 * the present segment, whose room is reserved. Where the file system reserves nothing, or other programs fill the disk at once, a write of the journal may
 * still find no room: then it is repeated until there is some, and answers that depend on it wait.
 */
#ifndef DFS_CORE_META_PERSIST_SPACE_H
#define DFS_CORE_META_PERSIST_SPACE_H

#include "core/meta/server/server.h"

struct meta_space {
    bool is_short;        /* changes are refused */
    bool asked;           /* the disk was asked for its room, and has not answered yet */
    unsigned checkpoints; /* made to free room since the disk ran short */
    dfs_time_ns due;      /* mono: when the disk may be asked again */
    uint64_t bytes_seen;  /* what the journal had written when the disk was asked last */
    uint64_t free_bytes;  /* 0: not known yet, or none */
    uint64_t capacity_bytes;
    uint64_t needed_bytes; /* for a checkpoint, when the disk answered last */
    bool is_urgent;        /* the leader may hand over to this server, so the figures must be recent */
};

void meta_space_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);
/* The disk will soon be short, as of its last answer. */
bool meta_space_is_low(const struct dfs_meta *meta);
/* A write of metadata has found no room on the disk. */
void meta_space_ran_out(struct dfs_meta *meta);

#define META_WORDS_FILES_REMOVED \
    "files were deleted from the metadata directory, or damaged: changes are blocked until they are rewritten"
#define META_WORDS_JOURNAL_FULL \
    "the journal in etcd is full: changes are blocked until enough metadata servers have written a snapshot, " \
    "but reads continue"
#define META_WORDS_DISK_FULL "the metadata disk is full: changes are blocked until space is freed, but reads continue"

#endif
