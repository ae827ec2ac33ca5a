#include "core/data/store/index.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/data/store/block_file.h"
#include "core/data/store/rejected.h"
#include "core/wire/grant.h"
#include "core/base/minmax.h"
#include "core/wire/shard.h"

#define NAME_BYTES 96 /* what a block's name takes in a directory of ext4 */

static_assert(sizeof(struct dfs_block_id) == DFS_ID_BYTES + 8,
              "struct dfs_block_id is used as a hash key, so it must have no padding");

void data_index_init(struct data_index *index, struct data_server *server, struct data_changes *changes,
                     struct data_packs *packs)
{
    *index = (struct data_index){.server = server, .changes = changes, .room = packs->room, .packs = packs};
    dfs_order_init(&index->blocks);
    dfs_map_init(&index->by_id, offsetof(struct data_block, id), sizeof(struct dfs_block_id), 0);
}

void data_index_close(struct data_index *index)
{
    data_index_forget(index);
    dfs_map_close(&index->by_id);
}

/* Find --------------------------------------------------------------------------------------------------- */

struct data_block *data_block_find(const struct data_index *index, const struct dfs_block_id *id)
{
    return dfs_map_find(&index->by_id, id);
}

static struct data_block *block_of(struct dfs_list *link)
{
    return link == NULL ? NULL : dfs_container_of(link, struct data_block, order);
}

struct data_block *data_block_next(struct data_index *index, const struct data_block *block)
{
    return block_of(dfs_order_next(&index->blocks, block == NULL ? NULL : &block->order));
}

struct data_block *data_block_behind(const struct dfs_mark *mark)
{
    return block_of(dfs_mark_next(mark));
}

struct data_block *data_block_before(const struct dfs_mark *mark)
{
    return block_of(dfs_mark_item(mark));
}

void data_block_file_name(const struct data_block *block, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    if (block->place.pack != 0)
        (void)data_pack_name(block->place.pack, ret_name);
    else
        dfs_block_name(&block->id, ret_name);
}

void data_block_read(const struct data_index *index, struct dfs_list *owner_list, data_io_done *done, void *owner,
                     uint64_t tag, struct dfs_disk_op op)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_block_id id;
    const struct data_block *block =
        index->packed_bytes > 0 && dfs_block_name_parse(op.name, &id) ? data_block_find(index, &id) : NULL;

    DFS_ASSERT(op.verb == DFS_DISK_READ);
    if (block != NULL && block->place.pack != 0) {
        op.name = data_pack_name(block->place.pack, name);
        op.offset += block->place.offset + DATA_ENTRY_BYTES;
    }
    data_io_submit(index->server, owner_list, done, owner, tag, op);
}

/* Space -------------------------------------------------------------------------------------------------- */

void data_index_measured(const struct data_index *index, const struct dfs_disk_done *done)
{
    struct data_packs *packs = index->packs;

    data_packs_review_by(packs, index->server->now); /* space may have become short */
    data_room_measured(index->room, done, index->bytes - index->packed_bytes + packs->bytes,
                       packs->bytes > 0 && packs->reserve == DATA_RESERVE_NONE ? data_packs_reserve_bytes(packs) : 0);
}

uint64_t data_index_overhead(const struct data_index *index)
{
    const struct data_packs *packs = index->packs;

    return index->allocated_bytes + packs->bytes + (packs->bytes > 0 ? data_packs_reserve_bytes(packs) : 0) -
           index->data_bytes;
}

/* Insert and drop ---------------------------------------------------------------------------------------- */

/* Adds the block to the digest of all blocks, or takes it out. An invalid file is in no inventory, so it does not count. */
static void digest_toggle(struct data_index *index, const struct data_block *block, bool adds)
{
    const struct dfs_w_block named = data_w_block(&block->id);

    if (block->length_bytes == 0)
        return;
    DFS_ASSERT(adds || index->good_count > 0);
    index->digest ^= dfs_block_digest(&named, block->length_bytes);
    index->good_count += adds ? 1 : (uint64_t)-1;
}

