/*
 * Remembers parsed keys, and which public keys and token signatures were valid.
 *
 * Every simulated server checks the same ones, and libcrypto needs about a millisecond for each: a quarter of a sweep's
 * time, and two thirds of an exploration's. Both checks are pure functions, so no run changes. The linker sends core's
 * calls here (--wrap in sim/CMakeLists.txt); the daemons call the functions directly.
 */
#include "core/auth/jws.h"
#include "core/auth/token_jwt.h"
#include "core/base/mac.h"

#include <openssl/pem.h>
#include <string.h>

/* More than the tokens that are in use at one time. A new entry replaces the one in its slot. */
#define SLOTS 1024

/* SHA-256 of each argument. */
struct question {
    uint8_t pem[32];
    uint8_t token[32]; /* zero: the question is about the key alone */
};

static struct question valid[SLOTS];

static struct question *slot_of(const struct question *question)
{
    return &valid[((question->pem[0] ^ question->token[0]) << 8 | (question->pem[1] ^ question->token[1])) % SLOTS];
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
    struct question question;

    dfs_sha256(public_pem, strlen(public_pem), question.pem);
    dfs_sha256(token, strlen(token), question.token);
    return is_known(&question) || remember(&question, __real_dfs_jws_verify(token, public_pem));
}

bool __wrap_dfs_jwt_key_is_public_p256(const char *pem, size_t count)
{
    struct question question = {.token = {0}};

    dfs_sha256(pem, count, question.pem);
    return is_known(&question) || remember(&question, __real_dfs_jwt_key_is_public_p256(pem, count));
}

/* libjwt 1 parses the key again for each signature, which takes ten times as long as the signature. --wrap does not
 * reach a shared library, so the definitions below replace those of libcrypto. */

#define KEY_SLOTS 64

struct parsed_key {
    uint8_t pem[32]; /* SHA-256 */
    EVP_PKEY *key;   /* one reference, kept until the slot is reused */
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
    dfs_sha256(pem, (size_t)count, parsed.pem);
    struct parsed_key *slot = &slots[parsed.pem[0] % KEY_SLOTS];

    if (slot->key == NULL || memcmp(slot->pem, parsed.pem, sizeof parsed.pem) != 0) {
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
