/*
 * LIST: paths by prefix in the order of their bytes, a page at a time; the whole tree below, or what lies in one folder.
 */
#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/state/order.h"
#include "core/meta/state/walk.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/view.h"

#include <string.h>

/* An entry on the wire without its path. */
#define ENTRY_BYTES 30

struct listing {
    struct dfs_meta *meta;
    const struct meta_peer *peer;
    const struct dfs_m_list *body;
    struct dfs_m_list_page *page;
    size_t bytes;
    uint32_t most;   /* entries of a page */
    uint32_t looked; /* at files and folders, shown to this client or not */
};

/* As memcmp; a beginning comes first. */
static int compare(struct dfs_text a, struct dfs_text b)
{
    const size_t common = a.count < b.count ? a.count : b.count;
    const int order = common == 0 ? 0 : memcmp(a.at, b.at, common);

    return order != 0 ? order : (a.count > b.count) - (a.count < b.count);
}

static bool begins_with(const char *text, size_t text_bytes, struct dfs_text prefix)
{
    return text_bytes >= prefix.count && (prefix.count == 0 || memcmp(text, prefix.at, prefix.count) == 0);
}

/* true: the page has no room for more, or took too long. */
static bool is_full(struct listing *listing)
{
    if (listing->looked++ < listing->meta->config.bounds.list_looks && listing->page->entries_count < listing->most)
        return false;
    listing->page->more = 1;
    return true;
}

/* false: it does not fit any more. `text` is the whole path; that of a folder ends in '/', and it has no version. */
static bool put(struct listing *listing, const struct meta_version *version, const char *text, size_t text_bytes)
{
    struct dfs_m_list_page *page = listing->page;
    struct dfs_w_entry *entry = &page->entries[page->entries_count];
    char *copy;

    listing->bytes += ENTRY_BYTES + text_bytes;
    if (listing->bytes > META_PAGE_BYTES_MAX) {
        page->more = 1;
        return false;
    }
    copy = dfs_arena_take(&listing->meta->scratch, text_bytes, 1);
    DFS_ASSERT(copy != NULL);
    memcpy(copy, text, text_bytes);
    *entry = (struct dfs_w_entry){.path = {.at = copy, .count = (uint32_t)text_bytes}};
    if (version != NULL) {
        entry->size_bytes = version->size_bytes;
        entry->version = version->version;
        entry->modified_ms = version->created_ms;
        entry->blocks = meta_version_blocks(listing->meta, version);
    }
    page->entries_count++;
    return true;
}

static bool add(struct listing *listing, const struct meta_path *path, const char *text, size_t text_bytes)
{
    const struct meta_version *current = path->is_folder ? NULL : meta_path_current(listing->meta->ns, path);

    if (!dfs_scope_allows(listing->peer->claims.scope, 'r', text, text_bytes - path->is_folder))
        return true;
    if (current != NULL && meta_version_is_reserved(current)) {
        listing->looked -= listing->page->entries_count == 0; /* a page without names cannot be continued */
        return true;
    }
    return put(listing, current, text, text_bytes);
}

static void list_tree(struct listing *listing)
{
    const struct dfs_m_list *body = listing->body;
    const bool is_later = compare(body->after, body->prefix) >= 0 && body->after.count > 0;
    const struct dfs_text from = is_later ? body->after : body->prefix;
    struct meta_walk walk;

    for (meta_walk_seek(&walk, listing->meta->ns, from.at, from.count, is_later);
         walk.path != NULL && begins_with(walk.text, walk.text_bytes, body->prefix); meta_walk_next(&walk)) {
        if (is_full(listing) || !add(listing, walk.path, walk.text, walk.text_bytes))
            return;
    }
}

/* Of the folder that a prefix names, with its '/'. */
static uint32_t folder_bytes(struct dfs_text prefix)
{
    while (prefix.count > 0 && prefix.at[prefix.count - 1] != '/')
        prefix.count--;
    return prefix.count;
}

/* What lies in a folder, and begins as the rest of the prefix behind the last '/' does. */
static void list_folder(struct listing *listing)
{
    const struct meta_namespace *ns = listing->meta->ns;
    const struct dfs_text prefix = listing->body->prefix;
    struct dfs_text after = listing->body->after;
    const uint32_t above = folder_bytes(prefix);
    const struct dfs_text rest = {.at = prefix.at + above, .count = prefix.count - above};
    const struct meta_folder *folder = meta_namespace_folder(ns, prefix.at, above == 0 ? 0 : above - 1);
    const struct meta_path *path;
    char text[DFS_PATH_BYTES_MAX + 1];

    if (folder == NULL || above == 1) /* no path begins with '/' */
        return;
    if (begins_with(after.at, after.count, (struct dfs_text){.at = prefix.at, .count = above})) {
        after.at += above;
        after.count -= above;
    } else if (compare(after, prefix) > 0) {
        return;
    } else {
        after.count = 0;
    }
    path = after.count > 0 && compare(after, rest) >= 0
               ? meta_order_above(&ns->paths, folder->first, after.at, after.count)
               : meta_order_at_least(&ns->paths, folder->first, rest.at, rest.count);
    if (above > 0)
        memcpy(text, prefix.at, above);
    for (; path != NULL && begins_with(path->text, path->text_bytes, rest); path = meta_order_next(&ns->paths, path)) {
        memcpy(text + above, path->text, path->text_bytes);
        text[above + path->text_bytes] = '/';
        if (is_full(listing) || !add(listing, path, text, above + path->text_bytes + path->is_folder))
            return;
    }
}

