/* Sessions: who may use them, their limits, their end, their pins, and the journal's format. */
#include "tests/support/sessions_test.h"

#include "core/meta/persist/seal.h"
#include "core/meta/failover/servers.h"

static void purge(const char *path)
{
    (void)crig_ask(&r, ann, DFS_MSG_PURGE,
                   &(struct dfs_m_purge){.operation = crig_operation(&r), .path = dfs_text_of(path)});
    assert_ok(r.status);
}

static void remove_and_purge(void)
{
    assert_ok(crig_remove(&r, ann, "dir/file", 0));
    purge("dir/file");
}

static void a_session_is_of_no_use_to_another_account(void **state)
{
    const struct dfs_m_lease_return lease = {.session = one.session, .entry = entry};
    struct fake_mount other = two;

    (void)state;
    other.session = one.session;
    other.sequence = 1000;
    assert_status(mount_renew(&other), DFS_DENIED);
    assert_status(mount_lock(&other, entry, EXCLUSIVE(0, 9)), DFS_DENIED);
    assert_status(mount_abandon(&other, entry), DFS_DENIED);
    assert_status(mount_create(&other, "new", true).status, DFS_DENIED);
    assert_status(mount_edit(&other, entry, DFS_EDIT_APPEND), DFS_DENIED);
    (void)mount_look(&other, 0, "dir/file");
    assert_status(r.status, DFS_DENIED);
    (void)crig_ask(&r, other.conn, DFS_MSG_LEASE_RETURN, &lease);
    assert_status(r.status, DFS_DENIED);
    assert_status(mount_close_session(&other, one.session), DFS_DENIED);
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(0, 9))); /* its sequence number has not moved either */
}

static void only_an_administrator_lists_sessions_and_ends_those_of_others(void **state)
{
    const struct fake_mount admin = mount_start(&r, 4, "rwa:/");
    struct fake_message in;

    (void)state;
    assert_ok(mount_lock(&one, entry, EXCLUSIVE(5, 9)));
    (void)crig_ask(&r, two.conn, DFS_MSG_SESSIONS, &(struct dfs_m_sessions){.session = 0});
    assert_status(r.status, DFS_DENIED);
    in = crig_ask(&r, admin.conn, DFS_MSG_SESSIONS, &(struct dfs_m_sessions){.session = 0});
    assert_int_equal(in.body->sessions_page.sessions_count, 3);
    in = crig_ask(&r, admin.conn, DFS_MSG_SESSIONS, &(struct dfs_m_sessions){.session = one.session});
    assert_int_equal(in.body->sessions_page.holds_count, 1);
    assert_memory_equal(in.body->sessions_page.holds[0].path.at, "dir/file", 8);
    assert_int_equal(in.body->sessions_page.holds[0].range.first, 5);
    assert_ok(mount_close_session(&admin, one.session));
    assert_ok(mount_lock(&two, entry, EXCLUSIVE(0, 9)));
}

static void an_ended_session_reads_but_changes_nothing(void **state)
{
    (void)state;
    assert_ok(mount_upload(&one, entry, DFS_EDIT_APPEND, 1));
    const struct dfs_m_put_commit commit = mount_commit_message(&one, (struct dfs_w_edit){.kind = DFS_EDIT_APPEND});

    assert_ok(mount_close_session(&one, one.session));
    (void)crig_ask(&r, one.conn, DFS_MSG_PUT_COMMIT, &commit);
    assert_status(r.status, DFS_SESSION_ENDED);
    assert_status(mount_renew(&one), DFS_SESSION_ENDED);
    assert_status(mount_lock(&one, entry, SHARED(0, 9)), DFS_SESSION_ENDED);
    assert_status(mount_create(&one, "new", false).status, DFS_SESSION_ENDED);
    assert_int_equal(mount_look(&one, entry, "").item.size_bytes, MOUNT_BLOCK_BYTES);
    assert_int_equal(mount_look(&one, entry, "").lease.id, 0);
}

static void a_late_copy_of_the_opening_request_revives_no_session(void **state)
{
    const struct dfs_m_session_open open = {.operation = crig_operation(&r), .is_mount = 1};
    const uint64_t session = crig_ask(&r, one.conn, DFS_MSG_SESSION_OPEN, &open).body->session_opened.session;

    (void)state;
    assert_int_equal(crig_ask(&r, one.conn, DFS_MSG_SESSION_OPEN, &open).body->session_opened.session, session);
    assert_ok(mount_close_session(&one, session));
    restart(true);
    (void)crig_ask(&r, one.conn, DFS_MSG_SESSION_OPEN, &open);
    assert_status(r.status, DFS_SESSION_ENDED);
}

