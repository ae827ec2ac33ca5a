/* Unreadable replicas, commits with too few replicas, and many random failures together. */
#include "tests/support/nodes_test.h"

#include <stdlib.h>

static void start(unsigned count, uint32_t blocks)
{
    nrig_start(&r);
    nrig_up_all(&r, count);
    (void)nrig_commit(&r, blocks, 3, on_012, 3);
    nrig_live(&r, I);
}

static void assert_whole(uint32_t file, uint32_t blocks)
{
    for (uint32_t i = 0; i < blocks; i++)
        assert_in_range(nrig_copies(&r, file, i), 3, NRIG_NODES);
}

static void all_slow(bool slow)
{
    for (unsigned n = 0; n < NRIG_NODES; n++)
        r.nodes[n].slow = slow;
}

/* `reason`: 0, or DFS_IO for an unreadable copy. */
static void send_bad(unsigned n, uint32_t file, uint32_t index, enum dfs_status reason)
{
    const struct nrig_block block = nrig_block(&r, file, index);
    struct dfs_w_change change = {
        .kind = DFS_CHANGE_BAD, .block = block.block, .length_bytes = block.length_bytes, .crc32c = reason};
    const struct dfs_m_block_events events = {.first = ++r.nodes[n].change, .changes = &change, .changes_count = 1};

    for (uint32_t i = 0; i < r.nodes[n].blocks_count; i++)
        r.nodes[n].blocks[i].bad |= r.nodes[n].blocks[i].block.index == index;
    nrig_send(&r, n, DFS_MSG_BLOCK_EVENTS, &events);
}

/* All disks refuse reads for a while. No copy is removed, no block is lost, and readable copies count again. */
static void copies_that_cannot_be_read_are_not_removed(void **state)
{
    (void)state;
    start(5, 1);
    const struct nrig_block block = nrig_block(&r, 0, 0);

    all_slow(true); /* so that all copies are reported before any is replaced */
    for (unsigned n = 0; n < 3; n++)
        send_bad(n, 0, 0, DFS_IO);
    nrig_live(&r, I);
    all_slow(false);
    nrig_live(&r, 100 * I);
    for (unsigned n = 0; n < 5; n++)
        assert_int_equal(r.nodes[n].removals, 0);
    assert_int_equal(r.meta->repair->lost, 0);
    assert_int_equal(r.meta->repair->one_copy, 1);
    for (unsigned n = 0; n < 3; n++) {
        nrig_take(&r, n, 0, true);
        nrig_put(&r, n, &block, true);
    }
    nrig_live(&r, 5 * I);
    assert_whole(0, 1);
    nrig_assert_quiet(&r);
}

static void a_commit_with_fewer_copies_queues_the_rest(void **state)
{
    (void)state;
    r.config.repair_grace_ns = 100 * I;
    start(4, 1);
    (void)nrig_commit(&r, 5, 3, on_012, 2);
    nrig_live(&r, 3 * I);
    assert_whole(1, 5);
    nrig_assert_quiet(&r);
}

/* Random failures in any order: the state is consistent at every moment, and all blocks have their copies at the
 * end. */
static uint64_t storm_seed;

static uint32_t draw(uint32_t below)
{
    storm_seed = storm_seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)(storm_seed >> 33) % below;
}

static void storm_event(uint32_t files)
{
    const unsigned n = draw(8);
    struct nrig_node *node = &r.nodes[n];
    unsigned dead = 0;

    for (unsigned i = 0; i < 8; i++)
        dead += !r.nodes[i].up || r.nodes[i].dead || r.nodes[i].silent;
    switch (draw(10)) {
    case 0: /* dies */
        if (dead < 2) {
            node->dead = true;
            if (draw(2) == 0)
                nrig_break(&r, n);
        }
        break;
    case 1: /* comes back */
        if (node->dead || !node->up) {
            node->dead = false;
            node->boot.bytes[9]++;
            nrig_break(&r, n);
            if (nrig_join(&r, n) == DFS_OK) {
                nrig_tell(&r, n);
                nrig_beat(&r, n);
            }
        }
        break;
    case 2:
        node->silent = dead < 2 && draw(2) == 0;
        break;
    case 3:
        node->slow = draw(3) == 0;
        break;
    case 4:
        node->copy_status = draw(3) == 0 ? DFS_UNAVAILABLE : DFS_OK;
        break;
    case 5:
        if (node->up && !node->dead && node->conn != 0) {
            nrig_break(&r, n);
            (void)nrig_resume(&r, n);
        }
        break;
    case 6: /* a copy rots, if enough others are left */
        if (node->up && !node->dead && node->blocks_count > 0 && nrig_state(&r, n) == DFS_NODE_ACTIVE) {
            const struct dfs_w_block block = node->blocks[draw(node->blocks_count)].block;
            const struct dfs_block_id id = meta_block_of_wire(&block);
            const meta_block_no no = meta_block_find(r.meta, &id);
            unsigned good = 0;

            meta_copy_no c = no == 0 ? 0 : meta_blockmap_first(r.meta->map, no);

            for (; c != 0; c = meta_blockmap_next(r.meta->map, c))
                good += (meta_blockmap_copy(r.meta->map, c)->flags & META_COPY_BAD) == 0;
            if (good >= 3 && dead == 0) {
                struct dfs_w_change change = {
                    .kind = DFS_CHANGE_BAD, .block = block, .length_bytes = 100000 + block.index};
                const struct dfs_m_block_events events = {
                    .first = ++node->change, .changes = &change, .changes_count = 1};

                nrig_send(&r, n, DFS_MSG_BLOCK_EVENTS, &events);
            }
        }
        break;
    case 7:
        node->keeps = draw(2) == 0;
        break;
    case 8:
        if (files > 3 && draw(3) == 0) {
            const uint32_t file = draw(files);
            const struct dfs_id id = nrig_file_id(file);

            if (meta_namespace_file(r.meta->ns, &id) != NULL)
                nrig_delete(&r, file);
        }
        break;
    default:
        r.f.mono += draw(4) == 0 ? 3 * I : 0; /* a stall of metadata itself */
        fake_tick(&r.f);
        break;
    }
}

