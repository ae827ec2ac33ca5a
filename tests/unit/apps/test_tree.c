/* A command takes all files of a tree, and reports every entry that it leaves out. */
#include "apps/common/os/tree.h"
#include "tests/unit/apps/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

/* One line for each visited entry: "+below" or "-path why". */
struct visits {
    char text[2048];
};

static void add(struct visits *visits, const char *line)
{
    const size_t used = strlen(visits->text);

    (void)snprintf(visits->text + used, sizeof visits->text - used, "%s\n", line);
}

static void on_file(void *ctx, const char *path, const char *below, uint64_t bytes)
{
    char line[512];

    assert_true(dfs_file_exists(path));
    assert_int_equal(bytes, 1);
    (void)snprintf(line, sizeof line, "+%s", below);
    add(ctx, line);
}

static void on_left_out(void *ctx, const char *path, const char *why)
{
    char *base = dfs_path_base(path);
    char line[512];

    (void)snprintf(line, sizeof line, "-%s: %s", base, why);
    add(ctx, line);
    dfs_free(base);
}

static struct dfs_tree_count walk(const char *folder, struct visits *ret_visits)
{
    const struct dfs_tree_visitor visitor = {.file = on_file, .left_out = on_left_out, .ctx = ret_visits};
    struct dfs_tree_count count = {0};

    *ret_visits = (struct visits){{0}};
    dfs_tree_walk(folder, &visitor, &count);
    return count;
}

static void make_folder(const struct scratch *scratch, const char *name)
{
    assert_int_equal(mkdir(scratch_path(scratch, name), 0700), 0);
}

static void make_socket(const char *path)
{
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    assert_true(strlen(path) < sizeof addr.sun_path);
    memcpy(addr.sun_path, path, strlen(path));
    assert_int_equal(bind(fd, (const struct sockaddr *)&addr, sizeof addr), 0);
    (void)close(fd);
}

static void every_entry_is_visited_or_reported(void **state)
{
    struct scratch scratch = scratch_make();
    struct dfs_tree_count count;
    struct visits visits;

    (void)state;
    make_folder(&scratch, "t");
    make_folder(&scratch, "t/sub");
    make_folder(&scratch, "t/empty");
    (void)scratch_write(&scratch, "t/b\nc", "x");
    (void)scratch_write(&scratch, "t/.hidden", "x");
    (void)scratch_write(&scratch, "t/sub/a", "x");
    assert_int_equal(symlink("sub/a", scratch_path(&scratch, "t/link")), 0);
    assert_int_equal(symlink("none", scratch_path(&scratch, "t/sub/dangling")), 0);
    assert_int_equal(mkfifo(scratch_path(&scratch, "t/pipe"), 0600), 0);
    make_socket(scratch_path(&scratch, "t/socket"));
    count = walk(scratch_path(&scratch, "t"), &visits);
    assert_string_equal(visits.text, "+.hidden\n+b\nc\n-link: a link\n-pipe: a pipe\n-socket: a socket\n+sub/a\n"
                                     "-dangling: a link\n");
    assert_int_equal(count.files, 3);
    assert_int_equal(count.passed_over, 4);
    assert_int_equal(count.unreadable, 0);
    scratch_end(&scratch);
}

static void a_link_given_as_folder_is_followed(void **state)
{
    struct scratch scratch = scratch_make();
    struct visits visits;

    (void)state;
    make_folder(&scratch, "t");
    (void)scratch_write(&scratch, "t/a", "x");
    assert_int_equal(symlink("t", scratch_path(&scratch, "link")), 0);
    assert_int_equal(walk(scratch_path(&scratch, "link"), &visits).files, 1);
    assert_string_equal(visits.text, "+a\n");
    assert_int_equal(walk(scratch_path(&scratch, "link//"), &visits).files, 1);
    assert_string_equal(visits.text, "+a\n");
    scratch_end(&scratch);
}

