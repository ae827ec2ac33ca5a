#include "core/base/mac.h"

#include "core/base/assert.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/sha.h>
#include <string.h>

#define SHA256_BYTES 32

/* Every call below is asserted. It fails only if memory runs out, or if the installed libcrypto has no HMAC or HKDF. */

void dfs_mac_init(struct dfs_mac *mac, const struct dfs_key *key)
{
    char digest[] = OSSL_DIGEST_NAME_SHA2_256;
    const OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_end(),
    };
    EVP_MAC *hmac = EVP_MAC_fetch(NULL, OSSL_MAC_NAME_HMAC, NULL);

    DFS_ASSERT(hmac != NULL);
    mac->context = EVP_MAC_CTX_new(hmac);
    DFS_ASSERT(mac->context != NULL);
    DFS_ASSERT(EVP_MAC_init(mac->context, key->bytes, sizeof key->bytes, params) == 1);
    EVP_MAC_free(hmac); /* the context holds it */
}

void dfs_mac_close(struct dfs_mac *mac)
{
    EVP_MAC_CTX_free(mac->context);
    mac->context = NULL;
}

void dfs_mac_make_key(struct dfs_mac *mac, const void *bytes, size_t count, struct dfs_key *ret_key)
{
    size_t made = 0;

    DFS_ASSERT(mac->context != NULL);
    DFS_ASSERT(EVP_MAC_init(mac->context, NULL, 0, NULL) == 1); /* the same key, a new message */
    DFS_ASSERT(count == 0 || EVP_MAC_update(mac->context, bytes, count) == 1);
    DFS_ASSERT(EVP_MAC_final(mac->context, ret_key->bytes, &made, sizeof ret_key->bytes) == 1 && made == SHA256_BYTES);
}

void dfs_mac_make(struct dfs_mac *mac, const void *bytes, size_t count, uint8_t ret_tag[DFS_MAC_BYTES])
{
    struct dfs_key whole;

    dfs_mac_make_key(mac, bytes, count, &whole);
    memcpy(ret_tag, whole.bytes, DFS_MAC_BYTES);
}

bool dfs_mac_check(struct dfs_mac *mac, const void *bytes, size_t count, const uint8_t tag[DFS_MAC_BYTES])
{
    uint8_t expected[DFS_MAC_BYTES];

    dfs_mac_make(mac, bytes, count, expected);
    return CRYPTO_memcmp(expected, tag, DFS_MAC_BYTES) == 0;
}

void dfs_key_derive(const void *secret, size_t secret_bytes, const void *info, size_t info_bytes,
                    struct dfs_key *ret_key)
{
    char digest[] = OSSL_DIGEST_NAME_SHA2_256;
    const OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *)(uintptr_t)secret, secret_bytes),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *)(uintptr_t)info, info_bytes),
        OSSL_PARAM_construct_end(),
    };
    EVP_KDF *hkdf = EVP_KDF_fetch(NULL, OSSL_KDF_NAME_HKDF, NULL);
    EVP_KDF_CTX *context = EVP_KDF_CTX_new(hkdf);

    DFS_ASSERT(context != NULL);
    DFS_ASSERT(EVP_KDF_derive(context, ret_key->bytes, sizeof ret_key->bytes, params) == 1);
    EVP_KDF_CTX_free(context);
    EVP_KDF_free(hkdf);
}

void dfs_sha256(const void *bytes, size_t count, uint8_t ret_digest[32])
{
    DFS_ASSERT(SHA256(bytes, count, ret_digest) != NULL);
}

void dfs_wipe(void *bytes, size_t count)
{
    OPENSSL_cleanse(bytes, count);
}
