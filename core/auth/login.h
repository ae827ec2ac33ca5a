/*
 * login.h - the messages of auth: LOGIN, LOGIN_AGAIN and REFRESH give a token, KEYS_GET the public keys that verify it.
 *
 * Each is answered at once on its connection, by TOKEN, KEYS or a STATUS. ACCESS_KEY serves S3 gateways.
 */
#ifndef DFS_CORE_AUTH_LOGIN_H
#define DFS_CORE_AUTH_LOGIN_H

#include "core/auth/audit.h"
#include "core/auth/rate.h"
#include "core/auth/registry.h"
#include "core/wire/link.h"

struct dfs_auth_logins {
    struct dfs_auth_registry *registry;
    const char *audience;
    struct dfs_auth_rate users; /* failed logins by user and address: a stranger locks nobody out at home */
    struct dfs_auth_rate addresses;
    struct dfs_auth_audit audit;
};

/* The caller owns all arguments, and keeps them until the logins are closed. */
void dfs_auth_logins_init(struct dfs_auth_logins *logins, struct dfs_auth_registry *registry, const char *audience);
void dfs_auth_logins_close(struct dfs_auth_logins *logins);

/* How somebody shows that an account is his: a password, the secret of a join token, or the credential of a kept login. */
enum dfs_auth_proof { DFS_AUTH_PASSWORD, DFS_AUTH_JOIN, DFS_AUTH_KEPT };

/* The account that has this user and secret (in `m->password`), valid until the next event. NULL: the request was refused, and answered. Failed tries
 * count against user and address. */
const struct dfs_account *dfs_auth_login_account(struct dfs_auth_logins *logins, struct dfs_link *link,
                                                 const struct dfs_addr *from, uint32_t request,
                                                 const struct dfs_m_login *m, enum dfs_auth_proof proof);

void dfs_auth_on_login(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                       uint32_t request, const struct dfs_m_login *m);
void dfs_auth_on_keep(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                      uint32_t request, const struct dfs_m_keep *m);
void dfs_auth_on_login_again(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                             uint32_t request, const struct dfs_m_login_again *m);
void dfs_auth_on_refresh(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                         uint32_t request, const struct dfs_m_refresh *m);
void dfs_auth_on_access_key(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                            uint32_t request, const struct dfs_m_access_key *m);
void dfs_auth_on_keys_get(struct dfs_auth_logins *logins, struct dfs_link *link, uint32_t request,
                          const struct dfs_m_keys_get *m);

#endif
