/*
 * RESTORE: a version comes back out of the trash of its path, under a new number; what was current goes there
 * instead. RESTORE_FOLDER: a removed directory comes back with its attributes.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/copies/margin.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/read.h"

static bool is_readable(const struct dfs_meta *meta, const struct meta_version *version)
{
    const uint32_t blocks = meta_version_blocks(meta, version);

    for (uint32_t i = 0; i < blocks; i++)
        if (meta_margin_of(meta->repair, meta_version_block(meta, version, i), NULL).access == META_ACCESS_NONE)
            return false;
    return true;
}

/* Whether a program has changed the file since it was removed. That program keeps its own content. */
static bool was_written_after_removal(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_version *newest = meta_namespace_entry(meta->ns, version->entry);

    return newest != NULL && newest->path == version->path && meta_version_is_hidden(newest);
}

static const char *warning_of(const struct dfs_meta *meta, const struct meta_version *version, bool is_whole)
{
    if (!is_whole)
        return "restored, but not readable: a block has no replica on a running data server; see dfs status";
    if (was_written_after_removal(meta, version))
        return "restored as a separate file: a program has written to the deleted file, and must reopen the path";
    return NULL;
}

struct meta_intent meta_intent_restore(struct dfs_m_restore *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .target = {.path = &body->path, .modes = "w", .changes = true}};
}

struct meta_result meta_on_restore(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_restore *body)
{
    const struct meta_version *version = meta_version_removed(meta, body->path, body->version);
    const char *words;

    if (version == NULL)
        return meta_status(
            DFS_NOT_FOUND,
            "the trash has no such version of this file; if the path is a directory, use dfs restore -r");
    if (version->trash == 0)
        return (struct meta_result){.words = "this version is already current", .version = version->version};
    const bool is_whole = is_readable(meta, version);

    if (!is_whole && !meta_nodes_have_reported(meta))
        return meta_status(DFS_UNAVAILABLE,
                           "cannot restore the file until all data servers have reported their blocks; try again");
    /* While a data server is down its replicas may return, and a version that stayed in the trash would expire. */
    if (!is_whole && meta_nodes_are_all_here(meta))
        return meta_status(DFS_DATA_LOST,
                           "not restored: a block of this version has no replica left; see dfs versions for others");
    const bool reverts = meta_inode_reverts(meta, request->peer, version, body->path);

    if (meta_quota_new_name(meta, request->peer, body->path, version, reverts, &words) != DFS_OK)
        return meta_status(DFS_QUOTA_EXCEEDED, words);
    words = warning_of(meta, version, is_whole);
    return (struct meta_result){.words = words,
                                .is_applied = true,
                                .audit = "file restored",
                                .version = meta_inode_revive(meta, request, version, body->path)};
}

struct meta_intent meta_intent_restore_folder(struct dfs_m_restore_folder *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .target = {.path = &body->path, .modes = "w", .changes = true}};
}

struct meta_result meta_on_restore_folder(struct dfs_meta *meta, struct meta_request *request,
                                          const struct dfs_m_restore_folder *body)
{
    const struct meta_folder *folder = meta_namespace_folder(meta->ns, body->path.at, body->path.count);

    (void)request;
    if (folder == NULL || folder->trash == NULL)
        return meta_status(DFS_NOT_FOUND, "the trash has no such directory");
    if (meta_folder_would_hide(meta->ns, folder))
        return meta_status(DFS_EXISTS,
                           "a file now has the name of this directory, or of one above it; rename it first");
    meta_append_group(meta);
    meta_folder_revive(meta, folder);
    return (struct meta_result){.is_applied = true, .audit = "folder restored"};
}
