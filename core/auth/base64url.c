#include "core/auth/base64url.h"

#include <string.h>

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

bool dfs_base64url_is_char(char c)
{
    return c != '\0' && strchr(alphabet, c) != NULL;
}

void dfs_base64url_encode(const uint8_t *bytes, size_t count, char *ret_text)
{
    uint32_t bits = 0;
    unsigned bits_count = 0;

    for (size_t i = 0; i < count; i++) {
        bits = bits << 8 | bytes[i];
        for (bits_count += 8; bits_count >= 6; bits_count -= 6)
            *ret_text++ = alphabet[bits >> (bits_count - 6) & 63];
    }
    if (bits_count > 0)
        *ret_text++ = alphabet[bits << (6 - bits_count) & 63];
    *ret_text = '\0';
}

bool dfs_base64url_decode(const char *text, size_t chars, uint8_t *ret_bytes)
{
    uint32_t bits = 0;
    unsigned bits_count = 0;

    for (size_t i = 0; i < chars; i++) {
        if (!dfs_base64url_is_char(text[i]))
            return false;
        bits = bits << 6 | (uint32_t)(strchr(alphabet, text[i]) - alphabet);
        bits_count += 6;
        if (bits_count >= 8) {
            bits_count -= 8;
            *ret_bytes++ = (uint8_t)(bits >> bits_count);
        }
    }
    return bits_count < 6 && (bits & ((1U << bits_count) - 1)) == 0;
}
