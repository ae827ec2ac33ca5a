/* Sessions at the limits of docs/reference/limits.md: they can be listed, survive restarts, and end in every way. */
#include "tests/support/sessions_test.h"

#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/access/hello.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/failover/rehearsal.h"
#include "core/meta/sessions/session.h"
#include "core/meta/status.h"
#include "tests/support/limits_test.h"

/* With the longest names, the removal of these exceeds the journal's memory. */
#define FILES META_SESSION_RESERVATIONS_MAX
/* And of these, what the journal takes at once. */
#define MANY_FILES 12000

static void reserve(unsigned count)
{
    assert_ok(crig_make(&r, ann, "new"));
    for (unsigned i = 0; i < count; i++)
        assert_ok(mount_create(&one, longest_path("new/", i), true).status);
}

/* Of the server, without those of the fixture. */
static uint32_t new_versions(void)
{
    return r.n.meta->ns->versions.count - 1;
}

/* Returns how many holds, or open files, the pages of SESSIONS show. */
static unsigned listed_holds(bool open_files)
{
    struct dfs_m_sessions ask = {.session = one.session, .open_files = open_files};
    const dfs_conn admin = crig_client(&r, 4, "a:/");
    unsigned count = 0;

    for (bool more = true; more;) {
        const struct dfs_m_sessions_page *page = &crig_ask(&r, admin, DFS_MSG_SESSIONS, &ask).body->sessions_page;

        assert_ok(r.status);
        count += page->holds_count;
        more = page->more != 0;
        ask.after = more ? page->holds[page->holds_count - 1].entry : 0;
    }
    return count;
}

static void assert_all_are_freed(void)
{
    mount_live(&two, 4);
    assert_int_equal(new_versions(), 0);
    assert_true(r.n.meta->journal->pool.bytes_peak < META_JOURNAL_BYTES_MAX / 2); /* clients were never refused */
}

/* Reports every reserved file as open. */
static void pin_all(void)
{
    static struct dfs_w_pin pins[DFS_PINS_PAGE_MAX];
    struct dfs_m_renew renew = {.session = one.session, .pins = pins, .pins_count = DFS_PINS_PAGE_MAX};

    for (; renew.last == 0; renew.page++) {
        for (unsigned i = 0; i < DFS_PINS_PAGE_MAX; i++)
            pins[i].file = current(longest_path("new/", renew.page * DFS_PINS_PAGE_MAX + i))->file.id;
        renew.last = (renew.page + 1) * DFS_PINS_PAGE_MAX == FILES;
        assert_int_equal(crig_ask(&r, one.conn, DFS_MSG_RENEW, &renew).number, DFS_MSG_RENEWED);
    }
}

static void the_largest_session_survives_restarts_and_ends(void **state)
{
    (void)state;
    reserve(FILES);
    assert_status(mount_create(&one, "one more", true).status, DFS_TOO_MANY_LINKS);
    for (unsigned i = 0; i <= DFS_LOCK_RANGES_MAX; i++)
        assert_status(mount_lock(&one, current(longest_path("new/", i))->entry, EXCLUSIVE(0, 9)),
                      i < DFS_LOCK_RANGES_MAX ? DFS_OK : DFS_QUOTA_EXCEEDED);
    restart(false);
    restart(true);
    assert_int_equal(new_versions(), FILES);
    assert_int_equal(meta_sessions_find(r.n.meta->sessions, one.session)->ranges, DFS_LOCK_RANGES_MAX);
    assert_int_equal(listed_holds(false), FILES);
    pin_all();
    assert_int_equal(listed_holds(true), FILES);
    assert_string_equal(crig_list(&r, ann, "", "dir/file", true, 10), "");
    assert_ok(mount_close_session(&one, one.session));
    assert_all_are_freed();
    restart(false);
    assert_int_equal(new_versions(), 0);
}

static void a_restart_completes_the_end_of_a_session(void **state)
{
    (void)state;
    reserve(MANY_FILES);
    crig_send(&r, one.conn, DFS_MSG_SESSION_CLOSE, &(struct dfs_m_session_close){.session = one.session});
    const uint64_t ended = meta_journal_newest(r.n.meta->journal);

    while (r.n.meta->journal->written < ended - 1)
        assert_true(fake_disk_one(&r.n.f));
    assert_non_null(current(longest_path("new/", MANY_FILES - 1)));
    restart(false);
    assert_null(meta_sessions_find(r.n.meta->sessions, one.session));
    assert_all_are_freed();
}

static void reservations_that_were_never_opened_are_swept(void **state)
{
    (void)state;
    reserve(MANY_FILES);
    for (unsigned i = 0; i < 20; i++) {
        assert_ok(mount_renew(&two));
        mount_live(&one, 1);
    }
    assert_all_are_freed();
}

static void a_directory_full_of_lapsed_reservations_can_be_removed(void **state)
{
    (void)state;
    reserve(MANY_FILES);
    mount_live(&two, TIMEOUT_S + 1);
    const struct dfs_m_unlink unlink = {
        .operation = crig_operation(&r), .path = dfs_text_of("new"), .kind = DFS_KIND_FOLDER, .in_folder = 1};

    crig_send(&r, two.conn, DFS_MSG_UNLINK, &unlink);
    nrig_live(&r.n, DFS_SECONDS);
    assert_int_equal(crig_answer(&r, two.conn).number, DFS_MSG_MADE);
    assert_ok(r.status);
    assert_all_are_freed();
}

