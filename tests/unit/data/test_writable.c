/*
 * A store that is read-only or has just filled up reports that. A disk that fails now and then does not count as
 * read-only.
 */
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define FOR_EVER 100000

static const enum dfs_disk_verb verbs[] = {DFS_DISK_CREATE, DFS_DISK_WRITE, DFS_DISK_SYNC, DFS_DISK_PUBLISH,
                                           DFS_DISK_SYNC_DIR};
#define VERBS (sizeof verbs / sizeof verbs[0])

static void up(struct data_rig *r)
{
    rig_init(r);
    rig_start(r);
    rig_join(r);
    fake_forget(&r->f);
}

static enum dfs_status write_one(struct data_rig *r, uint8_t number)
{
    const struct dfs_block_id block = rig_block(number);
    const dfs_conn conn = rig_client(r);
    uint8_t bytes[1000];

    rig_fill(bytes, sizeof bytes, number);
    (void)rig_write(r, conn, &block, bytes, sizeof bytes, 1);
    fake_disk_run(&r->f);
    return (enum dfs_status)fake_expect(&r->f, conn, DFS_MSG_BLOCK_WRITTEN).body->block_written.status;
}

static void a_store_that_cannot_be_written_offers_no_room(void **state)
{
    (void)state;
    for (size_t i = 0; i < VERBS; i++) {
        struct data_rig r;

        up(&r);
        assert_int_equal(write_one(&r, 1), DFS_OK);
        fake_disk_fail(&r.f, verbs[i], 0, FOR_EVER, DFS_IO);
        fake_forget(&r.f);
        assert_int_equal(write_one(&r, 2), DFS_IO);
        assert_int_equal(rig_heartbeat(&r).free_bytes, DFS_ROOM_NONE); /* at once, not only with the next heartbeat */
        assert_int_equal(rig_metric(&r, "write_refused"), 1);
        assert_int_equal(rig_metric(&r, "blocks"), 1); /* the server keeps it */

        /* Further writes are refused without using the disk. */
        const uint64_t created = r.f.disk_done[DFS_DISK_CREATE];

        assert_int_equal(write_one(&r, 3), DFS_IO);
        assert_int_equal(r.f.disk_done[DFS_DISK_CREATE], created);

        rig_keep_alive(&r, 11 * DFS_SECONDS);
        assert_int_equal(rig_metric(&r, "write_refused"), 1);
        r.f.faults_count = 0;
        rig_keep_alive(&r, 11 * DFS_SECONDS);
        fake_forget(&r.f);
        fake_pass(&r.f, RIG_INTERVAL);
        assert_true(rig_heartbeat(&r).free_bytes > 0);
        assert_int_equal(rig_metric(&r, "write_refused"), 0);
        assert_int_equal(fake_disk_count(&r.f, "probe"), 0);
        assert_int_equal(write_one(&r, 3), DFS_OK);
        rig_close(&r);
    }
}

/* The process lacks descriptors or memory. The client may try again, and the disk does not count as broken. */
static void lack_of_descriptors_does_not_make_a_store_read_only(void **state)
{
    (void)state;
    for (size_t i = 0; i < VERBS; i++) {
        struct data_rig r;

        if (verbs[i] == DFS_DISK_SYNC || verbs[i] == DFS_DISK_SYNC_DIR)
            continue; /* these need none */
        up(&r);
        fake_disk_fail(&r.f, verbs[i], 0, 50, DFS_UNAVAILABLE);
        for (uint8_t number = 1; number < 10; number++)
            assert_int_equal(write_one(&r, number), DFS_UNAVAILABLE);
        assert_int_equal(rig_metric(&r, "write_refused"), 0);
        assert_int_equal(rig_metric(&r, "disk_errors"), 0);
        r.f.faults_count = 0;
        assert_int_equal(write_one(&r, 1), DFS_OK);
        rig_close(&r);
    }
}

