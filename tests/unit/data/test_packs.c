/* Logs and packs: shared syncs, restarts, damage, audits, erasure and foreign files. */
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
#define PACK_BYTES (DATA_HEADER_BYTES + PER_LOG * data_packed_bytes(LENGTH) + DATA_TRAILER_BYTES)

static struct data_rig r;

static const uint8_t *content(unsigned number)
{
    static uint8_t bytes[LENGTH];

    rig_fill(bytes, LENGTH, number + 1);
    return bytes;
}

static void hurry(uint32_t urgent_ms)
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
    r.config.packed_bytes_max = DFS_BLOCK_BYTES_MIN - 1;
    r.config.inventory_page = 100;
    rig_start(&r);
    rig_join(&r);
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
                 &(struct dfs_m_remove_block){
                     .is_extended = true, .heartbeat = UINT64_MAX, .blocks = &removal, .blocks_count = 1},
                 NULL, 0);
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
    assert_int_equal(lost_by_flip(0, index + PER_LOG * DATA_ENTRY_BYTES + DATA_STAMP_BYTES + 9), 0);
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
        hurry(is_urgent ? 1000 : 0);
        rig_keep_alive(&r, (is_urgent ? 60 : 24 * 3600) * DFS_SECONDS);
        assert_false(is_on_disk(PER_LOG) || is_on_disk(BLOCKS - 1));
        assert_int_equal(unreadable(BLOCKS), 1u << PER_LOG | 1u << (BLOCKS - 1));
        rig_close(&r);
    }
}

static uint64_t written_bytes(void)
{
    return r.data->server.counters.packs_written_bytes;
}

static void purge(unsigned number)
{
    order_removal(number);
    hurry(1000);
    rig_keep_alive(&r, 60 * DFS_SECONDS);
}

static void test_erasing_writes_only_the_dead_record_and_only_once(void **state)
{
    const uint32_t record = data_record_bytes(LENGTH) - DATA_ENTRY_BYTES;
    const uint32_t deletion_pack = DATA_HEADER_BYTES + data_packed_bytes(0) + DATA_TRAILER_BYTES;

    (void)state;
    up(BLOCKS);
    purge(BLOCKS - 1); /* this empties the logs */
    const uint64_t before = written_bytes();

    purge(1);
    assert_false(is_on_disk(1));
    assert_int_equal(written_bytes() - before, record + deletion_pack);
    restart();
    hurry(1000);
    rig_keep_alive(&r, 2 * 3600 * DFS_SECONDS);
    assert_int_equal(written_bytes(), 0);
    assert_int_equal(unreadable(BLOCKS), 1u << 1 | 1u << (BLOCKS - 1));
    rig_close(&r);
}

static void test_a_start_resumes_erasing(void **state)
{
    (void)state;
    up(BLOCKS);
    order_removal(1);
    restart();
    assert_true(is_on_disk(1));
    rig_keep_alive(&r, 3700 * DFS_SECONDS);
    assert_false(is_on_disk(1));
    rig_close(&r);
}

/* Zeros without a deletion would be a corrupt replica after a restart. */
static void test_a_block_whose_deletion_failed_is_erased_by_a_rewrite(void **state)
{
    (void)state;
    up(BLOCKS);
    fake_disk_fail(&r.f, DFS_DISK_SYNC, 0, 1, DFS_IO);
    purge(1);
    assert_false(is_on_disk(1));
    assert_null(fake_disk_file(&r.f, "pack-00000005"));
    assert_int_equal(unreadable(BLOCKS), 1u << 1);
    rig_close(&r);
}

static void test_a_record_that_is_not_where_it_was_is_not_overwritten(void **state)
{
    (void)state;
    up(BLOCKS);
    file_of(1)->bytes[DATA_HEADER_BYTES + data_record_bytes(LENGTH) + 9] ^= 4;
    purge(1);
    assert_false(is_on_disk(1));
    assert_null(fake_disk_file(&r.f, "pack-00000005"));
    assert_int_equal(unreadable(BLOCKS), 1u << 1);
    rig_close(&r);
}

