/* The authorization server with a fake env: start, logins, renewals, keys, changes, crashes of its disk. */
#include "tests/unit/auth/forge.h"

#include "core/auth/enroll.h"
#include "core/auth/auth_internal.h"
#include "core/auth/token_jwt.h"
#include "tests/support/fake_env.h"

#include <stdlib.h>

#define LIFETIME_NS (900 * DFS_SECONDS)

struct answer {
    uint64_t id;
    enum dfs_status status;
    char words[256];
    char users[1024];
    size_t count;
};

struct desk {
    struct fake_env f;
    struct dfs_auth *auth;
    struct dfs_auth_config config;
    struct answer answer;
    struct dfs_peer bearer;
    dfs_conn conn;
    uint32_t request;
};

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_auth_step(machine, event);
}

static void on_answer(void *ctx, uint64_t id, const void *result)
{
    struct desk *desk = ctx;
    const struct dfs_auth_answer *answer = result;

    desk->answer.id = id;
    desk->answer.status = answer->status;
    desk->answer.count++;
    snprintf(desk->answer.words, sizeof desk->answer.words, "%s", answer->words);
    desk->answer.users[0] = '\0';
    for (size_t i = 0; i < answer->users_count; i++) {
        strcat(desk->answer.users, answer->users[i].user);
        strcat(desk->answer.users, "=");
        strcat(desk->answer.users, answer->users[i].scope);
        strcat(desk->answer.users, ";");
        assert_null(answer->users[i].password);
    }
}

static void boot(struct desk *desk)
{
    desk->auth = dfs_auth_new(&desk->config, &desk->f.env);
    fake_attach(&desk->f, desk->auth, step);
    fake_start(&desk->f);
}

/* The process dies, and a new one starts with the same disk. */
static void reboot(struct desk *desk)
{
    fake_disk_crash(&desk->f);
    dfs_auth_free(desk->auth);
    boot(desk);
    desk->conn = 0;
}

static int open_desk(void **state)
{
    struct desk *desk = calloc(1, sizeof *desk);

    fake_init(&desk->f);
    desk->f.wall = FORGE_NOW_S * DFS_SECONDS;
    desk->f.on_answer = on_answer;
    desk->f.on_answer_ctx = desk;
    desk->config = (struct dfs_auth_config){.issuer = "dfs",
                                            .token_lifetime_ns = LIFETIME_NS,
                                            .login_lifetime_ns = 86400 * DFS_SECONDS,
                                            .request_timeout_ns = 5 * DFS_SECONDS,
                                            .scrypt_n = 16,
                                            .login_rate = 6,
                                            .conns_max = 16,
                                            .fresh_store = true,
                                            .bounds = DFS_AUTH_BOUNDS};
    assert_true(dfs_id_parse(FORGE_CLUSTER, &desk->config.cluster));
    desk->bearer = (struct dfs_peer){.kind = DFS_PEER_CLIENT};
    forge_bearer(7, desk->bearer.fingerprint);
    boot(desk);
    *state = desk;
    return 0;
}

static int close_desk(void **state)
{
    struct desk *desk = *state;

    dfs_auth_free(desk->auth);
    fake_close(&desk->f);
    free(desk);
    return 0;
}

static enum dfs_status command(struct desk *desk, uint32_t code, const char *user, const char *password,
                               const char *scope)
{
    static uint64_t id;
    const struct dfs_auth_user argument = {.user = user, .password = password, .scope = scope};

    desk->answer = (struct answer){.id = 0};
    fake_command(&desk->f, ++id, code, &argument);
    fake_disk_run(&desk->f);
    assert_int_equal(desk->answer.count, 1);
    assert_int_equal(desk->answer.id, id);
    return desk->answer.status;
}

static void add_ann(struct desk *desk)
{
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "secret", "rw:/home/ann"), DFS_OK);
}

static struct fake_message ask(struct desk *desk, uint32_t number, const void *value)
{
    if (desk->conn == 0 || fake_conn_of(&desk->f, desk->conn)->closed)
        desk->conn = fake_accept(&desk->f, &desk->bearer);
    fake_receive(&desk->f, desk->conn, ++desk->request, number, value, NULL, 0);
    const struct fake_message m = fake_sent(&desk->f, desk->conn);

    assert_int_equal(m.request, desk->request);
    return m;
}

static enum dfs_status status_of(const struct fake_message *m)
{
    if (m->number != DFS_MSG_STATUS)
        return DFS_OK;
    assert_int_not_equal(m->body->status.words.count, 0);
    return (enum dfs_status)m->body->status.status;
}

static struct fake_message login(struct desk *desk, const char *user, const char *password)
{
    const struct dfs_m_login m = {.user = dfs_text_of(user), .password = dfs_text_of(password)};

    return ask(desk, DFS_MSG_LOGIN, &m);
}

static enum dfs_status login_status(struct desk *desk, const char *user, const char *password)
{
    const struct fake_message m = login(desk, user, password);

    return status_of(&m);
}

static enum dfs_status refresh_status(struct desk *desk, struct dfs_text token)
{
    const struct dfs_m_refresh m = {.token = token};
    const struct fake_message answer = ask(desk, DFS_MSG_REFRESH, &m);

    return status_of(&answer);
}

static struct dfs_text keep(struct dfs_text token)
{
    static char text[DFS_TOKEN_BYTES_MAX];

    memcpy(text, token.at, token.count);
    return (struct dfs_text){.at = text, .count = token.count};
}

/* Asks for the public keys as another server does, and checks the token with them. */
static enum dfs_status checked(struct desk *desk, struct dfs_text token, struct dfs_claims *ret_claims)
{
    const struct dfs_peer node = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_META};
    const struct dfs_m_keys_get get = {.reserved = 0};
    const dfs_conn conn = fake_accept(&desk->f, &node);
    const struct dfs_verifier_config config = {
        .issuer = "dfs", .audience = FORGE_CLUSTER, .leeway_s = 30, .cache_max = 1};
    struct dfs_verifier *verifier = dfs_verifier_new(&config);
    struct dfs_token_public_key keys[DFS_TOKEN_KEYS_MAX];

    fake_receive(&desk->f, conn, 1, DFS_MSG_KEYS_GET, &get, NULL, 0);
    const struct fake_message m = fake_expect(&desk->f, conn, DFS_MSG_KEYS);

    for (uint32_t i = 0; i < m.body->keys.keys_count; i++)
        keys[i] = (struct dfs_token_public_key){.kid = m.body->keys.keys[i].kid.at,
                                                .kid_bytes = m.body->keys.keys[i].kid.count,
                                                .pem = m.body->keys.keys[i].pem.at,
                                                .pem_bytes = m.body->keys.keys[i].pem.count};
    assert_int_equal(dfs_verifier_set_keys(verifier, keys, m.body->keys.keys_count), DFS_OK);
    const enum dfs_status status = dfs_verifier_check(verifier, token.at, token.count, desk->f.wall, 0,
                                                      desk->bearer.fingerprint, ret_claims, NULL);

    dfs_verifier_free(verifier);
    fake_closed(&desk->f, conn, DFS_OK);
    return status;
}

