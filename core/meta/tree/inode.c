#include "core/meta/tree/inode.h"

#include "core/meta/copies/ack.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/replication.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/arrival.h"
#include "core/meta/tree/clone.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/links.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/trace.h"

/* Bounds the work of one commit. */
#define KEPT_NAMES_MAX 16

const struct meta_path *meta_inode_next_name(const struct meta_namespace *ns, const struct meta_version *inode,
                                             const struct meta_version **cursor)
{
    if (inode->trash != 0)
        return NULL;
    *cursor = *cursor == NULL ? inode : meta_namespace_alias(ns, inode->entry, *cursor == inode ? NULL : *cursor);
    return *cursor != NULL ? meta_version_path(ns, *cursor) : NULL;
}

uint32_t meta_inode_names(const struct meta_namespace *ns, const struct meta_version *inode)
{
    return inode->trash != 0 ? 0 : meta_version_aliases(ns, inode) + 1;
}

uint32_t meta_generation_after(const struct meta_version *version)
{
    return version->size_bytes == 0 ? version->generation : version->generation % META_GENERATION_MASK + 1;
}

void meta_version_hide(struct dfs_meta *meta, const struct meta_version *version)
{
    meta_append(meta, META_RECORD_TRASHED,
                &(struct meta_r_trashed){.file = version->file.id, .served_ms = meta_served_ms(meta), .is_hidden = 1});
}

void meta_reservation_drop(struct dfs_meta *meta, struct meta_version *reserved)
{
    DFS_ASSERT(meta_version_is_reserved(reserved) && meta_inode_names(meta->ns, reserved) == 1);
    meta_version_discard(meta, reserved, META_ENDS_REMOVED);
}

struct meta_r_file_2 meta_content_without_blocks(const struct dfs_meta *meta, const struct dfs_id *file,
                                                 const struct dfs_w_attributes *attributes)
{
    return (struct meta_r_file_2){.file = *file,
                                  .created_ms = meta->wall / DFS_MILLISECONDS,
                                  .even = 1,
                                  .copies_wanted = (uint8_t)meta->config.replication,
                                  .ack = (uint8_t)meta->config.ack,
                                  .durability = (uint8_t)meta->config.durability,
                                  .mode = attributes->mode,
                                  .uid = attributes->uid,
                                  .gid = attributes->gid,
                                  .modified_ns = meta->wall,
                                  .touched_ns = meta->wall};
}

/* Entry 0 means a new inode. */
static void append_version(struct dfs_meta *meta, struct meta_spot spot, struct meta_r_file_2 *content)
{
    content->folder = spot.folder;
    content->name = spot.name;
    content->version = content->serial = meta->ns->sequence + 1;
    content->stored_ms = meta->wall / DFS_MILLISECONDS;
    if (content->entry == 0)
        content->entry = meta_entry_of(content->serial);
    meta_append(meta, META_RECORD_FILE_2, content);
}

struct dfs_id meta_inode_prepare_create(struct dfs_meta *meta, struct dfs_text path)
{
    const struct meta_version *replaced = meta_namespace_current(meta->ns, path.at, path.count);

    return replaced != NULL ? meta_name_prepare_removal(meta, replaced, path) : (struct dfs_id){{0}};
}

void meta_inode_create(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                       struct meta_r_file_2 *content)
{
    const struct dfs_id clone = meta_inode_prepare_create(meta, path);

    meta_inode_finish_create(meta, request, path, content, &clone, false);
}

void meta_inode_finish_create(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                              struct meta_r_file_2 *content, const struct dfs_id *clone, bool is_object)
{
    const struct meta_target *target = meta_request_target(request, path);
    struct meta_version *replaced = meta_namespace_current(meta->ns, path.at, path.count);

    /* No other mount can have cached a reservation. */
    DFS_ASSERT(content->is_reserved != 0 ? target != NULL && target->adds_name && replaced == NULL
                                         : meta_request_changes(request, path));
    DFS_ASSERT(content->entry == 0 || meta_namespace_entry(meta->ns, content->entry) == NULL);
    const struct meta_spot spot =
        is_object ? meta_spot_make_for_object(meta, path) : meta_spot_make_for_new(meta, path);

    if (replaced != NULL)
        meta_name_finish_removal(meta, replaced, path, META_ENDS_REPLACED, clone);
    if (content->is_reserved != 0)
        meta_folder_keep(meta, meta_folders_find(&meta->ns->folders, spot.folder));
    content->current = 1;
    append_version(meta, spot, content);
    if (content->is_reserved == 0)
        meta_trace_committed(meta, &content->file, path, content->size_bytes, content->version);
}

static void append_hidden(struct dfs_meta *meta, struct meta_spot spot, struct meta_r_file_2 *content)
{
    content->removed_ms = meta->wall / DFS_MILLISECONDS;
    append_version(meta, spot, content);
    meta_append(meta, META_RECORD_TRASHED,
                &(struct meta_r_trashed){.file = content->file, .served_ms = meta_served_ms(meta), .is_hidden = 1});
}

