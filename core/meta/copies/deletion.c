#include "core/meta/copies/deletion.h"

#include "core/base/mem.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/safety.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/state/uploads.h"
#include "core/meta/copies/stripe.h"
#include "core/meta/server/task.h"

/* Blocks that no file has -------------------------------------------------------------------------------- */

static uint64_t group_of(const struct dfs_meta *meta, const struct dfs_id *file)
{
    const struct meta_epoch *epoch = meta_epochs_of_file(meta->epochs, file);

    if (epoch != NULL)
        return epoch->mark;
    return meta_epochs_is_unmarked(file) ? META_MARK_NONE : meta_epochs_stem(file);
}

enum meta_unowned meta_deletion_group(const struct dfs_meta *meta, uint64_t mark, uint64_t *ret_due_ms)
{
    const uint64_t keep_ms = meta->config.lost_keep_ns / DFS_MILLISECONDS;
    const struct meta_epoch *epoch = meta_epochs_find(meta->epochs, mark);
    /* Epochs without marks ended when the first one with a mark began, and with it the count of what was served. */
    uint64_t due_ms = keep_ms;

    if (epoch != NULL && (epoch->released || epoch->mark == meta->mark))
        return META_UNOWNED_GOES;
    if (mark != META_MARK_NONE) {
        if (epoch == NULL || epoch->number == 0 || epoch->cut || epoch->beyond)
            return META_UNOWNED_FOREIGN;
        due_ms += epoch->ended_ms;
    }
    if (ret_due_ms != NULL)
        *ret_due_ms = due_ms;
    return meta_served_ms(meta) >= due_ms ? META_UNOWNED_GOES : META_UNOWNED_WAITS;
}

enum meta_unowned meta_deletion_unowned(const struct dfs_meta *meta, const struct dfs_id *file, uint64_t *ret_mark,
                                        uint64_t *ret_due_ms)
{
    *ret_mark = group_of(meta, file);
    return meta_deletion_group(meta, *ret_mark, ret_due_ms);
}

/* Judged at sending -------------------------------------------------------------------------------------- */

/* Do the copies that were read when this one became one too many still stand, where they are to stay? */
static bool are_kept(const struct dfs_meta *meta, meta_block_no block, meta_copy_no victim,
                     const struct meta_kept *kept)
{
    const uint8_t needed = META_RIGHT_COUNTS | META_RIGHT_STAYS | META_RIGHT_SOURCE;
    const uint8_t unwanted = META_COPY_BAD | META_COPY_DOUBTED | META_COPY_EXCESS;
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);

    DFS_ASSERT(kept->count <= DFS_REPLICAS_MAX);
    if (kept->form != META_GOAL_NONE && (stripe == NULL || stripe->is_disputed))
        return false;
    const meta_block_no like = kept->form == META_GOAL_REPLICATED ? stripe->block : block;

    for (uint32_t i = 0; i < kept->count; i++) {
        const struct meta_node *node = meta_node_at(meta, kept->nodes[i]);
        const meta_copy_no copy =
            meta_blockmap_find(meta->map, kept->form == META_GOAL_CODED ? stripe->shards[i] : like, kept->nodes[i]);

        if (copy == 0 || (meta_blockmap_copy(meta->map, copy)->flags & unwanted) != 0 ||
            node->member.incarnation != kept->incarnations[i] || node->state != DFS_NODE_ACTIVE ||
            (meta_room_rights(&meta->nodes->rooms, node->index) & needed) != needed)
            return false;
        if (kept->form != META_GOAL_NONE &&
            (meta_blockmap_copy(meta->map, copy)->stays_closed || meta_blockmap_copy(meta->map, copy)->is_disputed ||
             meta_room_fitness(&meta->nodes->rooms, node->index) == META_UNFIT))
            return false;
        /* A reader has rejected it since, so it should go instead. */
        if (meta_blockmap_copy(meta->map, copy)->stays_closed && !meta_blockmap_copy(meta->map, victim)->stays_closed)
            return false;
    }
    const uint32_t replicas = meta_blockmap_block(meta->map, block)->file->copies_wanted;

    if (meta_blockmap_copy(meta->map, victim)->is_disputed)
        return false;
    if (kept->form == META_GOAL_CODED)
        return replicas <= META_STRIPE_REPLICAS && meta_holders_are_within_limit(meta->repair, kept->nodes);
    if (kept->is_short)
        return 2 * kept->count > replicas;
    return kept->count >= (meta_block_is_shard(meta->map, like) ? 1 : replicas);
}

/* The copy is one as before. */
static void counts_again(struct dfs_meta *meta, meta_block_no block, meta_copy_no copy)
{
    DFS_ASSERT((meta_blockmap_copy(meta->map, copy)->flags & META_COPY_EXCESS) != 0);
    meta->counters.trims_given_up++;
    meta_blockmap_flags(meta->map, copy, 0, META_COPY_EXCESS);
    meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
}

