/*
 * LOOK, READ_FOLDER and SPACE: what is at a path, what lies in a folder, and how much room there is.
 */
#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/multipart.h"
#include "core/meta/content/shortage.h"
#include "core/meta/content/truncation.h"
#include "core/meta/copies/ack.h"
#include "core/meta/names/details.h"
#include "core/meta/names/look_past.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/versions.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/state/order.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/history.h"
#include "core/meta/tree/object.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/usage.h"
#include "core/meta/tree/retention.h"

#include <string.h>

/* An account that may only write needs its bucket's inode, and the result of an upload that it completes again. */
static bool admits_writers(const struct dfs_m_look *body)
{
    return body->is_object != 0 &&
           (body->kind == DFS_KIND_FOLDER || (body->kind == DFS_KIND_FILE && body->upload.count > 0));
}

/* `version` NULL: nothing is at the path. */
static bool is_shown_to_writer(const struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_look *body,
                               const struct meta_version *version)
{
    if (!admits_writers(body) || !meta_scope_allows(peer, "w", body->path))
        return false;
    return version != NULL ? meta_multipart_has_stored(meta, peer, body->upload, version)
                           : body->kind == DFS_KIND_FOLDER;
}

struct meta_intent meta_intent_look(struct dfs_m_look *body)
{
    return (struct meta_intent){.session = &body->session,
                                .session_rule = META_SESSION_OPTIONAL,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "r",
                                           .admits_writers = admits_writers(body),
                                           .past = body->is_object != 0 ? META_LIVE_ONLY : META_ALSO_PAST,
                                           .within = body->within_count > 0 ? body->within : NULL,
                                           .may_be_file = true,
                                           .may_pass = true}};
}

/* Its code is 0 outside of versioned buckets. */
static struct meta_object_version find(const struct dfs_meta *meta, const struct dfs_m_look *body)
{
    const struct meta_key key = body->is_object != 0 ? meta_key_of(meta, body->path) : (struct meta_key){.top = NULL};
    const struct meta_object_version none = {.code = 0};

    if (meta_key_is_in_history(&key))
        return none;
    if (key.top != NULL && body->kind == DFS_KIND_FILE) {
        const struct meta_object_version version = meta_history_find(meta, &key, body->object_version);

        return (version.code & DFS_OBJECT_MARKER) == 0 || body->knows_versions != 0 ? version : none;
    }
    if (dfs_object_has_id(body->object_version))
        return none;
    const struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);

    return (struct meta_object_version){body->is_object != 0 ? meta_completion_shown(meta, found) : found, 0};
}

/* A mount then refuses to open it for writing, because shells ignore an error at close. */
static bool is_read_only(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *version)
{
    return !meta_claims_cover(meta, peer, 'w', version) || meta_inode_is_versioned(meta, version);
}

