/* view.h - the cluster as this host's files describe it, for tasks that also run on a sole control host. */
#ifndef DFS_APPS_CONTROL_VIEW_H
#define DFS_APPS_CONTROL_VIEW_H

#include "apps/common/control/local.h"
#include "core/env/cluster_map.h"

struct view {
    struct control_local local;
    struct control_hosts hosts; /* empty on a sole control host, and with an external etcd */
};

/* false: this host has no servers, or they are not yet or no longer part of the cluster. */
bool view_load(struct view *view, const char *directory);

/* This host's comes first. */
struct dfs_addrs view_metadata_servers(const struct view *view);

#endif
