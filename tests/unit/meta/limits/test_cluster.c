/* The cluster limits of docs/reference/limits.md: data servers, zones and replicas. */
#include "tests/support/sessions_test.h"

#include "core/meta/nodes/table.h"
#include "core/meta/admin/nodes_page.h"
#include "core/meta/status.h"
#include "core/wire/version.h"
#include "tests/support/limits_test.h"

/* This fake data server joins under many identities. Time stands still meanwhile, so none of them is evicted. */
#define PUPPET (NRIG_NODES - 1)

static dfs_conn admin;

static int set_up_wide(void **state)
{
    (void)state;
    crig_init(&r);
    fake_widen(&r.n.f, (size_t)3 * DFS_NODES_MAX);
    r.n.config.conns_max = 2 * DFS_NODES_MAX;
    r.n.config.replication = DFS_REPLICAS_MAX;
    crig_start(&r, 0);
    admin = crig_client(&r, 1, "a:/");
    return 0;
}

static void restart_wide(bool from_checkpoint)
{
    if (from_checkpoint) {
        meta_checkpoint_ask(r.n.meta);
        fake_tick(&r.n.f);
        fake_pass(&r.n.f, 0);
        assert_false(meta_checkpoint_is_running(r.n.meta));
    }
    crig_restart(&r, 0);
    admin = crig_client(&r, 1, "a:/");
}

static struct dfs_id server_id(unsigned number)
{
    return (struct dfs_id){{'s', (uint8_t)(number >> 8), (uint8_t)number}};
}

/* With the longest names. */
static enum dfs_status join(unsigned number, unsigned zone)
{
    struct nrig_node *puppet = &r.n.nodes[PUPPET];
    char names[2][DFS_SERVER_NAME_BYTES_MAX + 1];

    (void)snprintf(names[0], sizeof names[0], "%.64s", long_text("server", number, DFS_SERVER_NAME_BYTES_MAX));
    (void)snprintf(names[1], sizeof names[1], "%.64s", long_text("zone", zone, DFS_ZONE_BYTES_MAX));
    puppet->id = server_id(number);
    nrig_connect(&r.n, PUPPET);
    struct dfs_m_join message = nrig_join_message(&r.n, PUPPET);

    message.is_extended = true;
    message.least = message.most = DFS_PROTOCOL_MOST;
    message.name = message.host = dfs_text_of(names[0]);
    message.zone = dfs_text_of(names[1]);
    const struct fake_message in = crig_ask(&r, puppet->conn, DFS_MSG_JOIN, &message);

    if (in.number != DFS_MSG_JOINED)
        return r.status;
    nrig_take_joined(&r.n, PUPPET, &in.body->joined);
    nrig_tell(&r.n, PUPPET);
    nrig_beat(&r.n, PUPPET);
    puppet->up = false;
    return DFS_OK;
}

static enum dfs_status revoke(unsigned number)
{
    const struct dfs_m_forget forget = {.operation = crig_operation(&r), .node = server_id(number), .revoke = 1};

    (void)crig_ask(&r, admin, DFS_MSG_FORGET, &forget);
    return r.status;
}

static unsigned listed_servers(void)
{
    struct dfs_m_nodes_2 ask = {.after = {{0}}};
    unsigned count = 0;

    for (bool more = true; more;) {
        const struct dfs_m_nodes_2_page *page = &crig_ask(&r, admin, DFS_MSG_NODES_2, &ask).body->nodes_2_page;

        assert_ok(r.status);
        assert_int_equal(page->servers[0].name.count, DFS_SERVER_NAME_BYTES_MAX);
        assert_int_equal(page->servers[0].zone.count, DFS_ZONE_BYTES_MAX);
        count += page->servers_count;
        more = page->more != 0;
        ask.after = page->servers[page->servers_count - 1].node;
    }
    return count;
}

static unsigned listed_servers_of_version_1(void)
{
    struct dfs_m_nodes ask = {.after = {{0}}};
    unsigned count = 0;

    for (bool more = true; more;) {
        const struct dfs_m_nodes_page *page = &crig_ask(&r, admin, DFS_MSG_NODES, &ask).body->nodes_page;

        assert_ok(r.status);
        count += page->nodes_count;
        more = page->more != 0;
        ask.after = page->nodes[page->nodes_count - 1].node;
    }
    return count;
}

static void count_metric(void *ctx, const char *name, const char *help, uint64_t value)
{
    (void)name;
    (void)help;
    (void)value;
    ++*(unsigned *)ctx;
}

static void assert_reports_show(unsigned count, enum dfs_node_state state)
{
    const struct dfs_m_health health = {.is_extended = true};
    struct dfs_meta_status *status = dfs_meta_status_new(r.n.meta, false);
    unsigned metrics = 0;

    assert_int_equal(status->servers_count, count);
    dfs_meta_status_free(status);
    assert_int_equal(listed_servers(), count);
    assert_int_equal(listed_servers_of_version_1(), count);
    assert_int_equal(crig_ask(&r, admin, DFS_MSG_HEALTH, &health).body->health_done.nodes[state].value, count);
    assert_int_equal(crig_ask(&r, admin, DFS_MSG_REBALANCE, &(struct dfs_m_rebalance){0}).number,
                     DFS_MSG_REBALANCE_DONE);
    dfs_meta_metrics(r.n.meta, count_metric, &metrics);
    assert_true(metrics > 0);
}

