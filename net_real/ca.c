#include "net_real/ca.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <arpa/inet.h>
#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* RFC 5280, 4.1.2.2: a serial number is positive and has at most 20 bytes. 16 random bytes never repeat. */
#define SERIAL_BITS 127
#define SECONDS_A_DAY 86400L
/* Further URIs of a data server, followed by seconds since 1970. Older releases ignore what is not "urn:dfs:". */
#define SINCE_URI "urn:dfs-since:"
#define REPLACES_URI "urn:dfs-replaces:"
#define COMMON_NAME_BYTES 65 /* X.520: 64, and the NUL */

void dfs_cert_close(struct dfs_cert *cert)
{
    if (cert->key != NULL)
        OPENSSL_cleanse(cert->key, strlen(cert->key));
    dfs_free(cert->certificate);
    dfs_free(cert->key);
    *cert = (struct dfs_cert){0};
}

/* Errors ----------------------------------------------------------------------------------------------------------- */

/* OpenSSL's first error in this thread's current or last call; 0: none. */
static thread_local unsigned long first_error;

static void forget_reason(void)
{
    ERR_clear_error();
    first_error = 0;
}

/* Empties OpenSSL's error queue, which would otherwise confuse the thread's next TLS call. */
static void keep_reason(void)
{
    if (first_error == 0)
        first_error = ERR_peek_error();
    ERR_clear_error();
}

const char *dfs_ca_reason(void)
{
    const char *reason =
        ERR_SYSTEM_ERROR(first_error) ? strerror(ERR_GET_REASON(first_error)) : ERR_reason_error_string(first_error);

    return first_error != 0 && reason != NULL ? reason : "OpenSSL reported no reason";
}

/* Texts ------------------------------------------------------------------------------------------------------------- */

static char *take_text(BIO *take_bio)
{
    char *bytes = NULL;
    const long count = BIO_get_mem_data(take_bio, &bytes);
    char *text = dfs_alloc((size_t)count + 1);

    memcpy(text, bytes, (size_t)count);
    text[count] = '\0';
    BIO_free(take_bio);
    return text;
}

static bool to_text(X509 *x509, EVP_PKEY *key, struct dfs_cert *ret_cert)
{
    BIO *cert_bio = BIO_new(BIO_s_mem());
    BIO *key_bio = BIO_new(BIO_s_secmem());
    const bool good = PEM_write_bio_X509(cert_bio, x509) == 1 &&
                      PEM_write_bio_PKCS8PrivateKey(key_bio, key, NULL, NULL, 0, NULL, NULL) == 1;

    if (!good) {
        BIO_free(cert_bio);
        BIO_free(key_bio);
        return false;
    }
    ret_cert->certificate = take_text(cert_bio);
    ret_cert->key = take_text(key_bio);
    return true;
}

static X509 *read_certificate(const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *x509 = PEM_read_bio_X509(bio, NULL, NULL, NULL);

    BIO_free(bio);
    keep_reason();
    return x509;
}

static EVP_PKEY *read_key(const char *pem)
{
    static char no_pass_phrase[] = "";
    BIO *bio = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, NULL, no_pass_phrase);

    BIO_free(bio);
    keep_reason();
    return key;
}

/* Making ------------------------------------------------------------------------------------------------------------ */

static bool set_serial(X509 *x509)
{
    BIGNUM *number = BN_new();
    const bool good = number != NULL && BN_rand(number, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
                      BN_to_ASN1_INTEGER(number, X509_get_serialNumber(x509)) != NULL;

    BN_free(number);
    return good;
}

static bool set_name(X509 *x509, const char *name)
{
    char common[COMMON_NAME_BYTES];
    X509_NAME *subject = X509_NAME_new();

    (void)snprintf(common, sizeof common, "%s", name);
    const bool good =
        subject != nullptr &&
        X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_UTF8, (const unsigned char *)"dfs", -1, -1, 0) == 1 &&
        X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const unsigned char *)common, -1, -1, 0) == 1 &&
        X509_set_subject_name(x509, subject) == 1;

    X509_NAME_free(subject);
    return good;
}

