/* Usage and quotas. */
#include "apps/lib/lib.h"

static_assert(DFS_QUOTA_PAGE >= DFS_QUOTAS_PAGE_MAX && DFS_PATH_BYTES >= DFS_PATH_BYTES_MAX,
              "a reply must fit into the caller's struct");

static void copy_usage(struct dfs_usage *to, const struct dfs_w_quota *from, struct dfs_w_links links,
                       struct dfs_w_trash_limit trash)
{
    *to = (struct dfs_usage){.files = from->files,
                             .bytes = from->bytes,
                             .trash_bytes = from->trash_bytes,
                             .uploading_bytes = from->pending_bytes,
                             .max_files = from->files_max,
                             .max_bytes = from->bytes_max,
                             .links = links.count,
                             .max_links = links.is_limited != 0 ? links.max : DFS_UNLIMITED,
                             .max_trash_bytes = trash.is_limited != 0 ? trash.bytes : DFS_UNLIMITED,
                             .of = from->is_account != 0 ? DFS_OF_ACCOUNT : DFS_OF_PATH};
    (void)lib_put_text(to->name, &from->name);
}

static void take_usage(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_usage_done *from = result->message;

    if (ctx != NULL && result->number == DFS_MSG_USAGE_DONE)
        copy_usage(ctx, &from->usage, from->links, from->trash_limit);
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_quotas_page *from = result->message;
    struct dfs_quota_page *page = ctx;

    if (page == NULL || result->number != DFS_MSG_QUOTAS_PAGE)
        return;
    page->next = from->next;
    page->count = from->quotas_count;
    for (uint32_t i = 0; i < from->quotas_count; i++)
        copy_usage(&page->quotas[i], &from->quotas[i], i < from->links_count ? from->links[i] : (struct dfs_w_links){0},
                   i < from->trash_limits_count ? from->trash_limits[i] : (struct dfs_w_trash_limit){0});
}

static struct dfs_text name_of(struct lib_call *call, enum dfs_usage_of of)
{
    if (of == DFS_OF_PATH)
        (void)lib_call_means_folder(call);
    else if (of != DFS_OF_ACCOUNT)
        lib_call_refuse(call, DFS_BAD_USAGE, "`of` must be DFS_OF_PATH or DFS_OF_ACCOUNT");
    return dfs_text_of(call->texts[0]);
}

uint64_t dfs_start_get_usage(struct dfs *dfs, enum dfs_usage_of of, const char *name, struct dfs_usage *ret_usage,
                             dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_USAGE, name, NULL, done, done_ctx);

    call->argument.usage = (struct dfs_m_usage){.path = name_of(call, of), .is_account = of == DFS_OF_ACCOUNT};
    call->take = take_usage;
    call->take_ctx = ret_usage;
    return lib_call_start(call);
}

uint64_t dfs_start_set_quota(struct dfs *dfs, enum dfs_usage_of of, const char *name, uint64_t max_bytes,
                             uint64_t max_files, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_SET_QUOTA, name, NULL, done, done_ctx);

    call->argument.set_quota = (struct dfs_m_set_quota){.path = name_of(call, of),
                                                        .is_account = of == DFS_OF_ACCOUNT,
                                                        .sets_files = max_files != DFS_UNCHANGED,
                                                        .files_max = max_files,
                                                        .sets_bytes = max_bytes != DFS_UNCHANGED,
                                                        .bytes_max = max_bytes};
    return lib_call_start(call);
}

uint64_t dfs_start_set_link_quota(struct dfs *dfs, const char *account, uint64_t max_links, dfs_done *done,
                                  void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_SET_QUOTA, account, NULL, done, done_ctx);

    call->argument.set_quota = (struct dfs_m_set_quota){.path = name_of(call, DFS_OF_ACCOUNT),
                                                        .is_account = 1,
                                                        .sets_links = max_links != DFS_UNCHANGED,
                                                        .links_max = max_links};
    return lib_call_start(call);
}

uint64_t dfs_start_set_trash_quota(struct dfs *dfs, const char *path, uint64_t max_bytes, dfs_done *done,
                                   void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_SET_QUOTA, path, NULL, done, done_ctx);

    call->argument.set_quota = (struct dfs_m_set_quota){
        .path = name_of(call, DFS_OF_PATH), .sets_trash = max_bytes != DFS_UNCHANGED, .trash_max = max_bytes};
    return lib_call_start(call);
}

uint64_t dfs_start_list_quotas(struct dfs *dfs, uint64_t after, struct dfs_quota_page *ret_page, dfs_done *done,
                               void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_QUOTAS, "", NULL, done, done_ctx);

    call->argument.quotas = (struct dfs_m_quotas){.after = after};
    call->take = take_page;
    call->take_ctx = ret_page;
    return lib_call_start(call);
}

enum dfs_status dfs_get_usage(struct dfs *dfs, enum dfs_usage_of of, const char *name, struct dfs_usage *ret_usage,
                              struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_get_usage(dfs, of, name, ret_usage, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_set_quota(struct dfs *dfs, enum dfs_usage_of of, const char *name, uint64_t max_bytes,
                              uint64_t max_files, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_set_quota(dfs, of, name, max_bytes, max_files, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_set_link_quota(struct dfs *dfs, const char *account, uint64_t max_links,
                                   struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_set_link_quota(dfs, account, max_links, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_set_trash_quota(struct dfs *dfs, const char *path, uint64_t max_bytes, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_set_trash_quota(dfs, path, max_bytes, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_list_quotas(struct dfs *dfs, uint64_t after, struct dfs_quota_page *ret_page,
                                struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_list_quotas(dfs, after, ret_page, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}
