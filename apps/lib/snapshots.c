/* Creating and deleting snapshots. They are read like any other path. */
#include "apps/lib/lib.h"

static struct lib_call *call_new(struct dfs *dfs, const char *path, const char *name, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_SET_SNAPSHOT, path, name, done, done_ctx);

    (void)lib_call_means_folder(call);
    call->argument.set_snapshot =
        (struct dfs_m_set_snapshot){.path = dfs_text_of(call->texts[0]), .name = dfs_text_of(call->texts[1])};
    return call;
}

uint64_t dfs_start_create_snapshot(struct dfs *dfs, const char *path, const char *name, uint64_t keep_ms,
                                   unsigned flags, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = call_new(dfs, path, name, done, done_ctx);

    if ((flags & ~DFS_SNAPSHOT_PROTECT) != 0)
        lib_call_refuse(call, DFS_BAD_USAGE, "`flags` must be 0 or DFS_SNAPSHOT_PROTECT");
    else if (keep_ms > DFS_KEEP_MS_MAX)
        lib_call_refuse(call, DFS_BAD_USAGE, "`keep_ms` must not exceed 100 years; use 0 to keep the snapshot");
    call->argument.set_snapshot.keep_ms = keep_ms;
    call->argument.set_snapshot.is_protected = flags != 0;
    return lib_call_start(call);
}

uint64_t dfs_start_delete_snapshot(struct dfs *dfs, const char *path, const char *name, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = call_new(dfs, path, name, done, done_ctx);

    call->argument.set_snapshot.deletes = 1;
    return lib_call_start(call);
}

enum dfs_status dfs_create_snapshot(struct dfs *dfs, const char *path, const char *name, uint64_t keep_ms,
                                    unsigned flags, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_create_snapshot(dfs, path, name, keep_ms, flags, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_delete_snapshot(struct dfs *dfs, const char *path, const char *name, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_delete_snapshot(dfs, path, name, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}
