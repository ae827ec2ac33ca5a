/* Locks of mounts: exclusion, what they publish, waits, and the fence after a lost session. */
#include "tests/support/files_test.h"

#define AWAY_NS (DFS_SESSION_TIMEOUT_NS + 10 * DFS_SECONDS)

static struct host_file anns;
static struct host_file bobs;

static void both_open(void)
{
    assert_ok(host_put(ann, "db", "0000"));
    assert_ok(host_open(ann, "db", RIG_WRITES, &anns));
    assert_ok(host_open(bob, "db", RIG_WRITES, &bobs));
}

static struct host_file open_again(struct rig_host *host)
{
    struct host_file file;

    assert_ok(host_open(host, "db", RIG_WRITES, &file));
    return file;
}

static enum dfs_status lock_byte(const struct host_file *file, uint64_t byte)
{
    return host_end(host_begin_lock(file, DFS_LOCK_EXCLUSIVE, byte, byte, false));
}

/* Begins a wait, and checks that it lasts. */
static struct host_ask *wait_for_byte(const struct host_file *file, uint64_t byte)
{
    struct host_ask *wait = host_begin_lock(file, DFS_LOCK_EXCLUSIVE, byte, byte, true);

    files_rig_pass(&r, 3 * DFS_SECONDS);
    assert_int_equal(wait->answers, 0);
    return wait;
}

static void interrupt(const struct host_ask *ask)
{
    const struct dfs_files_interrupt interrupt = {.command = ask->id};

    assert_true(sim_host_command(ask->host->host, 0, DFS_FILES_INTERRUPT, &interrupt, sizeof interrupt));
}

static void locks_exclude_owners_on_this_host_and_on_others(void **state)
{
    (void)state;
    both_open();
    const struct host_file other = open_again(ann);

    assert_ok(host_lock(&anns, DFS_LOCK_SHARED));
    assert_ok(host_lock(&bobs, DFS_LOCK_SHARED));
    assert_status(host_lock(&anns, DFS_LOCK_EXCLUSIVE), DFS_LOCKED);
    assert_ok(host_lock(&bobs, DFS_LOCK_NONE));
    assert_status(host_lock(&other, DFS_LOCK_EXCLUSIVE), DFS_LOCKED);
    assert_ok(host_lock(&anns, DFS_LOCK_EXCLUSIVE));
    assert_status(host_lock(&bobs, DFS_LOCK_SHARED), DFS_LOCKED);
    assert_ok(host_end(host_begin_lock(&anns, DFS_LOCK_NONE, 10, 19, false)));
    assert_ok(lock_byte(&bobs, 10));
    assert_ok(lock_byte(&other, 19));
    assert_status(lock_byte(&bobs, 20), DFS_LOCKED);
    assert_ok(host_flush(&anns)); /* any close drops the owner's locks */
    assert_ok(lock_byte(&bobs, 20));
}

static void a_test_names_the_conflict_and_a_local_holder(void **state)
{
    (void)state;
    both_open();
    const struct host_file askers[] = {open_again(ann), bobs};

    assert_ok(lock_byte(&anns, 7));
    for (unsigned i = 0; i < 2; i++) {
        const struct dfs_files_lock lock = {
            .handle = askers[i].handle, .owner = 99, .range = {DFS_LOCK_POSIX, DFS_LOCK_SHARED, 0, UINT64_MAX}};
        struct host_ask *ask = host_begin(askers[i].host, DFS_FILES_TEST_LOCK, &lock, sizeof lock);

        host_wait(ask);
        assert_true(ask->lock.type == DFS_LOCK_EXCLUSIVE && ask->lock.first == 7 && ask->lock.last == 7);
        assert_int_equal(ask->pid, i == 0 ? anns.handle : 0);
        assert_ok(host_end(ask));
    }
}

static void an_unlock_commits_and_a_lock_refreshes(void **state)
{
    (void)state;
    both_open();
    for (int round = 1; round <= 9; round++) {
        const char digit = (char)('0' + round);
        const struct host_file *file = digit % 2 == 0 ? &anns : &bobs;
        const char before[] = {(char)(digit - 1), '0', '0', '0', '\0'};

        assert_ok(host_lock(file, DFS_LOCK_EXCLUSIVE));
        assert_has_text(file, before);
        assert_ok(host_write(file, 0, &digit, 1));
        assert_ok(host_lock(file, DFS_LOCK_NONE));
    }
}

