/* Request heads, bucket names and keys. */
#include "core/s3/format/names.h"
#include "tests/support/s3_request.h"
#include "tests/unit/base/check.h"

static enum s3_code parse(const char *text)
{
    struct s3_head head;
    const enum s3_code code = head_from_text(text, &head).code;

    for (size_t i = 0; i < head.fields_count; i++) /* an error response may repeat them */
        assert_true(s3_field_value_is_valid(head.fields[i].value));
    s3_head_close(&head);
    return code;
}

static void assert_names(const char *text, const char *bucket, const char *key)
{
    struct s3_head head;

    assert_int_equal(head_from_text(text, &head).code, S3_OK);
    assert_string_equal(head.bucket, bucket);
    assert_string_equal(head.key, key);
    s3_head_close(&head);
}

static void the_bucket_is_in_the_path_or_the_host(void **state)
{
    (void)state;
    assert_names("GET /", "", "");
    assert_names("GET /b/", "b", "");
    assert_names("GET /b/a+b%20%2525//../c?d", "b", "a+b %25//../c");
    assert_names("GET /b/k\nhost:s3.amazonaws.com", "b", "k");
    assert_names("GET /b/k\nhost:notamazonaws.com", "b", "k");
    assert_names("GET /b/k\nHost:x.y.s3.amazonaws.com:80", "x.y", "b/k");
}

static void fields_are_joined_and_parameters_decoded(void **state)
{
    struct s3_head head;

    (void)state;
    assert_int_equal(head_from_text("PUT /b?p=a+%2B=&&q&X-Amz-Meta-B=2&x-amz-meta-a=3&X-Amz-Date=4\n"
                                    "X-Amz-Meta-A: 1 \nContent-Length:12\nx-amz-meta-a:\t2",
                                    &head)
                         .code,
                     S3_OK);
    assert_int_equal(head.length, 12);
    assert_string_equal(s3_head_parameter(&head, "p"), "a +=");
    assert_string_equal(s3_head_parameter(&head, "q"), "");
    assert_null(s3_head_field(&head, "x-amz-meta-b"));
    assert_int_equal(s3_head_adopt_parameters(&head).code, S3_OK);
    assert_string_equal(s3_head_field(&head, "x-amz-meta-a"), "1,2");
    assert_string_equal(s3_head_field(&head, "x-amz-meta-b"), "2");
    assert_null(s3_head_field(&head, "x-amz-date"));
    s3_head_close(&head);
    assert_int_equal(head_from_text("PUT /b?content-type=a%0D%0Ab", &head).code, S3_OK);
    assert_int_equal(s3_head_adopt_parameters(&head).code, S3_INVALID_ARGUMENT);
    s3_head_close(&head);
}

static void bad_heads_are_refused(void **state)
{
    (void)state;
    assert_int_equal(parse("GET /b/a%00b"), S3_INVALID_URI);
    assert_int_equal(parse("GET /b/a%2"), S3_INVALID_URI);
    assert_int_equal(parse("GET /b?a=%zz"), S3_INVALID_URI);
    assert_int_equal(parse("GET *"), S3_INVALID_URI);
    assert_int_equal(parse("GET /b?a=1&%61=2"), S3_INVALID_ARGUMENT);
    assert_int_equal(parse("GET /\na b:1"), S3_INVALID_ARGUMENT);
    assert_int_equal(parse("GET /\norigin:a\norigin:\x01"), S3_INVALID_ARGUMENT);
    assert_int_equal(parse("PUT /b/k\ncontent-length:1\ncontent-length:2"), S3_INVALID_REQUEST);
    assert_int_equal(parse("PUT /b/k\ncontent-length:-1"), S3_INVALID_REQUEST);
    assert_int_equal(parse("PUT /b/k\ncontent-length:1\ntransfer-encoding:chunked"), S3_INVALID_REQUEST);
    assert_int_equal(parse("PUT /b/k\ntransfer-encoding:gzip"), S3_NOT_IMPLEMENTED);
}

