/*
 * TRASH, PURGE and PURGE_FOLDER: versions and directories in the trash are listed, or deleted before their time.
 */
#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/expiry.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/trash.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/read.h"
#include "core/meta/copies/packing.h"

#include <string.h>

/* An entry and its DELETION on the wire, without their paths. */
#define ENTRY_BYTES 35
#define DELETION_BYTES 42
/* A cursor counts through the pool of removed versions, and from here through that of the folders. */
#define FOLDERS_CURSOR (UINT64_C(1) << 32)

struct listing {
    struct dfs_meta *meta;
    const struct meta_peer *peer;
    struct dfs_text prefix;
    struct dfs_m_trash_page page;
    size_t bytes;
    bool has_trees;
};

static bool is_readable(const struct listing *listing, const struct meta_path *name, struct dfs_text prefix)
{
    char path[DFS_PATH_BYTES_MAX];
    const size_t bytes = meta_path_write(listing->meta->ns, name, path);

    return bytes >= prefix.count && (prefix.count == 0 || memcmp(path, prefix.at, prefix.count) == 0) &&
           dfs_scope_allows(listing->peer->claims.scope, 'r', path, bytes);
}

static uint64_t wall_ms_at(const struct dfs_meta *meta, dfs_time_ns due)
{
    return (meta->wall + (due > meta->now ? due - meta->now : 0)) / DFS_MILLISECONDS;
}

static void add(struct listing *listing, const struct dfs_w_trashed *entry, const struct dfs_w_deletion *deletion)
{
    listing->page.versions[listing->page.versions_count++] = *entry;
    listing->bytes += ENTRY_BYTES + entry->path.count;
    if (!listing->has_trees)
        return;
    listing->page.deletions[listing->page.deletions_count++] = *deletion;
    listing->bytes += DELETION_BYTES + deletion->linked.count;
}

/* A present name of the version that the peer may see, or "". */
static struct dfs_text name_of(const struct listing *listing, const struct dfs_id *file)
{
    const struct meta_version *version = listing->has_trees ? meta_namespace_file(listing->meta->ns, file) : NULL;
    const struct meta_version *cursor = NULL;
    const struct meta_path *name;

    while (version != NULL && (name = meta_inode_next_name(listing->meta->ns, version, &cursor)) != NULL) {
        if (is_readable(listing, name, dfs_text_of("")))
            return meta_path_text(listing->meta, name);
    }
    return dfs_text_of("");
}

static void list_version(struct listing *listing, const struct meta_trash *trash)
{
    struct dfs_meta *meta = listing->meta;
    const struct meta_version *version = trash->version == 0 ? NULL : meta_version_at(meta->ns, trash->version);
    const struct meta_path *name = meta_version_is_public(version) ? meta_version_path(meta->ns, version) : NULL;

    if (name == NULL || !is_readable(listing, name, listing->prefix))
        return;
    const struct dfs_id *original = dfs_id_is_zero(&trash->original) ? &version->file.id : &trash->original;
    const struct dfs_w_trashed entry = {.path = meta_path_text(meta, name),
                                        .version = version->version,
                                        .size_bytes = version->size_bytes,
                                        .removed_ms = trash->removed_ms,
                                        .due_ms = wall_ms_at(meta, trash->due),
                                        .replaced = name->current != 0};

    add(listing, &entry,
        &(struct dfs_w_deletion){trash->parent_modified_ns, version->file.id, *original, name_of(listing, original)});
}

/* It counts as replaced if a file is in its way, and is linked to itself if names below it show it already. */
static void list_folder(struct listing *listing, const struct meta_folder *folder)
{
    struct dfs_meta *meta = listing->meta;
    const struct meta_path *name =
        folder->number != 0 && folder->trash != NULL ? meta_path_at(&meta->ns->paths, folder->path) : NULL;

    if (name == NULL || !is_readable(listing, name, listing->prefix))
        return;
    const struct dfs_w_trashed entry = {.path = meta_path_text(meta, name),
                                        .removed_ms = folder->trash->removed_ms,
                                        .due_ms = wall_ms_at(meta, meta_trash_folder_due(meta, folder)),
                                        .replaced = meta_folder_would_hide(meta->ns, folder)};

    add(listing, &entry,
        &(struct dfs_w_deletion){.parent_modified_ns = folder->trash->parent_modified_ns,
                                 .linked = meta_folder_is_shown(folder) ? entry.path : dfs_text_of("")});
}

