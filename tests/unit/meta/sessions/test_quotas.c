/* Quotas in cases that need a misbehaving client, or control over the server's disk. */
#include "tests/support/sessions_test.h"

#include "core/meta/tree/usage.h"

static struct dfs_w_quota usage_of(const struct fake_mount *mount)
{
    return crig_ask(&r, mount->conn, DFS_MSG_USAGE, &(struct dfs_m_usage){dfs_text_of(""), 1}).body->usage_done.usage;
}

static struct dfs_m_set_quota limit(const char *name, bool is_account, uint64_t bytes)
{
    return (struct dfs_m_set_quota){crig_operation(&r), dfs_text_of(name), is_account, .sets_bytes = 1,
                                    .bytes_max = bytes};
}

static void set(struct dfs_m_set_quota message)
{
    const struct fake_mount admin = mount_start(&r, 4, "a:/");

    assert_ok(crig_ask(&r, admin.conn, DFS_MSG_SET_QUOTA, &message).body->changed.status);
    assert_ok(mount_close_session(&admin, admin.session));
}

static void each_writer_pays_for_its_own_blocks(void **state)
{
    (void)state;
    set(limit("user2", true, MOUNT_BLOCK_BYTES));
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    const struct dfs_id version = r.upload.file;

    assert_ok(mount_edit(&two, entry, DFS_EDIT_APPEND));
    assert_ok(mount_close_session(&two, two.session));
    mount_live(&one, 5);
    assert_false(is_kept(&version));
    restart(true);
    mount_live(&one, 3); /* changes wait for the leases from before the restart */
    assert_int_equal(usage_of(&one).files, 0);
    assert_int_equal(usage_of(&one).bytes, MOUNT_BLOCK_BYTES);
    assert_int_equal(usage_of(&two).bytes, MOUNT_BLOCK_BYTES);
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND)); /* it uses up the headroom */
    assert_status(mount_edit(&one, entry, DFS_EDIT_APPEND), DFS_QUOTA_EXCEEDED);
}

static void a_spill_counts_only_for_the_bytes_of_its_account(void **state)
{
    (void)state;
    set(limit("dir", false, MOUNT_BLOCK_BYTES));
    assert_ok(mount_edit(&one, entry, DFS_EDIT_SPILL));
    assert_int_equal(usage_of(&one).bytes, MOUNT_BLOCK_BYTES);
    assert_int_equal(usage_of(&one).files + usage_of(&one).trash_bytes, 0);
    assert_ok(mount_edit(&one, entry, DFS_EDIT_REPLACE));
    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND)); /* it uses up the headroom */
    assert_status(mount_edit(&one, entry, DFS_EDIT_APPEND), DFS_QUOTA_EXCEEDED);
}

static void a_stream_cannot_collect_grants_without_writing(void **state)
{
    const struct dfs_m_put_open open = crig_open_message(&r, "stream", DFS_SIZE_UNKNOWN);
    struct fake_message reply;

    (void)state;
    set(limit("user1", true, 5000));
    assert_ok(crig_open(&r, ann, &open));
    struct dfs_m_put_place place = {.file = r.upload.file, .epoch = r.n.meta->epoch, .count = 16, .generation = 1};

    while ((reply = crig_ask(&r, ann, DFS_MSG_PUT_PLACE, &place)).number == DFS_MSG_PUT_PLACED) {
        assert_int_equal(reply.body->put_placed.grants_count, 1);
        assert_in_range(++place.first, 1, 64);
    }
    assert_int_equal(place.first, 64);
    assert_status(reply.body->status.status, DFS_UNAVAILABLE);
}

static void limits_that_change_during_a_checkpoint_survive(void **state)
{
    (void)state;
    r.n.config.bounds.checkpoint_piece = 65;
    restart(false);
    for (uint64_t steps = 0; steps < 30; steps += 3) {
        const dfs_conn admin = mount_start(&r, 4, "a:/").conn;
        const struct dfs_m_set_quota changes[] = {limit("user2", true, steps % 2 == 0 ? steps : DFS_UNLIMITED),
                                                  limit("dir", false, steps % 2 == 1 ? steps : DFS_UNLIMITED)};

        meta_checkpoint_ask(r.n.meta);
        for (size_t i = 0; i < 2; i++) {
            crig_send(&r, admin, DFS_MSG_SET_QUOTA, &changes[(i + steps / 6) % 2]);
            for (uint64_t k = 0; k < steps; k++)
                (void)fake_disk_one(&r.n.f);
        }
        fake_disk_run(&r.n.f);
        restart(false);
        assert_int_equal(usage_of(&one).bytes_max, changes[0].bytes_max);
        assert_int_equal(meta_folder_limits(meta_namespace_folder(r.n.meta->ns, "dir", 3)).bytes, changes[1].bytes_max);
    }
}

static void a_long_path_is_cut_between_characters(void **state)
{
    char words[META_QUOTA_WORDS_BYTES];
    char path[201];

    (void)state;
    for (size_t i = 0; i < sizeof path; i++)
        path[i] = "\xc3\xa4"[i % 2];
    path[sizeof path - 1] = 'x';
    (void)meta_quota_words(&(struct dfs_w_quota){.name = {path, sizeof path}, .bytes = INT64_MAX}, false, words);
    assert_non_null(strstr(words, "directory ...\xc3\xa4"));
    assert_non_null(strstr(words, "x uses 9.2 EB of 0 B"));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(each_writer_pays_for_its_own_blocks),
        test(a_spill_counts_only_for_the_bytes_of_its_account),
        test(a_stream_cannot_collect_grants_without_writing),
        test(limits_that_change_during_a_checkpoint_survive),
        cmocka_unit_test(a_long_path_is_cut_between_characters),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
