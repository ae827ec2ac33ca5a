#include "core/meta/copies/disputes.h"

#include "core/base/mem.h"

#include <string.h>

void meta_disputes_init(struct dfs_meta *meta)
{
    meta->disputes = dfs_alloc_zero(sizeof *meta->disputes);
    dfs_map_init(&meta->disputes->by_block, offsetof(struct meta_dispute, block), sizeof(meta_block_no), 0);
    dfs_list_init(&meta->disputes->all);
}

static void dispute_free(struct dfs_meta *meta, struct meta_dispute *dispute)
{
    (void)dfs_map_remove(&meta->disputes->by_block, &dispute->block);
    dfs_list_remove(&dispute->link);
    dfs_free(dispute->claims);
    dfs_free(dispute);
}

void meta_disputes_close(struct dfs_meta *meta)
{
    dfs_list_each(at, &meta->disputes->all) dispute_free(meta, dfs_container_of(at, struct meta_dispute, link));
    dfs_map_close(&meta->disputes->by_block);
    dfs_free(meta->disputes);
    meta->disputes = NULL;
}

struct meta_dispute *meta_dispute_of(const struct dfs_meta *meta, meta_block_no block)
{
    return meta->disputes->by_block.count == 0 ? NULL : dfs_map_find(&meta->disputes->by_block, &block);
}

bool meta_block_is_disputed(const struct dfs_meta *meta, meta_block_no block)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);
    bool is_disputed = meta_dispute_of(meta, block) != NULL || (stripe != NULL && stripe->is_disputed);

    for (uint32_t i = 0; stripe != NULL && i < DFS_SHARDS; i++)
        is_disputed |= meta_dispute_of(meta, stripe->shards[i]) != NULL;
    return is_disputed;
}

static struct meta_claim *claim_of(const struct meta_dispute *dispute, uint16_t node)
{
    for (uint32_t i = 0; i < dispute->count; i++) {
        if (dispute->claims[i].node == node)
            return &dispute->claims[i];
    }
    return NULL;
}

/* How many of the claims have the same content as `claim`. */
static uint32_t matches(const struct meta_claim *claims, uint32_t count, const struct meta_claim *claim)
{
    uint32_t same = 0;

    for (uint32_t i = 0; i < count; i++)
        same += memcmp(claims[i].digest, claim->digest, sizeof claim->digest) == 0;
    return same;
}

static bool all_agree(const struct meta_claim *claims, uint32_t count)
{
    return matches(claims, count, claims) == count;
}

uint8_t meta_dispute_group(const struct meta_dispute *dispute, uint16_t node)
{
    const struct meta_claim *claim = claim_of(dispute, node);
    uint8_t group = 0;

    for (uint32_t i = 0; claim != NULL && matches(dispute->claims, i, claim) == 0; i++) {
        if (matches(dispute->claims, i, &dispute->claims[i]) == 0)
            group++;
    }
    return group;
}

bool meta_copy_is_comparable(const struct meta_copy *copy)
{
    return !copy->stays_closed && (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0;
}

bool meta_dispute_is_incomplete(const struct dfs_meta *meta, const struct meta_dispute *dispute)
{
    const meta_block_no block = dispute->block;

    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (meta_copy_is_comparable(copy) && claim_of(dispute, copy->node) == NULL &&
            (meta_room_rights(&meta->nodes->rooms, copy->node) & META_RIGHT_SOURCE) != 0)
            return dispute->count < DFS_HOLDERS_MAX;
    }
    return false;
}

uint64_t meta_disputes_on(const struct dfs_meta *meta, uint16_t node)
{
    uint64_t count = 0;

    dfs_list_each(at, &meta->disputes->all)
    {
        count += claim_of(dfs_container_of(at, struct meta_dispute, link), node) != NULL;
    }
    return count;
}

/* The replica may still be the right one, even if it cannot be read now. */
static bool stands(const struct dfs_meta *meta, meta_block_no block, const struct meta_claim *claim)
{
    const struct meta_node *node = meta_node_at(meta, claim->node);
    const meta_copy_no no = meta_blockmap_find(meta->map, block, claim->node);

    if (no == 0)
        return !node->forgotten && (!node->member.present || !node->member.inventory_done || node->store_away);
    const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

    return !copy->stays_closed && (copy->flags & (META_COPY_BAD | META_COPY_UNREAD)) != META_COPY_BAD;
}

/* Drops the claims that no longer stand, and that of the server `withdrawn`. */
static void revise(struct dfs_meta *meta, meta_block_no block, uint16_t withdrawn)
{
    struct meta_dispute *dispute = meta_dispute_of(meta, block);
    uint32_t count = 0;

    if (dispute == NULL)
        return;
    for (uint32_t i = 0; i < dispute->count; i++) {
        if (dispute->claims[i].node != withdrawn && stands(meta, block, &dispute->claims[i]))
            dispute->claims[count++] = dispute->claims[i];
    }
    dispute->count = count;
    /* A replica without a claim may have been copied from the one that has just been dropped. */
    const bool is_open = !all_agree(dispute->claims, count) || meta_dispute_is_incomplete(meta, dispute);

    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no))
        meta_blockmap_copy(meta->map, no)->is_disputed = is_open;
    if (!is_open)
        dispute_free(meta, dispute);
}

void meta_dispute_update(struct dfs_meta *meta, meta_block_no block)
{
    revise(meta, block, META_NODE_NONE);
}

void meta_dispute_withdraw(struct dfs_meta *meta, meta_block_no block, uint16_t node)
{
    revise(meta, block, node);
}

static struct meta_dispute *dispute_new(struct dfs_meta *meta, meta_block_no block)
{
    struct meta_dispute *dispute = dfs_alloc_zero(sizeof *dispute);

    if (dfs_list_empty(&meta->disputes->all))
        dfs_trace_note(&meta->env, DFS_BLOCK_CORRUPT, "replicas of a block differ, so all are kept; run dfs fsck");
    dispute->block = block;
    dfs_list_push(&meta->disputes->all, &dispute->link);
    dfs_map_insert(&meta->disputes->by_block, dispute);
    return dispute;
}

void meta_dispute_note(struct dfs_meta *meta, meta_block_no block, const struct meta_claim *claims, uint32_t count)
{
    struct meta_dispute *dispute = meta_dispute_of(meta, block);

    if (dispute == NULL && all_agree(claims, count))
        return;
    if (dispute == NULL)
        dispute = dispute_new(meta, block);
    for (uint32_t i = 0; i < count; i++) {
        struct meta_claim *claim = claim_of(dispute, claims[i].node);

        if (claim != NULL) {
            *claim = claims[i];
        } else if (dispute->count < DFS_HOLDERS_MAX) {
            dispute->claims = dfs_realloc_array(dispute->claims, dispute->count + 1, sizeof *claim);
            dispute->claims[dispute->count++] = claims[i];
        }
    }
    meta_dispute_update(meta, block);
}

void meta_dispute_forget(struct dfs_meta *meta, meta_block_no block)
{
    struct meta_dispute *dispute = meta_dispute_of(meta, block);

    if (dispute != NULL)
        dispute_free(meta, dispute);
}
