#include "apps/s3/tls.h"

#include "apps/common/os/file.h"
#include "core/base/mac.h"
#include "core/base/mem.h"

#include <gnutls/x509.h>

#define CHAIN_MAX 16
#define FILE_BYTES_MAX ((size_t)256 * 1024)

struct tls_certificate {
    size_t references;
    struct tls_certificate *successor; /* holds a reference */
    gnutls_pcert_st chain[CHAIN_MAX];
    unsigned chain_count;
    gnutls_privkey_t key;
    uint64_t expires_s;
};

static struct tls_certificate *current;

struct tls_certificate *tls_hold(void)
{
    if (current != NULL)
        current->references++;
    return current;
}

void tls_release(struct tls_certificate *certificate)
{
    while (certificate != NULL && --certificate->references == 0) {
        struct tls_certificate *successor = certificate->successor;

        for (unsigned i = 0; i < certificate->chain_count; i++)
            gnutls_pcert_deinit(&certificate->chain[i]);
        gnutls_privkey_deinit(certificate->key);
        dfs_free(certificate);
        certificate = successor;
    }
}

static enum dfs_status read_file(const char *file, gnutls_datum_t *ret_pem, struct dfs_why *ret_why)
{
    char *bytes = NULL;
    size_t count = 0;

    if (dfs_file_read(file, FILE_BYTES_MAX, &bytes, &count, ret_why) != DFS_OK)
        return DFS_BAD_CONFIG;
    *ret_pem = (gnutls_datum_t){(unsigned char *)bytes, (unsigned)count};
    return DFS_OK;
}

/* These return an error code of GnuTLS, which is negative. */

/* Only credentials verify that the key belongs to the certificate. */
static int check_pair(const gnutls_datum_t *chain, const gnutls_datum_t *key)
{
    gnutls_certificate_credentials_t credentials;
    int rc = gnutls_certificate_allocate_credentials(&credentials);

    if (rc < 0)
        return rc;
    rc = gnutls_certificate_set_x509_key_mem(credentials, chain, key, GNUTLS_X509_FMT_PEM);
    gnutls_certificate_free_credentials(credentials);
    return rc;
}

static int import(struct tls_certificate *certificate, const gnutls_datum_t *chain, const gnutls_datum_t *key)
{
    unsigned count = CHAIN_MAX;
    gnutls_x509_crt_t leaf;
    int rc = check_pair(chain, key);

    if (rc >= 0)
        rc = gnutls_privkey_init(&certificate->key);
    if (rc >= 0)
        rc = gnutls_privkey_import_x509_raw(certificate->key, key, GNUTLS_X509_FMT_PEM, NULL, 0);
    if (rc >= 0)
        rc = gnutls_pcert_list_import_x509_raw(certificate->chain, &count, chain, GNUTLS_X509_FMT_PEM,
                                               GNUTLS_X509_CRT_LIST_IMPORT_FAIL_IF_EXCEED);
    if (rc < 0)
        return rc;
    certificate->chain_count = count;
    rc = gnutls_pcert_export_x509(&certificate->chain[0], &leaf);
    if (rc < 0)
        return rc;
    certificate->expires_s = (uint64_t)gnutls_x509_crt_get_expiration_time(leaf);
    gnutls_x509_crt_deinit(leaf);
    return 0;
}

static int replace(const gnutls_datum_t *chain, const gnutls_datum_t *key)
{
    struct tls_certificate *certificate = dfs_alloc_zero(sizeof *certificate);
    struct tls_certificate *previous = current;
    const int rc = import(certificate, chain, key);

    certificate->references = 1;
    if (rc < 0) {
        tls_release(certificate);
        return rc;
    }
    current = certificate;
    if (previous != NULL)
        previous->successor = tls_hold();
    tls_release(previous);
    return 0;
}

enum dfs_status tls_load(const char *certificate_file, const char *key_file, struct dfs_why *ret_why)
{
    gnutls_datum_t chain = {NULL, 0};
    gnutls_datum_t key = {NULL, 0};
    enum dfs_status status = read_file(certificate_file, &chain, ret_why);

    if (status == DFS_OK)
        status = read_file(key_file, &key, ret_why);
    if (status == DFS_OK) {
        const int rc = replace(&chain, &key);

        if (rc < 0) {
            dfs_why_set(ret_why, "%.150s and %.150s must be a certificate and its unencrypted key in PEM format (%s)",
                        certificate_file, key_file, gnutls_strerror(rc));
            status = DFS_BAD_CONFIG;
        }
        dfs_wipe(key.data, key.size);
    }
    dfs_free(key.data);
    dfs_free(chain.data);
    return status;
}

void tls_unload(void)
{
    tls_release(current);
    current = NULL;
}

bool tls_is_loaded(void)
{
    return current != NULL;
}

uint64_t tls_expires_s(void)
{
    return current->expires_s;
}

int tls_select(gnutls_session_t session, const gnutls_datum_t *issuers, int issuers_count,
               const gnutls_pk_algorithm_t *algorithms, int algorithms_count, gnutls_pcert_st **ret_chain,
               unsigned *ret_count, gnutls_privkey_t *ret_key)
{
    (void)session;
    (void)issuers;
    (void)issuers_count;
    (void)algorithms;
    (void)algorithms_count;
    *ret_chain = current->chain;
    *ret_count = current->chain_count;
    *ret_key = current->key;
    return 0;
}
