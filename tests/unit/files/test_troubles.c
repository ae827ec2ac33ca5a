/* Open files while servers, the network and the disk of the host have troubles. */
#include "tests/support/files_test.h"

#define LONG_BYTES 300000

static uint8_t content[LONG_BYTES];
static uint8_t found[LONG_BYTES + 1];

static void a_close_waits_until_metadata_has_restarted(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "notes", "old"));
    assert_ok(host_open(ann, "notes", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "new", 3));
    files_rig_server_blinks(&r.cluster->meta, 5 * DFS_SECONDS);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "notes"), "new");
}

/* Metadata is killed after one event of the close, after four, and so on, until the close is done before. */
static void metadata_may_restart_at_any_moment_of_a_close(void **state)
{
    bool was_early = false;
    uint64_t moment = 1;

    (void)state;
    while (!was_early) {
        struct host_file file;
        struct host_ask *flush;

        bytes_make(content, LONG_BYTES, (uint32_t)moment);
        assert_ok(host_open(ann, "film", RIG_WRITES | RIG_CREATES, &file));
        assert_ok(host_write(&file, 0, content, 40000));
        const struct dfs_files_handle handle = {.handle = file.handle};

        flush = host_begin(ann, DFS_FILES_FLUSH, &handle, sizeof handle);
        files_rig_steps(&r, moment);
        was_early = flush->answers > 0;
        files_rig_server_blinks(&r.cluster->meta, DFS_SECONDS);
        assert_ok(host_end(flush));
        assert_ok(host_close(&file));
        assert_stored(bob, "film", content, 40000);
        moment += 3;
    }
    assert_in_range(moment, 10, 1000);
}

static void a_close_does_without_a_data_server(void **state)
{
    struct host_file file;

    (void)state;
    bytes_make(content, LONG_BYTES, 1);
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 0, content, LONG_BYTES));
    sim_host_crash(r.cluster->data[1].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_SILENT);
    assert_ok(host_close(&file));
    assert_stored(bob, "film", content, LONG_BYTES);
}

static void a_reader_does_without_servers_that_restart(void **state)
{
    struct host_file file;

    (void)state;
    bytes_make(content, LONG_BYTES, 2);
    put_bytes(ann, "film", content, LONG_BYTES);
    assert_ok(host_open(bob, "film", RIG_READS, &file));
    for (size_t at = 0; at < LONG_BYTES; at += 10000) {
        size_t got;

        files_rig_server_blinks(at % 40000 == 0 ? &r.cluster->meta : &r.cluster->data[at / 10000 % RIG_DATA],
                                DFS_SECONDS);
        assert_ok(host_read(&file, at, found, 10000, &got));
        assert_int_equal(got, 10000);
        assert_memory_equal(found, content + at, 10000);
    }
    assert_ok(host_close(&file));
}

static void a_host_without_a_network_is_told_at_the_close(void **state)
{
    struct host_file file;

    (void)state;
    r.config.outage = DFS_FILES_OUTAGE_SOFT;
    files_rig_start(&r);
    assert_ok(host_put(ann, "notes", "old"));
    assert_ok(host_open(ann, "notes", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "new", 3));
    host_is_cut_off(ann, 600 * DFS_SECONDS);
    assert_int_not_equal(host_close(&file), DFS_OK);
    assert_string_equal(host_get(bob, "notes"), "old");
    files_rig_pass(&r, 600 * DFS_SECONDS);
    assert_string_equal(host_get(ann, "notes"), "old");
    assert_string_equal(host_get(bob, "notes"), "old");
}

/* The mount has been trying to renew its session all the time, and an attempt may be about to time out. */
static void a_close_at_the_end_of_a_long_outage_waits_for_the_servers(void **state)
{
    (void)state;
    for (unsigned seconds = 40; seconds <= 130; seconds += 10) {
        struct host_file file;

        assert_ok(host_open(ann, "notes", RIG_WRITES | RIG_CREATES, &file));
        assert_ok(host_sync(&file));
        assert_ok(host_write(&file, 0, "new", 3));
        host_is_cut_off(ann, seconds * DFS_SECONDS);
        files_rig_pass(&r, (seconds - 10) * DFS_SECONDS);
        assert_ok(host_close(&file));
    }
}

