/*
 * mac.h - message authentication and key derivation: HMAC-SHA-256 cut to 128 bits (RFC 2104, RFC 4231), HKDF-SHA-256
 * (RFC 5869).
 *
 * Heartbeats, grants, receipts and orders carry these tags. OpenSSL's libcrypto calculates them; its random source is
 * not used.
 */
#ifndef DFS_CORE_BASE_MAC_H
#define DFS_CORE_BASE_MAC_H

#include <stddef.h>
#include <stdint.h>

#define DFS_KEY_BYTES 32
#define DFS_MAC_BYTES 16

struct dfs_key {
    uint8_t bytes[DFS_KEY_BYTES];
};

/* A key with its prepared HMAC context, which it owns. A tag from it costs a quarter of one that starts from the key's
 * bytes. */
struct dfs_mac {
    struct evp_mac_ctx_st *context; /* NULL: no key */
};

void dfs_mac_init(struct dfs_mac *mac, const struct dfs_key *key);
void dfs_mac_close(struct dfs_mac *mac); /* harmless on a zeroed one; wipes the key */
void dfs_mac_make(struct dfs_mac *mac, const void *bytes, size_t count, uint8_t ret_tag[DFS_MAC_BYTES]);
bool dfs_mac_check(struct dfs_mac *mac, const void *bytes, size_t count,
                   const uint8_t tag[DFS_MAC_BYTES]); /* constant time */

/* The whole HMAC, as a key for what the bytes say. No tag may be made of the same bytes. */
void dfs_mac_make_key(struct dfs_mac *mac, const void *bytes, size_t count, struct dfs_key *ret_key);

/* HKDF-Expand of HKDF-Extract(salt = none, secret): a key for `info`. */
void dfs_key_derive(const void *secret, size_t secret_bytes, const void *info, size_t info_bytes,
                    struct dfs_key *ret_key);

/* SHA-256, for digests and fingerprints. */
void dfs_sha256(const void *bytes, size_t count, uint8_t ret_digest[32]);

/* Overwrites secrets in a way that the compiler cannot leave out. */
void dfs_wipe(void *bytes, size_t count);

#endif
