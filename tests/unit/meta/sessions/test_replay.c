/*
 * Mounts change what they like while a checkpoint is written, a record at a time. After a restart the sessions, their
 * holds, and the reserved and hidden versions are as before.
 */
#include "tests/support/sessions_test.h"

#include "core/base/hash.h"
#include "core/meta/journal/journal.h"

#define SEEDS 5
#define ROUNDS 8
#define ENTRIES 100 /* the newest ones, which are compared */

static uint64_t seed;
static uint64_t drawn;

static uint32_t draw(uint32_t below)
{
    drawn++;
    return (uint32_t)(dfs_hash64(seed, &drawn, sizeof drawn) % below);
}

static const char *draw_path(void)
{
    static const char *const paths[] = {"a", "b", "c", "dir/file", "dir/d"};

    return paths[draw(sizeof paths / sizeof *paths)];
}

static uint64_t draw_entry(void)
{
    const struct meta_version *version = current(draw_path());

    return version != NULL ? version->entry : entry;
}

/* Sends a request without waiting for the journal. */
static void change(struct fake_mount *mount)
{
    const struct dfs_id operation = crig_operation(&r);
    const struct dfs_text path = dfs_text_of(draw_path());
    const struct dfs_text to_path = dfs_text_of(draw_path());
    const uint64_t session = mount->session;
    struct dfs_w_range range = *SHARED(draw(10), 10);
    const uint64_t file = draw_entry();
    const struct dfs_m_lock lock = mount_lock_message(mount, file, draw(4) == 0 ? NULL : &range);
    const struct {
        uint32_t number;
        const void *body;
    } requests[] = {
        {DFS_MSG_LOCK, &lock},
        {DFS_MSG_CREATE, &(struct dfs_m_create){operation, path, session, .sequence = lock.sequence}},
        {DFS_MSG_CREATE, &(struct dfs_m_create){operation, path, session, .exclusive = 1}},
        {DFS_MSG_ABANDON, &(struct dfs_m_abandon){session, lock.sequence, lock.entry}},
        {DFS_MSG_UNLINK, &(struct dfs_m_unlink){operation, path, DFS_KIND_FILE, .session = session}},
        {DFS_MSG_RENAME, &(struct dfs_m_rename){operation, path, .to_path = to_path, .session = session}},
        {DFS_MSG_PURGE, &(struct dfs_m_purge){.operation = operation, .path = path}},
        {DFS_MSG_RESTORE, &(struct dfs_m_restore){.operation = operation, .path = path}},
        {DFS_MSG_SESSION_OPEN, &(struct dfs_m_session_open){.operation = operation}},
    };
    const uint32_t chosen = draw(sizeof requests / sizeof *requests);

    if (draw(100) == 0)
        crig_send(&r, mount->conn, DFS_MSG_SESSION_CLOSE, &(struct dfs_m_session_close){session});
    else
        crig_send(&r, mount->conn, requests[chosen].number, requests[chosen].body);
    while (crig_answer(&r, mount->conn).number != 0)
        continue;
}

/* Sums, so that the order does not matter. */
static uint64_t digest_of_sessions(void)
{
    const struct meta_sessions *sessions = r.n.meta->sessions;
    const struct meta_session *session;
    const struct meta_hold *hold;
    uint64_t sum = 0;

    for (uint64_t id = 0; (session = meta_sessions_after(sessions, id)) != NULL; id = session->id) {
        const uint64_t facts[] = {session->is_mount, session->ranges, session->reservations, session->bearer[0]};

        sum += dfs_hash64(session->id, facts, sizeof facts);
        for (uint64_t at = 0; (hold = meta_holds_of_session(sessions, session->id, at)) != NULL; at = hold->entry) {
            const uint64_t held[] = {hold->entry, hold->reserves, hold->locks.count > 0 ? hold->locks.at[0].first : 99};

            sum += dfs_hash64(session->id, held, sizeof held);
        }
    }
    return sum;
}

static uint64_t digest_of_versions(void)
{
    const struct meta_version *version;
    meta_version_no number = 1;
    uint64_t sum = 0;

    while ((version = meta_namespace_each(r.n.meta->ns, &number)) != NULL) {
        const uint64_t facts[] = {version->entry,
                                  version->generation,
                                  version->size_bytes,
                                  version->trash != 0,
                                  meta_version_is_hidden(version),
                                  meta_version_is_reserved(version)};

        sum += version->path != 0 ? dfs_hash64(version->version, facts, sizeof facts) : 0;
    }
    return sum;
}

/* 0: the entry leads to none. After a restart it may then lead to an older version in the trash. */
static uint64_t newest_of(uint64_t file)
{
    const struct meta_version *version = meta_namespace_entry(r.n.meta->ns, file);

    return version != NULL ? version->version : 0;
}

static void restart_and_compare(void)
{
    const uint64_t sessions = digest_of_sessions();
    const uint64_t versions = digest_of_versions();
    const uint64_t last = meta_entry_of(r.n.meta->ns->sequence);
    uint64_t newest[ENTRIES];

    for (uint64_t i = 0; i < ENTRIES; i++)
        newest[i] = newest_of(last - i);
    restart(false);
    assert_int_equal(digest_of_sessions(), sessions);
    assert_int_equal(digest_of_versions(), versions);
    for (uint64_t i = 0; i < ENTRIES; i++)
        assert_true(newest[i] == 0 || newest[i] == newest_of(last - i));
}

static void run_round(void)
{
    static const enum dfs_edit kinds[] = {DFS_EDIT_APPEND, DFS_EDIT_REPLACE, DFS_EDIT_SPILL};
    const struct dfs_w_edit edit = {.kind = (uint8_t)kinds[draw(3)]};
    const char *path = draw_path();

    nrig_live(&r.n, 3 * DFS_SECONDS);
    assert_ok(crig_put(&r, ann, path, 10));
    if (meta_sessions_find(r.n.meta->sessions, one.session) == NULL)
        assert_ok(mount_open_session(&one, true));
    assert_ok(mount_upload(&one, current(path)->entry, edit.kind, 1));
    const struct dfs_m_put_commit commit = mount_commit_message(&one, edit);
    const uint32_t commit_at = draw(40);

    meta_checkpoint_ask(r.n.meta);
    for (uint32_t i = 0; i < 40; i++) {
        if (i == commit_at)
            crig_send(&r, one.conn, DFS_MSG_PUT_COMMIT, &commit);
        change(draw(8) == 0 ? &two : &one);
        for (uint32_t k = draw(4); k > 0; k--)
            (void)fake_disk_one(&r.n.f);
    }
    fake_disk_run(&r.n.f);
    assert_true(meta_journal_is_synced(r.n.meta->journal));
    restart_and_compare();
}

static void a_restart_after_a_busy_checkpoint_changes_nothing(void **state)
{
    for (seed = 1; seed <= SEEDS; seed++) {
        if (seed > 1) {
            (void)tear_down(state);
            (void)set_up_mounts(state);
        }
        r.n.config.bounds.checkpoint_piece = 65;
        restart(false);
        for (unsigned round = 0; round < ROUNDS; round++)
            run_round();
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_restart_after_a_busy_checkpoint_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
