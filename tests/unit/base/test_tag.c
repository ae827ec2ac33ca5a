/* Tags of block bytes: they are those of RFC 8439, and belong to one key, one number and one message. */
#include "tests/unit/base/check.h"

#include "core/base/tag.h"

#include <openssl/evp.h>
#include <string.h>

static const struct dfs_key key = {{1, 2, 3}};

/* ChaCha20-Poly1305 without text gives Poly1305 over the padded extra data and two lengths, under the same one-time key. */
static void a_tag_is_that_of_openssl(void **state)
{
    const uint8_t nonce[12] = {0, 0, 0, 0, 8, 7, 6, 5, 4, 3, 2, 1};
    uint8_t message[48] = "thirty-two bytes of extra data..";
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    struct dfs_tagger tagger = {.keys = NULL};
    uint8_t expected[DFS_TAG_BYTES];
    uint8_t tag[DFS_TAG_BYTES];
    int count = 0;

    (void)state;
    message[32] = 32;
    assert_int_equal(EVP_EncryptInit_ex(cipher, EVP_chacha20_poly1305(), NULL, key.bytes, nonce), 1);
    assert_int_equal(EVP_EncryptUpdate(cipher, NULL, &count, message, 32), 1);
    assert_int_equal(EVP_EncryptFinal_ex(cipher, expected, &count), 1);
    assert_int_equal(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, sizeof expected, expected), 1);
    dfs_tag_make(&tagger, &key, UINT64_C(0x0102030405060708), message, sizeof message, tag);
    assert_memory_equal(tag, expected, sizeof tag);
    EVP_CIPHER_CTX_free(cipher);
    dfs_tagger_close(&tagger);
}

static void a_tag_fits_nothing_else(void **state)
{
    const struct dfs_key other = {{1, 2, 4}};
    struct dfs_tagger tagger = {.keys = NULL};
    uint8_t tag[DFS_TAG_BYTES];

    (void)state;
    dfs_tag_make(&tagger, &key, 5, "bytes", 5, tag);
    assert_false(dfs_tag_check(&tagger, &other, 5, "bytes", 5, tag));
    assert_false(dfs_tag_check(&tagger, &key, 6, "bytes", 5, tag));
    assert_false(dfs_tag_check(&tagger, &key, UINT64_C(1) << 32 | 5, "bytes", 5, tag));
    assert_false(dfs_tag_check(&tagger, &key, 5, "bites", 5, tag));
    assert_false(dfs_tag_check(&tagger, &key, 5, "bytes", 4, tag));
    assert_true(dfs_tag_check(&tagger, &key, 5, "bytes", 5, tag));
    dfs_tagger_close(&tagger);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_tag_is_that_of_openssl),
        cmocka_unit_test(a_tag_fits_nothing_else),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