static struct dfs_text zone_of(const struct dfs_w_replica *replica)
{
    return meta_node_describe(r.n.meta, meta_node_by_id(r.n.meta, &replica->node)).zone;
}

/* Returns how many zones the replicas of a new block get. */
static unsigned zones_of_a_new_block(void)
{
    const struct dfs_m_put_open open = crig_open_message(&r, "file", 1);
    const struct dfs_w_grant *grant = &r.upload.grants[0];
    unsigned count = 0;

    assert_ok(crig_open(&r, admin, &open));
    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        uint32_t same = 0;

        while (!dfs_text_equal(zone_of(&grant->replicas[i]), zone_of(&grant->replicas[same])))
            same++;
        count += same == i;
    }
    return count;
}

static void the_most_data_servers_join_and_fail_at_once(void **state)
{
    (void)state;
    for (unsigned i = 0; i < DFS_NODES_MAX; i++)
        assert_ok(join(i, i % DFS_ZONES_MAX));
    assert_status(join(DFS_NODES_MAX, 0), DFS_TOO_LARGE);
    assert_reports_show(DFS_NODES_MAX, DFS_NODE_ACTIVE);
    assert_int_equal(zones_of_a_new_block(), DFS_REPLICAS_MAX);
    fake_pass(&r.n.f, 4 * NRIG_INTERVAL);
    assert_reports_show(DFS_NODES_MAX, DFS_NODE_EVICTED);
    for (unsigned i = 0; i < 2; i++) {
        restart_wide(i == 1);
        assert_reports_show(DFS_NODES_MAX, DFS_NODE_EVICTED);
        assert_status(join(DFS_NODES_MAX, 0), DFS_TOO_LARGE);
    }
    assert_ok(join(DFS_NODES_MAX - 1, 0));
}

static void only_zones_in_use_count(void **state)
{
    (void)state;
    for (unsigned i = 0; i < DFS_ZONES_MAX; i++)
        assert_ok(join(i, i));
    assert_status(join(DFS_ZONES_MAX, 1000), DFS_TOO_LARGE);
    assert_int_equal(listed_servers(), DFS_ZONES_MAX);
    assert_ok(join(0, 1000)); /* it leaves a zone empty */
    assert_ok(revoke(1));
    assert_ok(join(DFS_ZONES_MAX, 1001));
    assert_int_equal(
        crig_ask(&r, admin, DFS_MSG_HEALTH, &(struct dfs_m_health){.is_extended = true}).body->health_done.zones,
        DFS_ZONES_MAX);
    for (unsigned i = 0; i < 2; i++) {
        restart_wide(i == 1);
        assert_status(join(DFS_ZONES_MAX + 1, 1002), DFS_TOO_LARGE);
        assert_ok(join(0, 1000));
    }
}

/* A standby, or a start from the older checkpoint, sees zones that a restarted leader has forgotten. */
static void a_journal_may_name_any_number_of_zones(void **state)
{
    char older[DFS_FILE_NAME_BYTES_MAX];
    char newer[DFS_FILE_NAME_BYTES_MAX];

    (void)state;
    restart_wide(true);
    for (unsigned i = 0; i < DFS_ZONES_MAX; i++)
        assert_ok(join(0, i));
    restart_wide(true);
    assert_ok(join(0, DFS_ZONES_MAX));
    meta_checkpoint_name(1, older);
    meta_checkpoint_name(2, newer);
    assert_non_null(fake_disk_file(&r.n.f, older));
    fake_disk_file(&r.n.f, newer)->bytes[100] ^= 1;
    restart_wide(false);
    assert_int_equal(listed_servers(), 1);
}

/* Each time its servers are lost, a block gets new replicas. They may all return at once. */
static void a_block_may_be_reported_by_every_server(void **state)
{
    const uint32_t file = nrig_commit(&r.n, 1, 3, NULL, 0);
    struct nrig_block block = nrig_block(&r.n, file, 0);

    (void)state;
    r.n.nodes[PUPPET].slow = true;
    for (unsigned i = 0; i < 300; i++) {
        block.length_bytes += i == 280; /* the last ones are corrupt */
        r.n.nodes[PUPPET].blocks_count = 0;
        nrig_put(&r.n, PUPPET, &block, false);
        assert_ok(join(i, 0));
    }
    assert_reports_show(300, DFS_NODE_ACTIVE);
    assert_int_equal(crig_version(&r, admin, "file-0"), 1);
}

#define test_wide(name) cmocka_unit_test_setup_teardown(name, set_up_wide, tear_down)

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_wide(the_most_data_servers_join_and_fail_at_once),
        test_wide(only_zones_in_use_count),
        test_wide(a_journal_may_name_any_number_of_zones),
        test_wide(a_block_may_be_reported_by_every_server),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
