/* COPY, with the server as source, and BLOCK_COPY, with the server as target. */
#include "core/base/crc32c.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT 300000u

struct story {
    struct data_rig r;
    struct dfs_block_id block;
    uint8_t bytes[COUNT];
    uint32_t crc;
    struct dfs_id operation;
};

static struct story *up(bool stored)
{
    struct story *s = calloc(1, sizeof *s);

    rig_init(&s->r);
    rig_start(&s->r);
    rig_join(&s->r);
    s->block = rig_block(1);
    rig_fill(s->bytes, COUNT, 7);
    s->crc = dfs_crc32c(0, s->bytes, COUNT);
    if (stored)
        rig_store(&s->r, &s->block, s->bytes, COUNT);
    memset(s->operation.bytes, 0x77, DFS_ID_BYTES);
    fake_forget(&s->r.f);
    return s;
}

static void down(struct story *s)
{
    assert_int_equal(rig_metric(&s->r, "memory_bytes"), 0);
    assert_int_equal(rig_metric(&s->r, "copies_running"), 0);
    assert_int_equal(rig_metric(&s->r, "writes_running"), 0);
    rig_close(&s->r);
    free(s);
}

/* Source ------------------------------------------------------------------------------------------------- */

static void order_copy(struct story *s, const struct dfs_w_order *order)
{
    const struct dfs_m_copy message = {
        .operation = s->operation, .order = *order, .target_addr = s->r.addrs[order->target.bytes[0] - 0x10]};

    fake_receive(&s->r.f, s->r.control, 500, DFS_MSG_COPY, &message, NULL, 0);
}

static void expect_copy_done(struct story *s, enum dfs_status status, uint32_t receipts)
{
    const struct fake_message m = fake_expect(&s->r.f, s->r.control, DFS_MSG_COPY_DONE);

    assert_int_equal(m.request, 500);
    assert_memory_equal(&m.body->copy_done.operation, &s->operation, sizeof s->operation);
    assert_int_equal(m.body->copy_done.block.index, s->block.index);
    assert_int_equal(m.body->copy_done.status, status);
    assert_int_equal(m.body->copy_done.receipts_count, receipts);
}

static dfs_conn expect_target(struct story *s, uint32_t *ret_request)
{
    const dfs_conn conn = fake_connected(&s->r.f);
    struct fake_message m;

    assert_memory_equal(&fake_conn_of(&s->r.f, conn)->node, &s->r.nodes[2], DFS_ID_BYTES);
    fake_open(&s->r.f, conn);
    (void)fake_expect(&s->r.f, conn, DFS_MSG_HELLO);
    m = fake_expect(&s->r.f, conn, DFS_MSG_BLOCK_COPY);
    assert_memory_equal(&m.body->block_copy.order.target, &s->r.nodes[2], DFS_ID_BYTES);
    *ret_request = m.request;
    return conn;
}

static void answer(struct story *s, dfs_conn conn, uint32_t request, enum dfs_status status, uint32_t receipts)
{
    struct dfs_w_receipt receipt = {.block = {.file = s->block.file, .index = 1, .generation = 1},
                                    .length_bytes = COUNT,
                                    .crc32c = s->crc,
                                    .node = s->r.nodes[2],
                                    .incarnation = s->r.incarnations[2],
                                    .key_id = RIG_KEY_ID};
    const struct dfs_m_block_written message = {
        .block = receipt.block, .status = (uint8_t)status, .receipts = &receipt, .receipts_count = receipts};

    fake_receive(&s->r.f, conn, request, DFS_MSG_BLOCK_WRITTEN, &message, NULL, 0);
}

static void test_source_sends_its_copy_to_the_target(void **state)
{
    struct story *s = up(true);
    const struct dfs_w_order order = rig_order(&s->r, &s->block, COUNT, s->crc, 0, 2);
    struct fake_message m;
    uint32_t request, at = 0;
    dfs_conn target;

    (void)state;
    order_copy(s, &order);
    order_copy(s, &order); /* a repeated order gets one answer */
    fake_disk_run(&s->r.f);
    target = expect_target(s, &request);
    fake_sent_all(&s->r.f, target);
    while ((m = fake_sent(&s->r.f, target)).number == DFS_MSG_BLOCK_DATA) {
        assert_int_equal(m.request, request);
        assert_int_equal(m.body->block_data.offset, at);
        assert_memory_equal(m.bulk, s->bytes + at, m.bulk_count);
        at += (uint32_t)m.bulk_count;
    }
    assert_int_equal(at, COUNT);
    answer(s, target, request, DFS_OK, 1);
    expect_copy_done(s, DFS_OK, 1);
    assert_int_equal(fake_sent(&s->r.f, s->r.control).number, 0);
    down(s);
}

static void test_bad_copy_is_never_a_source(void **state)
{
    struct story *s = up(true);
    const struct dfs_w_order order = rig_order(&s->r, &s->block, COUNT, s->crc, 0, 2);
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct fake_message m;
    uint32_t request, at = 0;
    dfs_conn target;

    (void)state;
    rig_name(&s->block, name);
    fake_disk_file(&s->r.f, name)->bytes[200000] ^= 1;
    order_copy(s, &order);
    assert_true(fake_disk_one(&s->r.f)); /* the footer */
    target = expect_target(s, &request);
    fake_disk_run(&s->r.f);
    assert_true(fake_conn_of(&s->r.f, target)->closed);
    while ((m = fake_sent(&s->r.f, target)).number == DFS_MSG_BLOCK_DATA)
        at += (uint32_t)m.bulk_count;
    assert_in_range(at, 0, 200000);
    expect_copy_done(s, DFS_BLOCK_CORRUPT, 0);
    m = fake_expect(&s->r.f, s->r.control, DFS_MSG_BLOCK_EVENTS);
    assert_int_equal(m.body->block_events.changes[0].kind, DFS_CHANGE_BAD);
    order_copy(s, &order);
    expect_copy_done(s, DFS_BLOCK_CORRUPT, 0);
    down(s);
}

