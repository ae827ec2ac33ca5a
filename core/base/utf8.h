/*
 * utf8.h - the characters of UTF-8, as RFC 3629 defines them.
 */
#ifndef DFS_CORE_BASE_UTF8_H
#define DFS_CORE_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

/* The bytes of the character that begins at `at`, where `left` bytes remain, at least one. 0: the character is cut off,
 * overlong, a surrogate or beyond U+10FFFF, or none begins there. */
size_t dfs_utf8_length(const uint8_t *at, size_t left);

/* Whether this byte is inside a character, so that a text must not be cut before it. */
static inline bool dfs_utf8_continues(char byte)
{
    return ((uint8_t)byte & 0xc0) == 0x80;
}

#endif
