/*
 * RENAME, EXCHANGE and UNLINK: a file, or a folder with all that is in it, gets another path; a file or an empty folder goes.
 */
#include "core/meta/names/names.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/tree/change.h"
#include "core/meta/access/hello.h"
#include "core/meta/tree/links.h"
#include "core/meta/content/quota.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/parked.h"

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
    return target->folder != NULL && target->folder->first != 0 ? DFS_NOT_EMPTY : DFS_OK;
}

static void move_folder(struct dfs_meta *meta, uint64_t session, const struct meta_folder *folder,
                        struct meta_spot spot, struct dfs_text to_path)
{
    const struct meta_folder *there = meta_namespace_folder(meta->ns, to_path.at, to_path.count);
    struct meta_r_folder record;

    if (there != NULL && there->names > 0)
        meta_folder_set_aside(meta, there);
    meta_folder_record(meta->ns, folder, &record);
    if (record.parent != spot.folder)
        meta_lease_note_move(meta, session, folder);
    record.from = record.parent;
    record.parent = spot.folder;
    record.name = spot.name;
    record.changed_ns = meta->wall;
    record.touched_ns = meta->wall;
    meta_append(meta, META_RECORD_FOLDER, &record);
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
    if (status == DFS_OK)
        status = meta_quota_move(meta, peer, &(struct meta_renaming){body->path, body->to_path, source, target, false},
                                 &words);
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    if (target.folder != source.folder || target.version != source.version) {
        if (body->in_folder != 0 && meta_folder_around(meta, body->path, &around) == DFS_OK)
            meta_folder_keep(meta, around);
        if (source.folder != NULL) {
            move_folder(meta, body->session, source.folder, meta_spot_make(meta, body->to_path), body->to_path);
            meta_trace_moved(meta, &(struct dfs_id){{0}}, body->path, body->to_path, 0, source.folder->entry);
        } else {
            (void)meta_version_move(meta, source.version, target.version, body->path, body->to_path);
            source.name = meta_version_path(meta->ns, source.version);
        }
        meta_audit(meta, peer, source.folder != NULL ? "folder renamed" : "file renamed", body->path.at,
                   body->path.count);
        meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    } else {
        meta_outcome_refused(meta, &body->operation, DFS_OK, 0); /* it is there already */
        meta_made_send(meta, peer, request, DFS_OK, &source, NULL);
        return;
    }
    meta_made_send_unlinked(meta, peer, request, &source,
                            target.version != NULL && target.version != source.version ? target.version->entry : 0);
}

/* One half of an exchange: what is at `path` goes to the other half's. */
struct half {
    struct dfs_text path;
    struct meta_found found;
    struct meta_spot spot;
};

static enum dfs_status half_refusal(struct dfs_meta *meta, const struct meta_peer *peer, const struct half *half,
                                    const struct half *other, const char **ret_words)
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
    *ret_words = meta_claims_forbid_move(meta, peer, half->path, other->path, half->found.folder != NULL);
    return *ret_words != NULL ? DFS_DENIED : DFS_OK;
}

/* A directory replaces the one at its new place, so that one leaves first. No client sees this name. */
static void step_aside(struct dfs_meta *meta, const struct meta_folder *folder)
{
    const meta_folder_no parent = meta_path_at(&meta->ns->paths, folder->path)->folder;
    struct meta_r_folder record;
    char name[sizeof "4294967295"];
    unsigned number = 0;

    meta_folder_record(meta->ns, folder, &record);
    do {
        record.name = (struct dfs_text){name, (uint32_t)snprintf(name, sizeof name, "%u", number++)};
    } while (meta_paths_find(&meta->ns->paths, parent, true, name, record.name.count) != 0);
    meta_append(meta, META_RECORD_FOLDER, &record);
}

static void exchange(struct dfs_meta *meta, uint64_t session, struct half halves[2])
{
    for (struct half *half = halves; half < halves + 2; half++) {
        if (half->found.version != NULL)
            meta_name_prefer(meta, half->found.version, half->path);
        half->spot = meta_spot_make(meta, half->path);
        meta_folder_keep(meta, meta_folders_find(&meta->ns->folders, half->spot.folder));
    }
    meta_append_group(meta);
    if (halves[0].found.folder != NULL && halves[1].found.folder != NULL)
        step_aside(meta, halves[1].found.folder);
    for (size_t i = 0; i < 2; i++) {
        const struct meta_version *version = halves[i].found.version;
        const struct half *other = &halves[1 - i];

        if (version != NULL)
            (void)meta_version_show(meta, version, &other->spot, version->entry, version->generation);
        else
            move_folder(meta, session, halves[i].found.folder, other->spot, other->path);
    }
    meta_trace_change(meta, DFS_TRACE_EXCHANGED, &(struct dfs_id){{0}}, halves[0].path, halves[1].path, 0,
                      meta->ns->sequence);
}

void meta_on_exchange(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                      const struct dfs_m_exchange *body)
{
    struct half halves[2] = {{.path = body->path}, {.path = body->to_path}};
    enum dfs_status status = DFS_OK;
    const char *words = NULL;

    if (!meta_claims_allow(meta, peer, request, 'w', body->to_path.at, body->to_path.count) ||
        meta_made_before(meta, peer, request, &body->operation, dfs_text_of(""), DFS_KIND_FILE) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){body->session, body->path, body->to_path}))
        return;
    for (size_t i = 0; i < 2; i++) {
        halves[i].found = meta_find_for(meta, body->session, 0, halves[i].path, DFS_KIND_ANY);
        status = meta_found_is_any(&halves[i].found) ? status : DFS_NOT_FOUND;
    }
    for (size_t i = 0; i < 2 && status == DFS_OK; i++)
        status = half_refusal(meta, peer, &halves[i], &halves[1 - i], &words);
    if (status == DFS_OK)
        status = meta_quota_move(
            meta, peer, &(struct meta_renaming){body->path, body->to_path, halves[0].found, halves[1].found, true},
            &words);
    if (status != DFS_OK ||
        (halves[0].found.folder == halves[1].found.folder && halves[0].found.version == halves[1].found.version)) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    exchange(meta, body->session, halves);
    meta_audit(meta, peer, "paths exchanged", body->path.at, body->path.count);
    meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    meta_made_send(meta, peer, request, DFS_OK, NULL, NULL);
}

void meta_on_unlink(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_unlink *body)
{
    struct meta_folder *around;
    const char *words = NULL;
    enum dfs_status status;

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
    else
        status = meta_quota_remove(peer, body->path, found.folder, &words);
    /* An older `dfs rm -r` sends a directory's removal right after those of its subdirectories. */
    if (status == DFS_NOT_EMPTY && peer->version < DFS_PROTOCOL_6 && meta_parked_is_overtaken(meta, peer) &&
        meta_park(meta, peer, request, DFS_NEVER, meta->now))
        return;
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    meta_append_group(meta);
    if (body->in_folder != 0 && meta_folder_around(meta, body->path, &around) == DFS_OK)
        meta_folder_keep(meta, around);
    if (found.folder != NULL)
        meta_folder_unmake(meta, found.folder);
    else
        meta_name_remove(meta, found.version, body->path, META_ENDS_REMOVED);
    meta_audit(meta, peer, found.folder != NULL ? "folder removed" : "file removed", body->path.at, body->path.count);
    meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    meta_made_send_unlinked(meta, peer, request, NULL, found.version != NULL ? found.version->entry : 0);
}
