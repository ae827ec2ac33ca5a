/* Certificates as other CAs make them: of two tiers, for one purpose, expired, damaged. */
#include "tests/unit/net_real/toy.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

/* A certificate with its key, and the one that signed it. */
struct issued {
    const struct issued *by; /* NULL: itself */
    X509 *x509;
    EVP_PKEY *key;
    char text[8192]; /* PEM: this one, then its issuers without the root */
    char key_text[1024];
};

static struct issued root;
static struct issued middle;

static void extend(X509 *x509, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509_EXTENSION *extension;

    X509V3_set_ctx_nodb(&ctx);
    X509V3_set_ctx(&ctx, issuer, x509, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    assert_int_equal(X509_add_ext(x509, extension, -1), 1);
    X509_EXTENSION_free(extension);
}

static void to_text(BIO *take_bio, char *out, size_t room)
{
    const int count = BIO_read(take_bio, out, (int)room - 1);

    assert_true(count > 0 && count < (int)room - 1);
    out[count] = '\0';
    BIO_free(take_bio);
}

/* `names` NULL: a CA. */
static void issue(struct issued *cert, const struct issued *by, const char *common_name, const char *names,
                  const char *purposes, long seconds)
{
    static long serial = 1;
    BIO *text = BIO_new(BIO_s_mem());
    BIO *key_text = BIO_new(BIO_s_mem());
    X509 *issuer;

    *cert = (struct issued){.by = by, .x509 = X509_new(), .key = EVP_EC_gen("P-256")};
    issuer = by != NULL ? by->x509 : cert->x509;
    X509_set_version(cert->x509, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(cert->x509), serial++);
    X509_gmtime_adj(X509_getm_notBefore(cert->x509), -60);
    X509_gmtime_adj(X509_getm_notAfter(cert->x509), seconds);
    X509_NAME *subject = X509_NAME_new();

    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const unsigned char *)common_name, -1, -1, 0);
    X509_set_subject_name(cert->x509, subject);
    X509_NAME_free(subject);
    X509_set_issuer_name(cert->x509, X509_get_subject_name(issuer));
    X509_set_pubkey(cert->x509, cert->key);
    extend(cert->x509, issuer, NID_basic_constraints, names == NULL ? "critical,CA:TRUE" : "critical,CA:FALSE");
    if (names != NULL)
        extend(cert->x509, issuer, NID_subject_alt_name, names);
    if (purposes != NULL)
        extend(cert->x509, issuer, NID_ext_key_usage, purposes);
    assert_true(X509_sign(cert->x509, by != NULL ? by->key : cert->key, EVP_sha256()) > 0);
    for (const struct issued *at = cert; at != NULL && (at == cert || at->by != NULL); at = at->by)
        PEM_write_bio_X509(text, at->x509);
    PEM_write_bio_PrivateKey(key_text, cert->key, NULL, NULL, 0, NULL, NULL);
    to_text(text, cert->text, sizeof cert->text);
    to_text(key_text, cert->key_text, sizeof cert->key_text);
}

static void issued_close(struct issued *cert)
{
    X509_free(cert->x509);
    EVP_PKEY_free(cert->key);
}

static const struct toy_cluster home = {.id = {{1}}};

static void issue_node(struct issued *cert, enum dfs_role role, uint8_t node, const char *purposes, long seconds)
{
    const struct dfs_id id = toy_id(node);
    char cluster_text[DFS_ID_TEXT_BYTES];
    char node_text[DFS_ID_TEXT_BYTES];
    char names[256];

    dfs_id_print(&home.id, cluster_text);
    dfs_id_print(&id, node_text);
    (void)snprintf(names, sizeof names, "URI:urn:dfs:%s:%s:%s", cluster_text, dfs_role_name(role), node_text);
    issue(cert, &middle, "node", names, purposes, seconds);
}

static int set_up(void **state)
{
    (void)state;
    issue(&root, NULL, "root", NULL, NULL, 3600);
    issue(&middle, &root, "middle", NULL, NULL, 3600);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    issued_close(&root);
    issued_close(&middle);
    return 0;
}

static enum dfs_status start(struct toy *toy, enum dfs_role role, uint8_t node, const struct issued *cert,
                             const char *ca, char words[DFS_WORDS_BYTES_MAX])
{
    struct dfs_real_config config = toy_config(toy, &home, role, node);

    config.certificate.text = cert->text;
    config.key.text = cert->key_text;
    config.ca.text = ca;
    return toy_try(toy, &config, words);
}

