/* The client's token: login, use, renewal, refusal. */
#include "tests/unit/client/stories.h"

#include <stdio.h>

static const struct dfs_client_login ann = {.user = "ann", .password = "secret"};

static char shown[8][64];

/* Remembers the tokens that were shown. */
static bool remember_hello(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)conn;
    (void)node;
    if (m->number == DFS_MSG_HELLO && r->story < 8)
        snprintf(shown[r->story++], 64, "%.*s", (int)m->body->hello.token.count, m->body->hello.token.at);
    return false;
}

static void an_unreachable_auth_is_tried_until_give_up_after(void **state)
{
    struct client_rig *r = *state;

    r->auth_mode = RIG_REFUSES;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    client_rig_pass(r, 10 * DFS_SECONDS);
    assert_running(r, 1);
    client_rig_pass(r, 11 * DFS_SECONDS);
    assert_status(r, 1, DFS_UNREACHABLE);
    assert_words(r, 1, "start dfs-auth there");
    r->auth_mode = RIG_MUTE;
    client_rig_do(r, 2, DFS_CLIENT_LOGIN, &ann);
    client_rig_pass(r, 12 * DFS_SECONDS);
    r->auth_mode = RIG_WELL;
    client_rig_pass(r, 6 * DFS_SECONDS);
    assert_ok(r, 2);
    r->login_status = DFS_UNAVAILABLE;
    client_rig_do(r, 3, DFS_CLIENT_LOGIN, &ann);
    client_rig_pass(r, 2 * DFS_SECONDS);
    r->login_status = DFS_OK;
    client_rig_pass(r, 10 * DFS_SECONDS);
    assert_ok(r, 3);
}

static bool need_token(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number == DFS_MSG_HELLO && m->body->hello.token.count == 0) {
        client_rig_status(r, conn, m->request, DFS_TOKEN_MISSING, "no token was shown");
        return true;
    }
    return false;
}

static void requests_without_a_token_are_refused_by_the_servers(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_client_token none = {.token = ""};

    r->on_message = need_token;
    client_rig_do(r, 1, DFS_CLIENT_SET_TOKEN, &none);
    client_rig_put(r, 2, "a/one", 1000);
    assert_status(r, 2, DFS_TOKEN_MISSING);
    assert_words(r, 2, "no token was shown");
}

static bool answer_with_a_credential(struct client_rig *r, dfs_conn conn, struct rig_node *node,
                                     const struct fake_message *m)
{
    const struct dfs_m_kept kept = {.credential = dfs_text_of("a credential")};

    (void)node;
    fake_receive(&r->f, conn, m->request, DFS_MSG_KEPT, &kept, NULL, 0);
    return true;
}

static void a_renewal_with_the_wrong_kind_of_reply_is_retried(void **state)
{
    struct client_rig *r = *state;

    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    r->on_message = answer_with_a_credential;
    client_rig_pass(r, 600 * DFS_SECONDS);
    assert_true(r->asked[DFS_MSG_REFRESH] > 1);
}

/* Servers let tokens last longer while auth is away. So the client works on, and does not tire of asking. */
static void the_token_is_kept_while_auth_is_away(void **state)
{
    struct client_rig *r = *state;

    r->on_message = remember_hello;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    r->auth_mode = RIG_REFUSES;
    client_rig_pass(r, 1200 * DFS_SECONDS);
    client_rig_put(r, 2, "a/one", 1000);
    assert_ok(r, 2);
    assert_string_equal(shown[r->story - 1], "a.token.of.auth");
    strcpy(r->token, "a.second.token");
    r->auth_mode = RIG_WELL;
    client_rig_pass(r, 40 * DFS_SECONDS);
    assert_int_equal(r->asked[DFS_MSG_REFRESH], 1);
    client_rig_put(r, 3, "a/one", 1000);
    assert_string_equal(shown[r->story - 1], "a.second.token");
}

static bool expired_until_new(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    static char last[64];

    (void)node;
    if (m->number == DFS_MSG_HELLO)
        snprintf(last, sizeof last, "%.*s", (int)m->body->hello.token.count, m->body->hello.token.at);
    if (m->number != DFS_MSG_PUT_OPEN || strcmp(last, "a.second.token") == 0)
        return false;
    r->story++;
    client_rig_status(r, conn, m->request, DFS_TOKEN_EXPIRED, "past its time");
    return true;
}

