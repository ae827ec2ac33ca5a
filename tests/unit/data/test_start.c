/* Checks of the store at the start and later: is it there, and does it belong to this server. */
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_data_step(machine, event);
}

static struct dfs_m_join expect_join(struct data_rig *r)
{
    return fake_expect(&r->f, r->control, DFS_MSG_JOIN).body->join;
}

static void test_fresh_store_gets_its_marker_before_the_join(void **state)
{
    struct data_rig r;
    struct dfs_event start = {.kind = DFS_EV_START};

    (void)state;
    rig_init(&r);
    rig_start(&r);
    assert_non_null(fake_disk_file(&r.f, "marker"));
    assert_int_equal(r.f.disk_done[DFS_DISK_SYNC], 1);
    assert_int_equal(r.f.disk_done[DFS_DISK_SYNC_DIR], 2); /* the names that are there, and the marker's */
    assert_false(expect_join(&r).store_lost);
    rig_close(&r);

    /* The marker must be durable first. */
    rig_init(&r);
    r.data = dfs_data_new(&r.config, &r.f.env);
    fake_attach(&r.f, r.data, step);
    fake_step(&r.f, &start);
    while (r.f.disk_done[DFS_DISK_SYNC_DIR] < 2) {
        assert_int_equal(fake_connected(&r.f), 0);
        assert_true(fake_disk_one(&r.f));
    }
    assert_int_not_equal(fake_connected(&r.f), 0);
    rig_close(&r);
}

/* Expects a start that fails with this message and writes nothing. */
static void expect_refused(struct data_rig *r, enum dfs_status status, const char *remedy)
{
    const char *words = NULL;

    assert_int_equal(dfs_data_failure(r->data, &words), status);
    assert_non_null(strstr(words, remedy));
    assert_null(fake_disk_file(&r->f, "marker"));
    assert_int_equal(fake_connected(&r->f), 0);
}

static void test_nothing_is_removed_from_a_directory_of_others(void **state)
{
    static const char *const strangers[] = {"letter.tmp-1",
                                            "f1f1f1f1-f1f1-f1f1-f1f1-f1f1f1f1f1f1-00000001-00000001.tmp-1f"};
    struct data_rig r;

    (void)state;
    rig_init(&r);
    for (unsigned i = 0; i < 2; i++)
        fake_disk_put(&r.f, strangers[i], "x", 1);
    rig_start(&r);
    expect_refused(&r, DFS_WRONG_CLUSTER, "data_dir");
    assert_int_equal(fake_disk_count(&r.f, ".tmp-"), 2);
    rig_close(&r);

    rig_init(&r);
    rig_start(&r);
    fake_disk_put(&r.f, strangers[1], "x", 1);
    r.config.node.bytes[0] ^= 1;
    rig_restart(&r, false);
    assert_int_equal(dfs_data_failure(r.data, NULL), DFS_WRONG_CLUSTER);
    assert_int_equal(fake_disk_count(&r.f, ".tmp-"), 1);
    rig_close(&r);
}

static void test_blocks_without_a_marker_need_the_fresh_store_option(void **state)
{
    struct data_rig r;
    char name[DFS_FILE_NAME_BYTES_MAX];
    const struct dfs_block_id block = rig_block(1);
    uint8_t bytes[5000] = {0};

    (void)state;
    rig_init(&r);
    r.config.fresh_store = false;
    rig_name(&block, name);
    fake_disk_put(&r.f, name, bytes, sizeof bytes);
    rig_start(&r);
    expect_refused(&r, DFS_STORE_LOST, "--fresh-store");
    rig_restart(&r, true);
    assert_false(expect_join(&r).store_lost);
    r.f.conns[r.control - 1].out_at = 0;
    fake_open(&r.f, r.control);
    rig_joined(&r, 100);
    assert_int_equal(fake_expect(&r.f, r.control, DFS_MSG_INVENTORY).body->inventory.blocks_count, 1);
    assert_non_null(fake_disk_file(&r.f, "marker"));
    rig_close(&r);
}

static void test_marker_of_another_cluster_ends_the_server(void **state)
{
    struct data_rig r;
    const char *words = NULL;

    (void)state;
    rig_init(&r);
    rig_start(&r);
    r.config.cluster.bytes[0] ^= 1;
    rig_restart(&r, false);
    assert_int_equal(dfs_data_failure(r.data, &words), DFS_WRONG_CLUSTER);
    assert_non_null(words);
    assert_int_equal(r.f.deadline, DFS_NEVER);
    rig_close(&r);
}

