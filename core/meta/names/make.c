/*
 * MAKE, MAKE_SPECIAL and SET_ATTRIBUTES: folders, symbolic links, FIFOs, sockets, and what programs set of files and folders.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/object.h"
#include "core/wire/acl.h"

/* Why nothing can be made there, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct dfs_m_make *body, const char **ret_words)
{
    const struct meta_found found = meta_find(meta, body->path, body->is_object != 0 ? DFS_KIND_FOLDER : DFS_KIND_ANY);
    struct meta_folder *around;

    *ret_words = NULL;
    if (body->is_object != 0 && (body->kind != DFS_KIND_FOLDER || body->in_folder != 0)) {
        *ret_words = "only a directory with a whole path can be created as an object";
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
    if (meta_found_is_any(&found))
        return DFS_EXISTS;
    return body->in_folder != 0 ? meta_folder_around(meta, body->path, &around) : DFS_OK;
}

static void make_folder(struct dfs_meta *meta, const struct dfs_m_make *body)
{
    struct meta_attributes attributes = {
        .mode = body->attributes.mode, .uid = body->attributes.uid, .gid = body->attributes.gid};
    struct dfs_xattrs_text xattrs;

    if (body->is_object != 0)
        attributes = meta_object_attributes(meta, body->path, DFS_KIND_FOLDER, &xattrs);
    else
        (void)meta_path_inherit(meta->ns, body->path, DFS_KIND_FOLDER, body->umasked, &attributes.mode, &xattrs);
    const struct meta_spot spot = body->is_object != 0 ? meta_spot_make_for_object(meta, body->path)
                                                       : meta_spot_make_for_folder(meta, body->path, attributes.uid);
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
                                         .xattrs = dfs_xattrs_view(&xattrs),
                                         .uid = attributes.uid,
                                         .gid = attributes.gid,
                                         .modified_ns = meta->wall,
                                         .changed_ns = meta->wall,
                                         .touched_ns = meta->wall};

    meta_append(meta, META_RECORD_FOLDER, &record);
    if (body->entry != 0)
        meta_write_lease_append(meta, body->session, body->entry);
}

/* An implied directory keeps its attributes, because mounts may have used them. */
static void make_object_folder(struct dfs_meta *meta, const struct dfs_m_make *body)
{
    const struct meta_folder *implied = meta_find(meta, body->path, DFS_KIND_FOLDER).folder;

    if (implied == NULL) {
        make_folder(meta, body);
        return;
    }
    meta_append_group(meta);
    meta_folder_keep(meta, implied);
}

static void make_blockless(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_m_make *body,
                           const struct dfs_id *file)
{
    struct meta_r_file_2 content = meta_content_without_blocks(meta, file, &body->attributes);
    struct dfs_xattrs_text xattrs;

    (void)meta_path_inherit(meta->ns, body->path, (enum dfs_kind)body->kind, body->umasked, &content.mode, &xattrs);
    content.xattrs = dfs_xattrs_view(&xattrs);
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
                                           .adds_name = true,
                                           .is_in_reply = true},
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
    struct dfs_id file;

    if (status == DFS_OK && body->kind != DFS_KIND_FOLDER)
        status = meta_quota_new_file(meta, request->peer, body->path, &words);
    if (status == DFS_OK && body->kind != DFS_KIND_FOLDER && !meta_file_id_draw(meta, &file))
        status = DFS_INTERNAL;
    if (status != DFS_OK)
        return meta_status(status, words);
    if (body->kind != DFS_KIND_FOLDER)
        make_blockless(meta, request, body, &file);
    else if (body->is_object != 0)
        make_object_folder(meta, body);
    else
        make_folder(meta, body);
    struct meta_result result = {.is_applied = true,
                                 .audit = audited[body->kind],
                                 .version = meta->ns->sequence,
                                 .found = meta_find(meta, body->path, DFS_KIND_ANY)};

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
                                .format = META_FORMAT_SESSIONS,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "w",
                                           .changes = true,
                                           .adds_name = true,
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
    meta_append_group(meta);
    struct meta_attributes merged =
        meta_attributes_merge(meta_found_attributes(meta, &found), &body->attributes, body->sets);
    struct dfs_xattrs_text kept;

    /* As in Linux, any chown of a file removes its capability, even one that changes nothing. */
    if (found.folder == NULL && (body->sets & (DFS_SETS_UID | DFS_SETS_GID)) != 0) {
        dfs_xattrs_select((struct dfs_text){merged.xattrs, merged.xattrs_bytes},
                          DFS_XATTRS_ALL & ~DFS_XATTRS_CAPABILITY, merged.mode, &kept);
        merged.xattrs = kept.at;
        merged.xattrs_bytes = kept.count;
    }
    meta_attributes_append(meta, &found, &merged);
    return (struct meta_result){.is_applied = true, .version = meta->ns->sequence, .found = found};
}
