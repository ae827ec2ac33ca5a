/* Two metadata servers: the data server finds the active one, and obeys only that. */
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define FIRST 6000 /* their ports */
#define SECOND 6001
#define MS DFS_MILLISECONDS

static void start_two(struct data_rig *r)
{
    rig_init(r);
    r->config.others.count = 1;
    r->config.others.at[0].addr = r->config.meta;
    r->config.others.at[0].addr.port = SECOND;
    rig_start(r);
}

/* The server has a connection to this metadata server now, and has sent it this message. Returns its request. */
static uint32_t expect_asked(struct data_rig *r, uint16_t port, uint32_t number)
{
    r->control = fake_connected(&r->f);
    assert_false(fake_conn_of(&r->f, r->control)->closed);
    assert_int_equal(fake_conn_of(&r->f, r->control)->to.port, port);

    const struct fake_message m = fake_expect(&r->f, r->control, number);

    fake_conn_of(&r->f, r->control)->out_at = 0; /* rig_joined reads it once more */
    return m.request;
}

static void refuse(struct data_rig *r, uint32_t request, enum dfs_status status)
{
    fake_open(&r->f, r->control);
    rig_status(r, request, status);
}

/* Lets time pass until there is a new connection. */
static dfs_duration_ns pass_until_asked(struct data_rig *r)
{
    const dfs_time_ns begin = r->f.mono;
    const dfs_conn old = fake_connected(&r->f);

    while (fake_connected(&r->f) == old && r->f.mono < begin + 100 * DFS_SECONDS)
        fake_pass(&r->f, MS);
    assert_int_not_equal(fake_connected(&r->f), old);
    return r->f.mono - begin;
}

static void test_a_standby_is_passed_over_at_once(void **state)
{
    static const enum dfs_status refusals[] = {DFS_UNAVAILABLE, DFS_OLDER_JOURNAL, DFS_WRONG_CLUSTER};
    struct data_rig r;

    (void)state;
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        start_two(&r);
        refuse(&r, expect_asked(&r, FIRST, DFS_MSG_JOIN), refusals[i]);
        (void)expect_asked(&r, SECOND, DFS_MSG_JOIN);
        assert_int_equal(fake_traces(&r.f, DFS_TRACE_NOTE), 0); /* nothing is wrong */
        rig_join(&r);
        assert_true(dfs_data_is_joined(r.data));
        rig_close(&r);
    }
}

static void test_heartbeats_go_to_the_server_that_was_joined(void **state)
{
    struct data_rig r;
    const struct fake_datagram *beat;

    (void)state;
    start_two(&r);
    fake_closed(&r.f, r.control, DFS_UNREACHABLE);
    (void)expect_asked(&r, SECOND, DFS_MSG_JOIN);
    rig_join(&r);
    fake_forget(&r.f);
    fake_pass(&r.f, 2 * RIG_INTERVAL);
    while ((beat = fake_datagram_out(&r.f)) != NULL)
        assert_int_equal(beat->to.port, SECOND);
    assert_true(r.f.datagrams_count > 1);
    rig_close(&r);
}

static void test_a_host_that_is_not_there_costs_a_second(void **state)
{
    struct data_rig r;

    (void)state;
    start_two(&r);
    fake_pass(&r.f, 999 * MS);
    (void)expect_asked(&r, FIRST, DFS_MSG_JOIN);
    fake_pass(&r.f, MS);
    (void)expect_asked(&r, SECOND, DFS_MSG_JOIN);
    rig_close(&r);
}

static void test_a_server_that_is_silent_after_join_is_left(void **state)
{
    struct data_rig r;

    (void)state;
    start_two(&r);
    fake_open(&r.f, r.control);
    fake_pass(&r.f, 1999 * MS);
    (void)expect_asked(&r, FIRST, DFS_MSG_JOIN);
    fake_pass(&r.f, MS);
    (void)expect_asked(&r, SECOND, DFS_MSG_JOIN);
    rig_close(&r);
}

/* A suspended host keeps its connections, but acknowledges no heartbeats. */
static void test_a_server_that_acknowledges_nothing_is_left(void **state)
{
    struct data_rig r;

    (void)state;
    start_two(&r);
    rig_join(&r);
    assert_in_range(pass_until_asked(&r), 2 * RIG_INTERVAL, 3 * RIG_INTERVAL + MS);
    (void)expect_asked(&r, SECOND, DFS_MSG_JOIN);
    rig_close(&r);
}