/* Stories ------------------------------------------------------------------------------------------------------------------ */

static void the_first_start_makes_a_key_and_has_no_users(void **state)
{
    struct desk *desk = *state;

    assert_true(dfs_auth_is_ready(desk->auth));
    assert_non_null(fake_disk_file(&desk->f, "keys-1"));
    assert_int_equal(fake_disk_count(&desk->f, "tmp"), 0);
    assert_int_equal(command(desk, DFS_AUTH_USER_LIST, NULL, NULL, NULL), DFS_OK);
    assert_string_equal(desk->answer.users, "");
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_LOGIN_FAILED);
}

static void a_login_gives_a_token_that_servers_accept(void **state)
{
    struct desk *desk = *state;
    struct dfs_claims claims;

    add_ann(desk);
    const struct fake_message m = login(desk, "ann", "secret");

    assert_int_equal(m.number, DFS_MSG_TOKEN);
    assert_int_equal(m.body->token.expires_s, FORGE_NOW_S + 900);
    const struct dfs_text token = keep(m.body->token.token);

    assert_int_equal(checked(desk, token, &claims), DFS_OK);
    assert_string_equal(claims.subject, "ann");
    assert_string_equal(claims.scope, "rw:/home/ann");
    assert_int_equal(claims.issued_s, FORGE_NOW_S);
    assert_memory_equal(claims.bearer, desk->bearer.fingerprint, DFS_FINGERPRINT_BYTES);
    desk->f.wall += LIFETIME_NS + 30 * DFS_SECONDS;
    assert_int_equal(checked(desk, token, &claims), DFS_TOKEN_EXPIRED);
}

static void wrong_user_wrong_password_and_no_certificate_get_nothing(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    assert_int_equal(login_status(desk, "ann", "Secret"), DFS_LOGIN_FAILED);
    assert_int_equal(login_status(desk, "bob", "secret"), DFS_LOGIN_FAILED);
    assert_int_equal(login_status(desk, "", ""), DFS_LOGIN_FAILED);
    desk->bearer.kind = DFS_PEER_NONE;
    desk->conn = 0;
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_BAD_REQUEST);
}

static void guessing_is_limited_and_good_logins_are_not(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    for (int i = 0; i < 30; i++)
        assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
    for (int i = 0; i < 6; i++)
        assert_int_equal(login_status(desk, "ann", "guess"), DFS_LOGIN_FAILED);
    const struct fake_message m = login(desk, "ann", "secret");

    assert_int_equal(status_of(&m), DFS_RATE_LIMITED);
    assert_int_equal(m.body->status.retry_after_ns, 10 * DFS_SECONDS); /* six a minute */
    fake_pass(&desk->f, 10 * DFS_SECONDS - 1);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_RATE_LIMITED);
    fake_pass(&desk->f, 1);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
}

/* 30 wrong passwords from elsewhere, and the owner still gets in at home. */
static void a_stranger_locks_nobody_out(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    desk->f.accept_from.ip[15] = 66;
    for (int i = 0; i < 30; i++)
        (void)login_status(desk, "ann", "guess");
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_RATE_LIMITED);
    desk->f.accept_from.ip[15] = 1;
    desk->conn = 0;
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
}

/* The audit lines so far, each as "STATUS user from object: what". */
static const char *audited(const struct desk *desk)
{
    static char text[2048];
    size_t at = 0;

    text[0] = '\0';
    for (size_t i = 0; i < desk->f.traces_count; i++) {
        const struct dfs_trace *trace = &desk->f.traces[i].trace;

        if (trace->kind == DFS_TRACE_AUDIT)
            at += (size_t)snprintf(text + at, sizeof text - at, "%s %s %s %s: %s\n", dfs_status_name(trace->status),
                                   trace->text2 != NULL ? trace->text2 : "-", trace->text3,
                                   trace->text4 != NULL ? trace->text4 : "-", trace->text);
    }
    return text;
}

static void logins_and_changes_are_audited(void **state)
{
    struct desk *desk = *state;

    fake_forget(&desk->f);
    add_ann(desk);
    desk->f.accept_from = (struct dfs_addr){.ip = {[10] = 0xff, [11] = 0xff, [12] = 10, [15] = 7}, .port = 99};
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
    for (int i = 0; i < 20; i++)
        (void)login_status(desk, "ann", "guess");
    fake_pass(&desk->f, 61 * DFS_SECONDS);
    assert_int_equal(command(desk, DFS_AUTH_KEY_ROTATE, NULL, NULL, NULL), DFS_OK);
    assert_int_equal(command(desk, DFS_AUTH_USER_REMOVE, "ann", NULL, NULL), DFS_OK);
    assert_string_equal(audited(desk), "OK - the control socket ann: account set\n"
                                       "OK ann 10.0.0.7:99 -: login\n"
                                       "LOGIN_FAILED ann 10.0.0.7:99 -: failed login\n"
                                       "LOGIN_FAILED ann 10.0.0.7:99 -: 19 more failed logins within a minute\n"
                                       "OK - the control socket -: signing key rotated\n"
                                       "OK - the control socket ann: account removed\n");
}

static void one_address_cannot_guess_for_all_users(void **state)
{
    struct desk *desk = *state;
    unsigned failed = 0;
    char user[16];

    add_ann(desk);
    for (unsigned i = 0; i < 100; i++) {
        snprintf(user, sizeof user, "user%u", i);
        if (login_status(desk, user, "guess") == DFS_LOGIN_FAILED)
            failed++;
    }
    assert_int_equal(failed, 6 * 8);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_RATE_LIMITED);
}

static void a_token_is_renewed_only_for_its_owner(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    const struct fake_message m = login(desk, "ann", "secret");
    const struct dfs_text token = keep(m.body->token.token);

    desk->f.wall += LIFETIME_NS / 2;
    const struct dfs_m_refresh refresh = {.token = token};
    const struct fake_message renewed = ask(desk, DFS_MSG_REFRESH, &refresh);

    assert_int_equal(renewed.number, DFS_MSG_TOKEN);
    assert_int_equal(renewed.body->token.expires_s, FORGE_NOW_S + 450 + 900);
    desk->bearer.fingerprint[0] ^= 1; /* another client stole the token */
    desk->conn = 0;
    assert_int_equal(refresh_status(desk, token), DFS_TOKEN_NOT_YOURS);
    assert_int_equal(fake_traces(&desk->f, DFS_TRACE_TOKEN_REFUSED), 1);
    desk->bearer.fingerprint[0] ^= 1;
    desk->conn = 0;
    desk->f.wall += LIFETIME_NS / 2 + (DFS_TOKEN_LATE_S - 1) * DFS_SECONDS;
    assert_int_equal(refresh_status(desk, token), DFS_OK); /* auth may have been away when it ended */
    desk->f.wall += DFS_SECONDS;
    assert_int_equal(refresh_status(desk, token), DFS_TOKEN_EXPIRED);
    assert_int_equal(refresh_status(desk, dfs_text_of("rubbish")), DFS_TOKEN_INVALID);
    assert_int_equal(refresh_status(desk, (struct dfs_text){.at = "", .count = 0}), DFS_TOKEN_MISSING);
}

