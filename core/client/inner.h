/*
 * inner.h - commands that the client starts itself, as parts of a clone.
 *
 * The IDs of such commands, and of their sources and sinks, begin with CLIENT_INNER. What would go to the host for
 * them goes to another environment, which has only `ctx` and `local`.
 */
#ifndef DFS_CORE_CLIENT_INNER_H
#define DFS_CORE_CLIENT_INNER_H

#include "core/env/env.h"

#define CLIENT_INNER (UINT64_C(0xC10E) << 48)

static inline const struct dfs_env *dfs_client_env_for(uint64_t id, const struct dfs_env *outer,
                                                       const struct dfs_env *inner)
{
    return id >> 48 == CLIENT_INNER >> 48 ? inner : outer;
}

#endif
