#include "core/meta/copies/garbage.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/orphans.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/persist/append.h"

uint64_t meta_node_reserve(const struct dfs_meta *meta, const struct meta_node *node)
{
    const uint64_t ppb = meta->config.reserve_ppb;

    return node->capacity_bytes / 1000000000 * ppb + node->capacity_bytes % 1000000000 * ppb / 1000000000;
}

/* What rewrites will free beyond `floor_bytes` of free space. */
static uint64_t dead_above(const struct meta_node *node, uint64_t floor_bytes)
{
    const uint64_t eventual = dfs_min(node->evidence.disk.eventual_bytes, node->capacity_bytes);

    return node->free_bytes == DFS_ROOM_NONE ? 0 : eventual - dfs_min(eventual, dfs_max(node->free_bytes, floor_bytes));
}

void meta_garbage_note(struct dfs_meta *meta, const struct meta_node *node)
{
    meta_room_need(&meta->nodes->rooms, node->index)->coming_bytes = dead_above(node, meta_node_reserve(meta, node));
}

/* A restore turns the blocks of hidden versions into orphans (persist/restored.h). */
static bool may_restore_newer_backup(const struct dfs_meta *meta)
{
    return meta->epochs->left_number != 0 &&
           meta_served_ms(meta) < meta->epochs->left_ms + meta->config.trash_keep_ns / DFS_MILLISECONDS;
}

static bool may_release(const struct dfs_meta *meta, enum meta_garbage_term term)
{
    return meta->config.trash_yields && !may_restore_newer_backup(meta) &&
           (term == META_GARBAGE_LATER || meta_unfinished_have_come_back(meta));
}

uint64_t meta_garbage_orphans(const struct dfs_meta *meta, const struct meta_node *node, enum meta_garbage_term term)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < node->lost->count && !meta_deletions_are_held(meta); i++) {
        const enum meta_unowned fate = meta_deletion_group(meta, node->lost->groups[i].mark, NULL);

        if (fate == META_UNOWNED_GOES || (fate == META_UNOWNED_WAITS && may_release(meta, term)))
            bytes += node->lost->groups[i].bytes;
    }
    return bytes;
}

uint64_t *meta_garbage_survey(const struct dfs_meta *meta, enum meta_garbage_term term)
{
    uint64_t *garbage = dfs_alloc_zero_array((size_t)meta->nodes->count + 1, sizeof *garbage);

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (meta_ack_is_absent(meta, node->index))
            continue;
        /* The orphans of a server that must rejoin are not known until its inventory, so all may be garbage. The same
         * holds while its spare pieces are being trimmed. */
        const bool is_freeing = node->control.rejoin_asked || meta->fair < meta->nodes->rooms.at[i].freeing_until;

        garbage[meta->nodes->rooms.at[i].first] +=
            is_freeing ? node->capacity_bytes - dfs_min(node->capacity_bytes, node->free_bytes)
                       : dead_above(node, 0) + meta_garbage_orphans(meta, node, term);
    }
    return garbage;
}

bool meta_garbage_makes_room(const struct dfs_meta *meta, uint32_t length_bytes, uint32_t servers)
{
    uint64_t *garbage = meta_garbage_survey(meta, META_GARBAGE_NOW);
    uint32_t with_room = 0;
    uint32_t with_garbage = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (meta_ack_is_absent(meta, node->index))
            continue;
        const struct meta_room *room = &meta->nodes->rooms.at[i];
        const uint64_t needed =
            meta_node_reserve(meta, node) + room->reserved_bytes + meta_block_file_bytes(length_bytes);

        if (node->free_bytes >= needed)
            with_room++;
        else if (garbage[room->first] >= needed - node->free_bytes)
            with_garbage++;
    }
    dfs_free(garbage);
    return with_room < servers && with_room + with_garbage >= servers;
}

void meta_garbage_drop_orphans(struct dfs_meta *meta, const struct meta_node *node)
{
    if (meta_garbage_orphans(meta, node, META_GARBAGE_NOW) == 0)
        return;
    for (uint32_t i = 0; i < node->lost->count && may_release(meta, META_GARBAGE_NOW); i++) {
        const struct meta_lost *lost = &node->lost->groups[i];

        if (lost->blocks == 0 || meta_deletion_group(meta, lost->mark, NULL) != META_UNOWNED_WAITS)
            continue;
        dfs_trace_note(&meta->env, DFS_NO_SPACE,
                       "a data server lacks space, so blocks that belong to no file are deleted before lost_keep has "
                       "passed");
        meta_append_group(meta);
        meta_orphans_release(meta, lost->mark);
    }
    meta_lost_recall(meta);
}
