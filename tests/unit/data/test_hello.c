/* HELLO_2: a data server and its peer agree on a protocol version. */
#include "tests/support/data_rig.h"
#include "core/wire/version.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static struct data_rig r;

static int set_up(void **state)
{
    (void)state;
    rig_init(&r);
    rig_start(&r);
    rig_join(&r);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rig_close(&r);
    return 0;
}

/* Another data server connects and offers these versions. */
static dfs_conn offer(uint16_t least, uint16_t most)
{
    const struct dfs_peer peer = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_DATA, .node = r.nodes[1]};
    const dfs_conn conn = fake_accept(&r.f, &peer);

    fake_receive(&r.f, conn, 1, DFS_MSG_HELLO, &(struct dfs_m_hello){.is_extended = true, .least = least, .most = most},
                 NULL, 0);
    return conn;
}

static uint16_t agreed(dfs_conn conn)
{
    const struct fake_message answer = fake_sent(&r.f, conn);

    assert_int_equal(answer.type, DFS_TYPE_WELCOME);
    return answer.body->welcome.version;
}

static void the_highest_common_version_is_used(void **state)
{
    (void)state;
    assert_int_equal(fake_expect(&r.f, offer(1, 8), DFS_MSG_STATUS).body->status.status, DFS_BAD_REQUEST);
    assert_int_equal(agreed(offer(1, DFS_PROTOCOL_MOST + 1)), DFS_PROTOCOL_MOST);
}

static void a_peer_without_a_common_version_is_refused(void **state)
{
    const dfs_conn conn = offer(DFS_PROTOCOL_MOST + 1, DFS_PROTOCOL_MOST + 2);

    (void)state;
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_STATUS).body->status.status, DFS_BAD_REQUEST);
    assert_true(fake_conn_of(&r.f, conn)->closed);
}

static void the_previous_release_greets_without_a_range_and_gets_a_status(void **state)
{
    const struct dfs_peer peer = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_DATA, .node = r.nodes[1]};
    const dfs_conn conn = fake_accept(&r.f, &peer);

    (void)state;
    fake_receive(&r.f, conn, 1, DFS_MSG_HELLO, &(struct dfs_m_hello){.version = 1}, NULL, 0);
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_STATUS).body->status.status, DFS_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_highest_common_version_is_used),
        TEST(a_peer_without_a_common_version_is_refused),
        TEST(the_previous_release_greets_without_a_range_and_gets_a_status),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
