/* A golden file has the costs of operations. A change of the costs must also change that file. */
#include "core/base/mem.h"
#include "sim/bench/costs.h"
#include "sim/report/diff.h"
#include "sim/scenario/scenario.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static char *now;

static int count_once(void **state)
{
    size_t count = 0;

    (void)state;
    now = sim_costs_text(&count);
    assert_int_equal(strlen(now), count);
    return 0;
}

static int forget(void **state)
{
    (void)state;
    dfs_free(now);
    return 0;
}

static void costs_match_the_golden_file(void **state)
{
    struct dfs_why why;
    char *golden = NULL;
    size_t count = 0;

    (void)state;
    if (sim_file_load(DFS_TESTS_DIR "/golden/costs.txt", &golden, &count, &why) != DFS_OK)
        fail_msg("%s", why.text);
    if (sim_diff_lines(stderr, golden, count, now, strlen(now)) > 0)
        fail_msg(
            "what operations cost has changed (- as it was, + as it is); if that is meant: dfs-sim costs --update");
    dfs_free(golden);
}

/* Returns the number after `label` in the case that begins with `name`. */
static uint64_t figure(const char *name, const char *label)
{
    const char *at = strstr(now, name);

    assert_non_null(at);
    at = strstr(at, label);
    assert_non_null(at);
    return strtoull(at + strlen(label), NULL, 10);
}

/* These hold whatever the golden file has: a client sends the bytes of a file once, and servers send them once for each
 * further copy. */
static void counted_messages_match_the_protocol(void **state)
{
    (void)state;
    assert_int_equal(figure("PUT of 1 MB, 1 replica", " BLOCK_WRITTEN "), 2);
    assert_int_equal(figure("PUT of 1 MB, 3 replicas", " BLOCK_WRITTEN "), 6);
    assert_int_equal(figure("PUT of 1 MB, 5 replicas", " BLOCK_WRITTEN "), 10);
    assert_int_equal(figure("PUT of 1 MB, 3 replicas", "disk of data  publish"), 6);
    assert_int_equal(figure("GET of 1 MB, 3 replicas", " BLOCK_READ "), 2);
    assert_true(figure("eviction", "virtual time") > 1500000 && figure("eviction", "virtual time") < 3000000);
    assert_int_equal(figure("a minute", " HEARTBEAT "), 5 * 60);
    assert_int_equal(figure("a minute", " HEARTBEAT_ACK "), 5 * 60);
}

static size_t diff(char text[256], const char *old, const char *new)
{
    FILE *file = fmemopen(text, 256, "w");
    const size_t count = sim_diff_lines(file, old, strlen(old), new, strlen(new));

    (void)fclose(file);
    return count;
}

static void a_diff_shows_lines_of_one_text_under_their_heading(void **state)
{
    char text[256] = "";

    (void)state;
    assert_int_equal(diff(text, "one\n  a\n  b\ntwo\n  c\n", "one\n  a\n  b\ntwo\n  d\n  e\n"), 3);
    assert_string_equal(text, "  two\n-   c\n+   d\n+   e\n");
    assert_int_equal(diff(text, "a\nb\n", "a\nb\n"), 0);
    assert_int_equal(diff(text, "", "a"), 1);
    assert_string_equal(text, "+ a\n");
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(costs_match_the_golden_file),
        cmocka_unit_test(counted_messages_match_the_protocol),
        cmocka_unit_test(a_diff_shows_lines_of_one_text_under_their_heading),
    };

    return cmocka_run_group_tests(tests, count_once, forget);
}
