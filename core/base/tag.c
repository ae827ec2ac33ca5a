#include "core/base/tag.h"

#include "core/base/assert.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

static void tagger_open(struct dfs_tagger *tagger)
{
    EVP_MAC *poly1305 = EVP_MAC_fetch(NULL, "POLY1305", NULL);

    tagger->keys = EVP_CIPHER_CTX_new();
    tagger->hash = EVP_MAC_CTX_new(poly1305);
    EVP_MAC_free(poly1305);
    DFS_ASSERT(tagger->keys != NULL && tagger->hash != NULL);
    DFS_ASSERT(EVP_EncryptInit_ex(tagger->keys, EVP_chacha20(), NULL, NULL, NULL) == 1);
}

void dfs_tagger_close(struct dfs_tagger *tagger)
{
    EVP_CIPHER_CTX_free(tagger->keys);
    EVP_MAC_CTX_free(tagger->hash);
    *tagger = (struct dfs_tagger){.keys = NULL};
}

/* The one-time key is the start of the key stream that has the number as its nonce. */
void dfs_tag_make(struct dfs_tagger *tagger, const struct dfs_key *key, uint64_t number, const void *bytes,
                  size_t count, uint8_t ret_tag[DFS_TAG_BYTES])
{
    uint8_t once[DFS_KEY_BYTES] = {0};
    uint8_t nonce[16] = {0};
    size_t tag_bytes = 0;
    int once_bytes = 0;

    if (tagger->keys == NULL)
        tagger_open(tagger);
    for (unsigned i = 0; i < 8; i++)
        nonce[8 + i] = (uint8_t)(number >> 8 * i);
    DFS_ASSERT(EVP_EncryptInit_ex(tagger->keys, NULL, NULL, key->bytes, nonce) == 1 &&
               EVP_EncryptUpdate(tagger->keys, once, &once_bytes, once, sizeof once) == 1 &&
               once_bytes == DFS_KEY_BYTES);
    DFS_ASSERT(EVP_MAC_init(tagger->hash, once, sizeof once, NULL) == 1 &&
               EVP_MAC_update(tagger->hash, bytes, count) == 1 &&
               EVP_MAC_final(tagger->hash, ret_tag, &tag_bytes, DFS_TAG_BYTES) == 1 && tag_bytes == DFS_TAG_BYTES);
    dfs_wipe(once, sizeof once);
}

bool dfs_tag_check(struct dfs_tagger *tagger, const struct dfs_key *key, uint64_t number, const void *bytes,
                   size_t count, const uint8_t tag[DFS_TAG_BYTES])
{
    uint8_t expected[DFS_TAG_BYTES];

    dfs_tag_make(tagger, key, number, bytes, count, expected);
    return CRYPTO_memcmp(expected, tag, DFS_TAG_BYTES) == 0;
}
