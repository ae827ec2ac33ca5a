/* How a data server becomes a member: JOIN, INVENTORY, BLOCK_EVENTS, RESUME. */
#include "tests/support/nodes_test.h"

static struct meta_node *known(unsigned n)
{
    return meta_node_by_id(r.meta, &r.nodes[n].id);
}

/* Returns the newest STATUS that node n got. */
static enum dfs_status told(unsigned n)
{
    r.nodes[n].status = DFS_STATUS_COUNT;
    nrig_pump(&r);
    return r.nodes[n].status;
}

static void new_process(unsigned n)
{
    r.nodes[n].boot.bytes[9]++;
    nrig_break(&r, n);
}

static void joining_becomes_active_after_inventory_and_heartbeat(void **state)
{
    (void)state;
    assert_int_equal(nrig_join(&r, 0), DFS_OK);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_JOINING);
    nrig_beat(&r, 0);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_JOINING);
    nrig_tell(&r, 0);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);
    assert_true(fake_trace_state(&r.f, "member", "EVICTED", "JOINING", "join"));
    assert_true(fake_trace_state(&r.f, "member", "JOINING", "ACTIVE", "inventory_end"));
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_JOINED), 1);

    nrig_up(&r, 1);
    assert_true(fake_trace_state(&r.f, "member", "JOINING", "ACTIVE", "heartbeat"));
    assert_true(r.nodes[1].incarnation > r.nodes[0].incarnation);
    assert_int_equal(r.nodes[1].acks, 1);
    nrig_assert_quiet(&r);
}

static void joined_is_sent_only_after_the_incarnation_is_synced(void **state)
{
    const struct dfs_m_join join = nrig_join_message(&r, 0);
    struct fake_message in;

    (void)state;
    nrig_connect(&r, 0);
    fake_receive(&r.f, r.nodes[0].conn, 9, DFS_MSG_JOIN, &join, NULL, 0);
    assert_int_equal(fake_sent(&r.f, r.nodes[0].conn).number, 0);
    /* The disk is slow, which does not count as a missed heartbeat. */
    fake_until(&r.f, r.f.mono + 10 * I, false);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_JOINING);
    fake_disk_run(&r.f);
    in = fake_expect(&r.f, r.nodes[0].conn, DFS_MSG_JOINED);
    assert_int_equal(in.request, 9);
    assert_int_equal(in.body->joined.interval_ns, I);
    assert_int_equal(in.body->joined.epoch, r.meta->epoch);
    assert_int_equal(in.body->joined.grant_keys_count, 1);
    assert_int_equal(in.body->joined.journal, 0); /* no file has changed in this epoch */
}

/* Its certificate has expired, or is by another CA: then it comes as a client. */
static void a_data_server_that_is_not_believed_hears_why(void **state)
{
    const struct dfs_peer peer = {.kind = DFS_PEER_CLIENT, .doubt = "certificate has expired"};
    const struct dfs_m_join join = nrig_join_message(&r, 0);
    const dfs_conn conn = fake_accept(&r.f, &peer);
    struct fake_message in;

    (void)state;
    fake_receive(&r.f, conn, 5, DFS_MSG_JOIN, &join, NULL, 0);
    in = fake_expect(&r.f, conn, DFS_MSG_STATUS);
    assert_int_equal(in.request, 5);
    assert_int_equal(in.body->status.status, DFS_DENIED);
    assert_non_null(memmem(in.body->status.words.at, in.body->status.words.count, peer.doubt, strlen(peer.doubt)));
    assert_true(fake_conn_of(&r.f, conn)->closed);
}

