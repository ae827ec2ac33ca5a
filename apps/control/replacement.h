/*
 * replacement.h - a host has its etcd member replaced by an empty one, if etcd cannot run on that member's data.
 *
 *   1. The host marks itself REPLACING in the list, provided that the other members have a majority.
 *   2. The coordinator removes the member from etcd, and then from the list (plan.h). If the member recovers first,
 *      the coordinator clears the mark instead.
 *   3. The host sets the data aside, and clears the mark. It then gets a learner, as a new host does.
 *
 * The data is not touched before the leader's list shows step 2, so a host that is mistaken loses nothing.
 */
#ifndef DFS_APPS_CONTROL_REPLACEMENT_H
#define DFS_APPS_CONTROL_REPLACEMENT_H

#include "apps/control/etcd_process.h"

/* Takes this host's next step, if it has one. A failure tells why the replacement is not possible, or not complete. */
enum dfs_status replacement_tend(struct etcd_process *process, const struct control_local *local,
                                 const struct control_hosts *hosts, int own, struct dfs_why *ret_why);

#endif
