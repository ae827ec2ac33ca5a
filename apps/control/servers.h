/* servers.h - keeps this host's auth and metadata servers in line with the list, in which it is host `own`. */
#ifndef DFS_APPS_CONTROL_SERVERS_H
#define DFS_APPS_CONTROL_SERVERS_H

#include "apps/common/control/local.h"

/* Follows the primary, or becomes it. */
enum dfs_status servers_tend_auth(const struct control_local *local, const struct control_hosts *hosts, int own,
                                  struct dfs_why *ret_why);
/* Updates the addresses for the next start. A running metadata server learns them by itself. */
enum dfs_status servers_tend_meta(const struct control_local *local, const struct control_hosts *hosts, int own,
                                  struct dfs_why *ret_why);
/* EXISTS: the metadata server has this order already. */
enum dfs_status servers_move_journal(const struct control_local *local, const struct control_hosts *hosts, int own,
                                     struct dfs_why *ret_why);
/* After this host was removed: stops its servers permanently. */
enum dfs_status servers_retire(const struct control_local *local, struct dfs_why *ret_why);

#endif
