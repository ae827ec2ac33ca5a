/* Two auth servers in a simulated network: the second one follows the first, goes on without it, and takes its place. A person asks one of them, or both. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/auth/auth.h"
#include "core/auth/auth_client.h"
#include "core/base/mem.h"
#include "net_sim/faults.h"
#include "net_sim/world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIMIT_S 600 /* follow_limit */

/* One of the servers, or both in this order. */
enum { FIRST, SECOND, SERVERS, BOTH = SERVERS };

struct server {
    struct sim_host *host;
    struct dfs_auth_config config;
    size_t answers;
    enum dfs_status status; /* of the last command */
    char words[DFS_WORDS_BYTES_MAX];
    char users[256];
};

/* What a person asks, and what the answer was. Outlives the machine below. */
struct person {
    struct sim_host *host;
    struct dfs_peer peer;
    int whom;
    uint32_t number;
    const void *body; /* of KEEP, LOGIN_AGAIN, ENROLL */
    const char *user;
    const char *secret;
    bool answered;
    enum dfs_status status;
    char words[DFS_WORDS_BYTES_MAX];
    char text[DFS_TOKEN_BYTES_MAX + 1]; /* a token, a credential or a certificate */
};

struct town {
    struct sim_world *world;
    struct server auth[SERVERS];
    struct person person;
};

/* The person ----------------------------------------------------------------------------------------------------------------- */

struct asker {
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_auth_client client;
    struct dfs_others others;
    struct town *town;
};

static struct dfs_addr addr_of(int server)
{
    return (struct dfs_addr){.ip = {[10] = 0xff, [11] = 0xff, [12] = 10, [15] = (uint8_t)(server + 1)}, .port = 7400};
}

static void *asker_new(void *arg, const struct dfs_env *env)
{
    struct asker *asker = dfs_alloc_zero(sizeof *asker);

    asker->env = *env;
    asker->town = arg;
    dfs_links_init(&asker->links);
    asker->client.deadline = DFS_NEVER;
    return asker;
}

static void asker_free(void *machine)
{
    struct asker *asker = machine;

    dfs_link_closed(&asker->client.link);
    dfs_links_close(&asker->links);
    dfs_free(asker);
}

static void question(struct asker *asker, dfs_time_ns now)
{
    const struct person *person = &asker->town->person;
    const struct dfs_addr addr = addr_of(person->whom == BOTH ? FIRST : person->whom);
    const dfs_time_ns give_up_at = now + 20 * DFS_SECONDS;

    asker->others = (struct dfs_others){.count = person->whom == BOTH};
    asker->others.at[0].addr = addr_of(SECOND);
    dfs_auth_client_init(&asker->client, &asker->env, &asker->links, &addr, 10 * DFS_SECONDS, asker);
    dfs_auth_client_others(&asker->client, "", &asker->others);
    if (person->number == DFS_MSG_LOGIN)
        assert_int_equal(dfs_auth_client_login(&asker->client, person->user, person->secret, now, give_up_at), DFS_OK);
    else if (person->number == DFS_MSG_REFRESH)
        dfs_auth_client_refresh(&asker->client, person->secret, strlen(person->secret), now, give_up_at);
    else
        dfs_auth_client_ask(&asker->client, person->number, person->body, now, give_up_at);
}

static void take_answer(struct person *person, const struct dfs_auth_client_answer *answer)
{
    struct dfs_text text = {.count = 0};

    person->answered = true;
    person->status = answer->status;
    (void)snprintf(person->words, sizeof person->words, "%.*s", (int)answer->words_count,
                   answer->words != NULL ? answer->words : "");
    if (answer->status == DFS_OK)
        text = answer->token != NULL            ? answer->token->token
               : answer->number == DFS_MSG_KEPT ? ((const struct dfs_m_kept *)answer->body)->credential
                                                : ((const struct dfs_m_enrolled *)answer->body)->certificate;
    (void)snprintf(person->text, sizeof person->text, "%.*s", (int)text.count, text.count > 0 ? text.at : "");
}

