/*
 * presence.h - checks that the files of metadata are still in its directory.
 *
 * An operator may remove them while metadata runs. Writes to an open file still succeed then, but the next start would not find it. So metadata writes its state
 * anew, as a checkpoint. Until that is done, changes and their answers wait. A sync of the journal reports that its own file is gone; the directory is listed to
 * find out about the others.
 */
#ifndef DFS_CORE_META_PERSIST_PRESENCE_H
#define DFS_CORE_META_PERSIST_PRESENCE_H

#include "core/meta/server/server.h"

struct meta_presence {
    bool lost;        /* some files are gone: changes are refused until a checkpoint stands */
    bool asked;       /* the answer is on its way */
    dfs_time_ns due;  /* mono: the directory is not listed before */
    uint64_t segment; /* the newest then */
    uint64_t bytes;   /* how many of it were synced then */
};

void meta_presence_init(struct dfs_meta *meta);
void meta_presence_close(struct dfs_meta *meta);

/* The directory is listed now and then while something is written. Returns the next deadline (mono). */
dfs_time_ns meta_presence_step(struct dfs_meta *meta);
/* A file is gone: writes everything anew. */
void meta_presence_lost(struct dfs_meta *meta);
void meta_presence_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);
void meta_presence_on_checkpoint(struct dfs_meta *meta, enum dfs_status status);

#endif
