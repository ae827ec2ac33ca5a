#include "core/meta/state/blockmap.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

static_assert(sizeof(struct meta_block) == 72,
              "the size of struct meta_block has changed; update the documented memory use");
static_assert(sizeof(struct meta_extra) == 20,
              "the size of struct meta_extra has changed; update the documented memory use");
static_assert(META_COPIES_INLINE <= 4, "META_COPIES_INLINE must be at most 4, because a replica's index is stored "
                                       "in two bits");

/* What counts as bad for copies_bad. */
#define COPY_NOT_GOOD (META_COPY_BAD | META_COPY_DOUBTED)

/* Init and close ----------------------------------------------------------------------------------------- */

void meta_blockmap_init(struct meta_blockmap *map)
{
    *map = (struct meta_blockmap){.nodes = NULL};
    meta_pool_init(&map->blocks, sizeof(struct meta_block));
    meta_pool_init(&map->extras, sizeof(struct meta_extra));
    dfs_map_init(&map->stripes, offsetof(struct meta_stripe, block), sizeof(meta_block_no), 0);
}

void meta_blockmap_close(struct meta_blockmap *map)
{
    for (meta_block_no number = 1; map->stripes.count > 0; number++)
        dfs_free(dfs_map_remove(&map->stripes, &number));
    dfs_map_close(&map->stripes);
    meta_pool_close(&map->blocks);
    meta_pool_close(&map->extras);
    dfs_free(map->nodes);
    meta_blockmap_init(map);
}

uint64_t meta_blockmap_bytes(const struct meta_blockmap *map)
{
    return meta_pool_bytes(&map->blocks) + meta_pool_bytes(&map->extras) +
           (uint64_t)map->nodes_room * sizeof *map->nodes + map->list_bytes +
           map->stripes.count * (sizeof(struct meta_stripe) + 2 * sizeof(struct dfs_map_slot));
}

uint64_t meta_blockmap_stored(const struct meta_blockmap *map)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < map->nodes_room; i++)
        bytes += map->nodes[i].bytes;
    return bytes;
}

/* Blocks ------------------------------------------------------------------------------------------------- */

static uint64_t list_bytes(const struct meta_file *file)
{
    return file->blocks_count > 1 ? file->blocks_count * sizeof *file->blocks.many : 0;
}

static meta_block_no block_add(struct meta_blockmap *map, struct meta_file *file, uint32_t index,
                               const struct meta_extent *extent)
{
    const meta_block_no number = meta_pool_take(&map->blocks);
    struct meta_block *block = meta_blockmap_block(map, number);

    DFS_ASSERT(number <= META_BLOCKS_MAX);
    block->file = file;
    block->index = index;
    block->generation = extent->generation;
    block->length_bytes = extent->length_bytes;
    block->crc32c = extent->crc32c;
    map->distinct_bytes += block->length_bytes;
    return number;
}

void meta_blockmap_add(struct meta_blockmap *map, struct meta_file *file, const struct meta_extent *extents,
                       uint32_t count)
{
    DFS_ASSERT(file->blocks_count == 0);
    if (count == 0)
        return;
    file->blocks_count = count;
    map->list_bytes += list_bytes(file);
    if (count == 1) {
        file->blocks.one = block_add(map, file, 0, extents);
        return;
    }
    file->blocks.many = dfs_alloc(count * sizeof *file->blocks.many);
    for (uint32_t i = 0; i < count; i++)
        file->blocks.many[i] = block_add(map, file, i, &extents[i]);
}

void meta_blockmap_add_none(struct meta_blockmap *map, struct meta_file *file, uint32_t count)
{
    DFS_ASSERT(file->blocks_count == 0 && count > 0);
    file->blocks_count = count;
    map->list_bytes += list_bytes(file);
    if (count == 1)
        file->blocks.one = 0;
    else
        file->blocks.many = dfs_alloc_zero_array(count, sizeof *file->blocks.many);
}

static meta_block_no *place_of(struct meta_file *file, uint32_t index)
{
    DFS_ASSERT(index < file->blocks_count);
    return file->blocks_count == 1 ? &file->blocks.one : &file->blocks.many[index];
}

void meta_blockmap_add_one(struct meta_blockmap *map, struct meta_file *file, uint32_t index,
                           const struct meta_extent *extent)
{
    DFS_ASSERT(*place_of(file, index) == 0);
    *place_of(file, index) = block_add(map, file, index, extent);
}

