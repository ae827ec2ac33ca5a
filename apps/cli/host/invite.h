/* invite.h - creates a host token, and the line that uses it. */
#ifndef DFS_APPS_CLI_HOST_INVITE_H
#define DFS_APPS_CLI_HOST_INVITE_H

#include "apps/cli/cli.h"
#include "apps/common/control/local.h"

/* A token for control hosts leads to all secrets. */
#define HOST_INVITE_CONTROL_LIFE "1h"
#define HOST_INVITE_LIFE "24h"

/* Reads the value of --expires. */
enum dfs_status host_invite_read_life(const struct cli *cli, const char *life, uint64_t *ret_life_s);

/* How other hosts reach this one, as HOST[:PORT]: by `name` if that resolves to a usable address, else by address. */
void host_invite_address(const char *name, unsigned port, char ret_text[DFS_ADDRESS_TEXT_BYTES]);

/*
 * Stores a token with the members of apps/common/control/host_token.h, and activates this host's agent. The caller must
 * be the owner of the files. *ret_invitation has "token", "fingerprint", "address" and "join", which is the whole line.
 */
enum dfs_status host_invite(const struct control_local *local, const char *address, json_t *take_record,
                            uint64_t life_s, json_t **ret_invitation, struct dfs_why *ret_why);

#endif
