/*
 * host_token.h - the tokens of dfs join and dfs control join. Only the control host that created one knows it, and only
 * its hash. A token is "ID.SECRET.FINGERPRINT". The record of a host token (schema.def) is the file control/ID.json.
 */
#ifndef DFS_APPS_COMMON_CONTROL_HOST_TOKEN_H
#define DFS_APPS_COMMON_CONTROL_HOST_TOKEN_H

#include "apps/common/control/record.h"
#include "apps/common/setup/making.h"

#define HOST_TOKEN_PREFIX "host-"
#define CONTROL_HASH_TEXT_BYTES 65

/* A new token. Wipe it after use. */
struct control_draft {
    char id[sizeof CONTROL_TOKEN_PREFIX + 8];
    char hash[CONTROL_HASH_TEXT_BYTES];
    char text[sizeof CONTROL_TOKEN_PREFIX + 8 + MAKING_PASSWORD_BYTES]; /* "ID.SECRET" */
};

/* Draws a token, and sets the ID, hash and expiry of its record, which points into the draft. */
void control_token_draw(const char *prefix, uint64_t life_s, struct control_draft *ret_draft,
                        struct control_token *record);
/* Compares the secret in constant time. */
bool control_token_matches(const struct control_token *record, struct dfs_text id, struct dfs_text secret);
bool control_token_has_expired(const struct control_token *record);

/* A secret has 120 random bits, so it needs neither a slow hash nor a rate limit. Returns ret_text. */
const char *control_hash(const void *bytes, size_t count, char ret_text[CONTROL_HASH_TEXT_BYTES]);

/* Stores a host token's record, and deletes the expired ones. */
enum dfs_status host_token_store(const char *directory, const struct control_token *record, struct dfs_why *ret_why);
/* Replaces *ret_record, which is CONTROL_SCOPED. false: there is no such token, or it has expired. */
bool host_token_find(const char *directory, struct dfs_text id, struct dfs_text secret,
                     struct control_token *ret_record);

/* The number of tokens that have not expired. */
unsigned host_token_count(const char *directory);
/* Deletes all tokens, and returns how many were still valid. */
unsigned host_token_revoke_all(const char *directory);

/* All gateways with an account share its password, so each control host derives it from the root secret. */
enum dfs_status host_token_gateway_password(const struct control_local *local, const char *account,
                                            char ret_password[DFS_SECRET_TEXT_BYTES], struct dfs_why *ret_why);

#endif