static void a_removed_user_or_a_new_password_ends_the_renewals(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    desk->f.wall += 10 * DFS_SECONDS;
    const struct fake_message m = login(desk, "ann", "secret");
    const struct dfs_text token = keep(m.body->token.token);

    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", NULL, "r:/"), DFS_OK);
    const struct dfs_m_refresh refresh = {.token = token};
    const struct fake_message renewed = ask(desk, DFS_MSG_REFRESH, &refresh);

    assert_int_equal(renewed.number, DFS_MSG_TOKEN); /* it has the user's present scope */
    assert_true(dfs_text_equal(renewed.body->token.scope, dfs_text_of("r:/")));
    desk->f.wall += 10 * DFS_SECONDS;
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "other", NULL), DFS_OK);
    assert_int_equal(refresh_status(desk, token), DFS_TOKEN_REVOKED);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_LOGIN_FAILED);
    assert_int_equal(login_status(desk, "ann", "other"), DFS_OK);
    assert_int_equal(command(desk, DFS_AUTH_USER_REMOVE, "ann", NULL, NULL), DFS_OK);
    assert_int_equal(refresh_status(desk, token), DFS_TOKEN_REVOKED);
    assert_int_equal(login_status(desk, "ann", "other"), DFS_LOGIN_FAILED);
    assert_int_equal(command(desk, DFS_AUTH_USER_REMOVE, "ann", NULL, NULL), DFS_NOT_FOUND);
}

static void revocation_separates_old_and_new_tokens_if_the_clock_stands_or_steps_back(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    desk->config.token_leeway_ns = 30 * DFS_SECONDS;
    reboot(desk);
    for (unsigned round = 0; round < 8; round++) {
        const bool is_logout = (round & 1) != 0;

        desk->f.wall += (round & 4) != 0 ? 60 * DFS_SECONDS : 0;
        const struct dfs_text token = keep(login(desk, "ann", "secret").body->token.token);

        desk->f.wall -= (round & 2) != 0 ? 5 * DFS_SECONDS : 0;
        assert_int_equal(refresh_status(desk, token), DFS_OK);
        assert_int_equal(is_logout ? command(desk, DFS_AUTH_USER_LOGOUT, "ann", NULL, NULL)
                                   : command(desk, DFS_AUTH_USER_SET, "ann", "secret", NULL),
                         DFS_OK);
        assert_int_equal(refresh_status(desk, token), DFS_TOKEN_REVOKED);
    }
}

/* A CA of the test: the "certificate" says for whom it is. */
static enum dfs_status issue(void *ctx, const char *public_key, enum dfs_role role, const struct dfs_id *node,
                             struct dfs_tenure tenure, char ret_certificate[DFS_CERTIFICATE_BYTES_MAX + 1],
                             uint64_t *ret_expires_s)
{
    (void)ctx;
    (void)node;
    (void)tenure;
    snprintf(ret_certificate, DFS_CERTIFICATE_BYTES_MAX, "%s for %s", dfs_role_name(role), public_key);
    *ret_expires_s = 12345;
    return strcmp(public_key, "rubbish") == 0 ? DFS_BAD_REQUEST : DFS_OK;
}

static struct fake_message enroll(struct desk *desk, const char *user, const char *secret, const char *key)
{
    const struct dfs_m_enroll m = {
        .user = dfs_text_of(user), .secret = dfs_text_of(secret), .public_key = dfs_text_of(key)};

    return ask(desk, DFS_MSG_ENROLL, &m);
}

static void a_join_token_admits_data_servers_and_nothing_else(void **state)
{
    struct desk *desk = *state;
    const struct dfs_auth_user token = {
        .user = "join-1", .password = "sesame", .scope = DFS_SCOPE_JOIN, .expires_s = FORGE_NOW_S + 3600};

    add_ann(desk);
    fake_command(&desk->f, 500, DFS_AUTH_USER_SET, &token);
    fake_disk_run(&desk->f);
    struct fake_message m = enroll(desk, "join-1", "sesame", "key");

    assert_int_equal(status_of(&m), DFS_UNAVAILABLE); /* this server has no CA key */
    desk->config.authority.issue = issue;
    reboot(desk);
    fake_disk_run(&desk->f);
    m = enroll(desk, "join-1", "sesame", "key");
    assert_int_equal(m.number, DFS_MSG_ENROLLED);
    assert_true(dfs_text_equal(m.body->enrolled.certificate, dfs_text_of("data for key")));
    assert_int_equal(m.body->enrolled.expires_s, 12345);
    assert_false(dfs_id_is_zero(&m.body->enrolled.node));
    m = enroll(desk, "join-1", "sesame", "rubbish");
    assert_int_equal(status_of(&m), DFS_BAD_REQUEST);
    m = enroll(desk, "join-1", "guess", "key");
    assert_int_equal(status_of(&m), DFS_LOGIN_FAILED);
    m = enroll(desk, "ann", "secret", "key");
    assert_int_equal(status_of(&m), DFS_DENIED);
    assert_int_equal(login_status(desk, "join-1", "sesame"), DFS_DENIED);
    desk->f.wall += 3600 * DFS_SECONDS;
    m = enroll(desk, "join-1", "sesame", "key");
    assert_int_equal(status_of(&m), DFS_LOGIN_FAILED);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "bob", "x", "r:/"), DFS_OK); /* the next change forgets it */
    assert_int_equal(command(desk, DFS_AUTH_USER_LIST, NULL, NULL, NULL), DFS_OK);
    assert_string_equal(desk->answer.users, "ann=rw:/home/ann;bob=r:/;");
}

static void a_wrong_clock_erases_no_account(void **state)
{
    struct desk *desk = *state;
    const struct dfs_auth_user guest = {
        .user = "guest", .password = "sesame", .scope = "r:/", .expires_s = FORGE_NOW_S + 3600};

    fake_command(&desk->f, 500, DFS_AUTH_USER_SET, &guest);
    fake_disk_run(&desk->f);
    desk->f.wall += 7200 * DFS_SECONDS;
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "bob", "x", "r:/"), DFS_OK);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "guest", "x", NULL), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, DFS_AUTH_USER_LIST, NULL, NULL, NULL), DFS_OK);
    assert_string_equal(desk->answer.users, "bob=r:/;");
    assert_int_equal(login_status(desk, "guest", "sesame"), DFS_LOGIN_FAILED);
    desk->f.wall -= 7200 * DFS_SECONDS;
    assert_int_equal(login_status(desk, "guest", "sesame"), DFS_OK);
}

#define REPLACE_TOKEN "replace-11111111-1111-4111-8111-111111111111-x"

