/* HEARTBEAT datagrams: which are acknowledged, which are ignored, and the digest. */
#include "tests/support/nodes_test.h"

static int set_up_two(void **state)
{
    (void)set_up_started(state);
    nrig_up_all(&r, 2);
    return 0;
}

static const struct meta_counters *counters(void)
{
    return &r.meta->counters;
}

static void the_newest_heartbeat_is_acknowledged_each_time(void **state)
{
    (void)state;
    r.nodes[0].acks = 0;
    nrig_beat(&r, 0);
    assert_int_equal(r.nodes[0].acks, 1);
    assert_int_equal(r.nodes[0].ack.sequence, r.nodes[0].sequence);
    assert_int_equal(r.nodes[0].ack.epoch, r.meta->epoch);
    assert_int_equal(r.nodes[0].ack.journal, 0); /* this epoch has changed no file */
    const dfs_time_ns heard = meta_node_by_id(r.meta, &r.nodes[0].id)->heard_mono;

    fake_pass(&r.f, I / 4);
    nrig_beat_as(&r, 0, r.nodes[0].sequence);
    assert_int_equal(r.nodes[0].acks, 2);
    assert_int_equal(meta_node_by_id(r.meta, &r.nodes[0].id)->heard_mono, heard); /* it counts once */
    assert_int_equal(counters()->heartbeats_again, 1);
}

static void late_and_replayed_heartbeats_are_ignored(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 5; i++)
        nrig_beat(&r, 0);
    r.nodes[0].acks = 0;
    for (uint64_t sequence = 1; sequence < 6; sequence++)
        nrig_beat_as(&r, 0, sequence);
    assert_int_equal(r.nodes[0].acks, 0);
    assert_int_equal(counters()->heartbeats_late, 5);
    /* Replayed heartbeats do not keep a dead node alive. */
    for (unsigned i = 0; i < 12; i++) {
        fake_pass(&r.f, I / 4);
        nrig_beat_as(&r, 0, 4);
        nrig_beat(&r, 1);
    }
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_EVICTED);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_ACTIVE);
}

/* Forged heartbeats must change nothing. */
static void forged_heartbeats_are_ignored(void **state)
{
    const struct dfs_addr from = {.port = 6};
    struct dfs_m_heartbeat beat = {
        .node = r.nodes[0].id, .incarnation = r.nodes[0].incarnation, .sequence = 1000, .fenced = 1};
    uint8_t bytes[DFS_DATAGRAM_BYTES_MAX];
    size_t count = dfs_datagram_encode(DFS_MSG_HEARTBEAT, &beat, &r.nodes[1].heartbeat_mac, bytes);
    const struct meta_node *node = meta_node_by_id(r.meta, &r.nodes[0].id);
    const uint64_t sequence = node->member.sequence;

    (void)state;
    fake_datagram_in(&r.f, &from, bytes, count);
    assert_int_equal(counters()->heartbeats_forged, 1);
    count = dfs_datagram_encode(DFS_MSG_HEARTBEAT, &beat, &r.nodes[0].heartbeat_mac, bytes);
    for (size_t i = 0; i < count; i++) { /* a valid one with one flipped bit */
        bytes[i] ^= 4;
        fake_datagram_in(&r.f, &from, bytes, count);
        bytes[i] ^= 4;
    }
    for (size_t i = 0; i < count; i++) /* and a shortened one */
        fake_datagram_in(&r.f, &from, bytes, i);
    fake_datagram_in(&r.f, &from, bytes, 0);
    beat.incarnation++;
    count = dfs_datagram_encode(DFS_MSG_HEARTBEAT, &beat, &r.nodes[0].heartbeat_mac, bytes);
    fake_datagram_in(&r.f, &from, bytes, count);
    beat.node.bytes[0] ^= 1;
    count = dfs_datagram_encode(DFS_MSG_HEARTBEAT, &beat, &r.nodes[0].heartbeat_mac, bytes);
    fake_datagram_in(&r.f, &from, bytes, count);
    assert_int_equal(node->member.sequence, sequence);
    assert_false(node->member.fenced);
    assert_null(fake_datagram_out(&r.f));
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_ACTIVE);
}

static void heartbeats_of_an_older_incarnation_are_ignored(void **state)
{
    const struct nrig_node old = r.nodes[0];
    struct dfs_key key;
    struct dfs_mac mac = {0};
    struct dfs_m_heartbeat beat = {.node = old.id, .incarnation = old.incarnation, .sequence = 500};
    uint8_t bytes[DFS_DATAGRAM_BYTES_MAX];
    size_t count;

    (void)state;
    dfs_heartbeat_key_derive(&r.config.root, &old.id, old.incarnation, &key);
    dfs_mac_init(&mac, &key);
    count = dfs_datagram_encode(DFS_MSG_HEARTBEAT, &beat, &mac, bytes);
    dfs_mac_close(&mac);
    nrig_break(&r, 0);
    nrig_up(&r, 0);
    fake_datagram_in(&r.f, &(struct dfs_addr){.port = 1}, bytes, count);
    assert_null(fake_datagram_out(&r.f));
    assert_int_equal(counters()->heartbeats_stale, 1);
    assert_int_equal(meta_node_by_id(r.meta, &old.id)->member.sequence, 1);
}

