#include "core/meta/names/look_past.h"

#include "core/meta/names/details.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/view.h"

#include <string.h>

#define PAST_BYTES 36 /* with its place in `implied` */

struct meta_result meta_look_past(struct dfs_meta *meta, const struct meta_request *request,
                                  const struct dfs_m_look *body)
{
    struct meta_seen seen;
    const bool exists = meta_view_find(meta, request->view, request->in_view, (enum dfs_kind)body->kind, &seen);
    struct dfs_w_past past;
    struct dfs_w_details details;
    struct dfs_m_looked looked = {
        .pasts = &past, .pasts_count = 1, .details = &details, .details_count = body->wants_details};

    if (exists && !seen.past.is_folder && !meta_scope_allows(request->peer, "r", body->path))
        return meta_denied(meta); /* only a directory can be passed through */
    if (!exists)
        return meta_status(DFS_NOT_FOUND, NULL);
    meta_seen_describe(meta, request->peer, &seen, &looked.item, &looked.state, &past);
    looked.is_async = looked.state.is_async;
    if (body->wants_details != 0)
        details = meta_details_of_seen(meta, &seen, meta_scope_allows(request->peer, "r", body->path));
    return meta_answer(meta, request, &looked);
}

/* `folder`: the path that scopes know. */
static bool may_see(const struct meta_peer *peer, struct dfs_text folder, const struct meta_seen *seen,
                    bool *ret_is_readable)
{
    char text[META_VIEW_PATH_BYTES + DFS_PATH_BYTES_MAX + 1];
    size_t bytes = folder.count;

    if (bytes > 0) {
        memcpy(text, folder.at, bytes);
        text[bytes++] = '/';
    }
    memcpy(text + bytes, seen->name.at, seen->name.count);
    bytes += seen->name.count;
    *ret_is_readable = dfs_scope_allows(peer->claims.scope, 'r', text, bytes);
    return *ret_is_readable || (seen->past.is_folder && dfs_scope_leads_through(peer->claims.scope, text, bytes));
}

static void fill(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_read_folder *body,
                 struct meta_view view, struct dfs_m_folder_page *page)
{
    const bool filters = page->is_filtered != 0 && view.tick != DFS_TICK_INDEX;
    char buffer[DFS_PATH_BYTES_MAX + 1];
    struct meta_seen seen;
    size_t bytes = 0;
    uint64_t work = 0;

    for (struct dfs_text key = body->after; meta_view_next(meta, view, key, false, &seen);
         key = meta_seen_key(&seen, buffer)) {
        const uint32_t at = page->items_count;
        bool is_readable = page->is_filtered == 0;

        if (filters && !may_see(peer, body->path, &seen, &is_readable))
            continue;
        meta_seen_describe(meta, peer, &seen, &page->items[at], &page->states[at], &page->pasts[at]);
        bytes += META_ITEM_BYTES + PAST_BYTES + seen.name.count + page->items[at].target.count;
        page->more = at == meta_entries_max(meta, body->limit) ||
                     (page->details != NULL && !meta_details_afford(meta, &page->items[at], &work));
        if (page->details != NULL && page->more == 0) {
            page->details[at] = meta_details_of_seen(meta, &seen, is_readable);
            bytes += meta_details_bytes(&page->details[at]);
        }
        page->more |= bytes > META_PAGE_BYTES_MAX;
        if (page->more != 0)
            return;
        if (body->session == 0 && meta_past_is_implied(meta->ns, &seen.past))
            page->implied[page->implied_count++].value = at;
        page->states_count = page->pasts_count = ++page->items_count;
    }
}

struct meta_result meta_read_past_folder(struct dfs_meta *meta, const struct meta_request *request,
                                         const struct dfs_m_read_folder *body)
{
    const size_t room = (size_t)meta_entries_max(meta, body->limit) + 1;
    struct dfs_m_folder_page page = {.is_filtered = !meta_scope_allows(request->peer, "r", body->path)};
    struct meta_seen folder;
    struct dfs_w_past past;

    if (!meta_view_find(meta, request->view, request->in_view, DFS_KIND_ANY, &folder))
        return meta_status(DFS_NOT_FOUND, NULL);
    if (!folder.past.is_folder)
        return meta_status(DFS_NOT_A_FOLDER, NULL);
    page.items = dfs_arena_take(&meta->scratch, room, sizeof *page.items);
    page.states = dfs_arena_take(&meta->scratch, room, sizeof *page.states);
    page.pasts = dfs_arena_take(&meta->scratch, room, sizeof *page.pasts);
    page.implied = dfs_arena_take(&meta->scratch, room, sizeof *page.implied);
    DFS_ASSERT(page.items != NULL && page.states != NULL && page.pasts != NULL && page.implied != NULL);
    if (body->wants_details != 0) {
        page.details = dfs_arena_take(&meta->scratch, room, sizeof *page.details);
        DFS_ASSERT(page.details != NULL);
    }
    fill(meta, request->peer, body, folder.view, &page);
    page.details_count = page.details != NULL ? page.items_count : 0;
    meta_seen_describe(meta, request->peer, &folder, &page.folder, &page.folder_state, &past);
    page.folder.name = dfs_text_of("");
    return meta_answer(meta, request, &page);
}
