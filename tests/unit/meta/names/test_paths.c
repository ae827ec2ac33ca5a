/* Names are stored in pools by length, found by an index, and visited in order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/meta/state/order.h"

#define FOLDER 5

static struct meta_paths paths;
static meta_path_no root; /* of the order */

static meta_path_no add(const char *text, size_t bytes)
{
    return meta_paths_add(&paths, FOLDER, false, text, bytes);
}

static meta_path_no find(const char *text, size_t bytes)
{
    return meta_paths_find(&paths, FOLDER, false, text, bytes);
}

static int set_up(void **state)
{
    (void)state;
    meta_paths_init(&paths, 7);
    root = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    assert_int_equal(root, 0);
    meta_paths_close(&paths);
    assert_int_equal(meta_paths_bytes(&paths), 0);
    return 0;
}

static void every_length_has_its_class(void **state)
{
    static meta_path_no numbers[DFS_PATH_BYTES_MAX + 1];
    char text[DFS_PATH_BYTES_MAX];

    (void)state;
    memset(text, 'x', sizeof text);
    for (size_t bytes = 1; bytes <= DFS_PATH_BYTES_MAX; bytes++) {
        numbers[bytes] = add(text, bytes);
        meta_order_enter(&paths, &root, numbers[bytes]);
    }
    assert_true(meta_paths_is_sound(&paths));
    const struct meta_path *path = meta_order_at_least(&paths, root, "", 0);

    for (size_t bytes = 1; bytes <= DFS_PATH_BYTES_MAX; bytes++) {
        assert_int_equal(find(text, bytes), numbers[bytes]);
        /* a path comes before longer ones that begin with it */
        assert_ptr_equal(path, meta_path_at(&paths, numbers[bytes]));
        assert_int_equal(path->text_bytes, bytes);
        assert_memory_equal(path->text, text, bytes);
        path = meta_order_next(&paths, path);
    }
    assert_null(path);
    for (size_t bytes = 1; bytes <= DFS_PATH_BYTES_MAX; bytes += 2) {
        meta_order_leave(&paths, &root, numbers[bytes]);
        meta_paths_remove(&paths, numbers[bytes]);
    }
    assert_true(meta_paths_is_sound(&paths));
    for (size_t bytes = 1; bytes <= DFS_PATH_BYTES_MAX; bytes++)
        assert_int_equal(find(text, bytes), bytes % 2 == 0 ? numbers[bytes] : 0);
    for (size_t bytes = 2; bytes <= DFS_PATH_BYTES_MAX; bytes += 2) {
        meta_order_leave(&paths, &root, numbers[bytes]);
        meta_paths_remove(&paths, numbers[bytes]);
    }
}

static void only_listed_names_are_visited(void **state)
{
    const meta_path_no a = add("a", 1);
    const meta_path_no b = add("b", 1);

    (void)state;
    assert_null(meta_order_at_least(&paths, root, "", 0));
    meta_order_enter(&paths, &root, b);
    assert_int_equal(meta_order_count(&paths, root), 1);
    assert_ptr_equal(meta_order_at_least(&paths, root, "a", 1), meta_path_at(&paths, b));
    assert_int_equal(find("a", 1), a);
    meta_order_enter(&paths, &root, a);
    assert_ptr_equal(meta_order_next(&paths, meta_path_at(&paths, a)), meta_path_at(&paths, b));
    meta_order_leave(&paths, &root, b);
    assert_null(meta_order_next(&paths, meta_path_at(&paths, a)));
    assert_int_equal(find("b", 1), b);
    meta_order_leave(&paths, &root, a);
    meta_paths_remove(&paths, a);
    meta_paths_remove(&paths, b);
}