/* The newest process wins. The older one is told to stop, and does not take over again. */
static void two_processes_of_one_identity(void **state)
{
    const struct dfs_id first = r.nodes[0].boot;
    dfs_conn old;
    uint64_t incarnation;

    (void)state;
    nrig_up(&r, 0);
    nrig_pump(&r);
    old = r.nodes[0].conn;
    incarnation = r.nodes[0].incarnation;
    r.nodes[0].boot.bytes[9]++;
    r.nodes[0].conn = 0;
    nrig_up(&r, 0);
    assert_true(r.nodes[0].incarnation > incarnation);
    (void)fake_expect(&r.f, old, DFS_MSG_KEYS_UPDATE); /* the probe, which it has not answered */
    assert_int_equal(fake_expect(&r.f, old, DFS_MSG_STATUS).body->status.status, DFS_SUPERSEDED);
    assert_true(fake_conn_of(&r.f, old)->closed);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);

    /* The older process missed that message and comes back, with JOIN and with RESUME. */
    const struct dfs_id second = r.nodes[0].boot;
    const dfs_conn conn = r.nodes[0].conn;
    const uint64_t newest = r.nodes[0].incarnation;

    r.nodes[0].boot = first;
    r.nodes[0].conn = 0;
    assert_int_equal(nrig_join(&r, 0), DFS_SUPERSEDED);
    r.nodes[0].incarnation = incarnation;
    assert_int_equal(nrig_resume(&r, 0), DFS_SUPERSEDED);
    r.nodes[0].boot = second;
    r.nodes[0].conn = conn;
    r.nodes[0].incarnation = newest;
    assert_false(fake_conn_of(&r.f, conn)->closed);
    nrig_live(&r, 5 * I);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);
    assert_int_equal(r.meta->counters.superseded, 2);
}

static void the_same_process_on_a_new_connection_is_not_superseded(void **state)
{
    dfs_conn old;

    (void)state;
    nrig_up(&r, 0);
    nrig_pump(&r);
    old = r.nodes[0].conn;
    r.nodes[0].conn = 0;
    nrig_up(&r, 0);
    assert_true(fake_conn_of(&r.f, old)->closed);
    assert_int_equal(fake_sent(&r.f, old).number, 0);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);
    assert_int_equal(r.meta->counters.superseded, 0);
}

/* Messages of an old connection arrive after those of the next one, from the same process and from one that has
 * died. */
static void late_messages_do_not_replace_newer_ones(void **state)
{
    for (unsigned dead = 0; dead < 2; dead++) {
        (void)state;
        nrig_connect(&r, 0);
        const dfs_conn given_up = r.nodes[0].conn;
        const struct dfs_m_join late = nrig_join_message(&r, 0);

        r.nodes[0].conn = 0;
        r.nodes[0].boot.bytes[9] = (uint8_t)(r.nodes[0].boot.bytes[9] + dead);
        nrig_up(&r, 0);
        const uint64_t incarnation = r.nodes[0].incarnation;
        const struct dfs_m_resume resume = {.cluster = r.config.cluster,
                                            .node = r.nodes[0].id,
                                            .boot = r.nodes[0].boot,
                                            .incarnation = incarnation,
                                            .change = 1000};

        fake_receive(&r.f, given_up, 1, DFS_MSG_JOIN, &late, NULL, 0);
        fake_disk_run(&r.f);
        assert_int_equal(fake_expect(&r.f, given_up, DFS_MSG_STATUS).body->status.status, DFS_STALE_INCARNATION);
        fake_receive(&r.f, given_up, 2, DFS_MSG_RESUME, &resume, NULL, 0);
        assert_int_equal(fake_expect(&r.f, given_up, DFS_MSG_RESUMED).body->resumed.status, DFS_STALE_INCARNATION);
        fake_closed(&r.f, given_up, DFS_OK);
        assert_false(fake_conn_of(&r.f, r.nodes[0].conn)->closed);
        nrig_live(&r, 5 * I);
        assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);
        assert_int_equal(known(0)->member.incarnation, incarnation);
        assert_int_equal(r.meta->counters.superseded, dead); /* correctly, by the running process */
    }
}

/* A joining node must get no copies. */
static void a_joining_node_is_no_target(void **state)
{
    const struct dfs_block_id block = {.file = nrig_file_id(9)};
    uint16_t nodes[DFS_REPLICAS_MAX];

    (void)state;
    nrig_up_all(&r, 2);
    assert_int_equal(nrig_join(&r, 2), DFS_OK);
    nrig_beat(&r, 2);
    assert_int_equal(meta_nodes_placeable(r.meta), 2);
    assert_int_equal(meta_nodes_place(r.meta, &block, 1000, false, 3, NULL, 0, nodes), 2);
    nrig_tell(&r, 2);
    assert_int_equal(meta_nodes_placeable(r.meta), 3);
    assert_int_equal(meta_nodes_place(r.meta, &block, 1000, false, 3, NULL, 0, nodes), 3);
    assert_int_equal(meta_nodes_place(r.meta, &block, 1000, false, 3, nodes, 2, nodes), 1);
    r.nodes[2].fenced = true;
    nrig_beat(&r, 2);
    assert_int_equal(meta_nodes_placeable(r.meta), 2);
    r.nodes[2].fenced = false;
    nrig_beat(&r, 2);
    assert_int_equal(meta_nodes_placeable(r.meta), 3);
    nrig_break(&r, 2);
    assert_int_equal(meta_nodes_placeable(r.meta), 2);
}

