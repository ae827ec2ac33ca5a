/* LOCK: conflicts between sessions, waits, late retries, invalid requests and limits. */
#include "tests/support/sessions_test.h"

#include <stdio.h>

static void pass(dfs_duration_ns length)
{
    nrig_live(&r.n, length);
}

static enum dfs_status wait_for(struct fake_mount *mount, struct dfs_w_range *wanted)
{
    struct dfs_m_lock lock = mount_lock_message(mount, entry, wanted);

    lock.waits = 1;
    return mount_lock_as(mount, &lock);
}

static void locks_conflict_by_range_type_and_class(void **state)
{
    (void)state;
    assert_ok(mount_lock(&one, entry, SHARED(10, 19)));
    assert_ok(mount_lock(&two, entry, SHARED(0, UINT64_MAX)));
    assert_status(mount_lock(&two, entry, EXCLUSIVE(19, 30)), DFS_LOCKED);
    assert_ok(mount_lock(&two, entry, EXCLUSIVE(20, 30)));
    assert_status(mount_lock(&one, entry, SHARED(30, 30)), DFS_LOCKED);
    assert_ok(mount_lock(&one, entry, &(struct dfs_w_range){DFS_LOCK_FLOCK, DFS_LOCK_EXCLUSIVE, 0, UINT64_MAX}));
}

static void a_test_takes_no_lock(void **state)
{
    struct dfs_m_lock lock = mount_lock_message(&one, entry, EXCLUSIVE(0, 9));

    (void)state;
    lock.is_test = 1;
    assert_ok(mount_lock_as(&one, &lock));
    assert_ok(mount_lock(&two, entry, EXCLUSIVE(0, 9)));
}

static void a_lock_stays_with_its_file_through_renames_and_replacements(void **state)
{
    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9)));
    assert_ok(crig_rename(&r, ann, "dir/file", "moved"));
    assert_ok(crig_put(&r, ann, "moved", 10));
    assert_status(mount_lock(&two, current("moved")->entry, SHARED(0, 0)), DFS_LOCKED);
}

static void waits_are_granted_in_their_order(void **state)
{
    struct fake_mount three = mount_start(&r, 4, "rw:/");

    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9)));
    assert_status(wait_for(&three, EXCLUSIVE(0, 9)), DFS_TIMEOUT);
    pass(DFS_MILLISECONDS);
    assert_status(wait_for(&two, EXCLUSIVE(0, 9)), DFS_TIMEOUT);
    assert_ok(mount_lock(&one, entry, NULL));
    pass(DFS_MILLISECONDS);
    assert_ok(mount_lock_reply(&three));
    assert_status(mount_lock_reply(&two), DFS_TIMEOUT);
    pass(DFS_SECONDS);
    assert_status(mount_lock_reply(&two), DFS_LOCKED); /* so that it asks again, and knows that the server is alive */
}

static void a_wait_that_was_withdrawn_is_never_granted(void **state)
{
    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9)));
    assert_status(wait_for(&two, EXCLUSIVE(0, 9)), DFS_TIMEOUT);
    assert_ok(mount_lock(&two, entry, NULL));
    assert_ok(mount_lock(&one, entry, NULL));
    pass(DFS_SECONDS);
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9)));
}

static void a_late_copy_of_a_request_neither_locks_nor_unlocks(void **state)
{
    const struct dfs_m_lock lock = mount_lock_message(&one, entry, EXCLUSIVE(0, 9));
    const struct dfs_m_lock unlock = mount_lock_message(&one, entry, NULL);

    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(10, 19)));
    assert_status(mount_lock_as(&one, &lock), DFS_SUPERSEDED);
    assert_status(mount_lock_as(&one, &unlock), DFS_SUPERSEDED);
    assert_ok(mount_lock(&two, entry, EXCLUSIVE(0, 9)));
    assert_status(mount_lock(&two, entry, EXCLUSIVE(10, 19)), DFS_LOCKED);
}