static void what_does_not_fit_into_memory_waits_on_the_disk(void **state)
{
    struct host_file file;

    (void)state;
    r.config.bounds.stream = 1000000; /* not sent before the close */
    files_rig_start(&r);
    bytes_make(content, LONG_BYTES, 3);
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 0, content, 50000));
    assert_int_equal(sim_disk_usage(ann->disk).files, 0);
    assert_ok(host_write(&file, 50000, content + 50000, LONG_BYTES - 50000));
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(sim_disk_usage(ann->disk).files, 1);
    assert_has(&file, content, LONG_BYTES);
    assert_ok(host_close(&file));
    assert_stored(bob, "film", content, LONG_BYTES);
    assert_int_equal(sim_disk_usage(ann->disk).files, 0);
}

/* A mount makes room by itself. libdfs asks its program to sync. */
static void a_full_disk_is_like_a_small_cache(void **state)
{
    struct host_file file;
    unsigned refusals = 0;

    (void)state;
    r.config.bounds.stream = 1000000;
    r.config.memory_bytes = 150000;
    files_rig_start(&r);
    bytes_make(content, LONG_BYTES, 4);
    assert_ok(host_put(ann, "film", "old"));
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_TRUNCATES, &file));
    sim_disk_full(ann->disk, true);
    for (size_t at = 0; at < LONG_BYTES; at += 10000) {
        const enum dfs_status status = host_write(&file, at, content + at, 10000);

        if (status == DFS_OK)
            continue;
        assert_status(status, DFS_NO_SPACE);
        refusals++;
        assert_ok(host_sync(&file));
        assert_ok(host_write(&file, at, content + at, 10000));
    }
    assert_int_equal(refusals == 0, r.config.is_mount);
    if (r.config.is_mount)
        assert_string_equal(host_get(bob, "film"), "old");
    assert_ok(host_close(&file));
    assert_stored(bob, "film", content, LONG_BYTES);
}

static void what_the_disk_refuses_stays_in_memory(void **state)
{
    const struct sim_disk_rule rule = {.fault = SIM_DISK_ERROR, .verb = DFS_DISK_WRITE, .count = 1, .status = DFS_IO};
    struct host_file file;

    (void)state;
    r.config.bounds.stream = 1000000;
    files_rig_start(&r);
    bytes_make(content, LONG_BYTES, 5);
    assert_ok(host_put(ann, "film", "old"));
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_TRUNCATES, &file));
    (void)sim_disk_rule_add(ann->disk, &rule);
    assert_ok(host_write(&file, 0, content, 200000));
    files_rig_pass(&r, DFS_SECONDS);
    assert_ok(host_write(&file, 200000, content + 200000, 100000));
    assert_ok(host_close(&file));
    assert_stored(bob, "film", content, LONG_BYTES);
}

static void a_disk_that_cannot_be_read_fails_the_close_once(void **state)
{
    const struct sim_disk_rule rule = {.fault = SIM_DISK_ERROR, .verb = DFS_DISK_READ, .status = DFS_IO};
    struct host_file file;
    sim_rule_id id;

    (void)state;
    r.config.bounds.stream = 1000000;
    files_rig_start(&r);
    bytes_make(content, LONG_BYTES, 6);
    assert_ok(host_put(ann, "film", "old"));
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_TRUNCATES, &file));
    assert_ok(host_write(&file, 0, content, LONG_BYTES));
    id = sim_disk_rule_add(ann->disk, &rule);
    assert_int_not_equal(host_flush(&file), DFS_OK);
    assert_string_equal(host_get(bob, "film"), "old");
    assert_in_range(sim_disk_rule_remove(ann->disk, id), 1, 1000);
    assert_ok(host_close(&file));
    assert_stored(bob, "film", content, LONG_BYTES);
}

