/*
 * GET_OPEN: where a file's blocks are, and the right to read them, a page at a time.
 */
#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/put.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/members/locate.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/slices.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/view.h"

#include <stdio.h>

/* How often a parked read checks whether an inventory has named its blocks. */
#define REPORTED_POLL_NS (100 * DFS_MILLISECONDS)

static void refuse_without_secret(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t secret)
{
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words,
                   "the file is encrypted with data secret %u, which was declared lost; store the file again, or "
                   "put the secret back on the metadata servers",
                   (unsigned)secret);
    meta_reply_status(meta, peer, request, DFS_DATA_LOST, words);
}

/* An early server cannot verify a reader's complaint yet. */
static bool has_usable_replica(const struct dfs_meta *meta, meta_block_no number)
{
    uint16_t nodes[DFS_REPLICAS_MAX];
    const uint32_t count = meta_block_readable(meta, number, nodes);

    for (uint32_t i = 0; i < count; i++) {
        const meta_copy_no replica = meta_blockmap_find(meta->map, number, nodes[i]);

        if (replica == 0) /* it is listed for its shard */
            return true;
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, replica);

        if (!copy->stays_closed && !((copy->flags & META_COPY_DOUBTED) != 0 && meta_nodes_is_early(meta, nodes[i])))
            return true;
    }
    return false;
}

/* Whether the read has to wait until more replicas are reported. Then it was answered or parked. */
static bool must_wait(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const meta_block_no *blocks,
                      uint32_t count)
{
    const bool may_park = !meta->nodes->warm && meta->nodes->states[DFS_NODE_JOINING] > 0;

    if (meta->parked->again == NULL)
        meta_locate(meta, blocks, count);
    for (uint32_t i = 0; i < count; i++) {
        if (has_usable_replica(meta, blocks[i]))
            continue;
        DFS_MARK(&meta->env, LEADER_READ_AWAITS_REPORTS);
        if (!may_park || !meta_park(meta, peer, request, meta->now + REPORTED_POLL_NS, meta->now))
            meta_reply_status(meta, peer, request, DFS_UNAVAILABLE,
                              "cannot read the file until all data servers have reported their blocks; try again");
        return true;
    }
    return false;
}

/* Readers have complained about a replica, and another one may be on a server that is down. */
static bool may_regain_replica(const struct dfs_meta *meta, meta_block_no number)
{
    uint16_t nodes[DFS_REPLICAS_MAX];
    const uint32_t count = meta_block_readable(meta, number, nodes);

    if (meta_stripe_of(meta->map, number) != NULL)
        return !meta_nodes_are_all_here(meta);
    for (uint32_t i = 0; i < count && count < meta_blockmap_block(meta->map, number)->file->copies_wanted; i++) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, meta_blockmap_find(meta->map, number, nodes[i]));

        if ((copy->flags & META_COPY_DOUBTED) != 0)
            return !meta_nodes_are_all_here(meta);
    }
    return false;
}

/* false: it was answered that its secret is lost.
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
    if (is_first)
        count = meta_block_without_slow(meta, number, nodes, count);
    meta_block_id(meta, number, &id);
    ret_plan->length_bytes = meta_block_bytes(block);
    ret_plan->crc32c = block->crc32c;
    /* A plan without replicas is an answer too: the client learns that this block is lost, and can still read other parts of the file. */
    ret_plan->lost = count == 0 && meta_nodes_are_all_here(meta);
    (void)meta_grant_make(meta, &ret_plan->grant, &id, block->length_bytes,
                          DFS_GRANT_READ | meta_grant_seal_flags((block->file->flags & META_FILE_SEALED) != 0),
                          peer->link.peer.fingerprint, nodes, count);
    return true;
}

static bool has_seals(const struct dfs_meta *meta, const meta_block_no *blocks, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {

        if ((meta_blockmap_block(meta->map, blocks[i])->file->flags & META_FILE_SEALED) != 0)
            return true;
    }
    return false;
}

/* The keys of the blocks of the plan, and of no others. */
static void seals_make(struct dfs_meta *meta, const meta_block_no *blocks, struct dfs_m_get_plan *plan)
{
    struct meta_seal_keys keys = {.file = NULL};

    plan->seals = dfs_arena_take(&meta->scratch, plan->plan_count, sizeof *plan->seals);
    DFS_ASSERT(plan->seals != NULL);
    while (plan->seals_count < plan->plan_count) {
        const meta_block_no number = blocks[plan->seals_count];

        meta_seal_block_key(meta, &keys, meta_blockmap_block(meta->map, number), plan->seals[plan->seals_count++].key);
    }
    dfs_wipe(&keys, sizeof keys);
}

