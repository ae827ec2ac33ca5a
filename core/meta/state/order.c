#include "core/meta/state/order.h"

#include "core/base/assert.h"

#include <string.h>

/* No sound tree of 2^32 nodes is higher. */
#define HEIGHT_MAX 46

/* Bytes: the one at `at`, or -1 behind the end ---------------------------------------------------------------------- */

static int byte_of(const struct meta_path *path, size_t at)
{
    if (at < path->text_bytes)
        return (uint8_t)path->text[at];
    return at == path->text_bytes && path->is_folder ? '/' : -1;
}

int meta_order_compare(const struct meta_path *path, const char *text, size_t bytes)
{
    size_t at = path->text_bytes < bytes ? path->text_bytes : bytes;
    int order = at == 0 ? 0 : memcmp(path->text, text, at);

    for (int other = 0; order == 0 && other >= 0; at++) {
        other = at < bytes ? (uint8_t)text[at] : -1;
        order = byte_of(path, at) - other;
    }
    return order;
}

static int compare(const struct meta_path *a, const struct meta_path *b)
{
    size_t at = a->text_bytes < b->text_bytes ? a->text_bytes : b->text_bytes;
    int order = memcmp(a->text, b->text, at);

    for (int other = 0; order == 0 && other >= 0; at++) {
        other = byte_of(b, at);
        order = byte_of(a, at) - other;
    }
    return order;
}

/* Balance: as in core/base/avl.c, with numbers --------------------------------------------------------------------- */

static int height_of(const struct meta_paths *paths, meta_path_no number)
{
    return number == 0 ? 0 : meta_path_at(paths, number)->height;
}

/* Above zero: the right side is higher. */
static int lean_of(const struct meta_paths *paths, meta_path_no number)
{
    const struct meta_path *path = meta_path_at(paths, number);

    return height_of(paths, path->right) - height_of(paths, path->left);
}

static void measure(const struct meta_paths *paths, meta_path_no number)
{
    struct meta_path *path = meta_path_at(paths, number);
    const int left = height_of(paths, path->left);
    const int right = height_of(paths, path->right);

    path->height = (unsigned)(1 + (left > right ? left : right)) & 0x7fu;
}

/* `with` (or 0) takes the place of `number` below its parent. */
static void replace(const struct meta_paths *paths, meta_path_no *root, meta_path_no number, meta_path_no with)
{
    const meta_path_no above = meta_path_at(paths, number)->parent;

    if (above == 0) {
        *root = with;
    } else {
        struct meta_path *parent = meta_path_at(paths, above);

        if (parent->left == number)
            parent->left = with;
        else
            parent->right = with;
    }
    if (with != 0)
        meta_path_at(paths, with)->parent = above;
}

static void adopt_left(const struct meta_paths *paths, meta_path_no number, meta_path_no child)
{
    meta_path_at(paths, number)->left = child;
    if (child != 0)
        meta_path_at(paths, child)->parent = number;
}

static void adopt_right(const struct meta_paths *paths, meta_path_no number, meta_path_no child)
{
    meta_path_at(paths, number)->right = child;
    if (child != 0)
        meta_path_at(paths, child)->parent = number;
}

/* The right child becomes the parent; returned. */
static meta_path_no rotate_left(const struct meta_paths *paths, meta_path_no *root, meta_path_no number)
{
    const meta_path_no top = meta_path_at(paths, number)->right;

    replace(paths, root, number, top);
    adopt_right(paths, number, meta_path_at(paths, top)->left);
    adopt_left(paths, top, number);
    measure(paths, number);
    measure(paths, top);
    return top;
}

static meta_path_no rotate_right(const struct meta_paths *paths, meta_path_no *root, meta_path_no number)
{
    const meta_path_no top = meta_path_at(paths, number)->left;

    replace(paths, root, number, top);
    adopt_left(paths, number, meta_path_at(paths, top)->right);
    adopt_right(paths, top, number);
    measure(paths, number);
    measure(paths, top);
    return top;
}

/* Both sides are balanced and differ by at most two; returns what stands in its place, balanced. */
static meta_path_no balance(const struct meta_paths *paths, meta_path_no *root, meta_path_no number)
{
    const struct meta_path *path = meta_path_at(paths, number);
    const int lean = lean_of(paths, number);

    if (lean > 1) {
        if (lean_of(paths, path->right) < 0)
            (void)rotate_right(paths, root, path->right);
        return rotate_left(paths, root, number);
    }
    if (lean < -1) {
        if (lean_of(paths, path->left) > 0)
            (void)rotate_left(paths, root, path->left);
        return rotate_right(paths, root, number);
    }
    measure(paths, number);
    return number;
}

/* From the lowest whose side has changed up to where the height is what it was. */
static void balance_up(const struct meta_paths *paths, meta_path_no *root, meta_path_no number)
{
    while (number != 0) {
        const uint8_t before = meta_path_at(paths, number)->height;

        number = balance(paths, root, number);
        if (meta_path_at(paths, number)->height == before)
            return;
        number = meta_path_at(paths, number)->parent;
    }
}