/* The cursor of the next slot; 0: there is none. */
static uint64_t cursor_after(const struct listing *listing, uint64_t cursor)
{
    const struct meta_namespace *ns = listing->meta->ns;

    if (cursor < ns->trash.used)
        return cursor + 1;
    cursor = dfs_max(cursor, FOLDERS_CURSOR);
    return listing->has_trees && ns->folders.trash.count > 0 && cursor - FOLDERS_CURSOR < ns->folders.pool.used
               ? cursor + 1
               : 0;
}

/* Versions are found by their numbers in the pool: the tree of paths has only those with a current version. */
struct meta_intent meta_intent_trash(struct dfs_m_trash *body)
{
    return (struct meta_intent){
        .target = {.path = &body->prefix, .modes = "r", .is_prefix = true, .reach = META_REACH_TREE}};
}

struct meta_result meta_on_trash(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_trash *body)
{
    struct listing listing = {
        .meta = meta, .peer = request->peer, .prefix = body->prefix, .has_trees = body->wants_trees != 0};
    struct dfs_m_trash_page *page = &listing.page;
    uint32_t looks = 0;

    page->versions = dfs_arena_take(&meta->scratch, DFS_LIST_PAGE_MAX, sizeof *page->versions);
    page->deletions = dfs_arena_take(&meta->scratch, DFS_LIST_PAGE_MAX, sizeof *page->deletions);
    DFS_ASSERT(page->versions != NULL && page->deletions != NULL);
    for (uint64_t at = body->after; (at = cursor_after(&listing, at)) != 0; looks++) {
        if (looks == meta->config.bounds.list_looks || page->versions_count == DFS_LIST_PAGE_MAX ||
            listing.bytes > META_PAGE_BYTES_MAX - 2 * DFS_PATH_BYTES_MAX - ENTRY_BYTES - DELETION_BYTES) {
            page->next = at - 1;
            break;
        }
        if (at < FOLDERS_CURSOR)
            list_version(&listing, meta_trash_at(meta->ns, (meta_trash_no)at));
        else
            list_folder(&listing, meta_folder_at(&meta->ns->folders, (meta_folder_no)(at - FOLDERS_CURSOR)));
    }
    return meta_answer(meta, request, page);
}

struct meta_intent meta_intent_purge(struct dfs_m_purge *body)
{
    return (struct meta_intent){
        .operation = &body->operation, .appends = META_APPENDS_ALWAYS, .target = {.path = &body->path, .modes = "w"}};
}

struct meta_result meta_on_purge(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_purge *body)
{
    struct meta_version *version = meta_version_removed(meta, body->path, body->version);

    (void)request;
    if (version == NULL || version->trash == 0)
        return meta_status(DFS_NOT_FOUND, "no such version of this path in the trash");
    const uint64_t number = version->version;

    meta_version_purge(meta, version, META_PURGE_REQUESTED);
    meta_packing_hurry(meta);
    return (struct meta_result){.is_applied = true, .audit = "version purged from the trash", .version = number};
}

struct meta_intent meta_intent_purge_folder(struct dfs_m_purge_folder *body)
{
    return (struct meta_intent){
        .operation = &body->operation, .appends = META_APPENDS_ALWAYS, .target = {.path = &body->path, .modes = "w"}};
}

struct meta_result meta_on_purge_folder(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_purge_folder *body)
{
    const struct meta_folder *folder = meta_namespace_folder(meta->ns, body->path.at, body->path.count);

    (void)request;
    if (folder == NULL || folder->trash == NULL)
        return meta_status(DFS_NOT_FOUND, "the trash has no such directory");
    meta_append_group(meta);
    meta_folder_purge(meta, folder);
    return (struct meta_result){.is_applied = true, .audit = "folder purged from the trash"};
}
