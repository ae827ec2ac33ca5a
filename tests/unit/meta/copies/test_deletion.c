/* When orphans and surplus replicas must not be deleted. */
#include "core/meta/copies/rejected.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/failover/writable.h"
#include "core/meta/persist/following.h"
#include "core/wire/version.h"
#include "tests/support/nodes_test.h"

#define KEEP_NS (100 * DFS_SECONDS)

/* Puts a block without a file on node 0. The epoch with this mark has drawn its file id. */
static struct dfs_w_block leave_block(uint64_t mark, uint32_t number)
{
    struct nrig_block block = nrig_block(&r, number, 0);

    if (mark != META_MARK_NONE)
        meta_epochs_sign_file(mark, &block.block.file);
    nrig_put(&r, 0, &block, false);
    return block.block;
}

/* Node 0 sends its inventory. */
static void tell(void)
{
    nrig_break(&r, 0);
    nrig_up(&r, 0);
    nrig_live(&r, 3 * I);
}

static void start(void)
{
    r.config.lost_keep_ns = KEEP_NS;
    nrig_start(&r);
    nrig_up_all(&r, 4);
}

static void blocks_of_an_earlier_epoch_are_kept_in_time_served(void **state)
{
    struct dfs_w_block blocks[2];

    (void)state;
    start();
    blocks[0] = leave_block(r.meta->mark, 50);
    blocks[1] = leave_block(META_MARK_NONE, 51); /* of a journal without marks */
    nrig_restart(&r);
    nrig_up_all(&r, 4);
    r.nodes[0].rejoins = true;
    nrig_live(&r, KEEP_NS / 2);
    assert_true(nrig_has(&r, 0, &blocks[0]));
    assert_true(nrig_has(&r, 0, &blocks[1]));
    nrig_live(&r, KEEP_NS / 2 + 2 * META_SERVED_EVERY_NS); /* metadata checks once a minute */
    assert_false(nrig_has(&r, 0, &blocks[0]));
    assert_false(nrig_has(&r, 0, &blocks[1]));
}

/* With a count of zero, the metadata server would not ask for the inventory that finds the orphan again. */
static void deleting_a_file_does_not_reduce_the_count_of_orphans(void **state)
{
    static const uint16_t on_0[] = {0};
    struct dfs_w_block orphan;

    (void)state;
    start();
    (void)nrig_commit(&r, 1, 1, on_0, 1);
    orphan = leave_block(META_MARK_NONE, 51);
    tell();
    r.nodes[0].rejoins = true;
    nrig_delete(&r, 0);
    nrig_live(&r, 3 * I);
    assert_int_equal(r.nodes[0].blocks_count, 1);
    nrig_live(&r, KEEP_NS + 2 * META_SERVED_EVERY_NS);
    assert_false(nrig_has(&r, 0, &orphan));
}

/* A million such blocks must not make a data server join again and again. */
static void blocks_that_stay_cause_no_new_inventory(void **state)
{
    uint64_t joins;

    (void)state;
    r.config.bounds.strays = 10;
    start();
    for (uint32_t i = 0; i < 200; i++)
        (void)leave_block(UINT64_C(0x1234) << 32, 100 + i);
    tell();
    joins = r.meta->counters.joins;
    r.nodes[0].rejoins = true;
    nrig_live(&r, 2 * META_SERVED_EVERY_NS + I);
    assert_int_equal(r.meta->counters.joins, joins);
    assert_int_equal(r.nodes[0].removals, 0);
}

/* Node 3 has a surplus copy, beside nodes 0 to 2. Its removal is ordered, and the order waits. */
static meta_block_no order_one_away(void)
{
    static const uint16_t on_0123[] = {0, 1, 2, 3};
    struct meta_kept kept = {.count = 3, .nodes = {0, 1, 2}};
    meta_block_no number;
    struct dfs_block_id id;

    start();
    r.nodes[4].up = false;
    r.meta->safety->safe_mode = true;
    r.meta->safety->until = DFS_NEVER;
    (void)nrig_commit(&r, 1, 3, on_0123, 4);
    number = nrig_block_no(&r, 0, 0);
    meta_block_id(r.meta, number, &id);
    for (unsigned i = 0; i < 3; i++)
        kept.incarnations[i] = r.nodes[i].incarnation;
    meta_blockmap_flags(r.meta->map, meta_blockmap_find(r.meta->map, number, 3), META_COPY_EXCESS, 0);
    meta_removal_add_excess(r.meta, meta_node_at(r.meta, 3), &id, &kept);
    return number;
}

static void send_orders(void)
{
    r.meta->safety->safe_mode = false;
    nrig_live(&r, I);
}

