/* Folders, moves and listings, with open files in them and another host beside. */
#include "tests/support/files_test.h"

static char names[4096];

static const char *list(struct rig_host *host, const char *path)
{
    const enum dfs_status status = host_list(host, path, names, sizeof names);

    return status == DFS_OK ? names : dfs_status_name(status);
}

static void folders_are_made_filled_and_removed(void **state)
{
    (void)state;
    assert_ok(host_make_folder(ann, "a"));
    assert_status(host_make_folder(bob, "a"), DFS_EXISTS);
    assert_ok(host_make_folder(bob, "a/b"));
    assert_ok(host_put(ann, "a/b/c", "deep"));
    assert_string_equal(host_get(bob, "a/b/c"), "deep");
    assert_status(host_remove_folder(bob, "a/b"), DFS_NOT_EMPTY);
    assert_status(host_remove(bob, "a/b"), DFS_IS_A_FOLDER);
    assert_status(host_remove_folder(bob, "a/b/c"), DFS_NOT_A_FOLDER);
    assert_ok(host_remove(bob, "a/b/c"));
    assert_ok(host_remove_folder(ann, "a/b"));
    assert_string_equal(list(bob, "a"), "");
    assert_ok(host_remove_folder(bob, "a"));
    assert_string_equal(list(ann, "a"), "NOT_FOUND");
    assert_status(host_put(ann, "a/b", "x"), DFS_NOT_FOUND);
}

static void a_folder_with_a_file_that_is_not_stored_yet_is_not_empty(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_make_folder(ann, "a"));
    assert_ok(host_open(ann, "a/new", RIG_CREATES | RIG_WRITES, &file));
    assert_string_equal(list(ann, "a"), "new ");
    assert_string_equal(list(bob, "a"), "");
    assert_status(host_remove_folder(ann, "a"), DFS_NOT_EMPTY);
    assert_ok(host_close(&file));
    assert_string_equal(list(bob, "a"), "new ");
}

static void a_folder_moves_with_the_open_files_in_it(void **state)
{
    struct host_file written;
    struct host_file made;
    struct host_file read;
    char text[16];
    size_t got;

    (void)state;
    assert_ok(host_make_folder(ann, "old"));
    assert_ok(host_put(ann, "old/one", "one"));
    assert_ok(host_put(ann, "old/two", "two"));
    assert_ok(host_open(ann, "old/one", RIG_WRITES, &written));
    assert_ok(host_write(&written, 3, "!", 1));
    assert_ok(host_open(ann, "old/three", RIG_CREATES | RIG_WRITES, &made));
    assert_ok(host_write(&made, 0, "three", 5));
    assert_ok(host_open(bob, "old/two", RIG_READS, &read));
    assert_ok(host_rename(ann, "old", "new"));
    assert_string_equal(host_get(ann, "new/one"), "one!");
    assert_string_equal(host_get(ann, "new/three"), "three");
    assert_ok(host_close(&written));
    assert_ok(host_close(&made));
    assert_ok(host_read(&read, 0, text, sizeof text, &got));
    assert_int_equal(got, 3);
    assert_memory_equal(text, "two", 3);
    assert_ok(host_close(&read));
    assert_string_equal(list(bob, "new"), "one three two ");
    assert_string_equal(list(bob, "old"), "NOT_FOUND");
    assert_string_equal(host_get(bob, "new/one"), "one!");
    assert_string_equal(host_get(bob, "new/three"), "three");
}

static void a_writer_follows_a_directory_that_another_host_has_moved(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_make_folder(ann, "old"));
    assert_ok(host_put(ann, "old/notes", "first"));
    assert_ok(host_open(ann, "old/notes", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "FIRST", 5));
    assert_ok(host_rename(bob, "old", "new"));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "new/notes"), "FIRST");
    assert_string_equal(host_get(ann, "new/notes"), "FIRST");
    assert_string_equal(list(ann, ""), "new ");
}

