#include "core/meta/copies/orphans.h"

#include "core/meta/copies/copymap.h"
#include "core/meta/copies/missed.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/copies/upload_copies.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/persist/append.h"

void meta_orphan_met(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *id,
                     uint32_t length_bytes, bool confirmed)
{
    const meta_block_no block = meta_block_reported(meta, id);

    if (block != 0) {
        /* Committed since the server's inventory named it. */
        if (meta_blockmap_block(meta->map, block)->length_bytes == length_bytes)
            meta_copy_here(meta, node, block, 0);
        else
            meta_copy_is_bad(meta, node, block, DFS_BLOCK_CORRUPT);
        return;
    }
    meta_orphan_here(meta, node, id, length_bytes, confirmed);
}

void meta_orphan_here(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *id,
                      uint32_t length_bytes, bool confirmed)
{
    uint64_t mark;

    DFS_ASSERT(meta_block_find(meta, id) == 0);
    if (meta_upload_has(meta, id, node->index, length_bytes, confirmed)) {
        meta_unfinished_note(meta, node, id, length_bytes, false);
        return;
    }
    meta->counters.orphans++;
    if (meta_deletion_unowned(meta, &id->file, &mark, NULL) == META_UNOWNED_GOES) {
        meta_removal_add(meta, node, id, DFS_REMOVE_ORPHAN);
        return;
    }
    /* The block was in the map when its transfer ended, and only a synced EXPIRE record takes it out. */
    if (meta_transfers_is_unfinished(meta, id) || meta_missed_has(meta, id)) {
        meta_removal_add(meta, node, id, DFS_REMOVE_DELETED);
        return;
    }
    meta_lost_add(node, mark, length_bytes);
    meta_unfinished_note(meta, node, id, length_bytes, true);
}

void meta_orphans_release(struct dfs_meta *meta, uint64_t mark)
{
    const struct meta_epoch *known = meta_epochs_find(meta->epochs, mark);
    struct meta_r_epoch record = {.mark = mark, .ended_ms = meta_served_ms(meta), .released = 1};

    if (known != NULL) {
        record.epoch = known->number;
        record.batch_end = known->batch_end;
        record.ended_ms = known->ended_ms;
        record.cut = known->cut;
        record.beyond = known->beyond;
    }
    meta_append(meta, META_RECORD_EPOCH, &record);
}