static dfs_time_ns asker_step(void *machine, const struct dfs_event *event)
{
    struct asker *asker = machine;
    struct dfs_auth_client *client = &asker->client;
    struct dfs_auth_client_answer answer;
    const bool is_own = event->kind == DFS_EV_OPEN || event->kind == DFS_EV_RECV || event->kind == DFS_EV_CLOSED;

    if (event->kind == DFS_EV_COMMAND) {
        question(asker, event->mono);
    } else if ((is_own && dfs_auth_client_step(client, event, event->mono, &answer)) ||
               (!is_own && event->mono >= client->deadline &&
                dfs_auth_client_step(client, NULL, event->mono, &answer))) {
        assert_int_equal(client->phase, DFS_AUTH_CLIENT_IDLE);
        take_answer(&asker->town->person, &answer);
        dfs_auth_client_close(client);
    }
    dfs_links_resume_due(&asker->links);
    return client->deadline;
}

/* The servers ----------------------------------------------------------------------------------------------------------------- */

static void *auth_new(void *arg, const struct dfs_env *env)
{
    const struct server *server = arg;

    return dfs_auth_new(&server->config, env);
}

static dfs_time_ns auth_step(void *machine, const struct dfs_event *event)
{
    return dfs_auth_step(machine, event);
}

static void auth_free(void *machine)
{
    dfs_auth_free(machine);
}

static void on_answer(void *arg, uint64_t command, const void *result)
{
    const struct dfs_auth_answer *answer = result;
    struct server *server = arg;

    (void)command;
    server->answers++;
    server->status = answer->status;
    (void)snprintf(server->words, sizeof server->words, "%s", answer->words);
    server->users[0] = '\0';
    for (size_t i = 0; i < answer->users_count && i < 8; i++) {
        strcat(server->users, answer->users[i].user);
        strcat(server->users, " ");
    }
}

static const struct sim_machine_ops auth_ops = {auth_new, auth_step, auth_free};
static const struct sim_machine_ops asker_ops = {asker_new, asker_step, asker_free};

/* A certificate is the key with the role before it. */
static enum dfs_status issue(void *ctx, const char *public_key, enum dfs_role role, const struct dfs_id *node,
                             struct dfs_tenure tenure, char ret_certificate[DFS_CERTIFICATE_BYTES_MAX + 1],
                             uint64_t *ret_expires_s)
{
    (void)ctx, (void)node, (void)tenure;
    (void)snprintf(ret_certificate, DFS_CERTIFICATE_BYTES_MAX, "%s for %s", dfs_role_name(role), public_key);
    *ret_expires_s = 1;
    return DFS_OK;
}

static void pass(struct town *town, dfs_duration_ns length)
{
    (void)sim_world_run(town->world, sim_world_now(town->world) + length);
}

static void start(struct town *town, int which)
{
    sim_host_start(town->auth[which].host, &auth_ops, &town->auth[which]);
    pass(town, 5 * DFS_SECONDS);
}

/* Both start; the second one follows. */
static int open_town(void **state)
{
    static const struct sim_local_ops local = {.answer = on_answer};
    struct town *town = calloc(1, sizeof *town);

    town->world = sim_world_new(1, NULL);
    for (int i = 0; i <= SERVERS; i++) {
        struct sim_host_options options = sim_host_options_default();
        const struct dfs_addr addr = addr_of(i);
        const char *const names[] = {"a1", "a2", "person"};

        options.peer = (struct dfs_peer){.kind = DFS_PEER_NODE, .role = DFS_ROLE_AUTH, .node = {{(uint8_t)(i + 1)}}};
        if (i == SERVERS) {
            options.peer = (struct dfs_peer){.kind = DFS_PEER_CLIENT, .fingerprint = {7}};
            town->person.host = sim_host_add(town->world, names[i], &addr, &options);
            break;
        }
        options.listens = true;
        options.disk = sim_disk_new(town->world, names[i], NULL);
        options.local = &local;
        options.local_arg = &town->auth[i];
        town->auth[i].host = sim_host_add(town->world, names[i], &addr, &options);
        town->auth[i].config = (struct dfs_auth_config){.issuer = "dfs",
                                                        .cluster = {{1}},
                                                        .token_lifetime_ns = 900 * DFS_SECONDS,
                                                        .token_leeway_ns = 30 * DFS_SECONDS,
                                                        .login_lifetime_ns = 86400 * DFS_SECONDS,
                                                        .request_timeout_ns = 30 * DFS_SECONDS,
                                                        .scrypt_n = 16,
                                                        .login_rate = 1000,
                                                        .conns_max = 16,
                                                        .follow_limit_ns = LIMIT_S * DFS_SECONDS,
                                                        .authority = {.issue = issue},
                                                        .bounds = DFS_AUTH_BOUNDS};
    }
    town->auth[FIRST].config.fresh_store = true;
    town->auth[SECOND].config.follows = true;
    town->auth[SECOND].config.follow = addr_of(FIRST);
    (void)snprintf(town->auth[SECOND].config.follow_name, DFS_HOST_TEXT_BYTES, "a1.example.org:7400");
    sim_host_start(town->person.host, &asker_ops, town);
    start(town, FIRST);
    start(town, SECOND);
    *state = town;
    return 0;
}