/* Adds the block to the sums of bytes, or with a `sign` of -1 subtracts it. */
static void count_bytes(struct data_index *index, const struct data_block *block, int64_t sign)
{
    index->bytes += (uint64_t)(sign * block->file_bytes);
    index->data_bytes += (uint64_t)(sign * block->length_bytes);
    index->shards_count += (uint64_t)(sign * dfs_generation_is_shard(block->id.generation));
    if (block->place.pack == 0) {
        index->allocated_bytes += (uint64_t)(sign * (data_page_end(block->file_bytes) + NAME_BYTES));
        return;
    }
    index->packed_bytes += (uint64_t)(sign * block->file_bytes);
    data_pack_get(index->packs, block->place.pack)->block_bytes +=
        (uint32_t)(sign * data_packed_bytes(block->length_bytes));
}

static struct data_block *block_insert(struct data_index *index, const struct dfs_block_id *id, uint32_t length_bytes,
                                       uint64_t file_bytes, struct data_place place)
{
    struct data_block *block = dfs_alloc_zero(sizeof *block);

    block->id = *id;
    block->length_bytes = length_bytes;
    block->file_bytes = (uint32_t)dfs_min(file_bytes, INT32_MAX);
    block->place = place;
    dfs_list_init(&block->order);
    if (length_bytes > 0) {
        dfs_order_push(&index->blocks, &block->order);
    } else {
        dfs_order_push_front(&index->blocks, &block->order); /* where invalid.c looks */
        block->bad = true;
        index->invalid_count++;
    }
    dfs_map_insert(&index->by_id, block);
    count_bytes(index, block, 1);
    digest_toggle(index, block, true);
    return block;
}

static void block_free(struct data_index *index, struct data_block *block)
{
    DFS_ASSERT(index->bytes >= block->file_bytes);
    digest_toggle(index, block, false);
    index->invalid_count -= block->length_bytes == 0;
    count_bytes(index, block, -1);
    dfs_order_remove(&index->blocks, &block->order);
    (void)dfs_map_remove(&index->by_id, &block->id);
    dfs_free(block);
}

void data_index_forget(struct data_index *index)
{
    struct data_block *block;

    index->listing++;
    while ((block = data_block_next(index, NULL)) != NULL)
        block_free(index, block);
    DFS_ASSERT(index->bytes == 0 && index->good_count == 0 && index->invalid_count == 0 && index->digest == 0);
}

void data_index_take(struct data_index *index, struct data_index *from)
{
    struct data_block *block;

    data_index_close(index);
    index->by_id = from->by_id;
    index->invalid_count = from->invalid_count;
    index->has_unsynced |= from->has_unsynced;
    while ((block = data_block_next(from, NULL)) != NULL) {
        dfs_order_remove(&from->blocks, &block->order);
        dfs_order_push(&index->blocks, &block->order);
        count_bytes(from, block, -1);
        count_bytes(index, block, 1);
    }
    index->good_count = from->good_count;
    index->digest = from->digest;
    data_index_init(from, from->server, from->changes, from->packs);
}

/* Follow the disk ---------------------------------------------------------------------------------------- */

void data_block_listed(struct data_index *index, const struct dfs_block_id *id, uint64_t file_bytes, bool unsynced,
                       struct data_place place)
{
    block_insert(index, id, data_length_of_file(file_bytes), file_bytes, place)->durable = !unsynced;
    index->has_unsynced |= unsynced;
}

void data_block_invalid(struct data_index *index, const struct dfs_block_id *id, uint64_t file_bytes)
{
    (void)block_insert(index, id, 0, file_bytes, (struct data_place){0});
}

void data_block_unlist(struct data_index *index, struct data_block *block)
{
    if (block->place.pack != 0)
        data_pack_note_death(index->packs, data_pack_get(index->packs, block->place.pack),
                             (struct data_death){block->place.offset, block->length_bytes}, block->is_overridden);
    block_free(index, block);
}

