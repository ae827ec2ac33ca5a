/* Request bodies. The signed ones are the examples of the S3 API reference. */
#include "core/base/minmax.h"
#include "core/s3/format/payload.h"
#include "tests/support/s3_request.h"
#include "tests/unit/base/check.h"

#define SIGNED_HEAD(mode, more, names, value) \
    "PUT /examplebucket/chunkObject.txt\nhost:s3.amazonaws.com\nx-amz-date:20130524T000000Z\n" \
    "x-amz-storage-class:REDUCED_REDUNDANCY\ncontent-encoding:aws-chunked\nx-amz-decoded-content-length:66560\n" \
    "x-amz-content-sha256:" mode "\n" more "\nauthorization:AWS4-HMAC-SHA256 Credential=" EXAMPLE_KEY \
    "/" EXAMPLE_SCOPE ",SignedHeaders=" names ",Signature=" value
#define NAMES "host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class"
#define PLAIN "PUT /b/k\ncontent-length:9\n"
#define UNSIGNED "PUT /b/k\nx-amz-content-sha256:STREAMING-UNSIGNED-PAYLOAD-TRAILER\n"
#define TRAILED UNSIGNED "x-amz-trailer:x-amz-checksum-crc32\nx-amz-decoded-content-length:9\n"
#define CHUNKS "4\r\n1234\r\n5\r\n56789\r\n0\r\n"
#define CRC "x-amz-checksum-crc32:y/Q5Jg=="
#define BYTES_MAX 70000

static const struct example {
    const char *head;
    const char *signatures[3];
    const char *trailer;
} examples[] = {
    {SIGNED_HEAD("STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "content-length:66824", "content-encoding;content-length;" NAMES,
                 "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9"),
     {"ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
      "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
      "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9"},
     "\r\n"},
    {SIGNED_HEAD("STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", "x-amz-trailer:x-amz-checksum-crc32c",
                 "content-encoding;" NAMES ";x-amz-trailer",
                 "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e"),
     {"b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
      "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
      "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992"},
     "x-amz-checksum-crc32c:sOO8/Q==\r\n"
     "x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n"},
};

static struct s3_text body_of(const struct example *example)
{
    static const unsigned sizes[] = {65536, 1024, 0};
    struct s3_text body = {0};

    for (size_t i = 0; i < 3; i++) {
        s3_text_format(&body, "%x;chunk-signature=%s\r\n", sizes[i], example->signatures[i]);
        for (unsigned k = 0; k < sizes[i]; k++)
            s3_text_add(&body, "a");
        s3_text_add(&body, sizes[i] > 0 ? "\r\n" : example->trailer);
    }
    return body;
}

/* Passes the body in random pieces of up to `piece_max` bytes. If it is accepted, it must decode to `expected`. */
static enum s3_code decode(const char *text, const char *body, size_t count, size_t piece_max, const char *expected)
{
    static struct sequence sequence = {1};
    const struct s3_payload_rules rules = {.bytes_max = BYTES_MAX};
    struct s3_hashes *hashes = s3_hashes_new();
    struct s3_text decoded = {0};
    struct s3_payload payload;
    struct s3_chain chain;
    struct s3_head head;

    assert_int_equal(head_from_text(text, &head).code, S3_OK);
    const bool is_signed = authenticate(&head, EXAMPLE_TIME_S, EXAMPLE_SECRET, &chain) == S3_OK;
    enum s3_code code = s3_payload_init(&payload, &head, hashes, is_signed ? &chain : NULL, &rules).code;

    for (size_t done = 0, piece; done < count && code == S3_OK; done += piece) {
        piece = 1 + draw_below(&sequence, dfs_min(piece_max, count - done));
        code = s3_payload_add(&payload, (const uint8_t *)body + done, piece, append_to_text, &decoded).code;
    }
    if (code == S3_OK)
        code = s3_payload_end(&payload).code;
    if (code == S3_OK)
        assert_string_equal(s3_text_string(&decoded), expected);
    s3_text_close(&decoded);
    s3_payload_close(&payload);
    s3_head_close(&head);
    s3_hashes_free(hashes);
    return code;
}

static enum s3_code decode_example(const struct example *example, const char *body, size_t count, size_t piece_max)
{
    static char letters[66560 + 1];

    memset(letters, 'a', sizeof letters - 1);
    return decode(example->head, body, count, piece_max, letters);
}

static void the_examples_are_accepted_in_any_pieces(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct s3_text body = body_of(&examples[i]);

        for (size_t piece_max = 1; piece_max < 200000; piece_max += piece_max / 4 + 1)
            assert_int_equal(decode_example(&examples[i], body.at, body.count, piece_max), S3_OK);
        s3_text_close(&body);
    }
}

