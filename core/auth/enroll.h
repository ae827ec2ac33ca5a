/*
 * enroll.h - certificates for data servers that join, and for nodes whose certificate is to be renewed (ENROLL).
 *
 * Auth checks who may have a certificate. The host program makes it (struct dfs_auth_authority), since only that has the CA's key.
 */
#ifndef DFS_CORE_AUTH_ENROLL_H
#define DFS_CORE_AUTH_ENROLL_H

#include "core/auth/login.h"

/* A join token whose account is named "replace-ID-..." gets the identity of the existing data server ID. */
#define DFS_REPLACE_PREFIX "replace-"

/* false: this is the name of an ordinary join token. */
bool dfs_auth_token_replaces(struct dfs_text user, struct dfs_id *ret_node);

/* Answers at once on the connection, by ENROLLED or a STATUS. */
void dfs_auth_on_enroll(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                        uint32_t request, const struct dfs_m_enroll *m);

#endif
