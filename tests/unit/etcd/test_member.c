/* What is concluded about a member of etcd from answers that only some releases give. */
#include "core/base/mem.h"
#include "net_real/etcd/member.h"
#include "net_real/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

static const char page[] = "# HELP etcd_server_quota_backend_bytes Current backend storage quota size in bytes.\n"
                           "etcd_mvcc_db_total_size_in_bytes 20480\n"
                           "etcd_mvcc_db_total_size_in_use_in_bytes 16384\n"
                           "etcd_server_quota_backend_bytes 2.147483648e+09";

/* One round of calls. status: NULL if the call is refused. Returns the number of calls. */
static unsigned round_at(struct dfs_etcd_member *member, const Etcd__StatusResponse *status, dfs_time_ns now)
{
    struct dfs_etcd_journal journal;
    struct dfs_etcd_outcome outcome;
    uint8_t bytes[256];
    unsigned calls = 0;

    dfs_etcd_journal_init(&journal, &(struct dfs_id){{7}});
    dfs_etcd_member_begin(member, "https://e1", now);
    do {
        const struct dfs_etcd_message request = dfs_etcd_member_ask(member, &journal);

        outcome = (struct dfs_etcd_outcome){.status = DFS_OK, .bytes = bytes};
        if (strcmp(request.method, "metrics") == 0)
            outcome = (struct dfs_etcd_outcome){.bytes = (const uint8_t *)page, .count = sizeof page - 1};
        else if (strstr(request.method, "Status") != NULL && status == NULL)
            outcome.status = DFS_DENIED;
        else if (strstr(request.method, "Status") != NULL)
            outcome.count = etcd__status_response__pack(status, bytes);
        dfs_free(request.bytes);
        calls++;
    } while (!dfs_etcd_member_take(member, &outcome, now));
    dfs_etcd_member_close(member);
    return calls;
}

static void a_member_that_refuses_status_is_present_and_has_a_size(void **state)
{
    struct dfs_etcd_member member = {.url = NULL};

    (void)state;
    assert_int_equal(round_at(&member, NULL, 1), 4);
    assert_int_equal(round_at(&member, NULL, 2), 3);
    assert_true(member.is_present);
    assert_int_equal(member.bytes, 20480);
    assert_int_equal(member.quota_bytes, UINT64_C(2) << 30);
    assert_int_equal(round_at(&member, NULL, 1 + DFS_ETCD_METRICS_EVERY_NS), 4);
}

static void a_status_with_a_quota_needs_no_metrics(void **state)
{
    struct dfs_etcd_member member = {.url = NULL};
    Etcd__StatusResponse status;

    (void)state;
    etcd__status_response__init(&status);
    status.db_size = 10;
    status.db_size_quota = 100;
    assert_int_equal(round_at(&member, &status, 1), 3);
    assert_int_equal(member.bytes, 10);
    assert_int_equal(member.quota_bytes, 100);
}

static void a_full_member_counts_and_a_corrupt_one_does_not(void **state)
{
    char full[] = "memberID:1 alarm:NOSPACE";
    char corrupt[] = "memberID:1 alarm:CORRUPT";
    char *errors[] = {full, corrupt};
    struct dfs_etcd_member member = {.url = NULL};
    Etcd__StatusResponse status;

    (void)state;
    etcd__status_response__init(&status);
    status.errors = errors;
    status.n_errors = 1;
    (void)round_at(&member, &status, 1);
    assert_true(member.is_present);
    status.n_errors = 2;
    (void)round_at(&member, &status, 2);
    assert_false(member.is_present);
    assert_string_equal(member.words, "etcd at https://e1: memberID:1 alarm:CORRUPT");
}

static void a_release_with_stale_reads_is_named(void **state)
{
    char rows[][2][16] = {{"3.4.41", "3.4.41"},    {"3.4.42", ""}, {"3.5.16", "3.5.16"}, {"3.5.28", ""},
                          {"3.6.0-rc.3", "3.6.0"}, {"3.6.9", ""},  {"3.7.0", ""},        {"", ""}};
    struct dfs_etcd_member member = {.url = NULL};
    Etcd__StatusResponse status;

    (void)state;
    etcd__status_response__init(&status);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        status.version = rows[i][0];
        (void)round_at(&member, &status, 1);
        assert_true(member.is_present);
        assert_string_equal(member.flawed_release, rows[i][1]);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_member_that_refuses_status_is_present_and_has_a_size),
                                       cmocka_unit_test(a_release_with_stale_reads_is_named),
                                       cmocka_unit_test(a_status_with_a_quota_needs_no_metrics),
                                       cmocka_unit_test(a_full_member_counts_and_a_corrupt_one_does_not)};

    return cmocka_run_group_tests_name("etcd/member", tests, NULL, NULL);
}
