/* token.h - dfs host token, for other commands. */
#ifndef DFS_APPS_CLI_HOST_TOKEN_H
#define DFS_APPS_CLI_HOST_TOKEN_H

#include "apps/cli/host/invite.h"

/*
 * Waits until this host's restore is complete, and creates the line with which all hosts join again. It admits control
 * hosts too, if etcd is installed. The invitation points to `ret_address`. This gives up root's privileges, and prints
 * a failure.
 */
enum dfs_status host_token_after_restore(const char *config_dir, char ret_address[DFS_ADDRESS_TEXT_BYTES],
                                         struct host_invitation *ret_invitation);

#endif
