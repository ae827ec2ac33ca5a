#include "core/meta/state/trees.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

static int compare_pages(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const uint64_t left = dfs_container_of_const(a, struct meta_page, by_id)->id;
    const uint64_t right = dfs_container_of_const(b, struct meta_page, by_id)->id;

    return (left > right) - (left < right);
}

static int compare_trees(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const meta_version_no left = dfs_container_of_const(a, struct meta_tree, by_version)->version;
    const meta_version_no right = dfs_container_of_const(b, struct meta_tree, by_version)->version;

    return (left > right) - (left < right);
}

void meta_trees_init(struct meta_trees *trees, const struct meta_namespace *ns, const struct meta_blockmap *map,
                     struct meta_layouts *layouts)
{
    *trees = (struct meta_trees){.ns = ns, .map = map, .layouts = layouts};
    dfs_avl_init(&trees->trees, compare_trees);
    dfs_avl_init(&trees->pages, compare_pages);
    dfs_list_init(&trees->pending);
}

void meta_trees_close(struct meta_trees *trees)
{
    while (trees->trees.root != NULL)
        meta_trees_drop(trees, dfs_container_of(trees->trees.root, struct meta_tree, by_version), NULL);
    meta_trees_drop_pending(trees);
    DFS_ASSERT(trees->pages.count == 0 && trees->items == 0);
}

uint64_t meta_trees_bytes(const struct meta_trees *trees)
{
    return trees->trees.count * sizeof(struct meta_tree) + trees->pages.count * sizeof(struct meta_page) +
           trees->items * sizeof(struct dfs_w_piece);
}

struct meta_tree *meta_trees_find(const struct meta_trees *trees, meta_version_no version)
{
    struct dfs_avl_node *node = dfs_avl_find(&trees->trees, &(struct meta_tree){.version = version}.by_version);

    return node == NULL ? NULL : dfs_container_of(node, struct meta_tree, by_version);
}

const struct meta_page *meta_trees_page_from(const struct meta_trees *trees, uint64_t id)
{
    struct dfs_avl_node *node = dfs_avl_at_least(&trees->pages, &(struct meta_page){.id = id}.by_id);

    return node == NULL ? NULL : dfs_container_of(node, struct meta_page, by_id);
}

static struct meta_page *page_find(const struct meta_trees *trees, uint64_t id)
{
    struct dfs_avl_node *node = dfs_avl_find(&trees->pages, &(struct meta_page){.id = id}.by_id);

    return node == NULL ? NULL : dfs_container_of(node, struct meta_page, by_id);
}

bool meta_trees_add_page(struct meta_trees *trees, const struct meta_r_page *record)
{
    const bool is_leaf = record->level == 0;
    const uint32_t count = is_leaf ? record->pieces_count : record->children_count;
    const size_t bytes = count * (is_leaf ? sizeof *record->pieces : sizeof *record->children);

    if (count == 0 || page_find(trees, record->id) != NULL)
        return count > 0;
    struct meta_page *page = dfs_alloc(sizeof *page);

    *page = (struct meta_page){.id = record->id, .level = record->level, .count = count, .names = dfs_alloc(bytes)};
    memcpy(page->names, is_leaf ? (const void *)record->pieces : record->children, bytes);
    (void)dfs_avl_insert(&trees->pages, &page->by_id);
    dfs_list_push(&trees->pending, &page->pending);
    trees->items += count;
    trees->newest = dfs_max(trees->newest, page->id);
    return true;
}

/* Also releases what a page holds whose resolution has failed halfway. */
static void page_free(struct meta_trees *trees, struct meta_page *page, struct meta_released *released)
{
    for (uint32_t i = 0; page->children != NULL && i < page->count && page->children[i] != NULL; i++) {
        if (--page->children[i]->holders == 0)
            page_free(trees, page->children[i], released);
    }
    for (uint32_t i = 0; page->slices != NULL && i < page->count && page->slices[i].block != 0; i++) {
        meta_layouts_release(trees->layouts, page->slices[i].block);
        if (released == NULL)
            continue;
        released->at = dfs_grow_array(released->at, released->count, sizeof *released->at);
        released->at[released->count++] = page->slices[i].block;
    }
    trees->items -= page->count;
    dfs_avl_remove(&trees->pages, &page->by_id);
    dfs_free(page->slices);
    dfs_free(page->children);
    dfs_free(page->names);
    dfs_free(page);
}