/* Both servers know only the root, or only the CA below it. */
static void a_ca_of_two_tiers(void **state)
{
    static struct toy meta;
    static struct toy data;
    char words[DFS_WORDS_BYTES_MAX] = "";
    const char *const cas[] = {root.text, middle.text};
    struct issued meta_cert;
    struct issued data_cert;

    (void)state;
    issue_node(&meta_cert, DFS_ROLE_META, 10, "serverAuth,clientAuth", 3600);
    issue_node(&data_cert, DFS_ROLE_DATA, 11, NULL, 3600);
    for (size_t i = 0; i < sizeof cas / sizeof cas[0]; i++) {
        struct toy_conn *conn;

        assert_int_equal(start(&meta, DFS_ROLE_META, 10, &meta_cert, cas[i], words), DFS_OK);
        assert_int_equal(start(&data, DFS_ROLE_DATA, 11, &data_cert, cas[1 - i], words), DFS_OK);
        conn = toy_connect(&data, &meta, DFS_ROLE_META, NULL);
        TOY_UNTIL(conn->closed || meta.seen[DFS_EV_ACCEPT] == 1, &data, &meta, NULL);
        assert_string_equal(conn->words, "");
        assert_int_equal(meta.conns[0].peer.kind, DFS_PEER_NODE);
        toy_stop(&data);
        toy_stop(&meta);
    }
    issued_close(&meta_cert);
    issued_close(&data_cert);
}

static void both_purposes_are_needed(void **state)
{
    static struct toy toy;
    static const struct {
        const char *purposes;
        const char *words;
    } cases[] = {{"serverAuth", "certificate: lacks the extended key usage clientAuth"},
                 {"clientAuth", "certificate: lacks the extended key usage serverAuth"}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char words[DFS_WORDS_BYTES_MAX] = "";
        struct issued cert;

        issue_node(&cert, DFS_ROLE_DATA, 11, cases[i].purposes, 3600);
        assert_int_equal(start(&toy, DFS_ROLE_DATA, 11, &cert, root.text, words), DFS_BAD_CONFIG);
        assert_string_equal(words, cases[i].words);
        issued_close(&cert);
    }
}

/* A damaged certificate in the CA's file would leave out all behind it. */
static void a_damaged_file_is_refused_with_the_place(void **state)
{
    static struct toy toy;
    static char file[32768];
    char words[DFS_WORDS_BYTES_MAX] = "";
    unsigned lines = 0;
    struct issued cert;

    (void)state;
    issue_node(&cert, DFS_ROLE_DATA, 11, NULL, 3600);
    (void)snprintf(file, sizeof file, "the root:\n%s%s%s", root.text, middle.text, root.text);
    for (const char *at = file; at < strstr(file, middle.text); at++)
        lines += *at == '\n';
    memcpy(strstr(file, middle.text) + 100, "????", 4);
    assert_int_equal(start(&toy, DFS_ROLE_DATA, 11, &cert, file, words), DFS_BAD_CONFIG);
    (void)snprintf(file, sizeof file, "CA certificate: line %u: certificate 2 is corrupt", lines + 1);
    assert_string_equal(words, file);
    issued_close(&cert);
}

/* Starts metadata with a certificate that expires soon, and waits for that. On a slow machine it has expired before the
 * start, and a longer life is tried. */
static void an_expired_certificate_is_named(void **state)
{
    static struct toy meta;
    static struct toy data;
    struct toy_conn *conn;
    struct issued meta_cert;
    struct issued data_cert;
    char words[DFS_WORDS_BYTES_MAX] = "";
    long seconds = 1;

    (void)state;
    issue_node(&meta_cert, DFS_ROLE_META, 10, NULL, seconds);
    while (start(&meta, DFS_ROLE_META, 10, &meta_cert, root.text, words) != DFS_OK) {
        assert_string_equal(words, "certificate: certificate has expired");
        issued_close(&meta_cert);
        seconds *= 2;
        issue_node(&meta_cert, DFS_ROLE_META, 10, NULL, seconds);
    }
    while (ASN1_TIME_cmp_time_t(X509_get0_notAfter(meta_cert.x509), time(NULL)) > 0)
        (void)usleep(20000);
    issue_node(&data_cert, DFS_ROLE_DATA, 11, NULL, 3600);
    assert_int_equal(start(&data, DFS_ROLE_DATA, 11, &data_cert, root.text, words), DFS_OK);
    conn = toy_connect(&data, &meta, DFS_ROLE_META, NULL);
    TOY_UNTIL(conn->closed, &data, &meta, NULL);
    assert_true(conn->wrong_host);
    assert_non_null(strstr(conn->words, "expired on 20"));
    toy_stop(&data);

    /* The other way round: metadata's own certificate has expired, and it asks somebody. */
    assert_int_equal(start(&data, DFS_ROLE_DATA, 11, &data_cert, root.text, words), DFS_OK);
    conn = toy_connect(&meta, &data, DFS_ROLE_DATA, NULL);
    TOY_UNTIL(data.seen[DFS_EV_ACCEPT] == 1, &data, &meta, NULL);
    assert_int_equal(data.conns[0].peer.kind, DFS_PEER_CLIENT);
    assert_string_equal(data.conns[0].peer.doubt, "certificate has expired");
    toy_stop(&data);
    toy_stop(&meta);
    issued_close(&meta_cert);
    issued_close(&data_cert);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_ca_of_two_tiers),
        cmocka_unit_test(both_purposes_are_needed),
        cmocka_unit_test(a_damaged_file_is_refused_with_the_place),
        cmocka_unit_test(an_expired_certificate_is_named),
    };

    return cmocka_run_group_tests_name("net_real/certificates", tests, set_up, tear_down);
}