void meta_inode_create_unnamed(struct dfs_meta *meta, struct dfs_text path, struct meta_r_file_2 *content)
{
    DFS_ASSERT(content->is_reserved == 0);
    content->touched_ns = 0;
    append_hidden(meta, meta_spot_make(meta, path), content);
}

void meta_inode_keep_readable(struct dfs_meta *meta, struct dfs_text path)
{
    const struct meta_version *version = meta_namespace_current(meta->ns, path.at, path.count);
    const struct meta_version *alias = NULL;
    uint32_t names = 0;

    meta_name_prefer(meta, version, path);
    while (names++ < KEPT_NAMES_MAX && (alias = meta_namespace_alias(meta->ns, version->entry, alias)) != NULL) {
        if (meta_sessions_need_alias(meta, version, alias))
            meta_clone_hide_at(meta, version, alias);
    }
}

uint64_t meta_inode_shows_at(const struct dfs_meta *meta, const struct meta_version *inode)
{
    if (!meta_version_is_reserved(inode) || inode->trash != 0)
        return 0;
    const struct meta_folder *folder = meta_folder_at(&meta->ns->folders, meta_version_path(meta->ns, inode)->folder);
    const uint64_t modified_ns = folder->attributes.modified_ns;

    return modified_ns >= inode->created_ms * DFS_MILLISECONDS && modified_ns <= meta->wall ? meta->wall : 0;
}

void meta_inode_set_content(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                            struct meta_r_file_2 *content, enum meta_ends ends)
{
    struct meta_version *previous = meta_namespace_current(meta->ns, path.at, path.count);

    DFS_ASSERT(meta_request_changes(request, path) && ends != META_ENDS_REMOVED);
    DFS_ASSERT(previous != NULL && meta_version_is_regular(previous));
    meta_name_prefer(meta, previous, path);
    const struct meta_spot spot = meta_spot_make(meta, path);
    const bool was_reserved = meta_version_is_reserved(previous);
    const uint64_t other_batch = meta->answers->other_batch;

    content->touched_ns = meta_inode_shows_at(meta, previous);
    meta_replication_inherit(meta, previous, content);
    meta_version_discard(meta, previous, ends);
    if (was_reserved) /* for other clients this only adds a file, so it needs no sync of its own */
        meta->answers->other_batch = other_batch;
    content->current = 1;
    content->entry = previous->entry;
    content->named_ms = meta_version_named_ms(previous);
    append_version(meta, spot, content);
    meta_trace_committed(meta, &content->file, path, content->size_bytes, content->version);
}

void meta_inode_add_hidden(struct dfs_meta *meta, const struct meta_version *inode, struct meta_r_file_2 *content)
{
    DFS_ASSERT(content->is_spilled != 0 || inode->trash != 0);
    content->entry = inode->entry;
    meta_replication_inherit(meta, inode, content);
    meta_append_group(meta);
    append_hidden(meta, meta_spot_of(meta->ns, meta_version_path(meta->ns, inode)), content);
}

bool meta_inode_reverts(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *version,
                        struct dfs_text path)
{
    const struct meta_version *current = meta_namespace_current(meta->ns, path.at, path.count);

    return current != NULL && current->entry == version->entry && meta_claims_may_reuse(meta, peer, version, current);
}

uint64_t meta_inode_revive(struct dfs_meta *meta, const struct meta_request *request,
                           const struct meta_version *version, struct dfs_text path)
{
    struct meta_version *current = meta_namespace_current(meta->ns, path.at, path.count);
    const bool reverts = meta_inode_reverts(meta, request->peer, version, path);
    const bool is_newest = meta_namespace_entry(meta->ns, version->entry) == version;
    /* Never 0, which would mean the one that it had. */
    const uint32_t generation = reverts ? dfs_generation_swapped(current->generation) : version->generation;

    DFS_ASSERT(meta_request_changes(request, path) && version->trash != 0 && meta_version_is_public(version));
    if (current != NULL)
        meta_name_prefer(meta, current, path);
    if (reverts)
        meta_inode_keep_readable(meta, path);
    const struct meta_spot spot = meta_spot_make(meta, path);

    if (reverts)
        meta_version_discard(meta, current, META_ENDS_REPLACED);
    else if (current != NULL)
        meta_name_remove(meta, current, path, META_ENDS_REPLACED);
    const uint64_t entry = reverts || is_newest ? version->entry : meta_entry_of(meta->ns->sequence + 1);
    const uint64_t number = meta_version_show(meta, version, &spot, entry, generation);

    meta_completion_finish(meta, version); /* its writer will not do that any more */
    meta_trace_committed(meta, &version->file.id, path, version->size_bytes, number);
    return number;
}
