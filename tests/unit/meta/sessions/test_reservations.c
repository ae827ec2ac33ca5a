/* CREATE and ABANDON: a reserved name is taken, but only its holders see the file. */
#include "core/meta/content/dates.h"
#include "tests/support/sessions_test.h"

static uint64_t reserve(struct fake_mount *mount, const char *path)
{
    const struct dfs_m_made made = mount_create(mount, path, false);

    assert_ok(made.status);
    assert_true(made.state.is_reserved);
    nrig_live(&r.n, 3 * DFS_SECONDS); /* the lease that came with it runs out */
    return made.item.entry;
}

static void others_find_a_reserved_name_taken_but_see_nothing(void **state)
{
    const uint64_t reserved = reserve(&one, "dir/new");
    const struct dfs_m_read_folder read = {.path = dfs_text_of("dir"), .limit = 10, .session = two.session};

    (void)state;
    assert_status(mount_create(&two, "dir/new", true).status, DFS_EXISTS);
    assert_status(crig_make(&r, ann, "dir/new"), DFS_EXISTS);
    assert_status(crig_move(&r, ann, "dir/file", "dir/new", true), DFS_EXISTS);
    assert_status(crig_remove(&r, ann, "dir/new", 0), DFS_NOT_FOUND);
    assert_status(crig_rename(&r, ann, "dir/new", "moved"), DFS_NOT_FOUND);
    assert_null(crig_look(&r, ann, "dir/new"));
    assert_int_equal(crig_version(&r, ann, "dir/new"), 0);
    assert_string_equal(crig_list(&r, ann, "dir/", "", true, 10), "dir/file");
    assert_int_equal(mount_look(&two, reserved, "").item.entry, 0);
    assert_int_equal(crig_ask(&r, two.conn, DFS_MSG_READ_FOLDER, &read).body->folder_page.items_count, 1);
    assert_int_equal(mount_look(&one, 0, "dir/new").item.entry, reserved);
}

/* A client continues a listing after the last name that it got, so a page without names cannot be continued. */
static void many_reserved_names_do_not_fail_a_listing(void **state)
{
    const struct dfs_m_read_folder read = {.path = dfs_text_of("dir"), .limit = 10, .session = two.session};

    (void)state;
    (void)reserve(&one, "dir/a");
    (void)reserve(&one, "dir/b");
    (void)reserve(&one, "dir/c");
    r.n.meta->config.bounds.list_looks = 2;
    const struct fake_message page = crig_ask(&r, two.conn, DFS_MSG_READ_FOLDER, &read);

    assert_ok(r.status);
    assert_int_equal(page.body->folder_page.items_count, 1);
    assert_string_equal(crig_list(&r, ann, "dir/", "", false, 10), "dir/file");
    assert_string_equal(crig_list(&r, ann, "", "", true, 10), "dir/file");
}

static void a_shared_reservation_ends_with_its_last_holder(void **state)
{
    const uint64_t reserved = reserve(&one, "new");

    (void)state;
    assert_ok(mount_abandon(&two, reserved)); /* which is not its own */
    assert_int_equal(reserve(&two, "new"), reserved);
    assert_ok(mount_abandon(&one, reserved));
    assert_non_null(current("new"));
    assert_ok(mount_close_session(&two, two.session));
    assert_null(current("new"));
    assert_int_equal(trash_count(), 0);
}

static void the_first_commit_ends_the_reservation_for_all(void **state)
{
    const uint64_t reserved = reserve(&one, "new");

    (void)state;
    (void)reserve(&two, "new");
    assert_ok(mount_edit(&two, reserved, DFS_EDIT_APPEND));
    assert_ok(mount_abandon(&one, reserved));
    assert_int_equal(meta_sessions_find(r.n.meta->sessions, two.session)->reservations, 0);
    assert_int_equal(crig_look(&r, ann, "new")->entry, reserved);
    assert_int_equal(trash_count(), 0);
}

