#include "sim/replicas/shards.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/data/store/block_file.h"
#include "sim/replicas/copies_internal.h"
#include "core/data/shards/code.h"
#include "core/base/assert.h"

#include <string.h>

#define K DFS_SHARDS_NEEDED

void sim_shards_link(struct sim_copies *copies, struct sim_block *shard)
{
    const struct dfs_block_id id = dfs_shard_block(&shard->id);

    if (!dfs_generation_is_shard(shard->id.generation) || shard->whole != NULL)
        return;
    struct sim_block *block = sim_block_of(copies, &id);

    copies->has_shards = true;
    block->stripe = dfs_alloc_zero(sizeof *block->stripe);
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const struct dfs_block_id shard_id = dfs_shard_id(&id, i);

        shard = block->stripe->shards[i] = sim_block_of(copies, &shard_id);
        shard->whole = block;
        shard->length_bytes = block->length_bytes != 0 ? dfs_shard_bytes(block->length_bytes) : 0;
        shard->crc32c = block->crc32c;
        shard->risk.wanted = 1;
    }
}

bool sim_copies_has_shards(const struct sim_run *run)
{
    return run->copies->has_shards;
}

/* NULL: none of these servers has it intact. */
static const struct sim_file *intact_file(struct sim_run *run, const struct sim_block *block,
                                          const struct sim_host_set *servers)
{
    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t data = block->holders[i].data;

        if ((servers == NULL || sim_host_set_has(servers, 2 + data)) && sim_copies_has(run, data, block))
            return sim_block_file(sim_host_disk(run->copies->hosts[data]), SIM_NOW, block);
    }
    return NULL;
}

uint32_t sim_shards_on(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *servers)
{
    uint32_t count = 0;

    for (uint32_t i = 0; block->stripe != NULL && i < DFS_SHARDS; i++)
        count += intact_file(run, block->stripe->shards[i], servers) != NULL;
    return count;
}

/* The code --------------------------------------------------------------------------------------------------------- */

static uint8_t multiply(uint8_t a, uint8_t b)
{
    unsigned product = 0;

    for (unsigned shifted = a; b != 0; b >>= 1) {
        product ^= (b & 1) != 0 ? shifted : 0;
        shifted = shifted << 1 ^ (shifted >= 0x80 ? 0x11d : 0);
    }
    return (uint8_t)product;
}

static uint8_t inverse(uint8_t a)
{
    uint8_t b = 1;

    while (multiply(a, b) != 1)
        b++;
    return b;
}

/* The identity, above a Cauchy matrix. */
static uint8_t coefficient(uint32_t shard, uint32_t cell)
{
    return shard < K ? shard == cell : inverse((uint8_t)(shard ^ cell));
}

/* Adds a multiple of `from` to `to`. */
static void add_multiple(uint8_t *to, const uint8_t *from, uint8_t factor, uint32_t count)
{
    uint8_t low[16];
    uint8_t high[16];

    if (factor == 0)
        return;
    for (uint8_t i = 0; i < 16; i++) {
        low[i] = multiply(factor, i);
        high[i] = multiply(factor, (uint8_t)(i << 4));
    }
    for (uint32_t i = 0; i < count; i++)
        to[i] ^= low[from[i] & 15] ^ high[from[i] >> 4];
}

/* Where a cell of the chunk at `at` begins in the block. *ret_count: its bytes without padding. */
static uint32_t cell_at(uint32_t length_bytes, uint32_t at, uint32_t cell, uint32_t *ret_count)
{
    const uint32_t chunk = (uint32_t)dfs_min(DFS_CHUNK_BYTES, length_bytes - at);
    const uint32_t width = (chunk + K - 1) / K;
    const uint32_t from = (uint32_t)dfs_min(cell * width, chunk);

    *ret_count = (uint32_t)dfs_min(width, chunk - from);
    return at + from;
}

uint32_t sim_shard_make(const struct dfs_block_id *shard, const uint8_t *block_bytes, uint32_t length_bytes,
                        uint8_t *ret_bytes)
{
    const struct dfs_block_id block = dfs_shard_block(shard);
    const uint32_t cells = (length_bytes + K - 1) / K;
    const uint32_t count = cells + data_footer_bytes(length_bytes);
    const uint32_t crc = dfs_crc32c(0, block_bytes, length_bytes);
    uint32_t crcs[DATA_CHUNKS_MAX];

    memset(ret_bytes, 0, cells);
    for (uint32_t cell = 0; cell < K; cell++) {
        const uint8_t factor = coefficient(dfs_shard_number(shard->generation), cell);

        for (uint32_t at = 0, used = 0; at < length_bytes; at += DFS_CHUNK_BYTES) {
            const uint32_t from = cell_at(length_bytes, at, cell, &used);

            add_multiple(ret_bytes + at / K, block_bytes + from, factor, used);
        }
    }
    for (uint32_t at = 0; at < length_bytes; at += DFS_CHUNK_BYTES)
        crcs[at / DFS_CHUNK_BYTES] = dfs_crc32c(0, block_bytes + at, dfs_min(DFS_CHUNK_BYTES, length_bytes - at));
    data_footer_encode(&block, length_bytes, crc, crcs, ret_bytes + cells);
    data_crc_fix(dfs_crc32c(0, ret_bytes, count), crc, ret_bytes + count);
    DFS_ASSERT(dfs_crc32c(0, ret_bytes, count + DATA_CRC_FIX_BYTES) == crc);
    return count + DATA_CRC_FIX_BYTES;
}

