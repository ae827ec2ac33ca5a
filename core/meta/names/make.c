/*
 * MAKE, MAKE_SPECIAL and SET_ATTRIBUTES: folders, symbolic links, FIFOs, sockets, and what programs set of files and folders.
 */
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/exact.h"
#include "core/meta/content/quota.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/object.h"

/* Why nothing can be made there, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct dfs_m_make *body, const char **ret_words)
{
    const struct meta_found found = meta_find_obstacle(meta, body->path, (enum dfs_kind)body->kind,
                                                       body->is_object != 0 ? DFS_REPLACES_BESIDE : body->replaces);
    struct meta_folder *around;

    *ret_words = NULL;
    if (body->is_object != 0 && (body->kind != DFS_KIND_FOLDER || body->in_folder != 0 || body->exact_count > 0)) {
        *ret_words = "only a directory with a whole path and inherited attributes can be created as an object";
        return DFS_BAD_REQUEST;
    }
    if (meta_required_check(meta, body->required, ret_words) != DFS_OK)
        return DFS_NOT_FOUND;
    if (body->is_object != 0 && meta_object_check_place(meta, body->path, DFS_KIND_FOLDER, ret_words) != DFS_OK)
        return DFS_NOT_A_FOLDER;
    if (body->kind == DFS_KIND_FOLDER && body->path.count == DFS_PATH_BYTES_MAX) {
        *ret_words = "a directory path must not exceed 1023 bytes, because listings append a '/'";
        return DFS_TOO_LARGE;
    }
    if (!meta_entry_is_free(meta, body->session, body->entry) || (body->entry != 0 && body->in_folder == 0)) {
        *ret_words = META_ENTRY_NOT_FREE;
        return DFS_BAD_REQUEST;
    }
    if (body->kind == DFS_KIND_LINK && body->target.count == 0) {
        *ret_words = "a symbolic link needs a target";
        return DFS_BAD_REQUEST;
    }
    if (found.folder != NULL && !found.folder->made && body->kind == DFS_KIND_FOLDER && body->in_folder == 0)
        return DFS_OK; /* it stays from now on */
    if (found.folder != NULL && found.folder->is_keyless && body->is_object != 0)
        return DFS_OK;
    if (meta_found_is_any(&found))
        return DFS_EXISTS;
    return body->in_folder != 0 ? meta_folder_around(meta, body->path, &around) : DFS_OK;
}

static enum dfs_status draft_new(const struct dfs_meta *meta, const struct dfs_m_make *body,
                                 struct meta_draft *ret_draft, const char **ret_words)
{
    ret_draft->exact = body->exact_count > 0 ? body->exact : NULL;
    ret_draft->attributes =
        (struct meta_attributes){.mode = body->attributes.mode,
                                 .uid = body->attributes.uid,
                                 .gid = body->attributes.gid,
                                 .modified_ns = body->exact_count > 0 ? body->attributes.modified_ns : meta->wall};
    if (body->is_object != 0)
        ret_draft->attributes = meta_object_attributes(meta, body->path, DFS_KIND_FOLDER, NULL, &ret_draft->room);
    else
        meta_draft_inherit(meta, ret_draft, body->path, (enum dfs_kind)body->kind, body->umasked);
    return meta_draft_finish(meta, ret_draft, (enum dfs_kind)body->kind, ret_words);
}

static void make_folder(struct dfs_meta *meta, const struct dfs_m_make *body, struct meta_attributes attributes)
{
    const struct meta_spot spot = body->is_object != 0 ? meta_spot_make_for_object(meta, body->path)
                                                       : meta_spot_make_for_folder(meta, body->path, &attributes);
    /* One that is not shown, because it has removed versions only, becomes the new one. */
    const struct meta_folder *before = meta_namespace_folder(meta->ns, body->path.at, body->path.count);
    const uint64_t fresh = meta->ns->folders.newest + 1;
    const bool is_new = before == NULL || !meta_folder_is_shown(before);
    const struct meta_r_folder record = {.number = before != NULL ? before->number : fresh,
                                         .entry = body->entry != 0 ? body->entry
                                                  : is_new         ? fresh
                                                                   : before->entry,
                                         .newest = is_new ? fresh : 0,
                                         .birth = is_new ? meta_birth(meta->ns) : before->birth,
                                         .parent = spot.folder,
                                         .name = spot.name,
                                         .made = 1,
                                         .mode = attributes.mode,
                                         .xattrs = {attributes.xattrs, attributes.xattrs_bytes},
                                         .uid = attributes.uid,
                                         .gid = attributes.gid,
                                         .modified_ns = attributes.modified_ns,
                                         .changed_ns = meta->wall,
                                         .moved_ns = is_new ? 0 : before->moved_ns,
                                         .touched_ns = meta->wall};

    meta_append(meta, META_RECORD_FOLDER, &record);
    if (body->entry != 0)
        meta_write_lease_append(meta, body->session, body->entry);
}

/* An implied directory keeps its attributes, because mounts may have used them. */
static void make_object_folder(struct dfs_meta *meta, const struct dfs_m_make *body, struct meta_attributes attributes)
{
    const struct meta_folder *implied = meta_find(meta, body->path, DFS_KIND_FOLDER).folder;

    if (implied == NULL) {
        make_folder(meta, body, attributes);
        return;
    }
    meta_append_group(meta);
    meta_folder_keep(meta, implied);
}