/* The range on the disk can neither be overwritten nor return to memory, so its content is unknown. */
static void a_failed_overwrite_on_the_disk_is_not_committed(void **state)
{
    struct sim_disk_rule rule = {.fault = SIM_DISK_ERROR, .verb = DFS_DISK_READ, .status = DFS_IO};
    struct host_file file;

    (void)state;
    r.config.bounds.stream = 1000000;
    files_rig_start(&r);
    bytes_make(content, LONG_BYTES, 6);
    assert_ok(host_put(ann, "film", "old"));
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_TRUNCATES, &file));
    assert_ok(host_write(&file, 0, content, LONG_BYTES));
    files_rig_pass(&r, DFS_SECONDS);
    const sim_rule_id reads = sim_disk_rule_add(ann->disk, &rule);

    rule.verb = DFS_DISK_WRITE;
    const sim_rule_id writes = sim_disk_rule_add(ann->disk, &rule);

    assert_status(host_write(&file, 10, "new", 3), DFS_IO);
    (void)sim_disk_rule_remove(ann->disk, reads);
    (void)sim_disk_rule_remove(ann->disk, writes);
    assert_status(host_close(&file), DFS_IO);
    assert_string_equal(host_get(bob, "film"), "old");
}

static void staged_data_has_a_limit(void **state)
{
    struct host_file one;
    struct host_file two;

    (void)state;
    r.config.bounds.stream = 1000000;
    r.config.stage_bytes = LONG_BYTES;
    files_rig_start(&r);
    bytes_make(content, LONG_BYTES, 7);
    assert_ok(host_open(ann, "one", RIG_WRITES | RIG_CREATES, &one));
    assert_ok(host_open(ann, "two", RIG_WRITES | RIG_CREATES, &two));
    assert_ok(host_write(&one, 0, content, LONG_BYTES));
    assert_status(host_write(&two, 0, content, 1), DFS_NO_SPACE);
    assert_ok(host_close(&one));
    assert_ok(host_write(&two, 0, content, LONG_BYTES));
    assert_ok(host_close(&two));
    assert_stored(bob, "one", content, LONG_BYTES);
    assert_stored(bob, "two", content, LONG_BYTES);
}

#define PIECE_BYTES 30000
#define ROOM_BYTES 400000
#define PIECES 100

/* PIECES of them, in a file of which only ROOM_BYTES fit into the stage. */
static void write_longer_than_the_room(struct host_file *file)
{
    r.config.stage_bytes = ROOM_BYTES;
    files_rig_start(&r);
    bytes_make(content, LONG_BYTES, 7);
    assert_ok(host_put(ann, "film", "old"));
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_TRUNCATES, file));
    for (uint64_t i = 0; i < PIECES; i++)
        assert_ok(host_write(file, i * PIECE_BYTES, content + i % 10 * PIECE_BYTES, PIECE_BYTES));
    assert_in_range(sim_disk_usage(ann->disk).used_bytes, 0, 2 * ROOM_BYTES);
}

static void assert_film_is_whole(void)
{
    struct host_file file;
    size_t got;

    assert_ok(host_open(bob, "film", RIG_READS, &file));
    for (uint64_t i = 0; i < PIECES; i++) {
        assert_ok(host_read(&file, i * PIECE_BYTES, found, PIECE_BYTES, &got));
        assert_int_equal(got, PIECE_BYTES);
        assert_memory_equal(found, content + i % 10 * PIECE_BYTES, PIECE_BYTES);
    }
    assert_ok(host_close(&file));
}

static void a_file_may_be_longer_than_the_room_for_it(void **state)
{
    struct host_file file;
    size_t got;

    (void)state;
    write_longer_than_the_room(&file);
    /* Only the servers have the beginning. A mount can read it back. */
    assert_status(host_read(&file, 0, found, 10, &got), r.config.is_mount ? DFS_OK : DFS_IO);
    assert_memory_equal(found, content, got);
    assert_string_equal(host_get(bob, "film"), "old");
    assert_ok(host_close(&file));
    assert_film_is_whole();
}

/* What data servers have in memory only would have to be sent once more. */
static void a_file_longer_than_the_room_may_be_wanted_on_stable_storage(void **state)
{
    struct host_file file;

    (void)state;
    r.config.durability = DFS_DURABILITY_ASYNC;
    write_longer_than_the_room(&file);
    assert_ok(host_sync(&file));
    assert_ok(host_write(&file, 0, "more", 4));
    assert_ok(host_close(&file));
}

