#include "core/files/calls/modes.h"

#include "core/files/cache/xattr_cache.h"
#include "core/wire/acl.h"

#define GROUP_AND_OTHERS 077u

/* An answer that waits for the ACL of base.node. */
struct answer {
    struct files_request base;
    struct dfs_files_attributes attributes;
    bool looks;
};

static bool may_have_acl(const struct dfs_files *files, const struct files_node *node)
{
    return dfs_files_narrows_modes(files) && node->state.has_xattrs != 0;
}

bool dfs_files_modes_are_known(const struct dfs_files *files, const struct files_node *node)
{
    struct dfs_text xattrs;

    return !may_have_acl(files, node) || dfs_files_xattrs_cached(files, node, FILES_RECENT, &xattrs);
}

static uint32_t mode_without(struct dfs_text xattrs, uint32_t mode)
{
    struct dfs_xattr acl;
    const bool has_acl = dfs_xattrs_find(xattrs, DFS_XATTR_ACCESS_ACL, &acl);

    if (has_acl && !dfs_acl_is_valid(&acl))
        return mode & ~GROUP_AND_OTHERS;
    return has_acl ? dfs_acl_mode_without(&acl, mode) : mode;
}

void dfs_files_modes_narrow(const struct dfs_files *files, const struct files_node *node,
                            struct dfs_files_attributes *attributes)
{
    struct dfs_text xattrs;

    if (!may_have_acl(files, node))
        return;
    if (dfs_files_xattrs_cached(files, node, FILES_RECENT, &xattrs)) {
        attributes->mode = mode_without(xattrs, attributes->mode);
    } else {
        attributes->mode &= ~GROUP_AND_OTHERS;
        attributes->keep_ns = 0;
    }
}

static void on_acl(struct files_call *call, const struct dfs_client_result *result)
{
    struct answer *answer = dfs_container_of(call, struct answer, base.call);
    struct files_request *request = &answer->base;
    const struct dfs_text xattrs = dfs_files_xattrs_take(request, result);
    struct dfs_files_result shown = {.status = DFS_OK, .attributes = answer->attributes};

    if (result->status == DFS_OK)
        shown.attributes.mode = mode_without(xattrs, shown.attributes.mode);
    else
        shown.attributes.mode &= ~GROUP_AND_OTHERS;
    shown.attributes.keep_ns = shown.attributes.name_keep_ns = 0; /* the leases may have ended meanwhile */
    if (answer->looks && request->id == 0)
        dfs_files_node_forget(&request->files->nodes, request->node, 1);
    dfs_files_end(request, &shown);
}

void dfs_files_modes_end(struct files_request *request, struct files_node *node, struct dfs_files_result *result,
                         bool looks)
{
    struct dfs_files *files = request->files;
    struct files_address address;
    const bool may_ask = request->id != 0 && !result->is_presumed && !node->is_unborn;

    if (dfs_files_modes_are_known(files, node) || !may_ask || dfs_files_address(files, node, "", &address) != DFS_OK) {
        dfs_files_modes_narrow(files, node, &result->attributes);
        dfs_files_end(request, result);
        return;
    }
    struct answer *answer = dfs_files_request_new(files, request->id, DFS_FILES_GET_ATTRIBUTES, sizeof *answer);

    answer->base.node = dfs_files_node_use(node);
    answer->attributes = result->attributes;
    answer->looks = looks;
    request->id = 0;
    dfs_files_end(request, result);
    dfs_files_xattrs_ask(&answer->base, &address, on_acl);
}
