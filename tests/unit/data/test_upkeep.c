/* REMOVE_BLOCK, VERIFY and the scrub. */
#include "core/base/crc32c.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT 300000u

static uint8_t bytes[COUNT];

static void up(struct data_rig *r, unsigned blocks, dfs_duration_ns scrub_interval_ns)
{
    rig_init(r);
    r->config.scrub_interval_ns = scrub_interval_ns;
    rig_start(r);
    rig_join(r);
    rig_fill(bytes, COUNT, 7);
    for (unsigned i = 0; i < blocks; i++) {
        const struct dfs_block_id block = rig_block(i);

        rig_store(r, &block, bytes, COUNT);
    }
    fake_forget(&r->f);
}

static struct fake_file *file_of(struct data_rig *r, unsigned number)
{
    const struct dfs_block_id block = rig_block(number);
    char name[DFS_FILE_NAME_BYTES_MAX];

    rig_name(&block, name);
    return fake_disk_file(&r->f, name);
}

static void order_removal(struct data_rig *r, const unsigned *numbers, uint32_t count)
{
    struct dfs_w_removal removals[16];
    const struct dfs_m_remove_block message = {
        .is_extended = true, .heartbeat = UINT64_MAX, .blocks = removals, .blocks_count = count};

    for (uint32_t i = 0; i < count; i++) {
        const struct dfs_block_id block = rig_block(numbers[i]);

        removals[i] = (struct dfs_w_removal){.block = {.file = block.file, .index = block.index, .generation = 1},
                                             .reason = DFS_REMOVE_DELETED};
    }
    fake_receive(&r->f, r->control, 600, DFS_MSG_REMOVE_BLOCK, &message, NULL, 0);
}

static void expect_removed(struct data_rig *r, const enum dfs_status *statuses, uint32_t count)
{
    const struct fake_message m = fake_expect(&r->f, r->control, DFS_MSG_REMOVE_DONE);

    assert_int_equal(m.request, 600);
    assert_int_equal(m.body->remove_done.blocks_count, count);
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(m.body->remove_done.blocks[i].status, statuses[i]);
}

/* The answer depends on the disk, not on the index. */
static void test_a_file_missing_in_the_index_is_removed(void **state)
{
    struct data_rig r;
    const struct dfs_block_id block = rig_block(7);
    const unsigned numbers[] = {7};
    const enum dfs_status failed[] = {DFS_IO}, done[] = {DFS_OK};
    char name[DFS_FILE_NAME_BYTES_MAX];

    (void)state;
    up(&r, 1, 0);
    rig_name(&block, name);
    fake_disk_put(&r.f, name, "left by an earlier life", 23);
    fake_disk_fail(&r.f, DFS_DISK_REMOVE, 0, 1, DFS_IO);
    order_removal(&r, numbers, 1);
    fake_disk_run(&r.f);
    expect_removed(&r, failed, 1);
    order_removal(&r, numbers, 1);
    fake_disk_run(&r.f);
    expect_removed(&r, done, 1);
    assert_null(fake_disk_file(&r.f, name));
    rig_close(&r);
}

static void test_removal_of_a_block_in_use_is_refused(void **state)
{
    struct data_rig r;
    const unsigned numbers[] = {0, 1, 5};
    const enum dfs_status statuses[] = {DFS_REFUSED, DFS_OK, DFS_REFUSED};
    const struct dfs_block_id source = rig_block(0);
    const struct dfs_block_id target = rig_block(5);
    const unsigned order[] = {0};
    struct dfs_w_replica replicas[DFS_REPLICAS_MAX];
    struct dfs_m_copy copy = {.target_addr = {.port = 7000}};
    struct dfs_w_grant grant;

    (void)state;
    up(&r, 2, 0);
    copy.order = rig_order(&r, &source, COUNT, dfs_crc32c(0, bytes, COUNT), 0, 2);
    fake_receive(&r.f, r.control, 1, DFS_MSG_COPY, &copy, NULL, 0);
    grant = rig_grant(&r, &target, DFS_GRANT_WRITE, order, 1, replicas);
    (void)rig_write_header(&r, rig_client(&r), &grant, 1, 0, COUNT);
    order_removal(&r, numbers, 3);
    fake_disk_run(&r.f);
    (void)fake_expect(&r.f, r.control, DFS_MSG_BLOCK_EVENTS);
    expect_removed(&r, statuses, 3);
    assert_non_null(file_of(&r, 0));
    assert_int_equal(rig_metric(&r, "removes_refused"), 2);
    rig_close(&r);
}

