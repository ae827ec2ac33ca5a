/* The cluster's CA issues valid certificates, refuses wrong input, and never issues the same one twice. */
#include "tests/unit/net_real/toy.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

static X509 *parse(const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *x509 = PEM_read_bio_X509(bio, NULL, NULL, NULL);

    BIO_free(bio);
    assert_non_null(x509);
    return x509;
}

static void a_node_certificate_names_role_and_node(void **state)
{
    struct toy_cluster cluster;
    const struct dfs_id node = toy_id(5);
    struct dfs_cert cert;
    GENERAL_NAMES *names;
    char expected[160];
    char cluster_text[DFS_ID_TEXT_BYTES];
    char node_text[DFS_ID_TEXT_BYTES];
    X509 *x509;
    X509 *ca;

    (void)state;
    toy_cluster_init(&cluster, 1);
    assert_int_equal(dfs_ca_issue(&cluster.ca, DFS_ROLE_DATA, &cluster.id, &node, &cert), DFS_OK);
    x509 = parse(cert.certificate);
    ca = parse(cluster.ca.certificate);
    assert_int_equal(X509_verify(x509, X509_get0_pubkey(ca)), 1);
    assert_int_equal(X509_check_ca(ca), 1);
    assert_int_equal(X509_check_ca(x509), 0);
    assert_int_equal(ASN1_TIME_cmp_time_t(X509_get0_notBefore(x509), time(NULL)), -1);
    assert_int_equal(ASN1_TIME_cmp_time_t(X509_get0_notAfter(x509), time(NULL)), 1);
    assert_int_equal(X509_check_host(x509, "localhost", 0, 0, NULL), 1);
    assert_int_equal(X509_check_ip_asc(x509, "127.0.0.1", 0), 1);

    dfs_id_print(&cluster.id, cluster_text);
    dfs_id_print(&node, node_text);
    (void)snprintf(expected, sizeof expected, "urn:dfs:%s:data:%s", cluster_text, node_text);
    names = X509_get_ext_d2i(x509, NID_subject_alt_name, NULL, NULL);
    assert_int_equal(sk_GENERAL_NAME_value(names, 0)->type, GEN_URI);
    assert_string_equal(
        (const char *)ASN1_STRING_get0_data(sk_GENERAL_NAME_value(names, 0)->d.uniformResourceIdentifier), expected);
    GENERAL_NAMES_free(names);
    X509_free(x509);
    X509_free(ca);
    dfs_cert_close(&cert);
    toy_cluster_close(&cluster);
}

static void nothing_is_made_twice(void **state)
{
    struct dfs_cert one;
    struct dfs_cert two;
    uint8_t a[DFS_FINGERPRINT_BYTES];
    uint8_t b[DFS_FINGERPRINT_BYTES];

    (void)state;
    assert_int_equal(dfs_cert_self_signed("me", &one), DFS_OK);
    assert_int_equal(dfs_cert_self_signed("me", &two), DFS_OK);
    assert_int_equal(dfs_cert_fingerprint(one.certificate, a), DFS_OK);
    assert_int_equal(dfs_cert_fingerprint(two.certificate, b), DFS_OK);
    assert_memory_not_equal(a, b, sizeof a);
    assert_string_not_equal(one.key, two.key);
    assert_int_equal(dfs_cert_fingerprint("nonsense", a), DFS_BAD_CONFIG);
    dfs_cert_close(&one);
    dfs_cert_close(&two);
    dfs_cert_close(&two);
}

static void a_ca_with_the_wrong_key_issues_nothing(void **state)
{
    struct toy_cluster one;
    struct toy_cluster two;
    const struct dfs_id node = toy_id(5);
    struct dfs_cert mixed;
    struct dfs_cert cert = {0};

    (void)state;
    toy_cluster_init(&one, 1);
    toy_cluster_init(&two, 2);
    mixed = (struct dfs_cert){.certificate = one.ca.certificate, .key = two.ca.key};
    assert_int_equal(dfs_ca_issue(&mixed, DFS_ROLE_DATA, &one.id, &node, &cert), DFS_BAD_CONFIG);
    assert_string_equal(dfs_ca_reason(), "key values mismatch");
    mixed.certificate = two.ca.key;
    assert_int_equal(dfs_ca_issue(&mixed, DFS_ROLE_DATA, &one.id, &node, &cert), DFS_BAD_CONFIG);
    assert_string_equal(dfs_ca_reason(), "no start line");
    assert_null(cert.certificate);
    toy_cluster_close(&one);
    toy_cluster_close(&two);
}

