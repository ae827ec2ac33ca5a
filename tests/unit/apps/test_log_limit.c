/* One line a minute for each peer, however many peers there are. */
#include "apps/common/log_limit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void repeats_are_counted(void **state)
{
    struct dfs_log_limit limit = {0};
    uint64_t omitted = 9;

    (void)state;
    assert_true(dfs_log_limit_admits(&limit, 7, DFS_SECONDS, &omitted));
    assert_int_equal(omitted, 0);
    for (dfs_time_ns now = DFS_SECONDS; now <= DFS_LOG_LIMIT_NS; now += DFS_SECONDS)
        assert_false(dfs_log_limit_admits(&limit, 7, now, &omitted));
    assert_true(dfs_log_limit_admits(&limit, 8, DFS_LOG_LIMIT_NS, &omitted));
    assert_true(dfs_log_limit_admits(&limit, 7, DFS_SECONDS + DFS_LOG_LIMIT_NS, &omitted));
    assert_int_equal(omitted, 60);
}

static void many_peers_share_a_limit(void **state)
{
    struct dfs_log_limit limit = {0};
    uint64_t omitted = 0;
    unsigned lines = 0;

    (void)state;
    for (uint64_t key = 1; key <= 1000; key++)
        lines += dfs_log_limit_admits(&limit, key, DFS_SECONDS, &omitted);
    assert_int_equal(lines, DFS_LOG_LIMIT_KEYS + 1);
    assert_true(dfs_log_limit_admits(&limit, 1000, DFS_SECONDS + DFS_LOG_LIMIT_NS, &omitted));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(repeats_are_counted),
        cmocka_unit_test(many_peers_share_a_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