/* A lost page, a wrong count or a wrong digest: no copy is removed, and the node joins again. */
static void an_inconsistent_inventory_removes_nothing(void **state)
{
    (void)state;
    nrig_up_all(&r, 3);
    (void)nrig_commit(&r, 150, 3, on_012, 3);
    for (unsigned fault = 0; fault < 4; fault++) {
        struct dfs_w_stored stored[100];
        struct dfs_m_inventory page = {.page = fault == 0 ? 1 : 0, .blocks = stored, .blocks_count = 100};
        struct dfs_m_inventory_end end = {.pages = 1, .count = 100};

        new_process(2);
        assert_int_equal(nrig_join(&r, 2), DFS_OK);
        for (uint32_t i = 0; i < 100; i++) {
            stored[i] = (struct dfs_w_stored){.block = r.nodes[2].blocks[i].block,
                                              .length_bytes = r.nodes[2].blocks[i].length_bytes};
            end.digest ^= dfs_block_digest(&stored[i].block, stored[i].length_bytes);
        }
        end.pages += fault == 1;
        end.count += fault == 2;
        end.digest += fault == 3;
        nrig_send(&r, 2, DFS_MSG_INVENTORY, &page);
        if (fault > 0) {
            assert_int_equal(told(2), DFS_OK);
            nrig_send(&r, 2, DFS_MSG_INVENTORY_END, &end);
        }
        assert_int_equal(told(2), DFS_STALE_INCARNATION);
        assert_int_equal(nrig_state(&r, 2), DFS_NODE_JOINING);
        assert_int_equal(meta_blockmap_node(r.meta->map, known(2)->index).count, 150);
    }
    assert_int_equal(r.meta->counters.inventories_bad, 4);
    /* Marks of the incomplete inventories do not protect blocks that a complete one leaves out. */
    new_process(2);
    nrig_take(&r, 2, 0, false);
    nrig_up(&r, 2);
    assert_int_equal(r.meta->counters.inventory_missing, 1);
    assert_int_equal(meta_blockmap_node(r.meta->map, known(2)->index).count, 149);
    nrig_live(&r, 5 * I);
    nrig_assert_quiet(&r);
}

static struct dfs_w_change change_of(enum dfs_change kind, const struct nrig_block *block)
{
    return (struct dfs_w_change){
        .kind = (uint8_t)kind, .block = block->block, .length_bytes = block->length_bytes, .crc32c = block->crc32c};
}

/* The inventory has the state of change N. Later changes are applied on top of it, in whatever order the two arrive. */
static void changes_before_the_end_of_the_inventory_are_kept(void **state)
{
    const uint16_t on_01[] = {0, 1};
    struct dfs_m_inventory_end end = {.change = 2};
    struct nrig_block block;
    struct dfs_w_change changes[3];
    struct dfs_m_block_events events = {.first = 2, .changes = changes, .changes_count = 3};

    (void)state;
    nrig_up_all(&r, 2);
    (void)nrig_commit(&r, 3, 2, on_01, 2);
    assert_int_equal(nrig_join(&r, 2), DFS_OK);
    block = nrig_block(&r, 0, 0);
    changes[0] = change_of(DFS_CHANGE_ADDED, &block); /* number 2: the inventory already shows that the block is gone */
    block = nrig_block(&r, 0, 1);
    changes[1] = change_of(DFS_CHANGE_ADDED, &block);
    block = nrig_block(&r, 0, 2);
    changes[2] = change_of(DFS_CHANGE_ADDED, &block);
    nrig_send(&r, 2, DFS_MSG_BLOCK_EVENTS, &events);
    assert_int_equal(meta_blockmap_node(r.meta->map, known(2)->index).count, 0);
    nrig_send(&r, 2, DFS_MSG_INVENTORY_END, &end);
    assert_int_equal(told(2), DFS_OK);
    assert_int_equal(known(2)->report.applied, 4);
    assert_int_equal(meta_blockmap_node(r.meta->map, known(2)->index).count, 2);
    nrig_assert_sound(&r);
}