struct meta_result meta_on_look(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_look *body)
{
    if (request->view.tick != 0)
        return meta_look_past(meta, request, body);
    const struct meta_object_version object = find(meta, body);
    const struct meta_found found = object.found;
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];
    char retention[DFS_RETENTION_BYTES];
    struct dfs_w_details details;
    struct dfs_m_looked looked = {.properties = properties, .details = &details, .details_count = body->wants_details};

    if (body->is_object != 0 && body->within_count > 0)
        return meta_status(DFS_BAD_REQUEST, "snapshots contain no objects");
    if (found.folder == NULL && !meta_scope_allows(request->peer, "r", body->path) &&
        !is_shown_to_writer(meta, request->peer, body, found.version))
        return meta_denied(meta); /* only a directory can be passed through */
    if (!meta_found_is_any(&found) ||
        (body->is_object != 0 && found.version != NULL && !meta_version_is_regular(found.version))) {
        meta_reply_absent(meta, request->peer, request->id);
        return META_ANSWERED;
    }
    meta_item_of(meta, request->peer, &found, &looked.item);
    if (body->is_object != 0)
        looked.item.changed_ns =
            object.code != 0 ? meta_history_date_ns(meta, &object) : meta_object_date_ns(meta, &found);
    looked.object_version = object.code;
    const struct meta_r_bucket *bucket =
        found.folder != NULL ? meta_buckets_find(&meta->records->buckets, found.folder->number) : NULL;

    if (bucket != NULL)
        looked.versioning = bucket->versioning;
    looked.state = meta_state_of_found(meta, &found);
    if (found.version != NULL) {
        looked.state.is_read_only = is_read_only(meta, request->peer, found.version);
        looked.is_async = looked.state.is_async;
        looked.writer = body->is_object != 0 ? meta_version_account_name(meta, found.version) : dfs_text_of("");
        looked.was_truncated = meta_truncation_is_committed(meta, body->session, found.version->entry);
        found.version->marks |= body->session == 0 ? META_VERSION_SEEN : 0;
    }
    if (body->is_object != 0 && found.version != NULL)
        looked.properties_count = meta_version_properties(meta, found.version, properties);
    if (object.code != 0) {
        const struct meta_key key = meta_key_of(meta, body->path);

        meta_retention_show(&key, properties, looked.properties_count, retention);
    }
    if (body->wants_details != 0)
        details = meta_details_of(meta, &found, meta_scope_allows(request->peer, "r", body->path));
    looked.is_explicit = body->is_object != 0 && found.folder != NULL && meta_folder_is_key(found.folder);
    looked.reports_writers = body->is_object;
    const struct meta_path *name = found.folder != NULL && found.folder->path != 0
                                       ? meta_path_at(&meta->ns->paths, found.folder->path)
                                       : found.name;

    if (name != NULL && looked.state.is_removed == 0)
        looked.lease = meta_lease_grant(meta, meta_sessions_find(meta->sessions, body->session),
                                        meta_folder_at(&meta->ns->folders, name->folder));
    return meta_answer(meta, request, &looked);
}

/* `text` is the path of the folder, with '/' behind it unless it is the root. */
static bool may_see(const struct meta_peer *peer, const struct meta_path *path, char text[2 * DFS_PATH_BYTES_MAX + 2],
                    size_t folder_bytes)
{
    const size_t bytes = folder_bytes + path->text_bytes;

    memcpy(text + folder_bytes, path->text, path->text_bytes);
    return dfs_scope_allows(peer->claims.scope, 'r', text, bytes) ||
           (path->is_folder && dfs_scope_leads_through(peer->claims.scope, text, bytes));
}

/* Fills the page with what this client may see. */
static void page_fill(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_path *path,
                      const struct dfs_m_read_folder *body, uint32_t most, struct dfs_m_folder_page *page)
{
    const struct dfs_text folder = body->path;
    char text[2 * DFS_PATH_BYTES_MAX + 2];
    size_t above = folder.count;
    size_t bytes = 0;
    uint64_t work = 0;

    if (above > 0) {
        memcpy(text, folder.at, above);
        text[above++] = '/';
    }
    for (uint32_t looks = 0; path != NULL; path = meta_order_next(&meta->ns->paths, path)) {
        struct meta_found found = {.name = path};
        struct dfs_w_item *item = &page->items[page->items_count];

        if (looks++ == meta->config.bounds.list_looks || page->items_count == most) {
            page->more = 1;
            return;
        }
        if (!may_see(peer, path, text, above))
            continue;
        if (path->is_folder)
            found.folder = meta_folder_at(&meta->ns->folders, path->current);
        else
            found.version = meta_path_current(meta->ns, path);
        if (found.version != NULL && !meta_version_is_visible(meta, found.version, body->session)) {
            looks -= page->items_count == 0; /* a page without names cannot be continued */
            continue;
        }
        meta_item_of(meta, peer, &found, item);
        page->states[page->items_count] = meta_state_of_found(meta, &found);
        if (found.version != NULL)
            page->states[page->items_count].is_read_only = is_read_only(meta, peer, found.version);
        const bool is_implied = page->implied != NULL && found.folder != NULL && meta_folder_is_implied(found.folder);

        bytes += META_ITEM_BYTES + item->name.count + item->target.count + is_implied * sizeof *page->implied;
        const bool is_too_costly = page->details != NULL && !meta_details_afford(meta, item, &work);

        if (page->details != NULL && !is_too_costly) {
            page->details[page->items_count] = meta_details_of(
                meta, &found, dfs_scope_allows(peer->claims.scope, 'r', text, above + path->text_bytes));
            bytes += meta_details_bytes(&page->details[page->items_count]);
        }
        if (is_too_costly || bytes > META_PAGE_BYTES_MAX) {
            page->more = 1;
            return;
        }
        if (is_implied)
            page->implied[page->implied_count++].value = page->items_count;
        page->items_count++;
    }
}

