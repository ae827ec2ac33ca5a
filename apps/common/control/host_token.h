/*
 * host_token.h - the tokens of dfs join. Only the control host that created one knows it, and only its hash.
 *
 * A token is "ID.SECRET.FINGERPRINT", and its record is the file control/ID.json:
 *
 *     hash, expires_s
 *     disks       true: it admits any number of data servers
 *     control     how many control hosts it admits; "admitted" has the names of those so far
 *     replaces    the IDs of data servers that it may replace
 *     gateway     the account of the gateways that it admits
 */
#ifndef DFS_APPS_COMMON_CONTROL_HOST_TOKEN_H
#define DFS_APPS_COMMON_CONTROL_HOST_TOKEN_H

#include "apps/common/control/local.h"
#include "apps/common/setup/making.h"

#define HOST_TOKEN_PREFIX "host-"
#define CONTROL_HASH_TEXT_BYTES 65

/* A format that takes the disk's path. */
#define HOST_WORDS_REVOKED_DISK \
    "the disk at %.150s was removed from the cluster, and its data server is revoked; erase the disk, and retry"

/* A secret has 120 random bits, so it needs neither a slow hash nor a rate limit. Returns ret_text. */
const char *control_hash(const void *bytes, size_t count, char ret_text[CONTROL_HASH_TEXT_BYTES]);
/* Compares a secret with the record's "hash", in constant time. */
bool control_secret_matches(json_t *record, struct dfs_text secret);

/* Stores a record with these further members, and deletes expired ones. *ret_token gets "ID.SECRET". */
enum dfs_status host_token_create(const char *directory, json_t *take_record, uint64_t life_s, json_t **ret_token,
                                  struct dfs_why *ret_why);

/* Returns a new reference to the record. NULL: there is no such token, or it has expired. */
json_t *host_token_find(const char *directory, struct dfs_text id, struct dfs_text secret);
enum dfs_status host_token_update(const char *directory, json_t *record, struct dfs_why *ret_why);

/* The number of tokens that have not expired. */
unsigned host_token_count(const char *directory);
/* Deletes all tokens, and returns how many were still valid. */
unsigned host_token_revoke_all(const char *directory);

/* All gateways with an account share its password, so each control host derives it from the root secret. */
enum dfs_status host_token_gateway_password(const struct control_local *local, const char *account,
                                            char ret_password[DFS_SECRET_TEXT_BYTES], struct dfs_why *ret_why);

#endif