/* Commits as an older mount does when it has appended to a file that it believes to be new. */
static struct dfs_m_put_commit commit_as_new(void)
{
    struct dfs_m_put_open open = crig_open_message(&r, "dir/log", 0);

    open.is_extended = true;
    open.in_folder = 1;
    open.precondition = DFS_IF_ABSENT;
    assert_ok(crig_open(&r, ann, &open));
    struct dfs_m_put_commit commit = crig_commit_message(&r);

    commit.last = 1;
    assert_int_equal(crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit).number, 0);
    return commit;
}

static void an_old_appender_is_refused_only_when_it_can_see_the_file(void **state)
{
    (void)state;
    const uint64_t log = mount_create(&one, "dir/log", false).item.entry;

    nrig_live(&r.n, 3 * DFS_SECONDS); /* the mount's lease expires */
    (void)commit_as_new();
    assert_ok(mount_edit(&one, log, DFS_EDIT_APPEND));
    nrig_live(&r.n, 100 * DFS_MILLISECONDS);
    assert_int_not_equal(crig_answer(&r, ann).number, 0);
    assert_status(r.status, DFS_EXISTS);
}

static void an_old_appender_does_not_wait_for_a_lock_file_that_stays_open(void **state)
{
    (void)state;
    (void)mount_create(&one, "dir/log", true);
    const struct dfs_m_put_commit commit = commit_as_new();

    nrig_live(&r.n, 6 * DFS_SECONDS);
    assert_int_not_equal(crig_answer(&r, ann).number, 0);
    assert_status(r.status, DFS_UNAVAILABLE);
    (void)crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
    assert_status(r.status, DFS_EXISTS);
}

static void a_late_abandon_does_not_end_a_newer_reservation(void **state)
{
    const uint64_t reserved = reserve(&one, "new");
    const struct dfs_m_abandon late = {one.session, ++one.sequence, reserved};

    (void)state;
    assert_int_equal(reserve(&one, "new"), reserved);
    (void)crig_ask(&r, one.conn, DFS_MSG_ABANDON, &late);
    assert_status(r.status, DFS_SUPERSEDED);
    assert_non_null(current("new"));
}

static void a_retry_of_an_exclusive_create_succeeds_after_a_restart(void **state)
{
    const struct dfs_m_create create = {
        .operation = crig_operation(&r), .path = dfs_text_of("lock"), .session = one.session, .exclusive = 1};
    const uint64_t reserved = crig_ask(&r, one.conn, DFS_MSG_CREATE, &create).body->made.item.entry;

    (void)state;
    for (unsigned from_checkpoint = 0; from_checkpoint < 2; from_checkpoint++) {
        restart(from_checkpoint);
        const struct dfs_m_made made = crig_ask(&r, one.conn, DFS_MSG_CREATE, &create).body->made;

        assert_true(made.status == DFS_OK && made.is_new && made.state.is_reserved);
        assert_int_equal(made.item.entry, reserved);
        assert_status(mount_create(&two, "lock", true).status, DFS_EXISTS);
        assert_null(crig_look(&r, ann, "lock"));
    }
}

static void a_dead_holder_loses_its_names_when_others_want_them(void **state)
{
    struct fake_mount three = mount_start(&r, 4, "rw:/");

    (void)state;
    assert_ok(crig_make(&r, ann, "empty"));
    (void)reserve(&one, "empty/new");
    (void)reserve(&three, "lock");
    assert_status(crig_unlink(&r, ann, "empty", DFS_KIND_FOLDER), DFS_NOT_EMPTY);
    mount_live(&two, TIMEOUT_S + 2);
    assert_non_null(current("lock"));
    assert_ok(crig_unlink(&r, crig_client(&r, 1, "rw:/"), "empty", DFS_KIND_FOLDER));
    assert_true(mount_create(&two, "lock", true).is_new);
    assert_int_equal(r.n.meta->sessions->all.count, 1);
}

