/* Commands with one question and one answer. */
#include "core/client/command.h"
#include "tests/unit/client/stories.h"

#include "core/wire/version.h"

static bool answer_all(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    struct dfs_w_entry entry = {.path = dfs_text_of("a/one"), .size_bytes = 7, .version = 8};
    struct dfs_w_version version = {.version = 8, .size_bytes = 7};
    struct dfs_w_node member = {.state = DFS_NODE_ACTIVE, .zone = dfs_text_of("z")};
    const struct dfs_m_stat_done stat = {.version = 8, .size_bytes = 7};
    const struct dfs_m_list_page page = {.entries = &entry, .entries_count = 1};
    const struct dfs_m_versions_page versions = {.versions = &version, .versions_count = 1};
    const struct dfs_m_nodes_page nodes = {.nodes = &member, .nodes_count = 1};
    const struct dfs_m_fsck_page fsck = {.files = 1};
    const struct dfs_m_explain_page explain = {.more = 0};
    const struct dfs_m_health_done health = {.health = dfs_text_of("well")};

    (void)node;
    switch (m->number) {
    case DFS_MSG_STAT:
        assert_true(dfs_text_equal(m->body->stat.path, dfs_text_of("a/one")));
        fake_receive(&r->f, conn, m->request, DFS_MSG_STAT_DONE, &stat, NULL, 0);
        return true;
    case DFS_MSG_LIST:
        assert_true(dfs_text_equal(m->body->list.prefix, dfs_text_of("a/")));
        assert_in_range(m->body->list.limit, 1, DFS_LIST_PAGE_MAX);
        fake_receive(&r->f, conn, m->request, DFS_MSG_LIST_PAGE, &page, NULL, 0);
        return true;
    case DFS_MSG_VERSIONS:
        fake_receive(&r->f, conn, m->request, DFS_MSG_VERSIONS_PAGE, &versions, NULL, 0);
        return true;
    case DFS_MSG_NODES:
        fake_receive(&r->f, conn, m->request, DFS_MSG_NODES_PAGE, &nodes, NULL, 0);
        return true;
    case DFS_MSG_FSCK:
        fake_receive(&r->f, conn, m->request, DFS_MSG_FSCK_PAGE, &fsck, NULL, 0);
        return true;
    case DFS_MSG_EXPLAIN:
        assert_int_equal(m->body->explain.first_block, 5);
        fake_receive(&r->f, conn, m->request, DFS_MSG_EXPLAIN_PAGE, &explain, NULL, 0);
        return true;
    case DFS_MSG_DRAIN:
        assert_int_equal(m->body->drain.on, 1);
        assert_false(dfs_id_is_zero(&m->body->drain.operation));
        client_rig_status(r, conn, m->request, DFS_OK, "draining");
        return true;
    case DFS_MSG_HEALTH:
        fake_receive(&r->f, conn, m->request, DFS_MSG_HEALTH_DONE, &health, NULL, 0);
        return true;
    default:
        return false;
    }
}

static void each_question_gets_its_answer(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_text path = dfs_text_of("a/one");
    const struct dfs_text prefix = dfs_text_of("a/");
    const struct {
        uint32_t code;
        uint32_t answer;
        union dfs_any_message argument;
    } kinds[] = {
        {DFS_CLIENT_STAT, DFS_MSG_STAT_DONE, {.stat = {.path = path, .version = 3, .first_block = 5}}},
        {DFS_CLIENT_LIST, DFS_MSG_LIST_PAGE, {.list = {.prefix = prefix, .recursive = true, .limit = 10}}},
        {DFS_CLIENT_MOVE, DFS_MSG_CHANGED, {.move = {.path = path, .to_path = dfs_text_of("b/one")}}},
        {DFS_CLIENT_REMOVE, DFS_MSG_CHANGED, {.remove = {.path = path, .if_version = 3}}},
        {DFS_CLIENT_RESTORE, DFS_MSG_CHANGED, {.restore = {.path = path, .version = 3}}},
        {DFS_CLIENT_VERSIONS, DFS_MSG_VERSIONS_PAGE, {.versions = {.path = path}}},
        {DFS_CLIENT_NODES, DFS_MSG_NODES_PAGE, {.nodes = {.after = {{0}}}}},
        {DFS_CLIENT_FSCK, DFS_MSG_FSCK_PAGE, {.fsck = {.prefix = prefix}}},
        {DFS_CLIENT_EXPLAIN, DFS_MSG_EXPLAIN_PAGE, {.explain = {.path = path, .first_block = 5}}},
        {DFS_CLIENT_DRAIN, 0, {.drain = {.node = {{7}}, .on = true}}},
        {DFS_CLIENT_HEALTH, DFS_MSG_HEALTH_DONE, {.health = {.reserved = 0}}},
    };

    r->on_message = answer_all;
    for (uint64_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        client_rig_do(r, i + 1, kinds[i].code, &kinds[i].argument);
        assert_ok(r, i + 1);
        assert_int_equal(r->results[i + 1].number, kinds[i].answer);
    }
    assert_int_equal(r->results[3].version, 77);
    assert_int_equal(r->f.conns_count, 1); /* one connection for all */
}