/* Repeated and reordered changes must be applied once. */
static void changes_are_applied_once_and_without_gaps(void **state)
{
    const uint16_t on_01[] = {0, 1};
    struct nrig_block block;
    struct dfs_w_change change;
    struct dfs_m_block_events events = {.first = 1, .changes = &change, .changes_count = 1};

    (void)state;
    nrig_up_all(&r, 3);
    (void)nrig_commit(&r, 2, 3, on_01, 2);
    block = nrig_block(&r, 0, 0);
    change = change_of(DFS_CHANGE_ADDED, &block);
    nrig_send(&r, 2, DFS_MSG_BLOCK_EVENTS, &events);
    nrig_send(&r, 2, DFS_MSG_BLOCK_EVENTS, &events); /* sent again after a RESUME */
    assert_int_equal(known(2)->report.applied, 1);
    assert_int_equal(known(2)->report.blocks, 1);
    change.kind = DFS_CHANGE_REMOVED;
    events.first = 2;
    nrig_send(&r, 2, DFS_MSG_BLOCK_EVENTS, &events);
    assert_int_equal(known(2)->report.digest, 0);
    assert_int_equal(meta_blockmap_node(r.meta->map, known(2)->index).count, 0);
    events.first = 4;
    nrig_send(&r, 2, DFS_MSG_BLOCK_EVENTS, &events);
    assert_int_equal(told(2), DFS_STALE_INCARNATION);
    assert_int_equal(known(2)->report.applied, 2);
    assert_int_equal(nrig_resume(&r, 2), DFS_STALE_INCARNATION); /* it must join again */
    events.first = 0;
    nrig_break(&r, 2);
    nrig_up(&r, 2);
    nrig_send(&r, 2, DFS_MSG_BLOCK_EVENTS, &events);
    assert_true(fake_conn_of(&r.f, r.nodes[2].conn)->closed); /* numbers begin with 1 */
}

static void other_bytes_under_a_block_s_name_are_a_bad_copy(void **state)
{
    const uint16_t on_01[] = {0, 1};
    struct nrig_block block;

    (void)state;
    nrig_up_all(&r, 4);
    (void)nrig_commit(&r, 2, 2, on_01, 2);
    block = nrig_block(&r, 0, 0);
    block.crc32c ^= 1;
    nrig_put(&r, 2, &block, true);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 1);
    block = nrig_block(&r, 0, 1);
    block.length_bytes++;
    nrig_put(&r, 3, &block, false);
    new_process(3);
    nrig_up(&r, 3);
    assert_int_equal(fake_traces(&r.f, DFS_TRACE_BLOCK_BAD), 2);
    nrig_live(&r, 5 * I);
    assert_int_equal(r.nodes[2].removals_of[DFS_REMOVE_BAD] + r.nodes[3].removals_of[DFS_REMOVE_BAD], 2);
    nrig_assert_quiet(&r);
}

static void a_resume_goes_on_where_changes_were_applied(void **state)
{
    (void)state;
    nrig_up_all(&r, 4);
    (void)nrig_commit(&r, 3, 3, on_012, 3);
    nrig_break(&r, 1);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_SUSPECT);
    assert_int_equal(nrig_resume(&r, 1), DFS_OK);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_ACTIVE);
    assert_true(fake_trace_state(&r.f, "member", "SUSPECT", "ACTIVE", "resume"));

    /* This also works while the old connection still seems to be open. */
    const dfs_conn old = r.nodes[1].conn;

    assert_int_equal(nrig_resume(&r, 1), DFS_OK);
    assert_true(fake_conn_of(&r.f, old)->closed);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_ACTIVE);

    r.nodes[1].incarnation++;
    assert_int_equal(nrig_resume(&r, 1), DFS_STALE_INCARNATION);
    r.nodes[1].incarnation--;
    r.nodes[1].boot.bytes[9]++;
    assert_int_equal(nrig_resume(&r, 1), DFS_SUPERSEDED);
    assert_int_equal(nrig_resume(&r, 3), DFS_OK);
    assert_int_equal(nrig_resume(&r, 5), DFS_STALE_INCARNATION); /* it never joined */

    /* A node without a complete inventory must join again, because the missing pages would never be sent. */
    assert_int_equal(nrig_join(&r, 4), DFS_OK);
    nrig_break(&r, 4);
    assert_int_equal(nrig_resume(&r, 4), DFS_STALE_INCARNATION);
    assert_int_equal(nrig_state(&r, 4), DFS_NODE_JOINING);
}

