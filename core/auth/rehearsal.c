#include "core/auth/rehearsal.h"

dfs_time_ns dfs_auth_rehearsal_step(struct dfs_auth_rehearsal *rehearsal, const struct dfs_auth_follow *follow)
{
    const struct dfs_auth_registry *registry = follow->registry;
    const dfs_time_ns now = registry->clock->now;
    struct dfs_probe_target target = {.role = DFS_ROLE_NONE};

    /* Without a connection, it keeps opening new ones anyway. */
    if (follow->link.open && registry->rank.place == DFS_AUTH_FOLLOWS && !registry->stopping)
        target = (struct dfs_probe_target){.addr = *dfs_finder_addr(&follow->finder), .role = DFS_ROLE_AUTH};
    dfs_probe_aim(&rehearsal->primary, &target, now);
    return dfs_probe_step(&rehearsal->primary, registry->env, follow->links, now, 0);
}

bool dfs_auth_rehearsal_answer(const struct dfs_auth_rehearsal *rehearsal, struct dfs_link *wire,
                               const struct dfs_incoming *in)
{
    const union dfs_any_message *body = in->body;
    const struct dfs_reach *reach = &rehearsal->primary.reach;
    const bool asks = in->number == DFS_MSG_KEYS_GET && body->keys_get.reserved == DFS_WANTS_ECHO;

    if (wire->peer.kind != DFS_PEER_NODE || (!asks && in->number != DFS_MSG_ECHO))
        return false;
    const struct dfs_obstacle obstacle =
        rehearsal->own.kind == DFS_OBSTACLE_NONE && dfs_reach_is_broken(reach)
            ? dfs_obstacle_make(DFS_OBSTACLE_AUTH_PATH, "dfs-auth %s the primary auth server", dfs_reach_words(reach))
            : rehearsal->own;
    const struct dfs_m_echo reply = {.padding = asks ? dfs_text_of("") : body->echo.padding,
                                     .obstacle = obstacle.kind,
                                     .words = dfs_text_of(obstacle.words)};

    dfs_link_send(wire, in->request, DFS_MSG_ECHO, &reply);
    return true;
}

bool dfs_auth_rehearsal_on_command(struct dfs_auth_rehearsal *rehearsal, const struct dfs_env *env,
                                   const struct dfs_event *event)
{
    if (event->command.code != DFS_AUTH_SET_OBSTACLE)
        return false;
    rehearsal->own = *(const struct dfs_obstacle *)event->command.argument;
    env->local->answer(env->ctx, event->command.id, &(struct dfs_auth_answer){.status = DFS_OK});
    return true;
}
