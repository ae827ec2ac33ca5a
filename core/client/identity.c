/* Logins, refreshes, and the token that they bring. */
#include "core/client/identity.h"

#include "core/auth/token.h"
#include "core/base/assert.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/env/trace.h"

#include <stdio.h>
#include <string.h>

/* Between two refreshes that auth did not answer. Each of them has tried several times. A refused request does not wait for this. */
#define REFRESH_PAUSE_NS (30 * DFS_SECONDS)
#define REFUSED_PAUSE_MAX_NS (900 * DFS_SECONDS)

struct login {
    struct client_command base;
    struct client_identity *identity;
    struct dfs_list queue;          /* identity->logins */
    uint32_t ask;                   /* DFS_MSG_LOGIN, DFS_MSG_KEEP or DFS_MSG_ACCESS_KEY */
    char *user;                     /* LOGIN; or the ID of the access key */
    char *password;                 /* LOGIN */
    bool has_renewed;               /* ACCESS_KEY: it has had its one renewal of the client's token */
    struct dfs_m_access_key lookup; /* lent to `auth` */
};

static void login_free(struct login *login)
{
    dfs_list_remove(&login->queue);
    dfs_free(login->user);
    dfs_wipe(login->password, strlen(login->password));
    dfs_free(login->password);
    dfs_free(login);
}

static struct login *login_first(struct client_identity *identity)
{
    struct dfs_list *first = dfs_list_first(&identity->logins);

    return first == NULL ? NULL : dfs_container_of(first, struct login, queue);
}

static bool is_looking_up(struct client_identity *identity)
{
    return identity->login_running && login_first(identity)->ask == DFS_MSG_ACCESS_KEY;
}

/* An ACCESS_KEY that is under way goes back to waiting. */
static void lookup_stop(struct client_identity *identity)
{
    if (!is_looking_up(identity))
        return;
    identity->login_running = false;
    dfs_auth_client_close(&identity->auth);
}

static void set_timer(struct client_identity *identity)
{
    DFS_ASSERT(!identity->login_running || !identity->refresh_running);
    if (is_looking_up(identity))
        dfs_client_timer_set(&identity->timer, dfs_time_min(identity->auth.deadline, identity->refresh_at));
    else if (identity->login_running || identity->refresh_running)
        dfs_client_timer_set(&identity->timer, identity->auth.deadline);
    else
        dfs_client_timer_set(&identity->timer, identity->refresh_at);
}

/* The token --------------------------------------------------------------------------------------------------------------- */

static bool is_same_token(const struct client_identity *identity, const char *token, size_t count)
{
    return identity->token_count == count && memcmp(identity->token, token, count) == 0;
}

/* When half of the rest of the token's life has passed. DFS_NEVER: it has ended, and a server will say so if that is true. */
static dfs_time_ns half_life(const struct client_identity *identity)
{
    const dfs_time_ns now = identity->clock->now;

    return identity->renewable && identity->ends_at > now ? now + (identity->ends_at - now) / 2 : DFS_NEVER;
}

/* For how long the token is still good. Our wall clock may be wrong, so it is asked only where nothing else says it. */
static dfs_duration_ns rest_of_life(const struct client_identity *identity, uint64_t expires_s, bool is_new)
{
    const dfs_wall_ns end = expires_s > DFS_NEVER / DFS_SECONDS ? DFS_NEVER : expires_s * DFS_SECONDS;
    const dfs_duration_ns by_wall = end > identity->clock->wall ? end - identity->clock->wall : 0;
    const dfs_duration_ns life = dfs_token_life_s(identity->token) * DFS_SECONDS;

    return life > 0 && (is_new || by_wall > life) ? life : by_wall;
}

/* `expires_s` 0: not known, so the token is not renewed. `is_new`: auth has made it just now. */
static void adopt(struct client_identity *identity, const char *token, size_t count, uint64_t expires_s, bool is_new)
{
    DFS_ASSERT(count <= DFS_TOKEN_BYTES_MAX);
    memcpy(identity->token, token, count);
    identity->token[count] = '\0';
    identity->token_count = (uint32_t)count;
    identity->serial++;
    identity->refusal = DFS_OK;
    identity->renewable = expires_s != 0;
    identity->ends_at = dfs_time_add(identity->clock->now, rest_of_life(identity, expires_s, is_new));
    identity->refresh_at = half_life(identity);
}

bool dfs_client_identity_is_pending(const struct client_identity *identity)
{
    return identity->token_count == 0 &&
           (identity->login_running || identity->refresh_running || !dfs_list_empty(&identity->logins));
}

