/* One request to auth, repeated until it is answered or given up. */
#include "core/auth/auth_client.h"

#include "core/base/assert.h"
#include "core/base/mac.h"
#include "core/env/trace.h"

#include <stdio.h>
#include <string.h>

/* Between two tries: doubled each time, and up to as much again at random, so that a thousand clients do not return at the same moment. */
#define BACK_OFF_FIRST_NS (100 * DFS_MILLISECONDS)
#define BACK_OFF_DOUBLINGS_MAX 4

static const char *const phase_names[] = {
#define X(name) #name,
    DFS_AUTH_CLIENT_PHASES(X)
#undef X
};

#define TO(phase) (1u << DFS_AUTH_CLIENT_##phase)
static const uint32_t phase_edges[DFS_AUTH_CLIENT_PHASE_COUNT] = {
    [DFS_AUTH_CLIENT_IDLE] = TO(ASKING),
    [DFS_AUTH_CLIENT_ASKING] = TO(WAITING) | TO(IDLE),
    [DFS_AUTH_CLIENT_WAITING] = TO(ASKING) | TO(IDLE),
};
static const struct dfs_path paths[] = {
    {DFS_AUTH_CLIENT_IDLE, "command", TO(ASKING)},
    {DFS_AUTH_CLIENT_ASKING, "token", TO(IDLE)},
    {DFS_AUTH_CLIENT_ASKING, "status bad timeout closed", TO(IDLE) | TO(WAITING)},
    {DFS_AUTH_CLIENT_ASKING, "command", TO(IDLE)},
    {DFS_AUTH_CLIENT_WAITING, "timeout", TO(ASKING)},
    {DFS_AUTH_CLIENT_WAITING, "command", TO(IDLE)},
};
#undef TO

const struct dfs_gate dfs_auth_client_gate = {"login",
                                              phase_names,
                                              phase_edges,
                                              DFS_AUTH_CLIENT_PHASE_COUNT,
                                              "the login to the auth server",
                                              DFS_GATE_PATHS(paths)};

void dfs_auth_client_init(struct dfs_auth_client *client, const struct dfs_env *env, struct dfs_links *links,
                          const struct dfs_addr *auth, dfs_duration_ns timeout_ns, void *user)
{
    static const struct dfs_others none = {.count = 0};

    memset(client, 0, sizeof *client);
    client->env = env;
    client->links = links;
    client->auth = *auth;
    client->timeout_ns = timeout_ns;
    client->user = user;
    client->deadline = DFS_NEVER;
    dfs_finder_init(&client->finder, &client->auth, "", &none);
}

void dfs_auth_client_others(struct dfs_auth_client *client, const char *name, const struct dfs_others *others)
{
    dfs_finder_init(&client->finder, &client->auth, name, others);
}

/* For how long this try may take from now on. Of several servers all may be busy, so the time is doubled with each round. */
static dfs_duration_ns patience(const struct dfs_auth_client *client)
{
    const uint32_t rounds = client->finder.rounds;

    return dfs_finder_patience(&client->finder, client->is_open ? DFS_FINDER_SILENCE_NS : DFS_FINDER_CONNECT_NS,
                               client->is_open ? rounds : 0, client->timeout_ns);
}

static void end(struct dfs_auth_client *client, const char *why)
{
    dfs_wipe(client->secret, sizeof client->secret);
    client->deadline = DFS_NEVER;
    DFS_GATE(client->env, &dfs_auth_client_gate, client->phase, DFS_AUTH_CLIENT_IDLE, why);
}

void dfs_auth_client_close(struct dfs_auth_client *client)
{
    dfs_link_close(&client->link);
    if (client->phase != DFS_AUTH_CLIENT_IDLE)
        end(client, "command");
}

static void note_trouble(struct dfs_auth_client *client, enum dfs_status status, const char *words)
{
    (void)snprintf(client->trouble, sizeof client->trouble, "%s", words != NULL ? words : dfs_status_words(status));
}

static void send_request(struct dfs_auth_client *client, dfs_time_ns now, const char *why)
{
    DFS_GATE(client->env, &dfs_auth_client_gate, client->phase, DFS_AUTH_CLIENT_ASKING, why);
    client->is_open = false;
    client->deadline = dfs_time_min(dfs_time_add(now, patience(client)), client->give_up_at);
    dfs_link_connect(&client->link, client->env, NULL, client->links, dfs_finder_addr(&client->finder), DFS_ROLE_AUTH,
                     NULL, client->user);
    client->request = dfs_link_request(&client->link);
    const struct dfs_text secret = {.at = client->secret, .count = client->secret_count};

    if (client->ask == DFS_MSG_REFRESH) {
        const struct dfs_m_refresh m = {.token = secret};

        dfs_link_send(&client->link, client->request, DFS_MSG_REFRESH, &m);
    } else if (client->ask != DFS_MSG_LOGIN) {
        dfs_link_send(&client->link, client->request, client->ask, client->body);
    } else {
        const struct dfs_m_login m = {.user = dfs_text_of(client->name), .password = secret};

        dfs_link_send(&client->link, client->request, DFS_MSG_LOGIN, &m);
    }
}

