/* Open files on one host: reads and writes at any place, several handles, files without a name. */
#include "tests/support/files_test.h"

/* Several blocks, and more than waits in memory. */
#define LONG_BYTES 300000

static uint8_t content[LONG_BYTES];
static uint8_t found[LONG_BYTES + 1];

static void a_long_file_is_written_and_read_in_order(void **state)
{
    struct host_file file;

    (void)state;
    bytes_make(content, LONG_BYTES, 1);
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_CREATES, &file));
    for (size_t at = 0; at < LONG_BYTES; at += 10000)
        assert_ok(host_write(&file, at, content + at, 10000));
    assert_ok(host_close(&file));
    assert_ok(host_open(bob, "film", RIG_READS, &file));
    for (size_t at = 0; at < LONG_BYTES; at += 7500) {
        size_t got;

        assert_ok(host_read(&file, at, found, 7500, &got));
        assert_int_equal(got, 7500);
        assert_memory_equal(found, content + at, 7500);
    }
    assert_ok(host_close(&file));
}

static void a_long_file_is_written_from_its_end(void **state)
{
    struct host_file file;

    (void)state;
    bytes_make(content, LONG_BYTES, 2);
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_CREATES, &file));
    for (size_t at = LONG_BYTES; at > 0; at -= 10000)
        assert_ok(host_write(&file, at - 10000, content + at - 10000, 10000));
    assert_has(&file, content, LONG_BYTES);
    assert_ok(host_close(&file));
    assert_stored(bob, "film", content, LONG_BYTES);
}

static void a_byte_in_the_middle_of_a_stored_file_changes_alone(void **state)
{
    struct host_file file;
    size_t got;

    (void)state;
    bytes_make(content, LONG_BYTES, 3);
    put_bytes(ann, "base", content, LONG_BYTES);
    assert_ok(host_open(bob, "base", RIG_WRITES, &file));
    content[123456] = '!';
    assert_ok(host_write(&file, 123456, "!", 1));
    assert_ok(host_read(&file, 123400, found, 100, &got));
    assert_int_equal(got, 100);
    assert_memory_equal(found, content + 123400, 100);
    assert_ok(host_close(&file));
    assert_stored(ann, "base", content, LONG_BYTES);
    assert_stored(bob, "base", content, LONG_BYTES);
}

static void bytes_that_nobody_wrote_are_zeros(void **state)
{
    struct host_file file;

    (void)state;
    memset(content, 0, LONG_BYTES);
    memcpy(content + 250000, "end", 3);
    memcpy(content + 100000, "middle", 6);
    assert_ok(host_open(ann, "sparse", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 250000, "end", 3));
    assert_ok(host_write(&file, 100000, "middle", 6));
    assert_has(&file, content, 250003);
    assert_ok(host_close(&file));
    assert_stored(bob, "sparse", content, 250003);
}

static void what_was_cut_off_comes_back_as_zeros(void **state)
{
    struct host_file file;

    (void)state;
    bytes_make(content, 50000, 4);
    put_bytes(ann, "list", content, 50000);
    assert_ok(host_open(ann, "list", RIG_WRITES, &file));
    assert_ok(host_cut(&file, 20000));
    assert_has(&file, content, 20000);
    assert_ok(host_cut(&file, 40000));
    memset(content + 20000, 0, 20000);
    assert_has(&file, content, 40000);
    assert_ok(host_write(&file, 45000, "x", 1));
    memset(content + 40000, 0, 5000);
    content[45000] = 'x';
    assert_ok(host_close(&file));
    assert_stored(bob, "list", content, 45001);
}

static void a_file_that_is_cut_by_its_name_is_stored_at_once(void **state)
{
    (void)state;
    assert_ok(host_put(ann, "list", "one two"));
    assert_ok(host_cut_path(bob, "list", 3));
    assert_string_equal(host_get(ann, "list"), "one");
    assert_ok(host_cut_path(ann, "list", 0));
    assert_string_equal(host_get(bob, "list"), "");
}

