/* login.h - the work of dfs login --cluster, for a gateway that joins. */
#ifndef DFS_APPS_CLI_LOGIN_H
#define DFS_APPS_CLI_LOGIN_H

#include "core/base/status.h"

struct cli_login {
    const char *profile;
    const char *user;
    const char *password_file;
    const char *cluster;
    const char *fingerprint;
};

/* Takes a struct cli_login, and prints only failures, as those of dfs login. Run it with host_step. */
enum dfs_status cli_login_step(void *login);

#endif
