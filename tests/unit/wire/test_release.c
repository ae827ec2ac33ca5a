/* Release numbers: what is inferred for servers that report none, and how any number is displayed. */
#include "core/wire/capability.h"
#include "tests/unit/base/check.h"

#include "core/base/limits.h"
#include "core/wire/release.h"

static void expect_text(uint32_t release, const char *expected)
{
    char text[DFS_RELEASE_TEXT_BYTES];

    assert_string_equal(dfs_release_text(release, text), expected);
}

static void the_protocol_identifies_an_unnumbered_release(void **state)
{
    (void)state;
    expect_text(dfs_release_of_peer(0, DFS_PROTOCOL_1), "0.1");
    expect_text(dfs_release_of_peer(0, DFS_PROTOCOL_5), "0.2");
    expect_text(dfs_release_of_peer(0, DFS_PROTOCOL_6), "0.3");
    expect_text(dfs_release_of_peer(0, 0), "unknown");
    expect_text(dfs_release_of_peer(DFS_RELEASE(0, 4, 0), DFS_PROTOCOL_6), "0.4.0");
}

static void every_number_has_a_text(void **state)
{
    (void)state;
    expect_text(DFS_RELEASE_BEFORE_0_4, "<0.4");
    expect_text(DFS_RELEASE(1, 20, 300), "1.20.300");
    expect_text(UINT32_MAX, "4294.967.295");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_protocol_identifies_an_unnumbered_release),
        cmocka_unit_test(every_number_has_a_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
