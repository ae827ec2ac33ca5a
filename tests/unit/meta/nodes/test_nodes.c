/* Questions about nodes: NODES, DRAIN, HEALTH, a part of EXPLAIN, metrics, and the views for checkers. */
#include "core/setup/setup.h"
#include "tests/support/nodes_test.h"

#include <stdio.h>
#include <string.h>

static dfs_conn person;

static struct fake_message ask(uint32_t number, const void *value)
{
    fake_receive(&r.f, person, 3, number, value, NULL, 0);
    fake_disk_run(&r.f);
    return fake_sent(&r.f, person);
}

static void start(unsigned count)
{
    nrig_start(&r);
    nrig_up_all(&r, count);
    person = nrig_client(&r, "rwa:/");
}

static void nodes_are_listed_by_id_in_pages(void **state)
{
    struct dfs_m_nodes message = {0};
    struct fake_message in;

    (void)state;
    start(4);
    (void)nrig_commit(&r, 7, 3, on_012, 3);
    r.nodes[3].dead = true;
    r.nodes[1].fenced = true;
    nrig_live(&r, 4 * I);
    in = ask(DFS_MSG_NODES, &message);
    assert_int_equal(in.number, DFS_MSG_NODES_PAGE);
    assert_int_equal(in.body->nodes_page.nodes_count, 4);
    assert_false(in.body->nodes_page.more);
    for (unsigned n = 0; n < 4; n++) {
        const struct dfs_w_node *node = &in.body->nodes_page.nodes[n];

        assert_true(dfs_id_equal(&node->node, &r.nodes[n].id));
        assert_int_equal(node->state, n == 3 ? DFS_NODE_EVICTED : DFS_NODE_ACTIVE);
        assert_int_equal(node->incarnation, r.nodes[n].incarnation);
        assert_int_equal(node->blocks, n < 3 ? 7 : 0);
        assert_int_equal(node->used_bytes, 100000000);
        assert_int_equal(node->fenced, n == 1);
        assert_int_equal(node->zone.at[0], r.nodes[n].zone[0]);
        if (n == 3)
            assert_in_range(node->last_heartbeat_ms, 2500, 6000);
        else
            assert_in_range(node->last_heartbeat_ms, 0, 1100);
    }
    message.after = r.nodes[1].id;
    in = ask(DFS_MSG_NODES, &message);
    assert_int_equal(in.body->nodes_page.nodes_count, 2);
    assert_true(dfs_id_equal(&in.body->nodes_page.nodes[0].node, &r.nodes[2].id));
}

static void a_user_who_may_only_read_files_may_not_list_nodes(void **state)
{
    const struct dfs_m_nodes nodes = {0};
    const struct dfs_m_health health = {0};
    const struct dfs_m_drain drain = {.node = r.nodes[0].id, .on = 1};

    (void)state;
    nrig_start(&r);
    nrig_up_all(&r, 1);
    person = nrig_client(&r, "rw:/");
    assert_int_equal(ask(DFS_MSG_NODES, &nodes).body->status.status, DFS_DENIED);
    assert_int_equal(ask(DFS_MSG_HEALTH, &health).body->status.status, DFS_DENIED);
    assert_int_equal(ask(DFS_MSG_DRAIN, &drain).body->status.status, DFS_DENIED);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);
}

static void draining_empties_a_node_survives_restarts_and_can_be_undone(void **state)
{
    struct dfs_m_drain drain = {.on = 1};

    (void)state;
    start(5);
    (void)nrig_commit(&r, 6, 3, on_012, 3);
    drain.node.bytes[0] = 99;
    assert_int_equal(ask(DFS_MSG_DRAIN, &drain).body->status.status, DFS_NOT_FOUND);
    drain.node = r.nodes[1].id;
    assert_int_equal(ask(DFS_MSG_DRAIN, &drain).body->status.status, DFS_OK);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_DRAINING);
    /* a repeated order has no further effect */
    assert_int_equal(ask(DFS_MSG_DRAIN, &drain).body->status.status, DFS_OK);
    nrig_live(&r, 5 * I);
    assert_int_equal(r.meta->counters.copies_done, 6);
    nrig_assert_quiet(&r);

    nrig_restart(&r);
    for (unsigned n = 0; n < 5; n++)
        nrig_up(&r, n);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_DRAINING);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_JOINED), 5);
    nrig_live(&r, 5 * I);
    nrig_assert_quiet(&r);
    person = nrig_client(&r, "a:/");
    drain.on = 0;
    assert_int_equal(ask(DFS_MSG_DRAIN, &drain).body->status.status, DFS_OK);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_ACTIVE);
    nrig_live(&r, 30 * I);
    for (uint32_t i = 0; i < 6; i++)
        assert_int_equal(nrig_copies(&r, 0, i), 3);
    nrig_assert_quiet(&r);
}

