/* The releases that the metadata server reports for itself and the other servers. */
#include "tests/support/nodes_test.h"

#include "core/meta/admin/health.h"
#include "core/wire/release.h"

#define OWN DFS_RELEASE(0, 4, 0)

static struct dfs_m_health_done health(void)
{
    struct dfs_m_health_done done;

    meta_health(r.meta, &r.meta->scratch, false, &done);
    return done;
}

static uint32_t data_servers_of(uint32_t release)
{
    const struct dfs_m_health_done done = health();

    for (uint32_t i = 0; i < done.data_releases_count; i++)
        if (done.data_releases[i].release == release)
            return done.data_releases[i].servers;
    return 0;
}

/* Puppet 0 joins under a new identity. */
static void join_another(uint32_t release)
{
    r.nodes[0].id.bytes[7]++;
    nrig_connect(&r, 0);
    struct dfs_m_join join = nrig_join_message(&r, 0);

    join.release = release;
    nrig_send(&r, 0, DFS_MSG_JOIN, &join);
}

static void evicted_data_servers_are_not_counted(void **state)
{
    (void)state;
    nrig_up_all(&r, 3);
    assert_int_equal(data_servers_of(DFS_RELEASE_UNKNOWN), 3);
    r.nodes[0].dead = true;
    nrig_live(&r, 4 * I);
    assert_int_equal(data_servers_of(DFS_RELEASE_UNKNOWN), 2);
}

static void releases_that_do_not_fit_count_as_unknown(void **state)
{
    (void)state;
    join_another(OWN - 1);
    for (uint32_t i = 0; i < DFS_RELEASES_MAX + 2; i++)
        join_another(OWN + i);
    join_another(OWN);
    assert_int_equal(health().data_releases_count, DFS_RELEASES_MAX);
    assert_int_equal(data_servers_of(OWN), 2);
    assert_int_equal(data_servers_of(DFS_RELEASE_UNKNOWN), 4);
}

static void only_operators_see_a_data_servers_release(void **state)
{
    const struct dfs_m_nodes_2 request = {.after = {{0}}};

    (void)state;
    nrig_up_all(&r, 2);
    for (uint32_t is_operator = 0; is_operator <= 1; is_operator++) {
        const dfs_conn conn = nrig_client(&r, is_operator ? "a:/" : "r:/");

        fake_receive(&r.f, conn, 5, DFS_MSG_NODES_2, &request, NULL, 0);
        assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_NODES_2_PAGE).body->nodes_2_page.releases_count,
                         2 * is_operator);
    }
}

static void expect_auth_release(struct dfs_m_keys keys, uint32_t release)
{
    r.config.release = OWN;
    nrig_start(&r);
    const dfs_conn auth = fake_connected(&r.f);

    assert_int_equal(health().release, OWN);
    assert_int_equal(health().auth_releases[0].value, DFS_RELEASE_UNKNOWN);
    fake_open(&r.f, auth);
    const struct fake_message get = fake_expect(&r.f, auth, DFS_MSG_KEYS_GET);

    assert_int_equal(get.body->keys_get.reserved, DFS_WANTS_KEYS_2);
    fake_receive(&r.f, auth, get.request, DFS_MSG_KEYS, &keys, NULL, 0);
    assert_int_equal(health().auth_releases[0].value, release);
}

static void an_auth_server_reports_its_release(void **state)
{
    (void)state;
    expect_auth_release((struct dfs_m_keys){.is_extended = true, .release = OWN + 1}, OWN + 1);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(evicted_data_servers_are_not_counted, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(releases_that_do_not_fit_count_as_unknown, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(only_operators_see_a_data_servers_release, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(an_auth_server_reports_its_release, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
