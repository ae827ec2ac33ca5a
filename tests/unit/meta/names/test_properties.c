/* Names and values that people and programs give a version of a file. */
#include "tests/support/clients_test.h"

#include "core/meta/persist/checkpoint.h"

#include <stdio.h>
#include <string.h>

/* "a=1 b=2", in the order in which they were set last. */
static const char *noted(const char *path, uint64_t version)
{
    static char text[2 * DFS_PROPERTIES_BYTES_MAX];
    const struct dfs_m_properties ask = {.path = dfs_text_of(path), .version = version};
    const struct fake_message in = crig_ask(&r, ann, DFS_MSG_PROPERTIES, &ask);
    size_t at = 0;

    if (in.number != DFS_MSG_PROPERTIES_DONE)
        return dfs_status_name(r.status);
    text[0] = '\0';
    for (uint32_t i = 0; i < in.body->properties_done.properties_count; i++) {
        const struct dfs_w_property *each = &in.body->properties_done.properties[i];

        at += (size_t)snprintf(text + at, sizeof text - at, "%s%.*s=%.*s", i == 0 ? "" : " ", (int)each->name.count,
                               each->name.at, (int)each->value.count, each->value.at);
    }
    return text;
}

static enum dfs_status note(const char *path, struct dfs_w_property *properties, uint32_t count)
{
    const struct dfs_m_set_properties ask = {.operation = crig_operation(&r),
                                             .path = dfs_text_of(path),
                                             .properties = properties,
                                             .properties_count = count};

    (void)crig_ask(&r, ann, DFS_MSG_SET_PROPERTIES, &ask);
    return r.status;
}

static enum dfs_status note_one(const char *path, const char *name, const char *value)
{
    struct dfs_w_property property = {.name = dfs_text_of(name), .value = dfs_text_of(value)};

    return note(path, &property, 1);
}

static void restart(void)
{
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
}

static void properties_are_set_changed_and_taken_away(void **state)
{
    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    assert_string_equal(noted("a", 0), "");
    assert_int_equal(note_one("a", "colour", "red"), DFS_OK);
    assert_int_equal(note_one("a", "shape", "round"), DFS_OK);
    assert_string_equal(noted("a", 0), "colour=red shape=round");
    assert_int_equal(note_one("a", "colour", "blue"), DFS_OK);
    assert_string_equal(noted("a", 0), "shape=round colour=blue");
    assert_int_equal(note_one("a", "shape", ""), DFS_OK);
    assert_int_equal(note_one("a", "never", ""), DFS_OK);
    assert_string_equal(noted("a", 0), "colour=blue");
    assert_int_equal(note_one("a", "", "x"), DFS_BAD_REQUEST);
    assert_int_equal(note_one("none", "x", "x"), DFS_NOT_FOUND);
    assert_string_equal(noted("none", 0), "NOT_FOUND");
}

static void properties_survive_restarts_and_renames(void **state)
{
    (void)state;
    assert_int_equal(crig_put(&r, ann, "a/b", 0), DFS_OK);
    assert_int_equal(note_one("a/b", "colour", "red"), DFS_OK);
    restart(); /* the journal has it */
    assert_string_equal(noted("a/b", 0), "colour=red");
    assert_int_equal(crig_rename(&r, ann, "a", "c"), DFS_OK);
    meta_checkpoint_ask(r.n.meta);
    fake_disk_run(&r.n.f);
    restart(); /* the checkpoint has it */
    assert_string_equal(noted("c/b", 0), "colour=red");
}

/* Properties belong to a version: a new one has none, and an old one that comes back has its own. */
static void a_new_version_begins_without_properties(void **state)
{
    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    assert_int_equal(note_one("a", "colour", "red"), DFS_OK);
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    assert_string_equal(noted("a", 0), "");
    assert_string_equal(noted("a", 1), "colour=red");
    assert_int_equal(crig_restore(&r, ann, "a", 1), DFS_OK);
    assert_string_equal(noted("a", 0), "colour=red");
}

static void a_commit_brings_properties_along(void **state)
{
    const struct dfs_m_put_open open = {.is_extended = true, .operation = crig_operation(&r), .path = dfs_text_of("a")};
    struct dfs_w_property properties[2] = {{.name = dfs_text_of("type"), .value = dfs_text_of("text/plain")},
                                           {.name = dfs_text_of("none"), .value = dfs_text_of("")}};

    (void)state;
    assert_int_equal(crig_open_2(&r, ann, &open), DFS_OK);
    const struct dfs_m_put_commit commit = {.is_extended = true,
                                            .file = r.upload.file,
                                            .epoch = r.upload.epoch,
                                            .last = 1,
                                            .properties = properties,
                                            .properties_count = 2};

    (void)crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
    assert_int_equal(r.status, DFS_OK);
    restart();
    assert_string_equal(noted("a", 0), "type=text/plain");
}

static void a_file_has_a_limited_number_of_properties(void **state)
{
    struct dfs_w_property all[DFS_PROPERTIES_MAX];
    char names[DFS_PROPERTIES_MAX][4];
    char value[DFS_PROPERTIES_BYTES_MAX + 1];

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    for (unsigned i = 0; i < DFS_PROPERTIES_MAX; i++) {
        (void)snprintf(names[i], sizeof names[i], "%02u", i);
        all[i] = (struct dfs_w_property){.name = dfs_text_of(names[i]), .value = dfs_text_of("x")};
    }
    assert_int_equal(note("a", all, DFS_PROPERTIES_MAX), DFS_OK);
    assert_int_equal(note_one("a", "more", "x"), DFS_TOO_LARGE);
    assert_int_equal(note_one("a", "00", "y"), DFS_OK);
    assert_int_equal(strlen(noted("a", 0)), DFS_PROPERTIES_MAX * 5 - 1); /* the refused one has changed nothing */

    assert_int_equal(crig_put(&r, ann, "b", 0), DFS_OK);
    memset(value, 'v', sizeof value);
    value[DFS_PROPERTIES_BYTES_MAX - 1] = '\0';
    assert_int_equal(note_one("b", "n", value), DFS_OK);
    assert_int_equal(note_one("b", "m", "x"), DFS_TOO_LARGE);
    assert_int_equal(note_one("b", "nn", value), DFS_TOO_LARGE);
    restart();
    assert_int_equal(strlen(noted("b", 0)), DFS_PROPERTIES_BYTES_MAX + 1);
}

/* Enough files to make the index of properties grow. */
static void many_files_keep_their_own_properties(void **state)
{
    char name[16];
    char expected[32];

    (void)state;
    for (unsigned i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "f%u", i);
        assert_int_equal(crig_put(&r, ann, name, 0), DFS_OK);
        assert_int_equal(note_one(name, "name", name), DFS_OK);
    }
    for (unsigned i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "f%u", i);
        (void)snprintf(expected, sizeof expected, "name=%s", name);
        assert_string_equal(noted(name, 0), expected);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(properties_are_set_changed_and_taken_away, set_up, tear_down),
        cmocka_unit_test_setup_teardown(properties_survive_restarts_and_renames, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_new_version_begins_without_properties, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_commit_brings_properties_along, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_has_a_limited_number_of_properties, set_up, tear_down),
        cmocka_unit_test_setup_teardown(many_files_keep_their_own_properties, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
