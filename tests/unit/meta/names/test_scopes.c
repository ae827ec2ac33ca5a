/* Requests that move or share content give no account more to read than its scope did before. */
#include "tests/support/clients_test.h"

#include <string.h>

#define FILE_BYTES 1000

static dfs_conn client_with(const char *scope)
{
    return crig_client(&r, 2, scope);
}

static void put(const char *path)
{
    assert_int_equal(crig_put(&r, ann, path, FILE_BYTES), DFS_OK);
}

static void assert_refused(enum dfs_status status, const char *path, const char *to_path)
{
    assert_int_equal(status, DFS_DENIED);
    assert_non_null(strstr(r.words, "ask for read access"));
    assert_non_null(crig_look(&r, ann, path));
    assert_null(crig_look(&r, ann, to_path));
}

static void an_unreadable_file_is_not_moved_to_a_readable_path(void **state)
{
    const dfs_conn bob = client_with("w:/inbox rw:/home");

    (void)state;
    put("inbox/x");
    assert_int_equal(crig_make(&r, ann, "home"), DFS_OK);
    assert_int_equal(crig_link(&r, ann, "inbox/link", "private"), DFS_OK);
    assert_refused(crig_move(&r, bob, "inbox/x", "home/x", false), "inbox/x", "home/x");
    assert_refused(crig_rename(&r, bob, "inbox/x", "home/x"), "inbox/x", "home/x");
    assert_refused(crig_rename(&r, bob, "inbox/link", "home/link"), "inbox/link", "home/link");
    assert_refused(crig_rename(&r, bob, "inbox", "home/all"), "inbox", "home/all");
    assert_int_equal(r.n.meta->counters.denied, 4);
}

/* The new path of the directory is unreadable, but a path below it is readable. */
static void a_directory_is_not_moved_above_a_readable_path(void **state)
{
    const dfs_conn bob = client_with("w:/ r:/public/docs");

    (void)state;
    put("private/docs/x");
    assert_refused(crig_rename(&r, bob, "private", "public"), "private", "public");
    put("file");
    assert_int_equal(crig_rename(&r, bob, "file", "public"), DFS_OK); /* nothing is below a file */
}

/* Removed versions move with their directory. */
static void a_directory_does_not_carry_its_trash_to_a_readable_path(void **state)
{
    const dfs_conn bob = client_with("w:/inbox rw:/home");

    (void)state;
    assert_int_equal(crig_make(&r, ann, "home"), DFS_OK);
    assert_int_equal(crig_make(&r, ann, "inbox"), DFS_OK);
    put("inbox/x");
    assert_int_equal(crig_remove(&r, bob, "inbox/x", 0), DFS_OK);
    assert_refused(crig_rename(&r, bob, "inbox", "home/all"), "inbox", "home/all");
}

static void moves_that_reveal_nothing_need_only_write_access(void **state)
{
    const dfs_conn bob = client_with("w:/inbox rw:/home r:/inbox/a/docs r:/inbox/b/docs");

    (void)state;
    put("inbox/x.tmp");
    put("inbox/a/docs/x");
    put("home/mine");
    assert_int_equal(crig_move(&r, bob, "inbox/x.tmp", "inbox/x", false), DFS_OK);
    assert_int_equal(crig_rename(&r, bob, "inbox/x", "inbox/y"), DFS_OK);
    assert_int_equal(crig_rename(&r, bob, "home/mine", "inbox/mine"), DFS_OK);
    assert_int_equal(crig_rename(&r, bob, "inbox/a", "inbox/b"), DFS_OK); /* docs is readable in both */
    assert_int_equal(crig_rename(&r, bob, "inbox/b/docs", "home/docs"), DFS_OK);
    assert_int_equal(crig_remove(&r, bob, "inbox/y", 0), DFS_OK);
    assert_int_equal(crig_restore(&r, bob, "inbox/y", 0), DFS_OK);
    assert_int_equal(crig_version(&r, bob, "inbox/y"), 0);
    assert_int_equal(r.status, DFS_DENIED);
}

