/*
 * hosts.h - the control hosts of the cluster, and the identities of those that were removed.
 */
#ifndef DFS_CORE_META_PERSIST_HOSTS_H
#define DFS_CORE_META_PERSIST_HOSTS_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"

struct meta_hosts {
    struct meta_r_hosts record; /* refers to the members below; revision 0: there never were any */
    struct dfs_w_host at[DFS_METADATA_MAX];
    char names[DFS_METADATA_MAX][DFS_SERVER_NAME_BYTES_MAX + 1];
    struct dfs_w_member revoked[DFS_REVOKED_MAX];
};

void meta_hosts_apply(struct meta_hosts *hosts, const struct meta_r_hosts *record);

/* The host of this metadata or auth server, or NULL. */
const struct dfs_w_host *meta_hosts_find(const struct meta_r_hosts *record, const struct dfs_id *node);
bool meta_hosts_revokes(const struct meta_hosts *hosts, const struct dfs_id *node);

/* The hosts that run auth and metadata servers, the primary first. There are none if this server is not listed: the
 * list is then from a backup. Their names are terminated. */
uint32_t meta_hosts_serving(const struct dfs_meta *meta, const struct dfs_w_host *ret_hosts[DFS_METADATA_MAX]);

/* A list of hosts that lacks this server comes from a backup, and does not count. */
bool meta_has_control_hosts(const struct dfs_meta *meta);

#endif
