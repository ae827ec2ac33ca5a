/*
 * access.h - S3 gateways and their access keys, as changes to a set of accounts. Pure.
 *
 * On failure *ret_words is a static text that says why, and the caller discards the accounts.
 */
#ifndef DFS_CORE_AUTH_ACCESS_H
#define DFS_CORE_AUTH_ACCESS_H

#include "core/auth/accounts.h"

/* Where gateways keep multipart uploads. */
#define DFS_GATEWAY_DIRECTORY "/.s3"

/* One random byte for each character of a generated ID and secret. */
#define DFS_ACCESS_ID_CHARS 20
#define DFS_ACCESS_SECRET_CHARS 40
#define DFS_ACCESS_RANDOM_BYTES (DFS_ACCESS_ID_CHARS + DFS_ACCESS_SECRET_CHARS)

/* Generates the ID and the secret. The gateway is left empty. */
void dfs_access_key_make(const uint8_t random[DFS_ACCESS_RANDOM_BYTES], struct dfs_access_key *ret_key);

/* The scope of a new gateway's account. `extra` may be NULL. BAD_REQUEST: it is invalid, or the root is.
 * EXISTS: the name is taken. */
enum dfs_status dfs_gateway_scope(const struct dfs_accounts *accounts, const char *name, const char *root,
                                  const char *extra, char ret_scope[DFS_SCOPE_BYTES_MAX + 1], const char **ret_words);

/*
 * Gives `user` a key. `gateway` NULL: the only one. Adding the same key again changes nothing.
 *
 * BAD_REQUEST  an invalid ID or secret, several gateways to choose from, or a scope with nothing under the root
 * NOT_FOUND    no such user or gateway
 * EXISTS       another key has this ID
 * TOO_LARGE    the account has DFS_ACCESS_KEYS_MAX keys, or the scope of its tokens would be too long
 */
enum dfs_status dfs_access_add(struct dfs_accounts *accounts, const char *user, const char *gateway, const char *id,
                               const char *secret, const char **ret_words);

/* NULL: no key has this ID. Otherwise *ret_account is its account. */
const struct dfs_access_key *dfs_access_find(const struct dfs_accounts *accounts, const char *id, size_t id_bytes,
                                             const struct dfs_account **ret_account);

/* The scope of a key's tokens: the account's, cut to `root` and without `a`, plus its upload directory.
 * false: it is too long. */
bool dfs_access_scope(const struct dfs_account *account, const char *root, char ret_scope[DFS_SCOPE_BYTES_MAX + 1]);

/* The account with this ID, if it has a key at the gateway; otherwise NULL. */
const struct dfs_account *dfs_access_find_author(const struct dfs_accounts *accounts, uint64_t id, const char *gateway);

/* The public of a bucket has this in front of the bucket's name, and an upload directory like an account. */
#define DFS_ACCESS_PUBLIC "~"

/* The scope of a token that acts for the author of a bucket's setting: `modes` on the bucket, and access to the uploads
 * of its public. false: the account lacks r or w on the bucket, or an argument is invalid. */
bool dfs_access_author_scope(const struct dfs_account *account, const char *root, const char *bucket, const char *modes,
                             char ret_scope[DFS_SCOPE_BYTES_MAX + 1]);

/* The scope to store when an account is given `scope`. A gateway keeps its upload directory. BAD_REQUEST: the scope is
 * invalid. TOO_LARGE: it is too long for the account's access keys. */
enum dfs_status dfs_access_rescope(const struct dfs_accounts *accounts, const struct dfs_account *account,
                                   const char *scope, char ret_scope[DFS_SCOPE_BYTES_MAX + 1], const char **ret_words);

#endif
