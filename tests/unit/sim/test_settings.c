/*
 * Every setting has an effect. The same day of a small cluster runs with and without a changed setting, and the events
 * must differ. Settings whose effect no simulated day can show are listed at the end, with the test that checks them. A
 * new setting needs a row in one of the two tables.
 */
#include "core/conf/keytable.h"
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define DAY(config, rest) \
    "{\"dfs_scenario\":1,\"duration\":\"24s\",\"settle\":\"10s\",\"cluster\":{\"data\":6,\"clients\":2,\"zones\":3,\"capacity\":\"30MB\"," \
    "\"config\":{\"scrypt_n\":16,\"heartbeat_interval\":\"500ms\"" config "}}," rest "}"
#define WORK \
    "{\"from\":\"0s\",\"to\":\"20s\",\"clients\":\"all\",\"rate\":3,\"paths\":10,\"size\":\"50KB\",\"mix\":{\"put\":1,\"get\":1}}"

static const char busy[] = DAY(
    ",\"block_min\":\"10KB\",\"block_max\":\"100KB\",\"scrub_interval\":\"10s\",\"trash_keep\":\"5s\",\"upload_lease\":\"5s\",\"key_lifetime\":\"10s\","
    "\"token_lifetime\":\"20s\",\"token_leeway\":\"2s\",\"checkpoint_every\":\"50KB\"",
    "\"workload\":[{\"from\":\"0s\",\"to\":\"22s\",\"clients\":\"all\",\"rate\":6,\"paths\":30,\"size\":{\"between\":[\"1KB\",\"900KB\"]},"
    "\"mix\":{\"put\":4,\"get\":3,\"list\":1,\"remove\":1,\"move\":1}},"
    "{\"at\":\"5s\",\"client\":\"c1\",\"abort_put\":\"gone\",\"size\":\"900KB\",\"after_bytes\":\"300KB\"},"
    "{\"at\":\"21s\",\"client\":\"c1\",\"list\":\"\"}],"
    "\"faults\":[{\"at\":\"5s\",\"crash\":\"d1\"},{\"at\":\"8s\",\"leave\":\"d2\",\"for\":\"4s\"},{\"at\":\"13s\",\"crash\":\"meta\",\"for\":\"1s\"},"
    "{\"at\":\"16s\",\"pause\":\"d3\",\"for\":\"3s\"},{\"at\":\"19s\",\"crash\":[\"d4\",\"d5\"],\"for\":\"3s\"}]");
static const char plain_files[] = DAY("", "\"workload\":[{\"at\":\"1s\",\"put\":\"a\",\"size\":\"4MB\"}]");
static const char missing_at_the_start[] =
    DAY("", "\"workload\":[" WORK
            "],\"faults\":[{\"at\":\"5s\",\"crash\":[\"meta\",\"d1\"]},{\"at\":\"6s\",\"restart\":\"meta\"}]");
static const char half_gone[] =
    DAY(",\"repair_grace\":\"0s\"",
        "\"workload\":[" WORK "],\"faults\":[{\"at\":\"6s\",\"crash\":[\"d1\",\"d2\",\"d3\"]}]");
static const char slow_clock[] =
    DAY(",\"token_leeway\":\"2s\"",
        "\"workload\":[" WORK "],\"faults\":[{\"at\":\"3s\",\"clock\":{\"host\":\"meta\",\"offset\":\"-10s\"}},"
        "{\"at\":\"4s\",\"reset\":{\"from\":\"clients\",\"to\":\"all\"}}]");
static const char guesses[] = DAY("", "\"workload\":[" WORK ",{\"at\":\"3s\",\"client\":\"c1\",\"login\":\"nobody\"},"
                                      "{\"at\":\"4s\",\"client\":\"c1\",\"login\":\"nobody\"}]");
static const char later_server[] =
    "{\"dfs_scenario\":1,\"duration\":\"24s\",\"cluster\":{\"data\":4,\"clients\":1,\"hosts\":[{\"host\":\"d4\",\"joins\":\"5s\"}],"
    "\"config\":{\"scrypt_n\":16}},\"workload\":[{\"from\":\"0s\",\"to\":\"4s\",\"rate\":9,\"paths\":30,\"size\":\"50KB\",\"mix\":{\"put\":1}}],"
    "\"faults\":[{\"at\":\"8s\",\"rebalance\":true}]}";
static const char quiet[] = DAY("", "\"workload\":[" WORK "]");
static const char large[] = DAY(
    ",\"parallel\":8",
    "\"workload\":[{\"at\":\"2s\",\"client\":\"c1\",\"put\":\"x\",\"size\":\"20MB\"},{\"at\":\"10s\",\"client\":\"c2\",\"get\":\"x\"}]");

