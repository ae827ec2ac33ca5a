/*
 * read.h - what the messages share that only read.
 */
#ifndef DFS_CORE_META_TREE_READ_H
#define DFS_CORE_META_TREE_READ_H

#include "core/meta/server/conn.h"
#include "core/meta/state/blockmap.h"

/* Bytes of a page's list: what a frame holds, less the message's other fields. */
#define META_PAGE_BYTES_MAX (DFS_FRAME_BODY_BYTES_MAX - 2048)

/* The whole path of a name, in the caller's buffer. */
struct dfs_text meta_path_text_in(const struct dfs_meta *meta, const struct meta_path *path,
                                  char buffer[DFS_PATH_BYTES_MAX]);

/* The same in the scratch arena, for the path of a request or a path in its reply. */
struct dfs_text meta_path_text(struct dfs_meta *meta, const struct meta_path *path);

/* The same for the name of a version that gives the peer these modes, or for its own name if none does. */
struct dfs_text meta_path_text_for(struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                                   const struct meta_version *version);

/* Entries of a page: as many as were asked for, and no more than the setting list_page. */
uint32_t meta_entries_max(const struct dfs_meta *meta, uint32_t limit);

/* A prefix without the '/' at its end. Scopes name folders so. */
struct dfs_text meta_folder_of(struct dfs_text prefix);

/* The version of a path that a request names (0: the current one), or NULL. It is marked as seen. */
struct meta_version *meta_version_asked(const struct dfs_meta *meta, struct dfs_text path, uint64_t number);

/* Servers that can be asked for a block now, the best first: good copies, then doubted ones, then those to be removed. At most DFS_REPLICAS_MAX. */
uint32_t meta_block_readable(const struct dfs_meta *meta, meta_block_no block, uint16_t ret_nodes[DFS_REPLICAS_MAX]);

/* Of these, leaves out copies on slow servers when two good ones are left. Returns the new number. */
uint32_t meta_block_without_slow(const struct dfs_meta *meta, meta_block_no block, uint16_t nodes[DFS_REPLICAS_MAX],
                                 uint32_t count);

#endif
