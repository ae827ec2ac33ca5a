/* certificates.h - etcd's CA. Each host has one certificate from it, for its member and its metadata server. */
#ifndef DFS_APPS_CONTROL_CERTIFICATES_H
#define DFS_APPS_CONTROL_CERTIFICATES_H

#include "apps/common/control/local.h"

/* For the first host: creates the CA if there is none, and a key and certificate for `own`. */
enum dfs_status certificates_create(const struct control_local *local, const struct control_host *own,
                                    struct dfs_why *ret_why);

/* The caller frees *ret_certificate. */
enum dfs_status certificates_sign(const struct control_local *local, const struct control_host *host,
                                  const char *public_key, char **ret_certificate, struct dfs_why *ret_why);

/* Whether this host's certificate is unreadable, irrevocable, for another address, or past two thirds of its life. */
bool certificates_are_due(const struct control_local *local, const struct control_host *own);

bool certificates_have_address(const struct control_local *local, const struct control_host *own);

/* A witness asks the other hosts. The key stays the same, so that one rename replaces the pair. */
enum dfs_status certificates_renew(const struct control_local *local, const struct control_hosts *hosts, int own,
                                   struct dfs_why *ret_why);

/* Writes CONTROL_ETCD_CRL with the removed hosts. etcd reads it for each connection, and accepts none without it. */
enum dfs_status certificates_revoke(const struct control_local *local, const struct control_hosts *hosts,
                                    struct dfs_why *ret_why);

/* Whether etcd would have usable files after the renewal that precedes its start. Writes nothing. */
enum dfs_status certificates_check(const struct control_local *local, const struct control_host *own,
                                   struct dfs_why *ret_why);

#endif