static void all_handles_of_a_host_see_what_one_of_them_writes(void **state)
{
    struct host_file writer;
    struct host_file other;
    struct host_file reader;
    uint64_t size;

    (void)state;
    assert_ok(host_put(ann, "chat", "hello"));
    assert_ok(host_open(ann, "chat", RIG_READS, &reader));
    assert_has(&reader, (const uint8_t *)"hello", 5);
    assert_ok(host_open(ann, "chat", RIG_WRITES, &writer));
    assert_ok(host_open(ann, "chat", RIG_WRITES, &other));
    assert_ok(host_write(&writer, 5, " ann", 4));
    assert_has(&reader, (const uint8_t *)"hello ann", 9);
    assert_ok(host_size(&reader, &size));
    assert_int_equal(size, 9);
    assert_ok(host_write(&other, 0, "HELLO", 5));
    assert_has(&reader, (const uint8_t *)"HELLO ann", 9);
    assert_ok(host_close(&writer)); /* stores what the other one has written, too */
    assert_string_equal(host_get(bob, "chat"), "HELLO ann");
    assert_has(&reader, (const uint8_t *)"HELLO ann", 9);
    assert_ok(host_write(&other, 6, "bob", 3));
    assert_has(&reader, (const uint8_t *)"HELLO bob", 9);
    assert_ok(host_close(&other));
    assert_has(&reader, (const uint8_t *)"HELLO bob", 9);
    assert_ok(host_close(&reader));
    assert_string_equal(host_get(bob, "chat"), "HELLO bob");
}

static void the_close_of_a_reader_stores_nothing(void **state)
{
    struct host_file writer;
    struct host_file reader;

    (void)state;
    assert_ok(host_open(ann, "draft", RIG_CREATES | RIG_WRITES, &writer));
    assert_ok(host_write(&writer, 0, "half", 4));
    assert_ok(host_open(ann, "draft", RIG_READS, &reader));
    assert_ok(host_close(&reader));
    assert_string_equal(host_get(bob, "draft"), "[NOT_FOUND]");
    assert_ok(host_close(&writer));
    assert_string_equal(host_get(bob, "draft"), "half");
}

static void the_close_of_a_writer_who_wrote_nothing_stores_nothing(void **state)
{
    struct host_file writer;
    struct host_file idle;

    (void)state;
    assert_ok(host_put(ann, "db", "whole"));
    assert_ok(host_open(ann, "db", RIG_WRITES, &writer));
    assert_ok(host_open(ann, "db", RIG_WRITES, &idle));
    assert_ok(host_write(&writer, 0, "ha", 2));
    assert_ok(host_close(&idle));
    assert_string_equal(host_get(bob, "db"), "whole");
    assert_ok(host_write(&writer, 2, "lf", 2));
    assert_ok(host_close(&writer));
    assert_string_equal(host_get(bob, "db"), "halfe");
}

/* As the command sync does. */
static void a_sync_by_a_reader_stores_what_others_wrote(void **state)
{
    struct host_file writer;
    struct host_file reader;

    (void)state;
    assert_ok(host_open(ann, "log", RIG_CREATES | RIG_WRITES, &writer));
    assert_ok(host_write(&writer, 0, "text", 4));
    assert_ok(host_open(ann, "log", RIG_READS, &reader));
    assert_ok(host_sync(&reader));
    assert_string_equal(host_get(bob, "log"), "text");
}

/* cp -p, tar and rsync set times and modes before the close. */
static void attributes_do_not_make_a_long_file_go_twice(void **state)
{
    struct host_file file;
    uint64_t before;

    (void)state;
    bytes_make(content, LONG_BYTES, 6);
    assert_ok(host_open(ann, "film", RIG_CREATES | RIG_WRITES, &file));
    const struct dfs_files_set set = {.node = file.node, .sets = DFS_SETS_MODE, .attributes = {.mode = 0640}};
    struct dfs_files_attributes seen;

    before = sim_world_counts(r.world)->frame_bytes;
    assert_ok(host_write(&file, 0, content, LONG_BYTES));
    files_rig_pass(&r, DFS_SECONDS);
    assert_ok(host_end(host_begin(ann, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set)));
    assert_ok(host_close(&file));
    assert_in_range(sim_world_counts(r.world)->frame_bytes - before, 3 * LONG_BYTES, 4 * LONG_BYTES);
    assert_ok(host_look(bob, "film", &seen));
    assert_int_equal(seen.mode, 0640);
    assert_stored(bob, "film", content, LONG_BYTES);
}

