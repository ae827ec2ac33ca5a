/* Which differences between the settings of two metadata servers are reported. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/meta/failover/agreement.h"

static void only_settings_that_both_know_and_should_share_are_named(void **state)
{
    static struct dfs_meta_config ours = {.data_secrets = {{.name = 1}, {.name = 2}}, .data_secrets_count = 2};
    static struct dfs_meta_config theirs = {.data_secrets = {{.name = 2}, {.name = 1}}, .data_secrets_count = 2};
    uint8_t prints[META_TOLD_SETTINGS_BYTES] = {0};
    char names[META_AGREEMENT_NAMES_BYTES];

    (void)state;
    assert_false(meta_agreement_differs(&ours, prints, names)); /* an older release publishes none */
    theirs.pool_bytes = 1;
    theirs.journal_room_bytes = UINT64_C(512) << 20; /* the default of an older release */
    meta_agreement_print(&theirs, prints);
    assert_false(meta_agreement_differs(&ours, prints, names));

    theirs.data_secrets_count = 1;
    theirs.trash_keep_ns = DFS_SECONDS;
    meta_agreement_print(&theirs, prints);
    assert_true(meta_agreement_differs(&ours, prints, names));
    assert_string_equal(names, "data_secrets, trash_keep");

    memset(prints, 0xff, sizeof prints);
    assert_true(meta_agreement_differs(&ours, prints, names));
    assert_string_equal(names + strlen(names) - strlen(", ..."), ", ...");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_settings_that_both_know_and_should_share_are_named)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
