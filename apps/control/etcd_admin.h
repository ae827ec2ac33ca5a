/* etcd_admin.h - observes and changes etcd's membership. All calls block, and may come from any thread. */
#ifndef DFS_APPS_CONTROL_ETCD_ADMIN_H
#define DFS_APPS_CONTROL_ETCD_ADMIN_H

#include "apps/common/control/local.h"
#include "apps/common/control/plan.h"

/* ret_why, which may be NULL, is set if a member does not respond. */
void etcd_admin_observe(const struct control_local *local, const struct control_hosts *hosts,
                        struct control_members *ret_members, struct dfs_why *ret_why);

/* Whether the host's member soon applies what the leader had in `members`. One whose disk hangs still responds. */
bool etcd_admin_keeps_up(const struct control_local *local, const struct control_host *host,
                         const struct control_members *members);

/* Whether the host's member responds, and reports the NOSPACE alarm. */
bool etcd_admin_is_full(const struct control_local *local, const struct control_host *host);

/* Carries out one of the plan's steps that change etcd. */
enum dfs_status etcd_admin_change(const struct control_local *local, const struct control_hosts *hosts,
                                  const struct control_members *members, struct control_step step,
                                  struct dfs_why *ret_why);

struct dfs_etcd_journal;
struct dfs_etcd_verb;

/* Completes a journal operation (net_real/etcd/verbs.h) at an etcd that listens on a Unix socket, without TLS. */
void etcd_admin_run_verb(const char *socket, struct dfs_etcd_journal *journal, struct dfs_etcd_verb *verb);

#endif
