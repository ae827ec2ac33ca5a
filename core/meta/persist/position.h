/*
 * position.h - the position of this journal that data servers remember.
 *
 * A data server that has seen a newer position refuses an older copy of the journal (following.h).
 */
#ifndef DFS_CORE_META_PERSIST_POSITION_H
#define DFS_CORE_META_PERSIST_POSITION_H

#include "core/meta/server/conn.h"

struct meta_position {
    bool changing; /* this epoch changes files */
    bool changed;  /* and such a change is synced: data servers learn the mark */
};

void meta_position_init(struct dfs_meta *meta);
void meta_position_close(struct dfs_meta *meta);

/*
 * The newest synced position, or 0 as long as this epoch has changed no file.
 *
 * A data server that was away may follow an older copy of the journal while others wait for the newest. As nothing is changed meanwhile, it remembers the newest
 * journal that it has seen before, and follows that again when it is back.
 */
uint64_t meta_position_of_journal(const struct dfs_meta *meta);

/* A record that changes a file was appended. When the epoch's first is synced, all data servers learn the position, before the change is answered. */
void meta_position_changed(struct dfs_meta *meta);

/* Sends a data server, or all of them, the position now, because no heartbeat will: the server leaves, or metadata stops. It then refuses an older copy of the
 * journal. */
void meta_position_tell(struct dfs_meta *meta, struct meta_peer *peer);
void meta_position_tell_all(struct dfs_meta *meta);

/* Sends a data server the clock for tokens (server/token_clock.h). The message is the same, so it brings the position too. */
void meta_position_tell_clock(struct dfs_meta *meta, struct meta_peer *peer);

/* Tells a data server that a reader could not decrypt its replica of the block (copies/rejected.h), in the same message. */
void meta_position_tell_rejected(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_block_id *block);

#endif