static void a_key_is_signed_without_its_private_half(void **state)
{
    static const char small_rsa[] = "-----BEGIN PUBLIC KEY-----\n"
                                    "MFwwDQYJKoZIhvcNAQEBBQADSwAwSAJBAL8eJ5AKoIsjURpcEoGubZMxLD7+kT+T\n"
                                    "Lr7UkvEtFrRhDDKMtuIIq19FrL4pUIMymPMSLBn3hJLe30Dw48GQM4UCAwEAAQ==\n"
                                    "-----END PUBLIC KEY-----\n";
    struct toy_cluster cluster;
    const struct dfs_id node = toy_id(5);
    struct dfs_cert own;
    char *certificate = NULL;
    uint64_t begin_s;
    uint64_t end_s;

    (void)state;
    toy_cluster_init(&cluster, 1);
    assert_int_equal(dfs_cert_self_signed("somebody", &own), DFS_OK);
    char *public_key = dfs_cert_public_key(own.key);

    assert_int_equal(dfs_ca_sign(&cluster.ca, public_key, DFS_ROLE_DATA, &cluster.id, &node, 3600, &certificate),
                     DFS_OK);
    X509 *x509 = parse(certificate);
    X509 *ca = parse(cluster.ca.certificate);
    X509 *before = parse(own.certificate);

    assert_int_equal(X509_verify(x509, X509_get0_pubkey(ca)), 1);
    assert_int_equal(EVP_PKEY_eq(X509_get0_pubkey(x509), X509_get0_pubkey(before)), 1);
    assert_int_equal(dfs_cert_dates(certificate, &begin_s, &end_s), DFS_OK);

    struct dfs_cert_life life;
    struct dfs_cert_life of_ca;

    assert_int_equal(dfs_cert_life(certificate, &life), DFS_OK);
    assert_int_equal(dfs_cert_life(cluster.ca.certificate, &of_ca), DFS_OK);
    assert_int_equal(begin_s, of_ca.begin_s);
    assert_in_range(life.lifetime_s, 3600, 3660);
    assert_false(dfs_cert_is_due_at(&life, end_s - 1300));
    assert_true(dfs_cert_is_due_at(&life, end_s - 1100));
    assert_true(dfs_cert_is_due_at(&life, begin_s - 1));
    assert_false(dfs_cert_is_valid_at(&life, end_s));
    dfs_free(certificate);
    certificate = NULL;
    assert_int_equal(dfs_ca_sign(&cluster.ca, small_rsa, DFS_ROLE_DATA, &cluster.id, &node, 3600, &certificate),
                     DFS_BAD_REQUEST);
    assert_int_equal(dfs_ca_sign(&cluster.ca, "rubbish", DFS_ROLE_DATA, &cluster.id, &node, 3600, &certificate),
                     DFS_BAD_REQUEST);
    assert_null(certificate);
    assert_null(dfs_cert_public_key("rubbish"));
    assert_int_equal(dfs_cert_dates("rubbish", &begin_s, &end_s), DFS_BAD_CONFIG);
    X509_free(x509);
    X509_free(ca);
    X509_free(before);
    dfs_free(public_key);
    dfs_cert_close(&own);
    toy_cluster_close(&cluster);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_certificate_names_role_and_node),
        cmocka_unit_test(nothing_is_made_twice),
        cmocka_unit_test(a_ca_with_the_wrong_key_issues_nothing),
        cmocka_unit_test(a_key_is_signed_without_its_private_half),
    };

    return cmocka_run_group_tests_name("net_real/ca", tests, NULL, NULL);
}
