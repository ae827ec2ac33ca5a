/*
 * tag.h - tags for block bytes that travel outside TLS: Poly1305 under a one-time key (RFC 8439, 2.6). They are ten times as fast as those of mac.h.
 *
 * The one-time key comes from a key and a number. An attacker who sees the tags of two different messages with the same key and number can forge more. So
 * the caller never uses such a pair for a second message.
 */
#ifndef DFS_CORE_BASE_TAG_H
#define DFS_CORE_BASE_TAG_H

#include "core/base/mac.h"

#define DFS_TAG_BYTES 16

/* Contexts of libcrypto that serve any key. A zeroed one is ready: they are made for its first tag. */
struct dfs_tagger {
    struct evp_cipher_ctx_st *keys; /* ChaCha20 */
    struct evp_mac_ctx_st *hash;
};

void dfs_tagger_close(struct dfs_tagger *tagger); /* it is zeroed again */

void dfs_tag_make(struct dfs_tagger *tagger, const struct dfs_key *key, uint64_t number, const void *bytes,
                  size_t count, uint8_t ret_tag[DFS_TAG_BYTES]);
bool dfs_tag_check(struct dfs_tagger *tagger, const struct dfs_key *key, uint64_t number, const void *bytes,
                   size_t count, const uint8_t tag[DFS_TAG_BYTES]); /* constant time */

#endif