/* A roster of the test. Without a standing, the leader has not answered. */
static enum dfs_status find_standing(void *ctx, const struct dfs_id *node, struct dfs_auth_standing *ret_standing)
{
    (void)node;
    if (ctx == NULL)
        return DFS_UNAVAILABLE;
    *ret_standing = *(const struct dfs_auth_standing *)ctx;
    return DFS_OK;
}

/* Enrolls as desk->bearer. If that succeeds, it must be as the server of REPLACE_TOKEN. */
static enum dfs_status enroll_status(struct desk *desk, struct dfs_auth_standing *standing, const char *token)
{
    struct dfs_id node;

    desk->config.authority.issue = issue;
    desk->config.roster = (struct dfs_auth_roster){.ctx = standing, .find = find_standing};
    reboot(desk);
    fake_disk_run(&desk->f);
    const struct fake_message m = enroll(desk, token, token[0] != '\0' ? "sesame" : "", "key");

    if (m.number != DFS_MSG_ENROLLED)
        return status_of(&m);
    assert_true(dfs_auth_token_replaces(dfs_text_of(REPLACE_TOKEN), &node));
    assert_true(dfs_id_equal(&m.body->enrolled.node, &node));
    return DFS_OK;
}

static void an_identity_is_reissued_only_to_a_listed_server(void **state)
{
    struct desk *desk = *state;
    const struct dfs_auth_user token = {
        .user = REPLACE_TOKEN, .password = "sesame", .scope = DFS_SCOPE_JOIN, .expires_s = FORGE_NOW_S + 3600};
    struct dfs_auth_standing stopped = {.is_listed = true};
    struct dfs_auth_standing running = {.is_listed = true, .is_running = true, .expires_s = 200};
    struct dfs_auth_standing revoked = {.is_listed = false};

    add_ann(desk);
    fake_command(&desk->f, 500, DFS_AUTH_USER_SET, &token);
    fake_disk_run(&desk->f);
    assert_int_equal(enroll_status(desk, &stopped, REPLACE_TOKEN), DFS_OK);
    assert_int_equal(enroll_status(desk, &running, REPLACE_TOKEN), DFS_REFUSED);
    assert_int_equal(enroll_status(desk, &revoked, REPLACE_TOKEN), DFS_DENIED);
    assert_int_equal(enroll_status(desk, NULL, REPLACE_TOKEN), DFS_UNAVAILABLE);

    desk->bearer.doubt = "certificate has expired";
    desk->bearer.expires_s = 100;
    assert_int_equal(enroll_status(desk, &stopped, ""), DFS_DENIED); /* it proves no identity */
    assert_true(dfs_auth_token_replaces(dfs_text_of(REPLACE_TOKEN), &desk->bearer.node));
    desk->bearer.role = DFS_ROLE_DATA;
    assert_int_equal(enroll_status(desk, &stopped, ""), DFS_OK);
    assert_int_equal(enroll_status(desk, &running, ""), DFS_DENIED);
    assert_int_equal(enroll_status(desk, &revoked, ""), DFS_DENIED);
    assert_int_equal(enroll_status(desk, NULL, ""), DFS_UNAVAILABLE);
    desk->bearer.role = DFS_ROLE_META;
    assert_int_equal(enroll_status(desk, &stopped, ""), DFS_DENIED);
}

static struct fake_message login_again(struct desk *desk, struct dfs_text credential)
{
    const struct dfs_m_login_again m = {.user = dfs_text_of("ann"), .credential = credential};

    return ask(desk, DFS_MSG_LOGIN_AGAIN, &m);
}

/* Logs ann in and keeps that. The text stays valid until the next call. */
static struct dfs_text kept(struct desk *desk, const char *password)
{
    const struct fake_message token = login(desk, "ann", password);
    const struct dfs_m_keep m = {.token = keep(token.body->token.token)};
    const struct fake_message answer = ask(desk, DFS_MSG_KEEP, &m);

    assert_int_equal(answer.number, DFS_MSG_KEPT);
    assert_int_equal(answer.body->kept.expires_s, desk->f.wall / DFS_SECONDS + 86400);
    return keep(answer.body->kept.credential);
}

static void a_kept_login_needs_no_password_for_its_time(void **state)
{
    struct desk *desk = *state;
    struct dfs_text credential;
    struct fake_message m;

    add_ann(desk);
    desk->f.wall += 10 * DFS_SECONDS;
    credential = kept(desk, "secret");
    desk->f.wall += 86399 * DFS_SECONDS; /* the token has ended long ago */
    m = login_again(desk, credential);
    assert_int_equal(m.number, DFS_MSG_TOKEN);
    assert_true(dfs_text_equal(m.body->token.scope, dfs_text_of("rw:/home/ann")));
    desk->bearer.fingerprint[0] ^= 1; /* another client stole it */
    desk->conn = 0;
    m = login_again(desk, credential);
    assert_int_equal(status_of(&m), DFS_LOGIN_FAILED);
    desk->bearer.fingerprint[0] ^= 1;
    desk->conn = 0;
    m = login_again(desk, (struct dfs_text){.at = credential.at, .count = credential.count - 1});
    assert_int_equal(status_of(&m), DFS_LOGIN_FAILED);
    desk->f.wall += DFS_SECONDS;
    m = login_again(desk, credential);
    assert_int_equal(status_of(&m), DFS_LOGIN_FAILED);
}

static void a_logout_or_a_new_password_ends_kept_logins(void **state)
{
    struct desk *desk = *state;
    struct dfs_text credential;
    struct fake_message m;

    add_ann(desk);
    credential = kept(desk, "secret");
    assert_int_equal(command(desk, DFS_AUTH_USER_LOGOUT, "ann", NULL, NULL), DFS_OK);
    m = login_again(desk, credential);
    assert_int_equal(status_of(&m), DFS_LOGIN_FAILED);
    desk->f.wall += 10 * DFS_SECONDS;
    credential = kept(desk, "secret");
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "other", NULL), DFS_OK);
    m = login_again(desk, credential);
    assert_int_equal(status_of(&m), DFS_LOGIN_FAILED);
    assert_int_equal(command(desk, DFS_AUTH_USER_LOGOUT, "bob", NULL, NULL), DFS_NOT_FOUND);
}

static void a_node_renews_its_own_certificate_only(void **state)
{
    struct desk *desk = *state;
    const struct dfs_m_enroll m = {.public_key = dfs_text_of("key")};
    struct dfs_peer node = {.kind = DFS_PEER_NODE, .role = DFS_ROLE_META};

    desk->config.authority.issue = issue;
    reboot(desk);
    fake_disk_run(&desk->f);
    node.node.bytes[0] = 7;
    const dfs_conn conn = fake_accept(&desk->f, &node);

    fake_receive(&desk->f, conn, 1, DFS_MSG_ENROLL, &m, NULL, 0);
    const struct fake_message answer = fake_expect(&desk->f, conn, DFS_MSG_ENROLLED);

    assert_true(dfs_text_equal(answer.body->enrolled.certificate, dfs_text_of("meta for key")));
    assert_true(dfs_id_equal(&answer.body->enrolled.node, &node.node));
    const struct fake_message client = ask(desk, DFS_MSG_ENROLL, &m);

    assert_int_equal(status_of(&client), DFS_LOGIN_FAILED);
}

