/* Logs and packs: shared syncs, restarts, damage, erasure and unpacking. */
#include "core/data/data_internal.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define LENGTH 1000u
#define LOG_BYTES (8 * DATA_PAGE_BYTES)
#define PER_LOG 6u /* groups */
#define BLOCKS (2 * PER_LOG + 3)

static struct data_rig r;

static const uint8_t *content(unsigned number)
{
    static uint8_t bytes[LENGTH];

    rig_fill(bytes, LENGTH, number + 1);
    return bytes;
}

static void enable(uint32_t urgent_ms)
{
    fake_receive(&r.f, r.control, 0, DFS_MSG_PACKING, &(struct dfs_m_packing){.urgent_ms = urgent_ms}, NULL, 0);
    fake_disk_run(&r.f);
}

static void store(unsigned number)
{
    const struct dfs_block_id block = rig_block(number);

    rig_store(&r, &block, content(number), LENGTH);
}

static void up(unsigned blocks)
{
    rig_init(&r);
    r.config.bounds.log_bytes = LOG_BYTES;
    r.config.inventory_page = 100;
    rig_start(&r);
    rig_join(&r);
    enable(0);
    for (unsigned i = 0; i < blocks; i++)
        store(i);
}

static void restart(void)
{
    rig_restart(&r, false);
    rig_join(&r);
}

static void order_removal(unsigned number)
{
    const struct dfs_block_id block = rig_block(number);
    struct dfs_w_removal removal = {.block = data_w_block(&block), .reason = DFS_REMOVE_DELETED};

    fake_receive(&r.f, r.control, 600, DFS_MSG_REMOVE_BLOCK,
                 &(struct dfs_m_remove_block){.blocks = &removal, .blocks_count = 1}, NULL, 0);
    fake_disk_run(&r.f);
}

/* A bit for each of the first blocks that cannot be read. The others must be correct. */
static uint32_t unreadable(unsigned blocks)
{
    const dfs_conn conn = rig_client(&r);
    uint32_t bits = 0;

    for (unsigned i = 0; i < blocks; i++) {
        const struct dfs_block_id block = rig_block(i);
        struct dfs_m_block_end end;
        uint8_t bytes[LENGTH];

        if (rig_collect(&r, conn, rig_read(&r, conn, &block, 0, LENGTH), 0, bytes, LENGTH, &end) == LENGTH)
            assert_memory_equal(bytes, content(i), LENGTH);
        else
            bits |= 1u << i;
    }
    fake_closed(&r.f, conn, DFS_OK);
    return bits;
}

static struct fake_file *file_of(unsigned number)
{
    const struct dfs_block_id block = rig_block(number);
    char name[DFS_FILE_NAME_BYTES_MAX];

    return fake_disk_file(&r.f, data_pack_name(data_block_find(&r.data->store.index, &block)->place.pack, name));
}

static bool is_on_disk(unsigned number)
{
    const uint8_t *bytes = content(number);

    for (const struct fake_file *file = r.f.files; file < r.f.files + FAKE_FILES_MAX; file++) {
        for (size_t at = 0; at + LENGTH <= file->count; at++) {
            if (memcmp(file->bytes + at, bytes, 16) == 0)
                return true;
        }
    }
    return false;
}

static void test_waiting_blocks_share_a_sync(void **state)
{
    (void)state;
    up(0);
    const dfs_conn conn = rig_client(&r);

    memset(r.f.disk_done, 0, sizeof r.f.disk_done);
    for (unsigned i = 0; i < 10; i++) {
        const struct dfs_block_id block = rig_block(i);

        (void)rig_write(&r, conn, &block, content(i), LENGTH, 1);
    }
    while (r.f.disk_done[DFS_DISK_SYNC] == 0) {
        assert_int_equal(fake_sent(&r.f, conn).number, 0);
        assert_true(fake_disk_one(&r.f));
    }
    fake_disk_run(&r.f);
    assert_int_equal(r.f.disk_done[DFS_DISK_SYNC], 1);
    assert_int_equal(r.f.disk_done[DFS_DISK_SYNC_DIR] + r.f.disk_done[DFS_DISK_CREATE], 0);
    assert_int_equal(unreadable(10), 0);
    rig_close(&r);
}

