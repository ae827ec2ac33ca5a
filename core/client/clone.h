/*
 * clone.h - the CLONE command, which consists of inner commands (inner.h).
 *
 * PLAN_CLONE requests find the bytes that cannot be shared. One PUT then commits the file, and each pull of that PUT is
 * filled by GETs. The inner commands retry and time out by themselves.
 */
#ifndef DFS_CORE_CLIENT_CLONE_H
#define DFS_CORE_CLIENT_CLONE_H

#include "core/client/client_internal.h"

extern const struct dfs_gate dfs_client_clone_gate;

void dfs_client_clones_init(struct dfs_client *client);  /* after its commands and transfers */
void dfs_client_clones_close(struct dfs_client *client); /* after its commands were dropped */

void dfs_client_clone_start(struct dfs_client *client, uint64_t id, const struct dfs_client_clone *wanted);

/* Acts on what inner commands have reported during this step, which cannot be done while they run. Returns whether
 * there was anything. */
bool dfs_client_clones_run(struct dfs_client *client);

#endif