static void a_heartbeat_updates_free_space_and_fencing(void **state)
{
    const struct dfs_block_id block = {.file = nrig_file_id(3)};
    uint16_t nodes[DFS_REPLICAS_MAX];

    (void)state;
    assert_int_equal(meta_nodes_place(r.meta, &block, 1000, false, 2, NULL, 0, nodes), 2);
    r.nodes[0].free_bytes = 50000999; /* the reserve is 5 %: 50,000,000 */
    nrig_beat(&r, 0);
    assert_int_equal(meta_nodes_place(r.meta, &block, 1000, false, 2, NULL, 0, nodes), 1);
    assert_int_equal(meta_nodes_place(r.meta, &block, 999, false, 2, NULL, 0, nodes), 2);
    r.nodes[1].fenced = true;
    nrig_beat(&r, 1);
    assert_int_equal(meta_nodes_place(r.meta, &block, 999, false, 2, NULL, 0, nodes), 1);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_ACTIVE); /* its copies still count */
}

static void the_digest_is_compared_at_equal_changes_only(void **state)
{
    (void)state;
    r.nodes[1].change = 3; /* changes that are still under way */
    r.nodes[1].blocks[r.nodes[1].blocks_count++] = nrig_block(&r, 7, 0);
    nrig_beat(&r, 1);
    assert_int_equal(counters()->digests_wrong, 0);
    assert_int_equal(r.nodes[1].ack.applied, 0);
}

/* After a disk was replaced, the server reports a capacity of 0 until its marker exists, and then the new one. */
static void the_share_of_new_blocks_follows_the_capacity(void **state)
{
    const struct dfs_keyring *ring = &r.meta->nodes->ring;
    const uint64_t capacity = r.nodes[1].capacity_bytes;
    const uint32_t positions = ring->members[1].positions_count;

    (void)state;
    nrig_break(&r, 1);
    r.nodes[1].boot.bytes[5]++;
    r.nodes[1].capacity_bytes = 0;
    nrig_up(&r, 1);
    r.nodes[1].capacity_bytes = capacity;
    nrig_beat(&r, 1);
    assert_int_equal(ring->members[1].positions_count, positions);
    r.nodes[1].capacity_bytes = 2 * capacity;
    nrig_beat(&r, 1);
    assert_int_equal(ring->members[1].positions_count, 2 * positions);
}

/* A member without a connection keeps its lease for a while, and gets acknowledgements again with a new connection. */
static void without_a_connection_there_is_no_lease(void **state)
{
    (void)state;
    nrig_break(&r, 1);
    nrig_live(&r, (META_UNLINKED_INTERVALS - 1) * I);
    r.nodes[1].acks = 0;
    nrig_beat(&r, 1);
    assert_int_equal(r.nodes[1].acks, 1);
    nrig_live(&r, 2 * I);
    r.nodes[1].acks = 0;
    nrig_beat(&r, 1);
    nrig_beat_as(&r, 1, r.nodes[1].sequence);
    assert_int_equal(r.nodes[1].acks, 0);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_SUSPECT); /* its heartbeats still count, so it is not evicted */
    nrig_live(&r, 10 * I);
    assert_int_equal(counters()->evictions, 0);
    assert_int_equal(nrig_resume(&r, 1), DFS_OK);
    nrig_beat(&r, 1);
    assert_int_equal(r.nodes[1].acks, 1);
    assert_int_equal(nrig_state(&r, 1), DFS_NODE_ACTIVE);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_newest_heartbeat_is_acknowledged_each_time, set_up_two, tear_down),
        cmocka_unit_test_setup_teardown(late_and_replayed_heartbeats_are_ignored, set_up_two, tear_down),
        cmocka_unit_test_setup_teardown(forged_heartbeats_are_ignored, set_up_two, tear_down),
        cmocka_unit_test_setup_teardown(heartbeats_of_an_older_incarnation_are_ignored, set_up_two, tear_down),
        cmocka_unit_test_setup_teardown(a_heartbeat_updates_free_space_and_fencing, set_up_two, tear_down),
        cmocka_unit_test_setup_teardown(the_digest_is_compared_at_equal_changes_only, set_up_two, tear_down),
        cmocka_unit_test_setup_teardown(the_share_of_new_blocks_follows_the_capacity, set_up_two, tear_down),
        cmocka_unit_test_setup_teardown(without_a_connection_there_is_no_lease, set_up_two, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