static void test_the_last_record_of_a_block_decides(void **state)
{
    uint32_t absent = 0;
    uint8_t choices[120];

    (void)state;
    up(BLOCKS);
    rig_fill(choices, sizeof choices, 5);
    for (size_t i = 0; i < sizeof choices; i++) {
        const unsigned number = choices[i] % BLOCKS;

        ((absent >> number & 1) != 0 ? store : order_removal)(number);
        absent ^= 1u << number;
        if (i % 9 == 0) {
            restart();
            assert_int_equal(unreadable(BLOCKS), absent);
        }
    }
    rig_close(&r);
}

/* Flips a bit of the file that has this block. Returns the blocks that are lost after two restarts. */
static uint32_t lost_by_flip(unsigned number, size_t offset)
{
    up(BLOCKS);
    assert_true(offset < file_of(number)->count);
    file_of(number)->bytes[offset] ^= 4;
    restart();
    restart();
    const uint32_t lost = unreadable(BLOCKS);

    rig_close(&r);
    return lost;
}

static void test_damage_to_a_pack_costs_one_block_at_most(void **state)
{
    const uint32_t record = data_record_bytes(LENGTH);
    const uint32_t index = DATA_HEADER_BYTES + PER_LOG * record;

    (void)state;
    assert_int_equal(lost_by_flip(0, 9), 0);
    for (unsigned i = 0; i < PER_LOG; i++) {
        assert_int_equal(lost_by_flip(0, DATA_HEADER_BYTES + i * record + 8 * i), 0); /* the index has its entry */
        assert_int_equal(lost_by_flip(0, DATA_HEADER_BYTES + i * record + 500), 1u << i);
        assert_int_equal(lost_by_flip(0, index + i * DATA_ENTRY_BYTES + 8 * i), 0);
    }
    assert_int_equal(lost_by_flip(0, index + PER_LOG * DATA_ENTRY_BYTES + 9), 0);
}

static void test_damage_to_a_log_costs_one_block_at_most(void **state)
{
    (void)state;
    assert_int_equal(lost_by_flip(BLOCKS - 1, 9), 0);
    assert_int_equal(lost_by_flip(BLOCKS - 1, LOG_BYTES - 9), 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(lost_by_flip(BLOCKS - 1, (i + 1) * DATA_PAGE_BYTES + 18 * i), 1u << (2 * PER_LOG + i));
        assert_int_equal(lost_by_flip(BLOCKS - 1, (i + 1) * DATA_PAGE_BYTES + 500), 1u << (2 * PER_LOG + i));
    }
}

static void test_a_truncated_pack_keeps_its_whole_records(void **state)
{
    (void)state;
    up(BLOCKS);
    file_of(0)->count = DATA_HEADER_BYTES + 4 * data_record_bytes(LENGTH) + 100;
    restart();
    assert_int_equal(unreadable(BLOCKS), 3u << 4);
    rig_close(&r);
}

static void test_a_truncated_log_gets_no_more_blocks(void **state)
{
    (void)state;
    up(1);
    fake_disk_file(&r.f, "log-1")->count = fake_disk_file(&r.f, "log-2")->count = 0;
    rig_keep_alive(&r, DFS_SECONDS);
    store(1);
    restart();
    assert_int_equal(unreadable(2), 1);
    rig_close(&r);
}

