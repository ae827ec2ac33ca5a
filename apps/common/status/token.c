#include "apps/common/status/token.h"

#include "core/auth/base64url.h"
#include "core/meta/status.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#define PART_BYTES_MAX 3072
#define SIGNED_FORMAT "dfs status page\n%.*s"

/* The certificate in DER, or the signature. */
struct part {
    uint8_t bytes[PART_BYTES_MAX];
    size_t count;
};

static BIO *open_pem(struct dfs_real_pem pem)
{
    if (pem.text != NULL)
        return BIO_new_mem_buf(pem.text, -1);
    return pem.path != NULL ? BIO_new_file(pem.path, "r") : NULL;
}

static bool read_certificate(struct dfs_real_pem pem, struct part *ret_der)
{
    BIO *bio = open_pem(pem);
    X509 *certificate = bio != NULL ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
    uint8_t *at = ret_der->bytes;
    const bool is_read =
        certificate != NULL && i2d_X509(certificate, NULL) <= PART_BYTES_MAX && i2d_X509(certificate, &at) > 0;

    ret_der->count = (size_t)(at - ret_der->bytes);
    X509_free(certificate);
    BIO_free(bio);
    return is_read;
}

static bool sign(struct dfs_real_pem pem, struct dfs_text access_token, struct part *ret_signature)
{
    BIO *bio = open_pem(pem);
    EVP_PKEY *key = bio != NULL ? PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL) : NULL;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, SIGNED_FORMAT, (int)access_token.count, access_token.at);
    ret_signature->count = PART_BYTES_MAX;
    const bool is_signed = key != NULL && context != NULL && EVP_DigestSignInit(context, NULL, NULL, NULL, key) == 1 &&
                           EVP_DigestSign(context, ret_signature->bytes, &ret_signature->count,
                                          (const uint8_t *)text.bytes, text.count) == 1;

    dfs_conf_text_close(&text);
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(bio);
    return is_signed;
}

static bool verify(const struct part *der, struct dfs_text access_token, const struct part *signature)
{
    const uint8_t *at = der->bytes;
    X509 *certificate = d2i_X509(NULL, &at, (long)der->count);
    EVP_PKEY *key = certificate != NULL ? X509_get0_pubkey(certificate) : NULL;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, SIGNED_FORMAT, (int)access_token.count, access_token.at);
    const bool is_valid =
        key != NULL && context != NULL && EVP_DigestVerifyInit(context, NULL, NULL, NULL, key) == 1 &&
        EVP_DigestVerify(context, signature->bytes, signature->count, (const uint8_t *)text.bytes, text.count) == 1;

    dfs_conf_text_close(&text);
    EVP_MD_CTX_free(context);
    X509_free(certificate);
    ERR_clear_error(); /* this thread's TLS connections read the same queue */
    return is_valid;
}

static void encode(const struct part *part, struct dfs_conf_text *token)
{
    char text[DFS_BASE64URL_CHARS(PART_BYTES_MAX) + 1];

    dfs_base64url_encode(part->bytes, part->count, text);
    dfs_conf_text_add(token, "~%s", text);
}

static bool decode(const char *text, size_t chars, struct part *ret_part)
{
    ret_part->count = chars * 3 / 4;
    return chars <= DFS_BASE64URL_CHARS(PART_BYTES_MAX) && dfs_base64url_decode(text, chars, ret_part->bytes);
}

bool dfs_page_token_make(const char *access_token, struct dfs_real_pem certificate, struct dfs_real_pem key,
                         struct dfs_conf_text *ret_token)
{
    struct part der;
    struct part signature;

    if (!read_certificate(certificate, &der) || !sign(key, dfs_text_of(access_token), &signature))
        return false;
    dfs_conf_text_add(ret_token, "%s", access_token);
    encode(&der, ret_token);
    encode(&signature, ret_token);
    return true;
}

enum dfs_status dfs_page_token_check(const struct dfs_meta *meta, const char *token)
{
    const char *first = strchr(token, '~');
    const char *second = first != NULL ? strchr(first + 1, '~') : NULL;
    uint8_t bearer[DFS_FINGERPRINT_BYTES];
    struct part der;
    struct part signature;

    if (second == NULL || !decode(first + 1, (size_t)(second - first - 1), &der) ||
        !decode(second + 1, strlen(second + 1), &signature))
        return DFS_TOKEN_INVALID;
    const struct dfs_text access_token = {token, (uint32_t)(first - token)};

    /* The access token comes first, so that only an administrator's certificate is ever parsed. */
    dfs_sha256(der.bytes, der.count, bearer);
    const enum dfs_status status =
        dfs_meta_check_admin(meta, access_token, bearer, dfs_real_wall(), DFS_PAGE_TOKEN_LATE_S * DFS_SECONDS);

    if (status != DFS_OK)
        return status;
    return verify(&der, access_token, &signature) ? DFS_OK : DFS_TOKEN_NOT_YOURS;
}