static void keys_are_for_nodes_only(void **state)
{
    struct desk *desk = *state;
    const struct dfs_m_keys_get get = {.reserved = 0};
    const struct fake_message m = ask(desk, DFS_MSG_KEYS_GET, &get);

    assert_int_equal(status_of(&m), DFS_DENIED);
}

static void a_rotation_refuses_no_valid_token(void **state)
{
    struct desk *desk = *state;
    struct dfs_claims claims;

    add_ann(desk);
    desk->f.wall += 1000 * DFS_SECONDS;
    for (unsigned i = 0; i < 100; i++) { /* one rotation every quarter of an hour, one login every minute */
        if (i % 15 == 0)
            assert_int_equal(command(desk, DFS_AUTH_KEY_ROTATE, NULL, NULL, NULL), DFS_OK);
        const struct fake_message m = login(desk, "ann", "secret");
        const struct dfs_text token = keep(m.body->token.token);

        desk->f.wall += 60 * DFS_SECONDS;
        assert_int_equal(checked(desk, token, &claims), DFS_OK);
    }
    for (unsigned i = 0; i < 4; i++) /* the keys that are left overlap */
        (void)command(desk, DFS_AUTH_KEY_ROTATE, NULL, NULL, NULL);
    while (command(desk, DFS_AUTH_KEY_ROTATE, NULL, NULL, NULL) == DFS_OK)
        continue;
    assert_int_equal(desk->answer.status, DFS_RATE_LIMITED);
    assert_int_equal(fake_disk_count(&desk->f, "keys-"), 1);
}

/* A token that an attacker could write who has read auth's disk: for ann, issued now. */
static struct dfs_text forged(const struct desk *desk, const char *kid, const char *private_pem)
{
    static char text[DFS_TOKEN_BYTES_MAX + 1];
    struct dfs_claims claims = forge_claims();
    size_t count = 0;

    claims.issued_s = desk->f.wall / DFS_SECONDS;
    claims.not_before_s = claims.issued_s;
    claims.expires_s = claims.issued_s + 600;
    assert_int_equal(dfs_jwt_sign(&claims, kid, private_pem, text, &count), DFS_OK);
    return (struct dfs_text){.at = text, .count = (uint32_t)count};
}

/* Reads auth's first key from the disk, as an attacker would. */
static void leak_key(const struct desk *desk, struct dfs_signing_keys *ret_keys)
{
    dfs_signing_keys_copy(&desk->auth->registry.keys, ret_keys);
}

/* The key expires by time, without another rotation. */
static void a_key_that_was_rotated_out_renews_nothing_after_its_time(void **state)
{
    struct desk *desk = *state;
    struct dfs_signing_keys leaked;

    add_ann(desk);
    leak_key(desk, &leaked);
    assert_int_equal(command(desk, DFS_AUTH_KEY_ROTATE, NULL, NULL, NULL), DFS_OK);
    assert_int_equal(refresh_status(desk, forged(desk, leaked.all[0].kid, leaked.all[0].private_pem)), DFS_OK);
    desk->f.wall += LIFETIME_NS + (DFS_KEY_SETTLE_S + DFS_KEY_KEEP_S) * DFS_SECONDS;
    assert_int_equal(refresh_status(desk, forged(desk, leaked.all[0].kid, leaked.all[0].private_pem)),
                     DFS_TOKEN_INVALID);
    dfs_signing_keys_close(&leaked);
}

static void a_key_that_was_replaced_counts_for_nothing_at_once(void **state)
{
    struct desk *desk = *state;
    struct dfs_signing_keys leaked;
    struct dfs_claims claims;

    add_ann(desk);
    leak_key(desk, &leaked);
    const struct fake_message m = login(desk, "ann", "secret");
    const struct dfs_text token = keep(m.body->token.token);

    assert_int_equal(command(desk, DFS_AUTH_KEY_REPLACE, NULL, NULL, NULL), DFS_OK);
    for (unsigned i = 0; i < 2; i++) { /* the second time after a restart of auth */
        assert_int_equal(refresh_status(desk, token), DFS_TOKEN_INVALID);
        assert_int_equal(checked(desk, token, &claims), DFS_TOKEN_INVALID);
        assert_int_equal(refresh_status(desk, forged(desk, leaked.all[0].kid, leaked.all[0].private_pem)),
                         DFS_TOKEN_INVALID);
        reboot(desk);
        fake_disk_run(&desk->f);
    }
    const struct fake_message again = login(desk, "ann", "secret");

    assert_int_equal(checked(desk, keep(again.body->token.token), &claims), DFS_OK);
    dfs_signing_keys_close(&leaked);
}

static void accounts_and_keys_survive_a_restart(void **state)
{
    struct desk *desk = *state;
    struct dfs_claims claims;

    add_ann(desk);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "bob", "hunter2", "r:/ w:/in"), DFS_OK);
    const struct fake_message m = login(desk, "ann", "secret");
    const struct dfs_text token = keep(m.body->token.token);

    reboot(desk);
    assert_int_equal(command(desk, DFS_AUTH_USER_LIST, NULL, NULL, NULL), DFS_OK);
    assert_string_equal(desk->answer.users, "ann=rw:/home/ann;bob=r:/ w:/in;");
    assert_int_equal(login_status(desk, "bob", "hunter2"), DFS_OK);
    assert_int_equal(checked(desk, token, &claims), DFS_OK);
    assert_int_equal(fake_disk_count(&desk->f, "accounts-"), 1);
}

static void secrets_are_not_on_the_disk_in_the_clear(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    const struct fake_file *file = fake_disk_file(&desk->f, "accounts-1");

    assert_non_null(file);
    for (size_t i = 0; i + 6 <= file->count; i++)
        assert_memory_not_equal(file->bytes + i, "secret", 6);
}

/* Crashes after every disk operation of a change. Afterwards the accounts are either the old ones or the new ones. */
static void a_crash_at_any_step_leaves_the_old_or_the_new_version(void **state)
{
    struct desk *desk = *state;
    const struct dfs_auth_user bob = {.user = "bob", .password = "hunter2", .scope = "r:/"};
    bool done = false;

    add_ann(desk);
    for (unsigned steps = 0; !done; steps++) {
        done = true;
        (void)command(desk, DFS_AUTH_USER_REMOVE, "bob", NULL, NULL);
        fake_command(&desk->f, 1000, DFS_AUTH_USER_SET, &bob);
        for (unsigned i = 0; i < steps; i++)
            if (!fake_disk_one(&desk->f))
                break;
        done = fake_disk_pending(&desk->f, 0) == NULL;
        reboot(desk);
        assert_true(dfs_auth_is_ready(desk->auth));
        assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
        const enum dfs_status status = login_status(desk, "bob", "hunter2");

        assert_true(status == DFS_OK || status == DFS_LOGIN_FAILED);
        if (done)
            assert_int_equal(status, DFS_OK);
        fake_pass(&desk->f, 60 * DFS_SECONDS);
        assert_in_range(steps, 0, 20);
    }
}