#define LOST_MARK 0xf123456789abcdef

/* Each HELLO is answered only when the test asks for it. */
static dfs_conn hello_conn;
static uint32_t hello_request;

static bool holds_hello(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_health_done health = {.is_extended = true, .health = dfs_text_of("well"), .backup_ms = 9};
    const struct dfs_m_backup_files files = {.position = 5};
    struct dfs_w_lost_group group = {.mark = LOST_MARK, .blocks = 3};
    const struct dfs_m_lost_page lost = {.groups = &group, .groups_count = 1};
    const struct dfs_m_changed changed = {.status = DFS_OK};

    (void)node;
    switch (m->type) {
    case DFS_TYPE_HELLO_2:
        hello_conn = conn;
        hello_request = m->request;
        return true;
    case DFS_TYPE_HEALTH_2:
        fake_receive(&r->f, conn, m->request, DFS_MSG_HEALTH_DONE, &health, NULL, 0);
        return true;
    case DFS_MSG_BACKUP:
        fake_receive(&r->f, conn, m->request, DFS_MSG_BACKUP_FILES, &files, NULL, 0);
        return true;
    case DFS_MSG_LOST:
        assert_int_equal(m->body->lost.after, LOST_MARK - 1);
        fake_receive(&r->f, conn, m->request, DFS_MSG_LOST_PAGE, &lost, NULL, 0);
        return true;
    case DFS_MSG_TRASH:
        assert_int_equal(m->body->trash.prefix.count, 2);
        assert_int_equal(m->body->trash.after, 7);
        fake_receive(&r->f, conn, m->request, DFS_MSG_TRASH_PAGE, &(struct dfs_m_trash_page){.next = 9}, NULL, 0);
        return true;
    case DFS_MSG_PURGE:
        assert_int_equal(m->body->purge.version, 3);
        assert_false(dfs_id_is_zero(&m->body->purge.operation));
        fake_receive(&r->f, conn, m->request, DFS_MSG_CHANGED, &changed, NULL, 0);
        return true;
    case DFS_MSG_LOST_REMOVE:
        assert_int_equal(m->body->lost_remove.mark, LOST_MARK);
        assert_false(dfs_id_is_zero(&m->body->lost_remove.operation));
        fake_receive(&r->f, conn, m->request, DFS_MSG_CHANGED, &changed, NULL, 0);
        return true;
    default:
        return answer_all(r, conn, node, m);
    }
}

static void answer_hello(struct client_rig *r)
{
    const struct dfs_m_welcome welcome = {.version = DFS_PROTOCOL_MOST};

    fake_receive(&r->f, hello_conn, hello_request, DFS_MSG_WELCOME, &welcome, NULL, 0);
    client_rig_run(r);
}

static void requests_to_a_single_server_do_not_wait_for_its_welcome(void **state)
{
    struct client_rig *r = *state;

    r->on_message = holds_hello;
    client_rig_do(r, 1, DFS_CLIENT_HEALTH, NULL);
    client_rig_do(r, 2, DFS_CLIENT_BACKUP, NULL);
    assert_ok(r, 1);
    assert_ok(r, 2);
    assert_int_equal(r->results[1].number, DFS_MSG_HEALTH_DONE);
    assert_int_equal(r->results[2].number, DFS_MSG_BACKUP_FILES);
}