bool sim_shard_is_right(const struct sim_block *shard, const struct sim_file *file, const uint8_t *block_bytes)
{
    const uint32_t room = dfs_shard_bytes(shard->whole->length_bytes);
    uint8_t *expected = dfs_alloc(2 * (size_t)room);
    uint8_t *found = expected + room;
    const uint32_t count = sim_shard_make(&shard->id, block_bytes, shard->whole->length_bytes, expected);
    const bool is_right = sim_file_read(file, SIM_NOW, 0, found, count) == count && memcmp(expected, found, count) == 0;

    dfs_free(expected);
    return is_right;
}

/* Gauss-Jordan elimination. Each row is its four coefficients, followed by its cells. */
static void eliminate(uint8_t *rows[K], uint32_t count)
{
    for (uint32_t column = 0; column < K; column++) {
        uint32_t pivot = column;

        while (rows[pivot][column] == 0)
            pivot++;
        uint8_t *row = rows[pivot];

        rows[pivot] = rows[column];
        rows[column] = row;
        add_multiple(row, row, inverse(row[column]) ^ 1, count);
        for (uint32_t other = 0; other < K; other++) {
            if (other != column)
                add_multiple(rows[other], row, rows[other][column], count);
        }
    }
}

static bool decode(struct sim_run *run, const struct sim_block *block, uint8_t *ret_bytes)
{
    const uint32_t cells = (block->length_bytes + K - 1) / K;
    uint8_t *memory = dfs_alloc((size_t)K * (K + cells));
    uint8_t *rows[K];
    uint32_t count = 0;

    for (uint32_t shard = 0; shard < DFS_SHARDS && count < K; shard++) {
        const struct sim_file *file = intact_file(run, block->stripe->shards[shard], NULL);

        rows[count] = memory + (size_t)count * (K + cells);
        for (uint32_t cell = 0; cell < K; cell++)
            rows[count][cell] = coefficient(shard, cell);
        count += file != NULL && sim_file_read(file, SIM_NOW, 0, rows[count] + K, cells) == cells;
    }
    if (count == K)
        eliminate(rows, K + cells);
    for (uint32_t cell = 0; cell < K && count == K; cell++) {
        for (uint32_t at = 0, used = 0; at < block->length_bytes; at += DFS_CHUNK_BYTES) {
            const uint32_t from = cell_at(block->length_bytes, at, cell, &used);

            memcpy(ret_bytes + from, rows[cell] + K + at / K, used);
        }
    }
    dfs_free(memory);
    return count == K;
}

bool sim_block_read(struct sim_run *run, const struct sim_block *block, uint8_t *ret_bytes)
{
    const struct sim_file *file = intact_file(run, block, NULL);

    if (file != NULL)
        return sim_file_read(file, SIM_NOW, 0, ret_bytes, block->length_bytes) == block->length_bytes;
    return block->stripe != NULL && decode(run, block, ret_bytes);
}

/* Failure domains -------------------------------------------------------------------------------------------------- */

/* An impersonator has a host to itself. */
uint32_t sim_server_host(const struct sim_run *run, uint32_t data)
{
    const struct sim_node *node = &run->cluster->data[data];
    const struct sim_host *host = sim_copies_host(run, data);

    return host == node->host ? node->has.first : sim_host_index(host);
}

uint32_t sim_server_zone(const struct sim_run *run, uint32_t data)
{
    return run->cluster->data[data].has.zone;
}

bool sim_shards_fit_on(const struct sim_run *run, const struct sim_host_set *servers)
{
    uint32_t chosen[DFS_SHARDS];
    uint32_t count = 0;

    for (uint32_t data = 0; data < run->cluster->options.data && count < DFS_SHARDS; data++) {
        uint32_t on_host = 0;
        uint32_t in_zone = 0;

        for (uint32_t i = 0; i < count; i++) {
            on_host += sim_server_host(run, chosen[i]) == sim_server_host(run, data);
            in_zone += run->cluster->options.zones > 1 && sim_server_zone(run, chosen[i]) == sim_server_zone(run, data);
        }
        if (sim_host_set_has(servers, 2 + data) && on_host < DFS_SHARDS_PARITY && in_zone < DFS_SHARDS_PARITY)
            chosen[count++] = data;
    }
    return count == DFS_SHARDS;
}
