/*
 * keys.h - the keys that sign tokens: made, kept, overlapping.
 *
 * A new key is published at once, but signs only after DFS_KEY_SETTLE_S, when all servers have asked for the keys again. The old key signs until then, and
 * verifies until the last token that it signed has expired. So no valid token is refused because of a rotation.
 *
 * One line of JSON a key: {"kid","pem","created","retired"}; the public half is derived. Pure but for the generation, whose randomness is libcrypto's.
 */
#ifndef DFS_CORE_AUTH_KEYS_H
#define DFS_CORE_AUTH_KEYS_H

#include "core/auth/json_line.h"
#include "core/base/limits.h"
#include "core/base/status.h"

/* Metadata asks for new keys twice in this time. */
#define DFS_KEY_SETTLE_S 60

/* Added to the lifetime of a token: the time after its end in which it can be renewed, the leeway of the verifiers, and
 * the time of a renewal. */
#define DFS_KEY_KEEP_S (DFS_TOKEN_LATE_S + 660)

#define DFS_KEY_KID_RANDOM_BYTES 8

struct dfs_signing_key {
    char kid[DFS_KID_BYTES_MAX + 1];
    char *private_pem;
    char *public_pem;
    uint64_t created_s;
    uint64_t retired_s; /* no longer signs from here on; 0: not retired */
};

/* The oldest first. */
struct dfs_signing_keys {
    struct dfs_signing_key all[DFS_TOKEN_KEYS_MAX];
    size_t count;
};

void dfs_signing_keys_close(struct dfs_signing_keys *keys); /* wipes */
void dfs_signing_keys_copy(const struct dfs_signing_keys *from, struct dfs_signing_keys *ret_keys);

/* Drops keys whose last token has expired, retires the others, and makes a new one. RATE_LIMITED: DFS_TOKEN_KEYS_MAX keys are still live. */
enum dfs_status dfs_signing_keys_rotate(struct dfs_signing_keys *keys, const uint8_t random[DFS_KEY_KID_RANDOM_BYTES],
                                        uint64_t now_s, uint64_t token_lifetime_s);

/* Replaces all keys by a new one, which signs at once. All tokens of before are invalid. For a key that has leaked. */
void dfs_signing_keys_replace(struct dfs_signing_keys *keys, const uint8_t random[DFS_KEY_KID_RANDOM_BYTES],
                              uint64_t now_s);

/* The key that signs at this time; asserts that there is one at all. */
const struct dfs_signing_key *dfs_signing_keys_signer(const struct dfs_signing_keys *keys, uint64_t now_s);

/* Whether tokens that this key signed may still be valid. */
bool dfs_signing_key_is_live(const struct dfs_signing_key *key, uint64_t now_s, uint64_t token_lifetime_s);

void dfs_signing_keys_write(const struct dfs_signing_keys *keys, struct dfs_lines *lines);

/* BAD_CONFIG: a line is no key. */
enum dfs_status dfs_signing_keys_read(const char *text, size_t count, struct dfs_signing_keys *ret_keys);

#endif