/* Snapshots ---------------------------------------------------------------------------------------------- */

struct past_listing {
    struct listing *listing;
    struct dfs_text rest; /* of the prefix, after its last slash */
    size_t above;         /* what precedes that, in `text` */
    char text[DFS_PATH_BYTES_MAX];
    bool is_too_long;
};

/* `path` is relative to the directory. false: the page ends here. */
static bool add_past(struct past_listing *past, const struct meta_seen *seen, struct dfs_text path)
{
    struct listing *listing = past->listing;

    if (!begins_with(path.at, path.count, past->rest) || is_full(listing))
        return false;
    past->is_too_long = past->above + path.count > sizeof past->text;
    if (past->is_too_long)
        return false;
    memcpy(past->text + past->above, path.at, path.count);
    if (!put(listing, meta_past_version(listing->meta->ns, &seen->past), past->text, past->above + path.count))
        return false;
    listing->page->entries[listing->page->entries_count - 1].version = seen->past.meaning.version;
    return true;
}

/* The scope covers the whole directory. false: a path is too long for the reply. */
static bool list_past(struct listing *listing, const struct meta_request *request)
{
    const struct dfs_text after = listing->body->after;
    const uint32_t above = folder_bytes(request->typed);
    const bool is_later = after.count > 0 && compare(after, request->typed) >= 0;
    struct past_listing past = {listing, {request->typed.at + above, request->typed.count - above}, .above = above};
    char buffer[DFS_PATH_BYTES_MAX + 1];
    struct meta_view_walk walk;
    struct meta_seen seen;

    if ((is_later && !begins_with(after.at, after.count, (struct dfs_text){request->typed.at, above})) ||
        !meta_view_find(listing->meta, request->view, request->in_view, DFS_KIND_FOLDER, &seen))
        return true;
    const struct meta_view view = seen.view;
    struct dfs_text key = is_later ? (struct dfs_text){after.at + above, after.count - above} : past.rest;

    memcpy(past.text, request->typed.at, above);
    if (listing->body->recursive != 0) {
        for (bool more = meta_view_walk_seek(&walk, listing->meta, view, key, !is_later); more;)
            more = add_past(&past, &walk.seen, (struct dfs_text){walk.text, (uint32_t)walk.text_bytes}) &&
                   meta_view_walk_next(&walk);
        return !past.is_too_long;
    }
    for (bool more = meta_view_next(listing->meta, view, key, !is_later, &seen); more;) {
        key = meta_seen_key(&seen, buffer);
        more = add_past(&past, &seen, key) && meta_view_next(listing->meta, view, key, false, &seen);
    }
    return !past.is_too_long;
}

struct meta_intent meta_intent_list(struct dfs_m_list *body)
{
    return (struct meta_intent){.target = {.path = &body->prefix,
                                           .modes = "r",
                                           .is_prefix = true,
                                           .past = META_ALSO_PAST_PREFIX,
                                           .reach = body->recursive != 0 ? META_REACH_TREE : META_REACH_NAME}};
}

struct meta_result meta_on_list(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_list *body)
{
    struct dfs_m_list_page page = {.entries = NULL};
    struct listing listing = {
        .meta = meta, .peer = request->peer, .body = body, .page = &page, .most = meta_entries_max(meta, body->limit)};

    page.entries = dfs_arena_take(&meta->scratch, (size_t)listing.most + 1, sizeof *page.entries);
    DFS_ASSERT(page.entries != NULL);
    if (request->view.tick != 0) {
        if (!list_past(&listing, request))
            return meta_status(DFS_TOO_LARGE, META_VIEW_PATH_TOO_LONG);
    } else if (body->recursive != 0) {
        list_tree(&listing);
    } else {
        list_folder(&listing);
    }
    if (page.more == 0 || page.entries_count > 0)
        return meta_answer(meta, request, &page);
    return meta_status(DFS_TOO_LARGE,
                       "cannot list this prefix: it matches too many entries that you have no permission to see; "
                       "add a trailing '/' to list one directory");
}
