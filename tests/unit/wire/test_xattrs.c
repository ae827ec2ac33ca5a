/* The encoding of extended attributes, and its limits. */
#include "core/wire/xattrs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const uint8_t value[DFS_XATTRS_BYTES_MAX] = {0, 0xff, ';', '='};

static enum dfs_status change(struct dfs_xattrs_text *all, enum dfs_xattr_action action, const char *name, size_t bytes)
{
    struct dfs_xattrs_text one;
    struct dfs_xattrs_text next;
    enum dfs_status status = dfs_xattr_encode(name, value, bytes, &one);

    if (status == DFS_OK)
        status = dfs_xattrs_change((struct dfs_text){all->at, all->count}, (struct dfs_text){one.at, one.count}, action,
                                   &next);
    if (status == DFS_OK)
        *all = next;
    return status;
}

static void actions_are_those_of_linux(void **state)
{
    struct dfs_xattrs_text all = {.count = 0};
    struct dfs_xattr found;

    (void)state;
    assert_int_equal(change(&all, DFS_XATTR_REPLACE, "user.a", 0), DFS_NO_XATTR);
    assert_int_equal(change(&all, DFS_XATTR_CREATE, "user.a", 0), DFS_OK);
    assert_int_equal(change(&all, DFS_XATTR_CREATE, "user.a", 1), DFS_EXISTS);
    assert_int_equal(change(&all, DFS_XATTR_REPLACE, "user.a", 4), DFS_OK);
    assert_true(dfs_xattrs_find((struct dfs_text){all.at, all.count}, "user.a", &found));
    assert_int_equal(found.value_bytes, 4);
    assert_memory_equal(found.value, value, 4);
    assert_int_equal(change(&all, DFS_XATTR_REMOVE, "user.a", 0), DFS_OK);
    assert_int_equal(all.count, 0);
    assert_int_equal(change(&all, DFS_XATTR_REMOVE, "user.a", 0), DFS_NO_XATTR);
}

static void both_limits_can_be_reached_at_once(void **state)
{
    struct dfs_xattrs_text all = {.count = 0};
    char name[] = "user.A";

    (void)state;
    for (int i = 0; i < DFS_XATTRS_MAX; i++, name[5]++)
        assert_int_equal(change(&all, DFS_XATTR_SET, name, 0), DFS_OK);
    assert_int_equal(change(&all, DFS_XATTR_SET, name, 0), DFS_NO_SPACE);
    const size_t left = DFS_XATTRS_BYTES_MAX - DFS_XATTRS_MAX * strlen(name);

    assert_int_equal(change(&all, DFS_XATTR_SET, "user.A", left + 1), DFS_NO_SPACE);
    assert_int_equal(change(&all, DFS_XATTR_SET, "user.A", left), DFS_OK);
    assert_int_equal(all.count, DFS_XATTRS_TEXT_BYTES);
}

static void malformed_attributes_are_refused(void **state)
{
    static const char *const texts[] = {"",
                                        "=;",
                                        "61=;",
                                        "757365722e=;",
                                        "757365722e6100=;",
                                        "757365722e61",
                                        "757365722e61=00",
                                        "757365722e61=0;",
                                        "757365722e61=zz;",
                                        "757365722e61=;757365722e62=;"};
    struct dfs_xattrs_text all;

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_int_equal(dfs_xattrs_change(dfs_text_of(""), dfs_text_of(texts[i]), DFS_XATTR_SET, &all),
                         DFS_BAD_REQUEST);
    assert_int_equal(dfs_xattr_encode("security.a", "", 0, &all), DFS_BAD_REQUEST);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(actions_are_those_of_linux),
        cmocka_unit_test(both_limits_can_be_reached_at_once),
        cmocka_unit_test(malformed_attributes_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
