/*
 * search.h - finds control hosts, including this one, whose addresses have changed.
 *
 * Names, other hosts' lists and incoming connections only suggest an address. It counts once the host's agent has
 * answered there with its certificate, and has named that address as its own.
 */
#ifndef DFS_APPS_CONTROL_SEARCH_H
#define DFS_APPS_CONTROL_SEARCH_H

#include "apps/common/control/local.h"

/* Suggests that the host with this identity has the IP address of `addr`. Any thread may call it. */
void search_suggest(const struct dfs_id *auth_node, const struct dfs_addr *addr);
/* Suggests the addresses of another agent's list that differ from those of `hosts`. */
void search_suggest_all(const struct control_hosts *hosts, const struct control_hosts *theirs);

/* Tries the suggestions for a host that does not respond at its listed address, and records where it is.
 * `hosts` is a corrected list (moves.h), in which this host is `own`. It blocks; with `is_thorough` also for the name
 * server. Returns whether it has found the host. */
bool search_peer(const struct control_local *local, const struct control_hosts *hosts, int own, int peer,
                 bool is_thorough);

/* The "address" of a state request to `to`: this host's listed one, or if it has lost that, the one it would take. */
struct dfs_addr search_own_address(const struct control_host *own, const struct dfs_addr *to);

/* Records the present address of a host that has lost its listed one, and has no peers to find. */
bool search_own_alone(const struct control_local *local, const struct control_host *own);

#endif