static void a_file_moves_while_it_is_written(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_make_folder(ann, "a"));
    assert_ok(host_put(ann, "a/x", "stored"));
    assert_ok(host_open(ann, "a/x", RIG_WRITES, &file));
    assert_ok(host_write(&file, 6, " later", 6));
    assert_ok(host_rename(ann, "a/x", "y"));
    assert_string_equal(host_get(ann, "y"), "stored later");
    assert_ok(host_write(&file, 0, "S", 1));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "y"), "Stored later");
    assert_string_equal(host_get(bob, "a/x"), "[NOT_FOUND]");
    assert_string_equal(list(bob, "a"), "");
}

/* As logrotate does. */
static void a_log_moves_while_it_is_appended_to(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "log", "one "));
    assert_ok(host_open(ann, "log", RIG_WRITES | RIG_APPENDS, &file));
    assert_ok(host_write(&file, 0, "two ", 4));
    assert_ok(host_rename(ann, "log", "log.1"));
    assert_ok(host_flush(&file));
    assert_ok(host_write(&file, 0, "three ", 6));
    assert_string_equal(host_get(ann, "log.1"), "one two three ");
    assert_string_equal(host_get(bob, "log.1"), "one two ");
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "log.1"), "one two three ");
}

/* Bob puts a new release in the place of the old one, while a program of ann stands in the old one. */
static void release(void)
{
    assert_ok(host_make_folder(ann, "site"));
    assert_ok(host_put(ann, "site/x", "old"));
    assert_ok(host_make_folder(ann, "site.new"));
    assert_ok(host_put(ann, "site.new/x", "new"));
}

static void replace_release(void)
{
    assert_ok(host_rename(bob, "site", "site.old"));
    assert_ok(host_rename(bob, "site.new", "site"));
    files_rig_pass(&r, 2 * DFS_SECONDS);
}

static void names_in_a_folder_that_another_host_has_replaced_do_not_hit_the_new_one(void **state)
{
    const struct dfs_files_name site = {.parent = DFS_NODE_ROOT, .name = "site"};
    struct host_ask *ask;

    (void)state;
    release();
    ask = host_begin(ann, DFS_FILES_LOOKUP, &site, sizeof site);
    host_wait(ask);
    replace_release();
    const struct dfs_files_name x = {.parent = ask->attributes.node, .name = "x"};
    const struct dfs_files_make y = {.parent = ask->attributes.node, .name = "y", .mode = 0755};

    assert_ok(host_end(host_begin(ann, DFS_FILES_REMOVE, &x, sizeof x)));
    assert_ok(host_end(host_begin(ann, DFS_FILES_MAKE_FOLDER, &y, sizeof y)));
    assert_string_equal(list(bob, "site"), "x ");
    assert_string_equal(list(bob, "site.old"), "y ");
    assert_string_equal(host_get(bob, "site/x"), "new");
    host_drop(ask);
}

static void a_file_is_not_stored_into_the_folder_that_replaced_its_own(void **state)
{
    struct host_file file;

    (void)state;
    release();
    assert_ok(host_open(ann, "site/x", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "OLD", 3));
    replace_release();
    assert_ok(host_flush(&file));
    assert_string_equal(host_get(bob, "site/x"), "new");
    assert_string_equal(host_get(ann, "site.old/x"), "OLD");
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "site.old/x"), "OLD");
    assert_string_equal(host_get(bob, "site/x"), "new");
}

/* As editors and rsync do. */
static void a_new_file_takes_the_place_of_an_old_one(void **state)
{
    struct host_file old;
    char text[16];
    size_t got;

    (void)state;
    assert_ok(host_put(ann, "conf", "old"));
    assert_ok(host_open(bob, "conf", RIG_READS, &old));
    assert_ok(host_put(ann, ".conf.tmp", "new"));
    assert_ok(host_rename(ann, ".conf.tmp", "conf"));
    assert_string_equal(host_get(bob, "conf"), "new");
    assert_string_equal(host_get(ann, "conf"), "new");
    assert_ok(host_read(&old, 0, text, sizeof text, &got));
    assert_int_equal(got, 3);
    assert_memory_equal(text, "old", 3);
    assert_ok(host_close(&old));
    assert_string_equal(list(ann, ""), "conf ");
}

