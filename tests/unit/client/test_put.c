/* PUT to fake servers: the messages and their receivers, all kinds of sources, and interruptions by the user. */
#include "tests/unit/client/stories.h"

/* Without failures ------------------------------------------------------------------------------------------------------- */

static void nothing_waits_for_the_answer_to_hello(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_client_put put = client_rig_put_of(r, "a/one", 4096);
    dfs_conn conn;

    r->source_bytes = 4096;
    fake_command(&r->f, 1, DFS_CLIENT_PUT, &put);
    conn = fake_connected(&r->f);
    /* sent before the connection is open */
    assert_int_equal(fake_expect(&r->f, conn, DFS_MSG_HELLO).number, DFS_MSG_HELLO);
    (void)fake_expect(&r->f, conn, DFS_MSG_PUT_OPEN);
}

static void a_file_of_many_blocks_and_pages(void **state)
{
    struct client_rig *r = *state;

    r->placement_page = 7;
    client_rig_put(r, 1, "a/big", 100000 * 90 + 17);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
    assert_int_equal(r->file.blocks, 91);
    assert_int_equal(r->asked[DFS_MSG_BLOCK_WRITE], 91);
    assert_int_equal(r->asked[DFS_MSG_PUT_COMMIT], 2);  /* 273 receipts */
    assert_int_equal(r->pulled_bytes, r->source_bytes); /* no byte was read twice */
}

static void no_more_than_parallel_blocks_are_under_way(void **state)
{
    struct client_rig *r = *state;
    uint32_t busy = 0;

    for (uint32_t i = 0; i < r->nodes_count; i++)
        r->nodes[i].mode = RIG_UNSEEN;
    client_rig_put(r, 1, "a/big", 3000000);
    client_rig_put(r, 2, "a/big", 3000000);
    for (size_t i = 0; i < r->f.conns_count; i++)
        for (struct fake_message m;
             r->f.conns[i].role == DFS_ROLE_DATA && (m = fake_sent(&r->f, r->f.conns[i].id)).number != 0;)
            busy += m.number == DFS_MSG_BLOCK_WRITE;
    assert_int_equal(busy, 4);
}

/* Sources ------------------------------------------------------------------------------------------------------------------ */

static void a_pipe_of_known_size(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_put put = client_rig_put_of(r, "a/pipe", 777777);

    put.rereadable = false;
    r->source_is_a_pipe = true;
    r->source_bytes = 777777;
    r->placement_page = 3;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
}

static void a_block_from_a_pipe_is_sent_again_from_memory(void **state)
{
    struct client_rig *r = *state;

    r->nodes[1].refuses = DFS_NO_SPACE;
    r->nodes_count = 5;
    of_unknown_size(r, 1, 450000);
    client_rig_pass(r, 5 * DFS_SECONDS);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
    assert_int_equal(r->pulled_bytes, 450000);
    assert_true(r->nodes[1].writes > 0);
}

static void a_slow_pipe_is_waited_for(void **state)
{
    struct client_rig *r = *state;

    r->source_stalls = true;
    of_unknown_size(r, 1, 200);
    client_rig_pass(r, 900 * DFS_SECONDS);
    assert_running(r, 1);
    assert_int_not_equal(r->asked[DFS_MSG_PUT_PLACE], 0); /* the lease is kept alive */
    r->source_stalls = false;
    client_rig_run(r);
    assert_ok(r, 1);
}

/* The user ----------------------------------------------------------------------------------------------------------------------- */

static void invalid_paths_and_sizes_are_refused_at_once(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_put put = client_rig_put_of(r, "a/one", 1000);
    char path[DFS_PATH_BYTES_MAX + 2];

    memset(path, 'x', sizeof path - 1);
    path[sizeof path - 1] = '\0';
    put.path = path;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    assert_status(r, 1, DFS_BAD_REQUEST);
    put.path = "caf\xe9";
    client_rig_do(r, 2, DFS_CLIENT_PUT, &put);
    assert_status(r, 2, DFS_BAD_REQUEST);
    put.path = "a";
    put.block_size_bytes = DFS_BLOCK_BYTES_MAX + 1;
    client_rig_do(r, 3, DFS_CLIENT_PUT, &put);
    assert_status(r, 3, DFS_TOO_LARGE);
    assert_int_equal(r->f.conns_count, 0);
}

/* Little memory -------------------------------------------------------------------------------------------------------------------- */

static void with_little_memory_blocks_wait_their_turn(void **state)
{
    struct client_rig *r = *state;

    r->config.pool_bytes = 1024 * 1024;
    r->config.frame_bytes = 1024 * 1024;
    r->config.parallel = 8;
    boot_anew(r);
    r->block_max = 1000000;
    client_rig_put(r, 1, "a/one", 9000000);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
    of_unknown_size(r, 2, 700000);
    assert_ok(r, 2);
    client_rig_check_stored(r, 3);
}

/* The client's process was stopped. Answers that arrived meanwhile must not count as late. */
static void a_stall_of_the_client_does_not_count_as_a_server_failure(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_client_put put = client_rig_put_of(r, "a/one", 100000);

    client_rig_put(r, 1, "a/warm", 1000);
    r->source_bytes = 100000;
    fake_command(&r->f, 2, DFS_CLIENT_PUT, &put);
    r->f.mono += 100 * DFS_SECONDS;
    r->f.wall += 100 * DFS_SECONDS;
    fake_tick(&r->f);
    client_rig_run(r);
    assert_ok(r, 2);
    assert_int_equal(r->asked[DFS_MSG_PUT_OPEN], 2);
    assert_int_equal(r->file.placed[0].generation, 1);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(nothing_waits_for_the_answer_to_hello),
        STORY(a_file_of_many_blocks_and_pages),
        STORY(no_more_than_parallel_blocks_are_under_way),
        STORY(a_pipe_of_known_size),
        STORY(a_block_from_a_pipe_is_sent_again_from_memory),
        STORY(a_slow_pipe_is_waited_for),
        STORY(invalid_paths_and_sizes_are_refused_at_once),
        STORY(with_little_memory_blocks_wait_their_turn),
        STORY(a_stall_of_the_client_does_not_count_as_a_server_failure),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