static void lost_blocks_are_listed_and_removed_by_mark(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_m_lost from = {.after = LOST_MARK - 1};
    const struct dfs_m_lost_remove order = {.mark = LOST_MARK};

    r->on_message = holds_hello;
    client_rig_do(r, 1, DFS_CLIENT_LOST, &from);
    client_rig_do(r, 2, DFS_CLIENT_LOST_REMOVE, &order);
    answer_hello(r);
    assert_ok(r, 1);
    assert_int_equal(r->results[1].number, DFS_MSG_LOST_PAGE);
    assert_ok(r, 2);
    assert_int_equal(r->results[2].number, DFS_MSG_CHANGED);
}

static void the_trash_is_listed_and_emptied(void **state)
{
    struct client_rig *r = *state;

    r->on_message = holds_hello;
    client_rig_do(r, 1, DFS_CLIENT_TRASH, &(struct dfs_m_trash){.prefix = dfs_text_of("a/"), .after = 7});
    client_rig_do(r, 2, DFS_CLIENT_PURGE, &(struct dfs_m_purge){.path = dfs_text_of("a/one"), .version = 3});
    answer_hello(r);
    assert_ok(r, 1);
    assert_int_equal(r->results[1].number, DFS_MSG_TRASH_PAGE);
    assert_ok(r, 2);
    assert_int_equal(r->results[2].number, DFS_MSG_CHANGED);
}

static uint16_t server_version;
static struct dfs_m_changed outcome;

static bool answer_outcome(struct client_rig *r, dfs_conn conn, struct rig_node *, const struct fake_message *m)
{
    if (m->number == DFS_MSG_HELLO)
        fake_receive(&r->f, conn, m->request, DFS_MSG_WELCOME, &(struct dfs_m_welcome){.version = server_version},
                     nullptr, 0);
    if (m->number == DFS_MSG_REMOVE)
        fake_receive(&r->f, conn, m->request, DFS_MSG_CHANGED, &outcome, nullptr, 0);
    return m->number == DFS_MSG_HELLO || m->number == DFS_MSG_REMOVE;
}

static void expect_outcome(struct client_rig *r, uint64_t id, enum dfs_reason reason, const char *sentence)
{
    const struct rig_result *result = &r->results[id];

    r->on_message = answer_outcome;
    client_rig_do(r, id, DFS_CLIENT_REMOVE, &(struct dfs_m_remove){.path = dfs_text_of("a: b")});
    client_rig_run(r);
    assert_int_equal(result->reason, reason);
    assert_int_equal(result->head_bytes, strlen("remove a: b: "));
    assert_string_equal(result->words + result->head_bytes, sentence);
}

static void the_reason_decides_and_not_the_words(void **state)
{
    server_version = DFS_PROTOCOL_MOST;
    outcome = (struct dfs_m_changed){.is_extended = true, .words = dfs_text_of("other")};
    expect_outcome(*state, 1, DFS_REASON_NONE, "other");
    outcome.reason = DFS_REASON_WARNING;
    expect_outcome(*state, 2, DFS_REASON_WARNING, "other");
    outcome.status = DFS_NOT_FOUND;
    outcome.reason = DFS_REASON_PLAIN;
    expect_outcome(*state, 3, DFS_REASON_PLAIN, dfs_status_words(DFS_NOT_FOUND));
}

static void the_words_of_the_previous_release_give_the_reason(void **state)
{
    server_version = DFS_PROTOCOL_PREVIOUS;
    outcome = (struct dfs_m_changed){.words = dfs_text_of("done")};
    expect_outcome(*state, 1, DFS_REASON_NONE, "done");
    outcome.words = dfs_text_of("other");
    expect_outcome(*state, 2, DFS_REASON_WARNING, "other");
}

/* Takes the second STAT, and never answers it. */
static bool lose_second(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    return (m->number == DFS_MSG_STAT && ++r->story == 2) || answer_all(r, conn, node, m);
}