static void a_lock_lets_a_handle_follow_a_replacement(void **state)
{
    (void)state;
    both_open();
    assert_ok(host_put(bob, "db", "replaced"));
    files_rig_pass(&r, 2 * DFS_SECONDS);
    assert_has_text(&anns, "0000");
    assert_ok(host_lock(&anns, DFS_LOCK_SHARED));
    assert_has_text(&anns, "replaced");
}

static void a_failed_unlock_releases_and_never_commits_later(void **state)
{
    (void)state;
    r.options.has_block_files = true; /* a preallocated log would still take small writes */
    files_rig_start(&r);
    both_open();
    assert_ok(host_lock(&anns, DFS_LOCK_EXCLUSIVE));
    assert_ok(host_write(&anns, 0, "ann", 3));
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_disk_full(r.cluster->data[i].disk, true);
    assert_status(host_lock(&anns, DFS_LOCK_NONE), DFS_NO_SPACE);
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_disk_full(r.cluster->data[i].disk, false);
    assert_ok(host_lock(&bobs, DFS_LOCK_EXCLUSIVE));
    assert_status(host_close(&anns), DFS_NO_SPACE);
    assert_string_equal(host_get(ann, "db"), "0000");
}

static void a_lock_and_a_wait_outlast_a_restart_of_the_metadata_server(void **state)
{
    (void)state;
    both_open();
    assert_ok(lock_byte(&anns, 0));
    struct host_ask *wait = wait_for_byte(&bobs, 0);

    files_rig_server_blinks(&r.cluster->meta, 5 * DFS_SECONDS);
    files_rig_pass(&r, 2 * AWAY_NS);
    assert_int_equal(wait->answers, 0);
    assert_ok(host_write(&anns, 0, "1", 1));
    assert_ok(host_close(&anns));
    assert_ok(host_end(wait));
    assert_has_text(&bobs, "1000");
}

static void a_wait_that_would_deadlock_on_one_host_is_refused(void **state)
{
    (void)state;
    both_open();
    const struct host_file second = open_again(ann);
    const struct host_file third = open_again(ann);

    assert_ok(lock_byte(&anns, 1));
    assert_ok(lock_byte(&second, 2));
    assert_ok(lock_byte(&third, 3));
    struct host_ask *first_wait = wait_for_byte(&anns, 2);
    struct host_ask *second_wait = wait_for_byte(&second, 3);

    assert_status(host_end(host_begin_lock(&third, DFS_LOCK_SHARED, 1, 1, true)), DFS_REFUSED);
    assert_ok(host_close(&third));
    assert_ok(host_end(second_wait));
    assert_ok(host_close(&second));
    assert_ok(host_end(first_wait));
}

/* The interrupt races with the grant. The program holds the lock if it was told so, and otherwise nobody does. */
static void a_wait_may_be_interrupted_at_any_moment_of_the_handover(void **state)
{
    bool was_granted = false;
    uint64_t moment = 0;

    (void)state;
    both_open();
    for (; !was_granted; moment++) {
        assert_ok(lock_byte(&anns, 0));
        struct host_ask *wait = wait_for_byte(&bobs, 0);
        struct host_ask *unlock = host_begin_lock(&anns, DFS_LOCK_NONE, 0, 0, false);

        files_rig_steps(&r, moment);
        interrupt(wait);
        const enum dfs_status status = host_end(wait);

        was_granted = status == DFS_OK;
        assert_status(status, was_granted ? DFS_OK : DFS_ABORTED);
        assert_ok(host_end(unlock));
        assert_status(lock_byte(&anns, 0), was_granted ? DFS_LOCKED : DFS_OK);
    }
    assert_in_range(moment, 3, 1000);
}

static void an_interrupt_ends_a_wait_while_the_servers_are_away(void **state)
{
    (void)state;
    both_open();
    host_is_cut_off(bob, 10 * AWAY_NS);
    files_rig_pass(&r, AWAY_NS); /* so the wait begins with the question whether the session still exists */
    struct host_ask *wait = wait_for_byte(&bobs, 0);

    interrupt(wait);
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(wait->answers, 1);
    assert_status(host_end(wait), DFS_ABORTED);
}