static void messages_of_a_node_before_its_join_are_ignored(void **state)
{
    struct dfs_w_change change = {.kind = DFS_CHANGE_ADDED, .block = {.generation = 1}};
    const struct dfs_m_block_events events = {.first = 1, .changes = &change, .changes_count = 1};
    const struct dfs_m_inventory_end end = {.pages = 0};
    const struct dfs_m_leave leave = {.incarnation = 1};

    (void)state;
    nrig_connect(&r, 0);
    nrig_send(&r, 0, DFS_MSG_BLOCK_EVENTS, &events);
    assert_int_equal(told(0), DFS_STALE_INCARNATION);
    nrig_send(&r, 0, DFS_MSG_INVENTORY_END, &end);
    assert_int_equal(told(0), DFS_STALE_INCARNATION);
    nrig_send(&r, 0, DFS_MSG_LEAVE, &leave);
    assert_int_equal(told(0), DFS_STALE_INCARNATION);
    nrig_up(&r, 0);
    nrig_send(&r, 0, DFS_MSG_INVENTORY_END, &end); /* a second end is invalid */
    assert_int_equal(told(0), DFS_STALE_INCARNATION);
    nrig_send(&r, 0, DFS_MSG_LEAVE, &leave);
    if (r.nodes[0].incarnation != 1)
        assert_int_equal(told(0), DFS_STALE_INCARNATION);
}

static void incarnations_grow_over_restarts_of_metadata(void **state)
{
    uint64_t newest;

    (void)state;
    nrig_up_all(&r, 3);
    newest = r.nodes[2].incarnation;
    for (unsigned i = 0; i < 3; i++) {
        nrig_restart(&r);
        nrig_up(&r, 1);
        assert_true(r.nodes[1].incarnation > newest);
        newest = r.nodes[1].incarnation;
    }
    assert_int_equal(r.meta->nodes->count, 3);
}

static void keys_change_and_both_are_accepted(void **state)
{
    struct dfs_w_receipt receipt;
    struct fake_message in;
    uint16_t node;

    (void)state;
    nrig_up_all(&r, 1);
    receipt = (struct dfs_w_receipt){.block = {.file = nrig_file_id(1), .generation = 1},
                                     .length_bytes = 5,
                                     .node = r.nodes[0].id,
                                     .incarnation = r.nodes[0].incarnation,
                                     .key_id = 1};
    dfs_receipt_sign(&receipt, &r.nodes[0].grant_mac);
    assert_true(meta_nodes_receipt_check(r.meta, &receipt, meta_nodes_key_oldest(r.meta), &node));
    meta_key_rotate(r.meta);
    fake_tick(&r.f);
    fake_disk_run(&r.f);
    in = fake_expect(&r.f, r.nodes[0].conn, DFS_MSG_KEYS_UPDATE);
    assert_int_equal(in.body->keys_update.grant_keys_count, 2);
    assert_int_equal(in.body->keys_update.grant_keys[1].key_id, 2);
    assert_int_equal(meta_nodes_key_id(r.meta), 1); /* it signs nothing before all nodes have it */
    nrig_live(&r, I);
    assert_int_equal(meta_nodes_key_id(r.meta), 2);
    assert_true(meta_nodes_receipt_check(r.meta, &receipt, meta_nodes_key_oldest(r.meta), &node));
    receipt.length_bytes++;
    assert_false(meta_nodes_receipt_check(r.meta, &receipt, meta_nodes_key_oldest(r.meta), &node));
    receipt.length_bytes--;
    meta_key_rotate(r.meta);
    fake_tick(&r.f);
    fake_disk_run(&r.f);
    nrig_live(&r, I);
    assert_false(meta_nodes_receipt_check(r.meta, &receipt, meta_nodes_key_oldest(r.meta),
                                          &node)); /* two keys are accepted, not three */

    /* A receipt of an older incarnation has a valid tag by that incarnation's key. The commit must therefore check the
     * incarnation itself. */
    nrig_restart(&r);
    assert_int_equal(meta_nodes_key_id(r.meta), 3);
    receipt.key_id = 3;
    struct dfs_key key;
    struct dfs_mac mac = {0};

    dfs_node_key_derive(&r.config.root, &receipt.node, receipt.incarnation, 3, &key);
    dfs_mac_init(&mac, &key);
    dfs_receipt_sign(&receipt, &mac);
    dfs_mac_close(&mac);
    nrig_up(&r, 0);
    assert_true(meta_nodes_receipt_check(r.meta, &receipt, meta_nodes_key_oldest(r.meta), &node));
    assert_false(meta_nodes_is_present(r.meta, node, receipt.incarnation));
    assert_true(meta_nodes_is_present(r.meta, node, r.nodes[0].incarnation));
}