/* Metadata forgets the upload, and the beginning of the file is not here any more. Data servers have it. */
static void a_file_longer_than_the_room_outlives_a_restart_of_metadata(void **state)
{
    struct host_file file;

    (void)state;
    write_longer_than_the_room(&file);
    files_rig_server_blinks(&r.cluster->meta, DFS_SECONDS);
    files_rig_pass(&r, 10 * DFS_SECONDS);
    assert_ok(host_close(&file));
    assert_film_is_whole();
    assert_ok(host_put(ann, "film", "new"));
    assert_string_equal(host_get(bob, "film"), "new");
}

static void a_write_for_which_there_is_no_room_changes_nothing(void **state)
{
    struct host_file file;

    (void)state;
    r.config.bounds.stream = 1000000;
    r.config.stage_bytes = 100000;
    files_rig_start(&r);
    assert_ok(host_open(ann, "notes", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 0, "good", 4));
    assert_status(host_write(&file, 4, content, 100000), DFS_NO_SPACE);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "notes"), "good");
}

static void a_host_that_was_killed_begins_with_an_empty_disk(void **state)
{
    struct host_file file;

    (void)state;
    r.config.bounds.stream = 1000000;
    files_rig_start(&r);
    assert_ok(host_put(ann, "film", "old"));
    assert_ok(host_open(ann, "film", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, content, LONG_BYTES));
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(sim_disk_usage(ann->disk).files, 1);
    host_crash(ann);
    host_restart(ann);
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(sim_disk_usage(ann->disk).files, 0);
    assert_string_equal(host_get(ann, "film"), "old");
}

static void a_host_that_is_killed_at_any_moment_of_a_close_leaves_one_whole_version(void **state)
{
    static const char *const texts[] = {"an even version", "an odd one"};
    uint64_t moment = 1;
    unsigned olds = 0;
    unsigned news = 0;
    bool was_early = false;

    (void)state;
    assert_ok(host_put(ann, "notes", texts[0]));
    for (unsigned turn = 1; !was_early; turn++) {
        const char *const before = texts[(turn + 1) % 2];
        const char *const after = texts[turn % 2];
        struct host_file file;
        struct host_ask *flush;

        assert_ok(host_open(ann, "notes", RIG_WRITES | RIG_TRUNCATES, &file));
        assert_ok(host_write(&file, 0, after, strlen(after)));
        const struct dfs_files_handle handle = {.handle = file.handle};

        flush = host_begin(ann, DFS_FILES_FLUSH, &handle, sizeof handle);
        files_rig_steps(&r, moment);
        was_early = flush->answers > 0;
        host_crash(ann);
        host_drop(flush);
        host_restart(ann);
        const char *const got = host_get(bob, "notes");

        if (was_early || strcmp(got, before) != 0) {
            assert_string_equal(got, after);
            news++;
        } else {
            olds++;
        }
        assert_string_equal(host_get(ann, "notes"), got);
        assert_ok(host_put(ann, "notes", after));
        moment += 2;
    }
    assert_in_range(olds, 5, 1000);
    assert_in_range(news, 1, 1000);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_both(a_close_waits_until_metadata_has_restarted),
        test_both(metadata_may_restart_at_any_moment_of_a_close),
        test_both(a_close_does_without_a_data_server),
        test_both(a_reader_does_without_servers_that_restart),
        test_both_unstarted(a_host_without_a_network_is_told_at_the_close),
        test_both(a_close_at_the_end_of_a_long_outage_waits_for_the_servers),
        test_both_unstarted(what_does_not_fit_into_memory_waits_on_the_disk),
        test_both_unstarted(a_full_disk_is_like_a_small_cache),
        test_both_unstarted(what_the_disk_refuses_stays_in_memory),
        test_both_unstarted(a_disk_that_cannot_be_read_fails_the_close_once),
        test_both_unstarted(a_failed_overwrite_on_the_disk_is_not_committed),
        library_test_unstarted(staged_data_has_a_limit),
        test_both_unstarted(a_file_may_be_longer_than_the_room_for_it),
        test_both_unstarted(a_file_longer_than_the_room_may_be_wanted_on_stable_storage),
        test_both_unstarted(a_file_longer_than_the_room_outlives_a_restart_of_metadata),
        library_test_unstarted(a_write_for_which_there_is_no_room_changes_nothing),
        test_both_unstarted(a_host_that_was_killed_begins_with_an_empty_disk),
        test_both(a_host_that_is_killed_at_any_moment_of_a_close_leaves_one_whole_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
