/* The limits of snapshots in docs/reference/limits.md, and requests that meet the other limits within a snapshot. */
#include "core/meta/admin/checks.h"
#include "core/meta/snapshots/take.h"
#include "core/wire/snapshot.h"
#include "tests/support/sessions_test.h"

#include "tests/support/limits_test.h"

static struct fake_mount admin;

static int set_up_snapshots(void **state)
{
    (void)set_up_mounts(state);
    admin = mount_start(&r, 4, "rwa:/");
    assert_ok(r.status);
    return 0;
}

static enum dfs_status snapshot(const struct fake_mount *who, const char *path, const char *name, bool deletes)
{
    const struct dfs_m_set_snapshot request = {.operation = crig_operation(&r),
                                               .path = dfs_text_of(path),
                                               .name = dfs_text_of(name),
                                               .deletes = deletes,
                                               .is_protected = who == &admin};

    (void)crig_ask(&r, who->conn, DFS_MSG_SET_SNAPSHOT, &request);
    return r.status;
}

static unsigned listed_snapshots(bool is_all)
{
    char after[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    struct dfs_m_snapshots ask = {.path = dfs_text_of("dir"), .is_all = is_all};
    unsigned count = 0;

    for (bool more = true; more;) {
        const struct dfs_m_snapshots_page *page = &crig_ask(&r, one.conn, DFS_MSG_SNAPSHOTS, &ask).body->snapshots_page;

        assert_ok(r.status);
        count += page->snapshots_count;
        more = page->more != 0;
        ask.after = page->after;
        ask.after_name =
            (struct dfs_text){memcpy(after, page->after_name.at, page->after_name.count), page->after_name.count};
    }
    return count;
}

static void an_account_has_the_most_snapshots(void **state)
{
    (void)state;
    for (unsigned i = 0; i < META_UNPROTECTED_PER_ACCOUNT_MAX; i++)
        assert_ok(snapshot(&one, i % 2 == 0 ? "" : "dir", long_text("s", i, DFS_SNAPSHOT_NAME_BYTES_MAX), false));
    restart(true);
    assert_status(snapshot(&one, "dir", "more", false), DFS_QUOTA_EXCEEDED);
    assert_ok(snapshot(&two, "dir", "more", false));
    assert_int_equal(listed_snapshots(false), META_UNPROTECTED_PER_ACCOUNT_MAX + 1);
    assert_int_equal(listed_snapshots(true), META_UNPROTECTED_PER_ACCOUNT_MAX + 1);
    assert_ok(snapshot(&two, "dir", long_text("s", 1, DFS_SNAPSHOT_NAME_BYTES_MAX), true));
    assert_status(snapshot(&one, "dir", long_text("s", 1, DFS_SNAPSHOT_NAME_BYTES_MAX + 1), false), DFS_BAD_REQUEST);
    assert_ok(snapshot(&one, "dir", "again", false));
}

static enum dfs_status copy(const struct fake_mount *who, unsigned number)
{
    const struct dfs_m_set_snapshot request = {.operation = crig_operation(&r),
                                               .path = dfs_text_of("dir"),
                                               .name = dfs_text_of(long_text("c", number, 9)),
                                               .created_ms = 1,
                                               .is_protected = who == &admin};

    (void)crig_ask(&r, who->conn, DFS_MSG_SET_SNAPSHOT, &request);
    return r.status;
}

static void fill_with_copies(const struct fake_mount *who)
{
    for (unsigned i = 0; i < DFS_SNAPSHOT_COPIES_MAX; i++)
        assert_ok(copy(who, i));
    restart(true);
    admin = mount_start(&r, 4, "rwa:/");
    assert_status(copy(who, DFS_SNAPSHOT_COPIES_MAX), DFS_QUOTA_EXCEEDED);
    assert_int_equal(listed_snapshots(false), DFS_SNAPSHOT_COPIES_MAX);
    assert_ok(snapshot(who, "dir", long_text("c", 0, 9), true));
    assert_ok(copy(who, DFS_SNAPSHOT_COPIES_MAX));
    assert_ok(snapshot(who, "", "ordinary", false));
}

static void an_account_has_the_most_copies(void **state)
{
    (void)state;
    fill_with_copies(&one);
    assert_true(
        meta_snapshots_has_ordinary(&r.n.meta->ns->snapshots, meta_namespace_folder(r.n.meta->ns, "dir", 3)->number));
}

static void a_directory_has_the_most_protected_copies(void **state)
{
    (void)state;
    fill_with_copies(&admin);
}

static void count_failures(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *,
                           const char *words)
{
    (void)node, (void)words;
    *(unsigned *)ctx += check == META_CHECK_SCHEDULE_FAILED;
}

static unsigned failed_schedules(void)
{
    unsigned count = 0;

    nrig_live(&r.n, 2 * DFS_SECONDS);
    meta_checks(r.n.meta, count_failures, &count);
    return count;
}

static void a_full_directory_fails_its_schedule_visibly(void **state)
{
    const struct dfs_m_set_schedule schedule = {.operation = crig_operation(&r),
                                                .path = dfs_text_of("dir"),
                                                .name = dfs_text_of("often"),
                                                .every_ms = 1000,
                                                .keep_ms = 1000};

    (void)state;
    for (unsigned i = 0; i < META_PROTECTED_PER_FOLDER_MAX; i++)
        assert_ok(snapshot(&admin, "dir", long_text("s", i, 9), false));
    assert_status(snapshot(&admin, "dir", "more", false), DFS_QUOTA_EXCEEDED);
    assert_ok(snapshot(&one, "dir", "unprotected", false));
    (void)crig_ask(&r, admin.conn, DFS_MSG_SET_SCHEDULE, &schedule);
    assert_ok(r.status);
    assert_int_equal(failed_schedules(), 1);
    for (unsigned i = 0; i < 3; i++)
        assert_ok(snapshot(&admin, "dir", long_text("s", i, 9), true));
    assert_int_equal(failed_schedules(), 0);
}

/* It needs more rows than one step saves, so the change is parked in between. */
static void a_file_with_the_most_links_is_saved_under_each_name(void **state)
{
    (void)state;
    for (unsigned i = 1; i < DFS_LINKS_MAX; i++) {
        (void)crig_ask(&r, one.conn, DFS_MSG_LINK,
                       &(struct dfs_m_link){.operation = crig_operation(&r),
                                            .path = dfs_text_of("dir/file"),
                                            .to_path = dfs_text_of(long_text("dir/", i, 12))});
        assert_ok(r.status);
    }
    assert_ok(snapshot(&one, "dir", "s", false));
    crig_send(&r, one.conn, DFS_MSG_SET_ATTRIBUTES,
              &(struct dfs_m_set_attributes){.operation = crig_operation(&r),
                                             .path = dfs_text_of("dir/file"),
                                             .sets = DFS_SETS_MODE,
                                             .attributes.mode = 0400});
    nrig_live(&r.n, DFS_SECONDS / 2);
    assert_int_equal(crig_answer(&r, one.conn).number, DFS_MSG_MADE);
    assert_ok(r.status);
    restart(true);
    assert_int_equal(r.n.meta->ns->rows.by_slot.count, DFS_LINKS_MAX + 1);
    for (unsigned i = 1; i < DFS_LINKS_MAX; i++) {
        const struct dfs_m_looked looked = mount_look(&one, 0, long_text("dir/.snapshots/s/", i, 25));

        assert_int_equal(looked.item.attributes.mode, META_MODE_FILE);
        assert_int_equal(looked.state.other_names, DFS_LINKS_MAX - 1);
    }
    assert_ok(snapshot(&one, "dir", "s", true));
    nrig_live(&r.n, DFS_SECONDS);
    assert_int_equal(r.n.meta->ns->rows.by_slot.count, 0);
}

/* With ".snapshots/s/" it fits in no request, so only a step at a time reaches it. */
static void the_deepest_path_is_read_after_its_removal(void **state)
{
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    struct dfs_w_past within;
    struct dfs_m_look look = {.path = dfs_text_of(".snapshots/s")};
    const struct dfs_m_looked *looked = NULL;

    (void)state;
    for (size_t i = 0; i < DFS_PATH_BYTES_MAX - 1; i++)
        path[i] = i % 2 == 0 ? 'a' : '/';
    assert_ok(crig_put(&r, ann, path, 10));
    const struct dfs_id file = current(path)->file.id;

    assert_ok(snapshot(&one, "", "s", false));
    crig_send(&r, ann, DFS_MSG_REMOVE,
              &(struct dfs_m_remove){.operation = crig_operation(&r), .path = dfs_text_of(path)});
    nrig_live(&r.n, DFS_SECONDS / 2);
    (void)crig_answer(&r, ann);
    assert_null(current(path));
    for (size_t depth = 0; depth <= DFS_PATH_BYTES_MAX / 2; depth++) {
        looked = &crig_ask(&r, one.conn, DFS_MSG_LOOK, &look).body->looked;
        assert_ok(r.status);
        within = looked->pasts[0];
        look = (struct dfs_m_look){
            .path = dfs_text_of("a"), .at = looked->item.entry, .within = &within, .within_count = 1};
    }
    assert_true(dfs_id_equal(&looked->item.file, &file));
    (void)crig_ask(&r, one.conn, DFS_MSG_LIST,
                   &(struct dfs_m_list){.prefix = dfs_text_of(".snapshots/s/"), .recursive = 1, .limit = 10});
    assert_status(r.status, DFS_TOO_LARGE);
}

/* Entries are easy to guess, and the version still lies in the trash of the directory that was moved. */
static void a_purged_file_is_readable_only_through_its_snapshot(void **state)
{
    struct fake_mount outsider = {.rig = &r, .client = 5, .scope = "rw:/public"};
    const struct dfs_m_get_open by_id = {.is_extended = true, .file = first};

    (void)state;
    assert_ok(snapshot(&one, "", "s", false));
    assert_ok(crig_remove(&r, ann, "dir/file", 0));
    (void)crig_ask(&r, ann, DFS_MSG_PURGE,
                   &(struct dfs_m_purge){.operation = crig_operation(&r), .path = dfs_text_of("dir/file")});
    assert_ok(mount_close_session(&one, one.session));
    assert_ok(mount_close_session(&two, two.session));
    assert_ok(mount_close_session(&admin, admin.session));
    assert_ok(crig_rename(&r, ann, "dir", "public"));
    nrig_live(&r.n, DFS_SECONDS);
    mount_connect(&outsider);
    (void)mount_look(&outsider, entry, "");
    assert_status(r.status, DFS_NOT_FOUND);
    (void)crig_ask(&r, outsider.conn, DFS_MSG_GET_OPEN, &by_id);
    assert_status(r.status, DFS_NOT_FOUND);
    (void)crig_ask(&r, one.conn, DFS_MSG_GET_OPEN, &by_id);
    assert_ok(r.status);
}

static void a_numbered_name_ends_between_characters(void **state)
{
    char name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1] = "";
    char numbered[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];

    (void)state;
    for (size_t i = 0; i < DFS_SNAPSHOT_NAME_BYTES_MAX; i++)
        name[i] = i % 2 == 0 ? '\xc3' : '\xa4';
    const struct dfs_text text = dfs_snapshot_name_with_tick(dfs_text_of(name), 12, numbered);

    assert_null(dfs_snapshot_name_fault(text));
    assert_int_equal(text.count, DFS_SNAPSHOT_NAME_BYTES_MAX - 1);
    assert_string_equal(numbered + text.count - 3, "-12");
}

#define snapshot_test(name) cmocka_unit_test_setup_teardown(name, set_up_snapshots, tear_down)

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        snapshot_test(an_account_has_the_most_snapshots),
        snapshot_test(an_account_has_the_most_copies),
        snapshot_test(a_directory_has_the_most_protected_copies),
        snapshot_test(a_full_directory_fails_its_schedule_visibly),
        snapshot_test(a_file_with_the_most_links_is_saved_under_each_name),
        snapshot_test(the_deepest_path_is_read_after_its_removal),
        snapshot_test(a_purged_file_is_readable_only_through_its_snapshot),
        cmocka_unit_test(a_numbered_name_ends_between_characters),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
