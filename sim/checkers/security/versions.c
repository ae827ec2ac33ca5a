/*
 * versions: two programs use the newest protocol that both offer, so no fault may leave them with an older one.
 *
 * No program of this release sends the first encoding of a request, which only the previous release still does.
 */
#include "core/base/arena.h"
#include "core/base/minmax.h"
#include "core/wire/version.h"
#include "sim/checkers/checkers.h"

struct state {
    struct dfs_map old; /* of uint64_t: connections on which a JOINED with the wrong version was sent */
    struct dfs_arena arena;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_map_init(&state->old, 0, sizeof(uint64_t), 0);
    dfs_arena_init(&state->arena, SIZE_MAX);
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_map_close(&state->old);
    dfs_arena_close(&state->arena);
}

static uint16_t common_version(const struct sim_seen *seen)
{
    const struct sim_node *from = sim_host_user(seen->message->from);
    const struct sim_node *to = sim_host_user(seen->message->to);

    return (uint16_t)dfs_min(dfs_version_newest(from->protocol), dfs_version_newest(to->protocol));
}

static void remember(struct state *state, uint64_t conn)
{
    if (dfs_map_find(&state->old, &conn) != NULL)
        return;
    uint64_t *kept = dfs_arena_take(&state->arena, 1, sizeof *kept);

    *kept = conn;
    dfs_map_insert(&state->old, kept);
}

/* Either side may restart with a newer version meanwhile, so the version must be wrong both when sent and delivered. */
static void on_joined(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    const struct dfs_m_joined *joined = seen->body;

    if (joined == NULL || seen->message->to == NULL || seen->message->injected)
        return;
    const uint16_t version = joined->version;

    if (version == common_version(seen))
        return;
    if (when == SIM_SENT)
        remember(state, seen->message->conn);
    else if (dfs_map_find(&state->old, &seen->message->conn) != NULL)
        sim_run_violation(run, "versions", seen->message->to,
                          "joined with protocol version %u, but the newest that both sides support is %u", version,
                          common_version(seen));
}

static void on_request(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_message *message = seen->message;
    const bool is_first_encoding = sim_message_number(message) == seen->number;

    (void)arg, (void)when;
    if (!is_first_encoding || message->injected || sim_checker_role(run, message->from) == DFS_ROLE_NONE)
        return;
    if (!sim_node_is_previous(sim_host_user(message->from)))
        sim_run_violation(run, "versions", message->from, "sent %s in its first encoding",
                          dfs_message_name(seen->number));
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_JOINED, .when = SIM_SENT | SIM_DELIVERED, .seen = on_joined},
    {.number = DFS_MSG_HELLO, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_JOIN, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_PUT_OPEN, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_PUT_COMMIT, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_GET_OPEN, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
};

const struct sim_checker sim_checker_versions = {.name = "versions",
                                                 .state_bytes = sizeof(struct state),
                                                 .hooks = {.init = init,
                                                           .close = close_state,
                                                           .messages = messages,
                                                           .messages_count = sizeof messages / sizeof messages[0]}};
