/* Release numbers: how any number is displayed. */
#include "tests/unit/base/check.h"

#include "core/base/limits.h"
#include "core/wire/release.h"

static void expect_text(uint32_t release, const char *expected)
{
    char text[DFS_RELEASE_TEXT_BYTES];

    assert_string_equal(dfs_release_text(release, text), expected);
}

static void every_number_has_a_text(void **state)
{
    (void)state;
    expect_text(DFS_RELEASE_UNKNOWN, "unknown");
    expect_text(DFS_RELEASE(1, 20, 300), "1.20.300");
    expect_text(UINT32_MAX, "4294.967.295");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_number_has_a_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
