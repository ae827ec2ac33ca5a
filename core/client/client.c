/* The entry point of the client: deals events and commands to its modules. */
#include "core/client/client_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/client/backup.h"
#include "core/client/clone.h"
#include "core/client/get_block.h"
#include "core/client/put_block.h"
#include "core/client/small.h"

#include <stdio.h>

/* After a stall, pending input is handled before timeouts fire. */
#define STALL_GRACE_NS (10 * DFS_MILLISECONDS)

const struct dfs_gate *const dfs_client_gates[] = {
    &dfs_auth_client_gate,      &dfs_client_session_gate,   &dfs_client_node_gate,
    &dfs_client_put_gate,       &dfs_client_put_block_gate, &dfs_client_get_gate,
    &dfs_client_get_block_gate, &dfs_client_clone_gate,     NULL};

/* Commands ------------------------------------------------------------------------------------------------------------------- */

bool dfs_client_progress(const struct dfs_client *client, uint64_t id, uint64_t *ret_done_bytes,
                         uint64_t *ret_total_bytes)
{
    const struct client_command *command = dfs_client_commands_find(&client->commands, id);

    if (command == NULL)
        return false;
    if (dfs_client_commands_find(&client->commands, command->delegate) != NULL)
        command = dfs_client_commands_find(&client->commands, command->delegate);
    *ret_done_bytes = command->done_bytes;
    *ret_total_bytes = command->total_bytes;
    return true;
}

const char *dfs_client_trouble(const struct dfs_client *client)
{
    const struct client_session *session = &client->session;

    if ((client->identity.login_running || client->identity.relogin_running) &&
        client->identity.auth.trouble[0] != '\0')
        return client->identity.auth.trouble;
    if (!session->reached && session->trouble[0] != '\0')
        return session->trouble;
    return dfs_client_commands_trouble(&client->commands);
}

uint64_t dfs_client_advances(const struct dfs_client *client)
{
    return client->commands.advances;
}

const char *dfs_client_awaited(const struct dfs_client *client, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct client_session *session = &client->session;
    const struct dfs_addr *data = dfs_client_nodes_awaited(&client->nodes);
    char words[CLIENT_WORDS_BYTES];
    char host[DFS_HOST_TEXT_BYTES];

    if (!dfs_client_commands_await_cluster(&client->commands))
        return NULL;
    if (client->identity.login_running || dfs_client_identity_is_pending(&client->identity))
        dfs_client_cause_auth(&client->identity.auth, words);
    else if (data != NULL)
        dfs_client_say(words, "data server at %s: no response yet; see dfs status", dfs_addr_text(data, host));
    else if (!dfs_list_empty(&session->requests))
        dfs_client_cause_silent(&session->cause, &session->finder, words);
    else
        dfs_client_say(words, "the cluster has not responded yet; see dfs status");
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%.*s", DFS_WORDS_BYTES_MAX - 1, words);
    return ret_words;
}

const char *dfs_client_token(const struct dfs_client *client, uint64_t *ret_expires_s)
{
    const struct client_identity *identity = &client->identity;
    const struct client_clock *clock = &client->clock;
    const dfs_duration_ns left = identity->ends_at > clock->now ? identity->ends_at - clock->now : 0;

    *ret_expires_s = identity->renewable ? dfs_time_add(clock->wall, left) / DFS_SECONDS : 0;
    return identity->token;
}

struct dfs_client_token dfs_client_credentials(const struct dfs_client *client)
{
    const struct client_relogin *relogin = &client->identity.relogin;
    struct dfs_client_token credentials = {.user = relogin->user[0] != '\0' ? relogin->user : NULL,
                                           .secret = relogin->secret,
                                           .is_credential = relogin->is_credential,
                                           .reread = relogin->reread,
                                           .source = relogin->source};

    credentials.token = dfs_client_token(client, &credentials.expires_s);
    return credentials;
}

size_t dfs_client_running(const struct dfs_client *client)
{
    return client->commands.count;
}

static void close_all(struct dfs_client *client)
{
    dfs_client_commands_fail(&client->commands, DFS_ABORTED,
                             "the operation was cancelled because the client is shutting down");
    dfs_client_spares_clear(&client->spares, true);
    dfs_client_identity_disconnect(&client->identity);
    dfs_client_session_disconnect(&client->session);
    dfs_client_nodes_disconnect(&client->nodes);
}