static void put_over(struct desk *desk, const char *name, const void *bytes, size_t count)
{
    struct fake_file *file = fake_disk_file(&desk->f, name);

    if (file != NULL) {
        free(file->bytes);
        *file = (struct fake_file){.bytes = NULL};
    }
    fake_disk_put(&desk->f, name, bytes, count);
}

static void a_damaged_version_falls_back_to_the_one_before(void **state)
{
    struct desk *desk = *state;
    const struct fake_file *file;
    uint8_t bytes[4096];

    add_ann(desk);
    file = fake_disk_file(&desk->f, "accounts-1");
    memcpy(bytes, file->bytes, file->count);
    for (size_t cut = 0; cut < file->count; cut += 37) {
        put_over(desk, "accounts-2", bytes, cut);
        reboot(desk);
        assert_true(dfs_auth_is_ready(desk->auth));
        assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
    }
    bytes[5] ^= 1;
    put_over(desk, "accounts-2", bytes, file->count);
    reboot(desk);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
    /* it gets a higher version number than the damaged one */
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "bob", "x", "r:/"), DFS_OK);
    assert_non_null(fake_disk_file(&desk->f, "accounts-3"));
    assert_int_equal(fake_disk_count(&desk->f, "accounts-"), 1);
}

/* Returns the number of pieces in accounts-1. */
static size_t start_scrubbing(struct desk *desk)
{
    add_ann(desk);
    desk->config.presence_ns = DFS_SECONDS;
    desk->config.bounds.store_piece = 64;
    reboot(desk);
    return fake_disk_file(&desk->f, "accounts-1")->count / 64 + 1;
}

static void corrupt_files_are_rewritten_before_the_next_start(void **state)
{
    struct desk *desk = *state;
    const size_t pieces = start_scrubbing(desk);
    const size_t bytes = fake_disk_file(&desk->f, "accounts-1")->count;
    const size_t places[] = {0, bytes / 2, bytes - 1};
    char name[32];

    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        fake_pass(&desk->f, 3 * pieces * DFS_SECONDS);
        snprintf(name, sizeof name, "accounts-%zu", i + 1);
        assert_non_null(fake_disk_file(&desk->f, name)); /* an intact file stays */
        fake_disk_file(&desk->f, name)->bytes[places[i]] ^= 1;
        fake_pass(&desk->f, (2 * pieces + 2) * DFS_SECONDS);
        assert_null(fake_disk_file(&desk->f, name));
    }
    fake_disk_file(&desk->f, "keys-1")->bytes[9] ^= 1;
    fake_pass(&desk->f, 60 * DFS_SECONDS);
    reboot(desk);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
}

static void an_io_error_causes_a_rewrite_and_a_temporary_error_does_not(void **state)
{
    struct desk *desk = *state;

    (void)start_scrubbing(desk);
    fake_disk_fail(&desk->f, DFS_DISK_READ, 0, 4, DFS_UNAVAILABLE);
    fake_pass(&desk->f, 60 * DFS_SECONDS);
    assert_non_null(fake_disk_file(&desk->f, "accounts-1"));
    fake_disk_fail(&desk->f, DFS_DISK_READ, 0, 2, DFS_IO);
    fake_pass(&desk->f, 3 * DFS_SECONDS);
    assert_non_null(fake_disk_file(&desk->f, "accounts-2"));
    assert_non_null(fake_disk_file(&desk->f, "keys-2"));
}

static void a_save_during_a_scrub_is_not_reported_as_damage(void **state)
{
    struct desk *desk = *state;
    const size_t pieces = start_scrubbing(desk);
    const struct dfs_auth_user bob = {.user = "bob", .password = "x", .scope = "r:/"};

    fake_until(&desk->f, desk->f.mono + DFS_SECONDS, false);
    assert_true(fake_disk_one(&desk->f));
    /* Both versions may begin with the same piece, so the save overtakes the read of a later one. */
    while (strcmp(fake_disk_pending(&desk->f, 0)->name, "accounts-1") != 0 ||
           fake_disk_pending(&desk->f, 0)->op.offset == 0)
        assert_true(fake_disk_one(&desk->f));
    assert_int_equal(fake_disk_pending(&desk->f, 0)->op.verb, DFS_DISK_READ);
    fake_command(&desk->f, 999, DFS_AUTH_USER_SET, &bob);
    while (desk->answer.id != 999)
        fake_disk_nth(&desk->f, 1);
    fake_pass(&desk->f, 6 * pieces * DFS_SECONDS);
    assert_non_null(fake_disk_file(&desk->f, "accounts-2"));
}

/* The start ends with this failure, and nothing was written. */
static void expect_refused(struct desk *desk, enum dfs_status status, const char *remedy)
{
    const size_t files = fake_disk_count(&desk->f, "");
    const char *words = NULL;

    reboot(desk);
    assert_false(dfs_auth_is_ready(desk->auth));
    assert_int_equal(dfs_auth_failure(desk->auth, &words), status);
    assert_non_null(strstr(words, remedy));
    assert_int_equal(fake_disk_count(&desk->f, ""), files);
}

static void only_a_directory_of_its_own_is_served(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    fake_disk_put(&desk->f, "accounts-1.tmp-0a", "x", 1);
    desk->config.fresh_store = false;
    desk->config.cluster.bytes[0] ^= 1;
    expect_refused(desk, DFS_WRONG_CLUSTER, "another cluster");
    desk->config.cluster.bytes[0] ^= 1;
    reboot(desk);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);

    dfs_auth_free(desk->auth);
    fake_close(&desk->f);
    fake_init(&desk->f);
    desk->conn = 0;
    boot(desk);
    expect_refused(desk, DFS_BAD_CONFIG, "mount the disk");
    fake_disk_put(&desk->f, "journal-0000000001", "x", 1);
    desk->config.fresh_store = true;
    expect_refused(desk, DFS_WRONG_CLUSTER, "a metadata server, not to an auth server");
}

static void accounts_stay_when_they_are_read_again_without_their_disk(void **state)
{
    struct desk *desk = *state;
    struct fake_file *file;

    add_ann(desk);
    file = fake_disk_file(&desk->f, "accounts-1");
    free(file->bytes);
    *file = (struct fake_file){.bytes = NULL};
    assert_int_equal(command(desk, DFS_AUTH_RELOAD, NULL, NULL, NULL), DFS_IO);
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
}

static void auth_does_not_serve_if_all_versions_are_damaged(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    struct fake_file *file = fake_disk_file(&desk->f, "accounts-1");

    file->bytes[3] ^= 1;
    reboot(desk);
    assert_false(dfs_auth_is_ready(desk->auth));
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_UNAVAILABLE);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "bob", "x", "r:/"),
                     DFS_IO); /* writing would destroy files that can still be restored */
    assert_int_equal(command(desk, DFS_AUTH_USER_LIST, NULL, NULL, NULL), DFS_UNAVAILABLE);
    file->bytes[3] ^= 1;
    assert_int_equal(command(desk, DFS_AUTH_RELOAD, NULL, NULL, NULL), DFS_OK);
    assert_true(dfs_auth_is_ready(desk->auth));
    assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
}

