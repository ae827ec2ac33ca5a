#include "apps/cli/files/xattrs.h"

#include "apps/lib/inside.h"
#include "core/base/escape.h"
#include "core/base/hex.h"

#include <stdio.h>
#include <string.h>

static void take(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_xattrs_done *done = result->message;
    struct dfs_xattrs_text *xattrs = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_XATTRS_DONE || done->xattrs.count == 0)
        return;
    memcpy(xattrs->at, done->xattrs.at, done->xattrs.count);
    xattrs->count = done->xattrs.count;
}

static uint64_t xattrs_start_read(struct dfs *dfs, const char *path, bool is_directory,
                                  struct dfs_xattrs_text *ret_xattrs, dfs_done *done, void *done_ctx)
{
    struct dfs_m_xattrs request = {.path = dfs_text_of(path), .kind = is_directory ? DFS_KIND_FOLDER : DFS_KIND_FILE};

    request.path.count -= request.path.count > 0 && path[request.path.count - 1] == '/';
    ret_xattrs->count = 0;
    return lib_start_command(dfs, DFS_CLIENT_XATTRS, &request, take, ret_xattrs, done, done_ctx);
}

enum dfs_status xattrs_add_json(struct cli_session *session, const char *what, const char *path,
                                const struct dfs_entry *entry, json_t *object)
{
    struct cli_job job = {.is_done = false};
    struct dfs_xattrs_text all;
    struct dfs_xattr xattr;

    if (!entry->has_xattrs)
        return DFS_OK;
    job.id = xattrs_start_read(session->dfs, path, entry->is_folder, &all, cli_job_done, &job);
    cli_session_wait(session, &job);
    if (job.result.fault.status == DFS_DENIED) /* an account can see the directories above its scope, but no more */
        return DFS_OK;
    json_t *values = json_object();

    for (struct dfs_text rest = {all.at, all.count}; dfs_xattrs_next(&rest, &xattr);) {
        char name[DFS_PATH_BYTES_MAX + 1];
        char hex[2 * DFS_XATTRS_BYTES_MAX + 1] = "";

        for (size_t i = 0; i < xattr.value_bytes; i++)
            dfs_hex_print_byte(xattr.value[i], hex + 2 * i);
        if (dfs_path_escape(xattr.name, name))
            (void)json_object_set_new(values, name, json_string(hex));
    }
    (void)json_object_set_new(object, "xattrs", values);
    return cli_session_end(session, &job, what);
}

void xattrs_print(json_t *object)
{
    char shown[CLI_SHOWN_BYTES];
    const char *name;
    json_t *hex;

    json_object_foreach(json_object_get(object, "xattrs"), name, hex)
    {
        const size_t bytes = json_string_length(hex) / 2;

        (void)printf("  xattr    %s (%zu byte%s)\n", cli_shown(name, shown), bytes, cli_plural(bytes));
    }
}
