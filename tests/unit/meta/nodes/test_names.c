/* What data servers are called: they tell their names, and metadata keeps them. */
#include "tests/support/nodes_test.h"

#include <stdio.h>
#include <string.h>

static void name_is(unsigned n, const char *label)
{
    char text[META_LABEL_BYTES];

    assert_string_equal(meta_node_label(r.meta, meta_node_by_id(r.meta, &r.nodes[n].id), text), label);
}

static const char *digits_of(unsigned n)
{
    static char text[DFS_ID_TEXT_BYTES];

    dfs_id_print(&r.nodes[n].id, text);
    text[8] = '\0';
    return text;
}

static void start_named(const char *first, const char *second)
{
    strcpy(r.nodes[0].name, first);
    strcpy(r.nodes[1].name, second);
    nrig_up(&r, 0);
    nrig_up(&r, 1);
}

static void a_name_outlives_a_restart_of_metadata(void **state)
{
    (void)state;
    start_named("web1", "");
    name_is(0, "web1");
    name_is(1, digits_of(1)); /* an older program tells none */
    nrig_restart(&r);
    name_is(0, "web1");
    strcpy(r.nodes[0].name, "web9");
    nrig_up(&r, 0);
    name_is(0, "web9");
    fake_command(&r.f, 1, DFS_META_CHECKPOINT, NULL);
    nrig_live(&r, I);
    nrig_restart(&r);
    name_is(0, "web9");
}

static void two_servers_with_one_name_are_told_apart_by_their_ids(void **state)
{
    char label[META_LABEL_BYTES];

    (void)state;
    start_named("web1", "web1");
    for (unsigned n = 0; n < 2; n++) {
        (void)snprintf(label, sizeof label, "web1 (%s)", digits_of(n));
        name_is(n, label);
    }
}

static void traces_name_the_server(void **state)
{
    (void)state;
    start_named("web1", "web2");
    assert_string_equal(fake_trace_last(&r.f, DFS_TRACE_JOINED)->name, "web2");
}

static struct dfs_w_server ask(const char *scope)
{
    const struct dfs_m_nodes_2 request = {.after = {{0}}};
    const dfs_conn conn = nrig_client(&r, scope);

    fake_receive(&r.f, conn, 5, DFS_MSG_NODES_2, &request, NULL, 0);
    const struct fake_message answer = fake_expect(&r.f, conn, DFS_MSG_NODES_2_PAGE);

    assert_int_equal(answer.body->nodes_2_page.servers_count, 2);
    return answer.body->nodes_2_page.servers[0];
}

static void everybody_may_know_names_and_an_operator_the_rest(void **state)
{
    (void)state;
    start_named("web1", "web2");
    struct dfs_w_server server = ask("r:/home");

    assert_true(dfs_text_equal(server.name, dfs_text_of("web1")) || dfs_text_equal(server.name, dfs_text_of("web2")));
    assert_int_equal(server.capacity_bytes, 0);
    server = ask("a:/");
    assert_true(server.capacity_bytes > 0 && server.incarnation > 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_name_outlives_a_restart_of_metadata, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(two_servers_with_one_name_are_told_apart_by_their_ids, set_up_started,
                                        tear_down),
        cmocka_unit_test_setup_teardown(traces_name_the_server, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(everybody_may_know_names_and_an_operator_the_rest, set_up_started, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
