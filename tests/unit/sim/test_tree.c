/* The model of folders: what each request does, and which trees are possible after lost answers. */
#include "sim/model/trees.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct fixture {
    struct sim_trees trees;
    uint8_t operations;
};

static struct fixture fixture;

static int setup(void **state)
{
    fixture = (struct fixture){.operations = 0};
    sim_trees_init(&fixture.trees);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sim_trees_close(&fixture.trees);
    return 0;
}

static struct sim_tree_request ask(enum sim_tree_verb verb, const char *path, const char *to_path)
{
    return (struct sim_tree_request){.verb = verb,
                                     .operation = {.bytes = {1, ++fixture.operations}},
                                     .path = dfs_text_of(path),
                                     .to_path = dfs_text_of(to_path),
                                     .kind = verb == SIM_TREE_MAKE ? DFS_KIND_FOLDER : DFS_KIND_ANY};
}

static bool fits(const struct sim_tree_request *request, enum dfs_status status)
{
    const struct sim_tree_answer answer = {.status = status};
    struct dfs_why why;

    return sim_trees_answered(&fixture.trees, request, &answer, false, &why);
}

static bool has(const char *path, enum dfs_kind kind)
{
    return sim_tree_find(&fixture.trees.all[0], &fixture.trees.names, dfs_text_of(path), kind) != SIM_TREE_NONE;
}

static void store(const char *path)
{
    const struct sim_tree_request request = ask(SIM_TREE_COMMIT, path, "");

    assert_true(fits(&request, DFS_OK));
}

static void a_folder_moves_with_all_that_is_in_it(void **state)
{
    struct sim_tree_request rename;

    (void)state;
    store("a/b/one");
    store("a/two");
    rename = ask(SIM_TREE_RENAME, "a", "c/d");
    assert_true(fits(&rename, DFS_OK));
    assert_true(has("c/d/b/one", DFS_KIND_FILE));
    assert_true(has("c/d/two", DFS_KIND_FILE));
    assert_false(has("a", DFS_KIND_FOLDER));
    rename = ask(SIM_TREE_RENAME, "c", "c/d/e");
    assert_true(fits(&rename, DFS_BAD_REQUEST));
}

static void a_wrong_answer_fits_no_tree(void **state)
{
    struct sim_tree_request remove;

    (void)state;
    store("a/one");
    remove = ask(SIM_TREE_UNLINK, "a", "");
    assert_false(fits(&remove, DFS_OK));
}

static void an_implied_folder_goes_with_its_last_file(void **state)
{
    struct sim_tree_request make = ask(SIM_TREE_MAKE, "made", "");
    struct sim_tree_request remove;

    (void)state;
    assert_true(fits(&make, DFS_OK));
    store("made/one");
    store("implied/one");
    remove = ask(SIM_TREE_REMOVE, "made/one", "");
    assert_true(fits(&remove, DFS_OK));
    remove = ask(SIM_TREE_REMOVE, "implied/one", "");
    assert_true(fits(&remove, DFS_OK));
    assert_true(has("made", DFS_KIND_FOLDER));
    assert_false(has("implied", DFS_KIND_FOLDER));
}

static void a_lost_answer_leaves_two_trees_until_somebody_looks(void **state)
{
    const struct sim_tree_request make = ask(SIM_TREE_MAKE, "a", "");
    const struct sim_tree_request read = ask(SIM_TREE_READ_FOLDER, "a", "");

    (void)state;
    sim_trees_unanswered(&fixture.trees, &make);
    assert_int_equal(fixture.trees.count, 2);
    assert_true(fits(&read, DFS_NOT_FOUND));
    assert_int_equal(fixture.trees.count, 1);
    assert_true(fits(&make, DFS_OK)); /* asked again: it had not happened */
    assert_true(has("a", DFS_KIND_FOLDER));
}

static void a_late_acknowledgement_needs_a_tree_with_the_change(void **state)
{
    const struct sim_tree_request kept = ask(SIM_TREE_MAKE, "a", "");
    const struct sim_tree_request lost = ask(SIM_TREE_MAKE, "b", "");
    const struct sim_tree_request read = ask(SIM_TREE_READ_FOLDER, "b", "");

    (void)state;
    sim_trees_unanswered(&fixture.trees, &kept);
    assert_true(sim_trees_confirm(&fixture.trees, &kept));
    assert_int_equal(fixture.trees.count, 1);
    assert_true(has("a", DFS_KIND_FOLDER));
    sim_trees_unanswered(&fixture.trees, &lost);
    assert_true(fits(&read, DFS_NOT_FOUND));
    assert_false(sim_trees_confirm(&fixture.trees, &lost));
}

static void a_change_that_may_have_happened_may_happen_at_its_next_try(void **state)
{
    const struct sim_tree_request remove = ask(SIM_TREE_REMOVE, "a", "");
    const struct sim_tree_request other = ask(SIM_TREE_REMOVE, "a", "");

    (void)state;
    store("a");
    sim_trees_unanswered(&fixture.trees, &remove);
    store("a");
    assert_int_equal(fixture.trees.count, 1);
    sim_trees_unanswered(&fixture.trees, &remove);
    assert_true(fits(&other, DFS_NOT_FOUND));
    assert_true(fits(&remove, DFS_OK));
}