static void test_an_erased_pack_does_not_keep_deletions_forever(void **state)
{
    (void)state;
    up(BLOCKS);
    purge(1);
    const dfs_conn conn = rig_client(&r);

    for (unsigned i = 0; i < 1200; i++) {
        const struct dfs_block_id block = rig_block(100 + i);

        (void)rig_write(&r, conn, &block, content(100), LENGTH, 1);
        fake_disk_run(&r.f);
        assert_int_equal(fake_expect(&r.f, conn, DFS_MSG_BLOCK_WRITTEN).body->block_written.receipts_count, 1);
        order_removal(100 + i);
        if (i % 50 == 0)
            rig_keep_alive(&r, 2 * DFS_SECONDS);
    }
    assert_in_range(r.data->store.packs.bytes, 2 * LOG_BYTES, 2 * LOG_BYTES + BLOCKS * 1200 + LOG_BYTES + 8000);
    restart();
    assert_int_equal(r.data->store.index.blocks.count, BLOCKS - 1);
    rig_close(&r);
}

static void test_dead_bytes_stay_until_space_is_short(void **state)
{
    (void)state;
    up(BLOCKS);
    const uint64_t reserve = r.data->store.room.free_bytes - data_room_usable(&r.data->store.room);

    r.f.disk_free_bytes = reserve + 1600;
    order_removal(0);
    order_removal(1);
    rig_keep_alive(&r, 30 * DFS_SECONDS);
    assert_true(is_on_disk(0));
    r.f.disk_free_bytes = reserve + 1400;
    rig_keep_alive(&r, 12 * DFS_SECONDS);
    assert_null(fake_disk_file(&r.f, "pack-00000005"));
    assert_int_equal(unreadable(BLOCKS), 3);
    rig_close(&r);
}

/* Deletes most blocks of the first pack, so that it is rewritten. */
#define FIRST_DEAD 0x3bu
static void erase_first(void)
{
    for (unsigned i = 0; i < PER_LOG; i++) {
        if ((FIRST_DEAD >> i & 1) != 0)
            order_removal(i);
    }
    hurry(1000);
    rig_keep_alive(&r, 40 * DFS_SECONDS);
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
    assert_int_equal(unreadable(BLOCKS), FIRST_DEAD);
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
    hurry(1000);
    rig_keep_alive(&r, 120 * DFS_SECONDS);
    assert_false(is_on_disk(0));
    assert_int_equal(unreadable(BLOCKS), FIRST_DEAD);
    rig_close(&r);
}

static void test_rewrites_slow_down_while_no_pack_can_be_removed(void **state)
{
    const unsigned packs = 20;

    (void)state;
    up(packs * PER_LOG + 1);
    fake_disk_fail(&r.f, DFS_DISK_REMOVE, 0, 100000, DFS_IO);
    for (unsigned i = 0; i < packs * PER_LOG; i++) {
        if (i % PER_LOG != 0)
            order_removal(i);
        rig_keep_alive(&r, DFS_SECONDS / 2);
    }
    uint32_t kept = 0;

    for (unsigned i = 0; i < packs; i++)
        kept += file_of(i * PER_LOG)->count == PACK_BYTES;
    assert_in_range(kept, 4, packs - 4);
    r.f.faults_count = 0;
    rig_keep_alive(&r, 20 * DFS_SECONDS);
    assert_in_range(r.data->store.packs.bytes, 2 * LOG_BYTES, 2 * LOG_BYTES + packs * 2 * LENGTH);
    assert_int_equal(data_damage_report(&r.data->store.packs.damage).stuck, 0);
    rig_close(&r);
}

static enum dfs_status audit_status;

static void on_audited(struct data_audit *audit, enum dfs_status status)
{
    (void)audit;
    audit_status = status;
}

/* Returns how often the file was dropped from the cache. */
static unsigned audit(unsigned number, enum dfs_status expected)
{
    struct data_audit request = {.block = rig_block(number), .age_max_ns = 600 * DFS_SECONDS, .done = on_audited};
    unsigned drops = 0;

    data_audit_begin(&r.data->store.audits, &request);
    fake_tick(&r.f);
    while (request.audits != NULL) {
        if (r.f.ops_count > 0)
            drops += fake_disk_pending(&r.f, 0)->op.again;
        if (!fake_disk_one(&r.f))
            rig_keep_alive(&r, 50 * DFS_MILLISECONDS);
    }
    assert_int_equal(audit_status, expected);
    return drops;
}

