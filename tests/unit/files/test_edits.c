/* Two mounts edit one file: rebasing after a conflict, what readers see, and spilling when the cache is full. */
#include "tests/support/files_test.h"

#define FILE_BYTES 400000
#define CACHE_BYTES 100000
#define PIECE_BYTES 10000

static uint8_t before[FILE_BYTES];
static uint8_t after[FILE_BYTES];
static struct host_file anns;
static struct host_file bobs;

static void both_open(const char *text, unsigned how)
{
    assert_ok(host_put(ann, "file", text));
    assert_ok(host_open(ann, "file", how, &anns));
    assert_ok(host_open(bob, "file", how, &bobs));
}

/* Rebasing ----------------------------------------------------------------------------------------------- */

static void overwrites_merge_and_the_later_commit_wins_where_they_overlap(void **state)
{
    (void)state;
    both_open("........", RIG_WRITES);
    assert_ok(host_write(&anns, 0, "aaaa", 4));
    assert_ok(host_write(&bobs, 2, "bbbbbbbb", 8));
    assert_ok(host_close(&bobs));
    assert_ok(host_sync(&anns));
    assert_has_text(&anns, "aaaabbbbbb");
    assert_string_equal(host_get(bob, "file"), "aaaabbbbbb");
}

static void a_truncation_is_applied_on_top_of_the_other_commit(void **state)
{
    (void)state;
    both_open("........", RIG_WRITES);
    assert_ok(host_cut(&anns, 4));
    assert_ok(host_write(&bobs, 2, "bbbbbbbb", 8));
    assert_ok(host_close(&bobs));
    assert_ok(host_close(&anns));
    assert_string_equal(host_get(bob, "file"), "..bb");
}

/* Both change the same block of a long file, and their commits overlap in every way. */
static void concurrent_commits_lose_no_byte(void **state)
{
    (void)state;
    r.config.bounds.whole = 0;
    files_rig_start(&r);
    bytes_make(after, 60000, 1);
    put_bytes(ann, "file", after, 60000);
    assert_ok(host_open(ann, "file", RIG_WRITES, &anns));
    assert_ok(host_open(bob, "file", RIG_WRITES, &bobs));
    for (size_t lead = 0; lead < 100; lead += 4) {
        const struct dfs_files_handle handle = {.handle = anns.handle};
        const size_t at = 30000 + lead;

        memcpy(after + at, "ab", 2);
        assert_ok(host_write(&anns, at, "a", 1));
        assert_ok(host_write(&bobs, at + 1, "b", 1));
        struct host_ask *flush = host_begin(ann, DFS_FILES_FLUSH, &handle, sizeof handle);

        files_rig_steps(&r, lead);
        assert_ok(host_flush(&bobs));
        assert_ok(host_end(flush));
        assert_stored(bob, "file", after, 60000);
    }
}

static void a_writer_follows_a_rename_and_does_not_bring_back_a_removed_file(void **state)
{
    (void)state;
    both_open("....", RIG_WRITES);
    assert_ok(host_write(&anns, 0, "a", 1));
    assert_ok(host_rename(bob, "file", "moved"));
    assert_ok(host_flush(&anns));
    assert_string_equal(host_get(bob, "moved"), "a...");
    assert_ok(host_write(&anns, 1, "a", 1));
    assert_ok(host_remove(bob, "moved"));
    assert_ok(host_close(&anns));
    assert_string_equal(host_get(ann, "file"), "[NOT_FOUND]");
    assert_string_equal(host_get(ann, "moved"), "[NOT_FOUND]");
}

static void an_append_invalidates_only_from_the_old_end(void **state)
{
    struct host_file reader;
    struct host_file appender;

    (void)state;
    assert_ok(host_put(ann, "log", "first"));
    assert_ok(host_open(ann, "log", RIG_WRITES | RIG_APPENDS, &appender));
    assert_ok(host_write(&appender, 0, " second", 7));
    assert_ok(host_write(&appender, 0, " third", 6));
    assert_ok(host_open(ann, "log", RIG_READS, &reader));
    assert_int_equal(ann->stale_from, strlen("first"));
    assert_ok(host_write(&appender, 0, " fourth", 7));
    assert_int_equal(ann->stale_from, strlen("first second third"));
    assert_ok(host_close(&appender));
    assert_has_text(&reader, "first second third fourth");

    assert_ok(host_open(bob, "log", RIG_WRITES, &appender));
    assert_ok(host_write(&appender, 0, "F", 1));
    assert_ok(host_close(&appender));
    files_rig_pass(&r, 2 * DFS_SECONDS);
    assert_ok(host_size(&reader, &(uint64_t){0}));
    assert_int_equal(ann->stale_from, 0);
    assert_ok(host_close(&reader));
}