static int close_town(void **state)
{
    struct town *town = *state;

    sim_world_free(town->world);
    free(town);
    return 0;
}

static const struct dfs_auth *machine(const struct town *town, int which)
{
    return sim_host_machine(town->auth[which].host);
}

static void kill_it(struct town *town, int which)
{
    sim_host_crash(town->auth[which].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
}

static enum dfs_status command(struct town *town, int which, uint32_t code, const char *user, const char *password)
{
    struct server *server = &town->auth[which];
    const struct dfs_auth_user argument = {
        .user = user, .password = password, .scope = password != NULL ? "rw:/" : NULL};
    const size_t before = server->answers;

    assert_true(sim_host_command(server->host, before + 1, code, &argument, sizeof argument));
    for (int i = 0; i < 100 && server->answers == before; i++)
        pass(town, 100 * DFS_MILLISECONDS);
    assert_int_equal(server->answers, before + 1);
    return server->status;
}

static void set(struct town *town, int which, const char *user, const char *password)
{
    assert_int_equal(command(town, which, DFS_AUTH_USER_SET, user, password), DFS_OK);
    pass(town, DFS_SECONDS); /* the clocks of tokens and passwords count in seconds */
}

/* Questions ------------------------------------------------------------------------------------------------------------------- */

static enum dfs_status ask(struct town *town, int whom, uint32_t number, const void *body)
{
    struct person *person = &town->person;

    person->whom = whom;
    person->number = number;
    person->body = body;
    person->answered = false;
    assert_true(sim_host_command(person->host, 1, number, NULL, 0));
    for (int i = 0; i < 1000 && !person->answered; i++)
        pass(town, 50 * DFS_MILLISECONDS);
    assert_true(person->answered);
    return person->status;
}

static enum dfs_status login(struct town *town, int whom, const char *user, const char *password)
{
    town->person.user = user;
    town->person.secret = password;
    return ask(town, whom, DFS_MSG_LOGIN, NULL);
}

static enum dfs_status refresh(struct town *town, int whom, const char *token)
{
    char copy[DFS_TOKEN_BYTES_MAX + 1];

    (void)snprintf(copy, sizeof copy, "%s", token);
    town->person.secret = copy;
    return ask(town, whom, DFS_MSG_REFRESH, NULL);
}

/* Logs in, and returns the credential with which that can be done again. */
static void keep(struct town *town, int whom, const char *password, char ret_credential[DFS_CREDENTIAL_BYTES_MAX + 1])
{
    char token[DFS_TOKEN_BYTES_MAX + 1];

    assert_int_equal(login(town, whom, "ann", password), DFS_OK);
    (void)snprintf(token, sizeof token, "%s", town->person.text);
    const struct dfs_m_keep m = {.token = dfs_text_of(token)};

    assert_int_equal(ask(town, whom, DFS_MSG_KEEP, &m), DFS_OK);
    (void)snprintf(ret_credential, DFS_CREDENTIAL_BYTES_MAX + 1, "%.*s", DFS_CREDENTIAL_BYTES_MAX, town->person.text);
}

static enum dfs_status login_again(struct town *town, int whom, const char *credential)
{
    const struct dfs_m_login_again m = {.user = dfs_text_of("ann"), .credential = dfs_text_of(credential)};

    return ask(town, whom, DFS_MSG_LOGIN_AGAIN, &m);
}

static enum dfs_status join(struct town *town, int whom)
{
    const struct dfs_m_enroll m = {
        .user = dfs_text_of("join-1"), .secret = dfs_text_of("secret"), .public_key = dfs_text_of("key")};

    return ask(town, whom, DFS_MSG_ENROLL, &m);
}

static sim_partition_id cut_servers(struct town *town)
{
    const struct sim_group groups[] = {{&town->auth[FIRST].host, 1}, {&town->auth[SECOND].host, 1}};

    return sim_partition_cut(town->world, groups, 2, false);
}

/* Stories --------------------------------------------------------------------------------------------------------------------- */

static void the_second_has_each_account_within_a_moment(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
    assert_int_equal(refresh(town, FIRST, town->person.text), DFS_OK);
    set(town, FIRST, "ann", "other");
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_LOGIN_FAILED);
    assert_int_equal(command(town, FIRST, DFS_AUTH_USER_REMOVE, "ann", NULL), DFS_OK);
    pass(town, DFS_SECONDS);
    assert_int_equal(login(town, SECOND, "ann", "other"), DFS_LOGIN_FAILED);
}