static void a_file_that_is_written_is_replaced_and_its_close_changes_nothing(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "conf", "old"));
    assert_ok(host_put(ann, "next", "new"));
    assert_ok(host_open(ann, "conf", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "OLD", 3));
    assert_ok(host_rename(ann, "next", "conf"));
    assert_string_equal(host_get(ann, "conf"), "new");
    assert_ok(host_write(&file, 0, "Old", 3));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(ann, "conf"), "new");
    assert_string_equal(host_get(bob, "conf"), "new");
}

static void a_rename_refuses_what_programs_may_not_do(void **state)
{
    (void)state;
    assert_ok(host_make_folder(ann, "a"));
    assert_ok(host_make_folder(ann, "a/b"));
    assert_ok(host_make_folder(ann, "full"));
    assert_ok(host_put(ann, "full/x", "x"));
    assert_ok(host_put(ann, "file", "f"));
    assert_status(host_rename(ann, "none", "new"), DFS_NOT_FOUND);
    assert_status(host_rename(ann, "a", "full"), DFS_NOT_EMPTY);
    assert_status(host_rename(ann, "a", "file"), DFS_NOT_A_FOLDER);
    assert_status(host_rename(ann, "file", "a"), DFS_IS_A_FOLDER);
    assert_status(host_rename(ann, "a", "a/b/c"), DFS_BAD_REQUEST);
    assert_ok(host_rename(ann, "file", "file"));
    assert_string_equal(host_get(bob, "file"), "f");
    assert_string_equal(list(bob, ""), "a file full ");
}

static struct host_ask *some_names(struct rig_host *host, uint64_t handle, uint64_t cookie, uint32_t most)
{
    const struct dfs_files_read_folder read = {.handle = handle, .cookie = cookie, .most = most, .looks = true};
    struct host_ask *ask = host_begin(host, DFS_FILES_READ_FOLDER, &read, sizeof read);

    host_wait(ask);
    assert_int_equal(ask->status, DFS_OK);
    return ask;
}

static uint64_t open_root(struct rig_host *host)
{
    const struct dfs_files_node root = {.node = DFS_NODE_ROOT};
    struct host_ask *ask = host_begin(host, DFS_FILES_OPEN_FOLDER, &root, sizeof root);
    uint64_t handle;

    host_wait(ask);
    handle = ask->handle;
    assert_ok(host_end(ask));
    return handle;
}

static void looks_forget(struct rig_host *host, const struct host_ask *ask)
{
    for (size_t i = 0; i < ask->entries_count; i++) {
        const struct dfs_files_forget forget = {.node = ask->entries[i].attributes.node, .times = 1};

        if (forget.node != 0)
            (void)sim_host_command(host->host, 0, DFS_FILES_FORGET, &forget, sizeof forget);
    }
}