static void a_cached_lock_is_recalled_and_stays_if_its_holder_ignores_that(void **state)
{
    struct dfs_m_lock cached = mount_lock_message(&one, entry, EXCLUSIVE(0, 9));
    struct fake_message in;

    (void)state;
    cached.is_exact = 0;
    assert_ok(mount_lock_as(&one, &cached));
    assert_status(mount_lock(&two, entry, SHARED(0, 0)), DFS_TIMEOUT);
    in = fake_expect(&r.n.f, one.conn, DFS_MSG_RECALL);
    assert_int_equal(in.body->recall.entry, entry);
    assert_int_equal(in.body->recall.lease, 0);
    pass(DFS_SECONDS);
    in = fake_expect(&r.n.f, two.conn, DFS_MSG_LOCKED);
    assert_int_equal(in.body->locked.conflicts_count, 1);
    assert_false(in.body->locked.is_certain);
}

static void a_dead_holder_keeps_its_lock_until_another_session_wants_it(void **state)
{
    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9)));
    mount_live(&two, TIMEOUT_S - 2);
    assert_status(mount_lock(&two, entry, SHARED(0, 0)), DFS_LOCKED);
    mount_live(&two, 10);
    assert_ok(mount_lock(&two, entry, SHARED(10, 10)));
    assert_non_null(meta_sessions_find(r.n.meta->sessions, one.session));
    assert_ok(mount_lock(&two, entry, SHARED(0, 0)));
    restart(false);
    assert_status(mount_renew(&one), DFS_SESSION_ENDED);
}

static void a_holder_that_returns_in_time_has_lost_nothing(void **state)
{
    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9)));
    mount_live(&two, TIMEOUT_S + 5);
    mount_connect(&one);
    mount_live(&one, 2);
    assert_status(mount_lock(&two, entry, SHARED(0, 0)), DFS_LOCKED);
}

static void locks_and_unlocks_survive_restarts(void **state)
{
    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9)));
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(10, 19)));
    for (unsigned from_checkpoint = 0; from_checkpoint < 2; from_checkpoint++) {
        struct dfs_m_lock report = mount_lock_message(&one, entry, NULL);

        restart(from_checkpoint);
        assert_ok(mount_renew(&one)); /* so the server knows its connection */
        assert_ok(mount_lock(&two, entry, EXCLUSIVE(0, 9)));
        assert_status(mount_lock(&two, entry, EXCLUSIVE(19, 19)), DFS_TIMEOUT); /* is it only cached? */
        (void)fake_expect(&r.n.f, one.conn, DFS_MSG_RECALL);
        report.keep = EXCLUSIVE(10, 19);
        report.keep_count = 1;
        assert_ok(mount_lock_as(&one, &report));
        pass(DFS_MILLISECONDS);
        assert_status(mount_lock_reply(&two), DFS_LOCKED);
    }
}

static void invalid_requests_change_nothing(void **state)
{
    struct dfs_w_range overlapping[] = {*SHARED(0, 5), *SHARED(5, 9)};
    struct dfs_w_range *const keeps[] = {overlapping, SHARED(9, 0), SHARED(0, 10), EXCLUSIVE(0, 9), NULL};
    struct fake_mount program = two;

    (void)state;
    assert_ok(mount_lock(&one, entry, SHARED(0, 9)));
    assert_status(mount_lock(&one, entry, SHARED(9, 0)), DFS_BAD_REQUEST);
    assert_status(mount_lock(&one, entry, &(struct dfs_w_range){.type = DFS_LOCK_NONE}), DFS_BAD_REQUEST);
    assert_status(mount_lock(&one, 0, SHARED(0, 9)), DFS_BAD_REQUEST);
    assert_status(mount_lock(&one, UINT64_MAX, SHARED(0, 9)), DFS_NOT_FOUND);
    for (size_t i = 0; keeps[i] != NULL; i++) {
        struct dfs_m_lock lock = mount_lock_message(&one, entry, NULL);

        lock.keep = keeps[i];
        lock.keep_count = i == 0 ? 2 : 1;
        assert_status(mount_lock_as(&one, &lock), DFS_BAD_REQUEST);
    }
    assert_ok(mount_open_session(&program, false));
    assert_status(mount_lock(&program, entry, SHARED(0, 9)), DFS_BAD_REQUEST);
    assert_status(mount_lock(&two, entry, EXCLUSIVE(9, 9)), DFS_LOCKED);
    assert_ok(mount_lock(&two, entry, SHARED(0, 9)));
}