/* Adds grants and keys for the blocks of a page; false: it was answered otherwise. */
static bool grants_make(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const meta_block_no *blocks,
                        bool is_first, struct dfs_m_get_plan *plan)
{
    plan->plan = dfs_arena_take(&meta->scratch, plan->plan_count, sizeof *plan->plan);
    DFS_ASSERT(plan->plan != NULL);
    for (uint32_t i = 0; i < plan->plan_count; i++) {
        uint32_t same = plan->is_sliced != 0 ? 0 : i;

        while (blocks[same] != blocks[i])
            same++;
        if (same < i) /* the slices between small writes are mostly of one block */
            plan->plan[i] = plan->plan[same];
        else if (!block_plan(meta, peer, request, blocks[i], is_first, &plan->plan[i]))
            return false;
    }
    if (has_seals(meta, blocks, plan->plan_count))
        seals_make(meta, blocks, plan);
    return true;
}

static void page_of_blocks(const struct dfs_meta *meta, const struct meta_version *version,
                           const struct dfs_m_get_open *body, struct dfs_m_get_plan *plan, meta_block_no *ret_blocks)
{
    plan->first_block = body->offset != 0 ? meta_version_block_with(meta, version, body->offset) : body->first_block;
    plan->first_offset = meta_version_offset(meta, version, plan->first_block);
    plan->plan_count = (uint32_t)dfs_min(meta_page_of(meta), plan->blocks - plan->first_block);
    for (uint32_t i = 0; i < plan->plan_count; i++)
        ret_blocks[i] = meta_version_block(meta, version, plan->first_block + i);
}

static void page_of_slices(const struct dfs_meta *meta, const struct meta_version *version,
                           const struct dfs_m_get_open *body, struct dfs_m_get_plan *plan, meta_block_no *ret_blocks)
{
    struct meta_slices slices = meta_slices_of(meta, version, body->offset, body->end != 0 ? body->end : UINT64_MAX);
    struct meta_slice slice;

    plan->is_sliced = 1;
    plan->first_offset = dfs_min(body->offset, slices.to);
    while (plan->plan_count < meta_page_of(meta) && meta_slices_next(&slices, &slice)) {
        plan->slices[plan->slices_count++] = (struct dfs_w_slice){slice.offset, slice.skip, slice.length};
        ret_blocks[plan->plan_count++] = slice.block;
    }
    plan->end_offset = plan->plan_count == meta_page_of(meta) ? slices.from : slices.to;
}

struct meta_intent meta_intent_get_open(struct dfs_m_get_open *body)
{
    return (struct meta_intent){
        .target = {.path = &body->path, .file = &body->file, .modes = "r", .past = META_ALSO_PAST}};
}

struct meta_result meta_on_get_open(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_get_open *body)
{
    const bool has_id = request->version != NULL;
    const struct meta_version *version = request->version;
    struct meta_seen seen;
    const enum dfs_status status =
        has_id ? DFS_OK : meta_version_requested(meta, request, body->version, &version, &seen);
    struct dfs_w_slice slices[DFS_PLACEMENT_PAGE_MAX];
    meta_block_no blocks[DFS_PLACEMENT_PAGE_MAX] = {0};

    if (status != DFS_OK)
        return meta_status(status, NULL);
    if ((version->file.flags & META_FILE_LINK) != 0)
        return meta_status(DFS_BAD_REQUEST, "this is a symbolic link; request its target instead");
    meta_version_note_shown(meta->ns, version);
    struct dfs_m_get_plan plan = {.is_extended = true,
                                  .file = version->file.id,
                                  .size_bytes = version->size_bytes,
                                  .blocks = meta_version_blocks(meta, version),
                                  .digest = version->digest,
                                  .slices = slices};

    if (meta_version_is_sliced(version))
        page_of_slices(meta, version, body, &plan, blocks);
    else if (body->offset != 0 || body->first_block <= plan.blocks)
        page_of_blocks(meta, version, body, &plan, blocks);
    else
        return meta_status(DFS_BAD_REQUEST, "the requested block is beyond the end of the file");
    plan.is_partial = !meta_nodes_have_reported(meta);
    if (plan.is_partial != 0 && must_wait(meta, request->peer, request->id, blocks, plan.plan_count))
        return META_ANSWERED;
    if (plan.plan_count > 0 && may_regain_replica(meta, blocks[0])) /* a retry asks for one block */
        plan.is_partial = true;
    if (!grants_make(meta, request->peer, request->id, blocks, body->version == 0 && !has_id, &plan))
        return META_ANSWERED;
    meta->counters.reads += plan.first_offset == 0;
    for (uint32_t i = 0; i < plan.plan_count; i++)
        meta->counters.granted_bytes +=
            plan.is_sliced != 0 ? slices[i].length : meta_blockmap_block(meta->map, blocks[i])->length_bytes;
    if (has_id || request->view.tick == 0)
        meta_item_of_version(meta, request->peer, version, meta_claims_name(meta, request->peer, "r", version),
                             &plan.item);
    else
        meta_seen_describe(meta, request->peer, &seen, &plan.item, &(struct dfs_w_state){0}, &(struct dfs_w_past){0});
    plan.version = plan.item.version;
    return meta_answer(meta, request, &plan);
}
