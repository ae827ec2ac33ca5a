/*
 * VERSIONS: what a path has been, the newest first.
 */
#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/state/namespace.h"

static void version_put(const struct dfs_meta *meta, struct dfs_m_versions_page *page,
                        const struct meta_version *version)
{
    if (!meta_version_is_public(version))
        return;
    page->versions[page->versions_count++] = (struct dfs_w_version){
        .version = version->version,
        .file = version->file.id,
        .size_bytes = version->size_bytes,
        .created_ms = version->created_ms,
        .removed_ms = meta_version_removed_ms(meta->ns, version),
    };
}

struct meta_intent meta_intent_versions(struct dfs_m_versions *body)
{
    return (struct meta_intent){.target = {.path = &body->path, .modes = "r"}};
}

struct meta_result meta_on_versions(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_versions *body)
{
    struct dfs_m_versions_page page = {.versions = NULL};
    const struct meta_path *path;

    path = meta_namespace_path(meta->ns, body->path.at, body->path.count);
    if (path == NULL)
        return meta_status(DFS_NOT_FOUND, NULL);
    page.versions = dfs_arena_take(&meta->scratch, DFS_LIST_PAGE_MAX, sizeof *page.versions);
    DFS_ASSERT(page.versions != NULL);
    if (path->current != 0)
        version_put(meta, &page, meta_path_current(meta->ns, path));
    for (meta_trash_no no = path->trash; no != 0 && page.versions_count < DFS_LIST_PAGE_MAX;) {
        const struct meta_trash *trash = meta_trash_at(meta->ns, no);
        const struct meta_version *version = meta_version_at(meta->ns, trash->version);

        version_put(meta, &page, version);
        no = trash->older;
    }
    if (page.versions_count == 0)
        return meta_status(DFS_NOT_FOUND, NULL); /* the last one is expiring */
    return meta_answer(meta, request, &page);
}
