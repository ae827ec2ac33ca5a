/* Which peers are served: tokens, keys from auth, and connections that are slow, idle, too many or invalid. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/meta/admin/checks.h"
#include "core/meta/access/hello.h"
#include "core/wire/host_login.h"
#include "core/wire/version.h"
#include "tests/support/clients_rig.h"

static struct clients_rig r;

static int set_up(void **state)
{
    (void)state;
    crig_init(&r);
    nrig_start(&r.n);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    crig_close(&r);
    return 0;
}

static uint64_t now_s(void)
{
    return r.n.f.wall / DFS_SECONDS;
}

static const char *token(unsigned client, const char *scope, uint64_t expires_s)
{
    static char text[DFS_TOKEN_BYTES_MAX + 1];

    crig_token(&r, client, scope, expires_s, text);
    return text;
}

static void without_auth_a_client_is_told_to_come_again(void **state)
{
    dfs_conn ann = crig_connect(&r, 1);
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(token(1, "rw:/", now_s() + 60)), 0);
    size_t conns;

    (void)state;
    crig_send(&r, ann, DFS_MSG_HELLO, &hello);
    fake_closed(&r.n.f, fake_connected(&r.n.f), DFS_UNREACHABLE);
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_STATUS);
    assert_int_equal(r.status, DFS_UNAVAILABLE);
    conns = r.n.f.conns_count;
    fake_pass(&r.n.f, 1500 * DFS_MILLISECONDS);
    assert_int_equal(r.n.f.conns_count, conns + 1); /* asked again */
    crig_auth(&r);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() + 60)), DFS_OK);
}

/* The port of the auth server that metadata asks now. */
static uint16_t asked(void)
{
    return fake_conn_of(&r.n.f, fake_connected(&r.n.f))->to.port;
}

static void the_next_auth_server_is_asked_at_once(void **state)
{
    dfs_conn ann;

    tear_down(state);
    crig_init(&r);
    r.n.config.auth_others = (struct dfs_others){.count = 1, .at = {{.addr = {.port = 2}}}};
    nrig_start(&r.n);
    ann = crig_connect(&r, 1);
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(token(1, "rw:/", now_s() + 60)), 0);

    crig_send(&r, ann, DFS_MSG_HELLO, &hello);
    assert_int_equal(asked(), 1);
    fake_closed(&r.n.f, fake_connected(&r.n.f), DFS_UNREACHABLE);
    assert_int_equal(asked(), 2);
    assert_int_equal(crig_answer(&r, ann).number, 0); /* the token waits for the second one */
    crig_auth(&r);
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_WELCOME);
    assert_null(meta_hello_auth_away(r.n.meta));
    assert_non_null(meta_hello_first_auth_away(r.n.meta));

    fake_pass(&r.n.f, 8 * DFS_SECONDS);
    assert_int_equal(asked(), 1); /* each time the first one first, and it is silent */
    fake_pass(&r.n.f, 2 * DFS_SECONDS);
    assert_int_equal(asked(), 2);
    fake_pass(&r.n.f, 2 * DFS_SECONDS);
    assert_non_null(meta_hello_auth_away(r.n.meta)); /* none of them answers */
    assert_null(meta_hello_first_auth_away(r.n.meta));

    assert_int_equal(asked(), 1);
    crig_auth(&r);
    assert_null(meta_hello_auth_away(r.n.meta));
    assert_null(meta_hello_first_auth_away(r.n.meta));
}

static void note_second_auth(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *,
                             const char *words)
{
    (void)node;
    if (check == META_CHECK_SECOND_AUTH_AWAY)
        (void)snprintf(ctx, DFS_WORDS_BYTES_MAX, "%s", words);
}

static void assert_second_auth(const char *expected)
{
    char words[DFS_WORDS_BYTES_MAX] = "";

    meta_checks(r.n.meta, note_second_auth, words);
    assert_string_equal(words, expected);
    assert_null(meta_hello_auth_away(r.n.meta));
    assert_null(meta_hello_first_auth_away(r.n.meta));
}

/* Lets the first auth server answer its next question. Then the second one is asked. */
static void first_auth_answers(void)
{
    while (asked() != 1)
        fake_pass(&r.n.f, 100 * DFS_MILLISECONDS);
    crig_auth(&r);
    assert_int_equal(asked(), 2);
}

