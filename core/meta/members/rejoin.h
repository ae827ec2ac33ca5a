/*
 * rejoin.h - whether each data server could start and join again, at this leader or at any standby.
 *
 * The leader orders the probes, because it knows which standbys run, and can limit their rate.
 */
#ifndef DFS_CORE_META_MEMBERS_REJOIN_H
#define DFS_CORE_META_MEMBERS_REJOIN_H

#include "core/meta/failover/rehearsal.h"
#include "core/meta/nodes/table.h"

/* Orders the probes that are due. */
void meta_rejoin_on_heartbeat(struct dfs_meta *meta, const struct meta_node *node);
/* For a PROBED whose target is not a data server. */
void meta_rejoin_on_probed(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_m_probed *result);

/* A member's probes of the metadata server `to`, which may be this one. Never NULL. */
const struct dfs_reach *meta_rejoin_reach(const struct dfs_meta *meta, const struct meta_node *node,
                                          const struct dfs_id *to);

/* Why a member could not start, or join this leader, as a clause; NULL: no reason is known. */
const char *meta_rejoin_obstacle(const struct dfs_meta *meta, const struct meta_node *node);

/* A member that would find no leader after a failover to this standby, or NULL. */
const struct meta_node *meta_rejoin_stranded(const struct dfs_meta *meta, const struct dfs_id *standby);

/* The same, but a server that is down counts too, by its last probes. */
const struct meta_node *meta_rejoin_last_stranded(const struct dfs_meta *meta, const struct dfs_id *standby);

/* A member's last probe of this standby has failed, or is still to come. A restart of either metadata server discards
 * the earlier results. */
bool meta_rejoin_is_unproved(const struct dfs_meta *meta, const struct dfs_id *standby);

/* Most members fail to reach this leader, and have reached the standby since that began. */
bool meta_rejoin_prefers(const struct dfs_meta *meta, const struct dfs_id *standby);

#endif
