/* patterns.h - the patterns of --exclude and --exclude-from, which mean what they mean to rsync. */
#ifndef DFS_APPS_CLI_SYNC_PATTERNS_H
#define DFS_APPS_CLI_SYNC_PATTERNS_H

#include <stddef.h>

#define PATTERN_BYTES_MAX 1024

/* Empty when zeroed. */
struct patterns {
    struct pattern *at;
    size_t count;
};

/* Copies a pattern, which may begin with "- " or "+ ". Returns NULL, or a static text that says why it is refused. */
const char *patterns_add(struct patterns *patterns, const char *text);

/* `path` is relative to the top of the transfer, is not escaped, and ends in '/' for a directory. The first pattern
 * that matches decides. Directories above the path are not tested. */
bool patterns_exclude(const struct patterns *patterns, const char *path);

/* The first anchored pattern that begins with this directory, or NULL. Neither has a slash at its ends. */
const char *patterns_find_below(const struct patterns *patterns, const char *directory);

void patterns_close(struct patterns *patterns);

#endif