static void a_second_auth_server_that_is_down_is_reported(void **state)
{
    const struct dfs_m_keys none = {.keys_count = 0};

    tear_down(state);
    crig_init(&r);
    r.n.config.auth_others = (struct dfs_others){.count = 1, .at = {{.addr = {.port = 2}, .name = "two"}}};
    nrig_start(&r.n);
    first_auth_answers();
    assert_second_auth("");
    fake_pass(&r.n.f, DFS_FINDER_SILENCE_NS);
    assert_second_auth(
        "auth server two: timed out waiting for a response; this secondary cannot serve logins if the primary fails");

    first_auth_answers();
    fake_closed(&r.n.f, fake_connected(&r.n.f), DFS_UNREACHABLE);
    assert_second_auth(
        "auth server two: cannot connect to the host; this secondary cannot serve logins if the primary fails");

    first_auth_answers();
    const dfs_conn second = fake_connected(&r.n.f);

    fake_open(&r.n.f, second);
    fake_receive(&r.n.f, second, fake_expect(&r.n.f, second, DFS_MSG_KEYS_GET).request, DFS_MSG_KEYS, &none, NULL, 0);
    assert_second_auth("");
    assert_int_equal(crig_hello(&r, crig_connect(&r, 1), token(1, "rw:/", now_s() + 60)), DFS_OK); /* the keys stay */
}

static void keys_are_fetched_again_and_given_to_the_nodes(void **state)
{
    static const uint8_t random[DFS_KEY_KID_RANDOM_BYTES] = {9};
    size_t conns;
    bool told = false;

    (void)state;
    crig_auth(&r);
    nrig_up_all(&r.n, 1);
    assert_int_equal(dfs_signing_keys_rotate(&r.keys, random, now_s(), 100000), DFS_OK);
    conns = r.n.f.conns_count;
    nrig_live(&r.n, 8 * DFS_SECONDS);
    assert_int_equal(r.n.f.conns_count, conns + 2); /* with a probe */
    crig_auth(&r);
    for (;;) {
        const struct fake_message in = fake_sent(&r.n.f, r.n.nodes[0].conn);

        if (in.number == 0)
            break;
        if (in.number == DFS_MSG_KEYS_UPDATE && in.body->keys_update.token_keys_count == 2)
            told = true;
    }
    assert_true(told);
}

/* Metadata learns of an ended key within seconds, because it asks for the key at each request. */
static void a_token_ends_with_the_key_that_signed_it(void **state)
{
    static const uint8_t random[DFS_KEY_KID_RANDOM_BYTES] = {9};
    dfs_conn ann;

    (void)state;
    crig_auth(&r);
    ann = crig_connect(&r, 1);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() + 600)), DFS_OK);
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    dfs_signing_keys_replace(&r.keys, random, now_s());
    fake_pass(&r.n.f, 30 * DFS_SECONDS);
    crig_auth(&r);
    assert_int_equal(crig_version(&r, ann, "a"), 0);
    assert_int_equal(r.status, DFS_TOKEN_REVOKED);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() + 60)), DFS_OK); /* under the new key */
    assert_int_equal(crig_version(&r, ann, "a"), 1);
}

static void unknown_keys_cause_a_limited_number_of_questions_to_auth(void **state)
{
    static const uint8_t random[DFS_KEY_KID_RANDOM_BYTES] = {9};
    struct clients_rig other; /* signs with a key that auth has just made */
    dfs_conn ann;
    size_t conns;

    (void)state;
    crig_auth(&r);
    fake_pass(&r.n.f, 2 * DFS_SECONDS);
    other = r;
    other.keys = (struct dfs_signing_keys){.count = 0};
    assert_int_equal(dfs_signing_keys_rotate(&other.keys, random, now_s() - 1000, 100000), DFS_OK);
    char text[DFS_TOKEN_BYTES_MAX + 1];

    crig_token(&other, 1, "rw:/", now_s() + 60, text);
    ann = crig_connect(&r, 1);
    conns = r.n.f.conns_count;
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(text), 0);

    crig_send(&r, ann, DFS_MSG_HELLO, &hello);
    assert_int_equal(r.n.f.conns_count, conns + 1);
    crig_auth(&r); /* auth does not know it either */
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_STATUS);
    assert_int_equal(r.status, DFS_TOKEN_INVALID);
    conns = r.n.f.conns_count;
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(crig_hello(&r, ann, text), DFS_TOKEN_INVALID);
    assert_int_equal(r.n.f.conns_count, conns);
    assert_int_equal(fake_traces(&r.n.f, DFS_TRACE_TOKEN_REFUSED), 21);
    dfs_signing_keys_close(&other.keys);
}

