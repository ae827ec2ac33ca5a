/* Whatever is down, a request ends at give_up_after with the cause and a remedy. `dfs status` relies on that. */
#include "tests/unit/client/stories.h"

#define DEADLINE_NS (8 * DFS_SECONDS)

#define NO_ETCD "the shared journal is unavailable"
#define ETCD_FULL "the etcd database is full"

/* No other timeout comes before the deadline, unless there is another server to ask. */
static void boot(struct client_rig *r, uint32_t others)
{
    r->config.give_up_after_ns = DEADLINE_NS;
    r->config.connect_timeout_ns = r->config.request_timeout_ns = 600 * DFS_SECONDS;
    r->config.others.count = others;
    for (uint32_t i = 0; i < others; i++) {
        r->config.others.at[i].addr = client_rig_second();
        r->config.others.at[i].addr.port = (uint16_t)(client_rig_second().port + i);
    }
    boot_anew(r);
}

static void ask_in_vain(struct client_rig *r, enum dfs_status status, const char *cause, const char *remedy)
{
    client_rig_do(r, 1, DFS_CLIENT_HEALTH, NULL);
    client_rig_pass(r, DEADLINE_NS);
    assert_status(r, 1, status);
    assert_words(r, 1, cause);
    assert_words(r, 1, remedy);
}

static const char *refusal;
static uint8_t outage;

static bool refuse_hello(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const struct dfs_m_status answer = {
        .is_extended = true, .status = DFS_UNAVAILABLE, .words = dfs_text_of(refusal), .reason = outage};

    (void)node;
    if (m->number == DFS_MSG_HELLO)
        fake_receive(&r->f, conn, m->request, DFS_MSG_STATUS, &answer, NULL, 0);
    return m->number == DFS_MSG_HELLO;
}

static void all_refuse(struct client_rig *r, uint32_t others, uint8_t code, const char *words)
{
    boot(r, others);
    refusal = words;
    outage = code;
    r->on_message = refuse_hello;
}

static void a_host_that_is_unreachable(void **state)
{
    struct client_rig *r = *state;

    boot(r, 0);
    r->meta_mode = RIG_UNSEEN;
    ask_in_vain(r, DFS_TIMEOUT, "metadata server at 10.0.0.2:7002: timed out waiting for a response",
                "start dfs-meta there");
}

static void a_server_that_is_frozen(void **state)
{
    struct client_rig *r = *state;

    boot(r, 0);
    r->meta_mode = RIG_MUTE;
    ask_in_vain(r, DFS_TIMEOUT, "metadata server at 10.0.0.2:7002: timed out waiting for a response",
                "start dfs-meta there");
}

static void more_frozen_servers_than_there_is_time_for(void **state)
{
    struct client_rig *r = *state;

    boot(r, 4);
    r->meta_mode = r->second_mode = RIG_MUTE;
    ask_in_vain(r, DFS_TIMEOUT, "10.0.0.2:7002 (timed out waiting for a response), 10.0.0.3:7002 (timed out",
                "start dfs-meta there");
}

static void etcd_has_no_majority(void **state)
{
    struct client_rig *r = *state;

    all_refuse(r, DFS_METADATA_MAX - 1, DFS_REASON_NO_JOURNAL, NO_ETCD);
    ask_in_vain(r, DFS_UNAVAILABLE, NO_ETCD, "start the etcd members");
    assert_null(strstr(r->results[1].words, "start dfs-meta"));
}

static void etcd_explains_more_than_a_server_that_is_down(void **state)
{
    struct client_rig *r = *state;

    all_refuse(r, 1, DFS_REASON_NO_JOURNAL, NO_ETCD);
    r->second_mode = RIG_REFUSES;
    ask_in_vain(r, DFS_UNREACHABLE, "(" NO_ETCD "), 10.0.0.3:7002 (cannot connect", "start the etcd members");
}

static void the_remedy_of_a_server_is_shown_whole(void **state)
{
    struct client_rig *r = *state;

    all_refuse(r, DFS_METADATA_MAX - 1, DFS_REASON_WITH_REMEDY,
               ETCD_FULL "; compact it, then defragment it, and then disarm its alarm");
    ask_in_vain(r, DFS_UNAVAILABLE, "(" ETCD_FULL ")", "); compact it, then defragment it, and then disarm its alarm");
}

