/*
 * MAKE, MAKE_SPECIAL and SET_ATTRIBUTES: folders, symbolic links, FIFOs, sockets, and what programs set of files and folders.
 */
#include "core/meta/access/hello.h"
#include "core/meta/content/quota.h"
#include "core/meta/names/names.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/features.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/tree/change.h"
#include "core/meta/tree/file_id.h"

/* Why nothing can be made there, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct dfs_m_make *body, const char **ret_words)
{
    const struct meta_found found = meta_find(meta, body->path, DFS_KIND_ANY);
    struct meta_folder *around;

    *ret_words = NULL;
    if (!meta_path_is_valid(body->path.at, body->path.count)) {
        *ret_words = "invalid path";
        return DFS_BAD_REQUEST;
    }
    if (body->kind == DFS_KIND_FOLDER && body->path.count == DFS_PATH_BYTES_MAX) {
        *ret_words = "a directory path must not exceed 1023 bytes, because listings append a '/'";
        return DFS_TOO_LARGE;
    }
    if (!meta_entry_is_free(meta, body->session, body->entry) || (body->entry != 0 && body->in_folder == 0)) {
        *ret_words = META_ENTRY_NOT_FREE;
        return DFS_BAD_REQUEST;
    }
    if (meta_paths_are_full(&meta->ns->paths)) {
        *ret_words = META_PATHS_FULL;
        return DFS_NO_SPACE;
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
    const struct meta_spot spot = meta_spot_make(meta, body->path);
    /* One that is not shown, because it has removed versions only, becomes the new one. */
    const struct meta_folder *before = meta_namespace_folder(meta->ns, body->path.at, body->path.count);
    const uint64_t fresh = meta->ns->folders.newest + 1;
    const bool is_new = before == NULL || !meta_folder_is_shown(before);
    const struct meta_r_folder record = {.number = before != NULL ? before->number : fresh,
                                         .entry = body->entry != 0 ? body->entry
                                                  : is_new         ? fresh
                                                                   : before->entry,
                                         .newest = is_new ? fresh : 0,
                                         .parent = spot.folder,
                                         .name = spot.name,
                                         .made = 1,
                                         .mode = body->attributes.mode,
                                         .uid = body->attributes.uid,
                                         .gid = body->attributes.gid,
                                         .modified_ns = meta->wall,
                                         .changed_ns = meta->wall,
                                         .touched_ns = meta->wall};

    meta_append(meta, META_RECORD_FOLDER, &record);
    if (body->entry != 0)
        meta_write_lease_append(meta, body->session, body->entry);
}

static void make_blockless(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_make *body,
                           const struct dfs_id *file)
{
    struct meta_r_file_2 record = meta_blockless_record(meta, file, body->path, &body->attributes);

    record.size_bytes = body->target.count;
    if (body->kind == DFS_KIND_LINK) {
        record.mode = 0777;
    } else {
        meta_append_format(meta);
        record.special = body->kind;
    }
    record.target = body->target;
    record.account = dfs_text_of(peer->claims.subject);
    record.entry = body->entry != 0 ? body->entry : record.entry;
    meta_append(meta, META_RECORD_FILE_2, &record);
    meta_trace_committed(meta, file, body->path, body->target.count, record.version);
}

void meta_on_make(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_make *body)
{
    static const char *const audited[] = {[DFS_KIND_FOLDER] = "folder made",
                                          [DFS_KIND_LINK] = "link made",
                                          [DFS_KIND_FIFO] = "FIFO created",
                                          [DFS_KIND_SOCKET] = "socket created"};
    const char *words;
    enum dfs_status status;
    struct dfs_id file;

    if (meta_made_before(meta, peer, request, &body->operation, body->path, DFS_KIND_ANY) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){.session = body->session, .path = body->path}))
        return;
    status = refusal(meta, body, &words);
    if (status == DFS_OK && body->kind != DFS_KIND_FOLDER)
        status = meta_quota_new_file(meta, peer, body->path, &words);
    if (status == DFS_OK && body->kind != DFS_KIND_FOLDER && !meta_file_id_draw(meta, &file))
        status = DFS_INTERNAL;
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    if (body->kind != DFS_KIND_FOLDER)
        make_blockless(meta, peer, body, &file);
    else
        make_folder(meta, body);
    meta_audit(meta, peer, audited[body->kind], body->path.at, body->path.count);
    meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    const struct meta_found found = meta_find(meta, body->path, DFS_KIND_ANY);
    struct dfs_m_made made = {.words = dfs_text_of(dfs_status_words(DFS_OK)), .touched_ns = meta->wall};

    if (found.folder == NULL || found.folder->first != 0) {
        meta_made_send(meta, peer, request, DFS_OK, &found, NULL);
        return;
    }
    /* With a lease on the empty directory, a mount that fills it need not look up each name first. */
    meta_item_of(meta, peer, &found, &made.item);
    made.lease = meta_lease_grant(meta, meta_sessions_find(meta->sessions, body->session), found.folder);
    meta_reply(meta, peer, request, DFS_MSG_MADE, &made);
}

void meta_on_make_special(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                          const struct dfs_m_make_special *body)
{
    const struct dfs_m_make make = {.operation = body->operation,
                                    .path = body->path,
                                    .kind = body->kind,
                                    .attributes = body->attributes,
                                    .in_folder = body->in_folder,
                                    .session = body->session};

    if (meta_format_admits(meta, peer, request))
        meta_on_make(meta, peer, request, &make);
}

void meta_on_set_attributes(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                            const struct dfs_m_set_attributes *body)
{
    struct dfs_w_item item = {.entry = 0};
    struct meta_found found;

    if (meta_made_before(meta, peer, request, &body->operation, body->path, (enum dfs_kind)body->kind) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){.session = body->session, .path = body->path}))
        return;
    found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);
    if (meta_found_is_any(&found))
        meta_item_of(meta, peer, &found, &item);
    if (item.entry == 0 || (body->entry != 0 && body->entry != item.entry)) {
        meta_made_refused(meta, peer, request, &body->operation, DFS_NOT_FOUND, NULL);
        return;
    }
    meta_append_group(meta);
    const struct meta_attributes merged =
        meta_attributes_merge(meta_found_attributes(meta, &found), &body->attributes, body->sets);

    meta_attributes_append(meta, &found, &merged);
    meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    meta_made_send(meta, peer, request, DFS_OK, &found, NULL);
}
