/* The model of names: what each request does, and which replies it rejects. */
#include "core/base/time.h"
#include "sim/model/tree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define WALL (5 * DFS_SECONDS)
#define TEXT(text) dfs_text_of(text)
#define ASK(VERB, ...) (&(struct sim_tree_request){.verb = SIM_TREE_##VERB, .wall_ns = WALL, __VA_ARGS__})

static struct {
    struct sim_tree tree;
    uint64_t number;
    uint64_t entry; /* for the next file; 0: a new one */
    int names;
} fixture;

static struct sim_tree_choice choose(void *arg, struct dfs_text path, bool is_folder)
{
    (void)arg, (void)path;
    fixture.number++;
    return (struct sim_tree_choice){.entry = fixture.entry != 0 ? fixture.entry : 100 + fixture.number,
                                    .version = fixture.number,
                                    .kind = is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE};
}

static void named(void *arg, const struct sim_tree_choice *version, struct dfs_text path, bool has_name)
{
    (void)arg, (void)version, (void)path;
    fixture.names += has_name ? 1 : -1;
}

static int setup(void **state)
{
    (void)state;
    fixture.number = 1;
    fixture.entry = 0;
    fixture.names = 0;
    sim_tree_init(&fixture.tree, &(struct sim_tree_owner){NULL, choose, named});
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sim_tree_close(&fixture.tree);
    return 0;
}

static bool accepts(const struct sim_tree_request *request, struct sim_tree_answer answer)
{
    struct dfs_why why;

    return sim_tree_judge(&fixture.tree, request, &answer, &why);
}

static bool fits(const struct sim_tree_request *request, enum dfs_status status)
{
    return accepts(request, (struct sim_tree_answer){.status = status});
}

static const struct sim_tree_node *find(const char *path)
{
    return sim_tree_find(&fixture.tree, TEXT(path), DFS_KIND_ANY);
}

static void store(const char *path)
{
    assert_true(fits(ASK(COMMIT, .path = TEXT(path), .size_bytes = 9), DFS_OK));
}

/* The right description of what `store` has created. */
static struct dfs_w_item item_of(const char *path)
{
    return (struct dfs_w_item){.name = TEXT(path),
                               .kind = DFS_KIND_FILE,
                               .entry = find(path)->inode->is.entry,
                               .attributes = {.mode = 0644, .uid = DFS_NOBODY, .gid = DFS_NOBODY, .modified_ns = WALL},
                               .changed_ns = WALL,
                               .size_bytes = 9,
                               .version = find(path)->inode->is.version};
}

static void a_directory_moves_with_its_content(void **state)
{
    (void)state;
    store("a/b/one");
    store("a/two");
    assert_false(fits(ASK(UNLINK, .path = TEXT("a")), DFS_OK));
    assert_true(fits(ASK(RENAME, .path = TEXT("a"), .to_path = TEXT("c/d")), DFS_OK));
    assert_true(find("c/d/b/one") != NULL && find("c/d/two") != NULL && find("a") == NULL);
    assert_int_equal(fixture.names, 2);
    assert_true(fits(ASK(RENAME, .path = TEXT("c"), .to_path = TEXT("c/d/e")), DFS_BAD_REQUEST));
}

static void an_implied_directory_goes_with_its_last_file(void **state)
{
    (void)state;
    assert_true(fits(ASK(MAKE, .path = TEXT("made"), .kind = DFS_KIND_FOLDER), DFS_OK));
    store("made/one");
    store("implied/one");
    assert_true(fits(ASK(UNLINK, .path = TEXT("made/one")), DFS_OK));
    assert_true(fits(ASK(UNLINK, .path = TEXT("implied/one")), DFS_OK));
    assert_true(find("made") != NULL && find("implied") == NULL);
}