/* Whether the host has a password other than the refused one. If so, copies it to `ret_secret` unless that is NULL. */
static bool find_new_password(const struct client_relogin *relogin, char *ret_secret)
{
    char password[sizeof relogin->secret] = "";
    const bool is_new = relogin->reread != NULL && relogin->reread(relogin->source, password) &&
                        strcmp(password, relogin->secret) != 0 &&
                        dfs_client_login_fault(relogin->user, password) == NULL;

    if (is_new && ret_secret != NULL)
        memcpy(ret_secret, password, sizeof password);
    dfs_wipe(password, sizeof password);
    return is_new;
}

static void forget_relogin(struct client_relogin *relogin)
{
    dfs_free(relogin->source);
    dfs_wipe(relogin, sizeof *relogin);
}

bool dfs_client_identity_can_login(const struct client_identity *identity)
{
    const struct client_relogin *relogin = &identity->relogin;

    return relogin->user[0] != '\0' && (!relogin->is_paused || find_new_password(relogin, NULL));
}

/* Asking auth --------------------------------------------------------------------------------------------------------------- */

/* Auth knows the account by its token. */
static void keep_start(struct client_identity *identity, dfs_time_ns give_up_at)
{
    identity->keep = (struct dfs_m_keep){.token = {.at = identity->token, .count = identity->token_count}};
    dfs_auth_client_ask(&identity->auth, DFS_MSG_KEEP, &identity->keep, identity->clock->now, give_up_at);
}

static void refresh_start(struct client_identity *identity);

/* Starts the one renewal that an ACCESS_KEY may cause. false: it has had it, or none is possible. */
static bool lookup_renew(struct client_identity *identity, struct login *login)
{
    if (login->has_renewed || (!identity->renewable && !dfs_client_identity_can_login(identity)))
        return false;
    login->has_renewed = true;
    refresh_start(identity);
    return true;
}

static void lookup_start(struct client_identity *identity, struct login *login)
{
    const dfs_time_ns now = identity->clock->now;

    login->lookup.token = (struct dfs_text){.at = identity->token, .count = identity->token_count};
    identity->login_running = true;
    dfs_auth_client_ask(&identity->auth, DFS_MSG_ACCESS_KEY, &login->lookup, now,
                        dfs_time_add(now, identity->config->request_timeout_ns));
}

static void start_next(struct client_identity *identity)
{
    struct login *login = identity->login_running || identity->refresh_running ? NULL : login_first(identity);

    if (login != NULL && login->ask == DFS_MSG_ACCESS_KEY) {
        lookup_start(identity, login);
    } else if (login != NULL) {
        const dfs_time_ns give_up_at = dfs_time_add(identity->clock->now, dfs_client_unreached_ns(identity->config));
        const bool keeps = login->ask == DFS_MSG_KEEP;

        if (keeps)
            keep_start(identity, give_up_at);
        identity->login_running = keeps || dfs_auth_client_login(&identity->auth, login->user, login->password,
                                                                 identity->clock->now, give_up_at) == DFS_OK;
        DFS_ASSERT(identity->login_running); /* dfs_client_identity_login has checked its texts */
    }
    set_timer(identity);
}

static void take_credential(struct client_identity *identity, const struct dfs_m_kept *m)
{
    struct client_relogin *relogin = &identity->relogin;

    if (!relogin->is_credential)
        return;
    dfs_wipe(relogin->secret, sizeof relogin->secret);
    memcpy(relogin->secret, m->credential.at, m->credential.count);
}

static void lookup_ended(struct client_identity *identity, const struct dfs_auth_client_answer *answer)
{
    struct login *login = login_first(identity);
    struct dfs_client_result result = {.status = answer->status, .retry_after_ns = answer->retry_after_ns};
    char host[DFS_HOST_TEXT_BYTES];
    char words[CLIENT_WORDS_BYTES];

    if (dfs_client_is_about_token(answer->status) && lookup_renew(identity, login))
        return;
    identity->login_running = false;
    if (answer->status == DFS_OK && answer->number == DFS_MSG_ACCESS_KEY_DONE) {
        result.number = answer->number;
        result.message = answer->body;
        result.words = "access key found";
    } else if (answer->status == DFS_TOKEN_MISSING && identity->refusal != DFS_OK) {
        result.status = identity->refusal;
        result.words = dfs_client_say(words, "login at %s: %s", identity->refusal_host, identity->refusal_words);
    } else {
        result.status = answer->status == DFS_OK ? DFS_BAD_REQUEST : answer->status;
        const char *text = answer->words_count > 0 ? answer->words : dfs_status_words(result.status);
        const size_t count = answer->words_count > 0 ? answer->words_count : strlen(text);

        (void)dfs_finder_host(&identity->auth.finder, host);
        result.words = dfs_client_say(words, "access key request at %s: %.*s", host, (int)count, text);
    }
    dfs_client_command_end(&login->base, &result);
    login_free(login);
    if (identity->token_count == 0) /* connections have waited for the queue */
        identity->changed(identity, CLIENT_LOGIN_GIVEN_UP);
}

