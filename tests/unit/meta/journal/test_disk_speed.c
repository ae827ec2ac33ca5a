/* When a metadata disk counts as slow. */
#include "core/meta/failover/disk_speed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct rig {
    struct meta_disk_speed speed;
    dfs_time_ns now;
    bool is_in_checkpoint;
};

/* One sync a second, or none if `ms` is 0. Returns the verdict. */
static bool live(struct rig *rig, unsigned seconds, unsigned ms)
{
    for (unsigned i = 0; i < seconds; i++) {
        rig->now += DFS_SECONDS;
        if (ms > 0)
            meta_disk_speed_note(&rig->speed, rig->now, ms * DFS_MILLISECONDS);
        meta_disk_speed_step(&rig->speed, rig->now, rig->is_in_checkpoint);
    }
    return rig->speed.figure.is_slow;
}

static void only_a_lasting_delay_counts(void **)
{
    struct rig rig = {};

    assert_false(live(&rig, 15, 900));
    assert_false(live(&rig, 5, 200));
    assert_false(live(&rig, 15, 300));
    assert_true(live(&rig, 5, 300));
    assert_true(live(&rig, 60, 200)); /* between the two limits, nothing changes */
    assert_false(live(&rig, 5, 100));
    assert_false(live(&rig, 60, 200));
}

static void a_checkpoint_counts_once(void **)
{
    struct rig rig = {.is_in_checkpoint = true};

    assert_false(live(&rig, 600, 900));
    assert_int_equal(rig.speed.figure.ms, 901);
    rig.is_in_checkpoint = false;
    assert_false(live(&rig, 10, 900));
    assert_true(live(&rig, 5, 900));
}

static void an_old_figure_is_forgotten(void **)
{
    struct rig rig = {};

    assert_true(live(&rig, 20, 900));
    assert_true(live(&rig, 55, 0));
    assert_false(live(&rig, 5, 0));
    assert_int_equal(rig.speed.figure.ms, 0);
}

static void the_other_disk_must_be_fast(void **)
{
    const struct meta_sync_time slow = {.ms = 400, .is_slow = true};
    const struct meta_sync_time very_slow = {.ms = 4000, .is_slow = true};

    assert_true(meta_sync_is_much_slower(slow, (struct meta_sync_time){.ms = 50}));
    assert_false(meta_sync_is_much_slower(slow, (struct meta_sync_time){.ms = 51}));
    assert_false(meta_sync_is_much_slower(slow, (struct meta_sync_time){})); /* as the previous release reports */
    assert_false(meta_sync_is_much_slower(very_slow, slow));
    assert_false(meta_sync_is_much_slower((struct meta_sync_time){.ms = 400}, (struct meta_sync_time){.ms = 1}));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_lasting_delay_counts),
        cmocka_unit_test(a_checkpoint_counts_once),
        cmocka_unit_test(an_old_figure_is_forgotten),
        cmocka_unit_test(the_other_disk_must_be_fast),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