static void the_profile_names_only_a_standby(void **state)
{
    struct client_rig *r = *state;

    all_refuse(r, 0, DFS_REASON_OTHER_LEADER, "this metadata server is a standby; the leader is at 10.0.0.9:7002");
    ask_in_vain(r, DFS_UNAVAILABLE, "10.0.0.9:7002", "list all metadata servers");
}

static void the_address_of_the_leader_is_not_cut(void **state)
{
    struct client_rig *r = *state;

    all_refuse(r, 3, DFS_REASON_OTHER_LEADER,
               "this metadata server is a standby; the leader is at 10.100.100.109:7002");
    ask_in_vain(r, DFS_UNAVAILABLE, "(this metadata server is a standby)", "list all metadata servers");
}

static void metadata_has_started_without_auth(void **state)
{
    struct client_rig *r = *state;

    all_refuse(r, 0, DFS_REASON_NO_KEYS, "still waiting for the auth server's public keys");
    ask_in_vain(r, DFS_UNAVAILABLE, "public keys", "start dfs-auth");
}

static void check_outage(struct client_rig *r, uint8_t code, const char *reason, const char *remedy)
{
    all_refuse(r, 0, code, reason);
    ask_in_vain(r, DFS_UNAVAILABLE, reason, remedy);
}

static void the_outage_decides_and_not_the_words(void **state)
{
    check_outage(*state, DFS_REASON_NO_KEYS, NO_ETCD, "start dfs-auth");
}

static void an_unknown_outage_gets_general_advice(void **state)
{
    check_outage(*state, 200, NO_ETCD, "check the dfs-meta log");
}

static void log_in_first(struct client_rig *r)
{
    const struct dfs_client_token none = {.token = "", .user = "ann", .secret = "secret"};

    r->auth_mode = RIG_MUTE;
    client_rig_do(r, 2, DFS_CLIENT_SET_TOKEN, &none);
}

static void auth_is_frozen(void **state)
{
    struct client_rig *r = *state;

    boot(r, 0);
    log_in_first(r);
    r->meta_mode = RIG_MUTE;
    ask_in_vain(r, DFS_TIMEOUT, ": timed out waiting for a response", "start dfs-auth there");
}

/* The metadata server is only asked then, and has had no time to answer. */
static void the_login_is_given_up_just_before_the_request(void **state)
{
    struct client_rig *r = *state;

    boot(r, 0);
    log_in_first(r);
    client_rig_pass(r, DFS_MILLISECONDS);
    r->meta_mode = RIG_UNSEEN;
    ask_in_vain(r, DFS_TIMEOUT, ": timed out waiting for a response", "start dfs-auth there");
}

static void two_auth_servers_are_frozen(void **state)
{
    struct client_rig *r = *state;

    r->config.auth_others = (struct dfs_others){.count = 1, .at = {{.addr = {.port = 2}, .name = "second"}}};
    boot(r, 0);
    log_in_first(r);
    ask_in_vain(r, DFS_TIMEOUT, "(timed out waiting for a response)", "start dfs-auth there");
}

static void auth_does_not_renew_an_expired_token(void **state)
{
    struct client_rig *r = *state;
    const struct dfs_client_token expired = {.token = "old", .expires_s = 1};

    boot(r, 0);
    r->auth_mode = RIG_MUTE;
    r->hello_status = DFS_TOKEN_EXPIRED;
    client_rig_do(r, 2, DFS_CLIENT_SET_TOKEN, &expired);
    ask_in_vain(r, DFS_TIMEOUT, ": timed out waiting for a response", "start dfs-auth there");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_host_that_is_unreachable),
        STORY(a_server_that_is_frozen),
        STORY(more_frozen_servers_than_there_is_time_for),
        STORY(etcd_has_no_majority),
        STORY(etcd_explains_more_than_a_server_that_is_down),
        STORY(the_remedy_of_a_server_is_shown_whole),
        STORY(the_profile_names_only_a_standby),
        STORY(the_address_of_the_leader_is_not_cut),
        STORY(metadata_has_started_without_auth),
        STORY(the_outage_decides_and_not_the_words),
        STORY(an_unknown_outage_gets_general_advice),
        STORY(auth_is_frozen),
        STORY(the_login_is_given_up_just_before_the_request),
        STORY(two_auth_servers_are_frozen),
        STORY(auth_does_not_renew_an_expired_token),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
