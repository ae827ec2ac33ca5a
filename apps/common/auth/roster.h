/*
 * roster.h - tells the auth server which data servers the cluster has, so that it renews or replaces no revoked one.
 *
 * Only the metadata leader knows. `dfs ca list` asks it in a child process, with the certificate of this host's
 * metadata server, so the auth server never waits. An answer is used for a moment only.
 */
#ifndef DFS_APPS_COMMON_AUTH_ROSTER_H
#define DFS_APPS_COMMON_AUTH_ROSTER_H

#include "core/auth/auth.h"

/* There is one roster in a process. `config_file` is the auth server's, and is copied. */
struct dfs_auth_roster dfs_roster_of(const char *config_file);

#endif