void meta_trees_drop_pending(struct meta_trees *trees)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&trees->pending)) != NULL)
        page_free(trees, dfs_container_of(at, struct meta_page, pending), NULL);
}

/* Accounts for the next item. false: it begins before the previous one ends. */
static bool page_extend(struct meta_page *page, uint64_t from, uint64_t to, struct meta_sums sums)
{
    const bool is_in_order = from >= page->to;

    if (page->sums.slices == 0)
        page->from = from;
    page->to = to;
    meta_sums_add(&page->sums, sums);
    return is_in_order;
}

static struct meta_traits slice_traits(const struct meta_blockmap *map, const struct meta_slice *slice)
{
    const struct meta_block *block = meta_blockmap_block(map, slice->block);
    struct meta_traits traits = meta_file_traits(block->file);

    traits.has_partial = slice->length != meta_block_bytes(block);
    return traits;
}

static bool leaf_resolve(struct meta_trees *trees, struct meta_page *page)
{
    const struct dfs_w_piece *piece = page->names;

    page->slices = dfs_alloc_zero_array(page->count, sizeof *page->slices);
    for (struct meta_slice *slice = page->slices; slice < page->slices + page->count; slice++, piece++) {
        const struct meta_version *origin = meta_namespace_file(trees->ns, &piece->file);
        const meta_block_no block =
            origin != NULL && piece->index < origin->file.blocks_count ? meta_file_at(&origin->file, piece->index) : 0;

        if (block == 0 ||
            piece->slice.skip + piece->slice.length > meta_block_bytes(meta_blockmap_block(trees->map, block)))
            return false;
        *slice = (struct meta_slice){piece->slice.offset, piece->slice.skip, piece->slice.length, block};
        meta_layouts_hold(trees->layouts, block);
        meta_traits_add(&page->traits, slice_traits(trees->map, slice));
        if (!page_extend(page, slice->offset, meta_slice_end(slice), meta_slice_sums(trees->map, slice)))
            return false;
    }
    return true;
}

/* Adds a holder, and resolves the page if it is pending. */
static bool page_hold(struct meta_trees *trees, struct meta_page *page)
{
    const struct dfs_w_child *names = page->names;

    if (page->holders++ > 0)
        return true;
    dfs_list_remove(&page->pending);
    if (page->level > 0)
        page->children = dfs_alloc_zero_array(page->count, sizeof(struct meta_page *));
    else if (!leaf_resolve(trees, page))
        return false;
    for (uint32_t i = 0; page->children != NULL && i < page->count; i++) {
        struct meta_page *child = page_find(trees, names[i].page);

        if (child == NULL || child->level != page->level - 1)
            return false;
        page->children[i] = child;
        if (!page_hold(trees, child) || !page_extend(page, child->from, child->to, child->sums))
            return false;
        meta_traits_add(&page->traits, child->traits);
    }
    dfs_free(page->names);
    page->names = NULL;
    return true;
}

struct meta_tree *meta_trees_assign(struct meta_trees *trees, meta_version_no version, uint64_t root_id)
{
    struct meta_tree *tree = meta_trees_find(trees, version);

    if (tree == NULL) {
        tree = dfs_alloc_zero(sizeof *tree);
        tree->version = version;
        (void)dfs_avl_insert(&trees->trees, &tree->by_version);
    }
    tree->root_id = root_id;
    return tree;
}

bool meta_trees_resolve(struct meta_trees *trees, struct meta_tree *tree)
{
    struct meta_page *root = page_find(trees, tree->root_id);

    if (root == NULL)
        return tree->root_id == 0 && tree->root == NULL;
    if (root == tree->root)
        return true;
    if (tree->root != NULL && tree->root->holders == 1)
        return false;
    if (tree->root != NULL)
        tree->root->holders--;
    tree->root = root;
    return page_hold(trees, root);
}

