/*
 * GET_OPEN: where a file's blocks are, and the right to read them, a page at a time.
 */
#include "core/base/assert.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/requests/hello.h"
#include "core/meta/requests/item.h"
#include "core/meta/requests/put.h"
#include "core/meta/requests/read.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

#include <stdio.h>

static void refuse_without_secret(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t secret)
{
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words,
                   "the file is encrypted with data secret %u, which was declared lost; store the file again, or "
                   "put the secret back on the metadata servers",
                   (unsigned)secret);
    meta_reply_status(meta, peer, request, DFS_DATA_LOST, words);
}

/* Also true if there are no replicas. */
static bool are_all_rejected(const struct dfs_meta *meta, meta_block_no number, const uint16_t *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!meta_blockmap_copy(meta->map, meta_blockmap_find(meta->map, number, nodes[i]))->stays_closed)
            return false;
    }
    return true;
}

/* false: it was answered that its secret is lost, or that its copies are not reported yet.
 * `is_first`: the reader has not tried any copy yet. */
static bool block_plan(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, meta_block_no number,
                       bool is_first, struct dfs_w_plan_block *ret_plan)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    uint16_t nodes[DFS_REPLICAS_MAX];
    uint32_t count = meta_block_readable(meta, number, nodes);
    struct dfs_block_id id;

    if (meta_seal_is_lost(meta, meta_seal_number(block))) {
        refuse_without_secret(meta, peer, request, meta_seal_number(block));
        return false;
    }
    if (are_all_rejected(meta, number, nodes, count) && !meta_nodes_have_reported(meta)) {
        meta_reply_status(meta, peer, request, DFS_UNAVAILABLE,
                          "cannot read the file until all data servers have reported their blocks; try again");
        return false;
    }
    if (is_first)
        count = meta_block_without_slow(meta, number, nodes, count);
    meta_block_id(meta, number, &id);
    ret_plan->length_bytes = meta_block_bytes(block);
    ret_plan->crc32c = block->crc32c;
    /* A plan without replicas is an answer too: the client learns that this block is lost, and can still read other parts of the file. */
    ret_plan->lost = count == 0 && meta_nodes_are_all_here(meta);
    (void)meta_grant_make(meta, &ret_plan->grant, &id, block->length_bytes,
                          DFS_GRANT_READ | meta_grant_seal_flags(peer, (block->file->flags & META_FILE_SEALED) != 0),
                          peer->link.peer.fingerprint, nodes, count);
    return true;
}

static bool has_seals(const struct dfs_meta *meta, const struct dfs_m_get_plan *plan,
                      const struct meta_version *version)
{
    for (uint32_t i = 0; i < plan->plan_count; i++) {
        const meta_block_no number = meta_version_block(meta, version, plan->first_block + i);

        if ((meta_blockmap_block(meta->map, number)->file->flags & META_FILE_SEALED) != 0)
            return true;
    }
    return false;
}

/* The keys of the blocks of the plan, and of no others. */
static void seals_make(struct dfs_meta *meta, const struct meta_version *version, struct dfs_m_get_plan *plan)
{
    struct meta_seal_keys keys = {.file = NULL};

    plan->seals = dfs_arena_take(&meta->scratch, plan->plan_count, sizeof *plan->seals);
    DFS_ASSERT(plan->seals != NULL);
    while (plan->seals_count < plan->plan_count) {
        const meta_block_no number = meta_version_block(meta, version, plan->first_block + plan->seals_count);

        meta_seal_block_key(meta, &keys, meta_blockmap_block(meta->map, number), plan->seals[plan->seals_count++].key);
    }
    dfs_wipe(&keys, sizeof keys);
}

/* The plan of one page, with `first_block` in front; false: it was answered otherwise. */
static bool plan_make(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                      const struct meta_version *version, uint32_t first_block, bool is_first,
                      struct dfs_m_get_plan *ret_plan)
{
    const uint32_t blocks = meta_version_blocks(meta, version);
    uint32_t page = meta_page_of(meta);

    if ((version->file.flags & META_FILE_LINK) != 0) {
        meta_reply_status(meta, peer, request, DFS_BAD_REQUEST, "this is a symbolic link; request its target instead");
        return false;
    }
    if (first_block > blocks) {
        meta_reply_status(meta, peer, request, DFS_BAD_REQUEST, "the requested block is beyond the end of the file");
        return false;
    }
    if (page > blocks - first_block)
        page = blocks - first_block;
    *ret_plan = (struct dfs_m_get_plan){
        .file = version->file.id,
        .version = version->version,
        .size_bytes = version->size_bytes,
        .blocks = blocks,
        .digest = version->digest,
        .first_block = first_block,
        .first_offset = meta_version_offset(meta, version, first_block),
        .plan = dfs_arena_take(&meta->scratch, page, sizeof *ret_plan->plan),
    };
    DFS_ASSERT(ret_plan->plan != NULL);
    while (ret_plan->plan_count < page) {
        if (!block_plan(meta, peer, request, meta_version_block(meta, version, first_block + ret_plan->plan_count),
                        is_first, &ret_plan->plan[ret_plan->plan_count]))
            return false;
        ret_plan->plan_count++;
    }
    if (has_seals(meta, ret_plan, version)) {
        if (peer->version < DFS_PROTOCOL_5) {
            meta_reply_status(
                meta, peer, request, DFS_BAD_REQUEST,
                "the file is client-side encrypted, which this client does not support; upgrade dfs (protocol "
                "version 5 or later)");
            return false;
        }
        seals_make(meta, version, ret_plan);
    }
    if (first_block == 0)
        meta->counters.reads++;
    return true;
}

/* The block in which a byte lies; the last one for what is behind the end. */
static uint32_t block_with(const struct dfs_meta *meta, const struct meta_version *version, uint64_t offset)
{
    uint32_t low = 0;
    uint32_t high = meta_version_blocks(meta, version); /* the block is below */

    while (high > low + 1) {
        const uint32_t middle = low + (high - low) / 2;

        if (meta_version_offset(meta, version, middle) <= offset)
            low = middle;
        else
            high = middle;
    }
    return low;
}

void meta_on_get_open(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                      const struct dfs_m_get_open *body)
{
    const bool has_id = !dfs_id_is_zero(&body->file);
    const struct meta_version *version = has_id ? meta_version_by_id(meta, peer, request, &body->file)
                                                : meta_version_asked(meta, peer, request, body->path, body->version);
    struct dfs_m_get_plan plan;

    if (version == NULL || !plan_make(meta, peer, request, version,
                                      body->offset != 0 ? block_with(meta, version, body->offset) : body->first_block,
                                      body->version == 0 && !has_id, &plan))
        return;
    /* A client sends the first encoding also before it knows the server's version. */
    plan.is_extended = body->is_extended || peer->version >= DFS_PROTOCOL_5;
    if (!plan.is_extended && (version->file.flags & META_FILE_COMPOSED) != 0) {
        meta_reply_status(
            meta, peer, request, DFS_BAD_REQUEST,
            "the file shares blocks with older versions, which this client does not support; upgrade dfs");
        return;
    }
    meta_item_of_version(meta, version, &plan.item);
    meta_reply(meta, peer, request, DFS_MSG_GET_PLAN, &plan);
}