static void a_reader_sees_edits_within_a_second(void **state)
{
    (void)state;
    both_open("....", RIG_WRITES);
    assert_has_text(&bobs, "....");
    assert_ok(host_write(&anns, 3, "aa", 2));
    assert_ok(host_close(&anns));
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(bob->invalidated, bobs.node);
    assert_has_text(&bobs, "...aa");
}

static void appends_are_committed_by_time_and_follow_a_replacement(void **state)
{
    (void)state;
    both_open("old ", RIG_WRITES | RIG_APPENDS);
    assert_ok(host_write(&anns, 0, "one ", 4));
    files_rig_pass(&r, 5 * DFS_SECONDS);
    assert_string_equal(host_get(bob, "file"), "old one ");
    assert_ok(host_write(&anns, 0, "two ", 4));
    assert_ok(host_put(bob, "file", "new "));
    files_rig_pass(&r, 5 * DFS_SECONDS);
    assert_string_equal(host_get(bob, "file"), "new two ");
}

static void many_small_appends_make_few_blocks(void **state)
{
    uint64_t replicas = 0;

    (void)state;
    both_open("", RIG_WRITES | RIG_APPENDS);
    bytes_make(after, 1000, 2);
    for (size_t i = 0; i < 100; i++) {
        assert_ok(host_write(i % 3 == 0 ? &anns : &bobs, 0, after + 10 * i, 10));
        assert_ok(host_flush(i % 3 == 0 ? &anns : &bobs));
    }
    assert_stored(ann, "file", after, 1000);
    files_rig_pass(&r, 30 * DFS_SECONDS); /* the versions in between are freed */
    for (unsigned i = 0; i < RIG_DATA; i++)
        replicas += sim_disk_usage(r.cluster->data[i].disk).files;
    assert_in_range(replicas, 3, 3 * 20);
}

/* Spilling ----------------------------------------------------------------------------------------------- */

/* Ann overwrites the file from its end, which cannot be streamed. */
static void start_with_a_spill(void)
{
    r.config.stage_bytes = CACHE_BYTES;
    r.config.bounds.whole = 1000;
    files_rig_start(&r);
    bytes_make(before, FILE_BYTES, 3);
    bytes_make(after, FILE_BYTES, 4);
    memcpy(after, before, PIECE_BYTES);
    assert_ok(host_open(bob, "file", RIG_WRITES | RIG_CREATES, &bobs));
    for (size_t at = 0; at < FILE_BYTES; at += PIECE_BYTES)
        assert_ok(host_write(&bobs, at, before + at, PIECE_BYTES));
    assert_ok(host_flush(&bobs));
    assert_ok(host_open(ann, "file", RIG_WRITES, &anns));
    for (size_t at = FILE_BYTES - PIECE_BYTES; at > 0; at -= PIECE_BYTES)
        assert_ok(host_write(&anns, at, after + at, PIECE_BYTES));
    assert_in_range(dfs_files_unstored_bytes(sim_host_machine(ann->host)), 0, CACHE_BYTES);
}

static void an_overwrite_larger_than_the_cache_is_published_at_once_by_its_close(void **state)
{
    uint8_t piece[PIECE_BYTES];
    size_t got;

    (void)state;
    start_with_a_spill();
    files_rig_server_blinks(&r.cluster->meta, DFS_SECONDS);
    files_rig_pass(&r, 30 * DFS_SECONDS); /* only its pin keeps the spill */
    for (size_t at = 0; at < FILE_BYTES; at += PIECE_BYTES) {
        assert_ok(host_read(&anns, at, piece, PIECE_BYTES, &got));
        assert_memory_equal(piece, after + at, PIECE_BYTES);
    }
    assert_stored(bob, "file", before, FILE_BYTES);
    assert_ok(host_close(&anns));
    assert_stored(bob, "file", after, FILE_BYTES);
}

static void the_spill_of_a_killed_host_is_never_seen_and_is_freed(void **state)
{
    uint64_t bytes = 0;

    (void)state;
    r.options.has_block_files = true; /* whose sizes the disks report */
    start_with_a_spill();
    host_crash(ann);
    files_rig_server_blinks(&r.cluster->meta, DFS_SECONDS); /* otherwise its pins would last for a day */
    files_rig_pass(&r, 2 * DFS_SESSION_TIMEOUT_NS);
    assert_stored(bob, "file", before, FILE_BYTES);
    for (unsigned i = 0; i < RIG_DATA; i++)
        bytes += sim_disk_usage(r.cluster->data[i].disk).used_bytes;
    assert_in_range(bytes, 3 * FILE_BYTES, 4 * FILE_BYTES);
}