static void test_a_check_of_all_blocks_drops_each_file_from_the_cache_once(void **state)
{
    (void)state;
    up(BLOCKS);
    for (int check = 0; check < 2; check++) {
        unsigned drops = 0;

        for (unsigned i = 0; i < BLOCKS; i++)
            drops += audit(i * 7 % BLOCKS, DFS_OK);
        assert_int_equal(drops, 3);
    }
    store(BLOCKS); /* the cache has this record from the write */
    assert_int_equal(audit(BLOCKS, DFS_OK), 1);
    rig_close(&r);
}

static void expect_healed(unsigned number, size_t offset)
{
    up(BLOCKS);
    file_of(number)->bytes[offset] ^= 4;
    (void)audit(number, DFS_OK);
    assert_int_equal(data_damage_report(&r.data->store.packs.damage).damaged, 1);
    restart();
    assert_int_equal(unreadable(BLOCKS), 0);
    assert_int_equal(data_damage_report(&r.data->store.packs.damage).damaged, 0);
    rig_close(&r);
}

static void test_an_audit_has_damaged_files_rewritten(void **state)
{
    const uint32_t index = DATA_HEADER_BYTES + PER_LOG * data_record_bytes(LENGTH);
    const size_t in_pack[] = {9, DATA_HEADER_BYTES + 9, index + 3 * DATA_ENTRY_BYTES, PACK_BYTES - 40, PACK_BYTES - 9};
    const size_t in_log[] = {9, DATA_PAGE_BYTES + 9, LOG_BYTES - 40, LOG_BYTES - 9};

    (void)state;
    for (size_t i = 0; i < sizeof in_pack / sizeof in_pack[0]; i++)
        expect_healed(0, in_pack[i]);
    for (size_t i = 0; i < sizeof in_log / sizeof in_log[0]; i++)
        expect_healed(2 * PER_LOG, in_log[i]);
}

static void test_an_audit_fails_while_the_damage_stays(void **state)
{
    (void)state;
    up(BLOCKS);
    file_of(2 * PER_LOG)->bytes[DATA_PAGE_BYTES + 9] ^= 4;
    fake_disk_fail(&r.f, DFS_DISK_CREATE, 0, 100000, DFS_IO);
    (void)audit(2 * PER_LOG, DFS_BLOCK_CORRUPT);
    r.f.faults_count = 0;
    rig_keep_alive(&r, 20 * DFS_SECONDS);
    (void)audit(2 * PER_LOG, DFS_OK);
    rig_close(&r);
}

static struct fake_file copies[16];
static size_t copies_count;

/* Copies the files of a store that has deleted the first blocks, and has those from BLOCKS to 2 * BLOCKS - 1 in packs
 * and the next one in a log. They get the stamp of another server, or none. */
static void copy_foreign_files(bool is_stamped)
{
    up(BLOCKS);
    for (unsigned i = 0; i < 3; i++)
        store(100 + i);
    for (unsigned i = 0; i < BLOCKS; i++) {
        if (i % PER_LOG < 2)
            order_removal(i);
    }
    for (unsigned i = BLOCKS; i < 2 * BLOCKS + 1; i++)
        store(i);
    assert_memory_equal(file_of(2 * BLOCKS)->name, "log-", 4);
    copies_count = 0;
    for (const struct data_pack *pack = NULL; (pack = data_pack_next(&r.data->store.packs, pack)) != NULL;) {
        const struct data_stamp stamp = {.node = r.nodes[1]};
        struct fake_file *copy = &copies[copies_count++];

        *copy = *fake_disk_file(&r.f, data_pack_name(pack->id, copy->name));
        copy->bytes = memcpy(malloc(copy->count), copy->bytes, copy->count);
        data_trailer_encode(&stamp, &pack->header, pack->id, copy->bytes + copy->count - DATA_TRAILER_BYTES);
        if (is_stamped || data_pack_is_log(pack->id))
            continue;
        copy->count -= DATA_STAMP_BYTES;
        data_header_encode(&pack->header, pack->id, copy->bytes + copy->count - DATA_HEADER_BYTES);
    }
    rig_close(&r);
}

/* As cp -n does. */
static void put_copies(void)
{
    for (const struct fake_file *copy = copies; copy < copies + copies_count; copy++) {
        if (fake_disk_file(&r.f, copy->name) == NULL)
            fake_disk_put(&r.f, copy->name, copy->bytes, copy->count);
        free(copy->bytes);
    }
}

