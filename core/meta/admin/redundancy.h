/* redundancy.h - whether the cluster has the failover that it is meant to have. */
#ifndef DFS_CORE_META_ADMIN_REDUNDANCY_H
#define DFS_CORE_META_ADMIN_REDUNDANCY_H

#include "core/meta/failover/servers.h"

/* The smallest etcd cluster that survives the loss of a member. */
#define META_CONTROL_HOSTS_WANTED 3

/* Servers that are merely down are not among the reasons, because they have checks of their own. */
enum meta_lack {
    META_LACKS_NOTHING,  /* also with a single control host, if the cluster never had failover */
    META_LACKS_RETURN,   /* it had failover, but only one control host is left, as after a recovery or a restore */
    META_LACKS_HOSTS,    /* too few control hosts are listed */
    META_LACKS_JOIN,     /* enough are listed, but some have not finished joining */
    META_LACKS_START,    /* they have joined, but their servers or etcd members have not started */
    META_LACKS_STANDBY,  /* an external etcd has the report of no other metadata server */
    META_LACKS_METADATA, /* all standbys are still fetching it */
};

enum meta_lack meta_failover_lack(const struct dfs_meta *meta);

/* Control hosts that are neither joining nor being removed. */
uint32_t meta_control_hosts_joined(const struct dfs_meta *meta);

/* The newest batch that another metadata server is known to have. */
uint64_t meta_server_newest(const struct dfs_meta *meta, const struct meta_server *server);

/* It cannot take over yet, because its metadata predates a recovery or a restore, or is as far behind. */
bool meta_server_is_fetching(const struct dfs_meta *meta, const struct meta_server *server);

#endif
