/* xattrs.h - reads and shows all extended attributes of a file or directory in the cluster. */
#ifndef DFS_APPS_CLI_XATTRS_H
#define DFS_APPS_CLI_XATTRS_H

#include "apps/cli/cli.h"
#include "core/wire/xattrs.h"

/* Adds "xattrs" to the object, if there are any: escaped names with values in hexadecimal. Returns the exit code. */
enum dfs_status xattrs_add_json(struct cli_session *session, const char *what, const char *path,
                                const struct dfs_entry *entry, json_t *object);
void xattrs_print(json_t *object);

#endif