static void copies_drop(struct meta_blockmap *map, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(map, number);
    meta_copy_no copy;

    while ((copy = meta_blockmap_first(map, number)) != 0)
        meta_blockmap_remove(map, copy);
    DFS_ASSERT(block->copies_count == 0 && block->copies_bad == 0);
}

struct meta_stripe *meta_stripe_add(struct meta_blockmap *map, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(map, number);

    if (block->generation > DFS_GENERATION_MAX || map->blocks.count + DFS_SHARDS > META_BLOCKS_MAX)
        return NULL;
    struct meta_stripe *stripe = dfs_alloc_zero(sizeof *stripe);

    stripe->block = number;
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        stripe->shards[i] = meta_pool_take(&map->blocks);
        stripe->targets[i] = META_NODE_NONE;
        *meta_blockmap_block(map, stripe->shards[i]) =
            (struct meta_block){.file = block->file,
                                .index = block->index,
                                .generation = dfs_shard_generation(block->generation, i),
                                .length_bytes = dfs_shard_bytes(block->length_bytes),
                                .crc32c = block->crc32c};
    }
    dfs_map_insert(&map->stripes, stripe);
    map->striped_bytes += block->length_bytes;
    return stripe;
}

void meta_stripe_dispute(struct meta_blockmap *map, struct meta_stripe *stripe, bool is_disputed)
{
    map->disputed_stripes = map->disputed_stripes - stripe->is_disputed + is_disputed;
    stripe->is_disputed = is_disputed;
}

void meta_stripe_drop(struct meta_blockmap *map, struct meta_stripe *stripe)
{
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        copies_drop(map, stripe->shards[i]);
        meta_pool_give(&map->blocks, stripe->shards[i]);
    }
    meta_stripe_dispute(map, stripe, false);
    map->striped_bytes -= meta_blockmap_block(map, stripe->block)->length_bytes;
    (void)dfs_map_remove(&map->stripes, &stripe->block);
    dfs_free(stripe);
}

void meta_blockmap_drop_one(struct meta_blockmap *map, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(map, number);
    struct meta_stripe *stripe = meta_stripe_of(map, number);

    if (stripe != NULL)
        meta_stripe_drop(map, stripe);
    copies_drop(map, number);
    DFS_ASSERT(map->distinct_bytes >= block->length_bytes);
    map->distinct_bytes -= block->length_bytes;
    *place_of(block->file, block->index) = 0;
    meta_pool_give(&map->blocks, number);
}

void meta_blockmap_drop(struct meta_blockmap *map, struct meta_file *file)
{
    if (file->blocks_count == 0)
        return;
    for (uint32_t i = 0; i < file->blocks_count; i++) {
        if (meta_file_at(file, i) != 0)
            meta_blockmap_drop_one(map, meta_file_at(file, i));
    }
    DFS_ASSERT(map->list_bytes >= list_bytes(file));
    map->list_bytes -= list_bytes(file);
    if (file->blocks_count > 1)
        dfs_free(file->blocks.many);
    file->blocks.many = NULL;
    file->blocks_count = 0;
}

/* Copies ------------------------------------------------------------------------------------------------- */

/* The first copy of a block at or behind this place. */
static meta_copy_no first_from(const struct meta_blockmap *map, meta_block_no number, uint32_t place)
{
    const struct meta_block *block = meta_blockmap_block(map, number);

    for (; place < META_COPIES_INLINE; place++) {
        if (block->copies[place].here)
            return number << 2 | place;
    }
    return block->extra == 0 ? 0 : block->extra | META_COPY_EXTRA;
}

meta_copy_no meta_blockmap_first(const struct meta_blockmap *map, meta_block_no block)
{
    return first_from(map, block, 0);
}

meta_copy_no meta_blockmap_next(const struct meta_blockmap *map, meta_copy_no number)
{
    if ((number & META_COPY_EXTRA) == 0)
        return first_from(map, number >> 2, (number & 3) + 1);
    const uint32_t next = meta_blockmap_extra(map, number)->next;

    return next == 0 ? 0 : next | META_COPY_EXTRA;
}

