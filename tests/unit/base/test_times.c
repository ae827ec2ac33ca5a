/* Histograms of times, as Prometheus reads them. */
#include "core/base/times.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct lines {
    char text[2048];
};

static void emit(void *ctx, const char *name, const char *help, uint64_t value)
{
    struct lines *lines = ctx;
    const size_t used = strlen(lines->text);

    assert_string_equal(help, "help");
    (void)snprintf(lines->text + used, sizeof lines->text - used, "%s %llu\n", name, (unsigned long long)value);
}

static void times_are_counted_up_to_each_bound(void **state)
{
    struct dfs_times times = {.sum_ns = 0};
    struct lines lines = {.text = ""};

    (void)state;
    dfs_times_add(&times, 0);
    dfs_times_add(&times, DFS_MILLISECONDS);
    dfs_times_add(&times, DFS_MILLISECONDS + 1);
    dfs_times_add(&times, 2 * DFS_SECONDS);
    dfs_times_add(&times, 60 * DFS_SECONDS);
    dfs_times_emit(&times, "x_ms", "put", "help", emit, &lines);
    assert_string_equal(lines.text, "x_ms_bucket{operation=\"put\",le=\"1\"} 2\n"
                                    "x_ms_bucket{operation=\"put\",le=\"3\"} 3\n"
                                    "x_ms_bucket{operation=\"put\",le=\"10\"} 3\n"
                                    "x_ms_bucket{operation=\"put\",le=\"30\"} 3\n"
                                    "x_ms_bucket{operation=\"put\",le=\"100\"} 3\n"
                                    "x_ms_bucket{operation=\"put\",le=\"300\"} 3\n"
                                    "x_ms_bucket{operation=\"put\",le=\"1000\"} 3\n"
                                    "x_ms_bucket{operation=\"put\",le=\"3000\"} 4\n"
                                    "x_ms_bucket{operation=\"put\",le=\"10000\"} 4\n"
                                    "x_ms_bucket{operation=\"put\",le=\"+Inf\"} 5\n"
                                    "x_ms_sum{operation=\"put\"} 62002\n"
                                    "x_ms_count{operation=\"put\"} 5\n");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(times_are_counted_up_to_each_bound)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
