/* A backup becomes a directory of metadata as a whole, or not at all. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/apps/scratch.h"

#include "apps/common/backup/restore.h"
#include "core/wire/tar.h"
#include "core/meta/journal/journal.h"

#define TAKEN_S 1797619263

static struct scratch scratch;
static struct dfs_restored restored;
static struct dfs_why why;

/* The tar under construction. */
static uint8_t tar[64 * DFS_TAR_BLOCK_BYTES];
static size_t tar_count;

static int set_up(void **state)
{
    (void)state;
    scratch = scratch_make();
    tar_count = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    scratch_end(&scratch);
    return 0;
}

static void add_file(const char *name, const uint8_t *bytes, size_t count)
{
    struct dfs_tar_entry entry = {.size_bytes = count, .modified_s = TAKEN_S};

    (void)snprintf(entry.name, sizeof entry.name, "%s", name);
    memset(tar + tar_count, 0, sizeof tar - tar_count);
    dfs_tar_encode(&entry, tar + tar_count);
    tar_count += DFS_TAR_BLOCK_BYTES;
    if (count > 0)
        memcpy(tar + tar_count, bytes, count);
    tar_count += count + dfs_tar_padding(count);
}

/* Makes a file of metadata with `batches` batches of one record each. */
static size_t file_of(uint64_t magic, uint64_t number, unsigned batches, uint8_t *ret_bytes)
{
    const struct meta_r_served served = {.served_ms = 7};
    const struct meta_r_checkpoint_end end = {.number = number, .records = batches};
    size_t count = 0;

    for (unsigned i = 1; i <= batches; i++) {
        const bool last = magic == META_MAGIC_CHECKPOINT && i == batches;
        const enum meta_record_number kind = last ? META_RECORD_CHECKPOINT_END : META_RECORD_SERVED;
        const void *record = last ? (const void *)&end : &served;
        struct dfs_wr w = dfs_wr_make(ret_bytes + count + META_BATCH_HEADER_BYTES, 400);

        meta_record_encode(kind, record, &w);
        const struct meta_batch batch = {.magic = magic,
                                         .number = magic == META_MAGIC_CHECKPOINT ? i : 40 + i,
                                         .epoch = 1,
                                         .segment = number,
                                         .bytes = (uint32_t)dfs_wr_count(&w),
                                         .records = 1};

        count += meta_batch_seal(&batch, ret_bytes + count, DFS_TAR_BLOCK_BYTES);
    }
    return count;
}

static void add_good_files(void)
{
    uint8_t bytes[8 * DFS_TAR_BLOCK_BYTES];

    add_file("checkpoint-0000000003", bytes, file_of(META_MAGIC_CHECKPOINT, 3, 3, bytes));
    add_file("journal-0000000005", bytes, file_of(META_MAGIC_JOURNAL, 5, 2, bytes));
}

static void add_end(void)
{
    add_file("restored", NULL, 0);
    tar_count += 2 * DFS_TAR_BLOCK_BYTES;
}

static enum dfs_status restore_tar(size_t count)
{
    char *path = dfs_path_join(scratch.directory, "backup.tar");
    char *to = dfs_path_join(scratch.directory, "meta");

    assert_int_equal(dfs_file_write(path, tar, count, 0600, NULL), DFS_OK);
    const enum dfs_status status = dfs_restore_backup(path, to, &restored, &why);

    dfs_free(path);
    dfs_free(to);
    return status;
}

/* Counts the files in `meta`; -1: there is no such directory. */
static int names(void)
{
    DIR *directory = opendir(scratch_path(&scratch, "meta"));
    int count = -2; /* "." and ".." */

    if (directory == NULL)
        return -1;
    while (readdir(directory) != NULL)
        count++;
    (void)closedir(directory);
    return count;
}

static void a_whole_backup_is_restored(void **state)
{
    (void)state;
    add_good_files();
    add_end();
    assert_int_equal(restore_tar(tar_count), DFS_OK);
    assert_int_equal(restored.as_of_s, TAKEN_S);
    assert_int_equal(restored.files, 2);
    assert_int_equal(restored.bytes, 5 * DFS_TAR_BLOCK_BYTES);
    assert_int_equal(names(), 3);
    assert_true(dfs_file_exists(scratch_path(&scratch, "meta/checkpoint-0000000003")));
    assert_true(dfs_file_exists(scratch_path(&scratch, "meta/journal-0000000005")));
    assert_true(dfs_file_exists(scratch_path(&scratch, "meta/restored")));
    assert_int_equal(restore_tar(tar_count), DFS_BAD_USAGE); /* the directory is not empty any more */
    assert_non_null(strstr(why.text, "not empty"));
    assert_int_equal(names(), 3);
}

static void a_backup_that_was_cut_off_leaves_nothing(void **state)
{
    (void)state;
    add_good_files();
    const size_t needed = tar_count + DFS_TAR_BLOCK_BYTES;

    add_end();
    for (size_t count = 0; count < needed; count += 256) {
        assert_int_equal(restore_tar(count), DFS_BAD_CONFIG);
        assert_int_equal(names(), -1);
    }
    assert_int_equal(restore_tar(needed), DFS_OK);
}