/* Metadata was killed, and its host does not say so. The client learns it when a request has no answer, and must not give up then. */
static void a_request_that_got_lost_is_sent_again(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_m_stat path = {.path = dfs_text_of("a/one")};

    client_rig_stop(r);
    r->config.give_up_after_ns = 4 * CLIENT_UNREACHED_NS;
    client_rig_boot(r);
    r->on_message = lose_second;
    client_rig_do(r, 1, DFS_CLIENT_STAT, &path);
    assert_ok(r, 1);
    client_rig_do(r, 2, DFS_CLIENT_STAT, &path);
    r->meta_mode =
        RIG_UNSEEN; /* the next connection takes longer than a command waits for metadata that was never there */
    client_rig_pass(r, CLIENT_UNREACHED_NS + DFS_SECONDS);
    r->meta_mode = RIG_WELL;
    client_rig_pass(r, 10 * DFS_SECONDS);
    assert_ok(r, 2);
}

/* Closes the connection at the first HELLO_2: `story` of them. */
static bool closes_at_hello(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    if (m->type == DFS_TYPE_HELLO_2 && r->story > 0) {
        r->story--;
        fake_closed(&r->f, conn, DFS_UNREACHABLE);
        return true;
    }
    if (m->type == DFS_TYPE_HELLO_2) {
        const struct dfs_m_welcome welcome = {.version = DFS_PROTOCOL_MOST};

        fake_receive(&r->f, conn, m->request, DFS_MSG_WELCOME, &welcome, NULL, 0);
        return true;
    }
    if (m->type == DFS_TYPE_BACKUP) {
        const struct dfs_m_backup_files files = {.position = 5};

        fake_receive(&r->f, conn, m->request, DFS_MSG_BACKUP_FILES, &files, NULL, 0);
        return true;
    }
    return answer_all(r, conn, node, m);
}

static void a_server_that_closes_at_hello_gets_the_same_one_again(void **state)
{
    struct client_rig *r = *state;

    r->on_message = closes_at_hello;
    r->story = 1;
    client_rig_do(r, 1, DFS_CLIENT_BACKUP, NULL);
    client_rig_pass(r, 5 * DFS_SECONDS);
    assert_ok(r, 1);
}

static struct dfs_id seen[4];

static bool lose_twice(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number != DFS_MSG_REMOVE)
        return false;
    assert_in_range(r->story, 0, 3);
    seen[r->story] = m->body->remove.operation;
    if (r->story++ == 2)
        return false;
    fake_closed(&r->f, conn, DFS_UNREACHABLE);
    return true;
}

static void a_change_is_asked_again_under_the_same_operation(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_m_remove path = {.path = dfs_text_of("a/one")};

    r->on_message = lose_twice;
    client_rig_do(r, 1, DFS_CLIENT_REMOVE, &path);
    client_rig_pass(r, 3 * DFS_SECONDS);
    assert_ok(r, 1);
    assert_true(dfs_id_equal(&seen[0], &seen[1]));
    assert_true(dfs_id_equal(&seen[0], &seen[2]));
    assert_false(dfs_id_is_zero(&seen[0]));
}

static bool refuse(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_status status = {
        .status = (uint8_t)r->story, .retry_after_ns = 5, .words = dfs_text_of("metadata's words")};
    const struct dfs_m_changed changed = {.status = DFS_UNAVAILABLE};

    (void)node;
    if (m->number == DFS_MSG_STAT) {
        fake_receive(&r->f, conn, m->request, DFS_MSG_STATUS, &status, NULL, 0);
        return true;
    }
    if (m->number == DFS_MSG_LIST) { /* an invalid answer */
        fake_receive(&r->f, conn, m->request, DFS_MSG_CHANGED, &changed, NULL, 0);
        return true;
    }
    if (m->number == DFS_MSG_MOVE && r->story++ < 3) {
        fake_receive(&r->f, conn, m->request, DFS_MSG_CHANGED, &changed, NULL, 0);
        return true;
    }
    return false;
}

