/* What the log says about a server that cannot be reached: each reason at once, and then once a minute. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "core/env/trouble.h"

static char said[512];

static void keep(void *ctx, const struct dfs_trace *trace)
{
    (void)ctx;
    assert_int_equal(trace->kind, DFS_TRACE_NOTE);
    (void)snprintf(said, sizeof said, "%s: %s", dfs_status_name(trace->status), trace->text);
}

static const struct dfs_trace_ops ops = {.trace = keep};
static const struct dfs_env env = {.trace = &ops};
static const struct dfs_addr addr = {.ip = {[10] = 0xff, [11] = 0xff, [12] = 10, [15] = 7}, .port = 7401};

static const char *note(struct dfs_trouble *trouble, uint64_t second, enum dfs_status status, const char *reason)
{
    said[0] = '\0';
    dfs_trouble_note(trouble, &env, second * DFS_SECONDS, status, reason);
    return said;
}

static void each_reason_once_a_minute(void **state)
{
    struct dfs_trouble trouble;

    (void)state;
    dfs_trouble_init(&trouble, "cannot join", "metadata.example.org:7401", &addr);
    assert_string_equal(note(&trouble, 10, DFS_UNREACHABLE, "refused"),
                        "UNREACHABLE: cannot join metadata.example.org:7401: refused (1 attempt)");
    assert_string_equal(note(&trouble, 11, DFS_UNREACHABLE, "refused"), "");
    assert_string_equal(
        note(&trouble, 12, DFS_TIMEOUT, NULL),
        "TIMEOUT: cannot join metadata.example.org:7401: timed out waiting for a response (3 attempts)");
    assert_string_equal(note(&trouble, 69, DFS_UNREACHABLE, "refused"), "");
    assert_string_equal(note(&trouble, 70, DFS_UNREACHABLE, "refused"),
                        "UNREACHABLE: cannot join metadata.example.org:7401: refused (5 attempts)");
    assert_string_equal(note(&trouble, 71, DFS_TIMEOUT, "silent"),
                        "TIMEOUT: cannot join metadata.example.org:7401: silent (6 attempts)");
}

static void its_end_is_said_if_it_was_said(void **state)
{
    struct dfs_trouble trouble;

    (void)state;
    dfs_trouble_init(&trouble, "cannot join", "", &addr);
    said[0] = '\0';
    dfs_trouble_over(&trouble, &env);
    assert_string_equal(said, "");
    (void)note(&trouble, 1, DFS_UNREACHABLE, "refused");
    (void)note(&trouble, 2, DFS_UNREACHABLE, "refused");
    dfs_trouble_over(&trouble, &env);
    assert_string_equal(said, "OK: 10.0.0.7:7401 is responding again after 2 failed attempts");
    assert_string_equal(note(&trouble, 3, DFS_UNREACHABLE, "refused"),
                        "UNREACHABLE: cannot join 10.0.0.7:7401: refused (1 attempt)");
}

static void addresses_have_every_group(void **state)
{
    const struct dfs_addr v6 = {.ip = {0x20, 0x01, 0x0d, 0xb8, [15] = 9}, .port = 80};
    char text[DFS_HOST_TEXT_BYTES];

    (void)state;
    assert_string_equal(dfs_addr_text(&addr, text), "10.0.0.7:7401");
    assert_string_equal(dfs_addr_text(&v6, text), "[2001:db8:0:0:0:0:0:9]:80");
    assert_string_equal(dfs_host_text("name:80", &v6, text), "name:80");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_reason_once_a_minute),
        cmocka_unit_test(its_end_is_said_if_it_was_said),
        cmocka_unit_test(addresses_have_every_group),
    };

    return cmocka_run_group_tests_name("env/trouble", tests, NULL, NULL);
}
