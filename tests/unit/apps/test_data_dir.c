#include "apps/common/daemon/data_dir.h"
#include "tests/unit/apps/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static enum dfs_status begin(const char *directory, bool is_new, bool only_looks)
{
    struct dfs_why why = {""};
    const enum dfs_status status = dfs_data_dir_begin(directory, is_new, only_looks, &why);

    assert_true(status == DFS_OK || strstr(why.text, directory) != NULL);
    return status;
}

static void put(const char *directory, const char *name)
{
    char *path = dfs_path_join(directory, name);
    struct dfs_why why;

    assert_int_equal(dfs_file_write(path, "x", 1, 0600, &why), DFS_OK);
    dfs_free(path);
}

static void missing_ones_are_made_if_new(void **state)
{
    struct scratch scratch = scratch_make();
    const char *directory = scratch_path(&scratch, "store");

    (void)state;
    assert_int_equal(begin(directory, false, false), DFS_BAD_CONFIG);
    assert_int_equal(begin(directory, true, true), DFS_OK);
    assert_false(dfs_file_exists(directory));
    assert_int_equal(begin(directory, true, false), DFS_OK);
    assert_true(dfs_file_exists(directory));
    scratch_end(&scratch);
}

static void a_running_server_is_known_by_its_files(void **state)
{
    struct scratch scratch = scratch_make();
    const char *directory = scratch_path(&scratch, "store");
    const struct dfs_id node = {{1}};
    int lock;

    (void)state;
    assert_int_equal(mkdir(directory, 0700), 0);
    assert_false(dfs_data_dir_is_in_use(directory, DFS_ROLE_META, &node));
    lock = open(directory, O_RDONLY);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    assert_true(dfs_data_dir_is_in_use(directory, DFS_ROLE_META, &node)); /* a standby without a checkpoint */
    assert_false(dfs_data_dir_is_in_use(directory, DFS_ROLE_DATA, &node));
    put(directory, "journal-1");
    assert_true(dfs_data_dir_is_in_use(directory, DFS_ROLE_META, &node));
    assert_false(dfs_data_dir_is_in_use(directory, DFS_ROLE_AUTH, &node));
    (void)close(lock);
    scratch_end(&scratch);
}

/* Also when an operator says that the store is new. */
static void files_of_others_are_refused(void **state)
{
    struct scratch scratch = scratch_make();
    const char *directory = scratch_path(&scratch, "store");

    (void)state;
    assert_int_equal(mkdir(directory, 0700), 0);
    put(directory, "lost+found");
    assert_int_equal(begin(directory, true, false), DFS_OK);
    put(directory, "letter.txt");
    assert_int_equal(begin(directory, true, false), DFS_BAD_CONFIG);
    assert_int_equal(begin(directory, false, false), DFS_BAD_CONFIG);
    put(directory, "journal-1"); /* now the machine judges */
    assert_int_equal(begin(directory, false, false), DFS_OK);
    scratch_end(&scratch);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_running_server_is_known_by_its_files),
        cmocka_unit_test(missing_ones_are_made_if_new),
        cmocka_unit_test(files_of_others_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
