#include "net_real/etcd/identity.h"

#include "net_real/ca.h"
#include "net_real/pem.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>

#define WHY_BYTES 64

void dfs_etcd_identity_close(struct dfs_etcd_identity *identity)
{
    dfs_pem_free(identity->ca);
    dfs_pem_free(identity->certificate);
    dfs_pem_free(identity->key);
    *identity = (struct dfs_etcd_identity){0};
}

static enum dfs_status refuse(char *ret_words, const struct dfs_tls_pem *pem, const char *what, const char *why)
{
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%.180s: %.70s",
                   pem->text == NULL && pem->path != NULL ? pem->path : what, why);
    return DFS_BAD_CONFIG;
}

/* Loads a PEM text. `ret_why` is the error to report if that fails, or if the text has no `content`. */
static char *load(const struct dfs_tls_pem *pem, const char *content, char ret_why[WHY_BYTES])
{
    char *text = dfs_pem_load(pem);

    if (text == NULL)
        (void)snprintf(ret_why, WHY_BYTES, "cannot be read: %s", strerror(errno));
    else
        (void)snprintf(ret_why, WHY_BYTES, "contains no %s", content);
    return text;
}

static X509 *first_certificate(const char *text)
{
    BIO *bio = BIO_new_mem_buf(text, -1);
    X509 *found = PEM_read_bio_X509(bio, NULL, dfs_pem_no_pass_phrase, NULL);

    BIO_free(bio);
    ERR_clear_error();
    return found;
}

static EVP_PKEY *private_key(const char *text)
{
    BIO *bio = BIO_new_mem_buf(text, -1);
    EVP_PKEY *found = PEM_read_bio_PrivateKey(bio, NULL, dfs_pem_no_pass_phrase, NULL);

    BIO_free(bio);
    ERR_clear_error();
    return found;
}

static void name_user(X509 *certificate, char ret_user[DFS_ETCD_USER_BYTES])
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);

    ret_user[0] = '\0';
    if (at < 0)
        return;
    const ASN1_STRING *name = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at));

    (void)snprintf(ret_user, DFS_ETCD_USER_BYTES, "%.*s", ASN1_STRING_length(name),
                   (const char *)ASN1_STRING_get0_data(name));
}

static uint64_t end_of(const char *certificate)
{
    uint64_t begin_s;
    uint64_t end_s;

    return dfs_cert_dates(certificate, &begin_s, &end_s) == DFS_OK ? end_s : 0;
}

enum dfs_status dfs_etcd_identity_read(const struct dfs_tls_pem *ca, const struct dfs_tls_pem *certificate,
                                       const struct dfs_tls_pem *key, struct dfs_etcd_identity *ret_identity,
                                       char ret_words[DFS_WORDS_BYTES_MAX])
{
    char ca_why[WHY_BYTES];
    char certificate_why[WHY_BYTES];
    char key_why[WHY_BYTES];
    struct dfs_etcd_identity read = {.ca = load(ca, "certificate", ca_why),
                                     .certificate = load(certificate, "certificate", certificate_why),
                                     .key = load(key, "private key", key_why)};
    X509 *authority = read.ca != NULL ? first_certificate(read.ca) : NULL;
    X509 *own = read.certificate != NULL ? first_certificate(read.certificate) : NULL;
    EVP_PKEY *secret = read.key != NULL ? private_key(read.key) : NULL;
    enum dfs_status status = DFS_OK;

    if (authority == NULL)
        status = refuse(ret_words, ca, "the etcd CA certificate", ca_why);
    else if (own == NULL)
        status = refuse(ret_words, certificate, "the etcd client certificate", certificate_why);
    else if (secret == NULL)
        status = refuse(ret_words, key, "the etcd client key", key_why);
    else if (X509_check_private_key(own, secret) != 1)
        status = refuse(ret_words, key, "the etcd client key",
                        "this private key does not match the etcd client certificate");
    if (status == DFS_OK) {
        name_user(own, read.user);
        read.end_s = end_of(read.certificate);
    }
    ERR_clear_error();
    X509_free(authority);
    X509_free(own);
    EVP_PKEY_free(secret);
    if (status == DFS_OK)
        *ret_identity = read;
    else
        dfs_etcd_identity_close(&read);
    return status;
}