static void refusals_have_a_reason(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_m_stat path = {.path = dfs_text_of("a/one")};
    const struct dfs_m_list list = {.prefix = dfs_text_of("a/"), .limit = 10};
    const struct dfs_m_move move = {.path = dfs_text_of("a/one"), .to_path = dfs_text_of("b/one")};

    r->on_message = refuse;
    r->story = DFS_DENIED;
    client_rig_do(r, 1, DFS_CLIENT_STAT, &path);
    assert_status(r, 1, DFS_DENIED);
    assert_words(r, 1, "stat a/one: metadata's words");
    assert_int_equal(r->results[1].retry_after_ns, 5);
    client_rig_do(r, 2, DFS_CLIENT_LIST, &list);
    assert_status(r, 2, DFS_BAD_REQUEST);
    r->story = 0;
    client_rig_do(r, 3, DFS_CLIENT_MOVE, &move);
    client_rig_pass(r, 3 * DFS_SECONDS);
    assert_ok(r, 3);
    assert_int_equal(r->asked[DFS_MSG_MOVE], 4);
}

static void invalid_paths_are_refused_by_the_client(void **state)
{
    struct client_rig *r = *state;
    char path[DFS_PATH_BYTES_MAX + 2];
    const struct dfs_m_move move = {.path = dfs_text_of("a"), .to_path = dfs_text_of("\xff")};

    memset(path, 'x', sizeof path - 1);
    path[sizeof path - 1] = '\0';
    client_rig_do(r, 1, DFS_CLIENT_STAT, &(struct dfs_m_stat){.path = dfs_text_of(path)});
    assert_status(r, 1, DFS_BAD_REQUEST);
    assert_words(r, 1, "1024");
    client_rig_do(r, 2, DFS_CLIENT_MOVE, &move);
    assert_status(r, 2, DFS_BAD_REQUEST);
    assert_words(r, 2, "to_path");
    client_rig_do(r, 3, 999, NULL);
    assert_status(r, 3, DFS_BAD_USAGE);
    assert_int_equal(r->f.conns_count, 0);
}

static void a_question_can_be_cancelled(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_m_stat path = {.path = dfs_text_of("a/one")};
    const struct dfs_client_cancel cancel = {.command = 1};

    r->meta_mode = RIG_MUTE;
    client_rig_do(r, 1, DFS_CLIENT_STAT, &path);
    client_rig_do(r, 2, DFS_CLIENT_CANCEL, &cancel);
    assert_status(r, 1, DFS_ABORTED);
    assert_ok(r, 2);
}

/* More questions than may be queued for a slow peer: the others are sent as answers arrive. */
static bool count_only(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)conn;
    (void)node;
    return m->number == DFS_MSG_REMOVE && r->story == 0;
}

static void a_thousand_questions_share_a_window(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_m_remove path = {.path = dfs_text_of("a/one")};

    r->on_message = count_only;
    for (int i = 0; i < 1000; i++)
        fake_command(&r->f, 0, DFS_CLIENT_REMOVE, &path);
    client_rig_run(r);
    assert_int_equal(r->asked[DFS_MSG_REMOVE], 200);
    r->story = 1;
    client_rig_reset(r, DFS_ROLE_META, NULL);
    client_rig_pass(r, DFS_SECONDS);
    assert_int_equal(dfs_client_running(r->client), 0);
    assert_int_equal(r->asked[DFS_MSG_REMOVE], 1200);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(each_question_gets_its_answer),
        STORY(a_change_is_asked_again_under_the_same_operation),
        STORY(refusals_have_a_reason),
        STORY(the_reason_decides_and_not_the_words),
        STORY(the_words_of_the_previous_release_give_the_reason),
        STORY(invalid_paths_are_refused_by_the_client),
        STORY(a_question_can_be_cancelled),
        STORY(a_thousand_questions_share_a_window),
        STORY(requests_to_a_single_server_do_not_wait_for_its_welcome),
        STORY(lost_blocks_are_listed_and_removed_by_mark),
        STORY(the_trash_is_listed_and_emptied),
        STORY(a_request_that_got_lost_is_sent_again),
        STORY(a_server_that_closes_at_hello_gets_the_same_one_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
