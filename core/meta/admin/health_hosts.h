/* health_hosts.h - the hosts in the status: what the loss of each would stop, and what a host that is down explains. */
#ifndef DFS_CORE_META_ADMIN_HEALTH_HOSTS_H
#define DFS_CORE_META_ADMIN_HEALTH_HOSTS_H

#include "core/meta/admin/checks.h"
#include "core/meta/admin/machines.h"

/* The lists and texts are in the arena. */
void meta_health_add_hosts(const struct dfs_meta *meta, const struct meta_machines *machines, struct dfs_arena *arena,
                           struct dfs_m_health_done *done);

/* None of the host's servers is running, although the cluster needs them. */
bool meta_host_is_missed(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t machine);

/* Whether a failed check only repeats that hosts are down. Lost data and stopped services never do. */
bool meta_host_down_explains(const struct dfs_meta *meta, const struct meta_machines *machines,
                             enum meta_check_name check, const struct dfs_id *node);

#endif
