/*
 * XATTRS and SET_XATTR. Like mode and owner, extended attributes carry over to the next version of a file.
 */
#include "core/meta/names/names.h"
#include "core/meta/persist/append.h"
#include "core/meta/tree/change.h"
#include "core/meta/sessions/features.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/wire/xattrs.h"

void meta_on_xattrs(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_xattrs *body)
{
    const struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);

    if (!meta_found_is_any(&found)) {
        meta_reply_status(meta, peer, request, DFS_NOT_FOUND, NULL);
        return;
    }
    const struct meta_attributes attributes = meta_found_attributes(meta, &found);

    meta_reply(meta, peer, request, DFS_MSG_XATTRS_DONE,
               &(struct dfs_m_xattrs_done){{attributes.xattrs, attributes.xattrs_bytes}});
}

static enum dfs_status change(const struct dfs_meta *meta, const struct dfs_m_set_xattr *body,
                              const struct meta_found *found, struct dfs_xattrs_text *ret_all, const char **ret_words)
{
    if (!meta_found_is_any(found))
        return DFS_NOT_FOUND;
    if (found->version != NULL && !meta_version_is_regular(found->version)) {
        *ret_words = "only regular files and directories can have extended attributes";
        return DFS_BAD_REQUEST;
    }
    const struct meta_attributes before = meta_found_attributes(meta, found);
    const enum dfs_status status = dfs_xattrs_change((struct dfs_text){before.xattrs, before.xattrs_bytes}, body->xattr,
                                                     (enum dfs_xattr_action)body->action, ret_all);

    if (status == DFS_NO_SPACE)
        *ret_words = "a file or directory can have at most 32 extended attributes, totalling 4096 bytes";
    else if (status == DFS_EXISTS)
        *ret_words = "the extended attribute already exists";
    return status;
}

void meta_on_set_xattr(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_set_xattr *body)
{
    struct dfs_xattrs_text all;
    const char *words = NULL;

    if (meta_made_before(meta, peer, request, &body->operation, body->path, (enum dfs_kind)body->kind) ||
        !meta_format_admits(meta, peer, request) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){.session = body->session, .path = body->path}))
        return;
    const struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);
    const enum dfs_status status = change(meta, body, &found, &all, &words);

    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    struct meta_attributes attributes = meta_found_attributes(meta, &found);

    attributes.xattrs = all.at;
    attributes.xattrs_bytes = all.count;
    meta_append_group(meta);
    meta_append_format(meta);
    meta_attributes_append(meta, &found, &attributes);
    meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    meta_made_send(meta, peer, request, DFS_OK, &found, NULL);
}
