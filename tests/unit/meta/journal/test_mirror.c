/* The local copy of the shared journal: its files, its syncs, and a disk that fails or is too slow. */
#include "core/meta/journal/mirror.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/meta/journal/names.h"
#include "tests/support/fake_env.h"

#define BATCH_BYTES 512

static struct fake_env f;
static struct meta_mirror mirror;
static bool hurry;

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    if (event->kind == DFS_EV_DISK)
        meta_mirror_on_disk(machine, &event->disk, event->mono);
    return meta_mirror_step(machine, event->mono, hurry);
}

static int set_up(void **state)
{
    (void)state;
    fake_init(&f);
    meta_mirror_init(&mirror, &f.env, 0);
    fake_attach(&f, &mirror, step);
    hurry = false;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    fake_disk_run(&f);
    meta_mirror_close(&mirror);
    fake_close(&f);
    return 0;
}

static void add(uint64_t first, uint64_t last)
{
    uint8_t bytes[BATCH_BYTES];

    for (uint64_t number = first; number <= last; number++) {
        memset(bytes, (int)(number & 0xff), sizeof bytes);
        meta_mirror_add(&mirror, number, bytes, sizeof bytes);
        fake_tick(&f);
    }
}

static const struct fake_file *file(uint64_t first)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_mirror_name(first, name);
    return fake_disk_file(&f, name);
}

static void expect_file(uint64_t first, uint64_t last)
{
    assert_non_null(file(first));
    assert_int_equal(file(first)->count, (last - first + 1) * BATCH_BYTES);
    for (uint64_t number = first; number <= last; number++)
        assert_int_equal(file(first)->bytes[(number - first) * BATCH_BYTES], number & 0xff);
}

static void batches_are_written_at_once_and_synced_within_a_second(void **state)
{
    (void)state;
    add(2, 300);
    fake_disk_run(&f);
    expect_file(2, 300);
    assert_true(f.disk_done[DFS_DISK_WRITE] <= 3);
    assert_false(meta_mirror_is_flushed(&mirror));
    fake_until(&f, f.mono + META_MIRROR_SYNC_NS, true);
    assert_true(meta_mirror_is_flushed(&mirror));
    assert_int_equal(mirror.synced, 300);
    assert_int_equal(f.disk_done[DFS_DISK_SYNC], 1);
}

static void a_checkpoint_or_a_gap_begins_a_file_and_old_files_are_trimmed(void **state)
{
    (void)state;
    hurry = true;
    add(2, 4);
    meta_mirror_rotate(&mirror);
    add(5, 6);
    add(20, 21);
    fake_disk_run(&f);
    assert_int_equal(mirror.synced, 21);
    meta_mirror_trim(&mirror, 4);
    fake_disk_run(&f);
    expect_file(2, 4);
    meta_mirror_trim(&mirror, 6);
    fake_disk_run(&f);
    assert_null(file(2));
    expect_file(5, 6);
    expect_file(20, 21);
}

static void a_file_that_a_start_could_not_use_is_replaced(void **state)
{
    (void)state;
    fake_disk_put(&f, "batches-0000000007", "torn", 4);
    meta_mirror_found(&mirror, 7);
    add(7, 8);
    fake_disk_run(&f);
    expect_file(7, 8);
}

static void after_a_disk_error_it_resumes_with_the_next_checkpoint(void **state)
{
    (void)state;
    hurry = true;
    fake_disk_fail(&f, DFS_DISK_WRITE, 0, 1, DFS_IO);
    add(2, 3);
    fake_disk_run(&f);
    add(4, 5);
    assert_true(mirror.broken && meta_mirror_is_flushed(&mirror));
    assert_int_equal(mirror.synced, 0);
    meta_mirror_rotate(&mirror);
    add(6, 7);
    fake_disk_run(&f);
    expect_file(6, 7);
    assert_int_equal(mirror.synced, 7);
}

static void a_disk_that_hangs_takes_bounded_memory(void **state)
{
    (void)state;
    add(2, 100000);
    assert_true(mirror.broken);
    assert_true(mirror.pool.bytes_peak <= (size_t)32 * 1024 * 1024);
}

/* Tier: quick. */
int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(batches_are_written_at_once_and_synced_within_a_second),
        TEST(a_checkpoint_or_a_gap_begins_a_file_and_old_files_are_trimmed),
        TEST(a_file_that_a_start_could_not_use_is_replaced),
        TEST(after_a_disk_error_it_resumes_with_the_next_checkpoint),
        TEST(a_disk_that_hangs_takes_bounded_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
