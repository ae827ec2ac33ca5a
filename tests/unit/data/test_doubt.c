/* Unreadable copies are kept, read again, and reported as unreadable. */
#include "core/base/crc32c.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define COUNT 1000u
#define FOR_EVER 1000000

static uint8_t bytes[COUNT];
static uint8_t got[COUNT];

static void up(struct data_rig *r, unsigned blocks)
{
    rig_init(r);
    r->config.scrub_interval_ns = 0;
    rig_start(r);
    rig_join(r);
    rig_fill(bytes, COUNT, 7);
    for (unsigned i = 0; i < blocks; i++) {
        const struct dfs_block_id block = rig_block(i);

        rig_store(r, &block, bytes, COUNT);
    }
    fake_forget(&r->f);
}

static enum dfs_status read_one(struct data_rig *r, unsigned number)
{
    const struct dfs_block_id block = rig_block(number);
    const dfs_conn conn = rig_client(r);
    struct dfs_m_block_end end;

    (void)rig_collect(r, conn, rig_read(r, conn, &block, 0, COUNT), 0, got, COUNT, &end);
    if (end.status == DFS_OK)
        assert_memory_equal(got, bytes, COUNT);
    return (enum dfs_status)end.status;
}

/* The next message to metadata, apart from reports of the server's condition. */
static struct fake_message next_report(struct data_rig *r)
{
    struct fake_message m = fake_sent(&r->f, r->control);

    while (m.number == DFS_MSG_CONDITION || m.number == DFS_MSG_REHEARSED)
        m = fake_sent(&r->f, r->control);
    return m;
}

/* Returns the next change that metadata gets. */
static struct dfs_w_change expect_change(struct data_rig *r, enum dfs_change kind, unsigned number)
{
    static struct dfs_m_block_events events;
    static struct dfs_w_change changes[16];
    static uint32_t at;

    if (at == events.changes_count) {
        const struct fake_message m = next_report(r);

        assert_int_equal(m.number, DFS_MSG_BLOCK_EVENTS);
        events = m.body->block_events;
        assert_in_range(events.changes_count, 1, 16);
        memcpy(changes, events.changes, events.changes_count * sizeof changes[0]);
        at = 0;
    }
    assert_int_equal(changes[at].kind, kind);
    assert_int_equal(changes[at].block.index, number);
    assert_int_equal(changes[at].length_bytes, COUNT);
    return changes[at++];
}

static void expect_silence(struct data_rig *r)
{
    assert_int_equal(next_report(r).number, 0);
    assert_int_equal(fake_traces(&r->f, DFS_TRACE_BLOCK_BAD), 0);
}

static void copies_stay_good_when_the_disk_is_away_for_a_moment(void **state)
{
    static const enum dfs_status reasons[] = {DFS_IO, DFS_UNAVAILABLE};

    (void)state;
    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        struct data_rig r;

        up(&r, 2);
        fake_disk_fail(&r.f, DFS_DISK_READ, 0, FOR_EVER, reasons[i]);
        for (unsigned number = 0; number < 2; number++)
            assert_int_equal(read_one(&r, number), reasons[i]);
        r.f.faults_count = 0;
        assert_int_equal(read_one(&r, 0), DFS_OK); /* the next reader gets the block */
        rig_keep_alive(&r, 100 * DFS_SECONDS);
        expect_silence(&r);
        rig_close(&r);
    }
}

static void lack_of_descriptors_does_not_make_a_copy_bad(void **state)
{
    struct data_rig r;

    (void)state;
    up(&r, 1);
    fake_disk_fail(&r.f, DFS_DISK_READ, 0, 2, DFS_IO);
    assert_int_equal(read_one(&r, 0), DFS_IO);
    r.f.faults_count = 0;
    fake_disk_fail(&r.f, DFS_DISK_READ, 0, FOR_EVER, DFS_UNAVAILABLE);
    rig_keep_alive(&r, 1000 * DFS_SECONDS);
    expect_silence(&r);
    rig_close(&r);
}

/* One failed read and one wrong checksum are not two wrong checksums. */
static void a_copy_is_bad_only_after_two_wrong_checksums(void **state)
{
    struct data_rig r;
    const struct dfs_block_id block = rig_block(0);
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_m_block_end end;

    (void)state;
    up(&r, 1);
    rig_name(&block, name);
    const dfs_conn conn = rig_client(&r);

    fake_disk_fail(&r.f, DFS_DISK_READ, 0, 1, DFS_IO);
    const uint32_t request = rig_read(&r, conn, &block, 0, COUNT);

    (void)fake_disk_one(&r.f);
    fake_disk_file(&r.f, name)->bytes[7] ^= 1;
    (void)fake_disk_one(&r.f);
    fake_disk_file(&r.f, name)->bytes[7] ^= 1;
    assert_int_equal(rig_collect(&r, conn, request, 0, got, COUNT, &end), COUNT);
    assert_int_equal(end.status, DFS_OK);
    expect_silence(&r);
    rig_close(&r);
}

static void a_new_incarnation_reports_unreadable_copies_again(void **state)
{
    struct data_rig r;

    (void)state;
    up(&r, 2);
    fake_disk_fail(&r.f, DFS_DISK_READ, 0, FOR_EVER, DFS_IO);
    assert_int_equal(read_one(&r, 1), DFS_IO);
    rig_keep_alive(&r, 40 * DFS_SECONDS);
    (void)expect_change(&r, DFS_CHANGE_BAD, 1);
    rig_status(&r, 0, DFS_STALE_INCARNATION);
    fake_pass(&r.f, 2 * RIG_INTERVAL);
    r.control = fake_connected(&r.f);
    fake_open(&r.f, r.control);
    rig_joined(&r, 101);
    assert_int_equal(fake_expect(&r.f, r.control, DFS_MSG_INVENTORY).body->inventory.blocks_count, 2);
    (void)fake_expect(&r.f, r.control, DFS_MSG_INVENTORY_END);
    assert_int_equal(expect_change(&r, DFS_CHANGE_BAD, 1).crc32c, DFS_IO);
    rig_close(&r);
}

/* This happens in a cluster without another server for a replacement. */
static void an_unreadable_copy_is_replaced_by_a_new_write(void **state)
{
    struct data_rig r;
    const struct dfs_block_id block = rig_block(0);

    (void)state;
    up(&r, 1);
    fake_disk_fail(&r.f, DFS_DISK_READ, 0, 2, DFS_IO);
    assert_int_equal(read_one(&r, 0), DFS_IO);
    r.f.faults_count = 0;
    const dfs_conn conn = rig_client(&r);

    (void)rig_write(&r, conn, &block, bytes, COUNT, 2);
    fake_disk_run(&r.f);
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_BLOCK_WRITTEN).body->block_written.status, DFS_OK);
    (void)expect_change(&r, DFS_CHANGE_REMOVED, 0);
    (void)expect_change(&r, DFS_CHANGE_ADDED, 0);
    rig_keep_alive(&r, 100 * DFS_SECONDS);
    expect_silence(&r); /* all copies are certain again */
    rig_close(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_stay_good_when_the_disk_is_away_for_a_moment),
        cmocka_unit_test(lack_of_descriptors_does_not_make_a_copy_bad),
        cmocka_unit_test(a_copy_is_bad_only_after_two_wrong_checksums),
        cmocka_unit_test(a_new_incarnation_reports_unreadable_copies_again),
        cmocka_unit_test(an_unreadable_copy_is_replaced_by_a_new_write),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