/* A page of the rig has five names. Of each third name one comes and one goes behind every answer. */
static void a_listing_has_each_name_that_stays_once_while_others_come_and_go(void **state)
{
    struct host_ask *ask;
    uint64_t cookie = 0;
    uint64_t handle;
    unsigned seen[40] = {0};
    char path[16];
    unsigned turn = 0;

    (void)state;
    for (unsigned i = 0; i < 40; i++) {
        (void)snprintf(path, sizeof path, "f%02u", i);
        assert_ok(host_put(ann, path, path));
    }
    handle = open_root(bob);
    for (;;) {
        unsigned long number;
        char *end;

        ask = some_names(bob, handle, cookie, 1 + turn % 4);
        if (ask->entries_count == 0)
            break;
        for (size_t i = 0; i < ask->entries_count; i++) {
            cookie = ask->entries[i].cookie;
            if (ask->entries[i].attributes.node != 0) /* otherwise it has to be looked up */
                assert_int_equal(ask->entries[i].attributes.size_bytes, 3);
            number = strtoul(ask->entries[i].name + 1, &end, 10);
            if (ask->entries[i].name[0] == 'f' && strlen(ask->entries[i].name) == 3 && *end == '\0')
                seen[number]++;
        }
        looks_forget(bob, ask);
        host_drop(ask);
        (void)snprintf(path, sizeof path, "f%02u", 3 * turn);
        if (turn < 13)
            assert_ok(host_remove(turn % 2 == 0 ? ann : bob, path));
        (void)snprintf(path, sizeof path, "f%02ux", 39 - turn);
        if (turn < 13)
            assert_ok(host_put(ann, path, "new"));
        turn++;
    }
    host_drop(ask);
    for (unsigned i = 0; i < 40; i++)
        assert_in_range(seen[i], i % 3 == 0 && i < 39 ? 0 : 1, 1);
}

/* The kernel believes what a listing says of a name. */
static void a_listing_brings_no_name_back_that_was_removed_since(void **state)
{
    struct host_ask *ask;
    uint64_t handle;
    uint64_t cookie;

    (void)state;
    assert_ok(host_put(ann, "a", "x"));
    assert_ok(host_make_folder(ann, "z"));
    handle = open_root(ann);
    ask = some_names(ann, handle, 0, 1);
    assert_string_equal(ask->entries[0].name, "a");
    assert_int_not_equal(ask->entries[0].attributes.node, 0);
    cookie = ask->entries[0].cookie;
    looks_forget(ann, ask);
    host_drop(ask);
    assert_ok(host_remove_folder(ann, "z"));
    ask = some_names(ann, handle, cookie, 1);
    if (ask->entries_count > 0)
        assert_int_equal(ask->entries[0].attributes.node, 0);
    host_drop(ask);
}

static void a_listing_goes_back_to_where_it_was(void **state)
{
    struct host_ask *ask;
    uint64_t cookies[12];
    uint64_t handle;
    char path[16];

    (void)state;
    for (unsigned i = 0; i < 12; i++) {
        (void)snprintf(path, sizeof path, "f%02u", i);
        assert_ok(host_put(ann, path, path));
    }
    handle = open_root(ann);
    for (unsigned i = 0; i < 12; i++) {
        ask = some_names(ann, handle, i == 0 ? 0 : cookies[i - 1], 1);
        assert_int_equal(ask->entries_count, 1);
        cookies[i] = ask->entries[0].cookie;
        looks_forget(ann, ask);
        host_drop(ask);
    }
    for (unsigned i = 11; i > 0; i--) {
        (void)snprintf(path, sizeof path, "f%02u", i);
        ask = some_names(ann, handle, cookies[i - 1], 1);
        assert_int_equal(ask->entries_count, 1);
        assert_string_equal(ask->entries[0].name, path);
        assert_int_equal(ask->entries[0].cookie, cookies[i]);
        looks_forget(ann, ask);
        host_drop(ask);
    }
}

static void a_newline_does_not_lead_to_the_name_without_it(void **state)
{
    (void)state;
    assert_ok(host_put(ann, "a", "precious"));
    assert_ok(host_put(ann, "b", "other"));
    assert_string_equal(host_get(ann, "a\n"), "[NOT_FOUND]");
    assert_status(host_remove(ann, "a\n"), DFS_NOT_FOUND);
    assert_ok(host_put(ann, "a\n", "new"));
    assert_ok(host_make_folder(ann, "c\n"));
    assert_string_equal(list(bob, ""), "a a\n b c\n ");
    assert_ok(host_rename(ann, "b", "a\n"));
    assert_string_equal(host_get(bob, "a\n"), "other");
    assert_ok(host_remove(bob, "a\n"));
    assert_string_equal(host_get(bob, "a"), "precious");
}