static void the_lock_of_a_killed_host_passes_on_after_the_timeout(void **state)
{
    (void)state;
    both_open();
    assert_ok(lock_byte(&anns, 0));
    assert_ok(host_write(&anns, 0, "1", 1));
    host_crash(ann);
    const dfs_time_ns killed_at = sim_world_now(r.world);

    assert_status(lock_byte(&bobs, 0), DFS_LOCKED);
    assert_ok(host_end(wait_for_byte(&bobs, 0)));
    assert_in_range(sim_world_now(r.world) - killed_at, DFS_SESSION_TIMEOUT_NS - 2 * DFS_SECONDS, AWAY_NS);
    assert_has_text(&bobs, "0000");
}

static void a_host_that_was_away_keeps_a_lock_that_nobody_wanted(void **state)
{
    (void)state;
    both_open();
    assert_ok(lock_byte(&anns, 0));
    assert_ok(host_write(&anns, 0, "1", 1));
    host_is_cut_off(ann, AWAY_NS);
    files_rig_pass(&r, AWAY_NS + 10 * DFS_SECONDS);
    assert_status(lock_byte(&bobs, 0), DFS_LOCKED);
    assert_ok(host_close(&anns));
    assert_string_equal(host_get(bob, "db"), "1000");
}

/* As when SQLite would otherwise remove the journal of its successor. */
static void a_mount_that_has_lost_a_lock_changes_nothing_until_the_file_is_closed(void **state)
{
    struct host_file journal;
    uint8_t byte;
    size_t got;

    (void)state;
    both_open();
    assert_ok(host_put(ann, "journal", "old"));
    assert_ok(host_open(ann, "journal", RIG_WRITES, &journal));
    assert_ok(lock_byte(&anns, 0));
    assert_ok(host_write(&anns, 0, "ann", 3));
    assert_ok(host_write(&journal, 0, "ann", 3));
    host_is_cut_off(ann, AWAY_NS);
    assert_ok(host_end(wait_for_byte(&bobs, 0)));
    assert_ok(host_put(bob, "journal", "bob"));
    files_rig_pass(&r, 10 * DFS_SECONDS);

    assert_status(host_remove(ann, "journal"), DFS_SESSION_ENDED);
    assert_status(host_put(ann, "new", "text"), DFS_SESSION_ENDED);
    assert_status(host_write(&anns, 0, "ann", 3), DFS_SESSION_ENDED);
    assert_int_not_equal(host_read(&anns, 0, &byte, 1, &got), DFS_OK);
    assert_status(lock_byte(&anns, 1), DFS_SESSION_ENDED);
    assert_string_equal(host_get(ann, "journal"), "bob");
    assert_status(host_close(&anns), DFS_SESSION_ENDED);

    assert_status(host_close(&journal), DFS_SESSION_ENDED);
    assert_string_equal(host_get(bob, "db"), "0000");
    assert_string_equal(host_get(bob, "journal"), "bob");
    assert_ok(host_put(ann, "new", "text"));
}

/* Bob takes over Ann's lock file, and Ann closes hers. */
static void lose_a_lock_file(void)
{
    assert_ok(host_open(ann, "lock", RIG_WRITES | RIG_CREATES | RIG_EXCLUSIVE, &anns));
    host_is_cut_off(ann, AWAY_NS);
    files_rig_pass(&r, AWAY_NS - DFS_SECONDS);
    assert_ok(host_open(bob, "lock", RIG_WRITES | RIG_CREATES | RIG_EXCLUSIVE, &bobs));
    assert_ok(host_close(&bobs));
    assert_status(host_remove(ann, "lock"), DFS_SESSION_ENDED);
    assert_status(host_close(&anns), DFS_SESSION_ENDED);
}

static void a_lost_lock_file_does_not_remove_its_successor(void **state)
{
    (void)state;
    lose_a_lock_file();
    assert_status(host_remove(ann, "lock"), DFS_SESSION_ENDED);
    assert_status(host_rename(ann, "lock", "guarded"), DFS_SESSION_ENDED);
    assert_string_equal(host_get(ann, "lock"), "");
    assert_ok(host_put(ann, "other", "text"));
    assert_status(host_rename(ann, "other", "lock"), DFS_SESSION_ENDED);
    assert_ok(host_remove(ann, "other"));
    files_rig_pass(&r, 10 * DFS_SECONDS);
    assert_ok(host_remove(ann, "lock"));
}

