/*
 * jws.h - ES256 signatures of tokens (RFC 7515), by libjwt.
 *
 * libjwt 3 has nothing in common with the interface of its predecessors, so the build chooses jws_libjwt1.c (1.10 to
 * 2.x) or jws_libjwt3.c. Both write the same header and claims, byte for byte, and neither looks at a token's times.
 * They may leave errors in libcrypto's queue. All texts are terminated.
 */
#ifndef DFS_CORE_AUTH_JWS_H
#define DFS_CORE_AUTH_JWS_H

/* The token for these claims, a JSON object. To be freed with dfs_free. NULL: the key cannot sign. */
char *dfs_jws_sign(const char *kid, const char *claims_json, const char *private_pem);

/* Whether the token says ES256 and has a valid signature by this key. */
bool dfs_jws_verify(const char *token, const char *public_pem);

#endif