void data_block_move(struct data_index *index, struct data_block *block, struct data_place place)
{
    count_bytes(index, block, -1);
    block->place = place;
    block->durable = true;
    block->audit = 0;
    count_bytes(index, block, 1);
}

/* Its file was removed or replaced. */
static void block_gone(struct data_index *index, struct data_block *block)
{
    if (block->rejected)
        data_rejected_remove(index->server, &block->id);
    if (block->place.pack == 0) /* otherwise a rewrite frees the space */
        data_room_give(index->room, block->file_bytes);
    data_block_unlist(index, block);
}

void data_block_added(struct data_index *index, const struct dfs_block_id *id, uint32_t length_bytes, uint32_t crc,
                      bool durable, struct data_place place)
{
    const uint64_t file_bytes = (uint64_t)length_bytes + data_footer_bytes(length_bytes);
    struct data_block *block = data_block_find(index, id);

    /* Two writes of the same bytes: the first one counts, durable or not. */
    if (block != NULL && data_block_is_good(block))
        return;
    if (block != NULL) { /* the bad copy was replaced */
        if (block->length_bytes > 0)
            (void)data_change(index->changes, DFS_CHANGE_REMOVED, id, block->length_bytes, 0);
        block_gone(index, block);
    }
    block = block_insert(index, id, length_bytes, file_bytes, place);
    block->durable = durable;
    index->has_unsynced |= !durable;
    block->proved = true;
    block->published = true;
    block->crc = crc;
    block->change = data_change(index->changes, DFS_CHANGE_ADDED, id, length_bytes, crc);

    const struct dfs_trace trace = {.kind = DFS_TRACE_PUBLISHED,
                                    .node = index->server->config.node,
                                    .block = *id,
                                    .a = length_bytes,
                                    .b = block->change};
    dfs_trace_put(&index->server->env, &trace);
}

void data_block_say_replaced(struct data_index *index, struct data_block *block)
{
    if (block->change != 0)
        return;
    DFS_ASSERT(block->published);
    (void)data_change(index->changes, DFS_CHANGE_REMOVED, &block->id, block->length_bytes, 0);
    block->change = data_change(index->changes, DFS_CHANGE_ADDED, &block->id, block->length_bytes, block->crc);
}

void data_block_removed(struct data_index *index, struct data_block *block)
{
    const struct dfs_block_id id = block->id;
    const uint32_t length_bytes = block->length_bytes;
    struct dfs_trace trace = {.kind = DFS_TRACE_DELETED, .node = index->server->config.node, .block = id};

    DFS_ASSERT(data_block_find(index, &id) == block);
    block_gone(index, block);
    if (length_bytes > 0) /* otherwise metadata never heard of it */
        trace.b = data_change(index->changes, DFS_CHANGE_REMOVED, &id, length_bytes, 0);
    dfs_trace_put(&index->server->env, &trace);
}

void data_block_reject(struct data_index *index, const struct dfs_block_id *id)
{
    struct data_block *block = data_block_find(index, id);

    if (block == NULL || block->removing)
        return;
    if (!block->rejected)
        data_rejected_store(index->server, id);
    block->rejected = true;
    data_block_say_rejected(index, block);
}

void data_block_say_rejected(struct data_index *index, const struct data_block *block)
{
    if (block->rejected && !block->bad)
        (void)data_change(index->changes, DFS_CHANGE_BAD, &block->id, block->length_bytes, DFS_BLOCK_LOST);
}

void data_block_say_bad(struct data_server *server, const struct dfs_block_id *id, enum dfs_status status)
{
    const struct dfs_trace trace = {
        .kind = DFS_TRACE_BLOCK_BAD, .status = status, .node = server->config.node, .block = *id};

    server->counters.blocks_bad++;
    dfs_trace_put(&server->env, &trace);
}

void data_index_renumber(struct data_index *index)
{
    for (struct data_block *block = data_block_next(index, NULL); block != NULL; block = data_block_next(index, block))
        block->change = 0;
}