/* The same name may stand for a file and for a folder, and in another folder. A folder counts as its name with '/'. */
static void a_name_is_found_in_its_folder_and_of_its_kind(void **state)
{
    static const char *const texts[] = {"a", "a-", "a/", "a0", "ab/", "b"}; /* in the order of bytes */
    meta_path_no numbers[6];
    const struct meta_path *path;

    (void)state;
    for (unsigned i = 0; i < 6; i++) {
        const unsigned at = (i * 5 + 2) % 6;
        const size_t bytes = strcspn(texts[at], "/");

        numbers[at] = meta_paths_add(&paths, FOLDER, texts[at][bytes] == '/', texts[at], bytes);
        meta_order_enter(&paths, &root, numbers[at]);
    }
    assert_int_equal(meta_order_count(&paths, root), 6);
    assert_int_equal(meta_paths_find(&paths, FOLDER, false, "a", 1), numbers[0]);
    assert_int_equal(meta_paths_find(&paths, FOLDER, true, "a", 1), numbers[2]);
    assert_int_equal(meta_paths_find(&paths, FOLDER + 1, true, "a", 1), 0);
    assert_int_equal(meta_paths_find(&paths, FOLDER, true, "b", 1), 0);
    path = meta_order_at_least(&paths, root, "", 0);
    for (unsigned i = 0; i < 6; i++) {
        assert_ptr_equal(path, meta_path_at(&paths, numbers[i]));
        assert_ptr_equal(meta_order_at_least(&paths, root, texts[i], strlen(texts[i])), path);
        assert_int_equal(meta_order_compare(path, texts[i], strlen(texts[i])), 0);
        path = meta_order_next(&paths, path);
    }
    assert_null(path);
    for (unsigned i = 0; i < 6; i++) {
        meta_order_leave(&paths, &root, numbers[i]);
        meta_paths_remove(&paths, numbers[i]);
    }
}

enum { TEXTS = 4000 };

static struct {
    char text[64];
    meta_path_no number;
    bool ordered;
} texts[TEXTS];

static void walk_is_right(void)
{
    const struct meta_path *path = meta_order_at_least(&paths, root, "", 0);
    uint32_t count = 0;
    uint32_t expected = 0;

    for (const struct meta_path *next; path != NULL; path = next, count++) {
        next = meta_order_next(&paths, path);
        if (next != NULL)
            assert_true(meta_order_compare(path, next->text, next->text_bytes) < 0);
    }
    for (unsigned i = 0; i < TEXTS; i++) {
        expected += texts[i].ordered;
        assert_int_equal(find(texts[i].text, strlen(texts[i].text)), texts[i].number);
    }
    assert_int_equal(count, expected);
    assert_int_equal(meta_order_count(&paths, root), expected);
}

static void thousands_come_and_go(void **state)
{
    uint32_t random = 1;

    (void)state;
    for (unsigned i = 0; i < TEXTS; i++)
        (void)snprintf(texts[i].text, sizeof texts[i].text, "%.*s%u", (int)(i % 40),
                       "a/path/that/is/forty/characters/long/or/so", i * 2654435761u);
    for (unsigned i = 0; i < 60000; i++) {
        random = random * 1664525 + 1013904223;
        const unsigned at = (random >> 8) % TEXTS;

        if (texts[at].number == 0) {
            texts[at].number = add(texts[at].text, strlen(texts[at].text));
        } else if ((random >> 28) < 5) {
            if (texts[at].ordered)
                meta_order_leave(&paths, &root, texts[at].number);
            meta_paths_remove(&paths, texts[at].number);
            texts[at].number = 0;
            texts[at].ordered = false;
        } else {
            texts[at].ordered = !texts[at].ordered;
            if (texts[at].ordered)
                meta_order_enter(&paths, &root, texts[at].number);
            else
                meta_order_leave(&paths, &root, texts[at].number);
        }
        if (i % 5000 == 0) {
            assert_true(meta_paths_is_sound(&paths));
            walk_is_right();
        }
    }
    assert_true(paths.index.buckets >= 2048); /* it grew with what came */
    for (unsigned i = 0; i < TEXTS; i++) {
        if (texts[i].number == 0)
            continue;
        if (texts[i].ordered)
            meta_order_leave(&paths, &root, texts[i].number);
        meta_paths_remove(&paths, texts[i].number);
    }
}

/* Inode numbers are consecutive. With a random hash, a search takes 1.5 steps. */
static void consecutive_numbers_make_short_chains(void **state)
{
    (void)state;
    for (uint32_t buckets = 1u << 12; buckets <= 1u << 20; buckets *= 2) {
        uint32_t *lengths = test_calloc(buckets, sizeof *lengths);
        uint64_t steps = 0;

        for (uint64_t number = 1; number <= buckets; number++)
            steps += ++lengths[meta_index_hash(number) % buckets];
        test_free(lengths);
        assert_in_range(steps, buckets, 2 * buckets);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_length_has_its_class, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_listed_names_are_visited, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_name_is_found_in_its_folder_and_of_its_kind, set_up, tear_down),
        cmocka_unit_test_setup_teardown(thousands_come_and_go, set_up, tear_down),
        cmocka_unit_test(consecutive_numbers_make_short_chains),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
