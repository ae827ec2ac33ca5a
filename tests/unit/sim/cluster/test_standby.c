/* A leader and a standby that share a journal: operator mistakes, recovery, backups and health checks. */
#include "tests/support/files_test.h"

#include "core/meta/failover/export.h"
#include "core/meta/admin/checks.h"
#include "net_sim/faults.h"

#include <stdio.h>

static struct sim_node *leader;
static struct sim_node *standby;

static int set_up_pair(void **state)
{
    (void)set_up(state);
    r.options.metadata = 2;
    files_rig_start(&r);
    leader = &r.cluster->meta;
    standby = &r.cluster->metas[0];
    files_rig_pass(&r, 5 * DFS_SECONDS);
    assert_ptr_equal(sim_cluster_meta_host(r.cluster), leader->host);
    return 0;
}

static void crash(struct sim_node *node)
{
    sim_host_crash(node->host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
}

/* Returns the status with which the server has failed after its start, or OK. */
static enum dfs_status restart(struct sim_node *node)
{
    sim_host_restart(node->host);
    files_rig_pass(&r, 12 * DFS_SECONDS);
    return dfs_meta_failure(sim_host_machine(node->host), NULL);
}

/* Adds batches to the journal, and waits until the standby has them. */
static void make_directories(const char *prefix, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        char name[32];

        (void)snprintf(name, sizeof name, "%s%u", prefix, i);
        assert_ok(host_make_folder(ann, name));
    }
    files_rig_pass(&r, 5 * DFS_SECONDS);
}

struct metric {
    char name[96];
    uint64_t value;
};

static void on_metric(void *ctx, const char *name, const char *help, uint64_t value)
{
    struct metric *wanted = ctx;

    (void)help;
    if (strcmp(name, wanted->name) == 0)
        wanted->value = value;
}

/* How often the check fires, according to the leader's metrics. */
static uint64_t alerts(enum meta_check_name check)
{
    struct metric metric = {.value = UINT64_MAX};

    (void)snprintf(metric.name, sizeof metric.name, "dfs_meta_check{name=\"%s\"}", meta_check_name(check));
    dfs_meta_metrics(sim_host_machine(leader->host), on_metric, &metric);
    return metric.value;
}

static enum dfs_status forget_standby(void)
{
    const struct dfs_m_forget forget = {.node = standby->id};

    return host_end(host_begin(ann, DFS_CLIENT_FORGET, &forget, sizeof forget));
}

static void a_standby_can_be_forgotten_only_while_it_is_down(void **state)
{
    (void)state;
    assert_int_not_equal(forget_standby(), DFS_OK);
    assert_int_equal(sim_log_look(r.cluster->log).told_count, 2);
    crash(standby);
    files_rig_pass(&r, 2 * META_SERVER_SILENCE_NS);
    assert_int_equal(alerts(META_CHECK_STANDBY_GONE), 1);
    assert_ok(forget_standby());
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(sim_log_look(r.cluster->log).told_count, 1);
    assert_int_equal(alerts(META_CHECK_STANDBY_GONE), 0);
}

static void a_standby_with_another_root_secret_does_not_start(void **state)
{
    (void)state;
    crash(standby);
    sim_cluster_disk_set(standby, sim_cluster_disk_new(r.cluster, standby, NULL));
    standby->config.meta.root.bytes[0] ^= 1;
    assert_status(restart(standby), DFS_BAD_CONFIG);
    crash(standby);
    standby->config.meta.root.bytes[0] ^= 1;
    assert_ok(restart(standby));
}

/* The journal and the leader's disk are rolled back while the standby is down, and the leader continues from there. */
static void a_standby_does_not_follow_another_history(void **state)
{
    struct sim_log_snapshot *snapshot = sim_log_snapshot_take(r.cluster->log);
    struct sim_disk *old_disk = sim_cluster_disk_new(r.cluster, leader, leader->disk);

    (void)state;
    make_directories("lost", 1);
    const uint64_t last = sim_log_look(r.cluster->log).last;

    crash(standby);
    crash(leader);
    sim_log_snapshot_put_back(r.cluster->log, snapshot);
    sim_log_snapshot_free(snapshot);
    sim_cluster_disk_set(leader, old_disk);
    assert_ok(restart(leader));
    for (unsigned i = 0; i < 10 && sim_log_look(r.cluster->log).last < last; i++) { /* each start adds a batch */
        crash(leader);
        assert_ok(restart(leader));
    }
    assert_status(restart(standby), DFS_IO);
}

