#include "core/data/shards/code.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/data/store/block_file.h"

#include <isa-l/erasure_code.h>
#include <string.h>

#define K DFS_SHARDS_NEEDED
#define TABLE_BYTES 32 /* that ISA-L needs for one coefficient */
#define CRC_POLYNOMIAL 0x82f63b78u

static_assert(DFS_SHARD_TRAILER_BYTES == DATA_FOOTER_BYTES_FIXED + DATA_CRC_FIX_BYTES, "the length of a shard");

static const uint8_t rows[DFS_SHARDS][K] = {
    {1, 0, 0, 0}, {0, 1, 0, 0}, {0, 0, 1, 0}, {0, 0, 0, 1}, {0x47, 0xa7, 0x7a, 0xba}, {0xa7, 0x47, 0xba, 0x7a},
};

static uint32_t lesser(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* How many bytes of a cell are not padding, in a chunk of `count` bytes. */
static uint32_t used_bytes(uint32_t number, uint32_t count)
{
    const uint32_t cell = dfs_shard_cell_bytes(count);

    return lesser(cell, count - lesser(count, number * cell));
}

static void encode_chunk(uint32_t number, const uint8_t *chunk, uint32_t count, uint8_t *ret_cell)
{
    const uint32_t cell = dfs_shard_cell_bytes(count);
    uint8_t tables[K * TABLE_BYTES];
    uint8_t row[K];

    memset(ret_cell, 0, cell);
    if (number < K) {
        memcpy(ret_cell, chunk + lesser(count, number * cell), used_bytes(number, count));
        return;
    }
    memcpy(row, rows[number], K);
    ec_init_tables(K, 1, row, tables);
    for (uint32_t i = 0; i < K && used_bytes(i, count) > 0; i++) /* padding adds nothing to the parity */
        ec_encode_data_update((int)used_bytes(i, count), K, 1, (int)i, tables,
                              (uint8_t *)(uintptr_t)(chunk + (size_t)i * cell),
                              &ret_cell); // NOLINT: ISA-L only reads it
}

void data_cells_encode(uint32_t number, const uint8_t *bytes, uint32_t count, uint8_t *ret_cells)
{
    DFS_ASSERT(number < DFS_SHARDS);
    for (uint32_t at = 0; at < count; at += DFS_CHUNK_BYTES)
        encode_chunk(number, bytes + at, lesser(count - at, DFS_CHUNK_BYTES), ret_cells + at / K);
}

void data_cells_solve(uint8_t *const cells[DFS_SHARDS], uint32_t known, uint32_t wanted, uint32_t count)
{
    uint8_t matrix[K][K];
    uint8_t inverse[K][K];
    uint8_t factors[DFS_SHARDS_PARITY][K] = {{0}};
    uint8_t tables[DFS_SHARDS_PARITY * K * TABLE_BYTES];
    uint8_t *inputs[K];
    uint8_t *outputs[DFS_SHARDS_PARITY];
    int inputs_count = 0;
    int outputs_count = 0;

    DFS_ASSERT(dfs_shards_count(known) == K && (known & wanted) == 0 && (known | wanted) <= DFS_SHARDS_ALL);
    if (wanted == 0)
        return;
    for (uint32_t number = 0; number < DFS_SHARDS; number++) {
        if ((known >> number & 1) == 0)
            continue;
        memcpy(matrix[inputs_count], rows[number], K);
        inputs[inputs_count++] = cells[number];
    }
    const int is_singular = gf_invert_matrix(&matrix[0][0], &inverse[0][0], K);

    DFS_ASSERT(is_singular == 0);
    for (uint32_t number = 0; number < DFS_SHARDS; number++) {
        if ((wanted >> number & 1) == 0)
            continue;
        for (uint32_t i = 0; i < K * K; i++)
            factors[outputs_count][i % K] ^= gf_mul(rows[number][i / K], inverse[i / K][i % K]);
        outputs[outputs_count++] = cells[number];
    }
    ec_init_tables(K, outputs_count, &factors[0][0], tables);
    ec_encode_data((int)count, K, outputs_count, tables, inputs, outputs);
}

bool data_cells_verify(uint8_t *const cells[DFS_SHARDS], uint32_t count, const uint32_t *crcs)
{
    for (uint32_t at = 0; at < count; at += DFS_CHUNK_BYTES) {
        const uint32_t chunk = lesser(count - at, DFS_CHUNK_BYTES);
        uint32_t crc = 0;

        for (uint32_t number = 0; number < K; number++) {
            const uint8_t *cell = cells[number] + at / K;

            crc = dfs_crc32c(crc, cell, used_bytes(number, chunk));
            for (uint32_t i = used_bytes(number, chunk); i < dfs_shard_cell_bytes(chunk); i++) {
                if (cell[i] != 0)
                    return false;
            }
        }
        if (crc != crcs[at / DFS_CHUNK_BYTES])
            return false;
    }
    return true;
}

void data_cells_join(uint8_t *const cells[DFS_SHARDS], uint32_t offset, uint32_t count, uint8_t *ret_bytes)
{
    DFS_ASSERT(offset % DFS_CHUNK_BYTES == 0);
    for (uint32_t at = 0; at < count; at += DFS_CHUNK_BYTES) {
        const uint32_t chunk = lesser(count - at, DFS_CHUNK_BYTES);

        for (uint32_t number = 0; number < K; number++) {
            memcpy(ret_bytes, cells[number] + (offset + at) / K, used_bytes(number, chunk));
            ret_bytes += used_bytes(number, chunk);
        }
    }
}

void data_crc_fix(uint32_t crc, uint32_t wanted, uint8_t ret_bytes[DATA_CRC_FIX_BYTES])
{
    uint32_t state = ~wanted;

    /* Four bytes are added to the register, which is then shifted 32 times. This undoes the shifts. */
    for (int i = 0; i < 32; i++)
        state = (state >> 31) != 0 ? (state ^ CRC_POLYNOMIAL) << 1 | 1 : state << 1;
    state ^= ~crc;
    for (int i = 0; i < DATA_CRC_FIX_BYTES; i++)
        ret_bytes[i] = (uint8_t)(state >> 8 * i);
}
