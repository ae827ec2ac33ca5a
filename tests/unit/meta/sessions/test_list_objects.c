/* LIST_OBJECTS, compared with a filter over a sorted list of all paths. */
#include "tests/support/sessions_test.h"

#include <stdio.h>

#define TEXT_BYTES 4096

/* In byte order. Directories that end in "//" here are implied. */
static const char *const all[] = {"b/",      "b/.snap",  "b/a",        "b/a+", "b/a/",  "b/a/x",
                                  "b/a/y//", "b/a/y/z/", "b/a/y0",     "b/a1", "b/c//", "b/c/d//",
                                  "b/c/d/e", "b/e/",     "b/\xc3\xa9", "b0",   "dir/",  "dir/file"};

#define ALL (sizeof all / sizeof all[0])

static int set_up_tree(void **state)
{
    char path[32];

    (void)set_up_mounts(state);
    for (size_t i = 0; i < ALL - 2; i++) {
        const size_t bytes = (size_t)snprintf(path, sizeof path, "%s", all[i]);

        if (path[bytes - 1] != '/')
            assert_ok(crig_put(&r, ann, path, 0));
        else if (path[bytes - 2] != '/')
            (void)crig_ask(&r, ann, DFS_MSG_MAKE,
                           &(struct dfs_m_make){.operation = crig_operation(&r),
                                                .path = {path, (uint32_t)bytes - 1},
                                                .kind = DFS_KIND_FOLDER,
                                                .is_object = 1});
        assert_ok(r.status);
    }
    assert_ok(crig_link(&r, ann, "b/a/link", "x"));
    assert_ok(crig_put(&r, ann, "b/b/removed", 0));
    assert_ok(crig_remove(&r, ann, "b/b/removed", 0));
    assert_int_not_equal(mount_create(&one, "b/e/reserved", true).item.entry, 0);
    return 0;
}

static void append(char text[TEXT_BYTES], struct dfs_text path)
{
    (void)snprintf(text + strlen(text), TEXT_BYTES - strlen(text), "%.*s ", (int)path.count, path.at);
}

/* All pages, like "a b/ ". */
static const char *listed(dfs_conn conn, struct dfs_m_list_objects list)
{
    static char text[TEXT_BYTES];
    char next[DFS_PATH_BYTES_MAX + 1];

    text[0] = '\0';
    for (unsigned pages = 0; pages < 100; pages++) {
        const struct fake_message in = crig_ask(&r, conn, DFS_MSG_LIST_OBJECTS, &list);

        if (in.number != DFS_MSG_OBJECTS_PAGE)
            return dfs_status_name(r.status);
        const struct dfs_m_objects_page *page = &in.body->objects_page;

        assert_true(page->objects_count <= list.limit);
        for (uint32_t i = 0; i < page->objects_count; i++)
            append(text, page->objects[i].item.name);
        if (page->more == 0)
            return text;
        list.after = (struct dfs_text){memcpy(next, page->next.at, page->next.count), page->next.count};
        list.skips_below = 0;
    }
    return "endless";
}

static bool begins_with(const char *text, struct dfs_text prefix)
{
    return strncmp(text, prefix.at, prefix.count) == 0;
}

static const char *expected(const struct dfs_m_list_objects *list)
{
    static char text[TEXT_BYTES];
    char path[32];

    text[0] = '\0';
    for (size_t i = 0; i < ALL; i++) {
        const bool is_implied = strstr(all[i], "//") != NULL;

        (void)snprintf(path, sizeof path, "%.*s", (int)strlen(all[i]) - is_implied, all[i]);
        if (!begins_with(path, list->prefix) || strcmp(path, list->after.at) <= 0 ||
            (list->skips_below != 0 && list->after.count > 0 && begins_with(path, list->after)))
            continue;
        const char *slash = strchr(path + list->prefix.count, '/');

        if (list->recursive != 0 || slash == NULL ? !is_implied : slash[1] == '\0')
            append(text, dfs_text_of(path));
    }
    return text;
}

static void compare_all(uint32_t limit)
{
    static const char *const keys[] = {"",      "/",    "a",     "b",      "b/",     "b//",   "b/.",    "b/..",
                                       "b/a",   "b/a+", "b/a/",  "b/a/x",  "b/a/x/", "b/a/y", "b/a/y/", "b/a/y/z/",
                                       "b/a//", "b/b/", "b/b/r", "b/c/d/", "b/e/",   "b/m/n", "b0",     "z"};
    const size_t count = sizeof keys / sizeof keys[0];

    for (size_t i = 0; i < 4 * count * count; i++) {
        const struct dfs_m_list_objects list = {.prefix = dfs_text_of(keys[i / 4 % count]),
                                                .after = dfs_text_of(keys[i / 4 / count]),
                                                .recursive = i & 1,
                                                .skips_below = (i & 2) != 0,
                                                .limit = limit};
        const char *found = listed(ann, list);

        if (strcmp(found, expected(&list)) != 0)
            fail_msg("prefix %s, after %s, flags %zu: \"%s\", not \"%s\"", list.prefix.at, list.after.at, i % 4, found,
                     expected(&list));
    }
}

