/*
 * files_test.h - the fixture of tests over files_rig: programs of ann on one host, and of bob on the other.
 *
 * Included by test programs only, each once, instead of cmocka.h and files_rig.h: it defines what they have in common.
 */
#ifndef DFS_TESTS_SUPPORT_FILES_TEST_H
#define DFS_TESTS_SUPPORT_FILES_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/mem.h"
#include "tests/support/files_rig.h"

#include <stdlib.h>
#include <string.h>

static struct files_rig r;
static struct rig_host *const ann = &r.hosts[0];
static struct rig_host *const bob = &r.hosts[1];

/* How a call ended, with the names of both statuses when it is another way. */
#define assert_status(call, wanted) assert_status_at(call, wanted, #call, __FILE__, __LINE__)
#define assert_ok(call) assert_status(call, DFS_OK)

static inline void assert_status_at(enum dfs_status status, enum dfs_status wanted, const char *call, const char *file,
                                    int line)
{
    if (status == wanted)
        return;
    print_error("%s\n  ended with %s instead of %s\n", call, dfs_status_name(status), dfs_status_name(wanted));
    _fail(file, line);
}

/* Bytes that tell from where they come: no two places of a file have the same four. */
static inline void bytes_make(uint8_t *bytes, size_t count, uint32_t number)
{
    for (size_t i = 0; i < count; i++) {
        const uint32_t word = ((uint32_t)(i / 4) + number * 1000003u) * 2654435761u;

        bytes[i] = (uint8_t)(word >> i % 4 * 8);
    }
}

/* Stores a whole file. */
static inline void put_bytes(struct rig_host *host, const char *path, const uint8_t *bytes, size_t count)
{
    struct host_file file;

    assert_ok(host_open(host, path, RIG_WRITES | RIG_CREATES | RIG_TRUNCATES, &file));
    assert_ok(host_write(&file, 0, bytes, count));
    assert_ok(host_close(&file));
}

/* The open file has these bytes, and no more. */
static inline void assert_has(const struct host_file *file, const uint8_t *bytes, size_t count)
{
    uint8_t *found = dfs_alloc(count + 1);
    size_t got;

    assert_ok(host_read(file, 0, found, count + 1, &got));
    assert_int_equal(got, count);
    assert_memory_equal(found, bytes, count);
    dfs_free(found);
}

static inline void assert_has_text(const struct host_file *file, const char *text)
{
    assert_has(file, (const uint8_t *)text, strlen(text));
}

/* The host opens the file, and finds these bytes. */
static inline void assert_stored(struct rig_host *host, const char *path, const uint8_t *bytes, size_t count)
{
    struct host_file file;

    assert_ok(host_open(host, path, RIG_READS, &file));
    assert_has(&file, bytes, count);
    assert_ok(host_close(&file));
}

/* The seeds to try: 1 to `count`. DFS_FILES_SEEDS in the environment: to that one, or the first and the last, as 77..99. */
static inline void seeds_read(uint64_t count, uint64_t *ret_first, uint64_t *ret_last)
{
    const char *text = getenv("DFS_FILES_SEEDS");
    char *end;

    *ret_first = 1;
    *ret_last = count;
    if (text == NULL)
        return;
    *ret_last = strtoull(text, &end, 10);
    if (strncmp(end, "..", 2) == 0) {
        *ret_first = *ret_last;
        *ret_last = strtoull(end + 2, &end, 10);
    }
    if (end == text || *end != '\0' || *ret_first > *ret_last)
        fail_msg("DFS_FILES_SEEDS is a number, or two as 77..99, not \"%s\"", text);
}

static inline int set_up(void **state)
{
    files_rig_init(&r, 1);
    r.config.is_mount = *state == NULL;
    return 0;
}

static inline int set_up_started(void **state)
{
    (void)set_up(state);
    files_rig_start(&r);
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    files_rig_close(&r);
    return 0;
}

#define test(name) cmocka_unit_test_setup_teardown(name, set_up_started, tear_down)
/* The test starts the rig after it has changed the configuration. */
#define test_unstarted(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Both hosts are programs that use libdfs. It has no commands for directories, attributes or locks. */
#define library_test_with(name, start) {#name " (libdfs)", name, start, tear_down, &r}
#define library_test(name) library_test_with(name, set_up_started)
#define library_test_unstarted(name) library_test_with(name, set_up)

/* Once with mounts, and once with libdfs. */
#define test_both(name) test(name), library_test(name)
#define test_both_unstarted(name) test_unstarted(name), library_test_unstarted(name)

#endif
