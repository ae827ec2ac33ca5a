/*
 * authority: nothing is served or changed without a valid token and grant. The ledger reports operations with a bad
 * token that succeed. This file checks:
 *
 *   - Metadata and data servers answer a client's requests only on a connection that has shown a good token: auth gave
 *     it to this very client, and it had not ended (token_clock.h).
 *   - The token for an access key grants nothing outside the gateway's root and the uploads.
 *   - No data server is a member before the end of its inventory.
 *   - Metadata acknowledges only heartbeats that the server has sent in its newest incarnation. It never acknowledges
 *     those of an older incarnation or of an evicted server, nor a forged or replayed datagram with a newer number.
 */
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/security/token_clock.h"
#include "sim/world/exemptions.h"
#include "sim/world/gateway.h"

#include <string.h>

/* A connection that has shown a good token. A map keeps them all, because old connections may still be open. */
struct shown {
    uint64_t conn; /* must be first: the key of the map */
};

/* A token that auth issued. */
struct given {
    uint64_t hash; /* must be first: the key of the map, a hash of the token's text */
    uint32_t host; /* number of the client that got it */
    uint64_t expires_s;
};

struct member {
    uint64_t incarnation; /* the newest one that JOINED has named */
    bool evicted;
    bool inventory_done; /* INVENTORY_END has arrived */
    uint64_t sent;       /* newest heartbeat that the server itself sent in this incarnation */
};

struct state {
    struct dfs_map shown;
    struct shown **all;
    size_t count;
    size_t room;
    struct dfs_map given;
    struct given **tokens;
    size_t tokens_count;
    size_t tokens_room;
    struct member *members;
    struct sim_token_clock clock;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    dfs_map_init(&state->shown, offsetof(struct shown, conn), sizeof(uint64_t), 0);
    dfs_map_init(&state->given, offsetof(struct given, hash), sizeof(uint64_t), 0);
    state->members = dfs_alloc_zero((run->cluster->options.data + 1) * sizeof *state->members);
    sim_token_clock_init(&state->clock, run);
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    for (size_t i = 0; i < state->count; i++)
        dfs_free(state->all[i]);
    for (size_t i = 0; i < state->tokens_count; i++)
        dfs_free(state->tokens[i]);
    dfs_free(state->tokens);
    dfs_free(state->all);
    dfs_free(state->members);
    dfs_map_close(&state->shown);
    dfs_map_close(&state->given);
    sim_token_clock_close(&state->clock);
}

static void note_token(struct sim_run *run, struct state *state, const struct sim_seen *seen, struct dfs_text token,
                       uint64_t expires_s)
{
    const uint64_t hash = dfs_hash64(1, token.at, token.count);

    if (sim_checker_role(run, seen->message->from) != DFS_ROLE_AUTH || dfs_map_find(&state->given, &hash) != NULL)
        return;
    struct given *given = dfs_alloc_zero(sizeof *given);

    *given = (struct given){.hash = hash, .host = sim_run_host_number(run, seen->message->to), .expires_s = expires_s};
    dfs_map_insert(&state->given, given);
    if (state->tokens_count == state->tokens_room) {
        state->tokens_room = state->tokens_room == 0 ? 16 : 2 * state->tokens_room;
        state->tokens = dfs_realloc_array(state->tokens, state->tokens_room, sizeof(struct given *));
    }
    state->tokens[state->tokens_count++] = given;
}

static void on_token(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_token *token = seen->body;

    (void)when;
    if (token != NULL)
        note_token(run, arg, seen, token->token, token->expires_s);
}

/* Whether each grant of the scope lies within the gateways' directories, and none administers. */
static bool is_cut_to_root(struct dfs_text scope)
{
    char text[DFS_SCOPE_BYTES_MAX + 1];
    char *rest = NULL;

    (void)snprintf(text, sizeof text, "%.*s", (int)scope.count, scope.at);
    for (const char *grant = strtok_r(text, " ", &rest); grant != NULL; grant = strtok_r(NULL, " ", &rest)) {
        const char *path = grant + strspn(grant, "rw");

        if (strstr(path, ":/" SIM_GATEWAY_ROOT) != path && strstr(path, ":/" SIM_GATEWAY_UPLOADS) != path)
            return false;
    }
    return true;
}

