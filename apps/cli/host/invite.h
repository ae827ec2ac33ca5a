/* invite.h - creates a host token, and the line that uses it. */
#ifndef DFS_APPS_CLI_HOST_INVITE_H
#define DFS_APPS_CLI_HOST_INVITE_H

#include "apps/cli/cli.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/control/host_token.h"

/* A token for control hosts leads to all secrets. */
#define HOST_INVITE_CONTROL_LIFE "1h"
#define HOST_INVITE_CONTROL_LIFE_S 3600
#define HOST_INVITE_LIFE "24h"

/* Reads the value of --expires. */
enum dfs_status host_invite_read_life(const struct cli *cli, const char *life, uint64_t *ret_life_s);

/* How other hosts reach this one, as HOST[:PORT]: by `name` if that resolves to a usable address, else by address. */
void host_invite_address(const char *name, unsigned port, char ret_text[DFS_ADDRESS_TEXT_BYTES]);

struct host_invitation {
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    char token[sizeof(struct control_draft) + FINGERPRINT_TEXT_BYTES];
    const char *address;
    struct dfs_conf_text line;
};

/* Stores a token that admits what `record` says, and activates this host's agent. The caller sets the
 * invitation's address, and closes it in any case. A failure is printed. */
enum dfs_status host_invite(const struct control_local *local, struct control_token record, uint64_t life_s,
                            struct host_invitation *invitation);
json_t *host_invitation_json(const struct host_invitation *invitation);
void host_invitation_close(struct host_invitation *invitation);

#endif
