/*
 * hex.h - numbers as hexadecimal digits in lower case, for the names of files.
 */
#ifndef DFS_CORE_BASE_HEX_H
#define DFS_CORE_BASE_HEX_H

#include <stdint.h>

#define DFS_HEX_DIGITS 8 /* of a 32-bit number */

/* Writes two digits without a terminating zero. */
void dfs_hex_print_byte(uint8_t byte, char *ret_digits);

/* Writes exactly eight digits, the highest first, without a terminating zero. */
void dfs_hex_print(uint32_t value, char ret_digits[DFS_HEX_DIGITS]);

/* Accepts only what dfs_hex_print writes: eight digits, letters in lower case. Otherwise returns false and leaves
 * *ret_value. */
bool dfs_hex_parse(const char digits[DFS_HEX_DIGITS], uint32_t *ret_value);

#endif
