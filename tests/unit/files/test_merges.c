/* Two programs write random ranges of one file through libdfs, with or without DFS_OPEN_MERGE. */
#include "tests/support/files_test.h"

#include "core/base/hash.h"
#include "core/base/minmax.h"

#define FILE_BYTES 200000u

struct writer {
    struct host_file file;
    uint8_t bytes[FILE_BYTES];
    bool is_written[FILE_BYTES];
};

static struct writer writers[2];
static uint8_t model[FILE_BYTES];
static size_t model_bytes;
static uint64_t drawn;

static uint32_t draw(uint32_t below)
{
    drawn = dfs_hash64(1, &drawn, sizeof drawn);
    return (uint32_t)(drawn % below);
}

static void start(uint64_t seed)
{
    drawn = seed;
    files_rig_init(&r, seed);
    r.config.is_mount = false;
    r.config.bounds.whole = r.config.bounds.stream = FILE_BYTES / 10;
    r.config.bounds.patches = draw(2) == 0 ? 2 : DFS_PATCHES_MAX;
    files_rig_start(&r);
    memset(model, 0, sizeof model);
    model_bytes = draw(2) == 0 ? 0 : draw(FILE_BYTES);
    bytes_make(model, model_bytes, 0);
    if (model_bytes > 0)
        put_bytes(ann, "f", model, model_bytes);
}

static void write_ranges(struct writer *writer)
{
    bytes_make(writer->bytes, FILE_BYTES, draw(1000));
    memset(writer->is_written, 0, sizeof writer->is_written);
    for (uint32_t left = 1 + draw(4); left > 0; left--) {
        const size_t from = draw(4) == 0 ? 0 : draw(FILE_BYTES);
        const size_t count = dfs_min(1 + draw(draw(2) == 0 ? 100 : FILE_BYTES / 3), FILE_BYTES - from);

        assert_ok(host_write(&writer->file, from, writer->bytes + from, count));
        memset(writer->is_written + from, 1, count);
    }
}

static void commit(const struct writer *writer)
{
    assert_ok(host_sync(&writer->file));
    for (size_t i = 0; i < FILE_BYTES; i++) {
        if (writer->is_written[i]) {
            model[i] = writer->bytes[i];
            model_bytes = dfs_max(model_bytes, i + 1);
        }
    }
    assert_has(&writer->file, model, model_bytes);
}

static void each_byte_is_that_of_its_last_commit(void **state)
{
    uint64_t seed;
    uint64_t last;

    (void)state;
    for (seeds_read(40, &seed, &last); seed <= last; seed++) {
        start(seed);
        for (int i = 0; i < 2; i++)
            assert_ok(host_open(&r.hosts[i], "f", RIG_WRITES | RIG_CREATES | (draw(2) == 0 ? RIG_MERGES : 0),
                                &writers[i].file));
        for (int round = 0; round < 4; round++) {
            const uint32_t first = draw(2);

            write_ranges(&writers[0]);
            write_ranges(&writers[1]);
            commit(&writers[first]);
            commit(&writers[!first]);
        }
        for (int i = 0; i < 2; i++)
            assert_ok(host_close(&writers[i].file));
        assert_stored(ann, "f", model, model_bytes);
        files_rig_close(&r);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_byte_is_that_of_its_last_commit)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
