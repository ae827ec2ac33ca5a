#include "core/base/hex.h"

#include "core/base/assert.h"

void dfs_hex_print_byte(uint8_t byte, char *ret_digits)
{
    static const char digits[] = "0123456789abcdef";

    ret_digits[0] = digits[byte >> 4];
    ret_digits[1] = digits[byte & 15];
}

void dfs_hex_print(uint32_t value, char ret_digits[DFS_HEX_DIGITS])
{
    for (unsigned i = 0; i < DFS_HEX_DIGITS / 2; i++)
        dfs_hex_print_byte((uint8_t)(value >> (24 - 8 * i)), ret_digits + 2 * i);
}

void dfs_hex_encode(const void *bytes, size_t count, char *ret_text)
{
    for (size_t i = 0; i < count; i++)
        dfs_hex_print_byte(((const uint8_t *)bytes)[i], ret_text + 2 * i);
    ret_text[2 * count] = '\0';
}

/* -1: it is no digit. */
static int value_of(char digit, bool accepts_capitals)
{
    if (digit >= '0' && digit <= '9')
        return digit - '0';
    if (digit >= 'a' && digit <= 'f')
        return digit - 'a' + 10;
    if (digit >= 'A' && digit <= 'F' && accepts_capitals)
        return digit - 'A' + 10;
    return -1;
}

bool dfs_hex_decode(const char *digits, size_t count, uint8_t *ret_bytes)
{
    for (size_t i = 0; i < count; i++) {
        const int high = value_of(digits[2 * i], true);

        if (high < 0)
            return false;
        const int low = value_of(digits[2 * i + 1], true);

        if (low < 0)
            return false;
        ret_bytes[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

bool dfs_hex_parse_wide(const char *digits, size_t count, uint64_t *ret_value)
{
    uint64_t value = 0;

    DFS_ASSERT(count <= 2 * sizeof value);
    for (size_t i = 0; i < count; i++) {
        const int digit = value_of(digits[i], false);

        if (digit < 0)
            return false;
        value = value << 4 | (uint64_t)digit;
    }
    *ret_value = value;
    return true;
}

bool dfs_hex_parse(const char digits[DFS_HEX_DIGITS], uint32_t *ret_value)
{
    uint64_t value;

    if (!dfs_hex_parse_wide(digits, DFS_HEX_DIGITS, &value))
        return false;
    *ret_value = (uint32_t)value;
    return true;
}
