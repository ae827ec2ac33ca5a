/*
 * block_events.c - BLOCK_EVENTS: what a data server published, removed or found bad, numbered without gaps within its incarnation.
 */
#include "core/base/mem.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/orphans.h"
#include "core/meta/copies/rejected.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/copies/upload_copies.h"
#include "core/meta/members/fitness.h"
#include "core/meta/members/inventory.h"
#include "core/meta/members/members.h"
#include "core/meta/server/handlers.h"

#include <string.h>

/* A change, and what the map knows of it. */
struct reported {
    const struct dfs_w_change *change;
    struct dfs_block_id id;
    meta_block_no block; /* 0: of no file */
    meta_copy_no copy;   /* of this server; 0: none */
};

/* Copies that repair has ordered, those that are known already, and those reported after an inventory say nothing about the speed of their server. */
static void note_lateness(struct dfs_meta *meta, struct meta_node *node, const struct reported *reported)
{
    const struct dfs_m_condition *disk = &node->evidence.disk;
    const bool was_slow = meta_lateness_is_slow(&node->lateness);

    if (node->state == DFS_NODE_ACTIVE && !dfs_generation_is_shard(reported->id.generation) &&
        (reported->block == 0 ||
         (reported->copy == 0 && meta_repair_find_to(meta->repair, reported->block, node->index) == NULL)))
        meta_lateness_stored(meta->nodes->late_blocks, &node->lateness,
                             dfs_placement_hash(&reported->id.file, reported->id.index, reported->id.generation),
                             disk->has_many_readers != 0 || disk->sync_ms * DFS_MILLISECONDS >= META_LATE_NO_MORE_NS,
                             meta->fair);
    if (meta_lateness_is_slow(&node->lateness) != was_slow)
        meta_node_judge(meta, node);
}

static void added(struct dfs_meta *meta, struct meta_node *node, const struct reported *reported)
{
    const struct dfs_w_change *change = reported->change;
    const struct meta_block *block = reported->block == 0 ? NULL : meta_blockmap_block(meta->map, reported->block);

    if (block == NULL) {
        meta_upload_stored(meta, &reported->id, node->index, change->length_bytes, change->crc32c);
        meta_orphan_here(meta, node, &reported->id, change->length_bytes, false);
    } else if (block->length_bytes == change->length_bytes && block->crc32c == change->crc32c) {
        meta_copy_here(meta, node, reported->block, 0);
    } else {
        meta_copy_is_bad(meta, node, reported->block, DFS_BLOCK_CORRUPT);
    }
}

static void removed(struct dfs_meta *meta, struct meta_node *node, const struct reported *reported)
{
    if (reported->block == 0) {
        uint64_t mark;

        meta_upload_lost(meta, &reported->id, node->index, node->report.applied, DFS_OK);
        (void)meta_deletion_unowned(meta, &reported->id.file, &mark, NULL);
        if (!meta_removal_is_sent(node, &reported->id)) /* such a block was not counted as an orphan that stays */
            meta_lost_take(node, mark, reported->change->length_bytes);
        meta_unfinished_gone(meta, node, &reported->id);
    }
    if (reported->copy != 0)
        meta_copy_gone(meta, reported->copy, META_REPAIR_NEWS);
}

static void bad(struct dfs_meta *meta, struct meta_node *node, const struct reported *reported)
{
    const enum dfs_status why = reported->change->crc32c == DFS_IO ? DFS_IO : DFS_BLOCK_CORRUPT;

    if (reported->block == 0) {
        meta_upload_lost(meta, &reported->id, node->index, node->report.applied, why);
        meta_unfinished_bad(meta, node, &reported->id);
    } else if (reported->copy != 0 && reported->change->crc32c == DFS_BLOCK_LOST) {
        meta_rejected_confirm(meta, reported->copy);
        meta_block_changed(meta, reported->block);
    } else if (reported->copy != 0) {
        meta_copy_is_bad(meta, node, reported->block, why);
    }
}

/* Did the server have this block when it published it? Then it has replaced a bad copy by a good one, and its digest is as before. */
static bool replaces_bad(const struct dfs_meta *meta, const struct reported *reported)
{
    return reported->copy != 0 && (meta_blockmap_copy(meta->map, reported->copy)->flags & META_COPY_BAD) != 0;
}

