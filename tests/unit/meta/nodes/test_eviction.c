/* When a failing data server is suspected or evicted, and how long a start waits for it. */
#include "tests/support/nodes_test.h"

static void start(unsigned count)
{
    nrig_start(&r);
    nrig_up_all(&r, count);
}

static void commit(uint32_t blocks)
{
    (void)nrig_commit(&r, blocks, 3, on_012, 3);
    nrig_live(&r, I);
}

static void assert_whole(uint32_t file, uint32_t blocks)
{
    for (uint32_t i = 0; i < blocks; i++)
        assert_in_range(nrig_copies(&r, file, i), 3, NRIG_NODES);
}

static void eviction_comes_at_two_and_a_half_intervals(void **state)
{
    dfs_time_ns last;

    (void)state;
    start(3);
    nrig_live(&r, 3 * I);
    last = meta_node_by_id(r.meta, &r.nodes[2].id)->heard_mono;
    r.nodes[2].dead = true;
    nrig_live(&r, last + 3 * I / 2 - 1 - r.f.mono);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_ACTIVE);
    nrig_live(&r, 1);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_SUSPECT);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_SUSPECTED), 1);
    nrig_live(&r, last + 5 * I / 2 - 1 - r.f.mono);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_SUSPECT);
    nrig_live(&r, 1);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_EVICTED);
    assert_int_equal(fake_trace_last(&r.f, DFS_TRACE_EVICTED)->b, last);
    assert_int_equal(fake_trace_last(&r.f, DFS_TRACE_EVICTED)->a, r.nodes[2].incarnation);
    nrig_assert_sound(&r);
}

/* A stall of metadata must not evict nodes. */
static void a_stall_of_metadata_evicts_no_node(void **state)
{
    (void)state;
    start(4);
    commit(5);
    for (unsigned round = 0; round < 3; round++) {
        r.f.mono += 7 * I;
        fake_tick(&r.f);
        for (unsigned n = 0; n < 4; n++)
            assert_int_equal(nrig_state(&r, n), DFS_NODE_ACTIVE);
        nrig_live(&r, 2 * I);
    }
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_SUSPECTED), 0);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_EVICTED), 0);
    /* Dead nodes are still found: a stall only delays that by its own length. */
    r.nodes[3].dead = true;
    r.f.mono += 5 * I;
    fake_tick(&r.f);
    nrig_live(&r, 3 * I);
    assert_int_equal(nrig_state(&r, 3), DFS_NODE_EVICTED);
    nrig_assert_quiet(&r);
}

static void a_node_with_a_broken_connection_is_suspected_but_not_evicted(void **state)
{
    (void)state;
    start(4);
    commit(5);
    nrig_break(&r, 2);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_SUSPECT);
    nrig_live(&r, 10 * I);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_SUSPECT);
    assert_int_equal(nrig_resume(&r, 2), DFS_OK);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_ACTIVE);
    nrig_live(&r, 2 * I);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_REPAIR_STARTED), 0);
    nrig_break(&r, 2);
    r.nodes[2].silent = true;
    nrig_live(&r, 4 * I);
    assert_int_equal(nrig_state(&r, 2), DFS_NODE_EVICTED);
    assert_whole(0, 5);
    nrig_assert_quiet(&r);
}

/* A large inventory takes time, and its server does not count as missing meanwhile. */
static void a_start_waits_for_known_nodes_that_go_on_telling(void **state)
{
    struct dfs_m_inventory next = {.blocks_count = 0};

    (void)state;
    start(4);
    commit(10);
    nrig_restart(&r);
    for (unsigned n = 0; n < 3; n++)
        nrig_up(&r, n);
    assert_int_equal(nrig_join(&r, 3), DFS_OK);
    r.nodes[3].up = true; /* it sends heartbeats */
    for (unsigned i = 0; i < 15; i++) {
        nrig_live(&r, 4 * I);
        assert_false(r.meta->nodes->warm);
        nrig_send(&r, 3, DFS_MSG_INVENTORY, &next);
        next.page++;
    }
    nrig_live(&r, (META_JOINING_INTERVALS + 1) * I); /* it sends no further pages */
    assert_true(r.meta->nodes->warm);
}

/* A node that joins but never sends its inventory does not prevent the repair of its blocks. */
static void a_node_that_never_finishes_joining_does_not_delay_repair(void **state)
{
    (void)state;
    start(4);
    commit(4);
    r.nodes[1].boot.bytes[9]++;
    nrig_break(&r, 1);
    assert_int_equal(nrig_join(&r, 1), DFS_OK);
    r.nodes[1].up = true; /* sends heartbeats, but no inventory */
    nrig_live(&r, 20 * I);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_JOINING);
    assert_int_equal(r.meta->repair->under, 0);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_REPAIR_STARTED), 0);
    nrig_live(&r, 20 * I);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_REPAIR_DONE), 4);
    assert_true(fake_conn_of(&r.f, r.nodes[1].conn)->closed); /* it delivered nothing */
    nrig_up(&r, 1);
    nrig_live(&r, 30 * I);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(nrig_copies(&r, 0, i), 3);
    nrig_assert_quiet(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(eviction_comes_at_two_and_a_half_intervals, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stall_of_metadata_evicts_no_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_with_a_broken_connection_is_suspected_but_not_evicted, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_start_waits_for_known_nodes_that_go_on_telling, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_never_finishes_joining_does_not_delay_repair, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