static void test_temporary_files_are_removed_and_their_numbers_not_reused(void **state)
{
    struct data_rig r;
    const struct dfs_block_id block = rig_block(1);
    uint8_t bytes[100];
    char name[DFS_FILE_NAME_BYTES_MAX];

    (void)state;
    rig_init(&r);
    rig_start(&r);
    fake_disk_put(&r.f, "f1f1f1f1-f1f1-f1f1-f1f1-f1f1f1f1f1f1-00000001-00000001.tmp-1f", "x", 1);
    rig_restart(&r, false);
    assert_int_equal(fake_disk_count(&r.f, ".tmp-"), 0);
    rig_join(&r);
    rig_fill(bytes, sizeof bytes, 1);
    rig_name(&block, name);
    (void)rig_write(&r, rig_client(&r), &block, bytes, sizeof bytes, 1);
    assert_string_equal(fake_disk_pending(&r.f, 0)->name + strlen(name), ".tmp-20");
    rig_close(&r);
}

static void test_invalid_files_go_after_the_inventory_was_confirmed(void **state)
{
    struct data_rig r;
    const struct dfs_block_id blocks[2] = {rig_block(1), rig_block(2)};
    char names[2][DFS_FILE_NAME_BYTES_MAX];

    (void)state;
    rig_init(&r);
    rig_start(&r);
    for (unsigned i = 0; i < 2; i++) {
        rig_name(&blocks[i], names[i]);
        fake_disk_put(&r.f, names[i], "short", i * 5);
    }
    rig_restart(&r, false);
    fake_open(&r.f, r.control);
    rig_joined(&r, 101);
    fake_disk_run(&r.f);
    assert_non_null(fake_disk_file(&r.f, names[0]));
    rig_inventory_ok(&r);
    fake_disk_run(&r.f);
    assert_null(fake_disk_file(&r.f, names[0]));
    assert_null(fake_disk_file(&r.f, names[1]));
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 2);
    assert_int_equal(fake_sent(&r.f, r.control).number, 0); /* metadata was never told of them */
    rig_close(&r);
}

static void test_server_with_a_vanished_disk_joins_again_as_lost(void **state)
{
    struct data_rig r;
    const struct dfs_block_id block = rig_block(1);
    uint8_t bytes[100];
    struct dfs_m_heartbeat beat;
    struct dfs_m_join join;

    (void)state;
    rig_init(&r);
    rig_start(&r);
    rig_join(&r);
    rig_fill(bytes, sizeof bytes, 1);
    rig_store(&r, &block, bytes, sizeof bytes);
    fake_disk_vanish(&r.f);
    fake_disk_fail(&r.f, DFS_DISK_CREATE, 0, 1000, DFS_IO);
    /* A read finds the block missing, so the server checks its marker. */
    const dfs_conn conn = rig_client(&r);
    (void)rig_read(&r, conn, &block, 0, sizeof bytes);
    fake_disk_run(&r.f);
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_BLOCK_END).body->block_end.status, DFS_IO);
    fake_pass(&r.f, DFS_SECONDS);
    assert_int_not_equal(fake_connected(&r.f), r.control);
    r.control = fake_connected(&r.f);
    join = expect_join(&r);
    assert_true(join.store_lost);
    r.f.conns[r.control - 1].out_at = 0;
    fake_open(&r.f, r.control);
    rig_joined(&r, 101);
    assert_int_equal(fake_expect(&r.f, r.control, DFS_MSG_INVENTORY_END).body->inventory_end.count, 0);
    /* Without a marker the server reports no room, because it could not promise to keep a copy. */
    fake_forget(&r.f);
    fake_pass(&r.f, RIG_INTERVAL);
    beat = rig_heartbeat(&r);
    assert_int_equal(beat.free_bytes, 0);
    assert_int_equal(beat.capacity_bytes,
                     1000000000); /* decides about its share of new blocks once it has room again */
    (void)rig_write(&r, conn, &block, bytes, sizeof bytes, 1);
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_BLOCK_WRITTEN).body->block_written.status, DFS_NO_SPACE);
    /* Another writable directory is no store: it may be the one below the mount point. */
    r.f.faults_count = 0;
    rig_keep_alive(&r, 30 * DFS_SECONDS);
    assert_int_equal(fake_disk_count(&r.f, ""), 0);
    rig_close(&r);
}

/* Moves all files of the store away, and back. */
struct shelf {
    struct fake_file files[8];
    size_t count;
};

