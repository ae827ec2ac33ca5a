/*
 * experience.h - what a long-lived client has learned about how long to wait, so that another one can take its place.
 */
#ifndef DFS_CORE_CLIENT_EXPERIENCE_H
#define DFS_CORE_CLIENT_EXPERIENCE_H

#include "core/client/client.h"

struct dfs_client_experience {
    bool has_succeeded;  /* see dfs_client_set_hard */
    dfs_time_ns full_at; /* see dfs_client_full_at */
};

struct dfs_client_experience dfs_client_experience(const struct dfs_client *client);

/* Call this before the first step. Both clients must have the same monotonic clock. */
void dfs_client_inherit(struct dfs_client *client, const struct dfs_client_experience *experience);

#endif