static void every_prefix_and_cursor_gives_the_right_objects(void **state)
{
    (void)state;
    compare_all(DFS_LIST_PAGE_MAX);
    compare_all(1);
    r.n.meta->config.bounds.list_looks = 1;
    compare_all(2);
}

static void a_full_page_announces_more_only_if_there_is_an_object(void **state)
{
    const struct dfs_m_list_objects list = {.prefix = dfs_text_of("b/e/"), .recursive = 1, .limit = 1};
    const struct dfs_m_objects_page *page = &crig_ask(&r, ann, DFS_MSG_LIST_OBJECTS, &list).body->objects_page;

    (void)state;
    assert_true(page->objects_count == 1 && page->more == 0);
}

static void a_scope_filters_the_listing(void **state)
{
    const dfs_conn conn = crig_client(&r, 5, "r:/b/a/y r:/b/a1");
    struct dfs_m_list_objects list = {.prefix = dfs_text_of("b/"), .limit = 1};

    (void)state;
    assert_string_equal(listed(conn, list), "b/a/ b/a1 ");
    list.recursive = 1;
    assert_string_equal(listed(conn, list), "b/a/y/z/ b/a1 ");
    list.prefix = dfs_text_of("dir/");
    assert_string_equal(listed(conn, list), "DENIED");
    list.prefix = dfs_text_of("b/");
    r.n.meta->config.bounds.list_looks = 1; /* a cursor would reveal a hidden name */
    assert_string_equal(listed(conn, list), "TOO_LARGE");
}

static void pages_with_long_paths_and_properties_fit_a_frame(void **state)
{
    static char value[4000];
    struct dfs_w_property properties[] = {{{"big", 3}, {memset(value, 'v', sizeof value), sizeof value}},
                                          {{"other", 5}, {"x", 1}}};
    struct dfs_w_note names[] = {{{"big", 3}}, {{"big", 3}}, {{"absent", 6}}};
    const struct dfs_m_list_objects list = {
        .prefix = dfs_text_of("l"), .limit = DFS_LIST_PAGE_MAX, .names = names, .names_count = 3};
    char path[DFS_PATH_BYTES_MAX + 1];

    (void)state;
    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(path, sizeof path, "l%01023u", i);
        assert_ok(crig_put(&r, ann, path, 0));
        (void)crig_ask(&r, ann, DFS_MSG_SET_PROPERTIES,
                       &(struct dfs_m_set_properties){.operation = crig_operation(&r),
                                                      .path = dfs_text_of(path),
                                                      .properties = properties,
                                                      .properties_count = 2});
        assert_ok(r.status);
    }
    const struct dfs_m_objects_page *page = &crig_ask(&r, ann, DFS_MSG_LIST_OBJECTS, &list).body->objects_page;

    assert_true(page->more != 0 && page->objects_count > 10);
    assert_true(dfs_text_equal(page->next, page->objects[page->objects_count - 1].item.name));
    assert_int_equal(page->objects[0].properties_count, 1);
    assert_true(dfs_text_equal(page->objects[0].properties[0].value, properties[0].value));
}

static void a_recursive_listing_waits_for_write_leases_below(void **state)
{
    const struct dfs_m_write_lease lease = {one.session, ++one.sequence, mount_look(&one, 0, "b/a").item.entry, 0, 0};
    const struct dfs_m_list_objects list = {.prefix = dfs_text_of("b/"), .recursive = 1, .limit = 1};

    (void)state;
    assert_int_not_equal(crig_ask(&r, one.conn, DFS_MSG_WRITE_LEASE, &lease).body->write_leased.lease.id, 0);
    assert_int_equal(crig_ask(&r, ann, DFS_MSG_LIST_OBJECTS, &list).number, 0);
    (void)fake_expect(&r.n.f, one.conn, DFS_MSG_RECALL);
}

#define object_test(name) cmocka_unit_test_setup_teardown(name, set_up_tree, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        object_test(every_prefix_and_cursor_gives_the_right_objects),
        object_test(a_full_page_announces_more_only_if_there_is_an_object),
        object_test(a_scope_filters_the_listing),
        object_test(pages_with_long_paths_and_properties_fit_a_frame),
        object_test(a_recursive_listing_waits_for_write_leases_below),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
