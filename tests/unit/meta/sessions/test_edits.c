/* Requests that name a file by its entry: scopes, and the commits that edit it. */
#include "tests/support/sessions_test.h"

#include "core/base/crc32c.h"

/* Uploads a block, and commits it after block `index` of `base`, which the rig has stored as the first of an upload. */
static enum dfs_status change(const struct fake_mount *mount, struct dfs_w_edit edit, uint32_t index)
{
    struct dfs_w_run runs[] = {{.version = 1, .first = index, .count = 1}, {.count = 1}};

    assert_ok(mount_upload(mount, entry, DFS_EDIT_CHANGE, 1));
    edit.kind = DFS_EDIT_CHANGE;
    struct dfs_m_put_commit commit = mount_commit_message(mount, edit);

    commit.runs = runs;
    commit.runs_count = commit.blocks = 2;
    commit.size_bytes *= 2;
    commit.digest = dfs_crc32c_combine(commit.digest, commit.digest, MOUNT_BLOCK_BYTES);
    return crig_ask(&r, mount->conn, DFS_MSG_PUT_COMMIT, &commit).number == 0 ? DFS_TIMEOUT : r.status;
}

static void assert_unchanged(void)
{
    assert_memory_equal(&current("dir/file")->file.id, &first, sizeof first);
}

static void an_entry_outside_the_scope_is_denied(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "rw:/other");
    const uint64_t folder = crig_look(&r, ann, "dir")->entry;
    const struct dfs_text name = dfs_text_of("file");
    const struct dfs_text own = dfs_text_of("other/file");
    const struct {
        uint32_t number;
        const void *body;
    } requests[] = {
        {DFS_MSG_LOOK, &(struct dfs_m_look){.at = entry}},
        {DFS_MSG_LOOK, &(struct dfs_m_look){.at = folder, .path = name}},
        {DFS_MSG_READ_FOLDER, &(struct dfs_m_read_folder){.limit = 10, .at = folder}},
        {DFS_MSG_LAYOUT, &(struct dfs_m_layout){.file = first}},
        {DFS_MSG_PUT_OPEN, &(struct dfs_m_put_open){true, crig_operation(&r), own, .at = entry}},
        {DFS_MSG_SET_ATTRIBUTES, &(struct dfs_m_set_attributes){crig_operation(&r), .sets = 1, .at = entry}},
        {DFS_MSG_UNLINK, &(struct dfs_m_unlink){crig_operation(&r), name, DFS_KIND_FILE, .at = folder}},
        {DFS_MSG_RENAME, &(struct dfs_m_rename){crig_operation(&r), name, .to_path = own, .at = folder}},
        {DFS_MSG_RENAME, &(struct dfs_m_rename){crig_operation(&r), own, .to_path = name, .to_at = folder}},
        {DFS_MSG_CREATE, &(struct dfs_m_create){crig_operation(&r), name, guest.session, .at = folder}},
    };

    (void)state;
    assert_ok(crig_put(&r, ann, "other/file", 10));
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        (void)crig_ask(&r, guest.conn, requests[i].number, requests[i].body);
        assert_status(r.status, DFS_DENIED);
        assert_null(strstr(r.words, "dir/"));
    }
    assert_int_equal(mount_look(&guest, crig_look(&r, ann, "other")->entry, "../dir/file").item.entry, 0);
    assert_unchanged();
}

static void a_file_that_leaves_the_scope_during_an_upload_is_not_edited(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "rw:/dir");

    (void)state;
    assert_ok(mount_upload(&guest, entry, DFS_EDIT_REPLACE, 1));
    const struct dfs_m_put_commit commit = mount_commit_message(&guest, (struct dfs_w_edit){.kind = DFS_EDIT_REPLACE});

    assert_ok(crig_rename(&r, ann, "dir/file", "moved"));
    (void)crig_ask(&r, guest.conn, DFS_MSG_PUT_COMMIT, &commit);
    assert_status(r.status, DFS_DENIED);
    assert_memory_equal(&current("moved")->file.id, &first, sizeof first);
}

