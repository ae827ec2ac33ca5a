/* Surplus replicas, which are removed only after the others were read, and blocks without a file. */
#include "tests/support/nodes_test.h"

static const uint16_t on_0123[] = {0, 1, 2, 3};

/* Starts `count` nodes and a file of `blocks` blocks with four copies, one more than wanted. */
static void start_with_excess(unsigned count, uint32_t blocks)
{
    nrig_start(&r);
    nrig_up_all(&r, count);
    (void)nrig_commit(&r, blocks, 3, on_0123, 4);
}

static uint32_t copies_least(uint32_t blocks)
{
    uint32_t least = NRIG_NODES;

    for (uint32_t i = 0; i < blocks; i++) {
        if (nrig_copies(&r, 0, i) < least)
            least = nrig_copies(&r, 0, i);
    }
    return least;
}

/* One of the copies that should stay is missing, rotten, or its node does not answer. */
static void a_surplus_copy_stays_unless_all_others_are_confirmed(void **state)
{
    (void)state;
    start_with_excess(4, 10);
    r.nodes[0].slow = true;
    nrig_live(&r, 40 * I);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_TRIMMED), 0);
    assert_in_range(r.meta->counters.trims_given_up, 10, 1000);
    assert_int_equal(copies_least(10), 4);
    nrig_assert_sound(&r);
    r.nodes[0].slow = false;
    r.nodes[0].verify_status = DFS_BLOCK_CORRUPT;
    nrig_live(&r, 60 * I);
    /* The bad copies of node 0 that were read are removed; each block has three left. */
    assert_in_range(r.nodes[0].removals_of[DFS_REMOVE_BAD], 1, 10);
    for (uint32_t i = 0; i < 10; i++)
        assert_int_equal(nrig_copies(&r, 0, i), 3);
    nrig_assert_quiet(&r);
}

/* Reports of readers ------------------------------------------------------------------------------------- */

static void start_with_file(unsigned count, uint32_t blocks)
{
    nrig_start(&r);
    nrig_up_all(&r, count);
    (void)nrig_commit(&r, blocks, 3, on_012, 3);
    nrig_live(&r, I);
}

/* Orphans ------------------------------------------------------------------------------------------------ */

/* Only the first unknown blocks of an inventory were kept. */
static void unknown_blocks_beyond_the_limit_are_found_by_the_next_inventory(void **state)
{
    struct dfs_meta_accounting account;

    (void)state;
    r.config.bounds.strays = 2;
    start_with_file(4, 1);
    for (uint32_t i = 0; i < 7; i++) {
        const struct nrig_block block = nrig_block(&r, 77, i);

        nrig_put(&r, 0, &block, false);
    }
    r.nodes[0].boot.bytes[9]++;
    r.nodes[0].rejoins = true;
    nrig_break(&r, 0);
    nrig_up(&r, 0);
    dfs_meta_account(r.meta, &account);
    assert_int_equal(account.removals_waiting, 2 + 1); /* and the ones that are not known yet */
    nrig_live(&r, 30 * I);
    assert_int_equal(r.nodes[0].removals_of[DFS_REMOVE_ORPHAN], 7);
    assert_int_equal(r.nodes[0].blocks_count, 1);
    dfs_meta_account(r.meta, &account);
    assert_int_equal(account.removals_waiting, 0);
    nrig_assert_quiet(&r);
}

/* The unknown blocks belong to a running upload, so there is nothing to remove. The next inventory is asked for after a
 * pause. */
static void unknown_blocks_beside_an_upload_are_found_after_a_pause(void **state)
{
    (void)state;
    r.config.bounds.strays = 1;
    start_with_file(4, 1);
    r.nodes[0].rejoins = true;
    const uint64_t before = r.meta->counters.inventories;

    meta_removals_recall_later(r.meta, meta_node_at(r.meta, 0));
    fake_tick(&r.f);
    nrig_live(&r, 4 * I);
    assert_int_equal(r.meta->counters.inventories, before);
    nrig_live(&r, 2 * I);
    assert_int_equal(r.meta->counters.inventories, before + 1);
    nrig_assert_quiet(&r);
}

/* An order to remove an orphan is checked again when it is sent. */
static void an_orphan_that_was_committed_meanwhile_is_adopted(void **state)
{
    const uint16_t on_12[] = {1, 2};
    struct nrig_block block;

    (void)state;
    start_with_file(4, 1);
    r.meta->safety->safe_mode = true; /* orders wait */
    r.meta->safety->until = DFS_NEVER;
    block = nrig_block(&r, 1, 0);
    nrig_put(&r, 0, &block, true);
    assert_int_equal(r.meta->removals->count, 1);
    (void)nrig_commit(&r, 1, 2, on_12, 2);
    meta_safety_release(r.meta);
    fake_tick(&r.f);
    nrig_live(&r, I);
    assert_int_equal(r.nodes[0].removals, 0);
    assert_int_equal(meta_blockmap_block(r.meta->map, nrig_block_no(&r, 1, 0))->copies_count, 3);
    nrig_live(&r, 30 * I);
    assert_int_equal(nrig_copies(&r, 1, 0), 2);
    nrig_assert_quiet(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_surplus_copy_stays_unless_all_others_are_confirmed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(unknown_blocks_beyond_the_limit_are_found_by_the_next_inventory, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(unknown_blocks_beside_an_upload_are_found_after_a_pause, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_orphan_that_was_committed_meanwhile_is_adopted, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