static void sessions_are_limited_per_account_and_in_total(void **state)
{
    struct fake_mount mount;

    (void)state;
    for (unsigned i = 1; i < META_SESSIONS_ACCOUNT_MAX; i++)
        assert_ok(mount_open_session(&one, true));
    assert_status(mount_open_session(&one, true), DFS_UNAVAILABLE);
    for (unsigned client = 4; r.n.meta->sessions->all.count < META_SESSIONS_MAX; client++) {
        mount = mount_start(&r, client, "r:/");
        while (mount_open_session(&mount, true) == DFS_OK)
            continue;
    }
    assert_int_equal(r.n.meta->sessions->all.count, META_SESSIONS_MAX);
    assert_status(mount_open_session(&two, true), DFS_UNAVAILABLE);
    assert_ok(mount_close_session(&one, one.session));
    assert_ok(mount_open_session(&two, true));
}

static void the_stalest_session_of_libdfs_makes_room(void **state)
{
    struct fake_mount stalest = one;
    struct fake_mount program = one;

    (void)state;
    assert_ok(mount_open_session(&stalest, false));
    nrig_live(&r.n, DFS_SECONDS);
    for (unsigned i = 1; i < META_SESSIONS_ACCOUNT_MAX; i++)
        assert_ok(mount_open_session(&program, false));
    assert_status(mount_renew(&stalest), DFS_SESSION_ENDED);
    assert_ok(mount_renew(&one));
}

static void a_silent_session_ends_and_a_renewed_one_writes_nothing(void **state)
{
    uint64_t batch;

    (void)state;
    one.pin.file = first;
    batch = r.n.meta->journal->synced;
    for (unsigned i = 0; i < 100; i++)
        assert_ok(mount_renew(&one));
    assert_int_equal(r.n.meta->journal->synced, batch);
    mount_live(&one, TIMEOUT_S - 2);
    assert_non_null(meta_sessions_find(r.n.meta->sessions, two.session));
    mount_live(&one, 4);
    mount_connect(&two);
    assert_status(mount_renew(&two), DFS_SESSION_ENDED);
}

static void renewals_that_echo_an_old_stamp_stop_counting(void **state)
{
    unsigned seconds = 0;

    (void)state;
    assert_ok(mount_renew(&one));
    const uint64_t stamp = one.stamp;

    for (; seconds < 3 * TIMEOUT_S && mount_renew(&one) == DFS_OK; seconds++) {
        one.stamp = stamp;
        nrig_live(&r.n, DFS_SECONDS);
    }
    assert_status(r.status, DFS_SESSION_ENDED);
}

/* Pins --------------------------------------------------------------------------------------------------- */

static void a_pin_keeps_a_purged_version_out_of_sight_until_it_is_dropped(void **state)
{
    (void)state;
    assert_ok(mount_close_session(&two, two.session));
    one.pin.file = first;
    remove_and_purge(); /* before the pin is reported */
    mount_live(&one, 10);
    assert_true(is_kept(&first));
    assert_int_equal(trash_count(), 0);
    assert_status(crig_restore(&r, ann, "dir/file", 0), DFS_NOT_FOUND);
    (void)crig_ask(&r, one.conn, DFS_MSG_GET_OPEN, &(struct dfs_m_get_open){.is_extended = true, .file = first});
    assert_ok(r.status);
    one.pin = (struct dfs_w_pin){.file = {{0}}};
    mount_live(&one, 6);
    assert_false(is_kept(&first));
}

static void a_session_that_never_reports_delays_freeing_until_it_times_out(void **state)
{
    (void)state;
    assert_ok(mount_lock(&two, entry, SHARED(0, 9))); /* so it outlives its timeout */
    remove_and_purge();
    mount_live(&one, TIMEOUT_S - 2);
    assert_true(is_kept(&first));
    mount_live(&one, 5);
    assert_false(is_kept(&first));
}

static void a_pin_outside_the_scope_keeps_nothing_and_tells_nothing(void **state)
{
    struct fake_mount guest = mount_start(&r, 4, "rw:/other");

    (void)state;
    assert_ok(mount_close_session(&one, one.session));
    assert_ok(mount_close_session(&two, two.session));
    guest.pin.file = first;
    assert_ok(crig_put(&r, ann, "dir/file", 10));
    assert_ok(mount_renew(&guest));
    assert_false(guest.is_pin_stale);
    purge("dir/file");
    mount_live(&guest, 5);
    assert_false(is_kept(&first));
}

static void a_renewal_tells_which_pins_are_stale(void **state)
{
    (void)state;
    one.pin.file = first;
    assert_ok(mount_renew(&one));
    assert_false(one.is_pin_stale);
    assert_ok(mount_edit(&two, entry, DFS_EDIT_APPEND));
    assert_ok(mount_renew(&one));
    assert_true(one.is_pin_stale);
}

