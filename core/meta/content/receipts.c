#include "core/meta/content/receipts.h"

#include "core/meta/content/put.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/copies/unfinished.h"

static enum dfs_status receipt_take(struct dfs_meta *meta, struct meta_upload *upload,
                                    const struct dfs_w_receipt *receipt)
{
    struct meta_placed_block *block;
    struct meta_placed_copy *copy;
    uint16_t node;

    if (!dfs_id_equal(&receipt->block.file, &upload->file))
        return DFS_BAD_REQUEST;
    if (upload->resumed && receipt->block.index >= upload->placed_room &&
        meta->uploads->copies_count >= META_UPLOADS_COPIES_MAX)
        return DFS_UNAVAILABLE; /* as PUT_PLACE: nothing is known yet of the block, nor of the receipt */
    if (upload->resumed)
        meta_unfinished_recall(meta, upload, &receipt->block);
    if (receipt->block.index >= upload->placed_count)
        return DFS_BAD_REQUEST;
    block = &upload->placed[receipt->block.index];
    if (receipt->block.generation != block->generation)
        return DFS_OK; /* of an earlier try: it proves nothing about this one */
    if (!meta_nodes_receipt_check(meta, receipt, upload->key_oldest, &node))
        return DFS_RECEIPT_INVALID;
    copy = meta_upload_copy(upload, receipt->block.index, receipt->block.generation, node);
    if (copy == NULL && receipt->block.index < upload->placed_before)
        return DFS_OK; /* this server has since lost the block, or is down */
    if (copy == NULL || receipt->length_bytes > meta_upload_length(upload, receipt->block.index))
        return DFS_RECEIPT_INVALID;
    if (block->length_bytes == 0) {
        block->length_bytes = receipt->length_bytes;
        block->crc32c = receipt->crc32c;
    } else if (block->length_bytes != receipt->length_bytes || block->crc32c != receipt->crc32c) {
        block->conflict = 1; /* two servers hold different bytes under one name: neither is the block */
    }
    meta_placed_receipt(copy, receipt->incarnation, receipt->change, receipt->durable != 0);
    return DFS_OK;
}