/* The order was for the corrupt replica that this one has replaced. */
static void test_a_rewritten_replica_is_not_removed_as_corrupt(void **state)
{
    const struct dfs_block_id block = rig_block(0);
    struct dfs_w_removal removal = {.block = {.file = block.file, .index = block.index, .generation = 1},
                                    .reason = DFS_REMOVE_BAD};
    const struct dfs_m_remove_block order = {
        .is_extended = true, .heartbeat = UINT64_MAX, .blocks = &removal, .blocks_count = 1};
    const enum dfs_status refused[] = {DFS_REFUSED};
    struct data_rig r;

    (void)state;
    up(&r, 1, 0);
    fake_receive(&r.f, r.control, 600, DFS_MSG_REMOVE_BLOCK, &order, NULL, 0);
    fake_disk_run(&r.f);
    expect_removed(&r, refused, 1);
    /* A rejoin may have lost the report of the new replica, so it is repeated. */
    rig_status(&r, 0, DFS_STALE_INCARNATION);
    for (unsigned ms = 0; fake_connected(&r.f) == r.control && ms < 10000; ms++)
        fake_pass(&r.f, DFS_MILLISECONDS);
    r.control = fake_connected(&r.f);
    while (fake_datagram_out(&r.f) != NULL) /* heartbeats of the old incarnation */
        continue;
    r.incarnations[0]++;
    rig_join(&r);
    fake_receive(&r.f, r.control, 600, DFS_MSG_REMOVE_BLOCK, &order, NULL, 0);
    fake_disk_run(&r.f);
    expect_removed(&r, refused, 1);
    const struct dfs_m_block_events events = fake_expect(&r.f, r.control, DFS_MSG_BLOCK_EVENTS).body->block_events;

    assert_int_equal(events.changes_count, 2);
    assert_int_equal(events.changes[0].kind, DFS_CHANGE_REMOVED);
    assert_int_equal(events.changes[1].kind, DFS_CHANGE_ADDED);
    assert_non_null(file_of(&r, 0));
    rig_close(&r);
}

static void test_removed_block_is_not_read(void **state)
{
    struct data_rig r;
    const unsigned numbers[] = {0};
    const struct dfs_block_id block = rig_block(0);
    uint8_t *got = malloc(COUNT);
    struct dfs_m_block_end end;
    dfs_conn conn;
    uint32_t request;

    (void)state;
    up(&r, 1, 0);
    conn = rig_client(&r);
    request = rig_read(&r, conn, &block, 0, COUNT);
    (void)fake_disk_one(&r.f); /* the footer was read */
    order_removal(&r, numbers, 1);
    (void)rig_read(&r, conn, &block, 0, COUNT);
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_BLOCK_END).body->block_end.status, DFS_BLOCK_MISSING);
    fake_disk_run(&r.f);
    (void)rig_collect(&r, conn, request, 0, got, COUNT, &end);
    assert_int_equal(end.status, DFS_BLOCK_MISSING);
    /* the block was removed by order, so it is not reported as bad */
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 0);
    free(got);
    rig_close(&r);
}

/* VERIFY ------------------------------------------------------------------------------------------------- */

static enum dfs_status verify(struct data_rig *r, unsigned number, uint32_t length, uint32_t crc)
{
    const struct dfs_block_id block = rig_block(number);
    const struct dfs_m_verify message = {.operation = r->nodes[3],
                                         .block = {.file = block.file, .index = block.index, .generation = 1},
                                         .length_bytes = length,
                                         .crc32c = crc};
    struct fake_message m;

    fake_receive(&r->f, r->control, 700, DFS_MSG_VERIFY, &message, NULL, 0);
    fake_disk_run(&r->f);
    m = fake_expect(&r->f, r->control, DFS_MSG_VERIFY_DONE);
    assert_int_equal(m.request, 700);
    assert_memory_equal(&m.body->verify_done.operation, &r->nodes[3], DFS_ID_BYTES);
    assert_int_equal(m.body->verify_done.block.index, number);
    return (enum dfs_status)m.body->verify_done.status;
}

static void test_verify_reads_the_whole_block(void **state)
{
    struct data_rig r;
    uint32_t crc;

    (void)state;
    up(&r, 2, 0);
    crc = dfs_crc32c(0, bytes, COUNT);
    assert_int_equal(verify(&r, 0, COUNT, crc), DFS_OK);
    assert_int_equal(verify(&r, 0, COUNT - 1, crc), DFS_BLOCK_CORRUPT);
    assert_int_equal(verify(&r, 9, COUNT, crc), DFS_BLOCK_MISSING);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 0);
    file_of(&r, 1)->bytes[COUNT - 1] ^= 1;
    assert_int_equal(verify(&r, 1, COUNT, crc), DFS_BLOCK_CORRUPT);
    assert_int_equal(fake_expect(&r.f, r.control, DFS_MSG_BLOCK_EVENTS).body->block_events.changes[0].kind,
                     DFS_CHANGE_BAD);
    file_of(&r, 1)->bytes[COUNT - 1] ^= 1;
    assert_int_equal(verify(&r, 1, COUNT, crc), DFS_OK); /* read again, not taken from memory */
    fake_forget(&r.f);
    assert_int_equal(verify(&r, 0, COUNT, crc + 1), DFS_BLOCK_CORRUPT); /* whole, but with other bytes */
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 1);        /* so a repair may overwrite it */
    assert_int_equal(rig_metric(&r, "memory_bytes"), 0);
    rig_close(&r);
}