static void begin(struct dfs_auth_client *client, uint32_t ask, const char *secret, size_t secret_bytes,
                  dfs_time_ns now, dfs_time_ns give_up_at)
{
    DFS_ASSERT(client->phase == DFS_AUTH_CLIENT_IDLE && secret_bytes < sizeof client->secret);
    memcpy(client->secret, secret, secret_bytes);
    client->secret_count = (uint32_t)secret_bytes;
    client->ask = ask;
    client->give_up_at = give_up_at;

    dfs_finder_init(&client->finder, &client->auth, client->finder.name, client->finder.others);
    if (client->map != NULL) /* learned addresses come first once they are known to work from this host */
        dfs_finder_extend(&client->finder, &client->map->auth,
                          client->map->leader.port != 0 ? &client->map->auth.at[0] : &client->auth);
    client->trouble[0] = '\0';
    send_request(client, now, "command");
}

enum dfs_status dfs_auth_client_login(struct dfs_auth_client *client, const char *user, const char *password,
                                      dfs_time_ns now, dfs_time_ns give_up_at)
{
    if (strlen(user) > DFS_USER_BYTES_MAX || strlen(password) > DFS_PASSWORD_BYTES_MAX)
        return DFS_BAD_REQUEST;
    memcpy(client->name, user, strlen(user) + 1);
    begin(client, DFS_MSG_LOGIN, password, strlen(password), now, give_up_at);
    return DFS_OK;
}

void dfs_auth_client_refresh(struct dfs_auth_client *client, const char *token, size_t token_bytes, dfs_time_ns now,
                             dfs_time_ns give_up_at)
{
    begin(client, DFS_MSG_REFRESH, token, token_bytes, now, give_up_at);
}

void dfs_auth_client_ask(struct dfs_auth_client *client, uint32_t number, const void *body, dfs_time_ns now,
                         dfs_time_ns give_up_at)
{
    client->body = body;
    begin(client, number, "", 0, now, give_up_at);
}

/* The try failed. Tries again after a while, or ends. The link is closed already, or the caller closes it. */
static bool try_again(struct dfs_auth_client *client, enum dfs_status status, dfs_duration_ns wait_ns, dfs_time_ns now,
                      const char *why, struct dfs_auth_client_answer *ret_answer)
{
    const uint32_t rounds = client->finder.rounds;
    const bool all_failed = dfs_finder_failed(&client->finder, client->trouble);
    const bool has_others = dfs_finder_has_others(&client->finder);
    const uint32_t doublings = rounds < BACK_OFF_DOUBLINGS_MAX ? rounds : BACK_OFF_DOUBLINGS_MAX;
    dfs_duration_ns back_off_ns = BACK_OFF_FIRST_NS << doublings;
    const char *words = has_others ? client->finder.said : client->trouble;
    uint64_t random = 0;

    if (!all_failed && now < client->give_up_at) { /* the next one is asked at once */

        client->deadline = now;
        DFS_GATE(client->env, &dfs_auth_client_gate, client->phase, DFS_AUTH_CLIENT_WAITING, why);
        return false;
    }
    client->env->rng->random(client->env->ctx, DFS_RNG_JITTER, &random, sizeof random);
    back_off_ns += random % back_off_ns;
    if (back_off_ns < wait_ns)
        back_off_ns = wait_ns;

    if (dfs_time_add(now, back_off_ns) >= client->give_up_at) {
        *ret_answer = (struct dfs_auth_client_answer){
            .status = status, .words = words, .words_count = strlen(words), .unanswered = true};
        end(client, why);
        return true;
    }
    client->deadline = now + back_off_ns;
    DFS_GATE(client->env, &dfs_auth_client_gate, client->phase, DFS_AUTH_CLIENT_WAITING, why);
    return false;
}