static void the_second_refuses_changes_and_says_where_they_are_made(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    assert_int_equal(command(town, SECOND, DFS_AUTH_USER_SET, "bob", "secret"), DFS_DENIED);
    assert_non_null(strstr(town->auth[SECOND].words, "a1.example.org:7400"));
    assert_int_equal(command(town, SECOND, DFS_AUTH_KEY_ROTATE, NULL, NULL), DFS_DENIED);
    assert_int_equal(command(town, SECOND, DFS_AUTH_USER_LIST, NULL, NULL), DFS_OK);
    assert_string_equal(town->auth[SECOND].users, "ann ");
}

/* More than a page of a copy has room for. */
static void many_accounts_are_copied(void **state)
{
    struct town *town = *state;
    char user[16];

    for (int i = 0; i < 300; i++) {
        (void)snprintf(user, sizeof user, "user%d", i);
        assert_int_equal(command(town, FIRST, DFS_AUTH_USER_SET, user, "secret"), DFS_OK);
    }
    pass(town, DFS_SECONDS);
    assert_int_equal(login(town, SECOND, "user0", "secret"), DFS_OK);
    assert_int_equal(login(town, SECOND, "user299", "secret"), DFS_OK);
}

static void without_the_first_only_changes_are_refused(void **state)
{
    struct town *town = *state;
    char token[DFS_TOKEN_BYTES_MAX + 1];
    char credential[DFS_CREDENTIAL_BYTES_MAX + 1];
    char later[DFS_CREDENTIAL_BYTES_MAX + 1];

    set(town, FIRST, "ann", "secret");
    keep(town, FIRST, "secret", credential);
    const struct dfs_auth_user token_account = {.user = "join-1", .password = "secret", .scope = "j:/"};

    assert_true(sim_host_command(town->auth[FIRST].host, 99, DFS_AUTH_USER_SET, &token_account, sizeof token_account));
    pass(town, DFS_SECONDS);
    assert_int_equal(login(town, FIRST, "ann", "secret"), DFS_OK);
    (void)snprintf(token, sizeof token, "%s", town->person.text);
    kill_it(town, FIRST);

    assert_int_equal(refresh(town, SECOND, token), DFS_OK);
    assert_int_equal(login_again(town, SECOND, credential), DFS_OK);
    (void)snprintf(token, sizeof token, "%s", town->person.text);
    keep(town, SECOND, "secret", later);
    assert_int_equal(join(town, SECOND), DFS_OK);
    assert_string_equal(town->person.text, "data for key");
    assert_int_equal(command(town, SECOND, DFS_AUTH_USER_REMOVE, "ann", NULL), DFS_DENIED);

    start(town, FIRST);
    assert_int_equal(refresh(town, FIRST, token), DFS_OK);
    assert_int_equal(login_again(town, FIRST, later), DFS_OK);
    assert_int_equal(login_again(town, FIRST, credential), DFS_OK);
}

static void the_second_starts_without_the_first(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    kill_it(town, FIRST);
    kill_it(town, SECOND);
    start(town, SECOND);
    assert_true(dfs_auth_serves(machine(town, SECOND)));
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
}