static void test_number_of_verifications_is_limited(void **state)
{
    struct data_rig r;
    const struct dfs_block_id block = rig_block(0);
    const struct dfs_m_verify message = {.block = {.file = block.file, .index = 0, .generation = 1},
                                         .length_bytes = COUNT};

    (void)state;
    up(&r, 1, 0);
    for (unsigned i = 0; i < 8; i++)
        fake_receive(&r.f, r.control, i, DFS_MSG_VERIFY, &message, NULL, 0);
    assert_int_equal(fake_sent(&r.f, r.control).number, 0);
    fake_receive(&r.f, r.control, 8, DFS_MSG_VERIFY, &message, NULL, 0);
    assert_int_equal(fake_expect(&r.f, r.control, DFS_MSG_VERIFY_DONE).body->verify_done.status, DFS_UNAVAILABLE);
    rig_close(&r);
}

/* Scrub -------------------------------------------------------------------------------------------------- */

static void test_scrub_skips_no_block_after_removals(void **state)
{
    struct data_rig r;
    const unsigned all[] = {0, 1, 2};

    (void)state;
    up(&r, 3, 30 * DFS_SECONDS);
    /* Each block is removed while the scrub reads it. */
    while (rig_metric(&r, "blocks") > 0) {
        fake_until(&r.f, r.f.deadline, false);
        if (fake_disk_pending(&r.f, 0) != NULL && fake_disk_pending(&r.f, 0)->op.verb == DFS_DISK_READ &&
            strcmp(fake_disk_pending(&r.f, 0)->name, "marker") != 0) {
            (void)fake_disk_one(&r.f);
            order_removal(&r, all, 3);
        }
        rig_keep_alive(&r, DFS_MILLISECONDS);
    }
    rig_keep_alive(&r, 60 * DFS_SECONDS);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 0);
    assert_true(fake_traces(&r.f, DFS_TRACE_SCRUB_DONE) >= 1);
    rig_close(&r);
}

/* The pass has finished block 1 when blocks 1 and 2 are removed and another one is added. */
static void test_scrub_continues_where_it_stopped(void **state)
{
    struct data_rig r;
    const unsigned gone[] = {1, 2};
    const struct dfs_block_id late = rig_block(6);

    (void)state;
    up(&r, 6, 60 * DFS_SECONDS);
    rig_keep_alive(&r, 21 * DFS_SECONDS);
    assert_int_equal(rig_metric(&r, "scrub_blocks"), 2);
    order_removal(&r, gone, 2);
    rig_keep_alive(&r, DFS_MILLISECONDS);
    assert_int_equal(rig_metric(&r, "removes_done"), 2);
    fake_forget(&r.f);
    rig_store(&r, &late, bytes, COUNT);
    fake_forget(&r.f);
    for (unsigned i = 3; i <= 6; i++)
        file_of(&r, i)->bytes[70000] ^= 1; /* so that each block that is read gets reported */
    rig_keep_alive(&r, 40 * DFS_SECONDS);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_SCRUB_DONE), 1);
    assert_int_equal(fake_trace_last(&r.f, DFS_TRACE_SCRUB_DONE)->a, 6);
    assert_int_equal(fake_trace_last(&r.f, DFS_TRACE_SCRUB_DONE)->b, 4);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 4);
    assert_int_equal(fake_trace_last(&r.f, DFS_TRACE_BLOCK_BAD)->block.index, 6);
    rig_close(&r);
}

static void test_scrub_without_blocks_is_done_each_interval(void **state)
{
    struct data_rig r;

    (void)state;
    up(&r, 0, 10 * DFS_SECONDS);
    rig_keep_alive(&r, 35 * DFS_SECONDS);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_SCRUB_DONE), 3);
    rig_close(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_missing_in_the_index_is_removed),
        cmocka_unit_test(test_removal_of_a_block_in_use_is_refused),
        cmocka_unit_test(test_a_rewritten_replica_is_not_removed_as_corrupt),
        cmocka_unit_test(test_removed_block_is_not_read),
        cmocka_unit_test(test_verify_reads_the_whole_block),
        cmocka_unit_test(test_number_of_verifications_is_limited),
        cmocka_unit_test(test_scrub_skips_no_block_after_removals),
        cmocka_unit_test(test_scrub_continues_where_it_stopped),
        cmocka_unit_test(test_scrub_without_blocks_is_done_each_interval),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
