#include "apps/cli/snapshot/tree.h"

#include "core/base/mem.h"
#include "core/wire/snapshot.h"

#include <stdio.h>
#include <stdlib.h>

/* Items ------------------------------------------------------------------------------------------------------------ */

const char *tree_path(const char *directory, const char *path, char ret_path[TREE_PATH_BYTES])
{
    const int bytes = (int)strlen(path) - (path[0] != '\0' && tree_is_directory(path));

    (void)snprintf(ret_path, TREE_PATH_BYTES, "%s%s%.*s", directory, directory[0] != '\0' && bytes > 0 ? "/" : "",
                   bytes, path);
    return ret_path;
}

/* How a request names an item. */
struct address {
    char path[TREE_PATH_BYTES];
    struct dfs_w_past within;
    uint32_t within_count;
    uint8_t kind;
};

static void address_of(const struct tree *tree, const char *path, const struct tree_item *item, struct address *ret_at)
{
    const char *slash = strrchr(path, '/');

    ret_at->within = item->past;
    ret_at->within_count = item->past.tick != 0;
    ret_at->kind = tree_is_directory(path) ? DFS_KIND_FOLDER : DFS_KIND_FILE;
    if (item->past.tick != 0)
        (void)tree_path("", slash != NULL ? slash + 1 : path, ret_at->path);
    else
        (void)tree_path(tree->path, path, ret_at->path);
}

static char *join_text(const char *before, struct dfs_text text, const char *after)
{
    const size_t bytes = strlen(before) + text.count + strlen(after) + 1;
    char *all = dfs_alloc(bytes);

    (void)snprintf(all, bytes, "%s%.*s%s", before, (int)text.count, text.at, after);
    return all;
}

static struct tree_item item_of(const struct dfs_w_item *item, const struct dfs_w_state *state,
                                const struct dfs_w_past *past)
{
    return (struct tree_item){.kind = item->kind,
                              .has_xattrs = state->has_xattrs != 0,
                              .has_holes = state->hole_bytes > 0,
                              .other_names = state->other_names,
                              .past = past != NULL ? *past : (struct dfs_w_past){.entry = item->entry},
                              .attributes = item->attributes,
                              .size_bytes = item->size_bytes,
                              .version = item->version,
                              .file = item->file,
                              .target = item->kind == DFS_KIND_LINK ? join_text("", item->target, "") : NULL};
}

static void take_item(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;

    *(struct tree_item *)ctx = item_of(&looked->item, &looked->state, looked->pasts_count > 0 ? looked->pasts : NULL);
}

enum dfs_status tree_look(const struct tree *tree, const char *path, struct tree_item *ret_item)
{
    struct dfs_w_past within = tree->root.past;
    char full[TREE_PATH_BYTES];
    const struct dfs_m_look look = {.path = dfs_text_of(tree_path(within.tick != 0 ? "" : tree->path, path, full)),
                                    .kind = tree_is_directory(path) ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                    .within = &within,
                                    .within_count = within.tick != 0};

    *ret_item = (struct tree_item){.kind = DFS_KIND_ANY};
    return remote_call(tree->remote, DFS_CLIENT_LOOK, &look, take_item, ret_item);
}

enum dfs_status tree_open(const struct remote *remote, const char *directory, const struct tree_snapshot *snapshot,
                          struct tree *ret_tree)
{
    struct tree_item root;

    *ret_tree = (struct tree){.remote = remote, .path = directory};
    if (snapshot != NULL)
        ret_tree->root.past = (struct dfs_w_past){.tick = snapshot->tick, .folder = snapshot->folder};
    const enum dfs_status status = tree_look(ret_tree, "", &root);

    ret_tree->root = root;
    if (status == DFS_OK && root.past.tick == DFS_TICK_INDEX)
        return fault_set(DFS_BAD_USAGE, "this is the list of snapshots; name one of them");
    return status;
}

/* Listings --------------------------------------------------------------------------------------------------------- */

