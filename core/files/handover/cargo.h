/*
 * cargo.h - written bytes that travel in the saved state, because the cluster or a quota has refused them.
 *
 * A cargo is a copy of a dirty file's written ranges, back to back, as of one change. The predecessor reads it from its
 * stage during the pause, and the successor writes it to its own when it takes over.
 */
#ifndef DFS_CORE_FILES_HANDOVER_CARGO_H
#define DFS_CORE_FILES_HANDOVER_CARGO_H

#include "core/files/dirty/dirty.h"
#include "core/files/handover/codec.h"

/* Begins to read the cargo of an idle file, unless it has one. A failure refuses the suspension. */
void dfs_files_cargo_collect(struct files_dirty *dirty);
bool dfs_files_cargo_is_ready(const struct files_dirty *dirty);

/* Saves or loads the cargo of a file whose written ranges have been carried. */
void dfs_files_cargo_carry(struct files_codec *codec, struct files_dirty *dirty);

/* Stages a loaded cargo, if the file has one. Bytes that do not fit are reported as lost. */
void dfs_files_cargo_unload(struct files_dirty *dirty);

void dfs_files_cargoes_drop(struct dfs_files *files);  /* those that the stage is not using */
void dfs_files_cargoes_close(struct dfs_files *files); /* after the stages have ended their work and were freed */

#endif