static void before_its_first_copy_the_second_serves_nobody(void **state)
{
    struct town *town = *state;

    kill_it(town, FIRST);
    kill_it(town, SECOND);
    sim_host_disk_set(town->auth[SECOND].host, sim_disk_new(town->world, "new", NULL));
    start(town, SECOND);
    assert_int_equal(dfs_auth_failure(machine(town, SECOND), NULL), DFS_OK);
    assert_false(dfs_auth_serves(machine(town, SECOND)));
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_UNAVAILABLE);
    assert_int_equal(command(town, SECOND, DFS_AUTH_PROMOTE, NULL, NULL), DFS_REFUSED);
    start(town, FIRST);
    assert_true(dfs_auth_serves(machine(town, SECOND)));
}

/* The first server logs a user out while the second one is cut off. There the login can still be renewed, for follow_limit at most. Restarts do not lengthen that. */
static void a_revoked_login_ends_at_the_second_too(void **state)
{
    struct town *town = *state;
    char credential[DFS_CREDENTIAL_BYTES_MAX + 1];

    set(town, FIRST, "ann", "secret");
    keep(town, FIRST, "secret", credential);
    assert_int_equal(login_again(town, SECOND, credential), DFS_OK);
    sim_disk_slow(sim_host_disk(town->auth[SECOND].host), 500);
    assert_int_equal(command(town, FIRST, DFS_AUTH_USER_LOGOUT, "ann", NULL), DFS_OK);
    assert_int_equal(login_again(town, SECOND, credential), DFS_LOGIN_FAILED); /* at once: the answer waited for it */
    sim_disk_slow(sim_host_disk(town->auth[SECOND].host), 1);
    pass(town, 2 * DFS_SECONDS);

    keep(town, FIRST, "secret", credential);
    const sim_partition_id cut = cut_servers(town);

    assert_int_equal(command(town, FIRST, DFS_AUTH_USER_LOGOUT, "ann", NULL), DFS_OK);
    assert_int_equal(login_again(town, FIRST, credential), DFS_LOGIN_FAILED);
    assert_int_equal(login_again(town, SECOND, credential), DFS_OK);
    pass(town, LIMIT_S / 2 * DFS_SECONDS);
    assert_int_equal(login_again(town, SECOND, credential), DFS_OK);
    kill_it(town, SECOND);
    start(town, SECOND);
    pass(town, LIMIT_S / 2 * DFS_SECONDS);
    assert_int_equal(login_again(town, SECOND, credential), DFS_UNAVAILABLE);
    assert_non_null(strstr(town->person.words, "follow_limit"));

    assert_true(sim_partition_heal(town->world, cut));
    pass(town, 10 * DFS_SECONDS);
    assert_int_equal(login_again(town, SECOND, credential), DFS_LOGIN_FAILED);
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
}

/* A server that has followed for longer than follow_limit still has all of that time after a cut. */
static void the_limit_counts_from_the_last_answer(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    pass(town, 2 * LIMIT_S * DFS_SECONDS);
    (void)cut_servers(town);
    pass(town, (LIMIT_S - 20) * DFS_SECONDS);
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
    pass(town, 30 * DFS_SECONDS);
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_UNAVAILABLE);
}

static void the_second_takes_the_place_of_the_first(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    assert_int_equal(command(town, SECOND, DFS_AUTH_PROMOTE, NULL, NULL), DFS_REFUSED);
    assert_int_equal(command(town, FIRST, DFS_AUTH_PROMOTE, NULL, NULL), DFS_OK); /* it is the first already */
    kill_it(town, FIRST);
    pass(town, 10 * DFS_SECONDS);
    assert_int_equal(command(town, SECOND, DFS_AUTH_PROMOTE, NULL, NULL), DFS_OK);
    set(town, SECOND, "bob", "secret");
    kill_it(town, SECOND); /* it stays the first one */
    start(town, SECOND);
    set(town, SECOND, "cid", "secret");

    start(town, FIRST);
    assert_int_equal(dfs_auth_failure(machine(town, FIRST), NULL), DFS_SUPERSEDED);
    sim_host_stop(town->auth[FIRST].host);
    start(town, FIRST); /* as a supervisor does */
    assert_int_equal(dfs_auth_failure(machine(town, FIRST), NULL), DFS_BAD_CONFIG);
    sim_host_stop(town->auth[FIRST].host);

    town->auth[FIRST].config.follows = true;
    town->auth[FIRST].config.follow = addr_of(SECOND);
    start(town, FIRST);
    assert_int_equal(login(town, FIRST, "cid", "secret"), DFS_OK);
    assert_int_equal(command(town, FIRST, DFS_AUTH_USER_SET, "dan", "secret"), DFS_DENIED);
    set(town, SECOND, "dan", "secret");
    assert_int_equal(login(town, FIRST, "dan", "secret"), DFS_OK);
    assert_int_equal(login(town, FIRST, "ann", "secret"), DFS_OK);
}

