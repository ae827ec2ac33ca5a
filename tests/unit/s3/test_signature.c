/* Signatures. The expected values come from the S3 API reference, and from botocore where noted. */
#include "tests/support/s3_request.h"
#include "tests/unit/base/check.h"

#define EMPTY "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define HOST "host:examplebucket.s3.amazonaws.com\n"
#define AMZ "x-amz-content-sha256:" EMPTY "\nx-amz-date:20130524T000000Z\n"
#define NAMES "x-amz-content-sha256;x-amz-date"
#define SIGNED(names, value) \
    "authorization:AWS4-HMAC-SHA256 Credential=" EXAMPLE_KEY "/" EXAMPLE_SCOPE ",SignedHeaders=" names \
    ",Signature=" value "\n"
#define QUERY(expires, value) \
    "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=" EXAMPLE_KEY "%2F20130524%2Fus-east-1%2Fs3%2Faws4_request" \
    "&X-Amz-Date=20130524T000000Z&X-Amz-Expires=" expires "&X-Amz-SignedHeaders=host&X-Amz-Signature=" value "\n"

#define GET \
    "GET /test.txt\n" HOST "range:bytes=0-9\n" AMZ SIGNED( \
        "host;range;" NAMES, "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41")
#define PUT \
    "PUT /test$file.text\n" HOST "date:Fri, 24 May 2013 00:00:00 GMT\nx-amz-date:20130524T000000Z\n" \
    "x-amz-storage-class:REDUCED_REDUNDANCY\n" \
    "x-amz-content-sha256:44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072\n" SIGNED( \
        "date;host;" NAMES ";x-amz-storage-class", "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd")
#define LIFECYCLE \
    "GET /?lifecycle\n" HOST AMZ SIGNED("host;" NAMES, \
                                        "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543")
#define LIST \
    "GET /?prefix=J&max-keys=2\n" HOST AMZ SIGNED("host;" NAMES, \
                                                  "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7")
#define URL "GET /test.txt?" QUERY("86400", "aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404") HOST
#define URL_V2 \
    "GET /photos/puppy.jpg?AWSAccessKeyId=" EXAMPLE_KEY "&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D" \
    "&Expires=1175139620\nhost:johnsmith.s3.amazonaws.com\n"

/* Signed by botocore. */
#define ESCAPES \
    "PUT /b/%C3%A4%20%2B%25~?a-b=1&a=%2F%20&uploads\nhost:127.0.0.1:7480\nx-amz-meta-a:x   y\n" AMZ SIGNED( \
        "host;" NAMES ";x-amz-meta-a", "03ce3b6caa5b36a4c35aae0d613ef606a5e0e4e49f72184e7752b542003de26d")
#define URL_WITH_MD5 \
    "PUT /b/k?Content-MD5=JfnnlDI7RTiF9RgfG2JNCw%3D%3D&" QUERY( \
        "60", "cd88da1d38f4e2aab2d24da7c9e2d6429b9c711fe2110f3203ea303ffe6a5235") "host:127.0.0.1:7480\n"
#define PART_V2(more) \
    "PUT /b/k?uploadId=7&partNumber=2&AWSAccessKeyId=" EXAMPLE_KEY "&Signature=YhvHQzxCF8Gs9PrdGnmc58utJ84%3D" \
    "&content-type=a%2Fb&x-amz-meta-a=1&Expires=1369353660" more "\n"

static enum s3_code check_with(const char *text, uint64_t now_s, const char *secret)
{
    struct s3_chain chain;
    struct s3_head head;
    enum s3_code code = head_from_text(text, &head).code;

    if (code == S3_OK)
        code = authenticate(&head, now_s, secret, &chain);
    s3_head_close(&head);
    return code;
}

static enum s3_code check_at(const char *text, uint64_t now_s)
{
    return check_with(text, now_s, EXAMPLE_SECRET);
}

static enum s3_code check(const char *text)
{
    return check_at(text, EXAMPLE_TIME_S);
}

static const char *const examples[] = {GET, PUT, LIFECYCLE, LIST, URL, ESCAPES, URL_WITH_MD5, PART_V2("")};

static void examples_are_accepted_only_with_their_secret(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        assert_int_equal(check(examples[i]), S3_OK);
        assert_int_equal(check_with(examples[i], EXAMPLE_TIME_S, "another"), S3_BAD_SIGNATURE);
    }
}

/* Bit 5 is left out, because names of headers and digits of escapes have no case. */
static void a_changed_byte_is_refused(void **state)
{
    static const char masks[] = {1, 2, 4, 8, 16, 64};
    char text[1024];

    (void)state;
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        for (size_t at = 0; at + 1 < strlen(examples[i]); at++) {
            for (size_t k = 0; k < sizeof masks; k++) {
                strcpy(text, examples[i]);
                text[at] = (char)(text[at] ^ masks[k]);
                if (text[at] != '\0' && check(text) == S3_OK)
                    fail_msg("accepted: %s", text);
            }
        }
    }
}