static const struct {
    const char *name;
    const char *value;
    const char *day;
} rows[] = {
    {"maintenance", "1s", busy},
    {"ring_weight_unit", "16", busy},
    {"ack", "quorum", busy},
    {"block_min", "2MB", plain_files},
    {"block_max", "50KB", busy},
    {"blocks_spread", "8", plain_files},
    {"frame", "32KiB", busy},
    {"upload_lease", "2s", busy},
    {"trash_keep", "1s", busy},
    {"repair_grace", "0s", busy},
    {"repair_per_source", "1", busy},
    {"repair_per_target", "1", busy},
    {"repair_total", "1", busy},
    {"repair_bandwidth", "1MB/s", busy},
    {"scrub_interval", "5s", busy},
    {"token_lifetime", "12s", busy},
    {"key_lifetime", "4s", busy},
    {"connect_timeout", "500ms", busy},
    {"request_timeout", "12s", busy},
    {"hop_timeout", "1s", busy},
    {"hedge_after", "1ms", busy},
    {"parallel", "1", busy},
    {"list_page", "1", busy},
    {"inventory_page", "1", busy},
    {"placement_page", "1", busy},
    {"journal_batch", "1", busy},
    {"checkpoint_every", "10KB", busy},
    {"events_page", "1", busy},
    {"remove_page", "1", busy},
    {"heartbeat_interval", "700ms", quiet},
    {"replication", "2", quiet},
    {"durability", "async", quiet},
    {"scrypt_n", "32", quiet},
    {"conns_max", "1", quiet},
    {"brake_share", "0.9", half_gone},
    {"brake_nodes", "6", half_gone},
    {"brake_release", "2", half_gone},
    {"warmup", "40", missing_at_the_start},
    {"token_leeway", "20s", slow_clock},
    {"login_rate", "1", guesses},
    {"reserve", "0.9", large},
    {"rebalance_bandwidth", "100KB/s", later_server},
    {"pool_bytes", "1MiB", large},
};

/* Settings without effect in a simulated day, with the test that checks them. */
static const struct {
    const char *name;
    const char *seen_by;
} elsewhere[] = {
    {"token_cache", "unit/auth/token: what is remembered saves a verification, and nothing else"},
    {"data_transport", "unit/net_real/clear: how bytes travel between real hosts"},
    {"io_threads", "tests/real/io_threads.py: large files pass through the threads"},
    {"congestion", "unit/net_real: sockets of the system"},
    {"certificate_lifetime", "tests/real/setup.py: a certificate is renewed after two thirds of its life"},
    {"login_lifetime", "unit/auth/auth: a kept login ends"},
    {"follow_limit", "unit/auth/follow: a revoked login ends at the second too"},
    {"lead_timeout", "unit/meta/journal/lead: a standby claims after it"},
    {"checkpoint_copies", "checker journal, in sim/scenarios/takeover-in-checkpoint.json: when the journal is cut"},
    {"journal_room", "sim/scenarios/journal-room-is-used-up.json: metadata refuses changes beyond it"},
    {"mount_mode", "sim/scenarios/scripts/mount/mount-mode.json: a mount adopts it"},
    {"trash_when_full", "sim/scenarios/scripts/quotas/trash-yields-to-writes.json: a refused write then succeeds"},
    {"risky_copies", "tests/real/trees_risks.py: a mistaken copy is refused"},
    {"snapshots_directory", "sim/scenarios/scripts/snapshots/index-only-at-the-top.json: the name is free below"},
    {"write_behind", "sim/scenarios/scripts/mount/mount-behind-bursts.json: running mounts follow it"},
    {"acknowledged_checks", "sim/scenarios/scripts/status/status-of-control-hosts.json: a check becomes a note"},
    {"erasure_after", "sim/scenarios/scripts/erasure/erasure-waits-until-data-is-cold.json: young blocks wait"},
    {"retention_max", "tests/real/s3_versions.py: a longer compliance retention is refused"},
    {"metrics_access", "tests/real/prometheus.py: the daemons open and close their ports"},
    {"lost_keep",
     "unit/meta/copies/deletion: blocks of an earlier epoch go when it has passed; metadata looks once a minute"},
};
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* Runs the day and returns its trace hash. */
static uint64_t play(const char *day, const char *name, const char *value)
{
    const struct sim_run_options options = {.seed = 1};
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    struct dfs_why why;

    if (sim_scenario_read(&scenario, "day", day, strlen(day), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    if (name != NULL && dfs_settings_set(&scenario.cluster.settings, name, value, true, &why) != DFS_OK)
        fail_msg("%s: %s", name, why.text);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    const uint64_t hash = sim_world_hash(run->world);

    sim_run_free(run);
    sim_scenario_close(&scenario);
    return hash;
}

static void each_setting_has_an_effect(void **state)
{
    const char *day = NULL;
    uint64_t without = 0;

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        if (rows[i].day != day)
            without = play(rows[i].day, NULL, NULL);
        day = rows[i].day;
        if (play(day, rows[i].name, rows[i].value) == without)
            fail_msg("%s: %s has no effect", rows[i].name, rows[i].value);
    }
}

static void the_table_has_every_setting(void **state)
{
    (void)state;
    for (size_t i = 0; i < dfs_settings_table.count; i++) {
        const char *name = dfs_settings_table.rows[i].name;
        unsigned seen = 0;

        for (size_t k = 0; k < COUNT(rows); k++)
            seen += strcmp(rows[k].name, name) == 0;
        for (size_t k = 0; k < COUNT(elsewhere); k++)
            seen += strcmp(elsewhere[k].name, name) == 0;
        if (seen != 1)
            fail_msg("setting %s stands in %u rows: say which test sees its effect", name, seen);
    }
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_setting_has_an_effect),
        cmocka_unit_test(the_table_has_every_setting),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
