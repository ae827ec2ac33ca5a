/*
 * RENAME, MOVE and EXCHANGE: a file, or a directory with all that is in it, gets another path.
 */
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/persist/folders.h"
#include "core/meta/server/parked.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/trace.h"
#include "core/meta/sessions/queue_room.h"

#include <stdio.h>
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
    if (!meta_found_is_any(source))
        return DFS_NOT_FOUND;
    if (source->folder != NULL && (body->path.count == 0 || is_inside(body->to_path, body->path))) {
        *ret_words = "a directory cannot be moved into itself";
        return DFS_BAD_REQUEST;
    }
    status = body->in_folder != 0 ? meta_folder_around(meta, body->to_path, &around) : DFS_OK;
    if (status != DFS_OK)
        return status;
    if (source->folder != NULL && (!meta_folder_fits(meta->ns, source->folder, body->to_path.count) ||
                                   (there != NULL && meta_folder_is_in_use(meta->ns, there) &&
                                    !meta_folder_fits(meta->ns, there, body->to_path.count + META_ASIDE_BYTES)))) {
        *ret_words =
            "cannot move the directory: the path of a file in it, possibly one in the trash, would exceed 1024 bytes";
        return DFS_TOO_LARGE;
    }
    if (!meta_found_is_any(target) || (target->folder == source->folder && target->name == source->name))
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
    if (target->folder == NULL)
        return DFS_OK;
    *ret_words = meta_snapshots_keep_folder(meta, target->folder);
    return target->folder->first != 0 || *ret_words != NULL ? DFS_NOT_EMPTY : DFS_OK;
}

static enum dfs_status permit(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_renaming *move,
                              const char **ret_words)
{
    *ret_words = meta_exposure_of_move(meta, peer, move);
    return *ret_words != NULL ? DFS_DENIED : meta_quota_move(meta, peer, move, ret_words);
}

/* A mount keeps the cached name of a directory that it moves to another parent. */
static void note_move(struct dfs_meta *meta, uint64_t session, const struct meta_folder *folder,
                      struct dfs_text to_path)
{
    struct meta_place place;

    if (folder == NULL)
        return;
    meta_namespace_follow(meta->ns, to_path.at, to_path.count, &place);
    if (place.folder != meta_folder_parent(meta->ns, folder)->no || memchr(place.name, '/', place.name_bytes) != NULL)
        meta_lease_note_move(meta, session, folder);
}

struct meta_intent meta_intent_rename(struct dfs_m_rename *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .relinks = true,
                                .session = &body->session,
                                .target = {.path = &body->path, .at = &body->at, .modes = "w", .changes = true},
                                .to = {.path = &body->to_path,
                                       .at = &body->to_at,
                                       .modes = "w",
                                       .changes = true,
                                       .adds_name = true,
                                       .may_hide_index = body->if_absent != 0 && body->in_folder == 0,
                                       .is_in_reply = true}};
}

struct meta_result meta_on_rename(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_rename *body)
{
    struct meta_found source = meta_find_for(meta, body->session, 0, body->path, (enum dfs_kind)body->kind);
    const enum dfs_kind kind = source.folder != NULL ? DFS_KIND_FOLDER : DFS_KIND_FILE;
    /* A file and a folder may have the same path, so without in_folder only what is of the same kind is in the way. */
    const struct meta_found target = meta_find(meta, body->to_path, body->in_folder != 0 ? DFS_KIND_ANY : kind);
    struct meta_folder *around;
    const char *words;
    enum dfs_status status = refusal(meta, body, &source, &target, &words);

    if (status == DFS_OK)
        status = permit(meta, request->peer, &(struct meta_renaming){body->path, body->to_path, source, target, false},
                        &words);
    if (status != DFS_OK)
        return meta_status(status, words);
    if (target.folder == source.folder && target.version == source.version) {
        DFS_MARK(&meta->env, LEADER_RENAME_TO_ITSELF);
        return (struct meta_result){.found = source};
    }
    if (body->in_folder != 0 && meta_folder_around(meta, body->path, &around) == DFS_OK)
        meta_folder_keep(meta, around);
    if (source.folder != NULL) {
        note_move(meta, body->session, source.folder, body->to_path);
        meta_folder_place(meta, source.folder, meta_spot_make_for_new(meta, body->to_path), body->to_path);
        meta_trace_moved(meta, &(struct dfs_id){{0}}, body->path, body->to_path, 0, source.folder->entry);
        meta_queue_room_on_move(meta);
    } else {
        meta_completion_on_move(meta, source.version, target.version);
        meta_name_move(meta, request, body->path, body->to_path);
        source.name = meta_version_path(meta->ns, source.version);
    }
    return (struct meta_result){.is_applied = true,
                                .audit = source.folder != NULL ? "folder renamed" : "file renamed",
                                .version = meta->ns->sequence,
                                .found = source,
                                .has_touched = true,
                                .unlinked = target.version != NULL ? target.version->entry : 0};
}

