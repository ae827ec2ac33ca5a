/*
 * sections.h - the parts of a saved state, in their order. Each function saves or loads one (codec.h), and may refer to
 * those before it. After a failed load, the machine can only be freed.
 */
#ifndef DFS_CORE_FILES_HANDOVER_SECTIONS_H
#define DFS_CORE_FILES_HANDOVER_SECTIONS_H

#include "core/files/handover/codec.h"

void dfs_files_carry_mount(struct files_codec *codec);
void dfs_files_carry_linked_nodes(struct files_codec *codec);
void dfs_files_carry_handles(struct files_codec *codec);
void dfs_files_carry_dirty_files(struct files_codec *codec);
void dfs_files_carry_locks(struct files_codec *codec);

/* The record of one leaf (leaves.h). The second adds a node for all of codec->in, or returns false. */
void dfs_files_carry_leaf(struct files_codec *codec, struct files_node *node);
bool dfs_files_load_leaf(struct files_codec *codec, uint64_t number);

#endif