void meta_change_apply(struct dfs_meta *meta, struct meta_node *node, const struct dfs_w_change *change,
                       uint64_t number)
{
    const uint64_t digest = dfs_block_digest(&change->block, change->length_bytes);
    struct reported reported = {.change = change, .id = meta_block_of_wire(&change->block)};

    DFS_ASSERT(number == node->report.applied + 1);
    node->report.applied = number;
    meta->counters.events++;
    reported.block = change->kind == DFS_CHANGE_ADDED ? meta_block_reported(meta, &reported.id)
                                                      : meta_block_find(meta, &reported.id);
    reported.copy = reported.block == 0 ? 0 : meta_blockmap_find(meta->map, reported.block, node->index);
    switch ((enum dfs_change)change->kind) {
    case DFS_CHANGE_ADDED:
        if (replaces_bad(meta, &reported)) {
            meta_copy_gone(meta, reported.copy, META_REPAIR_NEWS);
        } else {
            node->report.digest ^= digest;
            node->report.blocks++;
        }
        note_lateness(meta, node, &reported);
        added(meta, node, &reported);
        return;
    case DFS_CHANGE_REMOVED:
        node->report.digest ^= digest;
        node->report.blocks -= node->report.blocks > 0;
        removed(meta, node, &reported);
        return;
    case DFS_CHANGE_BAD:
        bad(meta, node, &reported);
        return;
    }
    dfs_unreachable("unknown block update type");
}

static void start_over(struct dfs_meta *meta, struct meta_node *node, const char *words)
{
    meta->counters.events_bad++;
    meta_node_ask_rejoin(meta, node, words);
}

/* Before the inventory is complete they are kept: it says as of which change it is. */
static void keep_early(struct dfs_meta *meta, struct meta_node *node, const struct dfs_m_block_events *events)
{
    struct meta_inventory *inventory = node->inventory;
    const uint32_t count = inventory->early_count + events->changes_count;

    if (inventory->early_count == 0)
        inventory->early_first = events->first;
    if (events->first != inventory->early_first + inventory->early_count) {
        start_over(meta, node,
                   "the metadata server missed some block updates from the data server, which must resend its list "
                   "of blocks");
        return;
    }
    if (count > meta->config.bounds.early_changes) {
        start_over(
            meta, node,
            "too many blocks changed while the data server was sending its list of blocks; it must resend the list");
        return;
    }
    if (count > inventory->early_room) {
        inventory->early_room = count > 64 ? DFS_META_MOST_early_changes : 64;
        inventory->early = dfs_realloc_array(inventory->early, inventory->early_room, sizeof inventory->early[0]);
    }
    memcpy(inventory->early + inventory->early_count, events->changes,
           events->changes_count * sizeof events->changes[0]);
    inventory->early_count = count;
}

/* New blocks are in no page of the inventory, so they need not wait for its end. Other changes may concern one that is. */
static bool may_apply_early(const struct meta_node *node, const struct dfs_m_block_events *events)
{
    for (uint32_t i = 0; i < events->changes_count; i++) {
        if (events->changes[i].kind != DFS_CHANGE_ADDED)
            return false;
    }
    return node->is_early && node->inventory->early_count == 0;
}

void meta_on_block_events(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                          const struct dfs_m_block_events *events)
{
    struct meta_node *node = meta_node_of_peer(meta, peer, request);

    if (node == NULL || events->changes_count == 0)
        return;
    if (events->first == 0 || events->first + events->changes_count < events->first) {
        meta_peer_close(meta, peer, DFS_BAD_REQUEST, "block_events");
        return;
    }
    if (!node->member.inventory_done && !may_apply_early(node, events)) {
        keep_early(meta, node, events);
        meta_member_refresh(meta, node, "timeout"); /* it stops being a target */
        return;
    }
    if (events->first > node->report.applied + 1) {
        start_over(meta, node,
                   "the metadata server missed some block updates from the data server, which must resend its list "
                   "of blocks");
        return;
    }
    for (uint32_t i = 0; i < events->changes_count; i++) {
        if (events->first + i > node->report.applied)
            meta_change_apply(meta, node, &events->changes[i], events->first + i);
    }
}
