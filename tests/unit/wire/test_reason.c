/* The texts of 0.6, as its sources have them, map to reasons. */
#include "core/wire/previous.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void texts_of_the_previous_release_map_to_reasons(void **)
{
    static const struct {
        enum dfs_status status;
        enum dfs_reason reason;
        const char *words;
    } cases[] = {
        {DFS_OK, DFS_REASON_NONE, "done"},
        {DFS_OK, DFS_REASON_NONE, ""},
        {DFS_OK, DFS_REASON_WARNING, "this version is already current"},
        {DFS_OK, DFS_REASON_WARNING,
         "the snapshot may lack recent changes of a mount with --write-behind that has not stored them within 5 s; see "
         "dfs sessions"},
        {DFS_NOT_EMPTY, DFS_REASON_PLAIN, "directory not empty"},
        {DFS_NOT_EMPTY, DFS_REASON_NONE, "the directory has snapshots; see dfs snapshot list, and delete them first"},
        {DFS_NOT_EMPTY, DFS_REASON_NONE,
         "the directory has a schedule of snapshots; see dfs snapshot list, and turn it off first"},
        {DFS_DENIED, DFS_REASON_REMOVED,
         "this data server was removed from the cluster; to add it again with its blocks, run dfs join on this host"},
        {DFS_DENIED, DFS_REASON_REMOVED,
         "this data server was removed from the cluster, and its certificate is revoked; erase its disk before reuse"},
        {DFS_SUPERSEDED, DFS_REASON_NONE,
         "this data server was removed from the cluster, and its certificate is revoked; erase its disk before reuse"},
        {DFS_DENIED, DFS_REASON_NONE, "the node ID in the join request does not match the certificate"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(dfs_previous_reason(cases[i].status, dfs_text_of(cases[i].words)), cases[i].reason);
}

static void programs_of_the_previous_release_find_the_texts_that_they_compare(void **)
{
    assert_string_equal(dfs_status_words(DFS_OK), "done");
    assert_string_equal(dfs_status_words(DFS_NOT_EMPTY), "directory not empty");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_of_the_previous_release_map_to_reasons),
        cmocka_unit_test(programs_of_the_previous_release_find_the_texts_that_they_compare),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