static void unreadable_folders_are_reported(void **state)
{
    struct scratch scratch = scratch_make();
    struct visits visits;

    (void)state;
    assert_int_equal(walk(scratch_path(&scratch, "none"), &visits).unreadable, 1);
    assert_string_equal(visits.text, "-none: No such file or directory\n");
    make_folder(&scratch, "t");
    assert_int_equal(chmod(scratch_path(&scratch, "t"), 0), 0);
    if (geteuid() != 0) { /* root can read everything */
        assert_int_equal(walk(scratch_path(&scratch, "t"), &visits).unreadable, 1);
        assert_string_equal(visits.text, "-t: Permission denied\n");
    }
    scratch_end(&scratch);
}

static void duplicate_names_are_found(void **state)
{
    static const char *const names[] = {"out/f", "out/a", "out/ff", "out/b", "out/f"};

    (void)state;
    assert_null(dfs_tree_twice(names, 0));
    assert_null(dfs_tree_twice(names, 1));
    assert_null(dfs_tree_twice(names, 4));
    assert_string_equal(dfs_tree_twice(names, 5), "out/f");
}

static void names_inside_a_folder_are_found(void **state)
{
    static const char *const names[] = {"a", "a-b", "a/b", "a/b/c", "ab"}; /* '-' sorts before '/' */

    (void)state;
    assert_string_equal(dfs_tree_inside(names, 5, "a"), "a/b");
    assert_string_equal(dfs_tree_inside(names, 5, "a/b"), "a/b/c");
    assert_null(dfs_tree_inside(names, 5, "a-b"));
    assert_null(dfs_tree_inside(names, 5, "ab"));
    assert_null(dfs_tree_inside(names, 0, "a"));
}

static void expect_refusal(const struct scratch *scratch, const char *below, const char *why)
{
    struct dfs_why words;

    assert_int_not_equal(dfs_tree_make_place(scratch_path(scratch, "t"), below, &words), DFS_OK);
    assert_non_null(strstr(words.text, why));
}

static void files_are_placed_below_the_folder_only(void **state)
{
    struct scratch scratch = scratch_make();
    struct dfs_why why;
    char top[128];

    (void)state;
    (void)snprintf(top, sizeof top, "%s", scratch_path(&scratch, "t"));
    assert_int_equal(dfs_tree_make_place(top, "sub/deep/a", &why), DFS_OK);
    assert_true(dfs_file_exists(scratch_path(&scratch, "t/sub/deep")));
    (void)scratch_write(&scratch, "t/sub/deep/a", "old");
    assert_int_equal(dfs_tree_make_place(top, "sub/deep/a", &why), DFS_OK);
    expect_refusal(&scratch, "../x", "is outside");
    expect_refusal(&scratch, "sub/../../x", "is outside");
    expect_refusal(&scratch, "sub/..", "is outside");
    expect_refusal(&scratch, "/x", "is outside");
    expect_refusal(&scratch, "", "is outside");
    expect_refusal(&scratch, "sub/deep", "expected a file, but found a directory");
    expect_refusal(&scratch, "sub/deep/a/b", "expected a directory, but found a file");
    make_folder(&scratch, "outside");
    assert_int_equal(symlink("../outside", scratch_path(&scratch, "t/way")), 0);
    expect_refusal(&scratch, "way/x", "expected a directory, but found a link");
    expect_refusal(&scratch, "way/sub/x", "expected a directory, but found a link");
    assert_int_equal(dfs_tree_make_place(top, "way", &why), DFS_OK);
    assert_false(dfs_file_exists(scratch_path(&scratch, "t/way")));
    assert_true(dfs_file_exists(scratch_path(&scratch, "outside")));
    assert_false(dfs_file_exists(scratch_path(&scratch, "outside/sub")));
    scratch_end(&scratch);
}

static void on_folder(void *ctx, const char *path, const char *below)
{
    char line[512];

    assert_true(dfs_file_exists(path));
    (void)snprintf(line, sizeof line, "%s/", below);
    add(ctx, line);
}

static void on_link(void *ctx, const char *path, const char *below)
{
    char line[512];

    (void)path;
    (void)snprintf(line, sizeof line, "%s@", below);
    add(ctx, line);
}