static void a_change_that_the_disk_refuses_changes_nothing(void **state)
{
    static const enum dfs_disk_verb verbs[] = {DFS_DISK_CREATE, DFS_DISK_WRITE, DFS_DISK_SYNC, DFS_DISK_PUBLISH};
    struct desk *desk = *state;

    add_ann(desk);
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++) {
        fake_disk_fail(&desk->f, verbs[i], 0, 1, DFS_NO_SPACE);
        assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "other", NULL), DFS_NO_SPACE);
        assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
        assert_int_equal(fake_disk_count(&desk->f, "tmp"), 0);
    }
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "other", NULL), DFS_OK);
    assert_int_equal(login_status(desk, "ann", "other"), DFS_OK);
}

static void two_processes_that_change_at_once_lose_nothing(void **state)
{
    struct desk *desk = *state;
    const struct fake_file *file;
    uint8_t bytes[4096];

    add_ann(desk);
    file = fake_disk_file(&desk->f, "accounts-1");
    memcpy(bytes, file->bytes, file->count);
    fake_disk_put(&desk->f, "accounts-2", bytes, file->count); /* another process has written that version first */
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "bob", "x", "r:/"), DFS_EXISTS);
    fake_disk_run(&desk->f);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "bob", "x", "r:/"), DFS_OK);
    assert_non_null(fake_disk_file(&desk->f, "accounts-3"));
}

static void changes_are_queued_and_a_stop_waits_for_them(void **state)
{
    struct desk *desk = *state;
    char name[8];

    desk->answer.count = 0;
    for (unsigned i = 0; i < 5; i++) {
        const struct dfs_auth_user user = {.user = name, .password = "x", .scope = "r:/"};

        snprintf(name, sizeof name, "u%u", i);
        fake_command(&desk->f, 100 + i, DFS_AUTH_USER_SET, &user);
    }
    fake_command(&desk->f, 200, DFS_AUTH_STOP, NULL);
    assert_int_equal(desk->answer.count, 0);
    fake_disk_run(&desk->f);
    assert_int_equal(desk->answer.count, 6);
    assert_int_equal(desk->answer.id, 200);
    assert_false(dfs_auth_is_ready(desk->auth));
    fake_command(&desk->f, 201, DFS_AUTH_RELOAD, NULL);
    assert_int_equal(desk->answer.status, DFS_ABORTED);
    reboot(desk);
    assert_int_equal(command(desk, DFS_AUTH_USER_LIST, NULL, NULL, NULL), DFS_OK);
    assert_string_equal(desk->answer.users, "u0=r:/;u1=r:/;u2=r:/;u3=r:/;u4=r:/;");
}

static void a_list_waits_until_the_accounts_are_loaded(void **state)
{
    static const uint32_t codes[] = {DFS_AUTH_ACCESS_LIST, DFS_AUTH_USER_LIST};
    struct desk *desk = *state;

    add_ann(desk);
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        struct dfs_event start = {.kind = DFS_EV_START};

        fake_disk_crash(&desk->f);
        dfs_auth_free(desk->auth);
        desk->auth = dfs_auth_new(&desk->config, &desk->f.env);
        fake_attach(&desk->f, desk->auth, step);
        fake_step(&desk->f, &start);
        assert_false(dfs_auth_is_ready(desk->auth));
        assert_int_equal(command(desk, codes[i], NULL, NULL, NULL), DFS_OK);
    }
    assert_string_equal(desk->answer.users, "ann=rw:/home/ann;");
}

/* Before auth has read its disk, and after a stop command, it answers every request with UNAVAILABLE. */
static void requests_before_the_start_or_during_a_stop_are_refused(void **state)
{
    struct desk *desk = *state;
    const struct dfs_m_keys_get get = {.reserved = 0};
    const struct dfs_m_put_abort stray = {.epoch = 1};
    struct dfs_text token;

    add_ann(desk);
    token = keep(login(desk, "ann", "secret").body->token.token);
    for (unsigned late = 0; late < 2; late++) {
        struct fake_message keys;

        if (late == 0) {
            struct dfs_event start = {.kind = DFS_EV_START};

            fake_disk_crash(&desk->f);
            dfs_auth_free(desk->auth);
            desk->auth = dfs_auth_new(&desk->config, &desk->f.env);
            fake_attach(&desk->f, desk->auth, step);
            fake_step(&desk->f, &start); /* the disk has answered nothing yet */
        } else {
            fake_disk_run(&desk->f);
            assert_int_equal(login_status(desk, "ann", "secret"), DFS_OK);
            fake_command(&desk->f, 300, DFS_AUTH_STOP, NULL);
        }
        if (late == 0)
            desk->conn = fake_accept(&desk->f, &desk->bearer);
        assert_int_equal(login_status(desk, "ann", "secret"), DFS_UNAVAILABLE);
        assert_int_equal(refresh_status(desk, token), DFS_UNAVAILABLE);
        keys = ask(desk, DFS_MSG_KEYS_GET, &get);
        assert_int_equal(status_of(&keys), DFS_UNAVAILABLE);
        if (late == 0) { /* invalid messages close the connection then, too */
            fake_receive(&desk->f, desk->conn, 77, DFS_MSG_PUT_ABORT, &stray, NULL, 0);
            assert_true(fake_conn_of(&desk->f, desk->conn)->closed);
            desk->conn = fake_accept(&desk->f, &desk->bearer);
            fake_bytes(&desk->f, desk->conn, "GET / HTTP/1.1\r\n\r\n", 18, 18);
            assert_true(fake_conn_of(&desk->f, desk->conn)->closed);
            desk->conn = fake_accept(&desk->f, &desk->bearer);
        }
        fake_closed(&desk->f, desk->conn, DFS_OK);
        desk->conn = 0;
    }
}

static void bad_names_passwords_and_scopes_are_refused_with_a_reason(void **state)
{
    struct desk *desk = *state;
    char long_name[80] = "";

    memset(long_name, 'a', 65);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "", "x", "r:/"), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "a b", "x", "r:/"), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, long_name, "x", "r:/"), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "", "r:/"), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "x", "r:home"), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", "x", NULL), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "ann", NULL, "r:/"), DFS_BAD_REQUEST);
    assert_int_equal(command(desk, 99, NULL, NULL, NULL), DFS_BAD_USAGE);
}

static void silent_peers_are_closed_and_too_many_refused(void **state)
{
    struct desk *desk = *state;
    dfs_conn conns[16];

    for (size_t i = 0; i < 16; i++)
        conns[i] = fake_accept(&desk->f, &desk->bearer);
    assert_true(fake_conn_of(&desk->f, fake_accept(&desk->f, &desk->bearer))->closed);
    fake_pass(&desk->f, 4 * DFS_SECONDS);
    fake_bytes(&desk->f, conns[3], "\0\0\0", 3, 1); /* half a header gives no EV_RECV, so the peer counts as silent */
    fake_pass(&desk->f, 2 * DFS_SECONDS);
    for (size_t i = 0; i < 16; i++)
        assert_true(fake_conn_of(&desk->f, conns[i])->closed);
    assert_false(fake_conn_of(&desk->f, fake_accept(&desk->f, &desk->bearer))->closed);
}

