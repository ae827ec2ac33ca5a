/* Headers of a tar: other programs can read them, and damaged ones are refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/wire/tar.h"

static struct dfs_tar_entry entry_of(const char *name, uint64_t size_bytes)
{
    struct dfs_tar_entry entry = {.size_bytes = size_bytes, .modified_s = 1797619263};

    (void)snprintf(entry.name, sizeof entry.name, "%s", name);
    return entry;
}

static void a_header_is_read_as_it_was_written(void **state)
{
    static const uint64_t sizes[] = {0, 1, 511, 512, (UINT64_C(1) << 33) - 1, UINT64_C(1) << 33, UINT64_MAX / 2};
    uint8_t header[DFS_TAR_BLOCK_BYTES];
    struct dfs_tar_entry back;

    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        const struct dfs_tar_entry entry = entry_of("checkpoint-0000000001", sizes[i]);

        dfs_tar_encode(&entry, header);
        assert_int_equal(dfs_tar_decode(header, &back), DFS_TAR_FILE);
        assert_string_equal(back.name, entry.name);
        assert_int_equal(back.size_bytes, sizes[i]);
        assert_int_equal(back.modified_s, entry.modified_s);
        assert_int_equal((sizes[i] + dfs_tar_padding(sizes[i])) % DFS_TAR_BLOCK_BYTES, 0);
    }
    memset(header, 0, sizeof header);
    assert_int_equal(dfs_tar_decode(header, &back), DFS_TAR_END);
}

/* The fields of POSIX.1-1988, byte by byte. */
static void the_header_follows_the_ustar_format(void **state)
{
    const struct dfs_tar_entry entry = entry_of("journal-0000000002", 1024);
    uint8_t header[DFS_TAR_BLOCK_BYTES];

    (void)state;
    dfs_tar_encode(&entry, header);
    assert_string_equal((char *)header + 100, "0000600");
    assert_string_equal((char *)header + 124, "00000002000");
    assert_int_equal(header[156], '0');
    assert_memory_equal(header + 257, "ustar\00000", 8);
}

/* The checksum reveals every changed byte, except in the sum's own format. */
static void damaged_headers_are_refused(void **state)
{
    const struct dfs_tar_entry entry = entry_of("journal-0000000002", 1024);
    uint8_t header[DFS_TAR_BLOCK_BYTES];
    struct dfs_tar_entry back;

    (void)state;
    dfs_tar_encode(&entry, header);
    for (size_t i = 0; i < sizeof header; i++) {
        if (i >= 148 && i < 156)
            continue;
        header[i] ^= 1;
        assert_int_equal(dfs_tar_decode(header, &back), DFS_TAR_BAD);
        header[i] ^= 1;
    }
}

static void put_sum(uint8_t *header)
{
    unsigned sum = 0;

    memset(header + 148, ' ', 8);
    for (size_t i = 0; i < DFS_TAR_BLOCK_BYTES; i++)
        sum += header[i];
    (void)snprintf((char *)header + 148, 8, "%06o", sum);
}

/* These have right checksums but are no plain files in the top folder. */
static void only_plain_files_are_taken(void **state)
{
    static const struct {
        size_t at;
        const char *bytes;
        size_t count;
    } wrong[] = {
        {0, "../x", 5},       {0, "/x", 3},
        {0, "a/b", 4},        {0, "", 1},
        {156, "1", 1},        {156, "2", 1},
        {156, "5", 1},        {156, "L", 1},
        {156, "x", 1},        {345, "a", 1},
        {124, "99999999", 9}, {124, "", 1},
        {124, "12x", 4},      {124, "\x80\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff", 12},
        {124, "-1", 3},
    };
    const struct dfs_tar_entry entry = entry_of("journal-0000000002", 1024);
    uint8_t header[DFS_TAR_BLOCK_BYTES];
    struct dfs_tar_entry back;

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        dfs_tar_encode(&entry, header);
        memcpy(header + wrong[i].at, wrong[i].bytes, wrong[i].count);
        put_sum(header);
        assert_int_equal(dfs_tar_decode(header, &back), DFS_TAR_BAD);
    }
    dfs_tar_encode(&entry, header);
    memset(header, 'n', 100); /* a name without a NUL */
    put_sum(header);
    assert_int_equal(dfs_tar_decode(header, &back), DFS_TAR_BAD);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_header_is_read_as_it_was_written),
        cmocka_unit_test(the_header_follows_the_ustar_format),
        cmocka_unit_test(damaged_headers_are_refused),
        cmocka_unit_test(only_plain_files_are_taken),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
