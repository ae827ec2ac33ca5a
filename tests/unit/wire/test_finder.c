#include "core/wire/finder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const struct dfs_addr first = {.ip = {[10] = 0xff, [11] = 0xff, [12] = 10, [15] = 1}, .port = 7401};

static void one_server_fails_alone(void **state)
{
    const struct dfs_others none = {.count = 0};
    struct dfs_finder finder;

    (void)state;
    dfs_finder_init(&finder, &first, "meta", &none);
    assert_false(dfs_finder_has_others(&finder));
    for (unsigned i = 0; i < 3; i++) {
        assert_true(dfs_finder_failed(&finder, "no answer"));
        assert_ptr_equal(dfs_finder_addr(&finder), &first);
        assert_string_equal(finder.said, "meta (no answer)");
    }
    assert_int_equal(dfs_finder_patience(&finder, DFS_SECONDS, 0, 30 * DFS_SECONDS), 30 * DFS_SECONDS);
}

static void servers_are_asked_in_turn_until_one_is_found(void **state)
{
    const struct dfs_others others = {
        .count = 2, .at = {{.addr = {.port = 2}, .name = "second"}, {.addr = {.port = 3}, .name = "third"}}};
    struct dfs_finder finder;
    char host[DFS_HOST_TEXT_BYTES];

    (void)state;
    dfs_finder_init(&finder, &first, "", &others);
    assert_false(dfs_finder_failed(&finder, "gone"));
    assert_int_equal(dfs_finder_addr(&finder)->port, 2);
    assert_string_equal(dfs_finder_host(&finder, host), "second");
    assert_false(dfs_finder_failed(&finder, "a standby"));
    assert_true(dfs_finder_failed(&finder, "gone too"));
    assert_string_equal(finder.said, "10.0.0.1:7401 (gone), second (a standby), third (gone too)");
    assert_false(dfs_finder_failed(&finder, "here again, and busy"));
    assert_string_equal(finder.said, "10.0.0.1:7401 (here again, and busy)");

    dfs_finder_found(&finder);
    assert_int_equal(dfs_finder_addr(&finder)->port, 2);
    assert_false(dfs_finder_failed(&finder, "left"));
    assert_false(dfs_finder_failed(&finder, "gone"));
    assert_true(dfs_finder_failed(&finder, "gone"));
}

static void patience_is_doubled_up_to_the_timeout(void **state)
{
    const struct dfs_others others = {.count = 1};
    struct dfs_finder finder;

    (void)state;
    dfs_finder_init(&finder, &first, "", &others);
    assert_int_equal(dfs_finder_patience(&finder, 2, 0, 100), 2);
    assert_int_equal(dfs_finder_patience(&finder, 2, 3, 100), 16);
    assert_int_equal(dfs_finder_patience(&finder, 2, UINT32_MAX, 100), 100);
}

/* Each of the nine is named, however much the first ones have to say. */
static void long_reasons_leave_room_for_the_others(void **state)
{
    struct dfs_others others = {.count = DFS_METADATA_MAX - 1};
    struct dfs_finder finder;
    char reason[500];

    (void)state;
    memset(reason, 'x', sizeof reason - 1);
    reason[sizeof reason - 1] = '\0';
    for (uint32_t i = 0; i < others.count; i++)
        (void)memcpy(others.at[i].name, (char[]){'m', (char)('1' + i), '\0'}, 3);
    dfs_finder_init(&finder, &first, "m0", &others);
    for (uint32_t i = 0; i < others.count; i++)
        assert_false(dfs_finder_failed(&finder, reason));
    assert_true(dfs_finder_failed(&finder, reason));
    for (uint32_t i = 0; i <= others.count; i++) {
        const char name[] = {'m', (char)('0' + i), ' ', '(', '\0'};

        assert_non_null(strstr(finder.said, name));
    }
    assert_int_equal(finder.said[strlen(finder.said) - 1], ')');
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_server_fails_alone),
        cmocka_unit_test(servers_are_asked_in_turn_until_one_is_found),
        cmocka_unit_test(patience_is_doubled_up_to_the_timeout),
        cmocka_unit_test(long_reasons_leave_room_for_the_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
