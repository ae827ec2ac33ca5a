/* Copies within the cluster. */
#include "apps/lib/lib.h"

#include "core/base/mem.h"
#include "core/wire/acl.h"

struct copy {
    struct dfs_client_clone clone;
    struct dfs_w_source source;
    uint64_t version;
    struct lib_kept_properties properties;
};

static bool on_properties(struct lib_call *call, const struct dfs_client_result **result)
{
    struct copy *copy = call->request;

    call->next = NULL;
    if ((*result)->status == DFS_OK)
        lib_properties_keep(&copy->properties, (*result)->message);
    else if ((*result)->status != DFS_NOT_FOUND) /* the file has moved or is gone; the clone finds out which */
        return false;
    copy->clone.put.properties = copy->properties.at;
    copy->clone.put.properties_count = copy->properties.count;
    call->code = DFS_CLIENT_CLONE;
    call->omits_head = false; /* from here on, a failure may concern the target */
    call->argument.clone = copy->clone;
    return true;
}

static bool ask_properties(struct lib_call *call)
{
    const struct copy *copy = call->request;

    call->code = DFS_CLIENT_PROPERTIES;
    call->argument.properties =
        (struct dfs_m_properties){.path = dfs_text_of(call->texts[2]), .version = copy->version};
    call->next = on_properties;
    return true;
}

/* With an ACL, the group bits of the mode are its mask, which may grant more than the group has. */
static bool on_xattrs(struct lib_call *call, const struct dfs_client_result **result)
{
    const struct dfs_m_xattrs_done *done = (*result)->message;
    struct dfs_w_attributes *attributes = &((struct copy *)call->request)->clone.put.attributes;
    struct dfs_xattr acl;

    call->next = NULL;
    if ((*result)->status != DFS_OK)
        return false;
    if (dfs_xattrs_find(done->xattrs, DFS_XATTR_ACCESS_ACL, &acl) && dfs_acl_is_valid(&acl))
        attributes->mode = dfs_acl_mode_without(&acl, attributes->mode);
    return ask_properties(call);
}

static bool on_source(struct lib_call *call, const struct dfs_client_result **result)
{
    static const struct dfs_client_result special = {
        .status = DFS_BAD_REQUEST, .words = "the source is a symbolic link, FIFO or socket, not a regular file"};
    const struct dfs_w_item *item = (*result)->item;
    struct copy *copy = call->request;

    call->next = NULL;
    if ((*result)->status != DFS_OK)
        return false;
    if (item->kind != DFS_KIND_FILE) {
        *result = &special;
        return false;
    }
    copy->source = (struct dfs_w_source){.file = item->file, .length = item->size_bytes};
    if (call->keeps_attributes) {
        copy->clone.put.sets = DFS_SETS_ALL;
        copy->clone.put.attributes = item->attributes;
    }
    copy->version = item->version;
    if (!call->keeps_attributes || ((const struct dfs_m_looked *)(*result)->message)->state.has_xattrs == 0)
        return ask_properties(call);
    call->code = DFS_CLIENT_XATTRS;
    call->argument.xattrs = (struct dfs_m_xattrs){.path = dfs_text_of(call->texts[2]), .kind = DFS_KIND_FILE};
    call->next = on_xattrs;
    return true;
}

uint64_t dfs_start_copy(struct dfs *dfs, const char *path, const char *to_path, unsigned flags,
                        const struct dfs_put_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_put_new(dfs, to_path, how, done, done_ctx);
    struct copy *copy = dfs_alloc_zero(sizeof *copy);

    if ((flags & ~DFS_COPY_SHARE_ALL) != 0)
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_copy: unknown `flags`");
    call->texts[2] = lib_copy_text(path);
    copy->clone = (struct dfs_client_clone){.put = call->argument.put,
                                            .sources = &copy->source,
                                            .sources_count = 1,
                                            .shares_all = (flags & DFS_COPY_SHARE_ALL) != 0};
    copy->clone.put.from = call->texts[2];
    call->request = copy;
    call->code = DFS_CLIENT_LOOK;
    call->argument.look = (struct dfs_m_look){.path = dfs_text_of(call->texts[2]), .kind = DFS_KIND_FILE};
    call->next = on_source;
    return lib_call_start(call);
}

enum dfs_status dfs_copy(struct dfs *dfs, const char *path, const char *to_path, unsigned flags,
                         const struct dfs_put_options *how, struct dfs_entry *ret_entry, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_copy(dfs, path, to_path, flags, how, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}