static void login_ended(struct client_identity *identity, const struct dfs_auth_client_answer *answer)
{
    struct login *login = login_first(identity);
    struct dfs_client_result result = {.status = answer->status, .retry_after_ns = answer->retry_after_ns};
    char host[DFS_HOST_TEXT_BYTES];
    char words[CLIENT_WORDS_BYTES];

    DFS_ASSERT(login != NULL);
    const bool keeps = login->ask == DFS_MSG_KEEP;

    identity->login_running = false;
    (void)dfs_finder_host(&identity->auth.finder, host);
    if (answer->status == DFS_OK && keeps && answer->number == DFS_MSG_KEPT) {
        take_credential(identity, answer->body);
        result.number = DFS_MSG_KEPT;
        result.message = answer->body;
        result.words = "refresh credential issued";
    } else if (answer->status == DFS_OK && (keeps || answer->token == NULL)) {
        result.status = DFS_BAD_REQUEST;
        result.words = "unexpected response from the auth server; check that the dfs versions are compatible";
    } else if (answer->status == DFS_OK) {
        const struct dfs_m_token *m = answer->token;

        adopt(identity, m->token.at, m->token.count, m->expires_s, true);
        result.number = DFS_MSG_TOKEN;
        result.message = m;
        result.words = dfs_client_say(words, "logged in as %s", login->user);
    } else {
        const char *text = answer->words_count > 0 ? answer->words : dfs_status_words(answer->status);
        const size_t count = answer->words_count > 0 ? answer->words_count : strlen(text);

        const bool none_answers =
            answer->unanswered && dfs_finder_has_others(&identity->auth.finder); /* `text` names them all */

        result.words = dfs_client_say(
            words, "login%s%s%s%s: %.*s%s", keeps ? "" : " as ", login->user, none_answers ? "" : " at ",
            none_answers ? "" : host, (int)count, text,
            answer->unanswered ? "; start dfs-auth there; if it is running, check its log and the network" : "");
    }
    const bool is_renewed = result.number == DFS_MSG_TOKEN;

    dfs_client_command_end(&login->base, &result);
    login_free(login);
    identity->changed(identity, is_renewed ? CLIENT_TOKEN_RENEWED : CLIENT_LOGIN_GIVEN_UP);
}

/* Asks auth for a new token in place of the one that it does not renew. */
static void relogin_start(struct client_identity *identity)
{
    struct client_relogin *relogin = &identity->relogin;
    const dfs_time_ns now = identity->clock->now;
    const dfs_time_ns give_up_at = dfs_time_add(now, dfs_client_unreached_ns(identity->config));

    identity->relogin_running = true;
    if (relogin->is_paused && find_new_password(relogin, relogin->secret))
        relogin->is_paused = false;
    if (relogin->is_credential) {
        relogin->ask =
            (struct dfs_m_login_again){.user = dfs_text_of(relogin->user), .credential = dfs_text_of(relogin->secret)};
        dfs_auth_client_ask(&identity->auth, DFS_MSG_LOGIN_AGAIN, &relogin->ask, now, give_up_at);
    } else {
        const enum dfs_status status =
            dfs_auth_client_login(&identity->auth, relogin->user, relogin->secret, now, give_up_at);

        DFS_ASSERT(status == DFS_OK); /* its buffers have the limits of a login */
    }
}

/* Drops the token that auth does not renew. */
static void refused(struct client_identity *identity, enum dfs_status status, const char *words, size_t words_count)
{
    adopt(identity, "", 0, 0, false);
    identity->refusal = status;
    (void)dfs_finder_host(&identity->auth.finder, identity->refusal_host);
    (void)snprintf(identity->refusal_words, sizeof identity->refusal_words, "%.*s", (int)words_count, words);
}

