/* primary.h - sends a command to the primary auth server from any control host. */
#ifndef DFS_APPS_COMMON_CONTROL_PRIMARY_H
#define DFS_APPS_COMMON_CONTROL_PRIMARY_H

#include "apps/common/control/local.h"

/* Whether another control host than the one in `directory` runs the primary. It asks the leader, if there is one. */
bool control_primary_is_elsewhere(const char *directory);

/* Has the primary's host create a data secret. */
enum dfs_status control_create_secret(const char *directory, uint32_t *ret_number, struct dfs_why *ret_why);

/* Carries out a line of apps/common/auth/auth_control.h at the running primary. The caller closes *ret_reply. */
enum dfs_status control_change_accounts(const char *directory, const char *line, struct dfs_conf_text *ret_reply,
                                        struct dfs_why *ret_why);

#define CONTROL_ACCOUNTS_MS 30000

#endif
