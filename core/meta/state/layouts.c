#include "core/meta/state/layouts.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

/* Blocks for which one offset is kept. */
#define STEP 64

static uint64_t hash_of_layout(const void *owner, uint32_t number)
{
    const struct meta_layouts *layouts = owner;
    const struct meta_layout *layout = meta_pool_at(&layouts->layouts, number);

    return meta_index_hash(layout->version);
}

static uint32_t *chain_of_layout(const void *owner, uint32_t number)
{
    const struct meta_layouts *layouts = owner;
    struct meta_layout *layout = meta_pool_at(&layouts->layouts, number);

    return &layout->chain;
}

static uint64_t hash_of_shared(const void *owner, uint32_t number)
{
    const struct meta_layouts *layouts = owner;
    const struct meta_shared *shared = meta_pool_at(&layouts->shared, number);

    return meta_index_hash(shared->block);
}

static uint32_t *chain_of_shared(const void *owner, uint32_t number)
{
    const struct meta_layouts *layouts = owner;
    struct meta_shared *shared = meta_pool_at(&layouts->shared, number);

    return &shared->chain;
}

void meta_layouts_init(struct meta_layouts *layouts)
{
    *layouts = (struct meta_layouts){.list_bytes = 0};
    meta_pool_init(&layouts->layouts, sizeof(struct meta_layout));
    meta_pool_init(&layouts->shared, sizeof(struct meta_shared));
    meta_index_init(&layouts->by_version, layouts, hash_of_layout, chain_of_layout);
    meta_index_init(&layouts->by_block, layouts, hash_of_shared, chain_of_shared);
}

void meta_layouts_close(struct meta_layouts *layouts)
{
    for (uint32_t number = 1; number <= layouts->layouts.used; number++) {
        struct meta_layout *layout = meta_pool_at(&layouts->layouts, number);

        if (layout->version != 0)
            meta_layouts_drop(layouts, layout);
    }
    DFS_ASSERT(layouts->shared.count == 0);
    meta_index_close(&layouts->by_version);
    meta_index_close(&layouts->by_block);
    meta_pool_close(&layouts->layouts);
    meta_pool_close(&layouts->shared);
}

uint64_t meta_layouts_bytes(const struct meta_layouts *layouts)
{
    return meta_pool_bytes(&layouts->layouts) + meta_pool_bytes(&layouts->shared) + layouts->list_bytes +
           ((uint64_t)layouts->by_version.room + layouts->by_block.room) * sizeof layouts->by_block.heads[0];
}

static uint32_t number_of(const struct meta_layouts *layouts, meta_version_no version)
{
    uint32_t number = meta_index_first(&layouts->by_version, meta_index_hash(version));

    while (number != 0) {
        const struct meta_layout *layout = meta_pool_at(&layouts->layouts, number);

        if (layout->version == version)
            break;
        number = layout->chain;
    }
    return number;
}

struct meta_layout *meta_layouts_find(const struct meta_layouts *layouts, meta_version_no version)
{
    const uint32_t number = number_of(layouts, version);

    return number == 0 ? NULL : meta_pool_at(&layouts->layouts, number);
}

/* Holders -------------------------------------------------------------------------------------------------- */

static uint32_t shared_number(const struct meta_layouts *layouts, meta_block_no block)
{
    uint32_t number = meta_index_first(&layouts->by_block, meta_index_hash(block));

    while (number != 0) {
        const struct meta_shared *shared = meta_pool_at(&layouts->shared, number);

        if (shared->block == block)
            break;
        number = shared->chain;
    }
    return number;
}

uint32_t meta_layouts_holders(const struct meta_layouts *layouts, meta_block_no block)
{
    const uint32_t number = shared_number(layouts, block);
    const struct meta_shared *shared = number == 0 ? NULL : meta_pool_at(&layouts->shared, number);

    return shared == NULL ? 0 : shared->holders;
}

void meta_layouts_hold(struct meta_layouts *layouts, meta_block_no block)
{
    uint32_t number = shared_number(layouts, block);
    struct meta_shared *shared;

    DFS_ASSERT(block != 0);
    if (number == 0) {
        number = meta_pool_take(&layouts->shared);
        shared = meta_pool_at(&layouts->shared, number);
        shared->block = block;
        meta_index_add(&layouts->by_block, meta_index_hash(block), number);
    }
    shared = meta_pool_at(&layouts->shared, number);
    shared->holders++;
}

void meta_layouts_release(struct meta_layouts *layouts, meta_block_no block)
{
    const uint32_t number = shared_number(layouts, block);
    struct meta_shared *shared = meta_pool_at(&layouts->shared, number);

    DFS_ASSERT(number != 0 && shared->holders > 0);
    if (--shared->holders > 0)
        return;
    meta_index_remove(&layouts->by_block, meta_index_hash(block), number);
    meta_pool_give(&layouts->shared, number);
}

/* Layouts -------------------------------------------------------------------------------------------------- */