/* Auth is back, and servers judge by their clocks again: the client renews its token before it gives an answer. */
static void an_ended_token_is_renewed_and_the_server_asked_again(void **state)
{
    struct client_rig *r = *state;

    r->on_message = expired_until_new;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    strcpy(r->token, "a.second.token");
    client_rig_put(r, 2, "a/one", 1000);
    client_rig_pass(r, DFS_SECONDS);
    assert_ok(r, 2);
    assert_int_equal(r->asked[DFS_MSG_REFRESH], 1);
}

static void a_refusal_names_auth_that_cannot_be_reached(void **state)
{
    struct client_rig *r = *state;

    r->on_message = expired_until_new;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    r->auth_mode = RIG_REFUSES;
    client_rig_put(r, 2, "a/one", 1000);
    client_rig_pass(r, 60 * DFS_SECONDS);
    assert_status(r, 2, DFS_TOKEN_EXPIRED);
    assert_words(r, 2, "10.0.0.1:7001 is unreachable");
}

static bool count_data(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)conn;
    r->story += node != NULL && m->number == DFS_MSG_HELLO;
    return false;
}

static void a_failed_login_closes_no_connection_to_a_data_server(void **state)
{
    struct client_rig *r = *state;

    r->on_message = count_data;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    client_rig_put(r, 2, "a/one", 1000);
    r->login_status = DFS_LOGIN_FAILED;
    client_rig_do(r, 3, DFS_CLIENT_LOGIN, &ann);
    assert_status(r, 3, DFS_LOGIN_FAILED);
    client_rig_put(r, 4, "a/one", 1000);
    assert_ok(r, 4);
    assert_int_equal(r->story, 1);
}

static void a_new_token_is_shown_on_new_connections_only(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_client_token second = {.token = "a.second.token"};

    r->on_message = remember_hello;
    r->nodes[0].mode = RIG_MUTE;
    client_rig_put(r, 1, "a/one", 800000);
    assert_running(r, 1);
    const dfs_conn meta = client_rig_conn(r, DFS_ROLE_META, NULL);
    const dfs_conn data = client_rig_conn(r, DFS_ROLE_DATA, &r->nodes[0].id);

    r->nodes[0].mode = RIG_WELL;
    client_rig_do(r, 2, DFS_CLIENT_SET_TOKEN, &second);
    assert_true(fake_conn_of(&r->f, meta)->closed);
    assert_true(fake_conn_of(&r->f, data)->closed);
    client_rig_pass(r, 5 * DFS_SECONDS);
    assert_ok(r, 1);
    client_rig_check_stored(r, 3);
    client_rig_do(r, 3, DFS_CLIENT_SET_TOKEN, &second); /* the same token has no effect */
    assert_int_not_equal(client_rig_conn(r, DFS_ROLE_META, NULL), 0);
}

/* A renewal during an upload: running blocks end on the old connections. */
static void a_renewal_does_not_interrupt_blocks(void **state)
{
    struct client_rig *r = *state;

    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    r->config.give_up_after_ns = 2000 * DFS_SECONDS;
    r->source_stalls = true;
    client_rig_put(r, 2, "a/one", 800000);
    strcpy(r->token, "a.second.token");
    client_rig_pass(r, 460 * DFS_SECONDS);
    assert_int_equal(r->asked[DFS_MSG_REFRESH], 1);
    r->source_stalls = false;
    client_rig_run(r);
    assert_ok(r, 2);
    client_rig_check_stored(r, 3);
    assert_int_equal(r->asked[DFS_MSG_BLOCK_WRITE], 8);
}

/* The host frees the client during commands. They get no answers, and nothing leaks. */
static void a_freed_client_gives_no_more_answers(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_m_stat path = {.path = dfs_text_of("a/one")};

    r->meta_mode = RIG_MUTE;
    client_rig_do(r, 1, DFS_CLIENT_STAT, &path);
    r->auth_mode = RIG_MUTE;
    client_rig_do(r, 2, DFS_CLIENT_LOGIN, &ann);
    client_rig_do(r, 3, DFS_CLIENT_LOGIN, &ann);
    client_rig_pass(r, DFS_SECONDS);
    client_rig_stop(r);
    for (unsigned i = 1; i <= 3; i++)
        assert_int_equal(r->results[i].count, 0);
}