static void on_access_key(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_access_key_done *done = seen->body;

    (void)when;
    if (done == NULL || done->token.count == 0)
        return;
    note_token(run, arg, seen, done->token, done->expires_s);
    const struct sim_node *to = seen->message->to == NULL ? NULL : sim_cluster_node(run->cluster, seen->message->to);

    /* A script makes gateway accounts with other roots, and checks their scopes itself. */
    if (to != NULL && to->gateway != NULL && !is_cut_to_root(done->scope))
        sim_run_violation(run, "authority", seen->message->from,
                          "gave a gateway a token with the scope \"%.*s\", which exceeds the gateway's root",
                          (int)done->scope.count, done->scope.at);
}

/* Tells whether auth gave the token to this host, and whether the receiver may accept it now. */
static bool is_good(const struct sim_run *run, const struct state *state, const struct sim_message *message,
                    const struct dfs_m_hello *hello)
{
    const uint64_t hash = dfs_hash64(1, hello->token.at, hello->token.count);
    const struct given *given = dfs_map_find(&state->given, &hash);

    return given != NULL && given->host == sim_run_host_number(run, message->from) &&
           sim_token_clock_allows(&state->clock, run, message->to, given->expires_s);
}

static void on_hello(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_hello *hello = seen->body;
    struct state *state = arg;

    (void)when;
    if (hello == NULL || hello->token.count == 0 || dfs_map_find(&state->shown, &seen->message->conn) != NULL ||
        !is_good(run, state, seen->message, hello))
        return;
    struct shown *shown = dfs_alloc_zero(sizeof *shown);

    shown->conn = seen->message->conn;
    dfs_map_insert(&state->shown, shown);
    if (state->count == state->room) {
        state->room = state->room == 0 ? 64 : 2 * state->room;
        state->all = dfs_realloc_array(state->all, state->room, sizeof(struct shown *));
    }
    state->all[state->count++] = shown;
}

/* Recognises a refusal in the answer to a block. A server with a wrong clock refuses a good token that way. */
static bool is_refusal(struct sim_run *run, const struct sim_seen *seen)
{
    const struct dfs_m_block_written *written = seen->number == DFS_MSG_BLOCK_WRITTEN ? sim_seen_body(run, seen) : NULL;

    return written != NULL && written->status != DFS_OK && written->receipts_count == 0;
}

static void on_answer(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;

    (void)when;
    if (sim_checker_role(run, seen->message->to) != DFS_ROLE_CLIENT ||
        dfs_map_find(&state->shown, &seen->message->conn) != NULL || is_refusal(run, seen))
        return;
    sim_run_violation(run, "authority", seen->message->from,
                      "sent the message %s to a client that has not authenticated with a valid token on this "
                      "connection",
                      dfs_message_name(seen->number));
}

static void on_keys(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;

    (void)when;
    if (sim_cluster_is_meta(run->cluster, seen->message->to))
        sim_token_clock_answered(&state->clock, run, seen->message);
}

static void on_clock(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;

    sim_token_clock_told(&state->clock, run, seen, when);
}

static void on_joined(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_joined *joined = seen->body;
    struct sim_node *node = seen->message->to == NULL ? NULL : sim_cluster_node(run->cluster, seen->message->to);
    struct state *state = arg;

    sim_token_clock_told(&state->clock, run, seen, when);
    if (joined == NULL || node == NULL || when != SIM_SENT)
        return;
    const uint32_t index = sim_checker_data_index(run, &node->id);

    if (index == UINT32_MAX)
        return;
    struct member *member = &state->members[index];

    if (SIM_EXEMPT(run, AUTHORITY_LATE_JOIN, sim_checker_is_late_joined(run, seen, member->incarnation)))
        return;
    if (joined->incarnation <= member->incarnation)
        sim_run_violation(run, "authority", sim_cluster_meta_host(run->cluster),
                          "admitted d%u with the membership number (incarnation) %llu, but that number must increase "
                          "at every join and was already %llu",
                          index + 1, (unsigned long long)joined->incarnation, (unsigned long long)member->incarnation);
    *member = (struct member){.incarnation = joined->incarnation};
}

