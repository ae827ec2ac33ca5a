/*
 * file_id.h - IDs for new versions. Each is signed by the current epoch, and differs from all versions and uploads.
 */
#ifndef DFS_CORE_META_TREE_FILE_ID_H
#define DFS_CORE_META_TREE_FILE_ID_H

#include "core/meta/persist/seal.h"

/* Both return false if the random source repeats itself. */
[[nodiscard]] bool meta_file_id_draw(struct dfs_meta *meta, struct dfs_id *ret_file);

/* The ID of an encrypted upload is also bound to its uploader. */
[[nodiscard]] bool meta_upload_id_draw(struct dfs_meta *meta, const struct meta_seal_uploader *uploader,
                                       struct dfs_id *ret_file);

#endif