static void relogin_failed(struct client_identity *identity, const struct dfs_auth_client_answer *answer)
{
    struct client_relogin *relogin = &identity->relogin;
    const bool is_final = !answer->unanswered && answer->status != DFS_RATE_LIMITED;
    char words[CLIENT_WORDS_BYTES] = "cannot renew the login: the auth server is unreachable or busy; retrying";

    identity->is_undecided = !is_final;
    if (is_final && !relogin->is_credential && relogin->source != NULL)
        dfs_client_say(words, "the auth server rejected the password in %.300s; write the current one there",
                       relogin->source);
    else if (is_final)
        dfs_client_say(words, "the auth server rejected the saved login; log in again with: dfs login USER");
    dfs_trace_note(identity->env, answer->status, words);
    if (is_final || identity->token_count == 0)
        refused(identity, answer->status, answer->words, answer->words_count);
    if (!is_final) {
        identity->refresh_at = dfs_time_add(identity->clock->now, REFRESH_PAUSE_NS);
    } else if (relogin->is_credential) {
        relogin->is_paused = true;
        relogin->pause_ns = dfs_time_min(dfs_time_max(2 * relogin->pause_ns, REFRESH_PAUSE_NS), REFUSED_PAUSE_MAX_NS);
        identity->refresh_at = dfs_time_add(identity->clock->now, relogin->pause_ns);
    } else if (relogin->reread != NULL) {
        relogin->is_paused = true;
    } else {
        forget_relogin(relogin);
    }
    identity->changed(identity, CLIENT_LOGIN_GIVEN_UP);
}

static void refresh_ended(struct client_identity *identity, const struct dfs_auth_client_answer *answer)
{
    const dfs_time_ns now = identity->clock->now;
    const bool was_relogin = identity->relogin_running;

    identity->relogin_running = false;
    identity->is_undecided = answer->status != DFS_OK && !dfs_client_is_about_token(answer->status);
    if (was_relogin
            ? answer->status == DFS_LOGIN_FAILED && find_new_password(&identity->relogin, identity->relogin.secret)
            : dfs_client_is_about_token(answer->status) && dfs_client_identity_can_login(identity)) {
        dfs_auth_client_close(&identity->auth);
        relogin_start(identity);
        return;
    }
    identity->refresh_running = false;
    if (was_relogin && answer->status != DFS_OK) {
        relogin_failed(identity, answer);
        return;
    }
    if (answer->status == DFS_OK) {
        const struct dfs_m_token *m = answer->token;

        identity->relogin.pause_ns = 0;
        adopt(identity, m->token.at, m->token.count, m->expires_s, true);
        identity->changed(identity, CLIENT_TOKEN_RENEWED);
        return;
    }
    dfs_trace_note(identity->env, answer->status, "cannot renew the token");
    if (dfs_client_is_about_token(answer->status)) {
        const char *words = dfs_status_words(answer->status);

        refused(identity, answer->status, words, strlen(words));
        identity->changed(identity, CLIENT_TOKEN_REPLACED);
        return;
    }
    identity->refresh_at = dfs_time_add(now, REFRESH_PAUSE_NS);
    if (identity->refresh_at > dfs_time_add(identity->ends_at, DFS_TOKEN_LATE_S * DFS_SECONDS) &&
        !dfs_client_identity_can_login(identity))
        identity->refresh_at = DFS_NEVER; /* auth renews it no more */
}

static void ended(struct client_identity *identity, const struct dfs_auth_client_answer *answer)
{
    if (is_looking_up(identity))
        lookup_ended(identity, answer);
    else if (identity->login_running)
        login_ended(identity, answer);
    else if (identity->refresh_running)
        refresh_ended(identity, answer);
    if (!identity->refresh_running)
        dfs_auth_client_close(&identity->auth); /* only now: the answer's texts are in its connection */
    start_next(identity);
}

void dfs_client_identity_on_event(struct client_identity *identity, const struct dfs_event *event)
{
    struct dfs_auth_client_answer answer;

    if (dfs_auth_client_step(&identity->auth, event, identity->clock->now, &answer))
        ended(identity, &answer);
    else
        set_timer(identity);
}

static void refresh_start(struct client_identity *identity)
{
    lookup_stop(identity);
    DFS_ASSERT(!identity->login_running && !identity->refresh_running);
    identity->refresh_at = DFS_NEVER;
    identity->refresh_running = true;
    identity->refreshes++;
    if (!identity->renewable && dfs_client_identity_can_login(identity)) {
        relogin_start(identity);
        return;
    }
    dfs_auth_client_refresh(&identity->auth, identity->token, identity->token_count, identity->clock->now,
                            dfs_time_add(identity->clock->now, identity->config->request_timeout_ns));
}

