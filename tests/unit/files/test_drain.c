/* A mount that shuts down stores the pages that the kernel writes back, or reports their loss. */
#include "tests/support/files_test.h"

static struct host_ask *begin_page(const struct host_file *file, const char *text)
{
    struct dfs_buf *buf = dfs_buf_new(&r.pool, strlen(text));
    const struct dfs_files_write write = {.handle = file->handle, .buf = buf, .bytes = strlen(text), .is_mapped = true};

    memcpy(buf->bytes, text, write.bytes);
    struct host_ask *ask = host_begin(ann, DFS_FILES_WRITE, &write, sizeof write);

    ask->buf = buf;
    return ask;
}

static enum dfs_status command(uint32_t code)
{
    return host_end(host_begin(ann, code, NULL, 0));
}

static struct host_file open_table(void)
{
    struct host_file file;

    assert_ok(host_put(bob, "table", "old"));
    assert_ok(host_open(ann, "table", RIG_WRITES, &file));
    return file;
}

static void assert_stop_reports_a_loss(const char *path)
{
    struct host_ask *stop = host_begin(ann, DFS_FILES_STOP, NULL, 0);

    host_wait(stop);
    assert_status(stop->status, DFS_IO);
    assert_non_null(strstr(stop->words, path));
    host_drop(stop);
}

static void mapped_pages_are_collected_and_stored(void **state)
{
    const struct host_file file = open_table();

    (void)state;
    ann->invalidated = 0;
    assert_true(dfs_files_has_kernel_writes(sim_host_machine(ann->host)));
    assert_ok(command(DFS_FILES_DRAIN));
    assert_int_equal(ann->invalidated, file.node);
    assert_ok(host_end(begin_page(&file, "new")));
    assert_ok(command(DFS_FILES_STOP));
    assert_string_equal(host_get(bob, "table"), "new");
}

static void files_that_cannot_be_modified_are_left_alone(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(bob, "table", "old"));
    assert_ok(host_open(ann, "table", RIG_READS, &file));
    ann->invalidated = 0;
    assert_false(dfs_files_has_kernel_writes(sim_host_machine(ann->host)));
    assert_ok(command(DFS_FILES_DRAIN));
    assert_int_equal(ann->invalidated, 0);
}

static void programs_cannot_modify_more_pages(void **state)
{
    const struct host_file file = open_table();
    char bytes[3];
    size_t count;

    (void)state;
    assert_ok(command(DFS_FILES_DRAIN));
    assert_status(host_read(&file, 0, bytes, sizeof bytes, &count), DFS_ABORTED);
    assert_status(host_write(&file, 0, "new", 3), DFS_ABORTED);
    assert_ok(command(DFS_FILES_STOP));
    assert_string_equal(host_get(bob, "table"), "old");
}

static void a_blocked_read_does_not_delay_the_drain(void **state)
{
    const struct host_file file = open_table();
    const struct dfs_files_read wanted = {.handle = file.handle, .bytes = 3};

    (void)state;
    host_is_cut_off(ann, 100 * DFS_SECONDS);
    struct host_ask *read = host_begin(ann, DFS_FILES_READ, &wanted, sizeof wanted);

    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(read->answers, 0);
    assert_ok(command(DFS_FILES_DRAIN));
    assert_int_equal(read->answers, 1);
    assert_status(host_end(read), DFS_ABORTED);
    assert_ok(command(DFS_FILES_STOP));
}

static void a_rejected_page_is_reported(void **state)
{
    static char page[100000];

    (void)state;
    r.config.stage_bytes = sizeof page / 2;
    files_rig_start(&r);
    const struct host_file file = open_table();

    memset(page, 'x', sizeof page - 1);
    assert_ok(command(DFS_FILES_DRAIN));
    assert_status(host_end(begin_page(&file, page)), DFS_NO_SPACE);
    assert_stop_reports_a_loss("table");
}

/* Its session ends while the mount is cut off, and another host takes the lock. */
static struct host_file lose_locked_writes(void)
{
    const struct host_file file = open_table();
    struct host_file other;

    assert_ok(host_lock(&file, DFS_LOCK_EXCLUSIVE));
    assert_ok(host_write(&file, 0, "new", 3));
    host_is_cut_off(ann, 100 * DFS_SECONDS);
    files_rig_pass(&r, 99 * DFS_SECONDS);
    assert_ok(host_open(bob, "table", RIG_WRITES, &other));
    assert_ok(host_lock(&other, DFS_LOCK_EXCLUSIVE));
    return file;
}

static void writes_discarded_during_the_shutdown_are_reported(void **state)
{
    (void)state;
    (void)lose_locked_writes();
    assert_stop_reports_a_loss("table");
}

static void a_loss_that_no_program_has_seen_is_reported(void **state)
{
    (void)state;
    (void)lose_locked_writes();
    files_rig_pass(&r, 60 * DFS_SECONDS);
    assert_int_equal(dfs_files_unstored_bytes(sim_host_machine(ann->host)), 0);
    assert_ok(command(DFS_FILES_DRAIN));
    assert_stop_reports_a_loss("table");
}

static void a_loss_that_fsync_has_reported_is_not_repeated(void **state)
{
    const struct host_file file = lose_locked_writes();

    (void)state;
    files_rig_pass(&r, 60 * DFS_SECONDS);
    assert_status(host_sync(&file), DFS_SESSION_ENDED);
    assert_ok(command(DFS_FILES_DRAIN));
    assert_ok(command(DFS_FILES_STOP));
}

static void a_page_rejected_before_the_shutdown_is_reported(void **state)
{
    const struct host_file file = lose_locked_writes();

    (void)state;
    files_rig_pass(&r, 60 * DFS_SECONDS);
    assert_status(host_sync(&file), DFS_SESSION_ENDED);
    assert_status(host_end(begin_page(&file, "new")), DFS_SESSION_ENDED);
    assert_stop_reports_a_loss("table");
}

static void pages_lost_after_munmap_are_reported(void **state)
{
    (void)state;
    r.config.outage = DFS_FILES_OUTAGE_SOFT;
    files_rig_start(&r);
    const struct host_file file = open_table();
    const struct dfs_files_handle handle = {.handle = file.handle};

    assert_ok(host_end(begin_page(&file, "new")));
    host_is_cut_off(ann, 800 * DFS_SECONDS);
    assert_true(sim_host_command(ann->host, 0, DFS_FILES_RELEASE, &handle, sizeof handle));
    files_rig_pass(&r, 900 * DFS_SECONDS);
    assert_string_equal(host_get(bob, "table"), "old");
    assert_stop_reports_a_loss("table");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(mapped_pages_are_collected_and_stored),
        test(files_that_cannot_be_modified_are_left_alone),
        test(programs_cannot_modify_more_pages),
        test(a_blocked_read_does_not_delay_the_drain),
        test_unstarted(a_rejected_page_is_reported),
        test(writes_discarded_during_the_shutdown_are_reported),
        test(a_loss_that_no_program_has_seen_is_reported),
        test(a_loss_that_fsync_has_reported_is_not_repeated),
        test(a_page_rejected_before_the_shutdown_is_reported),
        test_unstarted(pages_lost_after_munmap_are_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