static void store_away(struct data_rig *r, struct shelf *shelf)
{
    shelf->count = 0;
    for (size_t i = 0; i < FAKE_FILES_MAX; i++) {
        struct fake_file *file = &r->f.files[i];

        if (file->name[0] == 0)
            continue;
        assert_true(shelf->count < 8);
        shelf->files[shelf->count] = *file;
        shelf->files[shelf->count].bytes = malloc(file->count + 1);
        if (file->count > 0)
            memcpy(shelf->files[shelf->count].bytes, file->bytes, file->count);
        shelf->count++;
    }
    fake_disk_vanish(&r->f);
}

static void store_back(struct data_rig *r, struct shelf *shelf)
{
    for (size_t i = 0; i < shelf->count; i++) {
        fake_disk_put(&r->f, shelf->files[i].name, shelf->files[i].bytes, shelf->files[i].count);
        free(shelf->files[i].bytes);
    }
}

static void test_server_joins_again_with_a_store_that_is_back(void **state)
{
    static const dfs_duration_ns away[] = {DFS_SECONDS, 3 * DFS_SECONDS, 600 * DFS_SECONDS};

    (void)state;
    for (size_t i = 0; i < sizeof away / sizeof away[0]; i++) {
        struct data_rig r;
        struct shelf shelf;
        const struct dfs_block_id block = rig_block(1);
        uint8_t bytes[100];

        rig_init(&r);
        rig_start(&r);
        rig_join(&r);
        rig_fill(bytes, sizeof bytes, 1);
        rig_store(&r, &block, bytes, sizeof bytes);
        store_away(&r, &shelf);
        (void)rig_read(&r, rig_client(&r), &block, 0, sizeof bytes);
        fake_pass(&r.f, DFS_SECONDS);
        r.control = fake_connected(&r.f);
        assert_true(expect_join(&r).store_lost);
        r.f.conns[r.control - 1].out_at = 0;
        r.incarnations[0] = 101;
        r.f.datagrams_at = r.f.datagrams_count; /* heartbeats of the old incarnation */
        rig_join(&r);
        rig_keep_alive(&r, away[i]);
        const dfs_conn reader = rig_client(&r);

        (void)rig_read(&r, reader, &block, 0, sizeof bytes);
        assert_int_equal(fake_expect(&r.f, reader, DFS_MSG_BLOCK_END).body->block_end.status, DFS_UNAVAILABLE);
        store_back(&r, &shelf);
        rig_keep_alive(&r, 2 * DFS_SECONDS);
        assert_int_not_equal(fake_connected(&r.f), r.control);
        r.control = fake_connected(&r.f);
        assert_false(expect_join(&r).store_lost);
        r.f.conns[r.control - 1].out_at = 0;
        fake_open(&r.f, r.control);
        rig_joined(&r, 102);
        assert_int_equal(fake_expect(&r.f, r.control, DFS_MSG_INVENTORY).body->inventory.blocks_count, 1);
        rig_close(&r);
    }
}

/* The store is back before the server is certain that it was away. Metadata is not told. */
static void test_store_that_is_away_for_a_moment_is_not_lost(void **state)
{
    struct data_rig r;
    struct shelf shelf;
    const struct dfs_block_id block = rig_block(1);
    uint8_t bytes[100];

    (void)state;
    rig_init(&r);
    rig_start(&r);
    rig_join(&r);
    rig_fill(bytes, sizeof bytes, 1);
    rig_store(&r, &block, bytes, sizeof bytes);
    fake_forget(&r.f);
    store_away(&r, &shelf);
    const dfs_conn conn = rig_client(&r);

    for (unsigned i = 0; i < 20; i++) /* each read makes the server check its marker */
        (void)rig_read(&r, conn, &block, 0, sizeof bytes);
    fake_pass(&r.f, 500 * DFS_MILLISECONDS);
    store_back(&r, &shelf);
    rig_keep_alive(&r, 60 * DFS_SECONDS);
    assert_int_equal(fake_connected(&r.f), r.control);
    assert_int_equal(fake_sent(&r.f, r.control).number, 0); /* no copy was reported as bad or missing */
    rig_close(&r);
}

static void test_one_failed_read_of_the_marker_is_no_loss(void **state)
{
    struct data_rig r;
    struct fake_file *marker;

    (void)state;
    rig_init(&r);
    rig_start(&r);
    marker = fake_disk_file(&r.f, "marker");
    marker->bytes[8] ^= 1;
    rig_restart(&r, false);
    assert_int_equal(r.control, 1); /* no new connection: it checks again */
    marker->bytes[8] ^= 1;
    fake_pass(&r.f, 2 * DFS_SECONDS);
    r.control = fake_connected(&r.f);
    assert_false(expect_join(&r).store_lost);
    r.f.conns[r.control - 1].out_at = 0;
    rig_join(&r);
    /* The same at a later time. */
    marker->bytes[8] ^= 1;
    rig_keep_alive(&r, 30 * DFS_SECONDS);
    assert_int_equal(fake_connected(&r.f), r.control);
    rig_close(&r);
}