static void a_file_outside_the_scope_cannot_be_locked_but_can_be_unlocked(void **state)
{
    struct fake_mount guest = mount_start(&r, 4, "r:/dir");

    (void)state;
    assert_ok(mount_lock(&guest, entry, SHARED(0, 9)));
    assert_ok(crig_rename(&r, ann, "dir/file", "moved"));
    assert_status(mount_lock(&guest, entry, SHARED(10, 19)), DFS_DENIED);
    assert_ok(mount_lock(&guest, entry, NULL));
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, UINT64_MAX)));
}

/* Locks every second byte, up to this one. */
static enum dfs_status lock_nth(uint64_t file, uint32_t count)
{
    static struct dfs_w_range ranges[DFS_LOCK_RANGES_FILE_MAX + 1];
    struct dfs_m_lock lock = mount_lock_message(&one, file, &ranges[count]);

    ranges[count] = *SHARED(UINT64_C(2) * count, UINT64_C(2) * count);
    lock.keep = ranges;
    lock.keep_count = count;
    return mount_lock_as(&one, &lock);
}

static void ranges_are_limited_per_file(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < DFS_LOCK_RANGES_FILE_MAX; i++)
        assert_ok(lock_nth(entry, i));
    assert_status(lock_nth(entry, DFS_LOCK_RANGES_FILE_MAX), DFS_QUOTA_EXCEEDED);
}

static void ranges_are_limited_per_session_also_when_unlocking_splits_them(void **state)
{
    enum { FILES = DFS_LOCK_RANGES_MAX / DFS_LOCK_RANGES_FILE_MAX + 1 };
    static struct dfs_w_range parts[DFS_LOCK_RANGES_FILE_MAX];
    uint64_t files[FILES];
    char path[16];

    (void)state;
    for (uint64_t i = 0; i < DFS_LOCK_RANGES_FILE_MAX; i++)
        parts[i] = *SHARED(2 * i, 2 * i);
    for (unsigned i = 0; i < FILES; i++) {
        (void)snprintf(path, sizeof path, "f%u", i);
        assert_ok(crig_put(&r, ann, path, 0));
        files[i] = current(path)->entry;
        assert_ok(mount_lock(&one, files[i], SHARED(0, UINT64_MAX)));
    }
    for (unsigned i = 0; i < FILES; i++) {
        struct dfs_m_lock lock = mount_lock_message(&one, files[i], NULL);

        lock.keep = parts;
        lock.keep_count = DFS_LOCK_RANGES_FILE_MAX;
        assert_status(mount_lock_as(&one, &lock), i < FILES - 2 ? DFS_OK : DFS_QUOTA_EXCEEDED);
    }
    assert_ok(mount_lock(&one, files[FILES - 1], NULL));
    assert_status(mount_lock(&two, files[FILES - 2], EXCLUSIVE(1, 1)), DFS_LOCKED); /* it has kept all of it */
    for (uint32_t i = 0; i < DFS_LOCK_RANGES_FILE_MAX - 1; i++)
        assert_ok(lock_nth(entry, i));
    assert_status(mount_lock(&one, files[FILES - 1], SHARED(0, 0)), DFS_QUOTA_EXCEEDED);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(locks_conflict_by_range_type_and_class),
        test(a_test_takes_no_lock),
        test(a_lock_stays_with_its_file_through_renames_and_replacements),
        test(waits_are_granted_in_their_order),
        test(a_wait_that_was_withdrawn_is_never_granted),
        test(a_late_copy_of_a_request_neither_locks_nor_unlocks),
        test(a_cached_lock_is_recalled_and_stays_if_its_holder_ignores_that),
        test(a_dead_holder_keeps_its_lock_until_another_session_wants_it),
        test(a_holder_that_returns_in_time_has_lost_nothing),
        test(locks_and_unlocks_survive_restarts),
        test(invalid_requests_change_nothing),
        test(a_file_outside_the_scope_cannot_be_locked_but_can_be_unlocked),
        test(ranges_are_limited_per_file),
        test(ranges_are_limited_per_session_also_when_unlocking_splits_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
