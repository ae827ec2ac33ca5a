/* The properties of objects, conditions and ranges. */
#include "core/s3/format/object.h"
#include "tests/support/s3_request.h"
#include "tests/unit/base/check.h"

#define MD5 "25f9e794323b453885f5181f1b624d0b"
#define AT_100 "Thu, 01 Jan 1970 00:01:40 GMT"
#define AT_99 "Thu, 01 Jan 1970 00:01:39 GMT"

static void conditions_follow_rfc_9110(void **state)
{
    static const struct {
        const char *head;
        enum s3_code code;
    } rows[] = {
        {"GET /\nif-match:\"x\", \"e\"", S3_OK},
        {"GET /\nif-match:e", S3_OK},
        {"GET /\nif-match:\"ee\"", S3_PRECONDITION_FAILED},
        {"GET /\nif-match:", S3_PRECONDITION_FAILED},
        {"GET /\nif-none-match:W/\"e\"", S3_NOT_MODIFIED},
        {"GET /\nif-none-match:*", S3_NOT_MODIFIED},
        {"GET /\nif-none-match:\"*\"", S3_NOT_MODIFIED},
        {"GET /\nif-modified-since:" AT_100, S3_NOT_MODIFIED},
        {"GET /\nif-modified-since:" AT_99, S3_OK},
        {"GET /\nif-unmodified-since:" AT_100, S3_OK},
        {"GET /\nif-unmodified-since:" AT_99, S3_PRECONDITION_FAILED},
        {"GET /\nif-unmodified-since:yesterday", S3_OK},
        {"GET /\nif-match:*\nif-unmodified-since:" AT_99, S3_OK},
        {"GET /\nif-none-match:x\nif-modified-since:" AT_100, S3_OK},
        {"GET /\nif-match:x\nif-none-match:e", S3_PRECONDITION_FAILED},
    };
    struct s3_head head;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(head_from_text(rows[i].head, &head).code, S3_OK);
        const struct s3_conditions conditions = s3_conditions_of(&head);

        if (s3_conditions_check(&conditions, "\"e\"", 100) != rows[i].code)
            fail_msg("%s", rows[i].head);
        s3_head_close(&head);
    }
}

static void assert_range(const char *text, uint64_t first, uint64_t count, bool is_partial)
{
    struct s3_range range;

    assert_true(s3_range_parse(text, 10, &range));
    assert_int_equal(range.first, first);
    assert_int_equal(range.count, count);
    assert_int_equal(range.is_partial, is_partial);
}

static void ranges_are_cut_to_the_object(void **state)
{
    struct s3_range range;

    (void)state;
    assert_range("bytes=2-4", 2, 3, true);
    assert_range("bytes=9-", 9, 1, true);
    assert_range("bytes=1-99999999999999999999", 1, 9, true);
    assert_range("bytes=-3", 7, 3, true);
    assert_range("bytes=-11", 0, 10, true);
    assert_range(NULL, 0, 10, false);
    assert_range("bytes=4-2", 0, 10, false);
    assert_range("bytes=-", 0, 10, false);
    assert_range("bytes=0-1,3-4", 0, 10, false);
    assert_false(s3_range_parse("bytes=10-", 10, &range));
    assert_false(s3_range_parse("bytes=-0", 10, &range));
    assert_false(s3_range_parse("bytes=0-", 0, &range));
    assert_int_equal(s3_range_parse_exact("bytes=1-9", 10, &range).code, S3_OK);
    assert_int_equal(range.count, 9);
    assert_int_equal(s3_range_parse_exact("bytes=1-10", 10, &range).code, S3_INVALID_RANGE);
    assert_int_equal(s3_range_parse_exact("bytes=1-", 10, &range).code, S3_INVALID_ARGUMENT);
}

static void invalid_properties_are_ignored(void **state)
{
    static const char *const bad[] = {"", "abc", MD5 "0", MD5 "-", MD5 "-100000", MD5 "\r\nx:y"};
    const struct dfs_w_item item = {.kind = DFS_KIND_FILE, .file = {{0xab}}};
    struct s3_object object = {0};
    char etag[S3_ETAG_BYTES];

    (void)state;
    s3_object_set(&object, S3_ETAG, MD5 "-10000");
    s3_object_etag(&object, &item, etag);
    assert_string_equal(etag, "\"" MD5 "-10000\"");
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        s3_object_set(&object, S3_ETAG, bad[i]);
        s3_object_etag(&object, &item, etag);
        assert_string_equal(etag, "\"ab000000000000000000000000000000-1\"");
    }
    s3_object_set(&object, S3_CHECKSUM, "CRC32C:y/Q5Jg==-2");
    assert_int_equal(s3_object_checksum(&object).algorithm, S3_CRC32C);
    s3_object_set(&object, S3_CHECKSUM, "SHA1:y/Q5Jg==");
    assert_int_equal(s3_object_checksum(&object).algorithm, S3_NO_ALGORITHM);
    s3_object_close(&object);
}

static enum s3_code describe(struct s3_object *object, const char *text)
{
    struct s3_head head;

    assert_int_equal(head_from_text(text, &head).code, S3_OK);
    enum s3_code code = s3_object_take_headers(object, &head).code;

    if (code == S3_OK)
        code = s3_object_take_tags(object, &head).code;
    s3_head_close(&head);
    return code;
}