static void test_a_failed_sync_is_final(void **state)
{
    const struct dfs_block_id block = rig_block(2);

    (void)state;
    up(2);
    const dfs_conn conn = rig_client(&r);

    fake_disk_fail(&r.f, DFS_DISK_SYNC, 0, 1, DFS_IO);
    (void)rig_write(&r, conn, &block, content(2), LENGTH, 1);
    fake_disk_run(&r.f);
    assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_BLOCK_WRITTEN).body->block_written.receipts_count, 0);
    assert_memory_equal(file_of(0)->name, "pack-", 5);
    store(3);
    restart();
    assert_int_equal(unreadable(4), 1u << 2);
    rig_close(&r);
}

static void test_a_full_disk_without_a_reserve_can_delete(void **state)
{
    (void)state;
    up(BLOCKS);
    r.f.disk_free_bytes = 0;
    restart();
    order_removal(BLOCKS - 1);
    restart(); /* now neither log can be emptied */
    assert_int_equal(fake_disk_count(&r.f, "pack-"), 2);
    for (unsigned i = 0; i < PER_LOG; i++)
        order_removal(i);
    rig_keep_alive(&r, 20 * DFS_SECONDS);
    assert_int_equal(fake_disk_count(&r.f, "pack-"), 1);
    rig_close(&r);
}

static void test_deleted_bytes_are_erased(void **state)
{
    (void)state;
    for (int is_urgent = 0; is_urgent < 2; is_urgent++) {
        up(BLOCKS);
        order_removal(PER_LOG);
        order_removal(BLOCKS - 1);
        rig_keep_alive(&r, 60 * DFS_SECONDS);
        assert_true(is_on_disk(PER_LOG) && is_on_disk(BLOCKS - 1));
        enable(is_urgent ? 1000 : 0);
        rig_keep_alive(&r, (is_urgent ? 60 : 24 * 3600) * DFS_SECONDS);
        assert_false(is_on_disk(PER_LOG) || is_on_disk(BLOCKS - 1));
        assert_int_equal(unreadable(BLOCKS), 1u << PER_LOG | 1u << (BLOCKS - 1));
        rig_close(&r);
    }
}

/* Deletes the first block, so that its pack is rewritten. */
static void erase_first(void)
{
    order_removal(0);
    enable(1000);
    rig_keep_alive(&r, 30 * DFS_SECONDS);
}

static void test_a_rewrite_keeps_blocks_whose_entries_were_damaged_since_the_start(void **state)
{
    const uint32_t record = data_record_bytes(LENGTH);

    (void)state;
    up(BLOCKS);
    file_of(2)->bytes[DATA_HEADER_BYTES + 2 * record] ^= 4;
    file_of(2)->bytes[DATA_HEADER_BYTES + PER_LOG * record + 2 * DATA_ENTRY_BYTES] ^= 4;
    erase_first();
    assert_false(is_on_disk(0));
    restart();
    assert_int_equal(unreadable(BLOCKS), 1);
    rig_close(&r);
}

static void test_a_rewrite_waits_for_an_unreadable_pack(void **state)
{
    (void)state;
    up(BLOCKS);
    fake_disk_fail(&r.f, DFS_DISK_READ, 0, 100000, DFS_IO);
    erase_first();
    assert_true(is_on_disk(0));
    r.f.faults_count = 0;
    restart();
    enable(1000);
    rig_keep_alive(&r, 120 * DFS_SECONDS);
    assert_false(is_on_disk(0));
    assert_int_equal(unreadable(BLOCKS), 1);
    rig_close(&r);
}

static void test_no_pack_is_written_while_one_cannot_be_removed(void **state)
{
    (void)state;
    up(BLOCKS);
    fake_disk_fail(&r.f, DFS_DISK_REMOVE, 0, 100000, DFS_IO);
    erase_first();
    const size_t packs = fake_disk_count(&r.f, "pack-");

    order_removal(PER_LOG);
    rig_keep_alive(&r, 60 * DFS_SECONDS);
    assert_int_equal(fake_disk_count(&r.f, "pack-"), packs);
    r.f.faults_count = 0;
    enable(1000);
    rig_keep_alive(&r, 60 * DFS_SECONDS);
    assert_false(is_on_disk(0) || is_on_disk(PER_LOG));
    assert_int_equal(unreadable(BLOCKS), 1u | 1u << PER_LOG);
    rig_close(&r);
}