static void merged_trees_keep_the_outcomes_of_both(void **state)
{
    const struct sim_tree_request remove = ask(SIM_TREE_REMOVE, "a", "");
    const struct sim_tree_request other = ask(SIM_TREE_REMOVE, "a", "");
    const struct sim_tree_request last = ask(SIM_TREE_REMOVE, "a", "");

    (void)state;
    sim_trees_unanswered(&fixture.trees, &remove); /* refused, if it has happened */
    store("a");
    sim_trees_unanswered(&fixture.trees, &other);
    sim_trees_unanswered(&fixture.trees, &remove);
    store("a");
    assert_true(fits(&remove, DFS_OK));
    assert_true(fits(&last, DFS_OK)); /* so it had happened before the last store */
}

static void of_unanswered_changes_a_first_part_has_happened(void **state)
{
    const struct sim_tree_request first = ask(SIM_TREE_MAKE, "a", "");
    const struct sim_tree_request second = ask(SIM_TREE_MAKE, "b", "");
    const struct sim_tree_request *const both[] = {&first, &second};
    const struct sim_tree_request read_a = ask(SIM_TREE_READ_FOLDER, "a", "");
    const struct sim_tree_request read_b = ask(SIM_TREE_READ_FOLDER, "b", "");

    (void)state;
    sim_trees_ended(&fixture.trees, both, 2);
    assert_int_equal(fixture.trees.count, 3);
    assert_true(fits(&read_b, DFS_OK));
    assert_false(fits(&read_a, DFS_NOT_FOUND));
}

static void an_older_copy_has_the_older_tree(void **state)
{
    const struct sim_tree_request make = ask(SIM_TREE_MAKE, "a", "");
    const struct sim_tree_request rename = ask(SIM_TREE_RENAME, "a", "b");

    (void)state;
    fixture.trees.keeps_past = true;
    assert_true(fits(&make, DFS_OK));
    sim_trees_note(&fixture.trees, 10, 11);
    assert_true(fits(&rename, DFS_OK));
    sim_trees_note(&fixture.trees, 20, 21);
    sim_trees_go_back(&fixture.trees, 15, false);
    assert_int_equal(fixture.trees.count, 1);
    assert_true(has("a", DFS_KIND_FOLDER));
}

#define ENTRY 7

/* The answer names the file with ENTRY. */
static bool fits_file(const struct sim_tree_request *request, const char *name, struct sim_tree_answer answer)
{
    const struct dfs_w_item item = {.name = dfs_text_of(name), .kind = DFS_KIND_FILE, .entry = ENTRY};
    struct dfs_why why;

    answer.item = &item;
    return sim_trees_answered(&fixture.trees, request, &answer, false, &why);
}

static struct sim_tree_request ask_as(uint64_t holder, enum sim_tree_verb verb, const char *path)
{
    struct sim_tree_request request = ask(verb, path, "");

    request.holder = holder;
    return request;
}

static void reserve(uint64_t holder, const char *name)
{
    const struct sim_tree_request create = ask_as(holder, SIM_TREE_CREATE, name);

    assert_true(fits_file(&create, name, (struct sim_tree_answer){.is_reserved = true}));
}

static void only_its_holders_see_a_reservation(void **state)
{
    const struct sim_tree_request own = ask_as(1, SIM_TREE_LOOK, "a");
    const struct sim_tree_request foreign = ask_as(2, SIM_TREE_LOOK, "a");
    const struct sim_tree_request make = ask_as(2, SIM_TREE_MAKE, "a");

    (void)state;
    reserve(1, "a");
    assert_true(fits_file(&own, "a", (struct sim_tree_answer){.is_reserved = true}));
    assert_true(fits(&foreign, DFS_NOT_FOUND));
    assert_true(fits(&make, DFS_EXISTS));
    assert_false(fits_file(&foreign, "a", (struct sim_tree_answer){.is_reserved = true}));
}

static void a_reservation_ends_with_its_last_holder(void **state)
{
    const struct sim_tree_request abandon = ask_as(1, SIM_TREE_LEAVE, "a");
    const struct sim_tree_request session_end = ask_as(2, SIM_TREE_LEAVE, "");

    (void)state;
    reserve(1, "a");
    reserve(2, "a");
    sim_trees_happened(&fixture.trees, &abandon);
    assert_true(has("a", DFS_KIND_FILE));
    sim_trees_happened(&fixture.trees, &session_end);
    assert_false(has("a", DFS_KIND_FILE));
}

static void an_edit_follows_its_entry(void **state)
{
    struct sim_tree_request rename = ask(SIM_TREE_RENAME, "a", "b");
    struct sim_tree_request edit = ask(SIM_TREE_EDIT, "", "");
    const struct sim_tree_request foreign = ask_as(2, SIM_TREE_LOOK, "b");

    (void)state;
    reserve(1, "a");
    rename.holder = 1;
    edit.at = ENTRY;
    assert_true(fits(&rename, DFS_OK));
    assert_true(fits_file(&edit, "b", (struct sim_tree_answer){.status = DFS_OK}));
    assert_true(fits_file(&foreign, "b", (struct sim_tree_answer){.status = DFS_OK}));
    assert_false(has("a", DFS_KIND_FILE));
}