static void nothing_is_served_without_a_token_that_holds(void **state)
{
    const struct dfs_m_stat stat = {.path = dfs_text_of("a")};
    dfs_conn ann;
    dfs_conn thief;

    (void)state;
    crig_auth(&r);
    ann = crig_connect(&r, 1);
    (void)crig_ask(&r, ann, DFS_MSG_STAT, &stat);
    assert_int_equal(r.status, DFS_TOKEN_MISSING);
    assert_int_equal(crig_hello(&r, ann, ""), DFS_TOKEN_MISSING);
    assert_int_equal(crig_hello(&r, ann, "a.b.c"), DFS_TOKEN_INVALID);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() - 3600)), DFS_TOKEN_EXPIRED);
    thief = crig_connect(&r, 2);
    assert_int_equal(crig_hello(&r, thief, token(1, "rw:/", now_s() + 60)), DFS_TOKEN_NOT_YOURS);
    (void)crig_ask(&r, thief, DFS_MSG_STAT, &stat);
    assert_int_equal(r.status, DFS_TOKEN_MISSING);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() + 60)), DFS_OK);
    (void)crig_ask(&r, ann, DFS_MSG_STAT, &stat);
    assert_int_equal(r.status, DFS_NOT_FOUND);
}

/* Time in which auth answers whenever it is asked. */
static void pass_with_auth(unsigned seconds)
{
    for (; seconds > 0; seconds--) {
        fake_pass(&r.n.f, DFS_SECONDS);
        crig_auth(&r);
    }
}

static void a_token_that_runs_out_is_renewed_on_the_same_connection(void **state)
{
    dfs_conn ann;

    (void)state;
    crig_auth(&r);
    ann = crig_connect(&r, 1);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() + 20)), DFS_OK);
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    pass_with_auth(40); /* within the leeway of 30 s */
    assert_int_equal(crig_version(&r, ann, "a"), 1);
    pass_with_auth(15);
    assert_int_equal(crig_version(&r, ann, "a"), 0);
    assert_int_equal(r.status, DFS_TOKEN_EXPIRED);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() + 60)), DFS_OK);
    assert_int_equal(crig_version(&r, ann, "a"), 1);
}

/* The newest POSITION that the first data server got; all zeros: none. */
static struct dfs_m_position told(void)
{
    struct dfs_m_position position = {0};
    struct fake_message in;

    while ((in = fake_sent(&r.n.f, r.n.nodes[0].conn)).number != 0) {
        if (in.number == DFS_MSG_POSITION)
            position = in.body->position;
    }
    return position;
}

/* At once, because metadata would ask for auth's keys a thousand times meanwhile. */
static void jump(dfs_duration_ns length)
{
    r.n.f.mono += length;
    r.n.f.wall += length;
}

static void tokens_last_longer_while_auth_is_away(void **state)
{
    char first[DFS_TOKEN_BYTES_MAX + 1];
    dfs_conn ann;

    (void)state;
    crig_auth(&r);
    nrig_up_all(&r.n, 1);
    crig_token(&r, 1, "rw:/", now_s() + 20, first);
    (void)told();
    nrig_live(&r.n, 8 * DFS_SECONDS);
    fake_closed(&r.n.f, fake_connected(&r.n.f), DFS_UNREACHABLE);
    const struct dfs_m_position away = told();

    assert_int_equal(away.wall_ms, r.n.f.wall / DFS_MILLISECONDS);
    assert_int_equal(away.auth_away_ms, 1);
    jump(1000 * DFS_SECONDS);
    ann = crig_connect(&r, 1);
    assert_int_equal(crig_hello(&r, ann, first), DFS_OK);
    assert_int_equal(crig_hello(&r, ann, token(1, "rw:/", now_s() + 20)), DFS_OK); /* a new one is good too */
    jump((DFS_TOKEN_LATE_S - 1000) * DFS_SECONDS);
    ann = crig_connect(&r, 1);
    assert_int_equal(crig_hello(&r, ann, first), DFS_OK);
    jump(60 * DFS_SECONDS);
    ann = crig_connect(&r, 1);
    assert_int_equal(crig_hello(&r, ann, first), DFS_TOKEN_EXPIRED); /* an hour is the most */
}