/* A RENAME for files only. Its reply has a version number. */
struct meta_intent meta_intent_move(struct dfs_m_move *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .relinks = true,
                                .target = {.path = &body->path, .modes = "w", .changes = true},
                                .to = {.path = &body->to_path, .modes = "w", .changes = true, .adds_name = true}};
}

struct meta_result meta_on_move(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_move *body)
{
    const struct dfs_m_rename rename = {.path = body->path, .kind = DFS_KIND_FILE, .to_path = body->to_path};
    const struct meta_version *source = meta_namespace_current(meta->ns, body->path.at, body->path.count);
    const struct meta_version *target = meta_namespace_current(meta->ns, body->to_path.at, body->to_path.count);

    if (!meta_version_is_public(source))
        return meta_status(DFS_NOT_FOUND, NULL);
    if (target != NULL && body->precondition == DFS_IF_ABSENT)
        return (struct meta_result){
            .status = DFS_EXISTS, .words = "a file already exists at the destination", .version = target->version};
    return source == target ? (struct meta_result){.version = source->version} : meta_on_rename(meta, request, &rename);
}

/* One half of an exchange: what is at `path` goes to the other half's. */
struct half {
    struct dfs_text path;
    struct meta_found found;
};

static enum dfs_status half_refusal(const struct dfs_meta *meta, const struct half *half, const struct half *other,
                                    const char **ret_words)
{
    const struct dfs_m_rename move = {.path = half->path, .to_path = other->path};
    const enum dfs_status status = refusal(meta, &move, &half->found, &(struct meta_found){.folder = NULL}, ret_words);

    if (status != DFS_OK)
        return status;
    *ret_words = "close or sync this new file before exchanging it";
    if (half->found.version != NULL && meta_version_is_reserved(half->found.version))
        return DFS_PRECONDITION_FAILED;
    *ret_words = "a file and a directory have this path; rename one of them first";
    if (half->found.folder != NULL && meta_find(meta, half->path, DFS_KIND_FILE).version != NULL)
        return DFS_BAD_REQUEST;
    *ret_words = NULL;
    return DFS_OK;
}

struct meta_intent meta_intent_exchange(struct dfs_m_exchange *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .relinks = true,
                                .session = &body->session,
                                .target = {.path = &body->path, .at = &body->at, .modes = "w", .changes = true},
                                .to = {.path = &body->to_path, .at = &body->to_at, .modes = "w", .changes = true}};
}

struct meta_result meta_on_exchange(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_exchange *body)
{
    struct half halves[2] = {{.path = body->path}, {.path = body->to_path}};
    enum dfs_status status = DFS_OK;
    const char *words = NULL;

    for (size_t i = 0; i < 2; i++) {
        halves[i].found = meta_find_for(meta, body->session, 0, halves[i].path, DFS_KIND_ANY);
        status = meta_found_is_any(&halves[i].found) ? status : DFS_NOT_FOUND;
    }
    for (size_t i = 0; i < 2 && status == DFS_OK; i++)
        status = half_refusal(meta, &halves[i], &halves[1 - i], &words);
    if (status == DFS_OK)
        status =
            permit(meta, request->peer,
                   &(struct meta_renaming){body->path, body->to_path, halves[0].found, halves[1].found, true}, &words);
    if (status != DFS_OK ||
        (halves[0].found.folder == halves[1].found.folder && halves[0].found.version == halves[1].found.version))
        return meta_status(status, words);
    note_move(meta, body->session, halves[0].found.folder, body->to_path);
    note_move(meta, body->session, halves[1].found.folder, body->path);
    meta_name_exchange(meta, request, (struct dfs_text[]){body->path, body->to_path},
                       (struct meta_found[]){halves[0].found, halves[1].found});
    return (struct meta_result){.is_applied = true, .audit = "paths exchanged", .version = meta->ns->sequence};
}