/* The second login waits for the first, and its own time ends later. Both get answers. */
static void logins_queued_behind_an_unanswered_one_end_too(void **state)
{
    struct client_rig *r = *state;

    r->auth_mode = RIG_MUTE;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    client_rig_do(r, 2, DFS_CLIENT_LOGIN, &ann);
    client_rig_pass(r, 60 * DFS_SECONDS);
    assert_status(r, 1, DFS_TIMEOUT);
    assert_status(r, 2, DFS_TIMEOUT);
}

static bool answers_with_keys(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_keys keys = {0};

    (void)node;
    if (m->number != DFS_MSG_LOGIN)
        return false;
    fake_receive(&r->f, conn, m->request, DFS_MSG_KEYS, &keys, NULL, 0);
    return true;
}

static bool answers_with_noise(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    static const uint8_t noise[] = "HTTP/1.1 400 Bad Request\r\n\r\n";

    (void)node;
    if (m->number != DFS_MSG_LOGIN)
        return false;
    fake_bytes(&r->f, conn, noise, sizeof noise - 1, sizeof noise - 1);
    return true;
}

/* Another service uses the port, or auth is restarting. The client tries again until it gives up. */
static void a_login_ends_when_auth_sends_only_garbage(void **state)
{
    struct client_rig *r = *state;

    r->on_message = answers_with_noise;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    client_rig_pass(r, DFS_SECONDS);
    assert_running(r, 1);
    client_rig_pass(r, 30 * DFS_SECONDS);
    assert_status(r, 1, DFS_UNREACHABLE);
    assert_true(r->asked[DFS_MSG_LOGIN] > 3);
}

static void unexpected_answers_of_auth_are_refused(void **state)
{
    struct client_rig *r = *state;

    r->on_message = answers_with_keys;
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &ann);
    assert_status(r, 1, DFS_BAD_REQUEST);
}

static void invalid_names_and_passwords_are_refused(void **state)
{
    struct client_rig *r = *state;
    char long_name[DFS_USER_BYTES_MAX + 2];
    struct dfs_client_login login = {.user = long_name, .password = "x"};

    memset(long_name, 'a', sizeof long_name - 1);
    long_name[sizeof long_name - 1] = '\0';
    client_rig_do(r, 1, DFS_CLIENT_LOGIN, &login);
    assert_status(r, 1, DFS_LOGIN_FAILED);
    login.user = "\xfe";
    client_rig_do(r, 2, DFS_CLIENT_LOGIN, &login);
    assert_status(r, 2, DFS_LOGIN_FAILED);
    assert_int_equal(r->f.conns_count, 0);
}

/* Logins by the client itself ----------------------------------------------------------------------------------------------------- */

static const struct dfs_client_token kept = {
    .token = "", .user = "ann", .secret = "1.2.credential", .is_credential = true};

static void a_client_logs_in_when_auth_is_back(void **state)
{
    struct client_rig *r = *state;

    r->on_message = need_token;
    r->auth_mode = RIG_REFUSES;
    client_rig_do(r, 1, DFS_CLIENT_SET_TOKEN, &kept);
    client_rig_put(r, 2, "a/one", 1000);
    client_rig_pass(r, 25 * DFS_SECONDS);
    assert_status(r, 2, DFS_UNREACHABLE);
    r->auth_mode = RIG_WELL;
    client_rig_pass(r, 30 * DFS_SECONDS);
    client_rig_put(r, 3, "a/one", 1000);
    assert_ok(r, 3);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(an_unreachable_auth_is_tried_until_give_up_after),
        STORY(requests_without_a_token_are_refused_by_the_servers),
        STORY(a_renewal_with_the_wrong_kind_of_reply_is_retried),
        STORY(the_token_is_kept_while_auth_is_away),
        STORY(an_ended_token_is_renewed_and_the_server_asked_again),
        STORY(a_refusal_names_auth_that_cannot_be_reached),
        STORY(a_failed_login_closes_no_connection_to_a_data_server),
        STORY(a_new_token_is_shown_on_new_connections_only),
        STORY(a_renewal_does_not_interrupt_blocks),
        STORY(a_freed_client_gives_no_more_answers),
        STORY(logins_queued_behind_an_unanswered_one_end_too),
        STORY(a_login_ends_when_auth_sends_only_garbage),
        STORY(unexpected_answers_of_auth_are_refused),
        STORY(invalid_names_and_passwords_are_refused),
        STORY(a_client_logs_in_when_auth_is_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
