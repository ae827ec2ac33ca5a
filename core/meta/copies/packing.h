/*
 * packing.h - tells data servers when to erase deleted blocks from their packs promptly, and when to remove corrupt
 * packs.
 */
#ifndef DFS_CORE_META_COPIES_PACKING_H
#define DFS_CORE_META_COPIES_PACKING_H

#include "core/meta/nodes/table.h"

/* A write or repair waits for the dead bytes in this server's packs, so it should rewrite them for a few seconds. */
void meta_packing_reclaim(struct dfs_meta *meta, const struct meta_node *node);

/* For a server that has joined. One of the previous release packs nothing before this. */
void meta_packing_tell(struct dfs_meta *meta, const struct meta_node *node);
/* A user has purged a file from the trash. */
void meta_packing_hurry(struct dfs_meta *meta);

/* Writes a note for the status about damaged logs and packs. false: there are none. */
bool meta_packing_note(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]);

#endif