enum dfs_status meta_receipts_take(struct dfs_meta *meta, struct meta_upload *upload,
                                   const struct dfs_m_put_commit *body)
{
    DFS_ASSERT(upload->placed_count <= upload->placed_room);
    for (uint32_t i = 0; i < body->receipts_count; i++) {
        const enum dfs_status status = receipt_take(meta, upload, &body->receipts[i]);

        if (status == DFS_RECEIPT_INVALID)
            meta->counters.receipts_bad++;
        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

/* Has its server other bytes under the name of the block? */
static bool copy_is_wrong(const struct meta_placed_block *block, const struct meta_placed_copy *copy)
{
    return ((copy->flags & META_PLACED_STORED) != 0 && copy->length_bytes != block->length_bytes) ||
           ((copy->flags & META_PLACED_CHECKED) != 0 && copy->crc32c != block->crc32c);
}

/* Proved by its server, in an incarnation that is present, or reported again since. */
static bool copy_is_proved(const struct dfs_meta *meta, const struct meta_placed_block *block,
                           const struct meta_placed_copy *copy)
{
    if ((copy->flags & META_PLACED_RECEIPT) == 0 || copy_is_wrong(block, copy))
        return false;
    return meta_nodes_is_present(meta, copy->node, copy->incarnation) ||
           (copy->confirmed != 0 && meta_nodes_is_present(meta, copy->node, copy->confirmed));
}

/* A drained server may be switched off at any moment. */
static bool copy_counts(const struct dfs_meta *meta, const struct meta_placed_block *block,
                        const struct meta_placed_copy *copy)
{
    return copy_is_proved(meta, block, copy) && !meta_nodes_is_drained(meta, copy->node) &&
           !meta_nodes_has_backlog(meta, copy->node);
}

struct tally {
    uint32_t copies;
    uint32_t durable;
    uint32_t listed;                  /* copies that their servers are about to report again: these have restarted */
    uint32_t stored;                  /* copies that their servers had stored, be they there or not */
    uint32_t counted;                 /* `durable` or `copies`, as the upload asks */
    uint16_t nodes[DFS_REPLICAS_MAX]; /* of those */
    uint32_t absent; /* servers whose copies do not count, and that DFS_ACK_AVAILABLE does not wait for */
};

static struct tally block_tally(const struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index)
{
    const struct meta_placed_block *block = &upload->placed[index];
    const struct meta_placed_copy *copies = meta_upload_copies(upload, index);
    struct tally tally = {0};

    if (block->conflict != 0 || block->lost != 0)
        return tally;
    for (uint32_t i = 0; i < block->copies_count; i++) {
        if ((copies[i].flags & META_PLACED_RECEIPT) != 0 && !copy_is_wrong(block, &copies[i])) {
            tally.stored += upload->durability != DFS_DURABILITY_SYNC || (copies[i].flags & META_PLACED_DURABLE) != 0;
            tally.listed += meta_nodes_is_listing(meta, copies[i].node) && !copy_counts(meta, block, &copies[i]);
        }
        if (!copy_counts(meta, block, &copies[i])) {
            tally.absent += meta_ack_is_absent(meta, copies[i].node);
            continue;
        }
        if (upload->durability != DFS_DURABILITY_SYNC || (copies[i].flags & META_PLACED_DURABLE) != 0)
            tally.nodes[tally.counted++] = copies[i].node;
        tally.copies++;
        tally.durable += (copies[i].flags & META_PLACED_DURABLE) != 0;
    }
    return tally;
}

static bool has_receipt(const struct meta_upload *upload, uint32_t index)
{
    const struct meta_placed_copy *copies = meta_upload_copies(upload, index);

    for (uint32_t i = 0; i < upload->placed[index].copies_count; i++) {
        if ((copies[i].flags & META_PLACED_RECEIPT) != 0)
            return true;
    }
    return false;
}

static bool satisfies_ack(const struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index,
                          const struct tally *tally)
{
    return meta_ack_is_safe(meta, upload->ack, upload->copies_wanted, tally->nodes, tally->counted) &&
           (upload->ack != DFS_ACK_AVAILABLE || tally->counted + tally->absent == upload->placed[index].copies_count);
}

/* A block that was placed before a failover had its replicas, or the client would not have continued. */
static bool was_stored(const struct meta_upload *upload, uint32_t index, const struct tally *tally)
{
    return tally->stored >= meta_ack_least(upload->ack, upload->copies_wanted) || index < upload->placed_before;
}

struct meta_receipts_verdict meta_receipts_judge(const struct dfs_meta *meta, const struct meta_upload *upload,
                                                 bool once, uint32_t blocks, struct dfs_w_number *ret_lost)
{
    struct meta_receipts_verdict verdict = {.durable = blocks == 0 ? upload->copies_wanted : UINT8_MAX};
    const bool awaits_reports = upload->resumed && !meta_nodes_have_reported(meta);

    DFS_ASSERT(blocks <= upload->placed_count);
    for (uint32_t i = 0; i < blocks && verdict.lost < meta->config.bounds.lost; i++) {
        const struct tally tally = block_tally(meta, upload, i);
        const bool is_left_to_repair = once && was_stored(upload, i, &tally);
        const uint32_t needed = is_left_to_repair ? 1 : meta_ack_least(upload->ack, upload->copies_wanted);

        if (tally.durable < verdict.durable)
            verdict.durable = (uint8_t)tally.durable;
        if (satisfies_ack(meta, upload, i, &tally))
            continue;
        if (is_left_to_repair && tally.counted > 0 && (!awaits_reports || upload->ack == DFS_ACK_AVAILABLE)) {
            verdict.needs_repair = true;
        } else if ((tally.listed > 0 && tally.counted + tally.listed >= needed) || awaits_reports) {
            verdict.must_wait = true;
        } else {
            upload->placed[i].lost |= has_receipt(upload, i);
            ret_lost[verdict.lost++].value = i;
        }
    }
    return verdict;
}

/* A replica without a receipt: has its server reported it, so that it enters the map, and with which flags? One that
 * only an inventory names has to be read first, because an inventory has no checksums. */
static bool copy_is_reported(const struct dfs_meta *meta, const struct meta_placed_block *block,
                             const struct meta_placed_copy *copy, uint8_t *ret_flags)
{
    if ((copy->flags & (META_PLACED_STORED | META_PLACED_BAD)) == 0 ||
        !(meta_nodes_serves(meta, copy->node) || meta_nodes_is_early(meta, copy->node)) ||
        !meta_nodes_is_present(meta, copy->node, copy->confirmed))
        return false;
    if ((copy->flags & META_PLACED_UNREAD) != 0)
        *ret_flags = META_COPY_BAD | META_COPY_UNREAD;
    else if ((copy->flags & META_PLACED_BAD) != 0 || copy_is_wrong(block, copy))
        *ret_flags = META_COPY_BAD;
    else
        *ret_flags = (copy->flags & META_PLACED_CHECKED) != 0 ? 0 : META_COPY_DOUBTED;
    return true;
}

static void copy_enter(struct dfs_meta *meta, meta_block_no number, const struct meta_placed_block *block,
                       const struct meta_placed_copy *copy)
{
    uint8_t flags = (copy->flags & META_PLACED_DURABLE) != 0 ? META_COPY_DURABLE : 0;

    if (!copy_is_proved(meta, block, copy) && !copy_is_reported(meta, block, copy, &flags))
        return;
    (void)meta_blockmap_put(meta->map, number, copy->node, flags);
    if ((flags & META_COPY_DOUBTED) != 0)
        meta_copy_doubted(meta, number, copy->node);
}

/* The client had enough copies before this server answered. */
static bool copy_is_awaited(const struct dfs_meta *meta, const struct meta_upload *upload,
                            const struct meta_placed_copy *copy)
{
    return upload->ack == DFS_ACK_QUORUM && copy->flags == 0 && meta_nodes_serves(meta, copy->node) &&
           !meta_nodes_is_drained(meta, copy->node);
}

void meta_receipts_enter(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_version *version)
{
    DFS_ASSERT(version != NULL && version->file.blocks_count <= upload->placed_count);
    for (uint32_t i = 0; i < version->file.blocks_count; i++) {
        const struct meta_placed_block *block = &upload->placed[i];
        const struct meta_placed_copy *copies = meta_upload_copies(upload, i);

        bool is_awaited = false;

        for (uint32_t j = 0; j < block->copies_count; j++) {
            copy_enter(meta, meta_file_at(&version->file, i), block, &copies[j]);
            is_awaited = is_awaited || copy_is_awaited(meta, upload, &copies[j]);
        }
        if (is_awaited)
            meta_block_awaited(meta, meta_file_at(&version->file, i));
        else
            meta_block_changed(meta, meta_file_at(&version->file, i));
    }
}