static void a_removed_file_lives_until_its_last_close(void **state)
{
    struct host_file writer;
    struct host_file reader;

    (void)state;
    assert_ok(host_put(ann, "scratch", "old"));
    assert_ok(host_open(ann, "scratch", RIG_WRITES, &writer));
    assert_ok(host_open(ann, "scratch", RIG_READS, &reader));
    assert_ok(host_remove(ann, "scratch"));
    assert_ok(host_write(&writer, 3, " and new", 8));
    assert_has(&reader, (const uint8_t *)"old and new", 11);
    assert_ok(host_close(&writer));
    assert_has(&reader, (const uint8_t *)"old and new", 11);
    assert_ok(host_close(&reader));
    assert_string_equal(host_get(ann, "scratch"), "[NOT_FOUND]");
    assert_string_equal(host_get(bob, "scratch"), "[NOT_FOUND]");
}

static void a_file_that_was_never_stored_is_removed_while_open(void **state)
{
    struct host_file writer;
    struct host_file reader;

    (void)state;
    assert_ok(host_put(bob, "other", "not this one"));
    assert_ok(host_open(ann, "scratch", RIG_CREATES | RIG_WRITES, &writer));
    assert_ok(host_write(&writer, 0, "bytes", 5));
    assert_ok(host_open(ann, "scratch", RIG_READS, &reader));
    assert_ok(host_remove(ann, "scratch"));
    assert_status(host_remove(ann, "scratch"), DFS_NOT_FOUND);
    assert_has(&writer, (const uint8_t *)"bytes", 5);
    assert_ok(host_close(&writer));
    assert_ok(host_put(bob, "scratch", "another file"));
    assert_has(&reader, (const uint8_t *)"bytes", 5);
    assert_ok(host_close(&reader));
    assert_string_equal(host_get(ann, "scratch"), "another file");
}

static void removed_files_give_back_their_room(void **state)
{
    (void)state;
    r.config.stage_bytes = 1000000;
    files_rig_start(&r);
    for (uint32_t i = 0; i < 20; i++) {
        struct host_file file;

        assert_ok(host_open(ann, "scratch", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &file));
        assert_ok(host_remove(ann, "scratch"));
        assert_ok(host_write(&file, 0, content, LONG_BYTES));
        assert_ok(host_close(&file));
        assert_int_equal(dfs_files_unstored_bytes(sim_host_machine(ann->host)), 0);
    }
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(sim_disk_usage(ann->disk).files, 0);
}

static void reads_that_overlap_are_all_answered(void **state)
{
    struct host_file file;
    struct host_ask *asks[30];

    (void)state;
    bytes_make(content, LONG_BYTES, 5);
    put_bytes(ann, "film", content, LONG_BYTES);
    assert_ok(host_open(bob, "film", RIG_READS, &file));
    for (size_t i = 0; i < 30; i++) {
        const struct dfs_files_read read = {
            .handle = file.handle, .offset = i / 3 * 20000, .bytes = 10000 + i % 3 * 20000};

        asks[i] = host_begin(bob, DFS_FILES_READ, &read, sizeof read);
    }
    for (size_t i = 0; i < 30; i++) {
        host_wait(asks[i]);
        assert_int_equal(asks[i]->status, DFS_OK);
        assert_int_equal(asks[i]->bytes_count, 10000 + i % 3 * 20000);
        assert_memory_equal(asks[i]->bytes, content + i / 3 * 20000, asks[i]->bytes_count);
        host_drop(asks[i]);
    }
    assert_ok(host_close(&file));
}