/* Tries all of the framing, and a sample of the content. The last line end carries no information. */
static void a_changed_or_cut_signed_body_is_refused(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct s3_text body = body_of(&examples[i]);

        for (size_t at = 0; at < body.count - 2; at++) {
            if (strncmp(body.at + at, "aaaa", 4) == 0 && at % 997 != 0)
                continue;
            assert_int_not_equal(decode_example(&examples[i], body.at, at, SIZE_MAX), S3_OK);
            body.at[at] ^= 1;
            assert_int_not_equal(decode_example(&examples[i], body.at, body.count, SIZE_MAX), S3_OK);
            body.at[at] ^= 1;
        }
        s3_text_close(&body);
    }
}

static void bodies_are_checked_against_their_heads(void **state)
{
    static const struct {
        const char *head;
        const char *body;
        enum s3_code code;
    } rows[] = {
        {PLAIN, "123456789", S3_OK},
        {PLAIN, "12345678", S3_INCOMPLETE_BODY},
        {PLAIN, "1234567890", S3_INCOMPLETE_BODY},
        {"PUT /b/k\ntransfer-encoding:chunked", "123456789", S3_OK},
        {"PUT /b/k\ncontent-length:70001", "", S3_TOO_LARGE},
        {PLAIN "content-md5:JfnnlDI7RTiF9RgfG2JNCw==", "123456789", S3_OK},
        {PLAIN "content-md5:JfnnlDI7RTiF9RgfG2JNCw==", "123456780", S3_BAD_DIGEST},
        {PLAIN "content-md5:", "123456789", S3_INVALID_DIGEST},
        {PLAIN "x-amz-content-sha256:15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225", "123456789",
         S3_OK},
        {PLAIN "x-amz-content-sha256:15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225", "023456789",
         S3_BAD_SHA256},
        {PLAIN "x-amz-content-sha256:15", "123456789", S3_INVALID_ARGUMENT},
        {PLAIN "x-amz-checksum-crc64nvme:rosUhgp5mIg=", "123456789", S3_OK},
        {PLAIN CRC, "123456780", S3_BAD_DIGEST},
        {PLAIN CRC "-1", "123456789", S3_BAD_DIGEST},
        {PLAIN CRC "\nx-amz-checksum-crc64nvme:rosUhgp5mIg=", "123456789", S3_INVALID_REQUEST},
        {PLAIN "x-amz-decoded-content-length:1", "", S3_INVALID_REQUEST},
        {PLAIN "x-amz-trailer:x-amz-checksum-crc32", "", S3_INVALID_REQUEST},
        {PLAIN "x-amz-content-sha256:STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "", S3_INVALID_REQUEST},
        {PLAIN "x-amz-content-sha256:STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD", "", S3_NOT_IMPLEMENTED},
        {UNSIGNED, CHUNKS "\r\n", S3_OK},
        {UNSIGNED, "4\r\n1234\r\n", S3_INCOMPLETE_BODY},
        {UNSIGNED, "4\r\n12345\r\n0\r\n\r\n", S3_INCOMPLETE_BODY},
        {UNSIGNED, "10000000000000009\r\n123456789\r\n0\r\n\r\n", S3_INCOMPLETE_BODY},
        {UNSIGNED, CHUNKS CRC "\r\n\r\n", S3_INCOMPLETE_BODY},
        {TRAILED, CHUNKS CRC "\r\n\r\n", S3_OK},
        {TRAILED, CHUNKS CRC "\n\r\n\r\n", S3_OK}, /* minio-go */
        {TRAILED, CHUNKS "\r\n", S3_INCOMPLETE_BODY},
        {TRAILED, CHUNKS CRC "\r\n" CRC "\r\n\r\n", S3_INCOMPLETE_BODY},
        {TRAILED, CHUNKS "x-amz-checksum-crc32:AAAAAA==\r\n\r\n", S3_BAD_DIGEST},
        {TRAILED, "4\r\n1234\r\n0\r\n" CRC "\r\n\r\n", S3_INCOMPLETE_BODY},
        {TRAILED CRC, "", S3_INVALID_REQUEST},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        for (size_t piece_max = 1; piece_max < 100; piece_max *= 3) {
            const enum s3_code code = decode(rows[i].head, rows[i].body, strlen(rows[i].body), piece_max, "123456789");

            if (code != rows[i].code)
                fail_msg("row %zu: \"%s\"", i, s3_code_name(code));
        }
    }
}

static void a_body_of_unknown_length_is_limited(void **state)
{
    static char body[BYTES_MAX + 2];
    const char *head = "PUT /b/k\ntransfer-encoding:chunked";

    (void)state;
    memset(body, 'a', BYTES_MAX);
    assert_int_equal(decode(head, body, BYTES_MAX, 5000, body), S3_OK);
    assert_int_equal(decode(head, body, BYTES_MAX + 1, 5000, body), S3_TOO_LARGE);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_examples_are_accepted_in_any_pieces),
        cmocka_unit_test(a_changed_or_cut_signed_body_is_refused),
        cmocka_unit_test(bodies_are_checked_against_their_heads),
        cmocka_unit_test(a_body_of_unknown_length_is_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