static void unpack(void)
{
    r.config.unpacks = true;
    rig_restart(&r, false);
    r.config.unpacks = false;
}

static void test_a_failed_unpacking_loses_nothing(void **state)
{
    const enum dfs_disk_verb verbs[] = {DFS_DISK_WRITE, DFS_DISK_REMOVE, DFS_DISK_SYNC_DIR};

    (void)state;
    for (unsigned i = 0; i < 3 * 7; i++) {
        up(BLOCKS);
        order_removal(1);
        fake_disk_fail(&r.f, verbs[i % 3], i / 3, 1, DFS_IO);
        unpack();
        r.f.faults_count = 0;
        restart();
        assert_int_equal(unreadable(BLOCKS), 1u << 1);
        unpack();
        assert_true(dfs_data_has_store(r.data));
        assert_int_equal(fake_disk_count(&r.f, "pack-") + fake_disk_count(&r.f, "log-"), 0);
        restart();
        assert_int_equal(unreadable(BLOCKS), 1u << 1);
        rig_close(&r);
    }
}

/* The files of release 0.5. Do not write them again once it is released. */
static void test_the_stored_format_opens(void **state)
{
    static const char *const names[] = {"pack-00000005", "log-2"};
    static uint8_t bytes[2][LOG_BYTES];
    const bool writes = getenv("DFS_GOLDEN_WRITE") != NULL;
    size_t counts[2];
    char path[512];

    (void)state;
    up(PER_LOG + 1);
    order_removal(1);
    for (size_t i = 0; i < 2; i++) {
        const struct fake_file *made = fake_disk_file(&r.f, names[i]);

        (void)snprintf(path, sizeof path, DFS_TESTS_DIR "/golden/packs/%s", names[i]);
        FILE *file = fopen(path, writes ? "w+b" : "rb");

        assert_non_null(file);
        if (writes)
            assert_true(fwrite(made->bytes, made->count, 1, file) == 1 && fseek(file, 0, SEEK_SET) == 0);
        counts[i] = fread(bytes[i], 1, sizeof bytes[i], file);
        assert_int_equal(fclose(file), 0);
    }
    fake_disk_vanish(&r.f);
    for (size_t i = 0; i < 2; i++)
        fake_disk_put(&r.f, names[i], bytes[i], counts[i]);
    rig_restart(&r, true);
    rig_join(&r);
    assert_int_equal(unreadable(PER_LOG + 1), 1u << 1);
    rig_close(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_waiting_blocks_share_a_sync),
        cmocka_unit_test(test_the_last_record_of_a_block_decides),
        cmocka_unit_test(test_damage_to_a_pack_costs_one_block_at_most),
        cmocka_unit_test(test_damage_to_a_log_costs_one_block_at_most),
        cmocka_unit_test(test_a_truncated_pack_keeps_its_whole_records),
        cmocka_unit_test(test_a_truncated_log_gets_no_more_blocks),
        cmocka_unit_test(test_a_failed_sync_is_final),
        cmocka_unit_test(test_a_full_disk_without_a_reserve_can_delete),
        cmocka_unit_test(test_deleted_bytes_are_erased),
        cmocka_unit_test(test_a_rewrite_keeps_blocks_whose_entries_were_damaged_since_the_start),
        cmocka_unit_test(test_a_rewrite_waits_for_an_unreadable_pack),
        cmocka_unit_test(test_no_pack_is_written_while_one_cannot_be_removed),
        cmocka_unit_test(test_a_failed_unpacking_loses_nothing),
        cmocka_unit_test(test_the_stored_format_opens),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