/* A short file is fetched whole. What programs have not read of it is dropped when others need the memory. */
static void many_open_files_leave_memory_for_others(void **state)
{
    static struct host_file files[1400];
    size_t got;

    (void)state;
    r.options.settings.pool_bytes = 1000000;
    r.options.settings.block_max_bytes = 200000;
    r.options.settings.frame_bytes = 65536;
    r.config.memory_bytes = 1000000;
    r.config.bounds.read_whole = 131072;
    files_rig_start(&r);
    bytes_make(content, 130000, 8);
    put_bytes(bob, "film", content, 130000);
    for (unsigned i = 0; i < sizeof files / sizeof *files; i++) {
        assert_ok(host_open(ann, "film", RIG_READS, &files[i]));
        assert_ok(host_read(&files[i], 0, found, 1000, &got));
    }
    assert_ok(host_put(ann, "notes", "text"));
    assert_has(&files[0], content, 130000);
}

static void reads_behind_the_end_have_no_bytes(void **state)
{
    struct host_file file;
    uint8_t byte;
    size_t got;

    (void)state;
    assert_ok(host_put(ann, "short", "abc"));
    assert_ok(host_open(bob, "short", RIG_WRITES, &file));
    assert_ok(host_read(&file, 3, &byte, 1, &got));
    assert_int_equal(got, 0);
    assert_ok(host_read(&file, UINT64_MAX - 1, &byte, 1, &got));
    assert_int_equal(got, 0);
    assert_status(host_write(&file, (uint64_t)INT64_MAX, "x", 1), DFS_TOO_LARGE);
    assert_has(&file, (const uint8_t *)"abc", 3);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(ann, "short"), "abc");
}

static void a_handle_for_reading_writes_nothing(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "rules", "fixed"));
    assert_ok(host_open(ann, "rules", RIG_READS, &file));
    assert_status(host_write(&file, 0, "x", 1), DFS_BAD_USAGE);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "rules"), "fixed");
}

static void one_handle_appends_and_writes_in_place(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "a", "....."));
    assert_ok(host_open(ann, "a", RIG_WRITES, &file));
    assert_ok(host_end(host_begin_write(ann, file.handle, RIG_AT_END, "end", 3)));
    assert_ok(host_write(&file, 1, "in", 2));
    assert_ok(host_end(host_begin_write(ann, file.handle, RIG_AT_END, "!", 1)));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "a"), ".in..end!");
}

static void a_closed_handle_is_refused(void **state)
{
    struct host_file file;
    uint8_t byte;
    size_t got;

    (void)state;
    assert_ok(host_put(ann, "rules", "fixed"));
    assert_ok(host_open(ann, "rules", RIG_WRITES, &file));
    assert_ok(host_close(&file));
    assert_status(host_read(&file, 0, &byte, 1, &got), DFS_BAD_USAGE);
    assert_status(host_write(&file, 0, "x", 1), DFS_BAD_USAGE);
    assert_status(host_flush(&file), DFS_BAD_USAGE);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_both(a_long_file_is_written_and_read_in_order),
        test_both(a_long_file_is_written_from_its_end),
        test_both(a_byte_in_the_middle_of_a_stored_file_changes_alone),
        test_both(bytes_that_nobody_wrote_are_zeros),
        test_both(what_was_cut_off_comes_back_as_zeros),
        test(a_file_that_is_cut_by_its_name_is_stored_at_once),
        test_both(all_handles_of_a_host_see_what_one_of_them_writes),
        test_both(the_close_of_a_reader_stores_nothing),
        test_both(the_close_of_a_writer_who_wrote_nothing_stores_nothing),
        test_both(a_sync_by_a_reader_stores_what_others_wrote),
        test(attributes_do_not_make_a_long_file_go_twice),
        test(a_removed_file_lives_until_its_last_close),
        test(a_file_that_was_never_stored_is_removed_while_open),
        test_unstarted(removed_files_give_back_their_room),
        test_both(reads_that_overlap_are_all_answered),
        test_both_unstarted(many_open_files_leave_memory_for_others),
        test_both(reads_behind_the_end_have_no_bytes),
        test_both(a_handle_for_reading_writes_nothing),
        test_both(one_handle_appends_and_writes_in_place),
        test_both(a_closed_handle_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