static uint64_t bytes_of(const struct meta_layout *layout)
{
    if (layout->runs != NULL)
        return layout->runs_count * sizeof *layout->runs;
    return layout->runs_count * sizeof *layout->parts + (layout->count / STEP + 1) * sizeof *layout->offsets;
}

static struct meta_layout *layout_new(struct meta_layouts *layouts, meta_version_no version)
{
    const uint32_t number = meta_pool_take(&layouts->layouts);
    struct meta_layout *layout = meta_pool_at(&layouts->layouts, number);

    DFS_ASSERT(version != 0 && meta_layouts_find(layouts, version) == NULL);
    layout->version = version;
    meta_index_add(&layouts->by_version, meta_index_hash(version), number);
    return layout;
}

/* Does `next` follow `block` in the file for which both were uploaded? */
static bool follows(const struct meta_block *next, const struct meta_block *block)
{
    return next->file == block->file && next->index == block->index + 1;
}

/* With ret_parts NULL it only counts them. */
static uint32_t parts_of(const struct meta_blockmap *map, const meta_block_no *blocks, uint32_t count,
                         struct meta_part *ret_parts)
{
    const struct meta_block *before = NULL;
    uint32_t parts = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct meta_block *block = meta_blockmap_block(map, blocks[i]);

        if (before == NULL || !follows(block, before)) {
            if (ret_parts != NULL)
                ret_parts[parts] = (struct meta_part){.file = block->file, .first = block->index, .at = i};
            parts++;
        }
        before = block;
    }
    return parts;
}

void meta_layouts_add(struct meta_layouts *layouts, const struct meta_blockmap *map, meta_version_no version,
                      const meta_block_no *blocks, uint32_t count)
{
    struct meta_layout *layout = layout_new(layouts, version);
    uint64_t offset = 0;

    DFS_ASSERT(count > 0);
    layout->count = count;
    layout->runs_count = parts_of(map, blocks, count, NULL);
    layout->parts = dfs_alloc(layout->runs_count * sizeof *layout->parts);
    (void)parts_of(map, blocks, count, layout->parts);
    layout->offsets = dfs_alloc_zero_array(count / STEP + 1, sizeof *layout->offsets);
    for (uint32_t i = 0; i < count; i++) {
        if (i % STEP == 0)
            layout->offsets[i / STEP] = offset;
        offset += meta_block_bytes(meta_blockmap_block(map, blocks[i]));
        meta_layouts_hold(layouts, blocks[i]);
    }
    layouts->list_bytes += bytes_of(layout);
}

void meta_layouts_add_runs(struct meta_layouts *layouts, meta_version_no version, const struct meta_run *runs,
                           uint32_t count)
{
    struct meta_layout *layout = layout_new(layouts, version);

    DFS_ASSERT(count > 0);
    layout->runs_count = count;
    layout->runs = dfs_alloc(count * sizeof *runs);
    memcpy(layout->runs, runs, count * sizeof *runs);
    layouts->list_bytes += bytes_of(layout);
}

void meta_layouts_drop(struct meta_layouts *layouts, struct meta_layout *layout)
{
    const uint32_t number = number_of(layouts, layout->version);

    layouts->list_bytes -= bytes_of(layout);
    for (uint32_t i = 0; i < layout->count; i++)
        meta_layouts_release(layouts, meta_layout_block(layout, i));
    dfs_free(layout->parts);
    dfs_free(layout->offsets);
    dfs_free(layout->runs);
    meta_index_remove(&layouts->by_version, meta_index_hash(layout->version), number);
    meta_pool_give(&layouts->layouts, number);
}

meta_block_no meta_layout_block(const struct meta_layout *layout, uint32_t index)
{
    uint32_t low = 0;
    uint32_t high = layout->runs_count; /* its part is one of low .. high-1 */

    DFS_ASSERT(index < layout->count && layout->parts != NULL);
    while (high - low > 1) {
        const uint32_t middle = low + (high - low) / 2;

        if (layout->parts[middle].at <= index)
            low = middle;
        else
            high = middle;
    }
    return meta_file_at(layout->parts[low].file, layout->parts[low].first + index - layout->parts[low].at);
}

uint64_t meta_layout_offset(const struct meta_layout *layout, const struct meta_blockmap *map, uint32_t index)
{
    uint32_t at = index / STEP * STEP;
    uint64_t offset;

    if (at == layout->count && at > 0) /* the end, behind a full step */
        at -= STEP;
    offset = layout->offsets[at / STEP];
    for (; at < index; at++)
        offset += meta_block_bytes(meta_blockmap_block(map, meta_layout_block(layout, at)));
    return offset;
}

struct meta_run meta_layout_run(const struct meta_layout *layout, uint32_t run)
{
    const struct meta_part *part = &layout->parts[run];
    const uint32_t end = run + 1 < layout->runs_count ? part[1].at : layout->count;

    return (struct meta_run){.file = part->file->id, .first = part->first, .count = end - part->at};
}
