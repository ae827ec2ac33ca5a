#include "core/base/seal.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/mem.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <string.h>

#define NUMBER_BYTES 4

/* The cipher's key, the hash's key and each nonce are made of tags under the block's key. What a tag covers begins with its purpose, so that no two are the same. */
enum purpose { PURPOSE_CIPHER = 1, PURPOSE_HASH, PURPOSE_NONCE };

struct dfs_seal {
    EVP_CIPHER_CTX *cipher;
    EVP_MAC_CTX *hash; /* Poly1305; its tags are seen by nobody, so one key may cover all pieces */
    struct dfs_key hash_key;
    struct dfs_mac mac;
};

/* Keys -------------------------------------------------------------------------------------------------------------- */

static void derive(const struct dfs_key *from, const char *what, const uint8_t *about, size_t about_bytes,
                   struct dfs_key *ret_key)
{
    uint8_t info[64];
    struct dfs_wr w = dfs_wr_make(info, sizeof info);

    dfs_wr_bytes(&w, what, strlen(what));
    dfs_wr_bytes(&w, about, about_bytes);
    DFS_ASSERT(!w.bad);
    dfs_key_derive(from->bytes, sizeof from->bytes, info, dfs_wr_count(&w), ret_key);
}

void dfs_seal_file_key(const struct dfs_key *secret, const struct dfs_id *cluster, const struct dfs_id *file,
                       struct dfs_key *ret_key)
{
    uint8_t about[2 * DFS_ID_BYTES];

    memcpy(about, cluster->bytes, DFS_ID_BYTES);
    memcpy(about + DFS_ID_BYTES, file->bytes, DFS_ID_BYTES);
    derive(secret, "dfs sealed file", about, sizeof about, ret_key);
}

void dfs_seal_block_key(const struct dfs_key *file_key, uint32_t index, struct dfs_key *ret_key)
{
    uint8_t about[NUMBER_BYTES];

    dfs_store_be32(about, index);
    derive(file_key, "dfs sealed block", about, sizeof about, ret_key);
}

/* 32 bytes out of two tags. */
static void key_for(struct dfs_mac *mac, enum purpose purpose, struct dfs_key *ret_key)
{
    for (uint8_t half = 0; half < 2; half++)
        dfs_mac_make(mac, (const uint8_t[]){(uint8_t)purpose, half}, 2, ret_key->bytes + half * DFS_MAC_BYTES);
}

struct dfs_seal *dfs_seal_new(const struct dfs_key *block_key)
{
    struct dfs_seal *seal = dfs_alloc_zero(sizeof *seal);
    struct dfs_key key;

    dfs_mac_init(&seal->mac, block_key);
    key_for(&seal->mac, PURPOSE_CIPHER, &key);
    seal->cipher = EVP_CIPHER_CTX_new();
    DFS_ASSERT(seal->cipher != NULL);
    DFS_ASSERT(EVP_CipherInit_ex(seal->cipher, EVP_aes_256_gcm(), NULL, key.bytes, NULL, 1) == 1);
    dfs_wipe(&key, sizeof key);
    return seal;
}

void dfs_seal_free(struct dfs_seal *seal)
{
    if (seal == NULL)
        return;
    EVP_CIPHER_CTX_free(seal->cipher);
    EVP_MAC_CTX_free(seal->hash);
    dfs_mac_close(&seal->mac);
    dfs_wipe(seal, sizeof *seal);
    dfs_free(seal);
}

/* Chunks ------------------------------------------------------------------------------------------------------------ */

/* Readers do not need it. */
static void hash_open(struct dfs_seal *seal)
{
    EVP_MAC *poly1305 = EVP_MAC_fetch(NULL, "POLY1305", NULL);

    key_for(&seal->mac, PURPOSE_HASH, &seal->hash_key);
    seal->hash = EVP_MAC_CTX_new(poly1305);
    EVP_MAC_free(poly1305);
    DFS_ASSERT(seal->hash != NULL);
}

