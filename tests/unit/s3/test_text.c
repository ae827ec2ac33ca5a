/* Escapes, numbers, dates and XML. */
#include "core/s3/format/date.h"
#include "core/s3/format/xml.h"
#include "tests/unit/base/check.h"

static void percent_escapes_round_trip(void **state)
{
    struct sequence sequence = {1};
    struct s3_text text = {0};
    char bytes[300] = "";

    (void)state;
    s3_text_add_percent(&text, "a/-._~ +*\xc3\xa4", true);
    s3_text_add_percent(&text, "/", false);
    assert_string_equal(text.at, "a/-._~%20%2B%2A%C3%A4%2F");
    for (unsigned round = 0; round < 1000; round++) {
        draw_bytes(&sequence, bytes, sizeof bytes - 1);
        s3_text_close(&text);
        s3_text_add_percent(&text, bytes, round % 2 == 0);
        assert_true(s3_percent_decode(text.at, true));
        assert_string_equal(text.at, bytes);
    }
    s3_text_close(&text);
}

static void numbers_saturate(void **state)
{
    uint64_t value;

    (void)state;
    assert_true(s3_number_parse("9223372036854775806", &value));
    assert_int_equal(value, INT64_MAX - 1);
    assert_true(s3_number_parse("18446744073709551617", &value));
    assert_int_equal(value, INT64_MAX);
    assert_false(s3_number_parse("", &value) || s3_number_parse("+1", &value) || s3_number_parse("1 ", &value));
}

static void dates_are_those_of_the_calendar(void **state)
{
    static const struct {
        uint64_t time_s;
        const char *text;
    } rows[] = {{0, "Thu, 01 Jan 1970 00:00:00 GMT"},
                {784111777, "Sun, 06 Nov 1994 08:49:37 GMT"},
                {951868799, "Tue, 29 Feb 2000 23:59:59 GMT"},
                {4107542400, "Mon, 01 Mar 2100 00:00:00 GMT"},
                {253402300799, "Fri, 31 Dec 9999 23:59:59 GMT"}};
    static const char *const bad[] = {"",
                                      "21000229T000000Z",
                                      "20001301T000000Z",
                                      "20000100T000000Z",
                                      "20000101T240000Z",
                                      "20000101T000000Z ",
                                      "Sun, 06 Now 1994 08:49:37 GMT",
                                      "Sun, 06 Nov 1994 08:49:37 CET"};
    char text[S3_DATE_BYTES];
    uint64_t time_s;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        s3_date_print_http(rows[i].time_s, text);
        assert_string_equal(text, rows[i].text);
    }
    s3_date_print_xml(784111777 * DFS_SECONDS + 999999999, text);
    assert_string_equal(text, "1994-11-06T08:49:37.000Z");
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(s3_date_parse(bad[i], &time_s));
}

static void dates_round_trip(void **state)
{
    struct sequence sequence = {1};
    char text[S3_DATE_BYTES];
    uint64_t parsed;

    (void)state;
    for (unsigned round = 0; round < 50000; round++) {
        const uint64_t time_s = draw(&sequence) % 253402300800;

        (round % 2 == 0 ? s3_date_print_http : s3_date_print_compact)(time_s, text);
        assert_true(s3_date_parse(text, &parsed));
        assert_int_equal(parsed, time_s);
    }
}

static struct s3_error record(void *ctx, const char *path, const char *text)
{
    s3_text_format(ctx, "%s=%s;", path, text);
    return strcmp(path, "Bad") == 0 ? s3_error(S3_INVALID_PART, NULL) : S3_FINE;
}

/* Passes one byte at a time. `visits` NULL: they do not matter. */
static enum s3_code parse(const char *document, const char *visits)
{
    struct s3_text seen = {0};
    struct s3_xml *xml = s3_xml_new("R", 1, record, &seen);
    enum s3_code code = S3_OK;

    for (const char *at = document; *at != '\0' && code == S3_OK; at++)
        code = s3_xml_add(xml, at, 1, at[1] == '\0').code;
    if (visits != NULL)
        assert_string_equal(s3_text_string(&seen), visits);
    s3_xml_free(xml);
    s3_text_close(&seen);
    return code;
}

static void xml_is_visited_by_path(void **state)
{
    (void)state;
    assert_int_equal(
        parse("<?xml version='1.0'?><s:R xmlns:s='x'><P><s:E> &quot;&#xe4;<![CDATA[<]]></s:E></P><Q/></s:R>",
              "P/E= \"\xc3\xa4<;P=;Q=;"),
        S3_OK);
    assert_int_equal(parse("<R><Bad/><Q/></R>", "Bad=;"), S3_INVALID_PART);
}

static void bad_xml_is_refused(void **state)
{
    static const char *const bad[] = {"<R>",
                                      "<S/>",
                                      "<R/><R/>",
                                      "<R><a></b></R>",
                                      "<R><a>&#0;</a></R>",
                                      "<R><a>\xff</a></R>",
                                      "<!DOCTYPE R [<!ENTITY e 'x'>]><R><a>&e;</a></R>",
                                      "<R><a><a><a><a><a><a><a><a/></a></a></a></a></a></a></a></R>"};
    struct s3_text text = {0};

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(parse(bad[i], ""), S3_MALFORMED_XML);
    s3_text_format(&text, "<R><a>%08193d</a></R>", 0);
    assert_int_equal(parse(text.at, ""), S3_MALFORMED_XML);
    s3_text_close(&text);
}

static void any_text_becomes_well_formed_xml(void **state)
{
    struct sequence sequence = {1};
    struct s3_text text = {0};
    char bytes[40] = "";

    (void)state;
    s3_text_add(&text, "<R>");
    s3_text_element(&text, "a", "]]><&\"\r\n\xc3\xa4\x01\xef\xbf\xbf");
    s3_text_add(&text, "</R>");
    assert_int_equal(parse(text.at, "a=]]><&\"\r\n\xc3\xa4\xf4\x8f\xbc\x81\xef\xbf\xbd;"), S3_OK);
    for (unsigned round = 0; round < 2000; round++) {
        draw_bytes(&sequence, bytes, sizeof bytes - 1);
        s3_text_cut(&text, 0);
        s3_text_element(&text, "R", bytes);
        assert_int_equal(parse(text.at, NULL), S3_OK);
    }
    s3_text_close(&text);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(percent_escapes_round_trip),       cmocka_unit_test(numbers_saturate),
        cmocka_unit_test(dates_are_those_of_the_calendar),  cmocka_unit_test(dates_round_trip),
        cmocka_unit_test(xml_is_visited_by_path),           cmocka_unit_test(bad_xml_is_refused),
        cmocka_unit_test(any_text_becomes_well_formed_xml),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