static void attributes_of_an_open_file_ride_with_its_close(void **state)
{
    struct dfs_files_attributes seen;
    struct host_file file;

    (void)state;
    assert_ok(host_open(ann, "script", RIG_CREATES | RIG_WRITES, &file));
    const struct dfs_files_set set = {.node = file.node,
                                      .handle = file.handle,
                                      .sets = DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_MODIFIED,
                                      .attributes = {.mode = 0750, .uid = 77, .modified_ns = 123456789}};

    assert_ok(host_write(&file, 0, "#!", 2));
    assert_ok(host_end(host_begin(ann, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set)));
    assert_ok(host_close(&file));
    for (unsigned i = 0; i < RIG_HOSTS; i++) {
        assert_ok(host_look(&r.hosts[i], "script", &seen));
        assert_int_equal(seen.mode, 0750);
        assert_int_equal(seen.uid, 77);
        assert_int_equal(seen.modified_ns, 123456789);
        assert_int_equal(seen.size_bytes, 2);
    }
}

/* The time of the folder is that of metadata, which is not asked for it. */
static void a_new_file_changes_the_time_of_its_folder(void **state)
{
    struct dfs_files_attributes before;
    struct dfs_files_attributes here;
    struct dfs_files_attributes there;
    struct dfs_files_node folder;
    struct host_file other;
    struct host_ask *ask;

    (void)state;
    assert_ok(host_make_folder(ann, "new"));
    assert_ok(host_open(ann, "new/other", RIG_CREATES | RIG_WRITES, &other)); /* so that the folder stays known */
    assert_ok(host_look(ann, "new", &before));
    files_rig_pass(&r, 10 * DFS_MILLISECONDS);
    assert_ok(host_put(ann, "new/file", "text"));
    folder = (struct dfs_files_node){.node = before.node};
    host_is_cut_off(ann, DFS_SECONDS);
    ask = host_begin(ann, DFS_FILES_GET_ATTRIBUTES, &folder, sizeof folder);
    files_rig_pass(&r, 10 * DFS_MILLISECONDS);
    assert_int_equal(ask->answers, 1);
    here = ask->attributes;
    assert_ok(host_end(ask));
    assert_ok(host_look(bob, "new", &there));
    assert_true(here.modified_ns > before.modified_ns);
    assert_int_equal(here.modified_ns, there.modified_ns);
    assert_int_equal(here.changed_ns, there.changed_ns);
    assert_ok(host_close(&other));
}

/* Programs keep a log open for weeks. */
static void another_mode_of_a_file_that_is_written_holds_everywhere_at_once(void **state)
{
    struct dfs_files_attributes seen;
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "log", "one"));
    assert_ok(host_open(ann, "log", RIG_WRITES, &file));
    assert_ok(host_write(&file, 3, " two", 4));
    const struct dfs_files_set set = {.node = file.node, .sets = DFS_SETS_MODE, .attributes = {.mode = 0600}};

    assert_ok(host_end(host_begin(ann, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set)));
    assert_ok(host_look(bob, "log", &seen));
    assert_int_equal(seen.mode, 0600);
    assert_int_equal(seen.size_bytes, 3);
    assert_ok(host_close(&file));
    assert_ok(host_look(bob, "log", &seen));
    assert_int_equal(seen.mode, 0600);
    assert_int_equal(seen.size_bytes, 7);
}