/* Sends the pin of `first` with a digest, or only the digest. */
static struct dfs_m_renewed renew_page(uint64_t digest, bool is_repeat)
{
    const struct dfs_m_renew renew = {.session = one.session,
                                      .epoch = one.epoch,
                                      .stamp = one.stamp,
                                      .last = 1,
                                      .pins = &(struct dfs_w_pin){first},
                                      .pins_count = !is_repeat,
                                      .entries = &(struct dfs_w_inode){entry},
                                      .entries_count = !is_repeat,
                                      .digest = digest,
                                      .is_repeat = is_repeat};
    const struct fake_message in = crig_ask(&r, one.conn, DFS_MSG_RENEW, &renew);

    assert_int_equal(in.number, DFS_MSG_RENEWED);
    one.epoch = in.body->renewed.epoch;
    one.stamp = in.body->renewed.stamp;
    return in.body->renewed;
}

static void a_repeated_page_keeps_its_pins_and_reports_changes(void **state)
{
    (void)state;
    assert_ok(mount_close_session(&two, two.session));
    assert_true(renew_page(7, false).may_repeat);
    for (unsigned second = 0; second < 25; second++) {
        const struct dfs_m_renewed renewed = renew_page(7, true);

        assert_true(renewed.was_repeated && renewed.may_repeat && renewed.changed_count == 0);
        nrig_live(&r.n, DFS_SECONDS);
    }
    assert_ok(crig_put(&r, ann, "dir/file", 10));
    purge("dir/file");
    const struct dfs_m_renewed renewed = renew_page(7, true);

    assert_true(renewed.was_repeated && !renewed.may_repeat && renewed.changed_count == 1);
    nrig_live(&r.n, 5 * DFS_SECONDS);
    assert_true(is_kept(&first));
}

static void a_repetition_of_an_unknown_page_changes_nothing(void **state)
{
    (void)state;
    assert_ok(mount_close_session(&two, two.session));
    assert_true(renew_page(7, false).may_repeat);
    remove_and_purge();
    for (unsigned second = 0; second < 5; second++) {
        assert_false(renew_page(8, true).was_repeated);
        nrig_live(&r.n, DFS_SECONDS);
    }
    assert_true(is_kept(&first));
    restart(false);
    assert_false(renew_page(7, true).was_repeated);
}

static void the_pins_of_a_session_are_limited(void **state)
{
    static struct dfs_w_pin pins[DFS_PINS_PAGE_MAX];
    struct dfs_m_renew renew = {.session = one.session, .pins = pins, .pins_count = DFS_PINS_PAGE_MAX};

    (void)state;
    for (; renew.page < META_SESSION_PINS_MAX / DFS_PINS_PAGE_MAX; renew.page++)
        assert_int_equal(crig_ask(&r, one.conn, DFS_MSG_RENEW, &renew).number, DFS_MSG_RENEWED);
    (void)crig_ask(&r, one.conn, DFS_MSG_RENEW, &renew);
    assert_status(r.status, DFS_TOO_LARGE);
    assert_ok(mount_renew(&one));
}

/* Restarts ----------------------------------------------------------------------------------------------- */

static void a_hidden_version_survives_restarts_until_its_reader_has_reported(void **state)
{
    (void)state;
    assert_ok(mount_close_session(&two, two.session));
    one.pin.file = first;
    remove_and_purge();
    for (unsigned from_checkpoint = 0; from_checkpoint < 2; from_checkpoint++) {
        restart(from_checkpoint);
        nrig_live(&r.n, 5 * DFS_SECONDS); /* the new leader knows no pins yet */
        mount_live(&one, 5);
        assert_true(is_kept(&first));
        assert_int_equal(trash_count(), 0);
        assert_status(mount_renew(&two), DFS_SESSION_ENDED);
    }
    assert_ok(mount_close_session(&one, one.session));
    nrig_live(&r.n, 3 * DFS_SECONDS);
    assert_false(is_kept(&first));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_session_is_of_no_use_to_another_account),
        test(only_an_administrator_lists_sessions_and_ends_those_of_others),
        test(an_ended_session_reads_but_changes_nothing),
        test(a_late_copy_of_the_opening_request_revives_no_session),
        test(sessions_are_limited_per_account_and_in_total),
        test(the_stalest_session_of_libdfs_makes_room),
        test(a_silent_session_ends_and_a_renewed_one_writes_nothing),
        test(renewals_that_echo_an_old_stamp_stop_counting),
        test(a_pin_keeps_a_purged_version_out_of_sight_until_it_is_dropped),
        test(a_session_that_never_reports_delays_freeing_until_it_times_out),
        test(a_pin_outside_the_scope_keeps_nothing_and_tells_nothing),
        test(a_renewal_tells_which_pins_are_stale),
        test(a_repeated_page_keeps_its_pins_and_reports_changes),
        test(a_repetition_of_an_unknown_page_changes_nothing),
        test(the_pins_of_a_session_are_limited),
        test(a_hidden_version_survives_restarts_until_its_reader_has_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
