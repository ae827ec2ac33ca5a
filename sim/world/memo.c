/*
 * Remembers parsed and derived keys, and which public keys and token signatures were valid.
 *
 * Every simulated server checks the same ones, and libcrypto needs about a millisecond for each: a quarter of a sweep's
 * time, and two thirds of an exploration's. These are pure functions, so no run changes. The linker sends core's
 * calls here (--wrap in sim/CMakeLists.txt); the daemons call the functions directly.
 */
#include "sim/world/memo.h"

#include "core/auth/jws.h"
#include "core/auth/token_jwt.h"
#include "core/base/hash.h"
#include "core/base/mac.h"

#include <openssl/decoder.h>
#include <openssl/encoder.h>
#include <openssl/kdf.h>
#include <openssl/pem.h>
#include <string.h>

/* More than the tokens that are in use at one time. A new entry replaces the one in its slot. */
#define SLOTS 1024

/* A 128-bit hash of the arguments of a call. */
struct question {
    uint64_t halves[2];
};

static struct question question_of(const void *first, size_t first_bytes, const void *second, size_t second_bytes)
{
    struct question question;

    for (uint64_t i = 0; i < 2; i++)
        question.halves[i] = dfs_hash64(dfs_hash64(i, first, first_bytes), second, second_bytes);
    return question;
}

static struct question valid[SLOTS];

static struct question *slot_of(const struct question *question)
{
    return &valid[question->halves[0] % SLOTS];
}

static bool is_known(const struct question *question)
{
    return memcmp(slot_of(question), question, sizeof *question) == 0;
}

static bool remember(const struct question *question, bool is_valid)
{
    if (is_valid)
        *slot_of(question) = *question;
    return is_valid;
}

typeof(dfs_jws_verify) __real_dfs_jws_verify, __wrap_dfs_jws_verify;
typeof(dfs_jwt_key_is_public_p256) __real_dfs_jwt_key_is_public_p256, __wrap_dfs_jwt_key_is_public_p256;

bool __wrap_dfs_jws_verify(const char *token, const char *public_pem)
{
    const struct question question = question_of(public_pem, strlen(public_pem), token, strlen(token) + 1);

    return is_known(&question) || remember(&question, __real_dfs_jws_verify(token, public_pem));
}

bool __wrap_dfs_jwt_key_is_public_p256(const char *pem, size_t count)
{
    const struct question question = question_of(pem, count, "", 0);

    return is_known(&question) || remember(&question, __real_dfs_jwt_key_is_public_p256(pem, count));
}

typeof(dfs_key_derive) __real_dfs_key_derive, __wrap_dfs_key_derive;

void __wrap_dfs_key_derive(const void *secret, size_t secret_bytes, const void *info, size_t info_bytes,
                           struct dfs_key *ret_key)
{
    static struct derived_key {
        struct question question;
        struct dfs_key key;
    } slots[SLOTS];
    const struct question question = question_of(secret, secret_bytes, info, info_bytes);
    struct derived_key *slot = &slots[question.halves[0] % SLOTS];

    if (memcmp(&slot->question, &question, sizeof question) != 0) {
        slot->question = question;
        __real_dfs_key_derive(secret, secret_bytes, info, info_bytes, &slot->key);
    }
    *ret_key = slot->key;
}

void sim_memo_load_algorithms(void)
{
    EVP_MD_free(EVP_MD_fetch(NULL, "SHA2-256", NULL));
    EVP_MAC_free(EVP_MAC_fetch(NULL, "HMAC", NULL));
    EVP_KDF_free(EVP_KDF_fetch(NULL, "HKDF", NULL));
    EVP_CIPHER_free(EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL));
    EVP_KEYMGMT_free(EVP_KEYMGMT_fetch(NULL, "EC", NULL));
    EVP_SIGNATURE_free(EVP_SIGNATURE_fetch(NULL, "ECDSA", NULL));
    OSSL_ENCODER_free(OSSL_ENCODER_fetch(NULL, "EC", NULL));
    OSSL_DECODER_free(OSSL_DECODER_fetch(NULL, "EC", NULL));
}

/* libjwt 1 parses the key again for each signature, which takes ten times as long as the signature. --wrap does not
 * reach a shared library, so the definitions below replace those of libcrypto. */

#define KEY_SLOTS 64

struct parsed_key {
    struct question pem;
    EVP_PKEY *key; /* one reference, kept until the slot is reused */
};

/* On a hit, `bio` is not advanced: callers read a single key from it. */
static EVP_PKEY *read_key(struct parsed_key *slots, typeof(PEM_read_bio_PUBKEY_ex) *parse, BIO *bio, EVP_PKEY **ret_key,
                          pem_password_cb *password, void *ctx)
{
    struct parsed_key parsed;
    char *pem = NULL;
    const long count = BIO_method_type(bio) == BIO_TYPE_MEM ? BIO_get_mem_data(bio, &pem) : 0;

    if (count <= 0 || ret_key != NULL)
        return parse(bio, ret_key, password, ctx, NULL, NULL);
    parsed.pem = question_of(pem, (size_t)count, "", 0);
    struct parsed_key *slot = &slots[parsed.pem.halves[0] % KEY_SLOTS];

    if (slot->key == NULL || memcmp(&slot->pem, &parsed.pem, sizeof parsed.pem) != 0) {
        parsed.key = parse(bio, NULL, password, ctx, NULL, NULL);
        if (parsed.key == NULL)
            return NULL;
        EVP_PKEY_free(slot->key);
        *slot = parsed;
    }
    return EVP_PKEY_up_ref(slot->key) == 1 ? slot->key : NULL;
}

EVP_PKEY *PEM_read_bio_PrivateKey(BIO *out, EVP_PKEY **x, pem_password_cb *cb, void *u)
{
    static struct parsed_key slots[KEY_SLOTS];

    return read_key(slots, PEM_read_bio_PrivateKey_ex, out, x, cb, u);
}

EVP_PKEY *PEM_read_bio_PUBKEY(BIO *out, EVP_PKEY **x, pem_password_cb *cb, void *u)
{
    static struct parsed_key slots[KEY_SLOTS];

    return read_key(slots, PEM_read_bio_PUBKEY_ex, out, x, cb, u);
}
