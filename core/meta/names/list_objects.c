/* LIST_OBJECTS: regular files and directories by prefix, in byte order, with some of their properties. */
#include "core/meta/admit/admit.h"
#include "core/meta/names/listing.h"
#include "core/meta/names/look_past.h"
#include "core/meta/tree/read.h"

#include <string.h>

static void walk(struct meta_listing *listing, const struct meta_path *name)
{
    char buffer[DFS_PATH_BYTES_MAX + 1];

    for (uint32_t looks = 0; name != NULL; looks++) {
        const struct dfs_text text = meta_listing_text(listing, name, buffer);

        if (!meta_text_begins_with(text, listing->body->prefix))
            return;
        const bool is_visible = !meta_listing_hides(listing, name) && meta_listing_may_see(listing, text);

        if (looks == listing->meta->config.bounds.list_looks ||
            (is_visible && !meta_listing_visit(listing, name, text))) {
            listing->page.more = 1;
            return;
        }
        name = meta_listing_step(listing, name, is_visible && name->is_folder && listing->body->recursive != 0);
    }
}

static void list(struct meta_listing *listing)
{
    const struct dfs_m_list_objects *body = listing->body;
    const uint32_t above = meta_text_directory_bytes(body->prefix);
    char buffer[DFS_PATH_BYTES_MAX + 2];
    struct dfs_text after = {buffer, body->after.count};

    if (above == 1) /* no path begins with '/' */
        return;
    if (above > 0)
        memcpy(buffer, body->prefix.at, above);
    buffer[above] = '?'; /* any name in that directory */
    listing->key = meta_key_of(listing->meta, (struct dfs_text){buffer, above + 1});
    if (meta_key_is_in_history(&listing->key))
        return;
    listing->top =
        meta_find(listing->meta, meta_folder_of((struct dfs_text){body->prefix.at, above}), DFS_KIND_FOLDER).folder;
    if (after.count > 0)
        memcpy(buffer, body->after.at, after.count);
    if (after.count > 0 && body->skips_below != 0)
        buffer[after.count++] = META_BEYOND_TEXT;
    if (meta_text_precedes(after, body->prefix))
        after.count = 0;
    if (after.count > 0 && !meta_text_begins_with(after, body->prefix))
        return;
    if (body->wants_versions != 0 && listing->key.top != NULL) {
        meta_list_versions(listing, after);
    } else if (listing->top != NULL && after.count == 0) {
        meta_listing_add_top(listing, above);
        walk(listing, meta_listing_first(listing, body->prefix, above));
    } else if (listing->top != NULL) {
        walk(listing, meta_listing_seek(listing, after, above));
    }
}

struct meta_intent meta_intent_list_objects(struct dfs_m_list_objects *body)
{
    return (struct meta_intent){.target = {.path = &body->prefix,
                                           .modes = "r",
                                           .is_prefix = true,
                                           .may_pass = true,
                                           .reach = body->recursive != 0 ? META_REACH_TREE : META_REACH_NAME}};
}

struct meta_result meta_on_list_objects(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_list_objects *body)
{
    struct meta_listing listing = {
        .meta = meta, .peer = request->peer, .body = body, .most = meta_entries_max(meta, body->limit)};

    listing.page.objects = dfs_arena_take(&meta->scratch, listing.most, sizeof *listing.page.objects);
    DFS_ASSERT(listing.page.objects != NULL);
    list(&listing);
    listing.page.now_ms = meta->wall / DFS_MILLISECONDS;
    if (listing.page.more == 0)
        listing.page.next = dfs_text_of("");
    else if (listing.page.next.count == 0)
        return meta_status(DFS_TOO_LARGE, "cannot list this prefix: it matches too many entries that you have no "
                                          "permission to see; list a longer prefix");
    return meta_answer(meta, request, &listing.page);
}
