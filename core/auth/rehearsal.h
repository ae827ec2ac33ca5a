/* rehearsal.h - a secondary probes its primary, and every auth server tells probers whether it could restart. */
#ifndef DFS_CORE_AUTH_REHEARSAL_H
#define DFS_CORE_AUTH_REHEARSAL_H

#include "core/auth/follow.h"
#include "core/wire/probe.h"

/* Begins as zeros. */
struct dfs_auth_rehearsal {
    struct dfs_probe primary;
    struct dfs_obstacle own; /* from DFS_AUTH_SET_OBSTACLE */
};

/* Returns the next deadline, by clock->now. */
dfs_time_ns dfs_auth_rehearsal_step(struct dfs_auth_rehearsal *rehearsal, const struct dfs_auth_follow *follow);

/* false: the message is not part of a probe. */
bool dfs_auth_rehearsal_answer(const struct dfs_auth_rehearsal *rehearsal, struct dfs_link *wire,
                               const struct dfs_incoming *in);

/* false: it is another command. */
bool dfs_auth_rehearsal_on_command(struct dfs_auth_rehearsal *rehearsal, const struct dfs_env *env,
                                   const struct dfs_event *event);

#endif