static enum dfs_status compose(dfs_conn conn, const char *path, const char *from, uint64_t version)
{
    struct dfs_w_run run = {.version = version, .count = 1};
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of(path),
                                        .block_size_bytes = 100000,
                                        .composed = 1};

    assert_int_equal(crig_open_2(&r, conn, &open), DFS_OK);
    const struct dfs_m_put_commit commit = {.is_extended = true,
                                            .file = r.upload.file,
                                            .epoch = r.upload.epoch,
                                            .last = 1,
                                            .size_bytes = FILE_BYTES,
                                            .blocks = 1,
                                            .digest = 0x1000,
                                            .from = dfs_text_of(from),
                                            .runs = &run,
                                            .runs_count = 1};

    (void)crig_ask(&r, conn, DFS_MSG_PUT_COMMIT, &commit);
    return r.status;
}

static void a_version_number_reaches_no_other_path(void **state)
{
    const dfs_conn bob = client_with("w:/inbox rw:/home");
    uint64_t version;

    (void)state;
    put("inbox/x");
    version = crig_version(&r, ann, "inbox/x");
    assert_int_equal(compose(bob, "home/x", "inbox/x", version), DFS_DENIED);
    assert_int_equal(compose(bob, "home/x", "", version), DFS_NOT_FOUND);
    assert_int_equal(compose(ann, "home/y", "inbox/x", version), DFS_OK);
    assert_int_equal(crig_remove(&r, bob, "inbox/x", 0), DFS_OK);
    assert_int_equal(crig_restore(&r, bob, "home/x", version), DFS_NOT_FOUND);
}

static size_t target_bytes_after_chown(dfs_conn conn, const char *path)
{
    const struct dfs_m_set_attributes set = {
        .operation = crig_operation(&r), .path = dfs_text_of(path), .sets = DFS_SETS_UID};
    const struct fake_message in = crig_ask(&r, conn, DFS_MSG_SET_ATTRIBUTES, &set);

    assert_int_equal(r.status, DFS_OK);
    return in.body->made.item.target.count;
}

static void the_target_of_a_link_is_shown_to_readers_only(void **state)
{
    (void)state;
    assert_int_equal(crig_make(&r, ann, "inbox"), DFS_OK);
    assert_int_equal(crig_link(&r, ann, "inbox/link", "private"), DFS_OK);
    assert_int_equal(target_bytes_after_chown(ann, "inbox/link"), strlen("private"));
    assert_int_equal(target_bytes_after_chown(client_with("w:/inbox"), "inbox/link"), 0);
}

static struct dfs_w_item item_after_repeated_commit(dfs_conn conn, const char *path)
{
    const struct dfs_m_put_commit commit = {.is_extended = true, .file = crig_look(&r, ann, path)->file, .last = 1};

    return crig_ask(&r, conn, DFS_MSG_PUT_COMMIT, &commit).body->put_done.item;
}

/* A repeated commit names a file by its id alone. */
static void a_repeated_commit_describes_only_what_the_account_could_have_stored(void **state)
{
    const dfs_conn bob = client_with("w:/inbox");

    (void)state;
    put("inbox/x");
    put("private/x");
    assert_int_equal(crig_link(&r, ann, "inbox/link", "private"), DFS_OK);
    assert_int_equal(item_after_repeated_commit(bob, "inbox/x").size_bytes, FILE_BYTES);
    assert_int_equal(item_after_repeated_commit(bob, "private/x").name.count, 0);
    assert_int_equal(item_after_repeated_commit(bob, "inbox/link").target.count, 0);
}

/* Tier: quick. */
int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(an_unreadable_file_is_not_moved_to_a_readable_path),
        TEST(a_directory_is_not_moved_above_a_readable_path),
        TEST(a_directory_does_not_carry_its_trash_to_a_readable_path),
        TEST(moves_that_reveal_nothing_need_only_write_access),
        TEST(a_version_number_reaches_no_other_path),
        TEST(the_target_of_a_link_is_shown_to_readers_only),
        TEST(a_repeated_commit_describes_only_what_the_account_could_have_stored),
    };
#undef TEST

    return cmocka_run_group_tests(tests, NULL, NULL);
}