static void test_foreign_packs_only_add_blocks(void **state)
{
    (void)state;
    for (int is_stamped = 0; is_stamped < 2; is_stamped++) {
        copy_foreign_files(is_stamped);
        up(BLOCKS);
        put_copies();
        for (int start = 0; start < 2; start++) {
            restart();
            assert_int_equal(unreadable(BLOCKS + PER_LOG), 0);
            for (const struct data_pack *pack = NULL; (pack = data_pack_next(&r.data->store.packs, pack)) != NULL;)
                assert_int_equal(pack->origin, DATA_ORIGIN_OWN);
        }
        rig_close(&r);
    }
}

static void test_a_whole_foreign_store_is_imported_without_its_deleted_blocks(void **state)
{
    (void)state;
    copy_foreign_files(true);
    rig_init(&r);
    r.config.bounds.log_bytes = LOG_BYTES;
    r.config.inventory_page = 100;
    put_copies();
    rig_start(&r);
    for (int start = 0; start < 2; start++) {
        restart();
        assert_int_equal(unreadable(2 * BLOCKS + 1), 3u | 3u << PER_LOG | 3u << 2 * PER_LOG);
    }
    rig_close(&r);
}

static void test_a_pack_without_headers_is_read_by_its_first_entry(void **state)
{
    (void)state;
    up(BLOCKS);
    file_of(0)->bytes[9] ^= 4;
    file_of(0)->bytes[PACK_BYTES - 9] ^= 4;
    restart();
    restart();
    assert_int_equal(unreadable(BLOCKS), 0);
    rig_close(&r);
}

/* The files of release 0.5, with PER_LOG + 1 blocks and the deletion of the second one. */
static void test_the_format_without_stamps_opens(void **state)
{
    static const char *const names[] = {"pack-00000005", "log-2"};
    static uint8_t bytes[LOG_BYTES];
    char path[512];

    (void)state;
    up(0);
    fake_disk_vanish(&r.f);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof path, DFS_TESTS_DIR "/golden/packs/%s", names[i]);
        FILE *file = fopen(path, "rb");

        assert_non_null(file);
        fake_disk_put(&r.f, names[i], bytes, fread(bytes, 1, sizeof bytes, file));
        assert_int_equal(fclose(file), 0);
    }
    rig_restart(&r, true);
    rig_join(&r);
    assert_int_equal(unreadable(PER_LOG + 1), 1u << 1);
    restart(); /* now the logs have stamps */
    assert_int_equal(audit(0, DFS_OK), 1);
    purge(2);
    assert_false(is_on_disk(1) || is_on_disk(2));
    assert_string_equal(file_of(0)->name, names[0]);
    assert_int_equal(unreadable(PER_LOG + 1), 3u << 1);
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
        cmocka_unit_test(test_erasing_writes_only_the_dead_record_and_only_once),
        cmocka_unit_test(test_a_start_resumes_erasing),
        cmocka_unit_test(test_a_block_whose_deletion_failed_is_erased_by_a_rewrite),
        cmocka_unit_test(test_a_record_that_is_not_where_it_was_is_not_overwritten),
        cmocka_unit_test(test_an_erased_pack_does_not_keep_deletions_forever),
        cmocka_unit_test(test_dead_bytes_stay_until_space_is_short),
        cmocka_unit_test(test_a_rewrite_keeps_blocks_whose_entries_were_damaged_since_the_start),
        cmocka_unit_test(test_a_rewrite_waits_for_an_unreadable_pack),
        cmocka_unit_test(test_rewrites_slow_down_while_no_pack_can_be_removed),
        cmocka_unit_test(test_a_check_of_all_blocks_drops_each_file_from_the_cache_once),
        cmocka_unit_test(test_an_audit_has_damaged_files_rewritten),
        cmocka_unit_test(test_an_audit_fails_while_the_damage_stays),
        cmocka_unit_test(test_foreign_packs_only_add_blocks),
        cmocka_unit_test(test_a_whole_foreign_store_is_imported_without_its_deleted_blocks),
        cmocka_unit_test(test_a_pack_without_headers_is_read_by_its_first_entry),
        cmocka_unit_test(test_the_format_without_stamps_opens),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
