/* Sealed blocks: what is in them comes back, and only unchanged, at its place and under its key. */
#include "tests/unit/base/check.h"

#include "core/base/mem.h"
#include "core/base/seal.h"

#define MOST_BYTES (3 * DFS_CHUNK_BYTES)

struct sealed {
    struct dfs_seal *seal;
    uint8_t *bytes;
    uint32_t count;
};

static struct dfs_seal *seal_of(uint8_t file, uint32_t index)
{
    const struct dfs_key secret = {{1, 2, 3}};
    const struct dfs_id cluster = {{4}};
    const struct dfs_id id = {{file}};
    struct dfs_key file_key;
    struct dfs_key block_key;

    dfs_seal_file_key(&secret, &cluster, &id, &file_key);
    dfs_seal_block_key(&file_key, index, &block_key);
    return dfs_seal_new(&block_key);
}

static uint8_t byte_at(uint32_t at)
{
    return (uint8_t)(at * 7 + at / 251);
}

/* The first `count` bytes of the same text, sealed as a block from chunk `number` on. */
static struct sealed make(uint32_t number, uint32_t count)
{
    struct sealed s = {.seal = seal_of(9, 0), .bytes = dfs_alloc(MOST_BYTES)};
    const uint32_t plain_at = dfs_seal_bytes(count) - count;

    for (uint32_t i = 0; i < count; i++)
        s.bytes[plain_at + i] = byte_at(i);
    s.count = dfs_seal_close(s.seal, number, s.bytes, plain_at, count);
    assert_int_equal(s.count, dfs_seal_bytes(count));
    return s;
}

static void drop(struct sealed *s)
{
    dfs_seal_free(s->seal);
    dfs_free(s->bytes);
}

static void sealed_bytes_come_back(void **state)
{
    static const uint32_t counts[] = {1,
                                      4096,
                                      DFS_SEAL_PIECE_BYTES - 1,
                                      DFS_SEAL_PIECE_BYTES,
                                      DFS_SEAL_PIECE_BYTES + 1,
                                      2 * DFS_SEAL_PIECE_BYTES + 17};

    (void)state;
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        struct sealed s = make(5, counts[i]);

        assert_true(dfs_seal_open(s.seal, 5, s.bytes, s.count));
        for (uint32_t at = 0; at < counts[i]; at++)
            assert_int_equal(s.bytes[at], byte_at(at));
        drop(&s);
    }
}

static void lengths_lead_to_each_other(void **state)
{
    (void)state;
    for (uint32_t plain = 0; plain < MOST_BYTES; plain += plain % 97 + 1) {
        const uint32_t sealed = dfs_seal_bytes(plain);

        assert_int_equal(dfs_seal_plain_bytes(sealed), plain);
        assert_true(plain == 0 || dfs_seal_plain_bytes(sealed - 1) < plain);
    }
    assert_true(dfs_seal_bytes(dfs_seal_plain_bytes(DFS_BLOCK_BYTES_MAX)) <= DFS_BLOCK_BYTES_MAX);
}

static void a_changed_byte_does_not_open(void **state)
{
    static const uint32_t places[] = {0, 11, 12, 5000, DFS_CHUNK_BYTES - 17, DFS_CHUNK_BYTES - 1, DFS_CHUNK_BYTES + 3};

    (void)state;
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        struct sealed s = make(0, 2 * DFS_SEAL_PIECE_BYTES);

        s.bytes[places[i]] ^= 1;
        assert_false(dfs_seal_open(s.seal, 0, s.bytes, s.count));
        drop(&s);
    }
}

static void chunks_open_only_whole_and_at_their_place(void **state)
{
    struct sealed s = make(0, 2 * DFS_SEAL_PIECE_BYTES);
    uint8_t *first = dfs_alloc(DFS_CHUNK_BYTES);

    (void)state;
    memcpy(first, s.bytes, DFS_CHUNK_BYTES);
    assert_false(dfs_seal_open(s.seal, 1, first, DFS_CHUNK_BYTES));
    memcpy(first, s.bytes, DFS_CHUNK_BYTES);
    assert_false(dfs_seal_open(s.seal, 0, first, DFS_CHUNK_BYTES - 1));
    assert_false(dfs_seal_open(s.seal, 0, first, DFS_SEAL_EXTRA_BYTES));
    memcpy(first, s.bytes, DFS_CHUNK_BYTES);
    assert_true(dfs_seal_open(s.seal, 0, first, DFS_CHUNK_BYTES));
    dfs_free(first);
    drop(&s);
}

static void the_key_of_another_block_or_file_opens_nothing(void **state)
{
    struct dfs_seal *others[] = {seal_of(9, 1), seal_of(8, 0)};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct sealed s = make(0, 1000);

        assert_false(dfs_seal_open(others[i], 0, s.bytes, s.count));
        dfs_seal_free(others[i]);
        drop(&s);
    }
}

/* Or else two tries to store a block leave two contents under one name; and one nonce for two contents gives both away. */
static void a_nonce_belongs_to_its_bytes(void **state)
{
    struct sealed s = make(0, 1000);
    struct sealed same = make(0, 1000);
    struct sealed longer = make(0, 1001);
    struct sealed moved = make(1, 1000);

    (void)state;
    assert_memory_equal(s.bytes, same.bytes, s.count);
    assert_memory_not_equal(s.bytes, longer.bytes, DFS_SEAL_NONCE_BYTES);
    assert_memory_not_equal(s.bytes, moved.bytes, DFS_SEAL_NONCE_BYTES);
    drop(&s);
    drop(&same);
    drop(&longer);
    drop(&moved);
}

/* Stored blocks have to open with every later version. */
static void the_format_stays(void **state)
{
    struct sealed s = make(3, DFS_SEAL_PIECE_BYTES + 100);
    uint8_t digest[32];

    (void)state;
    dfs_sha256(s.bytes, s.count, digest);
    assert_int_equal(dfs_load_be64(digest), UINT64_C(0x3f800ab9378d907a));
    drop(&s);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sealed_bytes_come_back),
        cmocka_unit_test(lengths_lead_to_each_other),
        cmocka_unit_test(a_changed_byte_does_not_open),
        cmocka_unit_test(chunks_open_only_whole_and_at_their_place),
        cmocka_unit_test(the_key_of_another_block_or_file_opens_nothing),
        cmocka_unit_test(a_nonce_belongs_to_its_bytes),
        cmocka_unit_test(the_format_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
