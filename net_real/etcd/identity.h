/*
 * identity.h - with which certificates a log speaks to etcd: read from files, checked, and kept as text.
 */
#ifndef DFS_NET_REAL_ETCD_IDENTITY_H
#define DFS_NET_REAL_ETCD_IDENTITY_H

#include "net_real/net_tls.h"

/* A common name has at most 64 characters (X.520), which UTF-8 may write with four bytes each. */
#define DFS_ETCD_USER_BYTES 257

struct dfs_etcd_identity {
    char *ca; /* PEM */
    char *certificate;
    char *key;
    char user[DFS_ETCD_USER_BYTES]; /* the certificate's common name: etcd takes it for the user's name */
    uint64_t end_s;                 /* when the certificate expires, in seconds since 1970; 0: not known */
};

/* BAD_CONFIG: a text cannot be read or the key is not the certificate's; ret_words says which. */
enum dfs_status dfs_etcd_identity_read(const struct dfs_tls_pem *ca, const struct dfs_tls_pem *certificate,
                                       const struct dfs_tls_pem *key, struct dfs_etcd_identity *ret_identity,
                                       char ret_words[DFS_WORDS_BYTES_MAX]);

/* Wipes the key. Harmless on a zeroed one. */
void dfs_etcd_identity_close(struct dfs_etcd_identity *identity);

#endif