static void times_are_limited(void **state)
{
    (void)state;
    assert_int_equal(check_at(GET, EXAMPLE_TIME_S + 900), S3_OK);
    assert_int_equal(check_at(GET, EXAMPLE_TIME_S - 900), S3_OK);
    assert_int_equal(check_at(GET, EXAMPLE_TIME_S + 901), S3_SKEWED);
    assert_int_equal(check_at(GET, EXAMPLE_TIME_S - 901), S3_SKEWED);
    assert_int_equal(check_at(URL, EXAMPLE_TIME_S + 86400), S3_OK);
    assert_int_equal(check_at(URL, EXAMPLE_TIME_S + 86401), S3_ACCESS_DENIED);
    assert_int_equal(check_at(URL, EXAMPLE_TIME_S - 901), S3_ACCESS_DENIED);
    assert_int_equal(check_at(URL_V2, 1175139620), S3_OK);
    assert_int_equal(check_at(URL_V2, 1175139621), S3_ACCESS_DENIED);
    assert_int_equal(check("GET /k?" QUERY("604801", "0") HOST), S3_BAD_PRESIGNED);
}

static void nothing_can_be_added_to_a_signed_request(void **state)
{
    (void)state;
    assert_int_equal(check(GET "user-agent:any\n"), S3_OK);
    assert_int_equal(check(GET "x-amz-copy-source:b/k\n"), S3_ACCESS_DENIED);
    assert_int_equal(check(URL "X-Amz-Copy-Source:b/k\n"), S3_ACCESS_DENIED);
    assert_int_equal(check(GET "range:bytes=0-9\n"), S3_BAD_SIGNATURE);
    assert_int_equal(check(PART_V2("") "x-amz-copy-source:b/k\n"), S3_BAD_SIGNATURE);
    assert_int_equal(check(PART_V2("") "content-type:text/html\n"), S3_BAD_SIGNATURE);
    assert_int_equal(check(PART_V2("&x-amz-copy-source=b/k")), S3_BAD_SIGNATURE);
    assert_int_equal(check(PART_V2("&X-Amz-Copy-Source=b/k")), S3_BAD_SIGNATURE);
    assert_int_equal(check(PART_V2("&tagging")), S3_BAD_SIGNATURE);
}

static void a_header_cannot_replace_the_digest_in_a_url(void **state)
{
    (void)state;
    assert_int_equal(check(URL_WITH_MD5 "content-md5:JfnnlDI7RTiF9RgfG2JNCw==\n"), S3_OK);
    assert_int_equal(check(URL_WITH_MD5 "content-md5:1B2M2Y8AsgTpgAmY7PhCfg==\n"), S3_ACCESS_DENIED);
    assert_int_equal(
        check("PUT /k?X-Amz-Content-Sha256=" EMPTY "&" QUERY("60", "0") HOST "x-amz-content-sha256:UNSIGNED-PAYLOAD\n"),
        S3_ACCESS_DENIED);
}

static void malformed_signatures_are_refused(void **state)
{
    (void)state;
    assert_int_equal(check("GET /\n" HOST AMZ SIGNED(NAMES, "0")), S3_ACCESS_DENIED);
    assert_int_equal(check("GET /\n" HOST AMZ SIGNED("host;host;" NAMES, "0")), S3_BAD_AUTHORIZATION);
    assert_int_equal(check("GET /\n" HOST AMZ SIGNED("host;" NAMES, EMPTY "0")), S3_BAD_AUTHORIZATION);
    assert_int_equal(check("GET /\n" HOST SIGNED("host", "0")), S3_ACCESS_DENIED);
    assert_int_equal(check("GET /\n" HOST "authorization:Bearer token\n"), S3_INVALID_REQUEST);
    assert_int_equal(check("GET /\n" HOST "authorization:AWS key\n"), S3_BAD_AUTHORIZATION);
    assert_int_equal(check("GET /\n" HOST "authorization:AWS key:signature\n"), S3_ACCESS_DENIED); /* no date */
    assert_int_equal(check(URL SIGNED("host", "0")), S3_INVALID_ARGUMENT);
}

/* The ID is sent to the auth server as a text. */
static void a_key_id_is_printable_ascii(void **state)
{
    struct s3_signature signature;
    struct s3_head head;

    (void)state;
    assert_int_equal(head_from_text("GET /b?AWSAccessKeyId=%FF&Signature=a&Expires=1", &head).code, S3_OK);
    assert_int_equal(s3_signature_parse(&head, 0, &signature).code, S3_UNKNOWN_KEY);
    s3_head_close(&head);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(examples_are_accepted_only_with_their_secret),
        cmocka_unit_test(a_changed_byte_is_refused),
        cmocka_unit_test(times_are_limited),
        cmocka_unit_test(nothing_can_be_added_to_a_signed_request),
        cmocka_unit_test(a_header_cannot_replace_the_digest_in_a_url),
        cmocka_unit_test(malformed_signatures_are_refused),
        cmocka_unit_test(a_key_id_is_printable_ascii),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
