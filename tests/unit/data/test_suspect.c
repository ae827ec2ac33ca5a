/* Replicas that must not count as good after a restart: unsynced ones, damaged ones, and those that readers reject. */
#include "core/base/crc32c.h"
#include "core/data/data_internal.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define COUNT 1000u

static struct data_rig r;
static uint8_t bytes[COUNT];

static int set_up(void **state)
{
    (void)state;
    rig_init(&r);
    r.config.scrub_interval_ns = 0;
    rig_start(&r);
    rig_join(&r);
    rig_fill(bytes, COUNT, 7);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rig_close(&r);
    return 0;
}

static void store(unsigned number, enum dfs_durability durability)
{
    const struct dfs_block_id block = rig_block(number);
    const dfs_conn conn = rig_client(&r);
    struct dfs_w_replica replicas[DFS_REPLICAS_MAX];
    const struct dfs_m_block_write write = {
        .grant = rig_grant(&r, &block, DFS_GRANT_WRITE, (const unsigned[]){0}, 1, replicas),
        .attempt = 1,
        .length_bytes = COUNT,
        .durability = (uint8_t)durability};

    fake_receive(&r.f, conn, 1, DFS_MSG_BLOCK_WRITE, &write, NULL, 0);
    rig_frames(&r, conn, 1, bytes, COUNT, 0, COUNT);
    fake_disk_run(&r.f);
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_BLOCK_WRITTEN).body->block_written.status, DFS_OK);
    fake_closed(&r.f, conn, DFS_OK);
    data_control_tell(&r.data->control);
    fake_forget(&r.f);
}

static struct fake_file *file_of(unsigned number)
{
    const struct dfs_block_id block = rig_block(number);
    char name[DFS_FILE_NAME_BYTES_MAX];

    rig_name(&block, name);
    return fake_disk_file(&r.f, name);
}

static enum dfs_status read_one(unsigned number)
{
    const struct dfs_block_id block = rig_block(number);
    const dfs_conn conn = rig_client(&r);
    struct dfs_m_block_end end;
    uint8_t got[COUNT];

    (void)rig_collect(&r, conn, rig_read(&r, conn, &block, 0, COUNT), 0, got, COUNT, &end);
    return (enum dfs_status)end.status;
}

/* Metadata hears that this block, and no other, is bad. */
static void expect_bad(unsigned number, enum dfs_status why)
{
    const struct dfs_m_block_events *events = &fake_expect(&r.f, r.control, DFS_MSG_BLOCK_EVENTS).body->block_events;

    assert_int_equal(events->changes_count, 1);
    assert_int_equal(events->changes[0].kind, DFS_CHANGE_BAD);
    assert_int_equal(events->changes[0].block.index, number);
    assert_int_equal(events->changes[0].crc32c, why);
}

static void restart_and_join(void)
{
    rig_restart(&r, false);
    fake_open(&r.f, r.control);
    rig_joined(&r, r.incarnations[0] + 1);
    (void)fake_expect(&r.f, r.control, DFS_MSG_INVENTORY);
    (void)fake_expect(&r.f, r.control, DFS_MSG_INVENTORY_END);
}

static void a_sync_does_not_cover_a_block_that_comes_during_it(void **state)
{
    (void)state;
    store(0, DFS_DURABILITY_ASYNC);
    rig_keep_alive(&r, DATA_UNSYNCED_NS - DFS_MILLISECONDS);
    fake_until(&r.f, r.f.mono + 2 * DFS_MILLISECONDS, false);
    assert_int_equal(r.data->unsynced.pending, 1);
    assert_true(file_of(0)->suspect);
    const struct dfs_block_id late = rig_block(1);

    data_block_added(&r.data->store.index, &late, COUNT, 0, false, (struct data_place){0});
    fake_disk_run(&r.f);
    assert_false(file_of(0)->suspect);
    assert_false(data_block_find(&r.data->store.index, &late)->durable);
}

static void reject(unsigned number)
{
    const struct dfs_block_id id = rig_block(number);
    struct dfs_w_block block = data_w_block(&id);
    const struct dfs_m_position position = {.rejected = &block, .rejected_count = 1};

    fake_receive(&r.f, r.control, 0, DFS_MSG_POSITION, &position, NULL, 0);
    fake_disk_run(&r.f);
}

static void a_rejected_block_is_served_and_reported_after_a_restart(void **state)
{
    (void)state;
    store(0, DFS_DURABILITY_SYNC);
    store(1, DFS_DURABILITY_SYNC);
    reject(1);
    reject(2); /* the server does not have it */
    expect_bad(1, DFS_BLOCK_LOST);
    assert_int_equal(read_one(1), DFS_OK);
    restart_and_join();
    expect_bad(1, DFS_BLOCK_LOST);
    assert_int_equal(rig_metric(&r, "files_foreign"), 0);
}

static void a_rejected_block_is_overwritten_though_its_checksums_match(void **state)
{
    static const uint8_t polynomial[] = {0xf1, 0x76, 0xec, 0x05, 0x01};

    (void)state;
    store(0, DFS_DURABILITY_SYNC);
    for (size_t i = 0; i < sizeof polynomial; i++)
        file_of(0)->bytes[i] ^= polynomial[i];
    assert_int_equal(dfs_crc32c(0, file_of(0)->bytes, COUNT), dfs_crc32c(0, bytes, COUNT));
    reject(0);
    store(0, DFS_DURABILITY_SYNC);
    assert_memory_equal(file_of(0)->bytes, bytes, COUNT);
    assert_int_equal(fake_disk_count(&r.f, ".rejected"), 0);
}

static void a_slow_verification_delays_the_join_only_briefly(void **state)
{
    const struct fake_op *op;
    dfs_conn old_control;

    (void)state;
    store(0, DFS_DURABILITY_ASYNC);
    old_control = r.control;
    dfs_data_free(r.data);
    fake_disk_crash(&r.f);
    r.config.fresh_store = false;
    r.data = dfs_data_new(&r.config, &r.f.env);
    fake_attach(&r.f, r.data, r.f.step);
    fake_step(&r.f, &(struct dfs_event){.kind = DFS_EV_START});
    while ((op = fake_disk_pending(&r.f, 0)) != NULL && strcmp(op->name, file_of(0)->name) != 0)
        (void)fake_disk_one(&r.f);
    fake_until(&r.f, r.f.mono + DATA_UNSYNCED_JOIN_NS - 1, false);
    assert_int_equal(fake_connected(&r.f), old_control);
    fake_until(&r.f, r.f.mono + 1, false);
    assert_int_not_equal(fake_connected(&r.f), old_control);
    assert_int_equal(rig_metric(&r, "unsynced_verified"), 0);
    fake_disk_run(&r.f);
    assert_int_equal(rig_metric(&r, "unsynced_verified"), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_sync_does_not_cover_a_block_that_comes_during_it),
        TEST(a_rejected_block_is_served_and_reported_after_a_restart),
        TEST(a_rejected_block_is_overwritten_though_its_checksums_match),
        TEST(a_slow_verification_delays_the_join_only_briefly),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
