/* Files whose blocks the client seals: data servers get bytes that say nothing, and readers get the file. */
#include "tests/unit/client/stories.h"

#include "core/base/seal.h"

/* Of the stored copy of a block, on the first server that was to have it. */
static struct rig_copy *copy_of(struct client_rig *r, uint32_t index)
{
    struct rig_copy *copy = client_rig_copy(&r->nodes[r->file.placed[index].nodes[0]], &r->file.id, index);

    assert_non_null(copy);
    return copy;
}

static void what_was_sealed_can_be_got(void **state)
{
    static const uint64_t sizes[] = {1, 4096, DFS_SEAL_PIECE_BYTES, DFS_SEAL_PIECE_BYTES + 1, 1234567};
    struct client_rig *r = *state;

    r->seals = true;
    r->block_max = 300000;
    for (uint32_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        r->finishes = 0;
        client_rig_put(r, 2 * i + 1, "a/one", sizes[i]);
        assert_ok(r, 2 * i + 1);
        client_rig_get(r, 2 * i + 2, "a/one");
        assert_ok(r, 2 * i + 2);
        client_rig_check_sink(r, 0, sizes[i]);
        client_rig_drop_copies(r);
    }
}

static void data_servers_do_not_see_what_is_in_a_file(void **state)
{
    struct client_rig *r = *state;
    const struct rig_copy *copy;

    r->seals = true;
    client_rig_put(r, 1, "a/one", 100000);
    assert_ok(r, 1);
    copy = copy_of(r, 0);
    assert_int_equal(copy->length, dfs_seal_bytes(100000));
    for (uint32_t at = 0; at + 16 <= copy->length; at++)
        assert_memory_not_equal(copy->bytes + at, r->source + 5000, 16);
}

static void a_range_of_a_sealed_file_is_read(void **state)
{
    static const uint64_t ranges[][2] = {
        {0, 9}, {DFS_SEAL_PIECE_BYTES - 3, DFS_SEAL_PIECE_BYTES + 3}, {250000, 700000}, {999999, 999999}};
    struct client_rig *r = *state;

    r->seals = true;
    r->block_max = 300000;
    client_rig_put(r, 1, "a/one", 1000000);
    assert_ok(r, 1);
    for (uint32_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++) {
        struct dfs_client_get get = client_rig_get_of("a/one");

        get.first = ranges[i][0];
        get.last = ranges[i][1];
        r->finishes = 0;
        r->sink_bytes = 0;
        client_rig_do(r, 2 + i, DFS_CLIENT_GET, &get);
        assert_ok(r, 2 + i);
        client_rig_check_sink(r, get.first, get.last - get.first + 1);
    }
}

/* Its checksums are right, so only the key shows it. */
static void a_copy_that_does_not_open_is_left_for_another(void **state)
{
    struct client_rig *r = *state;

    r->seals = true;
    client_rig_put(r, 1, "a/one", 100000);
    assert_ok(r, 1);
    for (uint32_t i = 0; i < 2; i++)
        r->nodes[r->file.placed[0].nodes[i]].wrong_block = true;
    client_rig_get(r, 2, "a/one");
    assert_ok(r, 2);
    client_rig_check_sink(r, 0, 100000);
}

static void a_file_of_which_no_copy_opens_is_not_delivered(void **state)
{
    struct client_rig *r = *state;

    r->seals = true;
    client_rig_put(r, 1, "a/one", 100000);
    assert_ok(r, 1);
    for (uint32_t i = 0; i < r->nodes_count; i++)
        r->nodes[i].wrong_block = true;
    client_rig_get(r, 2, "a/one");
    client_rig_pass(r, 600 * DFS_SECONDS);
    assert_status(r, 2, DFS_DATA_LOST);
    assert_false(r->committed);
}

/* Or else two servers have different bytes under one name. */
static void a_block_that_is_sent_again_is_the_same(void **state)
{
    struct client_rig *r = *state;
    const struct rig_copy *copy;
    uint8_t *first;

    r->seals = true;
    client_rig_put(r, 1, "a/one", 100000);
    assert_ok(r, 1);
    copy = copy_of(r, 0);
    first = malloc(copy->length);
    memcpy(first, copy->bytes, copy->length);
    client_rig_drop_copies(r);
    r->asked[DFS_MSG_PUT_OPEN] = 0; /* the next file gets the same id, and so the same key */
    client_rig_put(r, 2, "a/one", 100000);
    assert_ok(r, 2);
    assert_memory_equal(copy_of(r, 0)->bytes, first, copy_of(r, 0)->length);
    free(first);
}

static void a_pipe_is_sealed_and_sent_again_elsewhere(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_put put = client_rig_put_of(r, "a/pipe", DFS_SIZE_UNKNOWN);

    r->seals = true;
    r->block_max = 300000;
    r->source_is_a_pipe = true;
    r->source_bytes = 700001;
    r->nodes[0].refuses = DFS_IO;
    put.rereadable = false;
    client_rig_do(r, 1, DFS_CLIENT_PUT, &put);
    client_rig_pass(r, 60 * DFS_SECONDS);
    assert_ok(r, 1);
    r->nodes[0].refuses = DFS_OK;
    client_rig_get(r, 2, "a/pipe");
    assert_ok(r, 2);
    client_rig_check_sink(r, 0, 700001);
}