bool dfs_client_identity_renew(struct client_identity *identity, uint64_t *refresh)
{
    if (identity->login_running && !is_looking_up(identity))
        return true;
    const bool is_running = identity->refresh_running && *refresh == identity->refreshes;
    const bool persists = identity->is_undecided && dfs_client_commands_are_hard(identity->commands);

    if ((!identity->renewable && !dfs_client_identity_can_login(identity)) ||
        (*refresh != 0 && !is_running && !persists))
        return false;
    if (!identity->refresh_running) {
        refresh_start(identity);
        set_timer(identity);
    }
    *refresh = identity->refreshes;
    return true;
}

bool dfs_client_identity_renew_if_over(struct client_identity *identity)
{
    const bool is_over = identity->renewable && identity->clock->now >= identity->ends_at;
    uint64_t refresh = 0;

    return identity->refresh_running || (is_over && dfs_client_identity_renew(identity, &refresh));
}

static void on_timer(struct client_timer *timer)
{
    struct client_identity *identity = dfs_container_of(timer, struct client_identity, timer);
    struct dfs_auth_client_answer answer;

    if (identity->clock->now >= identity->refresh_at)
        lookup_stop(identity);
    if (identity->login_running || identity->refresh_running) {
        if (dfs_auth_client_step(&identity->auth, NULL, identity->clock->now, &answer)) {
            ended(identity, &answer);
            return;
        }
    } else if (identity->clock->now >= identity->refresh_at) {
        identity->relogin.is_paused = false;
        refresh_start(identity);
    }
    set_timer(identity);
}

static void refresh_stop(struct client_identity *identity)
{
    if (!identity->refresh_running)
        return;
    identity->refresh_running = false;
    identity->relogin_running = false;
    dfs_auth_client_close(&identity->auth);
}

void dfs_client_identity_disconnect(struct client_identity *identity)
{
    if (!identity->refresh_running)
        return;
    refresh_stop(identity);
    identity->refresh_at = half_life(identity); /* the token may be needed again */
    start_next(identity);
}

/* The LOGIN command ------------------------------------------------------------------------------------------------------------ */

static bool is_running(const struct login *login)
{
    return login->identity->login_running && login == login_first(login->identity);
}

static void login_fail(struct client_command *command, enum dfs_status status, const char *words)
{
    struct login *login = dfs_container_of(command, struct login, base);
    struct client_identity *identity = login->identity;
    const struct dfs_client_result result = {.status = status, .words = words};

    if (is_running(login)) {
        identity->login_running = false;
        dfs_auth_client_close(&identity->auth);
    }
    dfs_client_command_end(command, &result);
    login_free(login);
    start_next(identity);
    identity->changed(identity, CLIENT_LOGIN_GIVEN_UP);
}

static void login_drop(struct client_command *command)
{
    struct login *login = dfs_container_of(command, struct login, base);

    dfs_client_command_forget(command);
    login_free(login);
}

/* The auth client gives up the login that is under way, because it knows the reason. The command's time-out is for those behind it. */
static bool login_has_timeout(struct client_command *command)
{
    return is_running(dfs_container_of(command, struct login, base));
}

static const struct client_command_kind login_kind = {
    .name = "login", .fail = login_fail, .waits_for_host = login_has_timeout, .drop = login_drop};

static struct login *login_new(struct client_identity *identity, uint64_t id, const struct dfs_client_login *wanted,
                               uint32_t ask)
{
    struct login *login = dfs_alloc_zero(sizeof *login);

    dfs_client_command_init(identity->commands, &login->base, &login_kind, id);
    login->identity = identity;
    login->ask = ask;
    login->user = dfs_client_copy_text(wanted->user);
    login->password = dfs_client_copy_text(wanted->password);
    return login;
}

static void queue(struct login *login)
{
    dfs_list_push(&login->identity->logins, &login->queue);
    start_next(login->identity);
}

void dfs_client_identity_login(struct client_identity *identity, uint64_t id, const struct dfs_client_login *wanted)
{
    const char *fault = dfs_client_login_fault(wanted->user, wanted->password);

    if (fault != NULL)
        dfs_client_answer(identity->commands, id, DFS_LOGIN_FAILED, fault);
    else
        queue(login_new(identity, id, wanted, DFS_MSG_LOGIN));
}