static void an_edit_does_not_bring_a_removed_file_back(void **state)
{
    const struct sim_tree_request unlink = ask_as(1, SIM_TREE_UNLINK, "a");
    struct sim_tree_request edit = ask(SIM_TREE_EDIT, "", "");

    (void)state;
    reserve(1, "a");
    edit.at = ENTRY;
    assert_true(fits(&unlink, DFS_OK));
    assert_true(fits_file(&edit, "a", (struct sim_tree_answer){.is_removed = true}));
    assert_false(fits_file(&edit, "a", (struct sim_tree_answer){.is_removed = false}));
}

static void an_object_is_a_new_inode(void **state)
{
    struct dfs_w_item item = {.name = dfs_text_of("k"), .kind = DFS_KIND_FILE, .entry = 7};
    const struct sim_tree_answer answer = {.status = DFS_OK, .item = &item};
    struct dfs_why why;

    (void)state;
    for (int i = 0; i < 3; i++) {
        struct sim_tree_request put = ask(SIM_TREE_COMMIT, "k", "");

        put.is_object = true;
        item.entry += i == 1;
        assert_int_equal(sim_trees_answered(&fixture.trees, &put, &answer, false, &why), i < 2);
    }
}

static void a_commit_needs_what_it_requires_and_consumes(void **state)
{
    struct sim_tree_request put = ask(SIM_TREE_COMMIT, "b/k", "");

    (void)state;
    store("uploads/u");
    put.required = dfs_text_of("b/");
    assert_true(fits(&put, DFS_NOT_FOUND));
    put = ask(SIM_TREE_COMMIT, "b/k", "");
    put.consumed = dfs_text_of("uploads/u");
    assert_true(fits(&put, DFS_OK));
    assert_false(has("uploads", DFS_KIND_FOLDER));
    put.operation.bytes[2]++;
    assert_false(fits(&put, DFS_OK));
}

static void a_page_of_objects_has_everything_up_to_its_cursor(void **state)
{
    struct sim_tree_request make = ask(SIM_TREE_MAKE, "b/a", "");
    struct sim_tree_request list = ask(SIM_TREE_LIST_OBJECTS, "b/", "");
    const struct dfs_w_object objects[] = {{.item = {.name = dfs_text_of("b/a+"), .kind = DFS_KIND_FILE}},
                                           {.item = {.name = dfs_text_of("b/a/"), .kind = DFS_KIND_FOLDER}}};
    struct sim_tree_answer answer = {.objects = objects, .count = 2, .more = true, .next = dfs_text_of("b/a/")};
    struct dfs_why why;

    (void)state;
    store("b/a+");
    store("b/a/x");
    make.is_object = list.recursive = true;
    assert_true(fits(&make, DFS_OK));
    assert_true(sim_trees_answered(&fixture.trees, &list, &answer, false, &why));
    answer.next = dfs_text_of("b/a1");
    assert_false(sim_trees_answered(&fixture.trees, &list, &answer, false, &why));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_folder_moves_with_all_that_is_in_it, setup, teardown),
        cmocka_unit_test_setup_teardown(a_wrong_answer_fits_no_tree, setup, teardown),
        cmocka_unit_test_setup_teardown(an_implied_folder_goes_with_its_last_file, setup, teardown),
        cmocka_unit_test_setup_teardown(a_lost_answer_leaves_two_trees_until_somebody_looks, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_acknowledgement_needs_a_tree_with_the_change, setup, teardown),
        cmocka_unit_test_setup_teardown(a_change_that_may_have_happened_may_happen_at_its_next_try, setup, teardown),
        cmocka_unit_test_setup_teardown(merged_trees_keep_the_outcomes_of_both, setup, teardown),
        cmocka_unit_test_setup_teardown(of_unanswered_changes_a_first_part_has_happened, setup, teardown),
        cmocka_unit_test_setup_teardown(an_older_copy_has_the_older_tree, setup, teardown),
        cmocka_unit_test_setup_teardown(only_its_holders_see_a_reservation, setup, teardown),
        cmocka_unit_test_setup_teardown(a_reservation_ends_with_its_last_holder, setup, teardown),
        cmocka_unit_test_setup_teardown(an_edit_follows_its_entry, setup, teardown),
        cmocka_unit_test_setup_teardown(an_edit_does_not_bring_a_removed_file_back, setup, teardown),
        cmocka_unit_test_setup_teardown(an_object_is_a_new_inode, setup, teardown),
        cmocka_unit_test_setup_teardown(a_commit_needs_what_it_requires_and_consumes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_page_of_objects_has_everything_up_to_its_cursor, setup, teardown),
    };

    return cmocka_run_group_tests_name("sim/tree", tests, NULL, NULL);
}
