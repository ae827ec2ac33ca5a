/* One object on each line. What this release and earlier ones write is read back, and malformed lines are refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/auth/json_line.h"

#include <string.h>

static json_t *parse(const char *text)
{
    return dfs_lines_parse(&text, text + strlen(text));
}

static void lines_survive_being_written_and_read(void **state)
{
    static const char text[] = "a \"quoted\" \\ line\nand\ta tab \x01 \xc3\xbc";
    const uint64_t number = (UINT64_C(1) << 53) - 1;
    struct dfs_lines lines = {};

    (void)state;
    dfs_lines_add_object(&lines, json_pack("{s:s, s:o, s:b, s:b}", "text", text, "number", dfs_line_number(number),
                                           "yes", true, "no", false));
    dfs_lines_add_object(&lines, json_object());
    const char *at = lines.text;
    json_auto_t *first = dfs_lines_parse(&at, lines.text + lines.count);
    json_auto_t *second = dfs_lines_parse(&at, lines.text + lines.count);

    assert_string_equal(dfs_line_get_text(first, "text"), text);
    assert_true(dfs_line_get_number(first, "number") == number);
    assert_true(dfs_line_get_bool(first, "yes"));
    assert_false(dfs_line_get_bool(first, "no"));
    assert_true(json_is_object(second));
    assert_null(dfs_lines_parse(&at, lines.text + lines.count));
    dfs_lines_close(&lines);
}

/* The parser of 0.6 accepts no spaces, signs, fractions or escapes of characters beyond ASCII. */
static void lines_are_written_as_the_previous_release_reads_them(void **state)
{
    static const char wanted[] = "{\"a\":\"\xc3\xbc/\\n\",\"b\":9223372036854775807,\"c\":true}\n";
    struct dfs_lines lines = {};

    (void)state;
    dfs_lines_add_object(&lines,
                         json_pack("{s:s, s:o, s:b}", "a", "\xc3\xbc/\n", "b", dfs_line_number(UINT64_MAX), "c", true));
    assert_int_equal(lines.count, strlen(wanted));
    assert_memory_equal(lines.text, wanted, lines.count);
    dfs_lines_close(&lines);
}

static void the_largest_number_of_earlier_releases_is_read(void **state)
{
    json_auto_t *line = parse("{\"a\":18446744073709551615}\n");

    (void)state;
    assert_true(dfs_line_get_number(line, "a") == INT64_MAX);
}

static void members_of_another_type_count_as_missing(void **state)
{
    json_auto_t *line = parse("{\"text\":1,\"number\":\"1\",\"negative\":-1,\"flag\":1}\n");

    (void)state;
    assert_non_null(line);
    assert_null(dfs_line_get_text(line, "text"));
    assert_int_equal(dfs_line_get_number(line, "number"), 0);
    assert_int_equal(dfs_line_get_number(line, "negative"), 0);
    assert_false(dfs_line_get_bool(line, "flag"));
}

static void malformed_lines_are_refused(void **state)
{
    static const char *const bad[] = {
        "", "\n", "{\n}\n", "[]\n", "{}}\n", "{\"a\":1,}\n", "{\"a\":\"\\u0000\"}\n", "{\"a\":1}"};
    static const char with_nul[] = "{\"a\":1}\0\n";
    const char *at = with_nul;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        if (parse(bad[i]) != nullptr)
            fail_msg("\"%s\" was accepted", bad[i]);
    }
    assert_null(dfs_lines_parse(&at, with_nul + sizeof with_nul - 1));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_survive_being_written_and_read),
        cmocka_unit_test(lines_are_written_as_the_previous_release_reads_them),
        cmocka_unit_test(the_largest_number_of_earlier_releases_is_read),
        cmocka_unit_test(members_of_another_type_count_as_missing),
        cmocka_unit_test(malformed_lines_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