/* The guest may only write the path of the first version. The second has been moved to where it may read. */
static void an_edit_of_a_removed_file_discloses_no_earlier_version(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "w:/dir rw:/home");

    (void)state;
    assert_ok(crig_put(&r, ann, "dir/file", MOUNT_BLOCK_BYTES));
    assert_ok(crig_make(&r, ann, "home"));
    assert_ok(crig_rename(&r, ann, "dir/file", "home/file"));
    const struct dfs_w_edit edit = {.base = first, .expected = current("home/file")->file.id};

    assert_ok(crig_remove(&r, guest.conn, "home/file", 0));
    assert_status(change(&guest, edit, 0), DFS_NOT_FOUND);
}

static void an_edit_reuses_only_blocks_that_its_account_may_read(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "rw:/dir");

    (void)state;
    assert_ok(crig_put(&r, ann, "foreign", MOUNT_BLOCK_BYTES));
    assert_status(change(&guest, (struct dfs_w_edit){.base = current("foreign")->file.id, .expected = first}, 0),
                  DFS_NOT_FOUND);
    assert_status(change(&one, (struct dfs_w_edit){.base = first, .expected = first}, 1), DFS_NOT_FOUND);
    assert_status(change(&one, (struct dfs_w_edit){.base = first, .expected = first}, UINT32_MAX), DFS_NOT_FOUND);
    assert_unchanged();
    assert_ok(change(&one, (struct dfs_w_edit){.base = first, .expected = first}, 0));
    assert_int_equal(current("dir/file")->size_bytes, 2 * MOUNT_BLOCK_BYTES);
}

static void a_commit_must_fit_its_upload(void **state)
{
    struct fake_mount sessionless = one;
    struct dfs_m_put_commit commit;

    (void)state;
    assert_ok(mount_upload(&one, entry, DFS_EDIT_REPLACE, 1));
    commit = mount_commit_message(&one, (struct dfs_w_edit){.kind = DFS_EDIT_NONE});
    (void)crig_ask(&r, one.conn, DFS_MSG_PUT_COMMIT, &commit);
    assert_status(r.status, DFS_BAD_REQUEST);
    assert_ok(mount_upload(&one, entry, DFS_EDIT_CHANGE, 1));
    commit = mount_commit_message(&one, (struct dfs_w_edit){.kind = DFS_EDIT_APPEND});
    (void)crig_ask(&r, one.conn, DFS_MSG_PUT_COMMIT, &commit);
    assert_status(r.status, DFS_BAD_REQUEST);
    assert_ok(crig_link(&r, ann, "link", "target"));
    assert_status(mount_edit(&one, current("link")->entry, DFS_EDIT_APPEND), DFS_BAD_REQUEST);
    assert_status(mount_edit(&one, crig_look(&r, ann, "dir")->entry, DFS_EDIT_APPEND), DFS_BAD_REQUEST);
    assert_status(mount_edit(&one, UINT64_MAX, DFS_EDIT_APPEND), DFS_NOT_FOUND);
    sessionless.session = 0;
    assert_status(mount_edit(&sessionless, entry, DFS_EDIT_APPEND), DFS_SESSION_ENDED);
    assert_unchanged();
}

static void a_change_is_rebased_over_appends(void **state)
{
    (void)state;
    assert_ok(mount_edit(&two, entry, DFS_EDIT_APPEND));
    assert_ok(change(&one, (struct dfs_w_edit){.base = first, .expected = first, .appended = 1}, 0));
    assert_int_equal(current("dir/file")->size_bytes, 3 * MOUNT_BLOCK_BYTES);
    assert_status(change(&one, (struct dfs_w_edit){.base = first, .expected = first, .appended = UINT32_MAX}, 0),
                  DFS_PRECONDITION_FAILED);
}

static void after_a_conflict_the_loser_goes_first_but_cannot_block_the_file(void **state)
{
    const struct dfs_w_edit stale = {.base = first, .expected = first};

    (void)state;
    assert_ok(mount_edit(&two, entry, DFS_EDIT_REPLACE));
    const struct dfs_w_edit fresh = {.base = r.upload.file, .expected = r.upload.file};

    assert_status(change(&one, stale, 0), DFS_PRECONDITION_FAILED);
    assert_status(change(&two, fresh, 0), DFS_TIMEOUT);
    assert_status(change(&one, stale, 0), DFS_PRECONDITION_FAILED);
    nrig_live(&r.n, DFS_MILLISECONDS);
    assert_int_equal(crig_answer(&r, two.conn).number, DFS_MSG_PUT_DONE);
    assert_ok(r.status);
}

