/*
 * XATTRS and SET_XATTR. Like mode and owner, extended attributes carry over to the next version of a file.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/tree/directory.h"
#include "core/wire/xattrs.h"

struct meta_intent meta_intent_xattrs(struct dfs_m_xattrs *body)
{
    return (struct meta_intent){.session = &body->session,
                                .session_rule = META_SESSION_OPTIONAL,
                                .target = {.path = &body->path, .at = &body->at, .modes = "r", .may_be_file = true}};
}

struct meta_result meta_on_xattrs(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_xattrs *body)
{
    const struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);

    if (!meta_found_is_any(&found))
        return meta_status(DFS_NOT_FOUND, NULL);
    const struct meta_attributes attributes = meta_found_attributes(meta, &found);

    return meta_answer(meta, request, &(struct dfs_m_xattrs_done){{attributes.xattrs, attributes.xattrs_bytes}});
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

struct meta_intent meta_intent_set_xattr(struct dfs_m_set_xattr *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .session = &body->session,
                                .format = META_FORMAT_SESSIONS,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "w",
                                           .changes = true,
                                           .kind = (enum dfs_kind)body->kind,
                                           .may_be_file = true,
                                           .is_in_reply = true}};
}

struct meta_result meta_on_set_xattr(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_set_xattr *body)
{
    struct dfs_xattrs_text all;
    const char *words = NULL;

    (void)request;
    const struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);
    const enum dfs_status status = change(meta, body, &found, &all, &words);

    if (status != DFS_OK)
        return meta_status(status, words);
    struct meta_attributes attributes = meta_found_attributes(meta, &found);

    attributes.xattrs = all.at;
    attributes.xattrs_bytes = all.count;
    meta_append_group(meta);
    meta_append_format(meta, META_FORMAT_SESSIONS);
    meta_attributes_append(meta, &found, &attributes);
    return (struct meta_result){.is_applied = true, .version = meta->ns->sequence, .found = found};
}