static void leave(unsigned n)
{
    const struct dfs_m_leave message = {.incarnation = r.nodes[n].incarnation};

    nrig_send(&r, n, DFS_MSG_LEAVE, &message);
    fake_disk_run(&r.f);
    r.nodes[n].dead = true;
    assert_int_equal(nrig_state(&r, n), DFS_NODE_MAINTENANCE);
}

static void drain(unsigned n)
{
    const struct dfs_m_drain message = {.node = r.nodes[n].id, .on = 1};

    assert_int_equal(ask(DFS_MSG_DRAIN, &message).body->status.status, DFS_OK);
}

/* Two of the three copies are left, whatever the state of the drained server. */
static void assert_one_loss_survivable(void)
{
    const struct dfs_m_health health = {0};
    const struct dfs_m_fsck fsck = {0};
    struct fake_message in;

    nrig_live(&r, 2 * I);
    in = ask(DFS_MSG_HEALTH, &health);
    assert_int_equal(in.body->health_done.under, 6);
    assert_int_equal(in.body->health_done.losses_survivable, 1);
    in = ask(DFS_MSG_FSCK, &fsck);
    assert_int_equal(in.body->fsck_page.whole, 0);
    assert_int_equal(in.body->fsck_page.under, 6);
    assert_int_equal(in.body->fsck_page.missing, 0);
}

static void a_drained_server_counts_in_no_state(void **state)
{
    (void)state;
    start(3);
    (void)nrig_commit(&r, 6, 3, on_012, 3);
    drain(2);
    assert_one_loss_survivable();
    leave(2);
    assert_one_loss_survivable();
    nrig_restart(&r); /* the journal has its maintenance and that it is drained */
    nrig_up(&r, 0);
    nrig_up(&r, 1);
    person = nrig_client(&r, "rwa:/");
    assert_one_loss_survivable();
}

/* The server was drained when it was already off, so metadata does not wait for it. */
static void a_server_drained_in_its_maintenance_is_replaced_at_once(void **state)
{
    (void)state;
    start(4);
    (void)nrig_commit(&r, 6, 3, on_012, 3);
    leave(2);
    nrig_live(&r, 20 * I);
    assert_int_equal(r.meta->counters.copies_done, 0);
    drain(2);
    nrig_live(&r, 5 * I);
    assert_int_equal(r.meta->counters.copies_done, 6);
}

static void health_reports_the_state_of_the_cluster(void **state)
{
    const struct dfs_m_health health = {0};
    const uint16_t on_01[] = {0, 1};
    struct fake_message in;

    (void)state;
    r.config.repair_grace_ns = 100 * I;
    start(4);
    (void)nrig_commit(&r, 3, 3, on_012, 3);
    in = ask(DFS_MSG_HEALTH, &health);
    assert_true(dfs_text_equal(in.body->health_done.health, dfs_text_of("well")));
    assert_int_equal(in.body->health_done.nodes[DFS_NODE_ACTIVE].value, 4);
    assert_int_equal(in.body->health_done.losses_survivable, 2);
    assert_int_equal(in.body->health_done.epoch, r.meta->epoch);
    r.nodes[2].dead = true;
    nrig_live(&r, 2 * I);
    in = ask(DFS_MSG_HEALTH, &health);
    assert_true(dfs_text_equal(in.body->health_done.health, dfs_text_of("a data server is not responding")));
    nrig_live(&r, 2 * I);
    in = ask(DFS_MSG_HEALTH, &health);
    assert_int_equal(in.body->health_done.under, 3);
    assert_int_equal(in.body->health_done.repair_queued, 3);
    assert_int_equal(in.body->health_done.nodes[DFS_NODE_EVICTED].value, 1);
    assert_int_equal(in.body->health_done.losses_survivable, 1);
    (void)nrig_commit(&r, 1, 2, on_01, 2);
    r.nodes[1].dead = true;
    for (unsigned n = 0; n < 4; n++)
        r.nodes[n].slow = true;
    nrig_live(&r, 4 * I);
    in = ask(DFS_MSG_HEALTH, &health);
    assert_int_equal(in.body->health_done.one_copy, 4);
    assert_int_equal(in.body->health_done.losses_survivable, 0);
    r.nodes[0].dead = true;
    nrig_live(&r, 4 * I);
    in = ask(DFS_MSG_HEALTH, &health);
    assert_true(dfs_text_equal(in.body->health_done.health,
                               dfs_text_of("some blocks have no replica on any running data server")));
    r.nodes[3].slow = false;
    nrig_restart(&r);
    person = nrig_client(&r, "a:/");
    in = ask(DFS_MSG_HEALTH, &health);
    assert_true(
        dfs_text_equal(in.body->health_done.health, dfs_text_of("starting: waiting for the data servers to rejoin")));
}

