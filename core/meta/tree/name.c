/*
 * name.c - the operations of inode.h on names.
 */
#include "core/meta/persist/append.h"
#include "core/meta/tree/clone.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/links.h"
#include "core/meta/tree/trace.h"

static struct meta_version *inode_at(const struct dfs_meta *meta, const struct meta_request *request,
                                     struct dfs_text path)
{
    struct meta_version *inode = meta_namespace_current(meta->ns, path.at, path.count);

    DFS_ASSERT(inode != NULL && meta_request_changes(request, path));
    return inode;
}

void meta_name_add(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                   struct dfs_text to_path, const struct dfs_id *id)
{
    const struct meta_version *inode = inode_at(meta, request, path);
    struct meta_version *old = meta_namespace_current(meta->ns, to_path.at, to_path.count);
    struct meta_r_file_2 alias = meta_content_without_blocks(meta, id, &(struct dfs_w_attributes){0});

    DFS_ASSERT(meta_request_changes(request, to_path) && !meta_version_is_reserved(inode));
    DFS_ASSERT(old != inode);
    const struct meta_spot spot = meta_spot_make_for_new(meta, to_path);

    if (old != NULL)
        meta_name_remove(meta, old, to_path, META_ENDS_REPLACED);
    alias.folder = spot.folder;
    alias.name = spot.name;
    alias.current = 1;
    alias.version = alias.serial = meta->ns->sequence + 1;
    alias.is_alias = 1;
    alias.stored_ms = alias.named_ms = meta->wall / DFS_MILLISECONDS;
    alias.linker = dfs_text_of(request->peer->claims.subject);
    alias.entry = inode->entry;
    meta_append(meta, META_RECORD_FILE_2, &alias);
    meta_name_take(meta, inode, inode, alias.version);
    meta_trace_change(meta, DFS_TRACE_LINKED, &inode->file.id, path, to_path, inode->size_bytes, alias.version);
}

/* A hidden version never becomes visible again, so a clone takes over the entry. */
void meta_name_add_first(struct dfs_meta *meta, const struct meta_request *request, const struct meta_version *inode,
                         struct dfs_text to_path, const struct dfs_id *id)
{
    const struct meta_ctime ctime = meta_version_next_ctime(inode, meta->wall);
    struct meta_r_file_2 clone;

    DFS_ASSERT(meta_request_changes(request, to_path) && meta_version_is_hidden(inode) &&
               !meta_version_is_reserved(inode));
    DFS_ASSERT(meta_namespace_current(meta->ns, to_path.at, to_path.count) == NULL);
    meta_append_group(meta);
    meta_clone_record(meta, inode, id, &clone);
    const struct meta_spot spot = meta_spot_make_for_new(meta, to_path);

    clone.folder = spot.folder;
    clone.name = spot.name;
    clone.current = 1;
    clone.version = clone.serial;
    clone.removed_ms = 0;
    clone.changed_s = ctime.s;
    clone.changed_ms = ctime.ms;
    clone.stored_ms = clone.named_ms = meta->wall / DFS_MILLISECONDS;
    clone.touched_ns = meta->wall;
    meta_append(meta, META_RECORD_FILE_2, &clone);
    meta_trace_committed(meta, id, to_path, clone.size_bytes, clone.version);
}

void meta_name_drop(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path)
{
    meta_name_remove(meta, inode_at(meta, request, path), path, META_ENDS_REMOVED);
}

void meta_name_move(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                    struct dfs_text to_path)
{
    const struct meta_version *inode = inode_at(meta, request, path);
    struct meta_version *replaced = meta_namespace_current(meta->ns, to_path.at, to_path.count);

    DFS_ASSERT(meta_request_changes(request, to_path) && replaced != inode);
    meta_name_prefer(meta, inode, path);
    const struct meta_spot spot = meta_spot_make_for_new(meta, to_path);

    if (replaced != NULL)
        meta_name_remove(meta, replaced, to_path, META_ENDS_REPLACED);
    const uint64_t number = meta_version_show(meta, inode, &spot, inode->entry, inode->generation);

    meta_aliases_renumber(meta, inode, number);
    if (!meta_version_is_reserved(inode))
        meta_trace_moved(meta, &inode->file.id, path, to_path, inode->size_bytes, number);
}

void meta_name_exchange(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_text paths[2],
                        const struct meta_found found[2])
{
    struct meta_spot spots[2];

    for (size_t i = 0; i < 2; i++) {
        DFS_ASSERT(meta_request_changes(request, paths[i]) && meta_found_is_any(&found[i]));
        if (found[i].version != NULL)
            meta_name_prefer(meta, found[i].version, paths[i]);
        spots[i] = meta_spot_make(meta, paths[i]);
        meta_folder_keep(meta, meta_folders_find(&meta->ns->folders, spots[i].folder));
    }
    meta_append_group(meta);
    if (found[0].folder != NULL && found[1].folder != NULL)
        meta_folder_step_aside(meta, found[1].folder);
    for (size_t i = 0; i < 2; i++) {
        const struct meta_version *inode = found[i].version;

        if (inode != NULL)
            (void)meta_version_show(meta, inode, &spots[1 - i], inode->entry, inode->generation);
        else
            meta_folder_place(meta, found[i].folder, spots[1 - i], paths[1 - i]);
    }
    for (size_t i = 0; i < 2; i++) {
        if (found[i].version != NULL)
            meta_aliases_renumber(meta, found[i].version, found[i].version->version);
    }
    meta_trace_change(meta, DFS_TRACE_EXCHANGED, &(struct dfs_id){{0}}, paths[0], paths[1], 0, meta->ns->sequence);
}