static void each_wrong_field_of_a_reply_is_rejected(void **state)
{
    for (int wrong = 0; wrong <= 7; wrong++) {
        store("f");
        struct dfs_w_item item = item_of("f");

        item.entry += wrong == 1;
        item.version += wrong == 2;
        item.size_bytes += wrong == 3;
        item.attributes.mode += wrong == 4;
        item.attributes.gid -= wrong == 5;
        item.attributes.modified_ns += wrong == 6;
        item.changed_ns -= wrong == 7;
        assert_int_equal(accepts(ASK(LOOK, .path = TEXT("f")), (struct sim_tree_answer){.item = &item}), wrong == 0);
        assert_int_equal(teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

static void identifiers_must_be_new(void **state)
{
    (void)state;
    store("k");
    fixture.entry = find("k")->inode->is.entry;
    store("k");
    assert_false(fits(ASK(COMMIT, .path = TEXT("k"), .is_object = true), DFS_OK));
    fixture.number--;
    assert_false(fits(ASK(COMMIT, .path = TEXT("k")), DFS_OK));
}

static void a_reservation_is_private_and_lasts_while_it_is_held(void **state)
{
    (void)state;
    assert_true(fits(ASK(CREATE, .path = TEXT("a"), .session = 1), DFS_OK));
    const uint64_t entry = find("a")->inode->is.entry;

    assert_true(fits(ASK(LOOK, .path = TEXT("a"), .session = 1), DFS_OK));
    assert_true(fits(ASK(LOOK, .path = TEXT("a"), .session = 2), DFS_NOT_FOUND));
    assert_true(fits(ASK(MAKE, .path = TEXT("a"), .kind = DFS_KIND_FOLDER), DFS_EXISTS));
    assert_true(fits(ASK(CREATE, .path = TEXT("a"), .session = 2), DFS_OK));
    assert_true(fits(ASK(LEAVE, .at = entry, .session = 1), DFS_OK) && fits(ASK(DROP, .at = entry), DFS_OK));
    assert_non_null(find("a"));
    assert_true(fits(ASK(LEAVE, .session = 2), DFS_OK) && fits(ASK(DROP, .at = entry), DFS_OK));
    assert_null(find("a"));
    assert_int_equal(fixture.names, 0);
}

static void an_edit_follows_its_inode_but_gives_it_no_name(void **state)
{
    (void)state;
    store("a");
    const struct dfs_w_item item = item_of("a");
    const struct dfs_w_state linked = {.is_removed = 0};

    fixture.entry = item.entry;
    assert_true(fits(ASK(RENAME, .path = TEXT("a"), .to_path = TEXT("b")), DFS_OK));
    assert_true(fits(ASK(EDIT, .at = item.entry, .size_bytes = 3), DFS_OK));
    assert_int_equal(find("b")->inode->is.size_bytes, 3);
    assert_true(fits(ASK(UNLINK, .path = TEXT("b")), DFS_OK));
    assert_false(accepts(ASK(EDIT, .at = item.entry), (struct sim_tree_answer){.item = &item, .state = &linked}));
    assert_int_equal(fixture.names, 0);
}

static void a_commit_needs_what_it_requires_and_consumes(void **state)
{
    (void)state;
    store("uploads/u");
    assert_true(fits(ASK(COMMIT, .path = TEXT("b/k"), .required = TEXT("b/")), DFS_NOT_FOUND));
    assert_true(fits(ASK(COMMIT, .path = TEXT("b/k"), .consumed = TEXT("uploads/u")), DFS_OK));
    assert_null(find("uploads"));
    assert_true(fits(ASK(COMMIT, .path = TEXT("b/k"), .consumed = TEXT("uploads/u")), DFS_NOT_FOUND));
}

static void a_page_of_objects_has_everything_up_to_its_cursor(void **state)
{
    (void)state;
    store("b/a+");
    store("b/a/x");
    const struct sim_tree_request *list = ASK(LIST_OBJECTS, .path = TEXT("b/"), .recursive = true);
    const struct dfs_w_object object = {.item = item_of("b/a+")};
    struct sim_tree_answer page = {.objects = &object, .count = 1, .more = true, .next = TEXT("b/a/")};

    assert_true(accepts(list, page));
    page.next = TEXT("b/a1");
    assert_false(accepts(list, page));
    page.next = TEXT("b/a");
    assert_false(accepts(list, page));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_directory_moves_with_its_content),
        TEST(an_implied_directory_goes_with_its_last_file),
        TEST(each_wrong_field_of_a_reply_is_rejected),
        TEST(identifiers_must_be_new),
        TEST(a_reservation_is_private_and_lasts_while_it_is_held),
        TEST(an_edit_follows_its_inode_but_gives_it_no_name),
        TEST(a_commit_needs_what_it_requires_and_consumes),
        TEST(a_page_of_objects_has_everything_up_to_its_cursor),
    };

    return cmocka_run_group_tests_name("sim/tree", tests, NULL, NULL);
}
