/*
 * token_jwt.h - tokens as text: header and claims by jansson, the signature by libjwt (jws.h).
 *
 * The header is read first, without a key, and only ES256 with a kid goes further; token.c checks the times.
 */
#ifndef DFS_CORE_AUTH_TOKEN_JWT_H
#define DFS_CORE_AUTH_TOKEN_JWT_H

#include "core/auth/token.h"

/* Whether this is the PEM of a public key on P-256. `pem` need not be terminated. */
bool dfs_jwt_key_is_public_p256(const char *pem, size_t count);

/* Whether the text has only characters of a JWT in compact form, two dots, and a possible length. Any other text reaches no parser. */
bool dfs_jwt_is_plausible(const char *token, size_t count);

/* Reads the header without any key: true when it says exactly ES256 and names a kid, which is copied. `token` is terminated and plausible. */
bool dfs_jwt_header(const char *token, char ret_kid[DFS_KID_BYTES_MAX + 1]);

/* How long the token lasts, from its making to its end, in seconds. Read without any key; 0: the text does not say it. `token` is terminated. */
uint64_t dfs_jwt_life_s(const char *token);

/*
 * Checks the signature and reads the claims, after dfs_jwt_header. `token` and `public_pem` are terminated.
 *
 * TOKEN_INVALID  bad signature, or a claim that is missing, of another type or too long.
 */
enum dfs_status dfs_jwt_verify(const char *token, const char *public_pem, struct dfs_claims *ret_claims);

/* The token's text, terminated, and its length. TOO_LARGE: more than DFS_TOKEN_BYTES_MAX. INTERNAL: the key cannot sign. */
enum dfs_status dfs_jwt_sign(const struct dfs_claims *claims, const char *kid, const char *private_pem,
                             char ret_token[DFS_TOKEN_BYTES_MAX + 1], size_t *ret_count);

/* The same with the claim `act`, which names the gateway that acts for the subject. `actor` NULL: without it. */
enum dfs_status dfs_jwt_sign_for(const struct dfs_claims *claims, const char *actor, const char *kid,
                                 const char *private_pem, char ret_token[DFS_TOKEN_BYTES_MAX + 1], size_t *ret_count);

/* Whether a verified token has the claim `act`. It need not be terminated. */
bool dfs_jwt_has_actor(const char *token, size_t count);

#endif
