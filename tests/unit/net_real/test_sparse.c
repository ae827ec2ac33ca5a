/* A scan covers all data of a file, and keeps its largest holes. */
#include "net_real/sparse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

/* Larger than a huge page. */
#define UNIT (UINT64_C(4) << 20)

static void the_largest_holes_survive_repeated_merges(void **state)
{
    static const uint64_t units[] = {1, 2, 12, 13, 14, 17, 18, 19, 20, 21, 27, 28, 30};
    const int fd = memfd_create("sparse", MFD_CLOEXEC);

    (void)state;
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        assert_int_equal(pwrite(fd, "x", 1, (off_t)(units[i] * UNIT)), 1);
    struct dfs_sparse *sparse = dfs_sparse_scan(fd, 0, 30 * UNIT + 1, 3);

    assert_int_equal(lseek(fd, 0, SEEK_CUR), 0);
    assert_int_equal(sparse->count, 3);
    for (size_t i = 0; i < 3; i++) {
        static const uint64_t expected[][2] = {{1, 2}, {12, 21}, {27, 30}};
        const struct dfs_sparse_range *range = &sparse->ranges[i];

        assert_int_equal(range->from, expected[i][0] * UNIT);
        assert_int_equal((range->to - 1) / UNIT, expected[i][1]);
        assert_ptr_equal(dfs_sparse_find(sparse, range->position), range);
        assert_ptr_equal(dfs_sparse_find(sparse, range->position + (range->to - range->from - 1)), range);
    }
    dfs_sparse_free(sparse);
    assert_null(dfs_sparse_scan(fd, UNIT, 29 * UNIT + 1, 1)); /* no hole is left */
    assert_int_equal(close(fd), 0);
}

static void a_failed_seek_is_not_a_hole(void **state)
{
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    assert_null(dfs_sparse_scan(ends[0], 0, UNIT, 8));
    assert_int_equal(close(ends[0]), 0);
    assert_int_equal(close(ends[1]), 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_holes_survive_repeated_merges),
        cmocka_unit_test(a_failed_seek_is_not_a_hole),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
