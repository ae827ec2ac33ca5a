/*
 * refresh.h - what the metadata server says about a file becomes the state of its node.
 *
 * A node follows other hosts' edits, and its own uncommitted edits are applied on top. It also follows a replacement,
 * unless a handle reads the old content: then it is frozen, and a new node takes its place.
 */
#ifndef DFS_CORE_FILES_CACHE_REFRESH_H
#define DFS_CORE_FILES_CACHE_REFRESH_H

#include "core/files/state/request.h"

/* What a reply says, and the turn and time at which its request was sent. */
struct files_sighting {
    const struct dfs_w_item *item;
    const struct dfs_w_state *state;
    uint64_t turn;
    dfs_time_ns asked_at;
};

/* Returns the primary node of the item, with a use for the caller; NULL: there are too many nodes. */
struct files_node *dfs_files_observe(struct dfs_files *files, const struct files_sighting *seen);

/* The same, and the node has this name from now on. It is cached under `tag` if the node is now exactly the item. */
struct files_node *dfs_files_observe_at(struct dfs_files *files, const struct files_name *name,
                                        const struct files_sighting *seen, uint64_t tag);

/* This node's commit has made the item, of which other hosts may have written a part. Call it after the upload is
 * freed. */
void dfs_files_observe_commit(struct dfs_files *files, struct files_node *node, const struct files_sighting *seen,
                              bool has_foreign_part);

/* The spill of this file has been applied to the item, with the result `spill`. */
void dfs_files_observe_rebase(struct files_dirty *dirty, const struct files_sighting *seen, const struct dfs_id *spill,
                              uint64_t size_bytes);

/* The node's uncommitted changes are gone. If they hid a newer version, the node follows it soon. */
void dfs_files_observe_discard(struct dfs_files *files, struct files_node *node);

/* A directory was seen under its own lease, which therefore covers its attributes too. */
void dfs_files_observe_folder(struct dfs_files *files, struct files_node *folder, const struct files_sighting *seen);

/* A reserved file that this machine has given up, but which the server may still show to it. */
bool dfs_files_is_abandoned(const struct dfs_files *files, uint64_t entry, bool is_reserved);

/* A node that was frozen takes the name back, unless programs use the one that has replaced it. */
void dfs_files_reunite(struct dfs_files *files, struct files_node *node);

enum files_refresh {
    FILES_REFRESH_ATTRIBUTES, /* the content may stay behind while a commit is in flight */
    FILES_REFRESH_CONTENT,    /* waits for such a commit */
    FILES_REFRESH_CONFLICT,   /* for the commit itself: never answered from the cache */
    FILES_REFRESH_THAW,       /* a frozen node follows the file again */
    FILES_REFRESH_PRIMARY     /* a frozen node stays so, and request->other becomes the primary one */
};

/* Brings request->node up to date, and calls request->go. NOT_FOUND: the file or directory is gone. */
void dfs_files_refresh(struct files_request *request, enum files_refresh how);

/* Marks a node that another host has changed. dfs_files_refresh_due refreshes all marked nodes. */
void dfs_files_refresh_later(struct dfs_files *files, struct files_node *node);
void dfs_files_refresh_due(struct dfs_files *files);

#define FILES_ROOT_CHECK_NS DFS_SECONDS

/* The root is the directory at the mounted path or, while there is none, the one that was there last. No lease covers
 * that path. Returns whether request->node is the root, and no refresh of it has checked the path for so long. */
bool dfs_files_root_needs_check(const struct files_request *request, dfs_duration_ns age_ns);

#endif
