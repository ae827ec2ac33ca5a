#include "apps/common/status/history.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void add(struct dfs_history *history, int at_s, int ready, int epoch, int commits)
{
    json_t *metrics = json_pack("{s:i, s:i, s:i, s:i, s:i}", "dfs_meta_ready", ready, "dfs_meta_epoch", epoch,
                                "dfs_meta_commits_total", commits, "dfs_meta_answer_ms_count{operation=\"put\"}",
                                commits, "dfs_meta_answer_ms_sum{operation=\"put\"}", 3 * commits);

    dfs_history_add(history, (uint64_t)at_s * 1000, metrics);
    json_decref(metrics);
}

static void expect_series(json_t *json, const char *key, const char *text)
{
    json_t *expected = json_loads(text, 0, NULL);

    assert_true(json_equal(json_object_get(json, key), expected));
    json_decref(expected);
}

static void a_failover_leaves_a_gap_and_no_spike(void **state)
{
    static struct dfs_history history;

    (void)state;
    add(&history, 0, 0, 1, 0);
    add(&history, 10, 1, 1, 100);
    add(&history, 30, 1, 1, 200);
    add(&history, 40, 1, 3, 7);
    add(&history, 50, 1, 3, 7);
    json_t *json = dfs_history_json(&history, 52000);

    expect_series(json, "age_s", "[42, 22, 12, 2]");
    expect_series(json, "uploads_per_s", "[null, 5.0, null, 0.0]");
    expect_series(json, "upload_ms", "[null, 3.0, null, null]");
    json_decref(json);
}

static void only_the_last_hour_is_kept(void **state)
{
    static struct dfs_history history;

    (void)state;
    for (int i = 0; i <= 1000; i++)
        add(&history, 10 * i, 1, 1, 10 * i * i);
    json_t *json = dfs_history_json(&history, 10000000);
    json_t *rates = json_object_get(json, "uploads_per_s");

    assert_int_equal(json_integer_value(json_array_get(json_object_get(json, "age_s"), 0)), 3590);
    assert_int_equal(json_array_size(rates), 360);
    for (size_t i = 0; i < 360; i++) {
        const double rate = json_real_value(json_array_get(rates, i));

        assert_int_equal((size_t)rate, 2 * (641 + i) - 1);
    }
    json_decref(json);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failover_leaves_a_gap_and_no_spike),
        cmocka_unit_test(only_the_last_hour_is_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
