/*
 * put.h - what the messages of an upload share: placing blocks, granting them, and who may go on with an
 * upload.
 */
#ifndef DFS_CORE_META_CONTENT_PUT_H
#define DFS_CORE_META_CONTENT_PUT_H

#include "core/meta/copies/ack.h"
#include "core/meta/server/conn.h"
#include "core/meta/state/uploads.h"

/* DFS_GRANT_SEALED and DFS_GRANT_CHECKED for a block, as far as this client knows them. */
uint32_t meta_grant_seal_flags(bool is_sealed);

/* Fills a grant for the servers that are members, with a tag for each; replicas from the scratch arena. Returns how many. `operation`: of enum
 * dfs_grant_operation, with meta_grant_seal_flags. */
uint32_t meta_grant_make(struct dfs_meta *meta, struct dfs_w_grant *ret_grant, const struct dfs_block_id *block,
                         uint32_t length_max_bytes, uint32_t operation, const uint8_t bearer[DFS_FINGERPRINT_BYTES],
                         const uint16_t *nodes, uint32_t nodes_count);

/*
 * The upload that a request names, its lease renewed; NULL when it was answered instead: UPLOAD_LOST (an
 * older epoch), LEASE_EXPIRED (given up, or never there), DENIED (another bearer, or the scope no longer
 * covers the path).
 */
struct meta_upload *meta_upload_of(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                                   const struct dfs_id *file, uint64_t epoch);

/* The longest that block `index` may be on data servers (its exact length when the size is known). */
uint32_t meta_upload_length(const struct meta_upload *upload, uint32_t index);

/* How many bytes of the file are in a block that is so long on data servers. */
uint32_t meta_upload_plain_bytes(const struct meta_upload *upload, uint32_t length_bytes);

#define META_EXCLUDED_MAX 64 /* PUT_PLACE's own limit */

/* Servers that failed the writer of a block. */
struct meta_excluded {
    uint16_t nodes[META_EXCLUDED_MAX]; /* first those that said NO_SPACE */
    uint32_t count;
    uint32_t full; /* that said NO_SPACE */
};

/* Places a block that is not placed. The excluded servers are taken only when there are too few others, and full ones not at all. NOT_ENOUGH_NODES; NO_SPACE:
 * enough servers, but too few with room, suspected ones included; UNAVAILABLE while servers are still expected to join. */
enum dfs_status meta_upload_place(struct dfs_meta *meta, struct meta_upload *upload, uint32_t index,
                                  uint32_t generation, const struct meta_excluded *excluded);

/* Of a first placement. */
extern const struct meta_excluded meta_excluded_none;

/* The grants of placed blocks, with the keys of their tags; the lists are in the scratch arena. */
struct dfs_m_put_placed meta_upload_grants(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t first,
                                           uint32_t count);

/* Blocks a page may carry. */
static inline uint32_t meta_page_of(const struct dfs_meta *meta)
{
    const uint32_t page = meta->config.placement_page;

    return page == 0 || page > DFS_PLACEMENT_PAGE_MAX ? DFS_PLACEMENT_PAGE_MAX : page;
}

#endif
