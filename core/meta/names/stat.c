/*
 * STAT and LAYOUT: a file's facts, and where the copies of its blocks are, a page at a time.
 */
#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/ack.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/state/trees.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/view.h"

#define BLOCKS_MAX 256 /* of a page: the message's own limit */
#define BLOCK_BYTES 18 /* on the wire, without copies */
#define COPY_BYTES 17
#define COPIES_MAX 64 /* the message's own limit */

static uint32_t stored_count(const struct dfs_meta *meta, meta_block_no number)
{
    uint32_t count = 0;

    for (meta_copy_no at = 0; count < COPIES_MAX && (at = meta_blockmap_stored_next(meta->map, number, at)) != 0;)
        count++;
    return count;
}

static void block_stat(struct dfs_meta *meta, meta_block_no number, uint32_t index, struct dfs_w_stat_block *ret_stat)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const uint32_t room = stored_count(meta, number);
    meta_copy_no at = meta_blockmap_stored_next(meta->map, number, 0);

    *ret_stat = (struct dfs_w_stat_block){
        .index = index,
        .generation = block->generation,
        .length_bytes = meta_block_bytes(block),
        .crc32c = block->crc32c,
        .replicas = dfs_arena_take(&meta->scratch, room, sizeof *ret_stat->replicas),
    };
    DFS_ASSERT(ret_stat->replicas != NULL);
    for (; ret_stat->replicas_count < room; at = meta_blockmap_stored_next(meta->map, number, at)) {
        const uint16_t node = meta_blockmap_copy(meta->map, at)->node;

        ret_stat->replicas[ret_stat->replicas_count++] = (struct dfs_w_copy_state){
            .node = meta_node_at(meta, node)->id, .state = (uint8_t)meta_node_at(meta, node)->state};
    }
}

static struct meta_result describe(struct dfs_meta *meta, const struct meta_request *request,
                                   const struct meta_version *version, uint64_t shown_as, uint32_t first_block)
{
    struct dfs_m_stat_done done;
    size_t bytes = 0;

    done = (struct dfs_m_stat_done){
        .file = version->file.id,
        .version = shown_as,
        .size_bytes = version->size_bytes,
        .created_ms = version->created_ms,
        .block_size_bytes = version->block_size_bytes,
        .copies_wanted = version->file.copies_wanted,
        .ack = version->file.ack,
        .blocks_total = meta_version_blocks(meta, version),
        .first_block = first_block,
        .blocks = dfs_arena_take(&meta->scratch, BLOCKS_MAX, sizeof *done.blocks),
    };
    DFS_ASSERT(done.blocks != NULL);
    for (uint32_t i = first_block; i < done.blocks_total && done.blocks_count < BLOCKS_MAX; i++) {
        const meta_block_no number = meta_version_block(meta, version, i);

        bytes += BLOCK_BYTES + (size_t)stored_count(meta, number) * COPY_BYTES;
        if (bytes > META_PAGE_BYTES_MAX)
            break;
        block_stat(meta, number, i, &done.blocks[done.blocks_count++]);
        if (meta_version_is_sliced(version))
            done.blocks[done.blocks_count - 1].length_bytes =
                meta_page_slice(meta_version_root(meta, version), i)->length;
    }
    return meta_answer(meta, request, &done);
}

struct meta_intent meta_intent_stat(struct dfs_m_stat *body)
{
    return (struct meta_intent){.target = {.path = &body->path, .modes = "r", .past = META_ALSO_PAST}};
}

struct meta_result meta_on_stat(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_stat *body)
{
    const struct meta_version *version;
    struct meta_seen seen;
    const enum dfs_status status = meta_version_requested(meta, request, body->version, &version, &seen);

    if (status != DFS_OK)
        return meta_status(status, NULL);
    return describe(meta, request, version, request->view.tick != 0 ? seen.past.meaning.version : version->version,
                    body->first_block);
}

struct meta_intent meta_intent_layout(struct dfs_m_layout *body)
{
    return (struct meta_intent){.target = {.file = &body->file, .modes = "r"}};
}

struct meta_result meta_on_layout(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_layout *body)
{
    return describe(meta, request, request->version, request->version->version, body->first_block);
}