static void explain_says_where_a_block_waits(void **state)
{
    struct dfs_w_explain_block explain = {0};

    (void)state;
    r.config.repair_grace_ns = 100 * I;
    start(4);
    (void)nrig_commit(&r, 3, 3, on_012, 3);
    nrig_live(&r, I);
    meta_block_explain(r.meta, nrig_block_no(&r, 0, 0), &explain);
    assert_true(dfs_text_equal(explain.why, dfs_text_of("whole")));
    assert_int_equal(explain.position, 0);
    r.nodes[2].dead = true;
    nrig_live(&r, 4 * I);
    for (uint32_t i = 0; i < 3; i++) {
        meta_block_explain(r.meta, nrig_block_no(&r, 0, i), &explain);
        assert_true(dfs_text_equal(explain.why,
                                   dfs_text_of("repair delayed (repair_grace): the failed data server may return")));
        assert_in_range(explain.position, 1, 3);
    }
    nrig_restart(&r);
    memset(&explain, 0, sizeof explain);
    meta_block_explain(r.meta, nrig_block_no(&r, 0, 0), &explain);
    assert_true(dfs_text_equal(explain.queue, dfs_text_of("warm-up")));
}

static unsigned emitted;
static unsigned sentences;
static uint64_t active;

static void emit(void *ctx, const char *name, const char *help, uint64_t value)
{
    (void)ctx;
    emitted++;
    assert_ptr_equal(strstr(name, "dfs_meta_"), name);
    assert_true(help[0] != '\0');
    sentences += help[strlen(help) - 1] == '.';
    if (strcmp(name, "dfs_meta_nodes_active") == 0)
        active = value;
}

static void metrics_have_names_and_descriptions(void **state)
{
    (void)state;
    start(3);
    emitted = 0;
    sentences = 0;
    dfs_meta_metrics(r.meta, emit, NULL);
    assert_in_range(emitted, 60, 300);
    assert_in_range(sentences, 30, emitted); /* those about data servers */
    assert_int_equal(active, 3);
}

static void views_are_in_order_of_id(void **state)
{
    struct dfs_meta_node_view view;

    (void)state;
    nrig_start(&r);
    for (unsigned n = 6; n-- > 0;)
        nrig_up(&r, n);
    for (unsigned n = 0; n < 6; n++) {
        assert_true(dfs_meta_node_at(r.meta, n, &view));
        assert_true(dfs_id_equal(&view.node, &r.nodes[n].id));
        assert_int_equal(view.incarnation, r.nodes[n].incarnation);
        assert_int_equal(view.state, DFS_NODE_ACTIVE);
    }
    assert_false(dfs_meta_node_at(r.meta, 6, &view));
    assert_int_equal(dfs_meta_keyring(r.meta)->members_count, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nodes_are_listed_by_id_in_pages, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_user_who_may_only_read_files_may_not_list_nodes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(draining_empties_a_node_survives_restarts_and_can_be_undone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_drained_server_counts_in_no_state, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_server_drained_in_its_maintenance_is_replaced_at_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(health_reports_the_state_of_the_cluster, set_up, tear_down),
        cmocka_unit_test_setup_teardown(explain_says_where_a_block_waits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(metrics_have_names_and_descriptions, set_up, tear_down),
        cmocka_unit_test_setup_teardown(views_are_in_order_of_id, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