bool meta_deletion_holds(struct dfs_meta *meta, struct meta_node *node, const struct meta_removal *removal)
{
    const meta_block_no block = meta_block_reported(meta, &removal->block);
    const meta_copy_no copy = block == 0 ? 0 : meta_blockmap_find(meta->map, block, node->index);
    const bool is_ordered = copy != 0 && (meta_blockmap_copy(meta->map, copy)->flags & META_COPY_EXCESS) != 0;
    uint64_t mark;

    switch ((enum dfs_remove_reason)removal->reason) {
    case DFS_REMOVE_BAD:
        return is_ordered;
    case DFS_REMOVE_EXCESS:
        if (is_ordered && !are_kept(meta, block, copy, &removal->kept)) {
            counts_again(meta, block, copy);
            return false;
        }
        return is_ordered;
    case DFS_REMOVE_ORPHAN:
    case DFS_REMOVE_DELETED:
        break;
    }
    if (block != 0) { /* a file has it by now: it was committed, or restored */
        if (copy == 0)
            meta_copy_here(meta, node, block, 0);
        return false;
    }
    return removal->reason == DFS_REMOVE_DELETED ||
           (meta_uploads_find(meta->uploads, &removal->block.file) == NULL &&
            meta_deletion_unowned(meta, &removal->block.file, &mark, NULL) == META_UNOWNED_GOES);
}

/* Counts ------------------------------------------------------------------------------------------------- */

void meta_node_lost_init(struct meta_node *node)
{
    node->lost = dfs_alloc_zero(sizeof *node->lost);
}

void meta_node_lost_close(struct meta_node *node)
{
    meta_lost_forget(node);
    dfs_free(node->lost);
    node->lost = NULL;
}

static struct meta_lost *lost_find(struct meta_node *node, uint64_t mark)
{
    for (uint32_t i = 0; i < node->lost->count; i++) {
        if (node->lost->groups[i].mark == mark)
            return &node->lost->groups[i];
    }
    return NULL;
}

void meta_lost_add(struct meta_node *node, uint64_t mark, uint64_t bytes)
{
    struct meta_lost *lost = lost_find(node, mark);

    if (lost == NULL && node->lost->count == META_LOST_GROUPS_MAX)
        lost = &node->lost->groups[META_LOST_GROUPS_MAX - 1];
    if (lost == NULL) {
        node->lost->groups = dfs_realloc_array(node->lost->groups, node->lost->count + 1, sizeof *node->lost->groups);
        lost = &node->lost->groups[node->lost->count++];
        *lost = (struct meta_lost){.mark = mark};
    }
    lost->blocks++;
    lost->bytes += bytes;
}

void meta_lost_take(struct meta_node *node, uint64_t mark, uint64_t bytes)
{
    struct meta_lost *lost = lost_find(node, mark);

    if (lost == NULL || lost->blocks == 0)
        return;
    lost->blocks--;
    lost->bytes -= lost->bytes < bytes ? lost->bytes : bytes;
}

void meta_lost_forget(struct meta_node *node)
{
    dfs_free(node->lost->groups);
    node->lost->groups = NULL;
    node->lost->count = 0;
}

uint64_t meta_lost_bytes(const struct meta_node *node)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < node->lost->count; i++)
        bytes += node->lost->groups[i].bytes;
    return bytes;
}

uint64_t meta_lost_kept(const struct dfs_meta *meta, const struct meta_node *node)
{
    uint64_t blocks = 0;

    for (uint32_t i = 0; i < node->lost->count; i++)
        if (meta_deletion_group(meta, node->lost->groups[i].mark, NULL) == META_UNOWNED_FOREIGN)
            blocks += node->lost->groups[i].blocks;
    return blocks;
}

static bool is_any_joining(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (node->member.present && node->state != DFS_NODE_MAINTENANCE &&
            (node->control.rejoin_asked || !node->member.inventory_done))
            return true;
    }
    return false;
}

void meta_lost_recall(struct dfs_meta *meta)
{
    if (is_any_joining(meta))
        return;
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        struct meta_node *node = meta_node_at(meta, (uint16_t)i);
        bool any = false;

        for (uint32_t k = 0; k < node->lost->count; k++)
            any = any || (node->lost->groups[k].blocks > 0 &&
                          meta_deletion_group(meta, node->lost->groups[k].mark, NULL) == META_UNOWNED_GOES);
        if (!any || !node->member.inventory_done || meta_deletions_are_held(meta))
            continue;
        meta_lost_forget(node); /* asked for once: the inventory counts anew */
        meta_node_ask_rejoin(
            meta, node,
            "the data server must resend its list of blocks, so that orphaned blocks can be found and deleted");
        return;
    }
}

static dfs_time_ns lost_step(struct dfs_meta *meta)
{
    meta_lost_recall(meta);
    return DFS_NEVER;
}

const struct meta_task meta_lost_task = {.step = lost_step};
