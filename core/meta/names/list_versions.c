/* LIST_OBJECTS with versions: merges the keys of a bucket with those of its history, which are in the same order. */
#include "core/meta/names/listing.h"

#include "core/meta/state/order.h"
#include "core/meta/tree/read.h"

#include <string.h>

struct cursor {
    const struct meta_path *name; /* NULL: it has ended */
    struct dfs_text key;          /* the path of its key; that of a directory ends in '/' */
    bool is_key;                  /* otherwise the name is to be skipped */
    char buffer[DFS_PATH_BYTES_MAX + 1];
};

struct merge {
    struct meta_listing *listing;
    struct meta_listing *history; /* only for the walk */
    struct dfs_text old_prefix;   /* the prefix as the history has it */
    uint32_t old_above;
    struct cursor current;
    struct cursor old;
};

static struct meta_key key_at(const struct meta_listing *listing, struct dfs_text path)
{
    struct meta_key key = listing->key;

    key.path = path;
    return key;
}

static void set_current(struct merge *merge, const struct meta_path *name)
{
    struct cursor *cursor = &merge->current;

    cursor->name = name;
    if (name == NULL)
        return;
    cursor->key = meta_listing_text(merge->listing, name, cursor->buffer);
    cursor->is_key = !meta_listing_hides(merge->listing, name);
    if (!meta_text_begins_with(cursor->key, merge->listing->body->prefix))
        cursor->name = NULL;
}

static void set_old(struct merge *merge, const struct meta_path *name)
{
    struct cursor *cursor = &merge->old;
    uint64_t code;

    cursor->name = name;
    if (name == NULL)
        return;
    cursor->key = meta_listing_text(merge->listing, name, cursor->buffer);
    if (!meta_text_begins_with(cursor->key, merge->old_prefix))
        cursor->name = NULL;
    else
        cursor->is_key = meta_history_parse(cursor->buffer, &cursor->key.count, merge->listing->key.bucket_bytes,
                                            name->is_folder, &code);
}

/* Moves beyond all versions of this key. */
static void seek_old(struct merge *merge, struct dfs_text after)
{
    const struct meta_key key = key_at(merge->listing, after);
    char buffer[META_HISTORY_PATH_BYTES];
    struct dfs_text path = meta_history_path(&key, 0, buffer);

    buffer[path.count++] = ' ';
    buffer[path.count++] = ' ';
    buffer[path.count++] = META_BEYOND_TEXT;
    set_old(merge, meta_listing_seek(merge->history, path, merge->old_above));
}

/* Lists those whose order is below `before`. false: the page is full. */
static bool add_versions(struct meta_listing *listing, struct dfs_text path, uint64_t before)
{
    const struct meta_key key = key_at(listing, path);
    struct meta_object_version version = meta_history_find(listing->meta, &key, 0);

    if (dfs_object_order(version.code) >= before)
        version = meta_history_before(listing->meta, &key, before);
    while (version.code != 0) {
        const struct meta_object_version next =
            meta_history_before(listing->meta, &key, dfs_object_order(version.code));

        if (!meta_listing_add(listing, &version.found, version.code | (next.code == 0 ? DFS_OBJECT_OLDEST : 0), path))
            return false;
        meta_listing_advance(listing, path);
        listing->page.next_version = version.code;
        version = next;
    }
    meta_listing_advance(listing, path);
    return true;
}

/* The null version may be gone, and then all of the key's versions are listed rather than none. */
static bool resume_key(struct meta_listing *listing, struct dfs_text path)
{
    const struct meta_key key = key_at(listing, path);
    uint64_t code = listing->body->after_version;

    if (code == 0 || listing->body->skips_below != 0 || !meta_path_is_valid(path.at, path.count) ||
        meta_key_is_in_history(&key) || !meta_listing_may_see(listing, path) ||
        (listing->body->recursive == 0 &&
         meta_text_directory_bytes(path) != meta_text_directory_bytes(listing->body->prefix)))
        return true;
    if (dfs_object_order(code) == 0)
        code = meta_history_find(listing->meta, &key, code).code;
    return add_versions(listing, path, code != 0 ? dfs_object_order(code) : UINT64_MAX);
}

/* false: the page is full. */
static bool visit(struct merge *merge, const struct cursor *first)
{
    struct meta_listing *listing = merge->listing;

    if (!first->name->is_folder)
        return add_versions(listing, first->key, UINT64_MAX);
    if (first == &merge->current || listing->body->recursive == 0)
        return meta_listing_visit(listing, first->name, first->key);
    meta_listing_advance(listing, first->key);
    return true;
}

/* Passes the lowest name of the two cursors. false: the page is full. */
static bool take_next(struct merge *merge)
{
    struct cursor *current = &merge->current;
    struct cursor *old = &merge->old;

    if (old->name != NULL && !old->is_key) {
        set_old(merge, meta_listing_step(merge->history, old->name, false));
        return true;
    }
    const bool takes_current =
        current->name != NULL && (old->name == NULL || !meta_text_precedes(old->key, current->key));
    const bool takes_old = old->name != NULL && (current->name == NULL || !meta_text_precedes(current->key, old->key));
    const struct cursor *first = takes_current ? current : old;
    const bool is_visible = first->is_key && meta_listing_may_see(merge->listing, first->key);
    const bool enters = is_visible && first->name->is_folder && merge->listing->body->recursive != 0;

    if (is_visible && !visit(merge, first))
        return false;
    if (takes_old && old->name->is_folder)
        set_old(merge, meta_listing_step(merge->history, old->name, enters));
    else if (takes_old)
        seek_old(merge, old->key);
    if (takes_current)
        set_current(merge, meta_listing_step(merge->listing, current->name, enters));
    return true;
}

static void open_cursors(struct merge *merge, struct dfs_text after)
{
    struct meta_listing *listing = merge->listing;
    const uint32_t above = meta_text_directory_bytes(listing->body->prefix);

    if (listing->top != NULL && after.count == 0)
        meta_listing_add_top(listing, above);
    if (listing->top != NULL)
        set_current(merge, after.count == 0 ? meta_listing_first(listing, listing->body->prefix, above)
                                            : meta_listing_seek(listing, after, above));
    if (merge->history->top != NULL && after.count == 0)
        set_old(merge, meta_listing_first(merge->history, merge->old_prefix, merge->old_above));
    else if (merge->history->top != NULL)
        seek_old(merge, after);
}

void meta_list_versions(struct meta_listing *listing, struct dfs_text after)
{
    struct dfs_meta *meta = listing->meta;
    const struct meta_key prefix = key_at(listing, listing->body->prefix);
    struct meta_listing history = {.meta = meta, .body = listing->body};
    char buffer[META_HISTORY_PATH_BYTES];
    struct merge merge = {.listing = listing, .history = &history, .old_prefix = meta_history_path(&prefix, 0, buffer)};

    listing->page.versions = dfs_arena_take(&meta->scratch, listing->most, sizeof *listing->page.versions);
    DFS_ASSERT(listing->page.versions != NULL);
    merge.old_above = meta_text_directory_bytes(merge.old_prefix);
    if (merge.old_above <= DFS_PATH_BYTES_MAX)
        history.top = meta_find(meta, (struct dfs_text){buffer, merge.old_above - 1}, DFS_KIND_FOLDER).folder;
    open_cursors(&merge, after);
    listing->page.more = !resume_key(listing, after);
    for (uint32_t looks = 0; listing->page.more == 0 && (merge.current.name != NULL || merge.old.name != NULL); looks++)
        listing->page.more = looks == meta->config.bounds.list_looks || !take_next(&merge);
}
