#include "core/wire/tar.h"

#include <stdio.h>
#include <string.h>

/* Fields of a header: position and length. */
enum {
    NAME_AT = 0,
    NAME_BYTES = 100,
    MODE_AT = 100,
    UID_AT = 108,
    GID_AT = 116,
    ID_BYTES = 8,
    SIZE_AT = 124,
    TIME_AT = 136,
    NUMBER_BYTES = 12,
    SUM_AT = 148,
    SUM_BYTES = 8,
    TYPE_AT = 156,
    MAGIC_AT = 257,
    PREFIX_AT = 345,
    PREFIX_BYTES = 155
};

/* Octal digits reach up to 8 GiB - 1. A larger number is binary, with the highest bit of the field set. */
#define OCTAL_MAX ((UINT64_C(1) << 33) - 1)
#define BINARY 0x80

static void put_octal(uint8_t *field, size_t bytes, uint64_t value)
{
    for (size_t i = bytes - 1; i-- > 0; value /= 8)
        field[i] = (uint8_t)('0' + value % 8);
    field[bytes - 1] = '\0';
}

static void put_number(uint8_t *field, uint64_t value)
{
    if (value <= OCTAL_MAX) {
        put_octal(field, NUMBER_BYTES, value);
        return;
    }
    for (size_t i = NUMBER_BYTES; i-- > 0; value /= 256)
        field[i] = (uint8_t)value;
    field[0] = BINARY;
}

/* false: it is no number, or one beyond 64 bits. */
static bool take_number(const uint8_t *field, size_t bytes, uint64_t *ret_value)
{
    uint64_t value = 0;
    size_t at = 0;

    *ret_value = 0;
    if (field[0] == BINARY) {
        for (at = 1; at < bytes; at++) {
            if (value >> 56 != 0)
                return false;
            value = value << 8 | field[at];
        }
        *ret_value = value;
        return true;
    }
    while (at < bytes && field[at] == ' ')
        at++;
    if (at == bytes || field[at] < '0' || field[at] > '7')
        return false;
    for (; at < bytes && field[at] >= '0' && field[at] <= '7'; at++)
        value = value * 8 + (uint64_t)(field[at] - '0'); /* at most 12 digits */
    *ret_value = value;
    return at == bytes || field[at] == '\0' || field[at] == ' ';
}

/* Adds up all bytes, with blanks in place of the sum itself. */
static uint64_t sum_of(const uint8_t *header)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < DFS_TAR_BLOCK_BYTES; i++)
        sum += i >= SUM_AT && i < SUM_AT + SUM_BYTES ? ' ' : header[i];
    return sum;
}

void dfs_tar_encode(const struct dfs_tar_entry *entry, uint8_t ret_header[DFS_TAR_BLOCK_BYTES])
{
    memset(ret_header, 0, DFS_TAR_BLOCK_BYTES);
    memcpy(ret_header + NAME_AT, entry->name, strlen(entry->name));
    put_octal(ret_header + MODE_AT, ID_BYTES, 0600);
    put_octal(ret_header + UID_AT, ID_BYTES, 0);
    put_octal(ret_header + GID_AT, ID_BYTES, 0);
    put_number(ret_header + SIZE_AT, entry->size_bytes);
    put_number(ret_header + TIME_AT, entry->modified_s);
    ret_header[TYPE_AT] = '0';
    memcpy(ret_header + MAGIC_AT, "ustar\00000", 8);
    put_octal(ret_header + SUM_AT, SUM_BYTES - 1, sum_of(ret_header));
    ret_header[SUM_AT + SUM_BYTES - 1] = ' ';
}

static bool is_zero(const uint8_t *bytes, size_t count)
{
    while (count > 0 && bytes[count - 1] == 0)
        count--;
    return count == 0;
}

enum dfs_tar_verdict dfs_tar_decode(const uint8_t header[DFS_TAR_BLOCK_BYTES], struct dfs_tar_entry *ret_entry)
{
    uint64_t sum;

    *ret_entry = (struct dfs_tar_entry){.size_bytes = 0};
    if (is_zero(header, DFS_TAR_BLOCK_BYTES))
        return DFS_TAR_END;
    if (memcmp(header + MAGIC_AT, "ustar", 5) != 0 || !take_number(header + SUM_AT, SUM_BYTES, &sum) ||
        sum != sum_of(header))
        return DFS_TAR_BAD;
    if ((header[TYPE_AT] != '0' && header[TYPE_AT] != '\0') || header[NAME_AT] == '\0' ||
        header[NAME_AT + NAME_BYTES - 1] != '\0' || !is_zero(header + PREFIX_AT, PREFIX_BYTES))
        return DFS_TAR_BAD;
    memcpy(ret_entry->name, header + NAME_AT, NAME_BYTES);
    if (strchr(ret_entry->name, '/') != NULL || !take_number(header + SIZE_AT, NUMBER_BYTES, &ret_entry->size_bytes) ||
        !take_number(header + TIME_AT, NUMBER_BYTES, &ret_entry->modified_s))
        return DFS_TAR_BAD;
    return DFS_TAR_FILE;
}