static void recovery_needs_force_while_another_server_is_down(void **state)
{
    struct sim_log_snapshot *snapshot = sim_log_snapshot_take(r.cluster->log);
    const uint64_t last = sim_log_look(r.cluster->log).last;
    struct dfs_files_attributes attributes;

    (void)state;
    make_directories("kept", 3);
    crash(standby);
    crash(leader);
    sim_log_snapshot_put_back(r.cluster->log, snapshot);
    sim_log_snapshot_free(snapshot);
    leader->config.meta.journal_move = DFS_META_RECOVER;
    assert_status(restart(leader), DFS_REFUSED);
    assert_int_equal(sim_log_look(r.cluster->log).last, last);
    crash(leader);
    leader->config.meta.force = true;
    assert_ok(restart(leader));
    assert_ok(host_look(bob, "kept2", &attributes));
}

static void fail_first_export(void *arg, const struct sim_disk_event *event, struct sim_disk_verdict *verdict)
{
    bool *failed = arg;

    if (!*failed && event->op->verb == DFS_DISK_CREATE && strstr(event->name, META_EXPORT_NAME) != NULL) {
        verdict->status = DFS_IO;
        *failed = true;
    }
}

static void a_backup_fails_if_the_journal_cannot_be_exported(void **state)
{
    static bool failed;

    (void)state;
    sim_world_observe(r.world, &(struct sim_observer){.arg = &failed, .disk_submitted = fail_first_export});
    assert_status(host_end(host_begin(ann, DFS_CLIENT_BACKUP, NULL, 0)), DFS_IO);
    assert_ok(host_end(host_begin(bob, DFS_CLIENT_BACKUP, NULL, 0)));
}

static void a_full_etcd_is_reported(void **state)
{
    (void)state;
    assert_int_equal(alerts(META_CHECK_ETCD_FULL), 0);
    sim_log_full(r.cluster->log, true);
    files_rig_pass(&r, 5 * DFS_SECONDS);
    assert_int_equal(alerts(META_CHECK_ETCD_FULL), 1);
}

static void an_unreachable_etcd_is_reported(void **state)
{
    (void)state;
    assert_int_equal(alerts(META_CHECK_JOURNAL_AWAY), 0);
    sim_log_majority(r.cluster->log, false);
    files_rig_pass(&r, leader->config.meta.lead_timeout_ns + DFS_SECONDS);
    assert_int_equal(alerts(META_CHECK_JOURNAL_AWAY), 1);
}

static void missing_members_and_a_nearly_full_etcd_are_reported(void **state)
{
    struct meta_servers *servers = sim_cluster_meta(r.cluster)->servers;

    (void)state;
    servers->members = servers->members_present = 3;
    servers->quota_bytes = 1000000;
    servers->engine_bytes = 500000;
    assert_int_equal(alerts(META_CHECK_JOURNAL_MEMBERS), 0);
    assert_int_equal(alerts(META_CHECK_ETCD_NEARLY_FULL), 0);
    servers->members_present = 2;
    servers->engine_bytes = 950000;
    assert_int_equal(alerts(META_CHECK_JOURNAL_MEMBERS), 1);
    assert_int_equal(alerts(META_CHECK_ETCD_NEARLY_FULL), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_pair, tear_down)

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_standby_can_be_forgotten_only_while_it_is_down),
        TEST(a_standby_with_another_root_secret_does_not_start),
        TEST(a_standby_does_not_follow_another_history),
        TEST(recovery_needs_force_while_another_server_is_down),
        TEST(a_backup_fails_if_the_journal_cannot_be_exported),
        TEST(a_full_etcd_is_reported),
        TEST(an_unreachable_etcd_is_reported),
        TEST(missing_members_and_a_nearly_full_etcd_are_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