static void folders_and_links_are_visited_if_wanted(void **state)
{
    struct visits visits = {{0}};
    const struct dfs_tree_visitor visitor = {
        .file = on_file, .folder = on_folder, .link = on_link, .left_out = on_left_out, .ctx = &visits};
    struct dfs_tree_count count = {0};
    struct scratch scratch = scratch_make();

    (void)state;
    make_folder(&scratch, "t");
    make_folder(&scratch, "t/empty");
    make_folder(&scratch, "t/sub");
    assert_int_equal(symlink("/nowhere", scratch_path(&scratch, "t/sub/link")), 0);
    dfs_tree_walk(scratch_path(&scratch, "t"), &visitor, &count);
    assert_string_equal(visits.text, "/\nempty/\nsub/\nsub/link@\n");
    assert_int_equal(count.passed_over, 0);
    scratch_end(&scratch);
}

/* A tree that comes from elsewhere may have any links, but cannot lead what is written behind them out of the folder. */
static void links_are_made_and_not_followed(void **state)
{
    struct scratch scratch = scratch_make();
    struct dfs_why why;
    struct stat stat_of;
    char target[64] = "";
    char top[512];

    (void)state;
    make_folder(&scratch, "outside");
    (void)snprintf(top, sizeof top, "%s", scratch_path(&scratch, "t"));
    assert_int_equal(dfs_tree_make_link(top, "sub/way", "../../outside", 5000000007, &why), DFS_OK);
    assert_int_equal(dfs_tree_make_link(top, "sub/way", "../../outside", 5000000007, &why), DFS_OK); /* again */
    assert_true(readlink(scratch_path(&scratch, "t/sub/way"), target, sizeof target - 1) > 0);
    assert_string_equal(target, "../../outside");
    assert_int_equal(lstat(scratch_path(&scratch, "t/sub/way"), &stat_of), 0);
    assert_int_equal(stat_of.st_mtim.tv_sec, 5);
    assert_int_equal(stat_of.st_mtim.tv_nsec, 7);
    assert_int_equal(dfs_tree_set_folder(top, "sub/way/x", 0700, 0, &why), DFS_EXISTS);
    assert_int_equal(dfs_tree_make_link(top, "sub/way/x", "y", 0, &why), DFS_EXISTS);
    assert_int_equal(dfs_tree_make_link(top, "../x", "y", 0, &why), DFS_BAD_REQUEST);
    assert_int_equal(dfs_tree_set_folder(top, "sub/way", 0700, 0, &why), DFS_EXISTS);
    assert_int_equal(dfs_tree_set_folder(top, "", DFS_TREE_MODE_STAYS, 0, &why), DFS_OK);
    assert_int_equal(dfs_tree_set_folder(top, "sub/new", DFS_TREE_MODE_STAYS, 0, &why), DFS_OK);
    assert_int_equal(dfs_tree_make_link(top, "sub/new", "y", 0, &why), DFS_EXISTS); /* a folder is not replaced */
    assert_int_equal(dfs_tree_set_folder(top, "sub/new", 0710, 6000000000, &why), DFS_OK);
    assert_int_equal(stat(scratch_path(&scratch, "t/sub/new"), &stat_of), 0);
    assert_int_equal(stat_of.st_mode & 07777, 0710);
    assert_int_equal(stat_of.st_mtim.tv_sec, 6);
    assert_false(dfs_file_exists(scratch_path(&scratch, "outside/x")));
    scratch_end(&scratch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_entry_is_visited_or_reported),
        cmocka_unit_test(a_link_given_as_folder_is_followed),
        cmocka_unit_test(unreadable_folders_are_reported),
        cmocka_unit_test(duplicate_names_are_found),
        cmocka_unit_test(names_inside_a_folder_are_found),
        cmocka_unit_test(files_are_placed_below_the_folder_only),
        cmocka_unit_test(folders_and_links_are_visited_if_wanted),
        cmocka_unit_test(links_are_made_and_not_followed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
