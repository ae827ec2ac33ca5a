/* The patterns of policies. */
#include "core/s3/rules/wildcard.h"
#include "tests/unit/base/check.h"

#include <fnmatch.h>
#include <string.h>

static bool matches(const char *pattern, const char *text)
{
    struct s3_matcher *matcher = s3_matcher_new(text);
    const bool is_match = s3_matcher_accepts(matcher, pattern, strlen(pattern));

    s3_matcher_free(matcher);
    return is_match;
}

/* Writes the word with this number; each word has one. */
static void spell(unsigned number, const char *letters, char *ret_word)
{
    const unsigned base = (unsigned)strlen(letters);

    for (; number > 0; number = (number - 1) / base)
        *ret_word++ = letters[(number - 1) % base];
    *ret_word = '\0';
}

/* The common start moves the rest across the border between two words of a set. */
static void short_patterns_agree_with_fnmatch(void **state)
{
    char pattern[80];
    char text[80];

    (void)state;
    for (size_t start = 0; start <= 61; start += 61) {
        memset(pattern, 'x', start);
        memset(text, 'x', start);
        for (unsigned i = 0; i < 1365; i++) {
            spell(i, "a/*?", pattern + start);
            for (unsigned k = 0; k < 63; k++) {
                spell(k, "a/", text + start);
                if (matches(pattern, text) != (fnmatch(pattern, text, 0) == 0))
                    fail_msg("%s with %s", pattern, text);
            }
        }
    }
}

static void a_question_mark_is_one_character(void **state)
{
    (void)state;
    assert_true(matches("?", "\xc3\xa4"));
    assert_true(matches("a??b", "a\xf0\x9f\x90\x88\xe2\x82\xac"
                                "b"));
    assert_false(matches("??", "\xc3\xa4"));
    assert_false(matches("*?*?", "\xf0\x9f\x90\x88"));
}

/* A matcher that tries each way to divide the text would never finish. */
static void many_stars_are_no_burden(void **state)
{
    char pattern[1002] = "";
    char text[1025] = "";

    (void)state;
    for (size_t i = 0; i < 1000; i++)
        pattern[i] = "*a*?"[i % 4];
    pattern[1000] = 'b';
    memset(text, 'a', 1024);
    assert_false(matches(pattern, text));
    text[1023] = 'b';
    assert_true(matches(pattern, text));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(short_patterns_agree_with_fnmatch),
        cmocka_unit_test(a_question_mark_is_one_character),
        cmocka_unit_test(many_stars_are_no_burden),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
