/* Two metadata servers: the client finds the active one. */
#include "tests/unit/client/stories.h"

#define MS DFS_MILLISECONDS

static int open_two(void **state)
{
    const int rc = open_rig(state);
    struct client_rig *r = *state;

    r->config.others.count = 1;
    r->config.others.at[0].addr = client_rig_second();
    boot_anew(r);
    return rc;
}

#define TWO(name) cmocka_unit_test_setup_teardown(name, open_two, close_rig)

static bool is_second(struct client_rig *r, dfs_conn conn)
{
    const struct dfs_addr second = client_rig_second();

    return memcmp(&fake_conn_of(&r->f, conn)->to, &second, sizeof second) == 0;
}

static uint32_t meta_conns(const struct client_rig *r, bool only_open)
{
    uint32_t count = 0;

    for (size_t i = 0; i < r->f.conns_count; i++)
        count += r->f.conns[i].role == DFS_ROLE_META && !(only_open && r->f.conns[i].closed);
    return count;
}

static void move_one(struct client_rig *r, uint64_t id)
{
    const struct dfs_m_move move = {.path = dfs_text_of("a"), .to_path = dfs_text_of("b")};

    client_rig_do(r, id, DFS_CLIENT_MOVE, &move);
}

static void a_standby_and_a_server_that_refuses_are_passed_over_at_once(void **state)
{
    struct client_rig *r = *state;

    r->standby[0] = true;
    client_rig_put(r, 1, "a/one", 1000);
    assert_ok(r, 1);
    assert_true(is_second(r, client_rig_conn(r, DFS_ROLE_META, NULL)));
    assert_int_equal(meta_conns(r, false), 2);

    /* The second one is gone, and the first one has taken over. */
    r->standby[0] = false;
    r->second_mode = RIG_REFUSES;
    client_rig_reset(r, DFS_ROLE_META, NULL);
    client_rig_put(r, 2, "a/one", 1000);
    assert_ok(r, 2);
    assert_false(is_second(r, client_rig_conn(r, DFS_ROLE_META, NULL)));
    assert_int_equal(meta_conns(r, true), 1);
}

static void the_server_that_was_found_is_asked_first(void **state)
{
    struct client_rig *r = *state;

    r->standby[0] = true;
    move_one(r, 1);
    assert_ok(r, 1);
    client_rig_pass(r, 60 * DFS_SECONDS); /* the idle connection is closed */
    assert_int_equal(meta_conns(r, true), 0);
    move_one(r, 2);
    assert_ok(r, 2);
    assert_int_equal(meta_conns(r, false), 3);
}

static void a_host_that_is_not_there_costs_a_second(void **state)
{
    struct client_rig *r = *state;

    r->meta_mode = RIG_UNSEEN;
    move_one(r, 1);
    client_rig_pass(r, 999 * MS);
    assert_running(r, 1);
    client_rig_pass(r, 1 * MS);
    assert_ok(r, 1);
}

/* Metadata answers nothing to the first `story` moves. All tries must have one operation id. */
static bool swallow(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    static struct dfs_id operation;

    (void)conn;
    (void)node;
    if (m->number != DFS_MSG_MOVE)
        return false;
    if (r->asked[DFS_MSG_MOVE] == 1)
        operation = m->body->move.operation;
    assert_true(dfs_id_equal(&operation, &m->body->move.operation));
    assert_int_equal(meta_conns(r, true), 1); /* the old connection is closed before the next one begins */
    if (r->story == 0)
        return false;
    r->story--;
    return true;
}

static void a_silent_server_is_left_and_the_next_one_gets_the_same_operation(void **state)
{
    struct client_rig *r = *state;

    r->on_message = swallow;
    r->story = 1;
    move_one(r, 1);
    client_rig_pass(r, 1999 * MS);
    assert_running(r, 1);
    client_rig_pass(r, 1 * MS);
    assert_ok(r, 1);
    assert_int_equal(r->asked[DFS_MSG_MOVE], 2);
    assert_true(is_second(r, client_rig_conn(r, DFS_ROLE_META, NULL)));
}

static void the_failure_names_all_servers(void **state)
{
    struct client_rig *r = *state;

    r->standby[0] = true;
    r->second_mode = RIG_REFUSES;
    move_one(r, 1);
    assert_string_equal(dfs_client_trouble(r->client),
                        "no metadata server is available: 10.0.0.2:7002 (this metadata server is a standby), "
                        "10.0.0.3:7002 (cannot connect to the host); start dfs-meta there, or check its log");
    client_rig_pass(r, 21 * DFS_SECONDS);
    assert_status(r, 1, DFS_UNREACHABLE);
    assert_words(r, 1, "10.0.0.2:7002 (this metadata server is a standby)");
    assert_words(r, 1, "10.0.0.3:7002 (cannot connect to the host)");
    assert_in_range(r->asked[DFS_MSG_HELLO], 10, 40); /* each round with back-off */
}

static void close_wrong_host(struct client_rig *r)
{
    struct dfs_event event = {.kind = DFS_EV_CLOSED};
    struct fake_conn *conn = fake_conn_of(&r->f, client_rig_conn(r, DFS_ROLE_META, NULL));

    event.net.conn = conn->id;
    event.net.user = conn->user;
    event.net.status = DFS_UNREACHABLE;
    event.net.words = "its certificate is not of this cluster";
    event.net.wrong_host = true;
    conn->closed = true;
    conn->sink = NULL;
    fake_step(&r->f, &event);
}

/* Another try would find the same. While one host is good, the command goes on. */
static void a_command_fails_at_once_when_all_hosts_are_wrong(void **state)
{
    struct client_rig *r = *state;

    r->meta_mode = RIG_UNSEEN;
    r->second_mode = RIG_UNSEEN;
    move_one(r, 1);
    close_wrong_host(r);
    assert_running(r, 1);
    close_wrong_host(r);
    assert_status(r, 1, DFS_UNREACHABLE);
    assert_words(r, 1, "10.0.0.2:7002 (its certificate is not of this cluster), 10.0.0.3:7002");
    r->second_mode = RIG_WELL;
    move_one(r, 2);
    client_rig_pass(r, 100 * MS);
    close_wrong_host(r);
    client_rig_run(r);
    assert_ok(r, 2);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TWO(a_standby_and_a_server_that_refuses_are_passed_over_at_once),
        TWO(the_server_that_was_found_is_asked_first),
        TWO(a_host_that_is_not_there_costs_a_second),
        TWO(a_silent_server_is_left_and_the_next_one_gets_the_same_operation),
        TWO(the_failure_names_all_servers),
        TWO(a_command_fails_at_once_when_all_hosts_are_wrong),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
