/*
 * hex.h - bytes and numbers as hexadecimal digits. All output is in lower case.
 */
#ifndef DFS_CORE_BASE_HEX_H
#define DFS_CORE_BASE_HEX_H

#include <stddef.h>
#include <stdint.h>

#define DFS_HEX_DIGITS 8 /* of a 32-bit number */

/* Writes 2 * count digits and a terminating zero. */
void dfs_hex_encode(const void *bytes, size_t count, char *ret_text);

/* Reads 2 * count digits of either case, and nothing behind the first other character. */
[[nodiscard]] bool dfs_hex_decode(const char *digits, size_t count, uint8_t *ret_bytes);

/* Writes two digits without a terminating zero. */
void dfs_hex_print_byte(uint8_t byte, char *ret_digits);

/* Writes exactly eight digits, the highest first, without a terminating zero. */
void dfs_hex_print(uint32_t value, char ret_digits[DFS_HEX_DIGITS]);

/* Accepts only what dfs_hex_print writes: eight digits, letters in lower case. Otherwise returns false and leaves
 * *ret_value. */
bool dfs_hex_parse(const char digits[DFS_HEX_DIGITS], uint32_t *ret_value);

/* The same for `count` digits, at most 16. */
bool dfs_hex_parse_wide(const char *digits, size_t count, uint64_t *ret_value);

#endif
