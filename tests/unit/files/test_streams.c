/* fsync does not upload again what the servers have synced already: a running stream, or another host's file. */
#include "tests/support/files_test.h"

#define FILE_BYTES ((size_t)400000)
#define WRITE_BYTES ((size_t)10000)

static uint8_t content[FILE_BYTES];
static uint64_t sent_bytes;

static void count_bytes(void *arg, const struct sim_message *message)
{
    (void)arg;
    if (message->from == ann->host)
        sent_bytes += message->bulk_bytes;
}

/* Returns how many bytes of content the host has sent. */
static uint64_t write_slowly_and_sync(enum dfs_durability of_host)
{
    struct host_file file;

    r.config.durability = of_host;
    files_rig_start(&r);
    sent_bytes = 0;
    sim_world_observe(r.world, &(struct sim_observer){.frame_delivered = count_bytes});
    bytes_make(content, FILE_BYTES, 1);
    assert_ok(host_open(ann, "film", RIG_CREATES | RIG_WRITES, &file));
    for (size_t offset = 0; offset < FILE_BYTES; offset += WRITE_BYTES) {
        assert_ok(host_write(&file, offset, content + offset, WRITE_BYTES));
        files_rig_pass(&r, 100 * DFS_MILLISECONDS);
    }
    assert_true(sent_bytes > FILE_BYTES / 2);
    assert_ok(host_sync(&file));
    host_crash(ann);
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_host_crash(r.cluster->data[i].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_host_restart(r.cluster->data[i].host);
    assert_stored(bob, "film", content, FILE_BYTES);
    return sent_bytes;
}

static void fsync_keeps_a_stream_that_the_cluster_syncs(void **state)
{
    (void)state;
    assert_int_equal(write_slowly_and_sync(DFS_DURABILITY_DEFAULT), FILE_BYTES);
}

static void a_full_cache_keeps_a_stream_that_the_cluster_syncs(void **state)
{
    (void)state;
    r.config.stage_bytes = FILE_BYTES / 2;
    assert_int_equal(write_slowly_and_sync(DFS_DURABILITY_DEFAULT), FILE_BYTES);
}

static void fsync_repeats_a_stream_that_the_cluster_does_not_sync(void **state)
{
    (void)state;
    r.options.settings.durability = DFS_SETTING_DURABILITY_ASYNC;
    assert_true(write_slowly_and_sync(DFS_DURABILITY_DEFAULT) > FILE_BYTES);
}

static void fsync_repeats_a_stream_that_the_host_does_not_sync(void **state)
{
    (void)state;
    assert_true(write_slowly_and_sync(DFS_DURABILITY_ASYNC) > FILE_BYTES);
}

static void a_host_without_sync_does_not_repeat_synced_files(void **state)
{
    struct host_file file;

    (void)state;
    files_rig_start(&r);
    host_crash(ann);
    ann->config.durability = DFS_DURABILITY_ASYNC;
    ann->config.bounds.whole = 0;
    host_restart(ann);
    put_bytes(bob, "log", content, FILE_BYTES);
    assert_ok(host_put(ann, "other", "not synced"));
    sent_bytes = 0;
    sim_world_observe(r.world, &(struct sim_observer){.frame_delivered = count_bytes});
    assert_ok(host_open(ann, "log", RIG_WRITES | RIG_APPENDS, &file));
    assert_ok(host_write(&file, 0, "record", 6));
    assert_ok(host_sync(&file));
    assert_int_equal(sent_bytes, 6);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_both_unstarted(fsync_keeps_a_stream_that_the_cluster_syncs),
        test_both_unstarted(a_full_cache_keeps_a_stream_that_the_cluster_syncs),
        test_both_unstarted(fsync_repeats_a_stream_that_the_cluster_does_not_sync),
        test_both_unstarted(fsync_repeats_a_stream_that_the_host_does_not_sync),
        test_unstarted(a_host_without_sync_does_not_repeat_synced_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
