#include "core/meta/state/tree_builder.h"

#include "core/base/mem.h"

#include <string.h>

struct meta_tree_builder *meta_builder_new(const struct meta_blockmap *map, uint32_t page_items, uint64_t last_id)
{
    struct meta_tree_builder *builder = dfs_alloc_zero(sizeof *builder);

    builder->map = map;
    builder->page_items = page_items;
    builder->last_id = last_id;
    return builder;
}

void meta_builder_free(struct meta_tree_builder *builder)
{
    if (builder == NULL)
        return;
    for (uint32_t i = 0; i < builder->pages_count; i++) {
        dfs_free(builder->pages[i].pieces);
        dfs_free(builder->pages[i].children);
    }
    dfs_free(builder->pages);
    dfs_free(builder);
}

/* Moves the first `count` waiting items of a level into a new page, and returns its ID. */
static uint64_t emit(struct meta_tree_builder *builder, uint32_t level, uint32_t count)
{
    struct meta_r_page page = {.id = ++builder->last_id, .level = (uint8_t)level};
    const size_t size = level == 0 ? sizeof *page.pieces : sizeof *page.children;
    uint8_t *waiting = level == 0 ? (uint8_t *)builder->pieces : (uint8_t *)builder->children[level];
    void *items = memcpy(dfs_alloc(count * size), waiting, count * size);

    DFS_ASSERT(level < META_PAGE_LEVELS);
    builder->counts[level] -= count;
    memmove(waiting, waiting + count * size, builder->counts[level] * size);
    if (level == 0) {
        page.pieces = items;
        page.pieces_count = count;
    } else {
        page.children = items;
        page.children_count = count;
    }
    builder->pages = dfs_grow_array(builder->pages, builder->pages_count, sizeof *builder->pages);
    builder->pages[builder->pages_count++] = page;
    return page.id;
}

static void add_child(struct meta_tree_builder *builder, uint32_t level, uint64_t id)
{
    builder->children[level][builder->counts[level]++].page = id;
    if (builder->counts[level] == 2 * builder->page_items)
        add_child(builder, level + 1, emit(builder, level, builder->page_items));
}

static void flush(struct meta_tree_builder *builder, uint32_t level)
{
    if (builder->counts[level] > builder->page_items)
        add_child(builder, level + 1, emit(builder, level, builder->counts[level] / 2));
    if (builder->counts[level] > 0)
        add_child(builder, level + 1, emit(builder, level, builder->counts[level]));
}

void meta_builder_add_piece(struct meta_tree_builder *builder, struct dfs_w_piece piece, bool is_async)
{
    meta_sums_add(&builder->sums, (struct meta_sums){1, piece.slice.length, is_async ? piece.slice.length : 0});
    builder->pieces_written++;
    builder->pieces[builder->counts[0]++] = piece;
    if (builder->counts[0] == 2 * builder->page_items)
        add_child(builder, 1, emit(builder, 0, builder->page_items));
}

void meta_builder_add_slice(struct meta_tree_builder *builder, struct meta_slice slice)
{
    meta_builder_add_piece(builder, meta_slice_piece(builder->map, &slice),
                           meta_slice_sums(builder->map, &slice).async_bytes > 0);
}

/* false: too few items wait before it to fill a page, so they need some of its own. */
static bool reuse(struct meta_tree_builder *builder, const struct meta_page *page)
{
    for (uint32_t level = 0; level <= page->level; level++) {
        if (builder->counts[level] > 0 && builder->counts[level] < builder->page_items / 2)
            return false;
        flush(builder, level);
    }
    meta_sums_add(&builder->sums, page->sums);
    add_child(builder, page->level + 1, page->id);
    return true;
}

/* The last page of each level may be nearly empty, and must not end up in the middle. */
static void add_page(struct meta_tree_builder *builder, const struct meta_page *page, struct dfs_w_span span,
                     bool may_reuse)
{
    if (page->to <= span.from || page->from >= span.to)
        return;
    if (may_reuse && page->from >= span.from && page->to <= span.to && reuse(builder, page))
        return;
    for (uint32_t i = 0; i < page->count; i++) {
        if (page->level > 0)
            add_page(builder, page->children[i], span, may_reuse || i + 1 < page->count);
        else if (meta_slice_end(&page->slices[i]) > span.from && page->slices[i].offset < span.to)
            meta_builder_add_slice(builder, meta_slice_clip(page->slices[i], span.from, span.to));
    }
}

void meta_builder_add_range(struct meta_tree_builder *builder, const struct meta_page *root, uint64_t from, uint64_t to,
                            bool is_last)
{
    if (root != NULL && from < to)
        add_page(builder, root, (struct dfs_w_span){from, to}, is_last);
}

uint64_t meta_builder_finish(struct meta_tree_builder *builder)
{
    for (uint32_t level = 1; builder->sums.slices > 0; level++) {
        uint32_t above = 0;

        flush(builder, level - 1);
        for (uint32_t i = level + 1; i <= META_PAGE_LEVELS; i++)
            above += builder->counts[i];
        if (above == 0 && builder->counts[level] == 1)
            return builder->children[level][0].page;
    }
    return 0;
}