static void a_flipped_bit_is_noticed(void **state)
{
    (void)state;
    add_good_files();
    add_end();
    for (size_t at = 0; at < tar_count - 3 * DFS_TAR_BLOCK_BYTES; at += DFS_TAR_BLOCK_BYTES) {
        tar[at + 20] ^= 4;
        assert_int_equal(restore_tar(tar_count), DFS_BAD_CONFIG);
        assert_int_equal(names(), -1);
        tar[at + 20] ^= 4;
    }
    assert_int_equal(restore_tar(tar_count), DFS_OK);
}

static void a_backup_with_other_files_is_refused(void **state)
{
    static const char *const others[] = {"marker", "journal-5", "checkpoint-0000000003.tmp",
                                         /* the second is a duplicate */
                                         "restoring", ".profile", "journal-0000000005"};

    (void)state;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        tar_count = 0;
        add_good_files();
        add_file(others[i], NULL, 0);
        add_end();
        assert_int_not_equal(restore_tar(tar_count), DFS_OK);
        assert_int_equal(names(), -1);
    }
}

static void a_checkpoint_without_its_end_is_not_whole(void **state)
{
    uint8_t bytes[8 * DFS_TAR_BLOCK_BYTES];
    const size_t count = file_of(META_MAGIC_CHECKPOINT, 3, 3, bytes);

    (void)state;
    add_file("checkpoint-0000000003", bytes, count - DFS_TAR_BLOCK_BYTES);
    add_file("journal-0000000005", bytes, file_of(META_MAGIC_JOURNAL, 5, 2, bytes));
    add_end();
    assert_int_equal(restore_tar(tar_count), DFS_BAD_CONFIG);
    tar_count = 0;
    add_file("journal-0000000005", bytes, file_of(META_MAGIC_JOURNAL, 5, 2, bytes));
    add_end();
    assert_int_equal(restore_tar(tar_count), DFS_BAD_CONFIG); /* there is no checkpoint */
    assert_int_equal(names(), -1);
}

static void a_directory_with_lost_and_found_counts_as_empty(void **state)
{
    (void)state;
    assert_int_equal(mkdir(scratch_path(&scratch, "meta"), 0700), 0);
    assert_int_equal(mkdir(scratch_path(&scratch, "meta/lost+found"), 0700), 0);
    add_good_files();
    add_end();
    assert_int_equal(restore_tar(1000), DFS_BAD_CONFIG);
    assert_int_equal(names(), 1);
    assert_int_equal(restore_tar(tar_count), DFS_OK);
    assert_int_equal(names(), 4);
}

static void an_unfinished_restore_starts_over(void **state)
{
    (void)state;
    assert_int_equal(mkdir(scratch_path(&scratch, "meta"), 0700), 0);
    (void)scratch_write(&scratch, "meta/restoring", "");
    (void)scratch_write(&scratch, "meta/checkpoint-0000000003", "half");
    (void)scratch_write(&scratch, "meta/checkpoint-0000000001", "of another backup");
    add_good_files();
    add_end();
    assert_int_equal(restore_tar(tar_count), DFS_OK);
    assert_int_equal(names(), 3);
}

static void a_directory_of_metadata_is_a_backup_too(void **state)
{
    char *from = dfs_path_join(scratch.directory, "old");
    char *to = dfs_path_join(scratch.directory, "meta");
    int fd;

    (void)state;
    assert_int_equal(mkdir(from, 0700), 0);
    assert_int_equal(dfs_restore_backup(from, to, &restored, &why), DFS_BAD_CONFIG); /* the source is empty */
    (void)scratch_write(&scratch, "old/journal-0000000001", "its end may be torn");
    (void)scratch_write(&scratch, "old/checkpoint-0000000002.tmp", "unfinished");
    (void)scratch_write(&scratch, "old/restored", "");
    fd = open(from, O_RDONLY | O_DIRECTORY);
    assert_int_equal(flock(fd, LOCK_EX), 0);
    /* a running metadata server uses the directory */
    assert_int_equal(dfs_restore_backup(from, to, &restored, &why), DFS_BAD_USAGE);
    assert_non_null(strstr(why.text, "in use"));
    assert_int_equal(names(), -1);
    (void)close(fd);
    assert_int_equal(dfs_restore_backup(from, to, &restored, &why), DFS_OK);
    assert_int_equal(restored.files, 1);
    assert_int_equal(names(), 2);
    dfs_free(from);
    dfs_free(to);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_whole_backup_is_restored, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_backup_that_was_cut_off_leaves_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_flipped_bit_is_noticed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_backup_with_other_files_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_checkpoint_without_its_end_is_not_whole, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_directory_with_lost_and_found_counts_as_empty, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unfinished_restore_starts_over, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_directory_of_metadata_is_a_backup_too, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
