/* Requests that the metadata server refuses because of the sender or its own state. */
#include "core/meta/admit/admit.h"
#include "tests/support/nodes_test.h"

#include "tests/support/sample.h"

#include <stdio.h>

static enum dfs_status refusal(dfs_conn conn, uint32_t number, const void *body)
{
    fake_receive(&r.f, conn, 5, number, body, NULL, 0);
    fake_disk_run(&r.f);
    return (enum dfs_status)fake_expect(&r.f, conn, DFS_MSG_STATUS).body->status.status;
}

static void every_client_request_is_refused_before_hello(void **state)
{
    static const struct {
        uint32_t number;
        unsigned from;
    } requests[] = {
#define X(NAME, name, from) {DFS_MSG_##NAME, from},
#define REQUEST(number, NAME, name, ...) X(NAME, name, META_FROM_CLIENT)
#define TRANSFER(NAME, name, ...) X(NAME, name, META_FROM_CLIENT)
        META_HANDLER_MAP(X) META_TRANSFER_MAP(TRANSFER) DFS_REQUEST_MAP(REQUEST)
#undef TRANSFER
#undef REQUEST
#undef X
    };
    const dfs_conn conn = fake_accept(&r.f, &(struct dfs_peer){.kind = DFS_PEER_CLIENT});
    const uint64_t position = meta_journal_position(r.meta->journal);
    struct dfs_arena arena;

    (void)state;
    dfs_arena_init(&arena, DFS_DECODE_BYTES_MAX);
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        const uint32_t number = requests[i].number;
        union dfs_any_message body = {.hello.is_extended = false};

        if ((requests[i].from & META_FROM_CLIENT) == 0 || number == DFS_MSG_HELLO)
            continue;
        sample_fill(dfs_message_layout(number), &body, &arena, 1);
        if (refusal(conn, number, &body) != DFS_TOKEN_MISSING)
            fail_msg("%s was not refused with TOKEN_MISSING", dfs_message_name(number));
    }
    dfs_arena_close(&arena);
    assert_int_equal(meta_journal_position(r.meta->journal), position);
}

static void a_join_is_refused_while_the_journal_has_no_space(void **state)
{
    const struct dfs_m_join first = nrig_join_message(&r, 0);

    (void)state;
    fake_disk_fail(&r.f, DFS_DISK_WRITE, 0, 2, DFS_NO_SPACE);
    nrig_connect(&r, 0);
    nrig_send(&r, 0, DFS_MSG_JOIN, &first);
    assert_int_equal(nrig_join(&r, 1), DFS_UNAVAILABLE);
    assert_null(meta_node_by_id(r.meta, &r.nodes[1].id));
    fake_pass(&r.f, 10 * DFS_SECONDS);
    assert_int_equal(nrig_join(&r, 1), DFS_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_started, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_client_request_is_refused_before_hello),
        TEST(a_join_is_refused_while_the_journal_has_no_space),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
