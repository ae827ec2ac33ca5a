/* jws.h for libjwt 3, which accepts keys only as JWK (RFC 7517). */
#include "core/auth/jws.h"

#include "core/auth/base64url.h"
#include "core/base/assert.h"
#include "core/base/mac.h"

#include <jwt.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <stdio.h>

#define NUMBER_BYTES 32 /* of a coordinate or a private key on P-256 */
#define NUMBER_TEXT_BYTES (DFS_BASE64URL_CHARS(NUMBER_BYTES) + 1)

static bool number_text(const EVP_PKEY *key, const char *name, char ret_text[NUMBER_TEXT_BYTES])
{
    uint8_t bytes[NUMBER_BYTES];
    BIGNUM *number = NULL;
    const bool found = EVP_PKEY_get_bn_param(key, name, &number) == 1 && BN_bn2binpad(number, bytes, sizeof bytes) > 0;

    if (found)
        dfs_base64url_encode(bytes, sizeof bytes, ret_text);
    BN_clear_free(number);
    dfs_wipe(bytes, sizeof bytes);
    return found;
}

/* A set with this one key, to be freed with jwks_free. NULL: the PEM has no such key. */
static jwk_set_t *key_set_new(const char *pem, bool is_private)
{
    char x[NUMBER_TEXT_BYTES];
    char y[NUMBER_TEXT_BYTES];
    char d[NUMBER_TEXT_BYTES] = "";
    char json[3 * NUMBER_TEXT_BYTES + 80];
    jwk_set_t *set = NULL;
    BIO *bio = BIO_new_mem_buf(pem, -1);

    DFS_ASSERT(bio != NULL);
    EVP_PKEY *key =
        is_private ? PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL) : PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL);

    if (key != NULL && number_text(key, OSSL_PKEY_PARAM_EC_PUB_X, x) && number_text(key, OSSL_PKEY_PARAM_EC_PUB_Y, y) &&
        (!is_private || number_text(key, OSSL_PKEY_PARAM_PRIV_KEY, d))) {
        (void)snprintf(json, sizeof json, "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"%s\",\"y\":\"%s%s%s\"}", x, y,
                       is_private ? "\",\"d\":\"" : "", d);
        set = jwks_create(json);
    }
    dfs_wipe(d, sizeof d);
    dfs_wipe(json, sizeof json);
    EVP_PKEY_free(key);
    BIO_free(bio);
    if (set != NULL && (jwks_item_get(set, 0) == NULL || jwks_item_error(jwks_item_get(set, 0)) != 0)) {
        jwks_free(set);
        return NULL;
    }
    return set;
}

char *dfs_jws_sign(const char *kid, const char *claims_json, const char *private_pem)
{
    jwk_set_t *keys = key_set_new(private_pem, true);

    if (keys == NULL)
        return NULL;
    jwt_builder_t *builder = jwt_builder_new();
    jwt_value_t header = {.type = JWT_VALUE_STR, .name = "kid", .str_val = kid};
    /* Without a name, the members of the object are added. str_val is json_val with const. */
    jwt_value_t claims = {.type = JWT_VALUE_JSON, .str_val = claims_json};
    char *token = NULL;

    DFS_ASSERT(builder != NULL);
    (void)jwt_builder_enable_iat(builder, 0); /* it would take the time from the system's clock */
    DFS_ASSERT(jwt_builder_header_set(builder, &header) == JWT_VALUE_ERR_NONE &&
               jwt_builder_claim_set(builder, &claims) == JWT_VALUE_ERR_NONE);
    if (jwt_builder_setkey(builder, JWT_ALG_ES256, jwks_item_get(keys, 0)) == 0)
        token = jwt_builder_generate(builder); /* libjwt's allocator is malloc */
    jwt_builder_free(builder);
    jwks_free(keys);
    return token;
}

bool dfs_jws_verify(const char *token, const char *public_pem)
{
    jwk_set_t *keys = key_set_new(public_pem, false);

    if (keys == NULL)
        return false;
    jwt_checker_t *checker = jwt_checker_new();

    DFS_ASSERT(checker != NULL);
    /* A negative leeway turns off the comparison with the system's clock. */
    DFS_ASSERT(jwt_checker_time_leeway(checker, JWT_CLAIM_EXP, -1) == 0 &&
               jwt_checker_time_leeway(checker, JWT_CLAIM_NBF, -1) == 0);
    const bool valid = jwt_checker_setkey(checker, JWT_ALG_ES256, jwks_item_get(keys, 0)) == 0 &&
                       jwt_checker_verify(checker, token) == 0;

    jwt_checker_free(checker);
    jwks_free(keys);
    return valid;
}