static void on_heartbeat(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_heartbeat *beat = seen->body;
    struct state *state = arg;

    (void)when;
    if (beat == NULL || seen->message->injected)
        return;
    const uint32_t index = sim_checker_data_index(run, &beat->node);

    if (index == UINT32_MAX || beat->incarnation != state->members[index].incarnation)
        return;
    if (beat->sequence > state->members[index].sent)
        state->members[index].sent = beat->sequence;
}

static void on_ack(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_heartbeat_ack *ack = seen->body;
    struct state *state = arg;

    (void)when;
    if (ack == NULL || seen->message->injected || seen->message->from != sim_cluster_meta_host(run->cluster))
        return;
    const uint32_t index = sim_checker_data_index(run, &ack->node);

    if (index == UINT32_MAX) {
        sim_run_violation(run, "authority", seen->message->from,
                          "acknowledged a heartbeat from a node that never joined the cluster");
        return;
    }
    const struct member *member = &state->members[index];

    if (ack->incarnation != member->incarnation)
        sim_run_violation(run, "authority", seen->message->from,
                          "acknowledged an outdated heartbeat, which d%u sent before it rejoined the cluster "
                          "(membership number %llu; the current one is %llu)",
                          index + 1, (unsigned long long)ack->incarnation, (unsigned long long)member->incarnation);
    else if (member->evicted)
        sim_run_violation(run, "authority", seen->message->from, "acknowledged a heartbeat from d%u, which was evicted",
                          index + 1);
    else if (ack->sequence > member->sent)
        sim_run_violation(run, "authority", seen->message->from,
                          "acknowledged heartbeat %llu from d%u, which never sent it",
                          (unsigned long long)ack->sequence, index + 1);
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct state *state = arg;
    const uint32_t index = sim_checker_data_index(run, &trace->node);

    if (index == UINT32_MAX || trace->a != state->members[index].incarnation)
        return;
    if (trace->kind == DFS_TRACE_EVICTED)
        state->members[index].evicted = true;
    else if (!state->members[index].inventory_done)
        sim_run_violation(run, "authority", host,
                          "admitted d%u to the cluster before that server had reported all of its blocks", index + 1);
}

static void on_inventory_end(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_node *node = sim_cluster_node(run->cluster, seen->message->from);
    const uint32_t index = node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    struct state *state = arg;

    (void)when;
    if (index != UINT32_MAX)
        state->members[index].inventory_done = true;
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_INVENTORY_END, .when = SIM_DELIVERED, .seen = on_inventory_end},
    {.number = DFS_MSG_TOKEN, .when = SIM_SENT, .seen = on_token},
    {.number = DFS_MSG_ACCESS_KEY_DONE, .when = SIM_SENT, .seen = on_access_key},
    {.number = DFS_MSG_OBJECTS_PAGE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_HELLO, .when = SIM_DELIVERED, .seen = on_hello},
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_PUT_PLACED, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_PUT_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_GET_PLAN, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_STAT_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_LIST_PAGE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_CHANGED, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_BLOCK_DATA, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_BLOCK_WRITTEN, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_KEYS, .when = SIM_DELIVERED, .seen = on_keys},
    {.number = DFS_MSG_POSITION, .when = SIM_SENT | SIM_DELIVERED, .seen = on_clock},
    {.number = DFS_MSG_JOINED, .when = SIM_SENT | SIM_DELIVERED, .seen = on_joined},
    {.number = DFS_MSG_HEARTBEAT, .when = SIM_SENT, .seen = on_heartbeat},
    {.number = DFS_MSG_HEARTBEAT_ACK, .when = SIM_SENT, .seen = on_ack},
};

const struct sim_checker sim_checker_authority = {.name = "authority",
                                                  .state_bytes = sizeof(struct state),
                                                  .hooks = {.init = init,
                                                            .close = close_state,
                                                            .traces = 1u << DFS_TRACE_EVICTED | 1u << DFS_TRACE_JOINED,
                                                            .trace = on_trace,
                                                            .messages = messages,
                                                            .messages_count = sizeof messages / sizeof messages[0]}};