static bool add_extension(X509 *x509, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509_EXTENSION *extension;
    bool good;

    X509V3_set_ctx_nodb(&ctx);
    X509V3_set_ctx(&ctx, issuer, x509, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    good = extension != NULL && X509_add_ext(x509, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return good;
}

/* Makes a certificate for `key`, without extensions and signature. */
static X509 *draft(const char *name, EVP_PKEY *key, int days)
{
    X509 *x509 = X509_new();

    if (x509 != NULL && X509_set_version(x509, X509_VERSION_3) == 1 && set_serial(x509) && set_name(x509, name) &&
        X509_gmtime_adj(X509_getm_notBefore(x509), -SECONDS_A_DAY) != NULL &&
        X509_time_adj_ex(X509_getm_notAfter(x509), days, 0, NULL) != NULL && X509_set_pubkey(x509, key) == 1)
        return x509;
    X509_free(x509);
    return NULL;
}

struct extension {
    int nid;
    const char *value;
};

static bool finish(X509 *x509, X509 *issuer, EVP_PKEY *issuer_key, const struct extension *extensions, size_t count)
{
    if (X509_set_issuer_name(x509, X509_get_subject_name(issuer)) != 1)
        return false;
    for (size_t i = 0; i < count; i++)
        if (!add_extension(x509, issuer, extensions[i].nid, extensions[i].value))
            return false;
    return X509_sign(x509, issuer_key, EVP_sha256()) > 0;
}

/* Makes a self-signed certificate with these extensions. */
static enum dfs_status make_own(const char *name, int days, const struct extension *extensions, size_t count,
                                struct dfs_cert *ret_cert)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x509 = key == NULL ? NULL : draft(name, key, days);
    const bool good = x509 != NULL && finish(x509, x509, key, extensions, count) && to_text(x509, key, ret_cert);

    X509_free(x509);
    EVP_PKEY_free(key);
    keep_reason();
    return good ? DFS_OK : DFS_INTERNAL;
}

enum dfs_status dfs_ca_make(const char *name, struct dfs_cert *ret_ca)
{
    static const struct extension extensions[] = {
        {NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
        {NID_key_usage, "critical,keyCertSign,cRLSign"},
        {NID_subject_key_identifier, "hash"},
    };

    forget_reason();
    return make_own(name, DFS_CA_DAYS, extensions, sizeof extensions / sizeof extensions[0], ret_ca);
}

enum dfs_status dfs_cert_self_signed(const char *name, struct dfs_cert *ret_cert)
{
    static const struct extension extensions[] = {
        {NID_basic_constraints, "critical,CA:FALSE"},
        {NID_key_usage, "critical,digitalSignature"},
        {NID_ext_key_usage, "clientAuth"},
        {NID_subject_key_identifier, "hash"},
    };

    forget_reason();
    return make_own(name, DFS_CERT_DAYS, extensions, sizeof extensions / sizeof extensions[0], ret_cert);
}

/*
 * The validity begins with that of the CA, so that a clock that is ahead cannot make a certificate that is useless once
 * the clock is corrected. The time of issue goes into privateKeyUsagePeriod (RFC 5280, A.2), which verifiers ignore.
 */
static bool set_dates(X509 *x509, const X509 *issuer, uint64_t life_s)
{
    PKEY_USAGE_PERIOD period = {.notBefore = ASN1_GENERALIZEDTIME_set(NULL, time(NULL))};
    const bool good = period.notBefore != NULL && X509_set1_notBefore(x509, X509_get0_notBefore(issuer)) == 1 &&
                      X509_gmtime_adj(X509_getm_notAfter(x509), (long)life_s) != NULL &&
                      X509_add1_ext_i2d(x509, NID_private_key_usage_period, &period, 0, X509V3_ADD_DEFAULT) == 1;

    ASN1_GENERALIZEDTIME_free(period.notBefore);
    return good;
}

static bool sign_node(X509 *x509, X509 *issuer, EVP_PKEY *issuer_key, const char *names)
{
    const struct extension extensions[] = {
        {NID_basic_constraints, "critical,CA:FALSE"},   {NID_key_usage, "critical,digitalSignature"},
        {NID_ext_key_usage, "serverAuth,clientAuth"},   {NID_subject_key_identifier, "hash"},
        {NID_authority_key_identifier, "keyid:always"}, {NID_subject_alt_name, names},
    };

    return finish(x509, issuer, issuer_key, extensions, sizeof extensions / sizeof extensions[0]);
}

struct subject {
    char name[COMMON_NAME_BYTES];
    char alt_names[256];
    const struct dfs_id *serial; /* NULL: a random one */
};

static ASN1_INTEGER *serial_of(const struct dfs_id *id)
{
    BIGNUM *number = BN_bin2bn(id->bytes, sizeof id->bytes, NULL);
    ASN1_INTEGER *serial = number != NULL ? BN_to_ASN1_INTEGER(number, NULL) : NULL;

    BN_free(number);
    return serial;
}

static bool replace_serial(X509 *x509, const struct dfs_id *id)
{
    ASN1_INTEGER *serial = serial_of(id);
    const bool good = serial != NULL && X509_set_serialNumber(x509, serial) == 1;

    ASN1_INTEGER_free(serial);
    return good;
}

static struct subject node_subject(enum dfs_role role, const struct dfs_id *cluster, const struct dfs_id *node)
{
    char cluster_text[DFS_ID_TEXT_BYTES];
    char node_text[DFS_ID_TEXT_BYTES];
    struct subject subject = {.serial = NULL};

    DFS_ASSERT(role == DFS_ROLE_AUTH || role == DFS_ROLE_META || role == DFS_ROLE_DATA);
    dfs_id_print(cluster, cluster_text);
    dfs_id_print(node, node_text);
    (void)snprintf(subject.name, sizeof subject.name, "%s %s", dfs_role_name(role), node_text);
    (void)snprintf(subject.alt_names, sizeof subject.alt_names,
                   "URI:urn:dfs:%s:%s:%s,DNS:localhost,IP:127.0.0.1,IP:::1", cluster_text, dfs_role_name(role),
                   node_text);
    return subject;
}

/* Makes the certificate of a node for `key`. NULL: OpenSSL failed. */
static X509 *make_node(X509 *issuer, EVP_PKEY *issuer_key, EVP_PKEY *key, struct subject subject, uint64_t life_s)
{
    X509 *x509 = draft(subject.name, key, DFS_CERT_DAYS);

    if (x509 != NULL && (subject.serial == NULL || replace_serial(x509, subject.serial)) &&
        set_dates(x509, issuer, life_s) && sign_node(x509, issuer, issuer_key, subject.alt_names))
        return x509;
    X509_free(x509);
    return NULL;
}

/* The CA's first certificate, which signs, and its key. */
struct issuer {
    X509 *x509;
    EVP_PKEY *key;
};

static bool issuer_open(const struct dfs_cert *ca, struct issuer *ret_issuer)
{
    *ret_issuer = (struct issuer){.x509 = read_certificate(ca->certificate), .key = read_key(ca->key)};
    return ret_issuer->x509 != NULL && ret_issuer->key != NULL &&
           X509_check_private_key(ret_issuer->x509, ret_issuer->key) == 1;
}

static void issuer_close(struct issuer *issuer)
{
    EVP_PKEY_free(issuer->key);
    X509_free(issuer->x509);
    keep_reason();
}

enum dfs_status dfs_ca_issue(const struct dfs_cert *ca, enum dfs_role role, const struct dfs_id *cluster,
                             const struct dfs_id *node, struct dfs_cert *ret_cert)
{
    return dfs_ca_issue_for(ca, role, cluster, node, (uint64_t)DFS_CERT_DAYS * SECONDS_A_DAY, ret_cert);
}

enum dfs_status dfs_ca_issue_for(const struct dfs_cert *ca, enum dfs_role role, const struct dfs_id *cluster,
                                 const struct dfs_id *node, uint64_t life_s, struct dfs_cert *ret_cert)
{
    enum dfs_status status = DFS_BAD_CONFIG;
    struct issuer issuer;

    forget_reason();
    if (issuer_open(ca, &issuer)) {
        EVP_PKEY *key = EVP_EC_gen("P-256");
        X509 *x509 =
            key == NULL ? NULL : make_node(issuer.x509, issuer.key, key, node_subject(role, cluster, node), life_s);

        status = x509 != NULL && to_text(x509, key, ret_cert) ? DFS_OK : DFS_INTERNAL;
        X509_free(x509);
        EVP_PKEY_free(key);
    }
    issuer_close(&issuer);
    return status;
}

/* Adds the certificates of the CA's text that are not roots: a peer needs them to get from this one to its root. */
static bool add_chain(BIO *out, const char *ca_text)
{
    BIO *in = BIO_new_mem_buf(ca_text, -1);
    bool good = true;
    X509 *x509;

    while (good && (x509 = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL) {
        const bool is_root = X509_NAME_cmp(X509_get_subject_name(x509), X509_get_issuer_name(x509)) == 0;

        good = is_root || PEM_write_bio_X509(out, x509) == 1;
        X509_free(x509);
    }
    BIO_free(in);
    return good;
}

static enum dfs_status sign(const struct dfs_cert *ca, const char *public_key, struct subject subject, uint64_t life_s,
                            char **ret_certificate)
{
    forget_reason();

    BIO *in = BIO_new_mem_buf(public_key, -1);
    EVP_PKEY *key = PEM_read_bio_PUBKEY(in, NULL, NULL, NULL);
    enum dfs_status status = DFS_BAD_REQUEST;
    char group[16] = "";
    struct issuer issuer = {NULL, NULL};

    BIO_free(in);
    if (key != NULL && EVP_PKEY_get_group_name(key, group, sizeof group, NULL) == 1 && strcmp(group, "prime256v1") == 0)
        status = issuer_open(ca, &issuer) ? DFS_OK : DFS_BAD_CONFIG;
    if (status == DFS_OK) {
        X509 *x509 = make_node(issuer.x509, issuer.key, key, subject, life_s);
        BIO *out = BIO_new(BIO_s_mem());

        status = DFS_INTERNAL;
        /* The certificate cannot outlive its CA, but then the CA has to be replaced anyway. */
        if (x509 != NULL && PEM_write_bio_X509(out, x509) == 1 && add_chain(out, ca->certificate)) {
            *ret_certificate = take_text(out);
            out = NULL;
            status = DFS_OK;
        }
        BIO_free(out);
        X509_free(x509);
    }
    issuer_close(&issuer);
    EVP_PKEY_free(key);
    keep_reason();
    return status;
}

enum dfs_status dfs_ca_sign(const struct dfs_cert *ca, const char *public_key, enum dfs_role role,
                            const struct dfs_id *cluster, const struct dfs_id *node, uint64_t life_s,
                            char **ret_certificate)
{
    return dfs_ca_sign_tenure(ca, public_key, role, cluster, node, (struct dfs_tenure){0}, life_s, ret_certificate);
}

enum dfs_status dfs_ca_sign_tenure(const struct dfs_cert *ca, const char *public_key, enum dfs_role role,
                                   const struct dfs_id *cluster, const struct dfs_id *node, struct dfs_tenure tenure,
                                   uint64_t life_s, char **ret_certificate)
{
    struct subject subject = node_subject(role, cluster, node);
    const size_t used = strlen(subject.alt_names);

    if (tenure.since_s != 0)
        (void)snprintf(subject.alt_names + used, sizeof subject.alt_names - used, ",URI:%s%llu",
                       tenure.replaces ? REPLACES_URI : SINCE_URI, (unsigned long long)tenure.since_s);
    return sign(ca, public_key, subject, life_s, ret_certificate);
}

static const char *ip_text(const struct dfs_addr *addr, char ret_text[INET6_ADDRSTRLEN])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    const bool is_v4 = memcmp(addr->ip, mapped, sizeof mapped) == 0;

    ret_text[0] = '\0';
    (void)inet_ntop(is_v4 ? AF_INET : AF_INET6, addr->ip + (is_v4 ? sizeof mapped : 0), ret_text, INET6_ADDRSTRLEN);
    return ret_text;
}

enum dfs_status dfs_ca_sign_host(const struct dfs_cert *ca, const char *public_key, const char *name,
                                 const struct dfs_id *id, const struct dfs_addr *addrs, size_t addrs_count,
                                 uint64_t life_s, char **ret_certificate)
{
    struct subject subject = {.serial = id};
    char ip[INET6_ADDRSTRLEN];

    (void)snprintf(subject.name, sizeof subject.name, "%s", name);
    for (size_t i = 0; i < addrs_count; i++) {
        const size_t used = strlen(subject.alt_names);

        (void)snprintf(subject.alt_names + used, sizeof subject.alt_names - used, "%sIP:%s", i > 0 ? "," : "",
                       ip_text(&addrs[i], ip));
    }
    return sign(ca, public_key, subject, life_s, ret_certificate);
}

bool dfs_cert_has_address(const char *pem, const struct dfs_addr *addr)
{
    X509 *x509 = read_certificate(pem);
    char ip[INET6_ADDRSTRLEN];
    const bool has = x509 != NULL && X509_check_ip_asc(x509, ip_text(addr, ip), 0) == 1;

    X509_free(x509);
    return has;
}

bool dfs_cert_is_signed_by(const char *pem, const char *ca_pem)
{
    X509 *x509 = read_certificate(pem);
    X509 *ca = read_certificate(ca_pem);
    const bool is_signed = x509 != NULL && ca != NULL && X509_verify(x509, X509_get0_pubkey(ca)) == 1;

    ERR_clear_error();
    X509_free(ca);
    X509_free(x509);
    return is_signed;
}

bool dfs_cert_has_serial(const char *pem, const struct dfs_id *id)
{
    X509 *x509 = read_certificate(pem);
    ASN1_INTEGER *serial = serial_of(id);
    const bool has = x509 != NULL && serial != NULL && ASN1_INTEGER_cmp(X509_get0_serialNumber(x509), serial) == 0;

    ASN1_INTEGER_free(serial);
    X509_free(x509);
    return has;
}

static bool add_revoked(X509_CRL *crl, const struct dfs_id *id, ASN1_TIME *since)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_INTEGER *serial = serial_of(id);
    const bool good = entry != NULL && serial != NULL && X509_REVOKED_set_serialNumber(entry, serial) == 1 &&
                      X509_REVOKED_set_revocationDate(entry, since) == 1 && X509_CRL_add0_revoked(crl, entry) == 1;

    if (!good)
        X509_REVOKED_free(entry);
    ASN1_INTEGER_free(serial);
    return good;
}

static bool fill_crl(X509_CRL *crl, const struct issuer *issuer, const struct dfs_id *ids, size_t count)
{
    ASN1_TIME *since = X509_getm_notBefore(issuer->x509);
    bool good = X509_CRL_set_version(crl, X509_CRL_VERSION_2) == 1 &&
                X509_CRL_set_issuer_name(crl, X509_get_subject_name(issuer->x509)) == 1 &&
                X509_CRL_set1_lastUpdate(crl, since) == 1;

    for (size_t i = 0; i < count && good; i++)
        good = add_revoked(crl, &ids[i], since);
    return good && X509_CRL_sign(crl, issuer->key, EVP_sha256()) > 0;
}

enum dfs_status dfs_cert_revocation_list(const struct dfs_cert *signer, const struct dfs_id *ids, size_t count,
                                         uint8_t **ret_bytes, size_t *ret_count)
{
    forget_reason();

    X509_CRL *crl = X509_CRL_new();
    struct issuer issuer;
    enum dfs_status status = issuer_open(signer, &issuer) ? DFS_INTERNAL : DFS_BAD_CONFIG;
    const int bytes =
        status != DFS_BAD_CONFIG && crl != NULL && fill_crl(crl, &issuer, ids, count) ? i2d_X509_CRL(crl, NULL) : 0;

    if (bytes > 0) {
        uint8_t *at = *ret_bytes = dfs_alloc((size_t)bytes);

        *ret_count = (size_t)i2d_X509_CRL(crl, &at);
        status = DFS_OK;
    }
    X509_CRL_free(crl);
    issuer_close(&issuer);
    return status;
}

char *dfs_cert_public_key(const char *private_key)
{
    forget_reason();

    EVP_PKEY *key = read_key(private_key);
    BIO *out = BIO_new(BIO_s_mem());
    char *text = NULL;

    if (key != NULL && PEM_write_bio_PUBKEY(out, key) == 1)
        text = take_text(out);
    else
        BIO_free(out);
    EVP_PKEY_free(key);
    keep_reason();
    return text;
}

static bool seconds_of(const ASN1_TIME *time, uint64_t *ret_s)
{
    struct tm tm;

    if (ASN1_TIME_to_tm(time, &tm) != 1)
        return false;
    *ret_s = (uint64_t)timegm(&tm);
    return true;
}

enum dfs_status dfs_cert_dates(const char *pem, uint64_t *ret_begin_s, uint64_t *ret_end_s)
{
    X509 *x509 = read_certificate(pem);
    const bool good = x509 != NULL && seconds_of(X509_get0_notBefore(x509), ret_begin_s) &&
                      seconds_of(X509_get0_notAfter(x509), ret_end_s);

    X509_free(x509);
    return good ? DFS_OK : DFS_BAD_CONFIG;
}

/* 0: not known. */
static uint64_t issued_at(const X509 *x509)
{
    PKEY_USAGE_PERIOD *period = X509_get_ext_d2i(x509, NID_private_key_usage_period, NULL, NULL);
    uint64_t issued_s = 0;

    if (period == NULL || period->notBefore == NULL || !seconds_of(period->notBefore, &issued_s))
        (void)seconds_of(X509_get0_notBefore(x509), &issued_s);
    PKEY_USAGE_PERIOD_free(period);
    return issued_s;
}

enum dfs_status dfs_cert_life(const char *pem, struct dfs_cert_life *ret_life)
{
    X509 *x509 = read_certificate(pem);
    const enum dfs_status status = dfs_cert_dates(pem, &ret_life->begin_s, &ret_life->end_s);

    if (status == DFS_OK) {
        const uint64_t issued_s = issued_at(x509);

        ret_life->lifetime_s = ret_life->end_s > issued_s ? ret_life->end_s - issued_s : 0;
    }
    X509_free(x509);
    keep_reason();
    return status;
}

struct dfs_tenure dfs_cert_tenure(const X509 *x509)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x509, NID_subject_alt_name, NULL, NULL);
    struct dfs_tenure tenure = {.since_s = issued_at(x509)};

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        char uri[64] = "";

        if (name->type == GEN_URI)
            (void)snprintf(uri, sizeof uri, "%.*s", ASN1_STRING_length(name->d.uniformResourceIdentifier),
                           (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier));
        if (strncmp(uri, SINCE_URI, strlen(SINCE_URI)) == 0)
            tenure = (struct dfs_tenure){.since_s = strtoull(uri + strlen(SINCE_URI), NULL, 10)};
        else if (strncmp(uri, REPLACES_URI, strlen(REPLACES_URI)) == 0)
            tenure = (struct dfs_tenure){.since_s = strtoull(uri + strlen(REPLACES_URI), NULL, 10), .replaces = true};
    }
    GENERAL_NAMES_free(names);
    keep_reason();
    return tenure;
}

bool dfs_cert_is_valid_at(const struct dfs_cert_life *life, uint64_t now_s)
{
    return life->begin_s <= now_s && now_s < life->end_s;
}

bool dfs_cert_is_due_at(const struct dfs_cert_life *life, uint64_t now_s)
{
    return now_s < life->begin_s || now_s + life->lifetime_s / 3 >= life->end_s;
}

enum dfs_status dfs_cert_fingerprint(const char *pem, uint8_t ret_fingerprint[DFS_FINGERPRINT_BYTES])
{
    X509 *x509 = read_certificate(pem);
    unsigned count = 0;
    const bool good = x509 != NULL && X509_digest(x509, EVP_sha256(), ret_fingerprint, &count) == 1;

    X509_free(x509);
    return good && count == DFS_FINGERPRINT_BYTES ? DFS_OK : DFS_BAD_CONFIG;
}