static void nonce_make(struct dfs_seal *seal, uint32_t number, const uint8_t *piece, uint32_t count,
                       uint8_t ret_nonce[DFS_SEAL_NONCE_BYTES])
{
    uint8_t covered[1 + NUMBER_BYTES + DFS_MAC_BYTES] = {PURPOSE_NONCE};
    uint8_t tag[DFS_MAC_BYTES];
    size_t hash_bytes = 0;

    if (seal->hash == NULL)
        hash_open(seal);
    dfs_store_be32(covered + 1, number);
    DFS_ASSERT(EVP_MAC_init(seal->hash, seal->hash_key.bytes, sizeof seal->hash_key.bytes, NULL) == 1 &&
               EVP_MAC_update(seal->hash, piece, count) == 1 &&
               EVP_MAC_final(seal->hash, covered + 1 + NUMBER_BYTES, &hash_bytes, DFS_MAC_BYTES) == 1 &&
               hash_bytes == DFS_MAC_BYTES);
    dfs_mac_make(&seal->mac, covered, sizeof covered, tag);
    memcpy(ret_nonce, tag, DFS_SEAL_NONCE_BYTES);
}

/* Begins to seal or to open a chunk, and takes its number in. */
static void cipher_begin(const struct dfs_seal *seal, uint32_t number, const uint8_t *nonce, bool seals)
{
    uint8_t about[NUMBER_BYTES];
    int count = 0;

    dfs_store_be32(about, number);
    DFS_ASSERT(EVP_CipherInit_ex(seal->cipher, NULL, NULL, NULL, nonce, seals) == 1 &&
               EVP_CipherUpdate(seal->cipher, NULL, &count, about, sizeof about) == 1);
}

static void cipher_run(const struct dfs_seal *seal, uint8_t *piece, uint32_t bytes)
{
    int count = 0;

    DFS_ASSERT(EVP_CipherUpdate(seal->cipher, piece, &count, piece, (int)bytes) == 1 && count == (int)bytes);
}

uint32_t dfs_seal_close(struct dfs_seal *seal, uint32_t number, uint8_t *bytes, uint32_t plain_at, uint32_t count)
{
    const uint8_t *from = bytes + plain_at;
    uint8_t *at = bytes;
    uint32_t left = count;

    DFS_ASSERT(count > 0 && plain_at >= dfs_seal_bytes(count) - count);
    while (left > 0) {
        const uint32_t piece = left < DFS_SEAL_PIECE_BYTES ? left : DFS_SEAL_PIECE_BYTES;
        uint8_t *to = at + DFS_SEAL_NONCE_BYTES;
        int none = 0;

        memmove(to, from, piece); /* the cipher wants both at the same place; it stays in the processor's cache */
        nonce_make(seal, number, to, piece, at);
        cipher_begin(seal, number, at, true);
        cipher_run(seal, to, piece);
        DFS_ASSERT(EVP_CipherFinal_ex(seal->cipher, to + piece, &none) == 1 && none == 0);
        DFS_ASSERT(EVP_CIPHER_CTX_ctrl(seal->cipher, EVP_CTRL_AEAD_GET_TAG, DFS_SEAL_TAG_BYTES, to + piece) == 1);
        at = to + piece + DFS_SEAL_TAG_BYTES;
        from += piece;
        left -= piece;
        number++;
    }
    return (uint32_t)(at - bytes);
}

bool dfs_seal_open(struct dfs_seal *seal, uint32_t number, uint8_t *bytes, uint32_t count)
{
    uint8_t *at = bytes;
    uint8_t *to = bytes;

    while (count > 0) {
        const uint32_t chunk = count < DFS_CHUNK_BYTES ? count : DFS_CHUNK_BYTES;
        uint8_t *piece = at + DFS_SEAL_NONCE_BYTES;
        int none = 0;

        if (chunk <= DFS_SEAL_EXTRA_BYTES)
            return false;
        const uint32_t piece_bytes = chunk - DFS_SEAL_EXTRA_BYTES;

        cipher_begin(seal, number, at, false);
        cipher_run(seal, piece, piece_bytes);
        DFS_ASSERT(EVP_CIPHER_CTX_ctrl(seal->cipher, EVP_CTRL_AEAD_SET_TAG, DFS_SEAL_TAG_BYTES, piece + piece_bytes) ==
                   1);
        if (EVP_CipherFinal_ex(seal->cipher, piece + piece_bytes, &none) != 1)
            return false;
        memmove(to, piece, piece_bytes);
        to += piece_bytes;
        at += chunk;
        count -= chunk;
        number++;
    }
    return true;
}