static void test_a_damaged_marker_needs_the_fresh_store_option(void **state)
{
    struct data_rig r;
    const struct dfs_block_id block = rig_block(1);
    uint8_t bytes[100] = {0};

    (void)state;
    rig_init(&r);
    rig_start(&r);
    rig_join(&r);
    (void)rig_write(&r, rig_client(&r), &block, bytes, sizeof bytes, 1);
    fake_disk_run(&r.f);
    fake_disk_file(&r.f, "marker")->bytes[8] ^= 1;
    rig_restart(&r, false);
    fake_pass(&r.f, 2 * DFS_SECONDS + DFS_MILLISECONDS);
    assert_int_equal(dfs_data_failure(r.data, NULL), DFS_STORE_LOST);
    rig_restart(&r, true);
    fake_pass(&r.f, 2 * DFS_SECONDS + DFS_MILLISECONDS);
    r.control = fake_connected(&r.f);
    assert_false(expect_join(&r).store_lost);
    rig_close(&r);
}

static void test_another_nodes_disk_mounted_later_is_a_loss(void **state)
{
    struct data_rig a, b;

    (void)state;
    rig_init(&b);
    b.config.node = b.nodes[1];
    rig_start(&b);
    rig_init(&a);
    rig_start(&a);
    rig_join(&a);
    memcpy(fake_disk_file(&a.f, "marker")->bytes, fake_disk_file(&b.f, "marker")->bytes,
           fake_disk_file(&b.f, "marker")->count);
    rig_keep_alive(&a, 12 * DFS_SECONDS);
    assert_int_not_equal(fake_connected(&a.f), a.control);
    a.control = fake_connected(&a.f);
    assert_true(expect_join(&a).store_lost);
    a.f.conns[a.control - 1].out_at = 0;
    fake_open(&a.f, a.control);
    rig_joined(&a, 101);
    rig_keep_alive(&a, 12 * DFS_SECONDS);
    assert_memory_equal(fake_disk_file(&a.f, "marker")->bytes, fake_disk_file(&b.f, "marker")->bytes,
                        /* it belongs to another server and must not be replaced */
                        fake_disk_file(&b.f, "marker")->count);
    rig_close(&a);
    rig_close(&b);
}

static void test_room_follows_the_disk(void **state)
{
    struct data_rig r;
    struct dfs_m_heartbeat beat;

    (void)state;
    rig_init(&r);
    r.config.capacity_bytes = 1000000;
    rig_start(&r);
    assert_int_equal(expect_join(&r).capacity_bytes, 1000000);
    r.f.conns[r.control - 1].out_at = 0;
    rig_join(&r);
    r.f.disk_free_bytes = 1234;
    rig_keep_alive(&r, 11 * DFS_SECONDS);
    fake_forget(&r.f);
    fake_pass(&r.f, RIG_INTERVAL);
    beat = rig_heartbeat(&r);
    assert_int_equal(beat.free_bytes, 1234);
    assert_int_equal(beat.capacity_bytes, 1000000);
    rig_close(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fresh_store_gets_its_marker_before_the_join),
        cmocka_unit_test(test_nothing_is_removed_from_a_directory_of_others),
        cmocka_unit_test(test_blocks_without_a_marker_need_the_fresh_store_option),
        cmocka_unit_test(test_marker_of_another_cluster_ends_the_server),
        cmocka_unit_test(test_temporary_files_are_removed_and_their_numbers_not_reused),
        cmocka_unit_test(test_invalid_files_go_after_the_inventory_was_confirmed),
        cmocka_unit_test(test_server_with_a_vanished_disk_joins_again_as_lost),
        cmocka_unit_test(test_server_joins_again_with_a_store_that_is_back),
        cmocka_unit_test(test_store_that_is_away_for_a_moment_is_not_lost),
        cmocka_unit_test(test_one_failed_read_of_the_marker_is_no_loss),
        cmocka_unit_test(test_a_damaged_marker_needs_the_fresh_store_option),
        cmocka_unit_test(test_another_nodes_disk_mounted_later_is_a_loss),
        cmocka_unit_test(test_room_follows_the_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