static void assert_counts_again(meta_block_no number)
{
    assert_int_equal(r.nodes[3].removals_of[DFS_REMOVE_EXCESS], 0);
    assert_int_equal(
        meta_blockmap_copy(r.meta->map, meta_blockmap_find(r.meta->map, number, 3))->flags & META_COPY_EXCESS, 0);
}

static void a_surplus_copy_stays_when_another_one_is_gone(void **state)
{
    meta_block_no number;

    (void)state;
    number = order_one_away();
    r.nodes[1].dead = true;
    nrig_live(&r, 2 * I); /* SUSPECT is enough */
    send_orders();
    assert_counts_again(number);
}

static void a_surplus_copy_stays_when_a_reader_rejects_another_one(void **state)
{
    const meta_block_no number = order_one_away();

    (void)state;
    meta_rejected_report(r.meta, meta_blockmap_find(r.meta->map, number, 1));
    send_orders();
    assert_counts_again(number);
}

static void a_surplus_copy_stays_when_another_one_is_drained(void **state)
{
    const struct dfs_m_drain drain = {.node = r.nodes[1].id, .on = true};
    meta_block_no number;

    (void)state;
    number = order_one_away();
    fake_receive(&r.f, nrig_client(&r, "a:/"), 3, DFS_MSG_DRAIN, &drain, NULL, 0);
    fake_disk_run(&r.f);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_DRAINING);
    send_orders();
    assert_counts_again(number);
}

/* As many servers refuse as accept, so nothing is changed or deleted. */
static void no_change_is_made_while_too_few_servers_accept_the_journal(void **state)
{
    struct dfs_m_join join = {.is_extended = true,
                              .least = 1,
                              .most = DFS_PROTOCOL_MOST,
                              .journal_seen = UINT64_C(99) << 40 | 1,
                              .mark_seen = 77};

    (void)state;
    start();
    for (unsigned n = 0; n < 4; n++)
        meta_node_at(r.meta, (uint16_t)n)->has_past = n < 2;
    for (uint8_t i = 0; i < 2; i++) {
        assert_null(meta_no_changes_now(r.meta));
        join.node.bytes[0] = i;
        assert_false(meta_following_admit(r.meta, &join));
    }
    assert_non_null(meta_no_changes_now(r.meta)); /* two of two refuse; empty stores do not count */
    assert_true(meta_deletions_are_held(r.meta));
    join.accept = 1; /* an operator has accepted the journal at that data server */
    assert_true(meta_following_admit(r.meta, &join));
    assert_null(meta_no_changes_now(r.meta));
    join.accept = 0;
    join.node.bytes[0] = 0;
    assert_true(meta_following_admit(r.meta, &join)); /* now the mark counts as cut off */
}

/* All of them may have seen a newer journal: this one may be a restored backup. */
static void after_a_start_no_change_is_made_before_half_have_joined(void **state)
{
    (void)state;
    start();
    nrig_restart(&r);
    assert_non_null(meta_no_changes_now(r.meta));
    for (unsigned n = 0; n < 2; n++) {
        nrig_up(&r, n);
        meta_node_at(r.meta, (uint16_t)n)->has_past = true;
    }
    nrig_live(&r, I / 2);
    assert_null(meta_no_changes_now(r.meta));
}

/* A drain keeps such a cursor. It must not step from one replica of the file onto a forgotten one. */
static void cursors_leave_all_replicas_of_an_expired_file(void **state)
{
    static const uint16_t on_0[] = {0};
    struct meta_copy_cursor cursors[3] = {0};

    (void)state;
    start();
    const uint32_t file = nrig_commit(&r, 3, 1, on_0, 1);

    for (size_t i = 0; i < 3; i++) {
        dfs_list_init(&cursors[i].link);
        meta_copy_cursor_open(r.meta, &cursors[i], 0);
        if (i > 0)
            cursors[i].at = meta_blockmap_copy(r.meta->map, cursors[i - 1].at)->node_next;
        assert_int_not_equal(cursors[i].at, 0);
    }
    nrig_delete(&r, file);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(cursors[i].at, 0);
        meta_copy_cursor_close(&cursors[i]);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(blocks_of_an_earlier_epoch_are_kept_in_time_served, set_up, tear_down),
        cmocka_unit_test_setup_teardown(deleting_a_file_does_not_reduce_the_count_of_orphans, set_up, tear_down),
        cmocka_unit_test_setup_teardown(blocks_that_stay_cause_no_new_inventory, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_surplus_copy_stays_when_another_one_is_gone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_surplus_copy_stays_when_a_reader_rejects_another_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_surplus_copy_stays_when_another_one_is_drained, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_change_is_made_while_too_few_servers_accept_the_journal, set_up, tear_down),
        cmocka_unit_test_setup_teardown(after_a_start_no_change_is_made_before_half_have_joined, set_up, tear_down),
        cmocka_unit_test_setup_teardown(cursors_leave_all_replicas_of_an_expired_file, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