struct meta_intent meta_intent_read_folder(struct dfs_m_read_folder *body)
{
    return (struct meta_intent){.session = &body->session,
                                .session_rule = META_SESSION_OPTIONAL,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "r",
                                           .reach = META_REACH_DIRECTORY,
                                           .past = META_ALSO_PAST,
                                           .within = body->within_count > 0 ? body->within : NULL,
                                           .may_pass = true}};
}

struct meta_result meta_on_read_folder(struct dfs_meta *meta, struct meta_request *request,
                                       const struct dfs_m_read_folder *body)
{
    if (request->view.tick != 0)
        return meta_read_past_folder(meta, request, body);
    const struct meta_found found = meta_find(meta, body->path, DFS_KIND_ANY);
    const uint32_t most = meta_entries_max(meta, body->limit);
    struct dfs_m_folder_page page = {.more = 0};

    if (found.folder == NULL)
        return meta_status(found.version != NULL ? DFS_NOT_A_FOLDER : DFS_NOT_FOUND, NULL);
    page.items = dfs_arena_take(&meta->scratch, (size_t)most + 1, sizeof *page.items);
    page.states = dfs_arena_take(&meta->scratch, (size_t)most + 1, sizeof *page.states);
    DFS_ASSERT(page.items != NULL && page.states != NULL);
    if (body->session == 0) {
        page.implied = dfs_arena_take(&meta->scratch, most, sizeof *page.implied);
        DFS_ASSERT(page.implied != NULL);
    }
    if (body->wants_details != 0) {
        page.details = dfs_arena_take(&meta->scratch, most, sizeof *page.details);
        DFS_ASSERT(page.details != NULL);
    }
    page_fill(meta, request->peer,
              meta_order_above(&meta->ns->paths, found.folder->first, body->after.at, body->after.count), body, most,
              &page);
    page.states_count = page.items_count;
    page.details_count = page.details != NULL ? page.items_count : 0;
    meta_item_of(meta, request->peer, &found, &page.folder);
    page.folder.name = dfs_text_of("");
    page.folder_state = meta_state_of_found(meta, &found);
    page.is_filtered = !dfs_scope_allows(request->peer->claims.scope, 'r', body->path.at, body->path.count);
    page.lease = meta_lease_grant_listed(meta, meta_sessions_find(meta->sessions, body->session), found.folder,
                                         page.items_count);
    if (page.more == 0 || page.items_count > 0)
        return meta_answer(meta, request, &page);
    return meta_status(DFS_TOO_LARGE,
                       "cannot list this directory: it has too many entries that you have no permission to see; "
                       "request the path that you need directly");
}

struct meta_intent meta_intent_space(struct dfs_m_space *body)
{
    /* `at` is not resolved, because a removed entry is no error for df. */
    return (struct meta_intent){.session = &body->session,
                                .session_rule = META_SESSION_OPTIONAL,
                                .target = {.path = body->at == 0 ? &body->path : NULL, .modes = ""}};
}

/* Before replication. Replicas understate it while some are missing, and accounts omit files from before quotas. */
static uint64_t used_bytes(const struct dfs_meta *meta)
{
    meta_total charged = 0;

    for (const struct meta_account *at = meta_accounts_from(&meta->ns->accounts, 0); at != NULL;
         at = meta_account_next(at))
        charged += at->usage.bytes;
    return dfs_max(meta_total_saturated(charged), meta_blockmap_stored(meta->map) / meta->config.replication);
}

struct meta_result meta_on_space(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_space *body)
{
    struct dfs_m_space_done done = {
        .usable_bytes = meta_ack_usable_bytes(meta),
        .files = meta->ns->versions.count - meta->ns->trash.count - meta->ns->nameless,
        .seals = meta->config.seals,
        .has_trash = 1,
        .trash = meta_trash_state(meta),
        .trash_versions = meta->ns->trash.count - meta->ns->retained,
        .trash_bytes = meta_total_saturated(meta->ns->trash_bytes - meta->ns->retained_bytes),
    };

    meta_quotas_for_space(meta, request->peer, body, &done);
    done.capacity_bytes = done.usable_bytes + used_bytes(meta);
    return meta_answer(meta, request, &done);
}
