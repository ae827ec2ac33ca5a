/* Requests about names: one question to metadata, one answer. */
#include "apps/lib/lib.h"

#include "core/base/escape.h"

enum dfs_status dfs_escape(const char *local, char *path)
{
    return dfs_path_escape(local, path) ? DFS_OK : DFS_TOO_LARGE;
}

char *dfs_unescape(char *path)
{
    return dfs_path_unescape(path);
}

/* A file and a folder may have the same path: then the file is meant. So after a folder was found, a file is looked for. */
static bool look_on(struct lib_call *call, const struct dfs_client_result **result)
{
    static const struct dfs_client_result as_before = {.status = DFS_OK};
    struct dfs_m_look *look = &call->argument.look;

    if (look->kind == DFS_KIND_ANY && (*result)->status == DFS_OK && (*result)->item->kind == DFS_KIND_FOLDER) {
        call->result.entry = lib_result_entry(*result);
        look->kind = DFS_KIND_FILE;
        return true;
    }
    if (look->kind == DFS_KIND_FILE && (*result)->status == DFS_NOT_FOUND)
        *result = &as_before;
    return false;
}

static void look(struct lib_call *call)
{
    const bool is_folder = lib_call_means_folder(call);

    call->code = DFS_CLIENT_LOOK;
    call->argument.look =
        (struct dfs_m_look){.path = dfs_text_of(call->texts[0]), .kind = is_folder ? DFS_KIND_FOLDER : DFS_KIND_ANY};
    call->next = look_on;
}

uint64_t dfs_start_stat(struct dfs *dfs, const char *path, uint64_t version, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_STAT, path, NULL, done, done_ctx);

    if (version != 0)
        call->argument.stat = (struct dfs_m_stat){.path = dfs_text_of(call->texts[0]), .version = version};
    else
        look(call);
    return lib_call_start(call);
}

uint64_t dfs_start_list(struct dfs *dfs, const char *prefix, const char *after, bool recursive, dfs_done *done,
                        void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_LIST, prefix, after, done, done_ctx);

    call->argument.list = (struct dfs_m_list){.prefix = dfs_text_of(call->texts[0]),
                                              .after = dfs_text_of(call->texts[1]),
                                              .recursive = recursive,
                                              .limit = DFS_LIST_PAGE_MAX};
    return lib_call_start(call);
}

uint64_t dfs_start_versions(struct dfs *dfs, const char *path, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_VERSIONS, path, NULL, done, done_ctx);

    call->argument.versions = (struct dfs_m_versions){.path = dfs_text_of(call->texts[0])};
    return lib_call_start(call);
}

uint64_t dfs_start_move(struct dfs *dfs, const char *path, const char *to_path, bool if_absent, dfs_done *done,
                        void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_MOVE, path, to_path, done, done_ctx);

    call->argument.move = (struct dfs_m_move){.path = dfs_text_of(call->texts[0]),
                                              .to_path = dfs_text_of(call->texts[1]),
                                              .precondition = if_absent ? DFS_IF_ABSENT : DFS_IF_ANY};
    return lib_call_start(call);
}

uint64_t dfs_start_remove(struct dfs *dfs, const char *path, uint64_t if_version, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_REMOVE, path, NULL, done, done_ctx);

    call->argument.remove = (struct dfs_m_remove){.path = dfs_text_of(call->texts[0]), .if_version = if_version};
    return lib_call_start(call);
}

uint64_t dfs_start_restore(struct dfs *dfs, const char *path, uint64_t version, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_RESTORE, path, NULL, done, done_ctx);

    call->argument.restore = (struct dfs_m_restore){.path = dfs_text_of(call->texts[0]), .version = version};
    return lib_call_start(call);
}

/* The same, waiting -------------------------------------------------------------------------------------------------- */

enum dfs_status dfs_stat(struct dfs *dfs, const char *path, uint64_t version, struct dfs_entry *ret_entry,
                         struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_stat(dfs, path, version, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_list(struct dfs *dfs, const char *prefix, const char *after, bool recursive,
                         struct dfs_page **ret_page, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_list(dfs, prefix, after, recursive, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, ret_page, NULL, ret_fault);
}

enum dfs_status dfs_versions(struct dfs *dfs, const char *path, struct dfs_page **ret_page, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_versions(dfs, path, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, ret_page, NULL, ret_fault);
}

enum dfs_status dfs_move(struct dfs *dfs, const char *path, const char *to_path, bool if_absent,
                         struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_move(dfs, path, to_path, if_absent, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_remove(struct dfs *dfs, const char *path, uint64_t if_version, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_remove(dfs, path, if_version, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_restore(struct dfs *dfs, const char *path, uint64_t version, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_restore(dfs, path, version, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}
