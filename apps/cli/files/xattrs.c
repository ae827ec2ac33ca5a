#include "apps/cli/files/xattrs.h"

#include "core/base/escape.h"
#include "core/base/hex.h"
#include "core/wire/xattrs.h"

#include <stdio.h>

enum dfs_status xattrs_read(struct cli_session *session, const char *what, const char *path,
                            const struct dfs_entry *entry, struct dfs_m_xattrs_done **ret_xattrs)
{
    struct dfs_m_xattrs request = {.path = dfs_text_of(path),
                                   .kind = entry->is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE};

    if (!entry->has_xattrs)
        return DFS_OK;
    request.path.count -= request.path.count > 0 && path[request.path.count - 1] == '/';
    session->quiet = true;
    const enum dfs_status status = cli_call_xattrs(session, what, &request, ret_xattrs);

    session->quiet = false;
    if (status == DFS_DENIED) /* an account can see the directories above its scope, but no more */
        return DFS_OK;
    return cli_session_end(session, &(struct cli_job){.is_done = true, .result.fault = session->fault}, what);
}

void xattrs_add_json(json_t *object, const struct dfs_m_xattrs_done *xattrs)
{
    struct dfs_xattr xattr;

    if (xattrs == nullptr)
        return;
    json_t *values = json_object();

    for (struct dfs_text rest = xattrs->xattrs; dfs_xattrs_next(&rest, &xattr);) {
        char name[DFS_PATH_BYTES_MAX + 1];
        char hex[2 * DFS_XATTRS_BYTES_MAX + 1] = "";

        for (size_t i = 0; i < xattr.value_bytes; i++)
            dfs_hex_print_byte(xattr.value[i], hex + 2 * i);
        if (dfs_path_escape(xattr.name, name))
            (void)json_object_set_new(values, name, json_string(hex));
    }
    (void)json_object_set_new(object, "xattrs", values);
}

void xattrs_print(const struct dfs_m_xattrs_done *xattrs)
{
    char name[DFS_PATH_BYTES_MAX + 1];
    char shown[CLI_SHOWN_BYTES];
    struct dfs_xattr xattr;

    if (xattrs == nullptr)
        return;
    for (struct dfs_text rest = xattrs->xattrs; dfs_xattrs_next(&rest, &xattr);) {
        if (dfs_path_escape(xattr.name, name))
            (void)printf("  xattr    %s (%zu byte%s)\n", cli_shown(name, shown), xattr.value_bytes,
                         cli_plural(xattr.value_bytes));
    }
}