meta_copy_no meta_blockmap_stored_next(const struct meta_blockmap *map, meta_block_no block, meta_copy_no after)
{
    meta_copy_no next = after == 0 ? meta_blockmap_first(map, block) : meta_blockmap_next(map, after);
    const struct meta_stripe *stripe = next == 0 ? meta_stripe_of(map, block) : NULL;
    const meta_block_no last = after == 0 ? block : meta_copy_block(map, after);

    if (stripe == NULL)
        return next;
    for (uint32_t i = last == block ? 0 : dfs_shard_number(meta_blockmap_block(map, last)->generation) + 1;
         i < DFS_SHARDS && next == 0; i++)
        next = meta_blockmap_first(map, stripe->shards[i]);
    return next;
}

static struct meta_node_copies *node_copies(struct meta_blockmap *map, uint16_t node)
{
    DFS_ASSERT(node < DFS_NODES_MAX);
    if (node >= map->nodes_room) {
        uint32_t room = map->nodes_room == 0 ? 16 : map->nodes_room;

        while (room <= node)
            room *= 2;
        map->nodes = dfs_realloc_array(map->nodes, room, sizeof *map->nodes);
        memset(map->nodes + map->nodes_room, 0, (room - map->nodes_room) * sizeof *map->nodes);
        map->nodes_room = room;
    }
    return &map->nodes[node];
}

meta_copy_no meta_blockmap_find(const struct meta_blockmap *map, meta_block_no block, uint16_t node)
{
    meta_copy_no number = meta_blockmap_first(map, block);

    while (number != 0 && meta_blockmap_copy(map, number)->node != node)
        number = meta_blockmap_next(map, number);
    return number;
}

void meta_blockmap_flags(struct meta_blockmap *map, meta_copy_no number, uint8_t set, uint8_t clear)
{
    struct meta_copy *copy = meta_blockmap_copy(map, number);
    struct meta_block *block = meta_blockmap_block(map, meta_copy_block(map, number));

    if ((copy->flags & COPY_NOT_GOOD) != 0)
        block->copies_bad--;
    copy->flags = (uint8_t)((copy->flags & ~clear) | set);
    if ((copy->flags & COPY_NOT_GOOD) != 0)
        block->copies_bad++;
}

void meta_blockmap_closed(struct meta_blockmap *map, meta_copy_no number, bool stays_closed)
{
    struct meta_copy *copy = meta_blockmap_copy(map, number);

    if (copy->stays_closed == stays_closed)
        return;
    map->closed_count += stays_closed ? 1 : (uint64_t)-1;
    copy->stays_closed = stays_closed;
    copy->is_confirmed = false;
    copy->is_set_aside = false;
    copy->in_review = false;
}

/* The first free place of the block, or behind its extra ones. */
static meta_copy_no place_take(struct meta_blockmap *map, meta_block_no number)
{
    struct meta_block *block = meta_blockmap_block(map, number);
    uint32_t *link = &block->extra;

    for (uint32_t place = 0; place < META_COPIES_INLINE; place++) {
        if (!block->copies[place].here)
            return number << 2 | place;
    }
    while (*link != 0)
        link = &meta_blockmap_extra(map, *link)->next;
    *link = meta_pool_take(&map->extras);
    DFS_ASSERT(*link < META_COPY_EXTRA);
    meta_blockmap_extra(map, *link)->block = number;
    return *link | META_COPY_EXTRA;
}

static void place_give(struct meta_blockmap *map, meta_copy_no number)
{
    const uint32_t extra = number & ~META_COPY_EXTRA;
    uint32_t *link;

    if ((number & META_COPY_EXTRA) == 0) {
        *meta_blockmap_copy(map, number) = (struct meta_copy){.here = false};
        return;
    }
    link = &meta_blockmap_block(map, meta_copy_block(map, number))->extra;
    while (*link != extra) {
        DFS_ASSERT(*link != 0);
        link = &meta_blockmap_extra(map, *link)->next;
    }
    *link = meta_blockmap_extra(map, extra)->next;
    meta_pool_give(&map->extras, extra);
}

static meta_copy_no copy_add(struct meta_blockmap *map, meta_block_no block_number, uint16_t node)
{
    const meta_copy_no number = place_take(map, block_number);
    struct meta_copy *copy = meta_blockmap_copy(map, number);
    struct meta_block *block = meta_blockmap_block(map, block_number);
    struct meta_node_copies *of_node = node_copies(map, node);

    DFS_ASSERT(block->copies_count < UINT8_MAX); /* see meta_blockmap_has_room */
    block->copies_count++;
    map->copies_count++;
    *copy = (struct meta_copy){.here = true, .node = node, .node_next = of_node->first};
    if (of_node->first != 0)
        meta_blockmap_copy(map, of_node->first)->node_prev = number;
    of_node->first = number;
    of_node->count++;
    of_node->bytes += block->length_bytes;
    return number;
}

