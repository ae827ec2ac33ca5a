/* The replication of existing files. */
#include "apps/lib/lib.h"

static_assert(DFS_REPLICATION_MAX == DFS_REPLICAS_MAX, "a reply must fit into the caller's struct");

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_replication_page *from = result->message;
    struct dfs_replication *to = ctx;

    if (to == NULL || result->number != DFS_MSG_REPLICATION_PAGE)
        return;
    *to = (struct dfs_replication){.files = from->files,
                                   .changed_files = from->changed,
                                   .low_files = from->low_count,
                                   .blocks = from->blocks,
                                   .short_blocks = from->short_blocks,
                                   .surplus_blocks = from->surplus_blocks,
                                   .shared_blocks = from->shared_blocks};
    for (uint32_t i = 0; i < from->files_with_count; i++)
        to->files_with[i + 1] = from->files_with[i].value;
    (void)lib_put_text(to->next, &from->last);
}

static struct lib_call *call_new(struct dfs *dfs, const char *path, const char *after, struct dfs_replication *ret_page,
                                 dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_REPLICATION, path, after, done, done_ctx);

    (void)lib_call_means_folder(call);
    call->argument.replication = (struct dfs_m_replication){
        .path = dfs_text_of(call->texts[0]), .after = dfs_text_of(call->texts[1]), .is_recursive = 1};
    call->take = take_page;
    call->take_ctx = ret_page;
    return call;
}

uint64_t dfs_start_get_replication(struct dfs *dfs, const char *path, const char *after,
                                   struct dfs_replication *ret_page, dfs_done *done, void *done_ctx)
{
    return lib_call_start(call_new(dfs, path, after, ret_page, done, done_ctx));
}

uint64_t dfs_start_set_replication(struct dfs *dfs, const char *path, unsigned replicas, const char *after,
                                   struct dfs_replication *ret_page, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = call_new(dfs, path, after, ret_page, done, done_ctx);

    if (replicas > DFS_REPLICATION_MAX)
        lib_call_refuse(call, DFS_BAD_USAGE, "`replicas` must be from 1 to 9, or DFS_RAISE");
    call->argument.replication.action = replicas == DFS_RAISE ? DFS_REPLICATION_RAISE : DFS_REPLICATION_SET;
    call->argument.replication.replicas = (uint8_t)replicas;
    return lib_call_start(call);
}

enum dfs_status dfs_get_replication(struct dfs *dfs, const char *path, const char *after,
                                    struct dfs_replication *ret_page, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_get_replication(dfs, path, after, ret_page, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_set_replication(struct dfs *dfs, const char *path, unsigned replicas, const char *after,
                                    struct dfs_replication *ret_page, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_set_replication(dfs, path, replicas, after, ret_page, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}
