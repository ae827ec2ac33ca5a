#include "core/meta/content/exact.h"

#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/wire/acl.h"

#include <string.h>

static enum dfs_status refuse(const char **ret_words, enum dfs_status status, const char *words)
{
    *ret_words = words;
    return status;
}

bool meta_xattr_is_stored(const struct dfs_xattr *xattr)
{
    return strcmp(xattr->name, DFS_XATTR_ACCESS_ACL) != 0 || !dfs_acl_is_minimal(xattr);
}

enum dfs_status meta_xattr_check(const struct dfs_meta *meta, const struct dfs_xattr *xattr, enum dfs_kind kind,
                                 bool sets, const char **ret_words)
{
    const unsigned class = dfs_xattr_class(xattr->name);
    const bool is_default = strcmp(xattr->name, DFS_XATTR_DEFAULT_ACL) == 0;

    if (class == DFS_XATTRS_USER && kind != DFS_KIND_FILE && kind != DFS_KIND_FOLDER)
        return refuse(ret_words, DFS_BAD_REQUEST, "only regular files and directories can have extended attributes");
    if (class == DFS_XATTRS_ACL && kind == DFS_KIND_LINK)
        return refuse(ret_words, DFS_BAD_REQUEST, "a symbolic link cannot have an ACL");
    if (class != DFS_XATTRS_ACL || !sets)
        return DFS_OK;
    if (is_default && kind != DFS_KIND_FOLDER)
        return refuse(ret_words, DFS_BAD_REQUEST, "only a directory can have a default ACL");
    if (!dfs_acl_is_valid(xattr))
        return refuse(ret_words, DFS_BAD_REQUEST,
                      "invalid ACL: it needs entries for the owner, the group and others, in the order of getfacl, "
                      "and a mask if it names users or groups");
    if (is_default && dfs_acl_entries(xattr) > DFS_ACL_DEFAULT_ENTRIES_MAX)
        return refuse(ret_words, DFS_NO_SPACE,
                      "a default ACL can have at most 252 entries; name groups instead of users");
    if (meta_xattr_is_stored(xattr) && (meta->records->features & DFS_FEATURE_ACLS) == 0)
        return refuse(ret_words, DFS_REFUSED,
                      "ACLs can be set once all metadata servers are upgraded; see dfs features");
    return DFS_OK;
}

static void set_xattrs(struct meta_draft *draft, const struct dfs_xattrs_text *xattrs)
{
    draft->attributes.xattrs = memcpy(draft->room.at, xattrs->at, xattrs->count);
    draft->attributes.xattrs_bytes = draft->room.count = xattrs->count;
}

void meta_draft_inherit(const struct dfs_meta *meta, struct meta_draft *draft, struct dfs_text path, enum dfs_kind kind,
                        uint32_t umasked)
{
    const struct dfs_w_exact *exact = draft->exact;
    uint32_t mode = draft->attributes.mode;
    struct dfs_xattrs_text inherited;
    struct dfs_xattr acl;

    (void)meta_path_inherit(meta->ns, path, kind, umasked, &mode, &inherited);
    set_xattrs(draft, &inherited);
    if (exact == NULL ||
        ((exact->classes & DFS_XATTRS_ACL) == 0 && !dfs_xattrs_find(exact->xattrs, DFS_XATTR_ACCESS_ACL, &acl)))
        draft->attributes.mode = mode;
}

void meta_draft_drop(struct meta_draft *draft, unsigned classes)
{
    const struct meta_attributes *attributes = &draft->attributes;
    struct dfs_xattrs_text kept;

    dfs_xattrs_select((struct dfs_text){attributes->xattrs, attributes->xattrs_bytes}, DFS_XATTRS_ALL & ~classes,
                      attributes->mode, &kept);
    set_xattrs(draft, &kept);
}

/* Sets the first attribute of *rest, and advances past it. */
static enum dfs_status set_next(const struct dfs_meta *meta, struct meta_draft *draft, enum dfs_kind kind,
                                struct dfs_text *rest, const char **ret_words)
{
    struct dfs_text one = *rest;
    struct dfs_xattrs_text all;
    struct dfs_xattr xattr;

    if (!dfs_xattrs_next(rest, &xattr))
        return refuse(ret_words, DFS_BAD_REQUEST, "an extended attribute is malformed, or its name is not supported");
    const enum dfs_status status = meta_xattr_check(meta, &xattr, kind, true, ret_words);

    if (status != DFS_OK)
        return status == DFS_NO_SPACE ? DFS_TOO_LARGE : status; /* an upload would wait for space */
    one.count -= rest->count;
    if (dfs_xattrs_change(dfs_xattrs_view(&draft->room), one,
                          meta_xattr_is_stored(&xattr) ? DFS_XATTR_SET : DFS_XATTR_REMOVE, &all) == DFS_NO_SPACE)
        return refuse(ret_words, DFS_TOO_LARGE, META_XATTRS_FULL);
    set_xattrs(draft, &all);
    return DFS_OK;
}

enum dfs_status meta_draft_finish(const struct dfs_meta *meta, struct meta_draft *draft, enum dfs_kind kind,
                                  const char **ret_words)
{
    if (draft->exact == NULL)
        return DFS_OK;
    struct dfs_text rest = draft->exact->xattrs;
    enum dfs_status status = DFS_OK;

    meta_draft_drop(draft, draft->exact->classes);
    for (uint32_t count = 0; rest.count > 0 && status == DFS_OK; count++)
        status = count < DFS_XATTRS_MAX ? set_next(meta, draft, kind, &rest, ret_words)
                                        : refuse(ret_words, DFS_TOO_LARGE, META_XATTRS_FULL);
    return status;
}