static void make_blockless(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_m_make *body,
                           const struct dfs_id *file, struct meta_attributes attributes)
{
    struct meta_r_file_2 content = meta_content_without_blocks(meta, file, &body->attributes);

    content.mode = attributes.mode;
    content.modified_ns = attributes.modified_ns;
    content.xattrs = (struct dfs_text){attributes.xattrs, attributes.xattrs_bytes};
    if (body->kind == DFS_KIND_LINK)
        content.mode = 0777;
    else
        content.special = body->kind;
    content.size_bytes = body->target.count;
    content.target = body->target;
    content.account = dfs_text_of(request->peer->claims.subject);
    content.entry = body->entry;
    meta_inode_create(meta, request, body->path, &content);
}

struct meta_intent meta_intent_make(struct dfs_m_make *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .session = &body->session,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "w",
                                           .changes = true,
                                           .kind = body->replaces != 0 ? (enum dfs_kind)body->kind : DFS_KIND_ANY,
                                           .adds_name = true,
                                           .may_hide_index = (body->replaces & DFS_REPLACES_BESIDE) != 0 ||
                                                             (body->kind == DFS_KIND_FOLDER && body->is_object == 0),
                                           .is_in_reply = true},
                                .versions = body->is_object != 0 ? META_VERSIONS_EXEMPT : META_VERSIONS_UNAWARE,
                                .required = body->required};
}

struct meta_result meta_on_make(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_make *body)
{
    static const char *const audited[] = {[DFS_KIND_FOLDER] = "folder made",
                                          [DFS_KIND_LINK] = "link made",
                                          [DFS_KIND_FIFO] = "FIFO created",
                                          [DFS_KIND_SOCKET] = "socket created"};
    const char *words;
    enum dfs_status status = refusal(meta, body, &words);
    struct meta_draft draft;
    struct dfs_id file;

    if (status == DFS_OK)
        status = draft_new(meta, body, &draft, &words);
    if (status == DFS_OK && body->kind != DFS_KIND_FOLDER)
        status = meta_quota_new_file(meta, request->peer, body->path, &words);
    if (status == DFS_OK && body->kind != DFS_KIND_FOLDER && !meta_file_id_draw(meta, &file))
        status = DFS_INTERNAL;
    if (status != DFS_OK)
        return meta_status(status, words);
    if (body->kind != DFS_KIND_FOLDER)
        make_blockless(meta, request, body, &file, draft.attributes);
    else if (body->is_object != 0)
        make_object_folder(meta, body, draft.attributes);
    else
        make_folder(meta, body, draft.attributes);
    struct meta_result result = {.is_applied = true,
                                 .audit = audited[body->kind],
                                 .version = meta->ns->sequence,
                                 .found = meta_find(meta, body->path, (enum dfs_kind)body->kind)};

    /* With a lease on the empty directory, a mount that fills it need not look up each name first. */
    if (result.found.folder != NULL && result.found.folder->first == 0) {
        result.lease = meta_lease_grant(meta, request->session, result.found.folder);
        result.has_touched = true;
    }
    return result;
}

struct meta_intent meta_intent_make_special(struct dfs_m_make_special *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .session = &body->session,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "w",
                                           .changes = true,
                                           .kind = body->replaces != 0 ? (enum dfs_kind)body->kind : DFS_KIND_ANY,
                                           .adds_name = true,
                                           .may_hide_index = (body->replaces & DFS_REPLACES_BESIDE) != 0,
                                           .is_in_reply = true}};
}

struct meta_result meta_on_make_special(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_make_special *body)
{
    const struct dfs_m_make make = {.operation = body->operation,
                                    .path = body->path,
                                    .kind = body->kind,
                                    .attributes = body->attributes,
                                    .umasked = body->umasked,
                                    .in_folder = body->in_folder,
                                    .exact = body->exact,
                                    .exact_count = body->exact_count,
                                    .replaces = body->replaces,
                                    .session = body->session};

    return meta_on_make(meta, request, &make);
}

struct meta_intent meta_intent_set_attributes(struct dfs_m_set_attributes *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .session = &body->session,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "w",
                                           .changes = true,
                                           .kind = (enum dfs_kind)body->kind,
                                           .may_be_file = true,
                                           .is_in_reply = true}};
}

struct meta_result meta_on_set_attributes(struct dfs_meta *meta, struct meta_request *request,
                                          const struct dfs_m_set_attributes *body)
{
    struct dfs_w_item item = {.entry = 0};
    const struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);

    if (meta_found_is_any(&found))
        meta_item_of(meta, request->peer, &found, &item);
    if (item.entry == 0 || (body->entry != 0 && body->entry != item.entry))
        return meta_status(DFS_NOT_FOUND, NULL);
    struct meta_draft draft = {
        .attributes = meta_attributes_merge(meta_found_attributes(meta, &found), &body->attributes, body->sets),
        .exact = body->exact_count > 0 ? body->exact : NULL};
    const char *words = NULL;

    /* As in Linux, any chown of a file removes its capability, even one that changes nothing. */
    if (found.folder == NULL && (body->sets & (DFS_SETS_UID | DFS_SETS_GID)) != 0)
        meta_draft_drop(&draft, DFS_XATTRS_CAPABILITY);
    const enum dfs_status status = meta_draft_finish(meta, &draft, meta_found_kind(&found), &words);

    if (status != DFS_OK)
        return meta_status(status, words);
    meta_append_group(meta);
    meta_attributes_append(meta, &found, &draft.attributes);
    if (draft.exact != NULL && meta_found_kind(&found) == DFS_KIND_FILE)
        meta_note_origin(meta, found.version, &draft.exact->origin);
    return (struct meta_result){.is_applied = true, .version = meta->ns->sequence, .found = found};
}
