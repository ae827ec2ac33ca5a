/* Replicas that a reader could not decrypt are replaced, but a false report never costs a block its redundancy. */
#include "tests/support/nodes_test.h"

#include "core/meta/copies/rejected.h"
#include "core/meta/admin/checks.h"
#include "core/meta/tree/read.h"

static uint32_t file;

static void up(void)
{
    nrig_start(&r);
    nrig_up_all(&r, 4);
    file = nrig_commit(&r, 1, 3, on_012, 3);
    meta_blockmap_block(r.meta->map, nrig_block_no(&r, file, 0))->file->flags |= META_FILE_SEALED;
}

static void reject(uint16_t node)
{
    const meta_block_no block = nrig_block_no(&r, file, 0);

    meta_rejected_report(r.meta, meta_blockmap_find(r.meta->map, block, node));
    meta_block_changed(r.meta, block);
}

static uint32_t readable(void)
{
    uint16_t nodes[DFS_REPLICAS_MAX];

    return meta_block_readable(r.meta, nrig_block_no(&r, file, 0), nodes);
}

static void note_check(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *words)
{
    (void)node, (void)words;
    *(bool *)ctx = *(bool *)ctx || check == META_CHECK_REJECTED_REPLICAS;
}

static bool status_warns(void)
{
    bool warns = false;

    meta_checks(r.meta, note_check, &warns);
    return warns;
}

static void a_rejected_replica_is_removed_only_after_its_replacement(void **state)
{
    (void)state;
    up();
    r.nodes[1].copy_status = DFS_UNAVAILABLE;
    r.nodes[2].copy_status = DFS_UNAVAILABLE;
    reject(0);
    nrig_live(&r, META_REJECTED_WAIT_NS + 10 * I);
    assert_true(r.nodes[1].copies + r.nodes[2].copies > 0);
    assert_int_equal(r.nodes[0].copies + r.nodes[0].removals, 0);
    assert_int_equal(readable(), 3);
    r.nodes[1].copy_status = DFS_OK;
    r.nodes[2].copy_status = DFS_OK;
    nrig_live(&r, 120 * I);
    assert_int_equal(r.nodes[0].blocks_count, 0);
    assert_int_equal(nrig_copies(&r, file, 0), 3);
    assert_false(status_warns());
    nrig_assert_quiet(&r);
}

static void nothing_is_replaced_when_all_replicas_are_rejected(void **state)
{
    (void)state;
    up();
    for (uint16_t node = 0; node < 3; node++) {
        reject(node);
        nrig_live(&r, I);
    }
    nrig_live(&r, 60 * I);
    for (unsigned node = 0; node < 3; node++)
        assert_int_equal(r.nodes[node].copies + r.nodes[node].removals, 0);
    assert_int_equal(r.meta->map->closed_count, 3);
    assert_true(status_warns());
    assert_int_equal(readable(), 3);
}

static void rejected_replicas_are_copied_when_the_last_other_one_is_gone(void **state)
{
    (void)state;
    up();
    r.nodes[2].copy_status = DFS_UNAVAILABLE;
    reject(0);
    reject(1);
    nrig_live(&r, META_REJECTED_WAIT_NS + I);
    r.nodes[2].dead = true;
    nrig_live(&r, 120 * I);
    assert_int_equal(r.nodes[3].blocks_count, 1);
    assert_int_equal(r.nodes[0].removals + r.nodes[1].removals, 0);
    assert_int_equal(r.meta->map->closed_count, 3); /* the new one has the same bytes */
    nrig_assert_quiet(&r);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_rejected_replica_is_removed_only_after_its_replacement),
        TEST(nothing_is_replaced_when_all_replicas_are_rejected),
        TEST(rejected_replicas_are_copied_when_the_last_other_one_is_gone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