void dfs_client_identity_keep(struct client_identity *identity, uint64_t id)
{
    static const struct dfs_client_login none = {.user = "", .password = ""};

    queue(login_new(identity, id, &none, DFS_MSG_KEEP));
}

void dfs_client_identity_access_key(struct client_identity *identity, uint64_t id,
                                    const struct dfs_client_access_key *wanted)
{
    const struct dfs_client_login key = {.user = wanted->key, .password = ""};

    if (strlen(wanted->key) > DFS_ACCESS_KEY_BYTES_MAX) {
        dfs_client_answer(identity->commands, id, DFS_NOT_FOUND, "no access key has an ID of more than 128 bytes");
        return;
    }
    struct login *login = login_new(identity, id, &key, DFS_MSG_ACCESS_KEY);
    const struct dfs_text modes = dfs_text_of(!wanted->writes ? "r" : wanted->reads ? "rw" : "w");

    if (wanted->author != 0)
        login->lookup =
            (struct dfs_m_access_key){.author = wanted->author, .bucket = dfs_text_of(login->user), .modes = modes};
    else
        login->lookup.key = dfs_text_of(login->user);
    queue(login);
}

/* SET_TOKEN ------------------------------------------------------------------------------------------------------------------------ */

static void set_relogin(struct client_identity *identity, const struct dfs_client_token *wanted)
{
    struct client_relogin *relogin = &identity->relogin;

    forget_relogin(relogin);
    if (wanted->user == NULL || dfs_client_login_fault(wanted->user, wanted->secret) != NULL ||
        (wanted->is_credential && strlen(wanted->secret) > DFS_CREDENTIAL_BYTES_MAX))
        return;
    memcpy(relogin->user, wanted->user, strlen(wanted->user) + 1);
    memcpy(relogin->secret, wanted->secret, strlen(wanted->secret) + 1);
    relogin->is_credential = wanted->is_credential;
    if (wanted->reread != NULL && !wanted->is_credential) {
        relogin->reread = wanted->reread;
        relogin->source = dfs_client_copy_text(wanted->source);
    }
}

void dfs_client_identity_set(struct client_identity *identity, const struct dfs_client_token *wanted)
{
    const size_t count = strlen(wanted->token);

    set_relogin(identity, wanted);

    if (count > DFS_TOKEN_BYTES_MAX) /* no server takes such a token: with none at all they answer TOKEN_MISSING */
        adopt(identity, "", 0, 0, false);
    else if (!is_same_token(identity, wanted->token, count))
        adopt(identity, wanted->token, count, wanted->expires_s, false);
    else if (count > 0 || !dfs_client_identity_can_login(identity))
        return;
    refresh_stop(identity); /* of the token before */
    lookup_stop(identity);
    start_next(identity);
    if (identity->token_count == 0 && (!identity->login_running || is_looking_up(identity)) &&
        dfs_client_identity_can_login(identity)) {
        refresh_start(identity);
        set_timer(identity);
    }
    identity->changed(identity,
                      wanted->is_renewal && identity->token_count > 0 ? CLIENT_TOKEN_RENEWED : CLIENT_TOKEN_REPLACED);
}

/* Begin and end ---------------------------------------------------------------------------------------------------------------------- */

void dfs_client_identity_init(struct client_identity *identity, const struct dfs_env *env,
                              const struct dfs_client_config *config, struct client_clock *clock,
                              struct client_commands *commands, struct dfs_links *links,
                              void (*changed)(struct client_identity *, enum client_identity_change))
{
    identity->env = env;
    identity->config = config;
    identity->clock = clock;
    identity->commands = commands;
    identity->changed = changed;
    dfs_list_init(&identity->logins);
    dfs_client_timer_init(&identity->timer, clock, on_timer);
    identity->refresh_at = DFS_NEVER;
    dfs_auth_client_init(&identity->auth, env, links, &config->auth, config->request_timeout_ns, identity);
    dfs_auth_client_others(&identity->auth, config->auth_name, &config->auth_others);
}

void dfs_client_identity_close(struct client_identity *identity)
{
    DFS_ASSERT(dfs_list_empty(&identity->logins));
    dfs_client_timer_stop(&identity->timer);
    dfs_link_closed(&identity->auth.link);
    dfs_wipe(identity->token, sizeof identity->token);
    forget_relogin(&identity->relogin);
    dfs_wipe(identity->auth.secret, sizeof identity->auth.secret);
}