static void headers_and_tags_are_stored_as_pairs(void **state)
{
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    struct s3_object object = {0};
    struct s3_object copy = {0};
    struct s3_pairs pairs;

    (void)state;
    assert_int_equal(describe(&object, "PUT /b/k\nX-Amz-Meta-A:%&=+ \xff\ncookie:c\n"
                                       "content-encoding:aws-chunked,gzip\nx-amz-tagging:a+b=%26&c"),
                     S3_OK);
    s3_object_read(&copy, properties, s3_object_write(&object, properties));
    assert_string_equal(s3_object_get(&copy, S3_HEADERS), "x-amz-meta-a=%25%26%3D%2B %FF&content-encoding=gzip");
    assert_string_equal(s3_object_get(&copy, S3_TAGS), "a b=%26&c=");
    s3_pairs_init(&pairs, s3_object_get(&copy, S3_HEADERS));
    assert_true(s3_pairs_next(&pairs));
    assert_string_equal(pairs.value, "%&=+ \xff");
    s3_pairs_init(&pairs, "a=%00&b=%&c=1");
    assert_true(s3_pairs_next(&pairs));
    assert_string_equal(pairs.name, "c");
    assert_false(s3_pairs_next(&pairs));
    s3_object_close(&object);
    s3_object_close(&copy);
}

static void metadata_and_tags_are_limited(void **state)
{
    struct s3_object object = {0};
    struct s3_text text = {0};

    (void)state;
    s3_text_format(&text, "PUT /b/k\nx-amz-meta-a:%02047d", 0);
    assert_int_equal(describe(&object, text.at), S3_OK);
    s3_text_add(&text, "0");
    assert_int_equal(describe(&object, text.at), S3_METADATA_TOO_LARGE);
    assert_int_equal(describe(&object, "PUT /b/k\nx-amz-tagging:a&b&c&d&e&f&g&h&i&j"), S3_OK);
    assert_int_equal(s3_object_add_tag(&object, "k", "").code, S3_INVALID_TAG);
    assert_int_equal(describe(&object, "PUT /b/k\nx-amz-tagging:a=1&a=2"), S3_INVALID_TAG);
    assert_int_equal(describe(&object, "PUT /b/k\nx-amz-tagging:=1"), S3_INVALID_TAG);
    assert_int_equal(describe(&object, "PUT /b/k\nx-amz-tagging:a=%"), S3_INVALID_ARGUMENT);
    s3_text_cut(&text, 0);
    s3_text_format(&text, "%0257d", 0);
    assert_int_equal(s3_object_add_tag(&object, text.at + 128, "").code, S3_INVALID_TAG);
    assert_int_equal(s3_object_add_tag(&object, "k", text.at).code, S3_INVALID_TAG);
    assert_int_equal(s3_object_add_tag(&object, text.at + 129, text.at + 1).code, S3_OK);
    s3_text_close(&text);
    s3_object_close(&object);
}

static void parts_are_found_by_number(void **state)
{
    static struct dfs_w_source parts[200];
    struct sequence sequence = {1};
    struct s3_object object = {0};
    struct s3_range range;
    uint64_t size = 0;
    uint32_t count;

    (void)state;
    assert_int_equal(s3_object_find_part(&object, 7, 1, &range, &count).code, S3_OK);
    assert_true(range.count == 7 && count == 0);
    assert_int_equal(s3_object_find_part(&object, 7, 2, &range, &count).code, S3_INVALID_PART);
    for (size_t i = 0; i < 200; i++)
        size += parts[i].length = (uint64_t)draw_below(&sequence, 3) << 31;
    s3_object_set_parts(&object, "id", parts, 200); /* the sizes take more than 1 KiB */
    assert_int_equal(s3_object_find_part(&object, size, 1, &range, &count).code, S3_NOT_IMPLEMENTED);
    for (size_t i = 70; i < 200; i++)
        size -= parts[i].length;
    s3_object_set_parts(&object, "id", parts, 70);
    for (uint64_t i = 0, offset = 0; i < 70; offset += parts[i++].length) {
        assert_int_equal(s3_object_find_part(&object, size, i + 1, &range, &count).code, S3_OK);
        assert_true(range.first == offset && range.count == parts[i].length && count == 70);
    }
    assert_int_equal(s3_object_find_part(&object, size, 0, &range, &count).code, S3_INVALID_PART);
    assert_int_equal(s3_object_find_part(&object, size, 71, &range, &count).code, S3_INVALID_PART);
    assert_int_equal(s3_object_find_part(&object, size - 1, 1, &range, &count).code, S3_NOT_IMPLEMENTED);
    s3_text_format(&object.values[S3_HEADERS], "%04000d", 0);
    s3_object_set_parts(&object, "id", parts, 70); /* the sizes no longer fit */
    assert_true(s3_object_fits(&object, 0) && s3_object_is_of_upload(&object, "id"));
    assert_false(s3_object_is_of_upload(&object, "i"));
    assert_int_equal(s3_object_find_part(&object, size, 1, &range, &count).code, S3_NOT_IMPLEMENTED);
    s3_object_close(&object);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_follow_rfc_9110),     cmocka_unit_test(ranges_are_cut_to_the_object),
        cmocka_unit_test(invalid_properties_are_ignored), cmocka_unit_test(headers_and_tags_are_stored_as_pairs),
        cmocka_unit_test(metadata_and_tags_are_limited),  cmocka_unit_test(parts_are_found_by_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