static void tokens_end_when_auth_is_back(void **state)
{
    char first[DFS_TOKEN_BYTES_MAX + 1];
    dfs_conn ann;

    (void)state;
    crig_auth(&r);
    crig_token(&r, 1, "rw:/", now_s() + 20, first);
    fake_pass(&r.n.f, 30 * DFS_SECONDS);
    fake_closed(&r.n.f, crig_keys_conn(&r), DFS_UNREACHABLE);
    fake_pass(&r.n.f, 100 * DFS_SECONDS);
    ann = crig_connect(&r, 1);
    assert_int_equal(crig_hello(&r, ann, first), DFS_OK);
    crig_auth(&r);
    assert_int_equal(crig_version(&r, ann, "a"), 0);
    assert_int_equal(r.status, DFS_TOKEN_EXPIRED);
    assert_int_equal(crig_hello(&r, ann, first), DFS_TOKEN_EXPIRED);
}

/* Data servers reckon by their monotonic clocks, so they notice it only if they are told. */
static void data_servers_follow_metadatas_clock(void **state)
{
    (void)state;
    crig_auth(&r);
    nrig_up_all(&r.n, 1);
    nrig_live(&r.n, 10 * DFS_SECONDS);
    assert_int_equal(told().wall_ms, 0);
    r.n.f.wall -= 500 * DFS_SECONDS;
    fake_pass(&r.n.f, DFS_SECONDS);
    const uint64_t behind_ms = r.n.f.wall / DFS_MILLISECONDS - told().wall_ms;

    assert_in_range(behind_ms, 0, 2000);
}

static void invalid_messages_close_only_their_own_connection(void **state)
{
    const struct dfs_m_leave leave = {.incarnation = 1};
    static const uint8_t zeros[64];
    dfs_conn conns[4];
    dfs_conn ann;

    (void)state;
    crig_auth(&r);
    ann = crig_client(&r, 1, "rw:/");
    conns[0] = crig_connect(&r, 2);
    fake_bytes(&r.n.f, conns[0], zeros, sizeof zeros, 7); /* an unknown message */
    conns[1] = crig_client(&r, 2, "rw:/");
    crig_send(&r, conns[1], DFS_MSG_LEAVE, &leave); /* only data servers may send it */
    conns[2] = crig_client(&r, 2, "rw:/");
    static const uint8_t huge[DFS_FRAME_HEADER_BYTES] = {0xff, 0xff,         0xff, 0xff, 0, 0, 0, 0,
                                                         0,    DFS_MSG_STAT, 0,    0,    0, 0, 0, 1};

    fake_bytes(&r.n.f, conns[2], huge, sizeof huge, 16);
    conns[3] = crig_client(&r, 2, "rw:/");
    static const uint8_t broken[DFS_FRAME_HEADER_BYTES + 2] = {0, 0, 0, 2, 0, 0, 0,    0,   0, DFS_MSG_STAT,
                                                               0, 0, 0, 0, 0, 1, 0xff, 0xff};

    fake_bytes(&r.n.f, conns[3], broken, sizeof broken, 18);
    for (unsigned i = 0; i < 4; i++)
        assert_true(fake_conn_of(&r.n.f, conns[i])->closed);
    assert_int_equal(r.n.meta->counters.messages_bad, 4);
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    assert_int_equal(r.n.meta->conns->clients_count, 1);
}

static void unknown_slow_and_idle_peers_time_out(void **state)
{
    dfs_conn stranger;
    dfs_conn slow;
    dfs_conn ann;
    static const uint8_t half[5] = {0};

    (void)state;
    crig_auth(&r);
    stranger = crig_connect(&r, 1);
    ann = crig_client(&r, 1, "rw:/");
    slow = crig_client(&r, 2, "rw:/");
    fake_bytes(&r.n.f, slow, half, sizeof half, 5);
    fake_pass(&r.n.f, 6 * DFS_SECONDS);
    assert_true(fake_conn_of(&r.n.f, stranger)->closed);
    assert_false(fake_conn_of(&r.n.f, slow)->closed);
    fake_pass(&r.n.f, 5 * DFS_SECONDS);
    assert_true(fake_conn_of(&r.n.f, slow)->closed);
    assert_false(fake_conn_of(&r.n.f, ann)->closed);
    fake_pass(&r.n.f, 45 * DFS_SECONDS);
    assert_true(fake_conn_of(&r.n.f, ann)->closed);
    assert_int_equal(r.n.meta->conns->clients_count, 0);
}

/* The transport has no room for it (net_real/crowd.h). */
static void a_client_that_is_refused_hears_why(void **state)
{
    const struct dfs_peer peer = {.kind = DFS_PEER_CLIENT, .refused = "there is no room"};
    const dfs_conn conn = fake_accept(&r.n.f, &peer);
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of("x"), 0);
    struct fake_message in;

    (void)state;
    fake_receive(&r.n.f, conn, 3, DFS_MSG_HELLO, &hello, NULL, 0);
    in = fake_expect(&r.n.f, conn, DFS_MSG_STATUS);
    assert_int_equal(in.request, 3);
    assert_int_equal(in.body->status.status, DFS_UNAVAILABLE);
    assert_int_equal(strncmp(in.body->status.words.at, "there is no room", in.body->status.words.count), 0);
    assert_true(fake_conn_of(&r.n.f, conn)->closed);
}

