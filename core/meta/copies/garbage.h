/*
 * garbage.h - the space that data servers can free without losing a version: dead bytes in packs, and orphans.
 *
 * It counts as free wherever the trash is judged, so the trash yields only what is lacking beyond it.
 *
 * Orphans of earlier epochs stay for lost_keep (deletion.h). They are worth less than any version, so they are garbage
 * if the trash yields. Those of another journal never are, and none are while a newer backup may need them.
 */
#ifndef DFS_CORE_META_COPIES_GARBAGE_H
#define DFS_CORE_META_COPIES_GARBAGE_H

#include "core/meta/nodes/table.h"

enum meta_garbage_term {
    META_GARBAGE_NOW,  /* what can be freed for a write or repair that waits */
    META_GARBAGE_LATER /* also the orphans that are kept for the first moments of an epoch */
};

/* The part of its disk that stays empty. */
uint64_t meta_node_reserve(const struct dfs_meta *meta, const struct meta_node *node);

/* The server has reported its space. Updates meta_room.coming_bytes. */
void meta_garbage_note(struct dfs_meta *meta, const struct meta_node *node);

/* The bytes on each file system, by meta_room.first. The caller frees them. O(data servers). */
uint64_t *meta_garbage_survey(const struct dfs_meta *meta, enum meta_garbage_term term);

/* The part of the server's garbage that is orphans. */
uint64_t meta_garbage_orphans(const struct dfs_meta *meta, const struct meta_node *node, enum meta_garbage_term term);

/* Whether fewer than `servers` have room for such a block, but enough will once their garbage is freed. */
bool meta_garbage_makes_room(const struct dfs_meta *meta, uint32_t length_bytes, uint32_t servers);

/* Gives up the server's orphans of META_GARBAGE_NOW, if it has any. The journal must accept changes. */
void meta_garbage_drop_orphans(struct dfs_meta *meta, const struct meta_node *node);

#endif
