/* How long the shared journal may grow, and what that makes checkpoints cost. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "apps/common/control/plan.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "core/meta/failover/servers.h"
#include "tests/support/shared_rig.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)
#define NODES 3

static uint64_t limit_of(uint64_t setting_bytes, uint64_t quota_bytes, uint64_t checkpoint_bytes)
{
    struct meta_allowance allowance = meta_allowance_make(setting_bytes);

    meta_allowance_see(&allowance, quota_bytes, checkpoint_bytes);
    return meta_allowance_limit(&allowance);
}

static void the_automatic_room_follows_the_checkpoint_within_the_quota(void **state)
{
    (void)state;
    assert_int_equal(limit_of(0, CONTROL_ETCD_QUOTA_BYTES, 0), 512 * MIB);
    assert_int_equal(limit_of(0, CONTROL_ETCD_QUOTA_BYTES, 300 * MIB), 600 * MIB);
    assert_int_equal(limit_of(0, 8 * GIB, 3 * GIB), 2 * GIB);
    assert_int_equal(limit_of(0, 64 * GIB, 3 * GIB), 4 * GIB);
    assert_int_equal(limit_of(0, 2 * GIB, 3 * GIB), 512 * MIB);
    assert_int_equal(limit_of(0, 512 * MIB, 3 * GIB), 256 * MIB);
    assert_int_equal(limit_of(0, 0, 3 * GIB), 512 * MIB);
}

static void a_room_that_is_set_does_not_follow(void **state)
{
    (void)state;
    assert_int_equal(limit_of(512 * MIB, CONTROL_ETCD_QUOTA_BYTES, 3 * GIB), 512 * MIB);
    assert_int_equal(limit_of(4 * GIB, CONTROL_ETCD_QUOTA_BYTES, 0), 4 * GIB);
    assert_int_equal(limit_of(4 * GIB, 2 * GIB, 0), GIB);
}

static void only_a_smaller_quota_takes_room_away(void **state)
{
    struct meta_allowance allowance = meta_allowance_make(0);

    (void)state;
    meta_allowance_see(&allowance, CONTROL_ETCD_QUOTA_BYTES, GIB);
    meta_allowance_see(&allowance, 0, MIB);
    assert_int_equal(meta_allowance_limit(&allowance), 2 * GIB);
    meta_allowance_see(&allowance, 2 * GIB, MIB);
    assert_int_equal(meta_allowance_limit(&allowance), GIB);
    assert_true(meta_allowance_wants_checkpoint(&allowance, 128 * MIB, false));
}

/* A whole server, with all sizes scaled down ------------------------------------------------------------------ */

#define SCALE 0.001

static struct shared_rig r;
static dfs_conn client;
static unsigned files;
static uint64_t written_bytes; /* of all checkpoints */

static void begin(uint64_t setting_bytes)
{
    r = (struct shared_rig){.first = 0};
    files = 0;
    written_bytes = 0;
    crig_init(&r.c);
    r.c.n.config.checkpoint_every_bytes = 0;
    r.c.n.config.journal_room_bytes = setting_bytes;
    shrig_start(&r, NODES, CONTROL_ETCD_QUOTA_BYTES);
    shrig_scale(&r, SCALE);
    client = crig_client(&r.c, 1, "rw:/");
}

/* Returns whether the file has caused a checkpoint. */
static bool add_file(void)
{
    const struct meta_checkpoint *checkpoint = r.c.n.meta->checkpoint;
    const uint64_t before = checkpoint->newest;
    char path[64];

    (void)snprintf(path, sizeof path, "home/user/run/%022u.dat", files++);
    assert_int_equal(crig_put(&r.c, client, path, 4096), DFS_OK);
    for (unsigned n = 0; n < NODES; n++)
        nrig_fold(&r.c.n, n);
    shrig_report(&r);
    written_bytes += checkpoint->newest != before ? checkpoint->newest_bytes : 0;
    return checkpoint->newest != before;
}

/* The cost falls by a quarter between two checkpoints, so it is always measured right after one. */
static uint64_t cost_at(unsigned count)
{
    while (!add_file() || files < count)
        continue;
    return written_bytes / files;
}

/* Checkpoint bytes per file at ten times a scaled million files, in percent of those at one. */
static uint64_t growth_percent(uint64_t setting_bytes)
{
    begin(setting_bytes);
    const uint64_t small = cost_at((unsigned)(1e6 * SCALE));
    const uint64_t large = cost_at((unsigned)(1e7 * SCALE));

    crig_close(&r.c);
    return 100 * large / small;
}

static void by_default_checkpoint_bytes_are_nearly_linear_in_the_files(void **state)
{
    (void)state;
    assert_in_range(growth_percent(0), 50, 150);
    assert_true(growth_percent(512 * MIB) > 300);
}

static void report_as_leader(uint64_t checkpoint)
{
    const struct meta_r_told told = {.addr.port = 1, .leads = true, .checkpoint = checkpoint, .count = checkpoint};
    struct dfs_wr w = dfs_wr_make(r.reports[1].at, sizeof r.reports[1].at);

    meta_record_encode(META_RECORD_TOLD, &told, &w);
    r.reports[1].count = dfs_wr_count(&w);
    shrig_report(&r);
}

/* An older release, or a leader that cannot see the quota, would reject changes before this server's checkpoint. */
static void a_server_keeps_up_with_a_leader_that_has_less_room(void **state)
{
    (void)state;
    begin(0);
    const struct dfs_meta *meta = r.c.n.meta;

    while (meta_servers_room(meta) < 2 * meta->servers->allowance.least_bytes) {
        assert_true(files < 1e7 * SCALE);
        (void)add_file();
    }
    const uint64_t own = meta_checkpoint_batch(meta);

    report_as_leader(own - 1);
    while (meta->journal->bytes_since < meta->servers->allowance.least_bytes / 4)
        assert_false(add_file());
    report_as_leader(own + 1);
    assert_int_equal(meta_checkpoint_batch(meta), own);
    report_as_leader(own + 2);
    assert_true(meta_checkpoint_batch(meta) > own);
    crig_close(&r.c);
}

/* Tier: quick; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_automatic_room_follows_the_checkpoint_within_the_quota),
        cmocka_unit_test(a_room_that_is_set_does_not_follow),
        cmocka_unit_test(only_a_smaller_quota_takes_room_away),
        cmocka_unit_test(by_default_checkpoint_bytes_are_nearly_linear_in_the_files),
        cmocka_unit_test(a_server_keeps_up_with_a_leader_that_has_less_room),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