static void a_spill_that_was_freed_while_its_host_was_away_fails_the_close(void **state)
{
    (void)state;
    start_with_a_spill();
    host_is_cut_off(ann, 2 * DFS_SESSION_TIMEOUT_NS);
    files_rig_server_blinks(&r.cluster->meta, DFS_SECONDS); /* pins are not journaled */
    files_rig_pass(&r, 2 * DFS_SESSION_TIMEOUT_NS);
    assert_status(host_close(&anns), DFS_IO);
    assert_stored(ann, "file", before, FILE_BYTES);
}

static void a_spilled_overwrite_is_rebased_over_an_append(void **state)
{
    static uint8_t both[FILE_BYTES + 3];

    (void)state;
    start_with_a_spill();
    assert_ok(host_end(host_begin_write(bob, bobs.handle, RIG_AT_END, "end", 3)));
    assert_ok(host_close(&bobs));
    assert_ok(host_close(&anns));
    memcpy(both, after, FILE_BYTES);
    memcpy(both + FILE_BYTES, "end", 3);
    assert_stored(bob, "file", both, sizeof both);
}

static void a_spilled_overwrite_keeps_what_another_host_has_written(void **state)
{
    (void)state;
    start_with_a_spill();
    after[0] ^= 1;
    assert_ok(host_write(&bobs, 0, after, 1));
    assert_ok(host_close(&bobs));
    assert_ok(host_close(&anns));
    assert_stored(ann, "file", after, FILE_BYTES);
}

static void a_full_cache_that_cannot_be_spilled_fails_the_write_and_the_close(void **state)
{
    enum dfs_status status = DFS_OK;

    (void)state;
    r.options.has_block_files = true; /* a preallocated log would still take small writes */
    start_with_a_spill();
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_disk_full(r.cluster->data[i].disk, true);
    for (size_t at = 0; at < FILE_BYTES && status == DFS_OK; at += PIECE_BYTES)
        status = host_write(&anns, at, after + at, PIECE_BYTES);
    assert_status(status, DFS_NO_SPACE);
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_disk_full(r.cluster->data[i].disk, false);
    assert_status(host_close(&anns), DFS_NO_SPACE);
    assert_stored(ann, "file", before, FILE_BYTES);
}

static void files_that_fill_the_cache_together_are_spilled(void **state)
{
    struct host_file files[20];
    char name[] = "a";

    (void)state;
    r.config.stage_bytes = CACHE_BYTES;
    files_rig_start(&r);
    bytes_make(after, FILE_BYTES, 5);
    for (size_t i = 0; i < 20; i++) {
        name[0] = (char)('a' + i);
        assert_ok(host_open(ann, name, RIG_WRITES | RIG_CREATES, &files[i]));
        assert_ok(host_write(&files[i], 0, after + i, PIECE_BYTES));
    }
    for (size_t i = 0; i < 20; i++) {
        name[0] = (char)('a' + i);
        assert_string_equal(host_get(bob, name), "[NOT_FOUND]");
        assert_ok(host_close(&files[i]));
        assert_stored(bob, name, after + i, PIECE_BYTES);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(overwrites_merge_and_the_later_commit_wins_where_they_overlap),
        test(a_truncation_is_applied_on_top_of_the_other_commit),
        test_unstarted(concurrent_commits_lose_no_byte),
        test(a_writer_follows_a_rename_and_does_not_bring_back_a_removed_file),
        test(an_append_invalidates_only_from_the_old_end),
        test(a_reader_sees_edits_within_a_second),
        test(appends_are_committed_by_time_and_follow_a_replacement),
        test(many_small_appends_make_few_blocks),
        test_unstarted(an_overwrite_larger_than_the_cache_is_published_at_once_by_its_close),
        test_unstarted(the_spill_of_a_killed_host_is_never_seen_and_is_freed),
        test_unstarted(a_spill_that_was_freed_while_its_host_was_away_fails_the_close),
        test_unstarted(a_spilled_overwrite_is_rebased_over_an_append),
        test_unstarted(a_spilled_overwrite_keeps_what_another_host_has_written),
        test_unstarted(a_full_cache_that_cannot_be_spilled_fails_the_write_and_the_close),
        test_unstarted(files_that_fill_the_cache_together_are_spilled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
