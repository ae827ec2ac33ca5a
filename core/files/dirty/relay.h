/*
 * relay.h - passes bytes of the base version straight to an upload, for plans that do not fit into the stage.
 */
#ifndef DFS_CORE_FILES_DIRTY_RELAY_H
#define DFS_CORE_FILES_DIRTY_RELAY_H

#include "core/files/dirty/dirty.h"

struct files_relay {
    struct files_dirty *dirty;
    struct dfs_id base;
    struct files_extents ranges; /* of the upload's bytes; a position is the offset in the base */
    struct dfs_list fetches;
};

void dfs_files_relay_init(struct files_relay *relay, struct files_dirty *dirty);

/* Fails the joins that still wait. */
void dfs_files_relay_close(struct files_relay *relay);

/* The upload has from..to of the file at its offset `at`. What the stage lacks of that will be relayed. */
void dfs_files_relay_add(struct files_relay *relay, uint64_t from, uint64_t to, uint64_t at);

/* Fetches the relayed parts of the first `bytes` of the pull into its buffer. The join ends after that. */
void dfs_files_relay_pull(struct files_relay *relay, const struct files_pull *pull, uint64_t bytes,
                          struct files_join *join);

#endif