static void cancel(struct dfs_client *client, uint64_t id, const struct dfs_client_cancel *cancelled)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, cancelled->command);
    char words[CLIENT_WORDS_BYTES];

    if (command == NULL) {
        dfs_client_answer(&client->commands, id, DFS_NOT_FOUND, "cannot cancel: the operation is not running");
        return;
    }
    /* The answer names the last error too: mostly the server that did not answer, for which the caller did not want to wait. */
    if (command->error != DFS_OK)
        dfs_client_say(words, "cancelled by the caller; last error: %s", command->error_words);
    command->kind->fail(command, DFS_ABORTED, command->error != DFS_OK ? words : "cancelled by the caller");
    dfs_client_answer(&client->commands, id, DFS_OK, NULL);
}

static void on_command(struct dfs_client *client, uint64_t id, uint32_t code, const void *argument)
{
    /* These take no room, and running commands may need them in order to end. */
    const bool is_immediate = code == DFS_CLIENT_CANCEL || code == DFS_CLIENT_CLOSE || code == DFS_CLIENT_PUT_GREW ||
                              code == DFS_CLIENT_SET_TOKEN;

    if (!is_immediate && client->commands.count >= CLIENT_COMMANDS_MAX) {
        dfs_client_answer(&client->commands, id, DFS_UNAVAILABLE,
                          "too many concurrent commands; wait for some to finish");
        return;
    }
    switch (code) {
    case DFS_CLIENT_LOGIN:
        dfs_client_identity_login(&client->identity, id, argument);
        return;
    case DFS_CLIENT_KEEP:
        dfs_client_identity_keep(&client->identity, id);
        return;
    case DFS_CLIENT_ACCESS_KEY:
        dfs_client_identity_access_key(&client->identity, id, argument);
        return;
    case DFS_CLIENT_SET_TOKEN:
        dfs_client_identity_set(&client->identity, argument);
        dfs_client_answer(&client->commands, id, DFS_OK, NULL);
        return;
    case DFS_CLIENT_PUT:
        dfs_client_put_start(client, id, argument);
        return;
    case DFS_CLIENT_GET:
        dfs_client_get_start(client, id, argument);
        return;
    case DFS_CLIENT_TAKE_BACKUP:
        dfs_client_backup_start(client, id, argument);
        return;
    case DFS_CLIENT_CLONE:
        dfs_client_clone_start(client, id, argument);
        return;
    case DFS_CLIENT_PUT_GREW:
        dfs_client_answer(&client->commands, id, dfs_client_put_grew(client, argument) ? DFS_OK : DFS_NOT_FOUND, NULL);
        return;
    case DFS_CLIENT_CANCEL:
        cancel(client, id, argument);
        return;
    case DFS_CLIENT_CLOSE:
        close_all(client);
        dfs_client_answer(&client->commands, id, DFS_OK, NULL);
        return;
    default:
        if (dfs_client_request_of(code) != 0)
            dfs_client_small_start(client, id, dfs_client_request_of(code), argument);
        else
            dfs_client_answer(&client->commands, id, DFS_BAD_USAGE, "unknown client command");
        return;
    }
}

/* Begin and end ---------------------------------------------------------------------------------------------------------------- */

/* A connection shows its token once, in HELLO. So another token needs new connections. */
static void on_identity_changed(struct client_identity *identity, enum client_identity_change change)
{
    struct dfs_client *client = dfs_container_of(identity, struct dfs_client, identity);

    dfs_client_plans_clear(&client->plans); /* the scope may be another */
    switch (change) {
    case CLIENT_TOKEN_RENEWED:
        dfs_client_nodes_retire(&client->nodes);
        dfs_client_session_kick(&client->session);
        return;
    case CLIENT_TOKEN_REPLACED:
        dfs_client_nodes_disconnect(&client->nodes);
        dfs_client_session_reset(&client->session);
        return;
    case CLIENT_LOGIN_GIVEN_UP:
        dfs_client_session_kick(&client->session);
        return;
    }
    dfs_unreachable("unexpected change of login state");
}

static bool accepts_plan(struct client_session *session, const struct dfs_incoming *in)
{
    struct dfs_client *client = dfs_container_of(session, struct dfs_client, session);

    return dfs_client_spares_accept(&client->spares, in) || dfs_client_put_has_plan(client, in->body);
}

struct dfs_client *dfs_client_new(const struct dfs_client_config *config, const struct dfs_env *env)
{
    struct dfs_client *client = dfs_alloc_zero(sizeof *client);

