/*
 * upload_copies.h - what data servers report of blocks that belong to an open upload, not to a file.
 */
#ifndef DFS_CORE_META_COPIES_UPLOAD_COPIES_H
#define DFS_CORE_META_COPIES_UPLOAD_COPIES_H

#include "core/meta/server/server.h"

/*
 * A block that a data server has and the map does not know: does it belong to an open upload (then it is left alone)?
 * false: an orphan. With `confirmed` it was met in a complete inventory of the data server's present incarnation: a receipt of an
 * earlier one counts again, unless the copy was called lost since. Without, it was published just now: the upload's lease is
 * renewed.
 */
bool meta_upload_has(struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node, uint32_t length_bytes,
                     bool confirmed);
/* Whether an open upload has placed the current generation of this block on this server. */
bool meta_upload_needs(const struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node);
/* The data server has published a block, perhaps one of an open upload, with this checksum. */
void meta_upload_stored(struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node, uint32_t length_bytes,
                        uint32_t crc32c);
/* Change number `change` of the data server's present incarnation says that a block is removed (OK), does not verify (BLOCK_CORRUPT), or cannot be read
 * (IO). If an open upload has the block, receipts older than that no longer count. */
void meta_upload_lost(struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node, uint64_t change,
                      enum dfs_status why);

#endif
