/*
 * escape.h - local names are arbitrary bytes, but stored ones are UTF-8 without control characters.
 *
 * Each byte that cannot be stored becomes the private-use character U+10FF00 + byte. The mapping is one to one, and
 * applies to each component of a path. A stored name that no local name would be escaped to stands for itself.
 */
#ifndef DFS_CORE_BASE_ESCAPE_H
#define DFS_CORE_BASE_ESCAPE_H

#include "core/base/limits.h"
#include "core/base/status.h"

#include <stddef.h>
#include <stdint.h>

/* The length of the character at `at`, 1 to 4; 0: it is a control character, or no valid UTF-8. `left` is not 0. */
size_t dfs_path_character(const uint8_t *at, size_t left);

/* false: the result would be longer than DFS_PATH_BYTES_MAX. The two may be the same memory. */
[[nodiscard]] bool dfs_path_escape(const char *local, char ret_stored[DFS_PATH_BYTES_MAX + 1]);

/* In place, since the result is never longer. Returns `path`. */
char *dfs_path_unescape(char *path);

#endif
