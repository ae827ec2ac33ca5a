/*
 * bucket.h - the paths in a versioned bucket.
 *
 * The latest version is the file at its key, unless it is a delete marker. All others are ordinary files:
 *
 *     BUCKET/.dfs-versions/KEY  ID[.null][.deleted]
 *
 * A space in KEY is followed by '!'. With the two spaces before ID, these names then sort by key, and newest first.
 */
#ifndef DFS_CORE_META_TREE_BUCKET_H
#define DFS_CORE_META_TREE_BUCKET_H

#include "core/meta/state/buckets.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/wire/object_version.h"

/* A path, and the versioned bucket above it. */
struct meta_key {
    struct dfs_text path;
    struct meta_folder *top;     /* the bucket's directory; NULL: there is none, and the rest is zero */
    struct meta_r_bucket bucket; /* a copy */
    uint32_t bucket_bytes;       /* of `path`, with the '/' */
};

struct meta_key meta_key_of(const struct dfs_meta *meta, struct dfs_text path);
/* Whether this directory is a versioned bucket, or lies in one. */
bool meta_folder_is_versioned(const struct dfs_meta *meta, const struct meta_folder *folder);
/* Whether the path is the bucket's history, or lies in it. */
bool meta_key_is_in_history(const struct meta_key *key);
bool meta_folder_is_history(const struct dfs_meta *meta, const struct meta_folder *folder);

/* Names ---------------------------------------------------------------------------------------------------------- */

#define META_HISTORY_SEPARATOR "  "

/* Room for the path of any key in the history, even if it is too long to be stored. */
#define META_HISTORY_PATH_BYTES (2 * DFS_PATH_BYTES_MAX + 64)

/* BUCKET/.dfs-versions/ and the escaped key. With a code other than 0, the rest of that version's name follows. */
struct dfs_text meta_history_path(const struct meta_key *key, uint64_t code, char buffer[META_HISTORY_PATH_BYTES]);

/* Turns the path of a file or directory below the history into the path of its key, in place. *ret_code is 0 for a
 * directory. false: the name is not one of ours. */
bool meta_history_parse(char *path, uint32_t *count, uint32_t bucket_bytes, bool is_folder, uint64_t *ret_code);

/* Removes a version's suffix from the name of a file in the history, and returns its code; 0: it has none. */
uint64_t meta_history_cut_version(struct dfs_text *name);

#endif
