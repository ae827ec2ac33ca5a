/* Uploads that are placed before their files are known. */
#include "tests/support/sessions_test.h"

#include "core/meta/state/uploads.h"

static enum dfs_status open_upload(const struct fake_mount *mount, struct dfs_m_put_open open)
{
    (void)crig_ask(&r, mount->conn, DFS_MSG_PUT_OPEN, &open);
    return r.status;
}

/* Returns the message that uses the new spare for "dir/file". */
static struct dfs_m_put_open ask(const struct fake_mount *mount, uint64_t at)
{
    struct dfs_m_put_open open = {.is_extended = true,
                                  .operation = crig_operation(&r),
                                  .size_bytes = 100000,
                                  .session = mount->session,
                                  .at = at,
                                  .spare = DFS_SPARE_ASK};

    assert_ok(open_upload(mount, open));
    open.size_bytes = MOUNT_BLOCK_BYTES;
    open.at = entry;
    open.spare = DFS_SPARE_USE;
    return open;
}

static const struct meta_upload *upload_of(const struct dfs_m_put_open *open)
{
    return meta_uploads_find_operation(r.n.meta->uploads, &open->operation);
}

static void a_spare_cannot_be_committed(void **state)
{
    const struct dfs_m_put_open use = ask(&one, entry);
    const struct dfs_m_put_commit page = {.file = upload_of(&use)->file, .epoch = r.n.meta->epoch};

    (void)state;
    (void)crig_ask(&r, one.conn, DFS_MSG_PUT_COMMIT, &page);
    assert_status(r.status, DFS_UPLOAD_LOST);
    assert_status(open_upload(&one, use), DFS_UPLOAD_LOST); /* the client has started over */
}

static void using_a_spare_can_be_retried(void **state)
{
    const struct dfs_m_put_open use = ask(&one, entry);
    const struct dfs_m_put_commit page = {.file = upload_of(&use)->file, .epoch = r.n.meta->epoch};

    (void)state;
    assert_ok(open_upload(&one, use));
    assert_ok(open_upload(&one, use));
    (void)crig_ask(&r, one.conn, DFS_MSG_PUT_COMMIT, &page);
    assert_ok(r.status);
}

static void a_spare_is_used_only_as_it_was_placed(void **state)
{
    const struct dfs_m_put_open use = ask(&one, entry);
    struct dfs_m_put_open others[] = {use, use, use, use, use};

    (void)state;
    others[0].size_bytes++;
    others[1].durability = DFS_DURABILITY_ASYNC;
    others[2].composed = 1;
    others[3].operation = crig_operation(&r);
    others[4].session = two.session;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_status(open_upload(others[i].session == two.session ? &two : &one, others[i]), DFS_UPLOAD_LOST);
    r.n.meta->config.replication++;
    assert_status(open_upload(&one, use), DFS_UPLOAD_LOST);
    assert_int_equal(r.n.meta->uploads->count, 1);
}

static void a_spare_gives_no_access_to_another_file(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "rw:/other");

    (void)state;
    assert_ok(crig_put(&r, ann, "other/file", 10));
    assert_status(open_upload(&guest, ask(&guest, current("other/file")->entry)), DFS_DENIED);
}

static void spares_leave_room_for_uploads(void **state)
{
    struct dfs_m_put_open open = ask(&one, entry);

    (void)state;
    r.n.meta->config.bounds.uploads = 2;
    open.operation = crig_operation(&r);
    open.spare = DFS_SPARE_ASK;
    assert_status(open_upload(&one, open), DFS_UNAVAILABLE);
    assert_ok(mount_edit(&one, entry, DFS_EDIT_REPLACE));
}

static void a_spare_counts_as_opened_when_it_is_used(void **state)
{
    const struct dfs_m_put_open use = ask(&one, entry);

    (void)state;
    assert_ok(mount_upload(&one, entry, DFS_EDIT_REPLACE, 1));
    const struct dfs_m_put_commit commit = mount_commit_message(&one, (struct dfs_w_edit){.kind = DFS_EDIT_REPLACE});

    assert_ok(open_upload(&one, use));
    (void)crig_ask(&r, one.conn, DFS_MSG_PUT_COMMIT, &commit);
    assert_ok(r.status);
    assert_false(upload_of(&use)->is_overtaken);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_spare_cannot_be_committed),           test(using_a_spare_can_be_retried),
        test(a_spare_is_used_only_as_it_was_placed), test(a_spare_gives_no_access_to_another_file),
        test(spares_leave_room_for_uploads),         test(a_spare_counts_as_opened_when_it_is_used),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
