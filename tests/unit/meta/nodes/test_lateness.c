/* Which data servers are slow, by their copies and by their answers. */
#include "core/meta/nodes/lateness.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MS DFS_MILLISECONDS

static struct meta_late_block blocks[META_LATE_BLOCKS];
static struct meta_lateness nodes[3];
static dfs_time_ns now;
static uint64_t key;

static int set_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < META_LATE_BLOCKS; i++)
        blocks[i] = (struct meta_late_block){0};
    for (size_t i = 0; i < 3; i++)
        nodes[i] = (struct meta_lateness){0};
    now = DFS_SECONDS;
    key = 7;
    return 0;
}

/* A block whose copies are stored so many milliseconds after the one before. */
static void store(const unsigned order[3], unsigned second_ms, unsigned third_ms)
{
    const unsigned waits[3] = {0, second_ms, third_ms};

    key++;
    for (size_t i = 0; i < 3; i++) {
        now += waits[i] * MS;
        meta_lateness_stored(blocks, &nodes[order[i]], key, false, now);
    }
}

static void a_server_that_stores_late_is_slow_until_it_is_fast(void **state)
{
    (void)state;
    store((const unsigned[]){0, 1, 2}, 2, 20);
    assert_false(meta_lateness_is_slow(&nodes[2]));
    store((const unsigned[]){0, 1, 2}, 2, 100000);
    assert_false(meta_lateness_is_slow(&nodes[2])); /* one block proves nothing */
    store((const unsigned[]){1, 0, 2}, 2, 3000);
    assert_true(meta_lateness_is_slow(&nodes[2]));
    assert_false(meta_lateness_is_slow(&nodes[0]) || meta_lateness_is_slow(&nodes[1]));
    assert_true(meta_lateness_rank(&nodes[2]) > meta_lateness_rank(&nodes[1]));
    for (unsigned i = 0; i < 10; i++)
        store((const unsigned[]){2, 1, 0}, 2, 2);
    assert_true(meta_lateness_is_slow(&nodes[2])); /* a first copy says nothing */
    for (unsigned i = 0; i < 10; i++)
        store((const unsigned[]){0, 1, 2}, 2, 2);
    assert_false(meta_lateness_is_slow(&nodes[2]));
}

static void the_server_that_all_gaps_have_in_common_is_slow(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 10; i++)
        store((const unsigned[]){0, 1 + i % 2, 2 - i % 2}, 3000, 2);
    assert_true(nodes[0].sends.is_late);
    assert_false(meta_lateness_is_slow(&nodes[1]) || meta_lateness_is_slow(&nodes[2]));
}

static void trials_become_rarer_and_the_verdict_expires_without_them(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++)
        store((const unsigned[]){i, 1 - i, 2}, 2, 3000);
    for (unsigned i = 0; i < 4; i++)
        meta_lag_begin_trial(&nodes[2].stores, now);
    assert_int_equal(nodes[2].stores.trial_at, now + META_TRIAL_MAX_NS);
    meta_lateness_expire(&nodes[2], now + META_TRIAL_MAX_NS);
    assert_true(meta_lateness_is_slow(&nodes[2]));
    meta_lateness_expire(&nodes[2], now + META_TRIAL_MAX_NS + META_LATE_KEEP_NS);
    assert_false(meta_lateness_is_slow(&nodes[2]));
}

static void a_server_that_answers_late_every_time_is_last(void **state)
{
    bool late;

    (void)state;
    store((const unsigned[]){0, 1, 2}, 2, 2);
    assert_true(meta_lateness_judge(blocks, key, now + 10 * MS, &late) && !late);
    assert_true(meta_lateness_judge(blocks, key, now + 3000 * MS, &late) && late);
    assert_false(meta_lateness_judge(blocks, key + META_LATE_BLOCKS, now, &late)); /* a block that was not seen */
    for (unsigned i = 0; i < META_LATE_ANSWERS; i++) {
        assert_int_equal(meta_lateness_rank(&nodes[0]), 0);
        meta_lateness_answered(&nodes[0], true);
    }
    assert_true(meta_lateness_rank(&nodes[0]) > 0 && !meta_lateness_is_slow(&nodes[0]));
    meta_lateness_answered(&nodes[0], false);
    assert_int_equal(meta_lateness_rank(&nodes[0]), 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_server_that_stores_late_is_slow_until_it_is_fast, set_up),
        cmocka_unit_test_setup(the_server_that_all_gaps_have_in_common_is_slow, set_up),
        cmocka_unit_test_setup(trials_become_rarer_and_the_verdict_expires_without_them, set_up),
        cmocka_unit_test_setup(a_server_that_answers_late_every_time_is_last, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
