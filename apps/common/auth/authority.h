/*
 * authority.h - makes certificates of nodes with the CA's key, for the authorization server.
 *
 * The key is in the file `ca_key` of the configuration. If this file also has a certificate, that is the CA which signs, such
 * as an intermediate one of a company; the others in the file are its chain. Otherwise the CA of `ca` signs.
 */
#ifndef DFS_APPS_COMMON_AUTHORITY_H
#define DFS_APPS_COMMON_AUTHORITY_H

#include "apps/common/daemon/config.h"
#include "core/auth/auth.h"

/* Reads the CA that signs. The caller closes it. BAD_CONFIG: a file cannot be read, or key and certificate do not fit. */
struct dfs_cert;
enum dfs_status dfs_authority_read(const struct dfs_daemon_config *config, struct dfs_cert *ret_ca,
                                   struct dfs_why *ret_why);

/* The setting certificate_lifetime. `config` NULL: its default. */
uint64_t dfs_authority_lifetime_s(const struct dfs_daemon_config *config);

/* For the machine's configuration. `config` must live as long as the machine. Without `ca_key` there is no authority. */
struct dfs_auth_authority dfs_authority_of(const struct dfs_daemon_config *config);

#endif
