/* The directories in which write-behind has lost changes, and which syncs report them. */
#include "core/files/state/losses.h"
#include "tests/support/files_test.h"

#include <stdio.h>

static void a_loss_is_reported_once_by_a_directory_above_it(void **state)
{
    struct files_losses losses = {0};

    (void)state;
    dfs_files_losses_add(&losses, "a/bc");
    assert_false(dfs_files_losses_settle(&losses, "a/b"));
    assert_false(dfs_files_losses_settle(&losses, "a/bc/d"));
    assert_true(dfs_files_losses_settle(&losses, "a"));
    assert_false(dfs_files_losses_settle(&losses, ""));
}

static void losses_beyond_the_limit_are_still_reported(void **state)
{
    struct files_losses losses = {0};
    char path[32];

    (void)state;
    for (unsigned i = 0; i < 2 * FILES_LOSSES_MAX; i++) {
        (void)snprintf(path, sizeof path, "top/many/%u", i);
        dfs_files_losses_add(&losses, path);
    }
    assert_false(dfs_files_losses_settle(&losses, "top/other"));
    for (unsigned i = 0; i < 2 * FILES_LOSSES_MAX; i++) {
        (void)snprintf(path, sizeof path, "top/many/%u", i);
        assert_true(dfs_files_losses_settle(&losses, path));
    }
    assert_true(dfs_files_losses_settle(&losses, "top"));
    assert_false(dfs_files_losses_settle(&losses, path));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_loss_is_reported_once_by_a_directory_above_it),
        cmocka_unit_test(losses_beyond_the_limit_are_still_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
