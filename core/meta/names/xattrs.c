/*
 * XATTRS and SET_XATTR. Like mode and owner, extended attributes carry over to the next version of a file.
 */
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/exact.h"
#include "core/meta/persist/append.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/view.h"
#include "core/wire/acl.h"

struct meta_intent meta_intent_xattrs(struct dfs_m_xattrs *body)
{
    return (struct meta_intent){.session = &body->session,
                                .session_rule = META_SESSION_OPTIONAL,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "r",
                                           .past = META_ALSO_PAST,
                                           .within = body->within_count > 0 ? body->within : NULL,
                                           .may_be_file = true,
                                           .may_pass = body->may_pass}};
}

/* false: nothing is there. */
static bool find_attributes(const struct dfs_meta *meta, const struct meta_request *request,
                            const struct dfs_m_xattrs *body, struct meta_attributes *ret_attributes,
                            bool *ret_is_folder)
{
    struct meta_seen seen;

    if (request->view.tick == 0) {
        const struct meta_found found =
            meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);

        *ret_is_folder = found.folder != NULL;
        if (meta_found_is_any(&found))
            *ret_attributes = meta_found_attributes(meta, &found);
        return meta_found_is_any(&found);
    }
    if (!meta_view_find(meta, request->view, request->in_view, (enum dfs_kind)body->kind, &seen))
        return false;
    *ret_is_folder = seen.past.is_folder;
    if (seen.view.tick != DFS_TICK_INDEX)
        *ret_attributes = meta_past_attributes(meta->ns, &seen.past);
    return true;
}

struct meta_result meta_on_xattrs(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_xattrs *body)
{
    struct meta_attributes attributes = {.xattrs = ""};
    bool is_folder = false;
    const bool exists = find_attributes(meta, request, body, &attributes, &is_folder);
    const bool only_passes = !meta_scope_allows(request->peer, "r", body->path);
    struct dfs_xattrs_text shown;

    if (only_passes && !is_folder)
        return meta_denied(meta);
    if (!exists)
        return meta_status(DFS_NOT_FOUND, NULL);
    dfs_xattrs_select((struct dfs_text){attributes.xattrs, attributes.xattrs_bytes},
                      only_passes ? DFS_XATTRS_ACL : DFS_XATTRS_ALL, attributes.mode, &shown);
    return meta_answer(meta, request, &(struct dfs_m_xattrs_done){dfs_xattrs_view(&shown)});
}

/* What SET_XATTR is about to store. */
struct change {
    struct dfs_xattr xattr;
    struct meta_attributes attributes;
    struct dfs_xattrs_text all;
    const char *words;
};

static enum dfs_status apply(struct change *change, struct dfs_text one, enum dfs_xattr_action action)
{
    const struct dfs_text before = {change->attributes.xattrs, change->attributes.xattrs_bytes};
    const enum dfs_status status = dfs_xattrs_change(before, one, action, &change->all);

    if (status == DFS_NO_SPACE)
        change->words = META_XATTRS_FULL;
    else if (status == DFS_EXISTS)
        change->words = "the extended attribute already exists";
    return status;
}

/* As in Linux, CREATE and REPLACE mean nothing for an ACL, and removing one that is absent succeeds. */
static enum dfs_status apply_acl(const struct dfs_m_set_xattr *body, struct change *change)
{
    const struct dfs_xattr *acl = &change->xattr;
    const bool is_default = strcmp(acl->name, DFS_XATTR_DEFAULT_ACL) == 0;
    const bool sets = body->action != DFS_XATTR_REMOVE;
    const bool stores = sets && meta_xattr_is_stored(acl);

    if (sets && !is_default)
        change->attributes.mode = dfs_acl_mode(acl, change->attributes.mode, body->clears_set_group != 0);
    const enum dfs_status status = apply(change, body->xattr, stores ? DFS_XATTR_SET : DFS_XATTR_REMOVE);

    return status == DFS_NO_XATTR ? DFS_OK : status;
}

static enum dfs_status decide(const struct dfs_meta *meta, const struct dfs_m_set_xattr *body,
                              const struct meta_found *found, struct change *change)
{
    struct dfs_text rest = body->xattr;

    if (!meta_found_is_any(found))
        return DFS_NOT_FOUND;
    if (!dfs_xattrs_next(&rest, &change->xattr))
        return DFS_BAD_REQUEST;
    const enum dfs_status status = meta_xattr_check(meta, &change->xattr, meta_found_kind(found),
                                                    body->action != DFS_XATTR_REMOVE, &change->words);

    if (status != DFS_OK)
        return status;
    change->attributes = meta_found_attributes(meta, found);
    if (dfs_xattr_class(change->xattr.name) == DFS_XATTRS_ACL)
        return apply_acl(body, change);
    return apply(change, body->xattr, (enum dfs_xattr_action)body->action);
}

struct meta_intent meta_intent_set_xattr(struct dfs_m_set_xattr *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .session = &body->session,
                                /* A gateway stores the headers of a key that ends in '/' so. */
                                .versions = body->kind == DFS_KIND_FOLDER && body->at == 0 && body->session == 0
                                                ? META_VERSIONS_EXEMPT
                                                : META_VERSIONS_UNAWARE,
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
    const struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, (enum dfs_kind)body->kind);
    struct change change = {.words = NULL};
    const enum dfs_status status = decide(meta, body, &found, &change);

    (void)request;
    if (status != DFS_OK)
        return meta_status(status, change.words);
    if (dfs_xattr_class(change.xattr.name) == DFS_XATTRS_ACL && body->action != DFS_XATTR_REMOVE)
        DFS_MARK(&meta->env, FILE_ACL_SET);
    change.attributes.xattrs = change.all.at;
    change.attributes.xattrs_bytes = change.all.count;
    meta_append_group(meta);
    meta_attributes_append(meta, &found, &change.attributes);
    return (struct meta_result){.is_applied = true, .version = meta->ns->sequence, .found = found};
}