static void invalid_messages_close_the_connection(void **state)
{
    struct desk *desk = *state;
    const struct dfs_m_list list = {.limit = 1};
    dfs_conn conn = fake_accept(&desk->f, &desk->bearer);

    fake_bytes(&desk->f, conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n", 27, 27);
    assert_true(fake_conn_of(&desk->f, conn)->closed);
    conn = fake_accept(&desk->f, &desk->bearer);
    fake_receive(&desk->f, conn, 1, DFS_MSG_LIST, &list, NULL, 0);
    const struct fake_message m = fake_expect(&desk->f, conn, DFS_MSG_STATUS);

    assert_int_equal(m.body->status.status, DFS_BAD_REQUEST);
    assert_true(fake_conn_of(&desk->f, conn)->closed);
}

static uint64_t metric(const struct desk *desk, const char *wanted);

static void events_are_counted_in_metrics(void **state)
{
    struct desk *desk = *state;

    add_ann(desk);
    (void)login_status(desk, "ann", "secret");
    (void)login_status(desk, "ann", "guess");
    assert_int_equal(metric(desk, "logins"), 1);
    assert_int_equal(metric(desk, "logins_failed"), 1);
    assert_int_equal(metric(desk, "accounts"), 1);
    assert_int_equal(metric(desk, "keys"), 1);
}

struct wanted {
    const char *name;
    uint64_t value;
};

static void emit(void *ctx, const char *name, const char *help, uint64_t value)
{
    struct wanted *wanted = ctx;

    assert_int_not_equal(strlen(help), 0);
    if (strcmp(name, wanted->name) == 0)
        wanted->value = value;
}

static uint64_t metric(const struct desk *desk, const char *name)
{
    struct wanted wanted = {.name = name, .value = UINT64_MAX};

    dfs_auth_metrics(desk->auth, emit, &wanted);
    return wanted.value;
}

/* A text of `bytes` in which JSON has to escape nearly every character. */
static void fill_with_quotes(char *text, const char *prefix, size_t bytes)
{
    memset(text, '"', bytes);
    text[bytes] = '\0';
    memcpy(text, prefix, strlen(prefix));
}

static void the_most_accounts_with_the_longest_texts_survive_a_restart(void **state)
{
    static const uint8_t salt[DFS_SALT_BYTES];
    struct desk *desk = *state;
    char user[DFS_USER_BYTES_MAX + 1];
    char password[DFS_PASSWORD_BYTES_MAX + 1];
    char scope[DFS_SCOPE_BYTES_MAX + 1];
    struct dfs_claims claims;
    const char *words;

    fill_with_quotes(password, "", DFS_PASSWORD_BYTES_MAX);
    fill_with_quotes(scope, "rw:/", DFS_SCOPE_BYTES_MAX);
    for (unsigned i = 0; i < DFS_ACCOUNTS_MAX - 1; i++) { /* as commands, each would rewrite the file */
        (void)snprintf(user, sizeof user, "%064u", i);
        assert_int_equal(dfs_accounts_set(&desk->auth->registry.accounts, user, password, scope, 0, 2, salt, 1, &words),
                         DFS_OK);
    }
    memset(user, 'z', DFS_USER_BYTES_MAX);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, user, password, scope), DFS_OK);
    assert_int_equal(command(desk, DFS_AUTH_USER_SET, "one-more", "secret", "r:/"), DFS_TOO_LARGE);
    reboot(desk);
    assert_int_equal(desk->auth->registry.accounts.count, DFS_ACCOUNTS_MAX);
    fake_pass(&desk->f, 2 * DFS_SECONDS);
    const struct fake_message m = login(desk, user, password);

    assert_int_equal(m.number, DFS_MSG_TOKEN);
    assert_int_equal(checked(desk, keep(m.body->token.token), &claims), DFS_OK);
    assert_string_equal(claims.scope, scope);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
#define STORY(name) cmocka_unit_test_setup_teardown(name, open_desk, close_desk)
        STORY(the_first_start_makes_a_key_and_has_no_users),
        STORY(a_login_gives_a_token_that_servers_accept),
        STORY(wrong_user_wrong_password_and_no_certificate_get_nothing),
        STORY(guessing_is_limited_and_good_logins_are_not),
        STORY(a_stranger_locks_nobody_out),
        STORY(logins_and_changes_are_audited),
        STORY(one_address_cannot_guess_for_all_users),
        STORY(a_token_is_renewed_only_for_its_owner),
        STORY(a_removed_user_or_a_new_password_ends_the_renewals),
        STORY(revocation_separates_old_and_new_tokens_if_the_clock_stands_or_steps_back),
        STORY(a_join_token_admits_data_servers_and_nothing_else),
        STORY(a_wrong_clock_erases_no_account),
        STORY(an_identity_is_reissued_only_to_a_listed_server),
        STORY(a_node_renews_its_own_certificate_only),
        STORY(a_kept_login_needs_no_password_for_its_time),
        STORY(a_logout_or_a_new_password_ends_kept_logins),
        STORY(keys_are_for_nodes_only),
        STORY(a_rotation_refuses_no_valid_token),
        STORY(a_key_that_was_rotated_out_renews_nothing_after_its_time),
        STORY(a_key_that_was_replaced_counts_for_nothing_at_once),
        STORY(accounts_and_keys_survive_a_restart),
        STORY(secrets_are_not_on_the_disk_in_the_clear),
        STORY(a_crash_at_any_step_leaves_the_old_or_the_new_version),
        STORY(a_damaged_version_falls_back_to_the_one_before),
        STORY(corrupt_files_are_rewritten_before_the_next_start),
        STORY(an_io_error_causes_a_rewrite_and_a_temporary_error_does_not),
        STORY(a_save_during_a_scrub_is_not_reported_as_damage),
        STORY(auth_does_not_serve_if_all_versions_are_damaged),
        STORY(only_a_directory_of_its_own_is_served),
        STORY(accounts_stay_when_they_are_read_again_without_their_disk),
        STORY(a_change_that_the_disk_refuses_changes_nothing),
        STORY(two_processes_that_change_at_once_lose_nothing),
        STORY(changes_are_queued_and_a_stop_waits_for_them),
        STORY(a_list_waits_until_the_accounts_are_loaded),
        STORY(requests_before_the_start_or_during_a_stop_are_refused),
        STORY(bad_names_passwords_and_scopes_are_refused_with_a_reason),
        STORY(silent_peers_are_closed_and_too_many_refused),
        STORY(invalid_messages_close_the_connection),
        STORY(events_are_counted_in_metrics),
        STORY(the_most_accounts_with_the_longest_texts_survive_a_restart),
#undef STORY
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
