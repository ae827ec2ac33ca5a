/* Local names of arbitrary bytes and stored names correspond one to one. */
#include "core/base/escape.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define TAB "\U0010FF09"

static void assert_stored_as(const char *local, const char *stored)
{
    char text[DFS_PATH_BYTES_MAX + 1];

    assert_true(dfs_path_escape(local, text));
    assert_string_equal(text, stored);
    assert_string_equal(dfs_path_unescape(text), local);
}

static void only_what_cannot_be_stored_is_escaped(void **state)
{
    (void)state;
    assert_stored_as("", "");
    assert_stored_as("/caf\u00e9//x", "/caf\u00e9//x");
    assert_stored_as("a\tb/caf\xe9", "a" TAB "b/caf\U0010FFE9");
    assert_stored_as(TAB, "\U0010FFF4\U0010FF8F\U0010FFBC\U0010FF89");
}

static void no_name_becomes_a_slash_a_dot_or_shorter(void **state)
{
    (void)state;
    assert_stored_as("a\U0010FF2Fb", "a\U0010FF2Fb");
    assert_stored_as("\U0010FF2E\U0010FF2E/\t", "\U0010FF2E\U0010FF2E/" TAB);
    assert_stored_as("a\U0010FF00b", "a\U0010FF00b");
}

static void the_limit_applies_to_the_stored_form(void **state)
{
    char local[DFS_PATH_BYTES_MAX] = "";
    char stored[DFS_PATH_BYTES_MAX + 1];

    (void)state;
    memset(local, '\t', DFS_PATH_BYTES_MAX / 4);
    assert_true(dfs_path_escape(local, stored));
    local[DFS_PATH_BYTES_MAX / 4] = 'a';
    assert_false(dfs_path_escape(local, stored));
}

static bool can_be_stored(const char *text)
{
    size_t length = 1;

    while (*text != '\0' && (length = dfs_path_character((const uint8_t *)text, strlen(text))) > 0)
        text += length;
    return length > 0;
}

static void all_short_names_survive_both_round_trips(void **state)
{
    static const char *const parts[] = {
        "",           "a",         "/",          "\t",         "\xf4",       "\x8f\xbc",   "\x89",
        "\xc3",       TAB,         "\U0010FF41", "\U0010FFC3", "\U0010FF89", "\U0010FF81", "\U0010FFF4\U0010FF8F",
        "\U0010FFBC", "\U0010FFBD"};

    (void)state;
    for (unsigned choice = 0; choice < 1u << 16; choice++) {
        char name[64] = "";
        char text[DFS_PATH_BYTES_MAX + 1];

        for (unsigned rest = choice; rest > 0; rest /= 16)
            memcpy(name + strlen(name), parts[rest % 16], strlen(parts[rest % 16]) + 1);
        assert_true(dfs_path_escape(name, text) && can_be_stored(text));
        assert_string_equal(dfs_path_unescape(text), name);
        if (can_be_stored(name)) {
            assert_true(dfs_path_escape(dfs_path_unescape(text), text));
            assert_string_equal(text, name);
        }
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_cannot_be_stored_is_escaped),
        cmocka_unit_test(no_name_becomes_a_slash_a_dot_or_shorter),
        cmocka_unit_test(the_limit_applies_to_the_stored_form),
        cmocka_unit_test(all_short_names_survive_both_round_trips),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
