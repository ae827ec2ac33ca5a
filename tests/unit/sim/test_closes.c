/* What programs may read of files that others have closed. */
#include "sim/model/closes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct sim_closes closes;

static int setup(void **state)
{
    (void)state;
    sim_closes_init(&closes);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sim_closes_close(&closes);
    return 0;
}

/* A program has the text in "f" when it closes it, from one time to another. */
static void closed(uint64_t number, const char *text, dfs_time_ns from, dfs_time_ns to, enum dfs_status status)
{
    sim_closes_end(sim_closes_begin(&closes, "f", number, (const uint8_t *)text, strlen(text), false, from), status,
                   to);
}

static const char *read_at(dfs_time_ns opened_at, const char *text)
{
    struct dfs_why why;

    return sim_closes_read(&closes, "f", 1, text == NULL ? DFS_NOT_FOUND : DFS_OK, (const uint8_t *)text,
                           text == NULL ? 0 : strlen(text), opened_at, &why);
}

static void a_shared_file_is_judged_between_its_writers(void **state)
{
    (void)state;
    sim_closes_share(&closes, "f");
    sim_closes_writes(&closes, "f", 0, true, 5);
    assert_null(read_at(8, "o"));
    closed(1, "one", 10, 20, DFS_OK);
    sim_closes_writes(&closes, "f", 0, false, 20);
    assert_null(read_at(15, "o"));
    assert_string_equal(read_at(25, "o"), "close_to_open");
    sim_closes_writes(&closes, "f", 0, true, 30);
    sim_closes_writes(&closes, "f", 2, true, 31);
    sim_closes_writes(&closes, "f", 0, false, 40);
    sim_closes_writes(&closes, "f", 2, false, 41);
    assert_null(read_at(50, "a mixture"));
}

static void a_reader_sees_no_version_that_was_replaced_before(void **state)
{
    (void)state;
    closed(1, "one", 10, 20, DFS_OK);
    closed(2, "two", 30, 40, DFS_OK);
    assert_null(read_at(35, "one"));
    assert_null(read_at(35, "two"));
    assert_string_equal(read_at(50, "one"), "close_to_open");
    assert_null(read_at(50, "two"));
    assert_string_equal(read_at(50, "tw"), "close_to_open");
}

static void of_two_that_close_at_once_either_is_right(void **state)
{
    (void)state;
    closed(1, "one", 10, 30, DFS_OK);
    closed(2, "two", 20, 40, DFS_OK);
    assert_null(read_at(50, "one"));
    assert_null(read_at(50, "two"));
}

static void what_was_closed_is_there_and_what_was_refused_is_not(void **state)
{
    (void)state;
    assert_null(read_at(5, NULL));
    closed(1, "one", 10, 20, DFS_OK);
    closed(2, "two", 30, 40, DFS_NO_SPACE);
    closed(3, "three", 50, 60, DFS_TIMEOUT);
    assert_string_equal(read_at(25, NULL), "close_told");
    assert_string_equal(read_at(70, "two"), "close_told");
    assert_null(read_at(70, "three")); /* nobody knows */
    assert_null(read_at(70, "one"));
}

static const uint8_t first[SIM_LINE_HEAD_BYTES + 2] = {[7] = 1, [11] = 2, [12] = 'a', [13] = 'b'};
static const uint8_t second[SIM_LINE_HEAD_BYTES + 2] = {[7] = 2, [11] = 2, [12] = 'c', [13] = 'd'};

static const char *log_read_at(dfs_time_ns opened_at, const uint8_t *one, const uint8_t *other, size_t count)
{
    uint8_t bytes[2 * sizeof first];
    struct dfs_why why;

    memcpy(bytes, one, sizeof first);
    memcpy(bytes + sizeof first, other, sizeof first);
    return sim_closes_read(&closes, "log", 1, DFS_OK, bytes, count, opened_at, &why);
}

static void each_line_of_a_log_is_there_once(void **state)
{
    (void)state;
    sim_closes_end(sim_closes_begin(&closes, "log", 1, first, sizeof first, true, 10), DFS_OK, 20);
    sim_closes_end(sim_closes_begin(&closes, "log", 2, second, sizeof second, true, 10), DFS_OK, 20);
    assert_null(log_read_at(30, first, second, 2 * sizeof first));
    assert_null(log_read_at(30, second, first, 2 * sizeof first));
    assert_string_equal(log_read_at(30, first, first, 2 * sizeof first), "append_once");
    assert_string_equal(log_read_at(30, first, second, sizeof first), "append_once");
    assert_string_equal(log_read_at(30, first, second, sizeof first + 5), "append_once");
    assert_null(log_read_at(15, first, second, sizeof first));
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_reader_sees_no_version_that_was_replaced_before, setup, teardown),
        cmocka_unit_test_setup_teardown(a_shared_file_is_judged_between_its_writers, setup, teardown),
        cmocka_unit_test_setup_teardown(of_two_that_close_at_once_either_is_right, setup, teardown),
        cmocka_unit_test_setup_teardown(what_was_closed_is_there_and_what_was_refused_is_not, setup, teardown),
        cmocka_unit_test_setup_teardown(each_line_of_a_log_is_there_once, setup, teardown),
    };

    return cmocka_run_group_tests_name("sim/closes", tests, NULL, NULL);
}
