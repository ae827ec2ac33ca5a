/* Drained servers in reports, metrics, and the views for checkers. */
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

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_drained_server_counts_in_no_state, set_up, tear_down),
        cmocka_unit_test_setup_teardown(metrics_have_names_and_descriptions, set_up, tear_down),
        cmocka_unit_test_setup_teardown(views_are_in_order_of_id, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
