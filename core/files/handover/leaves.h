/*
 * leaves.h - the nodes that only the kernel refers to, and has not looked up lately. In a large mount that is nearly
 * all of them, and building them would take most of the pause.
 *
 * So the successor only indexes their records. It decodes one when its number or entry is first looked for, and the
 * rest in the background. Such a node keeps its last name for messages, but the name no longer leads to it.
 */
#ifndef DFS_CORE_FILES_HANDOVER_LEAVES_H
#define DFS_CORE_FILES_HANDOVER_LEAVES_H

#include "core/files/handover/codec.h"

/* Also collects all other nodes except the root in codec->linked. */
void dfs_files_leaves_save(struct files_codec *codec);

/* Skips their section, and returns its records. */
struct dfs_rd dfs_files_leaves_skip(struct files_codec *codec);

/* After all other sections. A check decodes only a sample. A valid load copies the records. */
void dfs_files_leaves_load(struct files_codec *codec, struct dfs_rd records);

/* These do nothing if no records are left. The first starts or hastens the background work. */
void dfs_files_leaves_schedule(struct dfs_files *files, dfs_duration_ns after_ns);
void dfs_files_leaves_free(struct dfs_files *files);

#endif
