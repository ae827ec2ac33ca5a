/*
 * crowd.h - who may stay when all places for clients are taken.
 *
 * Nodes of the cluster always come in. Of clients, those without a certificate go first: no service can serve them
 * anything. Then the address with the most connections gives one up for an address with fewer. So nobody can keep others
 * out, from however many connections, and a single host may use all places while nobody else wants one.
 *
 * A client that is refused hears why: its first request is answered with UNAVAILABLE (core/wire/link.h). A few places are
 * kept for that.
 */
#ifndef DFS_NET_REAL_CROWD_H
#define DFS_NET_REAL_CROWD_H

struct dfs_net_conn;

/* After the handshake. true: the connection may be announced to the machine; peer.refused says whether only to be told that
 * there is no room. false: there is not even room for that, and it must be closed. May close another connection soon. */
bool dfs_crowd_admit(struct dfs_net_conn *conn);

#endif
