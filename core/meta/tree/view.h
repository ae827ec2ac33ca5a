/*
 * view.h - snapshots as clients see them: directories below the index, `.snapshots`.
 *
 * The index of a directory lists its snapshots, and those of its ancestors that contain its path. Of equal names, the
 * nearest wins. The index exists only if it has entries, and no real entry has its name. It omits temporary snapshots.
 */
#ifndef DFS_CORE_META_TREE_VIEW_H
#define DFS_CORE_META_TREE_VIEW_H

#include "core/meta/access/request.h"
#include "core/meta/state/past.h"
#include "core/wire/snapshot.h"

/* The longest path by which scopes know a target of a request. */
#define META_VIEW_PATH_BYTES (META_PAST_PATH_BYTES + DFS_PATH_BYTES_MAX + 1)

/* Something in a snapshot, or an index. Valid until the namespace changes. */
struct meta_seen {
    struct meta_view view; /* of a file, `folder` is the directory that contains it */
    struct meta_past past; /* of an index, that of its directory */
    struct dfs_text name;
};

/* Whether a whole path leads through an index. Then *ret_index is that, and *ret_above the length of the path before
 * its name. */
bool meta_view_split(const struct dfs_meta *meta, struct dfs_text path, struct meta_view *ret_index, size_t *ret_above);

/* The index of a directory, even if it is empty or a real entry hides it. */
struct meta_view meta_view_of_index(const struct meta_folder *folder);

/* The oldest snapshot after the tick that contains a directory at the path, even if another's name hides it; or NULL.
 * `folder` is the deepest one that the path still has. *ret_past is the directory in the snapshot. */
const struct meta_snapshot *meta_view_snapshot_after(const struct dfs_meta *meta, const struct meta_folder *folder,
                                                     struct dfs_text whole, uint64_t tick, struct meta_past *ret_past);

/* These return false if there is no such thing. */

/* `path` is relative to the view, and may be empty. `kind`: as for meta_find. */
bool meta_view_find(const struct dfs_meta *meta, struct meta_view view, struct dfs_text path, enum dfs_kind kind,
                    struct meta_seen *ret_seen);
/* The first entry whose key (order.h) is greater than this one, or with `or_equal` not less. */
bool meta_view_next(const struct dfs_meta *meta, struct meta_view view, struct dfs_text key, bool or_equal,
                    struct meta_seen *ret_seen);

/* Writes the key of an entry and returns it. */
struct dfs_text meta_seen_key(const struct meta_seen *seen, char ret_key[DFS_PATH_BYTES_MAX + 1]);

void meta_seen_describe(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_seen *seen,
                        struct dfs_w_item *ret_item, struct dfs_w_state *ret_state, struct dfs_w_past *ret_past);

/* The version that a request names by path and number (0: any), in the live tree or in a snapshot. Fills *ret_seen for
 * the latter. NOT_FOUND; DATA_LOST: a snapshot names it, but the journal has lost it. */
enum dfs_status meta_version_requested(const struct dfs_meta *meta, const struct meta_request *request, uint64_t number,
                                       const struct meta_version **ret_version, struct meta_seen *ret_seen);

/* Whether the peer may read the version under a present name, or in a snapshot. */
bool meta_claims_may_read(const struct dfs_meta *meta, const struct meta_peer *peer,
                          const struct meta_version *version);

/* All files below a view, in the order of their paths. */
struct meta_view_walk {
    const struct dfs_meta *meta;
    struct meta_seen seen;
    size_t text_bytes;
    char text[META_PAST_PATH_BYTES]; /* the path of `seen`, relative to the view */
    uint32_t depth;
    struct {
        struct meta_view view;
        size_t text_bytes;
    } levels[DFS_PATH_BYTES_MAX / 2 + 3];
};

/* Both return false past the end. The first moves to the first file whose path is greater than `key`, or with
 * `or_equal` not less. */
bool meta_view_walk_seek(struct meta_view_walk *walk, const struct dfs_meta *meta, struct meta_view view,
                         struct dfs_text key, bool or_equal);
bool meta_view_walk_next(struct meta_view_walk *walk);

#define META_VIEW_PATH_TOO_LONG \
    "a path in the snapshot exceeds 1024 bytes together with \".snapshots\" and the snapshot's name; use a mount, or " \
    "dfs cp -r"

#endif