/* The block had no file when the page named it, and was committed before the end of the inventory. It is a copy, not an
 * orphan. */
static void blocks_committed_during_the_inventory_are_added(void **state)
{
    struct nrig_block block = nrig_block(&r, 0, 0);

    (void)state;
    for (unsigned pass = 0; pass < 2; pass++) {
        const uint32_t length =
            /* the second time with another length, so it is no copy of this block */
            block.length_bytes + (pass == 0 ? 0 : 1);
        struct dfs_w_stored stored = {.block = block.block, .length_bytes = length};
        const struct dfs_m_inventory page = {.blocks = &stored, .blocks_count = 1};
        const struct dfs_m_inventory_end end = {
            .pages = 1, .count = 1, .digest = dfs_block_digest(&block.block, length)};
        const uint16_t on_12[] = {1, 2};

        nrig_up(&r, 1);
        nrig_up(&r, 2);
        assert_int_equal(nrig_join(&r, 0), DFS_OK);
        nrig_send(&r, 0, DFS_MSG_INVENTORY, &page);
        (void)nrig_commit(&r, 1, 3, on_12, 2);
        nrig_send(&r, 0, DFS_MSG_INVENTORY_END, &end);
        nrig_beat(&r, 0);
        fake_pass(&r.f, I / 10);
        assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);
        assert_int_equal(r.meta->counters.orphans, 0);
        assert_int_equal(r.meta->counters.copies_bad, pass);
        assert_int_equal(meta_blockmap_block(r.meta->map, nrig_block_no(&r, 0, 0))->copies_count, 3);
        assert_int_equal(meta_block_good(meta_blockmap_block(r.meta->map, nrig_block_no(&r, 0, 0))), 3 - pass);
        nrig_assert_sound(&r);
        if (pass == 0) {
            nrig_close(&r);
            nrig_init(&r);
            nrig_start(&r);
        }
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(blocks_committed_during_the_inventory_are_added, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(joining_becomes_active_after_inventory_and_heartbeat, set_up_started,
                                        tear_down),
        cmocka_unit_test_setup_teardown(joined_is_sent_only_after_the_incarnation_is_synced, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(a_data_server_that_is_not_believed_hears_why, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(two_processes_of_one_identity, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(the_same_process_on_a_new_connection_is_not_superseded, set_up_started,
                                        tear_down),
        cmocka_unit_test_setup_teardown(late_messages_do_not_replace_newer_ones, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(a_joining_node_is_no_target, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(an_inconsistent_inventory_removes_nothing, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(changes_before_the_end_of_the_inventory_are_kept, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(changes_are_applied_once_and_without_gaps, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(other_bytes_under_a_block_s_name_are_a_bad_copy, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(a_resume_goes_on_where_changes_were_applied, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(messages_of_a_node_before_its_join_are_ignored, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(incarnations_grow_over_restarts_of_metadata, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(keys_change_and_both_are_accepted, set_up_started, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
