/* Digests and CRCs. The expected values come from the CRC catalogue, and from Python's hashlib and zlib. */
#include "core/base/hex.h"
#include "core/s3/format/checksum.h"
#include "tests/unit/base/check.h"

static void assert_digest(struct s3_hash *hash, const char *expected)
{
    uint8_t digest[S3_DIGEST_BYTES_MAX];
    char digits[2 * S3_DIGEST_BYTES_MAX + 1];

    s3_hash_finish(hash, digest);
    dfs_hex_encode(digest, s3_algorithm_bytes(hash->algorithm), digits);
    assert_string_equal(digits, expected);
}

static void check_values_hold_for_any_split(void **state)
{
    static const char *const expected[] = {
        [S3_CRC32] = "cbf43926",
        [S3_CRC32C] = "e3069283",
        [S3_CRC64NVME] = "ae8b14860a799888",
        [S3_SHA1] = "f7c3bc1d808e04732adf679965ccc34ca7ae3441",
        [S3_SHA256] = "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225",
        [S3_MD5] = "25f9e794323b453885f5181f1b624d0b",
    };
    const char *digits = "123456789";
    struct s3_hashes *hashes = s3_hashes_new();
    struct s3_hash hash;

    (void)state;
    for (enum s3_algorithm algorithm = S3_CRC32; algorithm <= S3_MD5; algorithm++) {
        s3_hash_init(&hash, hashes, algorithm);
        for (size_t split = 0; split <= 9; split++) {
            s3_hash_add(&hash, digits, split);
            s3_hash_add(&hash, digits + split, 9 - split);
            assert_digest(&hash, expected[algorithm]);
        }
        s3_hash_close(&hash);
    }
    s3_hashes_free(hashes);
}

static void the_crcs_of_parts_combine_to_that_of_the_whole(void **state)
{
    static uint8_t bytes[100000];
    struct s3_hashes *hashes = s3_hashes_new();
    struct sequence sequence = {1};
    uint8_t digests[2][S3_DIGEST_BYTES_MAX];
    struct s3_hash part;
    struct s3_hash whole;

    (void)state;
    draw_bytes(&sequence, bytes, sizeof bytes);
    for (unsigned round = 0; round < 60; round++) {
        const enum s3_algorithm algorithm = S3_CRC32 + round % 3;
        size_t done = 0;

        s3_hash_init(&part, hashes, algorithm);
        s3_hash_init(&whole, hashes, algorithm);
        for (unsigned i = 0; i < 6; i++) {
            const size_t count = draw_below(&sequence, (size_t)1 << draw_below(&sequence, 15));

            s3_hash_add(&part, bytes + done, count);
            s3_hash_finish(&part, digests[0]);
            s3_hash_add_crc(&whole, digests[0], count);
            done += count;
        }
        s3_hash_finish(&whole, digests[0]);
        s3_hash_add(&whole, bytes, done);
        s3_hash_finish(&whole, digests[1]);
        assert_memory_equal(digests[0], digests[1], s3_algorithm_bytes(algorithm));
        s3_hash_close(&part);
        s3_hash_close(&whole);
    }
    s3_hashes_free(hashes);
}

static void a_part_may_exceed_32_bits(void **state)
{
    struct s3_hashes *hashes = s3_hashes_new();
    struct s3_hash hash;

    (void)state;
    s3_hash_init(&hash, hashes, S3_CRC32);
    s3_hash_add(&hash, "123456789", 9);
    s3_hash_add_crc(&hash, (const uint8_t *)"\x19\x38\x38\xc3", UINT64_C(5) << 30); /* of zeros */
    assert_digest(&hash, "2d89a4b2");
    s3_hash_close(&hash);
    s3_hashes_free(hashes);
}

static void checksums_have_one_spelling(void **state)
{
    static const char *const bad[] = {
        "", "y/Q5Jg", "y/Q5Jh==", "y/Q5Jg== ", "y/Q5JgAA", "y/Q5Jg==-", "y/Q5Jg==-0", "y/Q5Jg==-10001"};
    struct s3_checksum checksum;
    char text[S3_CHECKSUM_BYTES];

    (void)state;
    assert_true(s3_checksum_parse(S3_CRC32, "y/Q5Jg==-10000", &checksum));
    assert_memory_equal(checksum.digest, "\xcb\xf4\x39\x26", 4);
    s3_checksum_print(&checksum, text);
    assert_string_equal(text, "y/Q5Jg==-10000");
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(s3_checksum_parse(S3_CRC32, bad[i], &checksum));
    assert_int_equal(s3_algorithm_find("crc32c"), S3_CRC32C);
    assert_int_equal(s3_algorithm_find("ChecksumSHA1"), S3_SHA1);
    assert_int_equal(s3_algorithm_find("MD5"), S3_NO_ALGORITHM);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(check_values_hold_for_any_split),
        cmocka_unit_test(the_crcs_of_parts_combine_to_that_of_the_whole),
        cmocka_unit_test(a_part_may_exceed_32_bits),
        cmocka_unit_test(checksums_have_one_spelling),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