struct pages {
    const char *path;
    struct tree_listing *listing;
    char after[DFS_PATH_BYTES_MAX + 2];
    bool more;
    bool is_partial;
};

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    struct pages *pages = ctx;
    struct tree_listing *listing = pages->listing;
    const struct dfs_m_folder_page *page = result->message;

    pages->more = page->more != 0 && page->items_count > 0;
    pages->is_partial = page->is_filtered != 0 || page->states_count != page->items_count;
    for (uint32_t i = 0, implied = 0; i < page->items_count && !pages->is_partial; i++) {
        const struct dfs_w_item *item = &page->items[i];
        const char *end = item->kind == DFS_KIND_FOLDER ? "/" : "";

        (void)snprintf(pages->after, sizeof pages->after, "%.*s%s", (int)item->name.count, item->name.at, end);
        if (page->states[i].is_reserved != 0)
            continue;
        listing->at = dfs_grow_array(listing->at, listing->count, sizeof *listing->at);
        listing->at[listing->count++] =
            (struct tree_entry){join_text(pages->path, item->name, end),
                                item_of(item, &page->states[i], i < page->pasts_count ? &page->pasts[i] : NULL)};
        if (implied < page->implied_count && page->implied[implied].value == i) {
            listing->at[listing->count - 1].item.is_implied = true;
            implied++;
        }
    }
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct tree_entry *)a)->path, ((const struct tree_entry *)b)->path);
}

enum dfs_status tree_list(const struct tree *tree, const char *path, const struct tree_item *directory,
                          struct tree_listing *ret_listing)
{
    struct pages pages = {.path = path, .listing = ret_listing, .more = directory->kind == DFS_KIND_FOLDER};
    enum dfs_status status = DFS_OK;
    struct address at;

    *ret_listing = (struct tree_listing){.at = NULL};
    if (pages.more)
        address_of(tree, path, directory, &at);
    while (status == DFS_OK && pages.more && !pages.is_partial) {
        const struct dfs_m_read_folder request = {.path = dfs_text_of(at.path),
                                                  .after = dfs_text_of(pages.after),
                                                  .limit = DFS_LIST_PAGE_MAX,
                                                  .within = &at.within,
                                                  .within_count = at.within_count};

        status = remote_call(tree->remote, DFS_CLIENT_READ_FOLDER, &request, take_page, &pages);
    }
    if (pages.is_partial)
        return fault_set(DFS_DENIED, "your account may read only part of this directory, or the server is too old");
    if (ret_listing->count > 0)
        qsort(ret_listing->at, ret_listing->count, sizeof *ret_listing->at, by_path);
    return status;
}

void tree_listing_close(struct tree_listing *listing)
{
    for (size_t i = 0; i < listing->count; i++) {
        dfs_free(listing->at[i].path);
        dfs_free(listing->at[i].item.target);
    }
    dfs_free(listing->at);
}

/* Extended attributes and properties ------------------------------------------------------------------------------- */

static void take_xattrs(void *ctx, const struct dfs_client_result *result)
{
    struct dfs_xattrs_text *xattrs = ctx;
    const struct dfs_m_xattrs_done *done = result->message;

    xattrs->count = done->xattrs.count;
    if (xattrs->count > 0)
        memcpy(xattrs->at, done->xattrs.at, xattrs->count);
}

enum dfs_status tree_xattrs(const struct tree *tree, const char *path, const struct tree_item *item,
                            struct dfs_xattrs_text *ret_xattrs)
{
    struct address at;

    ret_xattrs->count = 0;
    if (!item->has_xattrs)
        return DFS_OK;
    address_of(tree, path, item, &at);
    const struct dfs_m_xattrs request = {
        .path = dfs_text_of(at.path), .kind = at.kind, .within = &at.within, .within_count = at.within_count};

    return remote_call(tree->remote, DFS_CLIENT_XATTRS, &request, take_xattrs, ret_xattrs);
}

static void take_properties(void *ctx, const struct dfs_client_result *result)
{
    lib_properties_keep(ctx, result->message);
}

enum dfs_status tree_properties(const struct tree *tree, const char *path, const struct tree_item *item,
                                struct lib_kept_properties *ret_properties)
{
    struct address at;

    ret_properties->count = 0;
    if (item->kind != DFS_KIND_FILE)
        return DFS_OK;
    address_of(tree, path, item, &at);
    struct dfs_m_properties request = {.path = dfs_text_of(at.path),
                                       .version = at.within_count > 0 ? 0 : item->version,
                                       .within = &at.within,
                                       .within_count = at.within_count};
    const enum dfs_status status =
        remote_call(tree->remote, DFS_CLIENT_PROPERTIES, &request, take_properties, ret_properties);

    if (status != DFS_NOT_FOUND || request.version == 0)
        return status;
    /* A mount's edits leave no version in the trash. The file may exist, but its properties are of other bytes. */
    request.version = 0;
    return remote_call(tree->remote, DFS_CLIENT_PROPERTIES, &request, NULL, NULL);
}
