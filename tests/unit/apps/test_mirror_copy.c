/* A server's copy of the shared journal, continued with the batches from its host's etcd. */
#include "apps/common/backup/mirror_copy.h"

#include "core/meta/journal/names.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define MIRROR_FIRST 5
#define MIRROR_LAST 7

static void write_batches(const char *path, uint64_t first, uint64_t last, uint64_t epoch)
{
    FILE *file = fopen(path, "wb");

    assert_non_null(file);
    for (uint64_t number = first; number <= last; number++) {
        const struct meta_batch batch = {.magic = META_MAGIC_JOURNAL, .number = number, .epoch = epoch, .own = 1};
        uint8_t bytes[META_SECTOR_BYTES] = {0};

        assert_int_equal(fwrite(bytes, meta_batch_seal(&batch, bytes, sizeof bytes), 1, file), 1);
    }
    assert_int_equal(fclose(file), 0);
}

static void continues_only_the_same_history(void **state)
{
    static const struct {
        uint64_t first, last, epoch; /* of etcd's batches; the mirror's are of epoch 1 */
        uint64_t next, newest;
    } rows[] = {
        {2, 9, 1, 10, 9},  /* etcd has more */
        {8, 9, 1, 10, 9},  /* it was trimmed up to the mirror's end */
        {2, 6, 1, 8, 7},   /* it has less */
        {9, 12, 1, 8, 12}, /* a batch is missing */
        {2, 9, 2, 8, 9},   /* another history */
    };
    const uint64_t first = MIRROR_FIRST;
    char directory[] = "/tmp/dfs-mirror-XXXXXX";
    char name[DFS_FILE_NAME_BYTES_MAX];
    char mirror[256];
    char newer[256];

    (void)state;
    assert_non_null(mkdtemp(directory));
    meta_mirror_name(first, name);
    (void)snprintf(mirror, sizeof mirror, "%s/%s", directory, name);
    (void)snprintf(newer, sizeof newer, "%s/newer", directory);
    write_batches(mirror, first, MIRROR_LAST, 1);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct dfs_mirror_copy copy = {.directory = open(directory, O_RDONLY | O_CLOEXEC),
                                       .files = &first,
                                       .files_count = 1,
                                       .newer = newer,
                                       .to = open("/dev/null", O_WRONLY | O_CLOEXEC),
                                       .next = first};

        write_batches(newer, rows[i].first, rows[i].last, rows[i].epoch);
        assert_int_equal(dfs_mirror_copy(&copy), 0);
        assert_int_equal(copy.next, rows[i].next);
        assert_int_equal(copy.newest, rows[i].newest);
        assert_int_equal(copy.bytes, (rows[i].next - first) * META_SECTOR_BYTES);
        (void)close(copy.directory);
        (void)close(copy.to);
    }
    assert_int_equal(unlink(mirror) | unlink(newer) | rmdir(directory), 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(continues_only_the_same_history)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