bool meta_blockmap_has_room(const struct meta_blockmap *map, meta_block_no block, uint16_t node)
{
    return meta_blockmap_block(map, block)->copies_count < UINT8_MAX - DFS_REPLICAS_MAX ||
           meta_blockmap_find(map, block, node) != 0;
}

meta_copy_no meta_blockmap_put(struct meta_blockmap *map, meta_block_no block, uint16_t node, uint8_t flags)
{
    meta_copy_no number = meta_blockmap_find(map, block, node);

    if (number == 0)
        number = copy_add(map, block, node);
    meta_blockmap_flags(map, number, flags, 0);
    return number;
}

void meta_blockmap_remove(struct meta_blockmap *map, meta_copy_no number)
{
    const struct meta_copy *copy = meta_blockmap_copy(map, number);
    struct meta_block *block = meta_blockmap_block(map, meta_copy_block(map, number));
    struct meta_node_copies *of_node = node_copies(map, copy->node);

    DFS_ASSERT(copy->here && block->copies_count > 0);
    block->copies_count--;
    map->copies_count--;
    if ((copy->flags & COPY_NOT_GOOD) != 0)
        block->copies_bad--;
    if (copy->node_prev != 0)
        meta_blockmap_copy(map, copy->node_prev)->node_next = copy->node_next;
    else
        of_node->first = copy->node_next;
    if (copy->node_next != 0)
        meta_blockmap_copy(map, copy->node_next)->node_prev = copy->node_prev;
    DFS_ASSERT(of_node->count > 0 && of_node->bytes >= block->length_bytes);
    of_node->count--;
    of_node->bytes -= block->length_bytes;
    meta_blockmap_closed(map, number, false);
    place_give(map, number);
}

/* Soundness ---------------------------------------------------------------------------------------------- */

static bool block_is_sound(const struct meta_blockmap *map, meta_block_no number, uint64_t *copies)
{
    const struct meta_block *block = meta_blockmap_block(map, number);
    uint32_t count = 0;
    uint32_t bad = 0;

    if (block->index >= block->file->blocks_count ||
        meta_file_block(map, block->file, block->index, block->generation) != number)
        return false;
    for (meta_copy_no at = meta_blockmap_first(map, number); at != 0; at = meta_blockmap_next(map, at)) {
        const struct meta_copy *copy = meta_blockmap_copy(map, at);

        if (!copy->here || meta_copy_block(map, at) != number || count > UINT8_MAX)
            return false;
        count++;
        bad += (copy->flags & COPY_NOT_GOOD) != 0;
    }
    *copies += count;
    return count == block->copies_count && bad == block->copies_bad;
}

static bool node_is_sound(const struct meta_blockmap *map, uint16_t node, uint64_t *copies)
{
    const struct meta_node_copies of_node = meta_blockmap_node(map, node);
    uint64_t bytes = 0;
    uint32_t count = 0;
    meta_copy_no prev = 0;

    for (meta_copy_no at = of_node.first; at != 0; at = meta_blockmap_copy(map, at)->node_next) {
        const struct meta_copy *copy = meta_blockmap_copy(map, at);

        if (copy->node != node || copy->node_prev != prev || count == of_node.count)
            return false;
        bytes += meta_blockmap_block(map, meta_copy_block(map, at))->length_bytes;
        count++;
        prev = at;
    }
    *copies += count;
    return count == of_node.count && bytes == of_node.bytes;
}

bool meta_blockmap_is_sound(const struct meta_blockmap *map)
{
    uint64_t of_blocks = 0;
    uint64_t of_nodes = 0;
    uint32_t blocks = 0;

    for (uint32_t i = 1; i <= map->blocks.used; i++) {
        if (meta_blockmap_block(map, i)->file == NULL)
            continue;
        blocks++;
        if (!block_is_sound(map, i, &of_blocks))
            return false;
    }
    for (uint32_t i = 0; i < map->nodes_room; i++) {
        if (!node_is_sound(map, (uint16_t)i, &of_nodes))
            return false;
    }
    return blocks == map->blocks.count && of_blocks == map->copies_count && of_nodes == map->copies_count;
}
