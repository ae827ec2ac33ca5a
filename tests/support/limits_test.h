/*
 * limits_test.h - helpers for tests of docs/reference/limits.md. Include it after the fixture.
 */
#ifndef DFS_TESTS_SUPPORT_LIMITS_TEST_H
#define DFS_TESTS_SUPPORT_LIMITS_TEST_H

#include "core/base/limits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* For tests that need more than a few seconds, or gigabytes. */
static inline void skip_unless_slow_tests_are_wanted(void)
{
    if (getenv("DFS_SLOW_LIMITS") == NULL)
        skip();
}

/* A text of exactly `bytes`: the prefix, padding, and the number in eight digits. Valid until the next call. */
static inline const char *long_text(const char *prefix, unsigned number, size_t bytes)
{
    static char text[2 * DFS_PROPERTIES_BYTES_MAX];
    const size_t used = (size_t)snprintf(text, sizeof text, "%s", prefix);

    assert_true(used + 8 <= bytes && bytes < sizeof text);
    memset(text + used, 'x', bytes - used);
    (void)snprintf(text + bytes - 8, 9, "%08x", number);
    return text;
}

static inline const char *longest_path(const char *prefix, unsigned number)
{
    return long_text(prefix, number, DFS_PATH_BYTES_MAX);
}

#endif
