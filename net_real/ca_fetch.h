/*
 * ca_fetch.h - gets the cluster's CA certificate from a server, for a host that knows only its fingerprint.
 *
 * Whoever set up the cluster passes the fingerprint on by a way that is trusted. So it does not matter that the connection
 * itself is not: another certificate has another fingerprint.
 */
#ifndef DFS_NET_REAL_CA_FETCH_H
#define DFS_NET_REAL_CA_FETCH_H

#include "core/env/env.h"

/* Connects, shakes hands, and looks for the certificate among those that the server shows. Blocks for at most a few
 * seconds. Sends nothing that is secret. */
struct dfs_ca_fetched {
    char *certificate;    /* PEM, to be freed with dfs_free */
    struct dfs_addr self; /* the address of this host by which it reached the server */
};

/*
 * UNREACHABLE    no connection; ret_words says why.
 * WRONG_CLUSTER  the server shows no certificate with this fingerprint.
 */
enum dfs_status dfs_ca_fetch(const struct dfs_addr *server, const uint8_t fingerprint[DFS_FINGERPRINT_BYTES],
                             struct dfs_ca_fetched *ret_ca, char ret_words[DFS_WORDS_BYTES_MAX]);

#endif
