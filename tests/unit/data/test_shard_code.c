/* The contents of shards are a disk format. */
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/data/shards/code.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define BYTES_MAX (2 * DFS_CHUNK_BYTES + 1027)

struct coded {
    uint8_t block[BYTES_MAX];
    uint8_t shards[DFS_SHARDS][BYTES_MAX / DFS_SHARDS_NEEDED + 1];
    uint8_t *cells[DFS_SHARDS];
    uint32_t crcs[3];
};

static void encode(struct coded *coded, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        coded->block[i] = (uint8_t)(i * i >> 3 ^ i * 151);
    for (uint32_t at = 0; at < count; at += DFS_CHUNK_BYTES)
        coded->crcs[at / DFS_CHUNK_BYTES] =
            dfs_crc32c(0, coded->block + at, count - at < DFS_CHUNK_BYTES ? count - at : DFS_CHUNK_BYTES);
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        coded->cells[i] = coded->shards[i];
        data_cells_encode(i, coded->block, count, coded->shards[i]);
    }
}

static void test_the_parity_rows_never_change(void **state)
{
    static const uint8_t block[] = {1, 0, 0, 0, 0, 0, 1, 0, 0, 2, 0, 0, 1, 0, 0, 0, 0, 0, 1};
    static const uint8_t expected[DFS_SHARDS][5] = {{1, 0, 0, 0, 0},
                                                    {0, 1, 0, 0, 2},
                                                    {0, 0, 1, 0, 0},
                                                    {0, 0, 0, 1, 0},
                                                    {0x47, 0xa7, 0x7a, 0xba, 0x53},
                                                    {0xa7, 0x47, 0xba, 0x7a, 0x8e}};
    uint8_t cells[5];

    (void)state;
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        memset(cells, 0xff, sizeof cells);
        data_cells_encode(i, block, sizeof block, cells);
        assert_memory_equal(cells, expected[i], sizeof cells);
    }
    assert_int_equal(dfs_shard_bytes(1000000), 250112);
    assert_int_equal(dfs_shard_generation(7, 5), 0x85000007u);
}

static void test_any_four_shards_restore_the_block(void **state)
{
    static const uint32_t lengths[] = {1, 2, 3, 5, 127, 4099, DFS_CHUNK_BYTES, DFS_CHUNK_BYTES + 1, BYTES_MAX};
    struct coded *whole = dfs_alloc_zero(sizeof *whole);
    struct coded *part = dfs_alloc_zero(sizeof *part);

    (void)state;
    for (size_t i = 0; i < sizeof lengths / sizeof lengths[0]; i++) {
        encode(whole, lengths[i]);
        for (uint32_t known = 0; known <= DFS_SHARDS_ALL; known++) {
            if (dfs_shards_count(known) != DFS_SHARDS_NEEDED)
                continue;
            memset(part, 0xee, sizeof *part);
            for (uint32_t k = 0; k < DFS_SHARDS; k++)
                part->cells[k] = (known >> k & 1) != 0 ? whole->shards[k] : part->shards[k];
            data_cells_solve(part->cells, known, DFS_SHARDS_ALL & ~known, dfs_shard_cell_bytes(lengths[i]));
            for (uint32_t k = 0; k < DFS_SHARDS; k++)
                assert_memory_equal(part->cells[k], whole->shards[k], dfs_shard_cell_bytes(lengths[i]));
            assert_true(data_cells_verify(part->cells, lengths[i], whole->crcs));
            data_cells_join(part->cells, 0, lengths[i], part->block);
            assert_memory_equal(part->block, whole->block, lengths[i]);
        }
    }
    dfs_free(whole);
    dfs_free(part);
}

static void test_a_wrong_byte_or_wrong_padding_is_noticed(void **state)
{
    struct coded *coded = dfs_alloc_zero(sizeof *coded);

    (void)state;
    encode(coded, 9);
    for (uint32_t at = 0; at < 12; at++) {
        coded->shards[at / 3][at % 3] ^= 1;
        assert_false(data_cells_verify(coded->cells, 9, coded->crcs));
        coded->shards[at / 3][at % 3] ^= 1;
    }
    assert_true(data_cells_verify(coded->cells, 9, coded->crcs));
    dfs_free(coded);
}

static void test_four_bytes_give_any_crc(void **state)
{
    uint8_t bytes[DATA_CRC_FIX_BYTES];

    (void)state;
    for (uint32_t i = 0; i < 1000; i++) {
        data_crc_fix(i * 2654435761u, i * i * 40503u, bytes);
        assert_int_equal(dfs_crc32c(i * 2654435761u, bytes, sizeof bytes), i * i * 40503u);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_parity_rows_never_change),
        cmocka_unit_test(test_any_four_shards_restore_the_block),
        cmocka_unit_test(test_a_wrong_byte_or_wrong_padding_is_noticed),
        cmocka_unit_test(test_four_bytes_give_any_crc),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
