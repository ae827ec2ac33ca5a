/*
 * targets.h - /targets: the cluster's servers, in the format of Prometheus's HTTP service discovery.
 */
#ifndef DFS_APPS_COMMON_STATUS_TARGETS_H
#define DFS_APPS_COMMON_STATUS_TARGETS_H

#include <jansson.h>

struct dfs_meta;

/* `reached_at` is the numeric "IP:PORT" at which the request arrived. Returns a new reference, or NULL while this
 * server's list is incomplete. */
json_t *dfs_targets_json(const struct dfs_meta *meta, const char *reached_at);

#endif