/* Its reply or its ABANDON was lost. */
static void a_reservation_that_nobody_has_open_is_swept(void **state)
{
    (void)state;
    (void)reserve(&one, "lost");
    (void)reserve(&one, "open");
    one.pin.file = current("open")->file.id;
    mount_live(&one, 15);
    assert_null(current("lost"));
    assert_non_null(current("open"));
}

static void invalid_reservations_are_refused(void **state)
{
    struct fake_mount guest = mount_start(&r, 4, "r:/ rw:/other");
    struct fake_mount program = two;

    (void)state;
    assert_status(mount_create(&guest, "dir/new", false).status, DFS_DENIED);
    assert_status(mount_create(&one, "dir/a\nb", false).status, DFS_BAD_REQUEST);
    assert_status(mount_create(&one, "", false).status, DFS_BAD_REQUEST);
    assert_status(mount_create(&one, "none/new", false).status, DFS_NOT_FOUND);
    assert_status(mount_create(&one, "dir", false).status, DFS_EXISTS);
    assert_ok(mount_open_session(&program, false));
    assert_status(mount_create(&program, "new", false).status, DFS_BAD_REQUEST);
    meta_sessions_find(r.n.meta->sessions, one.session)->reservations = META_SESSION_RESERVATIONS_MAX;
    assert_status(mount_create(&one, "new", false).status, DFS_TOO_MANY_LINKS);
    assert_null(current("new"));
}

/* The target is the content of a link, so it takes read access. */
static void a_reused_operation_id_shows_a_writer_no_link_target(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "w:/dir");

    (void)state;
    assert_ok(crig_link(&r, ann, "dir/link", "secret"));
    assert_ok(crig_put(&r, ann, "dir/next", 0));
    assert_int_equal(current("dir/next")->version, current("dir/link")->entry);
    assert_ok(crig_remove(&r, guest.conn, "dir/next", 0)); /* its outcome has that number */
    r.operations--;
    const struct dfs_m_create create = {
        .operation = crig_operation(&r), .path = dfs_text_of("dir/new"), .session = guest.session};

    assert_int_equal(crig_ask(&r, guest.conn, DFS_MSG_CREATE, &create).body->made.item.target.count, 0);
}

/* The file is written at 1 s, reserved at 2 s and renamed at 3 s, and its first commit arrives at 4 s. */
static void a_first_commit_keeps_the_ctime_of_a_rename_that_overtook_it(void **state)
{
    const struct dfs_m_put_commit commit = {.sets = DFS_SETS_MODIFIED,
                                            .edit = {.kind = DFS_EDIT_REPLACE, .changed_ns = DFS_SECONDS}};
    struct meta_version reserved = {.created_ms = 2000, .modified_ns = 2 * DFS_SECONDS};
    const struct meta_dating dating = {.body = &commit, .reserved = &reserved, .now = 4 * DFS_SECONDS};

    (void)state;
    assert_int_equal(meta_dates_of(&dating).changed_ms, 1000);
    reserved.changed_s = 3;
    assert_int_equal(meta_dates_of(&dating).changed_ms, 3000);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(others_find_a_reserved_name_taken_but_see_nothing),
        test(many_reserved_names_do_not_fail_a_listing),
        test(a_shared_reservation_ends_with_its_last_holder),
        test(the_first_commit_ends_the_reservation_for_all),
        test(an_old_appender_is_refused_only_when_it_can_see_the_file),
        test(an_old_appender_does_not_wait_for_a_lock_file_that_stays_open),
        test(a_late_abandon_does_not_end_a_newer_reservation),
        test(a_retry_of_an_exclusive_create_succeeds_after_a_restart),
        test(a_dead_holder_loses_its_names_when_others_want_them),
        test(a_reservation_that_nobody_has_open_is_swept),
        test(invalid_reservations_are_refused),
        test(a_reused_operation_id_shows_a_writer_no_link_target),
        test(a_first_commit_keeps_the_ctime_of_a_rename_that_overtook_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