static void the_size_of_a_head_is_limited(void **state)
{
    struct s3_text text = {0};

    (void)state;
    s3_text_format(&text, "GET /%016383d", 0);
    assert_int_equal(parse(text.at), S3_OK);
    s3_text_add(&text, "0");
    assert_int_equal(parse(text.at), S3_HEAD_TOO_LARGE);
    s3_text_cut(&text, strlen("GET /"));
    for (int i = 1; i < S3_FIELDS_MAX; i++)
        s3_text_format(&text, "\nf%d:", i);
    assert_int_equal(parse(text.at), S3_OK);
    s3_text_add(&text, "\nf:");
    assert_int_equal(parse(text.at), S3_HEAD_TOO_LARGE);
    s3_text_close(&text);
}

static void a_key_must_be_a_path(void **state)
{
    static const char *const good[] = {"a", "a/", "a/b", "...", ".a", "a b+%\\", "\xc3\xa4", ".snapshots2"};
    static const char *const bad[] = {"",
                                      "/",
                                      "/a",
                                      "a//b",
                                      "a//",
                                      ".",
                                      "..",
                                      "./a",
                                      "a/../b",
                                      "a/..",
                                      "a/./",
                                      ".snapshots",
                                      "a/.snapshots/b",
                                      "a\n",
                                      "\x7f",
                                      "\xff",
                                      "\xc0\xaf",
                                      "\xc3",
                                      "\xed\xa0\x80"};

    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_int_equal(s3_key_check(good[i]).code, S3_OK);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(s3_key_check(bad[i]).code, S3_INVALID_ARGUMENT);
    assert_true(s3_prefix_is_possible("a/.."));
    assert_false(s3_prefix_is_possible("a/../"));
}

static void new_buckets_have_host_names(void **state)
{
    static const char *const bad[] = {"ab", "Abc", "a_c", "-ab", "ab.", "a..b", "a.-b", "a-.b", "192.168.5.4"};

    (void)state;
    assert_true(s3_bucket_name_is_valid("a-b.c1"));
    assert_true(s3_bucket_name_is_valid("1.2.3"));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(s3_bucket_name_is_valid(bad[i]));
}

static void a_place_lies_below_the_root(void **state)
{
    struct s3_text key = {0};
    struct s3_place place;
    char bucket[S3_PATH_BYTES];

    (void)state;
    assert_int_equal(s3_place_of("r", "B_", "d/", &place).code, S3_OK);
    assert_string_equal(place.path, "r/B_/d");
    assert_true(place.is_directory);
    s3_place_bucket(&place, true, bucket);
    assert_string_equal(bucket, "r/B_/");
    assert_int_equal(s3_place_of("", "b", "", &place).code, S3_OK);
    assert_string_equal(place.path, "b");
    assert_int_equal(s3_place_of("", ".s3", "k", &place).code, S3_INVALID_BUCKET_NAME);
    assert_int_equal(s3_place_of("r", "..", "k", &place).code, S3_INVALID_BUCKET_NAME);
    assert_int_equal(s3_place_of("r", "", "k", &place).code, S3_INVALID_BUCKET_NAME);
    assert_int_equal(s3_place_of("r", "a/b", "k", &place).code, S3_INVALID_BUCKET_NAME);
    s3_text_format(&key, "%01020d", 0);
    assert_int_equal(s3_place_of("r", "b", key.at, &place).code, S3_OK);
    assert_int_equal(strlen(place.path), 1024);
    assert_int_equal(s3_place_of("r", "bb", key.at, &place).code, S3_KEY_TOO_LONG);
    s3_text_close(&key);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_bucket_is_in_the_path_or_the_host),
        cmocka_unit_test(fields_are_joined_and_parameters_decoded),
        cmocka_unit_test(bad_heads_are_refused),
        cmocka_unit_test(the_size_of_a_head_is_limited),
        cmocka_unit_test(a_key_must_be_a_path),
        cmocka_unit_test(new_buckets_have_host_names),
        cmocka_unit_test(a_place_lies_below_the_root),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