static void links_lead_where_they_say(void **state)
{
    const struct dfs_files_make make = {.parent = DFS_NODE_ROOT, .name = "link", .target = "../else where"};
    const struct dfs_files_name name = {.parent = DFS_NODE_ROOT, .name = "link"};
    struct host_ask *ask;
    struct dfs_files_node node;

    (void)state;
    assert_ok(host_end(host_begin(ann, DFS_FILES_MAKE_LINK, &make, sizeof make)));
    ask = host_begin(bob, DFS_FILES_LOOKUP, &name, sizeof name);
    host_wait(ask);
    assert_int_equal(ask->attributes.kind, DFS_KIND_LINK);
    node.node = ask->attributes.node;
    assert_ok(host_end(ask));
    ask = host_begin(bob, DFS_FILES_READ_LINK, &node, sizeof node);
    host_wait(ask);
    assert_string_equal(ask->text, "../else where");
    assert_ok(host_end(ask));
    assert_ok(host_remove(bob, "link"));
    assert_string_equal(list(ann, ""), "");
}

static void programs_go_on_in_a_folder_that_is_being_renamed(void **state)
{
    struct dfs_files_attributes folder;
    struct host_file file;

    (void)state;
    assert_ok(host_make_folder(ann, "old"));
    assert_ok(host_put(ann, "old/file", "text"));
    assert_ok(host_open(ann, "old/file", RIG_WRITES, &file));
    assert_ok(host_look(ann, "old", &folder)); /* the open file holds it */
    assert_ok(host_write(&file, 0, "more", 4));
    const struct dfs_files_rename rename = {
        .parent = DFS_NODE_ROOT, .name = "old", .to_parent = DFS_NODE_ROOT, .to_name = "new"};
    const struct dfs_files_name name = {.parent = folder.node, .name = "file"};
    const struct dfs_files_make make = {.parent = folder.node, .name = "inside", .mode = 0755};
    const struct dfs_files_handle flush = {.handle = file.handle};
    struct host_ask *renamed = host_begin(ann, DFS_FILES_RENAME, &rename, sizeof rename);
    struct host_ask *looked = host_begin(ann, DFS_FILES_LOOKUP, &name, sizeof name);
    struct host_ask *made = host_begin(ann, DFS_FILES_MAKE_FOLDER, &make, sizeof make);
    struct host_ask *flushed = host_begin(ann, DFS_FILES_FLUSH, &flush, sizeof flush);

    assert_ok(host_end(renamed));
    assert_ok(host_end(looked));
    assert_ok(host_end(made));
    assert_ok(host_end(flushed));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "new/file"), "more");
    assert_ok(host_remove_folder(bob, "new/inside"));
}

static void a_new_name_shows_all_that_was_written_before_the_rename(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "draft", "old"));
    assert_ok(host_open(ann, "draft", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "new", 3));
    assert_ok(host_rename(ann, "draft", "final"));
    assert_string_equal(host_get(bob, "final"), "new");
    assert_ok(host_close(&file));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(programs_go_on_in_a_folder_that_is_being_renamed),
        test(folders_are_made_filled_and_removed),
        test(a_folder_with_a_file_that_is_not_stored_yet_is_not_empty),
        test(a_folder_moves_with_the_open_files_in_it),
        test(a_writer_follows_a_directory_that_another_host_has_moved),
        test(a_file_moves_while_it_is_written),
        test(a_log_moves_while_it_is_appended_to),
        test(names_in_a_folder_that_another_host_has_replaced_do_not_hit_the_new_one),
        test(a_file_is_not_stored_into_the_folder_that_replaced_its_own),
        test(a_new_file_takes_the_place_of_an_old_one),
        test(a_file_that_is_written_is_replaced_and_its_close_changes_nothing),
        test(a_rename_refuses_what_programs_may_not_do),
        test(a_listing_has_each_name_that_stays_once_while_others_come_and_go),
        test(a_listing_brings_no_name_back_that_was_removed_since),
        test(a_listing_goes_back_to_where_it_was),
        test(a_newline_does_not_lead_to_the_name_without_it),
        test(attributes_of_an_open_file_ride_with_its_close),
        test(a_new_file_changes_the_time_of_its_folder),
        test(another_mode_of_a_file_that_is_written_holds_everywhere_at_once),
        test(links_lead_where_they_say),
        test(a_new_name_shows_all_that_was_written_before_the_rename),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
