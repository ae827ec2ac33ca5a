/*
 * patch.h - commits that overwrite byte ranges. They make sliced versions (state/trees.h).
 */
#ifndef DFS_CORE_META_CONTENT_PATCH_H
#define DFS_CORE_META_CONTENT_PATCH_H

#include "core/meta/content/compose.h"

/* Adds a page of patches to the upload. BAD_REQUEST: they are empty, overlap, are out of order or too many. */
enum dfs_status meta_patches_take(struct meta_upload *upload, const struct dfs_m_put_commit *body);

struct meta_patching {
    const struct meta_version *onto; /* the version that is changed; NULL: an empty one */
    const struct meta_version *base; /* of DFS_PATCH_BASE and of a compaction; or NULL */
    uint64_t keep_bytes;             /* as in the part EDIT */
    uint64_t least_bytes;
};

/* Turns the composition of the uploaded bytes into that of the new version. Sources must have passed
 * meta_cloning_check. BAD_REQUEST: the patches do not fit the upload or the size. TOO_LARGE. NOT_FOUND: the upload is
 * to be durable, but bytes would remain that are not. */
enum dfs_status meta_patch(struct dfs_meta *meta, const struct meta_upload *upload, struct meta_patching patching,
                           struct meta_composition *composition, const char **ret_words);

/* The same for a compaction, whose bytes were read from `base`. They replace only slices that `onto` shares with it, so
 * the content stays that of `onto`. */
enum dfs_status meta_patch_compact(struct dfs_meta *meta, const struct meta_upload *upload,
                                   struct meta_patching patching, struct meta_composition *composition,
                                   const char **ret_words);

#endif
