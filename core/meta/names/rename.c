/*
 * RENAME and UNLINK: a file, or a folder with all that is in it, gets another path; a file or an empty folder goes.
 */
#include "core/meta/names/names.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/requests/change.h"
#include "core/meta/requests/hello.h"
#include "core/meta/requests/recall.h"
#include "core/meta/server/handlers.h"

#include <string.h>

/* The new path lies in the folder that is to be moved. */
static bool is_inside(struct dfs_text path, struct dfs_text folder)
{
    return path.count > folder.count && path.at[folder.count] == '/' && memcmp(path.at, folder.at, folder.count) == 0;
}

/* Why this cannot be moved there, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct dfs_m_rename *body,
                               const struct meta_found *source, const struct meta_found *target, const char **ret_words)
{
    const struct meta_folder *there = meta_namespace_folder(meta->ns, body->to_path.at, body->to_path.count);
    struct meta_folder *around;
    enum dfs_status status;

    *ret_words = NULL;
    if (!meta_path_is_valid(body->to_path.at, body->to_path.count)) {
        *ret_words = "invalid destination path";
        return DFS_BAD_REQUEST;
    }
    if (!meta_found_is_any(source))
        return DFS_NOT_FOUND;
    if (meta_paths_are_full(&meta->ns->paths)) {
        *ret_words = META_PATHS_FULL;
        return DFS_NO_SPACE;
    }
    if (source->folder != NULL && (body->path.count == 0 || is_inside(body->to_path, body->path))) {
        *ret_words = "a directory cannot be moved into itself";
        return DFS_BAD_REQUEST;
    }
    status = body->in_folder != 0 ? meta_folder_around(meta, body->to_path, &around) : DFS_OK;
    if (status != DFS_OK)
        return status;
    if (source->folder != NULL && (!meta_folder_fits(meta->ns, source->folder, body->to_path.count) ||
                                   (there != NULL && there->names > 0 &&
                                    !meta_folder_fits(meta->ns, there, body->to_path.count + META_ASIDE_BYTES)))) {
        *ret_words =
            "cannot move the directory: the path of a file in it, possibly one in the trash, would exceed 1024 bytes";
        return DFS_TOO_LARGE;
    }
    if (!meta_found_is_any(target) || (target->folder == source->folder && target->version == source->version))
        return DFS_OK;
    if (body->if_absent != 0)
        return DFS_EXISTS;
    if (source->folder == NULL && target->folder != NULL)
        return DFS_IS_A_FOLDER;
    if (source->folder != NULL && target->folder == NULL)
        return DFS_NOT_A_FOLDER;
    if (source->version != NULL && meta_version_is_reserved(source->version) &&
        !meta_version_is_reserved(target->version)) {
        *ret_words = "close or sync this new file before renaming it over an existing file";
        return DFS_PRECONDITION_FAILED;
    }
    return target->folder != NULL && target->folder->first != 0 ? DFS_NOT_EMPTY : DFS_OK;
}

static void move_folder(struct dfs_meta *meta, const struct dfs_m_rename *body, const struct meta_folder *folder)
{
    const struct meta_spot spot = meta_spot_make(meta, body->to_path);
    const struct meta_folder *there = meta_namespace_folder(meta->ns, body->to_path.at, body->to_path.count);
    struct meta_r_folder record;

    if (there != NULL && there->names > 0)
        meta_folder_set_aside(meta, there);
    meta_folder_record(meta->ns, folder, &record);
    if (record.parent != spot.folder)
        meta_lease_note_move(meta, body->session, folder);
    record.from = record.parent;
    record.parent = spot.folder;
    record.name = spot.name;
    record.changed_ns = meta->wall;
    record.touched_ns = meta->wall;
    meta_append(meta, META_RECORD_FOLDER, &record);
    meta_trace_moved(meta, &(struct dfs_id){{0}}, body->path, body->to_path, 0, folder->entry);
}

void meta_on_rename(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_rename *body)
{
    struct meta_found source;
    struct meta_found target;
    struct meta_folder *around;
    const char *words;
    enum dfs_status status;

    if (!meta_claims_allow(meta, peer, request, 'w', body->to_path.at, body->to_path.count))
        return;
    if (meta_made_before(meta, peer, request, &body->operation, body->to_path, DFS_KIND_ANY) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){body->session, body->path, body->to_path}))
        return;
    source = meta_find_for(meta, body->session, 0, body->path, (enum dfs_kind)body->kind);
    /* A file and a folder may have the same path, so without in_folder only what is of the same kind is in the way. */
    target = meta_find(meta, body->to_path,
                       body->in_folder != 0    ? DFS_KIND_ANY
                       : source.folder != NULL ? DFS_KIND_FOLDER
                                               : DFS_KIND_FILE);
    status = refusal(meta, body, &source, &target, &words);
    if (status == DFS_OK) {
        words = meta_claims_forbid_move(meta, peer, body->path, body->to_path, source.folder != NULL);
        status = words != NULL ? DFS_DENIED : DFS_OK;
    }
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    if (target.folder != source.folder || target.version != source.version) {
        if (body->in_folder != 0 && meta_folder_around(meta, body->path, &around) == DFS_OK)
            meta_folder_keep(meta, around);
        if (source.folder != NULL)
            move_folder(meta, body, source.folder);
        else
            (void)meta_version_move(meta, source.version, target.version, body->path, body->to_path);
        meta_audit(meta, peer, source.folder != NULL ? "folder renamed" : "file renamed", body->path.at,
                   body->path.count);
        meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    } else {
        meta_outcome_refused(meta, &body->operation, DFS_OK, 0); /* it is there already */
    }
    meta_made_send(meta, peer, request, DFS_OK, &source, NULL);
}

void meta_on_unlink(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_unlink *body)
{
    struct meta_folder *around;
    enum dfs_status status = DFS_OK;

    /* No file has an empty path, so the answer to a repeated UNLINK shows nothing, like the first one. */
    if (meta_made_before(meta, peer, request, &body->operation, (struct dfs_text){.count = 0}, DFS_KIND_FILE) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){.session = body->session, .path = body->path}))
        return;
    const struct meta_found any = meta_find_for(meta, body->session, 0, body->path, DFS_KIND_ANY);
    const struct meta_found found = meta_find_for(meta, body->session, 0, body->path, (enum dfs_kind)body->kind);

    if (!meta_found_is_any(&found))
        status = !meta_found_is_any(&any) ? DFS_NOT_FOUND : any.folder != NULL ? DFS_IS_A_FOLDER : DFS_NOT_A_FOLDER;
    else if (found.folder != NULL && (found.folder->first != 0 || body->path.count == 0))
        status = DFS_NOT_EMPTY;
    else if (found.version != NULL && body->if_version != 0 && body->if_version != found.version->version)
        status = DFS_PRECONDITION_FAILED;
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, NULL);
        return;
    }
    meta_append_group(meta);
    if (body->in_folder != 0 && meta_folder_around(meta, body->path, &around) == DFS_OK)
        meta_folder_keep(meta, around);
    if (found.folder != NULL)
        meta_folder_unmake(meta, found.folder);
    else
        meta_version_discard(meta, found.version, META_ENDS_REMOVED);
    meta_audit(meta, peer, found.folder != NULL ? "folder removed" : "file removed", body->path.at, body->path.count);
    meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    meta_made_send(meta, peer, request, DFS_OK, NULL, NULL);
}
