/* primary.h - sends a command to the primary auth server from any control host. */
#ifndef DFS_APPS_COMMON_CONTROL_PRIMARY_H
#define DFS_APPS_COMMON_CONTROL_PRIMARY_H

#include "apps/common/control/local.h"

/* Whether another control host than the one in `directory` runs the primary. It asks the leader, if there is one. */
bool control_primary_is_elsewhere(const char *directory);

/* Sends a request to the agent on the primary's host. After OK, the caller releases *ret_reply. */
enum dfs_status control_ask_primary(const char *directory, json_t *take_request, json_t **ret_reply,
                                    struct dfs_why *ret_why);

/* Carries out a line of apps/common/auth/auth_control.h at the running primary. The caller closes *ret_reply. */
enum dfs_status control_change_accounts(const char *directory, const char *line, struct dfs_conf_text *ret_reply,
                                        struct dfs_why *ret_why);

#define CONTROL_ACCOUNTS_MS 30000

#endif