static void a_lost_lock_file_can_be_taken_and_released_again(void **state)
{
    (void)state;
    lose_a_lock_file();
    assert_ok(host_remove(bob, "lock"));
    assert_ok(host_open(ann, "lock", RIG_WRITES | RIG_CREATES | RIG_EXCLUSIVE, &anns));
    assert_ok(host_close(&anns));
    assert_ok(host_remove(ann, "lock"));
}

/* Ann writes to "data" under a lock on "db", and unlocks before she closes it. Bob locks while she is cut off. */
static enum dfs_status close_after_unlock(bool unlocks_in_time)
{
    struct host_file data;

    both_open();
    assert_ok(host_put(ann, "data", "old"));
    assert_ok(host_open(ann, "data", RIG_WRITES, &data));
    assert_ok(host_lock(&anns, DFS_LOCK_EXCLUSIVE));
    assert_ok(host_write(&data, 0, "ann", 3));
    if (unlocks_in_time) {
        assert_ok(host_lock(&anns, DFS_LOCK_NONE));
        files_rig_pass(&r, 3 * DFS_SECONDS);
    }
    host_is_cut_off(ann, AWAY_NS);
    files_rig_pass(&r, AWAY_NS - 3 * DFS_SECONDS);
    assert_ok(host_lock(&bobs, DFS_LOCK_EXCLUSIVE));
    assert_ok(host_lock(&anns, DFS_LOCK_NONE));
    return host_close(&data);
}

static void an_unlock_after_the_lock_was_lost_does_not_save_its_writes(void **state)
{
    (void)state;
    assert_status(close_after_unlock(false), DFS_SESSION_ENDED);
    assert_string_equal(host_get(bob, "data"), "old");
}

static void a_lock_that_was_released_in_time_costs_no_writes(void **state)
{
    (void)state;
    assert_ok(close_after_unlock(true));
    assert_string_equal(host_get(bob, "data"), "ann");
}

static void a_mount_that_loses_a_session_without_locks_goes_on(void **state)
{
    (void)state;
    both_open();
    assert_ok(host_write(&anns, 0, "1", 1));
    host_is_cut_off(ann, AWAY_NS);
    files_rig_pass(&r, AWAY_NS);
    assert_ok(host_close(&anns));
    assert_string_equal(host_get(bob, "db"), "1000");
}

static void invalid_locks_and_too_many_are_refused(void **state)
{
    (void)state;
    both_open();
    assert_status(host_end(host_begin_lock(&anns, DFS_LOCK_SHARED, 9, 0, false)), DFS_BAD_REQUEST);
    assert_status(host_lock(&anns, DFS_LOCK_EXCLUSIVE + 1), DFS_BAD_REQUEST);
    for (uint64_t i = 0; i < DFS_LOCK_RANGES_FILE_MAX; i++)
        assert_ok(lock_byte(&anns, 2 * i));
    assert_status(lock_byte(&anns, 5000), DFS_QUOTA_EXCEEDED);
    assert_ok(lock_byte(&bobs, 5000));
    assert_ok(host_lock(&anns, DFS_LOCK_NONE));
    assert_ok(lock_byte(&bobs, 0));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(locks_exclude_owners_on_this_host_and_on_others),
        test(a_test_names_the_conflict_and_a_local_holder),
        test(an_unlock_commits_and_a_lock_refreshes),
        test(a_lock_lets_a_handle_follow_a_replacement),
        test_unstarted(a_failed_unlock_releases_and_never_commits_later),
        test(a_lock_and_a_wait_outlast_a_restart_of_the_metadata_server),
        test(a_wait_that_would_deadlock_on_one_host_is_refused),
        test(a_wait_may_be_interrupted_at_any_moment_of_the_handover),
        test(an_interrupt_ends_a_wait_while_the_servers_are_away),
        test(the_lock_of_a_killed_host_passes_on_after_the_timeout),
        test(a_host_that_was_away_keeps_a_lock_that_nobody_wanted),
        test(a_mount_that_has_lost_a_lock_changes_nothing_until_the_file_is_closed),
        test(a_lost_lock_file_does_not_remove_its_successor),
        test(a_lost_lock_file_can_be_taken_and_released_again),
        test(an_unlock_after_the_lock_was_lost_does_not_save_its_writes),
        test(a_lock_that_was_released_in_time_costs_no_writes),
        test(a_mount_that_loses_a_session_without_locks_goes_on),
        test(invalid_locks_and_too_many_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
