/* xattrs.h - reads and shows all extended attributes of a file or directory in the cluster. */
#ifndef DFS_APPS_CLI_XATTRS_H
#define DFS_APPS_CLI_XATTRS_H

#include "apps/cli/calls.h"

/* Leaves *ret_xattrs nullptr if the entry has none, or the account may not see them. A failure is printed. */
enum dfs_status xattrs_read(struct cli_session *session, const char *what, const char *path,
                            const struct dfs_entry *entry, struct dfs_m_xattrs_done **ret_xattrs);

/* Both do nothing for nullptr. The first adds "xattrs" to the object: escaped names with values in hexadecimal. */
void xattrs_add_json(json_t *object, const struct dfs_m_xattrs_done *xattrs);
void xattrs_print(const struct dfs_m_xattrs_done *xattrs);

#endif