/* A disk that removes nothing leaves the files of the probe. They cause no further probe, and are removed later. */
static void the_next_probe_removes_the_file_of_the_last(void **state)
{
    struct data_rig r;

    (void)state;
    up(&r);
    fake_disk_fail(&r.f, DFS_DISK_REMOVE, 0, FOR_EVER, DFS_IO);
    fake_disk_fail(&r.f, DFS_DISK_SYNC, 0, 1, DFS_IO);
    assert_int_equal(write_one(&r, 1), DFS_IO);
    assert_true(r.f.disk_done[DFS_DISK_CREATE] < 10);
    assert_true(fake_disk_count(&r.f, "probe.tmp-") > 0);
    r.f.faults_count = 0;
    fake_disk_fail(&r.f, DFS_DISK_SYNC, 0, 1, DFS_IO);
    assert_int_equal(write_one(&r, 2), DFS_IO);
    assert_int_equal(fake_disk_count(&r.f, "probe.tmp-"), 0);
    assert_int_equal(write_one(&r, 3), DFS_OK);
    rig_close(&r);
}

static void a_full_disk_is_reported_at_once(void **state)
{
    struct data_rig r;

    (void)state;
    up(&r);
    r.f.disk_free_bytes = 10; /* another program has used the room; the next check is ten seconds away */
    assert_int_equal(write_one(&r, 1), DFS_NO_SPACE);
    assert_int_equal(rig_heartbeat(&r).free_bytes, 10);
    assert_int_equal(rig_metric(&r, "write_refused"), 0);
    rig_close(&r);
}

/* Servers usually fill up to the reserve. Metadata learns of it with the first refused write, not with each one. */
static void a_full_server_reports_it_once(void **state)
{
    struct dfs_m_heartbeat beat;
    struct data_rig r;

    (void)state;
    up(&r);
    r.f.disk_free_bytes = 50000000 + 1500; /* the reserve, and one more block */
    rig_keep_alive(&r, 11 * DFS_SECONDS);
    fake_forget(&r.f);
    assert_int_equal(write_one(&r, 1), DFS_OK);
    assert_false(rig_heartbeat_sent(&r, &beat));
    assert_int_equal(write_one(&r, 2), DFS_NO_SPACE);
    assert_true(rig_heartbeat(&r).free_bytes < 50000000 + 1000);
    assert_int_equal(write_one(&r, 3), DFS_NO_SPACE);
    assert_false(rig_heartbeat_sent(&r, &beat));
    rig_close(&r);
}

static void a_disk_that_was_full_for_a_moment_has_room_a_second_later(void **state)
{
    struct data_rig r;
    uint64_t room;
    dfs_time_ns since;

    (void)state;
    up(&r);
    room = r.f.disk_free_bytes;
    r.f.disk_free_bytes = 10;
    assert_int_equal(write_one(&r, 1), DFS_NO_SPACE);
    assert_int_equal(rig_heartbeat(&r).free_bytes, 10);
    r.f.disk_free_bytes = room;
    since = r.f.mono;
    while (r.f.datagrams_at == r.f.datagrams_count || rig_heartbeat(&r).free_bytes == 10)
        fake_pass(&r.f, DFS_MILLISECONDS);
    assert_true(r.f.mono - since <= 1001 * DFS_MILLISECONDS);
    assert_int_equal(write_one(&r, 1), DFS_OK);
    rig_close(&r);
}

/* No byte is free, but the disk accepts writes. That differs from a read-only store. */
static void a_full_disk_does_not_count_as_broken(void **state)
{
    struct data_rig r;

    (void)state;
    up(&r);
    r.f.disk_free_bytes = 0;
    assert_int_equal(write_one(&r, 1), DFS_NO_SPACE);
    assert_int_equal(rig_heartbeat(&r).free_bytes, DFS_ROOM_FULL);
    rig_close(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_store_that_cannot_be_written_offers_no_room),
        cmocka_unit_test(lack_of_descriptors_does_not_make_a_store_read_only),
        cmocka_unit_test(the_next_probe_removes_the_file_of_the_last),
        cmocka_unit_test(a_full_disk_is_reported_at_once),
        cmocka_unit_test(a_full_server_reports_it_once),
        cmocka_unit_test(a_disk_that_was_full_for_a_moment_has_room_a_second_later),
        cmocka_unit_test(a_full_disk_does_not_count_as_broken),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