/* The order -------------------------------------------------------------------------------------------------------- */

/* A name often spans two cache lines, which would otherwise be loaded one after the other. */
__attribute__((always_inline)) static inline void prefetch(const struct meta_paths *paths, meta_path_no number)
{
    if (number == 0)
        return;
    const struct meta_path *path = meta_path_at(paths, number);

    __builtin_prefetch(path);
    __builtin_prefetch(path->text);
}

void meta_order_enter(const struct meta_paths *paths, meta_path_no *root, meta_path_no number)
{
    struct meta_path *path = meta_path_at(paths, number);
    meta_path_no *place = root;
    meta_path_no parent = 0;

    while (*place != 0) {
        struct meta_path *at = meta_path_at(paths, *place);

        /* The search needs one child, and rebalancing the other. */
        prefetch(paths, at->left);
        prefetch(paths, at->right);
        const int order = compare(at, path);

        DFS_ASSERT(order != 0);
        parent = *place;
        place = order > 0 ? &at->left : &at->right;
    }
    path->left = 0;
    path->right = 0;
    path->parent = parent;
    path->height = 1;
    *place = number;
    balance_up(paths, root, parent);
}

static meta_path_no leftmost(const struct meta_paths *paths, meta_path_no number)
{
    while (meta_path_at(paths, number)->left != 0)
        number = meta_path_at(paths, number)->left;
    return number;
}

void meta_order_leave(const struct meta_paths *paths, meta_path_no *root, meta_path_no number)
{
    struct meta_path *path = meta_path_at(paths, number);
    meta_path_no changed; /* the lowest whose side has changed */

    if (path->left == 0 || path->right == 0) {
        changed = path->parent;
        replace(paths, root, number, path->left != 0 ? path->left : path->right);
    } else {
        const meta_path_no heir = leftmost(paths, path->right);
        struct meta_path *heir_path = meta_path_at(paths, heir);

        changed = heir_path->parent == number ? heir : heir_path->parent;
        replace(paths, root, heir, heir_path->right);
        replace(paths, root, number, heir);
        adopt_left(paths, heir, path->left);
        adopt_right(paths, heir, path->right);
        heir_path->height = path->height;
    }
    path->left = 0;
    path->right = 0;
    path->parent = 0;
    path->height = 0;
    balance_up(paths, root, changed);
}

struct meta_path *meta_order_at_least(const struct meta_paths *paths, meta_path_no root, const char *text, size_t bytes)
{
    meta_path_no number = root;
    struct meta_path *best = NULL;

    while (number != 0) {
        struct meta_path *path = meta_path_at(paths, number);
        const int order = meta_order_compare(path, text, bytes);

        if (order == 0)
            return path;
        if (order > 0)
            best = path;
        number = order > 0 ? path->left : path->right;
    }
    return best;
}

struct meta_path *meta_order_next(const struct meta_paths *paths, const struct meta_path *path)
{
    if (path->right != 0)
        return meta_path_at(paths, leftmost(paths, path->right));
    while (path->parent != 0) {
        struct meta_path *parent = meta_path_at(paths, path->parent);

        if (parent->right == 0 || meta_path_at(paths, parent->right) != path)
            return parent;
        path = parent;
    }
    return NULL;
}

struct meta_path *meta_order_above(const struct meta_paths *paths, meta_path_no root, const char *text, size_t bytes)
{
    struct meta_path *path = meta_order_at_least(paths, root, text, bytes);

    return path != NULL && meta_order_compare(path, text, bytes) == 0 ? meta_order_next(paths, path) : path;
}

/* Soundness -------------------------------------------------------------------------------------------------------- */

struct walk {
    const struct meta_paths *paths;
    const struct meta_path *last; /* the one before, in order */
    uint32_t count;
};

/* Ends for any graph: a node is entered from its parent only, and not below HEIGHT_MAX. */
static bool is_sound_below(struct walk *walk, meta_path_no number, meta_path_no parent, int depth)
{
    const struct meta_path *path;

    if (number == 0)
        return true;
    path = meta_path_at(walk->paths, number);
    if (path->parent != parent || depth > HEIGHT_MAX || !is_sound_below(walk, path->left, number, depth + 1))
        return false;
    if (walk->last != NULL && compare(walk->last, path) >= 0)
        return false;
    walk->last = path;
    walk->count++;
    if (!is_sound_below(walk, path->right, number, depth + 1))
        return false;
    const int lean = lean_of(walk->paths, number);

    return lean >= -1 && lean <= 1 && path->height == 1 + height_of(walk->paths, lean > 0 ? path->right : path->left);
}

uint32_t meta_order_count(const struct meta_paths *paths, meta_path_no root)
{
    struct walk walk = {.paths = paths};

    return is_sound_below(&walk, root, 0, 1) ? walk.count : UINT32_MAX;
}
