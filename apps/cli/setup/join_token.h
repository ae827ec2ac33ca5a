/*
 * join_token.h - join tokens, and how a host that knows only a fingerprint gets the cluster's CA.
 *
 * A join token is "NAME.SECRET.FINGERPRINT". NAME and SECRET are an account of auth that may do nothing but admit data servers,
 * and that ends by itself. FINGERPRINT is the SHA-256 of the CA's certificate in hexadecimal.
 */
#ifndef DFS_APPS_CLI_JOIN_TOKEN_H
#define DFS_APPS_CLI_JOIN_TOKEN_H

#include "apps/common/setup/making.h"
#include "apps/common/address_list.h"
#include "core/base/limits.h"

#define FINGERPRINT_TEXT_BYTES (2 * DFS_FINGERPRINT_BYTES + 1)

/* Ends the name of a token whose data server may have held the last replica of a block when it was created. */
#define JOIN_TOKEN_LAST_REPLICAS "-last"

#define JOIN_TOKEN_NAME_BYTES 64
#define JOIN_TOKEN_BYTES (JOIN_TOKEN_NAME_BYTES + MAKING_PASSWORD_BYTES + FINGERPRINT_TEXT_BYTES)

struct join_token {
    char name[DFS_USER_BYTES_MAX + 1];
    char secret[DFS_PASSWORD_BYTES_MAX + 1];
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];
};

/* The fingerprint of the root CA, which is the last certificate in this file. BAD_CONFIG: there is none. */
enum dfs_status fingerprint_of_file(const char *file, char ret_text[FINGERPRINT_TEXT_BYTES], struct dfs_why *ret_why);
/* The same for a profile's "ca", which is a file's name or its text. */
enum dfs_status fingerprint_of_ca(const char *ca, char ret_text[FINGERPRINT_TEXT_BYTES], struct dfs_why *ret_why);

/* Reads 64 hexadecimal digits; colons between them are fine. */
bool fingerprint_parse(const char *text, uint8_t ret_fingerprint[DFS_FINGERPRINT_BYTES]);

/* Makes an account for a new token with dfs-auth, which prints why not. `replaced` is the ID of the data server
 * that the token replaces, or NULL. */
enum dfs_status join_token_make(const char *auth_config, const char *life, const char *fingerprint,
                                const char *replaced, bool has_last_replicas, char ret_token[JOIN_TOKEN_BYTES]);

/* BAD_USAGE: it is none, or only a part of one. */
enum dfs_status join_token_parse(const char *text, struct join_token *ret_token, struct dfs_why *ret_why);

/* WRONG_CLUSTER: the directory has the CA of another cluster than the token's. */
enum dfs_status join_token_check_cluster(const struct join_token *token, const char *config_dir,
                                         struct dfs_why *ret_why);

/* "HOST" or "HOST:PORT" as HOST:PORT, with `step` added to the port (metadata's is auth's and one). BAD_USAGE: neither. */
enum dfs_status cluster_address(const char *typed, unsigned step, char ret_text[DFS_ADDRESS_TEXT_BYTES],
                                struct dfs_why *ret_why);

/* The same for each of "HOST,HOST". */
enum dfs_status cluster_addresses(const char *typed, unsigned step, char ret_text[DFS_ADDRESS_LIST_BYTES],
                                  struct dfs_why *ret_why);

struct dfs_ca_fetched;

/* Gets the CA with this fingerprint from the first of these auth servers that has it: "HOST:PORT,HOST:PORT". The statuses are those of dfs_ca_fetch. */
enum dfs_status cluster_ca(const char *servers, const uint8_t fingerprint[DFS_FINGERPRINT_BYTES],
                           struct dfs_ca_fetched *ret_ca, struct dfs_why *ret_why);

/* Finds the agent on `host`, which is HOST[:PORT] of its auth server, and replaces *ca with the CA of the token.
 * `advice` follows "check that" if it does not respond. */
enum dfs_status join_token_find_agent(const struct join_token *token, const char *host, const char *advice,
                                      struct dfs_addr *ret_agent, struct dfs_ca_fetched *ca, struct dfs_why *ret_why);

#endif
