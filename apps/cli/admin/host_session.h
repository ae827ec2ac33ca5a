/*
 * host_session.h - a session on a control host that needs no login and no auth server.
 *
 * The certificate of the host's metadata server authorizes it, for the requests with DFS_FROM_STANDBY.
 */
#ifndef DFS_APPS_CLI_ADMIN_HOST_SESSION_H
#define DFS_APPS_CLI_ADMIN_HOST_SESSION_H

#include "apps/cli/cli.h"
#include "apps/common/control/local.h"

/* Opens a quiet session, whose requests give up after `timeouts` times request_timeout. */
enum dfs_status cli_host_session_open(const struct control_local *local, unsigned timeouts, struct cli_session *session,
                                      struct dfs_fault *ret_fault);

/* As cli_session_open, on the host that is configured in `directory`. `deadline` is monotonic; 0: none. */
enum dfs_status cli_host_session_begin(const char *directory, dfs_time_ns deadline, const char *what,
                                       struct cli_session *session);

/* The same with every permission (core/wire/host_login.h). Data servers do not accept it. */
enum dfs_status cli_host_session_administer(const char *directory, dfs_time_ns deadline, const char *what,
                                            struct cli_session *session);

/* The user has named no profile and is not logged in, but may read this control host's configuration. */
bool cli_host_session_is_default(const struct cli *cli, const char *config_dir);

#endif