static void test_all_are_asked_before_the_back_off(void **state)
{
    struct data_rig r;
    const struct dfs_trace *note;

    (void)state;
    start_two(&r);
    for (unsigned i = 0; i < 5; i++) {
        fake_closed(&r.f, r.control, DFS_UNREACHABLE);
        refuse(&r, expect_asked(&r, SECOND, DFS_MSG_JOIN), DFS_UNAVAILABLE);
        assert_in_range(pass_until_asked(&r), RIG_INTERVAL / 8, 5 * RIG_INTERVAL);
        (void)expect_asked(&r, FIRST, DFS_MSG_JOIN);
    }
    note = fake_trace_last(&r.f, DFS_TRACE_NOTE);
    assert_non_null(strstr(note->text, "cannot join metadata: "));
    assert_non_null(strstr(note->text, ":6000 (cannot connect to the host), "));
    assert_non_null(strstr(note->text, ":6001 (so)"));
    rig_close(&r);
}

static void test_the_advice_of_a_refusal_gets_the_whole_line(void **state)
{
    struct data_rig r;

    (void)state;
    start_two(&r);
    refuse(&r, expect_asked(&r, FIRST, DFS_MSG_JOIN), DFS_OLDER_JOURNAL);
    refuse(&r, expect_asked(&r, SECOND, DFS_MSG_JOIN), DFS_UNAVAILABLE);
    assert_string_equal(fake_trace_last(&r.f, DFS_TRACE_NOTE)->text, "cannot join metadata: so (1 attempt)");
    rig_close(&r);
}

/* Only the metadata server that was joined knows what this data server has reported. So that one gets RESUME, and any other one JOIN. */
static void test_a_broken_connection_is_resumed_where_it_was(void **state)
{
    struct data_rig r;

    (void)state;
    start_two(&r);
    rig_join(&r);
    fake_closed(&r.f, r.control, DFS_UNREACHABLE);
    (void)pass_until_asked(&r);
    (void)expect_asked(&r, FIRST, DFS_MSG_RESUME);
    fake_closed(&r.f, r.control, DFS_UNREACHABLE);
    refuse(&r, expect_asked(&r, SECOND, DFS_MSG_JOIN), DFS_UNAVAILABLE);
    (void)pass_until_asked(&r);
    (void)expect_asked(&r, FIRST, DFS_MSG_RESUME);
    rig_close(&r);
}

static void store(struct data_rig *r, unsigned number)
{
    const struct dfs_block_id block = rig_block(number);
    uint8_t bytes[64];

    rig_fill(bytes, sizeof bytes, number);
    rig_store(r, &block, bytes, sizeof bytes);
}

/* The next metadata server counts the copies that it is told. So what the disk is removing goes first, and the rest of the order is dropped. */
static void test_orders_end_with_their_connection(void **state)
{
    enum { BLOCKS = 20, WITH_THE_DISK = 16 };
    struct dfs_w_removal removals[BLOCKS];
    const struct dfs_m_remove_block order = {
        .is_extended = true, .heartbeat = UINT64_MAX, .blocks = removals, .blocks_count = BLOCKS};
    struct data_rig r;

    (void)state;
    start_two(&r);
    r.config.inventory_page = 100;
    rig_restart(&r, true);
    rig_join(&r);
    for (unsigned i = 0; i < BLOCKS; i++) {
        const struct dfs_block_id block = rig_block(i);

        store(&r, i);
        removals[i] = (struct dfs_w_removal){.block = {.file = block.file, .index = block.index, .generation = 1},
                                             .reason = DFS_REMOVE_EXCESS};
    }
    fake_receive(&r.f, r.control, 600, DFS_MSG_REMOVE_BLOCK, &order, NULL, 0);
    const dfs_conn old = r.control;

    fake_closed(&r.f, old, DFS_UNREACHABLE);
    fake_until(&r.f, r.f.mono + RIG_INTERVAL, false);
    r.control = fake_connected(&r.f); /* RESUME to the same server may go on beside the disk */
    fake_closed(&r.f, r.control, DFS_UNREACHABLE);
    r.control = fake_connected(&r.f);
    fake_until(&r.f, r.f.mono + RIG_INTERVAL, false);
    assert_int_equal(fake_connected(&r.f), r.control); /* the disk is still removing */
    (void)pass_until_asked(&r);
    (void)expect_asked(&r, SECOND, DFS_MSG_JOIN);
    fake_open(&r.f, r.control);
    rig_joined(&r, 101);
    assert_int_equal(fake_expect(&r.f, r.control, DFS_MSG_INVENTORY).body->inventory.blocks_count,
                     BLOCKS - WITH_THE_DISK);
    rig_close(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_standby_is_passed_over_at_once),
        cmocka_unit_test(test_heartbeats_go_to_the_server_that_was_joined),
        cmocka_unit_test(test_a_host_that_is_not_there_costs_a_second),
        cmocka_unit_test(test_a_server_that_is_silent_after_join_is_left),
        cmocka_unit_test(test_a_server_that_acknowledges_nothing_is_left),
        cmocka_unit_test(test_all_are_asked_before_the_back_off),
        cmocka_unit_test(test_the_advice_of_a_refusal_gets_the_whole_line),
        cmocka_unit_test(test_a_broken_connection_is_resumed_where_it_was),
        cmocka_unit_test(test_orders_end_with_their_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
