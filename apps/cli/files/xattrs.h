/* xattrs.h - reads and shows all extended attributes of a file or directory in the cluster. */
#ifndef DFS_APPS_CLI_XATTRS_H
#define DFS_APPS_CLI_XATTRS_H

#include "apps/cli/cli.h"
#include "core/wire/xattrs.h"

/* Fills in `ret_xattrs` and then calls `done`. A directory's path may end in '/'. Returns the call's ID. */
uint64_t xattrs_start_read(struct dfs *dfs, const char *path, bool is_directory, struct dfs_xattrs_text *ret_xattrs,
                           dfs_done *done, void *done_ctx);

/* Adds "xattrs" to the object, if there are any: escaped names with values in hexadecimal. Returns the exit code. */
int xattrs_add_json(struct cli_session *session, const char *what, const char *path, const struct dfs_entry *entry,
                    json_t *object);
void xattrs_print(json_t *object);

#endif