static void storm_round(uint64_t seed)
{
    const uint32_t files = 6;

    storm_seed = seed;
    r.config.repair_grace_ns = draw(2) * 3 * I;
    r.config.repair_per_source = 1 + draw(3);
    r.config.repair_per_target = 1 + draw(3);
    r.config.repair_total = 1 + draw(12);
    r.config.brake_share_ppb = draw(2) == 0 ? 200000000 : 1000000000;
    r.config.brake_nodes = 2;
    r.config.brake_release_intervals = 10;
    r.config.repair_bandwidth_bytes_per_s = draw(3) == 0 ? 1000000 : 0;
    for (unsigned n = 0; n < 8; n++)
        r.nodes[n].zone[0] = (char)('a' + n % (1 + draw(4)));
    nrig_start(&r);
    nrig_up_all(&r, 8);
    for (uint32_t f = 0; f < files; f++) {
        uint16_t nodes[3];
        const uint16_t first = (uint16_t)draw(8);

        for (uint16_t k = 0; k < 3; k++)
            nodes[k] = (uint16_t)((first + k * (1 + f % 2)) % 8);
        (void)nrig_commit(&r, 1 + draw(12), 3, nodes, 3);
    }
    for (unsigned n = 0; n < 8; n++)
        r.nodes[n].rejoins = true;
    for (unsigned round = 0; round < 60; round++) {
        storm_event(files);
        nrig_live(&r, draw(8) * I / 4 + 1);
        nrig_assert_sound(&r);
    }
    /* No more failures from here on. */
    for (unsigned n = 0; n < 8; n++) {
        struct nrig_node *node = &r.nodes[n];

        node->slow = node->keeps = node->silent = false;
        node->copy_status = DFS_OK;
        if (node->dead || !node->up || nrig_state(&r, n) == DFS_NODE_EVICTED || node->conn == 0) {
            node->dead = false;
            node->boot.bytes[9]++;
            nrig_break(&r, n);
            while (nrig_join(&r, n) != DFS_OK)
                nrig_live(&r, I);
            nrig_tell(&r, n);
            nrig_beat(&r, n);
        }
    }
    nrig_live(&r, 140 * I);
    nrig_assert_quiet(&r);
    assert_int_equal(r.meta->repair->lost, 0);
    for (uint32_t f = 0; f < files; f++) {
        const struct dfs_id id = nrig_file_id(f);
        const struct meta_version *version = meta_namespace_file(r.meta->ns, &id);

        for (uint32_t i = 0; i < 12; i++) {
            if (version == NULL)
                assert_int_equal(nrig_copies(&r, f, i), 0);
            else if (i < version->file.blocks_count)
                assert_int_equal(nrig_copies(&r, f, i), 3);
        }
    }
}

static void after_many_failures_all_blocks_have_their_copies(void **state)
{
    const char *seeds = getenv("STORM_SEEDS"); /* for longer runs by hand */
    const unsigned count = seeds == NULL ? 40 : (unsigned)strtoul(seeds, NULL, 10);
    struct meta_counters sum = {0};

    (void)state;
    for (unsigned seed = 0; seed < count; seed++) {
        print_message("seed %u\n", seed);
        if (seed > 0) {
            nrig_close(&r);
            nrig_init(&r);
        }
        storm_round(seed);
        sum.evictions += r.meta->counters.evictions;
        sum.copies_done += r.meta->counters.copies_done;
        sum.copies_cancelled += r.meta->counters.copies_cancelled;
        sum.trimmed += r.meta->counters.trimmed;
        sum.safe_modes += r.meta->counters.safe_modes;
    }
    /* There were enough failures to prove something. */
    assert_in_range(sum.evictions, count, UINT64_MAX);
    assert_in_range(sum.copies_done, 10 * count, UINT64_MAX);
    assert_in_range(sum.copies_cancelled, count, UINT64_MAX);
    assert_in_range(sum.trimmed, count, UINT64_MAX);
    assert_in_range(sum.safe_modes, 1, UINT64_MAX);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(copies_that_cannot_be_read_are_not_removed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_commit_with_fewer_copies_queues_the_rest, set_up, tear_down),
        cmocka_unit_test_setup_teardown(after_many_failures_all_blocks_have_their_copies, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
