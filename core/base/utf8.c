#include "core/base/utf8.h"

size_t dfs_utf8_length(const uint8_t *at, size_t left)
{
    const uint8_t lead = at[0];
    size_t length;
    uint32_t code;

    if (lead < 0x80)
        return 1;
    if (lead >= 0xc2 && lead <= 0xdf) {
        length = 2;
        code = lead & 0x1fu;
    } else if (lead >= 0xe0 && lead <= 0xef) {
        length = 3;
        code = lead & 0x0fu;
    } else if (lead >= 0xf0 && lead <= 0xf4) {
        length = 4;
        code = lead & 0x07u;
    } else {
        return 0;
    }
    if (left < length)
        return 0;
    for (size_t i = 1; i < length; i++) {
        if (!dfs_utf8_continues((char)at[i]))
            return 0;
        code = code << 6 | (at[i] & 0x3fu);
    }
    const bool is_overlong = (length == 3 && code < 0x800) || (length == 4 && code < 0x10000);
    const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;

    if (is_overlong || is_surrogate || code > 0x10ffff)
        return 0;
    return length;
}
