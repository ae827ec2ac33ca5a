/*
 * TRASH and PURGE: removed and replaced versions, which wait for trash_keep, are listed, or deleted for good before their time.
 */
#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/expiry.h"
#include "core/meta/tree/read.h"

#include <string.h>

/* An entry on the wire without its path. */
#define ENTRY_BYTES 35

/* NULL: this number of the pool is free, or the sender may not see it. */
static const struct meta_version *version_shown(const struct dfs_meta *meta, const struct meta_peer *peer,
                                                struct dfs_text prefix, meta_trash_no number)
{
    const struct meta_trash *trash = meta_trash_at(meta->ns, number);
    const struct meta_version *version = trash->version == 0 ? NULL : meta_version_at(meta->ns, trash->version);

    if (!meta_version_is_public(version))
        return NULL;
    char path[DFS_PATH_BYTES_MAX];
    const size_t bytes = meta_path_write(meta->ns, meta_version_path(meta->ns, version), path);

    return bytes >= prefix.count && (prefix.count == 0 || memcmp(path, prefix.at, prefix.count) == 0) &&
                   dfs_scope_allows(peer->claims.scope, 'r', path, bytes)
               ? version
               : NULL;
}

static void entry_fill(struct dfs_meta *meta, const struct meta_version *version, struct dfs_w_trashed *ret_entry)
{
    const struct meta_path *path = meta_version_path(meta->ns, version);
    const struct meta_trash *trash = meta_trash_at(meta->ns, version->trash);
    const dfs_duration_ns left = trash->due > meta->now ? trash->due - meta->now : 0;

    *ret_entry = (struct dfs_w_trashed){.path = meta_path_text(meta, path),
                                        .version = version->version,
                                        .size_bytes = version->size_bytes,
                                        .removed_ms = trash->removed_ms,
                                        .due_ms = (meta->wall + left) / DFS_MILLISECONDS,
                                        .replaced = path->current != 0};
}

/* Versions are found by their numbers in the pool: the tree of paths has only those with a current version. */
struct meta_intent meta_intent_trash(struct dfs_m_trash *body)
{
    return (struct meta_intent){
        .target = {.path = &body->prefix, .modes = "r", .is_prefix = true, .reach = META_REACH_TREE}};
}

struct meta_result meta_on_trash(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_trash *body)
{
    const uint32_t used = meta->ns->trash.used;
    struct dfs_m_trash_page page = {.next = 0};
    uint64_t number = body->after;
    size_t bytes = 0;

    page.versions = dfs_arena_take(&meta->scratch, DFS_LIST_PAGE_MAX, sizeof *page.versions);
    DFS_ASSERT(page.versions != NULL);
    for (uint32_t looks = 0; number < used; looks++) {
        if (looks == meta->config.bounds.list_looks || page.versions_count == DFS_LIST_PAGE_MAX ||
            bytes > META_PAGE_BYTES_MAX - DFS_PATH_BYTES_MAX - ENTRY_BYTES) {
            page.next = number;
            break;
        }
        const struct meta_version *version = version_shown(meta, request->peer, body->prefix, (meta_trash_no)++number);

        if (version == NULL)
            continue;
        entry_fill(meta, version, &page.versions[page.versions_count]);
        bytes += ENTRY_BYTES + page.versions[page.versions_count++].path.count;
    }
    return meta_answer(meta, request, &page);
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
    return (struct meta_result){.is_applied = true, .audit = "version purged from the trash", .version = number};
}