static bool on_message(struct dfs_auth_client *client, const struct dfs_incoming *in, dfs_time_ns now,
                       struct dfs_auth_client_answer *ret_answer)
{
    if (in->number == DFS_MSG_TOKEN) {
        *ret_answer = (struct dfs_auth_client_answer){.status = DFS_OK, .token = in->body};
        end(client, "token");
        return true;
    }
    if ((in->number == DFS_MSG_ENROLLED && client->ask == DFS_MSG_ENROLL) ||
        (in->number == DFS_MSG_KEPT && client->ask == DFS_MSG_KEEP) ||
        (in->number == DFS_MSG_ACCESS_KEY_DONE && client->ask == DFS_MSG_ACCESS_KEY) ||
        (in->number == DFS_MSG_CONTROL_DONE && client->ask == DFS_MSG_CONTROL)) {
        *ret_answer = (struct dfs_auth_client_answer){.status = DFS_OK, .number = in->number, .body = in->body};
        end(client, "token");
        return true;
    }
    if (in->number == DFS_MSG_STATUS) {
        const struct dfs_m_status *m = in->body;

        if (m->status == DFS_UNAVAILABLE) {
            const dfs_duration_ns wait_ns = m->retry_after_ns;

            (void)snprintf(client->trouble, sizeof client->trouble, "%.*s", (int)m->words.count, m->words.at);
            dfs_link_close(&client->link); /* frees `m` */
            return try_again(client, DFS_UNAVAILABLE, wait_ns, now, "status", ret_answer);
        }
        if (m->status != DFS_OK) {
            *ret_answer = (struct dfs_auth_client_answer){.status = (enum dfs_status)m->status,
                                                          .words = m->words.at,
                                                          .words_count = m->words.count,
                                                          .retry_after_ns = m->retry_after_ns};
            end(client, "status");
            return true;
        }
    }
    *ret_answer = (struct dfs_auth_client_answer){.status = DFS_BAD_REQUEST};
    end(client, "bad");
    return true;
}

static bool on_recv(struct dfs_auth_client *client, dfs_time_ns now, struct dfs_auth_client_answer *ret_answer)
{
    struct dfs_incoming in;
    enum dfs_status status;

    while ((status = dfs_link_take(&client->link, &in)) == DFS_OK)
        if (in.request == client->request)
            return on_message(client, &in, now, ret_answer);
    if (status == DFS_UNAVAILABLE)
        return false;
    dfs_link_close(&client->link);
    note_trouble(client, DFS_BAD_REQUEST, NULL);
    return try_again(client, DFS_UNREACHABLE, 0, now, "bad", ret_answer);
}

bool dfs_auth_client_step(struct dfs_auth_client *client, const struct dfs_event *event, dfs_time_ns now,
                          struct dfs_auth_client_answer *ret_answer)
{
    switch (client->phase) {
    case DFS_AUTH_CLIENT_IDLE: /* answered; the caller closes the connection next */
        if (event != NULL && event->kind == DFS_EV_CLOSED)
            dfs_link_closed(&client->link);
        return false;
    case DFS_AUTH_CLIENT_ASKING:
        if (event == NULL) {
            dfs_link_close(&client->link);
            note_trouble(client, DFS_TIMEOUT, NULL);
            return try_again(client, DFS_TIMEOUT, 0, now, "timeout", ret_answer);
        }
        if (event->kind == DFS_EV_OPEN) {
            dfs_link_opened(&client->link, event->net.peer);
            client->is_open = true;
            if (dfs_finder_has_others(&client->finder))
                client->deadline = dfs_time_min(dfs_time_add(now, patience(client)), client->give_up_at);
        }
        if (event->kind == DFS_EV_RECV)
            return on_recv(client, now, ret_answer);
        if (event->kind == DFS_EV_CLOSED) {
            dfs_link_closed(&client->link);
            note_trouble(client, event->net.status == DFS_OK ? DFS_UNREACHABLE : event->net.status, event->net.words);
            /* Another try would not help, but another server may. */
            if (!dfs_finder_has_others(&client->finder) &&
                (event->net.status == DFS_WRONG_CLUSTER || event->net.wrong_host)) {
                *ret_answer = (struct dfs_auth_client_answer){
                    .status = event->net.status, .words = client->trouble, .words_count = strlen(client->trouble)};
                end(client, "closed");
                return true;
            }
            return try_again(client, DFS_UNREACHABLE, 0, now, "closed", ret_answer);
        }
        return false;
    case DFS_AUTH_CLIENT_WAITING:
        if (event == NULL)
            send_request(client, now, "timeout");
        return false;
    case DFS_AUTH_CLIENT_PHASE_COUNT:
        break;
    }
    dfs_unreachable("unexpected login state");
}
