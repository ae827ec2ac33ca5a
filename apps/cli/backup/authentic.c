#include "apps/cli/backup/authentic.h"

#include "apps/cli/setup/join_token.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

static STACK_OF(X509) * read_chain(const char *pem)
{
    STACK_OF(X509) *chain = sk_X509_new_null();
    BIO *text = BIO_new_mem_buf(pem, -1);
    X509 *certificate;

    while ((certificate = PEM_read_bio_X509(text, nullptr, nullptr, nullptr)) != nullptr)
        (void)sk_X509_push(chain, certificate);
    BIO_free(text);
    return chain;
}

static bool has_fingerprint(const X509 *root, const char *fingerprint)
{
    uint8_t wanted[DFS_FINGERPRINT_BYTES];
    uint8_t found[EVP_MAX_MD_SIZE];

    return fingerprint_parse(fingerprint, wanted) && X509_digest(root, EVP_sha256(), found, nullptr) == 1 &&
           memcmp(found, wanted, sizeof wanted) == 0;
}

/* Each certificate but the root must be that of a CA, and signed by the next. An expired one proves this too. */
static bool is_chain_of_authorities(const STACK_OF(X509) * chain)
{
    for (int i = 0; i + 1 < sk_X509_num(chain); i++) {
        X509 *certificate = sk_X509_value(chain, i);

        if (X509_check_ca(certificate) != 1 ||
            X509_verify(certificate, X509_get0_pubkey(sk_X509_value(chain, i + 1))) != 1)
            return false;
    }
    return true;
}

/* A key file has the public key too, so only a check of the pair shows that its private part is real. */
static bool has_private_key(const X509 *certificate, const char *pem)
{
    BIO *text = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(text, nullptr, nullptr, (char[]){""});
    EVP_PKEY_CTX *context = key != nullptr ? EVP_PKEY_CTX_new(key, nullptr) : nullptr;
    const bool has =
        context != nullptr && X509_check_private_key(certificate, key) == 1 && EVP_PKEY_pairwise_check(context) == 1;

    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(text);
    return has;
}

enum dfs_status authentic_check(const struct bundle *bundle, const char *fingerprint, struct dfs_why *ret_why)
{
    STACK_OF(X509) *chain = read_chain(bundle->files[BUNDLE_CA].bytes);
    const int count = sk_X509_num(chain);
    enum dfs_status status = DFS_WRONG_CLUSTER;

    if (count <= 0 || !has_fingerprint(sk_X509_value(chain, count - 1), fingerprint))
        dfs_why_set(ret_why, "the archive's CA does not match --fingerprint; it is another cluster's, or forged");
    else if (!is_chain_of_authorities(chain) ||
             !has_private_key(sk_X509_value(chain, 0), bundle->files[BUNDLE_CA_KEY].bytes))
        dfs_why_set(ret_why, "the archive lacks the private key of the CA with this fingerprint, so it is forged");
    else
        status = DFS_OK;
    sk_X509_pop_free(chain, X509_free);
    ERR_clear_error();
    return status;
}
