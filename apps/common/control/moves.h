/*
 * moves.h - the new addresses of control hosts, as far as this host's agent has found them.
 *
 * The journal cannot record a new address while there is no leader, and there may be no leader until the hosts use
 * their new addresses. So each agent keeps what it has found in a file, which corrects every list that this host reads.
 */
#ifndef DFS_APPS_COMMON_CONTROL_MOVES_H
#define DFS_APPS_COMMON_CONTROL_MOVES_H

#include "apps/common/control/local.h"

#define CONTROL_MOVES_FILE "control/moves.json"
#define CONTROL_HINT_FILE "control/hint" /* from dfs host reconnect: an IP address to try, with any port */

/* Sets the addresses, `former` and `has_unrecorded_move`. */
void control_moves_apply(const char *directory, struct control_hosts *hosts);

/* Notes that `host`, from a corrected list, now has the IP address of `to`. Any thread of the agent may call these. */
enum dfs_status control_moves_record(const char *directory, const struct control_host *host, const struct dfs_addr *to,
                                     struct dfs_why *ret_why);
/* Call it once the journal and etcd have all addresses of `hosts`. */
void control_moves_forget(const char *directory, const struct control_hosts *hosts);

/* Gives all of the host's servers the IP address of `to`. */
void control_host_move(struct control_host *host, const struct dfs_addr *to);

/* Looks the name up, which may block. false: it has no address, or only a loopback address. */
bool control_resolve_name(const char *name, struct dfs_addr *ret_ip);

/* The likely IP address of this host, which is called `name`, for when no other control host can tell. */
bool control_present_address(const char *name, struct dfs_addr *ret_ip);

#endif