static void the_second_keeps_its_accounts_when_the_first_loses_its_disk(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    kill_it(town, FIRST);
    sim_host_disk_set(town->auth[FIRST].host, sim_disk_new(town->world, "new", NULL));
    start(town, FIRST); /* with --fresh-store */
    assert_int_equal(login(town, FIRST, "ann", "secret"), DFS_LOGIN_FAILED);
    for (int i = 0; i < 10; i++)
        set(town, FIRST, "bob", "another");
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
    assert_int_equal(login(town, SECOND, "bob", "another"), DFS_LOGIN_FAILED);
    assert_int_equal(command(town, SECOND, DFS_AUTH_PROMOTE, NULL, NULL), DFS_OK);
    set(town, SECOND, "bob", "secret");
    pass(town, 2 * DFS_SECONDS);
    assert_int_equal(dfs_auth_failure(machine(town, FIRST), NULL), DFS_SUPERSEDED);
}

static void the_second_does_not_start_as_a_first_one_by_mistake(void **state)
{
    struct town *town = *state;

    kill_it(town, SECOND);
    town->auth[SECOND].config.follows = false;
    start(town, SECOND);
    assert_int_equal(dfs_auth_failure(machine(town, SECOND), NULL), DFS_BAD_CONFIG);
}

/* The second server has two addresses to follow. No server has the first of them. */
static void the_first_is_found_in_a_list(void **state)
{
    struct town *town = *state;
    struct dfs_auth_config *config = &town->auth[SECOND].config;

    kill_it(town, SECOND);
    set(town, FIRST, "ann", "secret");
    config->follow_others = (struct dfs_others){.count = 1};
    config->follow_others.at[0].addr = config->follow;
    config->follow = addr_of(9);
    start(town, SECOND);
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
}

static void a_paused_second_server_does_not_delay_changes(void **state)
{
    struct town *town = *state;

    sim_host_pause(town->auth[SECOND].host);
    assert_int_equal(command(town, FIRST, DFS_AUTH_USER_SET, "ann", "secret"), DFS_OK);
    sim_host_resume(town->auth[SECOND].host);
    pass(town, 2 * DFS_SECONDS);
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
}

/* The clock of the second server is behind. What it gives after a new password must not look older than that. */
static void clocks_need_not_agree(void **state)
{
    struct town *town = *state;
    char credential[DFS_CREDENTIAL_BYTES_MAX + 1];

    sim_host_clock(town->auth[SECOND].host, -(int64_t)(10 * DFS_SECONDS), 0);
    set(town, FIRST, "ann", "secret");
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
    assert_int_equal(refresh(town, FIRST, town->person.text), DFS_OK);
    keep(town, SECOND, "secret", credential);
    assert_int_equal(login_again(town, FIRST, credential), DFS_OK);
}

static void a_client_asks_the_next_server_at_once(void **state)
{
    struct town *town = *state;
    dfs_time_ns began;

    set(town, FIRST, "ann", "secret");
    began = sim_world_now(town->world);
    assert_int_equal(login(town, BOTH, "ann", "secret"), DFS_OK);
    kill_it(town, FIRST); /* refuses connections */
    assert_int_equal(login(town, BOTH, "ann", "secret"), DFS_OK);
    assert_true(sim_world_now(town->world) - began <= DFS_SECONDS);
    start(town, FIRST);
    sim_host_pause(town->auth[FIRST].host); /* answers nothing */
    began = sim_world_now(town->world);
    assert_int_equal(login(town, BOTH, "ann", "secret"), DFS_OK);
    assert_true(sim_world_now(town->world) - began <= 3 * DFS_SECONDS);
    kill_it(town, SECOND);
    assert_int_not_equal(login(town, BOTH, "ann", "secret"), DFS_OK);
    sim_host_resume(town->auth[FIRST].host);
    assert_int_equal(login(town, BOTH, "ann", "secret"), DFS_OK);
}