static void requests_of_other_servers_of_the_cluster_are_refused(void **state)
{
    const struct dfs_peer auth = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_AUTH};
    const dfs_conn conn = fake_accept(&r.n.f, &auth);

    (void)state;
    assert_true(fake_conn_of(&r.n.f, conn)->closed);
}

static void only_a_control_host_needs_no_login(void **state)
{
    const struct dfs_peer host = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_META, .node = {{7}}};
    const struct dfs_peer data = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_DATA, .node = {{8}}};
    const struct dfs_m_stat stat = {.path = dfs_text_of("a")};
    const dfs_conn root = fake_accept(&r.n.f, &host);
    const dfs_conn others[] = {fake_accept(&r.n.f, &data), fake_accept(&r.n.f, &host)};

    (void)state;
    assert_int_equal(crig_hello(&r, root, DFS_HOST_LOGIN_TOKEN), DFS_OK); /* before any auth server has answered */
    (void)crig_ask(&r, root, DFS_MSG_STAT, &stat);
    assert_int_equal(r.status, DFS_NOT_FOUND);
    crig_auth(&r);
    assert_int_equal(crig_hello(&r, crig_connect(&r, 1), DFS_HOST_LOGIN_TOKEN), DFS_TOKEN_INVALID);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(crig_hello(&r, others[i], i == 0 ? DFS_HOST_LOGIN_TOKEN : ""), DFS_OK);
        crig_send(&r, others[i], DFS_MSG_STAT, &stat);
        assert_true(fake_conn_of(&r.n.f, others[i])->closed);
    }
}

static void nothing_is_served_before_the_journal_is_read(void **state)
{
    const struct dfs_m_stat stat = {.path = dfs_text_of("a")};
    struct dfs_event event = {.kind = DFS_EV_START};
    dfs_conn ann;

    tear_down(state);
    crig_init(&r);
    r.n.meta = dfs_meta_new(&r.n.config, &r.n.f.env);
    fake_attach(&r.n.f, r.n.meta, nrig_step);
    fake_step(&r.n.f, &event);
    crig_auth(&r);
    ann = crig_connect(&r, 1);
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(token(1, "rw:/", now_s() + 60)), 0);

    crig_send(&r, ann, DFS_MSG_HELLO, &hello);
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_WELCOME);
    crig_send(&r, ann, DFS_MSG_STAT, &stat);
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_STATUS);
    assert_int_equal(r.status, DFS_UNAVAILABLE);
    assert_false(dfs_meta_is_ready(r.n.meta));
    fake_disk_run(&r.n.f);
    assert_true(dfs_meta_is_ready(r.n.meta));
    crig_send(&r, ann, DFS_MSG_STAT, &stat);
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_STATUS);
    assert_int_equal(r.status, DFS_NOT_FOUND);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_auth_a_client_is_told_to_come_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_next_auth_server_is_asked_at_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_second_auth_server_that_is_down_is_reported, set_up, tear_down),
        cmocka_unit_test_setup_teardown(keys_are_fetched_again_and_given_to_the_nodes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_token_ends_with_the_key_that_signed_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(unknown_keys_cause_a_limited_number_of_questions_to_auth, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nothing_is_served_without_a_token_that_holds, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_token_that_runs_out_is_renewed_on_the_same_connection, set_up, tear_down),
        cmocka_unit_test_setup_teardown(tokens_last_longer_while_auth_is_away, set_up, tear_down),
        cmocka_unit_test_setup_teardown(tokens_end_when_auth_is_back, set_up, tear_down),
        cmocka_unit_test_setup_teardown(data_servers_follow_metadatas_clock, set_up, tear_down),
        cmocka_unit_test_setup_teardown(invalid_messages_close_only_their_own_connection, set_up, tear_down),
        cmocka_unit_test_setup_teardown(unknown_slow_and_idle_peers_time_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_client_that_is_refused_hears_why, set_up, tear_down),
        cmocka_unit_test_setup_teardown(requests_of_other_servers_of_the_cluster_are_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_a_control_host_needs_no_login, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nothing_is_served_before_the_journal_is_read, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
