/*
 * presence.h - keeps the files that the next start needs intact, while memory still has the state.
 *
 * The server rereads them at a limited rate (reread.h), and a sync reports that the journal's own file is gone. Damage
 * causes a checkpoint. With a local journal, changes and their replies wait until that is written.
 */
#ifndef DFS_CORE_META_PERSIST_PRESENCE_H
#define DFS_CORE_META_PERSIST_PRESENCE_H

#include "core/meta/persist/reread.h"

struct meta_presence {
    bool lost; /* some files are gone: changes are refused until a checkpoint stands */
    struct meta_reread reread;
    dfs_time_ns due;              /* mono: of the next read */
    dfs_time_ns rewrite_at;       /* mono: read errors cause no checkpoint before this */
    bool is_doubted;              /* the last read failed, and is being repeated */
    uint32_t findings;            /* since the last intact pass */
    uint64_t passes;              /* intact ones */
    struct dfs_obstacle obstacle; /* damage that the first checkpoint has not cured */
};

/* A file is gone: writes everything anew. */
void meta_presence_lost(struct dfs_meta *meta);
void meta_presence_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);
void meta_presence_on_checkpoint(struct dfs_meta *meta, enum dfs_status status);

#endif
