/* A reply has a reason, which a retry gets too. Peers of the previous release get the words that they compare. */
#include "tests/support/sessions_test.h"

#include "core/meta/server/reply.h"
#include "core/wire/previous.h"

static dfs_conn administrator(uint16_t version)
{
    static char token[DFS_TOKEN_BYTES_MAX + 1];
    const dfs_conn conn = crig_connect(&r, 4);

    crig_token(&r, 4, "rwa:/", r.n.f.wall / DFS_SECONDS + DFS_TOKEN_LIFETIME_S_MAX, token);
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(token), version);

    assert_int_equal(crig_ask(&r, conn, DFS_MSG_HELLO, &hello).number, DFS_MSG_WELCOME);
    return conn;
}

/* Two of these exceed the limit of a directory, which causes a warning. */
static struct dfs_m_set_schedule schedule(const char *path, const char *name)
{
    return (struct dfs_m_set_schedule){.operation = crig_operation(&r),
                                       .path = dfs_text_of(path),
                                       .name = dfs_text_of(name),
                                       .every_ms = 3'600'000,
                                       .keep_ms = 600 * UINT64_C(3'600'000)};
}

static struct dfs_m_changed set(dfs_conn conn, const struct dfs_m_set_schedule *request)
{
    const struct fake_message in = crig_ask(&r, conn, DFS_MSG_SET_SCHEDULE, request);

    assert_int_equal(in.number, DFS_MSG_CHANGED);
    assert_ok(r.status);
    return in.body->changed;
}

static void a_retry_gets_the_warning_also_after_a_restart(void **)
{
    const struct dfs_m_set_schedule quiet = schedule("dir", "a");
    const struct dfs_m_set_schedule warned = schedule("dir", "b");

    for (unsigned round = 0; round < 3; round++) {
        const dfs_conn conn = administrator(DFS_PROTOCOL_MOST);

        for (unsigned attempt = 0; attempt < 2; attempt++) {
            assert_int_equal(set(conn, &quiet).reason, DFS_REASON_NONE);
            assert_int_equal(set(conn, &warned).reason, DFS_REASON_WARNING);
        }
        restart(round == 1);
    }
}

static void expect_not_empty(const char *path, enum dfs_reason reason)
{
    const struct dfs_m_unlink request = {
        .operation = crig_operation(&r), .path = dfs_text_of(path), .kind = DFS_KIND_FOLDER};

    for (unsigned attempt = 0; attempt < 2; attempt++) {
        const struct fake_message in = crig_ask(&r, ann, DFS_MSG_UNLINK, &request);

        assert_status(r.status, DFS_NOT_EMPTY);
        assert_int_equal(in.body->made.reason, reason);
    }
}

static void only_a_directory_with_entries_is_plainly_not_empty(void **)
{
    const struct dfs_m_set_schedule request = schedule("kept", "a");

    assert_ok(crig_make(&r, ann, "kept"));
    (void)set(administrator(DFS_PROTOCOL_MOST), &request);
    expect_not_empty("dir", DFS_REASON_PLAIN);
    expect_not_empty("kept", DFS_REASON_NONE);
}

static void the_previous_release_gets_first_encodings_and_its_words(void **)
{
    const struct dfs_m_stat stat = {.path = dfs_text_of("absent")};
    const struct dfs_m_set_schedule request = schedule("dir", "a");
    const dfs_conn old = administrator(DFS_PROTOCOL_PREVIOUS);

    assert_false(set(old, &request).is_extended);
    assert_string_equal(r.words, "done");
    assert_int_equal(crig_ask(&r, old, DFS_MSG_STAT, &stat).type, DFS_TYPE_STATUS);
    assert_int_equal(crig_ask(&r, ann, DFS_MSG_STAT, &stat).body->status.reason, DFS_REASON_PLAIN);
    assert_int_equal(dfs_previous_reason(DFS_DENIED, dfs_text_of(META_WORDS_REMOVED)), DFS_REASON_REMOVED);
    assert_int_equal(dfs_previous_reason(DFS_DENIED, dfs_text_of(META_WORDS_REVOKED)), DFS_REASON_REMOVED);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_retry_gets_the_warning_also_after_a_restart),
        test(only_a_directory_with_entries_is_plainly_not_empty),
        test(the_previous_release_gets_first_encodings_and_its_words),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