/* No request precedes this end, so nothing resets the scratch arena. */
static void a_session_expires_with_its_reservations(void **state)
{
    (void)state;
    reserve(MANY_FILES);
    mount_live(&two, TIMEOUT_S + 1);
    crig_auth(&r);
    const size_t scratch_bytes = r.n.meta->scratch.used;

    r.n.meta->hello->keys_due = DFS_NEVER; /* the fixture has too few connections for a day of these */
    r.n.meta->rehearsal->aim_at = r.n.meta->rehearsal->due = DFS_NEVER;
    r.n.meta->discovery->invite_at = DFS_NEVER;
    fake_pass(&r.n.f, 25 * 3600 * DFS_SECONDS);
    assert_int_equal(r.n.meta->sessions->all.count, 0);
    assert_int_equal(new_versions(), 0);
    assert_int_equal(r.n.meta->scratch.used, scratch_bytes);
}

/* Evictions and the batches that a start rewrites cannot be refused either. */
static void records_beyond_the_memory_of_the_journal_are_stored(void **state)
{
    static struct dfs_w_range locks[DFS_LOCK_RANGES_FILE_MAX];
    const struct meta_r_hold hold = {
        .session = one.session, .entry = entry, .locks = locks, .locks_count = DFS_LOCK_RANGES_FILE_MAX};

    (void)state;
    for (uint64_t i = 0; i < DFS_LOCK_RANGES_FILE_MAX; i++)
        locks[i] = *EXCLUSIVE(2 * i, 2 * i);
    while (r.n.meta->journal->pool.bytes_out <= META_JOURNAL_BYTES_MAX)
        meta_append(r.n.meta, META_RECORD_HOLD, &hold);
    fake_tick(&r.n.f);
    fake_disk_run(&r.n.f);
    restart(false);
    assert_int_equal(meta_sessions_find(r.n.meta->sessions, one.session)->ranges, DFS_LOCK_RANGES_FILE_MAX);
}

/* The list of sessions has the longest names, and so has the status page. */
static unsigned listed_sessions(void)
{
    const dfs_conn admin = crig_client(&r, 4, "a:/");
    struct dfs_meta_status *status = dfs_meta_status_new(r.n.meta, false);
    struct dfs_m_sessions ask = {.after = 0};
    unsigned count = 0;

    for (bool more = true; more;) {
        const struct dfs_m_sessions_page *page = &crig_ask(&r, admin, DFS_MSG_SESSIONS, &ask).body->sessions_page;

        assert_ok(r.status);
        count += page->sessions_count;
        more = page->more != 0;
        ask.after = page->sessions[page->sessions_count - 1].id;
    }
    assert_int_equal(status->sessions_total, count);
    dfs_meta_status_free(status);
    return count;
}

/* The account and the host have the longest names. */
static enum dfs_status open_session(unsigned account, bool is_mount)
{
    const struct dfs_m_session_open open = {.operation = crig_operation(&r),
                                            .host = dfs_text_of(long_text("", account, DFS_USER_BYTES_MAX)),
                                            .is_mount = is_mount};

    dfs_list_each(at, &r.n.meta->conns->all)
    {
        struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        if (peer->link.conn == one.conn)
            memcpy(peer->claims.subject, open.host.at, DFS_USER_BYTES_MAX + 1);
    }
    (void)crig_ask(&r, one.conn, DFS_MSG_SESSION_OPEN, &open);
    return r.status;
}

static void the_most_sessions_survive_restarts_and_expire(void **state)
{
    (void)state;
    assert_ok(mount_close_session(&one, one.session));
    assert_ok(mount_close_session(&two, two.session));
    for (unsigned i = 0; i < META_SESSIONS_MAX; i++) {
        assert_ok(open_session(i / META_SESSIONS_ACCOUNT_MAX, i + 1 < META_SESSIONS_MAX));
        if (i + 1 == META_SESSIONS_ACCOUNT_MAX)
            assert_status(open_session(0, true), DFS_UNAVAILABLE);
    }
    assert_ok(open_session(9, true)); /* it replaces the only session of a libdfs program */
    for (unsigned i = 0; i < 2; i++) {
        restart(i == 1);
        assert_status(open_session(9, true), DFS_UNAVAILABLE);
        assert_int_equal(listed_sessions(), META_SESSIONS_MAX);
    }
    nrig_live(&r.n, DFS_SESSION_TIMEOUT_NS + DFS_SECONDS);
    assert_int_equal(r.n.meta->sessions->all.count, 0);
}

static void a_file_has_the_most_locked_ranges(void **state)
{
    static struct dfs_w_range held[DFS_LOCK_RANGES_FILE_MAX];

    (void)state;
    for (uint32_t i = 0; i <= DFS_LOCK_RANGES_FILE_MAX; i++) {
        struct dfs_w_range wanted = *EXCLUSIVE(UINT64_C(2) * i, UINT64_C(2) * i);
        struct dfs_m_lock lock = mount_lock_message(&one, entry, &wanted);

        lock.keep = held;
        lock.keep_count = i;
        assert_status(mount_lock_as(&one, &lock), i < DFS_LOCK_RANGES_FILE_MAX ? DFS_OK : DFS_QUOTA_EXCEEDED);
        if (i < DFS_LOCK_RANGES_FILE_MAX)
            held[i] = wanted;
    }
    for (unsigned i = 0; i < 2; i++) {
        restart(i == 1);
        assert_int_equal(meta_holds_find(r.n.meta->sessions, one.session, entry)->locks.count,
                         DFS_LOCK_RANGES_FILE_MAX);
    }
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(the_largest_session_survives_restarts_and_ends),
        test(a_restart_completes_the_end_of_a_session),
        test(reservations_that_were_never_opened_are_swept),
        test(a_directory_full_of_lapsed_reservations_can_be_removed),
        test(a_session_expires_with_its_reservations),
        test(the_most_sessions_survive_restarts_and_expire),
        test(a_file_has_the_most_locked_ranges),
        test(records_beyond_the_memory_of_the_journal_are_stored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
