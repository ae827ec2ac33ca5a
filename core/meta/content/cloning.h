/*
 * cloning.h - commits that take blocks of other files, and which blocks they may take.
 *
 * A clone must be as safe as an upload, so it shares only blocks that are synced, replicated and sealed as new ones
 * would be. The client copies the rest (PLAN_CLONE). Shared blocks stay charged to the account that uploaded them.
 */
#ifndef DFS_CORE_META_CONTENT_CLONING_H
#define DFS_CORE_META_CONTENT_CLONING_H

#include "core/meta/content/compose.h"

/* As fsck decides it. false while data servers have yet to report. */
bool meta_block_is_lost(const struct dfs_meta *meta, meta_block_no block);

/* `durability` is that of the clone, and not DEFAULT. */
bool meta_may_share(const struct dfs_meta *meta, const struct meta_peer *peer, uint8_t durability, meta_block_no block);

/* NOT_FOUND; DENIED: the peer may not read it; BAD_REQUEST: it is too short, or no regular file. */
enum dfs_status meta_source_find(const struct dfs_meta *meta, const struct meta_peer *peer,
                                 const struct dfs_w_source *source, const struct meta_version **ret_version,
                                 const char **ret_words);

/* Checks all sources of an upload. Fails as meta_source_find does, with REFUSED for a block that may not be shared, and
 * with TOO_LARGE. *ret_is_whole: the clone is a sequence of whole blocks that meta_cloning_compose accepts. */
enum dfs_status meta_cloning_check(const struct dfs_meta *meta, const struct meta_peer *peer,
                                   const struct meta_upload *upload, const struct dfs_w_edit *edit, bool *ret_is_whole,
                                   const char **ret_words);

/* Adds the blocks of all sources to the empty composition. Unlike a sliced version, the result has a checksum. */
void meta_cloning_compose(const struct dfs_meta *meta, const struct meta_upload *upload,
                          struct meta_composition *composition);

#endif
