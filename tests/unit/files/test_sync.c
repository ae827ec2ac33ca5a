/* fsync covers the whole file, also what another host has stored with durability "async". */
#include "tests/support/files_test.h"

static uint8_t bytes[50000];

/* Only bob's host stores without a sync. */
static void bob_stores_async(void)
{
    struct host_file file;

    r.config.bounds.whole = 1000;
    files_rig_start(&r);
    host_crash(bob);
    bob->config.durability = DFS_DURABILITY_ASYNC;
    host_restart(bob);
    bytes_make(bytes, sizeof bytes, 1);
    assert_ok(host_open(bob, "table", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, bytes, sizeof bytes));
    assert_ok(host_close(&file));
}

static void assert_survives_a_power_failure(void)
{
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_host_crash(r.cluster->data[i].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_host_restart(r.cluster->data[i].host);
    assert_stored(bob, "table", bytes, sizeof bytes);
}

static void a_sync_without_a_change_covers_the_file(void **state)
{
    struct host_file file;

    (void)state;
    bob_stores_async();
    assert_ok(host_open(ann, "table", RIG_WRITES, &file));
    assert_ok(host_sync(&file));
    assert_ok(host_close(&file));
    assert_survives_a_power_failure();
}

/* Her close is durable by the cluster's default, so metadata must not let it keep his blocks. */
static void a_durable_close_of_a_small_change_covers_the_file(void **state)
{
    struct host_file file;

    (void)state;
    bob_stores_async();
    bytes[20000] ^= 1;
    assert_ok(host_open(ann, "table", RIG_WRITES, &file));
    assert_ok(host_write(&file, 20000, bytes + 20000, 1));
    assert_ok(host_close(&file));
    assert_survives_a_power_failure();
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_both_unstarted(a_sync_without_a_change_covers_the_file),
        test_both_unstarted(a_durable_close_of_a_small_change_covers_the_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
