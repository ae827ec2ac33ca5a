/* Directory leases: a change waits until other sessions have returned theirs, or these have run out. */
#include "tests/support/sessions_test.h"

static struct dfs_w_lease lease;

static void take_lease(void)
{
    lease = mount_look(&one, 0, "dir/file").lease;
    assert_int_not_equal(lease.id, 0);
}

static void return_lease(uint64_t id)
{
    (void)crig_ask(&r, one.conn, DFS_MSG_LEASE_RETURN, &(struct dfs_m_lease_return){one.session, lease.entry, id, 0});
    nrig_live(&r.n, DFS_MILLISECONDS);
}

/* Removes the file, and retries as a client does. Returns how long that took. */
static dfs_duration_ns remove_patiently(void)
{
    const struct dfs_m_remove remove = {.operation = crig_operation(&r), .path = dfs_text_of("dir/file")};
    const dfs_time_ns begin = r.n.f.mono;

    do {
        for (uint32_t reply = crig_ask(&r, ann, DFS_MSG_REMOVE, &remove).number; reply == 0;) {
            nrig_live(&r.n, 10 * DFS_MILLISECONDS);
            crig_send(&r, one.conn, DFS_MSG_LOOK,
                      &(struct dfs_m_look){.path = dfs_text_of("dir/file"), .session = one.session});
            reply = crig_answer(&r, ann).number;
        }
    } while (r.status == DFS_UNAVAILABLE && r.n.f.mono - begin < 10 * DFS_LEASE_NS);
    assert_ok(r.status);
    return r.n.f.mono - begin;
}

static void a_change_waits_for_the_return_of_the_lease(void **state)
{
    (void)state;
    take_lease();
    (void)crig_remove(&r, ann, "dir/file", 0);
    assert_int_equal(fake_expect(&r.n.f, one.conn, DFS_MSG_RECALL).body->recall.lease, lease.id);
    return_lease(lease.id - 1);
    assert_non_null(current("dir/file"));
    return_lease(lease.id);
    assert_null(current("dir/file"));
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_CHANGED);
}

static void a_holder_that_ignores_the_recall_and_keeps_asking_delays_a_change_by_one_lease(void **state)
{
    (void)state;
    take_lease();
    assert_in_range(remove_patiently(), DFS_LEASE_NS, DFS_LEASE_NS + DFS_LEASE_NS / 4);
}

static void a_session_that_another_client_has_ended_keeps_its_leases_until_they_run_out(void **state)
{
    struct fake_mount command = one;

    (void)state;
    take_lease();
    mount_connect(&command);
    assert_ok(mount_close_session(&command, one.session));
    assert_in_range(remove_patiently(), DFS_LEASE_NS, DFS_LEASE_NS + DFS_LEASE_NS / 4);
}

static void a_restarted_server_waits_for_the_leases_that_it_has_forgotten(void **state)
{
    (void)state;
    take_lease();
    const dfs_time_ns granted_at = r.n.f.mono;

    restart(false);
    (void)remove_patiently();
    assert_true(r.n.f.mono - granted_at >= DFS_LEASE_NS);
}

static void the_id_changes_only_with_what_others_do_in_the_directory(void **state)
{
    (void)state;
    take_lease();
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    assert_ok(crig_put(&r, ann, "elsewhere", 10));
    nrig_live(&r.n, 2 * DFS_LEASE_NS);
    assert_int_equal(mount_look(&one, 0, "dir/file").lease.id, lease.id);
    nrig_live(&r.n, 2 * DFS_LEASE_NS);
    assert_ok(mount_edit(&two, entry, DFS_EDIT_APPEND));
    assert_true(mount_look(&one, 0, "dir/file").lease.id > lease.id);
}

static void libdfs_gets_no_lease_and_a_mount_only_so_many(void **state)
{
    (void)state;
    assert_ok(mount_open_session(&two, false));
    assert_int_equal(mount_look(&two, 0, "dir/file").lease.id, 0);
    meta_sessions_find(r.n.meta->sessions, one.session)->leases = META_SESSION_LEASES_MAX;
    assert_int_equal(mount_look(&one, 0, "dir/file").lease.id, 0);
    assert_ok(r.status);
}

static void move_directory(const struct fake_mount *mount, const char *from, const char *to)
{
    const struct dfs_m_rename rename = {.operation = crig_operation(&r),
                                        .path = dfs_text_of(from),
                                        .kind = DFS_KIND_FOLDER,
                                        .to_path = dfs_text_of(to),
                                        .session = mount->session};

    (void)crig_ask(&r, mount->conn, DFS_MSG_RENAME, &rename);
}

static void only_others_wait_for_the_cached_name_of_a_moved_directory(void **state)
{
    (void)state;
    nrig_live(&r.n, 2 * DFS_LEASE_NS);
    move_directory(&one, "dir", "a/dir");
    move_directory(&one, "a/dir", "b/dir");
    assert_non_null(current("b/dir/file"));
    move_directory(&two, "b/dir", "dir");
    nrig_live(&r.n, DFS_DENTRY_NS);
    assert_null(current("dir/file"));
    nrig_live(&r.n, DFS_DENTRY_NS);
    assert_non_null(current("dir/file"));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_change_waits_for_the_return_of_the_lease),
        test(a_holder_that_ignores_the_recall_and_keeps_asking_delays_a_change_by_one_lease),
        test(a_session_that_another_client_has_ended_keeps_its_leases_until_they_run_out),
        test(a_restarted_server_waits_for_the_leases_that_it_has_forgotten),
        test(the_id_changes_only_with_what_others_do_in_the_directory),
        test(libdfs_gets_no_lease_and_a_mount_only_so_many),
        test(only_others_wait_for_the_cached_name_of_a_moved_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
