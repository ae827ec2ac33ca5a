/*
 * exposure.h - refuses changes of names that would let an account read what it could not read before.
 *
 * That happens in two ways. A file moves to a path that the account may read. Or an inode that it may read gets a name
 * where it may not, and then receives whatever others store under that name.
 */
#ifndef DFS_CORE_META_TREE_EXPOSURE_H
#define DFS_CORE_META_TREE_EXPOSURE_H

#include "core/meta/tree/item.h"

/* To move a directory to where the account may not read, the server examines at most this many names. */
#define META_EXPOSURE_NAMES_MAX 65536

struct meta_renaming {
    struct dfs_text path;
    struct dfs_text to_path;
    struct meta_found source;
    struct meta_found target;
    bool is_exchange; /* the target goes to `path`; otherwise it is replaced */
};

/* Both return why the peer may not do this, although it may write both paths, or NULL. The refusal is counted, and the
 * caller answers it with DENIED. */
const char *meta_exposure_of_move(struct dfs_meta *meta, const struct meta_peer *peer,
                                  const struct meta_renaming *move);
const char *meta_exposure_of_link(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text to_path);

#endif