static void a_retried_append_lands_once_also_after_a_restart(void **state)
{
    (void)state;
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    const struct dfs_m_put_commit commit = mount_commit_message(&one, (struct dfs_w_edit){.kind = DFS_EDIT_APPEND});

    for (unsigned from_checkpoint = 0; from_checkpoint < 2; from_checkpoint++) {
        restart(from_checkpoint);
        assert_int_equal(crig_ask(&r, one.conn, DFS_MSG_PUT_COMMIT, &commit).number, DFS_MSG_PUT_DONE);
        assert_ok(r.status);
        assert_int_equal(current("dir/file")->size_bytes, 2 * MOUNT_BLOCK_BYTES);
    }
}

static void the_trash_keeps_only_versions_that_somebody_may_want(void **state)
{
    (void)state;
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    assert_int_equal(trash_count(), 1); /* its writer has no session, and may be reading it */
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    assert_int_equal(trash_count(), 1);
    assert_int_not_equal(crig_version(&r, ann, "dir/file"), 0);
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    assert_int_equal(trash_count(), 2);
    assert_ok(mount_edit(&one, entry, DFS_EDIT_REPLACE));
    assert_int_equal(trash_count(), 3);
}

/* Keeps one of the file's two blocks and stores a new one, as a handle's second overwrite does. */
static void rewrite(const struct fake_mount *mount, uint32_t kept)
{
    const struct dfs_id base = current("dir/file")->file.id;

    assert_ok(change(mount, (struct dfs_w_edit){.base = base, .expected = base}, kept));
}

static void an_async_edit_of_synced_blocks_leaves_them_in_the_trash(void **state)
{
    (void)state;
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    const uint32_t before = trash_count();

    rewrite(&one, 0);
    assert_int_equal(trash_count(), before);
    two.durability = DFS_DURABILITY_ASYNC;
    rewrite(&two, 0);
    assert_int_equal(trash_count(), before + 1);
    rewrite(&two, 0); /* the replaced block was not synced */
    assert_int_equal(trash_count(), before + 1);
    rewrite(&two, 1);
    assert_int_equal(trash_count(), before + 2);
}

static void a_spill_and_an_edit_of_a_removed_file_publish_nothing(void **state)
{
    (void)state;
    assert_ok(mount_edit(&one, entry, DFS_EDIT_SPILL));
    const struct dfs_id spill = r.upload.file;

    assert_unchanged();
    assert_ok(crig_remove(&r, ann, "dir/file", 0));
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    for (unsigned from_checkpoint = 0; from_checkpoint < 2; from_checkpoint++) {
        restart(from_checkpoint);
        const struct dfs_m_looked looked = mount_look(&two, entry, "");

        assert_true(looked.state.is_removed);
        assert_int_equal(looked.item.size_bytes, 2 * MOUNT_BLOCK_BYTES);
        assert_true(is_kept(&spill));
        assert_null(current("dir/file"));
        assert_int_equal(trash_count(), 1);
    }
    nrig_live(&r.n, 3 * DFS_SECONDS);
    assert_ok(crig_restore(&r, ann, "dir/file", 0));
    assert_unchanged();
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(an_entry_outside_the_scope_is_denied),
        test(a_file_that_leaves_the_scope_during_an_upload_is_not_edited),
        test(an_edit_of_a_removed_file_discloses_no_earlier_version),
        test(an_edit_reuses_only_blocks_that_its_account_may_read),
        test(a_commit_must_fit_its_upload),
        test(a_change_is_rebased_over_appends),
        test(after_a_conflict_the_loser_goes_first_but_cannot_block_the_file),
        test(a_retried_append_lands_once_also_after_a_restart),
        test(the_trash_keeps_only_versions_that_somebody_may_want),
        test(an_async_edit_of_synced_blocks_leaves_them_in_the_trash),
        test(a_spill_and_an_edit_of_a_removed_file_publish_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