void meta_trees_drop(struct meta_trees *trees, struct meta_tree *tree, struct meta_released *released)
{
    if (tree->root != NULL && --tree->root->holders == 0)
        page_free(trees, tree->root, released);
    dfs_avl_remove(&trees->trees, &tree->by_version);
    dfs_free(tree);
}

/* The first child that ends after `offset`, which the page must do. */
static const struct meta_page *child_at(const struct meta_page *page, uint64_t offset)
{
    struct meta_page *const *child = page->children;

    while ((*child)->to <= offset)
        child++;
    return *child;
}

const struct meta_page *meta_page_seek(const struct meta_page *root, uint64_t offset, uint32_t *ret_place)
{
    const struct meta_page *page = root;

    if (root == NULL || root->to <= offset)
        return NULL;
    while (page->level > 0)
        page = child_at(page, offset);
    for (*ret_place = 0; meta_slice_end(&page->slices[*ret_place]) <= offset;)
        ++*ret_place;
    return page;
}

const struct meta_slice *meta_page_slice(const struct meta_page *root, uint64_t index)
{
    const struct meta_page *page = root;

    DFS_ASSERT(root != NULL && index < root->sums.slices);
    while (page->level > 0) {
        struct meta_page *const *child = page->children;

        for (; index >= (*child)->sums.slices; child++)
            index -= (*child)->sums.slices;
        page = *child;
    }
    return &page->slices[index];
}

uint64_t meta_pages_shared_to(const struct meta_page *left, const struct meta_page *right, uint64_t offset)
{
    if (left == NULL || right == NULL || left->to <= offset || right->to <= offset)
        return offset;
    while (left != right && left->level + right->level > 0) {
        if (left->level >= right->level)
            left = child_at(left, offset);
        else
            right = child_at(right, offset);
    }
    return left == right ? left->to : offset;
}

struct dfs_w_piece meta_slice_piece(const struct meta_blockmap *map, const struct meta_slice *slice)
{
    const struct meta_block *block = meta_blockmap_block(map, slice->block);

    return (struct dfs_w_piece){{slice->offset, slice->skip, slice->length}, block->file->id, block->index};
}

struct meta_sums meta_slice_sums(const struct meta_blockmap *map, const struct meta_slice *slice)
{
    const bool is_async = meta_blockmap_block(map, slice->block)->file->durability == DFS_DURABILITY_ASYNC;

    return (struct meta_sums){1, slice->length, is_async ? slice->length : 0};
}

void meta_sums_add(struct meta_sums *sums, struct meta_sums more)
{
    sums->slices += more.slices;
    sums->data_bytes += more.data_bytes;
    sums->async_bytes += more.async_bytes;
}

struct meta_traits meta_file_traits(const struct meta_file *file)
{
    const struct meta_version *origin = dfs_container_of_const(file, struct meta_version, file);

    return (struct meta_traits){.copies_wanted = file->copies_wanted,
                                .copies_least = file->copies_wanted,
                                .oldest_secret = (uint8_t)origin->secret};
}

void meta_traits_add(struct meta_traits *traits, struct meta_traits more)
{
    traits->copies_wanted = (uint8_t)dfs_max(traits->copies_wanted, more.copies_wanted);
    if (traits->copies_least == 0 || more.copies_least < traits->copies_least)
        traits->copies_least = more.copies_least;
    if (more.oldest_secret != 0 && (traits->oldest_secret == 0 || more.oldest_secret < traits->oldest_secret))
        traits->oldest_secret = more.oldest_secret;
    traits->has_partial |= more.has_partial;
}

struct meta_slice meta_slice_clip(struct meta_slice slice, uint64_t from, uint64_t to)
{
    const uint64_t first = dfs_max(from, slice.offset);
    const uint64_t end = dfs_min(to, meta_slice_end(&slice));

    DFS_ASSERT(first < end);
    return (struct meta_slice){first, slice.skip + (uint32_t)(first - slice.offset), (uint32_t)(end - first),
                               slice.block};
}