    client->config = *config;
    client->env = *env;
    config = &client->config;
    env = &client->env;
    dfs_stall_init(&client->stall, config->request_timeout_ns);
    dfs_client_clock_init(&client->clock);
    dfs_client_plans_init(&client->plans, &client->clock, config->plan_blocks);
    dfs_links_init(&client->links);
    dfs_client_budget_init(&client->budget, config);
    dfs_client_transfers_init(&client->transfers, env);
    dfs_client_commands_init(&client->commands, env, config, &client->clock);
    client->commands.protocol = &client->session.version;
    dfs_client_clones_init(client);
    dfs_client_identity_init(&client->identity, env, config, &client->clock, &client->commands, &client->links,
                             on_identity_changed);
    dfs_client_session_init(&client->session, env, config, &client->clock, &client->links, &client->identity);
    client->session.accepts_plan = accepts_plan;
    dfs_client_spares_init(&client->spares, &client->session);
    dfs_client_nodes_init(&client->nodes, env, config, &client->clock, &client->links, &client->budget.pool,
                          &client->identity);
    return client;
}

void dfs_client_free(struct dfs_client *client)
{
    if (client == NULL)
        return;
    dfs_client_commands_close(&client->commands);
    dfs_client_clones_close(client);
    dfs_client_identity_close(&client->identity);
    dfs_client_spares_clear(&client->spares, false);
    dfs_client_session_close(&client->session);
    dfs_client_nodes_close(&client->nodes);
    dfs_client_transfers_close(&client->transfers);
    dfs_client_plans_clear(&client->plans);
    dfs_links_close(&client->links);
    dfs_client_clock_close(&client->clock);
    dfs_client_budget_close(&client->budget);
    dfs_free(client);
}

/* Events ------------------------------------------------------------------------------------------------------------------------- */

/* The `user` of a connection is the module that made it: the identity, the session, or a node. */
static void on_net(struct dfs_client *client, const struct dfs_event *event)
{
    if (event->net.user == &client->identity)
        dfs_client_identity_on_event(&client->identity, event);
    else if (event->net.user == &client->session)
        dfs_client_session_on_event(&client->session, event);
    else
        dfs_client_node_on_event(event->net.user, event);
}

static void step_event(struct dfs_client *client, const struct dfs_event *event)
{
    switch (event->kind) {
    case DFS_EV_OPEN:
    case DFS_EV_RECV:
    case DFS_EV_SENT:
    case DFS_EV_CLOSED:
        on_net(client, event);
        return;
    case DFS_EV_SOURCE:
    case DFS_EV_SINK:
        dfs_client_transfers_on_event(&client->transfers, event);
        return;
    case DFS_EV_COMMAND:
        on_command(client, event->command.id, event->command.code, event->command.argument);
        return;
    case DFS_EV_ACCEPT: /* a client serves no connections */
        client->env.net->close(client->env.ctx, event->net.conn);
        return;
    case DFS_EV_START:
    case DFS_EV_TICK:     /* timers are looked at after every event */
    case DFS_EV_DATAGRAM: /* a client has no UDP port */
    case DFS_EV_DISK:     /* nor a disk */
    case DFS_EV_LOG:
        return;
    case DFS_EV_COUNT:
        break;
    }
    dfs_unreachable("unexpected event type");
}

dfs_time_ns dfs_client_step(struct dfs_client *client, const struct dfs_event *event)
{
    const dfs_duration_ns late = dfs_stall_step(&client->stall, event->mono);
    dfs_time_ns deadline;

    client->clock.now = event->mono - client->stall.total_ns;
    client->clock.wall = event->wall;
    step_event(client, event);
    if (late == 0)
        dfs_client_clock_fire(&client->clock);
    do {
        dfs_client_buffers_resume(&client->budget);
        dfs_client_commands_start_blocks(&client->commands, &client->budget);
        dfs_links_resume_due(&client->links);
    } while (dfs_client_clones_run(client));
    deadline = dfs_time_add(dfs_heap_next(&client->clock.timers), client->stall.total_ns);
    if (late > 0)
        deadline = dfs_time_max(deadline, event->mono + STALL_GRACE_NS);
    client->stall.deadline = deadline;
    return deadline;
}

void dfs_client_set_hard(struct dfs_client *client, bool is_hard)
{
    client->commands.is_hard = is_hard;
}
