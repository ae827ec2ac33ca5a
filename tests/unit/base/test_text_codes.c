/* Hexadecimal digits and UTF-8, against the C library. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/hex.h"
#include "core/base/utf8.h"

#include <locale.h>
#include <stdio.h>
#include <wchar.h>

static void every_byte_is_encoded_as_printf_does_and_decoded_again(void **state)
{
    (void)state;
    for (unsigned value = 0; value <= UINT8_MAX; value++) {
        const uint8_t byte = (uint8_t)value;
        char wanted[3];
        char text[3];
        uint8_t back = 0;

        (void)snprintf(wanted, sizeof wanted, "%02x", value);
        dfs_hex_encode(&byte, 1, text);
        assert_string_equal(text, wanted);
        (void)snprintf(text, sizeof text, "%02X", value);
        assert_true(dfs_hex_decode(text, 1, &back));
        assert_int_equal(back, value);
    }
}

static void other_characters_are_refused(void **state)
{
    uint8_t bytes[2];
    uint64_t number = 7;

    (void)state;
    assert_false(dfs_hex_decode("abc", 2, bytes));
    assert_false(dfs_hex_decode("ab", 2, bytes));
    assert_false(dfs_hex_decode("gbcd", 2, bytes));
    assert_false(dfs_hex_parse_wide("aB", 2, &number));
    assert_int_equal(number, 7);
    assert_true(dfs_hex_parse_wide("fedcba9876543210", 16, &number));
    assert_true(number == UINT64_C(0xfedcba9876543210));
}

/* glibc also accepts code points beyond Unicode. */
static size_t length_by_libc(const uint8_t *bytes, size_t count)
{
    mbstate_t shift = {};
    wchar_t code = 0;
    const size_t length = mbrtowc(&code, (const char *)bytes, count, &shift);

    return length > count || code > 0x10ffff ? 0 : length;
}

static void characters_have_the_lengths_that_libc_finds(void **state)
{
    static const uint8_t tails[] = {0x7f, 0x80, 0xbf, 0xc0};
    const size_t kinds = sizeof tails;

    (void)state;
    assert_non_null(setlocale(LC_CTYPE, "C.UTF-8"));
    for (unsigned start = 0x100; start <= UINT16_MAX; start++) {
        for (size_t tail = 0; tail < kinds * kinds; tail++) {
            const uint8_t bytes[] = {(uint8_t)(start >> 8), (uint8_t)start, tails[tail / kinds], tails[tail % kinds]};

            for (size_t count = 1; count <= sizeof bytes; count++)
                assert_int_equal(dfs_utf8_length(bytes, count), length_by_libc(bytes, count));
        }
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_byte_is_encoded_as_printf_does_and_decoded_again),
        cmocka_unit_test(other_characters_are_refused),
        cmocka_unit_test(characters_have_the_lengths_that_libc_finds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
