/* When a metadata server compacts the history of the shared journal, and what it concludes from refusals. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/meta/failover/history.h"
#include "tests/support/fake_env.h"

#define MINUTES (60 * DFS_SECONDS)

static struct {
    struct fake_env f;
    struct meta_history history;
    dfs_time_ns now;
    uint64_t asked; /* the revision of the COMPACT that was submitted; 0: none was */
} rig;

static void submit(void *ctx, const struct dfs_log_op *op)
{
    (void)ctx;
    assert_int_equal(op->verb, DFS_LOG_COMPACT);
    rig.asked = op->number;
}

static int setup(void **state)
{
    static const struct dfs_log_ops ops = {submit};

    (void)state;
    fake_init(&rig.f);
    rig.f.env.log = &ops;
    rig.history = (struct meta_history){.revision = 0};
    rig.now = DFS_SECONDS;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fake_close(&rig.f);
    return 0;
}

/* Returns the revision that the step compacts, or 0. The engine answers with `status`. */
static uint64_t step(uint64_t writes, uint64_t revision, enum dfs_status status)
{
    rig.asked = 0;
    meta_history_step(&rig.history, &rig.f.env, rig.now, writes, revision);
    if (rig.asked != 0)
        meta_history_on_log(&rig.history, &rig.f.env, rig.now, &(struct dfs_log_done){.status = status});
    return rig.asked;
}

static void it_compacts_at_the_start_after_many_writes_and_after_a_trim(void **state)
{
    (void)state;
    assert_int_equal(step(1, 10, DFS_OK), 10);
    assert_int_equal(step(META_HISTORY_WRITES, 20, DFS_OK), 0);
    assert_int_equal(step(META_HISTORY_WRITES + 1, 30, DFS_UNAVAILABLE), 30);
    assert_int_equal(step(META_HISTORY_WRITES + 2, 40, DFS_OK), 30);
    meta_history_trimmed(&rig.history);
    assert_int_equal(step(META_HISTORY_WRITES + 3, 50, DFS_OK), 50);
    assert_false(meta_history_is_in_doubt(&rig.history));
}

static void a_refusal_leaves_doubt_until_the_engine_has_compacted_by_itself(void **state)
{
    (void)state;
    assert_int_equal(step(1, 10, DFS_DENIED), 10);
    assert_true(meta_history_is_in_doubt(&rig.history));
    assert_int_equal(step(2, 20, DFS_DENIED), 0);
    rig.now += 10 * MINUTES;
    assert_int_equal(step(1000, 2000, DFS_OK), 10);
    assert_int_equal(meta_history_refused_for(&rig.history, rig.now), 0);

    assert_int_equal(step(1001, 2001, DFS_DENIED), 2001);
    assert_false(meta_history_is_in_doubt(&rig.history));
    rig.now += META_HISTORY_OVERDUE_NS; /* it has stopped doing so */
    assert_int_equal(step(9000, 9000, DFS_DENIED), 2001);
    assert_int_equal(meta_history_refused_for(&rig.history, rig.now), META_HISTORY_OVERDUE_NS);
}

static void it_starts_again_when_the_engine_was_restored(void **state)
{
    (void)state;
    assert_int_equal(step(1, 1000, DFS_NOT_FOUND), 1000);
    assert_int_equal(step(2, 10, DFS_OK), 10);
}

/* Tier: quick. */
int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(it_compacts_at_the_start_after_many_writes_and_after_a_trim),
        TEST(a_refusal_leaves_doubt_until_the_engine_has_compacted_by_itself),
        TEST(it_starts_again_when_the_engine_was_restored),
    };
#undef TEST

    return cmocka_run_group_tests(tests, NULL, NULL);
}