static void strangers_get_no_copy(void **state)
{
    struct town *town = *state;
    const struct dfs_m_backup m = {.operation = {{1}}};

    assert_int_equal(ask(town, FIRST, DFS_MSG_BACKUP, &m), DFS_BAD_REQUEST);
}

static void the_secondary_catches_up_when_its_disk_has_space_again(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    sim_disk_full(sim_host_disk(town->auth[SECOND].host), true);
    set(town, FIRST, "bob", "secret");
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_OK);
    assert_int_equal(login(town, SECOND, "bob", "secret"), DFS_LOGIN_FAILED);
    sim_disk_full(sim_host_disk(town->auth[SECOND].host), false);
    pass(town, 10 * DFS_SECONDS);
    assert_int_equal(login(town, SECOND, "bob", "secret"), DFS_OK);
}

static bool is_rank_file(void *arg, const char *name)
{
    (void)arg;
    return strncmp(name, "rank-", 5) == 0;
}

/* Without its rank it cannot know whether it is the primary. */
static void a_server_with_a_damaged_rank_file_does_not_serve(void **state)
{
    struct town *town = *state;

    set(town, FIRST, "ann", "secret");
    kill_it(town, SECOND);
    assert_true(sim_disk_rot(sim_host_disk(town->auth[SECOND].host), 8, 1, is_rank_file, NULL, NULL) > 0);
    start(town, SECOND);
    assert_int_equal(login(town, SECOND, "ann", "secret"), DFS_UNAVAILABLE);
    assert_int_equal(command(town, SECOND, DFS_AUTH_USER_SET, "bob", "secret"), DFS_IO);
    assert_int_equal(command(town, SECOND, DFS_AUTH_PROMOTE, NULL, NULL), DFS_IO);
    assert_int_equal(command(town, SECOND, DFS_AUTH_RELOAD, NULL, NULL), DFS_IO);
}

static void a_promoted_server_learns_of_a_later_promotion(void **state)
{
    struct town *town = *state;

    kill_it(town, FIRST);
    pass(town, 10 * DFS_SECONDS);
    assert_int_equal(command(town, SECOND, DFS_AUTH_PROMOTE, NULL, NULL), DFS_OK);
    start(town, FIRST); /* learns that it was replaced */
    kill_it(town, FIRST);
    town->auth[FIRST].config.follows = true;
    town->auth[FIRST].config.follow = addr_of(SECOND);
    start(town, FIRST);
    kill_it(town, SECOND);
    pass(town, 10 * DFS_SECONDS);
    assert_int_equal(command(town, FIRST, DFS_AUTH_PROMOTE, NULL, NULL), DFS_OK);
    kill_it(town, FIRST);
    town->auth[FIRST].config.follows = false; /* so it does not contact the other server */
    start(town, FIRST);
    start(town, SECOND);
    assert_int_equal(dfs_auth_failure(machine(town, SECOND), NULL), DFS_SUPERSEDED);
    set(town, FIRST, "ann", "secret");
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, open_town, close_town)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(the_second_has_each_account_within_a_moment),
        STORY(the_second_refuses_changes_and_says_where_they_are_made),
        STORY(many_accounts_are_copied),
        STORY(without_the_first_only_changes_are_refused),
        STORY(the_second_starts_without_the_first),
        STORY(before_its_first_copy_the_second_serves_nobody),
        STORY(a_revoked_login_ends_at_the_second_too),
        STORY(the_limit_counts_from_the_last_answer),
        STORY(the_second_takes_the_place_of_the_first),
        STORY(the_second_keeps_its_accounts_when_the_first_loses_its_disk),
        STORY(the_second_does_not_start_as_a_first_one_by_mistake),
        STORY(the_first_is_found_in_a_list),
        STORY(a_paused_second_server_does_not_delay_changes),
        STORY(clocks_need_not_agree),
        STORY(a_client_asks_the_next_server_at_once),
        STORY(strangers_get_no_copy),
        STORY(the_secondary_catches_up_when_its_disk_has_space_again),
        STORY(a_server_with_a_damaged_rank_file_does_not_serve),
        STORY(a_promoted_server_learns_of_a_later_promotion),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