/* As after a failover to a metadata server without the setting, and back. */
static void a_client_warns_each_time_that_encryption_stops(void **state)
{
    static const struct {
        bool seals;
        size_t notes;
    } steps[] = {{true, 0}, {false, 1}, {false, 1}, {true, 1}, {false, 2}};
    struct client_rig *r = *state;

    r->config.unsealed = DFS_UNSEALED_WARN;
    boot_anew(r);
    for (uint32_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        r->seals = steps[i].seals;
        client_rig_put(r, i + 1, "a/one", 1000);
        assert_ok(r, i + 1);
        assert_int_equal(fake_traces(&r->f, DFS_TRACE_NOTE), steps[i].notes);
        assert_int_equal(dfs_client_warning(r->client) != NULL, steps[i].notes > 0);
        client_rig_drop_copies(r);
    }
}

static void a_client_that_requires_encryption_sends_no_plain_text(void **state)
{
    struct client_rig *r = *state;

    r->config.unsealed = DFS_UNSEALED_REFUSE;
    boot_anew(r);
    client_rig_put(r, 1, "a/one", 100000);
    assert_status(r, 1, DFS_DENIED);
    assert_true(r->file.aborted);
    for (uint32_t i = 0; i < r->nodes_count; i++)
        assert_null(client_rig_copy(&r->nodes[i], &r->file.id, 0));
    r->seals = true;
    client_rig_put(r, 2, "a/one", 100000);
    assert_ok(r, 2);
}

/* No replica is intact, but each chunk is intact somewhere. */
static void verified_frames_before_a_failure_are_kept(void **state)
{
    struct client_rig *r = *state;

    r->seals = true;
    r->block_max = 1000000;
    client_rig_put(r, 1, "a/one", 1000000);
    assert_ok(r, 1);
    for (uint32_t i = 0; i < r->nodes_count; i++)
        r->nodes[i].bad_chunks = UINT64_C(1) << (3 + 3 * i);
    client_rig_get(r, 2, "a/one");
    assert_ok(r, 2);
    client_rig_check_sink(r, 0, 1000000);
}

static void commands_may_end_while_threads_have_their_frames(void **state)
{
    struct client_rig *r = *state;

    r->seals = true;
    client_rig_put(r, 1, "a/one", 300000);
    assert_ok(r, 1);
    r->jobs_stall = true;
    client_rig_get(r, 2, "a/one");
    assert_running(r, 2);
    assert_true(r->f.jobs_count > 0);
    client_rig_do(r, 3, DFS_CLIENT_CANCEL, &(struct dfs_client_cancel){.command = 2});
    r->jobs_stall = false;
    client_rig_run(r);
    assert_status(r, 2, DFS_ABORTED);
    assert_int_equal(r->sink_bytes, 0);

    r->jobs_stall = true;
    client_rig_put(r, 4, "a/one", 300000);
    assert_running(r, 4);
    assert_true(r->f.jobs_count > 0);
    boot_anew(r); /* the pool asserts that every buffer has come back */
}

/* The block is sent again with other tags, and a frame of the first attempt must not take the place of a new one. */
static void a_block_may_start_over_while_threads_have_its_frames(void **state)
{
    struct client_rig *r = *state;

    r->seals = true;
    r->block_max = 1000000;
    r->jobs_stall = true;
    client_rig_put(r, 1, "a/one", 1000000);
    const size_t first_jobs = r->f.jobs_count;

    client_rig_reset(r, DFS_ROLE_DATA, &r->nodes[r->file.placed[0].nodes[0]].id);
    client_rig_run(r);
    assert_true(first_jobs > 0 && r->f.jobs_count > first_jobs);
    r->jobs_stall = false;
    client_rig_run(r);
    assert_ok(r, 1);
    client_rig_get(r, 2, "a/one");
    assert_ok(r, 2);
    client_rig_check_sink(r, 0, 1000000);
}

static int open_rig_with_threads(void **state)
{
    const int rc = open_rig(state);

    ((struct client_rig *)*state)->f.has_threads = true;
    return rc;
}

#define WITH_THREADS(name) {#name "_with_threads", name, open_rig_with_threads, close_rig, NULL}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(what_was_sealed_can_be_got),
        STORY(data_servers_do_not_see_what_is_in_a_file),
        STORY(a_range_of_a_sealed_file_is_read),
        STORY(a_copy_that_does_not_open_is_left_for_another),
        STORY(a_file_of_which_no_copy_opens_is_not_delivered),
        STORY(a_block_that_is_sent_again_is_the_same),
        STORY(a_pipe_is_sealed_and_sent_again_elsewhere),
        STORY(a_client_warns_each_time_that_encryption_stops),
        STORY(a_client_that_requires_encryption_sends_no_plain_text),
        STORY(verified_frames_before_a_failure_are_kept),
        WITH_THREADS(what_was_sealed_can_be_got),
        WITH_THREADS(a_range_of_a_sealed_file_is_read),
        WITH_THREADS(a_copy_that_does_not_open_is_left_for_another),
        WITH_THREADS(a_file_of_which_no_copy_opens_is_not_delivered),
        WITH_THREADS(a_pipe_is_sealed_and_sent_again_elsewhere),
        WITH_THREADS(verified_frames_before_a_failure_are_kept),
        WITH_THREADS(commands_may_end_while_threads_have_their_frames),
        WITH_THREADS(a_block_may_start_over_while_threads_have_its_frames),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