static void test_orders_for_another_server_are_refused(void **state)
{
    struct story *s = up(true);
    struct dfs_w_order order = rig_order(&s->r, &s->block, COUNT, s->crc, 0, 2);
    const struct dfs_block_id stranger = rig_block(77);

    (void)state;
    order.source_mac[0] ^= 1;
    order_copy(s, &order);
    expect_copy_done(s, DFS_GRANT_INVALID, 0);
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 1, 2);
    order_copy(s, &order);
    expect_copy_done(s, DFS_GRANT_INVALID, 0);
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 0, 0);
    order_copy(s, &order);
    expect_copy_done(s, DFS_GRANT_INVALID, 0);
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 0, 2);
    order.key_id = 2;
    order_copy(s, &order);
    expect_copy_done(s, DFS_GRANT_EXPIRED, 0);
    s->r.incarnations[0]--;
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 0, 2);
    s->r.incarnations[0]++;
    order_copy(s, &order);
    expect_copy_done(s, DFS_STALE_INCARNATION, 0);
    order = rig_order(&s->r, &s->block, COUNT - 1, s->crc, 0, 2);
    order_copy(s, &order);
    expect_copy_done(s, DFS_EXISTS, 0);
    order = rig_order(&s->r, &s->block, COUNT, s->crc ^ 1, 0, 2);
    order_copy(s, &order);
    fake_disk_run(&s->r.f);
    expect_copy_done(s, DFS_EXISTS, 0);
    s->block = stranger;
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 0, 2);
    order_copy(s, &order);
    expect_copy_done(s, DFS_BLOCK_MISSING, 0);
    down(s);
}

/* Target ------------------------------------------------------------------------------------------------- */

static uint32_t bring(struct story *s, dfs_conn conn, const struct dfs_w_order *order, const uint8_t *bytes,
                      size_t count)
{
    const struct dfs_m_block_copy message = {.order = *order};
    const uint32_t request = ++s->r.request;

    fake_receive(&s->r.f, conn, request, DFS_MSG_BLOCK_COPY, &message, NULL, 0);
    rig_frames(&s->r, conn, request, bytes, count, 0, count);
    fake_disk_run(&s->r.f);
    return request;
}

static enum dfs_status brought(struct story *s, dfs_conn conn, uint32_t request)
{
    const struct fake_message m = fake_expect(&s->r.f, conn, DFS_MSG_BLOCK_WRITTEN);

    assert_int_equal(m.request, request);
    assert_int_equal(m.body->block_written.receipts_count, m.body->block_written.status == DFS_OK);
    if (m.body->block_written.status == DFS_OK) {
        assert_true(rig_receipt_is_good(&s->r, &m.body->block_written.receipts[0], 0));
        assert_true(m.body->block_written.receipts[0].durable);
    }
    return (enum dfs_status)m.body->block_written.status;
}

static void test_target_refuses_bytes_that_do_not_match_the_order(void **state)
{
    struct story *s = up(false);
    const struct dfs_w_order order = rig_order(&s->r, &s->block, COUNT, s->crc, 1, 0);
    const dfs_conn conn = rig_peer(&s->r, 1);

    (void)state;
    s->bytes[9] ^= 1; /* every frame is valid, but these are other bytes */
    assert_int_equal(brought(s, conn, bring(s, conn, &order, s->bytes, COUNT)), DFS_BLOCK_CORRUPT);
    assert_int_equal(rig_metric(&s->r, "blocks"), 0);
    assert_int_equal(fake_disk_count(&s->r.f, ".tmp-"), 0);
    down(s);
}

static void test_target_accepts_only_the_source_of_the_order(void **state)
{
    struct story *s = up(false);
    struct dfs_w_order order = rig_order(&s->r, &s->block, COUNT, s->crc, 1, 0);
    const dfs_conn one = rig_peer(&s->r, 1);
    const dfs_conn two = rig_peer(&s->r, 2);
    const dfs_conn client = rig_client(&s->r);

    (void)state;
    assert_int_equal(brought(s, two, bring(s, two, &order, s->bytes, COUNT)), DFS_GRANT_INVALID);
    assert_int_equal(brought(s, client, bring(s, client, &order, s->bytes, COUNT)), DFS_GRANT_INVALID);
    order.target_mac[15] ^= 1;
    assert_int_equal(brought(s, one, bring(s, one, &order, s->bytes, COUNT)), DFS_GRANT_INVALID);
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 1, 2);
    assert_int_equal(brought(s, one, bring(s, one, &order, s->bytes, COUNT)), DFS_GRANT_INVALID);
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 1, 0);
    order.key_id++;
    assert_int_equal(brought(s, one, bring(s, one, &order, s->bytes, COUNT)), DFS_GRANT_EXPIRED);
    s->r.incarnations[0]--;
    order = rig_order(&s->r, &s->block, COUNT, s->crc, 1, 0);
    s->r.incarnations[0]++;
    assert_int_equal(brought(s, one, bring(s, one, &order, s->bytes, COUNT)), DFS_STALE_INCARNATION);
    down(s);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_source_sends_its_copy_to_the_target),
        cmocka_unit_test(test_bad_copy_is_never_a_source),
        cmocka_unit_test(test_orders_for_another_server_are_refused),
        cmocka_unit_test(test_target_refuses_bytes_that_do_not_match_the_order),
        cmocka_unit_test(test_target_accepts_only_the_source_of_the_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
